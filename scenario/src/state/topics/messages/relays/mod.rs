//! Traces gossip: the feed has the path of each block, transaction and published message, and notes
//! about other events in between.

mod trace;

use crate::state::limits::{RELAYS, RUMORS, RUMORS_OF_SENDER};
use crate::state::model::{RelayKind, RelayTrace};
use crate::state::topics::bounded::push_bounded;
use crate::state::topics::context::Context;
use crate::state::topics::names::Names;
use crate::state::topics::output::Shared;
use crate::state::topics::peers::Connections;
use crate::state::topics::sync::{SyncState, is_history};
use crate::state::topics::time::RunTime;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, DoubleSpendStage, DropReason, Event};
use rumormill_node::util::RecentIds;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use trace::{Arrival, Item, Source, Trace};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Relays {
    /// The entries of the feed, oldest first, in a list for each group of kinds. Each list has its
    /// own limit, so that frequent entries don't evict rare ones; see [`list_of`].
    lists: [Vec<Entry>; 4],
    #[serde(skip)]
    seen: RecentIds,
}

#[derive(Clone, Serialize, Deserialize)]
enum Entry {
    Trace(Box<Trace>),
    Note(Shared<Note, RelayTrace>),
}

impl Entry {
    fn rumor_origin(&self) -> Option<NodeId> {
        if let Self::Trace(trace) = self { trace.rumor_origin } else { None }
    }
}

/// An entry in the feed of relayed messages that has no path to trace, such as a ban.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Note {
    pub at: RunTime,
    pub kind: RelayKind,
    /// The names of the nodes that took part.
    pub path: Vec<String>,
    pub text: String,
}

/// Returns which of the [`Relays::lists`] holds a kind of entry, which is also the position of its
/// limit in [`RELAYS`].
const fn list_of(kind: RelayKind) -> usize {
    match kind {
        RelayKind::Block | RelayKind::Ban | RelayKind::Reorg | RelayKind::Attack => 0,
        RelayKind::Transaction => 1,
        RelayKind::Peers | RelayKind::Connect | RelayKind::Disconnect => 2,
        RelayKind::Message => 3,
    }
}

impl Relays {
    /// Updates the traces of relayed messages from an event. `running` is the number of running
    /// nodes.
    pub(crate) fn apply(
        &mut self,
        context: &Context<'_>,
        event: &Event,
        connections: &Connections,
        sync: &SyncState,
        running: u32,
    ) {
        let arrival = |source| Arrival { at: context.at, node: context.node, source, running };
        match event {
            // Stored blocks start no trace. The node had them before it started, so their way to
            // other nodes is no news.
            Event::StoredBlocks { blocks } => {
                for block in blocks {
                    self.seen.insert(&block.id.0);
                }
            }
            Event::BlockMined { id, height, .. } => {
                self.add_arrival(
                    Item::Block { id: *id, height: *height, miner: context.id },
                    arrival(Source::Local),
                );
            }
            Event::BlockReceived { id, height, miner, peer, .. } => {
                // A block that a node downloads to catch up starts no trace either.
                if is_history(*height, sync.target()) {
                    self.seen.insert(&id.0);
                }
                let block = Item::Block { id: *id, height: *height, miner: NodeId(miner.0) };
                self.add_arrival(block, arrival(Source::of_peer(*peer, context.names)));
            }
            Event::DoubleSpend { stage: DoubleSpendStage::Published, secret, .. } => {
                self.publish_branch(context, *secret)
            }
            Event::TransactionAccepted { id, from } => {
                self.add_arrival(
                    Item::Transaction(*id),
                    arrival(source(*from, connections, context.names)),
                );
            }
            Event::Published { id, topic, kind, from, .. } => {
                self.add_arrival(
                    Item::Message { id: *id, topic, kind },
                    arrival(source(*from, connections, context.names)),
                );
            }
            Event::Rumor { id, origin, text } if let Some(trace) = find(&mut self.lists, &id.0) => {
                trace.set_rumor(*origin, text);
                self.limit_rumors(RUMORS_OF_SENDER, &|other| other == *origin);
                self.limit_rumors(RUMORS, &|_| true);
            }
            Event::Assembled { id, from } if let Some(trace) = find(&mut self.lists, &id.0) => {
                trace.set_pieces(context.node, from, connections)
            }
            Event::Relayed { id, to } if let Some(trace) = find(&mut self.lists, &id.0) => {
                trace.add_receivers(to, connections)
            }
            Event::Disconnected { peer, query: false, traffic, .. }
                if let Some(quiet) = traffic.quiet_ms
                    && !connections.has_peer(*peer) =>
            {
                self.take_back_rumors(context.id, *peer, context.at - Duration::from_millis(quiet));
            }
            Event::Dropped { id, reason, .. } if let Some(trace) = find(&mut self.lists, &id.0) => {
                trace.add_drop(*reason)
            }
            Event::BlockInvalid { id, .. } if let Some(trace) = find(&mut self.lists, &id.0) => {
                trace.add_drop(DropReason::Invalid);
            }
            _ => {}
        }
    }

    /// Restarts the timing of the last `length` blocks that a node has mined, when it publishes
    /// them. The time for which it kept them secret says nothing about the network.
    fn publish_branch(&mut self, context: &Context<'_>, length: u64) {
        let entries = self.lists[list_of(RelayKind::Block)].iter_mut().rev();
        let own = entries.filter_map(|entry| match entry {
            Entry::Trace(trace) if trace.is_mined_by(context.id) => Some(trace),
            _ => None,
        });
        for trace in own.take(usize::try_from(length).unwrap_or(usize::MAX)) {
            trace.restart_timing(context.at);
        }
    }

    fn add_arrival(&mut self, item: Item<'_>, arrival: Arrival) {
        let list = list_of(item.kind());
        if let Some(trace) = find(&mut self.lists[list..=list], &item.id()) {
            return trace.add_arrival(arrival);
        }

        // If the item was seen before, its trace has been displaced, and a late arrival doesn't
        // start a new one.
        if !self.seen.insert(&item.id()) {
            return;
        }

        // Make room by evicting the oldest entry that is not a chat message, if there is one.
        let entries = &mut self.lists[list];
        if entries.len() >= RELAYS[list]
            && let Some(oldest) = entries.iter().position(|entry| entry.rumor_origin().is_none())
        {
            entries.remove(oldest);
        }
        push_bounded(entries, Entry::Trace(Box::new(Trace::new(item, arrival))), RELAYS[list]);
    }

    /// Removes a lost peer from the receivers of the chat messages that the node `author` has
    /// written since `heard_at`, when it last heard from that peer.
    fn take_back_rumors(&mut self, author: NodeId, peer: NodeId, heard_at: RunTime) {
        for entry in &mut self.lists[list_of(RelayKind::Message)] {
            if let Entry::Trace(trace) = entry
                && trace.rumor_origin == Some(author)
            {
                trace.remove_receiver_after(peer, heard_at);
            }
        }
    }

    /// Evicts the oldest chat message of the senders that match `is_sender`, if they have more than
    /// `limit`.
    fn limit_rumors(&mut self, limit: usize, is_sender: &dyn Fn(NodeId) -> bool) {
        let entries = &mut self.lists[list_of(RelayKind::Message)];
        let mut theirs = entries
            .iter()
            .enumerate()
            .filter(|(_, entry)| entry.rumor_origin().is_some_and(is_sender));
        if let Some((oldest, _)) = theirs.nth_back(limit) {
            entries.remove(oldest);
        }
    }

    /// Adds the name of each chat message's sender to `senders`, under the key of the message's
    /// entry in the feed of relayed messages.
    pub(crate) fn list_rumor_senders(&self, names: &Names, senders: &mut BTreeMap<u64, String>) {
        for entry in &self.lists[list_of(RelayKind::Message)] {
            if let Entry::Trace(trace) = entry
                && let Some(sender) = trace.rumor_sender(names)
            {
                senders.insert(trace.key, sender);
            }
        }
    }

    pub(crate) fn add_note(&mut self, note: Note) {
        let list = list_of(note.kind);
        push_bounded(&mut self.lists[list], Entry::Note(Shared::new(note)), RELAYS[list]);
    }

    /// Returns all entries of the feed of relayed messages for a snapshot, one list after the
    /// other. If `with_miners` is set, the path of a block begins with its miner, even if the miner
    /// isn't observed.
    pub(crate) fn output(&mut self, names: &Names, with_miners: bool) -> Vec<Arc<RelayTrace>> {
        let rows = self.lists.iter_mut().flatten().map(|entry| match entry {
            Entry::Trace(trace) => trace.output(names, with_miners),
            Entry::Note(note) => note.share(Note::output),
        });
        rows.collect()
    }
}

impl Note {
    fn output(&self) -> RelayTrace {
        RelayTrace {
            at: self.at.output(),
            kind: self.kind,
            path: self.path.clone(),
            note: self.text.clone(),
            ..RelayTrace::default()
        }
    }
}

fn find<'a>(lists: &'a mut [Vec<Entry>], id: &[u8; 32]) -> Option<&'a mut Trace> {
    lists.iter_mut().flat_map(|list| list.iter_mut().rev()).find_map(|entry| match entry {
        Entry::Trace(trace) if trace.is_of(id) => Some(&mut **trace),
        _ => None,
    })
}

fn source(from: Option<ConnectionId>, connections: &Connections, names: &Names) -> Source {
    from.and_then(|from| connections.get(from))
        .map_or(Source::Local, |open| Source::of_peer(open.id(), names))
}

#[cfg(test)]
mod tests;
