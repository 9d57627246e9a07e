//! The table of a node's peers.

use super::order::{Rank, SortValue};
use super::{absent_peers, join_hints, peer_details};
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::width;
use crate::panels::traffic::bandwidth;
use crate::panels::traffic::relays::contains;
use crate::state::peer_rows::{PeerRow, PeerStanding};
use crate::state::{Hit, RenderContext, UiState};
use crate::view_id::ViewId;
use crate::widgets::frame::filter_note;
use crate::widgets::table::{self, Cell, Column, SortKey, Table};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::MAX_NAME;
use rumormill_scenario::state::limits::FORMER_PEERS;
use rumormill_scenario::state::model::{
    Direction, NodeSnapshot, Obstacle, Peer, PeerTrouble, Reason,
};
use rumormill_scenario::values::format::{self, id_prefix};
use std::borrow::Cow;
use std::time::Duration;

const SORT_KEYS: [SortKey<SortValue>; 11] = [
    (0, "arrival", |_| Rank::Number(0.0)),
    (0, "name", |peer| Rank::of_text(&peer.name)),
    (1, "direction", |peer| Rank::of_text(direction(peer))),
    (1, "connected", |peer| Rank::Number(-peer.connected_at.as_secs_f64())),
    (2, "height", |peer| Rank::Number(peer.height as f64)),
    (3, "ping", |peer| Rank::Number(peer.rtt.map_or(-1.0, |rtt| rtt.as_secs_f64()))),
    (REPUTATION, "reputation", |peer| Rank::Number(-peer.reputation)),
    (5, "in/s", |peer| Rank::Number(peer.rate.0 as f64)),
    (6, "out/s", |peer| Rank::Number(peer.rate.1 as f64)),
    (8, "address", |peer| Rank::of_text(&peer.address)),
    (10, "version", |peer| Rank::of_text(&peer.agent)),
];

/// The width of the marker before the selected peer's row.
const SIGN: usize = 1;
/// The index of the peer table's reputation column.
const REPUTATION: usize = 4;
/// The index of the peer table's column for the traffic sparkline.
const LAST_MINUTE: usize = 7;
/// The index of the peer table's remark column.
const REMARK: usize = 11;
/// The minimum width of the peer table's reputation column, including its bar.
const MIN_REPUTATION: usize = 16;
/// The maximum width of the peer table's reputation column, including its bar.
const MAX_REPUTATION: usize = 25;
/// The basic width of the column for remarks about peers.
const REMARK_COLUMNS: usize = 26;
/// The spare width that goes to the remark column before the reputation bar grows.
const SPARE_REMARK: usize = 12;
/// How long the reason for a penalty is shown beside a peer whose reputation is still good.
const RECENT_PENALTY: Duration = Duration::from_secs(30);

/// Returns the width of the column for the names of a node's peers, with their symbols. Most names
/// fit into its minimum, so that a new peer does not move the other columns.
pub(crate) fn name_columns(node: &NodeSnapshot) -> usize {
    let absent = node
        .absent_peers
        .iter()
        .map(|peer| &peer.name)
        .chain(node.bans.iter().map(|ban| &ban.name));
    let names = node.peers.iter().map(|peer| &peer.name).chain(absent);
    let longest = names.map(|name| width(name)).max().unwrap_or(0).clamp(8, MAX_NAME);

    let tagged =
        node.peers.iter().filter_map(|peer| Some(width(&peer.name) + 1 + tag(node, peer)?.len()));
    tagged.fold(longest, usize::max) + 3
}

/// Returns the `practice` tag that follows a peer's name if it is a practice peer on the node's own
/// machine. The trailing space separates the tag from the next column.
fn tag(node: &NodeSnapshot, peer: &Peer) -> Option<&'static str> {
    peer.is_practice_peer_of(node).then_some("practice ")
}

fn direction(peer: &Peer) -> &'static str {
    if peer.direction == Direction::Inbound { "in" } else { "out" }
}

/// Returns why the node and a peer don't accept each other's blocks, if anything prevents it.
pub(super) fn incompatibility(peer: &Peer) -> Option<String> {
    match (peer.obstacle, peer.clock_offset) {
        (Some(Obstacle::FinalBlock { .. }), _) => Some("lacks the final block".to_owned()),
        (_, Some(offset)) => {
            let side = if offset > 0 { "ahead" } else { "behind" };
            Some(format!(
                "clock {} {side}",
                format::duration(Duration::from_secs(offset.unsigned_abs()))
            ))
        }
        (Some(_), None) => Some("blocks from the future".to_owned()),
        (None, None) => None,
    }
}

/// Returns a remark on anything unusual about a peer: a pending handshake, trouble, a recent
/// penalty, or how the node has reached it.
fn remark<'a>(
    ctx: &RenderContext<'_>,
    node: &NodeSnapshot,
    peer: &'a Peer,
) -> Option<(Cow<'a, str>, Style)> {
    let theme = ctx.theme;
    if !peer.is_ready {
        return Some(("handshake".into(), theme.busy));
    }
    if let Some(trouble) = ctx.snapshot.peer_trouble(node, peer) {
        let text = match trouble {
            PeerTrouble::Silent(time) => format!("silent for {}", format::duration(time)),
            PeerTrouble::Penalized => {
                peer.worst_penalty().map_or("poor reputation", Reason::short).to_owned()
            }
            PeerTrouble::Flooding(rate) => format!("flood: {} messages/s", format::count(rate)),
            PeerTrouble::Incompatible => incompatibility(peer)?,
            PeerTrouble::Behind(blocks) => {
                format!("{} behind", format::plural(blocks, "block", "blocks"))
            }
        };
        return Some((text.into(), theme.warn));
    }

    // A penalty is worth a remark while it is recent, or while the reputation is still negative.
    let still_matters = |at: Duration| {
        peer.reputation <= -1.0 || ctx.snapshot.clock.elapsed.saturating_sub(at) < RECENT_PENALTY
    };
    let mut penalties = peer.reputation_history.iter().filter(|change| change.delta < 0.0);
    if let Some(penalty) = penalties.find(|penalty| still_matters(penalty.at)) {
        return Some((penalty.reason.short().into(), theme.warn));
    }

    let observed = peer.node.and_then(|index| ctx.snapshot.node(index));
    match observed.and_then(|node| node.adversary.as_deref()) {
        Some(behavior) => Some((format!("attacker: {behavior}").into(), theme.bad)),
        None => peer.is_punched.then(|| ("hole punching".into(), theme.label)),
    }
}

/// Returns the symbol before a connected peer's name, which has the peer's color while all is well.
fn symbol(
    ctx: &RenderContext<'_>,
    peer: &Peer,
    trouble: Option<PeerTrouble>,
) -> (&'static str, Style) {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let observed = peer.node.and_then(|index| ctx.snapshot.node(index));
    if !peer.is_ready {
        (glyphs.syncing, theme.busy)
    } else if observed.is_some_and(|node| node.adversary.is_some()) {
        (glyphs.adversary, theme.bad)
    } else if trouble.is_some() {
        (glyphs.lagging, theme.warn)
    } else {
        (if peer.is_punched { glyphs.router } else { glyphs.ok }, ctx.name_style(&peer.name))
    }
}

/// Returns the styled counts for the peer table's frame: how many peers are connected, and how many
/// have each kind of trouble.
fn counts(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> Vec<(String, Style)> {
    let theme = ctx.theme;
    let connected = node.peers.iter().filter(|peer| peer.is_ready).count();
    let is_at_limit = connected > 0 && connected >= node.max_peers as usize;
    let limit = if is_at_limit { ", the limit" } else { "" };
    let mut parts = vec![(format!("{connected} connected{limit}"), theme.label)];

    let tally = PeerTally::of(ctx, node);
    let adversaries = ctx.snapshot.adversary_peers(node) as u64;
    // The node remembers a limited number of former peers, so more may have left.
    let former = node.absent_peers.iter().filter(|peer| peer.id.is_some()).count();
    let gone = if former >= FORMER_PEERS { "+ gone" } else { " gone" };
    let kinds = [
        (tally.silent, " silent", theme.warn),
        (tally.behind, " behind", theme.warn),
        (tally.penalized, " penalized", theme.warn),
        (tally.flooding, " flooding", theme.warn),
        (tally.incompatible, " incompatible", theme.warn),
        (adversaries, if adversaries == 1 { " attacker" } else { " attackers" }, theme.bad),
        (node.ban_count(), " banned", theme.bad),
        (tally.lost + tally.left, gone, if tally.lost > 0 { theme.warn } else { theme.label }),
    ];
    for (count, suffix, style) in kinds {
        if count > 0 {
            parts.push((format!("{}{suffix}", format::exact(count)), style));
        }
    }
    parts
}

/// The number of a node's peers that have each kind of trouble, or are gone.
#[derive(Default)]
struct PeerTally {
    silent: u64,
    behind: u64,
    penalized: u64,
    flooding: u64,
    incompatible: u64,
    lost: u64,
    left: u64,
}

impl PeerTally {
    fn of(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> Self {
        let mut tally = Self::default();
        for row in PeerRow::all(node) {
            match row.standing(ctx.snapshot, node) {
                PeerStanding::Troubled(PeerTrouble::Silent(_)) => tally.silent += 1,
                PeerStanding::Troubled(PeerTrouble::Behind(_)) => tally.behind += 1,
                PeerStanding::Troubled(PeerTrouble::Penalized) => tally.penalized += 1,
                PeerStanding::Troubled(PeerTrouble::Flooding(_)) => tally.flooding += 1,
                PeerStanding::Troubled(PeerTrouble::Incompatible) => tally.incompatible += 1,
                PeerStanding::Lost => tally.lost += 1,
                PeerStanding::Left => tally.left += 1,
                PeerStanding::Fine | PeerStanding::Banned | PeerStanding::Unreached => {}
            }
        }
        tally
    }
}

/// Returns a function that builds the table cells of a peer, given the columns that are shown. The
/// columns are wide enough for all peers. `is_short` leaves out the address, id and version.
fn cells<'a>(
    node: &'a NodeSnapshot,
    is_short: bool,
) -> impl Fn(&RenderContext<'_>, &'a Peer, &[Column]) -> [Cell<'a>; 12] {
    let longest_address = node.peers.iter().map(|peer| width(&peer.address)).max().unwrap_or(0);
    let address_width = if longest_address <= "127.0.0.1:65535".len() { 18 } else { 24 };
    let unless_short = |width| if is_short { 0 } else { width };
    let peak = node.peers.iter().flat_map(|peer| &peer.rate_history).copied().max().unwrap_or(0);

    let name = Column::text(0, "  peer", name_columns(node));
    let connected = Column::text(3, "connected", 12);
    let height = Column::number(0, "height", peer_details::height_columns(node));
    let ping = Column::number(0, "ping", format::MILLIS_WIDTH + 2);
    let reputation = Column::number(0, "reputation", MIN_REPUTATION);
    let rate_in = Column::number(1, "in/s", format::BYTES_WIDTH + 2);
    let rate_out = Column::number(1, "out/s", format::BYTES_WIDTH + 2);
    let last_minute = Column::text(2, "  last minute", table::SPARKLINE + 3);
    let address = Column::text(5, "  address", unless_short(address_width));
    let id = Column::text(5, " id", unless_short(10));
    let version = Column::text(5, " version", unless_short(17));
    let remarks = Column::text(4, "  remark", REMARK_COLUMNS).untitled();

    move |ctx, peer, shown| {
        let theme = ctx.theme;
        let color = ctx.name_style(&peer.name);
        let trouble = ctx.snapshot.peer_trouble(node, peer);
        let direction = direction(peer);
        let age = format::duration(ctx.snapshot.clock.elapsed.saturating_sub(peer.connected_at));
        let (ping_text, ping_style) = peer_details::ping(theme, peer);
        let reputation_style = peer_details::reputation_style(theme, peer.reputation, node.rules);
        let (remark, remark_style) = remark(ctx, node, peer)
            .map_or_else(Default::default, |(text, style)| (format!("  {text}"), style));

        // If the remark's own column has no room, a remark takes the place of the sparkline.
        let lacks_remarks = shown.get(REMARK).is_some_and(|column| column.width == 0);
        let traffic = if lacks_remarks && !remark.is_empty() {
            last_minute.cell(remark.clone(), remark_style)
        } else {
            last_minute.sparkline(peer.rate_history.clone(), peak, color)
        };

        [
            name.tagged(symbol(ctx, peer, trouble), &peer.name, color.bold(), tag(node, peer)),
            connected.cell(format!("{direction:<4}{age:>7}"), theme.text),
            height
                .cell(peer_details::height(ctx, peer), peer_details::height_style(theme, trouble)),
            ping.cell(ping_text, ping_style),
            reputation.centered(peer.reputation, reputation_style),
            rate_in.cell(bandwidth::rate(node, peer.rate.0), theme.text),
            rate_out.cell(bandwidth::rate(node, peer.rate.1), theme.text),
            traffic,
            address.cell(format!("  {}", peer.address), theme.label),
            id.cell(format!(" {}", id_prefix(&peer.id)), theme.label),
            version.cell(format!(" {}", peer_details::agent(ctx, peer)), theme.label),
            remarks.cell(remark, remark_style),
        ]
    }
}

/// Distributes the peer table's spare width between the reputation bar and the column that shows
/// the remarks.
fn stretch(columns: &mut [Column; 12], free: usize) {
    let remarks = [REMARK, LAST_MINUTE].into_iter().find(|column| columns[*column].width > 0);
    let wanted = if remarks.is_some() { free.saturating_sub(SPARE_REMARK) } else { free };
    let bar =
        if columns[REPUTATION].width > 0 { wanted.min(MAX_REPUTATION - MIN_REPUTATION) } else { 0 };
    columns[REPUTATION].width += bar;
    if let Some(column) = remarks {
        columns[column].width += free - bar;
    }
}

/// The titles of the columns that can be hidden.
const TITLES: &[&str] = &[
    "connected",
    "height",
    "ping",
    "reputation",
    "in/s",
    "out/s",
    "last minute",
    "address",
    "id",
    "version",
    "remark",
];

#[derive(Clone)]
pub(crate) struct Peers {
    pub table: Table,
    sort_keys: &'static [SortKey<SortValue>],
    is_listed: Listing,
}

/// A predicate that decides whether a node's peer belongs in a table.
type Listing = fn(&NodeSnapshot, PeerRow<'_>) -> bool;

impl Default for Peers {
    fn default() -> Self {
        Self::new("peers", TITLES, &SORT_KEYS, |_, _| true)
    }
}

impl Peers {
    pub(crate) fn new(
        name: &'static str,
        titles: &'static [&'static str],
        sort_keys: &'static [SortKey<SortValue>],
        is_listed: Listing,
    ) -> Self {
        Self { table: Table::new(name, titles, sort_keys), sort_keys, is_listed }
    }

    /// Returns the peers that match the filter. The connected ones come first, in the user's sort
    /// order.
    fn rows<'a>(&self, node: &'a NodeSnapshot) -> Vec<PeerRow<'a>> {
        let mut rows = PeerRow::all(node);
        rows.retain(|row| (self.is_listed)(node, *row) && self.matches(*row));
        let connected = rows.iter().take_while(|row| row.connected().is_some()).count();
        self.table
            .sort(self.sort_keys, &mut rows[..connected], |value, row| row.connected().map(value));
        rows
    }

    fn matches(&self, row: PeerRow<'_>) -> bool {
        let agent = row.last_seen().map(|peer| peer.agent.as_str());
        let mut texts = [row.name(), row.key()].into_iter().chain(row.address()).chain(agent);
        texts.any(|text| contains(text, &self.table.filter))
    }

    /// Returns the selected peer, or the first one if the filter hides it, because keys must not
    /// apply to a hidden peer.
    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<PeerRow<'a>> {
        let rows = self.rows(ui.selected_node()?);
        rows.get(selected_row(ui, &rows)).copied()
    }

    /// Selects a peer `by` rows away.
    pub(crate) fn step(&self, ui: &mut UiState, by: isize) {
        let Some(node) = ui.selected_node() else { return };
        let position = selected_row(ui, &self.rows(node));
        self.select(ui, position.saturating_add_signed(by));
    }

    /// Selects the peer in a row, or in the last one.
    pub(crate) fn select(&self, ui: &mut UiState, position: usize) {
        let Some(node) = ui.selected_node() else { return };
        let rows = self.rows(node);
        if let Some(row) = rows.get(position).or(rows.last()) {
            ui.peer = Some(row.key().to_owned());
        }
    }

    /// Draws the table of a node's peers. `is_short` leaves out the address, id and version.
    pub(crate) fn draw(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        node: &NodeSnapshot,
        is_short: bool,
    ) {
        let mut notes: Vec<_> =
            self.choices(ctx).into_iter().flatten().map(|note| (note, ctx.theme.title)).collect();
        notes.extend(counts(ctx, node));
        let list = ctx.frame_with_counts(area, &ctx.title_of("Peers", node), notes);
        self.draw_rows(ctx, list, node, cells(node, is_short), stretch);
    }

    /// Returns the user's filter and sort order, as notes for the table's frame.
    pub(crate) fn choices(&self, ctx: &RenderContext<'_>) -> [Option<String>; 2] {
        [filter_note(&self.table.filter), self.table.order(ctx.glyphs.set)]
    }

    /// Draws the peer table inside its frame. `cells` builds the cells of a peer, and `stretch`
    /// distributes any spare width among the columns.
    pub(crate) fn draw_rows<'a, const N: usize>(
        &mut self,
        ctx: &mut RenderContext<'_>,
        mut list: Rect,
        node: &'a NodeSnapshot,
        cells: impl Fn(&RenderContext<'_>, &'a Peer, &[Column]) -> [Cell<'a>; N],
        stretch: fn(&mut [Column; N], usize),
    ) {
        let theme = ctx.theme;
        let rows = self.rows(node);
        if rows.is_empty() && !self.table.filter.is_empty() {
            return ctx.placeholder(list, &ctx.no_match());
        }
        if node.peers.is_empty() {
            list = join_hints::draw(ctx, list, node, rows.len());
        } else if ctx.ui.view() == ViewId::Node {
            join_hints::draw_invitation(ctx, list, rows.len());
        }

        let mut columns = None;
        if let Some(first) = rows.first().and_then(|row| row.connected()) {
            let room = usize::from(list.width).saturating_sub(SIGN + 1);
            let (mut fitting, free) = table::fit(&cells(ctx, first, &[]), &self.table.hidden, room);
            stretch(&mut fitting, free);
            let (header, below) = layout::top(
                list,
                u16::from(list.height > 1 && Size::of(ctx.buf.area) != Size::Tiny),
            );
            table::header(ctx, header, SIGN, &fitting, self.table.sorted_column());
            columns = Some(fitting);
            list = below;
        }

        let selected = selected_row(ctx.ui, &rows);
        let is_trouble: Vec<bool> =
            rows.iter().map(|row| row.standing(ctx.snapshot, node).is_trouble()).collect();
        let folded = self.table.scroll.fold(selected, list.height.into(), &is_trouble);
        ctx.mark_hidden(folded.hidden);
        for (at, position) in layout::rows(list, folded.shown) {
            match rows[position].connected().zip(columns.as_ref()) {
                Some((peer, columns)) => {
                    let cells = cells(ctx, peer, columns);
                    table::row(ctx.line(at).skip(SIGN), theme, columns, cells);
                }
                None => absent_peers::draw_row(ctx, at, node, rows[position]),
            }
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
    }
}

fn selected_row(ui: &UiState, rows: &[PeerRow<'_>]) -> usize {
    rows.iter().position(|row| Some(row.key()) == ui.peer.as_deref()).unwrap_or(0)
}
