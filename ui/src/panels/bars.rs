//! The lines above and below a page: status, tabs, the position in a replay, and the keys.

use super::faults;
use crate::app::state::{Hit, RenderContext};
use crate::input::keys::{Action, InputMode, KeyBinding, Requires};
use crate::input::line::InputLine;
use crate::input::popup::PopUp;
use crate::views::ViewId;
use crate::widgets::layout;
use crate::widgets::line_writer::width;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use rumormill_scenario::state::model::{Clock, ClockMode, Recording, Snapshot};
use rumormill_scenario::values::format;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The measured speed, and the requested one if the run cannot keep up: `7.5x of 20x`.
fn speed(clock: Clock) -> String {
    let requested = format::speed(clock.speed_percent);
    let is_live = clock.mode == ClockMode::Live;
    let is_too_slow = |measured: &u32| is_live && *measured < clock.speed_percent / 10 * 9;
    match clock.measured_percent.filter(is_too_slow) {
        Some(measured) => format!("{} of {requested}", format::speed(measured / 10 * 10)),
        None => requested,
    }
}

/// Title, health, mode and clock. On narrow screens the title is shortened first.
pub(crate) fn status(ctx: &mut RenderContext<'_>, area: Rect, frozen: bool, age: Option<Duration>) {
    let (theme, glyphs, snapshot, summary) = (ctx.theme, ctx.glyphs, ctx.snapshot, &ctx.ui.summary);
    let (health_symbol, health_style) =
        summary.health.map_or((glyphs.ok, theme.ok.add_modifier(Modifier::BOLD)), |severity| ctx.severity(severity));
    let clock = snapshot.clock;
    let is_replay = snapshot.recording.is_some();
    let (symbol, word) = match clock.mode {
        ClockMode::Live if is_replay => (glyphs.play, "REPLAY"),
        ClockMode::Live => (glyphs.set.choose("●", "*"), "LIVE"),
        ClockMode::Paused => (glyphs.set.choose("‖", "="), "PAUSED"),
        ClockMode::Ended => (glyphs.set.choose("■", "#"), "ENDED"),
    };
    let mut mode = format!("{symbol} {}", if is_replay { "REPLAY" } else { word });
    if clock.mode != ClockMode::Ended {
        mode = format!("{mode} {}", speed(clock));
    }
    // A real node has no speed, and its clock is its uptime.
    if snapshot.is_single() && !is_replay && clock.mode == ClockMode::Live {
        mode = format!("{symbol} up");
    }
    // Only the present is live.
    if age.is_some() {
        let mut bindings = ctx.keys.bindings().iter().filter(|binding| binding.requires.is_met(snapshot));
        let key = bindings.find(|binding| binding.action == Action::SeekForward).and_then(|binding| binding.keys.first());
        mode = key.map(|key| format!("{} forward", key.label(glyphs.set))).unwrap_or_default();
    }
    let time = format::clock(clock.elapsed);
    // Why the page does not show the present.
    let past = match age {
        _ if frozen => " FROZEN ".to_owned(),
        Some(age) => format!(" {} AGO ", format::minutes(age)),
        None => String::new(),
    };
    let right = width(&mode) + 3 + time.len() + if past.is_empty() { 0 } else { past.len() + 2 } + 1;
    let health = width(&summary.health_text) + 2;

    let separator = glyphs.separator;
    let name = snapshot.nodes.first().filter(|_| snapshot.is_single()).map_or(&snapshot.title, |node| &node.name);
    let title = if name.is_empty() { "rumormill" } else { name.as_str() };
    let long_title = if name.is_empty() { title.to_owned() } else { format!("rumormill {title}") };
    let nodes = match snapshot.nodes.len() {
        _ if snapshot.is_single() => String::new(),
        1 => format!(" {separator} 1 node"),
        count => format!(" {separator} {} nodes", format::exact(count as u64)),
    };
    let seed = snapshot.seed.map(|seed| format!(" {separator} seed {seed}")).unwrap_or_default();
    let titles =
        [format!("{long_title}{nodes}{seed}"), format!("{title}{nodes}{seed}"), format!("{title}{nodes}"), title.to_owned()];
    let total = usize::from(area.width);
    let fits = |title: &String| 1 + width(title) + 3 + health + 3 + right <= total;

    let mut writer = ctx.line(area);
    if let Some(title) = titles.iter().find(|title| fits(title)) {
        let free = total - 1 - width(title) - health - right;
        writer.skip(1).put(title, theme.title).skip((free / 2).clamp(3, 12));
    }
    writer.put(health_symbol, health_style).put(" ", theme.text).put(&summary.health_text, health_style);
    let past_style = theme.selection.add_modifier(Modifier::BOLD);
    if writer.room() > right {
        writer.end_at(right);
        if !past.is_empty() {
            writer.put(&past, past_style).skip(2);
        }
        writer
            .put(&mode, if clock.mode == ClockMode::Live && age.is_none() { theme.ok } else { theme.warn })
            .skip(3)
            .put(&time, theme.title);
    } else if !past.is_empty() && writer.room() > past.len() {
        writer.skip(1).put(&past, past_style);
    } else if writer.room() > time.len() + 1 {
        writer.end_at(time.len() + 1).put(&time, theme.title);
    }
}

/// The tabs of the views, and the state of the chain. On narrow screens only the current tab has a name.
pub(crate) fn tabs(ctx: &mut RenderContext<'_>, area: Rect, current: ViewId) {
    let (theme, separator) = (ctx.theme, ctx.glyphs.separator);
    let views: Vec<ViewId> = ViewId::ALL.iter().copied().filter(|view| view.applies_to(ctx.snapshot)).collect();
    // Whether all names fit, with this many columns around each.
    let fits = |around: usize| views.iter().map(|view| view.name().len() + around).sum::<usize>() + 2 <= area.width.into();
    let gap = u16::from(fits(5 + CHAIN_STATE.div_ceil(views.len())));
    let (has_names, padding) = (fits(3), if fits(4) { " " } else { "" });
    let mut x = area.x.saturating_add(u16::from(!has_names || fits(4)));
    for view in views.iter().copied() {
        let (digit, name, selected) = (view.digit(), view.name(), view == current);
        let text = match selected {
            true => format!("[{digit} {name}]"),
            false if has_names => format!(" {digit} {name}{padding}"),
            false => format!(" {digit} "),
        };
        let columns = text.len() as u16;
        let tab = Rect { x, width: columns, height: area.height.min(1), ..area }.intersection(area);
        ctx.line(tab).put(&text, if selected { theme.title } else { theme.label });
        if selected {
            ctx.highlight(tab);
        }
        ctx.hit(tab, Hit::Tab(view));
        x = x.saturating_add(columns + gap);
    }
    let summary = &ctx.ui.summary;
    let branches = if ctx.snapshot.fork().is_some() { heights_of_branches(ctx.snapshot) } else { Vec::new() };
    let tip = match &branches[..] {
        [] | [_] => format!("tip {}", summary.best_height),
        heights => format!("tips {}", heights.join(" and ")),
    };
    // It does not count how far the branches are apart, so a lag of 0 would be misleading.
    let has_no_lag = branches.len() > 1 && summary.max_lag == 0;
    let lag = if has_no_lag { tip.clone() } else { format!("{tip} {separator} max lag {}", format::count(summary.max_lag)) };
    let all = format!("{lag} {separator} reorgs {}", format::count(ctx.snapshot.totals.combined_reorgs));
    let texts = if ctx.snapshot.is_single() { vec![tip] } else { vec![all, lag, tip] };
    let mut writer = ctx.line(layout::left(area, x.saturating_sub(area.x)).1);
    if let Some(text) = texts.into_iter().find(|text| writer.room() > width(text) + 1) {
        writer.end_at(width(&text) + 1).put(&text, theme.text);
    }
}

/// The heights of the first branches, in their order.
fn heights_of_branches(snapshot: &Snapshot) -> Vec<String> {
    let mut heights: BTreeMap<u8, u64> = BTreeMap::new();
    for node in &snapshot.nodes {
        let Some(branch) = node.branch else { continue };
        let height = heights.entry(branch).or_default();
        *height = node.height.max(*height);
    }
    heights.values().take(MAX_BRANCHES).map(u64::to_string).collect()
}

/// Columns that the state of the chain gets before the tabs get gaps.
const CHAIN_STATE: usize = 36;
/// Branches whose heights fit into a line.
const MAX_BRANCHES: usize = 3;
/// Narrower progress lines are left out.
const MIN_PROGRESS: usize = 10;
/// Columns for the text of the next mark.
const MAX_MARK_TEXT: usize = 45;

/// The column of a moment on a progress line.
fn progress_column(at: Duration, length: Duration, columns: usize) -> usize {
    let last = columns.saturating_sub(1);
    if length.is_zero() {
        return last;
    }
    let column = at.min(length).as_millis() * last as u128 / length.as_millis().max(1);
    usize::try_from(column).unwrap_or(last).min(last)
}

/// The position in a replay, its marks, and the next mark.
pub(crate) fn recording(ctx: &mut RenderContext<'_>, area: Rect, recording: &Recording) {
    let (theme, glyphs) = (ctx.theme, ctx.glyphs);
    let now = ctx.snapshot.clock.elapsed;
    let length = format::minutes(recording.length);
    let times = format!("{:>1$} / {length}", format::minutes(now), length.len());
    let next_mark = match recording.marks.iter().find(|(at, _)| *at > now) {
        Some((at, text)) => format!("next {}: {text}", format::minutes(*at)),
        None if recording.marks.is_empty() => "no marks".to_owned(),
        None => "no more marks".to_owned(),
    };
    let (text, max_text) = if recording.truncated {
        (format!("truncated: it ends in the middle of a line  {next_mark}"), MAX_MARK_TEXT + 16)
    } else {
        (next_mark, MAX_MARK_TEXT)
    };
    let mut writer = ctx.line(area);
    writer.skip(1);
    // Whatever the text is, the line keeps its length.
    let text_columns = max_text.min(writer.room() * 2 / 5);
    let columns = writer.room().saturating_sub(width(&times) + 2 + text_columns + 3);
    if columns >= MIN_PROGRESS {
        let current = progress_column(now, recording.length, columns);
        let column_of = |at: Duration| progress_column(at, recording.length, columns);
        let marks: BTreeSet<usize> = recording.marks.iter().map(|(at, _)| column_of(*at)).collect();
        let next = recording.marks.iter().find(|(at, _)| *at > now).map(|(at, _)| column_of(*at));
        // Each mark is a tick. The one that the text is about stands out.
        let [before, after, position, next_mark] = glyphs.set.choose(["━", "─", "●", "┃"], ["=", "-", "O", "!"]);
        let [mark_before, mark_after] = glyphs.set.choose(["┿", "┼"], ["+", "+"]);
        for column in 0..columns {
            let is_mark = marks.contains(&column);
            let (symbol, style) = match column.cmp(&current) {
                Ordering::Equal => (position, theme.title),
                _ if next == Some(column) => (next_mark, theme.warn),
                Ordering::Less => (if is_mark { mark_before } else { before }, theme.accent),
                Ordering::Greater if is_mark => (mark_after, theme.text),
                Ordering::Greater => (after, theme.border),
            };
            writer.put(symbol, style);
        }
        writer.skip(2);
    }
    writer.put(&times, theme.title).skip(2);
    writer.put(&text, if recording.truncated { theme.warn } else { theme.label });
}

/// As many key hints as fit. Help and quit, the last two, take precedence.
pub(crate) fn keys(ctx: &mut RenderContext<'_>, area: Rect, mode: InputMode, popup: Option<&PopUp>) {
    let (theme, set) = (ctx.theme, ctx.glyphs.set);
    let is_shown =
        |binding: &&KeyBinding| binding.in_footer && !binding.keys.is_empty() && binding.is_enabled(mode, ctx.snapshot);
    let has_use = |binding: &&KeyBinding| match binding.action {
        Action::Left | Action::Right | Action::AllNodes => !ctx.snapshot.is_single(),
        Action::Decrease | Action::Increase => popup.is_some_and(|popup| !popup.fields.is_empty()),
        Action::PreviousField | Action::NextField => popup.is_some_and(|popup| popup.fields.len() > 1),
        _ => true,
    };
    let bindings: Vec<&KeyBinding> = ctx.keys.bindings().iter().filter(is_shown).filter(has_use).collect();
    let hints: Vec<&[&KeyBinding]> = bindings.chunk_by(|a, b| a.name == b.name).collect();
    let (label, separator) = (|binding: &KeyBinding| binding.keys[0].label(set), set.choose("", "/"));
    let columns = |group: &[&KeyBinding]| {
        let labels: Vec<String> = group.iter().map(|binding| label(binding)).collect();
        width(&labels.join(separator)) + 1 + group[0].name.len() + 2
    };
    let mut room = usize::from(area.width).saturating_sub(1);
    let mut fits = vec![false; hints.len()];
    for position in (0..hints.len()).rev().take(2).chain(0..hints.len()) {
        let columns = columns(hints[position]);
        // The last hint needs no gap behind it.
        if !fits[position] && columns <= room + 2 {
            fits[position] = true;
            room = room.saturating_sub(columns);
        }
    }
    let mut writer = ctx.line(area);
    writer.skip(1);
    let mut hits = Vec::new();
    for (group, _) in hints.iter().zip(fits).filter(|(_, fits)| *fits) {
        for (position, binding) in group.iter().enumerate() {
            // The name that several keys share belongs to the last one.
            let is_last = position + 1 == group.len();
            let (rest, style) =
                if is_last { (format!(" {}", binding.name), theme.label) } else { (separator.to_owned(), theme.title) };
            let area = writer.area_of(|writer| writer.put(&label(binding), theme.title).put(&rest, style));
            hits.push((area, Hit::Action(binding.action)));
        }
        writer.skip(2);
    }
    ctx.hits.extend(hits);
}

/// What the user types, after a prompt, and the keys of the input.
pub(crate) fn input(ctx: &mut RenderContext<'_>, area: Rect, prompt: &str, line: &InputLine, mode: InputMode) {
    let theme = ctx.theme;
    let mut writer = ctx.line(area);
    line.draw(writer.skip(1).put(prompt, theme.accent), usize::from(area.width).saturating_sub(25).max(9), theme);
    let used = area.width.saturating_sub(writer.room() as u16);
    keys(ctx, layout::left(area, used + 2).1, mode, None);
}

/// A message to the user or an explanation of the selection on the left, and the active faults on the right. If there is no room for
/// both, a message and a selection that `is_new` come first.
pub(crate) fn messages(ctx: &mut RenderContext<'_>, area: Rect, message: Option<&str>, explanation: Option<&str>, is_new: bool) {
    let (theme, glyphs, active) = (ctx.theme, ctx.glyphs, &ctx.snapshot.faults);
    let text = message.or(explanation);
    let needed = text.map_or(0, |text| width(text) + if message.is_some() { 6 } else { 4 });
    let has_faults = Requires::Faults.is_met(ctx.snapshot) || !active.is_empty();
    let total = usize::from(area.width);
    let columns = if has_faults { faults::columns(active, total.saturating_sub(needed)) } else { 0 };
    let fits = needed + columns <= total;
    if has_faults && (fits || (message.is_none() && !is_new && !active.is_empty())) {
        let left = if fits && text.is_some() { total - columns } else { 0 };
        faults::short(ctx, layout::left(area, left as u16).1);
        if !fits {
            return;
        }
    }
    let Some(text) = text else { return };
    let mut writer = ctx.line(area);
    writer.skip(1);
    match message {
        Some(_) => writer.put(glyphs.notice, theme.busy).skip(1).put(text, theme.title),
        None => writer.put(text, theme.label),
    };
}

/// Replaces the page until there is a node.
pub(crate) fn starting(ctx: &mut RenderContext<'_>, area: Rect) {
    let (theme, glyphs, title) = (ctx.theme, ctx.glyphs, &ctx.snapshot.title);
    let mut writer = ctx.line(area);
    if area.width > 24 {
        writer.skip(1).put("rumormill ", theme.title);
        if !title.is_empty() {
            writer.put(title, theme.title).put(" ", theme.text);
        }
    }
    writer.put(glyphs.starting, theme.busy).put(glyphs.set.choose(" starting…", " starting..."), theme.text);
    if writer.room() > 12 {
        writer.end_at(8).put("q", theme.title).put(" quit", theme.label);
    }
}
