//! What has happened to a node, as its inputs, its outputs and its ledger show it.

use rumormill_node::chain::{Block, BlockId, NodeId, Tip};
use rumormill_node::proto::{
    CloseReason, Command, ConnectionId, DisconnectReason, Event, Input, Output, State, Time,
};
use rumormill_node::wire::{GoodbyeReason, Message};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// A peer whose connection was closed as a duplicate hasn't left if the other connection works
/// within this time.
pub(super) const HANDOVER: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Diary {
    pub contacts: Vec<Contact>,
    /// How often a peer has moved to another connection, with a moment in which it had none.
    pub handovers: u64,
    pub bans: Vec<(Time, NodeId)>,
    pub kills: Vec<Time>,
    /// The times at which the node was asked to stop.
    pub stops: Vec<Time>,
    /// The time of each reorg, with the number of blocks that left the main chain.
    pub reorgs: Vec<(Time, u64)>,
    /// When each of the node's own blocks left the main chain, and what it had earned.
    pub lost_rewards: Vec<(Time, u64)>,
    /// The blocks that the node has validated.
    pub bodies: BTreeMap<BlockId, Arc<Block>>,
    lines: BTreeMap<ConnectionId, Line>,
    started: Time,
    is_stopping: bool,
}

/// A peer has got its first working connection, or lost its last one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Contact {
    pub at: Time,
    pub peer: NodeId,
    /// How the last connection ended, or `None` if the peer has joined.
    pub end: Option<End>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct End {
    pub by: Side,
    pub is_duplicate: bool,
    /// Whether this node has banned the peer.
    pub is_ban: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Node,
    Peer,
    Neither,
}

impl End {
    const fn by(by: Side) -> Self {
        Self { by, is_duplicate: false, is_ban: false }
    }
}

/// An open connection.
struct Line {
    peer: NodeId,
    is_ready: bool,
    /// The first sign of the connection's end.
    end: Option<End>,
}

impl Diary {
    pub(super) fn note_start(&mut self, now: Time) {
        self.lines.clear();
        self.started = now;
        self.is_stopping = false;
    }

    /// Returns the connection whose handshake the input may complete.
    pub(super) fn note_input(&mut self, now: Time, input: &Input) -> Option<ConnectionId> {
        match input {
            Input::Connected { connection, peer, .. } => {
                self.lines.insert(*connection, Line { peer: *peer, is_ready: false, end: None });
            }
            Input::Received { connection, message, .. } => match **message {
                Message::Handshake { .. } | Message::HandshakeAck { .. } => {
                    return Some(*connection);
                }
                Message::Goodbye { reason } => {
                    self.note_end(
                        *connection,
                        End {
                            is_duplicate: reason == GoodbyeReason::Duplicate,
                            ..End::by(Side::Peer)
                        },
                    );
                }
                Message::Error { .. } => self.note_end(*connection, End::by(Side::Peer)),
                _ => {}
            },
            Input::Disconnected { connection, reason } => self.close(now, *connection, reason),
            Input::Command(Command::Shutdown) => {
                self.stops.push(now);
                self.is_stopping = true;
            }
            _ => {}
        }
        None
    }

    pub(super) fn note_outputs(
        &mut self,
        now: Time,
        outputs: &[Output],
        handshake: Option<ConnectionId>,
        node: &State,
    ) {
        for output in outputs {
            match output {
                Output::Close {
                    connection,
                    reason: CloseReason::Graceful(why) | CloseReason::Abrupt(why),
                } => {
                    let is_duplicate = *why == DisconnectReason::Duplicate;
                    let is_ban = matches!(why, DisconnectReason::Banned(_));
                    self.note_end(*connection, End { by: Side::Node, is_duplicate, is_ban });
                }
                Output::Validate(job) => _ = self.bodies.insert(job.id, Arc::clone(&job.block)),
                Output::Event(Event::Banned { peer, .. }) => self.bans.push((now, *peer)),
                _ => {}
            }
        }

        // The peer has joined if the input has completed the handshake of a connection that is
        // still open.
        let Some(connection) = handshake else { return };
        let Some(&Line { peer, is_ready: false, end: None }) = self.lines.get(&connection) else {
            return;
        };
        if node.ready_peers().contains(&peer) {
            if !self.has_peer(peer) {
                self.join(now, peer);
            }
            self.lines.insert(connection, Line { peer, is_ready: true, end: None });
        }
    }

    /// Notes a reorg and its lost rewards, if the last input has caused one. `old` was the tip
    /// before that input.
    pub(super) fn note_tip(&mut self, now: Time, old: Tip, node: &State) {
        let ledger = node.ledger();
        let mut id = old.id;
        let mut depth = 0;
        while let Some(header) = ledger.header(&id)
            && ledger.at_height(header.height) != Some(id)
        {
            if header.miner == node.id().account() {
                let transactions =
                    self.bodies.get(&id).into_iter().flat_map(|block| &block.transactions);
                let fees: u64 = transactions.map(|transaction| transaction.transfer.fee).sum();
                self.lost_rewards
                    .push((now, ledger.spec().stream(header.stream).unwrap().reward + fees));
            }
            id = header.parent;
            depth += 1;
        }
        if depth > 0 {
            self.reorgs.push((now, depth));
        }
    }

    fn note_end(&mut self, connection: ConnectionId, end: End) {
        if let Some(line) = self.lines.get_mut(&connection) {
            line.end.get_or_insert(end);
        }
    }

    fn has_peer(&self, peer: NodeId) -> bool {
        self.lines.values().any(|line| line.is_ready && line.peer == peer)
    }

    fn join(&mut self, now: Time, peer: NodeId) {
        if let Some(last) = self.contacts.iter().rposition(|contact| contact.peer == peer)
            && self.contacts[last].at >= self.started
            && self.contacts[last].may_be_handover(now)
        {
            self.contacts.remove(last);
            self.handovers += 1;
        } else {
            self.contacts.push(Contact { at: now, peer, end: None });
        }
    }

    fn close(&mut self, now: Time, connection: ConnectionId, reason: &DisconnectReason) {
        let Some(line) = self.lines.remove(&connection) else { return };
        if !line.is_ready || self.has_peer(line.peer) || self.is_stopping {
            return;
        }

        let by = match reason {
            DisconnectReason::ClosedByPeer => Side::Peer,
            DisconnectReason::OutboxFull => Side::Node,
            _ => Side::Neither,
        };
        self.contacts.push(Contact {
            at: now,
            peer: line.peer,
            end: Some(line.end.unwrap_or(End::by(by))),
        });
    }

    /// Returns the node's contacts, without those that may yet turn out to be handovers, or whose
    /// run ended before that was clear.
    pub(super) fn settled_contacts(&self, now: Time) -> impl Iterator<Item = &Contact> {
        self.contacts.iter().filter(move |contact| {
            let run_ends = self.kills.iter().chain(&self.stops).filter(|end| **end >= contact.at);
            !contact.may_be_handover(run_ends.min().copied().unwrap_or(now))
        })
    }
}

impl Contact {
    fn may_be_handover(&self, now: Time) -> bool {
        self.end.is_some_and(|end| end.is_duplicate) && now.since(self.at) < HANDOVER
    }
}
