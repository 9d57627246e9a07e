//! `rumormill lesson`: plays the lessons of the documentation. Their pages are the only source of the texts and commands.

use crate::error::CliError;
use crate::output::write_stdout;
use crate::study::compare::{Runs, figures_side_by_side};
use rumormill_scenario::preset::lessons::{self, Lesson, plain};
use rumormill_scenario::{Preset, preset_change};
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
    /// Try another setting in the second run, such as links.latency=200ms; can be repeated
    #[arg(long, value_name = "KEY=VALUE", requires = "lesson", value_parser = checked_change)]
    set: Vec<String>,
}

fn checked_change(text: &str) -> Result<String, String> {
    preset_change(text).map(|_| text.to_owned())
}

/// Longer lines are hard to read.
const COLUMNS: usize = 100;

const EXAMPLES: &str = "\
Examples:
  rumormill lesson                                lists the lessons
  rumormill lesson 6                              asks for a prediction, shows the run, and gives the answer
  rumormill lesson 2 --set links.latency=200ms    the same experiment with a setting of your own

A lesson takes a few minutes. Lesson 0 explains what a block is.";

pub(super) fn run(arguments: &LessonArguments) -> Result<ExitCode, CliError> {
    let Some(number) = arguments.lesson else {
        let lessons = lessons::numbered().filter_map(|(number, page)| Some((number, Lesson::parse(page)?)));
        let lines = lessons.map(|(number, lesson)| format!("{number:>2}  {}\n{}\n", lesson.title, text(lesson.question, "    ")));
        write_stdout(&format!("{}\nrumormill lesson 0 plays the first one.\n", lines.collect::<Vec<_>>().join("\n")));
        return Ok(ExitCode::SUCCESS);
    };
    let unknown = || CliError::Usage(format!("there is no lesson {number}: choose 0 to {}", lessons::ALL.len()));
    let lesson = lessons::numbered().nth(number).and_then(|(_, page)| Lesson::parse(page)).ok_or_else(unknown)?;
    let tried: Vec<&str> = arguments.set.iter().flat_map(|change| ["--set", change]).collect();
    let mut watched: Vec<String> = lesson.watched().into_iter().chain(tried.iter().map(|word| (*word).to_owned())).collect();
    // A mistake in a setting is reported before anybody makes a prediction.
    watched_preset(&watched)?;
    let (title, introduction, mut question) = (lesson.title, text(lesson.introduction, ""), text(lesson.question, ""));
    if !tried.is_empty() {
        question = format!("What changes with {}?", differences(&lesson, &arguments.set).join(" and "));
        watched.extend(["--set".to_owned(), format!("about={question}")]);
    }
    write_stdout(&format!("Lesson {number}: {title}\n\n{introduction}\n\n{question}\n\n"));

    let failed = |error: io::Error| CliError::Runtime(format!("cannot play the lesson: {error}"));
    let mut prediction = String::new();
    if !arguments.headless && io::stdin().is_terminal() && io::stdout().is_terminal() {
        write_stdout(&prompt(lesson.hint, columns()));
        io::stdin().read_line(&mut prediction).map_err(failed)?;
        let theme = arguments.theme.iter().flat_map(|theme| ["--theme".to_owned(), theme.to_string()]);
        this_program().and_then(|mut program| program.args(&watched).args(theme).status()).map_err(failed)?;
    }
    let directory = tempfile::tempdir().map_err(failed)?;
    let changed = lesson.commands.iter().rposition(|command| command.starts_with("cluster "));
    for (position, command) in lesson.commands.iter().enumerate() {
        let words: Vec<&str> = command.split(' ').chain(tried.iter().copied().filter(|_| Some(position) == changed)).collect();
        write_stdout(&format!("$ rumormill {}\n", words.join(" ")));
        match &words[..] {
            ["compare", reports @ ..] => {
                let reports = reports.iter().map(|report| Runs::read(&directory.path().join(report)));
                let table = figures_side_by_side(&reports.collect::<Result<Vec<_>, _>>()?, lesson.figures);
                write_stdout(&format!("\n{table}"));
            }
            _ => execute(&words, directory.path())?,
        }
    }
    let prediction = prediction.trim();
    let prediction = if prediction.is_empty() { String::new() } else { format!("You predicted: {prediction}\n\n") };
    write_stdout(&format!("\n{prediction}"));
    // The answer is about the setting of the lesson.
    if tried.is_empty() {
        let command = lesson.setting_to_try().map(|setting| format!("\n    rumormill lesson {number} --set {setting}\n"));
        write_stdout(&format!("{}\n\n{}\n{}", text(lesson.answer, ""), text(lesson.next, ""), command.unwrap_or_default()));
    }
    Ok(ExitCode::SUCCESS)
}

/// The settings in which the second run of a lesson differs from the first, if it also has those that are `tried`.
fn differences<'a>(lesson: &Lesson, tried: &'a [String]) -> Vec<&'a str> {
    let mut runs = lesson.commands.iter().filter(|command| command.starts_with("cluster "));
    let [first, second] = [runs.next(), runs.next_back()].map(|command| {
        let options = command.into_iter().flat_map(|command| command.split("--set ").skip(1));
        options.filter_map(|rest| rest.split(' ').next()).collect::<Vec<_>>()
    });
    let is_replaced = |own: &str| tried.iter().any(|other| other.split('=').next() == own.split('=').next());
    second.into_iter().filter(|own| !first.contains(own) && !is_replaced(own)).chain(tried.iter().map(String::as_str)).collect()
}

/// The preset that these arguments of `rumormill` run.
fn watched_preset(arguments: &[String]) -> Result<Preset, CliError> {
    let changes = arguments.windows(2).filter(|pair| pair[0] == "--set").map(|pair| preset_change(&pair[1]));
    Ok(Preset::find_with(&arguments[1], &changes.collect::<Result<Vec<_>, _>>().map_err(CliError::Usage)?)?)
}

fn this_program() -> io::Result<Command> {
    std::env::current_exe().map(Command::new)
}

/// Runs a command of a lesson.
fn execute(words: &[&str], directory: &Path) -> Result<(), CliError> {
    let command = words.join(" ");
    let status = this_program()
        .and_then(|mut program| program.args(words).current_dir(directory).stdin(Stdio::null()).stdout(Stdio::null()).status());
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

    #[test]
    fn question_about_a_setting_names_all_that_differs() {
        let lesson = Lesson::parse(&lessons::ALL[10]).unwrap();
        let [power, confirmations] = ["nodes.group.0.hash_power=10%", "adversary.confirmations=1"].map(|it| [it.to_owned()]);
        assert_eq!(differences(&lesson, &power), ["adversary.confirmations=6", &power[0]]);
        assert_eq!(differences(&lesson, &confirmations), [&confirmations[0]]);
    }

    #[test]
    fn every_page_has_all_parts() {
        for (_, page) in lessons::numbered() {
            let lesson = Lesson::parse(page).expect("the page has all parts");
            assert!(lesson.commands.len() >= 2 && lesson.watched()[0] == "cluster", "{lesson:?}");
            assert!(!lesson.watched().iter().any(|word| word == "--seeds"), "{lesson:?}");
            let table = lesson.table();
            assert_eq!(table[0][1..], ["before", "after"]);
            assert!(
                table[1..].iter().all(|row| row.len() == 1 || row[1..3].iter().all(|cell| cell.starts_with(char::is_numeric)))
            );
            let watched = lesson.watched();
            let preset = watched_preset(&watched).unwrap_or_else(|error| panic!("{error}"));
            check_story(&preset).unwrap();
            assert!(!preset.stage.is_empty(), "{lesson:?}");
            let setting = lesson.setting_to_try().expect("there is something to try").to_owned();
            let tried = watched_preset(&[watched.clone(), vec!["--set".to_owned(), setting]].concat()).unwrap();
            assert!(tried.warnings.is_empty() && tried.to_toml() != preset.to_toml(), "{lesson:?}");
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
