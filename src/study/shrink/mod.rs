//! `cluster --shrink`: finds a seed that fails, and saves a preset with few faults that fails in
//! the same way.
//!
//! `case` says what may be removed without changing what the failure means, and `search` makes the
//! runs.

mod case;
mod search;

use crate::error::CliError;
use crate::output::progress::replace_line;
use crate::output::{is_stdout_closed, write_stderr, write_stdout};
use crate::protocol_program::Protocols;
use crate::session::cluster::INTERRUPTED;
use case::Case;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{Plan, TimelineEntry};
use rumormill_scenario::report::NOTHING_CHECKED;
use rumormill_scenario::run::{save_as_new, shrink};
use rumormill_scenario::state::model::RunFailure;
use rumormill_scenario::values::format::plural;
use rumormill_scenario::values::{format_duration, shell};
use search::{Replay, Search};
use std::num::NonZeroUsize;
use std::ops::{ControlFlow, Range};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The maximum number of runs that shrinking may take. It isn't a time limit, so that the result
/// does not depend on the machine.
const RUN_BUDGET: u64 = 3_000;
/// The rounds of seeds that are tried for a smaller preset, as offsets from its own seed.
const SEEDS: [Range<u64>; 3] = [0..2, 2..8, 8..24];
/// The text between a shrunk preset's original title and its number of faults.
const SHRUNK: &str = " (shrunk to ";
const NOT_DETERMINISTIC: &str = "The program isn't deterministic: look for a clock, unseeded \
                                 random numbers, or state outside the program";

/// The settings for `cluster --shrink`, which minimizes a failing run. The arguments of
/// `rumormill cluster` with the same names describe most fields.
pub(crate) struct Shrink<'a> {
    pub preset: &'a Preset,
    pub seeds: &'a [u64],
    pub duration: Option<Duration>,
    pub jobs: Option<NonZeroUsize>,
    pub protocols: &'a Protocols,
    /// The command that tries the same seeds without shrinking.
    pub search_command: String,
}

/// Why the search for a smaller preset has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Minimal,
    NeedsRandomFaults,
    /// The failure disappears when the faults get fixed times.
    NeedsWholePreset,
    BudgetUsedUp,
    Interrupted,
}

impl Shrink<'_> {
    /// Shrinks the run with the first of the seeds that fails.
    pub(crate) fn run(&self, cancelled: &AtomicBool) -> Result<ExitCode, CliError> {
        let mut search = Search {
            protocols: self.protocols,
            cancelled,
            jobs: self.jobs,
            runs: 0,
            unchecked: 0,
            pending: 0,
        };
        let Some(first) = self.find_failure(&mut search)? else {
            return Ok(report_no_failure(&search));
        };
        let original = self.preset.with_seed(first.preset.seed)?;
        print_first_failure(&first, &original);
        if is_stdout_closed() {
            cancelled.store(true, Ordering::Release);
        }

        let began = Instant::now();
        search.runs = 0;
        let (smallest, end) = if !first.has_fixed_faults() {
            (first.clone(), End::NeedsWholePreset)
        } else if search.needs_random_faults(self.preset, self.duration, &first)? {
            (first.clone(), End::NeedsRandomFaults)
        } else {
            let longest = self.duration.unwrap_or_else(|| Plan::new(&original).default_duration());
            minimize(&mut search, &first, longest)?
        };

        let text = self.text_of(&smallest);
        let replay = search.replay(&smallest, &text)?;
        if replay == Replay::Passes {
            write_stdout(&format!(
                "No preset was saved, because the failure doesn't repeat with the same seed. \
                 {NOT_DETERMINISTIC}\n"
            ));
            return Ok(ExitCode::FAILURE);
        }
        let path = self.save(&text)?;

        let conclusion = conclusion(&smallest, end, &replay);
        if end == End::NeedsWholePreset {
            write_stdout(&format!("The preset was saved whole, with this seed. {conclusion}\n"));
        } else {
            let took = format_duration(Duration::from_secs(began.elapsed().as_secs().max(1)));
            let runs = plural(search.runs, "run", "runs");
            write_stdout(&format!(
                "shrunk from {} to {}, which took {runs} and {took}. {conclusion}\n",
                first.size(),
                smallest.size()
            ));
            print_case(&smallest);
        }
        self.print_next_steps(&path);
        Ok(ExitCode::FAILURE)
    }

    /// Runs the seeds in order until one fails in any way.
    fn find_failure(&self, search: &mut Search<'_>) -> Result<Option<Case>, CliError> {
        let progress = |runs| {
            replace_line(&format!("looking for a failure: {runs} of {} seeds", self.seeds.len()))
        };
        let seeds = self.seeds.iter().copied();
        let found = search.first_failing(self.preset, self.duration, seeds, |_| true, progress);
        replace_line("");
        self.protocols.print_warnings();
        found
    }

    /// Saves a shrunk preset in the current directory. If that fails, the text is printed instead,
    /// so that the search isn't lost.
    fn save(&self, text: &str) -> Result<PathBuf, CliError> {
        let name = format!("{}-shrunk", self.preset.name.trim_end_matches("-shrunk"));
        save_as_new(Path::new(""), &name, text).map_err(|error| {
            write_stderr(format_args!("{text}"));
            CliError::Runtime(error)
        })
    }

    /// Returns the TOML text of the preset file that is saved for a failing case.
    fn text_of(&self, case: &Case) -> String {
        let title = case
            .preset
            .title
            .rsplit_once(SHRUNK)
            .map_or(case.preset.title.as_str(), |(title, _)| title);
        let saved = Preset {
            title: if case.has_fixed_faults() {
                format!("{title}{SHRUNK}{})", case.faults())
            } else {
                title.to_owned()
            },
            about: format!("This run fails: {}", case.failure.text),
            needs_protocol: self
                .protocols
                .name()
                .map(str::to_owned)
                .or_else(|| case.preset.needs_protocol.clone()),
            ..case.preset.clone()
        };
        saved.to_toml()
    }

    fn print_next_steps(&self, saved: &Path) {
        write_stdout(&format!(
            "Almost any change shifts the timing, so a pass of the shrunk preset doesn't prove a \
             fix. Repeat the whole search:\n  {}\n",
            self.search_command
        ));
        let path = saved.to_string_lossy();
        let command = format!(
            "{} cluster {}{}",
            shell::program(),
            shell::quote(&path),
            self.protocols.arguments()
        );
        write_stdout(&format!("To play it:\n  {command}\n"));
    }
}

fn print_case(case: &Case) {
    for entry in &case.preset.timeline {
        write_stdout(&format!("  {}\n", describe(entry)));
    }
    write_stdout(&format!("  {}\n", case.failure.text));
    write_stdout(&format!(
        "It uses seed {}. Any loss, jitter or reordering on its links is unchanged.\n",
        case.preset.seed
    ));
}

/// Announces the failure that is to be shrunk. `original` is the user's preset with its seed.
fn print_first_failure(case: &Case, original: &Preset) {
    let after =
        if case.has_fixed_faults() { format!(" after {}", case.faults()) } else { String::new() };
    write_stdout(&format!("seed {} fails{after}: {}\n", original.seed, case.failure.text));

    let drawn = original.draws.drawn();
    if !drawn.is_empty() {
        write_stdout(&format!("  drawn: {}\n", drawn.join(", ")));
    }
}

fn report_no_failure(search: &Search<'_>) -> ExitCode {
    if search.is_cancelled() {
        return ExitCode::from(INTERRUPTED);
    }
    write_stdout(&format!(
        "{} without a failure, so there is nothing to shrink\n",
        plural(search.runs, "run", "runs")
    ));
    if search.unchecked > 0 {
        write_stderr(format_args!("warning: in {} of them, {NOTHING_CHECKED}", search.unchecked));
    }
    if search.pending > 0 {
        write_stderr(format_args!(
            "{} of them were too short for a verdict, or not judged",
            search.pending
        ));
    }
    ExitCode::SUCCESS
}

/// Searches for the smallest case that repeats the failure of `first`, and also returns why the
/// search ended. No case runs for more than `longest`.
fn minimize(
    search: &mut Search<'_>,
    first: &Case,
    longest: Duration,
) -> Result<(Case, End), CliError> {
    let mut size = first.size();
    let mut error = None;

    // Tries a candidate with some seeds. It continues with the failing case if there is one, and
    // breaks to end the whole search.
    let try_case = |case: &Case, seed_offsets: Range<u64>| {
        if search.runs >= RUN_BUDGET || search.is_cancelled() {
            return ControlFlow::Break(());
        }
        let Ok(preset) = case.as_saved() else { return ControlFlow::Continue(None) };

        let seeds = seed_offsets.map(|offset| preset.seed.wrapping_add(offset));
        let is_same_failure = |failure: &RunFailure| case.is_repeated_by(failure);
        let progress =
            |runs| replace_line(&format!("shrinking: {size}; {runs} of at most {RUN_BUDGET} runs"));
        match search.first_failing(&preset, None, seeds, is_same_failure, progress) {
            Ok(None) => ControlFlow::Continue(None),
            Ok(Some(found)) => {
                size = found.size();
                // Keep the original required faults. In this run all faults were scripted, so it
                // would require them all.
                let required_faults = case.required_faults.clone();
                ControlFlow::Continue(Some(Case { required_faults, ..found }))
            }
            Err(failed) => {
                error = Some(failed);
                ControlFlow::Break(())
            }
        }
    };
    let (smallest, is_minimal) =
        shrink(first.clone(), &SEEDS, |case| case.smaller(longest), try_case);
    replace_line("");

    match error {
        Some(error) => Err(error),
        None if search.is_cancelled() => Ok((smallest, End::Interrupted)),
        None if is_minimal => Ok((smallest, End::Minimal)),
        None => Ok((smallest, End::BudgetUsedUp)),
    }
}

/// Returns a sentence that says whether the shrunk case is minimal, and how far it can be trusted.
fn conclusion(case: &Case, end: End, replay: &Replay) -> String {
    let scripted = (case.preset.timeline.len() - case.optional().len()) as u64;
    let text = match (replay, end) {
        (Replay::Varies, _) => {
            return format!(
                "Warning: two replays of it fail, but they differ. {NOT_DETERMINISTIC}"
            );
        }
        (Replay::Interrupted, _) | (_, End::Interrupted) => {
            "It was interrupted, so a smaller preset may exist"
        }
        (_, End::NeedsWholePreset) if case.failure.is_of_plan() => {
            "Its faults can't be removed one by one, because the failure is one that never began"
        }
        (_, End::NeedsWholePreset) if case.has_manual_faults() => {
            "Its faults can't be removed one by one, because the failure needs them to be manual"
        }
        (_, End::NeedsWholePreset) => {
            "Its faults can't be removed one by one, because it passes once they have fixed times"
        }
        (_, End::NeedsRandomFaults) => {
            "It keeps all faults, because without the random ones, runs that meet the expectation \
             would miss it too"
        }
        (_, End::BudgetUsedUp) if case.failure.is_of_protocol() => {
            "The budget of runs is used up, so a smaller preset may exist: shrink the saved one \
             again"
        }
        (_, End::BudgetUsedUp) => "The budget of runs is used up, so a smaller preset may exist",
        (_, End::Minimal) if case.preset.timeline.is_empty() => {
            "It is minimal: it fails without any fault"
        }
        (_, End::Minimal) if scripted > 0 => {
            let kept = plural(scripted, "scripted fault", "scripted faults");
            return format!(
                "It keeps {kept}, on which the expectation may depend, and no random one that \
                 isn't needed"
            );
        }
        (_, End::Minimal) => {
            return format!(
                "It is minimal: with any one fault removed, none of {} seeds fails in this way",
                SEEDS[SEEDS.len() - 1].end
            );
        }
    };
    text.to_owned()
}

/// Formats a timeline entry, as in `at 2s 150ms: kill n1 for 1s`.
fn describe(TimelineEntry { at, fault }: &TimelineEntry) -> String {
    let duration = fault
        .duration
        .map(|duration| format!(" for {}", format_duration(duration)))
        .unwrap_or_default();
    format!("at {}: {}{duration}", format_duration(*at), fault.kind)
}
