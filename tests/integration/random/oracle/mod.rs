//! Compares what users are told with what really happens in the simulation.
//!
//! Once a second, the oracle takes snapshots of the cluster's view, of each node's own view, and of
//! watchers that attach late. It checks their claims against the nodes' ledgers and mempools, and
//! against what the links carried. It must share no logic with the state of a run, so it never
//! reads an event.
//!
//! A failing scenario is shrunk and printed as a preset. The oracle also fails if a claim never
//! comes up, so a new claim needs a situation that provokes it.
//!
//! To check more seeds: `SCENARIOS=1000 cargo test --release --test integration oracle -- --ignored
//! --nocapture`. `FIRST_SEED` says where to begin.
//!
//! | File | Job |
//! |---|---|
//! | `situations` | The scenarios, and the claims that each must bring up |
//! | `wiretap` | Records what goes into and out of each node |
//! | `diary` | Tells from that when peers came and went, and who ended each connection |
//! | `tally` | Adds up traffic, reorgs and blocks for each run of a node |
//! | `truth` | What is true now, and since when |
//! | `views`, `operator` | What users see |
//! | `claims` | The comparisons, and their tolerances |
//! | `run` | Runs a scenario, and calls the others |
//! | `play` | Uses the default cluster's menu, and checks the line that follows each action |
//! | `transcripts` | Writes down what the dashboard says during actions and incidents |

mod claims;
mod diary;
mod operator;
mod overheard;
mod play;
mod run;
mod situations;
mod tally;
mod transcripts;
mod truth;
mod views;
mod wiretap;

pub(super) use situations::Situation;

use super::MAX_SHRINK_STEPS;
use super::scenario::Scenario;
use super::shrink::shrink;
use claims::{Claim, Findings};
use run::examine;
use std::collections::BTreeMap;
use std::iter::repeat_with;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use strum::VariantArray;
use views::Viewer;

/// Panics with the smallest scenario in which the same claim is false, if one is false in this
/// scenario.
fn check_scenario(scenario: &Scenario) -> Findings {
    let findings = examine(scenario);
    let Some(claim) = findings.false_claims.keys().next() else { return findings };

    let mut steps = 0;
    let smallest = shrink(scenario, |candidate| {
        steps += 1;
        steps <= MAX_SHRINK_STEPS && examine(candidate).false_claims.contains_key(claim)
    });
    panic!(
        "seed {} ({:?}) shows something false:\n{findings}The smallest scenario that does \
         so:\n{}\n{}",
        scenario.seed,
        scenario.situation,
        examine(&smallest),
        smallest.to_preset().to_toml()
    );
}

/// Checks the scenarios of these seeds. Also fails if a claim never came up where it should have,
/// because a check that never runs proves nothing.
fn check_seeds(seeds: Range<u64>) {
    let mut counts: BTreeMap<(Situation, Claim, Viewer), u64> = BTreeMap::new();
    for scenario in seeds.map(situations::generate) {
        for ((claim, viewer), count) in check_scenario(&scenario).checked {
            *counts.entry((scenario.situation, claim, viewer)).or_default() += count;
        }
    }

    for situation in Situation::VARIANTS {
        for claim in situation.claims() {
            let came_up = counts.keys().any(|key| (key.0, key.1) == (*situation, claim));
            assert!(came_up, "{claim:?} never came up in {situation:?}");
        }
    }
    for claim in Claim::VARIANTS {
        for viewer in claim.viewers() {
            assert!(
                counts.keys().any(|key| (key.1, key.2) == (*claim, *viewer)),
                "{claim:?} never came up for {viewer:?}"
            );
        }
    }
}

const SITUATIONS: u64 = Situation::VARIANTS.len() as u64;

#[test]
fn what_users_are_told_is_true() {
    use Situation::{Bans, CleanStop, Download, LostPayments, OneNode, SecondNodeJoins};

    for situation in [OneNode, SecondNodeJoins, Download, Bans, CleanStop, LostPayments] {
        let checked = check_scenario(&situations::generate(situation as u64)).checked;
        for claim in situation.claims() {
            assert!(
                checked.keys().any(|(found, _)| *found == claim),
                "{claim:?} never came up in {situation:?}"
            );
        }
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn what_users_are_told_is_true_in_every_situation() {
    check_seeds(0..3 * SITUATIONS);
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_what_users_are_told_is_true_in_a_thousand_scenarios() {
    let number = |variable: &str| std::env::var(variable).ok()?.parse::<u64>().ok();
    let count = number("SCENARIOS").unwrap_or(1_000);
    let first = number("FIRST_SEED").unwrap_or(0);
    let next = AtomicU64::new(first);
    let failed = Mutex::new(Vec::new());
    let search = || {
        for seed in repeat_with(|| next.fetch_add(1, Ordering::Relaxed))
            .take_while(|seed| *seed < first + count)
        {
            let scenario = situations::generate(seed);
            let findings = examine(&scenario);
            if !findings.false_claims.is_empty() {
                println!("seed {seed} ({:?}):\n{findings}", scenario.situation);
                failed.lock().unwrap().push(scenario);
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(search);
        }
    });

    let failed = failed.into_inner().unwrap();
    if let Some(first) = failed.iter().min_by_key(|scenario| scenario.seed) {
        println!("{} of {count} seeds fail", failed.len());
        check_scenario(first);
    }
}
