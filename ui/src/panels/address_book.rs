//! The addresses that a node knows, and its counters of peer discovery.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use crate::widgets::list::{Scroll, rows};
use crate::widgets::table::{self, Cell, Column};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{AddressBook, DialState, KnownAddress, Node};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::time::Duration;

/// The counters get the rows that the addresses leave.
pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &Node, scroll: &mut Scroll) {
    let entries = node.address_book.as_ref().map_or(&[][..], |book| &book.entries);
    // The node reports these numbers less often than the entries.
    let known = u64::from(node.known_addresses).max(entries.len() as u64);
    let reached = u64::from(node.tried_addresses).max(entries.iter().filter(|entry| entry.has_answered).count() as u64);
    let counts = format!("{} known, {} verified by dialing", format::exact(known), format::exact(reached));
    let inside = ctx.frame(area, "Address book", &node.passing(counts).last().unwrap_or_default());
    match node.address_book.as_deref().filter(|_| node.is_running() && !entries.is_empty()) {
        Some(book) => {
            let (list, rest) = layout::top(inside, rows(entries.len(), 1));
            draw_entries(ctx, list, book, scroll);
            let rest = layout::top(rest, 1).1;
            if !rest.is_empty() {
                counters(ctx, rest, node, &mut Scroll::default());
            }
        }
        None if !node.is_running() => ctx.placeholder(inside, "unknown while the node doesn't run"),
        None if node.connectivity.iter().all(|(_, count)| *count == 0) => ctx.placeholder(inside, "nothing yet"),
        None => counters(ctx, inside, node, scroll),
    }
}

fn draw_entries(ctx: &mut RenderContext<'_>, area: Rect, book: &AddressBook, scroll: &mut Scroll) {
    let (theme, passed) = (ctx.theme, ctx.snapshot.clock.elapsed.saturating_sub(book.at));
    let longest = |text: fn(&KnownAddress) -> &str| book.entries.iter().map(|entry| width(text(entry))).max().unwrap_or(0);
    let addresses = Column::text(0, "address", longest(|entry| &entry.address).clamp(14, 30) + 2);
    let names = Column::text(3, "node", longest(|entry| entry.name.as_deref().unwrap_or_default()).clamp(4, 12) + 2);
    let sources = Column::text(2, "source", longest(|entry| &entry.source).clamp(6, 20) + 2);
    let cells = |ctx: &RenderContext<'_>, entry: &KnownAddress| -> [Cell<'static>; 6] {
        let name = entry.name.clone().unwrap_or_default();
        let (success, next) = match entry.state {
            DialState::Connected => ("now".to_owned(), "connected".to_owned()),
            DialState::Dialing => (last_success(entry, passed), "dialing".to_owned()),
            DialState::Idle(wait) => (last_success(entry, passed), next_attempt(wait.saturating_sub(passed))),
        };
        let is_failing = entry.failures > 0 && entry.state != DialState::Connected;
        [
            addresses.cell(entry.address.clone(), theme.text),
            names.cell(name.clone(), ctx.name_style(&name)),
            sources.cell(entry.source.clone(), theme.label),
            Column::text(1, "last success", 13).cell(success, theme.text),
            Column::number(0, "failures", 9).cell(entry.failures.to_string(), if is_failing { theme.warn } else { theme.label }),
            Column::text(0, "  next attempt", 15).cell(format!("  {next}"), theme.text),
        ]
    };
    let Some(first) = book.entries.first() else { return };
    let (columns, _) = table::fit(&cells(ctx, first), &BTreeSet::new(), usize::from(area.width).saturating_sub(1));
    let (header, list) = layout::top(area, 1);
    table::header(ctx, header, 1, &columns, None);
    let visible = scroll.visible(list.height.into(), book.entries.len());
    ctx.mark_cut(&visible, book.entries.len());
    for (at, position) in layout::rows(list, visible) {
        let cells = cells(ctx, &book.entries[position]);
        table::row(ctx.line(at).skip(1), theme, &columns, cells);
    }
}

/// `passed` is the time since the node has reported the entry.
fn last_success(entry: &KnownAddress, passed: Duration) -> String {
    match entry.last_success {
        Some(age) => format!("{} ago", format::duration(age.saturating_add(passed))),
        None if entry.has_answered => "earlier run".to_owned(),
        None => "never".to_owned(),
    }
}

fn next_attempt(wait: Duration) -> String {
    if wait.is_zero() { "when needed".to_owned() } else { format!("in {}", format::duration(wait.max(Duration::from_secs(1)))) }
}

/// The counters that are not zero, in as many columns as fit.
fn counters(ctx: &mut RenderContext<'_>, area: Rect, node: &Node, scroll: &mut Scroll) {
    let theme = ctx.theme;
    let counters: Vec<_> = node.connectivity.iter().filter(|(_, count)| *count > 0).collect();
    let names = counters.iter().map(|(name, _)| width(name)).max().unwrap_or(0).clamp(8, 25);
    let columns = names + 9;
    let rows = usize::from(area.height);
    let visible = scroll.visible((usize::from(area.width) / columns).max(1) * rows, counters.len());
    ctx.mark_cut(&visible, counters.len());
    for (position, (name, count)) in counters[visible].iter().enumerate() {
        let mut writer = ctx.line(layout::row(area, position % rows));
        writer.skip(position / rows * columns + 1).left(names, name, theme.label).right(7, &format::count(*count), theme.text);
    }
}
