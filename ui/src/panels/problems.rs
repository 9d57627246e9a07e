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
use rumormill_scenario::state::model::{Problem, ProblemKind, Remedy, Subject};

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
    subject: Subject,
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
/// Problems that a program supplies itself bring their own sentence.
fn keys(ctx: &RenderContext<'_>, group: &ProblemGroup) -> Option<String> {
    let Some(remedy) = group.remedy else {
        return Some(group.problem.keys.clone()).filter(|keys| !keys.is_empty());
    };
    let action = match remedy {
        Remedy::Restart => Action::Restart,
        Remedy::Connect => Action::Connect,
        Remedy::SlowDown => Action::Slower,
        Remedy::ShowPeers => Action::Show(ViewId::Peers),
        Remedy::ShowLog => Action::Show(ViewId::Logs),
        Remedy::ShowLastLines => Action::Enter,
    };
    Some(remedy.with_key(&ctx.key_label(action)?))
}

/// Returns the node that a problem's suggested keys must be applied to.
pub(crate) fn node_of(problem: &Problem) -> Option<u32> {
    match problem.subject {
        Subject::Cluster => None,
        Subject::Node(node) | Subject::Peer { node, .. } => Some(node),
    }
}

/// Draws the headline of a problem into a line, with its advice if that fits, and its keys if they
/// also have that effect here. The key that opens all problems is at the right, unless the line
/// says all there is.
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

    let has_keys = matches!(view, ViewId::Cluster | ViewId::Node)
        && node_of(problem).is_none_or(|node| node == ctx.ui.node);
    let keys = if has_keys { keys(ctx, group).unwrap_or_default() } else { String::new() };
    let sentences = [advice, &keys]
        .map(|text| if text.is_empty() { String::new() } else { format!(". {text}") });

    let has_details = !parts.is_empty() || problem.text.len() > headline.len() + sentences[0].len();
    let shows_all = width(&sentences.concat()) < room && (has_keys || problem.keys.is_empty());
    let hint = match ctx.ui.summary.assessment.problems().len() {
        1 if shows_all && !has_details => None,
        1 => Some("details".to_owned()),
        count => Some(format!("{count} problems")),
    };
    // The headline matters more than the words of the hint.
    let hint =
        hint.map(|hint| if HINT_KEY + hint.len() <= room { hint } else { "more".to_owned() });
    let area = hint.map_or(area, |hint| draw_hint(ctx, area, &hint));

    let (symbol, style) = ctx.severity(problem.severity);
    let label = ctx.theme.label;
    let mut writer = ctx.line(area);
    writer.put(symbol, style).skip(1).put(headline, style);
    for sentence in sentences {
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
        for group in ui.summary.assessment.problems() {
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
        let problems = self.rows(ctx.ui);
        let columns = usize::from(page.width).saturating_sub(MARGINS + 2);
        let needed = problems
            .iter()
            .take(page.height.into())
            .map(|row| row.height(ctx, columns))
            .sum::<usize>()
            .max(1);
        let area = layout::bottom(page, list::rows(needed, 2)).1;

        let selected = self.cursor.position(&problems, key);
        let has_parts = problems
            .get(selected)
            .is_some_and(|row| row.has_parts() && self.opened != Some(key(row)));
        let parts = ctx
            .key_label(Action::Enter)
            .filter(|_| has_parts)
            .map(|key| format!("{key} shows details"));
        let position =
            (problems.len() > 1).then(|| format!("{} of {}", selected + 1, problems.len()));
        let note = ctx.join([parts, position, Some("Esc closes".to_owned())]);
        let mut rest = ctx.floating_frame(area, "Problems", &note, true);
        ctx.hit(ctx.last_frame.note, Hit::Action(Action::Back));
        ctx.page_rows = rest.height;

        let Some(chosen) = problems.get(selected) else { return ctx.placeholder(rest, "none") };
        let rows = usize::from(rest.height).saturating_sub(chosen.height(ctx, columns) - 1).max(1);
        let mut spare_rows = rows.saturating_sub(problems.len());
        let visible = self.scroll.visible_with(selected, rows, problems.len());
        ctx.mark_cut(&visible, problems.len());
        for position in visible {
            let problem = problems[position];
            let text = problem.text(ctx);
            let mut lines = wrap(&text, columns.saturating_sub(problem.indent()));
            if position != selected {
                match spare_rows.checked_sub(lines.len() - 1) {
                    Some(left) => spare_rows = left,
                    None => lines = vec![&text],
                }
            }
            let (at, below) = layout::top(rest, lines.len() as u16);
            rest = below;
            let (symbol, style) = ctx.severity(problem.problem.severity);
            ctx.line(at).skip(1 + problem.indent()).put(symbol, style);
            for (row, line) in lines.into_iter().enumerate() {
                ctx.line(layout::row(at, row)).skip(3 + problem.indent()).put(line, theme.text);
            }
            ctx.finish_row(at, position == selected, Hit::Problem(position));
        }
    }
}
