//! Nodes that join with a snapshot.

use super::*;
use rumormill_node::chain::{Hash256, KeyPair, StateSnapshot};
use rumormill_node::proto::{
    Input, Misbehavior, NodeBehavior, Output, ReputationReason, State, SyncConfig, SyncMode,
    SyncPhase, Time,
};
use rumormill_node::store::SharedStore;
use rumormill_node::wire::Message;

const BLOCKS: usize = 700;
/// The newest multiple of 128 with 64 blocks on top.
const SNAPSHOT: usize = 512;

/// A chain with 3,000 accounts, and a network in which `count` nodes have it.
fn network(count: usize, seed: u64) -> (Net, Builder, Box<MemoryStore>) {
    let allocation = (0..3_000u32).map(|number| {
        let mut id = [3; 32];
        id[..4].copy_from_slice(&number.to_be_bytes());
        (AccountId(id), 1_000)
    });
    let spec = Arc::new(ChainSpec {
        allocation: allocation.collect(),
        ..(*rumormill_node::testing::chain::easy_spec()).clone()
    });
    let mut chain = Builder::new(Arc::clone(&spec));
    chain.grow(BLOCKS, 1);
    let snapshot =
        StateSnapshot { id: chain.blocks[SNAPSHOT].id(), state: chain.fork_at(SNAPSHOT).state };
    let mut net = Net::new(spec, seed);
    net.sim.run_for(after(&chain));
    let store = || {
        let batch = Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone());
        let mut store = Box::new(MemoryStore::new());
        store.commit(&Batch { snapshot: Some(snapshot.clone()), ..batch }).unwrap();
        store
    };
    for index in 0..count {
        net.sim.add(config(&[], false), keys(index), store()).unwrap();
    }
    let store = store();
    (net, chain, store)
}

pub(super) fn joining(peers: &[usize]) -> Config {
    Config {
        sync: SyncConfig { mode: SyncMode::Snapshot, ..SyncConfig::default() },
        ..config(peers, false)
    }
}

pub(super) fn height(sim: &Simulation, node: usize) -> u64 {
    sim.node(node).map_or(0, |node| node.ledger().tip().height)
}

#[test]
fn node_starts_from_a_snapshot_and_downloads_the_history_later() {
    let (mut net, chain, _) = network(3, 1);
    let node = net.add(joining(&[0, 1, 2]));
    assert!(net.sim.run_until(20 * SECOND, SECOND / 100, |sim| height(sim, node) > 0));
    assert_eq!(height(&net.sim, node), SNAPSHOT as u64, "the first tip is the snapshot's block");
    let ledger = net.sim.node(node).unwrap().ledger();
    assert_eq!(
        (ledger.first_block(), ledger.has_body(&chain.blocks[1].id())),
        (SNAPSHOT as u64 + 1, false)
    );
    assert!(net.sim.run_until(20 * SECOND, SECOND / 100, Simulation::agrees));
    assert_eq!(net.sim.node(node).unwrap().ledger().state().root(), chain.state.root());
    let has_history = |sim: &Simulation| sim.node(node).unwrap().ledger().first_block() == 1;
    assert!(net.sim.run_until(60 * SECOND, SECOND, has_history));
    let phases: Vec<_> = net
        .events
        .lock()
        .unwrap()
        .iter()
        .filter_map(|event| match event.event {
            Event::Sync { phase, .. } if event.node as usize == node => Some(phase),
            _ => None,
        })
        .collect();
    assert!(phases.contains(&SyncPhase::State), "{phases:?}");
    net.assert_no_penalties();

    // Another node can download everything from this one.
    let next = net.add(config(&[node], false));
    for index in 0..3 {
        net.sim.kill(index);
    }
    assert!(net.sim.run_until(60 * SECOND, SECOND, |sim| height(sim, next) == BLOCKS as u64));
}

#[test]
fn interrupted_start_continues_after_a_restart() {
    let (mut net, _, _) = network(2, 2);
    let node = net.add(joining(&[0, 1]));
    // Killed during each phase in turn: headers, state, blocks, history.
    for _ in 0..40 {
        net.sim.run_for(SECOND / 5);
        net.sim.kill(node);
        net.sim.run_for(SECOND / 50);
        net.sim.restart(node).unwrap();
    }
    let complete =
        |sim: &Simulation| sim.agrees() && sim.node(node).unwrap().ledger().first_block() == 1;
    assert!(net.sim.run_until(120 * SECOND, SECOND, complete), "height {}", height(&net.sim, node));
}

/// Adds a node with a whole chain, which answers that it lacks any snapshot.
pub(super) fn add_without_snapshots(net: &mut Net, chain: &Builder) {
    fn deny_state(message: &mut Message) {
        if let Message::StatePart { block, .. } = message {
            *message = Message::NotFound { ids: vec![Hash256(block.0)] };
        }
    }

    let node = net.sim.len();
    net.sim.add_stopped(config(&[], false), keys(node), stored(chain));
    net.sim.set_behavior(node, Some(Arc::new(|state| Box::new(Forger(state, deny_state)))));
    net.sim.restart(node).unwrap();
}

#[test]
fn without_snapshots_all_blocks_are_downloaded() {
    let (spec, chain) = long_chain(BLOCKS);
    let mut net = Net::new(spec, 3);
    net.sim.run_for(after(&chain));
    add_without_snapshots(&mut net, &chain);
    add_without_snapshots(&mut net, &chain);
    let node = net.add(joining(&[0, 1]));
    assert!(net.sim.run_until(60 * SECOND, SECOND, Simulation::agrees));
    assert_eq!(net.sim.node(node).unwrap().ledger().first_block(), 1);
    let is_warning = |event: &Event| {
        matches!(
            event,
            Event::Warning { text } if text.contains("no peer offers a snapshot")
        )
    };
    assert_eq!(net.count(is_warning), 1);
    net.assert_no_penalties();
}

#[test]
fn short_chain_is_downloaded_completely() {
    let (spec, chain) = long_chain(150);
    let mut net = Net::new(spec, 4);
    net.sim.run_for(after(&chain));
    net.sim.add(config(&[], false), keys(0), stored(&chain)).unwrap();
    net.add(joining(&[0]));
    assert!(net.sim.run_until(30 * SECOND, SECOND, Simulation::agrees));
    assert_eq!(net.count(|event| matches!(event, Event::Warning { .. })), 0);
}

/// Answers no request for a part of a state.
struct WithoutState(State);

impl NodeBehavior for WithoutState {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.0.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let asks_for_part = matches!(
            &input,
            Input::Received { message, .. } if matches!(**message, Message::GetStatePart { .. })
        );
        if !asks_for_part {
            self.0.handle(now, input, out);
        }
    }

    fn next_deadline(&self) -> Time {
        self.0.next_deadline()
    }

    fn state(&self) -> &State {
        &self.0
    }
}

#[test]
fn blocks_are_downloaded_if_one_peer_has_no_snapshot_and_the_other_is_silent() {
    let (mut net, chain, store) = network(0, 7);
    add_without_snapshots(&mut net, &chain);
    net.sim.add_stopped(config(&[], false), keys(1), store);
    net.sim.set_behavior(1, Some(Arc::new(|state| Box::new(WithoutState(state)))));
    net.sim.restart(1).unwrap();
    let node = net.add(joining(&[0, 1]));
    assert!(net.sim.run_until(60 * SECOND, SECOND / 10, |sim| height(sim, node) == BLOCKS as u64));
    assert_eq!(net.sim.node(node).unwrap().ledger().first_block(), 1);
}

/// Claims a billion blocks, and answers no request for headers.
struct Boaster(State);

impl NodeBehavior for Boaster {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.0.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        if let Input::Received { message, .. } = &input
            && matches!(**message, Message::GetHeaders { .. })
        {
            return;
        }
        self.0.handle(now, input, out);
        for output in out {
            if let Output::Send { message, .. } = output
                && let Message::Handshake { hello } | Message::HandshakeAck { hello, .. } =
                    Arc::make_mut(message)
            {
                (hello.height, hello.work, hello.tip) =
                    (1_000_000_000, u128::MAX, rumormill_node::chain::BlockId([9; 32]));
            }
        }
    }

    fn next_deadline(&self) -> Time {
        self.0.next_deadline()
    }

    fn state(&self) -> &State {
        &self.0
    }
}

#[test]
fn node_starts_from_a_snapshot_although_a_peer_claims_more_work() {
    let (mut net, _, _) = network(2, 8);
    for boaster in 2..4 {
        net.sim.add_stopped(config(&[], false), keys(boaster), Box::new(MemoryStore::new()));
        net.sim.set_behavior(boaster, Some(Arc::new(|state| Box::new(Boaster(state)))));
    }
    let node = net.add(joining(&[0, 1, 2, 3]));
    // One of them is always connected, and renews its claim before the request for headers times
    // out.
    for round in 0..8 {
        net.sim.restart(2 + round % 2).unwrap();
        net.sim.run_for(5 * SECOND);
        net.sim.kill(3 - round % 2);
        net.sim.run_for(5 * SECOND);
    }
    assert_eq!(height(&net.sim, node), BLOCKS as u64);
    assert!(net.count(|event| matches!(event, Event::Sync { phase: SyncPhase::State, .. })) > 0);
}

/// Changes the messages that it sends.
struct Forger(State, fn(&mut Message));

impl NodeBehavior for Forger {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.0.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let first = out.len();
        self.0.handle(now, input, out);
        for output in &mut out[first..] {
            if let Output::Send { message, .. } = output {
                self.1(Arc::make_mut(message));
            }
        }
    }

    fn next_deadline(&self) -> Time {
        self.0.next_deadline()
    }

    fn state(&self) -> &State {
        &self.0
    }
}

/// Starts a node that changes its messages with `forge`. Returns its index.
fn add_forger(
    net: &mut Net,
    keys: KeyPair,
    store: Box<MemoryStore>,
    forge: fn(&mut Message),
) -> usize {
    let forger = net.sim.add_stopped(config(&[], false), keys, store);
    net.sim.set_behavior(forger, Some(Arc::new(move |state| Box::new(Forger(state, forge)))));
    net.sim.restart(forger).unwrap();
    forger
}

fn raise_balances(message: &mut Message) {
    if let Message::StatePart { accounts, .. } = message {
        for entry in accounts {
            entry.account.balance += 1;
        }
    }
}

fn add_payment_to_old_blocks(message: &mut Message) {
    if let Message::Block { block } = message
        && block.header.height <= SNAPSHOT as u64
    {
        Arc::make_mut(block).transactions.push(rumormill_node::testing::chain::pay(0, 0, 5, 1));
    }
}

/// Blocks before the snapshot are never executed, so only their headers can expose a forgery.
#[test]
fn forged_history_is_rejected_and_downloaded_from_another_peer() {
    let (mut net, chain, store) = network(1, 5);
    let forger = add_forger(&mut net, keys(1), store, add_payment_to_old_blocks);
    let node = net.add(joining(&[0, forger]));
    let has_history = |sim: &Simulation| {
        height(sim, node) > 0 && sim.node(node).unwrap().ledger().first_block() == 1
    };
    assert!(net.sim.run_until(120 * SECOND, SECOND, has_history));

    for block in &chain.blocks[1..] {
        assert_eq!(net.sim.block(node, &block.id()).as_ref(), Some(block));
    }
    let events = net.events.lock().unwrap();
    assert!(events.iter().any(
        |event| matches!(event.event, Event::Banned { peer, .. } if peer == keys(1).node_id())
    ));
}

#[test]
fn forged_parts_are_rejected_and_their_sender_banned() {
    let (mut net, chain, store) = network(2, 5);
    let forger = add_forger(&mut net, keys(2), store, raise_balances);
    let node = net.add(joining(&[0, 1, forger]));
    assert!(net.sim.run_until(30 * SECOND, SECOND / 10, |sim| height(sim, node) == BLOCKS as u64));
    assert_eq!(net.sim.node(node).unwrap().ledger().state().root(), chain.state.root());
    let penalized: Vec<_> = net
        .events
        .lock()
        .unwrap()
        .iter()
        .filter_map(|event| match event.event {
            Event::Reputation { peer, reason: ReputationReason::Misbehavior(reason), .. } => {
                Some((peer, reason))
            }
            _ => None,
        })
        .collect();
    assert_eq!(penalized, [(keys(2).node_id(), Misbehavior::InvalidState)]);
}

#[test]
fn node_starts_from_the_snapshot_of_a_pruned_peer() {
    let (mut net, _, store) = network(0, 1);
    let pruned = Config {
        sync: SyncConfig { keep_blocks: Some(100), ..SyncConfig::default() },
        ..config(&[], false)
    };
    net.sim.add(pruned, keys(0), store).unwrap();
    let node = net.add(joining(&[0]));
    assert!(
        net.sim.run_until(60 * SECOND, SECOND, |sim| height(sim, node) == BLOCKS as u64),
        "{}",
        height(&net.sim, node)
    );
    assert_eq!(net.sim.node(0).unwrap().ledger().first_block(), SNAPSHOT as u64 - 128 + 1);
}

/// A network whose only node keeps this many blocks of the first `length` of a chain.
fn pruned_network(chain: &Builder, spec: &Arc<ChainSpec>, length: usize, keep: u64) -> Net {
    let mut net = Net::new(Arc::clone(spec), 9);
    net.sim.run_for(after(chain));
    net.add(Config {
        sync: SyncConfig { keep_blocks: Some(keep), ..SyncConfig::default() },
        ..config(&[], false)
    });
    let source = net.sim.add(config(&[0], false), keys(1), stored(&chain.fork_at(length))).unwrap();
    assert!(net.sim.run_until(60 * SECOND, SECOND, |sim| height(sim, 0) == length as u64));
    net.sim.kill(source);
    net
}

/// The limit changes nothing once it is above the blocks after two snapshots, and these depend on
/// the height modulo 128.
#[test]
fn snapshot_is_usable_whatever_a_peer_keeps() {
    let (spec, chain) = long_chain(BLOCKS + 4);
    for length in [191, 192, 319, 320, BLOCKS + 3, BLOCKS + 4] {
        for keep in [100, 191, 192, 319, 320] {
            let mut net = pruned_network(&chain, &spec, length, keep);
            let node = net.add(joining(&[0]));
            let has_joined = net
                .sim
                .run_until(30 * SECOND, SECOND / 2, |sim| height(sim, node) == length as u64);
            assert!(
                has_joined,
                "at {} of {length} blocks, of which the peer keeps {keep}",
                height(&net.sim, node)
            );
        }
    }
}

pub(super) fn warnings(net: &Net, part: &str) -> usize {
    net.count(|event| matches!(event, Event::Warning { text } if text.contains(part)))
}

#[test]
fn node_says_that_its_peers_have_dropped_the_next_block() {
    let (spec, chain) = long_chain(BLOCKS);
    let mut net = pruned_network(&chain, &spec, BLOCKS, 100);
    let node = net.sim.add(config(&[0], false), keys(2), stored(&chain.fork_at(200))).unwrap();
    net.sim.run_for(150 * SECOND);
    assert_eq!(height(&net.sim, node), 200, "it may not take a snapshot");
    assert_eq!(
        (warnings(&net, "no peer has block 201"), warnings(&net, "--sync snapshot")),
        (1, 1)
    );
    net.sim.add(config(&[node], false), keys(3), stored(&chain)).unwrap();
    assert!(net.sim.run_until(60 * SECOND, SECOND, |sim| height(sim, node) == BLOCKS as u64));
    assert_eq!(warnings(&net, "the synchronization continues"), 1);
}

#[test]
fn node_takes_a_newer_snapshot_if_its_peers_have_dropped_the_next_block() {
    let (spec, chain) = long_chain(2_700);
    // It has mined a few blocks on its own.
    let mut own = chain.fork_at(200);
    own.grow(3, 2);
    let mut net = pruned_network(&chain, &spec, 2_700, 100);
    let node = net.sim.add(joining(&[0]), keys(2), stored(&own)).unwrap();
    assert!(
        net.sim.run_until(30 * SECOND, SECOND, |sim| height(sim, node) == 2_700),
        "{}",
        height(&net.sim, node)
    );
    assert_eq!(net.sim.node(node).unwrap().ledger().state().root(), chain.state.root());
    net.sim.add(config(&[node], false), keys(3), stored(&chain)).unwrap();
    assert!(
        net.sim.run_until(600 * SECOND, SECOND, |sim| sim
            .node(node)
            .unwrap()
            .ledger()
            .first_block()
            == 1)
    );
    [0, 3].into_iter().for_each(|other| net.sim.kill(other));
    net.sim.kill(node);
    net.sim.restart(node).unwrap();
    let next = net.add(config(&[node], false));
    assert!(
        net.sim.run_until(120 * SECOND, SECOND, |sim| height(sim, next) == 2_700),
        "{}",
        height(&net.sim, next)
    );
}

#[test]
fn pruned_node_keeps_the_last_blocks() {
    let mut net = Net::new(spec(1), 6);
    net.add(Config {
        sync: SyncConfig { keep_blocks: Some(10), ..SyncConfig::default() },
        ..config(&[], true)
    });
    net.sim.run_for(200 * SECOND);
    let check = |sim: &Simulation| {
        let ledger = sim.node(0).unwrap().ledger();
        let tip = ledger.tip().height;
        assert!(tip > 20, "{tip}");
        assert_eq!(ledger.first_block(), tip - 9);
        let has_body = |height| ledger.has_body(&ledger.at_height(height).unwrap());
        assert!(has_body(tip - 9) && !has_body(tip - 10));
    };
    check(&net.sim);
    net.sim.kill(0);
    net.sim.restart(0).unwrap();
    check(&net.sim);
}

/// The user wants to keep fewer blocks from now on.
#[test]
fn stored_chain_is_pruned_at_the_start() {
    let store = SharedStore::new(Box::new(MemoryStore::new()));
    let mut net = Net::new(spec(1), 5);
    net.sim.add(config(&[], true), keys(0), Box::new(store.clone())).unwrap();
    net.sim.run_for(200 * SECOND);
    let stored = || store.copy().unwrap().unwrap().blocks.len();
    assert!(stored() > 20);
    let mut later = Net::new(spec(1), 6);
    let sync = SyncConfig { keep_blocks: Some(10), ..SyncConfig::default() };
    later.sim.add(Config { sync, ..config(&[], false) }, keys(0), Box::new(store.clone())).unwrap();
    assert_eq!(stored(), 10, "without a new block");
}
