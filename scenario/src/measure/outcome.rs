//! The result of a run.

use super::TipStatus;
use crate::state::model::{ExpectationLine, Verdict};
use rumormill_node::chain::Hash256;
use std::time::Duration;

/// The result of a run, or its interim state: the verdicts of its expectations, and the nodes'
/// tips.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The run's time until the verdict, or until its end if there was no verdict.
    pub elapsed: Duration,
    /// Whether the expectations were evaluated.
    pub has_verdict: bool,
    /// Whether the run has reached its end, with or without a verdict, rather than being stopped.
    pub is_complete: bool,
    /// Whether the run gets no verdict however long it lasts, because the user has changed it or
    /// its preset says so.
    pub is_waived: bool,
    /// The expectations of the preset, followed by the checks of custom protocols. A node's
    /// unplanned death and a fault that didn't take place each add a missed one.
    pub lines: Vec<ExpectationLine>,
    /// When each expectation got its verdict.
    pub decided: Vec<Option<Duration>>,
    /// Describes the entries of the timeline that haven't taken place because the run was shortened
    /// or changed, if there are any. They don't fail the run.
    pub pending_entries: Option<String>,
    /// Names the nodes that expectations have left out while the plan had stopped them, if any.
    pub skipped_nodes: Option<String>,
    pub tips: TipStatus,
    /// The height at which the nodes have to agree. Without miners that is genesis, otherwise the
    /// first block.
    pub min_height: u64,
    /// The hash of the run's whole history of events. Only a simulation has one.
    pub trace_hash: Option<Hash256>,
}

impl Outcome {
    /// Returns the number of expectations with this verdict.
    pub fn count(&self, verdict: Verdict) -> usize {
        self.lines.iter().filter(|line| line.verdict == verdict).count()
    }

    /// Whether all running nodes have the same tip.
    pub fn nodes_agree(&self) -> bool {
        self.tips.is_agreed_at(self.min_height)
    }

    /// Whether the run has a verdict and it is negative: an expectation was missed, or the nodes do
    /// not agree although there are no expectations or some are undecided.
    pub fn has_failed(&self) -> bool {
        if !self.has_verdict {
            return false;
        }

        let is_judged_by_tips = self.lines.is_empty() || self.count(Verdict::Pending) > 0;
        self.count(Verdict::Missed) > 0 || (is_judged_by_tips && !self.nodes_agree())
    }

    /// Returns the verdict of the whole run, from the expectations that it could decide. If there
    /// are none, it depends on whether the nodes agree.
    pub fn verdict(&self) -> Verdict {
        let are_all_pending =
            !self.lines.is_empty() && self.count(Verdict::Pending) == self.lines.len();
        if self.has_failed() || self.count(Verdict::Missed) > 0 {
            Verdict::Missed
        } else if !self.has_verdict || are_all_pending {
            Verdict::Pending
        } else {
            Verdict::Met
        }
    }
}
