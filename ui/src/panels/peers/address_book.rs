//! The address book panel: the addresses that a node knows, with the failing ones first.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::keys::Action;
use crate::state::RenderContext;
use crate::widgets::list::Scroll;
use crate::widgets::table::{self, Cell, Column};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{AddressBookExcerpt, DialState, KnownAddress, NodeSnapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeSet;
use std::time::Duration;

/// The number of blank columns between two columns of the address book.
const GAP: usize = 2;

pub(crate) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    node: &NodeSnapshot,
    scroll: &mut Scroll,
) {
    let entries = node.address_book.as_ref().map_or(&[][..], |book| &book.entries);
    // The count can be lower than the number of entries, because the node reports it less often.
    let known = u64::from(node.known_addresses).max(entries.len() as u64);
    let connected =
        entries.iter().filter(|entry| entry.state == DialState::Connected).count() as u64;
    // Count the connected addresses only if all are listed. The node lists only a part of a large
    // book.
    let is_complete = !entries.is_empty() && known == entries.len() as u64;
    let counts = [
        Some(format!("{} known", format::exact(known))),
        is_complete.then(|| format!("{connected} connected")),
    ];
    if area.height == 1 {
        return draw_folded(ctx, area, &ctx.join(counts));
    }
    let inside = ctx.frame(area, "Address book", &ctx.join(counts));

    match node.address_book.as_deref() {
        Some(book) if !entries.is_empty() => draw_entries(ctx, inside, book, scroll),
        _ if known > 0 => ctx.placeholder(inside, "the node hasn't listed its addresses"),
        _ => ctx.placeholder(inside, "nothing yet"),
    }
}

/// Draws the single line that stands for the address book until the user opens it.
fn draw_folded(ctx: &mut RenderContext<'_>, area: Rect, counts: &str) {
    let theme = ctx.theme;
    let hint = ctx.hint(Action::NextPanel, "moves here");
    let text = ctx.join([Some(counts.to_owned()), hint]);
    ctx.line(area).skip(1).put("Address book", theme.title).skip(2).put(&text, theme.label);
}

/// The sort rank of an address book entry, with those that need the most attention first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Attention {
    /// The address has worked before, but dialing it now fails.
    Lost,
    NeverReached,
    Connected,
    Unused,
}

impl Attention {
    fn of(entry: &KnownAddress) -> Self {
        if entry.state == DialState::Connected {
            Self::Connected
        } else if entry.failures == 0 {
            Self::Unused
        } else if entry.has_answered || entry.last_success.is_some() {
            Self::Lost
        } else {
            Self::NeverReached
        }
    }
}

/// The address book's columns whose widths depend on the entries.
struct Columns {
    address: Column,
    name: Column,
    source: Column,
}

impl Columns {
    fn new(entries: &[KnownAddress]) -> Self {
        let longest = |text: fn(&KnownAddress) -> &str| {
            entries.iter().map(|entry| width(text(entry))).max().unwrap_or(0)
        };
        Self {
            address: Column::text(
                0,
                "address",
                longest(|entry| &entry.address).clamp(14, 30) + GAP,
            ),
            name: Column::text(
                3,
                "node",
                longest(|entry| entry.name.as_deref().unwrap_or_default()).clamp(4, 12) + GAP,
            ),
            source: Column::text(
                2,
                "learned from",
                longest(KnownAddress::learned_from).clamp(12, 20) + GAP,
            ),
        }
    }

    /// Returns the table cells of an address book entry. `passed` is the time since the node
    /// reported the entry.
    fn cells(
        &self,
        ctx: &RenderContext<'_>,
        entry: &KnownAddress,
        passed: Duration,
    ) -> [Cell<'static>; 6] {
        let theme = ctx.theme;
        let name = entry.name.clone().unwrap_or_default();
        let (success, next) = match entry.state {
            DialState::Connected => ("now".to_owned(), String::new()),
            DialState::Dialing => (last_success(entry, passed), "dialing".to_owned()),
            DialState::Idle(wait) => {
                (last_success(entry, passed), next_attempt(wait.saturating_sub(passed)))
            }
        };
        let failures =
            if Attention::of(entry) < Attention::Connected { theme.warn } else { theme.label };

        [
            self.address.cell(entry.address.clone(), theme.text),
            self.name.cell(name.clone(), ctx.name_style(&name)),
            self.source.cell(entry.learned_from().to_owned(), theme.label),
            Column::text(1, "last answered", 15).cell(success, theme.text),
            Column::number(0, "failures", 9).cell(entry.failures.to_string(), failures),
            Column::text(0, "  next attempt", 15).cell(format!("  {next}"), theme.text),
        ]
    }
}

fn draw_entries(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    book: &AddressBookExcerpt,
    scroll: &mut Scroll,
) {
    // Sort the entries, because the node's own order, the latest seen first, would make the rows
    // jump.
    let mut entries: Vec<&KnownAddress> = book.entries.iter().collect();
    entries.sort_by_key(|entry| (Attention::of(entry), entry.address.as_str()));
    let Some(first) = entries.first() else { return };

    let passed = ctx.snapshot.clock.elapsed.saturating_sub(book.at);
    let all = Columns::new(&book.entries);
    let (columns, _) = table::fit(
        &all.cells(ctx, first, passed),
        &BTreeSet::new(),
        usize::from(area.width).saturating_sub(1),
    );
    let (header, list) = layout::top(area, 1);
    table::header(ctx, header, 1, &columns, None);

    let theme = ctx.theme;
    let visible = scroll.visible(list.height.into(), entries.len());
    ctx.mark_cut(&visible, entries.len());
    for (at, position) in layout::rows(list, visible) {
        let cells = all.cells(ctx, entries[position], passed);
        table::row(ctx.line(at).skip(1), theme, &columns, cells);
    }
}

/// Describes when an address last answered. `passed` is the time since the node reported the entry.
fn last_success(entry: &KnownAddress, passed: Duration) -> String {
    match entry.last_success {
        Some(age) => format!("{} ago", format::duration(age.saturating_add(passed))),
        None if entry.has_answered => "earlier run".to_owned(),
        None => "never".to_owned(),
    }
}

fn next_attempt(wait: Duration) -> String {
    if wait.is_zero() {
        "when needed".to_owned()
    } else {
        format!("in {}", format::duration(wait.max(Duration::from_secs(1))))
    }
}
