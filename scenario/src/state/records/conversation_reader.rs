//! Follows the messages between a node and one peer, by asking for those that are new.

use super::RunEvent;
use rumormill_node::capture::{Entry, Query, Remote};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The next batch of captured messages between a node and one peer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Captured {
    pub node: u32,
    /// The peer's id, or its address.
    pub peer: String,
    /// Whether this is the first batch of the conversation, which replaces any earlier ones.
    pub is_first: bool,
    /// Whether a preset shows this link. Only then may the batch be recorded.
    pub is_on_stage: bool,
    pub entries: Vec<Entry>,
    /// Why the node's messages cannot be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// Polls a node for the captured messages of one peer, and turns the new ones into
/// [`RunEvent::Captured`].
#[derive(Clone, Debug)]
pub struct ConversationReader {
    /// The batch of captured messages that was reported last, without its entries.
    last: Captured,
    after: u64,
}

impl ConversationReader {
    /// How often to poll for the conversation that a user is looking at: once for each snapshot.
    pub const INTERVAL: Duration = Duration::from_millis(250);
    /// The error message for reading the captured messages of a node that isn't running.
    pub const NOT_RUNNING: &str = "the node is not running, and its messages are gone with it";

    pub fn new(node: u32, peer: String) -> Self {
        Self { last: Captured { node, peer, is_first: true, ..Captured::default() }, after: 0 }
    }

    pub(crate) fn on_stage(node: u32, peer: String) -> Self {
        let mut reader = Self::new(node, peer);
        reader.last.is_on_stage = true;
        reader
    }

    pub const fn node(&self) -> u32 {
        self.last.node
    }

    pub fn peer(&self) -> &str {
        &self.last.peer
    }

    /// Returns the query for the next captured entries, or `None` for a peer of which only a host
    /// name or a banned IP address is known.
    pub fn query(&self) -> Option<Query> {
        Some(Query { remote: Some(Remote::parse(&self.last.peer)?), after: self.after })
    }

    /// Reads new entries from a capture that answers synchronously, and returns them as an event if
    /// there is news. `read` returns `None` if the node is not running.
    pub fn poll(&mut self, read: impl FnOnce(Query) -> Option<Vec<Entry>>) -> Option<RunEvent> {
        let entries = self.query().map_or(Some(Vec::new()), read);
        self.accept(entries.ok_or_else(|| Self::NOT_RUNNING.to_owned()))
    }

    /// Turns the answer to [`query`](Self::query) into an event, or returns `None` if it has
    /// nothing new.
    pub fn accept(&mut self, answer: Result<Vec<Entry>, String>) -> Option<RunEvent> {
        let error = answer.as_ref().err().cloned();
        let entries = answer.unwrap_or_default();
        if entries.is_empty() && error == self.last.error && !self.last.is_first {
            return None;
        }

        self.after = entries.last().map_or(self.after, |entry| entry.number);
        self.last.error = error;
        let news = Captured { entries, ..self.last.clone() };
        self.last.is_first = false;
        Some(RunEvent::Captured(news))
    }
}
