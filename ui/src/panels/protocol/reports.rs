//! What custom protocols have reported or printed.

use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::list::Cursor;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::SequenceRow;

fn key(report: &&SequenceRow) -> u64 {
    report.number
}

/// Returns all reports of custom protocols, newest first.
fn all(ui: &UiState) -> Vec<&SequenceRow> {
    ui.snapshot
        .sequence
        .iter()
        .flat_map(|sequence| sequence.reports.iter().rev())
        .map(|report| &**report)
        .collect()
}

#[derive(Clone, Default)]
pub(crate) struct Reports(Cursor<u64>);

impl Reports {
    pub(crate) fn selected<'a>(&self, ui: &'a UiState) -> Option<&'a SequenceRow> {
        let reports = all(ui);
        reports.get(self.0.position(&reports, key)).copied()
    }

    pub(crate) fn select(&mut self, position: usize, ui: &UiState) {
        self.0.select(position, &all(ui), key);
    }

    pub(crate) fn step(&mut self, by: isize, ui: &UiState) {
        self.0.step(by, &all(ui), key);
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let reports = all(ctx.ui);
        let inside = ctx.frame(area, "Reports", "");
        if reports.is_empty() {
            return ctx.placeholder(inside, "the protocol has made none");
        }
        let (selected, visible) = self.0.visible(inside.height.into(), &reports, key);
        ctx.mark_cut(&visible, reports.len());
        let time = ctx.time_columns();
        let names = ctx.snapshot.nodes.iter().map(|node| width(&node.name)).max().unwrap_or(0);
        for (at, position) in layout::rows(inside, visible) {
            let when = ctx.ui.time(reports[position].at);
            let entry = &reports[position].entry;
            let (name, style) = ctx.name(entry.nodes().next().map_or("", String::as_str));
            let mut writer = ctx.line(layout::inset(at));
            writer
                .right(time, &when, theme.label)
                .skip(2)
                .left(names + 1, name, style)
                .put(&entry.label().0, theme.text);
            ctx.finish_row(at, ctx.active && position == selected, Hit::Row(position));
        }
    }
}
