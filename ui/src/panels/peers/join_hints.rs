//! Hints for a node without peers on how to get one: what to start, where, and with which command.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::{Condition, RenderContext};
use crate::widgets::list::rows;
use ratatui::layout::Rect;
use rumormill_scenario::state::control::Capability;
use rumormill_scenario::state::model::{AbsentPeer, EndedBy, NodeSnapshot, Viewpoint};
use rumormill_scenario::values::shell;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

const INDENT: usize = 3;
/// The number of blank columns between a hint's text and its command.
const GAP: usize = 2;
/// The shell's line continuation, which ends a row whose command goes on in the next one. On
/// Windows, the shell is PowerShell.
const CONTINUATION: &str = if cfg!(windows) { " `" } else { " \\" };
/// The note that explains the options in the command with which a friend joins. It fits into one
/// row of the smallest screen.
const FRIEND_NOTE: &str =
    "--listen lets others on your network connect too. --name NAME is optional.";
/// How long to wait for a peer that has gone offline or was dropped, before suggesting that the
/// user find another peer.
const PATIENCE: Duration = Duration::from_secs(60);

struct Advice {
    text: String,
    /// The command or key that the user has to type, or empty if there is nothing to do.
    typed: String,
}

impl Advice {
    fn new(text: &str, typed: &str) -> Self {
        Self { text: text.to_owned(), typed: typed.to_owned() }
    }
}

/// Draws the hints on how to get a first peer, leaving space above them for up to `listed` rows of
/// peers that aren't connected. Returns the area for those rows.
pub(crate) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    node: &NodeSnapshot,
    listed: usize,
) -> Rect {
    let lines = fit(advice(ctx, node), area);
    // Give the first absent peer its row first, then the advice, and then the other absent peers.
    let room = area.height.saturating_sub(rows(lines.len(), 0)).max(1);
    let (list, rest) = layout::top(area, rows(listed, 0).min(room));

    let rest = layout::top(rest, rest.height.saturating_sub(rows(lines.len(), 0)).div_ceil(2)).1;
    draw_lines(ctx, rest, &lines);
    list
}

/// Returns the rows that a node without peers needs in an area of this width, for the hints and the
/// first absent peer.
pub(crate) fn height(ctx: &RenderContext<'_>, area: Rect, node: &NodeSnapshot) -> usize {
    fit(advice(ctx, node), area).len() + node.absent_peers.len().min(1)
}

/// Draws the command with which more friends can join, and then its note, as far as the `listed`
/// peers and their header leave room.
pub(super) fn draw_invitation(ctx: &mut RenderContext<'_>, area: Rect, listed: usize) {
    let room = usize::from(area.height).saturating_sub(listed + 1);
    let mut lines = Vec::new();
    for advice in invitation(ctx) {
        let more = fit(vec![advice], area);
        if lines.len() + more.len() > room {
            break;
        }
        lines.extend(more);
    }
    draw_lines(ctx, layout::bottom(area, rows(lines.len(), 0)).1, &lines);
}

/// Lays out hints as lines, aligning their commands where there is room. A command that is too long
/// gets rows of its own, because it is useless without its end.
fn fit(advice: Vec<Advice>, area: Rect) -> Vec<Advice> {
    let columns = usize::from(area.width).saturating_sub(INDENT);
    let labeled = advice.iter().filter(|advice| !advice.typed.is_empty());
    let aligned = labeled.map(|advice| width(&advice.text) + GAP).max().unwrap_or(0);

    let mut lines = Vec::new();
    for Advice { text, typed } in advice {
        let starts = [aligned, width(&text) + GAP];
        if typed.is_empty() {
            lines.push(Advice { text, typed });
        } else if let Some(start) =
            starts.into_iter().find(|start| start + width(&typed) <= columns)
        {
            lines.push(Advice { text: format!("{text:start$}"), typed });
        } else {
            lines.push(Advice::new(&text, ""));
            lines.extend(command_rows(&typed, columns).iter().map(|row| Advice::new("", row)));
        }
    }
    lines
}

/// Breaks a command into rows that can be pasted together.
fn command_rows(command: &str, columns: usize) -> Vec<String> {
    if width(command) <= columns {
        return vec![command.to_owned()];
    }
    let parts = wrap(command, columns.saturating_sub(CONTINUATION.len()));
    parts.join(&format!("{CONTINUATION}\n")).lines().map(str::to_owned).collect()
}

fn draw_lines(ctx: &mut RenderContext<'_>, area: Rect, lines: &[Advice]) {
    let theme = ctx.theme;
    for (row, Advice { text, typed }) in lines.iter().enumerate() {
        ctx.line(layout::row(area, row))
            .skip(INDENT)
            .put(text, theme.text)
            .put(typed, theme.accent.bold());
    }
}

fn advice(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> Vec<Advice> {
    if let Some(fact) = obstacle(ctx, node) {
        return vec![Advice::new(fact, "")];
    }

    let mut advice = Vec::new();
    advice.extend(press(ctx, Action::AddNode, "Add a practice peer:"));
    if let Some(missing) = missing_node(ctx, node) {
        advice.push(start_missing(ctx, missing));
    } else if let Ok(own) = node.address.parse::<SocketAddr>() {
        let ip = if own.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { own.ip() };
        let arguments = dial_arguments(SocketAddr::new(ip, own.port()));
        advice.push(Advice::new("Start a peer in another terminal:", &command(ctx, &arguments)));
        if own.ip().is_loopback() {
            advice.push(Advice::new(
                "For friends on other machines:",
                "restart with --listen 0.0.0.0",
            ));
        }
    }
    advice.extend(press(ctx, Action::Connect, "Or connect to a running node:"));
    advice.extend(invitation(ctx));
    advice
}

/// Returns a hint to press an action's key, or `None` if the action has no key on this dashboard.
fn press(ctx: &RenderContext<'_>, action: Action, text: &str) -> Option<Advice> {
    let key = ctx.key_label(action)?;
    // While the line for rumors is open, the key would only type a letter, so Esc comes first.
    let keys = if ctx.rumor_line.is_some() {
        format!("press Esc, then {key}")
    } else {
        format!("press {key}")
    };
    Some(Advice::new(text, &keys))
}

/// Returns the reason why starting another node wouldn't get this node a peer, if there is one.
fn obstacle(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> Option<&'static str> {
    if matches!(
        ctx.condition(node),
        Condition::Connecting | Condition::NoAnswer | Condition::Unreachable
    ) {
        Some("The node hasn't answered.")
    } else if !node.is_running() {
        Some("The node is not running.")
    } else if ctx.snapshot.is_offline(node) {
        let is_own = ctx.ui.viewpoint() == Viewpoint::OwnNode;
        Some(if is_own { "You are offline." } else { "Its user has taken the node offline." })
    } else if !ctx.ui.snapshot.host.can(Capability::NodeRequests)
        || !ctx.ui.viewpoint().is_single()
        || node.adversary.is_some()
    {
        Some("No peer is connected.")
    } else if !node.bans.is_empty() || node.absent_peers.iter().any(|peer| peer.has_banned_node()) {
        Some("The nodes reconnect a few seconds after the ban ends.")
    } else if missing_node(ctx, node).is_none()
        && node.absent_peers.iter().any(|peer| may_return(ctx, node, peer))
    {
        Some("Waiting for your peers to return.")
    } else {
        None
    }
}

fn may_return(ctx: &RenderContext<'_>, node: &NodeSnapshot, peer: &AbsentPeer) -> bool {
    // A practice peer won't return, because it leaves only when the user has removed it.
    if peer.ended_by == Some(EndedBy::Peer)
        && peer.last_seen.as_ref().is_some_and(|seen| seen.is_practice_peer_of(node))
    {
        return false;
    }

    let is_recent = ctx.snapshot.clock.elapsed.saturating_sub(peer.since) < PATIENCE;
    is_recent && peer.last_seen.is_some() && !peer.is_not_answering()
}

/// Returns the address of a node that the user has asked to dial, and that doesn't answer.
/// Addresses of earlier peers don't count.
fn missing_node(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> Option<SocketAddr> {
    let silent = node.absent_peers.iter().filter(|peer| peer.is_not_answering());
    let mut addresses = silent.filter_map(|peer| peer.address.parse::<SocketAddr>().ok());
    addresses.find(|address| {
        ctx.ui.snapshot.host_status.join_hints.dialed_ports.contains(&address.port())
    })
}

fn start_missing(ctx: &RenderContext<'_>, address: SocketAddr) -> Advice {
    let ip = address.ip();
    let port = address.port();
    if ip.is_loopback() {
        let listen =
            if ip == Ipv4Addr::LOCALHOST { String::new() } else { format!(" --listen {ip}") };
        return Advice::new(
            &format!("Start :{port} in another terminal:"),
            &command(ctx, &format!("{port}{listen}")),
        );
    }

    Advice::new(
        &format!("Start it on {ip} with:"),
        &command(ctx, &format!("{port} {}", listen_option(ip))),
    )
}

/// Returns the command with which a friend can join, and its note, or nothing if other machines
/// can't dial the node.
fn invitation(ctx: &RenderContext<'_>) -> Vec<Advice> {
    let Some(address) = ctx.ui.snapshot.host_status.join_hints.address else { return Vec::new() };
    // Include `--listen`, or the friends could reach each other only through this node.
    let arguments = format!("{} {}", dial_arguments(address), listen_option(address.ip()));
    vec![Advice::new("A friend types:", &command(ctx, &arguments)), Advice::new(FRIEND_NOTE, "")]
}

/// Returns the `--listen` option with which a node accepts other machines in the address family of
/// `ip`.
const fn listen_option(ip: IpAddr) -> &'static str {
    if ip.is_ipv4() { "--listen 0.0.0.0" } else { "--listen ::" }
}

/// Returns the port and peer arguments for starting a node that dials `own`.
fn dial_arguments(own: SocketAddr) -> String {
    let port = own.port().checked_add(1).unwrap_or(u16::MAX - 1);
    format!("{port} {}", shell::quote(&own.to_string()))
}

fn command(ctx: &RenderContext<'_>, arguments: &str) -> String {
    let options = shell::join(&ctx.ui.snapshot.host_status.join_hints.options);
    format!("{} node {arguments} {options}", shell::program()).trim_end().to_owned()
}
