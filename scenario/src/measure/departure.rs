//! Why a run has left the script of its story.

use crate::values::format;
use std::fmt;
use std::time::Duration;

/// A claim of the story hasn't held, or what it waited for hasn't happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Departure {
    pub(crate) at: Duration,
    /// About the script: `it needs "down = 2", but down is 0 nodes`.
    pub(crate) reason: String,
    /// The note that wasn't told, as the preset has it.
    pub(crate) note: Option<String>,
}

/// For the author, who has to find the entry.
impl fmt::Display for Departure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const QUOTED_WORDS: usize = 6;

        write!(f, "the story left its script at {}", format::minutes(self.at))?;
        if let Some(note) = &self.note {
            let mut words: Vec<_> = note.split_whitespace().collect();
            if words.len() > QUOTED_WORDS {
                words.truncate(QUOTED_WORDS);
                words.push("...");
            }
            write!(f, ", before {:?}", words.join(" "))?;
        }
        write!(f, ": {}", self.reason)
    }
}
