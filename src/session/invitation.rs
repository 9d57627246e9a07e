//! Lets a node from another terminal join a cluster on sockets.
//!
//! The genesis block of a cluster follows from its preset and its start time, which are too long for a command. So the cluster leaves
//! them in a temporary directory while it runs, and `rumormill node --cluster` finds that by the id of the process. A cluster's data
//! directory has them too.

use super::cluster_directory::Description;
use crate::error::CliError;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::net::Transport;
use rumormill_node::proto::{DialError, DisconnectReason, Event, EventSink, NodeEvent};
use rumormill_node::store::text_file::read_text;
use rumormill_node::util::lock;
use rumormill_node::wire::ErrorCode;
use rumormill_scenario::limits::MAX_FILE;
use rumormill_scenario::values::shell;
use rumormill_scenario::{NodeFactory, Preset, RunDirectory, system_time};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

const FILE: &str = "cluster.json";

#[derive(Clone, Serialize, Deserialize)]
struct Content {
    /// As TOML.
    preset: String,
    start_ms: u64,
    /// Where the first node listens, on loopback.
    port: u16,
    /// Where all nodes listen.
    #[serde(default)]
    ports: BTreeSet<u16>,
    /// The value of `--cluster` that joins it, quoted for a shell.
    #[serde(default)]
    argument: String,
}

impl Content {
    fn read(directory: &Path) -> Option<Self> {
        serde_json::from_slice(read_text(&directory.join(FILE), MAX_FILE).ok()?.as_bytes()).ok()
    }
}

/// Offers a cluster to other terminals, until it is dropped.
pub(super) struct Invitation {
    directory: RunDirectory,
    content: Content,
}

impl Invitation {
    /// `None` without a temporary directory: the cluster then runs for itself.
    pub(super) fn new(preset: &Preset, start_ms: u64, data_directory: Option<&Path>) -> Option<Self> {
        let directory = RunDirectory::create(&std::env::temp_dir()).ok()?;
        directory.remove_abandoned();
        let argument = match data_directory {
            Some(path) => shell::quote(&path.to_string_lossy()).into_owned(),
            None => std::process::id().to_string(),
        };
        Some(Self {
            directory,
            content: Content { preset: preset.to_toml(), start_ms, port: 0, ports: BTreeSet::new(), argument },
        })
    }

    /// The command, in a sentence.
    pub(super) fn text(&self) -> String {
        format!("A node from another terminal joins with: rumormill node --cluster {}", self.content.argument)
    }

    /// Writes the file whenever a node listens on a new port.
    pub(super) fn sink(&self) -> EventSink {
        let path = self.directory.path.join(FILE);
        let content = Mutex::new(self.content.clone());
        Arc::new(move |event| {
            let Event::Listening { address } = event.event else { return };
            let mut content = lock(&content);
            if content.ports.is_empty() {
                content.port = address.port();
            }
            if content.ports.insert(address.port()) {
                // If it fails, the node that wants to join says that it finds no cluster.
                let _ = crate::output::file::write(&path, serde_json::json!(*content).to_string());
            }
        })
    }
}

/// What a node needs to join a cluster.
pub(super) struct Cluster {
    pub spec: Arc<ChainSpec>,
    /// Where one of its nodes listens.
    pub address: SocketAddr,
    pub transport: Transport,
    /// The ids and names of the nodes of its preset.
    pub names: Vec<(NodeId, String)>,
}

impl Cluster {
    fn new(preset: &Preset, start_ms: u64, port: u16) -> Self {
        let NodeFactory { spec, ids, .. } = NodeFactory::new(preset, Some(start_ms));
        let names = (0..).zip(ids.iter()).map(|(index, id)| (*id, preset.node_name(index))).collect();
        Self { spec, address: SocketAddr::from((Ipv4Addr::LOCALHOST, port)), transport: preset.transport.into(), names }
    }
}

/// Finds a cluster by the id of its process, or by its data directory.
pub(super) fn accept(cluster: &Path) -> Result<Cluster, CliError> {
    match cluster.to_str().and_then(|text| text.parse().ok()) {
        Some(process) => of_process(process),
        None => in_directory(cluster),
    }
}

fn of_process(process: u32) -> Result<Cluster, CliError> {
    let content = RunDirectory::of_process(&std::env::temp_dir(), process).find_map(|directory| Content::read(&directory));
    let Some(Content { preset, start_ms, port, .. }) = content else {
        return Err(CliError::Usage(format!(
            "--cluster {process}: this process runs no cluster on sockets. Start one with `rumormill cluster ring-8`; its key i shows the number"
        )));
    };
    let preset = Preset::parse("cluster", &preset).map_err(|error| CliError::Runtime(format!("--cluster {process}: {error}")))?;
    Ok(Cluster::new(&preset, start_ms, port))
}

/// The cluster need not run at the moment, because it returns to its ports.
fn in_directory(path: &Path) -> Result<Cluster, CliError> {
    let missing = || {
        let path = path.to_string_lossy();
        CliError::Usage(format!(
            "--cluster {path}: no cluster has run in this directory. Start one with `rumormill cluster --data-dir {}`",
            shell::quote(&path)
        ))
    };
    let description = Description::read(path)?.ok_or_else(missing)?;
    let port = description.network.iter().flat_map(|network| network.ports()).flatten().next().ok_or_else(missing)?;
    Ok(Cluster::new(&description.preset(path, &[])?, description.start_ms, port))
}

/// Warns in `events` when the node dials a local cluster that it hasn't joined, and names the command that joins it.
pub(super) fn advise(events: EventSink) -> EventSink {
    let seen = Mutex::new(BTreeSet::new());
    Arc::new(move |event| {
        let Some(address) = mismatched_address(&event.event) else { return };
        if !address.ip().is_loopback() || !lock(&seen).insert(address.port()) {
            return;
        }

        let events = Arc::clone(&events);
        // The node must not wait for the disk. Without a thread, it only gives no advice.
        let _ = std::thread::Builder::new().name("advice".to_owned()).spawn(move || {
            let Some(content) = running().find(|content| content.ports.contains(&address.port())) else { return };
            let command = format!("rumormill node --cluster {}", content.argument);
            let text = format!("{address} belongs to a cluster, which has its own chain. Join it with `{command}`");
            events(NodeEvent { at: system_time(), node: 0, event: Event::Warning { text } });
        });
    })
}

/// The address of a node that has turned out to have another chain or transport.
fn mismatched_address(event: &Event) -> Option<SocketAddr> {
    match event {
        Event::DialFailed { address, reason: DialError::Incompatible(_), .. }
        | Event::Disconnected {
            address,
            reason: DisconnectReason::WrongChain { .. } | DisconnectReason::Refused { code: ErrorCode::WrongChain, .. },
            ..
        } => Some(*address),
        _ => None,
    }
}

/// The invitations of this user's clusters.
fn running() -> impl Iterator<Item = Content> {
    let directories: Vec<PathBuf> = RunDirectory::in_use(&std::env::temp_dir()).collect();
    directories.into_iter().filter_map(|directory| Content::read(&directory))
}
