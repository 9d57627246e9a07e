//! Ends the entries in force. There are three ways for an entry to end, and each removes it from
//! the list first:
//!
//! - Its time is up: [`FaultScheduler::advance`] calls `end_and_log`.
//! - The event that it waits for happens: `observe` marks it, and `follow_up` calls `end_and_log`.
//! - The user undoes it: `undo_on_request` answers with a receipt instead of logging.
//!
//! All three lead to `end_entries`, which reverts each entry's effect and updates the network. A
//! fault that a later one supersedes has no effect left to revert, so it ends without a message.

use super::FaultScheduler;
use super::in_force::{Effect, Ending, Entry, describe_undo};
use crate::preset::{AttackKind, Fault, TimedFault, TimelineEntry};
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::{Answer, EntryId, UndoTarget};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Command, Event, NodeEvent, SyncPhase};
use std::time::Duration;

impl FaultScheduler {
    /// Undoes a fault or change at the user's request.
    pub(super) fn undo_on_request(&mut self, at: Duration, target: UndoTarget) -> Answer {
        let ended = self.in_force.undo(target, &self.names)?;
        let mut superseded = Vec::new();
        if matches!(target, UndoTarget::AllFaults) {
            superseded = self.in_force.take_superseded();
        }
        for entry in &ended {
            self.reinstate_superseded(entry.id);
        }

        self.end_entries(at, &ended);
        for entry in superseded.iter().chain(&ended).filter(|entry| !entry.is_manual) {
            self.note_undone_by_user(at, entry);
        }

        let mut receipt = describe_undo(&ended);
        if let [only] = &ended[..] {
            receipt.text.push_str(end_remark(only));
        }
        Ok(receipt)
    }

    /// Puts the faults back in force that the undone fault `id` has superseded.
    fn reinstate_superseded(&mut self, id: EntryId) {
        for entry in self.in_force.reinstate(id) {
            self.set_end(&entry, None);
            if let Some(fault) = entry.fault() {
                self.apply_fault(entry.id, fault);
            }
        }
    }

    /// Notes for a saved preset that the user has ended one of the preset's faults early. Only a
    /// fault of the timeline can be saved with its shorter duration.
    fn note_undone_by_user(&mut self, at: Duration, entry: &Entry) {
        let Some(kind) = entry.fault() else { return };
        let first = self.timeline.partition_point(|planned| planned.at < entry.since);
        let is_in_timeline = self.timeline[first..]
            .iter()
            .take_while(|planned| planned.at == entry.since)
            .any(|planned| planned.fault.kind == *kind);
        if is_in_timeline {
            let duration = Some(at.saturating_sub(entry.since));
            let fault = TimedFault { kind: kind.clone(), duration };
            self.undone.push(TimelineEntry { at: entry.since, fault });
        } else {
            self.omitted.insert("the early end of faults that have no fixed time");
        }
    }

    /// Checks a node's event against what the entries in force wait for, such as the end of a
    /// double spend or of a sync. `at` is the event's time in the run, and `index` finds a node of
    /// the run by its id.
    pub(in crate::run) fn observe(
        &mut self,
        at: Duration,
        event: &NodeEvent,
        index: &dyn Fn(&NodeId) -> Option<u32>,
    ) {
        self.in_force.observe_bans(at, event.node, &event.event);
        match &event.event {
            // A double spend is over when its attacker reports another behavior after it has begun.
            Event::Misbehaving { behavior } => {
                let Some(race) = self.in_force.double_spend(event.node) else { return };
                if behavior.as_deref() == Some(AttackKind::DOUBLE_SPEND) {
                    race.ending = Ending::Race { has_begun: true };
                } else if race.ending == (Ending::Race { has_begun: true }) {
                    race.ending = Ending::Reached;
                }
            }
            Event::Stopped => self.on_node_down(event.node),
            Event::Sync { phase: SyncPhase::Synced, .. } => {
                for entry in self.in_force.iter_mut() {
                    if entry.ending == Ending::CatchUp(event.node) {
                        entry.ending = Ending::Reached;
                    }
                }
            }
            _ => self.observe_penalties(event, index),
        }
    }

    /// Records that a node has gone down, which ends its double spend and loses any pardons that it
    /// has yet to grant.
    pub(in crate::run) fn on_node_down(&mut self, node: u32) {
        self.pardons.reopen(node);
        if let Some(race) = self.in_force.double_spend(node) {
            race.ending = Ending::Reached;
        }
    }

    /// Ends the faults and changes whose awaited event has been observed, and advances the pardons
    /// of misbehaving nodes. Returns whether any actions or announcements are queued for the
    /// caller.
    pub(in crate::run) fn follow_up(&mut self, at: Duration) -> bool {
        let reached = self.in_force.remove(&mut |entry| entry.ending == Ending::Reached);
        self.end_and_log(at, &reached);
        self.advance_pardons(at);
        !self.actions.is_empty() || !self.news.is_empty()
    }

    /// Ends the faults and changes that have expired or whose awaited event has happened, and logs
    /// the end of each fault.
    pub(super) fn end_and_log(&mut self, at: Duration, ended: &[Entry]) {
        self.end_entries(at, ended);
        for entry in ended {
            if let Some(number) = entry.number {
                self.messages.push(format!(
                    "fault #{number} ended: {}{}",
                    entry.text,
                    end_remark(entry)
                ));
            }
        }
    }

    /// Ends faults and changes that are no longer in force: records their end, reverts their
    /// effects, updates the network and announces that they have ended.
    fn end_entries(&mut self, at: Duration, ended: &[Entry]) {
        for entry in ended {
            self.record_end(at, entry);
            self.record_manual_duration(at, entry);
            self.revert_effect(at, entry);
        }

        if !ended.is_empty() {
            self.update_network();
        }
        for entry in ended {
            self.announce_end(at, entry);
        }
    }

    /// Records how long a fault that the user injected actually lasted, so that a saved preset has
    /// that duration.
    pub(super) fn record_manual_duration(&mut self, at: Duration, entry: &Entry) {
        if let Some(index) = entry.manual_index {
            self.manual[index].fault.duration = Some(at.saturating_sub(entry.since));
        }
    }

    /// Reverts those effects of an ended fault or change that updating the network doesn't already
    /// revert.
    fn revert_effect(&mut self, at: Duration, entry: &Entry) {
        match entry.effect {
            // Nodes that joined for a limited time leave.
            Effect::Fault { kind: Fault::Join(ref nodes), .. } => {
                self.should_run.retain(|node| !nodes.contains(*node))
            }
            // Updating the network reverts every other fault.
            Effect::Fault { .. } => {}
            Effect::Misconduct { node, .. } => {
                self.update_conduct(node);
                self.pardons.on_misbehavior_ended(node, at);
            }
            Effect::DoubleSpend { attacker, .. } => {
                // An attacker whose race is undecided has to be told to give up.
                if entry.ending != Ending::Reached {
                    self.update_conduct(attacker);
                    self.omitted.insert("the early end of a double spend");
                }
                self.update_mining(at);
            }
            Effect::Mining(_) => {
                self.update_mining(at);
            }
            // Nodes remember their links, so a link is reverted by the opposite edit. A saved
            // preset needs that edit too.
            Effect::Link { from, to, exists } => {
                let kind =
                    if exists { Fault::Unlink { from, to } } else { Fault::Connect { from, to } };
                self.begin_manual(at, TimedFault { kind, duration: None });
            }
            Effect::Payments(_) => self.update_payments(at),
            Effect::Added(node) => {
                self.begin_manual(
                    at,
                    TimedFault { kind: Fault::Remove(node.into()), duration: None },
                );
            }
            // The node runs, because later faults that keep it down are undone first. Only a node
            // that has crashed misses the command, and keeps its ban until that expires.
            Effect::Ban { node, peer } => self
                .actions
                .push(BackendAction::Control(node, NodeAction::Command(Command::Unban(peer)))),
        }
    }
}

/// Returns a remark on what follows from the end of an entry, to be appended to its text, or an
/// empty string.
const fn end_remark(entry: &Entry) -> &'static str {
    match entry.effect {
        Effect::Misconduct { .. } => "; any bans for that are lifted",
        _ => "",
    }
}
