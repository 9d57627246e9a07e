//! Random scenarios in the simulation. Whatever happens, the honest nodes must agree in the end,
//! keep a valid ledger, and penalize only adversaries. `payments` plays them with users who pay,
//! `finality` with final blocks, and `oracle` with users who look at the dashboard. `healing` makes
//! them harsher, and demands more afterwards.
//!
//! A seed that fails is shrunk and printed as a preset. To test more seeds:
//! `SCENARIOS=1000 cargo test --release --test integration random -- --ignored`

mod check;
mod finality;
mod generate;
mod healing;
mod oracle;
mod payments;
mod scenario;
mod self_checks;
mod shrink;

use check::{Outcome, Violation, check};
use generate::generate;
use scenario::Scenario;
use shrink::shrink;
use std::mem::discriminant;

/// Simulations per failing seed while it is shrunk: a minute's worth.
const MAX_SHRINK_STEPS: usize = 150;

fn check_seeds(seeds: impl IntoIterator<Item = u64>) {
    seeds.into_iter().for_each(|seed| drop(check_scenario(&generate(seed))));
}

/// Panics with the smallest scenario that fails in the same way, if this one fails.
fn check_scenario(scenario: &Scenario) -> Outcome {
    let outcome = check(scenario);
    let Some(kind) = outcome.violations.first().map(discriminant) else { return outcome };
    let mut steps = 0;
    let smallest = shrink(scenario, |candidate| {
        steps += 1;
        steps <= MAX_SHRINK_STEPS
            && check(candidate).violations.iter().any(|violation| discriminant(violation) == kind)
    });
    let list = |violations: &[Violation]| {
        violations.iter().map(|violation| format!("  {violation}\n")).collect::<String>()
    };
    panic!(
        "seed {} fails:\n{}The smallest scenario that fails in this way:\n{}\n{}",
        scenario.seed,
        list(&outcome.violations),
        list(&check(&smallest).violations),
        smallest.to_preset().to_toml()
    );
}

#[test]
fn scenarios_0_to_19_hold() {
    check_seeds(0..20);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn scenarios_20_to_199_hold() {
    check_seeds(20..200);
}

#[test]
fn regressions_hold() {
    // Bodies of a better branch were rejected because their height was below the one that an
    // unknown header needs.
    check_seeds([309]);
}

#[test]
#[ignore = "takes minutes to hours: run it manually, in release mode"]
fn by_hand_a_thousand_more_scenarios_hold() {
    let count =
        std::env::var("SCENARIOS").ok().and_then(|count| count.parse().ok()).unwrap_or(1_000);
    let failed: Vec<_> = (200..200 + count)
        .filter(|seed| std::panic::catch_unwind(|| check_seeds([*seed])).is_err())
        .collect();
    assert!(failed.is_empty(), "{} of {count} seeds fail: {failed:?}", failed.len());
}
