//! Folds events into the topics, and fills snapshots from them.
//!
//! The fold routes each event to every topic, and does what involves several of them: starting and
//! stopping nodes, renaming them, advancing the time, and saving and restoring a history.

mod apply_event;
mod history;
mod links;
mod node;
mod snapshot;

pub(crate) use history::History;
pub(crate) use node::NodeTopics;

use crate::state::limits::{CLOCK_TOLERANCE, MAX_TICKS, NODES, TICK, TRAFFIC_SAMPLES};
use crate::state::model::{Reason, TrafficSample};
use crate::state::records::{Incident, RunInfo, RunKind};
use crate::state::topics::bounded::{push_bounded, saturating_u32};
use crate::state::topics::chain::{BlockTree, BranchEnd, Reorgs};
use crate::state::topics::journal::Journal;
use crate::state::topics::log::LogBuffer;
use crate::state::topics::messages::{Relays, SequenceFold, TrafficTotals, sum_traffic};
use crate::state::topics::names::Names;
use crate::state::topics::payments::{PaymentCount, RecentPayments};
use crate::state::topics::time::RunTime;
use links::Links;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Event, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::Range;
use std::time::Duration;

#[derive(Clone, Default)]
pub(crate) struct Fold {
    pub nodes: BTreeMap<u32, NodeTopics>,
    pub names: Names,
    pub links: Links,
    pub reorgs: Reorgs,
    pub relays: Relays,
    pub sequence: SequenceFold,
    pub log: LogBuffer,
    pub(super) tree: BlockTree,
    pub payments: RecentPayments,
    payment_count: PaymentCount,
    traffic_totals: TrafficTotals,
    /// The traffic of all nodes together, one sample a second.
    traffic: Vec<TrafficSample>,
    /// The journal of incidents of each node, by node index. It is empty for a cluster or a class.
    journals: BTreeMap<u32, Journal>,
    /// A counter that rises whenever a journal, a name, or what the events say about a node's coins
    /// changes.
    revision: u64,
    /// The last period in which a node slept or was frozen. All nodes of a run do so together,
    /// unless they are watched nodes in other processes.
    last_absence: Option<Range<RunTime>>,
    /// When a pause fault last ended for each node, by node index.
    pub resumed_at: BTreeMap<u32, RunTime>,

    kind: RunKind,
    /// The clock time that corresponds to run time zero.
    start: Time,
    /// When the dashboard or the recording began.
    began: RunTime,
    /// The number of periodic updates so far, one for each [`TICK`] since the start of the run.
    ticks: u64,
    /// The number of running nodes.
    running: u32,
    /// The end of the branch that each node follows, by node index, as of the last tick.
    branch_ends: BTreeMap<u32, BranchEnd>,
    /// The watched nodes that are still sending their past events, by index, with how new those are
    /// to the watcher.
    attaching: BTreeMap<u32, Novelty>,
}

/// Whether a node's events are live, or a replay of its past for a watcher that has just
/// subscribed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Novelty {
    Live,
    /// The events are from before the subscription. They describe the node's state, but don't say
    /// when a message arrived where.
    Past,
    /// The events are from before the subscription, and the watcher has already seen and counted
    /// them, because the node hasn't restarted since it was last attached.
    Repeated,
}

impl Fold {
    pub(crate) fn new(run: &RunInfo) -> Self {
        // A watcher counts from the Unix epoch, because its nodes have started before it.
        let start = if run.kind == RunKind::Watch { Time(0) } else { run.start };
        let began = RunTime::new(run.start.since(start));
        let mut fold = Self {
            kind: run.kind,
            start,
            began,
            ticks: ticks_until(began),
            names: Names::of_run(run),
            ..Self::default()
        };

        for index in 0..saturating_u32(run.nodes.len().min(NODES)) {
            fold.nodes.insert(index, NodeTopics::default());
        }
        for role in &run.roles {
            if let Some(node) = fold.nodes.get_mut(&role.node) {
                node.lifecycle.set_role(role);
            }
        }
        fold
    }

    /// Creates an empty fold with the same clock, for the watched nodes of another network.
    pub(crate) fn sibling(&self) -> Self {
        let run = RunInfo {
            kind: self.kind,
            start: self.start + self.began.output(),
            ..RunInfo::default()
        };
        Self { ticks: self.ticks, ..Self::new(&run) }
    }

    pub(crate) const fn start(&self) -> Time {
        self.start
    }

    pub(crate) const fn run_time(&self, time: Time) -> RunTime {
        RunTime::new(time.since(self.start))
    }

    /// Returns the state of a node, adding the node if necessary. Returns `None` if there are too
    /// many nodes.
    pub(crate) fn node_mut(&mut self, index: u32) -> Option<&mut NodeTopics> {
        if self.nodes.len() >= NODES && !self.nodes.contains_key(&index) {
            return None;
        }
        Some(self.nodes.entry(index).or_default())
    }

    pub(crate) fn novelty(&self, index: u32) -> Novelty {
        self.attaching.get(&index).copied().unwrap_or(Novelty::Live)
    }

    /// Learns the ids and names of nodes from an event, so that the event's description already
    /// uses the right names.
    pub(crate) fn identify(
        &mut self,
        at: RunTime,
        index: u32,
        event: &Event,
        can_others_join: bool,
    ) {
        match event {
            Event::Started { id, .. } => {
                self.recognize_run(at, index, *id);
                self.recognize_identity(at, index, *id);
                self.learn_id(index, *id);
            }
            Event::Listening { address } => self.learn_address(index, *address, can_others_join),
            Event::Connected { address, direction, .. } => {
                self.names.note_connection(*address, *direction)
            }
            Event::NewPeer { peer, agent, address, .. } => {
                let has_new_name = self.names.learn(*peer, agent, *address);
                if has_new_name {
                    self.rename([*peer]);
                }
            }
            _ => {}
        }
    }

    pub(crate) fn learn_id(&mut self, index: u32, id: NodeId) {
        if self.names.set_id(index, id) {
            self.names.name_by_id(index, id);
            self.rename([id]);
            self.return_shared_id(index, id);
        }
    }

    /// Gives a node's former id back to the other node that has it. This happens when a node that
    /// ran with a copy of another's key gets a key of its own.
    fn return_shared_id(&mut self, index: u32, new: NodeId) {
        let Some(former) = self.nodes.get(&index).and_then(|node| node.lifecycle.id()) else {
            return;
        };
        if former == new {
            return;
        }

        let owner = self
            .nodes
            .iter()
            .find(|(other, node)| **other != index && node.lifecycle.id() == Some(former));
        if let Some((&owner, _)) = owner {
            self.names.set_id(owner, former);
            self.rename([former]);
        }
    }

    pub(crate) fn learn_address(&mut self, index: u32, address: SocketAddr, can_others_join: bool) {
        if let Some(id) = self.names.name_by_port(index, address, !can_others_join) {
            self.rename([id]);
        }
    }

    /// Notes whether a node that is being attached reports a start that the watcher already knows.
    fn recognize_run(&mut self, at: RunTime, index: u32, id: NodeId) {
        let Some((novelty, node)) = self.attaching.get_mut(&index).zip(self.nodes.get(&index))
        else {
            return;
        };
        let difference = node.lifecycle.started_at().output().abs_diff(at.output());
        *novelty = if node.lifecycle.id() == Some(id) && difference < CLOCK_TOLERANCE {
            Novelty::Repeated
        } else {
            Novelty::Past
        };
    }

    /// Notes whether another node has started in the place of a watched one.
    fn recognize_identity(&mut self, at: RunTime, index: u32, id: NodeId) {
        let time = self.start + at.output();
        let known = self.nodes.get(&index).and_then(|node| node.lifecycle.id());
        if known.is_some_and(|known| known != id)
            && let Some(journal) = self.journal_mut(index)
        {
            journal.note_new_identity(time);
        }
    }

    pub(crate) fn set_name(&mut self, index: u32, name: &str) {
        self.names.set_name(index, name);
        self.revision += 1;
        if let Some(id) = self.node_mut(index).and_then(|node| node.lifecycle.id()) {
            self.names.name_by_id(index, id);
            self.rename([id]);
        }
    }

    pub(crate) fn set_peer_names(&mut self, names: &[(NodeId, String)]) {
        self.names.set_peers(names);
        self.rename(names.iter().map(|(id, _)| *id));
    }

    /// Updates the names of the nodes with these ids wherever they appear as peers or miners. The
    /// parts of the state keep their own copy of a name beside each id, because [`Names`] forgets
    /// old peers.
    fn rename(&mut self, ids: impl IntoIterator<Item = NodeId>) {
        let ids: BTreeSet<NodeId> = ids.into_iter().collect();
        for node in self.nodes.values_mut() {
            node.connections.rename(&ids, &self.names);
            node.chain.rename(&ids, &self.names);
        }
        self.tree.rename(&ids, &self.names);
        self.revision += 1;
    }

    pub(crate) fn stop(&mut self, at: RunTime, index: u32, reason: &Reason) {
        let Some(node) = self.node_mut(index) else { return };
        let was_running = node.lifecycle.is_running();
        let last_values = node.stop(at, reason);

        if was_running {
            self.sequence.stop(at.output(), &self.names.node(index), last_values, reason);
        }
        self.log.keep_last_lines(index);
        self.tree.remove_tip(index);
        self.payment_count.recount();
        self.count_running();
    }

    /// Leaves a node and its events out of snapshots, until it starts again.
    pub(crate) fn remove(&mut self, at: RunTime, index: u32) {
        self.stop(at, index, &Reason::other("removed"));
        if let Some(node) = self.node_mut(index) {
            node.lifecycle.remove();
        }
        self.journals.remove(&index);
        self.revision += 1;
    }

    /// Recounts the running nodes. Must be called whenever a node has started or stopped.
    fn count_running(&mut self) {
        self.running = saturating_u32(self.running_nodes().count());
        // A watcher can outlast the chain that it began with, and its number of nodes can change.
        if self.kind == RunKind::Watch {
            self.tree.forget_abandoned_chain();
            self.log.make_room_for(self.nodes.len());
        }
    }

    fn running_nodes(&self) -> impl Iterator<Item = &NodeTopics> {
        self.nodes.values().filter(|node| node.lifecycle.is_running())
    }

    /// Records that the event queue has overflowed and dropped events, and adds a warning to every
    /// node.
    pub(crate) fn note_loss(&mut self, at: RunTime, warning: &str) {
        self.payment_count.recount();
        for node in self.nodes.values_mut() {
            node.condition.warn(at, warning);
        }
    }

    pub(crate) fn has_journals(&self) -> bool {
        self.kind != RunKind::Experiment
    }

    pub(crate) const fn journals(&self) -> &BTreeMap<u32, Journal> {
        &self.journals
    }

    pub(crate) const fn revision(&self) -> u64 {
        self.revision
    }

    pub(crate) fn journal_mut(&mut self, index: u32) -> Option<&mut Journal> {
        if !self.has_journals() || !self.nodes.contains_key(&index) {
            return None;
        }
        self.revision += 1;
        Some(self.journals.entry(index).or_default())
    }

    /// Records that a node slept or was frozen, and excludes that time from its rates. A period
    /// that ended before the observer began is ignored.
    pub(crate) fn note_absence(&mut self, index: u32, from: Time, until: Time) {
        let absence = self.run_time(from)..self.run_time(until);
        if absence.end <= self.began {
            return;
        }

        if let Some(node) = self.nodes.get_mut(&index) {
            node.sync.forget_speed();
        }
        self.last_absence = Some(absence);
    }

    pub(crate) fn add_to_journal(&mut self, index: u32, incident: Incident) {
        let is_live = self.novelty(index) == Novelty::Live;
        let began = self.began.output();
        if let Some(journal) = self.journal_mut(index)
            && (is_live || !journal.contains(&incident))
        {
            journal.observe(incident, began);
        }
    }

    pub(crate) const fn last_tick(&self) -> RunTime {
        RunTime::new(Duration::from_millis(self.ticks.saturating_mul(TICK.as_millis() as u64)))
    }

    /// Advances the time-dependent state to `to`, in fixed ticks counted from the start of the run.
    /// A replay therefore shows the same as the live dashboard did, although its snapshots are
    /// taken at other moments.
    pub(crate) fn advance(&mut self, to: RunTime) {
        let due = ticks_until(to);
        self.ticks = self.ticks.max(due.saturating_sub(MAX_TICKS));
        while self.ticks < due {
            self.ticks += 1;
            self.tick(self.last_tick());
        }
    }

    fn tick(&mut self, now: RunTime) {
        if self.tree.tick() && self.can_compare_nodes() {
            self.branch_ends = self.tree.branch_ends();
            self.reorgs.forget_reused_letters(&self.tree);
        }

        let best = self.best_height();
        for (index, node) in &mut self.nodes {
            let end = self.branch_ends.get(index);
            node.tick(now, end.map_or(best, |end| end.height), goal(end, best));
        }

        if now.output().subsec_nanos() == 0 {
            let rate = self.rate();
            push_bounded(&mut self.traffic, rate, TRAFFIC_SAMPLES);
        }
    }

    fn can_compare_nodes(&self) -> bool {
        self.nodes.len() > 1
    }

    /// The height of the best tip that is not secret. Without other nodes to compare, the height
    /// that the peers report counts.
    fn best_height(&self) -> u64 {
        let public = self.running_nodes().filter(|node| !node.lifecycle.hides_blocks());
        let heights = public.filter_map(|node| {
            let own = node.chain.height()?;
            Some(if self.can_compare_nodes() { own } else { own.max(node.sync.target()) })
        });
        heights.max().unwrap_or(0)
    }

    fn rate(&self) -> TrafficSample {
        sum_traffic(self.nodes.values().map(|node| node.traffic.rate()))
    }
}

/// Returns the height against which a node's lag is measured: that of the end of its branch, or the
/// best height if no other node follows that branch.
fn goal(end: Option<&BranchEnd>, best: u64) -> u64 {
    end.filter(|end| end.is_shared).map_or(best, |end| end.height)
}

fn ticks_until(at: RunTime) -> u64 {
    u64::try_from(at.output().as_micros() / TICK.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
