//! Active faults, the scenario's timeline and expectations, and link conditions.

use super::{View, conversation};
use crate::canvas::layout::{self, Size};
use crate::input::fault_keys;
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::history::{expectations, faults, timeline};
use crate::panels::network::links;
use crate::state::observed_link::ObservedLink;
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::list::{Cursor, Scroll, rows};
use ratatui::layout::Rect;
use rumormill_scenario::state::control::{Capability, HostCommand, UndoTarget};
use rumormill_scenario::state::model::{FaultLine, Viewpoint};

const FAULTS: Panel = 0;
const TIMELINE: Panel = 1;
const EXPECTATIONS: Panel = 2;
const LINKS: Panel = 3;

/// The number of rows that the expectations panel leaves for the links.
const MIN_LINKS: u16 = 5;

#[derive(Clone, Default)]
pub(crate) struct Faults {
    faults: Cursor<u32>,
    /// The number of rows by which the timeline is scrolled away from the current time.
    timeline: isize,
    expectations: Scroll,
    links: links::Links,
}

impl Faults {
    fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a FaultLine> {
        ui.snapshot.faults.get(self.faults.position(&ui.snapshot.faults, |fault| fault.number))
    }
}

impl View for Faults {
    fn opened(&mut self, _ui: &mut UiState) {
        *self = Self::default();
    }

    fn show_failure(&mut self, ui: &mut UiState) {
        ui.set_focus(EXPECTATIONS);
    }

    fn has_panel(&self, ui: &UiState, panel: Panel) -> bool {
        let snapshot = &ui.snapshot;
        match panel {
            TIMELINE => !snapshot.timeline.is_empty(),
            EXPECTATIONS => !snapshot.expectations.is_empty(),
            LINKS => snapshot.viewpoint() != Viewpoint::OwnNode,
            _ => true,
        }
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            FAULTS => self.faults.step(by, &ui.snapshot.faults, |fault| fault.number),
            TIMELINE => self.timeline = self.timeline.saturating_add(by),
            EXPECTATIONS => self.expectations.step(by),
            _ => self.links.step(by, ui),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::Enter if ui.focus() == LINKS => {
                let link = self
                    .links
                    .selected(ui)
                    .and_then(|link| ObservedLink::on_link(&ui.snapshot, link));
                return conversation::open(link);
            }
            Action::Enter if ui.snapshot.host.can(Capability::Faults) => {
                return self.perform(Action::UndoSelected, ui);
            }
            // Undo nothing until the user can see which fault is selected.
            Action::UndoSelected if ui.focus() != FAULTS => {
                ui.set_focus(FAULTS);
                return Followup::Rejected(
                    "select a fault first: its list has the focus now".to_owned(),
                );
            }
            Action::UndoSelected if let Some(fault) = self.selected(ui) => {
                return Followup::Send(HostCommand::Undo(UndoTarget::Fault(Some(fault.number))));
            }
            Action::Back if ui.focus() != FAULTS => {
                ui.set_focus(FAULTS);
                self.timeline = 0;
            }
            Action::Back => return Followup::Back,
            _ => return fault_keys::followup(action, ui, Ok(None)),
        }
        Followup::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        if ui.focus() == LINKS {
            self.links.select(row, ui);
        } else {
            self.faults.select(row, &ui.snapshot.faults, |fault| fault.number);
        }
    }

    /// Returns the selected fault as a line for a preset file, for the clipboard.
    fn selection_text(&self, ui: &UiState) -> Option<String> {
        let fault = self.selected(ui)?;
        Some(if fault.preset.is_empty() { fault.text.clone() } else { fault.preset.clone() })
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        if ctx.ui.focus() != FAULTS {
            return None;
        }
        let kind = self.selected(ctx.ui)?.kind.into_str();
        Some((kind.to_owned(), kind))
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        if ctx.ui.viewpoint() == Viewpoint::OwnNode {
            return vec![(FAULTS, area)];
        }

        let count = ctx.snapshot.expectations.len();
        let if_present = |panel, length| if self.has_panel(ctx.ui, panel) { length } else { 0 };
        let [faults, timeline, expectations, links] = if Size::of(ctx.buf.area) == Size::Full {
            // The faults get the whole width, which their lines for presets need.
            let (faults, rest) = layout::top(area, (area.height / 4).max(5));
            let timeline_columns = if_present(TIMELINE, layout::share(rest.width, 46));
            let (timeline, right) = layout::left(rest, timeline_columns);

            // An expectation and its measured value take a row each.
            let max_rows = right.height.saturating_sub(MIN_LINKS).max(right.height / 2);
            let expectation_rows = rows(count * 2 + 1, 2).min(max_rows);
            let (expectations, links) =
                layout::top(right, if_present(EXPECTATIONS, expectation_rows));
            [faults, timeline, expectations, links]
        } else {
            let (faults, rest) = layout::top(area, (area.height / 5).max(2));

            // The measured values get rows of their own only if they all fit.
            let max_rows = rest.height / 2;
            let with_values = rows(count * 2, 1);
            let wanted = if with_values <= max_rows { with_values } else { rows(count, 1) };
            let expectation_rows = wanted.min(max_rows).max(2);
            let (expectations, rest) =
                layout::top(rest, if_present(EXPECTATIONS, expectation_rows));

            let (timeline, links) =
                layout::top(rest, if_present(TIMELINE, rest.height.div_ceil(2)));
            [faults, timeline, expectations, links]
        };
        vec![(FAULTS, faults), (TIMELINE, timeline), (EXPECTATIONS, expectations), (LINKS, links)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        match panel {
            FAULTS => faults::list(ctx, area, &mut self.faults),
            TIMELINE => timeline::draw(ctx, area, &mut self.timeline),
            EXPECTATIONS => expectations::draw(ctx, area, &mut self.expectations),
            _ => self.links.draw(ctx, area),
        }
    }
}
