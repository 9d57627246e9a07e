//! Which expectations a dashboard shows if nobody has asked for a verdict.

use crate::Preset;
use crate::run::LiveSimulation;
use crate::state::model::Snapshot;
use crate::values::Speed;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

/// With this, `ring-8` has no peers by its deadline of 10 s.
const SLOW_LINKS: &str = "links.latency = '5s'";
const END: Duration = Duration::from_secs(15);

/// The dashboard's snapshot after that deadline, or at a failure.
fn play(changes: &[&str]) -> Arc<Snapshot> {
    let changes: Vec<String> = changes.iter().copied().map(str::to_owned).collect();
    let preset = Preset::find_with("ring-8", &changes).unwrap();
    let mut simulation =
        LiveSimulation::start(preset, Some(Speed::FULL), Rc::new(|_, _, _| Ok(String::new())));

    for _ in 0..10_000 {
        simulation.turn();
        let shown = simulation.snapshot(Duration::ZERO);
        if shown.clock.position() >= END || !shown.failures.is_empty() {
            return shown;
        }
    }
    panic!("the run has stopped without showing why");
}

#[test]
fn built_in_expectations_neither_show_nor_stop_the_run() {
    let shown = play(&[SLOW_LINKS]);
    assert_eq!(shown.expectations, []);
    assert_eq!(shown.failures, []);
    assert!(shown.logs.iter().all(|line| line.target != "verdict"));
}

#[test]
fn expectations_that_the_user_has_changed_are_shown() {
    let shown = play(&[SLOW_LINKS, "expect.0.at_least = 4"]);
    assert_eq!(shown.expectations.len(), 4);
    assert_eq!(shown.failures.len(), 1);
}

#[test]
fn file_with_the_name_of_a_built_in_preset_has_its_own_expectations() {
    assert!(!Preset::parse("ring-8", super::SMALL).unwrap().has_built_in_expectations());
}
