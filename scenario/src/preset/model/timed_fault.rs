//! A fault together with its duration, and the table that a file has for both.

use super::Fault;
use crate::limits::MIN_FAULT_DURATION;
use crate::values::units::duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// An action that changes a run, and how long its effect lasts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(from = "FaultTable", into = "FaultTable")]
#[schemars(with = "FaultTable")]
pub struct TimedFault {
    pub kind: Fault,
    /// How long the fault lasts, or `None` if it lasts until it is undone.
    pub duration: Option<Duration>,
}

impl From<Fault> for TimedFault {
    fn from(kind: Fault) -> Self {
        Self { kind, duration: None }
    }
}

// An undo is written as a flag, because a table inside the fault would make the schema recursive.
#[derive(Serialize, Deserialize, JsonSchema)]
struct FaultTable {
    #[serde(flatten)]
    kind: Fault,
    /// How long the fault lasts. Default: to the end of the run.
    #[serde(default, rename = "for")]
    #[schemars(schema_with = "duration", extend("minimum" = MIN_FAULT_DURATION.as_secs_f64()))]
    duration: Option<Duration>,
    /// Ends the active fault that has the same keys, instead of beginning one.
    #[serde(default)]
    undo: bool,
    /// With `undo`, the number of the fault if several are alike. Default: the latest.
    #[schemars(range(min = 1))]
    number: Option<u32>,
}

impl From<FaultTable> for TimedFault {
    fn from(FaultTable { kind, duration, undo, number }: FaultTable) -> Self {
        let kind = if undo { Fault::Undo { fault: Box::new(kind), number } } else { kind };
        Self { kind, duration }
    }
}

impl From<TimedFault> for FaultTable {
    fn from(TimedFault { kind, duration }: TimedFault) -> Self {
        match kind {
            Fault::Undo { fault, number } => Self { kind: *fault, duration, undo: true, number },
            kind => Self { kind, duration, undo: false, number: None },
        }
    }
}
