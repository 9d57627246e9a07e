//! The peers of the selected node, one of them explained, and its address book.

use super::{View, conversation, peer_keys};
use crate::canvas::layout::{self, Size};
use crate::input::fault_keys;
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::peers::peer_details::PeerDetails;
use crate::panels::peers::{address_book, peer_table};
use crate::state::observed_link::ObservedLink;
use crate::state::peer_rows::PeerRow;
use crate::state::{RenderContext, UiState};
use crate::view_id::{Panel, ViewId};
use crate::widgets::list::{Scroll, rows};
use crate::widgets::table::Table;
use ratatui::layout::Rect;

const TABLE: Panel = 0;
const DETAILS: Panel = 1;
const ADDRESS_BOOK: Panel = 2;

/// The minimum height of a peer's details however many peers there are, without their frame.
const MIN_DETAILS: usize = 8;
/// The minimum height at which the address book is worth showing, without its frame.
const MIN_ADDRESS_BOOK: usize = 4;

#[derive(Clone, Default)]
pub(crate) struct Peers {
    table: peer_table::Peers,
    details: PeerDetails,
    address_book: Scroll,
}

impl Peers {
    /// Returns the node index of the selected peer, or the reason why its link cannot be changed.
    fn selected_link(&self, ui: &UiState) -> Result<Option<u32>, String> {
        let Some(row) = self.table.selected(ui) else { return Ok(None) };
        let node = ui.snapshot.nodes.iter().find(|node| node.id == row.key());
        let index = row.connected().and_then(|peer| peer.node).or(node.map(|node| node.index));
        match index.filter(|index| ui.snapshot.node(*index).is_some()) {
            Some(index) => Ok(Some(index)),
            None => Err(format!(
                "{} is not a node of this run: its link cannot be changed separately",
                row.name()
            )),
        }
    }
}

impl View for Peers {
    fn opened(&mut self, _ui: &mut UiState) {
        self.details = PeerDetails::default();
        self.address_book = Scroll::default();
    }

    fn has_panel(&self, ui: &UiState, panel: Panel) -> bool {
        match panel {
            DETAILS => self.table.selected(ui).is_some(),
            ADDRESS_BOOK => ui
                .selected_node()
                .is_some_and(|node| node.is_running() && node.address_book.is_some()),
            _ => true,
        }
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            DETAILS => self.details.step(by),
            ADDRESS_BOOK => self.address_book.step(by),
            _ => {
                self.table.step(ui, by);
                self.details = PeerDetails::default();
            }
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::Left | Action::Right => {
                ui.choose_node(action);
                ui.set_focus(TABLE);
                self.opened(ui);
            }
            Action::Enter if ui.focus() == TABLE => {
                return conversation::open(
                    self.table.selected(ui).map(|peer| ObservedLink::to_peer(ui.node, peer)),
                );
            }
            Action::Enter => {
                if let Ok(Some(index)) = self.selected_link(ui) {
                    ui.select_node(index);
                    return Followup::open_view(ViewId::Node);
                }
            }
            Action::Back => return Followup::Back,
            Action::Connect | Action::Disconnect | Action::Ban | Action::Unban | Action::Forget => {
                return peer_keys::followup(action, ui, self.selected_peer(ui));
            }
            _ => return fault_keys::followup(action, ui, self.selected_link(ui)),
        }
        Followup::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        self.table.select(ui, row);
        self.details = PeerDetails::default();
    }

    fn selected_peer<'a>(&self, ui: &'a UiState) -> Option<PeerRow<'a>> {
        self.table.selected(ui)
    }

    fn table(&mut self, _ui: &UiState) -> Option<&mut Table> {
        Some(&mut self.table.table)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        self.table.selected(ui).map(|row| row.address().unwrap_or(row.key()).to_owned())
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        let is_banned = self.table.selected(ctx.ui)?.ban(ctx.ui.selected_node()?).is_some();
        let word = if is_banned { "ban" } else { "reputation" };
        Some((word.to_owned(), word))
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let border = Size::of(ctx.buf.area).border_rows();
        let min_details = rows(MIN_DETAILS, border).min(area.height / 2);
        let max_book = rows(address_book_rows(ctx.ui), border);
        let has_book = self.has_panel(ctx.ui, ADDRESS_BOOK);

        let table_rows = rows(ctx.ui.peer_room.rows(), border + 1).min(area.height - min_details);
        let (table, rest) = layout::top(area, table_rows);
        if !self.has_panel(ctx.ui, DETAILS) {
            // The table also gets whatever the address book doesn't need.
            let book_rows = if has_book { max_book.min(rest.height) } else { 0 };
            let (table, address_book) = layout::bottom(area, book_rows);
            return vec![(TABLE, table), (ADDRESS_BOOK, address_book)];
        }

        // The address book shows only its title until it has the focus.
        let book_rows = match ctx.ui.focus() {
            ADDRESS_BOOK => max_book.min(rest.height),
            _ => u16::from(has_book),
        };
        let detail_rows = rest.height.saturating_sub(book_rows);
        let is_too_low = ctx.ui.focus() == ADDRESS_BOOK && detail_rows < min_details;
        let (details, address_book) = layout::top(rest, if is_too_low { 0 } else { detail_rows });
        vec![(TABLE, table), (DETAILS, details), (ADDRESS_BOOK, address_book)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        let Some(node) = ctx.ui.selected_node() else { return };
        match panel {
            DETAILS if let Some(row) = self.table.selected(ctx.ui) => {
                self.details.draw(ctx, area, node, row)
            }
            ADDRESS_BOOK => address_book::draw(ctx, area, node, &mut self.address_book),
            _ => self.table.draw(ctx, area, node, false),
        }
    }
}

/// Returns the height for the selected node's address book, including its titles. It grows in
/// powers of two, so that the panels rarely move.
fn address_book_rows(ui: &UiState) -> usize {
    let book = ui.selected_node().and_then(|node| node.address_book.as_ref());
    let entries = book.map_or(0, |book| book.entries.len());
    (entries + 1).next_power_of_two().max(MIN_ADDRESS_BOOK)
}
