//! Snapshot sync: joins a long chain by downloading all headers, the state after a recent block,
//! and then only the blocks after it. `history` backfills the older blocks.
//!
//! The *state* is the set of all accounts after a block, and a *snapshot* is the state that peers
//! keep at certain heights for new nodes. It is downloaded in *parts*, each of which is checked
//! against the state root in the block's header.
//!
//! The *search* for a snapshot can outlast several downloads. It ends when the node has jumped to a
//! snapshot, when the chain proves too short to have one, or when no peer sends the newest one.

use super::Synchronizer;
use crate::chain::{BlockId, Hash256, Jump, PartialState, Prefix, StatePart, Tip};
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, LONGEST_ANSWER_TIMEOUT, STATE_PART_TIMEOUT, STATE_PARTS_PER_PEER,
};
use crate::proto::peer_data::HeaderFlow;
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Event, Failure, Misbehavior, Requested, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::wire::{Capabilities, Message, StateEntry};
use std::cmp::Reverse;

/// What the node downloads besides headers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DownloadMode {
    /// The node is downloading a snapshot, or the headers that it needs to choose one. No blocks
    /// are requested meanwhile.
    Snapshot,
    Blocks,
}

/// A request for a part of the state without an answer yet.
struct PartRequest {
    from: ConnectionId,
    at: Time,
}

impl PartRequest {
    /// Returns whether this request for a part of a snapshot has timed out: the peer has been
    /// silent for too long, or has kept the part waiting behind other answers for too long.
    fn is_late(&self, peers: &Peers, now: Time) -> bool {
        let silent_since = peers.get(&self.from).map_or(self.at, |peer| peer.last_answer(self.at));
        now >= silent_since + STATE_PART_TIMEOUT || now >= self.at + LONGEST_ANSWER_TIMEOUT
    }
}

/// A download of a state snapshot that is in progress.
pub(super) struct SnapshotDownload {
    /// The block whose state snapshot is being downloaded.
    block: Tip,
    state: PartialState,
    /// The pending requests for parts of the state.
    requests: SmallMap<Prefix, PartRequest>,
    /// Peers that are not asked again: they do not have the snapshot, were late, or sent an invalid
    /// part.
    excluded: SmallSet<ConnectionId>,
    /// When the download began, or a valid part last arrived.
    last_part_at: Time,
}

impl SnapshotDownload {
    /// Returns the percentage of the state that has been downloaded.
    pub(super) fn percent(&self) -> u8 {
        (self.state.millionths() / 10_000) as u8
    }

    fn requested_from(&self, connection: ConnectionId) -> usize {
        self.requests.values().filter(|request| request.from == connection).count()
    }

    fn release_requests(&mut self, connection: ConnectionId) {
        self.requests.retain(|_, request| request.from != connection);
    }

    /// Returns whether no part of the snapshot has arrived for too long, and the peers rather than
    /// this node's link are to blame.
    fn is_stalled(&self, peers: &Peers, now: Time) -> bool {
        // If a part is on its way, this node's link is only slow. If nothing at all has arrived,
        // the link is dead.
        let is_part_arriving = self
            .requests
            .values()
            .any(|request| peers.get(&request.from).is_some_and(|peer| peer.is_sending(now)));
        now >= self.last_part_at + ANSWER_TIMEOUT
            && !is_part_arriving
            && peers.has_received(self.last_part_at)
    }

    /// Gives up the requests that are late, and returns the peers that they were sent to.
    fn remove_late_requests(&mut self, peers: &Peers, now: Time) -> SmallSet<ConnectionId> {
        let mut late_peers = SmallSet::new();
        self.requests.retain(|_, request| {
            let is_late = request.is_late(peers, now);
            if is_late {
                late_peers.insert(request.from);
            }
            !is_late
        });
        late_peers
    }
}

impl Synchronizer {
    /// Continues the search for a snapshot, if there is one, and returns what the node downloads
    /// for now.
    pub(super) fn continue_snapshot(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
    ) -> DownloadMode {
        if !self.seeks_snapshot {
            return DownloadMode::Blocks;
        }
        if self.awaits_headers(peers) {
            // The snapshot is chosen once all headers are known. One that was chosen earlier may be
            // older than any that the peers keep.
            self.snapshot_download = None;
            return DownloadMode::Snapshot;
        }

        // The ledger drops the snapshot's header once no connected peer is on its chain.
        if let Some(download) = &self.snapshot_download
            && self.ledger.header(&download.block.id).is_none()
        {
            self.snapshot_download = None;
        }
        if self.snapshot_download.is_none() {
            self.choose_snapshot(cx, peers);
        }
        if self.snapshot_download.is_none() {
            return DownloadMode::Blocks;
        }

        self.request_parts(cx, peers);
        DownloadMode::Snapshot
    }

    /// Starts downloading the newest snapshot of the best branch, if it has one that the node may
    /// use.
    fn choose_snapshot(&mut self, cx: &mut Context, peers: &Peers) {
        let Some(block) = self.ledger.snapshot_to_download() else {
            // The blocks of a short chain are downloaded meanwhile. The search stays open until the
            // first is validated, and while a peer may still prove a longer chain.
            if self.ledger.tip().height > 0 && !self.awaits_proof(cx, peers) {
                self.end_snapshot_search();
            }
            return;
        };
        let Some(header) = self.ledger.header(&block.id) else { return };

        self.snapshot_download = Some(SnapshotDownload {
            block,
            state: PartialState::new(header.state_root),
            requests: SmallMap::new(),
            excluded: SmallSet::new(),
            last_part_at: cx.now,
        });
        cx.set_timer(STATE_PART_TIMEOUT, Timer::StateParts);
    }

    /// Returns whether the node is looking for a snapshot while a peer is still sending the headers
    /// of the best branch.
    pub(super) fn awaits_headers(&self, peers: &Peers) -> bool {
        let is_on_best_branch = |id: BlockId| {
            self.ledger.best_branch().is_some_and(|best| best.shared_height(&id).is_some())
        };
        let continues = |peer: &Peer| {
            peer.sync.flow == HeaderFlow::Advancing
                && peer.sync.best_known.is_some_and(is_on_best_branch)
        };
        self.seeks_snapshot && peers.ready().any(|(_, peer)| continues(peer))
    }

    pub(super) fn begin_snapshot_search(&mut self) {
        self.seeks_snapshot = true;
        self.ledger.set_snapshot_search(true);
    }

    fn end_snapshot_search(&mut self) {
        self.seeks_snapshot = false;
        self.snapshot_download = None;
        self.ledger.set_snapshot_search(false);
    }

    /// Requests missing parts of the state from the peers with the fewest pending requests.
    fn request_parts(&mut self, cx: &mut Context, peers: &mut Peers) {
        let mut sources = self.snapshot_sources(peers);
        let Some(download) = &mut self.snapshot_download else { return };
        if sources.is_empty() {
            // A node without any peers keeps what it has downloaded, and waits for new ones.
            if peers.ready().next().is_some() {
                self.give_up_snapshot(cx, peers);
            }
            return;
        }

        let unrequested: Vec<Prefix> = download
            .state
            .missing()
            .filter(|prefix| !download.requests.contains_key(prefix))
            .copied()
            .collect();
        for prefix in unrequested {
            let least_busy = sources
                .iter_mut()
                .max_by_key(|(connection, slots)| (**slots, Reverse(**connection)));
            let Some((&connection, free_slots)) = least_busy else { break };
            if *free_slots == 0 {
                break;
            }
            *free_slots -= 1;

            download.requests.insert(prefix, PartRequest { from: connection, at: cx.now });
            cx.event(Event::RequestSent {
                connection,
                request: Requested::State(download.block.height),
            });
            peers.send(cx, connection, Message::GetStatePart { block: download.block.id, prefix });
        }
    }

    /// Returns the peers to ask for parts of the state, each with the number of further parts that
    /// can be requested from it.
    fn snapshot_sources(&self, peers: &Peers) -> SmallMap<ConnectionId, usize> {
        let Some(download) = &self.snapshot_download else { return SmallMap::new() };
        let is_able = |(connection, peer): &(&ConnectionId, &Peer)| {
            peer.capabilities.has(Capabilities::SNAPSHOTS)
                && !download.excluded.contains(connection)
        };

        // A peer that has not proved its chain is asked only if no other is left.
        let is_proven = |peer: &Peer| !Self::claims_better_chain(peer, &self.ledger);
        let has_proven = peers.ready().filter(is_able).any(|(_, peer)| is_proven(peer));

        peers
            .ready()
            .filter(is_able)
            .filter(|(_, peer)| !has_proven || is_proven(peer))
            .take(self.most_sources())
            .map(|(connection, _)| {
                let requested = download.requested_from(*connection);
                (*connection, STATE_PARTS_PER_PEER.saturating_sub(requested))
            })
            .collect()
    }

    /// Abandons a snapshot that no peer sends, in favor of a newer one or else of downloading all
    /// blocks.
    fn give_up_snapshot(&mut self, cx: &mut Context, peers: &mut Peers) {
        let Some(SnapshotDownload { block, .. }) = self.snapshot_download.take() else { return };
        // If the chain has a newer snapshot by now, the search goes on with that one.
        if self.ledger.snapshot_to_download().is_none_or(|newest| newest.id == block.id) {
            // After a sync failure, the peers lack the blocks too, and the user has been told so.
            if !cx.failures.contains_key(Failure::SYNC) {
                cx.warn("no peer offers a snapshot: this node downloads all blocks".to_owned());
            }
            self.end_snapshot_search();
        }
        self.schedule(cx, peers);
    }

    /// Adds a received part of the state snapshot. If it was the last one, moves the tip to the
    /// snapshot's block and returns that jump.
    pub(crate) fn on_state_part(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        message: &Message,
    ) -> Option<Jump> {
        let Message::StatePart { block, prefix, children, accounts } = message else { return None };
        let download = self.snapshot_download.as_mut()?;
        if download.block.id != *block {
            return None;
        }

        let was_requested =
            download.requests.get(prefix).is_some_and(|request| request.from == connection);
        if was_requested {
            download.requests.remove(prefix);
        } else if !download.state.is_missing(prefix) {
            // An unrequested part is accepted only if it is missing. If others counted as progress,
            // a peer could keep the node waiting for a state that it never sends.
            return None;
        }

        let is_valid = download.state.add(prefix, &part_from_wire(children, accounts));
        if !is_valid {
            download.excluded.insert(connection);
            peers.penalize(cx, connection, Misbehavior::InvalidState);
            self.schedule(cx, peers);
            return None;
        }

        if let Some(peer) = peers.get_mut(&connection) {
            peer.note_answer(cx.now);
        }
        download.last_part_at = cx.now;
        self.last_progress = cx.now;

        if download.state.missing().next().is_none() {
            return self.jump_to_snapshot();
        }
        self.schedule(cx, peers);
        None
    }

    /// Moves the tip to the block of the fully downloaded snapshot. If the ledger rejects the
    /// snapshot, the search for one continues.
    fn jump_to_snapshot(&mut self) -> Option<Jump> {
        let download = self.snapshot_download.take()?;
        let state = download.state.finish()?;
        let jump = self.ledger.jump_to(&download.block.id, state)?;
        self.end_snapshot_search();
        // The snapshot may have less work than the old tip, so more peers may now be ahead.
        self.has_offers = true;
        Some(jump)
    }

    /// Stops asking a peer that doesn't have the snapshot at block `id`. Returns `false` if that
    /// was already known, or if the snapshot wasn't requested.
    pub(super) fn on_missing_snapshot(&mut self, connection: ConnectionId, id: &BlockId) -> bool {
        let Some(download) = &mut self.snapshot_download else { return false };
        if download.block.id != *id {
            return false;
        }

        let had_requests = download.requested_from(connection) > 0;
        download.release_requests(connection);
        let is_newly_excluded = download.excluded.insert(connection);
        is_newly_excluded || had_requests
    }

    pub(super) fn release_part_requests(&mut self, connection: ConnectionId) {
        if let Some(download) = &mut self.snapshot_download {
            download.release_requests(connection);
        }
    }

    /// Requests late parts of the snapshot from other peers, or gives the snapshot up if none
    /// arrive.
    pub(crate) fn on_snapshot_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        let Some(download) = &mut self.snapshot_download else { return };
        cx.set_timer(STATE_PART_TIMEOUT / 4, Timer::StateParts);
        if download.is_stalled(peers, cx.now) {
            return self.give_up_snapshot(cx, peers);
        }

        let late_peers = download.remove_late_requests(peers, cx.now);
        for connection in &late_peers {
            if let Some(peer) = peers.get_mut(connection) {
                peer.note_timeout(STATE_PART_TIMEOUT, cx.now);
            }
        }

        // If all remaining peers are late, this node's own link is slow, so none is excluded.
        let has_other_peer = peers.ready().any(|(connection, _)| {
            !late_peers.contains(connection) && !download.excluded.contains(connection)
        });
        if has_other_peer {
            download.excluded.extend(late_peers);
        }
        self.schedule(cx, peers);
    }
}

/// Converts the fields of a `StatePart` message, which lists either subtrees or accounts.
fn part_from_wire(children: &[Hash256], accounts: &[StateEntry]) -> StatePart {
    if children.is_empty() {
        StatePart::Accounts(accounts.iter().map(|entry| (entry.id, entry.account)).collect())
    } else {
        StatePart::Children(children.to_vec())
    }
}

/// Answers a request for a part of a state.
pub(crate) fn answer_state_part(sync: &Synchronizer, block: BlockId, prefix: Prefix) -> Message {
    let part = match sync.ledger.state_after(&block) {
        Some(state) if sync.ledger.is_valid(&block) => state.part(&prefix),
        _ => None,
    };
    let (children, accounts) = match part {
        None => return Message::NotFound { ids: vec![Hash256(block.0)] },
        Some(StatePart::Children(children)) => (children, Vec::new()),
        Some(StatePart::Accounts(accounts)) => (
            Vec::new(),
            accounts.into_iter().map(|(id, account)| StateEntry { id, account }).collect(),
        ),
    };
    Message::StatePart { block, prefix, children, accounts }
}
