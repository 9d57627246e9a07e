//! What has happened apart from traffic: peers that joined and left, bans, reorgs and faults.

use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::{width, wrap};
use crate::input::fault_keys::Outcome;
use crate::state::{Hit, RenderContext, UiState};
use crate::view_id::ViewId;
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{RecentEvent, Time};

/// The text of an event changes while others join it.
fn key(event: &&RecentEvent) -> Time {
    event.time
}

/// The events of the run, or those that the shown node takes part in.
fn matching(ui: &UiState) -> Vec<&RecentEvent> {
    if let Some(own) = ui.shown_node().and_then(|node| ui.snapshot.node(node)?.events.as_ref()) {
        return own.iter().map(|event| &**event).collect();
    }

    let is_shown =
        |event: &&RecentEvent| event.nodes.is_empty() || ui.shown_node().is_none_or(|node| event.nodes.contains(&node));
    ui.snapshot.events.iter().map(|event| &**event).filter(is_shown).collect()
}

/// The positions of the most notable events that fit, each with a second row if it needs one, but of at least three.
fn notable(events: &[&RecentEvent], rows: usize, columns: usize, now: Time) -> Vec<usize> {
    let choose = |count| RecentEvent::choose(events.iter().map(|event| (event.time, event.severity.is_some())), count, now);
    let height = |position: &usize| 1 + usize::from(width(&events[*position].text) > columns);
    let fitting = (3..=rows.min(events.len())).rev().map(choose).find(|chosen| chosen.iter().map(height).sum::<usize>() <= rows);
    fitting.unwrap_or_else(|| choose(rows.min(3)))
}

#[derive(Default)]
pub(crate) struct Events(Cursor<Time>);

impl Events {
    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a RecentEvent> {
        let events = matching(ui);
        events.get(self.0.position(&events, key)).copied()
    }

    pub(crate) fn select(&mut self, position: usize, ui: &UiState) {
        self.0.select(position, &matching(ui), key);
    }

    pub(crate) fn step(&mut self, by: isize, ui: &UiState) {
        self.0.step(by, &matching(ui), key);
    }

    /// Opens the selected reorg, or else the log of the node that has reported the event, at its time.
    pub(crate) fn open(&self, ui: &mut UiState) -> Outcome {
        let Some(event) = self.selected(ui).cloned() else { return Outcome::Nothing };
        if event.reorg.is_some() {
            ui.reorg = event.reorg;
            return Outcome::Open(ViewId::Chain);
        }
        if ui.snapshot.clock.origin.is_some_and(|origin| event.time < origin) {
            return Outcome::Rejected("that was in an earlier run: see the logs in the node's data directory".to_owned());
        }
        Outcome::Open(ui.open_log(event.reporter, event.at))
    }

    /// The newest events get a second row if they need it, as long as three events remain visible. Whoever looks at real nodes may
    /// have been away, so their routine events give way to the others until the list has the focus.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let (theme, events, clock) = (ctx.theme, matching(ctx.ui), ctx.snapshot.clock);
        let size = Size::of(ctx.buf.area);
        let rows = usize::from(area.height.saturating_sub(size.border_rows()));
        let (selected, visible) = self.0.visible(rows, &events, key);
        let time = events[visible.clone()].last().map_or(0, |oldest| ctx.ui.event_time(oldest).len()).max(ctx.time_columns());
        let columns = usize::from(area.width).saturating_sub(time + if size == Size::Full { 6 } else { 4 });
        let now = clock.origin.map(|origin| origin + clock.elapsed).filter(|_| !ctx.active);
        let visible = now.map_or_else(|| visible.collect(), |now| notable(&events, rows, columns, now));
        let needed =
            if now.is_some() { visible.len() } else { (selected + 1 - visible.first().unwrap_or(&0)).max(events.len().min(3)) };
        let mut spare_rows = rows.saturating_sub(needed);
        let part = (now.is_some() && visible.len() < events.len()).then(|| format!("{} of {}", visible.len(), events.len()));
        let is_incomplete = ctx.snapshot.nodes.iter().any(|node| node.lacks_history);
        let mut rest = ctx.frame(area, "Events", &ctx.join([part, is_incomplete.then(|| "earlier ones unknown".to_owned())]));
        if events.is_empty() {
            return ctx.placeholder(rest, "none yet");
        }
        let first = visible.first().copied().unwrap_or(0);
        let mut end = first;
        for position in visible {
            if rest.is_empty() {
                break;
            }
            end = position + 1;
            let event = events[position];
            let first = wrap(&event.text, columns)[0];
            let second = event.text.trim()[first.len()..].trim_start();
            let is_wrapped = !second.is_empty() && spare_rows > 0 && rest.height > 1;
            spare_rows -= usize::from(is_wrapped);
            let (at, below) = layout::top(rest, 1 + u16::from(is_wrapped));
            rest = below;
            let when = ctx.ui.event_time(event);
            ctx.line(at).skip(1).right(time, &when, theme.label);
            let lines = if is_wrapped { [first, second] } else { [event.text.as_str(), ""] };
            for (row, line) in lines.into_iter().enumerate() {
                let text = layout::left(layout::inset(layout::row(at, row)), time as u16 + 2).1;
                match event.severity {
                    Some(severity) => {
                        let style = ctx.severity(severity).1;
                        ctx.line(text).put(line, style);
                    }
                    None => ctx.put_with_names(text, line, theme.text),
                }
            }
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
        // The note counts a selection of events.
        if now.is_none() {
            ctx.mark_cut(&(first..end), events.len());
        }
    }
}
