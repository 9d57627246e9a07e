use super::*;
use crate::chain::{Hash256, Ledger, Mempool, Transaction};
use crate::proto::feed::AnnouncementStage;
use crate::proto::limits::{FULL_LINKS, LATE_ANNOUNCEMENT, TRANSACTIONS_IN_FLIGHT};
use crate::proto::payments::{Origin, Payments};
use crate::proto::testing::{Fixture, peer_keys};
use crate::proto::{Config, Direction, DropReason, Event, Output, RelayMode, SubmitError};
use crate::testing::chain::{Builder, easy_spec, pay};
use crate::wire::{Capabilities, Message, MessageKind};
use std::assert_matches;

fn fixture(peers: u8) -> (Fixture, Relayer, Ledger, Mempool) {
    let mut fixture = Fixture::new(Config::default());
    for n in 1..=peers {
        fixture.add_peer(n, Direction::Inbound);
    }
    let ledger = Ledger::new(easy_spec());
    let mempool = Mempool::new(ledger.state().clone());
    let relay = Relayer::new(&fixture.cx.config, fixture.cx.now);
    (fixture, relay, ledger, mempool)
}

fn connection(n: u64) -> ConnectionId {
    ConnectionId(n)
}

/// Answers the pending signature check. Returns whether the mempool changed.
fn check(Fixture { cx, peers }: &mut Fixture, relay: &mut Relayer, mempool: &mut Mempool) -> bool {
    let mut checks = cx.out.iter().filter_map(|output| match output {
        Output::CheckTransactions { request, transactions } => {
            Some((*request, transactions.clone()))
        }
        _ => None,
    });
    let (request, transactions) = checks.next_back().unwrap();
    let results = transactions
        .into_iter()
        .map(|transaction| (transaction, transaction.verify(cx.chain)))
        .collect();
    relay.on_checked(cx, peers, mempool, &mut Payments::default(), request, results)
}

fn kinds(fixture: &mut Fixture, to: u64) -> Vec<MessageKind> {
    fixture.take_sent(connection(to)).iter().map(|message| message.kind()).collect()
}

#[test]
fn requests_to_one_peer_are_limited() {
    let (mut fixture, mut relay, _, mempool) = fixture(2);
    for batch in 0..5u8 {
        let ids: Vec<_> =
            (0..100u8).map(|n| TxId([batch + 1, n].repeat(16).try_into().unwrap())).collect();
        relay.on_announce(&mut fixture.cx, &mut fixture.peers, &mempool, connection(1), &ids);
    }
    let requests = fixture.take_sent(connection(1));
    let [only] = &requests[..] else { panic!("{requests:?}") };
    assert_matches!(&**only, Message::GetData { ids } if ids.len() == TRANSACTIONS_IN_FLIGHT);
    relay.on_announce(
        &mut fixture.cx,
        &mut fixture.peers,
        &mempool,
        connection(2),
        &[TxId([9; 32])],
    );
    assert_eq!(
        kinds(&mut fixture, 2),
        [MessageKind::GetData],
        "other peers have a limit of their own"
    );
}

#[test]
fn valid_transaction_is_announced_to_peers_that_do_not_have_it() {
    let (mut fixture, mut relay, _, mut mempool) = fixture(3);
    let transaction = pay(0, 0, 5, 1);
    fixture.cx.config.relay.transactions = RelayMode::Announce;
    relay.on_announce(
        &mut fixture.cx,
        &mut fixture.peers,
        &mempool,
        connection(2),
        &[transaction.id()],
    );
    relay.on_transactions(&mut fixture.cx, &mut fixture.peers, connection(1), &[transaction]);
    assert!(check(&mut fixture, &mut relay, &mut mempool) && mempool.contains(&transaction.id()));
    fixture.take_events();
    relay.send_batch(&mut fixture.cx, &mut fixture.peers, &mempool);
    assert_eq!(
        [1, 2, 3].map(|n| kinds(&mut fixture, n)),
        [vec![], vec![], vec![MessageKind::Announce]]
    );
    assert_eq!(fixture.reputation(&peer_keys(1).node_id()), 10, "the sender is rewarded");
}

/// A new transaction arrives from a peer.
fn receive(
    fixture: &mut Fixture,
    relay: &mut Relayer,
    mempool: &mut Mempool,
    from: u64,
    transaction: Transaction,
) {
    relay.on_transactions(&mut fixture.cx, &mut fixture.peers, connection(from), &[transaction]);
    assert!(check(fixture, relay, mempool));
}

/// A fixture with peers that take transactions in full.
fn mixed_fixture(peers: u8) -> (Fixture, Relayer, Mempool) {
    let (mut fixture, relay, _, mempool) = fixture(peers);
    fixture
        .peers
        .iter_mut()
        .for_each(|(_, peer)| peer.capabilities.0 |= Capabilities::ANNOUNCE_ONLY.0);
    (fixture, relay, mempool)
}

#[test]
fn peers_get_transactions_in_full_until_they_decline() {
    use MessageKind::{Announce, Transactions};
    let (mut fixture, mut relay, mut mempool) = mixed_fixture(4);
    fixture.peers.get_mut(&connection(4)).unwrap().capabilities = Capabilities::RELAY;
    receive(&mut fixture, &mut relay, &mut mempool, 1, pay(0, 0, 5, 1));
    let sent = [1, 2, 3, 4].map(|n| kinds(&mut fixture, n));
    assert_eq!(
        sent,
        [vec![], vec![Transactions], vec![Transactions], vec![Announce]],
        "the last one is an older node"
    );

    fixture.peers.get_mut(&connection(2)).unwrap().relay.push.announce_only = true;
    fixture.peers.get_mut(&connection(3)).unwrap().relay.push.announce_only = true;
    fixture.cx.now = fixture.cx.now + fixture.cx.config.timing.announce;
    let second = pay(1, 0, 5, 1);
    receive(&mut fixture, &mut relay, &mut mempool, 1, second);
    assert_eq!([2, 3].map(|n| kinds(&mut fixture, n)), [vec![], vec![]]);
    // Peer 2 announces the transaction first. Peer 3 has missed it, and after requesting it gets
    // later ones in full.
    fixture.cx.now = fixture.cx.now + LATE_ANNOUNCEMENT;
    relay.on_announce(&mut fixture.cx, &mut fixture.peers, &mempool, connection(2), &[second.id()]);
    relay.announce_late(&mut fixture.cx, &mut fixture.peers, &mempool, AnnouncementStage::Prompt);
    assert_eq!([2, 3].map(|n| kinds(&mut fixture, n)), [vec![], vec![Announce]]);
    relay.on_get_data(&mut fixture.cx, &mut fixture.peers, &mempool, connection(3), &[second.id()]);
    fixture.cx.now = fixture.cx.now + fixture.cx.config.timing.announce;
    receive(&mut fixture, &mut relay, &mut mempool, 1, pay(1, 1, 5, 1));
    assert_eq!([2, 3].map(|n| kinds(&mut fixture, n)), [vec![], vec![Transactions, Transactions]]);
}

#[test]
fn explicit_modes_treat_all_peers_alike() {
    for (mode, kind) in
        [(RelayMode::Push, MessageKind::Transactions), (RelayMode::Announce, MessageKind::Announce)]
    {
        let (mut fixture, mut relay, mut mempool) = mixed_fixture(5);
        fixture.cx.config.relay.transactions = mode;
        fixture.peers.get_mut(&connection(3)).unwrap().relay.push.announce_only = true;
        fixture.peers.get_mut(&connection(4)).unwrap().capabilities = Capabilities::RELAY;
        fixture.peers.get_mut(&connection(5)).unwrap().capabilities = Capabilities(0);

        receive(&mut fixture, &mut relay, &mut mempool, 1, pay(0, 0, 5, 1));
        relay.send_batch(&mut fixture.cx, &mut fixture.peers, &mempool);
        assert_eq!([2, 3, 4].map(|n| kinds(&mut fixture, n)), [[kind]; 3]);
        assert_eq!(kinds(&mut fixture, 5), [], "it takes no transactions");
    }
}

#[test]
fn redundant_copies_are_declined() {
    let (mut fixture, mut relay, mut mempool) = mixed_fixture(6);
    let transaction = pay(0, 0, 5, 1);
    receive(&mut fixture, &mut relay, &mut mempool, 1, transaction);
    fixture.take_events();
    for n in 2..=6 {
        relay.on_transactions(&mut fixture.cx, &mut fixture.peers, connection(n), &[transaction]);
    }
    let declined =
        (1..=6).filter(|n| kinds(&mut fixture, *n) == [MessageKind::AnnounceOnly]).count();
    assert_eq!(declined, 6 - FULL_LINKS);
}

#[test]
fn own_transaction_is_sent_to_all_peers() {
    let (mut fixture, mut relay, mut mempool) = mixed_fixture(2);
    fixture.peers.iter_mut().for_each(|(_, peer)| peer.relay.push.announce_only = true);
    relay.submit(&mut fixture.cx, pay(0, 0, 5, 1));
    assert!(check(&mut fixture, &mut relay, &mut mempool));
    assert_eq!(
        [1, 2].map(|n| kinds(&mut fixture, n)),
        [vec![MessageKind::Transactions], vec![MessageKind::Transactions]]
    );
}

#[test]
fn sender_of_an_invalid_transaction_is_penalized() {
    let (mut fixture, mut relay, _, mut mempool) = fixture(1);
    let mut forged: Transaction = pay(0, 0, 5, 1);
    forged.transfer.amount = 6;
    relay.on_transactions(&mut fixture.cx, &mut fixture.peers, connection(1), &[forged]);
    assert!(!check(&mut fixture, &mut relay, &mut mempool) && mempool.is_empty());
    assert_eq!(fixture.reputation(&peer_keys(1).node_id()), -1_000);
    relay.on_transactions(&mut fixture.cx, &mut fixture.peers, connection(1), &[forged]);
    let reasons: Vec<_> = fixture
        .take_events()
        .into_iter()
        .filter_map(|event| match event {
            Event::Dropped { id, reason, .. } if id.0 == forged.id().0 => Some(reason),
            _ => None,
        })
        .collect();
    assert_eq!(reasons, [DropReason::Invalid, DropReason::Duplicate]);
    // The user gets the reason instead.
    relay.submit(&mut fixture.cx, pay(0, 0, 5, 1));
    assert!(check(&mut fixture, &mut relay, &mut mempool));
    let (Fixture { cx, peers }, uncovered) = (&mut fixture, pay(99, 0, 5, 1));
    assert!(!relay.submit_own(
        cx,
        peers,
        &mut mempool,
        &mut Payments::default(),
        uncovered,
        Origin::User
    ));
    assert!(
        fixture
            .take_events()
            .iter()
            .any(|event| matches!(event, Event::TransactionRejected { .. })),
        "it owns nothing"
    );
}

#[test]
fn unknown_block_is_not_served() {
    let (mut fixture, mut relay, mut ledger, _) = fixture(1);
    let block = Builder::new(easy_spec()).mine(Vec::new(), 1);
    ledger.insert_header(&block.header, fixture.cx.clock()).unwrap();
    ledger.insert_body(block.id(), block.clone());
    for (id, found) in [(block.id(), false), (fixture.cx.genesis, true)] {
        relay.on_get_block(&mut fixture.cx, &mut fixture.peers, &ledger, connection(1), id);
        let answer = fixture.take_sent(connection(1)).remove(0);
        match &*answer {
            Message::Block { block } => assert!(found && block.id() == id),
            Message::NotFound { ids } => {
                assert!(!found && ids[..] == [Hash256(id.0)], "it is not validated")
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn pushed_transactions_are_sent_without_a_request() {
    let (mut fixture, mut relay, _, mut mempool) = fixture(2);
    fixture.cx.config.relay.transactions = RelayMode::Push;
    relay.on_transactions(&mut fixture.cx, &mut fixture.peers, connection(1), &[pay(0, 0, 5, 1)]);
    assert!(check(&mut fixture, &mut relay, &mut mempool));
    relay.send_batch(&mut fixture.cx, &mut fixture.peers, &mempool);
    assert_eq!(
        (kinds(&mut fixture, 1), kinds(&mut fixture, 2)),
        (vec![], vec![MessageKind::Transactions])
    );
}

#[test]
fn submitted_transaction_ends_a_pending_request() {
    let (mut fixture, mut relay, _, mempool) = fixture(1);
    let transaction = pay(0, 0, 5, 1);
    relay.on_announce(
        &mut fixture.cx,
        &mut fixture.peers,
        &mempool,
        connection(1),
        &[transaction.id()],
    );
    assert_eq!(relay.gossip.fetcher.len(), 1);
    relay.submit(&mut fixture.cx, transaction);
    assert_eq!(relay.gossip.fetcher.len(), 0);
}

#[test]
fn transaction_is_refused_while_too_many_are_being_checked() {
    let (mut fixture, mut relay, _, mut mempool) = fixture(0);
    relay.checking = TRANSACTIONS_CHECKING - 1;
    let last = pay(0, 0, 5, 1);
    let excess = pay(1, 0, 5, 1);
    fixture.take_events();

    relay.submit(&mut fixture.cx, pay(2, 0, 5, 1));
    assert!(check(&mut fixture, &mut relay, &mut mempool));
    assert_eq!(relay.checking, TRANSACTIONS_CHECKING - 1, "a finished check frees its slot");
    fixture.take_events();

    relay.submit(&mut fixture.cx, last);
    relay.submit(&mut fixture.cx, excess);
    assert_eq!(relay.checking, TRANSACTIONS_CHECKING);
    assert_eq!(
        fixture.take_events(),
        [Event::TransactionRejected { id: excess.id(), reason: SubmitError::Overloaded }]
    );
    assert!(
        relay.gossip.inventory.holders(&Hash256(excess.id().0)).is_none(),
        "a later announcement is requested again"
    );
}

/// Selecting the best transactions takes long if there are many.
#[test]
fn best_transactions_are_selected_once_a_second() {
    let (fixture, mut relay, _, mut mempool) = fixture(0);
    let (now, transactions) = (fixture.cx.now, [pay(0, 0, 5, 1), pay(1, 0, 5, 2)]);
    mempool.insert(transactions[0], now.as_millis()).unwrap();
    assert_eq!(relay.best_ids(now, &mut mempool, 10), [transactions[0].id()]);
    mempool.insert(transactions[1], now.as_millis()).unwrap();
    assert_eq!(relay.best_ids(now, &mut mempool, 10), [transactions[0].id()]);
    assert_eq!(relay.best_ids(now + MEMPOOL_ANSWER, &mut mempool, 10).len(), 2);
}

#[test]
fn transaction_whose_check_has_panicked_does_not_lend_its_id_to_the_next() {
    let (mut fixture, mut relay, _, mut mempool) = fixture(1);
    let unchecked = pay(0, 0, 5, 1);
    let checked = pay(1, 0, 5, 1);
    let Fixture { cx, peers } = &mut fixture;
    relay.on_transactions(cx, peers, connection(1), &[unchecked, checked]);

    let request = *relay.checks.keys().next().unwrap();
    let results = vec![(checked, Ok(()))];
    relay.on_checked(cx, peers, &mut mempool, &mut Payments::default(), request, results);
    assert_eq!(mempool.entries().collect::<Vec<_>>(), [(checked.id(), &checked)]);

    // The other one is checked when it arrives again.
    relay.on_transactions(cx, peers, connection(1), &[unchecked]);
    assert!(check(&mut fixture, &mut relay, &mut mempool));
    assert!(mempool.contains(&unchecked.id()));
}
