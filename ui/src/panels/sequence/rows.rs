//! Draws the columns of the diagram, and its arrows and marks.

use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Delivery, Mark, SequenceEntry, SequenceMessage, Severity};
use rumormill_scenario::values::format;

/// The minimum distance between two nodes' lifelines, in columns: enough for an arrow with a short
/// word.
const MIN_LANE: u16 = 12;
/// The maximum margin outside the diagram's outermost lifelines, in columns: half the width of a
/// typical annotation on a lifeline.
const MARGIN: u16 = 11;
/// The number of columns that an arrow needs besides its label: the line at both ends, the head,
/// and spaces.
const AROUND_LABEL: u16 = 6;
/// The length in columns of an arrow to or from a node that is not shown.
const STUB: u16 = 4;
/// The margin outside the two lifelines of a link's diagram, in columns. It is small because the
/// arrows need the room.
const EDGE_MARGIN: u16 = 1;

/// The horizontal layout of a sequence diagram: the screen column of each node's lifeline.
pub(super) struct Lanes<'a> {
    /// The name of each shown node, with the screen column of its lifeline.
    nodes: Vec<(&'a str, u16)>,
    left: u16,
    right: u16,
}

fn columns(text: &str) -> u16 {
    u16::try_from(width(text)).unwrap_or(u16::MAX)
}

/// Returns the cells of a row from column `from` up to, but not including, `to`.
fn span(row: Rect, from: u16, to: u16) -> Rect {
    Rect { x: from, width: to.saturating_sub(from), ..row }
}

fn fill(ctx: &mut RenderContext<'_>, area: Rect, symbol: &str, style: Style) {
    ctx.line(area).put(&symbol.repeat(area.width.into()), style);
}

impl<'a> Lanes<'a> {
    /// Returns the number of lifelines that fit into a width, but at least two.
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
        let first = area.x + margin;
        let first_to_last = u32::from(area.width.saturating_sub(2 * margin + 1));
        let gaps = u32::from((names.len() as u16).saturating_sub(1).max(1));
        let x = |index: u32| first + (first_to_last * index / gaps) as u16;
        Self {
            nodes: (0..).zip(names).map(|(index, name)| (name.as_str(), x(index))).collect(),
            left: area.x,
            right: area.right(),
        }
    }

    fn x(&self, node: &str) -> Option<u16> {
        self.nodes.iter().find(|(name, _)| *name == node).map(|(_, x)| *x)
    }

    /// Returns the area for a text centered on column `x`, shifted as needed to stay within the
    /// diagram.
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
        let symbol = ctx.glyphs.border.vertical_left;
        let style = ctx.theme.border;
        for (_, x) in &self.nodes {
            fill(ctx, span(row, *x, self.right.min(x + 1)), symbol, style);
        }
    }

    pub(super) fn draw_entry(&self, ctx: &mut RenderContext<'_>, row: Rect, entry: &SequenceEntry) {
        let theme = ctx.theme;
        let whole = span(row, self.left, self.right);
        let (label, data) = entry.label();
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
        let Some(x) = self.x(node) else { return };
        let theme = ctx.theme;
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
        // Without a palette there is no background to set a mark apart, so it gets brackets.
        let text = match mark {
            Mark::Report(_) => format!(" \"{text}\" "),
            _ if theme.has_palette => format!(" {text} "),
            _ => format!("[{text}]"),
        };
        let has_background = theme.has_palette && !matches!(mark, Mark::Report(_));
        ctx.line(self.around(row, x, &text))
            .put(&text, if has_background { style.patch(theme.selection) } else { style });
    }

    /// Draws a message as an arrow from its sender to each recipient, with a label. The line is
    /// dashed if `is_late`, which is for the arrival of a message from an earlier row.
    fn draw_arrow(
        &self,
        ctx: &mut RenderContext<'_>,
        row: Rect,
        message: &SequenceMessage,
        (kind, data): (&str, &str),
        is_late: bool,
    ) {
        let Some(arrow) = self.arrow(ctx, message, kind) else { return };
        let set = ctx.glyphs.set;
        let color = ctx.name_style(&message.from);

        let line = if is_late { set.choose("╌", "~") } else { set.choose("─", "-") };
        fill(ctx, span(row, arrow.left() + 1, arrow.right()), line, color);
        self.draw_label(ctx, row, message, &arrow, data);

        if message.is_for_many() && self.x(&message.from).is_some() {
            fill(ctx, span(row, arrow.tail, arrow.tail + 1), ctx.glyphs.ok, color);
        }
        for head in &arrow.heads {
            let points_right = head.x > arrow.tail;
            let (symbol, style) = match (head.delivery, points_right) {
                (Delivery::Arrived, false) => (set.choose("◀", "<"), color),
                (Delivery::Arrived, true) => (set.choose("▶", ">"), color),
                (Delivery::UnderWay, false) => (set.choose("◁", "("), color),
                (Delivery::UnderWay, true) => (set.choose("▷", ")"), color),
                (Delivery::Lost, _) => (ctx.glyphs.down, ctx.theme.bad),
            };
            // The head stops one column short of the recipient's lifeline.
            let x = if points_right { head.x - 1 } else { head.x + 1 };
            fill(ctx, span(row, x, self.right.min(x + 1)), symbol, style);
        }
    }

    /// Lays out the arrow of a message, or returns `None` if neither its sender nor any recipient
    /// is shown. If only one side is shown, the arrow is a stub and its title names the other side.
    fn arrow(
        &self,
        ctx: &RenderContext<'_>,
        message: &SequenceMessage,
        kind: &str,
    ) -> Option<Arrow> {
        let sender = self.x(&message.from);
        let heads: Vec<Head> = message
            .deliveries()
            .filter_map(|(node, delivery)| Some(Head { x: self.x(node)?, delivery }))
            .filter(|head| Some(head.x) != sender)
            .collect();

        let Some(tail) = sender else {
            let head = *heads.first()?;
            let title = format!("{kind} from {}", ctx.name(&message.from).0);
            return Some(Arrow { tail: self.stub_end(head.x), heads: vec![head], title });
        };
        if !heads.is_empty() {
            return Some(Arrow { tail, heads, title: kind.to_owned() });
        }

        let recipient = match message.to.as_deref() {
            None => "all",
            Some(_) if message.is_for_many() => "others",
            Some(to) if to == message.from => "itself",
            Some(to) => ctx.name(to).0,
        };
        let delivery =
            message.deliveries().next().map_or(Delivery::UnderWay, |(_, delivery)| delivery);
        let head = Head { x: self.stub_end(tail), delivery };
        Some(Arrow { tail, heads: vec![head], title: format!("{kind} to {recipient}") })
    }

    /// Returns the column where a stub arrow at the lifeline `x` ends, on the side with more room.
    fn stub_end(&self, x: u16) -> u16 {
        let has_more_room_right = self.right - x > x - self.left;
        let end = if has_more_room_right { x + STUB } else { x.saturating_sub(STUB) };
        end.clamp(self.left, self.right)
    }

    /// Draws an arrow's title and the message's `data` on the arrow. What does not fit there goes
    /// beside the arrow, if there is more room.
    fn draw_label(
        &self,
        ctx: &mut RenderContext<'_>,
        row: Rect,
        message: &SequenceMessage,
        arrow: &Arrow,
        data: &str,
    ) {
        let theme = ctx.theme;
        let head = arrow.labeled_head();
        let inside = span(row, arrow.tail.min(head) + 3, arrow.tail.max(head).saturating_sub(2));
        let room_inside = arrow.tail.abs_diff(head).saturating_sub(AROUND_LABEL + 1);
        let left_side = span(row, self.left, arrow.left());
        let right_side = span(row, arrow.right() + 1, self.right);
        let outside = if right_side.width >= left_side.width { right_side } else { left_side };

        let whole = format!("{} {data}", arrow.title);
        let whole = whole.trim_end();
        let (inside_text, outside_text) = match room_inside.checked_sub(columns(&arrow.title)) {
            None if outside.width > room_inside => ("", whole),
            Some(room_for_data)
                if columns(whole) > room_inside && outside.width > room_for_data =>
            {
                (arrow.title.as_str(), data)
            }
            _ => (whole, ""),
        };

        let is_lost = message.loss.is_some()
            && message.deliveries().all(|(_, delivery)| delivery == Delivery::Lost);
        let style = if is_lost { theme.label } else { theme.text };
        let title = (!message.frames.is_empty()).then_some(arrow.title.as_str());
        // The text inside stays near the tail, and the text outside stays near the arrow.
        let parts = [
            LabelPart {
                area: inside,
                text: inside_text,
                is_right_aligned: head < arrow.tail,
                style,
            },
            LabelPart {
                area: outside,
                text: outside_text,
                is_right_aligned: outside.x < arrow.left(),
                style: if inside_text.is_empty() { style } else { theme.label },
            },
        ];
        for part in parts {
            part.draw(ctx, title);
        }
    }
}

/// The position of a message's arrow within its row.
struct Arrow {
    /// The column where the arrow starts.
    tail: u16,
    heads: Vec<Head>,
    /// The start of the arrow's label: the kind of message, and the name of any sender or recipient
    /// that isn't shown in the diagram.
    title: String,
}

/// The end of an arrow at one recipient.
#[derive(Clone, Copy)]
struct Head {
    x: u16,
    delivery: Delivery,
}

impl Arrow {
    fn left(&self) -> u16 {
        self.heads.iter().map(|head| head.x).fold(self.tail, u16::min)
    }

    fn right(&self) -> u16 {
        self.heads.iter().map(|head| head.x).fold(self.tail, u16::max)
    }

    /// Returns the column of the arrowhead at which the label ends: the nearest one to the right of
    /// the arrow's tail, or else the nearest one to the left.
    fn labeled_head(&self) -> u16 {
        let heads = self.heads.iter().map(|head| head.x);
        heads.min_by_key(|x| (*x < self.tail, x.abs_diff(self.tail))).unwrap_or(self.tail)
    }
}

/// The part of a message's label that is on its arrow, or the part that is beside it.
struct LabelPart<'a> {
    area: Rect,
    text: &'a str,
    is_right_aligned: bool,
    style: Style,
}

impl LabelPart<'_> {
    /// Draws this part of an arrow's label with a space on either side. For a message that consists
    /// of captured frames, `wire_title` is the arrow's title, which is emphasized.
    fn draw(&self, ctx: &mut RenderContext<'_>, wire_title: Option<&str>) {
        let length = usize::from(self.area.width).saturating_sub(2).min(width(self.text));
        if length == 0 {
            return;
        }

        let theme = ctx.theme;
        let mut writer = ctx.line(self.area);
        if self.is_right_aligned {
            writer.end_at(length + 2);
        }
        writer.put(" ", self.style);
        if let Some(title) = wire_title
            && let Some(summary) = self.text.strip_prefix(title)
            && title.len() < length
        {
            writer.put(title, theme.title).left(length - width(title), summary, theme.label);
        } else {
            let style = if wire_title.is_some() { theme.title } else { self.style };
            writer.left(length, self.text, style);
        }
        writer.put(" ", self.style);
    }
}
