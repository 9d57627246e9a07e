//! Sends the ids of items: at once, late, or a second time.
//!
//! Late announcements leave in batches, about two round trips apart. By then, many peers have announced the same items, and are left
//! out. An item is announced again if an outbox has dropped it, or if its payer still waits for a block. That counts as a repair.

use super::Gossip;
use crate::chain::Hash256;
use crate::proto::ConnectionId;
use crate::proto::context::Context;
use crate::proto::feed::Feed;
use crate::proto::limits::{LATE_ANNOUNCEMENT, PUBLISH_ANNOUNCE, SEEN_IDS};
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::small_map::SmallMap;
use crate::wire::limits::MAX_IDS;
use rand::RngExt;
use std::time::Duration;

/// A list of items for each peer.
#[derive(Default)]
pub(in crate::proto) struct Batches(SmallMap<ConnectionId, Vec<Hash256>>);

impl Batches {
    pub(in crate::proto) fn add(&mut self, id: Hash256, to: &[ConnectionId]) {
        for connection in to {
            self.0.get_or_default(*connection).push(id);
        }
    }

    pub(in crate::proto) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The different lists, each with the peers that get it. They share a message, which is encoded once.
    pub(in crate::proto) fn into_groups(self) -> Vec<(Vec<Hash256>, Vec<ConnectionId>)> {
        let mut groups: Vec<(Vec<Hash256>, Vec<ConnectionId>)> = Vec::new();
        for (connection, ids) in self.0 {
            match groups.binary_search_by(|(other, _)| other.cmp(&ids)) {
                Ok(place) => groups[place].1.push(connection),
                Err(place) => groups.insert(place, (ids, vec![connection])),
            }
        }
        groups
    }
}

impl Gossip {
    /// Announces items to some peers now.
    pub(in crate::proto) fn announce(&self, cx: &mut Context, peers: &mut Peers, ids: &[Hash256], to: &[ConnectionId]) {
        for id in ids {
            cx.report_relayed(*id, to);
        }
        peers.probe(cx, to, 0);
        for part in ids.chunks(MAX_IDS) {
            peers.broadcast(cx, to.to_vec(), self.feed.announcement(part));
        }
    }

    pub(super) fn announce_late(&mut self, cx: &mut Context, peers: &Peers, id: Hash256) {
        if self.late.is_empty() {
            self.set_late_timer(cx, peers);
        }
        self.late.push_back((cx.now, id));
        if self.late.len() > SEEN_IDS {
            self.late.pop_front();
        }
    }

    pub(in crate::proto) fn on_late_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        // An announcement that beats a push causes a needless request.
        let shortest_wait = self.late_interval(cx, peers) / 2;
        let due = self.late.partition_point(|(relayed, _)| cx.now.since(*relayed) >= shortest_wait);

        let mut batches = Batches::default();
        for (_, id) in self.late.drain(..due) {
            let Some(mut holders) = self.inventory.holders(&id) else { continue };
            for (connection, peer) in peers.iter() {
                if self.feed.is_relayed_to(peer) && holders.add(*connection) {
                    batches.add(id, &[*connection]);
                }
            }
        }
        for (ids, to) in batches.into_groups() {
            self.announce(cx, peers, &ids, &to);
        }

        if !self.late.is_empty() {
            self.set_late_timer(cx, peers);
        }
    }

    fn set_late_timer(&self, cx: &mut Context, peers: &Peers) {
        // The time is random, so that often only one end of a link announces an item.
        let interval = self.late_interval(cx, peers);
        let after = cx.rng.random_range(interval * 3 / 4..=interval * 5 / 4);
        cx.set_timer(after, Timer::AnnounceLate(self.feed));
    }

    /// The mean time between two batches of late announcements.
    fn late_interval(&self, cx: &Context, peers: &Peers) -> Duration {
        let two_trips = (peers.typical_round_trip() * 2).clamp(PUBLISH_ANNOUNCE, LATE_ANNOUNCEMENT);
        let interval = two_trips.max(cx.config.push_delay());
        match self.feed {
            // Peers probably limit unrequested messages as this node does. These announcements take a tenth of that.
            Feed::Transactions => interval.max(Duration::from_millis(10_000 / cx.config.limits.message_rate.max(1))),
            Feed::Published => interval,
        }
    }

    /// Queues items that a peer may have missed. [`Self::send_repeats`] announces them.
    pub(in crate::proto) fn repeat(&mut self, to: ConnectionId, ids: &[Hash256]) {
        if ids.is_empty() {
            return;
        }
        let repeats = self.repeats.get_or_default(to);
        repeats.extend(ids);
        let excess = repeats.len().saturating_sub(self.feed.backlog());
        repeats.drain(..excess);
    }

    pub(in crate::proto) fn has_repeats(&self) -> bool {
        !self.repeats.is_empty()
    }

    /// Announces one message's worth of a peer's repeated items, and charges the budget for repairs.
    pub(in crate::proto) fn send_repeats(&mut self, cx: &mut Context, peers: &mut Peers, to: ConnectionId) {
        let Some(repeats) = self.repeats.get_mut(&to) else { return };
        let ids: Vec<_> = repeats.drain(..repeats.len().min(MAX_IDS)).collect();
        if repeats.is_empty() {
            self.repeats.remove(&to);
        }

        peers.charge_repair(to, size_of_val(&ids[..]), cx.now);
        self.announce(cx, peers, &ids, &[to]);
    }
}
