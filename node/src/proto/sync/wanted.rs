//! Finds blocks that a custom protocol names by their ids.
//!
//! Such a block may be on a branch that no peer announces, but peers serve every block that they
//! have validated. So the node requests it from one peer after the other, then its parent, and so
//! on until it reaches a known block. Each id authenticates the next header, so a peer cannot lead
//! the search astray. The ledger then downloads and validates the branch like any other.
//!
//! All searches share one limit on headers. One that never ends keeps only its own headers, and
//! gives way if they fill the limit.

use super::Synchronizer;
use crate::chain::{BlockId, Header, HeaderError, RefusalReason};
use crate::proto::context::Context;
use crate::proto::limits::{MAINTENANCE, SOUGHT_HEADERS};
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::wire::Message;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct Search {
    /// Headers that do not connect to the ledger yet.
    headers: BTreeMap<BlockId, Header>,
    /// For each wanted block that the ledger lacks, the block that is needed next, or why its
    /// branch is useless.
    progress: SmallMap<BlockId, Result<BlockId, RefusalReason>>,
}

impl Search {
    /// Returns whether a block is, or was, requested in the search for a block that a protocol
    /// names.
    pub(super) fn includes(&self, id: &BlockId) -> bool {
        self.headers.contains_key(id) || self.progress.values().any(|next| *next == Ok(*id))
    }

    pub(super) fn len(&self) -> usize {
        self.headers.len()
    }

    /// Returns the headers that have arrived, from the `target` block backward through its
    /// ancestors.
    fn branch(&self, target: BlockId) -> impl Iterator<Item = (BlockId, &Header)> {
        let entry = |id| Some((id, self.headers.get(&id)?));
        std::iter::successors(entry(target), move |(_, header)| entry(header.parent))
    }

    /// Returns the wanted blocks that are still being searched for, each with the ancestor that it
    /// needs next.
    fn open(&self) -> impl Iterator<Item = (BlockId, BlockId)> {
        self.progress.iter().filter_map(|(target, next)| Some((*target, next.ok()?)))
    }

    fn drop_unneeded_headers(&mut self) {
        let mut needed = BTreeSet::new();
        for (target, _) in self.open() {
            for (id, _) in self.branch(target) {
                // Branches share their older parts, so the rest of this one is already in the set.
                if !needed.insert(id) {
                    break;
                }
            }
        }
        self.headers.retain(|id, _| needed.contains(id));
    }

    /// Abandons the block search that holds the most headers, if another search is waiting for
    /// space to store its own.
    fn make_room(&mut self) {
        let needed: SmallSet<_> = self.open().map(|(_, next)| next).collect();
        if needed.len() < 2 {
            return;
        }
        let Some((_, missing)) = self.open().max_by_key(|(target, _)| self.branch(*target).count())
        else {
            return;
        };
        for next in self.progress.values_mut().filter(|next| **next == Ok(missing)) {
            *next = Err(RefusalReason::Displaced);
        }
        self.drop_unneeded_headers();
    }
}

impl Synchronizer {
    /// Sets the blocks that are fetched and validated whatever their work.
    pub(crate) fn set_wanted(&mut self, cx: &mut Context, peers: &mut Peers, wanted: Vec<BlockId>) {
        if wanted != self.ledger.wanted() {
            self.ledger.set_wanted(wanted);
            // The timer makes the node ask again for blocks that peers lack, even if nothing else
            // happens.
            cx.set_timer(MAINTENANCE, Timer::Maintenance);
            self.advance(cx);
            self.schedule(cx, peers);
        }
    }

    /// Returns why the search for a block that a protocol names has failed, if it has.
    pub(crate) fn refusal_of(&self, id: &BlockId) -> Option<RefusalReason> {
        self.search.progress.get(id)?.err()
    }

    /// Records the header of a block that arrived during the search for a block that a protocol has
    /// named, and continues the search with its parent.
    pub(super) fn on_sought(&mut self, cx: &Context, id: BlockId, header: &Header) {
        if self.search.len() < SOUGHT_HEADERS {
            self.search.headers.insert(id, *header);
        }
        self.continue_search(cx);
    }

    /// Advances the search for each wanted block as far as the headers that have arrived allow.
    fn continue_search(&mut self, cx: &Context) {
        let earlier = std::mem::take(&mut self.search.progress);
        for target in self.ledger.wanted().to_vec() {
            let progress = match earlier.get(&target) {
                None => self.follow_parents(cx, target, target),
                Some(&Ok(next)) => self.follow_parents(cx, target, next),
                Some(&Err(reason)) => Err(reason),
            };
            if self.ledger.header(&target).is_none() {
                self.search.progress.insert(target, progress);
            }
        }

        let has_ended = |target| !matches!(self.search.progress.get(target), Some(Ok(_)));
        if earlier.keys().any(has_ended) {
            self.search.drop_unneeded_headers();
        }
        if self.search.len() >= SOUGHT_HEADERS {
            self.search.make_room();
        }
    }

    /// Follows parent links from `next`, and returns the first block that the search hasn't
    /// received. If the ledger knows that block, the headers from there up to `target` are inserted
    /// into the ledger.
    fn follow_parents(
        &mut self,
        cx: &Context,
        target: BlockId,
        mut next: BlockId,
    ) -> Result<BlockId, RefusalReason> {
        let ledger = &mut self.ledger;
        let headers = &self.search.headers;
        while let Some(header) = headers.get(&next)
            && ledger.header(&next).is_none()
        {
            if ledger.is_rival(&next, header) {
                return Err(RefusalReason::Rival);
            }
            next = header.parent;
        }
        if ledger.header(&next).is_none() {
            return Ok(next);
        }
        let branch: Vec<_> = self.search.branch(target).take_while(|(id, _)| *id != next).collect();
        for (id, header) in branch.into_iter().rev() {
            match ledger.insert_header_with_id(id, header, cx.clock()) {
                Ok(()) => {}
                Err(HeaderError::Rival) => return Err(RefusalReason::Rival),
                Err(HeaderError::Invalid(_) | HeaderError::InvalidParent) => {
                    return Err(RefusalReason::Invalid);
                }
                Err(HeaderError::FromTheFuture { .. } | HeaderError::UnknownParent(_)) => break,
            }
        }
        Ok(next)
    }

    /// Requests the next blocks needed by the searches for the blocks that protocols have named.
    pub(super) fn request_wanted(&mut self, cx: &mut Context, peers: &mut Peers) {
        if self.ledger.wanted().is_empty() && self.search.progress.is_empty() {
            return;
        }
        self.continue_search(cx);

        // A node that is catching up doesn't search, because it probably gets the blocks anyway,
        // and faster.
        let mut needed = SmallSet::new();
        if !self.is_behind(cx.now, 1) && self.search.len() < SOUGHT_HEADERS {
            let next_blocks = self.search.open().map(|(_, next)| next);
            needed.extend(next_blocks.filter(|id| self.ledger.header(id).is_none()));
        }
        needed.extend(self.ledger.lost_bodies());

        for id in needed {
            if !self.requests.contains_key(&id)
                && let Some(connection) = self.source_of(peers, &id)
            {
                self.expect_body(cx, peers, connection, id);
                peers.send(cx, connection, Message::GetBlock { id });
            }
        }
    }

    /// Returns the peer to ask next for a block: one that is known to have it, or else the one that
    /// last sent a new block.
    fn source_of(&self, peers: &Peers, id: &BlockId) -> Option<ConnectionId> {
        let able = peers.ready().filter(|(connection, peer)| {
            !self.has_failed_to_send(id, connection) && peer.sync.free_requests(self.body_size) > 0
        });
        let best = able.max_by_key(|(connection, peer)| {
            (
                peer.sync.knows_block(id),
                !peer.sync.withholding,
                peer.times.block.unwrap_or(Time(0)),
                Reverse(**connection),
            )
        });
        best.map(|(connection, _)| *connection)
    }
}
