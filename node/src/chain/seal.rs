//! Seals of blocks: proof of work with its difficulty, proof of space, and a lottery.
//!
//! With the last two, a miner does not search, but waits. More space or weight shortens the mean
//! wait. The wait does not depend on the rest of the header, so that miners cannot shorten it by
//! trying other transactions. It begins when the miner learns of the parent, as a search does.
//! Others can only check that it fits between the times of the two blocks, and nobody signs these
//! seals, so they suit experiments only.

use super::limits::{MAX_BLOCK_TIME_MS, MAX_SOLVE_BLOCK_TIMES, RETARGET_BLOCKS};
use super::{AccountId, BlockId, ChainSpec, Header};
use sha2::{Digest, Sha256};

const CHALLENGE_TAG: &[u8] = b"rumormill/challenge/1";
const PLOT_TAG: &[u8] = b"rumormill/plot/1";
const LOTTERY_TAG: &[u8] = b"rumormill/lottery/1";

/// The number of hashes that computing one entry of a plot takes. So many that storing an entry is
/// cheaper than computing it for every block, and few enough to verify a proof in less than 50 µs
/// without instructions for SHA-256.
const ENTRY_HASHES: u32 = 64;

/// Proof that makes a header costly to forge. All encodings have the same size: a code and a
/// number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seal {
    /// Proof of work: the header's id meets its difficulty.
    Work {
        /// The nonce that the miner found, with which the header's hash meets the target.
        nonce: u64,
    },
    /// Proof of space: an entry of the miner's plot is close to the challenge.
    Space {
        /// The index of the plot entry that proves the space.
        index: u64,
    },
    /// A lottery seal: the miner waited for as long as a lottery among the accounts told it to.
    Clock,
}

/// The consensus mechanism that seals a stream's blocks: proof of work, proof of space or a
/// lottery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum SealKind {
    /// Proof of work, as in [`Seal::Work`].
    #[default]
    Work,
    /// Proof of space, as in [`Seal::Space`].
    Space,
    /// A lottery that tells each miner how long to wait, as in [`Seal::Clock`].
    Clock,
}

impl Seal {
    /// Returns the kind of the seal, whose discriminant is its code in encodings.
    pub(crate) const fn kind(&self) -> SealKind {
        match self {
            Self::Work { .. } => SealKind::Work,
            Self::Space { .. } => SealKind::Space,
            Self::Clock => SealKind::Clock,
        }
    }

    /// Returns the number that encodings store for the seal: its nonce, its plot index, or 0.
    pub const fn number(&self) -> u64 {
        match self {
            Self::Work { nonce } => *nonce,
            Self::Space { index } => *index,
            Self::Clock => 0,
        }
    }

    /// Decodes a seal from its kind's code and its number, or returns `None` if they are invalid.
    pub(crate) const fn from_code(code: u32, number: u64) -> Option<Self> {
        match (code, number) {
            (0, nonce) => Some(Self::Work { nonce }),
            (1, index) => Some(Self::Space { index }),
            (2, 0) => Some(Self::Clock),
            _ => None,
        }
    }
}

/// Whether a header has the seal that its stream requires. Its difficulty was checked before.
pub(super) fn is_valid(spec: &ChainSpec, parent: &Header, id: &BlockId, header: &Header) -> bool {
    if spec.stream(header.stream).is_none_or(|stream| stream.seal != header.seal.kind()) {
        return false;
    }
    match header.seal {
        Seal::Work { .. } => meets(id, header.difficulty),
        Seal::Space { .. } | Seal::Clock => wait(spec, parent, header)
            .and_then(|wait| parent.time.checked_add(wait))
            .is_some_and(|earliest| header.time >= earliest),
    }
}

/// Returns how long the miner of a header with a proof of space or a lottery seal has to wait after
/// the parent, in milliseconds, or `None` if its turn never comes.
pub(super) fn wait(spec: &ChainSpec, parent: &Header, header: &Header) -> Option<u64> {
    let stream = spec.stream(header.stream)?;
    let challenge = challenge(parent, header.stream);
    // `share` is the wait as a fraction of `difficulty` block times, in units of 2^-64.
    let share = match header.seal {
        Seal::Work { .. } => return None,
        Seal::Space { index } => {
            u128::from(plot_entry(&header.miner, index).wrapping_sub(challenge))
        }
        Seal::Clock => exponential(lottery_ticket(&header.miner, challenge))
            .checked_div(spec.weight(&header.miner).into())?,
    };
    let block_times = share.checked_mul(header.difficulty.into())? >> 32;
    u64::try_from(block_times.checked_mul(stream.block_time_ms.into())? >> 32).ok()
}

/// Returns the challenge that miners compare their plots with for the block after `parent`. It
/// depends on the parent's miner and seal only, because the miner could choose the rest of the
/// parent freely.
pub(super) fn challenge(parent: &Header, stream: u8) -> u64 {
    let hash = Sha256::new()
        .chain_update(CHALLENGE_TAG)
        .chain_update(parent.height.to_le_bytes())
        .chain_update(parent.miner.0)
        .chain_update([parent.stream, stream, parent.seal.kind() as u8])
        .chain_update(parent.seal.number().to_le_bytes());
    first_number(&hash.finalize().into())
}

/// Checks that an entry belongs to the plot of this miner.
///
/// # Errors
/// The entry doesn't match, so the plot is damaged.
pub(crate) fn check_entry(miner: &AccountId, entry: &PlotEntry) -> Result<(), String> {
    if plot_entry(miner, entry.index) == entry.value {
        return Ok(());
    }
    Err("a part of it is damaged. Delete the plot, and make it again".to_owned())
}

fn plot_entry(miner: &AccountId, index: u64) -> u64 {
    let first = Sha256::new()
        .chain_update(PLOT_TAG)
        .chain_update(miner.0)
        .chain_update(index.to_le_bytes())
        .finalize();
    first_number(
        &(1..ENTRY_HASHES).fold(first.into(), |hash: [u8; 32], _| Sha256::digest(hash).into()),
    )
}

fn lottery_ticket(miner: &AccountId, challenge: u64) -> u64 {
    first_number(
        &Sha256::new()
            .chain_update(LOTTERY_TAG)
            .chain_update(miner.0)
            .chain_update(challenge.to_le_bytes())
            .finalize()
            .into(),
    )
}

fn first_number(hash: &[u8; 32]) -> u64 {
    u64::from_le_bytes(*hash.first_chunk().unwrap_or(&[0; 8]))
}

/// Turns a uniformly distributed number into an exponentially distributed one with a mean of 2^64:
/// the negative natural logarithm of `uniform` / 2^64. Only uses integers, so that all nodes get
/// the same result.
fn exponential(uniform: u64) -> u128 {
    /// ln 2 in units of 2^-32.
    const LN_2: u128 = 2_977_044_472;
    let uniform = uniform.max(1);
    let zeros = uniform.leading_zeros();
    // `number` is the mantissa, between 1 and 2 in units of 2^-63. Each squaring yields one binary
    // digit of its logarithm.
    let mut number = u128::from(uniform << zeros);
    let mut fraction = 0u128;
    for _ in 0..32 {
        number = (number * number) >> 63;
        fraction <<= 1;
        if number >> 64 != 0 {
            number >>= 1;
            fraction |= 1;
        }
    }
    let logarithm = (u128::from(63 - zeros) << 32) + fraction;
    ((64u128 << 32) - logarithm) * LN_2
}

/// Turns a uniformly distributed number into the tries that a search for a proof of work takes:
/// geometrically distributed, with the difficulty as their mean.
pub(crate) fn tries_until_found(difficulty: u64, uniform: u64) -> u128 {
    /// The difficulty at and above which -ln(1 - p) can be replaced by p, the chance per try,
    /// because they differ by less than [`exponential`] can resolve.
    const LARGE: u64 = 1 << 16;
    let chance = u64::MAX / difficulty.max(1);
    let per_try = if difficulty < LARGE { exponential(u64::MAX - chance) } else { chance.into() };
    exponential(uniform).div_ceil(per_try).max(1)
}

/// A plot for proofs of space: one account's precomputed entries, sorted by value so that the one
/// closest to a challenge is found quickly.
pub struct Plot {
    miner: AccountId,
    entries: Vec<PlotEntry>,
}

/// An entry of a plot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PlotEntry {
    /// The hash that is compared with a challenge.
    pub value: u64,
    /// The entry's index in the plot, from which its value is computed.
    pub index: u64,
}

impl Plot {
    /// Computes a miner's plot with the entries at these indexes, which takes 64 hashes for each.
    pub fn new(miner: AccountId, indexes: std::ops::Range<u64>) -> Self {
        let mut entries: Vec<_> =
            indexes.map(|index| PlotEntry { value: plot_entry(&miner, index), index }).collect();
        entries.sort_unstable();
        Self { miner, entries }
    }

    /// All entries, sorted by value.
    pub fn entries(&self) -> &[PlotEntry] {
        &self.entries
    }
}

/// A proof-of-space plot, in memory or in a file, in which a miner looks up the entry closest to a
/// challenge.
pub trait PlotSource: Send + Sync {
    /// The account that the plot belongs to.
    fn miner(&self) -> AccountId;
    /// The first entry at or above the challenge, or the lowest one if there is none. `None` if the
    /// plot is empty.
    ///
    /// # Errors
    /// The plot cannot be read, or is damaged.
    fn closest(&self, challenge: u64) -> Result<Option<PlotEntry>, String>;
}

impl PlotSource for Plot {
    fn miner(&self) -> AccountId {
        self.miner
    }

    fn closest(&self, challenge: u64) -> Result<Option<PlotEntry>, String> {
        // Values wrap around, so the lowest entry follows the highest.
        let next = self.entries.partition_point(|entry| entry.value < challenge);
        Ok(self.entries.get(next).or_else(|| self.entries.first()).copied())
    }
}

/// Whether an id, as a big-endian number, is less than 2^256 / `difficulty`.
///
/// Compares the upper 128 bits with `u128::MAX / difficulty`. Difficulty 0 counts as 1, which every
/// id meets.
pub(crate) fn meets(id: &BlockId, difficulty: u64) -> bool {
    upper_bits(&id.0) <= target(difficulty)
}

/// Highest value of the upper 128 bits that meets `difficulty`.
pub(super) fn target(difficulty: u64) -> u128 {
    u128::MAX / u128::from(difficulty.max(1))
}

pub(super) fn upper_bits(hash: &[u8; 32]) -> u128 {
    hash[..16].iter().fold(0, |value, byte| value << 8 | u128::from(*byte))
}

/// The difficulty of the next block, from the difficulty of its parent and the times of parent and
/// grandparent.
///
/// It follows the hash rate by a weighted-target exponential moving average (WTEMA, analyzed for
/// Bitcoin Cash by zawy12 and Jacob Eliosoff,
/// <https://github.com/zawy12/difficulty-algorithms/issues/76>), which does not oscillate.
///
/// `next = d · N·T / (N·T + solve − T)`, where `N` is [`RETARGET_BLOCKS`], `T` the target block
/// time, and `solve` the solve time, limited to ±`MAX_SOLVE_BLOCK_TIMES` · `T`. Solve times may
/// be negative; otherwise miners could lower the difficulty with alternating times. The result is
/// at least 1. Small difficulties, which rounding would keep constant, change by 1 if the solve
/// time is below a quarter or above twice the target.
pub fn next_difficulty(
    parent: u64,
    parent_time: u64,
    grandparent_time: u64,
    block_time_ms: u64,
) -> u64 {
    let target_time = i128::from(block_time_ms.clamp(1, MAX_BLOCK_TIME_MS));
    let bound = target_time * i128::from(MAX_SOLVE_BLOCK_TIMES);
    let solve = (i128::from(parent_time) - i128::from(grandparent_time)).clamp(-bound, bound);
    let memory = i128::from(RETARGET_BLOCKS) * target_time;
    // The divisor is between 9 T and 21 T, because the solve time is limited.
    let divisor = (memory + solve - target_time).unsigned_abs();
    let next = (u128::from(parent.max(1)) * memory.unsigned_abs() + divisor / 2) / divisor;
    let next = u64::try_from(next).unwrap_or(u64::MAX);
    if next == parent && solve * 4 < target_time {
        parent.saturating_add(1)
    } else if next == parent && solve > target_time * 2 {
        parent.saturating_sub(1).max(1)
    } else {
        next.max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{HeaderError, HeaderRule, Ledger, MiningJob, Stream, Template};
    use crate::testing::chain::*;
    use rand::rngs::ChaCha8Rng;
    use rand::{RngExt, SeedableRng};
    use std::assert_matches;
    use std::sync::Arc;

    fn spec(seal: SealKind, weights: &[u64]) -> Arc<ChainSpec> {
        let mut weights: Vec<_> =
            (0..).zip(weights).map(|(miner, weight)| (keys(miner).account_id(), *weight)).collect();
        weights.sort_unstable();
        let total = weights.iter().map(|(_, weight)| weight).sum::<u64>().max(1);
        Arc::new(ChainSpec {
            seal,
            weights,
            initial_difficulty: total,
            constant_difficulty: true,
            ..(*easy_spec()).clone()
        })
    }

    /// The next block of each miner and its time; without a plot, `None` for proofs of space.
    fn next_block(
        ledger: &Ledger,
        miner: u8,
        plot: Option<&Plot>,
    ) -> Option<(u64, crate::chain::Block)> {
        let job: MiningJob = ledger.mining_job(keys(miner).account_id());
        let template: Template = job.build(0);
        template.wait(plot.map(|plot| plot as _)).unwrap()
    }

    #[test]
    fn codes_and_numbers_identify_a_seal() {
        for seal in [Seal::Work { nonce: 7 }, Seal::Space { index: u64::MAX }, Seal::Clock] {
            assert_eq!(Seal::from_code(seal.kind() as u32, seal.number()), Some(seal));
        }
        assert_eq!((Seal::from_code(2, 1), Seal::from_code(3, 0)), (None, None));
    }

    /// A miner gains nothing from a time in which it did not know the parent. Otherwise a new chain
    /// would get thousands of blocks at once: its genesis block is months old.
    #[test]
    fn wait_begins_when_the_miner_learns_of_the_parent() {
        let ledger = Ledger::new(spec(SealKind::Clock, &[1, 1]));
        let job = ledger.mining_job(keys(1).account_id());
        let turn = |now| {
            let (turn, block) = job.build(now).wait(None).unwrap().unwrap();
            assert_eq!(block.header.time, turn);
            turn
        };
        let genesis = ledger.tip().time;
        let wait = turn(0) - genesis;
        assert!(wait > 0);
        // The parent's miner may have a faster clock.
        assert_eq!(turn(genesis - 1), genesis + wait);
        assert_eq!(turn(genesis + 1_000_000), genesis + 1_000_000 + wait);
        let ahead = MiningJob { clock_skew: 500, ..job.clone() }
            .build(genesis)
            .wait(None)
            .unwrap()
            .unwrap();
        assert_eq!((ahead.0, ahead.1.header.time), (genesis + wait, genesis + wait + 500));
    }

    #[test]
    fn waits_are_exponentially_distributed() {
        let mean = 1u128 << 64;
        assert_eq!(exponential(u64::MAX) >> 34, 0);
        // ln 2 for one half, and 64 ln 2 for the lowest number.
        assert!(exponential(1 << 63).abs_diff(mean * 693_147 / 1_000_000) < mean / 1_000_000);
        assert!(exponential(0).abs_diff(mean * 44_361_420 / 1_000_000) < mean / 1_000);
        let steps = 10_000;
        let sum: u128 = (0..steps)
            .map(|step| exponential(u64::MAX / steps * step + u64::MAX / steps / 2))
            .sum();
        assert!((sum / u128::from(steps)).abs_diff(mean) < mean / 1_000);
    }

    #[test]
    fn closest_entry_wraps_around() {
        let plot = Plot::new(AccountId([1; 32]), 10..200);
        assert_eq!(plot.entries().len(), 190);
        let [first, second, ..] = plot.entries() else { panic!("a plot without entries") };
        let last = plot.entries().last().unwrap();
        assert_eq!(plot.closest(first.value).unwrap(), Some(*first));
        assert_eq!(plot.closest(first.value + 1).unwrap(), Some(*second));
        assert_eq!(plot.closest(last.value + 1).unwrap(), Some(*first));
        assert_eq!(Plot::new(AccountId([1; 32]), 0..0).closest(1).unwrap(), None);
        assert_eq!(first.value, plot_entry(&AccountId([1; 32]), first.index));
    }

    /// Shares of blocks after 2,000 blocks, in percent, and the mean block time in milliseconds.
    fn mine(spec: &Arc<ChainSpec>, plots: &[Plot]) -> (Vec<usize>, u64) {
        let mut ledger = Ledger::new(Arc::clone(spec));
        let begin = ledger.tip().time;
        let miners = plots.len().max(spec.weights.len());
        let mut blocks = vec![0; miners];
        for _ in 0..2_000 {
            let next = (0..miners).filter_map(|miner| {
                Some((next_block(&ledger, miner as u8, plots.get(miner))?, miner))
            });
            let ((time, block), miner) = next.min_by_key(|((time, _), _)| *time).unwrap();
            let early = crate::chain::Header { time: block.header.time - 1, ..block.header };
            let error = ledger.insert_header(&early, time).unwrap_err();
            assert!(
                matches!(error, HeaderError::Invalid(HeaderRule::Seal | HeaderRule::MedianTime)),
                "{error}"
            );
            ledger.insert_header(&block.header, time).unwrap();
            let id = block.id();
            assert!(ledger.insert_body(id, Arc::new(block)));
            let crate::chain::Need::Validate(job) = ledger.next_need() else {
                panic!("nothing to validate")
            };
            ledger.connect(&job.run());
            ledger.stored(&id);
            blocks[miner] += 1;
        }
        assert_eq!(ledger.tip().height, 2_000);
        (blocks.into_iter().map(|count| count / 20).collect(), (ledger.tip().time - begin) / 2_000)
    }

    #[test]
    fn blocks_are_shared_by_weight() {
        let (shares, block_time) = mine(&spec(SealKind::Clock, &[10, 30, 60]), &[]);
        assert!(
            shares[0].abs_diff(10) <= 3
                && shares[1].abs_diff(30) <= 4
                && shares[2].abs_diff(60) <= 4,
            "{shares:?}"
        );
        assert!(block_time.abs_diff(BLOCK_TIME) < BLOCK_TIME / 10, "{block_time}");
    }

    #[test]
    fn blocks_are_shared_by_space() {
        let plots = [(0, 250), (1, 750)]
            .map(|(miner, entries)| Plot::new(keys(miner).account_id(), 0..entries));
        let spec = ChainSpec { initial_difficulty: 1_000, ..(*spec(SealKind::Space, &[])).clone() };
        let (shares, block_time) = mine(&Arc::new(spec), &plots);
        assert!(shares[0].abs_diff(25) <= 4, "{shares:?}");
        assert!(block_time.abs_diff(BLOCK_TIME) < BLOCK_TIME / 10, "{block_time}");
    }

    #[test]
    fn accounts_without_weight_or_plot_have_no_turn() {
        let ledger = Ledger::new(spec(SealKind::Clock, &[5, 0]));
        assert!(next_block(&ledger, 0, None).is_some());
        assert!(next_block(&ledger, 1, None).is_none() && next_block(&ledger, 2, None).is_none());
        let ledger = Ledger::new(spec(SealKind::Space, &[]));
        let plot = Plot::new(keys(0).account_id(), 0..10);
        assert!(next_block(&ledger, 0, Some(&plot)).is_some());
        assert!(
            next_block(&ledger, 0, None).is_none() && next_block(&ledger, 1, Some(&plot)).is_none()
        );
    }

    #[test]
    fn header_needs_the_seal_of_its_stream() {
        let mut ledger = Ledger::new(spec(SealKind::Clock, &[5]));
        let (time, block) = next_block(&ledger, 0, None).unwrap();
        let error = |ledger: &mut Ledger, change: &dyn Fn(&mut Header)| {
            let mut header = block.header;
            change(&mut header);
            ledger.insert_header(&header, time).unwrap_err()
        };
        let seal = Err::<(), _>(HeaderError::Invalid(HeaderRule::Seal));
        assert_eq!(
            Err::<(), _>(error(&mut ledger, &|header| header.seal = Seal::Work { nonce: 0 })),
            seal
        );
        assert_eq!(
            Err::<(), _>(error(&mut ledger, &|header| header.miner = AccountId([9; 32]))),
            seal
        );
        // A miner with a fast clock gains at most a block time.
        let late = error(&mut ledger, &|header| header.time = time + BLOCK_TIME + 1);
        assert_matches!(late, HeaderError::FromTheFuture { allowed: BLOCK_TIME, .. }, "{late}");
    }

    #[test]
    fn streams_have_their_own_difficulty_limits_and_rewards() {
        let more_streams = vec![
            Stream {
                seal: SealKind::Work,
                block_time_ms: 1_000,
                initial_difficulty: 3,
                reward: 25,
                max_transactions: 1,
            },
            Stream {
                seal: SealKind::Clock,
                block_time_ms: 100,
                initial_difficulty: 1,
                reward: 0,
                max_transactions: 0,
            },
        ];
        let spec = Arc::new(ChainSpec { more_streams, ..(*easy_spec()).clone() });
        assert_ne!(spec.genesis_id(), easy_spec().genesis_id());
        let mut ledger = Ledger::new(Arc::clone(&spec));
        let miner = keys(1).account_id();
        let mut stream_1 = Vec::new();
        for height in 1..=30u64 {
            let mut job = ledger.mining_job(miner);
            job.transactions = vec![pay(0, height / 3 * 3, 1, 1), pay(0, height / 3 * 3 + 1, 1, 1)];
            let now = ledger.tip().time + 1_000;
            let templates: Vec<_> = spec
                .streams()
                .map(|(number, stream)| job.build_for(number, &stream, now))
                .collect();
            assert_eq!(
                templates.iter().map(|template| template.block.header.stream).collect::<Vec<_>>(),
                [0, 1, 2]
            );
            let template = &templates[height as usize % 3];
            let block = match template.needs_work() {
                true => template.search(0, u64::MAX).unwrap(),
                false => template.wait(None).unwrap().unwrap().1,
            };
            let (id, header, transactions) = (block.id(), block.header, block.transactions.len());
            if header.stream == 1 {
                stream_1.push(header.difficulty);
            }
            let before = ledger.state().get(&miner).unwrap_or_default().balance;
            ledger.insert_header(&header, header.time).unwrap();
            ledger.insert_body(id, Arc::new(block));
            let crate::chain::Need::Validate(validation) = ledger.next_need() else {
                panic!("nothing to validate")
            };
            assert!(validation.run().result.is_ok());
            ledger.connect(&validation.run());
            ledger.stored(&id);
            let reward = [50, 25, 0][usize::from(header.stream)] + transactions as u64;
            let received = if transactions > 0 { transactions as u64 } else { 0 };
            // The first account pays miner 1.
            assert_eq!(ledger.state().get(&miner).unwrap().balance - before, reward + received);
            assert!(transactions <= [2, 1, 0][usize::from(header.stream)]);
        }
        // Blocks of the second stream are 3 s apart, so its difficulty falls to the lowest.
        assert_eq!((stream_1[0], stream_1.last()), (3, Some(&1)));
    }

    const BLOCK_TIME: u64 = 4_000;

    /// The difficulties of a number of blocks with exponentially distributed solve times.
    fn simulate(start: u64, tries_per_ms: f64, blocks: usize, seed: u64) -> Vec<u64> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let (mut difficulty, mut time, mut before) = (start, 1_000_000u64, 996_000u64);
        (0..blocks)
            .map(|_| {
                difficulty = next_difficulty(difficulty, time, before, BLOCK_TIME);
                let uniform: f64 = rng.random_range(f64::MIN_POSITIVE..1.0);
                before = time;
                time += (-uniform.ln() * difficulty as f64 / tries_per_ms) as u64;
                difficulty
            })
            .collect()
    }

    fn mean(values: &[u64]) -> f64 {
        values.iter().map(|value| *value as f64).sum::<f64>() / values.len() as f64
    }

    #[test]
    fn difficulty_converges_to_the_hash_rate() {
        for seed in 0..20 {
            for start in [800, 80_000] {
                // With 2 tries per millisecond and 4 s per block the difficulty should be 8,000.
                let run = simulate(start, 2.0, 1_100, seed);
                let settled = mean(&run[100..]);
                assert!(
                    (6_800.0..9_200.0).contains(&settled),
                    "seed {seed}, from {start}: mean {settled}"
                );
                let early = mean(&run[60..90]);
                assert!(
                    (4_500.0..13_000.0).contains(&early),
                    "seed {seed}, from {start}: {early} after 60 blocks"
                );
            }
        }
    }

    #[test]
    fn small_difficulties_change() {
        let run = simulate(1, 2.0, 300, 7);
        assert!(mean(&run[200..]) > 5_000.0, "{run:?}");
        let down = simulate(50, 1.0 / 8_000.0, 300, 7);
        assert!(*down.last().unwrap() < 10, "{down:?}");
    }

    #[test]
    fn blocks_on_time_keep_the_difficulty() {
        for difficulty in [1, 2, 3, 15, 16, 8_000, u64::MAX] {
            assert_eq!(next_difficulty(difficulty, 14_000, 10_000, BLOCK_TIME), difficulty);
        }
    }

    #[test]
    fn change_of_one_block_is_limited() {
        for (time, before) in [(0, u64::MAX), (u64::MAX, 0), (0, 0), (u64::MAX, u64::MAX), (5, 1)] {
            for block_time in [0, 1, BLOCK_TIME, u64::MAX] {
                for difficulty in [0, 1, 1_000_000, u64::MAX / 2, u64::MAX] {
                    let next = next_difficulty(difficulty, time, before, block_time);
                    let (low, high) =
                        (u128::from(difficulty) * 16 / 21, u128::from(difficulty) * 16 / 9 + 2);
                    assert!(
                        next >= 1 && u128::from(next) + 2 >= low && u128::from(next) <= high,
                        "{difficulty} → {next}"
                    );
                }
            }
        }
        assert_eq!(next_difficulty(u64::MAX, 0, u64::MAX, BLOCK_TIME), u64::MAX);
    }

    #[test]
    fn negative_solve_time_raises_the_difficulty() {
        let ahead = next_difficulty(1_000_000, 10_000 + 6 * BLOCK_TIME, 10_000, BLOCK_TIME);
        let back =
            next_difficulty(ahead, 10_000 + 2 * BLOCK_TIME, 10_000 + 6 * BLOCK_TIME, BLOCK_TIME);
        assert!(ahead < 800_000 && back > 1_000_000, "{ahead} {back}");
    }

    #[test]
    fn target_is_inversely_proportional_to_the_difficulty() {
        let mut id = BlockId([0xff; 32]);
        assert!(meets(&id, 1) && meets(&id, 0) && !meets(&id, 2));
        id.0[0] = 0x7f;
        assert!(meets(&id, 2) && !meets(&id, 3));
        assert!(meets(&BlockId([0; 32]), u64::MAX));
        id = BlockId([0; 32]);
        id.0[7] = 2;
        assert!(!meets(&id, u64::MAX) && meets(&id, u64::MAX / 2));
    }

    #[test]
    fn drawn_tries_are_distributed_like_those_of_a_search() {
        const DRAWS: u64 = 20_000;
        for difficulty in [1, 2, 7, 1_000, (1 << 16) - 1, 1 << 16, 1 << 40] {
            let tries = || {
                (0..DRAWS).map(|draw| {
                    tries_until_found(difficulty, u64::MAX / DRAWS * draw + u64::MAX / DRAWS / 2)
                })
            };
            let mean = tries().sum::<u128>() as f64 / DRAWS as f64;
            assert!(
                (mean / difficulty as f64 - 1.0).abs() < 0.001,
                "{mean} tries at difficulty {difficulty}"
            );
            let longer =
                tries().filter(|tries| *tries > difficulty.into()).count() as f64 / DRAWS as f64;
            let expected = (1.0 - 1.0 / difficulty as f64).powf(difficulty as f64);
            assert!(
                (longer - expected).abs() < 0.001,
                "{longer} of the searches at difficulty {difficulty} take longer"
            );
        }
    }
}
