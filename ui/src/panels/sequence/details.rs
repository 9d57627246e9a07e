//! The selected row of the diagram in full, and the values of the nodes at its moment.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::state::RenderContext;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Mark, NodeValues, Sequence, SequenceEntry};

/// The number of blank columns between two columns of the table of protocol values.
const GAP: usize = 2;

/// A sequence, and the position of its selected row.
type Selected<'a> = Option<(&'a Sequence, usize)>;

pub(crate) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    selected: Selected<'_>,
    scroll: &mut Scroll,
) {
    let Some(row) = selected.map(|(sequence, position)| &sequence.rows[position]) else {
        ctx.frame(area, "Message", "");
        return;
    };
    let theme = ctx.theme;
    let when = format!("at {}", ctx.ui.exact_time(row.at));
    let mut paragraphs = vec![(row.entry.label().0, theme.text)];
    let (title, note) = match &row.entry {
        SequenceEntry::Message(message) | SequenceEntry::Arrival(message) => {
            paragraphs = vec![(message.spaced_data(), theme.text)];
            paragraphs.extend(
                message
                    .history(&|at| ctx.ui.exact_time(at))
                    .into_iter()
                    .map(|line| (line, theme.label)),
            );
            let to = match message.to.as_deref() {
                None => "all",
                Some(_) if message.is_for_many() => "several",
                Some(to) => ctx.name(to).0,
            };
            (
                format!("{}, from {} to {to}", message.kind, ctx.name(&message.from).0),
                message.fate(),
            )
        }
        SequenceEntry::Mark { node, mark } => {
            let what = match mark {
                Mark::Values { before_restart: None, .. } => "New values",
                Mark::Values { .. } => "Restart",
                Mark::Report(_) => "Report",
                Mark::Note { .. } => "Chain",
                Mark::Down(_) => "End",
                Mark::Evidence(_) => "Key moment",
                Mark::Link { .. } => "Connection",
                Mark::Timer(_) => "Timer",
            };
            (format!("{what} of {node}"), when)
        }
        SequenceEntry::Fault(_) => ("Fault".to_owned(), when),
        SequenceEntry::Gap(_) => ("Gap".to_owned(), when),
        SequenceEntry::Failure(failure) => {
            paragraphs[0].1 = theme.bad;
            paragraphs.extend(failure.details.lines().map(|line| (line.to_owned(), theme.text)));
            ("The run has failed".to_owned(), when)
        }
    };
    let columns = usize::from(area.width).saturating_sub(4);
    let lines: Vec<_> = paragraphs
        .iter()
        .flat_map(|(text, style)| wrap(text, columns).into_iter().map(|line| (line, *style)))
        .collect();
    let is_cut = lines.len() + usize::from(layout::Size::of(ctx.buf.area).border_rows())
        > area.height.into()
        && !ctx.active;
    let inside = ctx.frame(
        area,
        &title,
        &ctx.join([Some(note), is_cut.then(|| "Enter opens it".to_owned())]),
    );
    let visible = scroll.visible(inside.height.into(), lines.len());
    ctx.mark_cut(&visible, lines.len());
    for (at, position) in layout::rows(inside, visible) {
        ctx.line(layout::inset(at)).put(lines[position].0, lines[position].1);
    }
}

/// Returns the width that the panel of protocol values needs, assuming that no value is much longer
/// than its name.
pub(crate) fn values_width(sequence: &Sequence) -> u16 {
    let columns = sequence.value_names.iter().map(|name| name.len() + GAP).sum::<usize>();
    u16::try_from(columns).unwrap_or(u16::MAX).saturating_add(14)
}

/// Draws the protocol values that these nodes had just after the selected row of the diagram.
pub(crate) fn draw_values(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    selected: Selected<'_>,
    nodes: &[String],
    scroll: &mut Scroll,
) {
    let Some((sequence, position)) = selected else {
        ctx.frame(area, "Values", "");
        return;
    };
    let theme = ctx.theme;
    let title = format!("Values at {}", ctx.ui.exact_time(sequence.rows[position].at));
    let inside = ctx.frame(area, &title, "");
    if sequence.value_names.is_empty() {
        return ctx.placeholder(inside, "the protocol has set none");
    }
    let is_observed = |name: &&String| ctx.snapshot.nodes.iter().any(|node| node.name == **name);
    let rows: Vec<_> = nodes
        .iter()
        .filter(is_observed)
        .map(|node| (node, sequence.values_at(node, position)))
        .collect();
    let text = |values: &NodeValues, name: &String| {
        values.get(name).map_or_else(|| "-".to_owned(), ToString::to_string)
    };
    let widest = |name: &String| {
        rows.iter()
            .filter_map(|(_, values)| values.as_ref())
            .map(|it| width(&text(it, name)))
            .fold(name.len(), usize::max)
    };
    let columns: Vec<_> =
        sequence.value_names.iter().map(|name| (name, widest(name) + GAP)).collect();
    let names = rows.iter().map(|(node, _)| width(node)).fold("node".len(), usize::max) + GAP;

    let (head, list) = layout::top(layout::inset(inside), 1);
    let mut writer = ctx.line(head);
    writer.left(names, "node", theme.label);
    for (name, columns) in &columns {
        writer.left(*columns, name, theme.label);
    }
    let visible = scroll.visible(list.height.into(), rows.len());
    ctx.mark_cut(&visible, rows.len());
    for (at, index) in layout::rows(list, visible) {
        let (name, style) = ctx.name(rows[index].0);
        let mut writer = ctx.line(at);
        writer.left(names, name, style.bold());
        match &rows[index].1 {
            Some(values) => {
                for (name, columns) in &columns {
                    writer.left(*columns, &text(values, name), theme.text);
                }
            }
            None => _ = writer.put("down", theme.bad),
        }
    }
}
