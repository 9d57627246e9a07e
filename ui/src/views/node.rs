//! One node: its peers, relayed messages, bandwidth, events and chain.

use super::logs::{is_watched_and_down, open_last_lines};
use super::stack::Stack;
use super::{View, conversation, peer_keys};
use crate::canvas::layout::{self, Size};
use crate::input::fault_keys;
use crate::input::followup::Followup;
use crate::keys::Action;
use crate::panels::chain::{cards, mining};
use crate::panels::frame::header;
use crate::panels::history::events::Events;
use crate::panels::peers::join_hints;
use crate::panels::peers::peer_table::Peers;
use crate::panels::protocol::values;
use crate::panels::sync::downloads;
use crate::panels::traffic::bandwidth;
use crate::panels::traffic::relays::Relays;
use crate::state::observed_link::ObservedLink;
use crate::state::peer_rows::PeerRow;
use crate::state::{RenderContext, UiState};
use crate::view_id::{Panel, ViewId};
use crate::widgets::list::rows;
use crate::widgets::table::Table;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::NodeSnapshot;
use rumormill_scenario::values::format;

const PEERS: Panel = 0;
pub(crate) const RELAYS: Panel = 1;
const EVENTS: Panel = 2;
const BANDWIDTH: Panel = 3;
const CHAIN: Panel = 4;
const MINING: Panel = 5;
/// The panel with the download map. It only appears during a download, and never has the focus.
const DOWNLOAD: Panel = 6;

/// The number of rows that the peer table leaves for the messages, and for the bandwidth and the
/// events beside them.
const MIN_MIDDLE: u16 = 9;
/// The combined height that the bandwidth and the events must keep for the mining panel to be shown
/// below them.
const ROOM_FOR_MINING: u16 = 22;

#[derive(Clone)]
pub(crate) struct NodePage {
    peers: Peers,
    relays: Relays,
    events: Events,
}

impl Default for NodePage {
    fn default() -> Self {
        Self { peers: Peers::default(), relays: Relays::short(), events: Events::default() }
    }
}

fn draw_status(ctx: &mut RenderContext<'_>, line: Rect, node: &NodeSnapshot) {
    let mut details = header::address_details(node);
    details.extend([&node.adversary, &node.group].into_iter().flatten().cloned());
    let position = [(ctx.node_position(node), ctx.theme.label)];
    let status = ctx.ui.snapshot.assessment.status_of(ctx.snapshot, node);
    header::title_line(ctx, line, &node.name, &details, &status, &position);
}

/// Draws the names and values that the node's custom protocols report.
fn draw_values(ctx: &mut RenderContext<'_>, line: Rect, node: &NodeSnapshot) {
    let theme = ctx.theme;
    let names = values::names(ctx.snapshot);
    let mut writer = ctx.line(line);
    for name in names {
        let Some(value) = node.values.get(name) else { continue };
        writer.skip(1).put(name, theme.label);
        writer.skip(1).put(&value.to_string(), theme.title).skip(2);
    }
}

/// Returns the height that the peer table wants. A single node without peers shows hints on how to
/// join it there, which may need more.
fn peer_table_rows(ctx: &RenderContext<'_>, page: Rect, size: Size) -> u16 {
    let table_rows = rows(ctx.ui.peer_room.rows(), size.border_rows() + 1);
    let Some(node) = ctx.ui.single_node().filter(|node| node.peers.is_empty()) else {
        return table_rows;
    };

    let inside = if size == Size::Full { layout::inset(page) } else { page };
    table_rows.max(rows(join_hints::height(ctx, inside, node), size.border_rows()))
}

fn draw_download(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot) {
    let speed = node.sync.speed().map(|speed| format!("{} blocks/s", format::decimal(speed)));
    let note = ctx.join([speed, node.sync.eta.map(format::time_left)]);
    if let Some(map) = downloads::Map::of(ctx, node) {
        map.draw(ctx, area, &ctx.title_of("Download", node), &note);
    }
}

impl View for NodePage {
    fn opened(&mut self, _ui: &mut UiState) {
        self.events = Events::default();
        self.relays.cursor.selected = None;
    }

    fn unfocused(&mut self, _ui: &UiState, panel: Panel) {
        match panel {
            EVENTS => self.events = Events::default(),
            RELAYS => self.relays.cursor.selected = None,
            _ => {}
        }
    }

    fn step(&mut self, ui: &mut UiState, by: isize) {
        match ui.focus() {
            RELAYS => self.relays.step(by, ui),
            EVENTS => self.events.step(by, ui),
            _ => self.peers.step(ui, by),
        }
    }

    fn perform(&mut self, action: Action, ui: &mut UiState) -> Followup {
        match action {
            Action::Left | Action::Right => {
                ui.choose_node(action);
                self.opened(ui);
            }
            Action::Enter if ui.focus() == RELAYS => {
                return Followup::open_relay(self.relays.selected(ui), &ui.snapshot);
            }
            Action::Enter if ui.focus() == EVENTS => return self.events.open(ui),
            Action::Enter if ui.focus() == CHAIN => return Followup::open_view(ViewId::Chain),
            Action::Enter if ui.selected_node().is_some_and(is_watched_and_down) => {
                return open_last_lines(ui);
            }
            Action::Enter if let Some(peer) = self.selected_peer(ui) => {
                return conversation::open(Some(ObservedLink::to_peer(ui.node, peer)));
            }
            Action::Enter => return Followup::open_view(ViewId::Peers),
            Action::Back => return Followup::Back,
            Action::Connect | Action::Ban | Action::Unban | Action::Forget => {
                return peer_keys::followup(action, ui, self.selected_peer(ui));
            }
            _ => return fault_keys::followup(action, ui, Ok(None)),
        }
        Followup::Nothing
    }

    fn focused(&mut self, ui: &mut UiState) {
        if ui.focus() == DOWNLOAD {
            ui.set_focus(PEERS);
        }
    }

    fn select(&mut self, ui: &mut UiState, row: usize) {
        match ui.focus() {
            RELAYS => self.relays.select(row, ui),
            EVENTS => self.events.select(row, ui),
            _ => self.peers.select(ui, row),
        }
    }

    fn selected_peer<'a>(&self, ui: &'a UiState) -> Option<PeerRow<'a>> {
        if ui.focus() == PEERS { self.peers.selected(ui) } else { None }
    }

    fn has_panel(&self, ui: &UiState, panel: Panel) -> bool {
        match panel {
            CHAIN => !ui.snapshot.is_chainless,
            MINING => ui
                .selected_node()
                .is_some_and(|node| node.mining.is_some() || node.blocks_mined > 0),
            _ => true,
        }
    }

    fn filter(&mut self, ui: &UiState) -> Option<&mut String> {
        Some(if ui.focus() == RELAYS {
            &mut self.relays.filter
        } else {
            &mut self.peers.table.filter
        })
    }

    fn selection_text(&self, ui: &UiState) -> Option<String> {
        match ui.focus() {
            PEERS => {
                self.peers.selected(ui).map(|row| row.address().unwrap_or(row.key()).to_owned())
            }
            RELAYS => self.relays.selection_text(ui),
            EVENTS => self.events.selected(ui).map(|event| event.text.clone()),
            _ => ui.selected_node().map(|node| node.address_or_name().to_owned()),
        }
    }

    fn explained(&self, ctx: &RenderContext<'_>) -> Option<(String, &'static str)> {
        match ctx.ui.focus() {
            PEERS => Some(("reputation".to_owned(), "reputation")),
            RELAYS => self.relays.explained(ctx.ui),
            _ => None,
        }
    }

    /// Draws a status line for the node if it is one of several, since the header is then about all
    /// nodes, and a line with the values of its protocols. Returns the remaining area.
    fn draw_head(&mut self, ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
        let Some(node) = ctx.ui.selected_node() else { return area };

        let (line, rest) = layout::top(area, u16::from(!ctx.ui.viewpoint().is_single()));
        draw_status(ctx, line, node);

        let (line, rest) = layout::top(rest, u16::from(!node.values.is_empty()));
        draw_values(ctx, line, node);
        rest
    }

    fn table(&mut self, _ui: &UiState) -> Option<&mut Table> {
        Some(&mut self.peers.table)
    }

    /// Lays out the Node view. During a download, the download map takes the place of the messages,
    /// which are then few and move to the place of the chain panel. While the user types a chat
    /// message, the messages take priority over the map, and on a small screen also over the chain
    /// panel.
    fn areas(&self, ctx: &RenderContext<'_>, area: Rect) -> Vec<(Panel, Rect)> {
        let is_chatting = ctx.rumor_line.is_some();
        let shows_download = !is_chatting
            && ctx.ui.selected_node().is_some_and(|node| {
                node.download().is_some_and(|download| download.is_long)
                    && downloads::Map::of(ctx, node).is_some()
            });
        let [main_panel, bottom_panel] =
            if shows_download { [DOWNLOAD, RELAYS] } else { [RELAYS, CHAIN] };
        let size = Size::of(ctx.buf.area);
        let table_rows = peer_table_rows(ctx, area, size);

        if size != Size::Full {
            let mut stack = Stack::new(ctx, area, table_rows);
            if is_chatting {
                stack.give_chain_to_relays();
            }
            let Stack { top, relays, events, bandwidth, chain } = stack;
            return vec![
                (PEERS, top),
                (main_panel, relays),
                (EVENTS, events),
                (BANDWIDTH, bandwidth),
                (bottom_panel, chain),
            ];
        }

        let (rest, bottom) = layout::bottom(area, cards::height(ctx, area));
        let (peers, middle) =
            layout::top(rest, table_rows.min(rest.height.saturating_sub(MIN_MIDDLE)));
        let side_columns = layout::share(middle.width, 40).min(80);
        let (main, side) = layout::left(middle, middle.width - side_columns);

        let shows_mining =
            side.height >= ROOM_FOR_MINING + mining::ROWS && self.has_panel(ctx.ui, MINING);
        let (side, mining) = layout::bottom(side, if shows_mining { mining::ROWS } else { 0 });

        // The chart gets about half, rounded to an even number, so both directions have the same
        // room.
        let (bandwidth, events) = layout::top(side, (side.height + 2) / 4 * 2);
        vec![
            (PEERS, peers),
            (main_panel, main),
            (EVENTS, events),
            (BANDWIDTH, bandwidth),
            (bottom_panel, bottom),
            (MINING, mining),
        ]
    }

    fn draw_panel(&mut self, ctx: &mut RenderContext<'_>, area: Rect, panel: Panel) {
        let Some(node) = ctx.ui.selected_node() else { return };
        match panel {
            PEERS => self.peers.draw(ctx, area, node, true),
            RELAYS => self.relays.draw(ctx, area),
            EVENTS => self.events.draw(ctx, area),
            BANDWIDTH => bandwidth::draw(ctx, area, Some(node)),
            CHAIN => cards::draw(ctx, area),
            DOWNLOAD => draw_download(ctx, area, node),
            _ => mining::draw(ctx, area, node),
        }
    }
}
