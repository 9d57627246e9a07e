//! How priorities share a limited bandwidth, and what becomes of dropped messages. A script takes
//! the place of the state machine.

use crate::chain::TxId;
use crate::proto::Priority::{Low, Normal};
use crate::proto::limits::{OUTBOX_AGE, OUTBOX_MESSAGES};
use crate::proto::{Backlog, Bandwidth, ConnectionId, Input, Output, Priority};
use crate::sim::*;
use crate::wire::{Message, encoded_len};
use std::sync::Mutex;

/// 1 Mbit/s.
const RATE: u64 = 125_000;
const SECOND: Duration = Duration::from_secs(1);
/// Bytes of a message that takes several chunks.
const LONG: usize = 32_000;
/// Bytes of a message that fits into one chunk.
const SHORT: usize = 320;
/// The node that sends. All others dial it.
const SENDER: usize = 0;

#[derive(Default)]
struct Log {
    connections: Vec<ConnectionId>,
    received: usize,
    received_low: usize,
    dropped: Vec<(ConnectionId, Message)>,
    deadlines: usize,
    backlogs: Vec<(ConnectionId, Backlog)>,
}

/// Carries out the outputs that it gets as orders, and logs what happens.
struct Script {
    state: State,
    log: Arc<Mutex<Log>>,
    deadline: Time,
}

impl NodeBehavior for Script {
    fn start(&mut self, _: Time, _: &mut Vec<Output>) {}

    fn handle(&mut self, _: Time, input: Input, out: &mut Vec<Output>) {
        let mut log = self.log.lock().unwrap();
        match input {
            Input::Connected { connection, .. } => log.connections.push(connection),
            Input::Received { message, .. } if message.kind().priority() == Low => {
                log.received_low += encoded_len(&message)
            }
            Input::Received { message, .. } => log.received += encoded_len(&message),
            Input::Order(Order(output)) => out.push(*output.downcast().unwrap()),
            Input::Deadline => {
                log.deadlines += 1;
                self.deadline = Time::MAX;
            }
            _ => {}
        }
    }

    fn on_dropped(&mut self, now: Time, connection: ConnectionId, message: &Message) {
        self.log.lock().unwrap().dropped.push((connection, message.clone()));
        self.deadline = now;
    }

    fn on_backlog(&mut self, _: Time, connection: ConnectionId, backlog: Backlog) {
        self.log.lock().unwrap().backlogs.push((connection, backlog));
    }

    fn next_deadline(&self) -> Time {
        self.deadline
    }

    fn state(&self) -> &State {
        &self.state
    }
}

/// A message of about this size that can't be compressed, and whose kind has this priority.
fn message(priority: Priority, bytes: usize) -> Message {
    let hashes = (0..bytes / 32).map(|index| Sha256::digest(index.to_le_bytes()).into());
    match priority {
        Low => Message::Announce { ids: hashes.map(TxId).collect() },
        _ => Message::NotFound { ids: hashes.map(Hash256).collect() },
    }
}

struct Star {
    sim: Simulation,
    logs: Vec<Arc<Mutex<Log>>>,
}

impl Star {
    fn new(peers: usize, uplink: Option<u64>, downlink: Option<u64>) -> Self {
        let mut star =
            Self { sim: Simulation::new(Arc::new(ChainSpec::lab()), 1), logs: Vec::new() };
        for index in 0..=peers {
            let log = Arc::<Mutex<Log>>::default();
            star.logs.push(Arc::clone(&log));
            let wrap: BehaviorWrapper = Arc::new(move |state| {
                Box::new(Script { state, log: log.clone(), deadline: Time::MAX })
            });

            let config =
                Config { bandwidth: Bandwidth { peer: None, total: uplink }, ..Config::default() };
            star.sim.add_stopped(
                config,
                KeyPair::from_seed([index as u8; 32]),
                Box::new(MemoryStore::new()),
            );
            star.sim.set_behavior(index, Some(wrap));
            star.sim.set_download_bandwidth(index, downlink);
            star.sim.restart(index).unwrap();

            if index != SENDER {
                star.sim.order(index, Order(Box::new(Output::Dial(Simulation::address(SENDER)))));
                star.sim.run_for(SECOND);
            }
        }
        star
    }

    fn log(&self, node: usize) -> std::sync::MutexGuard<'_, Log> {
        self.logs[node].lock().unwrap()
    }

    fn connection(&self, peer: usize) -> ConnectionId {
        self.log(SENDER).connections[peer - 1]
    }

    fn send(&mut self, peer: usize, priority: Priority, bytes: usize, count: usize) {
        let message = Arc::new(message(priority, bytes));
        for _ in 0..count {
            let output = Output::Send {
                to: vec![self.connection(peer)],
                message: Arc::clone(&message),
                priority,
            };
            self.sim.order(SENDER, Order(Box::new(output)));
        }
    }

    /// The part of a line's capacity that `bytes` have used in `seconds`.
    fn share(bytes: usize, seconds: u32) -> f64 {
        bytes as f64 / (RATE as f64 * f64::from(seconds))
    }
}

#[test]
fn low_priority_gets_its_share_of_the_uplink() {
    for is_sequential in [false, true] {
        for (low_size, low_count) in [(SHORT, 900), (LONG, 100)] {
            let mut star = Star::new(3, Some(RATE), None);
            star.sim.set_sequential_uploads(SENDER, is_sequential);
            star.send(1, Normal, LONG, 100);
            star.send(2, Low, low_size, low_count);
            star.send(3, Low, low_size, low_count);
            star.sim.run_for(20 * SECOND);

            let case = format!("messages of {low_size} bytes, sequential: {is_sequential}");
            let normal = Star::share(star.log(1).received, 20);
            assert!(normal > 0.75, "{normal} with {case}");
            let received = [2, 3].map(|peer| star.log(peer).received_low);
            let low = Star::share(received.iter().sum(), 20);
            assert!(low > 0.09, "{low} with {case}");
            // Sequential uploads are in the order in which they were queued.
            assert!(is_sequential || !received.contains(&0), "{received:?} with {case}");
        }
    }
}

#[test]
fn small_messages_pass_uploads_to_any_peer() {
    for is_sequential in [false, true] {
        let mut star = Star::new(3, Some(RATE), None);
        star.sim.set_sequential_uploads(SENDER, is_sequential);
        star.send(1, Normal, LONG, 100);
        star.send(2, Normal, LONG, 100);
        star.sim.run_for(SECOND);

        for peer in 1..=3 {
            star.send(peer, Low, SHORT, 1);
            star.sim.run_for(SECOND / 5);
            assert!(star.log(peer).received_low > 0, "peer {peer}, sequential: {is_sequential}");
        }
    }
}

#[test]
fn flood_to_all_peers_leaves_most_of_the_uplink_to_a_download() {
    let mut star = Star::new(6, Some(RATE), None);
    for peer in 1..=6 {
        star.send(peer, Low, 3_200, 900);
    }
    star.sim.run_for(5 * SECOND);

    let low_before = star.log(1).received_low;
    star.send(1, Normal, LONG, 100);
    star.sim.run_for(20 * SECOND);

    let normal = Star::share(star.log(1).received, 20);
    assert!(normal > 0.68, "{normal}");
    assert!(star.log(1).received_low > low_before);
}

#[test]
fn low_priority_gets_its_share_of_the_downlink() {
    // With a limited uplink, messages reach the downlink in chunks.
    for uplink in [None, Some(100 * RATE)] {
        let mut star = Star::new(1, uplink, Some(RATE));
        star.send(1, Normal, LONG, 100);
        star.sim.run_for(SECOND);
        star.send(1, Low, SHORT, 900);
        star.sim.run_for(10 * SECOND);

        let low = Star::share(star.log(1).received_low, 10);
        assert!((0.11..0.14).contains(&low), "{low} with an uplink of {uplink:?}");
    }
}

#[test]
fn dropped_messages_of_low_priority_are_reported() {
    let mut star = Star::new(1, None, None);
    let dropped = (star.connection(1), message(Low, SHORT));
    star.sim.set_cut(SENDER, 1, true);

    // The first one makes room for the others, and the last one finds none.
    star.send(1, Low, SHORT, 1);
    star.send(1, Normal, SHORT, OUTBOX_MESSAGES);
    star.send(1, Low, SHORT, 1);
    star.sim.run_for(OUTBOX_AGE);
    assert_eq!(star.log(SENDER).dropped, vec![dropped.clone(); 2]);
    assert!(star.log(SENDER).deadlines > 0);

    // Each of these finds only messages that are too old.
    for _ in 0..2 {
        star.send(1, Low, SHORT, 1);
        star.sim.run_for(OUTBOX_AGE);
    }
    assert_eq!(star.log(SENDER).dropped, vec![dropped; 3]);
}

#[test]
fn backlog_is_reported_with_its_cause_until_it_ends() {
    let mut star = Star::new(2, Some(RATE), None);
    star.send(1, Low, SHORT, 1);
    star.sim.run_for(SECOND);
    assert_eq!(star.log(SENDER).backlogs, [], "the line was idle");

    star.sim.set_cut(SENDER, 2, true);
    star.send(1, Low, LONG, 1);
    star.send(2, Low, SHORT, 1);
    star.sim.run_for(SECOND);

    let open = reported_backlogs(&star, 1);
    assert!(open[0].bytes > LONG / 2);
    assert!(open.iter().all(|backlog| !backlog.is_link_full));
    assert_eq!(open.last(), Some(&Backlog::default()));

    let cut = reported_backlogs(&star, 2);
    assert_eq!(cut.last().map(|backlog| backlog.is_link_full), Some(true));
}

/// What the sender has been told about its connection to a peer, the oldest report first.
fn reported_backlogs(star: &Star, peer: usize) -> Vec<Backlog> {
    let connection = star.connection(peer);
    let log = star.log(SENDER);

    let reports = log.backlogs.iter().filter(|(other, _)| *other == connection);
    reports.map(|(_, backlog)| *backlog).collect()
}
