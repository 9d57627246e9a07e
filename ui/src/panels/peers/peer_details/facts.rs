//! The few facts about one peer that people look for. `net_peers` has the rest.

use super::{agent, ping};
use crate::canvas::layout;
use crate::canvas::line_writer::wrap;
use crate::panels::peers::absent_peers;
use crate::panels::peers::peer_table::incompatibility;
use crate::state::RenderContext;
use crate::state::peer_rows::PeerRow;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{
    Direction, NodeSnapshot, Obstacle, OutboxReading, Peer, PeerTrouble,
};
use rumormill_scenario::values::format;
use std::time::Duration;

/// The width of the label column in a peer's facts.
const LABEL: usize = 12;
/// The age below which a peer's last message is shown as "just now". Nodes report once a second, so
/// a shorter time is not known.
const JUST_NOW: Duration = Duration::from_secs(2);

/// One fact about a peer: a label, a value, and the style of the value.
type Fact = (&'static str, String, Style);

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    node: &NodeSnapshot,
    row: PeerRow<'_>,
    scroll: &mut Scroll,
) {
    let theme = ctx.theme;
    let inside = ctx.frame(area, row.name(), "");

    let facts = facts(ctx, node, row);
    let columns = usize::from(inside.width).saturating_sub(LABEL + 2);
    let mut lines = Vec::new();
    for (label, value, style) in &facts {
        for (position, part) in wrap(value, columns).into_iter().enumerate() {
            lines.push((if position == 0 { *label } else { "" }, part, *style));
        }
    }

    let visible = scroll.visible(inside.height.into(), lines.len());
    ctx.mark_cut(&visible, lines.len());
    for (at, position) in layout::rows(inside, visible) {
        let (label, value, style) = lines[position];
        ctx.line(at).skip(1).left(LABEL, label, theme.label).put(value, style);
    }
}

fn facts(ctx: &RenderContext<'_>, node: &NodeSnapshot, row: PeerRow<'_>) -> Vec<Fact> {
    match row.connected() {
        Some(peer) => [identity(ctx, row), of_connected(ctx, node, peer)].concat(),
        // For an absent peer, why it is missing comes before who it is.
        None => [of_absent(ctx, node, row), identity(ctx, row)].concat(),
    }
}

fn identity(ctx: &RenderContext<'_>, row: PeerRow<'_>) -> Vec<Fact> {
    let text = ctx.theme.text;
    let mut facts = Vec::new();
    match row.address() {
        Some(address) => facts.push(("address", address.to_owned(), text)),
        None if row.key() != row.name() => facts.push(("id", row.key().to_owned(), text)),
        None => {}
    }

    if let Some(peer) = row.last_seen() {
        let agent = agent(ctx, peer);
        facts.push(("version", if agent.is_empty() { "unknown" } else { agent }.to_owned(), text));
    }
    facts
}

fn of_connected(ctx: &RenderContext<'_>, node: &NodeSnapshot, peer: &Peer) -> Vec<Fact> {
    let theme = ctx.theme;
    let is_silent = peer.silent_since.is_some();
    let mut facts = vec![
        chain(ctx, node, peer),
        ("last heard", last_heard(ctx, peer), if is_silent { theme.warn } else { theme.text }),
        ("ping", round_trips(peer), ping(theme, peer).1),
    ];

    if let Some((answered, all)) = peer.requests {
        let value = format!("{} of {} answered", format::exact(answered), format::exact(all));
        let style = if answered < all { theme.warn } else { theme.text };
        facts.push(("requests", if all == 0 { "none yet".to_owned() } else { value }, style));
    }
    facts.push(("send queue", send_queue(peer.outbox), theme.text));
    if let Some(offset) = peer.clock_offset {
        let side = if offset > 0 { "ahead" } else { "behind" };
        facts.push((
            "clock",
            format!("{} {side}", format::duration(Duration::from_secs(offset.unsigned_abs()))),
            theme.warn,
        ));
    }

    let age = format::duration(ctx.snapshot.clock.elapsed.saturating_sub(peer.connected_at));
    let dialer = if peer.direction == Direction::Inbound { "it dialed in" } else { "dialed out" };
    facts.push(("connected", format!("{age}, {dialer}"), theme.text));
    facts
}

fn of_absent(ctx: &RenderContext<'_>, node: &NodeSnapshot, row: PeerRow<'_>) -> Vec<Fact> {
    let text = ctx.theme.text;
    let (_, style) = absent_peers::marks(ctx, node, row);
    let (state, reason) = absent_peers::absence(ctx, node, row);

    let mut facts = vec![("state", state, style)];
    facts.extend(reason.map(|reason| ("reason", reason.to_owned(), text)));
    facts.extend(absent_peers::next_attempt(ctx, node, row).map(|next| ("next dial", next, text)));
    if let Some(peer) = row.last_seen() {
        facts.push(("last heard", last_heard(ctx, peer), text));
        facts.push(("chain", format!("was at block {}", format::exact(peer.height)), text));
    }
    facts
}

fn last_heard(ctx: &RenderContext<'_>, peer: &Peer) -> String {
    match peer
        .silent_since
        .or(peer.heard_at)
        .map(|at| ctx.snapshot.clock.elapsed.saturating_sub(at))
    {
        Some(age) if age < JUST_NOW => "just now".to_owned(),
        Some(age) => format!("{} ago", format::duration(age)),
        None => "unknown".to_owned(),
    }
}

fn chain(ctx: &RenderContext<'_>, node: &NodeSnapshot, peer: &Peer) -> Fact {
    let height = format::exact(peer.height);
    let (value, is_bad) = match ctx.snapshot.peer_trouble(node, peer) {
        _ if !peer.is_ready => ("unknown".to_owned(), false),
        Some(PeerTrouble::Behind(blocks)) => {
            (format!("block {height}, {} behind", format::exact(blocks)), true)
        }
        _ if matches!(peer.obstacle, Some(Obstacle::FinalBlock { .. })) => {
            (format!("block {height}, {}", incompatibility(peer).unwrap_or_default()), true)
        }
        _ if peer.is_height_lower_bound => {
            (format!("at least block {height}; it doesn't report its tip"), false)
        }
        _ if peer.height == node.height => (format!("block {height}, same height"), false),
        _ => (format!("reports block {height}"), false),
    };
    ("chain", value, if is_bad { ctx.theme.warn } else { ctx.theme.text })
}

/// Formats a peer's last and worst round-trip times, as in `48 ms, at worst 310 ms`.
fn round_trips(peer: &Peer) -> String {
    match (peer.rtt, peer.rtt_history.iter().max()) {
        _ if peer.silent_since.is_some() => "no answer".to_owned(),
        (Some(last), Some(worst)) => {
            format!(
                "{}, at worst {}",
                format::millis(last),
                format::millis(Duration::from_micros(*worst))
            )
        }
        (Some(last), None) => format::millis(last),
        (None, _) => "not measured yet".to_owned(),
    }
}

fn send_queue(OutboxReading { messages, bytes, age, dropped }: OutboxReading) -> String {
    let waiting = match messages {
        0 => "empty".to_owned(),
        _ => format!(
            "{} ({}) for {}",
            format::plural(messages, "message", "messages"),
            format::bytes(bytes),
            format::duration(age)
        ),
    };
    if dropped > 0 { format!("{waiting}, {} dropped", format::count(dropped)) } else { waiting }
}
