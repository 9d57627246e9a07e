//! Guests and clusters work together even if one of them knows no realms, like 0.1.3. A node of the
//! library stands in for that release.

use crate::common::TIMEOUT;
use crate::common::background::{output_of, result_when, start_in};
use crate::common::lab::{self, copy, edit_description, json_of, up};
use rumormill_node::proto::DisconnectReason;
use rumormill_node::store::MemoryStore;
use rumormill_node::util::lock;
use rumormill_node::{ChainSpec, Config, Event, KeyPair, Node, Simulation};
use rumormill_scenario::limits::MAX_NODES;
use rumormill_scenario::{NodeFactory, Preset, node_keys};
use serde_json::Value;
use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;

/// The seed of [`lab::PRESET`].
const SEED: u64 = 7;

/// Creates the stopped cluster `lab`, and returns its chain.
fn create(home: &Path) -> Arc<ChainSpec> {
    let _lab = up(home, "lab", "lab.toml");
    output_of(home, "stop lab");

    let description: Value =
        serde_json::from_slice(&std::fs::read(home.join("lab/cluster.json")).unwrap()).unwrap();
    NodeFactory::new(&Preset::parse("lab", lab::PRESET).unwrap(), description["start_ms"].as_u64())
        .spec
}

fn guest_keys() -> KeyPair {
    KeyPair::from_seed([1; 32])
}

/// Dials a node without a realm, and waits for a block or a refusal.
fn sync_without_realm(
    home: &Path,
    node: &str,
    spec: &Arc<ChainSpec>,
    keys: KeyPair,
) -> Result<(), String> {
    let address = json_of(home, &format!("status {node} --json"))["address"]
        .as_str()
        .unwrap()
        .parse()
        .unwrap();
    let (sender, events) = mpsc::channel();
    let builder = Node::builder(Arc::clone(spec))
        .config(Config { bootstrap: vec![address], dials_only_given: true, ..Config::default() })
        .keys(keys)
        .event_sink(0, Arc::new(move |event| _ = sender.send(event.event)));
    let runtime = Runtime::new().unwrap();
    let _node = runtime.block_on(builder.spawn()).unwrap();

    let deadline = Instant::now() + TIMEOUT;
    loop {
        match events.recv_timeout(deadline.saturating_duration_since(Instant::now())).unwrap() {
            Event::TipChanged { height: 1.., .. } => return Ok(()),
            Event::Disconnected { reason: DisconnectReason::Refused { text, .. }, .. } => {
                return Err(text);
            }
            _ => {}
        }
    }
}

#[test]
fn old_directory_takes_old_guests_but_not_the_nodes_of_its_copies() {
    let home = lab::home();
    let home = home.path();
    let spec = create(home);
    lab::forget_origin(&home.join("lab"));

    for arguments in ["", "--processes"] {
        let _lab = up(home, "lab", arguments);
        output_of(home, "rpc lab_fault 'fault=mine=1 node=n0' --node lab");
        assert_eq!(sync_without_realm(home, "lab/n0", &spec, guest_keys()), Ok(()));

        for node in [2, MAX_NODES - 1] {
            let refusal =
                sync_without_realm(home, "lab/n0", &spec, node_keys(SEED, node)).unwrap_err();
            assert!(refusal.contains("a copy of the cluster"), "{refusal}");
        }
        output_of(home, "stop lab");
    }
}

#[test]
fn known_copy_tells_an_old_guest_why_it_is_refused() {
    let home = lab::home();
    let home = home.path();
    let spec = create(home);
    copy(&home.join("lab"), &home.join("copy"));

    let _copy = up(home, "copy", "");
    let refusal = sync_without_realm(home, "copy/n0", &spec, guest_keys()).unwrap_err();
    assert!(refusal.contains("0.1.4 or later"), "{refusal}");
}

#[test]
fn guest_joins_an_old_cluster_and_keeps_its_key_after_the_upgrade() {
    let home = lab::home();
    let home = home.path();
    let spec = create(home);
    let runtime = Runtime::new().unwrap();
    let builder = Node::builder(spec).keys(node_keys(SEED, 0)).listen(([127, 0, 0, 1], 0));
    let old = runtime.block_on(builder.spawn()).unwrap();
    lab::forget_origin(&home.join("lab"));
    edit_description(&home.join("lab"), |file| {
        file["network"]["nodes"][0]["port"] = old.address().unwrap().port().into()
    });

    let id = join(home);
    runtime.block_on(old.stop()).unwrap();
    let _upgraded = up(home, "lab", "");
    assert_eq!(join(home), id);
}

#[test]
fn guest_believes_a_running_cluster_rather_than_its_directory() {
    let home = lab::home();
    let home = home.path();
    let _lab = up(home, "lab", "lab.toml");
    edit_description(&home.join("lab"), |file| file["origin"] = Value::Null);
    join(home);
}

/// Runs a guest of `lab` until it has a peer, and returns its id.
fn join(home: &Path) -> Value {
    let _guest = start_in(home, "node 0 --cluster lab --data-dir own --name guest --no-mine");
    let status =
        result_when(home, "node_status --node guest", |status| status["peers"].as_u64() > Some(0));
    output_of(home, "stop guest");
    status["id"].clone()
}

/// Each side would take the other's node records for forgeries, and the old guest would refuse
/// every dial.
#[test]
fn discovery_causes_no_trouble_with_an_old_guest() {
    let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), 11);
    let events = Arc::new(Mutex::new(Vec::new()));
    let sink = Arc::clone(&events);
    simulation.set_events(Arc::new(move |event| lock(&sink).push(event)));

    let guest = 3;
    for node in 0..=guest {
        let mut config = Config::default();
        if node > 0 {
            config.bootstrap.push(Simulation::address(0));
        }
        if node != guest {
            config.realm = Some("old".to_owned());
            config.realm_required_of = Some(Arc::default());
        }
        simulation.add(config, node_keys(SEED, node), Box::new(MemoryStore::new())).unwrap();
    }
    simulation.run_for(Duration::from_secs(300));

    let mut peers = 0;
    for event in lock(&events).iter().filter(|event| event.node == guest) {
        match event.event {
            Event::NewPeer { .. } => peers += 1,
            Event::Disconnected { .. } => panic!("{event:?}"),
            _ => {}
        }
    }
    assert_eq!(peers, 3);
}
