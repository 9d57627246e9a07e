//! How much of a long command is done, on standard error.

use super::stdio::to_stderr;
use super::write_stderr;
use rumormill_scenario::state::progress_bar;
use rumormill_scenario::values::format_duration;
use std::io::{IsTerminal, stderr};
use std::time::{Duration, Instant};

/// The width of the progress bar, in columns.
const BAR: usize = 20;

/// Replaces the progress line on standard error, if that is a terminal. Pass an empty text to clear
/// the line before printing anything else.
pub(crate) fn replace_line(text: &str) {
    if stderr().is_terminal() {
        to_stderr(&format!("\r{text}\x1b[K"));
    }
}

pub(crate) struct Progress {
    start: Instant,
    shown: Instant,
    /// The interval between progress lines if standard error isn't a terminal.
    interval: Duration,
    /// The amount of work that was already done at the start, which doesn't count toward the rate.
    before: u64,
    all: u64,
    /// Formats the progress from the amount done, the total, and the rate per second if that is
    /// known.
    describe: fn(u64, u64, Option<f64>) -> String,
}

impl Progress {
    pub(crate) fn new(
        before: u64,
        all: u64,
        interval: Duration,
        describe: fn(u64, u64, Option<f64>) -> String,
    ) -> Self {
        let now = Instant::now();
        Self { start: now, shown: now, interval, before, all, describe }
    }

    pub(crate) fn show(&mut self, done: u64) {
        let text = self.text(done, self.start.elapsed());
        if stderr().is_terminal() {
            replace_line(&format!("{} {text}", progress_bar(BAR, done, self.all)));
        } else if self.shown.elapsed() >= self.interval {
            self.shown = Instant::now();
            write_stderr(format_args!("{text}"));
        }
    }

    /// Formats the progress and the estimated time left:
    /// `60 of 180 runs, 2.5 per second, 48s left`.
    pub(crate) fn text(&self, done: u64, elapsed: Duration) -> String {
        let new = done.saturating_sub(self.before) as f64;
        let rate = (new > 0.0).then(|| new / elapsed.as_secs_f64().max(0.001));
        let text = (self.describe)(done, self.all, rate);
        let Some(rate) = rate else { return text };
        let left = Duration::from_secs(((self.all - done) as f64 / rate).ceil() as u64);
        format!("{text}, {} left", format_duration(left))
    }
}
