//! Limits of a capture, each with its unit and reason.

/// How many bytes a capture keeps of each frame: enough for a whole handshake, or a block's header
/// and the start of its first payment.
pub const FRAME_START: usize = 256;
/// How many entries a capture keeps from the start of a connection: enough for the handshake, the
/// exchange of addresses, and a short download.
pub const FIRST_ENTRIES: usize = 100;
/// How many of a connection's most recent entries a capture keeps.
pub(crate) const LATEST_ENTRIES: usize = 200;
/// The most memory that the capture of one connection takes, in bytes. It follows from
/// [`FRAME_START`], [`FIRST_ENTRIES`] and [`LATEST_ENTRIES`].
pub(crate) const CONNECTION_BYTES: usize = 100_000;
/// The memory budget for all captured connections of a node, in bytes. Beyond 50 connections, each
/// one keeps fewer entries.
pub(crate) const NODE_BYTES: usize = 5_000_000;
/// How many closed connections a capture keeps.
pub(crate) const CLOSED_CONNECTIONS: usize = 8;
/// How many peers can be captured on request at the same time, so that a few readers don't evict
/// each other's peers.
pub(crate) const REQUESTED_PEERS: usize = 4;
/// The maximum length of a note's text in bytes, which keeps a note no larger than a captured
/// frame.
pub(super) const NOTE_TEXT: usize = 180;
/// How many received blocks a capture tracks while they await validation. A download has no more in
/// flight, and an older block merely gets no note.
pub(super) const AWAITED_BLOCKS: usize = 512;
