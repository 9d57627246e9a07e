//! A few figures of the run, as large as the panel allows: numbers, shares and bars.

use super::bars::{self, Bar};
use super::{digits, frame, subject};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::payments;
use crate::state::RenderContext;
use crate::style::glyphs::GlyphSet;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{Stage, StageFigure};
use rumormill_scenario::state::model::{BlockPlace, Node};
use rumormill_scenario::values::format;
use std::collections::BTreeMap;

/// The least width of a figure that stands beside others.
const COLUMN: u16 = 24;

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

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, title: Option<&str>, figures: &[StageFigure]) {
    let inside = frame(ctx, area, title.unwrap_or("So far"), "");
    let node = subject(ctx, stage);
    let contents: Vec<_> = figures.iter().map(|figure| content(ctx, stage, node, *figure)).collect();
    let count = (contents.len() as u16).max(1);
    let fits = |&(is_large, is_row, gap): &(bool, bool, u16)| {
        let rows = contents.iter().map(|content| content.rows(is_large));
        let fits = if is_row {
            inside.width / count >= COLUMN && rows.max() <= Some(inside.height)
        } else {
            rows.sum::<u16>() + gap * (count - 1) <= inside.height
        };
        fits && (!is_large || ctx.glyphs.set == GlyphSet::Unicode)
    };
    let ways = [(true, false, 1), (true, true, 0), (false, false, 1), (false, true, 0)];
    let (is_large, is_row, gap) = ways.into_iter().find(fits).unwrap_or((false, false, 0));
    let mut rest = inside;
    for (figure, content) in figures.iter().zip(&contents) {
        let own;
        (own, rest) = match content {
            _ if is_row => layout::left(rest, inside.width / count),
            // A single chart spreads over its panel.
            Content::Bars(_) if count == 1 => (rest, rest),
            _ => layout::top(rest, content.rows(is_large) + gap),
        };
        let own = Rect { width: own.width.saturating_sub(3 * u16::from(is_row)), ..own };
        draw_figure(ctx, own, &figure.label(node.map_or("", |node| &node.name)), (*figure, content), is_large);
    }
}

fn draw_figure(ctx: &mut RenderContext<'_>, area: Rect, label: &str, (figure, content): (StageFigure, &Content), is_large: bool) {
    let (theme, (head, body)) = (ctx.theme, layout::top(area, 1));
    ctx.line(head).put(label, theme.label);
    match content {
        Content::Unknown => _ = ctx.line(body).put("none yet", theme.label),
        Content::Text(text, style) if is_large => {
            digits::draw(ctx, body, text, *style);
            // Screen readers cannot read the large digits.
            if width(label) + width(text) < head.width.into() {
                ctx.line(head).end_at(width(text)).put(text, theme.border);
            }
        }
        Content::Text(text, style) => _ = ctx.line(body).put(text, style.bold()),
        &Content::Share(part) => {
            let theirs = bars::filled(ctx, part, 1_000_000, body.width.into());
            let symbol = if theme.has_palette { "▆" } else { ctx.glyphs.set.choose("░", ".") };
            let others = ctx.glyphs.set.choose(symbol, ".").repeat(usize::from(body.width).saturating_sub(width(&theirs)));
            ctx.line(body).put(&theirs, theme.bad).put(&others, theme.accent);
            let (left, right) =
                (format!("{} {}", adversaries(ctx), figure.format(part)), figure.format(1_000_000_u64.saturating_sub(part)));
            let right = format!("honest {right}");
            ctx.line(layout::row(body, 1)).put(&left, theme.bad.bold()).end_at(width(&right)).put(&right, theme.accent);
        }
        Content::Bars(all) => {
            let is_roomy = usize::from(body.height) >= 2 * all.len();
            bars::draw(ctx, layout::top(body, is_roomy.into()).1, all, 1 + usize::from(is_roomy));
        }
    }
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
            let mut counts = BTreeMap::<u8, u64>::new();
            snapshot
                .nodes
                .iter()
                .filter_map(|node| ctx.ui.spread.hops(node.index))
                .for_each(|hops| *counts.entry(hops).or_default() += 1);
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
