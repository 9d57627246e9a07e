//! The fault scheduler: applies the scenario's timeline, manual faults and traffic to a network.
//!
//! It is a state machine without a clock, so it behaves the same on every backend. The state of links and nodes always follows
//! from the plan and the active faults, in the order in which they began. When a fault ends, the effects of the others remain.
//! Random faults and traffic have exponentially distributed intervals, drawn from the seed of the run.

mod edits;
mod interventions;
mod mining;
mod network_state;
mod random;
mod restore;
mod status;
mod traffic;
mod ways_back;

pub(super) use ways_back::WayBack;

#[cfg(test)]
mod tests;

use super::backend::{Action, NodeAction};
use crate::limits::{MAX_FAULTS, MAX_MESHED};
use crate::measure::PastFault;
use crate::preset::{Fault, Plan, TimedFault, TimelineEntry};
use crate::values::{NameTable, Selection, connects, format_duration};
use edits::Edits;
use interventions::Interventions;
use network_state::{NetworkState, links_with_faults, nodes_with_faults};
use random::RandomFaults;
use rumormill_node::link::LinkConditions;
use rumormill_node::shared_sort::SharedSort;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use traffic::Traffic;
use ways_back::Step;

/// A fault that has begun and not ended.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ActiveFault {
    /// Shown to the user; unique within a run.
    number: u32,
    entry: TimelineEntry,
    /// Nodes that it no longer keeps down, because they were started again.
    released: BTreeSet<u32>,
    /// Its index among the manual faults; `None` for one of the timeline.
    manual_index: Option<usize>,
    /// Its index in the history.
    index: usize,
    /// The entry as a line of a preset.
    preset: String,
}

pub struct FaultScheduler {
    /// The number of nodes.
    count: u32,
    /// Link conditions without faults, also of pairs that are not linked.
    default_links: BTreeMap<(u32, u32), LinkConditions>,
    /// The pairs that are or were linked, or may connect by themselves.
    linked: BTreeSet<(u32, u32)>,
    /// Those that no fault cuts, each once. Nodes come and go far more often than they change.
    uncut_links: OnceCell<Vec<(u32, u32)>>,
    /// Whether links or their conditions have changed, until the caller takes it.
    pub(super) has_changed_links: bool,
    /// Nodes may make links that no partition cuts.
    partitions_leak: bool,
    timeline: Vec<TimelineEntry>,
    /// Index of the next entry of the timeline.
    next_entry: usize,
    /// No new faults begin after the end of the run, while the nodes may still agree.
    is_in_grace_period: bool,
    random: RandomFaults,
    /// In the order in which they began.
    active: Vec<ActiveFault>,
    last_number: u32,
    /// Nodes that run if no fault keeps them down.
    should_run: BTreeSet<u32>,
    /// The state that the backend has after all actions so far.
    applied: NetworkState,
    traffic: Traffic,
    edits: Edits,
    manual: Vec<TimelineEntry>,
    /// The faults of the timeline that the user has undone, with the duration that they had.
    undone: Vec<TimelineEntry>,
    /// The user's changes that a preset cannot contain, in words.
    pub(super) omitted: BTreeSet<&'static str>,
    interventions: Interventions,
    /// The user's changes other than faults, the latest last.
    steps: Vec<Step>,
    /// The faults of entries with `when` that have begun.
    triggered: Vec<TimelineEntry>,
    history: Vec<PastFault>,
    /// The same as entries of a timeline.
    begun: Vec<TimelineEntry>,
    /// What its sentences call the nodes.
    pub(crate) names: NameTable,
    /// What the backend has to do, until the caller takes it.
    pub actions: Vec<Action>,
    /// What happened on the timeline, until the caller takes it.
    pub messages: Vec<String>,
}

impl FaultScheduler {
    /// Expects a backend on which no node runs and no link has conditions.
    pub fn new(plan: &Plan) -> Self {
        let mut timeline = plan.timeline.clone();
        // The sort is stable: entries for the same time keep their order.
        timeline.shared_sort_by_key(|entry| entry.at);
        Self {
            count: plan.count,
            default_links: plan.links.iter().chain(&plan.others).map(|(pair, conditions)| (*pair, *conditions)).collect(),
            linked: plan.links.keys().copied().collect(),
            uncut_links: OnceCell::new(),
            has_changed_links: false,
            partitions_leak: plan.seeks_peers && plan.count > MAX_MESHED,
            timeline,
            next_entry: 0,
            is_in_grace_period: false,
            random: RandomFaults::new(plan),
            active: Vec::new(),
            last_number: 0,
            should_run: (0..plan.count).filter(|node| !plan.late.contains(node)).collect(),
            applied: NetworkState { links: BTreeMap::new(), nodes: nodes_with_faults(plan.count, &BTreeSet::new(), &[]) },
            traffic: Traffic::new(plan),
            edits: Edits::new(plan),
            manual: Vec::new(),
            undone: Vec::new(),
            omitted: BTreeSet::new(),
            interventions: Interventions::default(),
            steps: Vec::new(),
            triggered: Vec::new(),
            history: Vec::new(),
            begun: Vec::new(),
            names: (0..).zip(plan.names.iter().cloned()).collect(),
            actions: Vec::new(),
            messages: Vec::new(),
        }
    }

    /// Queues the actions that set the links and start the nodes. To the scheduler, that is the first change of the network's state.
    pub fn start(&mut self) {
        self.update_network(true);
        self.advance(Duration::ZERO);
    }

    /// More nodes joined the run. Faults apply to all links that they may make.
    pub fn add_nodes(&mut self, count: u32) {
        if count > self.count {
            self.grow(count);
            self.update_network(true);
        }
    }

    /// Adds nodes up to this number, which should run.
    fn grow(&mut self, count: u32) {
        for new in self.count..count {
            for other in 0..new {
                self.default_links.insert((new, other), self.edits.added_links);
                self.default_links.insert((other, new), self.edits.added_links);
            }
            self.should_run.insert(new);
        }
        self.count = self.count.max(count);
    }

    /// Records that two nodes are connected, so that faults apply to their link. Returns whether it is new.
    pub fn add_link(&mut self, a: u32, b: u32) -> bool {
        if self.edits.removed_links.contains(&(a, b)) {
            return false;
        }
        let mut add = |pair| {
            // In a large network, pairs without a link have no conditions yet.
            let conditions = self.default_links.entry(pair).or_default();
            self.applied.links.entry(pair).or_insert(*conditions);
            self.linked.insert(pair)
        };
        let is_new = add((a, b)) | add((b, a));
        if is_new {
            self.note_changed_links();
        }
        is_new
    }

    fn note_changed_links(&mut self) {
        (self.uncut_links, self.has_changed_links) = (OnceCell::new(), true);
    }

    /// When [`FaultScheduler::advance`] has to be called next.
    pub fn next_due(&self) -> Option<Duration> {
        let expiry = self.active.iter().filter_map(|active| active.entry.end()).min();
        let entry = self.timeline.get(self.next_entry).map(|entry| entry.at);
        let new = [entry, self.random.next_due()].map(|due| due.filter(|_| !self.is_in_grace_period));
        new.into_iter().chain([expiry, self.interventions.next_due(), self.traffic.next_due()]).flatten().min()
    }

    /// Processes everything that is due, in order of time.
    pub fn advance(&mut self, elapsed: Duration) {
        while let Some(at) = self.next_due().filter(|at| *at <= elapsed) {
            for active in self.end_faults(at, |active| active.entry.end().is_some_and(|end| end <= at)) {
                self.messages.push(format!("fault #{} ended: {}", active.number, active.entry.fault.kind.named(&self.names)));
            }
            self.expire_interventions(at);
            while !self.is_in_grace_period
                && let Some(entry) = self.timeline.get(self.next_entry).filter(|entry| entry.at <= at).cloned()
            {
                self.next_entry += 1;
                let message = self.begin_fault(entry, None);
                self.messages.push(message);
            }
            while !self.is_in_grace_period
                && let Some(occurrence) = self.random.take_due(at)
            {
                if let Some(entry) = self.random.entry(&occurrence, self.count, |fault, node| self.can_hit(fault, node)) {
                    let message = self.begin_fault(entry, None);
                    self.messages.push(message);
                }
            }
            self.actions.extend(self.traffic.take_due(at));
        }
    }

    /// Leaves out the traffic and the random faults that were due before `elapsed`. Both go on from there at their rates.
    pub(super) fn skip_recurring(&mut self, elapsed: Duration) {
        self.traffic.skip_to(elapsed);
        self.random.skip_to(elapsed);
    }

    /// Begins no new faults and traffic, so that the nodes can agree.
    pub fn begin_grace_period(&mut self) {
        self.is_in_grace_period = true;
        self.traffic.pause();
    }

    /// The run goes on, with the faults that were due in the meantime.
    pub fn end_grace_period(&mut self, elapsed: Duration) {
        self.is_in_grace_period = false;
        self.traffic.resume(elapsed);
    }

    /// Injects a manual fault, with its values capped at the limits of presets. Returns a description of what was done, which names
    /// the limits that were exceeded.
    ///
    /// # Errors
    /// A message for the user if it would have no effect.
    pub fn inject(&mut self, elapsed: Duration, fault: Fault, duration: Option<Duration>) -> Result<String, String> {
        let way_back = self.way_back(&fault);
        let description = self.begin_manual(elapsed, fault, duration)?;
        if let Some(way_back) = way_back {
            self.remember(way_back);
        }
        Ok(description)
    }

    /// The same for a fault that is a part of another change, or takes one back.
    fn begin_manual(&mut self, elapsed: Duration, fault: Fault, duration: Option<Duration>) -> Result<String, String> {
        self.check(&fault)?;
        let mut entry = TimelineEntry { at: elapsed, fault: TimedFault { kind: fault, duration } };
        if entry.fault.kind.is_edit() && duration.is_some() {
            return Err("this fault cannot be undone: omit its duration".to_owned());
        }
        let limits = entry.fault.cap();
        // A saved preset has these groups, although its times are rounded.
        self.random.draw_groups(&mut entry, self.count);
        self.manual.push(entry.clone());
        let description = self.begin_fault(entry, Some(self.manual.len() - 1));
        Ok(if limits.is_empty() { description } else { format!("{description} ({})", limits.join(", ")) })
    }

    /// Begins the fault of an entry with `when`, unless the run is at its end. [`Self::messages`] gets what was done.
    pub(super) fn trigger(&mut self, at: Duration, fault: TimedFault) {
        if self.is_in_grace_period {
            return;
        }
        let message = match self.check(&fault.kind) {
            Err(reason) => format!("skipped {}: {reason}", fault.kind.named(&self.names)),
            Ok(()) => {
                self.triggered.push(TimelineEntry { at, fault: fault.clone() });
                self.begin_fault(TimelineEntry { at, fault }, None)
            }
        };
        self.messages.push(message);
    }

    /// Whether any fault is active that isn't the user's.
    pub(super) fn has_scripted_faults(&self) -> bool {
        self.active.iter().any(|active| active.manual_index.is_none())
    }

    /// Ends the pause of a node. Returns a description of what was done.
    ///
    /// # Errors
    /// A message for the user if the node is not paused, or by the scenario.
    pub fn resume(&mut self, elapsed: Duration, node: u32) -> Result<String, String> {
        let is_pause = |active: &&ActiveFault| matches!(&active.entry.fault.kind, Fault::Pause(nodes) if nodes.contains(node));
        let mut pauses = self.active.iter().rev().filter(is_pause);
        // A manual pause can be ended even while the scenario pauses the node, too.
        let pause = pauses.clone().find(|active| active.manual_index.is_some()).or_else(|| pauses.next());
        match pause.map(|active| (active.number, active.manual_index)) {
            Some((number, Some(_))) => self.undo(elapsed, Some(number)),
            Some((number, None)) => {
                Err(format!("{} is paused by fault #{number} of the scenario: undo that one", self.names.of(node)))
            }
            None => Err(format!("{} is not paused", self.names.of(node))),
        }
    }

    /// Ends the fault with this number, or the latest one. Returns a description of what was done.
    ///
    /// # Errors
    /// A message for the user if there is no such fault.
    pub fn undo(&mut self, elapsed: Duration, number: Option<u32>) -> Result<String, String> {
        let number = number.or(self.latest_number()).ok_or("no fault is active: there is nothing to undo")?;
        if let Some(text) = self.end_intervention(elapsed, number) {
            return Ok(format!("undid fault #{number}: {text}"));
        }
        match self.undo_faults(elapsed, |active| active.number == number).pop() {
            Some(ended) => Ok(format!("undid fault #{number}: {}", ended.entry.fault.kind.named(&self.names))),
            None => Err(format!("fault #{number} is not active: choose one from the list of faults")),
        }
    }

    /// The number of the latest active fault.
    fn latest_number(&self) -> Option<u32> {
        self.active.last().map(|active| active.number).max(self.interventions.numbers().max())
    }

    /// Ends all faults. Returns how many there were.
    pub fn undo_all(&mut self, elapsed: Duration) -> usize {
        let interventions: Vec<u32> = self.interventions.numbers().collect();
        for number in &interventions {
            self.end_intervention(elapsed, *number);
        }
        interventions.len() + self.undo_faults(elapsed, |_| true).len()
    }

    /// Ends these faults at the user's command, and returns them.
    fn undo_faults(&mut self, at: Duration, is_over: impl Fn(&ActiveFault) -> bool) -> Vec<ActiveFault> {
        let ended = self.end_faults(at, is_over);
        for ActiveFault { entry, .. } in ended.iter().filter(|active| active.manual_index.is_none()) {
            if self.timeline.contains(entry) {
                let fault = TimedFault { kind: entry.fault.kind.clone(), duration: Some(at.saturating_sub(entry.at)) };
                self.undone.push(TimelineEntry { at: entry.at, fault });
            } else {
                self.omitted.insert("the early end of faults that have no fixed time");
            }
        }
        ended
    }

    pub(super) fn undone_faults(&self) -> &[TimelineEntry] {
        &self.undone
    }

    /// The last time at which the fault of an entry with `when` begins or ends.
    pub(super) fn last_triggered(&self) -> Option<Duration> {
        self.triggered.iter().map(|entry| entry.end().unwrap_or(entry.at)).max()
    }

    /// The manual faults as entries of a timeline. One that was undone has the duration that it had.
    pub fn manual_faults(&self) -> &[TimelineEntry] {
        &self.manual
    }

    /// All faults that have begun, in order of time.
    pub fn history(&self) -> &[PastFault] {
        &self.history
    }

    /// When the faults of the timeline and of the story begin. All others are random or manual.
    pub fn scripted_times(&self) -> BTreeSet<Duration> {
        self.timeline.iter().chain(&self.triggered).map(|entry| entry.at).collect()
    }

    /// The history as a timeline, with the times, nodes and groups that random faults and those of a story have had.
    pub fn into_timeline(self) -> Vec<TimelineEntry> {
        self.begun
    }

    pub fn is_running(&self, node: u32) -> bool {
        self.applied.is_running(node)
    }

    /// Whether a node runs and is not paused.
    pub(super) fn is_responsive(&self, node: u32) -> bool {
        self.applied.is_responsive(node)
    }

    /// # Errors
    /// A message for the user if the node is down.
    pub fn check_running(&self, node: u32) -> Result<(), String> {
        if self.is_running(node) { Ok(()) } else { Err(format!("{} is down already: restart it first", self.names.of(node))) }
    }

    /// Whether a fault would have an effect on a node.
    fn can_hit(&self, fault: &Fault, node: u32) -> bool {
        match fault {
            Fault::Join(_) => !self.should_run.contains(&node),
            Fault::Pause(_) => self.applied.is_responsive(node),
            _ => self.is_running(node),
        }
    }

    fn check(&self, fault: &Fault) -> Result<(), String> {
        if self.active.len() >= MAX_FAULTS {
            return Err(format!("{MAX_FAULTS} faults are active already: undo some first"));
        }
        if let Some(node) = fault.highest_node().filter(|node| *node >= self.count) {
            return Err(format!("there is no n{node}: choose another node"));
        }
        match fault {
            Fault::Link { from, to, one_way, .. } if !self.linked.iter().any(|pair| connects(from, to, *one_way, *pair)) => {
                let (from, to) = (from.named(&self.names), to.named(&self.names));
                Err(format!("no link goes from {from} to {to}: choose two nodes that are linked"))
            }
            Fault::RandomPartition { groups } if !(2..=self.count).contains(groups) => {
                Err(format!("{} nodes cannot be separated into {groups} groups: choose another number", self.count))
            }
            // Nodes would connect around the partition.
            _ if fault.is_partition() && self.partitions_leak => Err(format!(
                "nodes that look for peers can bypass a partition in a network of more than {MAX_MESHED} nodes: use a smaller network"
            )),
            Fault::Kill(nodes) | Fault::Leave(nodes) | Fault::Pause(nodes) => match nodes.iter(self.count).next() {
                Some(first) if !nodes.iter(self.count).any(|node| self.is_running(node)) => self.check_running(first),
                _ => Ok(()),
            },
            _ => self.check_edit(fault),
        }
    }

    fn begin_fault(&mut self, mut entry: TimelineEntry, manual_index: Option<usize>) -> String {
        self.random.draw_groups(&mut entry, self.count);
        self.begun.push(entry.clone());
        let mut description = entry.fault.kind.named(&self.names);
        let (at, text, changes_links) = (entry.at, description.clone(), entry.fault.kind.changes_links());
        let stays_active = match &entry.fault.kind {
            Fault::Restart(nodes) => {
                for node in nodes.iter(self.count) {
                    if self.is_running(node) {
                        self.actions.push(Action::Control(node, NodeAction::Kill));
                        self.applied.set_killed(node);
                    }
                }
                self.release(at, nodes);
                false
            }
            Fault::Join(nodes) => {
                self.release(at, nodes);
                entry.fault.duration.is_some()
            }
            edit if edit.is_edit() => {
                self.edit(at, edit);
                false
            }
            _ => true,
        };
        let (number, end) = if stays_active { (Some(self.last_number + 1), None) } else { (None, Some(at)) };
        self.history.push(PastFault { number, text, at, end, is_manual: manual_index.is_some() });
        if stays_active {
            self.last_number += 1;
            description = format!("fault #{}: {description}", self.last_number);
            if let Some(duration) = entry.fault.duration {
                description.push_str(&format!(" for {}", format_duration(duration)));
            }
            let (number, index, preset) = (self.last_number, self.history.len() - 1, entry.rounded().to_toml());
            self.active.push(ActiveFault { number, entry, released: BTreeSet::new(), manual_index, index, preset });
        }
        self.update_network(changes_links);
        description
    }

    /// Ends these faults, and returns them.
    fn end_faults(&mut self, at: Duration, is_over: impl Fn(&ActiveFault) -> bool) -> Vec<ActiveFault> {
        let ended: Vec<_> = self.active.extract_if(.., |active| is_over(active)).collect();
        for active in &ended {
            self.history[active.index].end = Some(at);
            if let Some(entry) = active.manual_index.and_then(|index| self.manual.get_mut(index)) {
                entry.fault.duration = Some(at.saturating_sub(entry.at));
            }
            // Nodes that joined for a limited time leave.
            if let Fault::Join(nodes) = &active.entry.fault.kind {
                self.should_run.retain(|node| !nodes.contains(*node));
            }
        }
        if !ended.is_empty() {
            self.update_network(ended.iter().any(|active| active.entry.fault.kind.changes_links()));
        }
        ended
    }

    /// These nodes run from now on: no fault keeps them down any more. A fault that keeps no node down ends.
    fn release(&mut self, at: Duration, nodes: &Selection) {
        let count = self.count;
        self.should_run.extend(nodes.iter(count));
        self.active.retain_mut(|active| {
            let (Fault::Kill(down) | Fault::Leave(down)) = &active.entry.fault.kind else { return true };
            active.released.extend(down.iter(count).filter(|node| nodes.contains(*node)));
            let stays = down.iter(count).any(|node| !active.released.contains(&node));
            if !stays {
                self.history[active.index].end = Some(at);
            }
            stays
        });
    }

    /// Adds the actions that lead from the current state of the network to the one that the active faults require.
    fn update_network(&mut self, changes_links: bool) {
        let nodes = nodes_with_faults(self.count, &self.should_run, &self.active);
        // In a large network, the links take most of the time.
        let mut links = changes_links.then(|| links_with_faults(self.count, self.default_links.clone(), &self.active));
        if let Some(links) = &mut links {
            self.edits.removed_links.iter().for_each(|pair| links.entry(*pair).or_default().cut = true);
            self.note_changed_links();
        }
        let first = self.actions.len();
        self.applied.change_to(nodes, links, &mut self.actions);
        let started = |action: &Action| if let Action::Control(node, NodeAction::Start) = action { Some(*node) } else { None };
        let started: Vec<u32> = self.actions[first..].iter().filter_map(started).collect();
        self.actions.extend(started.into_iter().flat_map(|node| self.edits.after_start(node)));
    }
}
