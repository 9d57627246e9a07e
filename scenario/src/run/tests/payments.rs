//! Double spends, and the waiting times of payments by their fees.

use super::*;
use crate::preset::DoubleSpend;

/// n0 attacks n1 with this share of the hash power.
fn attack(power: &str, keys: &str, duration: &str) -> Run {
    let text = format!(
        r#"
title = "Attack"
about = "For tests."
seed = 1
duration = "{duration}"
topology.kind = "mesh"
chain.constant_difficulty = true
adversary = [{{ nodes = "n0", behavior = "double-spend", victim = "n1", amount = 0.01, {keys} }}]

[nodes]
profile = "public"
mining = {{ nodes = "all", block_time = "4s", tries_per_second = 10 }}
group = [{{ name = "attacker", count = 1, hash_power = "{power}" }}, {{ name = "others", count = 2 }}]
"#
    );
    simulate(&text, 1, Speed::FULL, Vec::new())
}

fn attempts_and_successes(run: &Run) -> (u64, u64) {
    let spends = &run.checker.facts().double_spends;
    (spends.attempts, spends.successes)
}

#[test]
fn majority_takes_every_payment_back_after_its_confirmations() {
    let run = attack("75%", "confirmations = 4, attempts = 5, wait = \"10ms\"", "16m");
    assert_eq!(attempts_and_successes(&run), (5, 5));
    let depths =
        run.events.iter().filter(|event| event.node == 1).filter_map(|event| match event.event {
            Event::Reorg { depth, .. } => Some(depth),
            _ => None,
        });
    assert_eq!(depths.filter(|depth| *depth >= 4).count(), 5);
    assert!(
        run.outcome.tips.is_agreed_at(1)
            && !run.checker.facts().event_counts().contains_key("banned")
    );
}

#[test]
fn weak_attacker_gives_up_and_returns_to_the_public_chain() {
    let run = attack("5%", "confirmations = 6, attempts = 3, give_up = 4", "24m");
    assert_eq!(attempts_and_successes(&run), (3, 0));
    let heights: Vec<u64> = run.checker.facts().heights().collect();
    assert!(heights[0].abs_diff(heights[1]) <= 1, "{heights:?}");
}

#[test]
fn attacker_succeeds_about_as_often_as_the_formula_says() {
    // Exactly 60%. `scripts/validate` has the long measurements.
    let (attempts, successes) =
        attempts_and_successes(&attack("30%", "attempts = 100, give_up = 8", "2h"));
    assert!(attempts == 100 && (48..=72).contains(&successes), "{successes} of {attempts}");
}

#[test]
fn honest_miner_attacks_once_on_command() {
    let faults = [
        Fault::HashPower { share: 900_000, node: 0 },
        Fault::DoubleSpend { attacker: 0, attempt: DoubleSpend::against(2), borrow: None },
    ];
    let run = simulate(
        &quiet(),
        7,
        Speed::FULL,
        faults.map(|fault| HostCommand::inject(fault, None)).into(),
    );
    assert_eq!(attempts_and_successes(&run), (1, 1), "{:?}", run.observer.notices());
    assert!(run.outcome.tips.is_agreed_at(10));
}

#[test]
fn low_fees_wait_only_while_blocks_are_full() {
    let waits = |room: u32| {
        let more = format!(
            "chain.max_transactions = {room}\ntraffic = {{ transactions_per_second = 4.5, min_fee \
             = 0.01, max_fee = 1 }}"
        );
        let text = format!(
            "{more}\n{}",
            quiet().replace("count = 4", "count = 24").replace("40s", "2m").replace("20ms", "1ms")
        );
        let run = simulate(&text, 7, Speed::FULL, Vec::new());
        let waits = &run.checker.facts().fee_waits;
        waits.of_low_fees().unwrap().value.div_duration_f64(waits.of_high_fees().unwrap().value)
    };
    let (full, empty) = (waits(4), waits(1_000));
    assert!(full > 2.0 && empty < 1.5, "{full}, {empty}");
}

/// n2 is cut off, and is killed with payments that only it has.
const LOST_PAYMENTS: &str = r#"
title = "Lost payments"
about = "For tests."
seed = 1
duration = "90s"
topology.kind = "mesh"
traffic = { transactions_per_second = 3, min_fee = 0.01, max_fee = 1.00 }
nodes = { count = 3, mining = { nodes = "n0", tries_per_second = 20, block_time = "1s" } }
timeline = [
    { at = "5s", fault = { partition = ["n0..n1"], for = "40s" } },
    { at = "40s", fault = { kill = "n2", for = "10s" } },
    { at = "39s", if = ["waiting > 20"], note = "{waiting}" },
    { at = "80s", if = ["waiting < 15", "messages > 0"], note = "{waiting}, {bytes}, {byte_rate}" },
]
"#;

fn lose_payments(observers: bool) -> ExpectationChecker {
    let preset = Preset::parse("lost", LOST_PAYMENTS).unwrap_or_else(|error| panic!("{error}"));
    let plan = Plan::new(&preset);
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let readers = crate::run::Readers { observers, ..Default::default() };
    let settings = RunSettings { duration: plan.duration, readers, ..RunSettings::default() };
    Scenario::new(&mut backend, &plan).settings(settings).run().checker
}

#[test]
fn story_forgets_lost_payments_with_and_without_an_audience() {
    let [unwatched, watched] =
        [false, true].map(|observers| lose_payments(observers).facts().story.clone());
    assert_eq!(unwatched, watched);

    let notes: Vec<_> = watched.iter().filter_map(|moment| moment.scene.note.as_deref()).collect();
    assert!(notes.len() == 2 && notes.iter().all(|note| note.contains(" payment")), "{notes:?}");
}

#[test]
fn lost_payments_do_not_count_as_waiting_in_any_band_of_fees() {
    let checker = lose_payments(false);
    let waiting: u64 = checker.facts().fee_waits.bands.iter().map(|band| band.waiting).sum();
    assert!(waiting <= checker.facts().waiting_payments() && waiting < 15, "{waiting}");
}

#[test]
fn last_payments_get_time_for_a_slow_block() {
    let text = r#"
title = "Slow blocks"
about = "For tests."
seed = 1
duration = "10m"
nodes = { count = 3, mining = { nodes = "n0", block_time = "3m", tries_per_second = 1 } }
topology.kind = "line"
traffic.transactions_per_second = 0.2
expect = [{ what = "transactions-mined" }]
"#;
    for seed in 1..=3 {
        let run = simulate(text, seed, Speed::FULL, Vec::new());
        assert_eq!(run.checker.lines()[0].verdict, Verdict::Met, "seed {seed}");
    }
}

/// Runs four nodes under load with this timeline, and expects every payment to be mined.
fn check_traffic_is_mined(timeline: &str) {
    let text = format!(
        r#"
title = "Load"
about = "For tests."
seed = 1
duration = "2m"
nodes = {{ count = 4, mining = {{ nodes = "all", block_time = "5s", tries_per_second = 10 }} }}
topology.kind = "star"
traffic.transactions_per_second = 5
timeline = [{timeline}]
expect = [{{ what = "transactions-mined" }}]
"#
    );
    let run = simulate(&text, 1, Speed::FULL, Vec::new());

    let (submitted, mined) = run.checker.facts().transfers();
    assert!(submitted > 400, "{submitted}");
    assert_eq!(mined, submitted);
    let is_submission =
        |event: &&NodeEvent| matches!(event.event, Event::TransactionAccepted { from: None, .. });
    assert_eq!(run.events.iter().filter(is_submission).count() as u64, submitted);
}

#[test]
fn generated_payments_survive_restarts_of_all_nodes() {
    check_traffic_is_mined(
        r#"{ at = "31s", fault = { restart = "all" } },
           { at = "32s", fault = { restart = "all" } }"#,
    );
}

#[test]
fn generated_payments_survive_the_loss_of_their_unstored_blocks() {
    check_traffic_is_mined(
        r#"{ at = "20s", fault = { disk_full = "all", for = "31s" } },
           { at = "50s", fault = { kill = "all", for = "2s" } }"#,
    );
}
