//! The size of the cards, and their places.

use super::card::Detail;
use ratatui::layout::Rect;

/// Columns of the text behind a branch.
pub(super) const CAPTION: u16 = 13;
/// The fewest rows of a card: its outline, and one text.
pub(super) const MIN_ROWS: u16 = 3;
/// Widths of the panel below which cards are narrower still, which is a phone; below which gaps are abbreviated; and from which the lines
/// between cards are longer.
const PHONE: u16 = 75;
const NARROW: u16 = 90;
const WIDE: u16 = 120;

/// The horizontal measures, which decide how many cards fit.
#[derive(Clone, Copy, Debug)]
pub(super) struct Spacing {
    pub card: u16,
    /// The line before a card.
    pub joint: u16,
    /// What stands for blocks that are left out.
    pub gap: u16,
    /// Zero if branches have no caption.
    pub caption: u16,
    is_narrow: bool,
}

impl Spacing {
    /// `has_payments` tells whether named nodes may pay each other. The cards are wide before they do, so that they don't jump.
    pub(super) const fn new(detail: Detail, has_payments: bool, width: u16) -> Self {
        let is_narrow = width < NARROW;
        // Each has room for its longest usual text.
        let card = match detail {
            Detail::Hashes => "parent 000a84d17e".len(),
            Detail::Fees => "fees from 0.61".len(),
            Detail::Payments if !has_payments && width >= PHONE => "17 payments".len(),
            _ if is_narrow => "-> mallory".len(),
            Detail::Payments => "mallory > mallory".len(),
            Detail::Work => "work 3.0k".len(),
        };
        Self {
            // With its outline and a margin.
            card: card as u16 + 4,
            joint: if width < WIDE { 1 } else { 3 },
            gap: if is_narrow { "+123 ".len() } else { "123 more ".len() } as u16,
            caption: if matches!(detail, Detail::Payments | Detail::Work) { CAPTION } else { 0 },
            is_narrow,
        }
    }

    pub(super) fn fits(self, cards: usize, gaps: usize, width: u16) -> bool {
        cards * usize::from(self.card + self.joint) + gaps * usize::from(self.gap) <= width.saturating_sub(self.caption).into()
    }

    pub(super) fn more(self, blocks: u64) -> String {
        if self.is_narrow { format!("+{blocks}") } else { format!("{blocks} more") }
    }
}

/// A column for each height that is shown, and a row of cards for each lane.
pub(super) struct Grid<'a> {
    pub area: Rect,
    pub spacing: Spacing,
    /// The rows of a card.
    pub rows: u16,
    pub heights: &'a [u64],
    pub lanes: &'a [usize],
}

impl Grid<'_> {
    /// `None` if the height or the lane has no room. The card may reach beyond the area.
    pub(super) fn card(&self, height: u64, lane: usize) -> Option<Rect> {
        let Spacing { card, joint, gap, .. } = self.spacing;
        let column = self.heights.iter().position(|own| *own == height)?;
        let gaps = self.heights[..=column].windows(2).filter(|pair| pair[1] - pair[0] > 1).count();
        let row = self.lanes.iter().position(|own| *own == lane)?;

        let x = self.area.x + joint + column as u16 * (card + joint) + gaps as u16 * gap;
        Some(Rect::new(x, self.area.y + row as u16 * self.rows, card, self.rows))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cards_leave_room_for_gaps_and_for_the_caption() {
        let spacing = Spacing::new(Detail::Payments, false, 80);
        assert!(spacing.fits(3, 2, 80) && spacing.fits(4, 0, 80) && !spacing.fits(4, 1, 80));

        let grid = Grid { area: Rect::new(0, 10, 80, 8), spacing, rows: 4, heights: &[6, 7, 16], lanes: &[0, 2] };
        assert_eq!(grid.card(7, 0), Some(Rect::new(17, 10, 15, 4)));
        assert_eq!(grid.card(16, 2), Some(Rect::new(38, 14, 15, 4)));
        assert_eq!([grid.card(8, 0), grid.card(7, 1)], [None, None]);
    }
}
