//! The problems of the network.

use crate::app::state::{Hit, RenderContext};
use crate::widgets::layout::{self, Size};
use crate::widgets::line_writer::wrap;
use crate::widgets::list::{self, Cursor, Scroll};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Problem, ProblemKind, Subject};

#[derive(Default)]
pub(crate) struct Problems {
    cursor: Cursor<(ProblemKind, Subject)>,
    scroll: Scroll,
}

fn key(problem: &Problem) -> (ProblemKind, Subject) {
    (problem.kind.clone(), problem.subject)
}

/// The number of problems as a note; empty if there are none.
fn count(problems: &[(usize, &Problem)]) -> String {
    if problems.is_empty() { String::new() } else { problems.len().to_string() }
}

/// Columns of a problem's symbol and the gaps around its text.
const MARGINS: usize = 4;

/// The rows of a panel with all problems in full; 0 if there are none.
pub(crate) fn height(ctx: &RenderContext<'_>, width: u16) -> u16 {
    let border = Size::of(ctx.buf.area).border_rows();
    let columns = usize::from(width).saturating_sub(MARGINS + 2 * usize::from(border - 1));
    match ctx
        .snapshot
        .problems
        .iter()
        .take(ctx.buf.area.height.into())
        .map(|problem| wrap(&problem.text_with_keys(), columns).len())
        .sum()
    {
        0 => 0,
        lines => list::rows(lines, border),
    }
}

impl Problems {
    /// Position of the selected problem; `None` if there are no problems.
    pub fn selected(&self, problems: &[Problem]) -> Option<usize> {
        (!problems.is_empty()).then(|| self.cursor.position(problems, key))
    }

    pub fn select(&mut self, position: usize, problems: &[Problem]) {
        self.cursor.select(position, problems, key);
    }

    pub fn step(&mut self, by: isize, problems: &[Problem]) {
        // Unlike `Cursor::step`, keeps a problem in the first row selected when a worse one appears.
        self.select(self.cursor.position(problems, key).saturating_add_signed(by), problems);
    }

    pub fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let problems = &ctx.snapshot.problems;
        let all: Vec<(usize, &Problem)> = problems.iter().enumerate().collect();
        let selected = self.selected(problems).filter(|_| ctx.active);
        let inside = ctx.frame(area, "Problems", &count(&all));
        self.draw_list(ctx, inside, &all, selected, "none: all nodes run and keep up");
    }

    /// Draws the problems of one node.
    pub fn draw_node(&mut self, ctx: &mut RenderContext<'_>, area: Rect, node: u32) {
        let is_single = ctx.snapshot.is_single();
        let is_about_node = |(_, problem): &(usize, &Problem)| match problem.subject {
            Subject::Cluster => is_single,
            Subject::Node(index) | Subject::Peer { node: index, .. } => index == node,
        };
        let problems: Vec<_> = ctx.snapshot.problems.iter().enumerate().filter(is_about_node).collect();
        let inside = ctx.frame(area, if is_single { "Problems" } else { "Problems of this node" }, &count(&problems));
        self.draw_list(ctx, inside, &problems, None, "none");
    }

    /// Draws problems with their positions in the snapshot. The first ones are wrapped as far as there is room.
    fn draw_list(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        problems: &[(usize, &Problem)],
        selected: Option<usize>,
        none: &str,
    ) {
        let theme = ctx.theme;
        if area.is_empty() {
            return;
        }
        if problems.is_empty() {
            let symbol = ctx.glyphs.ok;
            ctx.line(area).skip(1).put(symbol, theme.ok).skip(1).put(none, theme.text);
            return;
        }
        let rows = usize::from(area.height);
        // The last row shows how many problems are missing.
        let all_fit = problems.len() <= rows;
        let visible = self.scroll.visible_with(selected.unwrap_or(0), if all_fit { rows } else { rows - 1 }, problems.len());
        let hidden = problems.len() - visible.end;
        let mut spare_rows = rows.saturating_sub(problems.len());
        let mut rest = area;
        for position in visible {
            let (index, problem) = problems[position];
            let columns = usize::from(area.width).saturating_sub(MARGINS);
            let with_keys = problem.text_with_keys();
            let mut lines = wrap(&with_keys, columns);
            if lines.len() > spare_rows + 1 {
                lines = wrap(&problem.text, columns);
            }
            // What does not fit is cut off in the last row.
            let (lines, last) = lines.split_at((lines.len() - 1).min(spare_rows));
            let last = last.join(" ");
            spare_rows -= lines.len();
            let (at, below) = layout::top(rest, lines.len() as u16 + 1);
            rest = below;
            let (symbol, style) = ctx.severity(problem.severity);
            ctx.line(at).skip(1).put(symbol, style);
            for (row, line) in lines.iter().copied().chain([last.as_str()]).enumerate() {
                ctx.line(layout::row(at, row)).skip(3).put(line, theme.text);
            }
            ctx.finish_row(at, selected == Some(position), Hit::Row(index));
        }
        if !all_fit {
            let ellipsis = ctx.glyphs.ellipsis;
            let text = match hidden {
                0 => format!("{ellipsis} end of {}", problems.len()),
                hidden => format!("{ellipsis} and {hidden} more"),
            };
            ctx.line(rest).skip(1).put(&text, theme.label);
        }
    }
}
