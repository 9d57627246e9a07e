//! Relays published messages.
//!
//! A message spreads as `gossip` describes, over the links where [pushing] it is faster. Over the
//! others, it is only announced, but at once, so that each node downloads a single copy.
//!
//! To *push* a message is to send it in full, unasked. To *announce* it is to send its id, which a
//! peer that lacks it then requests. Each node ranks the peers that push to it (`Gossip::pushers`)
//! by who delivers first, and asks those that mostly send duplicates to stop.

use super::own_chat::{OwnChat, Reader};
use super::pushing::{self, Offer};
use crate::chain::{Hash256, NodeId};
use crate::proto::context::Context;
use crate::proto::feed::{AnnouncementStage, Feed};
use crate::proto::gossip::{Arrival, Audience, Deliveries, Gossip, Item, Route};
use crate::proto::limits::{PROTOCOL_BURST, PROTOCOL_RATE, PUBLICATIONS};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, DropReason, Event, Misbehavior, Time, chat};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::util::{Rate, RecentMap, TokenBucket};
use crate::wire::limits::{MAX_DATA, MAX_TEXT};
use crate::wire::{Capabilities, Message, encoded_len};
use bytes::Bytes;
use rand::{Rng, RngExt};
use sha2::{Digest, Sha256};
use std::time::Duration;

const MESSAGES: Rate =
    Rate { burst: PROTOCOL_BURST, count: PROTOCOL_RATE, per: Duration::from_secs(1) };

/// How many messages a node must have relayed before it pushes its own to all peers. Until then, it
/// pushes them to at most [`RelayConfig::mesh`](crate::proto::RelayConfig) peers, like those of
/// other nodes.
const INITIAL_MESSAGES: usize = 8;

/// A node's state for spreading the published messages of custom protocols.
pub(super) struct PublishRelay {
    /// The peers that support custom protocols, each with the rate limiter for its protocol
    /// messages.
    neighbors: SmallMap<ConnectionId, TokenBucket>,
    /// A cache of recent published messages, which peers can request by id. Only newer messages
    /// evict older ones, so its length also tells whether the node has relayed any.
    recent: RecentMap<Hash256, Message>,
    own_chat: OwnChat,
    pub(super) gossip: Gossip,
}

impl Default for PublishRelay {
    fn default() -> Self {
        // A message that was forgotten could be delivered twice, so only newer ones push it out of
        // the inventory.
        let gossip = Gossip::new(Feed::Published, Duration::MAX, Time(0));
        Self {
            neighbors: SmallMap::new(),
            recent: RecentMap::new(PUBLICATIONS),
            own_chat: OwnChat::default(),
            gossip,
        }
    }
}

/// Returns whether a protocol message's name and data are within the size limits.
pub(super) fn fits(kind: &str, data: &[u8]) -> bool {
    kind.len() <= MAX_TEXT && data.len() <= MAX_DATA
}

/// Returns the nonce for a message that is about to be published, or `None` if its data or a name
/// is too long. The nonce is random, so that equal messages have different ids, even after a
/// restart.
pub(super) fn nonce(cx: &mut Context, topic: &str, kind: &str, data: &Bytes) -> Option<u64> {
    (fits(kind, data) && topic.len() <= MAX_TEXT).then(|| cx.rng.next_u64())
}

/// Returns the id of a published message, which is a hash of its content.
pub(crate) fn publication_id(
    origin: &NodeId,
    nonce: u64,
    texts: [&str; 2],
    data: &[u8],
) -> Hash256 {
    let mut hasher = Sha256::new().chain_update(origin.0).chain_update(nonce.to_le_bytes());
    for text in texts {
        hasher.update((text.len() as u64).to_le_bytes());
        hasher.update(text);
    }
    Hash256(hasher.chain_update(data).finalize().into())
}

impl PublishRelay {
    pub(super) fn neighbors(&self, peers: &Peers) -> impl Iterator<Item = (ConnectionId, NodeId)> {
        self.neighbors
            .keys()
            .filter_map(|connection| Some((*connection, peers.get(connection)?.id)))
    }

    /// Returns the connection to `peer`, if it is connected and supports custom protocols.
    pub(super) fn connection(&self, peers: &Peers, peer: &NodeId) -> Option<ConnectionId> {
        self.neighbors(peers).find(|(_, id)| id == peer).map(|(connection, _)| connection)
    }

    /// Registers a peer that supports custom protocols. At most
    /// [`RelayConfig::mesh`](crate::proto::RelayConfig) peers start out getting published messages
    /// in full, so beyond that, one is left with only their ids.
    pub(super) fn add_neighbor(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) {
        let mut in_full: Vec<_> = self.neighbors.keys().copied().collect();
        in_full.retain(|other| peers.get(other).is_some_and(|peer| !peer.published.announce_only));

        if in_full.len() >= cx.config.relay.mesh {
            // Once messages flow, the new peer is left out, because the others rely on what they
            // get.
            let mut left_out = connection;

            // Until then, reservoir sampling keeps a uniformly random subset of all neighbors: the
            // new peer draws a place among them, and displaces the peer there if that is one of
            // `in_full`.
            let has_relayed = self.recent.len() > 0;
            if !has_relayed && !in_full.is_empty() {
                let place = cx.rng.random_range(0..=self.neighbors.len());
                left_out = in_full.get(place).copied().unwrap_or(connection);
            }
            stop_pushing(peers, left_out);
        }
        self.neighbors.insert(connection, TokenBucket::default());
    }

    /// Announces this node's recent chat messages to a new peer, which fetches those that it lacks.
    pub(super) fn offer_own_chat(
        &self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
        reader: Reader,
    ) {
        let ids = self.own_chat.offer(cx.config.address_scope, reader, cx.now);
        if !ids.is_empty() {
            self.gossip.announce(cx, peers, &ids, &[to]);
        }
    }

    /// Returns a published message by its id, if it is still cached for peers to request.
    fn kept(&self, id: &Hash256) -> Option<&Message> {
        self.recent.get(id).or_else(|| self.own_chat.get(id))
    }

    pub(super) fn remove_neighbor(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) -> Option<NodeId> {
        self.neighbors.remove(&connection)?;
        self.gossip.on_closed(cx, peers, connection);

        let peer = peers.get(&connection)?;
        self.own_chat.note_former_peer(
            cx.config.address_scope,
            peer.id,
            peer.times.ready.unwrap_or(cx.now),
        );
        Some(peer.id)
    }

    /// Charges a protocol message to its sender's rate limit. Returns the sender, or `None` if the
    /// message must be ignored because the sender doesn't support custom protocols or exceeds the
    /// limit.
    pub(super) fn check_rate(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
    ) -> Option<NodeId> {
        let budget = self.neighbors.get_mut(&connection)?;
        let peer = peers.get(&connection)?;
        if budget.take(1, &peer.scale_rate_limit(&MESSAGES), cx.now) {
            return Some(peer.id);
        }
        // The budget is refilled, so that the peer gets one penalty for each burst beyond the
        // limit.
        *budget = TokenBucket::default();
        cx.metrics.count_drop(DropReason::RateLimited);
        peers.penalize(cx, connection, Misbehavior::Spam);
        None
    }

    /// Sends a new message with its [`nonce`] to all other nodes.
    pub(super) fn publish(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        nonce: u64,
        (topic, kind): (String, String),
        data: Bytes,
    ) {
        let origin = cx.id;
        let id = publication_id(&origin, nonce, [&topic, &kind], &data);
        self.relay(cx, peers, id, Message::Publish { origin, nonce, topic, kind, data }, None);
    }

    /// Handles a published message. Returns whether it is new and was accepted.
    pub(super) fn on_published(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
        message: &Message,
    ) -> bool {
        let Message::Publish { origin, nonce, topic, kind, data } = message else { return false };
        let id = publication_id(origin, *nonce, [topic, kind], data);
        let was_requested = self.gossip.fetcher.on_item(peers, from, &id, data.len(), cx.now);
        let Some(peer) = peers.get_mut(&from) else { return false };
        let arrival = Arrival::new(was_requested, peer.id == *origin);

        let mut is_accepted = false;
        if let Some(mut holders) = self.gossip.inventory.holders(&id) {
            holders.add(from);
            cx.report_dropped(id, from, DropReason::Duplicate);
            if is_older(peer) && pushing::is_large(data.len()) {
                // It would push every large message, whatever that costs.
                self.gossip.pushers.decline(cx, peers, from);
            } else {
                self.gossip.pushers.on_duplicate(cx, peers, from);
            }
        } else if peer.may_publish(data.len(), cx.now) {
            is_accepted = true;
            self.relay(cx, peers, id, message.clone(), Some(from));
            self.gossip.pushers.on_first(cx, peers, from, arrival);
        } else {
            cx.report_dropped(id, from, DropReason::RateLimited);
            self.gossip.fetcher.postpone(cx, peers, from, id, data.len());
        }

        self.gossip.fetcher.request(cx, peers, from);
        is_accepted
    }

    /// Sends or announces a new message to the neighbors that lack it.
    fn relay(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        id: Hash256,
        message: Message,
        from: Option<ConnectionId>,
    ) {
        self.gossip.note_arrival(&id, from, cx.now);
        self.report_new(cx, id, &message, from);

        let item = Item { id, bytes: encoded_len(&message), is_own: from.is_none() };
        // No peer has the node's own message yet, so even those that have declined pushes get it.
        let is_for_all = item.is_own && self.recent.len() >= INITIAL_MESSAGES;
        let audience = if is_for_all { Audience::All } else { Audience::Willing };

        let now = cx.now;
        let offer = Offer::new(cx, item);
        let route = |peer: &Peer| {
            // An older peer would take seconds to fetch the message, so it is pushed anyway.
            if is_older(peer) || offer.is_push_faster(peer) {
                Feed::Published.route(peer, audience, now)
            } else {
                Route::Id
            }
        };
        let mut deliveries = Deliveries::default();
        self.gossip.spread(cx, peers, item, route, &mut deliveries);
        self.recent.insert(id, message);
        self.deliver(cx, peers, deliveries);
    }

    /// Emits the events for a new published message, and keeps it for later peers if it is the
    /// user's own chat message.
    fn report_new(
        &mut self,
        cx: &mut Context,
        id: Hash256,
        message: &Message,
        from: Option<ConnectionId>,
    ) {
        let Message::Publish { origin, topic, kind, data, .. } = message else { return };
        cx.event(Event::Published {
            id,
            topic: topic.clone(),
            kind: kind.clone(),
            bytes: data.len(),
            from,
        });

        let Some(text) = chat::text_of(topic, kind, data) else { return };
        cx.event(Event::Rumor { id, origin: *origin, text });
        if from.is_none() {
            self.own_chat.add(id, message.clone(), cx.now);
        }
    }

    /// Sends the messages and ids that gossip has chosen.
    pub(super) fn deliver(&self, cx: &mut Context, peers: &mut Peers, deliveries: Deliveries) {
        for (to, id) in deliveries.answers {
            self.send(cx, peers, &id, vec![to]);
        }
        for (ids, to) in deliveries.in_full.into_groups() {
            for id in ids {
                cx.report_relayed(id, &to);
                self.note_need(cx, peers, &id, &to, pushing::note_pushed);
                self.send(cx, peers, &id, to.clone());
            }
        }
        for (ids, to) in deliveries.by_id.into_groups() {
            for id in &ids {
                self.note_need(cx, peers, id, &to, pushing::note_announced);
            }
            self.gossip.announce(cx, peers, &ids, &to);
        }
    }

    /// Calls `note` with the size of a message for each of these peers, unless it's an own one.
    /// Peers always need those, which says nothing about the others.
    fn note_need(
        &self,
        cx: &Context,
        peers: &mut Peers,
        id: &Hash256,
        to: &[ConnectionId],
        note: fn(&mut Peer, usize),
    ) {
        let Some(message @ Message::Publish { origin, .. }) = self.kept(id) else { return };
        if *origin == cx.id {
            return;
        }

        let bytes = encoded_len(message);
        for connection in to {
            if let Some(peer) = peers.get_mut(connection) {
                note(peer, bytes);
            }
        }
    }

    /// Sends a batch of late announcements, without the messages that are no longer kept.
    pub(super) fn announce_late(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        stage: AnnouncementStage,
    ) {
        self.gossip.on_late_timer(cx, peers, stage, &|id| self.recent.get(id).is_some());
    }

    fn send(&self, cx: &mut Context, peers: &mut Peers, id: &Hash256, to: Vec<ConnectionId>) {
        let Some(message) = self.kept(id) else { return };
        peers.broadcast_probed(cx, to, message.clone());
    }

    pub(super) fn on_announced(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
        ids: &[Hash256],
    ) {
        for id in ids {
            if let Some(mut holders) = self.gossip.inventory.holders(id) {
                holders.add(from);
            } else {
                self.gossip.fetcher.offer(peers, from, *id, cx.now);
            }
        }
        self.gossip.fetcher.request(cx, peers, from);
    }

    /// Handles a message that an outbox dropped, by announcing or requesting the published messages
    /// in it again.
    pub(super) fn on_dropped(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
        message: &Message,
    ) {
        let mut ids = match message {
            Message::Publish { origin, nonce, topic, kind, data } => {
                vec![publication_id(origin, *nonce, [topic, kind], data)]
            }
            Message::AnnouncePublished { ids } => ids.clone(),
            Message::GetPublished { ids } => {
                return self.gossip.on_dropped_request(cx, peers, to, ids);
            }
            _ => return,
        };
        ids.retain(|id| self.kept(id).is_some());
        self.gossip.repeat(to, &ids);
    }

    /// Answers a peer's request for published messages, sending each once even if it is listed
    /// twice. An empty request invites this node to push.
    pub(super) fn on_request(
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
                Some(message) => {
                    found.push(Item { id: *id, bytes: encoded_len(message), is_own: false })
                }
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

/// Stops pushing published messages to a peer, which then gets only their ids.
pub(super) fn stop_pushing(peers: &mut Peers, connection: ConnectionId) {
    if let Some(peer) = peers.get_mut(&connection) {
        peer.published.announce_only = true;
    }
}

/// Returns whether a peer runs an older version that takes seconds to fetch a message, and so needs
/// even large ones pushed.
fn is_older(peer: &Peer) -> bool {
    !peer.capabilities.has(Capabilities::PROMPT_FETCHES)
}
