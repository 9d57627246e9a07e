//! A map that knows its lowest and its highest value.

use std::collections::{BTreeMap, BTreeSet};

/// A map that also keeps its values sorted, so that finding the lowest and the highest is fast in
/// large networks.
#[derive(Default)]
pub(super) struct SortedValues<K, V> {
    pub(super) values: BTreeMap<K, V>,
    sorted: BTreeSet<(V, K)>,
}

impl<K: Copy + Ord, V: Copy + Ord> SortedValues<K, V> {
    /// Sets or removes a value. Returns whether that changed anything.
    pub(super) fn set(&mut self, key: K, value: Option<V>) -> bool {
        let previous = match value {
            Some(value) => self.values.insert(key, value),
            None => self.values.remove(&key),
        };
        if let Some(previous) = previous {
            self.sorted.remove(&(previous, key));
        }
        self.sorted.extend(value.map(|value| (value, key)));
        previous != value
    }

    /// Returns how often the most common value occurs, or `None` if there are no values.
    pub(super) fn most_common(&self) -> Option<usize> {
        let values: Vec<_> = self.sorted.iter().map(|(value, _)| value).collect();
        values.chunk_by(|first, second| first == second).map(<[_]>::len).max()
    }

    pub(super) fn range(&self) -> Option<(V, V)> {
        Some((self.sorted.first()?.0, self.sorted.last()?.0))
    }
}
