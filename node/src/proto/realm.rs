//! Realms, which keep networks with the same chain and keys apart.
//!
//! The nodes of a realm name their genesis block by another id, so everybody else takes it for
//! another chain.

use super::context::{Context, genesis_in_realm};
use crate::wire::Hello;

/// The explanation shown when a peer outside this node's realm (its named network) refuses it. The
/// peer can't give that reason, because it doesn't recognize the realm's genesis id.
pub(super) const PEER_IS_OUTSIDE: &str = "it isn't in this copy of the cluster";

/// Returns whether this node is in a realm (a named network), and the sender of `hello` is on the
/// same chain without one.
fn lacks_realm(cx: &Context, hello: &Hello) -> bool {
    let realm = cx.config.realm.as_deref();
    realm.is_some() && genesis_in_realm(hello.genesis, realm) == cx.genesis
}

/// Returns the explanation for refusing a Hello from another chain or realm. The sender's user
/// reads it after "refused by the peer".
pub(super) fn refusal(cx: &Context, hello: &Hello) -> &'static str {
    if cx.config.realm.is_none() {
        "it uses a different --network or --chain"
    } else if lacks_realm(cx, hello) {
        "it belongs to a copy of the cluster, so join that copy with --cluster"
    } else {
        "it belongs to another cluster, or to another copy of this one"
    }
}
