//! A run for tests, with helpers for common events.

use crate::state::model::{FailureKind, FailureMark, RunFailure, Snapshot};
use crate::state::{RunEvent, RunInfo, RunKind, RunState};
use rumormill_node::chain::{BlockId, NodeId, TxId};
use rumormill_node::proto::{
    ConnectionId, Direction, DisconnectReason, Event, MessageContent, MessageStep, Misbehavior,
    NodeCondition, NodeEvent, PeerTraffic, ProtocolValue, ReputationReason, SyncPhase, Time,
};
use std::sync::Arc;
use std::time::Duration;

/// A fake run for tests, which is fed events by hand. All times are milliseconds since its start.
pub struct Run {
    pub run_state: RunState,
    pub start: u64,
}

pub fn id(node: u32) -> NodeId {
    let mut bytes = [0xab; 32];
    bytes[..4].copy_from_slice(&node.to_be_bytes());
    NodeId(bytes)
}

/// Returns the id of the test block with this number. Its short id is `b` and the last seven hex
/// digits of the number.
pub fn block(number: u64) -> BlockId {
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&(number | 0xb << 28).to_be_bytes());
    BlockId(bytes)
}

pub fn transaction(number: u64) -> TxId {
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    TxId(bytes)
}

impl Run {
    /// Creates a run with `count` started nodes, without connections.
    pub fn new(count: u32) -> Self {
        let start = 1_700_000_000_000_000;
        let info = RunInfo {
            title: "test".to_owned(),
            seed: Some(42),
            start: Time(start),
            speed_percent: 100,
            nodes: (0..count).map(|index| format!("n{index}")).collect(),
            ..RunInfo::default()
        };
        let mut run = Self { run_state: RunState::new(&info), start };
        for index in 0..count {
            run.started(0, index, 0);
        }
        run
    }

    /// Creates a run with `count` started nodes, without connections, miners or blocks.
    pub fn without_miners(count: u32) -> Self {
        let mut run = Self::new(0);
        run.run_state.base.is_chainless = true;
        (0..count).for_each(|node| run.started_without_mining(0, node));
        run
    }

    /// Creates a run of real nodes with these names that begins at `second` of Unix time. No node
    /// has started.
    pub fn of_kind(kind: RunKind, names: &[&str], second: u64) -> Self {
        let (start, nodes) =
            (second * 1_000_000, names.iter().map(|name| (*name).to_owned()).collect());
        Self {
            run_state: RunState::new(&RunInfo {
                kind,
                nodes,
                start: Time(start),
                ..RunInfo::default()
            }),
            start,
        }
    }

    pub fn now(&self, millis: u64) -> Time {
        Time(self.start + millis * 1_000)
    }

    pub fn event(&mut self, millis: u64, node: u32, event: Event) {
        let at = self.now(millis);
        self.run_state.observe(&NodeEvent { at, node, event });
    }

    pub fn apply(&mut self, millis: u64, control: RunEvent) {
        self.run_state.apply(self.now(millis), &control);
    }

    pub fn snapshot(&mut self, millis: u64) -> Arc<Snapshot> {
        let now = self.now(millis);
        self.run_state.snapshot(now)
    }

    pub fn started(&mut self, millis: u64, node: u32, height: u64) {
        let (tip, balance) = (block(0), 1_250);
        let mining = Some(2_000);
        let started = Event::Started {
            id: id(node),
            height,
            tip,
            balance,
            max_peers: 40,
            mining,
            rules: None,
        };
        self.event(millis, node, started);
    }

    pub fn started_without_mining(&mut self, millis: u64, node: u32) {
        self.event(
            millis,
            node,
            Event::Started {
                id: id(node),
                height: 0,
                tip: block(0),
                balance: 0,
                max_peers: 40,
                mining: None,
                rules: None,
            },
        );
    }

    /// Feeds in a report with this text from the custom protocol `raft` on a node.
    pub fn report(&mut self, millis: u64, node: u32, text: &str) {
        self.event(
            millis,
            node,
            Event::Custom { protocol: "raft".to_owned(), text: text.to_owned() },
        );
    }

    /// Feeds in the event that the custom protocol `raft` has sent a message from one node to
    /// another.
    pub fn sent(
        &mut self,
        millis: u64,
        (from, to): (u32, u32),
        number: u64,
        kind: &str,
        data: &str,
    ) {
        let content = MessageContent::new("raft", kind, data.as_bytes());
        self.event(
            millis,
            from,
            MessageStep::Sent { number, to: Some(id(to)), content, cause: None }.into(),
        );
    }

    pub fn arrived(&mut self, millis: u64, (from, to): (u32, u32), kind: &str, data: &str) {
        let content = MessageContent::new("raft", kind, data.as_bytes());
        self.event(
            millis,
            to,
            MessageStep::Received { from: id(from), publication: None, content }.into(),
        );
    }

    pub fn value(&mut self, millis: u64, node: u32, name: &str, value: impl Into<ProtocolValue>) {
        self.event(millis, node, Event::Value { name: name.to_owned(), value: value.into() });
    }

    /// Feeds in a protocol violation: two nodes, each at its time, have claimed to be the leader.
    pub fn violation(&mut self, millis: u64, claims: [(u64, u32); 2]) {
        let marks = claims.map(|(at, node)| FailureMark {
            at: Duration::from_millis(at),
            node,
            text: format!("leader = n{node}"),
        });
        let (kind, text) = (
            FailureKind::Violation("leader".to_owned()),
            format!("leader is n{}, but n{}", claims[0].1, claims[1].1),
        );
        let failure = RunFailure::new(marks[1].at, kind, "two values for leader".to_owned(), text);
        self.apply(
            millis,
            RunEvent::Failure { failure: RunFailure { marks: marks.into(), ..failure } },
        );
    }

    /// Feeds in the events of `node` dialing `peer`. Both ends report it with the same connection
    /// number.
    pub fn connect(&mut self, millis: u64, node: u32, peer: u32, connection: u64) {
        for (at, other, direction) in
            [(node, peer, Direction::Outbound), (peer, node, Direction::Inbound)]
        {
            self.connect_end(millis, at, id(other), connection, direction);
        }
    }

    pub fn connect_end(
        &mut self,
        millis: u64,
        node: u32,
        peer: NodeId,
        connection: u64,
        direction: Direction,
    ) {
        let address = ([127, 0, 0, 1], 8_000 + u16::from(peer.0[3])).into();
        let connection = ConnectionId(connection);
        self.event(millis, node, Event::Connected { connection, address, direction, peer });
        let agent = "rumormill/0.1.0".to_owned();
        let (version, height) = (1, 7);
        self.event(
            millis,
            node,
            Event::NewPeer { connection, peer, address, agent, version, height },
        );
    }

    /// Feeds in two penalties for spam, each of which lowers `peer`'s reputation with `node` by
    /// five points.
    pub fn penalize(&mut self, millis: u64, node: u32, peer: u32, connection: u64) {
        let connection = ConnectionId(connection);
        let reason = ReputationReason::Misbehavior(Misbehavior::Spam);
        for value in [-500, -1_000] {
            self.event(
                millis,
                node,
                Event::Reputation { connection, peer: id(peer), delta: -500, value, reason },
            );
        }
    }

    pub fn disconnect(&mut self, millis: u64, node: u32, peer: u32, connection: u64) {
        self.close(millis, node, peer, connection, DisconnectReason::ClosedByPeer);
    }

    pub fn close(
        &mut self,
        millis: u64,
        node: u32,
        peer: u32,
        connection: u64,
        reason: DisconnectReason,
    ) {
        self.event(
            millis,
            node,
            Event::Disconnected {
                connection: ConnectionId(connection),
                peer: id(peer),
                address: "127.0.0.1:8080".parse().unwrap(),
                reason,
                query: false,
                traffic: PeerTraffic::default(),
            },
        );
    }

    pub fn tip(&mut self, millis: u64, node: u32, number: u64, height: u64) {
        let (id, balance, transactions) = (block(number), 5_000, 9);
        self.event(millis, node, Event::TipChanged { id, height, balance, transactions });
    }

    /// Feeds in the events of a node mining block `number` on top of block `number - 1`, which
    /// makes it the tip.
    pub fn mined(&mut self, millis: u64, node: u32, number: u64, height: u64) {
        self.event(
            millis,
            node,
            Event::BlockMined {
                id: block(number),
                parent: block(number - 1),
                height,
                transactions: 2,
                size: 700,
                difficulty: 100,
                reward: 5_000,
                stream: 0,
                header: None,
            },
        );
        self.tip(millis, node, number, height);
    }

    /// Feeds in the event of a node receiving a block that does not become its tip. `from` is a
    /// peer and its connection.
    pub(crate) fn body(
        &mut self,
        millis: u64,
        node: u32,
        number: u64,
        height: u64,
        from: (u32, u64),
    ) {
        self.event(
            millis,
            node,
            Event::BlockReceived {
                id: block(number),
                parent: block(number - 1),
                height,
                transactions: 2,
                size: 700,
                difficulty: 100,
                miner: id(from.0).account(),
                connection: ConnectionId(from.1),
                peer: id(from.0),
                stream: 0,
                age: std::time::Duration::ZERO,
                header: None,
            },
        );
    }

    /// Feeds in the events of a node receiving block `number`, which becomes its tip at `height`.
    /// `from` is the peer that sent the block, and the connection to that peer.
    pub fn received(&mut self, millis: u64, node: u32, number: u64, height: u64, from: (u32, u64)) {
        self.body(millis, node, number, height, from);
        self.tip(millis, node, number, height);
    }

    /// Feeds in a node's traffic counters. `counts` has the number of each connection and its
    /// received bytes.
    pub fn traffic(&mut self, millis: u64, node: u32, counts: &[(u64, u64)]) {
        let peers = counts
            .iter()
            .map(|&(connection, bytes)| PeerTraffic {
                connection,
                bytes_in: bytes,
                bytes_out: bytes * 2,
                messages_in: bytes / 100,
                messages_out: bytes / 50,
                ..PeerTraffic::default()
            })
            .collect();
        self.event(
            millis,
            node,
            Event::TrafficStats {
                peers,
                duplicates: 3,
                mempool: 4,
                mempool_bytes: 624,
                messages: Vec::new(),
                peer_bandwidth: None,
                next_block: None,
                condition: NodeCondition::default(),
            },
        );
    }

    /// Feeds in the event that the peer on a connection has reported the height of its tip.
    #[cfg(test)]
    pub(crate) fn peer_tip(&mut self, millis: u64, node: u32, connection: u64, height: u64) {
        self.event(
            millis,
            node,
            Event::PeerTip { connection: ConnectionId(connection), height, is_lower_bound: false },
        );
    }

    pub fn sync(&mut self, millis: u64, node: u32, phase: SyncPhase, height: u64, target: u64) {
        let (headers, downloaded, from) = (target, height, Some(ConnectionId(1)));
        self.event(
            millis,
            node,
            Event::Sync {
                phase,
                height,
                headers,
                target,
                downloaded,
                from,
                state: None,
                history: 0,
            },
        );
    }
}
