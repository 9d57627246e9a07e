//! The user's actions. Each one is checked in full before it changes anything, and then logged.

use super::FaultScheduler;
use crate::limits::MAX_MISCONDUCT;
use crate::preset::{Fault, ManualEntry, TimedFault, TimelineEntry};
use crate::state::control::{Answer, Refusal, UndoTarget};
use crate::values::Selection;
use rumormill_node::chain::NodeId;
use std::time::Duration;

impl FaultScheduler {
    /// Checks, logs and begins an action of the user.
    ///
    /// Values beyond the limits of presets are capped, so that the log is a valid timeline. The
    /// receipt names the limits that were exceeded. A payment is logged only in
    /// [`Self::record_payment`], if its node accepts it.
    pub(crate) fn perform(&mut self, at: Duration, fault: &TimedFault) -> Answer {
        self.in_force.drop_expired_bans(at);
        self.check(fault)?;

        let mut entry = TimelineEntry { at, fault: fault.clone() };
        let limits = cap(&mut entry.fault);
        // The log has the groups that were drawn, so that an undo can name them.
        self.random.draw_groups(&mut entry, self.count);
        if !fault.kind.is_payment() {
            self.log_action(&entry);
        }

        let mut receipt = self.begin_fault(entry, true);
        if !limits.is_empty() {
            receipt.text.push_str(&format!(" ({})", limits.join(", ")));
        }
        Ok(receipt)
    }

    pub(super) fn log_action(&mut self, entry: &TimelineEntry) {
        let is_logged = self.manual.add(ManualEntry::Fault(entry.clone()));
        if is_logged && !matches!(entry.fault.kind, Fault::Settle(_)) {
            self.begun.push(entry.clone());
        }
    }

    /// Undoes a fault or change at the user's request, by performing the action that names it.
    pub(crate) fn undo_on_request(&mut self, at: Duration, target: UndoTarget) -> Answer {
        self.in_force.drop_expired_bans(at);
        let entry = self.in_force.find(target, &self.names)?;
        match self.in_force.undo_action(entry) {
            Some(action) => self.perform(at, &action.into()),
            // The log lacks the entry itself too.
            None => Ok(self.take_back(at, entry.id)),
        }
    }

    /// Lets the user undo a ban of a peer outside the cluster, which a node has just been sent.
    pub(in crate::run) fn note_ban(&mut self, at: Duration, node: u32, peer: NodeId, text: &str) {
        let oldest = self.in_force.add_ban(at, node, peer, text);
        self.make_permanent(oldest);
    }

    /// Checks that an action can begin and would have an effect, and otherwise returns the reason
    /// for the user.
    fn check(&mut self, TimedFault { kind, duration }: &TimedFault) -> Result<(), Refusal> {
        if let Some(node) = kind.highest_node().filter(|node| *node >= self.count) {
            return Err(format!("there is no n{node}: choose another node").into());
        }
        if kind.clone().selections_mut().iter().any(|nodes| nodes.size(self.count) == 0) {
            return Err("choose at least one node".to_owned().into());
        }
        if duration.is_some() && !kind.can_be_undone() && !kind.is_failure() {
            return Err("this fault cannot be undone: omit its duration".to_owned().into());
        }

        match *kind {
            Fault::Heal(false) => Err(Refusal::Needless("heal = false changes nothing".to_owned())),
            Fault::Heal(true) => self.in_force.check_heal(),
            Fault::Undo { ref fault, number } => {
                self.check_active(fault, number).map_err(Refusal::Needless)
            }
            Fault::Misbehave { node, behavior } => self.check_misconduct(node, behavior, *duration),
            Fault::DoubleSpend { attacker, attempt, borrow } => {
                Ok(self.check_attacker(attacker, attempt, borrow)?)
            }
            Fault::Mining { is_on, ref nodes } => self.check_switch(nodes, is_on),
            Fault::HashRate { node, rate } => self.check_hash_rate(node, rate),
            Fault::Traffic(is_on) => self.check_payments(is_on),
            Fault::PauseSync { node } if self.in_force.is_sync_paused(node) => {
                let name = self.names.of(node);
                Err(Refusal::Needless(format!("the sync of {name} is paused already")))
            }
            Fault::PauseSync { node } => Ok(self.check_running(node)?),
            _ if kind.is_failure() => Ok(self.check_failure(kind)?),
            _ => Ok(self.check_edit(kind)?),
        }
    }

    fn check_failure(&self, fault: &Fault) -> Result<(), String> {
        self.in_force.check_room()?;
        match fault {
            Fault::Link { from, to, .. } if !self.links.has_link(from, to) => {
                let (from, to) = (from.named(&self.names), to.named(&self.names));
                Err(format!("no link goes from {from} to {to}: choose two nodes that are linked"))
            }
            Fault::RandomPartition { groups } if !(2..=self.count).contains(groups) => {
                Err(format!(
                    "{} nodes cannot be separated into {groups} groups: choose another number",
                    self.count
                ))
            }
            Fault::Kill(nodes) | Fault::Leave(nodes) | Fault::Pause(nodes) => {
                self.check_any_running(nodes)
            }
            _ => Ok(()),
        }
    }

    /// Checks that any of these nodes runs. If none does, the error names the first one.
    fn check_any_running(&self, nodes: &Selection) -> Result<(), String> {
        match nodes.iter(self.count).next() {
            Some(first) if !nodes.iter(self.count).any(|node| self.is_running(node)) => {
                self.check_running(first)
            }
            _ => Ok(()),
        }
    }

    fn check_payments(&mut self, is_on: bool) -> Result<(), Refusal> {
        if !self.traffic.has_payments() {
            return Err(Refusal::Unsupported(
                "automatic payments need a preset with at least two nodes",
            ));
        }
        if is_on == self.sends_payments() {
            let state = if is_on { "on" } else { "off" };
            return Err(Refusal::Needless(format!("automatic payments are {state} already")));
        }
        Ok(())
    }
}

/// Brings an action of the user within its limits. Returns the limits that it has exceeded.
fn cap(fault: &mut TimedFault) -> Vec<String> {
    if !fault.kind.can_be_undone() {
        fault.duration = None;
    }

    let is_misconduct = matches!(fault.kind, Fault::Misbehave { .. });
    if is_misconduct && fault.duration > Some(MAX_MISCONDUCT) {
        fault.duration = Some(MAX_MISCONDUCT);
        return vec!["the limit".to_owned()];
    }
    fault.cap()
}
