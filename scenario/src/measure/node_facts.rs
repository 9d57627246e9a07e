//! What is known of one node, collected from its events.

use super::traffic::{KindTotals, Traffic, is_of_protocol};
use crate::state::NodePayments;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::{
    ConnectionId, Direction, Event, KindCount, PeerTraffic, SyncPhase, Time,
};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(super) struct OpenConnection {
    pub(super) peer: NodeId,
    pub(super) is_outbound: bool,
    /// Whether the connection's handshake has completed.
    is_ready: bool,
    /// The connection's traffic counters at the latest reading.
    traffic: PeerTraffic,
}

impl OpenConnection {
    /// Returns the peer's reputation at the latest reading, in hundredths of a point.
    pub(super) const fn reputation(&self) -> Option<i32> {
        self.traffic.reputation
    }
}

/// The bytes that a node has received and sent during the whole run, across restarts.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ByteTotals {
    pub(super) received: u64,
    pub(super) sent: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct NodeFacts {
    pub(super) has_started: bool,
    pub(super) is_running: bool,
    /// Whether the node should be running, but has not started yet or has failed.
    pub(super) is_expected: bool,
    pub(super) is_paused: bool,
    /// When the node last went down.
    pub(super) down_at: Option<Time>,
    pub(super) tip: BlockId,
    pub(super) height: u64,
    /// The balance of the node's account at its tip, in hundredths of a coin.
    pub(super) balance: u64,
    pub(super) phase: SyncPhase,
    /// The height of the node's best header, as of its last report.
    pub(super) headers: u64,
    pub(super) received_blocks: u64,
    /// The node's mining rate in hashes per second.
    pub(super) tries: u64,
    pub(super) payments: NodePayments,
    /// The number of duplicate messages of custom protocols that the node has received since it
    /// started.
    pub(super) protocol_duplicates: u64,
    pub(super) bytes: ByteTotals,
    /// For each of the run's nodes that this node has penalized, its reputation after the latest
    /// penalty, in hundredths of a point.
    pub(super) penalized: BTreeMap<u32, i32>,
    /// The indices of the run's nodes that this node has banned.
    pub(super) banned: BTreeSet<u32>,
    connections: BTreeMap<ConnectionId, OpenConnection>,
    duplicates: u64,
    /// The node's latest message counts by kind, in the order in which it reports them.
    messages: Vec<(Cow<'static, str>, KindTotals)>,
}

impl NodeFacts {
    /// Processes an event of this node, and adds its messages to `totals`. Returns the traffic that
    /// the event reports.
    pub(super) fn on_event(
        &mut self,
        event: &Event,
        totals: &mut BTreeMap<Cow<'static, str>, KindTotals>,
    ) -> Traffic {
        let mut traffic = Traffic::default();
        match event {
            Event::Started { height, tip, balance, mining, .. } => {
                *self = Self {
                    payments: std::mem::take(&mut self.payments),
                    bytes: self.bytes,
                    has_started: true,
                    is_running: true,
                    tip: *tip,
                    height: *height,
                    balance: *balance,
                    is_paused: self.is_paused,
                    tries: mining.unwrap_or(0),
                    ..Self::default()
                };
            }
            Event::MiningChanged { tries_per_second } => self.tries = tries_per_second.unwrap_or(0),
            Event::Connected { connection, peer, direction, .. } => {
                let is_outbound = *direction == Direction::Outbound;
                let new = OpenConnection {
                    peer: *peer,
                    is_outbound,
                    is_ready: false,
                    traffic: PeerTraffic::default(),
                };
                self.connections.insert(*connection, new);
            }
            Event::NewPeer { connection, .. } => {
                if let Some(connection) = self.connections.get_mut(connection) {
                    connection.is_ready = true;
                }
            }
            Event::Disconnected { connection, traffic: last, .. } => {
                traffic = self.count_reading(&PeerTraffic { connection: connection.0, ..*last });
                self.connections.remove(connection);
            }
            Event::TipChanged { id, height, balance, .. } => {
                self.balance = *balance;
                self.tip = *id;
                self.height = *height;
            }
            Event::Sync { phase, headers, .. } => {
                self.phase = *phase;
                self.headers = *headers;
            }
            Event::TrafficStats { peers, duplicates, messages, .. } => {
                for peer in peers {
                    traffic.add(self.count_reading(peer));
                }
                traffic.duplicates =
                    duplicates.saturating_sub(std::mem::replace(&mut self.duplicates, *duplicates));
                self.count_messages(messages, totals);
                let of_protocols = messages.iter().filter(|counts| is_of_protocol(&counts.kind));
                self.protocol_duplicates =
                    of_protocols.map(|counts| counts.duplicates).fold(0, u64::saturating_add);
            }
            Event::BlockReceived { .. } => {
                traffic.deliveries = 1;
                self.received_blocks += 1;
            }
            Event::TransactionAccepted { from: Some(_), .. } => traffic.deliveries = 1,
            _ => {}
        }
        traffic
    }

    pub(super) fn set_down(&mut self, at: Time) {
        self.down_at = Some(at);
        self.is_paused = false;
        self.is_running = false;
        self.is_expected = false;
        self.connections.clear();
        self.phase = SyncPhase::Idle;
    }

    pub(super) fn peer(&self, connection: ConnectionId) -> Option<NodeId> {
        self.connections.get(&connection).map(|connection| connection.peer)
    }

    pub(super) fn ready_peers(&self) -> impl Iterator<Item = &OpenConnection> {
        self.connections.values().filter(|connection| connection.is_ready)
    }

    /// Returns the number of distinct peers that have completed the handshake.
    pub(super) fn peer_count(&self) -> u64 {
        self.ready_peers().map(|connection| connection.peer).collect::<BTreeSet<_>>().len() as u64
    }

    /// Adds the messages since the node's previous report to `totals`. The counters of a restarted
    /// node start at zero.
    fn count_messages(
        &mut self,
        counts: &[KindCount],
        totals: &mut BTreeMap<Cow<'static, str>, KindTotals>,
    ) {
        // The previous report lists its kinds in the same order, but lacks the new ones, which may
        // appear anywhere.
        let mut before = std::mem::take(&mut self.messages).into_iter().peekable();
        for KindCount { kind, count, bytes, sent, .. } in counts {
            let new = KindTotals { sent: *sent, received: *count, bytes: *bytes };
            let (_, old) = before.next_if(|(known, _)| known == kind).unwrap_or_default();
            if new != old {
                let total = totals.entry(kind.clone()).or_default();
                total.sent = total.sent.saturating_add(new.sent.saturating_sub(old.sent));
                total.received =
                    total.received.saturating_add(new.received.saturating_sub(old.received));
                total.bytes = total.bytes.saturating_add(new.bytes.saturating_sub(old.bytes));
            }
            self.messages.push((kind.clone(), new));
        }
    }

    /// Takes a reading of a connection's counters. Returns what was sent on it since the previous
    /// one.
    fn count_reading(&mut self, counters: &PeerTraffic) -> Traffic {
        let Some(connection) = self.connections.get_mut(&ConnectionId(counters.connection)) else {
            return Traffic::default();
        };
        let previous = std::mem::replace(&mut connection.traffic, *counters);

        let received = counters.bytes_in.saturating_sub(previous.bytes_in);
        let sent = counters.bytes_out.saturating_sub(previous.bytes_out);
        self.bytes.received = self.bytes.received.saturating_add(received);
        self.bytes.sent = self.bytes.sent.saturating_add(sent);

        Traffic {
            messages: counters.messages_out.saturating_sub(previous.messages_out),
            bytes: sent,
            ..Traffic::default()
        }
    }
}
