//! Sends the ids of items: at once, late, or a second time.
//!
//! Late announcements leave in batches, and skip the peers that have announced the same items by
//! then. They have two [stages](AnnouncementStage). The prompt one gets an item past a gap in the
//! pushes. The final one nearly always tells peers what they know, so its batches are rare.
//!
//! An item is announced again if an outbox has dropped it, or if its payer still waits for a block.
//! That counts as a repair.

use super::{Batches, Form, Gossip, Item};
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

/// An item that waits for a stage of late announcements.
#[derive(Clone, Copy)]
pub(super) struct Late {
    id: Hash256,
    form: Form,
    added: Time,
}

impl Gossip {
    /// Announces items to some peers now.
    pub(in crate::proto) fn announce(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        ids: &[Hash256],
        to: &[ConnectionId],
    ) {
        for part in ids.chunks(MAX_IDS) {
            peers.broadcast_probed(cx, to.to_vec(), self.feed.announcement(part));
        }
    }

    /// Queues an item for late announcement to the peers that still lack it when their stage is
    /// due.
    pub(super) fn announce_late(&mut self, cx: &mut Context, peers: &Peers, item: Item) {
        let late = Late { id: item.id, form: item.form, added: cx.now };
        self.add_late(cx, peers, AnnouncementStage::Prompt, late);
    }

    fn add_late(&mut self, cx: &mut Context, peers: &Peers, stage: AnnouncementStage, item: Late) {
        if self.late[stage as usize].is_empty() {
            self.set_late_timer(cx, peers, stage);
        }

        let late = &mut self.late[stage as usize];
        late.push_back(Late { added: cx.now, ..item });
        if late.len() > SEEN_IDS {
            late.pop_front();
        }
    }

    /// Returns the late announcements that are due at a stage. `is_kept` says whether the node can
    /// still deliver an item.
    pub(in crate::proto) fn on_late_timer(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        stage: AnnouncementStage,
        is_kept: &dyn Fn(&Hash256) -> bool,
    ) -> Batches {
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
            && let Some(item) = self.take_due(stage, interval, cx.now)
        {
            if is_kept(&item.id) {
                batched_ids += self.add_to_batches(cx, peers, stage, has_room, item, &mut batches);
            }
        }

        // Items that didn't fit move to the final stage, or they would delay all newer ones.
        if stage == AnnouncementStage::Prompt {
            while let Some(item) = self.take_due(stage, interval, cx.now) {
                self.add_late(cx, peers, AnnouncementStage::Final, item);
            }
        }
        if !self.late[stage as usize].is_empty() {
            self.set_late_timer(cx, peers, stage);
        }
        batches
    }

    /// Removes and returns the oldest item of an announcement stage if it has waited long enough.
    /// An announcement that overtakes a push causes a needless request.
    fn take_due(
        &mut self,
        stage: AnnouncementStage,
        interval: Duration,
        now: Time,
    ) -> Option<Late> {
        self.late[stage as usize].pop_front_if(|item| now.since(item.added) >= interval / 2)
    }

    /// Adds an item's id to the announcement batches of the peers that are due at `stage`, and
    /// returns their number. Any other peers get it at the final stage.
    fn add_to_batches(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        stage: AnnouncementStage,
        has_room: bool,
        item: Late,
        batches: &mut Batches,
    ) -> usize {
        let Some(mut holders) = self.inventory.holders(&item.id) else { return 0 };
        // An item that only its sender is known to have may depend on this node, so all peers hear
        // of it promptly. That doesn't apply on a full uplink, where it's true of most items.
        let is_for_all = stage == AnnouncementStage::Final || (has_room && holders.count() <= 1);

        let mut count = 0;
        let mut has_others = false;
        for (connection, peer) in peers.iter() {
            if !self.feed.is_relayed_to(peer) || !item.form.suits(peer) {
                continue;
            }
            if !is_for_all && self.feed.is_unused_link(peer) {
                has_others |= !holders.contains(*connection);
            } else if holders.add(*connection) {
                batches.add(item.id, *connection);
                count += 1;
            }
        }

        if has_others {
            self.add_late(cx, peers, AnnouncementStage::Final, item);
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

    /// Queues items that a peer may have missed. [`Self::take_repeats`] returns them.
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

    /// Returns one message's worth of the ids to announce to a peer again, and charges them to its
    /// budget for repair traffic.
    pub(in crate::proto) fn take_repeats(
        &mut self,
        cx: &Context,
        peers: &mut Peers,
        to: ConnectionId,
    ) -> Vec<Hash256> {
        let Some(repeats) = self.repeats.get_mut(&to) else { return Vec::new() };
        let ids: Vec<_> = repeats.drain(..repeats.len().min(MAX_IDS)).collect();
        if repeats.is_empty() {
            self.repeats.remove(&to);
        }

        peers.charge_repair(to, size_of_val(&ids[..]), cx.now);
        ids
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
