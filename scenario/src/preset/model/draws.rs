//! What the seed of a preset has drawn from the lists in `[draw]`.

use std::sync::Arc;

pub(crate) const DRAW_TABLE: &str = "draw";

/// The random values that a preset's seed has picked from the lists in `[draw]`, and those lists.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Draws {
    pub(crate) drawn: Vec<String>,
    pub(crate) lists: Vec<String>,
    /// The preset's source file, which has to be read again for another seed, or `None` if it has
    /// no lists to draw from.
    pub(crate) file: Option<Arc<PresetFile>>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct PresetFile {
    pub name: String,
    pub text: String,
}

impl Draws {
    /// Returns the randomly drawn values as lines of TOML, such as `nodes.count = 5`.
    pub fn drawn(&self) -> &[String] {
        &self.drawn
    }

    /// Returns the `[draw]` table as TOML, with the lists that no change has pinned to one value,
    /// or an empty string if there are none.
    pub fn to_toml(&self) -> String {
        if self.lists.is_empty() {
            String::new()
        } else {
            format!("\n[{DRAW_TABLE}]\n{}\n", self.lists.join("\n"))
        }
    }
}
