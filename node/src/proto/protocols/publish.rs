//! Relays published messages along a tree, with Plumtree.
//!
//! A new message is sent in full to some neighbors, and only announced to the others. At first this is a random choice. A node
//! that receives a message a second time asks the sender to announce only, so that the remaining links form a tree. If an
//! announced message does not arrive in time, the node requests it, and its sender sends in full from then on: this repairs the
//! tree after a failure (Leitão, Pereira, Rodrigues: "Epidemic Broadcast Trees", 2007).

use crate::chain::{Hash256, NodeId};
use crate::proto::context::Context;
use crate::proto::limits::{
    ANNOUNCE_BURST, ANNOUNCE_RATE, ANNOUNCERS, PROTOCOL_BURST, PROTOCOL_RATE, PUBLICATIONS, PUBLISH_ANNOUNCE, PUBLISH_BURST,
    PUBLISH_RATE, PUBLISH_TIMEOUTS,
};
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, DropReason, Event, Misbehavior, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::util::{Rate, RecentIds, RecentMap, TokenBucket};
use crate::wire::Message;
use crate::wire::limits::{MAX_DATA, MAX_IDS, MAX_TEXT};
use bytes::Bytes;
use rand::{Rng, RngExt};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
const MESSAGES: Rate = Rate { burst: PROTOCOL_BURST, count: PROTOCOL_RATE, per: SECOND };
const NEW_MESSAGES: Rate = Rate { burst: PUBLISH_BURST, count: PUBLISH_RATE, per: SECOND };
const ANNOUNCEMENTS: Rate = Rate { burst: ANNOUNCE_BURST, count: ANNOUNCE_RATE, per: SECOND };

/// A peer that supports custom protocols.
struct Neighbor {
    id: NodeId,
    /// New messages are only announced to it.
    announce_only: bool,
    /// Messages to be announced to it.
    announcements: Vec<Hash256>,
    /// Messages that it may still send, and among them new published messages and announcements.
    messages: TokenBucket,
    new_messages: TokenBucket,
    new_announcements: TokenBucket,
}

/// An announced message that has not arrived yet.
struct Missing {
    since: Time,
    /// The neighbors that have it.
    announcers: Vec<ConnectionId>,
}

pub(super) struct PublishRelay {
    neighbors: SmallMap<ConnectionId, Neighbor>,
    seen: RecentIds,
    /// The last messages, for neighbors that missed them.
    recent: RecentMap<Hash256, Message>,
    missing: BTreeMap<Hash256, Missing>,
    /// When the last new message arrived.
    last_arrival: Time,
    /// Whether [`Timer::AnnouncePublished`] is set.
    announcing: bool,
}

impl Default for PublishRelay {
    fn default() -> Self {
        Self {
            neighbors: SmallMap::new(),
            seen: RecentIds::default(),
            recent: RecentMap::new(PUBLICATIONS),
            missing: BTreeMap::new(),
            last_arrival: Time(0),
            announcing: false,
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
fn publication_id(origin: &NodeId, nonce: u64, texts: [&str; 2], data: &[u8]) -> Hash256 {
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

    #[cfg(test)]
    pub(super) fn missing(&self) -> usize {
        self.missing.len()
    }

    /// Adds a peer. Of more than [`Relay::mesh`](crate::proto::Relay) peers, a random choice gets messages in full.
    pub(super) fn add_neighbor(&mut self, cx: &mut Context, connection: ConnectionId, id: NodeId) {
        let (mesh, count) = (cx.config.relay.mesh, self.neighbors.len());
        let in_full = self.neighbors.values_mut().filter(|neighbor| !neighbor.announce_only);
        let mut in_full: Vec<_> = in_full.collect();
        let mut announce_only = in_full.len() >= mesh;
        if announce_only && !in_full.is_empty() {
            let place = cx.rng.random_range(0..=count);
            if let Some(replaced) = in_full.get_mut(place) {
                (replaced.announce_only, announce_only) = (true, false);
            }
        }
        let neighbor = Neighbor {
            id,
            announce_only,
            announcements: Vec::new(),
            messages: TokenBucket::default(),
            new_messages: TokenBucket::default(),
            new_announcements: TokenBucket::default(),
        };
        self.neighbors.insert(connection, neighbor);
    }

    pub(super) fn remove_neighbor(&mut self, connection: ConnectionId) -> Option<NodeId> {
        self.neighbors.remove(&connection).map(|neighbor| neighbor.id)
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
        self.relay(cx, peers, id, Message::Publish { origin, nonce, topic, kind, data }, None);
    }

    /// Handles a published message. Returns whether it is new.
    pub(super) fn on_published(&mut self, cx: &mut Context, peers: &mut Peers, from: ConnectionId, message: &Message) -> bool {
        let Message::Publish { origin, nonce, topic, kind, data } = message else { return false };
        let id = publication_id(origin, *nonce, [topic, kind], data);
        let is_new = !self.seen.contains(&id.0);
        if let Some((neighbor, peer)) = self.neighbors.get_mut(&from).zip(peers.get(&from)) {
            if is_new && !neighbor.new_messages.take(1 + data.len() as u64 / 1_024, &peer.adapt(&NEW_MESSAGES), cx.now) {
                cx.report_dropped(id, from, DropReason::RateLimited);
                return false;
            }
            let was_full = !std::mem::replace(&mut neighbor.announce_only, !is_new);
            if !is_new && was_full {
                peers.send(cx, from, Message::Prune);
            }
        }
        if is_new {
            self.relay(cx, peers, id, message.clone(), Some(from));
        } else {
            cx.report_dropped(id, from, DropReason::Duplicate);
        }
        is_new
    }

    /// Sends or announces a new message to all neighbors but the one it came from.
    fn relay(&mut self, cx: &mut Context, peers: &mut Peers, id: Hash256, message: Message, from: Option<ConnectionId>) {
        self.seen.insert(&id.0);
        self.last_arrival = cx.now;
        let announcers = self.missing.remove(&id).map_or_else(Vec::new, |missing| missing.announcers);
        self.recent.insert(id, message.clone());
        if let Message::Publish { topic, kind, data, .. } = &message {
            cx.event(Event::Published { id, topic: topic.clone(), kind: kind.clone(), bytes: data.len(), from });
        }
        let mut receivers = Vec::new();
        for (connection, neighbor) in self.neighbors.iter_mut().filter(|(connection, _)| Some(**connection) != from) {
            if neighbor.announce_only {
                if neighbor.announcements.len() < PUBLICATIONS && !announcers.contains(connection) {
                    neighbor.announcements.push(id);
                    cx.report_relayed(id, &[*connection]);
                }
            } else {
                receivers.push(*connection);
            }
        }
        if !self.announcing && self.neighbors.values().any(|neighbor| !neighbor.announcements.is_empty()) {
            self.announcing = true;
            cx.set_timer(cx.config.timing.announce.max(PUBLISH_ANNOUNCE), Timer::AnnouncePublished);
        }
        cx.report_relayed(id, &receivers);
        peers.broadcast(cx, receivers, message);
    }

    pub(super) fn on_announce_timer(&mut self, cx: &mut Context, peers: &mut Peers) {
        self.announcing = false;
        for (connection, neighbor) in self.neighbors.iter_mut() {
            for ids in std::mem::take(&mut neighbor.announcements).chunks(MAX_IDS) {
                peers.send(cx, *connection, Message::AnnouncePublished { ids: ids.to_vec() });
            }
        }
    }

    /// A neighbor announced messages. They usually arrive in full from another one.
    pub(super) fn on_announced(&mut self, cx: &mut Context, peers: &Peers, from: ConnectionId, ids: &[Hash256]) {
        let Some((neighbor, peer)) = self.neighbors.get_mut(&from).zip(peers.get(&from)) else { return };
        let rate = peer.adapt(&ANNOUNCEMENTS);
        for id in ids.iter().filter(|id| !self.seen.contains(&id.0)) {
            if let Some(Missing { announcers, .. }) = self.missing.get_mut(id) {
                if announcers.len() < ANNOUNCERS && !announcers.contains(&from) {
                    announcers.push(from);
                }
            } else if neighbor.new_announcements.take(1, &rate, cx.now) {
                self.missing.insert(*id, Missing { since: cx.now, announcers: vec![from] });
                cx.set_timer(cx.config.timing.shortest_request_timeout(), Timer::MissingPublication(*id));
            }
        }
    }

    /// An announced message has not arrived in time: requests it from the next neighbor that has it.
    pub(super) fn on_missing_timer(&mut self, cx: &mut Context, peers: &mut Peers, id: Hash256) {
        let Some(Missing { since, announcers }) = self.missing.get_mut(&id) else { return };
        let timeout = cx.config.timing.shortest_request_timeout();
        // While other messages arrive, this one probably waits behind them.
        if cx.now.since(self.last_arrival) < timeout && cx.now.since(*since) < timeout * PUBLISH_TIMEOUTS {
            return cx.set_timer(timeout, Timer::MissingPublication(id));
        }
        announcers.retain(|connection| self.neighbors.contains_key(connection));
        if announcers.is_empty() {
            self.missing.remove(&id);
            return;
        }
        let connection = announcers.remove(0);
        if let Some(neighbor) = self.neighbors.get_mut(&connection) {
            neighbor.announce_only = false;
        }
        peers.send(cx, connection, Message::GetPublished { ids: vec![id] });
        cx.set_timer(timeout, Timer::MissingPublication(id));
    }

    /// A neighbor missed messages. From now on it gets them in full.
    pub(super) fn on_request(&mut self, cx: &mut Context, peers: &mut Peers, from: ConnectionId, ids: &[Hash256]) {
        if let Some(neighbor) = self.neighbors.get_mut(&from) {
            neighbor.announce_only = false;
        }
        // Each one once, however often it is requested.
        let ids: SmallSet<_> = ids.iter().collect();
        for message in ids.into_iter().filter_map(|id| self.recent.get(id)) {
            peers.serve(cx, from, message.clone());
        }
    }

    /// A neighbor gets its messages from another one.
    pub(super) fn on_prune(&mut self, from: ConnectionId) {
        if let Some(neighbor) = self.neighbors.get_mut(&from) {
            neighbor.announce_only = true;
        }
    }
}
