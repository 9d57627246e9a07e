//! What is known of a run and its nodes, collected from events.

use super::block_history::BlockHistory;
use super::final_blocks::FinalBlock;
use super::miners::Miners;
use super::own_payments::OwnPayments;
use super::payments::{DoubleSpends, FeeWaits};
use super::planned_transfers::PlannedTransfers;
use super::propagation::Propagation;
use super::protocol_values::ProtocolValues;
use super::protocol_verdicts::ProtocolVerdicts;
use super::series::{ChartPoint, Charts, Series, Spread};
use super::tallies::{RoundTrips, Tallies};
use super::traversal::Traversal;
use super::{Departure, TipStatus};
use crate::preset::{Moment, Plan};
use crate::state::model::{RunFailure, Sequence};
use crate::state::{NodePayments, PaymentCount, ReorgCount};
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::{ConnectionId, Direction, Event, KindCount, NodeEvent, PeerTraffic, ProtocolValue, SyncPhase, Time};
use rumormill_node::small_map::SmallMap;
use rumormill_node::small_set::SmallSet;
use rumormill_node::util::sanitize;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// Transfers submitted before the last blocks and seconds of a run can be expected on the main chain.
const LAST_BLOCKS: usize = 5;
const LAST_TIME: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
struct OpenConnection {
    peer: NodeId,
    is_outbound: bool,
    /// The handshake completed.
    is_ready: bool,
    /// The latest counters.
    traffic: PeerTraffic,
}

#[derive(Clone, Debug, Default)]
pub(super) struct NodeFacts {
    has_started: bool,
    pub(super) is_running: bool,
    /// The node should run, but has not started yet or has failed.
    pub(super) is_expected: bool,
    pub(super) tip: BlockId,
    pub(super) height: u64,
    pub(super) phase: SyncPhase,
    /// The height of its best header, as of its last report.
    pub(super) headers: u64,
    pub(super) received_blocks: u64,
    /// Hashes per second.
    tries: u64,
    payments: NodePayments,
    connections: SmallMap<ConnectionId, OpenConnection>,
    duplicates: u64,
    /// The latest counts, in the order of the node's reports.
    messages: Vec<(Cow<'static, str>, KindTotals)>,
}

/// Traffic sent by one or more nodes, and what they received: a message without new content is a duplicate, otherwise a delivery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub messages: u64,
    pub bytes: u64,
    pub duplicates: u64,
    pub deliveries: u64,
}

impl Traffic {
    pub(super) fn add(&mut self, other: Self) {
        // The members of a class can report anything.
        self.messages = self.messages.saturating_add(other.messages);
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.duplicates = self.duplicates.saturating_add(other.duplicates);
        self.deliveries = self.deliveries.saturating_add(other.deliveries);
    }
}

/// Messages of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KindTotals {
    pub sent: u64,
    pub received: u64,
    /// Of the received ones.
    pub bytes: u64,
}

#[derive(Default)]
pub struct RunFacts {
    pub(crate) start: Time,
    pub(super) nodes: Vec<NodeFacts>,
    /// The group of each node: nodes of different groups cannot reach each other.
    pub(super) groups: Vec<u32>,
    adversaries: Vec<bool>,
    /// See [`Plan::starved`].
    starved: BTreeSet<u32>,
    indices: HashMap<NodeId, u32>,
    pub blocks: Propagation,
    pub transactions: Propagation,
    pub planned_transfers: PlannedTransfers,
    /// The messages that were to be published, and those whose node was down.
    pub planned_messages: (u64, u64),
    pub published: Propagation,
    payments: PaymentCount,
    /// What [`Self::transfers`] returned when the measures began.
    first_transfers: (u64, u64),
    /// For the last blocks that extended the longest chain: height, time, and the transfers submitted before.
    submitted_before: VecDeque<(u64, Time, u64)>,
    /// Height of the chain when the run started.
    pub(super) first_height: Option<u64>,
    /// Height of the chain when the measures began.
    measured_height: Option<u64>,
    /// What is counted on the threads of the nodes.
    pub(super) tallies: Arc<Tallies>,
    /// The number of events of each other kind.
    event_counts: BTreeMap<&'static str, u64>,
    /// Those of honest nodes.
    reorgs: ReorgCount,
    /// Blocks that the deepest reorg of an honest node replaced.
    pub reorg_depth: u64,
    /// Highest resident memory in bytes; 0 if unknown.
    pub memory: u64,
    /// Honest nodes that run.
    running: u32,
    /// Of all nodes.
    pub traffic: Traffic,
    /// The same before the measures began.
    earlier_traffic: Traffic,
    /// Sent and received messages of all nodes, by kind.
    pub messages: BTreeMap<Cow<'static, str>, KindTotals>,
    pub series: Series,
    pub miners: Miners,
    pub block_history: BlockHistory,
    pub double_spends: DoubleSpends,
    pub fee_waits: FeeWaits,
    pub values: ProtocolValues,
    pub verdicts: ProtocolVerdicts,
    /// Only in a run with routers.
    pub traversal: Option<Traversal>,
    /// The scenes that the run has reached, with the values of their notes. Known at its end.
    pub story: Vec<Moment>,
    /// Why the story has left its script, if it has. Known at the end of the run.
    pub departure: Option<Departure>,
    /// Known at the end of the run.
    pub faults: Vec<PastFault>,
    /// Why the run has failed, in the order in which that was noticed. Known at its end.
    pub failures: Vec<RunFailure>,
    /// Known at the end of a run whose plan keeps it.
    pub sequence: Option<Sequence>,
    pub(crate) own_payments: OwnPayments,
    /// That of the last block in the first stream.
    pub(crate) difficulty: Option<u64>,
    /// When an honest node first banned an adversary.
    pub(crate) first_ban: Option<Duration>,
}

impl RunFacts {
    pub(super) fn new(plan: &Plan, start: Time) -> Self {
        let regions = || (0..plan.count as usize).map(|node| plan.region_of.get(node).copied().unwrap_or(0)).collect();
        Self {
            start,
            nodes: vec![NodeFacts::default(); plan.count as usize],
            groups: vec![0; plan.count as usize],
            starved: plan.starved.clone(),
            adversaries: (0..plan.count).map(|node| plan.adversaries.contains(&node)).collect(),
            blocks: Propagation::new(regions()),
            transactions: Propagation::new(regions()),
            published: Propagation::new(regions()),
            tallies: Arc::new(Tallies::new(plan.count)),
            fee_waits: plan.traffic.own_fees().map(FeeWaits::new).unwrap_or_default(),
            verdicts: ProtocolVerdicts::new((0..).zip(plan.names.iter().cloned()).collect()),
            traversal: plan.has_routers.then(Traversal::default),
            block_history: BlockHistory::new(plan.keeps_tree, plan.keeps_arrivals),
            ..Self::default()
        }
    }

    /// An honest node was added to the run.
    pub(super) fn add_node(&mut self) {
        self.nodes.push(NodeFacts::default());
        self.groups.push(0);
        self.adversaries.push(false);
        [&mut self.blocks, &mut self.transactions, &mut self.published].into_iter().for_each(Propagation::add_node);
    }

    /// The index of the node with this id.
    pub fn index(&self, id: &NodeId) -> Option<u32> {
        self.indices.get(id).copied()
    }

    /// A value of a protocol as text. The id of a node becomes `n` and its index.
    pub fn format_value(&self, value: &ProtocolValue) -> String {
        let text = value.to_string();
        text.parse().ok().and_then(|id| self.index(&id)).map_or_else(|| sanitize(&text), |index| format!("n{index}"))
    }

    /// The number of events of each kind, except those that report counters.
    pub fn event_counts(&self) -> BTreeMap<&'static str, u64> {
        let mut all = self.event_counts.clone();
        self.tallies.add_counts(&mut all);
        all
    }

    /// By the indices of the measuring node and its peer.
    pub fn round_trips(&self) -> BTreeMap<(u32, u32), RoundTrips> {
        let measured = self.tallies.round_trips().into_iter();
        measured.filter_map(|((node, peer), times)| Some(((node, self.index(&peer)?), times))).collect()
    }

    /// The numbers of submitted transfers and of transactions on the main chain. A preloaded chain has no transactions.
    pub fn transfers(&self) -> (u64, u64) {
        let mined = self.running_payments().map(NodePayments::confirmed).max();
        (self.payments.submitted(), mined.unwrap_or_default())
    }

    /// The same since the measures began.
    pub fn measured_transfers(&self) -> (u64, u64) {
        let (submitted, mined) = self.transfers();
        (submitted - self.first_transfers.0, mined.saturating_sub(self.first_transfers.1))
    }

    pub(crate) fn waiting_payments(&self) -> u64 {
        self.payments.waiting(self.running_payments())
    }

    fn running_payments(&self) -> impl Iterator<Item = &NodePayments> {
        self.nodes.iter().filter(|node| node.is_running).map(|node| &node.payments)
    }

    /// The transfers that were submitted early enough to be on the main chain, since the measures began.
    pub fn due_transfers(&self) -> u64 {
        let oldest = self.submitted_before.front().filter(|_| self.submitted_before.len() > LAST_BLOCKS);
        let (Some((_, at, submitted)), Some((_, last, _))) = (oldest, self.submitted_before.back()) else { return 0 };
        if last.since(*at) < LAST_TIME { 0 } else { submitted.saturating_sub(self.first_transfers.0) }
    }

    /// Blocks added to the longest main chain since the measures began.
    pub fn chain_growth(&self) -> u64 {
        self.highest().saturating_sub(self.measured_height.or(self.first_height).unwrap_or_default())
    }

    fn highest(&self) -> u64 {
        self.nodes.iter().map(|node| node.height).max().unwrap_or_default()
    }

    /// Forgets everything that the start of a run distorts. The state of the nodes, the block tree and the charts stay.
    pub(super) fn restart_measures(&mut self) {
        self.measured_height = Some(self.highest());
        self.first_transfers = self.transfers();
        self.submitted_before.clear();
        for items in [&mut self.blocks, &mut self.transactions, &mut self.published] {
            items.restart();
        }
        self.miners.restart();
        self.fee_waits.restart();
        self.traversal.iter_mut().for_each(Traversal::restart);
        self.double_spends = DoubleSpends::default();
        self.series.restart();
        self.planned_transfers = PlannedTransfers::default();
        self.planned_messages = (0, 0);
        self.earlier_traffic.add(std::mem::take(&mut self.traffic));
        self.reorgs = ReorgCount::default();
        self.reorg_depth = 0;
        self.messages.clear();
        self.event_counts.clear();
        self.tallies.restart();
    }

    /// The height of the honest node that knows the fewest blocks.
    pub fn lowest_height(&self) -> Option<u64> {
        self.honest_nodes().filter(|(_, node)| node.is_running).map(|(_, node)| node.height).min()
    }

    /// The height that all honest nodes can reach: that of the highest one, or 0 if some nodes cannot reach each other.
    pub(super) fn common_height(&self) -> u64 {
        if self.groups.iter().any(|group| Some(group) != self.groups.first()) {
            return 0;
        }
        self.honest_nodes().filter(|(_, node)| node.is_running).map(|(_, node)| node.height).max().unwrap_or(0)
    }

    /// The part of the main chain that adversaries mined; `None` if there are none.
    pub fn adversary_share(&self) -> Option<f64> {
        self.adversaries.contains(&true).then(|| self.miners.share(|node| !self.is_honest(node))).flatten()
    }

    /// The part of the hash power of the running nodes that adversaries have.
    pub(crate) fn adversary_power(&self) -> Option<f64> {
        let running = || (0..).zip(&self.nodes).filter(|(_, node)| node.is_running);
        let all: u64 = running().map(|(_, node)| node.tries).sum();
        let theirs: u64 = running().filter(|(index, _)| !self.is_honest(*index)).map(|(_, node)| node.tries).sum();
        (all > 0).then(|| theirs as f64 / all as f64)
    }

    /// For each running honest node, whether each of its peers is an adversary.
    pub(crate) fn adversary_peers(&self) -> impl Iterator<Item = Vec<bool>> {
        let is_adversary = |connection: &OpenConnection| self.index(&connection.peer).is_some_and(|peer| !self.is_honest(peer));
        self.honest_nodes()
            .filter(|(_, node)| node.is_running)
            .map(move |(_, node)| node.ready_peers().map(is_adversary).collect())
    }

    /// Index, height and tip of each running node, and whether it considers itself synchronized.
    pub(crate) fn running_tips(&self) -> impl Iterator<Item = (u32, u64, BlockId, bool)> {
        let running = (0..).zip(&self.nodes).filter(|(_, node)| node.is_running);
        running.map(|(index, node)| (index, node.height, node.tip, node.phase == SyncPhase::Synced))
    }

    /// The nodes that do not run, and whether they should: they are still starting, or have failed.
    pub(crate) fn absent_nodes(&self) -> impl Iterator<Item = (u32, bool)> {
        (0..).zip(&self.nodes).filter(|(_, node)| !node.is_running).map(|(index, node)| (index, node.is_expected))
    }

    /// The honest node with the highest tip, and the height and id of that tip.
    pub(crate) fn public_tip(&self) -> Option<(u32, u64, BlockId)> {
        let tips = self.running_tips().filter(|(node, ..)| self.is_honest(*node));
        tips.map(|(node, height, tip, _)| (node, height, tip)).max_by_key(|(_, height, _)| *height)
    }

    /// Adversaries that are down don't count.
    pub(super) fn running_adversaries(&self) -> impl Iterator<Item = u32> {
        self.running_tips().map(|(node, ..)| node).filter(|node| !self.is_honest(*node))
    }

    /// The number of branches that honest nodes follow. A node that is merely behind adds none.
    pub(super) fn branch_count(&self) -> usize {
        let honest = self.running_tips().filter(|(node, ..)| self.is_honest(*node));
        let tips: SmallSet<_> = honest.map(|(_, height, tip, _)| (height, tip)).collect();

        let mut ends: Vec<(u64, BlockId)> = Vec::new();
        for tip in tips.into_iter().rev() {
            // The blocks that a chain starts with have no known ancestors, and all nodes share them.
            let leads_to = |end: &(u64, BlockId)| self.miners.common_height(*end, tip).is_none_or(|common| common == tip.0);
            if !ends.iter().any(leads_to) {
                ends.push(tip);
            }
        }
        ends.len()
    }

    /// The nodes that have run, and no longer do.
    pub(crate) fn down_count(&self) -> usize {
        self.nodes.iter().filter(|node| node.has_started && !node.is_running).count()
    }

    /// The number of groups of running nodes that cannot reach each other.
    pub(crate) fn side_count(&self) -> usize {
        self.running_tips().map(|(node, ..)| self.groups.get(node as usize)).collect::<SmallSet<_>>().len()
    }

    /// Whether two nodes can reach each other.
    pub(crate) fn are_connected(&self, first: u32, second: u32) -> bool {
        self.groups.get(first as usize) == self.groups.get(second as usize)
    }

    /// The height of each node's tip.
    pub fn heights(&self) -> impl Iterator<Item = u64> {
        self.nodes.iter().map(|node| node.height)
    }

    /// The tips of the honest nodes, except those that the preset starves.
    pub fn tips(&self) -> TipStatus {
        let active =
            self.honest_nodes().filter(|(index, node)| (node.is_running || node.is_expected) && !self.starved.contains(index));
        TipStatus::new(active.map(|(index, node)| (index, node.is_running.then_some((node.tip, node.height)))))
    }

    /// What the charts of a report show.
    pub fn charts(&self) -> Charts {
        self.series.charts(&self.honest_nodes().map(|(node, _)| node).collect())
    }

    pub(crate) fn is_honest(&self, node: u32) -> bool {
        self.adversaries.get(node as usize) == Some(&false)
    }

    fn honest_nodes(&self) -> impl Iterator<Item = (u32, &NodeFacts)> {
        (0..).zip(&self.nodes).filter(|(index, _)| self.is_honest(*index))
    }

    /// All nodes of the run, including those that were added to it.
    pub(crate) const fn node_count(&self) -> usize {
        self.nodes.len()
    }

    pub(crate) fn has_adversaries(&self) -> bool {
        self.adversaries.contains(&true)
    }

    fn note_ban(&mut self, peer: &NodeId, at: Time) {
        if self.index(peer).is_some_and(|node| !self.is_honest(node)) {
            self.first_ban.get_or_insert(at.since(self.start));
        }
    }

    /// Processes an event. Returns the traffic that it reports.
    pub(super) fn on_event(&mut self, event: &NodeEvent) -> Traffic {
        if self.tallies.count(event) {
            return Traffic::default();
        }
        if !event.event.is_reading() {
            *self.event_counts.entry(event.event.name()).or_default() += 1;
        }
        let index = event.node;
        self.traversal.iter_mut().for_each(|traversal| traversal.on_event(index, &event.event));
        let is_honest = self.is_honest(index);
        let Some(node) = self.nodes.get_mut(index as usize) else { return Traffic::default() };
        // Statistics are read only for an audience.
        if !matches!(event.event, Event::Statistics { .. }) {
            self.payments.apply(&event.event, &mut node.payments);
        }
        let mut traffic = Traffic::default();
        match &event.event {
            Event::Started { id, height, tip, mining, .. } => {
                if !node.has_started {
                    self.first_height = self.first_height.max(Some(*height));
                }
                let payments = std::mem::take(&mut node.payments);
                *node = NodeFacts {
                    payments,
                    has_started: true,
                    is_running: true,
                    tip: *tip,
                    height: *height,
                    ..NodeFacts::default()
                };
                node.tries = mining.unwrap_or(0);
                self.indices.insert(*id, index);
                self.values.forget(index);
                self.count_running();
            }
            Event::Stopped => self.set_down(index),
            Event::Value { name, value } => self.values.set(index, name, value),
            Event::Agreed { .. } | Event::ProtocolFailed { .. } => {
                self.verdicts.on_event(&event.event, index, event.at.since(self.start), &self.indices);
            }
            Event::Finalized { id, height } if is_honest => {
                let block = FinalBlock { id: *id, height: *height, node: index, at: event.at.since(self.start) };
                self.verdicts.on_final(block, &self.miners);
            }
            Event::Banned { peer, .. } if is_honest => self.note_ban(peer, event.at),
            Event::MiningChanged { tries_per_second } => node.tries = tries_per_second.unwrap_or(0),
            Event::Payment { .. } | Event::DoubleSpend { .. } => {
                self.double_spends.on_event(&event.event);
                self.fee_waits.on_event(event.at, index, &event.event);
                self.own_payments.on_event(event.at, index, &event.event);
            }
            Event::Connected { connection, peer, direction, .. } => {
                let is_outbound = *direction == Direction::Outbound;
                let new = OpenConnection { peer: *peer, is_outbound, is_ready: false, traffic: PeerTraffic::default() };
                node.connections.insert(*connection, new);
            }
            Event::NewPeer { connection, .. } => {
                if let Some(connection) = node.connections.get_mut(connection) {
                    connection.is_ready = true;
                }
            }
            Event::Disconnected { connection, traffic: last, .. } => {
                traffic = node.sent_since_last(&PeerTraffic { connection: connection.0, ..*last });
                node.connections.remove(connection);
            }
            Event::TipChanged { id, height, .. } => {
                node.tip = *id;
                node.height = *height;
            }
            Event::Reorg { .. } if is_honest => {
                self.reorgs.apply(&event.event);
                self.reorg_depth = self.reorgs.deepest;
            }
            Event::Sync { phase, headers, .. } => {
                node.phase = *phase;
                node.headers = *headers;
            }
            Event::TrafficStats { peers, duplicates, messages, .. } => {
                peers.iter().for_each(|peer| traffic.add(node.sent_since_last(peer)));
                traffic.duplicates = duplicates.saturating_sub(std::mem::replace(&mut node.duplicates, *duplicates));
                node.count_messages(messages, &mut self.messages);
            }
            Event::BlockMined { id, parent, height, reward, difficulty, stream, .. } => {
                if *stream == 0 {
                    self.difficulty = Some(*difficulty);
                }
                self.count_submitted_before(*height, event.at);
                self.miners.on_mined(*id, *parent, *height, index, *reward);
                self.block_history.on_mined(*id, *parent, *height, index, event.at.since(self.start));
                self.series.on_created(id.0, Some(*height), event.at, index);
                self.blocks.on_mined(&id.0, *height, event.at, index, is_honest);
            }
            Event::BlockReceived { id, peer, height, .. } => {
                traffic.deliveries = 1;
                node.received_blocks += 1;
                let from = self.index(peer);
                self.series.on_block(&id.0, event.at, index, from);
                self.block_history.on_received(*id, *height, index, from, event.at.since(self.start));
                if is_honest && let Some(took) = self.blocks.on_received(&id.0, event.at, index, from, self.running) {
                    self.series.on_complete(&id.0, took);
                }
            }
            Event::TransactionAccepted { id, from: None } => {
                self.series.on_created(id.0, None, event.at, index);
                if is_honest {
                    self.transactions.on_created(&id.0, event.at, index);
                }
            }
            Event::TransactionRejected { reason, .. } => self.planned_transfers.on_rejected(*reason),
            Event::Published { id, from: None, .. } if is_honest => {
                self.published.on_created(&id.0, event.at, index);
            }
            Event::Published { id, from: Some(connection), .. } if is_honest => {
                let from = node.peer(*connection).and_then(|peer| self.index(&peer));
                self.published.on_received(&id.0, event.at, index, from, self.running);
            }
            Event::TransactionAccepted { id, from: Some(connection) } => {
                traffic.deliveries = 1;
                let from = node.peer(*connection).and_then(|peer| self.index(&peer));
                self.series.on_transaction(&id.0, event.at, index, from);
                if is_honest {
                    self.transactions.on_received(&id.0, event.at, index, from, self.running);
                }
            }
            _ => {}
        }
        self.traffic.add(traffic);
        traffic
    }

    fn count_submitted_before(&mut self, height: u64, at: Time) {
        let before = &mut self.submitted_before;
        if before.back().is_some_and(|(highest, ..)| height <= *highest) {
            return;
        }
        before.push_back((height, at, self.payments.submitted()));
        while before.len() > LAST_BLOCKS + 1 && before.get(1).is_some_and(|(_, next, _)| at.since(*next) >= LAST_TIME) {
            before.pop_front();
        }
    }

    /// The spread of the block whose time to all nodes is closest to the median; `None` if no block has reached all of them.
    pub fn median_spread(&self) -> Option<Spread> {
        self.series.typical_spread(self.blocks.time_to_all()?, self.start)
    }

    /// Adds the current state to the charts. The counters of the nodes were read before.
    pub(super) fn sample(&mut self, at: Duration) {
        let sample = self.current(at);
        self.series.add(sample);
    }

    fn current(&self, at: Duration) -> ChartPoint {
        let running = || self.honest_nodes().map(|(_, node)| node).filter(|node| node.is_running);
        let tips: SmallSet<BlockId> = running().map(|node| node.tip).collect();
        let height = running().map(|node| node.height).max().unwrap_or_default();
        let traffic = self.sent_since_start();
        ChartPoint { at, height, tips: tips.len(), bytes: traffic.bytes, messages: traffic.messages }
    }

    /// The traffic of all nodes, including that before the measures began.
    pub(crate) fn sent_since_start(&self) -> Traffic {
        let mut traffic = self.traffic;
        traffic.add(self.earlier_traffic);
        traffic
    }

    /// The number of a node's peers that are no adversaries.
    pub(super) fn honest_peers(&self, node: &NodeFacts) -> u64 {
        let peers: SmallSet<_> = node.ready_peers().map(|connection| connection.peer).collect();
        peers.iter().filter(|peer| self.index(peer).is_none_or(|peer| self.is_honest(peer))).count() as u64
    }

    /// The number of honest peers to which a node has outbound connections.
    pub(super) fn honest_outbound(&self, node: &NodeFacts) -> u64 {
        let outbound = node.ready_peers().filter(|connection| connection.is_outbound);
        let peers: SmallSet<_> = outbound.filter_map(|connection| self.index(&connection.peer)).collect();
        peers.into_iter().filter(|peer| self.is_honest(*peer)).count() as u64
    }

    pub(super) fn set_down(&mut self, node: u32) {
        self.payments.recount();
        self.fee_waits.on_node_down(node);
        self.values.forget(node);
        self.traversal.iter_mut().for_each(|traversal| traversal.on_node_down(node));
        if let Some(node) = self.nodes.get_mut(node as usize) {
            node.is_running = false;
            node.is_expected = false;
            node.connections.clear();
            node.phase = SyncPhase::Idle;
        }
        self.count_running();
    }

    fn count_running(&mut self) {
        let running = self.honest_nodes().filter(|(_, node)| node.is_running).count();
        self.running = u32::try_from(running).unwrap_or(u32::MAX);
    }
}

impl NodeFacts {
    fn peer(&self, connection: ConnectionId) -> Option<NodeId> {
        self.connections.get(&connection).map(|connection| connection.peer)
    }

    fn ready_peers(&self) -> impl Iterator<Item = &OpenConnection> {
        self.connections.values().filter(|connection| connection.is_ready)
    }

    /// The number of different peers.
    pub(super) fn peer_count(&self) -> u64 {
        self.ready_peers().map(|connection| connection.peer).collect::<SmallSet<_>>().len() as u64
    }

    /// Adds the messages since the last statistics. The counters of a restarted node start at zero.
    fn count_messages(&mut self, counts: &[KindCount], totals: &mut BTreeMap<Cow<'static, str>, KindTotals>) {
        // New kinds appear between the known ones.
        let mut before = std::mem::take(&mut self.messages).into_iter().peekable();
        for KindCount { kind, count, bytes, sent, .. } in counts {
            let new = KindTotals { sent: *sent, received: *count, bytes: *bytes };
            let (_, old) = before.next_if(|(known, _)| known == kind).unwrap_or_default();
            if new != old {
                let total = totals.entry(kind.clone()).or_default();
                total.sent = total.sent.saturating_add(new.sent.saturating_sub(old.sent));
                total.received = total.received.saturating_add(new.received.saturating_sub(old.received));
                total.bytes = total.bytes.saturating_add(new.bytes.saturating_sub(old.bytes));
            }
            self.messages.push((kind.clone(), new));
        }
    }

    /// What was sent on a connection since its counters were last read.
    fn sent_since_last(&mut self, counters: &PeerTraffic) -> Traffic {
        let Some(connection) = self.connections.get_mut(&ConnectionId(counters.connection)) else { return Traffic::default() };
        let previous = std::mem::replace(&mut connection.traffic, *counters);
        Traffic {
            messages: counters.messages_out.saturating_sub(previous.messages_out),
            bytes: counters.bytes_out.saturating_sub(previous.bytes_out),
            ..Traffic::default()
        }
    }
}

/// A fault that has begun, whether it has ended or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastFault {
    /// Its number, as the user knows it; `None` if it had no duration, such as a restart.
    pub number: Option<u32>,
    pub text: String,
    pub at: Duration,
    /// `None`: it lasts.
    pub end: Option<Duration>,
    /// The user injected it.
    pub is_manual: bool,
}
