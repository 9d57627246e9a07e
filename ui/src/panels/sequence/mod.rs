//! The sequence diagram: a column for each node, messages as arrows, and everything else as marks.
//!
//! This file has what is shown and selected. `choice` is what the user hides, and `rows` draws.
//! `details` opens a row of a custom protocol. `conversation` shows the captured messages on one
//! link in the same diagram, and `frame` opens one of those. On a stage, `news` marks the rows of
//! the current step.

mod choice;
pub(crate) mod conversation;
pub(crate) mod details;
pub(crate) mod frame;
pub(crate) mod news;
mod rows;

use super::relays::contains;
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::input::popup::PopUp;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use choice::Choice;
use news::News;
use ratatui::layout::Rect;
use rows::Lanes;
use rumormill_node::small_set::SmallSet;
use rumormill_scenario::state::model::{Mark, Sequence, SequenceEntry, SequenceRow, Snapshot};
use rumormill_scenario::values::format;
use std::time::Duration;

/// A longer pause between two rows is an empty line, in a panel with at least so many lines.
const PAUSE: Duration = Duration::from_millis(100);
const ROOM_FOR_PAUSES: usize = 14;
/// The same for a conversation, in which a round trip is no pause.
const PAUSE_IN_CONVERSATION: Duration = Duration::from_secs(1);
/// Columns for the size of a captured message.
const SIZE: u16 = format::BYTES_WIDTH as u16 + 2;

/// Identifies a row, and its place once it is hidden or forgotten.
type RowKey = (u64, Duration);

/// No row has this number and none is earlier, so it stands for the beginning.
const FIRST_ROW: RowKey = (u64::MAX, Duration::ZERO);

fn key(row: &SequenceRow) -> RowKey {
    (row.number, row.at)
}

#[derive(Clone, Default)]
pub(crate) struct Diagram {
    pub filter: String,
    pub choice: Choice,
    /// `None`: always the newest row.
    selected: Option<RowKey>,
    /// The first visible row while one is selected.
    top: Option<RowKey>,
    /// The nodes that were drawn last.
    columns: Vec<String>,
    /// Only on a stage.
    pub news: Option<News>,
}

/// The rows that are shown, as positions in the sequence, and the numbers of hidden messages:
/// repeated ones, and others.
struct Shown {
    positions: Vec<usize>,
    /// For each of them, the hidden repeats before it, counted from the start.
    repeats_before: Vec<u64>,
    repeats: u64,
    others: u64,
}

impl Shown {
    /// The index of a row, or of the next one that is shown, or of the last one.
    fn index(&self, sequence: &Sequence, row: Option<RowKey>) -> usize {
        let find = |is_wanted: &dyn Fn(&SequenceRow) -> bool| {
            self.positions.iter().position(|position| is_wanted(&sequence.rows[*position]))
        };
        // A conversation begins with a note about the dial, but its handshake says more.
        if row == Some(FIRST_ROW)
            && sequence.ends.is_some()
            && let Some(first_message) = find(&|row| row.entry.message().is_some())
        {
            return first_message;
        }

        let found = row.and_then(|(number, at)| {
            find(&|row| row.number == number).or_else(|| find(&|row| row.at >= at))
        });
        found.unwrap_or(self.positions.len().saturating_sub(1))
    }
}

/// The nodes of the run, and then the others that its protocols have talked to.
fn participants(snapshot: &Snapshot) -> Vec<&String> {
    let own = || snapshot.nodes.iter().map(|node| &node.name);
    let mut others: SmallSet<_> = snapshot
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

/// The bytes of all captured frames that a row stands for.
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
            let (mut nodes, message) = (row.entry.nodes().peekable(), row.entry.message());
            if nodes.peek().is_some()
                && !self.columns.is_empty()
                && !nodes.any(|node| self.columns.contains(node))
            {
                continue;
            }
            // Marks stay, because they say what the messages are about.
            let is_wanted = message.is_none_or(|message| {
                let mut texts = row.entry.nodes().chain([&message.kind, &message.data]);
                (sequence.ends.is_some() || !self.choice.hides(&message.kind))
                    && (texts.any(|text| contains(text, &self.filter))
                        || contains(&row.entry.label().1, &self.filter))
            });
            match is_wanted {
                false => shown.others += 1,
                true if is_repeat && !self.choice.shows_repeats => shown.repeats += 1,
                true => {
                    shown.positions.push(position);
                    shown.repeats_before.push(shown.repeats);
                }
            }
        }
        shown
    }

    /// The position of the selected row in its sequence.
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

    /// Moves by some rows. Beyond the last one, the newest row is selected from then on.
    pub(crate) fn step(&mut self, by: isize, sequence: Option<&Sequence>) {
        let Some(sequence) = sequence.filter(|sequence| !sequence.rows.is_empty()) else {
            // The key may be faster than the node that is asked for the rows.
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

    /// Selects the newest row from now on.
    pub(crate) const fn follow(&mut self) {
        self.selected = None;
    }

    /// Selects the row at a position of the sequence.
    pub(crate) fn select(&mut self, position: usize, sequence: Option<&Sequence>) {
        self.selected =
            sequence.and_then(|sequence| sequence.rows.get(position)).map(|row| key(row));
    }

    /// Selects the last failure, with what has led to it above.
    pub(crate) fn select_failure(&mut self, ui: &UiState) {
        let is_last = |row: &&SequenceRow| matches!(&row.entry, SequenceEntry::Failure(it) if Some(it) == ui.snapshot.failures.last());
        let failure = ui
            .snapshot
            .sequence
            .iter()
            .flat_map(|sequence| &sequence.rows)
            .map(|row| &**row)
            .find(is_last);
        (self.selected, self.top) = (failure.map(key), None);
    }

    /// Selects the next of the rows that may explain a failure: its claims, and then the faults,
    /// both from the latest to the earliest.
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
        (self.selected, self.top) = (Some(key(row)), None);
    }

    /// Asks what to show.
    pub(crate) fn ask(&self, sequence: Option<&Sequence>, about_nodes: bool) -> PopUp {
        self.choice.ask(sequence, about_nodes)
    }

    /// # Errors
    /// A message for the user.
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

    /// `remark` goes into the frame.
    fn draw_rows(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        sequence: &Sequence,
        title: &str,
        remark: Option<String>,
    ) {
        let theme = ctx.theme;
        let time =
            width(&ctx.ui.exact_time(ctx.snapshot.clock.elapsed)).max("59.999".len()) as u16 + 2;
        let nodes =
            self.choose_columns(ctx.snapshot, sequence, area.width.saturating_sub(time + 3));
        let shown = self.shown(sequence);
        let note = remark.unwrap_or_else(|| {
            ctx.join([filter_note(&self.filter), nodes, self.hidden_note(sequence, &shown)])
        });

        let inside = ctx.frame(area, title, &note);
        let (head, list) = layout::top(inside, 1);
        let visible = self.visible(sequence, &shown, list);
        let beside_times = layout::left(layout::inset(inside), time - 1).1;
        let lanes = match sequence.ends {
            Some(_) => Lanes::at_edges(
                &self.columns,
                layout::left(beside_times, beside_times.width.saturating_sub(SIZE)).0,
            ),
            None => Lanes::new(&self.columns, beside_times),
        };
        if sequence.ends.is_some()
            && let Some(((_, first), (_, last))) = visible.first().zip(visible.last())
        {
            ctx.mark_cut(&(*first..last + 1), shown.positions.len());
        }
        lanes.draw_names(ctx, head);
        (0..list.height).for_each(|row| lanes.draw_lifelines(ctx, layout::row(list, row.into())));

        let selected = shown.index(sequence, self.selected);
        for pair in visible.windows(2).filter(|pair| pair[0].0.bottom() < pair[1].0.y) {
            // A pause must not look like silence.
            let repeats = shown.repeats_before[pair[1].1] - shown.repeats_before[pair[0].1];
            if repeats > 0 {
                let text = format::plural(repeats, "repeat", "repeats");
                ctx.line(Rect { y: pair[0].0.bottom(), ..pair[0].0 })
                    .skip(1)
                    .put(&text, theme.border);
            }
        }
        for (at, index) in visible {
            let (position, row) = (shown.positions[index], &sequence.rows[shown.positions[index]]);
            let when = ctx.ui.exact_time(row.at);
            ctx.line(at).skip(1).right(usize::from(time) - 2, &when, theme.label);
            lanes.draw_entry(ctx, at, &row.entry);
            if let Some(size) = size(&row.entry) {
                ctx.line(at).end_at(SIZE.into()).right(
                    usize::from(SIZE) - 1,
                    &format::bytes(size),
                    theme.label,
                );
            }
            if let Some(news) = self.news {
                news.mark(ctx, at, row);
            }
            ctx.finish_row(
                at,
                index == selected && (ctx.active || self.selected.is_some()),
                Hit::Row(position),
            );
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

    /// The visible ones of the shown rows, with their places. They stay there while a row is
    /// selected.
    fn visible(&mut self, sequence: &Sequence, shown: &Shown, list: Rect) -> Vec<(Rect, usize)> {
        let (height, row) =
            (usize::from(list.height), |index: usize| &sequence.rows[shown.positions[index]]);
        let pause = if sequence.ends.is_some() { PAUSE_IN_CONVERSATION } else { PAUSE };
        // A stage spreads a few rows over its panel.
        let is_spread = self.news.is_some() && 2 * shown.positions.len() <= height + 1;
        // The line of each row, if all were drawn.
        let mut lines: Vec<usize> = Vec::with_capacity(shown.positions.len());
        for index in 0..shown.positions.len() {
            let has_pause = || {
                height >= ROOM_FOR_PAUSES
                    && row(index).at.saturating_sub(row(index - 1).at) >= pause
            };
            lines.push(
                lines.last().map_or(0, |last| last + 1 + usize::from(is_spread || has_pause())),
            );
        }
        let Some(selected) = lines.get(shown.index(sequence, self.selected)).filter(|_| height > 0)
        else {
            return Vec::new();
        };
        let lowest = (selected + 1).saturating_sub(height);
        let kept = self
            .top
            .filter(|_| self.selected.is_some())
            .map_or(lowest, |top| lines[shown.index(sequence, Some(top))]);
        let first = lines.partition_point(|line| *line < kept.clamp(lowest, *selected));
        self.top = Some(key(row(first)));
        let places = (first..lines.len())
            .map(|index| (layout::row(list, lines[index] - lines[first]), index));
        places.take_while(|(at, _)| !at.is_empty()).collect()
    }
}
