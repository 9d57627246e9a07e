//! `rumormill lesson`: plays the lessons of the documentation. Their pages are the only source of
//! the texts and commands.

use super::overridden::refuse_change;
use crate::error::CliError;
use crate::output::{wrap, write_stdout};
use crate::own_path::own_path;
use crate::session::display::configured_options;
use crate::session::{self, signals};
use crate::shutdown::{Shutdown, ShutdownReason};
use crate::study::compare::{Column, figures_side_by_side};
use rumormill_scenario::preset::lessons::{self, Lesson, plain};
use rumormill_scenario::preset::preset_change;
use rumormill_scenario::values::shell;
use rumormill_ui::terminal::Blocking;
use rumormill_ui::{Switching, ThemeName};
use std::io::{self, BufRead as _, IsTerminal, Write as _};
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct LessonArguments {
    /// The lesson to take. Omit it to list them all
    #[arg(value_name = "LESSON", value_parser = number, allow_negative_numbers = true)]
    lesson: Option<usize>,
    /// Just compute the numbers, skipping the prediction and the dashboard
    #[arg(long)]
    headless: bool,
    /// Colors of the dashboard: default (asks the terminal), dark, light, high-contrast,
    /// color-blind or mono
    #[arg(long, value_name = "NAME")]
    theme: Option<ThemeName>,
    /// Try another setting in the second run, such as links.latency=200ms; can be repeated
    #[arg(long, value_name = "KEY=VALUE", requires = "lesson", value_parser = checked_change)]
    set: Vec<String>,
    /// Only show the dashboard. The lesson runs it in a child process, so that a signal ends the
    /// lesson itself as usual
    #[arg(long, hide = true, requires = "lesson")]
    dashboard: bool,
    /// What that dashboard shows beside the answer
    #[arg(long, hide = true, requires = "dashboard", value_name = "TEXT")]
    prediction: Option<String>,
}

fn number(text: &str) -> Result<usize, String> {
    text.parse().map_err(|_| {
        format!("choose a number from 0 to {}. `rumormill lesson` lists them", lessons::ALL.len())
    })
}

fn checked_change(text: &str) -> Result<String, String> {
    preset_change(text).map(|_| text.to_owned())
}

/// The maximum width of a lesson's text, in columns. Longer lines are hard to read.
const COLUMNS: usize = 100;

const EXAMPLES: &str = "\
Examples:
  List the lessons:
    rumormill lesson
  Make a prediction, watch both runs, and get the answer:
    rumormill lesson 6
  Repeat an experiment with a setting of your own:
    rumormill lesson 2 --set links.latency=200ms

A lesson takes a few minutes. Lesson 0 explains what a block is.";

pub(super) fn run(arguments: &LessonArguments, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    let Some(number) = arguments.lesson else {
        print_list();
        return Ok(ExitCode::SUCCESS);
    };
    let unknown = || {
        CliError::Usage(format!("there is no lesson {number}: choose 0 to {}", lessons::ALL.len()))
    };
    let lesson = Lesson::find(number).ok_or_else(unknown)?;
    let overrides: Vec<&str> = arguments.set.iter().flat_map(|change| ["--set", change]).collect();
    // Prepare the runs first, so that an invalid `--set` is reported before the user makes a
    // prediction.
    let mut runs = lesson.runs(&arguments.set)?;
    if arguments.dashboard {
        runs.prediction = arguments.prediction.clone().unwrap_or_default();
        signals::listen(shutdown.clone())?;
        // Don't offer to switch to another preset, because the lesson continues in the parent
        // process.
        let options = configured_options(arguments.theme)?;
        return session::lesson::show(runs, options, Switching::Unsupported, &shutdown)
            .map(ShutdownReason::exit_code);
    }

    if lesson.commands.iter().any(|command| lessons::words(command).any(|word| word == "--seeds")) {
        let changes: Vec<_> = arguments.set.iter().flat_map(|set| preset_change(set)).collect();
        refuse_change(&changes, "seed", "the lesson's own --seeds")?;
    }

    let title = lesson.title;
    let introduction = text(lesson.introduction, "");
    let question = if overrides.is_empty() {
        text(lesson.question, "")
    } else {
        format!("What changes with {}?", runs.change)
    };
    write_stdout(&format!("Lesson {number}: {title}\n\n{introduction}\n\n{question}\n\n"));

    let mut prediction = String::new();
    if !arguments.headless && io::stdin().is_terminal() && io::stdout().is_terminal() {
        write_stdout(&prompt(lesson.hint, columns()));
        Blocking(io::stdin().lock()).read_line(&mut prediction).map_err(cannot_play)?;
        show_dashboard(number, &overrides, arguments.theme, &prediction).map_err(cannot_play)?;
    }

    let directory = tempfile::tempdir().map_err(cannot_play)?;
    run_commands(&lesson, &overrides, directory.path())?;

    match prediction.trim() {
        "" => write_stdout("\n"),
        prediction => write_stdout(&format!("\nYou predicted: {prediction}\n\n")),
    }
    // The answer is about the lesson's own setting, so it doesn't apply to the user's.
    if overrides.is_empty() {
        print_answer(&lesson, number);
    }
    if let Some(sequel) = runs.sequel {
        write_stdout(&format!(
            "\nNext lesson: {}\n\n    {}\n",
            sequel.summary().unwrap_or_default(),
            sequel.command()
        ));
    }
    Ok(ExitCode::SUCCESS)
}

fn print_list() {
    let mut entries = Vec::new();
    for (number, page) in lessons::numbered() {
        if let Some(lesson) = Lesson::parse(page) {
            let question = text(lesson.question, "    ");
            entries.push(format!("{number:>2}  {}\n{question}\n", lesson.title));
        }
    }
    let list = entries.join("\n");
    write_stdout(&format!("{list}\n`{} lesson 0` plays the first one.\n", shell::program()));
}

/// Shows a lesson's dashboard in a child process, and waits until the user leaves it. `overrides`
/// are the user's `--set` arguments.
fn show_dashboard(
    number: usize,
    overrides: &[&str],
    theme: Option<ThemeName>,
    prediction: &str,
) -> io::Result<()> {
    let mut program = this_program()?;
    program.args(["lesson", &number.to_string(), "--dashboard"]).args(overrides);
    if let Some(theme) = theme {
        program.args(["--theme", &theme.to_string()]);
    }
    program.arg(format!("--prediction={}", prediction.replace(char::is_control, " ").trim()));
    program.status()?;
    Ok(())
}

/// Prints and runs a lesson's commands in `directory`. The user's `--set` arguments in `overrides`
/// are added to the last `cluster` command.
fn run_commands(lesson: &Lesson, overrides: &[&str], directory: &Path) -> Result<(), CliError> {
    let changed = lesson.commands.iter().rposition(|command| command.starts_with("cluster "));
    for (position, command) in lesson.commands.iter().enumerate() {
        let mut words: Vec<&str> = lessons::words(command).collect();
        if Some(position) == changed {
            words.extend(overrides);
        }
        write_stdout(&format!("$ rumormill {}\n", shell::join(&words)));

        match &words[..] {
            ["compare", reports @ ..] => {
                let columns = reports.iter().map(|report| Column::read(&directory.join(report)));
                let columns = columns.collect::<Result<Vec<_>, _>>()?;
                write_stdout(&format!("\n{}", figures_side_by_side(&columns, lesson.figures)));
            }
            _ => execute(&words, directory)?,
        }
    }
    Ok(())
}

/// Prints a lesson's answer, and a setting to try next.
fn print_answer(lesson: &Lesson, number: usize) {
    let command = match lesson.setting_to_try().map(shell::quote) {
        Some(setting) => format!("\n    {} lesson {number} --set {setting}\n", shell::program()),
        None => String::new(),
    };
    write_stdout(&format!("{}\n\n{}\n{command}", text(lesson.answer, ""), text(lesson.next, "")));
}

fn cannot_play(error: io::Error) -> CliError {
    CliError::Runtime(format!("cannot play the lesson: {error}"))
}

fn this_program() -> io::Result<Command> {
    own_path().map(Command::new)
}

/// Runs one of a lesson's `rumormill` commands as a child process in `directory`.
fn execute(words: &[&str], directory: &Path) -> Result<(), CliError> {
    let command = shell::join(words);
    let output = this_program().and_then(|mut program| {
        program.args(words).current_dir(directory).stdin(Stdio::null()).output()
    });
    let output = output
        .map_err(|error| CliError::Runtime(format!("cannot run `rumormill {command}`: {error}")))?;

    // A changed setting often misses an expectation of the preset. That's the point of a lesson, so
    // it isn't reported as a failure.
    let has_report =
        words.windows(2).any(|pair| pair[0] == "--report" && directory.join(pair[1]).exists());
    if !has_report || !matches!(output.status.code(), Some(0 | 1)) {
        let _ = Blocking(io::stderr()).write_all(&output.stderr);
        return Err(CliError::Runtime(format!("`rumormill {command}` didn't finish")));
    }
    Ok(())
}

fn prompt(hint: &str, columns: usize) -> String {
    let request = "Type your prediction and press Enter. The dashboard then shows the run before \
                   and after the change, and the answer. Press Ctrl-C to leave it.";
    format!("{}\n{}\n> ", wrapped(request, "", columns), wrapped(hint, "", columns))
}

fn columns() -> usize {
    rumormill_ui::terminal::terminal_columns().unwrap_or(COLUMNS).min(COLUMNS)
}

/// Converts Markdown from a lesson's page to indented plain text, wrapped to the terminal.
fn text(markdown: &str, indent: &str) -> String {
    wrapped(markdown, indent, columns())
}

fn wrapped(markdown: &str, indent: &str, columns: usize) -> String {
    let mut lines = Vec::new();
    for paragraph in plain(markdown).trim().split("\n\n") {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.extend(
            wrap(paragraph, columns.saturating_sub(indent.len()))
                .iter()
                .map(|line| format!("{indent}{line}")),
        );
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::preset::check_story;
    use rumormill_scenario::Preset;

    #[test]
    fn every_page_has_all_parts() {
        for (_, page) in lessons::numbered() {
            let lesson = Lesson::parse(page).expect("the page has all parts");
            assert!(lesson.commands.len() >= 2 && lesson.watched()[0] == "cluster", "{lesson:?}");
            assert!(!lesson.watched().iter().any(|word| word == "--seeds"), "{lesson:?}");
            let table = lesson.table();
            assert_eq!(table[0][1..], ["before", "after"]);
            assert!(table[1..].iter().all(|row| row.len() == 1
                || row[1..3].iter().all(|cell| cell.starts_with(char::is_numeric))));
            let runs = lesson.runs(&[]).unwrap_or_else(|error| panic!("{error}"));
            let original = Preset::find(&runs.after.name).unwrap();
            for preset in [&runs.before, &runs.after] {
                check_story(preset).unwrap();
                assert!(!preset.stage.is_empty(), "{lesson:?}");
                assert!(
                    preset.story != original.story,
                    "these notes are about the preset: {lesson:?}"
                );
            }
            for part in [lesson.introduction, lesson.question, lesson.hint, lesson.answer] {
                let text = text(part, "");
                assert!(!text.is_empty() && !text.contains("**") && !text.contains("]("), "{text}");
                assert!(text.lines().all(|line| line.chars().count() <= COLUMNS), "{text}");
            }
        }
    }

    #[test]
    fn prompt_fits_on_narrow_screens() {
        let prompt = prompt("Key 6 shows the blocks.", 80);
        assert!(prompt.lines().all(|line| line.len() <= 80), "{prompt}");
    }

    #[test]
    fn links_become_text() {
        assert_eq!(
            text("See [one](a.md) and\n[two](b.md).\n\nEnd", "  "),
            "  See one and two.\n\n  End"
        );
        assert_eq!(text("One\r\nparagraph.\r\n\r\nEnd", ""), "One paragraph.\n\nEnd");
    }
}
