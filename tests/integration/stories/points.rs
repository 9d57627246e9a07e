//! Each preset that isn't a demo shows its point within twenty seconds, under a sentence on what to
//! watch.
//!
//! With `--nocapture`, the test prints these screens.

use super::demo;
use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use rumormill_scenario::preset::{BUILT_IN, DEMOS};
use rumormill_ui::KeyCode;
use std::time::Duration;

const POINTS: &[(&str, &[&str])] = &[
    ("hello", &["1 Cluster", "n0 → n1 → n2"]),
    ("ring-8", &["1 Cluster", "Network"]),
    ("mesh-16", &["Watch", "duplicates received"]),
    ("small-world-50", &["Watch", "Network", "5 hops"]),
    ("churn", &["Watch", "down"]),
    ("snapshot-join", &["Watch", "n6 is syncing"]),
    ("slow-reader", &["Watch", "n9"]),
    ("invalid-blocks", &["Watch", "ban"]),
    ("withheld-bodies", &["Watch", "best header of n0"]),
    ("optimal-mining", &["Watch", "share of the main chain", "35%"]),
    ("stale-blocks", &["watch", "share of stale blocks"]),
    ("space-time", &["watch", "The plots", "50%", "share of the main chain"]),
    ("broadcast-25-grid", &["Watch", "Network", "messages to spread a block"]),
    ("broadcast-25-tree", &["Watch", "Network", "messages to spread a block"]),
    ("broadcast-25-mesh", &["Watch", "Network", "messages to spread a block"]),
    ("sybil", &["sybils", "attacker"]),
    ("proof-of-work", &["Watch", "leading zeros"]),
    ("chaos", &["Watch", "faults so far", "until 0:30.\n"]),
];

#[test]
fn every_preset_has_a_point() {
    let others: Vec<_> = BUILT_IN[DEMOS.len()..].iter().map(|(name, _)| *name).collect();
    assert_eq!(POINTS.iter().map(|(name, _)| *name).collect::<Vec<_>>(), others);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn presets_show_their_point() {
    let mut missing = Vec::new();
    for (name, words) in POINTS {
        let mut presenter =
            Presenter::after(&demo(name, &["engine=simulation"]), Duration::from_secs(20));
        for size in [PROJECTOR, DESKTOP] {
            println!("{}", presenter.drawing(size));
            let screen = presenter.screen(size);
            for word in words.iter().filter(|word| !screen.contains(**word)) {
                missing.push(format!("{name} at {size:?}: {word}"));
            }
        }
    }
    assert_eq!(missing, [""; 0]);
}

#[test]
fn stage_without_a_story_offers_no_steps() {
    let mut presenter = Presenter::after(&demo("proof-of-work", &[]), Duration::from_secs(1));
    presenter.press(KeyCode::Right);
    let screen = presenter.screen(PROJECTOR);
    assert!(screen.contains("this preset has no steps"), "{screen}");
    assert!(!screen.contains("previous, next"), "{screen}");
}
