//! Keeps the last rows of the [`Sequence`] diagram, and finds out what has become of each message.
//!
//! A row is a message, a fault, or a *mark*: something that happened at one node, such as a timer
//! or a new value. The copies of a broadcast share a row, as its *parts*. A *route* is a sender and
//! a receiver, and has the messages that are in flight between them. `delivery` matches each
//! arrival with the message that was sent.
//!
//! The diagram is not part of a history, so it keeps its rows in their public form.

mod delivery;

use crate::state::limits::{
    SEQUENCE_BYTES, SEQUENCE_FAULTS, SEQUENCE_NAMES, SEQUENCE_REPORTS, SEQUENCE_ROWS,
};
use crate::state::model::{
    Mark, NodeValues, ProtocolValue, RunFailure, Sequence, SequenceEntry, SequenceMessage,
    SequenceRow, Severity,
};
use crate::state::topics::context::Context;
use crate::state::topics::names::Names;
use crate::values::format::plural;
use rumormill_node::proto::{DisconnectReason, Event};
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
    /// The number of the first diagram row after the node's state last changed. A message from an
    /// earlier row that arrives now was sent before that change.
    changed_before: u64,
}

/// A message in flight, whose arrival is still expected.
#[derive(Clone)]
struct Expected {
    place: Place,
    /// The number that the sender has given the message.
    number: u64,
    /// How many copies will arrive: 0 if the link has lost the message, and 2 if it has duplicated
    /// it.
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
    /// The latest rows with reports, which outlast their eviction from `rows`.
    reports: VecDeque<Arc<SequenceRow>>,
    /// Each node's protocol values as of the first row that is still kept.
    earlier: Arc<BTreeMap<String, NodeValues>>,
    /// The latest of the evicted rows that show faults.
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
            Event::ProtocolMessage(step) => self.apply_step(at, node(), step, names),
            Event::Custom { protocol, text } => {
                remember_name(&mut self.protocols, protocol);
                self.note_change(at, &node());
                self.mark(at, node(), Mark::Report(sanitize(&names.replace_known_ids(text))));
                self.reports.extend(self.rows.back().cloned());
                self.reports.retain_back(SEQUENCE_REPORTS);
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
                self.restart(at, node, values);
            }
            Event::Disconnected { peer, reason, query: false, .. }
                if !self.routes.is_empty() || !self.links.is_empty() =>
            {
                self.disconnect(at, node(), names.peer(peer), reason);
            }
            Event::NewPeer { peer, .. } if !self.links.is_empty() => {
                self.change_link(at, node(), names.peer(peer), true)
            }
            _ => {}
        }
    }

    /// Marks the start of a node that has run before. `last_values` are its protocol values from
    /// when it stopped.
    fn restart(&mut self, at: Duration, node: String, last_values: NodeValues) {
        // An immediate restart replaces the row that says that the node is down.
        if matches!(self.last_mark(at, &node), Some(Mark::Down(_))) {
            self.bytes -= self.rows.pop_back().map_or(0, |row| size(&row));
            self.next_number -= 1;
        }
        self.mark(at, node, Mark::Values { values: Vec::new(), before_restart: Some(last_values) });
    }

    /// Records the end of a connection, which loses the messages in flight in both directions.
    fn disconnect(&mut self, at: Duration, node: String, peer: String, reason: &DisconnectReason) {
        for (from, to) in [(&node, &peer), (&peer, &node)] {
            self.lose(&(from.clone(), Some(to.clone())), "the connection ended");
        }
        if *reason != DisconnectReason::Duplicate {
            self.change_link(at, node, peer, false);
        }
    }

    /// Records that a protocol has set a value on a node. The values that one event sets share a
    /// row.
    pub(crate) fn set_value(&mut self, at: Duration, node: &str, name: &str, value: ProtocolValue) {
        remember_name(&mut self.value_names, name);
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

        let inbound: Vec<_> =
            self.routes.keys().filter(|(_, to)| to.as_deref() == Some(node)).cloned().collect();
        for route in &inbound {
            self.lose(route, &format!("{node} went down"));
        }

        // Mark the node's links as down without adding rows, because its own row explains why it
        // loses its peers. They get a row when they are back.
        for (ends, is_up) in &mut self.links {
            if ends.iter().any(|end| end == node) {
                *is_up = false;
            }
        }
        self.mark(at, node.to_owned(), Mark::Down(sanitize(reason)));
    }

    /// Adds a row when the connection between two nodes that have exchanged messages ends or
    /// returns. Without these rows, nodes that can't reach each other would look as if they had
    /// nothing to say.
    fn change_link(&mut self, at: Duration, node: String, peer: String, is_up: bool) {
        let Some(was_up) = self.links.get_mut(&link(&node, &peer)) else { return };
        if *was_up != is_up {
            *was_up = is_up;
            self.mark(at, node, Mark::Link { peer, is_up });
        }
    }

    pub(crate) fn add_fault(&mut self, at: Duration, text: &str) {
        self.push(at, SequenceEntry::Fault(sanitize(text)));
    }

    /// Returns the last row's mark, if it is for this node and this moment.
    fn last_mark(&mut self, at: Duration, node: &str) -> Option<&mut Mark> {
        let row = self.rows.back_mut().filter(|row| row.at == at)?;
        match &mut Arc::make_mut(row).entry {
            SequenceEntry::Mark { node: own, mark } if own == node => Some(mark),
            _ => None,
        }
    }

    fn mark(&mut self, at: Duration, node: String, mark: Mark) {
        self.push(at, SequenceEntry::Mark { node, mark });
    }

    fn push(&mut self, at: Duration, entry: SequenceEntry) {
        let row = SequenceRow { number: self.next_number, at, entry };
        self.next_number += 1;
        self.bytes += size(&row);
        self.rows.push_back(Arc::new(row));
        self.forget_excess();
    }

    /// Evicts the oldest rows until the diagram is within its limits. The last row always stays.
    fn forget_excess(&mut self) {
        while self.rows.len() > SEQUENCE_ROWS
            || (self.bytes > SEQUENCE_BYTES && self.rows.len() > 1)
        {
            self.forget_oldest();
        }
    }

    /// Evicts the oldest row of the sequence diagram. The protocol values and faults that it shows
    /// are kept, and the arrival of its messages is no longer expected.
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

        // The runner learns of a failure after the events around it, so its rows are inserted here,
        // and numbered down from `u64::MAX`.
        for (number, (at, entry)) in (0..=u64::MAX).rev().zip(failure_entries(failures, names)) {
            let position = failure_position(&rows, at, &entry);
            rows.insert(position, Arc::new(SequenceRow { number, at, entry }));
        }

        Some(Sequence {
            protocols: self.protocols.clone(),
            value_names: self.value_names.clone(),
            rows,
            reports: self.reports.clone().into(),
            earlier: Arc::clone(&self.earlier),
            ..Sequence::default()
        })
    }
}

/// Returns the diagram's entries for each failure of a run, with their times: first its evidence,
/// and then the failure itself.
fn failure_entries(failures: &[Arc<RunFailure>], names: &Names) -> Vec<(Duration, SequenceEntry)> {
    let mut entries = Vec::new();
    for failure in failures {
        for evidence in &failure.marks {
            let node = names.node(evidence.node).into_owned();
            let mark = Mark::Evidence(evidence.text.clone());
            entries.push((evidence.at, SequenceEntry::Mark { node, mark }));
        }
        entries.push((failure.at, SequenceEntry::Failure(Arc::clone(failure))));
    }
    entries
}

/// Returns the position among `rows` at which a failure or its evidence is inserted.
fn failure_position(rows: &[Arc<SequenceRow>], at: Duration, entry: &SequenceEntry) -> usize {
    // Evidence follows the other marks of its event, and not that event's messages.
    let is_same_event = |row: &Arc<SequenceRow>| {
        row.at == at && row.entry.message().is_none() && row.entry.nodes().eq(entry.nodes())
    };
    let is_evidence = entry.nodes().next().is_some();
    if is_evidence && let Some(mark) = rows.iter().rposition(is_same_event) {
        return mark + 1;
    }

    rows.iter().rposition(|row| row.at <= at).map_or(0, |before| before + 1)
}

/// Returns the key of the link between two nodes, which is the same from both ends.
fn link(first: &str, second: &str) -> [String; 2] {
    [first.min(second).to_owned(), first.max(second).to_owned()]
}

/// Adds a name to a list, unless the list already has it or is full.
fn remember_name(names: &mut Vec<String>, name: &str) {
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
