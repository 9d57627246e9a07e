//! The latest log lines of a run. Each kind has a limit of its own, so that routine lines displace no warnings and no payments of users.

use super::limits::{DEBUG_LOG_LINES, LOG_LINES};
use super::model::{LogLevel, LogLine};
use rumormill_node::proto::Event;
use std::collections::VecDeque;
use std::sync::Arc;

/// Whether an event is about a payment that a user has submitted to the node, or about one to the node that is too large to be
/// generated traffic, which pays at most `generated`.
pub fn is_users_payment(event: &Event, generated: u64) -> bool {
    matches!(event, Event::Payment { is_kept, is_received, transfer, .. } if *is_kept || *is_received && transfer.amount > generated)
}

#[derive(Clone, Default)]
pub(super) struct LogBuffer {
    payments: VecDeque<Arc<LogLine>>,
    warnings: VecDeque<Arc<LogLine>>,
    info: VecDeque<Arc<LogLine>>,
    debug: VecDeque<Arc<LogLine>>,
    next: u64,
}

impl LogBuffer {
    pub(super) fn add(&mut self, line: LogLine, is_users_payment: bool) {
        let (lines, max) = match line.level {
            LogLevel::Debug | LogLevel::Trace => (&mut self.debug, DEBUG_LOG_LINES),
            _ if is_users_payment => (&mut self.payments, LOG_LINES),
            LogLevel::Error | LogLevel::Warn => (&mut self.warnings, LOG_LINES),
            LogLevel::Info => (&mut self.info, LOG_LINES),
        };
        if lines.len() == max {
            lines.pop_front();
        }
        lines.push_back(Arc::new(LogLine { number: self.next, ..line }));
        self.next += 1;
    }

    /// All lines, oldest first, and whether each is about a payment of a user.
    pub(super) fn entries(&self) -> Vec<(Arc<LogLine>, bool)> {
        let others = [&self.warnings, &self.info, &self.debug].into_iter().flatten().map(|line| (Arc::clone(line), false));
        let mut entries: Vec<_> = self.payments.iter().map(|line| (Arc::clone(line), true)).chain(others).collect();
        entries.sort_by_key(|(line, _)| line.number);
        entries
    }

    /// The newest entries whose texts fit into this many bytes.
    pub(super) fn newest(&self, mut room: usize) -> Vec<(Arc<LogLine>, bool)> {
        let mut kept = Vec::new();
        for (line, is_users_payment) in self.entries().into_iter().rev() {
            if line.text.len() <= room {
                room -= line.text.len();
                kept.push((line, is_users_payment));
            }
        }
        kept.reverse();
        kept
    }

    pub(super) fn retain(&mut self, keeps: impl Fn(&LogLine) -> bool) {
        for lines in [&mut self.payments, &mut self.warnings, &mut self.info, &mut self.debug] {
            lines.retain(|line| keeps(line));
        }
    }

    /// Adds lines from the past, and puts all lines in the order of their times. If there are too many, the oldest ones go.
    pub(super) fn merge(&mut self, past: impl IntoIterator<Item = (Arc<LogLine>, bool)>) {
        let mut entries = self.entries();
        entries.extend(past);
        entries.sort_by_key(|(line, _)| line.at);
        self.retain(|_| false);
        entries.into_iter().for_each(|(line, is_users_payment)| self.add(Arc::unwrap_or_clone(line), is_users_payment));
    }

    pub(super) fn lines(&self) -> Vec<Arc<LogLine>> {
        let mut lines: Vec<_> =
            [&self.payments, &self.warnings, &self.info, &self.debug].into_iter().flatten().cloned().collect();
        // Merges the sorted runs.
        lines.sort_by_key(|line| line.number);
        lines
    }
}
