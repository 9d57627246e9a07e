//! Presents the built-in demos and lessons on a dashboard, with the keys that a presenter uses.

mod cards;
mod causes;
mod controls;
mod decks;
mod hashing;
mod networks;
mod picker;
mod points;
mod presenter;
mod screens;
mod subjects;
mod truth;
mod what_if;

use rumormill_scenario::Preset;
use rumormill_scenario::preset::lessons::{self, Lesson, LessonRuns};
use rumormill_scenario::preset::preset_change;

/// A built-in preset with changes as `--set` takes them.
fn demo(name: &str, changes: &[&str]) -> Preset {
    // A debug build takes minutes for a thousand nodes.
    let smaller = (name == "thousand").then_some("nodes.count=200");
    let changes: Vec<_> =
        smaller.iter().chain(changes).map(|change| preset_change(change).unwrap()).collect();
    Preset::find_with(name, &changes).unwrap_or_else(|error| panic!("{error}"))
}

/// A ring with these keys.
fn small_preset(keys: &str) -> Preset {
    let text =
        format!("title = 'Test'\nabout = 'For tests.'\nseed = 1\ntopology.kind = 'ring'\n{keys}");
    Preset::parse("test", &text).unwrap_or_else(|error| panic!("{error}"))
}

fn lesson(number: usize) -> LessonRuns {
    let (_, page) = lessons::numbered().nth(number).unwrap();
    Lesson::parse(page).unwrap().runs(&[]).unwrap()
}
