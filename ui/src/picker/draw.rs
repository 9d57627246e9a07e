//! Fills the screen with the picker: the list, the preview of its selection, and the keys.

use super::Picker;
use super::preview::Preview;
use crate::canvas::layout;
use crate::keys::Action::*;
use crate::panels::frame::footer::{self, FooterHints};
use crate::state::{Hit, RenderContext, Switching};
use ratatui::layout::Rect;
use rumormill_scenario::preset::gallery::Choice;
use rumormill_scenario::values::shell;

/// The width of the picker's list, as a percentage of the screen.
const LIST_SHARE: u16 = 30;
/// The minimum and maximum width of the picker's list, in columns.
const LIST_COLUMNS: (u16, u16) = (28, 40);
/// The screen width in columns below which the picker shows only the list, without a preview.
const ROOM_FOR_PREVIEW: u16 = 60;

const OVER_RUN: FooterHints = FooterHints {
    actions: Some(&[Up, Down, Enter, Filter, Back, Quit]),
    names: &[(Enter, "start"), (Filter, "search")],
};
const WITHOUT_RUN: FooterHints =
    FooterHints { actions: Some(&[Up, Down, Enter, Filter, Quit]), ..OVER_RUN };

enum Row {
    Gap,
    Heading(&'static str),
    /// A row with a preset or lesson, and its position among the entries.
    Entry(usize, Choice),
}

impl Picker {
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let (title, rest) = layout::top(area, 1);
        let (rest, keys) = layout::bottom(rest, 1);
        let (body, own_node) = layout::bottom(rest, 1);
        ctx.line(layout::inset(title))
            .put("Rumormill", theme.title)
            .put("  What would you like to see?", theme.label);

        let (least, most) = LIST_COLUMNS;
        let columns = layout::share(area.width, LIST_SHARE).clamp(least, most);
        let (list, preview) =
            layout::left(body, if area.width < ROOM_FOR_PREVIEW { area.width } else { columns });
        self.draw_list(ctx, list);
        self.draw_preview(ctx, preview);
        self.draw_keys(ctx, keys);

        let command = format!("{} node 8080", shell::program());
        ctx.line(layout::inset(own_node))
            .put("Or quit, and run a node of your own: ", theme.label)
            .put(&command, theme.accent);
    }

    fn rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        let mut positions = 0..;
        for group in &self.groups {
            if !rows.is_empty() {
                rows.push(Row::Gap);
            }
            rows.push(Row::Heading(group.title));
            rows.extend(
                group
                    .choices
                    .iter()
                    .zip(&mut positions)
                    .map(|(choice, position)| Row::Entry(position, *choice)),
            );
        }
        rows
    }

    fn draw_list(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let note = if self.search.text().is_empty() {
            String::new()
        } else {
            format!("/{}", self.search.text())
        };
        let list = ctx.floating_frame(area, "Presets", &note, false);
        let rows = self.rows();
        let selected = rows
            .iter()
            .position(|row| matches!(row, Row::Entry(_, choice) if Some(*choice) == self.selected));
        let Some(selected) = selected else { return ctx.placeholder(list, "nothing matches") };

        // The list scrolls to the row above the selection first. That row may be a heading, which
        // no key could scroll to otherwise.
        let height = usize::from(list.height);
        self.scroll.visible_with(selected - 1, height, rows.len());
        let visible = self.scroll.visible_with(selected, height, rows.len());

        for (line, index) in layout::rows(list, visible.clone()) {
            match rows[index] {
                Row::Gap => {}
                Row::Heading(title) => _ = ctx.line(line).skip(1).put(title, theme.label),
                Row::Entry(position, choice) => {
                    let style = if index == selected { theme.title } else { theme.text };
                    ctx.line(line).skip(2).left(
                        usize::from(line.width).saturating_sub(2),
                        &label(choice),
                        style,
                    );
                    ctx.finish_row(line, index == selected, Hit::Row(position));
                }
            }
        }

        let above = count_entries(&rows[..visible.start]);
        let shown = count_entries(&rows[visible]);
        ctx.mark_cut(&(above..above + shown), count_entries(&rows));
    }

    fn draw_preview(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let Some(choice) = self.selected else { return };
        if self.preview.as_ref().is_none_or(|preview| preview.choice != choice) {
            self.preview = Preview::new(choice);
        }
        if let Some(preview) = &self.preview {
            preview.draw(ctx, area);
        }
    }

    fn draw_keys(&self, ctx: &mut RenderContext<'_>, line: Rect) {
        if let Some(choice) = self.choice() {
            let text = format!("Starting {}{}", choice.name(), ctx.glyphs.set.choose("…", "..."));
            let style = ctx.theme.busy;
            ctx.line(line).skip(1).put(&text, style);
        } else if self.is_searching {
            footer::input(ctx, line, "/", &self.search, self.mode());
        } else {
            let offer =
                if ctx.ui.switching == Switching::BeforeFirstRun { WITHOUT_RUN } else { OVER_RUN };
            footer::offered_keys(ctx, line, self.mode(), None, offer);
        }
    }
}

fn count_entries(rows: &[Row]) -> usize {
    rows.iter().filter(|row| matches!(row, Row::Entry(..))).count()
}

fn label(choice: Choice) -> String {
    let title = choice.title().unwrap_or_default();
    match choice {
        Choice::Preset(_) => title.to_owned(),
        Choice::Lesson(number) => format!("{number} {title}"),
    }
}
