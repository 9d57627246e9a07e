//! The lines above a page: who is shown, the status, the clock, and the tabs.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::keys::Action;
use crate::state::{Hit, RenderContext};
use crate::view_id::ViewId;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::state::diagnosis::Status;
use rumormill_scenario::state::model::{
    Capability, Clock, ClockMode, HostKind, Known, Node, Reachability, Severity,
};
use rumormill_scenario::values::format;
use std::cmp::Reverse;
use std::time::Duration;

/// The number of blank columns between the parts of a header line.
const GAP: usize = 3;
/// The width to which the header's title is shortened before the clock loses a part.
const MIN_TITLE: usize = 10;

/// Formats the run's speed, preceded by the measured one if the run cannot keep up: `7.5x of 20x`.
fn speed(clock: Clock) -> String {
    let requested = format::speed(clock.speed_percent);
    let is_live = clock.mode == ClockMode::Live;
    let is_too_slow = |measured: &u32| is_live && *measured < clock.speed_percent / 10 * 9;
    match clock.measured_percent.filter(is_too_slow) {
        Some(measured) => format!("{} of {requested}", format::speed(measured / 10 * 10)),
        None => requested,
    }
}

/// Returns a node's address and its reachability as texts for the header, the most important first.
pub(crate) fn address_details(node: &Node) -> Vec<String> {
    let reachability = match node.reachability {
        Reachability::Reachable { address } if address.to_string() == node.address => {
            Some("reachable".to_owned())
        }
        Reachability::Reachable { .. } => Some(node.reachability.to_string()),
        Reachability::BehindRouter { .. } => Some("behind a router".to_owned()),
        Reachability::Blocked { .. } => Some("cannot be dialed".to_owned()),
        Reachability::WrongFamily { address } => {
            Some(format!("listens on IPv{} only", if address.is_ipv4() { 4 } else { 6 }))
        }
        Reachability::Unknown => None,
    };
    // In a simulation, a node has no address that anyone could dial.
    let address = (!node.address.is_empty()).then(|| node.address.clone());
    address.into_iter().chain(reachability).collect()
}

/// Draws the status line at the top of the screen. `age` is how far the screen is rewound. On
/// narrow screens, the title's details are dropped first.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, frozen: bool, age: Option<Duration>) {
    let snapshot = ctx.snapshot;
    let (title, details) = match ctx.ui.single_node() {
        Some(node) => (node.name.as_str(), address_details(node)),
        None => {
            let nodes = format::plural(snapshot.nodes.len() as u64, "node", "nodes");
            (
                snapshot.title.as_str(),
                [nodes]
                    .into_iter()
                    .chain(snapshot.seed.map(|seed| format!("seed {seed}")))
                    .collect(),
            )
        }
    };
    let right = clock(ctx, frozen, age);
    let status = ctx.ui.summary.assessment.status();
    title_line(
        ctx,
        area,
        if title.is_empty() { "rumormill" } else { title },
        &details,
        status,
        &right,
    );
}

fn status_mark(ctx: &RenderContext<'_>, status: &Status) -> (&'static str, Style) {
    match status.severity {
        None => (ctx.glyphs.ok, ctx.theme.ok),
        Some(Severity::Notice) => (ctx.glyphs.syncing, ctx.theme.busy),
        Some(severity) => ctx.severity(severity),
    }
}

/// Names the network that is shown and the others with their status, if several are watched.
/// Returns the rest of the area.
pub(crate) fn networks(ctx: &mut RenderContext<'_>, area: Rect) -> Rect {
    let theme = ctx.theme;
    let list = &ctx.ui.networks.list;
    let (line, rest) = layout::top(area, u16::from(!list.is_empty()));
    let shown = ctx.snapshot.network.as_deref().unwrap_or_default();

    // The worst come first, in case there is no room for all.
    let mut others: Vec<_> = list
        .iter()
        .filter(|(name, _)| name != shown)
        .map(|(name, status)| (name, status, status_mark(ctx, status)))
        .collect();
    others.shared_sort_by_key(|(_, status, _)| Reverse(status.severity));
    let key = ctx.key_label(Action::NextNetwork).unwrap_or_default();

    let mut writer = ctx.line(line);
    writer.skip(1).put("network ", theme.label).put(shown, theme.title).skip(GAP);
    let button =
        writer.area_of(|writer| writer.put(&key, theme.title).put(" switches to", theme.label));
    for (name, status, (symbol, style)) in others {
        writer
            .skip(1)
            .put(name, theme.text)
            .skip(1)
            .put(symbol, style)
            .skip(1)
            .put(&status.text, style)
            .skip(GAP - 1);
    }
    ctx.hit(button, Hit::Action(Action::NextNetwork));
    rest
}

/// Draws a title with as many details as fit, a status, and texts at the right edge, of which the
/// last ones matter most.
pub(crate) fn title_line(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    title: &str,
    details: &[String],
    status: &Status,
    mut right: &[(String, Style)],
) {
    let theme = ctx.theme;
    let area = layout::inset(area);
    let (symbol, style) = status_mark(ctx, status);
    let columns =
        |parts: &[(String, Style)]| parts.iter().map(|(text, _)| width(text) + GAP).sum::<usize>();
    let shortest = width(title).min(MIN_TITLE);
    let mut room = usize::from(area.width).saturating_sub(width(&status.text) + 2);
    while columns(right) > room || right.len() > 1 && columns(right) + shortest + GAP > room {
        right = &right[1..];
    }
    room -= columns(right);
    let lefts =
        (0..=details.len()).rev().map(|count| ctx.join(details[..count].iter().cloned().map(Some)));
    let details = lefts
        .into_iter()
        .find(|text| width(title) + 2 + width(text) + GAP <= room)
        .unwrap_or_default();
    let title_style = ctx.name_style(title).add_modifier(Modifier::BOLD);
    let mut writer = ctx.line(area);
    if shortest + GAP <= room {
        writer
            .left(width(title).min(room - GAP), title, title_style)
            .skip(if details.is_empty() { 0 } else { 2 })
            .put(&details, theme.label)
            .skip(GAP);
        // It begins in the same column whatever it says, as long as there is room.
        writer.column((usize::from(area.width) * 2 / 5).min(room));
    }
    writer
        .put(symbol, style)
        .skip(1)
        .put(&status.text, style.add_modifier(Modifier::BOLD))
        .end_at(columns(right));
    for (text, style) in right {
        writer.skip(GAP).put(text, *style);
    }
}

/// Returns the texts at the right of the header: a single node's balance, the playback state and
/// speed, the time, and whether the screen is frozen or rewound.
pub(crate) fn clock(
    ctx: &RenderContext<'_>,
    frozen: bool,
    age: Option<Duration>,
) -> Vec<(String, Style)> {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let set = ctx.glyphs.set;
    let clock = snapshot.clock;
    let is_replay = snapshot.recording.is_some();
    let node = ctx.ui.single_node();
    let mut parts = Vec::new();
    if let Some(balance) = node.map(|node| node.lasting(format::coins(node.balance)))
        && balance != Known::Unknown
    {
        let (balance, style) = ctx.known(balance, theme.text);
        parts.push((format!("balance {balance}"), style));
    }
    // Most clusters pay from the start.
    if snapshot.sends_sample_payments && ctx.ui.host.kind != HostKind::Cluster {
        parts.push(("auto-pay on".to_owned(), theme.busy));
    }
    let mode = match clock.mode {
        _ if age.is_some() => {
            ctx.key_label(Action::SeekForward).map(|key| (format!("{key} forward"), theme.label))
        }
        ClockMode::Paused => Some((format!("{} paused", ctx.glyphs.paused), theme.busy)),
        ClockMode::Ended => Some((format!("{} ended", set.choose("■", "#")), theme.busy)),
        ClockMode::Live if is_replay => {
            Some((format!("{} replay {}", ctx.glyphs.play, speed(clock)), theme.label))
        }
        ClockMode::Live => ctx
            .ui
            .host
            .can(Capability::Speed)
            .then(|| (format!("{} {}", ctx.glyphs.play, speed(clock)), theme.label)),
    };
    parts.extend(mode);
    parts.push(match node {
        Some(node) if node.is_running() => (
            format!("up {}", format::duration(clock.elapsed.saturating_sub(node.started_at))),
            theme.label,
        ),
        _ => (ctx.ui.time(clock.elapsed), theme.title),
    });
    let past = match age {
        _ if frozen => Some(" FROZEN ".to_owned()),
        age => age.map(|age| format!(" {} AGO ", format::minutes(age))),
    };
    parts.extend(past.map(|text| (text, theme.tab)));
    parts
}

/// Draws the tabs of the views, and the number of active faults. On narrow screens only the current
/// tab has a name. A view that this run lacks keeps a faint tab, so that the digits have no gaps.
pub(crate) fn tabs(ctx: &mut RenderContext<'_>, area: Rect, current: ViewId) {
    let theme = ctx.theme;
    let views = ViewId::ALL;
    let stage = ctx.key_label(Action::Stage).map(|key| format!(" {key} Stage "));
    // Whether all names fit, with this many columns around each.
    let others = 2 + stage.as_deref().map_or(0, width);
    let fits = |around: usize| {
        views.iter().map(|view| view.title(ctx.snapshot).len() + around).sum::<usize>() + others
            <= area.width.into()
    };
    let has_names = fits(3);
    let padding = if fits(4) { " " } else { "" };
    let gap = usize::from(fits(6));
    // Not all terminals with few colors show reversed text.
    let [open, close] = if theme.has_palette { [" ", " "] } else { ["[", "]"] };
    let faults = ctx.snapshot.faults.len() as u64;
    let snapshot = ctx.snapshot;
    let is_indented = !has_names || fits(4);
    let ui = ctx.ui;
    let mut writer = ctx.line(area);
    writer.skip(usize::from(is_indented));
    let mut hits = Vec::new();
    hits.extend(stage.map(|text| {
        (writer.area_of(|writer| writer.put(&text, theme.accent)), Hit::Action(Action::Stage))
    }));
    for view in views.iter().copied() {
        let digit = view.digit();
        let name = view.title(snapshot);
        let style = if view.applies_to(ui) { theme.label } else { theme.border };
        let (text, style) = match view == current {
            true => (format!("{open}{digit} {name}{close}"), theme.tab),
            false if has_names => (format!(" {digit} {name}{padding}"), style),
            false => (format!(" {digit} "), style),
        };
        hits.push((writer.area_of(|writer| writer.put(&text, style)), Hit::Tab(view)));
        writer.skip(gap);
    }
    let text = format::plural(faults, "active fault", "active faults");
    if faults > 0 && writer.room() > text.len() + 1 {
        hits.push((
            writer.end_at(text.len() + 1).area_of(|writer| writer.put(&text, theme.warn)),
            Hit::Tab(ViewId::Faults),
        ));
    }
    ctx.hits.extend(hits);
}
