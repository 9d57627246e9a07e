//! Connects a note with its picture.
//!
//! A panel that draws a node, a block or a number asks [`RenderContext::spot`] for its style. If
//! the note names it, it stands out, and counts as shown. The stage then adds whatever no panel has
//! shown.

use super::RenderContext;
use crate::canvas::line_writer::width;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{Mention, MentionTarget};
use std::cell::Cell;

/// The nodes, blocks and numbers that the story's current note mentions, which panels highlight. It
/// is empty outside of a stage (the presentation screen), and once the run has moved on from the
/// note.
#[derive(Default)]
pub(crate) struct Spotlight<'a> {
    mentions: &'a [Mention],
    is_shown: Vec<Cell<bool>>,
}

impl<'a> Spotlight<'a> {
    pub(crate) fn new(mentions: &'a [Mention]) -> Self {
        Self { mentions, is_shown: vec![Cell::new(false); mentions.len()] }
    }

    pub(crate) const fn mentions(&self) -> &'a [Mention] {
        self.mentions
    }

    /// Returns everything that the story's note mentions, so that a panel can decide what to keep
    /// in sight.
    pub(crate) fn subjects(&self) -> impl Iterator<Item = &'a MentionTarget> + use<'a> {
        self.mentions.iter().map(|mention| &mention.subject)
    }

    pub(crate) fn names(&self, subject: &MentionTarget) -> bool {
        self.subjects().any(|named| named == subject)
    }

    /// Returns the nodes, blocks and numbers that the story's note mentions and that no panel has
    /// shown so far.
    pub(crate) fn missing(&self) -> Vec<&'a Mention> {
        let all = self.mentions.iter().zip(&self.is_shown);
        all.filter(|(_, is_shown)| !is_shown.get()).map(|(mention, _)| mention).collect()
    }
}

impl RenderContext<'_> {
    /// Returns the style for a node, block or number that is about to be drawn in full: `usual`, or
    /// a highlight if the story's note mentions it, in which case it is recorded as shown.
    pub(crate) fn spot(&self, subject: &MentionTarget, usual: Style) -> Style {
        let mut style = usual;
        for (named, is_shown) in self.spotlight.subjects().zip(&self.spotlight.is_shown) {
            if named == subject {
                is_shown.set(true);
                style = usual.not_dim().bold().reversed();
            }
        }
        style
    }

    /// Returns `usual`, or a highlight if the story's note mentions this number with its unit or
    /// noun, such as `90.00` or `5 blocks`.
    pub(crate) fn spot_value(&self, text: &str, usual: Style) -> Style {
        self.spot(&MentionTarget::Value(text.to_owned()), usual)
    }

    /// Writes a label, and highlights the nodes and the values in it that the story's note
    /// mentions.
    pub(crate) fn put_spotted(&mut self, area: Rect, label: &str, style: Style) {
        self.line(area).put(label, style);
        for mention in self.spotlight.mentions {
            // Skip heights and figures, because their bare digits could match any number in the
            // label.
            if !matches!(mention.subject, MentionTarget::Node(_) | MentionTarget::Value(_)) {
                continue;
            }
            if let Some(start) = find_words(label, &mention.text)
                && width(&label[..start + mention.text.len()]) <= area.width.into()
                && !area.is_empty()
            {
                let style = self.spot(&mention.subject, style);
                self.line(area).skip(width(&label[..start])).put(&mention.text, style);
            }
        }
    }
}

/// Returns the byte offset at which `words` occur in `text` as whole words.
fn find_words(text: &str, words: &str) -> Option<usize> {
    text.match_indices(words).map(|(start, _)| start).find(|start| {
        let before = &text[..*start];
        let after = text[start + words.len()..].trim_start_matches([',', ':']);
        (before.is_empty() || before.ends_with(' ')) && (after.is_empty() || after.starts_with(' '))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_words_are_found() {
        assert_eq!(find_words("n12, n1, fee 2.00", "n1"), Some(5));
        assert_eq!(find_words("bob, fee 12.00", "2.00"), None);
        assert_eq!(find_words("2,000 blocks", "2"), None);
    }
}
