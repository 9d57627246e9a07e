//! The actions of the dashboard's menu, as entries of a timeline.

use super::*;
use crate::measure::PastFault;
use crate::state::control::{PlaybackRequest, RunRequest, UndoTarget};

fn with_timeline(entries: &[&str]) -> String {
    format!("timeline = [{}]\n{}", entries.join(", "), quiet())
}

fn play(entries: &[&str]) -> Run {
    let run = simulate(&with_timeline(entries), 7, Speed::FULL, Vec::new());
    assert!(!run.outcome.has_failed(), "{:?}", run.outcome);
    run
}

/// Returns the whole seconds at which a node has reported the events that `is_wanted` accepts.
fn seconds(run: &Run, node: u32, is_wanted: impl Fn(&Event) -> bool) -> Vec<u64> {
    let start = run.checker.facts().start;
    let events = run.events.iter().filter(|event| event.node == node && is_wanted(&event.event));
    events.map(|event| event.at.since(start).as_secs()).collect()
}

fn spans(run: &Run) -> Vec<(&str, u64, Option<u64>)> {
    fn span(fault: &PastFault) -> (&str, u64, Option<u64>) {
        (&fault.text, fault.at.as_secs(), fault.end.map(|end| end.as_secs()))
    }
    run.faults.history().iter().map(span).collect()
}

#[test]
fn misbehavior_ends_after_its_time_and_counts_as_a_fault_of_the_preset() {
    let run = play(&[
        "{ at = '2s', name = 'x', fault = { misbehave = 'n1', behavior = 'spam', for = '3s' } }",
        "{ when = 'healed', after = 'x', fault = { mine = 1, node = 'n0' } }",
    ]);
    assert_eq!(seconds(&run, 1, |event| matches!(event, Event::Misbehaving { .. })), [2, 5]);
    assert_eq!(spans(&run), [("n1 spams its peers", 2, Some(5)), ("n0 mines 1 block", 5, Some(5))]);
}

#[test]
fn ban_ends_after_its_time_or_when_it_is_undone() {
    let run = play(&[
        "{ at = '2s', fault = { ban = 'n1', by = 'n0', for = '3s' } }",
        "{ at = '7s', fault = { ban = 'n1', by = 'n0' } }",
        "{ at = '8s', fault = { ban = 'n1', by = 'n0', undo = true } }",
    ]);
    assert_eq!(seconds(&run, 0, |event| matches!(event, Event::Banned { .. })), [2, 7]);
    assert_eq!(seconds(&run, 0, |event| matches!(event, Event::Unbanned { .. })), [5, 8]);
}

#[test]
fn lasting_changes_end_after_their_time() {
    let run = play(&[
        "{ at = '2s', fault = { mining = false, for = '8s' } }",
        "{ at = '3s', fault = { unlink = 'n0', to = 'n1', for = '2s' } }",
        "{ at = '4s', fault = { add = 'n4', to = 'n2', for = '3s' } }",
    ]);
    assert_eq!(
        seconds(&run, 0, |event| matches!(event, Event::MiningChanged { .. })).last(),
        Some(&10)
    );
    let blocks = seconds(&run, 0, |event| matches!(event, Event::BlockMined { .. }));
    assert!(blocks.iter().all(|second| !(2..10).contains(second)), "{blocks:?}");

    let spans = spans(&run);
    assert!(spans.contains(&("all miners stop mining for 8s", 2, Some(2))), "{spans:?}");
    assert!(spans.contains(&("link n0 and n1", 5, Some(5))), "{spans:?}");
    assert!(spans.contains(&("remove n4", 7, Some(7))), "{spans:?}");
}

#[test]
fn heal_ends_all_faults_and_undo_the_one_that_it_names() {
    let run = play(&[
        "{ at = '1s', fault = { latency = '90ms', for = '9s' } }",
        "{ at = '2s', fault = { latency = '90ms', for = '9s' } }",
        "{ at = '2s', fault = { kill = 'n1' } }",
        "{ at = '3s', fault = { latency = '90ms', undo = true, number = 1 } }",
        "{ at = '4s', fault = { heal = true } }",
    ]);
    let ends: Vec<_> = spans(&run).into_iter().map(|(.., end)| end).collect();
    assert_eq!(ends, [Some(3), Some(4), Some(4)]);
}

#[test]
fn undo_of_a_fault_that_is_not_active_fails_the_run() {
    let text = with_timeline(&["{ at = '1s', fault = { kill = 'n1', undo = true } }"]);
    assert!(simulate(&text, 7, Speed::FULL, Vec::new()).outcome.has_failed());
}

#[test]
fn repeated_payment_goes_on_after_its_node_was_down() {
    let run = play(&[
        "{ every = '500ms', until = '15s', fault = { pay = 0.5, from = 'n1', to = 'n2' } }",
        "{ at = '4s', fault = { kill = 'n1', for = '4s' } }",
    ]);
    let spans = spans(&run);
    let paid = |range: std::ops::Range<u64>| {
        spans.iter().any(|(text, at, _)| text.contains("pays") && range.contains(at))
    };
    assert_eq!([paid(0..4), paid(4..8), paid(8..15)], [true, false, true], "{spans:?}");
}

#[test]
fn undo_takes_back_the_users_action_before_a_later_fault_of_the_preset() {
    let text = with_timeline(&["{ at = '2s', fault = { kill = 'n1' } }"]);
    let mut runner = Scenario::simulated(&Preset::parse("small", &text).unwrap()).into_runner();
    runner.start();
    runner.handle_command(HostCommand::Run(RunRequest::ToggleTraffic).into());
    save::wait_until(&mut runner, 3);
    assert!(runner.cluster.faults.sends_payments());

    runner.handle_command(HostCommand::Undo(UndoTarget::Latest(None)).into());
    assert!(!runner.cluster.faults.sends_payments() && !runner.cluster.faults.is_running(1));

    runner.handle_command(HostCommand::Undo(UndoTarget::Latest(None)).into());
    assert!(runner.cluster.faults.is_running(1));
}

#[test]
fn action_behind_a_note_of_the_same_moment_waits_for_the_presenter() {
    let text = with_timeline(&[
        "{ at = '2s', manual = true, note = 'Now I kill n1', pause = true }",
        "{ at = '2s', manual = true, fault = { kill = 'n1' } }",
        "{ at = '2s', manual = true, note = 'It is dead', pause = true }",
    ]);
    let settings = RunSettings { pauses: true, ..RunSettings::default() };
    let preset = Preset::parse("small", &text).unwrap();
    let mut runner = Scenario::simulated(&preset).settings(settings).into_runner();
    runner.start();

    for (slide, is_running) in [(1, true), (2, false)] {
        runner.handle_command(HostCommand::Playback(PlaybackRequest::Slide(slide)).into());
        while !runner.presenter.is_idle() {
            runner.turn();
        }
        assert_eq!(runner.cluster.elapsed(), Duration::from_secs(2));
        assert_eq!(runner.cluster.faults.is_running(1), is_running, "slide {slide}");
    }
}
