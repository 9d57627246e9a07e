//! The figures of a study for people: a title and a unit for each column of its results.

use super::design::FAILURE_RATE;
use super::estimate::Estimate;
use rumormill_scenario::measure::Sample;

/// The most important figures in their order, with their titles. A table in a terminal has only
/// these.
pub(super) const MAIN: &[(&str, &str)] = &[
    ("protocol_coverage", "Coverage"),
    ("protocol_bytes", "Protocol bytes"),
    ("nat_reachable_share", "Reachable nodes"),
    ("nat_punch_rate", "Successful hole punching"),
    ("double_spend_rate", "Successful double spends"),
    ("wait_low_fee_us", "Wait with a low fee"),
    ("wait_high_fee_us", "Wait with a high fee"),
    ("bans_first_us", "Time to the first ban"),
    ("blocks_p95_us", "Block propagation, p95"),
    ("stale_rate", "Stale rate"),
    ("adversary_share", "Share of adversaries"),
    ("reorg_depth", "Deepest reorg"),
    ("bytes_sent", "Bytes sent"),
];

/// The figures that a study's finding prefers to report, best first, each with the phrase that
/// names it in a sentence. Consequences come before their causes, because "a slow network wastes
/// blocks" says more than "a slow network delays blocks".
const LEADS: &[(&str, &str)] = &[
    ("nat_reachable_share", "the share of reachable nodes"),
    ("nat_punch_rate", "the success rate of hole punching"),
    ("double_spend_rate", "the success rate of double spends"),
    ("wait_low_fee_share", "the share of payments with a low fee that were confirmed"),
    ("wait_low_fee_us", "the wait with a low fee"),
    ("wait_high_fee_share", "the share of payments with a high fee that were confirmed"),
    ("wait_high_fee_us", "the wait with a high fee"),
    ("adversary_share", "the adversaries' share of the chain"),
    ("bans_first_us", "the time to the first ban of an adversary"),
    ("bans_first_share", "the share of runs in which an adversary was banned"),
    ("blocks_p95_share", "the share of blocks that reached 95% of the nodes"),
    ("stale_rate", "the stale rate"),
    (FAILURE_RATE, "the share of failed runs"),
    ("protocol_coverage", "the coverage"),
    ("protocol_bytes", "the protocol's traffic"),
    ("published_p95_us", "a message's time to 95% of the nodes"),
    ("blocks_p95_us", "a block's time to 95% of the nodes"),
    ("reorg_depth", "the depth of the deepest reorg"),
    ("bytes_sent", "the traffic"),
];

/// Returns the indices of the figures that a finding is preferably about, the best one first.
pub(super) fn leads(columns: &[String]) -> Vec<usize> {
    let mut names: Vec<_> =
        columns.iter().map(String::as_str).filter(|column| is_protocol_mean(column)).collect();
    // With a custom protocol, the failure rate comes first, because a protocol's failure ends its
    // run and so explains the other differences.
    if !names.is_empty() {
        names.insert(0, FAILURE_RATE);
    }
    for (name, _) in LEADS {
        if !names.contains(name) {
            names.push(name);
        }
    }
    names.into_iter().filter_map(|name| columns.iter().position(|column| column == name)).collect()
}

/// Returns whether a column has the mean of a value that a protocol sets.
pub(super) fn is_protocol_mean(column: &str) -> bool {
    column.starts_with("values_") && column.ends_with("_mean")
}

/// Returns whether a figure is between 0 and 1.
pub(super) fn is_share(column: &str) -> bool {
    column.ends_with("_rate") || column.ends_with("_share") || column == "protocol_coverage"
}

/// Returns the name of a figure for use within a sentence, such as `the stale rate`.
pub(super) fn phrase(column: &str) -> String {
    if let Some((_, phrase)) = LEADS.iter().find(|(name, _)| *name == column) {
        return (*phrase).to_owned();
    }
    match column.strip_circumfix("values_", "_mean") {
        Some(name) => format!("the mean of \"{name}\""),
        None => format!("\"{}\"", title(column)),
    }
}

/// Returns the title of the figure in a CSV column, such as `Block propagation, p95`.
pub(super) fn title(column: &str) -> String {
    if let Some((_, title)) = MAIN.iter().find(|(name, _)| *name == column) {
        return (*title).to_owned();
    }

    let (group, part) = column.split_once('_').unwrap_or((column, ""));
    match group {
        "transactions" if part == "arrived" => {
            "Transactions relayed to 95% of the nodes".to_owned()
        }
        "transactions" => propagation_title("Transaction", part),
        "blocks" => propagation_title("Block", part),
        "published" => propagation_title("Published message", part),
        "values" => match part.rsplit_once('_') {
            Some((name, statistic)) => format!("{name}, {statistic}"),
            None => part.to_owned(),
        },
        "events" => format!("Events: {}", part.replace('_', "-")),
        "wait" if part == "low_fee_share" => "Confirmed payments with a low fee".to_owned(),
        "wait" if part == "high_fee_share" => "Confirmed payments with a high fee".to_owned(),
        "bans" if part == "first_share" => "Runs with a ban".to_owned(),
        _ if column == "stale" => "Stale blocks".to_owned(),
        _ => match column.split_at_checked(1) {
            Some((first, rest)) => first.to_uppercase() + &rest.replace('_', " "),
            None => String::new(),
        },
    }
}

/// Returns the title of a figure about how a kind of `item` spreads. `part` is the end of its
/// column's name, such as `p50_us`.
fn propagation_title(item: &str, part: &str) -> String {
    match part.trim_end_matches("_us") {
        "count" => format!("{item}s"),
        "arrived" => format!("{item}s that reached 95% of the nodes"),
        "timed" => format!("{item}s with a measured time"),
        "overdue" => format!("{item}s that are overdue"),
        "p50_share" => format!("{item}s that reached 50% of the nodes, as a share"),
        "p95_share" => format!("{item}s that reached 95% of the nodes, as a share"),
        "all_share" => format!("{item}s that reached all nodes, as a share"),
        "all" => format!("{item} propagation, all nodes"),
        "worst" => format!("{item} propagation, worst p95"),
        part => format!("{item} propagation, {part}"),
    }
}

/// Returns the positions of all figures, the most important first.
pub(super) fn by_importance(columns: &[String]) -> Vec<usize> {
    let mut positions: Vec<_> = (0..columns.len()).collect();
    positions.sort_by_key(|position| {
        MAIN.iter().position(|(name, _)| *name == columns[*position]).unwrap_or(MAIN.len())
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
        let units: &[_] = match column {
            _ if column.ends_with("_us") => &[(1e3, " ms"), (1e6, " s")],
            _ if is_share(column) => &[(0.01, "%")],
            _ if column.starts_with("bytes") || column == "protocol_bytes" => {
                &[(1.0, " B"), (1e3, " kB"), (1e6, " MB"), (1e9, " GB")]
            }
            _ => &[(1.0, "")],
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
