//! Keeps a synchronization from flooding the output.
//!
//! - Its progress is printed when the phase changes, and every [`PROGRESS_INTERVAL`] while it is
//!   under way. Downloading and validating blocks alternate, so they count as one phase.
//! - The old blocks that it receives are not printed.

use crate::state::limits::{HISTORY_BLOCKS, PROGRESS_INTERVAL};
use crate::state::topics::sync::{Progress, is_history};
use crate::state::topics::time::RunTime;
use crate::state::wording::sync_line::SyncLine;
use rumormill_node::proto::{Event, NodeEvent, SyncPhase, Time};
use std::collections::BTreeMap;

/// The last sync progress report of each node, by node index.
#[derive(Default)]
pub(super) struct Syncs(BTreeMap<u32, SyncReport>);

struct SyncReport {
    phase: SyncPhase,
    target: u64,
    progress: Progress,
    is_printed: bool,
    /// The time of the last sync progress report that was printed.
    printed_at: Time,
}

impl SyncReport {
    /// Returns whether the next sync progress report should be printed, because the phase has
    /// changed or the interval has passed.
    fn is_next_due(&self, phase: SyncPhase, at: Time) -> bool {
        let is_same_phase =
            self.phase == phase || (is_downloading(self.phase) && is_downloading(phase));
        if !is_same_phase {
            return true;
        }
        is_under_way(phase) && at.since(self.printed_at) >= PROGRESS_INTERVAL
    }
}

impl Syncs {
    pub(super) fn update(&mut self, event: &NodeEvent) {
        match event.event {
            Event::Started { .. } => {
                self.0.remove(&event.node);
            }
            Event::Sync { phase, height, target, .. } => {
                self.add_report(event.node, event.at, phase, height, target)
            }
            _ => {}
        }
    }

    fn add_report(&mut self, node: u32, at: Time, phase: SyncPhase, height: u64, target: u64) {
        let now = elapsed(at);
        let mut report = SyncReport {
            phase,
            target,
            progress: Progress::new(now, height),
            is_printed: true,
            printed_at: at,
        };
        if let Some(previous) = self.0.remove(&node) {
            if !previous.is_next_due(phase, at) {
                report.is_printed = false;
                report.printed_at = previous.printed_at;
            }
            if is_under_way(previous.phase) {
                report.progress = previous.progress;
            }
        }

        report.progress.update(now, height);
        self.0.insert(node, report);
    }

    /// Returns whether an event is omitted to keep a sync from flooding the output. It must be the
    /// event last passed to `update`.
    pub(super) fn hides(&self, event: &NodeEvent) -> bool {
        let Some(report) = self.0.get(&event.node) else { return false };
        match event.event {
            Event::Sync { .. } => !report.is_printed,
            Event::BlockReceived { height, .. } => {
                report.phase != SyncPhase::Synced && is_history(height, report.target)
            }
            _ => false,
        }
    }

    /// Returns the progress of a long sync that an event reports. It must be the event last passed
    /// to `update`.
    pub(super) fn line(&self, event: &NodeEvent) -> Option<SyncLine<'_>> {
        let Event::Sync { phase, height, headers, target, state, .. } = event.event else {
            return None;
        };
        let progress = &self.0.get(&event.node)?.progress;
        let is_active = matches!(
            phase,
            SyncPhase::Headers | SyncPhase::State | SyncPhase::Blocks | SyncPhase::Validating
        );
        // Fetching a few new blocks is too brief for a progress bar.
        let is_long = target.saturating_sub(height) > HISTORY_BLOCKS;
        (is_active && is_long).then_some(SyncLine {
            phase,
            height,
            headers,
            target,
            state,
            progress,
        })
    }
}

const fn is_under_way(phase: SyncPhase) -> bool {
    !matches!(phase, SyncPhase::Idle | SyncPhase::Synced)
}

const fn is_downloading(phase: SyncPhase) -> bool {
    matches!(phase, SyncPhase::Blocks | SyncPhase::Validating)
}

/// Converts an event's time to the form that speed measurements use.
pub(super) fn elapsed(at: Time) -> RunTime {
    RunTime::new(at.since(Time(0)))
}
