//! Panels about the peers of a node: a short list, one peer in detail, bans, and the address book.

use crate::canvas::layout;
use crate::keys::Requires;
use crate::state::{Hit, RenderContext};
use crate::style::theme::Theme;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Node, Outbox, Peer};
use rumormill_scenario::values::format::{self, id_prefix};
use std::time::Duration;

/// Nodes disconnect from peers with this reputation (see section 11 of the protocol).
const DISCONNECT_REPUTATION: f64 = -20.0;
/// Columns from which a change of reputation is shown with its result.
const ROOM_FOR_RESULT: u16 = 50;
/// Columns from which the list of bans has ids beside names.
const ROOM_FOR_BANNED_ID: u16 = 72;
/// Columns of a label in the details of a peer.
const LABEL: usize = 13;

pub(crate) fn reputation_style(theme: &Theme, value: f64) -> Style {
    if value <= DISCONNECT_REPUTATION {
        theme.bad
    } else if value <= -0.5 {
        theme.warn
    } else if value < 0.5 {
        theme.label
    } else {
        theme.ok
    }
}

/// What was dropped, by reason: `duplicate (3 times), rate limit exceeded (1 time)`
pub(crate) fn drops(drops: &[(String, u64)]) -> String {
    let drops = drops.iter().map(|(reason, count)| format!("{reason} ({})", format::plural(*count, "time", "times")));
    let text = drops.collect::<Vec<_>>().join(", ");
    if text.is_empty() { "nothing".to_owned() } else { text }
}

/// The height of a peer for a table: `1,501`, or `≥1,501` for a lower bound.
pub(super) fn height(ctx: &RenderContext<'_>, peer: &Peer) -> String {
    match peer {
        Peer { is_ready: false, .. } => "?".to_owned(),
        Peer { is_height_lower_bound: true, .. } => format!("{}{}", ctx.glyphs.set.choose("≥", ">="), format::exact(peer.height)),
        _ => format::exact(peer.height),
    }
}

/// The width of a column with the heights of a node's peers.
pub(super) fn height_columns(node: &Node) -> usize {
    let columns = |peer: &Peer| format::exact(peer.height).len() + if peer.is_height_lower_bound { ">=".len() } else { 0 };
    node.peers.iter().map(columns).max().unwrap_or(0).max("height".len()) + 1
}

/// The last round-trip time of a peer for a table.
pub(super) fn ping(theme: &Theme, peer: &Peer) -> (String, Style) {
    match peer.rtt {
        Some(rtt) => (format::millis(rtt), theme.text),
        None if peer.silent_since.is_some() => ("silent".to_owned(), theme.warn),
        None => ("?".to_owned(), theme.text),
    }
}

/// The last round-trip time, and percentiles of recent ones: `82 ms; p50 82 ms, p95 120 ms, max 130 ms`
fn round_trips(peer: &Peer, now: Duration) -> String {
    if let Some(since) = peer.silent_since {
        return format!("no answer for {}", format::duration(now.saturating_sub(since)));
    }

    let Some(last) = peer.rtt else { return "--".to_owned() };
    let mut times = peer.rtt_history.clone();
    times.sort_unstable();
    let percentiles = [("p50", 50), ("p95", 95), ("max", 100)].into_iter().filter_map(|(name, percent)| {
        let time = Duration::from_micros(format::percentile(&times, percent)?);
        Some(format!("{name} {}", format::millis(time)))
    });
    format!("{}; {}", format::millis(last), percentiles.collect::<Vec<_>>().join(", "))
}

/// One peer: its properties on the left, the history of its reputation on the right.
pub(crate) fn detail(ctx: &mut RenderContext<'_>, area: Rect, node: &Node, peer: &Peer) {
    let theme = ctx.theme;
    let title = ctx.title_of(&format!("Peer {}", peer.name), node);
    let inside = ctx.frame(area, &title, "");
    let (left, right) =
        layout::left(inside, if (96..120).contains(&inside.width) { 54 } else { layout::share(inside.width, 50) });
    // A long value does not touch the times beside it.
    let left = layout::left(left, left.width.saturating_sub(1)).0;
    let or_none = |text: &Option<String>| text.clone().unwrap_or_else(|| "--".to_owned());
    let connected = format::duration(ctx.snapshot.clock.elapsed.saturating_sub(peer.connected_at));
    let traffic = |bytes: u64, messages: u64, used: Option<(u64, &str)>| {
        let used = used.filter(|_| left.width >= ROOM_FOR_RESULT);
        let used = used.map_or_else(String::new, |(used, limit)| format!(", {used}% of {limit}"));
        format!("{} in {} messages{used}", format::bytes(bytes), format::count(messages))
    };
    let confirmed = peer.receipt.map_or_else(String::new, |time| format!(", confirmed after {}", format::millis(time)));
    // Rates are measured before compression, so they may exceed the limit.
    let limit = node.peer_bandwidth.map(format::rate).unwrap_or_default();
    let sent = node.peer_bandwidth.map(|bytes| ((peer.rate.1.saturating_mul(100) / bytes.max(1)).min(100), &*limit));
    let Outbox { messages, bytes, age, dropped } = peer.outbox;
    let dropped = if dropped > 0 { format!(", {} dropped", format::count(dropped)) } else { String::new() };
    let oldest = if messages > 0 { format!(" for {}", format::duration(age)) } else { String::new() };
    let outbox = format!("{} queued{oldest}, {}{dropped}", format::count(messages), format::bytes(bytes));
    let height = if peer.is_height_lower_bound {
        format!("at least {}; it doesn't report it", peer.height)
    } else {
        format!("{}, as far as this node knows", peer.height)
    };
    let rows = [
        ("last request", or_none(&peer.last_request)),
        ("last message", or_none(&peer.last_received)),
        ("height", height),
        ("recent pings", round_trips(peer, ctx.snapshot.clock.elapsed)),
        ("health", peer.health.map_or_else(|| "--".to_owned(), |health| format!("{health}%"))),
        ("connected", format!("for {connected}, {}", format::direction(peer.direction))),
        ("version", format!("{} protocol {}", if peer.agent.is_empty() { "--" } else { &peer.agent }, peer.version)),
        ("received", traffic(peer.bytes.0, peer.messages.0, Some((peer.rate_used.into(), "limit")))),
        ("sent", traffic(peer.bytes.1, peer.messages.1, sent) + &confirmed),
        ("outbox", outbox),
        ("not relayed", drops(&peer.drops)),
        ("address", peer.address.clone()),
        ("id", peer.id.clone()),
    ];
    for (row, (label, value)) in rows.iter().enumerate() {
        ctx.line(layout::row(left, row)).skip(1).left(LABEL, label, theme.label).put(value, theme.text);
    }

    let mut writer = ctx.line(right);
    writer.skip(1).put("reputation", theme.label).skip(1);
    let style = reputation_style(theme, peer.reputation);
    writer.centered_bar(21, peer.reputation / 100.0, style, theme.border).right(6, &signed(peer.reputation), style);
    let list = layout::top(right, 1).1;
    if peer.reputation_history.is_empty() {
        return ctx.placeholder(list, "no change yet");
    }
    let with_result = list.width >= ROOM_FOR_RESULT;
    for (row, change) in peer.reputation_history.iter().take(usize::from(list.height)).enumerate() {
        let style = if change.delta < 0.0 { theme.warn } else { theme.ok };
        let time = ctx.ui.moment(change.at);
        let mut writer = ctx.line(layout::row(list, row));
        writer.right(8, &time, theme.label).right(7, &signed(change.delta), style);
        if with_result {
            let arrow = writer.glyphs.arrow;
            writer.skip(1).put(arrow, theme.label).right(5, &format!("{:.0}", change.value), theme.text).skip(1);
        }
        writer.skip(1).put(&change.reason, theme.text);
    }
}

/// `+2`, `-20`; small changes have a decimal, so that they do not look like zero.
fn signed(delta: f64) -> String {
    if delta.abs() < 9.95 && (delta - delta.round()).abs() >= 0.05 { format!("{delta:+.1}") } else { format!("{delta:+.0}") }
}

/// The peers and IP addresses that a node has banned.
pub(crate) fn bans(ctx: &mut RenderContext<'_>, area: Rect, node: &Node, selected: Option<usize>) {
    let theme = ctx.theme;
    let note = if Requires::Peers.is_met(ctx.snapshot) && !node.bans.is_empty() { "n unbans" } else { "" };
    let title = if ctx.snapshot.is_single() { "Bans".to_owned() } else { format!("Banned by {}", node.name) };
    let title = ctx.join([Some(title), (!node.bans.is_empty()).then(|| node.ban_count().to_string())]);
    let inside = ctx.frame(area, &title, note);
    if node.bans.is_empty() {
        return ctx.placeholder(inside, "none");
    }
    let has_names = node.bans.iter().any(|ban| ban.name != ban.id && ban.name != id_prefix(&ban.id));
    // The reason matters more than the id.
    let ids = if inside.width < ROOM_FOR_BANNED_ID { 0 } else { 9 };
    let name =
        if has_names { format!("{:<11}{:<ids$}", "name", if ids > 0 { "id" } else { "" }) } else { format!("{:<16}", "id") };
    let inside = ctx.column_titles(inside, node.bans.len(), &format!("   {name}{:>9}  reason", "ends in"), "");
    // With a selection the list scrolls. Otherwise the last row shows how many are missing.
    let is_cut = selected.is_none() && node.bans.len() > inside.height.into();
    let visible = usize::from(inside.height).saturating_sub(is_cut.into());
    let rows = Scroll::default().visible_with(selected.unwrap_or(0), visible, node.bans.len());
    for (at, position) in layout::rows(inside, rows) {
        let ban = &node.bans[position];
        let left = format::duration(ban.until.saturating_sub(ctx.snapshot.clock.elapsed));
        let symbol = ctx.glyphs.down;
        let mut writer = ctx.line(at);
        writer.skip(1).put(symbol, theme.bad).skip(1);
        if has_names {
            let id = if ban.name == ban.id { "" } else { id_prefix(&ban.id) };
            writer.left(11, &ban.name, theme.text).left(ids, id, theme.label);
        } else {
            writer.left(16, &ban.name, theme.text);
        }
        writer.right(9, &left, theme.label).skip(2).put(&ban.reason, theme.text);
        ctx.finish_row(at, selected == Some(position), Hit::Row(position));
    }
    if is_cut {
        let text = format!("{} and {} more", ctx.glyphs.ellipsis, node.ban_count() - visible as u64);
        ctx.placeholder(layout::row(inside, visible), &text);
    }
}

#[cfg(test)]
mod tests {
    use super::signed;

    #[test]
    fn small_changes_have_a_decimal() {
        let texts = [0.1, -0.1, 2.0, -20.0, 0.5, 9.96, -0.25, 12.4].map(signed);
        assert_eq!(texts, ["+0.1", "-0.1", "+2", "-20", "+0.5", "+10", "-0.2", "+12"]);
    }
}
