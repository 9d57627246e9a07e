//! The problems of a run: the worst one in the line that is reserved for it, and all of them in a box over the page.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::state::{Hit, RenderContext, UiState};
use crate::view_id::ViewId;
use crate::widgets::list::{self, Cursor, Scroll};
use ratatui::layout::Rect;
use rumormill_scenario::state::diagnosis::ProblemGroup;
use rumormill_scenario::state::model::{Problem, ProblemKind, Subject};
use rumormill_scenario::values::format;

/// Columns of a problem's symbol and the gaps around its text.
const MARGINS: usize = 4;
/// Columns by which a part is indented.
const INDENT: usize = 2;

/// A row of the list.
#[derive(Clone, Copy)]
struct Row<'a> {
    problem: &'a Problem,
    /// The number of its own parts; `None` for a part.
    parts: Option<usize>,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Key {
    kind: ProblemKind,
    subject: Subject,
    is_part: bool,
}

fn key(row: &Row<'_>) -> Key {
    Key { kind: row.problem.kind.clone(), subject: row.problem.subject, is_part: row.parts.is_none() }
}

impl Row<'_> {
    const fn indent(self) -> usize {
        if self.parts.is_none() { INDENT } else { 0 }
    }

    fn text(self) -> String {
        let text = self.problem.text_with_keys();
        match self.parts {
            Some(parts @ 1..) => with_parts(&text, parts),
            _ => text,
        }
    }
}

/// Marks a problem or an event that stands for several.
pub(super) fn with_parts(text: &str, parts: usize) -> String {
    format!("{text} ({})", format::plural(parts as u64, "part", "parts"))
}

/// The node that the keys of a problem must be applied to.
pub(crate) fn node_of(problem: &Problem) -> Option<u32> {
    match problem.subject {
        Subject::Cluster => None,
        Subject::Node(node) | Subject::Peer { node, .. } => Some(node),
    }
}

/// Draws the headline of a problem into a line, with its advice if that fits, and its keys if they also have that effect here. The key
/// that opens all problems is at the right, unless the line says all there is.
pub(crate) fn draw_line(ctx: &mut RenderContext<'_>, area: Rect, group: &ProblemGroup, view: ViewId) {
    /// Columns of the symbol with its gap, and of the key of a hint with its gaps.
    const SYMBOL: usize = 2;
    const HINT_KEY: usize = 4;
    let ProblemGroup { headline, advice, problem, parts, .. } = group;
    let area = layout::inset(area);
    let room = usize::from(area.width).saturating_sub(SYMBOL + width(headline));

    let has_keys = matches!(view, ViewId::Cluster | ViewId::Node) && node_of(problem).is_none_or(|node| node == ctx.ui.node);
    let keys = if has_keys { problem.keys.as_str() } else { "" };
    let sentences: Vec<String> = [advice, keys].iter().filter(|text| !text.is_empty()).map(|text| format!(". {text}")).collect();
    let whole = format!("{headline}{}", sentences.concat());

    let says_all = whole == problem.text_with_keys() && SYMBOL + width(&whole) <= area.width.into();
    let hint = match ctx.ui.summary.assessment.problems().len() {
        1 if says_all && parts.is_empty() => None,
        1 if !problem.keys.is_empty() && !has_keys || width(&sentences.concat()) > room => Some("remedy".to_owned()),
        1 => Some("details".to_owned()),
        count => Some(format!("{count} problems")),
    };
    // The headline matters more than the words of the hint.
    let hint = hint.map(|hint| if HINT_KEY + hint.len() <= room { hint } else { "more".to_owned() });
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
    let button = ctx.line(area).end_at(columns).area_of(|writer| writer.put(&key, theme.title).skip(1).put(hint, theme.label));
    ctx.hit(button, Hit::Action(Action::Problems));
    layout::left(area, area.width.saturating_sub(columns as u16 + 2)).0
}

/// The list of all problems while it is open.
#[derive(Default)]
pub(crate) struct Problems {
    cursor: Cursor<Key>,
    scroll: Scroll,
    /// The problem whose parts are listed below it.
    opened: Option<Key>,
}

impl Problems {
    fn rows<'a>(&self, ui: &'a UiState) -> Vec<Row<'a>> {
        let mut rows = Vec::new();
        for group in ui.summary.assessment.problems() {
            let row = Row { problem: &group.problem, parts: Some(group.parts.len()) };
            rows.push(row);
            if self.opened == Some(key(&row)) {
                rows.extend(group.parts.iter().map(|problem| Row { problem, parts: None }));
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
        // Unlike `Cursor::step`, keeps a problem in the first row selected when a worse one appears.
        self.select(self.cursor.position(&self.rows(ui), key).saturating_add_signed(by), ui);
    }

    /// Shows or hides the parts of the selected problem. Returns false if it has none.
    pub(crate) fn toggle_parts(&mut self, ui: &UiState) -> bool {
        let Some(row) = self.selected_row(ui).filter(|row| row.parts > Some(0)) else { return false };
        let selected = Some(key(&row));
        self.opened = if self.opened == selected { None } else { selected };
        true
    }

    /// Draws the box at the lower edge of the page. The selected problem is always complete, and the others as far as there is room.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, page: Rect) {
        let theme = ctx.theme;
        let problems = self.rows(ctx.ui);
        let columns = usize::from(page.width).saturating_sub(MARGINS + 2);
        let height = |row: &Row<'_>| wrap(&row.text(), columns.saturating_sub(row.indent())).len();
        let needed = problems.iter().take(page.height.into()).map(height).sum::<usize>().max(1);
        let area = layout::bottom(page, list::rows(needed, 2)).1;

        let selected = self.cursor.position(&problems, key);
        let has_parts = problems.get(selected).is_some_and(|row| row.parts > Some(0) && self.opened != Some(key(row)));
        let parts = ctx.key_label(Action::Enter).filter(|_| has_parts).map(|key| format!("{key} shows its parts"));
        let position = (problems.len() > 1).then(|| format!("{} of {}", selected + 1, problems.len()));
        let note = ctx.join([parts, position, Some("Esc closes".to_owned())]);
        let mut rest = ctx.floating_frame(area, "Problems", &note, true);
        ctx.hit(ctx.last_frame.note, Hit::Action(Action::Back));
        ctx.page_rows = rest.height;

        let Some(chosen) = problems.get(selected) else { return ctx.placeholder(rest, "none") };
        let rows = usize::from(rest.height).saturating_sub(height(chosen) - 1).max(1);
        let mut spare_rows = rows.saturating_sub(problems.len());
        let visible = self.scroll.visible_with(selected, rows, problems.len());
        ctx.mark_cut(&visible, problems.len());
        for position in visible {
            let problem = problems[position];
            let text = problem.text();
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
