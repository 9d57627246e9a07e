//! Validation: checks headers, receives bodies, creates jobs, and moves the tip.

use super::bodies::{BodyStatus, Eviction};
use super::tree::{GENESIS, Index, Tree};
use super::{Connected, Ledger, Need, Reorg, Replay};
use crate::chain::limits::{FOLLOWING_TRANSACTIONS, HEADER_VERSION, LOAD_BATCH, VALIDATION_BATCH};
use crate::chain::{
    Block, BlockError, BlockId, ChainSpec, Header, HeaderError, HeaderRule, LedgerState, Stream,
    ValidationJob, ValidationResult, seal,
};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

impl Ledger {
    /// Adds a body from a peer or the store. Returns false if the header is unknown, the block is
    /// invalid, the body is not needed, or there is no room for it.
    ///
    /// The validation checks whether the transactions match the header.
    pub fn insert_body(&mut self, id: BlockId, block: Arc<Block>) -> bool {
        let Some(index) = self.tree.find(&id) else {
            return false;
        };
        let entry = self.tree.get(index);
        let loaded = self.loads.contains(&index);
        if entry.invalid || entry.in_memory || (entry.stored && !loaded) {
            return false;
        }
        if entry.header != block.header {
            if loaded {
                // The store returned a damaged block.
                self.forget_body(&id);
            }
            return false;
        }
        self.keep_body(index, block);
        self.shrink_bodies();
        self.tree.get(index).in_memory
    }

    /// Drops a body that does not match its header or is missing in the store. It is requested from
    /// peers again.
    pub(crate) fn forget_body(&mut self, id: &BlockId) {
        let Some(index) = self.tree.find(id).filter(|index| *index != GENESIS) else {
            return;
        };
        self.drop_body(index);
        if self.tree.get(index).validated {
            return self.set_stored(index, false);
        }
        if !self.tree.get(index).stored {
            // Skip the search below, which visits every later header: a peer can send thousands of
            // wrong bodies.
            return;
        }

        // Without its body the block may be pruned, and its descendants with it, so none of them
        // counts as stored any more.
        for index in self.tree.with_descendants(index) {
            self.tree.update(index, |entry| entry.stored = false);
        }
    }

    /// Records that the store couldn't return a block. If the store should have it, the block is
    /// requested from peers again.
    pub(crate) fn note_unreadable(&mut self, id: &BlockId) {
        let entry = self.tree.find(id).map(|index| self.tree.get(index));
        if entry.is_some_and(|entry| entry.stored && !entry.in_memory) {
            self.forget_body(id);
        }
    }

    /// Records that the store has returned a block that it couldn't read before.
    pub(crate) fn note_readable(&mut self, id: &BlockId) {
        if self.is_valid(id) {
            self.stored(id);
        }
    }

    /// Records that the store has answered the pending loads. Any body that is still missing has to
    /// be asked for again when it's next needed.
    pub(crate) fn end_loads(&mut self) {
        self.loads.retain(|index| self.tree.get(*index).in_memory);
    }

    /// Records that a block was stored, so that its body may be evicted from memory.
    pub fn stored(&mut self, id: &BlockId) {
        let Some(index) = self.tree.find(id) else { return };
        if self.tree.height(index) < self.first_kept_block() && !self.tree.get(index).in_memory {
            // The block was pruned after it was written, and a later commit removes it, so it
            // doesn't count as stored.
            return;
        }

        self.set_stored(index, true);
        self.bodies.stored(index);
        self.shrink_bodies();
    }

    /// Returns whether a block's validation is in progress.
    pub(crate) fn is_validating(&self) -> bool {
        self.job.is_some()
    }

    /// Returns the next step that block validation needs. Only one job runs at a time, and none
    /// starts while too many blocks are waiting to be stored.
    pub fn next_need(&mut self) -> Need {
        if self.job.is_some() || self.bodies.waits_for_store() {
            return Need::Nothing;
        }

        let wanted = self.wanted_states();
        let mut awaits_replay = !wanted.is_empty();
        if let Some(need) = wanted.into_iter().find_map(|index| self.replay_to(index)) {
            return need;
        }

        for position in self.paths.heaviest_first(&self.tree) {
            let first = self.paths.get(position).first();
            if !self.tree.get(first).has_body() {
                continue;
            }
            let parent = self.tree.get(first).parent;
            if self.states.get(parent).is_none()
                && let Some(need) = self.replay_to(parent)
            {
                return need;
            }

            // Check for the parent's state again, because `replay_to` may just have recovered it by
            // undoing blocks.
            if self.states.get(parent).is_none() {
                awaits_replay = true;
                continue;
            }
            let blocks = self.paths.get(position).blocks().take(VALIDATION_BATCH).collect();
            if let Some(need) = self.validate_or_load(blocks) {
                return need;
            }
        }

        // There is only one replay at a time, and one that waits for a peer's block keeps its
        // place.
        if awaits_replay {
            return Need::Nothing;
        }
        self.recover_snapshot().unwrap_or(Need::Nothing)
    }

    /// Returns the next step toward computing the state after `last`, starting from the nearest
    /// state that is kept, or `None` if a body is missing.
    pub(super) fn replay_to(&mut self, last: Index) -> Option<Need> {
        if !self.has_replay_to(last) {
            if let Some(need) = self.rewind_for(last) {
                return Some(need);
            }

            let blocks =
                self.tree.back_from(last).take_while(|index| self.states.get(*index).is_none());
            let mut blocks: VecDeque<Index> = blocks.collect();
            blocks.make_contiguous().reverse();
            self.replay = Replay { last, blocks };
            // Bodies loaded for another replay are not needed any more.
            self.loads.clear();
        }
        self.validate_or_load(self.replay.blocks.iter().copied().take(LOAD_BATCH).collect())
    }

    /// Returns whether the replay in progress leads to the state after `last`, and should go on.
    fn has_replay_to(&self, last: Index) -> bool {
        let Some(&next) = self.replay.blocks.front() else { return false };
        let next = self.tree.get(next);

        // While a replay waits for a block, the cache can drop the state that it has reached, or
        // the blocks to undo can turn up instead.
        let has_state = self.states.get(next.parent).is_some();
        self.replay.last == last && has_state && (next.has_body() || !self.should_rewind_for(last))
    }

    /// Returns the step that validates the first of these blocks, or else the one that loads their
    /// bodies. Returns `None` if the first one's body is neither in memory nor in the store.
    fn validate_or_load(&mut self, blocks: Vec<Index>) -> Option<Need> {
        let first = *blocks.first()?;
        let entry = self.tree.get(first);
        if let Some(block) = self.bodies.get(first) {
            let parent_state = self.states.get(entry.parent)?.clone();
            let block = Arc::clone(block);
            let id = entry.id;
            let check_signatures = !entry.validated;
            self.job = Some(first);

            // Offer the following blocks for validation in advance. An empty block that an earlier
            // job has offered skips that, because listing them again would take longer than
            // validating it.
            let is_offered = block.transactions.is_empty() && self.offered.contains(&first);
            let following = if is_offered { Vec::new() } else { self.following(&blocks[1..]) };
            if !following.is_empty() {
                self.offered = blocks[1]..blocks[following.len()] + 1;
            }
            return Some(Need::Validate(ValidationJob {
                spec: Arc::clone(&self.spec),
                block,
                id,
                parent_state,
                check_signatures,
                following,
            }));
        }
        self.load(blocks)
    }

    /// Asks the store for the next batch of these blocks' bodies. Returns `None` if the store lacks
    /// the first one.
    pub(super) fn load(&mut self, blocks: Vec<Index>) -> Option<Need> {
        if !self.tree.get(*blocks.first()?).stored {
            return None;
        }
        let missing = blocks.into_iter().take(LOAD_BATCH).filter(|index| {
            let entry = self.tree.get(*index);
            entry.stored && !entry.in_memory && !self.loads.contains(index)
        });
        let missing: Vec<Index> = missing.collect();
        self.loads.extend(&missing);
        let ids: Vec<BlockId> = missing.into_iter().map(|index| self.tree.get(index).id).collect();
        // The store always answers, so nothing else starts while a body is being loaded.
        Some(if ids.is_empty() { Need::Nothing } else { Need::Load(ids) })
    }

    /// Returns the leading blocks of `blocks` that a worker may validate in advance: unvalidated
    /// ones whose bodies are in memory, up to a limit on their transactions.
    fn following(&self, blocks: &[Index]) -> Vec<(BlockId, Arc<Block>)> {
        let mut transactions = 0;
        let following = blocks.iter().map_while(|index| {
            let (entry, block) = (self.tree.get(*index), self.bodies.get(*index)?);
            transactions += block.transactions.len();
            (!entry.validated && transactions <= FOLLOWING_TRANSACTIONS)
                .then(|| (entry.id, Arc::clone(block)))
        });
        following.collect()
    }

    /// Applies the verdict of the current validation job, accepting or rejecting its block.
    pub fn connect(&mut self, verdict: &ValidationResult) -> Connected {
        let Some(index) = self.job.filter(|index| self.tree.get(*index).id == verdict.id) else {
            return Connected::Stale;
        };
        self.job = None;
        match &verdict.result {
            Ok(state) => self.accept(index, &verdict.block, state.clone()),
            Err(error) => {
                self.reject(index, error);
                Connected::Invalid(error.clone())
            }
        }
    }

    fn accept(&mut self, index: Index, block: &Arc<Block>, state: LedgerState) -> Connected {
        self.loads.remove(&index);
        self.states.insert(index, state.clone(), block.transactions.len());
        let connected = if self.tree.get(index).validated {
            if self.replay.blocks.front() == Some(&index) {
                self.replay.blocks.pop_front();
            }
            // If the store has lost the block, the caller stores it again.
            if self.tree.get(index).stored {
                Connected::Replayed
            } else {
                Connected::Side(Arc::clone(block))
            }
        } else {
            self.tree.update(index, |entry| entry.validated = true);
            self.paths.validated(index);
            // The block is not stored yet, so its body must stay in memory.
            self.keep_body(index, Arc::clone(block));
            if self.is_better(index, self.main.last()) {
                self.move_tip(index, state)
            } else {
                Connected::Side(Arc::clone(block))
            }
        };
        self.states.prune(&self.tree, &self.main);
        self.shrink_bodies();
        connected
    }

    pub(super) fn move_tip(&mut self, index: Index, state: LedgerState) -> Connected {
        self.state = state;
        let (fork, removed) = self.set_main_chain(index);
        self.paths.drop_hopeless(&self.tree, &self.threshold());
        Connected::Tip {
            connected: self.bodies_of(self.main.from(fork + 1)),
            reorg: self.describe_reorg(fork, &removed),
        }
    }

    /// Describes the reorg in which the main chain lost the blocks `removed` above the height
    /// `fork`, or returns `None` if it lost none.
    pub(super) fn describe_reorg(&self, fork: u64, removed: &[Index]) -> Option<Reorg> {
        let old_tip = self.tree.get(*removed.last()?).id;
        let entries = removed.iter().map(|index| self.tree.get(*index));
        Some(Reorg {
            fork: self.at_height(fork).unwrap_or_default(),
            fork_height: fork,
            disconnected: self.bodies_of(removed),
            missing: entries.filter(|entry| !entry.in_memory).map(|entry| entry.id).collect(),
            old_tip,
            depth: removed.len() as u64,
        })
    }

    /// The bodies of these blocks, as far as they are in memory.
    fn bodies_of(&self, blocks: &[Index]) -> Vec<Arc<Block>> {
        blocks.iter().filter_map(|index| self.bodies.get(*index).cloned()).collect()
    }

    fn reject(&mut self, index: Index, error: &BlockError) {
        let entry = self.tree.get(index);
        // Only the body is dropped if the verdict says nothing about the block, or if the block was
        // valid before, in which case its stored body is damaged.
        if matches!(error, BlockError::BodyMismatch | BlockError::Unchecked) || entry.validated {
            let id = entry.id;
            return self.forget_body(&id);
        }
        for index in self.tree.with_descendants(index) {
            self.tree.update(index, |entry| entry.invalid = true);
            self.drop_body(index);
        }
        self.paths.truncate(&self.tree, &self.threshold(), |index| !self.tree.get(index).invalid);
    }

    pub(super) fn keep_body(&mut self, index: Index, block: Arc<Block>) {
        self.tree.update(index, |entry| entry.in_memory = true);
        let status = match self.tree.get(index) {
            entry if !entry.validated => BodyStatus::Unvalidated,
            entry if entry.stored => BodyStatus::Stored,
            _ => BodyStatus::Unstored,
        };
        self.bodies.insert(index, block, status);
    }

    pub(super) fn drop_body(&mut self, index: Index) {
        self.bodies.remove(index);
        self.tree.update(index, |entry| entry.in_memory = false);
        self.loads.remove(&index);
    }

    /// Evicts bodies from memory if they exceed a limit.
    pub(super) fn shrink_bodies(&mut self) {
        if !self.bodies.needs_eviction() {
            return;
        }
        let Self { bodies, tree, main, paths, loads, .. } = self;

        // `upcoming` has the validated side blocks that a path builds on. They are evicted last,
        // because they are announced if their branch becomes the main chain. The walk stops at the
        // number of bodies in memory, since no more can stay, and going through all would make a
        // long reorg take quadratic time.
        let validated = |parent| {
            tree.back_from(parent)
                .take_while(|index| !main.contains(tree, *index))
                .take(bodies.len())
        };
        let upcoming: BTreeSet<Index> =
            paths.iter().flat_map(|path| validated(tree.get(path.first()).parent)).collect();

        let eviction = |index: Index, age: u64| -> Option<Eviction> {
            let entry = tree.get(index);
            if index == GENESIS || loads.contains(&index) {
                return None;
            }
            if entry.validated {
                return Some(Eviction { is_unneeded: !upcoming.contains(&index), rank: age });
            }
            // The next block of a branch stays. Those that are needed last are evicted first.
            match paths.iter().filter_map(|path| path.position(tree, index)).min() {
                Some(0) => None,
                Some(position) => Some(Eviction { is_unneeded: false, rank: position as u64 }),
                None => Some(Eviction { is_unneeded: true, rank: age }),
            }
        };
        for index in bodies.evict(eviction) {
            self.tree.update(index, |entry| entry.in_memory = false);
        }
    }
}

/// Checks a header and returns the index of its parent. `now` is Unix milliseconds.
///
/// Rules that depend on the local clock come last, so that an invalid header is never reported as
/// valid later.
pub(super) fn check(
    tree: &Tree,
    spec: &ChainSpec,
    id: &BlockId,
    header: &Header,
    now: u64,
) -> Result<Index, HeaderError> {
    let require = |rule, holds| if holds { Ok(()) } else { Err(HeaderError::Invalid(rule)) };
    require(HeaderRule::Version, header.version == HEADER_VERSION)?;
    let stream = spec.stream(header.stream).ok_or(HeaderError::Invalid(HeaderRule::Stream))?;
    let parent = tree.find(&header.parent).ok_or(HeaderError::UnknownParent(header.parent))?;
    if tree.get(parent).invalid {
        return Err(HeaderError::InvalidParent);
    }
    require(HeaderRule::Height, tree.height(parent).checked_add(1) == Some(header.height))?;
    require(
        HeaderRule::Difficulty,
        header.difficulty == next_difficulty(tree, spec, parent, header.stream, &stream),
    )?;
    require(HeaderRule::Seal, seal::is_valid(spec, &tree.get(parent).header, id, header))?;
    require(HeaderRule::MedianTime, header.time > tree.median_time(parent))?;
    let allowed = stream.max_future_ms();
    if header.time > now.saturating_add(allowed) {
        return Err(HeaderError::FromTheFuture { time: header.time, now, allowed });
    }
    Ok(parent)
}

/// Returns the difficulty of a stream's next block after the block `index`.
///
/// Ignores the solve time of the stream's first block, because it includes the time until the
/// network started.
pub(super) fn next_difficulty(
    tree: &Tree,
    spec: &ChainSpec,
    index: Index,
    number: u8,
    stream: &Stream,
) -> u64 {
    let last = tree.last_of_stream(index, number);
    let previous = tree.last_of_stream(tree.get(last).parent, number);
    if previous == GENESIS || spec.constant_difficulty {
        return stream.initial_difficulty.max(1);
    }
    let (last, previous) = (&tree.get(last).header, &tree.get(previous).header);
    seal::next_difficulty(last.difficulty, last.time, previous.time, stream.block_time_ms)
}
