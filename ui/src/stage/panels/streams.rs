//! The recent blocks of the main chain along a time axis, in a row for each stream. A block with
//! more work is larger.

use super::phrase::Phrase;
use super::{bars, frame};
use crate::canvas::layout;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::preset::Stage;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock};
use rumormill_scenario::values::{format, format_duration};
use std::cmp::Reverse;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The width in columns of the label beside a stream's row.
const LABEL: u16 = 22;
/// The minimum height in rows of a block stream's lane, which its label needs. In a taller lane,
/// the last row is left empty as a gap.
const LANE_ROWS: u16 = 2;
/// The number of columns by which the blocks of one block stream are drawn wider than those of the
/// next faster stream.
const GROWTH: u16 = 2;

struct Lanes {
    labels: Rect,
    tracks: Rect,
    axis: Rect,
    count: u16,
    rows: u16,
    time: RangeInclusive<Duration>,
}

impl Lanes {
    fn new(area: Rect, count: u16, time: RangeInclusive<Duration>) -> Self {
        let rows = (area.height.saturating_sub(1) / count.max(1)).max(LANE_ROWS);
        let (all, below) = layout::top(area, rows * count);
        let (labels, tracks) = layout::left(all, LABEL);
        Self {
            labels,
            tracks,
            axis: layout::left(layout::row(below, 0), LABEL).1,
            count,
            rows,
            time,
        }
    }

    /// Returns the part of an area that belongs to the block stream with this rank. The stream with
    /// the longest block time has rank 0.
    fn lane(&self, area: Rect, rank: u16) -> Rect {
        let gap = u16::from(self.rows > LANE_ROWS);
        layout::top(layout::top(area, rank * self.rows).1, self.rows - gap).0
    }

    /// Returns the caption that says what a block stream is good for, if it has the longest or the
    /// shortest block time.
    const fn purpose(&self, rank: u16) -> Option<&'static str> {
        match rank {
            0 => Some("hard to replace"),
            _ if rank + 1 == self.count => Some("quick to confirm"),
            _ => None,
        }
    }

    /// Returns the area of each block of a stream along the time axis. `times` must be sorted.
    fn blocks(&self, rank: u16, times: &[Duration]) -> Vec<Rect> {
        let lane = self.lane(self.tracks, rank);
        let faster_streams = self.count - 1 - rank;
        let most_columns =
            (usize::from(lane.width) / times.len().max(1)).saturating_sub(1).max(1) as u16;
        let columns = most_columns.min(1 + GROWTH * faster_streams);
        let rows = (lane.height * (faster_streams + 1)).div_ceil(self.count);

        let last_x = lane.width.saturating_sub(columns);
        let length =
            self.time.end().saturating_sub(*self.time.start()).max(Duration::from_millis(1));
        let mut cells = Vec::new();
        let mut next_free_x = 0;
        for (position, at) in times.iter().enumerate() {
            let share = at.saturating_sub(*self.time.start()).div_duration_f64(length).min(1.0);
            let mut x = (share * f64::from(last_x)).round() as u16;

            // Wide blocks move apart, because together they would look like one with more work.
            if columns > 1 {
                let later = (times.len() - 1 - position) as u16;
                x = x.max(next_free_x).min(last_x - later * (columns + 1));
                next_free_x = x + columns + 1;
            }
            cells.push(Rect::new(lane.x + x, lane.y, columns, rows).intersection(lane));
        }
        cells
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage) {
    let theme = ctx.theme;
    let blocks: Vec<&ChainBlock> =
        ctx.snapshot.chain.iter().filter(|block| block.place != BlockPlace::Stale).collect();
    let inside = frame(ctx, area, "Recent blocks, by stream", "");
    if stage.streams.is_empty() {
        return ctx.placeholder(inside, "this chain has only one stream");
    }

    let now = ctx.snapshot.clock.elapsed;
    let start = blocks.iter().map(|block| block.at).min().unwrap_or_default();
    let lanes = Lanes::new(inside, stage.streams.len() as u16, start..=now);
    let mut streams: Vec<(u8, Duration)> = (0..).zip(stage.streams.iter().copied()).collect();
    streams.sort_by_key(|(_, block_time)| Reverse(*block_time));

    for (rank, (stream, block_time)) in (0..).zip(streams) {
        let (name, style) = bars::stream(ctx, stage, stream);
        let own: Vec<_> = blocks.iter().filter(|block| block.stream == stream).collect();

        let mut lines = vec![
            Phrase::new(name, style.bold())
                .text(&format!(": every {}", format_duration(block_time)), theme.text),
        ];
        let all_work = own.iter().map(|block| block.difficulty).fold(0, u64::saturating_add);
        lines.push(match all_work.checked_div(own.len() as u64) {
            Some(work) => Phrase::new(&format!("work about {}", format::count(work)), theme.label),
            None => Phrase::new("none lately", theme.label),
        });
        lines.extend(lanes.purpose(rank).map(|purpose| Phrase::new(purpose, style)));
        for (row, line) in lines.iter().enumerate() {
            line.draw(ctx, layout::row(lanes.lane(lanes.labels, rank), row));
        }

        let mut times: Vec<_> = own.iter().map(|block| block.at).collect();
        times.sort_by_key(|at| *at);
        for cells in lanes.blocks(rank, &times) {
            // A block of one column fills only half of it, which keeps it apart from its neighbors.
            let fill = if cells.width == 1 {
                ctx.glyphs.set.choose("▌", "|").to_owned()
            } else {
                ctx.glyphs.set.choose("█", "#").repeat(cells.width.into())
            };
            for row in cells.rows() {
                ctx.line(row).put(&fill, style);
            }
        }
    }

    let count = Phrase::default()
        .value(&stage.streams.len().to_string(), theme.label)
        .text(" streams", theme.label);
    count.draw(ctx, Rect { x: lanes.labels.x, width: lanes.labels.width, ..lanes.axis });

    let end = format::minutes(now);
    ctx.line(lanes.axis)
        .put(&format::minutes(start), theme.label)
        .end_at(end.len())
        .put(&end, theme.label);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slower_blocks_are_larger_and_all_share_one_time_axis() {
        let [start, end] = [10, 20].map(Duration::from_secs);
        let lanes = Lanes::new(Rect::new(0, 0, 74, 13), 3, start..=end);
        assert_eq!(
            [0, 1, 2].map(|rank| lanes.blocks(rank, &[start])[0]),
            [Rect::new(22, 0, 5, 3), Rect::new(22, 4, 3, 2), Rect::new(22, 8, 1, 1)]
        );
        assert_eq!([0, 1, 2].map(|rank| lanes.blocks(rank, &[end])[0].right()), [74; 3]);
        assert_eq!(lanes.axis.y, 12);
        assert_eq!(Lanes::new(Rect::new(0, 0, 74, 31), 3, start..=end).axis.y, 30);
    }

    #[test]
    fn blocks_of_one_moment_stay_apart() {
        let end = Duration::from_secs(20);
        let lanes = Lanes::new(Rect::new(0, 0, 74, 13), 3, Duration::ZERO..=end);
        for at in [Duration::ZERO, end] {
            for count in 2..=17 {
                let cells = lanes.blocks(1, &vec![at; count]);
                assert!(cells.iter().all(|cells| cells.width > 1), "{cells:?}");
                assert!(cells.windows(2).all(|pair| pair[0].right() < pair[1].x), "{cells:?}");
            }
        }
    }
}
