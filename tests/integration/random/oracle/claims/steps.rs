//! Claims about an expectation that follows an entry of the timeline.

use super::{Claim, Examination, SAMPLE};
use rumormill_scenario::Preset;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::{Expectation, Trigger};
use rumormill_scenario::state::model::{StepProgress, Verdict};
use std::time::Duration;

const OPENS: Duration = Duration::from_secs(4);
const CLOSES: Duration = Duration::from_secs(9);

/// Replaces a preset's expectations with a step that every run meets at the end of its window.
pub(in super::super) fn expect_one_step(preset: &mut Preset) {
    preset.triggers.push(Trigger::named_time("step".to_owned(), OPENS));
    preset.expectations = vec![Expectation {
        at_most: Some(1e9),
        after: Some("step".to_owned()),
        within: Some(CLOSES - OPENS),
        ..Expectation::of(Figure::Faults)
    }];
}

pub(super) fn check(exam: &mut Examination<'_>) {
    let state_at = |time| match time {
        _ if time < OPENS => (Verdict::Pending, Some(StepProgress::Waiting)),
        _ if time < CLOSES => {
            (Verdict::Pending, Some(StepProgress::Running { until: Some(CLOSES) }))
        }
        _ => (Verdict::Met, None),
    };
    let true_states = [exam.elapsed, exam.elapsed.saturating_sub(SAMPLE)].map(state_at);

    let shown = exam.view.snapshot.expectations.first().map(|line| (line.verdict, line.step));
    exam.expect(Claim::Step, shown.is_some_and(|shown| true_states.contains(&shown)), || {
        format!("the step is {shown:?} instead of {:?}", true_states[0])
    });
}
