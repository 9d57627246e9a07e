//! What polls and tip checks cost, whatever a peer answers.

use super::*;
use crate::chain::limits::POOL_EXPIRY_MS;
use crate::wire::MessageKind;
use crate::wire::limits::MAX_IDS;

const MINUTE: Duration = Duration::from_secs(60);

/// Peer 1, which announces nothing.
#[derive(Default)]
struct QuietPeer {
    height: u64,
    /// `None` if it answers only pings.
    mempool: Option<Vec<Transaction>>,
}

impl QuietPeer {
    fn with(mempool: Vec<Transaction>) -> Self {
        Self { height: 0, mempool: Some(mempool) }
    }

    /// Answers the node for some time, and returns how many messages of a kind it has got.
    fn count(&self, test: &mut TestNode, kind: MessageKind, time: Duration) -> usize {
        let end = test.now + time;
        let mut count = 0;
        while test.now < end {
            test.wait(SECOND / 4);
            for message in test.take_sent(1) {
                count += usize::from(message.kind() == kind);
                if let Some(answer) = self.answer(&message) {
                    test.receive(1, answer);
                }
            }
        }
        count
    }

    fn answer(&self, message: &Message) -> Option<Message> {
        if let Message::Ping { nonce, .. } = *message {
            return Some(Message::TipPong { nonce, height: self.height });
        }

        let mempool = self.mempool.as_ref()?.iter();
        match message {
            Message::GetMempool { .. } => {
                Some(Message::Announce { ids: mempool.map(Transaction::id).collect() })
            }
            Message::GetData { ids } => Some(Message::Transactions {
                transactions: mempool.filter(|own| ids.contains(&own.id())).copied().collect(),
            }),
            Message::GetHeadersUntil { .. } => Some(headers(&[], true)),
            Message::GetPeers => Some(Message::Peers { answer: true, addresses: Vec::new() }),
            _ => None,
        }
    }
}

fn connected() -> TestNode {
    let mut test = TestNode::new(Config::default());
    test.connect(1);
    let hello = Hello { capabilities: Capabilities::PEER, ..test.hello(1, 0, 0) };
    test.receive(1, Message::Handshake { hello });
    test
}

#[test]
fn poll_fetches_a_whole_list_and_then_backs_off() {
    let mut test = connected();
    let peer = QuietPeer::with((0..MAX_IDS as u64).map(|nonce| pay(0, nonce, 1, 1)).collect());

    assert_eq!(peer.count(&mut test, MessageKind::GetMempool, 40 * SECOND), 1);
    assert_eq!(test.node.mempool.len(), MAX_IDS);
    assert_eq!(peer.count(&mut test, MessageKind::GetMempool, 10 * MINUTE), 10);
}

#[test]
fn announcements_beyond_the_limit_are_left_to_a_poll() {
    let mut test = connected();
    let room = limits::TRANSACTIONS_IN_FLIGHT + limits::OFFERED_TRANSACTIONS;
    for number in 0..=room as u64 {
        assert_eq!(test.node.peers.get(&connection(1)).unwrap().relay.owed_polls, 0);
        test.wait(SECOND / 10_000);
        test.receive(
            1,
            Message::Announce {
                ids: vec![TxId(number.to_le_bytes().repeat(4).try_into().unwrap())],
            },
        );
    }

    assert_eq!(test.node.exceeded_limit(), None);
    assert_eq!(test.node.peers.get(&connection(1)).unwrap().relay.owed_polls, 1);
}

#[test]
fn unaffordable_payment_is_fetched_again_only_once_its_payer_has_changed() {
    let mut test = connected();
    let mut chain = Builder::new(Arc::clone(&test.spec));
    let early = pay(1, 0, 1_000_100, 1);
    let peer = QuietPeer::with(vec![early]);
    assert_eq!(peer.count(&mut test, MessageKind::GetData, 40 * SECOND), 1);

    test.receive(1, Message::NewBlock { block: chain.mine(Vec::new(), 1) });
    assert_eq!(peer.count(&mut test, MessageKind::GetData, MINUTE), 0);

    test.receive(1, Message::NewBlock { block: chain.mine(vec![pay(0, 0, 200, 1)], 1) });
    assert_eq!(peer.count(&mut test, MessageKind::GetData, 3 * SECOND), 1);
    assert!(test.node.mempool.contains(&early.id()));
}

#[test]
fn rejections_beyond_the_limit_can_be_fetched_again() {
    let mut test = connected();
    let unaffordable: Vec<_> =
        (0..=limits::REJECTIONS as u64).map(|nonce| pay(0, nonce, 2_000_000, 1)).collect();
    for part in unaffordable.chunks(MAX_IDS) {
        test.receive(1, Message::Transactions { transactions: part.to_vec() });
    }
    test.sent.clear();

    test.receive(1, Message::Announce { ids: vec![unaffordable[0].id(), unaffordable[1].id()] });
    assert_eq!(*test.take_sent(1)[0], Message::GetData { ids: vec![unaffordable[0].id()] });
}

#[test]
fn evicted_payment_can_be_fetched_again() {
    let mut test = connected();
    let mut chain = Builder::new(Arc::clone(&test.spec));
    let second = pay(1, 1, 900_000, 1);
    test.receive(1, Message::Transactions { transactions: vec![second] });
    test.receive(1, Message::NewBlock { block: chain.mine(vec![pay(1, 0, 900_000, 1)], 1) });
    assert!(test.node.mempool.is_empty());

    test.receive(1, Message::NewBlock { block: chain.mine(vec![pay(0, 0, 900_000, 1)], 1) });
    assert_eq!(
        QuietPeer::with(vec![second]).count(&mut test, MessageKind::GetData, 40 * SECOND),
        1
    );
    assert!(test.node.mempool.contains(&second.id()));
}

#[test]
fn missed_payment_takes_its_coins_back_from_a_later_one() {
    let mut test = connected();
    let first = pay(0, 0, 900_000, 1);
    test.receive(1, Message::Transactions { transactions: vec![pay(0, 1, 900_000, 1), first] });
    assert_eq!(test.node.mempool.best(2), [first]);
}

#[test]
fn only_a_missing_tip_costs_reputation() {
    let blocks = chain_of(&connected(), 2);
    for (announced, reputation) in [(2, 0), (1, -100)] {
        let mut test = connected();
        test.receive(1, headers(&blocks[..announced], false));
        test.receive(1, Message::NotFound { ids: vec![Hash256(blocks[0].id().0)] });
        assert_eq!(test.reputation(1), reputation);
    }
}

#[test]
fn answer_after_an_ignored_check_is_not_penalized() {
    let mut test = connected();
    let peer = QuietPeer::default();
    assert_eq!(peer.count(&mut test, MessageKind::GetHeadersUntil, 70 * SECOND), 1);

    test.receive(1, headers(&chain_of(&test, 2)[1..], false));
    test.receive(1, headers(&[], true));
    assert_eq!(peer.count(&mut test, MessageKind::GetHeaders, 2 * MINUTE), 1);
    assert_eq!(test.reputation(1), 0);
}

/// A newcomer's line is full of blocks, so a request for its headers would time out.
#[test]
fn check_that_shows_a_block_of_the_main_chain_leads_to_no_request() {
    for (height, requests) in [(1, 1), (2, 0)] {
        let mut test = connected();
        let blocks = chain_of(&test, 3);
        for block in &blocks {
            test.receive(1, Message::NewBlock { block: Arc::clone(block) });
        }
        let peer = QuietPeer::default();
        assert_eq!(peer.count(&mut test, MessageKind::GetHeadersUntil, 70 * SECOND), 1);

        test.receive(1, headers(&blocks[height - 1..height], true));
        assert_eq!(
            peer.count(&mut test, MessageKind::GetHeaders, SECOND),
            requests,
            "height {height}"
        );
    }
}

#[test]
fn polls_do_not_revive_an_expired_payment() {
    let mut test = connected();
    let peer = QuietPeer::with(vec![pay(0, 0, 1, 1)]);
    let lifetime = Duration::from_millis(POOL_EXPIRY_MS) + limits::MEMPOOL_EXPIRY_CHECK;
    assert_eq!(peer.count(&mut test, MessageKind::GetData, lifetime + MINUTE), 1);

    test.receive(1, Message::NewBlock { block: chain_of(&test, 1).remove(0) });
    assert_eq!(peer.count(&mut test, MessageKind::GetData, MINUTE), 0);
    assert!(test.node.mempool.is_empty());
}

#[test]
fn false_height_is_checked_with_back_off() {
    let mut test = connected();
    let liar = QuietPeer { height: u64::MAX, ..QuietPeer::with(Vec::new()) };

    assert_eq!(liar.count(&mut test, MessageKind::GetHeadersUntil, 50 * SECOND), 4);
    assert_eq!(liar.count(&mut test, MessageKind::GetHeadersUntil, 5 * MINUTE), 5);
    assert!(!test.node.sync.is_active());
}

#[test]
fn peer_that_ignores_all_repairs_is_idle_but_not_penalized() {
    let mut test = connected();
    let checks = QuietPeer::default().count(&mut test, MessageKind::GetHeadersUntil, 5 * MINUTE);
    test.receive(1, Message::GetMempool { limit: 1 });

    assert_eq!(checks, 4);
    assert_eq!(test.reputation(1), 0);
    assert!(!test.node.peers.get(&connection(1)).unwrap().is_in_use(test.now, 2 * MINUTE));
}

#[test]
fn requests_for_addresses_back_off_until_one_is_new() {
    let mut test = connected();
    assert_eq!(QuietPeer::with(Vec::new()).count(&mut test, MessageKind::GetPeers, 4 * MINUTE), 5);

    let silent = QuietPeer::default();
    assert_eq!(silent.count(&mut test, MessageKind::GetPeers, 2 * MINUTE), 1);
    let new =
        crate::wire::PeerAddress::new("81.2.3.4:8080".parse().unwrap(), peer_keys(2).node_id(), 0);
    test.receive(1, Message::Peers { answer: true, addresses: vec![new] });
    assert_ne!(silent.count(&mut test, MessageKind::GetPeers, 6 * SECOND), 0);
}
