//! The sequence diagram of custom protocols or of one conversation, and the texts that the
//! dashboard and reports show for it.

use super::ids::with_short_ids;
use super::{ConversationLine, ProtocolValue, RunFailure, Severity};
use crate::values::format;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// The values that custom protocols have set on one node, by name.
pub type NodeValues = BTreeMap<String, ProtocolValue>;

/// A sequence diagram of what custom protocols have done lately. Nodes appear by their names, also
/// in texts and data.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sequence {
    /// The protocols that have sent or reported something.
    pub protocols: Vec<String>,
    /// The names of the values that the protocols have set, in the order in which they first
    /// appeared.
    pub value_names: Vec<String>,
    /// The rows of the sequence diagram, oldest first.
    pub rows: Vec<Arc<SequenceRow>>,
    /// The latest rows that show reports of custom protocols, including those that newer messages
    /// have evicted from `rows`.
    pub reports: Vec<Arc<SequenceRow>>,
    /// The protocol values of the running nodes before the diagram's first row, by node name.
    pub earlier: Arc<BTreeMap<String, NodeValues>>,
    /// The names of the node and the peer, if the diagram shows their
    /// [`Conversation`](super::Conversation).
    pub ends: Option<[String; 2]>,
    /// The number of messages of a conversation that the user's filter hides.
    pub hidden: u64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct SequenceRow {
    /// The number that identifies the row from snapshot to snapshot.
    pub number: u64,
    pub at: Duration,
    pub entry: SequenceEntry,
}

#[derive(Clone, Debug, PartialEq)]
pub enum SequenceEntry {
    /// A message, at the time at which it was sent if that is known.
    Message(SequenceMessage),
    /// The arrival of a message that was sent in an earlier row. It gets its own row if the message
    /// arrives out of order, after its receiver's state has changed, or for a second time.
    Arrival(SequenceMessage),
    /// Something that happened on one node.
    Mark {
        node: String,
        mark: Mark,
    },
    /// A fault that begins or ends.
    Fault(String),
    Failure(Arc<RunFailure>),
    /// A gap in the diagram where messages are missing, with its label.
    Gap(String),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Mark {
    /// The protocol values that one event has changed on a node, or its first ones after a restart.
    Values {
        values: Vec<(String, ProtocolValue)>,
        /// The values that the node had before it restarted, or `None` if it hasn't.
        before_restart: Option<NodeValues>,
    },
    Report(String),
    /// The node has stopped for the given reason.
    Down(String),
    /// Something that the node did which is evidence for the run's failure.
    Evidence(String),
    /// The node has lost a peer that it had exchanged messages with, or has it again.
    Link {
        peer: String,
        is_up: bool,
    },
    /// A note in a captured conversation about what its messages led to, or what happened to the
    /// node's chain.
    Note {
        text: String,
        severity: Option<Severity>,
    },
    /// The name of a timer that has led the protocol to a decision.
    Timer(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SequenceMessage {
    pub from: String,
    /// The name of the receiver, or `None` if the message is published to all nodes.
    pub to: Option<String>,
    pub kind: String,
    /// The message's payload, truncated if it is long.
    pub data: String,
    /// The input that the sender was handling when it sent the message, such as `vote from n2` or
    /// `the timer heartbeat`.
    pub cause: Option<String>,
    /// When the message was sent, or `None` if that wasn't observed.
    pub sent: Option<Duration>,
    /// The name of each node that received the message, with the time.
    pub arrivals: Vec<(String, Duration)>,
    /// Why the message was lost, if it was.
    pub loss: Option<String>,
    /// Whether the message's arrival would be observed. If not, only its receiver knows whether it
    /// has arrived.
    pub is_followed: bool,
    /// The captured frames that this message stands for. If there are any, `data` is their summary.
    pub frames: Vec<Arc<ConversationLine>>,
    /// The equal messages to other nodes that left at the same moment. Together they are a
    /// broadcast.
    pub copies: Vec<Self>,
    /// The receivers at which the message arrives in a later row of the diagram.
    pub late_receivers: Vec<String>,
    /// Whether a receiver has set a value, stored, claimed or reported something while it handled
    /// the message.
    pub has_effect: bool,
}

/// The delivery status of a message, as of the row of the diagram in which it is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliveryStatus {
    Arrived,
    UnderWay,
    Lost,
}

impl Sequence {
    /// Returns a node's protocol values after the row at `position`, or `None` if it was down.
    /// Values before a gap are unknown, so the map is then empty.
    pub fn values_at(&self, node: &str, position: usize) -> Option<NodeValues> {
        if self.rows.iter().skip(position).any(|row| matches!(row.entry, SequenceEntry::Gap(_))) {
            return Some(NodeValues::new());
        }

        let mut values = Some(self.earlier.get(node).cloned().unwrap_or_default());
        for row in self.rows.iter().take(position.saturating_add(1)) {
            if let SequenceEntry::Mark { node: own, mark } = &row.entry
                && own == node
            {
                mark.apply(&mut values);
            }
        }
        values
    }

    /// Returns, for each row, whether it only repeats an earlier message, as a heartbeat does.
    ///
    /// A message is a repeat if the same one was sent before with the same outcome, no fault and no
    /// local event on either node has been recorded since, and it has neither changed its
    /// receiver's state nor prompted a new answer.
    pub fn repeats(&self) -> Vec<bool> {
        // A conversation has no repeats to hide, because they are already folded into one row.
        if self.ends.is_some() {
            return vec![false; self.rows.len()];
        }

        // A message that drew a new answer is new too. Walk backward, so that this carries on to
        // the message that it answered in turn. An answer is known by its sender and its time: it
        // leaves at the moment when the message arrives.
        let mut repeats = self.seen_before();
        let mut new_answers = BTreeSet::new();
        for (row, is_repeat) in self.rows.iter().zip(&mut repeats).rev() {
            let Some(message) = row.entry.message() else { continue };
            let is_answered = |part: &SequenceMessage| {
                part.arrivals.iter().any(|(node, at)| new_answers.contains(&(node, *at)))
            };
            if message.parts().any(|part| part.has_effect || is_answered(part)) {
                *is_repeat = false;
            }

            if !*is_repeat
                && let SequenceEntry::Message(SequenceMessage { from, sent: Some(sent), .. }) =
                    &row.entry
            {
                new_answers.insert((from, *sent));
            }
        }
        repeats
    }

    /// Returns, for each row, whether the same message or timer has already appeared since the last
    /// fault and the last local events on its nodes.
    fn seen_before(&self) -> Vec<bool> {
        // These hold the position of the latest row of each sort. As an `Option`, a position is
        // greater than `None`, so `previous > barrier` means that there is a previous row, after
        // any barrier.
        let mut last_messages = BTreeMap::new();
        let mut last_timers = BTreeMap::new();
        let mut last_marks = BTreeMap::new();
        let mut last_fault = None;
        let mut new_messages = BTreeSet::new();

        let mut result = vec![false; self.rows.len()];
        for (position, row) in self.rows.iter().enumerate() {
            match &row.entry {
                SequenceEntry::Message(message) | SequenceEntry::Arrival(message) => {
                    // A broadcast is known only if all its parts are.
                    let mut is_known = true;
                    for SequenceMessage { from, to, kind, data, loss, .. } in message.parts() {
                        let sender_mark = last_marks.get(from).copied();
                        let receiver_mark = to.as_ref().and_then(|to| last_marks.get(to)).copied();
                        let barrier = last_fault.max(sender_mark).max(receiver_mark);
                        let previous = last_messages.insert((from, to, kind, data, loss), position);
                        is_known &= previous > barrier;
                    }

                    // If a message is new, so is its first arrival, or it would never seem to
                    // arrive.
                    let identity = (&message.from, &message.kind, &message.data, message.sent);
                    if matches!(row.entry, SequenceEntry::Arrival(_)) {
                        is_known &= message.arrivals.len() > 1 || !new_messages.contains(&identity);
                    } else if !is_known {
                        new_messages.insert(identity);
                    }
                    result[position] = is_known;
                }
                SequenceEntry::Mark { node, mark: Mark::Timer(name) } => {
                    let barrier = last_fault.max(last_marks.get(node).copied());
                    let previous = last_timers.insert((node, name), position);
                    result[position] =
                        previous > barrier && !self.is_followed_by_effect(position, node);
                }
                SequenceEntry::Mark { node, .. } => {
                    last_marks.insert(node, position);
                }
                SequenceEntry::Fault(_) | SequenceEntry::Failure(_) | SequenceEntry::Gap(_) => {
                    last_fault = Some(position);
                }
            }
        }
        result
    }

    /// Returns whether the timer in the row at `position` has a visible effect: a local event of
    /// the same node at the same moment. A protocol's claim has no row of its own, unless it is
    /// part of a failure.
    fn is_followed_by_effect(&self, position: usize, node: &str) -> bool {
        let at = self.rows[position].at;
        let mut same_moment = self.rows[position + 1..].iter().take_while(|row| row.at == at);
        same_moment
            .any(|row| matches!(&row.entry, SequenceEntry::Mark { node: own, .. } if own == node))
    }
}

impl SequenceEntry {
    pub fn message(&self) -> Option<&SequenceMessage> {
        if let Self::Message(message) | Self::Arrival(message) = self {
            Some(message)
        } else {
            None
        }
    }

    /// Returns the names of the nodes that take part in the entry, a sender first.
    pub fn nodes(&self) -> impl Iterator<Item = &String> {
        let own = if let Self::Mark { node, .. } = self { Some(node) } else { None };
        own.into_iter().chain(
            self.message()
                .into_iter()
                .flat_map(|message| std::iter::once(&message.from).chain(message.receivers())),
        )
    }

    /// Returns the entry's label in the diagram: the main text, and a short form of a message's
    /// data.
    pub fn label(&self) -> (String, String) {
        match self {
            Self::Message(message) if !message.frames.is_empty() => {
                (message.kind.clone(), message.data.clone())
            }
            Self::Message(message) => (message.kind.clone(), message.brief_data()),
            Self::Arrival(message) => {
                let how = if message.arrivals.len() > 1 { "again" } else { "late" };
                (format!("{how}: {}", message.kind), message.brief_data())
            }
            Self::Mark { mark, .. } => (mark.label(), String::new()),
            Self::Fault(text) | Self::Gap(text) => (text.clone(), String::new()),
            Self::Failure(failure) => (failure.text.clone(), String::new()),
        }
    }
}

impl Mark {
    /// Applies the changes that this diagram entry shows to a node's protocol values, which are
    /// `None` while the node is down.
    pub(in crate::state) fn apply(&self, all: &mut Option<NodeValues>) {
        match self {
            Self::Values { values, before_restart } => {
                // A node starts without values.
                if before_restart.is_some() {
                    *all = None;
                }
                all.get_or_insert_default().extend(values.iter().cloned());
            }
            Self::Down(_) => *all = None,
            Self::Report(_)
            | Self::Evidence(_)
            | Self::Link { .. }
            | Self::Note { .. }
            | Self::Timer(_) => {}
        }
    }

    /// Returns the mark's label, such as `candidate, term 2`. A role is shown without its name, and
    /// a restart lists only the values that it changed.
    fn label(&self) -> String {
        match self {
            Self::Values { values, before_restart } => {
                describe_values(values, before_restart.as_ref())
            }
            Self::Report(text)
            | Self::Down(text)
            | Self::Evidence(text)
            | Self::Note { text, .. } => text.clone(),
            Self::Timer(name) => format!("timer {name}"),
            Self::Link { peer, is_up: true } => format!("connected to {peer}"),
            Self::Link { peer, is_up: false } => format!("disconnected from {peer}"),
        }
    }
}

/// Lists the protocol values that a node has set. After a restart, it only lists those that differ
/// from `before_restart`.
fn describe_values(
    values: &[(String, ProtocolValue)],
    before_restart: Option<&NodeValues>,
) -> String {
    let mut texts = Vec::new();
    if before_restart.is_some() {
        texts.push("restarted".to_owned());
    }

    for (name, value) in values {
        if before_restart.is_some_and(|old| old.get(name) == Some(value)) {
            continue;
        }
        texts.push(if name == "role" { value.to_string() } else { format!("{name} {value}") });
    }
    texts.join(", ")
}

impl SequenceMessage {
    /// Returns the names of the message's receivers: the addressee, all addressees of a broadcast,
    /// or the nodes that a published message has reached.
    pub(crate) fn receivers(&self) -> impl Iterator<Item = &String> {
        self.parts().flat_map(Self::own_receivers)
    }

    /// Returns each receiver of the message, with the delivery status that its row shows.
    pub fn deliveries(&self) -> impl Iterator<Item = (&String, DeliveryStatus)> {
        self.parts()
            .flat_map(|part| part.own_receivers().map(move |node| (node, part.delivery_to(node))))
    }

    /// Iterates over this message and the copies of it that were sent to other nodes.
    pub(crate) fn parts(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.copies)
    }

    fn own_receivers(&self) -> impl Iterator<Item = &String> {
        let reached = if self.to.is_none() { &self.arrivals[..] } else { &[] };
        self.to.iter().chain(reached.iter().map(|(node, _)| node))
    }

    fn delivery_to(&self, node: &String) -> DeliveryStatus {
        if self.loss.is_some() {
            DeliveryStatus::Lost
        } else if self.is_under_way() || self.late_receivers.contains(node) {
            DeliveryStatus::UnderWay
        } else {
            DeliveryStatus::Arrived
        }
    }

    /// Returns whether the message is published or broadcast.
    pub fn is_for_many(&self) -> bool {
        self.to.is_none() || !self.copies.is_empty()
    }

    /// Returns whether the message is in flight, so that it may still arrive for the first time.
    pub(crate) fn is_under_way(&self) -> bool {
        self.is_followed && self.arrivals.is_empty() && self.loss.is_none()
    }

    /// Formats the message's data compactly, with short ids: `term=2 granted=true`.
    fn brief_data(&self) -> String {
        let data = with_short_ids(&self.data);
        if data == "null" {
            return String::new();
        }

        // An object loses its outer braces. The closing one is missing if the data is truncated.
        let fields = data.strip_prefix('{').map(|rest| rest.trim_suffix('}'));
        let is_object = fields.is_some();
        punctuated(fields.unwrap_or(&data), |character, depth| match character {
            '"' => Some(""),
            ':' if is_object && depth == 0 => Some("="),
            ',' if is_object && depth == 0 => Some(" "),
            _ => None,
        })
    }

    /// Returns the message's JSON data with spaces after colons and commas, so that it can be
    /// wrapped.
    pub fn spaced_data(&self) -> String {
        punctuated(&self.data, |character, _| match character {
            ':' => Some(": "),
            ',' => Some(", "),
            _ => None,
        })
    }

    /// Describes the outcome of the message in a few words, such as `took 21 ms` or `lost`.
    pub fn fate(&self) -> String {
        if !self.copies.is_empty() {
            let all = self.parts().count();
            if !self.is_followed {
                return format!("sent to {all} nodes");
            }
            return format!(
                "reached {} of {all} nodes",
                self.parts().filter(|part| !part.arrivals.is_empty()).count()
            );
        }

        let took = |at: &Duration| self.sent.map(|sent| format::millis(at.saturating_sub(sent)));
        match (&self.arrivals[..], &self.loss) {
            (_, Some(_)) => "lost".to_owned(),
            ([], None) => if self.is_followed { "under way" } else { "sent" }.to_owned(),
            (all @ [.., (_, last)], None) if self.to.is_none() => {
                let time = took(last).map(|time| format!(" in {time}")).unwrap_or_default();
                format!("reached {}{time}", format::plural(all.len() as u64, "node", "nodes"))
            }
            ([(_, first), ..], None) => {
                took(first).map_or_else(|| "received".to_owned(), |time| format!("took {time}"))
            }
        }
    }

    /// Returns lines that say when and why the message was sent, and what became of it. `time`
    /// formats a run time.
    pub fn history(&self, time: &dyn Fn(Duration) -> String) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(sent) = self.sent {
            let verb = if self.to.is_some() { "sent" } else { "published" };
            let cause = match &self.cause {
                Some(cause) => format!(", while {} handled {cause}", self.from),
                None => String::new(),
            };
            lines.push(format!("{verb} at {}{cause}", time(sent)));
        }

        for part in self.parts() {
            let ending = part.ending(time);
            lines.push(match &part.to {
                Some(to) if self.is_for_many() => format!("{to}: {ending}"),
                _ => ending,
            });
        }
        lines
    }

    /// Describes when this one copy of the message arrived, or why it didn't.
    fn ending(&self, time: &dyn Fn(Duration) -> String) -> String {
        let arrivals = self.arrivals.iter().map(|(node, at)| {
            if self.to.is_some() { time(*at) } else { format!("{node} at {}", time(*at)) }
        });
        match (&self.loss, arrivals.collect::<Vec<_>>()) {
            (Some(reason), _) => format!("lost, because {reason}"),
            (None, arrivals) if arrivals.is_empty() && self.is_followed => {
                "it has not arrived so far".to_owned()
            }
            (None, arrivals) if arrivals.is_empty() => {
                "only its receiver knows whether it has arrived".to_owned()
            }
            (None, arrivals) if self.to.is_some() => {
                format!("arrived at {}", arrivals.join(", and again at "))
            }
            (None, arrivals) => format!("reached {}", arrivals.join(", ")),
        }
    }
}

/// Replaces the punctuation outside the strings of some JSON, which may be truncated. `replacement`
/// gets a character and its depth in brackets.
fn punctuated(json: &str, replacement: impl Fn(char, usize) -> Option<&'static str>) -> String {
    let mut text = String::new();
    let mut depth = 0_usize;
    let mut is_in_string = false;
    let mut is_escaped = false;

    for character in json.chars() {
        // Text is whatever a string contains, without its quotes.
        let is_text = is_escaped || (is_in_string && character != '"');
        is_escaped = is_text && !is_escaped && character == '\\';
        match character {
            _ if is_text => {}
            '"' => is_in_string = !is_in_string,
            '[' | '{' => depth += 1,
            ']' | '}' => depth = depth.saturating_sub(1),
            _ => {}
        }

        match replacement(character, depth) {
            Some(other) if !is_text => text.push_str(other),
            _ => text.push(character),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_written_in_short_and_with_spaces() {
        let texts = |data: &str| {
            let message = SequenceMessage { data: data.to_owned(), ..SequenceMessage::default() };
            [message.brief_data(), message.spaced_data()]
        };
        assert_eq!(
            texts(r#"{"term":2,"log":[[1,"a,\":b"]],"cut":{"x":1,…"#),
            [
                r#"term=2 log=[[1,a,\":b]] cut={x:1,…"#,
                r#"{"term": 2, "log": [[1, "a,\":b"]], "cut": {"x": 1, …"#
            ]
        );
        assert_eq!(texts("null"), ["", "null"]);
        assert_eq!(texts(&format!("[\"00{}\",1]", "ab".repeat(31)))[0], "[abababab,1]");
    }
}
