//! Traces blocks and transactions from node to node, and lists them with other recent events.

use super::Names;
use super::block_tree::BlockTree;
use super::connections::push_bounded;
use super::history::Shift;
use super::limits::{BLOCK_HOPS, MAX_HOPS, MAX_PATH, RELAYS, REORG_GAP, REORGS};
use super::model::{Branch, Hop, Relay, RelayKind, Reorg};
use crate::values::format::percentile;
use rumormill_node::chain::{BlockId, Hash256, NodeId, TxId};
use rumormill_node::util::{RecentIds, id_prefix};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

/// Where a node got something from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Source {
    /// The node created it, or the connection is no longer known.
    Local,
    /// The node sent it to another one. Its own event is lost, or arrives later, as in a class.
    Unreported,
    /// Index of an observed node.
    Node(u32),
    /// A peer that is not observed.
    ExternalPeer(NodeId),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Item<'a> {
    /// With its height and its miner.
    Block(BlockId, u64, NodeId),
    Transaction(TxId),
    /// A published message, with its topic and name.
    Message(Hash256, &'a str),
}

/// The arrival of an item at a node.
pub(super) struct Arrival {
    pub at: Duration,
    pub node: u32,
    pub source: Source,
    /// The block was downloaded during synchronization: it is counted, but not listed.
    pub is_history: bool,
    /// The number of running nodes.
    pub running: u32,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Trace {
    /// Without the path, if the entry is traced.
    relay: Relay,
    /// The entry in the last list. The next one contains it again if nothing has changed, to save memory.
    #[serde(skip)]
    listed: Arc<Relay>,
    /// `None` for entries that are not traced.
    key: Option<u64>,
    miner: Option<NodeId>,
    /// The nodes that have the item, with its source.
    arrivals: BTreeMap<u32, Source>,
    /// The time of each arrival since the first one, sorted.
    times: Vec<Duration>,
    /// The node where the item arrived last.
    last: u32,
    /// All running nodes have the item. The times of nodes that join or restart later say nothing about its spread.
    is_complete: bool,
}

/// Positions in [`Relays::lists`].
const OTHERS: usize = 0;
const TRANSACTIONS: usize = 1;
const PEERS: usize = 2;
const MESSAGES: usize = 3;

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Relays {
    /// The oldest first, with separate limits, see [`RELAYS`]: rare entries must not be displaced by frequent ones.
    lists: [Vec<Trace>; 4],
    #[serde(skip)]
    seen: RecentIds,
}

impl Relays {
    /// Records an arrival. Only the first arrival at each node counts.
    pub(super) fn add_arrival(&mut self, item: Item<'_>, arrival: Arrival) {
        let (id, list) = match item {
            Item::Block(id, ..) => (id.0, OTHERS),
            Item::Transaction(id) => (id.0, TRANSACTIONS),
            Item::Message(id, _) => (id.0, MESSAGES),
        };
        let key = id_prefix(&id);
        if let Some(trace) = self.lists[list].iter_mut().rev().find(|trace| trace.key == Some(key)) {
            return trace.add_arrival(arrival);
        }
        // The trace of an item that was seen before has been displaced. Late arrivals do not start a new one.
        if !self.seen.insert(&id) || arrival.is_history {
            return;
        }
        let (kind, id, height, note) = match item {
            Item::Block(id, height, _) => (RelayKind::Block, id.short(), Some(height), ""),
            Item::Transaction(id) => (RelayKind::Transaction, id.short(), None, ""),
            Item::Message(id, name) => (RelayKind::Message, id.short(), None, name),
        };
        let relay = Relay { at: arrival.at, kind, id, height, note: note.to_owned(), ..Relay::default() };
        let miner = if let Item::Block(.., miner) = item { Some(miner) } else { None };
        let mut trace = Trace { relay, key: Some(key), miner, ..Trace::default() };
        trace.add_arrival(arrival);
        push_bounded(&mut self.lists[list], trace, RELAYS[list]);
    }

    /// A node had the block before it started, so its way to others is no news.
    pub(super) fn add_stored(&mut self, block: &BlockId) {
        self.seen.insert(&block.0);
    }

    /// Counts a copy of an item that a node did not relay.
    pub(super) fn add_drop(&mut self, id: &Hash256, reason: &dyn Display) {
        let key = Some(id_prefix(&id.0));
        if let Some(trace) = self.lists.iter_mut().flatten().find(|trace| trace.key == key) {
            count_drop(&mut trace.relay.drops, reason);
        }
    }

    /// Records the peers that a node passed an item on to.
    pub(super) fn add_receivers<'a>(&mut self, id: &Hash256, names: impl Iterator<Item = &'a String>) {
        let key = Some(id_prefix(&id.0));
        let Some(trace) = self.lists.iter_mut().flatten().find(|trace| trace.key == key) else { return };
        let sent_to = &mut trace.relay.sent_to;
        for name in names {
            if sent_to.len() < MAX_HOPS && !sent_to.contains(name) {
                sent_to.push(name.clone());
            }
        }
    }

    /// Adds an entry that is not traced.
    pub(super) fn add_note(&mut self, at: Duration, kind: RelayKind, path: Vec<String>, note: String) {
        let is_about_peers = matches!(kind, RelayKind::Peers | RelayKind::Connect | RelayKind::Disconnect);
        let list = if is_about_peers { PEERS } else { OTHERS };
        let relay = Relay { at, kind, path, note, ..Relay::default() };
        push_bounded(&mut self.lists[list], Trace { relay, ..Trace::default() }, RELAYS[list]);
    }

    /// Moves all moments.
    pub(super) fn shift(&mut self, shift: Shift<'_>) {
        self.lists.iter_mut().flatten().for_each(|trace| shift(&mut trace.relay.at));
    }

    /// All entries, newest first. `with_miners`: the path of a block begins with its miner, also if that is not observed.
    pub(super) fn list(&mut self, names: &Names, reorgs: &[Arc<Reorg>], with_miners: bool) -> Vec<Arc<Relay>> {
        let relay = |trace: &mut Trace| {
            let mut path = if trace.key.is_some() { trace.path(names) } else { trace.relay.path.clone() };
            if let Some(miner) =
                trace.miner.filter(|_| with_miners).map(|id| names.peer(&id)).filter(|miner| !path.contains(miner))
            {
                path.splice(..0, [miner, Relay::GAP.to_owned()]);
            }
            let has_unknown_start = trace.key.is_some() && !trace.arrivals.values().any(|source| *source == Source::Local);
            let percentile = |percent| percentile(&trace.times, percent).unwrap_or_default();
            let relay = Relay { path, p50: percentile(50), p95: percentile(95), has_unknown_start, ..trace.relay.clone() };
            if *trace.listed != relay {
                trace.listed = Arc::new(relay);
            }
            Arc::clone(&trace.listed)
        };
        let reorgs = reorgs.iter().rev().map(|reorg| Arc::new(relay_of(reorg, names)));
        let mut relays: Vec<_> = self.lists.iter_mut().flatten().map(relay).chain(reorgs).collect();
        // Entries of the same time stay in the order of the lists.
        relays.sort_by_key(|relay| relay.at);
        relays.reverse();
        relays
    }
}

impl Trace {
    fn add_arrival(&mut self, Arrival { at, node, source, running, .. }: Arrival) {
        if let Source::Node(from) = source
            && self.arrivals.is_empty()
        {
            self.add_arrival(Arrival { at, node: from, source: Source::Unreported, is_history: false, running });
        }
        let from = if let Source::Node(from) = source { Some(from) } else { None };
        // Of a block, the connection is always known.
        let is_late_origin = self.relay.kind == RelayKind::Block && source == Source::Local && !self.arrivals.is_empty();
        let known = self.arrivals.get(&node);
        let is_known = known.is_some();
        if known.is_some_and(|known| *known != Source::Unreported) {
            return;
        }
        self.begin_by(at);
        let after = at.saturating_sub(self.relay.at);
        if is_known {
            self.arrivals.insert(node, source);
            // The sender was added with the time of the first receiver.
            if let Some(hop) = self.relay.hops.iter_mut().find(|hop| hop.node == node) {
                if let Ok(position) = self.times.binary_search(&hop.after) {
                    self.times[position] = after;
                    self.times.sort_unstable();
                }
                (hop.from, hop.after) = (from, after);
            }
            return;
        }
        if !self.is_complete {
            self.relay.took = self.relay.took.max(after);
            self.times.insert(self.times.partition_point(|time| *time <= after), after);
        }
        if self.relay.hops.len() < if self.relay.kind == RelayKind::Block { BLOCK_HOPS } else { MAX_HOPS } {
            self.relay.hops.push(Hop { node, from, after });
        }
        self.arrivals.insert(node, source);
        if !is_late_origin && !self.is_complete {
            self.last = node;
        }
        let seen = u32::try_from(self.arrivals.len()).unwrap_or(u32::MAX);
        self.relay.seen = (seen, running.max(seen));
        self.is_complete |= seen >= running;
    }

    /// Counts the times from an arrival before the first one. The events of several processes do not come in order.
    fn begin_by(&mut self, at: Duration) {
        let earlier = self.relay.at.saturating_sub(at);
        if !earlier.is_zero() {
            self.relay.at = at;
            let hops = self.relay.hops.iter_mut().map(|hop| &mut hop.after);
            hops.chain(&mut self.times).chain([&mut self.relay.took]).for_each(|time| *time = time.saturating_add(earlier));
        }
    }

    /// The names of the nodes from the origin to the last receiver.
    fn path(&self, names: &Names) -> Vec<String> {
        let mut node = self.last;
        let mut path = vec![names.node(node).into_owned()];
        // After lost events, sources can form a cycle.
        while path.len() < MAX_PATH
            && let Some(source) = self.arrivals.get(&node)
        {
            match source {
                Source::Node(from) => {
                    path.push(names.node(*from).into_owned());
                    node = *from;
                }
                Source::ExternalPeer(peer) => {
                    path.push(names.peer(peer));
                    break;
                }
                Source::Local | Source::Unreported => break,
            }
        }
        path.reverse();
        path
    }
}

/// Counts something that was dropped, by reason.
pub(super) fn count_drop(drops: &mut Vec<(String, u64)>, reason: &dyn Display) {
    let reason = reason.to_string();
    match drops.iter_mut().find(|(known, _)| *known == reason) {
        Some((_, count)) => *count = count.saturating_add(1),
        // There are few reasons.
        None => drops.push((reason, 1)),
    }
}

/// Adds the switch of a node that dropped `depth` blocks. It belongs to the last reorg between the same branches, unless that was
/// long ago. Returns whether it is a new one.
pub(super) fn add_reorg(
    reorgs: &mut Vec<Arc<Reorg>>,
    at: Duration,
    node: u32,
    (fork, depth): (u64, u64),
    [old, new]: [Branch; 2],
) -> bool {
    let is_between =
        |reorg: &Reorg, from: &Branch, to: &Branch| reorg.fork == fork && reorg.old.id == from.id && reorg.new.id == to.id;
    // A switch back ends the reorg before it.
    let last = reorgs.iter_mut().find(|reorg| is_between(reorg, &old, &new) || is_between(reorg, &new, &old));
    if let Some(reorg) = last.filter(|reorg| is_between(reorg, &old, &new) && at.saturating_sub(reorg.at.1) < REORG_GAP) {
        let reorg = Arc::make_mut(reorg);
        reorg.at.1 = at;
        if !reorg.nodes.contains(&node) {
            reorg.nodes.push(node);
        }
        if depth > reorg.deepest {
            (reorg.deepest, reorg.old, reorg.new) = (depth, old, new);
        }
        return false;
    }
    reorgs.insert(0, Arc::new(Reorg { at: (at, at), fork, nodes: vec![node], deepest: depth, old, new }));
    reorgs.truncate(REORGS);
    true
}

/// Removes the letters of each reorg if another branch has got one of them. The reorg then names its branches by their ids.
pub(super) fn forget_reused_letters(reorgs: &mut [Arc<Reorg>], tree: &BlockTree) {
    for reorg in reorgs.iter_mut().filter(|reorg| tree.has_reused_number(&reorg.old) || tree.has_reused_number(&reorg.new)) {
        let Reorg { old, new, .. } = Arc::make_mut(reorg);
        (old.number, new.number) = (None, None);
    }
}

/// The row of a reorg in the list of relays.
pub(super) fn relay_of(reorg: &Reorg, names: &Names) -> Relay {
    let who = reorg.who(|node| names.node(node));
    let (at, id) = (reorg.at.0, reorg.new.id.clone());
    Relay {
        at,
        kind: RelayKind::Reorg,
        id,
        // Of the block with this id.
        height: Some(reorg.fork.saturating_add(1)),
        path: vec![who],
        note: reorg.change(),
        ..Relay::default()
    }
}

#[cfg(test)]
mod tests;
