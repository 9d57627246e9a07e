//! Kademlia: finds nodes by asking others that are closer to them (Maymounkov & Mazières,
//! "Kademlia: A Peer-to-peer Information System Based on the XOR Metric", 2002).
//!
//! Messages travel over TCP, not in datagrams. A query goes over an existing connection with a
//! peer, or over a *query connection*: a short connection outside of all slots whose Hello contains
//! its purpose.
//!
//! | File | Topic |
//! |---|---|
//! | `table` | the routing table |
//! | `lookup` | one lookup: which node is queried next, and when it is done |
//! | `client` | starts lookups, sends queries, handles answers |
//! | `server` | answers queries, checks node records and remembers the valid ones |
//! | `query_connections` | query connections that this node opens |

mod client;
mod lookup;
mod query_connections;
mod server;
mod table;

use crate::chain::NodeId;
use crate::proto::limits::{ALPHA, BUCKET, LOOKUPS, QUERY_CONNECTIONS, VERIFIED_RECORDS};
use crate::proto::{ConnectionId, Time};
use crate::small_map::SmallMap;
use crate::wire::NodeRecord;
use lookup::Lookup;
use query_connections::QueryConnection;
pub(crate) use server::VerifiedRecords;
use std::net::SocketAddr;
use std::sync::Arc;
use table::RoutingTable;

/// A `FindNode` request that is waiting for its answer.
struct Query {
    lookup: u64,
    node: NodeId,
    connection: ConnectionId,
    deadline: Time,
}

/// The result of a Kademlia lookup for one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LookedUp {
    /// The id of the node that was looked up.
    pub target: NodeId,
    /// The address that the target node signed for itself, or `None` if no node knew it.
    pub found: Option<SocketAddr>,
    /// How many rounds of three queries it took to find the node; 0 if it was known before.
    pub rounds: usize,
    /// The total number of queries that the lookup sent.
    pub asked: usize,
}

/// A node's Kademlia state, which looks up other nodes and answers their lookups.
pub(crate) struct Kademlia {
    pub(crate) table: RoutingTable,
    /// This node's own signed address record, in its latest version.
    record: Option<NodeRecord>,
    lookups: SmallMap<u64, Lookup>,
    /// The id of the most recently started lookup.
    last_lookup: u64,
    /// The queries that are waiting for an answer, by nonce.
    queries: SmallMap<u64, Query>,
    connections: SmallMap<SocketAddr, QueryConnection>,
    pub(crate) verified: Arc<VerifiedRecords>,
    /// When the next refresh of the routing table is due.
    next_refresh: Time,
    /// How many lookup intervals the next routing table refresh waits for. The number grows while
    /// refreshes find nothing new.
    intervals: u32,
    /// Whether a lookup of this node's own id had answers, so that its neighbors know it.
    joined: bool,
    /// The result of the last lookup for one node.
    pub(crate) result: Option<LookedUp>,
}

impl Kademlia {
    pub(super) fn new(own: NodeId) -> Self {
        Self {
            table: RoutingTable::new(own),
            record: None,
            lookups: SmallMap::new(),
            last_lookup: 0,
            queries: SmallMap::new(),
            connections: SmallMap::new(),
            verified: Arc::new(VerifiedRecords::new(VERIFIED_RECORDS)),
            next_refresh: Time::MAX,
            intervals: 1,
            joined: false,
            result: None,
        }
    }

    /// Returns the name, current size and limit of each bounded collection in the Kademlia state.
    pub(super) fn sizes(&self) -> [(&'static str, usize, usize); 6] {
        let (verified, most_verified) = self.verified.size();
        [
            ("nodes in the routing table", self.table.len(), 256 * BUCKET),
            ("nodes in one bucket", self.table.fullest(), BUCKET),
            ("lookups", self.lookups.len(), LOOKUPS),
            ("queries of lookups", self.queries.len(), LOOKUPS * ALPHA),
            ("query connections", self.connections.len(), QUERY_CONNECTIONS),
            ("verified records", verified, most_verified),
        ]
    }
}
