//! Gossip: how transactions and published messages spread. Each [`Feed`] has one [`Gossip`], which handles only ids. Its owner checks,
//! keeps and sends the items.
//!
//! An item is pushed in full over the few links that its receivers have chosen. The other peers get its id about two round trips later,
//! and fetch it if no push has reached them. So a poor choice of pushers costs little.
//!
//! | File | Topic |
//! |---|---|
//! | `routes` | how an item reaches each peer: in full, by its id, or by a late announcement |
//! | `pushers` | chooses the peers that push to this node |
//! | `announcements` | sends ids in batches, and again if they may have been lost |
//! | `fetcher` | requests announced items |
//! | `inventory` | recent items, and the peers that have them |

mod announcements;
mod fetcher;
mod inventory;
mod pushers;
mod routes;

pub(super) use announcements::Batches;
pub(super) use pushers::Arrival;
pub(super) use routes::{Audience, Route};

use super::context::Context;
use super::feed::Feed;
use super::limits::{OFFERED_TRANSACTIONS, PUBLICATIONS, SEEN_IDS};
use super::peers::{Peer, Peers};
use super::{ConnectionId, Time};
use crate::chain::Hash256;
use crate::small_map::SmallMap;
use fetcher::Fetcher;
use inventory::Inventory;
use pushers::Pushers;
use std::collections::VecDeque;
use std::time::Duration;

pub(super) struct Gossip {
    feed: Feed,
    pub(super) inventory: Inventory,
    pub(super) pushers: Pushers,
    pub(super) fetcher: Fetcher,
    /// Items that are announced late, and since when. [`Timer::AnnounceLate`](super::timers::Timer) is set while there are any.
    late: VecDeque<(Time, Hash256)>,
    /// The items to announce again to each peer, once the budget for repairs allows it.
    repeats: SmallMap<ConnectionId, VecDeque<Hash256>>,
}

/// The peers that get a new item now.
#[derive(Default)]
pub(super) struct Receivers {
    pub(super) in_full: Vec<ConnectionId>,
    pub(super) by_id: Vec<ConnectionId>,
}

impl Gossip {
    /// `seen_time` is how long items stay in the inventory.
    pub(super) fn new(feed: Feed, seen_time: Duration, now: Time) -> Self {
        Self {
            feed,
            inventory: Inventory::new(seen_time, now),
            pushers: Pushers::new(feed),
            fetcher: Fetcher::new(feed),
            late: VecDeque::new(),
            repeats: SmallMap::new(),
        }
    }

    /// The node has an item now, so it stops fetching it. Returns whether the item is new.
    pub(super) fn note_arrival(&mut self, id: &Hash256, from: Option<ConnectionId>, now: Time) -> bool {
        let (mut holders, is_new) = match self.inventory.holders(id) {
            Some(holders) => (holders, false),
            None => (self.inventory.entry(id, now), true),
        };
        for holder in self.fetcher.remove(id).into_iter().chain(from) {
            holders.add(holder);
        }
        is_new
    }

    /// Sorts the peers that lack an item by their `route`, and schedules its late announcement. The caller sends the rest.
    pub(super) fn spread(&mut self, cx: &mut Context, peers: &Peers, id: &Hash256, route: impl Fn(&Peer) -> Route) -> Receivers {
        let mut holders = self.inventory.entry(id, cx.now);
        let mut receivers = Receivers::default();
        let mut is_late = false;
        for (connection, peer) in peers.iter().filter(|(_, peer)| self.feed.is_relayed_to(peer)) {
            match route(peer) {
                Route::InFull if holders.add(*connection) => receivers.in_full.push(*connection),
                Route::Id if holders.add(*connection) => receivers.by_id.push(*connection),
                Route::InFull | Route::Id => {}
                Route::LateId => is_late |= !holders.contains(*connection),
            }
        }

        if is_late {
            self.announce_late(cx, peers, *id);
        }
        receivers
    }

    /// An outbox has dropped a request. The items that are still missing are requested again.
    pub(super) fn on_dropped_request(&mut self, cx: &mut Context, peers: &mut Peers, to: ConnectionId, ids: &[Hash256]) {
        for id in ids {
            let is_missing = self.inventory.holders(id).is_none();
            self.fetcher.on_dropped_request(cx, peers, to, *id, is_missing);
        }
    }

    /// A connection was closed. Other peers take over its requests and its pushes.
    pub(super) fn on_closed(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) {
        self.inventory.forget_holder(connection);
        self.repeats.remove(&connection);
        self.fetcher.remove_source(cx, peers, connection);
        self.pushers.invite_best(cx, peers);
    }

    /// Sizes against their limits: name, size, limit.
    pub(super) fn sizes(&self) -> [(&'static str, usize, usize); 4] {
        let repeats = self.repeats.values().map(VecDeque::len).max().unwrap_or(0);
        [
            ("items in the inventory", self.inventory.len(), SEEN_IDS),
            ("items to be announced late", self.late.len(), SEEN_IDS),
            ("items to be announced again to one peer", repeats, self.feed.backlog()),
            ("items offered by one peer", self.fetcher.most_offers(), self.feed.backlog()),
        ]
    }
}

impl Feed {
    /// How many ids may wait for one peer. Older published messages are no longer kept, and polls bring back older transactions.
    fn backlog(self) -> usize {
        match self {
            Self::Transactions => OFFERED_TRANSACTIONS,
            Self::Published => PUBLICATIONS,
        }
    }
}
