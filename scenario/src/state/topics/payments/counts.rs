//! Counts submitted, confirmed and waiting payments, for the dashboard and the measurements alike.

use crate::state::model::{Node, PaymentStatus};
use crate::state::topics::bounded::increase;
use rumormill_node::proto::Event;
use rumormill_node::util::RecentIds;
use serde::{Deserialize, Serialize};

/// What one node reports about its account, its main chain and its mempool.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct NodePayments {
    balance: u64,
    /// The payments on its main chain.
    confirmed: u64,
    mempool: u64,
    mempool_bytes: u64,
    /// The payments that blocks have taken since the node reported its mempool.
    left_mempool: u64,
    next_block: Option<u64>,
}

impl NodePayments {
    pub(crate) fn apply(&mut self, event: &Event) {
        match event {
            Event::Started { balance, .. } => *self = Self { balance: *balance, ..Self::default() },
            Event::TrafficStats { mempool, mempool_bytes, next_block, .. } => {
                self.next_block = next_block.map(|count| count as u64);
                self.mempool = *mempool as u64;
                self.mempool_bytes = *mempool_bytes as u64;
                self.left_mempool = 0;
            }
            Event::Statistics { transactions, balance, .. } => {
                self.confirmed = *transactions;
                self.balance = *balance;
            }
            Event::TipChanged { transactions, balance, .. } => {
                increase(&mut self.left_mempool, transactions.saturating_sub(self.confirmed));
                self.confirmed = *transactions;
                self.balance = *balance;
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

    const fn waiting(&self) -> u64 {
        self.mempool.saturating_sub(self.left_mempool)
    }

    pub(crate) const fn fill(&self, node: &mut Node) {
        node.balance = self.balance;
        node.transactions = self.confirmed;
        node.mempool = (self.mempool, self.mempool_bytes);
        node.left_mempool = self.left_mempool;
        node.next_block = self.next_block;
    }
}

/// The payments of a whole run.
#[derive(Clone, Default)]
pub(crate) struct PaymentCount {
    submitted: u64,
    /// The latest ones, because a payment that is submitted again counts once.
    submitted_ids: RecentIds,
    /// Some payments were never counted as submitted, or will never be confirmed.
    is_unbalanced: bool,
}

impl PaymentCount {
    pub(crate) fn apply(&mut self, event: &Event) {
        match event {
            Event::TransactionAccepted { id, from: None } => self.submitted += u64::from(self.submitted_ids.insert(&id.0)),
            Event::TipChanged { transactions, .. } => self.is_unbalanced |= *transactions > self.submitted,
            Event::Payment { status, .. } => {
                self.is_unbalanced |= !status.is_waiting() && !matches!(status, PaymentStatus::Confirmed { .. });
            }
            _ => {}
        }
    }

    /// Not every submission is seen: the network has other nodes, or events were lost.
    pub(crate) const fn set_incomplete(&mut self) {
        self.is_unbalanced = true;
    }

    pub(crate) const fn submitted(&self) -> u64 {
        self.submitted
    }

    /// The payments that wait for a block.
    ///
    /// As long as every payment is seen when it is submitted, and ends in a block, the difference of the two counts is exact at any moment.
    /// Otherwise the fullest mempool has the answer, which is up to a second old.
    pub(crate) fn waiting<'a>(&self, running: impl Iterator<Item = &'a NodePayments>) -> u64 {
        if self.is_unbalanced {
            running.map(NodePayments::waiting).max().unwrap_or(0)
        } else {
            running.map(NodePayments::confirmed).max().map_or(0, |confirmed| self.submitted.saturating_sub(confirmed))
        }
    }
}
