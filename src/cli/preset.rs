//! `rumormill preset`: lists, shows and checks presets.

use crate::error::CliError;
#[cfg(feature = "export")]
use crate::export::{self, ExportError, Target};
use crate::output::{align, wrap, write_document, write_stderr, write_stdout};
use rumormill_scenario::preset::gallery::{self, Choice};
use rumormill_scenario::preset::{BUILT_IN, DEFAULT, DEMOS, SUMMARIES};
use rumormill_scenario::values::{format_duration, shell};
use rumormill_scenario::{Preset, PresetError};
#[cfg(feature = "export")]
use std::path::{Path, PathBuf};
use std::process::ExitCode;

#[derive(Debug, clap::Subcommand)]
pub(super) enum PresetCommand {
    /// List the built-in presets
    #[command(after_help = "Examples:\n  rumormill preset list")]
    List,
    /// Print a preset's TOML, to use as a template for your own
    #[command(after_help = "Examples:\n  rumormill preset show ring-8\n  rumormill preset show \
                            partition-heal > mine.toml")]
    Show {
        /// A built-in preset or a preset file
        #[arg(value_name = "PRESET")]
        preset: String,
    },
    /// Check presets for errors, and exit with 2 if there are any
    #[command(after_help = "Examples:\n  rumormill preset check mine.toml\n  rumormill preset \
                            check presets/*.toml")]
    Check {
        /// Preset files or built-in presets
        #[arg(value_name = "PRESET", required = true)]
        presets: Vec<String>,
    },
    /// Export a preset to run in containers, or export its network for other programs
    #[cfg(feature = "export")]
    #[command(after_help = "\
Examples:
  Run the nodes with Docker Compose:
    rumormill preset export ring-8 --to compose --out ring
    cd ring && docker compose up
  Run them on Kubernetes; without --out, the manifests are printed:
    rumormill preset export ring-8 --to kubernetes --out k8s
    kubectl apply -f k8s
  Save the nodes, the links and their conditions; --to csv works too:
    rumormill preset export world --to graphml > world.graphml

The containers need Rumormill's image, which you build from the Dockerfile in its source code.")]
    Export {
        /// A built-in preset or a preset file
        #[arg(value_name = "PRESET")]
        preset: String,
        /// Which files to write
        #[arg(long, value_enum, value_name = "TARGET")]
        to: Target,
        /// Directory to write all files to, instead of printing the manifests or the network
        #[arg(long, value_name = "DIR")]
        out: Option<PathBuf>,
        /// Replace existing files
        #[arg(long, requires = "out")]
        force: bool,
    },
    /// Print the JSON schema of preset files, for editors
    #[command(after_help = "Examples:\n  rumormill preset schema > preset.schema.json")]
    Schema,
}

pub(super) const EXAMPLES: &str = "\
Examples:
  List the built-in presets:
    rumormill preset list
  Start your own from one of them:
    rumormill preset show partition-heal > mine.toml
  Find all its errors, with line and column:
    rumormill preset check mine.toml
  Get completion and checks in an editor:
    rumormill preset schema > preset.schema.json";

pub(super) fn run(command: &PresetCommand) -> Result<ExitCode, CliError> {
    match command {
        PresetCommand::List => match rumormill_ui::terminal::terminal_columns() {
            Some(columns) => write_stdout(&list_in_groups(columns)),
            None => write_stdout(&list()?),
        },
        PresetCommand::Show { preset } => write_document(&Preset::text(preset)?),
        PresetCommand::Check { presets } => return Ok(check(presets)),
        #[cfg(feature = "export")]
        PresetCommand::Export { preset, to, out, force } => {
            let preset = Preset::find(preset)?;
            print_remarks(&preset);
            export(&preset, *to, out.as_deref(), *force)?;
        }
        PresetCommand::Schema => {
            write_stdout(&format!("{:#}\n", rumormill_scenario::preset::schema()))
        }
    }
    Ok(ExitCode::SUCCESS)
}

#[cfg(feature = "export")]
fn export(
    preset: &Preset,
    target: Target,
    out: Option<&Path>,
    force: bool,
) -> Result<(), ExportError> {
    let files = export::files(preset, target)?;
    let is_network = matches!(target, Target::Graphml | Target::Csv);
    match out {
        Some(directory) => {
            export::write(&files, directory, force)?;
            let count = if files.len() == 1 {
                "a file".to_owned()
            } else {
                format!("{} files", files.len())
            };
            write_stderr(format_args!("wrote {count} to {}", directory.display()));
        }
        None if is_network => {
            for text in files.values() {
                write_document(text);
            }
        }
        None => write_document(&export::manifests(&files)),
    }
    if let Some(notice) = export::growth_notice(preset, target) {
        write_stderr(format_args!("{notice}"));
    }
    let omitted = export::omitted(preset, is_network);
    if !omitted.is_empty() {
        write_stderr(format_args!("not part of the files: {}", omitted.join(", ")));
    }

    let steps = match out {
        Some(directory) => export::next_steps(preset, target, directory),
        None => export::needs_of_printed(preset, target),
    };
    if let Some(steps) = steps {
        write_stderr(format_args!("\n{steps}"));
    }
    Ok(())
}

/// Lists the presets and lessons in the picker's groups, wrapped to a terminal of this width.
fn list_in_groups(columns: usize) -> String {
    const NAME: usize = 21;
    const MIN_SUMMARY: usize = 15;

    // A terminal that doesn't know its size reports 0 columns. Don't wrap in that case.
    let columns = if columns == 0 { usize::MAX } else { columns };
    let mut lines = Vec::new();
    for group in gallery::groups() {
        lines.push(group.title.to_owned());
        for choice in group.choices {
            let remark = if choice == Choice::Preset(DEFAULT) { " (the default)" } else { "" };
            let summary = format!("{}{remark}", choice.summary().unwrap_or_default());
            let mut name = format!("  {}", choice.name());
            for line in wrap(&summary, columns.saturating_sub(NAME).max(MIN_SUMMARY)) {
                lines.push(format!("{:NAME$}{line}", std::mem::take(&mut name)));
            }
        }
        lines.push(String::new());
    }

    let advice = "Run `rumormill` to pick one, or start it with `rumormill cluster NAME` or \
                  `rumormill lesson NUMBER`.";
    lines.extend(wrap(&shell::runnable(advice), columns));
    lines.join("\n") + "\n"
}

/// Lists the built-in presets as a plain table, whose layout scripts depend on.
fn list() -> Result<String, PresetError> {
    let mut rows = vec![["NAME", "NODES", "ENGINE", "SHOWS"].map(str::to_owned).to_vec()];
    for ((name, _), summary) in BUILT_IN.iter().zip(SUMMARIES) {
        let preset = Preset::find(name)?;
        let summary = if *name == DEFAULT {
            format!("{summary} (the default)")
        } else {
            (*summary).to_owned()
        };
        let summary = if DEMOS.iter().any(|(demo, _)| demo == name) {
            format!("Demo: {summary}")
        } else {
            summary
        };
        rows.push(vec![
            (*name).to_owned(),
            preset.nodes.count.to_string(),
            preset.engine.into_str().to_owned(),
            summary,
        ]);
    }
    Ok(align(&rows, |column| column == 1))
}

/// Prints how the columns of a preset's network file were interpreted, and the preset's warnings.
pub(super) fn print_remarks(preset: &Preset) {
    if let Some(file) = preset.topology.file() {
        let name = file.without_directory();
        for column in file.columns() {
            write_stderr(format_args!("{}: {column}", name.path().display()));
        }
    }
    for warning in &preset.warnings {
        write_stderr(format_args!("{warning}\n"));
    }
}

/// Rejects a preset whose timeline opens a view that the dashboard doesn't have.
pub(super) fn check_story(preset: &Preset) -> Result<(), String> {
    let names = rumormill_ui::view_names();
    let view = preset
        .scenes()
        .filter_map(|scene| scene.view.as_deref())
        .find(|view| names.clone().all(|name| name != *view));
    let Some(view) = view else { return Ok(()) };
    let names = names.collect::<Vec<_>>().join(", ");
    Err(format!(
        "the timeline opens the view {view:?}, which the dashboard does not have: choose one of \
         {names}"
    ))
}

/// Prints a line for each valid preset, and all errors of the others.
fn check(presets: &[String]) -> ExitCode {
    let mut valid = true;
    for name in presets {
        let found = Preset::find(name).map_err(|error| error.to_string());
        match found.and_then(|preset| check_story(&preset).map(|()| preset)) {
            Ok(preset) => {
                write_stdout(&format!("ok: {name}: {}\n", summary(&preset)));
                print_remarks(&preset);
                if let Some(reason) = preset.rejected_by(preset.engine) {
                    write_stderr(format_args!("warning: {reason}\n"));
                }
            }
            Err(error) => {
                valid = false;
                write_stderr(format_args!("error: {error}\n"));
            }
        }
    }
    if valid { ExitCode::SUCCESS } else { ExitCode::from(2) }
}

/// Summarizes a preset in one line: its title, the number of nodes and links, and so on.
fn summary(preset: &Preset) -> String {
    let count = |number: usize, one, many| {
        (number > 0).then(|| format!("{number} {}", if number == 1 { one } else { many }))
    };
    let parts = [
        Some(format!("{} nodes", preset.nodes.count)),
        count(preset.edges().len(), "link", "links"),
        Some(preset.engine.into_str().to_owned()),
        preset.duration.map(format_duration),
        count(preset.timeline.len(), "timeline entry", "timeline entries"),
        count(preset.manual.len(), "manual entry", "manual entries"),
        count(preset.adversaries.len(), "adversary", "adversaries"),
        count(preset.expectations.len(), "expectation", "expectations"),
    ];
    format!("{}: {}", preset.title, parts.into_iter().flatten().collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn list_has_every_preset_and_marks_the_demos_and_the_default() {
        let list = list().unwrap();
        assert_eq!(list.lines().count(), 1 + BUILT_IN.len());
        assert!(list.contains("ring-8") && list.contains("in a ring. (the default)"), "{list}");
        assert_eq!(list.lines().filter(|line| line.contains("Demo: ")).count(), 13);
        let columns: Vec<_> =
            list.lines().map(|line| line.find("simulation").or(line.find("sockets"))).collect();
        assert!(columns[1..].iter().all(|column| *column == columns[1]), "{list}");
    }

    #[test]
    fn list_for_a_terminal_has_every_preset_within_its_width() {
        for columns in [40, 80, 130] {
            let list = list_in_groups(columns);
            assert_eq!(list.lines().find(|line| line.len() > columns), None);
            for (name, _) in BUILT_IN {
                assert!(list.contains(&format!("\n  {name} ")), "{list}");
            }
        }
    }

    #[test]
    fn summary_counts_links_and_expectations() {
        let summary = summary(&Preset::find("partition-heal").unwrap());
        assert_eq!(
            summary,
            "Partition and heal: 12 nodes, 24 links, simulation, 3m, 1 timeline entry, 5 \
             expectations"
        );
    }

    #[cfg(feature = "export")]
    #[test]
    fn network_of_a_large_preset_is_one_file() {
        let preset = Preset::find("thousand").unwrap();
        for (target, name) in [(Target::Graphml, "thousand.graphml"), (Target::Csv, "thousand.csv")]
        {
            let files = export::files(&preset, target).unwrap();
            let network =
                rumormill_scenario::topology::formats::Network::parse(name, &files[name]).unwrap();
            assert_eq!((files.len(), network.nodes.len()), (1, 1_000));
            assert_eq!(
                network.links.iter().map(|link| link.ends).collect::<Vec<_>>(),
                preset.edges()
            );
        }
        let omitted = export::omitted(&preset, true);
        assert!(
            omitted.contains(&"expectations") && !omitted.contains(&"link conditions"),
            "{omitted:?}"
        );
    }
}
