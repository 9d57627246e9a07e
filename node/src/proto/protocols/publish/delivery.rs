//! Sends the published messages, pieces and ids that gossip has chosen, and answers requests.

use super::arrivals::id_of;
use super::{Kept, PublishRelay, is_older, pushing};
use crate::chain::Hash256;
use crate::proto::ConnectionId;
use crate::proto::context::Context;
use crate::proto::feed::{AnnouncementStage, Feed};
use crate::proto::gossip::{Deliveries, Item};
use crate::proto::peers::{Peer, Peers};
use crate::small_set::SmallSet;
use crate::wire::Message;

impl PublishRelay {
    /// Sends the messages and ids that gossip has chosen.
    pub(in crate::proto::protocols) fn deliver(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        deliveries: Deliveries,
    ) {
        for (to, id) in deliveries.answers {
            self.send(cx, peers, &id, vec![to]);
        }
        for (ids, to) in deliveries.in_full.into_groups() {
            for id in ids {
                self.report_relayed(cx, id, &to);
                self.note_need(cx, peers, &id, &to, pushing::note_pushed);
                self.send(cx, peers, &id, to.clone());
            }
        }
        for (ids, to) in deliveries.by_id.into_groups() {
            for id in &ids {
                self.note_need(cx, peers, id, &to, pushing::note_announced);
            }
            self.announce(cx, peers, &ids, &to);
        }
    }

    /// Calls `note` for each of these peers, unless the item is an own one. Peers always need
    /// those, which says nothing about the others.
    fn note_need(
        &self,
        cx: &Context,
        peers: &mut Peers,
        id: &Hash256,
        to: &[ConnectionId],
        note: fn(&mut Peer),
    ) {
        let Some(kept) = self.kept(id) else { return };
        if kept.is_from(&cx.id) {
            return;
        }

        for connection in to {
            if let Some(peer) = peers.get_mut(connection) {
                note(peer);
            }
        }
    }

    /// Sends a batch of late announcements, without the messages that are no longer kept.
    pub(in crate::proto::protocols) fn announce_late(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        stage: AnnouncementStage,
    ) {
        let is_kept =
            |id: &Hash256| self.cache.get(id).is_some() || self.unfinished.piece(id).is_some();
        let due = self.gossip.on_late_timer(cx, peers, stage, &is_kept);
        for (ids, to) in due.into_groups() {
            self.announce(cx, peers, &ids, &to);
        }
    }

    /// Announces messages again that a peer may have missed.
    pub(in crate::proto::protocols) fn send_repeats(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
    ) {
        let ids = self.gossip.take_repeats(cx, peers, to);
        self.announce(cx, peers, &ids, &[to]);
    }

    pub(super) fn announce(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ids: &[Hash256],
        to: &[ConnectionId],
    ) {
        for id in ids {
            self.report_relayed(cx, *id, to);
        }
        self.gossip.announce(cx, peers, ids, to);
    }

    /// Reports that a message was relayed, if `id` is its own or that of its first piece.
    fn report_relayed(&mut self, cx: &mut Context, id: Hash256, to: &[ConnectionId]) {
        if !cx.config.reports_transfers {
            return;
        }

        if let Some(assembly) = self.unfinished.get_mut(&id) {
            assembly.receivers.extend(to);
        } else if let Some(message_id) = self.cache.message_id(&id) {
            cx.report_relayed(message_id, to);
        } else if matches!(self.kept(&id), Some(Kept::Whole(_) | Kept::Joined(_))) {
            cx.report_relayed(id, to);
        }
    }

    fn send(&self, cx: &mut Context, peers: &mut Peers, id: &Hash256, to: Vec<ConnectionId>) {
        let Some(kept) = self.kept(id) else { return };
        peers.broadcast_probed(cx, to, kept.to_message());
    }

    /// Handles a message that an outbox dropped, by announcing or requesting the published messages
    /// in it again.
    pub(in crate::proto::protocols) fn on_dropped(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
        message: &Message,
    ) {
        let mut ids = match message {
            Message::AnnouncePublished { ids } => ids.clone(),
            Message::GetPublished { ids } => {
                return self.gossip.on_dropped_request(cx, peers, to, ids);
            }
            _ => id_of(message).into_iter().collect(),
        };
        ids.retain(|id| self.kept(id).is_some());
        self.gossip.repeat(to, &ids);
    }

    /// Answers a peer's request for published messages, sending each once even if it is listed
    /// twice. An empty request invites this node to push.
    pub(in crate::proto::protocols) fn on_request(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
        ids: &[Hash256],
    ) {
        let Some(peer) = peers.get_mut(&from) else { return };
        let mut requested = SmallSet::default();
        let mut found = Vec::new();
        let mut gone = Vec::new();
        for id in ids.iter().filter(|id| requested.insert(*id)) {
            match self.kept(id) {
                Some(kept) => found.push(Item::new(*id, kept.bytes())),
                None => gone.push(*id),
            }
        }

        if ids.is_empty() || Feed::Published.invites_by_request(peer) {
            peer.published.announce_only = false;
        }
        if !gone.is_empty() && !is_older(peer) {
            peers.send(cx, from, Message::NotFound { ids: gone });
        }
        for item in found {
            self.note_need(cx, peers, &item.id, &[from], pushing::note_requested);
            let is_within_limit = peers.charge_served(cx, from, item.bytes);
            if !is_within_limit {
                continue;
            }
            let is_queued = self.gossip.enqueue_answer(cx, peers, item, from);
            if !is_queued {
                self.send(cx, peers, &item.id, vec![from]);
            }
        }
    }
}
