//! Frames of panels.

use super::list::Hidden;
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::state::{DrawnFrame, RenderContext};
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Block, Borders, Clear, Widget as _};
use rumormill_scenario::values::format;
use std::ops::Range;

/// Returns the note for a list's frame that shows its filter, if it has one.
pub(crate) fn filter_note(filter: &str) -> Option<String> {
    (!filter.is_empty()).then(|| format!("/{filter}"))
}

/// The minimum number of rows that must remain for a long list's items for its column titles to be
/// drawn.
const MIN_ROWS: usize = 6;
/// The typical width of the indicator in a panel's border that says how many rows of a list are out
/// of view.
const CUT_MARK: usize = 14;

impl RenderContext<'_> {
    /// Draws a frame with a title on the left and a note on the right, and returns the area inside.
    /// The frame of the panel with the focus has another color. Small screens have only a line
    /// above the panel.
    pub(crate) fn frame(&mut self, area: Rect, title: &str, note: &str) -> Rect {
        let active = self.active;
        let inside = self.draw_frame(area, self.borders(), title, note, active);
        if active {
            self.page_rows = inside.height;
        }
        inside
    }

    /// Returns the inner area that [`Self::frame`] will return, without drawing anything. Use it
    /// when the frame's caption depends on how much content fits.
    pub(crate) fn inside_frame(&self, area: Rect) -> Rect {
        Block::new().borders(self.borders()).inner(area.intersection(self.buf.area))
    }

    fn borders(&self) -> Borders {
        if Size::of(self.buf.area) == Size::Full { Borders::ALL } else { Borders::TOP }
    }

    /// Draws a frame with a caption that consists of individually styled `parts`. If they don't all
    /// fit, gray parts are dropped first, and then parts from the end.
    pub(crate) fn frame_with_counts(
        &mut self,
        area: Rect,
        title: &str,
        mut parts: Vec<(String, Style)>,
    ) -> Rect {
        let inside = self.frame(area, title, "");
        let DrawnFrame { area, title, has_bottom, .. } = self.last_frame;
        let label = self.theme.label;
        let separator = format!(" {} ", self.glyphs.separator);
        let columns = |parts: &[(String, Style)]| {
            parts.iter().map(|(text, _)| width(text) + width(&separator)).sum::<usize>()
        };

        let free = Rect {
            x: title.right(),
            width: area.right().saturating_sub(title.right() + 2),
            ..title
        };
        // Without a lower border, the mark of a cut list goes into the same row.
        let room = usize::from(free.width).saturating_sub(if has_bottom { 0 } else { CUT_MARK });
        while columns(&parts) > room {
            let least_important =
                parts.iter().rposition(|(_, style)| *style == label).unwrap_or(parts.len() - 1);
            parts.remove(least_important);
        }
        if parts.is_empty() {
            return inside;
        }

        // A space at each end takes the place of the last separator.
        self.last_frame.note = self.line(free).end_at(columns(&parts) - 1).area_of(|writer| {
            for (position, (text, style)) in parts.iter().enumerate() {
                writer.put(if position == 0 { " " } else { &separator }, label).put(text, *style);
            }
            writer.put(" ", label)
        });
        inside
    }

    /// Writes into the border of the last drawn panel how many of its list's `count` rows are above
    /// and below the `visible` ones.
    pub(crate) fn mark_cut(&mut self, visible: &Range<usize>, count: usize) {
        self.mark_hidden(Hidden::around(visible, count));
    }

    pub(crate) fn mark_hidden(&mut self, hidden: Hidden) {
        let [up, down] = self.glyphs.set.choose(["↑", "↓"], ["^", "v"]);
        let counts =
            [(up, hidden.above), (down, hidden.below)].into_iter().filter(|(_, count)| *count > 0);
        let counts: Vec<String> = counts
            .map(|(arrow, count)| format!("{arrow} {}", format::exact(count as u64)))
            .collect();
        if counts.is_empty() {
            return;
        }
        let (text, style) = match hidden.in_trouble {
            0 => (format!(" {} more ", counts.join(" ")), self.theme.label),
            count => (
                format!(" {} more, {} in trouble ", counts.join(" "), format::exact(count as u64)),
                self.theme.warn,
            ),
        };
        self.mark(&text, style);
    }

    /// Writes the number of links that a picture omits into the border of the last drawn panel.
    /// `kind` is empty, or an adjective with a space after it.
    pub(crate) fn mark_undrawn_links(&mut self, count: usize, kind: &str) {
        if count > 0 {
            let links =
                format::plural(count as u64, &format!("{kind}link"), &format!("{kind}links"));
            self.mark(&format!(" {links} not drawn "), self.theme.label);
        }
    }

    /// Writes a short text into the bottom border of the last drawn panel, or after its title if it
    /// has no bottom border.
    fn mark(&mut self, text: &str, style: Style) {
        let DrawnFrame { area, has_bottom, title, note } = self.last_frame;
        if has_bottom {
            let border = layout::inset(layout::inset(layout::bottom(area, 1).1));
            self.line(border).end_at(width(text)).put(text, style);
            return;
        }

        // If the mark would run into the note, erase the note, so that no piece of it remains.
        let overlaps_note = usize::from(title.right()) + width(text) > usize::from(note.x);
        if !note.is_empty() && overlaps_note {
            let line = self.glyphs.border.horizontal_top.repeat(note.width.into());
            let border = self.theme.border;
            self.line(note).put(&line, border);
        }

        let columns = area.right().saturating_sub(title.right());
        self.line(Rect { x: title.right(), width: columns, ..title }).put(text.trim_start(), style);
    }

    /// Joins the parts of a panel's caption with separators, skipping those that are `None`.
    pub(crate) fn join(&self, notes: impl IntoIterator<Item = Option<String>>) -> String {
        notes
            .into_iter()
            .flatten()
            .collect::<Vec<_>>()
            .join(&format!(" {} ", self.glyphs.separator))
    }

    /// Clears an area and draws a frame on all sides, for a box over the page.
    pub(crate) fn floating_frame(
        &mut self,
        area: Rect,
        title: &str,
        note: &str,
        active: bool,
    ) -> Rect {
        self.clear(area);
        self.draw_frame(area, Borders::ALL, title, note, active)
    }

    fn draw_frame(
        &mut self,
        area: Rect,
        borders: Borders,
        title: &str,
        note: &str,
        active: bool,
    ) -> Rect {
        let area = area.intersection(self.buf.area);
        self.last_frame = DrawnFrame::default();
        if area.is_empty() {
            return area;
        }
        let theme = self.theme;
        let style = if active { theme.focus } else { theme.border };
        let title_style =
            if active && theme.has_palette { theme.accent.bold() } else { theme.title };
        let block =
            Block::new().borders(borders).border_set(self.glyphs.border).border_style(style);
        let inside = block.inner(area);
        block.render(area, self.buf);
        let mut writer = self.line(Rect {
            x: area.x.saturating_add(2),
            width: area.width.saturating_sub(4),
            height: 1,
            ..area
        });
        let title =
            writer.area_of(|writer| writer.put(" ", style).put(title, title_style).put(" ", style));
        let note_columns = width(note) + 2;
        let note = if !note.is_empty() && writer.room() > note_columns {
            writer
                .end_at(note_columns)
                .area_of(|writer| writer.put(" ", style).put(note, theme.label).put(" ", style))
        } else {
            Rect::ZERO
        };
        self.last_frame = DrawnFrame { area, has_bottom: borders == Borders::ALL, title, note };
        inside
    }

    pub(crate) fn clear(&mut self, area: Rect) {
        Clear.render(area.intersection(self.buf.area), self.buf);
    }

    /// Draws a list's column titles, provided that they leave room for all its `rows` or for at
    /// least `MIN_ROWS` of them. Returns the area that remains for the list.
    pub(crate) fn column_titles(
        &mut self,
        area: Rect,
        rows: usize,
        left: &str,
        right: &str,
    ) -> Rect {
        if usize::from(area.height) <= rows.min(MIN_ROWS) {
            return area;
        }
        let (titles, below) = layout::top(area, 1);
        let style = self.theme.label;
        let mut writer = self.line(titles);
        writer.put(left, style).end_at(width(right) + 1).put(right, style);
        below
    }

    /// Draws a dim text that explains why a panel is empty.
    pub(crate) fn placeholder(&mut self, area: Rect, text: &str) {
        let style = self.theme.label;
        self.line(area).skip(1).put(text, style);
    }
}
