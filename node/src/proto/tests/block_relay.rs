//! Which peers get a new block, in which form, and when.

use super::*;
use crate::chain::Header;
use crate::proto::limits::{COMPACT_BLOCK_BYTES, TINY_BLOCK_BYTES};
use crate::wire::MessageKind::{self, CompactBlock, Headers, NewBlock};

const PEERS: u8 = 6;
const CURRENT: Capabilities = Capabilities(Capabilities::PEER.0 | Capabilities::COMPACT_BLOCKS.0);
/// 1 Mbit/s.
const UPLINK: Bandwidth = Bandwidth { total: Some(125_000), peer: None };
/// A block of this size takes a second on that uplink.
const LARGE: usize = 125_000;
/// Long enough for a request, and much shorter than an upload.
const MOMENT: Duration = Duration::from_millis(60);

/// A miner whose peers have no block.
struct Source {
    test: TestNode,
    chain: Builder,
}

impl Source {
    fn new(config: Config, capabilities: Capabilities) -> Self {
        let mut test = TestNode::new(Config { timing: Timing::PUBLIC, ..config });
        for n in 1..=PEERS {
            test.connect(n);
            let hello = Hello { capabilities, ..test.hello(n, 0, 0) };
            test.receive(n.into(), Message::Handshake { hello });
        }
        test.sent.clear();
        Self { chain: Builder::new(Arc::clone(&test.spec)), test }
    }

    /// Each of its empty blocks takes this many bytes.
    fn with_blocks_of(bytes: usize, config: Config) -> Self {
        let mut source = Self::new(config, CURRENT);
        source.test.node.set_block_padding(bytes - source.chain.blocks[0].size());
        source
    }

    fn with_large_blocks() -> Self {
        Self::with_blocks_of(LARGE, Config { bandwidth: UPLINK, ..Config::default() })
    }

    fn mine(&mut self, payments: usize) -> BlockId {
        let transactions =
            (0..payments).map(|n| pay((n % 20) as u8, n as u64 / 20, 5, 1)).collect();
        let block = self.chain.mine(transactions, 1);
        self.test.handle(Input::Submitted(Arc::clone(&block)));
        block.id()
    }

    /// Who was told of a block since the last call, and how.
    fn announcements(&mut self) -> Vec<(u64, MessageKind)> {
        let is_announcement = |message: &Message| {
            matches!(message.kind(), NewBlock | CompactBlock | Headers) && !message.is_answer()
        };
        let sent = self.test.sent.drain(..).filter(|(_, message)| is_announcement(message));
        sent.map(|(to, message)| (to.0, message.kind())).collect()
    }

    /// The numbers of whole blocks, compact blocks and headers that it has sent.
    fn forms(&mut self) -> [usize; 3] {
        let sent = self.announcements();
        [NewBlock, CompactBlock, Headers]
            .map(|form| sent.iter().filter(|(_, kind)| *kind == form).count())
    }

    /// The peers that get an offer within this time.
    fn offers_within(&mut self, time: Duration) -> Vec<u64> {
        self.test.wait(time);
        self.announcements().into_iter().map(|(to, _)| to).collect()
    }

    fn only_offer(&mut self) -> u64 {
        let offers = self.offers_within(Duration::ZERO);
        assert_eq!(offers.len(), 1, "{offers:?}");
        offers[0]
    }

    /// How many headers a peer gets that checks whether a block follows genesis.
    fn check_from(&mut self, peer: u64) -> usize {
        let locator = vec![self.test.spec.genesis_id()];
        self.test.receive(
            peer,
            Message::GetHeadersUntil { locator, last: BlockId::default(), limit: 1 },
        );
        match self.test.take_sent(peer).last().map(Arc::as_ref) {
            Some(Message::Headers { answer: true, headers }) => headers.len(),
            other => panic!("{other:?}"),
        }
    }
}

fn forms_of(payments: usize, config: Config, capabilities: Capabilities) -> [usize; 3] {
    let mut source = Source::new(config, capabilities);
    source.mine(payments);
    source.forms()
}

#[test]
fn every_peer_gets_a_block_whose_message_is_tiny() {
    let most_whole = (TINY_BLOCK_BYTES - Header::SIZE - 4) / Transaction::SIZE;
    let most_compact = (TINY_BLOCK_BYTES - Header::SIZE) / 4;
    let cases = [
        (0, [6, 0, 0]),
        (most_whole, [6, 0, 0]),
        (most_whole + 1, [3, 3, 0]),
        (COMPACT_BLOCK_BYTES / Transaction::SIZE + 1, [0, 6, 0]),
        (most_compact, [0, 6, 0]),
        (most_compact + 1, [0, 3, 3]),
    ];
    for (payments, expected) in cases {
        assert_eq!(forms_of(payments, Config::default(), CURRENT), expected, "{payments} payments");
    }

    assert_eq!(forms_of(most_whole, Config::default(), Capabilities::RELAY), [6, 0, 0]);
    assert_eq!(forms_of(most_whole + 1, Config::default(), Capabilities::RELAY), [3, 0, 3]);
}

#[test]
fn fewer_blocks_are_tiny_on_a_slow_uplink() {
    let cases = [(1_000, 2 * Header::SIZE), (50_000, 500), (200_000, TINY_BLOCK_BYTES)];
    for (rate, tiny) in cases {
        for (bytes, expected) in [(tiny, [6, 0, 0]), (tiny + 1, [3, 0, 3])] {
            let bandwidth = Bandwidth { total: Some(rate), peer: None };
            let mut source =
                Source::with_blocks_of(bytes, Config { bandwidth, ..Config::default() });
            source.mine(0);
            assert_eq!(source.forms(), expected, "{bytes} bytes at {rate} B/s");
        }
    }
}

#[test]
fn block_is_not_sent_back() {
    let mut source = Source::new(Config::default(), Capabilities::RELAY);
    let block = source.chain.mine(Vec::new(), 2);
    source.test.receive(1, Message::NewBlock { block });
    assert_eq!(source.offers_within(Duration::ZERO), [2, 3, 4, 5, 6]);
}

fn with_fan_out(fan_out: usize, config: Config) -> Config {
    Config { relay: RelayConfig { fan_out: Some(fan_out), ..config.relay }, ..config }
}

#[test]
fn chosen_fan_out_applies_to_tiny_blocks_too() {
    let explicit = with_fan_out(3, Config::default());
    assert_eq!(forms_of(0, explicit.clone(), CURRENT), [3, 0, 3]);
    assert_eq!(forms_of(20, explicit, CURRENT), [3, 0, 3]);

    let other_number = with_fan_out(1, Config::default());
    assert_eq!(forms_of(0, other_number, CURRENT), [1, 0, 5]);
}

#[test]
fn peers_take_turns_only_if_the_shared_uplink_is_the_limit() {
    let limited =
        |total, peer| Config { bandwidth: Bandwidth { total, peer }, ..Config::default() };
    let slow = limited(UPLINK.total, None);
    let cases = [
        (LARGE, slow.clone(), 1),
        (LARGE, with_fan_out(3, slow.clone()), 6),
        (LARGE, limited(None, UPLINK.total), 6),
        (LARGE, limited(Some(120_000), Some(20_000)), 6),
        (LARGE, limited(Some(120_000), Some(20_001)), 1),
        (LARGE, limited(Some(3_000_000), None), 1),
        (LARGE, limited(Some(3_000_100), None), 6),
        (16 << 10, slow.clone(), 6),
        ((16 << 10) + 1, slow, 1),
    ];
    for (case, (bytes, config, at_once)) in cases.into_iter().enumerate() {
        let mut source = Source::with_blocks_of(bytes, config);
        source.mine(0);
        assert_eq!(source.announcements().len(), at_once, "case {case}");
    }
}

#[test]
fn next_offer_waits_for_the_upload_but_not_for_a_silent_peer() {
    let mut source = Source::with_large_blocks();
    let id = source.mine(0);
    let first = source.only_offer();

    source.test.receive(first, Message::GetBlock { id });
    assert_eq!(source.offers_within(SECOND - MOMENT), [0; 0]);

    let mut others = source.offers_within(MOMENT * u32::from(PEERS));
    others.push(first);
    others.sort_unstable();
    assert_eq!(others, [1, 2, 3, 4, 5, 6]);
}

#[test]
fn peer_that_keeps_the_uplink_busy_delays_an_offer_by_three_uploads() {
    let mut source = Source::with_large_blocks();
    let id = source.mine(0);
    let greedy = source.only_offer();
    for _ in 0..50 {
        source.test.receive(greedy, Message::GetBlock { id });
    }

    assert_eq!(source.offers_within(3 * SECOND - MOMENT).len(), 0);
    assert_eq!(source.offers_within(2 * MOMENT).len(), 1);
}

#[test]
fn waiting_peers_keep_their_places_and_holders_are_skipped() {
    let mut source = Source::with_large_blocks();
    source.mine(0);
    let first = source.only_offer();

    source.mine(0);
    let holder = first % u64::from(PEERS) + 1;
    source.test.receive(holder, headers(&source.chain.blocks[2..], false));

    let offers = source.offers_within(SECOND);
    assert_eq!(offers.len(), usize::from(PEERS) - 1);
    assert_eq!(offers.last(), Some(&first));
    assert!(!offers.contains(&holder));
}

#[test]
fn tip_check_does_not_jump_the_queue() {
    let mut source = Source::with_large_blocks();
    source.mine(0);
    let first = source.only_offer();
    let waiting = first % u64::from(PEERS) + 1;
    assert_eq!([first, waiting].map(|peer| source.check_from(peer)), [1, 0]);

    source.test.wait(SECOND);
    assert_eq!(source.check_from(waiting), 1);
}
