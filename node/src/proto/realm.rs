//! Realms, which keep networks with the same chain and keys apart.
//!
//! The nodes of a realm name their genesis block by another id, so everybody else takes it for
//! another chain. A realm can be open to *visitors*, which name the real id because they know no
//! realms. A visitor is answered with that id too. Its address isn't kept, because it would refuse
//! a dial, and it exchanges no node records, whose signatures cover the id.

use super::context::{Context, genesis_in_realm};
use crate::wire::{Capabilities, Hello};

/// The capabilities that are withheld from a visitor (a peer outside the node's realm): all that
/// involve a node record, or a dial to the visitor.
const NOT_FOR_VISITORS: u64 = Capabilities::DHT.0
    | Capabilities::ADDRESS_CHECKS.0
    | Capabilities::UNCHECKED_PORT.0
    | Capabilities::PUNCHING.0
    | Capabilities::LOCAL_ADDRESSES.0;

/// The explanation shown when a peer outside this node's realm (its named network) refuses it. The
/// peer can't give that reason, because it doesn't recognize the realm's genesis id.
pub(super) const PEER_IS_OUTSIDE: &str =
    "it isn't in this copy of the cluster, or is older than 0.1.4";

/// Returns whether this node is in a realm (a named network), and the sender of `hello` is on the
/// same chain without one.
fn lacks_realm(cx: &Context, hello: &Hello) -> bool {
    let realm = cx.config.realm.as_deref();
    realm.is_some() && genesis_in_realm(hello.genesis, realm) == cx.genesis
}

pub(super) fn is_visitor(cx: &Context, hello: &Hello) -> bool {
    let Some(members) = &cx.config.realm_required_of else { return false };
    lacks_realm(cx, hello) && !members.contains(&hello.node)
}

/// Removes the capabilities that can't be used with a visitor, a peer from outside this node's
/// realm.
pub(super) fn with_visitor(capabilities: Capabilities) -> Capabilities {
    Capabilities(capabilities.0 & !NOT_FOR_VISITORS)
}

/// Returns the explanation for refusing a Hello from another chain or realm. The sender's user
/// reads it after "refused by the peer".
pub(super) fn refusal(cx: &Context, hello: &Hello) -> &'static str {
    if cx.config.realm.is_none() {
        "it uses a different --network or --chain"
    } else if lacks_realm(cx, hello) {
        "it belongs to a copy of the cluster, so join that copy with --cluster, using 0.1.4 or \
         later"
    } else {
        "it belongs to another cluster, or to another copy of this one"
    }
}
