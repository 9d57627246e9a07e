//! The preset's faults that are in force. A timeline can have any number of them, so they are
//! indexed by everything that the scheduler asks about them.
//!
//! A lasting fault *supersedes* the earlier lasting ones that it hides completely, as each value of
//! a latency trace hides the one before. Those are no longer in force, but they are kept, because
//! they apply again if the user undoes the fault that superseded them.

use super::Entry;
use crate::preset::Fault;
use crate::run::backend::directions;
use crate::state::control::EntryId;
use crate::values::Selection;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The nodes at the two ends of a fault, each of which is `None` if there are several.
type Ends = (Option<u32>, Option<u32>);

#[derive(Default)]
pub(super) struct ScriptedFaults {
    entries: BTreeMap<EntryId, Entry>,
    /// When each temporary fault ends.
    expiries: BTreeSet<(Duration, EntryId)>,
    /// The faults that a later one can supersede, by their ends in either order.
    lasting: BTreeSet<(Ends, EntryId)>,
    /// The superseded faults, by the fault that has superseded them.
    superseded: BTreeMap<EntryId, Vec<Entry>>,
}

impl ScriptedFaults {
    pub(super) fn insert(&mut self, entry: Entry) -> &mut Entry {
        if let Some(until) = entry.until {
            self.expiries.insert((until, entry.id));
        }
        if let Some((from, to)) = lasting_ends(&entry) {
            self.lasting.extend([((from, to), entry.id), ((to, from), entry.id)]);
        }
        self.entries.entry(entry.id).or_insert(entry)
    }

    pub(super) fn remove(&mut self, id: EntryId) -> Option<Entry> {
        let entry = self.entries.remove(&id)?;
        if let Some(until) = entry.until {
            self.expiries.remove(&(until, id));
        }
        if let Some((from, to)) = lasting_ends(&entry) {
            self.lasting.remove(&((from, to), id));
            self.lasting.remove(&((to, from), id));
        }
        Some(entry)
    }

    /// Removes and returns all faults that are in force.
    pub(super) fn clear(&mut self) -> impl Iterator<Item = Entry> + use<> {
        self.expiries.clear();
        self.lasting.clear();
        std::mem::take(&mut self.entries).into_values()
    }

    pub(super) const fn entries(&self) -> &BTreeMap<EntryId, Entry> {
        &self.entries
    }

    pub(super) fn get_mut(&mut self, id: EntryId) -> Option<&mut Entry> {
        self.entries.get_mut(&id)
    }

    pub(super) fn next_expiry(&self) -> Option<Duration> {
        self.expiries.first().map(|(until, _)| *until)
    }

    /// Removes and returns the fault that expires first, if it has done so by `now`.
    pub(super) fn pop_expired(&mut self, now: Duration) -> Option<Entry> {
        let (_, id) = *self.expiries.first().filter(|(until, _)| *until <= now)?;
        self.remove(id)
    }

    /// Takes the faults out of force that the fault `id` supersedes, and returns them.
    pub(super) fn supersede(&mut self, id: EntryId) -> Vec<Entry> {
        let hidden = self.hidden_by(id).unwrap_or_default();
        let hidden: Vec<Entry> = hidden.into_iter().filter_map(|id| self.remove(id)).collect();
        if !hidden.is_empty() {
            self.superseded.insert(id, hidden.clone());
        }
        hidden
    }

    fn hidden_by(&self, id: EntryId) -> Option<BTreeSet<EntryId>> {
        let entry = self.entries.get(&id)?;
        let fault = entry.fault()?;

        // A hidden fault has at least the single ends of the one that hides it.
        let (first, last) = match lasting_ends(entry)? {
            ends @ (Some(_), Some(_)) => (ends, ends),
            (node @ Some(_), None) | (None, node @ Some(_)) => {
                ((node, None), (node, Some(u32::MAX)))
            }
            (None, None) => ((None, None), (Some(u32::MAX), Some(u32::MAX))),
        };
        let candidates = self.lasting.range((first, EntryId(0))..=(last, EntryId(u64::MAX)));

        let is_hidden = |earlier: &EntryId| {
            *earlier < id && self.entries[earlier].fault().is_some_and(|other| hides(fault, other))
        };
        Some(candidates.map(|(_, earlier)| *earlier).filter(is_hidden).collect())
    }

    /// Puts the faults back in force that the fault `id` has superseded, and returns them.
    pub(super) fn reinstate(&mut self, id: EntryId) -> Vec<Entry> {
        let entries = self.superseded.remove(&id).unwrap_or_default();
        for entry in &entries {
            self.insert(entry.clone());
        }
        entries
    }

    pub(super) fn drop_superseded(&mut self) {
        self.superseded.clear();
    }
}

/// Returns the ends of a lasting fault that sets a value, which a later fault can set anew.
fn lasting_ends(entry: &Entry) -> Option<Ends> {
    if entry.until.is_some() {
        return None;
    }
    match entry.fault()? {
        Fault::Link { from, to, .. } => Some((from.single(), to.single())),
        Fault::ClockSkew { nodes, .. } => Some((nodes.single(), nodes.single())),
        _ => None,
    }
}

/// Returns whether `later` sets everything that `earlier` sets, on the same links or nodes.
fn hides(later: &Fault, earlier: &Fault) -> bool {
    match (later, earlier) {
        (Fault::Link { change: new, .. }, Fault::Link { change: old, .. }) => {
            let mut conditions = new.sets().into_iter().zip(old.sets());
            conditions.all(|(is_set, was_set)| is_set || !was_set) && covers_links(later, earlier)
        }
        (Fault::ClockSkew { nodes: new, .. }, Fault::ClockSkew { nodes: old, .. }) => {
            covers(new, old)
        }
        _ => false,
    }
}

fn covers_links(later: &Fault, earlier: &Fault) -> bool {
    let covered = directions(later);
    directions(earlier).iter().all(|(senders, receivers)| {
        covered.iter().any(|(from, to)| covers(from, senders) && covers(to, receivers))
    })
}

/// Returns whether `outer` has every node of `inner`, however many nodes are added later.
fn covers(outer: &Selection, inner: &Selection) -> bool {
    inner.ranges(u32::MAX).all(|part| {
        outer.ranges(u32::MAX).any(|whole| whole.start <= part.start && part.end <= whole.end)
    })
}
