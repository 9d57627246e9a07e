//! The timeline of a preset: faults at fixed and at random times, and the scenes of its story.

use super::{PanelKind, StagePanel, TimedFault, Trigger};
use crate::limits::{MIN_FAULT_INTERVAL, MIN_SESSION};
use crate::values::Speed;
use crate::values::format::{format_duration, truncate};
use crate::values::units::{duration, node};
use schemars::{JsonSchema, Schema};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// A fault at a time of the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TimelineEntry {
    /// Time since the start of the run.
    #[schemars(schema_with = "duration")]
    pub at: Duration,
    /// The fault. For several at once, write an entry for each.
    pub fault: TimedFault,
}

/// A fault that repeats at random times, each time on one node. The seed of the run determines
/// times and nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RandomFault {
    /// When the faults begin.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("default" = "0s"))]
    pub at: Duration,
    #[serde(flatten)]
    pub(crate) rate: FaultRate,
    /// When the faults stop. Default: at the end of the run.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("minimum" = 0.001))]
    pub until: Option<Duration>,
    /// The fault. It hits one of its nodes each time, or that node's links. A partition affects all
    /// nodes.
    ///
    /// A payment, a rumor or a request to mine is repeated as it is written. Nodes that are already
    /// down are skipped. If the entry has a note, the note appears once,
    /// when the faults begin.
    pub fault: TimedFault,
}

/// How often a random fault occurs. The times between two of them have an exponential distribution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub(crate) enum FaultRate {
    Every {
        /// The mean time between faults, regardless of the number of nodes.
        #[schemars(schema_with = "duration", extend("minimum" = MIN_FAULT_INTERVAL.as_secs_f64()))]
        every: Duration,
    },
    Session {
        /// Mean time that each of the nodes runs until the fault hits it, again and again.
        #[schemars(schema_with = "duration", extend("minimum" = MIN_SESSION.as_secs_f64()))]
        session: Duration,
    },
}

/// Describes the random fault, as in `kill n0..n9 for 10s, one of them about every 30s`.
impl fmt::Display for RandomFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.fault.kind)?;
        if let Some(duration) = self.fault.duration {
            write!(f, " for {}", format_duration(duration))?;
        }
        match self.rate {
            FaultRate::Every { every }
                if self.fault.kind.is_partition() || self.fault.kind.is_repeatable() =>
            {
                write!(f, ", about every {}", format_duration(every))
            }
            FaultRate::Every { every } => {
                write!(f, ", one of them about every {}", format_duration(every))
            }
            FaultRate::Session { session } => {
                write!(f, ", each after about {}", format_duration(session))
            }
        }
    }
}

/// The precision to which the times of a fault are rounded when it is shown as a line for a preset.
const TIME_PRECISION: Duration = Duration::from_millis(100);

impl TimelineEntry {
    /// Returns when the fault is undone, or `None` if it has no duration.
    pub fn end(&self) -> Option<Duration> {
        Some(self.at.saturating_add(self.fault.duration?))
    }

    /// Returns a copy of the entry with its times rounded to 100 ms.
    pub(crate) fn rounded(&self) -> Self {
        let round =
            |time: Duration| truncate(time.saturating_add(TIME_PRECISION / 2), TIME_PRECISION);
        // A preset cannot contain a fault with a duration of zero.
        let duration = self.fault.duration.map(|duration| round(duration).max(TIME_PRECISION));
        Self { at: round(self.at), fault: TimedFault { kind: self.fault.kind.clone(), duration } }
    }
}

/// A scene of a story: what the dashboard shows or does at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Scene {
    /// Text to show until the next note. It can include values such as `{height}`.
    ///
    /// The stage highlights the nodes and values that a note names. A value that hasn't been
    /// measured yet appears as `--`. Notes are also marks in recordings and headings in reports,
    /// and never change the course of a simulation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// Pauses a simulation until you press a key.
    #[serde(skip_serializing_if = "is_false")]
    pub pause: bool,
    /// The view to open on the dashboard, such as "chain".
    ///
    /// The views are cluster, node, peers, messages, sync, chain, faults, logs and payments.
    /// Opening a view leaves the stage, and the next entry with `stage` returns to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub view: Option<String>,
    /// The node to select on the dashboard.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "node")]
    pub select: Option<u32>,
    /// The panels to show from now on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 3))]
    pub stage: Vec<StagePanel>,
    /// The playback speed from now on, unless `--speed` is given.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<f64>", range(min = 0.01, max = 10_000.0))]
    pub speed: Option<Speed>,
    /// The panel that a small screen keeps from now on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub main_panel: Option<PanelKind>,
    /// Claims that must hold for the note to appear, such as `["stale > 0"]`.
    ///
    /// Names and an event's own values can only be compared with `=` and `!=`. A claim about a
    /// value that hasn't been measured is false.
    #[serde(rename = "if", skip_serializing_if = "Vec::is_empty")]
    pub claims: Vec<String>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "as serde calls it")]
fn is_false(value: &bool) -> bool {
    !value
}

fn is_enabled_by_default() -> bool {
    true
}

/// Reverses the order of the variants in the schema of a timeline entry, so that an entry without
/// any time is reported as lacking `at`. The enum itself can't be reordered, because serde tries
/// its variants as they are declared.
fn once_first(schema: &mut Schema) {
    if let Some(variants) = schema.get_mut("anyOf").and_then(|variants| variants.as_array_mut()) {
        variants.reverse();
    }
}

/// A scene of a story, and the time of the run at which it begins.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moment {
    pub at: Duration,
    #[serde(flatten)]
    pub scene: Scene,
}

/// An entry of the timeline as a file has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(transform = once_first)]
pub(crate) enum TimelineItem {
    When(Trigger),
    /// A fault that repeats at random times, each time on one node. The seed of the run determines
    /// times and nodes.
    Random {
        #[serde(flatten)]
        fault: RandomFault,
        /// Turns the entry on or off, which is useful with `[draw]`.
        #[serde(default = "is_enabled_by_default")]
        enabled: bool,
        /// A name for `after` and `before` to refer to.
        name: Option<String>,
        #[serde(flatten)]
        scene: Scene,
    },
    /// A fault, a scene, or both, at a fixed time.
    Once {
        /// Time since the start of the run.
        #[schemars(schema_with = "duration")]
        at: Duration,
        /// The fault. For several at once, write an entry for each.
        fault: Option<TimedFault>,
        /// Plays the entry as your own command, as `:save` writes it.
        ///
        /// The entry comes after everything else of its microsecond, and `u` undoes it. Its fault
        /// isn't one of the preset's, for which `when = "healed"` waits.
        #[serde(default)]
        manual: bool,
        /// A name for `after` and `before` to refer to.
        name: Option<String>,
        #[serde(flatten)]
        scene: Scene,
    },
}
