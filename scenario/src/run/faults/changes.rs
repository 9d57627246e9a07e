//! Lasting changes, such as a new link or a stopped miner, and when they can be undone.
//!
//! A change gets an entry in `in_force` if anything may end it: the user, its duration, or an
//! `undo` later in the timeline. Any other change of the preset is permanent at once, so that a
//! long timeline doesn't fill that list.

use super::in_force::{BannedPeer, Effect, Entry};
use super::{Beginning, FaultScheduler};
use crate::preset::{Fault, Plan};
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::EntryId;
use rumormill_node::proto::Command;
use std::collections::BTreeSet;
use std::time::Duration;

/// Returns the descriptions of the faults that a plan undoes at some time.
pub(super) fn undone_by(plan: &Plan) -> BTreeSet<String> {
    let timed = plan.timeline.iter().map(|entry| &entry.fault);
    let triggered = plan.triggers.iter().filter_map(|trigger| trigger.fault.as_ref());

    let mut undone = BTreeSet::new();
    for fault in timed.chain(triggered) {
        if let Fault::Undo { fault, .. } = &fault.kind {
            undone.insert(fault.to_string());
        }
    }
    undone
}

impl FaultScheduler {
    /// Puts a lasting change in force, so that it can end.
    pub(super) fn add_change(&mut self, change: Beginning<'_>, effect: Effect) {
        // The end of a ban is the one that its node reports.
        let until = if matches!(effect, Effect::Ban { .. }) { None } else { change.end() };

        let entry = self.in_force.add(change.at, effect, change.kind.named(&self.names));
        entry.is_manual = change.is_manual;
        entry.until = until;
        entry.cause = Some(change.kind.clone());

        let oldest = self.in_force.evict_change();
        self.make_permanent(oldest);
    }

    /// Makes a change permanent that was evicted from the undo list to make room.
    pub(super) fn make_permanent(&mut self, change: Option<Entry>) {
        match change.map(|change| change.effect) {
            Some(Effect::Mining(settings)) => {
                for (node, setting) in settings {
                    self.miners.settle(node, setting);
                }
            }
            Some(Effect::Payments(is_on)) => self.traffic.pays_by_default = is_on,
            // The other changes need nothing: links, nodes and bans aren't derived from the list.
            _ => {}
        }
    }

    /// Adds or removes the links whose changes have ended, as their remaining changes require.
    /// Nodes remember their links, so that takes an edit. `ended` is sorted by age, the oldest
    /// first.
    pub(super) fn end_link_changes(&mut self, at: Duration, ended: &[Entry]) {
        let mut reverted = BTreeSet::new();
        for entry in ended {
            let Effect::Link { from, to, exists } = entry.effect else { continue };
            if !reverted.insert((from.min(to), from.max(to))) {
                continue;
            }

            let should_exist = self.remaining_link_change(entry.id, (from, to), !exists);
            if should_exist != self.links.is_linked(from, to) {
                let edit = if should_exist {
                    Fault::Connect { from, to }
                } else {
                    Fault::Unlink { from, to }
                };
                self.revert_by(at, &edit, entry.is_manual);
            }
        }
    }

    /// Returns whether a link should exist now that its change `ended` is over. `existed` says
    /// whether it did before that change.
    fn remaining_link_change(&mut self, ended: EntryId, link: (u32, u32), existed: bool) -> bool {
        // Undoing the oldest change of a link must restore the original state. A change that only
        // returned to that state is dropped, because it would be the oldest now.
        while let Some((id, exists)) = self.link_changes(link).first().copied()
            && id > ended
            && exists == existed
        {
            self.in_force.remove_by_id(id);
        }
        self.link_changes(link).last().map_or(existed, |(_, exists)| *exists)
    }

    /// Returns the changes of a link that are in force, oldest first, each with whether it adds the
    /// link.
    fn link_changes(&self, link: (u32, u32)) -> Vec<(EntryId, bool)> {
        let mut changes = Vec::new();
        for entry in self.in_force.iter() {
            if let Effect::Link { from, to, exists } = entry.effect
                && (link == (from, to) || link == (to, from))
            {
                changes.push((entry.id, exists));
            }
        }
        changes
    }

    pub(super) fn switch_payments(&mut self, change: Beginning<'_>, is_on: bool) {
        if change.can_end {
            self.add_change(change, Effect::Payments(is_on));
        } else {
            self.in_force.remove(&mut |entry| matches!(entry.effect, Effect::Payments(_)));
            self.traffic.pays_by_default = is_on;
        }
        self.update_payments(change.at);
    }

    pub(in crate::run) fn sends_payments(&self) -> bool {
        self.in_force.payments().unwrap_or(self.traffic.pays_by_default)
    }

    pub(super) fn update_payments(&mut self, at: Duration) {
        if !self.is_in_grace_period {
            self.traffic.resume(at, self.sends_payments());
        }
    }

    /// Queues the command that pauses or resumes a node's sync, as the entries in force require.
    pub(super) fn update_sync(&mut self, node: u32) {
        let command = Command::PauseSync(self.in_force.is_sync_paused(node));
        self.actions.push(BackendAction::Control(node, NodeAction::Command(command)));
    }

    /// Records the lasting effect of a request that a node is about to be sent.
    pub(super) fn note_request(&mut self, request: Beginning<'_>) {
        match *request.kind {
            Fault::Ban { peer, by } => {
                let peer = BannedPeer::Node(peer);
                self.in_force.drop_ban(by, peer);
                if request.can_end {
                    self.add_change(request, Effect::Ban { node: by, peer });
                }
            }
            // Nothing gets through a removed link, whoever dials. Any other link is listed once its
            // nodes have connected.
            Fault::Dial { peer, by } if !self.links.is_removed(by, peer) => {
                self.links.add_dial(by, peer);
            }
            Fault::Forget { peer, by } => self.links.forget_dial(by, peer),
            _ => {}
        }
    }
}
