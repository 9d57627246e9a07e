//! The dials that have no result yet, each with its purpose.
//!
//! A driver names only the address in its result. If an address is dialed for several purposes at
//! once, each takes one result, in the order of [`DialPurpose`].

use super::ConnectionId;
use crate::chain::NodeId;
use std::net::SocketAddr;

/// Why an address is dialed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DialPurpose {
    /// A dial to send one query of a Kademlia lookup.
    Query,
    /// A dial-back that tests whether the peer on the given connection is reachable.
    Check(ConnectionId),
    /// A dial for the hole punching attempt with the given number.
    Punch(u64),
    /// A dial for a permanent connection to a node behind the same router, which the peer on `via`
    /// has introduced.
    Local { node: NodeId, via: ConnectionId },
    /// A dial that only tests whether an address in the address book answers.
    Feeler,
    /// A dial for a permanent connection to an address in the address book.
    Peer,
}

#[derive(Default)]
pub(super) struct Dials {
    pending: Vec<(SocketAddr, DialPurpose)>,
    /// The number of outbound slots reserved in advance for dials that don't come from the address
    /// book.
    pub(super) reserved_slots: usize,
}

impl Dials {
    pub(super) fn begin(&mut self, address: SocketAddr, purpose: DialPurpose) {
        self.pending.push((address, purpose));
    }

    /// Removes a pending dial of `address`, and returns its purpose. An unknown dial, which a
    /// wrapper around the state machine began, counts as a dial for a peer.
    pub(super) fn end(&mut self, address: SocketAddr) -> DialPurpose {
        let same = self.pending.iter().enumerate().filter(|(_, (dialed, _))| *dialed == address);
        let first = same.min_by_key(|(_, (_, purpose))| *purpose).map(|(index, _)| index);
        first.map_or(DialPurpose::Peer, |index| self.pending.swap_remove(index).1)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (SocketAddr, DialPurpose)> + '_ {
        self.pending.iter().copied()
    }

    /// Returns the addresses that are being dialed back to check whether peers are reachable.
    pub(super) fn checks(&self) -> impl Iterator<Item = SocketAddr> + '_ {
        self.iter()
            .filter(|(_, purpose)| matches!(purpose, DialPurpose::Check(_)))
            .map(|(address, _)| address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_dial_of_an_address_takes_one_result() {
        let (address, other) = (([10, 0, 0, 1], 80).into(), ([10, 0, 0, 2], 80).into());
        let mut dials = Dials::default();
        dials.begin(address, DialPurpose::Feeler);
        dials.begin(other, DialPurpose::Query);
        dials.begin(address, DialPurpose::Punch(7));
        assert_eq!(
            [address; 3].map(|address| dials.end(address)),
            [DialPurpose::Punch(7), DialPurpose::Feeler, DialPurpose::Peer]
        );
        assert_eq!(dials.end(other), DialPurpose::Query);
    }
}
