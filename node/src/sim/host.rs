//! One machine: its node, its store, its miner.

use super::connections::ConnectionEnd;
use super::downlink::Downlink;
use super::mailbox::Mailbox;
use super::queue::{Numbers, Queue, RemoteEvent, SimEvent};
use super::worker::Worker;
use super::world::World;
use crate::chain::{Block, BlockId, KeyPair, Ledger, MiningJob, PaymentChanges, Plot, SealKind, Template};
use crate::proto::{
    Bandwidth, BehaviorWrapper, Command, Config, ConnectionId, Counters, Input, NodeBehavior, Pacer, State, Time,
};
use crate::small_map::SmallMap;
use crate::store::{SavedAddresses, Store, StoreError};
use crate::util::derived_seed;
use std::hash::{DefaultHasher, Hash};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

/// How far ahead of virtual time a miner searches. Tries for a template that is replaced in the meantime are wasted.
const MINING_SLICE: Duration = Duration::from_millis(50);
const MICROS_PER_SECOND: u128 = 1_000_000;

/// The work on a mining job: a search in each stream with proof of work, and the wait for the others.
struct Mining {
    job: u64,
    parent: BlockId,
    /// When the miner began with this parent.
    began: Time,
    searches: Vec<Search>,
    /// The first block for which the miner only has to wait, and when its turn comes.
    turn: Option<(Time, Block)>,
    found: Option<Block>,
}

impl Mining {
    fn new(number: u64, job: &MiningJob, plot: Option<&Plot>, began: Time) -> Self {
        let templates = job.build_all(began.as_millis());
        let turns = templates.iter().filter_map(|template| template.wait(plot.map(|plot| plot as _)).ok().flatten());
        let turn = turns.min_by_key(|(time, _)| *time).map(|(time, block)| (Time(time.saturating_mul(1_000)), block));
        let templates: Vec<_> = templates.into_iter().filter(Template::needs_work).collect();
        let rate = job.tries_per_second / templates.len().max(1) as u64;
        let searches = templates.into_iter().map(|template| Search::new(template, rate)).collect();
        Self { job: number, parent: job.parent_id, began, searches, turn, found: None }
    }

    /// Continues all searches up to the first block that is found, or for a slice. Returns the time of the next call.
    fn advance(&mut self, now: Time) -> Time {
        let mut next = (Time::MAX, None);
        if let Some((time, block)) = &self.turn {
            next = ((*time).max(now), Some(block.clone()));
        }
        for search in &mut self.searches {
            let result = search.advance(now);
            if result.0 < next.0 {
                next = result;
            }
        }
        self.found = next.1;
        next.0
    }

    /// The miner did not run for this long.
    fn postpone(&mut self, pause: Duration) {
        self.began = self.began + pause;
        if let Some((time, block)) = &mut self.turn {
            *time = *time + pause;
            block.header.time = block.header.time.saturating_add(pause.as_millis() as u64);
            self.found = None;
        }
    }
}

/// A search for a proof of work. Tries are numbered from the Unix epoch, and a try's number is its nonce.
struct Search {
    template: Template,
    rate: u64,
    /// Offset of the tries within their interval, in millionths. Without it, miners that start on a block at the same time
    /// would make each try at the same time.
    phase: u64,
}

impl Search {
    fn new(template: Template, rate: u64) -> Self {
        // Any uniformly distributed number that differs between miners and jobs will do.
        let id = template.block.id();
        let phase = id.0.iter().fold(0, |number, byte| (number << 8 | u64::from(*byte)) % 1_000_000);
        Self { template, rate: rate.max(1), phase }
    }

    /// The time of a try.
    fn time_of(&self, nonce: u64) -> Time {
        let micros = (u128::from(nonce) * MICROS_PER_SECOND + u128::from(self.phase)) / u128::from(self.rate);
        Time(u64::try_from(micros).unwrap_or(u64::MAX))
    }

    /// The first try after `now`.
    fn next_try(&self, now: Time) -> u64 {
        let tries = (u128::from(now.0) + 1) * u128::from(self.rate);
        u64::try_from(tries.saturating_sub(u128::from(self.phase)).div_ceil(MICROS_PER_SECOND)).unwrap_or(u64::MAX)
    }

    /// Makes the tries after `now`, at least one, up to the first that finds a block. Returns the time of the last.
    fn advance(&mut self, now: Time) -> (Time, Option<Block>) {
        let first = self.next_try(now);
        let count = self.next_try(now + MINING_SLICE).saturating_sub(first).max(1);
        self.template.set_time(self.time_of(first).as_millis());
        match self.template.search(first, count) {
            Some(block) => (self.time_of(block.header.seal.number()), Some(block)),
            None => (self.time_of(first + count - 1).max(now + MINING_SLICE), None),
        }
    }
}

/// What a node needs to process an event.
pub(super) struct Context<'a> {
    pub(super) now: Time,
    pub(super) world: &'a World,
    pub(super) worker: &'a mut Worker,
    pub(super) mailbox: &'a mut Mailbox,
}

pub(super) struct Host {
    pub(super) index: usize,
    pub(super) node: Option<Box<dyn NodeBehavior>>,
    /// Wraps the node to make it misbehave.
    pub(super) wrap: Option<BehaviorWrapper>,
    pub(super) store: Box<dyn Store>,
    /// The payments of batches that the store has refused.
    pub(super) unstored: Option<Box<PaymentChanges>>,
    /// The saved address book, which survives restarts.
    pub(super) addresses: Option<Box<SavedAddresses>>,
    /// Boxed like other large fields that are rarely used, so that the others share few cache lines.
    pub(super) config: Box<Config>,
    keys: Box<KeyPair>,
    starts: u64,
    queue: Queue,
    event_numbers: Numbers,
    /// When the node needs [`Input::Deadline`].
    deadline: Time,
    pub(super) connections: SmallMap<ConnectionId, ConnectionEnd>,
    pub(super) connection_numbers: Numbers,
    /// Addresses of unanswered dials.
    pub(super) dials: SmallMap<ConnectionId, SocketAddr>,
    /// The bandwidth for all peers; `None` if there is no limit, not even for one peer.
    pub(super) uplink: Option<Box<Pacer>>,
    /// The line on which the node receives, if its bandwidth is limited.
    pub(super) downlink: Option<Box<Downlink>>,
    /// Long messages are sent to one peer after the other.
    pub(super) sequential_uploads: bool,
    /// The connection with the current one.
    pub(super) uploading: Option<ConnectionId>,
    /// When the peers that wait for theirs were last notified.
    pub(super) notified: Time,
    mining: Option<Box<Mining>>,
    /// The miner's plot, on a chain with proofs of space.
    plot: Option<Box<Plot>>,
    jobs: u64,
    /// Whether writes to the store fail.
    pub(super) disk_full: bool,
    paused_since: Option<Time>,
    /// Inputs that wait while it is paused, in order.
    backlog: Vec<Input>,
    /// Number of delivered messages.
    pub(super) delivered: u64,
    /// The hash of everything sent, delivered, started and killed, with its time and in order.
    pub(super) trace: DefaultHasher,
}

impl Host {
    pub(super) fn new(index: usize, config: Config, keys: KeyPair, store: Box<dyn Store>) -> Self {
        Self {
            index,
            node: None,
            wrap: None,
            store,
            unstored: None,
            addresses: None,
            keys: Box::new(keys),
            starts: 0,
            queue: Queue::default(),
            event_numbers: Numbers::new(index),
            deadline: Time::MAX,
            connections: SmallMap::new(),
            connection_numbers: Numbers::new(index),
            dials: SmallMap::new(),
            uplink: (config.bandwidth != Bandwidth::default()).then(|| Box::new(Pacer::new(config.bandwidth.total))),
            downlink: None,
            sequential_uploads: false,
            uploading: None,
            notified: Time(0),
            config: Box::new(config),
            mining: None,
            plot: None,
            jobs: 0,
            disk_full: false,
            paused_since: None,
            backlog: Vec::new(),
            delivered: 0,
            trace: DefaultHasher::new(),
        }
    }

    /// Starts the node from what the store holds.
    pub(super) fn start(&mut self, cx: &mut Context<'_>) -> Result<(), StoreError> {
        self.starts += 1;
        let genesis = &cx.world.genesis;
        let mut stored = self.store.load()?;
        let payments = stored.as_mut().map(|stored| std::mem::take(&mut stored.payments));
        let ledger = match stored {
            Some(stored) => {
                Ledger::restore(genesis.spec.clone(), stored).map_err(|error| StoreError::Damaged(error.to_string()))?
            }
            None => Ledger::with_genesis(genesis.spec.clone(), genesis.block.clone(), genesis.state.clone()),
        };
        // Each start has another seed.
        let seed = derived_seed(cx.world.seed, self.index as u64) ^ self.starts.wrapping_mul(0xd1b5_4a32_d192_ed03);
        let mut state = State::new((*self.config).clone(), (*self.keys).clone(), ledger, seed, cx.now);
        state.set_block_padding(cx.world.block_padding);
        state.share_records(&cx.world.records);
        state.restore_payments(payments.unwrap_or_default());
        if let Some(saved) = &self.addresses {
            state.restore_addresses(saved, cx.now);
        }
        let mut node = match &self.wrap {
            Some(wrap) => wrap(state),
            None => Box::new(state),
        };
        self.trace(cx.now, "start", ());
        let mut outputs = std::mem::take(&mut cx.worker.outputs);
        node.start(cx.now, &mut outputs);
        self.node = Some(node);
        self.execute_all(outputs, cx);
        Ok(())
    }

    /// Ends the node's process. Only its store and the system's connections remain.
    pub(super) fn stop(&mut self) {
        self.node = None;
        self.unstored = None;
        self.mining = None;
        self.paused_since = None;
        self.backlog.clear();
        self.dials = SmallMap::new();
        self.deadline = Time::MAX;
    }

    pub(super) fn kill(&mut self, cx: &mut Context<'_>) {
        if self.node.is_some() {
            self.stop();
            self.trace(cx.now, "kill", ());
            self.reset_connections(cx);
        }
    }

    /// Pauses the node, or resumes it.
    pub(super) fn set_paused(&mut self, paused: bool, cx: &mut Context<'_>) {
        if self.paused_since.is_some() == paused || self.node.is_none() {
            return;
        }
        let since = std::mem::replace(&mut self.paused_since, paused.then_some(cx.now));
        self.trace(cx.now, "pause", paused);
        if let (Some(since), Some(mining)) = (since, &mut self.mining) {
            mining.postpone(cx.now.since(since));
        }
        for input in std::mem::take(&mut self.backlog) {
            self.handle(input, cx);
        }
        self.update_deadline(cx.now);
    }

    pub(super) fn update_deadline(&mut self, now: Time) {
        let node = self.node.as_ref().filter(|_| self.paused_since.is_none());
        self.deadline = node.map_or(Time::MAX, |node| node.next_deadline().max(now));
    }

    /// Time of the next event.
    pub(super) fn next(&self) -> Time {
        self.queue.next().min(self.deadline)
    }

    /// Processes the next event.
    pub(super) fn step(&mut self, cx: &mut Context<'_>) {
        let Some((time, event)) = self.queue.pop(self.deadline) else {
            cx.now = self.deadline;
            return self.handle(Input::Deadline, cx);
        };
        cx.now = time;
        let input = match event {
            SimEvent::Command(command) => Some(Input::Command(*command)),
            SimEvent::Dial(connection) => return self.on_dial(connection, cx),
            SimEvent::Dialed { connection, from } => return self.on_dialed(connection, from, cx),
            SimEvent::Accepted { connection, by } => self.on_accepted(connection, by, cx),
            SimEvent::DialFailed { connection, error } => {
                self.dials.remove(&connection).map(|address| Input::DialFailed { address, error })
            }
            SimEvent::Deliver { connection, payload } => self.on_arrival(connection, payload, cx),
            SimEvent::DownlinkFree => self.on_downlink_free(cx),
            SimEvent::LinkFree(connection) => return self.on_link_free(connection, cx),
            SimEvent::Validated(verdict) => Some(Input::Validated(verdict)),
            SimEvent::MineSlice { job } => self.continue_mining(job, time),
        };
        if let Some(input) = input {
            self.handle(input, cx);
        }
    }

    fn handle(&mut self, input: Input, cx: &mut Context<'_>) {
        if self.paused_since.is_some() {
            return self.backlog.push(input);
        }
        let Some(node) = &mut self.node else { return };
        let mut outputs = std::mem::take(&mut cx.worker.outputs);
        node.handle(cx.now, input, &mut outputs);
        self.execute_all(outputs, cx);
    }

    /// Handles a command that submits a transaction at once. Returns `None` if the node is paused or does not run.
    #[cfg(feature = "tcp")]
    pub(super) fn submit(&mut self, command: Command, cx: &mut Context<'_>) -> Option<super::Submission> {
        if self.paused_since.is_some() {
            return None;
        }
        cx.worker.submission = None;
        self.handle(Input::Command(command), cx);
        let (id, result) = cx.worker.submission.take()?;
        Some(super::Submission { id, result, is_stored: self.unstored.is_none() })
    }

    /// Reports counters, unless the node is paused.
    pub(super) fn read(&mut self, counters: Counters, cx: &mut Context<'_>) {
        if self.paused_since.is_none() {
            self.handle(Input::Command(Command::Read(counters)), cx);
        }
    }

    /// Adds an event of this node.
    pub(super) fn schedule(&mut self, time: Time, event: SimEvent) {
        self.queue.push((time, self.event_numbers.next()), event);
    }

    /// Adds an event of any node.
    pub(super) fn send_event(&mut self, to: usize, time: Time, event: SimEvent, cx: &mut Context<'_>) {
        if to == self.index {
            self.schedule(time, event);
        } else {
            cx.mailbox.send(RemoteEvent { to, key: (time, self.event_numbers.next()), event });
        }
    }

    /// An event of another node arrives.
    pub(super) fn receive(&mut self, event: RemoteEvent) {
        self.queue.push(event.key, event.event);
    }

    /// Adds something that happened to the trace.
    pub(super) fn trace(&mut self, now: Time, what: &str, details: impl Hash) {
        (now, what, details).hash(&mut self.trace);
    }

    /// Replaces the mining job.
    pub(super) fn mine(&mut self, job: Option<Box<MiningJob>>, now: Time) {
        self.jobs += 1;
        let previous = self.mining.take();
        self.mining = job.map(|job| {
            if self.plot.is_none() && job.spec.streams().any(|(_, stream)| stream.seal == SealKind::Space) {
                self.plot = Some(Box::new(Plot::new(job.miner, 0..job.tries_per_second)));
            }
            // Other transactions do not make the miner wait again.
            let began = previous.filter(|mining| mining.parent == job.parent_id).map_or(now, |mining| mining.began);
            Box::new(Mining::new(self.jobs, &job, self.plot.as_deref(), began))
        });
        if let Some(mining) = &mut self.mining {
            let time = mining.advance(now);
            self.schedule(time, SimEvent::MineSlice { job: self.jobs });
        }
    }

    /// Returns the block that was found at this time, or continues. Does nothing if the job was replaced.
    fn continue_mining(&mut self, job: u64, now: Time) -> Option<Input> {
        let mining = self.mining.as_mut().filter(|mining| mining.job == job)?;
        let next = match mining.found.take() {
            // A paused machine makes no tries.
            _ if self.paused_since.is_some() => now + MINING_SLICE,
            Some(block) => {
                self.mining = None;
                return Some(Input::Mined(Arc::new(block)));
            }
            None => mining.advance(now),
        };
        self.schedule(next, SimEvent::MineSlice { job });
        None
    }
}
