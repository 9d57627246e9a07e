//! Follows one block, transaction or published message from node to node.

use crate::state::limits::{BLOCK_HOPS, MAX_HOPS, MAX_PATH};
use crate::state::model::{Hop, RelayKind, RelayTrace};
use crate::state::records::NamedPeer;
use crate::state::topics::bounded::saturating_u32;
use crate::state::topics::names::Names;
use crate::state::topics::peers::{Connections, Drops};
use crate::state::topics::time::RunTime;
use crate::values::format::percentile;
use rumormill_node::chain::{BlockId, Hash256, NodeId, TxId};
use rumormill_node::proto::{ConnectionId, DropReason, chat};
use rumormill_node::util::{id_prefix, sanitize};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Copy)]
pub(super) enum Item<'a> {
    Block { id: BlockId, height: u64, miner: NodeId },
    Transaction(TxId),
    Message { id: Hash256, topic: &'a str, kind: &'a str },
}

impl Item<'_> {
    pub(super) const fn id(self) -> [u8; 32] {
        match self {
            Self::Block { id, .. } => id.0,
            Self::Transaction(id) => id.0,
            Self::Message { id, .. } => id.0,
        }
    }

    pub(super) const fn kind(self) -> RelayKind {
        match self {
            Self::Block { .. } => RelayKind::Block,
            Self::Transaction(_) => RelayKind::Transaction,
            Self::Message { .. } => RelayKind::Message,
        }
    }
}

/// Where a node got a block, transaction or message from.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Source {
    /// The node created the item itself, or the connection on which it arrived is no longer known.
    Local,
    /// The node is only known to have the item because it sent it to another node. Its own report
    /// of the item was lost, or arrives later, as can happen in a class.
    Unreported,
    /// The item came from the observed node with the given index.
    Node(u32),
    /// The item came from a peer that is not observed.
    ExternalPeer(NodeId),
}

impl Source {
    pub(super) fn of_peer(peer: NodeId, names: &Names) -> Self {
        names.index_of(&peer).map_or(Self::ExternalPeer(peer), Self::Node)
    }
}

/// The arrival of a block, transaction or message at a node.
#[derive(Clone, Copy)]
pub(super) struct Arrival {
    pub at: RunTime,
    pub node: u32,
    pub source: Source,
    /// The number of nodes that were running when the message arrived.
    pub running: u32,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Trace {
    /// The [`id_prefix`] of the traced block, transaction or message.
    pub key: u64,
    kind: RelayKind,
    short_id: String,
    height: Option<u64>,
    miner: Option<NodeId>,
    note: String,
    /// The claimed sender, if the item is a chat message. Its text is then in `note`.
    pub rumor_origin: Option<NodeId>,
    /// The time of the first arrival, or when a double spender published the block.
    at: RunTime,
    /// All nodes that have the item, each with its source.
    arrivals: BTreeMap<u32, Source>,
    /// The time from the item's first arrival at any node to each of its arrivals, sorted.
    times: Vec<Duration>,
    /// The time from the first arrival to the last.
    took: Duration,
    /// The item's first arrivals at nodes, in order, up to a limit.
    hops: Vec<Hop>,
    /// The index of the node that the traced message reached last.
    last: u32,
    /// The number of running nodes at the last arrival.
    running: u32,
    /// Whether all running nodes have the item. The times of nodes that join or restart later say
    /// nothing about its propagation.
    is_complete: bool,
    /// The first peers that the item was forwarded to, up to a limit.
    sent_to: Vec<NamedPeer>,
    unlisted_receivers: BTreeSet<NodeId>,
    drops: Drops,
    /// The peers from which the `last` node got pieces of the message, and how many from each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    piece_senders: Vec<(String, u32)>,
    /// The trace's row in the last snapshot. The next snapshot shares it if nothing has changed, to
    /// save memory.
    #[serde(skip)]
    listed: Arc<RelayTrace>,
}

impl Trace {
    pub(super) fn new(item: Item<'_>, first: Arrival) -> Self {
        let mut trace =
            Self { key: id_prefix(&item.id()), kind: item.kind(), at: first.at, ..Self::default() };
        match item {
            Item::Block { id, height, miner } => {
                trace.short_id = id.short();
                trace.height = Some(height);
                trace.miner = Some(miner);
            }
            Item::Transaction(id) => trace.short_id = id.short(),
            Item::Message { id, topic, kind } => {
                trace.short_id = id.short();
                trace.note = sanitize(&format!("{topic} {kind}"));
            }
        }

        if let Source::Node(sender) = first.source {
            trace.add_arrival(Arrival { node: sender, source: Source::Unreported, ..first });
        }
        trace.add_arrival(first);
        trace
    }

    pub(super) fn is_of(&self, id: &[u8; 32]) -> bool {
        self.key == id_prefix(id)
    }

    pub(super) fn is_mined_by(&self, node: NodeId) -> bool {
        self.miner == Some(node)
    }

    /// Measures the propagation times from `at`, unless the item has already left its first node.
    /// That can be the case because events from several processes can arrive out of order.
    pub(super) fn restart_timing(&mut self, at: RunTime) {
        if self.arrivals.len() == 1 {
            self.at = at;
        }
    }

    pub(super) fn set_rumor(&mut self, origin: NodeId, text: &str) {
        self.rumor_origin = Some(origin);
        // Sanitize the text again, because a recording or a watched node can report anything.
        self.note = chat::printable(text);
    }

    pub(super) fn rumor_sender(&self, names: &Names) -> Option<String> {
        let origin = self.rumor_origin?;
        let source = names.index_of(&origin).and_then(|node| self.arrivals.get(&node));
        // A node doesn't get its own message from a peer. If the claimed sender did, the claim is
        // forged.
        let is_forged = matches!(source, Some(Source::Node(_) | Source::ExternalPeer(_)));
        Some(if is_forged { "someone".to_owned() } else { names.peer(&origin) })
    }

    /// Records the item's arrival at a node. Only the first arrival at each node counts.
    pub(super) fn add_arrival(&mut self, Arrival { at, node, source, running }: Arrival) {
        if self.arrivals.get(&node).is_some_and(|known| *known != Source::Unreported) {
            return;
        }
        // A block's connection is always known, so a local block is reported by its miner, here
        // after another node has reported it.
        let is_late_origin =
            self.kind == RelayKind::Block && source == Source::Local && !self.arrivals.is_empty();

        self.move_start_back(at);
        let from = if let Source::Node(from) = source { Some(from) } else { None };
        let hop = Hop { node, from, after: at.since(self.at) };
        let was_unreported = self.arrivals.insert(node, source).is_some();
        if was_unreported {
            self.replace_assumed_hop(hop);
            return;
        }

        if !self.is_complete {
            self.took = self.took.max(hop.after);
            self.times.insert(self.times.partition_point(|time| *time <= hop.after), hop.after);
            if !is_late_origin {
                self.last = node;
                self.piece_senders.clear();
            }
        }
        let max_hops = if self.kind == RelayKind::Transaction { MAX_HOPS } else { BLOCK_HOPS };
        if self.hops.len() < max_hops {
            self.hops.push(hop);
        }
        self.running = running;
        self.is_complete |= saturating_u32(self.arrivals.len()) >= running;
    }

    /// Replaces the assumed hop of a node that forwarded the item before it reported having it.
    /// That hop was added with the time of the node's first receiver.
    fn replace_assumed_hop(&mut self, hop: Hop) {
        let Some(assumed) = self.hops.iter_mut().find(|known| known.node == hop.node) else {
            return;
        };
        if let Ok(position) = self.times.binary_search(&assumed.after) {
            self.times[position] = hop.after;
            self.times.sort_unstable();
        }
        *assumed = hop;
    }

    /// Moves the start of the trace back to `at`, if that is earlier, and adjusts all times. This
    /// is needed because events from several processes can arrive out of order.
    fn move_start_back(&mut self, at: RunTime) {
        let shift = self.at.since(at);
        if shift.is_zero() {
            return;
        }

        self.at = at;
        self.took = self.took.saturating_add(shift);
        for hop in &mut self.hops {
            hop.after = hop.after.saturating_add(shift);
        }
        for time in &mut self.times {
            *time = time.saturating_add(shift);
        }
    }

    pub(super) fn add_receivers(&mut self, receivers: &[ConnectionId], connections: &Connections) {
        for connection in receivers {
            let Some(open) = connections.get(*connection) else { continue };
            if self.sent_to.iter().any(|known| known.id == open.id()) {
                continue;
            }

            if self.sent_to.len() < MAX_HOPS {
                self.sent_to.push(open.named());
            } else {
                self.unlisted_receivers.insert(open.id());
            }
        }
    }

    /// Records the connection on which each piece has come to a node, if that is the last node.
    pub(super) fn set_pieces(
        &mut self,
        node: u32,
        from: &[ConnectionId],
        connections: &Connections,
    ) {
        if node != self.last || !self.piece_senders.is_empty() {
            return;
        }

        let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
        for connection in from {
            let name = connections.get(*connection).map_or("a former peer", |open| open.name());
            *counts.entry(name).or_default() += 1;
        }
        for (name, count) in counts {
            let place = self.piece_senders.partition_point(|(_, other)| *other >= count);
            self.piece_senders.insert(place, (name.to_owned(), count));
        }
    }

    /// Removes a peer from the traced item's receivers if the item was first seen after `time`.
    pub(super) fn remove_receiver_after(&mut self, peer: NodeId, time: RunTime) {
        if self.at > time {
            self.sent_to.retain(|receiver| receiver.id != peer);
            self.unlisted_receivers.remove(&peer);
        }
    }

    pub(super) fn add_drop(&mut self, reason: DropReason) {
        self.drops.add(reason);
    }

    pub(super) fn output(&mut self, names: &Names, with_miner: bool) -> Arc<RelayTrace> {
        let seen = saturating_u32(self.arrivals.len());
        let relay = RelayTrace {
            at: self.at.output(),
            kind: self.kind,
            id: self.short_id.clone(),
            height: self.height,
            path: self.path(names, with_miner),
            p50: percentile(&self.times, 50).unwrap_or_default(),
            p95: percentile(&self.times, 95).unwrap_or_default(),
            took: self.took,
            seen: (seen, self.running.max(seen)),
            hops: self.hops.clone(),
            sent_to: self.sent_to.iter().map(|peer| peer.name.clone()).collect(),
            drops: self.drops.output(),
            note: self.note.clone(),
            has_unknown_start: !self.arrivals.values().any(|source| *source == Source::Local),
            duplicates: self.drops.count(DropReason::Duplicate),
            unlisted_receivers: self.unlisted_receivers.len() as u64,
            key: Some(self.key),
            piece_senders: self.piece_senders.clone(),
        };

        if *self.listed != relay {
            self.listed = Arc::new(relay);
        }
        Arc::clone(&self.listed)
    }

    /// The names of the nodes from the origin to the last receiver.
    fn path(&self, names: &Names, with_miner: bool) -> Vec<String> {
        let sources = std::iter::successors(Some(Source::Node(self.last)), |source| match source {
            Source::Node(node) => self.arrivals.get(node).copied(),
            _ => None,
        });
        // Limit the length, because lost events can make the sources form a cycle.
        let sources: Vec<Source> = sources.take(MAX_PATH).collect();

        let mut path = Vec::new();
        if with_miner
            && let Some(miner) = self.miner
            && !sources.contains(&Source::of_peer(miner, names))
            && !sources.contains(&Source::ExternalPeer(miner))
        {
            path.extend([names.peer(&miner), RelayTrace::GAP.to_owned()]);
        }
        for source in sources.iter().rev() {
            match source {
                Source::Node(node) => path.push(names.node(*node).into_owned()),
                Source::ExternalPeer(peer) => path.push(names.peer(peer)),
                Source::Local | Source::Unreported => {}
            }
        }
        path
    }
}
