//! What a note names. The stage keeps these things in sight, and makes them stand out.

use super::StageFigure;
use crate::catalogue::Figure;
use serde::{Deserialize, Serialize};

/// A node, block or number that a story's note mentions, and that the stage highlights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mention {
    pub subject: MentionTarget,
    /// The mention as it appears in the note, such as `mallory`, `35%` or `2 confirmations`.
    pub text: String,
    /// A label that says what the mentioned number is, for a panel that has no other place for it.
    /// Empty for a node.
    pub label: String,
    /// The stage figure that shows the mentioned number, even if the subject is a block.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub figure: Option<StageFigure>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MentionTarget {
    /// A node, by its index.
    Node(u32),
    /// A block, by its height.
    Block(u64),
    Figure(StageFigure),
    /// A number that is neither a height nor a stage figure, with its unit or noun, such as `90.00`
    /// or `5 blocks`.
    Value(String),
}

impl MentionTarget {
    /// Returns what to highlight for a figure with this value. A height stands for a block, which
    /// the chain panel can show too.
    pub const fn of_figure(figure: StageFigure, value: u64) -> Self {
        match figure {
            StageFigure::Number(Figure::Height | Figure::LowestHeight | Figure::SelectedHeight) => {
                Self::Block(value)
            }
            _ => Self::Figure(figure),
        }
    }
}
