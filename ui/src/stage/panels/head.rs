//! What is above the panels of a stage: the title with the steps of the story, and the note.

use crate::canvas::layout;
use crate::canvas::line_writer::{width, wrap};
use crate::keys::Action;
use crate::panels::frame::header;
use crate::state::pacing::{Approach, Pacing};
use crate::state::{Hit, RenderContext, Switching};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::{Sequel, Stage};
use rumormill_scenario::values::format;

/// Columns between the parts of the title line.
const GAP: usize = 3;
/// The most steps for which the title line shows a row of progress dots. A longer story shows only
/// the step's number.
const MAX_DOTS: u32 = 12;
/// The width in columns from which the title line shows a row of progress dots.
const ROOM_FOR_DOTS: u16 = 90;
/// The length of a long slide note, in columns, for which room is always reserved. The panels keep
/// still as long as notes are no longer.
const USUAL_NOTE: usize = 180;
/// The minimum height of a slide's note in rows: one for its time, and one for its button.
const MIN_ROWS: usize = 2;
/// The screen height in rows from which a slide's note gets a margin.
const ROOM_FOR_MARGIN: u16 = 36;
/// The number of columns to the left of a slide's note, for its colored bar.
const BAR: u16 = 3;
/// The number of columns to the right of a slide's note, for its button or its time.
const CORNER: u16 = 12;

/// Draws the title line: the run's title on the left, and the story's progress and the clock on the
/// right.
pub(crate) fn title(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, pacing: Pacing) {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;

    let mut clock = header::clock(ctx, pacing.is_frozen, pacing.age);
    if stage.comparison.is_some() {
        // A comparison has no clock, because it is about two runs that have ended.
        clock.clear();
    } else if pacing.is_autoplaying {
        clock.insert(0, ("autoplay".to_owned(), theme.accent));
    }

    let progress = progress_text(stage);
    let progress_style = if stage.is_off_script { theme.warn } else { theme.label };
    let (done, open) = progress_dots(ctx, stage, area.width);

    let clock_width: usize = clock.iter().map(|(text, _)| width(text) + GAP).sum();
    let right_width = width(&progress) + width(&done) + width(&open) + clock_width;

    let mut writer = ctx.line(layout::inset(area));
    let title_width = width(&snapshot.title).min(writer.room().saturating_sub(right_width + 1));
    writer.left(title_width, &snapshot.title, theme.title);

    let nodes = format::plural(snapshot.nodes.len() as u64, "node", "nodes");
    if writer.room() >= right_width + width(&nodes) + 2 * GAP {
        writer.skip(2).put(&nodes, theme.label);
    }

    writer
        .end_at(right_width)
        .put(&progress, progress_style)
        .put(&done, theme.accent)
        .put(&open, theme.border);
    for (text, style) in &clock {
        writer.skip(GAP).put(text, *style);
    }
}

/// Returns the words for how far the story has come, such as "step 2 of 5".
fn progress_text(stage: &Stage) -> String {
    let (step, steps) = stage.steps;
    match step {
        _ if stage.is_off_script => "off script".to_owned(),
        0 => String::new(),
        _ if stage.end.is_some() => "the end".to_owned(),
        _ => format!("step {step} of {steps}"),
    }
}

/// Returns the progress dots for the steps that are done, with a gap before them, and those for the
/// remaining steps. Both are empty if the title line shows no dots.
fn progress_dots(ctx: &RenderContext<'_>, stage: &Stage, columns: u16) -> (String, String) {
    let (step, steps) = stage.steps;
    if steps > MAX_DOTS || columns < ROOM_FOR_DOTS || stage.is_off_script {
        return (String::new(), String::new());
    }

    let [done, open] = ctx.glyphs.set.choose(["●", "○"], ["*", "."]);
    let done = done.repeat(step.min(steps) as usize);
    let open = open.repeat(steps.saturating_sub(step) as usize);
    (format!("  {done}"), open)
}

/// The layout of the card that shows a slide's note.
#[derive(Debug)]
struct NoteLayout<'a> {
    /// The whole area of the note's card, including its background.
    card: Rect,
    text: Rect,
    lines: Vec<&'a str>,
    /// The row at the upper right of a slide's note, for the note's timestamp.
    time: Rect,
    /// The row at the lower right of a slide's note, for the button that advances the story.
    corner: Rect,
    /// The area below the note, which is left for the panels.
    rest: Rect,
}

impl<'a> NoteLayout<'a> {
    /// Lays out a slide's note at the top of an area. `margin` is the number of empty rows on each
    /// side of the card, and inside it.
    fn new(note: &'a str, area: Rect, margin: u16) -> Self {
        let columns = usize::from(area.width.saturating_sub(2 + BAR + CORNER)).max(1);
        let reserved = USUAL_NOTE.div_ceil(columns).max(MIN_ROWS);
        let most = usize::from(area.height / 3);
        let mut lines = sentences(note, columns, reserved).unwrap_or_else(|| wrap(note, columns));
        lines.truncate(most);

        let rows = lines.len().max(reserved).min(most) as u16;
        let (whole, rest) = layout::top(area, rows + 4 * margin);
        let (_, below_margin) = layout::top(whole, margin);
        let card = layout::inset(layout::top(below_margin, rows + 2 * margin).0);

        let (_, below_padding) = layout::top(card, margin);
        let (content, _) = layout::top(below_padding, rows);
        let (_, inside) = layout::left(content, BAR);
        let (text, side) = layout::left(inside, inside.width.saturating_sub(CORNER));
        Self {
            card,
            text,
            lines,
            time: layout::top(side, 1).0,
            corner: layout::bottom(side, 1).1,
            rest,
        }
    }
}

/// Draws the latest note of the story at the top of an area, with the key that advances it, and
/// returns the area below.
pub(crate) fn note(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, pacing: Pacing) -> Rect {
    let theme = ctx.theme;
    let snapshot = ctx.snapshot;
    let text = snapshot.note().map_or_else(|| stage.first_words(&snapshot.about), |(_, note)| note);
    let place = NoteLayout::new(text, area, u16::from(ctx.buf.area.height >= ROOM_FOR_MARGIN));

    // A note fades once the story moves on to the next step, unless it gives the reason for leaving
    // the script, which stays true.
    let is_past = pacing.approach.is_some() && !stage.is_off_script;
    let bar_style = match stage.is_off_script {
        true => theme.warn,
        false if is_past => theme.border,
        false => theme.accent,
    };
    let bar = ctx.glyphs.set.choose("▌", "|");
    for row in place.card.rows() {
        ctx.line(row).put(bar, bar_style);
    }

    for (row, line) in place.text.rows().zip(&place.lines) {
        draw_line(ctx, row, line, if is_past { theme.label } else { theme.title });
    }
    if !pacing.is_waiting
        && let Some((at, _)) = snapshot.note()
    {
        // The note gets its time, because the picture has moved on since.
        let time = format!("as of {}", format::minutes(at));
        ctx.line(place.time).right(CORNER.into(), &time, theme.label);
    }
    if theme.has_palette {
        ctx.highlight_row(place.card);
    }

    if let Some(effect) = effect_of_next(stage, pacing) {
        let button = format!(" {} {effect} ", ctx.key_label(Action::NextStep).unwrap_or_default());
        let cells = ctx
            .line(place.corner)
            .end_at(width(&button))
            .area_of(|writer| writer.put(&button, theme.tab));
        ctx.hit(cells, Hit::Action(Action::NextStep));
    }
    place.rest
}

/// Returns the label of the button that advances the story ("next", "resume" or "skip"), or `None`
/// if there is no button.
fn effect_of_next(stage: &Stage, pacing: Pacing) -> Option<&'static str> {
    if stage.comparison.is_some() {
        None
    } else if pacing.is_waiting {
        // No step follows the last one, but the run goes on.
        Some(if stage.end.is_some() { "resume" } else { "next" })
    } else {
        (pacing.approach == Some(Approach::Playing) && !stage.is_over()).then_some("skip")
    }
}

/// Draws a line of a slide's note, and underlines the words that are highlighted in the panels.
fn draw_line(ctx: &mut RenderContext<'_>, row: Rect, line: &str, style: Style) {
    let theme = ctx.theme;
    ctx.line(row).put(line, style);
    for mention in ctx.spotlight.mentions() {
        for start in places_of(&mention.text, line) {
            ctx.line(row)
                .skip(width(&line[..start]))
                .put(&mention.text, theme.accent.bold().underlined());
        }
    }
}

/// Returns the byte offsets at which a line contains `words`, except as part of a longer word or
/// number.
fn places_of(words: &str, line: &str) -> Vec<usize> {
    let mut places = Vec::new();
    for (start, _) in line.match_indices(words) {
        let before = line[..start].rsplit([' ', '(']).next().unwrap_or_default();
        let after = line[start + words.len()..].split([' ', '\'']).next().unwrap_or_default();
        if before.is_empty() && after.chars().all(|character| ".,:;?!)".contains(character)) {
            places.push(start);
        }
    }
    places
}

/// Draws a line that says what comes next: the next step, or the next story. Returns false if there
/// is nothing to say.
pub(crate) fn draw_outlook(
    ctx: &mut RenderContext<'_>,
    line: Rect,
    stage: &Stage,
    pacing: Pacing,
) -> bool {
    let theme = ctx.theme;
    if stage.is_over() {
        return draw_sequel(ctx, line, stage);
    }

    let key = ctx.key_label(Action::NextStep);
    let mut writer = ctx.line(line);
    match (pacing.approach, key) {
        (None, _) => return false,
        (Some(Approach::Skipping), _) => {
            writer.put("Skipping ahead to the next step.", theme.label)
        }
        (Some(Approach::Playing), None) => writer.put("Playing on.", theme.label),
        (Some(Approach::Playing), Some(key)) => writer
            .put("Playing on. Press ", theme.label)
            .put(&key, theme.title)
            .put(" again to skip ahead.", theme.label),
    };
    true
}

/// Draws a line that suggests the next demo or lesson. Returns false if there is none.
fn draw_sequel(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage) -> bool {
    let Some(sequel) = &stage.sequel else { return false };
    let theme = ctx.theme;
    let label = if matches!(sequel, Sequel::Demo(_)) { "Next demo: " } else { "Next lesson: " };
    let picker_key =
        if ctx.ui.switching == Switching::Allowed { ctx.key_label(Action::Presets) } else { None };

    let mut writer = ctx.line(area);
    writer.put(label, theme.text);
    match sequel.choice().zip(picker_key) {
        Some((choice, key)) => {
            writer
                .put(&choice.name(), theme.accent.bold())
                .put(". Press ", theme.text)
                .put(&key, theme.title);
            writer.put(" to start it, or to pick another.", theme.text);
        }
        None => _ = writer.put(&sequel.command(), theme.accent.bold()),
    }
    if let Some(summary) = sequel.summary()
        && GAP + width(summary) <= writer.room()
    {
        writer.skip(GAP).put(summary, theme.label);
    }
    true
}

/// Wraps a text only between its sentences, which reads best. Returns `None` if that doesn't fit
/// into `most` lines.
fn sentences(mut text: &str, columns: usize, most: usize) -> Option<Vec<&str>> {
    let mut lines = Vec::new();
    while width(text) > columns {
        let ends = text
            .match_indices(' ')
            .map(|(at, _)| at)
            .filter(|at| text[..*at].ends_with(['.', '?', '!']));
        let (line, rest) =
            text.split_at(ends.take_while(|at| width(&text[..*at]) <= columns).last()?);
        lines.push(line);
        text = rest.trim_start();
    }
    lines.push(text);
    (lines.len() <= most).then_some(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: Rect = Rect::new(0, 1, 80, 21);

    #[test]
    fn panels_and_button_stay_in_place_for_any_usual_note() {
        let long = "word ".repeat(USUAL_NOTE / 5);
        let [empty, full] = ["", &long].map(|note| NoteLayout::new(note, PAGE, 0));
        assert_eq!((empty.rest, empty.corner), (full.rest, full.corner));
        assert_eq!(full.rest, Rect::new(0, 4, 80, 18));
        assert!(!full.text.intersects(full.corner));
    }

    #[test]
    fn longer_note_takes_at_most_a_third() {
        let note = "word ".repeat(200);
        assert_eq!(NoteLayout::new(&note, PAGE, 0).rest.height, 14);
    }

    #[test]
    fn lines_break_between_sentences_if_they_can() {
        let note = "This is the first sentence, which is fairly long. And this is the second one.";
        assert_eq!(NoteLayout::new(note, PAGE, 0).lines[1], "And this is the second one.");
    }

    #[test]
    fn only_whole_words_of_a_note_are_underlined() {
        assert_eq!(places_of("n1", "n12 and n1's peer (n1)."), [8, 19]);
        assert_eq!(places_of("2", "12, 2.50 or 2,000, and 2."), [23]);
    }
}
