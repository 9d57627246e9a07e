//! What became of a transaction that a node follows.

use super::{AccountId, BlockId, Transaction, TxId};
use std::collections::BTreeMap;

/// A transaction that a node follows, with what became of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct Payment {
    /// The signed transfer.
    pub transaction: Transaction,
    /// What became of it.
    pub status: PaymentStatus,
    /// When it got this status, in Unix milliseconds.
    pub since: u64,
    /// Whether a user submitted it to this node, which therefore keeps it until it is deep in the
    /// chain.
    pub is_kept: bool,
    /// The height of the block that contained it, if a reorg dropped that block and it is in no
    /// other one.
    pub dropped_at: Option<u64>,
}

/// Where a payment is, as seen from a node's main chain. Every status can change with the next
/// reorg.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    serde::Serialize,
    serde::Deserialize,
    bincode::Encode,
    bincode::Decode,
    strum::IntoStaticStr,
)]
#[serde(tag = "state", rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
// The order of the variants is their encoding in the store.
pub enum PaymentStatus {
    /// It waits for a block.
    Pending,
    /// It waits for a payment of the same account with a lower nonce, which the node does not have.
    Queued,
    /// It is in a block of the main chain.
    Confirmed {
        /// The block.
        block: BlockId,
        /// Its height.
        height: u64,
    },
    /// A reorg dropped its block, and it waits for another one.
    Returned,
    /// The payer's balance does not cover it together with the payer's earlier payments.
    Unaffordable,
    /// Another payment with the same nonce took its place: one that differs only in its fee, one
    /// with which the user replaced it through this node, or any other while neither is in a block.
    Replaced {
        /// The other payment.
        by: Rival,
    },
    /// A different payment with the same nonce is in a block, and the user did not replace this one
    /// with it through this node.
    Conflict {
        /// The other payment.
        by: Rival,
    },
    /// A reorg dropped its block, and it is not valid on the new main chain.
    Reversed {
        /// The payment with the same nonce; `None` if the payer lacks the coins.
        by: Option<Rival>,
    },
    /// It left the mempool, because it expired or the mempool was full. Kept payments never do.
    Dropped,
    /// Its nonce is used in a block that the node has not seen, as after a start from a snapshot.
    /// That block decides when it arrives.
    Unknown,
}

/// A payment that has the same payer and nonce as another one. A chain can contain only one of
/// them.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    serde::Serialize,
    serde::Deserialize,
    bincode::Encode,
    bincode::Decode,
)]
pub struct Rival {
    /// Its id.
    pub id: TxId,
    /// Its receiver.
    pub to: AccountId,
}

impl PaymentStatus {
    /// The name of this kind of status, as in JSON.
    pub fn name(&self) -> &'static str {
        self.into()
    }

    /// Whether the payment is expected in a block.
    pub fn is_waiting(&self) -> bool {
        matches!(self, Self::Pending | Self::Queued | Self::Returned)
    }

    /// Whether the payer lacks the coins for it. It becomes valid again if the payer receives them.
    pub fn lacks_funds(&self) -> bool {
        matches!(self, Self::Unaffordable | Self::Reversed { by: None })
    }

    /// Whether its nonce is still its own: it is in no block, and no other payment has taken its
    /// place.
    pub fn is_open(&self) -> bool {
        self.is_waiting() || self.lacks_funds()
    }

    /// The payment that took its place.
    pub fn rival(&self) -> Option<Rival> {
        match *self {
            Self::Replaced { by } | Self::Conflict { by } => Some(by),
            Self::Reversed { by } => by,
            _ => None,
        }
    }
}

/// The payments in a store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredPayments {
    /// Those of the node's users, and those that a reorg took out of the chain.
    pub payments: BTreeMap<TxId, Payment>,
    /// The rest of the mempool at the last clean stop.
    pub mempool: Vec<Transaction>,
}

/// Changes to [`StoredPayments`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PaymentChanges {
    /// `None` removes a payment.
    pub payments: BTreeMap<TxId, Option<Payment>>,
    /// `None` leaves the stored mempool as it is.
    pub mempool: Option<Vec<Transaction>>,
}

impl PaymentChanges {
    /// Whether nothing changes.
    pub fn is_empty(&self) -> bool {
        self.payments.is_empty() && self.mempool.is_none()
    }

    /// Adds changes that were made after these.
    pub fn extend(&mut self, later: Self) {
        self.payments.extend(later.payments);
        self.mempool = later.mempool.or(self.mempool.take());
    }
}

impl StoredPayments {
    /// Applies changes.
    pub fn apply(&mut self, changes: &PaymentChanges) {
        for (id, payment) in &changes.payments {
            match payment {
                Some(payment) => self.payments.insert(*id, *payment),
                None => self.payments.remove(id),
            };
        }
        if let Some(mempool) = &changes.mempool {
            self.mempool.clone_from(mempool);
        }
    }
}

impl From<StoredPayments> for PaymentChanges {
    fn from(StoredPayments { payments, mempool }: StoredPayments) -> Self {
        Self {
            payments: payments.into_iter().map(|(id, payment)| (id, Some(payment))).collect(),
            mempool: Some(mempool),
        }
    }
}
