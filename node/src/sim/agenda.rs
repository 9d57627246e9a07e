//! When the next event of each node is due, in a tournament tree: the earliest one is found without
//! looking at all nodes.

use crate::proto::Time;

/// A tournament tree of the time of each node's next event. It is a complete binary tree in an
/// array: the second half has the nodes' times, and every other entry the earlier of its children.
pub(super) struct Agenda {
    tree: Vec<Time>,
}

const ROOT: usize = 1;

impl Default for Agenda {
    fn default() -> Self {
        Self::new(std::iter::empty())
    }
}

impl Agenda {
    /// Builds the agenda from the time of each node's next event, in the order of the nodes'
    /// indexes.
    pub(super) fn new(times: impl ExactSizeIterator<Item = Time>) -> Self {
        let leaves = times.len().next_power_of_two();
        let mut tree = vec![Time::MAX; leaves];
        tree.extend(times);
        tree.resize(2 * leaves, Time::MAX);
        for place in (ROOT..leaves).rev() {
            tree[place] = tree[2 * place].min(tree[2 * place + 1]);
        }
        Self { tree }
    }

    /// Returns the time of each node's next event by index, padded with [`Time::MAX`].
    pub(super) fn times(&self) -> &[Time] {
        &self.tree[self.tree.len() / 2..]
    }

    /// Returns the time of the earliest event of any node, or [`Time::MAX`] if nothing is due.
    pub(super) fn first(&self) -> Time {
        self.tree[ROOT]
    }

    /// Returns the lowest index of a node that has an event before `end`.
    pub(super) fn before(&self, end: Time) -> Option<usize> {
        let leaves = self.times().len();
        let mut place = (self.first() < end).then_some(ROOT)?;
        while place < leaves {
            place = 2 * place + usize::from(self.tree[2 * place] >= end);
        }
        Some(place - leaves)
    }

    /// Sets the time of a node's next event. The tree grows if the node is new.
    pub(super) fn set(&mut self, index: usize, mut time: Time) {
        if index >= self.times().len() {
            *self = Self::new(
                (0..index + 1).map(|index| self.times().get(index).copied().unwrap_or(Time::MAX)),
            );
        }

        // Climb from the leaf toward the root, until an entry already has the right time.
        let mut place = self.times().len() + index;
        while self.tree[place] != time {
            self.tree[place] = time;
            if place == ROOT {
                break;
            }
            let sibling = place ^ 1;
            time = time.min(self.tree[sibling]);
            place /= 2;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn agenda_agrees_with_a_list(
            changes in proptest::collection::vec((0usize..40, 0u64..30, 0u64..30), 1..200),
        ) {
            let (mut agenda, mut list) = (Agenda::default(), [Time::MAX; 40]);
            for (index, time, end) in changes {
                list[index] = Time(time);
                agenda.set(index, Time(time));
                prop_assert_eq!(Some(agenda.first()), list.iter().copied().min());
                let expected = list.iter().position(|time| *time < Time(end));
                prop_assert_eq!(agenda.before(Time(end)), expected);
            }
        }
    }
}
