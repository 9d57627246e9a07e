//! `node_readiness`: the judgment behind `/ready`, node by node.

use super::Access::Read;
use super::{Call, NoParameters, Registry, RpcError};
use crate::rpc::RpcContext;
use rumormill_node::proto::State;
use rumormill_scenario::state::diagnosis::{self, CatchUp};
use rumormill_scenario::state::model::{NodeSnapshot, NodeState, Snapshot};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(super) fn add(methods: &mut Registry) {
    methods.add(
        "node_readiness",
        Read,
        "Shows whether each of this server's nodes has caught up.",
        readiness,
    );
}

/// Whether a node has caught up.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Readiness {
    pub name: String,
    /// `in-sync`, `first` (a network's first node, still without peers), `alone` (no peers),
    /// `sync-paused`, `incomplete` (it lacks blocks, or can't get new ones) or `not-running`.
    /// `/ready` accepts only `in-sync` and `first`. `rumormill status --wait` also accepts `alone`
    /// and `sync-paused`, which mean that the node lacks no block that it knows of, unless the node
    /// is `stranded`.
    ///
    /// A first node starts without any addresses, and stops being `first` once a peer has joined
    /// it. A peer has joined if it sends a new header, or if it accepts connections and claims no
    /// work that it hasn't proved.
    #[schemars(with = "String")]
    pub catch_up: CatchUp,
    /// The node's sync status in words, or its state if it isn't running.
    pub summary: String,
    /// Why the node is unusable at any height, as in `node_list`.
    pub failure: Option<String>,
    pub height: u64,
    /// The number of blocks that the node is known to lack.
    pub missing: u64,
    /// Seconds since the node started, or `null` if it isn't running.
    pub uptime: Option<u64>,
    /// Whether the node is about to start, unlike one that is down or joins later.
    pub starting: bool,
    /// Whether the node is acting as an adversary, which has a chain of its own choosing.
    pub adversary: bool,
    /// Whether the node was given peers or DNS seeds, and has had no peer since it started, so that
    /// it can't know what it lacks. It's false in a cluster, where `missing` compares the nodes.
    pub stranded: bool,
}

impl Readiness {
    fn of(snapshot: &Snapshot, node: &NodeSnapshot, joins_later: bool, stranded: bool) -> Self {
        let summary = if node.is_running() {
            diagnosis::describe_sync(snapshot, node)
        } else {
            node.state.into_str().to_owned()
        };
        Self {
            name: node.stable_name().to_owned(),
            catch_up: CatchUp::of(snapshot, node),
            summary,
            failure: diagnosis::disabling_failure(node).map(str::to_owned),
            height: node.height,
            missing: node.missing_blocks(),
            uptime: super::overview::uptime(node, snapshot.clock.elapsed),
            starting: node.state == NodeState::Starting && !joins_later,
            adversary: node.adversary.is_some() && !node.is_paused,
            stranded,
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.catch_up != CatchUp::NotRunning
    }
}

async fn readiness(call: Call<NoParameters>) -> Result<Vec<Readiness>, RpcError> {
    let run = &call.server.run;
    let snapshot = run.snapshot();

    let mut nodes = Vec::new();
    for node in &snapshot.nodes {
        let stranded = is_stranded(&call.server, node).await;
        nodes.push(Readiness::of(&snapshot, node, run.is_late(node.index), stranded));
    }
    Ok(nodes)
}

/// Returns whether a node outside a cluster was given peers, and has had none since it started.
async fn is_stranded(server: &RpcContext, node: &NodeSnapshot) -> bool {
    let is_in_cluster = server.commands.is_some();
    let has_had_peer =
        node.alone_since > node.started_at || node.peers.iter().any(|peer| peer.is_ready);
    // A paused node wouldn't answer the query below.
    if is_in_cluster || has_had_peer || node.is_paused {
        return false;
    }

    let Some(client) = server.nodes.get(node.index) else { return false };
    client.query(State::was_given_peers).await.unwrap_or(false)
}
