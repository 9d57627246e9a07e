//! Finds the entries that the user wants to undo, and names them.

use super::{Effect, Ending, Entry, InForce, MinerSetting};
use crate::preset::Fault;
use crate::state::control::{
    CommandEffect, EntryId, Misconduct, Receipt, Refusal, UndoTarget, Undoable,
};
use crate::values::NameTable;
use std::mem::discriminant;

impl InForce {
    /// Returns the entry that an undo would take back: the latest one that is either a fault or a
    /// change made by the user. A new node's throttled links are skipped, because they are undone
    /// together with the node.
    pub(in crate::run::faults) fn next_undo(&self) -> Option<&Entry> {
        let manual = self.iter().rfind(|entry| entry.is_manual && !entry.is_slow_start());
        let scripted = self.scripted.entries().values().next_back();
        manual.into_iter().chain(scripted).max_by_key(|entry| entry.id)
    }

    /// Removes what the user wants to undo, and returns it.
    ///
    /// # Errors
    /// Why nothing was removed.
    pub(in crate::run::faults) fn undo(
        &mut self,
        target: UndoTarget,
        names: &NameTable,
    ) -> Result<Vec<Entry>, Refusal> {
        let id = match target {
            UndoTarget::AllFaults if self.fault_count() == 0 => {
                return Err(needless("there is no fault to undo"));
            }
            UndoTarget::AllFaults => return Ok(self.remove_all_faults()),
            UndoTarget::Latest(None) => {
                self.next_undo().ok_or_else(|| needless("there is nothing to undo"))?.id
            }
            UndoTarget::Latest(Some(offered)) => self.check_offer(offered)?,
            UndoTarget::Fault(number) => self.find_fault(number)?,
            UndoTarget::Pause(node) => self.find_pause(node, &names.of(node))?,
            UndoTarget::Misbehavior(node) => {
                let attack =
                    self.iter().find(|entry| entry.is_manual && entry.culprit() == Some(node));
                attack
                    .ok_or_else(|| {
                        needless(format!("you haven't made {} misbehave", names.of(node)))
                    })?
                    .id
            }
        };
        Ok(self.remove_by_id(id).into_iter().collect())
    }

    fn remove_all_faults(&mut self) -> Vec<Entry> {
        let mut faults = self.remove(&mut |entry| entry.number.is_some());
        faults.extend(self.scripted.clear());
        faults.sort_by_key(|entry| entry.id);
        faults
    }

    /// Checks that the fault or change which the dashboard has offered to undo can still be undone.
    /// An undo takes back exactly that entry or nothing, even if others have begun or ended since
    /// the offer.
    fn check_offer(&self, offered: EntryId) -> Result<EntryId, Refusal> {
        let mut later_entries = self.iter().filter(|entry| entry.id > offered);
        let entry = self
            .get(offered)
            .ok_or_else(|| needless("that has ended already, so nothing was undone"))?;

        // Undoing a link or a switch takes its opposite, which is only right for the latest of its
        // kind.
        let is_of_its_kind =
            |later: &Entry| discriminant(&later.effect) == discriminant(&entry.effect);
        if entry.is_lasting() && later_entries.any(is_of_its_kind) {
            return Err("another change has followed that one, so nothing was undone"
                .to_owned()
                .into());
        }
        Ok(offered)
    }

    fn find_fault(&self, number: Option<u32>) -> Result<EntryId, Refusal> {
        let mut faults = self.faults().into_iter();
        match (faults.rfind(|fault| number.is_none() || fault.number == number), number) {
            (Some(fault), _) => Ok(fault.id),
            (None, Some(number)) => Err(needless(format!(
                "fault #{number} is not active: choose one from the list of faults"
            ))),
            (None, None) => Err(needless("no fault is active: there is nothing to undo")),
        }
    }

    fn find_pause(&self, node: u32, name: &str) -> Result<EntryId, Refusal> {
        let pauses = self.faults().into_iter().filter(
            |entry| matches!(entry.fault(), Some(Fault::Pause(nodes)) if nodes.contains(node)),
        );

        // A manual pause can be ended even while the scenario pauses the node, too.
        match pauses.max_by_key(|entry| entry.is_manual) {
            Some(pause) if pause.is_manual => Ok(pause.id),
            Some(pause) if let Some(number) = pause.number => {
                Err(format!("{name} is paused by fault #{number} of the scenario: undo that one")
                    .into())
            }
            _ => Err(needless(format!("{name} is not paused"))),
        }
    }
}

fn needless(reason: impl Into<String>) -> Refusal {
    Refusal::Needless(reason.into())
}

/// Returns the answer to a command that has undone these entries.
pub(in crate::run::faults) fn describe_undo(ended: &[Entry]) -> Receipt {
    let text = match ended {
        [Entry { number: Some(number), text, .. }] => format!("undid fault #{number}: {text}"),
        [change] => format!("undid the last change: {}", change.text),
        all => format!("undid all {} faults", all.len()),
    };
    Receipt { text, effect: CommandEffect::Recovery }
}

impl Entry {
    /// Returns whether the entry throttles a new node's links until that node has caught up. Of the
    /// kinds of fault that a preset can have, no other waits for an event in order to end.
    fn is_slow_start(&self) -> bool {
        self.fault().is_some() && self.ending != Ending::Nothing
    }

    /// Describes the entry as the dashboard's footer and menu offer it for undoing.
    pub(in crate::run::faults) fn undoable(&self, names: &NameTable) -> Undoable {
        let name = match &self.effect {
            Effect::Fault { .. } => {
                &self.kind().undo_name(self.number.unwrap_or_default(), &self.text)
            }
            Effect::Misconduct { how: Misconduct::Spam, .. } => "spam",
            Effect::Misconduct { .. } => "misbehavior",
            Effect::DoubleSpend { .. } => "double spend",
            Effect::Mining(settings) => match settings[..] {
                [(node, MinerSetting::Rate(_))] => &format!("power of {}", names.of(node)),
                [(_, MinerSetting::Switch(false)), ..] => "mining off",
                _ => "mining on",
            },
            Effect::Link { exists: true, .. } => "link",
            Effect::Link { exists: false, .. } => "unlink",
            Effect::Payments(true) => "payments on",
            Effect::Payments(false) => "payments off",
            Effect::Added(node) => &format!("add {}", names.of(*node)),
            Effect::Ban { .. } => "ban",
        };
        Undoable {
            id: Some(self.id),
            fault: self.number,
            name: name.to_owned(),
            text: self.text.clone(),
        }
    }
}
