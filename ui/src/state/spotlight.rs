//! Connects a note with its picture.
//!
//! A panel that draws a node, a block or a number asks [`RenderContext::spot`] for its style. If the note names it, it stands out, and
//! counts as shown. The stage then adds whatever no panel has shown.

use super::RenderContext;
use ratatui::style::Style;
use rumormill_scenario::preset::{Mention, Subject};
use std::cell::Cell;

/// What the note on the screen names. It is empty outside of a stage, and once the run has moved on from the note.
#[derive(Default)]
pub(crate) struct Spotlight<'a> {
    mentions: &'a [Mention],
    is_shown: Vec<Cell<bool>>,
}

impl<'a> Spotlight<'a> {
    pub(crate) fn new(mentions: &'a [Mention]) -> Self {
        Self { mentions, is_shown: vec![Cell::new(false); mentions.len()] }
    }

    /// For a panel that decides what to keep in sight.
    pub(crate) fn subjects(&self) -> impl Iterator<Item = &'a Subject> + use<'a> {
        self.mentions.iter().map(|mention| &mention.subject)
    }

    pub(crate) fn names(&self, subject: &Subject) -> bool {
        self.subjects().any(|named| named == subject)
    }

    /// What no panel has shown so far.
    pub(crate) fn missing(&self) -> Vec<&'a Mention> {
        let all = self.mentions.iter().zip(&self.is_shown);
        all.filter(|(_, is_shown)| !is_shown.get()).map(|(mention, _)| mention).collect()
    }
}

impl RenderContext<'_> {
    /// The style for a subject that is about to be drawn in full: the usual one, unless the note names it.
    pub(crate) fn spot(&self, subject: &Subject, usual: Style) -> Style {
        let Some(position) = self.spotlight.subjects().position(|named| named == subject) else { return usual };
        self.spotlight.is_shown[position].set(true);
        usual.not_dim().bold().reversed()
    }

    /// The same for a number with its unit or noun, written as in a note: `90.00`, `5 blocks`.
    pub(crate) fn spot_value(&self, text: &str, usual: Style) -> Style {
        self.spot(&Subject::Value(text.to_owned()), usual)
    }
}
