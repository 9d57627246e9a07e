//! A few figures (metrics) of the run, as large as the panel allows: numbers, shares and bars.

mod grid;

use super::bars::{self, Bar};
use super::digits::{self, DigitSize};
use super::{frame, subject};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::chain::payments;
use crate::state::RenderContext;
use grid::{Cell, Rank};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{MentionTarget, Stage, StageFigure};
use rumormill_scenario::state::model::{BlockPlace, NodeSnapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeMap;

/// A share of 100%, in parts per million.
const WHOLE: u64 = 1_000_000;

enum Content {
    Unknown,
    /// A value whose text begins with a number, which can be drawn in large digits.
    Number(String, Style),
    /// A number that needs a caption, such as how many of the items behind a time are overdue.
    Qualified {
        text: String,
        caption: String,
    },
    /// The adversaries' share of something, as text and in parts per million.
    Share(String, u64),
    Bars(Vec<Bar>),
}

/// Returns the subject by which a slide's note can highlight a metric's current value, if that is a
/// single, known number.
pub(super) fn subject_of(stage: &Stage, figure: StageFigure) -> Option<MentionTarget> {
    Some(MentionTarget::of_figure(figure, *stage.numbers.get(&figure)?))
}

/// Returns the caveat that has to be shown with a single number, if there is one. `run` is 0,
/// except for the second run in the answer of a lesson.
pub(super) fn caption(stage: &Stage, figure: StageFigure, run: usize) -> Option<&str> {
    let (caption, _) = stage.bars.get(&figure)?.get(run)?;
    (!caption.is_empty()).then_some(caption)
}

/// Formats the value of a single number, followed by its caveat if it has one.
pub(super) fn with_caption(stage: &Stage, figure: StageFigure, run: usize, value: u64) -> String {
    match caption(stage, figure, run) {
        Some(caption) => format!("{} ({caption})", figure.format(value)),
        None => figure.format(value),
    }
}

/// Returns whether the latest note mentions a metric. Unlike the highlighting, that lasts until the
/// next note, so the panels keep still.
pub(super) fn is_named(stage: &Stage, figure: StageFigure) -> bool {
    stage.mentions.iter().any(|mention| mention.figure == Some(figure))
}

/// Returns the metrics that the latest note mentions, and that no panel of the preset shows.
/// Heights are left to the panels with blocks.
pub(super) fn unlisted(stage: &Stage) -> Vec<StageFigure> {
    let mut figures = Vec::new();
    for mention in &stage.mentions {
        if let MentionTarget::Figure(figure) = mention.subject
            && !stage.panels.iter().any(|panel| panel.figures().contains(&figure))
        {
            figures.push(figure);
        }
    }
    figures
}

/// Ranks each metric as the slide's main point or as background. The main ones are those that the
/// preset lists and the slide's note mentions or, if there are none, any that the note mentions.
fn ranks(stage: &Stage, figures: &[StageFigure], contents: &[Content]) -> Vec<Rank> {
    let mut leads = Vec::new();
    for (figure, content) in figures.iter().zip(contents) {
        if is_named(stage, *figure)
            || (*figure == StageFigure::Payment && has_named_value(stage, content))
        {
            leads.push(figure);
        }
    }

    let added = unlisted(stage);
    if leads.iter().any(|figure| !added.contains(figure)) {
        leads.retain(|figure| !added.contains(figure));
    }
    figures
        .iter()
        .map(|figure| if leads.contains(&figure) { Rank::Lead } else { Rank::Background })
        .collect()
}

/// Returns whether the slide's note mentions the amount or the state of a payment.
fn has_named_value(stage: &Stage, payment: &Content) -> bool {
    let Content::Number(text, _) = payment else { return false };
    let Some((amount, state)) = text.split_once(' ') else { return false };
    stage.mentions.iter().any(|mention| mention.text == amount || mention.text == state)
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    stage: &Stage,
    title: Option<&str>,
    figures: &[StageFigure],
) {
    let inside = frame(ctx, area, title.unwrap_or("So far"), "");
    let node = subject(ctx, stage);
    let contents: Vec<_> =
        figures.iter().map(|figure| content(ctx, stage, node, *figure)).collect();

    let ranked: Vec<_> = ranks(stage, figures, &contents).into_iter().zip(&contents).collect();
    let cells =
        grid::cells(&ranked, inside, ctx.glyphs.set.choose(DigitSize::Huge, DigitSize::Text));
    for ((figure, content), cell) in figures.iter().zip(&contents).zip(cells) {
        draw_figure(ctx, cell, stage, *figure, content);
    }
}

fn draw_figure(
    ctx: &mut RenderContext<'_>,
    cell: Cell,
    stage: &Stage,
    figure: StageFigure,
    content: &Content,
) {
    let theme = ctx.theme;
    let (head, body) = layout::top(cell.area, 1);
    if body.is_empty() {
        return;
    }

    let label = figure.label(subject(ctx, stage).map_or("", |node| &node.name));
    let emphasis =
        subject_of(stage, figure).map_or(Style::new(), |subject| ctx.spot(&subject, Style::new()));
    // With large digits the label is highlighted instead, because they would be illegible in
    // reverse.
    let (label_style, emphasis) = if cell.size == DigitSize::Text {
        (theme.text, emphasis)
    } else {
        (emphasis, Style::new())
    };
    ctx.put_spotted(head, &label, label_style);

    match content {
        Content::Unknown => _ = ctx.line(body).put("none yet", theme.label),
        Content::Number(text, style) if cell.size == DigitSize::Text => {
            ctx.put_spotted(body, text, style.bold().patch(emphasis))
        }
        Content::Number(text, style) => digits::draw(ctx, body, text, cell.size, *style),
        // Without a row for the caption, both share one, so that the number never stands alone.
        Content::Qualified { text, caption } if body.height == 1 => {
            ctx.line(body).put(text, theme.accent.bold()).skip(1).put(caption, theme.warn);
        }
        Content::Qualified { text, caption } => {
            let (number, below) = layout::top(body, cell.size.rows());
            digits::draw(ctx, number, text, cell.size, theme.accent.patch(emphasis));
            ctx.line(below).put(caption, theme.warn);
        }
        Content::Share(text, part) => {
            let (number, bar) = layout::top(body, cell.size.rows());
            digits::draw(ctx, number, text, cell.size, theme.bad.patch(emphasis));
            draw_share(ctx, bar, figure, *part);
        }
        Content::Bars(all) => bars::draw(ctx, body, all, bars::step(body.height, all.len())),
    }
}

/// Draws a bar that is divided between the adversaries and the honest nodes, with their names at
/// its ends.
fn draw_share(ctx: &mut RenderContext<'_>, area: Rect, figure: StageFigure, part: u64) {
    let theme = ctx.theme;
    let left = format!("{} ", adversaries(ctx));
    let right = format!(" honest {}", figure.format(WHOLE.saturating_sub(part)));
    let columns = usize::from(area.width).saturating_sub(width(&left) + width(&right));

    let theirs = bars::filled(ctx, part, WHOLE, columns);
    let symbol = ctx.glyphs.set.choose(if theme.has_palette { "▆" } else { "░" }, ".");
    let others = symbol.repeat(columns.saturating_sub(width(&theirs)));
    ctx.put_spotted(area, &left, theme.bad.bold());
    ctx.line(area)
        .skip(width(&left))
        .put(&theirs, theme.bad)
        .put(&others, theme.accent)
        .put(&right, theme.accent);
}

/// Returns the label for the adversaries: the name of their group if they all share one, and
/// otherwise "attackers".
fn adversaries<'a>(ctx: &RenderContext<'a>) -> &'a str {
    let adversaries = ctx.snapshot.nodes.iter().filter(|node| node.adversary.is_some());
    let mut groups = adversaries.map(|node| node.group.as_deref());
    let Some(Some(first)) = groups.next() else { return "attackers" };
    if groups.all(|group| group == Some(first)) { first } else { "attackers" }
}

fn content(
    ctx: &RenderContext<'_>,
    stage: &Stage,
    node: Option<&NodeSnapshot>,
    figure: StageFigure,
) -> Content {
    use rumormill_scenario::catalogue::Figure::{AdversaryLinks, AdversaryPower, AdversaryShare};

    if figure == StageFigure::Payment {
        return node.and_then(|node| last_payment(ctx, node)).unwrap_or(Content::Unknown);
    }
    if let Some(&value) = stage.numbers.get(&figure) {
        return match figure {
            StageFigure::Number(AdversaryPower | AdversaryShare | AdversaryLinks) => {
                Content::Share(figure.format(value), value)
            }
            _ => match caption(stage, figure, 0) {
                Some(caption) => {
                    Content::Qualified { text: figure.format(value), caption: caption.to_owned() }
                }
                None => Content::Number(figure.format(value), ctx.theme.accent),
            },
        };
    }

    let mut all = Vec::new();
    for (label, value, style) in rows(ctx, stage, node, figure) {
        all.push(Bar { label, value, text: figure.format(value), style });
    }
    if all.is_empty() { Content::Unknown } else { Content::Bars(all) }
}

fn last_payment(ctx: &RenderContext<'_>, node: &NodeSnapshot) -> Option<Content> {
    let payment =
        ctx.snapshot.payments.iter().find(|payment| payment.transfer.to.to_string() == node.id)?;
    let text = format!(
        "{} {}",
        format::coins(payment.transfer.amount),
        payments::state(ctx.snapshot, payment)
    );
    Some(Content::Number(text, payments::status_style(ctx, &payment.status)))
}

/// Returns the label, the value and the color of each bar of a metric that has several values.
fn rows(
    ctx: &RenderContext<'_>,
    stage: &Stage,
    node: Option<&NodeSnapshot>,
    figure: StageFigure,
) -> Vec<(String, u64, Style)> {
    let theme = ctx.theme;
    let recorded = stage.bars.get(&figure).into_iter().flatten();

    let mut rows = Vec::new();
    match figure {
        StageFigure::Hops => return hop_rows(ctx),
        StageFigure::Power => return power_rows(ctx),
        StageFigure::Streams => {
            for stream in 0..stage.streams.len() as u8 {
                let (name, style) = bars::stream(ctx, stage, stream);
                let blocks = ctx.snapshot.chain.iter().filter(|block| block.stream == stream);
                let count = blocks.filter(|block| block.place != BlockPlace::Stale).count();
                rows.push((name.to_owned(), count as u64, style));
            }
        }
        StageFigure::Sources => {
            for peer in node.iter().flat_map(|node| &node.peers) {
                let style = ctx.name_style(&peer.name);
                rows.push((peer.name.to_string(), peer.received_blocks, style));
            }
        }
        StageFigure::Miners => {
            for (name, share) in recorded {
                rows.push((name.clone(), *share, ctx.name_style(name)));
            }
        }
        _ => {
            for (label, value) in recorded {
                // The first bar of an attack's attempts counts those that succeeded.
                let are_successes = figure == StageFigure::Attempts && rows.is_empty();
                let style = if are_successes { theme.bad } else { theme.accent };
                rows.push((label.clone(), *value, style));
            }
        }
    }
    rows
}

/// Returns a bar for each distance from the node where a relayed item started, with the number of
/// nodes that many hops away.
fn hop_rows(ctx: &RenderContext<'_>) -> Vec<(String, u64, Style)> {
    let spread = &ctx.ui.spread;
    let mut counts = BTreeMap::<u8, u64>::new();
    for hops in ctx.snapshot.nodes.iter().filter_map(|node| spread.hops(node.index)) {
        *counts.entry(hops).or_default() += 1;
    }

    // The first count is that of the origin itself, which gets no bar.
    let mut rows = Vec::new();
    let depth = spread.depth();
    for (hops, count) in counts.into_iter().skip(1) {
        let style = ctx.theme.step(usize::from(hops - 1), depth.into());
        rows.push((format::plural(hops.into(), "hop", "hops"), count, style));
    }
    if let untraced @ 1.. = spread.untraced() {
        rows.push(("not traced".to_owned(), untraced as u64, ctx.theme.label));
    }
    rows
}

/// Returns a bar for each miner, with its share of the hash rate in parts per million.
fn power_rows(ctx: &RenderContext<'_>) -> Vec<(String, u64, Style)> {
    let miners =
        ctx.snapshot.nodes.iter().filter_map(|node| Some((node, node.mining?.tries_per_second)));
    let total: f64 = miners.clone().map(|(_, rate)| rate as f64).sum();

    let mut rows = Vec::new();
    for (node, rate) in miners.filter(|(_, rate)| *rate > 0) {
        let share = (rate as f64 / total * WHOLE as f64) as u64;
        rows.push((node.name.clone(), share, ctx.name_style(&node.name)));
    }
    rows
}
