//! Chain sync: downloads headers first, then bodies from every peer that has them, and validates
//! the blocks in order.
//!
//! Every block from a peer comes in here, whether it was just mined or is part of the initial block
//! download. The other direction is in `relay`, which announces blocks to peers and serves their
//! requests, and also handles all transactions. New blocks of this node come from `miner`.
//!
//! Each peer may offer its own branch. All branches are downloaded at the same time, each from the
//! peers that offer it, so a peer that withholds the bodies of its headers delays only its own
//! branch. The bodies of new blocks arrive as compact blocks (as in BIP 152), and a new node can
//! start from a snapshot of the state.
//!
//! A block takes four steps. `headers` stores its header, `body_requests` asks a peer for its body,
//! `bodies` adds that to the ledger, and the driver validates it. A small new block arrives whole,
//! and skips the first two.
//!
//! Some terms recur in these files:
//!
//! - A peer *claims* the work of its chain, and *proves* it with headers.
//! - A *newcomer* is a peer that is catching up too. It *shares* its progress by announcing old
//!   blocks.
//! - A *rival* branch lacks this node's final block.
//! - A *refused* chain is one whose headers the node doesn't store: a rival, one from the future,
//!   or one of low work.
//! - A peer is *withholding* if it failed to send the last body that was requested from it.
//!
//! Two functions end nearly every handler, and start whatever has become possible:
//! [`Synchronizer::advance`] the next validation, and [`Synchronizer::schedule`] the next requests.
//!
//! | File | Topic |
//! |---|---|
//! | `header_requests` | chooses the peer to ask for headers, and waits for its answer |
//! | `headers` | checks and stores headers, limits those without a validated block |
//! | `claims` | notes what peers claim and prove, and limits the wait for proof |
//! | `tip_checks` | finds chains whose announcements the node has missed |
//! | `catch_up` | decides whether the node is catching up, and whether it ever has |
//! | `downlink` | measures the node's download bandwidth, and limits the peers that send at once |
//! | `convoy` | downloads through another newcomer while the source is crowded |
//! | `low_work` | follows chains of low work without storing them |
//! | `body_sources` | chooses the peers to ask for bodies |
//! | `body_requests` | requests bodies, and waits for them |
//! | `slow_source` | asks a much faster peer for a new block that is still arriving |
//! | `bodies` | adds bodies to the ledger, and handles their verdicts |
//! | `compact` | completes compact blocks |
//! | `snapshot` | starts from a downloaded state |
//! | `history` | backfills the blocks before a snapshot, and those that the store has lost |
//! | `pruned` | notices that all peers have pruned the next block |
//! | `wanted` | finds blocks that a protocol names |
//! | `rivals` | ignores branches without the final block |
//! | `obstacles` | remembers why a peer's chain cannot be followed, and asks again |
//! | `refused` | follows the chains that aren't stored, one header at a time |
//! | `progress` | reports the phase of synchronization and the downloads |

mod bodies;
mod body_requests;
mod body_sources;
mod catch_up;
mod claims;
mod compact;
mod convoy;
mod downlink;
mod header_requests;
mod headers;
mod history;
mod low_work;
mod obstacles;
mod progress;
mod pruned;
mod refused;
mod rivals;
mod slow_source;
mod snapshot;
mod tip_checks;
mod wanted;

use super::context::Context;
use super::limits::{BODY_SOURCES, KNOWN_BLOCKS_PER_PEER, SOUGHT_HEADERS};
use super::peer_data::PeerSync;
use super::peers::{Peers, Sender};
use super::{ConnectionId, Output, SyncMode, SyncPhase, Time, config};
use crate::chain::{Block, BlockId, Ledger, Need};
use crate::small_map::SmallMap;
use crate::util::LogThrottle;
use crate::wire::Hello;
use body_requests::BodyRequest;
use claims::Distrust;
use convoy::Convoy;
use downlink::Downlink;
use pruned::Gap;
pub(crate) use snapshot::answer_state_part;
use snapshot::{DownloadMode, SnapshotDownload};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wanted::Search;

/// Downloads and validates chains.
pub(crate) struct Synchronizer {
    pub(crate) ledger: Ledger,
    /// The peer that headers are requested from.
    headers_from: Option<ConnectionId>,
    /// Whether any peer may have headers that the node lacks. Every event that can cause this sets
    /// the flag, so that the peers needn't be scanned after every message.
    has_offers: bool,
    /// The pending requests for bodies. Each body is requested from one peer at a time.
    requests: BTreeMap<BlockId, BodyRequest>,
    /// For each requested block body, the peers that failed to send it, and when.
    failed_sources: BTreeMap<BlockId, SmallMap<ConnectionId, Time>>,
    /// The senders of bodies that are not validated yet, by the height and id of the block.
    senders: BTreeMap<(u64, BlockId), Sender>,
    /// The request id of the pending [`Output::Load`] for the ledger, if any.
    pub(crate) loading: Option<u64>,
    /// The block that a user has last submitted. Its branch is kept like one that a peer offers,
    /// because more may follow.
    pub(crate) last_submitted: Option<BlockId>,
    /// When [`Synchronizer::schedule`] last ran.
    scheduled_at: Time,
    /// When `Timer::DownloadStall` next checks whether the download of the next block to validate
    /// is late.
    stall_check_at: Option<Time>,
    /// The size of the largest recent block body, which limits how many are requested at a time.
    body_size: Option<usize>,
    /// The number of bodies that peers have sent in the current synchronization.
    downloaded: u64,
    /// Whether the user paused the synchronization.
    is_paused: bool,
    /// The time until which no blocks are requested, because the download rate limit has been
    /// reached.
    throttled_until: Time,
    /// Whether the node is searching for a snapshot to continue from; see `snapshot`.
    seeks_snapshot: bool,
    snapshot_download: Option<SnapshotDownload>,
    /// Blocks from before the snapshot that have to be stored.
    history: Vec<Arc<Block>>,
    /// The phase that was last reported, and when.
    reported: Option<(SyncPhase, Time)>,
    /// The last reported number of old blocks that the node lacks.
    reported_history: u64,
    gap: Option<Gap>,
    search: Search,
    /// When the last [`Event::Downloads`](super::Event::Downloads) was emitted.
    reported_downloads: Option<Time>,
    /// The deadline for peers to prove the chains that they claim to have.
    claims_until: Time,
    /// Whether a peer has sent any new header since the node began to wait for proof of claimed
    /// chains. Only then does the wait end early, or begin again after a time without peers.
    /// Starting the node or pausing synchronization counts as such a proof.
    has_seen_proof: bool,
    distrust: Distrust,
    /// When an old block was last validated.
    last_progress: Time,
    /// Whether the node has been in sync with a peer since it started.
    has_caught_up: bool,
    /// The measurement of the node's download bandwidth, which is present only while it is catching
    /// up.
    downlink: Option<Downlink>,
    convoy: Convoy,
    /// Whether any peer may be on a chain that this node refuses to follow for now.
    has_obstacles: bool,
    future_headers: LogThrottle,
    rival_warnings: LogThrottle,
}

impl Synchronizer {
    pub(crate) fn new(mut ledger: Ledger, config: &config::SyncConfig) -> Self {
        let seeks_snapshot = config.mode == SyncMode::Snapshot && ledger.tip().height == 0;
        ledger.set_snapshot_search(seeks_snapshot);
        Self {
            ledger,
            headers_from: None,
            has_offers: true,
            requests: BTreeMap::new(),
            failed_sources: BTreeMap::new(),
            senders: BTreeMap::new(),
            loading: None,
            last_submitted: None,
            scheduled_at: Time(0),
            stall_check_at: None,
            body_size: None,
            downloaded: 0,
            is_paused: false,
            throttled_until: Time(0),
            seeks_snapshot,
            snapshot_download: None,
            history: Vec::new(),
            reported: None,
            reported_history: 0,
            gap: None,
            search: Search::default(),
            reported_downloads: None,
            claims_until: Time(0),
            has_seen_proof: true,
            distrust: Distrust::default(),
            last_progress: Time(0),
            has_caught_up: false,
            downlink: None,
            convoy: Convoy::default(),
            has_obstacles: false,
            future_headers: LogThrottle::default(),
            rival_warnings: LogThrottle::default(),
        }
    }

    /// Requests what is missing: headers of heavier chains, and the bodies of all branches.
    pub(crate) fn schedule(&mut self, cx: &mut Context, peers: &mut Peers) {
        if cx.stopping {
            return;
        }
        self.scheduled_at = cx.now;
        self.update_catch_up(cx, peers);
        self.update_convoy(cx, peers);

        if !self.is_paused {
            self.check_gap(cx, peers);
            self.request_best_headers(cx, peers);
            let mode = self.continue_snapshot(cx, peers);
            if mode == DownloadMode::Blocks {
                self.request_wanted(cx, peers);
                self.request_bodies(cx, peers);
                self.request_history(cx, peers);
            }
        }
        self.report(cx, peers);
    }

    /// Starts the next validation and requests after a block has arrived or been validated. During
    /// a catch-up, hundreds of blocks arrive at the same moment. If requests were already scheduled
    /// in that moment, further ones wait for the verdict of the running validation.
    pub(crate) fn continue_after_block(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.advance(cx);

        let is_within_batch =
            self.is_catching_up() && self.ledger.is_validating() && self.scheduled_at == cx.now;
        if !is_within_batch {
            self.schedule(cx, peers);
        }
    }

    /// Records the chain that a peer reported in its handshake. The caller must then call
    /// [`Synchronizer::schedule`].
    pub(crate) fn on_hello(&mut self, cx: &Context, peer: &mut PeerSync, hello: &Hello) {
        peer.on_hello(hello, &cx.config.sync);
        peer.check.quiet_since = cx.now;
        self.has_offers = true;
    }

    /// Returns whether synchronization is idle, with nothing that the passage of time alone could
    /// change.
    pub(crate) fn is_settled(&self) -> bool {
        let awaits_peers = self.headers_from.is_some()
            || !self.requests.is_empty()
            || !self.failed_sources.is_empty()
            || self.gap.is_some()
            || self.has_obstacles;
        if awaits_peers || self.seeks_snapshot || self.is_active() {
            return false;
        }

        self.ledger.wanted().is_empty()
            && !self.ledger.has_branches()
            && self.ledger.first_block() <= 1
    }

    /// Pauses or resumes all requests for headers and blocks.
    pub(crate) fn set_paused(&mut self, cx: &mut Context, peers: &mut Peers, paused: bool) {
        self.is_paused = paused;
        self.has_seen_proof |= paused;
        self.schedule(cx, peers);
    }

    /// Lets the ledger continue: loads or validates the next blocks.
    pub(crate) fn advance(&mut self, cx: &mut Context) {
        match self.ledger.next_need() {
            Need::Nothing => {}
            Need::Load(ids) => {
                // Only one load runs at a time. The ledger asks for a skipped one again after
                // `end_loads`.
                if self.loading.is_none() {
                    let request = cx.next_request();
                    self.loading = Some(request);
                    cx.out.push(Output::Load { request, ids });
                }
            }
            Need::Validate(job) => cx.out.push(Output::Validate(job)),
        }
    }

    /// Passes blocks that the store has loaded for a reorg to the ledger, and continues validating.
    pub(crate) fn on_loaded(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        blocks: Vec<(BlockId, Option<Arc<Block>>)>,
    ) {
        self.loading = None;
        for (id, block) in blocks {
            match block {
                Some(block) => {
                    self.ledger.insert_body(id, block);
                }
                // The store lacks the body, so it has to be requested from peers.
                None => self.ledger.forget_body(&id),
            }
        }
        self.ledger.end_loads();
        self.advance(cx);
        self.schedule(cx, peers);
    }

    /// Requests from other peers whatever was requested over a connection that has closed.
    pub(crate) fn release_requests(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        if self.headers_from == Some(connection) {
            self.headers_from = None;
        }
        self.release_part_requests(connection);
        if let Some(peer) = peers.get_mut(&connection) {
            if peer.sync.headers_request.take().is_some() {
                self.distrust.note_failure(peer, cx.now);
            }
            for id in std::mem::take(&mut peer.sync.bodies) {
                self.remove_request(&id);
            }
            self.schedule(cx, peers);
        }
    }

    /// Takes the blocks from before the snapshot that have arrived since the last call.
    pub(crate) fn take_history(&mut self) -> Vec<Arc<Block>> {
        std::mem::take(&mut self.history)
    }

    /// Records that a peer failed to send a body, so that it isn't asked for it again for a while.
    fn note_failed_source(&mut self, id: BlockId, connection: ConnectionId, now: Time) {
        self.failed_sources.entry(id).or_default().insert(connection, now);
    }

    /// Returns whether a peer has recently failed to send the body of a block.
    fn has_failed_to_send(&self, id: &BlockId, connection: &ConnectionId) -> bool {
        self.failed_sources
            .get(id)
            .is_some_and(|failed_sources| failed_sources.contains_key(connection))
    }

    /// Forgets old failures of peers to send a body, since they may have the block by now.
    pub(crate) fn expire_failed_sources(&mut self, cx: &Context) {
        self.failed_sources.retain(|_, failed_sources| {
            failed_sources.retain(|_, at| cx.now.since(*at) < cx.config.sync.retry);
            !failed_sources.is_empty()
        });
    }

    /// Extends the deadlines of all body requests by `pause`, a time during which this node wasn't
    /// running.
    pub(crate) fn extend_deadlines(&mut self, pause: Duration) {
        for request in self.requests.values_mut() {
            request.at = request.at + pause;
        }
    }

    /// Returns the name, current size and limit of each of the synchronizer's bounded collections.
    pub(crate) fn sizes(
        &self,
        peers: &Peers,
        config: &config::SyncConfig,
    ) -> [(&'static str, usize, usize); 4] {
        let most = |count: fn(&PeerSync) -> usize| {
            peers.values().map(|peer| count(&peer.sync)).max().unwrap_or(0)
        };
        [
            (
                "known blocks of one peer",
                most(|sync| sync.known_blocks.len()),
                KNOWN_BLOCKS_PER_PEER,
            ),
            (
                "bodies requested from one peer",
                most(|sync| sync.bodies.len()),
                config.parallel_downloads,
            ),
            ("senders of bodies", self.senders.len(), BODY_SOURCES),
            ("headers of a search", self.search.len(), SOUGHT_HEADERS),
        ]
    }
}

#[cfg(test)]
mod tests;
