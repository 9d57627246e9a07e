//! The captured messages between a node and one of its peers, and the texts that explain them.
//!
//! `gist` sums a frame up, `texts` words frames, their fields and notes, and `rows` arranges all
//! that as a sequence diagram. The texts go by the types of the fields that the node's table of
//! messages declares, so a new kind of message needs nothing here.

mod gist;
mod rows;
mod texts;

pub use rows::ConversationFilter;
pub use texts::{FieldLine, Glossary};

use crate::state::limits::CONVERSATION_LINES;
use gist::Gist;
use rumormill_node::capture::limits::FIRST_ENTRIES;
use rumormill_node::capture::{Content, Entry, FrameSample, Note};
use rumormill_node::proto::{ConnectionId, Time};
use rumormill_node::wire::MessageKind;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The captured messages between a node and one peer, on all their connections that the node still
/// has captures of.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Conversation {
    /// The index of the node that captured the conversation.
    pub node: u32,
    /// The peer's id, or its address.
    pub peer: String,
    /// The captured frames and notes, oldest first.
    pub lines: Vec<Arc<ConversationLine>>,
    /// The error that keeps newer lines of the conversation from being read, if any.
    pub error: Option<String>,
    /// Whether a preset shows this link, so that its conversation is kept when the user looks at
    /// another.
    pub is_on_stage: bool,
}

/// One entry of a captured conversation: a message frame, or a note about the connection.
#[derive(Debug, PartialEq, Eq)]
pub struct ConversationLine {
    pub at: Duration,
    pub entry: Entry,
    gist: Gist,
}

impl ConversationLine {
    pub const fn frame(&self) -> Option<&FrameSample> {
        match &self.entry.content {
            Content::Frame(frame) => Some(frame),
            Content::Note(_) => None,
        }
    }

    fn note(&self) -> Option<&Note> {
        match &self.entry.content {
            Content::Frame(_) => None,
            Content::Note(note) => Some(note),
        }
    }

    fn begins_connection(&self) -> bool {
        matches!(self.note(), Some(Note::Opened { .. } | Note::Joined))
    }

    /// Returns the name of the line's message kind, or `unknown`.
    pub fn kind(&self) -> &'static str {
        self.gist.kind.map_or("unknown", MessageKind::name)
    }

    /// Returns the message kind under which statistics and filters count the line. A variant counts
    /// as its main kind: `pong` for `tip-pong`.
    pub fn counted_as(&self) -> &'static str {
        self.gist.kind.map_or("unknown", |kind| kind.counted_as().name())
    }

    /// Returns a sentence that explains what the line's kind of message is for.
    pub fn purpose(&self) -> &'static str {
        self.gist
            .kind
            .map_or("This version of the protocol has no such message.", MessageKind::purpose)
    }
}

impl Conversation {
    /// Appends the captured entries that the conversation doesn't have yet. `run_time` converts
    /// their times.
    pub fn extend(&mut self, entries: &[Entry], run_time: impl Fn(Time) -> Duration) {
        for entry in entries {
            if self.lines.last().is_some_and(|last| entry.number <= last.entry.number) {
                continue;
            }
            let gist = match &entry.content {
                Content::Frame(frame) => Gist::of(frame),
                Content::Note(_) => Gist::default(),
            };
            self.lines.push(Arc::new(ConversationLine {
                at: run_time(entry.at),
                entry: entry.clone(),
                gist,
            }));
        }
    }

    /// Drops the oldest lines beyond the limit. The first lines of each connection are dropped
    /// last, as they are in the node's own capture.
    pub(in crate::state) fn trim(&mut self) {
        let mut excess = self.lines.len().saturating_sub(CONVERSATION_LINES);
        // The number of lines that each connection has had so far.
        let mut lengths: BTreeMap<ConnectionId, usize> = BTreeMap::new();
        // The starts of connections may fill only half of the limit, so that many short connections
        // leave room for the latest lines.
        let mut room_for_starts = CONVERSATION_LINES / 2;

        self.lines.retain(|line| {
            let length = lengths.entry(line.entry.connection).or_default();
            *length = if line.begins_connection() { 1 } else { *length + 1 };
            if *length <= FIRST_ENTRIES && room_for_starts > 0 {
                room_for_starts -= 1;
                return true;
            }
            if excess > 0 {
                excess -= 1;
                return false;
            }
            true
        });
    }

    /// Iterates over the lines, each with the number of frames on its connection that are missing
    /// right before it. The number is `None` for a note, and if the conversation has no earlier
    /// line of that connection.
    pub fn with_gaps(&self) -> impl Iterator<Item = (&Arc<ConversationLine>, Option<u64>)> {
        let mut expected: BTreeMap<ConnectionId, u64> = BTreeMap::new();
        self.lines.iter().map(move |line| {
            if line.begins_connection() {
                expected.insert(line.entry.connection, 0);
            }
            let missing = line.frame().and_then(|frame| {
                let next = expected.insert(line.entry.connection, frame.index.saturating_add(1))?;
                Some(frame.index.saturating_sub(next))
            });
            (line, missing)
        })
    }
}

#[cfg(test)]
mod tests;
