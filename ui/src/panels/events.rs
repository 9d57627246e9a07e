//! What has happened apart from traffic: peers that joined and left, bans, reorgs and faults.

use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::wrap;
use crate::input::outcome::Outcome;
use crate::state::location::Screen;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{RecentEvent, Time};
use std::time::Duration;

/// A crash has the time of the node's last sign of life, which can be this much older than its last lines.
const LAST_SIGN_OF_LIFE: Duration = Duration::from_secs(2);

/// The text and the time of an event change when it is repeated.
fn key(event: &&RecentEvent) -> Time {
    event.since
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

/// Whether the log reaches back to an event. Of earlier runs, it has only the last lines before a crash.
fn is_logged(ui: &UiState, event: &RecentEvent) -> bool {
    let Some(origin) = ui.snapshot.clock.origin else { return true };
    let reach = ui.snapshot.logs.first().and_then(|line| line.before_start);
    event.time >= origin || reach.is_some_and(|reach| origin.since(event.time) <= reach.saturating_add(LAST_SIGN_OF_LIFE))
}

#[derive(Clone, Default)]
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
    pub(crate) fn open(&self, ui: &UiState) -> Outcome {
        let Some(event) = self.selected(ui).cloned() else { return Outcome::Nothing };
        if let Some(reorg) = event.reorg {
            return Outcome::Open(Screen::Reorg(reorg));
        }
        if !is_logged(ui, &event) {
            return Outcome::Rejected("that was in an earlier run: see the logs in the node's data directory".to_owned());
        }
        Outcome::Open(Screen::LogAt { node: event.reporter, at: event.at })
    }

    /// The newest events get a second row if they need it, as long as three events remain visible.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let events = matching(ctx.ui);
        let size = Size::of(ctx.buf.area);
        let rows = usize::from(area.height.saturating_sub(size.border_rows()));
        let (selected, visible) = self.0.visible(rows, &events, key);
        let time = events[visible.clone()].last().map_or(0, |oldest| ctx.ui.event_time(oldest).len()).max(ctx.time_columns());
        let columns = usize::from(area.width).saturating_sub(time + if size == Size::Full { 6 } else { 4 });
        let needed = (selected + 1).saturating_sub(visible.start).max(events.len().min(3));
        let mut spare_rows = rows.saturating_sub(needed);

        let is_incomplete = ctx.snapshot.nodes.iter().any(|node| node.lacks_history);
        let mut rest = ctx.frame(area, "Events", if is_incomplete { "earlier ones unknown" } else { "" });
        if events.is_empty() {
            return ctx.placeholder(rest, "none yet");
        }

        let first = visible.start;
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
        ctx.mark_cut(&(first..end), events.len());
    }
}
