//! A line of text with a cursor, for commands, filters and the fields of forms.

use crate::canvas::line_writer::{LineWriter, width};
use crate::keys::Action;
use crate::style::theme::Theme;
use tui_input::{Input, InputRequest};

/// Longest text in characters; anything longer is an accidental paste.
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
    /// A text with the cursor at its end.
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self(Input::new(text.into()))
    }

    pub(crate) fn text(&self) -> &str {
        self.0.value()
    }

    /// Inserts a text at the cursor, with spaces for its tabs and line breaks. Returns false and inserts nothing if it doesn't fit.
    pub(crate) fn insert(&mut self, text: &str) -> bool {
        let characters = text.chars().map(|character| if character.is_whitespace() { ' ' } else { character });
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

    /// `None` at the end of the text.
    pub(crate) fn at_cursor(&self) -> Option<char> {
        self.text().chars().nth(self.0.cursor())
    }

    /// Draws the text and the cursor in up to `columns`. A longer text is scrolled so that the cursor is visible.
    pub(crate) fn draw(&self, writer: &mut LineWriter<'_>, columns: usize, theme: &Theme) {
        let text = self.text();
        let (before, rest) = text.split_at(text.char_indices().nth(self.0.cursor()).map_or(text.len(), |(byte, _)| byte));
        // The cursor covers a letter together with its accents.
        let next = rest.char_indices().skip(1).find(|(_, character)| width(character.encode_utf8(&mut [0; 4])) > 0);
        let (cursor, after) = rest.split_at(next.map_or(rest.len(), |(byte, _)| byte));
        let cursor = if width(cursor) == 0 { " " } else { cursor };
        let room = columns.min(writer.room()).saturating_sub(width(cursor));
        let before = before.char_indices().map(|(byte, _)| &before[byte..]).find(|end| width(end) <= room).unwrap_or_default();
        writer.put(before, theme.title).put(cursor, theme.cursor).left(
            width(after).min(room - width(before)),
            after,
            theme.title,
        );
    }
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
        Action::EmptyInput => InputRequest::DeleteFromStart,
        _ => return None,
    })
}
