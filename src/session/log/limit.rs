//! Limits the log of a day, since remote peers can cause records.

use super::{LOG_BYTES, Priority};
use std::io::{self, Write};
use tokio::sync::watch;

impl Priority {
    /// Returns the size of a day's log above which records of this priority are dropped, and the
    /// log line that announces the dropping. The rest of the daily quota is reserved for higher
    /// priorities.
    pub(super) fn limit(self) -> (u64, &'static str) {
        match self {
            Self::Routine => (
                LOG_BYTES / 4 * 3,
                "the log of this day is nearly full: only warnings and payments until midnight \
                 (UTC)",
            ),
            Self::Warning => (
                LOG_BYTES / 16 * 15,
                "the log of this day is full: only payments until midnight (UTC)",
            ),
            Self::Payment => {
                (LOG_BYTES, "the log of this day is full: nothing more until midnight (UTC)")
            }
        }
    }
}

/// A log writer that enforces the daily quota of [`LOG_BYTES`].
pub(super) struct DailyLimit<W, D> {
    inner: W,
    today: D,
    day: u64,
    written: u64,
    /// The highest priority that has reached its daily limit. Further records up to this priority
    /// are dropped even if they are small enough to fit, so that the log has no gaps.
    omitted: Option<Priority>,
    /// Publishes why records are being lost, since the log itself can't say so. Dropping routine
    /// records beyond their limit doesn't count.
    pub failure: watch::Sender<Option<String>>,
}

impl<W: Write, D: FnMut() -> u64> DailyLimit<W, D> {
    pub(super) fn new(inner: W, written: u64, mut today: D) -> Self {
        Self {
            inner,
            day: today(),
            today,
            written,
            omitted: None,
            failure: watch::Sender::new(None),
        }
    }

    pub(super) fn write(&mut self, priority: Priority, record: &[u8]) {
        let day = (self.today)();
        if day != self.day {
            self.day = day;
            self.written = 0;
            self.omitted = None;
        }
        if self.omitted.is_some_and(|omitted| priority <= omitted) {
            return;
        }

        let result = self.write_limited(priority, record);
        let failure = match (result, self.omitted) {
            (Err(error), _) => Some(format!("the log cannot be written: {error}")),
            (Ok(()), Some(omitted)) if omitted > Priority::Routine => {
                let (_, note) = omitted.limit();
                Some(note.to_owned())
            }
            (Ok(()), _) => None,
        };
        self.failure.send_if_modified(|known| {
            let has_changed = *known != failure;
            *known = failure;
            has_changed
        });
    }

    fn write_limited(&mut self, priority: Priority, record: &[u8]) -> io::Result<()> {
        let (limit, note) = priority.limit();
        let written = self.written.saturating_add(record.len() as u64);
        if written > limit {
            self.inner.write_all(format!("{note}\n").as_bytes())?;
            self.omitted = Some(priority);
        } else {
            self.inner.write_all(record)?;
            self.written = written;
        }
        Ok(())
    }
}
