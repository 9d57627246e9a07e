//! Collapses consecutive uneventful blocks into one row of a single node's message list.

use super::feed;
use crate::state::{RelayKey, RenderContext, UiState, relay_key};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{BlockPlace, RelayKind, RelayTrace};
use std::cmp::Reverse;

/// Why a block can be collapsed with its neighbors into one row. All blocks in such a row have the
/// same reason.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reason {
    Empty,
    /// The block is older than the snapshot's chain, so its contents are unknown.
    Forgotten,
}

impl Reason {
    fn of(ui: &UiState, relay: &RelayTrace) -> Option<Self> {
        // Never collapse a block that the user has asked for, because they want to see where it
        // went.
        if relay.kind != RelayKind::Block || ui.changes.tracker.is_yours(relay) {
            return None;
        }

        let chain = &ui.snapshot.chain;
        let Some(block) = chain.iter().rev().find(|block| relay.is_of(block)) else {
            let lowest = chain.iter().map(|block| block.height).min()?;
            return (relay.height? < lowest).then_some(Self::Forgotten);
        };
        let is_known_to_be_empty = block.size > 0 && block.transactions == 0;
        (is_known_to_be_empty && block.place != BlockPlace::Stale).then_some(Self::Empty)
    }
}

/// A row of a single node's message list: one message, or a collapsed run of consecutive blocks.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    /// The row's message, or the newest block if the row stands for several consecutive blocks.
    pub relay: &'a RelayTrace,
    /// The oldest block if the row stands for several consecutive blocks, or `None` if it is a
    /// single message.
    start: Option<&'a RelayTrace>,
}

impl<'a> Row<'a> {
    pub(super) const fn new(relay: &'a RelayTrace) -> Self {
        Self { relay, start: None }
    }

    /// Returns the key that identifies the row across snapshots. A run of blocks grows at its
    /// newest end, so this is the key of its oldest block.
    pub(super) fn key(&self) -> RelayKey {
        relay_key(self.oldest())
    }

    fn oldest(&self) -> &'a RelayTrace {
        self.start.unwrap_or(self.relay)
    }

    pub(super) const fn is_run(&self) -> bool {
        self.start.is_some()
    }

    /// Draws a collapsed run of blocks, as in `blocks 54 to 59, empty`.
    pub(super) fn draw_run(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let [first, last] =
            [self.oldest(), self.relay].map(|block| block.height.unwrap_or_default());
        let remark =
            if Reason::of(ctx.ui, self.relay) == Some(Reason::Empty) { ", empty" } else { "" };

        let rest = feed::draw_start(ctx, area, self.relay, ctx.glyphs.message, true);
        ctx.line(rest)
            .put(&format!("blocks {first} to {last}"), theme.title)
            .put(remark, theme.label);
    }
}

/// Turns messages into list rows, collapsing each run of consecutive uneventful blocks into one.
pub(super) fn fold<'a>(ui: &UiState, newest_first: &[&'a RelayTrace]) -> Vec<Row<'a>> {
    let messages: Vec<_> =
        newest_first.iter().map(|&relay| (relay, Reason::of(ui, relay))).collect();
    let mut rows = Vec::new();
    for alike in messages.chunk_by(|(_, one), (_, other)| one.is_some() && one == other) {
        // Sort by height, because the blocks of a download arrive in any order.
        let mut relays: Vec<&RelayTrace> = alike.iter().map(|(relay, _)| *relay).collect();
        relays.sort_by_key(|relay| Reverse(relay.height));

        for run in relays.chunk_by(|upper, lower| is_just_below(lower, upper)) {
            rows.push(Row { relay: run[0], start: run[1..].last().copied() });
        }
    }
    rows
}

fn is_just_below(lower: &RelayTrace, upper: &RelayTrace) -> bool {
    lower.height.zip(upper.height).is_some_and(|(lower, upper)| upper.checked_sub(lower) == Some(1))
}
