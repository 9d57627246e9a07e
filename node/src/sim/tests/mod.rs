mod priorities;

use super::*;
use crate::chain::Stored;
use crate::proto::{DisconnectReason, Event, Mining, NodeEvent};
use crate::sim::world::Genesis;
use crate::store::Batch;
use crate::wire::ErrorCode;
use std::sync::Mutex;

#[test]
fn nodes_on_different_chains_disconnect_with_a_reason() {
    let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 11);
    let events = Arc::new(Mutex::new(Vec::<NodeEvent>::new()));
    let sink = Arc::clone(&events);
    sim.set_events(Arc::new(move |event| sink.lock().unwrap().push(event)));
    let add = |sim: &mut Simulation, seed, bootstrap| {
        sim.add(
            Config { bootstrap, ..Config::default() },
            KeyPair::from_seed([seed; 32]),
            Box::new(MemoryStore::new()),
        )
        .unwrap()
    };
    let first = add(&mut sim, 1, Vec::new());
    let other = Genesis::new(Arc::new(ChainSpec { reward: 7, ..ChainSpec::lab() }));
    assert_ne!(other.spec.genesis_id(), sim.world.genesis.spec.genesis_id());
    let genesis = std::mem::replace(&mut sim.world.genesis, other);
    add(&mut sim, 2, vec![Simulation::address(first)]);
    sim.world.genesis = genesis;
    sim.run_for(Duration::from_secs(12));
    let events = events.lock().unwrap();
    let reasons = events.iter().filter_map(|event| match &event.event {
        Event::Disconnected { reason, .. } => Some(reason.clone()),
        _ => None,
    });
    let reasons: Vec<_> = reasons.collect();
    assert_eq!(reasons.len(), 2, "both sides, once, and no immediate redial: {reasons:?}");
    let is_wrong_chain = |reason: &DisconnectReason| {
        matches!(
            reason,
            DisconnectReason::WrongChain { .. }
                | DisconnectReason::Refused { code: ErrorCode::WrongChain, .. }
        )
    };
    assert!(reasons.iter().all(is_wrong_chain), "{reasons:?}");
    assert!(
        !events
            .iter()
            .any(|event| matches!(event.event, Event::Banned { .. } | Event::NewPeer { .. }))
    );
}

#[test]
fn nodes_connect_only_within_their_realm() {
    let connects = |realms: [Option<&str>; 2]| {
        let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 11);
        let has_peer = Arc::new(Mutex::new(false));
        let sink = Arc::clone(&has_peer);
        sim.set_events(Arc::new(move |event| {
            *sink.lock().unwrap() |= matches!(event.event, Event::NewPeer { .. })
        }));

        let mut bootstrap = Vec::new();
        for (seed, realm) in (1..).zip(realms) {
            let config = Config { bootstrap, realm: realm.map(str::to_owned), ..Config::default() };
            let node = sim
                .add(config, KeyPair::from_seed([seed; 32]), Box::new(MemoryStore::new()))
                .unwrap();
            bootstrap = vec![Simulation::address(node)];
        }
        sim.run_for(Duration::from_secs(12));
        *has_peer.lock().unwrap()
    };
    assert!(connects([Some("copy"), Some("copy")]));
    assert!(!connects([Some("copy"), Some("other copy")]));
    assert!(!connects([None, Some("copy")]) && !connects([Some("copy"), None]));
}

#[test]
fn the_trace_does_not_depend_on_the_version_of_the_crate() {
    let trace = |config: Config| {
        let mut sim = Simulation::new(Arc::new(ChainSpec::lab()), 11);
        for (seed, bootstrap) in [(1, Vec::new()), (2, vec![Simulation::address(0)])] {
            sim.add(
                Config { bootstrap, ..config.clone() },
                KeyPair::from_seed([seed; 32]),
                Box::new(MemoryStore::new()),
            )
            .unwrap();
        }
        sim.run_for(Duration::from_secs(1));
        sim.trace_hash()
    };
    let with_agent = |agent: &str| trace(Config { agent: agent.to_owned(), ..Config::default() });
    assert_eq!(trace(Config::default()), with_agent("rumormill/0.1.0"));
    assert_ne!(trace(Config::default()), with_agent("another/1"));
}

/// Counts how often all headers are read.
struct CountingStore(MemoryStore, Arc<Mutex<usize>>);

impl Store for CountingStore {
    fn load(&mut self) -> Result<Option<Stored>, StoreError> {
        *self.1.lock().unwrap() += 1;
        self.0.load()
    }

    fn load_without_headers(&mut self) -> Result<Option<Stored>, StoreError> {
        self.0.load_without_headers()
    }

    fn block(&self, id: &BlockId) -> Result<Option<Arc<Block>>, StoreError> {
        self.0.block(id)
    }

    fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
        self.0.commit(batch)
    }
}

#[test]
fn restart_reads_the_whole_chain_only_if_the_store_has_missed_blocks() {
    let (mut sim, loads) =
        (Simulation::new(Arc::new(ChainSpec::lab().with_miners(1_000, 50)), 11), Arc::default());
    let config = Config { mining: Some(Mining { tries_per_second: 50 }), ..Config::default() };
    sim.add(
        config,
        KeyPair::from_seed([1; 32]),
        Box::new(CountingStore(MemoryStore::new(), Arc::clone(&loads))),
    )
    .unwrap();
    let restart_later = |sim: &mut Simulation| {
        sim.run_for(Duration::from_secs(20));
        let before = sim.node(0).unwrap().ledger().tip();
        sim.kill(0);
        sim.restart(0).unwrap();
        let ledger = sim.node(0).unwrap().ledger();
        assert_eq!(
            ledger.bodies_in_memory() as u64,
            1 + ledger.tip().height.min(crate::chain::limits::BODIES_AT_START)
        );
        (before, ledger.tip(), *loads.lock().unwrap())
    };
    let (stored, restored, loads) = restart_later(&mut sim);
    assert_eq!((stored.height > 0, restored, loads), (true, stored, 1));
    sim.set_disk_full(0, true);
    let (unstored, restored, loads) = restart_later(&mut sim);
    assert_eq!((unstored.height > stored.height, restored, loads), (true, stored, 2));
}
