//! The one list of everything that is in force, in the order in which it began.
//!
//! Links, mining and conduct follow from this list. Whatever ends an entry only removes it, so no
//! order of undos and expiries can bring back an earlier state. The list numbers, expires and
//! undoes its own entries, for a cluster and a single node alike. It knows no preset and no
//! backend, and hands each entry that has ended to its host.
//!
//! A *fault* is an entry with a number, which the Faults view and RPC list. A *change*, such as a
//! new link or a ban, has none. Changes don't count toward the limit of faults, and clearing the
//! faults leaves them alone, except for a paused sync.
//!
//! The preset's failures of nodes and links have no limit, so `scripted` keeps them apart, with
//! indexes. All other entries are few enough to search.
//!
//! Scripts rely on the numbers in `lab_faults`, and on `lab_undo` passing over changes. So a kind
//! of entry must never gain or lose its number.

mod bans;
mod scripted;
mod undo;

use crate::limits::MAX_FAULTS;
use crate::preset::{Fault, Misconduct, TimedFault, TimelineEntry};
use crate::state::control::{CommandEffect, EntryId, Receipt};
use crate::state::model::FaultKind;
use crate::values::{LinkChange, format_duration};
pub(super) use bans::BannedPeer;
use scripted::ScriptedFaults;
use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;
pub(super) use undo::describe_undo;

/// The most changes that are kept for undoing. Earlier ones become permanent.
const MAX_CHANGES: usize = 100;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// A failure of nodes or links.
    Fault {
        kind: Fault,
        /// The nodes that the fault no longer keeps down, because they were started again.
        released: BTreeSet<u32>,
    },
    Misconduct {
        node: u32,
        how: Misconduct,
    },
    DoubleSpend {
        attacker: u32,
        /// The hashes per second that the attacker has borrowed for the attempt, in place of its
        /// own rate.
        loan: Option<u64>,
    },
    /// A change of mining: each affected node with its new setting, sorted by index.
    Mining(Vec<(u32, MinerSetting)>),
    /// A node that requests no headers and blocks.
    PausedSync(u32),
    /// A link that was added or removed.
    Link {
        from: u32,
        to: u32,
        exists: bool,
    },
    /// A switch of the automatic payments: on if true, off if false.
    Payments(bool),
    /// The index of a node that was added to a cluster, or the number of a practice peer
    /// that the user has started for a single node.
    Added(u32),
    /// A ban that a node has set on request. The entry ends when the ban expires, but
    /// that time is unknown until the node reports the ban.
    Ban {
        node: u32,
        peer: BannedPeer,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MinerSetting {
    /// Sets a miner's rate in hashes per second, and also turns it on.
    Rate(u64),
    /// Turns a miner on or off, and leaves its rate as it is.
    Switch(bool),
}

/// The event that ends an active fault or change early, apart from its expiry and an undo.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Nothing,
    /// Ends the entry when the node with this index has caught up with the chain.
    CatchUp(u32),
    /// Ends the entry when the double spend is decided. Until the node reports that it has begun,
    /// any reported end belongs to an earlier attempt.
    Race {
        has_begun: bool,
    },
    /// The event that the fault or change was waiting for has happened, so the next tick ends it.
    Reached,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub id: EntryId,
    pub effect: Effect,
    /// The description of the fault or change for the user, such as `kill n3` or `n3 stops mining`.
    pub text: String,
    pub is_manual: bool,
    pub since: Duration,
    pub until: Option<Duration>,
    pub ending: Ending,
    /// The fault's number, which is shown to the user and unique within a run, or `None` if the
    /// entry is a change.
    pub number: Option<u32>,
    /// The action that has made the entry, unless [`Effect::Fault`] holds it, or a preset can't
    /// express it.
    pub cause: Option<Fault>,
    /// A cache of [`Entry::to_toml`], which is slow, and which only a watched run needs.
    toml: OnceLock<String>,
}

impl Entry {
    pub(super) const fn fault(&self) -> Option<&Fault> {
        if let Effect::Fault { kind, .. } = &self.effect { Some(kind) } else { None }
    }

    /// Returns the action that has made the entry, by which an undo refers to it.
    pub(super) fn action(&self) -> Option<&Fault> {
        self.fault().or(self.cause.as_ref())
    }

    /// Returns the fault as a line of TOML for a preset's timeline, or `None` if a preset can't
    /// express it.
    pub(super) fn to_toml(&self) -> Option<&str> {
        let kind = self.action()?;
        Some(self.toml.get_or_init(|| {
            let duration = self.until.map(|until| until.saturating_sub(self.since));
            let fault = TimedFault { kind: kind.clone(), duration };
            TimelineEntry { at: self.since, fault }.rounded().to_toml()
        }))
    }

    /// Returns the node that this entry makes an adversary, if any.
    pub(super) const fn culprit(&self) -> Option<u32> {
        match self.effect {
            Effect::Misconduct { node, .. } | Effect::DoubleSpend { attacker: node, .. } => {
                Some(node)
            }
            _ => None,
        }
    }

    /// Returns whether the entry is a change that stays unless it is undone, such as a link or a
    /// ban.
    const fn is_lasting(&self) -> bool {
        matches!(
            self.effect,
            Effect::Mining(_)
                | Effect::Link { .. }
                | Effect::Payments(_)
                | Effect::Added(_)
                | Effect::Ban { .. }
        )
    }

    /// Returns whether the entry is a double spend without a time limit.
    pub(super) const fn is_open_race(&self) -> bool {
        matches!(self.effect, Effect::DoubleSpend { .. }) && self.until.is_none()
    }

    /// Returns whether undoing all faults ends the entry.
    const fn is_healed(&self) -> bool {
        self.number.is_some() || matches!(self.effect, Effect::PausedSync(_))
    }

    /// Returns whether the entry is a fault that keeps nodes down, all of which were started again.
    /// `count` is the number of nodes in the run.
    pub(super) fn has_released_all(&self, count: u32) -> bool {
        match &self.effect {
            Effect::Fault { kind: Fault::Kill(down) | Fault::Leave(down), released } => {
                released.len() >= down.size(count) as usize
            }
            _ => false,
        }
    }

    pub(super) fn kind(&self) -> FaultKind {
        match self.fault() {
            Some(Fault::Kill(_)) => FaultKind::Kill,
            Some(Fault::Pause(_)) => FaultKind::Pause,
            Some(Fault::Partition { .. }) => FaultKind::Partition,
            Some(Fault::Link { change, .. }) => match change {
                LinkChange { cut: Some(true), .. } => FaultKind::Cut,
                LinkChange { latency: Some(_), .. } => FaultKind::Latency,
                LinkChange { loss: Some(_), .. } => FaultKind::Loss,
                LinkChange { bandwidth: Some(_), .. } => FaultKind::Bandwidth,
                _ => FaultKind::Other,
            },
            _ => FaultKind::Other,
        }
    }

    /// Returns the answer to the command that created this fault or change:
    /// `fault #2: kill n3 for 30s`.
    pub(super) fn receipt(&self) -> Receipt {
        let mut text = self.text.clone();
        if let Some(until) = self.until {
            text.push_str(&format!(" for {}", format_duration(until.saturating_sub(self.since))));
        }
        let Some(fault) = self.number else { return Receipt::plain(text) };

        let text = format!("fault #{fault}: {text}");
        let effect = match self.effect {
            Effect::Misconduct { node, how } => CommandEffect::Misconduct { fault, node, how },
            _ => CommandEffect::Fault(fault),
        };
        Receipt { text, effect }
    }
}

#[derive(Default)]
pub(super) struct InForce {
    /// The user's faults, and all attacks and changes.
    entries: Vec<Entry>,
    scripted: ScriptedFaults,
    last_id: u64,
    last_number: u32,
}

impl InForce {
    /// Adds an entry for a change made by the user, with no fault number and no end time. Returns
    /// the entry so that the caller can adjust it.
    pub(super) fn add(&mut self, since: Duration, effect: Effect, text: String) -> &mut Entry {
        let entry = self.new_entry(since, effect, text);
        self.entries.push_mut(entry)
    }

    fn new_entry(&mut self, since: Duration, effect: Effect, text: String) -> Entry {
        self.last_id += 1;
        Entry {
            id: EntryId(self.last_id),
            effect,
            text,
            is_manual: true,
            since,
            until: None,
            ending: Ending::Nothing,
            number: None,
            cause: None,
            toml: OnceLock::new(),
        }
    }

    /// Checks that the limit of the user's active faults leaves room for another.
    ///
    /// # Errors
    /// A message for the user if there is no room for another fault.
    pub(super) fn check_room(&self) -> Result<(), String> {
        let faults = self.iter().filter(|entry| entry.is_manual && entry.number.is_some());
        if faults.count() >= MAX_FAULTS {
            return Err(format!("{MAX_FAULTS} faults are active already: undo some first"));
        }
        Ok(())
    }

    /// Adds a fault of the user's with the next number. Without a `duration`, it lasts until it is
    /// undone.
    pub(super) fn add_fault(
        &mut self,
        since: Duration,
        duration: Option<Duration>,
        effect: Effect,
        text: String,
    ) -> &mut Entry {
        let entry = self.new_fault(since, duration, effect, text);
        self.entries.push_mut(entry)
    }

    /// Adds a fault of the preset's, which is otherwise like [`InForce::add_fault`].
    pub(super) fn add_scripted_fault(
        &mut self,
        since: Duration,
        duration: Option<Duration>,
        effect: Effect,
        text: String,
    ) -> &mut Entry {
        let entry = self.new_fault(since, duration, effect, text);
        self.scripted.insert(Entry { is_manual: false, ..entry })
    }

    fn new_fault(
        &mut self,
        since: Duration,
        duration: Option<Duration>,
        effect: Effect,
        text: String,
    ) -> Entry {
        self.last_number += 1;
        Entry {
            number: Some(self.last_number),
            until: duration.map(|duration| since.saturating_add(duration)),
            ..self.new_entry(since, effect, text)
        }
    }

    /// Removes and returns the preset's lasting faults that its fault `id` hides completely.
    pub(super) fn supersede(&mut self, id: EntryId) -> Vec<Entry> {
        self.scripted.supersede(id)
    }

    /// Puts the faults back in force that the fault `id` has superseded, and returns them.
    pub(super) fn reinstate(&mut self, id: EntryId) -> Vec<Entry> {
        self.scripted.reinstate(id)
    }

    /// Drops all superseded faults, which then never apply again.
    pub(super) fn drop_superseded(&mut self) {
        self.scripted.drop_superseded();
    }

    /// Adds a lasting change that can be undone. If there are then too many, it evicts and returns
    /// the oldest, which becomes permanent.
    pub(super) fn add_change(
        &mut self,
        since: Duration,
        effect: Effect,
        text: String,
    ) -> Option<Entry> {
        self.add(since, effect, text);
        self.evict_change()
    }

    /// Removes and returns the oldest of the user's lasting changes, if there are too many.
    pub(super) fn evict_change(&mut self) -> Option<Entry> {
        // A change with a duration must stay, or it would never end. A node ends a ban by itself.
        // A paused sync must stay too, because only undoing it resumes the sync.
        let mut changes = self.iter().filter(|entry| {
            let must_stay = (entry.until.is_some() && !entry.is_ban())
                || matches!(entry.effect, Effect::PausedSync(_));
            entry.is_manual && entry.is_lasting() && !must_stay
        });
        let oldest = changes.nth_back(MAX_CHANGES)?.id;
        self.remove_by_id(oldest)
    }

    /// Returns the earliest run time at which an active fault or change expires.
    pub(super) fn next_expiry(&self) -> Option<Duration> {
        self.iter().filter_map(|entry| entry.until).chain(self.scripted.next_expiry()).min()
    }

    /// Returns the earliest expiry at which the host has to act, which leaves out those of bans.
    ///
    /// The end of a ban is known only once its event has been read, and how soon that is depends on
    /// the speed of the run. So a simulation must not stop for it.
    pub(super) fn next_reversal(&self) -> Option<Duration> {
        let entries = self.iter().filter(|entry| !entry.is_ban());
        entries.filter_map(|entry| entry.until).chain(self.scripted.next_expiry()).min()
    }

    /// Removes the entries that have expired, and returns those whose effect the host has to
    /// revert. Bans aren't returned, because a node ends them by itself.
    pub(super) fn expire(&mut self, now: Duration) -> Vec<Entry> {
        let mut ended = self.remove(&mut |entry| entry.until.is_some_and(|until| until <= now));
        ended.retain(|entry| !entry.is_ban());
        while let Some(entry) = self.scripted.pop_expired(now) {
            ended.push(entry);
        }
        ended.sort_by_key(|entry| entry.id);
        ended
    }

    /// Removes and returns the entries for which `is_over` returns true, apart from the preset's
    /// faults. It may also modify the entries that it keeps.
    pub(super) fn remove(&mut self, is_over: &mut dyn FnMut(&mut Entry) -> bool) -> Vec<Entry> {
        self.entries.extract_if(.., is_over).collect()
    }

    pub(super) fn remove_by_id(&mut self, id: EntryId) -> Option<Entry> {
        self.scripted.remove(id).or_else(|| self.remove(&mut |entry| entry.id == id).pop())
    }

    pub(super) fn get(&self, id: EntryId) -> Option<&Entry> {
        self.scripted.entries().get(&id).or_else(|| self.iter().find(|entry| entry.id == id))
    }

    /// Returns an entry for modifying. If it is one of the preset's faults, its end must stay.
    pub(super) fn get_mut(&mut self, id: EntryId) -> Option<&mut Entry> {
        self.scripted.get_mut(id).or_else(|| self.entries.iter_mut().find(|entry| entry.id == id))
    }

    /// Iterates over all entries but the preset's faults, the oldest first.
    pub(super) fn iter(&self) -> std::slice::Iter<'_, Entry> {
        self.entries.iter()
    }

    pub(super) fn iter_mut(&mut self) -> std::slice::IterMut<'_, Entry> {
        self.entries.iter_mut()
    }

    /// Returns all faults, of the user and of the preset, the oldest first.
    pub(super) fn faults(&self) -> Vec<&Entry> {
        let manual = self.iter().filter(|entry| entry.number.is_some());
        let mut faults: Vec<_> = self.scripted.entries().values().chain(manual).collect();
        faults.sort_by_key(|entry| entry.id);
        faults
    }

    pub(super) fn fault_count(&self) -> usize {
        self.scripted.entries().len() + self.iter().filter(|entry| entry.number.is_some()).count()
    }

    pub(super) fn has_scripted_faults(&self) -> bool {
        // The end of a double spend without a time limit has events of its own to wait for.
        !self.scripted.entries().is_empty()
            || self.iter().any(|entry| !entry.is_manual && !entry.is_open_race())
    }

    pub(super) fn is_sync_paused(&self, node: u32) -> bool {
        self.iter().any(|entry| entry.effect == Effect::PausedSync(node))
    }

    pub(super) fn misconduct(&self, culprit: u32) -> Option<Misconduct> {
        self.iter().find_map(|entry| match entry.effect {
            Effect::Misconduct { node, how } if node == culprit => Some(how),
            _ => None,
        })
    }

    pub(super) fn double_spend(&mut self, node: u32) -> Option<&mut Entry> {
        self.iter_mut().find(|entry| match entry.effect {
            Effect::DoubleSpend { attacker, .. } => attacker == node,
            _ => false,
        })
    }

    /// Returns whether the latest entry about automatic payments turns them on, or `None` if there
    /// is no such entry.
    pub(super) fn payments(&self) -> Option<bool> {
        self.iter().rev().find_map(|entry| match entry.effect {
            Effect::Payments(is_on) => Some(is_on),
            _ => None,
        })
    }
}
