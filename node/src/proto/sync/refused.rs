//! Follows the chains that this node refuses to store, at the cost of one header for each new
//! block.
//!
//! A block on such a chain has an unknown parent, which would make the node download all headers
//! again. So it remembers the last blocks of each peer's chain, with their work. An announced
//! header that follows one of them only moves that end. If one doesn't, the node asks for the
//! headers after the end. An answer that begins elsewhere shows that the peer has left the chain,
//! and is judged anew.
//!
//! | Reason | See | The chain is downloaded again |
//! |---|---|---|
//! | It has too little work | `low_work` | once it has enough |
//! | It is ahead of the clock | `obstacles` | once half of its headers aren't |
//! | It lacks the final block | `rivals` | never |

use super::Synchronizer;
use super::headers::HeaderCause;
use super::low_work::{is_too_long, least_work};
use crate::chain::limits::MAX_LOCATOR;
use crate::chain::{BlockId, Header};
use crate::proto::ConnectionId;
use crate::proto::context::Context;
use crate::proto::peer_data::{Refusal, RefusedChain};
use crate::proto::peers::{Peer, Peers};
use crate::wire::{Capabilities, Message};

impl Synchronizer {
    /// Extends the peer's refused chain with consecutive headers, without storing them. Returns
    /// whether they continue that chain.
    pub(super) fn follow_refused(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        cause: HeaderCause,
        headers: &[Header],
    ) -> bool {
        let Some(peer) = peers.get_mut(&connection) else { return false };
        let Some(chain) = peer.sync.refused.as_deref_mut() else { return false };
        let has_unknown_parent =
            headers.first().is_some_and(|first| self.ledger.header(&first.parent).is_none());
        if !has_unknown_parent || !chain.end.follow(headers) {
            return false;
        }

        if let Refusal::Rival { has_more_work, .. } = &mut chain.reason {
            *has_more_work |= self.is_proven_heavier(&chain.end);
        }

        // The end of the chain stays a claim, which another peer's headers may prove later.
        peer.sync.claimed_tip = chain.end.last().map(|last| last.id);

        let is_acceptable = !self.is_still_refused(chain);
        if is_acceptable {
            peer.sync.is_due_for_headers = true;
            self.has_offers = true;
        }

        // An answer ends the peer's claim, and an acceptable chain is forgotten so that the next
        // answer is judged anew. Otherwise the peer could go on answering like this forever.
        if cause == HeaderCause::Answer {
            if is_acceptable {
                peer.sync.refused = None;
            }
            self.end_claim(cx, peers, connection);
        }

        if is_acceptable || cause == HeaderCause::Answer {
            self.schedule(cx, peers);
        }
        true
    }

    /// Builds the request for the headers after `locator`, skipping those of a chain that the node
    /// still refuses.
    pub(super) fn request_beyond_refused(&self, peer: &mut Peer, locator: Vec<BlockId>) -> Message {
        let Some(chain) = peer.sync.refused.as_deref().filter(|chain| self.is_still_refused(chain))
        else {
            return Message::GetHeaders { locator };
        };
        let locator: Vec<_> = chain.end.locator().chain(locator).take(MAX_LOCATOR).collect();
        peer.sync.asked_after = locator.first().copied();

        // Further headers wouldn't count, so the only question is whether the peer has left the
        // chain.
        let is_given_up = match (&chain.reason, chain.end.last()) {
            (Refusal::LowWork { fork }, Some(last)) => {
                is_too_long(&self.ledger, fork, last, peer.direction)
            }
            _ => false,
        };
        if is_given_up && peer.capabilities.has(Capabilities::RANGES) {
            return Message::GetHeadersUntil { locator, last: BlockId::default(), limit: 1 };
        }
        Message::GetHeaders { locator }
    }

    fn is_still_refused(&self, chain: &RefusedChain) -> bool {
        let Some(last) = chain.end.last().filter(|last| self.ledger.header(&last.id).is_none())
        else {
            return false;
        };
        match chain.reason {
            Refusal::LowWork { .. } => last.work < least_work(&self.ledger),
            Refusal::FromTheFuture { due, .. } => due.is_some(),
            Refusal::Rival { .. } => true,
        }
    }
}
