//! Recent payments and their lives.

use super::{AccountId, PaymentStatus, Transfer, TxId};
use crate::limits::MAX_SAMPLE_PAYMENT;
use rumormill_node::util::id_prefix;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A payment, as the nodes report it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payment {
    pub id: TxId,
    pub transfer: Transfer,
    /// When it was first seen.
    pub at: Duration,
    /// Index of the node that it was submitted to, if that is observed.
    pub sent_by: Option<u32>,
    /// Whether a user made it through an observed node, which keeps it. Generated traffic is not
    /// kept.
    pub is_kept: bool,
    /// Whether it pays an observed node.
    pub is_received: bool,
    /// Observed nodes that have accepted it, and the time from the first to the last.
    pub reached: (u32, Duration),
    pub status: PaymentStatus,
    /// The node that reported the status: the receiver if it is observed, because in a fork it has
    /// the most to lose.
    pub node: u32,
    /// Every status so far, oldest first. Of a long life, the latest ones.
    pub steps: Vec<PaymentStep>,
    /// Until when its reversal is a problem; `None` if it was not reversed, or is confirmed or
    /// replaced since.
    pub warns_until: Option<Duration>,
}

/// A change of a payment's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentStep {
    pub at: Duration,
    pub status: PaymentStatus,
}

/// What the user of a node has to do with a payment, from the least to the most.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Involvement {
    None,
    /// It is from or to the node, but as small as an automatic one.
    Small,
    Received,
    Sent,
}

impl Payment {
    /// `own` is the account of a single node. The nodes of a cluster pay each other all the time,
    /// so it has none.
    #[doc(hidden)]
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

    /// The [key](super::Relay::key) of its relay.
    pub fn key(&self) -> u64 {
        id_prefix(&self.id.0)
    }

    /// When it got its status.
    pub fn since(&self) -> Duration {
        self.steps.last().map_or(self.at, |step| step.at)
    }

    /// Whether it must stay in sight: a user waits for it, or it was reversed recently.
    pub fn needs_attention(&self, now: Duration) -> bool {
        self.is_kept && self.status.is_open() || self.warns_until.is_some_and(|until| until > now)
    }
}
