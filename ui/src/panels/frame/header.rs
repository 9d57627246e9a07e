//! The lines above a page: who is shown, the status, the clock, and the tabs.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::keys::Action;
use crate::state::{Hit, RenderContext};
use crate::view_id::ViewId;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use rumormill_scenario::state::control::Capability;
use rumormill_scenario::state::diagnosis::Status;
use rumormill_scenario::state::model::{
    Clock, ClockMode, Known, NodeSnapshot, Reachability, Severity, Snapshot, Viewpoint,
};
use rumormill_scenario::values::format;
use std::cmp::Reverse;
use std::time::Duration;

/// The number of blank columns between the parts of a header line.
const GAP: usize = 3;
/// The width to which the header's title is shortened before any of the texts on the right of the
/// header are dropped.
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
pub(crate) fn address_details(node: &NodeSnapshot) -> Vec<String> {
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
    // A simulated node has no address that anyone could dial, so none is shown.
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
            let mut details = vec![format::plural(snapshot.nodes.len() as u64, "node", "nodes")];
            details.extend(snapshot.seed.map(|seed| format!("seed {seed}")));
            (snapshot.title.as_str(), details)
        }
    };
    let title = if title.is_empty() { "rumormill" } else { title };

    let right = clock(ctx, frozen, age);
    let status = ctx.ui.snapshot.assessment.status();
    title_line(ctx, area, title, &details, status, &right);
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

    // List the networks with the worst status first, in case there is no room for all.
    let mut others: Vec<_> = list
        .iter()
        .filter(|(name, _)| name != shown)
        .map(|(name, status)| (name, status, status_mark(ctx, status)))
        .collect();
    others.sort_by_key(|(_, status, _)| Reverse(status.severity));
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
    right: &[(String, Style)],
) {
    let theme = ctx.theme;
    let area = layout::inset(area);
    let (symbol, style) = status_mark(ctx, status);

    // The status gets its room first, then the texts at the right, the title, and its details.
    let beside_status = usize::from(area.width).saturating_sub(width(&status.text) + 2);
    let min_title_columns = width(title).min(MIN_TITLE) + GAP;
    let right = last_that_fit(right, beside_status, min_title_columns);
    let title_room = beside_status - total_width(right);
    let details = (0..=details.len())
        .rev()
        .map(|count| ctx.join(details[..count].iter().cloned().map(Some)))
        .find(|text| width(title) + 2 + width(text) + GAP <= title_room)
        .unwrap_or_default();

    let title_style = ctx.name_style(title).add_modifier(Modifier::BOLD);
    let mut writer = ctx.line(area);
    if min_title_columns <= title_room {
        writer
            .left(width(title).min(title_room - GAP), title, title_style)
            .skip(if details.is_empty() { 0 } else { 2 })
            .put(&details, theme.label)
            .skip(GAP);
        // Start the status in a fixed column if there is room, so that it doesn't jump around.
        writer.column((usize::from(area.width) * 2 / 5).min(title_room));
    }
    writer.put(symbol, style).skip(1).put(&status.text, style.add_modifier(Modifier::BOLD));

    writer.end_at(total_width(right));
    for (text, style) in right {
        writer.skip(GAP).put(text, *style);
    }
}

/// Returns the width of texts with a gap before each.
fn total_width(texts: &[(String, Style)]) -> usize {
    texts.iter().map(|(text, _)| width(text) + GAP).sum()
}

/// Drops texts from the front until the rest fit in `room` and leave `title_columns` free. The very
/// last text may take the title's columns too.
fn last_that_fit(
    mut texts: &[(String, Style)],
    room: usize,
    title_columns: usize,
) -> &[(String, Style)] {
    while texts.len() > 1 && total_width(texts) + title_columns > room {
        texts = &texts[1..];
    }
    if total_width(texts) > room { &[] } else { texts }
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
    let elapsed = snapshot.clock.elapsed;
    let node = ctx.ui.single_node();
    let mut parts = Vec::new();

    if let Some(balance) = node.map(|node| node.lasting(format::coins(node.balance)))
        && balance != Known::Unknown
    {
        let (balance, style) = ctx.known(balance, theme.text);
        parts.push((format!("balance {balance}"), style));
    }
    // Don't point out automatic payments in a cluster: most clusters have them on from the start.
    if snapshot.sends_sample_payments && ctx.ui.viewpoint() != Viewpoint::Cluster {
        parts.push(("auto-pay on".to_owned(), theme.busy));
    }

    if age.is_none() {
        parts.extend(playback_state(ctx));
    } else if let Some(key) = ctx.key_label(Action::SeekForward) {
        parts.push((format!("{key} forward"), theme.label));
    }

    parts.push(match node {
        Some(node) if node.is_running() => {
            let uptime = elapsed.saturating_sub(node.started_at);
            (format!("up {}", format::duration(uptime)), theme.label)
        }
        _ => (ctx.ui.time(elapsed), theme.title),
    });

    if frozen {
        parts.push((" FROZEN ".to_owned(), theme.tab));
    } else if let Some(age) = age {
        parts.push((format!(" {} AGO ", format::minutes(age)), theme.tab));
    }
    parts
}

/// Says that the run is paused or has ended, or how fast it plays. Returns `None` for a live run
/// whose speed cannot be changed.
fn playback_state(ctx: &RenderContext<'_>) -> Option<(String, Style)> {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let clock = ctx.snapshot.clock;
    match clock.mode {
        ClockMode::Paused => Some((format!("{} paused", glyphs.paused), theme.busy)),
        ClockMode::Ended => Some((format!("{} ended", glyphs.set.choose("■", "#")), theme.busy)),
        ClockMode::Live if ctx.snapshot.recording.is_some() => {
            Some((format!("{} replay {}", glyphs.play, speed(clock)), theme.label))
        }
        ClockMode::Live if ctx.ui.snapshot.host.can(Capability::Speed) => {
            Some((format!("{} {}", glyphs.play, speed(clock)), theme.label))
        }
        ClockMode::Live => None,
    }
}

/// Draws the tabs of the views, and the number of active faults. On narrow screens only the current
/// tab has a name. A view that this run lacks has no tab.
pub(crate) fn tabs(ctx: &mut RenderContext<'_>, area: Rect, current: ViewId) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let ui = ctx.ui;
    let stage_tab = ctx.key_label(Action::Stage).map(|key| format!(" {key} Stage "));
    let views: Vec<ViewId> =
        ViewId::ALL.iter().copied().filter(|view| view.applies_to(ui)).collect();
    let spacing = TabSpacing::widest(snapshot, &views, area, stage_tab.as_deref().map_or(0, width));
    // Without a palette, the current tab gets brackets: not all terminals with few colors show
    // reversed text.
    let [open, close] = if theme.has_palette { [" ", " "] } else { ["[", "]"] };

    let mut hits = Vec::new();
    let mut writer = ctx.line(area);
    writer.skip(usize::from(spacing != TabSpacing::Tight));
    if let Some(text) = stage_tab {
        let tab = writer.area_of(|writer| writer.put(&text, theme.accent));
        hits.push((tab, Hit::Action(Action::Stage)));
    }

    for view in views {
        let digit = view.digit();
        let name = view.title(snapshot);
        let tab = writer.area_of(|writer| match spacing {
            _ if view == current => writer.put(&format!("{open}{digit} {name}{close}"), theme.tab),
            TabSpacing::DigitsOnly => writer.put(&format!(" {digit} "), theme.label),
            // Without gaps, the bright digits show where each tab begins.
            TabSpacing::Tight => {
                writer.put(&format!(" {digit} "), theme.title).put(name, theme.label)
            }
            TabSpacing::Padded | TabSpacing::Wide => {
                writer.put(&format!(" {digit} {name} "), theme.label)
            }
        });
        hits.push((tab, Hit::Tab(view)));
        writer.skip(usize::from(spacing == TabSpacing::Wide));
    }

    let faults = snapshot.faults.len() as u64;
    let text = format::plural(faults, "active fault", "active faults");
    if faults > 0 && writer.room() > text.len() + 1 {
        let count = writer.end_at(text.len() + 1).area_of(|writer| writer.put(&text, theme.warn));
        hits.push((count, Hit::Tab(ViewId::Faults)));
    }
    ctx.hits.extend(hits);
}

/// How much room the tabs take, from the least to the most.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TabSpacing {
    /// Only the current tab has a name.
    DigitsOnly,
    /// Every tab has a name, with no space after it. The line isn't indented.
    Tight,
    /// Every tab has a name and a space after it.
    Padded,
    /// The tabs are padded, and have a blank column between them.
    Wide,
}

impl TabSpacing {
    /// Returns the widest tab spacing that fits in `area`, after reserving `stage_columns` for the
    /// tab of the presentation screen.
    fn widest(snapshot: &Snapshot, views: &[ViewId], area: Rect, stage_columns: usize) -> Self {
        let names: usize = views.iter().map(|view| view.title(snapshot).len()).sum();
        let room = usize::from(area.width).saturating_sub(names + stage_columns + 2);
        // A tab needs three columns besides its name: its digit, with a space on each side.
        let columns_per_tab = room / views.len();
        match columns_per_tab {
            0..=2 => Self::DigitsOnly,
            3 => Self::Tight,
            4 | 5 => Self::Padded,
            _ => Self::Wide,
        }
    }
}
