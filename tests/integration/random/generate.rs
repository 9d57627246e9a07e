//! Generates a scenario from a seed.

use super::oracle::Situation;
use super::scenario::Scenario;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::link::LinkConditions;
use rumormill_scenario::preset::{Adversaries, AttackKind, Fault, TimedFault, TimelineEntry};
use rumormill_scenario::values::{LinkChange, Selection};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

/// With fewer nodes there is no relay; with more, a seed takes too long.
const NODES: RangeInclusive<u32> = 3..=9;

/// Duration until the last fault has ended, in seconds.
const RUN_SECONDS: RangeInclusive<u64> = 40..=90;

const MAX_FAULTS: u32 = 5;

/// Duration of a fault in milliseconds: up to twice the time after which a silent connection is
/// closed.
const FAULT_MILLIS: RangeInclusive<u32> = 2_000..=25_000;

/// Clocks of any two nodes then differ by less than the two minutes that headers may lie in the
/// future.
const MAX_CLOCK_SKEW_SECONDS: u64 = 50;

const MS: Duration = Duration::from_millis(1);

/// Generates a network of connected honest nodes, fewer than a third of adversaries, any kind of
/// links, traffic, and faults that all end.
pub(super) fn generate(seed: u64) -> Scenario {
    let mut rng = ChaCha8Rng::seed_from_u64(seed ^ u64::from_le_bytes(*b"scenario"));
    let nodes = rng.random_range(NODES);
    let adversaries = rng.random_range(0..=(nodes - 1) / 3);
    let honest = nodes - adversaries;
    let duration = Duration::from_secs(rng.random_range(RUN_SECONDS));
    let mut miners: BTreeSet<u32> = (0..honest).filter(|_| rng.random_range(0..2) == 0).collect();
    // At least two, because a single miner never causes a fork, and more than there are
    // adversaries.
    miners.extend(0..(adversaries + 2).min(honest));
    let adversaries: Vec<_> = (honest..nodes)
        .map(|node| Adversaries { nodes: Selection::of_nodes([node]), attack: attack(&mut rng) })
        .collect();
    miners.extend((honest..nodes).filter(|_| rng.random_range(0..2) == 0));
    Scenario {
        seed,
        nodes,
        miners: miners.into_iter().collect(),
        edges: edges(&mut rng, honest, nodes),
        links: links(&mut rng),
        transactions_per_second: rng.random_range(0..=4),
        timeline: timeline(&mut rng, nodes, duration),
        adversaries,
        duration,
        has_finality: false,
        situation: Situation::Random,
    }
}

/// A tree of the honest nodes with some more links, and adversaries linked to other nodes.
pub(super) fn edges(rng: &mut ChaCha8Rng, honest: u32, nodes: u32) -> Vec<(u32, u32)> {
    let mut edges = BTreeSet::new();
    for node in 1..honest {
        edges.insert((rng.random_range(0..node), node));
    }
    for _ in 0..rng.random_range(0..=honest) {
        let (a, b) = (rng.random_range(0..honest), rng.random_range(0..honest));
        if a != b {
            edges.insert((a.min(b), a.max(b)));
        }
    }
    for node in honest..nodes {
        for _ in 0..rng.random_range(1..=3) {
            edges.insert((rng.random_range(0..node), node));
        }
    }
    edges.into_iter().collect()
}

fn links(rng: &mut ChaCha8Rng) -> LinkConditions {
    match rng.random_range(0..4) {
        0 => LinkConditions::default(),
        1 => LinkConditions { latency: 20 * MS, jitter: 5 * MS, ..LinkConditions::default() },
        2 => LinkConditions {
            latency: 100 * MS,
            jitter: 40 * MS,
            loss: 10_000,
            bandwidth: Some(1_000_000),
            ..LinkConditions::default()
        },
        _ => LinkConditions {
            latency: 250 * MS,
            jitter: 100 * MS,
            loss: 30_000,
            bandwidth: Some(125_000),
            reorder: 10_000,
            duplicate: 10_000,
            ..LinkConditions::default()
        },
    }
}

fn attack(rng: &mut ChaCha8Rng) -> AttackKind {
    match rng.random_range(0..12) {
        0 => AttackKind::Silent,
        1 => AttackKind::Slow { delay: rng.random_range(100..=8_000) * MS },
        2 => AttackKind::Spam { messages_per_second: rng.random_range(10..=60) },
        3 => AttackKind::InvalidBlocks,
        4 => AttackKind::InvalidTransactions,
        5 => AttackKind::HeaderFlood,
        6 => AttackKind::SelfishMining { followers: None, operator: None, strategy: Vec::new() },
        7 => AttackKind::Equivocation,
        8 => AttackKind::StaleAnnouncer,
        9 => AttackKind::SlowLoris,
        10 => AttackKind::WithheldBodies,
        _ => AttackKind::BanBaiting,
    }
}

pub(super) fn timeline(rng: &mut ChaCha8Rng, nodes: u32, duration: Duration) -> Vec<TimelineEntry> {
    let mut entries: Vec<_> = (0..rng.random_range(0..=MAX_FAULTS))
        .map(|_| {
            let length = rng.random_range(FAULT_MILLIS) * MS;
            let latest = duration.saturating_sub(length).as_millis() as u32;
            TimelineEntry {
                at: rng.random_range(0..=latest) * MS,
                fault: TimedFault { kind: fault(rng, nodes), duration: Some(length) },
            }
        })
        .collect();
    entries.sort_by_key(|entry| entry.at);
    entries
}

/// One or two nodes.
fn few_nodes(rng: &mut ChaCha8Rng, nodes: u32) -> BTreeSet<u32> {
    (0..rng.random_range(1..=2)).map(|_| rng.random_range(0..nodes)).collect()
}

fn fault(rng: &mut ChaCha8Rng, nodes: u32) -> Fault {
    match rng.random_range(0..9) {
        0 => {
            // The first and the last node are on different sides, so neither side is empty.
            let side = (1..nodes - 1).filter(|_| rng.random_range(0..2) == 0);
            Fault::Partition { groups: vec![Selection::of_nodes(std::iter::once(0).chain(side))] }
        }
        kind @ 1..=3 => {
            let change = match kind {
                1 => LinkChange { cut: Some(true), ..LinkChange::default() },
                2 => LinkChange {
                    latency: Some(rng.random_range(100..=1_500) * MS),
                    jitter: Some(rng.random_range(0..=500) * MS),
                    loss: Some(rng.random_range(0..=100_000)),
                    ..LinkChange::default()
                },
                _ => LinkChange {
                    bandwidth: Some(rng.random_range(2_000..=20_000)),
                    corrupt: Some(rng.random_range(0..=5_000)),
                    ..LinkChange::default()
                },
            };
            let (from, to) = (
                Selection::of_nodes(few_nodes(rng, nodes)),
                Selection::of_nodes(few_nodes(rng, nodes)),
            );
            Fault::Link { from, to, one_way: rng.random_range(0..2) != 0, change }
        }
        4 => Fault::Pause(Selection::of_nodes(few_nodes(rng, nodes))),
        5 => Fault::Kill(Selection::of_nodes(few_nodes(rng, nodes))),
        6 => Fault::Leave(Selection::of_nodes(few_nodes(rng, nodes))),
        7 => Fault::DiskFull(Selection::of_nodes(few_nodes(rng, nodes))),
        _ => {
            let nodes = Selection::of_nodes(few_nodes(rng, nodes));
            let millis = 1_000 * rng.random_range(1..=MAX_CLOCK_SKEW_SECONDS) as i64;
            Fault::ClockSkew {
                nodes,
                millis: if rng.random_range(0..2) == 0 { -millis } else { millis },
            }
        }
    }
}
