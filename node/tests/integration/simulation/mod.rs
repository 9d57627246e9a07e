//! Networks of nodes in the simulation.

use rumormill_node::chain::{AccountId, ChainSpec, KeyPair};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{
    Command, Config, DisconnectReason, DiscoveryConfig, Event, Mining, NodeEvent, RelayConfig,
};
use rumormill_node::sim::Simulation;
use rumormill_node::store::{Batch, MemoryStore, Store};
use rumormill_node::testing::chain::Builder;
use rumormill_node::wire::GoodbyeReason;
use std::sync::{Arc, Mutex};
use std::time::Duration;

mod addresses;
mod crowds;
mod discovery;
mod dishonest;
mod downloads;
mod events;
mod finality;
mod gossip;
mod healing;
mod history;
mod long_chains;
mod newcomers;
mod partitions;
mod payments;
mod peers;
mod pieces;
mod protocols;
mod rejoining;
mod routers;
mod slow_lines;
mod snapshot;
mod threads;
mod traffic;
mod transactions;
mod uplink;
mod uploads;
mod waiting;
mod windows;

const SECOND: Duration = Duration::from_secs(1);

fn keys(index: usize) -> KeyPair {
    let mut seed = [7; 32];
    seed[..8].copy_from_slice(&(index as u64).to_le_bytes());
    KeyPair::from_seed(seed)
}

/// A chain for this many miners with 100 hashes per second each and one block every 4 s. Every node
/// has some coins.
fn spec(miners: usize) -> Arc<ChainSpec> {
    let mut allocation: Vec<_> =
        (0..64).map(|index| (keys(index).account_id(), 1_000_000)).collect();
    allocation.sort_unstable();
    let initial_difficulty = (miners as u64 * 400).max(1);
    Arc::new(ChainSpec { initial_difficulty, allocation, ..ChainSpec::lab() })
}

fn config(peers: &[usize], mines: bool) -> Config {
    Config {
        bootstrap: peers.iter().map(|peer| Simulation::address(*peer)).collect(),
        mining: mines.then_some(Mining { tries_per_second: 100 }),
        ..Config::default()
    }
}

struct Net {
    sim: Simulation,
    events: Arc<Mutex<Vec<NodeEvent>>>,
}

impl Net {
    fn new(spec: Arc<ChainSpec>, seed: u64) -> Self {
        let mut sim = Simulation::new(spec, seed);
        let events = Arc::new(Mutex::new(Vec::new()));
        let sink = Arc::clone(&events);
        sim.set_events(Arc::new(move |event| sink.lock().unwrap().push(event)));
        sim.set_links(LinkConditions {
            latency: Duration::from_millis(20),
            ..LinkConditions::default()
        });
        Self { sim, events }
    }

    fn add(&mut self, config: Config) -> usize {
        let keys = keys(self.sim.len());
        self.sim.add(config, keys, Box::new(MemoryStore::new())).unwrap()
    }

    /// A ring: each node dials the one before it, and the first the last.
    fn ring(count: usize, miners: usize, seed: u64) -> Self {
        let mut net = Self::new(spec(miners), seed);
        add_ring(&mut net.sim, count, miners);
        net
    }

    fn count(&self, wanted: impl Fn(&Event) -> bool) -> usize {
        self.events.lock().unwrap().iter().filter(|event| wanted(&event.event)).count()
    }

    fn assert_no_penalties(&self) {
        let penalized: Vec<_> = self
            .events
            .lock()
            .unwrap()
            .iter()
            .filter(|event| {
                matches!(&event.event, Event::Banned { .. } | Event::BlockInvalid { .. })
                    || matches!(&event.event, Event::Reputation { delta, .. } if *delta < 0)
            })
            .cloned()
            .collect();
        assert!(penalized.is_empty(), "{penalized:#?}");
    }
}

fn add_ring(sim: &mut Simulation, count: usize, miners: usize) {
    for index in 0..count {
        let before = (index + count - 1) % count;
        let config =
            Config { discovery: DiscoveryConfig::FIXED, ..config(&[before], index < miners) };
        sim.add(config, keys(index), Box::new(MemoryStore::new())).unwrap();
    }
}

/// Runs until all tips are equal.
fn settle(net: &mut Net) {
    assert!(
        net.sim.run_until(60 * SECOND, SECOND / 10, Simulation::agrees),
        "the tips do not agree"
    );
}

#[test]
fn two_nodes_connect_mine_and_agree() {
    let mut net = Net::new(spec(2), 1);
    net.add(config(&[], true));
    net.add(config(&[0], true));
    net.sim.run_for(120 * SECOND);
    settle(&mut net);
    let height = net.sim.node(0).unwrap().ledger().tip().height;
    assert!((10..60).contains(&height), "{height} blocks in two minutes at one every 4 s");
    for index in 0..2 {
        assert!(net.count(|event| matches!(event, Event::BlockMined { .. })) > 0);
        assert_eq!(net.sim.node(index).unwrap().ready_peers(), vec![keys(1 - index).node_id()]);
    }
    net.assert_no_penalties();
}

#[test]
fn three_nodes_discover_each_other_through_one() {
    let mut net = Net::new(spec(3), 2);
    net.add(config(&[], true));
    net.add(config(&[0], true));
    net.add(config(&[0], true));
    let known = |sim: &Simulation| sim.nodes().all(|node| node.ready_peers().len() == 2);
    assert!(net.sim.run_until(20 * SECOND, SECOND / 10, known), "1 and 2 did not connect");
    net.sim.run_for(60 * SECOND);
    assert!(known(&net.sim), "they disconnected");
    settle(&mut net);
    net.assert_no_penalties();
}

#[test]
fn twenty_nodes_in_a_ring_agree() {
    let mut net = Net::ring(20, 5, 3);
    net.sim.run_for(120 * SECOND);
    settle(&mut net);
    assert!(net.sim.node(0).unwrap().ledger().tip().height > 10);
    net.assert_no_penalties();
}

#[test]
fn bootstrap_address_is_dialed_until_it_answers() {
    let mut net = Net::new(spec(1), 4);
    net.add(config(&[1], false));
    net.sim.run_for(10 * SECOND);
    let failures = net.count(|event| matches!(event, Event::DialFailed { .. }));
    assert!((3..20).contains(&failures), "{failures} dials in 10 s: back-off from 0.2 to 5 s");
    net.add(config(&[], false));
    let met = |sim: &Simulation| sim.nodes().all(|node| node.ready_peers().len() == 1);
    assert!(net.sim.run_until(6 * SECOND, SECOND / 10, met));
}

#[test]
fn trace_depends_only_on_the_seed() {
    let run = |seed| {
        let mut net = Net::ring(8, 4, seed);
        for index in 0..8 {
            let to = keys((index + 3) % 8).account_id();
            net.sim.command(index, Command::Transfer { to, amount: 10, fee: 1 });
        }
        net.sim.run_for(60 * SECOND);
        let events = net.events.lock().unwrap();
        (net.sim.trace_hash(), format!("{events:?}"))
    };
    let (first, again, other) = (run(42), run(42), run(43));
    assert_eq!(first.0, again.0);
    assert_eq!(first.1, again.1);
    assert_ne!(first.0, other.0);
}

#[test]
fn transfers_are_relayed_mined_and_paid() {
    let mut net = Net::ring(6, 3, 5);
    net.sim.run_for(5 * SECOND);
    let to = AccountId([9; 32]);
    for round in 0..10 {
        for index in 0..6 {
            net.sim.command(index, Command::Transfer { to, amount: 100, fee: 1 + round });
        }
    }
    let paid = |sim: &Simulation| {
        sim.nodes().all(|node| {
            node.ledger().state().get(&to).is_some_and(|account| account.balance == 6_000)
        })
    };
    assert!(net.sim.run_until(120 * SECOND, SECOND, paid));
    assert!(net.sim.nodes().all(|node| node.mempool().is_empty()));
    net.assert_no_penalties();
}

#[test]
fn transfers_in_a_block_are_reported_by_its_miner_and_on_request() {
    let mut net = Net::new(spec(1), 5);
    net.add(Config { discovery: DiscoveryConfig::FIXED, ..config(&[], true) });
    for reports_transfers in [false, true] {
        net.add(Config {
            discovery: DiscoveryConfig::FIXED,
            reports_transfers,
            ..config(&[0], false)
        });
    }
    net.sim.run_for(5 * SECOND);
    let to = AccountId([9; 32]);
    net.sim.command(1, Command::Transfer { to, amount: 100, fee: 3 });
    let paid = |sim: &Simulation| sim.nodes().all(|node| node.ledger().state().get(&to).is_some());
    assert!(net.sim.run_until(120 * SECOND, SECOND, paid));
    let events = net.events.lock().unwrap();
    let reports = events.iter().filter_map(|event| match &event.event {
        Event::Transfers { transfers, .. } => {
            Some((event.node, transfers.iter().map(|transfer| transfer.amount).collect::<Vec<_>>()))
        }
        _ => None,
    });
    assert_eq!(reports.collect::<Vec<_>>(), [(0, vec![100]), (2, vec![100])]);
}

/// A store with a given chain.
fn stored(builder: &Builder) -> Box<MemoryStore> {
    let mut store = MemoryStore::new();
    let (tip, state) = (builder.tip(), builder.state.clone());
    store.commit(&Batch::new(builder.blocks[1..].to_vec(), tip, state)).unwrap();
    Box::new(store)
}

/// A chain without difficulty, so that thousands of blocks are mined immediately.
fn long_chain(blocks: usize) -> (Arc<ChainSpec>, Builder) {
    let spec = rumormill_node::testing::chain::easy_spec();
    let mut builder = Builder::new(Arc::clone(&spec));
    builder.grow(blocks, 1);
    (spec, builder)
}

/// A virtual time after all blocks of a chain, so that none is from the future.
fn after(builder: &Builder) -> Duration {
    Duration::from_millis(builder.blocks.last().unwrap().header.time - builder.spec.genesis_time)
}

#[test]
fn late_joiner_downloads_5000_blocks_from_several_peers() {
    let (spec, chain) = long_chain(5_000);
    let mut net = Net::new(spec, 6);
    net.sim.run_for(after(&chain));
    for index in 0..3 {
        let peers: Vec<_> = (0..index).collect();
        net.sim.add(config(&peers, false), keys(index), stored(&chain)).unwrap();
    }
    net.sim.run_for(5 * SECOND);
    let joiner = net.add(config(&[0, 1, 2], false));
    let done = |sim: &Simulation| sim.node(joiner).unwrap().ledger().tip().height == 5_000;
    assert!(
        net.sim.run_until(60 * SECOND, SECOND, done),
        "stopped at height {}",
        net.sim.node(joiner).unwrap().ledger().tip().height
    );
    assert!(net.sim.agrees());
    let events = net.events.lock().unwrap();
    let mut sources: Vec<_> = events
        .iter()
        .filter_map(|event| match &event.event {
            Event::BlockReceived { peer, .. } => Some(*peer),
            _ => None,
        })
        .collect();
    sources.sort_unstable();
    sources.dedup();
    assert_eq!(sources.len(), 3, "bodies came from all three");
    drop(events);
    net.assert_no_penalties();
}

#[test]
fn download_continues_after_its_source_dies() {
    let (spec, chain) = long_chain(3_000);
    let mut net = Net::new(spec, 7);
    net.sim.run_for(after(&chain));
    for index in 0..2 {
        net.sim.add(config(&[], false), keys(index), stored(&chain)).unwrap();
    }
    let joiner = net.add(config(&[0, 1], false));
    let begun = |sim: &Simulation| sim.node(joiner).unwrap().ledger().tip().height > 200;
    assert!(net.sim.run_until(60 * SECOND, SECOND / 20, begun));
    assert!(net.sim.node(joiner).unwrap().ledger().tip().height < 3_000);
    net.sim.kill(0);
    let done = |sim: &Simulation| sim.node(joiner).unwrap().ledger().tip().height == 3_000;
    assert!(net.sim.run_until(60 * SECOND, SECOND, done));
}

#[test]
fn killed_node_restarts_from_its_store_and_synchronizes() {
    let mut net = Net::ring(4, 2, 9);
    net.sim.run_for(60 * SECOND);
    let height = net.sim.node(3).unwrap().ledger().tip().height;
    assert!(height > 5);
    net.sim.kill(3);
    net.sim.run_for(30 * SECOND);
    assert!(net.sim.node(0).unwrap().ready_peers().len() == 1, "its peers noticed");
    net.sim.restart(3).unwrap();
    assert!(
        net.sim.node(3).unwrap().ledger().tip().height >= height,
        "it continues from its stored tip"
    );
    net.sim.run_for(10 * SECOND);
    settle(&mut net);
    assert_eq!(net.sim.node(0).unwrap().ready_peers().len(), 2, "its connections are restored");
    net.assert_no_penalties();
}

#[test]
fn own_address_is_dialed_once() {
    let mut net = Net::new(spec(1), 10);
    net.add(config(&[0, 1], false));
    net.add(config(&[], false));
    net.sim.run_for(30 * SECOND);
    let dials = net.count(|event| {
        matches!(event, Event::Connecting { address } if *address == Simulation::address(0))
    });
    assert_eq!(dials, 1);
    assert_eq!(net.sim.node(0).unwrap().ready_peers(), vec![keys(1).node_id()]);
}

#[test]
fn failed_dial_does_not_reach_the_restarted_node() {
    let mut net = Net::new(spec(1), 13);
    net.sim.set_links(LinkConditions { latency: SECOND / 10, ..LinkConditions::default() });
    net.add(config(&[1], false));
    net.add(config(&[], false));
    // The dial has arrived, and the handshake has not completed.
    net.sim.run_for(SECOND * 3 / 20);
    net.sim.kill(1);
    net.sim.kill(0);
    net.sim.restart(0).unwrap();
    let failures = |net: &Net| net.count(|event| matches!(event, Event::DialFailed { .. }));
    net.sim.run_for(SECOND / 20);
    assert_eq!(failures(&net), 0, "its own dial is still pending");
    net.sim.run_for(SECOND / 2);
    assert!(failures(&net) > 0);
}

#[test]
fn simultaneous_dials_leave_one_connection() {
    for seed in 0..20 {
        let mut net = Net::new(spec(1), seed);
        net.add(config(&[1], false));
        net.add(config(&[0], false));
        net.sim.run_for(2 * SECOND);
        for index in 0..2 {
            assert_eq!(
                net.sim.node(index).unwrap().ready_peers(),
                vec![keys(1 - index).node_id()],
                "seed {seed}"
            );
        }
        net.events.lock().unwrap().clear();
        net.sim.run_for(60 * SECOND);
        let changes = net
            .count(|event| matches!(event, Event::Connected { .. } | Event::Disconnected { .. }));
        assert_eq!(changes, 0, "seed {seed}: the connection is replaced repeatedly");
    }
}

#[test]
fn cut_link_is_detected_and_redialed_after_healing() {
    let mut net = Net::ring(2, 1, 12);
    net.sim.run_for(5 * SECOND);
    net.sim.set_cut(0, 1, true);
    net.sim.run_for(15 * SECOND);
    assert!(
        net.sim.nodes().all(|node| node.ready_peers().is_empty()),
        "a connection without a pong for 6 s is closed"
    );
    net.sim.set_cut(0, 1, false);
    net.sim.run_for(15 * SECOND);
    assert!(net.sim.nodes().all(|node| node.ready_peers().len() == 1));
    settle(&mut net);
    net.assert_no_penalties();
}

#[test]
fn partition_cuts_links_between_groups() {
    let mut net = Net::new(spec(1), 41);
    for _ in 0..5 {
        net.add(config(&[], false));
    }
    let cuts = |net: &Net| -> Vec<(usize, usize)> {
        let pairs = (0..5).flat_map(|a| (a + 1..5).map(move |b| (a, b)));
        pairs.filter(|(a, b)| net.sim.link(*a, *b).cut && net.sim.link(*b, *a).cut).collect()
    };
    net.sim.partition(&[&[0, 1], &[2]]);
    assert_eq!(cuts(&net), [(0, 2), (0, 3), (0, 4), (1, 2), (1, 3), (1, 4), (2, 3), (2, 4)]);
    net.sim.partition(&[&[3, 4]]);
    assert_eq!(cuts(&net), [(0, 3), (0, 4), (1, 3), (1, 4), (2, 3), (2, 4)]);
    net.sim.partition(&[]);
    assert_eq!(cuts(&net), []);
}

#[test]
fn shutdown_says_goodbye_and_stores_everything() {
    let mut net = Net::ring(3, 3, 13);
    net.sim.run_for(30 * SECOND);
    let height = net.sim.node(1).unwrap().ledger().tip().height;
    net.sim.command(1, Command::Shutdown);
    net.sim.run_for(SECOND);
    assert!(net.count(|event| matches!(event, Event::Stopped)) == 1);
    let goodbyes = net.count(|event| {
        matches!(
            event,
            Event::Disconnected {
                reason: DisconnectReason::Goodbye(GoodbyeReason::ShuttingDown),
                ..
            }
        )
    });
    assert_eq!(goodbyes, 2, "both peers received a goodbye");
    assert!(net.sim.node(1).is_none());
    net.sim.restart(1).unwrap();
    assert!(net.sim.node(1).unwrap().ledger().tip().height >= height, "all its blocks are stored");
}

const SLOW: LinkConditions = LinkConditions {
    latency: Duration::from_millis(40),
    jitter: Duration::from_millis(10),
    loss: 20_000,
    bandwidth: Some(100_000),
    reorder: 10_000,
    duplicate: 10_000,
    corrupt: 0,
    cut: false,
};

#[test]
fn bad_links_delay_agreement_but_do_not_prevent_it() {
    let mut net = Net::ring(8, 4, 14);
    net.sim.set_links(SLOW);
    net.sim.run_for(180 * SECOND);
    settle(&mut net);
    assert!(net.sim.node(0).unwrap().ledger().tip().height > 10);
    net.assert_no_penalties();
}

#[test]
fn round_trip_time_adds_both_latencies() {
    let mut net = Net::ring(2, 0, 15);
    let ms = Duration::from_millis;
    net.sim.set_link(0, 1, LinkConditions { latency: ms(100), ..LinkConditions::default() });
    net.sim.set_link(1, 0, LinkConditions { latency: ms(30), ..LinkConditions::default() });
    net.sim.run_for(10 * SECOND);
    let events = net.events.lock().unwrap();
    let times: Vec<_> = events
        .iter()
        .filter_map(|event| match event.event {
            Event::RoundTrip { time, .. } => Some(time),
            _ => None,
        })
        .collect();
    assert!(times.len() > 4);
    // The first ping was on its way when the links changed.
    assert!(times[2..].iter().all(|time| (ms(130)..ms(135)).contains(time)), "{times:?}");
}

#[test]
fn pings_overtake_bodies_on_a_slow_link() {
    let (spec, chain) = long_chain(2_000);
    let mut net = Net::new(spec, 16);
    net.sim.run_for(after(&chain));
    net.sim.add(config(&[], false), keys(0), stored(&chain)).unwrap();
    // One message of 2,000 headers takes 12 s, twice as long as a pong may.
    net.sim.set_link(0, 1, LinkConditions { bandwidth: Some(30_000), ..LinkConditions::default() });
    net.add(config(&[0], false));
    net.sim.run_for(5 * SECOND);
    assert!(
        net.sim.node(1).unwrap().ledger().tip().height < 2_000,
        "800 KB do not pass at 30 KB/s in 5 s"
    );
    net.sim.run_for(60 * SECOND);
    assert_eq!(net.sim.node(1).unwrap().ledger().tip().height, 2_000);
    net.assert_no_penalties();
}

#[test]
fn corrupted_record_closes_the_connection_and_a_new_one_works() {
    let mut net = Net::ring(2, 1, 17);
    net.sim.set_links(LinkConditions { corrupt: 50_000, ..LinkConditions::default() });
    net.sim.run_for(60 * SECOND);
    let broken = net.count(|event| {
        matches!(event, Event::Disconnected { reason: DisconnectReason::Encryption(_), .. })
    });
    assert!(broken > 0);
    net.sim.set_links(LinkConditions::default());
    net.sim.run_for(20 * SECOND);
    assert!(net.sim.nodes().all(|node| node.ready_peers().len() == 1));
    settle(&mut net);
    net.assert_no_penalties();
}

#[test]
fn paused_node_resumes_without_penalizing_peers() {
    let mut net = Net::ring(4, 2, 18);
    net.sim.run_for(20 * SECOND);
    net.sim.set_paused(3, true);
    net.sim.run_for(4 * SECOND);
    let still = net.sim.node(3).unwrap().ledger().tip();
    assert!(
        net.sim.node(0).unwrap().ready_peers().len() == 2,
        "four seconds are within the pong timeout"
    );
    net.sim.run_for(30 * SECOND);
    assert_eq!(net.sim.node(3).unwrap().ledger().tip(), still);
    assert!(net.sim.node(0).unwrap().ready_peers().len() == 1, "half a minute is not");
    net.sim.set_paused(3, false);
    net.sim.run_for(20 * SECOND);
    settle(&mut net);
    assert_eq!(net.sim.node(0).unwrap().ready_peers().len(), 2);
    net.assert_no_penalties();
}

#[test]
fn full_disk_is_reported_and_blocks_are_stored_later() {
    let mut net = Net::ring(3, 3, 19);
    net.sim.set_disk_full(1, true);
    net.sim.run_for(30 * SECOND);
    assert!(
        net.count(|event| matches!(event, Event::Warning { text } if text.contains("not stored")))
            > 0
    );
    let recovered = |event: &Event| {
        matches!(
            event,
            Event::Warning { text } if text.contains("the store works again")
        )
    };
    assert_eq!(net.count(recovered), 0);
    net.sim.set_disk_full(1, false);
    net.sim.run_for(20 * SECOND);
    assert_eq!(net.count(recovered), 1);
    let height = net.sim.node(1).unwrap().ledger().tip().height;
    net.sim.kill(1);
    net.sim.restart(1).unwrap();
    assert!(height > 5);
    assert_eq!(net.sim.node(1).unwrap().ledger().tip().height, height);
}

#[test]
fn wrong_clock_is_reported_and_the_chain_grows() {
    let mut net = Net::ring(4, 3, 20);
    net.sim.command(0, Command::SkewClock { millis: 15 * 60_000 });
    net.sim.run_for(SECOND / 10);
    net.sim.kill(1);
    net.sim.restart(1).unwrap();
    net.sim.run_for(60 * SECOND);
    assert!(
        net.count(|event| matches!(event, Event::Warning { text } if text.contains("clock"))) > 0
    );
    // Blocks of the node with the fast clock are from the future for the others. They continue
    // without them and ban no node.
    let tip = |index| net.sim.node(index).unwrap().ledger().tip();
    assert!(tip(2).height > 3);
    assert_eq!(net.count(|event| matches!(event, Event::Banned { .. })), 0);
}

#[test]
fn stopped_node_starts_on_restart() {
    let mut net = Net::ring(2, 1, 21);
    let late = net.sim.add_stopped(config(&[0], false), keys(2), Box::new(MemoryStore::new()));
    net.sim.run_for(10 * SECOND);
    assert!(net.sim.node(late).is_none());
    net.sim.restart(late).unwrap();
    net.sim.run_for(10 * SECOND);
    assert_eq!(net.sim.node(late).unwrap().ready_peers().len(), 1);
    settle(&mut net);
}

#[test]
fn dial_interrupted_by_a_kill_is_repeated() {
    for after in [500, 700, 900] {
        let mut net = Net::new(spec(1), 30);
        net.sim.set_links(LinkConditions {
            latency: Duration::from_millis(250),
            ..LinkConditions::default()
        });
        net.add(config(&[], false));
        net.add(config(&[0], false));
        net.sim.run_for(Duration::from_millis(after));
        net.sim.kill(0);
        net.sim.run_for(SECOND);
        net.sim.restart(0).unwrap();
        net.sim.run_for(20 * SECOND);
        assert!(
            net.sim.nodes().all(|node| node.ready_peers().len() == 1),
            "killed after {after} ms"
        );
    }
}

#[test]
fn isolated_miner_switches_to_the_heavier_branch() {
    let spec = Arc::new((*spec(4)).clone().with_miners(1_000, 400));
    let mut net = Net::new(spec, 22);
    for index in 0..4 {
        net.add(Config { discovery: DiscoveryConfig::FIXED, ..config(&[(index + 3) % 4], true) });
    }
    net.sim.set_links(LinkConditions {
        latency: Duration::from_millis(20),
        loss: 10_000,
        ..LinkConditions::default()
    });
    net.sim.run_for(5 * SECOND);
    (1..4).for_each(|other| net.sim.set_cut(0, other, true));
    net.sim.run_for(300 * SECOND);
    let isolated = net.sim.node(0).unwrap().ledger().tip();
    (1..4).for_each(|other| net.sim.set_cut(0, other, false));
    net.sim.run_for(30 * SECOND);
    settle(&mut net);
    assert!(
        isolated.height > 100,
        "long enough that the fork lies far below what new headers need: {isolated:?}"
    );
    net.assert_no_penalties();
}
