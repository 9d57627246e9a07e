//! The node's task: passes inputs to the state machine and executes its outputs.
//!
//! It is the only owner of the state machine, so that needs no lock. This file has the event loop.
//! `inputs` handles what wakes the loop, and `outputs` executes what the state machine returns.
//! `tasks` has the tasks that the driver spawns, and `shutdown` ends them. `replies` answers the
//! requests that wait for the miner or the store.

mod inputs;
mod outputs;
mod replies;
mod shutdown;
mod tasks;

use super::StopError;
use super::clock::Clock;
use super::connection_handle::ConnectionHandle;
use super::connector::{Acceptor, Connector, Incoming};
use super::dns::DnsResolver;
use super::inbox::{Inbox, InboxReceiver, Item};
use super::limits::{
    CLOCK_CHECK, CLOCK_TOLERANCE, INPUT_BATCH, PENDING_CHECKS, PENDING_INBOUND, STATE_SHUTDOWN,
};
use super::links::LinkTable;
use super::listener::{Accepted, ConnectionFilter, accept_connections};
use super::miner::{Miner, MinerOptions};
use super::node::{EventPublisher, RequestError, Subscriber};
use super::pause_control::{PauseControl, RunMode};
use super::port_mapping::MappingRequest;
use super::secure::Transport;
use super::store_thread::{Confirmation, StoreThread};
use super::tap::SharedCapture;
use super::workers::Workers;
use crate::capture::{Entry, Query};
use crate::chain::{Block, BlockId, ChainId, Hash256, TxId};
use crate::link::Packets;
use crate::proto::{
    Command, ConnectionId, Delivery, DeliveryResult, Event, Failure, Input, NatTraversal,
    NodeBehavior, Order, OutboxStats, Output, State, SubmitError, Time, Timing,
};
use crate::util::LogThrottle;
use replies::{BlockCaller, DeliveryCallers, MiningReply};
use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, Sleep, sleep_until};

/// A request from a node client to the node's task.
pub(super) enum Request {
    Command(Command),
    Order(Order),
    /// A command that pays or publishes, and the channel on which the caller waits for the
    /// resulting id.
    Originate(Command, oneshot::Sender<Result<Option<Hash256>, SubmitError>>),
    Query(Box<dyn FnOnce(&State) + Send>),
    Subscribe(Subscriber),
    AddBlock(Arc<Block>),
    MineBlock(MiningReply),
    ConfirmStored(oneshot::Sender<bool>),
    Block(BlockId, oneshot::Sender<Option<Arc<Block>>>),
    /// Submits a transaction, and replies with its id. The command is either [`Command::Submit`],
    /// with the transaction's id, or one that has the node sign a transaction.
    Submit(Command, Option<TxId>, SubmitReply),
    Captured(Query, oneshot::Sender<Option<Vec<Entry>>>),
    Deliver(Box<Delivery>, oneshot::Sender<DeliveryResult>),
}

pub(super) type SubmitReply = oneshot::Sender<Result<TxId, RequestError>>;

/// The context that the driver shares with its tasks: the transport, settings, workers and
/// channels.
pub(super) struct Shared {
    pub connector: Connector,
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
    /// The channel that returns the results of dials, lookups, workers, the miner, the store and
    /// the port mapping to the driver.
    pub results: mpsc::UnboundedSender<Input>,
    pub next_connection: AtomicU64,
    /// A flag that tells all tasks when the node shuts down.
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

/// The channels and other sources of input that wake the node's driver task.
pub(super) struct Sources {
    pub requests: mpsc::UnboundedReceiver<Request>,
    pub results: mpsc::UnboundedReceiver<Input>,
    pub inbox: InboxReceiver,
    pub listener: Option<Acceptor>,
    pub mapping: Option<MappingRequest>,
}

struct OpenConnection {
    handle: Arc<ConnectionHandle>,
    /// Whether the connection is closing, so that its further inputs are ignored.
    closing: bool,
    /// The connection's outbox statistics, as last published in an event.
    outbox: OutboxStats,
    /// The connection's counts of sent and lost packets, as last published in an event.
    packets: Packets,
}

/// The counts of the driver's dials, lookups, validations and signature checks that haven't
/// returned a result yet.
#[derive(Default)]
struct Pending {
    dials: Arc<AtomicUsize>,
    lookups: usize,
    validations: usize,
    /// The number of transactions whose signatures are being checked.
    checks: usize,
    /// The number of transactions that each pending signature check request has added to `checks`.
    /// A request can return fewer results than that, because a check that panics is left out.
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
    /// The transactions submitted through a node client whose checks are still pending. The id is
    /// `None` until the node has signed the transaction.
    submissions: Vec<(Option<TxId>, SubmitReply)>,
    /// The submitted transactions that the node accepted while handling the current input. Their
    /// callers are answered once they are stored.
    accepted: Vec<(TxId, SubmitReply)>,
    /// The callbacks that wait for a store commit, held back while the state machine is still
    /// collecting blocks to store.
    confirmations: Vec<Confirmation>,
    /// The callers that wait for a block to be mined on demand, in the order of their requests.
    block_callers: VecDeque<BlockCaller>,
    delivery_callers: DeliveryCallers,
    /// Rate-limits the warnings about nodes with another transport, which any host can cause.
    mismatch_warnings: LogThrottle,
    outputs: Vec<Output>,
    /// The timer that fires at the state machine's next deadline.
    timer: Pin<Box<Sleep>>,
    /// The current time, which is read once for each batch of inputs.
    now: Time,
    /// How far the user has shifted the node's clock, in milliseconds.
    skew_millis: i64,
    /// How far the node's clock is ahead of the system clock, after the system clock was set back.
    clock_lead: Duration,
    /// When the node's clock was last compared with the system clock.
    lead_checked: Time,
    /// Whether the node is shutting down, so that it starts no new connections or lookups.
    stopping: bool,
    /// Whether the state machine has stopped.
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
            skew_millis: 0,
            clock_lead: Duration::ZERO,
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
        // The listener starts after the state machine, whose start sets the rules for admitting
        // connections.
        let (accepted_sender, mut accepted) = mpsc::channel(PENDING_INBOUND);
        let mut listening = JoinSet::new();
        if let Some(listener) = listener {
            self.spawn_listener(listener, accepted_sender, &mut listening);
        }
        self.spawn_mapping(mapping);

        let mut mode = self.shared.pause.subscribe();
        let mut items = Vec::new();
        let mut batch = Vec::new();
        let deadline = loop {
            // Copy the mode, so that the channel is not locked while the loop waits.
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

            // Backpressure: the peers' messages wait while too many signature checks are pending.
            let can_check_more = self.pending.checks < PENDING_CHECKS;
            tokio::select! {
                _ = mode.changed() => {}
                request = requests.recv() => match request {
                    // Without a handle, the node shuts down too.
                    None | Some(Request::Command(Command::Shutdown)) => {
                        let deadline = Instant::now() + STATE_SHUTDOWN;
                        self.finish_validations(&mut results).await;
                        self.now = self.shared.clock.now();
                        self.handle(Input::Command(Command::Shutdown));
                        break deadline;
                    }
                    Some(request) => self.on_request(request),
                },
                _ = results.recv_many(&mut batch, INPUT_BATCH) => self.on_results(&mut batch),
                _ = inbox.recv_many(&mut items, INPUT_BATCH), if can_check_more => {
                    self.on_items(&mut items);
                }
                Some(accepted) = accepted.recv() => self.accept(accepted),
                Some(_) = self.tasks.join_next() => {}
                () = &mut self.timer, if !self.stopped => {}
            }
        };
        // Wait for the listener to end, so that the port is free when the node has stopped.
        listening.shutdown().await;
        drop(accepted);
        // Tell pending dials, handshakes and lookups to end.
        self.shared.stopping.send_replace(true);
        self.shut_down(&mut inbox, &mut results, deadline).await
    }

    /// Spawns the task that accepts inbound connections and sends them to `accepted`.
    fn spawn_listener(
        &self,
        listener: Acceptor,
        accepted: mpsc::Sender<Accepted<Incoming>>,
        listening: &mut JoinSet<()>,
    ) {
        let shared = Arc::clone(&self.shared);
        let report = move |error| {
            let part = Failure::LISTENER.into();
            shared.send_result(Input::Command(Command::Report { part, error }));
        };

        let shared = Arc::clone(&self.shared);
        // Fails only if the node shuts down.
        let warn = move |text| drop(shared.inbox.send(Item::Warning(text), None));

        listening.spawn(accept_connections(
            listener,
            Arc::clone(&self.filter),
            Arc::clone(&self.shared.pause),
            accepted,
            self.shared.timing.handshake,
            report,
            warn,
        ));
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
        let plain =
            (self.shared.connector.credentials.transport() == Transport::Plain).then(|| {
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
        // Set the timer at least one tick ahead, so that a deadline that does not move cannot cause
        // a busy loop.
        let due = self.shared.clock.instant(self.behavior.next_deadline());
        self.timer.as_mut().reset(due.max(Instant::now() + Duration::from_millis(1)));
    }

    /// Updates the driver's current time. Once a second, it also checks whether the system clock
    /// was set back, and corrects the times of blocks if so.
    fn read_clock(&mut self) {
        self.now = self.shared.clock.now();
        if self.now.since(self.lead_checked) < CLOCK_CHECK {
            return;
        }
        self.lead_checked = self.now;
        let lead = self.shared.clock.lead();
        if lead.abs_diff(self.clock_lead) > CLOCK_TOLERANCE {
            self.set_skew(self.skew_millis, lead);
        }
    }

    fn set_skew(&mut self, millis: i64, lead: Duration) {
        self.skew_millis = millis;
        self.clock_lead = lead;
        let millis = millis.saturating_sub_unsigned(lead.as_millis() as u64);
        self.handle(Input::Command(Command::SkewClock { millis }));
    }
}
