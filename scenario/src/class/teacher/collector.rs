//! Asks the members for their events, and sends them names and orders.

use super::{Aggregator, MemberKind, Members, SourceName};
use crate::class::{
    EVENTS, FOLLOWS, FULL, INTERVAL, NAMES, ORDERS, Orders, PROTOCOL, READS, RENEWAL, REQUEST,
    WAITING,
};
use crate::state::RunInfo;
use crate::state::model::LogLevel;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Protocol, ProtocolContext, Time};
use rumormill_node::util::{Rate, TokenBucket};
use std::collections::BTreeMap;
use std::time::Duration;

/// The most member names in one message. They take less than 100 bytes each.
const NAMES_PER_MESSAGE: usize = 500;
/// The rate limit for the lines that the dashboard accepts from one member. A new member sends its
/// whole state, and a busy one a few hundred lines per second.
const LINE_RATE_LIMIT: Rate =
    Rate { burst: 3 * WAITING as u64, count: 2_000, per: Duration::from_secs(1) };

/// The protocol that runs on the teacher's node: it asks all peers for their events, and sends the
/// members names and orders.
pub struct Collector {
    aggregator: Aggregator,
    members: Members,
    /// The name of the dashboard's node, which no member can have.
    name: String,
    connected: BTreeMap<NodeId, ConnectedPeer>,
}

/// A peer that is connected to the teacher's node, and may be a member of the class.
#[derive(Default)]
struct ConnectedPeer {
    is_member: bool,
    /// Whether the peer is waiting to join because the class is full.
    waits: bool,
    kind: MemberKind,
    /// The version of the list of member names that the peer was last sent.
    names: u64,
    /// The orders that the peer was last sent, and when.
    orders: Option<(Orders, Time)>,
    lines: TokenBucket,
    has_flooded: bool,
}

impl ConnectedPeer {
    /// Counts one line against the member's rate limit, and returns whether the line is allowed.
    fn take_line(&mut self, now: Time) -> bool {
        self.lines.take(1, &LINE_RATE_LIMIT, now)
    }

    /// Sends the peer the member names that it hasn't been sent yet.
    fn send_names(&mut self, cx: &mut ProtocolContext<'_>, id: NodeId, members: &Members) {
        let (names, version) = members.names_after(self.names);
        for names in names.chunks(NAMES_PER_MESSAGE) {
            cx.send(id, NAMES, serde_json::to_vec(names).unwrap_or_default());
        }
        self.names = version;
    }

    /// Sends the peer its orders if they have changed, or if their lease is due for renewal. The
    /// default orders impose nothing, so they need no renewal.
    fn send_orders(&mut self, cx: &mut ProtocolContext<'_>, id: NodeId, orders: Orders) {
        let is_default = orders == Orders::default();
        let is_current = match &self.orders {
            Some((last, sent_at)) => {
                *last == orders && (is_default || cx.now().since(*sent_at) < RENEWAL)
            }
            None => is_default,
        };
        if is_current {
            return;
        }

        let was_sent = cx.send(id, ORDERS, serde_json::to_vec(&orders).unwrap_or_default());
        if !was_sent {
            cx.report("the class is too large for this topology or fault");
        }
        self.orders = Some((orders, cx.now()));
    }
}

impl Collector {
    pub fn new(aggregator: Aggregator, members: Members, name: String) -> Self {
        Self { aggregator, members, name, connected: BTreeMap::new() }
    }

    fn on_kind(&mut self, from: NodeId, kind: MemberKind) {
        self.members.set_kind(&from, kind);
        // The peer may not be a member yet, because its first events can arrive later.
        self.connected.entry(from).or_default().kind = kind;
    }

    fn on_line(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, line: &str) {
        let Some(connected) = self.connected.get_mut(&from) else { return };
        let source = SourceName::Member(from);
        if !connected.take_line(cx.now()) {
            if !connected.has_flooded {
                connected.has_flooded = true;
                let text = "sends more events than the dashboard takes: some are missing";
                self.aggregator.log(&source, LogLevel::Warn, text);
            }
            return;
        }

        if line.as_bytes().starts_with(RunInfo::HEADER_START) {
            self.on_header(cx, from, line);
        } else if connected.is_member {
            self.aggregator.on_line(&source, line);
        }
    }

    /// Handles the header line of a peer's event stream, which is the peer's request to join the
    /// class. The peer has to wait if the class is full.
    fn on_header(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, line: &str) {
        let Some(connected) = self.connected.get_mut(&from) else { return };
        let Ok(run) = RunInfo::read(line.as_bytes()) else { return };
        let source = SourceName::Member(from);
        if let Some(gone) = self.members.replace(&from) {
            self.aggregator.replace(&SourceName::Member(gone), source.clone());
        }

        let requested_name = run.nodes.first().map_or("", String::as_str);
        if let Some(name) = self.members.join(from, requested_name) {
            connected.is_member = true;
            self.members.set_kind(&from, connected.kind);
            self.aggregator.on_header(&source, RunInfo { nodes: vec![name], ..run });
        } else if !connected.waits {
            connected.waits = true;
            cx.send(from, FULL, Vec::new());
            cx.report(
                "the class is full: a node that wants to join waits until another one leaves",
            );
        }
    }
}

impl Protocol for Collector {
    fn name(&self) -> &'static str {
        PROTOCOL
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        self.members.reserve(cx.id(), &self.name);
        cx.set_timer(INTERVAL, 0);
    }

    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.connected.insert(peer, ConnectedPeer::default());
        cx.send(peer, REQUEST, Vec::new());
    }

    fn on_peer_disconnected(&mut self, _cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.connected.remove(&peer);
        if self.members.leave(&peer) {
            self.aggregator.on_lost(&SourceName::Member(peer), "disconnected from this dashboard");
        }
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        match kind {
            EVENTS => {
                String::from_utf8_lossy(data).lines().for_each(|line| self.on_line(cx, from, line))
            }
            FOLLOWS => self.on_kind(from, MemberKind::Follower),
            READS => self.on_kind(from, MemberKind::Browser),
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _timer: u64) {
        cx.set_timer(INTERVAL, 0);
        let kinds = self.members.connected();
        for (id, connected) in &mut self.connected {
            if connected.waits && self.members.has_room() {
                connected.waits = false;
                // The peer answers with its header and current state, and so joins.
                cx.send(*id, REQUEST, Vec::new());
            }

            let Some(&kind) = kinds.get(id) else { continue };
            if kind != MemberKind::OlderVersion {
                connected.send_names(cx, *id, &self.members);
            }
            if kind == MemberKind::Follower {
                connected.send_orders(cx, *id, self.members.orders(id));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flood_of_a_member_is_limited() {
        let mut connected = ConnectedPeer::default();
        let start = Time(1_000_000);
        let mut taken = |at| (0..100_000).filter(|_| connected.take_line(at)).count() as u64;
        assert_eq!(taken(start), LINE_RATE_LIMIT.burst);
        assert_eq!(taken(start + Duration::from_millis(500)), LINE_RATE_LIMIT.count / 2);
        assert_eq!(taken(start + Duration::from_secs(3_600)), LINE_RATE_LIMIT.burst);
    }
}
