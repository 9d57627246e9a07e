//! Limits of the wire protocol, each with its unit and reason.

use crate::chain::Transaction;
use crate::chain::limits::MAX_BLOCK_BYTES;

/// Lowest supported protocol version.
pub(crate) const VERSION_LOWEST: u16 = 1;
/// Highest supported protocol version.
pub const VERSION_HIGHEST: u16 = 1;
/// The most block ids in a locator.
pub use crate::chain::limits::MAX_LOCATOR;
/// The most accounts in one part of a state snapshot.
pub use crate::chain::limits::PART_ACCOUNTS as MAX_ACCOUNTS;
/// The most headers in one message: about 330 KiB, which a home connection transfers in a fraction
/// of a second.
pub const MAX_HEADERS: usize = 2_000;
/// The most blocks in the answer to one request by height.
pub const MAX_BLOCKS: u64 = 16;
/// The most ids, or transactions, in one message.
pub const MAX_IDS: usize = 1_000;
/// The most transactions that a compact block can list: as many as fit into the largest block.
pub const MAX_BLOCK_TRANSACTIONS: usize = MAX_BLOCK_BYTES / Transaction::SIZE;
/// The most peer addresses in one message.
pub const MAX_PEERS: usize = 1_000;
/// The most node records in one message, which is Kademlia's `k`.
pub const MAX_RECORDS: usize = 20;
/// The maximum length of a text in a message, such as the user agent or an error, in bytes of
/// UTF-8.
pub const MAX_TEXT: usize = 256;

/// The maximum size in bytes of the data in a published message or a custom protocol's message.
pub const MAX_DATA: usize = 64 << 10;
/// The most data in a published message that travels whole, in bytes. Below it, the headers and
/// proofs of pieces would cost about as much time as they save.
pub const MAX_WHOLE_DATA: usize = 8 << 10;
/// The least data in a piece of a published message, in bytes.
pub(crate) const MIN_PIECE_DATA: usize = 2 << 10;
/// The most pieces of one published message.
pub(crate) const MAX_PIECES: usize = 16;

/// The maximum size of any payload in bytes, which is that of the largest block. Messages with an
/// unknown code may be this large.
pub const MAX_PAYLOAD: usize = MAX_BLOCK_BYTES + 1024;
/// The maximum payload of a block that was not requested, in bytes: 128 KiB. Nodes send such blocks
/// up to 64 KiB, and larger ones only in the compact form.
pub(crate) const MAX_UNREQUESTED_BLOCK: usize = 128 << 10;
/// The most bytes of a longer message that one chunk carries: as many as a node writes at once.
/// Receivers do not buffer them.
pub(crate) const MAX_CHUNK: usize = 256 << 10;
/// Smallest frame that is compressed, in bytes. Smaller ones fit into one packet.
pub(crate) const MIN_COMPRESSED: usize = 1 << 10;
/// The maximum size of a payload before the handshake is completed, in bytes.
pub const MAX_HANDSHAKE_PAYLOAD: usize = 1 << 10;
/// Size of the length field of a frame in bytes.
pub const LENGTH_BYTES: usize = 4;
/// Size of a frame before its payload in bytes: the length and the message code.
pub const FRAME_HEADER: usize = LENGTH_BYTES + 1;
/// The buffer capacity that a frame reader keeps between frames, in bytes.
pub(crate) const FRAME_BUFFER_KEPT: usize = 64 << 10;
