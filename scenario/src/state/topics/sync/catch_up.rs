//! One synchronization, from the first request until the node has the whole chain. It continues
//! after a time without peers.

use crate::state::limits::{HEADER_SOURCES, PENDING_REQUESTS};
use crate::state::model::{AwaitedBlock, NodeSnapshot, Senders, SyncDetails};
use crate::state::topics::bounded::increase;
use crate::state::topics::time::RunTime;
use rumormill_node::proto::ConnectionId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct CatchUp {
    /// The number of blocks that peers have sent in the catch-up.
    received: u64,
    /// The number of blocks that the node has mined during the catch-up, which bring it no closer
    /// to its peers' chain.
    mined: u64,
    /// How long the catch-up ran before its last interruption.
    earlier: Duration,
    /// When the catch-up began or resumed, or when anything last arrived for it.
    last_progress: RunTime,
    /// The peers that have taken part in the catch-up. The histories of earlier releases lack this
    /// field.
    #[serde(default)]
    sources: Sources,
}

/// The peers that were asked for headers and blocks in a catch-up, and those that sent them.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Sources {
    headers_from: Vec<String>,
    headers_took: Option<Duration>,
    senders: Arc<Senders>,
    /// The height of the lowest block that has arrived.
    lowest: Option<u64>,
    /// The latest request for each height whose block hasn't arrived.
    requests: BTreeMap<u64, (ConnectionId, RunTime)>,
}

impl CatchUp {
    pub(super) fn new(at: RunTime, height: u64) -> Self {
        let sources = Sources { senders: Arc::new(Senders::above(height)), ..Sources::default() };
        Self { received: 0, mined: 0, earlier: Duration::ZERO, last_progress: at, sources }
    }

    pub(super) fn note_headers(&mut self, from: &str) {
        let names = &mut self.sources.headers_from;
        if names.len() < HEADER_SOURCES && !names.iter().any(|name| name == from) {
            names.push(from.to_owned());
        }
    }

    pub(super) fn note_last_headers(&mut self, after: Duration) {
        self.sources.headers_took.get_or_insert(after);
    }

    pub(super) fn note_request(&mut self, at: RunTime, height: u64, connection: ConnectionId) {
        let requests = &mut self.sources.requests;
        requests.insert(height, (connection, at));
        if requests.len() > PENDING_REQUESTS {
            requests.pop_first();
        }
    }

    pub(super) fn count_received(&mut self, at: RunTime, height: u64, from: &str) {
        increase(&mut self.received, 1);
        self.sources.requests.remove(&height);
        self.sources.lowest = Some(self.sources.lowest.map_or(height, |lowest| lowest.min(height)));
        Arc::make_mut(&mut self.sources.senders).add(height, from);
        self.note_progress(at);
    }

    /// Returns the height above which blocks have been downloaded. It is below `start` if the
    /// download replaces blocks of the node's own branch.
    pub(super) fn base(&self, start: u64) -> u64 {
        self.sources.lowest.map_or(start, |lowest| start.min(lowest.saturating_sub(1)))
    }

    pub(super) fn senders(&self) -> Arc<Senders> {
        Arc::clone(&self.sources.senders)
    }

    pub(super) fn details(&self, node: &NodeSnapshot) -> SyncDetails {
        let Sources { headers_from, headers_took, requests, .. } = &self.sources;
        let height = node.height.saturating_add(1);
        let awaited = requests.get(&height).and_then(|(connection, at)| {
            Some(AwaitedBlock {
                height,
                from: node.peer(connection.0)?.name.clone(),
                requested_at: at.output(),
            })
        });
        SyncDetails {
            headers_from: headers_from.clone(),
            headers_took: *headers_took,
            senders: self.senders(),
            awaited,
            ..SyncDetails::default()
        }
    }

    pub(super) const fn count_mined(&mut self) {
        increase(&mut self.mined, 1);
    }

    pub(super) const fn note_progress(&mut self, at: RunTime) {
        self.last_progress = at;
    }

    pub(super) const fn interrupt(&mut self, after: Duration) {
        self.earlier = self.earlier.saturating_add(after);
    }

    pub(super) const fn received(&self) -> u64 {
        self.received
    }

    pub(super) const fn mined(&self) -> u64 {
        self.mined
    }

    pub(super) const fn earlier(&self) -> Duration {
        self.earlier
    }

    pub(super) const fn last_progress(&self) -> RunTime {
        self.last_progress
    }
}

#[cfg(test)]
mod tests {
    use crate::state::model::{Direction, SyncPhase};
    use crate::testing::run::{Run, id};

    #[test]
    fn last_catch_up_includes_the_blocks_that_replaced_the_own_branch() {
        let mut run = Run::new(1);
        run.tip(100, 0, 107, 7);
        run.connect_end(200, 0, id(7), 1, Direction::Outbound);
        run.sync(300, 0, SyncPhase::Blocks, 7, 15);
        for height in 1..=15 {
            run.body(400, 0, height, height, (7, 1));
        }
        run.tip(500, 0, 15, 15);
        run.sync(500, 0, SyncPhase::Synced, 15, 15);

        let snapshot = run.snapshot(1_000);
        let last = snapshot.sync_details[&0].last.as_ref().unwrap();
        assert_eq!((last.blocks, last.heights), (15, (0, 15)));
        assert!((1..=15).all(|height| last.senders.of(height).is_some()));
    }
}
