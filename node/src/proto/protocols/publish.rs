//! Relays published messages.
//!
//! A small message is pushed over the few links that `pushers` chooses, and announced over the others a little later. A large
//! one is only announced, but at once, so that each node downloads a single copy. `fetches` requests what was announced.

use super::fetches::Fetches;
use crate::chain::{Hash256, NodeId};
use crate::proto::context::Context;
use crate::proto::limits::{LATE_ANNOUNCEMENT, PROTOCOL_BURST, PROTOCOL_RATE, PUBLICATIONS, PUBLISH_ANNOUNCE, PUSHED_DATA};
use crate::proto::peer_data::Asked;
use crate::proto::peers::{Peer, Peers};
use crate::proto::pushers::{Audience, Feed, Pushers, Route};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, DropReason, Event, Misbehavior, Time, rumor};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::util::{Rate, RecentIds, RecentMap, TokenBucket};
use crate::wire::limits::{MAX_DATA, MAX_IDS, MAX_TEXT};
use crate::wire::{Capabilities, Message, encoded_len};
use bytes::Bytes;
use rand::{Rng, RngExt};
use sha2::{Digest, Sha256};
use std::collections::VecDeque;
use std::time::Duration;

const MESSAGES: Rate = Rate { burst: PROTOCOL_BURST, count: PROTOCOL_RATE, per: Duration::from_secs(1) };

/// Until a node has relayed this many messages, [`Relay::mesh`](crate::proto::Relay) limits even who gets its own ones in full.
const INITIAL_MESSAGES: usize = 8;

/// A peer that supports custom protocols.
struct Neighbor {
    id: NodeId,
    /// Messages that it may still send.
    messages: TokenBucket,
}

/// A message that neighbors can request.
struct Kept {
    message: Message,
    /// The neighbors that are still to get its late announcement.
    untold: Vec<ConnectionId>,
}

pub(super) struct PublishRelay {
    neighbors: SmallMap<ConnectionId, Neighbor>,
    seen: RecentIds,
    recent: RecentMap<Hash256, Kept>,
    /// Messages that are announced late, and since when. [`Timer::AnnouncePublished`] is set while there are any.
    late: VecDeque<(Time, Hash256)>,
    pushers: Pushers,
    pub(super) fetches: Fetches,
}

impl Default for PublishRelay {
    fn default() -> Self {
        Self {
            neighbors: SmallMap::new(),
            seen: RecentIds::default(),
            recent: RecentMap::new(PUBLICATIONS),
            late: VecDeque::new(),
            pushers: Pushers::new(Feed::Published),
            fetches: Fetches::default(),
        }
    }
}

/// Whether a message can have this name and data.
pub(super) fn fits(kind: &str, data: &[u8]) -> bool {
    kind.len() <= MAX_TEXT && data.len() <= MAX_DATA
}

/// The nonce for a message that is to be published; `None` if its data or a name is too long. It is random, so that equal messages have
/// different ids, even after a restart.
pub(super) fn nonce(cx: &mut Context, topic: &str, kind: &str, data: &Bytes) -> Option<u64> {
    (fits(kind, data) && topic.len() <= MAX_TEXT).then(|| cx.rng.next_u64())
}

/// The id of a published message: a hash of its content.
pub(crate) fn publication_id(origin: &NodeId, nonce: u64, texts: [&str; 2], data: &[u8]) -> Hash256 {
    let mut hasher = Sha256::new().chain_update(origin.0).chain_update(nonce.to_le_bytes());
    for text in texts {
        hasher.update((text.len() as u64).to_le_bytes());
        hasher.update(text);
    }
    Hash256(hasher.chain_update(data).finalize().into())
}

impl PublishRelay {
    pub(super) fn neighbors(&self) -> impl Iterator<Item = (ConnectionId, NodeId)> {
        self.neighbors.iter().map(|(connection, neighbor)| (*connection, neighbor.id))
    }

    /// The connection with a peer.
    pub(super) fn connection(&self, peer: &NodeId) -> Option<ConnectionId> {
        self.neighbors().find(|(_, id)| id == peer).map(|(connection, _)| connection)
    }

    /// Adds a peer. Of more than [`Relay::mesh`](crate::proto::Relay) peers, a random choice gets messages in full.
    pub(super) fn add_neighbor(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId, id: NodeId) {
        let mut in_full: Vec<_> = self.neighbors.keys().copied().collect();
        in_full.retain(|other| peers.get(other).is_some_and(|peer| !peer.published.announce_only));

        if in_full.len() >= cx.config.relay.mesh {
            let mut left_out = connection;
            // Once messages flow, the neighbors rely on what they get.
            if self.recent.len() == 0 && !in_full.is_empty() {
                let place = cx.rng.random_range(0..=self.neighbors.len());
                left_out = in_full.get(place).copied().unwrap_or(connection);
            }
            stop_pushing(peers, left_out);
        }
        self.neighbors.insert(connection, Neighbor { id, messages: TokenBucket::default() });
    }

    pub(super) fn remove_neighbor(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) -> Option<NodeId> {
        let neighbor = self.neighbors.remove(&connection)?;
        self.fetches.on_closed(connection);
        self.pushers.invite_best(cx, peers);
        Some(neighbor.id)
    }

    /// Returns the sender of a message, or `None` if the message is not to be handled: the sender does not support custom
    /// protocols, or sends too much.
    pub(super) fn check_rate(&mut self, cx: &mut Context, peers: &mut Peers, connection: ConnectionId) -> Option<NodeId> {
        let (neighbor, peer) = (self.neighbors.get_mut(&connection)?, peers.get(&connection)?);
        if neighbor.messages.take(1, &peer.adapt(&MESSAGES), cx.now) {
            return Some(neighbor.id);
        }
        // One penalty for each burst.
        neighbor.messages = TokenBucket::default();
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
        self.relay(cx, peers, id, Message::Publish { origin, nonce, topic, kind, data }, None, &[]);
    }

    /// Handles a published message. Returns whether it is new and was accepted.
    pub(super) fn on_published(&mut self, cx: &mut Context, peers: &mut Peers, from: ConnectionId, message: &Message) -> bool {
        let Message::Publish { origin, nonce, topic, kind, data } = message else { return false };
        let Some(peer) = peers.get_mut(&from) else { return false };
        let id = publication_id(origin, *nonce, [topic, kind], data);
        let is_its_own = peer.id == *origin;

        let was_requested = self.fetches.on_message(from, id, data.len(), cx.now);
        if was_requested && is_older(peer) {
            peer.published.asked = Asked::ToPush;
        }

        let mut is_accepted = false;
        if self.seen.contains(&id.0) {
            cx.report_dropped(id, from, DropReason::Duplicate);
            self.note_holder(from, &id);
            if is_small(message) {
                self.pushers.on_duplicate(cx, peers, from);
            } else if is_older(peer) {
                self.pushers.decline(cx, peers, from);
            }
        } else if let Some(holders) = self.fetches.admit(cx, peers, from, id, data.len()) {
            is_accepted = true;
            self.relay(cx, peers, id, message.clone(), Some(from), &holders);
            if is_small(message) {
                self.pushers.on_first(cx, peers, from, is_its_own);
                if was_requested {
                    self.pushers.on_fetched(cx, peers, from);
                }
            }
        } else {
            cx.report_dropped(id, from, DropReason::RateLimited);
        }

        self.fetches.request(cx, peers, from);
        is_accepted
    }

    /// A neighbor has a message, and so needs no announcement.
    fn note_holder(&mut self, holder: ConnectionId, id: &Hash256) {
        if let Some(kept) = self.recent.get_mut(id) {
            kept.untold.retain(|connection| *connection != holder);
        }
    }

    /// Sends or announces a new message to all neighbors but its sender and its other `holders`.
    fn relay(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        id: Hash256,
        message: Message,
        from: Option<ConnectionId>,
        holders: &[ConnectionId],
    ) {
        self.seen.insert(&id.0);
        if let Message::Publish { origin, topic, kind, data, .. } = &message {
            cx.event(Event::Published { id, topic: topic.clone(), kind: kind.clone(), bytes: data.len(), from });
            if let Some(text) = rumor::text_of(topic, kind, data) {
                cx.event(Event::Rumor { id, origin: *origin, text });
            }
        }

        let is_for_all = from.is_none() && is_small(&message) && self.recent.len() >= INITIAL_MESSAGES;
        let audience = if is_for_all { Audience::All } else { Audience::Willing };
        let mut in_full = Vec::new();
        let mut announced = Vec::new();
        let mut untold = Vec::new();
        for connection in self.neighbors.keys().filter(|other| Some(**other) != from && !holders.contains(other)) {
            let Some(peer) = peers.get(connection) else { continue };
            let route =
                if is_small(&message) || is_older(peer) { Feed::Published.route(peer, audience, cx.now) } else { Route::Id };
            match route {
                Route::InFull => in_full.push(*connection),
                Route::Id => announced.push(*connection),
                Route::LateId => untold.push(*connection),
            }
        }

        cx.report_relayed(id, &in_full);
        peers.probe(cx, &in_full, encoded_len(&message));
        peers.broadcast(cx, in_full, message.clone());

        cx.report_relayed(id, &announced);
        peers.probe(cx, &announced, 0);
        peers.broadcast(cx, announced, Message::AnnouncePublished { ids: vec![id] });

        if !untold.is_empty() {
            self.announce_late(cx, peers, id);
        }
        self.recent.insert(id, Kept { message, untold });
    }

    fn announce_late(&mut self, cx: &mut Context, peers: &Peers, id: Hash256) {
        if self.late.is_empty() {
            cx.set_timer(late_time(cx, peers), Timer::AnnouncePublished);
        }
        self.late.push_back((cx.now, id));
        if self.late.len() > PUBLICATIONS {
            self.late.pop_front();
        }
    }

    pub(super) fn on_announce_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        let wait = late_time(cx, peers);
        let due = self.late.partition_point(|(relayed, _)| cx.now.since(*relayed) >= wait / 2);

        let mut lists = SmallMap::<ConnectionId, Vec<Hash256>>::new();
        for (_, id) in self.late.drain(..due) {
            let Some(kept) = self.recent.get_mut(&id) else { continue };
            let mut untold = std::mem::take(&mut kept.untold);
            untold.retain(|connection| self.neighbors.contains_key(connection));
            cx.report_relayed(id, &untold);
            for connection in untold {
                lists.get_or_default(connection).push(id);
            }
        }
        for (connection, list) in lists {
            for ids in list.chunks(MAX_IDS) {
                peers.send(cx, connection, Message::AnnouncePublished { ids: ids.to_vec() });
            }
        }

        if !self.late.is_empty() {
            cx.set_timer(wait, Timer::AnnouncePublished);
        }
    }

    pub(super) fn on_announced(&mut self, cx: &mut Context, peers: &mut Peers, from: ConnectionId, ids: &[Hash256]) {
        // Over a congested link, ids take the place of pushes. Surplus pushers have to go before it clears, or it would fill up again.
        let is_pusher = peers.get(&from).is_some_and(|peer| peer.published.asked == Asked::ToPush);
        if is_pusher && ids.iter().all(|id| self.seen.contains(&id.0)) {
            self.pushers.on_duplicate(cx, peers, from);
        }

        for id in ids {
            if self.seen.contains(&id.0) {
                self.note_holder(from, id);
            } else {
                self.fetches.offer(from, *id);
            }
        }
        self.fetches.request(cx, peers, from);
    }

    /// Sends each message once, however often it is requested. A request for nothing invites this node to push.
    pub(super) fn on_request(&self, cx: &mut Context, peers: &mut Peers, from: ConnectionId, ids: &[Hash256]) {
        let Some(peer) = peers.get_mut(&from) else { return };
        let mut requested = SmallSet::default();
        let mut found = Vec::new();
        let mut gone = Vec::new();
        for id in ids.iter().filter(|id| requested.insert(*id)) {
            match self.recent.get(id) {
                Some(kept) => found.push(&kept.message),
                None => gone.push(*id),
            }
        }

        if ids.is_empty() || is_older(peer) {
            peer.published.announce_only = false;
        }
        if !gone.is_empty() && !is_older(peer) {
            peers.send(cx, from, Message::NotFound { ids: gone });
        }
        for message in found {
            peers.serve(cx, from, message.clone());
        }
    }
}

/// A neighbor gets only the ids of messages from now on.
pub(super) fn stop_pushing(peers: &mut Peers, connection: ConnectionId) {
    if let Some(peer) = peers.get_mut(&connection) {
        peer.published.announce_only = true;
    }
}

fn is_small(message: &Message) -> bool {
    matches!(message, Message::Publish { data, .. } if data.len() <= PUSHED_DATA)
}

/// An older peer takes seconds to fetch a message, and so needs even large ones pushed. To it, every request is an invitation.
fn is_older(peer: &Peer) -> bool {
    !peer.capabilities.has(Capabilities::PROMPT_FETCHES)
}

/// The interval of late announcements: two typical round trips. Each waits for at least half of it, so that it rarely beats a push.
fn late_time(cx: &Context, peers: &Peers) -> Duration {
    (peers.typical_round_trip() * 2).clamp(PUBLISH_ANNOUNCE, LATE_ANNOUNCEMENT).max(cx.config.push_delay())
}
