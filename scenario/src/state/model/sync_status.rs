//! Whether a node has the chain of its peers.

use strum::{IntoStaticStr, VariantArray};

/// The one answer that the header, `status`, RPC, metrics and `/ready` give; see
/// [`Node::sync_status`](super::Node::sync_status).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case", const_into_str)]
#[non_exhaustive]
pub enum SyncStatus {
    /// It has peers, and knows of no better chain.
    InSync,
    /// It is fetching a better chain, or has just started and waits for the headers of one.
    Downloading,
    /// It knows of a better chain, but the blocks don't arrive.
    Stalled,
    /// It lacks blocks that others have, and isn't downloading them.
    Behind,
    /// It has no peers.
    Alone,
    /// It refuses a proven, better chain, and most of its peers side with that chain;
    /// [`Sync::obstacle`](super::Sync::obstacle) says why.
    CannotFollow,
    /// A fault has paused the node, or the user its synchronization.
    Paused,
    NotRunning,
}
