//! Block gossip: announces new blocks to peers.
//!
//! A new tip goes to each peer that is not known to have it, in one of three forms. The *first*
//! peers are the `fan_out` ones with the best reputation. Unless the user has chosen that number,
//! the others also get any form that is *tiny*. The first rule that applies decides:
//!
//! 1. A peer that is catching up gets the header.
//! 2. If the block is so large that the uplink is the limit, each peer gets the header, in its
//!    turn; see `turns`.
//! 3. If it is large enough for the compact form, and both sides use that, one of the first peers
//!    gets the compact block, or the header if the block is padded.
//! 4. If it is small enough to be sent without a request, one of the first peers gets the whole
//!    block.
//! 5. If it is tiny, any peer gets the whole block.
//! 6. If it is tiny in the compact form, and both sides use that, any peer gets the compact block.
//! 7. Otherwise, the peer gets the header.
//!
//! If this node has mined the block with a proof of space, a peer that confirms such proofs always
//! gets the header, as a proof. It is never one of the first.

use super::Relayer;
use super::compact::{compact_block, compact_size, is_sent_compact};
use crate::chain::{Block, BlockId, Hash256, Header, Seal};
use crate::proto::context::Context;
use crate::proto::limits::{
    COMPACT_BLOCK_BYTES, EAGER_BLOCK_BYTES, TINY_BLOCK_BYTES, TINY_BLOCK_TIME,
};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Event, Time, config};
use crate::wire::{Capabilities, Message, Priority};
use rand::Rng;
use std::cmp::Reverse;
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Whole,
    Compact,
    Header,
}

impl Form {
    /// Chooses whether a peer gets a new block whole, in compact form or as a header, depending on
    /// the block's size and the peer's state. `is_first` says whether the peer is within the
    /// fan-out. The module documentation lists the rules.
    fn choose(cx: &Context, block: &Block, peer: &Peer, is_first: bool) -> Self {
        let size = block.size() + cx.block_padding;
        let both_use_compact =
            cx.config.relay.compact_blocks && peer.capabilities.has(Capabilities::COMPACT_BLOCKS);

        if is_first && both_use_compact && size > COMPACT_BLOCK_BYTES {
            return if is_sent_compact(cx, block) { Self::Compact } else { Self::Header };
        }
        if is_first && size <= EAGER_BLOCK_BYTES {
            return Self::Whole;
        }

        let tiny = cx.uplink.bytes_in(TINY_BLOCK_TIME).clamp(2 * Header::SIZE, TINY_BLOCK_BYTES);
        if peer.is_catching_up() || cx.config.relay.fan_out.is_some() {
            Self::Header
        } else if size <= tiny {
            Self::Whole
        } else if both_use_compact && cx.block_padding == 0 && compact_size(block) <= tiny {
            Self::Compact
        } else {
            Self::Header
        }
    }
}

/// The peers that get a new block, grouped by the form in which they get it.
#[derive(Default)]
struct Receivers {
    whole: Vec<ConnectionId>,
    compact: Vec<ConnectionId>,
    header: Vec<ConnectionId>,
}

impl Receivers {
    /// Groups the `ranked` peers, best reputation first, by the form in which each gets a new
    /// block.
    fn choose(cx: &Context, peers: &Peers, block: &Block, ranked: &[ConnectionId]) -> Self {
        let mut receivers = Self::default();
        let mut first_peers = 0;
        let fan_out = cx.config.relay.fan_out.unwrap_or(config::RelayConfig::DEFAULT_FAN_OUT);
        for &connection in ranked {
            let Some(peer) = peers.get(&connection) else { continue };
            let gets_proof = gets_proof(cx, &block.header, peer);
            let is_first = first_peers < fan_out && !peer.is_catching_up() && !gets_proof;
            first_peers += usize::from(is_first);

            let form = Form::choose(cx, block, peer, is_first);
            match form {
                Form::Whole => receivers.whole.push(connection),
                Form::Compact => receivers.compact.push(connection),
                Form::Header => {}
            }
            if form == Form::Header || gets_proof {
                receivers.header.push(connection);
            }
        }
        receivers
    }

    fn send(self, cx: &mut Context, peers: &mut Peers, block: &Arc<Block>) {
        if !self.compact.is_empty() {
            let message = compact_block(block, cx.rng.next_u64(), false);
            peers.broadcast(cx, self.compact, message);
        }
        peers.broadcast(cx, self.whole, Message::NewBlock { block: block.clone() });

        // The headers leave last, or a peer that gets a proof beside the block would request the
        // block again.
        announce_header(cx, peers, block.header, self.header);
    }
}

/// Announces a new block by its header. If this node mined the block with a proof of space, the
/// peers that confirm such proofs get the header as a `ProofSubmission`.
pub(super) fn announce_header(
    cx: &mut Context,
    peers: &mut Peers,
    header: Header,
    mut receivers: Vec<ConnectionId>,
) {
    let confirms = |connection: &mut ConnectionId| {
        peers.get(connection).is_some_and(|peer| gets_proof(cx, &header, peer))
    };
    let confirming = receivers.extract_if(.., confirms).collect();
    peers.broadcast(cx, confirming, Message::ProofSubmission { header });

    // An announced header has a higher priority than headers that were requested.
    peers.broadcast_with_priority(
        cx,
        receivers,
        Message::Headers { answer: false, headers: vec![header] },
        Priority::High,
    );
}

fn gets_proof(cx: &Context, header: &Header, peer: &Peer) -> bool {
    let is_own_proof = matches!(header.seal, Seal::Space { .. }) && header.miner == cx.id.account();
    is_own_proof && peer.capabilities.has(Capabilities::ACCEPTANCE) && !peer.is_catching_up()
}

/// Records that a block is being announced to `receivers`, so that they count as having it, and
/// reports it as relayed.
pub(super) fn note_announced(
    cx: &mut Context,
    peers: &mut Peers,
    id: BlockId,
    receivers: &[ConnectionId],
) {
    for connection in receivers {
        if let Some(peer) = peers.get_mut(connection) {
            peer.sync.note_block(id);
        }
    }
    cx.report_relayed(Hash256(id.0), receivers);
}

/// Returns the peers that aren't known to have a block, best reputation first.
fn rank_peers_without(id: &BlockId, peers: &Peers, now: Time) -> Vec<ConnectionId> {
    let lacking = peers.ready().filter(|(_, peer)| !peer.sync.knows_block(id));
    let mut ranked: Vec<_> = lacking
        .map(|(connection, peer)| (Reverse(peers.reputation(&peer.id, now)), *connection))
        .collect();
    ranked.sort_unstable();
    ranked.into_iter().map(|(_, connection)| connection).collect()
}

impl Relayer {
    /// Announces a new tip to all peers that aren't known to have it.
    pub(crate) fn announce_block(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        block: &Arc<Block>,
        id: BlockId,
    ) {
        let mut ranked = rank_peers_without(&id, peers, cx.now);
        self.turns.take_receivers(cx, peers, block, id, &mut ranked);

        note_announced(cx, peers, id, &ranked);
        Receivers::choose(cx, peers, block, &ranked).send(cx, peers, block);
        self.turns.offer_if_due(cx, peers);
    }

    /// Tells peers that blocks which they mined are on the main chain.
    pub(crate) fn confirm_to_miners(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        connected: &[Arc<Block>],
    ) {
        for block in connected {
            let miner = block.header.miner;
            let is_miner = |peer: &Peer| {
                peer.id.account() == miner && peer.capabilities.has(Capabilities::ACCEPTANCE)
            };
            let found =
                peers.ready().find(|(_, peer)| is_miner(peer)).map(|(connection, _)| *connection);
            if let Some(connection) = found {
                peers.send(
                    cx,
                    connection,
                    Message::BlockAccepted { id: block.id(), height: block.header.height },
                );
            }
        }
    }

    /// Handles a peer's report that a block of this node is on its main chain. A report that is
    /// repeated after a reorg counts only once.
    pub(crate) fn on_block_accepted(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        connection: ConnectionId,
        id: BlockId,
        height: u64,
    ) {
        let Some(peer) = peers.get(&connection) else { return };
        let block_and_peer = std::array::from_fn(|byte| id.0[byte] ^ peer.id.0[byte]);
        let is_new = self.accepted.insert(&block_and_peer);
        if is_new {
            cx.event(Event::BlockAccepted { id, height, connection });
        }
    }
}
