//! Lists the reorgs that no journal has: all of an experiment, and otherwise those of one block.
//!
//! Two miners often find a block at the same time, so reorgs of one block are routine, and are
//! folded like other repeats. A deeper one keeps its row, which opens its branches.

use super::sentences::repeats;
use crate::state::limits::REPEAT_GAP;
use crate::state::model::{EventKind, ObservedReorg, RecentEvent, Severity};
use crate::state::wording::WordingContext;
use crate::values::format::plural;
use std::sync::Arc;

/// Returns the events for the reorgs that no journal has, oldest first. `reorgs` must be newest
/// first. If `only` is set, the reorgs of other nodes are left out.
pub(super) fn events(
    context: WordingContext<'_>,
    reorgs: &[Arc<ObservedReorg>],
    only: Option<u32>,
) -> Vec<Arc<RecentEvent>> {
    let own =
        reorgs.iter().rev().filter(|reorg| only.is_none_or(|node| reorg.nodes.contains(&node)));
    let (deep, shallow): (Vec<_>, Vec<_>) = own.partition(|reorg| reorg.deepest > 1);

    let mut events = Vec::new();
    for series in
        shallow.chunk_by(|earlier, later| later.at.0.saturating_sub(earlier.at.0) < REPEAT_GAP)
    {
        events.extend(event(context, series, only));
    }
    if !context.fold.has_journals() {
        events.extend(deep.chunks(1).filter_map(|reorg| event(context, reorg, only)));
    }
    events
}

fn event(
    context: WordingContext<'_>,
    series: &[&Arc<ObservedReorg>],
    only: Option<u32>,
) -> Option<Arc<RecentEvent>> {
    let WordingContext { fold, viewpoint } = context;
    let is_single = viewpoint.is_single();
    let last = *series.last()?;
    let since = fold.start() + series.first()?.at.0;
    // A sentence about several nodes is only true once the last one has switched.
    let (first_switch, last_switch) = last.at;
    let at = if only.is_some() { first_switch } else { last_switch };
    let time = fold.start() + at;

    let up_to = if last.nodes.len() > 1 && last.deepest > 1 { "up to " } else { "" };
    let dropped = format!("dropped {up_to}{} in a reorg", plural(last.deepest, "block", "blocks"));
    let text = match repeats(series.len() as u64, since, time) {
        None if is_single => dropped,
        None => format!("{} {dropped}", last.who(|node| fold.names.node(node))),
        Some(repeats) if is_single => format!("{dropped} ({repeats})"),
        Some(repeats) => format!("some nodes {dropped} ({repeats})"),
    };

    Some(Arc::new(RecentEvent {
        kind: EventKind::Reorg,
        at,
        time,
        since,
        severity: (last.deepest > 1).then_some(Severity::Warning),
        nodes: series.iter().flat_map(|reorg| &reorg.nodes).copied().collect(),
        text,
        reorg: Some(Arc::clone(last)),
        reporter: only.or_else(|| last.nodes.first().copied()),
    }))
}
