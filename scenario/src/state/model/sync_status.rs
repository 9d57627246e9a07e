//! Whether a node has the chain of its peers.

use strum::{IntoStaticStr, VariantArray};

/// Whether a node is in sync, and if not, why. The header, `status`, RPC, metrics and `/ready` all
/// give this answer; see [`NodeSnapshot::sync_status`](super::NodeSnapshot::sync_status).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum SyncStatus {
    /// The node has peers, and knows of no better chain.
    InSync,
    /// The node is fetching a better chain, or has just started and is waiting for the headers of
    /// one.
    Downloading,
    /// The node knows of a better chain, but the blocks don't arrive.
    Stalled,
    /// The node lacks blocks that others have, and isn't downloading them.
    Behind,
    /// The node has no peers.
    Alone,
    /// The node refuses a proven, better chain, and most of its peers side with that chain.
    /// [`NodeSync::obstacle`](super::NodeSync::obstacle) says why.
    CannotFollow,
    /// A fault has paused the node, or the user its synchronization.
    Paused,
    NotRunning,
}
