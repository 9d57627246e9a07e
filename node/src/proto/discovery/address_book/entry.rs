//! One address: what is known about it, and where it came from.

use super::index::{Kind, Rank};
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
    /// From the bootstrap list. Never removed.
    pub(super) bootstrap: bool,
    /// Whether it ever answered.
    pub(super) tried: bool,
    /// The node that was found there or is expected.
    pub(super) node: Option<NodeId>,
    /// The source whose limit it counts against.
    pub(super) origin: AddressSource,
    /// Previous sources, oldest first, at most [`crate::proto::limits::PREVIOUS_SOURCES`].
    pub(super) previous: Vec<AddressSource>,
    /// Completed dials, and those with a completed handshake. Both are halved together when there
    /// are many.
    pub(super) attempts: u16,
    pub(super) successes: u16,
    /// When a failure last counted; `Time(0)` for never.
    pub(super) counted_failure: Time,
    /// Failed dials and short connections in a row.
    pub(super) failures: u32,
    /// When the first of them happened.
    pub(super) failing: Time,
    /// When a dial last failed, unless one has succeeded since; `Time(0)` otherwise.
    pub(super) unreachable: Time,
    /// Earliest time of the next dial.
    pub(super) next: Time,
    pub(super) connection: ConnectionState,
    /// When it was last known alive; `Time(0)` for never.
    pub(super) seen: Time,
    /// When a connection with it last worked, whichever side had dialed, since the node started;
    /// `Time(0)` for never.
    pub(super) answered: Time,
    /// When it was added.
    pub(super) since: Time,
    /// Its position in the random order.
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
            counted_failure: Time(0),
            failures: 0,
            failing: now,
            unreachable: Time(0),
            next: now,
            connection: ConnectionState::None,
            seen: seen.min(now),
            answered: Time(0),
            since: now,
            order,
        }
    }

    /// Successes per thousand attempts.
    pub(super) fn quality(&self) -> u16 {
        let thousands = u32::from(self.successes) * 1_000;
        match thousands.checked_div(u32::from(self.attempts)) {
            Some(quality) => u16::try_from(quality).unwrap_or(1_000),
            None => UNTESTED_QUALITY,
        }
    }

    /// Whether it has failed too often to be worth recommending.
    pub(super) fn is_unreliable(&self) -> bool {
        !self.bootstrap && self.attempts >= LEAST_ATTEMPTS && self.quality() < LEAST_QUALITY
    }

    /// Ranks addresses: first by quality, then by when they were last alive.
    pub(super) fn rank(&self) -> Rank {
        (self.quality(), self.seen)
    }

    pub(super) fn kind(&self) -> Kind {
        match (self.bootstrap, self.tried) {
            (true, _) => Kind::Bootstrap,
            (false, false) => Kind::New,
            (false, true) => Kind::Tried,
        }
    }

    /// A source with fewer addresses sent it as well.
    pub(super) fn move_to(&mut self, origin: AddressSource) {
        self.previous.retain(|previous| *previous != origin);
        self.previous.push(std::mem::replace(&mut self.origin, origin));
    }

    /// A dial was completed.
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
    /// The configuration or the user.
    Bootstrap,
    /// A peer, in an exchange: its node id and IP address.
    Peer(NodeId, IpAddr),
    /// A DNS seed, by name.
    Seed(Arc<str>),
    /// A node that answered a lookup: its node id and IP address.
    Lookup(NodeId, IpAddr),
    /// The node itself, in a record that it signed and sent from the IP address in the record: its
    /// node id and IP address.
    Record(NodeId, IpAddr),
    /// The node itself, as an inbound peer that reports its listening port.
    Inbound,
}

impl Source {
    /// Whether the node is known to be at that IP address.
    pub(super) fn is_there(&self) -> bool {
        matches!(self, Self::Record(..) | Self::Inbound)
    }

    /// The source whose limit an address at `ip` with the expected `node` counts against. Sources
    /// in one network group count as one, because an attacker with a /16 has any number of peers
    /// there. In private networks each node is its own source.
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
