//! What a chain costs that a node doesn't store, and when the node takes it after all.

use super::*;
use crate::chain::Header;
use crate::chain::limits::MAX_FUTURE_MS;
use crate::proto::limits::{LOW_WORK_HEADERS, RIVAL_WEIGHING};
use crate::testing::chain::BLOCK_TIME;
use crate::wire::limits::MAX_HEADERS;
use std::assert_matches;

const PEER: u8 = 2;

/// A node, and an honest peer on another chain.
struct Pair {
    test: TestNode,
    /// What the peer announces and serves.
    chain: Builder,
    /// The headers that the peer has sent on request.
    served: usize,
}

impl Pair {
    /// The node has `own` blocks, and the peer has `other` different ones.
    fn new(own: usize, other: usize) -> Self {
        let mut test = TestNode::new(Config::default());
        for block in chain_of(&test, own) {
            test.handle(Input::Submitted(block));
        }
        let mut chain = Builder::new(Arc::clone(&test.spec));
        chain.grow(other, 9);
        Self { test, chain, served: 0 }
    }

    /// Connects the peer, and lets it mine a block, so that the node gets to know its chain.
    fn meet(&mut self) {
        self.test.connect_with_chain(PEER, &self.chain.blocks[1..]);
        self.answer();
        self.mine();
        self.served = 0;
    }

    fn mine(&mut self) {
        let block = self.chain.mine(Vec::new(), 9);
        let is_pushed = block.header.height.is_multiple_of(2);
        let announcement =
            if is_pushed { Message::NewBlock { block } } else { headers(&[block], false) };
        self.test.receive(PEER.into(), announcement);
        self.answer();
    }

    fn wait(&mut self, time: Duration) {
        for _ in 0..time.as_secs() {
            self.test.wait(SECOND);
            self.answer();
        }
    }

    fn answer(&mut self) {
        while let sent = self.test.take_sent(PEER.into())
            && !sent.is_empty()
        {
            for request in sent {
                let answer = match &*request {
                    Message::GetHeaders { locator } => self.headers_after(locator, MAX_HEADERS),
                    Message::GetHeadersUntil { locator, limit, .. } => {
                        self.headers_after(locator, *limit as usize)
                    }
                    Message::GetBlock { id } | Message::GetCompactBlock { id } => Message::Block {
                        block: Arc::clone(&self.chain.blocks[self.height_of(id).unwrap()]),
                    },
                    Message::Ping { nonce, .. } => Message::TipPong {
                        nonce: *nonce,
                        height: self.chain.blocks.len() as u64 - 1,
                    },
                    _ => continue,
                };
                self.test.receive(PEER.into(), answer);
            }
        }
    }

    fn height_of(&self, id: &BlockId) -> Option<usize> {
        let is_tip = self.chain.tip() == *id;
        let child = self.chain.blocks.iter().position(|block| block.header.parent == *id);
        if is_tip { Some(self.chain.blocks.len() - 1) } else { Some(child? - 1) }
    }

    fn headers_after(&mut self, locator: &[BlockId], limit: usize) -> Message {
        let first = locator.iter().find_map(|id| self.height_of(id)).unwrap_or(0) + 1;
        let headers: Vec<_> =
            self.chain.blocks[first..].iter().take(limit).map(|block| block.header).collect();
        self.served += headers.len();
        Message::Headers { answer: true, headers }
    }

    /// The peer's last blocks are replaced by as many others.
    fn reorg(&mut self, depth: usize) {
        self.chain = self.chain.fork_at(self.chain.blocks.len() - 1 - depth);
        self.chain.grow(depth, 8);
    }
}

#[test]
fn light_chain_is_followed_without_requests_and_taken_once_it_is_heavier() {
    let mut pair = Pair::new(150, 50);
    pair.meet();
    let stored = pair.test.node.ledger().headers();
    for _ in 0..50 {
        pair.mine();
    }
    assert_eq!(pair.served, 0);
    assert_eq!(pair.test.node.ledger().headers(), stored);

    for _ in 0..50 {
        pair.mine();
    }
    assert_eq!(pair.test.tip(), pair.chain.tip());
    assert!(pair.served < 150, "{}", pair.served);
    assert!(pair.test.reputation(PEER) >= 0);
}

#[test]
fn missed_blocks_and_short_reorgs_of_a_refused_chain_cost_only_their_headers() {
    let mut pair = Pair::new(150, 50);
    pair.meet();
    pair.chain.grow(3, 9);
    pair.mine();
    assert_eq!(std::mem::take(&mut pair.served), 5);

    pair.reorg(7);
    pair.mine();
    assert_eq!(std::mem::take(&mut pair.served), 8);

    pair.reorg(9);
    pair.mine();
    assert_eq!(pair.served, pair.chain.blocks.len() - 1, "it's deeper than the remembered blocks");
    assert_eq!(pair.test.reputation(PEER), 0);
}

#[test]
fn peer_that_leaves_a_refused_chain_is_followed_to_a_better_one() {
    let mut pair = Pair::new(150, 50);
    pair.meet();
    pair.chain = Builder::new(Arc::clone(&pair.test.spec));
    pair.chain.grow(160, 7);
    pair.mine();
    assert_eq!(pair.test.tip(), pair.chain.tip());
}

#[test]
fn slow_clock_costs_each_header_at_most_three_times_however_long_it_lasts() {
    const BEHIND: u64 = 100;
    const BLOCKS: usize = 400;

    let mut pair = Pair::new(0, 1);
    let clock = pair.chain.blocks[1].header.time - MAX_FUTURE_MS - BEHIND * BLOCK_TIME;
    pair.test.handle(Input::Command(Command::SkewClock {
        millis: clock as i64 - pair.test.now.as_millis() as i64,
    }));
    pair.meet();
    for _ in 0..BLOCKS {
        pair.wait(Duration::from_millis(BLOCK_TIME));
        pair.mine();
    }
    assert!(pair.served <= 3 * BLOCKS, "{}", pair.served);
    assert!(pair.test.node.ledger().height() >= BLOCKS as u64 - 2 * BEHIND);

    pair.test.handle(Input::Command(Command::SkewClock { millis: 0 }));
    pair.wait(2 * SECOND);
    assert_eq!(pair.test.tip(), pair.chain.tip());
}

#[test]
fn rival_chain_is_weighed_without_its_old_headers() {
    let mut pair = Pair::new(150, 100);
    pair.test.handle(Input::Command(Command::Finalize(pair.test.tip())));
    pair.chain.grow(49, 9);
    pair.meet();
    for block in chain_of(&pair.test, 200).split_off(150) {
        pair.test.handle(Input::Submitted(block));
    }
    pair.wait(RIVAL_WEIGHING + 10 * SECOND);

    pair.served = 0;
    pair.wait(3 * RIVAL_WEIGHING);
    assert!(pair.served < 30, "{}", pair.served);

    for _ in 0..51 {
        pair.mine();
    }
    let peer = pair.test.node.peers.get(&connection(PEER.into())).unwrap();
    let obstacle = peer.sync.obstacle(&pair.test.node.cx, pair.test.node.ledger());
    assert_eq!(obstacle, Some(Obstacle::FinalBlock { fork: 0, has_more_work: true }));
}

/// A peer that claims this work announces the tip of an endless chain of light headers. Returns the
/// node, and how many it has asked for.
fn offer_endless_chain(claimed_work: impl Fn(u128) -> u128) -> (TestNode, u64) {
    let mut test = TestNode::on(
        Arc::new(ChainSpec { initial_difficulty: 1_000, ..(*easy_spec()).clone() }),
        Config::default(),
    );
    let own = chain_of(&test, 60);
    for block in &own {
        test.handle(Input::Submitted(Arc::clone(block)));
    }
    test.connect(PEER);
    let work = claimed_work(test.node.ledger().tip().work);
    let hello = Hello { capabilities: Capabilities::PEER, ..test.hello(PEER, 1_000_000, work) };
    test.receive(PEER.into(), Message::Handshake { hello });

    // Any hash meets this difficulty.
    let child = |parent, height| Header { parent, height, difficulty: 1, ..own[0].header };
    let unknown =
        Message::Headers { answer: false, headers: vec![child(BlockId([7; 32]), 1_000_000)] };
    test.receive(PEER.into(), unknown.clone());

    let mut parent = test.spec.genesis_id();
    let mut sent = 0;
    while test
        .take_sent(PEER.into())
        .iter()
        .any(|message| matches!(**message, Message::GetHeaders { .. }))
    {
        let mut headers = Vec::new();
        for _ in 0..MAX_HEADERS {
            sent += 1;
            headers.push(child(parent, sent));
            parent = child(parent, sent).id();
        }
        test.receive(PEER.into(), Message::Headers { answer: true, headers });
    }

    test.receive(PEER.into(), unknown);
    (test, sent)
}

#[test]
fn long_light_chain_is_a_fault_only_with_a_claim_to_more_work() {
    let limit = LOW_WORK_HEADERS + MAX_HEADERS as u64;

    let (mut test, sent) = offer_endless_chain(|own| own);
    assert_eq!(sent, limit);
    assert_eq!(test.reputation(PEER), 0);
    let requests = test.take_sent(PEER.into());
    let [only] = &requests[..] else { panic!("{requests:?}") };
    assert_matches!(**only, Message::GetHeadersUntil { limit: 1, .. });

    let (test, sent) = offer_endless_chain(|own| own + 1);
    assert_eq!(sent, limit);
    assert!(test.reputation(PEER) < 0);
}
