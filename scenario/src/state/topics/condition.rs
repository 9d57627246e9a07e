//! The failures and warnings that a node reports about itself.

use super::bounded::{increase, push_bounded};
use super::context::Context;
use super::time::RunTime;
use crate::state::limits::WARNINGS;
use crate::state::model::NodeSnapshot;
use rumormill_node::proto::{Event, UplinkReading};
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Condition {
    /// The name of each failing component, with its error.
    failures: Vec<(String, String)>,
    /// The node's latest warnings with their times, oldest first.
    warnings: Vec<(RunTime, String)>,
    warning_count: u64,
    unstored_blocks: u64,
    is_first: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_offline: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    uplink: Option<UplinkReading>,
}

impl Condition {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event) {
        match event {
            Event::Started { .. } => *self = Self::default(),
            Event::Warning { text } => self.warn(context.at, text),
            Event::Statistics { unstored, .. } => self.unstored_blocks = *unstored,
            Event::TrafficStats { condition, .. } => {
                self.is_first = condition.is_first;
                self.is_offline = condition.is_offline;
                self.uplink = condition.uplink;
                let current = condition
                    .failures
                    .iter()
                    .map(|failure| (sanitize(&failure.part), sanitize(&failure.error)));
                let earlier = std::mem::replace(&mut self.failures, current.collect());

                // Remove the warnings that repeat a current or just-ended failure. A failure first
                // arrives as a warning, which shouldn't be shown twice, and whose advice mustn't
                // outlast the failure. The warning of a failure that is over before the next
                // reading stays.
                for (_, error) in earlier.iter().chain(&self.failures) {
                    self.warnings.retain(|(_, text)| !is_part_of(text, error));
                }
            }
            _ => {}
        }
    }

    pub(crate) fn warn(&mut self, at: RunTime, text: &str) {
        increase(&mut self.warning_count, 1);

        let text = sanitize(text);
        self.warnings.retain(|(_, known)| *known != text);
        push_bounded(&mut self.warnings, (at, text), WARNINGS);
    }

    /// Whether the node is the first of its network, and so has the whole chain without any peer.
    pub(super) const fn is_first(&self) -> bool {
        self.is_first
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot) {
        node.failures.clone_from(&self.failures);
        node.warnings =
            self.warnings.iter().map(|(at, text)| (at.output(), text.clone())).collect();
        node.warning_count = self.warning_count;
        node.unstored_blocks = self.unstored_blocks;
        node.is_first = self.is_first;
        node.is_offline = self.is_offline;
        node.uplink = self.uplink.filter(|_| node.is_running());
    }
}

/// Returns whether a failing component's `error` contains the text of a `warning`. Digits are
/// ignored, because the numbers in the error are updated while the failure lasts.
fn is_part_of(warning: &str, error: &str) -> bool {
    let without_figures =
        |text: &str| text.replace(|character: char| character.is_ascii_digit(), "");
    without_figures(error).contains(&without_figures(warning))
}

#[cfg(test)]
mod tests {
    use crate::testing::run::Run;
    use rumormill_node::proto::{self, Event, Failure};

    fn reading(errors: &[&str]) -> Event {
        let failures = errors
            .iter()
            .map(|error| Failure { part: Failure::STORE.into(), error: (*error).to_owned() })
            .collect();
        Event::TrafficStats {
            peers: Vec::new(),
            duplicates: 0,
            mempool: 0,
            mempool_bytes: 0,
            messages: Vec::new(),
            peer_bandwidth: None,
            next_block: None,
            condition: proto::NodeCondition { failures, ..proto::NodeCondition::default() },
        }
    }

    #[test]
    fn advice_ends_with_its_failure_but_other_warnings_stay() {
        let warning = |text: &str| Event::Warning { text: text.to_owned() };
        let mut run = Run::new(1);
        run.event(1_000, 0, warning("blocks not stored: 1; free some space"));
        run.event(1_100, 0, warning("the clock differs"));
        run.event(2_000, 0, reading(&["blocks not stored: 12; free some space"]));
        run.event(2_500, 0, warning("blocks not stored: 13; free some space"));
        run.event(2_600, 0, warning("the store works again"));
        run.event(3_000, 0, reading(&[]));

        let snapshot = run.snapshot(3_000);
        let warnings: Vec<&str> =
            snapshot.nodes[0].warnings.iter().map(|(_, text)| text.as_str()).collect();
        assert_eq!(warnings, ["the clock differs", "the store works again"]);
    }
}
