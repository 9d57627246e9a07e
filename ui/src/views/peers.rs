//! The peers of the selected node, with their reputations, and its bans.

use super::View;
use super::peer_keys;
use crate::canvas::layout::{self, Size};
use crate::input::fault_keys::{self, Outcome};
use crate::keys::Action;
use crate::panels::{address_book, peer_details, peer_table};
use crate::state::{RenderContext, UiState};
use crate::view_id::{Panel, ViewId};
use crate::widgets::table::Table;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Node, RunKind, UserCommand};

const TABLE: Panel = 0;
const DETAILS: Panel = 1;
const BANS: Panel = 2;
const ADDRESS_BOOK: Panel = 3;

/// Rows of the details of a peer, with the border.
const DETAIL_ROWS: u16 = 15;

#[derive(Default)]
pub(crate) struct Peers {
    table: peer_table::Peers,
    /// The id of the selected ban.
    ban: Option<String>,
}

impl Peers {
    /// Position of the selected ban, if the bans have the focus.
    fn selected_ban(&self, ui: &UiState, node: &Node) -> Option<usize> {
        let last = node.bans.len().checked_sub(1).filter(|_| ui.focus == BANS)?;
        let position = self.ban.as_deref().and_then(|id| node.bans.iter().position(|ban| ban.id == id));
        Some(position.unwrap_or(0).min(last))
    }

    /// Handles an action on the selected peer or ban.
    fn manage_peer(&self, action: Action, ui: &UiState) -> Outcome {
        let Some(node) = ui.selected_node() else { return Outcome::Nothing };
        let only_ban = (action == Action::Unban && node.bans.len() == 1).then_some(0);
        match (action, self.selected_ban(ui, node).or(only_ban).map(|ban| &node.bans[ban])) {
            (Action::Unban, Some(ban)) => {
                Outcome::Send(UserCommand::Unban { node: node.index, id: ban.id.clone(), name: ban.name.clone() })
            }
            (Action::Unban, None) => Outcome::Rejected("select a ban first: bans are listed below the peers".to_owned()),
            (_, ban) => peer_keys::outcome(action, ui, &self.table, ban.is_none()),
        }
    }

    /// The index of the selected peer, or the reason why its link cannot be changed.
    fn selected_link(&self, ui: &UiState) -> Result<Option<u32>, String> {
        match self.table.selected(ui) {
            None => Ok(None),
            Some(peer) if peer.node.is_some_and(|index| ui.snapshot.node(index).is_some()) => Ok(peer.node),
            Some(peer) => Err(format!("{} is not a node of this run: its link cannot be changed separately", peer.name)),
        }
    }
}

impl View for Peers {
    fn opened(&mut self, ui: &mut UiState) {
        ui.focus = TABLE;
    }

    /// Bans follow the peers as if they were in one list.
    fn step(&mut self, ui: &mut UiState, by: isize) {
        let Some(node) = ui.selected_node() else { return };
        match self.selected_ban(ui, node) {
            Some(0) if by < 0 => ui.focus = TABLE,
            Some(ban) => {
                self.ban = node.bans.get(ban.saturating_add_signed(by).min(node.bans.len() - 1)).map(|ban| ban.id.clone());
            }
            None => {
                let has_bans = !node.bans.is_empty();
                if (!self.table.step(ui, by) || by == isize::MAX) && has_bans && ui.focus == TABLE {
                    (ui.focus, self.ban) = (BANS, None);
                    if by == isize::MAX {
                        self.step(ui, by);
                    }
                }
            }
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Outcome {
        match action {
            Action::Left | Action::Right => {
                ui.choose_node(action);
                ui.focus = TABLE;
            }
            Action::Enter if ui.focus == TABLE && !ui.enlarged => (ui.focus, ui.enlarged) = (DETAILS, true),
            Action::Enter => {
                let index = self.table.selected(ui).filter(|_| ui.focus != BANS).and_then(|peer| peer.node);
                if let Some(index) = index.filter(|index| ui.snapshot.node(*index).is_some()) {
                    ui.select_node(index);
                    return Outcome::Open(ViewId::Node);
                }
            }
            Action::Back => return Outcome::Back,
            Action::Connect | Action::Disconnect | Action::Ban | Action::Unban | Action::Forget => {
                return self.manage_peer(action, ui);
            }
            _ => return fault_keys::outcome(action, ui, self.selected_link(ui)),
        }
        Outcome::Nothing
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        self.ban = ui.selected_node().and_then(|node| node.bans.get(row)).map(|ban| ban.id.clone());
    }

    fn table(&mut self, _ui: &UiState) -> Option<&mut Table> {
        Some(&mut self.table.table)
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        let node = ui.selected_node()?;
        match self.selected_ban(ui, node) {
            Some(ban) => Some(node.bans[ban].id.clone()),
            None => self.table.selected(ui).map(|peer| peer.address.clone()),
        }
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        let word = if ctx.ui.focus == BANS { "ban" } else { "reputation" };
        Some((word.to_owned(), word))
    }

    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let is_full = Size::of(ctx.buf.area) == Size::Full;
        // Nodes of a cluster report only counters, which need less room than addresses.
        let has_addresses = ctx.snapshot.kind != RunKind::Experiment;
        let rows = match (is_full, has_addresses) {
            (true, true) => (area.height / 4).clamp(6, 12),
            (false, true) => (area.height / 3).clamp(6, 9),
            (true, false) => 6,
            (false, false) => 3,
        };
        // On a small screen, the details give way to the addresses.
        let compact_table = area.height.saturating_sub(3) * 2 / 5;
        let (area, lower) = layout::bottom(area, rows);
        let table_height = if is_full { area.height.saturating_sub(DETAIL_ROWS).max(area.height * 2 / 5) } else { compact_table };
        let (table, details) = layout::top(area, table_height);
        let (bans, address_book) = match (is_full, has_addresses) {
            (true, true) => layout::left(lower, layout::share(lower.width, 38)),
            (false, true) => layout::top(lower, 2),
            // The reason of a ban needs more room than the counters.
            (true, false) => layout::left(lower, layout::share(lower.width, if area.width < 120 { 62 } else { 50 })),
            (false, false) => layout::left(lower, lower.width),
        };
        vec![(TABLE, table), (DETAILS, details), (BANS, bans), (ADDRESS_BOOK, address_book)]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        let Some(node) = ctx.ui.selected_node() else { return };
        match panel {
            TABLE => self.table.draw(ctx, area, node, false),
            DETAILS => match self.table.selected(ctx.ui) {
                Some(peer) => peer_details::detail(ctx, area, node, peer),
                None => {
                    let inside = ctx.frame(area, "Peer", "");
                    ctx.placeholder(inside, "none is connected");
                }
            },
            BANS => peer_details::bans(ctx, area, node, self.selected_ban(ctx.ui, node)),
            _ => address_book::draw(ctx, area, node),
        }
    }
}
