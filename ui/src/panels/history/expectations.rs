//! The expectations of the scenario, with the measured values.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::state::RenderContext;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{ExpectationLine, StepProgress, Verdict};
use rumormill_scenario::values::format;
use std::time::Duration;

/// The width of the column for an expectation's verdict.
const VERDICT: usize = 11;
/// The width of that column if it may show the time that a step has left.
const STEP: usize = 16;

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

    let has_steps = lines.iter().any(|line| line.step.is_some());
    let column = if has_steps { STEP } else { VERDICT };
    let titles = format!("{:column$}expectation", "   result");
    let list = ctx.column_titles(inside, lines.len() * 2, &titles, "");
    let room = usize::from(list.height);
    // If all expectations still fit that way, each gets a second row for its measured value.
    let rows_each = if room >= lines.len() * 2 { 2 } else { 1 };
    let visible = scroll.visible(room / rows_each, lines.len());
    ctx.mark_cut(&visible, lines.len());

    for (position, line) in lines[visible].iter().enumerate() {
        let (symbol, word, style) = status(ctx, line);
        // A step measures nothing while it waits.
        let value = if line.step == Some(StepProgress::Waiting) { "" } else { &line.measured };
        let mut writer = ctx.line(layout::row(list, position * rows_each));
        writer.skip(1).left(column - 1, &format!("{symbol} {word}"), style);

        if rows_each == 1 {
            // The measured value gets up to half of the row, and the expectation the rest.
            let measured = width(value).min(writer.room() / 2);
            let room = writer.room().saturating_sub(if measured > 0 { measured + 3 } else { 0 });
            writer.left(width(&line.text).min(room), &line.text, theme.text);
            if measured > 0 {
                writer.skip(2).put(value, theme.label);
            }
            continue;
        }

        let wrapped = wrap(&line.text, writer.room());
        writer.put(wrapped[0], theme.text);

        let mut second_row = ctx.line(layout::row(list, position * rows_each + 1));
        second_row.skip(column);
        if let Some(rest) = wrapped.get(1) {
            second_row.put(rest, theme.text).skip(2);
        }
        if !value.is_empty() {
            second_row.put("measured: ", theme.label).put(value, theme.title);
        }
    }
}

/// Returns the symbol, the words and the style for the state of an expectation.
fn status(ctx: &RenderContext<'_>, line: &ExpectationLine) -> (&'static str, String, Style) {
    let (glyphs, theme) = (ctx.glyphs, ctx.theme);
    let (symbol, word, style) = match (line.verdict, line.step) {
        (Verdict::Pending, Some(StepProgress::Running { until })) => {
            return (glyphs.starting, time_left(until, ctx.snapshot.clock.elapsed), theme.busy);
        }
        (Verdict::Pending, Some(StepProgress::Waiting)) => (glyphs.notice, "waiting", theme.label),
        (Verdict::Pending, None) => (glyphs.starting, "pending", theme.busy),
        (Verdict::Met, _) => (glyphs.ok, "met", theme.ok),
        (Verdict::Missed, _) => (glyphs.down, "missed", theme.bad),
        (Verdict::Ungraded, _) => (glyphs.notice, "not met", theme.label),
    };
    (symbol, word.to_owned(), style)
}

/// Says how long the window of a step stays open. It's rounded up, so that it ends with `1s left`.
fn time_left(until: Option<Duration>, now: Duration) -> String {
    match until.and_then(|until| until.checked_sub(now)) {
        Some(left) => {
            let seconds = Duration::from_secs(left.as_millis().div_ceil(1_000) as u64);
            format!("{} left", format::duration(seconds))
        }
        None => "running".to_owned(),
    }
}
