//! Runs every built-in preset in the simulation: its expectations are met, and its seed always
//! gives the same events.

use rumormill_node::proto::EventSink;
use rumormill_scenario::measure::ExpectationChecker;
use rumormill_scenario::preset::{BUILT_IN, Plan};
use rumormill_scenario::run::{NodeFactory, SimulationBackend};
use rumormill_scenario::state::model::Verdict;
use rumormill_scenario::{Backend, Outcome, Preset, RunResult, Scenario};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How much of each preset is repeated by default: the first connections, blocks, transfers and
/// attacks.
const BEGINNING: Duration = Duration::from_secs(12);

/// `chaos` leaves its checks to a protocol. This one holds only if its faults end in time.
const CALM_AFTER_CHAOS: &str = "expect = [{ what = 'connected', at_least = 2, from = '40s' }]";

/// Pinned trace hashes, which notice a change that alters what the nodes do, or when. If yours is
/// meant to, pin the new hashes in the same commit.
const TRACE_HASHES: [(&str, &str); 5] = [
    ("hello", "46cad03f76cccf89447db89aea207f2bbb4f4c14480ea63e370e9b2101d0fe9d"),
    ("partition-heal", "99a49c40804b2fbe3076591c159f8d963dbed6e57b41fbd139447a5fab8444ba"),
    ("double-spend", "736c16b6a12dc19d4c6cd64f8e300faf75dde21c4fcbe8d2de99c3e9e3ba51ae"),
    ("churn", "95f5e6fc197a05a7a5dad1b638a415ed6f1aa805943e6fd506798964a12bea9c"),
    ("chaos", "beb24a36ea989453479fa3cc7c6f50c0de9c6f403335624d9e20468dafd8f4b7"),
];

/// Other math libraries give other runs.
const HASHES_APPLY: bool =
    cfg!(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"));

/// Runs a preset. Also returns a hash of all events of its beginning.
fn run(preset: &Preset, duration: Option<Duration>) -> (Outcome, ExpectationChecker, u64) {
    let plan = Plan::new(preset);
    let mut backend = SimulationBackend::new(&NodeFactory::new(preset, None));
    let end = backend.start_time() + BEGINNING;
    let hasher = Arc::new(Mutex::new(DefaultHasher::new()));
    let sink: EventSink = {
        let hasher = Arc::clone(&hasher);
        Arc::new(move |event| {
            if event.at < end {
                format!("{event:?}").hash(&mut *hasher.lock().unwrap());
            }
        })
    };
    let duration = duration.unwrap_or_else(|| plan.default_duration());
    let RunResult { outcome, checker, .. } =
        Scenario::new(&mut backend, &plan).duration(duration).sink(sink).run();
    let hash = hasher.lock().unwrap().finish();
    (outcome, checker, hash)
}

/// Runs a preset to its end.
fn meets_expectations(preset: &Preset) -> (Outcome, ExpectationChecker, u64) {
    let (outcome, checker, hash) = run(preset, None);
    let name = &preset.name;
    assert!(outcome.has_verdict && !outcome.lines.is_empty(), "{name} has no verdict");
    for line in &outcome.lines {
        assert_eq!(line.verdict, Verdict::Met, "{name}: {} ({})", line.text, line.measured);
    }
    (outcome, checker, hash)
}

/// Runs a preset, with changed values for a debug build, and its beginning a second time.
fn check_preset(name: &str, changes: &[&str]) {
    let changes: Vec<_> = changes.iter().map(|change| (*change).to_owned()).collect();
    let preset = Preset::find_with(name, &changes).unwrap_or_else(|error| panic!("{error}"));
    let (outcome, _, first) = meets_expectations(&preset);

    if HASHES_APPLY && let Some((_, hash)) = TRACE_HASHES.iter().find(|(pinned, _)| *pinned == name)
    {
        assert_eq!(outcome.trace_hash.unwrap().to_string(), *hash, "{name}");
    }

    let (.., second) = run(&preset, Some(BEGINNING));
    assert_eq!(first, second, "{name}: the events of two runs differ");
}

macro_rules! presets {
    ($($(#[$attribute:meta])? $test:ident: $name:literal, $changes:expr;)*) => {
        $(
            #[test]
            $(#[$attribute])?
            fn $test() {
                check_preset($name, &$changes);
            }
        )*

        const TESTED: &[&str] = &[$($name),*];
    };
}

// One test per preset, so that they run in parallel.
presets! {
    #[ignore = "slow: .ci/run runs it"]
    thousand: "thousand", ["nodes.count = 200"];
    #[ignore = "slow: .ci/run runs it"]
    eclipse: "eclipse", [];
    #[ignore = "slow: .ci/run runs it"]
    sybil: "sybil", ["duration = \"20m\""];
    #[ignore = "slow: .ci/run runs it"]
    spam: "spam", [];
    #[ignore = "slow: .ci/run runs it"]
    late_joiner: "late-joiner", [];
    handshake: "handshake", [];
    #[ignore = "slow: .ci/run runs it"]
    world: "world", [];
    #[ignore = "slow: .ci/run runs it"]
    small_world_50: "small-world-50", [];
    #[ignore = "slow: .ci/run runs it"]
    slow_reader: "slow-reader", [];
    churn: "churn", [];
    mesh_16: "mesh-16", [];
    #[ignore = "slow: .ci/run runs it"]
    broadcast_25_mesh: "broadcast-25-mesh", [];
    broadcast_25_grid: "broadcast-25-grid", [];
    broadcast_25_tree: "broadcast-25-tree", [];
    partition_heal: "partition-heal", [];
    invalid_blocks: "invalid-blocks", [];
    #[ignore = "slow: .ci/run runs it"]
    withheld_bodies: "withheld-bodies", [];
    #[ignore = "slow: .ci/run runs it"]
    selfish_mining: "selfish-mining", [];
    #[ignore = "slow: .ci/run runs it"]
    optimal_mining: "optimal-mining", ["duration = \"1h\""];
    #[ignore = "slow: .ci/run runs it"]
    stale_blocks: "stale-blocks", [];
    #[ignore = "slow: .ci/run runs it"]
    snapshot_join: "snapshot-join", [];
    #[ignore = "slow: .ci/run runs it"]
    tristream: "tristream", [];
    space_time: "space-time", [];
    ring_8: "ring-8", [];
    hello: "hello", [];
    double_spend: "double-spend", [];
    majority_attack: "majority-attack", [];
    behind_routers: "behind-routers", [];
    #[ignore = "slow: .ci/run runs it"]
    fee_market: "fee-market", [];
    proof_of_work: "proof-of-work", [];
    chaos: "chaos", [CALM_AFTER_CHAOS];
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_every_preset_repeats_to_its_end() {
    for (name, _) in BUILT_IN {
        let changes = if *name == "chaos" { vec![CALM_AFTER_CHAOS.to_owned()] } else { Vec::new() };
        let preset = Preset::find_with(name, &changes).unwrap_or_else(|error| panic!("{error}"));
        let (first, first_checker, first_hash) = meets_expectations(&preset);
        let (second, second_checker, second_hash) = run(&preset, None);
        assert_eq!(first_hash, second_hash, "{name}: the events of two runs differ");
        assert!(first.trace_hash.is_some());
        assert_eq!(first.trace_hash, second.trace_hash, "{name}: the histories of two runs differ");
        assert_eq!(
            first_checker.facts().traffic,
            second_checker.facts().traffic,
            "{name}: the traffic of two runs differs"
        );
    }
}

#[test]
fn every_built_in_preset_is_tested() {
    for (name, _) in BUILT_IN {
        assert!(
            TESTED.contains(name),
            "{name} is built in but not tested: add a line to `presets!`"
        );
    }
    assert_eq!(TESTED.len(), BUILT_IN.len());
}
