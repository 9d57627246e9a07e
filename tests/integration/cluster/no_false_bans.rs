//! In a simulated network of a hundred honest nodes, no node is banned, penalized or disconnected
//! unless it caused that itself.
//!
//! Nodes shut down, crash, start late and pause, connections become slow, and clocks are wrong. The
//! test records all these faults and compares them with what the nodes do to each other.
//!
//! To simulate twenty days and print statistics:
//! `cargo test --release --test integration no_false_bans -- --ignored --nocapture`

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::{ChainSpec, KeyPair, NodeId};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::limits::{ANSWER_TIMEOUT, LONGEST_ANSWER_TIMEOUT};
use rumormill_node::proto::{
    BanReason, Command, Config, DisconnectReason, Event, Mining, Misbehavior, NodeEvent,
    ReputationReason, Time, Timing,
};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use rumormill_node::wire::GoodbyeReason;
use rumormill_scenario::preset::Profile;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3_600);

const NODES: usize = 100;
/// Nodes whose addresses all others know.
const BOOTSTRAP_NODES: usize = 3;
/// Nodes that start at any time of the run. The others start within the first minute.
const LATE_NODES: usize = 12;
/// One node in this many mines.
const MINER_INTERVAL: usize = 20;
/// Tries per second of each miner. Every try is a real hash.
const TRIES_PER_SECOND: u64 = 20;
const BLOCK_TIME: Duration = Duration::from_secs(600);
const PAYMENT_INTERVAL: Duration = Duration::from_secs(15);
/// When faults begin. By then, the nodes have found each other.
const FIRST_FAULTS: Duration = Duration::from_secs(120);

/// One-way latencies in milliseconds between western Europe, eastern and western North America,
/// Japan and Brazil: about half of the round trips measured between data centers there.
const LATENCIES: [[u64; 5]; 5] = [
    [8, 40, 70, 115, 95],
    [40, 8, 32, 80, 58],
    [70, 32, 8, 52, 88],
    [115, 80, 52, 8, 130],
    [95, 58, 88, 130, 8],
];

/// How long after its end a fault can still cause a reaction: the longest wait for an answer, plus
/// the time until it counts as unanswered.
const EFFECT: Duration =
    Duration::from_secs(LONGEST_ANSWER_TIMEOUT.as_secs() + ANSWER_TIMEOUT.as_secs());

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fault {
    ShutDown,
    Crashed,
    Paused,
    /// High latency and low bandwidth.
    Slow,
}

/// Each fault with its number per hour and its shortest and longest duration.
const FAULTS: [(Fault, f64, Duration, Duration); 5] = [
    (Fault::ShutDown, 4.0, MINUTE, HOUR),
    (Fault::Crashed, 4.0, SECOND, Duration::from_secs(600)),
    (Fault::Paused, 12.0, SECOND, MINUTE),
    (Fault::Paused, 2.0, MINUTE, Duration::from_secs(600)),
    (Fault::Slow, 6.0, MINUTE, Duration::from_secs(600)),
];

#[derive(Clone, Copy)]
struct FaultRecord {
    node: usize,
    fault: Fault,
    start: Time,
    /// [`Time::MAX`] while the fault is active.
    end: Time,
}

#[derive(Default)]
struct FaultLog(Vec<FaultRecord>);

impl FaultLog {
    /// Faults of a node that may have had an effect between `from` and `to`.
    fn effective(
        &self,
        node: usize,
        from: Time,
        to: Time,
        faults: &[Fault],
    ) -> impl Iterator<Item = &FaultRecord> {
        self.0.iter().filter(move |record| {
            record.node == node
                && faults.contains(&record.fault)
                && record.start <= to
                && record.end + EFFECT >= from
        })
    }

    fn explains(&self, node: usize, at: Time, faults: &[Fault]) -> bool {
        self.effective(node, at, at, faults).next().is_some()
    }

    /// The start of the pause after which a node may still be catching up, or `at`.
    fn outdated_since(&self, node: usize, at: Time) -> Time {
        self.effective(node, at, at, &[Fault::Paused])
            .map(|record| record.start)
            .min()
            .unwrap_or(at)
    }

    fn end_fault(&mut self, node: usize, now: Time) {
        let active =
            self.0.iter_mut().filter(|record| record.node == node && record.end == Time::MAX);
        active.for_each(|record| record.end = now);
    }
}

/// What a node did to a peer.
#[derive(Clone, Debug)]
enum Reaction {
    Banned(BanReason),
    Penalized(ReputationReason),
    Disconnected(DisconnectReason),
}

impl Reaction {
    /// The reaction that an event reports, with the peer; `None` for the peer if it is about an IP
    /// address.
    fn from_event(event: &Event) -> Option<(Option<NodeId>, Self)> {
        match event {
            Event::Banned { peer, reason, .. } => Some((Some(*peer), Self::Banned(*reason))),
            Event::AddressBanned { reason, .. } => Some((None, Self::Banned(*reason))),
            Event::Reputation { peer, delta, reason, .. } if *delta < 0 => {
                Some((Some(*peer), Self::Penalized(*reason)))
            }
            Event::Disconnected { peer, reason, .. } => {
                Some((Some(*peer), Self::Disconnected(reason.clone())))
            }
            _ => None,
        }
    }

    /// Whether `peer` itself gave `node` cause for it.
    fn is_justified(&self, faults: &FaultLog, at: Time, node: usize, peer: usize) -> bool {
        use DisconnectReason as Reason;
        let peer_was = |kinds: &[Fault]| faults.explains(peer, at, kinds);
        match self {
            // A paused node does not answer, which justifies a penalty. A slow connection is not
            // its fault.
            Self::Penalized(ReputationReason::Misbehavior(
                Misbehavior::NoAnswer | Misbehavior::LateAnswer,
            )) => peer_was(&[Fault::Paused]),
            Self::Banned(_) | Self::Penalized(_) => false,
            Self::Disconnected(reason) => match reason {
                // These reasons need no fault: free slots, duplicates and connections made for one
                // query.
                Reason::ShuttingDown
                | Reason::Evicted
                | Reason::NoFreeSlot
                | Reason::Duplicate
                | Reason::Idle
                | Reason::FeelerAnswered
                | Reason::TooManyQueries
                | Reason::QueryEvicted
                | Reason::OwnAddress
                | Reason::ClosedByPeer => true,
                // Most goodbyes pass here, because the peer's own event is checked as well.
                Reason::Goodbye(goodbye) => {
                    !matches!(goodbye, GoodbyeReason::Reputation | GoodbyeReason::Banned)
                }
                // A node that was paused notices the reset afterwards.
                Reason::ConnectionReset => {
                    let outdated_since = faults.outdated_since(node, at);
                    faults
                        .effective(peer, outdated_since, at, &[Fault::ShutDown, Fault::Crashed])
                        .next()
                        .is_some()
                }
                // The protocol allows three seconds. On a slow line, a packet that is lost twice
                // takes as long. No reputation suffers, and the node dials again.
                Reason::HandshakeTimeout | Reason::QueryTimeout => {
                    [node, peer].into_iter().any(|node| profile(node) != Profile::Home)
                        || peer_was(&[Fault::Paused, Fault::ShutDown, Fault::Crashed, Fault::Slow])
                        || faults.explains(node, at, &[Fault::Slow])
                }
                Reason::PingTimeout(_) => peer_was(&[Fault::Paused]),
                _ => false,
            },
        }
    }
}

impl fmt::Display for Reaction {
    /// Replaces numbers by `#`, so that reactions of one kind can be counted.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Banned(reason) => format!("banned: {reason}"),
            Self::Penalized(reason) => format!("penalized: {reason}"),
            Self::Disconnected(reason) => format!("disconnected: {reason}"),
        };
        let text: String = text.chars().map(|c| if c.is_ascii_digit() { '#' } else { c }).collect();
        f.write_str(&text.replace("##", "#"))
    }
}

#[derive(Default)]
struct Observed {
    events: u64,
    blocks: u64,
    /// Time, node, peer and reaction.
    reactions: Vec<(Time, usize, Option<NodeId>, Reaction)>,
}

fn keys(node: usize) -> KeyPair {
    let mut seed = [11; 32];
    seed[..8].copy_from_slice(&(node as u64).to_le_bytes());
    KeyPair::from_seed(seed)
}

/// The quality of a node's own line.
fn profile(node: usize) -> Profile {
    match node {
        _ if node % 50 == 17 => Profile::Bad,
        _ if node % 12 == 5 => Profile::Constrained,
        _ => Profile::Home,
    }
}

/// The conditions between two regions, with the worse line of the two nodes.
fn link_conditions(rng: &mut ChaCha8Rng, from: usize, to: usize) -> LinkConditions {
    let worse = if profile(from) as usize >= profile(to) as usize {
        profile(from).conditions()
    } else {
        profile(to).conditions()
    };
    let latency = Duration::from_millis(LATENCIES[from % 5][to % 5]);
    let jitter = worse.jitter + latency / 10;
    LinkConditions {
        latency: worse.latency + latency,
        jitter,
        loss: rng.random_range(worse.loss / 2..=worse.loss * 2),
        ..worse
    }
}

struct Network {
    sim: Simulation,
    start: Time,
    rng: ChaCha8Rng,
    fault_log: FaultLog,
    observed: Arc<Mutex<Observed>>,
    /// The active fault of each affected node, and when it ends.
    active_faults: BTreeMap<usize, (Fault, Duration)>,
    /// Nodes that have not started yet, and when they do.
    not_started: BTreeMap<usize, Duration>,
    clock_skews_ms: Vec<i64>,
    /// Link conditions without faults, by sender and receiver.
    links: Vec<Vec<LinkConditions>>,
    fault_counts: BTreeMap<Fault, usize>,
}

impl Network {
    fn new(seed: u64, duration: Duration, block_time: Duration) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut allocation: Vec<_> =
            (0..NODES).map(|node| (keys(node).account_id(), 1_000_000)).collect();
        allocation.sort_unstable();
        let spec = ChainSpec { allocation, ..ChainSpec::lab() };
        let miners = NODES.div_ceil(MINER_INTERVAL) as u64;
        let spec = spec.with_miners(block_time.as_millis() as u64, miners * TRIES_PER_SECOND);
        let mut sim = Simulation::new(Arc::new(spec), seed);
        let observed = Arc::new(Mutex::new(Observed::default()));
        let sink = Arc::clone(&observed);
        sim.set_events(Arc::new(move |event: NodeEvent| {
            let mut observed = sink.lock().unwrap();
            observed.events += 1;
            observed.blocks += u64::from(matches!(event.event, Event::BlockMined { .. }));
            if let Some((peer, reaction)) = Reaction::from_event(&event.event) {
                observed.reactions.push((event.at, event.node as usize, peer, reaction));
            }
        }));
        let links: Vec<Vec<_>> = (0..NODES)
            .map(|from| (0..NODES).map(|to| link_conditions(&mut rng, from, to)).collect())
            .collect();
        for (from, row) in links.iter().enumerate() {
            row.iter().enumerate().for_each(|(to, conditions)| sim.set_link(from, to, *conditions));
        }
        let clock_skews_ms = (0..NODES)
            .map(|node| if node % 10 == 3 { rng.random_range(-8_000..=8_000) } else { 0 })
            .collect();
        let mut not_started = BTreeMap::new();
        for node in 0..NODES {
            let config = Config {
                bootstrap: (0..BOOTSTRAP_NODES)
                    .filter(|known| *known != node)
                    .map(Simulation::address)
                    .collect(),
                timing: Timing::PUBLIC,
                mining: (node % MINER_INTERVAL == 1)
                    .then_some(Mining { tries_per_second: TRIES_PER_SECOND }),
                ..Config::default()
            };
            sim.add_stopped(config, keys(node), Box::new(MemoryStore::new()));
            let latest = if node >= NODES - LATE_NODES { duration } else { MINUTE };
            not_started.insert(node, rng.random_range(Duration::ZERO..latest));
        }
        Self {
            start: sim.now(),
            sim,
            rng,
            fault_log: FaultLog::default(),
            observed,
            active_faults: BTreeMap::new(),
            not_started,
            clock_skews_ms,
            links,
            fault_counts: BTreeMap::new(),
        }
    }

    fn start_node(&mut self, node: usize) {
        self.sim.restart(node).unwrap();
        self.sim.command(node, Command::SkewClock { millis: self.clock_skews_ms[node] });
    }

    /// Changes all links of a node in both directions.
    fn change_links(&mut self, node: usize, change: impl Fn(LinkConditions) -> LinkConditions) {
        for other in (0..NODES).filter(|other| *other != node) {
            self.sim.set_link(node, other, change(self.links[node][other]));
            self.sim.set_link(other, node, change(self.links[other][node]));
        }
    }

    /// Injects a fault into a random node that has none. Three quarters of the nodes always stay
    /// without faults.
    fn inject(&mut self, fault: Fault, duration: Duration) {
        let (now, elapsed) = (self.sim.now(), self.sim.elapsed());
        let healthy: Vec<_> = (0..NODES)
            .filter(|node| {
                !self.active_faults.contains_key(node) && !self.not_started.contains_key(node)
            })
            .filter(|node| self.sim.node(*node).is_some())
            .collect();
        if healthy.len() < NODES * 3 / 4 {
            return;
        }
        let node = healthy[self.rng.random_range(0..healthy.len())];
        match fault {
            Fault::ShutDown => self.sim.command(node, Command::Shutdown),
            Fault::Crashed => self.sim.kill(node),
            Fault::Paused => self.sim.set_paused(node, true),
            Fault::Slow => {
                let latency =
                    self.rng.random_range(Duration::from_millis(300)..Duration::from_millis(1_500));
                let (loss, bandwidth) =
                    (self.rng.random_range(0..20_000), self.rng.random_range(10_000..32_000));
                self.change_links(node, |normal| LinkConditions {
                    latency: normal.latency + latency,
                    loss: normal.loss + loss,
                    bandwidth: Some(bandwidth),
                    ..normal
                });
            }
        }
        self.fault_log.0.push(FaultRecord { node, fault, start: now, end: Time::MAX });
        self.active_faults.insert(node, (fault, elapsed + duration));
        *self.fault_counts.entry(fault).or_default() += 1;
    }

    fn end_fault(&mut self, node: usize, fault: Fault) {
        match fault {
            Fault::ShutDown | Fault::Crashed => self.start_node(node),
            Fault::Paused => self.sim.set_paused(node, false),
            Fault::Slow => self.change_links(node, |normal| normal),
        }
        self.fault_log.end_fault(node, self.sim.now());
    }

    /// Ends faults and starts nodes that are due.
    fn process_due(&mut self) {
        let now = self.sim.elapsed();
        for (node, (fault, _)) in
            self.active_faults.extract_if(.., |_, (_, end)| *end <= now).collect::<Vec<_>>()
        {
            self.end_fault(node, fault);
        }
        for (node, _) in
            self.not_started.extract_if(.., |_, start| *start <= now).collect::<Vec<_>>()
        {
            self.start_node(node);
        }
    }

    fn pay(&mut self) {
        let (from, to) = (self.rng.random_range(0..NODES), self.rng.random_range(0..NODES));
        let fee = self.rng.random_range(1..10);
        if self.sim.node(from).is_some() {
            self.sim.command(from, Command::Transfer { to: keys(to).account_id(), amount: 1, fee });
        }
    }

    /// Runs in steps of a second, with `density` times as many faults.
    fn run(&mut self, duration: Duration, density: f64) {
        let mut last_payment = Duration::ZERO;
        while self.sim.elapsed() < duration {
            self.process_due();
            if self.sim.elapsed() >= last_payment + PAYMENT_INTERVAL {
                last_payment = self.sim.elapsed();
                self.pay();
            }
            // One pause that outlasts a ping and its timeout is forced, because a short run may not
            // draw any.
            if self.sim.elapsed() == FIRST_FAULTS {
                self.inject(Fault::Paused, (Timing::PUBLIC.ping + Timing::PUBLIC.pong) * 3 / 2);
            }
            for (fault, per_hour, shortest, longest) in FAULTS {
                if self.sim.elapsed() >= FIRST_FAULTS
                    && self.rng.random_bool(per_hour * density / HOUR.as_secs_f64())
                {
                    let duration = self.rng.random_range(shortest..longest);
                    self.inject(fault, duration);
                }
            }
            self.sim.run_for(SECOND);
        }
        for (node, (fault, _)) in std::mem::take(&mut self.active_faults) {
            self.end_fault(node, fault);
        }
    }

    /// Returns descriptions of all unjustified reactions, and the number of reactions of each kind.
    fn check_reactions(&self) -> (Vec<String>, BTreeMap<String, usize>) {
        let observed = self.observed.lock().unwrap();
        let nodes: BTreeMap<_, _> = (0..NODES).map(|node| (keys(node).node_id(), node)).collect();
        let (mut unjustified, mut counts) = (Vec::new(), BTreeMap::<String, usize>::new());
        for (at, node, peer, reaction) in &observed.reactions {
            *counts.entry(reaction.to_string()).or_default() += 1;
            let peer = peer.as_ref().and_then(|peer| nodes.get(peer)).copied();
            if !peer.is_some_and(|peer| reaction.is_justified(&self.fault_log, *at, *node, peer)) {
                let time = at.since(self.start).as_secs();
                let node_faults = self.describe_faults(Some(*node), *at);
                let peer_faults = self.describe_faults(peer, *at);
                unjustified.push(format!(
                    "{time} s: n{node} {node_faults}, {peer:?} {peer_faults}: {reaction:?}"
                ));
            }
        }
        (unjustified, counts)
    }

    /// The recent faults of a node.
    fn describe_faults(&self, node: Option<usize>, at: Time) -> String {
        let is_recent = |record: &&FaultRecord| {
            Some(record.node) == node && record.start <= at && record.end + EFFECT * 10 >= at
        };
        let descriptions = self.fault_log.0.iter().filter(is_recent).map(|record| {
            let (start, end) = (at.since(record.start).as_secs(), at.since(record.end).as_secs());
            format!("{:?} from {start} s to {end} s ago", record.fault)
        });
        format!("({})", descriptions.collect::<Vec<_>>().join(", "))
    }
}

/// Simulates a network with `density` times as many faults and blocks. Returns descriptions of all
/// unjustified reactions.
fn unjustified_reactions(seed: u64, duration: Duration, density: u32) -> Vec<String> {
    let block_time = BLOCK_TIME / density;
    let mut network = Network::new(seed, duration, block_time);
    network.run(duration, f64::from(density));
    let (unjustified, counts) = network.check_reactions();
    {
        let observed = network.observed.lock().unwrap();
        let messages = network.sim.delivered();
        println!(
            "seed {seed}: {} events, {messages} messages, {} blocks",
            observed.events, observed.blocks
        );
    }
    println!("  faults: {:?}", network.fault_counts);
    counts.iter().for_each(|(reaction, count)| println!("  {count:7} {reaction}"));
    unjustified.iter().take(40).for_each(|reaction| println!("  UNJUSTIFIED {reaction}"));
    // The test proves nothing unless there were faults of each kind and nodes noticed them.
    assert_eq!(network.fault_counts.len(), 4, "{:?}", network.fault_counts);
    let observed = network.observed.lock().unwrap();
    let is_ping_timeout = |reaction: &Reaction| {
        matches!(reaction, Reaction::Disconnected(DisconnectReason::PingTimeout(_)))
    };
    assert!(
        observed.reactions.iter().any(|(.., reaction)| is_ping_timeout(reaction)),
        "{counts:?}"
    );
    drop(observed);
    assert!(
        network.sim.run_until(HOUR, SECOND, Simulation::agrees),
        "seed {seed}: the nodes do not agree"
    );
    // Chance and missing miners may cost two thirds of the blocks.
    let min_height = duration.as_secs() / block_time.as_secs() / 3;
    let height = network.sim.nodes().map(|node| node.ledger().tip().height).min().unwrap_or(0);
    assert!(height >= min_height, "seed {seed}: height {height}");
    network.sim.nodes().for_each(|node| assert_eq!(node.exceeded_limit(), None));
    unjustified
}

/// Fifteen minutes with the faults and blocks of two and a half hours.
#[test]
fn honest_nodes_are_not_penalized_within_fifteen_minutes() {
    assert_eq!(unjustified_reactions(1, MINUTE * 15, 10), Vec::<String>::new());
}

/// Takes three minutes per day on one core. `SEEDS=7..9` simulates only these days.
#[test]
#[ignore = "takes an hour: run it manually, in release mode"]
fn by_hand_honest_nodes_are_not_penalized_within_twenty_days() {
    let seeds = std::env::var("SEEDS").unwrap_or_else(|_| "0..20".to_owned());
    let (first, end) = seeds.split_once("..").expect("SEEDS is a range such as 0..20");
    let seeds = first.parse().expect("a number")..end.parse().expect("a number");
    let unjustified: BTreeMap<u64, _> =
        seeds.map(|seed| (seed, unjustified_reactions(seed, HOUR * 24, 1))).collect();
    assert!(unjustified.values().all(Vec::is_empty), "{unjustified:#?}");
}

#[test]
fn only_faults_of_the_peer_justify_a_reaction() {
    let at = |seconds: u64| Time(seconds * 1_000_000);
    let record = |node, fault, start, end| FaultRecord { node, fault, start: at(start), end };
    let faults = FaultLog(vec![
        record(1, Fault::Paused, 100, at(130)),
        record(2, Fault::Slow, 100, Time::MAX),
    ]);
    let penalty = |misbehavior| Reaction::Penalized(ReputationReason::Misbehavior(misbehavior));
    let timeout = Reaction::Disconnected(DisconnectReason::PingTimeout(Duration::from_secs(21)));
    for reaction in [&timeout, &penalty(Misbehavior::NoAnswer)] {
        assert!(reaction.is_justified(&faults, at(121), 3, 1), "the peer was paused");
        assert!(!reaction.is_justified(&faults, at(99), 3, 1), "before the pause");
        assert!(!reaction.is_justified(&faults, at(131) + EFFECT, 3, 1), "long after the pause");
        assert!(!reaction.is_justified(&faults, at(121), 1, 3), "the node itself was paused");
        assert!(!reaction.is_justified(&faults, at(121), 3, 2), "a slow connection is no cause");
    }
    let faults_while_paused = FaultLog(vec![
        record(1, Fault::Crashed, 100, at(130)),
        record(3, Fault::Paused, 90, at(600)),
    ]);
    let reset = Reaction::Disconnected(DisconnectReason::ConnectionReset);
    assert!(
        reset.is_justified(&faults_while_paused, at(600), 3, 1),
        "the peer crashed while the node was paused"
    );
    assert!(
        !reset.is_justified(&faults_while_paused, at(600), 4, 1),
        "another node would have noticed earlier"
    );
    for reaction in [
        Reaction::Banned(BanReason::Misbehavior(Misbehavior::NoAnswer)),
        penalty(Misbehavior::Spam),
        Reaction::Disconnected(DisconnectReason::LowReputation(Misbehavior::NoAnswer)),
        Reaction::Disconnected(DisconnectReason::Goodbye(GoodbyeReason::Banned)),
        Reaction::Disconnected(DisconnectReason::OutboxFull),
    ] {
        assert!(!reaction.is_justified(&faults, at(121), 3, 1), "{reaction}");
    }
}
