//! The latest log lines of a run. Each kind has a limit of its own, so that routine lines displace no warnings and no payments of users.

use super::time::RunTime;
use crate::state::limits::{DEBUG_LOG_LINES, HISTORY_LOG_BYTES, LOG_LINES};
use crate::state::model::{LogLevel, LogLine};
use rumormill_node::proto::Event;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::Arc;

/// Whether an event is about a payment that a user has submitted to the node, or about one to the node that is too large to be
/// generated traffic, which pays at most `generated`.
pub fn is_users_payment(event: &Event, generated: u64) -> bool {
    matches!(event, Event::Payment { is_kept, is_received, transfer, .. } if *is_kept || *is_received && transfer.amount > generated)
}

#[derive(Serialize, Deserialize)]
pub(crate) struct LogEntry {
    pub at: RunTime,
    pub level: LogLevel,
    pub node: Option<u32>,
    pub target: String,
    pub text: String,
    pub is_users_payment: bool,
}

/// Lines never change, so they are kept in the form that snapshots share.
#[derive(Clone, Default)]
pub(crate) struct LogBuffer {
    payments: VecDeque<Arc<LogLine>>,
    warnings: VecDeque<Arc<LogLine>>,
    info: VecDeque<Arc<LogLine>>,
    debug: VecDeque<Arc<LogLine>>,
    next: u64,
}

impl LogBuffer {
    pub(crate) fn add(&mut self, LogEntry { at, level, node, target, text, is_users_payment }: LogEntry) {
        let (lines, max) = match level {
            LogLevel::Debug | LogLevel::Trace => (&mut self.debug, DEBUG_LOG_LINES),
            _ if is_users_payment => (&mut self.payments, LOG_LINES),
            LogLevel::Error | LogLevel::Warn => (&mut self.warnings, LOG_LINES),
            LogLevel::Info => (&mut self.info, LOG_LINES),
        };
        if lines.len() == max {
            lines.pop_front();
        }
        lines.push_back(Arc::new(LogLine { number: self.next, at: at.output(), level, node, target, text }));
        self.next += 1;
    }

    /// All lines, oldest first.
    fn entries(&self) -> Vec<LogEntry> {
        let others = [&self.warnings, &self.info, &self.debug].into_iter().flatten().map(|line| (line, false));
        let mut lines: Vec<_> = self.payments.iter().map(|line| (line, true)).chain(others).collect();
        lines.sort_by_key(|(line, _)| line.number);

        let entries = lines.into_iter().map(|(line, is_users_payment)| {
            let LogLine { at, level, node, target, text, .. } = LogLine::clone(line);
            LogEntry { at: RunTime::new(at), level, node, target, text, is_users_payment }
        });
        entries.collect()
    }

    /// The newest lines whose texts fit into a history.
    pub(crate) fn save(&self) -> Vec<LogEntry> {
        let mut room = HISTORY_LOG_BYTES;
        let mut kept = Vec::new();
        for entry in self.entries().into_iter().rev() {
            if entry.text.len() <= room {
                room -= entry.text.len();
                kept.push(entry);
            }
        }
        kept.reverse();
        kept
    }

    /// Replaces the lines of a watched node's current run with those from its history. What the watcher has seen of earlier runs stays,
    /// because the last lines before a crash matter most.
    pub(crate) fn restore(&mut self, saved: Vec<LogEntry>, node: u32, started_at: RunTime) {
        let mut entries = self.entries();
        entries.retain(|entry| entry.node != Some(node) || entry.at < started_at);
        entries.extend(saved.into_iter().map(|entry| LogEntry { node: Some(node), ..entry }));
        self.replace(entries);
    }

    /// Puts lines from the past in their place.
    pub(crate) fn sort(&mut self) {
        self.replace(self.entries());
    }

    fn replace(&mut self, mut entries: Vec<LogEntry>) {
        entries.sort_by_key(|entry| entry.at);
        *self = Self { next: self.next, ..Self::default() };
        for entry in entries {
            self.add(entry);
        }
    }

    pub(crate) fn output(&self) -> Vec<Arc<LogLine>> {
        let mut lines: Vec<_> =
            [&self.payments, &self.warnings, &self.info, &self.debug].into_iter().flatten().cloned().collect();
        // Merges the sorted runs.
        lines.sort_by_key(|line| line.number);
        lines
    }
}
