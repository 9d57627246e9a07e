//! What the custom protocols of a run cost and achieved, apart from the nodes' own pings,
//! handshakes and blocks.

use super::RunReport;
use crate::measure::{RunFacts, is_custom, is_of_protocol};
use crate::preset::Figure;
use serde::{Deserialize, Serialize};

/// The kinds of messages that the dashboard and a preset's `[traffic]` publish without any
/// protocol.
const SAMPLE_KINDS: [&str; 3] = ["test message", "rumor text", "traffic message"];

/// The figures of all custom protocols of a run together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProtocolFigures {
    /// The number of messages that custom protocols sent.
    pub messages: u64,
    /// The total size of the custom protocols' messages that arrived, in bytes.
    pub bytes: u64,
    /// The share of the running nodes that a published message or a rumor has reached, or `None` if
    /// none was published. Only the nodes that were running when the message began count, and a
    /// message that is still spreading at the normal pace doesn't.
    pub coverage: Option<f64>,
    /// The number of copies of published messages that reached a node which had them already.
    pub duplicates: Option<u64>,
}

impl RunReport {
    /// Returns whether a protocol of the user's has sent anything, not counting the built-in sample
    /// messages.
    pub fn has_own_protocol(&self) -> bool {
        self.messages
            .iter()
            .any(|totals| is_custom(&totals.kind) && !SAMPLE_KINDS.contains(&&*totals.kind))
    }

    /// Returns a figure as tables and pages show it, or `None` if the run hasn't measured it.
    pub fn figure(&self, figure: Figure) -> Option<f64> {
        let value = self.figures.get(figure)?;
        let is_unknown = figure == Figure::Duplicates
            && self.protocol.is_some_and(|protocol| protocol.hides_duplicates(value));
        (!is_unknown).then_some(value)
    }
}

impl ProtocolFigures {
    /// Returns whether a run's `count` of duplicates is meaningless. Only a protocol knows which of
    /// its messages are repeats, so a count of 0 means unknown unless it has reported them.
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
