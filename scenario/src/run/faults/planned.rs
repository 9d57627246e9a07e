//! Begins the faults that a preset's timeline asks for, or refuses those that could have no effect.
//!
//! The rules are more lenient than those for the user's commands. A timeline can't look at the
//! network first, so a fault isn't refused for finding its work partly done: it may overlap with a
//! random fault, or meet a stored cluster that has played it before.

use super::{Beginning, FaultScheduler};
use crate::measure::Deviation;
use crate::preset::{Fault, Plan, TimedFault, TimelineEntry};
use crate::values::Selection;
use std::time::Duration;

/// Returns the nodes that a fault starts, if it is of such a kind.
fn started_nodes(fault: &Fault) -> Option<Selection> {
    match fault {
        Fault::Restart(nodes) | Fault::Join(nodes) => Some(nodes.clone()),
        Fault::Add { node, .. } => Some((*node).into()),
        _ => None,
    }
}

/// Returns the nodes that a plan may start at a time that isn't known beforehand.
pub(super) fn unscheduled_starts(plan: &Plan) -> Vec<Selection> {
    let triggered = plan.triggers.iter().filter_map(|trigger| trigger.fault.as_ref());
    let random = plan.random_faults.iter().map(|random| &random.fault);
    triggered.chain(random).filter_map(|fault| started_nodes(&fault.kind)).collect()
}

impl FaultScheduler {
    /// Begins and logs a fault of the timeline, or adds it to [`Self::refusals`].
    pub(in crate::run) fn begin_planned(&mut self, entry: TimelineEntry) {
        if let Err(reason) = self.check_planned(&entry) {
            // A shrunk run must be refused the same fault.
            self.begun.push(entry.clone());
            return self.refuse(&entry.fault.kind, &reason);
        }

        let is_payment = entry.fault.kind.is_payment();
        let message = self.begin_fault(entry, false).text;
        if !is_payment {
            self.messages.push(message);
        }
    }

    /// Begins a fault that a story's conditional (`when`) entry has triggered.
    pub(in crate::run) fn trigger(&mut self, at: Duration, fault: TimedFault) {
        self.triggered.push(TimelineEntry { at, fault: fault.clone() });
        self.begin_planned(TimelineEntry { at, fault });
    }

    /// Returns the faults with a fixed time that are still to come.
    pub(in crate::run) fn upcoming(&self) -> &[TimelineEntry] {
        &self.timeline[self.next_entry..]
    }

    /// Logs that a fault of the timeline, which has just been due, can't take place.
    pub(in crate::run) fn refuse(&mut self, fault: &Fault, reason: &str) {
        let entry = self.begun.iter().rfind(|entry| entry.fault.kind == *fault);
        let at = entry.map_or(Duration::ZERO, |entry| entry.at);
        self.refuse_at(at, fault, reason);
    }

    /// Logs that a fault of the timeline, which was due at the time `at`, can't take place.
    pub(in crate::run) fn refuse_at(&mut self, at: Duration, fault: &Fault, reason: &str) {
        let text = fault.named(&self.names);

        // The message begins with the outcome, because a narrow panel shows only its start.
        self.messages.push(format!("skipped {text}: {reason}"));
        self.refusals.push(Deviation::skipped(at, &text, reason));
        self.skipped.insert((at, text));
    }

    /// Logs the user's payment, or announces the preset's. Unlike with other faults, that has to
    /// wait for the node's answer, because only the node knows whether it can pay.
    pub(in crate::run) fn record_payment(&mut self, at: Duration, fault: &Fault, is_manual: bool) {
        if is_manual {
            return self.log_action(&TimelineEntry { at, fault: fault.clone().into() });
        }

        self.announce_beginning(fault, false);
        self.messages.push(fault.named(&self.names));
        self.add_to_history(Beginning::permanent(at, fault, false));
    }

    fn check_planned(&self, entry: &TimelineEntry) -> Result<(), String> {
        let fault = &entry.fault.kind;
        if let Some(node) = fault.highest_node().filter(|node| *node >= self.count) {
            return Err(format!("there is no n{node} yet"));
        }

        match *fault {
            Fault::Kill(ref nodes) | Fault::Leave(ref nodes) => {
                self.check_any_runs(nodes, &|node| !self.stays_down(node, entry.end()))
            }
            // These take effect on a node that is started later.
            Fault::Pause(ref nodes)
            | Fault::DiskFull(ref nodes)
            | Fault::ClockSkew { ref nodes, .. } => self.check_any_runs(nodes, &|node| {
                !self.stays_down(node, entry.end()) || self.may_be_started(node, entry.end())
            }),
            Fault::Mine { node, .. } => self.check_is_up(node),
            Fault::DoubleSpend { attacker, .. } => {
                self.check_is_peaceful(attacker)?;
                self.check_edit(fault)
            }
            Fault::Misbehave { node, .. } if self.rules.adversaries.contains(&node) => {
                Err(format!("{} is an adversary already", self.names.of(node)))
            }
            Fault::Misbehave { node, .. } => self.check_is_peaceful(node),
            Fault::Undo { ref fault, number } => self.check_active(fault, number),
            Fault::Unlink { from, to } if !self.links.is_removed(from, to) => {
                self.check_edit(fault)
            }
            Fault::HashPower { .. } => self.check_edit(fault),
            _ => fault.requested_node().map_or(Ok(()), |node| self.check_is_up(node)),
        }
    }

    /// Checks that a node runs, and isn't in the middle of an attack.
    fn check_is_peaceful(&self, node: u32) -> Result<(), String> {
        self.check_is_up(node)?;
        if self.in_force.iter().any(|entry| entry.culprit() == Some(node)) {
            return Err(format!("{} is attacking already", self.names.of(node)));
        }
        Ok(())
    }

    fn check_is_up(&self, node: u32) -> Result<(), String> {
        self.check_running(node).map_err(|_| format!("{} is down", self.names.of(node)))
    }

    /// Checks that at least one of these nodes runs now, or `will_run`.
    fn check_any_runs(
        &self,
        nodes: &Selection,
        will_run: &dyn Fn(u32) -> bool,
    ) -> Result<(), String> {
        let mut all = nodes.iter(self.count).peekable();
        if all.peek().is_none() || all.any(|node| self.is_running(node) || will_run(node)) {
            return Ok(());
        }

        let verb = if nodes.size(self.count) == 1 { "is" } else { "are" };
        Err(format!("{} {verb} down already", nodes.named(&self.names)))
    }

    /// Returns whether a node that is down stays so until `end`, or for good if that is `None`,
    /// unless a fault starts it.
    fn stays_down(&self, node: u32, end: Option<Duration>) -> bool {
        let mut faults = self.node_faults.keeping_down(node).filter_map(|id| self.in_force.get(id));
        !self.should_run.contains(&node)
            || faults
                .any(|fault| fault.until.is_none_or(|until| end.is_some_and(|end| end <= until)))
    }

    /// Returns whether the plan may start a node before `end`.
    fn may_be_started(&self, node: u32, end: Option<Duration>) -> bool {
        let in_time =
            self.upcoming().iter().take_while(|entry| end.is_none_or(|end| entry.at < end));
        let mut scheduled = in_time.filter_map(|entry| started_nodes(&entry.fault.kind));
        self.unscheduled_starts.iter().any(|nodes| nodes.contains(node))
            || scheduled.any(|nodes| nodes.contains(node))
    }
}
