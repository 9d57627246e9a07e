//! What is known of a run. Each event goes to the parts that it concerns.

use super::chain::{BlockHistory, BlockKey, BlockRef, Chain, Chains, Miners};
use super::final_blocks::FinalBlock;
use super::network::Network;
use super::own_payments::OwnPayments;
use super::payments::{DoubleSpends, FeeWaits};
use super::planned_transfers::PlannedTransfers;
use super::propagation::{MinedPayments, Propagation};
use super::protocol_values::ProtocolValues;
use super::protocol_verdicts::ProtocolVerdicts;
use super::series::{ChartPoint, Charts, ItemSpread, Series};
use super::settings::PlanSettings;
use super::tallies::{EventCounts, RoundTrips};
use super::traffic::{BLOCK_KINDS, ByteRate, KindTotals, Traffic, is_of_protocol};
use super::transfers::Transfers;
use super::traversal::Traversal;
use super::{AdversaryScope, Departure, TipStatus};
use crate::preset::{Moment, Plan};
use crate::state::model::{RunFailure, Sequence};
use crate::values::NameTable;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::{Event, NodeEvent, ProtocolValue, Time};
use rumormill_node::util::sanitize;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::time::Duration;

/// Everything that is known about a run and its nodes, collected from events.
#[derive(Default)]
pub struct RunFacts {
    pub blocks: Propagation,
    pub transactions: Propagation,
    pub planned_transfers: PlannedTransfers,
    /// The number of messages that the preset's traffic was to publish, and how many of them
    /// weren't because their node was down.
    pub planned_messages: (u64, u64),
    pub published: Propagation,
    /// The number of blocks that the deepest reorg of an honest node replaced.
    pub reorg_depth: u64,
    /// The peak resident memory in bytes, or 0 if it is unknown.
    pub memory: u64,
    /// The total traffic of all nodes since the warm-up.
    pub traffic: Traffic,
    /// Sent and received messages of all nodes, by kind.
    pub messages: BTreeMap<Cow<'static, str>, KindTotals>,
    pub series: Series,
    pub miners: Miners,
    pub block_history: BlockHistory,
    pub double_spends: DoubleSpends,
    pub fee_waits: FeeWaits,
    pub values: ProtocolValues,
    pub verdicts: ProtocolVerdicts,
    /// Statistics on NAT traversal. Only a run with routers has them.
    pub traversal: Option<Traversal>,
    /// The scenes that the run has reached, with the values of their notes. Known at its end.
    pub story: Vec<Moment>,
    /// Why the story has left its script, if it has. Known at the end of the run.
    pub departure: Option<Departure>,
    /// The faults that began during the run. Known at its end.
    pub faults: Vec<PastFault>,
    /// Why the run has failed, in the order in which that was noticed. Known at its end.
    pub failures: Vec<RunFailure>,
    /// The protocols' last steps, for the sequence diagram. Known at the end of a run whose plan
    /// keeps them.
    pub sequence: Option<Sequence>,

    pub(crate) start: Time,
    /// The time that the run has reached.
    pub(crate) now: Time,
    /// The time of the run from which elapsed times count: zero, unless these facts are
    /// [counted from](Self::counted_from) an entry of the timeline.
    pub(super) origin: Duration,
    pub(super) settings: PlanSettings,
    /// The number of faults that have begun, and of the user's commands to single nodes.
    pub(super) fault_count: u64,
    pub(super) byte_rate: ByteRate,
    pub(crate) network: Network,
    pub(super) chains: Chains,
    pub(super) transfers: Transfers,
    pub(super) mined_payments: MinedPayments,
    pub(super) events: EventCounts,
    pub(crate) own_payments: OwnPayments,
    /// The number of duplicate copies of published messages and rumors that nodes have received.
    pub(crate) protocol_duplicates: u64,
    warm_up_traffic: Traffic,
}

impl RunFacts {
    /// Returns the index of the node with this id.
    pub fn index(&self, id: &NodeId) -> Option<u32> {
        self.network.index(id)
    }

    /// Formats a custom protocol's value as text. The id of a node becomes its name.
    pub fn format_value(&self, value: &ProtocolValue) -> String {
        let text = value.to_string();
        text.parse()
            .ok()
            .and_then(|id| self.index(&id))
            .map_or_else(|| sanitize(&text), |index| self.network.names.of(index))
    }

    /// The number of events of each kind, except those that report counters.
    pub fn event_counts(&self) -> BTreeMap<&'static str, u64> {
        self.events.by_kind()
    }

    /// Returns the measured round-trip times, keyed by the indices of the measuring node and its
    /// peer.
    pub fn round_trips(&self) -> BTreeMap<(u32, u32), RoundTrips> {
        let measured = self.events.tallies.round_trips().into_iter();
        measured
            .filter_map(|((node, peer), times)| Some(((node, self.index(&peer)?), times)))
            .collect()
    }

    /// Returns the number of submitted transfers, and how many of them are on the main chain.
    pub fn transfers(&self) -> (u64, u64) {
        self.transfers
            .since_start(&self.network, self.chains.main().tip())
            .submitted_and_confirmed()
    }

    /// Returns the number of transfers submitted since the warm-up, and how many of them are on the
    /// main chain.
    pub fn measured_transfers(&self) -> (u64, u64) {
        self.transfers
            .since_warm_up(&self.network, self.chains.main().tip())
            .submitted_and_confirmed()
    }

    /// Returns the number of transfers since the warm-up that were submitted early enough to be on
    /// the main chain.
    pub fn due_transfers(&self) -> u64 {
        self.transfers.due()
    }

    /// Returns the number of payments of the preset's traffic that their nodes haven't got to.
    pub(crate) const fn unanswered_transfers(&self) -> u64 {
        self.transfers.unanswered()
    }

    pub(crate) fn waiting_payments(&self) -> u64 {
        self.transfers.waiting(&self.network)
    }

    /// Returns the number of blocks that were added to the main chain since the warm-up.
    pub fn chain_growth(&self) -> u64 {
        self.chains.growth(&self.block_history)
    }

    /// Returns the share of the longest mined chain that adversaries mined, even while that chain
    /// is secret, or `None` if there are no adversaries.
    pub fn adversary_share(&self) -> Option<f64> {
        self.adversary_share_of(self.chains.longest_mined(), AdversaryScope::All)
    }

    /// Returns the share of a chain's blocks whose miner was an adversary when it found them.
    pub(super) fn adversary_share_of(&self, chain: &Chain, scope: AdversaryScope) -> Option<f64> {
        let conduct = &self.network.conduct;
        if !conduct.has_adversaries() {
            return None;
        }
        chain.share(&|miner, was_misbehaving| {
            conduct.is_listed(miner) || (was_misbehaving && scope == AdversaryScope::All)
        })
    }

    /// Returns the tips of the honest nodes, except those that the preset cuts off from the chain
    /// on purpose.
    pub fn tips(&self) -> TipStatus {
        self.network.tips()
    }

    /// Iterates over the running nodes, with each one's index, height and tip, and whether it
    /// considers itself synchronized.
    pub(crate) fn running_tips(&self) -> impl Iterator<Item = (u32, u64, BlockId, bool)> {
        self.network.running_tips()
    }

    /// The honest node with the highest tip, and the height and id of that tip.
    pub(crate) fn public_tip(&self) -> Option<(u32, u64, BlockId)> {
        let tips = self.running_tips().filter(|(node, ..)| self.network.is_honest(*node));
        tips.map(|(node, height, tip, _)| (node, height, tip)).max_by_key(|(_, height, _)| *height)
    }

    /// The height of the honest node that knows the fewest blocks.
    pub fn lowest_height(&self) -> Option<u64> {
        self.network
            .honest_nodes()
            .filter(|(_, node)| node.is_running)
            .map(|(_, node)| node.height)
            .min()
    }

    /// The height of each node's tip.
    pub fn heights(&self) -> impl Iterator<Item = u64> {
        self.network.nodes.iter().map(|node| node.height)
    }

    /// Returns the number of nodes in the run, including those that were added later.
    pub(crate) const fn node_count(&self) -> usize {
        self.network.nodes.len()
    }

    /// Returns the data for the charts of a report.
    pub fn charts(&self) -> Charts {
        self.series.charts(&self.blocks)
    }

    /// Returns how the block whose time to reach all nodes is closest to the median has spread, or
    /// `None` if no block has reached all of them.
    pub fn median_spread(&self) -> Option<ItemSpread> {
        self.series.typical_spread(self.blocks.median(100)?.value, self.start)
    }

    /// Returns the number of messages about blocks that all nodes have sent.
    pub(super) fn block_messages(&self) -> u64 {
        let kinds = BLOCK_KINDS.iter().filter_map(|kind| self.messages.get(kind.name()));
        kinds.map(|totals| totals.sent).fold(0, u64::saturating_add)
    }

    /// Returns the totals of the messages that belong to custom protocols.
    pub(super) fn protocol_traffic(&self) -> KindTotals {
        let mut sum = KindTotals::default();
        for (_, totals) in self.messages.iter().filter(|(kind, _)| is_of_protocol(kind)) {
            sum.sent = sum.sent.saturating_add(totals.sent);
            sum.received = sum.received.saturating_add(totals.received);
            sum.bytes = sum.bytes.saturating_add(totals.bytes);
        }
        sum
    }

    /// The traffic of all nodes, including that of the warm-up.
    pub(crate) fn sent_since_start(&self) -> Traffic {
        let mut traffic = self.traffic;
        traffic.add(self.warm_up_traffic);
        traffic
    }
}

/// The methods that collect the facts of a run from its events.
impl RunFacts {
    pub(super) fn new(plan: &Plan, start: Time) -> Self {
        let regions =
            (0..plan.count as usize).map(|node| plan.region_of.get(node).copied().unwrap_or(0));
        Self {
            start,
            now: start,
            settings: PlanSettings::new(plan),
            network: Network::new(plan),
            blocks: Propagation::of_blocks(regions.collect()),
            transactions: Propagation::of_messages(),
            published: Propagation::of_messages(),
            events: EventCounts::new(plan.count),
            fee_waits: plan.traffic.own_fees().map(FeeWaits::new).unwrap_or_default(),
            verdicts: ProtocolVerdicts::new(NameTable::new(&plan.names)),
            traversal: plan.has_routers.then(Traversal::default),
            block_history: BlockHistory::new(plan.keeps_tree, plan.keeps_arrivals),
            ..Self::default()
        }
    }

    /// Returns the facts of the same run from `origin` on, which is the present: the nodes and
    /// their chains are as they are, and everything that is counted or timed starts again.
    pub(super) fn counted_from(&self, origin: Duration) -> Self {
        let mut facts = Self {
            start: self.start,
            now: self.now,
            origin,
            settings: self.settings,
            network: self.network.clone(),
            chains: self.chains.clone(),
            block_history: self.block_history.clone(),
            transfers: self.transfers.clone(),
            fee_waits: self.fee_waits.clone(),
            traversal: self.traversal.clone(),
            blocks: self.blocks.emptied(),
            transactions: self.transactions.emptied(),
            published: self.published.emptied(),
            ..Self::default()
        };
        facts.end_warm_up();
        facts.network.restart_totals();
        facts.double_spends = self.double_spends.open_ones(self.now);
        facts
    }

    /// Adds an honest node to the run, with the next index.
    pub(super) fn add_node(&mut self) {
        self.network.add_node();
    }

    /// Advances the clock by which open cases are judged to `elapsed`.
    pub(super) fn advance(&mut self, elapsed: Duration) {
        self.now = self.start + elapsed;

        // Waits grow in whole seconds, so that a figure doesn't depend on how often it is read.
        let now = self.start + Duration::from_secs(elapsed.as_secs());
        self.fee_waits.now = now;
        for items in [&mut self.blocks, &mut self.transactions, &mut self.published] {
            items.now = now;
        }
    }

    /// Records that a node begins or ceases to misbehave.
    pub(super) fn set_misbehaving(&mut self, at: Time, node: u32, is_misbehaving: bool) {
        let old_tip = self.network.followed_tip(node);
        if is_misbehaving {
            self.network.conduct.begin_misbehavior(node);
            self.stop_waiting_at(node);
        } else {
            self.network.conduct.end_misbehavior(node, at);
        }
        self.on_tip_changed(node, old_tip);
    }

    /// Ends all waits at a node that has gone down or has begun to misbehave.
    fn stop_waiting_at(&mut self, node: u32) {
        for items in [&mut self.blocks, &mut self.transactions, &mut self.published] {
            items.on_node_left(self.now, node);
        }
        self.fee_waits.on_node_left(node);
    }

    /// Passes an event to the parts that it concerns. Returns the traffic that it reports.
    pub(super) fn on_event(&mut self, event: &NodeEvent) -> Traffic {
        if self.events.count(event) {
            return Traffic::default();
        }

        let old_tip = self.network.followed_tip(event.node);
        let Some(node) = self.network.nodes.get_mut(event.node as usize) else {
            return Traffic::default();
        };
        if let Event::Started { height, .. } = event.event
            && !node.has_started
        {
            self.block_history.on_first_start(height);
        }
        self.transfers.on_event(event, &mut node.payments, &mut self.planned_transfers);
        let known_duplicates = node.protocol_duplicates;
        let traffic = node.on_event(&event.event, &mut self.messages);
        let new_duplicates = node.protocol_duplicates.saturating_sub(known_duplicates);
        self.protocol_duplicates = self.protocol_duplicates.saturating_add(new_duplicates);
        self.traffic.add(traffic);

        self.track_nodes(event);
        self.track_chain(event, old_tip);
        self.track_propagation(event, old_tip);
        traffic
    }

    /// Records what an event says about a node itself, its peers, its payments or its protocols.
    fn track_nodes(&mut self, node_event: &NodeEvent) {
        let &NodeEvent { at, node, ref event } = node_event;
        if let Some(traversal) = &mut self.traversal {
            traversal.on_event(at, node, event);
        }
        self.network.on_sanction(node, event);

        match event {
            Event::Started { id, .. } => {
                self.network.on_started(node, *id);
                self.values.forget(node);
            }
            Event::Stopped => self.set_down(node),
            Event::Misbehaving { behavior } => self.set_misbehaving(at, node, behavior.is_some()),
            Event::Banned { peer, .. } if self.network.is_honest(node) => {
                self.network.on_ban(peer, node_event, at.since(self.start))
            }
            Event::Payment { .. } | Event::DoubleSpend { .. } => {
                self.double_spends.on_event(at, node, event);
                if self.network.is_honest(node) {
                    self.fee_waits.on_event(at, node, event);
                }
                self.own_payments.on_event(at, node, event);
            }
            Event::Value { name, value } => self.values.set(node, name, value),
            Event::Agreed { .. } | Event::ProtocolFailed { .. } => {
                self.verdicts.on_event(event, node, at.since(self.start), &self.network.indices);
            }
            _ => {}
        }
    }

    /// Updates the block index and the main chain from an event. `old_tip` is the tip that the node
    /// followed before it.
    fn track_chain(
        &mut self,
        &NodeEvent { at, node, ref event }: &NodeEvent,
        old_tip: Option<BlockKey>,
    ) {
        let at = at.since(self.start);
        match *event {
            Event::Started { .. } | Event::TipChanged { .. } => self.on_tip_changed(node, old_tip),
            Event::BlockMined { id, parent, height, reward, difficulty, stream, .. } => {
                if stream == 0 {
                    self.chains.difficulty = Some(difficulty);
                }
                let block = BlockRef {
                    parent,
                    miner: node,
                    was_misbehaving: self.network.conduct.is_misbehaving(node),
                    at,
                    arrivals: Vec::new(),
                };
                self.add_block((height, id), block, reward);
            }
            Event::Reorg { depth, .. } if self.network.is_honest(node) => {
                self.reorg_depth = self.reorg_depth.max(depth)
            }
            Event::Finalized { id, height } if self.network.is_honest(node) => {
                self.verdicts.on_final(FinalBlock { id, height, node, at }, &self.block_history);
            }
            _ => {}
        }
    }

    fn add_block(&mut self, key: BlockKey, block: BlockRef, reward: u64) {
        let miner = block.miner;
        if !self.block_history.insert(key, block, reward) {
            return;
        }

        if self.block_history.is_full() {
            // The new block is kept too, because its miner is about to report it as its tip.
            let tips = self.network.nodes.iter().map(|node| (node.height, node.tip)).chain([key]);
            self.block_history.shrink(&tips.collect());
        }
        self.miners.on_mined(miner);
        self.update_chains();
    }

    fn update_chains(&mut self) {
        let old_tip = self.chains.main().tip();
        self.chains.update(&self.block_history, &mut self.miners);
        self.update_stale_blocks(old_tip);
    }

    fn on_tip_changed(&mut self, node: u32, old_tip: Option<BlockKey>) {
        self.chains.move_follower(old_tip, self.network.followed_tip(node));
        self.update_chains();
    }

    pub(super) fn set_down(&mut self, node: u32) {
        let old_tip = self.network.followed_tip(node);
        self.network.set_down(node, self.now);
        // A node forgets its orders when it goes down. One that is still in force is repeated.
        self.network.conduct.end_misbehavior(node, self.now);
        self.on_tip_changed(node, old_tip);

        self.stop_waiting_at(node);
        self.transfers.on_node_down();
        self.double_spends.on_node_down(node);
        self.values.forget(node);
        if let Some(traversal) = &mut self.traversal {
            traversal.on_node_down(node);
        }
    }

    /// Ends the warm-up by discarding every statistic that the start of a run distorts. The state
    /// of the nodes, the block tree and the charts stay.
    pub(super) fn end_warm_up(&mut self) {
        self.block_history.end_warm_up();
        self.chains.end_warm_up();
        self.miners = Miners::default();
        self.reorg_depth = 0;

        self.transfers.end_warm_up(&self.network, self.chains.main().tip());
        self.planned_transfers = PlannedTransfers::default();
        self.fee_waits.end_warm_up();
        self.double_spends.end_warm_up();

        for items in [&mut self.blocks, &mut self.transactions, &mut self.published] {
            items.end_warm_up();
        }
        if let Some(traversal) = &mut self.traversal {
            traversal.end_warm_up();
        }
        self.series.end_warm_up();
        self.planned_messages = (0, 0);
        self.warm_up_traffic.add(std::mem::take(&mut self.traffic));
        self.messages.clear();
        self.protocol_duplicates = 0;
        self.events.end_warm_up();
    }

    /// Adds the current state to the charts. The caller must have read the nodes' counters first.
    pub(super) fn sample(&mut self, at: Duration) {
        let sample = self.current(at);
        self.series.add(sample);
    }

    fn current(&self, at: Duration) -> ChartPoint {
        let running =
            || self.network.honest_nodes().map(|(_, node)| node).filter(|node| node.is_running);
        let tips: BTreeSet<BlockId> = running().map(|node| node.tip).collect();
        let height = running().map(|node| node.height).max().unwrap_or_default();
        let traffic = self.sent_since_start();
        ChartPoint {
            at,
            height,
            tips: tips.len(),
            bytes: traffic.bytes,
            messages: traffic.messages,
        }
    }
}

/// A fault that has begun, whether it has ended or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastFault {
    /// The fault's number, as the user knows it, or `None` if it had no duration, such as a
    /// restart.
    pub number: Option<u32>,
    pub text: String,
    pub at: Duration,
    /// When the fault ended, or `None` if it is still in force.
    pub end: Option<Duration>,
    /// Whether the user injected the fault, rather than the preset.
    pub is_manual: bool,
}
