//! The figures of a study for people: a title and a unit for each column of its results.

use super::design::FAILURE_RATE;
use super::estimate::Estimate;
use rumormill_scenario::catalogue::{self, Figure};
use rumormill_scenario::measure::Sample;

/// The most important figures in their order. A table in a terminal has only these.
pub(super) const MAIN: &[Figure] = &[
    Figure::ProtocolCoverage,
    Figure::ProtocolBytes,
    Figure::Reachable,
    Figure::PunchRate,
    Figure::SuccessRate,
    Figure::LowFeeWait,
    Figure::HighFeeWait,
    Figure::FirstBan,
    Figure::BlockP95,
    Figure::StaleRate,
    Figure::AdversaryShareWithSecret,
    Figure::ReorgDepth,
    Figure::Bytes,
];

/// The figures that a study's finding prefers to the share of failed runs, best first. Consequences
/// come before their causes, because "a slow network wastes blocks" says more than "a slow network
/// delays blocks".
const CONSEQUENCES: &[Figure] = &[
    Figure::Reachable,
    Figure::PunchRate,
    Figure::SuccessRate,
    Figure::WaitLowFeeShare,
    Figure::LowFeeWait,
    Figure::WaitHighFeeShare,
    Figure::HighFeeWait,
    Figure::AdversaryShareWithSecret,
    Figure::FirstBan,
    Figure::BansFirstShare,
    Figure::BlocksP95Share,
    Figure::StaleRate,
];

/// The figures that a finding reports if neither those nor the share of failed runs differ.
const CAUSES: &[Figure] = &[
    Figure::ProtocolCoverage,
    Figure::ProtocolBytes,
    Figure::PublishedP95,
    Figure::BlockP95,
    Figure::ReorgDepth,
    Figure::Bytes,
];

/// Returns the indices of the figures that a finding is preferably about, the best one first.
pub(super) fn leads(columns: &[String]) -> Vec<usize> {
    let columns_of =
        |figures: &'static [Figure]| figures.iter().filter_map(|figure| figure.column());
    let mut names: Vec<_> =
        columns.iter().filter(|column| is_protocol_mean(column)).cloned().collect();
    // With a custom protocol, the failure rate comes first, because a protocol's failure ends its
    // run and so explains the other differences.
    let failure_position = if names.is_empty() { CONSEQUENCES.len() } else { 0 };
    names.extend(columns_of(CONSEQUENCES));
    names.insert(failure_position, FAILURE_RATE.to_owned());
    names.extend(columns_of(CAUSES));

    names.iter().filter_map(|name| columns.iter().position(|column| column == name)).collect()
}

/// Returns whether a column has the mean of a value that a protocol sets.
pub(super) fn is_protocol_mean(column: &str) -> bool {
    column.starts_with("values_") && column.ends_with("_mean")
}

/// Returns the unit of a column. Events and the values of protocols are plain numbers.
fn unit_of(column: &str) -> catalogue::Unit {
    match Figure::of_column(column) {
        Some(figure) => figure.unit(),
        None if column == FAILURE_RATE => catalogue::Unit::Share,
        None => catalogue::Unit::Count,
    }
}

/// Returns whether a figure is between 0 and 1.
pub(super) fn is_share(column: &str) -> bool {
    unit_of(column) == catalogue::Unit::Share
}

/// Returns the name of a figure for use within a sentence, such as `the stale rate`.
pub(super) fn phrase(column: &str) -> String {
    if let Some(phrase) = Figure::of_column(column).and_then(Figure::phrase) {
        return phrase.to_owned();
    }
    match column.strip_circumfix("values_", "_mean") {
        Some(name) => format!("the mean of \"{name}\""),
        None if column == FAILURE_RATE => "the share of failed runs".to_owned(),
        None => format!("\"{}\"", title(column)),
    }
}

/// Returns the title of the figure in a CSV column, such as `Block propagation, p95`.
pub(super) fn title(column: &str) -> String {
    if let Some(figure) = Figure::of_column(column) {
        return figure.title().to_owned();
    }

    match column.split_once('_') {
        _ if column == FAILURE_RATE => "Failure rate".to_owned(),
        Some(("events", kind)) => format!("Events: {}", kind.replace('_', "-")),
        Some(("values", rest)) if let Some((name, statistic)) = rest.rsplit_once('_') => {
            format!("{name}, {statistic}")
        }
        _ => column.to_owned(),
    }
}

/// Returns the positions of all figures, the most important first.
pub(super) fn by_importance(columns: &[String]) -> Vec<usize> {
    let mut positions: Vec<_> = (0..columns.len()).collect();
    positions.sort_by_cached_key(|position| {
        let figure = Figure::of_column(&columns[*position]);
        MAIN.iter().position(|main| Some(*main) == figure).unwrap_or(MAIN.len())
    });
    positions
}

/// The unit in which a figure is shown.
#[derive(Clone, Copy)]
pub(super) struct Unit {
    size: f64,
    suffix: &'static str,
}

impl Unit {
    /// Returns the unit that suits a value of this size in a figure's column.
    pub(super) fn of(column: &str, value: f64) -> Self {
        let units: &[_] = match unit_of(column) {
            catalogue::Unit::Time => &[(1e3, " ms"), (1e6, " s")],
            catalogue::Unit::Share => &[(0.01, "%")],
            catalogue::Unit::Bytes => &[(1.0, " B"), (1e3, " kB"), (1e6, " MB"), (1e9, " GB")],
            catalogue::Unit::ByteRate => &[(1.0, " B/s"), (1e3, " kB/s"), (1e6, " MB/s")],
            catalogue::Unit::Coins => &[(100.0, "")],
            catalogue::Unit::Count | catalogue::Unit::Ratio | catalogue::Unit::Node => &[(1.0, "")],
        };
        let (size, suffix) =
            *units.iter().rfind(|(size, _)| *size <= value.abs()).unwrap_or(&units[0]);
        Self { size, suffix }
    }

    /// Formats a value in this unit with three significant digits, or with all digits before the
    /// point.
    pub(super) fn number(self, value: f64) -> String {
        self.rounded(value, 3)
    }

    /// Formats an axis tick in this unit. It has four significant digits, because ticks can be
    /// close to each other.
    pub(super) fn tick(self, value: f64) -> String {
        self.rounded(value, 4)
    }

    fn rounded(self, value: f64, digits: i32) -> String {
        let decimals = decimals(value / self.size, digits);
        let text = format!("{:.decimals$}", value / self.size);
        format!(
            "{}{}",
            if decimals > 0 { text.trim_end_matches('0').trim_end_matches('.') } else { &text },
            self.suffix
        )
    }
}

/// Formats a value of a figure with a suitable unit, as in `233 ms`.
pub(super) fn number(column: &str, value: f64) -> String {
    Unit::of(column, value).number(value)
}

/// Formats an estimate with its confidence interval and whatever it doesn't cover, as in
/// `≥12.0 ±1.5 s (5% completed)`.
pub(super) fn describe(column: &str, estimate: &Estimate) -> String {
    let text = match estimate.sample() {
        Some(sample) => format!("{}{}", estimate.bound_sign(), mean(column, sample)),
        None => "--".to_owned(),
    };
    if estimate.has_cases() { with_caveat(text, estimate) } else { text }
}

/// Appends to the `text` of an estimate how many runs and cases it covers, unless that's nearly
/// all.
pub(super) fn with_caveat(text: String, estimate: &Estimate) -> String {
    let runs = estimate.describe_runs();
    // Round down, so that a share never looks complete when it isn't.
    let cases =
        estimate.low_completion().map(|share| format!("{}% completed", (share * 100.0).floor()));

    let parts: Vec<_> = runs.into_iter().chain(cases).collect();
    if parts.is_empty() { text } else { format!("{text} ({})", parts.join(", ")) }
}

/// Formats a mean with its confidence interval, as in `233 ±12 ms`. It has the digits that the
/// interval needs, but at most three.
fn mean(column: &str, sample: &Sample) -> String {
    let unit @ Unit { size, suffix } = Unit::of(column, sample.mean);
    match sample.confidence().map(|half| half / size) {
        Some(half) if half > 0.0 => {
            let decimals = decimals(half, 2).min(decimals(sample.mean / size, 3));
            format!("{:.decimals$} ±{half:.decimals$}{suffix}", sample.mean / size)
        }
        _ => unit.number(sample.mean),
    }
}

/// Returns the number of decimal places that show `value` with this many significant digits.
fn decimals(value: f64, digits: i32) -> usize {
    const MOST: i32 = 12;
    // Limit the exponent, because the logarithm of 0 is infinite.
    let exponent = value.abs().log10().floor().max(-100.0) as i32;
    digits.saturating_sub(1).saturating_sub(exponent).clamp(0, MOST) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn means_have_a_unit_and_the_digits_of_their_interval() {
        for (column, values, text) in [
            ("stale", &[0.0][..], "0"),
            ("stale", &[5.0, 5.0], "5"),
            ("stale", &[1.0, 2.0, 3.0], "2.0 ±2.5"),
            ("deliveries", &[80_000.0, 80_100.0], "80050 ±635"),
            ("blocks_p95_us", &[232_514.0], "233 ms"),
            ("blocks_p95_us", &[1.4e6, 1.5e6, 1.6e6], "1.50 ±0.25 s"),
            ("stale_rate", &[0.012_345], "1.23%"),
            ("bytes_sent", &[4.1e6], "4.1 MB"),
        ] {
            assert_eq!(mean(column, &values.iter().copied().collect()), text);
        }
    }

    #[test]
    fn columns_have_titles() {
        let titles =
            ["blocks_p95_us", "transactions_all_us", "chain_growth", "events_new_peer"].map(title);
        assert_eq!(
            titles,
            [
                "Block propagation, p95",
                "Transaction propagation, all nodes",
                "Chain growth",
                "Events: new-peer"
            ]
        );
    }
}
