//! A few figures of the run, as large as the panel allows: numbers, shares and bars.

use super::bars::{self, Bar};
use super::digits::{self, DigitWidth};
use super::{frame, subject};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::payments;
use crate::state::RenderContext;
use crate::style::glyphs::GlyphSet;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::Style;
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::preset::{Stage, StageFigure};
use rumormill_scenario::state::model::{BlockPlace, Node};
use rumormill_scenario::values::format;

/// The least width of a figure that stands beside others, and the columns between them.
const COLUMN: u16 = 24;
const GUTTER: u16 = 2;

enum Content {
    Unknown,
    /// It begins with a number.
    Text(String, Style),
    /// The adversaries' part in parts per million.
    Share(u64),
    Bars(Vec<Bar>),
}

impl Content {
    /// The height of a figure, including its label.
    fn rows(&self, is_large: bool) -> u16 {
        match self {
            Self::Unknown | Self::Text(..) if is_large => 1 + digits::ROWS,
            Self::Unknown | Self::Text(..) => 2,
            Self::Share(_) => 3,
            Self::Bars(bars) => 1 + bars.len() as u16,
        }
    }
}

/// Where the figures of a panel go.
#[derive(Debug, PartialEq, Eq)]
struct Grid {
    cells: Vec<Rect>,
    /// `None` if numbers are ordinary text.
    digits: Option<DigitWidth>,
}

impl Grid {
    /// Large digits come first, and a column before a row.
    fn new(contents: &[Content], area: Rect, has_large_digits: bool) -> Self {
        let large =
            [Self::column(contents, area, true, 1), Self::row(contents, area, true), Self::column(contents, area, true, 0)];
        let small = [Self::column(contents, area, false, 1), Self::row(contents, area, false)];

        let large =
            large.into_iter().flatten().find_map(|cells| Some(Self { digits: Some(digit_width(contents, &cells)?), cells }));
        match large {
            Some(grid) if has_large_digits => grid,
            _ => {
                let cells = small.into_iter().flatten().next();
                Self { cells: cells.unwrap_or_else(|| stack(contents, area, false, 0)), digits: None }
            }
        }
    }

    fn column(contents: &[Content], area: Rect, is_large: bool, gap: u16) -> Option<Vec<Rect>> {
        let rows: u16 = contents.iter().map(|content| content.rows(is_large) + gap).sum();
        (rows <= area.height + gap).then(|| stack(contents, area, is_large, gap))
    }

    fn row(contents: &[Content], area: Rect, is_large: bool) -> Option<Vec<Rect>> {
        let count = contents.len() as u16;
        let is_high_enough = contents.iter().all(|content| content.rows(is_large) <= area.height);
        if !is_high_enough || area.width < count * COLUMN {
            return None;
        }
        Some(Layout::horizontal(vec![Constraint::Fill(1); contents.len()]).spacing(GUTTER).split(area).to_vec())
    }
}

/// The figures below each other. A single chart spreads over the whole area.
fn stack(contents: &[Content], area: Rect, is_large: bool, gap: u16) -> Vec<Rect> {
    if let [Content::Bars(_)] = contents {
        return vec![area];
    }

    let mut cells = Vec::new();
    let mut rest = area;
    for content in contents {
        let (cell, below) = layout::top(rest, content.rows(is_large));
        cells.push(cell);
        rest = layout::top(below, gap).1;
    }
    cells
}

/// The widest digits with which all numbers fit into their cells.
fn digit_width(contents: &[Content], cells: &[Rect]) -> Option<DigitWidth> {
    let mut common = DigitWidth::Wide;
    for (content, cell) in contents.iter().zip(cells) {
        if let Content::Text(text, _) = content
            && DigitWidth::fitting(text, cell.width)? == DigitWidth::Narrow
        {
            common = DigitWidth::Narrow;
        }
    }
    Some(common)
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, title: Option<&str>, figures: &[StageFigure]) {
    let inside = frame(ctx, area, title.unwrap_or("So far"), "");
    let node = subject(ctx, stage);
    let contents: Vec<_> = figures.iter().map(|figure| content(ctx, stage, node, *figure)).collect();
    let grid = Grid::new(&contents, inside, ctx.glyphs.set == GlyphSet::Unicode);

    let theme = ctx.theme;
    for ((figure, content), cell) in figures.iter().zip(&contents).zip(grid.cells) {
        let (head, body) = layout::top(cell, 1);
        ctx.line(head).put(&figure.label(node.map_or("", |node| &node.name)), theme.text);
        match (content, grid.digits) {
            (Content::Unknown, _) => _ = ctx.line(body).put("none yet", theme.label),
            (Content::Text(text, style), Some(width)) => digits::draw(ctx, body, text, width, *style),
            (Content::Text(text, style), None) => _ = ctx.line(body).put(text, style.bold()),
            (Content::Share(part), _) => draw_share(ctx, body, *figure, *part),
            (Content::Bars(all), _) => {
                let is_roomy = usize::from(body.height) >= 2 * all.len();
                bars::draw(ctx, layout::top(body, is_roomy.into()).1, all, 1 + usize::from(is_roomy));
            }
        }
    }
}

fn draw_share(ctx: &mut RenderContext<'_>, area: Rect, figure: StageFigure, part: u64) {
    const WHOLE: u64 = 1_000_000;
    let theme = ctx.theme;

    let theirs = bars::filled(ctx, part, WHOLE, area.width.into());
    let symbol = ctx.glyphs.set.choose(if theme.has_palette { "▆" } else { "░" }, ".");
    let others = symbol.repeat(usize::from(area.width).saturating_sub(width(&theirs)));
    ctx.line(area).put(&theirs, theme.bad).put(&others, theme.accent);

    let left = format!("{} {}", adversaries(ctx), figure.format(part));
    let right = format!("honest {}", figure.format(WHOLE.saturating_sub(part)));
    ctx.line(layout::row(area, 1)).put(&left, theme.bad.bold()).end_at(width(&right)).put(&right, theme.accent);
}

/// The name of the only adversary, or that of their group.
fn adversaries<'a>(ctx: &RenderContext<'a>) -> &'a str {
    let mut all = ctx.snapshot.nodes.iter().filter(|node| node.adversary.is_some());
    let Some(first) = all.next() else { return "adversaries" };
    first.group.as_deref().filter(|group| all.all(|node| node.group.as_deref() == Some(group))).unwrap_or("adversaries")
}

fn content(ctx: &RenderContext<'_>, stage: &Stage, node: Option<&Node>, figure: StageFigure) -> Content {
    let (theme, snapshot) = (ctx.theme, ctx.snapshot);
    let bar = |label: &str, value, style| Bar { label: label.to_owned(), value, text: figure.format(value), style };
    let bars: Vec<Bar> = match figure {
        StageFigure::Payment => {
            let paid = node.and_then(|node| snapshot.payments.iter().find(|payment| payment.transfer.to.to_string() == node.id));
            let Some(payment) = paid else { return Content::Unknown };
            let text = format!("{} {}", format::coins(payment.transfer.amount), payments::state(snapshot, payment));
            return Content::Text(text, payments::status_style(ctx, &payment.status));
        }
        StageFigure::Hops => {
            let mut counts = SmallMap::<u8, u64>::new();
            snapshot
                .nodes
                .iter()
                .filter_map(|node| ctx.ui.spread.hops(node.index))
                .for_each(|hops| *counts.get_or_default(hops) += 1);
            let label = |hops: u8| format::plural(hops.into(), "hop", "hops");
            counts.into_iter().skip(1).map(|(hops, count)| bar(&label(hops), count, bars::numbered(ctx, hops.into()))).collect()
        }
        StageFigure::Streams => {
            let blocks = |stream| snapshot.chain.iter().filter(|it| it.stream == stream && it.place != BlockPlace::Stale).count();
            let streams = (0..stage.streams.len() as u8).map(|stream| (bars::stream(ctx, stage, stream), blocks(stream)));
            streams.map(|((name, style), count)| bar(name, count as u64, style)).collect()
        }
        StageFigure::Sources => {
            let peers = node.iter().flat_map(|node| &node.peers);
            peers.map(|peer| bar(&peer.name, peer.received_blocks, ctx.name_style(&peer.name))).collect()
        }
        _ if let Some(all) = stage.bars.get(&figure) => {
            let style = |rank| if figure == StageFigure::Attempts && rank == 0 { theme.bad } else { theme.accent };
            all.iter().enumerate().map(|(rank, (label, value))| bar(label, *value, style(rank))).collect()
        }
        _ => {
            return stage.numbers.get(&figure).map_or(Content::Unknown, |value| match figure {
                StageFigure::AdversaryPower | StageFigure::AdversaryShare | StageFigure::AdversaryLinks => Content::Share(*value),
                _ => Content::Text(figure.format(*value), theme.accent),
            });
        }
    };
    if bars.is_empty() { Content::Unknown } else { Content::Bars(bars) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grid(columns: u16, rows: u16, has_large_digits: bool) -> Grid {
        let contents = ["178 ms", "2"].map(|text| Content::Text(text.to_owned(), Style::new()));
        Grid::new(&contents, Rect::new(0, 0, columns, rows), has_large_digits)
    }

    #[test]
    fn digits_are_large_wherever_they_fit() {
        let column = vec![Rect::new(0, 0, 28, 5), Rect::new(0, 6, 28, 5)];
        assert_eq!(grid(28, 11, true), Grid { cells: column, digits: Some(DigitWidth::Wide) });
        assert_eq!(grid(26, 11, true).digits, Some(DigitWidth::Narrow));

        let row = vec![Rect::new(0, 0, 38, 5), Rect::new(40, 0, 38, 5)];
        assert_eq!(grid(78, 5, true), Grid { cells: row, digits: Some(DigitWidth::Wide) });
    }

    #[test]
    fn numbers_are_text_without_room_or_unicode() {
        assert_eq!([grid(78, 4, true), grid(14, 11, true), grid(78, 11, false)].map(|grid| grid.digits), [None; 3]);
    }
}
