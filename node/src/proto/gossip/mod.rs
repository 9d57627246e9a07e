//! Gossip: the algorithm by which transactions and published messages spread (eager push, lazy
//! announcements, and fetching on demand).
//!
//! It builds on these published algorithms:
//!
//! - Eager and lazy push, with links that move between the two, are from Plumtree (Leitão, Pereira
//!   and Rodrigues, *Epidemic Broadcast Trees*, 2007). As in gossipsub (Vyzovitis and others,
//!   2020), several peers push to each node, instead of one tree.
//! - Receivers rank their pushers by first deliveries, as in Perigee (Mao and others, 2020).
//! - A full uplink sends the item with the fewest copies, like BitTorrent's rarest first (Cohen,
//!   2003). As in BitTorrent, large messages travel in pieces that can be checked one by one.
//! - The uplink's rate is estimated from delivery rates, as in BBR (Cardwell and others, 2016).
//!
//! Each [`Feed`] has one [`Gossip`], which handles only ids and decides who gets what, and when.
//! Its owner checks, keeps and sends the items themselves: `relay` for transactions, and
//! `protocols` for published messages. Blocks don't use this module: `relay` announces them, and
//! `sync` downloads them. The gossip of peer addresses is in `discovery`.
//!
//! An item is pushed in full over the few links that its receivers have chosen. The other peers get
//! its id later, and fetch it if no push has reached them. So a poor choice of pushers costs
//! little. On an [uplink](super::uplink) with a known or measured limit, the copies leave one by
//! one, as there is room.
//!
//! | File | Topic |
//! |---|---|
//! | `routes` | how an item reaches each peer: in which form, and pushed or announced |
//! | `pushers` | chooses the peers that push to this node |
//! | `send_queue` | chooses what a limited uplink sends next |
//! | `deliveries` | what the owner has to send |
//! | `announcements` | sends ids in batches, and again if they may have been lost |
//! | `fetcher` | requests announced items |
//! | `inventory` | recent items, and the peers that have them |

mod announcements;
mod deliveries;
mod fetcher;
mod inventory;
mod pushers;
mod routes;
mod send_queue;

pub(super) use deliveries::{Batches, Deliveries, Item};
pub(super) use inventory::Inventory;
pub(super) use pushers::Arrival;
pub(super) use routes::{Audience, Form, Route};

use super::context::Context;
use super::feed::Feed;
use super::limits::{OFFERED_TRANSACTIONS, PUBLICATIONS, SEEN_IDS};
use super::peers::{Peer, Peers};
use super::{ConnectionId, Time};
use crate::chain::Hash256;
use crate::small_map::SmallMap;
use crate::wire::limits::MAX_PIECES;
use announcements::Late;
use fetcher::Fetcher;
use pushers::Pushers;
use rand::RngExt;
use send_queue::{Receivers, SendQueue};
use std::collections::VecDeque;
use std::time::Duration;

pub(super) struct Gossip {
    feed: Feed,
    pub(super) inventory: Inventory,
    pub(super) pushers: Pushers,
    pub(super) fetcher: Fetcher,
    /// For each stage of late announcements, the queued items in the order of their arrival. A
    /// stage's [timer](super::timers::Timer) is set while its queue isn't empty.
    late: [VecDeque<Late>; 2],
    queue: SendQueue,
    /// The item ids to announce again to each peer, once its budget for repair traffic allows.
    repeats: SmallMap<ConnectionId, VecDeque<Hash256>>,
}

impl Gossip {
    /// Creates the gossip state for `feed`. Items stay in the inventory for `seen_time`.
    pub(super) fn new(feed: Feed, seen_time: Duration, now: Time) -> Self {
        Self {
            feed,
            inventory: Inventory::new(seen_time, now),
            pushers: Pushers::new(feed),
            fetcher: Fetcher::new(feed),
            late: Default::default(),
            queue: SendQueue::default(),
            repeats: SmallMap::new(),
        }
    }

    /// Records that an item has arrived and which peers have it, and stops fetching it. Returns
    /// whether the item is new.
    pub(super) fn note_arrival(
        &mut self,
        id: &Hash256,
        from: Option<ConnectionId>,
        now: Time,
    ) -> bool {
        let (mut holders, is_new) = match self.inventory.holders(id) {
            Some(holders) => (holders, false),
            None => (self.inventory.entry(id, now), true),
        };
        for holder in self.fetcher.remove(id).into_iter().chain(from) {
            holders.add(holder);
        }
        is_new
    }

    /// Passes a new item on to the peers that lack it, each by its `route`. What leaves at once is
    /// added to `deliveries`.
    pub(super) fn spread(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        item: Item,
        route: impl Fn(&Peer) -> Route,
        deliveries: &mut Deliveries,
    ) {
        let mut holders = self.inventory.entry(&item.id, cx.now);
        let mut to = Receivers::new();
        let mut is_late = false;
        for (connection, peer) in peers.iter() {
            let is_receiver = self.feed.is_relayed_to(peer) && item.form.suits(peer);
            if is_receiver && !holders.contains(*connection) {
                match route(peer) {
                    Route::LateId => is_late = true,
                    route => to.push((*connection, route)),
                }
            }
        }
        if item.is_own {
            is_late |= spare_congested(cx, peers, &mut to);
        }

        if cx.uplink.rate().is_some() {
            for (connection, route) in to.extract_if(.., |(to, _)| peers.bypasses_uplink(cx, to)) {
                holders.add(connection);
                deliveries.add(item, connection, route);
            }
            return self.enqueue(cx, peers, item, to, deliveries);
        }

        for (connection, route) in to {
            holders.add(connection);
            deliveries.add(item, connection, route);
        }
        if is_late {
            self.announce_late(cx, peers, item);
        }
    }

    /// Forwards a new item by the same `route` to all peers that lack it, regardless of congestion.
    pub(super) fn flood(
        &mut self,
        peers: &Peers,
        item: Item,
        route: Route,
        now: Time,
        deliveries: &mut Deliveries,
    ) {
        let mut holders = self.inventory.entry(&item.id, now);
        for (connection, peer) in peers.iter() {
            if self.feed.is_relayed_to(peer) && holders.add(*connection) {
                deliveries.add(item, *connection, route);
            }
        }
    }

    /// Handles a request that an outbox dropped, by requesting the items that are still missing
    /// again.
    pub(super) fn on_dropped_request(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
        ids: &[Hash256],
    ) {
        for id in ids {
            let is_missing = self.inventory.holders(id).is_none();
            self.fetcher.on_dropped_request(cx, peers, to, *id, is_missing);
        }
    }

    /// Forgets a closed connection, and lets other peers take over its requests and its pushing.
    pub(super) fn on_closed(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        self.inventory.forget_holder(connection);
        self.repeats.remove(&connection);
        self.fetcher.remove_source(cx, peers, connection);
        self.pushers.invite_best(cx, peers);
    }

    /// Returns the name, current size and limit of each bounded gossip collection.
    pub(super) fn sizes(&self) -> [(&'static str, usize, usize); 6] {
        let [needed, optional] = self.queue.sizes(self.feed);
        let repeats = self.repeats.values().map(VecDeque::len).max().unwrap_or(0);
        [
            ("items in the inventory", self.inventory.len(), SEEN_IDS),
            (
                "items to be announced late",
                self.late.iter().map(VecDeque::len).max().unwrap_or(0),
                SEEN_IDS,
            ),
            ("items to be announced again to one peer", repeats, self.feed.backlog()),
            ("items offered by one peer", self.fetcher.most_offers(), self.feed.backlog()),
            needed,
            optional,
        ]
    }
}

/// Removes congested peers from the receivers of an item that originates here, and returns whether
/// there were any.
///
/// If they got its id now, they would all fetch it from this node, whose uplink may be the cause of
/// the congestion. If all are congested, one stays so that the item still leaves.
fn spare_congested(cx: &mut Context, peers: &Peers, to: &mut Receivers) -> bool {
    let now = cx.now;
    let is_congested = |connection: &ConnectionId| {
        peers.get(connection).is_some_and(|peer| peer.is_congested(now))
    };
    let congested = to.iter().filter(|(connection, _)| is_congested(connection)).count();
    if congested == 0 {
        return false;
    }

    if congested == to.len() {
        let (connection, _) = to[cx.rng.random_range(0..to.len())];
        *to = vec![(connection, Route::InFull)];
    } else {
        to.retain(|(connection, _)| !is_congested(connection));
    }
    true
}

impl Feed {
    /// Returns how many item ids may be queued for one peer. Older published messages are no longer
    /// cached, and mempool polls recover older transactions.
    fn backlog(self) -> usize {
        match self {
            Self::Transactions => OFFERED_TRANSACTIONS,
            Self::Published => PUBLICATIONS * MAX_PIECES,
        }
    }
}
