//! Changes to the conditions of a link, as presets, network files and faults make them.

use super::units::{bandwidth, duration, share};
use super::{exact, format_duration};
use crate::limits::MAX_LATENCY;
use rumormill_node::link::LinkConditions;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// Changes to the conditions of a link; `None` keeps a condition as it is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct LinkChange {
    /// The one-way delay.
    #[schemars(schema_with = "duration", extend("maximum" = MAX_LATENCY.as_secs()))]
    pub latency: Option<Duration>,
    /// The largest random addition to the latency.
    #[schemars(schema_with = "duration", extend("maximum" = MAX_LATENCY.as_secs()))]
    pub jitter: Option<Duration>,
    /// Lost packets, which delay a connection.
    #[schemars(schema_with = "share")]
    pub loss: Option<u32>,
    /// The link's capacity. Default: unlimited.
    #[schemars(schema_with = "bandwidth")]
    pub bandwidth: Option<u64>,
    /// Packets that arrive out of order.
    #[schemars(schema_with = "share")]
    pub reorder: Option<u32>,
    /// Packets that arrive twice.
    #[schemars(schema_with = "share")]
    pub duplicate: Option<u32>,
    /// Damaged packets, which close their connection.
    #[schemars(schema_with = "share")]
    pub corrupt: Option<u32>,
    /// Blocks all traffic. Only for exceptions and faults.
    pub cut: Option<bool>,
}

impl LinkChange {
    /// The number of conditions that a change can set.
    pub(crate) const CONDITIONS: usize = 8;

    const NONE: Self = Self {
        latency: None,
        jitter: None,
        loss: None,
        bandwidth: None,
        reorder: None,
        duplicate: None,
        corrupt: None,
        cut: None,
    };

    pub const fn latency(latency: Duration) -> Self {
        Self { latency: Some(latency), ..Self::NONE }
    }

    /// Creates a change that sets only a link's packet loss, in parts per million.
    pub const fn loss(loss: u32) -> Self {
        Self { loss: Some(loss), ..Self::NONE }
    }

    /// Creates a change that sets only a link's bandwidth, in bytes per second.
    pub const fn bandwidth(bandwidth: u64) -> Self {
        Self { bandwidth: Some(bandwidth), ..Self::NONE }
    }

    pub const fn cut() -> Self {
        Self { cut: Some(true), ..Self::NONE }
    }

    /// Returns, for each condition in the order of the fields, whether the change sets it.
    pub(crate) const fn sets(&self) -> [bool; Self::CONDITIONS] {
        let Self { latency, jitter, loss, bandwidth, reorder, duplicate, corrupt, cut } = self;
        [
            latency.is_some(),
            jitter.is_some(),
            loss.is_some(),
            bandwidth.is_some(),
            reorder.is_some(),
            duplicate.is_some(),
            corrupt.is_some(),
            cut.is_some(),
        ]
    }

    pub(crate) fn apply(&self, conditions: LinkConditions) -> LinkConditions {
        LinkConditions {
            latency: self.latency.unwrap_or(conditions.latency),
            jitter: self.jitter.unwrap_or(conditions.jitter),
            loss: self.loss.unwrap_or(conditions.loss),
            bandwidth: self.bandwidth.or(conditions.bandwidth),
            reorder: self.reorder.unwrap_or(conditions.reorder),
            duplicate: self.duplicate.unwrap_or(conditions.duplicate),
            corrupt: self.corrupt.unwrap_or(conditions.corrupt),
            cut: self.cut.unwrap_or(conditions.cut),
        }
    }
}

impl fmt::Display for LinkChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut changes = Vec::new();
        if let Some(cut) = self.cut {
            changes.push(if cut { "cut" } else { "restore" }.to_owned());
        }

        let values = [
            ("latency", self.latency.map(format_duration)),
            ("jitter", self.jitter.map(format_duration)),
            ("loss", self.loss.map(exact::share)),
            ("bandwidth", self.bandwidth.map(exact::bandwidth)),
            ("reorder", self.reorder.map(exact::share)),
            ("duplicate", self.duplicate.map(exact::share)),
            ("corrupt", self.corrupt.map(exact::share)),
        ];
        for (name, value) in values {
            if let Some(value) = value {
                changes.push(format!("{name} {value}"));
            }
        }

        if changes.is_empty() { f.write_str("no change") } else { f.write_str(&changes.join(", ")) }
    }
}
