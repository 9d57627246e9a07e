//! Expectations: what is measured, its bounds, and when it is evaluated.

use crate::catalogue::{self, Measure};
use crate::values::units::{Unit, duration};
use crate::values::{NameTable, Selection, exact, format_duration};
use rumormill_node::proto::{Event, ProtocolValue};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// The condition or metric that an expectation checks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "what", rename_all = "kebab-case")]
pub enum What {
    /// The running honest nodes have the same tip.
    SameTip,
    /// The nodes have caught up with their peers.
    ///
    /// Each node must also be within three blocks of every node that it can reach.
    Synced,
    /// Every submitted payment is on the main chain.
    ///
    /// This always covers the whole network. At its end, a run waits up to the settling time for
    /// the last payments: 20 s, or 6 block times if that's longer.
    TransactionsMined,
    /// Each running node's height.
    Height,
    /// Each running node's number of peers.
    Connected,
    /// Each running node's outbound connections to honest peers.
    HonestOutbound,
    /// Bans that the selected nodes have imposed.
    Bans,
    /// Bans that the selected nodes have received.
    BansOf,
    /// The selected nodes' reputation with their peers.
    Reputation,
    /// A block's median time to reach 50% of the nodes.
    ///
    /// This always covers all running nodes. It leaves out adversaries' blocks and blocks that
    /// competed at their height, because nodes only fetch a competing block if its branch wins.
    #[serde(rename = "block-propagation-p50")]
    BlockPropagationP50,
    /// A block's median time to reach 95% of the nodes.
    ///
    /// This always covers all running nodes. It leaves out adversaries' blocks and blocks that
    /// competed at their height, because nodes only fetch a competing block if its branch wins.
    #[serde(rename = "block-propagation-p95")]
    BlockPropagationP95,
    /// A payment's median time to reach 50% of the nodes.
    ///
    /// This always covers all running nodes.
    #[serde(rename = "transaction-propagation-p50")]
    TransactionPropagationP50,
    /// A payment's median time to reach 95% of the nodes.
    ///
    /// This always covers all running nodes.
    #[serde(rename = "transaction-propagation-p95")]
    TransactionPropagationP95,
    /// The depth of the deepest reorg.
    ReorgDepth,
    /// The share of the main chain that the selected nodes mined.
    MainChainShare,
    /// The share of mined blocks that are stale.
    ///
    /// A stale block isn't on the main chain. This always covers the whole network.
    StaleRate,
    /// Successful double spends.
    DoubleSpends,
    /// The median wait of payments with high fees.
    ///
    /// This is the wait for a block in the top quarter of the fee range. Overdue payments count
    /// with their wait so far. It needs a `min_fee` or `max_fee` that isn't the default.
    HighFeeWait,
    /// The median wait of payments with low fees.
    ///
    /// This is the wait for a block in the lowest quarter of the fee range. Overdue payments count
    /// with their wait so far. It needs a `min_fee` or `max_fee` that isn't the default.
    LowFeeWait,
    /// Redundant messages for each message with new content.
    DuplicatesPerDelivery,
    /// Messages sent for each block of the main chain.
    MessagesPerBlock,
    /// Bytes sent for each block of the main chain.
    BytesPerBlock,
    /// The resident memory of all the run's processes.
    Memory,
    /// How often an event occurred.
    Events {
        /// The event's name in a recording, such as "reorg".
        #[schemars(extend("enum" = Event::NAMES))]
        kind: String,
    },
    /// A custom protocol has set the same value on every running node.
    ///
    /// Nodes never change a value at the same instant, so only use `from` if the value is constant.
    SameValue {
        /// The name of the protocol's value.
        ///
        /// The expectation is missed if a running node hasn't set the value. With `from`, a node
        /// that has just started is skipped until it sets the value, but each node must have set it
        /// once by that time, or by the end of the run if `from` is 0.
        name: String,
    },
    /// A number that a custom protocol has set on each running node.
    Value {
        /// The name of the protocol's value.
        ///
        /// The expectation is missed if a running node hasn't set the value. With `from`, a node
        /// that has just started is skipped until it sets the value, but each node must have set it
        /// once by that time, or by the end of the run if `from` is 0.
        name: String,
    },
}

impl What {
    /// Returns the catalogue's measure for this expectation, or `None` if it is a yes-or-no
    /// condition, or tracks its own choice of nodes, events or values.
    pub(crate) const fn measure(&self) -> Option<Measure> {
        Some(match self {
            Self::Height => Measure::SelectedHeight,
            Self::Connected => Measure::SelectedPeers,
            Self::HonestOutbound => Measure::SelectedHonestOutbound,
            Self::BlockPropagationP50 => Measure::BlockP50,
            Self::BlockPropagationP95 => Measure::BlockP95,
            Self::TransactionPropagationP50 => Measure::PaymentP50,
            Self::TransactionPropagationP95 => Measure::PaymentP95,
            Self::ReorgDepth => Measure::ReorgDepth,
            Self::MainChainShare => Measure::MainChainShare,
            Self::StaleRate => Measure::StaleRate,
            Self::DoubleSpends => Measure::Successes,
            Self::HighFeeWait => Measure::HighFeeWait,
            Self::LowFeeWait => Measure::LowFeeWait,
            Self::DuplicatesPerDelivery => Measure::DuplicatesPerDelivery,
            Self::MessagesPerBlock => Measure::MessagesPerBlock,
            Self::BytesPerBlock => Measure::BytesPerBlock,
            Self::Memory => Measure::Memory,
            Self::SameTip | Self::Synced | Self::TransactionsMined | Self::SameValue { .. } => {
                return None;
            }
            Self::Bans
            | Self::BansOf
            | Self::Reputation
            | Self::Events { .. }
            | Self::Value { .. } => return None,
        })
    }

    /// Returns whether the expectation measures each node separately.
    pub(crate) const fn is_per_node(&self) -> bool {
        matches!(self, Self::Height | Self::Connected | Self::HonestOutbound)
    }

    /// Returns the unit of the expectation's bounds, or `None` if it is a yes-or-no condition
    /// without bounds.
    pub(crate) fn unit(&self) -> Option<Unit> {
        match self {
            Self::Bans | Self::BansOf | Self::Events { .. } => Some(Unit::Count),
            Self::Reputation | Self::Value { .. } => Some(Unit::Number),
            _ => Some(match self.measure()?.unit() {
                catalogue::Unit::Count => Unit::Count,
                catalogue::Unit::Ratio => Unit::Number,
                catalogue::Unit::Share => Unit::Share,
                catalogue::Unit::Time => Unit::Seconds,
                catalogue::Unit::Bytes => Unit::Size,
                catalogue::Unit::ByteRate => Unit::Bandwidth,
                catalogue::Unit::Node => Unit::Node,
            }),
        }
    }

    /// Returns the name of the custom protocol's value that the expectation checks, if it checks
    /// one.
    pub fn value_name(&self) -> Option<&str> {
        if let Self::SameValue { name } | Self::Value { name } = self { Some(name) } else { None }
    }

    /// Returns whether the measurement leaves out the warm-up, which is the time before the
    /// preset's `measure_from`.
    pub(crate) fn has_warm_up(&self) -> bool {
        let is_counted = matches!(
            self,
            Self::ReorgDepth | Self::MainChainShare | Self::StaleRate | Self::DoubleSpends
        );
        is_counted
            || self.unit() == Some(Unit::Seconds)
            || (self.counts_traffic() && !matches!(self, Self::Events { .. }))
    }

    /// Returns whether the measurement depends on the nodes' traffic counters.
    pub(crate) fn counts_traffic(&self) -> bool {
        match self {
            Self::Events { kind } => Event::READINGS.contains(&kind.as_str()),
            _ => self.measure().is_some_and(|measure| measure.entry().needs_readings),
        }
    }

    /// Returns the percentage of the nodes that a propagation time refers to: 50 or 95.
    pub(crate) fn percentile(&self) -> u8 {
        if matches!(self, Self::BlockPropagationP50 | Self::TransactionPropagationP50) {
            50
        } else {
            95
        }
    }

    /// Returns whether the measurement covers the whole network, so that no nodes can be selected
    /// for it.
    pub(crate) fn is_global(&self) -> bool {
        self.unit() == Some(Unit::Seconds)
            || matches!(
                self,
                Self::Memory | Self::TransactionsMined | Self::StaleRate | Self::DoubleSpends
            )
    }
}

// Bounds of durations are in seconds, those of sizes in bytes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(transform = set_bound_units)]
pub struct Expectation {
    #[serde(flatten)]
    pub what: What,
    /// Lower bound.
    pub at_least: Option<f64>,
    /// Upper bound.
    ///
    /// If `--duration` lengthens the run, a count of events or bans that exceeds the bound only in
    /// the extra time is pending rather than missed, unless the bound is 0.
    pub at_most: Option<f64>,
    /// The nodes that are measured.
    #[serde(default)]
    pub nodes: Selection,
    /// Checks once, at this time. Default: at the end of the run.
    ///
    /// The check comes just before any timeline entries of the same time.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("minimum" = 0.001))]
    pub by: Option<Duration>,
    /// Checks continuously from this time on.
    #[serde(default)]
    #[schemars(schema_with = "duration")]
    pub from: Option<Duration>,
}

/// Adjusts the schema of expectations, so that each variant's bounds have the unit of what it
/// measures.
fn set_bound_units(schema: &mut schemars::Schema) {
    let Some(properties) =
        schema.get_mut("properties").and_then(|properties| properties.as_object_mut())
    else {
        return;
    };
    let bounds = ["at_least", "at_most"]
        .map(|bound| (bound, properties.shift_remove(bound).unwrap_or_default()));
    for variant in
        schema.get_mut("oneOf").and_then(|variants| variants.as_array_mut()).into_iter().flatten()
    {
        let tag = &variant["properties"]["what"]["const"];
        // Build a `What` from the tag to learn its unit. Some variants need a `kind` or a `name`.
        let measured = serde_json::json!({ "what": tag, "kind": "", "name": "" });
        let Some(unit) = serde_json::from_value::<What>(measured).ok().and_then(|what| what.unit())
        else {
            continue;
        };
        for (bound, property) in &bounds {
            variant["properties"][bound] = unit.schema().to_value();
            variant["properties"][bound]["description"] = property["description"].clone();
        }
    }
}

/// Describes the expectation in words, such as `all nodes have the same tip by 2m`.
impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, &NameTable::default())
    }
}

impl Expectation {
    /// Describes the expectation in a sentence that calls the nodes by their names.
    pub(crate) fn named(&self, names: &NameTable) -> String {
        let mut text = String::new();
        // Writing to a string cannot fail.
        let _ = self.write(&mut text, names);
        text
    }

    fn write(&self, f: &mut dyn fmt::Write, names: &NameTable) -> fmt::Result {
        let nodes = if self.nodes == Selection::All {
            "all nodes".to_owned()
        } else {
            self.nodes.named(names)
        };
        let bounds = self.format_bounds();
        match &self.what {
            What::SameTip => write!(f, "{nodes} have the same tip"),
            What::Synced => write!(f, "{nodes} are synced"),
            What::Height => write!(f, "the height of {nodes} is {bounds}"),
            What::Connected => write!(f, "{nodes} have {bounds} peers each"),
            What::HonestOutbound => {
                write!(f, "{nodes} have {bounds} outbound connections to honest peers each")
            }
            What::Bans => write!(f, "bans made by {nodes}: {bounds}"),
            What::BansOf => write!(f, "bans of {nodes}: {bounds}"),
            What::Reputation => write!(f, "the reputation of {nodes} is {bounds}"),
            What::BlockPropagationP50 | What::BlockPropagationP95 => {
                write!(
                    f,
                    "a block reaches {}% of the nodes within {bounds}",
                    self.what.percentile()
                )
            }
            What::TransactionPropagationP50 | What::TransactionPropagationP95 => {
                write!(
                    f,
                    "a transaction reaches {}% of the nodes within {bounds}",
                    self.what.percentile()
                )
            }
            What::ReorgDepth => write!(f, "the deepest reorg on {nodes} is {bounds}"),
            What::MainChainShare => {
                write!(f, "the share of the main chain mined by {nodes} is {bounds}")
            }
            What::StaleRate => write!(f, "{bounds} of all blocks are not on the main chain"),
            What::DoubleSpends => write!(f, "successful double spends: {bounds}"),
            What::HighFeeWait => write!(f, "payments with high fees wait {bounds}"),
            What::LowFeeWait => write!(f, "payments with low fees wait {bounds}"),
            What::DuplicatesPerDelivery => {
                write!(f, "duplicates per delivery to {nodes}: {bounds}")
            }
            What::MessagesPerBlock => write!(f, "messages sent by {nodes} per block: {bounds}"),
            What::BytesPerBlock => write!(f, "bytes sent by {nodes} per block: {bounds}"),
            What::Memory => write!(f, "the process uses {bounds} of memory"),
            What::Events { kind } => write!(f, "{kind} events on {nodes}: {bounds}"),
            What::SameValue { name } => write!(f, "{nodes} have the same {name}"),
            What::Value { name } => write!(f, "{name} of {nodes} is {bounds}"),
            What::TransactionsMined => f.write_str("every payment is on the main chain"),
        }?;
        match (self.by, self.from) {
            (Some(by), _) => write!(f, " by {}", format_duration(by)),
            (None, Some(Duration::ZERO)) => f.write_str(" throughout"),
            (None, Some(from)) => write!(f, " from {} on", format_duration(from)),
            (None, None) => f.write_str(" at the end"),
        }
    }

    /// Returns when the expectation is first evaluated, or `None` for the end of the run.
    pub fn time(&self) -> Option<Duration> {
        self.by.or(self.from)
    }

    fn format_bounds(&self) -> String {
        let format = |value| format_value(&self.what, value);
        match (self.at_least, self.at_most) {
            (Some(least), Some(most)) if least == most => format!("exactly {}", format(least)),
            (Some(least), Some(most)) => format!("{} to {}", format(least), format(most)),
            (Some(least), None) => format!("at least {}", format(least)),
            (None, Some(0.0)) if self.what.value_name().is_none() => "none".to_owned(),
            (None, Some(most)) => format!("at most {}", format(most)),
            (None, None) => "anything".to_owned(),
        }
    }
}

/// Formats a measured value with its unit like [`format_value`], but rounds durations, whose last
/// digits mean nothing.
pub(crate) fn format_measured(what: &What, value: f64) -> String {
    if what.unit() == Some(Unit::Seconds)
        && let Ok(time) = Duration::try_from_secs_f64(value)
    {
        return crate::values::format::measured(time);
    }
    format_value(what, value)
}

/// Formats a bound or measured value with its unit.
pub(crate) fn format_value(what: &What, value: f64) -> String {
    match what {
        _ if what.unit() == Some(Unit::Seconds) => {
            format_duration(Duration::try_from_secs_f64(value).unwrap_or(Duration::MAX))
        }
        What::Memory => format!("{:.1} MB", value / 1e6),
        // A tenth of a percent is enough.
        What::MainChainShare | What::StaleRate => {
            exact::share((value / 1e3).round() as u32 * 1_000)
        }
        What::DuplicatesPerDelivery => format!("{value:.2}"),
        What::Value { .. } => ProtocolValue::from(value).to_string(),
        _ if value.fract() == 0.0 => format!("{value}"),
        _ => format!("{value:.1}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn expectations_are_described_with_nodes_bounds_and_time() {
        let expectation = |what| Expectation {
            what,
            nodes: Selection::All,
            at_least: None,
            at_most: None,
            by: None,
            from: None,
        };
        let text = Expectation { by: Some(120 * SECOND), ..expectation(What::SameTip) }.to_string();
        assert_eq!(text, "all nodes have the same tip by 2m");
        let text = Expectation { at_most: Some(0.0), ..expectation(What::Bans) }.to_string();
        assert_eq!(text, "bans made by all nodes: none at the end");
        let text = Expectation { at_most: Some(1.5), ..expectation(What::BlockPropagationP95) }
            .to_string();
        assert_eq!(text, "a block reaches 95% of the nodes within at most 1s 500ms at the end");
        let (nodes, from) = (Selection::of_nodes([1, 2]), Some(5 * SECOND));
        let text = Expectation { nodes, at_least: Some(2.0), from, ..expectation(What::Connected) }
            .to_string();
        assert_eq!(text, "n1..n2 have at least 2 peers each from 5s on");
    }
}
