//! Relayed messages, filtered by kind, node and text; statistics by kind; and the path of one
//! message.

use super::View;
use crate::canvas::layout::{self, Size};
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::traffic::relays::{self, Relays};
use crate::panels::traffic::{bandwidth, kinds, trace};
use crate::state::location::Screen;
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{RelayKind, RelayTrace};
use strum::VariantArray;

const LIST: Panel = 0;
const KINDS: Panel = 1;
const TRAFFIC: Panel = 2;
/// The panel with the message list above an open message. It never has the focus.
const CONTEXT: Panel = 3;
/// The minimum height at which the message list is drawn above an open message.
const MIN_CONTEXT: u16 = 6;
/// The minimum width at which the message list has enough room for paths beside the statistics by
/// kind.
const ROOM_FOR_SIDE: u16 = 120;
/// The minimum height of the traffic chart.
const MIN_CHART: u16 = 6;
/// The height of the statistics by kind: enough for the kinds of messages that most runs have, with
/// the totals and the frame.
const KIND_ROWS: u16 = 24;

#[derive(Clone, Default)]
pub(crate) struct Messages {
    relays: Relays,
    trace: Scroll,
}

/// Returns the message whose path through the network is on the screen, if any.
fn traced(ui: &UiState) -> Option<&RelayTrace> {
    match ui.screen() {
        Screen::Trace(relay) => Some(relay),
        _ => None,
    }
}

impl View for Messages {
    fn opened(&mut self, ui: &mut UiState) {
        if traced(ui).is_some() {
            self.trace = Scroll::default();
        }
        // A message that was opened from the list stays selected there.
        if !ui.location.is_within_view() {
            self.relays.cursor.selected = None;
        }
    }

    fn unfocused(&mut self, ui: &UiState, panel: Panel) {
        if panel == LIST && traced(ui).is_none() {
            self.relays.cursor.selected = None;
        }
    }

    fn has_panel(&self, _ui: &UiState, panel: Panel) -> bool {
        panel != CONTEXT
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            _ if traced(ui).is_some() => self.trace.step(by),
            KINDS => {}
            _ => self.relays.step(by, ui),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::Left | Action::Right | Action::AllNodes => ui.choose_node(action),
            Action::NextKind => {
                self.relays.kind = RelayKind::VARIANTS
                    .get(self.relays.kind.map_or(0, |kind| kind as usize + 1))
                    .copied();
            }
            Action::Enter if traced(ui).is_none() => {
                return Followup::open_relay(self.relays.selected(ui), &ui.snapshot);
            }
            Action::Back if ui.focus() != LIST => ui.set_focus(LIST),
            Action::Back if self.relays.filter.is_empty() && self.relays.kind.is_some() => {
                self.relays.kind = None
            }
            Action::Back => return Followup::Back,
            _ => {}
        }
        Followup::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        self.relays.select(row, ui);
    }

    fn filter(&mut self, _ui: &UiState) -> Option<&mut String> {
        Some(&mut self.relays.filter)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        traced(ui).map(relays::copied_text).or_else(|| self.relays.selection_text(ui))
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        if traced(ctx.ui).is_some() {
            Some(("hops".to_owned(), "hops"))
        } else {
            self.relays.explained(ctx.ui)
        }
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        if let Some(relay) = traced(ctx.ui) {
            let (list, details) = layout::bottom(area, trace::height(ctx, relay));
            return if list.height < MIN_CONTEXT {
                vec![(ctx.ui.focus(), area)]
            } else {
                vec![(CONTEXT, list), (ctx.ui.focus(), details)]
            };
        }

        // On a narrow page, the statistics are below the list, and there is no chart.
        if Size::of(ctx.buf.area) != Size::Full || area.width < ROOM_FOR_SIDE {
            let kind_rows = if area.height < 14 { 3 } else { area.height * 2 / 5 };
            let (list, kinds) = layout::bottom(area, kind_rows);
            return vec![(LIST, list), (KINDS, kinds)];
        }

        let list_columns = layout::share(area.width, 62).min(area.width.saturating_sub(46));
        let (list, side) = layout::left(area, list_columns);
        let has_chart = side.height >= KIND_ROWS + MIN_CHART;
        let (kinds, chart) = layout::top(side, if has_chart { KIND_ROWS } else { side.height });
        vec![(LIST, list), (KINDS, kinds), (TRAFFIC, chart)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        match panel {
            CONTEXT => self.relays.draw(ctx, area),
            _ if let Some(relay) = traced(ctx.ui) => trace::draw(ctx, area, relay, &mut self.trace),
            LIST => self.relays.draw(ctx, area),
            KINDS => kinds::draw(ctx, area),
            _ => bandwidth::draw(
                ctx,
                area,
                ctx.ui.selected_node().filter(|_| ctx.ui.here().one_node),
            ),
        }
    }
}
