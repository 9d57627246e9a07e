//! Lets a node from another terminal join a cluster on sockets.
//!
//! The genesis block of a cluster follows from its preset and its start time, which are too long for a command. So the cluster leaves
//! them in a temporary directory while it runs, and `rumormill node --cluster` finds that by the id of the process.

use crate::error::CliError;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::net::Transport;
use rumormill_node::proto::{Event, EventSink};
use rumormill_node::store::text_file::read_text;
use rumormill_scenario::limits::MAX_FILE;
use rumormill_scenario::{NodeFactory, Preset, RunDirectory};
use serde::{Deserialize, Serialize};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Once};

const FILE: &str = "cluster.json";

#[derive(Clone, Serialize, Deserialize)]
struct Content {
    /// As TOML.
    preset: String,
    start_ms: u64,
    /// Where the first node listens, on loopback.
    port: u16,
}

/// Offers a cluster to other terminals, until it is dropped.
pub(super) struct Invitation {
    directory: RunDirectory,
    content: Content,
}

impl Invitation {
    /// `None` without a temporary directory: the cluster then runs for itself.
    pub(super) fn new(preset: &Preset, start_ms: u64) -> Option<Self> {
        let directory = RunDirectory::create(&std::env::temp_dir()).ok()?;
        directory.remove_abandoned();
        Some(Self { directory, content: Content { preset: preset.to_toml(), start_ms, port: 0 } })
    }

    /// The command, in a sentence.
    pub(super) fn text(&self) -> String {
        format!("A node from another terminal joins with: rumormill node --cluster {}", std::process::id())
    }

    /// Writes the file when the first node listens.
    pub(super) fn sink(&self) -> EventSink {
        let (path, content, once) = (self.directory.path.join(FILE), self.content.clone(), Once::new());
        Arc::new(move |event| {
            let Event::Listening { address } = event.event else { return };
            // If it fails, the node that wants to join says that it finds no cluster.
            once.call_once(|| {
                drop(crate::output::file::write(
                    &path,
                    serde_json::json!(Content { port: address.port(), ..content.clone() }).to_string(),
                ))
            });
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

/// Finds the cluster that a process runs.
pub(super) fn accept(process: u32) -> Result<Cluster, CliError> {
    let text = RunDirectory::of_process(&std::env::temp_dir(), process)
        .find_map(|directory| read_text(&directory.join(FILE), MAX_FILE).ok());
    let Some(Content { preset, start_ms, port }) = text.and_then(|text| serde_json::from_str(&text).ok()) else {
        return Err(CliError::Usage(format!(
            "--cluster {process}: this process runs no cluster on sockets. Start one with `rumormill cluster ring-8`; its key i shows the number"
        )));
    };
    let preset = Preset::parse("cluster", &preset).map_err(|error| CliError::Runtime(format!("--cluster {process}: {error}")))?;
    let NodeFactory { spec, ids, .. } = NodeFactory::new(&preset, Some(start_ms));
    let names = (0..).zip(ids.iter()).map(|(index, id)| (*id, preset.node_name(index))).collect();
    Ok(Cluster { spec, address: SocketAddr::from((Ipv4Addr::LOCALHOST, port)), transport: preset.transport.into(), names })
}
