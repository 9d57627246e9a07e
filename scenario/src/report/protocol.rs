//! What the custom protocols of a run cost and achieved, apart from the nodes' own pings,
//! handshakes and blocks.

use super::{Report, RunReport};
use crate::measure::{RunFacts, is_custom, is_of_protocol};
use crate::preset::Figure;
use serde::{Deserialize, Serialize};
use std::ops::Deref;

/// The kinds of messages that the dashboard and a preset's `[traffic]` publish without any
/// protocol.
const SAMPLE_KINDS: [&str; 3] = ["test message", "rumor text", "traffic message"];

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
    /// The share of the running nodes that a published message or a rumor has reached. `None`:
    /// there was none to follow.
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

impl RunReport {
    /// Whether a protocol of the user's has sent anything.
    #[doc(hidden)]
    pub fn has_own_protocol(&self) -> bool {
        self.messages
            .iter()
            .any(|totals| is_custom(&totals.kind) && !SAMPLE_KINDS.contains(&&*totals.kind))
    }
}

impl FullReport {
    /// A figure as tables and pages show it, which is `None` if the run hasn't measured it.
    pub fn measured(&self, figure: Figure) -> Option<f64> {
        let value = self.figures.get(figure)?;
        let is_unknown = figure == Figure::Duplicates
            && self.protocol.is_some_and(|protocol| protocol.hides_duplicates(value));
        (!is_unknown).then_some(value)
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
    /// Whether a run's count of duplicates means nothing. Only a protocol knows which of its
    /// messages are repeats, so a count of 0 is unknown unless it has reported them.
    pub fn hides_duplicates(&self, count: f64) -> bool {
        self.duplicates.is_none() && count == 0.0
    }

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
