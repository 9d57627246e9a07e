//! What a node says is wrong with it.

use super::bounded::{increase, push_bounded};
use super::context::Context;
use super::time::RunTime;
use crate::state::limits::WARNINGS;
use crate::state::model::Node;
use rumormill_node::proto::Event;
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Condition {
    /// Each failing part, with its error.
    failures: Vec<(String, String)>,
    /// The latest ones, oldest first.
    warnings: Vec<(RunTime, String)>,
    warning_count: u64,
    unstored_blocks: u64,
    is_first: bool,
}

impl Condition {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event) {
        match event {
            Event::Started { .. } => *self = Self::default(),
            Event::Warning { text } => self.warn(context.at, text),
            Event::Statistics { unstored, .. } => self.unstored_blocks = *unstored,
            Event::TrafficStats { condition, .. } => {
                self.is_first = condition.is_first;
                let current = condition.failures.iter().map(|failure| (sanitize(&failure.part), sanitize(&failure.error)));
                let earlier = std::mem::replace(&mut self.failures, current.collect());

                // The beginning and the end of a failure also arrive as warnings, whose advice would outlast it. That still happens if
                // a failure is over before the next reading.
                for (_, error) in earlier.iter().chain(&self.failures) {
                    self.warnings.retain(|(_, text)| !is_same_complaint(text, error));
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

    pub(crate) fn fill(&self, node: &mut Node) {
        node.failures.clone_from(&self.failures);
        node.warnings = self.warnings.iter().map(|(at, text)| (at.output(), text.clone())).collect();
        node.warning_count = self.warning_count;
        node.unstored_blocks = self.unstored_blocks;
        node.is_first = self.is_first;
    }
}

/// Whether one text quotes the other. Figures don't count, because a failure keeps them up to date while it lasts.
fn is_same_complaint(warning: &str, error: &str) -> bool {
    let without_figures = |text: &str| text.replace(|character: char| character.is_ascii_digit(), "");
    let warning = without_figures(warning);
    let error = without_figures(error);
    !warning.is_empty() && !error.is_empty() && (warning.contains(&error) || error.contains(&warning))
}
