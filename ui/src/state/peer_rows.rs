//! The rows of a node's table of peers: those that are connected, those that are missing, and its
//! other bans.

use rumormill_scenario::state::model::{
    Absence, AbsentPeer, Ban, NodeSnapshot, Peer, PeerTrouble, Snapshot,
};
use std::collections::BTreeSet;
use std::time::Duration;

/// How long a lost peer counts as trouble.
const RECENTLY_LOST: Duration = Duration::from_secs(10 * 60);

#[derive(Clone, Copy)]
pub(crate) enum PeerRow<'a> {
    Connected(&'a Peer),
    Absent(&'a AbsentPeer),
    /// A row for a banned IP address, or for a banned peer that isn't listed otherwise.
    Banned(&'a Ban),
}

/// The status of a peer in a node's peer table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PeerStanding {
    Fine,
    Troubled(PeerTrouble),
    Banned,
    /// The peer's connection broke a short while ago.
    Lost,
    Left,
    /// The node is dialing the peer, or has failed to reach it.
    Unreached,
}

impl PeerStanding {
    pub(crate) const fn is_trouble(self) -> bool {
        matches!(self, Self::Troubled(_) | Self::Banned | Self::Lost)
    }
}

impl<'a> PeerRow<'a> {
    /// Returns all rows of a node's peer table. Connected nodes of the cluster are sorted by
    /// number, and other peers by the age of their connections.
    pub(crate) fn all(node: &'a NodeSnapshot) -> Vec<Self> {
        let mut peers: Vec<&Peer> = node.peers.iter().collect();
        peers.sort_by_key(|peer| (peer.node.unwrap_or(u32::MAX), peer.connection));
        let mut rows: Vec<Self> = peers.into_iter().map(Self::Connected).collect();
        rows.extend(node.absent_peers.iter().map(|peer| Self::Absent(peer)));
        rows.extend(node.bans.iter().map(Self::Banned));

        // Keep only the first row for each peer. It can have two connections for a moment, if both
        // ends have dialed.
        let mut keys = BTreeSet::new();
        rows.retain(|row| keys.insert(row.key()));
        rows
    }

    /// Returns the key that identifies the peer even if it leaves and returns: its id, or its
    /// address if that is unknown.
    pub(crate) fn key(self) -> &'a str {
        match self {
            Self::Connected(peer) => &peer.id,
            Self::Absent(peer) => peer.id.as_ref().unwrap_or(&peer.address),
            Self::Banned(ban) => &ban.id,
        }
    }

    pub(crate) fn name(self) -> &'a str {
        match self {
            Self::Connected(peer) => &peer.name,
            Self::Absent(peer) => &peer.name,
            Self::Banned(ban) => &ban.name,
        }
    }

    pub(crate) fn address(self) -> Option<&'a str> {
        match self {
            Self::Connected(peer) => Some(&peer.address),
            Self::Absent(peer) => Some(&peer.address),
            Self::Banned(_) => None,
        }
    }

    pub(crate) const fn connected(self) -> Option<&'a Peer> {
        if let Self::Connected(peer) = self { Some(peer) } else { None }
    }

    /// Returns the peer's current state, or its state when it left.
    pub(crate) fn last_seen(self) -> Option<&'a Peer> {
        match self {
            Self::Connected(peer) => Some(peer),
            Self::Absent(peer) => peer.last_seen.as_deref(),
            Self::Banned(_) => None,
        }
    }

    pub(crate) fn ban(self, node: &'a NodeSnapshot) -> Option<&'a Ban> {
        match self {
            Self::Connected(_) => None,
            Self::Absent(_) => node.bans.iter().find(|ban| ban.id == self.key()),
            Self::Banned(ban) => Some(ban),
        }
    }

    pub(crate) fn standing(self, snapshot: &Snapshot, node: &'a NodeSnapshot) -> PeerStanding {
        match self {
            Self::Connected(peer) => {
                snapshot.peer_trouble(node, peer).map_or(PeerStanding::Fine, PeerStanding::Troubled)
            }
            Self::Absent(peer) if self.ban(node).is_none() => {
                let is_recent = snapshot.clock.elapsed.saturating_sub(peer.since) < RECENTLY_LOST;
                match peer.absence {
                    Absence::Left(_) if peer.was_lost && is_recent => PeerStanding::Lost,
                    Absence::Left(_) => PeerStanding::Left,
                    Absence::Dialing | Absence::Refused(_) => PeerStanding::Unreached,
                }
            }
            Self::Absent(_) | Self::Banned(_) => PeerStanding::Banned,
        }
    }
}
