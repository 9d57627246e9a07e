//! Limits of a capture, each with its unit and reason.

/// Bytes that are kept of a frame: a whole handshake, or a block's header and the start of its
/// first payment.
pub const FRAME_START: usize = 256;
/// Entries that are kept from the start of a connection: the handshake, the exchange of addresses,
/// and a short download.
pub const FIRST_ENTRIES: usize = 100;
/// Entries that are kept from its end.
pub const LATEST_ENTRIES: usize = 200;
/// Memory of one connection in bytes, at most. It follows from the three limits above.
pub const CONNECTION_BYTES: usize = 100_000;
/// Memory of all connections of a node in bytes. Beyond 50 connections, each one keeps fewer
/// entries.
pub const NODE_BYTES: usize = 5_000_000;
/// Connections that are kept after they have ended.
pub const CLOSED_CONNECTIONS: usize = 8;
/// Peers that are captured on request at the same time, so that a few readers don't take each
/// other's place.
pub const REQUESTED_PEERS: usize = 4;
/// Bytes of the text in a note, which makes it no larger than a frame.
pub(super) const NOTE_TEXT: usize = 180;
/// Blocks whose validation is awaited. A download has no more in flight, and any older one only
/// goes without its note.
pub(super) const AWAITED_BLOCKS: usize = 512;
