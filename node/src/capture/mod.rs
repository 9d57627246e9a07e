//! Keeps the first and the latest messages of a node's connections, for people who want to see the
//! protocol at work.
//!
//! A capture belongs to the driver, not to the state machine. So it has what really went over a
//! connection, in that order and after anything that an adversary has changed, and it cannot affect
//! what the node does. Frames are never events: a reader asks for them with a [`Query`], and
//! [`wire::dissect`](crate::wire::dissect) explains them.
//!
//! Messages are kept as bytes, so their size is easy to bound, malformed frames can be kept too,
//! and nothing is decoded until somebody looks.

mod entry;
#[doc(hidden)]
pub mod limits;
mod log;
mod notes;

pub(crate) use entry::FrameDirection;
pub use entry::{Content, Entry, FrameSample, Note};

use crate::chain::NodeId;
use crate::proto::{ConnectionId, Direction, Time};
use crate::small_map::SmallMap;
use limits::{CLOSED_CONNECTIONS, REQUESTED_PEERS};
use log::{ConnectionLog, EntryLimits, LogEntry};
use notes::Pending;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::net::SocketAddr;

/// Which connections a node captures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// Captures every connection of the node.
    All,
    /// Captures the connections to the listed peers, and to any further peer once a [`Query`] names
    /// its id.
    Peers(Vec<NodeId>),
}

/// A filter that selects captured connections by their remote end: a node id or an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Remote {
    /// The peer with this node id, whichever address it connects from.
    Node(NodeId),
    /// Any peer that was dialed at this address, or has connected from it.
    Address(SocketAddr),
}

impl Remote {
    /// Parses a whole node id, or an IP address with a port.
    pub fn parse(text: &str) -> Option<Self> {
        text.parse().map(Self::Node).ok().or_else(|| text.parse().map(Self::Address).ok())
    }
}

/// A request for captured entries, filtered by peer and by entry number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    /// The peer or address whose connections to read, or `None` for all connections.
    pub remote: Option<Remote>,
    /// The last [entry number](Entry::number) that the reader has seen. Only later entries are
    /// returned.
    pub after: u64,
}

/// The captured connections of one node.
pub struct Capture {
    scope: Scope,
    /// The peers that queries have added to the scope, the latest last.
    requested: VecDeque<NodeId>,
    transport: Option<&'static str>,
    open: SmallMap<ConnectionId, ConnectionLog>,
    /// The log of the connection that ended last. It moves to `closed` only if the node reports the
    /// disconnect, which it doesn't for a connection that served a single query.
    ended: Option<ConnectionLog>,
    /// The logs of recently closed connections, oldest first.
    closed: Vec<ConnectionLog>,
    /// The number of connections that have entries.
    captured: usize,
    limits: EntryLimits,
    last_number: u64,
    pending: Pending,
}

impl Capture {
    pub(crate) fn new(scope: Scope, transport: Option<&'static str>, now: Time) -> Self {
        Self {
            scope,
            requested: VecDeque::new(),
            transport,
            open: SmallMap::new(),
            ended: None,
            closed: Vec::new(),
            captured: 0,
            limits: EntryLimits::for_connections(0),
            // Numbering starts at the current time in microseconds. A node adds less than one entry
            // per microsecond, so its numbers stay above those of its earlier runs.
            last_number: now.0,
            pending: Pending::default(),
        }
    }

    /// Returns the captured entries that match the query, in the order of their numbers. If the
    /// query names a peer that isn't captured yet, capturing it starts with this call.
    pub fn read(&mut self, now: Time, query: Query) -> Vec<Entry> {
        if let Some(Remote::Node(peer)) = query.remote {
            self.request(now, peer);
        }

        let is_wanted = |log: &&ConnectionLog| match query.remote {
            None => true,
            Some(Remote::Node(peer)) => log.peer == peer,
            Some(Remote::Address(address)) => log.address == address,
        };
        let logs = self.closed.iter().chain(self.open.values()).filter(is_wanted);
        let mut entries: Vec<Entry> = logs.flat_map(|log| log.entries_after(query.after)).collect();
        entries.sort_by_key(|entry| entry.number);
        entries
    }

    /// Stops capturing a peer that only a query has asked for, and drops its entries.
    pub fn release(&mut self, peer: NodeId) {
        self.requested.retain(|requested| *requested != peer);
        if self.covers(peer) {
            return;
        }

        self.closed.retain(|log| log.peer != peer);
        for log in self.open.values_mut().filter(|log| log.peer == peer) {
            log.stop();
        }
        self.recount();
    }

    /// Adds a frame, which is only built if its connection is captured.
    pub(crate) fn add_frame(
        &mut self,
        now: Time,
        connection: ConnectionId,
        frame: impl FnOnce() -> FrameSample,
    ) {
        self.add(now, connection, || Content::Frame(frame()));
    }

    fn add(&mut self, now: Time, connection: ConnectionId, content: impl FnOnce() -> Content) {
        if self.captured == 0 {
            return;
        }
        if let Some(log) = self.open.get_mut(&connection).filter(|log| log.is_captured()) {
            self.last_number += 1;
            log.push(
                LogEntry { number: self.last_number, at: now, content: content() },
                self.limits,
            );
        }
    }

    fn is_captured(&self, connection: ConnectionId) -> bool {
        self.open.get(&connection).is_some_and(ConnectionLog::is_captured)
    }

    fn covers(&self, peer: NodeId) -> bool {
        match &self.scope {
            Scope::All => true,
            Scope::Peers(peers) => peers.contains(&peer) || self.requested.contains(&peer),
        }
    }

    fn request(&mut self, now: Time, peer: NodeId) {
        if self.covers(peer) {
            return;
        }
        if self.requested.len() == REQUESTED_PEERS
            && let Some(oldest) = self.requested.pop_front()
        {
            self.release(oldest);
        }

        self.requested.push_back(peer);
        for log in self.open.values_mut().filter(|log| log.peer == peer) {
            log.push(numbered(&mut self.last_number, now, Note::Joined), self.limits);
        }
        self.recount();
    }

    fn open(
        &mut self,
        now: Time,
        connection: ConnectionId,
        peer: NodeId,
        address: SocketAddr,
        direction: Direction,
    ) {
        // The connection is already known if it opened while the node was paused.
        if self.open.contains_key(&connection) {
            return;
        }

        let mut log = ConnectionLog::new(connection, peer, address);
        if self.covers(peer) {
            let note =
                Note::Opened { direction, address, transport: self.transport.map(str::to_owned) };
            log.push(numbered(&mut self.last_number, now, note), self.limits);
        }
        self.open.insert(connection, log);
        self.recount();
    }

    fn end(&mut self, connection: ConnectionId) {
        self.ended = self.open.remove(&connection).filter(ConnectionLog::is_captured);
        self.recount();
    }

    fn keep_ended(&mut self, now: Time, connection: ConnectionId, note: Note) {
        let Some(mut log) = self.ended.take_if(|log| log.connection == connection) else { return };
        log.push(numbered(&mut self.last_number, now, note), self.limits);

        if self.closed.len() == CLOSED_CONNECTIONS {
            // Evict a log without evidence first. A banned peer keeps reconnecting, and those
            // attempts must not push out the log that explains its ban.
            let least_telling = self.closed.iter().position(|log| !log.has_evidence).unwrap_or(0);
            self.closed.remove(least_telling);
        }
        self.closed.push(log);
        self.recount();
    }

    /// Recounts the captured connections, and trims their logs if each one's share of memory has
    /// changed. Call it whenever their number may have changed.
    fn recount(&mut self) {
        let open = match self.scope {
            Scope::All => self.open.len(),
            Scope::Peers(_) => self.open.values().filter(|log| log.is_captured()).count(),
        };
        self.captured = open + self.closed.len() + usize::from(self.ended.is_some());

        let limits = EntryLimits::for_connections(self.captured);
        if std::mem::replace(&mut self.limits, limits) != limits {
            for log in self.open.values_mut().chain(&mut self.closed) {
                log.trim(limits);
            }
        }
    }
}

fn numbered(last_number: &mut u64, at: Time, note: Note) -> LogEntry {
    *last_number += 1;
    LogEntry { number: *last_number, at, content: Content::Note(Box::new(note)) }
}

#[cfg(test)]
mod tests;
