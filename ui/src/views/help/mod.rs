//! The help: first the keys that work here, and then all keys, the words that one needs, and
//! symbols.

mod short;

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::{Action, KeyBinding, Requires, Scope, view_names};
use crate::panels::traffic::relays::contains;
use crate::state::{Condition, RenderContext};
use crate::style::glossary::WORDS;
use crate::style::theme::Theme;
use crate::view_id::ViewId;
use crate::widgets::frame::filter_note;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::control::Capability;

struct HelpLine {
    indent: usize,
    parts: Vec<(String, Style)>,
}

impl HelpLine {
    fn heading(theme: &Theme, text: &str) -> Self {
        Self { indent: HEADING, parts: vec![(text.to_owned(), theme.title)] }
    }
}

/// The indentation of the help's headings.
const HEADING: usize = 1;
/// The indentation of the help's text below a heading.
const TEXT: usize = 3;
/// The number of blank columns between the longest term of a section and the descriptions.
const GAP: usize = 3;
/// The minimum width to which the help's text is wrapped.
const MIN_TEXT: usize = 12;
/// The minimum width at which the full help has two columns.
const ROOM_FOR_TWO_COLUMNS: u16 = 108;

const MOUSE: &str = "Click on a node, a link, a row or a key. To select text, hold Shift while \
                     you drag, or Option or Fn on a Mac";

/// The state of the help page while it is open.
#[derive(Default)]
pub(crate) struct Help {
    /// Whether the user has gone on from the short help to the full one.
    pub is_full: bool,
    /// Whether the panel with the focus has a filter.
    pub can_filter: bool,
    pub scroll: Scroll,
    /// The help's search text. Only keys and glossary terms whose name or description contains it
    /// are shown.
    pub search: String,
}

impl Help {
    /// Draws the help page. The keys of the view that it was opened in come first.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect, view: ViewId) {
        if !self.is_full {
            return short::draw(ctx, area, view, self.can_filter, &mut self.scroll);
        }

        let note = ctx.join([
            filter_note(&self.search).or_else(|| ctx.hint(Action::Filter, "search")),
            ctx.hint_for_pair([Action::Up, Action::Down], "scroll"),
            ctx.hint(Action::Back, "closes"),
        ]);
        let inside = ctx.frame(area, "Help", &note);

        let columns = if inside.width >= ROOM_FOR_TWO_COLUMNS { 2 } else { 1 };
        let width = inside.width / columns;
        let mut lines = key_lines(ctx, view, usize::from(width), &self.search);
        lines.extend(word_lines(ctx, usize::from(width), &self.search));
        if lines.is_empty() {
            let hint = ctx.hint(Action::Back, "clears the search").unwrap_or_default();
            return ctx
                .placeholder(inside, &format!("no word or key with this description; {hint}"));
        }
        if self.search.is_empty() {
            lines.extend(mouse_lines(ctx.theme, usize::from(width)));
            lines.extend(symbol_lines(ctx));
        }

        let height = usize::from(inside.height);
        let visible = self.scroll.visible(height * usize::from(columns), lines.len());
        ctx.mark_cut(&visible, lines.len());
        let (first, second) = layout::left(inside, width);
        for (row, HelpLine { indent, parts }) in lines[visible].iter().enumerate() {
            let column = if row < height { first } else { second };
            let mut writer = ctx.line(layout::row(column, row % height.max(1)));
            writer.skip(*indent);
            for (text, style) in parts {
                writer.put(text, *style);
            }
        }
    }
}

/// Returns the lines that define a term or a key: the term padded to `term_width`, and its
/// description, wrapped to fit into a help column that is `columns` wide.
fn definition_lines(
    theme: &Theme,
    term: &str,
    description: &str,
    term_width: usize,
    columns: usize,
) -> Vec<HelpLine> {
    let text_width = columns.saturating_sub(TEXT + term_width + 1).max(MIN_TEXT);
    let mut lines = Vec::new();
    for (row, text) in wrap(description, text_width).into_iter().enumerate() {
        let term = if row == 0 { term } else { "" };
        let padded = format!("{term}{}", " ".repeat(term_width - width(term)));
        let parts = vec![(padded, theme.accent), (text.to_owned(), theme.text)];
        lines.push(HelpLine { indent: TEXT, parts });
    }
    lines
}

/// Returns the help's lines for the enabled key bindings that match `search`, grouped by scope.
fn key_lines(ctx: &RenderContext<'_>, view: ViewId, columns: usize, search: &str) -> Vec<HelpLine> {
    let set = ctx.glyphs.set;
    let mut bindings: Vec<&KeyBinding> = ctx.keys.bindings().iter().collect();
    bindings.retain(|binding| is_available(ctx, binding) && matches_search(ctx, binding, search));
    let longest = bindings.iter().map(|binding| width(&binding.key_labels(set))).max().unwrap_or(0);

    let mut lines = Vec::new();
    for (heading, section) in sections(&bindings, view) {
        lines.push(HelpLine::heading(ctx.theme, &heading));
        for binding in section {
            let keys = binding.key_labels(set);
            lines.extend(definition_lines(ctx.theme, &keys, binding.help, longest + GAP, columns));
        }
    }
    lines
}

/// Returns whether a binding has keys that work somewhere in this run. Bindings for pop-ups count
/// only if the user can send requests to nodes in this run.
fn is_available(ctx: &RenderContext<'_>, binding: &KeyBinding) -> bool {
    let context = ctx.ui.key_context();
    let is_for_popups = matches!(binding.scope, Scope::PopUp | Scope::Number);
    if is_for_popups && !Requires::Can(Capability::NodeRequests).is_met(context) {
        return false;
    }
    !binding.keys.is_empty() && binding.requires.is_met(context)
}

fn matches_search(ctx: &RenderContext<'_>, binding: &KeyBinding, search: &str) -> bool {
    let keys = binding.key_labels(ctx.glyphs.set);
    [binding.name, binding.help, &keys].into_iter().any(|text| contains(text, search))
}

/// Groups key bindings under a heading for their scope. The bindings of the current `view` come
/// first, then those that work everywhere, and then the rest in their order.
fn sections<'a>(bindings: &[&'a KeyBinding], view: ViewId) -> Vec<(String, Vec<&'a KeyBinding>)> {
    let here = format!("Here, in {}", view.name());
    let everywhere = "Everywhere".to_owned();
    let mut sections: Vec<(String, Vec<&KeyBinding>)> =
        vec![(here.clone(), Vec::new()), (everywhere.clone(), Vec::new())];
    for &binding in bindings {
        let heading = match binding.scope {
            Scope::Views(views) if views.contains(&view) => here.clone(),
            Scope::Views(views) => format!("In {}", view_names(views)),
            Scope::Everywhere => everywhere.clone(),
            Scope::Input | Scope::Text => "While typing".to_owned(),
            Scope::Stage => "In a demo or lesson".to_owned(),
            Scope::CommandLine => "In the command line".to_owned(),
            Scope::PopUp | Scope::Number => "In a pop-up".to_owned(),
        };
        match sections.iter_mut().find(|(known, _)| *known == heading) {
            Some((_, section)) => section.push(binding),
            None => sections.push((heading, vec![binding])),
        }
    }
    sections.retain(|(_, section)| !section.is_empty());
    sections
}

/// Returns the help's lines for the glossary terms that match `search`, with their meanings.
fn word_lines(ctx: &RenderContext<'_>, columns: usize, search: &str) -> Vec<HelpLine> {
    let found: Vec<_> = WORDS
        .iter()
        .filter(|(word, meaning)| contains(word, search) || contains(meaning, search))
        .collect();
    let Some(longest) = found.iter().map(|(word, _)| width(word)).max() else { return Vec::new() };

    let mut lines = vec![HelpLine::heading(ctx.theme, "Words")];
    for (word, meaning) in found {
        lines.extend(definition_lines(ctx.theme, word, meaning, longest + GAP, columns));
    }
    lines
}

fn mouse_lines(theme: &Theme, columns: usize) -> Vec<HelpLine> {
    let mut lines = vec![HelpLine::heading(theme, "Mouse")];
    for text in wrap(MOUSE, columns.saturating_sub(TEXT + 1).max(MIN_TEXT)) {
        lines.push(HelpLine { indent: TEXT, parts: vec![(text.to_owned(), theme.text)] });
    }
    lines
}

fn symbol_lines(ctx: &RenderContext<'_>) -> [HelpLine; 2] {
    let conditions = [
        Condition::InSync,
        Condition::Syncing,
        Condition::Behind,
        Condition::Down,
        Condition::ToStart,
    ];
    let mut parts = Vec::new();
    for condition in conditions {
        let (symbol, style) = ctx.look(condition);
        parts.push((symbol.to_owned(), style));
        parts.push((format!(" {}   ", condition.word()), ctx.theme.text));
    }
    [HelpLine::heading(ctx.theme, "Symbols"), HelpLine { indent: TEXT, parts }]
}
