//! The state of one node, derived from its events.

use super::apply_event::saturating_u32;
use super::connections::{Connections, RecentCounts, push_bounded};
use super::history::Shift;
use super::limits::{
    BANS, DOWNLOAD_RANGES, KINDS, LAG_BLOCKS, LAG_GRACE, MAIN_BLOCKS, NODE_BLOCKS, RATE_SECONDS, STATS_GAP, TRAFFIC_SAMPLES,
    WARNINGS,
};
use super::model::{Ban, BlockLine, BlockRange, DownloadState, Node, NodeState, Sync, SyncPhase, TrafficSample};
use super::sync_progress::Progress;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::{Condition, KindCount, PeerDownloads, PeerTraffic};
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct NodeView {
    /// Without the data of `connections`, `blocks` and `progress`, which are added to each snapshot.
    pub node: Node,
    /// Its id, once it has started.
    pub id: NodeId,
    /// It is left out of snapshots.
    pub is_removed: bool,
    pub connections: Connections,
    pub blocks: RecentBlocks,
    pub progress: Progress,
    /// Height at which the current synchronization began. It continues after a time without peers.
    sync_start: Option<u64>,
    /// Received duplicates since the node started.
    pub duplicates: u64,
    /// Received messages by kind since the node started.
    pub received: Vec<(KindCount, RecentCounts)>,
    /// The end of the last second whose traffic is known; `None` before the node started.
    measured_until: Option<Duration>,
    /// When the node last reported its traffic.
    pub last_report: Option<Duration>,
    /// Measured seconds since the node started, at most [`RATE_SECONDS`].
    seconds: u32,
    /// Since when the node is at least [`LAG_BLOCKS`] behind.
    behind_since: Option<Duration>,
}

impl NodeView {
    pub(super) fn new(index: u32, name: String) -> Self {
        Self { node: Node { index, name, ..Node::default() }, ..Self::default() }
    }

    /// Resets everything but what the preset says, the address, the traffic history and whether a fault pauses the node.
    pub(super) fn restart(&mut self, at: Duration) {
        self.skip_seconds(self.unmeasured(at).as_secs());
        let Node { index, name, group, adversary, is_paused, address, traffic, .. } = std::mem::take(&mut self.node);
        let sync = Sync { since: at, ..Sync::default() };
        let kept = Node { index, name, group, adversary, is_paused, address, traffic, ..Node::default() };
        let node = Node { state: NodeState::Ok, state_since: at, started_at: at, tip_since: at, sync, ..kept };
        *self = Self { node, measured_until: Some(at), ..Self::default() };
    }

    pub(super) fn stop(&mut self, at: Duration, reason: String) {
        set_state(&mut self.node, NodeState::Down, at);
        (self.node.reason, self.node.is_silent) = (Some(reason), false);
        self.node.sync = Sync::default();
        self.node.mempool = (0, 0);
        self.node.reachability = Default::default();
        self.node.values.clear();
        self.node.absent_peers.clear();
        self.received.clear();
        self.connections = Connections::default();
        self.behind_since = None;
    }

    /// Of a node that is watched from now on, only the present is known. Its counters have grown since its start, and say nothing
    /// about the last seconds.
    pub(super) fn forget_past(&mut self, now: Duration) {
        self.node.lacks_history = true;
        self.node.traffic.clear();
        self.connections.forget_rates();
        self.received.iter_mut().for_each(|(_, recent)| *recent = RecentCounts::default());
        (self.measured_until, self.seconds) = (Some(self.last_report.unwrap_or(now)), 0);
    }

    /// Moves all its moments.
    pub(super) fn shift(&mut self, shift: Shift<'_>) {
        let Node { state_since, alone_since, tip_since, started_at, sync, absent_peers, warnings, bans, address_book, .. } =
            &mut self.node;
        [state_since, alone_since, tip_since, started_at, &mut sync.since].into_iter().for_each(shift);
        for peer in absent_peers.iter_mut().map(Arc::make_mut) {
            peer.next_attempt.iter_mut().chain([&mut peer.since]).for_each(shift);
        }
        warnings.iter_mut().map(|(at, _)| at).chain(bans.iter_mut().map(|ban| &mut ban.until)).for_each(shift);
        address_book.iter_mut().for_each(|book| shift(&mut Arc::make_mut(book).at));
        [&mut self.measured_until, &mut self.last_report, &mut self.behind_since].into_iter().flatten().for_each(shift);
        self.blocks.blocks.iter_mut().for_each(|(.., line)| shift(&mut line.at));
        self.progress.shift(shift);
        self.connections.shift(shift);
    }

    pub(super) fn set_tip(&mut self, at: Duration, height: u64, id: BlockId) {
        let tip = id.to_string();
        if self.node.tip != tip {
            (self.node.tip, self.node.tip_since, self.node.stall) = (tip, at, None);
        }
        self.node.height = height;
        let sync = &mut self.node.sync;
        let is_synced = matches!(sync.phase, SyncPhase::Idle | SyncPhase::Synced);
        sync.headers = if is_synced { height } else { sync.headers.max(height) };
        sync.target = if is_synced { height } else { sync.target.max(height) };
        self.blocks.tip = id;
    }

    pub(super) fn set_sync(&mut self, at: Duration, phase: SyncPhase, height: u64, target: u64) {
        let sync = &mut self.node.sync;
        let was_downloading = is_downloading(sync.phase);
        // The steps of a synchronization have one time together.
        let is_step = |phase| !matches!(phase, SyncPhase::Idle | SyncPhase::Synced | SyncPhase::Paused);
        if phase != sync.phase && !(is_step(phase) && is_step(sync.phase)) {
            sync.since = at;
        }
        sync.was_complete = phase == SyncPhase::Synced || is_searching(phase) && (sync.was_complete || self.node.is_first);
        sync.phase = phase;
        sync.target = target;
        sync.start = *self.sync_start.get_or_insert(height);
        sync.validated = height.saturating_sub(sync.start);
        if phase == SyncPhase::Synced {
            self.sync_start = None;
        }
        match (was_downloading, is_downloading(phase)) {
            (false, true) => self.progress = Progress::new(at, height),
            (true, true) => self.progress.update(at, height),
            (true, false) => {
                self.set_downloads(&[], &[], &[]);
                self.connections.list.iter_mut().for_each(|connection| connection.blocks = None);
            }
            (false, false) => {}
        }
    }

    /// The blocks that the current synchronization has added when the tip is at a height; `None` without one.
    pub(super) fn synchronized_blocks(&self, height: u64) -> Option<u64> {
        height.checked_sub(self.sync_start?)
    }

    /// Takes what the node reports while it downloads blocks. Peers that are not in the list have no requests.
    pub(super) fn set_downloads(&mut self, peers: &[PeerDownloads], requested: &[(u64, u64)], downloaded: &[(u64, u64)]) {
        let ranges = |ranges: &[(u64, u64)], state| {
            let ranges = ranges.iter().filter(|(first, last)| first <= last);
            ranges.take(DOWNLOAD_RANGES).map(|&(first, last)| BlockRange { first, last, state }).collect::<Vec<_>>()
        };
        let mut all = ranges(requested, DownloadState::Requested);
        all.extend(ranges(downloaded, DownloadState::Downloaded));
        all.sort_by_key(|range| range.first);
        self.node.sync.ranges = all;
        self.connections.list.iter_mut().for_each(|connection| connection.peer.requested_blocks = (0, 0));
        for peer in peers {
            if let Some(connection) = self.connections.get_mut(peer.connection) {
                connection.peer.requested_blocks = (saturating_u32(peer.requested), saturating_u32(peer.window));
            }
        }
    }

    /// Adds a ban. If there are too many, the one that ends first is removed.
    pub(super) fn add_ban(&mut self, ban: Ban) {
        let bans = &mut self.node.bans;
        bans.retain(|other| other.id != ban.id);
        if bans.len() >= BANS
            && let Some(first) = (0..bans.len()).min_by_key(|&position| bans[position].until)
        {
            bans.remove(first);
        }
        bans.push(ban);
    }

    /// Keeps a warning for a while.
    pub(super) fn add_warning(&mut self, at: Duration, text: &str) {
        self.node.warning_count = self.node.warning_count.saturating_add(1);
        let text = sanitize(text);
        self.node.warnings.retain(|(_, known)| *known != text);
        push_bounded(&mut self.node.warnings, (at, text), WARNINGS);
    }

    /// Takes what fails. The warnings about it are no longer needed.
    pub(super) fn set_condition(&mut self, Condition { is_first, failures }: &Condition) {
        self.node.is_first = *is_first;
        self.node.failures = failures.iter().map(|failure| (sanitize(&failure.part), sanitize(&failure.error))).collect();
        let failures = &self.node.failures;
        self.node.warnings.retain(|(_, text)| failures.iter().all(|(_, error)| error != text));
    }

    /// Takes the counters that a node reports every second. Returns the traffic since the last report.
    pub(super) fn update_traffic(&mut self, at: Duration, peers: &[PeerTraffic]) -> TrafficSample {
        // A report that is late or follows a lost one contains the traffic of several seconds.
        let seconds = self.unmeasured(at).saturating_add(Duration::from_millis(500)).as_secs();
        self.skip_seconds(seconds.saturating_sub(1));
        self.begin_second();
        let sample = self.connections.update_traffic(peers);
        self.end_second();
        (self.measured_until, self.last_report) = (Some(at), Some(at));
        sample
    }

    /// Takes the counters of messages after those of the traffic, and adds the new messages to `totals`.
    pub(super) fn update_messages(&mut self, kinds: &[KindCount], totals: &mut BTreeMap<Cow<'static, str>, KindCount>) {
        // New kinds appear between the known ones.
        let mut before = std::mem::take(&mut self.received).into_iter().peekable();
        for kind in kinds.iter().take(KINDS) {
            let (old, mut recent) = before.next_if(|(old, _)| old.kind == kind.kind).unwrap_or_default();
            recent.add(kind.count.saturating_sub(old.count));
            if old != *kind {
                add_new(totals.entry(kind.kind.clone()).or_default(), kind, &old);
            }
            self.received.push((kind.clone(), recent));
        }
    }

    /// The time since the last second whose traffic is known.
    fn unmeasured(&self, now: Duration) -> Duration {
        self.measured_until.map_or(Duration::ZERO, |until| now.saturating_sub(until))
    }

    fn begin_second(&mut self) {
        self.seconds = self.seconds.saturating_add(1).min(RATE_SECONDS as u32);
        self.connections.begin_second();
        self.received.iter_mut().for_each(|(_, recent)| recent.begin_second());
    }

    fn end_second(&mut self) {
        self.connections.update_rates(self.seconds);
        push_bounded(&mut self.node.traffic, self.connections.rate(), TRAFFIC_SAMPLES);
    }

    /// Adds seconds without traffic, so that a node that is down does not keep its last rates.
    fn skip_seconds(&mut self, seconds: u64) {
        for _ in 0..seconds.min(TRAFFIC_SAMPLES as u64) {
            self.begin_second();
            self.end_second();
        }
        self.measured_until = self.measured_until.map(|until| until.saturating_add(Duration::from_secs(seconds)));
    }

    /// Received messages by kind, with the number a second.
    pub(super) fn received_rates(&self) -> impl Iterator<Item = (&str, f64)> {
        self.received.iter().map(|(kind, recent)| (&*kind.kind, recent.rate(self.seconds)))
    }

    /// Updates what depends on the time: lag, state, and expired bans. `end` is the height at which its branch ends. The lag counts up
    /// to `best`, which is higher if no other node follows that branch: the node misses the blocks of the others, but is not slow.
    pub(super) fn refresh(&mut self, now: Duration, end: u64, best: u64) {
        let unmeasured = self.unmeasured(now);
        if unmeasured >= STATS_GAP {
            self.skip_seconds(unmeasured.as_secs() - 1);
        }
        self.connections.list.iter_mut().for_each(|connection| connection.losses.expire(now));
        if end.saturating_sub(self.node.height) < LAG_BLOCKS {
            self.behind_since = None;
        } else {
            self.behind_since.get_or_insert(now);
        }
        refresh_node(&mut self.node, self.behind_since, now, best);
    }

    pub(super) fn snapshot(&self, now: Duration, best: u64) -> Node {
        let mut node = self.node.clone();
        refresh_node(&mut node, self.behind_since, now, best);
        node.peers = self.connections.list.iter().map(|connection| connection.peer_at(now)).collect();
        node.blocks = self.blocks.main_chain().map(|(_, line)| line.clone()).collect();
        // Without the traffic of peers that have disconnected since.
        if let Some(last) = node.traffic.last_mut() {
            *last = self.connections.rate();
        }
        if is_downloading(node.sync.phase) && node.sync_failure().is_none() {
            node.sync.blocks_per_second = self.progress.rate(now);
            node.sync.eta = self.progress.eta(now, node.sync.target.saturating_sub(node.height));
        }
        node
    }
}

/// Updates lag, state and expired bans.
fn refresh_node(node: &mut Node, behind_since: Option<Duration>, now: Duration, best: u64) {
    node.bans.retain(|ban| ban.until > now);
    node.lag = best.saturating_sub(node.height);
    if !node.is_running() {
        return;
    }
    let missing = node.sync.target.saturating_sub(node.height).max(node.lag);
    let is_syncing = matches!(node.sync.phase, SyncPhase::Headers | SyncPhase::State | SyncPhase::Blocks | SyncPhase::Validating);
    let is_lagging = behind_since.is_some_and(|since| now.saturating_sub(since) >= LAG_GRACE);
    let state = if is_syncing && missing >= LAG_BLOCKS {
        NodeState::Syncing
    } else if is_lagging && node.lag >= LAG_BLOCKS {
        NodeState::Lagging
    } else {
        NodeState::Ok
    };
    set_state(node, state, now);
}

fn set_state(node: &mut Node, state: NodeState, at: Duration) {
    if node.state != state {
        (node.state, node.state_since) = (state, at);
    }
}

/// Whether the node asks for the headers of a better chain in this phase.
pub(super) fn is_searching(phase: SyncPhase) -> bool {
    matches!(phase, SyncPhase::Discovering | SyncPhase::Headers)
}

/// Whether blocks are downloaded or validated in this phase.
pub(super) fn is_downloading(phase: SyncPhase) -> bool {
    matches!(phase, SyncPhase::Blocks | SyncPhase::Validating)
}

/// The latest blocks that a node mined or received.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct RecentBlocks {
    /// Each block with its id and its parent's. The highest first.
    blocks: Vec<(BlockId, BlockId, BlockLine)>,
    tip: BlockId,
}

impl RecentBlocks {
    pub(super) fn add(&mut self, id: BlockId, parent: BlockId, line: BlockLine) {
        if self.blocks.iter().any(|(known, ..)| *known == id) {
            return;
        }
        let position = self.blocks.partition_point(|(.., other)| other.height > line.height);
        self.blocks.insert(position, (id, parent, line));
        if self.blocks.len() > NODE_BLOCKS {
            let main: Vec<_> = self.main_chain().map(|(position, _)| position).collect();
            if let Some(lowest) = (0..self.blocks.len()).rev().find(|position| !main.contains(position)) {
                self.blocks.remove(lowest);
            }
        }
    }

    /// A peer added a block of this node to its main chain.
    pub(super) fn accept(&mut self, id: BlockId) {
        if let Some((.., line)) = self.blocks.iter_mut().find(|(known, ..)| *known == id) {
            line.accepted += 1;
        }
    }

    /// Ids and names of the miners of all blocks.
    pub(super) fn miners_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut String)> {
        self.blocks.iter_mut().map(|(.., line)| (line.miner_id, &mut line.miner))
    }

    /// The known blocks from the tip down, with their positions.
    fn main_chain(&self) -> impl Iterator<Item = (usize, &BlockLine)> {
        let mut next = self.tip;
        let blocks = self.blocks.iter().enumerate().filter_map(move |(position, (id, parent, line))| {
            let is_next = *id == next;
            next = if is_next { *parent } else { next };
            is_next.then_some((position, line))
        });
        blocks.take(MAIN_BLOCKS)
    }
}

/// Adds what was counted since the last report.
fn add_new(totals: &mut KindCount, now: &KindCount, before: &KindCount) {
    for (total, new, old) in [
        (&mut totals.count, now.count, before.count),
        (&mut totals.bytes, now.bytes, before.bytes),
        (&mut totals.sent, now.sent, before.sent),
        (&mut totals.duplicates, now.duplicates, before.duplicates),
    ] {
        *total = total.saturating_add(new.saturating_sub(old));
    }
    for (reason, new) in &now.dropped {
        let (total, old) = (totals.dropped.entry(*reason).or_default(), before.dropped.get(reason).copied().unwrap_or(0));
        *total = total.saturating_add(new.saturating_sub(old));
    }
}

#[cfg(test)]
mod tests;
