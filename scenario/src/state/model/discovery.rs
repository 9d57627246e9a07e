//! How a node finds its peers.

use super::DialState;
use rumormill_node::proto::BookEntry;
use rumormill_node::store::AddressSource;
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::time::Duration;

/// The [`KnownAddress::source`] of an address that the user has given. This value, `KEPT` and
/// `FROM_ITSELF` are part of the released RPC API, so they can't change.
const GIVEN: &str = "given";
const KEPT: &str = "kept";
const FROM_ITSELF: &str = "from itself";

/// Counts a node's attempts to dial peers since it started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Dials {
    pub attempts: u64,
    /// The number of failed dials for each of the [`Dials::REASONS`].
    pub failures: BTreeMap<String, u64>,
}

impl Dials {
    /// The names of the reasons why a dial can fail.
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
pub struct AddressBookExcerpt {
    /// When the address book was reported. The times in its entries are relative to this moment.
    pub at: Duration,
    pub entries: Vec<KnownAddress>,
}

/// An entry of an address book, with the names of nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownAddress {
    pub address: String,
    /// The name of the node at this address, if it is known.
    pub name: Option<String>,
    /// Where the address was learned, such as `given`, `from bob` or `from 82.2.0.0/16`.
    pub source: String,
    /// Whether a dial to the address has ever succeeded, including in an earlier run.
    pub has_answered: bool,
    /// The time since a connection with the address last worked in this run, whichever side had
    /// dialed.
    pub last_success: Option<Duration>,
    /// The number of consecutive failed dials and short-lived connections.
    pub failures: u32,
    pub state: DialState,
}

impl KnownAddress {
    /// Converts an entry of a node's address book for display. `name` returns the name of the node
    /// whose id begins with the given bytes.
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

    /// Returns the address's [`source`](Self::source) as words that can follow "learned from".
    pub fn learned_from(&self) -> &str {
        match self.source.as_str() {
            GIVEN => "the user",
            KEPT => "an earlier run",
            FROM_ITSELF => self.name.as_deref().unwrap_or("that node"),
            source => source.trim_prefix("from "),
        }
    }
}
