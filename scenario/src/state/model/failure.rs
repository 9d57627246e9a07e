//! Why a run has failed.

use crate::preset::Stage;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A reason why a run has failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RunFailure {
    pub at: Duration,
    pub kind: FailureKind,
    /// A few words for a header.
    pub title: String,
    /// What is wrong, in one line, with its nodes and times.
    pub text: String,
    /// Further lines, such as a traceback.
    pub details: String,
    /// What the nodes did that makes it a failure.
    pub marks: Vec<FailureMark>,
    /// An expectation was missed because there was nothing to measure, and not because of a wrong
    /// value.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_unmeasured: bool,
}

/// Equal for failures that differ only in their times and nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FailureKind {
    /// Nodes have given a key different values, or have conflicting final blocks. It has the words
    /// of the key, without its numbers and ids.
    Violation(String),
    /// A protocol cannot go on. It has the type of the exception.
    Error(String),
    /// The expectation with this text is missed.
    Expectation(String),
    /// The run has no expectation that decides it, and its nodes have different tips at the end.
    #[default]
    Disagreement,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct FailureMark {
    pub at: Duration,
    /// Index of the node.
    pub node: u32,
    pub text: String,
}

impl RunFailure {
    /// A failure that is neither of a certain node nor has details.
    pub fn new(at: Duration, kind: FailureKind, title: String, text: String) -> Self {
        Self { at, kind, title, text, ..Self::default() }
    }

    /// Whether it is a violation or an error, which decide a run at once.
    pub fn is_of_protocol(&self) -> bool {
        matches!(self.kind, FailureKind::Violation(_) | FailureKind::Error(_))
    }

    /// Whether a dashboard stops at it. An alternative story is about a run that goes otherwise
    /// than its preset expects.
    pub fn interrupts(&self, stage: Option<&Stage>) -> bool {
        self.is_of_protocol() || stage.is_none_or(|stage| !stage.is_alternative)
    }
}
