//! Limits of the RPC server, each with its reason.

use std::time::Duration;

/// Port of the server, counted from the node's port.
pub const PORT_OFFSET: u16 = 1_000;
/// The same if that port is in use. They are not the default of nodes with similar ports, so that
/// nodes do not displace each other.
pub const OTHER_PORT_OFFSETS: [u16; 3] = [1_500, 2_500, 3_500];
/// Characters of a token, at least.
pub const MIN_TOKEN: usize = 16;
/// Interval between attempts to write the address and the token of a server, while that fails.
/// Wallets work soon after space is freed.
#[cfg(feature = "rpc")]
pub(super) const PUBLISH_RETRY: Duration = Duration::from_secs(2);
/// Interval at which a server checks whether its files have been deleted. It writes them one
/// interval later, so that it doesn't get in the way of the program that deletes them.
#[cfg(feature = "rpc")]
pub(crate) const DELETION_CHECK: Duration = Duration::from_millis(250);
/// Bytes of a request, or of a batch. A published message has at most 64 KiB, written as 128 Ki
/// digits.
pub const REQUEST_BYTES: usize = 1 << 20;
/// Bytes of a response. The largest block has 16 MiB, and more as JSON.
pub const RESPONSE_BYTES: usize = 64 << 20;
/// Requests in a batch.
pub const BATCH: usize = 100;
/// Requests of a WebSocket that are executed at the same time.
pub const REQUESTS: usize = 64;
/// Connections at a time. A class of students, and monitoring.
pub const CONNECTIONS: usize = 1_000;
/// Subscriptions of a connection.
pub const SUBSCRIPTIONS: usize = 16;
/// Messages that wait for a connection. A subscriber that is slower is disconnected.
pub const CONNECTION_MESSAGES: usize = 1_024;
/// How long a subscriber may leave a message unread while [`CONNECTION_MESSAGES`] others wait.
pub const SUBSCRIBER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the body of a request may take. The largest one takes two seconds at 1 Mbit/s.
pub const BODY: Duration = Duration::from_secs(10);
/// How long a connection may wait for the headers of its next request. Monitoring sends one every
/// 15 to 60 seconds.
pub const HEADERS: Duration = Duration::from_secs(75);
/// Time for the last messages when the server stops.
pub const CLOSE_TIMEOUT: Duration = Duration::from_millis(100);
/// Pause after a connection could not be accepted.
pub const ACCEPT_RETRY: Duration = Duration::from_millis(100);
/// Interval between pings over WebSocket. A connection without an answer to three is closed.
pub const PING: Duration = Duration::from_secs(20);
/// Entries in the answer of a method.
pub const ENTRIES: usize = 1_000;
/// Blocks that a call reads to find transactions.
pub const SEARCHED_BLOCKS: u64 = 1_000;
/// Blocks that a call mines.
pub const MINED_BLOCKS: u32 = rumormill_scenario::limits::MAX_MINED_BLOCKS;
/// How long a call waits for each block that it mines.
pub const MINING_TIMEOUT: Duration = Duration::from_secs(30);
/// Seconds that a call can wait for receipts. `rumormill rpc` gives up on any answer after 60.
#[cfg(feature = "rpc")]
pub(super) const DELIVERY_TIMEOUT: std::ops::RangeInclusive<f64> = 0.1..=50.0;
/// The fewest hexadecimal digits that name an account or a payment: those that the dashboard shows.
pub const SHORT_ID_DIGITS: usize = 8;
