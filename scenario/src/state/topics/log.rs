//! The latest log lines of a run. Each kind has a limit of its own, so that routine lines displace
//! no warnings, no payments of users, and nothing that a node said just before it ended.

use super::time::RunTime;
use crate::state::limits::{
    DEBUG_LOG_LINES, HISTORY_LOG_BYTES, LAST_LINES, LAST_LINES_OF_ALL, LOG_LINES, LOGGED_NODES,
};
use crate::state::model::{LogLevel, LogLine};
use rumormill_node::proto::Event;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use strum::VariantArray;

/// Whether an event is about a payment that a user has submitted to the node, or about one to the
/// node that is too large to be generated traffic, which pays at most `generated`.
pub fn is_users_payment(event: &Event, generated: u64) -> bool {
    let Event::Payment { is_kept, is_received, transfer, .. } = event else { return false };
    *is_kept || (*is_received && transfer.amount > generated)
}

/// Returns whether an info log line is about a block or a payment, or counts them. The check uses
/// the line's text, because saved histories hold log lines as text.
fn is_routine(target: &str, text: &str) -> bool {
    match target {
        "chain" | "pool" | "payments" => true,
        "mining" => text.starts_with("mined block"),
        "node" => text.ends_with(" in the mempool"),
        _ => false,
    }
}

impl LogLine {
    /// Returns whether the log line only reports a block or a payment, as a healthy node does every
    /// few seconds.
    pub fn is_routine(&self) -> bool {
        self.level == LogLevel::Info && is_routine(&self.target, &self.text)
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct LogEntry {
    pub at: RunTime,
    pub level: LogLevel,
    pub node: Option<u32>,
    pub target: String,
    pub text: String,
    pub is_users_payment: bool,
    pub before_start: Option<Duration>,
}

/// The category of a log line. Each has its own limit on the lines that are kept.
#[derive(Clone, Copy, PartialEq, Eq, VariantArray)]
enum Kind {
    Payment,
    Warning,
    Info,
    /// A routine log line about a block or a payment.
    Routine,
    Debug,
    /// One of the last log lines of a node that has stopped.
    Last,
}

impl Kind {
    fn of(entry: &LogEntry) -> Self {
        match entry.level {
            _ if entry.before_start.is_some() => Self::Last,
            LogLevel::Debug | LogLevel::Trace => Self::Debug,
            _ if entry.is_users_payment => Self::Payment,
            LogLevel::Error | LogLevel::Warn => Self::Warning,
            LogLevel::Info if is_routine(&entry.target, &entry.text) => Self::Routine,
            LogLevel::Info => Self::Info,
        }
    }
}

/// The recent log lines of a run. Lines never change, so they are kept in the form that snapshots
/// share.
#[derive(Clone, Default)]
pub(crate) struct LogBuffer {
    /// The log lines of each [`Kind`], oldest first.
    lines: [VecDeque<Arc<LogLine>>; Kind::VARIANTS.len()],
    /// The number of watched nodes, each of which raises the limit on the routine log lines that
    /// are kept.
    nodes: usize,
    next: u64,
}

impl LogBuffer {
    pub(crate) fn add(&mut self, entry: LogEntry) {
        self.add_as(Kind::of(&entry), entry);
    }

    fn add_as(
        &mut self,
        kind: Kind,
        LogEntry { at, level, node, target, text, before_start, .. }: LogEntry,
    ) {
        self.push(
            kind,
            Arc::new(LogLine {
                number: self.next,
                at: at.output(),
                level,
                node,
                target,
                text,
                before_start,
            }),
        );
        self.next += 1;
    }

    fn push(&mut self, kind: Kind, line: Arc<LogLine>) {
        let limit = match kind {
            Kind::Payment | Kind::Warning => LOG_LINES,
            Kind::Info | Kind::Routine => LOG_LINES * self.nodes.clamp(1, LOGGED_NODES),
            Kind::Debug => DEBUG_LOG_LINES,
            Kind::Last => LAST_LINES_OF_ALL,
        };
        let lines = &mut self.lines[kind as usize];
        if lines.len() >= limit {
            lines.pop_front();
        }
        lines.push_back(line);
    }

    /// Scales the limits to the number of watched nodes, to keep as many lines of each as its own
    /// dashboard does.
    pub(crate) const fn make_room_for(&mut self, nodes: usize) {
        self.nodes = nodes;
    }

    /// Sets aside the last log lines of a node that has stopped, so that the lines of other nodes
    /// don't evict them.
    pub(crate) fn keep_last_lines(&mut self, node: u32) {
        let kinds = [Kind::Warning, Kind::Info, Kind::Routine];
        let mut numbers = Vec::new();
        for kind in kinds {
            let own = self.lines[kind as usize].iter().filter(|line| line.node == Some(node));
            numbers.extend(own.rev().take(LAST_LINES).map(|line| line.number));
        }
        numbers.sort_unstable();
        let Some(&first) = numbers.get(numbers.len().saturating_sub(LAST_LINES)) else { return };

        let is_last = |line: &Arc<LogLine>| line.node == Some(node) && line.number >= first;
        for kind in kinds {
            let (last, others): (VecDeque<_>, _) =
                std::mem::take(&mut self.lines[kind as usize]).into_iter().partition(is_last);
            self.lines[kind as usize] = others;
            for line in last {
                self.push(Kind::Last, line);
            }
        }
    }

    /// Returns all log lines with their categories, oldest first.
    fn entries(&self) -> Vec<(Kind, LogEntry)> {
        let by_kind = Kind::VARIANTS.iter().zip(&self.lines);
        let mut lines: Vec<_> =
            by_kind.flat_map(|(kind, lines)| lines.iter().map(|line| (*kind, line))).collect();
        lines.sort_by_key(|(_, line)| line.number);

        let entries = lines.into_iter().map(|(kind, line)| {
            let LogLine { at, level, node, target, text, before_start, .. } = LogLine::clone(line);
            (
                kind,
                LogEntry {
                    at: RunTime::new(at),
                    level,
                    node,
                    target,
                    text,
                    is_users_payment: kind == Kind::Payment,
                    before_start,
                },
            )
        });
        entries.collect()
    }

    /// Returns the newest log lines that fit into the size limit of a watcher's history.
    pub(crate) fn save(&self) -> Vec<LogEntry> {
        let mut room = HISTORY_LOG_BYTES;
        let mut kept = Vec::new();
        for (_, entry) in self.entries().into_iter().rev() {
            if entry.text.len() <= room {
                room -= entry.text.len();
                kept.push(entry);
            }
        }
        kept.reverse();
        kept
    }

    /// Replaces the lines of a watched node's current run with those from its history. What the
    /// watcher has seen of earlier runs stays, because the last lines before a crash matter most.
    pub(crate) fn restore(&mut self, saved: Vec<LogEntry>, node: u32, started_at: RunTime) {
        let mut entries = self.entries();
        entries.retain(|(_, entry)| entry.node != Some(node) || entry.at < started_at);
        let has_seen_earlier_run = entries.iter().any(|(_, entry)| entry.node == Some(node));

        for entry in saved {
            if entry.before_start.is_some() && has_seen_earlier_run {
                continue;
            }
            // A line from before the node's start gets its real time, because a watcher's clock
            // reaches back that far.
            let at = entry.at - entry.before_start.unwrap_or_default();
            entries.push((
                Kind::of(&entry),
                LogEntry { at, node: Some(node), before_start: None, ..entry },
            ));
        }
        self.replace(entries);
    }

    /// Sorts the log by time, which puts lines that arrived late in their place.
    pub(crate) fn sort(&mut self) {
        self.replace(self.entries());
    }

    fn replace(&mut self, mut entries: Vec<(Kind, LogEntry)>) {
        entries.sort_by_key(|(_, entry)| entry.at);
        self.lines = Default::default();
        for (kind, entry) in entries {
            self.add_as(kind, entry);
        }
    }

    pub(crate) fn output(&self) -> Vec<Arc<LogLine>> {
        let mut lines: Vec<_> = self.lines.iter().flatten().cloned().collect();
        // Each kind is already in order, so this merges them.
        lines.sort_by_key(|line| line.number);
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::run::Run;

    fn add_lines(log: &mut LogBuffer, node: u32, count: usize) {
        for line in 0..count {
            let text = line.to_string();
            let level = LogLevel::Info;
            log.add(LogEntry {
                before_start: None,
                at: RunTime::default(),
                level,
                node: Some(node),
                target: String::new(),
                text,
                is_users_payment: false,
            });
        }
    }

    fn texts(log: &LogBuffer, node: u32) -> Vec<String> {
        log.output()
            .iter()
            .filter(|line| line.node == Some(node))
            .map(|line| line.text.clone())
            .collect()
    }

    #[test]
    fn routine_lines_never_push_out_the_last_lines_of_a_dead_node() {
        let mut log = LogBuffer::default();
        add_lines(&mut log, 1, LAST_LINES + 1);
        log.keep_last_lines(1);
        log.sort();
        add_lines(&mut log, 0, 3 * LOG_LINES);

        assert_eq!(
            texts(&log, 1),
            (1..=LAST_LINES).map(|line| line.to_string()).collect::<Vec<_>>()
        );
        assert_eq!(texts(&log, 0).len(), LOG_LINES);
    }

    #[test]
    fn blocks_and_statistics_are_routine_and_push_out_nothing_else() {
        let mut run = Run::new(2);
        run.connect(100, 0, 1, 1);
        run.event(200, 0, Event::MiningChanged { tries_per_second: None });
        let others =
            run.snapshot(300).logs.iter().filter(|line| line.level == LogLevel::Info).count();

        for height in 1..=LOG_LINES as u64 + 1 {
            run.mined(1_000 * height, 1, height, height);
            let statistics = Event::Statistics {
                blocks: height,
                transactions: 0,
                balance: 0,
                peers: 1,
                mempool: 0,
                unstored: 0,
            };
            run.event(1_000 * height, 1, statistics);
        }
        let logs = run.snapshot(10_000_000).logs.clone();
        assert_eq!(logs.iter().filter(|line| line.is_routine()).count(), LOG_LINES);
        assert_eq!(
            logs.iter().filter(|line| line.level == LogLevel::Info && !line.is_routine()).count(),
            others
        );
    }

    #[test]
    fn last_lines_and_the_room_for_watched_nodes_are_bounded() {
        let mut log = LogBuffer::default();
        for node in 0..=(LAST_LINES_OF_ALL / LAST_LINES) as u32 {
            add_lines(&mut log, node, LAST_LINES);
            log.keep_last_lines(node);
        }
        assert_eq!(log.output().len(), LAST_LINES_OF_ALL);

        log.make_room_for(LOGGED_NODES + 1);
        add_lines(&mut log, 999, LOGGED_NODES * LOG_LINES + 1);
        assert_eq!(texts(&log, 999).len(), LOGGED_NODES * LOG_LINES);
    }
}
