//! Prints the events of a run as lines, in a thread of its own.

use super::{RunClock, SNAPSHOT_INTERVAL};
use crate::output::stdio::{Printer, count_dropped_lines, is_stdout_congested};
use crate::output::{check_stdout, is_lost};
use rumormill_scenario::state::{EventQueue, Lines, RunInfo};
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// How long events are batched before they are printed as lines.
const LINES_DELAY: Duration = Duration::from_millis(5);

pub(super) struct Printing {
    pub lines: Lines<Printer>,
    pub queue: Arc<EventQueue>,
    pub clock: RunClock,
    /// Whether printing goes on after a line couldn't be written, as on a full disk.
    pub survives_lost_lines: bool,
}

impl Printing {
    /// Prints a run's events as they arrive. Returns once the reader has taken the last line, has
    /// closed the pipe, or has been abandoned.
    pub(super) fn run(mut self, run: &RunInfo) {
        check_stdout(self.print_all(run));
        count_dropped_lines(self.lines.dropped());
    }

    fn print_all(&mut self, run: &RunInfo) -> io::Result<()> {
        let introduced = self.lines.introduce(run);
        self.check(introduced)?;

        loop {
            // Check for the end before draining the queue, so that all events from before the end
            // are printed.
            let is_last = self.queue.is_closed();
            if self.queue.wait(SNAPSHOT_INTERVAL) {
                // Let events accumulate, because waking up for each one would slow down a
                // simulation.
                self.queue.wait_for_batch(LINES_DELAY);
            }

            if is_stdout_congested() && !is_last {
                self.lines.discard(&self.queue, self.clock.lead());
                continue;
            }
            let printed = self.lines.drain(&self.queue, self.clock.lead());
            self.check(printed)?;
            if is_last || self.lines.is_closed {
                return Ok(());
            }
        }
    }

    /// Passes on the result of a write, except that an error that only loses lines (as on a full
    /// disk) is reported and ignored if the run is set to survive that.
    fn check(&self, result: io::Result<()>) -> io::Result<()> {
        if self.survives_lost_lines && result.as_ref().is_err_and(is_lost) {
            check_stdout(result);
            return Ok(());
        }
        result
    }
}
