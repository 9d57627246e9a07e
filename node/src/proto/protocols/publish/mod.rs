//! Relays published messages.
//!
//! A message spreads as `gossip` describes, over the links where [pushing] it is faster. Over the
//! others, it is only announced, but at once, so that each node downloads a single copy.
//!
//! To *push* a message is to send it in full, unasked. To *announce* it is to send its id, which a
//! peer that lacks it then requests. Each node ranks the peers that push to it (`Gossip::pushers`)
//! by who delivers first, and asks those that mostly send duplicates to stop.
//!
//! A large message is cut into [pieces](crate::wire::Piece), each a gossip item of its own. A node
//! passes them on as they arrive, so no hop waits for the whole. Observers still see one message,
//! whose path is that of its first piece.
//!
//! | File | Topic |
//! |---|---|
//! | `arrivals` | accepts new messages and pieces, and passes them on |
//! | `pushing` | whether to push one to a peer |
//! | `delivery` | sends what gossip has chosen, and answers requests |
//! | `unfinished` | the messages of which some pieces are missing |
//! | `cache` | the complete messages that peers can request |
//! | `own_chat` | keeps the user's rumors for peers that are offline |

mod arrivals;
mod cache;
mod delivery;
mod own_chat;
mod pushing;
mod unfinished;

pub(in crate::proto) use own_chat::Reader;

use crate::chain::{Hash256, NodeId};
use crate::proto::context::Context;
use crate::proto::feed::Feed;
use crate::proto::gossip::Gossip;
use crate::proto::limits::{PROTOCOL_BURST, PROTOCOL_RATE, UNFINISHED_BYTES};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, DropReason, Misbehavior, Time};
use crate::small_map::SmallMap;
use crate::util::{Rate, TokenBucket};
use crate::wire::limits::{MAX_DATA, MAX_TEXT};
use crate::wire::{Capabilities, Message};
use bytes::Bytes;
use cache::{Cache, Kept};
use own_chat::OwnChat;
use rand::{Rng, RngExt};
use sha2::{Digest, Sha256};
use std::time::Duration;
use unfinished::Unfinished;

const MESSAGES: Rate =
    Rate { burst: PROTOCOL_BURST, count: PROTOCOL_RATE, per: Duration::from_secs(1) };

/// A node's state for spreading the published messages of custom protocols.
pub(super) struct PublishRelay {
    /// The peers that support custom protocols, each with the rate limiter for its protocol
    /// messages.
    neighbors: SmallMap<ConnectionId, TokenBucket>,
    cache: Cache,
    unfinished: Unfinished,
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
            cache: Cache::default(),
            unfinished: Unfinished::default(),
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
            let has_relayed = self.cache.len() > 0;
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
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        to: ConnectionId,
        reader: Reader,
    ) {
        let ids = self.own_chat.offer(cx.config.address_scope, reader, cx.now);
        self.announce(cx, peers, &ids, &[to]);
    }

    /// Returns a published message or a piece by its id, if peers can still request it.
    fn kept(&self, id: &Hash256) -> Option<Kept<'_>> {
        self.cache
            .get(id)
            .or_else(|| self.unfinished.piece(id).map(Kept::Piece))
            .or_else(|| self.own_chat.get(id).map(Kept::Whole))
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
        self.accept(cx, peers, id, &Message::Publish { origin, nonce, topic, kind, data }, None);
    }

    /// Gives up the messages whose pieces have stopped arriving.
    pub(super) fn expire_pieces(&mut self, cx: &mut Context) {
        self.unfinished.on_timer(cx, &mut self.gossip.inventory);
    }

    /// Returns the name, current size and limit of each bounded collection.
    pub(super) fn sizes(&self) -> impl Iterator<Item = (&'static str, usize, usize)> {
        let unfinished =
            ("bytes of unfinished messages", self.unfinished.bytes(), UNFINISHED_BYTES);
        self.gossip.sizes().into_iter().chain([unfinished])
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
