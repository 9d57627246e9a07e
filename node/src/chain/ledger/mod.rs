//! The block tree: headers, fork choice, and the order of validation.
//!
//! The main chain is the best validated one. Headers are added first, and their bodies follow and
//! are validated in order. When another branch becomes better, the ledger reorganizes to it.
//!
//! | File | Topic |
//! |---|---|
//! | `tree` | the tree of headers, and the main chain by height |
//! | `fork_choice` | which branches may be chosen, and which one is better |
//! | `finality` | blocks that a protocol names, and makes final |
//! | `restart` | continues from what a store holds |
//! | `branches` | unvalidated blocks that may lead to a better tip |
//! | `bodies` | bodies in memory, and their limits |
//! | `validation` | checks headers, creates validation jobs, and moves the tip |
//! | `rewind` | undoes blocks to find the state at a fork |
//! | `states` | the cache of recent states, checkpoints and snapshots |
//! | `snapshot` | offers snapshots to peers, and starts from a downloaded one |
//! | `missing` | the blocks that the store lacks, and pruning |
//! | `history` | the blocks that may concern an account |
//! | `on_demand` | the timestamps of blocks that are mined on demand |

mod bodies;
mod branches;
mod finality;
mod fork_choice;
mod history;
mod missing;
mod on_demand;
mod restart;
mod rewind;
mod snapshot;
mod states;
mod tree;
mod validation;

use super::limits::{
    DEFAULT_TRIES_PER_SECOND, LOCATOR_DENSE, MAX_BODIES, MAX_BODY_BYTES, MAX_LOCATOR,
    REQUESTED_FUTURE_MS, UNVALIDATED_HEADERS,
};
use super::{
    AccountId, Block, BlockError, BlockId, ChainSpec, Header, HeaderError, LedgerState, MiningJob,
    SealKind, StoredPayments, ValidationJob,
};
#[doc(hidden)]
pub use branches::Branch;
pub(crate) use finality::Readiness;
pub use finality::RefusalReason;

use bodies::Bodies;
use branches::Paths;
use fork_choice::ForkChoice;
use missing::MissingBlocks;
use on_demand::BlockTiming;
pub(crate) use snapshot::Jump;
use states::States;
use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use tree::{Chain, GENESIS, Index, Tree};

/// The last block of a chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tip {
    /// The id of the tip block.
    pub id: BlockId,
    /// The height of the tip block.
    pub height: u64,
    /// Total work of the chain: the sum of all difficulties.
    pub work: u128,
    /// The timestamp of the tip block, in Unix milliseconds.
    pub time: u64,
}

/// The state after a block, which peers can download.
#[derive(Clone)]
pub struct StateSnapshot {
    /// The id of the block after which the snapshot was taken.
    pub id: BlockId,
    /// The state of all accounts after the snapshot's block.
    pub state: LedgerState,
}

/// Everything that a store holds for a node: the chain's headers and state, and the data kept
/// alongside them.
pub struct Stored {
    /// All stored headers except genesis, parents first.
    pub headers: Vec<Header>,
    /// Id of the main chain's tip.
    pub tip: BlockId,
    /// The state after the tip.
    pub state: LedgerState,
    /// The height below which blocks were pruned. The store may lack later ones too, which
    /// [`Store::missing_blocks`](crate::store::Store::missing_blocks) lists.
    pub first_block: u64,
    /// The newest stored snapshot of the state, if there is one.
    pub snapshot: Option<StateSnapshot>,
    /// The node's stored payment records and mempool. The ledger does not use them.
    pub payments: StoredPayments,
    /// The last block that a protocol has made final.
    pub finalized: Option<BlockId>,
    /// The key-value data that custom protocols have stored. The ledger does not use it.
    pub protocols: ProtocolData,
}

/// The values that custom protocols have stored, by the name of the protocol and their key.
pub type ProtocolData = std::collections::BTreeMap<(String, String), Vec<u8>>;

impl Stored {
    /// Creates the stored data of a chain that has all its blocks, and no snapshot, payments or
    /// protocol data.
    pub fn new(headers: Vec<Header>, tip: BlockId, state: LedgerState) -> Self {
        let (payments, protocols) = Default::default();
        Self {
            headers,
            tip,
            state,
            first_block: 1,
            snapshot: None,
            payments,
            finalized: None,
            protocols,
        }
    }

    /// Removes and returns the payments and the custom protocols' data, which the ledger does not
    /// use.
    pub(crate) fn take_non_chain_data(&mut self) -> (StoredPayments, ProtocolData) {
        (std::mem::take(&mut self.payments), std::mem::take(&mut self.protocols))
    }
}

/// The next step that the ledger needs its caller to take for block validation to advance.
pub enum Need {
    /// There is nothing to do: all available bodies are validated, or a step is in progress.
    Nothing,
    /// Load these bodies from the store and pass them to [`Ledger::insert_body`], or to
    /// `Ledger::forget_body` if they are missing.
    Load(Vec<BlockId>),
    /// Run this job and pass the verdict to [`Ledger::connect`].
    Validate(ValidationJob),
}

/// A chain reorganization: a change of the main chain that removed blocks.
#[derive(Clone)]
pub struct Reorg {
    /// The last block that the old and the new main chain have in common.
    pub fork: BlockId,
    /// The height of the last block that the old and the new main chain have in common.
    pub fork_height: u64,
    /// Removed blocks, lowest first, as far as their bodies are in memory.
    pub disconnected: Vec<Arc<Block>>,
    /// The ids of the removed blocks whose bodies are not in memory, lowest first.
    pub missing: Vec<BlockId>,
    /// The tip before the reorg.
    pub old_tip: BlockId,
    /// The number of blocks that the reorg removed from the main chain.
    pub depth: u64,
}

/// The effect on the ledger of connecting a block's validation result, such as a new tip.
pub enum Connected {
    /// The main chain has a new tip.
    Tip {
        /// The blocks added to the main chain, lowest first. After a very deep reorg some may be
        /// missing, because their bodies are not in memory.
        connected: Vec<Arc<Block>>,
        /// The reorg, if the main chain lost blocks.
        reorg: Option<Reorg>,
    },
    /// The block is valid, but its branch is no better than the main chain. This is also the result
    /// for a block that was validated before, but that the store has lost.
    Side(Arc<Block>),
    /// The block was already validated, and was executed again only because its state was needed.
    Replayed,
    /// The block and its descendants are invalid. For [`BlockError::BodyMismatch`] and
    /// [`BlockError::Unchecked`], only the body was dropped.
    Invalid(BlockError),
    /// The verdict was ignored, because it is not for the current validation job.
    Stale,
}

/// The block tree.
///
/// Contains every valid header whose ancestors are known, except new ones that contradict a final
/// block. The *tip* is the end of the best validated branch. Headers only determine what to
/// download: each *branch* of unvalidated blocks that may become better is validated as its bodies
/// arrive, the heaviest first. A branch without bodies never delays another one.
pub struct Ledger {
    spec: Arc<ChainSpec>,
    tree: Tree,
    /// The validated chain: its last block is the tip.
    main: Chain,
    paths: Paths,
    /// The state after the tip.
    state: LedgerState,
    states: States,
    replay: Replay,
    /// The block that most recently failed to be undone, so that the state before it couldn't be
    /// recovered.
    irreversible: Option<Index>,
    bodies: Bodies,
    /// The bodies requested from the store for validation. Those that have arrived stay in memory
    /// until they are validated.
    loads: BTreeSet<Index>,
    /// The block that is being validated, if any.
    job: Option<Index>,
    /// The blocks that an earlier job has offered for validation in advance.
    offered: Range<Index>,
    missing: MissingBlocks,
    /// The maximum number of headers whose blocks are not validated yet.
    header_limit: usize,
    /// The height up to which the best branch's headers don't count against the limit on
    /// unvalidated headers.
    exempt_height: u64,
    choice: ForkChoice,
}

/// Validated blocks to execute again, because the state after the last one is needed and not kept.
#[derive(Default)]
struct Replay {
    last: Index,
    /// The blocks to execute again, lowest first. The state before the first one is cached.
    blocks: VecDeque<Index>,
}

impl Ledger {
    /// Creates a ledger with the genesis block.
    pub fn new(spec: Arc<ChainSpec>) -> Self {
        let (genesis, state) = spec.genesis();
        Self::with_genesis(spec, genesis, state)
    }

    /// Creates a ledger from a precomputed result of [`ChainSpec::genesis`], so that the ledgers of
    /// a process can share it.
    pub(crate) fn with_genesis(spec: Arc<ChainSpec>, genesis: Block, state: LedgerState) -> Self {
        let mut ledger = Self {
            tree: Tree::new(genesis.header, !spec.more_streams.is_empty()),
            spec,
            main: Chain::new(),
            paths: Paths::default(),
            states: States::new(state.clone()),
            state,
            replay: Replay::default(),
            irreversible: None,
            bodies: Bodies::new(MAX_BODIES, MAX_BODY_BYTES),
            loads: BTreeSet::new(),
            job: None,
            offered: 0..0,
            missing: MissingBlocks::none_from(1),
            header_limit: UNVALIDATED_HEADERS,
            exempt_height: 0,
            choice: ForkChoice::default(),
        };
        ledger.keep_body(GENESIS, Arc::new(genesis));
        ledger
    }

    /// Parameters of the chain.
    pub fn spec(&self) -> &Arc<ChainSpec> {
        &self.spec
    }

    /// The last validated block of the main chain.
    pub fn tip(&self) -> Tip {
        self.tree.tip(self.main.last())
    }

    /// The height of the tip, without reading its header.
    pub(crate) fn height(&self) -> u64 {
        self.main.height()
    }

    /// The last header of the heaviest branch, or the tip if there is none.
    pub fn best_header(&self) -> Tip {
        self.best_branch().map_or_else(|| self.tip(), |branch| branch.tip())
    }

    /// The state after the tip.
    pub fn state(&self) -> &LedgerState {
        &self.state
    }

    /// The header with this id.
    pub fn header(&self, id: &BlockId) -> Option<&Header> {
        self.tree.find(id).map(|index| &self.tree.get(index).header)
    }

    /// Returns a header's id. It first looks the header up at its height, which is much faster than
    /// hashing it.
    pub(crate) fn id_of(&self, header: &Header) -> BlockId {
        let index = self
            .main
            .at(header.height)
            .or_else(|| self.paths.iter().next()?.at_height(&self.tree, header.height));
        let known = index.map(|index| self.tree.get(index)).filter(|entry| entry.header == *header);
        known.map_or_else(|| header.id(), |entry| entry.id)
    }

    /// The blocks on any branch whose [short id](BlockId::short) is this number, in the order of
    /// their arrival.
    pub fn with_short_id(&self, short: u32) -> Vec<BlockId> {
        self.tree.with_short_id(short).into_iter().map(|index| self.tree.get(index).id).collect()
    }

    /// Total work of the chain up to this block.
    pub fn work(&self, id: &BlockId) -> Option<u128> {
        self.tree.find(id).map(|index| self.tree.get(index).work)
    }

    /// Whether the block or one of its ancestors is invalid.
    pub fn is_invalid(&self, id: &BlockId) -> bool {
        self.tree.find(id).is_some_and(|index| self.tree.get(index).invalid)
    }

    /// Whether the block was validated.
    pub fn is_valid(&self, id: &BlockId) -> bool {
        self.tree.find(id).is_some_and(|index| self.tree.get(index).validated)
    }

    /// Returns the id of the main chain's block at this height.
    pub fn at_height(&self, height: u64) -> Option<BlockId> {
        self.main.at(height).map(|index| self.tree.get(index).id)
    }

    /// Returns whether the block's body is in memory or in the store.
    pub fn has_body(&self, id: &BlockId) -> bool {
        self.tree.find(id).is_some_and(|index| self.tree.get(index).has_body())
    }

    /// The block, if its body is in memory.
    pub fn body(&self, id: &BlockId) -> Option<Arc<Block>> {
        self.bodies.get(self.tree.find(id)?).cloned()
    }

    /// The last blocks of all known branches, the main chain included, the heaviest first.
    pub fn branch_tips(&self) -> Vec<Tip> {
        let mut tips: Vec<Tip> =
            self.tree.leaves(&self.main).map(|index| self.tree.tip(index)).collect();
        tips.sort_by_key(|tip| (Reverse(tip.work), tip.id));
        tips
    }

    /// Returns the number of block bodies in memory.
    pub(crate) fn bodies_in_memory(&self) -> usize {
        self.bodies.len()
    }

    /// Returns the number of headers in the block tree, on all branches.
    pub fn headers(&self) -> usize {
        self.tree.len()
    }

    /// A locator as in Bitcoin: ids from `last` backwards, increasingly far apart, ending with
    /// genesis. Starts at the tip if `last` is unknown.
    pub(crate) fn locator(&self, last: &BlockId) -> Vec<BlockId> {
        let last = self.tree.find(last).unwrap_or(self.main.last());

        // From the top down, the ancestors of `last` are on a path, on a side branch, and on the
        // main chain. A path may have the headers of a whole chain, and finds them by height, so
        // only the side branch is walked.
        let path = self.paths.iter().find(|path| path.position(&self.tree, last).is_some());
        let below_path = path.map_or(last, |path| self.tree.get(path.first()).parent);
        let below_path_height = self.tree.height(below_path);
        let side_branch: Vec<Index> = self
            .tree
            .back_from(below_path)
            .take_while(|index| !self.main.contains(&self.tree, *index))
            .collect();
        let ancestor_at = |height: u64| {
            if height > below_path_height {
                return path?.at_height(&self.tree, height);
            }
            let depth = (below_path_height - height) as usize;
            side_branch.get(depth).copied().or_else(|| self.main.at(height))
        };

        // The first ids are consecutive, and then the step doubles. The last place is for genesis.
        let mut ids = Vec::new();
        let mut height = self.tree.height(last);
        let mut step = 1u64;
        while height > 0 && ids.len() < MAX_LOCATOR - 1 {
            if let Some(index) = ancestor_at(height) {
                ids.push(self.tree.get(index).id);
            }
            if ids.len() >= LOCATOR_DENSE {
                step = step.saturating_mul(2);
            }
            height = height.saturating_sub(step);
        }
        ids.push(self.tree.get(GENESIS).id);
        ids
    }

    /// Up to `count` headers of the main chain after the first id of `locator` that is on it, or
    /// after genesis.
    pub(crate) fn headers_after(&self, locator: &[BlockId], count: usize) -> Vec<Header> {
        let known = locator.iter().filter_map(|id| self.tree.find(id));
        let after = known
            .into_iter()
            .find(|index| self.main.contains(&self.tree, *index))
            .unwrap_or(GENESIS);
        let from = self.tree.height(after) + 1;
        self.main.from(from).iter().take(count).map(|index| self.tree.get(*index).header).collect()
    }

    /// Checks a header and adds it to the tree, unless it is known. A known one may be invalid: see
    /// [`Ledger::is_invalid`]. `now` is Unix milliseconds.
    pub fn insert_header(&mut self, header: &Header, now: u64) -> Result<(), HeaderError> {
        self.insert_header_with_id(header.id(), header, now)
    }

    /// Checks a header and adds it to the tree, like [`Ledger::insert_header`], but takes the id
    /// from the caller, because hashing takes most of the time.
    pub(crate) fn insert_header_with_id(
        &mut self,
        id: BlockId,
        header: &Header,
        now: u64,
    ) -> Result<(), HeaderError> {
        if self.is_rival(&id, header) {
            return Err(HeaderError::Rival);
        }
        if self.tree.find(&id).is_some() {
            return Ok(());
        }
        let parent = validation::check(&self.tree, &self.spec, &id, header, now)?;
        let index = self.tree.insert(id, *header, parent);
        self.paths.add(&self.tree, index, &self.threshold());
        Ok(())
    }

    /// Returns whether a header has a known parent and breaks no consensus rule, ignoring the local
    /// clock and the final block.
    pub(crate) fn is_sound(&self, id: &BlockId, header: &Header) -> bool {
        validation::check(&self.tree, &self.spec, id, header, u64::MAX).is_ok()
    }

    /// Returns a copy of the ledger that ends at this height of the main chain, or `None` if the
    /// state there is no longer kept.
    pub fn truncated(&self, height: u64) -> Option<Self> {
        let last = self.main.at(height)?;
        let entries =
            self.main.from(1).iter().take(height as usize).map(|index| self.tree.get(*index));
        let stored =
            Stored::new(Vec::new(), self.tree.get(last).id, self.states.get(last)?.clone());
        let genesis = Block::clone(self.bodies.get(GENESIS)?);
        let ledger =
            Self::with_genesis(Arc::clone(&self.spec), genesis, self.states.get(GENESIS)?.clone());
        ledger.with_headers(entries.map(|entry| (entry.id, entry.header)), &stored).ok()
    }

    /// Returns a job for mining the first stream's next block on demand, without transactions. The
    /// block's time is chosen so that the difficulty stays near `usual`, however many blocks follow
    /// each other. `now` is Unix milliseconds.
    pub fn requested_mining_job(&self, miner: AccountId, usual: u64, now: u64) -> MiningJob {
        Self::job_at(self.mining_job(miner), self.block_timing().next_time(usual, now), now)
    }

    /// Returns a job for mining a block on demand on top of `parent`, timed to stay near the
    /// initial difficulty, or `None` if the state after `parent` isn't kept. Without proof of work,
    /// the miner waits for its turn.
    pub(crate) fn requested_mining_job_on(
        &self,
        parent: &BlockId,
        miner: AccountId,
        now: u64,
    ) -> Option<MiningJob> {
        let parent = self.tree.find(parent)?;
        let job = self.job_on(parent, self.states.get(parent)?, miner);
        let time = BlockTiming::new(&self.tree, &self.spec, parent)
            .next_time(self.spec.initial_difficulty, now);
        Some(if self.spec.seal == SealKind::Work { Self::job_at(job, time, now) } else { job })
    }

    /// Returns how many blocks, up to `count`, can be mined on demand in a row before the
    /// difficulty exceeds `highest`.
    pub(crate) fn requests_without_exceeding(
        &self,
        highest: u64,
        usual: u64,
        now: u64,
        count: u32,
    ) -> u32 {
        self.block_timing().without_exceeding(highest, usual, now, count)
    }

    /// Returns the difficulty of the next block. On a chain with several streams (classes of
    /// blocks), this is the first stream's.
    pub fn difficulty(&self) -> u64 {
        validation::next_difficulty(
            &self.tree,
            &self.spec,
            self.main.last(),
            0,
            &self.spec.first_stream(),
        )
    }

    /// The earliest valid time of the next block, in Unix milliseconds.
    pub(crate) fn earliest_time(&self) -> u64 {
        self.tree.median_time(self.main.last()).saturating_add(1)
    }

    fn block_timing(&self) -> BlockTiming<'_> {
        BlockTiming::new(&self.tree, &self.spec, self.main.last())
    }

    /// Returns a mining job whose block is timed to lower the difficulty: `block_times` block
    /// intervals after the tip, which may be in the future.
    pub(crate) fn lowering_mining_job(
        &self,
        miner: AccountId,
        now: u64,
        block_times: u64,
    ) -> MiningJob {
        let time =
            self.tip().time.saturating_add(self.spec.block_time_ms.saturating_mul(block_times));
        Self::job_at(
            self.mining_job(miner),
            time.clamp(now, now.saturating_add(REQUESTED_FUTURE_MS)),
            now,
        )
    }

    /// Restricts a mining job to the chain's first stream of blocks, and makes `time` its block's
    /// timestamp.
    fn job_at(mut job: MiningJob, time: u64, now: u64) -> MiningJob {
        job.difficulties.truncate(1);
        job.clock_skew = i64::try_from(i128::from(time) - i128::from(now)).unwrap_or(0);
        job
    }

    /// Returns a job for mining the next block on the tip, without transactions.
    pub fn mining_job(&self, miner: AccountId) -> MiningJob {
        self.job_on(self.main.last(), &self.state, miner)
    }

    fn job_on(&self, tip: Index, state: &LedgerState, miner: AccountId) -> MiningJob {
        let entry = self.tree.get(tip);
        MiningJob {
            spec: Arc::clone(&self.spec),
            parent: entry.header,
            parent_id: entry.id,
            state: state.clone(),
            difficulties: self
                .spec
                .streams()
                .map(|(number, stream)| {
                    validation::next_difficulty(&self.tree, &self.spec, tip, number, &stream)
                })
                .collect(),
            earliest_time: self.tree.median_time(tip).saturating_add(1),
            miner,
            transactions: Vec::new(),
            clock_skew: 0,
            tries_per_second: DEFAULT_TRIES_PER_SECOND,
            plot_entries: DEFAULT_TRIES_PER_SECOND,
        }
    }
}

#[cfg(test)]
mod tests;
