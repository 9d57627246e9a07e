//! Public items of earlier releases that this crate no longer uses. Their former modules re-export
//! them.

/// In earlier releases, a peer that refused this node as a duplicate for more than this many ping
/// intervals counted as connected to another node with the same key.
#[deprecated(since = "0.1.1", note = "use `DUPLICATE_KEY_PONGS`, which counts timeouts of pongs")]
pub const DUPLICATE_KEY_PINGS: u32 = 5;

/// In earlier releases, the timeout after which a transaction was requested from another peer.
#[deprecated(
    since = "0.1.7",
    note = "the timeout follows the round trip and the time that answers usually take"
)]
pub const TRANSACTION_REQUEST: std::time::Duration = std::time::Duration::from_secs(2);

/// In earlier releases, a peer that sent other data got this many timeouts to answer a request for
/// a published message.
#[deprecated(since = "0.1.7", note = "a peer that is delivering gets a fixed time")]
pub const PUBLISH_TIMEOUTS: u32 = 5;
