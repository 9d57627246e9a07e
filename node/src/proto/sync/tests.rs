use super::*;
use crate::chain::{Connected, Header, Stored};
use crate::proto::limits::{BODIES_PER_PEER, OUTBOX_BYTES, SYNC_REPORT, WINDOW_GROWTH};
use crate::proto::testing::{Fixture, peer_keys};
use crate::proto::{
    CloseReason, Config, Contribution, Direction, DisconnectReason, Event, Misbehavior,
    PeerDownloads,
};
use crate::testing::chain::{Builder, easy_spec, pay};
use crate::wire::{Capabilities, Message};
use std::collections::BTreeSet;
use std::time::Duration;

fn fixture() -> (Fixture, Synchronizer, Vec<Arc<Block>>) {
    let mut builder = Builder::new(easy_spec());
    builder.grow(BODIES_PER_PEER * 2, 1);
    let mut sync = Synchronizer::new(Ledger::new(easy_spec()), &Config::default().sync);
    sync.body_size = Some(300);
    (Fixture::new(Config::default()), sync, builder.blocks[1..].to_vec())
}

/// Adds a peer that claims a chain of this work.
fn add_peer(fixture: &mut Fixture, n: u8, work: u128) -> ConnectionId {
    let hello = fixture.hello(n, 1, work);
    let connection = fixture.add_peer(n, Direction::Inbound);
    fixture.peers.get_mut(&connection).unwrap().sync.on_hello(&hello, &Config::default().sync);
    connection
}

fn headers(blocks: &[Arc<Block>]) -> Vec<Header> {
    blocks.iter().map(|block| block.header).collect()
}

fn close(Fixture { cx, peers }: &mut Fixture, sync: &mut Synchronizer, connection: ConnectionId) {
    peers.close(cx, connection, CloseReason::Abrupt(DisconnectReason::ClosedByPeer));
    sync.release_requests(cx, peers, connection);
}

/// The blocks requested from a peer since the last call.
fn requested(fixture: &mut Fixture, from: ConnectionId) -> Vec<BlockId> {
    let sent = fixture.take_sent(from);
    sent.iter()
        .filter_map(
            |message| if let Message::GetBlock { id } = **message { Some(id) } else { None },
        )
        .collect()
}

fn was_asked_for_headers(fixture: &mut Fixture, connection: ConnectionId) -> bool {
    fixture
        .take_sent(connection)
        .iter()
        .any(|message| matches!(**message, Message::GetHeaders { .. }))
}

#[test]
fn headers_are_requested_from_the_peer_with_the_most_work() {
    let (mut fixture, mut sync, _) = fixture();
    let peers = [(1, 1), (2, 90), (3, 50)].map(|(n, work)| add_peer(&mut fixture, n, work));
    sync.schedule(&mut fixture.cx, &mut fixture.peers);
    assert_eq!(peers.map(|peer| was_asked_for_headers(&mut fixture, peer)), [false, true, false]);
    // When its connection closes, the next one gets the request.
    close(&mut fixture, &mut sync, peers[1]);
    assert_eq!(peers.map(|peer| was_asked_for_headers(&mut fixture, peer)), [false, false, true]);
}

#[test]
fn bodies_are_requested_from_all_peers_that_have_them() {
    let (mut fixture, mut sync, blocks) = fixture();
    let peers = [1, 2].map(|n| add_peer(&mut fixture, n, 1));
    for peer in peers {
        let last = headers(&blocks);
        sync.on_headers(&mut fixture.cx, &mut fixture.peers, peer, false, &last);
    }
    let [first, second] = peers.map(|peer| requested(&mut fixture, peer));
    assert_eq!((first.len(), second.len()), (BODIES_PER_PEER, BODIES_PER_PEER));
    let all: BTreeSet<_> = first.iter().chain(&second).copied().collect();
    assert_eq!(all, blocks.iter().map(|block| block.id()).collect(), "each from one peer");
    // What was requested over a closed connection is requested from the other peer when that has
    // answered.
    close(&mut fixture, &mut sync, peers[0]);
    for id in &second {
        let block = blocks.iter().find(|block| block.id() == *id).unwrap();
        sync.on_block(&mut fixture.cx, &mut fixture.peers, peers[1], block, true);
    }
    assert_eq!(
        requested(&mut fixture, peers[1]).into_iter().collect::<BTreeSet<_>>(),
        first.into_iter().collect()
    );
}

/// Otherwise the peer would drop a part of its answers.
#[test]
fn requested_bodies_fit_into_the_outbox_of_the_peer() {
    let (mut fixture, mut sync, blocks) = fixture();
    sync.body_size = None;
    let peer = add_peer(&mut fixture, 1, 1);
    sync.on_headers(&mut fixture.cx, &mut fixture.peers, peer, false, &headers(&blocks));
    let first = requested(&mut fixture, peer);
    let large = Block { transactions: vec![pay(0, 0, 1, 1); 5_000], ..(*blocks[0]).clone() };
    assert!(!first.is_empty() && first.len() * large.size() < OUTBOX_BYTES);
    sync.on_block(&mut fixture.cx, &mut fixture.peers, peer, &Arc::new(large.clone()), true);
    let waiting = first.len() - 1 + requested(&mut fixture, peer).len();
    assert!(waiting > 1 && waiting * large.size() < OUTBOX_BYTES, "{waiting}");
    // Then the blocks are small again.
    for block in &blocks[1..] {
        sync.on_block(&mut fixture.cx, &mut fixture.peers, peer, block, true);
    }
    assert!(fixture.peers.get(&peer).unwrap().sync.window(sync.body_size) > waiting);
}

#[test]
fn paused_synchronization_requests_nothing_until_it_is_resumed() {
    let (mut fixture, mut sync, blocks) = fixture();
    let [known, behind] = [(1, 1), (2, 90)].map(|(n, work)| add_peer(&mut fixture, n, work));
    sync.set_paused(&mut fixture.cx, &mut fixture.peers, true);
    sync.on_headers(&mut fixture.cx, &mut fixture.peers, known, false, &headers(&blocks));
    // An announcement on an unknown chain.
    sync.on_headers(
        &mut fixture.cx,
        &mut fixture.peers,
        behind,
        false,
        &[Header { parent: BlockId([9; 32]), ..blocks[0].header }],
    );
    assert!(requested(&mut fixture, known).is_empty());
    assert!(!was_asked_for_headers(&mut fixture, behind));
    // A block that arrives anyway is accepted.
    sync.on_block(&mut fixture.cx, &mut fixture.peers, known, &blocks[0], false);
    assert!(sync.ledger.has_body(&blocks[0].id()));
    let events = fixture.take_events();
    assert!(
        events.iter().any(|event| matches!(event, Event::Sync { phase: SyncPhase::Paused, .. })),
        "{events:?}"
    );
    sync.set_paused(&mut fixture.cx, &mut fixture.peers, false);
    assert!(was_asked_for_headers(&mut fixture, behind));
    assert_eq!(requested(&mut fixture, known)[0], blocks[1].id());
}

#[test]
fn unrequested_answers_and_unconnected_headers_are_penalized() {
    let (mut fixture, mut sync, blocks) = fixture();
    let peers = [1, 2].map(|n| add_peer(&mut fixture, n, 1));
    sync.on_headers(&mut fixture.cx, &mut fixture.peers, peers[0], true, &headers(&blocks));
    let gap = [blocks[0].header, blocks[2].header];
    sync.on_headers(&mut fixture.cx, &mut fixture.peers, peers[1], false, &gap);
    let reputations = [1, 2].map(|n| fixture.reputation(&peer_keys(n).node_id()));
    assert_eq!(
        reputations,
        [Misbehavior::LateAnswer, Misbehavior::UnconnectedHeaders].map(Misbehavior::points)
    );
    assert_eq!(sync.ledger.best_header().height, 0);
}

#[test]
fn validated_block_moves_the_tip_and_rewards_its_sender() {
    let (mut fixture, mut sync, blocks) = fixture();
    let peer = add_peer(&mut fixture, 1, 1);
    sync.on_block(&mut fixture.cx, &mut fixture.peers, peer, &blocks[0], false);
    let mut jobs = fixture
        .cx
        .out
        .iter()
        .filter_map(|output| if let Output::Validate(job) = output { Some(job) } else { None });
    let verdict = jobs.next_back().unwrap().run();
    let validated = sync.on_validated(&mut fixture.cx, &mut fixture.peers, &verdict);
    assert!(
        matches!(validated, Connected::Tip { connected, reorg: None } if connected == blocks[..1])
    );
    assert_eq!(
        (sync.ledger.tip().id, fixture.reputation(&peer_keys(1).node_id())),
        (blocks[0].id(), Contribution::Block.points())
    );
}

#[test]
fn downloads_are_reported_until_they_end() {
    let (mut fixture, mut sync, blocks) = fixture();
    // The second peer has a longer branch and sends none of its blocks.
    let mut withheld = Builder::new(easy_spec());
    withheld.grow(blocks.len() + 8, 2);
    let peers = [1, 2].map(|n| add_peer(&mut fixture, n, 1));
    for (peer, blocks) in peers.into_iter().zip([&blocks, &withheld.blocks[1..]]) {
        sync.on_headers(&mut fixture.cx, &mut fixture.peers, peer, false, &headers(blocks));
    }
    let downloads = |fixture: &mut Fixture| {
        let events = fixture.take_events().into_iter();
        events.filter(|event| matches!(event, Event::Downloads { .. })).collect::<Vec<_>>()
    };
    downloads(&mut fixture);
    // The third block arrives first.
    sync.on_block(&mut fixture.cx, &mut fixture.peers, peers[0], &blocks[2], true);
    assert_eq!(downloads(&mut fixture), [], "not more often than the progress");
    fixture.cx.now = fixture.cx.now + SYNC_REPORT;
    sync.schedule(&mut fixture.cx, &mut fixture.peers);
    let grown = BODIES_PER_PEER + WINDOW_GROWTH;
    let windows = [(peers[0], grown), (peers[1], BODIES_PER_PEER)];
    let full =
        windows.map(|(connection, window)| PeerDownloads { connection, requested: window, window });
    let requested = vec![(1, 2), (4, grown as u64 + 1)];
    let downloaded = vec![(3, 3)];
    assert_eq!(
        downloads(&mut fixture),
        [Event::Downloads { peers: full.to_vec(), requested, downloaded }]
    );
    for peer in peers {
        close(&mut fixture, &mut sync, peer);
    }
    fixture.cx.now = fixture.cx.now + SYNC_REPORT;
    sync.schedule(&mut fixture.cx, &mut fixture.peers);
    assert_eq!(downloads(&mut fixture), []);
}

#[test]
fn declined_requests_are_repeated_after_the_next_answer() {
    let (mut fixture, mut sync, blocks) = fixture();
    let peer = add_peer(&mut fixture, 1, 1);
    fixture.peers.get_mut(&peer).unwrap().capabilities = Capabilities::QUEUED_BLOCKS;
    sync.on_headers(&mut fixture.cx, &mut fixture.peers, peer, false, &headers(&blocks));

    let first = requested(&mut fixture, peer);
    for id in &first[1..] {
        sync.on_not_found(&mut fixture.cx, &mut fixture.peers, peer, *id);
    }
    sync.schedule(&mut fixture.cx, &mut fixture.peers);
    assert_eq!(requested(&mut fixture, peer), []);

    sync.on_block(&mut fixture.cx, &mut fixture.peers, peer, &blocks[0], true);
    assert_eq!(requested(&mut fixture, peer), first[1..3]);
}

#[test]
fn peer_that_lacks_its_tip_is_penalized_once_however_often_it_is_asked() {
    let (mut fixture, mut sync, blocks) = fixture();
    let peer = add_peer(&mut fixture, 1, 1);
    let tip = blocks[0].id();
    sync.on_headers(&mut fixture.cx, &mut fixture.peers, peer, false, &headers(&blocks[..1]));

    let mut refusals = 0;
    for _ in 0..30 {
        if requested(&mut fixture, peer).contains(&tip) {
            sync.on_not_found(&mut fixture.cx, &mut fixture.peers, peer, tip);
            refusals += 1;
        }
        fixture.cx.now = fixture.cx.now + Duration::from_secs(1);
        sync.expire_failed_sources(&fixture.cx);
        sync.schedule(&mut fixture.cx, &mut fixture.peers);
    }

    let events = fixture.take_events();
    let penalties = events.iter().filter(|event| matches!(event, Event::Reputation { .. }));
    assert!(refusals > 1, "the node asks again");
    assert_eq!(penalties.count(), 1);
}

/// Acts as the driver until nothing is left to load or validate. The store returns `readable` and
/// no other block.
fn load_and_validate(
    Fixture { cx, peers }: &mut Fixture,
    sync: &mut Synchronizer,
    readable: &[Arc<Block>],
) {
    let read = |id: BlockId| (id, readable.iter().find(|block| block.id() == id).cloned());

    while let Some(output) = cx.out.pop() {
        match output {
            Output::Load { ids, .. } => {
                sync.on_loaded(cx, peers, ids.into_iter().map(read).collect())
            }
            Output::Validate(job) => {
                sync.on_validated(cx, peers, &job.run());
                sync.advance(cx);
            }
            _ => {}
        }
    }
}

#[test]
fn reorg_finishes_if_it_needs_other_blocks_while_the_store_is_still_reading() {
    let mut old = Builder::new(easy_spec());
    old.grow(40, 1);
    let mut new = old.fork_at(30);
    new.grow(15, 2);

    let stored = Stored::new(headers(&old.blocks[1..]), old.tip(), old.state.clone());
    let mut sync =
        Synchronizer::new(Ledger::restore(easy_spec(), stored).unwrap(), &Config::default().sync);
    let mut fixture = Fixture::new(Config::default());
    let peer = add_peer(&mut fixture, 1, 1);
    for block in &new.blocks[31..] {
        sync.on_block(&mut fixture.cx, &mut fixture.peers, peer, block, false);
    }
    assert!(sync.loading.is_some(), "the blocks to undo are being read");

    // Without its old tip, the node has to replay the chain from the start instead.
    sync.ledger.note_unreadable(&old.tip());
    sync.advance(&mut fixture.cx);
    load_and_validate(&mut fixture, &mut sync, &old.blocks[..40]);

    assert_eq!(sync.ledger.tip().id, new.tip());
}
