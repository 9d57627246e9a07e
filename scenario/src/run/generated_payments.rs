//! Gives a restarted node back the generated payments that it had accepted.
//!
//! A node stores a user's payment before it acknowledges it. That would cost a write for each
//! payment of a preset's traffic, so those stay in its memory. The run remembers them instead, as a
//! wallet would, and a kill loses none of them.

use rumormill_node::chain::{AccountId, PaymentStatus, Transfer};
use rumormill_node::proto::limits::KEPT_CONFIRMATIONS;
use rumormill_node::proto::{Command, Event, NodeEvent};
use std::collections::BTreeMap;

/// The most transfers in one command: about 2 MB, which fit into a line to a node's process.
const TRANSFERS_PER_COMMAND: usize = 10_000;

struct GeneratedPayment {
    transfer: Transfer,
    /// The height of the block that has used the payment's nonce. A kill can still lose that block,
    /// if it hasn't reached the disk.
    settled_at: Option<u64>,
}

/// The generated payments that aren't deep in the chain yet, by paying node and nonce.
#[derive(Default)]
pub struct GeneratedPayments(BTreeMap<u32, BTreeMap<u64, GeneratedPayment>>);

impl GeneratedPayments {
    /// Follows what the nodes report about their payments. `is_own` tells whether an account
    /// belongs to the event's node.
    pub fn on_event(&mut self, event: &NodeEvent, is_own: impl FnOnce(AccountId) -> bool) {
        let Event::Payment { transfer, status, is_kept, .. } = event.event else { return };
        if !is_own(transfer.from) {
            return;
        }

        let payments = self.0.entry(event.node).or_default();
        match status {
            // The node stores this one itself, and it takes the place of any with its nonce.
            _ if is_kept && status.is_open() => {
                payments.remove(&transfer.nonce);
            }
            PaymentStatus::Pending => {
                payments.insert(transfer.nonce, GeneratedPayment { transfer, settled_at: None });
            }
            PaymentStatus::Confirmed { height, .. } => {
                if let Some(payment) = payments.get_mut(&transfer.nonce) {
                    payment.settled_at = Some(height);
                }
                forget_deep(payments, height);
            }
            _ => {}
        }
    }

    /// Returns the commands that restore a node's payments after its start.
    pub fn restoring(&self, node: u32) -> Vec<Command> {
        let payments = self.0.get(&node).into_iter().flat_map(BTreeMap::values);
        let transfers: Vec<Transfer> = payments.map(|payment| payment.transfer).collect();
        let batches = transfers.chunks(TRANSFERS_PER_COMMAND);
        batches.map(|batch| Command::RestoreSampleTransfers(batch.to_vec())).collect()
    }

    /// Forgets all payments, because the chains have been put back to an earlier time.
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}

/// Forgets the payments that are deep below the block at `height`, and all with earlier nonces.
fn forget_deep(payments: &mut BTreeMap<u64, GeneratedPayment>, height: u64) {
    // A payment can be mined unnoticed, while its node is down. A later one then settles it too.
    let deep = payments
        .iter()
        .filter_map(|(nonce, payment)| Some((*nonce, payment.settled_at?)))
        .take_while(|(_, settled_at)| settled_at + KEPT_CONFIRMATIONS <= height);
    if let Some((nonce, _)) = deep.last() {
        *payments = payments.split_off(&(nonce + 1));
    }
}
