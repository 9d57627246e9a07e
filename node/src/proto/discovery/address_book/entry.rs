//! One address: what is known about it, and where it came from.

use super::index::{AddressKind, Rank};
use crate::chain::NodeId;
use crate::proto::limits::{ADDRESS_MEMORY, LEAST_ATTEMPTS, LEAST_QUALITY, UNTESTED_QUALITY};
use crate::proto::scope::group;
use crate::proto::{ConnectionId, Time};
use crate::store::AddressSource;
use std::net::IpAddr;
use std::sync::Arc;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ConnectionState {
    None,
    Dialing { feeler: bool },
    Connected(ConnectionId),
}

pub(super) struct AddressEntry {
    /// Whether the address is on the bootstrap list, in which case it is never evicted.
    pub(super) bootstrap: bool,
    /// Whether the address counts as tried, meaning that a dial to it has succeeded.
    pub(super) tried: bool,
    /// The id of the node that was found at the address, or is expected there.
    pub(super) node: Option<NodeId>,
    /// The source that this address is attributed to, and whose quota in the address book it counts
    /// against.
    pub(super) origin: AddressSource,
    /// The sources that this address was attributed to before, oldest first, at most
    /// [`crate::proto::limits::PREVIOUS_SOURCES`].
    pub(super) previous: Vec<AddressSource>,
    /// The number of completed dials of this address. It is halved together with the successes when
    /// it gets large.
    pub(super) attempts: u16,
    /// The number of dials of this address that ended in a completed handshake.
    pub(super) successes: u16,
    /// When a failed dial last counted against the address's quality; `Time(0)` for never.
    pub(super) counted_failure_at: Time,
    /// The number of failed dials and short connections in a row, which sets the backoff.
    pub(super) failures: u32,
    /// When the current run of consecutive failures began.
    pub(super) failing_since: Time,
    /// When a dial last failed, unless one has succeeded since; `Time(0)` otherwise.
    pub(super) unreachable_at: Time,
    /// The earliest time at which the address may be dialed again.
    pub(super) next_dial: Time,
    pub(super) connection: ConnectionState,
    /// When the node at this address was last known to be alive; `Time(0)` for never.
    pub(super) seen: Time,
    /// When a connection with this address last worked, in either direction, since the node
    /// started; `Time(0)` for never.
    pub(super) answered_at: Time,
    /// When the address was added to the book.
    pub(super) added_at: Time,
    /// A random sort key that gives the address its position in the dial queue.
    pub(super) order: u64,
}

impl AddressEntry {
    pub(super) fn new(
        node: Option<NodeId>,
        origin: AddressSource,
        seen: Time,
        now: Time,
        order: u64,
    ) -> Self {
        Self {
            bootstrap: false,
            tried: false,
            node,
            origin,
            previous: Vec::new(),
            attempts: 0,
            successes: 0,
            counted_failure_at: Time(0),
            failures: 0,
            failing_since: now,
            unreachable_at: Time(0),
            next_dial: now,
            connection: ConnectionState::None,
            seen: seen.min(now),
            answered_at: Time(0),
            added_at: now,
            order,
        }
    }

    /// Returns the address's success rate, in successful dials per thousand attempts.
    pub(super) fn quality(&self) -> u16 {
        let thousands = u32::from(self.successes) * 1_000;
        match thousands.checked_div(u32::from(self.attempts)) {
            Some(quality) => u16::try_from(quality).unwrap_or(1_000),
            None => UNTESTED_QUALITY,
        }
    }

    /// Returns whether the address has failed too often to be worth recommending to peers.
    pub(super) fn is_unreliable(&self) -> bool {
        !self.bootstrap && self.attempts >= LEAST_ATTEMPTS && self.quality() < LEAST_QUALITY
    }

    /// Returns the key by which addresses are ranked for eviction: first the success rate, then
    /// when they were last alive.
    pub(super) fn rank(&self) -> Rank {
        (self.quality(), self.seen)
    }

    pub(super) fn kind(&self) -> AddressKind {
        match (self.bootstrap, self.tried) {
            (true, _) => AddressKind::Bootstrap,
            (false, false) => AddressKind::New,
            (false, true) => AddressKind::Tried,
        }
    }

    /// Attributes the address to another source that has also sent it and has fewer addresses in
    /// the book, and remembers the previous source.
    pub(super) fn move_to(&mut self, origin: AddressSource) {
        self.previous.retain(|previous| *previous != origin);
        self.previous.push(std::mem::replace(&mut self.origin, origin));
    }

    /// Counts a completed dial toward the address's success rate.
    pub(super) fn attempted(&mut self, succeeded: bool) {
        if self.attempts >= ADDRESS_MEMORY {
            self.attempts /= 2;
            self.successes /= 2;
        }
        self.attempts += 1;
        self.successes += u16::from(succeeded);
    }
}

/// Where an address came from. No source can fill more than its share of the address book.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The address was given in the configuration or by the user.
    Bootstrap,
    /// The address came by peer exchange, from the peer with this node id and IP address.
    Peer(NodeId, IpAddr),
    /// The address came from the DNS seed with this name.
    Seed(Arc<str>),
    /// The address came in answer to a Kademlia lookup, from the node with this id and IP address.
    Lookup(NodeId, IpAddr),
    /// The address came from the node that it belongs to, in a signed record sent from the same IP
    /// address that the record names. Holds that node's id and IP address.
    Record(NodeId, IpAddr),
    /// The address came from its own node, as an inbound peer that reports its listening port.
    Inbound,
}

impl Source {
    /// Returns whether this source proves that the node really is at the IP address that was
    /// learned.
    pub(super) fn is_confirmed(&self) -> bool {
        matches!(self, Self::Record(..) | Self::Inbound)
    }

    /// Returns the source whose address book quota is charged for an address at `ip`, where `node`
    /// is expected.
    ///
    /// Sources in one network group count as one, because an attacker with a /16 has any number of
    /// peers there. In private networks each node is its own source.
    pub(super) fn origin(&self, ip: IpAddr, node: Option<NodeId>) -> AddressSource {
        match self {
            Self::Bootstrap => AddressSource::Own,
            Self::Peer(origin, from) | Self::Lookup(origin, from) | Self::Record(origin, from) => {
                at(*from, Some(*origin))
            }
            Self::Seed(name) => AddressSource::Seed(Arc::clone(name)),
            Self::Inbound => at(ip, node),
        }
    }
}

fn at(ip: IpAddr, node: Option<NodeId>) -> AddressSource {
    match (group(ip), node) {
        (Some(IpAddr::V4(group)), _) => AddressSource::Ipv4(group.octets().as_chunks().0[0]),
        (Some(IpAddr::V6(group)), _) => AddressSource::Ipv6(group.octets().as_chunks().0[0]),
        (None, Some(node)) => AddressSource::Node(node.0.as_chunks().0[0]),
        (None, None) => AddressSource::Own,
    }
}
