//! Ends what is in force: when its time is up, when the nodes have done what it waits for, or when the user undoes it.

use super::FaultScheduler;
use super::in_force::{Effect, Ending, Entry};
use crate::preset::{AttackKind, Fault, TimedFault, TimelineEntry};
use crate::state::model::EntryId;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Event, NodeEvent, SyncPhase};
use std::time::Duration;

pub(super) const ENDED_ALREADY: &str = "that has ended already, so nothing was undone";
pub(super) const NOTHING_TO_UNDO: &str = "no fault is active: there is nothing to undo";

impl FaultScheduler {
    /// Ends the pause of a node. Returns a description of what was done.
    ///
    /// # Errors
    /// A message for the user if the node is not paused, or by the scenario.
    pub fn resume(&mut self, elapsed: Duration, node: u32) -> Result<String, String> {
        let pauses =
            self.in_force.iter().filter(|entry| matches!(entry.fault(), Some(Fault::Pause(nodes)) if nodes.contains(node)));
        // A manual pause can be ended even while the scenario pauses the node, too.
        let pause = pauses.max_by_key(|entry| entry.is_users);

        let name = self.names.of(node);
        match pause {
            Some(pause) if pause.is_users => Ok(self.undo_entry(elapsed, pause.id)),
            Some(pause) if let Some(number) = pause.number() => {
                Err(format!("{name} is paused by fault #{number} of the scenario: undo that one"))
            }
            _ => Err(format!("{name} is not paused")),
        }
    }

    /// Ends the fault with this number, or the latest one. Returns a description of what was done.
    ///
    /// # Errors
    /// A message for the user if there is no such fault.
    pub fn undo(&mut self, elapsed: Duration, number: Option<u32>) -> Result<String, String> {
        let fault = self.in_force.faults().rfind(|fault| number.is_none() || fault.number() == number);
        match (fault, number) {
            (Some(fault), _) => Ok(self.undo_entry(elapsed, fault.id)),
            (None, Some(number)) => Err(format!("fault #{number} is not active: choose one from the list of faults")),
            (None, None) => Err(NOTHING_TO_UNDO.to_owned()),
        }
    }

    /// Ends all faults. Returns how many there were.
    pub fn undo_all(&mut self, elapsed: Duration) -> usize {
        self.undo_entries(elapsed, &|entry| entry.listing.is_some()).len()
    }

    /// Ends the latest fault or change. If the user was `offered` one, it is that or none, whatever has begun or ended since.
    pub(super) fn undo_latest(&mut self, at: Duration, offered: Option<EntryId>) -> Result<String, String> {
        let Some(id) = offered else {
            let latest = self.in_force.next_undo().ok_or(NOTHING_TO_UNDO)?;
            return Ok(self.undo_entry(at, latest.id));
        };

        let mut entries = self.in_force.iter().skip_while(|entry| entry.id != id);
        let entry = entries.next().ok_or(ENDED_ALREADY)?;
        if entry.is_lasting() && entries.any(Entry::is_lasting) {
            return Err("another change has followed that one, so nothing was undone".to_owned());
        }
        Ok(self.undo_entry(at, id))
    }

    /// Ends the misconduct or the double spend that the user has had a node begin.
    pub(super) fn reform(&mut self, at: Duration, node: u32) -> Result<String, String> {
        let attack = self.in_force.iter().find(|entry| entry.is_users && entry.culprit() == Some(node));
        let attack = attack.ok_or_else(|| format!("you haven't made {} misbehave", self.names.of(node)))?;
        Ok(self.undo_entry(at, attack.id))
    }

    /// Returns a description of what was done.
    fn undo_entry(&mut self, at: Duration, id: EntryId) -> String {
        let Some(entry) = self.undo_entries(at, &|entry| entry.id == id).pop() else { return String::new() };
        match entry.number() {
            Some(number) => format!("undid fault #{number}: {}", describe_end(&entry)),
            None => format!("undid the last change: {}", describe_end(&entry)),
        }
    }

    fn undo_entries(&mut self, at: Duration, is_over: &dyn Fn(&Entry) -> bool) -> Vec<Entry> {
        let ended = self.end(at, is_over);
        for entry in ended.iter().filter(|entry| !entry.is_users) {
            let Some(kind) = entry.fault() else { continue };
            if self.timeline.iter().any(|planned| planned.at == entry.since && planned.fault.kind == *kind) {
                let fault = TimedFault { kind: kind.clone(), duration: Some(at.saturating_sub(entry.since)) };
                self.undone.push(TimelineEntry { at: entry.since, fault });
            } else {
                self.omitted.insert("the early end of faults that have no fixed time");
            }
        }
        ended
    }

    /// Notes what the entries in force wait for. `index` finds a node of the run by its id.
    pub(in crate::run) fn observe(&mut self, event: &NodeEvent, index: &dyn Fn(&NodeId) -> Option<u32>) {
        match &event.event {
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
                for entry in self.in_force.iter_mut().filter(|entry| entry.ending == Ending::CatchUp(event.node)) {
                    entry.ending = Ending::Reached;
                }
            }
            _ => self.observe_verdict(event, index),
        }
    }

    /// A node loses its secret branch and its waiting orders when it ends.
    pub(in crate::run) fn on_node_down(&mut self, node: u32) {
        self.pardons.reopen(node);
        if let Some(race) = self.in_force.double_spend(node) {
            race.ending = Ending::Reached;
        }
    }

    /// Acts on what has been observed. Returns whether that has left the caller something to take.
    pub(in crate::run) fn follow_up(&mut self, at: Duration) -> bool {
        self.finish(at, &|entry| entry.ending == Ending::Reached);
        self.advance_pardons(at);
        !self.actions.is_empty() || !self.orders.is_empty() || !self.news.is_empty()
    }

    /// Ends entries that are over by themselves, and announces the faults among them.
    pub(super) fn finish(&mut self, at: Duration, is_over: &dyn Fn(&Entry) -> bool) {
        for entry in self.end(at, is_over) {
            if let Some(number) = entry.number() {
                self.messages.push(format!("fault #{number} ended: {}", describe_end(&entry)));
            }
        }
    }

    /// Removes these entries, and brings the nodes into line with the rest.
    fn end(&mut self, at: Duration, is_over: &dyn Fn(&Entry) -> bool) -> Vec<Entry> {
        let ended = self.in_force.remove(&mut |entry| is_over(entry));
        for entry in &ended {
            if let Some(listing) = &entry.listing {
                self.history[listing.history_index].end = Some(at);
                if let Some(index) = listing.manual_index {
                    self.manual[index].fault.duration = Some(at.saturating_sub(entry.since));
                }
            }
            self.lift(at, entry);
        }

        if !ended.is_empty() {
            self.update_network(ended.iter().filter_map(Entry::fault).any(Fault::changes_links));
        }
        for entry in &ended {
            self.announce_end(at, entry);
        }
        ended
    }

    /// Updates what has depended on an entry that is no longer in force.
    fn lift(&mut self, at: Duration, entry: &Entry) {
        match entry.effect {
            // Nodes that joined for a limited time leave.
            Effect::Fault { kind: Fault::Join(ref nodes), .. } => self.should_run.retain(|node| !nodes.contains(*node)),
            Effect::Fault { .. } => {}
            Effect::Misconduct { node, .. } => {
                self.update_conduct(node);
                self.pardons.note_reformed(node, at);
            }
            Effect::DoubleSpend { attacker, .. } => {
                if entry.ending != Ending::Reached {
                    self.update_conduct(attacker);
                    self.omitted.insert("the early end of a double spend");
                }
                self.update_mining(at);
            }
            Effect::Mining(_) => {
                self.update_mining(at);
            }
            // Nodes remember their links, so it takes the opposite edit. A saved preset needs that too.
            Effect::Link { from, to, exists } => {
                let kind = if exists { Fault::Unlink { from, to } } else { Fault::Connect { from, to } };
                self.begin_manual(at, TimedFault { kind, duration: None });
            }
            Effect::Payments(_) => self.update_payments(at),
        }
    }
}

fn describe_end(entry: &Entry) -> String {
    match entry.effect {
        Effect::Misconduct { .. } => format!("{}; any bans for that are lifted", entry.text),
        _ => entry.text.clone(),
    }
}
