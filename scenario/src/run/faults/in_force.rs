//! The one list of everything that is in force, in the order in which it began.
//!
//! Links, mining and conduct follow from this list. Whatever ends an entry only removes it, so no order of undos and expiries can
//! bring back an earlier state. The list knows no preset and no backend.
//!
//! A *fault* is an entry with a number, which the Faults view and RPC list. A *change*, such as a new link, has none.

use crate::preset::Fault;
use crate::state::model::{EntryId, Misconduct};
use std::collections::BTreeSet;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// One of the faults that a preset can have.
    Fault {
        kind: Fault,
        /// Nodes that it no longer keeps down, because they were started again.
        released: BTreeSet<u32>,
    },
    Misconduct {
        node: u32,
        how: Misconduct,
    },
    DoubleSpend {
        attacker: u32,
        /// Hashes per second that take the place of the attacker's own.
        loan: Option<u64>,
    },
    /// A setting for each of some nodes, sorted by index.
    Mining(Vec<(u32, MinerSetting)>),
    /// A link that the user has added or removed.
    Link {
        from: u32,
        to: u32,
        exists: bool,
    },
    /// Whether the automatic payments go on.
    Payments(bool),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MinerSetting {
    /// Hashes per second. It also turns the miner on.
    Rate(u64),
    /// Turns it on or off, and leaves its rate.
    Switch(bool),
}

/// What ends an entry, besides its time and the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Nothing,
    /// This node has caught up.
    CatchUp(u32),
    /// The double spend is decided. The end of an earlier one may still be reported before it has begun.
    Race {
        has_begun: bool,
    },
    /// That has happened, so the next tick ends the entry.
    Reached,
}

/// Where the scheduler keeps the records of a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Listing {
    /// Shown to the user; unique within a run.
    pub number: u32,
    pub history_index: usize,
    /// Its index among the manual faults, if it is one and a preset can have it.
    pub manual_index: Option<usize>,
    /// The fault as a line of a preset; empty if there is none.
    pub preset: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub id: EntryId,
    pub effect: Effect,
    /// `kill n3`, `n3 stops mining`
    pub text: String,
    pub is_users: bool,
    pub since: Duration,
    pub until: Option<Duration>,
    pub ending: Ending,
    /// `None` for a change.
    pub listing: Option<Listing>,
}

impl Entry {
    pub(super) fn number(&self) -> Option<u32> {
        Some(self.listing.as_ref()?.number)
    }

    pub(super) const fn fault(&self) -> Option<&Fault> {
        if let Effect::Fault { kind, .. } = &self.effect { Some(kind) } else { None }
    }

    /// The node that it makes an adversary.
    pub(super) const fn culprit(&self) -> Option<u32> {
        match self.effect {
            Effect::Misconduct { node, .. } | Effect::DoubleSpend { attacker: node, .. } => Some(node),
            _ => None,
        }
    }

    /// Whether it stays for the rest of the run unless it is undone.
    pub(super) const fn is_lasting(&self) -> bool {
        matches!(self.effect, Effect::Mining(_) | Effect::Link { .. } | Effect::Payments(_))
    }
}

#[derive(Default)]
pub(super) struct InForce {
    entries: Vec<Entry>,
    last_id: u64,
}

impl InForce {
    /// Adds a change of the user's that has no end. The caller can make something else of it.
    pub(super) fn add(&mut self, since: Duration, effect: Effect, text: String) -> &mut Entry {
        self.last_id += 1;
        let id = EntryId(self.last_id);
        self.entries.push_mut(Entry {
            id,
            effect,
            text,
            is_users: true,
            since,
            until: None,
            ending: Ending::Nothing,
            listing: None,
        })
    }

    /// Removes some entries, and returns them. `is_over` may change the others.
    pub(super) fn remove(&mut self, is_over: &mut dyn FnMut(&mut Entry) -> bool) -> Vec<Entry> {
        self.entries.extract_if(.., is_over).collect()
    }

    pub(super) fn iter(&self) -> std::slice::Iter<'_, Entry> {
        self.entries.iter()
    }

    pub(super) fn iter_mut(&mut self) -> std::slice::IterMut<'_, Entry> {
        self.entries.iter_mut()
    }

    pub(super) fn faults(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.iter().filter(|entry| entry.listing.is_some())
    }

    /// The latest fault, or change of the user's.
    pub(super) fn next_undo(&self) -> Option<&Entry> {
        self.iter().rfind(|entry| entry.is_users || entry.listing.is_some())
    }

    pub(super) fn misconduct(&self, culprit: u32) -> Option<Misconduct> {
        self.iter().find_map(|entry| match entry.effect {
            Effect::Misconduct { node, how } if node == culprit => Some(how),
            _ => None,
        })
    }

    pub(super) fn double_spend(&mut self, node: u32) -> Option<&mut Entry> {
        self.iter_mut().find(|entry| matches!(entry.effect, Effect::DoubleSpend { attacker, .. } if attacker == node))
    }

    /// Whether the automatic payments go on; `None` if no entry says so.
    pub(super) fn payments(&self) -> Option<bool> {
        self.iter().rev().find_map(|entry| match entry.effect {
            Effect::Payments(is_on) => Some(is_on),
            _ => None,
        })
    }
}
