//! Derives the status of each payment from the main chain and the mempool, and returns valid
//! payments to the mempool.
//!
//! A *rival* of a payment has its payer and its nonce. It is a *version* of the payment if it also
//! has its receiver and its amount, or if the user has replaced the payment with it through this
//! node. A payment has *lost its block* from the reorg that drops that block until it is in another
//! one.
//!
//! A review applies the first case that matches, by what holds the payment's nonce. No status is
//! final, because a reorg can change that.
//!
//! - The payment itself, in a block: `Confirmed`.
//! - A version, in a block or in the mempool: `Replaced`.
//! - Another rival, in a block or in the mempool, and the payment has lost its block: `Reversed`.
//! - Another rival, in the mempool: `Replaced`.
//! - Another rival, in a block:
//!   - `Replaced` if the payment is not kept, and this rival has replaced it in the mempool;
//!   - otherwise `Conflict`.
//! - A block that this review does not see:
//!   - `Unknown` if the payment was open, or in a block that has just been dropped;
//!   - otherwise unchanged.
//! - The payment itself, in the mempool:
//!   - `Returned` if it has lost its block;
//!   - `Queued` if an earlier nonce is missing;
//!   - otherwise `Pending`.
//! - Nothing:
//!   - if a kept rival has a higher fee, as if that rival were in the mempool;
//!   - `Dropped` if the payment is only followed, or is another account's, is not kept and has
//!     waited for an hour;
//!   - if the payer has the coins, as if it were in the mempool, to which it returns;
//!   - `Returned` or `Pending` if a returned payment will bring the coins;
//!   - `Reversed` if the payment has lost its block;
//!   - otherwise `Unaffordable`.
//!
//! Blocks that a review did not see get a review of their own when they are downloaded or read from
//! the store.

use super::{Key, Payments, TrackedPayment, is_own, is_stored, key};
use crate::chain::limits::POOL_EXPIRY_MS;
use crate::chain::{
    AccountId, BlockId, Ledger, Mempool, Payment, PaymentStatus, PoolError, Rival, Transaction,
    TxId,
};
use crate::proto::context::Context;
use crate::proto::limits::{FAILED_PAYMENTS, KEPT_CONFIRMATIONS};
use crate::small_set::SmallSet;
use std::collections::BTreeMap;

/// A transaction that uses a tracked payment's nonce, with the main-chain block that contains it.
pub(super) struct Spending<'a> {
    pub(super) transaction: &'a Transaction,
    pub(super) block: BlockId,
    pub(super) height: u64,
}

/// The transactions in main-chain blocks that use the nonces of tracked payments, by payer and
/// nonce.
pub(super) type Spent<'a> = BTreeMap<(AccountId, u64), Spending<'a>>;

/// The state of one paying account while the status of its payments is recomputed.
struct Payer {
    account: AccountId,
    /// The account's next nonce on the main chain.
    nonce: u64,
    /// The first nonce that is neither on the main chain nor in the mempool.
    gap: u64,
    /// The nonce of the first payment so far that the account can't afford. That blocks its later
    /// ones too, unless it can afford a rival with that nonce.
    unaffordable: Option<u64>,
    /// Whether a payment that a reorg returned to the mempool will bring the account coins.
    awaits_funds: bool,
}

impl Payer {
    /// Returns the status of one of the account's payments that is in the mempool.
    fn status_in_mempool(&self, payment: &Payment) -> PaymentStatus {
        let is_beyond_gap = payment.transaction.transfer.nonce > self.gap;
        if is_beyond_gap && payment.dropped_at.is_none() {
            PaymentStatus::Queued
        } else {
            waiting_status(payment)
        }
    }

    /// Returns the status of a payment that the account cannot afford.
    fn status_without_funds(&self, payment: &Payment) -> PaymentStatus {
        if self.awaits_funds {
            waiting_status(payment)
        } else if payment.dropped_at.is_some() {
            PaymentStatus::Reversed { by: None }
        } else {
            PaymentStatus::Unaffordable
        }
    }
}

impl Payments {
    /// Recomputes the status of all tracked payments, and returns those that it has added to the
    /// mempool.
    ///
    /// `has_returned` means that transactions of dropped blocks have just entered the mempool,
    /// where they may have replaced others.
    pub(super) fn review(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
        spent: &Spent<'_>,
        has_returned: bool,
    ) -> Vec<TxId> {
        let payments = self.possibly_changed(ledger, mempool, has_returned);
        let receivers = receivers_of_returned(ledger, &payments);

        let mut added = Vec::new();
        let mut records = Vec::new();
        for of_account in payments.chunk_by(|(one, _), (other, _)| one.0 == other.0) {
            let ((account, ..), _) = of_account[0];
            let mut payer = Payer {
                account,
                nonce: chain_nonce(ledger, &account),
                gap: mempool.next_nonce(&account),
                unaffordable: None,
                awaits_funds: receivers.contains(&account),
            };
            for &(key @ (_, nonce, id), mut payment) in of_account {
                let just_dropped_at = dropped_height(ledger, &payment);
                payment.dropped_at = just_dropped_at.or(payment.dropped_at);
                let is_spent = nonce < payer.nonce;

                let status = match spent.get(&(account, nonce)) {
                    Some(spending) if *spending.transaction == payment.transaction => {
                        PaymentStatus::Confirmed { block: spending.block, height: spending.height }
                    }
                    Some(Spending { transaction, .. }) => {
                        self.displaced(&payment, transaction.id(), transaction, true)
                    }
                    // The nonce is used in a block that this review does not see.
                    None if is_spent => {
                        let is_unsettled = just_dropped_at.is_some() || payment.status.is_open();
                        if is_unsettled { PaymentStatus::Unknown } else { payment.status }
                    }
                    None => {
                        self.status_of_unspent(cx, mempool, &mut payer, (id, &payment), &mut added)
                    }
                };
                self.set_status(cx, id, &mut payment, status);

                match self.retention(ledger, &payment, is_spent) {
                    Retention::Track => self.set_timer(cx, &payment),
                    Retention::Record => records.push((is_own(cx, &payment), payment.since, key)),
                    Retention::Forget => self.forget(&key),
                }
            }
        }

        // Only the latest records stay, and the node's own take precedence.
        records.sort();
        for (.., key) in records.iter().rev().skip(FAILED_PAYMENTS) {
            self.forget(key);
        }
        added
    }

    /// Returns the tracked payments whose status may have changed. It skips those that only wait
    /// for their turn in the mempool, as thousands do when blocks are full.
    fn possibly_changed(
        &self,
        ledger: &Ledger,
        mempool: &Mempool,
        has_returned: bool,
    ) -> Vec<(Key, Payment)> {
        let mut payments = Vec::new();
        let mut payer = None;
        let mut in_mempool = 0..0;
        for (key @ (from, nonce, _), TrackedPayment { payment, .. }) in &self.entries {
            if payer != Some(from) {
                payer = Some(from);
                in_mempool = chain_nonce(ledger, from)..mempool.next_nonce(from);
            }
            // A pending payment whose nonce is in the mempool is the one that holds it, because a
            // rival changes the status when it arrives. Only transactions of dropped blocks enter
            // the mempool without that.
            let only_waits = !has_returned
                && payment.status == PaymentStatus::Pending
                && !is_stored(payment)
                && in_mempool.contains(nonce);
            if !only_waits {
                payments.push((*key, *payment));
            }
        }
        payments
    }

    /// Returns the status of a payment whose nonce the main chain has not used. Adds it to the
    /// mempool and to `added` if it is valid again.
    fn status_of_unspent(
        &self,
        cx: &Context,
        mempool: &mut Mempool,
        payer: &mut Payer,
        (id, payment): (TxId, &Payment),
        added: &mut Vec<TxId>,
    ) -> PaymentStatus {
        let nonce = payment.transaction.transfer.nonce;
        let now = cx.now.as_millis();

        let in_mempool =
            mempool.with_nonce(&payer.account, nonce).map(|(id, transaction)| (id, *transaction));
        if let Some((holder, transaction)) = in_mempool.or_else(|| self.replacement(payment)) {
            return if holder == id {
                payer.status_in_mempool(payment)
            } else {
                self.displaced(payment, holder, &transaction, false)
            };
        }

        // Nothing holds the nonce, so the payment has left the mempool. One that is only followed
        // doesn't go back.
        let is_from_this_node = payer.account == cx.id.account();
        if !is_stored(payment) && !is_from_this_node {
            return PaymentStatus::Dropped;
        }
        // A payment that was neither submitted nor generated here gets only as much time as in the
        // mempool.
        let may_expire = !payment.is_kept && !is_from_this_node;
        let has_expired = may_expire && now.saturating_sub(payment.since) > POOL_EXPIRY_MS;
        if has_expired && payment.status.is_waiting() {
            return PaymentStatus::Dropped;
        }
        if has_expired && payment.status.lacks_funds() {
            return payment.status;
        }

        if payer.unaffordable.is_some_and(|first| first < nonce) {
            return payer.status_without_funds(payment);
        }
        match mempool.restore(id, payment.transaction, now) {
            Ok(()) => {
                added.push(id);
                payer.unaffordable = None;
                payer.gap = mempool.next_nonce(&payer.account);
                payer.status_in_mempool(payment)
            }
            Err(PoolError::Unaffordable) => {
                payer.unaffordable = Some(nonce);
                payer.status_without_funds(payment)
            }
            // The mempool has no room at the moment.
            Err(_) => waiting_status(payment),
        }
    }

    /// Returns the higher-fee transaction with which the user replaced a payment, if any. It counts
    /// as the replacement even while it is not in the mempool.
    fn replacement(&self, payment: &Payment) -> Option<(TxId, Transaction)> {
        let transfer = &payment.transaction.transfer;
        let kept = self
            .with_nonce(transfer)
            .filter(|(_, rival)| rival.is_kept)
            .map(|(id, rival)| (id, rival.transaction));
        kept.filter(|(_, rival)| rival.transfer.fee > transfer.fee)
            .max_by_key(|(_, rival)| rival.transfer.fee)
    }

    /// Updates the status of payments that lost their place to a new mempool transaction with the
    /// same nonce.
    ///
    /// `keeps_them` means that a user replaced those payments on purpose, and is waiting to see
    /// which version gets mined.
    pub(super) fn displace_rivals(
        &mut self,
        cx: &mut Context,
        id: TxId,
        transaction: &Transaction,
        keeps_them: bool,
    ) {
        let rivals = self.with_nonce(&transaction.transfer).filter(|(other, _)| *other != id);
        for (other, mut payment) in
            rivals.map(|(other, payment)| (other, *payment)).collect::<Vec<_>>()
        {
            payment.is_kept |= keeps_them;
            let status = self.displaced(&payment, id, transaction, false);
            self.set_status(cx, other, &mut payment, status);
        }
    }

    /// Returns the status of a payment whose nonce another transaction has taken, in a block or in
    /// the mempool.
    fn displaced(
        &self,
        payment: &Payment,
        id: TxId,
        rival: &Transaction,
        is_in_block: bool,
    ) -> PaymentStatus {
        let transfer = &payment.transaction.transfer;
        let by = Rival { id, to: rival.transfer.to };

        // A node accepts a second payment for the nonce of a kept one only as a replacement, which
        // has the higher fee.
        let is_by_user = payment.is_kept
            && rival.transfer.fee > transfer.fee
            && self.entries.get(&key(id, rival)).is_some_and(|entry| entry.payment.is_kept);
        let replaced = PaymentStatus::Replaced { by };
        let is_version = is_by_user || transfer.pays_the_same(&rival.transfer);
        let was_replaced_in_mempool = !payment.is_kept && payment.status == replaced;

        if is_version {
            replaced
        } else if payment.dropped_at.is_some() {
            PaymentStatus::Reversed { by: Some(by) }
        } else if !is_in_block || was_replaced_in_mempool {
            replaced
        } else {
            PaymentStatus::Conflict { by }
        }
    }

    /// Decides whether to keep tracking a payment, keep only a record of it, or forget it.
    /// `is_spent` means that the main chain has used its nonce.
    fn retention(&self, ledger: &Ledger, payment: &Payment, is_spent: bool) -> Retention {
        match payment.status {
            PaymentStatus::Confirmed { .. } | PaymentStatus::Dropped if !payment.is_kept => {
                Retention::Forget
            }
            PaymentStatus::Confirmed { height, .. }
                if ledger.tip().height - height < KEPT_CONFIRMATIONS =>
            {
                Retention::Track
            }
            // A confirmed payment with rivals stays as a record, because their records name it, and
            // their status depends on whether a user submitted it here.
            PaymentStatus::Confirmed { .. }
                if self.with_nonce(&payment.transaction.transfer).count() > 1 =>
            {
                Retention::Record
            }
            PaymentStatus::Confirmed { .. } => Retention::Forget,
            status if status.is_waiting() || (payment.is_kept && !is_spent) => Retention::Track,
            _ => Retention::Record,
        }
    }

    /// Sets a payment's status, and reports and stores it if it has changed.
    fn set_status(
        &mut self,
        cx: &mut Context,
        id: TxId,
        payment: &mut Payment,
        status: PaymentStatus,
    ) {
        if payment.status == status {
            return;
        }
        payment.status = status;
        payment.since = cx.now.as_millis();

        if matches!(status, PaymentStatus::Confirmed { .. }) && payment.dropped_at.is_some() {
            // The payment has a block again, so remove it from the store. If it is kept,
            // `report_and_store` overrides the removal.
            payment.dropped_at = None;
            self.changes.payments.insert(id, None);
        }
        self.track(id, *payment, cx.now);
        self.report_and_store(cx, id, payment);
    }
}

/// Returns the status of a valid payment that is in no block: `Returned` after a reorg, and
/// otherwise `Pending`.
pub(super) fn waiting_status(payment: &Payment) -> PaymentStatus {
    if payment.dropped_at.is_some() { PaymentStatus::Returned } else { PaymentStatus::Pending }
}

/// Returns the height of a payment's block, if the payment is marked as confirmed although that
/// block has left the main chain.
fn dropped_height(ledger: &Ledger, payment: &Payment) -> Option<u64> {
    let PaymentStatus::Confirmed { block, height } = payment.status else { return None };
    (ledger.at_height(height) != Some(block)).then_some(height)
}

/// Returns an account's next nonce on the main chain.
fn chain_nonce(ledger: &Ledger, account: &AccountId) -> u64 {
    ledger.state().get(account).unwrap_or_default().nonce
}

/// Returns the receivers of the payments that have lost their block and can be mined again.
fn receivers_of_returned(ledger: &Ledger, payments: &[(Key, Payment)]) -> SmallSet<AccountId> {
    let returned = payments.iter().filter(|((from, nonce, _), payment)| {
        let is_returned =
            payment.status == PaymentStatus::Returned || dropped_height(ledger, payment).is_some();
        is_returned && *nonce >= chain_nonce(ledger, from)
    });
    returned.map(|(_, payment)| payment.transaction.transfer.to).collect()
}

/// What happens to a tracked payment after its status has been recomputed: it stays tracked,
/// becomes a mere record, or is forgotten.
enum Retention {
    Track,
    /// Keep the settled payment only as a record, while it is among the last [`FAILED_PAYMENTS`].
    Record,
    Forget,
}
