//! Final blocks survive a kill, and one search for a block never starves another.

use super::*;
use crate::chain::{Header, RefusalReason};
use crate::proto::limits::{FINAL_CANDIDATES, SOUGHT_HEADERS};
use crate::store::{Batch, MemoryStore, Store};
use std::collections::VecDeque;

/// Finalizes each fetched block, and reveals that in every way it can.
struct Notary;

impl Protocol for Notary {
    fn name(&self) -> &'static str {
        "notary"
    }

    fn on_block_fetched(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, _: u64) {
        cx.finalize(id);
        cx.send(peer_keys(1).node_id(), "final", id.0.to_vec());
    }

    fn on_final(&mut self, cx: &mut ProtocolContext<'_>, _: BlockId, _: u64) {
        cx.report("final");
    }
}

/// What is left of a node that was killed while it made a block final.
struct Remains {
    announcements: usize,
    is_final_after_restart: bool,
    had_finished: bool,
}

/// Plays the driver for this many steps. A step carries out one output, or delivers one answer of
/// the store.
fn kill_after(steps: usize, is_disk_full: bool) -> Remains {
    let mut test = TestNode::new(Config::default());
    test.node.add_protocol(Box::new(Notary));
    test.connect(1);
    let hello = Hello { capabilities: Capabilities::PEER, ..test.hello(1, 0, 0) };
    test.receive(1, Message::Handshake { hello });

    let blocks = chain_of(&test, 1);
    let id = blocks[0].id();
    test.handle(Input::Submitted(Arc::clone(&blocks[0])));
    let mut store = MemoryStore::new();
    store.commit(&Batch::new(blocks, id, test.node.ledger().state().clone())).unwrap();

    let mut inputs = VecDeque::from([Input::Command(Command::FetchBlock(id))]);
    let mut outputs = VecDeque::new();
    // As on sockets, the store lags behind events and messages.
    let mut store_requests = VecDeque::new();
    let mut announcements = 0;
    for _ in 0..steps {
        if let Some(output) = outputs.pop_front() {
            match output {
                Output::Store(_) | Output::Confirm(_) => store_requests.push_back(output),
                Output::Event(Event::Finalized { .. } | Event::Custom { .. }) => announcements += 1,
                Output::Send { message, .. } if matches!(*message, Message::Custom { .. }) => {
                    announcements += 1
                }
                _ => {}
            }
        } else if let Some(input) = inputs.pop_front() {
            let mut out = Vec::new();
            test.node.handle(test.now, input, &mut out);
            outputs.extend(out);
        } else {
            match store_requests.pop_front() {
                Some(Output::Store(_)) if is_disk_full => {
                    inputs.push_back(Input::StoreFailed("full".to_owned()))
                }
                Some(Output::Store(batch)) => {
                    store.commit(&batch).unwrap();
                    inputs.push_back(Input::Stored(Vec::new()));
                }
                Some(Output::Confirm(change)) if !is_disk_full => {
                    inputs.push_back(Input::Confirmed(change))
                }
                _ => {}
            }
        }
    }

    let restarted = Ledger::restore(test.spec, store.load().unwrap().unwrap()).unwrap();
    Remains {
        announcements,
        is_final_after_restart: restarted.final_block().is_some_and(|block| block.id == id),
        had_finished: inputs.is_empty() && outputs.is_empty() && store_requests.is_empty(),
    }
}

#[test]
fn announced_finality_survives_a_kill_at_every_step() {
    for (is_disk_full, expected) in [(false, 3), (true, 0)] {
        for steps in 0.. {
            let remains = kill_after(steps, is_disk_full);
            assert!(
                remains.announcements == 0 || remains.is_final_after_restart,
                "killed after {steps} steps"
            );
            if remains.had_finished {
                assert_eq!(remains.announcements, expected);
                break;
            }
        }
    }
}

impl TestNode {
    /// Answers the node's requests for blocks until it has no more.
    fn serve_by_id(&mut self, blocks: &[Arc<Block>]) {
        let blocks: std::collections::BTreeMap<_, _> =
            blocks.iter().map(|block| (block.id(), block)).collect();
        while let Some((_, request)) = self.sent.pop() {
            let Message::GetBlock { id } = *request else { continue };
            match blocks.get(&id) {
                Some(block) => self.receive(1, Message::Block { block: Arc::clone(block) }),
                None => self.receive(1, Message::NotFound { ids: vec![Hash256(id.0)] }),
            }
        }
    }

    fn fetch(&mut self, branch: &[Arc<Block>]) -> bool {
        let tip = branch.last().unwrap().id();
        self.handle(Input::Command(Command::FetchBlock(tip)));
        self.serve_by_id(branch);
        self.events
            .iter()
            .any(|event| matches!(event, Event::BlockFetched { id, .. } if *id == tip))
    }

    fn sought_headers(&self) -> usize {
        let mut sizes =
            self.node.sync.sizes(&self.node.peers, &self.node.cx.config.sync).into_iter();
        sizes.find(|(name, ..)| *name == "headers of a search").unwrap().1
    }
}

/// A branch whose first block has a parent that nobody has.
fn orphans(test: &TestNode, length: usize) -> Vec<Arc<Block>> {
    let template = chain_of(test, 1).remove(0);
    let mut parent = BlockId([7; 32]);
    let mut branch = Vec::new();
    for height in (2..).take(length) {
        let block = Block {
            header: Header { parent, height, ..template.header },
            transactions: Vec::new(),
        };
        parent = block.id();
        branch.push(Arc::new(block));
    }
    branch
}

#[test]
fn finished_search_frees_its_headers_while_another_is_open() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    assert!(!test.fetch(&orphans(&test, 3)));
    assert!(
        !test.node.peers.get(&connection(1)).unwrap().sync.withholding,
        "the peer never offered that block"
    );

    assert!(test.fetch(&chain_of(&test, 20)));
    assert_eq!(test.sought_headers(), 3);
}

#[test]
fn search_that_takes_all_the_room_gives_way_to_another() {
    for length in [SOUGHT_HEADERS - 1, SOUGHT_HEADERS + 1] {
        let mut test = TestNode::new(Config::default());
        test.complete_handshake(1);
        let lost = orphans(&test, length);
        assert!(!test.fetch(&lost));
        assert_eq!(test.sought_headers(), length.min(SOUGHT_HEADERS));

        assert!(test.fetch(&chain_of(&test, 20)));
        let refusal = DecisionRefusal {
            id: lost[length - 1].id(),
            decision: Decision::Fetch,
            reason: RefusalReason::Displaced,
        };
        assert!(test.events.contains(&Event::DecisionRefused { refusal }));
    }
}

#[test]
fn oldest_request_gives_way_if_too_many_blocks_are_sought() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    for number in 1..=FINAL_CANDIDATES {
        test.handle(Input::Command(Command::FetchBlock(BlockId([number as u8; 32]))));
    }
    assert!(!test.events.iter().any(|event| matches!(event, Event::DecisionRefused { .. })));

    test.handle(Input::Command(Command::FetchBlock(BlockId([u8::MAX; 32]))));
    let refusal = DecisionRefusal {
        id: BlockId([1; 32]),
        decision: Decision::Fetch,
        reason: RefusalReason::Displaced,
    };
    assert!(test.events.contains(&Event::DecisionRefused { refusal }));
}
