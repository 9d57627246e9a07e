//! The topics that each node has for itself.

use crate::state::model::{NodeSnapshot, NodeState, NodeValues, Reason};
use crate::state::topics::absent_peers::AbsentPeers;
use crate::state::topics::chain::NodeChain;
use crate::state::topics::condition::Condition;
use crate::state::topics::lifecycle::Lifecycle;
use crate::state::topics::messages::{Traffic, Values};
use crate::state::topics::payments::NodePayments;
use crate::state::topics::peers::{Bans, Breaks, Connections, Discovery};
use crate::state::topics::sync::SyncState;
use crate::state::topics::time::RunTime;
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct NodeTopics {
    pub lifecycle: Lifecycle,
    pub condition: Condition,
    pub connections: Connections,
    pub absent_peers: AbsentPeers,
    pub discovery: Discovery,
    pub bans: Bans,
    pub chain: NodeChain,
    pub sync: SyncState,
    pub payments: NodePayments,
    pub traffic: Traffic,
    pub values: Values,
    /// The node's recently broken connections. The histories of earlier releases lack this field.
    #[serde(default)]
    pub breaks: Breaks,
}

impl NodeTopics {
    /// Tells each part of the node's state that the node has stopped, and returns the last values
    /// that its custom protocols have set.
    pub(super) fn stop(&mut self, at: RunTime, reason: &Reason) -> NodeValues {
        self.lifecycle.stop(at, reason);
        self.connections.stop();
        self.absent_peers.stop();
        self.discovery.stop();
        self.sync.stop();
        self.payments.stop();
        self.traffic.stop();
        self.values.stop()
    }

    /// Updates the parts of a node's state that depend on the time. Its branch ends at the height
    /// `branch_end`, and its lag is measured against `goal`.
    pub(super) fn tick(&mut self, now: RunTime, branch_end: u64, goal: u64) {
        self.traffic.tick(now);
        self.bans.tick(now);
        if let Some(height) = self.chain.height() {
            self.connections.tick(now, height);
            self.sync.tick(now, branch_end.saturating_sub(height));
            if self.lifecycle.is_running() {
                self.sync.sample_lag(now, height, goal);
            }
        }
        self.lifecycle.set_state(now, self.state(now, goal));
    }

    fn state(&self, now: RunTime, goal: u64) -> NodeState {
        match self.chain.height() {
            Some(_) if self.lifecycle.is_running() && self.connections.obstacle().is_some() => {
                NodeState::Lagging
            }
            Some(height) if self.lifecycle.is_running() => self.sync.node_state(now, height, goal),
            _ => self.lifecycle.state(),
        }
    }

    /// Fills in a snapshot's node from each part of the node's state. The order matters: `sync` and
    /// `traffic` add to the peers that `connections` lists.
    pub(super) fn fill(&self, node: &mut NodeSnapshot, now: RunTime, goal: u64) {
        self.lifecycle.fill(node, now, self.state(now, goal));
        self.condition.fill(node);
        self.connections.fill(node, now);
        self.absent_peers.fill(node);
        self.discovery.fill(node);
        self.bans.fill(node, now);
        self.chain.fill(node);
        let lag = self.chain.height().map(|height| goal.saturating_sub(height));
        self.sync.fill(node, now, lag, self.connections.obstacle());
        self.payments.fill(node);
        self.traffic.fill(node);
        self.values.fill(node);
    }
}
