//! Messages from peers: checks their rate and passes them to the component that they concern.

use super::State;
use crate::chain::{BlockId, Hash256, Header, Ledger};
use crate::proto::counters::Metric;
use crate::proto::peers::Allowance;
use crate::proto::sync::answer_state_part;
use crate::proto::{ConnectionId, DropReason, Misbehavior, Time};
use crate::wire::limits::{MAX_BLOCKS, MAX_HEADERS};
use crate::wire::{ErrorCode, Message, unmapped};

impl State {
    pub(super) fn on_received(
        &mut self,
        connection: ConnectionId,
        message: &Message,
        bytes: usize,
    ) {
        let Self { cx, peers, sync, .. } = self;
        let Some(peer) = peers.get_mut(&connection) else { return };
        let last_part = peer.note_message(cx, message.kind(), bytes);
        sync.measure_downlink(cx.now, last_part);
        cx.metrics.messages.add_received(message, bytes);
        if peer.is_closing() {
            return;
        }
        if !peer.is_ready() && !peer.is_querying() {
            return self.on_handshake_message(connection, message);
        }

        let allowance = peer.check_rate(cx, message);
        if allowance != Allowance::Within {
            cx.metrics.count(Metric::Ignored);
            cx.metrics.count_drop(DropReason::RateLimited);
            cx.metrics.assign_drops(message);
            if allowance == Allowance::Spam {
                peers.penalize(cx, connection, Misbehavior::Spam);
            }
            return;
        }

        match peers.get(&connection) {
            Some(peer) if peer.is_ready() => self.on_message(connection, message),
            Some(peer) if peer.is_querying() => self.on_query_message(connection, message),
            _ => {}
        }
        self.cx.metrics.assign_drops(message);
    }

    /// Routes a message from a peer.
    fn on_message(&mut self, connection: ConnectionId, message: &Message) {
        let Self { cx, peers, discovery, traversal, relay, sync, mempool, .. } = self;
        if is_announcement(message)
            && peers.get(&connection).is_some_and(|peer| cx.config.ignored.contains(&peer.id))
        {
            return;
        }
        peers.note_shown_block(cx, connection, message);
        match message {
            Message::Handshake { .. } | Message::HandshakeAck { .. } => {
                peers.penalize(cx, connection, Misbehavior::UnexpectedMessage);
            }
            Message::Heartbeat => {}
            Message::Pong { nonce, .. } => {
                peers.on_pong(cx, connection, *nonce, None);
                sync.on_pong(cx, peers, connection, None);
                relay.on_pong(cx, peers, &sync.ledger, connection, *nonce);
            }
            Message::TipPong { nonce, height } => {
                peers.on_pong(cx, connection, *nonce, Some(*height));
                sync.on_pong(cx, peers, connection, Some(*height));
                relay.on_pong(cx, peers, &sync.ledger, connection, *nonce);
            }
            Message::Probe { number } => peers.on_probe(cx, connection, *number),
            Message::ProbeAck { number, time } => {
                peers.on_probe_ack(cx, connection, *number, Time(*time))
            }
            Message::GetPeers => discovery.on_get_peers(cx, peers, connection, usize::MAX, &[]),
            Message::GetPeersExcept { limit, known } => {
                discovery.on_get_peers(cx, peers, connection, *limit as usize, known)
            }
            Message::Peers { answer, addresses } => {
                discovery.on_peers(cx, peers, connection, *answer, addresses)
            }
            Message::CheckAddress { port } => {
                traversal.on_check_address(cx, peers, connection, *port)
            }
            Message::AddressChecked { ip, port, reachable } => {
                traversal.on_address_checked(
                    cx,
                    peers,
                    discovery,
                    connection,
                    unmapped(*ip, *port),
                    *reachable,
                );
            }
            Message::GetIntroduction { except } => {
                traversal.on_get_introduction(cx, peers, connection, except)
            }
            Message::Introduce { introduction } => {
                traversal.on_introduce(cx, peers, discovery, connection, *introduction)
            }
            Message::GetLocalAddress { node } => {
                traversal.send_local_address(cx, peers, connection, *node)
            }
            Message::LocalAddress { node, ip, port } => {
                traversal.on_local_address(
                    cx,
                    peers,
                    discovery,
                    connection,
                    *node,
                    unmapped(*ip, *port),
                );
            }
            Message::GetHeaders { locator } => self.on_get_headers(connection, locator),
            Message::GetHeadersUntil { locator, last, limit } => {
                self.on_get_headers_until(connection, locator, last, *limit as usize)
            }
            Message::Headers { answer, headers } => {
                sync.on_headers(cx, peers, connection, *answer, headers)
            }
            Message::GetBlock { id } => {
                relay.on_get_block(cx, peers, &sync.ledger, connection, *id)
            }
            Message::GetBlocks { height, count } => {
                let heights = *height..height.saturating_add(MAX_BLOCKS.min((*count).into()));
                let ids: Vec<_> =
                    heights.map_while(|height| sync.ledger.at_height(height)).collect();
                relay.on_get_blocks(cx, peers, &sync.ledger, connection, &ids);
            }
            Message::GetCompactBlock { id } => {
                relay.on_get_compact_block(cx, peers, &sync.ledger, connection, *id)
            }
            Message::GetBlockTransactions { id, indexes } => {
                relay.on_get_block_transactions(cx, peers, &sync.ledger, connection, *id, indexes);
            }
            Message::GetStatePart { block, prefix } => {
                let answer = answer_state_part(sync, *block, *prefix);
                peers.serve(cx, connection, answer);
            }
            Message::StatePart { .. } => self.on_state_part(connection, message),
            Message::ProofSubmission { header } => {
                sync.on_headers(cx, peers, connection, false, std::slice::from_ref(header))
            }
            Message::BlockAccepted { id, height } => {
                if sync.ledger.header(id).is_some_and(|header| header.miner == cx.id.account()) {
                    relay.on_block_accepted(cx, peers, connection, *id, *height);
                }
            }
            Message::Block { block } | Message::NewBlock { block } => {
                let is_answer = matches!(message, Message::Block { .. });
                sync.on_block(cx, peers, connection, block, is_answer);
                let history = sync.take_history();
                if !history.is_empty() {
                    self.on_history(&history);
                }
            }
            Message::CompactBlock { .. } => {
                sync.on_compact_block(cx, peers, mempool, connection, message)
            }
            Message::BlockTransactions { id, transactions } => {
                sync.on_block_transactions(cx, peers, connection, *id, transactions);
            }
            Message::NotFound { ids } => self.on_not_found(connection, ids),
            // While the node catches up, transactions would take bandwidth from the download, and
            // can't be checked against an old state anyway.
            Message::Transactions { .. } | Message::Announce { .. } if sync.is_catching_up() => {
                relay.postpone_transactions(cx, peers, connection);
            }
            Message::Transactions { transactions } => {
                relay.on_transactions(cx, peers, connection, transactions)
            }
            Message::GetMempool { limit } => {
                relay.on_get_mempool(cx, peers, mempool, connection, *limit as usize)
            }
            Message::Announce { ids } => relay.on_announce(cx, peers, mempool, connection, ids),
            Message::AnnounceOnly => peers.on_announce_only(cx, connection, sync.ledger.height()),
            Message::GetData { ids } => relay.on_get_data(cx, peers, mempool, connection, ids),
            Message::Publish { .. }
            | Message::Piece { .. }
            | Message::Custom { .. }
            | Message::Receipt { .. }
            | Message::AnnouncePublished { .. }
            | Message::GetPublished { .. }
            | Message::Prune => {
                self.protocols.on_message(cx, peers, &sync.ledger, connection, message)
            }
            Message::Ping { .. }
            | Message::FindNode { .. }
            | Message::Nodes { .. }
            | Message::Goodbye { .. }
            | Message::Error { .. } => self.on_query_message(connection, message),
        }
    }

    fn on_get_headers(&mut self, connection: ConnectionId, locator: &[BlockId]) {
        let Self { cx, peers, relay, sync, .. } = self;
        let headers = sync.ledger.headers_after(locator, MAX_HEADERS);

        // A peer that lacks this many blocks is about to download them, which may delay its pongs.
        let is_far_behind = headers.len() as u64 > cx.config.sync.initial_download;
        if is_far_behind
            && let Some(last) = headers.last()
            && let Some(peer) = peers.get_mut(&connection)
        {
            peer.ping.busy_until_height = last.height;
        }

        relay.turns.note_headers(cx.now);
        peers.serve(cx, connection, Message::Headers { answer: true, headers });
    }

    fn on_get_headers_until(
        &mut self,
        connection: ConnectionId,
        locator: &[BlockId],
        last: &BlockId,
        limit: usize,
    ) {
        let Self { cx, peers, relay, sync, .. } = self;
        let mut headers = headers_until(&sync.ledger, locator, last, limit.min(MAX_HEADERS));

        let is_tip_check = limit == 1;
        if is_tip_check {
            relay.turns.hide_from_check(peers, connection, &mut headers);
        }
        peers.serve(cx, connection, Message::Headers { answer: true, headers });
    }

    /// Passes a `NotFound` to every component that makes requests, because its ids don't show what
    /// they name.
    fn on_not_found(&mut self, connection: ConnectionId, ids: &[Hash256]) {
        let Self { cx, peers, relay, sync, protocols, .. } = self;
        let mut concerns_sync = false;
        for id in ids {
            concerns_sync |= sync.on_not_found(cx, peers, connection, BlockId(id.0));
        }
        // Sync is scheduled at most once, because this message has no rate limit, and scheduling
        // may walk a whole window of blocks.
        if concerns_sync {
            sync.schedule(cx, peers);
        }

        relay.gossip.fetcher.on_not_found(cx, peers, connection, ids);
        protocols.gossip_mut().fetcher.on_not_found(cx, peers, connection, ids);
    }

    /// Routes a message that is allowed on query connections too. Others are ignored there: the
    /// peer may send them before it knows what the connection is for.
    pub(super) fn on_query_message(&mut self, connection: ConnectionId, message: &Message) {
        let Self { cx, peers, discovery, sync, .. } = self;
        match message {
            Message::FindNode { .. } => discovery.on_find_node(cx, peers, connection, message),
            Message::Nodes { .. } => discovery.on_nodes(cx, peers, connection, message),
            Message::Ping { nonce, time } => {
                peers.on_ping(cx, connection, *nonce, *time, sync.ledger.height())
            }
            Message::Goodbye { reason } => {
                discovery.on_goodbye(cx, peers, connection, *reason);
                peers.on_goodbye(cx, connection, *reason);
            }
            Message::Error { code, text } => {
                if matches!(code, ErrorCode::WrongChain | ErrorCode::NoCommonVersion)
                    && let Some(peer) = peers.get(&connection)
                {
                    discovery.book.refused(cx, peer.address);
                }
                peers.on_error(cx, connection, *code, text);
            }
            _ => {}
        }
    }
}

/// Returns up to `limit` headers of the main chain after a locator, ending with `last` if that is
/// among them. No others are copied, because the peer's budget pays only for those that are sent.
fn headers_until(
    ledger: &Ledger,
    locator: &[BlockId],
    last: &BlockId,
    limit: usize,
) -> Vec<Header> {
    let mut count = limit as u64;
    if let Some(end) = ledger.header(last)
        && ledger.at_height(end.height) == Some(*last)
        && let Some(first) = ledger.headers_after(locator, 1).first()
        && first.height <= end.height
    {
        count = count.min(end.height - first.height + 1);
    }
    ledger.headers_after(locator, count as usize)
}

/// Returns whether a message announces blocks or transactions, or contains them without a request.
fn is_announcement(message: &Message) -> bool {
    matches!(
        message,
        Message::NewBlock { .. }
            | Message::CompactBlock { .. }
            | Message::ProofSubmission { .. }
            | Message::Headers { answer: false, .. }
            | Message::Announce { .. }
            | Message::Transactions { .. }
    )
}
