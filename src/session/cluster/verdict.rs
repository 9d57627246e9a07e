//! Reports how a run has ended: on the terminal, in files, and with an exit code.

use super::ClusterSettings;
use super::plan::ClusterPlan;
use crate::error::CliError;
use crate::output::{node_table, report, write_stderr};
use crate::session::SessionPlan;
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_scenario::preset::Sequel;
use rumormill_scenario::report::Report;
use rumormill_scenario::state::model::Verdict;
use rumormill_scenario::values::{format_duration, shell};
use rumormill_scenario::{Outcome, RunResult};
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

/// The exit code when the user interrupts a study, or a run with `--duration` or `--seeds`, before
/// its verdict. Shells use it for Ctrl-C.
pub(crate) const INTERRUPTED: u8 = 130;

pub(super) struct EndedRun {
    pub result: RunResult,
    /// How long the nodes ran. That can go past the verdict, because a dashboard stays open.
    pub length: Duration,
}

pub(super) fn report(
    settings: &ClusterSettings<'_>,
    plan: &ClusterPlan<'_>,
    EndedRun { result, length }: &EndedRun,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    // Print nothing when the user switches presets, because the screen already belongs to the next
    // run.
    if matches!(shutdown.reason(), Some(ShutdownReason::Switch(_))) {
        return Ok(ExitCode::SUCCESS);
    }

    settings.protocols.check()?;
    let outcome = &result.outcome;
    let facts = result.facts();
    let report = Report { preset: &plan.preset, plan: &plan.scenario, outcome, facts };

    let has_failed = outcome.has_failed() || outcome.count(Verdict::Missed) > 0;
    let ending = Ending::choose(plan, has_failed, shutdown);
    ending.print(&plan.session, &report, *length);
    if has_failed && !ending.reaches_stderr(&plan.session) {
        write_stderr(format_args!("{}", report.failure()));
    }

    // After a failure, repeat the protocols' warnings even if they were printed. They may be its
    // cause, far up in the log.
    if has_failed || !plan.session.prints_warnings() {
        settings.protocols.print_warnings();
    }

    // Print a protocol's error even if a report file cannot be written.
    let written = settings.reports.write(&report);
    if let Some(error) = facts.verdicts.error() {
        report::print_error(&error.details);
    }
    written?;

    if shutdown.reason() != Some(ShutdownReason::OutputClosed)
        && let Some(advice) = ending.advice(plan, outcome)
    {
        write_stderr(format_args!("\n{advice}"));
    }

    let lacks_verdict = settings.duration.is_some() && !outcome.is_complete;
    Ok(exit_code(has_failed, lacks_verdict, shutdown.reason().unwrap_or(ShutdownReason::TimeUp)))
}

/// The form of the summary that is printed at the end of a cluster's run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    /// A description of what happened, without a verdict, because the user was only experimenting.
    Account,
    /// The table of nodes and the summary, printed below the lines of `--brief`.
    Brief,
    /// The result lines for scripts, followed by the table of nodes and the summary, for a user who
    /// expected a dashboard but got the log.
    AfterLog,
    /// The normal result, in the output format that the user has chosen.
    Usual,
}

impl Ending {
    fn choose(plan: &ClusterPlan<'_>, has_failed: bool, shutdown: &Shutdown) -> Self {
        if plan.is_free_play && !has_failed {
            Self::Account
        } else if plan.session.is_brief {
            Self::Brief
        } else if plan.session.ends_with_summary(shutdown) {
            Self::AfterLog
        } else {
            Self::Usual
        }
    }

    fn print(self, session: &SessionPlan<'_>, report: &Report<'_>, length: Duration) {
        let with_table = || {
            format!("{}\n{}", node_table::text(&report.facts.node_rows()), report.summary(length))
        };
        match self {
            Self::Account => report::print_for_people(&report.account(length), session.record),
            Self::Brief => report::print_for_people(&with_table(), session.record),
            Self::AfterLog => {
                if !report::is_for_people(session.format) {
                    report::print(session.format, report, length, None);
                }
                report::print_after_log(&with_table(), session.record);
            }
            Self::Usual => report::print(session.format, report, length, session.record),
        }
    }

    /// Returns whether a user who reads standard error sees the run's summary, because it is
    /// printed either there or to the same terminal.
    fn reaches_stderr(self, session: &SessionPlan<'_>) -> bool {
        if report::is_for_people(session.format) {
            io::stderr().is_terminal()
        } else {
            self == Self::AfterLog
        }
    }

    /// Returns a suggestion for what to try after this run, if there is one.
    fn advice(self, plan: &ClusterPlan<'_>, outcome: &Outcome) -> Option<String> {
        let other = match (self, Sequel::of_demo(&plan.preset.name)) {
            (Self::Account | Self::Usual, _) => return None,
            (Self::AfterLog, _) => "Or add --brief to read just the main events.".to_owned(),
            (Self::Brief, Some(demo @ Sequel::Demo(_))) => {
                format!("Or read the next demo: {} --brief", demo.command())
            }
            (Self::Brief, _) => format!("Or pick another preset: {} preset list", shell::program()),
        };

        let without = if self == Self::Brief { " without --brief" } else { "" };
        let first = match plan.run_settings.duration {
            Some(duration) if !outcome.has_verdict && !outcome.is_waived => {
                format!(
                    "Next, let it run for {} to get a verdict, or in a terminal{without} to see \
                     the dashboard.",
                    format_duration(duration)
                )
            }
            _ => format!("Next, run it in a terminal{without} to see the dashboard."),
        };
        Some(format!("{first}\n{other}"))
    }
}

/// Returns the exit code of a run. `lacks_verdict` means that the user asked for a verdict, but
/// ended the run before it, or closed the pipe that it writes to.
fn exit_code(has_failed: bool, lacks_verdict: bool, reason: ShutdownReason) -> ExitCode {
    match reason {
        _ if has_failed => ExitCode::FAILURE,
        ShutdownReason::Signal | ShutdownReason::Quit | ShutdownReason::OutputClosed
            if lacks_verdict =>
        {
            ExitCode::from(INTERRUPTED)
        }
        _ => reason.exit_code(),
    }
}
