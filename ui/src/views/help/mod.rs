//! The help: first the keys that work here, and then all keys, the words that one needs, and
//! symbols.

mod short;

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::{KeyBinding, Requires, Scope, view_names};
use crate::panels::relays::contains;
use crate::state::{Condition, RenderContext};
use crate::style::glossary::WORDS;
use crate::view_id::ViewId;
use crate::widgets::frame::filter_note;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::Capability;

struct HelpLine {
    indent: usize,
    parts: Vec<(String, Style)>,
}

const HEADING: usize = 1;
const TEXT: usize = 3;

const MOUSE: &str = "Click on a node, a link, a row or a key. To select text, hold Shift while \
                     you drag, or Option or Fn on a Mac";

/// The help page while it is open.
#[derive(Default)]
pub(crate) struct Help {
    /// The user has gone on from the short list to the full one.
    pub is_full: bool,
    /// Whether the panel with the focus has a filter.
    pub can_filter: bool,
    pub scroll: Scroll,
    /// Only words and keys whose description contains this text are shown.
    pub search: String,
}

impl Help {
    /// Draws the page. The keys of the view that it was opened in come first.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect, view: ViewId) {
        if !self.is_full {
            return short::draw(ctx, area, view, self.can_filter, &mut self.scroll);
        }

        let keys = ctx.glyphs.set.choose("↑↓ scroll", "Up/Down scroll");
        let separator = ctx.glyphs.separator;
        let search = filter_note(&self.search).unwrap_or("/ search".to_owned());
        let inside =
            ctx.frame(area, "Help", &format!("{search} {separator} {keys} {separator} Esc closes"));
        let theme = ctx.theme;
        let columns = if inside.width >= 108 { 2 } else { 1 };
        let width = inside.width / columns;
        let mut lines = key_lines(ctx, view, usize::from(width), &self.search);
        lines.extend(word_lines(ctx, usize::from(width), &self.search));
        if lines.is_empty() {
            return ctx.placeholder(
                inside,
                "no word or key with this description; Esc clears the search",
            );
        }
        if self.search.is_empty() {
            lines
                .push(HelpLine { indent: HEADING, parts: vec![("Mouse".to_owned(), theme.title)] });
            for text in wrap(MOUSE, usize::from(width).saturating_sub(TEXT + 1).max(12)) {
                lines.push(HelpLine { indent: TEXT, parts: vec![(text.to_owned(), theme.text)] });
            }
            lines.push(HelpLine {
                indent: HEADING,
                parts: vec![("Symbols".to_owned(), theme.title)],
            });
            let states = [
                Condition::InSync,
                Condition::Syncing,
                Condition::Behind,
                Condition::Down,
                Condition::ToStart,
            ];
            let symbol = |condition: Condition| {
                let (symbol, style) = ctx.look(condition);
                [(symbol.to_owned(), style), (format!(" {}   ", condition.word()), theme.text)]
            };
            lines.push(HelpLine {
                indent: TEXT,
                parts: states.into_iter().flat_map(symbol).collect(),
            });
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

/// The words that are found, with their meanings.
fn word_lines(ctx: &RenderContext<'_>, columns: usize, search: &str) -> Vec<HelpLine> {
    let theme = ctx.theme;
    let found = || {
        WORDS.iter().filter(|(word, meaning)| contains(word, search) || contains(meaning, search))
    };
    let longest = found().map(|(word, _)| width(word)).max().unwrap_or(0) + 3;
    let mut lines = Vec::new();
    for (word, meaning) in found() {
        if lines.is_empty() {
            lines
                .push(HelpLine { indent: HEADING, parts: vec![("Words".to_owned(), theme.title)] });
        }
        for (row, text) in
            wrap(meaning, columns.saturating_sub(longest + 4).max(12)).into_iter().enumerate()
        {
            let word = if row == 0 { *word } else { "" };
            lines.push(HelpLine {
                indent: TEXT,
                parts: vec![
                    (format!("{word:longest$}"), theme.accent),
                    (text.to_owned(), theme.text),
                ],
            });
        }
    }
    lines
}

/// The enabled key bindings, grouped by scope.
fn key_lines(ctx: &RenderContext<'_>, view: ViewId, columns: usize, search: &str) -> Vec<HelpLine> {
    let (theme, set) = (ctx.theme, ctx.glyphs.set);
    let is_met = |requires: Requires| requires.is_met(ctx.ui.key_context());
    let is_enabled = |binding: &&KeyBinding| {
        is_met(binding.requires)
            && (!matches!(binding.scope, Scope::PopUp | Scope::Number)
                || is_met(Requires::Can(Capability::NodeRequests)))
    };
    let is_found = |binding: &&KeyBinding| {
        [binding.name, binding.help, &binding.key_labels(set)]
            .into_iter()
            .any(|text| contains(text, search))
    };
    let bindings: Vec<&KeyBinding> = ctx
        .keys
        .bindings()
        .iter()
        .filter(|binding| !binding.keys.is_empty())
        .filter(is_enabled)
        .filter(is_found)
        .collect();
    let is_here = |scope: Scope| matches!(scope, Scope::Views(views) if views.contains(&view));
    let mut groups: Vec<(String, Vec<&KeyBinding>)> = vec![
        (format!("Here, in {}", view.name()), Vec::new()),
        ("Everywhere".to_owned(), Vec::new()),
    ];
    for binding in &bindings {
        let heading = match binding.scope {
            scope if is_here(scope) => groups[0].0.clone(),
            Scope::Everywhere => groups[1].0.clone(),
            Scope::Input | Scope::Text => "While typing".to_owned(),
            Scope::Stage => "On the stage".to_owned(),
            Scope::CommandLine => "In the command line".to_owned(),
            Scope::PopUp | Scope::Number => "In a pop-up".to_owned(),
            Scope::Views(views) => format!("In {}", view_names(views)),
        };
        match groups.iter_mut().find(|(known, _)| *known == heading) {
            Some((_, group)) => group.push(binding),
            None => groups.push((heading, vec![binding])),
        }
    }
    let labels =
        bindings.iter().map(|binding| width(&binding.key_labels(set))).max().unwrap_or(0) + 3;
    let mut lines = Vec::new();
    for (heading, group) in groups.into_iter().filter(|(_, group)| !group.is_empty()) {
        lines.push(HelpLine { indent: HEADING, parts: vec![(heading, theme.title)] });
        for binding in group {
            let mut label = binding.key_labels(set);
            for text in wrap(binding.help, columns.saturating_sub(labels + 4).max(12)) {
                let padding = " ".repeat(labels - width(&label));
                lines.push(HelpLine {
                    indent: TEXT,
                    parts: vec![(label + &padding, theme.accent), (text.to_owned(), theme.text)],
                });
                label = String::new();
            }
        }
    }
    lines
}
