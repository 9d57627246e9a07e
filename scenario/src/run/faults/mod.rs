//! The fault scheduler: applies the scenario's timeline, manual faults and traffic to a network.
//!
//! It is a state machine without a clock, so it behaves the same on every backend. Links, nodes,
//! mining and conduct follow from the plan and the list in `in_force`. `commands` checks the user's
//! actions and `planned` those of the timeline. Both pass them to `beginning`, which adds to that
//! list, and `endings` removes from it. Random faults and traffic have exponentially
//! distributed intervals, drawn from the seed of the run.
//!
//! A timeline can be very long, so nothing that happens for each of its entries may visit all
//! entries or all active faults. `links` and `node_faults` follow the list in force with indexes.

mod announcements;
mod attacks;
mod beginning;
mod changes;
mod commands;
mod edits;
mod endings;
mod in_force;
mod links;
mod manual_log;
mod miners;
mod mining;
mod network_state;
mod node_faults;
mod own;
mod pardons;
mod planned;
mod random;
mod reachability;
mod restore;
mod status;
mod traffic;

#[cfg(test)]
mod tests;

use super::backend::{BackendAction, LinkUpdate, NodeAction};
use crate::measure::{Deviation, PastFault};
use crate::preset::{Fault, ManualEntry, Plan, TimelineEntry};
use crate::state::RunEvent;
use crate::state::control::EntryId;
use crate::values::{NameTable, Selection};
use beginning::Beginning;
use edits::EditRules;
use in_force::{Effect, Entry, InForce};
use links::LinkTable;
use manual_log::ManualLog;
use miners::Miners;
use network_state::{NetworkState, NodeState};
use node_faults::NodeFaults;
pub use own::OwnFaults;
use pardons::Pardons;
use random::RandomFaults;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use traffic::Traffic;

/// Turns a plan's timeline, random faults, traffic and the user's faults into actions for a
/// backend.
pub struct FaultScheduler {
    /// The number of nodes in the run, running or not.
    count: u32,
    links: LinkTable,
    node_faults: NodeFaults,
    /// A cache of [`FaultScheduler::groups`], which most faults don't change.
    groups: OnceCell<Vec<u32>>,
    /// The faults that have begun, changed or ended since [`FaultScheduler::take_changed_faults`]
    /// was last called, with their numbers.
    changed_faults: BTreeMap<EntryId, u32>,
    timeline: Vec<TimelineEntry>,
    /// Index of the next entry of the timeline.
    next_entry: usize,
    /// The nodes that random or conditional entries may start.
    unscheduled_starts: Vec<Selection>,
    /// Whether the run is past its end and waiting for the nodes to agree, during which no new
    /// faults begin.
    is_in_grace_period: bool,
    random: RandomFaults,
    in_force: InForce,
    /// The nodes that run unless a fault keeps them down.
    should_run: BTreeSet<u32>,
    /// The state of the nodes that the backend has once it has performed all actions so far.
    applied: NetworkState,
    /// The nodes that run according to `applied`, but have died by themselves.
    pub(super) dead: BTreeSet<u32>,
    traffic: Traffic,
    rules: EditRules,
    /// Nodes that were removed at some time. Any of them that should run has been added again.
    removed_nodes: BTreeSet<u32>,
    /// The descriptions of the faults that the timeline undoes at some time.
    undone_later: BTreeSet<String>,
    pub(super) manual: ManualLog,
    miners: Miners,
    pardons: Pardons,
    /// The faults that the story's conditional (`when`) entries have triggered so far.
    triggered: Vec<TimelineEntry>,
    /// All faults that have begun so far, with their ends, for the report.
    history: Vec<PastFault>,
    /// The position in `history` of each fault that has a number, by that number.
    history_positions: BTreeMap<u32, usize>,
    /// All faults that have begun so far, as entries of a timeline.
    begun: Vec<TimelineEntry>,
    /// The times and texts of the timeline's faults that were refused.
    skipped: BTreeSet<(Duration, String)>,
    /// The names by which the scheduler's messages refer to the nodes.
    pub(crate) names: NameTable,
    /// The queue of actions for the backend to perform, which the caller drains.
    pub actions: Vec<BackendAction>,
    /// The queue of log messages about scheduled faults that have begun or ended, which the caller
    /// drains.
    pub messages: Vec<String>,
    /// The queue of announcements for the event list about everything that has begun or ended,
    /// which the caller drains.
    pub(crate) news: Vec<RunEvent>,
    /// The queue of the timeline's faults that couldn't take place, which the caller drains.
    pub(super) refusals: Vec<Deviation>,
    /// The queue of payments, rumors and requests to mine that `every` has made due. The caller
    /// begins them one by one, because a run doesn't depend on any of them.
    pub(super) repeats: Vec<TimelineEntry>,
}

impl FaultScheduler {
    /// Creates the scheduler for a plan. It expects a backend on which no node runs and no link has
    /// conditions.
    pub fn new(plan: &Plan) -> Self {
        let mut timeline = plan.timeline.clone();
        // The sort is stable: entries for the same time keep their order.
        timeline.sort_by_key(|entry| entry.at);
        Self {
            count: plan.count,
            links: LinkTable::new(plan),
            node_faults: NodeFaults::new(plan.count),
            groups: OnceCell::new(),
            changed_faults: BTreeMap::new(),
            timeline,
            next_entry: 0,
            unscheduled_starts: planned::unscheduled_starts(plan),
            is_in_grace_period: false,
            random: RandomFaults::new(plan),
            in_force: InForce::default(),
            should_run: (0..plan.count).filter(|node| !plan.late.contains(node)).collect(),
            applied: NetworkState { nodes: vec![NodeState::default(); plan.count as usize] },
            dead: BTreeSet::new(),
            traffic: Traffic::new(plan),
            rules: EditRules::new(plan),
            removed_nodes: BTreeSet::new(),
            undone_later: changes::undone_by(plan),
            manual: ManualLog::new(plan.manual.clone()),
            miners: Miners::new(plan.hash_rates.clone()),
            pardons: Pardons::default(),
            triggered: Vec::new(),
            history: Vec::new(),
            history_positions: BTreeMap::new(),
            begun: Vec::new(),
            skipped: BTreeSet::new(),
            names: (0..).zip(plan.names.iter().cloned()).collect(),
            actions: Vec::new(),
            messages: Vec::new(),
            news: Vec::new(),
            refusals: Vec::new(),
            repeats: Vec::new(),
        }
    }

    /// Queues the actions that set the links and start the nodes. To the scheduler, that is the
    /// first change of the network's state.
    pub fn start(&mut self) {
        self.update_network();
        self.advance(Duration::ZERO);
    }

    /// Grows the run to `count` nodes, after more have joined. Faults apply to all links that they
    /// may make.
    pub(crate) fn add_nodes(&mut self, count: u32) {
        if count > self.count {
            self.grow_to(count);
            self.update_network();
        }
    }

    /// Raises the number of nodes to `count`, and marks the new ones as nodes that should run.
    fn grow_to(&mut self, count: u32) {
        if count <= self.count {
            return;
        }

        for new in self.count..count {
            self.should_run.insert(new);
            for id in self.node_faults.add_node() {
                self.note_changed_fault(id);
            }
        }
        self.links.update(LinkUpdate::AddNodes(self.count..count));
        self.count = count;
    }

    /// Records that two nodes are connected, so that their link is listed. Returns whether it is
    /// new.
    pub(crate) fn add_link(&mut self, a: u32, b: u32) -> bool {
        let is_new = self.links.record_connection(a, b);
        if is_new {
            self.groups.take();
        }
        is_new
    }

    /// Returns the run time at which [`FaultScheduler::advance`] has to be called next.
    pub fn next_due(&self) -> Option<Duration> {
        let expiry = self.in_force.next_reversal();
        let new_fault = if self.is_in_grace_period {
            None
        } else {
            let planned = self.timeline.get(self.next_entry).map(|entry| entry.at);
            [planned, self.random.next_due()].into_iter().flatten().min()
        };
        [new_fault, expiry, self.traffic.next_due()].into_iter().flatten().min()
    }

    /// Processes all faults, expiries and traffic that are due by `elapsed`, in order of time.
    pub fn advance(&mut self, elapsed: Duration) {
        while let Some(at) = self.next_due().filter(|at| *at <= elapsed) {
            let expired = self.in_force.expire(at);
            self.end_and_log(at, &expired);
            if !self.is_in_grace_period {
                self.begin_due_faults(at);
            }
            self.actions.extend(self.traffic.take_due(at));
        }
    }

    /// Begins and logs the faults that are due by `at`: first those of the timeline, then random
    /// ones.
    fn begin_due_faults(&mut self, at: Duration) {
        while let Some(entry) =
            self.timeline.get(self.next_entry).filter(|entry| entry.at <= at).cloned()
        {
            self.next_entry += 1;
            self.begin_planned(entry);
        }

        while let Some(occurrence) = self.random.take_due(at) {
            let can_hit = |fault: &Fault, node| self.can_hit(fault, node);
            let Some(entry) = self.random.entry(&occurrence, self.count, can_hit) else { continue };
            if entry.fault.kind.is_repeatable() {
                self.repeats.push(entry);
            } else {
                let message = self.begin_fault(entry, false).text;
                self.messages.push(message);
            }
        }
    }

    /// Leaves out the traffic and the random faults that were due before `elapsed`. Both go on from
    /// there at their rates.
    pub(super) fn skip_recurring(&mut self, elapsed: Duration) {
        self.traffic.skip_to(elapsed);
        self.random.skip_to(elapsed);
    }

    /// Stops beginning new faults and traffic, so that the nodes can converge at the end of the
    /// run.
    pub fn begin_grace_period(&mut self) {
        self.is_in_grace_period = true;
        self.traffic.pause();
    }

    /// Lets traffic and faults resume after the grace period, including the faults that were due in
    /// the meantime.
    fn end_grace_period(&mut self, elapsed: Duration) {
        self.is_in_grace_period = false;
        self.update_payments(elapsed);
    }

    /// Returns whether any fault is active that isn't the user's.
    pub(super) fn has_scripted_faults(&self) -> bool {
        self.in_force.has_scripted_faults()
    }

    /// Returns all faults that have begun, in order of time.
    pub(crate) fn history(&self) -> &[PastFault] {
        &self.history
    }

    /// Returns the times at which the faults of the timeline, of the story and of the user begin.
    /// All other faults are random.
    pub fn scripted_times(&self) -> BTreeSet<Duration> {
        let manual = self.manual.past().iter().filter_map(ManualEntry::fault);
        self.timeline.iter().chain(&self.triggered).chain(manual).map(|entry| entry.at).collect()
    }

    /// Returns all faults that have begun as a fixed timeline, with the times, nodes and groups
    /// that random and triggered faults actually had.
    pub fn into_timeline(self) -> Vec<TimelineEntry> {
        self.begun
    }

    pub(crate) fn is_running(&self, node: u32) -> bool {
        self.applied.is_running(node)
    }

    /// Returns whether a node runs and is not paused.
    pub(super) fn is_responsive(&self, node: u32) -> bool {
        self.applied.is_responsive(node)
    }

    /// Checks that a node is running.
    ///
    /// # Errors
    /// A message for the user if the node is down.
    pub(crate) fn check_running(&self, node: u32) -> Result<(), String> {
        if self.is_running(node) && !self.dead.contains(&node) {
            Ok(())
        } else {
            Err(format!("{} is down already: restart it first", self.names.of(node)))
        }
    }

    /// Returns whether a fault would have an effect on a node in its current state.
    fn can_hit(&self, fault: &Fault, node: u32) -> bool {
        match fault {
            Fault::Join(_) => !self.should_run.contains(&node),
            Fault::Pause(_) => self.applied.is_responsive(node),
            _ => self.is_running(node),
        }
    }

    /// Applies a fault that has come into force to its links or nodes.
    fn apply_fault(&mut self, id: EntryId, fault: &Fault) {
        if fault.changes_links() {
            self.links.update(LinkUpdate::Begin(id, fault.clone()));
        }
        self.node_faults.begin(id, fault);
    }

    fn note_changed_fault(&mut self, id: EntryId) {
        if let Some(number) = self.in_force.get(id).and_then(|entry| entry.number) {
            self.changed_faults.insert(id, number);
        }
    }

    /// Lets these nodes run from now on, overriding any fault that has kept them down. A fault ends
    /// once all of its nodes have been released in this way.
    fn let_run(&mut self, at: Duration, nodes: &Selection) {
        let mut touched = BTreeSet::new();
        for node in nodes.iter(self.count) {
            self.should_run.insert(node);
            for id in self.node_faults.release(node) {
                if let Some(Entry { effect: Effect::Fault { released, .. }, .. }) =
                    self.in_force.get_mut(id)
                {
                    released.insert(node);
                }
                touched.insert(id);
            }
        }

        for id in touched {
            self.note_changed_fault(id);
            if self.in_force.get(id).is_some_and(|entry| entry.has_released_all(self.count))
                && let Some(entry) = self.in_force.remove_by_id(id)
            {
                self.record_end(at, &entry);
            }
        }
    }

    /// Takes a fault that is no longer in force off its links or nodes, and records in the history
    /// when it has ended.
    fn record_end(&mut self, at: Duration, entry: &Entry) {
        if let Some(fault) = entry.fault().filter(|fault| fault.changes_links()) {
            self.links.update(LinkUpdate::End(entry.id, fault.clone()));
        }
        self.node_faults.end(entry.id);
        self.set_end(entry, Some(at));
    }

    /// Records in the history when a fault has ended, or with `None`, that it is in force again.
    fn set_end(&mut self, entry: &Entry, end: Option<Duration>) {
        let Some(number) = entry.number else { return };
        self.changed_faults.insert(entry.id, number);
        if let Some(&position) = self.history_positions.get(&number) {
            self.history[position].end = end;
        }
    }

    /// Adds the actions that lead from the current state of the network to the one that the active
    /// faults require.
    fn update_network(&mut self) {
        let nodes = self.node_faults.states(&self.should_run);
        let link_updates = std::mem::take(&mut self.links.unsent);
        if nodes != self.applied.nodes || link_updates.iter().any(LinkUpdate::may_cut) {
            self.groups.take();
        }

        let first = self.actions.len();
        self.applied.change_to(nodes, link_updates, &mut self.actions);

        // A node starts with the configuration of the plan, so it must be told what has changed.
        let started: Vec<u32> = self.actions[first..].iter().filter_map(started_node).collect();
        for node in started {
            for (from, to) in self.links.added_dials_of(node) {
                self.actions.push(BackendAction::Connect(from, to));
            }
            if let Some(rate) = self.changed_hash_rate(node) {
                self.actions.push(mining::mine(node, rate));
            }
            if self.in_force.is_sync_paused(node) {
                self.update_sync(node);
            }
        }
    }
}

/// Returns the node that an action starts, or `None` if it does something else.
fn started_node(action: &BackendAction) -> Option<u32> {
    match action {
        BackendAction::Control(node, NodeAction::Start) => Some(*node),
        _ => None,
    }
}
