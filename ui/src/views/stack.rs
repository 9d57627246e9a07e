//! The arrangement that the first views of a node and of a cluster have on small screens.

use crate::canvas::layout::{self, Size};
use crate::panels::chain::cards;
use crate::state::RenderContext;
use ratatui::layout::Rect;

/// The height of the smallest list or chart that is worth drawing, including its title.
const MIN_PANEL: u16 = 3;

/// The areas of the panels on a small screen, from top to bottom. The events are beside the
/// bandwidth.
pub(super) struct Stack {
    pub top: Rect,
    pub relays: Rect,
    pub events: Rect,
    pub bandwidth: Rect,
    pub chain: Rect,
}

impl Stack {
    /// Lays out a page whose top panel gets up to `top_rows` rows. The chain panel is dropped if
    /// the top panel needs the room, but the lists and the chart keep their minimum sizes.
    pub(super) fn new(ctx: &RenderContext<'_>, page: Rect, top_rows: u16) -> Self {
        let top_rows = top_rows.min(page.height.saturating_sub(2 * MIN_PANEL)).max(MIN_PANEL + 1);
        let (top, rest) = layout::top(page, top_rows);
        let cards = cards::height(ctx, page);
        let has_cards = rest.height >= cards + 2 * MIN_PANEL;
        let (rest, chain) = layout::bottom(rest, if has_cards { cards } else { 0 });

        let lower = if rest.height >= 2 * MIN_PANEL {
            (rest.height / 2).min(MIN_PANEL + page.height / 8)
        } else {
            0
        };
        let (relays, lower) = layout::bottom(rest, lower);
        let (events, bandwidth) = beside(lower, layout::share(lower.width, 56));
        Self { top, relays, events, bandwidth, chain }
    }

    /// Removes the chain panel, and gives its rows to the list of relayed messages.
    pub(super) fn give_chain_to_relays(&mut self) {
        let rows = std::mem::take(&mut self.chain.height);
        self.relays.height += rows;
        self.events.y += rows;
        self.bandwidth.y += rows;
    }
}

/// Splits an area for two panels side by side, the left one `columns` wide. They have frames on a
/// large screen, and a gap between them otherwise.
pub(super) fn side_by_side(size: Size, area: Rect, columns: u16) -> (Rect, Rect) {
    if size == Size::Full { layout::left(area, columns) } else { beside(area, columns) }
}

/// Splits an area for two frameless panels side by side: the left `columns`, and the rest after a
/// gap.
pub(super) fn beside(area: Rect, columns: u16) -> (Rect, Rect) {
    let (left, rest) = layout::left(area, columns);
    (left, layout::left(rest, 1).1)
}
