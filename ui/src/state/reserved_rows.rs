//! The number of rows that a table leaves room for. It changes rarely, because each change moves
//! the panels below the table.

use std::time::Duration;

const STEPS: [usize; 7] = [4, 8, 14, 20, 30, 44, 64];
/// How long a table must have had more rows than it needs before it shrinks. A peer that restarts
/// is back sooner.
const SHRINK_AFTER: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReservedRows {
    rows: usize,
    /// The last time at which the table needed the rows that are reserved for it.
    needed_at: Duration,
}

impl ReservedRows {
    pub(crate) fn update(&mut self, rows: usize, now: Duration) {
        let step = STEPS.into_iter().find(|step| *step >= rows).unwrap_or(STEPS[STEPS.len() - 1]);
        // Use the absolute difference, because a replay can also jump backwards.
        if step >= self.rows || now.abs_diff(self.needed_at) >= SHRINK_AFTER {
            *self = Self { rows: step, needed_at: now };
        }
    }

    pub(crate) const fn rows(self) -> usize {
        self.rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn room_grows_at_once_in_steps_and_shrinks_after_a_minute() {
        let mut room = ReservedRows::default();
        let changes = [
            (0, 0, 4),
            (4, 1, 4),
            (5, 2, 8),
            (12, 3, 14),
            (1, 62, 14),
            (1, 63, 4),
            (1_000, 64, 64),
        ];
        for (rows, second, expected) in changes {
            room.update(rows, Duration::from_secs(second));
            assert_eq!(room.rows(), expected, "{rows} rows after {second} s");
        }
    }
}
