//! Mining: decides when to mine, and builds the block template.
//!
//! The driver does the hashing, with the seals in `chain`. A block that it finds is validated like
//! any other, and `relay` then announces it to peers.
//!
//! Ordinary mining runs at the configured speed, and waits for the network. Three kinds of block
//! are *urgent*, and are mined at full speed even if mining is off:
//!
//! 1. The block that a custom protocol requests, on a parent of its choice.
//! 2. The blocks that a user requests.
//! 3. A block that lowers the difficulty again, after the user's requests have raised it.
//!
//! A *renewal* rebuilds the template on the same parent, with newer transactions.

use super::block_requests::BlockRequests;
use super::context::Context;
use super::limits::{
    LOWERING_BLOCK_TIMES, MINED_KEPT, MINING_DELAY, REQUEST_ADJUSTMENT,
    REQUESTED_DIFFICULTY_PERCENT, REQUESTED_HASHES, TEMPLATE_RENEWAL, URGENT_MINING,
};
use super::report::ahead_of_clock;
use super::timers::Timer;
use super::{Event, Failure, Mining, Output, Time};
use crate::chain::limits::{MAX_FUTURE_MS, MEDIAN_SPAN};
use crate::chain::{Block, BlockId, Ledger, Mempool, MiningJob, SealKind};
use crate::small_set::SmallSet;
use std::time::Duration;

/// The state of the rest of the node that decides whether it should mine.
pub(super) struct Conditions {
    pub(super) has_peers: bool,
    pub(super) has_bootstrap: bool,
    /// Until when the node waits for the blocks of a heavier branch, if it does.
    pub(super) catching_up_until: Option<Time>,
    /// When the main chain's tip last changed.
    pub(super) tip_since: Time,
}

/// Tracks a rise in difficulty that blocks mined on request may have caused.
struct RaisedDifficulty {
    /// The difficulty before the first block was requested.
    usual: u64,
    /// Whether more blocks were requested than [`Miner::requests_at_once`] allows without raising
    /// the difficulty.
    has_excess_requests: bool,
    /// The height of the tip when a block was last requested.
    last_request_height: u64,
    /// Whether the difficulty has more than doubled because too many blocks were mined on request.
    is_high: bool,
    /// The height by which the difficulty has certainly readjusted to the speed of the miners.
    adjusted_height: u64,
}

impl RaisedDifficulty {
    /// Returns whether blocks mined on request no longer affect the difficulty, given the tip's
    /// `height` and the current `difficulty`.
    fn is_over(&self, height: u64, difficulty: u64) -> bool {
        if height >= self.adjusted_height {
            return true;
        }

        // The difficulty isn't judged while the timestamps of requested blocks alternately lower
        // and raise it.
        let is_settled = height >= self.last_request_height + MEDIAN_SPAN as u64;
        let limit = if self.is_high { self.usual.saturating_mul(3) / 2 } else { self.usual };
        is_settled && (!self.has_excess_requests || difficulty <= limit)
    }
}

/// The parent on which a protocol asks for a block to be built.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Parent {
    /// Build on whichever block is the tip at the time.
    Tip,
    Block(BlockId),
}

impl Parent {
    pub(super) fn id(self, ledger: &Ledger) -> BlockId {
        match self {
            Self::Tip => ledger.tip().id,
            Self::Block(id) => id,
        }
    }
}

#[derive(Default)]
pub(super) struct Miner {
    /// The parent of the block that a protocol has requested, which is mined before any other.
    pub(super) protocol_request: Option<Parent>,
    is_running: bool,
    /// The earliest time at which the mining template may be rebuilt with new transactions.
    earliest_renewal: Time,
    /// When [`Timer::Template`] is due to rebuild the mining template, if it lacks transactions.
    renewal: Option<Time>,
    /// When the block will be found, if the driver knows that; see
    /// [`Input::BlockDue`](super::Input::BlockDue).
    block_due: Option<Time>,
    /// When the node first tried to mine, which begins the wait for a first peer.
    started: Option<Time>,
    /// The blocks that the user has requested.
    pub(super) user_requests: BlockRequests,
    raised: Option<RaisedDifficulty>,
    /// The blocks mined by this node for which no [`Event::BlockMined`] has been emitted yet.
    unreported: SmallSet<BlockId>,
}

impl Miner {
    /// Starts mining. A node with bootstrap addresses first waits for a peer for a while, so that
    /// it does not fork off from an old tip.
    pub(super) fn start(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        conditions: &Conditions,
    ) {
        self.started.get_or_insert(cx.now);
        if !self.is_running {
            self.update(cx, ledger, mempool, conditions);
        }
    }

    /// Mines one block as fast as possible.
    pub(super) fn mine_block(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        conditions: &Conditions,
    ) {
        if ledger.spec().seal != SealKind::Work {
            return cx.warn(
                "a block cannot be mined on request: on this chain it takes time, not hashes"
                    .to_owned(),
            );
        }
        self.user_requests.add();
        let height = ledger.tip().height;

        let waiting = self.user_requests.waiting();
        let is_too_much = self.requests_at_once(ledger, cx.clock(), waiting) < waiting;

        let new = RaisedDifficulty {
            usual: ledger.difficulty(),
            has_excess_requests: false,
            is_high: false,
            last_request_height: height,
            adjusted_height: height,
        };
        let raised = self.raised.get_or_insert(new);
        raised.has_excess_requests |= is_too_much;
        raised.last_request_height = height;
        raised.adjusted_height = raised.adjusted_height.max(height) + REQUEST_ADJUSTMENT;
        self.update(cx, ledger, mempool, conditions);
    }

    /// Returns how many requested blocks, up to `count`, can be mined back to back without raising
    /// the difficulty noticeably. `now` is in Unix milliseconds.
    pub(super) fn requests_at_once(&self, ledger: &Ledger, now: u64, count: u32) -> u32 {
        let usual = self.usual_difficulty(ledger);
        let highest = (usual.saturating_mul(REQUESTED_DIFFICULTY_PERCENT) / 100)
            .max(usual.saturating_add(REQUESTED_HASHES));
        ledger.requests_without_exceeding(highest, usual, now, count)
    }

    /// Returns the difficulty as it was before any blocks mined on request raised it.
    fn usual_difficulty(&self, ledger: &Ledger) -> u64 {
        self.raised.as_ref().map_or_else(|| ledger.difficulty(), |raised| raised.usual)
    }

    /// Returns how long until this node mines a block at full speed to bring the difficulty back
    /// down, or `None` unless requested blocks have raised it. At the usual speed, the search could
    /// take hours.
    fn time_to_lower_difficulty(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        conditions: &Conditions,
    ) -> Option<Duration> {
        let raised = self.raised.as_mut()?;
        let height = ledger.tip().height;
        let difficulty = ledger.difficulty();
        if self.user_requests.waiting() > 0 {
            raised.last_request_height = height;
        }

        // Only a doubling counts as high, because the difficulty varies by a sixth without
        // requests.
        if raised.has_excess_requests && difficulty > raised.usual.saturating_mul(2) {
            raised.is_high = true;
        }
        if raised.is_over(height, difficulty) {
            self.raised = None;
        }
        if !self.raised.as_ref().is_some_and(|raised| raised.is_high) {
            cx.report(Failure::DIFFICULTY.into(), None);
            return None;
        }

        let interval =
            Duration::from_millis(ledger.spec().block_time_ms.saturating_mul(LOWERING_BLOCK_TIMES));
        let seconds = interval.as_secs();
        let problem = format!(
            "blocks on request have raised the difficulty: until it is back, there may be only one \
             block every {seconds} s. Wait before you request more, or start more miners"
        );
        cx.report(Failure::DIFFICULTY.into(), Some(problem));
        Some(interval.saturating_sub(cx.now.since(conditions.tip_since)))
    }

    /// Restarts mining on the new tip after the main chain has changed.
    pub(super) fn on_new_tip(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        conditions: &Conditions,
    ) {
        self.user_requests.on_new_tip(ledger);
        self.update(cx, ledger, mempool, conditions);
    }

    /// Makes a new template for the current tip, or stops mining.
    pub(super) fn update(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        conditions: &Conditions,
    ) {
        // If the driver announces when blocks are due, as the simulation does, transactions are
        // selected only shortly before. Most simulated miners lose the race, and never need any.
        self.make_template(cx, ledger, mempool, conditions, self.block_due.is_none());
    }

    /// Makes a template with the best transactions, when [`Timer::Template`] is due.
    pub(super) fn renew_template(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        conditions: &Conditions,
    ) {
        self.make_template(cx, ledger, mempool, conditions, true);
    }

    fn make_template(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        conditions: &Conditions,
        with_transactions: bool,
    ) {
        self.cancel_renewal(cx);
        let wait = self.time_to_lower_difficulty(cx, ledger, conditions);
        if let Some(wait) = wait
            && !wait.is_zero()
        {
            cx.set_timer(wait, Timer::Mine);
        }

        let lowers_difficulty = wait == Some(Duration::ZERO);
        let is_urgent = self.protocol_request.is_some()
            || self.user_requests.waiting() > 0
            || lowers_difficulty;
        let mining = if is_urgent { Some(URGENT_MINING) } else { cx.config.mining };
        let Some(mining) = mining else { return self.stop(cx) };
        if cx.stopping {
            return self.stop(cx);
        }

        let waits_for_network = self.wait_for_network(cx, conditions);
        if waits_for_network && !is_urgent {
            return self.stop(cx);
        }

        let mut job = self.empty_job(cx, ledger, mining, lowers_difficulty);
        if let Some(ahead) = ahead_of_clock(cx, job.earliest_time) {
            cx.set_timer(ahead.saturating_sub(Duration::from_millis(MAX_FUTURE_MS)), Timer::Mine);
            return self.stop(cx);
        }

        self.is_running = true;
        self.earliest_renewal = cx.now;
        if with_transactions {
            job.transactions = mempool.best(ledger.spec().most_transactions());
            self.earliest_renewal = cx.now + TEMPLATE_RENEWAL;
        } else if !mempool.is_empty() {
            self.schedule_renewal(cx);
        }
        cx.event(Event::Mining {
            height: job.parent.height.saturating_add(1),
            difficulty: job.difficulty(0),
        });
        cx.out.push(Output::Mine(Some(Box::new(job))));
    }

    /// Returns whether ordinary mining has to wait, for a heavier branch or for the first peer, and
    /// sets the timers that end the wait.
    fn wait_for_network(&self, cx: &mut Context, conditions: &Conditions) -> bool {
        if let Some(until) = conditions.catching_up_until {
            // The timer resumes mining if no more bodies arrive.
            cx.timers.set(until, Timer::Mine);
        }

        let has_waited = self.started.is_some_and(|started| cx.now.since(started) >= MINING_DELAY);
        let waits_for_peer = !conditions.has_peers && conditions.has_bootstrap && !has_waited;
        if waits_for_peer && let Some(started) = self.started {
            cx.timers.set(started + MINING_DELAY, Timer::Mine);
        }

        conditions.catching_up_until.is_some() || waits_for_peer
    }

    /// Builds the mining job for the next block, without transactions. A protocol's request comes
    /// first, then a user's, and then a block that lowers the difficulty.
    fn empty_job(
        &self,
        cx: &Context,
        ledger: &Ledger,
        mining: Mining,
        lowers_difficulty: bool,
    ) -> MiningJob {
        let miner = cx.id.account();
        let mut job = if let Some(parent) = self.protocol_request
            && let Some(job) = ledger.requested_mining_job_on(&parent.id(ledger), miner, cx.clock())
        {
            job
        } else if self.user_requests.waiting() > 0 {
            ledger.requested_mining_job(miner, self.usual_difficulty(ledger), cx.clock())
        } else if lowers_difficulty {
            ledger.lowering_mining_job(miner, cx.clock(), LOWERING_BLOCK_TIMES)
        } else {
            ledger.mining_job(miner)
        };

        job.clock_skew = job.clock_skew.saturating_add(cx.clock_skew);
        job.tries_per_second = mining.tries_per_second;
        // An urgent block is searched faster, but with the configured plot.
        if let Some(configured) = cx.config.mining {
            job.plot_entries = configured.plot_entries(cx.config.plot_divisor);
        }
        job
    }

    pub(super) fn stop(&mut self, cx: &mut Context) {
        if std::mem::take(&mut self.is_running) {
            cx.out.push(Output::Mine(None));
        }
    }

    /// Postpones the miner's deadlines by `pause`, a time during which the node wasn't running.
    pub(super) fn extend_deadlines(&mut self, pause: Duration) {
        self.renewal = self.renewal.map(|time| time + pause);
        self.block_due = self.block_due.map(|time| time + pause);
    }

    /// Schedules a new mining template after transactions have arrived, limiting how often it is
    /// rebuilt.
    pub(super) fn on_new_transactions(&mut self, cx: &mut Context) {
        if self.is_running && self.renewal.is_none() {
            self.schedule_renewal(cx);
        }
    }

    /// Records that the driver will find the current template's block at `due`, so that
    /// transactions are selected only shortly before.
    pub(super) fn on_block_due(&mut self, cx: &mut Context, due: Time) {
        self.block_due = Some(due);
        if self.renewal.is_some() {
            self.schedule_renewal(cx);
        }
    }

    fn schedule_renewal(&mut self, cx: &mut Context) {
        self.cancel_renewal(cx);

        // If the block's time is known, the renewal comes half an interval before it. The template
        // is then as old as a regularly renewed one is on average.
        let delay = match self.block_due {
            Some(due) => due.since(cx.now + TEMPLATE_RENEWAL / 2),
            None => Duration::ZERO,
        };
        let renewal = (cx.now + delay).max(self.earliest_renewal);
        self.renewal = Some(renewal);
        cx.timers.set(renewal, Timer::Template);
    }

    fn cancel_renewal(&mut self, cx: &mut Context) {
        if let Some(time) = self.renewal.take() {
            cx.timers.cancel(time, Timer::Template);
        }
    }

    pub(super) fn on_timer(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        conditions: &Conditions,
    ) {
        let lowers_difficulty =
            self.time_to_lower_difficulty(cx, ledger, conditions) == Some(Duration::ZERO);
        if !self.is_running || lowers_difficulty {
            self.update(cx, ledger, mempool, conditions);
        }
    }

    /// Returns whether a protocol has requested a block on `parent`.
    pub(super) fn is_requested(&self, ledger: &Ledger, parent: &BlockId) -> bool {
        self.protocol_request.is_some_and(|requested| requested.id(ledger) == *parent)
    }

    /// Remembers a block that this node mined or a user submitted, to report it once it joins the
    /// main chain. Blocks far below the tip are forgotten.
    pub(super) fn note_mined(&mut self, ledger: &Ledger, id: BlockId) {
        let tip = ledger.tip().height;
        self.unreported
            .retain(|id| ledger.header(id).is_some_and(|header| header.height + MINED_KEPT >= tip));
        // A block that the ledger already has isn't reported again. Two requests in one millisecond
        // can give the same block.
        if ledger.body(&id).is_none() {
            self.unreported.insert(id);
        }
    }

    /// Emits [`Event::BlockMined`] if this node mined `block` and hasn't reported it yet, and
    /// returns whether it did. Called when a block joins the main chain, or is validated for a
    /// protocol.
    pub(super) fn report_own(&mut self, cx: &mut Context, ledger: &Ledger, block: &Block) -> bool {
        let id = ledger.id_of(&block.header);
        let is_own = self.unreported.remove(&id);
        if is_own {
            cx.event(Event::block_mined(ledger.spec(), block));
        }
        is_own
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::context::Context;
    use crate::proto::testing::context;
    use crate::proto::{Config, Mining};
    use crate::testing::chain::{Builder, easy_spec, pay};
    use std::time::Duration;

    const READY: Conditions = Conditions {
        has_peers: true,
        has_bootstrap: true,
        catching_up_until: None,
        tip_since: Time(0),
    };

    fn fixture() -> (Context, Ledger, Mempool, Miner) {
        let ledger = Ledger::new(easy_spec());
        let mempool = Mempool::new(ledger.state().clone());
        let config = Config { mining: Some(Mining { tries_per_second: 1 }), ..Config::default() };
        (context(config), ledger, mempool, Miner::default())
    }

    /// Whether the last output starts a job, and with how many transactions; `None` if it stops
    /// mining or nothing happened.
    fn job(cx: &mut Context) -> Option<usize> {
        let mut jobs = cx
            .out
            .drain(..)
            .filter_map(|output| if let Output::Mine(job) = output { Some(job) } else { None });
        jobs.next_back().flatten().map(|job| job.transactions.len())
    }

    #[test]
    fn node_with_bootstrap_addresses_waits_for_a_peer() {
        let (mut cx, ledger, mut mempool, mut miner) = fixture();
        let alone = Conditions { has_peers: false, ..READY };
        miner.start(&mut cx, &ledger, &mut mempool, &alone);
        assert_eq!(job(&mut cx), None);
        cx.now = cx.now + MINING_DELAY;
        assert_eq!(cx.timers.pop_due(cx.now), Some(Timer::Mine));
        miner.on_timer(&mut cx, &ledger, &mut mempool, &alone);
        assert_eq!(job(&mut cx), Some(0), "it mines alone in the end");
        // A node that is not configured with others does not wait.
        let mut miner = Miner::default();
        miner.start(&mut cx, &ledger, &mut mempool, &Conditions { has_bootstrap: false, ..alone });
        assert_eq!(job(&mut cx), Some(0));
    }

    #[test]
    fn node_that_is_told_to_mine_just_after_its_start_also_ends_its_wait() {
        let (mut cx, ledger, mut mempool, mut miner) = fixture();
        let alone = Conditions { has_peers: false, ..READY };
        let mining = cx.config.mining.take();
        miner.start(&mut cx, &ledger, &mut mempool, &alone);

        cx.now = cx.now + MINING_DELAY / 2;
        cx.config.mining = mining;
        miner.update(&mut cx, &ledger, &mut mempool, &alone);
        assert_eq!(job(&mut cx), None);

        cx.now = cx.now + MINING_DELAY / 2;
        assert_eq!(cx.timers.pop_due(cx.now), Some(Timer::Mine));
        miner.on_timer(&mut cx, &ledger, &mut mempool, &alone);
        assert_eq!(job(&mut cx), Some(0));
    }

    #[test]
    fn node_that_catches_up_does_not_mine() {
        let (mut cx, ledger, mut mempool, mut miner) = fixture();
        miner.start(&mut cx, &ledger, &mut mempool, &READY);
        assert_eq!(job(&mut cx), Some(0));
        let until = cx.now + Duration::from_secs(10);
        miner.update(
            &mut cx,
            &ledger,
            &mut mempool,
            &Conditions { catching_up_until: Some(until), ..READY },
        );
        assert!(matches!(cx.out.last(), Some(Output::Mine(None))));
        assert_eq!(
            cx.timers.pop_due(until),
            Some(Timer::Mine),
            "it continues if no more blocks arrive"
        );
    }

    #[test]
    fn template_is_renewed_at_most_once_per_second() {
        let (mut cx, ledger, mut mempool, mut miner) = fixture();
        miner.start(&mut cx, &ledger, &mut mempool, &Conditions { has_bootstrap: false, ..READY });
        let started = cx.now;
        assert_eq!(job(&mut cx), Some(0));
        for nonce in 0..5 {
            mempool.insert(pay(0, nonce, 1, 1), 0).unwrap();
            miner.on_new_transactions(&mut cx);
        }
        assert_eq!(cx.timers.pop_due(started + TEMPLATE_RENEWAL / 2), None);
        cx.now = started + TEMPLATE_RENEWAL;
        assert_eq!(cx.timers.pop_due(cx.now), Some(Timer::Template));
        miner.renew_template(&mut cx, &ledger, &mut mempool, &READY);
        assert_eq!(job(&mut cx), Some(5));
        assert_eq!(cx.timers.next(), Time::MAX, "nothing is new");
    }

    #[test]
    fn transactions_are_selected_only_shortly_before_a_block_that_is_due() {
        let (mut cx, ledger, mut mempool, mut miner) = fixture();
        miner.start(&mut cx, &ledger, &mut mempool, &Conditions { has_bootstrap: false, ..READY });
        let (late, soon) = (cx.now + TEMPLATE_RENEWAL * 60, cx.now + TEMPLATE_RENEWAL * 5);
        miner.on_block_due(&mut cx, late);
        mempool.insert(pay(0, 0, 1, 1), 0).unwrap();
        miner.on_new_transactions(&mut cx);
        assert_eq!(late.since(cx.timers.next()), TEMPLATE_RENEWAL / 2);
        // A new tip.
        miner.update(&mut cx, &ledger, &mut mempool, &READY);
        assert_eq!(job(&mut cx), Some(0));
        miner.on_block_due(&mut cx, soon);
        cx.now = cx.timers.next();
        assert_eq!(
            (soon.since(cx.now), cx.timers.pop_due(cx.now)),
            (TEMPLATE_RENEWAL / 2, Some(Timer::Template))
        );
        miner.renew_template(&mut cx, &ledger, &mut mempool, &READY);
        assert_eq!((job(&mut cx), cx.timers.next()), (Some(1), Time::MAX));
    }

    #[test]
    fn only_blocks_of_this_node_are_reported_as_mined() {
        let (mut cx, ledger, _, mut miner) = fixture();
        let mut builder = Builder::new(easy_spec());
        let (own, other) = (builder.mine(vec![pay(0, 0, 5, 3)], 1), builder.mine(Vec::new(), 2));
        miner.note_mined(&ledger, own.id());
        for block in [&own, &other, &own] {
            miner.report_own(&mut cx, &ledger, block);
        }
        let [Output::Event(Event::BlockMined { id, reward, .. })] = &cx.out[..] else {
            panic!("{} outputs", cx.out.len())
        };
        assert_eq!((*id, *reward), (own.id(), ledger.spec().reward + 3));
    }

    #[test]
    fn single_block_is_mined_whether_the_node_mines_or_not() {
        let (mut cx, ledger, mut mempool, mut miner) = fixture();
        cx.config.mining = None;
        miner.start(&mut cx, &ledger, &mut mempool, &READY);
        assert_eq!(job(&mut cx), None);
        let alone = Conditions { has_peers: false, ..READY };
        miner.mine_block(&mut cx, &ledger, &mut mempool, &alone);
        let speed = |cx: &Context| match cx.out.last() {
            Some(Output::Mine(Some(job))) => job.tries_per_second,
            _ => 0,
        };
        assert_eq!(speed(&cx), URGENT_MINING.tries_per_second);
        miner.user_requests.on_found(ledger.tip().id);
        miner.update(&mut cx, &ledger, &mut mempool, &READY);
        assert!(matches!(cx.out.last(), Some(Output::Mine(None))), "it stops again");
    }
}
