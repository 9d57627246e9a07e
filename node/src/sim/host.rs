//! One machine: its node, its store, its miner.

use super::connections::ConnectionEnd;
use super::dials::Dial;
use super::disk::Disk;
use super::downlink::Downlink;
use super::line::Line;
use super::link::Lanes;
use super::mailbox::Mailbox;
use super::miner::Miner;
use super::queue::{Numbers, Queue, RemoteEvent, SimEvent};
use super::worker::Worker;
use super::world::{Genesis, World};
use crate::capture::{Capture, Scope};
use crate::chain::{Hash256, KeyPair, Ledger, MiningJob, ProtocolData, StoredPayments};
use crate::proto::{
    Bandwidth, BehaviorWrapper, Command, Config, ConnectionId, Counters, Input, NodeBehavior,
    Output, Pacer, State, SubmitError, Time,
};
use crate::small_map::SmallMap;
use crate::store::{SavedAddresses, Store, StoreError};
use crate::util::{FixedHasher, derived_seed};
use std::hash::Hash;
use std::sync::Arc;

/// The context in which a simulated node processes an event: the time, the shared world, and its
/// thread's worker and mailbox.
pub(super) struct Context<'a> {
    pub(super) now: Time,
    pub(super) world: &'a World,
    pub(super) worker: &'a mut Worker,
    pub(super) mailbox: &'a mut Mailbox,
}

pub(super) struct SimulatedHost {
    pub(super) index: usize,
    pub(super) node: Option<Box<dyn NodeBehavior>>,
    /// The function that wraps the node to make it misbehave, if any.
    pub(super) wrap: Option<BehaviorWrapper>,
    pub(super) store: Box<dyn Store>,
    pub(super) disk: Disk,
    /// The saved address book, which survives restarts.
    pub(super) addresses: Option<Box<SavedAddresses>>,
    /// The node's configuration. It is boxed like other large fields that are rarely used, so that
    /// the rest share few cache lines.
    pub(super) config: Box<Config>,
    keys: Box<KeyPair>,
    starts: u64,
    queue: Queue,
    event_numbers: Numbers,
    /// When the node needs [`Input::Deadline`].
    deadline: Time,
    pub(super) connections: SmallMap<ConnectionId, ConnectionEnd>,
    pub(super) connection_numbers: Numbers,
    pub(super) dials: SmallMap<ConnectionId, Dial>,
    /// The rate limiter for what the node sends to all peers together, or `None` if there is no
    /// limit, not even per peer.
    pub(super) uplink: Option<Box<Pacer>>,
    /// The node's outgoing line, if it has a limit that the node isn't told about.
    pub(super) line: Option<Box<Line>>,
    /// The node's incoming link, if its bandwidth is limited.
    pub(super) downlink: Option<Box<Downlink>>,
    /// Whether long messages are sent to one peer after the other, rather than to all at once.
    pub(super) sequential_uploads: bool,
    /// The connection that is currently uploading in each queue of long messages, when uploads are
    /// sequential.
    pub(super) uploading: Lanes<Option<ConnectionId>>,
    /// When the peers that wait for an upload were last sent a keepalive.
    pub(super) last_upload_notice: Time,
    miner: Box<Miner>,
    /// When the miner finds a block, unless the node is paused.
    block_due: Time,
    /// The ledger of a stopped node, kept if the store contains all of it.
    stored_ledger: Option<Box<Ledger>>,
    paused_since: Option<Time>,
    /// The inputs and orders that have arrived while the node is paused, in order.
    backlog: Vec<Input>,
    /// Which connections the node captures from its next start on.
    pub(super) capture_scope: Option<Box<Scope>>,
    pub(super) capture: Option<Box<Capture>>,
    /// The number of messages delivered to this node.
    pub(super) delivered: u64,
    /// A running hash of the node's history: every message sent or delivered and every start and
    /// kill, in order and with its time.
    pub(super) trace: FixedHasher,
}

impl SimulatedHost {
    pub(super) fn new(
        index: usize,
        config: Config,
        keys: KeyPair,
        store: Box<dyn Store>,
        seed: u64,
    ) -> Self {
        Self {
            index,
            node: None,
            wrap: None,
            store,
            disk: Disk::default(),
            addresses: None,
            keys: Box::new(keys),
            starts: 0,
            queue: Queue::default(),
            event_numbers: Numbers::new(index),
            deadline: Time::MAX,
            connections: SmallMap::new(),
            connection_numbers: Numbers::new(index),
            dials: SmallMap::new(),
            uplink: (config.bandwidth != Bandwidth::default())
                .then(|| Box::new(Pacer::new(config.bandwidth.total))),
            line: None,
            downlink: None,
            sequential_uploads: false,
            uploading: Lanes::default(),
            last_upload_notice: Time(0),
            config: Box::new(config),
            miner: Box::new(Miner::new(seed, index)),
            block_due: Time::MAX,
            stored_ledger: None,
            paused_since: None,
            backlog: Vec::new(),
            capture_scope: None,
            capture: None,
            delivered: 0,
            trace: FixedHasher::default(),
        }
    }

    /// Starts the node from what the store holds.
    pub(super) fn start(&mut self, cx: &mut Context<'_>) -> Result<(), StoreError> {
        self.starts += 1;
        let (mut ledger, (payments, protocol_data)) = self.load(&cx.world.genesis)?;
        for id in self.store.missing_blocks(ledger.first_block())? {
            ledger.note_unreadable(&id);
        }
        ledger.read_last_bodies(|id| self.store.block(id).ok().flatten());

        // Mix in the number of starts, so that each run of the node has a different seed.
        let seed = derived_seed(cx.world.seed, self.index as u64)
            ^ self.starts.wrapping_mul(0xd1b5_4a32_d192_ed03);
        let mut state =
            State::new((*self.config).clone(), (*self.keys).clone(), ledger, seed, cx.now);
        state.set_block_padding(cx.world.block_padding);
        state.share_records(&cx.world.records);
        state.restore_payments(payments);
        state.restore_protocol_data(protocol_data);
        if let Some(saved) = &self.addresses {
            state.restore_addresses(saved, cx.now);
        }

        let mut node = match &self.wrap {
            Some(wrap) => wrap(state),
            None => Box::new(state),
        };
        self.capture = self
            .capture_scope
            .as_deref()
            .map(|scope| Box::new(Capture::new(scope.clone(), None, cx.now)));

        self.trace(cx.now, "start", ());
        let mut outputs = std::mem::take(&mut cx.worker.outputs);
        node.start(cx.now, &mut outputs);
        self.node = Some(node);
        self.execute_all(outputs, cx);
        Ok(())
    }

    /// Loads the node's ledger, payments and protocol data from its store.
    fn load(
        &mut self,
        genesis: &Genesis,
    ) -> Result<(Ledger, (StoredPayments, ProtocolData)), StoreError> {
        // Reuse the ledger of the last run if possible, because reading the whole chain at each
        // start would take longer and longer.
        if let Some(ledger) = self.stored_ledger.take()
            && let Some(mut stored) = self.store.load_without_headers()?
            && let Some(ledger) = ledger.reopen(&stored)
        {
            return Ok((ledger, stored.take_non_chain_data()));
        }

        let ledger = Ledger::with_genesis(
            genesis.spec.clone(),
            genesis.block.clone(),
            genesis.state.clone(),
        );
        let Some(mut stored) = self.store.load()? else { return Ok((ledger, Default::default())) };
        let non_chain_data = stored.take_non_chain_data();
        let ledger =
            ledger.with_stored(stored).map_err(|error| StoreError::Damaged(error.to_string()))?;
        Ok((ledger, non_chain_data))
    }

    /// Ends the simulated node's process. Only its store and its connections, which belong to the
    /// operating system, remain.
    pub(super) fn stop(&mut self) {
        let state = self.node.take().and_then(NodeBehavior::into_state);
        self.stored_ledger = state.and_then(State::into_stored_ledger).map(Box::new);
        self.disk.discard_requests();
        self.miner.stop();
        self.block_due = Time::MAX;
        self.paused_since = None;
        self.backlog.clear();
        self.capture = None;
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
        if let Some(since) = since {
            self.miner.postpone(cx.now.since(since));
        }
        self.block_due = if paused { Time::MAX } else { self.miner.due() };
        for input in std::mem::take(&mut self.backlog) {
            self.handle(input, cx);
        }
        self.update_deadline(cx.now);
    }

    pub(super) fn update_deadline(&mut self, now: Time) {
        self.deadline = match &self.node {
            Some(node) if self.paused_since.is_none() => node.next_deadline().max(now),
            _ => Time::MAX,
        };
    }

    /// Returns the time of the host's next event, deadline or mined block.
    pub(super) fn next(&self) -> Time {
        self.queue.next().min(self.deadline).min(self.block_due)
    }

    /// Processes all events before `end`, and returns their number.
    pub(super) fn run_before(&mut self, end: Time, cx: &mut Context<'_>) -> u64 {
        let mut count = 0;
        while self.next() < end {
            self.step(cx);
            count += 1;
        }
        count
    }

    /// Processes the next event.
    pub(super) fn step(&mut self, cx: &mut Context<'_>) {
        // The node's deadline and its miner's block are timers outside of the queue.
        let next_timer = self.deadline.min(self.block_due);
        let Some((time, event)) = self.queue.pop(next_timer) else {
            cx.now = next_timer;
            // In a tie, the deadline goes before the miner's block, because the node may
            // have transactions for that block.
            return if next_timer == self.deadline {
                self.handle(Input::Deadline, cx)
            } else {
                self.finish_block(cx)
            };
        };
        cx.now = time;
        let input = match event {
            SimEvent::Input(input) => Some(*input),
            SimEvent::Dial(connection) => return self.on_dial(connection, cx),
            SimEvent::Dialed { connection, syn } => return self.on_dialed(connection, syn, cx),
            SimEvent::Accepted { connection, by } => self.on_accepted(connection, by, cx),
            SimEvent::DialFailed { connection, error } => self.on_dial_failed(connection, error),
            SimEvent::Deliver { connection, payload } => self.on_arrival(connection, payload, cx),
            SimEvent::DownlinkFree => self.on_downlink_free(cx),
            SimEvent::LineFree => return self.on_line_free(cx),
            SimEvent::LinkFree(connection) => return self.on_link_free(connection, cx),
            SimEvent::DiskReady => return self.on_disk_ready(cx),
            SimEvent::Validated(verdict) => Some(Input::Validated(verdict)),
        };
        if let Some(input) = input {
            self.handle(input, cx);
        }
    }

    fn on_disk_ready(&mut self, cx: &mut Context<'_>) {
        for answer in self.flush_disk() {
            self.handle(answer, cx);
        }
    }

    fn handle(&mut self, input: Input, cx: &mut Context<'_>) {
        if self.paused_since.is_some() {
            // Frames are captured when they arrive, so the log of their connection can't wait for
            // the node.
            if let (Some(capture), Input::Connected { .. }) = (&mut self.capture, &input) {
                capture.on_input(cx.now, &input);
            }
            return self.backlog.push(input);
        }
        let Some(node) = &mut self.node else { return };
        if let Some(capture) = &mut self.capture {
            capture.on_input(cx.now, &input);
        }
        let mut outputs = std::mem::take(&mut cx.worker.outputs);
        node.handle(cx.now, input, &mut outputs);
        self.execute_all(outputs, cx);
    }

    pub(super) fn originate(
        &mut self,
        command: Command,
        cx: &mut Context<'_>,
    ) -> Result<Option<Hash256>, SubmitError> {
        if self.paused_since.is_some() {
            self.handle(Input::Command(command), cx);
            return Ok(None);
        }
        let Some(node) = &mut self.node else { return Ok(None) };

        let mut outputs = std::mem::take(&mut cx.worker.outputs);
        node.handle(cx.now, Input::Command(command), &mut outputs);
        let id = Output::originated(&outputs);
        self.execute_all(outputs, cx);
        id
    }

    /// Immediately handles a command that submits a transaction, and returns the outcome. Returns
    /// `None` if the node is paused or does not run.
    #[cfg(feature = "tcp")]
    pub(super) fn submit(
        &mut self,
        command: Command,
        cx: &mut Context<'_>,
    ) -> Option<super::Submission> {
        if self.paused_since.is_some() {
            return None;
        }
        cx.worker.submission = None;
        self.handle(Input::Command(command), cx);
        let (id, result) = cx.worker.submission.take()?;
        Some(super::Submission { id, result, is_stored: self.disk.unstored.is_empty() })
    }

    /// Has the node report these counters, unless it is paused.
    pub(super) fn read(&mut self, counters: Counters, cx: &mut Context<'_>) {
        if self.paused_since.is_none() {
            self.handle(Input::Command(Command::Read(counters)), cx);
        }
    }

    /// Schedules an event for this node.
    pub(super) fn schedule(&mut self, time: Time, event: SimEvent) {
        self.queue.push((time, self.event_numbers.next()), event);
    }

    /// Schedules an event for the node `to`, which may be this one.
    pub(super) fn send_event(
        &mut self,
        to: usize,
        time: Time,
        event: SimEvent,
        cx: &mut Context<'_>,
    ) {
        if to == self.index {
            self.schedule(time, event);
        } else {
            cx.mailbox.send(RemoteEvent { to, key: (time, self.event_numbers.next()), event });
        }
    }

    /// Queues an event that another node has sent to this one.
    pub(super) fn receive(&mut self, event: RemoteEvent) {
        self.queue.push(event.key, event.event);
    }

    /// Adds an occurrence and its time to the node's trace hash.
    pub(super) fn trace(&mut self, now: Time, what: &str, details: impl Hash) {
        (now, what, details).hash(&mut self.trace);
    }

    /// Replaces the mining job. For a new job, returns the input that tells the node when its block
    /// is due.
    pub(super) fn mine(&mut self, job: Option<Box<MiningJob>>, now: Time) -> Option<Input> {
        let is_job = job.is_some();
        match job {
            Some(job) => self.miner.start(job, now),
            None => self.miner.stop(),
        }
        self.block_due = self.miner.due();
        is_job.then_some(Input::BlockDue(self.block_due))
    }

    fn finish_block(&mut self, cx: &mut Context<'_>) {
        self.block_due = Time::MAX;
        if let Some(block) = self.miner.finish() {
            self.handle(Input::Mined(Arc::new(block)), cx);
        }
    }
}
