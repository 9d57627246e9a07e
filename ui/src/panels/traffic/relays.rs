//! Relayed messages, one a row.

use super::block_runs::{self, Row};
use super::chat::Chat;
use super::{feed, rumors};
use crate::canvas::layout;
use crate::state::action_tracker::is_same;
use crate::state::{Hit, RelayKey, RenderContext, UiState};
use crate::widgets::frame::filter_note;
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use rumormill_scenario::limits::MAX_SAMPLE_PAYMENT;
use rumormill_scenario::state::model::{NodeSnapshot, ObservedPayment, RelayKind, RelayTrace};
use std::borrow::Cow;
use std::iter::successors;
use std::ops::Range;
use std::time::Duration;

/// How long the user's latest message stays pinned to the top of the list.
const PINNED: Duration = Duration::from_secs(60);
/// How long a rumor stays pinned to the top of a cluster's list, since its reader may be looking
/// elsewhere.
const RUMOR_PINNED: Duration = Duration::from_secs(120);

/// Returns whether a text contains another, ignoring the case of ASCII letters. It does not
/// allocate, since it runs for each row and frame.
pub(crate) fn contains(text: &str, part: &str) -> bool {
    part.is_empty()
        || text
            .as_bytes()
            .windows(part.len())
            .any(|window| window.eq_ignore_ascii_case(part.as_bytes()))
}

fn matches(relay: &RelayTrace, filter: &str) -> bool {
    filter.is_empty()
        || [relay.kind.into_str(), &relay.id, &relay.note]
            .into_iter()
            .any(|text| contains(text, filter))
        || relay.path.iter().any(|name| contains(name, filter))
        || relay.height.is_some_and(|height| contains(&height.to_string(), filter))
}

/// Returns whether a message reached the node with this index and name. For a reorg, returns
/// whether the node took part in it.
fn has_passed_through(ui: &UiState, relay: &RelayTrace, node: u32, name: &str) -> bool {
    if let Some(reorg) = ui.snapshot.reorg_of(relay) {
        return reorg.nodes.contains(&node);
    }
    relay.path.iter().any(|step| step == name) || relay.hops.iter().any(|hop| hop.node == node)
}

/// Returns whether a payment gets a row in the short message list. Payments made by users, by a
/// scenario's timeline or by attackers do. Automatic payments would displace everything else in a
/// cluster, so only a single node's dashboard lists them, until they are in a block.
fn is_notable(ui: &UiState, payment: &ObservedPayment) -> bool {
    let is_attacker = payment
        .sent_by
        .and_then(|node| ui.snapshot.node(node))
        .is_some_and(NodeSnapshot::hides_blocks);
    let is_for_user = payment.is_received && payment.transfer.amount > MAX_SAMPLE_PAYMENT;
    let concerns_single_node =
        ui.viewpoint().is_single() && (is_for_user || payment.status.is_open());
    payment.is_kept || is_attacker || concerns_single_node
}

/// Returns the snapshot's relayed messages, plus the user's own that it no longer has, newest
/// first.
fn with_yours(ui: &UiState) -> Vec<&RelayTrace> {
    let mut relays: Vec<&RelayTrace> = ui.snapshot.relays.iter().map(|relay| &**relay).collect();
    for own in ui.changes.tracker.yours(ui.snapshot.clock.elapsed) {
        if !relays.iter().any(|relay| is_same(relay, own)) {
            relays.insert(relays.partition_point(|relay| relay.at > own.at), own);
        }
    }
    relays
}

/// Returns a relayed message as the selected node saw it, with the path and the time that it took
/// to reach that node. The message is unchanged unless the view is narrowed to one of several
/// nodes.
fn as_seen<'a>(ui: &UiState, relay: &'a RelayTrace) -> Cow<'a, RelayTrace> {
    let hop_of = |node: u32| relay.hops.iter().find(|hop| hop.node == node);
    let Some(arrival) = ui.shown_node().and_then(hop_of) else { return Cow::Borrowed(relay) };
    if ui.viewpoint().is_single() {
        return Cow::Borrowed(relay);
    }

    let origin_hop = relay.hops.iter().find(|hop| hop.from.is_none());
    let took = arrival.after.saturating_sub(origin_hop.map_or(Duration::ZERO, |hop| hop.after));

    // Walk back from sender to sender. The steps are limited, because hops can form a circle.
    let hops = successors(Some(arrival), |hop| hop_of(hop.from?)).take(relay.hops.len());
    let mut path: Vec<String> =
        hops.map(|hop| ui.snapshot.node_name(hop.node).into_owned()).collect();
    // If the recorded hops don't lead all the way back, a gap stands for the rest.
    if let Some(origin) = relay.path.first().filter(|origin| !path.contains(origin)) {
        path.extend([RelayTrace::GAP.to_owned(), origin.clone()]);
    }
    path.dedup();
    path.reverse();
    Cow::Owned(RelayTrace { path, took, ..relay.clone() })
}

/// Returns the text to copy for a relayed message: its id, or its kind, path and note if it has
/// none.
pub(crate) fn copied_text(relay: &RelayTrace) -> String {
    if relay.id.is_empty() {
        format!("{} {} {}", relay.kind.into_str(), relay.path.join("->"), relay.note)
    } else {
        relay.id.clone()
    }
}

/// A list of relayed messages in which one can be selected.
#[derive(Clone, Default)]
pub(crate) struct Relays {
    pub filter: String,
    /// The only kind of message to show, if the user chose one. If there is neither a chosen kind
    /// nor a filter, the list omits peer addresses and a cluster's connection events, because they
    /// would displace blocks.
    pub kind: Option<RelayKind>,
    /// Whether this is the short message list, which, unless filtered, also omits most payments and
    /// whatever the events panel beside it shows.
    is_short: bool,
    /// The height of the message list in rows, as of the last frame.
    rows: usize,
    /// The keys of the rumors in the chat of the last frame, from the top down.
    in_chat: Vec<Option<u64>>,
    pub cursor: Cursor<RelayKey>,
}

impl Relays {
    /// Creates the short message list of the Cluster and Node views.
    pub(crate) fn short() -> Self {
        Self { is_short: true, ..Self::default() }
    }

    /// Returns whether rumors are shown as a chat above the other messages, and runs of blocks are
    /// collapsed. With a filter, each message gets its own row instead.
    fn has_chat(&self, ui: &UiState) -> bool {
        self.is_short && ui.viewpoint().is_single() && self.filter.is_empty()
    }

    /// Returns the messages to list, in order. If the view shows one node, only those that passed
    /// through it are included.
    fn matching<'a>(&self, ui: &'a UiState) -> Vec<&'a RelayTrace> {
        let mut relays = with_yours(ui);
        relays.retain(|relay| self.shows_kind_of(ui, relay) && matches(relay, &self.filter));
        if let Some(node) = ui.shown_node() {
            let name = ui.snapshot.node_name(node);
            relays.retain(|relay| has_passed_through(ui, relay, node, &name));
        }

        if self.is_short && self.filter.is_empty() && !self.has_chat(ui) {
            rumors::thin_out(ui, &mut relays, self.rows);
        }
        self.pin_to_top(ui, &mut relays);
        relays
    }

    /// Returns whether the list shows this kind of message. If the user has chosen a kind, only
    /// that one is shown. Otherwise a filter searches all kinds, and an unfiltered list omits some.
    fn shows_kind_of(&self, ui: &UiState, relay: &RelayTrace) -> bool {
        match self.kind {
            Some(kind) => kind == relay.kind,
            None => !self.filter.is_empty() || !self.omits_by_default(ui, relay),
        }
    }

    fn omits_by_default(&self, ui: &UiState, relay: &RelayTrace) -> bool {
        match relay.kind {
            // Omit the user's rumors that the snapshot no longer lists. The tracker keeps them, but
            // they would be shown without their text.
            RelayKind::Message if self.has_chat(ui) => {
                !ui.snapshot.relays.iter().any(|listed| listed.key == relay.key)
            }
            _ if ui.changes.tracker.is_yours(relay) => false,
            RelayKind::Peers => true,
            RelayKind::Transaction if self.is_short => {
                !feed::payment_of(ui, relay).is_some_and(|payment| is_notable(ui, payment))
            }
            RelayKind::Connect | RelayKind::Disconnect if !ui.viewpoint().is_single() => true,
            kind => self.is_short && !feed::is_traced(kind),
        }
    }

    /// Moves the messages that the user shouldn't miss to the top of the list. The sorts are stable
    /// and put `false` first, so each one takes precedence over those before it.
    fn pin_to_top(&self, ui: &UiState, relays: &mut [&RelayTrace]) {
        let now = ui.snapshot.clock.elapsed;

        // Pin the payments that the user waits for, or was warned of.
        if ui.viewpoint().is_single() {
            relays.sort_by_key(|relay| {
                !feed::payment_of(ui, relay).is_some_and(|payment| payment.needs_attention(now))
            });
        }

        // Above those, pin the user's latest message, unless it is a rumor.
        if let Some(latest) = ui.changes.tracker.yours(now).next_back()
            && now < latest.at + PINNED
            && ui.rumor_sender(latest).is_none()
        {
            relays.sort_by_key(|relay| !is_same(relay, latest));
        }

        // Above all, pin recent rumors, unless they have a chat of their own.
        if self.is_short && !self.has_chat(ui) {
            relays.sort_by_key(|relay| {
                ui.rumor_sender(relay).is_none() || now.saturating_sub(relay.at) >= RUMOR_PINNED
            });
        }
    }

    /// Returns the selectable rows of the message list, from the top down.
    fn list<'a>(&self, ui: &'a UiState) -> Vec<Row<'a>> {
        let matching = self.matching(ui);
        if !self.has_chat(ui) {
            return matching.into_iter().map(Row::new).collect();
        }

        let (rumors, others): (Vec<_>, Vec<_>) =
            matching.into_iter().partition(|relay| ui.rumor_sender(relay).is_some());
        let shown = self
            .in_chat
            .iter()
            .filter_map(|key| rumors.iter().copied().find(|relay| relay.key == *key));
        shown.map(Row::new).chain(block_runs::fold(ui, &others)).collect()
    }

    /// Returns the selected message, or the newest block of the selected run of blocks.
    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a RelayTrace> {
        let list = self.list(ui);
        list.get(self.cursor.position(&list, Row::key)).map(|row| row.relay)
    }

    /// Returns the name of the selected message's kind, and the glossary term that explains it.
    pub(crate) fn explained(&self, ui: &UiState) -> Option<(String, &'static str)> {
        let kind = self.selected(ui)?.kind;
        let word = match kind {
            RelayKind::Reorg => "reorg",
            RelayKind::Ban => "ban",
            _ => kind.into_str(),
        };
        Some((kind.into_str().to_owned(), word))
    }

    pub(crate) fn selection_text(&self, ui: &UiState) -> Option<String> {
        self.selected(ui).map(copied_text)
    }

    /// Selects the message at a position of the list.
    pub(crate) fn select(&mut self, position: usize, ui: &UiState) {
        self.cursor.select(position, &self.list(ui), Row::key);
    }

    pub(crate) fn step(&mut self, by: isize, ui: &UiState) {
        self.cursor.step(by, &self.list(ui), Row::key);
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let chat = self.chat(ctx, ctx.inside_frame(area));
        let note = self.note(ctx, &chat);
        let inside = ctx.frame(area, "Relayed messages", &note);
        self.rows = inside.height.into();

        self.in_chat = chat.keys();
        let (above, below) = layout::top(inside, chat.height());

        let list = self.list(ctx.ui);
        let fixed = self.in_chat.len();
        let (selected, visible) =
            self.cursor.visible_below(fixed, below.height.into(), &list, Row::key);
        // While the user types, the keys don't apply to the selection.
        ctx.active &= ctx.rumor_line.is_none();
        chat.draw(ctx, above, selected);
        if list.is_empty() {
            return ctx.placeholder(below, &self.placeholder(ctx));
        }

        let drawn = self.draw_rows(ctx, below, &list, visible, selected);
        ctx.mark_cut(&(drawn.start - fixed..drawn.end - fixed), list.len() - fixed);
    }

    /// Returns the note for the panel's frame: what the list is narrowed to, and how many rumors
    /// have no room.
    fn note(&self, ctx: &RenderContext<'_>, chat: &Chat<'_>) -> String {
        let through = if ctx.ui.viewpoint().is_single() { None } else { ctx.ui.shown_node() };
        ctx.join([
            self.kind.map(|kind| kind.into_str().to_owned()),
            through.map(|node| format!("through {}", ctx.snapshot.node_name(node))),
            filter_note(&self.filter),
            chat.note(),
        ])
    }

    fn chat<'a>(&self, ctx: &RenderContext<'a>, inside: Rect) -> Chat<'a> {
        let ui = ctx.ui;
        if !self.has_chat(ui) {
            return Chat::default();
        }

        let mut rumors = self.matching(ui);
        rumors.retain(|relay| ui.rumor_sender(relay).is_some());
        Chat::new(ctx, inside, &rumors)
    }

    /// Returns the text that explains why the message list is empty.
    fn placeholder(&self, ctx: &RenderContext<'_>) -> String {
        let ui = ctx.ui;
        if !self.filter.is_empty() || self.kind.is_some() {
            return ctx.no_match();
        }

        let is_syncing = ui.here().one_node
            && ui
                .selected_node()
                .and_then(NodeSnapshot::download)
                .is_some_and(|download| download.is_long);
        let why = if is_syncing { ": the blocks of a download are not listed" } else { "" };
        format!("none yet{why}")
    }

    /// Draws as many of the `visible` rows as fit, and returns their positions.
    fn draw_rows(
        &self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        list: &[Row<'_>],
        visible: Range<usize>,
        selected: usize,
    ) -> Range<usize> {
        // Further lines of rumors must neither crowd out the blocks nor push the selection out of
        // sight.
        let rows = usize::from(area.height);
        let mut spare_rows =
            (rows / 3).min((visible.start + rows).saturating_sub(selected + 1)) as u16;
        let mut rest = area;
        let mut index = visible.start;
        while index < visible.end && !rest.is_empty() {
            let room = layout::top(rest, 1 + spare_rows).0;
            let height = self.draw_row(ctx, room, list[index]);
            let (at, below) = layout::top(rest, height);
            ctx.finish_row(at, ctx.active && index == selected, Hit::Row(index));

            spare_rows -= height - 1;
            rest = below;
            index += 1;
        }
        visible.start..index
    }

    /// Draws one entry of the message list, and returns the number of lines that it took.
    fn draw_row(&self, ctx: &mut RenderContext<'_>, area: Rect, row: Row<'_>) -> u16 {
        if row.is_run() {
            row.draw_run(ctx, area);
            return 1;
        }
        feed::draw_row(ctx, area, &as_seen(ctx.ui, row.relay), self.is_short)
    }
}
