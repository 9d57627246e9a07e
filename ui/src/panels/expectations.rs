//! The expectations of the scenario, with the measured values.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::state::RenderContext;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Verdict;

/// The width of the column for an expectation's verdict.
const VERDICT: usize = 11;

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, scroll: &mut Scroll) {
    let lines = &ctx.snapshot.expectations;
    let met = lines.iter().filter(|line| line.verdict == Verdict::Met).count();
    let note = match lines.len() {
        0 => String::new(),
        _ if lines.iter().any(|line| line.verdict == Verdict::Ungraded) => {
            "no verdict after your changes".to_owned()
        }
        all => format!("{met} of {all} met"),
    };
    let inside = ctx.frame(area, "Expectations", &note);
    if lines.is_empty() {
        return ctx.placeholder(inside, "this run has no expectations");
    }
    let inside = ctx.column_titles(inside, lines.len() * 2, "   result  expectation", "");
    let theme = ctx.theme;
    let visible = usize::from(inside.height);
    // Two rows for each if all fit: the expectation, and the measured value.
    let rows = if visible >= lines.len() * 2 { 2 } else { 1 };
    let visible = scroll.visible(visible / rows, lines.len());
    ctx.mark_cut(&visible, lines.len());
    for (position, line) in lines[visible].iter().enumerate() {
        let (symbol, word, style) = match line.verdict {
            Verdict::Pending => (ctx.glyphs.starting, "pending", theme.busy),
            Verdict::Met => (ctx.glyphs.ok, "met", theme.ok),
            Verdict::Missed => (ctx.glyphs.down, "missed", theme.bad),
            Verdict::Ungraded => (ctx.glyphs.notice, "not met", theme.label),
        };
        let mut writer = ctx.line(layout::row(inside, position * rows));
        writer.skip(1).left(VERDICT - 1, &format!("{symbol} {word}"), style);
        if rows == 1 {
            let measured = width(&line.measured).min(writer.room() / 2);
            let room = writer.room().saturating_sub(if measured > 0 { measured + 3 } else { 0 });
            writer.left(width(&line.text).min(room), &line.text, theme.text);
            if measured > 0 {
                writer.skip(2).put(&line.measured, theme.label);
            }
            continue;
        }
        let second_row = layout::row(inside, position * rows + 1);
        let wrapped = wrap(&line.text, writer.room());
        writer.put(wrapped[0], theme.text);
        let mut writer = ctx.line(second_row);
        writer.skip(VERDICT);
        if let Some(rest) = wrapped.get(1) {
            writer.put(rest, theme.text).skip(2);
        }
        if !line.measured.is_empty() {
            writer.put("measured: ", theme.label).put(&line.measured, theme.title);
        }
    }
}
