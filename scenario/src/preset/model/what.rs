//! What an expectation can check: a condition of the nodes, or a number.

use crate::catalogue::{self, Covers, Figure, Period};
use crate::values::units::Unit;
use rumormill_node::proto::Event;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The condition or number that an expectation checks.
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
    /// Bans that the selected nodes have imposed.
    Bans,
    /// Bans that the selected nodes have received.
    BansOf,
    /// The selected nodes' reputation with their peers.
    Reputation,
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
    /// A statistic of a custom protocol's value across the running nodes.
    #[serde(untagged)]
    ValueStatistic {
        #[serde(rename = "what")]
        #[schemars(extend("x-tag" = true))]
        statistic: Statistic,
        /// The name of the protocol's value.
        name: String,
    },
    /// A figure of the catalogue. The schema has a variant for the figures of each unit instead.
    #[serde(untagged)]
    #[schemars(skip)]
    Figure {
        #[serde(rename = "what", with = "figure_name")]
        figure: Figure,
    },
}

/// A statistic of a custom protocol's value, as reports have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Statistic {
    /// The running nodes that have set a protocol's value.
    #[serde(rename = "value-nodes")]
    Nodes,
    /// The different values that they hold.
    #[serde(rename = "value-distinct")]
    Distinct,
    /// The lowest of their values.
    #[serde(rename = "value-min")]
    Min,
    /// The mean of their values.
    #[serde(rename = "value-mean")]
    Mean,
    /// The highest of their values.
    #[serde(rename = "value-max")]
    Max,
    /// The sum of their values.
    #[serde(rename = "value-sum")]
    Sum,
}

mod figure_name {
    use super::Figure;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(figure: &Figure, to: S) -> Result<S::Ok, S::Error> {
        figure.expected_as().serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Figure, D::Error> {
        let what = String::deserialize(from)?;
        Figure::expected(&what).ok_or_else(|| D::Error::custom(format!("unknown figure {what:?}")))
    }
}

impl From<Figure> for What {
    fn from(figure: Figure) -> Self {
        Self::Figure { figure }
    }
}

impl What {
    /// Returns the figure of the catalogue that the expectation checks, if it checks one.
    pub const fn figure(&self) -> Option<Figure> {
        if let Self::Figure { figure } = self { Some(*figure) } else { None }
    }

    /// Returns the name of the custom protocol's value that the expectation checks, if it checks
    /// one.
    pub fn value_name(&self) -> Option<&str> {
        match self {
            Self::SameValue { name } | Self::Value { name } | Self::ValueStatistic { name, .. } => {
                Some(name)
            }
            _ => None,
        }
    }

    /// Returns the unit of the expectation's bounds, or `None` if it is a yes-or-no condition
    /// without bounds.
    pub(crate) fn unit(&self) -> Option<Unit> {
        Some(match self {
            Self::SameTip | Self::Synced | Self::TransactionsMined | Self::SameValue { .. } => {
                return None;
            }
            Self::Bans | Self::BansOf | Self::Events { .. } => Unit::Count,
            Self::Reputation | Self::Value { .. } | Self::ValueStatistic { .. } => Unit::Number,
            Self::Figure { figure } => match figure.unit() {
                catalogue::Unit::Count => Unit::Count,
                catalogue::Unit::Ratio => Unit::Number,
                catalogue::Unit::Share => Unit::Share,
                catalogue::Unit::Time => Unit::Seconds,
                catalogue::Unit::Bytes => Unit::Size,
                catalogue::Unit::ByteRate => Unit::Bandwidth,
                catalogue::Unit::Coins => Unit::Coins,
                catalogue::Unit::Node => Unit::Node,
            },
        })
    }

    /// Returns the nodes that the expectation is about.
    pub(crate) fn covers(&self) -> Covers {
        match self {
            Self::TransactionsMined => Covers::Network,
            Self::Bans | Self::BansOf | Self::Reputation | Self::Events { .. } => Covers::Selection,
            Self::SameTip
            | Self::Synced
            | Self::SameValue { .. }
            | Self::Value { .. }
            | Self::ValueStatistic { .. } => Covers::EachNode,
            Self::Figure { figure } => figure.entry().covers,
        }
    }

    /// Returns the part of the run that the expectation is about, unless it follows an entry.
    pub(crate) fn period(&self) -> Period {
        match self {
            Self::Bans | Self::BansOf | Self::Events { .. } => Period::SinceStart,
            Self::Figure { figure } => figure.entry().period,
            _ => Period::Now,
        }
    }

    /// Returns whether the expectation depends on the nodes' traffic counters.
    pub(crate) fn counts_traffic(&self) -> bool {
        match self {
            Self::Events { kind } => Event::READINGS.contains(&kind.as_str()),
            Self::Figure { figure } => figure.entry().needs_readings,
            _ => false,
        }
    }
}
