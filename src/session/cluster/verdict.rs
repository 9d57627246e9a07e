//! Reports how a run has ended: on the terminal, in files, and with an exit code.

use super::ClusterSettings;
use super::plan::ClusterPlan;
use crate::error::CliError;
use crate::output::report;
use crate::shutdown::{Reason, Shutdown};
use rumormill_scenario::RunResult;
use rumormill_scenario::report::Report;
use rumormill_scenario::state::model::Verdict;
use std::process::ExitCode;
use std::time::Duration;

/// The exit code of a run with `--duration` or `--seeds`, or of a study, that the user ended before its verdict, as shells use it for
/// Ctrl-C.
pub(crate) const INTERRUPTED: u8 = 130;

pub(super) struct EndedRun {
    pub result: RunResult,
    /// How long the nodes ran. A dashboard stays open after the verdict.
    pub length: Duration,
}

pub(super) fn report(
    settings: &ClusterSettings<'_>,
    plan: &ClusterPlan<'_>,
    EndedRun { result, length }: &EndedRun,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    // The screen already belongs to the next run.
    if matches!(shutdown.reason(), Some(Reason::Switch(_))) {
        return Ok(ExitCode::SUCCESS);
    }

    settings.protocols.check()?;
    let outcome = &result.outcome;
    let facts = result.facts();
    let report = Report { preset: &plan.preset, plan: &plan.scenario, outcome, facts };

    let has_failed = outcome.has_failed() || outcome.count(Verdict::Missed) > 0;
    if plan.is_free_play && !has_failed {
        report::print_for_people(&report.account(*length), plan.session.record);
    } else if plan.session.is_brief {
        report::print_for_people(&report.summary(*length), plan.session.record);
    } else {
        report::print(plan.session.format, &report, *length, plan.session.record);
    }

    // The warnings of a protocol may be the cause of a failure, far up in the log.
    if has_failed || !plan.session.prints_warnings() {
        settings.protocols.print_warnings();
    }

    // A protocol's error is printed even if a file cannot be written.
    let written = settings.reports.write(&report);
    if let Some(error) = facts.verdicts.error() {
        report::print_error(&error.details);
    }
    written?;

    let is_missing = settings.duration.is_some() && !outcome.has_verdict;
    Ok(exit_code(has_failed, is_missing, shutdown.reason().unwrap_or(Reason::TimeUp)))
}

/// The exit code of a run. `is_missing`: the user requested a verdict, but ended the run before.
pub(crate) fn exit_code(has_failed: bool, is_missing: bool, reason: Reason) -> ExitCode {
    match reason {
        _ if has_failed => ExitCode::FAILURE,
        Reason::Signal | Reason::Quit if is_missing => ExitCode::from(INTERRUPTED),
        _ => reason.exit_code(),
    }
}
