//! `rumormill sweep`: runs a preset with many settings and seeds, and writes a row for each run.

use super::overridden::refuse_change;
use super::preset::print_remarks;
use crate::config::values;
use crate::error::CliError;
use crate::output::file_kind::{self, ExpectedFile, FileKind};
use crate::output::guard::Files;
use crate::output::result_file::{Force, ResultFile};
use crate::output::write_stderr;
use crate::protocol_program::{ProgramArguments, Protocols};
use crate::session::cluster::INTERRUPTED;
use crate::session::signals;
use crate::shutdown::{Shutdown, ShutdownReason};
use crate::study::design::{Shard, Study};
use crate::study::results;
use crate::study::seed_list::Seeds;
use crate::study::sweep::Sweep;
use crate::study::vary::Vary;
use rumormill_node::proto::ProtocolFactories;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::preset_change;
use rumormill_scenario::values::shell;
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct SweepArguments {
    /// Name of a built-in preset (see `rumormill preset list`), or path of a preset file
    #[arg(value_name = "PRESET")]
    preset: String,
    /// Values of a key of the preset: a list such as links.latency=50ms,200ms, or a range such as
    /// links.latency=50ms..200ms/4 for four values. Repeat it for more keys: all combinations run
    ///
    /// A range without a count, such as relay.fan_out=0..8, takes every step. Quote values that
    /// contain commas: 'nodes.mining.nodes="n0, n4","n2"'
    #[arg(long, value_name = "KEY=VALUES")]
    vary: Vec<Vary>,
    /// Run each setting once for each seed, such as 1..20 or 1,5,9 [default: the preset's seed]
    #[arg(long, value_name = "SEEDS")]
    seeds: Option<Seeds>,
    /// Change a value of the preset for all runs, such as duration=10m; can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = preset_change)]
    set: Vec<String>,
    #[command(flatten)]
    programs: ProgramArguments,

    /// File for the results, with one row per run. Runs that it already contains are skipped
    ///
    /// Each row has the varied values, followed by the fields and figures of the run's report. An
    /// empty cell wasn't measured, and the verdict "crashed" means that Rumormill itself failed. To
    /// repeat a run, give `rumormill cluster` the row's seed, and a separate --set for each
    /// assignment in the row's "set" column.
    ///
    /// With --protocol, the protocol's own figures have columns too. A value that the protocol
    /// sets gets columns only if the first run sets it or an expectation names it.
    ///
    /// Text that a spreadsheet would take for a formula gets a leading apostrophe. If you save the
    /// file from a spreadsheet, leave out thousands separators, because 1,000 is ambiguous
    #[arg(long, value_name = "FILE", default_value = "runs.csv")]
    out: PathBuf,
    /// Write an HTML report that says what the varied keys changed, with a chart for each figure
    /// that moved
    ///
    /// Settings are compared seed by seed, with a paired t-test and Bonferroni's correction. If a
    /// key changes nothing, about 5% of sweeps at most still report an effect. Once a key has a
    /// clear effect, the other figures are tested less strictly, so a few charts may show chance.
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    #[command(flatten)]
    force: Force,
    /// Run only one part of the sweep, such as 3/16. Give each machine a different part and its own
    /// --out
    #[arg(long, value_name = "I/N", default_value = "1/1", hide_default_value = true)]
    shard: Shard,
    /// Number of runs to do in parallel [default: one for each core]
    #[arg(long, value_name = "N", value_parser = values::jobs)]
    jobs: Option<NonZeroUsize>,
    /// Print the manifests of a Job that runs the sweep, instead of running it
    ///
    /// The Job carries only the preset, its network file and a protocol's scripts from the current
    /// directory, up to 1 MB in all, so install anything else in the image. On a single machine,
    /// you can change the access mode of the Job's volume to ReadWriteOnce
    #[cfg(feature = "export")]
    #[arg(
        long,
        value_enum,
        value_name = "TARGET",
        conflicts_with_all = ["out", "report", "shard", "jobs", "protocol_debug"]
    )]
    to: Option<Target>,
    /// Number of pods to divide the sweep among
    #[cfg(feature = "export")]
    #[arg(
        long,
        value_name = "N",
        requires = "to",
        default_value = "8",
        value_parser = clap::value_parser!(u32).range(1..=10_000)
    )]
    pods: u32,
}

impl SweepArguments {
    fn page(&self) -> Option<ResultFile<'_>> {
        let path = self.report.as_deref()?;
        Some(ResultFile { option: "--report", path, kind: FileKind::Page, force: self.force })
    }
}

#[cfg(feature = "export")]
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Target {
    Kubernetes,
}

const EXAMPLES: &str = "\
Examples:
  Do 40 runs, and write a row for each:
    rumormill sweep mesh-16 --vary relay.fan_out=0,4 --seeds 1..20
  Try four values in a range:
    rumormill sweep mine.toml --vary links.latency=50ms..200ms/4
  Write a report with curves:
    rumormill sweep mine.toml --seeds 1..100 --report sweep.html
  Do the third of 16 parts:
    rumormill sweep mine.toml --seeds 1..100 --shard 3/16 --out 3.csv
  Make a Job with a pod for each part:
    rumormill sweep mine.toml --seeds 1..100 --to kubernetes > job.yaml

To continue after an interruption, run the same command again.

Exit codes:
  0    all runs are complete
  1    a run failed, or a runtime error
  2    a value is invalid, or the file has results of another sweep or of other code
  130  the sweep was interrupted, or a protocol's program was killed: the complete runs are in \
       the file";

/// Returns the first line of a warning, by which duplicates are recognized. The rest differs from
/// setting to setting, and one example is enough.
fn gist(warning: &str) -> Option<&str> {
    warning.lines().next()
}

/// Replaces a sweep's error with a clearer one if the preset is another kind of file, or if `--set`
/// has values that were meant for `--vary`.
fn explain(arguments: &SweepArguments, error: CliError) -> CliError {
    let preset = &arguments.preset;
    if Preset::find_with(preset, &[]).is_err() {
        let mixup = file_kind::explain(Path::new(preset), ExpectedFile::Preset);
        return mixup.map_or(error, |mixup| CliError::Usage(format!("PRESET: {preset}: {mixup}")));
    }

    for change in &arguments.set {
        let typed = change.replacen(" = ", "=", 1).replace('"', "");
        let Ok(vary) = typed.parse::<Vary>() else { continue };
        let is_valid = Preset::find_with(preset, std::slice::from_ref(change)).is_ok();
        if vary.values.len() > 1 && !is_valid && Study::new(preset, &[], &[vary], None).is_ok() {
            return CliError::Usage(format!(
                "--set takes one value. To try several, use --vary {}",
                shell::quote(&typed)
            ));
        }
    }
    error
}

pub(super) fn run(
    arguments: &SweepArguments,
    protocols: ProtocolFactories,
    shutdown: &Shutdown,
) -> Result<ExitCode, CliError> {
    check_varied_changes(arguments)?;
    let SweepArguments { preset, out, shard, jobs, .. } = arguments;
    let mut study = Study::new(preset, &arguments.set, &arguments.vary, arguments.seeds.clone())
        .map_err(|error| explain(arguments, error))?;
    // Each setting has the seed of the preset, or that of `--set`.
    if study.settings.iter().any(|setting| !study.seeds.all().contains(&setting.preset.seed)) {
        refuse_change(&arguments.set, "seed", "--seeds")?;
    }
    print_warnings(&study);

    #[cfg(feature = "export")]
    if let Some(Target::Kubernetes) = arguments.to {
        Protocols::new(protocols, &arguments.programs, shutdown).check_needs(&study.base)?;
        return print_job(arguments, &study);
    }

    check_files(arguments, &study)?;
    signals::listen(shutdown.clone())?;
    let protocols = Protocols::new(protocols, &arguments.programs, shutdown);
    let are_protocols_ready = study.add_protocols(&protocols, &shutdown.flag)?;
    if !are_protocols_ready || shutdown.is_triggered() {
        return Ok(ExitCode::from(INTERRUPTED));
    }

    // A sweep that continues an existing file keeps that file's columns.
    if let Some((header, first_row)) = results::peek(out) {
        study.adopt_columns(header, &first_row);
    }

    let command_line: Vec<_> =
        std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    let sweep = Sweep {
        study: &study,
        preset,
        out,
        page: arguments.page(),
        shard: *shard,
        jobs: *jobs,
        command_line: &command_line,
    };
    let end = sweep.run(&protocols, &shutdown.flag)?;

    let was_interrupted =
        matches!(shutdown.reason(), Some(ShutdownReason::Signal)) && !end.is_complete;
    Ok(if was_interrupted || end.was_cut_short {
        ExitCode::from(INTERRUPTED)
    } else if end.has_failed || !end.is_complete {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}

/// Prints the remarks on each of a study's network files, any other warnings about its settings,
/// and the expectations that some settings skip.
fn print_warnings(study: &Study) {
    let presets = study.presets_by_network();
    for preset in &presets {
        print_remarks(preset);
    }

    let mut printed: BTreeSet<_> =
        presets.iter().flat_map(|preset| &preset.warnings).map(|warning| gist(warning)).collect();
    for warning in study.settings.iter().flat_map(|setting| &setting.preset.warnings) {
        if printed.insert(gist(warning)) {
            write_stderr(format_args!("{warning}\n"));
        }
    }

    for sentence in study.skipped_expectations() {
        write_stderr(format_args!("{sentence}"));
    }
}

/// Refuses a `--set` whose key is also varied, because no run would use its value.
fn check_varied_changes(arguments: &SweepArguments) -> Result<(), CliError> {
    // Stored results open only with the command that wrote them.
    if results::peek(&arguments.out).is_some() {
        return Ok(());
    }

    for Vary { key, .. } in &arguments.vary {
        if arguments.set.iter().any(|change| change.starts_with(&format!("{key} = "))) {
            return Err(CliError::Usage(format!(
                "--set: `{key}` has no effect, because --vary overrides it. Omit this --set"
            )));
        }
    }
    Ok(())
}

/// Checks that the sweep's output files wouldn't destroy its inputs, or any other file.
fn check_files(arguments: &SweepArguments, study: &Study) -> Result<(), CliError> {
    let presets = study.presets_by_network();
    let mut files = Files::default().reads(arguments.programs.files());
    for preset in &presets {
        files = files.reads_preset(&arguments.preset, preset);
    }
    files.writes("--out", Some(&arguments.out)).replaces(arguments.page()).check(arguments.force)
}

#[cfg(feature = "export")]
fn print_job(arguments: &SweepArguments, study: &Study) -> Result<ExitCode, CliError> {
    let text = Preset::text(&arguments.preset)?;
    if let Some(vary) = arguments.vary.iter().find(|vary| vary.key == "topology.file") {
        return Err(CliError::Usage(format!(
            "--vary {}: the Job has one network. Use --shard on each machine",
            vary.text
        )));
    }
    let vary = arguments.vary.iter().flat_map(|vary| ["--vary".to_owned(), vary.text.clone()]);
    let set = arguments.set.iter().flat_map(|set| ["--set".to_owned(), set.clone()]);
    let seeds = ["--seeds".to_owned(), study.seeds.to_string()];
    let protocols = arguments
        .programs
        .commands()
        .flat_map(|command| ["--protocol".to_owned(), command.to_owned()]);
    let options = vary.chain(set).chain(seeds).chain(protocols).collect();

    let has_programs = !arguments.programs.protocol.is_empty();
    let files = has_programs
        .then(|| crate::export::ProgramFiles::read(&arguments.programs.source_files()))
        .transpose()?;
    let manifests =
        crate::export::job_manifests(&study.base, &text, options, arguments.pods, files.as_ref())?;
    if let Some(files) = &files {
        write_stderr(format_args!("{}", files.notice()));
    }
    crate::output::write_document(&manifests.text);
    if manifests.is_large {
        crate::output::write_stderr(format_args!(
            "the Job is too large for a plain `kubectl apply`: add --server-side"
        ));
    }
    let pod = manifests.results_pod;
    write_stderr(format_args!(
        "once the Job has ended, get its results with\n  kubectl exec {pod} -- sh -c 'cat \
         runs-*.csv' > sweep.csv"
    ));
    Ok(ExitCode::SUCCESS)
}
