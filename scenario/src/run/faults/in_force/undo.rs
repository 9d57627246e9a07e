//! Finds the entries that the user wants to undo, and names them.

use super::{Effect, Ending, Entry, InForce, MinerSetting};
use crate::preset::{Fault, Misconduct};
use crate::state::control::{CommandEffect, EntryId, Receipt, Refusal, UndoTarget, Undoable};
use crate::values::NameTable;
use std::mem::discriminant;

impl InForce {
    /// Returns the entry that an undo would take back: the user's latest fault or change, or else
    /// the preset's latest fault. A new node's throttled links are skipped, because they are undone
    /// together with the node.
    pub(in crate::run::faults) fn next_undo(&self) -> Option<&Entry> {
        let mut entries = self.iter().filter(|entry| !entry.is_slow_start());
        if let Some(manual) = entries.clone().rfind(|entry| entry.is_manual) {
            return Some(manual);
        }

        let attack = entries.rfind(|entry| entry.number.is_some());
        let failure = self.scripted.entries().values().next_back();
        attack.into_iter().chain(failure).max_by_key(|entry| entry.id)
    }

    /// Finds the entry that the user wants to undo.
    ///
    /// # Errors
    /// Why there is none.
    pub(in crate::run::faults) fn find(
        &self,
        target: UndoTarget,
        names: &NameTable,
    ) -> Result<&Entry, Refusal> {
        match target {
            UndoTarget::Latest(None) => {
                self.next_undo().ok_or_else(|| needless("there is nothing to undo"))
            }
            UndoTarget::Latest(Some(offered)) => self.check_offer(offered),
            UndoTarget::Fault(number) => self.find_fault(number),
            UndoTarget::Pause(node) => self.find_pause(node, &names.of(node)),
            UndoTarget::Misbehavior(node) => {
                let mut attacks = self.iter().filter(|entry| entry.culprit() == Some(node));
                attacks.find(|entry| entry.is_manual || entry.number.is_some()).ok_or_else(|| {
                    needless(format!("you haven't made {} misbehave", names.of(node)))
                })
            }
        }
    }

    /// Finds the latest entry that the action `fault` has made, or the one with this `number`.
    pub(in crate::run::faults) fn find_action(
        &self,
        fault: &Fault,
        number: Option<u32>,
    ) -> Option<&Entry> {
        let failure = self.scripted.entries().values().rfind(|entry| entry.matches(fault, number));
        let other = self.iter().rfind(|entry| entry.matches(fault, number));
        failure.into_iter().chain(other).max_by_key(|entry| entry.id)
    }

    /// Returns the action that undoes an entry, or `None` if a preset can't express the entry.
    pub(in crate::run::faults) fn undo_action(&self, entry: &Entry) -> Option<Fault> {
        let fault = entry.action()?;
        let is_latest = self.find_action(fault, None)?.id == entry.id;
        let number = if is_latest { None } else { entry.number };
        Some(Fault::Undo { fault: Box::new(fault.clone()), number })
    }

    /// Checks that undoing all faults would end any.
    pub(in crate::run::faults) fn check_heal(&self) -> Result<(), Refusal> {
        if self.scripted.entries().is_empty() && !self.iter().any(Entry::is_healed) {
            return Err(needless("there is no fault to undo"));
        }
        Ok(())
    }

    pub(in crate::run::faults) fn remove_all_faults(&mut self) -> Vec<Entry> {
        let mut faults = self.remove(&mut |entry| entry.is_healed());
        faults.extend(self.scripted.clear());
        faults.sort_by_key(|entry| entry.id);
        faults
    }

    /// Checks that the fault or change which the dashboard has offered to undo can still be undone.
    /// An undo takes back exactly that entry or nothing, even if others have begun or ended since
    /// the offer.
    fn check_offer(&self, offered: EntryId) -> Result<&Entry, Refusal> {
        let mut later_entries = self.iter().filter(|entry| entry.id > offered && entry.is_manual);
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
        Ok(entry)
    }

    fn find_fault(&self, number: Option<u32>) -> Result<&Entry, Refusal> {
        let mut faults = self.faults().into_iter();
        match (faults.rfind(|fault| number.is_none() || fault.number == number), number) {
            (Some(fault), _) => Ok(fault),
            (None, Some(number)) => Err(needless(format!(
                "fault #{number} is not active: choose one from the list of faults"
            ))),
            (None, None) => Err(needless("no fault is active: there is nothing to undo")),
        }
    }

    fn find_pause(&self, node: u32, name: &str) -> Result<&Entry, Refusal> {
        let pauses = self.faults().into_iter().filter(
            |entry| matches!(entry.fault(), Some(Fault::Pause(nodes)) if nodes.contains(node)),
        );

        // A manual pause can be ended even while the scenario pauses the node, too.
        match pauses.max_by_key(|entry| entry.is_manual) {
            Some(pause) if pause.is_manual => Ok(pause),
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
        [] => "no fault was left to undo".to_owned(),
        all => format!("undid all {} faults", all.len()),
    };
    Receipt { text, effect: CommandEffect::Recovery }
}

impl Entry {
    fn matches(&self, action: &Fault, number: Option<u32>) -> bool {
        self.action() == Some(action) && (number.is_none() || self.number == number)
    }

    /// Returns whether the entry throttles a new node's links until that node has caught up. No
    /// other failure of nodes or links waits for an event in order to end.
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
            Effect::PausedSync(_) => "paused sync",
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
