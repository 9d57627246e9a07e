//! The content of a saved address book.

use crate::chain::NodeId;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

/// The format version of the address file. It is increased when older releases cannot read the
/// file.
pub(super) const VERSION: u32 = 1;

/// Content of a saved address book.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct SavedAddresses {
    /// The format version of the address file.
    pub version: u32,
    /// The best peers of the last run. The next run dials them first.
    pub anchors: Vec<SocketAddr>,
    /// All addresses worth saving.
    pub addresses: Vec<SavedAddress>,
    /// The bans that the user has imposed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bans: Vec<SavedBan>,
}

impl Default for SavedAddresses {
    fn default() -> Self {
        Self { version: VERSION, anchors: Vec::new(), addresses: Vec::new(), bans: Vec::new() }
    }
}

/// An entry of the saved address book: a peer's address, and its history of connections.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct SavedAddress {
    /// The peer's IP address and port.
    pub address: SocketAddr,
    /// The node at this address, if known.
    pub node: Option<NodeId>,
    /// Where the node learned the address.
    #[serde(rename = "teller")]
    pub source: AddressSource,
    /// When a node was last seen at this address, in Unix seconds; 0 if never.
    pub seen: u64,
    /// Unix time in seconds when the address was learned.
    pub since: u64,
    /// Whether a connection to this address has ever succeeded.
    pub tried: bool,
    /// The number of attempts to connect to this address.
    pub attempts: u16,
    /// The number of connection attempts that completed the handshake.
    pub successes: u16,
}

/// A ban that the user has imposed, as the address book saves it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct SavedBan {
    /// The node id or IP address that is banned.
    pub banned: Banned,
    /// Unix time in seconds when the ban ends.
    pub until: u64,
}

/// The target of a ban: a node id or an IP address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Banned {
    /// A banned node id.
    Node(NodeId),
    /// A banned IP address, or the /64 of an IPv6 address.
    Address(IpAddr),
}

/// Where a node learned an address. Limits apply to each source.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AddressSource {
    /// The node knew the address itself, for example from its configuration.
    Own,
    /// The address came from peers in an IPv4 network, identified by the first two bytes of their
    /// addresses.
    Ipv4([u8; 2]),
    /// The address came from peers in an IPv6 network, identified by the first four bytes of their
    /// addresses.
    Ipv6([u8; 4]),
    /// The address came from a peer on a private network, identified by the first bytes of its id.
    Node([u8; 8]),
    /// The address came from the DNS seed with this name.
    Seed(Arc<str>),
}
