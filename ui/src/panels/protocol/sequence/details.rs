//! The selected row of the diagram in full, and the values of the nodes at its moment.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::RenderContext;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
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

    let paragraphs = paragraphs(ctx, &row.entry);
    let columns = usize::from(area.width).saturating_sub(4);
    let lines: Vec<_> = paragraphs
        .iter()
        .flat_map(|(text, style)| wrap(text, columns).into_iter().map(|line| (line, *style)))
        .collect();

    let note = match &row.entry {
        SequenceEntry::Message(message) | SequenceEntry::Arrival(message) => message.fate(),
        _ => format!("at {}", ctx.ui.exact_time(row.at)),
    };
    let needed_rows = lines.len() + usize::from(layout::Size::of(ctx.buf.area).border_rows());
    let is_cut_preview = !ctx.active && needed_rows > area.height.into();
    let hint = if is_cut_preview { ctx.hint(Action::Enter, "opens it") } else { None };
    let note = ctx.join([Some(note), hint]);
    let inside = ctx.frame(area, &title(ctx, &row.entry), &note);

    let visible = scroll.visible(inside.height.into(), lines.len());
    ctx.mark_cut(&visible, lines.len());
    for (at, position) in layout::rows(inside, visible) {
        let (line, style) = lines[position];
        ctx.line(layout::inset(at)).put(line, style);
    }
}

fn title(ctx: &RenderContext<'_>, entry: &SequenceEntry) -> String {
    match entry {
        SequenceEntry::Message(message) | SequenceEntry::Arrival(message) => {
            let to = match message.to.as_deref() {
                None => "all",
                Some(_) if message.is_for_many() => "several",
                Some(to) => ctx.name(to).0,
            };
            format!("{}, from {} to {to}", message.kind, ctx.name(&message.from).0)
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
            format!("{what} of {node}")
        }
        SequenceEntry::Fault(_) => "Fault".to_owned(),
        SequenceEntry::Gap(_) => "Gap".to_owned(),
        SequenceEntry::Failure(_) => "The run has failed".to_owned(),
    }
}

/// Returns the full text of a diagram's entry, as paragraphs with their styles.
fn paragraphs(ctx: &RenderContext<'_>, entry: &SequenceEntry) -> Vec<(String, Style)> {
    let theme = ctx.theme;
    let mut paragraphs = Vec::new();
    match entry {
        SequenceEntry::Message(message) | SequenceEntry::Arrival(message) => {
            paragraphs.push((message.spaced_data(), theme.text));
            let history = message.history(&|at| ctx.ui.exact_time(at));
            paragraphs.extend(history.into_iter().map(|line| (line, theme.label)));
        }
        SequenceEntry::Failure(failure) => {
            paragraphs.push((entry.label().0, theme.bad));
            paragraphs.extend(failure.details.lines().map(|line| (line.to_owned(), theme.text)));
        }
        _ => paragraphs.push((entry.label().0, theme.text)),
    }
    paragraphs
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

    // Each row has a node's name and its values, which are `None` while it is down.
    let is_observed = |name: &&String| ctx.snapshot.nodes.iter().any(|node| node.name == **name);
    let rows: Vec<_> = nodes
        .iter()
        .filter(is_observed)
        .map(|node| (node, sequence.values_at(node, position)))
        .collect();

    let node_columns =
        rows.iter().map(|(node, _)| width(node)).fold("node".len(), usize::max) + GAP;
    let mut value_columns = Vec::new();
    for name in &sequence.value_names {
        let running = rows.iter().filter_map(|(_, values)| values.as_ref());
        let widths = running.map(|values| width(&value_text(values, name)));
        value_columns.push((name, widths.fold(name.len(), usize::max) + GAP));
    }

    let (head, list) = layout::top(layout::inset(inside), 1);
    let mut writer = ctx.line(head);
    writer.left(node_columns, "node", theme.label);
    for (name, columns) in &value_columns {
        writer.left(*columns, name, theme.label);
    }

    let visible = scroll.visible(list.height.into(), rows.len());
    ctx.mark_cut(&visible, rows.len());
    for (at, index) in layout::rows(list, visible) {
        let (node, values) = &rows[index];
        let (node, style) = ctx.name(node);
        let mut writer = ctx.line(at);
        writer.left(node_columns, node, style.bold());
        let Some(values) = values else {
            writer.put("down", theme.bad);
            continue;
        };
        for (name, columns) in &value_columns {
            writer.left(*columns, &value_text(values, name), theme.text);
        }
    }
}

fn value_text(values: &NodeValues, name: &str) -> String {
    values.get(name).map_or_else(|| "-".to_owned(), ToString::to_string)
}
