//! Estimates the memory that it takes to keep a snapshot.
//!
//! Snapshots share the rows that haven't changed, so a snapshot only costs what the previous kept
//! one doesn't have. The estimate covers the lists that grow with the nodes, their peers and their
//! traffic.

use rumormill_scenario::state::model::{
    ChainBlock, NodeSnapshot, ObservedReorg, Past, Peer, RecentEvent, RelayTrace, Snapshot,
};
use std::collections::HashSet;
use std::sync::Arc;

/// Bytes that the allocator adds to each allocation.
const OVERHEAD: usize = 16;
/// The estimated heap size in bytes of a name, a short id or an address: the smallest allocation.
const NAME: usize = 32;
/// The estimated heap size in bytes of a full id or a short sentence.
const TEXT: usize = 80;

/// An estimator of the memory that each snapshot in a sequence adds to the previous one.
#[derive(Default)]
pub(super) struct SizeEstimator {
    /// The memory addresses of the `Arc`-shared rows in the previously measured snapshot.
    earlier: HashSet<usize>,
    current: HashSet<usize>,
    bytes: usize,
}

impl SizeEstimator {
    /// Returns the estimated bytes that a snapshot adds to the previously measured one, which must
    /// still exist.
    pub(super) fn added_bytes(&mut self, snapshot: &Snapshot) -> usize {
        for network in snapshot.networks() {
            self.network(network);
        }
        self.earlier = std::mem::take(&mut self.current);
        std::mem::take(&mut self.bytes)
    }

    /// Adds the size of a list to the estimate. Each item owns `extra` further bytes on the heap.
    fn list<T>(&mut self, items: &[T], extra: usize) {
        if !items.is_empty() {
            self.bytes += OVERHEAD + size_of_val(items) + items.len() * extra;
        }
    }

    /// Adds the size of a shared row to the estimate, unless it is counted already. Returns whether
    /// it was added.
    fn row<T: ?Sized>(&mut self, row: &Arc<T>) -> bool {
        self.row_at(Arc::as_ptr(row).addr(), size_of_val(&**row))
    }

    fn row_at(&mut self, address: usize, bytes: usize) -> bool {
        let is_new = self.current.insert(address) && !self.earlier.contains(&address);
        if is_new {
            self.bytes += 2 * OVERHEAD + bytes;
        }
        is_new
    }

    fn network(&mut self, snapshot: &Snapshot) {
        self.bytes += size_of::<Snapshot>();
        self.list(&snapshot.links, 0);
        self.list(&snapshot.traffic, 0);
        self.list(&snapshot.messages, NAME);
        self.list(&snapshot.problems, TEXT);
        self.list(&snapshot.timeline, TEXT);
        self.list(&snapshot.story, TEXT);

        self.list(&snapshot.nodes, 2 * (NAME + TEXT));
        for node in &snapshot.nodes {
            self.node(node);
        }

        self.list(&snapshot.relays, 0);
        for relay in &snapshot.relays {
            self.relay(relay);
        }

        self.list(&snapshot.reorgs, 0);
        for reorg in &snapshot.reorgs {
            self.reorg(reorg);
        }

        self.list(&snapshot.payments, 0);
        for payment in &snapshot.payments {
            if self.row(payment) {
                self.list(&payment.steps, 0);
            }
        }

        self.list(&snapshot.logs, 0);
        for line in &snapshot.logs {
            if self.row(line) {
                self.bytes += NAME + OVERHEAD + line.text.capacity();
            }
        }

        self.blocks(&snapshot.chain);
        self.events(&snapshot.events);
        self.messages(snapshot);

        for details in snapshot.sync_details.values() {
            self.bytes += size_of_val(details);
            self.list(&details.lag, 0);
        }
        for group in snapshot.assessment.problems() {
            self.list(std::slice::from_ref(group), TEXT);
            self.list(&group.parts, TEXT);
        }
        self.past(&snapshot.past);
    }

    fn node(&mut self, node: &NodeSnapshot) {
        self.list(&node.traffic, 0);
        self.list(&node.blocks, 3 * NAME);
        self.list(&node.connectivity, NAME);
        self.list(&node.bans, NAME + 2 * TEXT);
        self.list(&node.sync.ranges, 0);
        self.bytes += node.values.len() * 2 * TEXT;

        self.list(&node.peers, 0);
        for peer in &node.peers {
            self.peer(peer);
        }

        self.list(&node.absent_peers, 0);
        for absent in &node.absent_peers {
            if self.row(absent)
                && let Some(peer) = &absent.last_seen
            {
                self.bytes += size_of::<Peer>();
                self.peer(peer);
            }
        }

        if let Some(book) = &node.address_book
            && self.row(book)
        {
            self.list(&book.entries, 3 * NAME);
        }
        if let Some(events) = &node.events {
            self.events(events);
        }
    }

    fn peer(&mut self, peer: &Peer) {
        self.bytes += TEXT + 5 * NAME;
        self.list(&peer.rtt_history, 0);
        self.list(&peer.rate_history, 0);
        self.list(&peer.drops, NAME);
        self.list(&peer.reputation_history, 2 * NAME);
        self.list(&peer.reputation_terms, 2 * NAME);
        self.list(&peer.unlisted_penalties, 2 * NAME);
        if let Some(kinds) = &peer.kinds
            && self.row(kinds)
        {
            self.bytes += kinds.len() * NAME;
        }
    }

    fn relay(&mut self, relay: &Arc<RelayTrace>) {
        if self.row(relay) {
            self.bytes += 2 * NAME;
            self.list(&relay.path, NAME);
            self.list(&relay.hops, 0);
            self.list(&relay.sent_to, NAME);
            self.list(&relay.drops, NAME);
            self.list(&relay.piece_senders, NAME);
        }
    }

    fn reorg(&mut self, reorg: &Arc<ObservedReorg>) {
        if self.row(reorg) {
            self.list(&reorg.nodes, 0);
            self.blocks(&reorg.old.blocks);
            self.blocks(&reorg.new.blocks);
        }
    }

    fn blocks(&mut self, blocks: &[ChainBlock]) {
        self.list(blocks, 2 * NAME);
        for transfers in blocks.iter().filter_map(|block| block.transfers.as_ref()) {
            self.row(transfers);
        }
    }

    fn past(&mut self, past: &Past) {
        for groups in past.events_of_nodes.values().chain([&past.events]) {
            if self.row(groups) {
                for group in groups.iter() {
                    self.events(std::slice::from_ref(&group.event));
                    self.events(&group.parts);
                }
            }
        }
        for record in past.records.values() {
            self.list(&record.troubles, 0);
        }
    }

    fn events(&mut self, events: &[Arc<RecentEvent>]) {
        self.list(events, 0);
        for event in events {
            if self.row(event) {
                self.bytes += 2 * TEXT;
            }
        }
    }

    /// Adds the size of the snapshot's protocol messages and captured messages to the estimate.
    fn messages(&mut self, snapshot: &Snapshot) {
        if let Some(sequence) = &snapshot.sequence {
            self.list(&sequence.rows, 0);
            for row in &sequence.rows {
                if self.row(row) {
                    self.bytes += 3 * TEXT;
                }
            }
        }

        for conversation in &snapshot.conversations {
            self.list(&conversation.lines, 0);
            for line in &conversation.lines {
                if self.row(line) {
                    self.bytes += 3 * TEXT;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::LogLine;

    #[test]
    fn shared_rows_count_once() {
        let line = || Arc::new(LogLine { text: "x".repeat(100_000), ..LogLine::default() });
        let first = Snapshot { logs: vec![line(), line()], ..Snapshot::default() };
        let second =
            Snapshot { logs: vec![Arc::clone(&first.logs[1]), line()], ..Snapshot::default() };

        let mut estimator = SizeEstimator::default();
        assert_eq!(
            [&first, &second, &second].map(|snapshot| estimator.added_bytes(snapshot) / 100_000),
            [2, 1, 0]
        );
    }
}
