//! The limits of unrequested messages, and the warning about low ones.

use super::*;

/// Announcements count as unrequested, so this is the way of relaying that needs the highest
/// limits.
const ANNOUNCING: &str = r#"
title = "Announcing"
about = "For tests."
seed = 1
duration = "60s"
nodes = { count = 3, mining = { nodes = "all", tries_per_second = 100, block_time = "1s" } }
topology = { kind = "ring" }
traffic = { transactions_per_second = 10 }

[relay]
transactions = "announce"
"#;

/// Runs the network with these keys in `[relay]`.
fn run_with(limits: &str) -> (Preset, Run) {
    let text = format!("{ANNOUNCING}{limits}");
    (Preset::parse("small", &text).unwrap(), simulate(&text, 1, Speed::FULL, Vec::new()))
}

fn has_event(run: &Run, is_wanted: impl Fn(&Event) -> bool) -> bool {
    run.events.iter().any(|event| is_wanted(&event.event))
}

#[test]
fn limits_under_which_honest_nodes_ban_each_other_get_a_warning() {
    let (preset, run) = run_with("message_rate = 2");
    assert!(
        preset.warnings.concat().contains("honest nodes may ban each other"),
        "{:?}",
        preset.warnings
    );
    assert!(has_event(&run, |event| matches!(event, Event::Banned { .. })));
}

#[test]
fn nobody_is_disconnected_at_the_limits_that_the_warning_asks_for() {
    let (low, _) = run_with("message_rate = 13");
    assert!(low.warnings.concat().contains("at least 14"), "{:?}", low.warnings);

    let (preset, run) = run_with("message_rate = 14\nmessage_burst = 14");
    assert!(preset.warnings.is_empty(), "{:?}", preset.warnings);
    assert!(has_event(&run, |event| matches!(event, Event::TipChanged { .. })));
    assert!(!has_event(&run, |event| matches!(event, Event::Disconnected { .. })));
}
