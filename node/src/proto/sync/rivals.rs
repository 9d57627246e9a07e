//! Peers on a branch without this node's final block.
//!
//! They are not at fault, because finality is local. But their work does not count, and their headers are not stored. When such a peer
//! announces a block on an unknown chain, the node only probes it: it asks for one header after the final block. A peer whose main
//! chain lacks that block answers with the first header of its chain.

use super::Synchronizer;
use crate::chain::{BlockId, Header};
use crate::proto::ConnectionId;
use crate::proto::context::Context;
use crate::proto::peer_data::{PeerSync, Side};
use crate::proto::peers::{Peer, Peers};
use crate::wire::{Capabilities, Message};

fn note_rival(sync: &mut PeerSync) {
    // The answer to a probe may still come.
    sync.side = if sync.side == Side::Probed { Side::Probed } else { Side::Rival };
    (sync.work, sync.best_known, sync.claimed_tip, sync.low_work) = (0, None, None, None);
    (sync.has_more_headers, sync.announced_more) = (false, false);
}

impl Synchronizer {
    /// A peer has shown a block of a rival branch.
    pub(super) fn on_rival(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        peers.get_mut(&connection).into_iter().for_each(|peer| note_rival(&mut peer.sync));
        self.schedule(cx, peers);
    }

    /// There is a new final block. A peer whose best known block has become a rival may have made the same move already.
    pub(crate) fn on_finalized(&mut self, cx: &mut Context, peers: &mut Peers) {
        for (_, peer) in
            peers.iter_mut().filter(|(_, peer)| peer.sync.best_known.is_some_and(|best| self.ledger.is_known_rival(&best)))
        {
            note_rival(&mut peer.sync);
            peer.sync.announced_more = true;
        }
        // The tip may also have less work than before.
        self.has_offers = true;
        self.advance(cx);
        self.schedule(cx, peers);
    }

    /// The request that takes the place of one for headers, if the peer is on a rival branch.
    pub(super) fn probe(&self, peer: &mut Peer) -> Option<Message> {
        let locator = vec![self.ledger.final_block().filter(|_| peer.sync.side != Side::Same)?.id];
        peer.sync.side = Side::Probed;
        Some(match peer.capabilities.has(Capabilities::RANGES) {
            true => Message::GetHeadersUntil { locator, last: BlockId::default(), limit: 1 },
            false => Message::GetHeaders { locator },
        })
    }

    /// The answer to a probe has arrived.
    pub(super) fn on_probed(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, headers: &[Header]) {
        if let Some(peer) = peers.get_mut(&connection) {
            let has_returned = headers.first().is_none_or(|first| first.height > 1);
            peer.sync.side = if has_returned { Side::Same } else { Side::Rival };
            peer.sync.announced_more |= has_returned;
        }
        self.schedule(cx, peers);
    }
}
