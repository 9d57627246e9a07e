//! Routers with network address translation, in the terms of RFC 4787 and, for TCP, RFC 5382.
//!
//! Each router has one node behind it, and others know that node by the router's address. Its
//! filtering is address and port-dependent: a packet comes in only from where the node has sent one
//! to. Other packets are dropped without an answer.
//!
//! Mappings never expire, and hairpinning isn't modeled. `tests/system/routers.sh` runs real nodes
//! behind routers in network namespaces.

use super::world::PORT;
use std::ops::Range;

/// The port of outbound connections, on which no node listens.
const EPHEMERAL_PORT: u16 = 49_152;
/// The range of external ports that a strict NAT router chooses from.
const MAPPED_PORTS: Range<u64> = 10_000..49_152;

/// The kind of NAT router in front of a simulated node, which decides how the node's ports are
/// mapped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Router {
    /// Endpoint-independent mapping that preserves the port. Hole punching works between two such
    /// routers.
    Home,
    /// Address and port-dependent mapping: each connection has a random port, so hole punching
    /// fails.
    Strict,
}

/// The port that the other end sees a dial come from. `random` differs for each dial.
pub(super) fn source_port(
    router: Option<Router>,
    is_from_listener: bool,
    random: impl FnOnce() -> u64,
) -> u16 {
    match router {
        Some(Router::Strict) => {
            (MAPPED_PORTS.start + random() % (MAPPED_PORTS.end - MAPPED_PORTS.start)) as u16
        }
        _ if is_from_listener => PORT,
        _ => EPHEMERAL_PORT,
    }
}
