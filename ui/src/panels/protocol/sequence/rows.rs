//! Draws the lifelines of the sequence diagram, and its arrows and marks.
//!
//! An arrow's label has a *title*, which begins with the kind of message, and then the message's
//! *data*.

use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{
    DeliveryStatus, Mark, SequenceEntry, SequenceMessage, Severity,
};
use rumormill_scenario::values::format;

/// The minimum distance between two nodes' lifelines, in columns: enough for an arrow with a short
/// word.
const MIN_LANE: u16 = 12;
/// The maximum margin outside the diagram's outermost lifelines, in columns: half the width of a
/// typical annotation on a lifeline.
const MARGIN: u16 = 11;
/// The number of columns between a lifeline and the label of an arrow, which the arrow's line and
/// head take.
const ARROW_END: u16 = 2;
/// The number of columns that a label needs besides its text: a space on either side.
const LABEL_PADDING: u16 = 2;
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
            SequenceEntry::Message(message) => {
                let kind = with_frame_count(ctx, label, message);
                self.draw_arrow(ctx, row, message, &kind, &data, Stroke::Solid);
            }
            SequenceEntry::Arrival(message) => {
                self.draw_arrow(ctx, row, message, &label, &data, Stroke::Dashed);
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

    /// Draws a message as an arrow from its sender to each recipient, labeled with its `kind` and
    /// `data`.
    fn draw_arrow(
        &self,
        ctx: &mut RenderContext<'_>,
        row: Rect,
        message: &SequenceMessage,
        kind: &str,
        data: &str,
        stroke: Stroke,
    ) {
        let Some(arrow) = self.arrow(ctx, message, kind) else { return };
        let set = ctx.glyphs.set;
        let color = ctx.name_style(&message.from);

        let line = match stroke {
            Stroke::Solid => set.choose("─", "-"),
            Stroke::Dashed => set.choose("╌", "~"),
        };
        fill(ctx, span(row, arrow.left() + 1, arrow.right()), line, color);
        self.draw_label(ctx, row, message, &arrow, data);

        if message.is_for_many() && self.x(&message.from).is_some() {
            fill(ctx, span(row, arrow.tail, arrow.tail + 1), ctx.glyphs.ok, color);
        }
        for head in &arrow.heads {
            let points_right = head.x > arrow.tail;
            let (symbol, style) = match (head.delivery, points_right) {
                (DeliveryStatus::Arrived, false) => (set.choose("◀", "<"), color),
                (DeliveryStatus::Arrived, true) => (set.choose("▶", ">"), color),
                (DeliveryStatus::UnderWay, false) => (set.choose("◁", "("), color),
                (DeliveryStatus::UnderWay, true) => (set.choose("▷", ")"), color),
                (DeliveryStatus::Lost, _) => (ctx.glyphs.down, ctx.theme.bad),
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
            message.deliveries().next().map_or(DeliveryStatus::UnderWay, |(_, delivery)| delivery);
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
        let inside = arrow.label_area(row);
        let outside = self.wider_side(row, arrow);
        let placement = Placement::choose(&arrow.title, data, inside, outside);

        let is_lost = message.loss.is_some()
            && message.deliveries().all(|(_, delivery)| delivery == DeliveryStatus::Lost);
        let style = if is_lost { ctx.theme.label } else { ctx.theme.text };

        // A text stays near the arrow's tail if it is on the arrow, and near the arrow otherwise.
        let on_arrow =
            LabelArea { area: inside, is_right_aligned: arrow.labeled_head() < arrow.tail };
        let beside_arrow = LabelArea { area: outside, is_right_aligned: outside.x < arrow.left() };

        // The title of a message that was captured on the wire is emphasized.
        let emphasized_title = (!message.frames.is_empty()).then_some(arrow.title.as_str());
        let whole = whole_label(&arrow.title, data);
        match placement {
            Placement::OnArrow => on_arrow.draw(ctx, &whole, style, emphasized_title),
            Placement::Beside => beside_arrow.draw(ctx, &whole, style, emphasized_title),
            Placement::Split => {
                let data_style = if arrow.title.is_empty() { style } else { ctx.theme.label };
                on_arrow.draw(ctx, &arrow.title, style, emphasized_title);
                beside_arrow.draw(ctx, data, data_style, emphasized_title);
            }
        }
    }

    /// Returns the free part of a row to the left or to the right of an arrow, whichever is wider.
    fn wider_side(&self, row: Rect, arrow: &Arrow) -> Rect {
        let left = span(row, self.left, arrow.left());
        let right = span(row, arrow.right() + 1, self.right);
        if right.width >= left.width { right } else { left }
    }
}

/// Appends the number of frames to the kind of a message that has several, as in `ping ×3`.
fn with_frame_count(ctx: &RenderContext<'_>, kind: String, message: &SequenceMessage) -> String {
    if message.frames.len() <= 1 {
        return kind;
    }
    let times = ctx.glyphs.set.choose("×", "x");
    format!("{kind} {times}{}", format::exact(message.frames.len() as u64))
}

fn whole_label(title: &str, data: &str) -> String {
    format!("{title} {data}").trim_end().to_owned()
}

/// The line of an arrow.
#[derive(Clone, Copy)]
enum Stroke {
    /// The arrow shows a message being sent.
    Solid,
    /// The arrow shows the late arrival of a message that was sent in an earlier row.
    Dashed,
}

/// Where the label of an arrow is drawn.
enum Placement {
    /// The whole label is on the arrow, cut short if necessary.
    OnArrow,
    /// The whole label is beside the arrow.
    Beside,
    /// The label's title is on the arrow, and its data beside the arrow.
    Split,
}

impl Placement {
    /// Keeps a label `inside` its arrow, unless it doesn't fit there and has more room `outside`.
    fn choose(title: &str, data: &str, inside: Rect, outside: Rect) -> Self {
        let room = inside.width.saturating_sub(LABEL_PADDING);

        if columns(title) > room {
            return if outside.width > room { Self::Beside } else { Self::OnArrow };
        }

        let room_for_data = room - columns(title);
        let is_data_cut = columns(&whole_label(title, data)) > room;
        if is_data_cut && outside.width > room_for_data { Self::Split } else { Self::OnArrow }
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
    delivery: DeliveryStatus,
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

    /// Returns the cells of the arrow that its label may cover.
    fn label_area(&self, row: Rect) -> Rect {
        let head = self.labeled_head();
        let after_left_lifeline = self.tail.min(head) + 1;
        let right_lifeline = self.tail.max(head);
        span(row, after_left_lifeline + ARROW_END, right_lifeline.saturating_sub(ARROW_END))
    }
}

/// A place for the text of an arrow's label: on the arrow, or beside it.
struct LabelArea {
    area: Rect,
    is_right_aligned: bool,
}

impl LabelArea {
    /// Draws as much of a label's `text` as fits, with a space on either side.
    ///
    /// With an `emphasized_title`, the text gets the style of a title instead of `style`, except
    /// for any data that follows that title.
    fn draw(
        &self,
        ctx: &mut RenderContext<'_>,
        text: &str,
        style: Style,
        emphasized_title: Option<&str>,
    ) {
        let room = self.area.width.saturating_sub(LABEL_PADDING);
        let length = width(text).min(room.into());
        if length == 0 {
            return;
        }

        let theme = ctx.theme;
        let mut writer = ctx.line(self.area);
        if self.is_right_aligned {
            writer.end_at(length + usize::from(LABEL_PADDING));
        }

        writer.put(" ", style);
        if let Some(title) = emphasized_title
            && let Some(data) = text.strip_prefix(title)
            && title.len() < length
        {
            writer.put(title, theme.title).left(length - width(title), data, theme.label);
        } else if emphasized_title.is_some() {
            writer.left(length, text, theme.title);
        } else {
            writer.left(length, text, style);
        }
        writer.put(" ", style);
    }
}
