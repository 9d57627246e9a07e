//! Simulated networks of honest nodes and adversaries.

use super::colluders::Colluders;
use super::*;
use crate::preset::{Misconduct, Preset};
use crate::run::{Backend, NodeAction, NodeFactory, OwnFaults, SimulationBackend};
use rumormill_node::chain::{ChainSpec, KeyPair, NodeId};
use rumormill_node::proto::{
    Command, Config, DisconnectReason, DiscoveryConfig, Event, Mining, Misbehavior, NodeEvent,
    RelayConfig, State,
};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn keys(index: usize) -> KeyPair {
    let mut seed = [7; 32];
    seed[..8].copy_from_slice(&(index as u64).to_le_bytes());
    KeyPair::from_seed(seed)
}

/// A full mesh of mining honest nodes, followed by adversaries that dial all of them.
struct Net {
    sim: Simulation,
    honest: usize,
    events: Arc<Mutex<Vec<NodeEvent>>>,
}

/// Tries per second of each honest miner.
const HASH_RATE: u64 = 100;

impl Net {
    fn new(honest: usize, adversaries: &[(AttackKind, Option<u64>)], seed: u64) -> Self {
        Self::with_history(honest, adversaries, seed, Duration::ZERO, Duration::ZERO)
    }

    /// The genesis is `age` old when the nodes start. The adversaries start `start_delay` later
    /// than the honest nodes.
    fn with_history(
        honest: usize,
        adversaries: &[(AttackKind, Option<u64>)],
        seed: u64,
        age: Duration,
        start_delay: Duration,
    ) -> Self {
        let count = honest + adversaries.len();
        // Each seed has its own genesis, and so its own blocks.
        let mut allocation: Vec<_> =
            (0..count).map(|index| (keys(index).account_id(), 1_000_000 + seed)).collect();
        allocation.sort_unstable();
        let hashes = honest as u64 * HASH_RATE
            + adversaries.iter().filter_map(|(_, pace)| *pace).sum::<u64>();
        let spec = ChainSpec { allocation, ..ChainSpec::lab() }.with_miners(4_000, hashes);
        let mut sim = Simulation::new(Arc::new(spec), seed);
        let events = Arc::new(Mutex::new(Vec::new()));
        let sink = Arc::clone(&events);
        sim.set_events(Arc::new(move |event| sink.lock().unwrap().push(event)));
        sim.set_links(rumormill_node::link::LinkConditions {
            latency: Duration::from_millis(20),
            ..Default::default()
        });
        sim.run_for(age);
        for index in 0..count {
            let config = Config {
                bootstrap: (0..index).map(Simulation::address).collect(),
                mining: match index.checked_sub(honest) {
                    None => Some(HASH_RATE),
                    Some(adversary) => adversaries[adversary].1,
                }
                .map(|tries_per_second| Mining { tries_per_second }),
                discovery: DiscoveryConfig::FIXED,
                relay: RelayConfig { compact_blocks: index < honest, ..RelayConfig::default() },
                ..Config::default()
            };
            let index = sim.add_stopped(config, keys(index), Box::new(MemoryStore::new()));
            if let Some(adversary) = index.checked_sub(honest) {
                if adversary == 0 {
                    sim.run_for(start_delay);
                }
                let attack = &adversaries[adversary].0;
                let colluders =
                    (honest..count).filter(|other| adversaries[other - honest].0 == *attack);
                let colluders = Arc::new(colluders.map(|other| keys(other).node_id()).collect());
                sim.set_behavior(
                    index,
                    Some(wrapper(attack.clone(), seed + index as u64, colluders, Arc::default())),
                );
            }
            sim.restart(index).unwrap();
        }
        Self { sim, honest, events }
    }

    fn honest(&self) -> impl Iterator<Item = &State> {
        self.sim.nodes().take(self.honest)
    }

    fn height(&self) -> u64 {
        self.honest().map(|node| node.ledger().tip().height).min().unwrap_or(0)
    }

    fn agree(sim: &Simulation, honest: usize) -> bool {
        let tips: BTreeSet<_> =
            sim.nodes().take(honest).map(|node| node.ledger().tip().id).collect();
        tips.len() == 1
    }

    /// Runs for a while. The honest nodes must agree, reach this height, and penalize no honest
    /// node.
    fn check(&mut self, run: Duration, min_height: u64) {
        let honest = self.honest;
        self.sim.run_for(run);
        assert!(
            self.sim.run_until(30 * SECOND, SECOND / 10, |sim| Self::agree(sim, honest)),
            "the honest nodes do not agree: {:?}",
            self.honest().map(|node| node.ledger().tip()).collect::<Vec<_>>()
        );
        assert!(self.height() >= min_height, "only {} blocks in {run:?}", self.height());
        let honest_ids: BTreeSet<_> = (0..honest).map(|index| keys(index).node_id()).collect();
        for event in
            self.events.lock().unwrap().iter().filter(|event| (event.node as usize) < honest)
        {
            let is_wrong = match &event.event {
                Event::Banned { peer, .. } | Event::Disconnected { peer, .. } => {
                    honest_ids.contains(peer)
                }
                Event::Reputation { peer, delta, .. } => *delta < 0 && honest_ids.contains(peer),
                _ => false,
            };
            assert!(!is_wrong, "an honest node penalized another one: {event:?}");
        }
        for node in self.honest() {
            assert_eq!(node.exceeded_limit(), None);
        }
    }

    fn adversary(&self) -> NodeId {
        keys(self.honest).node_id()
    }

    /// The honest nodes that emitted such an event.
    fn nodes_with_event(&self, wanted: impl Fn(&Event) -> bool) -> BTreeSet<u32> {
        let events = self.events.lock().unwrap();
        events
            .iter()
            .filter(|s| (s.node as usize) < self.honest && wanted(&s.event))
            .map(|s| s.node)
            .collect()
    }

    fn banned_by(&self) -> BTreeSet<u32> {
        let adversary = self.adversary();
        self.nodes_with_event(
            |event| matches!(event, Event::Banned { peer, .. } if *peer == adversary),
        )
    }

    fn disconnected_by(&self, wanted: impl Fn(&DisconnectReason) -> bool) -> BTreeSet<u32> {
        let adversary = self.adversary();
        self.nodes_with_event(|event| match event {
            Event::Disconnected { peer, reason, .. } => *peer == adversary && wanted(reason),
            _ => false,
        })
    }

    fn all(&self) -> BTreeSet<u32> {
        (0..self.honest as u32).collect()
    }
}

fn is_ping_timeout(reason: &DisconnectReason) -> bool {
    matches!(reason, DisconnectReason::PingTimeout(_))
}

#[test]
fn silent_node_is_disconnected_but_not_banned() {
    let mut net = Net::new(4, &[(AttackKind::Silent, None)], 1);
    net.check(60 * SECOND, 5);
    assert_eq!(net.disconnected_by(is_ping_timeout), net.all());
    assert!(net.banned_by().is_empty());
}

#[test]
fn slow_node_is_disconnected_only_if_its_pongs_are_late() {
    let mut net = Net::new(4, &[(AttackKind::Slow { delay: 2 * SECOND }, Some(HASH_RATE))], 2);
    net.check(120 * SECOND, 10);
    assert!(net.banned_by().is_empty());
    assert!(net.disconnected_by(|_| true).is_empty());
    let mut net = Net::new(4, &[(AttackKind::Slow { delay: 8 * SECOND }, Some(HASH_RATE))], 2);
    net.check(60 * SECOND, 5);
    assert_eq!(net.disconnected_by(is_ping_timeout), net.all());
    assert!(net.banned_by().is_empty());
}

#[test]
fn slow_loris_is_disconnected() {
    let mut net = Net::new(4, &[(AttackKind::SlowLoris, Some(HASH_RATE))], 3);
    net.check(60 * SECOND, 5);
    assert_eq!(net.disconnected_by(is_ping_timeout), net.all());
}

#[test]
fn spammer_is_disconnected_and_does_not_delay_others() {
    let mut net = Net::new(2, &[(AttackKind::Spam { messages_per_second: 5_000 }, None)], 4);
    net.check(12 * SECOND, 1);
    assert_eq!(
        net.disconnected_by(|reason| reason.misbehavior() == Some(Misbehavior::Spam)),
        net.all()
    );
    // Fewer messages than the limit are tolerated.
    let mut net = Net::new(2, &[(AttackKind::Spam { messages_per_second: 50 }, None)], 4);
    net.check(40 * SECOND, 3);
    assert!(net.disconnected_by(|_| true).is_empty());
}

#[test]
fn miner_of_invalid_blocks_is_banned_by_all() {
    let mut net = Net::new(4, &[(AttackKind::InvalidBlocks, None)], 5);
    net.check(180 * SECOND, 20);
    assert_eq!(net.banned_by(), net.all());
    let miner = net.adversary().account();
    for ledger in net.honest().map(State::ledger) {
        let (_, genesis) = ledger.spec().genesis();
        assert_eq!(ledger.state().get(&miner), genesis.get(&miner), "the miner got a reward");
    }
}

#[test]
fn node_that_changes_block_bodies_is_banned() {
    let mut net = Net::new(3, &[(AttackKind::InvalidBlocks, None)], 6);
    for round in 0..90 {
        let to = keys(round % 3).account_id();
        net.sim.command((round + 1) % 3, Command::Transfer { to, amount: 1, fee: 1 });
        net.sim.run_for(SECOND);
    }
    net.check(SECOND, 5);
    assert_eq!(net.banned_by(), net.all());
    assert!(net.honest().all(|node| node.mempool().len() < 10), "the transfers are mined");
}

#[test]
fn sender_of_forged_transactions_is_banned_by_all() {
    let mut net = Net::new(4, &[(AttackKind::InvalidTransactions, None)], 7);
    net.check(60 * SECOND, 5);
    assert_eq!(
        net.disconnected_by(|reason| matches!(reason, DisconnectReason::LowReputation(_))),
        net.all()
    );
    assert_eq!(net.banned_by(), net.all());
}

#[test]
fn header_flood_is_not_stored_and_ends_the_connection() {
    let mut net = Net::with_history(
        4,
        &[(AttackKind::HeaderFlood, None)],
        8,
        8 * 3_600 * SECOND,
        180 * SECOND,
    );
    net.check(60 * SECOND, 10);
    assert_eq!(
        net.disconnected_by(|reason| reason.misbehavior() == Some(Misbehavior::LowWork)),
        net.all()
    );
    for node in net.honest() {
        assert!(node.ledger().headers() < 1_000, "{} headers are kept", node.ledger().headers());
    }
}

/// Eight hours of cheap headers have more work than the first honest block, but honest nodes
/// continue to mine on blocks that they have.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn header_flood_does_not_stop_a_young_chain() {
    let mut net = Net::with_history(
        4,
        &[(AttackKind::HeaderFlood, None)],
        15,
        8 * 3_600 * SECOND,
        Duration::ZERO,
    );
    net.check(120 * SECOND, 8);
}

fn selfish(operator: Option<&str>, strategy: &[&str]) -> AttackKind {
    let strategy = strategy.iter().map(|row| (*row).to_owned()).collect();
    AttackKind::SelfishMining { followers: None, operator: operator.map(str::to_owned), strategy }
}

#[test]
fn selfish_miner_below_half_does_not_split_the_network() {
    let mut net = Net::new(5, &[(selfish(None, &[]), Some(2 * HASH_RATE))], 9);
    net.check(600 * SECOND, 60);
    assert!(net.banned_by().is_empty());
    assert!(net.disconnected_by(|_| true).is_empty());
    let reorgs = net.nodes_with_event(|event| matches!(event, Event::Reorg { .. }));
    assert_eq!(reorgs, net.all(), "its late blocks replaced honest ones");
}

/// After Eyal and Sirer: with more than a third of the hash rate, a selfish miner's share of the
/// blocks exceeds its share of the work even if it loses every tie. With 2/5 it approaches 0.48.
#[test]
fn selfish_miner_above_a_third_earns_more_than_its_share() {
    let mut net = Net::new(3, &[(selfish(None, &[]), Some(2 * HASH_RATE))], 10);
    net.check(4_000 * SECOND, 400);
    let selfish = net.adversary().account();
    let ledger = net.honest().next().unwrap().ledger();
    let blocks = ledger.tip().height;
    let own = (1..=blocks)
        .filter(|height| {
            ledger.header(&ledger.at_height(*height).unwrap()).unwrap().miner == selfish
        })
        .count();
    let percent = own as u64 * 100 / blocks;
    assert!((42..60).contains(&percent), "{own} of {blocks} blocks: {percent} %");
}

/// Returns how many blocks of one selfish miner the other one gets, and how many of them before any
/// honest node. The two are linked.
fn blocks_between_pools(operators: [Option<&str>; 2]) -> (usize, usize) {
    let mut net =
        Net::new(4, &operators.map(|operator| (selfish(operator, &[]), Some(2 * HASH_RATE))), 16);
    net.check(900 * SECOND, 80);
    let events = net.events.lock().unwrap();
    let arrivals = |of_honest: bool| {
        let received =
            events.iter().filter(move |event| ((event.node as usize) < net.honest) == of_honest);
        received.filter_map(|event| match &event.event {
            Event::BlockReceived { id, miner, .. } => Some((*id, *miner, event.at)),
            _ => None,
        })
    };
    let pools = [4, 5].map(|node| keys(node).account_id());
    let of_pools: Vec<_> = arrivals(false).filter(|(_, miner, _)| pools.contains(miner)).collect();
    let is_secret = |id, at| !arrivals(true).any(|(other, _, time)| other == id && time <= at);
    (of_pools.len(), of_pools.iter().filter(|(id, _, at)| is_secret(*id, *at)).count())
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn only_pools_of_one_operator_share_secret_blocks() {
    let (all, secret) = blocks_between_pools([None, None]);
    assert!(all > 50 && secret > all / 2, "one pool: {secret} of {all}");
    let (all, secret) = blocks_between_pools([Some("red"), Some("blue")]);
    assert!(all > 20 && secret == 0, "two pools: {secret} of {all}");
}

/// Returns the percentage of the main chain that an honest miner with 54 % of the hash power gets
/// beside two selfish ones.
fn honest_share(operators: [&str; 2]) -> usize {
    let mut text = "title = \"T\"\nabout = \"A\"\nseed = 18\nengine = \
                    \"simulation\"\ntopology.kind = \"mesh\"\nlinks.latency = \
                    \"1ms\"\nchain.constant_difficulty = true\n[nodes]\nmining = { nodes = \
                    \"all\", block_time = \"1s\" }\n"
        .to_owned();
    for (node, power) in [23, 23, 54].into_iter().enumerate() {
        text +=
            &format!("[[nodes.group]]\nname = \"m{node}\"\ncount = 1\nhash_power = \"{power}%\"\n");
    }
    for (node, operator) in operators.into_iter().enumerate() {
        text += &format!(
            "[[adversary]]\nnodes = \"m{node}\"\nbehavior = \"selfish-mining\"\noperator = \
             \"{operator}\"\n"
        );
    }
    let factory = NodeFactory::new(
        &Preset::parse("pools", &text).unwrap_or_else(|error| panic!("{error}")),
        None,
    );
    let mut backend = SimulationBackend::new(&factory);
    (0..3).for_each(|node| backend.control(node, NodeAction::Start).unwrap());
    assert!(backend.run_until(3_600 * SECOND, &mut || true));
    let ledger = backend.simulation().node(2).unwrap().ledger();
    let miner = |height| ledger.header(&ledger.at_height(height).unwrap()).unwrap().miner;
    let own = (1..=ledger.tip().height)
        .filter(|height| miner(*height) == factory.ids[2].account())
        .count();
    own * 100 / ledger.tip().height as usize
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn pools_of_a_preset_are_independent_if_their_operators_differ() {
    // Together, they earn far more than their share. Each alone earns less.
    let (one, two) = (honest_share(["red", "red"]), honest_share(["red", "blue"]));
    assert!(one < 42 && two > 50, "{one} % beside one pool, {two} % beside two");
}

/// How often a selfish miner is behind the honest nodes for more than a second.
fn seconds_behind(strategy: &[&str]) -> usize {
    let mut net = Net::new(3, &[(selfish(None, strategy), Some(2 * HASH_RATE))], 17);
    let mut was_behind = false;
    let behind = (0..1_200).filter(|_| {
        net.sim.run_for(SECOND);
        let is_behind = net.sim.nodes().last().unwrap().ledger().tip().height < net.height();
        std::mem::replace(&mut was_behind, is_behind) && is_behind
    });
    let behind = behind.count();
    net.check(SECOND, 100);
    behind
}

#[test]
fn selfish_miner_continues_behind_if_its_strategy_says_so() {
    assert_eq!(seconds_behind(&[]), 0);
    let behind = seconds_behind(&["* a", "w w w a", "w o w w a"]);
    assert!(behind > 30, "{behind}");
}

#[test]
fn equivocation_does_not_split_the_network_for_long() {
    let mut net = Net::new(4, &[(AttackKind::Equivocation, Some(2 * HASH_RATE))], 11);
    net.check(300 * SECOND, 30);
    assert!(net.banned_by().is_empty(), "both blocks are valid");
    let events = net.events.lock().unwrap();
    let blocks: BTreeSet<_> = events
        .iter()
        .filter_map(|event| match &event.event {
            Event::BlockReceived { id, height, miner, .. }
                if *miner == net.adversary().account() =>
            {
                Some((*height, *id))
            }
            _ => None,
        })
        .collect();
    let heights: BTreeSet<_> = blocks.iter().map(|(height, _)| *height).collect();
    assert!(
        blocks.len() >= heights.len() + 5,
        "{} blocks at {} heights",
        blocks.len(),
        heights.len()
    );
}

#[test]
fn stale_announcements_do_not_delay_transfers() {
    let mut net = Net::new(4, &[(AttackKind::StaleAnnouncer, None)], 12);
    let to = keys(0).account_id();
    for index in 1..4 {
        net.sim.run_for(5 * SECOND);
        net.sim.command(index, Command::Transfer { to, amount: 1, fee: 1 });
    }
    net.check(300 * SECOND, 30);
    assert_eq!(
        net.disconnected_by(|reason| matches!(reason, DisconnectReason::LowReputation(_))),
        net.all()
    );
    assert!(net.honest().all(|node| node.mempool().is_empty()), "the transfers are mined");
}

#[test]
fn ban_baiting_gets_no_honest_node_banned() {
    let mut net = Net::new(5, &[(AttackKind::BanBaiting, None)], 13);
    net.check(300 * SECOND, 30);
    assert!(!net.banned_by().is_empty());
}

#[test]
fn honest_nodes_agree_despite_several_adversaries() {
    let adversaries = [
        (AttackKind::InvalidBlocks, None),
        (AttackKind::StaleAnnouncer, None),
        (AttackKind::BanBaiting, None),
    ];
    let mut net = Net::new(7, &adversaries, 14);
    net.check(240 * SECOND, 25);
}

#[test]
fn attacks_repeat_from_a_seed() {
    let run = |seed| {
        let mut net = Net::new(
            3,
            &[
                (AttackKind::Spam { messages_per_second: 100 }, None),
                (AttackKind::Equivocation, Some(HASH_RATE)),
            ],
            seed,
        );
        net.sim.run_for(30 * SECOND);
        net.sim.trace_hash()
    };
    assert_eq!(run(1), run(1));
    assert_ne!(run(1), run(2));
}

#[test]
fn traffic_statistics_include_attack_messages() {
    let mut net = Net::new(2, &[(AttackKind::Spam { messages_per_second: 200 }, None)], 31);
    net.sim.run_for(10 * SECOND);
    let events = net.events.lock().unwrap();
    let last = |node: u32| {
        let stats = events.iter().rev().filter(|event| event.node == node);
        stats
            .filter_map(|event| {
                if let Event::TrafficStats { peers, .. } = &event.event {
                    Some(peers)
                } else {
                    None
                }
            })
            .next()
            .unwrap()
    };
    let (spammer, honest) = (last(2), last(0));
    // The numbers of the two ends of a connection differ in the lowest bit.
    let pairs = spammer.iter().filter_map(|out| {
        Some((out, honest.iter().find(|into| into.connection == out.connection ^ 1)?))
    });
    let pairs: Vec<_> = pairs.collect();
    assert_eq!(pairs.len(), 1);
    for (out, into) in pairs {
        assert!(out.messages_out > 1_500, "{out:?}");
        assert!(
            into.messages_in <= out.messages_out && into.messages_in * 10 > out.messages_out * 9,
            "{into:?} of {out:?}"
        );
        assert!(
            into.bytes_in <= out.bytes_out && into.bytes_in * 10 > out.bytes_out * 9,
            "{into:?} of {out:?}"
        );
    }
}

#[test]
fn colluders_spread_only_addresses_of_each_other() {
    use rumormill_node::chain::{BlockId, ChainId};
    use rumormill_node::proto::{ConnectionId, Input, Output, Priority};
    use rumormill_node::wire::limits::MAX_RECORDS;
    use rumormill_node::wire::{Message, NodeRecord};
    const COLLUDERS: usize = 30;
    let id = |index: usize| keys(index).node_id();
    let record = |index| {
        NodeRecord::sign(
            &keys(index),
            ChainId(1),
            &BlockId([1; 32]),
            Simulation::address(index),
            1_000 + index as u64,
        )
    };
    let ids: ColluderIds = Arc::new((0..COLLUDERS).map(id).collect());
    let mut colluders = Colluders::new(&ids);
    let (colluder, other) = (ConnectionId(1), ConnectionId(2));
    for (connection, index) in [(colluder, 1), (other, 50)] {
        let (peer, address) = (id(index), Simulation::address(index));
        let event = Event::NewPeer {
            connection,
            peer,
            address,
            agent: String::new(),
            version: 1,
            height: 0,
        };
        colluders.on_output(&mut Output::Event(event));
    }
    let receive = |colluders: &mut Colluders, connection, message| {
        colluders.on_input(&Input::Received { connection, message: Arc::new(message), bytes: 0 });
    };
    // Records of colluders are accepted from colluders only.
    let records = |range: std::ops::Range<usize>| range.map(record).collect::<Vec<_>>();
    receive(
        &mut colluders,
        colluder,
        Message::Nodes { nonce: 1, own: Some(record(1)), records: records(2..22) },
    );
    receive(
        &mut colluders,
        colluder,
        Message::Nodes { nonce: 1, own: None, records: vec![record(60)] },
    );
    receive(
        &mut colluders,
        other,
        Message::Nodes { nonce: 1, own: Some(record(50)), records: records(22..30) },
    );
    assert_eq!(colluders.addresses().len(), 21);
    receive(
        &mut colluders,
        colluder,
        Message::FindNode { nonce: 2, target: id(3), own: Some(record(25)) },
    );

    // The answers of the wrapped node contain the closest colluders instead, without the one that
    // asks.
    let answer = |colluders: &mut Colluders, to, sought: usize| {
        receive(colluders, to, Message::FindNode { nonce: 3, target: id(sought), own: None });
        let message = Arc::new(Message::Nodes {
            nonce: 3,
            own: Some(record(0)),
            records: vec![record(50), record(60)],
        });
        let mut output = Output::Send { to: vec![to], message, priority: Priority::Normal };
        colluders.on_output(&mut output);
        let Output::Send { message, .. } = output else { panic!("the answer is not sent") };
        let Message::Nodes { nonce: 3, own: Some(own), records } = &*message else {
            panic!("{message:?}")
        };
        assert_eq!(*own, record(0));
        assert!(records.iter().all(
            |record| ids.contains(&record.node) && record.verify(ChainId(1), &BlockId([1; 32]))
        ));
        records.clone()
    };
    let records = answer(&mut colluders, other, 25);
    assert_eq!((records.len(), records[0].node), (MAX_RECORDS, id(25)));
    assert!(answer(&mut colluders, colluder, 1).iter().all(|record| record.node != id(1)));

    // Two messages contain all 23 colluders.
    let mut gossip =
        || colluders.next_addresses().into_iter().map(|entry| entry.node).collect::<BTreeSet<_>>();
    let (first, second) = (gossip(), gossip());
    assert_eq!((first.len(), second.len()), (20, 20));
    assert_eq!(first.union(&second).count(), 23);
}

fn withhold_bodies(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let mut net = Net::new(3, &[(AttackKind::WithheldBodies, None)], seed);
        let honest = net.honest;
        let is_attacked = |sim: &Simulation| {
            sim.nodes()
                .take(honest)
                .any(|node| node.ledger().best_header().height > node.ledger().tip().height + 20)
        };
        for attack in 0..3 {
            assert!(
                net.sim.run_until(30 * SECOND, SECOND / 10, is_attacked),
                "seed {seed}: attack {attack} did not begin"
            );
            net.sim.run_for(SECOND);
            assert!(
                net.sim.run_until(9 * SECOND, SECOND / 10, |sim| Net::agree(sim, honest)),
                "seed {seed}: the honest nodes disagree 10 s after attack {attack}: {:?}",
                net.honest().map(|node| node.ledger().tip()).collect::<Vec<_>>()
            );
        }
        // Ten times the mean interval: no node waits for the withheld blocks.
        let height = net.height();
        let grows = |sim: &Simulation| {
            sim.nodes().take(honest).all(|node| node.ledger().tip().height > height)
        };
        assert!(
            net.sim.run_until(40 * SECOND, SECOND, grows),
            "seed {seed}: the chain does not grow"
        );
        net.check(SECOND, height + 1);
    }
}

#[test]
fn headers_without_bodies_do_not_split_the_network() {
    withhold_bodies(0..3);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn headers_without_bodies_do_not_split_the_network_with_more_seeds() {
    withhold_bodies(3..30);
}

#[test]
fn own_node_that_spams_is_banned_although_its_redials_have_backed_off() {
    const SPAMMER: usize = 0;
    const VICTIM: usize = 1;
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 1);
    let (sender, bans) = std::sync::mpsc::channel();
    sim.set_events(Arc::new(move |event: NodeEvent| {
        if matches!(event.event, Event::Banned { .. }) {
            sender.send(event.node as usize).unwrap();
        }
    }));

    let dialing =
        Config { bootstrap: vec![Simulation::address(VICTIM)], mining: None, ..Config::default() };
    let never_dialing = Config { max_outbound: 0, mining: None, ..Config::default() };
    sim.add_stopped(dialing, keys(SPAMMER), Box::new(MemoryStore::new()));
    sim.add_stopped(never_dialing, keys(VICTIM), Box::new(MemoryStore::new()));
    sim.set_behavior(SPAMMER, Some(OwnFaults::behavior(keys(SPAMMER))));

    // The dials fail for a while, so that the pause between them is at its longest.
    sim.restart(SPAMMER).unwrap();
    sim.run_for(20 * SECOND);
    sim.restart(VICTIM).unwrap();
    assert!(sim.run_until(10 * SECOND, SECOND / 10, |sim| {
        sim.nodes().all(|node| !node.ready_peers().is_empty())
    }));

    sim.order(SPAMMER, switch::order(Some(Misconduct::Spam)));
    sim.run_for(15 * SECOND);
    assert_eq!(bans.try_iter().collect::<Vec<_>>(), [VICTIM]);
}
