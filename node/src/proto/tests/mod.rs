//! Tests of the state machine against scripted peers.

use super::counters::Metric;
use super::testing::peer_keys;
use super::timers::Timer;
use super::*;
use crate::chain::{
    AccountId, Block, BlockId, ChainSpec, Hash256, KeyPair, Ledger, NodeId, Transaction, TxId,
};
use crate::store::SavedAddresses;
use crate::testing::chain::{Builder, easy_spec, pay};
use crate::wire::{Capabilities, ErrorCode, GoodbyeReason, Hello, Message, NodeRecord, WireError};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

mod answers;
mod backlog;
mod batches;
mod block_relay;
mod catch_up;
mod claims;
mod clocks;
mod coins;
mod discovery;
mod duplicate_key;
mod faults;
mod fetching;
mod finality;
mod handshake;
mod hostile;
mod hosts;
mod local_network;
mod misbehavior;
mod moving_hosts;
mod neighbors;
mod outbound;
mod own_chat;
mod payments;
mod pieces;
mod pings;
mod probes;
mod published;
mod query_connections;
mod refused_chains;
mod repair_budget;
mod repairs;
mod slots;
mod tips;
mod traversal;
mod withheld_bodies;
mod workload;

const SECOND: Duration = Duration::from_secs(1);

/// A node under test. Its outputs are collected, and work for the driver is done immediately.
struct TestNode {
    node: State,
    now: Time,
    sent: Vec<(ConnectionId, Arc<Message>)>,
    closed: Vec<(ConnectionId, CloseReason)>,
    events: Vec<Event>,
    admitted: Vec<Admission>,
    stored: Vec<BlockId>,
    store_fails: bool,
    dialed: Vec<SocketAddr>,
    resolved: Vec<String>,
    saved: Vec<SavedAddresses>,
    spec: Arc<ChainSpec>,
}

fn connection(n: u64) -> ConnectionId {
    ConnectionId(n)
}

impl TestNode {
    fn new(config: Config) -> Self {
        Self::on(easy_spec(), config)
    }

    fn on(spec: Arc<ChainSpec>, config: Config) -> Self {
        let now = Time::from_millis(spec.genesis_time + 1_000_000_000);
        let ledger = Ledger::new(Arc::clone(&spec));
        let node = State::new(config, KeyPair::from_seed([1; 32]), ledger, 1, now);
        let mut test = Self {
            node,
            now,
            sent: Vec::new(),
            closed: Vec::new(),
            events: Vec::new(),
            admitted: Vec::new(),
            stored: Vec::new(),
            store_fails: false,
            dialed: Vec::new(),
            resolved: Vec::new(),
            saved: Vec::new(),
            spec,
        };
        let mut out = Vec::new();
        test.node.start(now, &mut out);
        test.execute(out);
        test
    }

    fn execute(&mut self, out: Vec<Output>) {
        for output in out {
            match output {
                Output::Send { to, message, .. } => {
                    self.sent.extend(
                        to.into_iter().map(|connection| (connection, Arc::clone(&message))),
                    );
                }
                Output::Close { connection, reason } => {
                    self.closed.push((connection, reason));
                    self.handle(Input::Disconnected {
                        connection,
                        reason: DisconnectReason::ClosedByPeer,
                    });
                }
                Output::Validate(job) => self.handle(Input::Validated(Arc::new(job.run()))),
                Output::CheckTransactions { request, transactions } => {
                    let chain = self.spec.chain;
                    let results = transactions
                        .into_iter()
                        .map(|transaction| (transaction, transaction.verify(chain)));
                    let results = results.collect();
                    self.handle(Input::TransactionsChecked { request, results });
                }
                Output::Store(batch) => {
                    let ids: Vec<_> = batch.blocks.iter().map(|block| block.id()).collect();
                    if self.store_fails {
                        self.handle(Input::StoreFailed("no space left on the device".to_owned()));
                    } else {
                        self.stored.extend(&ids);
                        self.handle(Input::Stored(ids));
                    }
                }
                Output::Event(event) => self.events.push(event),
                Output::Admit(admission) => self.admitted.push(admission),
                Output::SaveAddresses(addresses) => {
                    let result = if self.store_fails {
                        Err("no space left on the device".to_owned())
                    } else {
                        Ok(())
                    };
                    self.saved.extend(result.is_ok().then_some(*addresses));
                    self.handle(Input::AddressesSaved(result));
                }
                Output::Dial(address) | Output::DialFromPort { address, .. } => {
                    self.dialed.push(address)
                }
                Output::Resolve(name) => self.resolved.push(name),
                Output::Mine(_)
                | Output::Load { .. }
                | Output::SendDatagram { .. }
                | Output::Confirm(_) => {}
            }
        }
    }

    fn handle(&mut self, input: Input) {
        let mut out = Vec::new();
        self.node.handle(self.now, input, &mut out);
        self.execute(out);
    }

    /// Lets time pass, timer by timer.
    fn wait(&mut self, duration: Duration) {
        let end = self.now + duration;
        while self.node.next_deadline() <= end {
            self.now = self.now.max(self.node.next_deadline());
            self.handle(Input::Deadline);
        }
        self.now = end;
    }

    fn dial_due(&mut self) {
        self.node.cx.now = self.now;
        self.node.discovery.dial_due(&mut self.node.cx, &mut self.node.peers);
        let out = std::mem::take(&mut self.node.cx.out);
        self.execute(out);
    }

    fn own_record(&mut self) -> Option<NodeRecord> {
        self.node.cx.now = self.now;
        self.node.discovery.own_record(&self.node.cx, crate::proto::scope::AddressReach::Machine)
    }

    fn receive(&mut self, from: u64, message: Message) {
        let bytes = crate::wire::encoded_len(&message);
        self.handle(Input::Received {
            connection: connection(from),
            message: Arc::new(message),
            bytes,
        });
    }

    fn hello(&self, n: u8, height: u64, work: u128) -> Hello {
        Hello {
            version_lowest: 1,
            version_highest: 1,
            chain: self.spec.chain,
            genesis: self.spec.genesis_id(),
            node: peer_keys(n).node_id(),
            agent: "test/1".to_owned(),
            port: 0,
            height,
            work,
            tip: self.spec.genesis_id(),
            capabilities: Capabilities::RELAY,
            time: self.now.as_millis(),
            nonce: 1,
        }
    }

    fn connect(&mut self, n: u8) {
        let address = SocketAddr::from(([127, 0, 0, n], 9_000));
        let peer = peer_keys(n).node_id();
        let connection = connection(n.into());
        self.handle(Input::Connected { connection, address, direction: Direction::Inbound, peer });
    }

    /// Connects a peer and completes the handshake.
    fn complete_handshake(&mut self, n: u8) {
        self.connect(n);
        let hello = self.hello(n, 0, 0);
        self.receive(n.into(), Message::Handshake { hello });
        assert!(self.node.ready_peers().contains(&peer_keys(n).node_id()));
    }

    fn reputation(&self, n: u8) -> i32 {
        self.node.reputation(&peer_keys(n).node_id(), self.now)
    }

    fn is_banned(&self, n: u8) -> bool {
        let id = peer_keys(n).node_id();
        self.events.iter().any(|event| matches!(event, Event::Banned { peer, .. } if *peer == id))
    }

    fn was_closed(&self, n: u64) -> bool {
        self.closed.iter().any(|(closed, _)| *closed == connection(n))
    }

    /// Removes and returns the messages sent to one peer.
    fn take_sent(&mut self, to: u64) -> Vec<Arc<Message>> {
        let (to_it, rest) =
            std::mem::take(&mut self.sent).into_iter().partition(|(id, _)| *id == connection(to));
        self.sent = rest;
        let to_it: Vec<(ConnectionId, Arc<Message>)> = to_it;
        to_it.into_iter().map(|(_, message)| message).collect()
    }

    fn tip(&self) -> BlockId {
        self.node.sync.ledger.tip().id
    }
}

fn chain_of(test: &TestNode, blocks: usize) -> Vec<Arc<Block>> {
    let mut builder = Builder::new(Arc::clone(&test.spec));
    builder.grow(blocks, 1);
    builder.blocks[1..].to_vec()
}

fn headers(blocks: &[Arc<Block>], answer: bool) -> Message {
    Message::Headers { answer, headers: blocks.iter().map(|block| block.header).collect() }
}

#[test]
fn bodies_follow_headers_and_their_sender_is_rewarded() {
    let mut test = TestNode::new(Config::default());
    let blocks = chain_of(&test, 45);
    test.connect(1);
    let hello = test.hello(1, 45, 46);
    test.receive(1, Message::Handshake { hello });
    let asked = test.take_sent(1);
    assert!(
        asked.iter().any(|message| matches!(&**message, Message::GetHeaders { .. })),
        "{asked:?}"
    );
    test.receive(1, headers(&blocks, true));
    let mut delivered = 0;
    loop {
        let wanted: Vec<_> = test
            .take_sent(1)
            .iter()
            .filter_map(|message| match &**message {
                Message::GetBlock { id } => Some(*id),
                _ => None,
            })
            .collect();
        if wanted.is_empty() {
            break;
        }
        assert!(wanted.len() <= limits::LOADS_PER_PEER);
        // The bodies arrive in reverse order, so that each has to wait for its parent.
        for id in wanted.iter().rev() {
            let block = blocks.iter().find(|block| block.id() == *id).unwrap();
            test.receive(1, Message::Block { block: Arc::clone(block) });
            delivered += 1;
        }
    }
    assert_eq!(delivered, 45, "each body is requested once");
    assert_eq!(test.tip(), blocks[44].id());
    assert_eq!(test.stored, blocks.iter().map(|block| block.id()).collect::<Vec<_>>());
    assert_eq!(test.reputation(1), 45 * 200);
}

#[test]
fn invalid_header_bans_its_sender() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let mut block = (*chain_of(&test, 1)[0]).clone();
    block.header.difficulty = 77;
    test.receive(1, Message::Headers { answer: false, headers: vec![block.header] });
    assert!(test.is_banned(1));
    // The peer is refused while it is banned.
    test.wait(SECOND);
    test.closed.clear();
    test.connect(1);
    assert!(test.was_closed(1));
    let sent = test.take_sent(1);
    assert!(
        sent.iter().any(|m| matches!(&**m, Message::Goodbye { reason: GoodbyeReason::Banned })),
        "{sent:?}"
    );
    // The first ban of the lab profile lasts ten seconds.
    test.wait(11 * SECOND);
    test.closed.clear();
    test.complete_handshake(1);
}

#[test]
fn mutated_body_bans_its_sender_and_is_requested_elsewhere() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.complete_handshake(2);
    let mut builder = Builder::new(Arc::clone(&test.spec));
    let block = builder.mine(vec![pay(0, 0, 5, 1)], 1);
    let mutated = Block { transactions: vec![pay(0, 0, 6, 1)], ..(*block).clone() };
    test.receive(2, headers(&[Arc::clone(&block)], false));
    let asked = test.take_sent(2);
    assert!(asked.iter().any(|message| matches!(&**message, Message::GetBlock { .. })));
    test.receive(1, Message::NewBlock { block: Arc::new(mutated) });
    assert!(test.is_banned(1));
    assert_eq!(test.tip(), test.spec.genesis_id());
    test.receive(2, Message::Block { block: Arc::clone(&block) });
    assert_eq!(test.tip(), block.id(), "the valid body is accepted");
    assert!(!test.is_banned(2));
}

#[test]
fn invalid_block_bans_its_sender_but_not_its_announcer() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.complete_handshake(2);
    let mut block = (*chain_of(&test, 1)[0]).clone();
    block.header.state_root = Hash256([3; 32]);
    let block = Arc::new(block);
    test.receive(1, headers(&[Arc::clone(&block)], false));
    test.receive(2, Message::NewBlock { block });
    assert!(test.is_banned(2));
    assert_eq!(test.reputation(1), 0);
    assert_eq!(test.tip(), test.spec.genesis_id());
}

#[test]
fn unconnected_announcement_leads_to_a_request_for_headers() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.take_sent(1);
    let blocks = chain_of(&test, 5);
    test.receive(1, headers(&blocks[4..], false));
    let asked = test.take_sent(1);
    assert!(
        asked.iter().any(|message| matches!(&**message, Message::GetHeaders { .. })),
        "{asked:?}"
    );
    // An announcement that arrives before the answer is not mistaken for it.
    test.receive(1, headers(&blocks[4..], false));
    assert_eq!(test.reputation(1), 0);
    test.receive(1, headers(&blocks, true));
    assert_eq!(test.node.sync.ledger.best_header().height, 5);
}

#[test]
fn false_claim_of_work_is_checked_once() {
    let mut test = TestNode::new(Config::default());
    test.connect(1);
    let hello = test.hello(1, u64::MAX, u128::MAX);
    test.receive(1, Message::Handshake { hello });
    test.take_sent(1);
    test.receive(1, Message::Headers { answer: true, headers: vec![] });
    test.wait(3 * SECOND);
    let asked = test.take_sent(1);
    assert!(
        !asked.iter().any(|message| matches!(&**message, Message::GetHeaders { .. })),
        "{asked:?}"
    );
}

#[test]
fn unanswered_request_costs_reputation_and_goes_to_another_peer() {
    let mut test = TestNode::new(Config {
        timing: Timing { pong: 600 * SECOND, ..Timing::LAB },
        ..Config::default()
    });
    let blocks = chain_of(&test, 1);
    test.complete_handshake(1);
    test.complete_handshake(2);
    test.receive(1, headers(&blocks, false));
    test.receive(2, headers(&blocks, false));
    test.wait(21 * SECOND);
    let asked = |test: &mut TestNode, n| {
        test.take_sent(n)
            .iter()
            .filter(|message| matches!(&***message, Message::GetBlock { .. }))
            .count()
    };
    assert!(asked(&mut test, 1) > 0 && asked(&mut test, 2) > 0, "both peers are asked");
    test.receive(2, Message::Block { block: Arc::clone(&blocks[0]) });
    assert_eq!(test.tip(), blocks[0].id());
}

#[test]
fn invalid_transactions_lead_to_a_ban_and_duplicates_do_not() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.complete_handshake(2);
    let good = pay(0, 0, 5, 1);
    for _ in 0..20 {
        test.receive(2, Message::Transactions { transactions: vec![good] });
    }
    assert!(test.reputation(2) >= 0);
    let forged = |amount| {
        let mut transaction: Transaction = pay(1, 0, 5, 1);
        transaction.transfer.amount = amount;
        transaction
    };
    test.receive(1, Message::Transactions { transactions: (10..15).map(forged).collect() });
    assert!(test.is_banned(1));
    assert_eq!(test.node.mempool.len(), 1);
}

#[test]
fn only_validated_blocks_are_served() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let blocks = chain_of(&test, 2);
    test.receive(1, headers(&blocks, false));
    test.receive(1, Message::Block { block: Arc::clone(&blocks[1]) });
    test.take_sent(1);
    test.receive(1, Message::GetBlock { id: blocks[1].id() });
    let sent = test.take_sent(1);
    assert!(sent.iter().any(|message| matches!(&**message, Message::NotFound { .. })), "{sent:?}");
    test.receive(1, Message::Block { block: Arc::clone(&blocks[0]) });
    test.receive(1, Message::GetBlock { id: blocks[1].id() });
    let sent = test.take_sent(1);
    assert!(sent.iter().any(|message| matches!(&**message, Message::Block { .. })), "{sent:?}");
}

#[test]
fn failed_store_is_retried_with_all_missing_blocks() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let blocks = chain_of(&test, 3);
    test.store_fails = true;
    for block in &blocks {
        test.receive(1, Message::NewBlock { block: Arc::clone(block) });
    }
    assert_eq!(test.tip(), blocks[2].id(), "the node continues in memory");
    assert!(
        test.events
            .iter()
            .any(|event| matches!(event, Event::Warning { text } if text.contains("no space")))
    );
    let recovered = |event: &&Event| match event {
        Event::Warning { text } => text == "the store works again; blocks stored: 3",
        _ => false,
    };
    assert_eq!(test.events.iter().filter(recovered).count(), 0);
    let unstored = |test: &TestNode| {
        test.events.iter().rev().find_map(|event| {
            if let Event::Statistics { unstored, .. } = event { Some(*unstored) } else { None }
        })
    };
    test.wait(Timing::LAB.report.1);
    assert_eq!(unstored(&test), Some(3));
    test.store_fails = false;
    test.wait(limits::STORE_RETRY + SECOND);
    assert_eq!(test.stored, blocks.iter().map(|block| block.id()).collect::<Vec<_>>());
    assert_eq!(test.events.iter().filter(recovered).count(), 1);
    test.wait(Timing::LAB.report.1);
    assert_eq!(unstored(&test), Some(0));
}

#[test]
fn pause_of_this_node_costs_no_reputation() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.receive(1, headers(&chain_of(&test, 1), false));
    // The machine is suspended for ten minutes; then all deadlines seem missed.
    test.now = test.now + 600 * SECOND;
    test.handle(Input::Deadline);
    assert!(!test.was_closed(1));
    assert_eq!(test.reputation(1), 0);
    test.wait(limits::ANSWER_TIMEOUT + Timing::LAB.pong + SECOND);
    assert!(test.was_closed(1), "a peer that stays silent afterwards is disconnected");
}

#[test]
fn largest_numbers_do_not_overflow() {
    let mut test = TestNode::new(Config::default());
    test.connect(1);
    let hello = Hello {
        time: u64::MAX,
        height: u64::MAX,
        work: u128::MAX,
        nonce: u64::MAX,
        ..test.hello(1, 0, 0)
    };
    test.receive(1, Message::Handshake { hello });
    let mut header = chain_of(&test, 1)[0].header;
    (header.height, header.time, header.difficulty) = (u64::MAX, u64::MAX, u64::MAX);
    test.receive(1, Message::Pong { nonce: u64::MAX, time: u64::MAX });
    test.receive(1, Message::Headers { answer: false, headers: vec![header] });
    test.wait(60 * SECOND);
}

#[test]
fn own_transfer_is_signed_pooled_and_announced() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.take_sent(1);
    test.handle(Input::Command(Command::Transfer { to: AccountId([1; 32]), amount: 5, fee: 1 }));
    // This account owns nothing.
    assert!(test.events.iter().any(|event| matches!(event, Event::TransactionRejected { .. })));
    test.handle(Input::Command(Command::Submit(Box::new(pay(0, 0, 5, 1)))));
    test.wait(SECOND / 10);
    let sent = test.take_sent(1);
    assert!(sent.iter().any(|message| matches!(&**message, Message::Announce { .. })), "{sent:?}");
}

#[test]
fn shutdown_says_goodbye_and_accepts_no_connections() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.handle(Input::Command(Command::Shutdown));
    let sent = test.take_sent(1);
    assert!(
        sent.iter()
            .any(|m| matches!(&**m, Message::Goodbye { reason: GoodbyeReason::ShuttingDown }))
    );
    assert_eq!(test.events.iter().filter(|event| matches!(event, Event::Stopped)).count(), 1);
    test.connect(2);
    assert!(test.was_closed(2));
}

#[test]
fn only_the_pinned_node_is_accepted_at_an_address() {
    let address = SocketAddr::from(([81, 1, 1, 1], 9_000));
    for (expected, accepted) in [(1, true), (2, false)] {
        let config =
            Config { pinned: vec![(address, peer_keys(expected).node_id())], ..Config::default() };
        let mut test = TestNode::new(config);
        let connected = |n: u8, direction| {
            let peer = peer_keys(n).node_id();
            Input::Connected { connection: connection(n.into()), address, direction, peer }
        };
        test.handle(connected(1, Direction::Outbound));
        assert_eq!(test.was_closed(1), !accepted);
        test.handle(connected(2, Direction::Inbound));
        assert!(!test.was_closed(2), "the pin is about dialed addresses");
    }
}

#[test]
fn later_pin_corrects_the_node_of_an_address() {
    let address: SocketAddr = "81.1.1.1:9000".parse().unwrap();
    let mapped: SocketAddr = "[::ffff:81.1.1.1]:9000".parse().unwrap();
    for (wrong, right) in [(address, address), (mapped, address), (address, mapped)] {
        let mut test = TestNode::new(Config {
            pinned: vec![(wrong, peer_keys(1).node_id())],
            ..Config::default()
        });
        let is_accepted = |test: &mut TestNode, number: u8, node: u8| {
            let (connection, peer) = (connection(number.into()), peer_keys(node).node_id());
            test.handle(Input::Connected {
                connection,
                address,
                direction: Direction::Outbound,
                peer,
            });
            !test.was_closed(number.into())
        };
        assert!(!is_accepted(&mut test, 1, 2), "{wrong} is pinned to another node");
        test.handle(Input::Command(Command::Pin(right, peer_keys(2).node_id())));
        assert!(!is_accepted(&mut test, 2, 1), "the pin of {wrong} is replaced");
        assert!(is_accepted(&mut test, 3, 2), "the pin of {right} counts");
    }
}
