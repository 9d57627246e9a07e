//! Draws the columns of the diagram, and its arrows and marks.

use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Delivery, Mark, SequenceEntry, SequenceMessage, Severity};
use rumormill_scenario::values::format;

/// Least columns from one node to the next: an arrow with a short word.
const MIN_LANE: u16 = 12;
/// Columns outside of the outer nodes, for half of a usual mark.
const MARGIN: u16 = 11;
/// Columns of an arrow around its label: the line at both ends, the head, and spaces.
const AROUND_LABEL: u16 = 6;
/// The arrow to or from a node that is not shown.
const STUB: u16 = 4;
/// Columns outside of the two ends of a conversation, whose arrows need the room.
const EDGE_MARGIN: u16 = 1;

/// Where the nodes are.
pub(super) struct Lanes<'a> {
    /// Each with the column of its line.
    nodes: Vec<(&'a str, u16)>,
    left: u16,
    right: u16,
}

fn columns(text: &str) -> u16 {
    u16::try_from(width(text)).unwrap_or(u16::MAX)
}

/// The cells of a row from one column up to another.
fn span(row: Rect, from: u16, to: u16) -> Rect {
    Rect { x: from, width: to.saturating_sub(from), ..row }
}

fn fill(ctx: &mut RenderContext<'_>, area: Rect, symbol: &str, style: Style) {
    ctx.line(area).put(&symbol.repeat(area.width.into()), style);
}

impl<'a> Lanes<'a> {
    /// How many nodes fit into a width.
    pub(super) fn capacity(width: u16) -> usize {
        usize::from(width / MIN_LANE).max(2)
    }

    pub(super) fn new(names: &'a [String], area: Rect) -> Self {
        let count = names.len() as u16;
        let margin =
            if count == 1 { area.width / 2 } else { (area.width / count.max(1) / 2).min(MARGIN) };
        Self::with_margin(names, area, margin)
    }

    pub(super) fn at_edges(names: &'a [String], area: Rect) -> Self {
        Self::with_margin(names, area, EDGE_MARGIN.min(area.width))
    }

    fn with_margin(names: &'a [String], area: Rect, margin: u16) -> Self {
        let count = names.len() as u16;
        let (first, all) = (area.x + margin, u32::from(area.width.saturating_sub(2 * margin + 1)));
        let x =
            |index: u32| first + (all * index / u32::from(count.saturating_sub(1).max(1))) as u16;
        Self {
            nodes: (0..).zip(names).map(|(index, name)| (name.as_str(), x(index))).collect(),
            left: area.x,
            right: area.right(),
        }
    }

    fn x(&self, node: &str) -> Option<u16> {
        self.nodes.iter().find(|(name, _)| *name == node).map(|(_, x)| *x)
    }

    /// Room for a text around a column, as far as the edges allow.
    fn around(&self, row: Rect, x: u16, text: &str) -> Rect {
        let from = x
            .saturating_sub(columns(text) / 2)
            .min(self.right.saturating_sub(columns(text)))
            .max(self.left);
        span(row, from, from.saturating_add(columns(text)).min(self.right))
    }

    pub(super) fn draw_names(&self, ctx: &mut RenderContext<'_>, row: Rect) {
        for (name, x) in &self.nodes {
            let (name, style) = ctx.name(name);
            ctx.line(self.around(row, *x, name)).put(name, style.bold());
        }
    }

    pub(super) fn draw_lifelines(&self, ctx: &mut RenderContext<'_>, row: Rect) {
        let (symbol, style) = (ctx.glyphs.border.vertical_left, ctx.theme.border);
        self.nodes
            .iter()
            .for_each(|(_, x)| fill(ctx, span(row, *x, self.right.min(x + 1)), symbol, style));
    }

    pub(super) fn draw_entry(&self, ctx: &mut RenderContext<'_>, row: Rect, entry: &SequenceEntry) {
        let (theme, whole, (label, data)) =
            (ctx.theme, span(row, self.left, self.right), entry.label());
        match entry {
            SequenceEntry::Message(message) if message.frames.len() > 1 => {
                let times = ctx.glyphs.set.choose("×", "x");
                let label =
                    format!("{label} {times}{}", format::exact(message.frames.len() as u64));
                self.draw_arrow(ctx, row, message, (&label, &data), false);
            }
            SequenceEntry::Message(message) => {
                self.draw_arrow(ctx, row, message, (&label, &data), false)
            }
            SequenceEntry::Arrival(message) => {
                self.draw_arrow(ctx, row, message, (&label, &data), true)
            }
            SequenceEntry::Mark { node, mark } => self.draw_mark(ctx, row, node, mark, &label),
            SequenceEntry::Fault(_) | SequenceEntry::Gap(_) => {
                fill(ctx, whole, ctx.glyphs.set.choose("╌", "."), theme.border);
                let text = format!(" {label} ");
                let style =
                    if matches!(entry, SequenceEntry::Gap(_)) { theme.label } else { theme.warn };
                ctx.line(self.around(row, self.left.midpoint(self.right), &text)).put(&text, style);
            }
            SequenceEntry::Failure(_) => {
                let text = format!(" {} {label} ", ctx.glyphs.down);
                ctx.line(whole).put(&text, theme.bad.bold());
            }
        }
    }

    fn draw_mark(
        &self,
        ctx: &mut RenderContext<'_>,
        row: Rect,
        node: &str,
        mark: &Mark,
        label: &str,
    ) {
        let (theme, Some(x)) = (ctx.theme, self.x(node)) else { return };
        let (text, style) = match mark {
            Mark::Values { before_restart: None, .. } => {
                (label.to_owned(), ctx.name_style(node).bold())
            }
            Mark::Values { .. } => (label.to_owned(), theme.warn.bold()),
            Mark::Report(_) => (label.to_owned(), ctx.name_style(node).italic()),
            Mark::Link { .. }
            | Mark::Timer(_)
            | Mark::Note { severity: Some(Severity::Notice), .. } => {
                (label.to_owned(), theme.label)
            }
            Mark::Note { severity: None, .. } => (label.to_owned(), theme.ok),
            Mark::Note { severity: Some(Severity::Warning), .. } => {
                (format!("{} {label}", ctx.glyphs.lagging), theme.warn)
            }
            Mark::Down(_) | Mark::Evidence(_) | Mark::Note { .. } => {
                (format!("{} {label}", ctx.glyphs.down), theme.bad.bold())
            }
        };
        // With few colors there is no background that sets it apart.
        let text = match mark {
            Mark::Report(_) => format!(" \"{text}\" "),
            _ if theme.has_palette => format!(" {text} "),
            _ => format!("[{text}]"),
        };
        let has_background = theme.has_palette && !matches!(mark, Mark::Report(_));
        ctx.line(self.around(row, x, &text))
            .put(&text, if has_background { style.patch(theme.selection) } else { style });
    }

    fn draw_arrow(
        &self,
        ctx: &mut RenderContext<'_>,
        row: Rect,
        message: &SequenceMessage,
        (kind, data): (&str, &str),
        is_late: bool,
    ) {
        let (theme, set, color) = (ctx.theme, ctx.glyphs.set, ctx.name_style(&message.from));
        let sender = self.x(&message.from);
        let heads =
            message.deliveries().filter_map(|(node, delivery)| Some((self.x(node)?, delivery)));
        let heads: Vec<(u16, Delivery)> = heads.filter(|(x, _)| Some(*x) != sender).collect();
        let Some(own) = sender.or(heads.first().map(|(x, _)| *x)) else { return };
        let is_lost = message.loss.is_some()
            && message.deliveries().all(|(_, delivery)| delivery == Delivery::Lost);
        // An end that has no column is beside the one that has, and the label names it.
        let beside =
            if self.right - own > own - self.left { own + STUB } else { own.saturating_sub(STUB) }
                .clamp(self.left, self.right);
        let (start, heads, kind) = match sender {
            None => {
                (beside, heads[..1].to_vec(), format!("{kind} from {}", ctx.name(&message.from).0))
            }
            Some(_) if heads.is_empty() => {
                let to = match message.to.as_deref() {
                    None => "all",
                    Some(_) if message.is_for_many() => "others",
                    Some(to) if to == message.from => "itself",
                    Some(to) => ctx.name(to).0,
                };
                let delivery = message
                    .deliveries()
                    .next()
                    .map_or(Delivery::UnderWay, |(_, delivery)| delivery);
                (own, vec![(beside, delivery)], format!("{kind} to {to}"))
            }
            Some(_) => (own, heads, kind.to_owned()),
        };
        let (from, to) =
            heads.iter().fold((start, start), |(from, to), (x, _)| (from.min(*x), to.max(*x)));
        fill(
            ctx,
            span(row, from + 1, to),
            if is_late { set.choose("╌", "~") } else { set.choose("─", "-") },
            color,
        );

        // The label is between the sender and the next head.
        let next = heads
            .iter()
            .map(|(x, _)| *x)
            .min_by_key(|x| (*x < start, x.abs_diff(start)))
            .unwrap_or(start);
        let whole = format!("{kind} {data}");
        let (whole, inside) =
            (whole.trim_end(), start.abs_diff(next).saturating_sub(AROUND_LABEL + 1));
        let sides = [span(row, self.left, from), span(row, to + 1, self.right)];
        let outside = sides[usize::from(sides[1].width >= sides[0].width)];
        // What does not fit on the arrow goes beside it, if there is more room.
        let (on_arrow, next_to_it) = match inside.checked_sub(columns(&kind)) {
            None if outside.width > inside => ("", whole),
            Some(rest) if columns(whole) > inside && outside.width > rest => (kind.as_str(), data),
            _ => (whole, ""),
        };
        let mut write = |area: Rect, text: &str, is_at_end: bool, style: Style| {
            let length = usize::from(area.width).saturating_sub(2).min(width(text));
            if length > 0 {
                let mut writer = ctx.line(area);
                let writer = if is_at_end { writer.end_at(length + 2) } else { &mut writer };
                match text
                    .strip_prefix(&kind)
                    .filter(|_| !message.frames.is_empty() && kind.len() < length)
                {
                    Some(summary) => writer.put(" ", style).put(&kind, theme.title).left(
                        length - width(&kind),
                        summary,
                        theme.label,
                    ),
                    None => writer.put(" ", style).left(
                        length,
                        text,
                        if message.frames.is_empty() { style } else { theme.title },
                    ),
                }
                .put(" ", style);
            }
        };
        write(
            span(row, start.min(next) + 3, start.max(next).saturating_sub(2)),
            on_arrow,
            next < start,
            if is_lost { theme.label } else { theme.text },
        );
        write(
            outside,
            next_to_it,
            outside.x < from,
            if on_arrow.is_empty() && !is_lost { theme.text } else { theme.label },
        );

        if message.is_for_many() && sender.is_some() {
            fill(ctx, span(row, start, start + 1), ctx.glyphs.ok, color);
        }
        for (x, delivery) in heads {
            let side = usize::from(x > start);
            let (symbol, style) = match delivery {
                Delivery::Arrived => (set.choose(["◀", "▶"], ["<", ">"])[side], color),
                Delivery::UnderWay => (set.choose(["◁", "▷"], ["(", ")"])[side], color),
                Delivery::Lost => (ctx.glyphs.down, theme.bad),
            };
            let x = if x > start { x - 1 } else { x + 1 };
            fill(ctx, span(row, x, self.right.min(x + 1)), symbol, style);
        }
    }
}
