//! Receives headers: checks them, adds them to the ledger, and notes what they prove about their
//! sender.
//!
//! A message of headers is the *answer* to a request, or the *announcement* of a new block. The
//! first case that applies decides:
//!
//! | Case | What happens |
//! |---|---|
//! | An answer that was not requested | The peer is penalized |
//! | The answer to a probe | It only shows which side the peer is on; see `rivals` |
//! | The answer to a check | Unless it's empty, the node asks for the chain; see `tip_checks` |
//! | The headers are not consecutive | The peer is penalized |
//! | They go on with a chain that the node refuses | None is stored; see `refused` |
//! | One is on a branch without the final block | None is stored; see `rivals` |
//! | Their chain has too little work | None is stored yet; see `low_work` |
//! | An announcement with an unknown parent | The node asks for the chain |
//! | An answer with an unknown parent | A penalty, unless the node dropped what it asked after |
//! | Otherwise | They are stored, up to the first that the ledger refuses |
//!
//! An answer also shows whether the peer has more headers. If it has none, its claim to more work
//! ends.

use super::Synchronizer;
use super::header_requests::Asked;
use super::low_work::{WorkVerdict, judge_work};
use crate::chain::{BlockId, Header, HeaderError};
use crate::proto::context::Context;
use crate::proto::limits::KNOWN_BLOCKS_PER_PEER;
use crate::proto::peer_data::{Credibility, HeaderFlow, Refusal};
use crate::proto::peers::Peers;
use crate::proto::{ConnectionId, Direction, Misbehavior};
use crate::wire::limits::MAX_HEADERS;

/// Whether a peer sent headers as an announcement or as the answer to a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum HeaderCause {
    Announcement,
    Answer,
}

/// The headers of one message.
pub(super) struct HeaderBatch<'a> {
    pub(super) from: ConnectionId,
    pub(super) cause: HeaderCause,
    pub(super) headers: &'a [Header],
    pub(super) ids: Vec<BlockId>,
}

impl HeaderBatch<'_> {
    fn is_consecutive(&self) -> bool {
        self.headers.iter().skip(1).zip(&self.ids).all(|(header, parent)| header.parent == *parent)
    }

    /// Returns whether the headers are an answer that fills its message, which means that the peer
    /// has more.
    pub(super) fn is_full_answer(&self) -> bool {
        self.cause == HeaderCause::Answer && self.headers.len() >= MAX_HEADERS
    }
}

/// The result of adding a message's headers to the ledger: how many it accepted, counted from the
/// first.
#[derive(Clone, Copy)]
struct Accepted {
    count: usize,
    /// Whether any of the accepted headers was new to the ledger. Only such a header proves
    /// anything about its sender.
    has_new: bool,
}

/// What the end of an answer with headers shows about the peer's chain.
#[derive(Clone, Copy)]
enum Ending {
    /// The answer ends with the given header, after which the peer has more.
    More(BlockId),
    /// The answer ends with the given header, which is the peer's tip.
    Tip(BlockId),
    /// The response has no headers, or the ledger has rejected one of them.
    DeadEnd,
}

impl Ending {
    fn of(batch: &HeaderBatch<'_>, accepted: Accepted) -> Self {
        match batch.ids.last() {
            None => Self::DeadEnd,
            Some(_) if accepted.count < batch.ids.len() => Self::DeadEnd,
            Some(last) if batch.is_full_answer() => Self::More(*last),
            Some(last) => Self::Tip(*last),
        }
    }

    /// Returns the state of the peer's header download after this answer, by the table at
    /// [`HeaderFlow`]. `best_before` was its best known block until then.
    fn next_flow(
        self,
        flow: HeaderFlow,
        accepted: Accepted,
        best_before: Option<BlockId>,
    ) -> HeaderFlow {
        match self {
            Self::More(_) if accepted.has_new => HeaderFlow::Advancing,
            Self::More(last) if flow == HeaderFlow::Repeating || best_before == Some(last) => {
                HeaderFlow::Repeating
            }
            Self::More(_) | Self::Tip(_) | Self::DeadEnd => HeaderFlow::Idle,
        }
    }
}

impl Synchronizer {
    /// Handles headers from a peer: the answer to a request, or the announcement of a block.
    pub(crate) fn on_headers(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        answer: bool,
        headers: &[Header],
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let cause = if answer {
            match self.end_headers_request(peer, headers.len(), cx.now) {
                Asked::Nothing => return peers.penalize(cx, connection, Misbehavior::LateAnswer),
                Asked::Probe => return self.on_probed(cx, peers, connection, headers),
                Asked::Check if headers.iter().all(|header| self.has_only_advanced(header)) => {
                    return;
                }
                Asked::Check => return self.on_unknown_chain(cx, peers, connection, None),
                Asked::Headers => HeaderCause::Answer,
            }
        } else {
            if let [header] = headers {
                self.note_sharing(cx, peer, header);
            }
            HeaderCause::Announcement
        };

        let batch = HeaderBatch {
            from: connection,
            cause,
            headers,
            ids: headers.iter().map(Header::id).collect(),
        };
        if !batch.is_consecutive() {
            return peers.penalize(cx, connection, Misbehavior::UnconnectedHeaders);
        }
        let extends_refused_chain = self.follow_refused(cx, peers, connection, cause, headers);
        if extends_refused_chain {
            return;
        }

        let Some(peer) = peers.get_mut(&connection) else { return };
        if cause == HeaderCause::Answer {
            // An answer is judged anew, so the refused chain is forgotten. A rival branch is not,
            // because only a probe can show that a peer has left it.
            peer.sync.refused.take_if(|chain| !matches!(chain.reason, Refusal::Rival { .. }));
        }

        let first_rival =
            batch.ids.iter().zip(headers).position(|(id, header)| self.ledger.is_rival(id, header));
        if let Some(first) = first_rival {
            return self.on_rival(cx, peers, connection, &headers[first..]);
        }

        match judge_work(&self.ledger, &mut peer.sync, &batch) {
            WorkVerdict::Enough => self.add_headers(cx, peers, &batch),
            WorkVerdict::Forged => peers.penalize(cx, connection, Misbehavior::InvalidHeader),
            WorkVerdict::LowSoFar(chain) => self.follow_low_work(cx, peers, &batch, chain),
            WorkVerdict::LowTip => {}
            WorkVerdict::LowUnrequested => peers.penalize(cx, connection, Misbehavior::LowWork),
        }
    }

    /// Stores headers, credits their sender, and goes on to their bodies.
    fn add_headers(&mut self, cx: &mut Context, peers: &mut Peers, batch: &HeaderBatch<'_>) {
        let best_before = peers.get(&batch.from).and_then(|peer| peer.sync.best_known);
        let Some(accepted) = self.insert_headers(cx, peers, batch) else {
            return match batch.cause {
                HeaderCause::Announcement => {
                    self.on_unknown_chain(cx, peers, batch.from, batch.ids.last().copied())
                }
                HeaderCause::Answer => self.on_unconnected_answer(cx, peers, batch.from),
            };
        };

        self.credit_headers(cx, peers, batch, accepted);
        if batch.cause == HeaderCause::Answer {
            let ending = Ending::of(batch, accepted);
            if let Some(peer) = peers.get_mut(&batch.from) {
                peer.sync.flow = ending.next_flow(peer.sync.flow, accepted, best_before);
            }
            self.update_claim(cx, peers, batch.from, ending);
            self.note_proven_tips(cx, peers);
        }

        self.limit_headers(peers);
        self.advance(cx);
        self.schedule(cx, peers);
    }

    /// Handles a response whose headers connect to no known block. Penalizes the peer, unless the
    /// node has since dropped the block whose successors it requested.
    ///
    /// A correct response connects to a block in the request's locator. But the locator may have
    /// named another peer's headers, which the node dropped when that peer left, or the end of a
    /// refused chain, which has moved on since.
    fn on_unconnected_answer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let asked_after = peers.get(&connection).and_then(|peer| peer.sync.asked_after);
        if asked_after.is_some_and(|id| self.ledger.header(&id).is_none()) {
            self.on_unknown_chain(cx, peers, connection, None);
        } else {
            peers.penalize(cx, connection, Misbehavior::UnconnectedHeaders);
        }
    }

    /// Adds headers to the ledger, up to the first that it refuses. Returns `None` if they don't
    /// connect to a known one.
    fn insert_headers(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        batch: &HeaderBatch<'_>,
    ) -> Option<Accepted> {
        let known = self.ledger.headers();
        let mut count = 0;
        for (header, id) in batch.headers.iter().zip(&batch.ids) {
            match self.ledger.insert_header_with_id(*id, header, cx.clock()) {
                // A chain with an invalid block counts for nothing, even if the peer still
                // considers it valid.
                Ok(()) if self.ledger.is_invalid(id) => break,
                Ok(()) => count += 1,
                Err(HeaderError::UnknownParent(_)) => return None,
                Err(error) => {
                    self.on_header_error(cx, peers, batch.from, &batch.headers[count..], error);
                    break;
                }
            }
        }
        Some(Accepted { count, has_new: self.ledger.headers() > known })
    }

    /// Records that the sender has the blocks of the accepted headers. If any header was new, the
    /// sender counts as having proved its credibility.
    fn credit_headers(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        batch: &HeaderBatch<'_>,
        accepted: Accepted,
    ) {
        if self.seeks_snapshot && accepted.count > 0 {
            self.last_progress = cx.now;
        }
        if accepted.has_new {
            self.note_proof(cx, batch.is_full_answer());
            if let Some(peer) = peers.get_mut(&batch.from) {
                peer.sync.credibility = Credibility::Proved;
            }
        }

        // The peer has all their ancestors too, so it is enough to note the last ones.
        let first = accepted.count.saturating_sub(KNOWN_BLOCKS_PER_PEER);
        for id in &batch.ids[first..accepted.count] {
            self.note_peer_chain(cx, peers, batch.from, id);
        }
    }

    /// Updates a peer's claim to have more work after it has sent headers. If more headers follow,
    /// the claim stays open so that the peer is asked again. Otherwise the claim ends.
    fn update_claim(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        ending: Ending,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        match ending {
            Ending::More(last) => {
                let proven = self.ledger.work(&last).unwrap_or(0);
                peer.sync.best_known = Some(last);
                // The claim stays above what is proven, which makes the node ask again.
                peer.sync.work = peer.sync.work.max(proven.saturating_add(1));
                self.ledger.expect_more_headers(&last, true);
            }
            Ending::Tip(last) => {
                peer.sync.best_known = Some(last);
                self.end_claim(cx, peers, connection);
                self.ledger.expect_more_headers(&last, false);
            }
            Ending::DeadEnd => self.end_claim(cx, peers, connection),
        }
    }

    /// Marks a peer to be asked for headers, because it has announced or sent a block whose parent
    /// is unknown.
    pub(super) fn on_unknown_chain(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        tip: Option<BlockId>,
    ) {
        if let Some(peer) = peers.get_mut(&connection) {
            peer.sync.claimed_tip = tip;
            peer.sync.is_due_for_headers = true;
            self.has_offers = true;
        }
        // This peer isn't asked at once if another request is pending, because that answer probably
        // contains the missing headers.
        self.request_best_headers(cx, peers);
    }

    /// Handles the `error` with which the ledger rejected the first of a peer's consecutive
    /// `headers`.
    pub(super) fn on_header_error(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        headers: &[Header],
        error: HeaderError,
    ) {
        match error {
            // The peer isn't penalized, because clocks differ and the header may become valid soon.
            HeaderError::FromTheFuture { allowed, .. } => {
                if let Some(peer) = peers.get_mut(&connection) {
                    self.note_future_chain(&mut peer.sync, headers, allowed);
                }
                if let Some(more) = self.future_headers.check(cx.now) {
                    cx.warn(format!("a header was rejected for now{more}: {error}"));
                }
            }
            // The peer isn't penalized, because it may not have seen the parent's invalid body.
            HeaderError::UnknownParent(_) | HeaderError::InvalidParent => {}
            HeaderError::Rival => self.on_rival(cx, peers, connection, headers),
            HeaderError::Invalid(reason) => {
                tracing::debug!(%reason, "invalid header");
                peers.penalize(cx, connection, Misbehavior::InvalidHeader);
            }
        }
    }

    /// Removes the headers and bodies of unvalidated blocks that no connected peer offers.
    pub(crate) fn prune_headers(&mut self, peers: &Peers) {
        if self.ledger.unvalidated_headers() > 0 {
            let offered = peers
                .values()
                .filter(|peer| !peer.is_closing())
                .filter_map(|peer| peer.sync.best_known);
            self.ledger.prune(offered.chain(self.last_submitted));
            self.senders.retain(|(_, id), _| self.ledger.header(id).is_some());
        }
    }

    /// Keeps unvalidated headers within their limit, whatever peers send.
    pub(super) fn limit_headers(&mut self, peers: &mut Peers) {
        if !self.ledger.exceeds_limit(1) {
            return;
        }
        self.prune_headers(peers);

        // Go on until well below the limit, so that the next messages do not exceed it again. Each
        // round forgets the offers of the less trusted half of the peers.
        while self.ledger.exceeds_limit(2) {
            let offering = self.peers_offering_unvalidated(peers);
            if offering.is_empty() {
                return;
            }
            for connection in &offering[..offering.len().div_ceil(2)] {
                if let Some(peer) = peers.get_mut(connection) {
                    peer.sync.best_known = None;
                    peer.sync.work = 0;
                }
            }
            self.prune_headers(peers);
        }
    }

    /// Returns the peers whose best block isn't validated, the least trusted first: inbound before
    /// outbound ones, and then by how long ago they last sent a valid block.
    fn peers_offering_unvalidated(&self, peers: &Peers) -> Vec<ConnectionId> {
        let is_unvalidated =
            |id: BlockId| self.ledger.header(&id).is_some() && !self.ledger.is_valid(&id);
        let mut ranked: Vec<_> = peers
            .iter()
            .filter(|(_, peer)| peer.sync.best_known.is_some_and(is_unvalidated))
            .map(|(connection, peer)| {
                (peer.direction == Direction::Outbound, peer.times.block, *connection)
            })
            .collect();
        ranked.sort();
        ranked.into_iter().map(|(_, _, connection)| connection).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use HeaderFlow::{Advancing, Idle, Repeating};

    const LAST: BlockId = BlockId([1; 32]);
    const OTHER: BlockId = BlockId([2; 32]);

    /// The state after an answer, for each state before it.
    fn flows_after(ending: Ending, has_new: bool, best_before: BlockId) -> [HeaderFlow; 3] {
        let accepted = Accepted { count: MAX_HEADERS, has_new };
        [Idle, Advancing, Repeating].map(|flow| ending.next_flow(flow, accepted, Some(best_before)))
    }

    #[test]
    fn only_a_full_answer_with_a_new_header_advances() {
        assert_eq!(flows_after(Ending::More(LAST), true, LAST), [Advancing; 3]);
        assert_eq!(flows_after(Ending::Tip(LAST), true, OTHER), [Idle; 3]);
        assert_eq!(flows_after(Ending::DeadEnd, true, OTHER), [Idle; 3]);
    }

    #[test]
    fn repetition_begins_with_the_same_full_answer_and_lasts_while_nothing_is_new() {
        assert_eq!(flows_after(Ending::More(LAST), false, LAST), [Repeating; 3]);
        assert_eq!(flows_after(Ending::More(LAST), false, OTHER), [Idle, Idle, Repeating]);
        assert_eq!(flows_after(Ending::Tip(LAST), false, LAST), [Idle; 3]);
    }
}
