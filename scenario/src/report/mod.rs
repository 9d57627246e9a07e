//! The results of a run as text and as files.
//!
//! A [`Report`] refers to a run that has ended. It gives a summary for people, lines for scripts,
//! JUnit XML and the arrivals of all blocks, which need exact times. Its [`RunReport`] has the
//! results as plain data, which can be stored, read again and compared: JSON, the page with charts,
//! the block tree for Graphviz and the CSV of several runs are written from that. Each format has
//! its own file.

mod arrivals_csv;
mod collect;
mod csv_columns;
mod data;
mod dot;
mod figures;
mod html;
mod json;
mod junit;
mod load;
mod numbers;
mod runs_csv;
mod sequence;
mod summary;
#[cfg(test)]
mod tests;
mod text;
mod times;
mod version;

pub use crate::measure::{is_nearly_all, is_rate_settled};
pub use arrivals_csv::ARRIVAL_COLUMNS;
pub use collect::{preset_hash, preset_hash_of_0_1_0};
pub use csv_columns::sort_columns;
pub(crate) use data::RoundTripTimes;
pub use data::{
    ArrivalTimes, ExpectationResult, FaultPeriod, Heading, LinkTimes, METHOD, MessageTotals,
    MinerTotals, RankedMember, RunReport, VerdictCounts,
};
pub use dot::to_dot;
pub use figures::{Figures, OptionalFigures, ProtocolFigures, compared_figures};
pub use html::to_html;
pub use json::{ReadError, from_json, to_json};
pub use junit::{junit_of_suites, junit_suite_without_result};
pub(crate) use load::load_limits;
pub use runs_csv::{absent_cell, csv_cells, csv_line, text_cell, to_csv};
pub use sequence::DiagramRow;
pub use summary::replay_summary;
pub use text::NOTHING_CHECKED;
pub(crate) use text::{format_build, format_expectation};
pub use version::COMMIT;

use crate::measure::{Outcome, RunFacts};
use crate::preset::{Plan, Preset};
use crate::state::model::Verdict;

/// A finished run, with its preset, outcome and measurements, from which reports in all formats are
/// made.
pub struct Report<'a> {
    pub preset: &'a Preset,
    pub plan: &'a Plan,
    pub outcome: &'a Outcome,
    pub facts: &'a RunFacts,
}

impl Report<'_> {
    /// Returns whether the run has neither miners nor blocks, so that there is nothing to say about
    /// its chain.
    pub fn is_chainless(&self) -> bool {
        !self.plan.mines && self.facts.heights().all(|height| height == 0)
    }

    /// Returns whether the run's verdict is waived, and nothing has failed it anyway.
    fn is_unjudged(&self) -> bool {
        self.outcome.is_waived && self.outcome.verdict() != Verdict::Missed
    }

    /// Returns whether the run has passed only because nothing could have failed it: no expectation
    /// was met, no claim or final block was compared, and the nodes' tips didn't count.
    pub(crate) fn has_checked_nothing(&self) -> bool {
        let Outcome { lines, .. } = self.outcome;
        let has_met_any = lines
            .iter()
            .take(self.plan.expectations.len())
            .any(|line| line.verdict == Verdict::Met);
        let is_last_node = self.facts.network.down_count() > 0
            && self.outcome.tips.agreed().is_some_and(|(_, _, nodes)| nodes.len() == 1);
        let has_compared_tips = !self.is_chainless()
            && !is_last_node
            && (lines.is_empty() || self.outcome.count(Verdict::Pending) > 0);
        self.outcome.verdict() == Verdict::Met
            && !has_met_any
            && !has_compared_tips
            && !self.facts.verdicts.has_compared()
    }
}
