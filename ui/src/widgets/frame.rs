//! Frames of panels.

use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::widgets::{Block, Borders, Clear, Widget as _};

/// A note with the filter of a list, if there is one.
pub(crate) fn filter_note(filter: &str) -> Option<String> {
    (!filter.is_empty()).then(|| format!("/{filter}"))
}

/// Minimum number of rows of a long list below the column titles.
const MIN_ROWS: usize = 6;

impl RenderContext<'_> {
    /// Draws a frame with a title on the left and a note on the right, and returns the area inside. The frame of the panel with
    /// the focus has another color. Small screens have only a line above the panel.
    pub(crate) fn frame(&mut self, area: Rect, title: &str, note: &str) -> Rect {
        let borders = if Size::of(self.buf.area) == Size::Full { Borders::ALL } else { Borders::TOP };
        let active = self.active;
        let inside = self.draw_frame(area, borders, title, note, active);
        if active {
            self.page_rows = inside.height;
        }
        inside
    }

    /// Joins notes for the frame of a panel.
    pub(crate) fn join(&self, notes: impl IntoIterator<Item = Option<String>>) -> String {
        notes.into_iter().flatten().collect::<Vec<_>>().join(&format!(" {} ", self.glyphs.separator))
    }

    /// Clears an area and draws a frame on all sides, for a box over the page.
    pub(crate) fn floating_frame(&mut self, area: Rect, title: &str, note: &str, active: bool) -> Rect {
        self.clear(area);
        self.draw_frame(area, Borders::ALL, title, note, active)
    }

    fn draw_frame(&mut self, area: Rect, borders: Borders, title: &str, note: &str, active: bool) -> Rect {
        let area = area.intersection(self.buf.area);
        if area.is_empty() {
            return area;
        }
        let theme = self.theme;
        let style = if active { theme.focus } else { theme.border };
        let title_style = if active && theme.has_palette { theme.accent.bold() } else { theme.title };
        let block = Block::new().borders(borders).border_set(self.glyphs.border).border_style(style);
        let inside = block.inner(area);
        block.render(area, self.buf);
        let mut writer = self.line(Rect { x: area.x.saturating_add(2), width: area.width.saturating_sub(4), height: 1, ..area });
        writer.put(" ", style).put(title, title_style).put(" ", style);
        let note_columns = width(note) + 2;
        if !note.is_empty() && writer.room() > note_columns {
            writer.end_at(note_columns).put(" ", style).put(note, theme.label).put(" ", style);
        }
        inside
    }

    pub(crate) fn clear(&mut self, area: Rect) {
        Clear.render(area.intersection(self.buf.area), self.buf);
    }

    /// Draws the titles of a list's columns if `rows` rows fit below them, or at least `MIN_ROWS`. Returns the area below.
    pub(crate) fn column_titles(&mut self, area: Rect, rows: usize, left: &str, right: &str) -> Rect {
        if usize::from(area.height) <= rows.min(MIN_ROWS) {
            return area;
        }
        let (titles, below) = layout::top(area, 1);
        let style = self.theme.label;
        let mut writer = self.line(titles);
        writer.put(left, style).end_at(width(right) + 1).put(right, style);
        below
    }

    /// Explains why a panel is empty.
    pub(crate) fn placeholder(&mut self, area: Rect, text: &str) {
        let style = self.theme.label;
        self.line(area).skip(1).put(text, style);
    }
}
