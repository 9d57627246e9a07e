//! What the seed of a preset has drawn from the lists in `[draw]`.

use std::sync::Arc;

pub(crate) const DRAW_TABLE: &str = "draw";

/// What the seed of a preset has drawn, and from which lists.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Draws {
    pub(crate) drawn: Vec<String>,
    pub(crate) lists: Vec<String>,
    /// Another seed has to read the file again. `None` if there are no lists.
    pub(crate) file: Option<Arc<PresetFile>>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct PresetFile {
    pub name: String,
    pub text: String,
}

impl Draws {
    /// The drawn values as lines of TOML, such as `nodes.count = 5`.
    pub fn drawn(&self) -> &[String] {
        &self.drawn
    }

    /// The table with the lists that no change has pinned; empty if there are none.
    pub fn to_toml(&self) -> String {
        if self.lists.is_empty() {
            String::new()
        } else {
            format!("\n[{DRAW_TABLE}]\n{}\n", self.lists.join("\n"))
        }
    }
}
