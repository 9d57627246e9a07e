//! The last half hour of a watched node, as a strip whose height and color show the worst that
//! happened.

use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Severity, TrackRecord};
use std::time::Duration;

pub(super) const TITLE: &str = "last 30 minutes";
/// The maximum width of a node's history strip: one column for every 30 seconds.
pub(super) const MAX_COLUMNS: usize = 60;

/// The state of a node during the period that one column of its history strip covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Period {
    Unknown,
    /// The node was down during the period because it had been asked to stop.
    Stopped,
    /// The node was observed during the period. Holds the severity of its worst problem, if it had
    /// any.
    Known(Option<Severity>),
}

/// Divides a node's history into a period for each column, oldest first. All but the last end at
/// fixed times, so that a trouble keeps its width while it moves to the left.
fn periods(record: &TrackRecord, now: Duration, columns: u32) -> impl Iterator<Item = Period> {
    let step = TrackRecord::LENGTH.as_secs().div_ceil(columns.max(1).into());
    (0..u64::from(columns)).rev().map(move |back| {
        let first = (now.as_secs() / step).saturating_sub(back) * step;
        let [from, until] = [first, first.saturating_add(step)].map(Duration::from_secs);
        let troubles =
            record.troubles.iter().filter(|trouble| trouble.from < until && trouble.until >= from);
        let worst = troubles
            .clone()
            .filter(|trouble| !trouble.is_planned)
            .map(|trouble| trouble.severity)
            .max();
        if worst.is_none() && troubles.count() > 0 {
            Period::Stopped
        } else if worst.is_none() && until <= record.since {
            Period::Unknown
        } else {
            Period::Known(worst)
        }
    })
}

fn symbol(ctx: &RenderContext<'_>, period: Period) -> (&'static str, Style) {
    let theme = ctx.theme;
    let [unknown, well, notice, warning, critical] =
        ctx.glyphs.set.choose(["·", "▁", "▃", "▅", "▇"], [".", "_", "-", "!", "#"]);
    match period {
        Period::Unknown => (unknown, theme.border),
        Period::Stopped => (unknown, theme.label),
        Period::Known(None) => (well, theme.ok),
        Period::Known(Some(Severity::Notice)) => (notice, theme.busy),
        Period::Known(Some(Severity::Warning)) => (warning, theme.warn),
        Period::Known(Some(Severity::Critical)) => (critical, theme.bad),
    }
}

/// Draws the title of the history strips, and as much of their legend as fits.
pub(super) fn header(ctx: &mut RenderContext<'_>, row: Rect) {
    let words = [
        (Severity::Critical, "down"),
        (Severity::Warning, "trouble"),
        (Severity::Notice, "download"),
    ];
    let legend = words.map(|(severity, word)| (symbol(ctx, Period::Known(Some(severity))), word));
    let label = ctx.theme.label;
    let mut writer = ctx.line(row);
    writer.put(TITLE, label);
    for ((symbol, style), word) in legend {
        if writer.room() >= word.len() + 4 {
            writer.skip(2).put(symbol, style).skip(1).put(word, label);
        }
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, row: Rect, record: &TrackRecord) {
    let symbols: Vec<_> = periods(record, ctx.snapshot.clock.elapsed, row.width.into())
        .map(|period| symbol(ctx, period))
        .collect();
    let mut writer = ctx.line(row);
    for (symbol, style) in symbols {
        writer.put(symbol, style);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::Trouble;

    #[test]
    fn column_shows_the_worst_of_its_time() {
        let minutes = |count: u64| Duration::from_secs(count * 60);
        let trouble = |from, until, severity| Trouble {
            from: minutes(from),
            until: minutes(until),
            severity,
            is_planned: false,
        };
        let troubles =
            vec![trouble(16, 21, Severity::Warning), trouble(22, 22, Severity::Critical)];
        let record = TrackRecord { since: minutes(12), troubles, ..TrackRecord::default() };
        let unknown = Period::Unknown;
        let [well, warning, critical] =
            [None, Some(Severity::Warning), Some(Severity::Critical)].map(Period::Known);
        assert_eq!(
            periods(&record, minutes(29), 6).collect::<Vec<_>>(),
            [unknown, unknown, well, warning, critical, well]
        );
    }
}
