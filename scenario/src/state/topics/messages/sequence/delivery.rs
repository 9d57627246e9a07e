//! Follows each message of the sequence diagram from its sender to its arrival or its loss.
//!
//! A message to a peer has no number on the wire. So an arrival belongs to the oldest message with
//! the same nodes and content that is still expected. The sender's driver tells which datagrams its
//! link has lost or duplicated, and the end of a connection loses the rest. The diagram of a single
//! node has only that node's own end of each message.

use super::{
    Expected, Place, Route, RouteState, SequenceFold, link, message_mut, message_size, position_of,
    remember_name,
};
use crate::state::limits::LATE_MESSAGE;
use crate::state::model::{Mark, SequenceEntry, SequenceMessage, SequenceRow};
use crate::state::topics::names::Names;
use rumormill_node::proto::{MessageCause, MessageContent, MessageStep};
use rumormill_node::util::sanitize;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

impl SequenceFold {
    /// Records a step in the life of a protocol's message: it is sent, lost or received.
    pub(super) fn apply_step(
        &mut self,
        at: Duration,
        node: String,
        step: &MessageStep,
        names: &Names,
    ) {
        match step {
            MessageStep::Sent { number, to, content, cause } => {
                let receiver = to.map(|to| names.peer(&to));
                let is_followed = match to {
                    Some(to) => names.index_of(to).is_some(),
                    None => names.count() > 1,
                };
                let message = SequenceMessage {
                    cause: cause.as_ref().and_then(|cause| describe_cause(cause, names)),
                    sent: Some(at),
                    is_followed,
                    ..self.new_message(node, receiver, content, names)
                };
                self.send(at, *number, message);
            }
            MessageStep::Received { from, publication, content } => {
                let receiver = publication.is_none().then(|| node.clone());
                let message = self.new_message(names.peer(from), receiver, content, names);
                self.receive(at, node, *publication, message);
            }
            MessageStep::Lost { number, reason } => {
                self.set_copies(&node, *number, 0, Some(reason.to_string()))
            }
            MessageStep::Duplicated { number } => self.set_copies(&node, *number, 2, None),
            MessageStep::Stored => self.note_change(at, &node),
            MessageStep::Timer { name } => {
                // Forget the last received message. What follows is the timer's effect, even if
                // that message arrived at the same moment.
                self.note_received(at, node.clone(), Vec::new());
                self.mark(at, node, Mark::Timer(sanitize(name)));
            }
            _ => {}
        }
    }

    /// Creates a message for the diagram, and notes that its protocol is in use.
    fn new_message(
        &mut self,
        from: String,
        to: Option<String>,
        content: &MessageContent,
        names: &Names,
    ) -> SequenceMessage {
        remember_name(&mut self.protocols, &content.protocol);
        let kind = sanitize(&content.kind);
        let data = sanitize(&names.replace_known_ids(&content.data));
        SequenceMessage { from, to, kind, data, ..SequenceMessage::default() }
    }

    /// Adds a sent message to the diagram, and expects one copy of it to arrive.
    fn send(&mut self, at: Duration, number: u64, message: SequenceMessage) {
        let route = (message.from.clone(), message.to.clone());
        let place = self.add_sent(at, message);

        let expected = Expected { place, number, copies: 1 };
        self.routes.entry(route).or_default().expected.push_back(expected);
        self.forget_excess();
    }

    /// Adds a sent message to the diagram's last row if it is part of the same broadcast, or else
    /// gives it a new row. Returns its location.
    fn add_sent(&mut self, at: Duration, message: SequenceMessage) -> Place {
        if let Some(row) = self.rows.back_mut().filter(|row| is_broadcast(row, &message))
            && let SequenceRow { number, entry: SequenceEntry::Message(first), .. } =
                Arc::make_mut(row)
        {
            self.bytes += message_size(&message);
            first.copies.push(message);
            return Place { row: *number, part: first.copies.len() };
        }
        self.push(at, SequenceEntry::Message(message));
        self.last_place()
    }

    fn last_place(&self) -> Place {
        Place { row: self.next_number - 1, part: 0 }
    }

    /// Records how many copies of the message that a node has just sent will arrive: none if its
    /// link has lost it, and two if it has duplicated it.
    fn set_copies(&mut self, node: &str, number: u64, copies: usize, loss: Option<String>) {
        // The message is the latest one on one of the node's routes.
        let own_routes = self
            .routes
            .range_mut((node.to_owned(), None)..)
            .take_while(|((from, _), _)| from == node);
        let mut latest = own_routes.filter_map(|(_, route_state)| route_state.expected.back_mut());
        let Some(expected) = latest.find(|expected| expected.number == number) else { return };

        expected.copies = copies;
        if let Some(message) = message_mut(&mut self.rows, expected.place) {
            message.loss = loss;
        }
    }

    /// Records the arrival of a message at `node`. `publication` is the sender's number for a
    /// published message.
    fn receive(
        &mut self,
        at: Duration,
        node: String,
        publication: Option<u64>,
        mut message: SequenceMessage,
    ) {
        // A direct message shows that the two nodes are connected, unless its sender is down by
        // now.
        let is_direct = publication.is_none();
        if is_direct && !self.stopped.contains_key(&message.from) && message.from != node {
            self.links.entry(link(&node, &message.from)).or_insert(true);
        }

        let route = (message.from.clone(), message.to.clone());
        if let Some(route_state) = self.routes.get(&route)
            && let Some(position) = route_state.find(&self.rows, &message, publication)
        {
            self.receive_expected(at, node, &route, position);
            return;
        }

        // The sender isn't observed, or the row of the message is gone, so the message gets a new
        // row.
        message.arrivals.push((node.clone(), at));
        self.push(at, SequenceEntry::Message(message));
        self.note_received(at, node, vec![self.last_place()]);
    }

    /// Records the arrival at `node` of the message at `position` among those in flight on a route.
    ///
    /// A message's arrow is drawn in the row where it was sent. If that would mislead, because the
    /// message is late or arrives a second time, the arrival gets a row of its own too.
    fn receive_expected(&mut self, at: Duration, node: String, route: &Route, position: usize) {
        let Some(route_state) = self.routes.get_mut(route) else { return };
        let Expected { place, copies, .. } = route_state.expected[position];
        let Some(sent) = message_mut(&mut self.rows, place) else { return };
        sent.arrivals.push((node.clone(), at));
        sent.loss = None;

        let (_, receiver) = route;
        let is_direct = receiver.is_some();
        let has_receiver_changed =
            self.activities.get(&node).is_some_and(|activity| place.row < activity.changed_before);
        let was_overtaken = place.row < route_state.last_arrived;
        let was_slow = sent.sent.is_some_and(|sent| at.saturating_sub(sent) >= LATE_MESSAGE);
        let is_late = has_receiver_changed || (is_direct && (was_overtaken || was_slow));
        let is_repeat = is_direct && sent.arrivals.len() > 1;

        // A published message stays expected, because any number of nodes can receive it.
        if is_direct {
            route_state.last_arrived = route_state.last_arrived.max(place.row);
            if sent.arrivals.len() == copies {
                route_state.expected.remove(position);
            }
        }
        if is_late && !is_repeat {
            sent.late_receivers.push(node.clone());
        }

        let mut places = vec![place];
        if is_late || is_repeat {
            let arrival = arrival_at(sent, &node);
            self.push(at, SequenceEntry::Arrival(arrival));
            places.push(self.last_place());
        }
        self.note_received(at, node, places);
    }

    fn note_received(&mut self, at: Duration, node: String, places: Vec<Place>) {
        let activity = self.activities.entry(node).or_default();
        activity.received_at = at;
        activity.received = places;
    }

    /// Marks the messages that are in flight on a route as lost.
    pub(super) fn lose(&mut self, route: &Route, reason: &str) {
        let Some(route_state) = self.routes.get(route) else { return };
        for expected in &route_state.expected {
            if let Some(message) = message_mut(&mut self.rows, expected.place)
                && message.is_under_way()
            {
                message.loss = Some(reason.to_owned());
            }
        }
    }
}

impl RouteState {
    /// Returns the position of the message in flight that an arrival belongs to.
    ///
    /// That is the oldest match that isn't marked as lost. Otherwise it is the newest match, which
    /// may have been under way when its sender saw the connection end.
    fn find(
        &self,
        rows: &VecDeque<Arc<SequenceRow>>,
        arrived: &SequenceMessage,
        publication: Option<u64>,
    ) -> Option<usize> {
        let mut newest_lost = None;
        for (position, expected) in self.expected.iter().enumerate() {
            let Some(sent) = message_at(rows, expected.place) else { continue };
            let is_match = match publication {
                Some(number) => number == expected.number,
                None => {
                    sent.arrivals.len() < expected.copies
                        && sent.kind == arrived.kind
                        && sent.data == arrived.data
                }
            };
            if !is_match {
                continue;
            }

            if sent.loss.is_none() {
                return Some(position);
            }
            newest_lost = Some(position);
        }
        newest_lost
    }
}

fn message_at(rows: &VecDeque<Arc<SequenceRow>>, place: Place) -> Option<&SequenceMessage> {
    let row = rows.get(position_of(rows, place.row)?)?;
    row.entry.message()?.parts().nth(place.part)
}

/// Describes the input that made a protocol send a message, such as `vote from n2`.
fn describe_cause(cause: &MessageCause, names: &Names) -> Option<String> {
    let text = match cause {
        MessageCause::Message { from, kind } => format!("{kind} from {}", names.peer(from)),
        MessageCause::Timer(name) => format!("the timer {name}"),
        _ => return None,
    };
    Some(sanitize(&text))
}

/// Returns whether a message belongs to the broadcast in a row: it has the same sender, time and
/// content, and another receiver.
fn is_broadcast(row: &SequenceRow, message: &SequenceMessage) -> bool {
    let SequenceEntry::Message(first) = &row.entry else { return false };
    let is_same = (&first.from, first.sent, &first.kind, &first.data)
        == (&message.from, message.sent, &message.kind, &message.data);
    is_same
        && first.to.is_some()
        && message.to.is_some()
        && first.parts().all(|part| part.to != message.to)
}

/// Returns a copy of a message with only its arrivals at `node`, for the row that shows a late or
/// repeated arrival.
fn arrival_at(message: &SequenceMessage, node: &str) -> SequenceMessage {
    SequenceMessage {
        from: message.from.clone(),
        to: message.to.clone(),
        kind: message.kind.clone(),
        data: message.data.clone(),
        cause: message.cause.clone(),
        sent: message.sent,
        arrivals: message
            .arrivals
            .iter()
            .filter(|(receiver, _)| receiver == node)
            .cloned()
            .collect(),
        is_followed: message.is_followed,
        ..SequenceMessage::default()
    }
}
