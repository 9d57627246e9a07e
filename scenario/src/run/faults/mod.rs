//! The fault scheduler: applies the scenario's timeline, manual faults and traffic to a network.
//!
//! It is a state machine without a clock, so it behaves the same on every backend. Links, nodes,
//! mining and conduct follow from the plan and the list in `in_force`. `commands` and the timeline
//! add to that list, and `endings` removes from it. Random faults and traffic have exponentially
//! distributed intervals, drawn from the seed of the run.

mod announcements;
mod attacks;
mod commands;
mod edits;
mod endings;
mod in_force;
mod links;
mod miners;
mod mining;
mod network_state;
mod own;
mod pardons;
mod planned;
mod random;
mod restore;
mod status;
mod traffic;

#[cfg(test)]
mod tests;

use super::backend::{BackendAction, NodeAction};
use crate::limits::MAX_MESHED;
use crate::measure::{Deviation, PastFault};
use crate::preset::{Fault, Plan, TimedFault, TimelineEntry};
use crate::state::RunEvent;
use crate::state::control::{CommandEffect, Receipt};
use crate::values::{NameTable, Selection, connects};
use edits::EditRules;
use in_force::{Effect, Entry, InForce};
use links::LinkTable;
use miners::Miners;
use network_state::{NetworkState, links_with_faults, nodes_with_faults};
pub use own::OwnFaults;
use pardons::Pardons;
use random::RandomFaults;
use rumormill_node::link::LinkConditions;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use traffic::Traffic;

/// Turns a plan's timeline, random faults, traffic and the user's faults into actions for a
/// backend.
pub struct FaultScheduler {
    /// The number of nodes in the run, running or not.
    count: u32,
    /// Which nodes are linked, and under what conditions, before faults are applied.
    links: LinkTable,
    /// A cache of the links that no fault cuts, each listed once. Nodes start and stop far more
    /// often than these change.
    uncut_links: OnceCell<Vec<(u32, u32)>>,
    /// Whether links or their conditions have changed since the caller last reset this flag.
    pub(super) has_changed_links: bool,
    /// Whether nodes could bypass a partition, by making new links that it doesn't cut.
    partitions_leak: bool,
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
    /// The state of nodes and links that the backend has once it has performed all actions so far.
    applied: NetworkState,
    traffic: Traffic,
    rules: EditRules,
    /// Nodes that were removed at some time. Any of them that should run has been added again.
    removed_nodes: BTreeSet<u32>,
    /// The user's faults and changes as entries of a timeline, which a saved preset replays.
    manual: Vec<TimelineEntry>,
    /// The faults of the timeline that the user has undone, with the duration that they had.
    undone: Vec<TimelineEntry>,
    /// Descriptions of the user's changes that a preset cannot express, and that saving one
    /// therefore omits.
    pub(super) omitted: BTreeSet<&'static str>,
    miners: Miners,
    pardons: Pardons,
    /// The faults that the story's conditional (`when`) entries have triggered so far.
    triggered: Vec<TimelineEntry>,
    /// All faults that have begun so far, with their ends, for the report.
    history: Vec<PastFault>,
    /// All faults that have begun so far, as entries of a timeline.
    begun: Vec<TimelineEntry>,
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
            uncut_links: OnceCell::new(),
            has_changed_links: false,
            partitions_leak: plan.seeks_peers && plan.count > MAX_MESHED,
            timeline,
            next_entry: 0,
            unscheduled_starts: planned::unscheduled_starts(plan),
            is_in_grace_period: false,
            random: RandomFaults::new(plan),
            in_force: InForce::default(),
            should_run: (0..plan.count).filter(|node| !plan.late.contains(node)).collect(),
            applied: NetworkState {
                links: BTreeMap::new(),
                nodes: nodes_with_faults(plan.count, &BTreeSet::new(), &InForce::default()),
            },
            traffic: Traffic::new(plan),
            rules: EditRules::new(plan),
            removed_nodes: BTreeSet::new(),
            manual: Vec::new(),
            undone: Vec::new(),
            omitted: BTreeSet::new(),
            miners: Miners::new(plan.hash_rates.clone()),
            pardons: Pardons::default(),
            triggered: Vec::new(),
            history: Vec::new(),
            begun: Vec::new(),
            names: (0..).zip(plan.names.iter().cloned()).collect(),
            actions: Vec::new(),
            messages: Vec::new(),
            news: Vec::new(),
            refusals: Vec::new(),
        }
    }

    /// Queues the actions that set the links and start the nodes. To the scheduler, that is the
    /// first change of the network's state.
    pub fn start(&mut self) {
        self.update_network(true);
        self.advance(Duration::ZERO);
    }

    /// Grows the run to `count` nodes, after more have joined. Faults apply to all links that they
    /// may make.
    pub(crate) fn add_nodes(&mut self, count: u32) {
        if count > self.count {
            self.grow_to(count);
            self.update_network(true);
        }
    }

    /// Raises the number of nodes to `count`, and marks the new ones as nodes that should run.
    fn grow_to(&mut self, count: u32) {
        for new in self.count..count {
            self.links.add_node(new);
            self.should_run.insert(new);
        }
        self.count = self.count.max(count);
    }

    /// Records that two nodes are connected, so that faults apply to their link. Returns whether it
    /// is new.
    pub(crate) fn add_link(&mut self, a: u32, b: u32) -> bool {
        let is_new = self.links.record_connection(a, b, &mut self.applied.links);
        if is_new {
            self.note_changed_links();
        }
        is_new
    }

    fn note_changed_links(&mut self) {
        self.uncut_links = OnceCell::new();
        self.has_changed_links = true;
    }

    /// Returns the run time at which [`FaultScheduler::advance`] has to be called next.
    pub fn next_due(&self) -> Option<Duration> {
        let expiry = self.in_force.next_expiry();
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
            if let Some(entry) = self.random.entry(&occurrence, self.count, can_hit) {
                let message = self.begin_fault(entry, None).text;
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
    pub(crate) fn end_grace_period(&mut self, elapsed: Duration) {
        self.is_in_grace_period = false;
        self.update_payments(elapsed);
    }

    /// Begins a fault that the user has requested and that has already been validated. The receipt
    /// names the limits at which its values were capped.
    fn begin_manual(&mut self, at: Duration, fault: TimedFault) -> Receipt {
        let mut entry = TimelineEntry { at, fault };
        let limits = entry.fault.cap();
        // Draw the groups now, so that a saved preset has the same ones although its times are
        // rounded.
        self.random.draw_groups(&mut entry, self.count);
        self.manual.push(entry.clone());

        let mut receipt = self.begin_fault(entry, Some(self.manual.len() - 1));
        if !limits.is_empty() {
            receipt.text.push_str(&format!(" ({})", limits.join(", ")));
        }
        receipt
    }

    /// Returns whether any fault is active that isn't the user's.
    pub(super) fn has_scripted_faults(&self) -> bool {
        self.in_force.faults().any(|fault| !fault.is_manual)
    }

    pub(super) fn undone_faults(&self) -> &[TimelineEntry] {
        &self.undone
    }

    /// Returns the last time at which a fault that a conditional (`when`) entry has triggered
    /// begins or ends.
    pub(super) fn last_triggered(&self) -> Option<Duration> {
        self.triggered.iter().map(|entry| entry.end().unwrap_or(entry.at)).max()
    }

    /// Returns the user's faults as entries of a timeline. One that was undone has the duration
    /// that it actually had.
    pub(crate) fn manual_faults(&self) -> &[TimelineEntry] {
        &self.manual
    }

    /// Returns all faults that have begun, in order of time.
    pub(crate) fn history(&self) -> &[PastFault] {
        &self.history
    }

    /// Returns the times at which the faults of the timeline and of the story begin. All other
    /// faults are random or manual.
    pub fn scripted_times(&self) -> BTreeSet<Duration> {
        self.timeline.iter().chain(&self.triggered).map(|entry| entry.at).collect()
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
        if self.is_running(node) {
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

    /// Checks that a fault can begin and would have an effect, and otherwise returns the reason for
    /// the user.
    fn check(&self, fault: &Fault) -> Result<(), String> {
        if !fault.is_edit() {
            self.in_force.check_room()?;
        }
        if let Some(node) = fault.highest_node().filter(|node| *node >= self.count) {
            return Err(format!("there is no n{node}: choose another node"));
        }
        match fault {
            Fault::Link { from, to, one_way, .. }
                if !self.links.linked().iter().any(|pair| connects(from, to, *one_way, *pair)) =>
            {
                let (from, to) = (from.named(&self.names), to.named(&self.names));
                Err(format!("no link goes from {from} to {to}: choose two nodes that are linked"))
            }
            Fault::RandomPartition { groups } if !(2..=self.count).contains(groups) => {
                Err(format!(
                    "{} nodes cannot be separated into {groups} groups: choose another number",
                    self.count
                ))
            }
            // A partition is refused if nodes could connect around it.
            _ if fault.is_partition() && self.partitions_leak => Err(format!(
                "nodes that look for peers can bypass a partition in a network of more than \
                 {MAX_MESHED} nodes: use a smaller network"
            )),
            // If none of the nodes runs, the error names the first one.
            Fault::Kill(nodes) | Fault::Leave(nodes) | Fault::Pause(nodes) => {
                match nodes.iter(self.count).next() {
                    Some(first) if !nodes.iter(self.count).any(|node| self.is_running(node)) => {
                        self.check_running(first)
                    }
                    _ => Ok(()),
                }
            }
            _ => self.check_edit(fault),
        }
    }

    /// Begins a fault without checking it. `manual_index` is its place in `manual` if it is the
    /// user's.
    fn begin_fault(&mut self, mut entry: TimelineEntry, manual_index: Option<usize>) -> Receipt {
        self.random.draw_groups(&mut entry, self.count);
        self.begun.push(entry.clone());

        let at = entry.at;
        let is_manual = manual_index.is_some();
        let text = entry.fault.kind.named(&self.names);
        if let Fault::Pay { .. } = entry.fault.kind {
            // The rest follows in `record_payment`, if the node accepts it.
            return Receipt { text, effect: self.edit(at, &entry.fault.kind, is_manual) };
        }

        self.announce_beginning(&entry.fault.kind, is_manual);
        let receipt = match self.act_once(&entry, is_manual) {
            Some(effect) => {
                self.history.push(PastFault {
                    number: None,
                    text: text.clone(),
                    at,
                    end: Some(at),
                    is_manual,
                });
                Receipt { text, effect }
            }
            None => self.keep_in_force(&entry, &text, manual_index),
        };
        self.update_network(entry.fault.kind.changes_links());
        receipt
    }

    /// Applies the immediate effect of a fault. Returns that effect if the fault is then complete,
    /// or `None` if the fault has to stay in force.
    fn act_once(&mut self, entry: &TimelineEntry, is_manual: bool) -> Option<CommandEffect> {
        match &entry.fault.kind {
            Fault::Restart(nodes) => {
                for node in nodes.iter(self.count) {
                    if self.is_running(node) {
                        self.actions.push(BackendAction::Control(node, NodeAction::Kill));
                        self.applied.set_killed(node);
                    }
                }
                self.let_run(entry.at, nodes);
                let first = nodes.iter(self.count).next();
                Some(first.map_or(CommandEffect::Nothing, CommandEffect::Restart))
            }
            Fault::Join(nodes) => {
                self.let_run(entry.at, nodes);
                entry.fault.duration.is_none().then_some(CommandEffect::Nothing)
            }
            edit if edit.is_edit() => Some(self.edit(entry.at, edit, is_manual)),
            _ => None,
        }
    }

    /// Puts a fault in force that is of a kind that presets can have, and returns its receipt.
    fn keep_in_force(
        &mut self,
        planned: &TimelineEntry,
        text: &str,
        manual_index: Option<usize>,
    ) -> Receipt {
        let effect = Effect::Fault { kind: planned.fault.kind.clone(), released: BTreeSet::new() };
        let entry = self.add_fault(
            planned.at,
            planned.fault.duration,
            effect,
            text.to_owned(),
            manual_index.is_some(),
        );
        entry.manual_index = manual_index;
        entry.preset = planned.rounded().to_toml();
        entry.receipt()
    }

    /// Puts a fault in force, and adds it to the history.
    fn add_fault(
        &mut self,
        at: Duration,
        duration: Option<Duration>,
        effect: Effect,
        text: String,
        is_manual: bool,
    ) -> &mut Entry {
        let entry = self.in_force.add_fault(at, duration, effect, text.clone());
        entry.is_manual = is_manual;
        self.history.push(PastFault { number: entry.number, text, at, end: None, is_manual });
        entry
    }

    /// Lets these nodes run from now on, overriding any fault that has kept them down. A fault ends
    /// once all of its nodes have been released in this way.
    fn let_run(&mut self, at: Duration, nodes: &Selection) {
        let count = self.count;
        self.should_run.extend(nodes.iter(count));
        let ended = self.in_force.remove(&mut |entry| {
            let Effect::Fault { kind: Fault::Kill(down) | Fault::Leave(down), released } =
                &mut entry.effect
            else {
                return false;
            };
            released.extend(down.iter(count).filter(|node| nodes.contains(*node)));
            down.iter(count).all(|node| released.contains(&node))
        });
        for entry in &ended {
            self.record_end(at, entry);
        }
    }

    /// Records in the history when a fault has ended.
    fn record_end(&mut self, at: Duration, entry: &Entry) {
        if entry.number.is_some()
            && let Some(past) = self.history.iter_mut().rfind(|past| past.number == entry.number)
        {
            past.end = Some(at);
        }
    }

    /// Adds the actions that lead from the current state of the network to the one that the active
    /// faults require. The links are only considered if `changes_links` is set.
    fn update_network(&mut self, changes_links: bool) {
        let nodes = nodes_with_faults(self.count, &self.should_run, &self.in_force);
        // The links are recomputed only if they can have changed, because that takes most of the
        // time in a large network.
        let links = changes_links.then(|| self.required_links());
        if changes_links {
            self.note_changed_links();
        }

        let first = self.actions.len();
        self.applied.change_to(nodes, links, &mut self.actions);

        // A node starts with the configuration of the plan, so it must be told what has changed.
        let started: Vec<u32> = self.actions[first..].iter().filter_map(started_node).collect();
        for node in started {
            for (from, to) in self.links.added_dials_of(node) {
                self.actions.push(BackendAction::Connect(from, to));
            }
            if let Some(rate) = self.changed_hash_rate(node) {
                self.actions.push(mining::mine(node, rate));
            }
        }
    }

    /// Returns the conditions of every link under the active faults, with removed links cut.
    fn required_links(&self) -> BTreeMap<(u32, u32), LinkConditions> {
        let base = self.links.base_conditions().clone();
        let mut links = links_with_faults(self.count, base, &self.in_force);
        for pair in self.links.removed() {
            links.entry(*pair).or_default().cut = true;
        }
        links
    }
}

/// Returns the node that an action starts, or `None` if it does something else.
fn started_node(action: &BackendAction) -> Option<u32> {
    match action {
        BackendAction::Control(node, NodeAction::Start) => Some(*node),
        _ => None,
    }
}
