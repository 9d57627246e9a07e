//! What the custom protocols of a run cost and achieved, apart from the nodes' own pings, handshakes and blocks.

use super::{Report, RunReport};
use crate::measure::{RunFacts, is_of_protocol};
use serde::{Deserialize, Serialize};
use std::ops::Deref;

/// All results of a run, as its files have them.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct FullReport {
    #[serde(flatten)]
    pub run: RunReport,
    /// Only if a protocol has sent or published anything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<ProtocolFigures>,
}

/// The figures of all custom protocols of a run together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ProtocolFigures {
    /// Those that were sent.
    pub messages: u64,
    /// The size of those that arrived.
    pub bytes: u64,
    /// The share of the running nodes that a published message or a rumor has reached. `None`: there was none to follow.
    pub coverage: Option<f64>,
    /// Copies of those that their receiver had already.
    pub duplicates: Option<u64>,
}

impl Report<'_> {
    /// The [results](Self::data) with those of the protocols.
    pub fn full_data(&self) -> FullReport {
        FullReport { run: self.data(), protocol: ProtocolFigures::of(self.facts) }
    }
}

impl From<RunReport> for FullReport {
    fn from(run: RunReport) -> Self {
        Self { run, protocol: None }
    }
}

impl Deref for FullReport {
    type Target = RunReport;

    fn deref(&self) -> &RunReport {
        &self.run
    }
}

impl ProtocolFigures {
    pub(super) fn of(facts: &RunFacts) -> Option<Self> {
        let mut figures = Self::default();
        for (kind, totals) in &facts.messages {
            if is_of_protocol(kind) {
                figures.messages = figures.messages.saturating_add(totals.sent);
                figures.bytes = figures.bytes.saturating_add(totals.bytes);
            }
        }

        let published = &facts.published;
        if published.created > 0 {
            figures.coverage = published.coverage();
            figures.duplicates = Some(facts.protocol_duplicates);
        }
        (figures != Self::default()).then_some(figures)
    }
}
