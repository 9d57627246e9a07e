//! Why a run has left the script of its story.

use crate::values::format;
use std::fmt;
use std::time::Duration;

/// The point at which a run left the script of its story: a claim didn't hold, or something that
/// the story waited for didn't happen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Departure {
    pub(crate) at: Duration,
    /// Why the run left the script, such as `it needs "down = 2", but down is 0 nodes`.
    pub(crate) reason: String,
    /// The note that wasn't shown because the run left its script, as it is written in the preset.
    pub(crate) note: Option<String>,
}

/// Describes when and why a run left its story's script, so that the preset's author can find the
/// timeline entry.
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
