//! Mines on its own threads, at a limited number of tries per second.
//!
//! The node and the threads share a counter, the *generation*. It advances whenever the node sets a
//! job, and whenever a thread reports a block. A job is current only in the generation in which it
//! was set, so it yields at most one block, however many threads work on it.

use super::clock::Clock;
#[cfg(target_os = "linux")]
use super::limits::MINING_NICENESS;
use super::limits::{MINING_SLICE, MINING_STRIDE, MINING_TIME};
use super::pause_control::PauseControl;
use crate::chain::{Block, ChainSpec, MiningJob, Planner, PlotSource, Template};
use crate::proto::{Command, Failure, Input, Time};
use crate::util::{Rate, TokenBucket};
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvError, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

/// The miner's next job, or `None` to stop mining.
pub(super) type Job = Option<Box<MiningJob>>;

/// The miner's settings: its number of threads and its plot.
#[derive(Clone)]
pub(super) struct MinerOptions {
    /// The number of threads that search for proofs of work. They share the tries per second.
    pub threads: NonZeroUsize,
    /// The miner's plot, for proofs of space. Default: one in memory with the entries that the job
    /// names, up to 100,000.
    pub plot: Option<Arc<dyn PlotSource>>,
}

impl Default for MinerOptions {
    fn default() -> Self {
        Self { threads: NonZeroUsize::MIN, plot: None }
    }
}

/// A mining job that the miner's threads share.
struct Assignment {
    /// The value of the miner's generation counter while this job is current. A new job or a found
    /// block increments the counter.
    generation: u64,
    job: Box<MiningJob>,
    /// When the node handed out the job, and how long it had been paused in total by then.
    given: (Time, Duration),
    /// The block templates of the streams with proof of work. The first thread that needs them
    /// builds them.
    templates: OnceLock<Vec<Template>>,
}

/// The mining threads, which end when this is dropped.
pub(super) struct Miner {
    clock: Clock,
    pause: Arc<PauseControl>,
    threads: Vec<Sender<Option<Arc<Assignment>>>>,
    /// The generation counter, which identifies the current job. It is the number of jobs that were
    /// set plus the number of blocks that the mining threads have reported.
    generation: Arc<AtomicU64>,
    /// How many times the miner's job has been set.
    jobs_set: u64,
    /// How many blocks the node has received from the mining threads.
    blocks_received: u64,
    /// How many blocks the threads had reported when a job was last withdrawn. Any of those that
    /// the node has yet to receive is discarded.
    withdrawn_up_to: u64,
}

impl Miner {
    /// Starts the mining threads. They pass their results to `results`: one block for each job, and
    /// whether the plot can be used.
    pub(super) fn start(
        options: &MinerOptions,
        clock: &Clock,
        pause: &Arc<PauseControl>,
        results: impl Fn(Input) + Clone + Send + 'static,
    ) -> std::io::Result<Self> {
        let generation = Arc::<AtomicU64>::default();
        let count = options.threads.get();
        let start = |thread| {
            let (sender, jobs) = channel();
            let mut miner = MinerThread {
                clock: clock.clone(),
                pause: Arc::clone(pause),
                results: results.clone(),
                jobs,
                generation: Arc::clone(&generation),
                first_nonce: u64::MAX / count as u64 * thread as u64,
                thread: thread as u64,
                threads: count as u64,
                planner: Planner::with_plot(options.plot.clone()),
                paused: Duration::ZERO,
                stream: 0,
                plot_fails: false,
                speed: 0,
            };
            thread::Builder::new().name(format!("miner {thread}")).spawn(move || miner.run())?;
            Ok(sender)
        };
        let threads = (0..count).map(start).collect::<std::io::Result<_>>()?;
        Ok(Self {
            clock: clock.clone(),
            pause: Arc::clone(pause),
            threads,
            generation,
            jobs_set: 0,
            blocks_received: 0,
            withdrawn_up_to: 0,
        })
    }

    /// Replaces the current job.
    pub(super) fn set(&mut self, job: Job) {
        let generation = self.generation.fetch_add(1, Ordering::Relaxed) + 1;
        self.jobs_set += 1;
        let given = (self.clock.now(), self.pause.paused());
        let assignment = job
            .map(|job| Arc::new(Assignment { generation, job, given, templates: OnceLock::new() }));
        for thread in &self.threads {
            // Fails only if the thread has panicked.
            let _ = thread.send(assignment.clone());
        }
    }

    /// Ends the current job, and withdraws the blocks that are still on their way to the node.
    pub(super) fn withdraw(&mut self) {
        self.set(None);
        self.withdrawn_up_to = self.generation.load(Ordering::Relaxed) - self.jobs_set;
    }

    /// Counts a block that has arrived from the mining threads. Returns false if the block must be
    /// discarded because its job was withdrawn.
    pub(super) fn receive(&mut self) -> bool {
        self.blocks_received += 1;
        self.blocks_received > self.withdrawn_up_to
    }
}

/// Returns the token-bucket rate that limits a thread's hashing. A thread that falls behind can
/// catch up on a tenth of a second's worth of hashes, and skips the rest.
fn rate(tries_per_second: u64) -> Rate {
    let burst = if tries_per_second == 0 { 0 } else { tries_per_second / 10 + 2 };
    Rate { burst, count: tries_per_second, per: Duration::from_secs(1) }
}

struct MinerThread<R> {
    clock: Clock,
    pause: Arc<PauseControl>,
    results: R,
    jobs: Receiver<Option<Arc<Assignment>>>,
    generation: Arc<AtomicU64>,
    /// The nonce at which this thread begins, so that each thread searches its own range.
    first_nonce: u64,
    thread: u64,
    threads: u64,
    /// The planner of the miner's turns in streams without proof of work. Only the first thread
    /// uses it, because one is enough for waiting.
    planner: Planner,
    /// The node's total paused time that the planner has already accounted for.
    paused: Duration,
    /// The position of the stream that was mined last. Streams are mined round-robin, even when
    /// blocks are found faster than a round takes.
    stream: usize,
    /// Whether the plot could not be used for the last block.
    plot_fails: bool,
    /// The hash rate of the thread's last search, in tries per second.
    speed: u64,
}

/// How long a miner sleeps between two slices of work. All miners start with a new tip, so with
/// long slices many would find the next block of a fast stream at the same time.
fn slice(spec: &ChainSpec) -> Duration {
    let shortest = spec.streams().map(|(_, stream)| stream.block_time_ms).min().unwrap_or(0);
    Duration::from_millis(shortest / 20).clamp(MINING_SLICE.0, MINING_SLICE.1)
}

impl<R: Fn(Input)> MinerThread<R> {
    fn run(&mut self) {
        // Validation and the network have priority. If this fails, mining runs at normal priority.
        #[cfg(target_os = "linux")]
        let _ = rustix::process::nice(MINING_NICENESS);
        let mut tries = TokenBucket::default();
        let mut assignment: Option<Arc<Assignment>> = None;
        loop {
            let next = match &assignment {
                Some(current) => self.mine(current, &mut tries),
                None => {
                    self.planner.stop();
                    self.jobs.recv()
                }
            };
            let Ok(next) = next else { return };
            // Skip to the latest job if several have arrived.
            assignment = self.jobs.try_iter().last().unwrap_or(next);
        }
    }

    /// Mines a job until a block is found or a new job arrives, and returns the next job, if any.
    fn mine(
        &mut self,
        assignment: &Assignment,
        tries: &mut TokenBucket,
    ) -> Result<Option<Arc<Assignment>>, RecvError> {
        let job = &assignment.job;
        let mut header_time = self.clock.now();
        let build = |(number, _)| {
            Some(job.build_for(number, &job.spec.stream(number)?, header_time.as_millis()))
        };
        let templates =
            assignment.templates.get_or_init(|| job.searches().filter_map(build).collect());
        let mut turn = if self.thread == 0 { self.plan_turn(assignment) } else { None };

        let rate = rate(self.share_of_tries(job));
        if self.speed != rate.count {
            self.speed = rate.count;
            // The rate has changed, so start with an empty bucket. At a slow rate it would take
            // long to earn back what a fast one has used, and a full bucket might find a block at
            // once.
            *tries = TokenBucket::empty(&rate, header_time);
        }

        let slice = slice(&job.spec);
        let mut nonce = self.first_nonce;
        let mut sleep = Duration::ZERO;
        loop {
            // Sleep between two slices of work, unless a new job arrives.
            match self.jobs.recv_timeout(sleep) {
                Ok(next) => return Ok(next),
                Err(RecvTimeoutError::Disconnected) => return Err(RecvError),
                Err(RecvTimeoutError::Timeout) => {}
            }
            if self.generation.load(Ordering::Relaxed) != assignment.generation {
                // The job is over. Wait for the next one, which is on its way, or follows the block
                // that another thread has found.
                return self.jobs.recv();
            }

            let now = self.clock.now();
            let count =
                if templates.is_empty() { 0 } else { tries.take_up_to(MINING_STRIDE, &rate, now) };
            sleep = if count < MINING_STRIDE { slice } else { Duration::ZERO };
            if self.pause.is_suspended() {
                continue;
            }

            // Streams without proof of work: report the sealed block when its turn has come.
            if turn.is_some() && self.note_pauses(self.pause.paused()) {
                turn = self.next_turn(job);
            }
            if let Some((time, block)) = &turn {
                let wait = Duration::from_millis(time.saturating_sub(now.as_millis()));
                if wait.is_zero() {
                    self.report(assignment, block.clone());
                    return Ok(None);
                }
                sleep = sleep.min(wait);
            }

            // Streams with proof of work: spend the tries of this slice on the next one.
            if count == 0 {
                continue;
            }
            if now.since(header_time) >= MINING_TIME {
                header_time = now;
            }
            self.stream = (self.stream + 1) % templates.len();
            if let Some(block) =
                templates[self.stream].search_at(header_time.as_millis(), nonce, count)
            {
                self.report(assignment, block);
                return Ok(None);
            }
            nonce = nonce.wrapping_add(count);
        }
    }

    /// Starts the planner on a job, and returns the miner's first turn without proof of work.
    fn plan_turn(&mut self, assignment: &Assignment) -> Option<(u64, Block)> {
        let (given, paused) = assignment.given;
        self.note_pauses(paused);
        self.planner.start(&assignment.job, given.since(Time(0)));
        self.next_turn(&assignment.job)
    }

    /// Returns this thread's share of a job's tries per second.
    fn share_of_tries(&self, job: &MiningJob) -> u64 {
        let all = job.searches().map(|(_, rate)| rate).fold(0, u64::saturating_add);
        // The first threads share the remainder of the division.
        all / self.threads + u64::from(self.thread < all % self.threads)
    }

    /// Postpones the miner's turns by the time that the node was paused since the last call, and
    /// returns whether it was. `paused` is the node's total paused time.
    fn note_pauses(&mut self, paused: Duration) -> bool {
        let new = paused.saturating_sub(self.paused);
        self.paused += new;
        self.planner.postpone(new);
        !new.is_zero()
    }

    /// Returns the miner's next turn in the streams without proof of work: its time in Unix
    /// milliseconds, and the sealed block.
    fn next_turn(&mut self, job: &MiningJob) -> Option<(u64, Block)> {
        let (turn, error) = self.planner.turn(job);
        let error = error.map(|reason| format!("no block is mined with the plot: {reason}"));
        // Report every failure, and the first success after one.
        let has_failed_before = std::mem::replace(&mut self.plot_fails, error.is_some());
        if self.plot_fails || has_failed_before {
            (self.results)(Input::Command(Command::Report { part: Failure::MINING.into(), error }));
        }
        turn.and_then(|turn| Some((turn.time, self.planner.seal(job, turn.stream)?)))
    }

    /// Passes a mined block to the node, unless another thread found one first or the job has been
    /// replaced.
    fn report(&self, assignment: &Assignment, block: Block) {
        let own = assignment.generation;
        let claim =
            self.generation.compare_exchange(own, own + 1, Ordering::Relaxed, Ordering::Relaxed);
        if claim.is_ok() {
            (self.results)(Input::Mined(Arc::new(block)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::pause_control::RunMode;
    use super::*;
    use crate::chain::{AccountId, ChainSpec, Ledger, Plot, PlotEntry, SealKind};
    use crate::proto::Time;
    use std::assert_matches;

    const TIMEOUT: Duration = Duration::from_secs(20);

    fn job(difficulty: u64) -> Box<MiningJob> {
        let spec = Arc::new(ChainSpec { initial_difficulty: difficulty, ..ChainSpec::lab() });
        let job = Ledger::new(spec).mining_job(AccountId([1; 32]));
        Box::new(MiningJob { tries_per_second: u64::MAX, ..job })
    }

    fn miner(pause: Arc<PauseControl>) -> (Miner, Receiver<Arc<Block>>) {
        let (sender, receiver) = channel();
        let results = move |input| {
            if let Input::Mined(block) = input {
                let _ = sender.send(block);
            }
        };
        let options = MinerOptions { threads: NonZeroUsize::new(3).unwrap(), plot: None };
        (Miner::start(&options, &Clock::of_process(), &pause, results).unwrap(), receiver)
    }

    #[test]
    fn paused_node_does_not_mine() {
        let pause = Arc::<PauseControl>::default();
        let (mut miner, found) = miner(Arc::clone(&pause));
        pause.set(RunMode::Paused);
        miner.set(Some(job(10)));
        assert!(found.recv_timeout(Duration::from_millis(200)).is_err());
        pause.set(RunMode::Running);
        found.recv_timeout(TIMEOUT).unwrap();
    }

    #[test]
    fn miner_waits_for_a_new_job_after_a_block() {
        let (mut miner, found) = miner(Arc::default());
        miner.set(Some(job(1_000)));
        let block = found.recv_timeout(TIMEOUT).unwrap();
        assert_eq!((block.header.height, block.header.difficulty), (1, 1_000));
        assert!(found.recv_timeout(Duration::from_millis(200)).is_err());
        miner.set(Some(job(1_000)));
        found.recv_timeout(TIMEOUT).unwrap();
    }

    /// A node mines a block on request as fast as it can, and goes on at its own speed.
    #[test]
    fn slower_job_gets_no_tries_in_advance() {
        let (mut miner, found) = miner(Arc::default());
        miner.set(Some(job(1)));
        found.recv_timeout(TIMEOUT).unwrap();
        miner.set(Some(Box::new(MiningJob { tries_per_second: 1, ..*job(1) })));
        assert!(found.recv_timeout(Duration::from_millis(300)).is_err());
        found.recv_timeout(TIMEOUT).unwrap();
    }

    #[test]
    fn new_job_replaces_the_current_one() {
        let (mut miner, found) = miner(Arc::default());
        miner.set(Some(job(u64::MAX)));
        assert!(found.recv_timeout(Duration::from_millis(100)).is_err());
        miner.set(Some(job(10)));
        found.recv_timeout(TIMEOUT).unwrap();
        miner.set(Some(job(u64::MAX)));
        miner.set(None);
        drop(miner);
        // The thread has ended once its sender is dropped.
        assert_matches!(found.recv_timeout(TIMEOUT), Err(RecvTimeoutError::Disconnected));
    }

    #[test]
    fn damaged_plot_is_reported_until_it_works() {
        /// Has one entry, which can be damaged.
        struct OneEntry(AccountId, Arc<AtomicU64>);
        impl PlotSource for OneEntry {
            fn miner(&self) -> AccountId {
                self.0
            }
            fn closest(&self, challenge: u64) -> Result<Option<PlotEntry>, String> {
                let entry = Plot::new(self.0, 0..1).closest(challenge)?;
                Ok(entry.map(|entry| PlotEntry {
                    value: entry.value ^ self.1.load(Ordering::Relaxed),
                    ..entry
                }))
            }
        }
        let (sender, results) = channel();
        let sender = move |input| drop(sender.send(input));
        let damage = Arc::new(AtomicU64::new(1));
        let plot = Arc::new(OneEntry(AccountId([1; 32]), Arc::clone(&damage)));
        let options = MinerOptions { plot: Some(plot), ..MinerOptions::default() };
        let mut miner =
            Miner::start(&options, &Clock::of_process(), &Arc::default(), sender).unwrap();
        let job = Ledger::new(Arc::new(ChainSpec { seal: SealKind::Space, ..ChainSpec::lab() }))
            .mining_job(AccountId([1; 32]));
        let next_report = || loop {
            if let Input::Command(Command::Report { part, error }) =
                results.recv_timeout(TIMEOUT).unwrap()
            {
                assert_eq!(part, Failure::MINING);
                return error;
            }
        };
        miner.set(Some(Box::new(job.clone())));
        let error = next_report().unwrap();
        assert!(error.contains("a part of it is damaged"), "{error}");
        damage.store(0, Ordering::Relaxed);
        miner.set(Some(Box::new(job)));
        assert_eq!(next_report(), None);
    }

    /// Counts tries on a simulated clock, where each takes `cost`.
    fn tries(tries_per_second: u64, cost: Duration, seconds: u64) -> u64 {
        let rate = rate(tries_per_second);
        let mut tries = TokenBucket::default();
        let begin = Time(1_800_000_000_000_000);
        let (mut now, mut made) = (begin, 0);
        while now < begin + Duration::from_secs(seconds) {
            let count = tries.take_up_to(MINING_STRIDE, &rate, now);
            made += count;
            now = now
                + cost * u32::try_from(count).unwrap()
                + if count < MINING_STRIDE { MINING_SLICE.1 } else { Duration::ZERO };
        }
        made
    }

    #[test]
    fn tries_per_second_are_as_configured() {
        for rate in [0, 1, 7, 100, 2_000, 1_000_000] {
            let made = tries(rate, Duration::from_nanos(100), 100);
            let wanted = rate * 100;
            assert!(made.abs_diff(wanted) <= rate / 5 + 2, "{made} of {wanted}");
        }
        // A machine that is too slow makes as many as it can.
        let made = tries(u64::MAX, Duration::from_nanos(1_000), 1);
        assert!((900_000..=1_100_000).contains(&made), "{made}");
    }
}
