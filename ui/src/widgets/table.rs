//! Tables whose columns depend on the width of the screen.

use super::list::Scroll;
use crate::canvas::line_writer::{LineWriter, width};
use crate::state::{Hit, RenderContext};
use crate::style::glossary;
use crate::style::glyphs::GlyphSet;
use crate::style::theme::Theme;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeSet;

/// Column titles of earlier releases, which configurations may still contain, each with the current
/// title of that column.
const FORMER_TITLES: [(&str, &str); 12] = [
    ("block", "block id"),
    ("tip", "height"),
    ("lag", "behind"),
    ("adv", "attackers"),
    ("hostile", "attackers"),
    ("rep", "reputation"),
    ("sync", "state"),
    ("RTT", "ping"),
    ("dir", "connected"),
    ("up", "connected"),
    ("state", "remark"),
    ("last change", "remark"),
];

/// The width of the number after a centered bar.
const CENTERED_NUMBER: usize = 5;
/// The width of the shortest centered bar that is drawn.
const MIN_CENTERED_BAR: usize = 7;
/// The width of a sparkline in a table.
pub(crate) const SPARKLINE: usize = 12;

/// Resolves a column name from a configuration, which may be a former title, to one of a table's
/// `titles`.
pub(crate) fn current_title(titles: &[&'static str], name: &str) -> Option<&'static str> {
    let current =
        FORMER_TITLES.iter().find(|(former, _)| *former == name).map(|(_, current)| *current);
    [Some(name), current]
        .into_iter()
        .flatten()
        .find_map(|name| titles.iter().copied().find(|title| *title == name))
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Column {
    title: &'static str,
    /// The column's width in cells. A width of 0 hides it.
    pub width: usize,
    /// Whether the column holds numbers, which are right-aligned, as is its title.
    is_number: bool,
    /// The column's priority when space is short. Columns with priority 0 are always shown, and the
    /// others in ascending order as far as they fit.
    priority: u8,
    /// Whether the table's header shows the column's title.
    has_title: bool,
}

impl Column {
    pub(crate) const fn text(priority: u8, title: &'static str, width: usize) -> Self {
        Self { title, width, is_number: false, priority, has_title: true }
    }

    pub(crate) const fn number(priority: u8, title: &'static str, width: usize) -> Self {
        Self { title, width, is_number: true, priority, has_title: true }
    }

    /// Hides the column's title, for a column that is mostly empty and explains itself.
    pub(crate) const fn untitled(self) -> Self {
        Self { has_title: false, ..self }
    }

    /// Creates a text cell in this column.
    pub(crate) fn cell<'a>(self, text: impl Into<Cow<'a, str>>, style: Style) -> Cell<'a> {
        Cell { column: self, content: Content::Text(text.into(), style) }
    }

    pub(crate) const fn bar(self, value: f64, max: f64, style: Style) -> Cell<'static> {
        Cell { column: self, content: Content::Bar(value, max, style) }
    }

    /// Creates a cell with a symbol followed by a text.
    pub(crate) fn marked<'a>(
        self,
        symbol: (&'static str, Style),
        text: impl Into<Cow<'a, str>>,
        style: Style,
    ) -> Cell<'a> {
        self.tagged(symbol, text, style, None)
    }

    /// Creates a cell with a symbol, a text, and an optional dim tag at the end of the column.
    pub(crate) fn tagged<'a>(
        self,
        symbol: (&'static str, Style),
        text: impl Into<Cow<'a, str>>,
        style: Style,
        tag: Option<&'static str>,
    ) -> Cell<'a> {
        Cell { column: self, content: Content::Marked { symbol, text: text.into(), style, tag } }
    }

    /// Creates a cell for a number between -100 and 100, after a bar centered on zero if the column
    /// has room for one.
    pub(crate) const fn centered(self, value: f64, style: Style) -> Cell<'static> {
        Cell { column: self, content: Content::Centered(value, style) }
    }

    pub(crate) const fn sparkline(self, values: Vec<u64>, max: u64, style: Style) -> Cell<'static> {
        Cell { column: self, content: Content::Sparkline(values, max, style) }
    }
}

/// A table cell, together with the definition of its column. All rows of a table define the same
/// columns.
pub(crate) struct Cell<'a> {
    column: Column,
    content: Content<'a>,
}

enum Content<'a> {
    Text(Cow<'a, str>, Style),
    /// A bar that shows a value as a fraction of a maximum.
    Bar(f64, f64, Style),
    Marked {
        symbol: (&'static str, Style),
        text: Cow<'a, str>,
        style: Style,
        tag: Option<&'static str>,
    },
    Centered(f64, Style),
    /// A sparkline of values, scaled to a maximum.
    Sparkline(Vec<u64>, u64, Style),
}

/// Returns the columns of a row, and the width that is left of `room`. Hides the columns that the
/// user has hidden, and then others until the rest fits. Columns of the same priority are shown or
/// hidden together.
pub(crate) fn fit<const N: usize>(
    row: &[Cell<'_>; N],
    hidden: &BTreeSet<&str>,
    room: usize,
) -> ([Column; N], usize) {
    let mut columns = row.each_ref().map(|cell| cell.column);
    let mut free = room;
    for column in columns.iter_mut().filter(|column| hidden.contains(column.title.trim())) {
        column.width = 0;
    }
    for priority in 0..=columns.iter().map(|column| column.priority).max().unwrap_or(0) {
        let group = columns.iter_mut().filter(|column| column.priority == priority);
        let needed: usize = group.map(|column| column.width).sum();
        if priority == 0 || needed <= free {
            free = free.saturating_sub(needed);
        } else {
            for column in columns.iter_mut().filter(|column| column.priority == priority) {
                column.width = 0;
            }
        }
    }
    (columns, free)
}

/// Writes the titles after `indent` columns, with the one at the position `sorted` underlined. A
/// click on a title sorts the table.
pub(crate) fn header(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    indent: usize,
    columns: &[Column],
    sorted: Option<usize>,
) {
    let label = ctx.theme.label;
    let mut x = area.x.saturating_add(indent as u16);
    let mut last_titled = 0;
    for (position, column) in columns.iter().enumerate().filter(|(_, column)| column.width > 0) {
        let width_in_cells = column.width as u16;
        let cell = Rect { x, width: width_in_cells, height: area.height.min(1), ..area };
        let cell = cell.intersection(area);
        x = x.saturating_add(width_in_cells);

        // A column without a title is a bar, and a click on it sorts by the column before it.
        if !column.title.is_empty() {
            last_titled = position;
        }
        ctx.hit(cell, Hit::Column(last_titled));

        // Skip the padding instead of writing it, so that it isn't underlined.
        let text = if column.has_title { column.title.trim_start() } else { "" };
        let text_end = if column.is_number { column.width } else { column.title.len() };
        let is_sorted = sorted == Some(position);
        let style = if is_sorted { label.add_modifier(Modifier::UNDERLINED) } else { label };
        ctx.line(cell).skip(text_end.saturating_sub(width(text))).put(text, style);
    }
}

/// Writes a row's cells into `columns`, which [`fit`] has returned for the table.
pub(crate) fn row<const N: usize>(
    writer: &mut LineWriter<'_>,
    theme: &Theme,
    columns: &[Column; N],
    cells: [Cell<'_>; N],
) {
    // Each cell leaves a gap: after a text, and before a number. A number that follows a text needs
    // no gap of its own.
    let mut is_after_text = false;
    for (column, cell) in columns.iter().zip(cells).filter(|(column, _)| column.width > 0) {
        let room = column.width - 1;
        match cell.content {
            Content::Text(text, style) if column.is_number && is_after_text => {
                writer.right(column.width, &text, style);
            }
            Content::Text(text, style) if column.is_number => {
                writer.skip(1).right(room, &text, style);
            }
            Content::Text(text, style) => {
                writer.left(room, &text, style).skip(1);
            }
            Content::Bar(value, max, style) => {
                writer.skip(1).bar(room, value, max, style, theme.border);
            }
            Content::Marked { symbol: (symbol, symbol_style), text, style, tag } => {
                let tag = tag.unwrap_or_default();
                let text_room = room.saturating_sub(2 + tag.len());
                writer.left(2, symbol, symbol_style).left(text_room, &text, style);
                writer.put(tag, theme.label).skip(1);
            }
            Content::Centered(value, style) => {
                write_centered(writer, theme, column.width, value, style);
            }
            Content::Sparkline(values, max, style) => {
                // The sparkline is indented like the column's title.
                let indent = column.title.len() - column.title.trim_start().len();
                let columns = SPARKLINE.min(room);
                writer.skip(indent).sparkline(columns, &values, max, style);
                writer.skip(column.width.saturating_sub(indent + columns));
            }
        }
        is_after_text = !column.is_number;
    }
}

/// Writes a signed number at the right of `columns`, after a bar centered on zero if that fits.
fn write_centered(
    writer: &mut LineWriter<'_>,
    theme: &Theme,
    columns: usize,
    value: f64,
    style: Style,
) {
    let rounded = value.round();
    let number = if rounded == 0.0 { "0".to_owned() } else { format!("{rounded:+}") };

    // Make the bar's width odd, so that zero has a column of its own.
    let bar = columns.saturating_sub(CENTERED_NUMBER + 3) | 1;
    if bar < MIN_CENTERED_BAR {
        writer.right(columns, &number, style);
        return;
    }
    writer.skip(columns - CENTERED_NUMBER - bar);
    writer.centered_bar(bar, rounded / 100.0, style, theme.border);
    writer.right(CENTERED_NUMBER, &number, style);
}

/// A way to sort a table: the position of the column, its title, and a function for the value of a
/// row. The highest value comes first.
pub(crate) type SortKey<F> = (usize, &'static str, F);

/// The user's settings for a table: the order of its rows, a filter, and the columns.
#[derive(Clone)]
pub(crate) struct Table {
    /// The table's name in the configuration.
    pub name: &'static str,
    /// The titles of the columns that can be hidden.
    pub titles: &'static [&'static str],
    pub hidden: BTreeSet<&'static str>,
    pub filter: String,
    pub scroll: Scroll,
    /// The positions and titles of the columns that the table can be sorted by. The first one keeps
    /// the rows in their natural order.
    sort_columns: Vec<(usize, &'static str)>,
    /// The index in `sort_columns` of the column that the table is sorted by.
    sort_key: usize,
    pub reversed: bool,
}

impl Table {
    pub(crate) fn new<F>(
        name: &'static str,
        titles: &'static [&'static str],
        sort_keys: &[SortKey<F>],
    ) -> Self {
        let sort_columns = sort_keys.iter().map(|(column, title, _)| (*column, *title)).collect();
        Self {
            name,
            titles,
            hidden: BTreeSet::new(),
            filter: String::new(),
            scroll: Scroll::default(),
            sort_columns,
            sort_key: 0,
            reversed: false,
        }
    }

    /// Copies the hidden columns and the sort order from another table with the same name.
    pub(crate) fn arrange_like(&mut self, other: &Self) {
        if self.name == other.name {
            self.hidden.clone_from(&other.hidden);
            self.sort_key = other.sort_key;
            self.reversed = other.reversed;
        }
    }

    pub(crate) fn show_only(&mut self, shown: &[String]) {
        let shown: BTreeSet<&str> =
            shown.iter().filter_map(|name| current_title(self.titles, name)).collect();
        self.hidden = self.titles.iter().copied().filter(|title| !shown.contains(title)).collect();
    }

    /// Sorts the table by the next sortable column, wrapping around after the last one.
    pub(crate) fn sort_by_next(&mut self) {
        self.sort_key = (self.sort_key + 1) % self.sort_columns.len();
    }

    /// Sorts by the column at a position, or reverses the order if the table is sorted by it. Some
    /// columns cannot be sorted.
    pub(crate) fn sort_by(&mut self, column: usize) {
        match self.sort_columns.iter().rposition(|(known, _)| *known == column) {
            Some(key) if key == self.sort_key => self.reversed = !self.reversed,
            Some(key) => {
                self.sort_key = key;
                self.reversed = false;
            }
            None => {}
        }
    }

    /// Returns the position of the column that the table is sorted by, or `None` while the rows
    /// have their usual order.
    pub(crate) fn sorted_column(&self) -> Option<usize> {
        (self.sort_key > 0 || self.reversed).then(|| self.sort_columns[self.sort_key].0)
    }

    /// Returns the glossary's explanation of the sort column, as in `behind: blocks that a node …`.
    pub(crate) fn explanation(&self) -> Option<String> {
        let (_, title) = self.sort_columns[self.sort_key];
        glossary::explain(title, title)
    }

    /// Describes the sort order, as in `by height ▼`, or returns `None` while the rows have their
    /// usual order.
    pub(crate) fn order(&self, set: GlyphSet) -> Option<String> {
        let arrow = if self.reversed { set.choose("▲", "^") } else { set.choose("▼", "v") };
        self.sorted_column().map(|_| format!("by {} {arrow}", self.sort_columns[self.sort_key].1))
    }

    /// Sorts rows by the table's sort column. Rows with equal values keep their order, even if the
    /// table is reversed.
    pub(crate) fn sort<F, R: Copy, V: PartialOrd>(
        &self,
        keys: &[SortKey<F>],
        rows: &mut [R],
        value: impl Fn(&F, R) -> V,
    ) {
        if self.sort_key == 0 {
            if self.reversed {
                rows.reverse();
            }
            return;
        }
        let value = |row: &R| value(&keys[self.sort_key].2, *row);
        rows.sort_by(|a, b| {
            let order = value(b).partial_cmp(&value(a)).unwrap_or(Ordering::Equal);
            if self.reversed { order.reverse() } else { order }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::style::glyphs::Glyphs;
    use crate::style::theme::ThemeName;
    use proptest::prelude::*;
    use ratatui::buffer::Buffer;

    proptest! {
        #[test]
        fn cells_stay_in_their_columns(
            text in any::<String>(),
            width in 2..20_usize,
            is_number in any::<bool>(),
        ) {
            let column = if is_number { Column::number } else { Column::text };
            let columns =
                [Column::text(0, "before", 5), column(0, "", width), Column::text(0, "after", 5)];
            let theme = Theme::new(ThemeName::Default, Default::default());
            let glyphs = Glyphs::new(GlyphSet::Unicode);
            let mut buf = Buffer::empty(Rect::new(0, 0, 40, 1));
            let area = buf.area;
            let cells = [
                columns[0].cell("", Style::new()),
                columns[1].cell(text, Style::new()),
                columns[2].cell("", Style::new()),
            ];
            row(&mut LineWriter::new(&mut buf, area, &glyphs), &theme, &columns, cells);
            let is_outside = |x: &u16| !(5..5 + width).contains(&usize::from(*x));
            let is_blank_outside = (0..40).filter(is_outside).all(|x| buf[(x, 0)].symbol() == " ");
            prop_assert!(is_blank_outside, "{:?}", buf);
        }
    }
}
