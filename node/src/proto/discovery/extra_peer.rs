//! Finds the other part of a network after a partition.
//!
//! During a partition, each part fills its outbound slots from its own side, and then has no reason
//! to dial. So every other feeler goes to any known address. If it finds a sign of a partition, the
//! node dials that address as an *extra peer*, beyond its slots. There are two signs:
//!
//! - The peer's tip is unknown. It then earns a slot by proving more work.
//! - The peer was unreachable, and is back. It earns a slot at once, because the first new link
//!   levels the chains, and one link isn't enough.
//!
//! An attacker can fake both signs. So all extra peers compete for the same slot, and the others
//! never change hands in this way. A network without faults keeps its links.

use super::Discovery;
use super::address_book::{AddressBook, AddressFilter};
use crate::chain::Ledger;
use crate::proto::context::Context;
use crate::proto::limits::{
    CLAIM_TIMEOUT, EXTRA_PEER_TRIAL, MAINTENANCE, RECENT_BLOCK_TIMES, STALLED_BLOCK_TIMES,
    STEADY_LAG,
};
use crate::proto::peer_data::Credibility;
use crate::proto::peers::{Peer, Peers};
use crate::proto::scope::group;
use crate::proto::timers::Timer;
use crate::proto::{Config, ConnectionId, DisconnectReason, Time};
use crate::wire::Hello;
use std::net::SocketAddr;
use std::time::Duration;

#[derive(Default)]
pub(super) struct ExtraPeer {
    /// Whether the next feeler (probe connection) looks for a peer beyond a network partition.
    /// Every other one does.
    has_turn: bool,
    trial: Option<Trial>,
    /// The connection in the one outbound slot that peers from beyond a partition compete for, once
    /// one has taken it.
    contested: Option<ConnectionId>,
    /// When a peer that was dialed to heal a network partition last took over an outbound slot.
    /// Addresses that were unreachable before then belong to a partition that has healed.
    swapped_at: Time,
}

/// A peer that was dialed beyond the outbound slots to heal a network partition, and has yet to
/// earn a slot.
#[derive(Clone, Copy)]
struct Trial {
    address: SocketAddr,
    since: Time,
    sign: PartitionSign,
}

#[derive(Clone, Copy)]
enum PartitionSign {
    /// The peer has a chain tip that this node doesn't know. Holds the total work of the node's own
    /// chain at that time.
    UnknownTip(u128),
    /// The peer was unreachable, and is back.
    Return,
}

impl Trial {
    fn is_passed_by(self, peer: &Peer, ledger: &Ledger) -> bool {
        let proven = peer.sync.best_known.and_then(|best| ledger.work(&best));
        match self.sign {
            PartitionSign::UnknownTip(work) => {
                peer.sync.credibility == Credibility::Proved && proven > Some(work)
            }
            PartitionSign::Return => true,
        }
    }
}

impl ExtraPeer {
    pub(super) fn is_at(&self, address: SocketAddr) -> bool {
        self.trial.is_some_and(|trial| trial.address == address)
    }

    /// Returns an address for the next feeler (probe connection) that may lie beyond a network
    /// partition. Only every other feeler looks for one.
    pub(super) fn choose(
        &mut self,
        cx: &Context,
        peers: &Peers,
        book: &mut AddressBook,
        wanted: AddressFilter<'_>,
    ) -> Option<SocketAddr> {
        let has_turn = self.has_turn;
        self.has_turn = !has_turn;
        if !has_turn || self.trial.is_some() || !chooses_peers(&cx.config) {
            return None;
        }
        book.choose_extra(cx.now, self.swapped_at, &|address, id| {
            wanted(address, id) && self.keeps_groups(peers, address)
        })
    }

    /// Designates a new outbound peer as the holder of the one slot that peers from beyond a
    /// network partition compete for, if that slot is vacant. Otherwise an attacker could vacate
    /// the slot and then compete for another one.
    pub(super) fn on_outbound_peer(&mut self, peers: &Peers, connection: ConnectionId) {
        let is_vacant =
            self.contested.is_some_and(|holder| !peers.get(&holder).is_some_and(is_replaceable));
        if is_vacant && peers.get(&connection).is_some_and(|peer| !self.is_at(peer.address)) {
            self.contested = Some(connection);
        }
    }

    /// Returns the outbound peer that a peer from beyond a network partition would replace: the
    /// holder of the one slot that such peers compete for, or the newest outbound peer if there is
    /// no holder yet.
    fn incumbent<'a>(&self, peers: &'a Peers) -> Option<(ConnectionId, &'a Peer)> {
        let replaceable =
            peers.ready().filter(|(_, peer)| is_replaceable(peer) && !self.is_at(peer.address));
        let (connection, peer) = replaceable.max_by_key(|(connection, peer)| {
            (Some(**connection) == self.contested, peer.times.ready)
        })?;
        Some((*connection, peer))
    }

    /// Returns whether the outbound peers would still cover as many network groups if this address
    /// took the slot of the peer that is next to be replaced.
    fn keeps_groups(&self, peers: &Peers, address: SocketAddr) -> bool {
        !shares_group(peers, address)
            || self
                .incumbent(peers)
                .is_some_and(|(_, peer)| group(peer.address.ip()) == group(address.ip()))
    }
}

impl Discovery {
    /// Checks the `Hello` from a feeler (probe connection) for signs of a network partition: an
    /// unknown tip, or a node that was unreachable and is back. If there is such a sign, the node
    /// is dialed as an extra peer, beyond the outbound slots, once the feeler has ended.
    pub(super) fn consider_extra_peer(
        &mut self,
        cx: &Context,
        peers: &Peers,
        ledger: &Ledger,
        address: SocketAddr,
        hello: &Hello,
    ) {
        let extra = &mut self.extra;
        if extra.trial.is_some()
            || !chooses_peers(&cx.config)
            || !extra.keeps_groups(peers, address)
        {
            return;
        }

        let sign = if self.book.was_unreachable(&address, extra.swapped_at)
            && extra.incumbent(peers).is_some()
        {
            PartitionSign::Return
        } else if has_other_chain(cx, ledger, hello) {
            PartitionSign::UnknownTip(ledger.tip().work)
        } else {
            return;
        };
        extra.trial = Some(Trial { address, since: cx.now, sign });
    }

    /// Evaluates the extra peer, which was dialed beyond the outbound slots to heal a network
    /// partition: gives it an outbound slot, disconnects it, or keeps waiting.
    pub(crate) fn judge_extra_peer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
    ) {
        let Some(trial) = self.extra.trial else { return };
        cx.set_timer(MAINTENANCE, Timer::Maintenance);

        let found = peers
            .ready()
            .find(|(_, peer)| peer.takes_outbound_slot() && peer.address == trial.address);
        let Some((&connection, peer)) = found else {
            // The trial goes on only while the dial or the handshake is pending.
            if !self.book.is_busy(&trial.address) {
                self.extra.trial = None;
            }
            return;
        };

        // If a slot has become free, the peer stays without replacing another.
        let has_free_slot = self.taken_slots(cx, peers) <= cx.config.max_outbound;
        if has_free_slot && !shares_group(peers, trial.address) {
            self.extra.trial = None;
            return;
        }

        // A peer that has passed replaces the incumbent, unless that is still delivering blocks.
        let has_passed = trial.is_passed_by(peer, ledger);
        if has_passed
            && let Some((replaced, incumbent)) = self.extra.incumbent(peers)
            && !has_sent_recent_block(incumbent, ledger, cx.now)
        {
            self.extra = ExtraPeer {
                contested: Some(connection),
                swapped_at: cx.now,
                ..ExtraPeer::default()
            };
            peers.disconnect(cx, replaced, DisconnectReason::Evicted);
            return;
        }

        let is_promising = has_passed || peer.sync.headers_request.is_some();
        let patience = if is_promising { CLAIM_TIMEOUT } else { EXTRA_PEER_TRIAL };
        if cx.now.since(trial.since) >= patience {
            self.extra.trial = None;
            peers.disconnect(cx, connection, DisconnectReason::Evicted);
        }
    }
}

/// Returns whether a peer's `Hello` suggests that it is on another branch of the chain. While the
/// chain grows, an unknown tip near the node's own is usually just a block that is still spreading.
fn has_other_chain(cx: &Context, ledger: &Ledger, hello: &Hello) -> bool {
    let tip = ledger.tip();
    let stall = ledger.spec().block_time_ms.saturating_mul(STALLED_BLOCK_TIMES.into());
    let may_be_news = hello.height.abs_diff(tip.height) <= STEADY_LAG
        && cx.clock().saturating_sub(tip.time) < stall;
    ledger.header(&hello.tip).is_none() && !may_be_news
}

fn chooses_peers(config: &Config) -> bool {
    config.discovery.learns()
        && config.neighbors.is_none()
        && !config.dials_only_given
        && config.max_outbound > 0
}

/// Returns whether an outbound peer may be evicted for another. A peer stays if the user gave it,
/// or if it took hole punching to reach it.
fn is_replaceable(peer: &Peer) -> bool {
    peer.takes_outbound_slot() && peer.given.is_none() && peer.listens.is_some()
}

/// Returns whether another outbound peer is in the same network group as an address.
fn shares_group(peers: &Peers, address: SocketAddr) -> bool {
    let Some(own) = group(address.ip()) else { return false };
    peers.values().any(|peer| {
        peer.takes_outbound_slot()
            && peer.address != address
            && group(peer.address.ip()) == Some(own)
    })
}

fn has_sent_recent_block(peer: &Peer, ledger: &Ledger, now: Time) -> bool {
    let recent =
        Duration::from_millis(ledger.spec().block_time_ms.saturating_mul(RECENT_BLOCK_TIMES));
    peer.times.block.is_some_and(|at| now.since(at) < recent)
}
