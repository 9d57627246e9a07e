//! Counts submitted, confirmed and waiting payments, for the dashboard and the measurements alike.

use crate::state::model::{NodeSnapshot, PaymentStatus};
use crate::state::topics::bounded::increase;
use rumormill_node::chain::BlockId;
use rumormill_node::proto::Event;
use rumormill_node::util::RecentIds;
use serde::{Deserialize, Serialize};

/// The balance and the payment counts that one node reports, for its main chain and its mempool.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct NodePayments {
    /// The balance of the node's account, or `None` until it has reported its start.
    balance: Option<u64>,
    /// The number of payments on the node's main chain.
    confirmed: u64,
    mempool: u64,
    mempool_bytes: u64,
    /// The number of payments that blocks have taken since the node reported its mempool.
    left_mempool: u64,
    next_block: Option<u64>,
    /// The estimated size of the node's mempool, if payments have come or gone since the node
    /// reported it.
    #[serde(skip)]
    changed_mempool: Option<u64>,
    /// The tip up to which the confirmed payments are counted.
    #[serde(skip)]
    tip: Option<BlockId>,
}

impl NodePayments {
    fn apply(&mut self, event: &Event) {
        match event {
            Event::Started { balance, tip, .. } => {
                // A node doesn't say how many payments its stored chain has. Keep the count if it
                // starts at the tip at which it stopped, as it usually does.
                let confirmed = if self.tip == Some(*tip) { self.confirmed } else { 0 };
                *self =
                    Self { balance: Some(*balance), confirmed, tip: Some(*tip), ..Self::default() };
            }
            Event::TransactionAccepted { .. } => {
                self.changed_mempool = Some(self.pending().saturating_add(1))
            }
            Event::TrafficStats { mempool, mempool_bytes, next_block, .. } => {
                self.next_block = next_block.map(|count| count as u64);
                self.mempool = *mempool as u64;
                self.mempool_bytes = *mempool_bytes as u64;
                self.left_mempool = 0;
                self.changed_mempool = None;
            }
            Event::Statistics { transactions, balance, .. } => {
                self.confirmed = *transactions;
                self.balance = Some(*balance);
            }
            Event::TipChanged { id, transactions, balance, .. } => {
                // Payments move from the mempool into blocks, and back in a reorg.
                self.changed_mempool = Some(self.known().saturating_sub(*transactions));
                self.tip = Some(*id);
                increase(&mut self.left_mempool, transactions.saturating_sub(self.confirmed));
                self.confirmed = *transactions;
                self.balance = Some(*balance);
            }
            _ => {}
        }
    }

    pub(crate) const fn stop(&mut self) {
        self.mempool = 0;
        self.mempool_bytes = 0;
        self.next_block = None;
    }

    pub(crate) const fn confirmed(&self) -> u64 {
        self.confirmed
    }

    fn pending(&self) -> u64 {
        self.changed_mempool.unwrap_or(self.mempool.saturating_sub(self.left_mempool))
    }

    /// Returns the number of payments that the node has, on its main chain or in its mempool.
    fn known(&self) -> u64 {
        self.confirmed.saturating_add(self.pending())
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot) {
        node.balance = self.balance.unwrap_or_default();
        node.transactions = self.confirmed;
        node.mempool = (self.mempool, self.mempool_bytes);
        node.left_mempool = self.left_mempool;
        node.next_block = self.next_block;
    }
}

/// The payments of a whole run.
///
/// Nodes report how many payments they have, but not which, so the number that all of them have
/// together is counted like this:
///
/// - Each submission adds one, although most nodes don't have that payment yet.
/// - It is never less than what a single node has. That covers payments from a store or from other
///   nodes, and events that were lost.
/// - When payments may be gone, because a node has stopped, one has failed, or a mempool has shrunk
///   without a block, nobody knows how many the other nodes still have. The count then starts again
///   from the node that has the most.
#[derive(Clone, Default)]
pub(crate) struct PaymentCount {
    submitted: u64,
    /// The ids of the latest submitted payments, so that one that is submitted again counts once.
    submitted_ids: RecentIds,
    /// The number of payments that running nodes have, in blocks or not.
    known: u64,
}

impl PaymentCount {
    /// Updates the payment counts of the run, and of the node that the event is from.
    pub(crate) fn apply(&mut self, event: &Event, node: &mut NodePayments) {
        match event {
            Event::TransactionAccepted { id, from: None } if self.submitted_ids.insert(&id.0) => {
                self.submitted += 1;
                self.known = self.known.max(node.known()).saturating_add(1);
            }
            Event::Started { .. } if node.known() > 0 => self.recount(),
            Event::Payment { status, .. } if has_failed(status) => self.recount(),
            Event::TrafficStats { mempool, .. } if (*mempool as u64) < node.pending() => {
                self.recount()
            }
            _ => {}
        }

        node.apply(event);
        // Only these events may raise the count. Other reports are sent only while somebody
        // watches, and must not change what a story says.
        if matches!(
            event,
            Event::TransactionAccepted { .. }
                | Event::TipChanged { .. }
                | Event::TrafficStats { .. }
        ) {
            self.known = self.known.max(node.known());
        }
    }

    /// Restarts the count of known payments, because some may be gone, as when a node is down.
    pub(crate) const fn recount(&mut self) {
        self.known = 0;
    }

    pub(crate) const fn submitted(&self) -> u64 {
        self.submitted
    }

    /// Returns the number of payments that wait for a block: those that running nodes have, less
    /// those on the chain that has the most.
    pub(crate) fn waiting<'a>(&self, running: impl Iterator<Item = &'a NodePayments>) -> u64 {
        let mut known = self.known;
        let mut confirmed = 0;
        for node in running {
            known = known.max(node.known());
            confirmed = confirmed.max(node.confirmed);
        }
        known - confirmed
    }
}

fn has_failed(status: &PaymentStatus) -> bool {
    !status.is_waiting() && !matches!(status, PaymentStatus::Confirmed { .. })
}
