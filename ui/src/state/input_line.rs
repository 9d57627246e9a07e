//! A line of text with a cursor, for commands, filters and the fields of forms.

use crate::canvas::line_writer::{LineWriter, last_columns, width};
use crate::keys::Action;
use crate::style::theme::Theme;
use ratatui::layout::Rect;
use tui_input::{Input, InputRequest};
use unicode_segmentation::UnicodeSegmentation as _;

/// The maximum length of a text input in characters; anything longer is an accidental paste.
pub(crate) const MAX_TEXT: usize = 512;

#[derive(Clone, Debug, Default)]
pub(crate) struct InputLine(Input);

impl PartialEq for InputLine {
    fn eq(&self, other: &Self) -> bool {
        (self.text(), self.0.cursor()) == (other.text(), other.0.cursor())
    }
}

impl Eq for InputLine {}

impl InputLine {
    /// Creates an input line that holds `text`, with the cursor at its end.
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self(Input::new(text.into()))
    }

    pub(crate) fn text(&self) -> &str {
        self.0.value()
    }

    /// Inserts a text at the cursor, with spaces for its tabs and line breaks. Returns false and
    /// inserts nothing if it doesn't fit.
    pub(crate) fn insert(&mut self, text: &str) -> bool {
        let characters =
            text.chars().map(|character| if is_tab_or_break(character) { ' ' } else { character });
        let characters = characters.filter(|character| !character.is_control());
        if self.text().chars().count() + characters.clone().count() > MAX_TEXT {
            return false;
        }

        for character in characters {
            self.0.handle(InputRequest::InsertChar(character));
        }
        true
    }

    /// Moves the cursor or deletes. Does nothing for other actions.
    pub(crate) fn edit(&mut self, action: Action) {
        let Some(request) = request_for(action) else { return };
        if !matches!(action, Action::WordRight | Action::DeleteNextWord) {
            self.0.handle(request);
            return;
        }

        // A shell stops at the end of the next word, whereas `tui_input` would stop at its start.
        while self.at_cursor().is_some_and(|character| !character.is_alphanumeric()) {
            self.0.handle(request);
        }
        while self.at_cursor().is_some_and(char::is_alphanumeric) {
            self.0.handle(request);
        }
    }

    pub(crate) const fn is_edited_by(action: Action) -> bool {
        request_for(action).is_some()
    }

    /// Returns the character under the cursor, or `None` at the end of the text.
    pub(crate) fn at_cursor(&self) -> Option<char> {
        self.text().chars().nth(self.0.cursor())
    }

    /// Draws the input line's text in up to `columns`, and returns the cell of the cursor. A longer
    /// text is scrolled to keep the cursor visible.
    pub(crate) fn draw(&self, writer: &mut LineWriter<'_>, columns: usize, theme: &Theme) -> Rect {
        let text = self.text();
        let cursor = text.char_indices().nth(self.0.cursor()).map_or(text.len(), |(byte, _)| byte);
        let (before, rest) = text.split_at(cursor);

        // The cursor covers a whole grapheme, such as a letter with its accents.
        let (covered, after) = rest.split_at(rest.graphemes(true).next().map_or(0, str::len));
        let covered = if width(covered) == 0 { " " } else { covered };
        let room = columns.min(writer.room()).saturating_sub(width(covered));
        let before = last_columns(before, room);

        writer.put(before, theme.title);
        let cell = writer.area_of(|writer| writer.put(covered, theme.title));
        writer.left(width(after).min(room.saturating_sub(width(before))), after, theme.title);
        cell
    }
}

/// Returns whether a character is whitespace that one line can't show. Other spaces, such as the
/// no-break space of French or the wide space of Japanese, are part of the text.
const fn is_tab_or_break(character: char) -> bool {
    matches!(character, '\t'..='\r' | '\u{85}' | '\u{2028}' | '\u{2029}')
}

const fn request_for(action: Action) -> Option<InputRequest> {
    Some(match action {
        Action::CursorLeft => InputRequest::GoToPrevChar,
        Action::CursorRight | Action::WordRight => InputRequest::GoToNextChar,
        Action::WordLeft => InputRequest::GoToPrevWord,
        Action::CursorToStart => InputRequest::GoToStart,
        Action::CursorToEnd => InputRequest::GoToEnd,
        Action::DeleteInputCharacter => InputRequest::DeletePrevChar,
        Action::DeleteNextCharacter | Action::DeleteNextWord => InputRequest::DeleteNextChar,
        Action::DeleteWord => InputRequest::DeletePrevWord,
        Action::DeleteToEnd => InputRequest::DeleteTillEnd,
        Action::EmptyInput => InputRequest::DeleteFromStart,
        _ => return None,
    })
}
