//! Chooses the peers that push transactions and published messages to this node (eager push, as
//! opposed to lazy announcements).
//!
//! A node gets new items in full from the [`FULL_LINKS`] peers that are most often the first to
//! deliver them. These links carry nearly all shortest paths, wherever an item starts. The other
//! peers announce the ids a little later, in case something was lost.
//!
//! The receiver chooses, so the two directions of a link are independent:
//!
//! - It estimates each peer's *share* of first deliveries, and deducts a handicap for its
//!   round-trip time.
//! - It invites the best peers to push. It declines any other, but only once that sends a
//!   duplicate.
//! - An item that had to be fetched counts several times, because its sender may be the only link
//!   to a part of the network.
//! - If that is rare, shares forget it too soon. So the sender of a lone fetched item becomes the
//!   *bridge*, which pushes for a while whatever its share.
//! - A peer that doesn't push can't prove itself, so its share drifts toward [`ASSUMED_SHARE`]. It
//!   therefore gets a turn whenever a chosen peer does worse than that.

use crate::proto::context::Context;
use crate::proto::feed::Feed;
use crate::proto::limits::FULL_LINKS;
use crate::proto::peer_data::{Asked, PushLink};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Time};
use crate::util::id_prefix;
use std::time::Duration;

/// The number of peers that push published messages to a node with a limited uplink. Its peers
/// probably have such uplinks too, so it's less certain whose copy leaves first, and the spare ones
/// leave only when there is room.
const MOST_LINKS: usize = FULL_LINKS + 1;

/// The minimum number of new items in a scoring round, after which each peer's share of first
/// deliveries is updated.
const ROUND_ITEMS: u64 = 24;
/// The minimum duration of a scoring round, so that an invitation to push takes effect before the
/// peer is judged.
const ROUND_TIME: Duration = Duration::from_secs(1);

/// The number of new items after which the peers are ranked again for the next duplicate.
const RANKING_ITEMS: u64 = 8;

/// The fixed-point value of a 100% share of first deliveries, for a peer that is always first.
const WHOLE_SHARE: u64 = 1_000_000;
/// The share of first deliveries assumed for an untried peer. A lower value makes a poor choice of
/// pushing peers last, and a higher one makes good peers keep losing their places to untried ones.
const ASSUMED_SHARE: u64 = WHOLE_SHARE / 5;
/// The ranking penalty for a peer with a typical round-trip time. Near peers are likely to deliver
/// first, so they are tried before the others.
const DISTANCE_SHARE: u64 = WHOLE_SHARE / 4;
/// How many first deliveries an item counts as, when ranking pushing peers, if it had to be fetched
/// because no peer pushed it.
const FETCHED_WEIGHT: u64 = 4;
/// The floor on the typical round-trip time when ranking peers. Differences between shorter round
/// trips are mostly noise.
const SHORT_TRIP: Duration = Duration::from_millis(20);
/// Roughly how many scoring rounds a peer's share of first deliveries is remembered after it has
/// stopped pushing.
const MEMORY_ROUNDS: u64 = 32;

/// The number of scoring rounds for which a peer is the bridge at first. It doubles whenever the
/// same peer is needed again.
const BRIDGE_ROUNDS: u64 = 8;
const LONGEST_BRIDGE_ROUNDS: u64 = 256;

/// The number of duplicates in a scoring round after which a peer is asked again to stop pushing.
/// The first message to that effect may have crossed a request in flight, which counts as an
/// invitation to push.
const REMINDER_DUPLICATES: u64 = ROUND_ITEMS / 2;

/// How a new item has come from a peer.
#[derive(Clone, Copy)]
pub(in crate::proto) enum Arrival {
    /// The item originated at the peer, which pushes its own items to everyone.
    Own,
    Pushed,
    /// The item had to be requested, because no peer pushed it.
    Fetched,
}

impl Arrival {
    pub(in crate::proto) fn new(was_requested: bool, is_its_own: bool) -> Self {
        if was_requested {
            Self::Fetched
        } else if is_its_own {
            Self::Own
        } else {
            Self::Pushed
        }
    }

    /// Returns how many first deliveries an item that arrived this way counts as.
    fn weight(self) -> u64 {
        match self {
            Self::Own => 0,
            Self::Pushed => 1,
            Self::Fetched => FETCHED_WEIGHT,
        }
    }
}

impl Feed {
    /// Returns whether this node can count on `peer` to push it the feed's items in full.
    fn is_expected_from(self, peer: &Peer) -> bool {
        match self.link(peer).asked {
            Asked::ToPush => true,
            Asked::ToAnnounce => false,
            // At first a peer pushes transactions to everyone, but published messages only to its
            // `mesh`.
            Asked::Nothing => self == Self::Transactions,
        }
    }
}

/// The peer that has last sent an item which no pusher had, after many that they did have.
#[derive(Clone, Copy)]
struct Bridge {
    connection: ConnectionId,
    rounds: u64,
    rounds_left: u64,
}

/// Chooses the peers that push one feed to this node.
pub(in crate::proto) struct Pushers {
    feed: Feed,
    /// When the current scoring round began. `None` until an item arrives, so that an unused feed
    /// causes no traffic.
    round_start: Option<Time>,
    /// The number of new items in the current scoring round.
    items: u64,
    /// Whether at most one peer delivered anything new in the last round. One standby pusher is
    /// then enough.
    has_one_source: bool,
    /// The number of new items since the last one that had to be fetched.
    pushed_in_a_row: u64,
    bridge: Option<Bridge>,
    /// The best peers as of a recent duplicate.
    ranking: [Option<ConnectionId>; MOST_LINKS],
}

impl Pushers {
    pub(super) fn new(feed: Feed) -> Self {
        Self {
            feed,
            round_start: None,
            items: 0,
            has_one_source: false,
            pushed_in_a_row: 0,
            bridge: None,
            ranking: [None; MOST_LINKS],
        }
    }

    /// Credits a peer for being the first to deliver an item, and chooses the pushing peers again
    /// when a round ends.
    pub(in crate::proto) fn on_first(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
        arrival: Arrival,
    ) {
        self.items += 1;
        if self.items.is_multiple_of(RANKING_ITEMS) {
            self.ranking = [None; MOST_LINKS];
        }
        if let Some(peer) = peers.get_mut(&from) {
            self.feed.link_mut(peer).firsts += arrival.weight();
        }

        self.pushed_in_a_row += 1;
        if matches!(arrival, Arrival::Fetched)
            && std::mem::take(&mut self.pushed_in_a_row) > ROUND_ITEMS
        {
            self.choose_bridge(from);
            self.invite_best(cx, peers);
        }

        if let Some(start) = self.round_start {
            if self.items < ROUND_ITEMS || cx.now.since(start) < ROUND_TIME {
                return;
            }
            self.end_round(peers);
        }
        self.round_start = Some(cx.now);
        self.invite_best(cx, peers);
    }

    fn choose_bridge(&mut self, connection: ConnectionId) {
        let rounds = match self.bridge {
            Some(last) if last.connection == connection => {
                (last.rounds * 2).min(LONGEST_BRIDGE_ROUNDS)
            }
            _ => BRIDGE_ROUNDS,
        };
        self.bridge = Some(Bridge { connection, rounds, rounds_left: rounds });
    }

    /// Handles a duplicate item from a peer, asking it to stop pushing unless it is among the best.
    pub(in crate::proto) fn on_duplicate(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
    ) {
        let Some(peer) = peers.get_mut(&from) else { return };
        let link = self.feed.link_mut(peer);
        // A peer that was already declined is judged again only once in a round, after several
        // duplicates.
        if link.asked == Asked::ToAnnounce {
            link.unwanted += 1;
            if link.unwanted != REMINDER_DUPLICATES {
                return;
            }
            link.asked = Asked::Nothing;
        }

        // Most duplicates come from the chosen peers, and ranking them each time would be costly.
        if self.ranking.contains(&Some(from)) {
            return;
        }
        self.ranking = self.best(cx, peers);
        if !self.ranking.contains(&Some(from)) {
            self.decline(cx, peers, from);
            self.invite_best(cx, peers);
        }
    }

    /// Asks a peer to stop pushing while the node has no use for its items. The next item that the
    /// node accepts invites the best peers to push again.
    pub(in crate::proto) fn suspend(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
    ) {
        self.round_start = None;
        self.decline(cx, peers, from);
    }

    /// Invites the best-ranked peers to push, unless they already do. This also replaces a peer
    /// whose connection has closed.
    pub(super) fn invite_best(&self, cx: &mut Context, peers: &mut Peers) {
        if self.round_start.is_none() || cx.stopping {
            return;
        }
        for connection in self.best(cx, peers).into_iter().flatten() {
            if let Some(peer) = peers.get_mut(&connection)
                && !self.feed.is_expected_from(peer)
            {
                self.feed.link_mut(peer).asked = Asked::ToPush;
                peers.send_routine(cx, connection, self.feed.invitation());
            }
        }
    }

    /// Asks a peer to announce its items instead of pushing them.
    pub(in crate::proto) fn decline(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let Some(peer) = peers.get_mut(&connection) else { return };
        if self.feed.is_pushed_by(peer) && self.feed.link(peer).asked != Asked::ToAnnounce {
            self.feed.link_mut(peer).asked = Asked::ToAnnounce;
            peers.send(cx, connection, self.feed.refusal());
        }
    }

    /// Returns the best-ranked peers, which should push to this node. This runs often, so it
    /// doesn't allocate.
    fn best(&self, cx: &Context, peers: &Peers) -> [Option<ConnectionId>; MOST_LINKS] {
        let typical_trip = peers.typical_round_trip();
        let mut best = [None; MOST_LINKS];
        for (connection, peer) in peers.iter().filter(|(_, peer)| self.feed.is_pushed_by(peer)) {
            // Insert the peer into the sorted list. Each peer that it displaces moves down one
            // place.
            let is_bridge = self
                .bridge
                .is_some_and(|bridge| bridge.connection == *connection && bridge.rounds_left > 0);
            let mut candidate = Some(((is_bridge, self.rank(cx, peer, typical_trip)), *connection));
            for place in &mut best {
                if candidate > *place {
                    std::mem::swap(place, &mut candidate);
                }
            }
        }
        best[self.places(cx)..].fill(None);
        best.map(|place| place.map(|(_, connection)| connection))
    }

    /// Returns how many peers should push to this node.
    fn places(&self, cx: &Context) -> usize {
        if self.has_one_source {
            FULL_LINKS - 1
        } else if self.feed == Feed::Published && cx.uplink.rate().is_some() {
            MOST_LINKS
        } else {
            FULL_LINKS
        }
    }

    /// Returns a peer's score as a pusher, with a tiebreaker. Greater is better.
    fn rank(&self, cx: &Context, peer: &Peer, typical_trip: Duration) -> (i64, u64) {
        let link = self.feed.link(peer);
        let share = link.share.unwrap_or(ASSUMED_SHARE) + self.share_of_round(link);

        let trip = peer.path.round_trip.unwrap_or(typical_trip).min(typical_trip * 3 / 2);
        let handicap = DISTANCE_SHARE * trip.as_millis() as u64
            / typical_trip.max(SHORT_TRIP).as_millis() as u64;

        // Each node breaks ties differently, or a few peers would have to push to everyone.
        let lot = id_prefix(&peer.id.0).wrapping_mul(id_prefix(&cx.id.0) | 1);
        (share as i64 - handicap as i64, lot)
    }

    /// Returns a peer's share of the first deliveries in the current round so far.
    fn share_of_round(&self, link: &PushLink) -> u64 {
        link.firsts * WHOLE_SHARE / self.items.max(ROUND_ITEMS)
    }

    /// Updates every peer's share of first deliveries with the scoring round that has ended. The
    /// share of a peer that wasn't pushing drifts toward [`ASSUMED_SHARE`] instead.
    fn end_round(&mut self, peers: &mut Peers) {
        self.has_one_source =
            peers.values().filter(|peer| self.feed.link(peer).firsts > 0).count() <= 1;

        for (_, peer) in peers.iter_mut() {
            let was_pushing = self.feed.is_expected_from(peer);
            let link = self.feed.link_mut(peer);
            let share = link.share.unwrap_or(ASSUMED_SHARE);

            link.share = Some(if was_pushing || link.firsts > 0 {
                share.midpoint(self.share_of_round(link))
            } else {
                (share * (MEMORY_ROUNDS - 1) + ASSUMED_SHARE) / MEMORY_ROUNDS
            });
            link.firsts = 0;
            link.unwanted = 0;
        }
        self.items = 0;
        if let Some(bridge) = &mut self.bridge {
            bridge.rounds_left = bridge.rounds_left.saturating_sub(1);
        }
    }
}
