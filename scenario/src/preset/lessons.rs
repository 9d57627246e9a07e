//! The lessons in `presets/lessons`. Their pages are the only source of the texts and commands, for
//! `rumormill lesson` and for the browser page.

use super::{Preset, PresetError, Sequel, preset_change};
use crate::catalogue::Figure;

/// A lesson's page in the documentation, from which its texts and commands are parsed.
#[derive(Clone, Copy)]
pub struct Page {
    text: &'static str,
    /// The lesson's playback speed on the dashboard, slow enough to follow the blocks.
    speed: &'static str,
    /// The figures that the lesson's answer is about.
    figures: &'static [Figure],
}

macro_rules! pages {
    ($($file:literal $speed:literal [$($figure:ident),*],)*) => {
        [$(Page {
            text: include_str!(concat!(
                env!("CARGO_MANIFEST_DIR"), env!("PRESETS"), "/lessons/", $file, ".md"
            )),
            speed: $speed,
            figures: &[$(Figure::$figure),*],
        }),*]
    };
}

/// Lesson 0, which explains what the other lessons take for granted.
const INTRODUCTION: &[Page] = &pages! {
    "0-block" "16x" [Mined],
};

/// Iterates over all lessons with their numbers, starting with 0.
pub fn numbered() -> impl Iterator<Item = (usize, &'static Page)> {
    INTRODUCTION.iter().chain(ALL).enumerate()
}

/// The lessons from number 1 on.
pub const ALL: &[Page] = &pages! {
    "1-shortcuts" "4x" [BlockP50, BlockP95],
    "2-latency" "4x" [Mined, Blocks, Stale, BlockP95],
    "3-block-time" "1x" [Mined, Stale, StaleRate, BlockP95],
    "4-announce-or-push" "4x"
        [Payments, PaymentP95, Messages, Bytes, Duplicates],
    "5-packet-loss" "4x" [Blocks, BlockP95, LowestHeight],
    "6-partition" "4x" [Blocks, Stale, Reorgs, ReorgDepth],
    "7-number-of-peers" "4x" [BlockP95, Messages, Bytes],
    "8-random-variation" "4x" [Mined, Blocks, Stale],
    "9-selfish-mining" "2x" [Blocks, AdversaryShareWithSecret, StaleRate],
    "10-eclipse" "20x" [Blocks, LowestHeight],
    "11-double-spend" "4x" [DoubleSpendAttempts, Successes, SuccessRate],
    "12-routers" "4x" [Blocks, Stale, ReorgDepth, PunchAttempts],
};

/// A lesson, parsed from its page in the documentation.
#[derive(Debug)]
pub struct Lesson {
    pub number: usize,
    pub title: &'static str,
    pub speed: &'static str,
    pub introduction: &'static str,
    pub question: &'static str,
    /// A hint on where the dashboard shows the answer to the lesson's question.
    pub hint: &'static str,
    /// The lesson's shell commands, without the name of the program.
    pub commands: Vec<&'static str>,
    pub figures: &'static [Figure],
    pub answer: &'static str,
    /// The lesson's closing text, which suggests what to try next.
    pub next: &'static str,
    /// TOML that replaces the preset's notes and expectations when the lesson runs on the
    /// dashboard, since those do not fit the changed settings. It comes from a comment at the end
    /// of the page.
    pub changes: Option<&'static str>,
    /// The table of results that the lesson's `commands` print.
    pub numbers: &'static str,
    /// Additional TOML changes that apply only to the first of the lesson's two runs on the
    /// dashboard.
    pub first_changes: Option<&'static str>,
    /// The note of the last slide, with figures of the two runs such as `{before.stale}` and
    /// `{after.stale}`.
    pub conclusion: Option<&'static str>,
}

/// The two runs of a lesson on the dashboard.
#[derive(Clone, Debug)]
pub struct LessonRuns {
    pub before: Preset,
    pub after: Preset,
    /// The settings in which the lesson's two runs differ.
    pub change: String,
    /// The note for the lesson's last slide, or `None` if the user tries other settings, which the
    /// lesson doesn't explain.
    pub conclusion: Option<String>,
    /// The student's prediction, for the slide with the answer. Empty until they have entered one.
    pub prediction: String,
    pub sequel: Option<Sequel>,
}

impl Lesson {
    /// Returns the lesson with this number, if there is one.
    pub fn find(number: usize) -> Option<Self> {
        Self::parse(numbered().nth(number)?.1)
    }

    /// Parses a lesson's page, or returns `None` if a part is missing. The parts are, in order: the
    /// heading, the introduction, the question, the hint, the commands, the table of results, the
    /// answer and the closing text. HTML comments with changes and a conclusion may follow.
    pub fn parse(&Page { text, speed, figures }: &Page) -> Option<Self> {
        // A checkout may have changed the line endings.
        let blank_line = if text.contains("\r\n") { "\r\n\r\n" } else { "\n\n" };
        let (heading, rest) = text.split_once(blank_line)?;
        let (introduction, rest) = rest.split_once("**Predict**: ")?;
        let (question, rest) = rest.split_once(&format!("{blank_line}**Watch**: "))?;
        let (hint, rest) = rest.split_once(blank_line)?;

        let blocks = rest.split("```sh").skip(1).filter_map(|block| block.split("```").next());
        let commands = blocks
            .flat_map(str::lines)
            .filter_map(|line| line.strip_prefix("rumormill "))
            .collect();

        let (details, next) = rest.split_once("</details>")?;
        // The answer follows the table of results, which shows what `rumormill lesson` computes.
        let (table, answer) = details.rsplit_once("```")?;
        let (_, numbers) = table.rsplit_once("```text")?;

        let mut comments = next.split("<!-- ");
        let next = comments.next()?;
        // The first line of each HTML comment says what it is for.
        let mut comments =
            comments.filter_map(|comment| Some(comment.split_once('\n')?.1.split_once("-->")?.0));
        let changes = comments.next();
        let first_changes = comments.next();
        let conclusion = comments.next();

        let (number, title) = heading.strip_prefix("# Lesson ")?.split_once(": ")?;
        Some(Self {
            number: number.parse().ok()?,
            title,
            speed,
            introduction,
            question,
            hint,
            commands,
            figures,
            answer,
            next,
            changes,
            numbers,
            first_changes,
            conclusion,
        })
    }

    /// Splits the results table in [`Self::numbers`] into rows of cells, which at least two spaces
    /// separate. The first cell of a row keeps its indentation. The others are the values before
    /// and after, and then the change and a remark, if there are any.
    pub fn table(&self) -> Vec<Vec<&'static str>> {
        let mut rows = Vec::new();
        for line in self.numbers.trim_matches(['\r', '\n']).lines() {
            let indentation = line.len() - line.trim_start().len();
            let mut cells: Vec<_> =
                line.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect();

            if let Some(first) = cells.first_mut() {
                let is_heading = rows.is_empty();
                if is_heading && indentation > 0 {
                    // The heading of a single run has no first cell.
                    cells.insert(0, "");
                } else {
                    *first = &line[..indentation + first.len()];
                }
            }
            rows.push(cells);
        }
        rows
    }

    /// Returns the first `KEY=VALUE` setting that the lesson suggests trying in [`Self::next`].
    pub fn setting_to_try(&self) -> Option<&'static str> {
        self.next
            .split('`')
            .skip(1)
            .step_by(2)
            .find(|code| code.contains('=') && !code.contains(' '))
    }

    /// Returns the settings in which the lesson's second run differs from the first, including
    /// those that the user has `tried`.
    pub(crate) fn differences<'a>(&self, tried: &'a [String]) -> Vec<&'a str> {
        let settings = |command: Option<&'static str>| {
            let options = command.into_iter().flat_map(|command| command.split("--set ").skip(1));
            options.filter_map(|rest| words(rest).next()).collect::<Vec<_>>()
        };
        let first = settings(self.run_commands().next());
        let second = settings(self.run_commands().next_back());

        let is_replaced =
            |own: &str| tried.iter().any(|other| other.split('=').next() == own.split('=').next());
        let own = second.into_iter().filter(|own| !first.contains(own) && !is_replaced(own));
        own.chain(tried.iter().map(String::as_str)).collect()
    }

    /// Builds the presets of the lesson's two runs on the dashboard. The second one also gets the
    /// settings in `tried`, each as `KEY=VALUE`.
    ///
    /// # Errors
    /// If one of these settings is invalid.
    pub fn runs(&self, tried: &[String]) -> Result<LessonRuns, PresetError> {
        let change = self.differences(tried).join(" and ");
        let mut second = Vec::new();
        if !tried.is_empty() {
            // The lesson's first note introduces the lesson's own setting, so it is replaced.
            let note = toml::Value::from(format!("Now the same run with {change}. What changes?"));
            second.push(format!("timeline.0.note = {note}"));
            second.extend_from_slice(tried);
        }

        let first: Vec<_> =
            self.first_changes.map(|changes| changes.replace('\r', "")).into_iter().collect();
        let conclusion = if tried.is_empty() { self.conclusion } else { None };
        let after = preset(&self.watched(), &second)?;
        Ok(LessonRuns {
            before: preset(&self.arguments(self.run_commands().next()), &first)?,
            change: if change.is_empty() { format!("seed={}", after.seed) } else { change },
            after,
            conclusion: conclusion
                .map(|text| text.split_whitespace().collect::<Vec<_>>().join(" ")),
            prediction: String::new(),
            sequel: Sequel::of_lesson(self.number),
        })
    }

    fn run_commands(&self) -> impl DoubleEndedIterator<Item = &'static str> {
        self.commands.iter().copied().filter(|command| command.starts_with("cluster "))
    }

    /// Returns the arguments of `rumormill` that show the lesson's second run, with the changed
    /// setting, on the dashboard.
    pub fn watched(&self) -> Vec<String> {
        self.arguments(self.run_commands().next_back())
    }

    /// Builds the arguments that show one of the lesson's commands on the dashboard. Of a command
    /// that measures several seeds, only the first seed runs.
    fn arguments(&self, command: Option<&'static str>) -> Vec<String> {
        let mut words = command.into_iter().flat_map(words);
        let mut arguments: Vec<_> = words.by_ref().take(2).collect();
        // The page's changes come first, so that the command's own `--set` options override them.
        arguments.extend(self.changes.into_iter().flat_map(|changes| ["--set", changes]));
        while let Some(word) = words.next() {
            match word {
                "--seeds" => {
                    let first = words.next().and_then(|range| range.split("..").next());
                    arguments.extend(["--seed", first.unwrap_or("1")]);
                }
                // These options and their values are dropped, since the dashboard stays open until
                // the user ends it.
                "--report" | "--duration" => drop(words.next()),
                _ => arguments.push(word),
            }
        }
        let about = format!("about={} {}", self.question, self.hint).replace('\n', " ");
        // The speed is set with `--set`, because `--speed` would keep the story from changing it.
        let speed = format!("speed={}", self.speed.trim_end_matches('x'));
        arguments.extend(["--engine", "simulation", "--set", &speed, "--set", &about]);
        arguments.into_iter().map(|argument| argument.replace('\r', "")).collect()
    }
}

/// Splits one of [`Lesson::commands`] into its words, without their quotes. No word of a lesson
/// contains a space.
pub fn words(command: &str) -> impl Iterator<Item = &str> {
    command.split(' ').map(|word| word.trim_matches('\''))
}

/// Loads the preset that these arguments of `rumormill` would run, with `more` changes applied.
fn preset(arguments: &[String], more: &[String]) -> Result<Preset, PresetError> {
    let values = |option: &'static str| {
        arguments.windows(2).filter(move |pair| pair[0] == option).map(|pair| &pair[1])
    };
    let seed = values("--seed").map(|seed| Ok(format!("seed = {seed}")));
    let changes = seed.chain(values("--set").chain(more).map(|change| preset_change(change)));
    let changes = changes.collect::<Result<Vec<_>, _>>().map_err(PresetError::NotFound)?;
    Preset::find_with(arguments.get(1).map_or("", String::as_str), &changes)
}

/// Converts a part of a lesson's Markdown to plain text, without links, emphasis and carriage
/// returns.
pub fn plain(text: &str) -> String {
    let mut parts = text.split("](");
    let first = parts.next().unwrap_or_default().to_owned();
    let rest = parts.map(|part| part.split_once(')').map_or(part, |(_, after)| after));
    std::iter::once(first.as_str())
        .chain(rest)
        .collect::<String>()
        .replace(['[', '\r'], "")
        .replace("**", "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn question_about_a_setting_names_all_that_differs() {
        let lesson = Lesson::parse(&ALL[10]).unwrap();
        let [power, confirmations] =
            ["nodes.group.0.hash_power=10%", "adversary.confirmations=1"].map(|it| [it.to_owned()]);
        assert_eq!(lesson.differences(&power), ["adversary.confirmations=6", &power[0]]);
        assert_eq!(lesson.differences(&confirmations), [&confirmations[0]]);
    }

    #[test]
    fn setting_to_try_changes_only_the_second_run_and_has_no_conclusion() {
        for (_, page) in numbered() {
            let lesson = Lesson::parse(page).unwrap();
            let own = lesson.runs(&[]).unwrap();
            let setting = lesson.setting_to_try().expect("there is something to try");
            let tried = lesson.runs(&[setting.to_owned()]).unwrap();

            assert!(own.conclusion.is_some() && tried.conclusion.is_none(), "{}", lesson.title);
            assert_eq!(
                [&own.before, &own.after, &tried.after].map(|run| run.warnings.concat()),
                [""; 3],
                "{}",
                lesson.title
            );
            assert_eq!(own.before, tried.before);
            assert!(
                tried.after.story[0].scene.note.as_ref().unwrap().contains(setting),
                "{}",
                lesson.title
            );
            assert_ne!(
                Preset { story: own.after.story.clone(), ..tried.after }.to_toml(),
                own.after.to_toml()
            );
        }
    }

    #[test]
    fn lessons_are_the_same_with_any_line_endings() {
        for (_, &page) in numbered() {
            let [unix, windows] = ["\n", "\r\n"].map(|ending| {
                let text =
                    page.text.lines().flat_map(|line| [line, ending]).collect::<String>().leak();
                let lesson = Lesson::parse(&Page { text, ..page }).expect("the page has all parts");
                let parts = [
                    lesson.title,
                    lesson.introduction,
                    lesson.question,
                    lesson.hint,
                    lesson.answer,
                    lesson.next,
                ];
                let runs = lesson.runs(&[]).unwrap_or_else(|error| panic!("{error}"));
                (
                    parts.map(plain),
                    lesson.watched(),
                    lesson.commands,
                    runs.before.to_toml(),
                    runs.conclusion,
                )
            });
            assert_eq!(unix, windows);
        }
    }
}
