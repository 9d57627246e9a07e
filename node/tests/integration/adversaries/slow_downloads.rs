//! Peers that request much and read nothing must not fill a node's memory, or hold up others.
//!
//! The tests measure the allocations of the node and its peers, which run on the test's own thread.

use super::client::{Session, connect_with};
use super::noise::Identity;
use allocation_counter::measure;
use rumormill_node::Node;
use rumormill_node::chain::{Block, BlockId};
use rumormill_node::proto::{Config, DiscoveryConfig};
use rumormill_node::store::{Batch, MemoryStore, Store};
use rumormill_node::testing::chain::{Builder, easy_spec, pay};
use rumormill_node::testing::nodes::{self, Lab, PATIENT};
use rumormill_node::wire::limits::MAX_HEADERS;
use rumormill_node::wire::{Capabilities, Hello, Message};
use std::sync::Arc;
use tokio::runtime::Runtime;

/// The default number of inbound peers.
const SLOW_PEERS: u32 = 32;
const LARGE_BLOCKS: usize = 12;
/// The transactions in a block of 470 kB.
const TRANSACTIONS: usize = 3_000;
/// What the outboxes and write buffers of these peers may hold, in bytes. Without a common limit,
/// they hold over 150 MB.
const MOST_HELD: u64 = 64_000_000;

/// A node whose chain begins with large blocks, and is long enough for a full list of headers.
struct Server {
    node: Node,
    large: Vec<BlockId>,
}

impl Server {
    async fn start() -> Self {
        let mut chain = Builder::new(easy_spec());
        chain.grow(MAX_HEADERS, 1);

        // A node doesn't validate its stored blocks again, so any transactions will do.
        let transactions = vec![pay(0, 0, 1, 1); TRANSACTIONS];
        let mut blocks = chain.blocks[1..].to_vec();
        for block in &mut blocks[..LARGE_BLOCKS] {
            *block = Arc::new(Block { header: block.header, transactions: transactions.clone() });
        }
        let large = blocks[..LARGE_BLOCKS].iter().map(|block| block.id()).collect();
        let mut store = MemoryStore::new();
        store.commit(&Batch::new(blocks, chain.tip(), chain.state.clone())).unwrap();

        let config = Config {
            timing: PATIENT,
            discovery: DiscoveryConfig::FIXED,
            max_inbound: 100,
            ..Config::default()
        };
        let (builder, _) = Lab::on((*easy_spec()).clone(), 1).node(0, config);
        Self { node: builder.store(Box::new(store)).spawn().await.unwrap(), large }
    }

    async fn connect(&self, number: u32, capabilities: Capabilities) -> Session {
        let stream = connect_with(nodes::address(&self.node), number, Some(64 << 10)).await;
        let mut session = Session::dial(stream, &Identity::new(number)).await;

        let hello = Hello { capabilities, ..session.hello(&easy_spec()) };
        session.send(&Message::Handshake { hello }).await;
        session
            .wait_for("a hello", |message| matches!(message, Message::HandshakeAck { .. }))
            .await;
        session
    }

    async fn request_blocks(&self, session: &mut Session) {
        for id in &self.large {
            session.send(&Message::GetBlock { id: *id }).await;
        }
    }

    async fn check_blocks_arrive(&self, session: &mut Session) {
        for id in &self.large {
            let arrived = session.find("a block", |message| match message {
                Message::Block { block } => Some(block.id()),
                Message::NotFound { .. } => panic!("a request was declined"),
                _ => None,
            });
            assert_eq!(arrived.await, *id);
        }
    }

    /// Checks that a new peer gets the headers and blocks that it asks for.
    async fn check_serves_newcomer(&self) {
        let mut session = self.connect(SLOW_PEERS + 1, Capabilities::QUEUED_BLOCKS).await;
        session.send(&Message::GetHeaders { locator: Vec::new() }).await;
        session
            .wait_for("the headers", |message| {
                matches!(message, Message::Headers { answer: true, .. })
            })
            .await;

        self.request_blocks(&mut session).await;
        self.check_blocks_arrive(&mut session).await;
    }
}

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

#[test]
fn slow_downloaders_share_one_limit_and_all_get_their_blocks() {
    let runtime = runtime();
    let server = runtime.block_on(Server::start());
    let mut sessions = Vec::new();

    let used = measure(|| {
        runtime.block_on(async {
            for number in 1..=SLOW_PEERS {
                // Only every other peer confirms the blocks that it gets.
                let capabilities =
                    if number % 2 == 0 { Capabilities::QUEUED_BLOCKS } else { Capabilities::RELAY };
                let mut session = server.connect(number, capabilities).await;
                server.request_blocks(&mut session).await;
                sessions.push(session);
            }
            server.check_serves_newcomer().await;
        });
    });
    assert!(used.bytes_max < MOST_HELD, "{used:?}");

    // The last peers had to wait for each block, and the first ones for none.
    for session in sessions.iter_mut().rev().step_by(15) {
        runtime.block_on(server.check_blocks_arrive(session));
    }
}

#[test]
fn unread_answers_of_all_peers_share_one_limit() {
    let runtime = runtime();
    let server = runtime.block_on(Server::start());
    let mut sessions = Vec::new();

    let used = measure(|| {
        runtime.block_on(async {
            for number in 1..=SLOW_PEERS {
                let mut session = server.connect(number, Capabilities::RELAY).await;
                for _ in 0..20 {
                    session.send(&Message::GetHeaders { locator: Vec::new() }).await;
                }
                sessions.push(session);
            }
            server.check_serves_newcomer().await;
        });
    });
    assert!(used.bytes_max < MOST_HELD, "{used:?}");
}
