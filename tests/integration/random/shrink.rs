//! Reduces a failing scenario to what the failure needs.

use super::scenario::Scenario;
use rumormill_node::link::LinkConditions;
use std::ops::{ControlFlow, Range};
use std::time::Duration;

/// Seeds tried for each smaller scenario.
const SEEDS: [Range<u64>; 2] = [0..1, 1..3];

const MIN_DURATION: Duration = Duration::from_secs(5);

/// Returns the smallest scenario found that still fails. Each step removes one thing, until nothing
/// more can go. If `scenario` itself does not fail, it is returned unchanged.
pub(super) fn shrink(scenario: &Scenario, mut fails: impl FnMut(&Scenario) -> bool) -> Scenario {
    let valid = |scenario: &Scenario| smaller(scenario).filter(Scenario::is_valid).collect();
    let failing = |scenario: &Scenario, distances: Range<u64>| {
        let mut variants = distances.map(|distance| Scenario {
            seed: scenario.seed.wrapping_add(distance),
            ..scenario.clone()
        });
        ControlFlow::Continue(variants.find(&mut fails))
    };
    rumormill_scenario::run::shrink(scenario.clone(), &SEEDS, valid, failing).0
}

/// All scenarios that are one step smaller, the largest steps first.
fn smaller(scenario: &Scenario) -> impl Iterator<Item = Scenario> + '_ {
    let nodes = (0..scenario.nodes).rev().map(|node| scenario.without_node(node));
    let faults = (0..scenario.timeline.len()).map(|index| {
        let mut smaller = scenario.clone();
        smaller.timeline.remove(index);
        smaller
    });
    let adversaries = (0..scenario.adversaries.len()).map(|index| {
        let mut smaller = scenario.clone();
        smaller.adversaries.remove(index);
        smaller
    });
    let links = LinkConditions::default();
    let links = (scenario.links != links).then(|| Scenario { links, ..scenario.clone() });
    let traffic = scenario.transactions_per_second > 0;
    let traffic = traffic.then(|| Scenario { transactions_per_second: 0, ..scenario.clone() });
    let miners = (0..scenario.miners.len()).map(|index| {
        let mut smaller = scenario.clone();
        smaller.miners.remove(index);
        smaller
    });
    let edges = (0..scenario.edges.len()).map(|index| {
        let mut smaller = scenario.clone();
        smaller.edges.remove(index);
        smaller
    });
    let duration = shorter(scenario);
    nodes
        .chain(faults)
        .chain(adversaries)
        .chain(links)
        .chain(traffic)
        .chain(duration)
        .chain(miners)
        .chain(edges)
}

/// Three quarters as long, with the faults that still fit.
fn shorter(scenario: &Scenario) -> Option<Scenario> {
    let duration = Duration::from_secs(scenario.duration.as_secs() * 3 / 4);
    let mut timeline = scenario.timeline.clone();
    timeline.retain(|entry| entry.at < duration);
    for entry in &mut timeline {
        entry.fault.duration = entry.fault.duration.map(|length| length.min(duration - entry.at));
    }
    (duration >= MIN_DURATION).then(|| Scenario { duration, timeline, ..scenario.clone() })
}
