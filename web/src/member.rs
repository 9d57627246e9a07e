//! A node in the page. It is connected to one other node, and takes part in its network.
//!
//! The node runs in a simulation whose time is real. A second simulated node, the *gateway*, stands
//! in for the remote one, and passes messages between the simulation and the WebSocket.
//!
//! The chain is only in memory, so the node downloads it again after a reload. The page keeps the
//! node's name and key in the tab's session storage, so its coins last until the tab is closed.

use crate::connection::Connection;
use rumormill_node::Simulation;
use rumormill_node::capture::Scope;
use rumormill_node::chain::{ChainSpec, KeyPair, NodeId};
use rumormill_node::proto::{
    BehaviorWrapper, Command, Config, ConnectionId, Counters, Input, Mining, NodeBehavior, Output,
    Protocol, State, Time,
};
use rumormill_node::store::MemoryStore;
use rumormill_node::util::lock;
use rumormill_node::wire::Message;
use rumormill_scenario::class::{Feed, Instruction, Missed, NextLine, Reporter, WAITING};
use rumormill_scenario::run::{BrowserHost, system_time};
use rumormill_scenario::state::control::{Host, HostCommand, HostReport, answer_text};
use rumormill_scenario::state::model::Snapshot;
use rumormill_scenario::state::{
    CurrentEvents, EventFold, EventQueue, Record, RunEvent, RunInfo, agent_with_name,
};
use serde_json::value::RawValue;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The index of the browser page's own node in its simulation.
const OWN: usize = 0;
/// How often the counters of the page's node are read.
const COUNTER_INTERVAL: Duration = Duration::from_secs(1);
/// The gap between two turns from which the browser is taken to have suspended the page.
const SUSPENSION_GAP: Duration = Duration::from_secs(5);
/// How long the page may wait before it gives its node the next turn.
const TURN_INTERVAL: Duration = Duration::from_millis(20);

/// The message queues between the simulation's gateway node and the WebSocket connection.
#[derive(Default)]
struct Exchange {
    /// The messages from the remote node, which the gateway has yet to pass on.
    received: VecDeque<Arc<Message>>,
    /// The messages from the page's node, which have yet to go over the WebSocket.
    sent: Vec<Arc<Message>>,
    /// Whether the simulated connection has closed, so that the WebSocket must close too.
    is_closed: bool,
}

/// A simulated node that stands in for the remote node, and forwards messages to and from the
/// WebSocket.
struct Gateway {
    state: State,
    exchange: Arc<Mutex<Exchange>>,
    connection: Option<ConnectionId>,
}

impl NodeBehavior for Gateway {
    fn start(&mut self, _: Time, _: &mut Vec<Output>) {}

    fn handle(&mut self, _: Time, input: Input, out: &mut Vec<Output>) {
        let exchange = &mut *lock(&self.exchange);
        match input {
            Input::Connected { connection, .. } => self.connection = Some(connection),
            Input::Received { message, .. } => exchange.sent.push(message),
            Input::Disconnected { .. } => exchange.is_closed = true,
            _ => {}
        }
        if let Some(connection) = self.connection {
            let send = |message: Arc<Message>| Output::Send {
                to: vec![connection],
                priority: message.kind().priority(),
                message,
            };
            out.extend(exchange.received.drain(..).map(send));
        }
    }

    fn next_deadline(&self) -> Time {
        Time::MAX
    }

    fn state(&self) -> &State {
        &self.state
    }
}

/// The feed of the page's events, as lines of a recording, for the dashboard of its class.
struct ClassFeed {
    header: Arc<RawValue>,
    start: Time,
    current: Mutex<CurrentEvents>,
    /// The lines queued since the class's dashboard subscribed, or `None` if there were too many or
    /// there is no subscription.
    waiting: Arc<Mutex<Option<VecDeque<Arc<RawValue>>>>>,
}

impl ClassFeed {
    fn add(&self, line: &Record) {
        if line.has_frames() {
            return;
        }

        lock(&self.current).add(line);
        let mut waiting = lock(&self.waiting);
        if waiting.as_ref().is_some_and(|lines| lines.len() >= WAITING) {
            *waiting = None;
        }
        if let Some(lines) = waiting.as_mut() {
            lines.push_back(line.to_json(self.start).into());
        }
    }
}

impl Feed for ClassFeed {
    fn subscribe(&self) -> (Vec<Arc<RawValue>>, NextLine) {
        *lock(&self.waiting) = Some(VecDeque::new());
        let current = lock(&self.current)
            .lines()
            .iter()
            .map(|line| line.to_json(self.start).into())
            .collect::<Vec<_>>();
        let waiting = Arc::clone(&self.waiting);
        let next = move || lock(&waiting).as_mut().map(VecDeque::pop_front).ok_or(Missed);
        (std::iter::once(Arc::clone(&self.header)).chain(current).collect(), Box::new(next))
    }
}

/// Returns the socket address by which the page's node knows the remote node. A page cannot resolve
/// a host name, so the loopback address stands for one.
fn known_address(address: &str) -> Option<SocketAddr> {
    if let Ok(address) = address.parse() {
        return Some(address);
    }
    let (_, port) = address.rsplit_once(':')?;
    Some(SocketAddr::from((Ipv4Addr::LOCALHOST, port.parse().ok()?)))
}

/// Returns the configuration of the page's node, which mines and tells its peers this name.
fn node_config(name: &str) -> Config {
    let mut config = Config {
        mining: Some(Mining { tries_per_second: Mining::DEFAULT_TRIES }),
        ..Config::default()
    };
    // The page reads the counters itself, so the node needn't report them.
    config.timing.report = (Duration::ZERO, Duration::ZERO);
    config.reports_transfers = true;
    config.reports_peer_messages = true;
    config.agent = agent_with_name(&config.agent, name);
    config
}

/// Returns a wrapper that makes a node a class member, which sends `feed` to the class's dashboard.
/// What that dashboard wants shown goes to `events`.
fn with_reporter(feed: Arc<dyn Feed>, events: Arc<EventQueue>) -> BehaviorWrapper {
    Arc::new(move |mut state| {
        let events = Arc::clone(&events);
        let reporter = Reporter::new(Arc::clone(&feed), None, move |instruction| {
            if let Instruction::Show(control) = instruction {
                events.control(system_time(), control);
            }
        });
        state.add_protocol(Box::new(reporter.without_orders()) as Box<dyn Protocol>);
        Box::new(state)
    })
}

pub(crate) struct Member {
    simulation: Simulation,
    keys: KeyPair,
    host: BrowserHost,
    /// The address on which the remote node listens.
    address: SocketAddr,
    connection: Option<Connection>,
    exchange: Arc<Mutex<Exchange>>,
    /// The index of the simulated node that stands in for the remote node, with that node's id.
    gateway: Option<(usize, NodeId)>,
    events: Arc<EventQueue>,
    feed: Arc<ClassFeed>,
    fold: EventFold,
    /// When the node's counters were last read.
    counters_read_at: Time,
}

impl Member {
    /// Starts a node that mines, and is not connected yet. `seed` is its secret key, which the page
    /// keeps. `address` is that of the remote node.
    pub(crate) fn start(name: &str, seed: [u8; 32], address: &str) -> Result<Self, String> {
        let address =
            known_address(address).ok_or_else(|| format!("{address:?} is no host with a port"))?;
        let start = system_time();
        let keys = KeyPair::from_seed(seed);
        let name = if name.is_empty() { keys.node_id().short() } else { name.to_owned() };

        let info = RunInfo {
            title: name.clone(),
            start,
            speed_percent: 100,
            nodes: vec![name.clone()],
            ..RunInfo::default()
        };
        let events = EventQueue::new();
        let feed = Arc::new(ClassFeed {
            header: info.to_json().into(),
            start,
            current: Mutex::default(),
            waiting: Arc::default(),
        });
        let mut fold = EventFold::new(&info, Arc::clone(&events));
        fold.state.report(HostReport::Identity(Host::browser_node()));

        let simulation_seed = u64::from_le_bytes(*seed.first_chunk().unwrap_or(&[0; 8]));
        let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), simulation_seed);
        simulation.start_at(start);
        simulation.set_events(events.sink());
        simulation.add_stopped(node_config(&name), keys.clone(), Box::new(MemoryStore::default()));
        simulation.stop_listening(OWN);
        simulation.set_capture(OWN, Scope::All);
        simulation.set_behavior(OWN, Some(with_reporter(feed.clone(), Arc::clone(&events))));
        simulation.restart(OWN).map_err(|error| error.to_string())?;

        Ok(Self {
            simulation,
            keys,
            host: BrowserHost::new(name),
            address,
            connection: None,
            exchange: Arc::default(),
            gateway: None,
            events,
            feed,
            fold,
            counters_read_at: start,
        })
    }

    /// Begins the encrypted handshake, once the page has opened the WebSocket.
    pub(crate) fn connect(&mut self) -> Result<(), String> {
        self.connection = Some(Connection::new(&self.keys).map_err(|error| error.to_string())?);
        Ok(())
    }

    /// Returns whether the node is using the WebSocket.
    pub(crate) fn is_connected(&self) -> bool {
        self.connection.is_some()
    }

    /// Drops the connection to the remote node, after the WebSocket has closed.
    pub(crate) fn disconnect(&mut self) {
        self.connection = None;
        if let Some((gateway, _)) = self.gateway {
            self.simulation.kill(gateway);
        }
    }

    /// Processes bytes from the WebSocket. Once the handshake is complete, the page's node connects
    /// to the remote one.
    pub(crate) fn receive(&mut self, bytes: &[u8]) -> Result<(), String> {
        let Some(connection) = &mut self.connection else { return Ok(()) };
        let mut messages = Vec::new();
        if let Some(peer) = connection.receive(bytes, &mut messages)? {
            self.add_gateway(peer)?;
        }
        lock(&self.exchange).received.extend(messages.into_iter().map(Arc::new));
        Ok(())
    }

    /// Starts the simulated stand-in for the remote node `peer`, and has the page's node connect to
    /// it.
    fn add_gateway(&mut self, peer: NodeId) -> Result<(), String> {
        self.exchange = Arc::default();
        let exchange = Arc::clone(&self.exchange);
        let behavior = Arc::new(move |state| {
            Box::new(Gateway { state, exchange: Arc::clone(&exchange), connection: None })
                as Box<dyn NodeBehavior>
        });
        let started = match self.gateway {
            Some((gateway, known)) if known == peer => {
                self.simulation.set_behavior(gateway, Some(behavior));
                self.simulation.restart(gateway)
            }
            _ => self
                .simulation
                .add_gateway(peer, self.address, behavior)
                .map(|gateway| self.gateway = Some((gateway, peer))),
        };
        started.map_err(|error| error.to_string())?;
        self.simulation.command(OWN, Command::Connect(self.address));
        Ok(())
    }

    /// Advances the simulation to the current real time, and sends its outgoing messages. Returns
    /// how long to wait before the next turn.
    pub(crate) fn turn(&mut self) -> Result<Duration, String> {
        let now = system_time();
        if let Some((gateway, _)) = self.gateway {
            // Any input makes the gateway pass on the messages that have arrived.
            self.simulation.read(gateway, Counters::Traffic);
        }
        if now.since(self.counters_read_at) >= COUNTER_INTERVAL {
            self.counters_read_at = now;
            self.simulation.read(OWN, Counters::Traffic);
            self.simulation.read(OWN, Counters::Statistics);
        }

        let passed = now.since(self.simulation.now());
        // A page that the browser has suspended doesn't catch up on the mining that it missed.
        let was_suspended = passed >= SUSPENSION_GAP;
        self.simulation.set_paused(OWN, was_suspended);
        self.simulation.run_for(passed);
        self.simulation.set_paused(OWN, false);

        let exchange = &mut *lock(&self.exchange);
        if let Some(connection) = &mut self.connection {
            exchange.sent.drain(..).try_for_each(|message| connection.send(&message))?;
        }
        if std::mem::take(&mut exchange.is_closed) {
            self.connection = None;
        }
        Ok(TURN_INTERVAL)
    }

    /// Takes the encrypted bytes that the WebSocket has to send.
    pub(crate) fn take_written(&mut self) -> Vec<u8> {
        self.connection.as_mut().map(Connection::take_written).unwrap_or_default()
    }

    pub(crate) fn snapshot(&mut self) -> Arc<Snapshot> {
        let now = system_time();
        if let Some(reader) = &mut self.host.conversation
            && let Some(news) =
                reader.poll(|query| Some(self.simulation.capture(OWN)?.read(now, query)))
        {
            self.events.control(now, news);
        }
        self.fold.catch_up(now, |line| self.feed.add(line));
        self.fold.state.run_snapshot(now)
    }

    pub(crate) fn execute(&mut self, command: HostCommand) {
        let Some(answer) = self.host.perform(command, &mut self.simulation) else { return };
        self.events.control(system_time(), RunEvent::Notice { text: answer_text(&answer) });
        self.fold.state.report(HostReport::Answer(answer));
    }
}
