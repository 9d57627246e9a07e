//! Stable sorts that share one copy of the algorithm.
//!
//! The standard library compiles its sort again for each type and each closure, about 15 kB every
//! time. These methods sort positions instead, and compare through a `dyn` function. That is slower
//! and allocates, so hot paths keep `sort_unstable`.

use std::cmp::Ordering;

/// Stable sorts for slices, like `sort`, `sort_by` and `sort_by_key`, that share one copy of the
/// algorithm to keep the binary small.
pub trait SharedSort<T> {
    fn shared_sort(&mut self)
    where
        T: Ord;

    fn shared_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts the slice stably by a key, which is computed once for each item.
    fn shared_sort_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }

    fn shared_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let order =
            sorted_positions(self.len(), &mut |first, second| compare(&self[first], &self[second]));
        rearrange(order, &mut |first, second| self.swap(first, second));
    }

    fn shared_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        let mut keys = Vec::with_capacity(self.len());
        for item in &*self {
            keys.push(key(item));
        }

        let order =
            sorted_positions(keys.len(), &mut |first, second| keys[first].cmp(&keys[second]));
        rearrange(order, &mut |first, second| self.swap(first, second));
    }
}

fn sorted_positions(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut positions: Vec<usize> = (0..len).collect();
    positions.sort_by(|first, second| compare(*first, *second));
    positions
}

/// Moves the item at `order[position]` to `position`, by following each cycle of the permutation
/// once.
fn rearrange(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut position = start;
        loop {
            // A position that points to itself is done.
            let source = std::mem::replace(&mut order[position], position);
            if source == start {
                break;
            }
            swap(position, source);
            position = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn order_is_that_of_the_standard_stable_sort(
            items in proptest::collection::vec((0u8..8, any::<u8>()), 0..100),
        ) {
            let mut expected = items.clone();
            expected.sort_by_key(|(key, _)| *key);

            let mut by_key = items.clone();
            by_key.shared_sort_by_key(|(key, _)| *key);
            prop_assert_eq!(&by_key, &expected);

            let mut by_comparison = items.clone();
            by_comparison.shared_sort_by(|first, second| first.0.cmp(&second.0));
            prop_assert_eq!(&by_comparison, &expected);

            let mut whole = items;
            whole.shared_sort();
            expected.sort();
            prop_assert_eq!(whole, expected);
        }
    }
}
