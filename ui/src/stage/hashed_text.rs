//! The text that the user types into the panel `hash`, and the search for a nonce to put behind it.

use super::search::Search;
use crate::state::input_line::InputLine;
use rumormill_node::chain::BlockId;
use rumormill_scenario::preset::{Stage, StagePanel, hash_of_text};
use std::time::Duration;

const FIRST_TEXT: &str = "Hello, world";
/// The number of values of a hex digit. Each further leading zero makes a hash that many times as
/// rare.
const DIGIT_VALUES: u64 = 16;
/// The most leading zeros that the hashing demo searches for, as in the schema of presets. A
/// recording could otherwise ask for a search that never ends.
const MAX_ZEROS: u8 = 5;

/// What the hashing demo does with the user's text: only hash it, or search for a nonce.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Task {
    Hash,
    Search { zeros: u8 },
}

pub(crate) struct HashedText {
    /// The text that the user types. It is kept when the slide changes, so that the next slide can
    /// mine it.
    line: InputLine,
    /// What the current slide does with the typed text, or `None` while the slide has no hash
    /// panel.
    task: Option<Task>,
    /// Whether typed letters go into the text, rather than acting as shortcut keys.
    pub is_typing: bool,
    pub search: Option<Search>,
}

impl Default for HashedText {
    fn default() -> Self {
        Self { line: InputLine::new(FIRST_TEXT), task: None, is_typing: false, search: None }
    }
}

impl HashedText {
    /// Updates the hashing demo for the current slide. A hash panel that has just appeared gets the
    /// keyboard focus, and starts any nonce search.
    pub(super) fn follow(&mut self, stage: Option<&Stage>) {
        let task = stage.and_then(task_of);
        if task != self.task {
            self.task = task;
            self.is_typing = true;
            self.restart();
        }
    }

    pub(super) const fn is_on_stage(&self) -> bool {
        self.task.is_some()
    }

    pub(crate) const fn line(&self) -> &InputLine {
        &self.line
    }

    pub(crate) fn edit(&mut self, change: &mut dyn FnMut(&mut InputLine)) {
        let before = self.line.text().to_owned();
        change(&mut self.line);
        if self.line.text() != before {
            self.restart();
        }
    }

    fn restart(&mut self) {
        self.search = match self.task {
            Some(Task::Search { zeros }) => Some(Search::new(DIGIT_VALUES.pow(zeros.into()))),
            _ => None,
        };
        self.advance(Duration::ZERO);
    }

    pub(crate) fn is_mining(&self) -> bool {
        self.search.as_ref().is_some_and(|search| search.is_running)
    }

    /// Advances the animated nonce search by the elapsed time, and returns whether anything has
    /// changed.
    pub(crate) fn advance(&mut self, by: Duration) -> bool {
        let Some(search) = &mut self.search else { return false };
        let text = self.line.text();
        search.advance(by, &mut |nonce| hash(&format!("{text}{}", suffix(nonce))))
    }
}

fn task_of(stage: &Stage) -> Option<Task> {
    if stage.comparison.is_some() {
        return None;
    }
    stage.panels.iter().find_map(|panel| match panel {
        StagePanel::Hash { zeros: None } => Some(Task::Hash),
        StagePanel::Hash { zeros: Some(zeros) } => {
            Some(Task::Search { zeros: MAX_ZEROS.min(*zeros) })
        }
        _ => None,
    })
}

/// Returns what is appended to the text in order to try a nonce.
pub(crate) fn suffix(nonce: u64) -> String {
    format!(" {nonce}")
}

pub(crate) fn hash(text: &str) -> BlockId {
    BlockId(hash_of_text(text).0)
}
