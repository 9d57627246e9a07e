//! Claims about a node's uplink.

use super::{Claim, Examination, Subject};
use std::time::Duration;

/// The share by which a measured rate may differ from that of the line.
const RATE_ERROR: f64 = 0.25;
/// The time after which a node that fills its line must have measured it.
const LEARNING: Duration = Duration::from_secs(30);
/// The share of its line that a node has to use on average for its uplink to be shown as full.
const LEAST_FULL: f64 = 0.5;
/// The share of its line from which a node's uplink must be shown as full.
const SURELY_FULL: f64 = 0.9;

pub(super) fn check(exam: &mut Examination<'_>, Subject { index, shown, .. }: Subject<'_>) {
    let line = exam.truth.scenario.situation.line_rate(index);
    let is_near =
        |rate: u64| line.is_some_and(|line| (rate as f64 / line as f64 - 1.0).abs() <= RATE_ERROR);
    exam.expect(Claim::UplinkRate, shown.uplink.is_none_or(|uplink| is_near(uplink.rate)), || {
        format!("n{index} shows {:?} on a line of {line:?}", shown.uplink)
    });

    let Some(line) = line.filter(|_| !shown.lacks_rates) else { return };
    let used = shown.rate().1 as f64 / line as f64;
    if used >= LEAST_FULL && exam.elapsed >= LEARNING {
        exam.expect(Claim::UplinkFound, shown.uplink.is_some(), || {
            format!("n{index} uses {used:.2} of its line, and shows no rate")
        });
    }
    if let Some(uplink) = shown.uplink {
        let is_true = if uplink.is_full { used >= LEAST_FULL } else { used < SURELY_FULL };
        exam.expect(Claim::UplinkFull, is_true, || {
            format!("n{index} uses {used:.2} of its line, and shows {uplink:?}")
        });
    }
}
