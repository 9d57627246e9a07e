//! Tests of the generator, the checks and the shrinker.

use super::check::{Player, check};
use super::generate::generate;
use super::scenario::Scenario;
use super::shrink::shrink;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{Fault, Plan, TimedFault, TimelineEntry};
use rumormill_scenario::run::{NodeFactory, SimulationBackend};
use rumormill_scenario::values::Selection;
use std::sync::Arc;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn printed_preset_repeats_the_scenario() {
    let node = || Selection::of_nodes([1]);
    // Overlapping faults of one kind on one node: the second outlasts the first.
    let faults = [
        (5, 8, Fault::Pause(node())),
        (10, 8, Fault::Pause(node())),
        (20, 10, Fault::DiskFull(node())),
        (25, 10, Fault::DiskFull(node())),
        (22, 10, Fault::ClockSkew { nodes: node(), millis: 9_000 }),
        (28, 10, Fault::ClockSkew { nodes: node(), millis: -30_000 }),
        (34, 4, Fault::Kill(node())),
        (36, 4, Fault::Leave(node())),
    ];
    let entry = |(at, duration, fault)| TimelineEntry {
        at: at * SECOND,
        fault: TimedFault { kind: fault, duration: Some(duration * SECOND) },
    };
    let scenario =
        Scenario { timeline: faults.map(entry).into(), duration: 40 * SECOND, ..generate(4) };
    let preset = Preset::parse("printed", &scenario.to_preset().to_toml())
        .unwrap_or_else(|error| panic!("{error}"));
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let plan = Plan::new(&preset);
    let outcome = rumormill_scenario::Scenario::new(&mut backend, &plan)
        .duration(plan.duration.unwrap())
        .run()
        .outcome;
    let mut player = Player::new(&scenario, Arc::new(|_| {}));
    player.run_until(outcome.elapsed);
    assert_eq!(Some(player.simulation().trace_hash()), outcome.trace_hash);
}

#[test]
fn scenario_and_history_depend_on_the_seed_only() {
    let scenario = generate(4);
    assert_eq!(scenario, generate(4));
    assert_ne!(scenario, generate(5));
    let (first, second) = (check(&scenario), check(&scenario));
    assert_eq!(first, second);
    assert_ne!(first.trace_hash, check(&Scenario { seed: 5, ..scenario }).trace_hash);
}

#[test]
fn generated_scenarios_are_valid() {
    let scenarios: Vec<_> = (0..500).map(generate).collect();
    for scenario in &scenarios {
        assert!(scenario.is_valid(), "{scenario:?}");
        assert!(scenario.adversaries.len() * 3 < scenario.nodes as usize, "{scenario:?}");
        for entry in &scenario.timeline {
            assert!(entry.at + entry.fault.duration.unwrap() <= scenario.duration, "{scenario:?}");
        }
    }
    assert!(
        scenarios
            .iter()
            .any(|scenario| scenario.timeline.is_empty() && scenario.adversaries.is_empty())
    );
    assert!(scenarios.iter().any(|scenario| scenario.adversaries.len() >= 2));
}

#[test]
fn removing_a_node_renumbers_the_others() {
    let has_partition = |scenario: &Scenario| {
        scenario.nodes >= 6
            && scenario
                .timeline
                .iter()
                .any(|entry| matches!(entry.fault.kind, Fault::Partition { .. }))
    };
    let scenario = (0..).map(generate).find(has_partition).unwrap();
    for removed in 0..scenario.nodes {
        let smaller = scenario.without_node(removed);
        assert_eq!(smaller.nodes, scenario.nodes - 1);
        assert!(smaller.edges.iter().all(|(a, b)| a < b && *b < smaller.nodes));
        assert!(smaller.miners.iter().all(|miner| *miner < smaller.nodes));
        let removed_adversaries = usize::from(scenario.is_adversary(removed));
        assert_eq!(smaller.adversaries.len(), scenario.adversaries.len() - removed_adversaries);
    }
}

#[test]
fn failing_scenario_is_shrunk_to_what_the_failure_needs() {
    // Reorgs of three blocks are normal after a partition and very rare otherwise, so they serve as
    // a failure here.
    let fails = |scenario: &Scenario| check(scenario).max_reorg >= 3;
    let is_large = |scenario: &Scenario| scenario.nodes >= 6 && scenario.timeline.len() >= 3;
    let large = (0..).map(generate).find(|scenario| is_large(scenario) && fails(scenario)).unwrap();
    let small = shrink(&large, fails);
    assert!(fails(&small));
    assert!(small.nodes <= 5 && small.nodes < large.nodes, "{} nodes", small.nodes);
    assert!(small.timeline.len() <= 1, "{:?}", small.timeline);
    assert_eq!(small.transactions_per_second, 0);
    assert!(small.duration <= large.duration);
    assert_eq!(shrink(&small, fails), small);
}

#[test]
fn shrinking_removes_everything_unrelated() {
    let has_pause = |scenario: &Scenario| {
        scenario.timeline.iter().any(|entry| matches!(entry.fault.kind, Fault::Pause(_)))
    };
    let is_large =
        |scenario: &Scenario| scenario.timeline.len() >= 4 && scenario.adversaries.len() >= 2;
    let large =
        (0..).map(generate).find(|scenario| has_pause(scenario) && is_large(scenario)).unwrap();
    let small = shrink(&large, has_pause);
    assert_eq!(
        (small.nodes, small.timeline.len(), small.adversaries.len(), small.miners.len()),
        (2, 1, 0, 1),
        "{small:?}"
    );
    assert_eq!(shrink(&large, |_| false), large, "a scenario that does not fail stays as it is");
}

#[test]
fn preset_survives_writing_and_parsing() {
    for seed in 0..200 {
        let preset = generate(seed).to_preset();
        let parsed = Preset::parse(&preset.name, &preset.to_toml());
        let parsed =
            parsed.unwrap_or_else(|error| panic!("seed {seed}: {error}\n{}", preset.to_toml()));
        assert_eq!(parsed, preset, "seed {seed}");
    }
}
