//! Receives the bodies of blocks, adds them to the ledger, and holds their senders to account for
//! the verdict.
//!
//! A body is the answer to a request, or the announcement of a small new block. `BodyCase` lists
//! what can become of it. One that the ledger takes is validated by the driver, once its parent is.
//! The verdict then rewards or penalizes the peer that sent it.

use super::Synchronizer;
use super::headers::HeaderCause;
use super::low_work::has_low_work;
use crate::chain::{Block, BlockError, BlockId, Connected, Hash256, HeaderError, ValidationResult};
use crate::proto::context::Context;
use crate::proto::limits::BODY_SOURCES;
use crate::proto::peer_data::Credibility;
use crate::proto::peers::{Peers, Sender};
use crate::proto::{ChangedBody, ConnectionId, Contribution, DropReason, Event, Misbehavior};
use std::slice;
use std::sync::Arc;

/// Whether a received block body was requested from its sender, came late, or came unsolicited.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Delivery {
    /// The node was waiting for the body from this peer.
    Expected,
    /// The body came as an answer, but the node has given up the request, or never made it.
    Late,
    Announced,
}

/// The classification of a received block body, which decides how it is handled. The first case
/// that applies decides.
enum BodyCase {
    /// The node already has the body, or knows that the block is invalid.
    Duplicate,
    /// The body is a step in the search for a block that a protocol names. Its parent is requested
    /// next.
    Sought,
    /// The block is on a branch that lacks this node's final block.
    Rival,
    /// The body came as a response, but its header is unknown and the node isn't waiting for it.
    Unrequested,
    /// The block's header is unknown, and its branch has too little work to be stored.
    LowWork,
    /// The block body doesn't match its header, which belongs to a valid block. For blocks that
    /// aren't known to be valid, validation detects the mismatch instead.
    Forged,
    Useful,
}

impl Synchronizer {
    /// Handles a block from a peer: the answer to a request, or the announcement of a small new
    /// block.
    pub(crate) fn on_block(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        block: &Arc<Block>,
        answer: bool,
    ) {
        let id = self.ledger.id_of(&block.header);
        let is_sought = self.search.includes(&id);
        if is_sought {
            self.on_sought(cx, id, &block.header);
        }

        let size = block.size() + cx.block_padding;
        let was_overdue =
            peers.get(&connection).is_some_and(|peer| peer.sync.overdue_blocks.contains(&id));
        let was_expected = self.end_request(cx, peers, &id, connection, size);
        if was_expected && let Some(peer) = peers.get_mut(&connection) {
            peer.note_block_delivered();
        }

        let delivery = if was_expected {
            Delivery::Expected
        } else if answer {
            Delivery::Late
        } else {
            Delivery::Announced
        };

        let was_withholding = peers.get(&connection).is_some_and(|peer| peer.sync.withholding);
        if delivery == Delivery::Expected {
            self.note_size(cx, &id, size);
        }
        self.note_delivery(cx, peers, connection, id, delivery);
        if let Some(peer) = peers.get_mut(&connection) {
            match delivery {
                Delivery::Expected => self.convoy.count(connection, peer, size, cx.now),
                Delivery::Announced => self.note_sharing(cx, peer, &block.header),
                Delivery::Late => {}
            }
        }

        match self.judge_body(&id, block, delivery, is_sought) {
            BodyCase::Duplicate => {
                cx.report_dropped(Hash256(id.0), connection, DropReason::Duplicate);
                // Answers have no rate limit, so a late duplicate, which frees no slot, doesn't
                // start the scheduler. The exception is one that makes its sender count as reliable
                // again.
                if delivery != Delivery::Late || was_withholding {
                    self.schedule(cx, peers);
                }
            }
            BodyCase::Sought | BodyCase::LowWork => self.schedule(cx, peers),
            BodyCase::Rival => self.on_rival(cx, peers, connection, slice::from_ref(&block.header)),
            // The node did request this block, and has dropped its header since, because its branch
            // has lost. The sender isn't at fault.
            BodyCase::Unrequested if was_overdue => {}
            BodyCase::Unrequested => peers.penalize(cx, connection, Misbehavior::LateAnswer),
            BodyCase::Forged => {
                self.note_failed_source(id, connection, cx.now);
                peers.penalize(cx, connection, Misbehavior::InvalidBlock);
                self.schedule(cx, peers);
            }
            BodyCase::Useful => self.add_block(cx, peers, connection, id, block),
        }
    }

    /// Updates the expected body size and the download rate limit for a requested body. Unrequested
    /// bodies don't count, or a peer could pause the downloads forever.
    fn note_size(&mut self, cx: &mut Context, id: &BlockId, size: usize) {
        let earlier = self.body_size.unwrap_or(0);
        self.body_size = Some(size.max(earlier - earlier / 8));

        // The ledger never keeps the body of an invalid or rival block, so a compact block can make
        // the node expect it again and again. Such a body must not use up the rate limit.
        let is_useless = self.ledger.is_invalid(id) || self.ledger.is_known_rival(id);
        if !is_useless {
            self.limit_bandwidth(cx, size);
        }
    }

    /// Records that the sender of a body has that block and, if it was requested, that it answers
    /// requests.
    fn note_delivery(
        &self,
        cx: &Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
        delivery: Delivery,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        let is_known = self.ledger.header(&id).is_some();
        if is_known {
            peer.note_announced_block(id, cx.now);
        } else {
            // The block counts as a useful announcement only once its header has proved valid.
            peer.sync.note_block(id);
        }

        match delivery {
            Delivery::Expected => {
                peer.note_answer(cx.now);
                peer.sync.may_send_marker = true;
            }
            // A late body shows that the peer is only slow, and isn't withholding blocks.
            Delivery::Late if is_known => {
                peer.sync.withholding = false;
                peer.ping.take_unanswered();
            }
            Delivery::Late | Delivery::Announced => {}
        }
    }

    fn judge_body(
        &self,
        id: &BlockId,
        block: &Block,
        delivery: Delivery,
        is_sought: bool,
    ) -> BodyCase {
        let is_unknown = self.ledger.header(id).is_none();
        if self.ledger.has_body(id) || self.ledger.is_invalid(id) {
            BodyCase::Duplicate
        } else if is_unknown && is_sought {
            BodyCase::Sought
        } else if self.ledger.is_rival(id, &block.header) {
            BodyCase::Rival
        } else if is_unknown && delivery == Delivery::Late {
            BodyCase::Unrequested
        } else if is_unknown && has_low_work(&self.ledger, &block.header) {
            BodyCase::LowWork
        } else if self.ledger.is_valid(id) && !block.body_matches() {
            BodyCase::Forged
        } else {
            BodyCase::Useful
        }
    }

    /// Adds a peer's block to the ledger: first its header, which may be new, then its body.
    fn add_block(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        id: BlockId,
        block: &Arc<Block>,
    ) {
        let is_new = self.ledger.header(&id).is_none();
        let headers = slice::from_ref(&block.header);
        match self.ledger.insert_header_with_id(id, &block.header, cx.clock()) {
            Ok(()) => {
                if is_new && let Some(peer) = peers.get_mut(&connection) {
                    peer.sync.credibility = Credibility::Proved;
                }
                self.note_peer_chain(cx, peers, connection, &id);
                self.add_body(cx, peers, Some(connection), id, block);
                self.limit_headers(peers);
            }
            Err(HeaderError::UnknownParent(_)) => {
                let extends_refused_chain =
                    self.follow_refused(cx, peers, connection, HeaderCause::Announcement, headers);
                if !extends_refused_chain {
                    self.on_unknown_chain(cx, peers, connection, Some(id));
                }
            }
            Err(error) => self.on_header_error(cx, peers, connection, headers, error),
        }
    }

    /// Adds a body whose header is known to the ledger; `from` is `None` for a block of this node.
    pub(crate) fn add_body(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: Option<ConnectionId>,
        id: BlockId,
        block: &Arc<Block>,
    ) {
        let is_valid = self.ledger.is_valid(&id);
        if self.ledger.insert_body(id, Arc::clone(block)) {
            if is_valid {
                // The block is from before the snapshot, or the store has lost it. Either way it
                // needs no validation, and is stored once the caller has taken it with
                // `take_history`.
                self.history.push(Arc::clone(block));
            } else if let Some(sender) = from.and_then(|connection| peers.sender(connection)) {
                self.remember_sender(block.header.height, id, sender);
                self.downloaded += u64::from(self.is_active());
                report_received(cx, id, block, sender);
            }
        }

        self.continue_after_block(cx, peers);
    }

    /// Remembers the sender of a body until it is validated, to reward or penalize it.
    fn remember_sender(&mut self, height: u64, id: BlockId, sender: Sender) {
        if self.senders.len() >= BODY_SOURCES {
            // The lowest block's sender is forgotten, because that block belongs to a branch that
            // will not be validated.
            self.senders.pop_first();
        }
        self.senders.insert((height, id), sender);
    }

    /// Applies a block's validation verdict to the ledger, and rewards or penalizes its sender. The
    /// caller must then call [`Synchronizer::continue_after_block`].
    pub(crate) fn on_validated(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        verdict: &ValidationResult,
    ) -> Connected {
        let id = verdict.id;
        let sender = self.senders.remove(&(verdict.block.header.height, id));
        if verdict.result.is_ok() {
            self.failed_sources.remove(&id);
            if self.is_old(cx, &verdict.block.header) {
                self.last_progress = cx.now;
            }
        }
        let connected = self.ledger.connect(verdict);
        match &connected {
            Connected::Tip { .. } => {
                if let Some(sender) = sender {
                    self.note_proof(cx, false);
                    peers.reward(cx, sender.connection, Contribution::Block);
                }
            }
            Connected::Side(_) | Connected::Replayed | Connected::Stale => {}
            Connected::Invalid(error @ BlockError::Unchecked) => {
                // A block that couldn't be checked is no peer's fault. Its body is requested again,
                // from another peer first.
                cx.warn(format!("block {}: {error}", id.short()));
                if let Some(sender) = sender {
                    self.note_failed_source(id, sender.connection, cx.now);
                }
            }
            Connected::Invalid(error) => self.on_invalid(cx, peers, verdict, error, sender),
        }
        connected
    }

    /// Reports an invalid block, and penalizes the peer that sent it.
    fn on_invalid(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        verdict: &ValidationResult,
        error: &BlockError,
        sender: Option<Sender>,
    ) {
        let id = verdict.id;
        let mut changed = None;
        // The header may well be valid, so the true body is requested from another peer.
        if *error == BlockError::BodyMismatch
            && let Some(forger) = sender
        {
            changed = Some(Box::new(ChangedBody::new(forger.id, &verdict.block)));
            self.note_failed_source(id, forger.connection, cx.now);
            self.forget_bodies_of(forger);
        }

        cx.event(Event::BlockInvalid { id, reason: error.clone(), changed });
        if let Some(sender) = sender {
            peers.penalize_sender(cx, sender, Misbehavior::InvalidBlock);
        }
    }

    /// Discards all unvalidated bodies from a peer that forged one. They are probably wrong too,
    /// and requesting each again only when its turn comes would take long.
    fn forget_bodies_of(&mut self, forger: Sender) {
        self.senders.retain(|(_, id), sender| {
            let is_suspect = sender.id == forger.id;
            if is_suspect {
                self.ledger.forget_body(id);
            }
            !is_suspect
        });
    }
}

fn report_received(cx: &mut Context, id: BlockId, block: &Block, sender: Sender) {
    cx.event(Event::BlockReceived {
        id,
        parent: block.header.parent,
        height: block.header.height,
        transactions: block.transactions.len(),
        size: block.size(),
        difficulty: block.header.difficulty,
        stream: block.header.stream,
        age: cx.age(&block.header),
        miner: block.header.miner,
        connection: sender.connection,
        peer: sender.id,
        header: cx.config.reports_transfers.then(|| Box::new((&block.header).into())),
    });
}
