//! The sequence diagram of custom protocols or of one conversation, and the texts that the dashboard and reports show for it.

use super::ids::with_short_ids;
use super::{ConversationLine, ProtocolValue, RunFailure, Severity};
use crate::values::format;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The values of one node, by name.
pub type NodeValues = BTreeMap<String, ProtocolValue>;

/// What custom protocols have done lately. Nodes appear by their names, also in texts and data.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Sequence {
    /// The protocols that have sent or reported something.
    pub protocols: Vec<String>,
    /// The names of their values, in the order in which they were first set.
    pub value_names: Vec<String>,
    /// Oldest first.
    pub rows: Vec<Arc<SequenceRow>>,
    /// The last rows that are reports, also those that traffic has displaced from `rows`.
    pub reports: Vec<Arc<SequenceRow>>,
    /// The values of the running nodes before the first row.
    pub earlier: Arc<BTreeMap<String, NodeValues>>,
    /// The node and the peer, if it is made from their [`Conversation`](super::Conversation).
    pub ends: Option<[String; 2]>,
    /// Messages of that conversation that have no row.
    pub hidden: u64,
}

#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct SequenceRow {
    /// Identifies it from snapshot to snapshot.
    pub number: u64,
    pub at: Duration,
    pub entry: SequenceEntry,
}

#[derive(Clone, Debug, PartialEq)]
pub enum SequenceEntry {
    /// A message, at the time at which it was sent if that is known.
    Message(SequenceMessage),
    /// The arrival of a message of an earlier row, out of its order or a second time.
    Arrival(SequenceMessage),
    /// Something that happened on one node.
    Mark {
        node: String,
        mark: Mark,
    },
    /// A fault that begins or ends.
    Fault(String),
    Failure(Arc<RunFailure>),
    /// Messages are missing here.
    Gap(String),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Mark {
    /// The values that one event has changed, or the first ones after a restart.
    Values {
        values: Vec<(String, ProtocolValue)>,
        /// Those that the node had last, if it has restarted.
        before_restart: Option<NodeValues>,
    },
    Report(String),
    /// The reason why the node has ended.
    Down(String),
    /// A part of a failure.
    Evidence(String),
    /// The node has lost a peer that it had exchanged messages with, or has it again.
    Link {
        peer: String,
        is_up: bool,
    },
    /// What captured messages have led to.
    Note {
        text: String,
        severity: Option<Severity>,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SequenceMessage {
    pub from: String,
    /// `None` if it is published.
    pub to: Option<String>,
    pub kind: String,
    /// Of long data, the start.
    pub data: String,
    /// What its sender was handling: `vote from n2`, `the timer heartbeat`.
    pub cause: Option<String>,
    /// `None` if nobody has seen that.
    pub sent: Option<Duration>,
    /// Who got it when.
    pub arrivals: Vec<(String, Duration)>,
    /// Why it is lost, if it is.
    pub loss: Option<String>,
    /// Whether its arrival would be seen.
    pub is_followed: bool,
    /// The captured frames that it stands for. Its `data` is then their summary.
    pub frames: Vec<Arc<ConversationLine>>,
}

impl Sequence {
    /// The values of a node after the row at a position; `None` if it was down.
    pub fn values_at(&self, node: &str, position: usize) -> Option<NodeValues> {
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

    /// For each row, whether it repeats a message, as a heartbeat does: the same has been sent with the same fate, and since then there
    /// was no fault, and no mark on either node.
    pub fn repeats(&self) -> Vec<bool> {
        let (mut seen, mut marked, mut last_fault) = (BTreeMap::new(), BTreeMap::new(), None);
        let is_repeat = |position: usize| {
            match &self.rows[position].entry {
                // A conversation has folded its own repeats.
                _ if self.ends.is_some() => {}
                SequenceEntry::Message(message) | SequenceEntry::Arrival(message) => {
                    let SequenceMessage { from, to, kind, data, loss, .. } = message;
                    let marks = [Some(from), to.as_ref()].map(|node| marked.get(node?).copied());
                    return seen.insert((from, to, kind, data, loss), position) > last_fault.max(marks[0]).max(marks[1]);
                }
                SequenceEntry::Mark { node, .. } => _ = marked.insert(node, position),
                SequenceEntry::Fault(_) | SequenceEntry::Failure(_) | SequenceEntry::Gap(_) => last_fault = Some(position),
            }
            false
        };
        (0..self.rows.len()).map(is_repeat).collect()
    }
}

impl SequenceEntry {
    pub fn message(&self) -> Option<&SequenceMessage> {
        if let Self::Message(message) | Self::Arrival(message) = self { Some(message) } else { None }
    }

    /// The nodes that take part in it, a sender first.
    pub fn nodes(&self) -> impl Iterator<Item = &String> {
        let own = if let Self::Mark { node, .. } = self { Some(node) } else { None };
        own.into_iter()
            .chain(self.message().into_iter().flat_map(|message| std::iter::once(&message.from).chain(message.receivers())))
    }

    /// What the diagram writes: the main part, and the data of a message in short.
    pub fn label(&self) -> (String, String) {
        match self {
            Self::Message(message) if !message.frames.is_empty() => (message.kind.clone(), message.data.clone()),
            Self::Message(message) => (message.kind.clone(), message.brief_data()),
            Self::Arrival(message) => {
                (format!("{}: {}", if message.arrivals.len() > 1 { "again" } else { "late" }, message.kind), message.brief_data())
            }
            Self::Mark { mark, .. } => (mark.label(), String::new()),
            Self::Fault(text) | Self::Gap(text) => (text.clone(), String::new()),
            Self::Failure(failure) => (failure.text.clone(), String::new()),
        }
    }
}

impl Mark {
    /// Changes the values of its node, which has none while it is down.
    pub(in crate::state) fn apply(&self, all: &mut Option<NodeValues>) {
        match self {
            Self::Values { values, before_restart } => {
                let kept = all.take().filter(|_| before_restart.is_none()).unwrap_or_default();
                all.insert(kept).extend(values.iter().cloned());
            }
            Self::Down(_) => *all = None,
            Self::Report(_) | Self::Evidence(_) | Self::Link { .. } | Self::Note { .. } => {}
        }
    }

    /// `candidate, term 2`. A role needs no name. A restart names only what it has changed.
    fn label(&self) -> String {
        match self {
            Self::Values { values, before_restart } => {
                let changed =
                    values.iter().filter(|(name, value)| before_restart.as_ref().is_none_or(|old| old.get(name) != Some(value)));
                let texts =
                    changed.map(|(name, value)| if name == "role" { value.to_string() } else { format!("{name} {value}") });
                before_restart.iter().map(|_| "restarted".to_owned()).chain(texts).collect::<Vec<_>>().join(", ")
            }
            Self::Report(text) | Self::Down(text) | Self::Evidence(text) | Self::Note { text, .. } => text.clone(),
            Self::Link { peer, is_up: true } => format!("connected to {peer}"),
            Self::Link { peer, is_up: false } => format!("disconnected from {peer}"),
        }
    }
}

impl SequenceMessage {
    /// Its receiver, or those that a published one has reached.
    pub fn receivers(&self) -> impl Iterator<Item = &String> {
        self.to.iter().chain(self.arrivals.iter().filter(|_| self.to.is_none()).map(|(node, _)| node))
    }

    /// Whether it may still arrive for the first time.
    pub fn is_under_way(&self) -> bool {
        self.is_followed && self.arrivals.is_empty() && self.loss.is_none()
    }

    /// `term=2 granted=true`, with short ids.
    fn brief_data(&self) -> String {
        let data = with_short_ids(&self.data);
        let fields = data.strip_prefix('{').map(|rest| rest.strip_suffix('}').unwrap_or(rest));
        let separator = |character, depth| match character {
            '"' => Some(""),
            ':' if depth == 0 && fields.is_some() => Some("="),
            ',' if depth == 0 && fields.is_some() => Some(" "),
            _ => None,
        };
        if data == "null" { String::new() } else { punctuated(fields.unwrap_or(&data), separator) }
    }

    /// Its data with spaces, at which lines can break.
    pub fn spaced_data(&self) -> String {
        punctuated(&self.data, |character, _| match character {
            ':' => Some(": "),
            ',' => Some(", "),
            _ => None,
        })
    }

    /// `took 21 ms`
    pub fn fate(&self) -> String {
        let took = |at: &Duration| self.sent.map(|sent| format::millis(at.saturating_sub(sent)));
        match (&self.arrivals[..], &self.loss) {
            (_, Some(_)) => "lost".to_owned(),
            ([], None) => if self.is_followed { "under way" } else { "sent" }.to_owned(),
            (all @ [.., (_, last)], None) if self.to.is_none() => {
                let time = took(last).map(|time| format!(" in {time}")).unwrap_or_default();
                format!("reached {}{time}", format::plural(all.len() as u64, "node", "nodes"))
            }
            ([(_, first), ..], None) => took(first).map_or_else(|| "received".to_owned(), |time| format!("took {time}")),
        }
    }

    /// Lines about when and why it was sent, and what became of it. `time` formats a run time.
    pub fn history(&self, time: &dyn Fn(Duration) -> String) -> Vec<String> {
        let cause = self.cause.as_ref().map(|cause| format!(", while {} handled {cause}", self.from)).unwrap_or_default();
        let verb = if self.to.is_some() { "sent" } else { "published" };
        let arrivals =
            self.arrivals.iter().map(|(node, at)| if self.to.is_some() { time(*at) } else { format!("{node} at {}", time(*at)) });
        let end = match (&self.loss, arrivals.collect::<Vec<_>>()) {
            (Some(reason), _) => format!("lost, because {reason}"),
            (None, arrivals) if arrivals.is_empty() && self.is_followed => "it has not arrived so far".to_owned(),
            (None, arrivals) if arrivals.is_empty() => "only its receiver knows whether it has arrived".to_owned(),
            (None, arrivals) if self.to.is_some() => format!("arrived at {}", arrivals.join(", and again at ")),
            (None, arrivals) => format!("reached {}", arrivals.join(", ")),
        };
        self.sent.map(|sent| format!("{verb} at {}{cause}", time(sent))).into_iter().chain([end]).collect()
    }
}

/// JSON, which may be cut, with other punctuation outside of its strings. `replacement` gets a character and the depth of its brackets.
fn punctuated(json: &str, replacement: impl Fn(char, usize) -> Option<&'static str>) -> String {
    let (mut text, mut depth, mut is_in_string, mut is_escaped) = (String::new(), 0_usize, false, false);
    for character in json.chars() {
        let is_text = is_escaped || is_in_string && character != '"';
        is_escaped = is_text && !is_escaped && character == '\\';
        match character {
            _ if is_text => {}
            '"' => is_in_string = !is_in_string,
            '[' | '{' => depth += 1,
            ']' | '}' => depth = depth.saturating_sub(1),
            _ => {}
        }
        match replacement(character, depth).filter(|_| !is_text) {
            Some(other) => text.push_str(other),
            None => text.push(character),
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
            [r#"term=2 log=[[1,a,\":b]] cut={x:1,…"#, r#"{"term": 2, "log": [[1, "a,\":b"]], "cut": {"x": 1, …"#]
        );
        assert_eq!(texts("null"), ["", "null"]);
        assert_eq!(texts(&format!("[\"00{}\",1]", "ab".repeat(31)))[0], "[abababab,1]");
    }
}
