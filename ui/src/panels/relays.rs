//! Relayed messages, one a row.

use super::feed;
use super::reorgs::short_change;
use crate::app::state::{Hit, RenderContext, UiState};
use crate::input::keys::Requires;
use crate::style::theme::Theme;
use crate::widgets::frame::filter_note;
use crate::widgets::layout::{self, Size};
use crate::widgets::line_writer::{LineWriter, width};
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Relay, RelayKind, Reorg};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::time::Duration;

/// Whether a text contains another, ignoring the case of ASCII letters. It does not allocate, since it runs for each row and
/// frame.
pub(crate) fn contains(text: &str, part: &str) -> bool {
    part.is_empty() || text.as_bytes().windows(part.len()).any(|window| window.eq_ignore_ascii_case(part.as_bytes()))
}

fn matches(relay: &Relay, filter: &str) -> bool {
    filter.is_empty()
        || [relay.kind.into_str(), &relay.id, &relay.note].into_iter().any(|text| contains(text, filter))
        || relay.path.iter().any(|name| contains(name, filter))
        || relay.height.is_some_and(|height| contains(&height.to_string(), filter))
}

/// Identifies a message from snapshot to snapshot: by its id, or else by its path and note.
pub(crate) type Key = (Duration, RelayKind, String, Vec<String>, String);

pub(crate) fn key(relay: &Relay) -> Key {
    // The path of a message with an id grows.
    let (path, note) = if relay.id.is_empty() { (relay.path.clone(), relay.note.clone()) } else { Default::default() };
    (relay.at, relay.kind, relay.id.clone(), path, note)
}

/// The id, or what else the row shows.
pub(crate) fn copied_text(relay: &Relay) -> String {
    if relay.id.is_empty() {
        format!("{} {} {}", relay.kind.into_str(), relay.path.join("->"), relay.note)
    } else {
        relay.id.clone()
    }
}

/// A list of relayed messages in which one can be selected.
#[derive(Default)]
pub(crate) struct Relays {
    pub filter: String,
    /// Show only messages of this kind. Without it and a filter, addresses of peers and the connections of a cluster are omitted,
    /// because they would displace blocks.
    pub kind: Option<RelayKind>,
    /// Without a filter, also omit generated traffic: a short list would show nothing else.
    pub is_short: bool,
    pub cursor: Cursor<Key>,
}

impl Relays {
    /// The matching messages. If the view shows one node, those that passed it.
    fn matching<'a>(&self, ui: &'a UiState) -> Vec<&'a Relay> {
        let node = ui.shown_node().map(|node| (node, ui.snapshot.node_name(node)));
        let passed_node = |relay: &Relay| {
            let Some((node, name)) = &node else { return true };
            match ui.snapshot.reorg_of(relay) {
                Some(reorg) => reorg.nodes.contains(node),
                None => relay.path.iter().any(|step| step == name) || relay.hops.iter().any(|hop| hop.node == *node),
            }
        };
        let is_omitted = |kind: RelayKind| match kind {
            RelayKind::Peers => true,
            RelayKind::Connect | RelayKind::Disconnect => !ui.snapshot.is_single(),
            RelayKind::Transaction => self.is_short,
            _ => false,
        };
        let notable = feed::notable_payments(&ui.snapshot);
        let is_kind = |relay: &Relay| match self.kind {
            Some(kind) => kind == relay.kind,
            None => !self.filter.is_empty() || !is_omitted(relay.kind) || notable.contains(&relay.id),
        };
        let matches = |relay: &&Relay| is_kind(relay) && passed_node(relay) && matches(relay, &self.filter);
        let mut matching: Vec<&Relay> = ui.snapshot.relays.iter().map(|relay| &**relay).filter(matches).collect();
        if ui.snapshot.is_single() {
            feed::pin_payments(&ui.snapshot, &mut matching);
        }
        if self.is_short && self.filter.is_empty() {
            // One row for a node that all its peers ban.
            let mut banned = BTreeSet::new();
            matching.retain(|relay| relay.kind != RelayKind::Ban || banned.insert(relay.path.last()));
        }
        matching
    }

    /// The selected message.
    pub fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a Relay> {
        let matching = self.matching(ui);
        matching.get(self.cursor.position(&matching, |relay| key(relay))).copied()
    }

    /// The kind of the selected message.
    pub fn explained(&self, ui: &UiState) -> Option<(String, &'static str)> {
        let kind = self.selected(ui)?.kind;
        let word = match kind {
            RelayKind::Reorg => "reorg",
            RelayKind::Ban => "ban",
            _ => kind.into_str(),
        };
        Some((kind.into_str().to_owned(), word))
    }

    pub fn selection_text(&self, ui: &UiState) -> Option<String> {
        self.selected(ui).map(copied_text)
    }

    /// Selects the message at a position of the list.
    pub fn select(&mut self, position: usize, ui: &UiState) {
        self.cursor.select(position, &self.matching(ui), |relay| key(relay));
    }

    pub fn step(&mut self, by: isize, ui: &UiState) {
        self.cursor.step(by, &self.matching(ui), |relay| key(relay));
    }

    pub fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let (theme, snapshot) = (ctx.theme, ctx.snapshot);
        let matching = self.matching(ctx.ui);
        let header_height = u16::from(area.height > 3);
        let rows = area.height.saturating_sub(Size::of(ctx.buf.area).border_rows() + header_height);
        let (selected, visible) = self.cursor.visible(rows.into(), &matching, |relay| key(relay));

        let note = ctx.join([
            (visible.start > 0).then(|| format!("{} newer above", format::exact(visible.start as u64))),
            self.kind.map(|kind| kind.into_str().to_owned()),
            ctx.ui.shown_node().filter(|_| !snapshot.is_single()).map(|node| snapshot.node_name(node).into_owned()),
            filter_note(&self.filter).or(Some("/ filter".to_owned())),
            Some(matching.len().to_string()),
        ]);
        let inside = ctx.frame(area, if self.is_short { "Blocks and events" } else { "Relayed messages" }, &note);
        if matching.is_empty() {
            let is_filtered = !self.filter.is_empty() || self.kind.is_some();
            let none =
                if Requires::Traffic.is_met(snapshot) { "none yet; T starts small payments to the peers" } else { "none yet" };
            return ctx.placeholder(inside, if is_filtered { "no match; Esc clears the filter" } else { none });
        }
        let (header, list) = layout::top(inside, header_height);
        let columns = Columns::new(&matching[visible.clone()], list.width);
        if snapshot.is_single() {
            feed::draw_header(ctx, header);
        } else {
            columns.draw_header(&mut ctx.line(header), theme);
        }
        for (at, index) in layout::rows(list, visible) {
            let relay = matching[index];
            if snapshot.is_single() {
                feed::draw_row(ctx, at, relay, kind_style(theme, relay.kind));
            } else if relay.kind == RelayKind::Attack || self.is_short && relay.kind == RelayKind::Transaction {
                feed::draw_sentence(ctx, at, relay, kind_style(theme, relay.kind));
            } else {
                columns.draw(&mut ctx.line(at), theme, relay, snapshot.reorg_of(relay).map(|reorg| &**reorg));
            }
            ctx.finish_row(at, ctx.active && index == selected, Hit::Row(index));
        }
    }
}

fn kind_style(theme: &Theme, kind: RelayKind) -> Style {
    match kind {
        RelayKind::Block => theme.ok,
        RelayKind::Transaction | RelayKind::Message => theme.accent,
        RelayKind::Peers | RelayKind::Connect => theme.text,
        RelayKind::Reorg | RelayKind::Disconnect => theme.warn,
        RelayKind::Ban | RelayKind::Attack => theme.bad,
    }
}

/// Columns of a duration.
const TOOK: usize = format::MILLIS_WIDTH + 1;
/// Columns of a row apart from its path and the `seen` column: sign, time, kind, height, id, hops and duration.
const OTHER_COLUMNS: usize = 1 + 8 + 1 + 6 + 8 + 5 + HOPS + TOOK;
const HOPS: usize = 6;

/// Columns of the longest path that is shown in full.
const MAX_PATH: usize = 24;
const MIN_PATH: usize = 8;

/// The widths of columns that depend on the panel and the visible messages.
struct Columns {
    height: usize,
    path: usize,
    /// 0 where there is no room for it.
    hops: usize,
    /// `7/8` when all nodes have a message. Fits clusters of up to 99 nodes without moving.
    seen: usize,
}

fn path_width(path: &[String], arrow: &str) -> usize {
    path.iter().map(|name| width(name)).sum::<usize>() + path.len().saturating_sub(1) * width(arrow)
}

impl Columns {
    fn new(rows: &[&Relay], room: u16) -> Self {
        let seen = rows.iter().map(|relay| relay.seen.1.to_string().len() * 2 + 2).max().unwrap_or(0).max(7);
        let height = rows.iter().filter_map(|relay| relay.height).max().unwrap_or(0).to_string().len().max(6) + 2;
        // Independent of the paths, so that the columns after it do not move.
        let room = usize::from(room).saturating_sub(OTHER_COLUMNS + seen + 1);
        let hops = if room < MIN_PATH { 0 } else { HOPS };
        let path = (room + HOPS - hops).clamp(MIN_PATH, MAX_PATH);
        Self { height, path, hops, seen }
    }

    fn draw_header(&self, writer: &mut LineWriter<'_>, theme: &Theme) {
        let label = theme.label;
        writer.skip(1).right(8, "time", label).skip(1).left(6, "kind", label).right(self.height - 1, "height", label).skip(1);
        writer.left(5, "id", label).left(self.path, "path", label);
        if self.hops > 0 {
            writer.right(self.hops, "hops", label);
        }
        writer.right(TOOK, "took", label).right(self.seen, "seen", label);
    }

    fn draw(&self, writer: &mut LineWriter<'_>, theme: &Theme, relay: &Relay, reorg: Option<&Reorg>) {
        let kind_style = kind_style(theme, relay.kind);
        let height = relay.height.map(|height| height.to_string()).unwrap_or_default();
        writer.skip(1).right(8, &format::moment(relay.at), theme.label).skip(1).left(6, relay.kind.into_str(), kind_style);
        writer.right(self.height - 1, &height, theme.title).skip(1);
        writer.left(5, relay.id.get(..4).unwrap_or(&relay.id), theme.label);
        let is_traced = matches!(relay.kind, RelayKind::Block | RelayKind::Transaction | RelayKind::Message);
        // Without hops, the note has their room.
        let path = if is_traced { self.path } else { path_width(&relay.path, writer.glyphs.arrow).clamp(8, self.path) };
        draw_path(writer, &relay.path, path, theme.text);
        if is_traced {
            match relay.path.len().saturating_sub(1) {
                0 => writer.skip(self.hops + TOOK),
                // It came from a peer that is not observed: nobody knows its way before.
                _ if relay.seen.0 == 1 => writer.right(self.hops, "--", theme.label).right(TOOK, "--", theme.label),
                _ if self.hops == 0 => writer.right(TOOK, &format::millis(relay.took), theme.text),
                hops => {
                    writer.right(self.hops, &hops.to_string(), theme.text);
                    writer.right(TOOK, &format::millis(relay.took), theme.text)
                }
            };
            let (seen, running) = relay.seen;
            if running > 0 {
                let style = if seen >= running { theme.ok } else { theme.text };
                writer.right(self.seen, &format!("{seen}/{running}"), style);
            }
        }
        writer.skip(2);
        let short = reorg.filter(|_| writer.room() < width(&relay.note)).map(|reorg| short_change(reorg, writer.glyphs));
        writer.put(short.as_ref().unwrap_or(&relay.note), if relay.kind == RelayKind::Ban { theme.text } else { theme.label });
    }
}

/// Writes names with arrows between them. A path that is too long loses its middle: the origin and the last nodes matter most.
fn draw_path(writer: &mut LineWriter<'_>, path: &[String], columns: usize, style: Style) {
    let arrow = writer.glyphs.arrow;
    let mut names: Vec<&str> = path.iter().map(String::as_str).collect();
    let omitted = width(arrow) + 1;
    if path.len() > 2 && path_width(path, arrow) > columns {
        let first = width(&path[0]) + omitted;
        let fitting = (1..path.len() - 1).rev().find(|last| {
            let last = &path[path.len() - last..];
            first + width(arrow) + path_width(last, arrow) <= columns
        });
        let kept = fitting.unwrap_or(1);
        names.splice(1..path.len() - kept, [writer.glyphs.ellipsis]);
    }
    writer.left(columns, &names.join(arrow), style);
}
