//! Accepts new published messages and pieces, and passes them on.

use super::pushing::Offer;
use super::unfinished::Assembly;
use super::{Kept, PublishRelay, is_older, publication_id};
use crate::chain::{Hash256, NodeId};
use crate::proto::context::Context;
use crate::proto::feed::Feed;
use crate::proto::gossip::{Arrival, Audience, Deliveries, Form, Item, Route};
use crate::proto::limits::publish_cost;
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, DropReason, Event, Misbehavior, Time, chat};
use crate::wire::limits::MAX_WHOLE_DATA;
use crate::wire::{Message, Piece, encoded_len, piece_id};
use std::sync::Arc;

/// How many messages a node must have relayed before it pushes its own to all peers. Until then, it
/// pushes them to at most [`RelayConfig::mesh`](crate::proto::RelayConfig) peers, like those of
/// other nodes.
const INITIAL_MESSAGES: usize = 8;

/// A message or a piece that a peer has sent.
#[derive(Clone, Copy)]
struct Incoming {
    id: Hash256,
    from: ConnectionId,
    origin: NodeId,
    /// The length of its data.
    bytes: usize,
    /// What it counts against its sender's rate limit.
    cost: u64,
}

impl PublishRelay {
    /// Handles a `Publish` or a `Piece`. Returns the whole message if the node has just got it.
    pub(in crate::proto::protocols) fn on_published(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
        message: &Message,
    ) -> Option<Message> {
        let new = match message {
            Message::Piece { piece } => self.on_piece(cx, peers, from, piece),
            _ => self.on_whole(cx, peers, from, message),
        };
        self.gossip.fetcher.request(cx, peers, from);
        new
    }

    fn on_whole(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
        message: &Message,
    ) -> Option<Message> {
        let Message::Publish { origin, data, .. } = message else { return None };
        let id = id_of(message)?;
        let cost = publish_cost(data.len());
        let incoming = Incoming { id, from, origin: *origin, bytes: data.len(), cost };

        match self.admit(cx, peers, incoming) {
            Ok(arrival) => {
                self.accept(cx, peers, id, message, Some(from));
                self.gossip.pushers.on_first(cx, peers, from, arrival);
                Some(message.clone())
            }
            Err(reason) => {
                cx.report_dropped(id, from, reason);
                None
            }
        }
    }

    fn on_piece(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        from: ConnectionId,
        piece: &Arc<Piece>,
    ) -> Option<Message> {
        let id = piece.id();
        if !piece.is_proven() {
            cx.report_dropped(id, from, DropReason::Invalid);
            peers.penalize(cx, from, Misbehavior::InvalidPiece);
            self.gossip.fetcher.on_not_found(cx, peers, from, &[id]);
            return None;
        }

        // Together, the pieces cost no more than the whole message.
        let range = piece.range();
        let cost = publish_cost(range.end) - publish_cost(range.start);
        let incoming = Incoming { id, from, origin: piece.origin, bytes: range.len(), cost };
        let arrival = match self.admit(cx, peers, incoming) {
            Ok(arrival) => arrival,
            Err(reason) => {
                self.report_dropped_piece(cx, piece, from, reason);
                return None;
            }
        };

        let is_complete = self.unfinished.add(cx, &mut self.gossip.inventory, piece, from);
        self.gossip.note_arrival(&id, Some(from), cx.now);
        let mut deliveries = Deliveries::default();
        self.spread(cx, peers, piece_item(piece), &mut deliveries);
        self.deliver(cx, peers, deliveries);
        self.gossip.pushers.on_first(cx, peers, from, arrival);

        if !is_complete {
            return None;
        }
        let assembly = self.unfinished.remove(&piece_id(id, 0))?;
        self.finish(cx, peers, &assembly, from)
    }

    /// Decides whether to accept what a peer has sent, and returns how it has come.
    fn admit(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        incoming: Incoming,
    ) -> Result<Arrival, DropReason> {
        let Incoming { id, from, origin, bytes, cost } = incoming;
        let was_requested = self.gossip.fetcher.on_item(peers, from, &id, bytes, cx.now);

        if let Some(mut holders) = self.gossip.inventory.holders(&id) {
            holders.add(from);
            if peers.get(&from).is_some_and(is_older) && bytes > MAX_WHOLE_DATA {
                // It would push every large message, whatever that costs.
                self.gossip.pushers.decline(cx, peers, from);
            } else {
                self.gossip.pushers.on_duplicate(cx, peers, from);
            }
            return Err(DropReason::Duplicate);
        }

        if let Some(peer) = peers.get_mut(&from)
            && peer.may_publish(cost, cx.now)
        {
            return Ok(Arrival::new(was_requested, peer.id == origin));
        }
        self.gossip.fetcher.postpone(cx, peers, from, id, bytes);
        Err(DropReason::RateLimited)
    }

    /// Reports a proven piece that the node has dropped, if that piece stands for its message.
    fn report_dropped_piece(
        &mut self,
        cx: &mut Context,
        piece: &Piece,
        from: ConnectionId,
        reason: DropReason,
    ) {
        if !piece.is_first() {
            return;
        }

        let id = piece.id();
        if let Some(assembly) = self.unfinished.get_mut(&id)
            && reason == DropReason::Duplicate
        {
            cx.metrics.count_drop(reason);
            assembly.duplicates.insert(from);
        } else {
            cx.report_dropped(self.cache.message_id(&id).unwrap_or(id), from, reason);
        }
    }

    /// Takes in a new message that is this node's own or has arrived whole, and passes it on.
    pub(super) fn accept(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        id: Hash256,
        message: &Message,
        from: Option<ConnectionId>,
    ) {
        let is_own = from.is_none();
        let pieces = Piece::cut(message);
        self.gossip.note_arrival(&id, from, cx.now);
        self.report_new(cx, id, message, from);
        if let Some(first) = pieces.first()
            && let Some(assembly) = self.unfinished.remove(&first.id())
        {
            report_held_back(cx, id, &assembly);
        }

        let mut deliveries = Deliveries::default();
        for piece in &pieces {
            let is_new = self.gossip.note_arrival(&piece.id(), from, cx.now);
            if is_new {
                self.spread(cx, peers, Item { is_own, ..piece_item(piece) }, &mut deliveries);
            }
        }

        let form = if pieces.is_empty() { Form::Only } else { Form::Joined };
        let item = Item { is_own, form, ..Item::new(id, encoded_len(message)) };
        self.spread(cx, peers, item, &mut deliveries);
        self.cache.insert(id, message, pieces);
        self.deliver(cx, peers, deliveries);
    }

    /// Joins a message whose last piece has come from `last_sender`, and returns it if it is new.
    fn finish(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        assembly: &Assembly,
        last_sender: ConnectionId,
    ) -> Option<Message> {
        let (pieces, senders): (Vec<_>, Vec<_>) = assembly.pieces().cloned().unzip();
        let message = Piece::join(&pieces);
        let id = id_of(&message)?;
        let is_new = self.gossip.note_arrival(&id, None, cx.now);
        if !is_new {
            return None;
        }

        let is_connected = self.neighbors.contains_key(&senders[0]);
        let from = if is_connected { senders[0] } else { last_sender };
        self.report_new(cx, id, &message, Some(from));
        cx.event(Event::Assembled { id, from: senders });
        report_held_back(cx, id, assembly);

        let piece_ids: Vec<_> = pieces.iter().map(|piece| piece.id()).collect();
        let mut deliveries = Deliveries::default();
        let item = Item { form: Form::Joined, ..Item::new(id, encoded_len(&message)) };
        self.spread(cx, peers, item, &mut deliveries);
        self.cache.insert(id, &message, pieces);
        self.deliver(cx, peers, deliveries);
        self.announce_to_newcomers(cx, peers, &piece_ids, assembly.started);
        Some(message)
    }

    /// Announces all pieces of a message to the peers that have connected since it `started` to
    /// arrive. They have only heard of the later ones.
    fn announce_to_newcomers(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        piece_ids: &[Hash256],
        started: Time,
    ) {
        let mut newcomers = Vec::new();
        for (connection, peer) in peers.iter() {
            let is_receiver = Feed::Published.is_relayed_to(peer) && Form::FirstPiece.suits(peer);
            if is_receiver && peer.times.ready > Some(started) {
                newcomers.push(*connection);
            }
        }

        if !newcomers.is_empty() {
            self.announce(cx, peers, piece_ids, &newcomers);
        }
    }

    /// Sends or announces a new item to the neighbors that lack it.
    fn spread(&mut self, cx: &mut Context, peers: &Peers, item: Item, deliveries: &mut Deliveries) {
        if item.form != Form::Only && !peers.values().any(|peer| item.form.suits(peer)) {
            return;
        }

        // No peer has the node's own message yet, so even those that have declined pushes get it.
        let is_for_all = item.is_own && self.cache.len() >= INITIAL_MESSAGES;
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
        self.gossip.spread(cx, peers, item, route, deliveries);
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

    pub(in crate::proto::protocols) fn on_announced(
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
}

/// Returns the id of a `Publish` or a `Piece`.
pub(super) fn id_of(message: &Message) -> Option<Hash256> {
    match message {
        Message::Publish { origin, nonce, topic, kind, data } => {
            Some(publication_id(origin, *nonce, [topic, kind], data))
        }
        Message::Piece { piece } => Some(piece.id()),
        _ => None,
    }
}

fn piece_item(piece: &Arc<Piece>) -> Item {
    Item {
        whole_bytes: piece.size as usize,
        form: if piece.is_first() { Form::FirstPiece } else { Form::LaterPiece },
        ..Item::new(piece.id(), Kept::Piece(piece).bytes())
    }
}

/// Reports what has happened to a message's first piece before the message had an id.
fn report_held_back(cx: &mut Context, id: Hash256, assembly: &Assembly) {
    let receivers: Vec<_> = assembly.receivers.iter().copied().collect();
    cx.report_relayed(id, &receivers);
    for connection in &assembly.duplicates {
        cx.event(Event::Dropped { id, connection: *connection, reason: DropReason::Duplicate });
    }
}
