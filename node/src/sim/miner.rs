//! A simulated miner. It first works out when it will find its block, and builds and seals that
//! block only then.
//!
//! In a large network, nearly every job is replaced before it yields a block, so these jobs cost
//! next to nothing. The wait for a proof of space or for the lottery does not depend on the block's
//! content. For a proof of work, the miner draws the number of tries from their geometric
//! distribution. The search has no memory, so that number stays valid when the transactions change.
//! The proof itself is real: the miner whose time has come searches for it, in no virtual time.
//!
//! That search takes about as many hashes as all miners together try in one block time. Fewer tries
//! per second make a run faster, but too few make the difficulty adjust in coarse steps.

use crate::chain::{Block, MiningJob, Planner, SealKind, seal};
use crate::proto::Time;
use crate::util::derived_seed;
use rand::rngs::ChaCha8Rng;
use rand::{Rng, RngExt, SeedableRng};
use std::time::Duration;

const MICROS_PER_SECOND: u128 = 1_000_000;

/// When a miner finds its next block, and the number of that block's stream.
type Turn = (Time, u8);

pub(super) struct Miner {
    task: Option<Task>,
    planner: Planner,
    random: ChaCha8Rng,
}

struct Task {
    job: Box<MiningJob>,
    /// When the miner first finds a block in any stream with proof of work.
    search: Option<Turn>,
    /// When the miner's first turn comes in the streams without proof of work.
    wait: Option<Turn>,
}

impl Task {
    fn turn(&self) -> Option<Turn> {
        self.search.into_iter().chain(self.wait).min()
    }
}

impl Miner {
    /// Creates the miner of the node with this index, with its own random numbers.
    pub(super) fn new(seed: u64, index: usize) -> Self {
        // The tag keeps these random numbers apart from others that derive from the same seed.
        let seed = derived_seed(seed ^ u64::from_le_bytes(*b"miners  "), index as u64);
        Self { task: None, planner: Planner::default(), random: ChaCha8Rng::seed_from_u64(seed) }
    }

    /// When the next block is found; [`Time::MAX`] for never.
    pub(super) fn due(&self) -> Time {
        self.task.as_ref().and_then(Task::turn).map_or(Time::MAX, |(time, _)| time)
    }

    /// Starts a mining job. If it has the same parent, hash rate and difficulties as the previous
    /// job, the time at which its proof of work is found stays the same.
    pub(super) fn start(&mut self, job: Box<MiningJob>, now: Time) {
        self.planner.start(&job, now.since(Time(0)));
        let previous = self.task.take().filter(|task| task.job.parent_id == job.parent_id);
        let has_same_odds = |task: &Task| {
            task.job.tries_per_second == job.tries_per_second
                && task.job.difficulties == job.difficulties
        };
        let search = previous
            .filter(has_same_odds)
            .map_or_else(|| self.draw_search(&job, now), |task| task.search);
        // The planner's error is ignored, because a plot in memory cannot fail.
        let wait = self
            .planner
            .turn(&job)
            .0
            .map(|turn| (Time::from_millis(turn.time).max(now), turn.stream));
        self.task = Some(Task { job, search, wait });
    }

    pub(super) fn stop(&mut self) {
        self.task = None;
        self.planner.stop();
    }

    /// Delays the miner's next block by the length of a pause, during which it did not run.
    pub(super) fn postpone(&mut self, pause: Duration) {
        self.planner.postpone(pause);
        let Some(Task { search, wait, .. }) = &mut self.task else { return };
        for time in [search, wait].into_iter().flatten().map(|(time, _)| time) {
            *time = *time + pause;
        }
    }

    /// Builds and seals the block that is [due](Self::due), which ends the job.
    pub(super) fn finish(&mut self) -> Option<Block> {
        let task = self.task.take()?;
        let (now, number) = task.turn()?;
        let stream = task.job.spec.stream(number)?;
        let block = match stream.seal {
            SealKind::Work => {
                task.job.build_for(number, &stream, now.as_millis()).search(0, u64::MAX)
            }
            SealKind::Space | SealKind::Clock => self.planner.seal(&task.job, number),
        };
        self.planner.stop();
        block
    }

    fn draw_search(&mut self, job: &MiningJob, now: Time) -> Option<Turn> {
        let turn = |(number, rate): (u8, u64)| {
            let tries = seal::tries_until_found(job.difficulty(number), self.random.next_u64());
            // Each miner starts at a random point within a try. Otherwise miners that begin
            // together would make all their tries at the same moments.
            let head_start = u128::from(self.random.random_range(0..MICROS_PER_SECOND as u64));
            let micros = (tries * MICROS_PER_SECOND - head_start).div_ceil(rate.into());
            (now + Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX)), number)
        };
        job.searches().map(turn).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{ChainSpec, Ledger, Transaction};
    use crate::testing::chain::{easy_spec, pay};
    use std::sync::Arc;

    const SECOND: Duration = Duration::from_secs(1);

    /// A ledger whose only miner finds a block every 100 s, with one try a second.
    fn ledger(seal: SealKind) -> (Ledger, Time) {
        let initial_difficulty = if seal == SealKind::Work { 100 } else { 1 };
        let spec = ChainSpec {
            seal,
            initial_difficulty,
            block_time_ms: 100_000,
            ..(*easy_spec()).clone()
        };
        let start = Time::from_millis(spec.genesis_time) + SECOND;
        (Ledger::new(Arc::new(spec)), start)
    }

    fn job(ledger: &Ledger, transactions: Vec<Transaction>) -> Box<MiningJob> {
        Box::new(MiningJob {
            transactions,
            tries_per_second: 1,
            plot_entries: 1,
            ..ledger.mining_job(pay(1, 0, 1, 1).transfer.from)
        })
    }

    #[test]
    fn new_transactions_change_the_block_but_not_its_time() {
        for seal in [SealKind::Work, SealKind::Space, SealKind::Clock] {
            let ((mut ledger, start), mut miner) = (ledger(seal), Miner::new(7, 0));
            miner.start(job(&ledger, Vec::new()), start);
            let due = miner.due();
            miner.start(job(&ledger, vec![pay(0, 0, 1, 1)]), start + due.since(start) / 2);
            assert_eq!(miner.due(), due, "{seal:?}");
            miner.postpone(SECOND);
            let block = miner.finish().unwrap();
            assert_eq!(
                (block.header.time, &block.transactions[..]),
                ((due + SECOND).as_millis(), &[pay(0, 0, 1, 1)][..])
            );
            assert!(block.body_matches() && miner.due() == Time::MAX);
            assert_eq!(ledger.insert_header(&block.header, block.header.time), Ok(()), "{seal:?}");
        }
    }

    #[test]
    fn search_takes_the_difficulty_over_the_hash_rate_on_average() {
        let (ledger, start) = ledger(SealKind::Work);
        let mut miner = Miner::new(7, 0);
        // Each speed replaces the search before it.
        let mut seconds = |tries_per_second| {
            miner.start(
                Box::new(MiningJob { tries_per_second, ..*job(&ledger, Vec::new()) }),
                start,
            );
            miner.due().since(start).as_secs_f64()
        };
        let (slow, fast) =
            (0..4_000).fold((0.0, 0.0), |(slow, fast), _| (slow + seconds(1), fast + seconds(50)));
        assert!(
            (slow / 4_000.0 - 100.0).abs() < 5.0 && (fast / 4_000.0 - 2.0).abs() < 0.1,
            "{slow} {fast}"
        );
    }
}
