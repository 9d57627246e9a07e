//! Lets a node from another terminal join a cluster on sockets: the cluster invites, and the node
//! accepts or is advised to.

use crate::error::CliError;
use crate::local::{self, InvitationFile, JoinPoint, Query};
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::net::Transport;
use rumormill_node::proto::{DialError, DisconnectReason, Event, EventSink, NodeEvent};
use rumormill_node::util::lock;
use rumormill_node::wire::ErrorCode;
use rumormill_scenario::Preset;
use rumormill_scenario::run::{NodeFactory, RunDirectory, system_time};
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Mutex};

/// A guard that lets nodes from other terminals find and join a cluster, until it is dropped.
pub(super) struct Invitation {
    directory: RunDirectory,
    file: InvitationFile,
}

impl Invitation {
    /// Creates the invitation for a cluster. Returns `None` if there is no temporary directory, in
    /// which case no other node can join.
    pub(super) fn new(
        preset: &Preset,
        start_ms: u64,
        data_directory: Option<&Path>,
        realm: Option<String>,
    ) -> Option<Self> {
        let directory = RunDirectory::create(&std::env::temp_dir()).ok()?;
        directory.remove_abandoned();
        Some(Self { directory, file: InvitationFile::new(preset, start_ms, data_directory, realm) })
    }

    /// Returns a sentence with the command that joins the cluster.
    pub(super) fn text(&self) -> String {
        format!("A node from another terminal joins with: {}", self.file.command())
    }

    /// Returns an event sink that rewrites the invitation file whenever a node listens on a new
    /// port.
    pub(super) fn sink(&self) -> EventSink {
        let directory = self.directory.path.clone();
        let file = Mutex::new(self.file.clone());
        Arc::new(move |event| {
            if let Event::Listening { address } = event.event {
                // Ignore errors. A node that wants to join then says that it finds no cluster.
                let _ = lock(&file).add_port(address.port(), &directory);
            }
        })
    }
}

/// What a node needs to join a cluster.
pub(super) struct Cluster {
    pub spec: Arc<ChainSpec>,
    pub realm: Option<String>,
    /// Whether the cluster's directory has no origin; see `Description::lacks_origin`.
    pub lacks_origin: bool,
    /// The address of one of the cluster's nodes.
    pub address: SocketAddr,
    pub transport: Transport,
    /// The ids and names of the nodes in the cluster's preset.
    pub names: Vec<(NodeId, String)>,
}

/// Prepares to join the cluster with this process id or data directory.
pub(super) fn accept(cluster: &Path) -> Result<Cluster, CliError> {
    let JoinPoint { preset, start_ms, realm, lacks_origin, port } = local::join_point(cluster)?;
    let factory = NodeFactory::new(&preset, Some(start_ms));
    let names =
        (0..).zip(factory.ids.iter()).map(|(index, id)| (*id, preset.node_name(index))).collect();
    Ok(Cluster {
        spec: Arc::clone(&factory.spec),
        realm,
        lacks_origin,
        address: SocketAddr::from((Ipv4Addr::LOCALHOST, port)),
        transport: preset.transport.into(),
        names,
    })
}

/// Returns a sink that sends a warning to `events` when the node dials a local cluster that it
/// hasn't joined. The warning names the command that joins it.
pub(super) fn advise(events: EventSink) -> EventSink {
    let seen = Mutex::new(BTreeSet::new());
    Arc::new(move |event| {
        let Some(address) = mismatched_address(&event.event) else { return };
        if !address.ip().is_loopback() || !lock(&seen).insert(address.port()) {
            return;
        }

        let events = Arc::clone(&events);
        // Look up the cluster on another thread, so that the node doesn't wait for the disk. If the
        // thread can't start, there is just no advice.
        let _ = std::thread::Builder::new().name("advice".to_owned()).spawn(move || {
            let Some(invitation) =
                local::find(&Query::ClusterPort(address.port())).invitations().pop()
            else {
                return;
            };
            let command = invitation.command();
            let text = format!(
                "{address} belongs to a cluster, which has its own chain. Join it with `{command}`"
            );
            events(NodeEvent { at: system_time(), node: 0, event: Event::Warning { text } });
        });
    })
}

/// Returns the address of the peer if the event shows that it has another chain or transport.
fn mismatched_address(event: &Event) -> Option<SocketAddr> {
    match event {
        Event::DialFailed { address, reason: DialError::Incompatible(_), .. }
        | Event::Disconnected {
            address,
            reason:
                DisconnectReason::WrongChain { .. }
                | DisconnectReason::Refused { code: ErrorCode::WrongChain, .. },
            ..
        } => Some(*address),
        _ => None,
    }
}
