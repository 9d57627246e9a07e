//! Tracked payments: the status of each transaction that a node follows.

use super::{AccountId, BlockId, Transaction, TxId};
use std::collections::BTreeMap;

/// A transaction that a node tracks, with its current status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct Payment {
    /// The signed transfer.
    pub transaction: Transaction,
    /// The payment's current status, such as pending or confirmed.
    pub status: PaymentStatus,
    /// When the payment got its current status, in Unix milliseconds.
    pub since: u64,
    /// Whether a user submitted the payment to this node, which therefore keeps it until it is deep
    /// in the chain.
    pub is_kept: bool,
    /// The height of the block that contained the payment, if a reorg dropped that block and no
    /// other block contains it.
    pub dropped_at: Option<u64>,
}

/// The status of a payment, as seen from a node's main chain. Every status can change with the next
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
    /// The payment waits to be mined.
    Pending,
    /// The payment is waiting for an earlier payment of the same account, with a lower nonce, that
    /// the node doesn't have.
    Queued,
    /// The payment is in a block of the main chain.
    Confirmed {
        /// The block that contains the payment.
        block: BlockId,
        /// The height of the block that contains the payment.
        height: u64,
    },
    /// A reorg dropped the payment's block, and it waits to be mined again.
    Returned,
    /// The payer's balance does not cover the payment together with the payer's earlier ones.
    Unaffordable,
    /// The payment was replaced by another with the same nonce: one that differs only in its fee,
    /// one with which the user replaced it through this node, or any other while neither is in a
    /// block.
    Replaced {
        /// The payment that replaced this one.
        by: Rival,
    },
    /// A double spend: a different payment with the same nonce is in a block, and the user did not
    /// replace this one with it through this node.
    Conflict {
        /// The mined payment that uses the same nonce.
        by: Rival,
    },
    /// A reorg dropped the payment's block, and the payment is not valid on the new main chain.
    Reversed {
        /// The competing payment with the same nonce, or `None` if the payment is invalid because
        /// the payer lacks the coins.
        by: Option<Rival>,
    },
    /// The payment left the mempool, because it expired or the mempool was full. That never happens
    /// to payments that a user submitted to this node.
    Dropped,
    /// The payment's outcome is unknown: its nonce is used in a block that the node has not seen,
    /// as after a start from a snapshot. That block settles it when it arrives.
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
    /// The id of the competing payment.
    pub id: TxId,
    /// The recipient of the competing payment.
    pub to: AccountId,
}

impl PaymentStatus {
    /// The name of this kind of status, as in JSON.
    pub fn name(&self) -> &'static str {
        self.into()
    }

    /// Returns whether the payment is still expected to be mined.
    pub fn is_waiting(&self) -> bool {
        matches!(self, Self::Pending | Self::Queued | Self::Returned)
    }

    /// Returns whether the payer lacks the coins for the payment. It becomes valid again if the
    /// payer receives them.
    pub fn lacks_funds(&self) -> bool {
        matches!(self, Self::Unaffordable | Self::Reversed { by: None })
    }

    /// Returns whether the payment can still be mined: it is in no block, and no other payment has
    /// taken its nonce.
    pub fn is_open(&self) -> bool {
        self.is_waiting() || self.lacks_funds()
    }

    /// Returns the competing payment that took this one's nonce, if any.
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
    /// The tracked payments by id: those that the node's users submitted, and those that a reorg
    /// took out of the chain.
    pub payments: BTreeMap<TxId, Payment>,
    /// The mempool's other transactions, as of the node's last clean shutdown.
    pub mempool: Vec<Transaction>,
}

/// Changes to [`StoredPayments`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PaymentChanges {
    /// The payments to store by id, where `None` removes a payment.
    pub payments: BTreeMap<TxId, Option<Payment>>,
    /// The transactions that replace the stored mempool, or `None` to leave it as it is.
    pub mempool: Option<Vec<Transaction>>,
}

impl PaymentChanges {
    /// Returns whether there are no changes to the payments or the mempool.
    pub fn is_empty(&self) -> bool {
        self.payments.is_empty() && self.mempool.is_none()
    }

    /// Adds changes that were made after these.
    pub(crate) fn extend(&mut self, later: Self) {
        self.payments.extend(later.payments);
        self.mempool = later.mempool.or(self.mempool.take());
    }
}

impl StoredPayments {
    /// Applies a set of changes to the stored payments and mempool.
    pub(crate) fn apply(&mut self, changes: &PaymentChanges) {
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
