//! Snapshot sync: joins a long chain by downloading all headers, the state after a recent block,
//! and then only the blocks after it. `history` backfills the older blocks.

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

/// A download of a state snapshot that is in progress.
pub(super) struct StateDownload {
    /// The block whose state snapshot is being downloaded.
    block: Tip,
    state: PartialState,
    /// The requested parts of the state, each with the peer that was asked and the time of the
    /// request.
    requests: SmallMap<Prefix, (ConnectionId, Time)>,
    /// Peers that are not asked again: they do not have the snapshot, were late, or sent an invalid
    /// part.
    excluded: SmallSet<ConnectionId>,
    /// When the download began, or a part last arrived.
    last_part: Time,
}

impl StateDownload {
    /// Returns the percentage of the state that has been downloaded.
    pub(super) fn percent(&self) -> u8 {
        (self.state.millionths() / 10_000) as u8
    }

    fn requested_from(&self, connection: ConnectionId) -> usize {
        self.requests.values().filter(|(from, _)| *from == connection).count()
    }
}

impl Synchronizer {
    /// Continues a sync from a snapshot. Returns `false` if there is none in progress, so that
    /// blocks are downloaded instead.
    pub(super) fn continue_snapshot(&mut self, cx: &mut Context, peers: &mut Peers) -> bool {
        if !self.uses_snapshot {
            return false;
        }
        if self.awaits_headers(peers) {
            // The peers may have no state that old.
            self.state_download = None;
            return true;
        }
        if self
            .state_download
            .as_ref()
            .is_some_and(|download| self.ledger.header(&download.block.id).is_none())
        {
            // No connected peer is on its chain any more.
            self.state_download = None;
        }
        if self.state_download.is_none() {
            let Some(block) = self.ledger.snapshot_to_download() else {
                // The blocks of a short chain do not wait for a peer that claims a long one, but
                // the search does.
                if self.ledger.tip().height > 0 && !self.awaits_proof(cx, peers) {
                    self.end_snapshot();
                }
                return false;
            };
            let Some(root) = self.ledger.header(&block.id).map(|header| header.state_root) else {
                return false;
            };
            let state = PartialState::new(root);
            let requests = SmallMap::new();
            let excluded = SmallSet::new();
            self.state_download =
                Some(StateDownload { block, state, requests, excluded, last_part: cx.now });
            cx.set_timer(STATE_PART_TIMEOUT, Timer::StateParts);
        }
        self.request_state(cx, peers);
        true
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
        self.uses_snapshot && peers.ready().any(|(_, peer)| continues(peer))
    }

    pub(super) fn begin_snapshot(&mut self) {
        self.uses_snapshot = true;
        self.ledger.set_snapshot_search(true);
    }

    fn end_snapshot(&mut self) {
        self.uses_snapshot = false;
        self.state_download = None;
        self.ledger.set_snapshot_search(false);
    }

    /// Requests missing parts of the state from the peers with the fewest pending requests.
    fn request_state(&mut self, cx: &mut Context, peers: &mut Peers) {
        let mut free = self.free_state_slots(peers);
        let Some(download) = &mut self.state_download else { return };
        if free.is_empty() {
            if peers.ready().next().is_some() {
                self.give_up_state(cx, peers);
            }
            return;
        }

        let missing: Vec<Prefix> = download
            .state
            .missing()
            .filter(|prefix| !download.requests.contains_key(prefix))
            .copied()
            .collect();
        for prefix in missing {
            let best =
                free.iter_mut().max_by_key(|(connection, slots)| (**slots, Reverse(**connection)));
            let Some((connection, slots)) = best.filter(|(_, slots)| **slots > 0) else { break };
            *slots -= 1;
            let connection = *connection;
            download.requests.insert(prefix, (connection, cx.now));
            cx.event(Event::RequestSent {
                connection,
                request: Requested::State(download.block.height),
            });
            peers.send(cx, connection, Message::GetStatePart { block: download.block.id, prefix });
        }
    }

    /// Returns the peers to ask for parts of the state, each with the number of further parts that
    /// can be requested from it.
    fn free_state_slots(&self, peers: &Peers) -> SmallMap<ConnectionId, usize> {
        let Some(download) = &self.state_download else { return SmallMap::new() };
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
    fn give_up_state(&mut self, cx: &mut Context, peers: &mut Peers) {
        let Some(StateDownload { block, .. }) = self.state_download.take() else { return };
        // By now there may be a newer one.
        if self.ledger.snapshot_to_download().is_none_or(|newest| newest.id == block.id) {
            // Otherwise the blocks are not available either, which is reported.
            if !cx.failures.contains_key(Failure::SYNC) {
                cx.warn("no peer offers a snapshot: this node downloads all blocks".to_owned());
            }
            self.end_snapshot();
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
        let download =
            self.state_download.as_mut().filter(|download| download.block.id == *block)?;
        if download.requests.get(prefix).is_some_and(|(from, _)| *from == connection) {
            download.requests.remove(prefix);
        } else if !download.state.is_missing(prefix) {
            // If this counted as progress, a peer could keep the node waiting for a state that it
            // never sends.
            return None;
        }

        let part = match children.is_empty() {
            true => StatePart::Accounts(
                accounts.iter().map(|entry| (entry.id, entry.account)).collect(),
            ),
            false => StatePart::Children(children.clone()),
        };
        if !download.state.add(prefix, &part) {
            download.excluded.insert(connection);
            peers.penalize(cx, connection, Misbehavior::InvalidState);
            self.schedule(cx, peers);
            return None;
        }
        if let Some(peer) = peers.get_mut(&connection) {
            peer.note_answer(cx.now);
        }
        download.last_part = cx.now;
        self.last_progress = cx.now;
        let is_complete = download.state.missing().next().is_none();
        if is_complete && let Some(download) = self.state_download.take() {
            let jump = self.ledger.jump_to(&download.block.id, download.state.finish()?)?;
            self.end_snapshot();
            return Some(jump);
        }
        self.schedule(cx, peers);
        None
    }

    /// Stops asking a peer that doesn't have the snapshot at block `id`. Returns `false` if that
    /// was already known, or if the snapshot wasn't requested.
    pub(super) fn on_missing_snapshot(&mut self, connection: ConnectionId, id: &BlockId) -> bool {
        let Some(download) =
            self.state_download.as_mut().filter(|download| download.block.id == *id)
        else {
            return false;
        };
        let had_requests = download.requested_from(connection) > 0;
        download.requests.retain(|_, (from, _)| *from != connection);
        download.excluded.insert(connection) || had_requests
    }

    pub(super) fn release_state_requests(&mut self, connection: ConnectionId) {
        if let Some(download) = &mut self.state_download {
            download.requests.retain(|_, (from, _)| *from != connection);
        }
    }

    /// Requests late parts of the state snapshot from other peers, or gives it up if none arrive.
    pub(crate) fn on_state_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        let Some(download) = &mut self.state_download else { return };
        cx.set_timer(STATE_PART_TIMEOUT / 4, Timer::StateParts);
        // If nothing else arrives either, the connection of this node is dead. If parts are
        // arriving, it is slow.
        let is_arriving = download
            .requests
            .values()
            .any(|(from, _)| peers.get(from).is_some_and(|peer| peer.is_sending(cx.now)));
        if cx.now >= download.last_part + ANSWER_TIMEOUT
            && !is_arriving
            && peers.has_received(download.last_part)
        {
            return self.give_up_state(cx, peers);
        }
        let mut late = SmallSet::new();
        download.requests.retain(|_, (from, at)| {
            let silent_since = peers.get(from).map_or(*at, |peer| peer.last_answer(*at));
            let is_late = cx.now >= silent_since + STATE_PART_TIMEOUT
                || cx.now >= *at + LONGEST_ANSWER_TIMEOUT;
            if is_late {
                late.insert(*from);
            }
            !is_late
        });
        for connection in &late {
            if let Some(peer) = peers.get_mut(connection) {
                peer.note_timeout(STATE_PART_TIMEOUT, cx.now);
            }
        }
        // If everyone is late, this node's own connection is slow.
        if peers.ready().any(|(connection, _)| {
            !late.contains(connection) && !download.excluded.contains(connection)
        }) {
            download.excluded.extend(late);
        }
        self.schedule(cx, peers);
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
