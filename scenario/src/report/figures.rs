//! The objects `figures` and `protocol` of a report, which hold every figure that has a field in
//! the catalogue.

use super::RunReport;
use super::numbers::{Numbers, PROTOCOL};
use super::times::{FeeTimes, fee_times};
use crate::catalogue::{self, Figure};
use crate::measure::{RunFacts, Scope, ValueTotals, is_custom};
use rumormill_node::proto::Event;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Number, Value, json};
use std::collections::BTreeMap;

/// The kinds of messages that the dashboard and a preset's `[traffic]` publish without any
/// protocol.
const SAMPLE_KINDS: [&str; 3] = ["test message", "rumor text", "traffic message"];

/// Which of the optional objects in `figures` a report has.
#[derive(Clone, Copy, Default)]
pub struct OptionalFigures {
    pub double_spends: bool,
    pub fees: bool,
    pub routers: bool,
    pub bans: bool,
}

impl OptionalFigures {
    fn includes(self, object: &str) -> bool {
        match object {
            "double_spend" => self.double_spends,
            "wait" => self.fees,
            "nat" => self.routers,
            "bans" => self.bans,
            _ => object != PROTOCOL,
        }
    }
}

/// The measurements of the whole network over a run. [`RunReport::figure`] reads its numbers.
#[derive(Clone, Debug, PartialEq)]
pub struct Figures {
    numbers: Numbers,
    /// The waiting times for each quarter of the range of fees, the lowest first.
    pub(super) by_fee: Vec<FeeTimes>,
    /// The values that custom protocols have set on the running nodes, by name.
    pub values: BTreeMap<String, ValueTotals>,
    /// The number of events of each kind that occurred. Periodic readings, such as `health`, are
    /// always 0.
    pub events: BTreeMap<String, u64>,
    /// The columns of the figures that are only lower bounds, because overdue items decide them.
    pub lower_bounds: Vec<String>,
}

impl Figures {
    /// Returns figures without any values, from which the columns of a CSV file can be derived.
    pub fn unknown(optional: OptionalFigures) -> Self {
        Self {
            numbers: Numbers::unknown(|object| optional.includes(object)),
            by_fee: Vec::new(),
            values: BTreeMap::new(),
            events: BTreeMap::new(),
            lower_bounds: Vec::new(),
        }
    }

    pub(super) fn of(facts: &RunFacts) -> Self {
        let optional = OptionalFigures {
            double_spends: facts.double_spends.cases(facts.now).total() > 0,
            fees: !facts.fee_waits.bands.is_empty(),
            routers: facts.traversal.is_some(),
            bans: facts.network.conduct.has_adversaries(),
        };
        let scope = Scope::new(facts);
        let numbers = Numbers::measure(&scope, |object| optional.includes(object));
        let is_lower_bound = |figure: &Figure| scope.measure(*figure).is_lower_bound();
        let lower_bounds = numbers.known().map(|(figure, _)| figure).filter(is_lower_bound);

        // Readings are listed with a count of 0. Their number depends on who reads them, but
        // programs that read reports still expect their keys.
        let readings = Event::READINGS.iter().filter(|kind| **kind != Event::TRACE);
        let events = readings.map(|kind| (*kind, 0)).chain(facts.event_counts());
        let values = facts.values.totals();

        Self {
            lower_bounds: lower_bounds.filter_map(Figure::column).collect(),
            numbers,
            by_fee: fee_times(&facts.fee_waits),
            values: values.map(|(name, totals, _)| (name.to_owned(), totals)).collect(),
            events: events.map(|(kind, count)| (kind.to_owned(), count)).collect(),
        }
    }
}

impl Default for Figures {
    fn default() -> Self {
        Self::unknown(OptionalFigures::default())
    }
}

impl Serialize for Figures {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut figures = self.numbers.to_json();
        if let Some(wait) = figures.get_mut("wait") {
            wait["by_fee"] = json!(self.by_fee);
        }
        if !self.values.is_empty() {
            figures["values"] = json!(self.values);
        }
        figures["events"] = json!(self.events);
        figures["lower_bounds"] = json!(self.lower_bounds);
        figures.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Figures {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        fn or_empty<T: for<'a> Deserialize<'a> + Default, E: Error>(part: &Value) -> Result<T, E> {
            Ok(Option::deserialize(part).map_err(E::custom)?.unwrap_or_default())
        }

        let figures = Value::deserialize(deserializer)?;
        let has = |object: &str| !figures[object].is_null();
        let optional = OptionalFigures {
            double_spends: has("double_spend"),
            fees: has("wait"),
            routers: has("nat"),
            bans: has("bans"),
        };
        let numbers = Numbers::read(&figures, |object| optional.includes(object));
        Ok(Self {
            numbers: numbers.map_err(D::Error::custom)?,
            by_fee: or_empty(&figures["wait"]["by_fee"])?,
            values: or_empty(&figures["values"])?,
            events: or_empty(&figures["events"])?,
            lower_bounds: or_empty(&figures["lower_bounds"])?,
        })
    }
}

/// What the custom protocols of a run cost and achieved, apart from the nodes' own pings,
/// handshakes and blocks. [`RunReport::figure`] reads its numbers.
#[derive(Clone, Debug, PartialEq)]
pub struct ProtocolFigures(Numbers);

impl ProtocolFigures {
    /// Measures the figures, or returns `None` if no protocol has sent or published anything.
    pub(super) fn of(facts: &RunFacts) -> Option<Self> {
        let numbers = Numbers::measure(&Scope::new(facts), |object| object == PROTOCOL);
        let has_traffic = numbers.known().any(|(_, number)| number.as_u64() != Some(0));
        (has_traffic || facts.published.created > 0).then_some(Self(numbers))
    }

    /// Returns whether the `count` of duplicates in a run with a protocol is meaningless. Only a
    /// protocol knows which of its messages are repeats, so 0 means unknown unless it has
    /// `reported` them.
    pub fn hides_duplicates(count: f64, reported: Option<f64>) -> bool {
        reported.is_none() && count == 0.0
    }
}

impl Default for ProtocolFigures {
    fn default() -> Self {
        Self(Numbers::unknown(|object| object == PROTOCOL))
    }
}

impl Serialize for ProtocolFigures {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.to_json()[PROTOCOL].serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for ProtocolFigures {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let report = json!({ PROTOCOL: Value::deserialize(deserializer)? });
        Numbers::read(&report, |object| object == PROTOCOL).map(Self).map_err(D::Error::custom)
    }
}

impl RunReport {
    /// Returns a figure as tables and pages show it, or `None` if the run hasn't measured it. Times
    /// are in microseconds, and shares from 0 to 1.
    pub fn figure(&self, figure: Figure) -> Option<f64> {
        if figure == Figure::Reorgs {
            return Some(self.figures.events.get("reorg").copied().unwrap_or(0) as f64);
        }

        let value = self.number(figure)?.as_f64()?;
        let is_unknown = figure == Figure::Duplicates
            && self.protocol.is_some()
            && ProtocolFigures::hides_duplicates(value, self.figure(Figure::ProtocolDuplicates));
        (!is_unknown).then_some(value)
    }

    /// Returns a figure that is a whole number, exactly as the report has it.
    pub fn whole(&self, figure: Figure) -> Option<u64> {
        self.number(figure)?.as_u64()
    }

    fn number(&self, figure: Figure) -> Option<&Number> {
        self.figures.numbers.get(figure).or_else(|| self.protocol.as_ref()?.0.get(figure))
    }

    /// Returns whether a figure is only a lower bound, because overdue items decide it.
    pub fn is_lower_bound(&self, figure: Figure) -> bool {
        let mut listed = self.figures.lower_bounds.iter();
        listed.any(|column| Figure::of_column(column) == Some(figure))
    }

    /// Returns whether a protocol of the user's has sent anything, not counting the built-in sample
    /// messages.
    pub fn has_own_protocol(&self) -> bool {
        self.messages
            .iter()
            .any(|totals| is_custom(&totals.kind) && !SAMPLE_KINDS.contains(&&*totals.kind))
    }
}

/// Returns the figures that a table of these runs shows, in the order of its rows. It leaves out
/// the zeros of what none of the runs has, which is a chain or published messages.
pub fn compared_figures(runs: &[&RunReport]) -> Vec<Figure> {
    let is_zero = |figure: Figure| runs.iter().all(|run| run.figure(figure).unwrap_or(0.0) == 0.0);
    let is_chainless = is_zero(Figure::Mined) && is_zero(Figure::LowestHeight);
    let is_empty =
        |figure: Figure| (is_chainless || figure == Figure::PublishedCount) && is_zero(figure);

    let figures = catalogue::rows().into_iter().map(|row| row.figure);
    figures.filter(|figure| !is_empty(*figure)).collect()
}
