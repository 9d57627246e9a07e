use super::*;
use crate::study::estimate::Reading;
use crate::study::summary::tests::{groups, groups_of_readings, study};

/// The sentences about a study whose stale rates are these percentages, for each setting and seed.
fn told(vary: &[&str], percentages: &[&[f64]]) -> String {
    let study = study(vary);
    let rates: Vec<Vec<f64>> = percentages
        .iter()
        .map(|runs| runs.iter().map(|percent| percent / 100.0).collect())
        .collect();
    Finding::new(&study, &groups(&study, &[("stale_rate", rates)])).sentences.join(" ")
}

const LOW: &[f64] = &[1.0, 2.0, 3.0, 2.0];
const HIGH: &[f64] = &[11.0, 12.5, 12.5, 12.0];

#[test]
fn effect_is_told_in_the_order_of_the_numbers() {
    assert_eq!(
        told(&["links.latency=1s,10ms,50ms"], &[HIGH, LOW, &[5.0; 4]]),
        "Raising links.latency from 10ms to 1s increased the stale rate from 2% to 12%."
    );
}

#[test]
fn turn_is_told_only_if_it_differs_from_both_ends() {
    let vary = ["links.latency=10ms,20ms,30ms"];
    assert_eq!(
        told(&vary, &[LOW, HIGH, LOW]),
        "Raising links.latency from 10ms to 30ms first increased the stale rate from 2% to 12% at \
         20ms, and then reduced it to 2%."
    );
    assert_eq!(
        told(&vary, &[LOW, &[9.0, 17.0, 10.0, 16.0], HIGH]),
        "Raising links.latency from 10ms to 30ms increased the stale rate from 2% to 12%."
    );
}

#[test]
fn words_have_no_order() {
    assert_eq!(
        told(&["topology.kind=line,ring,star"], &[&[5.0; 4], HIGH, LOW]),
        "Changing topology.kind from ring to star reduced the stale rate from 12% to 2%."
    );
}

#[test]
fn key_with_an_effect_comes_first() {
    assert_eq!(
        told(&["relay.fan_out=3,4", "links.latency=10ms,1s"], &[LOW, HIGH, LOW, HIGH]),
        "Raising links.latency from 10ms to 1s increased the stale rate from 2% to 12% (with \
         relay.fan_out = 3). Varying relay.fan_out changed no figure by 1% or more."
    );
}

#[test]
fn what_proves_nothing_is_no_effect() {
    let vary = ["links.latency=10ms,1s"];
    assert_eq!(
        told(&vary, &[LOW, &[0.0, 9.0, 1.0, 6.0]]),
        "Varying links.latency had no clear effect: the stale rate was 2% at 10ms and 4% at 1s, \
         but that may be chance."
    );
    assert_eq!(
        told(&vary, &[&[1.0], &[9.0]]),
        "There are too few seeds to tell whether links.latency has an effect: the stale rate was \
         1% at 10ms and 9% at 1s."
    );
    assert_eq!(
        told(&vary, &[&[50.0; 4], &[50.01; 4]]),
        "Varying links.latency changed no figure by 1% or more."
    );
    // The seeds that both have show a rise, and the means a fall.
    assert!(told(&vary, &[&[1.0, 1.0, 1.0, 90.0], &[5.0; 3]]).contains("no clear effect"));
}

/// The sentences about a study of two latencies, with these readings of a figure at each.
fn told_of_readings(column: &str, readings: [Vec<Reading>; 2]) -> String {
    let study = study(&["links.latency=10ms,1s"]);
    let groups = groups_of_readings(&study, &[(column, readings.into())]);
    Finding::new(&study, &groups).sentences.join(" ")
}

#[test]
fn lower_bound_shows_neither_an_effect_nor_its_absence() {
    let arrived = Reading::Time { value: 4e5, completed: Some(1.0), is_lower_bound: false };
    for (micros, bound) in [(4e5, "≥400 ms"), (1e5, "≥100 ms")] {
        let overdue = Reading::Time { value: micros, completed: Some(0.05), is_lower_bound: true };
        assert_eq!(
            told_of_readings("blocks_p95_us", [vec![arrived; 4], vec![overdue; 4]]),
            format!(
                "These runs can't tell whether links.latency has an effect: at 1s, a block's time \
                 to 95% of the nodes was {bound} (5% completed)."
            )
        );
    }
}

#[test]
fn runs_without_a_figure_leave_an_effect_open() {
    let known = vec![Reading::Exact(0.02); 4];
    let half_known = [&known[..2], &[Reading::Unknown; 2]].concat();

    let sentence = told_of_readings("stale_rate", [known.clone(), half_known]);
    assert!(sentence.ends_with("at 1s, the stale rate was 2% (in 2 of 4 runs)."), "{sentence}");

    let sentence = told_of_readings("stale_rate", [known, vec![Reading::Unknown; 4]]);
    assert!(sentence.ends_with("the stale rate is unknown (in 0 of 4 runs)."), "{sentence}");
}

#[test]
fn setting_without_runs_leaves_an_effect_open() {
    assert_eq!(
        told(&["links.latency=10ms,20ms,1s"], &[LOW, LOW, &[]]),
        "These runs can't tell whether links.latency has an effect: at 1s, no run has ended."
    );
}

#[test]
fn runs_without_a_comparison_have_a_result() {
    assert_eq!(
        told(&["links.latency=10ms"], &[LOW]),
        "None of the 4 runs failed, and the stale rate was 2.0 ±1.3%."
    );
    assert_eq!(told(&[], &[&[]]), "No run has ended yet.");
    assert!(
        told(&["links.latency=10ms,1s"], &[LOW, &[]])
            .ends_with("too few settings have runs for a comparison.")
    );
}

#[test]
fn failures_of_a_protocol_come_before_its_values() {
    let mut study = study(&["relay.fan_out=3,4"]);
    study.figures.push("values_term_mean".to_owned());
    let terms = ("values_term_mean", vec![LOW.to_vec(), HIGH.to_vec()]);
    for (failed, expected) in [
        (0.0, "the mean of \"term\" from 2 to 12."),
        (1.0, "the share of failed runs from 0% to 100%."),
    ] {
        let figures = [terms.clone(), ("failure_rate", vec![vec![0.0; 4], vec![failed; 4]])];
        let sentences = Finding::new(&study, &groups(&study, &figures)).sentences;
        assert!(sentences[0].ends_with(expected), "{sentences:?}");
    }
}

/// The highest and the lowest of eight settings pass a plain t-test in at least one of these
/// figures most of the time.
#[test]
fn noise_is_rarely_called_an_effect() {
    const STUDIES: usize = 200;
    let study = study(&["relay.fan_out=1..8"]);
    let mut state = 1;
    let mut clear = 0;
    for _ in 0..STUDIES {
        let columns = [
            "stale_rate",
            "blocks_p95_us",
            "reorg_depth",
            "bytes_sent",
            "duplicates",
            "deliveries",
        ];
        let figures = columns.map(|column| {
            (column, (0..8).map(|_| (0..4).map(|_| noise(&mut state)).collect()).collect())
        });
        let finding = Finding::new(&study, &groups(&study, &figures));
        clear += usize::from(!finding.sentences[0].contains("no clear effect"));
        assert_eq!(finding.changed.is_empty(), finding.sentences[0].contains("no clear effect"));
    }
    assert!(clear <= STUDIES * 8 / 100, "{clear} of {STUDIES}");
}

/// A number with a bell-shaped distribution, from Knuth's linear congruential generator.
fn noise(state: &mut u64) -> f64 {
    let mut sum = 0.0;
    for _ in 0..6 {
        *state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        sum += (*state >> 11) as f64 / (1_u64 << 53) as f64;
    }
    sum
}
