//! Counts the payments that a preset asks for, and why some of them weren't submitted.

use rumormill_node::chain::PoolError;
use rumormill_node::chain::limits::{POOL_ACCOUNT_CHAIN, POOL_TRANSACTIONS};
use rumormill_node::proto::SubmitError;
use std::collections::BTreeMap;

/// Counts the transfers that a preset's generated traffic asks for, and those that weren't
/// submitted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlannedTransfers {
    /// The number of transfers that were due so far.
    pub count: u64,
    /// The number of due transfers that were not submitted, by reason.
    pub missing: BTreeMap<String, u64>,
}

impl PlannedTransfers {
    /// Counts a transfer that is due, as missing if its paying node isn't running.
    pub(super) fn on_due(&mut self, is_running: bool) {
        self.count += 1;
        if !is_running {
            self.add_missing("the paying node was down".to_owned());
        }
    }

    pub(super) fn on_rejected(&mut self, reason: SubmitError) {
        self.add_missing(match reason {
            SubmitError::Mempool(PoolError::TooFarAhead { .. }) => {
                format!("an account can have {POOL_ACCOUNT_CHAIN} pending payments at most")
            }
            SubmitError::Mempool(PoolError::Unaffordable) => {
                "the account could not pay for more pending payments".to_owned()
            }
            SubmitError::Mempool(PoolError::Full) => {
                format!("the mempool was full: it holds {POOL_TRANSACTIONS} transactions")
            }
            other => other.to_string(),
        });
    }

    fn add_missing(&mut self, reason: String) {
        *self.missing.entry(reason).or_default() += 1;
    }
}
