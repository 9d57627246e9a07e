//! Expectations and their measured values in words.

use super::variable::fill;
use super::{Expectation, Statistic, What};
use crate::catalogue::{Covers, Figure, Period};
use crate::values::units::Unit;
use crate::values::{NameTable, Selection, exact, format, format_duration};
use rumormill_node::proto::ProtocolValue;
use std::fmt;
use std::time::Duration;

/// Describes the expectation in words, such as `all nodes have the same tip by 2m`.
impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.named(&NameTable::default()))
    }
}

impl Expectation {
    /// Describes the expectation in a sentence that calls the nodes by their names.
    pub(crate) fn named(&self, names: &NameTable) -> String {
        let nodes = if self.nodes == Selection::All {
            "all nodes".to_owned()
        } else {
            self.nodes.named(names)
        };
        self.condition(&nodes) + &self.timing()
    }

    fn condition(&self, nodes: &str) -> String {
        let bounds = self.bounds();
        match &self.what {
            What::SameTip => format!("{nodes} have the same tip"),
            What::Synced => format!("{nodes} are synced"),
            What::TransactionsMined => "every payment is on the main chain".to_owned(),
            What::Bans => format!("bans made by {nodes}: {bounds}"),
            What::BansOf => format!("bans of {nodes}: {bounds}"),
            What::Reputation => format!("the reputation of {nodes} is {bounds}"),
            What::Events { kind } => format!("{kind} events on {nodes}: {bounds}"),
            What::SameValue { name } => format!("{nodes} have the same {name}"),
            What::Value { name } => format!("{name} of {nodes} is {bounds}"),
            What::ValueStatistic { statistic, name } => {
                let subject = match statistic {
                    Statistic::Nodes => format!("nodes that have set {name}"),
                    Statistic::Distinct => format!("different values of {name}"),
                    Statistic::Min => format!("the lowest {name}"),
                    Statistic::Mean => format!("the mean of {name}"),
                    Statistic::Max => format!("the highest {name}"),
                    Statistic::Sum => format!("the sum of {name}"),
                };
                format!("{subject} among {nodes}: {bounds}")
            }
            What::Figure { figure } => self.figure_condition(*figure, nodes, &bounds),
        }
    }

    fn figure_condition(&self, figure: Figure, nodes: &str, bounds: &str) -> String {
        let entry = figure.entry();
        let title = figure.lowercase_title();
        match entry.covers {
            _ if !entry.sentence.is_empty() => fill(entry.sentence, |name| {
                Some(if name == "nodes" { nodes } else { bounds }.to_owned())
            }),
            Covers::EachNode => format!("the {title} of {nodes} is {bounds}"),
            _ if self.nodes == Selection::All => format!("{title}: {bounds}"),
            _ => format!("{title} ({nodes}): {bounds}"),
        }
    }

    /// Says when the expectation has to hold, as the end of its sentence.
    fn timing(&self) -> String {
        let Some(entry) = &self.after else {
            return match (self.by, self.from) {
                (Some(by), _) => format!(" by {}", format_duration(by)),
                (None, Some(Duration::ZERO)) => " throughout".to_owned(),
                (None, Some(from)) => format!(" from {} on", format_duration(from)),
                (None, None) => " at the end".to_owned(),
            };
        };

        let is_state = self.what.period() == Period::Now;
        match (self.within.map(format_duration), self.at_most) {
            (Some(length), None) => format!(" within {length} after {entry:?}"),
            (Some(length), Some(_)) if is_state => format!(", {length} after {entry:?}"),
            (Some(length), Some(_)) => format!(" in the {length} after {entry:?}"),
            (None, None) => format!(" some time after {entry:?}"),
            (None, Some(_)) if is_state => format!(" at the end, after {entry:?}"),
            (None, Some(_)) => format!(" from {entry:?} to the end"),
        }
    }

    fn bounds(&self) -> String {
        let format = |value| self.what.format(value);
        let is_amount = self.what.value_name().is_none() && self.what.covers() != Covers::EachNode;
        let may_be_none = is_amount || self.what.unit() == Some(Unit::Count);
        match (self.at_least, self.at_most) {
            (Some(least), Some(most)) if least == most => format!("exactly {}", format(least)),
            (Some(least), Some(most)) => format!("{} to {}", format(least), format(most)),
            (Some(least), None) => format!("at least {}", format(least)),
            (None, Some(0.0)) if may_be_none => "none".to_owned(),
            (None, Some(most)) => format!("at most {}", format(most)),
            (None, None) => "anything".to_owned(),
        }
    }
}

impl What {
    /// Formats a measured value with its unit like a bound, but rounds durations and shares, whose
    /// last digits mean nothing.
    pub(crate) fn format_measured(&self, value: f64) -> String {
        match self.unit() {
            Some(Unit::Seconds) if let Ok(time) = Duration::try_from_secs_f64(value) => {
                format::measured(time)
            }
            // Rounding mustn't make a share look whole that isn't.
            Some(Unit::Share) if (999_000.0..1e6).contains(&value) => self.format(value),
            Some(Unit::Share) => self.format((value / 1e3).round() * 1e3),
            _ => self.format(value),
        }
    }

    /// Formats a bound or measured value with its unit.
    fn format(&self, value: f64) -> String {
        match (self.unit(), self.figure()) {
            _ if self.value_name().is_some() => ProtocolValue::from(value).to_string(),
            (_, Some(Figure::Memory)) => format!("{:.1} MB", value / 1e6),
            (_, Some(Figure::DuplicatesPerDelivery)) => format!("{value:.2}"),
            (Some(Unit::Seconds), _) => {
                format_duration(Duration::try_from_secs_f64(value).unwrap_or(Duration::MAX))
            }
            (Some(Unit::Share), _) => exact::share(value as u32),
            (Some(Unit::Size), Some(figure)) if figure != Figure::BytesPerBlock => {
                format::bytes(value as u64)
            }
            (Some(Unit::Bandwidth), _) => format::rate(value as u64),
            (Some(Unit::Coins), _) => format::coins(value as u64),
            _ if value.fract() == 0.0 => format!("{value}"),
            _ => format!("{value:.1}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn expectations_are_described_with_nodes_bounds_and_time() {
        let tip = Expectation { by: Some(120 * SECOND), ..Expectation::of(What::SameTip) };
        assert_eq!(tip.to_string(), "all nodes have the same tip by 2m");

        let bans = Expectation { at_most: Some(0.0), ..Expectation::of(What::Bans) };
        assert_eq!(bans.to_string(), "bans made by all nodes: none at the end");

        let time = Expectation { at_most: Some(1.5), ..Expectation::of(Figure::BlockP95) };
        assert_eq!(
            time.to_string(),
            "a block reaches 95% of the nodes within at most 1s 500ms at the end"
        );

        let peers = Expectation {
            nodes: Selection::of_nodes([1, 2]),
            at_least: Some(2.0),
            from: Some(5 * SECOND),
            ..Expectation::of(Figure::SelectedPeers)
        };
        assert_eq!(peers.to_string(), "n1..n2 have at least 2 peers each from 5s on");
    }

    #[test]
    fn step_says_which_moments_of_its_window_count() {
        let text = |figure, at_least, at_most, within| {
            let after = Some("healed".to_owned());
            Expectation { at_least, at_most, after, within, ..Expectation::of(figure) }.to_string()
        };
        let within = Some(30 * SECOND);

        assert_eq!(
            text(Figure::Stale, Some(3.0), None, within),
            "stale blocks: at least 3 within 30s after \"healed\""
        );
        assert_eq!(
            text(Figure::Stale, None, Some(3.0), within),
            "stale blocks: at most 3 in the 30s after \"healed\""
        );
        assert_eq!(
            text(Figure::Stale, None, Some(3.0), None),
            "stale blocks: at most 3 from \"healed\" to the end"
        );
        assert_eq!(
            text(Figure::Balance, None, Some(0.0), within),
            "the balance of all nodes is at most 0.00, 30s after \"healed\""
        );
    }
}
