//! Public items of earlier releases that this crate no longer uses. Their former modules re-export them.

/// In earlier releases, a peer that refused this node as a duplicate for more than this many ping intervals counted as connected to
/// another node with the same key.
#[deprecated(since = "0.1.1", note = "use `DUPLICATE_KEY_PONGS`, which counts timeouts of pongs")]
pub const DUPLICATE_KEY_PINGS: u32 = 5;
