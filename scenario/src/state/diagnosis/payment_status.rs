//! Explains the status of a payment.

use crate::state::model::{AccountId, PaymentStatus, Rival, Transfer, TxId};
use crate::values::format::coins;

/// Describes a payment and its status in a sentence, such as
/// `payment 4ab6c1d0 of 12.50 from alice to bob is in block 8`.
pub fn describe_payment(
    id: &TxId,
    transfer: &Transfer,
    status: &PaymentStatus,
    name: &dyn Fn(&AccountId) -> String,
) -> String {
    let id = id.short();
    let from = name(&transfer.from);
    let status = describe_status(transfer, status, name);
    if transfer.is_cancellation() {
        return format!("cancellation {id} by {from} {status}");
    }
    format!(
        "payment {id} of {} from {from} to {} {status}",
        coins(transfer.amount),
        name(&transfer.to)
    )
}

/// Describes a payment's status as the rest of a sentence about the payment, such as
/// `is in block 8`.
pub fn describe_status(
    transfer: &Transfer,
    status: &PaymentStatus,
    name: &dyn Fn(&AccountId) -> String,
) -> String {
    let effect = |rival: &Rival| match rival.to {
        to if to == transfer.from => "leaves the coins with the payer".to_owned(),
        to if to == transfer.to => "pays the receiver another amount".to_owned(),
        to => format!("pays {} instead", name(&to)),
    };
    match status {
        PaymentStatus::Pending => "waits for a block".to_owned(),
        PaymentStatus::Queued => "waits for an earlier payment of the same account, which the \
                                  node does not have"
            .to_owned(),
        PaymentStatus::Confirmed { height, .. } => format!("is in block {height}"),
        PaymentStatus::Returned => {
            "lost its block in a reorg, and waits for another one".to_owned()
        }
        PaymentStatus::Unaffordable => {
            "is not affordable: it waits until the payer has the coins, or cancels it".to_owned()
        }
        PaymentStatus::Replaced { by } if by.to == transfer.to => {
            format!("was replaced by {}", by.id.short())
        }
        PaymentStatus::Replaced { by } => {
            format!("was replaced by {}, which {}", by.id.short(), effect(by))
        }
        PaymentStatus::Conflict { by } if by.to == transfer.from => {
            format!("was cancelled elsewhere: {} is in a block, and {}", by.id.short(), effect(by))
        }
        PaymentStatus::Conflict { by } => {
            format!("conflicts with {}, which is in a block and {}", by.id.short(), effect(by))
        }
        PaymentStatus::Reversed { by: Some(by) } => {
            format!("was reversed: a reorg dropped its block, and {} {}", by.id.short(), effect(by))
        }
        PaymentStatus::Reversed { by: None } => {
            "was reversed: a reorg dropped its block, and the payer lacks the coins".to_owned()
        }
        PaymentStatus::Dropped => "left the mempool: it expired, or there was no room".to_owned(),
        PaymentStatus::Unknown => {
            "or another one with its nonce is in a block that the node has not seen".to_owned()
        }
    }
}
