//! Bodies in memory, with separate limits for blocks in each [`BodyStatus`].

use super::tree::Index;
use crate::chain::Block;
use crate::small_map::SmallMap;
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum BodyStatus {
    Unvalidated,
    /// Validated, but not in the store yet, so the body has to stay in memory.
    Unstored,
    Stored,
}

struct Body {
    block: Arc<Block>,
    status: BodyStatus,
    /// The block body's sequence number, in order of arrival.
    number: u64,
}

/// The memory used by the block bodies that have one status.
#[derive(Default)]
struct Usage {
    blocks: usize,
    bytes: usize,
    /// The insertion count before which nothing is evicted, so that a full cache isn't searched for
    /// candidates on every insertion.
    next_eviction: u64,
}

/// A block body's eviction priority: the greatest value is evicted first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Eviction {
    /// Whether no branch that may become the main chain needs the body.
    pub(super) is_unneeded: bool,
    /// The body's age, or for an unvalidated block of a branch, its position on that branch.
    pub(super) rank: u64,
}

pub(super) struct Bodies {
    bodies: SmallMap<Index, Body>,
    /// How many times a body was inserted or changed its status. It serves as the clock for
    /// eviction.
    inserted: u64,
    /// The memory usage of the block bodies, with one entry for each [`BodyStatus`].
    usage: [Usage; 3],
    /// The maximum number of bodies in memory, which applies separately to unvalidated and to
    /// stored ones.
    max_blocks: usize,
    /// The maximum total size of the block bodies with one status, in bytes. For bodies that are
    /// already stored, the limit is half of this.
    max_bytes: usize,
}

impl Bodies {
    pub(super) fn new(max_blocks: usize, max_bytes: usize) -> Self {
        Self {
            bodies: SmallMap::new(),
            inserted: 0,
            usage: Default::default(),
            max_blocks,
            max_bytes,
        }
    }

    pub(super) fn get(&self, index: Index) -> Option<&Arc<Block>> {
        self.bodies.get(&index).map(|body| &body.block)
    }

    pub(super) fn indexes(&self) -> impl Iterator<Item = Index> {
        self.bodies.keys().copied()
    }

    pub(super) fn insert(&mut self, index: Index, block: Arc<Block>, status: BodyStatus) {
        self.remove(index);
        self.inserted += 1;
        let usage = &mut self.usage[status as usize];
        usage.blocks += 1;
        usage.bytes += block.size();
        self.bodies.insert(index, Body { block, status, number: self.inserted });
    }

    pub(super) fn remove(&mut self, index: Index) {
        if let Some(body) = self.bodies.remove(&index) {
            let usage = &mut self.usage[body.status as usize];
            usage.blocks -= 1;
            usage.bytes -= body.block.size();
        }
    }

    /// Records that the store has committed a block, so that its body may be evicted.
    pub(super) fn stored(&mut self, index: Index) {
        let Some(body) =
            self.bodies.get_mut(&index).filter(|body| body.status == BodyStatus::Unstored)
        else {
            return;
        };
        body.status = BodyStatus::Stored;
        self.inserted += 1;
        let size = body.block.size();
        let [_, unstored, stored] = &mut self.usage;
        (unstored.blocks, unstored.bytes) = (unstored.blocks - 1, unstored.bytes - size);
        (stored.blocks, stored.bytes) = (stored.blocks + 1, stored.bytes + size);
    }

    /// Returns whether the bodies of unvalidated blocks take up at least half of their byte limit.
    pub(super) fn is_half_full(&self) -> bool {
        self.usage[BodyStatus::Unvalidated as usize].bytes >= self.max_bytes / 2
    }

    /// Whether the store is so far behind that no more blocks should be validated.
    pub(super) fn waits_for_store(&self) -> bool {
        self.usage[BodyStatus::Unstored as usize].bytes >= self.max_bytes
    }

    /// Whether a limit is exceeded and the next eviction is due.
    pub(super) fn needs_eviction(&self) -> bool {
        self.should_evict(BodyStatus::Unvalidated) || self.should_evict(BodyStatus::Stored)
    }

    fn should_evict(&self, status: BodyStatus) -> bool {
        let usage = &self.usage[status as usize];
        (usage.blocks > self.max_blocks || usage.bytes > self.byte_limit(status))
            && self.inserted >= usage.next_eviction
    }

    fn byte_limit(&self, status: BodyStatus) -> usize {
        if status == BodyStatus::Stored { self.max_bytes / 2 } else { self.max_bytes }
    }

    /// Evicts bodies until an eighth of each limit is free, and returns the indexes of their
    /// blocks. `eviction` ranks a body, given its index and the number of insertions since its own,
    /// or returns `None` if it must stay.
    pub(super) fn evict(
        &mut self,
        eviction: impl Fn(Index, u64) -> Option<Eviction>,
    ) -> Vec<Index> {
        let mut evicted = Vec::new();
        let inserted = self.inserted;
        let max_blocks = self.max_blocks - self.max_blocks / 8;
        for status in [BodyStatus::Unvalidated, BodyStatus::Stored] {
            if !self.should_evict(status) {
                continue;
            }
            let max_bytes = self.byte_limit(status) / 8 * 7;
            let usage = &mut self.usage[status as usize];
            usage.next_eviction = inserted + self.bodies.len() as u64 / 16;
            let bodies = self.bodies.iter().filter(|(_, body)| body.status == status);
            let candidates = bodies.filter_map(|(index, body)| {
                Some((eviction(*index, inserted - body.number)?, *index, body.block.size()))
            });
            let mut candidates: Vec<_> = candidates.collect();
            candidates.sort();
            for (_, index, size) in candidates.into_iter().rev() {
                if usage.blocks <= max_blocks && usage.bytes <= max_bytes {
                    break;
                }
                usage.blocks -= 1;
                usage.bytes -= size;
                evicted.push(index);
            }
        }

        // Remove the bodies in one pass, because removing a single body moves all later ones.
        evicted.sort();
        self.bodies.retain(|index, _| evicted.binary_search(index).is_err());
        evicted
    }

    #[cfg(test)]
    pub(super) fn set_limits(&mut self, max_blocks: usize, max_bytes: usize) {
        (self.usage, self.max_blocks, self.max_bytes) = (Default::default(), max_blocks, max_bytes);
    }

    pub(super) fn len(&self) -> usize {
        self.bodies.len()
    }
}
