//! Finds the other part of a network that was split.
//!
//! During a split, each part fills its outbound slots from its own side, and then has no reason to
//! dial. So every other feeler goes to any known address. If it finds a sign of a split, the node
//! dials that address as an *extra peer*, beyond its slots:
//!
//! | Sign | The extra peer earns a slot |
//! |---|---|
//! | Its tip is unknown | by proving more work |
//! | It was unreachable, and is back | at once, because the first new link levels the chains, and one link isn't enough |
//!
//! An attacker can fake both signs. So all extra peers compete for the same slot, and the others
//! never change hands in this way. A network without faults keeps its links.

use super::Discovery;
use super::address_book::{AddressBook, Wanted};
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
    /// Whether the next feeler looks for one.
    has_turn: bool,
    trial: Option<Trial>,
    /// The holder of the slot that extra peers compete for, once one has taken it.
    contested: Option<ConnectionId>,
    /// When that last happened. Addresses that were unreachable before then belong to a split that
    /// has healed.
    swapped: Time,
}

#[derive(Clone, Copy)]
struct Trial {
    address: SocketAddr,
    since: Time,
    sign: Sign,
}

#[derive(Clone, Copy)]
enum Sign {
    /// With the work of the node's own chain at that time.
    UnknownTip(u128),
    Return,
}

impl Trial {
    fn is_passed_by(self, peer: &Peer, ledger: &Ledger) -> bool {
        let proven = peer.sync.best_known.and_then(|best| ledger.work(&best));
        match self.sign {
            Sign::UnknownTip(work) => {
                peer.sync.credibility == Credibility::Proved && proven > Some(work)
            }
            Sign::Return => true,
        }
    }
}

impl ExtraPeer {
    pub(super) fn is_at(&self, address: SocketAddr) -> bool {
        self.trial.is_some_and(|trial| trial.address == address)
    }

    /// The address for a feeler, if it's to look for an extra peer.
    pub(super) fn choose(
        &mut self,
        cx: &Context,
        peers: &Peers,
        book: &mut AddressBook,
        wanted: Wanted<'_>,
    ) -> Option<SocketAddr> {
        let has_turn = self.has_turn;
        self.has_turn = !has_turn;
        if !has_turn || self.trial.is_some() || !chooses_peers(&cx.config) {
            return None;
        }
        book.choose_extra(cx.now, self.swapped, &|address, id| {
            wanted(address, id) && self.keeps_groups(peers, address)
        })
    }

    /// Whoever refills the contested slot holds it from then on. Otherwise an attacker could leave
    /// it, and contest another one.
    pub(super) fn on_outbound_peer(&mut self, peers: &Peers, connection: ConnectionId) {
        let is_vacant =
            self.contested.is_some_and(|holder| !peers.get(&holder).is_some_and(is_replaceable));
        if is_vacant && peers.get(&connection).is_some_and(|peer| !self.is_at(peer.address)) {
            self.contested = Some(connection);
        }
    }

    /// The peer that would give way to an extra one. At first, that is the newest.
    fn incumbent<'a>(&self, peers: &'a Peers) -> Option<(ConnectionId, &'a Peer)> {
        let replaceable =
            peers.ready().filter(|(_, peer)| is_replaceable(peer) && !self.is_at(peer.address));
        let (connection, peer) = replaceable.max_by_key(|(connection, peer)| {
            (Some(**connection) == self.contested, peer.times.ready)
        })?;
        Some((*connection, peer))
    }

    /// Whether the outbound peers would be in as many network groups as now, with this address in
    /// the incumbent's place.
    fn keeps_groups(&self, peers: &Peers, address: SocketAddr) -> bool {
        !shares_group(peers, address)
            || self
                .incumbent(peers)
                .is_some_and(|(_, peer)| group(peer.address.ip()) == group(address.ip()))
    }
}

impl Discovery {
    /// A feeler has the Hello of the node at an address. If its tip or its return is a sign of a
    /// split, it's dialed once the feeler has ended.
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

        let sign = if self.book.was_unreachable(&address, extra.swapped)
            && extra.incumbent(peers).is_some()
        {
            Sign::Return
        } else if has_other_chain(cx, ledger, hello) {
            Sign::UnknownTip(ledger.tip().work)
        } else {
            return;
        };
        extra.trial = Some(Trial { address, since: cx.now, sign });
    }

    /// Gives the extra peer a slot or disconnects it, once that is decided.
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
            if !self.book.is_busy(&trial.address) {
                self.extra.trial = None;
            }
            return;
        };

        let has_passed = trial.is_passed_by(peer, ledger);
        let patience = if has_passed || peer.sync.headers_request.is_some() {
            CLAIM_TIMEOUT
        } else {
            EXTRA_PEER_TRIAL
        };
        let incumbent = self
            .extra
            .incumbent(peers)
            .filter(|(_, peer)| !has_sent_recent_block(peer, ledger, cx.now));

        if self.taken_slots(cx, peers) <= cx.config.max_outbound
            && !shares_group(peers, trial.address)
        {
            self.extra.trial = None;
        } else if has_passed && let Some((incumbent, _)) = incumbent {
            self.extra =
                ExtraPeer { contested: Some(connection), swapped: cx.now, ..ExtraPeer::default() };
            peers.disconnect(cx, incumbent, DisconnectReason::Evicted);
        } else if cx.now.since(trial.since) >= patience {
            self.extra.trial = None;
            peers.disconnect(cx, connection, DisconnectReason::Evicted);
        }
    }
}

/// While the chain grows, an unknown tip near the node's own is usually just a block that is still
/// spreading.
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

/// A peer stays if the user has given it, or if it took hole punching to reach it.
fn is_replaceable(peer: &Peer) -> bool {
    peer.takes_outbound_slot() && peer.given.is_none() && peer.listens.is_some()
}

/// Whether another outbound peer is in the network group of an address.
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
