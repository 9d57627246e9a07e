//! The first and the latest entries of one connection.

use super::limits::{
    CONNECTION_BYTES, FIRST_ENTRIES, FRAME_START, LATEST_ENTRIES, NODE_BYTES, NOTE_TEXT,
};
use super::{Content, Entry, Note};
use crate::chain::NodeId;
use crate::proto::{ConnectionId, Time};
use std::collections::VecDeque;
use std::net::SocketAddr;

/// A captured entry as a connection's log stores it: without the connection and the peer, which all
/// entries of the log share.
pub(super) struct LogEntry {
    pub(super) number: u64,
    pub(super) at: Time,
    pub(super) content: Content,
}

// The two lists of a log grow to a capacity that is a power of two.
const SLOTS: usize = FIRST_ENTRIES.next_power_of_two() + LATEST_ENTRIES.next_power_of_two();
const _: () = assert!(
    SLOTS * size_of::<LogEntry>() + (FIRST_ENTRIES + LATEST_ENTRIES) * FRAME_START
        <= CONNECTION_BYTES
);
const _: () = assert!(size_of::<Note>() + NOTE_TEXT <= FRAME_START);

/// How many captured entries each connection's log may keep.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct EntryLimits {
    first: usize,
    latest: usize,
}

impl EntryLimits {
    /// Returns each connection's entry limits when `count` connections are captured. The limits
    /// only ever halve or double, so that a new connection seldom makes all the others drop
    /// entries.
    pub(super) fn for_connections(count: usize) -> Self {
        let divisor = count.div_ceil(NODE_BYTES / CONNECTION_BYTES).next_power_of_two();
        Self { first: (FIRST_ENTRIES / divisor).max(1), latest: (LATEST_ENTRIES / divisor).max(1) }
    }
}

pub(super) struct ConnectionLog {
    pub(super) connection: ConnectionId,
    pub(super) peer: NodeId,
    pub(super) address: SocketAddr,
    /// Whether the log contains the reason for a penalty or a ban.
    pub(super) has_evidence: bool,
    frames: u64,
    first: Vec<LogEntry>,
    latest: VecDeque<LogEntry>,
}

impl ConnectionLog {
    pub(super) const fn new(connection: ConnectionId, peer: NodeId, address: SocketAddr) -> Self {
        Self {
            connection,
            peer,
            address,
            has_evidence: false,
            frames: 0,
            first: Vec::new(),
            latest: VecDeque::new(),
        }
    }

    /// Returns whether the connection is being captured. The log of a captured connection is never
    /// empty, because it always begins with a note.
    pub(super) const fn is_captured(&self) -> bool {
        !self.first.is_empty()
    }

    pub(super) fn stop(&mut self) {
        *self = Self::new(self.connection, self.peer, self.address);
    }

    pub(super) fn push(&mut self, mut entry: LogEntry, limits: EntryLimits) {
        match &mut entry.content {
            Content::Frame(frame) => {
                frame.index = self.frames;
                self.frames += 1;
            }
            Content::Note(note) => {
                self.has_evidence |= matches!(
                    **note,
                    Note::Malformed { .. } | Note::Penalized { .. } | Note::Banned { .. }
                );
            }
        }

        if self.latest.is_empty() && self.first.len() < limits.first {
            self.first.push(entry);
            return;
        }
        if self.latest.len() >= limits.latest {
            self.latest.pop_front();
        }
        self.latest.push_back(entry);
    }

    /// Trims the log to `limits`, keeping its first and latest entries and dropping those in
    /// between.
    pub(super) fn trim(&mut self, limits: EntryLimits) {
        for entry in self.first.drain(limits.first.min(self.first.len())..).rev() {
            self.latest.push_front(entry);
        }
        self.latest.retain_back(limits.latest);
        self.first.shrink_to_fit();
        self.latest.shrink_to_fit();
    }

    pub(super) fn entries_after(&self, after: u64) -> impl Iterator<Item = Entry> {
        let newer = self.first.iter().chain(&self.latest).filter(move |entry| entry.number > after);
        newer.map(|entry| Entry {
            number: entry.number,
            at: entry.at,
            connection: self.connection,
            peer: self.peer,
            content: entry.content.clone(),
        })
    }

    /// Returns the memory that the log has allocated, in bytes.
    #[cfg(test)]
    pub(super) fn memory(&self) -> usize {
        let content = |entry: &LogEntry| match &entry.content {
            Content::Frame(frame) => frame.start.len(),
            Content::Note(_) => size_of::<Note>() + NOTE_TEXT,
        };
        let slots = self.first.capacity() + self.latest.capacity();
        size_of::<Self>()
            + slots * size_of::<LogEntry>()
            + self.first.iter().chain(&self.latest).map(content).sum::<usize>()
    }
}
