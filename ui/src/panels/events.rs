//! What has happened apart from traffic: peers that joined and left, bans, reorgs and faults.

use crate::app::state::{Hit, RenderContext, UiState};
use crate::input::fault_keys::Outcome;
use crate::views::ViewId;
use crate::widgets::layout;
use crate::widgets::line_writer::wrap;
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{RecentEvent, Time};

/// The text of an event changes while others join it.
fn key(event: &&RecentEvent) -> Time {
    event.time
}

/// The events of the run, or those that the shown node takes part in.
fn matching(ui: &UiState) -> Vec<&RecentEvent> {
    let is_shown =
        |event: &&RecentEvent| event.nodes.is_empty() || ui.shown_node().is_none_or(|node| event.nodes.contains(&node));
    ui.snapshot.events.iter().map(|event| &**event).filter(is_shown).collect()
}

#[derive(Default)]
pub(crate) struct Events(Cursor<Time>);

impl Events {
    pub fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a RecentEvent> {
        let events = matching(ui);
        events.get(self.0.position(&events, key)).copied()
    }

    pub fn select(&mut self, position: usize, ui: &UiState) {
        self.0.select(position, &matching(ui), key);
    }

    pub fn step(&mut self, by: isize, ui: &UiState) {
        self.0.step(by, &matching(ui), key);
    }

    /// Opens the selected reorg, or else the log, which has the details of all other events.
    pub fn open(&self, ui: &mut UiState) -> Outcome {
        let Some(reorg) = self.selected(ui).map(|event| event.reorg.clone()) else { return Outcome::Nothing };
        ui.reorg = reorg;
        Outcome::Open(if ui.reorg.is_some() { ViewId::Chain } else { ViewId::Logs })
    }

    /// The newest events get a second row if they need it, as long as three events remain visible.
    pub fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let (theme, events) = (ctx.theme, matching(ctx.ui));
        let mut rest = ctx.frame(area, "Events", "");
        if events.is_empty() {
            return ctx.placeholder(rest, "none yet");
        }
        let (selected, visible) = self.0.visible(rest.height.into(), &events, key);
        let time = events[visible.clone()].last().map_or(0, |oldest| ctx.ui.event_time(oldest).len()).max(ctx.time_columns());
        let mut spare_rows = usize::from(rest.height).saturating_sub((selected - visible.start + 1).max(events.len().min(3)));
        for position in visible {
            let event = events[position];
            let first = wrap(&event.text, usize::from(rest.width).saturating_sub(time + 4))[0];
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
    }
}
