//! The answer of a lesson: each figure before and after the change.

use super::bars::{self, Bar};
use super::{frame, subject};
use crate::canvas::layout;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::preset::{Comparison, Stage};

/// The rows of a figure: its label, and a bar for each run.
const FIGURE_ROWS: u16 = 3;
const MAX_GAP: u16 = 2;

/// The area of each figure, with as much room between them as there is.
fn cells(count: u16, area: Rect) -> impl Iterator<Item = Rect> {
    let gap = (area.height.saturating_sub(count * FIGURE_ROWS) / count.max(1)).min(MAX_GAP);
    (0..count).map(move |position| layout::top(layout::top(area, position * (FIGURE_ROWS + gap)).1, FIGURE_ROWS).0)
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, comparison: &Comparison) {
    let theme = ctx.theme;
    let inside = frame(ctx, area, "Before and after", &comparison.change);
    let name = subject(ctx, stage).map_or("", |node| &node.name);

    for ((figure, [before, after]), cell) in comparison.figures.iter().zip(cells(comparison.figures.len() as u16, inside)) {
        let (head, body) = layout::top(cell, 1);
        ctx.line(head).put(&figure.label(name), theme.title);

        let bar = |label: &str, value: &Option<u64>, style| {
            let text = value.map_or_else(|| "not measured".to_owned(), |value| figure.format(value));
            Bar { label: label.to_owned(), value: value.unwrap_or(0), text, style }
        };
        bars::draw(ctx, body, &[bar("before", before, theme.link), bar("after", after, theme.accent)], 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_move_together_before_any_is_cut_off() {
        let tops = |rows| cells(3, Rect::new(0, 0, 70, rows)).map(|cell| (cell.y, cell.height)).collect::<Vec<_>>();
        assert_eq!(tops(30), [(0, 3), (5, 3), (10, 3)]);
        assert_eq!(tops(9), [(0, 3), (3, 3), (6, 3)]);
    }
}
