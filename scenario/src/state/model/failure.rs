//! Why a run has failed.

use crate::preset::Stage;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A reason why a run has failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunFailure {
    pub at: Duration,
    pub kind: FailureKind,
    /// A summary of the failure in a few words, for a header.
    pub title: String,
    /// A one-line description of the failure, with its nodes and times.
    pub text: String,
    /// Further lines about the failure, such as a traceback.
    pub details: String,
    /// The evidence for the failure: what each node did, and when.
    pub marks: Vec<FailureMark>,
    /// Whether an expectation was missed because there was nothing to measure, and not because of a
    /// wrong value.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_unmeasured: bool,
}

/// The kind of a run's failure. It is equal for failures that differ only in their times and nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailureKind {
    /// A safety violation: nodes have claimed different values for the same key, or have
    /// conflicting final blocks. The string holds the words of that key, without its numbers and
    /// ids.
    Violation(String),
    /// A custom protocol has failed and can't go on. The string is the type of the exception.
    Error(String),
    /// The expectation with this text is missed.
    Expectation(String),
    /// A node has ended or has failed to start, although no fault asked for that.
    Death,
    /// A one-time fault of the timeline was refused, or the event that it waits for never came.
    SkippedFault,
    /// The run has no expectation that decides it, and its nodes have different tips at the end.
    #[default]
    Disagreement,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailureMark {
    pub at: Duration,
    /// The index of the node that did what this evidence of a failure describes.
    pub node: u32,
    pub text: String,
}

impl RunFailure {
    /// Creates a failure without details and without evidence from particular nodes.
    pub fn new(at: Duration, kind: FailureKind, title: String, text: String) -> Self {
        Self { at, kind, title, text, ..Self::default() }
    }

    /// Returns whether the failure is a protocol's safety violation or error, either of which
    /// decides a run at once.
    pub fn is_of_protocol(&self) -> bool {
        matches!(self.kind, FailureKind::Violation(_) | FailureKind::Error(_))
    }

    /// Returns whether the run hasn't gone as planned, so that it wasn't the test that its preset
    /// describes.
    pub const fn is_of_plan(&self) -> bool {
        matches!(self.kind, FailureKind::Death | FailureKind::SkippedFault)
    }

    /// Returns whether the dashboard should stop at this failure. A missed expectation doesn't stop
    /// a demo that tells an alternative story, because such a story is about a run that goes
    /// differently than its preset expects.
    pub fn interrupts(&self, stage: Option<&Stage>) -> bool {
        self.is_of_protocol() || stage.is_none_or(|stage| !stage.is_alternative)
    }
}
