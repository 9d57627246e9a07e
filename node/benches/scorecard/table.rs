//! Formats scores as a Markdown table.

use crate::run::Score;
use crate::tally::Delay;
use std::time::Duration;

const HEADER: &str = "\
| Condition | Floor | Median | Multiple | 95th percentile | Reached all | Bytes per byte | \
Penalties |
|---|---|---|---|---|---|---|---|
";

/// The placeholder for a scorecard cell whose metric doesn't apply to its row.
const NO_FIGURE: &str = "–";

pub(crate) fn format(scores: &[Score]) -> String {
    let rows: String = scores.iter().map(row).collect();
    format!("{HEADER}{rows}")
}

fn row(score: &Score) -> String {
    let median = percentile(&score.delays, 50);
    let multiple = match median {
        Delay::Finite(time) => format!("{:.2}×", time.div_duration_f64(score.floor)),
        Delay::Infinite => "∞".to_owned(),
    };

    let cells = [
        score.name.clone(),
        seconds(score.floor),
        delay(median),
        multiple,
        delay(percentile(&score.delays, 95)),
        share(&score.delays),
        score.bytes_per_byte.map_or(NO_FIGURE.to_owned(), |ratio| format!("{ratio:.2}")),
        score.penalties.to_string(),
    ];
    format!("| {} |\n", cells.join(" | "))
}

/// Returns a percentile of the delays, by the nearest-rank method. A row without items has
/// delivered nothing, so its delay is infinite.
fn percentile(delays: &[Delay], percent: usize) -> Delay {
    let mut sorted = delays.to_vec();
    sorted.sort_unstable();
    let rank = (sorted.len() * percent).div_ceil(100);
    sorted.get(rank.saturating_sub(1)).copied().unwrap_or(Delay::Infinite)
}

/// Formats the share of the items that reached all nodes. It rounds down, so that only rows that
/// lose nothing show 100%.
fn share(delays: &[Delay]) -> String {
    let items = delays.len();
    let complete = delays.iter().filter(|delay| **delay != Delay::Infinite).count();
    let permille = complete * 1_000 / items.max(1);
    match permille % 10 {
        0 => format!("{}% of {items}", permille / 10),
        tenths => format!("{}.{tenths}% of {items}", permille / 10),
    }
}

fn delay(delay: Delay) -> String {
    match delay {
        Delay::Finite(time) => seconds(time),
        Delay::Infinite => "∞".to_owned(),
    }
}

/// Formats a time with three significant digits.
fn seconds(time: Duration) -> String {
    let decimals = match time.as_millis() {
        0..100 => 4,
        100..1_000 => 3,
        1_000..10_000 => 2,
        10_000..100_000 => 1,
        _ => 0,
    };
    format!("{:.decimals$} s", time.as_secs_f64())
}
