//! How far a node has synchronized, what it downloads from whom, and whether it lags behind the
//! others.
//!
//! - A *catch-up* lasts from when the node starts to look for a better chain until it is synced.
//!   Being idle or paused only interrupts it. In it, the node first *searches* for headers, and
//!   then *downloads* blocks.
//! - The *target* is the height that the node itself knows it must reach.
//! - The *goal* is the height at which the node's branch ends among all observed nodes, or the
//!   best height if it is alone on its branch. Its *lag* is the distance to the goal.

mod catch_up;
mod past;
mod progress;

pub(crate) use progress::Progress;

use crate::state::limits::{DOWNLOAD_RANGES, HISTORY_BLOCKS, LAG_BLOCKS, LAG_GRACE, STALLED};
use crate::state::model::{
    self, BlockRange, DownloadState, NodeSnapshot, NodeState, Obstacle, SyncDetails, SyncPhase,
};
use crate::state::topics::bounded::{increase, saturating_u32};
use crate::state::topics::condition::Condition;
use crate::state::topics::context::Context;
use crate::state::topics::peers::Connections;
use crate::state::topics::time::RunTime;
use catch_up::CatchUp;
use past::{Finished, Past};
use rumormill_node::proto::{ConnectionId, Event, Requested};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The state of one node's chain synchronization. [`model::NodeSync`] describes most of the fields.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct SyncState {
    phase: SyncPhase,
    was_complete: bool,
    since: RunTime,
    target: u64,
    headers: u64,
    downloaded: u64,
    validated: u64,
    from: Option<String>,
    state: Option<u8>,
    history: u64,
    start: u64,
    /// The catch-up that began at the height `start`, unless it has finished.
    catch_up: Option<CatchUp>,
    /// The height of the best header when the node lost its last peer, if it lacked that block.
    missed: Option<u64>,
    ranges: Vec<BlockRange>,
    progress: Progress,
    downloads: BTreeMap<ConnectionId, Download>,
    /// Since when the node has been at least [`LAG_BLOCKS`] behind.
    behind_since: Option<RunTime>,
    /// The last long catch-up and the recent lag. The histories of earlier releases lack this
    /// field.
    #[serde(default)]
    past: Past,
}

/// The state of the block download from one connection.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Download {
    requested: u32,
    /// The download window: how many blocks may be requested at a time.
    window: u32,
    received: u64,
    progress: Option<Progress>,
}

impl SyncState {
    pub(crate) fn apply(
        &mut self,
        context: &Context<'_>,
        event: &Event,
        connections: &Connections,
        condition: &Condition,
    ) {
        let at = context.at;
        match event {
            Event::Started { height, .. } => {
                *self = Self { since: at, ..Self::default() };
                self.record_tip(*height);
            }
            Event::TipChanged { height, .. } => self.record_tip(*height),
            Event::Sync { phase, height, headers, target, downloaded, from, state, history } => {
                self.record_phase(at, *phase, *height, condition.is_first());
                self.record_headers(at, *headers, *target);

                // New headers during validation aren't progress. A block that the node validates
                // was counted when it arrived, or the node has mined it.
                let has_new_headers = *headers > self.headers && *phase != SyncPhase::Validating;
                if has_new_headers || *state > self.state {
                    self.note_progress(at);
                }

                self.missed = (*phase == SyncPhase::Idle && headers > height).then_some(*headers);
                self.target = *target;
                self.headers = *headers;
                self.downloaded = *downloaded;
                self.from =
                    from.and_then(|from| connections.get(from)).map(|open| open.name().to_owned());
                self.state = *state;
                self.history = *history;
            }
            Event::Downloads { peers, requested, downloaded } => {
                self.clear_requests();
                self.add_ranges(requested, DownloadState::Requested);
                self.add_ranges(downloaded, DownloadState::Downloaded);
                for peer in peers.iter().filter(|peer| connections.get(peer.connection).is_some()) {
                    let download = self.downloads.entry(peer.connection).or_default();
                    download.requested = saturating_u32(peer.requested);
                    download.window = saturating_u32(peer.window);
                }
            }
            Event::RequestSent { connection, request: Requested::Block(height) }
                if let Some(catch_up) = &mut self.catch_up =>
            {
                catch_up.note_request(at, *height, *connection);
            }
            Event::BlockReceived { connection, height, .. }
                if let Some(open) = connections.get(*connection) =>
            {
                if let Some(catch_up) = &mut self.catch_up {
                    catch_up.count_received(at, *height, open.name());
                }
                self.count_block(at, *connection);
            }
            Event::BlockMined { .. } if let Some(catch_up) = &mut self.catch_up => {
                catch_up.count_mined()
            }
            Event::TrafficStats { condition, .. } if condition.is_receiving => {
                self.note_progress(at)
            }
            // A peer's proven height raises the target until the node reports its own. A synced
            // node ignores it, because it has found that chain to be lighter.
            Event::PeerHeight { connection, height }
                if self.phase != SyncPhase::Synced && connections.get(*connection).is_some() =>
            {
                self.target = self.target.max(*height);
            }
            Event::Connected { connection, .. } | Event::Disconnected { connection, .. } => {
                self.downloads.remove(connection);
            }
            _ => {}
        }
    }

    fn record_tip(&mut self, height: u64) {
        if matches!(self.phase, SyncPhase::Idle | SyncPhase::Synced) {
            self.headers = height.max(self.missed.unwrap_or(0));
            self.target = self.headers;
        } else {
            self.headers = self.headers.max(height);
            self.target = self.target.max(height);
        }
    }

    /// Records the phase and the height that the node has reported. `is_first` says that it is the
    /// first node of its network, and so has the whole chain.
    fn record_phase(&mut self, at: RunTime, phase: SyncPhase, height: u64, is_first: bool) {
        let is_synced = phase == SyncPhase::Synced;
        // A chain that was complete stays so while the node only searches for a better one.
        let stays_complete = is_searching(phase) && (self.was_complete || is_first);
        self.was_complete = is_synced || stays_complete;
        if is_synced {
            self.record_finished_catch_up(at, height);
        }

        let previous = std::mem::replace(&mut self.phase, phase);
        self.update_catch_up(at, previous, height);
        self.count_validated(at, height);
        if is_synced {
            self.catch_up = None;
        }
        self.update_speed(at, previous);
    }

    /// Begins, interrupts or resumes the catch-up, as the node goes from the phase `previous` to
    /// its current one.
    fn update_catch_up(&mut self, at: RunTime, previous: SyncPhase, height: u64) {
        let phase = self.phase;
        match (is_catching_up(previous), is_catching_up(phase)) {
            (false, true) if self.catch_up.is_none() => {
                self.catch_up = Some(CatchUp::new(at, height));
                self.start = height;
            }
            (false, true) => self.note_progress(at),
            (true, false) if let Some(catch_up) = &mut self.catch_up => {
                catch_up.interrupt(at.since(self.since))
            }
            // The state comes from a history of version 1, which has no catch-up.
            (true, true) if self.catch_up.is_none() => {
                self.catch_up = Some(CatchUp::new(at, self.start))
            }
            _ => {}
        }
        // The phases of one catch-up are timed together, so a change between them keeps `since`.
        if phase != previous && !(is_catching_up(phase) && is_catching_up(previous)) {
            self.since = at;
        }
    }

    /// Counts the blocks that the node has validated since its catch-up began, without its own.
    fn count_validated(&mut self, at: RunTime, height: u64) {
        if self.catch_up.is_none() {
            self.start = height;
        }

        let mined = self.catch_up.as_ref().map_or(0, CatchUp::mined);
        let validated = height.saturating_sub(self.start).saturating_sub(mined);
        if validated > self.validated {
            self.note_progress(at);
        }
        self.validated = validated;
    }

    /// Starts, continues or ends the measurement of the download speed, as the node goes from the
    /// phase `previous` to its current one.
    fn update_speed(&mut self, at: RunTime, previous: SyncPhase) {
        match (is_downloading(previous), is_downloading(self.phase)) {
            (false, true) => self.progress = Progress::new(at, self.validated),
            (true, true) => self.progress.update(at, self.validated),
            (true, false) => {
                self.clear_requests();
                for download in self.downloads.values_mut() {
                    download.progress = None;
                }
            }
            (false, false) => {}
        }
    }

    /// Records the catch-up that is about to end as the last finished one. A download of only a few
    /// blocks is part of following the chain, and isn't recorded.
    fn record_finished_catch_up(&mut self, at: RunTime, height: u64) {
        let Some((blocks, took)) = self.catch_up_totals(at) else { return };
        let Some(catch_up) = &self.catch_up else { return };
        if blocks <= HISTORY_BLOCKS {
            return;
        }

        let heights = (catch_up.base(self.start), height);
        let senders = catch_up.senders();
        self.past.last = Some(Finished { heights, blocks, took, ended_at: at, senders });
    }

    /// Records which peer sent the headers and when the last ones arrived, when the node reports
    /// the height of its best header. If that height is far above the previous one, the headers are
    /// attributed to the peer that was asked for them.
    fn record_headers(&mut self, at: RunTime, headers: u64, target: u64) {
        let Some((_, time)) = self.catch_up_totals(at) else { return };
        let Some(catch_up) = &mut self.catch_up else { return };
        if let Some(from) = &self.from
            && is_history(self.headers, headers)
        {
            catch_up.note_headers(from);
        }
        if headers > self.start && !is_history(headers, target) && !is_searching(self.phase) {
            catch_up.note_last_headers(time);
        }
    }

    fn note_progress(&mut self, at: RunTime) {
        if let Some(catch_up) = &mut self.catch_up {
            catch_up.note_progress(at);
        }
    }

    fn clear_requests(&mut self) {
        self.ranges.clear();
        for download in self.downloads.values_mut() {
            download.requested = 0;
            download.window = 0;
        }
    }

    fn add_ranges(&mut self, ranges: &[(u64, u64)], state: DownloadState) {
        let valid = ranges.iter().filter(|(first, last)| first <= last).take(DOWNLOAD_RANGES);
        self.ranges.extend(valid.map(|&(first, last)| BlockRange { first, last, state }));
        self.ranges.sort_by_key(|range| range.first);
    }

    fn count_block(&mut self, at: RunTime, connection: ConnectionId) {
        let Download { received, progress, .. } = self.downloads.entry(connection).or_default();
        increase(received, 1);
        if is_downloading(self.phase) {
            progress.get_or_insert_with(|| Progress::new(at, *received)).update(at, *received);
        }
    }

    /// Updates since when the node has been lagging. `behind` is the number of blocks that it lacks
    /// of its own branch.
    pub(crate) fn tick(&mut self, now: RunTime, behind: u64) {
        if behind < LAG_BLOCKS {
            self.behind_since = None;
        } else {
            self.behind_since.get_or_insert(now);
        }
    }

    /// Adds a sample to the history of the node's lag. Its tip is at `height`, and should be at
    /// `goal`.
    pub(crate) fn sample_lag(&mut self, now: RunTime, height: u64, goal: u64) {
        self.past.sample_lag(now, goal.max(self.target).saturating_sub(height));
    }

    /// Returns the details of a node's sync for the dashboard. `node` must be completely filled in.
    pub(crate) fn details(&self, node: &NodeSnapshot) -> SyncDetails {
        let mut details =
            self.catch_up.as_ref().map(|catch_up| catch_up.details(node)).unwrap_or_default();
        self.past.fill(&mut details);
        details
    }

    pub(crate) fn stop(&mut self) {
        *self = Self::default();
    }

    /// The state of a running node whose tip is at `height` and should be at `goal`.
    pub(crate) fn node_state(&self, now: RunTime, height: u64, goal: u64) -> NodeState {
        let lag = goal.saturating_sub(height);
        let missing = self.target.saturating_sub(height).max(lag);
        let is_syncing = matches!(self.phase, SyncPhase::Headers | SyncPhase::State)
            || is_downloading(self.phase);
        let is_overdue = self.behind_since.is_some_and(|since| now.since(since) >= LAG_GRACE);

        if is_syncing && missing >= LAG_BLOCKS {
            NodeState::Syncing
        } else if is_overdue && lag >= LAG_BLOCKS {
            NodeState::Lagging
        } else {
            NodeState::Ok
        }
    }

    pub(crate) const fn target(&self) -> u64 {
        self.target
    }

    /// Returns the number of blocks that peers have sent in the current catch-up, and how long it
    /// has run. Returns `None` if there is no catch-up.
    pub(crate) fn catch_up_totals(&self, now: RunTime) -> Option<(u64, Duration)> {
        let catch_up = self.catch_up.as_ref()?;
        let current =
            if is_catching_up(self.phase) { now.since(self.since) } else { Duration::ZERO };
        Some((catch_up.received(), catch_up.earlier().saturating_add(current)))
    }

    /// Discards the measured download speed, so that it is measured afresh.
    pub(crate) fn forget_speed(&mut self) {
        self.progress.forget_rate();
        for download in self.downloads.values_mut() {
            download.progress = None;
        }
    }

    /// When the download of a chain that is known to exist last made progress, if that was too long
    /// ago.
    fn stalled_since(&self, now: RunTime, node: &NodeSnapshot) -> Option<RunTime> {
        let is_behind = self.target > node.height || node.state == NodeState::Syncing;
        let is_proven = is_catching_up(self.phase) && (!is_searching(self.phase) || is_behind);
        let since = self.catch_up.as_ref()?.last_progress();
        (is_proven && now.since(since) >= STALLED).then_some(since)
    }

    /// Returns the speed of the sync in blocks per second. The tip stands still while another
    /// branch is downloaded, so the arriving blocks count then.
    fn speed(&self, now: RunTime) -> Option<f64> {
        if self.validated > 0 {
            return self.progress.rate(now);
        }
        let rates =
            self.downloads.values().filter_map(|download| download.progress.as_ref()?.rate(now));
        rates.reduce(|sum, rate| sum + rate)
    }

    /// Fills in the sync state of a snapshot's node, which must already have its state, height,
    /// failures and peers. `lag` is `None` if its height is unknown.
    pub(crate) fn fill(
        &self,
        node: &mut NodeSnapshot,
        now: RunTime,
        lag: Option<u64>,
        obstacle: Option<Obstacle>,
    ) {
        let stalled_since = self.stalled_since(now, node);
        node.lag = lag.unwrap_or_default();
        node.sync = model::NodeSync {
            phase: self.phase,
            was_complete: self.was_complete,
            since: self.since.output(),
            target: self.target,
            headers: self.headers,
            downloaded: self.downloaded,
            validated: self.validated,
            blocks_per_second: 0.0,
            eta: None,
            from: self.from.clone(),
            state: self.state,
            history: self.history,
            start: self.start,
            ranges: self.ranges.clone(),
            stalled_since: stalled_since.map(RunTime::output),
            obstacle,
        };

        // A node stores none of the headers that it refuses, and so reports itself as synced.
        // Correct that.
        if obstacle.is_some() && self.phase == SyncPhase::Synced {
            node.sync.phase = SyncPhase::Discovering;
        }
        if let Some(Obstacle::Clock { height, .. }) = obstacle {
            node.sync.target = self.target.max(height);
            node.lag = node.lag.max(height.saturating_sub(node.height));
        }

        let is_moving = stalled_since.is_none() && node.sync_failure().is_none();
        if is_moving && is_downloading(self.phase) {
            node.sync.blocks_per_second = self.speed(now).unwrap_or(0.0);
            node.sync.eta = self.progress.eta(now, self.target.saturating_sub(node.height));
        }

        let senders = match node.download() {
            Some(_) => self.catch_up.as_ref().map(CatchUp::senders),
            None => self.past.last.as_ref().map(|last| Arc::clone(&last.senders)),
        };
        for peer in &mut node.peers {
            let download = self.downloads.get(&ConnectionId(peer.connection));
            let since_connected = download.map_or(0, |download| download.received);
            let in_catch_up = senders.as_ref().and_then(|senders| senders.count(&peer.name));
            peer.received_blocks = in_catch_up.unwrap_or(since_connected);

            let Some(download) = download else { continue };
            peer.requested_blocks = (download.requested, download.window);
            if is_moving && let Some(progress) = &download.progress {
                peer.blocks_per_second = progress.rate(now).unwrap_or(0.0);
            }
        }
    }
}

/// Whether a node that synchronizes up to the height `target` downloads this block to catch up, and
/// not because it is new.
pub(crate) fn is_history(height: u64, target: u64) -> bool {
    height.saturating_add(HISTORY_BLOCKS) < target
}

/// Whether the node asks for the headers of a better chain in this phase.
pub(crate) const fn is_searching(phase: SyncPhase) -> bool {
    matches!(phase, SyncPhase::Discovering | SyncPhase::Headers)
}

const fn is_downloading(phase: SyncPhase) -> bool {
    matches!(phase, SyncPhase::Blocks | SyncPhase::Validating)
}

const fn is_catching_up(phase: SyncPhase) -> bool {
    !matches!(phase, SyncPhase::Idle | SyncPhase::Synced | SyncPhase::Paused)
}
