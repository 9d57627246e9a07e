//! The sequence diagram: a column for each node, messages as arrows, and everything else as marks.
//!
//! This file has what is shown and selected. `choice` is what the user hides, and `rows` draws.
//! `details` opens a row of a custom protocol. `conversation` shows the captured messages on one
//! link in the same diagram, and `frame` opens one of those. On a stage, `news` marks the rows of
//! the current step.
//!
//! A row's *position* is its place in the whole [`Sequence`], and its *index* is its place among
//! the rows that pass the filters. The sequence of a link is the one that has `ends`.

mod choice;
pub(crate) mod conversation;
pub(crate) mod details;
pub(crate) mod frame;
pub(crate) mod news;
mod rows;

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::input::popup::PopUp;
use crate::panels::traffic::relays::contains;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use choice::Choice;
use news::News;
use ratatui::layout::Rect;
use rows::Lanes;
use rumormill_scenario::state::model::{Mark, Sequence, SequenceEntry, SequenceRow, Snapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::time::Duration;

/// The pause between two rows of the sequence diagram from which an empty line separates them.
const PAUSE: Duration = Duration::from_millis(100);
/// The minimum height of a sequence diagram that shows pauses as empty lines.
const ROOM_FOR_PAUSES: usize = 14;
/// The pause between two captured messages from which an empty line separates them. It is long
/// enough that a round trip doesn't count.
const PAUSE_IN_CONVERSATION: Duration = Duration::from_secs(1);
/// The width of the column for a captured message's size.
const SIZE: u16 = format::BYTES_WIDTH as u16 + 2;

/// The identity of a diagram's row: its number, and its time, which locates it once it is hidden or
/// discarded.
type RowKey = (u64, Duration);

/// A sentinel key for the start of the diagram: no row has this number, and none is earlier.
const FIRST_ROW: RowKey = (u64::MAX, Duration::ZERO);

fn key(row: &SequenceRow) -> RowKey {
    (row.number, row.at)
}

#[derive(Clone, Default)]
pub(crate) struct Diagram {
    pub filter: String,
    pub choice: Choice,
    /// The selected row of the diagram, or `None` to follow the newest row.
    selected: Option<RowKey>,
    /// The first visible row of the diagram, which stays in place while a row is selected.
    top: Option<RowKey>,
    /// The names of the nodes that had a column in the last frame.
    columns: Vec<String>,
    /// The state for highlighting the diagram's rows that are new in the story's current step. Set
    /// only on a stage (the presentation screen of a demo or lesson).
    pub news: Option<News>,
}

/// The result of filtering a sequence diagram: the positions of the rows that are shown, and the
/// counts of hidden messages, both repeats and others.
struct Shown {
    positions: Vec<usize>,
    /// For each shown row, the cumulative number of hidden repeats before it.
    repeats_before: Vec<u64>,
    repeats: u64,
    others: u64,
}

impl Shown {
    /// Writes into each empty line between the `visible` rows how many repeats are hidden there, so
    /// that it doesn't look like silence.
    fn draw_repeat_counts(&self, ctx: &mut RenderContext<'_>, visible: &[(Rect, usize)]) {
        let style = ctx.theme.border;
        for pair in visible.windows(2) {
            let (upper_area, upper) = pair[0];
            let (lower_area, lower) = pair[1];
            let has_empty_line = upper_area.bottom() < lower_area.y;
            let repeats = self.repeats_before[lower] - self.repeats_before[upper];
            if has_empty_line && repeats > 0 {
                let text = format::plural(repeats, "repeat", "repeats");
                ctx.line(Rect { y: upper_area.bottom(), ..upper_area }).skip(1).put(&text, style);
            }
        }
    }

    /// Returns the index of a row among the shown ones. If the row is hidden, returns that of the
    /// next shown row. If there is none, or no row is given, returns that of the last.
    fn index(&self, sequence: &Sequence, row: Option<RowKey>) -> usize {
        let last = self.positions.len().saturating_sub(1);
        let Some((number, at)) = row else { return last };
        let rows = || self.positions.iter().map(|position| &sequence.rows[*position]);

        // A link's diagram starts at its handshake, which says more than the note about the dial
        // that comes before it.
        if row == Some(FIRST_ROW)
            && sequence.ends.is_some()
            && let Some(first_message) = rows().position(|row| row.entry.message().is_some())
        {
            return first_message;
        }

        let same = rows().position(|row| row.number == number);
        same.or_else(|| rows().position(|row| row.at >= at)).unwrap_or(last)
    }
}

/// Returns the names of the run's nodes, followed by those of other nodes that its protocols have
/// talked to.
fn participants(snapshot: &Snapshot) -> Vec<&String> {
    let own = || snapshot.nodes.iter().map(|node| &node.name);
    let mut others: BTreeSet<_> = snapshot
        .sequence
        .iter()
        .flat_map(|it| &it.rows)
        .flat_map(|row| row.entry.nodes())
        .collect();
    for name in own() {
        others.remove(&name);
    }
    own().chain(others).collect()
}

/// Returns the total size in bytes of the captured frames that a diagram's row stands for.
fn size(entry: &SequenceEntry) -> Option<u64> {
    let frames = entry.message()?.frames.iter().filter_map(|line| line.frame());
    frames.map(|frame| u64::from(frame.size)).reduce(u64::saturating_add)
}

impl Diagram {
    fn shown(&self, sequence: &Sequence) -> Shown {
        let mut shown = Shown {
            positions: Vec::new(),
            repeats_before: Vec::new(),
            repeats: 0,
            others: sequence.hidden,
        };
        for ((position, row), is_repeat) in sequence.rows.iter().enumerate().zip(sequence.repeats())
        {
            if !self.has_column_for(&row.entry) {
                continue;
            }

            if !self.passes_filters(sequence, &row.entry) {
                shown.others += 1;
            } else if is_repeat && !self.choice.shows_repeats {
                shown.repeats += 1;
            } else {
                shown.positions.push(position);
                shown.repeats_before.push(shown.repeats);
            }
        }
        shown
    }

    /// Returns whether an entry involves a node that has a column. That is assumed for an entry
    /// without nodes, and before the columns have been chosen.
    fn has_column_for(&self, entry: &SequenceEntry) -> bool {
        self.columns.is_empty()
            || entry.nodes().next().is_none()
            || entry.nodes().any(|node| self.columns.contains(node))
    }

    /// Returns whether an entry is of a shown kind and matches the filter text.
    fn passes_filters(&self, sequence: &Sequence, entry: &SequenceEntry) -> bool {
        // Only messages are filtered. Marks stay, because they say what the messages are about.
        let Some(message) = entry.message() else { return true };
        // Hidden kinds need no check for a link, whose sequence is built without them.
        if sequence.ends.is_none() && self.choice.hides(&message.kind) {
            return false;
        }

        let mut texts = entry.nodes().chain([&message.kind, &message.data]);
        texts.any(|text| contains(text, &self.filter)) || contains(&entry.label().1, &self.filter)
    }

    /// Returns the sequence together with the position of its selected row.
    pub(crate) fn selected<'a>(
        &self,
        sequence: Option<&'a Sequence>,
    ) -> Option<(&'a Sequence, usize)> {
        let sequence = sequence?;
        let shown = self.shown(sequence);
        Some((sequence, *shown.positions.get(shown.index(sequence, self.selected))?))
    }

    pub(crate) fn columns(&self) -> &[String] {
        &self.columns
    }

    /// Moves the selection by `by` rows. Moving past the last row makes it follow the newest row.
    pub(crate) fn step(&mut self, by: isize, sequence: Option<&Sequence>) {
        let Some(sequence) = sequence.filter(|sequence| !sequence.rows.is_empty()) else {
            // Remember a move upwards, because the key may be pressed before the node has sent the
            // rows.
            self.selected = (by < 0).then_some(FIRST_ROW);
            return;
        };

        let shown = self.shown(sequence);
        let index = if by == isize::MIN {
            self.top = None;
            shown.index(sequence, Some(FIRST_ROW))
        } else {
            shown.index(sequence, self.selected).saturating_add_signed(by)
        };
        self.selected = shown.positions.get(index).map(|position| key(&sequence.rows[*position]));
        if index == 0 {
            self.top = self.selected;
        }
    }

    /// Makes the selection follow the newest row.
    pub(crate) const fn follow(&mut self) {
        self.selected = None;
    }

    /// Selects the row at a position of the sequence.
    pub(crate) fn select(&mut self, position: usize, sequence: Option<&Sequence>) {
        self.selected =
            sequence.and_then(|sequence| sequence.rows.get(position)).map(|row| key(row));
    }

    /// Selects the row of the last failure, scrolled so that what led to it is visible above.
    pub(crate) fn select_failure(&mut self, ui: &UiState) {
        let last = ui.snapshot.failures.last();
        let mut rows = ui.snapshot.sequence.iter().flat_map(|sequence| &sequence.rows);
        let row = rows.find(|row| match &row.entry {
            SequenceEntry::Failure(failure) => Some(failure) == last,
            _ => false,
        });
        self.selected = row.map(|row| key(row));
        self.top = None;
    }

    /// Selects the next row that may explain a failure. Cycles through the rows marked as evidence,
    /// and then through the faults, each from the latest to the earliest.
    pub(crate) fn select_next_cause(&mut self, sequence: Option<&Sequence>) {
        let rows = sequence.into_iter().flat_map(|sequence| sequence.rows.iter().rev());
        let claims = rows
            .clone()
            .filter(|row| matches!(row.entry, SequenceEntry::Mark { mark: Mark::Evidence(_), .. }));
        let faults = rows.filter(|row| matches!(row.entry, SequenceEntry::Fault(_)));
        let causes: Vec<_> = claims.chain(faults).map(|row| key(row)).collect();

        let next = causes
            .iter()
            .position(|cause| Some(*cause) == self.selected)
            .map_or(0, |current| current + 1);
        if let Some(cause) = causes.get(next).or(causes.first()) {
            self.selected = Some(*cause);
            self.top = None;
        }
    }

    /// Selects the row that another diagram has selected.
    pub(crate) fn open(&mut self, row: &SequenceRow) {
        self.selected = Some(key(row));
        self.top = None;
    }

    /// Returns the pop-up for choosing which nodes and kinds of messages the diagram shows.
    pub(crate) fn ask(&self, sequence: Option<&Sequence>, about_nodes: bool) -> PopUp {
        self.choice.ask(sequence, about_nodes)
    }

    /// Applies the nodes and kinds of messages that the user chose in the diagram's pop-up.
    ///
    /// # Errors
    /// Returns a message for the user if a named node doesn't exist.
    pub(crate) fn choose(&mut self, popup: &PopUp, ui: &UiState) -> Result<(), String> {
        self.choice.apply(popup, &participants(&ui.snapshot))
    }

    pub(crate) fn selection_text(&self, ui: &UiState) -> Option<String> {
        let (sequence, position) = self.selected(ui.sequence())?;
        let entry = &sequence.rows[position].entry;
        Some(entry.message().map_or_else(|| entry.label().0, |message| message.data.clone()))
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let Some(sequence) = &ctx.snapshot.sequence else {
            let inside = ctx.frame(area, "Messages", "");
            return ctx.placeholder(inside, "no protocol has sent any yet");
        };
        let title = if sequence.protocols.is_empty() {
            "Messages".to_owned()
        } else {
            format!("Messages of {}", sequence.protocols.join(", "))
        };
        self.draw_rows(ctx, area, sequence, &title, None);
    }

    /// Draws a sequence diagram with its frame. A `remark` replaces the frame's usual note.
    fn draw_rows(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        sequence: &Sequence,
        title: &str,
        remark: Option<String>,
    ) {
        let latest_time = ctx.ui.exact_time(ctx.snapshot.clock.elapsed);
        let time_columns = width(&latest_time).max("59.999".len()) as u16;

        // The columns are chosen first, because they decide which rows are shown.
        let room_for_lanes = area.width.saturating_sub(time_columns + 5);
        let nodes_note = self.choose_columns(ctx.snapshot, sequence, room_for_lanes);
        let shown = self.shown(sequence);
        let note = remark.unwrap_or_else(|| {
            ctx.join([filter_note(&self.filter), nodes_note, self.hidden_note(sequence, &shown)])
        });
        let inside = ctx.frame(area, title, &note);
        let (head, list) = layout::top(inside, 1);

        let is_link = sequence.ends.is_some();
        let visible = self.visible(sequence, &shown, list);
        if is_link && let Some(((_, first), (_, last))) = visible.first().zip(visible.last()) {
            ctx.mark_cut(&(*first..last + 1), shown.positions.len());
        }

        // A link's diagram has the sizes of its messages at the right.
        let (_, beside_times) = layout::left(layout::inset(inside), time_columns + 1);
        let lanes = if is_link {
            let (before_sizes, _) =
                layout::left(beside_times, beside_times.width.saturating_sub(SIZE));
            Lanes::at_edges(&self.columns, before_sizes)
        } else {
            Lanes::new(&self.columns, beside_times)
        };
        lanes.draw_names(ctx, head);
        for row in 0..list.height {
            lanes.draw_lifelines(ctx, layout::row(list, row.into()));
        }
        shown.draw_repeat_counts(ctx, &visible);

        let selected = shown.index(sequence, self.selected);
        let shows_selection = ctx.active || self.selected.is_some();
        let label = ctx.theme.label;
        for (at, index) in visible {
            let position = shown.positions[index];
            let row = &sequence.rows[position];
            let time = ctx.ui.exact_time(row.at);
            ctx.line(at).skip(1).right(time_columns.into(), &time, label);
            lanes.draw_entry(ctx, at, &row.entry);
            if let Some(size) = size(&row.entry) {
                let size = format::bytes(size);
                ctx.line(at).end_at(SIZE.into()).right(usize::from(SIZE) - 1, &size, label);
            }
            if let Some(news) = self.news {
                news.mark(ctx, at, row);
            }
            ctx.finish_row(at, shows_selection && index == selected, Hit::Row(position));
        }
    }

    /// Decides which nodes get a column in this width. Returns a note if not all do.
    fn choose_columns(
        &mut self,
        snapshot: &Snapshot,
        sequence: &Sequence,
        width: u16,
    ) -> Option<String> {
        if let Some(ends) = &sequence.ends {
            self.columns = ends.to_vec();
            return None;
        }

        let all = participants(snapshot);
        self.columns = self.choice.columns(&all, Lanes::capacity(width), snapshot);
        (self.columns.len() < all.len())
            .then(|| format!("{} of {} nodes", self.columns.len(), format::exact(all.len() as u64)))
    }

    fn hidden_note(&self, sequence: &Sequence, shown: &Shown) -> Option<String> {
        let is_by_kind = sequence.ends.is_some() && shown.others == sequence.hidden;
        let hidden = match (shown.repeats, shown.others) {
            (0, 0) => return None,
            (repeats, 0) => format::plural(repeats, "repeat", "repeats"),
            (_, others) if is_by_kind && self.choice.hides_pings_and_discovery() => {
                return Some(format!("{} hidden: pings, discovery", format::exact(others)));
            }
            (_, others) if is_by_kind && self.choice.hides_only_pings() => {
                format::plural(others, "ping", "pings and pongs")
            }
            (repeats, others) => format::plural(repeats + others, "message", "messages"),
        };
        Some(format!("{hidden} hidden"))
    }

    /// Scrolls to the selected row, and returns the screen area and the index of each visible row.
    /// The scroll position is kept while a row is selected.
    fn visible(&mut self, sequence: &Sequence, shown: &Shown, list: Rect) -> Vec<(Rect, usize)> {
        let height = usize::from(list.height);
        let lines = self.line_numbers(sequence, shown, height);
        let Some(&selected_line) = lines.get(shown.index(sequence, self.selected)) else {
            return Vec::new();
        };
        if height == 0 {
            return Vec::new();
        }

        // With this line at the top, the selected row is at the bottom.
        let earliest_top = (selected_line + 1).saturating_sub(height);
        let top_line = match self.top {
            Some(top) if self.selected.is_some() => {
                lines[shown.index(sequence, Some(top))].clamp(earliest_top, selected_line)
            }
            _ => earliest_top,
        };
        let first = lines.partition_point(|line| *line < top_line);
        self.top = Some(key(&sequence.rows[shown.positions[first]]));

        (first..lines.len())
            .map(|index| (layout::row(list, lines[index] - lines[first]), index))
            .take_while(|(at, _)| !at.is_empty())
            .collect()
    }

    /// Returns the line on which each shown row would be if all were drawn, counting the empty
    /// lines that stand for pauses in a panel of this `height`.
    fn line_numbers(&self, sequence: &Sequence, shown: &Shown, height: usize) -> Vec<usize> {
        let min_pause = if sequence.ends.is_some() { PAUSE_IN_CONVERSATION } else { PAUSE };
        let shows_pauses = height >= ROOM_FOR_PAUSES;
        // A stage spreads a few rows over its panel.
        let is_spread = self.news.is_some() && 2 * shown.positions.len() <= height + 1;

        let mut lines = Vec::with_capacity(shown.positions.len());
        let mut line = 0;
        let mut previous_time = None;
        for position in &shown.positions {
            let time = sequence.rows[*position].at;
            if let Some(previous) = previous_time {
                let has_pause = shows_pauses && time.saturating_sub(previous) >= min_pause;
                line += if is_spread || has_pause { 2 } else { 1 };
            }
            lines.push(line);
            previous_time = Some(time);
        }
        lines
    }
}
