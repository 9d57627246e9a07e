//! Serves requested blocks, in the order of each peer's requests.
//!
//! A peer has one read at a time in the store's queue, so peers take turns however much each of
//! them requests.
//!
//! Headers don't reveal the sizes of their blocks, so a peer that expects tiny ones can request
//! hundreds of huge ones. They would overflow the outbox, and then the peer's memory. So the node
//! keeps only a few megabytes on their way. It sends *markers*, which are pings between the blocks,
//! and each pong confirms the blocks before it. A peer's *room* is the number of further blocks
//! that fit into the limit.
//!
//! Without room, the node *declines* all but the next few requests with `NotFound`. The peer can
//! tell that from a missing block, because it overtakes the answers to earlier requests.
//!
//! What is on its way to all peers could still fill this node's memory, and a peer may confirm
//! blocks that it hasn't read. So a block also needs *space* in the outbox, which goes by the
//! driver's reports. Once the outboxes together hold too many blocks, each peer gets its next one
//! when the last has left. A slow peer thus holds up only itself.

use super::Relayer;
use super::turns::Turns;
use crate::chain::{Block, BlockId, Hash256, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::{EXPECTED_BODY, KEPT_REQUESTS, LOADS_PER_PEER, QUEUED_REQUESTS};
use crate::proto::peers::{BlockSpace, Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Output};
use crate::wire::{Capabilities, Message, encoded_len};
use std::sync::Arc;
use std::time::Duration;

/// The result of a read from the store.
type Loaded = [(BlockId, Option<Arc<Block>>)];

impl Relayer {
    pub(crate) fn on_get_block(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        id: BlockId,
    ) {
        self.on_get_blocks(cx, peers, ledger, connection, &[id]);
    }

    pub(crate) fn on_get_blocks(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        ids: &[BlockId],
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        peer.relay.uploads.waiting.extend(ids);
        peer.relay.uploads.last_request = cx.now;
        self.upload(cx, peers, ledger, connection, &[]);
    }

    /// Continues serving a peer's block requests after the store has loaded blocks for it.
    pub(crate) fn on_loaded(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        request: u64,
        blocks: &Loaded,
    ) {
        let Some(connection) = self.loads.remove(&request) else { return };
        let Some(peer) = peers.get_mut(&connection) else { return };
        peer.relay.uploads.is_loading = false;
        self.upload(cx, peers, ledger, connection, blocks);
    }

    /// Continues serving a peer's block requests after a pong, which may have confirmed that
    /// earlier blocks have arrived.
    pub(crate) fn on_pong(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        nonce: u64,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        peer.relay.uploads.on_pong(nonce);
        self.resume_uploads(cx, peers, ledger, connection);
    }

    /// Continues serving a peer's block requests, if it has any.
    pub(crate) fn resume_uploads(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
    ) {
        if peers.get(&connection).is_some_and(|peer| !peer.relay.uploads.waiting.is_empty()) {
            self.upload(cx, peers, ledger, connection, &[]);
        }
    }

    /// Answers a peer's block requests until one has to wait: for a read from the store, for the
    /// peer to confirm earlier blocks, or for space in the outbox. `loaded` are the blocks that the
    /// store has just read for the peer.
    fn upload(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        connection: ConnectionId,
        loaded: &Loaded,
    ) {
        let mut space = peers.block_space(connection);
        while let Some(peer) = peers.get_mut(&connection).filter(|peer| peer.is_ready()) {
            let uploads = &mut peer.relay.uploads;
            uploads.awaits_outbox = false;
            let Some(&id) = uploads.waiting.front() else {
                // All requests are answered, so the memory of a long queue is released.
                uploads.waiting.shrink_to(KEPT_REQUESTS);
                return;
            };

            uploads.expire_markers(cx.now);
            uploads.awaits_outbox = space.blocks(uploads.block_size) == 0;
            if uploads.is_loading || uploads.awaits_outbox || uploads.room() == 0 {
                decline_surplus(cx, peers, connection);
                // The blocks that were just sent may leave at once, which no driver reports.
                resume_uploads_soon(cx, peers, connection);
                return;
            }

            // A request that has to wait stays in the queue, and the check above then ends the
            // loop.
            match locate(ledger, loaded, &id) {
                Location::Memory(block) => {
                    send_if_room(cx, peers, &mut self.turns, &mut space, connection, block)
                }
                Location::Store => self.load_requested(cx, ledger, space, connection, peer),
                Location::Nowhere => {
                    uploads.waiting.pop_front();
                    peers.send(cx, connection, Message::NotFound { ids: vec![Hash256(id.0)] });
                }
            }
        }
    }

    /// Has the store read those of a peer's next requested blocks that aren't in memory.
    fn load_requested(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        space: BlockSpace,
        connection: ConnectionId,
        peer: &mut Peer,
    ) {
        let uploads = &mut peer.relay.uploads;
        let size = if uploads.block_size == 0 { EXPECTED_BODY } else { uploads.block_size };
        let count = uploads.room().min(space.blocks(size)).clamp(1, LOADS_PER_PEER);
        let next = uploads.waiting.iter().take(count);
        let ids =
            next.filter(|id| matches!(locate(ledger, &[], id), Location::Store)).copied().collect();
        uploads.is_loading = true;

        let request = cx.next_request();
        self.loads.insert(request, connection);
        cx.out.push(Output::Load { request, ids });
    }
}

/// Sets the timer that continues a peer's uploads, if they are waiting for its outbox and the
/// driver's last report shows space.
pub(crate) fn resume_uploads_soon(cx: &mut Context, peers: &Peers, connection: ConnectionId) {
    let Some(peer) = peers.get(&connection) else { return };
    let uploads = &peer.relay.uploads;
    if uploads.awaits_outbox && peers.block_space(connection).blocks(uploads.block_size) > 0 {
        // The delay gives the driver the chance to queue what the node has sent, and to report it.
        cx.set_timer(Duration::from_micros(1), Timer::Upload(connection));
    }
}

/// Where a requested block can be served from.
enum Location {
    Memory(Arc<Block>),
    Store,
    Nowhere,
}

/// Finds where a requested block can be served from. Only validated blocks are served, because
/// receivers ban the sender of an invalid one.
fn locate(ledger: &Ledger, loaded: &Loaded, id: &BlockId) -> Location {
    if !ledger.is_valid(id) {
        return Location::Nowhere;
    }
    if let Some(block) = ledger.body(id) {
        return Location::Memory(block);
    }
    match loaded.iter().find(|(other, _)| other == id) {
        Some((_, Some(block))) => Location::Memory(Arc::clone(block)),
        Some((_, None)) => Location::Nowhere,
        None => Location::Store,
    }
}

/// Sends the block for a peer's oldest request, unless it is larger than expected and has to wait
/// for room or for space.
fn send_if_room(
    cx: &mut Context,
    peers: &mut Peers,
    turns: &mut Turns,
    space: &mut BlockSpace,
    connection: ConnectionId,
    block: Arc<Block>,
) {
    let Some(peer) = peers.get_mut(&connection) else { return };
    let uploads = &mut peer.relay.uploads;

    // The room was estimated with the size of the previous block, so it is checked again with the
    // real one.
    uploads.block_size = block.size() + cx.block_padding;
    if uploads.room() == 0 || space.blocks(uploads.block_size) == 0 {
        return;
    }
    uploads.waiting.pop_front();
    space.take(uploads.block_size);
    turns.note_upload(cx, &block.header, uploads.block_size);
    let marker = count_sent_block(cx, peer);

    // The marker gets the block's priority, so that it doesn't overtake the block.
    let answer = Message::Block { block };
    let priority = answer.kind().priority();
    if peers.charge_served(cx, connection, encoded_len(&answer)) {
        peers.broadcast_probed(cx, vec![connection], answer);
    }
    if let Some(marker) = marker {
        peers.broadcast_with_priority(cx, vec![connection], marker, priority);
    }
}

/// Counts a block sent to a peer as unconfirmed, and returns a ping to send after it if one is due,
/// whose pong confirms delivery. Peers on older releases get no such pings, so nothing is counted
/// for them.
fn count_sent_block(cx: &mut Context, peer: &mut Peer) -> Option<Message> {
    if !peer.capabilities.has(Capabilities::QUEUED_BLOCKS) {
        return None;
    }
    let is_marker_due = peer.relay.uploads.count_block();
    if !is_marker_due {
        return None;
    }

    let nonce = cx.next_request();
    peer.relay.uploads.add_marker(nonce, cx.now);
    Some(Message::Ping { nonce, time: cx.clock() })
}

/// Answers a peer's newest block requests with `NotFound` if more are waiting than its limit
/// allows.
fn decline_surplus(cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
    let Some(peer) = peers.get_mut(&connection) else { return };
    let most = most_waiting(peer);
    let waiting = &mut peer.relay.uploads.waiting;
    if waiting.len() > most {
        let ids = waiting.drain(most..).map(|id| Hash256(id.0)).collect();
        peers.send(cx, connection, Message::NotFound { ids });
    }
}

/// Returns how many of a peer's block requests may be waiting, either for a read from the store or
/// for the peer to confirm earlier blocks.
fn most_waiting(peer: &Peer) -> usize {
    let room = peer.relay.uploads.room();
    if !peer.capabilities.has(Capabilities::QUEUED_BLOCKS) {
        // An older peer confirms nothing, so its room never shrinks.
        room.clamp(LOADS_PER_PEER, QUEUED_REQUESTS)
    } else if room == 0 {
        KEPT_REQUESTS
    } else {
        QUEUED_REQUESTS
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::Stored;
    use crate::proto::limits::{ALL_QUEUED_BLOCKS, BLOCKS_SHARE, OUTBOX_AGE, UNCONFIRMED_BYTES};
    use crate::proto::testing::Fixture;
    use crate::proto::{Backlog, Config, Direction};
    use crate::testing::chain::{Builder, easy_spec};

    const PEER: ConnectionId = ConnectionId(1);
    const OLDER_PEER: ConnectionId = ConnectionId(2);

    /// A node with one block, which is only in its store.
    struct Server {
        fixture: Fixture,
        relay: Relayer,
        ledger: Ledger,
        block: Arc<Block>,
    }

    #[derive(Default)]
    struct Answers {
        blocks: usize,
        declined: usize,
        last_marker: Option<u64>,
    }

    impl Server {
        fn new(block_padding: usize) -> Self {
            let mut fixture = Fixture::new(Config::default());
            fixture.cx.block_padding = block_padding;
            fixture.add_peer(1, Direction::Inbound);
            fixture.add_peer(2, Direction::Inbound);
            fixture.peers.get_mut(&PEER).unwrap().capabilities = Capabilities::QUEUED_BLOCKS;

            let mut chain = Builder::new(easy_spec());
            let block = chain.mine(Vec::new(), 1);
            let ledger = Ledger::restore(
                easy_spec(),
                Stored::new(vec![block.header], block.id(), chain.state),
            )
            .unwrap();
            Self { relay: Relayer::new(&fixture.cx.config, fixture.cx.now), fixture, ledger, block }
        }

        fn request(&mut self, from: ConnectionId, count: usize) {
            for _ in 0..count {
                self.relay.on_get_block(
                    &mut self.fixture.cx,
                    &mut self.fixture.peers,
                    &self.ledger,
                    from,
                    self.block.id(),
                );
            }
        }

        /// Completes the pending reads, and returns their number.
        fn read(&mut self) -> usize {
            let Fixture { cx, peers } = &mut self.fixture;
            let requests: Vec<_> = self.relay.loads.keys().copied().collect();
            for request in &requests {
                self.relay.on_loaded(
                    cx,
                    peers,
                    &self.ledger,
                    *request,
                    &[(self.block.id(), Some(Arc::clone(&self.block)))],
                );
            }
            requests.len()
        }

        fn report_queued(&mut self, to: ConnectionId, block_bytes: usize) {
            let Fixture { cx, peers } = &mut self.fixture;
            peers.on_backlog(to, Backlog { block_bytes, ..Backlog::default() }, cx.now);
        }

        fn pong(&mut self, nonce: u64) {
            self.relay.on_pong(
                &mut self.fixture.cx,
                &mut self.fixture.peers,
                &self.ledger,
                PEER,
                nonce,
            );
        }

        fn answers(&mut self, to: ConnectionId) -> Answers {
            // The node goes on until it has to wait for the peer or the driver.
            loop {
                let Fixture { cx, peers } = &mut self.fixture;
                self.relay.resume_uploads(cx, peers, &self.ledger, to);
                if self.read() == 0 {
                    break;
                }
            }

            let mut answers = Answers::default();
            for message in self.fixture.take_sent(to) {
                match &*message {
                    Message::Block { .. } => answers.blocks += 1,
                    Message::NotFound { ids } => answers.declined += ids.len(),
                    Message::Ping { nonce, .. } => answers.last_marker = Some(*nonce),
                    other => panic!("{other:?}"),
                }
            }
            answers
        }
    }

    #[test]
    fn greedy_peer_gets_one_read_at_a_time_and_a_limited_queue() {
        for (greedy, modest) in [(PEER, OLDER_PEER), (OLDER_PEER, PEER)] {
            let mut server = Server::new(0);
            server.request(greedy, QUEUED_REQUESTS + 1);
            server.request(modest, 1);
            assert_eq!(server.read(), 2);
            assert_eq!(server.answers(modest).blocks, 1);

            let answers = server.answers(greedy);
            assert_eq!(answers.blocks, QUEUED_REQUESTS);
            assert_eq!(answers.declined, 1);
        }
    }

    #[test]
    fn huge_blocks_wait_for_a_pong_and_the_surplus_is_declined() {
        let mut server = Server::new(UNCONFIRMED_BYTES / 6);
        server.request(PEER, 100);
        let answers = server.answers(PEER);
        assert_eq!(answers.blocks, 5);
        assert_eq!(answers.declined, 100 - 5 - KEPT_REQUESTS);

        server.pong(answers.last_marker.unwrap());
        assert_eq!(server.answers(PEER).blocks, KEPT_REQUESTS);
    }

    #[test]
    fn peer_gets_one_block_at_a_time_while_the_outboxes_are_full() {
        let mut server = Server::new(BLOCKS_SHARE);
        server.report_queued(OLDER_PEER, ALL_QUEUED_BLOCKS);
        server.request(PEER, 3);
        server.read();
        assert_eq!(server.fixture.take_sent(PEER).len(), 1);

        server.report_queued(PEER, BLOCKS_SHARE);
        assert_eq!(server.answers(PEER).blocks, 0);
        server.report_queued(OLDER_PEER, 0);
        assert_eq!(server.answers(PEER).blocks, 2);
    }

    #[test]
    fn lost_marker_expires() {
        let mut server = Server::new(UNCONFIRMED_BYTES);
        server.request(PEER, 2);
        assert_eq!(server.answers(PEER).blocks, 1);
        server.pong(u64::MAX);
        assert_eq!(server.answers(PEER).blocks, 0);

        server.fixture.cx.now = server.fixture.cx.now + OUTBOX_AGE;
        server.pong(u64::MAX);
        assert_eq!(server.answers(PEER).blocks, 1);
    }

    #[test]
    fn older_peer_needs_to_confirm_nothing() {
        let mut server = Server::new(UNCONFIRMED_BYTES);
        server.request(OLDER_PEER, LOADS_PER_PEER);
        let answers = server.answers(OLDER_PEER);
        assert_eq!(answers.blocks, LOADS_PER_PEER);
        assert_eq!(answers.last_marker, None);
    }
}
