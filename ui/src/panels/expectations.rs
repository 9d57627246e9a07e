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
    let theme = ctx.theme;
    let lines = &ctx.snapshot.expectations;
    let met = lines.iter().filter(|line| line.verdict == Verdict::Met).count();
    let note = if lines.is_empty() {
        String::new()
    } else if lines.iter().any(|line| line.verdict == Verdict::Ungraded) {
        "no verdict after your changes".to_owned()
    } else {
        format!("{met} of {} met", lines.len())
    };
    let inside = ctx.frame(area, "Expectations", &note);
    if lines.is_empty() {
        return ctx.placeholder(inside, "this run has no expectations");
    }

    let list = ctx.column_titles(inside, lines.len() * 2, "   result  expectation", "");
    let room = usize::from(list.height);
    // If all expectations still fit that way, each gets a second row for its measured value.
    let rows_each = if room >= lines.len() * 2 { 2 } else { 1 };
    let visible = scroll.visible(room / rows_each, lines.len());
    ctx.mark_cut(&visible, lines.len());

    for (position, line) in lines[visible].iter().enumerate() {
        let (symbol, word, style) = match line.verdict {
            Verdict::Pending => (ctx.glyphs.starting, "pending", theme.busy),
            Verdict::Met => (ctx.glyphs.ok, "met", theme.ok),
            Verdict::Missed => (ctx.glyphs.down, "missed", theme.bad),
            Verdict::Ungraded => (ctx.glyphs.notice, "not met", theme.label),
        };
        let mut writer = ctx.line(layout::row(list, position * rows_each));
        writer.skip(1).left(VERDICT - 1, &format!("{symbol} {word}"), style);

        if rows_each == 1 {
            // The measured value gets up to half of the row, and the expectation the rest.
            let measured = width(&line.measured).min(writer.room() / 2);
            let room = writer.room().saturating_sub(if measured > 0 { measured + 3 } else { 0 });
            writer.left(width(&line.text).min(room), &line.text, theme.text);
            if measured > 0 {
                writer.skip(2).put(&line.measured, theme.label);
            }
            continue;
        }

        let wrapped = wrap(&line.text, writer.room());
        writer.put(wrapped[0], theme.text);

        let mut second_row = ctx.line(layout::row(list, position * rows_each + 1));
        second_row.skip(VERDICT);
        if let Some(rest) = wrapped.get(1) {
            second_row.put(rest, theme.text).skip(2);
        }
        if !line.measured.is_empty() {
            second_row.put("measured: ", theme.label).put(&line.measured, theme.title);
        }
    }
}
