//! The built-in presets and the lessons, in the groups in which the picker and `preset list` offer
//! them.

use super::lessons::{self, Lesson};
use super::{BUILT_IN, DEMOS, SUMMARIES};
use crate::values::shell;

const PLAY: &[&str] = &["ring-8", "hello"];
const GOSSIP: &[&str] = &[
    "mesh-16",
    "small-world-50",
    "broadcast-25-grid",
    "broadcast-25-tree",
    "broadcast-25-mesh",
    "slow-reader",
    "snapshot-join",
];
const MINING: &[&str] = &["proof-of-work", "stale-blocks", "space-time", "optimal-mining"];
const TROUBLE: &[&str] = &["churn", "invalid-blocks", "withheld-bodies", "sybil", "chaos"];

/// A built-in preset or a lesson that the user can start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    /// A built-in preset, by its name.
    Preset(&'static str),
    Lesson(usize),
}

#[derive(Clone, Debug)]
pub struct GallerySection {
    pub title: &'static str,
    pub choices: Vec<Choice>,
}

/// Returns the groups in which presets and lessons are offered. Each preset or lesson is in exactly
/// one group.
pub fn groups() -> Vec<GallerySection> {
    let demos = DEMOS.iter().map(|(name, _)| Choice::Preset(name));
    let lessons = lessons::numbered().map(|(number, _)| Choice::Lesson(number));
    vec![
        GallerySection::of_presets("Play", PLAY),
        GallerySection { title: "Demos", choices: demos.collect() },
        GallerySection { title: "Lessons", choices: lessons.collect() },
        GallerySection::of_presets("Gossip and sync", GOSSIP),
        GallerySection::of_presets("Mining", MINING),
        GallerySection::of_presets("Faults and attacks", TROUBLE),
    ]
}

impl GallerySection {
    fn of_presets(title: &'static str, names: &[&'static str]) -> Self {
        Self { title, choices: names.iter().copied().map(Choice::Preset).collect() }
    }
}

impl Choice {
    /// Looks up a built-in preset by its name.
    pub(crate) fn of_preset(name: &str) -> Option<Self> {
        BUILT_IN.iter().find(|(known, _)| *known == name).map(|(known, _)| Self::Preset(known))
    }

    /// Returns the name by which the user knows the preset or lesson, such as `ring-8` or
    /// `lesson 3`.
    pub fn name(self) -> String {
        match self {
            Self::Preset(name) => name.to_owned(),
            Self::Lesson(number) => format!("lesson {number}"),
        }
    }

    /// Returns the title of the preset or lesson, such as `Ring of eight`, or `None` if this
    /// program doesn't have it.
    pub fn title(self) -> Option<&'static str> {
        match self {
            Self::Preset(name) => {
                // The title is cut out of the text, because parsing all presets would hold up the
                // picker. A test checks that both give the same titles.
                let (_, text) = BUILT_IN.iter().find(|(known, _)| *known == name)?;
                text.lines().find_map(|line| line.strip_circumfix("title = \"", '"'))
            }
            Self::Lesson(number) => Some(Lesson::find(number)?.title),
        }
    }

    /// Returns the shell command that starts the preset or lesson.
    pub fn command(self) -> String {
        match self {
            Self::Preset(name) => format!("{} cluster {name}", shell::program()),
            Self::Lesson(number) => format!("{} lesson {number}", shell::program()),
        }
    }

    /// Returns a one-line summary of the preset or lesson, or `None` if this program doesn't have
    /// it.
    pub fn summary(self) -> Option<&'static str> {
        match self {
            Self::Preset(name) => {
                Some(SUMMARIES[BUILT_IN.iter().position(|(known, _)| *known == name)?])
            }
            Self::Lesson(number) => Some(Lesson::find(number)?.title),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn titles_are_those_of_the_presets() {
        for (name, _) in BUILT_IN {
            assert_eq!(
                Choice::Preset(name).title(),
                Some(crate::Preset::find(name).unwrap().title.as_str())
            );
        }
    }

    #[test]
    fn every_preset_and_lesson_is_offered_once() {
        let offered: Vec<Choice> = groups().into_iter().flat_map(|group| group.choices).collect();
        let presets = BUILT_IN.iter().map(|(name, _)| Choice::Preset(name));
        let all: Vec<Choice> =
            presets.chain(lessons::numbered().map(|(number, _)| Choice::Lesson(number))).collect();

        assert_eq!(offered.len(), all.len());
        for choice in all {
            assert!(offered.contains(&choice), "{choice:?} is in no group");
        }
    }
}
