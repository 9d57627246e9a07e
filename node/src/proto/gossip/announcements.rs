//! Sends the ids of items: at once, late, or a second time.
//!
//! Late announcements leave in batches, and skip the peers that have announced the same items by
//! then. They have two [stages](AnnouncementStage). The prompt one gets an item past a gap in the
//! pushes. The final one nearly always tells peers what they know, so its batches are rare.
//!
//! An item is announced again if an outbox has dropped it, or if its payer still waits for a block.
//! That counts as a repair.

use super::Gossip;
use super::deliveries::Batches;
use crate::chain::Hash256;
use crate::proto::context::Context;
use crate::proto::feed::{AnnouncementStage, Feed};
use crate::proto::limits::{LATE_ANNOUNCEMENT, PUBLISH_ANNOUNCE, SEEN_IDS};
use crate::proto::peer_data::Asked;
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::wire::limits::MAX_IDS;
use rand::RngExt;
use std::time::Duration;

/// The divisor that caps late announcements: each stage uses at most 1/N of a limited uplink. With
/// many peers, the ids of small items would otherwise fill it.
const UPLINK_PARTS: u32 = 6;
/// The divisor that caps the final stage of announcements at 1/N of a saturated uplink. A larger
/// share would keep a network that is behind from catching up.
const FULL_UPLINK_PARTS: u32 = 32;

impl Gossip {
    /// Announces items to some peers now.
    pub(in crate::proto) fn announce(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        ids: &[Hash256],
        to: &[ConnectionId],
    ) {
        for id in ids {
            cx.report_relayed(*id, to);
        }
        for part in ids.chunks(MAX_IDS) {
            peers.broadcast_probed(cx, to.to_vec(), self.feed.announcement(part));
        }
    }

    /// Queues an item for late announcement to the peers that still lack it when their stage is
    /// due.
    pub(super) fn announce_late(&mut self, cx: &mut Context, peers: &Peers, id: Hash256) {
        self.add_late(cx, peers, AnnouncementStage::Prompt, id);
    }

    fn add_late(&mut self, cx: &mut Context, peers: &Peers, stage: AnnouncementStage, id: Hash256) {
        if self.late[stage as usize].is_empty() {
            self.set_late_timer(cx, peers, stage);
        }

        let late = &mut self.late[stage as usize];
        late.push_back((cx.now, id));
        if late.len() > SEEN_IDS {
            late.pop_front();
        }
    }

    /// Sends the late announcements that are due at a stage. `is_kept` says whether the node can
    /// still deliver an item.
    pub(in crate::proto) fn on_late_timer(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        stage: AnnouncementStage,
        is_kept: &dyn Fn(&Hash256) -> bool,
    ) {
        let interval = self.interval(cx, peers, stage);
        let has_room = peers.uplink_room(cx) > 0;
        let parts = if stage == AnnouncementStage::Final && !has_room {
            FULL_UPLINK_PARTS
        } else {
            UPLINK_PARTS
        };
        let most_ids = if stage == AnnouncementStage::Prompt && self.queue.is_behind(cx) {
            // The ids would overtake the queued copies, and the requests for their items would keep
            // the node behind forever.
            0
        } else {
            (cx.uplink.bytes_in(interval / parts) / size_of::<Hash256>()).max(1)
        };

        let mut batches = Batches::default();
        let mut batched_ids = 0;
        while batched_ids < most_ids
            && let Some(id) = self.take_due(stage, interval, cx.now)
        {
            if is_kept(&id) {
                batched_ids += self.add_to_batches(cx, peers, stage, has_room, id, &mut batches);
            }
        }
        for (ids, to) in batches.into_groups() {
            self.announce(cx, peers, &ids, &to);
        }

        // Items that didn't fit move to the final stage, or they would delay all newer ones.
        if stage == AnnouncementStage::Prompt {
            while let Some(id) = self.take_due(stage, interval, cx.now) {
                self.add_late(cx, peers, AnnouncementStage::Final, id);
            }
        }
        if !self.late[stage as usize].is_empty() {
            self.set_late_timer(cx, peers, stage);
        }
    }

    /// Removes and returns the oldest item of an announcement stage if it has waited long enough.
    /// An announcement that overtakes a push causes a needless request.
    fn take_due(
        &mut self,
        stage: AnnouncementStage,
        interval: Duration,
        now: Time,
    ) -> Option<Hash256> {
        let (_, id) = self.late[stage as usize]
            .pop_front_if(|(added, _)| now.since(*added) >= interval / 2)?;
        Some(id)
    }

    /// Adds an item's id to the announcement batches of the peers that are due at `stage`, and
    /// returns their number. Any other peers get it at the final stage.
    fn add_to_batches(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        stage: AnnouncementStage,
        has_room: bool,
        id: Hash256,
        batches: &mut Batches,
    ) -> usize {
        let Some(mut holders) = self.inventory.holders(&id) else { return 0 };
        // An item that only its sender is known to have may depend on this node, so all peers hear
        // of it promptly. That doesn't apply on a full uplink, where it's true of most items.
        let is_for_all = stage == AnnouncementStage::Final || (has_room && holders.count() <= 1);

        let mut count = 0;
        let mut has_others = false;
        for (connection, peer) in peers.iter().filter(|(_, peer)| self.feed.is_relayed_to(peer)) {
            if !is_for_all && self.feed.is_unused_link(peer) {
                has_others |= !holders.contains(*connection);
            } else if holders.add(*connection) {
                batches.add(id, *connection);
                count += 1;
            }
        }

        if has_others {
            self.add_late(cx, peers, AnnouncementStage::Final, id);
        }
        count
    }

    fn set_late_timer(&self, cx: &mut Context, peers: &Peers, stage: AnnouncementStage) {
        // The time is random, so that often only one end of a link announces an item.
        let interval = self.interval(cx, peers, stage);
        let after = cx.rng.random_range(interval * 3 / 4..=interval * 5 / 4);
        cx.set_timer(after, Timer::AnnounceLate(self.feed, stage));
    }

    /// Returns the mean time between two batches of late announcements.
    fn interval(&self, cx: &Context, peers: &Peers, stage: AnnouncementStage) -> Duration {
        match stage {
            AnnouncementStage::Prompt => self.prompt_interval(cx, peers),
            AnnouncementStage::Final => self.prompt_interval(cx, peers).max(LATE_ANNOUNCEMENT),
        }
    }

    pub(super) fn prompt_interval(&self, cx: &Context, peers: &Peers) -> Duration {
        let two_trips = (peers.typical_round_trip() * 2).clamp(PUBLISH_ANNOUNCE, LATE_ANNOUNCEMENT);
        let interval = two_trips.max(cx.config.push_delay());
        match self.feed {
            // Peers probably limit unrequested messages as this node does. These announcements take
            // a tenth of that.
            Feed::Transactions => {
                interval.max(Duration::from_millis(10_000 / cx.config.limits.message_rate.max(1)))
            }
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

    /// Announces one message's worth of the ids queued to be repeated to a peer, and charges them
    /// to its budget for repair traffic.
    pub(in crate::proto) fn send_repeats(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
    ) {
        let Some(repeats) = self.repeats.get_mut(&to) else { return };
        let ids: Vec<_> = repeats.drain(..repeats.len().min(MAX_IDS)).collect();
        if repeats.is_empty() {
            self.repeats.remove(&to);
        }

        peers.charge_repair(to, size_of_val(&ids[..]), cx.now);
        self.announce(cx, peers, &ids, &[to]);
    }
}

impl Feed {
    /// Returns whether this node and the peer have both declined each other's pushes. On any other
    /// link, an item that hasn't crossed it is probably missing.
    fn is_unused_link(self, peer: &Peer) -> bool {
        let link = self.link(peer);
        link.announce_only && link.asked == Asked::ToAnnounce
    }
}
