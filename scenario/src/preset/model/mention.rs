//! What a note names. The stage keeps these things in sight, and makes them stand out.

use super::StageFigure;
use serde::{Deserialize, Serialize};

/// A node, a block or a number in a note.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Mention {
    pub subject: Subject,
    /// As the note has it: `mallory`, `35%`, `2 confirmations`.
    pub text: String,
    /// What a number is, for a picture that has no other place for it. Empty for a node.
    pub label: String,
    /// The figure that has this number, even if its subject is a block.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub figure: Option<StageFigure>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Subject {
    /// By its index.
    Node(u32),
    /// By its height.
    Block(u64),
    Figure(StageFigure),
    /// Any other number, with its unit or noun: `90.00`, `5 blocks`.
    Value(String),
}

impl Subject {
    /// What a figure with this value is about. A height stands for a block, which the chain can
    /// show too.
    pub const fn of_figure(figure: StageFigure, value: u64) -> Self {
        match figure {
            StageFigure::Height | StageFigure::LowestHeight | StageFigure::NodeHeight => {
                Self::Block(value)
            }
            _ => Self::Figure(figure),
        }
    }
}
