//! The Messages view while it shows one link: its diagram, and the fields and bytes of the selected
//! message.

use super::View;
use super::stack::side_by_side;
use crate::canvas::layout::{self, Size};
use crate::input::followup::Followup;
use crate::input::popup::PopUp;
use crate::keys::Action;
use crate::panels::protocol::sequence::conversation::{
    ConversationDiagram, PURPOSE_ROWS, ROOM_FOR_SIDE, SIDE,
};
use crate::panels::protocol::sequence::frame::Part;
use crate::state::location::Screen;
use crate::state::observed_link::ObservedLink;
use crate::state::{RenderContext, UiState};
use crate::view_id::Panel;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Sequence;
use std::sync::Arc;

const DIAGRAM: Panel = 0;
const FIELDS: Panel = 1;
const BYTES: Panel = 2;

/// The percentage of the rows beside the diagram that go to a message's fields.
const FIELDS_SHARE: u16 = 60;
/// The percentage of the rows that the diagram keeps on a narrow screen while a message is open.
const DIAGRAM_SHARE: u16 = 30;
/// The width of a hex dump with eight bytes in a row.
const BYTES_WIDTH: u16 = 33;

/// Opens the page with the captured messages of a link, or asks the user to select a link if there
/// is none.
pub(super) fn open(link: Option<ObservedLink>) -> Followup {
    match link {
        Some(link) => Followup::Open(Screen::Conversation(link)),
        None => Followup::rejected("select a peer or a link first"),
    }
}

#[derive(Clone, Default)]
pub(crate) struct ConversationPage {
    rows: ConversationDiagram,
    fields: Scroll,
    bytes: Scroll,
}

impl ConversationPage {
    fn sequence(&mut self, ui: &UiState) -> Option<Arc<Sequence>> {
        self.rows.update(&ui.snapshot, ui.observed_link()?)
    }

    fn scroll_to_top(&mut self) {
        self.fields = Scroll::default();
        self.bytes = Scroll::default();
    }
}

impl View for ConversationPage {
    fn opened(&mut self, _ui: &mut UiState) {
        *self = Self::default();
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            FIELDS => self.fields.step(by),
            BYTES => self.bytes.step(by),
            _ => {
                let sequence = self.sequence(ui);
                self.rows.diagram.step(by, sequence.as_deref());
                self.scroll_to_top();
            }
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        let sequence = self.sequence(ui);
        match action {
            Action::NextKind => return Followup::Prompt(self.rows.ask()),
            Action::Enter if ui.focus() == DIAGRAM => {
                // Pin the selection to this row, so that it stays while newer rows arrive.
                self.rows.diagram.step(0, sequence.as_deref());
                if !self.rows.unfold() {
                    ui.set_focus(FIELDS);
                }
            }
            Action::Enter => ui.set_focus(if ui.focus() == FIELDS { BYTES } else { FIELDS }),
            Action::Back => return Followup::Back,
            _ => {}
        }
        Followup::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        let sequence = self.sequence(ui);
        self.rows.diagram.select(row, sequence.as_deref());
        self.scroll_to_top();
    }

    fn choose(&mut self, popup: &PopUp, ui: &UiState) -> Result<(), String> {
        self.rows.diagram.choose(popup, ui)
    }

    fn filter(&mut self, _ui: &UiState) -> Option<&mut String> {
        Some(&mut self.rows.diagram.filter)
    }

    /// Returns the selected message's bytes in hex, or the text of a note, for the clipboard.
    fn selection_text(&self, _ui: &UiState) -> Option<String> {
        let entry = &self.rows.selected()?.entry;
        Some(match entry.message().and_then(|message| message.frames.first()?.frame()) {
            Some(frame) => hex::encode(&frame.start),
            None => entry.label().0,
        })
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let size = Size::of(ctx.buf.area);

        if area.width >= ROOM_FOR_SIDE {
            let (diagram, side) = side_by_side(size, area, area.width - SIDE);
            let (fields, bytes) = layout::top(side, layout::share(side.height, FIELDS_SHARE));
            return vec![(DIAGRAM, diagram), (FIELDS, fields), (BYTES, bytes)];
        }
        if ctx.ui.focus() == DIAGRAM {
            let (diagram, purpose) = layout::bottom(area, PURPOSE_ROWS + size.border_rows() - 1);
            return vec![(DIAGRAM, diagram), (FIELDS, purpose)];
        }

        let (diagram, lower) = layout::top(area, layout::share(area.height, DIAGRAM_SHARE));
        let (fields, bytes) = side_by_side(size, lower, lower.width.saturating_sub(BYTES_WIDTH));
        vec![(DIAGRAM, diagram), (FIELDS, fields), (BYTES, bytes)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        let Some(link) = ctx.ui.observed_link() else { return };
        // Update the rows for every panel, because an enlarged one is drawn without the diagram.
        self.rows.update(ctx.snapshot, link);
        match panel {
            FIELDS => {
                self.rows.draw_row(ctx, area, self.rows.selected(), Part::Fields(&mut self.fields))
            }
            BYTES => {
                self.rows.draw_row(ctx, area, self.rows.selected(), Part::Bytes(&mut self.bytes))
            }
            _ => self.rows.draw(ctx, area, link),
        }
    }
}
