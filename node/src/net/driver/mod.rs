//! The node's task: passes inputs to the state machine and executes its outputs.
//!
//! It is the only owner of the state machine, so that needs no lock. `tasks` has the tasks that it
//! spawns, and `shutdown` ends them. `replies` answers the requests that wait for the miner or the
//! store.

mod replies;
mod shutdown;
mod tasks;

use super::StopError;
use super::carrier::{Acceptor, Carrier};
use super::clock::Clock;
use super::connection_handle::ConnectionHandle;
use super::dns::DnsResolver;
use super::inbox::{Inbox, InboxReceiver, Item, QueuedItem};
use super::limits::{
    CLOCK_CHECK, CLOCK_TOLERANCE, INPUT_BATCH, PENDING_CHECKS, PENDING_INBOUND, STATE_SHUTDOWN,
};
use super::links::LinkTable;
use super::listener::{ConnectionFilter, accept_connections};
use super::miner::{self, Miner, MinerOptions};
use super::node::RequestError;
use super::node::{EventPublisher, Subscriber};
use super::pause_control::{PauseControl, RunMode};
use super::port_mapping::MappingRequest;
use super::secure::Transport;
use super::store_thread::{Confirmation, StoreRequest, StoreThread};
use super::tap::SharedCapture;
use super::workers::Workers;
use crate::capture::{Entry, Query};
use crate::chain::{Block, BlockId, ChainId, Hash256, TxId};
use crate::link::Packets;
use crate::proto::{
    CloseReason, Command, ConnectionId, Delivery, DeliveryResult, Direction, DisconnectReason,
    Event, Failure, Input, NatTraversal, NodeBehavior, Order, OutboxStats, Output, Priority, State,
    SubmitError, Time, Timing, shortened,
};
use crate::shared_sort::SharedSort;
use crate::util::LogThrottle;
use crate::wire::{Message, compress, encode};
use replies::{BlockCaller, DeliveryCallers, MiningReply};
use std::cell::LazyCell;
use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, Sleep, sleep_until};

/// A request from the node's handle.
pub(super) enum Request {
    Command(Command),
    Order(Order),
    /// A command that pays or publishes, and who waits for the id.
    Originate(Command, oneshot::Sender<Result<Option<Hash256>, SubmitError>>),
    Query(Box<dyn FnOnce(&State) + Send>),
    Subscribe(Subscriber),
    AddBlock(Arc<Block>),
    MineBlock(MiningReply),
    ConfirmStored(oneshot::Sender<bool>),
    Block(BlockId, oneshot::Sender<Option<Arc<Block>>>),
    /// Holds [`Command::Submit`] with the transaction's id, or a command with which the node signs
    /// one.
    Submit(Command, Option<TxId>, SubmitReply),
    Captured(Query, oneshot::Sender<Option<Vec<Entry>>>),
    Deliver(Box<Delivery>, oneshot::Sender<DeliveryResult>),
}

pub(super) type SubmitReply = oneshot::Sender<Result<TxId, RequestError>>;

/// What the driver shares with its tasks.
pub(super) struct Shared {
    pub carrier: Carrier,
    pub chain: ChainId,
    /// Longest payload of a block on this chain, in bytes.
    pub largest_block: usize,
    pub timing: Timing,
    pub traversal: NatTraversal,
    pub clock: Clock,
    pub workers: Workers,
    pub dns: DnsResolver,
    pub mining: MinerOptions,
    pub links: Arc<LinkTable>,
    pub pause: Arc<PauseControl>,
    pub capture: Option<SharedCapture>,
    pub inbox: Inbox,
    /// Results of dials, lookups, workers, the miner, the store and the port mapping.
    pub results: mpsc::UnboundedSender<Input>,
    pub next_connection: AtomicU64,
    /// Set to true when the node shuts down.
    pub stopping: watch::Sender<bool>,
}

impl Shared {
    fn send_result(&self, input: Input) {
        // The driver may have ended.
        let _ = self.results.send(input);
    }

    /// Waits until the node shuts down.
    async fn stopped(&self) {
        // The sender lives as long as `self`.
        let _ = self.stopping.subscribe().wait_for(|stopping| *stopping).await;
    }
}

/// Everything that wakes the driver.
pub(super) struct Sources {
    pub requests: mpsc::UnboundedReceiver<Request>,
    pub results: mpsc::UnboundedReceiver<Input>,
    pub inbox: InboxReceiver,
    pub listener: Option<Acceptor>,
    pub mapping: Option<MappingRequest>,
}

struct OpenConnection {
    handle: Arc<ConnectionHandle>,
    /// Its further inputs are ignored.
    closing: bool,
    /// As last reported.
    outbox: OutboxStats,
    /// As last reported.
    packets: Packets,
}

/// Work whose results are pending.
#[derive(Default)]
struct Pending {
    dials: Arc<AtomicUsize>,
    lookups: usize,
    validations: usize,
    /// Transactions in signature checks.
    checks: usize,
    /// The transactions that each request has added to `checks`. Its results can be fewer, because
    /// they leave out a check that panics.
    check_sizes: HashMap<u64, usize>,
}

pub(super) struct Driver {
    behavior: Box<dyn NodeBehavior>,
    shared: Arc<Shared>,
    store: StoreThread,
    events: EventPublisher,
    miner: Option<Miner>,
    connections: HashMap<ConnectionId, OpenConnection>,
    filter: Arc<ConnectionFilter>,
    tasks: JoinSet<()>,
    pending: Pending,
    /// Transactions from the handle whose checks are pending. The id is `None` until the node has
    /// signed the transaction.
    submissions: Vec<(Option<TxId>, SubmitReply)>,
    /// Those that the current input has accepted. They are answered when they are stored.
    accepted: Vec<(TxId, SubmitReply)>,
    /// They wait for the blocks that the state machine is collecting.
    confirmations: Vec<Confirmation>,
    /// In the order of their requests.
    block_callers: VecDeque<BlockCaller>,
    delivery_callers: DeliveryCallers,
    /// Limits warnings about nodes with another transport, which any host can cause.
    mismatch_warnings: LogThrottle,
    outputs: Vec<Output>,
    /// Elapses at the state machine's deadline.
    timer: Pin<Box<Sleep>>,
    /// Read once for each batch of inputs.
    now: Time,
    /// How far the user has shifted the node's clock, and how far it leads because the system clock
    /// was set back.
    skew: (i64, Duration),
    /// When the system clock was last compared.
    lead_checked: Time,
    /// The state machine is shutting down: no new connections or lookups.
    stopping: bool,
    /// The state machine has stopped.
    stopped: bool,
}

impl Driver {
    pub(super) fn new(
        behavior: Box<dyn NodeBehavior>,
        shared: Arc<Shared>,
        store: StoreThread,
        events: EventPublisher,
    ) -> Self {
        Self {
            behavior,
            now: shared.clock.now(),
            skew: (0, Duration::ZERO),
            lead_checked: Time::default(),
            shared,
            store,
            events,
            miner: None,
            connections: HashMap::new(),
            filter: Arc::default(),
            tasks: JoinSet::new(),
            pending: Pending::default(),
            submissions: Vec::new(),
            accepted: Vec::new(),
            confirmations: Vec::new(),
            block_callers: VecDeque::new(),
            delivery_callers: DeliveryCallers::default(),
            mismatch_warnings: LogThrottle::default(),
            outputs: Vec::new(),
            timer: Box::pin(sleep_until(Instant::now())),
            stopping: false,
            stopped: false,
        }
    }

    /// Runs until the node is shut down or killed, or its handle is dropped.
    pub(super) async fn run(
        mut self,
        sources: Sources,
        warnings: Vec<String>,
    ) -> Result<(), StopError> {
        let Sources { mut requests, mut results, mut inbox, listener, mapping } = sources;
        self.start(listener.as_ref().map(|listener| listener.address), warnings);
        // After the start, because the state machine then determines which connections to accept.
        let (accepted_sender, mut accepted) = mpsc::channel(PENDING_INBOUND);
        let mut listening = JoinSet::new();
        if let Some(listener) = listener {
            let (filter, pause, shared) = (
                Arc::clone(&self.filter),
                Arc::clone(&self.shared.pause),
                Arc::clone(&self.shared),
            );
            let report = move |error| {
                shared.send_result(Input::Command(Command::Report {
                    part: Failure::LISTENER.into(),
                    error,
                }));
            };
            let shared = Arc::clone(&self.shared);
            // Fails only if the node shuts down.
            let warn = move |text| drop(shared.inbox.send(Item::Warning(text), None));
            let handshake = self.shared.timing.handshake;
            listening.spawn(accept_connections(
                listener,
                filter,
                pause,
                accepted_sender,
                handshake,
                report,
                warn,
            ));
        }
        self.spawn_mapping(mapping);

        let mut mode = self.shared.pause.subscribe();
        let mut items = Vec::new();
        let mut batch = Vec::new();
        let deadline = loop {
            // Copied, so that the channel is not locked while waiting.
            let current = *mode.borrow_and_update();
            match current {
                RunMode::Running => self.check_deadline(),
                RunMode::Paused => {
                    // The sender lives as long as `self`.
                    let _ = mode.changed().await;
                    continue;
                }
                RunMode::Killed => return self.kill(listening).await,
            }
            tokio::select! {
                _ = mode.changed() => {}
                // Without a handle, the node shuts down.
                request = requests.recv() => match request.unwrap_or(Request::Command(Command::Shutdown)) {
                    Request::Command(Command::Shutdown) => {
                        let deadline = Instant::now() + STATE_SHUTDOWN;
                        self.finish_validations(&mut results).await;
                        self.now = self.shared.clock.now();
                        self.handle(Input::Command(Command::Shutdown));
                        break deadline;
                    }
                    request => self.on_request(request),
                },
                _ = results.recv_many(&mut batch, INPUT_BATCH) => self.on_results(&mut batch),
                _ = inbox.recv_many(&mut items, INPUT_BATCH), if self.pending.checks < PENDING_CHECKS => {
                    self.on_items(&mut items);
                }
                Some(accepted) = accepted.recv() => self.accept(accepted),
                Some(_) = self.tasks.join_next() => {}
                () = &mut self.timer, if !self.stopped => {}
            }
        };
        // Waits for the listener, so that the port is free when the node has stopped.
        listening.shutdown().await;
        drop(accepted);
        // Ends pending dials, handshakes and lookups.
        self.shared.stopping.send_replace(true);
        self.shut_down(&mut inbox, &mut results, deadline).await
    }

    /// Starts the state machine.
    fn start(&mut self, address: Option<SocketAddr>, warnings: Vec<String>) {
        self.behavior.start(self.now, &mut self.outputs);
        // The driver's own events follow `Started`, which introduces the node.
        let started = self
            .outputs
            .iter()
            .position(|output| matches!(output, Output::Event(Event::Started { .. })));
        let position = started.map_or(0, |at| at + 1);
        let listening = address.map(|address| Event::Listening { address });
        let plain = (self.shared.carrier.credentials.transport() == Transport::Plain).then(|| {
            "connections are not secured (--transport plain): others can read and change them"
                .to_owned()
        });
        let warnings = warnings.into_iter().chain(plain).map(|text| Event::Warning { text });
        self.outputs
            .splice(position..position, listening.into_iter().chain(warnings).map(Output::Event));
        self.execute();
    }

    /// Passes an input to the state machine and executes its outputs.
    fn handle(&mut self, input: Input) {
        if self.stopped {
            return;
        }
        if let Some(capture) = &self.shared.capture {
            capture.on_input(self.now, &input);
        }
        self.behavior.handle(self.now, input, &mut self.outputs);
        self.execute();
    }

    /// Handles the state machine's deadline if it has passed, and sets the timer to the next.
    fn check_deadline(&mut self) {
        if self.stopped {
            return;
        }
        self.read_clock();
        if self.behavior.next_deadline() <= self.now {
            self.handle(Input::Deadline);
        }
        // At least one tick of the timer away, so that a deadline that does not move cannot cause a
        // busy loop.
        let due = self.shared.clock.instant(self.behavior.next_deadline());
        self.timer.as_mut().reset(due.max(Instant::now() + Duration::from_millis(1)));
    }

    /// Also corrects the times of blocks if the system clock was set back, which it checks once a
    /// second.
    fn read_clock(&mut self) {
        self.now = self.shared.clock.now();
        if self.now.since(self.lead_checked) < CLOCK_CHECK {
            return;
        }
        self.lead_checked = self.now;
        let lead = self.shared.clock.lead();
        if lead.abs_diff(self.skew.1) > CLOCK_TOLERANCE {
            self.set_skew(self.skew.0, lead);
        }
    }

    fn set_skew(&mut self, millis: i64, lead: Duration) {
        self.skew = (millis, lead);
        let millis = millis.saturating_sub_unsigned(lead.as_millis() as u64);
        self.handle(Input::Command(Command::SkewClock { millis }));
    }

    fn on_request(&mut self, request: Request) {
        if self.stopped {
            return;
        }
        self.read_clock();
        match request {
            Request::Command(Command::SkewClock { millis }) => self.set_skew(millis, self.skew.1),
            Request::Command(command) => self.handle(Input::Command(command)),
            Request::Order(order) => {
                self.behavior.obey(self.now, order, &mut self.outputs);
                self.execute();
            }
            Request::Originate(command, reply) => {
                self.behavior.handle(self.now, Input::Command(command), &mut self.outputs);
                let id = Output::originated(&self.outputs);
                self.execute();
                // The caller may have given up.
                let _ = reply.send(id);
            }
            Request::AddBlock(block) => self.handle(Input::Submitted(block)),
            Request::MineBlock(reply) => self.request_block(reply),
            Request::Deliver(delivery, reply) => {
                let request = self.delivery_callers.add(reply);
                self.handle(Input::Command(Command::Deliver { request, delivery }));
            }
            Request::ConfirmStored(reply) => self.confirm_stored(Box::new(move |is_stored| {
                // The caller may have given up.
                let _ = reply.send(is_stored);
            })),
            Request::Query(query) => query(self.behavior.state()),
            // The caller may have given up.
            Request::Captured(query, reply) => {
                drop(reply.send(self.shared.capture.as_ref().map(|capture| capture.read(query))))
            }
            Request::Subscribe(subscriber) => self.events.subscribers.push(subscriber),
            Request::Block(id, reply) => match self.behavior.state().ledger().body(&id) {
                // The caller may have given up.
                Some(block) => drop(reply.send(Some(block))),
                None => self.store.request(StoreRequest::Read(id, reply)),
            },
            // Answered by an event: immediately if the state machine signs the transaction, else
            // after the signature check.
            Request::Submit(command, id, reply) => {
                self.submissions.push((id, reply));
                self.handle(Input::Command(command));
                self.submissions.retain(|(id, _)| id.is_some());
            }
        }
    }

    fn on_items(&mut self, items: &mut Vec<QueuedItem>) {
        self.read_clock();
        // Each permit is released when its item is handled.
        for QueuedItem { item, permit: _permit } in items.drain(..) {
            match item {
                Item::Connected { connection, address, direction, peer, handle } => {
                    if self.stopping {
                        handle.close(CloseReason::Abrupt(DisconnectReason::ShuttingDown));
                        continue;
                    }
                    let entry = OpenConnection {
                        handle,
                        closing: false,
                        outbox: OutboxStats::default(),
                        packets: Packets::default(),
                    };
                    self.connections.insert(connection, entry);
                    self.handle(Input::Connected { connection, address, direction, peer });
                    if direction == Direction::Outbound
                        && self.shared.traversal != NatTraversal::Off
                        && let Ok(ip) = self.shared.carrier.source_for(address)
                    {
                        self.handle(Input::LocalAddress { connection, ip });
                    }
                }
                Item::TransportMismatch { address, theirs } => {
                    self.warn_of_mismatch(address, theirs)
                }
                Item::Warning(text) => self.publish(Event::Warning { text }),
                Item::Backlog(connection) => self.on_backlog(connection),
                Item::Input(input) => self.on_connection_input(input),
            }
        }
    }

    fn on_backlog(&mut self, connection: ConnectionId) {
        let Some(OpenConnection { handle, .. }) = self.connections.get(&connection) else { return };
        handle.clear_backlog_signal();
        if let Some(backlog) = handle.take_backlog() {
            self.behavior.on_backlog(self.now, connection, backlog);
        }
    }

    fn on_connection_input(&mut self, input: Input) {
        let is_open = match &input {
            Input::Disconnected { connection, .. } => self.connections.remove(connection).is_some(),
            Input::Received { connection, .. }
            | Input::ReceivedChunk { connection }
            | Input::Malformed { connection, .. }
            | Input::Unknown { connection, .. } => {
                self.connections.get(connection).is_some_and(|connection| !connection.closing)
            }
            _ => true,
        };
        if !is_open {
            return;
        }

        if let Input::Received { connection, .. }
        | Input::Malformed { connection, .. }
        | Input::Unknown { connection, .. } = &input
            && let Some(tap) =
                self.connections.get(connection).and_then(|connection| connection.handle.tap.get())
        {
            tap.on_handled(self.now);
        }
        if let Input::ReceivedChunk { connection } = input {
            self.count_arriving(connection);
        }
        self.handle(input);
    }

    fn count_arriving(&mut self, connection: ConnectionId) {
        let Some(OpenConnection { handle, .. }) = self.connections.get(&connection) else { return };
        self.behavior.count_arriving(self.now, connection, handle.take_arriving());

        // The peers share the node's line, so each may get less of it than a connection needs
        // otherwise.
        if self.behavior.state().is_catching_up() {
            handle.excuse_delay();
        }
    }

    fn on_results(&mut self, batch: &mut Vec<Input>) {
        self.read_clock();
        for input in batch.drain(..) {
            let pending = &mut self.pending;
            match &input {
                Input::TransactionsChecked { request, .. } => {
                    pending.checks -= pending.check_sizes.remove(request).unwrap_or(0)
                }
                Input::Validated(_) => pending.validations = pending.validations.saturating_sub(1),
                Input::Resolved { .. } => pending.lookups = pending.lookups.saturating_sub(1),
                Input::Mined(_) if self.miner.as_mut().is_some_and(|miner| !miner.receive()) => {
                    continue;
                }
                _ => {}
            }
            self.handle(input);
        }
    }

    fn execute(&mut self) {
        let mut outputs = std::mem::take(&mut self.outputs);
        for output in outputs.drain(..) {
            match output {
                Output::Dial(address) if !self.stopping => self.dial(address, None),
                Output::DialFromPort { address, direction } if !self.stopping => {
                    self.dial(address, Some(direction))
                }
                Output::Resolve(name) if !self.stopping => self.resolve(name),
                Output::Dial(_) | Output::DialFromPort { .. } | Output::Resolve(_) => {}
                Output::Admit(admission) => self.filter.set_admission(admission),
                Output::Send { to, message, priority } => {
                    if !to.is_empty() {
                        self.send(&to, &message, priority);
                    }
                }
                Output::SendDatagram { to, message, traced } => {
                    self.send_datagram(to, &message, traced)
                }
                Output::Close { connection, reason } => {
                    if let Some(connection) = self.connections.get_mut(&connection) {
                        connection.closing = true;
                        connection.handle.close(reason);
                    }
                }
                Output::Validate(job) => {
                    self.pending.validations += 1;
                    let shared = Arc::clone(&self.shared);
                    self.shared.workers.validate(job, move |verdict| {
                        shared.send_result(Input::Validated(verdict))
                    });
                }
                Output::CheckTransactions { request, transactions } => {
                    self.pending.checks += transactions.len();
                    *self.pending.check_sizes.entry(request).or_default() += transactions.len();

                    let shared = Arc::clone(&self.shared);
                    self.shared.workers.check(self.shared.chain, transactions, move |results| {
                        shared.send_result(Input::TransactionsChecked { request, results });
                    });
                }
                Output::Mine(job) => self.mine(job),
                Output::Store(batch) => self.store.request(StoreRequest::Store(Box::new(batch))),
                Output::Confirm(number) => {
                    let shared = Arc::clone(&self.shared);
                    let answer = move |is_stored| {
                        if is_stored {
                            shared.send_result(Input::Confirmed(number));
                        }
                    };
                    self.store.request(StoreRequest::Confirm(Box::new(answer)));
                }
                Output::Load { request, ids } => {
                    self.store.request(StoreRequest::Load(request, ids))
                }
                Output::SaveAddresses(addresses) => {
                    self.store.request(StoreRequest::SaveAddresses(addresses))
                }
                Output::Event(event) => {
                    let is_stats = matches!(event, Event::TrafficStats { .. });
                    self.publish(event);
                    if is_stats {
                        self.publish_link_stats();
                    }
                }
            }
        }
        // Keeps the allocation.
        self.outputs = outputs;
        // The outputs have ended with the batch that contains them.
        for (id, reply) in std::mem::take(&mut self.accepted) {
            // The caller may have given up.
            let answer = move |is_stored| {
                drop(reply.send(if is_stored { Ok(id) } else { Err(RequestError::Unstored(id)) }))
            };
            self.confirm_stored(Box::new(answer));
        }
        self.answer_block_caller();
        self.pass_on_confirmations();
    }

    /// Encodes a message once and queues it for all receivers.
    fn send(&mut self, to: &[ConnectionId], message: &Arc<Message>, priority: Priority) {
        let frame = encode(message);
        let short_frame = shortened(message).map(|message| encode(&message));
        let compressed = LazyCell::new(|| compress(&frame));
        let now = Instant::now();
        let mut dropped = Vec::new();
        for connection in to {
            let Some(OpenConnection { handle, closing, .. }) = self.connections.get_mut(connection)
            else {
                continue;
            };
            handle.limits.on_sent(message.kind());
            let short_frame = short_frame.as_ref().filter(|_| handle.is_backed_up());
            let compressed = if handle.compresses() { compressed.as_ref() } else { None };
            if short_frame.is_some() {
                self.shared.send_result(Input::Shortened {
                    connection: *connection,
                    message: Arc::clone(message),
                });
            }
            let frame = short_frame.or(compressed).unwrap_or(&frame);
            if handle.push_and_report(frame, message, priority, now, &mut dropped).is_err() {
                *closing = true;
                handle.close(CloseReason::Abrupt(DisconnectReason::OutboxFull));
            }

            // The loop in `run` reads the deadline again before it waits.
            for message in dropped.drain(..) {
                self.behavior.on_dropped(self.now, *connection, &message);
            }

            // The connection's task reports only once it has run. Until then, the node would take
            // its uplink for idle.
            if handle.shares_limited_uplink()
                && let Some(backlog) = handle.take_backlog()
            {
                self.behavior.on_backlog(self.now, *connection, backlog);
            }
        }
    }

    fn mine(&mut self, job: miner::Job) {
        if self.miner.is_none() && job.is_some() && !self.stopping {
            let shared = Arc::clone(&self.shared);
            let results = move |input| shared.send_result(input);
            let miner =
                Miner::start(&self.shared.mining, &self.shared.clock, &self.shared.pause, results);
            let error = miner.as_ref().err().map(|error| format!("cannot mine: {error}"));
            self.shared.send_result(Input::Command(Command::Report {
                part: Failure::MINING.into(),
                error,
            }));
            self.miner = miner.ok();
        }
        if let Some(miner) = &mut self.miner {
            miner.set(job);
        }
    }

    fn publish(&mut self, event: Event) {
        if self.stopped {
            return;
        }
        self.stopped = matches!(event, Event::Stopped);
        if !self.submissions.is_empty()
            && let Some((id, result)) = event.submission()
            && let Some(index) = self
                .submissions
                .iter()
                .position(|(submitted, _)| submitted.is_none_or(|submitted| submitted == id))
        {
            let (_, reply) = self.submissions.remove(index);
            match result {
                Ok(()) => self.accepted.push((id, reply)),
                // The caller may have given up.
                Err(error) => drop(reply.send(Err(error.into()))),
            }
        }
        if let Event::Delivery { request, result, .. } = event {
            self.delivery_callers.answer(request, result);
        }
        if let Some(capture) = &self.shared.capture {
            capture.on_event(self.now, &event);
        }
        self.events.publish(self.now, event);
    }

    /// Publishes what has changed since the last time: queued messages and lost packets of each
    /// connection.
    fn publish_link_stats(&mut self) {
        let mut events = Vec::new();
        for (&connection, entry) in &mut self.connections {
            let outbox = entry.handle.outbox();
            if std::mem::replace(&mut entry.outbox, outbox) != outbox {
                events.push((connection, Event::Outbox { connection, stats: outbox }));
            }
            let packets = entry.handle.packets();
            if std::mem::replace(&mut entry.packets, packets) != packets {
                events.push((
                    connection,
                    Event::Loss { connection, sent: packets.sent, lost: packets.lost },
                ));
            }
        }
        // The map has no fixed order.
        events.shared_sort_by_key(|(connection, _)| *connection);
        events.into_iter().for_each(|(_, event)| self.publish(event));
    }
}
