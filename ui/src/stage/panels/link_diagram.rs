//! The messages on a link as a diagram: the latest rows, of which the new ones stand out, and one
//! message explained.

use crate::canvas::layout;
use crate::panels::protocol::sequence::conversation::{
    ConversationDiagram, PURPOSE_ROWS, ROOM_FOR_SIDE, SIDE,
};
use crate::panels::protocol::sequence::frame;
use crate::panels::protocol::sequence::news::{News, is_new};
use crate::state::RenderContext;
use crate::state::observed_link::ObservedLink;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Sequence, SequenceRow, Snapshot};
use std::time::Duration;

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: u32, peer: u32) {
    let Some(link) = ObservedLink::between(ctx.snapshot, node, peer) else {
        let inside = ctx.frame(area, "Messages", "");
        return ctx.placeholder(inside, "they have not met yet");
    };
    let (rows, explanation) = if area.width >= ROOM_FOR_SIDE {
        layout::left(area, area.width - SIDE)
    } else {
        layout::bottom(area, PURPOSE_ROWS)
    };

    // Discovery messages are always shown, because a story may be about them, and the stage has no
    // key to reveal them.
    let mut diagram = ConversationDiagram::with_discovery();
    let since = start_of_step(ctx.snapshot);
    let sequence = diagram.update(ctx.snapshot, &link);
    let note = ctx.snapshot.note().map_or("", |(_, note)| note);
    let explained = sequence.as_ref().and_then(|sequence| explained_row(sequence, since, note));

    diagram.diagram.news = Some(News { since, explained: explained.map(|row| row.number) });
    diagram.draw(ctx, rows, &link);
    diagram.draw_row(ctx, explanation, explained, frame::Part::Fields(&mut Scroll::default()));
}

/// Returns the time at which the run last moved on from a slide's note. What has happened since is
/// new to the audience.
fn start_of_step(snapshot: &Snapshot) -> Duration {
    let mut notes = snapshot.story.iter().rev().filter(|moment| moment.scene.note.is_some());
    notes.nth(snapshot.waits_for_reader().into()).map_or(Duration::ZERO, |moment| moment.at)
}

/// Returns the diagram row to explain: the new message whose kind the slide's note mentions first,
/// or else the latest message.
fn explained_row<'a>(
    sequence: &'a Sequence,
    since: Duration,
    note: &str,
) -> Option<&'a SequenceRow> {
    let mut latest = None;
    let mut named: Option<(usize, &SequenceRow)> = None;
    for row in &sequence.rows {
        let Some(message) = row.entry.message() else { continue };
        latest = Some(&**row);
        if is_new(row, since)
            && let Some(position) = note.find(&message.kind)
            && named.is_none_or(|(first, _)| position <= first)
        {
            named = Some((position, row));
        }
    }
    named.map(|(_, row)| row).or(latest)
}
