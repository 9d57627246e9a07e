//! The problems of a run: the worst one in the line that is reserved for it, and all of them in a
//! box over the page.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::{Hit, RenderContext, UiState};
use crate::view_id::ViewId;
use crate::widgets::list::{self, Cursor, Scroll};
use ratatui::layout::Rect;
use rumormill_scenario::state::diagnosis::ProblemGroup;
use rumormill_scenario::state::model::{Problem, ProblemKind, ProblemSubject, Remedy};

/// The width of a problem's symbol plus the gaps around its text.
const MARGINS: usize = 4;
/// The number of columns by which the parts of a grouped problem are indented.
const INDENT: usize = 2;

/// A row of the problem list: a problem, or one part of an expanded group.
#[derive(Clone, Copy)]
struct Row<'a> {
    problem: &'a Problem,
    /// The group of problems that this row heads, or `None` if the row is a part of one.
    group: Option<&'a ProblemGroup>,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Key {
    kind: ProblemKind,
    subject: ProblemSubject,
    is_part: bool,
}

fn key(row: &Row<'_>) -> Key {
    Key {
        kind: row.problem.kind.clone(),
        subject: row.problem.subject,
        is_part: row.group.is_none(),
    }
}

impl Row<'_> {
    const fn indent(self) -> usize {
        if self.group.is_none() { INDENT } else { 0 }
    }

    fn has_parts(self) -> bool {
        self.group.is_some_and(|group| !group.parts.is_empty())
    }

    fn height(self, ctx: &RenderContext<'_>, columns: usize) -> usize {
        wrap(&self.text(ctx), columns.saturating_sub(self.indent())).len()
    }

    fn text(self, ctx: &RenderContext<'_>) -> String {
        match self.group.and_then(|group| keys(ctx, group)) {
            Some(keys) => format!("{}. {keys}", self.problem.text),
            None => self.problem.text.clone(),
        }
    }
}

/// Returns the sentence that names the key to remedy a problem, if the user has such a key.
fn keys(ctx: &RenderContext<'_>, group: &ProblemGroup) -> Option<String> {
    let remedy = group.problem.remedy?;
    let action = match remedy {
        Remedy::Restart => Action::Restart,
        Remedy::Connect => Action::Connect,
        Remedy::SlowDown => Action::Slower,
        Remedy::ShowPeers => Action::Show(ViewId::Peers),
        Remedy::ShowLog => Action::Show(ViewId::Logs),
        Remedy::ShowLastLines => Action::Enter,
    };
    // The list of problems carries out the action in the view in which it works.
    let key = ctx.keys.label(action, ctx.ui.key_context(), ctx.glyphs.set)?;
    Some(remedy.with_key(&key))
}

/// Returns the node that a problem's suggested keys must be applied to.
pub(crate) fn node_of(problem: &Problem) -> Option<u32> {
    match problem.subject {
        ProblemSubject::Cluster => None,
        ProblemSubject::Node(node) | ProblemSubject::Peer { node, .. } => Some(node),
    }
}

/// Draws a problem's headline in one line, followed by its advice if that fits, and by its
/// suggested keys if they work in this view. Unless the line already shows everything, a hint at
/// the right names the key that opens the list of problems.
pub(crate) fn draw_line(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    group: &ProblemGroup,
    view: ViewId,
) {
    /// The width of a problem's symbol with the gap after it.
    const SYMBOL: usize = 2;
    /// The width of the key in the hint for the list of problems, including its gaps.
    const HINT_KEY: usize = 4;
    let ProblemGroup { headline, advice, problem, parts, .. } = group;
    let area = layout::inset(area);
    let room = usize::from(area.width).saturating_sub(SYMBOL + width(headline));

    // The suggested keys act on the selected node, and only in these views.
    let keys_work_here = matches!(view, ViewId::Cluster | ViewId::Node)
        && node_of(problem).is_none_or(|node| node == ctx.ui.node);
    let keys = if keys_work_here { keys(ctx, group).unwrap_or_default() } else { String::new() };
    let [advice, keys] = [advice, &keys]
        .map(|text| if text.is_empty() { String::new() } else { format!(". {text}") });

    let has_details = !parts.is_empty() || problem.text.len() > headline.len() + advice.len();
    let omits_keys = !keys_work_here && problem.remedy.is_some();
    let all_fits = width(&format!("{advice}{keys}")) < room;
    let hint = match ctx.ui.snapshot.assessment.problems().len() {
        1 if all_fits && !omits_keys && !has_details => None,
        1 => Some("details".to_owned()),
        count => Some(format!("{count} problems")),
    };
    let area = match hint {
        None => area,
        Some(hint) if HINT_KEY + hint.len() <= room => draw_hint(ctx, area, &hint),
        // Shorten the hint rather than the headline.
        Some(_) => draw_hint(ctx, area, "more"),
    };

    let (symbol, style) = ctx.severity(problem.severity);
    let label = ctx.theme.label;
    let mut writer = ctx.line(area);
    writer.put(symbol, style).skip(1).put(headline, style);
    for sentence in [advice, keys] {
        if width(&sentence) <= writer.room() {
            writer.put(&sentence, label);
        }
    }
}

/// Draws the key that opens all problems at the right edge of a line, and returns the rest.
pub(crate) fn draw_hint(ctx: &mut RenderContext<'_>, area: Rect, hint: &str) -> Rect {
    let (theme, Some(key)) = (ctx.theme, ctx.key_label(Action::Problems)) else { return area };
    let columns = width(&key) + 1 + hint.len();
    let button = ctx
        .line(area)
        .end_at(columns)
        .area_of(|writer| writer.put(&key, theme.title).skip(1).put(hint, theme.label));
    ctx.hit(button, Hit::Action(Action::Problems));
    layout::left(area, area.width.saturating_sub(columns as u16 + 2)).0
}

/// The state of the open list of all problems.
#[derive(Default)]
pub(crate) struct Problems {
    cursor: Cursor<Key>,
    scroll: Scroll,
    /// The grouped problem that is expanded, with its parts listed below it.
    opened: Option<Key>,
}

impl Problems {
    fn rows<'a>(&self, ui: &'a UiState) -> Vec<Row<'a>> {
        let mut rows = Vec::new();
        for group in ui.snapshot.assessment.problems() {
            let row = Row { problem: &group.problem, group: Some(group) };
            rows.push(row);
            if self.opened == Some(key(&row)) {
                rows.extend(group.parts.iter().map(|problem| Row { problem, group: None }));
            }
        }
        rows
    }

    fn selected_row<'a>(&self, ui: &'a UiState) -> Option<Row<'a>> {
        let rows = self.rows(ui);
        rows.get(self.cursor.position(&rows, key)).copied()
    }

    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a Problem> {
        self.selected_row(ui).map(|row| row.problem)
    }

    pub(crate) fn select(&mut self, position: usize, ui: &UiState) {
        self.cursor.select(position, &self.rows(ui), key);
    }

    pub(crate) fn step(&mut self, by: isize, ui: &UiState) {
        // Unlike `Cursor::step`, keeps a problem in the first row selected when a worse one
        // appears.
        self.select(self.cursor.position(&self.rows(ui), key).saturating_add_signed(by), ui);
    }

    /// Shows or hides the parts of the selected problem. Returns false if it has none.
    pub(crate) fn toggle_parts(&mut self, ui: &UiState) -> bool {
        let Some(row) = self.selected_row(ui).filter(|row| row.has_parts()) else { return false };
        let selected = Some(key(&row));
        self.opened = if self.opened == selected { None } else { selected };
        true
    }

    /// Draws the list of problems in a box at the lower edge of the page. The selected problem is
    /// always shown in full, and the others as far as there is room.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, page: Rect) {
        let theme = ctx.theme;
        let rows = self.rows(ctx.ui);
        let selected = self.cursor.position(&rows, key);
        let columns = usize::from(page.width).saturating_sub(MARGINS + 2);

        let heights = rows.iter().take(page.height.into()).map(|row| row.height(ctx, columns));
        let area = layout::bottom(page, list::rows(heights.sum::<usize>().max(1), 2)).1;
        let mut rest = ctx.floating_frame(area, "Problems", &self.note(ctx, &rows, selected), true);
        ctx.hit(ctx.last_frame.note, Hit::Action(Action::Back));
        ctx.page_rows = rest.height;
        let Some(selected_row) = rows.get(selected) else { return ctx.placeholder(rest, "none") };

        // The selected problem gets all its lines, and each other one at least one. Whatever is
        // left goes to the others from the top down, but only if it suffices for a whole text.
        let extra_lines = selected_row.height(ctx, columns) - 1;
        let max_rows = usize::from(rest.height).saturating_sub(extra_lines).max(1);
        let mut spare_lines = max_rows.saturating_sub(rows.len());
        let visible = self.scroll.visible_with(selected, max_rows, rows.len());
        ctx.mark_cut(&visible, rows.len());

        for position in visible {
            let row = rows[position];
            let text = row.text(ctx);
            let mut lines = wrap(&text, columns.saturating_sub(row.indent()));
            if position != selected {
                match spare_lines.checked_sub(lines.len() - 1) {
                    Some(left) => spare_lines = left,
                    None => lines = vec![&text],
                }
            }

            let (at, below) = layout::top(rest, lines.len() as u16);
            rest = below;
            let (symbol, style) = ctx.severity(row.problem.severity);
            ctx.line(at).skip(1 + row.indent()).put(symbol, style);
            for (index, line) in lines.into_iter().enumerate() {
                ctx.line(layout::row(at, index)).skip(3 + row.indent()).put(line, theme.text);
            }
            ctx.finish_row(at, position == selected, Hit::Problem(position));
        }
    }

    /// Returns the caption for the list of problems: the keys that work, and the position of the
    /// selected row.
    fn note(&self, ctx: &RenderContext<'_>, rows: &[Row<'_>], selected: usize) -> String {
        let can_expand =
            rows.get(selected).is_some_and(|row| row.has_parts() && self.opened != Some(key(row)));
        let expand_key = if can_expand { ctx.key_label(Action::Enter) } else { None };
        ctx.join([
            expand_key.map(|key| format!("{key} shows details")),
            (rows.len() > 1).then(|| format!("{} of {}", selected + 1, rows.len())),
            ctx.hint(Action::Back, "closes"),
        ])
    }
}
