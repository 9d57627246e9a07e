//! Recent payments and how their status has changed.

use super::{AccountId, PaymentStatus, Transfer, TxId};
use crate::limits::MAX_SAMPLE_PAYMENT;
use rumormill_node::util::id_prefix;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A payment, as the nodes report it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedPayment {
    pub id: TxId,
    pub transfer: Transfer,
    /// When the payment was first seen.
    pub at: Duration,
    /// The index of the node that the payment was submitted to, if that node is observed.
    pub sent_by: Option<u32>,
    /// Whether a user made the payment through an observed node, so that the node keeps it. Nodes
    /// don't keep automatically generated payments.
    pub is_kept: bool,
    /// Whether the payment's receiver is an observed node.
    pub is_received: bool,
    /// The number of observed nodes that have accepted the payment, and the time from the first to
    /// the last.
    pub reached: (u32, Duration),
    pub status: PaymentStatus,
    /// The node that reported the payment's status. That is the payee's node if it is observed,
    /// because the payee has the most to lose in a fork.
    pub node: u32,
    /// Every status that the payment has had, oldest first. If there are many, only the latest.
    pub steps: Vec<PaymentStep>,
    /// Until when the payment's reversal is shown as a problem. `None` if it was not reversed, or
    /// has been confirmed or replaced since.
    pub warns_until: Option<Duration>,
}

/// A change of a payment's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentStep {
    pub at: Duration,
    pub status: PaymentStatus,
}

/// How closely a payment concerns the user of a node, ordered from least to most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Involvement {
    None,
    /// The payment is from or to the node, but is as small as an automatic one.
    Small,
    Received,
    Sent,
}

impl ObservedPayment {
    /// Returns how closely the payment concerns the user. `own` is the node's account in a run of a
    /// single node. It is `None` for a cluster, because its nodes pay each other all the time.
    pub fn involvement(&self, own: Option<AccountId>) -> Involvement {
        let is_payer = own == Some(self.transfer.from);
        if self.is_kept {
            Involvement::Sent
        } else if !is_payer && own != Some(self.transfer.to) {
            Involvement::None
        } else if self.transfer.amount <= MAX_SAMPLE_PAYMENT {
            Involvement::Small
        } else if is_payer {
            Involvement::Sent
        } else {
            Involvement::Received
        }
    }

    /// Returns the [key](super::Relay::key) of the entry that traces the payment's propagation.
    pub fn key(&self) -> u64 {
        id_prefix(&self.id.0)
    }

    /// Returns when the payment got its current status.
    pub fn since(&self) -> Duration {
        self.steps.last().map_or(self.at, |step| step.at)
    }

    /// Returns whether the payment must stay listed, because a user is waiting for it or it was
    /// reversed recently.
    pub fn needs_attention(&self, now: Duration) -> bool {
        let is_awaited = self.is_kept && self.status.is_open();
        is_awaited || self.warns_until.is_some_and(|until| until > now)
    }
}
