//! Ends the entries in force. There are three ways for an entry to end, and each removes it from
//! the list first:
//!
//! - Its time is up: [`FaultScheduler::advance`] calls `end_and_log`.
//! - The event that it waits for happens: `observe` marks it, and `follow_up` calls `end_and_log`.
//! - An action undoes it: `take_back` or `heal` returns a receipt instead of logging.
//!
//! All three lead to `end_entries`, which reverts each entry's effect and updates the network. A
//! fault that a later one supersedes has no effect left to revert, so it ends without a message.

use super::FaultScheduler;
use super::in_force::{BannedPeer, Effect, Ending, Entry, describe_undo};
use crate::preset::{AttackKind, Fault};
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::{EntryId, Receipt};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Command, Event, NodeEvent, SyncPhase};
use std::time::Duration;

impl FaultScheduler {
    /// Checks that a fault or change is active, so that it can be undone.
    pub(super) fn check_active(&self, fault: &Fault, number: Option<u32>) -> Result<(), String> {
        match self.in_force.find_action(fault, number) {
            Some(_) => Ok(()),
            None => Err(format!("\"{}\" isn't active", fault.named(&self.names))),
        }
    }

    /// Undoes one fault or change.
    pub(super) fn take_back(&mut self, at: Duration, id: EntryId) -> Receipt {
        let ended = Vec::from_iter(self.in_force.remove_by_id(id));
        self.reinstate_superseded(id);
        self.end_undone(at, &ended)
    }

    /// Undoes all faults.
    pub(super) fn heal(&mut self, at: Duration) -> Receipt {
        self.in_force.drop_superseded();
        let ended = self.in_force.remove_all_faults();
        self.end_undone(at, &ended)
    }

    fn end_undone(&mut self, at: Duration, ended: &[Entry]) -> Receipt {
        self.end_entries(at, ended);

        let mut receipt = describe_undo(ended);
        if let [only] = ended {
            receipt.text.push_str(end_remark(only));
        }
        receipt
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

    /// Checks a node's event against what the entries in force wait for, such as the end of a
    /// double spend or of a sync. `at` is the event's time in the run, and `index` finds a node of
    /// the run by its id.
    pub(in crate::run) fn observe(
        &mut self,
        at: Duration,
        event: &NodeEvent,
        index: &dyn Fn(&NodeId) -> Option<u32>,
    ) {
        self.in_force.observe_bans(at, event.node, &event.event, index);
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
        self.in_force.drop_expired_bans(at);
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
            self.revert_effect(at, entry);
        }
        self.end_link_changes(at, ended);

        if !ended.is_empty() {
            self.update_network();
        }
        for entry in ended {
            self.announce_end(at, entry);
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
                }
                self.update_mining();
            }
            Effect::Mining(_) => {
                self.update_mining();
            }
            Effect::PausedSync(node) => self.update_sync(node),
            // `end_link_changes` looks at all changes of a link together.
            Effect::Link { .. } => {}
            Effect::Payments(_) => self.update_payments(at),
            Effect::Added(node) => self.revert_by(at, &Fault::Remove(node.into()), entry.is_manual),
            // A node that is down misses the command, and keeps its ban until that expires.
            Effect::Ban { node, peer } => self.actions.push(match peer {
                BannedPeer::Node(peer) => {
                    BackendAction::Request(Fault::Unban { peer, by: node }.into())
                }
                BannedPeer::Other(id) => {
                    BackendAction::Control(node, NodeAction::Command(Command::Unban(id)))
                }
            }),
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
