//! The order in which the demos and lessons follow each other.

use super::DEMOS;
use super::gallery::Choice;
use super::lessons;
use crate::values::shell;
use serde::{Deserialize, Serialize};

/// What the end of a story offers next. The first lesson follows the last demo.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sequel {
    /// By the name of its preset.
    Demo(String),
    Lesson(usize),
}

impl Sequel {
    /// `None` if no demo has this name.
    pub fn of_demo(name: &str) -> Option<Self> {
        let position = DEMOS.iter().position(|(demo, _)| *demo == name)?;
        Some(match DEMOS.get(position + 1) {
            Some((next, _)) => Self::Demo((*next).to_owned()),
            None => Self::Lesson(0),
        })
    }

    /// `None` for the last lesson.
    pub fn of_lesson(number: usize) -> Option<Self> {
        let (next, _) = lessons::numbered().nth(number.checked_add(1)?)?;
        Some(Self::Lesson(next))
    }

    /// The command that plays it.
    pub fn command(&self) -> String {
        match self {
            Self::Demo(name) => format!("{} cluster {name}", shell::program()),
            Self::Lesson(number) => format!("{} lesson {number}", shell::program()),
        }
    }

    /// What it is about. `None` if a recording of another version names one that this program
    /// lacks.
    pub fn summary(&self) -> Option<&'static str> {
        self.choice()?.summary()
    }

    /// Its entry in the picker.
    pub fn choice(&self) -> Option<Choice> {
        match self {
            Self::Demo(name) => Choice::of_preset(name),
            Self::Lesson(number) => Some(Choice::Lesson(*number)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequels_lead_through_every_demo_and_lesson() {
        let first = Sequel::Demo(DEMOS[0].0.to_owned());
        let all = std::iter::successors(Some(first), |story| match story {
            Sequel::Demo(name) => Sequel::of_demo(name),
            Sequel::Lesson(number) => Sequel::of_lesson(*number),
        });
        assert_eq!(
            all.filter_map(|story| story.summary()).count(),
            DEMOS.len() + lessons::numbered().count()
        );
        assert_eq!(Sequel::of_demo("ring-8"), None);
    }
}
