//! Decides when a run gets its verdict, and whether it goes on afterwards.
//!
//! A run is *running* until its planned end. If its nodes don't agree by then, it's *settling* for
//! a grace period, in which no new traffic or faults begin. After that it's *decided*. The failure
//! of a protocol decides it at any time, even for a second time. A run whose verdict is waived has
//! no grace period.

use super::cluster::Cluster;
use super::settings::RunSettings;
use crate::limits::AGREEMENT_GRACE;
use crate::measure::{Deviation, ExpectationChecker, NO_DEATHS, Outcome};
use crate::preset::{Plan, What};
use crate::state::model::{ExpectationLine, FailureKind, RunFailure, Verdict};
use crate::values::format_duration;
use std::time::Duration;

/// By how much a run is extended at a time while it waits for its nodes to agree.
const EXTENSION: Duration = Duration::from_millis(100);

pub(super) struct Judge {
    phase: Phase,
    /// The run time at which the verdict is due, or `None` if the expectations are never evaluated.
    planned_end: Option<Duration>,
    /// Whether the run ends earlier than its preset says, or differs from the built-in preset, so
    /// that a part of its timeline may not get its turn.
    excuses_entries: bool,
    /// How long the run may go on past its planned end while it waits for its nodes to agree.
    grace: Duration,
    after_verdict: AfterVerdict,
    /// Whether an error in a custom protocol ends the run. After such an error, the nodes only
    /// appear to be running, so continuing is useful only on a dashboard that explains why.
    ends_on_error: bool,
    grading: Grading,
    /// The height that nodes need for their agreement to count.
    min_height: u64,
}

enum Phase {
    Running,
    Settling { next_check: Duration, deadline: Duration },
    Decided { outcome: Outcome, protocol_failures: usize },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AfterVerdict {
    End,
    KeepIfFailed,
    GoOn,
}

impl AfterVerdict {
    pub(super) const fn of(settings: &RunSettings) -> Self {
        match settings {
            RunSettings { end_after_verdict: false, .. } => Self::GoOn,
            RunSettings { keep_if_failed: true, .. } => Self::KeepIfFailed,
            _ => Self::End,
        }
    }
}

/// Whether a run's expectations still count. They can be waived, because a preset promises nothing
/// about a run that the user has changed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Grading {
    Always,
    UntilChanged,
    Waived,
    /// The preset says `judged = false`. A node's death still fails the run, which nobody may be
    /// watching.
    Never,
}

impl Judge {
    pub(super) fn new(plan: &Plan, settings: &RunSettings) -> Self {
        // If transactions must be mined, the grace period lasts long enough for a block on this
        // chain.
        let awaits_block =
            plan.expectations.iter().any(|expectation| expectation.what == What::TransactionsMined);
        Self {
            grace: if awaits_block { plan.settling_time() } else { AGREEMENT_GRACE },
            phase: Phase::Running,
            planned_end: settings.duration,
            excuses_entries: plan.is_adjusted
                || settings.duration.is_some_and(|end| end < plan.default_duration()),
            after_verdict: AfterVerdict::of(settings),
            ends_on_error: !settings.pauses,
            grading: match settings.allows_play {
                _ if plan.is_unjudged => Grading::Never,
                true => Grading::UntilChanged,
                false => Grading::Always,
            },
            min_height: u64::from(plan.mines),
        }
    }

    pub(super) const fn planned_end(&self) -> Option<Duration> {
        self.planned_end
    }

    /// Returns the next run time at which to check whether the run is ready for its verdict.
    pub(super) const fn next_due(&self) -> Option<Duration> {
        match self.phase {
            Phase::Running => self.planned_end,
            Phase::Settling { next_check, .. } => Some(next_check),
            Phase::Decided { .. } => None,
        }
    }

    /// Returns when the verdict is due, if the run is still on its way there and will get one.
    pub(super) fn open_verdict(&self) -> Option<Duration> {
        self.planned_end.filter(|_| matches!(self.phase, Phase::Running) && !self.is_waived())
    }

    pub(super) const fn is_settling(&self) -> bool {
        matches!(self.phase, Phase::Settling { .. })
    }

    /// Returns whether the run may end with its verdict.
    pub(super) fn may_end(&self) -> bool {
        self.after_verdict != AfterVerdict::GoOn
    }

    /// Returns whether the run has reached its end. Extends it instead if a little more time may
    /// let the nodes agree.
    pub(super) fn reach_end(&mut self, cluster: &Cluster<'_>, now: Duration) -> bool {
        let Some(end) = self.next_due().filter(|end| *end <= now) else { return false };
        if self.is_waived() {
            return true;
        }

        let deadline = match self.phase {
            Phase::Settling { deadline, .. } => deadline,
            // The grace period counts from the present if the planned end has passed. The run waits
            // while a node starts, so on a busy machine it can get here late.
            _ => end.max(cluster.elapsed()).saturating_add(self.grace),
        };
        if end >= deadline || self.is_settled(&cluster.checker, now) {
            return true;
        }

        self.phase = Phase::Settling { next_check: end + EXTENSION, deadline };
        false
    }

    fn is_settled(&self, checker: &ExpectationChecker, now: Duration) -> bool {
        checker.is_settled()
            && (checker.can_decide_all(now) || checker.facts().tips().is_agreed_at(self.min_height))
    }

    /// Returns whether a protocol has a failure that the outcome doesn't include yet.
    pub(super) fn has_new_failure(&self, checker: &ExpectationChecker) -> bool {
        let known = match self.phase {
            Phase::Decided { protocol_failures, .. } => protocol_failures,
            _ => 0,
        };
        checker.facts().verdicts.failures().count() > known
    }

    /// Decides the run's outcome. If a protocol has failed, the expectations that are undecided
    /// stay so.
    pub(super) fn decide(&mut self, cluster: &mut Cluster<'_>, now: Duration) {
        if !self.has_new_failure(&cluster.checker) {
            cluster.checker.finish(now);
            self.finish_timeline(cluster, now);
        }

        let verdicts = &cluster.checker.facts().verdicts;
        if self.ends_on_error && verdicts.error().is_some() {
            self.after_verdict = AfterVerdict::End;
        }
        let outcome = Outcome {
            has_verdict: !self.is_waived(),
            is_complete: true,
            ..self.outcome_so_far(cluster)
        };
        self.phase = Phase::Decided { outcome, protocol_failures: verdicts.failures().count() };
    }

    /// Tells the checker which entries of the timeline haven't taken place by the end of the run.
    fn finish_timeline(&self, cluster: &mut Cluster<'_>, now: Duration) {
        let Cluster { checker, faults, story, .. } = cluster;
        for entry in story.unplayed_faults(now, &faults.names) {
            if self.excuses_entries {
                checker.plan.on_pending(entry);
            } else {
                checker.plan.on_skipped(entry);
            }
        }

        // A preset has no fixed time after its own end, so only a shortened run has these.
        for entry in faults.upcoming() {
            let fault = entry.fault.kind.named(&faults.names);
            let reason = format!("the run ended before {}", format_duration(entry.at));
            checker.plan.on_pending(Deviation::skipped(entry.at, &fault, &reason));
        }
        checker.plan.finish(self.excuses_entries);
    }

    pub(super) const fn outcome(&self) -> Option<&Outcome> {
        match &self.phase {
            Phase::Decided { outcome, .. } => Some(outcome),
            _ => None,
        }
    }

    /// Returns the run's outcome, unless it has none yet, or a change by the user or a later
    /// failure has voided it.
    pub(super) fn valid_outcome(&self, checker: &ExpectationChecker) -> Option<&Outcome> {
        if self.is_waived() || self.has_new_failure(checker) {
            return None;
        }
        self.outcome()
    }

    /// Returns the outcome if the run is being kept alive only because it has failed.
    pub(super) fn kept_outcome(&self) -> Option<&Outcome> {
        self.outcome().filter(|outcome| {
            self.after_verdict == AfterVerdict::KeepIfFailed && outcome.has_failed()
        })
    }

    pub(super) fn is_over(&self) -> bool {
        self.outcome().is_some()
            && self.after_verdict != AfterVerdict::GoOn
            && self.kept_outcome().is_none()
    }

    /// Returns whether the run goes on after both its verdict and its planned end.
    pub(super) fn is_overtime(&self, now: Duration) -> bool {
        self.outcome().is_some() && !self.is_over() && self.planned_end.is_some_and(|end| now > end)
    }

    pub(super) fn on_user_change(&mut self) {
        if self.grading == Grading::UntilChanged {
            self.grading = Grading::Waived;
        }
    }

    /// Returns whether the run gets no verdict, because the user has changed it or its preset says
    /// so.
    pub(super) const fn is_waived(&self) -> bool {
        matches!(self.grading, Grading::Waived | Grading::Never)
    }

    fn counts_deaths(&self) -> bool {
        self.grading != Grading::Waived
    }

    /// Returns the run's outcome as it stands, without a verdict.
    pub(super) fn outcome_so_far(&self, cluster: &Cluster<'_>) -> Outcome {
        let checker = &cluster.checker;
        Outcome {
            elapsed: cluster.elapsed(),
            has_verdict: false,
            is_complete: self.is_over(),
            is_waived: self.is_waived(),
            lines: self.expectations(checker),
            decided: checker.decided().chain(checker.protocol_lines().map(|(_, at)| at)).collect(),
            pending_entries: checker.plan.pending_entries(),
            skipped_nodes: checker.skipped_nodes(),
            tips: checker.facts().tips(),
            min_height: self.min_height,
            trace_hash: cluster.backend.trace_hash(),
        }
    }

    pub(super) fn expectations(&self, checker: &ExpectationChecker) -> Vec<ExpectationLine> {
        let mut lines = checker.lines();
        for line in &mut lines {
            let counts = !self.is_waived() || (line.text == NO_DEATHS && self.counts_deaths());
            if !counts && line.verdict == Verdict::Missed {
                line.verdict = Verdict::Ungraded;
            }
        }

        // A protocol's failures count even if the user has changed the run.
        lines.extend(checker.protocol_lines().map(|(line, _)| line));
        lines
    }

    /// Returns all failures so far that count against the run.
    pub(super) fn failures(
        &self,
        Cluster { checker, faults, .. }: &Cluster<'_>,
    ) -> Vec<RunFailure> {
        if let Some(outcome) = self.outcome()
            && outcome.has_failed()
            && checker.failure_count() == 0
        {
            let summary = "the nodes do not agree".to_owned();
            return vec![RunFailure::new(
                outcome.elapsed,
                FailureKind::Disagreement,
                summary,
                outcome.tips.named(&faults.names),
            )];
        }
        checker.failures().filter(|failure| self.counts(failure)).collect()
    }

    fn counts(&self, failure: &RunFailure) -> bool {
        match failure.kind {
            FailureKind::Death => self.counts_deaths(),
            _ => failure.is_of_protocol() || !self.is_waived(),
        }
    }
}
