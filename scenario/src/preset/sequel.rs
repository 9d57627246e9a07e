//! The order in which the demos and lessons follow each other.

use super::gallery::Choice;
use super::{DEMOS, lessons};
use crate::values::shell;
use serde::{Deserialize, Serialize};

/// The demo or lesson that is offered next when a story ends. The first lesson follows the last
/// demo.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sequel {
    /// A demo, by the name of its preset.
    Demo(String),
    Lesson(usize),
}

impl Sequel {
    /// Returns the demo or lesson that follows the demo `name`, or `None` if no demo has this name.
    pub fn of_demo(name: &str) -> Option<Self> {
        let position = DEMOS.iter().position(|(demo, _)| *demo == name)?;
        Some(match DEMOS.get(position + 1) {
            Some((next, _)) => Self::Demo((*next).to_owned()),
            None => Self::Lesson(0),
        })
    }

    /// Returns the lesson that follows lesson `number`, or `None` after the last one.
    pub(crate) fn of_lesson(number: usize) -> Option<Self> {
        let (next, _) = lessons::numbered().nth(number.checked_add(1)?)?;
        Some(Self::Lesson(next))
    }

    /// Returns the shell command that plays this demo or lesson.
    pub fn command(&self) -> String {
        match self {
            Self::Demo(name) => format!("{} cluster {name}", shell::program()),
            Self::Lesson(number) => format!("{} lesson {number}", shell::program()),
        }
    }

    /// Returns a one-line summary of the demo or lesson, or `None` if this program lacks it, as
    /// with a recording of another version.
    pub fn summary(&self) -> Option<&'static str> {
        self.choice()?.summary()
    }

    /// Returns the entry for this demo or lesson in the preset picker.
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
