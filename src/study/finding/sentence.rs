//! The words of a finding.

use super::Outcome;
use crate::study::design::Study;
use crate::study::effect::{Effect, MIN_EFFECT_SIZE};
use crate::study::figure_style::{describe, number, phrase, with_caveat};
use crate::study::summary::Group;
use rumormill_scenario::values::format::plural;

/// Returns a sentence that says what varying a key did.
pub(super) fn of_key(study: &Study, groups: &[Group], key: usize, outcome: &Outcome) -> String {
    let name = &study.vary[key].key;
    if let Outcome::Unsettled { figure, setting } = *outcome {
        let value = &study.settings[setting].values[key];
        return format!(
            "These runs can't tell whether {name} has an effect: at {value}{}, {}.",
            condition(study, key, setting),
            gap(&study.figures[figure], &groups[setting], figure)
        );
    }
    let Some(effect) = outcome.effect() else {
        return format!(
            "Varying {name} changed no figure by {}% or more.",
            MIN_EFFECT_SIZE * 100.0
        );
    };

    let words = Words::new(study, groups, key, effect);
    let condition = condition(study, key, effect.settings[0]);
    let Words { figure, first, last, .. } = &words;
    let course = format!(
        "{figure} was {} at {} and {} at {}{condition}",
        first.number, first.value, last.number, last.value
    );
    match outcome {
        Outcome::Clear(_) => {
            format!("{}{condition}.", words.change(name, study.vary[key].numbers.is_some()))
        }
        Outcome::Untested(_) => {
            format!("There are too few seeds to tell whether {name} has an effect: {course}.")
        }
        _ => format!("Varying {name} had no clear effect: {course}, but that may be chance."),
    }
}

/// Formats a setting's values of the keys other than `key` as a parenthesis with a leading space.
/// Returns an empty string if no other key varies.
fn condition(study: &Study, key: usize, setting: usize) -> String {
    let others = study.other_values(key, setting);
    if others.is_empty() { others } else { format!(" (with {others})") }
}

/// Returns a clause that says how little a group's runs show of the figure in a column.
fn gap(column: &str, group: &Group, figure: usize) -> String {
    let estimate = &group.figures[figure];
    let phrase = phrase(column);
    if group.runs == 0 {
        "no run has ended".to_owned()
    } else if estimate.mean().is_some() {
        format!("{phrase} was {}", describe(column, estimate))
    } else {
        with_caveat(format!("{phrase} is unknown"), estimate)
    }
}

/// Returns the sentence that sums up runs among which no key varies. `figure` is the most important
/// one that they have.
pub(super) fn without_comparison(study: &Study, groups: &[Group], figure: Option<usize>) -> String {
    let runs: u64 = groups.iter().map(|group| group.runs).sum();
    let failed: u64 = groups.iter().map(Group::failed).sum();
    let pending: u64 = groups.iter().map(Group::pending).sum();
    let verdict = match (runs, failed) {
        (0, _) => return "No run has ended yet.".to_owned(),
        (_, 0) if pending > 0 => {
            format!("{pending} of {} had no verdict", plural(runs, "run", "runs"))
        }
        (1, 0) => "The only run didn't fail".to_owned(),
        (_, 0) => format!("None of the {runs} runs failed"),
        _ => format!("{failed} of {} failed", plural(runs, "run", "runs")),
    };

    match (groups, figure) {
        ([group], Some(figure)) if failed == 0 => {
            let column = &study.figures[figure];
            format!(
                "{verdict}, and {} was {}.",
                phrase(column),
                describe(column, &group.figures[figure])
            )
        }
        ([_], _) => format!("{verdict}."),
        _ => format!("{verdict}, and too few settings have runs for a comparison."),
    }
}

/// One value of a varied key, and the mean of a figure at that value.
struct Point<'a> {
    value: &'a str,
    mean: f64,
    number: String,
}

/// The pieces of text from which the sentence about a varied key's effect is built.
struct Words<'a> {
    figure: String,
    first: Point<'a>,
    turn: Option<Point<'a>>,
    last: Point<'a>,
}

impl<'a> Point<'a> {
    fn new(study: &'a Study, groups: &[Group], key: usize, figure: usize, setting: usize) -> Self {
        let estimate = &groups[setting].figures[figure];
        // An effect names only settings that have a mean.
        let mean = estimate.mean().unwrap_or(f64::NAN);
        let text = estimate.bound_sign().to_owned() + &number(&study.figures[figure], mean);
        Self {
            value: &study.settings[setting].values[key],
            mean,
            number: with_caveat(text, estimate),
        }
    }
}

impl<'a> Words<'a> {
    fn new(study: &'a Study, groups: &[Group], key: usize, effect: &Effect) -> Self {
        let Effect { figure, ref settings, .. } = *effect;
        Self {
            figure: phrase(&study.figures[figure]),
            first: Point::new(study, groups, key, figure, settings[0]),
            turn: (settings.len() > 2).then(|| Point::new(study, groups, key, figure, settings[1])),
            last: Point::new(study, groups, key, figure, settings[settings.len() - 1]),
        }
    }

    /// Returns a sentence that states a significant effect as a fact, without its final period.
    fn change(&self, key: &str, is_ordered: bool) -> String {
        let Self { figure, first, turn, last } = self;
        let action = if is_ordered { "Raising" } else { "Changing" };
        let cause = format!("{action} {key} from {} to {}", first.value, last.value);
        let Some(turn) = turn else {
            return format!(
                "{cause} {} {figure} from {} to {}",
                verb(first, last),
                first.number,
                last.number
            );
        };
        let there = format!(
            "{} {figure} from {} to {} at {}",
            verb(first, turn),
            first.number,
            turn.number,
            turn.value
        );
        format!("{cause} first {there}, and then {} it to {}", verb(turn, last), last.number)
    }
}

fn verb(from: &Point<'_>, to: &Point<'_>) -> &'static str {
    if to.mean > from.mean { "increased" } else { "reduced" }
}
