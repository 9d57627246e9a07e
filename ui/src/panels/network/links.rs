//! Links with their configured conditions and measured values.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::list::Cursor;
use crate::widgets::table::{self, Cell, Column};
use ratatui::layout::Rect;
use rumormill_scenario::state::control::Capability;
use rumormill_scenario::state::diagnosis::LinkTrouble;
use rumormill_scenario::state::model::{Link, LinkConditions, LinkEnd, Snapshot};
use rumormill_scenario::values::format;
use std::array;
use std::collections::BTreeSet;
use std::time::Duration;

/// The titles of the link table's columns that have values only if a preset or a fault has
/// configured the link.
const CONFIGURED_COLUMNS: [&str; 7] =
    ["latency", "loss", "lost", "limit/s", "corrupt", "reorder", "duplicate"];

/// The bandwidth limit in bytes per second above which a link doesn't count as slow: a full block
/// takes less than eight seconds.
const NOTICEABLE_LIMIT: u64 = 1_000_000;

/// Returns a link's name, such as `n0-n3`.
fn name(snapshot: &Snapshot, link: &Link) -> String {
    let to = match link.to {
        LinkEnd::Node(index) => snapshot.node_name(index),
        LinkEnd::ExternalPeer(position) => {
            snapshot.external_peers.get(position as usize).map_or("?", |peer| &*peer.name).into()
        }
    };
    format!("{}-{to}", snapshot.node_name(link.from))
}

/// What is wrong with a link, or how its conditions differ from those of most links. The variants
/// are ordered from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Change {
    Cut,
    Dropping,
    Silent,
    Lossy,
    Limited,
    /// The link reorders, duplicates or corrupts packets.
    Noisy,
    Delayed,
    None,
}

/// The network conditions that most links have, with which each link is compared.
struct Baseline {
    /// The usual round-trip latency, or `None` if the links have different delays, as between
    /// regions.
    delay: Option<Duration>,
    loss: u32,
    noise: [u32; 3],
    bandwidth: u64,
}

impl Baseline {
    fn new(links: &[Link]) -> Self {
        Self {
            delay: most_common(links.iter().map(delay)),
            loss: most_common(links.iter().map(loss)).unwrap_or(0),
            noise: array::from_fn(|kind| {
                most_common(links.iter().map(|link| noise(link)[kind])).unwrap_or(0)
            }),
            bandwidth: most_common(links.iter().map(limit)).unwrap_or(u64::MAX),
        }
    }
}

/// Returns a value that at least half of the items have, if there is one.
fn most_common<T: Ord + Copy>(values: impl Iterator<Item = T>) -> Option<T> {
    let mut values: Vec<T> = values.collect();
    values.sort_unstable();
    values.chunk_by(T::eq).find(|equal| equal.len() * 2 >= values.len()).map(|equal| equal[0])
}

/// Returns a link's configured packet loss in the worse direction, in parts per million.
fn loss(link: &Link) -> u32 {
    link.configured.map_or(0, |(there, back)| there.loss.max(back.loss))
}

/// Returns a link's configured shares of reordered, duplicated and corrupted packets, each for the
/// worse direction.
fn noise(link: &Link) -> [u32; 3] {
    let shares =
        |conditions: LinkConditions| [conditions.reorder, conditions.duplicate, conditions.corrupt];
    let (there, back) = link
        .configured
        .map_or_else(Default::default, |(there, back)| (shares(there), shares(back)));
    array::from_fn(|kind| there[kind].max(back[kind]))
}

/// Returns a link's configured bandwidth in the slower direction, in bytes per second, or
/// `u64::MAX` if it is unlimited.
fn limit(link: &Link) -> u64 {
    link.configured.map_or(u64::MAX, |(there, back)| {
        there.bandwidth.unwrap_or(u64::MAX).min(back.bandwidth.unwrap_or(u64::MAX))
    })
}

/// Returns a link's configured round-trip latency.
fn delay(link: &Link) -> Duration {
    link.configured
        .map_or(Duration::ZERO, |(there, back)| there.latency.saturating_add(back.latency))
}

fn change(link: &Link, baseline: &Baseline) -> Change {
    if link.cut || link.configured.is_some_and(|(there, back)| there.cut || back.cut) {
        Change::Cut
    } else if loss(link) > baseline.loss {
        Change::Lossy
    } else if limit(link) < baseline.bandwidth.min(NOTICEABLE_LIMIT) {
        Change::Limited
    } else if noise(link).iter().zip(&baseline.noise).any(|(share, usual)| share > usual) {
        Change::Noisy
    } else if baseline.delay.is_some_and(|baseline| delay(link) > baseline) {
        Change::Delayed
    } else {
        Change::None
    }
}

/// Formats a configured condition of a link for both directions, as `there/back`, or as one value
/// if they are equal.
fn configured(link: &Link, text: impl Fn(LinkConditions) -> Option<String>) -> Option<String> {
    let (there, back) = link.configured.unwrap_or_default();
    let there = text(there);
    let back = text(back);
    if there == back {
        there
    } else {
        Some([there, back].map(|text| text.unwrap_or_else(|| "-".to_owned())).join("/"))
    }
}

/// Returns the links in the order of their rows, the most impaired first.
fn sorted(ui: &UiState) -> Vec<(Change, &Link)> {
    let baseline = Baseline::new(&ui.snapshot.links);
    let judged = |link| match ui.snapshot.assessment.link_trouble(link) {
        Some(LinkTrouble::Silent(_)) => Change::Silent,
        Some(_) => Change::Dropping,
        None => change(link, &baseline),
    };
    let mut links: Vec<(Change, &Link)> =
        ui.snapshot.links.iter().map(|link| (judged(link), link)).collect();
    links.sort_by_key(|(change, _)| *change);
    links
}

fn key((_, link): &(Change, &Link)) -> (u32, LinkEnd) {
    (link.from, link.to)
}

#[derive(Clone, Default)]
pub(crate) struct Links(Cursor<(u32, LinkEnd)>);

impl Links {
    pub(crate) fn step(&mut self, by: isize, ui: &UiState) {
        self.0.step(by, &sorted(ui), key);
    }

    pub(crate) fn select(&mut self, row: usize, ui: &UiState) {
        self.0.select(row, &sorted(ui), key);
    }

    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a Link> {
        let links = sorted(ui);
        links.get(self.0.position(&links, key)).map(|(_, link)| *link)
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let snapshot = ctx.snapshot;
        let links = sorted(ctx.ui);

        // A class that the user can only watch has no configured conditions, so leave those out.
        let is_measured_only = !ctx.ui.snapshot.host.can(Capability::Faults)
            && snapshot.links.iter().all(|link| link.configured.is_none());
        let note = if is_measured_only {
            format::plural(links.len() as u64, "link", "links")
        } else {
            let worse = links.iter().filter(|(change, _)| *change != Change::None).count();
            format!(
                "configured and measured {} {worse} of {} links are worse than usual",
                ctx.glyphs.separator,
                links.len()
            )
        };
        let inside = ctx.frame(area, "Links", &note);
        let Some(&(first_change, first_link)) = links.first() else {
            return ctx.placeholder(inside, "none");
        };

        let longest_name = snapshot.links.iter().map(|link| width(&name(snapshot, link))).max();
        let name_columns = longest_name.unwrap_or(0).clamp(5, 11) + 1;
        let hidden = if is_measured_only { CONFIGURED_COLUMNS.into() } else { BTreeSet::new() };
        let sample_row = cells(ctx, first_link, first_change, name_columns);
        let (columns, _) = table::fit(&sample_row, &hidden, inside.width.saturating_sub(1).into());
        let (header, list) = layout::top(inside, u16::from(inside.height > 2));
        table::header(ctx, header, 1, &columns, None);

        let (selected, visible) = self.0.visible(usize::from(list.height), &links, key);
        ctx.mark_cut(&visible, links.len());
        for (at, position) in layout::rows(list, visible) {
            let (change, link) = links[position];
            let cells = cells(ctx, link, change, name_columns);
            table::row(ctx.line(at).skip(1), theme, &columns, cells);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
    }
}

fn cells(
    ctx: &RenderContext<'_>,
    link: &Link,
    change: Change,
    names: usize,
) -> [Cell<'static>; 11] {
    let theme = ctx.theme;
    let glyphs = ctx.glyphs;
    let (symbol, word, style) = match change {
        Change::Cut => (glyphs.down, "cut", theme.bad),
        Change::Dropping => (glyphs.lagging, "drops", theme.warn),
        Change::Silent => (glyphs.lagging, "silent", theme.warn),
        Change::Lossy => (glyphs.lagging, "lossy", theme.warn),
        Change::Limited => (glyphs.lagging, "slow", theme.warn),
        Change::Noisy => (glyphs.lagging, "noisy", theme.warn),
        Change::Delayed => (glyphs.lagging, "delay", theme.warn),
        Change::None => (glyphs.ok, "open", theme.ok),
    };
    // Don't show bad conditions as trouble while no fault is active, because the preset has then
    // set them up.
    let is_as_planned =
        ctx.snapshot.faults.is_empty() && (Change::Lossy..Change::None).contains(&change);
    let (symbol, style) = if is_as_planned { (glyphs.ok, theme.text) } else { (symbol, style) };
    let configured =
        |column: Column, text: fn(LinkConditions) -> Option<String>| match configured(link, text) {
            Some(text) => column.cell(text, theme.accent),
            None => column.cell("-", theme.label),
        };
    let measured = |column: Column, text: Option<String>| {
        column.cell(
            text.unwrap_or_else(|| "--".to_owned()),
            if link.cut { theme.label } else { theme.text },
        )
    };
    [
        Column::text(0, "link", names).cell(name(ctx.snapshot, link), theme.text),
        Column::text(0, "state", 9).cell(format!("{symbol} {word}"), style),
        configured(Column::number(0, "latency", 8), |link| {
            (!link.latency.is_zero()).then(|| format::millis(link.latency).replace(".0 ", " "))
        }),
        measured(Column::number(0, "ping", 8), link.rtt.filter(|_| !link.cut).map(format::millis)),
        configured(Column::number(1, "loss", 7), |link| {
            (link.loss > 0).then(|| format::share(link.loss))
        }),
        measured(Column::number(1, "lost", 7), link.lost.map(format::share)),
        configured(Column::number(2, "limit/s", 9), |link| link.bandwidth.map(format::bytes)),
        measured(
            Column::number(2, "now/s", format::BYTES_WIDTH + 1),
            Some(format::bytes(link.rate)),
        ),
        configured(Column::number(3, "corrupt", 8), |link| {
            (link.corrupt > 0).then(|| format::share(link.corrupt))
        }),
        configured(Column::number(4, "reorder", 8), |link| {
            (link.reorder > 0).then(|| format::share(link.reorder))
        }),
        configured(Column::number(5, "duplicate", 10), |link| {
            (link.duplicate > 0).then(|| format::share(link.duplicate))
        }),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link(to: u32, conditions: LinkConditions) -> Link {
        Link {
            to: LinkEnd::Node(to),
            configured: Some((conditions, conditions)),
            ..Link::default()
        }
    }

    fn changes(links: &[Link]) -> Vec<Change> {
        let baseline = Baseline::new(links);
        links.iter().map(|link| change(link, &baseline)).collect()
    }

    #[test]
    fn unusual_delays_are_changes() {
        let delayed = |to, millis| {
            link(
                to,
                LinkConditions {
                    latency: Duration::from_millis(millis),
                    ..LinkConditions::default()
                },
            )
        };
        let links = [
            delayed(1, 15),
            delayed(2, 15),
            delayed(3, 215),
            Link { to: LinkEnd::Node(4), ..Link::default() },
        ];
        assert_eq!(changes(&links), [Change::None, Change::None, Change::Delayed, Change::None]);
        let regions: Vec<_> = (1..6).map(|to| delayed(to, u64::from(to) * 40)).collect();
        assert_eq!(changes(&regions), [Change::None; 5], "regions have different delays");
        assert_eq!(changes(&[]), []);
    }

    #[test]
    fn loss_and_limits_of_most_links_are_no_changes() {
        let home = |to, loss, bandwidth| {
            link(
                to,
                LinkConditions { loss, bandwidth: Some(bandwidth), ..LinkConditions::default() },
            )
        };
        let links = [
            home(1, 1_000, 500_000),
            home(2, 1_000, 500_000),
            home(3, 1_000, 500_000),
            home(4, 9_000, 500_000),
            home(5, 0, 4_000),
        ];
        assert_eq!(
            changes(&links),
            [Change::None, Change::None, Change::None, Change::Lossy, Change::Limited]
        );
    }

    #[test]
    fn links_that_disturb_packets_are_not_shown_as_perfect() {
        let clear = LinkConditions::default();
        for noisy in [
            LinkConditions { reorder: 1, ..clear },
            LinkConditions { duplicate: 1, ..clear },
            LinkConditions { corrupt: 1, ..clear },
        ] {
            assert_eq!(
                changes(&[link(1, clear), link(2, clear), link(3, noisy)]),
                [Change::None, Change::None, Change::Noisy]
            );
        }
    }

    #[test]
    fn one_disturbance_does_not_hide_another() {
        let reordered = LinkConditions { reorder: 20_000, ..LinkConditions::default() };
        let broken = LinkConditions { corrupt: 20_000, ..reordered };
        assert_eq!(
            changes(&[link(1, reordered), link(2, reordered), link(3, broken)]),
            [Change::None, Change::None, Change::Noisy]
        );
    }
}
