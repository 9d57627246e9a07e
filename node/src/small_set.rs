//! An ordered set for few items, to go with [`SmallMap`](crate::small_map::SmallMap).

use std::ops::Deref;
use std::{slice, vec};

/// An ordered set as a sorted list. To insert or remove an item moves those after it, so it is for
/// at most a few thousand items, or for a set that is collected at once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SmallSet<T>(Vec<T>);

impl<T> SmallSet<T> {
    pub(crate) const fn new() -> Self {
        Self(Vec::new())
    }
}

impl<T: Ord> SmallSet<T> {
    pub(crate) fn contains(&self, item: &T) -> bool {
        self.0.binary_search(item).is_ok()
    }

    /// Adds an item to the set, and returns whether it is new.
    pub(crate) fn insert(&mut self, item: T) -> bool {
        let Err(place) = self.0.binary_search(&item) else { return false };
        self.0.insert(place, item);
        true
    }

    /// Removes an item from the set, and returns whether it was there.
    pub(crate) fn remove(&mut self, item: &T) -> bool {
        let Ok(place) = self.0.binary_search(item) else { return false };
        self.0.remove(place);
        true
    }

    pub(crate) fn retain(&mut self, keep: impl FnMut(&T) -> bool) {
        self.0.retain(keep);
    }
}

impl<T> Default for SmallSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

/// Gives access to the set's items as a slice, in ascending order.
impl<T> Deref for SmallSet<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T: Ord> FromIterator<T> for SmallSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut items = Vec::from_iter(items);
        items.sort();
        items.dedup();
        Self(items)
    }
}

impl<T: Ord> Extend<T> for SmallSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.insert(item);
        }
    }
}

impl<T> IntoIterator for SmallSet<T> {
    type Item = T;
    type IntoIter = vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<'a, T> IntoIterator for &'a SmallSet<T> {
    type Item = &'a T;
    type IntoIter = slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn behaves_like_a_btree_set(
            items in any::<Vec<u8>>(),
            changes in any::<Vec<(u8, bool)>>(),
        ) {
            let mut set: SmallSet<u8> = items.iter().copied().collect();
            let mut expected: BTreeSet<u8> = items.into_iter().collect();

            for (item, is_added) in changes {
                prop_assert_eq!(set.contains(&item), expected.contains(&item));
                if is_added {
                    prop_assert_eq!(set.insert(item), expected.insert(item));
                } else {
                    prop_assert_eq!(set.remove(&item), expected.remove(&item));
                }
            }
            prop_assert!(set.into_iter().eq(expected));
        }
    }
}
