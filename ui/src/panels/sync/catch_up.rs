//! The sync progress panel: the steps by which a node catches up, and what it waits for. If the
//! node has nothing to download, the panel says how it last caught up.

use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::{width, wrap};
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::diagnosis::{SyncProgress, describe_sync, explain_obstacle};
use rumormill_scenario::state::limits::{HISTORY_BLOCKS, LAG_BLOCKS};
use rumormill_scenario::state::model::{DownloadState, NodeSnapshot, Snapshot, SyncDetails};
use rumormill_scenario::values::format::{self, exact};
use std::time::Duration;

/// The number of rows for the status sentences below the sync steps.
const SENTENCE_ROWS: u16 = 2;
/// The width of a sync step's name, including its symbol.
const NAME: usize = 20;
/// The width that the text after a sync step's progress bar usually needs.
const RESULT: usize = 40;
const MIN_BAR: usize = 8;
const MAX_BAR: usize = 60;

struct Step {
    name: &'static str,
    /// The completed fraction of the sync step, from 0 to 1.
    done: f64,
    has_begun: bool,
    result: String,
}

impl Step {
    /// Creates a sync step whose progress is `height` on the way to the target.
    fn up_to(progress: SyncProgress, name: &'static str, height: u64, has_begun: bool) -> Self {
        let target = progress.target;
        if progress.percent.is_none() {
            // There is no progress to measure: the better chain is only claimed so far, or it has
            // more work in fewer blocks.
            return Self { name, done: 0.0, has_begun, result: String::new() };
        }

        let done = if has_begun { progress.fraction(height) } else { 0.0 };
        let result = if has_begun {
            format!("{} of {}", exact(height.min(target)), exact(target))
        } else {
            String::new()
        };
        Self { name, done, has_begun, result }
    }
}

/// Returns the number of rows that the sync progress panel needs for a node.
pub(crate) fn height(size: Size, node: &NodeSnapshot) -> u16 {
    let steps =
        if node.download().is_some() { 4 + u16::from(node.sync.state.is_some()) } else { 0 };
    size.border_rows() + steps + SENTENCE_ROWS
}

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot) {
    let unknown = SyncDetails::default();
    let details = ctx.ui.snapshot.sync_details.get(&node.index).unwrap_or(&unknown);
    let Some(progress @ SyncProgress { download: Some(_), .. }) = node.sync_progress() else {
        return draw_idle(ctx, area, node, details);
    };

    let note = ctx.join([
        progress.percent.map(|percent| format!("{percent}%")),
        node.sync.eta.map(format::time_left),
    ]);
    let inside = layout::inset(ctx.frame(area, "Catching up", &note));
    let steps = steps(node, progress, details);
    let (rows, rest) = layout::top(inside, steps.len() as u16);
    for (position, step) in steps.iter().enumerate() {
        draw_step(ctx, layout::row(rows, position), step);
    }

    let (text, style) = match trouble(ctx.snapshot, node) {
        Some(text) => (text, ctx.theme.warn),
        None => (activity(ctx.snapshot, node, details), ctx.theme.text),
    };
    draw_sentences(ctx, rest, &text, style);
}

fn steps(node: &NodeSnapshot, progress: SyncProgress, details: &SyncDetails) -> Vec<Step> {
    let sync = &node.sync;
    let peers =
        Step { name: "Find peers", done: 1.0, has_begun: true, result: describe_peers(node) };
    let mut steps = vec![peers, headers_step(node, progress, details)];

    if let Some(percent) = sync.state {
        let result = format!("{percent}%");
        steps.push(Step {
            name: "Download state",
            done: f64::from(percent) / 100.0,
            has_begun: true,
            result,
        });
    }

    // Blocks are requested once there are headers, unless the state is downloaded first.
    let can_request_blocks = sync.headers > sync.start && sync.state.is_none();
    let has_blocks = can_request_blocks || sync.downloaded > 0;
    steps.push(Step::up_to(
        progress,
        "Download blocks",
        node.height.saturating_add(waiting_blocks(node)),
        has_blocks,
    ));
    steps.push(Step::up_to(progress, "Validate blocks", node.height, has_blocks));
    steps
}

fn headers_step(node: &NodeSnapshot, progress: SyncProgress, details: &SyncDetails) -> Step {
    let sync = &node.sync;
    let mut step = Step::up_to(progress, "Check headers", sync.headers, true);
    // Count the step as done near the target, because the chain keeps growing and the newest
    // headers come with their blocks.
    if sync.headers > node.height && sync.headers.saturating_add(HISTORY_BLOCKS) >= sync.target {
        step.done = 1.0;
        step.result = exact(sync.headers);
    }

    match details.headers_from.as_slice() {
        [] => {}
        [name] => step.result += &format!(" from {name}"),
        names => step.result += &format!(" from {} peers", names.len()),
    }
    if let Some(time) = details.headers_took.filter(|_| step.done >= 1.0) {
        step.result += &format!(", in {}", format::millis(time));
    }
    step
}

/// Counts the downloaded blocks that wait for an earlier block before they can be validated. Blocks
/// up to the tip are excluded, because the download ranges may be older than it.
fn waiting_blocks(node: &NodeSnapshot) -> u64 {
    let downloaded =
        node.sync.ranges.iter().filter(|range| range.state == DownloadState::Downloaded);
    downloaded
        .map(|range| range.last.saturating_sub(node.height.max(range.first.saturating_sub(1))))
        .fold(0, u64::saturating_add)
}

/// Summarizes a node's peers and their heights, as in `11 peers, which report block 1,912`.
fn describe_peers(node: &NodeSnapshot) -> String {
    let heights = || node.peers.iter().filter(|peer| peer.is_ready).map(|peer| peer.height);
    let (Some(lowest), Some(highest)) = (heights().min(), heights().max()) else {
        return "no peers".to_owned();
    };
    match heights().count() {
        1 => format!("1 peer, which reports block {}", exact(highest)),
        count if highest - lowest <= LAG_BLOCKS => {
            format!("{count} peers, which report block {}", exact(highest))
        }
        count => format!("{count} peers, at blocks {} to {}", exact(lowest), exact(highest)),
    }
}

fn draw_step(ctx: &mut RenderContext<'_>, area: Rect, step: &Step) {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let (symbol, style, name_style) = match step {
        Step { done: 1.0.., .. } => (glyphs.set.choose("✓", "+"), theme.ok, theme.title),
        Step { has_begun: true, .. } => (glyphs.syncing, theme.busy, theme.title),
        _ => (glyphs.starting, theme.label, theme.label),
    };

    let bar = usize::from(area.width).saturating_sub(NAME + RESULT + 2).clamp(MIN_BAR, MAX_BAR);
    let mut writer = ctx.line(area);
    writer.left(2, symbol, style).left(NAME - 2, step.name, name_style).bar(
        bar,
        step.done,
        1.0,
        style,
        theme.border,
    );
    ctx.put_with_names(layout::left(area, (NAME + bar + 2) as u16).1, &step.result, theme.text);
}

/// Returns the reason why a node's sync is stalled, or `None` if it isn't.
fn trouble(snapshot: &Snapshot, node: &NodeSnapshot) -> Option<String> {
    if let Some(reason) =
        node.sync_failure().map(str::to_owned).or_else(|| explain_obstacle(snapshot, node))
    {
        return Some(reason);
    }

    let time = format::duration(snapshot.clock.elapsed.saturating_sub(node.sync.stalled_since?));
    Some(match &node.sync.from {
        Some(name) => format!("Nothing has arrived for {time}. It has asked {name} for headers."),
        None => format!("Nothing has arrived for {time}."),
    })
}

/// Describes what a syncing node is doing, as in `Receiving 31 kB/s. Validation is waiting for
/// block 863, requested 2 s ago from bob.`
fn activity(snapshot: &Snapshot, node: &NodeSnapshot, details: &SyncDetails) -> String {
    let mut sentences = Vec::new();
    if !node.lacks_rates {
        sentences.push(format!("Receiving {}.", format::rate(node.rate().0)));
    }

    if let Some(block) = &details.awaited {
        let when = ago(snapshot, block.requested_at);
        sentences.push(format!(
            "Validation is waiting for block {}, requested {when} from {}.",
            exact(block.height),
            block.from
        ));
    } else if let Some(name) = &node.sync.from {
        sentences.push(format!("It has asked {name} for headers, which come before the blocks."));
    }
    sentences.join(" ")
}

fn ago(snapshot: &Snapshot, at: Duration) -> String {
    match snapshot.clock.elapsed.saturating_sub(at) {
        time if time.as_secs() == 0 => "just now".to_owned(),
        time => format!("{} ago", format::duration(time)),
    }
}

/// Draws wrapped text with colored node names. Text that fits into one line goes into the last row
/// of `area`.
fn draw_sentences(ctx: &mut RenderContext<'_>, area: Rect, text: &str, style: Style) {
    let area = if width(text) <= area.width.into() { layout::bottom(area, 1).1 } else { area };
    for (position, line) in wrap(text, area.width.into()).into_iter().enumerate() {
        ctx.put_with_names(layout::row(area, position), line, style);
    }
}

fn draw_idle(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot, details: &SyncDetails) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let inside = layout::inset(ctx.frame(area, "Sync", ""));

    let (symbol, _, style) = ctx.node_state(node);
    let mut state = describe_sync(snapshot, node);
    if node.sync.history > 0 {
        state += &format!(", without {} of its old blocks", exact(node.sync.history));
    }
    let peers = if node.peers.iter().any(|peer| peer.is_ready) {
        format!("; {}", describe_peers(node))
    } else {
        String::new()
    };
    ctx.line(inside).left(2, symbol, style).put(&state, theme.title).put(&peers, theme.text);

    let (text, style) = match trouble(snapshot, node) {
        Some(reason) => (reason, theme.warn),
        None if !node.is_running() => return,
        None => (describe_last(snapshot, details), theme.text),
    };
    ctx.line(layout::row(inside, 1)).skip(2).put(&text, style);
}

fn describe_last(snapshot: &Snapshot, details: &SyncDetails) -> String {
    let Some(last) = &details.last else { return "No catch-up so far".to_owned() };
    format!(
        "Last caught up {}: {} blocks in {}",
        ago(snapshot, last.ended_at),
        exact(last.blocks),
        format::millis(last.took)
    )
}
