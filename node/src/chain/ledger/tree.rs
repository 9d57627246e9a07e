//! The tree of headers, and the main chain by height.
//!
//! A node keeps every header for as long as it runs, so each byte here is memory that grows with
//! the chain. The headers lie side by side in one vector, and whatever is quick to compute from
//! them isn't stored.
//!
//! A header's [`Index`] never changes. Its *position* in that vector falls when earlier headers are
//! pruned, so positions never leave this file.

use crate::chain::ids::significant_number;
use crate::chain::limits::{MAX_STREAMS, MEDIAN_SPAN};
use crate::chain::{BlockId, Header, Tip};
use hashbrown::HashTable;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// Identifies a header in the tree. Indexes ascend in the order of arrival, parents first, and are
/// never reused.
pub(super) type Index = usize;

pub(super) const GENESIS: Index = 0;

/// Number of recent headers that a lookup compares before it searches the table of all ids. Most
/// lookups are for one of them.
const NEWEST: usize = 3;

/// An entry of the block tree: a header, and the status of its block.
pub(super) struct TreeNode {
    pub(super) id: BlockId,
    pub(super) header: Header,
    /// The index of the parent block. Genesis is its own parent.
    pub(super) parent: Index,
    /// Total work up to and including this block.
    pub(super) work: u128,
    /// The block and all its ancestors were found valid.
    pub(super) validated: bool,
    /// The block or one of its ancestors was found invalid.
    pub(super) invalid: bool,
    /// Whether the block's branch conflicts with the final block.
    pub(super) is_rival: bool,
    /// Whether the block's body is in the store.
    pub(super) stored: bool,
    /// Whether the block's body is in memory.
    pub(super) in_memory: bool,
    /// Whether the block's body has been requested from a peer.
    pub(super) requested: bool,
}

impl TreeNode {
    /// Whether the body is in memory or in the store.
    pub(super) fn has_body(&self) -> bool {
        self.stored || self.in_memory
    }

    /// Returns whether the block's body is missing and has not been requested yet.
    pub(super) fn needs_request(&self) -> bool {
        !self.has_body() && !self.requested
    }
}

/// The block tree: all known headers, on every branch.
#[derive(Default)]
pub(super) struct Tree {
    /// The tree's headers, sorted by index. The position of a header is its index, less the number
    /// of pruned headers before it.
    entries: Vec<TreeNode>,
    /// The permanent index of the header at each position of `entries`.
    indexes: Vec<Index>,
    /// For each entry, the last block of each stream up to and including it; genesis if there is
    /// none. A chain with a single stream doesn't need it.
    last_of_streams: Option<Vec<[Index; MAX_STREAMS]>>,
    /// A hash table that finds a header's index by the [short form](BlockId::short) of its id,
    /// which is what users type. Nothing depends on its order.
    by_id: HashTable<Index>,
    next: Index,
    /// Blocks that are neither validated nor stored. Their number is limited by [`Tree::prune`],
    /// since peers can add any number of them.
    unvalidated: BTreeSet<Index>,
    /// Blocks whose bodies are neither in memory nor in the store.
    without_body: BTreeSet<Index>,
    /// The blocks whose bodies are missing and not yet requested. During a download, these are few
    /// of the many that are missing.
    unrequested: BTreeSet<Index>,
}

/// Adds an index to a set or removes it, if its membership has changed.
fn set_member(set: &mut BTreeSet<Index>, index: Index, was_in: bool, is_in: bool) {
    match (was_in, is_in) {
        (false, true) => drop(set.insert(index)),
        (true, false) => drop(set.remove(&index)),
        _ => {}
    }
}

/// The median of up to [`MEDIAN_SPAN`] times. If their number is even, the later of the two in the
/// middle, as in Bitcoin.
pub(super) fn median(times: impl Iterator<Item = u64>) -> u64 {
    let mut sorted = [0; MEDIAN_SPAN];
    let mut count = 0;
    for (place, time) in sorted.iter_mut().zip(times) {
        *place = time;
        count += 1;
    }
    sorted[..count].sort_unstable();
    sorted[count / 2]
}

/// Returns the position of an index in the sorted `indexes`, or as an error the position that it
/// would have if it had not been pruned.
fn position(indexes: &[Index], index: Index) -> Result<usize, usize> {
    // Guess that all pruned headers came before this one, which is right for the headers after the
    // last gap.
    let pruned = indexes.last().map_or(0, |last| last + 1 - indexes.len());
    let guess = index.saturating_sub(pruned);
    if indexes.get(guess) == Some(&index) { Ok(guess) } else { indexes.binary_search(&index) }
}

fn position_of_kept(indexes: &[Index], index: Index) -> usize {
    position(indexes, index)
        .unwrap_or_else(|_| unreachable!("the ledger keeps no index of a pruned header"))
}

/// The hash under which [`Tree::by_id`] files an index.
fn hash_of(entries: &[TreeNode], indexes: &[Index], index: Index) -> u64 {
    hash_of_id(&entries[position_of_kept(indexes, index)].id)
}

fn hash_of_id(id: &BlockId) -> u64 {
    hash_of_short_id(significant_number(&id.0))
}

/// Returns the table hash of a short id. The id is random already, but it is repeated because the
/// table also reads the highest bits of a hash.
fn hash_of_short_id(short: u32) -> u64 {
    u64::from(short) << 32 | u64::from(short)
}

/// Removes the items at these positions, which are sorted. The items before the first one aren't
/// touched.
fn remove_positions<T>(items: &mut Vec<T>, positions: &[usize]) {
    let Some(&first) = positions.first() else { return };
    let mut kept = first;
    for position in first..items.len() {
        if positions.binary_search(&position).is_err() {
            items.swap(kept, position);
            kept += 1;
        }
    }
    items.truncate(kept);

    if is_mostly_empty(kept, items.capacity()) {
        items.shrink_to(2 * kept);
    }
}

/// Returns whether a collection uses under a quarter of its capacity, and should shrink. That
/// happens after peers have filled it with made-up headers.
fn is_mostly_empty(length: usize, capacity: usize) -> bool {
    length < capacity / 4
}

impl Tree {
    pub(super) fn new(genesis: Header, has_streams: bool) -> Self {
        let mut tree = Self { last_of_streams: has_streams.then(Vec::new), ..Self::default() };
        tree.insert(genesis.id(), genesis, GENESIS);
        tree.update(GENESIS, |entry| (entry.validated, entry.stored) = (true, true));
        tree
    }

    /// Reserves capacity for `count` more headers, as much as adding them one by one would reach.
    /// Growing in steps would copy the headers, and hold both copies in memory.
    pub(super) fn reserve(&mut self, count: usize) {
        let more = (self.len() + count).next_power_of_two() - self.len();
        self.entries.reserve_exact(more);
        self.indexes.reserve_exact(more);
        self.by_id.reserve(count, |index| hash_of(&self.entries, &self.indexes, *index));
    }

    /// Adds a header that is not in the tree yet.
    pub(super) fn insert(&mut self, id: BlockId, header: Header, parent: Index) -> Index {
        let index = self.next;
        self.next += 1;
        // The parent is missing only when genesis is inserted.
        let parent_position = position(&self.indexes, parent).ok();
        let parent_entry = parent_position.map(|position| &self.entries[position]);

        self.entries.push(TreeNode {
            id,
            header,
            parent,
            work: parent_entry
                .map_or(0, |parent| parent.work)
                .saturating_add(u128::from(header.difficulty)),
            validated: false,
            invalid: parent_entry.is_some_and(|parent| parent.invalid),
            is_rival: false,
            stored: false,
            in_memory: false,
            requested: false,
        });
        self.indexes.push(index);
        if let Some(all) = &mut self.last_of_streams {
            let mut own = parent_position.map_or([GENESIS; MAX_STREAMS], |position| all[position]);
            if let Some(last) = own.get_mut(usize::from(header.stream)) {
                *last = index;
            }
            all.push(own);
        }

        self.by_id.insert_unique(hash_of_id(&id), index, |index| {
            hash_of(&self.entries, &self.indexes, *index)
        });
        self.unvalidated.insert(index);
        self.without_body.insert(index);
        self.unrequested.insert(index);
        index
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn unvalidated_len(&self) -> usize {
        self.unvalidated.len()
    }

    pub(super) fn find(&self, id: &BlockId) -> Option<Index> {
        let newest = self.all().rev().take(NEWEST).find(|(_, entry)| entry.id == *id);
        match newest {
            Some((index, _)) => Some(index),
            None => self.by_id.find(hash_of_id(id), |index| self.get(*index).id == *id).copied(),
        }
    }

    /// Returns the blocks whose short id is `short`, in the order of their arrival.
    pub(super) fn with_short_id(&self, short: u32) -> Vec<Index> {
        let candidates = self.by_id.iter_hash(hash_of_short_id(short)).copied();
        let mut found: Vec<Index> = candidates
            .filter(|index| significant_number(&self.get(*index).id.0) == short)
            .collect();
        found.sort();
        found
    }

    fn all(&self) -> impl DoubleEndedIterator<Item = (Index, &TreeNode)> {
        self.indexes.iter().copied().zip(&self.entries)
    }

    /// Iterates over the headers with this index or a higher one.
    fn from(&self, index: Index) -> impl Iterator<Item = (Index, &TreeNode)> {
        let (Ok(first) | Err(first)) = position(&self.indexes, index);
        self.indexes[first..].iter().copied().zip(&self.entries[first..])
    }

    pub(super) fn get(&self, index: Index) -> &TreeNode {
        &self.entries[position_of_kept(&self.indexes, index)]
    }

    /// Changes a block's status flags, and keeps the sets that depend on them up to date.
    pub(super) fn update(&mut self, index: Index, change: impl FnOnce(&mut TreeNode)) {
        let Ok(position) = position(&self.indexes, index) else { return };
        let entry = &mut self.entries[position];
        let had_body = entry.has_body();
        let needed_request = entry.needs_request();
        change(entry);

        set_member(&mut self.without_body, index, !had_body, !entry.has_body());
        set_member(&mut self.unrequested, index, needed_request, entry.needs_request());
        if entry.validated || entry.stored {
            self.unvalidated.remove(&index);
        } else {
            self.unvalidated.insert(index);
        }
    }

    /// Removes and returns the unvalidated headers that are not in `keep`, which must contain the
    /// ancestors of its members.
    pub(super) fn prune(&mut self, keep: &BTreeSet<Index>) -> Vec<Index> {
        let removed: Vec<Index> = self.unvalidated.difference(keep).copied().collect();
        let positions: Vec<usize> =
            removed.iter().map(|index| position_of_kept(&self.indexes, *index)).collect();
        for (index, position) in removed.iter().zip(&positions) {
            self.unvalidated.remove(index);
            self.without_body.remove(index);
            self.unrequested.remove(index);
            if let Ok(slot) = self
                .by_id
                .find_entry(hash_of_id(&self.entries[*position].id), |other| other == index)
            {
                slot.remove();
            }
        }

        remove_positions(&mut self.entries, &positions);
        remove_positions(&mut self.indexes, &positions);
        if let Some(all) = &mut self.last_of_streams {
            remove_positions(all, &positions);
        }
        if is_mostly_empty(self.by_id.len(), self.by_id.capacity()) {
            self.by_id.shrink_to(2 * self.by_id.len(), |index| {
                hash_of(&self.entries, &self.indexes, *index)
            });
        }
        removed
    }

    /// Returns the blocks in this range whose bodies are neither in memory nor in the store,
    /// parents first. Bodies that are already requested count only if `with_requested` is true.
    pub(super) fn without_body(
        &self,
        range: RangeInclusive<Index>,
        with_requested: bool,
    ) -> impl Iterator<Item = Index> + '_ {
        let blocks = if with_requested { &self.without_body } else { &self.unrequested };
        blocks.range(range).copied()
    }

    /// The last block of a stream up to and including this block; genesis if there is none.
    pub(super) fn last_of_stream(&self, index: Index, stream: u8) -> Index {
        match &self.last_of_streams {
            Some(all) => all[position_of_kept(&self.indexes, index)]
                .get(usize::from(stream))
                .copied()
                .unwrap_or(GENESIS),
            None if stream == 0 => index,
            None => GENESIS,
        }
    }

    /// The [`median`] time of the last [`MEDIAN_SPAN`] blocks up to and including this one.
    pub(super) fn median_time(&self, index: Index) -> u64 {
        median(self.back_from(index).map(|index| self.get(index).header.time))
    }

    pub(super) fn height(&self, index: Index) -> u64 {
        self.get(index).header.height
    }

    pub(super) fn tip(&self, index: Index) -> Tip {
        let entry = self.get(index);
        Tip { id: entry.id, height: entry.header.height, work: entry.work, time: entry.header.time }
    }

    /// The block and its ancestors, down to genesis.
    pub(super) fn back_from(&self, index: Index) -> impl Iterator<Item = Index> + '_ {
        std::iter::successors(Some(index), |index| {
            (*index != GENESIS).then(|| self.get(*index).parent)
        })
    }

    /// The block and its descendants, parents first.
    pub(super) fn with_descendants(&self, index: Index) -> BTreeSet<Index> {
        let mut found = BTreeSet::from([index]);
        for (child, entry) in self.from(index + 1) {
            if found.contains(&entry.parent) {
                found.insert(child);
            }
        }
        found
    }

    /// Returns the blocks without descendants. Of the blocks of `main`, only the last can be among
    /// them.
    pub(super) fn leaves(&self, main: &Chain) -> impl Iterator<Item = Index> {
        let beside = self.beside(main);
        let parents: BTreeSet<Index> = beside.iter().map(|index| self.get(*index).parent).collect();
        beside.into_iter().chain([main.last()]).filter(move |index| !parents.contains(index))
    }

    /// The blocks that have arrived after this one, parents first.
    pub(super) fn after(&self, index: Index) -> Vec<Index> {
        self.from(index + 1).map(|(index, _)| index).collect()
    }

    /// Returns the blocks that are not on `chain`, parents first.
    pub(super) fn beside(&self, chain: &Chain) -> Vec<Index> {
        // The indexes of both the tree and the chain ascend, so one pass over each is enough.
        let mut on_chain = chain.blocks.iter().peekable();
        self.indexes.iter().copied().filter(|index| on_chain.next_if_eq(&index).is_none()).collect()
    }
}

/// The blocks of one chain, starting at genesis and indexed by height.
pub(super) struct Chain {
    blocks: Vec<Index>,
}

impl Chain {
    pub(super) fn new() -> Self {
        Self { blocks: vec![GENESIS] }
    }

    /// Height of the last block.
    pub(super) fn height(&self) -> u64 {
        self.blocks.len() as u64 - 1
    }

    pub(super) fn last(&self) -> Index {
        self.blocks[self.blocks.len() - 1]
    }

    pub(super) fn at(&self, height: u64) -> Option<Index> {
        self.blocks.get(usize::try_from(height).ok()?).copied()
    }

    pub(super) fn contains(&self, tree: &Tree, index: Index) -> bool {
        self.at(tree.height(index)) == Some(index)
    }

    /// Returns the chain's blocks from this height to the end.
    pub(super) fn from(&self, height: u64) -> &[Index] {
        usize::try_from(height)
            .ok()
            .and_then(|height| self.blocks.get(height..))
            .unwrap_or_default()
    }

    /// Makes `index` the last block. Returns the height of the last common block, and the removed
    /// blocks, lowest first.
    ///
    /// Takes time proportional to the number of added and removed blocks (as Bitcoin's
    /// `CChain::SetTip`).
    pub(super) fn set_last(&mut self, tree: &Tree, index: Index) -> (u64, Vec<Index>) {
        let added: Vec<Index> =
            tree.back_from(index).take_while(|index| !self.contains(tree, *index)).collect();
        let common = tree.height(index) as usize + 1 - added.len();
        let removed = self.blocks.split_off(common);
        self.blocks.extend(added.iter().rev());
        (common as u64 - 1, removed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::chain::easy_spec;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    /// The growth of a node in docs/reference/performance.md, and the limits of exported pods,
    /// depend on it.
    #[test]
    fn entry_holds_little_besides_its_header_and_id() {
        assert!(size_of::<TreeNode>() <= size_of::<Header>() + size_of::<BlockId>() + 32);
    }

    proptest! {
        #[test]
        fn headers_are_found_whichever_were_pruned(
            rounds in prop::collection::vec(prop::collection::vec(any::<bool>(), 0..9), 1..6),
        ) {
            let genesis = easy_spec().genesis().0.header;
            let mut tree = Tree::new(genesis, true);
            let mut kept = BTreeMap::new();
            let mut pruned = Vec::new();
            for round in rounds {
                for is_kept in round {
                    let header = Header { height: 1, time: tree.next as u64, ..genesis };
                    let index = tree.insert(header.id(), header, GENESIS);
                    if is_kept {
                        kept.insert(index, header.id());
                    } else {
                        pruned.push(header.id());
                    }
                }
                tree.prune(&kept.keys().copied().collect());
                for (index, id) in &kept {
                    prop_assert_eq!(tree.find(id), Some(*index));
                    prop_assert_eq!(tree.get(*index).id, *id);
                }
                prop_assert!(kept.keys().all(|index| tree.last_of_stream(*index, 0) == *index));
                prop_assert!(pruned.iter().all(|id| tree.find(id).is_none()));
                for index in GENESIS..tree.next {
                    let later = Vec::from_iter(kept.range(index + 1..).map(|(index, _)| *index));
                    prop_assert_eq!(tree.after(index), later);
                }
            }
        }
    }
}
