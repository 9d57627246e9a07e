//! The nodes of a run: who they are, which of them run, and who can reach whom.

use super::TipStatus;
use super::chain::{BlockHistory, BlockKey};
use super::conduct::{AdversaryScope, Conducts};
use super::node_facts::{NodeFacts, OpenConnection};
use crate::preset::Plan;
use crate::values::NameTable;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::{ConnectionId, Event, NodeEvent, SyncPhase, Time};
use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

#[derive(Clone, Default)]
pub(crate) struct Network {
    pub(super) nodes: Vec<NodeFacts>,
    /// The partition that each node is in. Nodes in different partitions cannot reach each other.
    pub(super) groups: Vec<u32>,
    pub(crate) conduct: Conducts,
    /// The honest nodes that the preset cuts off from the chain on purpose, and that needn't agree
    /// with the rest. See [`Plan::starved`].
    starved: BTreeSet<u32>,
    /// The nodes that are down although the plan hasn't stopped them.
    pub(super) dead: BTreeSet<u32>,
    pub(super) indices: HashMap<NodeId, u32>,
    pub(crate) names: NameTable,
    /// When an honest node first banned an adversary.
    first_ban: Option<Duration>,
    /// When an honest node first banned an adversary that the preset lists.
    first_ban_of_listed: Option<Duration>,
}

impl Network {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            nodes: vec![NodeFacts::default(); plan.count as usize],
            groups: vec![0; plan.count as usize],
            starved: plan.starved.clone(),
            conduct: Conducts::new(plan),
            names: NameTable::new(&plan.names),
            ..Self::default()
        }
    }

    /// Adds an honest node to the run, with the next index.
    pub(super) fn add_node(&mut self) {
        self.nodes.push(NodeFacts::default());
        self.groups.push(0);
        self.conduct.add_node();
    }

    pub(super) fn on_started(&mut self, node: u32, id: NodeId) {
        self.indices.insert(id, node);
        self.dead.remove(&node);
    }

    pub(super) fn set_down(&mut self, node: u32, at: Time) {
        if let Some(node) = self.nodes.get_mut(node as usize) {
            node.set_down(at);
        }
    }

    /// Records that an honest node has banned `peer`, to find the first ban of an adversary. `at`
    /// is the time of the `ban` in the run.
    pub(super) fn on_ban(&mut self, peer: &NodeId, ban: &NodeEvent, at: Duration) {
        let Some(culprit) = self.index(peer) else { return };
        if self.conduct.is_listed(culprit) {
            self.first_ban_of_listed.get_or_insert(at);
        }
        if self.conduct.is_listed(culprit) || self.conduct.is_for_misbehavior(culprit, ban) {
            self.first_ban.get_or_insert(at);
        }
    }

    /// Returns when an honest node first banned an adversary.
    pub(super) const fn first_ban(&self, scope: AdversaryScope) -> Option<Duration> {
        match scope {
            AdversaryScope::All => self.first_ban,
            AdversaryScope::Listed => self.first_ban_of_listed,
        }
    }

    /// Forgets the first ban and the nodes' downloads, which the end of the warm-up leaves alone.
    pub(super) fn restart_totals(&mut self) {
        (self.first_ban, self.first_ban_of_listed) = (None, None);
        for node in &mut self.nodes {
            node.received_blocks = 0;
        }
    }

    /// Records the penalties and bans that the node `judge` gives to the run's other nodes.
    pub(super) fn on_sanction(&mut self, judge: u32, event: &Event) {
        let (Event::Reputation { peer, .. }
        | Event::Banned { peer, .. }
        | Event::Unbanned { peer }) = event
        else {
            return;
        };
        let Some(peer) = self.index(peer) else { return };
        let Some(judge) = self.nodes.get_mut(judge as usize) else { return };

        match event {
            Event::Reputation { value, .. } => {
                judge.penalized.insert(peer, *value);
            }
            Event::Banned { .. } => {
                judge.banned.insert(peer);
            }
            _ => {
                judge.banned.remove(&peer);
            }
        }
    }

    /// Returns the index of the node with this id.
    pub(super) fn index(&self, id: &NodeId) -> Option<u32> {
        self.indices.get(id).copied()
    }

    /// Returns the index of the node at the other end of one of `node`'s connections.
    pub(super) fn peer_of(&self, node: u32, connection: ConnectionId) -> Option<u32> {
        self.index(&self.nodes.get(node as usize)?.peer(connection)?)
    }

    pub(super) fn running_node(&self, node: u32) -> Option<&NodeFacts> {
        self.nodes.get(node as usize).filter(|node| node.is_running)
    }

    pub(super) fn running_nodes(&self) -> impl Iterator<Item = &NodeFacts> {
        self.nodes.iter().filter(|node| node.is_running)
    }

    /// Returns, for each node, whether it is honest and running, and so should receive a new block,
    /// payment or message.
    pub(super) fn audience(&self) -> Vec<bool> {
        (0..)
            .zip(&self.nodes)
            .map(|(index, node)| node.is_running && self.is_honest(index))
            .collect()
    }

    /// Whether a node has a say in what the main chain is, and has to agree on it.
    fn is_follower(&self, node: u32) -> bool {
        self.is_honest(node) && !self.starved.contains(&node)
    }

    /// Returns a node's tip if it counts toward the main chain: the node must be running and
    /// honest, and not cut off from the chain by the preset on purpose.
    pub(super) fn followed_tip(&self, index: u32) -> Option<BlockKey> {
        let node = self.running_node(index)?;
        self.is_follower(index).then_some((node.height, node.tip))
    }

    /// Returns the tips of the honest nodes, except those that the preset cuts off from the chain
    /// on purpose.
    pub(super) fn tips(&self) -> TipStatus {
        let mut compared = Vec::new();
        let mut stopped = 0;
        let mut adversaries = 0;
        let mut starved = 0;
        for (index, node) in (0..).zip(&self.nodes) {
            if !node.is_running && !node.is_expected {
                stopped += 1;
            } else if !self.is_honest(index) {
                adversaries += 1;
            } else if self.starved.contains(&index) {
                starved += 1;
            } else {
                compared.push((index, node.is_running.then_some((node.tip, node.height))));
            }
        }
        TipStatus { adversaries, stopped, starved, ..TipStatus::new(compared.into_iter()) }
    }

    /// Iterates over the running nodes, with each one's index, height and tip, and whether it
    /// considers itself synchronized.
    pub(crate) fn running_tips(&self) -> impl Iterator<Item = (u32, u64, BlockId, bool)> {
        let running = (0..).zip(&self.nodes).filter(|(_, node)| node.is_running);
        running.map(|(index, node)| (index, node.height, node.tip, node.phase == SyncPhase::Synced))
    }

    /// Iterates over the running honest nodes, with each one's index and height.
    pub(super) fn honest_heights(&self) -> impl Iterator<Item = (u32, u64)> {
        let running = self.honest_nodes().filter(|(_, node)| node.is_running);
        running.map(|(index, node)| (index, node.height))
    }

    /// Returns the adversaries' share of the hash power of the running nodes.
    pub(crate) fn adversary_power(&self, scope: AdversaryScope) -> Option<f64> {
        let running = || (0..).zip(&self.nodes).filter(|(_, node)| node.is_running);
        let all: u64 = running().map(|(_, node)| node.tries).sum();
        let theirs: u64 = running()
            .filter(|(index, _)| self.conduct.is_adversary(*index, scope))
            .map(|(_, node)| node.tries)
            .sum();
        (all > 0).then(|| theirs as f64 / all as f64)
    }

    /// Yields a list for each running honest node, which says for each of its peers whether that is
    /// an adversary.
    pub(crate) fn adversary_peers(&self, scope: AdversaryScope) -> impl Iterator<Item = Vec<bool>> {
        let is_adversary = move |connection: &OpenConnection| {
            self.index(&connection.peer).is_some_and(|peer| self.conduct.is_adversary(peer, scope))
        };
        self.honest_nodes()
            .filter(|(_, node)| node.is_running)
            .map(move |(_, node)| node.ready_peers().map(is_adversary).collect())
    }

    /// Iterates over the nodes that aren't running, each with whether it should be, because it is
    /// still starting or has failed.
    pub(crate) fn absent_nodes(&self) -> impl Iterator<Item = (u32, bool)> {
        (0..)
            .zip(&self.nodes)
            .filter(|(_, node)| !node.is_running)
            .map(|(index, node)| (index, node.is_expected))
    }

    /// Iterates over the indices of the adversaries that are running.
    pub(super) fn running_adversaries(&self, scope: AdversaryScope) -> impl Iterator<Item = u32> {
        let running = self.running_tips().map(|(node, ..)| node);
        running.filter(move |node| self.conduct.is_adversary(*node, scope))
    }

    /// Returns the number of nodes that have run but are down now.
    pub(crate) fn down_count(&self) -> usize {
        self.nodes.iter().filter(|node| node.has_started && !node.is_running).count()
    }

    /// Returns the number of partitions: groups of running nodes that cannot reach each other.
    pub(crate) fn partition_count(&self) -> usize {
        self.running_tips()
            .map(|(node, ..)| self.groups.get(node as usize))
            .collect::<BTreeSet<_>>()
            .len()
    }

    /// Whether two nodes can reach each other.
    pub(crate) fn are_connected(&self, first: u32, second: u32) -> bool {
        self.groups.get(first as usize) == self.groups.get(second as usize)
    }

    pub(crate) fn is_honest(&self, node: u32) -> bool {
        self.conduct.is_honest(node)
    }

    pub(super) fn honest_nodes(&self) -> impl Iterator<Item = (u32, &NodeFacts)> {
        (0..).zip(&self.nodes).filter(|(index, _)| self.is_honest(*index))
    }

    /// Returns how many of a node's peers aren't adversaries.
    pub(super) fn honest_peers(&self, node: &NodeFacts) -> u64 {
        let peers: BTreeSet<_> = node.ready_peers().map(|connection| connection.peer).collect();
        peers.iter().filter(|peer| self.index(peer).is_none_or(|peer| self.is_honest(peer))).count()
            as u64
    }

    /// The number of honest peers to which a node has outbound connections.
    pub(super) fn honest_outbound(&self, node: &NodeFacts) -> u64 {
        let outbound = node.ready_peers().filter(|connection| connection.is_outbound);
        let peers: BTreeSet<_> =
            outbound.filter_map(|connection| self.index(&connection.peer)).collect();
        peers.into_iter().filter(|peer| self.is_honest(*peer)).count() as u64
    }

    /// The number of branches that honest nodes follow. A node that is merely behind adds none.
    pub(super) fn branch_count(&self, history: &BlockHistory) -> usize {
        let honest = self.running_tips().filter(|(node, ..)| self.is_honest(*node));
        let tips: BTreeSet<_> = honest.map(|(_, height, tip, _)| (height, tip)).collect();

        let mut ends: Vec<BlockKey> = Vec::new();
        for tip in tips.into_iter().rev() {
            // A tip without a known common ancestor isn't a new branch: only the blocks that a
            // chain starts with have no known ancestors, and all nodes share them.
            let leads_to = |end: &BlockKey| {
                history.common_height(*end, tip).is_none_or(|common| common == tip.0)
            };
            if !ends.iter().any(leads_to) {
                ends.push(tip);
            }
        }
        ends.len()
    }
}
