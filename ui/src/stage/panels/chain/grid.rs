//! The size of the cards, and their places.

use super::card::Detail;
use super::viewport::gaps;
use ratatui::layout::Rect;

/// The minimum height of a block's card in rows: its outline, and one line of text.
pub(super) const MIN_ROWS: u16 = 3;
/// The maximum height of a block's card in rows. A larger card would be mostly empty.
const MAX_ROWS: u16 = 12;
const MAX_COLUMNS: u16 = 26;
/// The panel width in columns below which the screen counts as a phone, and cards are narrowest.
const PHONE: u16 = 75;
/// The panel width in columns below which the placeholders for omitted blocks are abbreviated.
const NARROW: u16 = 90;
/// The panel width in columns from which the lines between cards are longer.
const WIDE: u16 = 120;

/// The horizontal layout of the chain panel, in columns, which decides how many cards fit.
#[derive(Clone, Copy, Debug)]
pub(super) struct Spacing {
    pub card: u16,
    /// The width in columns of the connecting line before a block's card.
    pub joint: u16,
    /// The width in columns of the placeholder for blocks that are left out.
    pub gap: u16,
    /// The width in columns of the caption after a branch, with a margin, or zero if branches have
    /// none.
    pub caption: u16,
    width: u16,
}

impl Spacing {
    /// Computes the column widths for a chain panel of this width. `has_payments` says whether
    /// named nodes may pay each other. If so, the cards are wide even before the first payment, so
    /// that the layout doesn't jump.
    pub(super) const fn new(detail: Detail, has_payments: bool, width: u16) -> Self {
        // A card has room for its longest usual text.
        let card = match detail {
            Detail::Hashes => "parent 000a84d17e".len(),
            Detail::Fees => "alice: fee 0.61".len(),
            Detail::Work => "work 3.0k".len(),
            Detail::Payments if !has_payments && width >= PHONE => "17 payments".len(),
            Detail::Payments if width < NARROW => "-> mallory".len(),
            Detail::Payments => "mallory > mallory".len(),
        };
        let caption = match detail {
            Detail::Hashes | Detail::Fees => 0,
            Detail::Payments if width >= PHONE => " 2 confirmations".len(),
            Detail::Payments | Detail::Work => " B: 100 nodes".len(),
        };
        Self {
            // The outline and the margins add four columns.
            card: card as u16 + 4,
            joint: if width < WIDE { 1 } else { 3 },
            gap: if width < NARROW { "+123 ".len() } else { "123 more ".len() } as u16,
            caption: caption as u16,
            width,
        }
    }

    /// Returns the number of columns that are left for the cards and their connecting lines.
    fn room(self, gaps: usize) -> usize {
        usize::from(self.width.saturating_sub(self.caption))
            .saturating_sub(gaps * usize::from(self.gap))
    }

    pub(super) fn fits(self, cards: usize, gaps: usize) -> bool {
        cards * usize::from(self.card + self.joint) <= self.room(gaps)
    }

    /// Widens the cards until a full row of them fills the panel.
    fn stretched(self, gaps: usize) -> Self {
        let room = self.room(gaps) as u16;
        let cards = (room / (self.card + self.joint)).max(1);
        Self {
            card: (room / cards).saturating_sub(self.joint).clamp(self.card, MAX_COLUMNS),
            ..self
        }
    }

    pub(super) fn more(self, blocks: u64) -> String {
        if self.width < NARROW { format!("+{blocks}") } else { format!("{blocks} more") }
    }
}

/// The grid of block cards, with a column for each height that is shown, and a row for each
/// branch's lane.
pub(super) struct Grid<'a> {
    pub area: Rect,
    pub spacing: Spacing,
    /// The height of each card, in rows.
    card_rows: u16,
    heights: &'a [u64],
    lanes: &'a [usize],
}

impl<'a> Grid<'a> {
    /// Lays out a grid of cards for these heights and lanes. The cards grow to fill the area.
    pub(super) fn new(
        area: Rect,
        spacing: Spacing,
        heights: &'a [u64],
        lanes: &'a [usize],
    ) -> Self {
        let count = lanes.len().max(1) as u16;
        let rows = (area.height / count).min(MAX_ROWS);
        let margin = (area.height - rows * count) / 2;
        let area = Rect { y: area.y + margin, height: area.height - margin, ..area };
        Self { area, spacing: spacing.stretched(gaps(heights)), card_rows: rows, heights, lanes }
    }

    /// Returns the screen row at which the cards of a lane begin, or `None` if the lane isn't
    /// shown.
    pub(super) fn top(&self, lane: usize) -> Option<u16> {
        let row = self.lanes.iter().position(|own| *own == lane)?;
        Some(self.area.y + row as u16 * self.card_rows)
    }

    /// Returns the area of the card at a block height and lane, or `None` if either isn't shown.
    /// The card may reach beyond the panel.
    pub(super) fn card(&self, height: u64, lane: usize) -> Option<Rect> {
        let Spacing { card, joint, gap, .. } = self.spacing;
        let column = self.heights.iter().position(|own| *own == height)?;
        let x = self.area.x
            + joint
            + column as u16 * (card + joint)
            + gaps(&self.heights[..=column]) as u16 * gap;
        Some(Rect::new(x, self.top(lane)?, card, self.card_rows))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cards_fill_the_room_that_gaps_and_the_caption_leave() {
        let spacing = Spacing::new(Detail::Payments, false, 80);
        assert!(spacing.fits(3, 2) && spacing.fits(4, 0) && !spacing.fits(4, 1));

        let area = Rect::new(0, 10, 80, 8);
        let grid = Grid::new(area, spacing, &[6, 7, 16], &[0, 2]);
        assert_eq!(grid.card(7, 0), Some(Rect::new(20, 10, 18, 4)));
        assert_eq!(grid.card(16, 2), Some(Rect::new(44, 14, 18, 4)));
        assert_eq!([grid.card(8, 0), grid.card(7, 1)], [None, None]);
        assert_eq!(Grid::new(area, spacing, &[6], &[0]).card(6, 0), Some(Rect::new(1, 10, 15, 8)));
    }
}
