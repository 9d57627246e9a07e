//! Places the figures of a panel, and chooses the size of their digits.

use super::Content;
use crate::canvas::layout;
use crate::stage::panels::bars;
use crate::stage::panels::digits::DigitSize;
use ratatui::layout::Rect;

/// The minimum width in columns of a metric that stands beside others.
const COLUMN: u16 = 24;
/// The number of columns between two metrics that stand beside each other.
const GUTTER: u16 = 2;

/// How much a metric matters on its slide, which decides the size of its digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rank {
    /// The metric is the main point of the slide, and gets the largest digits.
    Lead,
    /// The metric is only context, and gets smaller digits than the main one.
    Background,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cell {
    /// The area of one metric in the panel, including its label.
    pub area: Rect,
    pub size: DigitSize,
}

/// A metric's content, with the digit size that is being tried for it.
#[derive(Clone, Copy)]
struct Scaled<'a> {
    content: &'a Content,
    size: DigitSize,
}

impl Scaled<'_> {
    /// Returns the number of rows that the metric needs, including its label.
    fn rows(self) -> u16 {
        1 + match self.content {
            Content::Unknown | Content::Number(..) => self.size.rows(),
            Content::Qualified { .. } | Content::Share(..) => self.size.rows() + 1,
            Content::Bars(bars) => bars.len() as u16,
        }
    }

    fn most_rows(self) -> u16 {
        match self.content {
            Content::Bars(bars) => 1 + bars.len() as u16 * bars::MAX_STEP,
            _ => self.rows(),
        }
    }

    fn fits(self, columns: u16) -> bool {
        match self.content {
            Content::Number(text, _)
            | Content::Qualified { text, .. }
            | Content::Share(text, _) => self.size.columns(text) <= columns.into(),
            Content::Unknown | Content::Bars(_) => true,
        }
    }
}

/// Assigns an area and a digit size to each metric. Prefers the largest digits, up to `largest`,
/// and prefers stacking the metrics to placing them side by side.
pub(super) fn cells(figures: &[(Rank, &Content)], area: Rect, largest: DigitSize) -> Vec<Cell> {
    for lead in DigitSize::LARGEST_FIRST.into_iter().filter(|size| *size <= largest) {
        for background in DigitSize::LARGEST_FIRST
            .into_iter()
            .filter(|size| *size < lead || *size == DigitSize::Text)
        {
            let scaled = scale(figures, lead, background);
            if let Some(cells) = column(&scaled, area, 1).or_else(|| row(&scaled, area)) {
                return cells;
            }
            // The gaps between the metrics are given up only to fit one of the smaller sizes.
            if scaled.iter().all(|figure| figure.size <= DigitSize::Wide)
                && let Some(cells) = column(&scaled, area, 0)
            {
                return cells;
            }
        }
    }
    stack(&scale(figures, DigitSize::Text, DigitSize::Text), area, 0)
}

fn scale<'a>(
    figures: &[(Rank, &'a Content)],
    lead: DigitSize,
    background: DigitSize,
) -> Vec<Scaled<'a>> {
    figures
        .iter()
        .map(|&(rank, content)| Scaled {
            content,
            size: if rank == Rank::Lead { lead } else { background },
        })
        .collect()
}

/// Stacks the metrics with at least `gap` rows between them, or returns `None` if they don't fit.
fn column(figures: &[Scaled<'_>], area: Rect, gap: u16) -> Option<Vec<Cell>> {
    let rows: u16 = figures.iter().map(|figure| figure.rows() + gap).sum();
    let spare = (area.height + gap).checked_sub(rows)?;
    figures.iter().all(|figure| figure.fits(area.width)).then(|| stack(figures, area, spare))
}

/// Stacks the metrics vertically. Metrics with bars take as many of the spare rows as they can use,
/// and the remaining rows become space around the metrics.
fn stack(figures: &[Scaled<'_>], area: Rect, mut spare: u16) -> Vec<Cell> {
    let mut heights = Vec::new();
    for figure in figures {
        let extra = spare.min(figure.most_rows() - figure.rows());
        heights.push(figure.rows() + extra);
        spare -= extra;
    }

    let free = area.height.saturating_sub(heights.iter().sum());
    let count = figures.len().max(1) as u16;
    let gap = free.div_ceil(count);
    let mut rest = layout::top(area, free.saturating_sub(gap * (count - 1)) / 2).1;

    let mut cells = Vec::new();
    for (position, (figure, height)) in figures.iter().zip(&heights).enumerate() {
        let (own, below) = layout::top(rest, *height);
        cells.push(Cell { area: own, size: figure.size });

        let needed_below: u16 = heights[position + 1..].iter().sum();
        rest = layout::top(below, gap.min(below.height.saturating_sub(needed_below))).1;
    }
    cells
}

/// Places the metrics side by side, or returns `None` if they don't fit.
fn row(figures: &[Scaled<'_>], area: Rect) -> Option<Vec<Cell>> {
    let columns = (area.width + GUTTER).checked_div(figures.len() as u16)?.saturating_sub(GUTTER);
    if columns < COLUMN
        || figures.iter().any(|figure| figure.rows() > area.height || !figure.fits(columns))
    {
        return None;
    }

    let height = figures.iter().map(|figure| figure.most_rows()).max()?.min(area.height);
    let centered = layout::top(area, (area.height - height) / 2).1;
    let mut rest = layout::top(centered, height).0;
    let mut cells = Vec::new();
    for figure in figures {
        let (own, right) = layout::left(rest, columns);
        cells.push(Cell { area: own, size: figure.size });
        rest = layout::left(right, GUTTER).1;
    }
    Some(cells)
}

#[cfg(test)]
mod tests {
    use super::*;
    use DigitSize::{Huge, Narrow, Tall, Text, Wide};
    use Rank::{Background, Lead};
    use ratatui::style::Style;

    fn placed(ranks: [Rank; 2], columns: u16, rows: u16, largest: DigitSize) -> Vec<Cell> {
        let [time, count] =
            ["178 ms", "2"].map(|text| Content::Number(text.to_owned(), Style::new()));
        cells(&[(ranks[0], &time), (ranks[1], &count)], Rect::new(0, 0, columns, rows), largest)
    }

    fn sizes(ranks: [Rank; 2], columns: u16, rows: u16) -> Vec<DigitSize> {
        placed(ranks, columns, rows, Huge).iter().map(|cell| cell.size).collect()
    }

    #[test]
    fn digits_grow_with_their_panel() {
        let panels = [(78, 4), (26, 11), (28, 11), (78, 5), (40, 19), (51, 19), (104, 9)];
        let expected = [Text, Narrow, Wide, Wide, Tall, Huge, Huge];
        assert_eq!(
            panels.map(|(columns, rows)| sizes([Lead; 2], columns, rows)),
            expected.map(|size| [size; 2])
        );
    }

    #[test]
    fn point_of_the_note_has_the_largest_digits() {
        assert_eq!(sizes([Background, Lead], 40, 15), [Wide, Huge]);
        assert_eq!(sizes([Background; 2], 120, 30), [Tall; 2]);
        assert_eq!(sizes([Lead, Background], 40, 8), [Wide, Text]);
    }

    #[test]
    fn numbers_are_text_without_unicode() {
        assert!(placed([Lead; 2], 120, 30, Text).iter().all(|cell| cell.size == Text));
    }

    #[test]
    fn figures_stay_apart_and_inside_their_panel() {
        for columns in (0..130).step_by(9) {
            for rows in 0..30 {
                let [first, second] = placed([Background, Lead], columns, rows, Huge)[..] else {
                    panic!("a figure is missing")
                };
                assert!(!first.area.intersects(second.area) || second.area.is_empty());
                assert!(second.area.right() <= columns && second.area.bottom() <= rows);
                assert!(
                    rows < 4 || second.area.height > second.size.rows(),
                    "cut off at {columns}x{rows}"
                );
            }
        }
    }
}
