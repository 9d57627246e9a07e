//! Limits of the RPC server, each with its reason.

pub use crate::local::MIN_TOKEN;

use std::time::Duration;

/// The offset from a node's peer port to the default port of its RPC server.
pub const PORT_OFFSET: u16 = 1_000;
/// The offsets from a node's port that its RPC server tries if the default port is in use. They
/// avoid the defaults of nodes with similar ports, so that nodes do not displace each other.
pub(crate) const OTHER_PORT_OFFSETS: [u16; 3] = [1_500, 2_500, 3_500];
/// Interval between attempts to write the address and the token of a server, while that fails.
/// Wallets work soon after space is freed.
#[cfg(feature = "rpc")]
pub(super) const PUBLISH_RETRY: Duration = Duration::from_secs(2);
/// Interval at which a server checks whether its files have been deleted. It writes them one
/// interval later, so that it doesn't get in the way of the program that deletes them.
#[cfg(feature = "rpc")]
pub(crate) const DELETION_CHECK: Duration = Duration::from_millis(250);
/// The maximum size of an RPC request or batch, in bytes. A published message has at most 64 KiB,
/// written as 128 Ki digits.
pub(crate) const REQUEST_BYTES: usize = 1 << 20;
/// The maximum size of an RPC response, in bytes. The largest block has 16 MiB, and more as JSON.
pub(crate) const RESPONSE_BYTES: usize = 64 << 20;
/// The maximum number of requests in a JSON-RPC batch.
pub const BATCH: usize = 100;
/// The maximum number of requests from one WebSocket that are executed concurrently.
pub const REQUESTS: usize = 64;
/// The maximum number of concurrent connections to the RPC server: enough for a class of students,
/// and monitoring.
pub const CONNECTIONS: usize = 1_000;
/// The maximum number of connections that may send commands to nodes, counting closed connections
/// whose commands haven't ended. It bounds the work that clients can leave behind, and open
/// connections alone never reach it.
#[cfg(feature = "rpc")]
pub(super) const COMMAND_SENDERS: usize = 2 * CONNECTIONS;
/// The maximum number of subscriptions on one connection.
pub(crate) const SUBSCRIPTIONS: usize = 16;
/// The capacity of a connection's queue of outgoing messages. A subscriber that is too slow for it
/// is disconnected.
pub(crate) const CONNECTION_MESSAGES: usize = 1_024;
/// How long a subscriber may leave a message unread while [`CONNECTION_MESSAGES`] others wait.
pub(crate) const SUBSCRIBER_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout for receiving the body of a request. The largest one takes two seconds at 1 Mbit/s.
pub const BODY: Duration = Duration::from_secs(10);
/// The timeout for receiving the headers of a connection's next request. Monitoring sends one every
/// 15 to 60 seconds.
pub(crate) const HEADERS: Duration = Duration::from_secs(75);
/// How long a connection gets to send its last messages when the server stops.
pub(crate) const CLOSE_TIMEOUT: Duration = Duration::from_millis(100);
/// The delay before accepting connections again after `accept` has failed.
pub(crate) const ACCEPT_RETRY: Duration = Duration::from_millis(100);
/// Interval between pings over WebSocket. A connection without an answer to three is closed.
pub(crate) const PING: Duration = Duration::from_secs(20);
/// The maximum number of entries in a list that an RPC method returns.
pub(crate) const ENTRIES: usize = 1_000;
/// The most blocks that a search lists at a time, and that one call for an account's history reads.
pub(crate) const SEARCHED_BLOCKS: u64 = 1_000;
/// The maximum number of blocks that one RPC call mines.
pub(crate) const MINED_BLOCKS: u32 = rumormill_scenario::limits::MAX_MINED_BLOCKS;
/// How long a call waits for each block that it mines.
pub(crate) const MINING_TIMEOUT: Duration = Duration::from_secs(30);
/// The allowed range of the time that a call waits for delivery receipts, in seconds.
/// `rumormill rpc` gives up on any answer after 60.
#[cfg(feature = "rpc")]
pub(super) const DELIVERY_TIMEOUT: std::ops::RangeInclusive<f64> = 0.1..=50.0;
/// The fewest hexadecimal digits that name an account or a payment: those that the dashboard shows.
pub(crate) const SHORT_ID_DIGITS: usize = 8;
