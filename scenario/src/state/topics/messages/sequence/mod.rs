//! Keeps the last rows of the [`Sequence`] diagram, and finds out what has become of each message.
//!
//! A message to a peer has no number on the wire. So an arrival belongs to the oldest message with
//! the same nodes and content that is still expected. The sender's driver tells which datagrams its
//! link has lost or duplicated, and the end of a connection loses the rest.
//!
//! The diagram is not part of a history, so it keeps its rows in their public form.

use crate::state::limits::{
    LATE_MESSAGE, SEQUENCE_BYTES, SEQUENCE_FAULTS, SEQUENCE_NAMES, SEQUENCE_REPORTS, SEQUENCE_ROWS,
};
use crate::state::model::{
    Mark, NodeValues, ProtocolValue, RunFailure, Sequence, SequenceEntry, SequenceMessage,
    SequenceRow, Severity,
};
use crate::state::topics::context::Context;
use crate::state::topics::names::Names;
use crate::values::format::plural;
use rumormill_node::proto::{DisconnectReason, Event, MessageCause, MessageContent, MessageStep};
use rumormill_node::util::sanitize;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// The names of a message's sender and receiver. The receiver is `None` for published messages.
type Route = (String, Option<String>);

/// The number of the diagram's row that stands for all evicted rows. Rows of failures count down
/// from `u64::MAX`.
const GAP_NUMBER: u64 = u64::MAX / 2;

/// The location of a message in the sequence diagram: its row, and its position in that row.
#[derive(Clone, Copy)]
struct Place {
    row: u64,
    /// The message's position among the copies of a broadcast, or 0 for the first or only one.
    part: usize,
}

/// When a node last received a message and last changed, which links causes to effects in the
/// diagram.
#[derive(Clone, Default)]
struct Activity {
    /// When the node last received a message.
    received_at: Duration,
    /// The places in the diagram that show the message which the node received last.
    received: Vec<Place>,
    /// The number of the first row after the node's last change. A message of an earlier row that
    /// arrives now was sent before that change.
    changed_before: u64,
}

/// A message in flight, whose arrival is still expected.
#[derive(Clone)]
struct Expected {
    place: Place,
    /// The number that the sender has given the message.
    number: u64,
    copies: usize,
}

#[derive(Clone, Default)]
struct RouteState {
    /// The messages in flight on a route, oldest first.
    expected: VecDeque<Expected>,
    /// The highest row number of a message that has arrived on the route.
    last_arrived: u64,
}

#[derive(Clone, Default)]
pub(crate) struct SequenceFold {
    protocols: Vec<String>,
    value_names: Vec<String>,
    /// The rows of the sequence diagram, oldest first. Their numbers are consecutive.
    rows: VecDeque<Arc<SequenceRow>>,
    next_number: u64,
    /// The total size of the texts and data in the diagram's rows, in bytes.
    bytes: usize,
    reports: VecDeque<Arc<SequenceRow>>,
    earlier: Arc<BTreeMap<String, NodeValues>>,
    earlier_faults: VecDeque<Arc<SequenceRow>>,
    activities: BTreeMap<String, Activity>,
    routes: BTreeMap<Route, RouteState>,
    /// The last protocol values of the nodes that are down, by node name.
    stopped: BTreeMap<String, NodeValues>,
    /// The pairs of nodes between which a message has arrived, and whether they are still
    /// connected.
    links: BTreeMap<[String; 2], bool>,
}

impl SequenceFold {
    pub(crate) fn apply(&mut self, context: &Context<'_>, event: &Event) {
        let Context { node: index, names, .. } = *context;
        let at = context.at.output();
        let node = || names.node(index).into_owned();
        match event {
            Event::ProtocolMessage(step) => self.follow(at, node(), step, names),
            Event::Custom { protocol, text } => {
                learn(&mut self.protocols, protocol);
                self.note_change(at, &node());
                self.mark(at, node(), Mark::Report(sanitize(&names.replace_known_ids(text))));
                self.reports.extend(self.rows.back().cloned());
                self.reports.drain(..self.reports.len().saturating_sub(SEQUENCE_REPORTS));
            }
            Event::Agreed { .. } => self.note_change(at, &node()),
            Event::BlockBuilt { id, height } => {
                self.mark_chain(at, node(), format!("built block {height} ({})", id.short()), None);
            }
            Event::Reorg { depth, fork_height, .. } if !self.is_unused() => {
                let text = format!(
                    "reorg: dropped {} after block {fork_height}",
                    plural(*depth, "block", "blocks")
                );
                self.mark_chain(at, node(), text, Some(Severity::Warning));
            }
            Event::Started { .. }
                if let Some((node, values)) = self.stopped.remove_entry(&*names.node(index)) =>
            {
                // A restart ends the node at the same moment.
                if matches!(self.last_mark(at, &node), Some(Mark::Down(_))) {
                    self.bytes -= self.rows.pop_back().map_or(0, |row| size(&row));
                    self.next_number -= 1;
                }
                self.mark(
                    at,
                    node,
                    Mark::Values { values: Vec::new(), before_restart: Some(values) },
                );
            }
            Event::Disconnected { peer, reason, query: false, .. }
                if !self.routes.is_empty() || !self.links.is_empty() =>
            {
                let (node, peer) = (node(), names.peer(peer));
                for route in
                    [(node.clone(), Some(peer.clone())), (peer.clone(), Some(node.clone()))]
                {
                    self.lose(&route, "the connection ended");
                }
                if *reason != DisconnectReason::Duplicate {
                    self.change_link(at, node, peer, false);
                }
            }
            Event::NewPeer { peer, .. } if !self.links.is_empty() => {
                self.change_link(at, node(), names.peer(peer), true)
            }
            _ => {}
        }
    }

    /// Records that a protocol has set a value on a node. The values that one event sets share a
    /// row.
    pub(crate) fn set_value(&mut self, at: Duration, node: &str, name: &str, value: ProtocolValue) {
        learn(&mut self.value_names, name);
        self.note_change(at, node);
        match self.last_mark(at, node) {
            Some(Mark::Values { values, .. }) => {
                match values.iter_mut().find(|(known, _)| known == name) {
                    Some((_, old)) => *old = value,
                    None => values.push((name.to_owned(), value)),
                }
            }
            _ => self.mark(
                at,
                node.to_owned(),
                Mark::Values { values: vec![(name.to_owned(), value)], before_restart: None },
            ),
        }
    }

    fn mark_chain(&mut self, at: Duration, node: String, text: String, severity: Option<Severity>) {
        self.note_change(at, &node);
        self.mark(at, node, Mark::Note { text, severity });
    }

    /// Records that a node's state has changed, and marks the message that it has just received, if
    /// any, as the cause.
    fn note_change(&mut self, at: Duration, node: &str) {
        let activity = self.activities.entry(node.to_owned()).or_default();
        activity.changed_before = self.next_number;
        if activity.received_at != at {
            return;
        }
        for place in activity.received.drain(..) {
            if let Some(message) = message_mut(&mut self.rows, place) {
                message.has_effect = true;
            }
        }
    }

    pub(crate) fn stop(&mut self, at: Duration, node: &str, values: NodeValues, reason: &str) {
        self.stopped.insert(node.to_owned(), values);
        let routes: Vec<_> =
            self.routes.keys().filter(|(_, to)| to.as_deref() == Some(node)).cloned().collect();
        routes.iter().for_each(|route| self.lose(route, &format!("{node} went down")));
        // Its own row explains why it loses its peers, but not when they are back.
        self.links
            .iter_mut()
            .filter(|(ends, _)| ends.iter().any(|end| end == node))
            .for_each(|(_, is_up)| *is_up = false);
        self.mark(at, node.to_owned(), Mark::Down(sanitize(reason)));
    }

    /// Adds a row when the connection between two nodes that have exchanged messages ends or
    /// returns. Without these rows, nodes that can't reach each other would look as if they had
    /// nothing to say.
    fn change_link(&mut self, at: Duration, node: String, peer: String, is_up: bool) {
        if self
            .links
            .get_mut(&link(&node, &peer))
            .is_some_and(|was_up| std::mem::replace(was_up, is_up) != is_up)
        {
            self.mark(at, node, Mark::Link { peer, is_up });
        }
    }

    pub(crate) fn add_fault(&mut self, at: Duration, text: &str) {
        self.push(at, SequenceEntry::Fault(sanitize(text)));
    }

    fn follow(&mut self, at: Duration, node: String, step: &MessageStep, names: &Names) {
        let mut message =
            |from, to, MessageContent { protocol, kind, data, .. }: &MessageContent| {
                learn(&mut self.protocols, protocol);
                let (kind, data) = (sanitize(kind), sanitize(&names.replace_known_ids(data)));
                SequenceMessage { from, to, kind, data, ..SequenceMessage::default() }
            };
        match step {
            MessageStep::Sent { number, to, content, cause } => {
                let cause = cause.as_ref().and_then(|cause| match cause {
                    MessageCause::Message { from, kind } => {
                        Some(sanitize(&format!("{kind} from {}", names.peer(from))))
                    }
                    MessageCause::Timer(name) => Some(sanitize(&format!("the timer {name}"))),
                    _ => None,
                });
                let is_followed = to.map_or(names.count() > 1, |to| names.index_of(&to).is_some());
                let message = message(node.clone(), to.map(|to| names.peer(&to)), content);
                let route = (node, message.to.clone());
                let place = self.add_sent(
                    at,
                    SequenceMessage { cause, sent: Some(at), is_followed, ..message },
                );
                self.routes.entry(route).or_default().expected.push_back(Expected {
                    place,
                    number: *number,
                    copies: 1,
                });
                self.forget_excess();
            }
            MessageStep::Received { from, publication, content } => {
                let message =
                    message(names.peer(from), publication.is_none().then(|| node.clone()), content);
                self.receive(at, node, *publication, message);
            }
            MessageStep::Lost { number, reason } => {
                self.set_copies(&node, *number, 0, Some(reason.to_string()))
            }
            MessageStep::Duplicated { number } => self.set_copies(&node, *number, 2, None),
            MessageStep::Stored => self.note_change(at, &node),
            MessageStep::Timer { name } => {
                // What follows isn't the effect of a message that has arrived at the same moment.
                self.note_received(at, node.clone(), Vec::new());
                self.mark(at, node, Mark::Timer(sanitize(name)));
            }
            _ => {}
        }
    }

    /// Adds a message to the last row if the two are a broadcast, or else gives it a row.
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
        let own = self
            .routes
            .range_mut((node.to_owned(), None)..)
            .take_while(|((from, _), _)| from == node);
        let Some(expected) = own
            .filter_map(|(_, route_state)| route_state.expected.back_mut())
            .find(|it| it.number == number)
        else {
            return;
        };
        expected.copies = copies;
        if let Some(message) = message_mut(&mut self.rows, expected.place) {
            message.loss = loss;
        }
    }

    fn receive(
        &mut self,
        at: Duration,
        node: String,
        publication: Option<u64>,
        mut message: SequenceMessage,
    ) {
        if publication.is_none()
            && !self.stopped.contains_key(&message.from)
            && message.from != node
        {
            self.links.entry(link(&node, &message.from)).or_insert(true);
        }
        let rows = &mut self.rows;
        let route_state = self.routes.get_mut(&(message.from.clone(), message.to.clone()));
        let found = route_state.and_then(|route_state| {
            let rank = |(position, expected): (usize, &Expected)| {
                let row = rows.get(position_of(rows, expected.place.row)?)?;
                let sent = row.entry.message()?.parts().nth(expected.place.part)?;
                let is_same = publication.map_or_else(
                    || {
                        sent.arrivals.len() < expected.copies
                            && (&sent.kind, &sent.data) == (&message.kind, &message.data)
                    },
                    |number| number == expected.number,
                );
                // One that was taken as lost may have been under way when its sender saw the
                // connection end.
                is_same.then(|| (sent.loss.as_ref().map(|_| usize::MAX - position), position))
            };
            Some((route_state.expected.iter().enumerate().filter_map(rank).min()?.1, route_state))
        });
        let Some((position, route_state)) = found else {
            message.arrivals.push((node.clone(), at));
            self.push(at, SequenceEntry::Message(message));
            return self.note_received(at, node, vec![self.last_place()]);
        };

        let Expected { place, copies, .. } = route_state.expected[position];
        let Some(sent) = message_mut(rows, place) else { return };
        sent.arrivals.push((node.clone(), at));
        sent.loss = None;

        // An arrow is drawn where its message is sent. If that would mislead, the arrival gets a
        // row of its own.
        let mut is_late =
            self.activities.get(&node).is_some_and(|activity| place.row < activity.changed_before);
        let is_again = publication.is_none() && sent.arrivals.len() > 1;
        if publication.is_none() {
            is_late |= place.row < route_state.last_arrived
                || sent.sent.is_some_and(|sent| at.saturating_sub(sent) >= LATE_MESSAGE);
            route_state.last_arrived = route_state.last_arrived.max(place.row);
            if sent.arrivals.len() == copies {
                route_state.expected.remove(position);
            }
        }
        if is_late && !is_again {
            sent.late_receivers.push(node.clone());
        }

        let mut places = vec![place];
        if is_late || is_again {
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
    fn lose(&mut self, route: &Route, reason: &str) {
        for expected in
            self.routes.get(route).into_iter().flat_map(|route_state| &route_state.expected)
        {
            if let Some(message) =
                message_mut(&mut self.rows, expected.place).filter(|message| message.is_under_way())
            {
                message.loss = Some(reason.to_owned());
            }
        }
    }

    /// Returns the last row's mark, if it is for this node and this moment.
    fn last_mark(&mut self, at: Duration, node: &str) -> Option<&mut Mark> {
        match &mut Arc::make_mut(self.rows.back_mut().filter(|row| row.at == at)?).entry {
            SequenceEntry::Mark { node: own, mark } if own == node => Some(mark),
            _ => None,
        }
    }

    fn mark(&mut self, at: Duration, node: String, mark: Mark) {
        self.push(at, SequenceEntry::Mark { node, mark });
    }

    fn push(&mut self, at: Duration, entry: SequenceEntry) {
        let row = SequenceRow { number: self.next_number, at, entry };
        (self.next_number, self.bytes) = (self.next_number + 1, self.bytes + size(&row));
        self.rows.push_back(Arc::new(row));
        self.forget_excess();
    }

    fn forget_excess(&mut self) {
        while self.rows.len() > SEQUENCE_ROWS || self.bytes > SEQUENCE_BYTES && self.rows.len() > 1
        {
            self.forget_oldest();
        }
    }

    fn forget_oldest(&mut self) {
        let Some(row) = self.rows.pop_front() else { return };
        self.bytes -= size(&row);
        match &row.entry {
            SequenceEntry::Mark { node, mark: Mark::Link { peer, .. } } => {
                _ = self.links.remove(&link(node, peer))
            }
            SequenceEntry::Mark { node, mark } => {
                let earlier = Arc::make_mut(&mut self.earlier);
                let mut values = earlier.remove(node);
                mark.apply(&mut values);
                earlier.extend(values.map(|values| (node.clone(), values)));
            }
            SequenceEntry::Message(message) => {
                for SequenceMessage { from, to, .. } in message.parts() {
                    let route = (from.clone(), to.clone());
                    let Some(route_state) = self.routes.get_mut(&route) else { continue };
                    route_state.expected.pop_front_if(|expected| expected.place.row == row.number);
                    if route_state.expected.is_empty() {
                        self.routes.remove(&route);
                    }
                }
            }
            SequenceEntry::Fault(_) => {
                self.earlier_faults.push_back(Arc::clone(&row));
                if self.earlier_faults.len() > SEQUENCE_FAULTS {
                    self.earlier_faults.pop_front();
                }
            }
            _ => {}
        }
    }

    /// Returns whether no custom protocol has done anything yet.
    fn is_unused(&self) -> bool {
        self.protocols.is_empty() && self.value_names.is_empty()
    }

    /// Returns the rows that stand for the evicted part of the diagram: its faults, and a row that
    /// says that the rest is missing.
    fn forgotten_part(&self) -> Vec<Arc<SequenceRow>> {
        let Some(first) = self.rows.front().filter(|first| first.number > 0) else {
            return Vec::new();
        };
        let entry =
            SequenceEntry::Gap("only faults and claims are kept from before this line".to_owned());
        let gap = Arc::new(SequenceRow { number: GAP_NUMBER, at: first.at, entry });
        self.earlier_faults.iter().cloned().chain([gap]).collect()
    }

    /// Returns the sequence diagram, with the run's failures inserted at their times, or `None` if
    /// no protocol has done anything.
    pub(crate) fn snapshot(&self, failures: &[Arc<RunFailure>], names: &Names) -> Option<Sequence> {
        if self.is_unused() && !failures.iter().any(|failure| failure.is_of_protocol()) {
            return None;
        }
        let mut rows = if failures.is_empty() { Vec::new() } else { self.forgotten_part() };
        rows.extend(self.rows.iter().cloned());
        let entries = failures.iter().flat_map(|failure| {
            let marks = failure.marks.iter().map(|mark| {
                (
                    mark.at,
                    SequenceEntry::Mark {
                        node: names.node(mark.node).into_owned(),
                        mark: Mark::Evidence(mark.text.clone()),
                    },
                )
            });
            marks.chain([(failure.at, SequenceEntry::Failure(Arc::clone(failure)))])
        });
        // The runner learns of a failure after the events around it, so these rows have numbers of
        // their own.
        for (number, (at, entry)) in (0..=u64::MAX).rev().zip(entries) {
            // A part of a failure follows the other marks of its event, and not its messages.
            let is_beside = |row: &Arc<SequenceRow>| {
                row.at == at && row.entry.message().is_none() && row.entry.nodes().eq(entry.nodes())
            };
            let beside =
                rows.iter().rposition(is_beside).filter(|_| entry.nodes().next().is_some());
            let position = beside
                .or_else(|| rows.iter().rposition(|row| row.at <= at))
                .map_or(0, |before| before + 1);
            rows.insert(position, Arc::new(SequenceRow { number, at, entry }));
        }
        let (protocols, value_names, earlier) =
            (self.protocols.clone(), self.value_names.clone(), Arc::clone(&self.earlier));
        Some(Sequence {
            protocols,
            value_names,
            rows,
            reports: self.reports.clone().into(),
            earlier,
            ..Sequence::default()
        })
    }
}

fn link(first: &str, second: &str) -> [String; 2] {
    [first.min(second).to_owned(), first.max(second).to_owned()]
}

fn learn(names: &mut Vec<String>, name: &str) {
    if names.len() < SEQUENCE_NAMES && names.iter().all(|known| known != name) {
        names.push(name.to_owned());
    }
}

/// Returns the size in bytes of the parts of a row that can be long. It only changes when a
/// broadcast grows.
fn size(row: &SequenceRow) -> usize {
    match &row.entry {
        SequenceEntry::Mark { mark: Mark::Report(text) | Mark::Timer(text), .. } => text.len(),
        entry => entry.message().map_or(0, |message| message.parts().map(message_size).sum()),
    }
}

fn message_size(message: &SequenceMessage) -> usize {
    message.kind.len() + message.data.len()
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

fn position_of(rows: &VecDeque<Arc<SequenceRow>>, number: u64) -> Option<usize> {
    usize::try_from(number.checked_sub(rows.front()?.number)?).ok()
}

fn message_mut(
    rows: &mut VecDeque<Arc<SequenceRow>>,
    Place { row, part }: Place,
) -> Option<&mut SequenceMessage> {
    let position = position_of(rows, row)?;
    let (SequenceEntry::Message(first) | SequenceEntry::Arrival(first)) =
        &mut Arc::make_mut(rows.get_mut(position)?).entry
    else {
        return None;
    };
    match part.checked_sub(1) {
        Some(copy) => first.copies.get_mut(copy),
        None => Some(first),
    }
}

#[cfg(test)]
mod tests;
