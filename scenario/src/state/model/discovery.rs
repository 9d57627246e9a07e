//! How a node finds its peers.

use super::DialState;
use rumormill_node::proto::BookEntry;
use rumormill_node::store::AddressSource;
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::time::Duration;

/// Values of [`KnownAddress::source`], which RPC has released.
const GIVEN: &str = "given";
const KEPT: &str = "kept";
const FROM_ITSELF: &str = "from itself";

/// Attempts to get a peer since the node started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Dials {
    pub attempts: u64,
    /// By one of [`Dials::REASONS`].
    pub failures: BTreeMap<String, u64>,
}

impl Dials {
    /// Why a dial can fail.
    pub const REASONS: [&str; 8] = [
        "refused",
        "timeout",
        "reset",
        "full",
        "other-transport",
        "other-chain",
        "handshake",
        "other",
    ];
}

/// The most important entries of an address book.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AddressBook {
    /// The times of the entries are relative to this moment.
    pub at: Duration,
    pub entries: Vec<KnownAddress>,
}

/// An entry of an address book, with the names of nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownAddress {
    pub address: String,
    /// The name of the node there, if it is known.
    pub name: Option<String>,
    /// `given`, `from bob` or `from 82.2.0.0/16`
    pub source: String,
    /// Whether a dial has succeeded, also in an earlier run.
    pub has_answered: bool,
    /// Time since a connection with it last worked in this run, whichever side had dialed.
    pub last_success: Option<Duration>,
    /// Failed dials and short connections in a row.
    pub failures: u32,
    pub state: DialState,
}

impl KnownAddress {
    /// `name` returns the name of the node whose id begins with some bytes.
    pub fn new(entry: &BookEntry, name: impl Fn(&[u8]) -> Option<String>) -> Self {
        let source = match &entry.source {
            None => GIVEN.to_owned(),
            Some(AddressSource::Own) => KEPT.to_owned(),
            Some(AddressSource::Seed(seed)) => format!("from {}", sanitize(seed)),
            Some(AddressSource::Ipv4([a, b])) => format!("from {a}.{b}.0.0/16"),
            Some(AddressSource::Ipv6(start)) => {
                format!("from {}/32", Ipv6Addr::from(u128::from(u32::from_be_bytes(*start)) << 96))
            }
            Some(AddressSource::Node(start))
                if entry.node.is_some_and(|node| node.0.starts_with(start)) =>
            {
                FROM_ITSELF.to_owned()
            }
            Some(AddressSource::Node(start @ [a, b, c, d, ..])) => {
                format!(
                    "from {}",
                    name(start)
                        .unwrap_or_else(|| format!("{:08x}", u32::from_be_bytes([*a, *b, *c, *d])))
                )
            }
        };
        let BookEntry { address, node, has_answered, last_success, failures, state, .. } = *entry;
        let name = node.and_then(|node| name(&node.0));
        Self {
            address: address.to_string(),
            name,
            source,
            has_answered,
            last_success,
            failures,
            state,
        }
    }

    /// Its [`source`](Self::source) in words that follow "learned from".
    pub fn learned_from(&self) -> &str {
        match self.source.as_str() {
            GIVEN => "the user",
            KEPT => "an earlier run",
            FROM_ITSELF => self.name.as_deref().unwrap_or("that node"),
            source => source.strip_prefix("from ").unwrap_or(source),
        }
    }
}
