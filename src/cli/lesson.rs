//! `rumormill lesson`: plays the lessons of the documentation. Their pages are the only source of the texts and commands.

use crate::error::CliError;
use crate::output::write_stdout;
use crate::study::compare::{Runs, figures_side_by_side};
use rumormill_scenario::preset::lessons::{self, Lesson, plain};
use rumormill_ui::ThemeName;
use std::io::{self, IsTerminal};
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct LessonArguments {
    /// The number of a lesson. Without it, the lessons are listed
    #[arg(value_name = "LESSON")]
    lesson: Option<usize>,
    /// Only compute the numbers, without a prediction and the dashboard
    #[arg(long)]
    headless: bool,
    /// Colors of the dashboard: default (asks the terminal), dark, light, high-contrast, color-blind or mono
    #[arg(long, value_name = "NAME")]
    theme: Option<ThemeName>,
}

/// Longer lines are hard to read.
const COLUMNS: usize = 100;

const EXAMPLES: &str = "\
Examples:
  rumormill lesson      lists the lessons
  rumormill lesson 6    asks for a prediction, shows the run, and gives the answer

A lesson takes a few minutes and needs no knowledge of blockchains.";

pub(super) fn run(arguments: &LessonArguments) -> Result<ExitCode, CliError> {
    let Some(number) = arguments.lesson else {
        let lessons = (1..).zip(lessons::ALL.iter().filter_map(Lesson::parse));
        let lines = lessons.map(|(number, lesson)| format!("{number}  {}\n{}\n", lesson.title, text(lesson.question, "   ")));
        write_stdout(&format!("{}\nrumormill lesson 1 plays the first one.\n", lines.collect::<Vec<_>>().join("\n")));
        return Ok(ExitCode::SUCCESS);
    };
    let page = number.checked_sub(1).and_then(|index| lessons::ALL.get(index));
    let unknown = || CliError::Usage(format!("there is no lesson {number}: choose 1 to {}", lessons::ALL.len()));
    let lesson = page.and_then(Lesson::parse).ok_or_else(unknown)?;
    let (title, introduction, question) = (lesson.title, text(lesson.introduction, ""), text(lesson.question, ""));
    write_stdout(&format!("Lesson {number}: {title}\n\n{introduction}\n\n{question}\n\n"));

    let failed = |error: io::Error| CliError::Runtime(format!("cannot play the lesson: {error}"));
    let mut prediction = String::new();
    if !arguments.headless && io::stdin().is_terminal() && io::stdout().is_terminal() {
        write_stdout(&prompt(lesson.hint, columns()));
        io::stdin().read_line(&mut prediction).map_err(failed)?;
        let theme = arguments.theme.iter().flat_map(|theme| ["--theme".to_owned(), theme.to_string()]);
        this_program().and_then(|mut program| program.args(lesson.watched()).args(theme).status()).map_err(failed)?;
    }
    let directory = tempfile::tempdir().map_err(failed)?;
    for command in &lesson.commands {
        write_stdout(&format!("$ rumormill {command}\n"));
        match command.strip_prefix("compare ") {
            Some(reports) => {
                let reports = reports.split(' ').map(|report| Runs::read(&directory.path().join(report)));
                let table = figures_side_by_side(&reports.collect::<Result<Vec<_>, _>>()?, lesson.figures);
                write_stdout(&format!("\n{table}"));
            }
            None => execute(command, directory.path())?,
        }
    }
    let prediction = prediction.trim();
    let prediction = if prediction.is_empty() { String::new() } else { format!("You predicted: {prediction}\n\n") };
    write_stdout(&format!("\n{prediction}{}\n\n{}\n", text(lesson.answer, ""), text(lesson.next, "")));
    Ok(ExitCode::SUCCESS)
}

fn this_program() -> io::Result<Command> {
    std::env::current_exe().map(Command::new)
}

/// Runs a command of a lesson.
fn execute(command: &str, directory: &Path) -> Result<(), CliError> {
    let status = this_program().and_then(|mut program| {
        program.args(command.split(' ')).current_dir(directory).stdin(Stdio::null()).stdout(Stdio::null()).status()
    });
    let status = status.map_err(|error| CliError::Runtime(format!("cannot run `rumormill {command}`: {error}")))?;
    // With a changed setting, a run may miss an expectation of its preset, and ends with 1.
    if !matches!(status.code(), Some(0 | 1)) {
        return Err(CliError::Runtime(format!("`rumormill {command}` was ended")));
    }
    Ok(())
}

fn prompt(hint: &str, columns: usize) -> String {
    let request = "Type your prediction. Enter then shows a run with the change on the dashboard, until you press q.";
    format!("{}\n{}\n> ", wrapped(request, "", columns), wrapped(hint, "", columns))
}

fn columns() -> usize {
    rumormill_ui::terminal_columns().unwrap_or(COLUMNS).min(COLUMNS)
}

/// A part of a page as plain text, in lines that are easy to read.
fn text(markdown: &str, indent: &str) -> String {
    wrapped(markdown, indent, columns())
}

fn wrapped(markdown: &str, indent: &str, columns: usize) -> String {
    let mut lines = Vec::new();
    for paragraph in plain(markdown).trim().split("\n\n") {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        let mut line = String::new();
        for word in paragraph.split_whitespace() {
            if !line.is_empty() && indent.len() + line.chars().count() + 1 + word.chars().count() > columns {
                lines.push(format!("{indent}{}", std::mem::take(&mut line)));
            }
            let gap = if line.is_empty() { "" } else { " " };
            line = format!("{line}{gap}{word}");
        }
        lines.push(format!("{indent}{line}"));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::preset::check_story;
    use rumormill_scenario::{Preset, preset_change};

    #[test]
    fn every_page_has_all_parts() {
        for page in lessons::ALL {
            let lesson = Lesson::parse(page).expect("the page has all parts");
            assert!(lesson.commands.len() >= 2 && lesson.watched()[0] == "cluster", "{lesson:?}");
            assert!(!lesson.watched().iter().any(|word| word == "--seeds"), "{lesson:?}");
            let table = lesson.table();
            assert_eq!(table[0][1..], ["before", "after"]);
            assert!(
                table[1..].iter().all(|row| row.len() == 1 || row[1..3].iter().all(|cell| cell.starts_with(char::is_numeric)))
            );
            let watched = lesson.watched();
            let changes = watched.windows(2).filter(|pair| pair[0] == "--set").map(|pair| preset_change(&pair[1]).unwrap());
            let preset = Preset::find_with(&watched[1], &changes.collect::<Vec<_>>()).unwrap_or_else(|error| panic!("{error}"));
            check_story(&preset).unwrap();
            let original = Preset::find_with(&watched[1], &[]).unwrap();
            assert!(original.story.is_empty() || preset.story != original.story, "these notes are about the preset: {lesson:?}");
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
        assert_eq!(text("See [one](a.md) and\n[two](b.md).\n\nEnd", "  "), "  See one and two.\n\n  End");
        assert_eq!(text("One\r\nparagraph.\r\n\r\nEnd", ""), "One paragraph.\n\nEnd");
    }
}
