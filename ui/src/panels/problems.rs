//! The problems of a run: the worst one in the line that is reserved for it, and all of them in a box over the page.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::{Hit, RenderContext, UiState};
use crate::view_id::ViewId;
use crate::widgets::list::{self, Cursor, Scroll};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Problem, ProblemKind, Subject};

/// Columns of a problem's symbol and the gaps around its text.
const MARGINS: usize = 4;

fn key(problem: &Problem) -> (ProblemKind, Subject) {
    (problem.kind.clone(), problem.subject)
}

/// The node that the keys of a problem must be applied to.
pub(crate) fn node_of(problem: &Problem) -> Option<u32> {
    match problem.subject {
        Subject::Cluster => None,
        Subject::Node(node) | Subject::Peer { node, .. } => Some(node),
    }
}

/// Draws a problem into a line, with its keys only if they have that effect here. The key that opens all problems is at the right,
/// unless the line says all there is.
pub(crate) fn draw_line(ctx: &mut RenderContext<'_>, area: Rect, problem: &Problem, view: ViewId) {
    let (theme, area) = (ctx.theme, layout::inset(area));
    let has_keys = matches!(view, ViewId::Cluster | ViewId::Node) && node_of(problem).is_none_or(|node| node == ctx.ui.node);
    let keys = if has_keys && !problem.keys.is_empty() { format!(". {}", problem.keys) } else { String::new() };
    let needed = 2 + width(&problem.text) + width(&keys);
    let hint = match ctx.snapshot.problems.len() {
        1 if needed <= area.width.into() && (has_keys || problem.keys.is_empty()) => None,
        1 if problem.keys.is_empty() => Some("in full".to_owned()),
        1 => Some("remedy".to_owned()),
        count => Some(format!("{count} problems")),
    };
    let area = hint.map_or(area, |hint| draw_hint(ctx, area, &hint));
    let (symbol, style) = ctx.severity(problem.severity);
    let mut writer = ctx.line(area);
    writer.put(symbol, style).skip(1).put(&problem.text, style);
    if needed <= area.width.into() {
        writer.put(&keys, theme.label);
    }
}

/// Draws the key that opens all problems at the right edge of a line, and returns the rest.
pub(crate) fn draw_hint(ctx: &mut RenderContext<'_>, area: Rect, hint: &str) -> Rect {
    let (theme, Some(key)) = (ctx.theme, ctx.key_label(Action::Problems)) else { return area };
    let columns = width(&key) + 1 + hint.len();
    let button = ctx.line(area).end_at(columns).area_of(|writer| writer.put(&key, theme.title).skip(1).put(hint, theme.label));
    ctx.hit(button, Hit::Action(Action::Problems));
    layout::left(area, area.width.saturating_sub(columns as u16 + 2)).0
}

/// The list of all problems while it is open.
#[derive(Default)]
pub(crate) struct Problems {
    cursor: Cursor<(ProblemKind, Subject)>,
    scroll: Scroll,
}

impl Problems {
    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a Problem> {
        ui.snapshot.problems.get(self.cursor.position(&ui.snapshot.problems, key))
    }

    pub(crate) fn select(&mut self, position: usize, ui: &UiState) {
        self.cursor.select(position, &ui.snapshot.problems, key);
    }

    pub(crate) fn step(&mut self, by: isize, ui: &UiState) {
        // Unlike `Cursor::step`, keeps a problem in the first row selected when a worse one appears.
        self.select(self.cursor.position(&ui.snapshot.problems, key).saturating_add_signed(by), ui);
    }

    /// Draws the box at the lower edge of the page. The selected problem is always complete, and the others as far as there is room.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, page: Rect) {
        let (theme, problems) = (ctx.theme, &ctx.snapshot.problems);
        let columns = usize::from(page.width).saturating_sub(MARGINS + 2);
        let height = |problem: &Problem| wrap(&problem.text_with_keys(), columns).len();
        let needed = problems.iter().take(page.height.into()).map(height).sum::<usize>().max(1);
        let area = layout::bottom(page, list::rows(needed, 2)).1;
        let selected = self.cursor.position(problems, key);
        let position = (problems.len() > 1).then(|| format!("{} of {}", selected + 1, problems.len()));
        let note = ctx.join([position, Some("Esc closes".to_owned())]);
        let mut rest = ctx.floating_frame(area, "Problems", &note, true);
        ctx.hit(ctx.last_frame.note, Hit::Action(Action::Back));
        ctx.page_rows = rest.height;
        let Some(chosen) = problems.get(selected) else { return ctx.placeholder(rest, "none") };
        let rows = usize::from(rest.height).saturating_sub(height(chosen) - 1).max(1);
        let mut spare_rows = rows.saturating_sub(problems.len());
        let visible = self.scroll.visible_with(selected, rows, problems.len());
        ctx.mark_cut(&visible, problems.len());
        for position in visible {
            let (problem, text) = (&problems[position], problems[position].text_with_keys());
            let mut lines = wrap(&text, columns);
            if position != selected {
                match spare_rows.checked_sub(lines.len() - 1) {
                    Some(left) => spare_rows = left,
                    None => lines = vec![&text],
                }
            }
            let (at, below) = layout::top(rest, lines.len() as u16);
            rest = below;
            let (symbol, style) = ctx.severity(problem.severity);
            ctx.line(at).skip(1).put(symbol, style);
            for (row, line) in lines.into_iter().enumerate() {
                ctx.line(layout::row(at, row)).skip(3).put(line, theme.text);
            }
            ctx.finish_row(at, position == selected, Hit::Problem(position));
        }
    }
}
