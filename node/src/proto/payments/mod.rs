//! Tracks payments from the mempool into the chain and through reorgs, and reports their status.
//!
//! The mempool holds only what is valid at the tip, and forgets the rest. This component remembers
//! the payments that must not be forgotten. Its terms are:
//!
//! - A *tracked* payment is one that this component holds, and whose status it keeps up to date.
//! - A *kept* payment was submitted to this node by a user ([`Payment::is_kept`]).
//! - A *stored* payment is written to the store. It returns to the mempool whenever it is valid,
//!   and is announced again at growing intervals.
//! - A *generated* payment is from the node's own account, but not kept. It returns to the mempool
//!   like a stored one. After a kill, the program that generates it has to restore it.
//! - A *followed* payment is tracked only to be reported, and is not stored.
//! - The node's *own* payments are the kept ones, and those from or to its account. The node
//!   reports its own payments, or all with [`Config::reports_transfers`](super::Config).
//! - A *rival* of a payment is another transaction with the same payer and nonce.
//!
//! | Payment | Stored | Tracked until |
//! |---|---|---|
//! | kept | yes | it is deep in the chain |
//! | taken out of the chain by a reorg | yes | it is in a block again |
//! | generated | no | it is in a block |
//! | followed: any other that is reported | no | it leaves the mempool |
//!
//! Any payment that loses against a rival leaves a record, so that users can name a payment by any
//! of its versions, and a later block can correct it.
//!
//! `chain` follows the changes of the main chain, `reorgs` remembers those that are unfinished, and
//! `review` derives the status of each payment. For a dashboard, `earlier` finds the node's
//! payments in old blocks, and `rewards` adds up what a reorg has cost it.

mod chain;
mod earlier;
mod reorgs;
mod review;
mod rewards;

use super::context::Context;
use super::limits::{
    EARLIER_PAYMENTS, FOLLOWED_PAYMENTS, FOLLOWED_RIVALS, KEPT_PAYMENTS, REANNOUNCED,
    REANNOUNCEMENT, RETURNED_PAYMENTS, REVERSAL_WARNING,
};
use super::timers::Timer;
use super::{Event, Failure, SubmitError, Time};
use crate::chain::limits::POOL_ACCOUNT_CHAIN;
use crate::chain::{
    AccountId, BlockId, Ledger, Mempool, Payment, PaymentChanges, PaymentStatus, PoolError,
    StoredPayments, Transaction, Transfer, TxId,
};
use earlier::EarlierPayments;
use reorgs::UnfinishedReorgs;
use rewards::LostRewards;
use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;
use std::time::Duration;

/// Where a transaction comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Peer,
    /// A user submitted the transaction to this node, which stores and rebroadcasts it until it is
    /// confirmed.
    User,
    /// The transaction is part of this node's generated traffic.
    Traffic,
}

/// The sort key of a tracked payment: payer, nonce and id. Conflicting payments are adjacent in
/// this order, and those of one account follow their nonces.
type Key = (AccountId, u64, TxId);

fn key(id: TxId, transaction: &Transaction) -> Key {
    (transaction.transfer.from, transaction.transfer.nonce, id)
}

/// Returns the range of keys that covers an account's payments with these nonces.
fn keys(from: AccountId, nonces: RangeInclusive<u64>) -> RangeInclusive<Key> {
    (from, *nonces.start(), TxId([0; 32]))..=(from, *nonces.end(), TxId([u8::MAX; 32]))
}

#[derive(Clone, Copy)]
struct TrackedPayment {
    payment: Payment,
    /// When the payment was last announced, or entered the mempool.
    announced_at: Time,
    /// How long after its last announcement the payment is announced again.
    interval: Duration,
}

/// Returns whether the node stores a payment, restores it to the mempool and announces it again.
/// That applies to users' payments and to those that a reorg dropped.
fn is_stored(payment: &Payment) -> bool {
    payment.is_kept || payment.dropped_at.is_some()
}

/// Returns whether a payment concerns the node's users: it was submitted here, or is from or to the
/// node's account.
fn is_own(cx: &Context, payment: &Payment) -> bool {
    let (account, transfer) = (cx.id.account(), &payment.transaction.transfer);
    payment.is_kept || transfer.from == account || transfer.to == account
}

/// Returns whether the node reports a payment's status in events.
fn is_reported(cx: &Context, payment: &Payment) -> bool {
    is_own(cx, payment) || cx.config.reports_transfers
}

/// Returns whether a payment can still be mined, or was reversed a short time ago.
fn needs_attention(payment: &Payment, now: Time) -> bool {
    let is_reversed = matches!(payment.status, PaymentStatus::Reversed { .. });
    let age = now.since(Time::from_millis(payment.since));
    payment.status.is_open() || (is_reversed && age < REVERSAL_WARNING)
}

/// The payments that a node tracks.
#[derive(Default)]
pub(super) struct Payments {
    entries: BTreeMap<Key, TrackedPayment>,
    /// How many of the tracked payments were submitted by this node's users.
    kept_count: usize,
    /// Changes to the tracked payments that have not been written to the store yet.
    changes: PaymentChanges,
    /// The mempool transactions that an earlier run stored, held until the node starts.
    restored: Vec<Transaction>,
    /// Blocks that still have to be read from the store to update the status of payments, because
    /// they were not in memory.
    unread: VecDeque<BlockId>,
    /// The id of the pending store request for blocks whose payments have to be reviewed.
    pub(super) loading: Option<u64>,
    /// The blocks that the store failed to read when they were needed to update the status of
    /// payments. While there are any, their reorgs count as unfinished, and nothing is pruned.
    unreadable: Vec<BlockId>,
    pub(super) reorgs: UnfinishedReorgs,
    pub(super) earlier: EarlierPayments,
    lost_rewards: LostRewards,
    /// Whether [`Timer::Reannounce`] is set.
    has_timer: bool,
}

impl Payments {
    /// Loads the payments and the mempool that an earlier run stored.
    pub(super) fn restore(&mut self, stored: StoredPayments, now: Time) {
        for (id, payment) in stored.payments {
            self.track(id, payment, now);
        }
        self.restored = stored.mempool;
    }

    /// Puts the stored payments back into the mempool at startup, and reports those that still need
    /// attention.
    pub(super) fn start(&mut self, cx: &mut Context, ledger: &Ledger, mempool: &mut Mempool) {
        for (id, payment) in self.iter() {
            if needs_attention(payment, cx.now) {
                report(cx, id, payment);
            }
        }

        self.restore_mempool(cx, mempool);
        self.refresh(cx, ledger, mempool);
        self.resume_reorgs(cx, ledger);
        // A stored block may settle a payment whose outcome is unknown.
        if self.iter().any(|(_, payment)| payment.status == PaymentStatus::Unknown) {
            self.read_main_chain(cx, ledger, ledger.first_kept_block());
        }

        if cx.config.reports_transfers {
            self.report_settled(cx);
            self.earlier.start(cx, ledger);
        }
    }

    /// Moves the transactions that the last shutdown stored back into the mempool.
    fn restore_mempool(&mut self, cx: &mut Context, mempool: &mut Mempool) {
        if self.restored.is_empty() {
            return;
        }

        // Clear the stored copy. A crash doesn't overwrite it, so the next start would load these
        // transactions again, however old they are by then.
        self.changes.mempool = Some(Vec::new());
        for transaction in std::mem::take(&mut self.restored) {
            // A rejection is ignored. The transaction is valid at the stored tip, unless an earlier
            // release has continued the chain since.
            let _ = self.submit(cx, mempool, transaction.id(), transaction, Origin::Peer);
        }
    }

    /// Reports the latest settled payments of this node's users. They can't be recovered from
    /// blocks, which show neither the payments that failed nor whose wallet paid.
    fn report_settled(&self, cx: &mut Context) {
        let mut settled: Vec<_> = self
            .iter()
            .filter(|(_, payment)| payment.is_kept && !payment.status.is_open())
            .collect();
        settled.sort_by_key(|(_, payment)| payment.since);

        for &(id, payment) in settled.iter().rev().take(EARLIER_PAYMENTS) {
            cx.event(Event::EarlierPayment {
                id,
                transfer: payment.transaction.transfer,
                status: payment.status,
                is_kept: true,
            });
        }
    }

    /// Queues the mempool's transactions for storing at shutdown, except those that are already
    /// stored as payments.
    pub(super) fn stop(&mut self, mempool: &Mempool) {
        let is_new = |(id, transaction): &(TxId, &Transaction)| {
            self.entries.get(&key(*id, transaction)).is_none_or(|entry| !is_stored(&entry.payment))
        };
        let others: Vec<_> =
            mempool.entries().filter(is_new).map(|(_, transaction)| *transaction).collect();
        if !others.is_empty() {
            self.changes.mempool = Some(others);
        }
    }

    /// Iterates over all tracked payments, ordered by payer and nonce.
    pub(super) fn iter(&self) -> impl Iterator<Item = (TxId, &Payment)> {
        self.entries.iter().map(|((.., id), entry)| (*id, &entry.payment))
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.changes.is_empty() || self.reorgs.has_changed()
    }

    /// Takes the payment changes that have to be written to the store.
    pub(super) fn take_changes(&mut self) -> PaymentChanges {
        std::mem::take(&mut self.changes)
    }

    /// Returns the unsettled payments with these nonces that users submitted for an account,
    /// whether they are in the mempool or not.
    fn open_kept(
        &self,
        from: AccountId,
        nonces: RangeInclusive<u64>,
    ) -> impl Iterator<Item = &Payment> {
        let payments = self.entries.range(keys(from, nonces)).map(|(_, entry)| &entry.payment);
        payments.filter(|payment| payment.is_kept && payment.status.is_open())
    }

    /// Returns the tracked payments that have the same payer and nonce as a transfer.
    fn with_nonce(&self, transfer: &Transfer) -> impl Iterator<Item = (TxId, &Payment)> {
        self.entries
            .range(keys(transfer.from, transfer.nonce..=transfer.nonce))
            .map(|((.., id), entry)| (*id, &entry.payment))
    }

    /// Returns the lowest fee that replaces a transfer and all known transactions with its nonce,
    /// since peers may hold any of them.
    pub(super) fn replacement_fee(&self, mempool: &Mempool, transfer: &Transfer) -> u64 {
        let tracked = self.with_nonce(transfer).map(|(_, payment)| &payment.transaction);
        let rivals = tracked
            .chain(mempool.with_nonce(&transfer.from, transfer.nonce).map(|(_, rival)| rival));
        Mempool::replacement_fee(
            rivals.map(|rival| rival.transfer.fee).fold(transfer.fee, u64::max),
        )
    }

    /// Returns the first nonce of an account that neither the mempool nor a user's unsettled
    /// payment uses.
    pub(super) fn next_nonce(&self, mempool: &Mempool, from: &AccountId) -> u64 {
        let is_taken = |nonce: u64| {
            mempool.with_nonce(from, nonce).is_some()
                || self.open_kept(*from, nonce..=nonce).next().is_some()
        };
        (mempool.next_nonce(from)..u64::MAX).find(|nonce| !is_taken(*nonce)).unwrap_or(u64::MAX)
    }

    /// Adds a transaction with a valid signature to the mempool, and tracks it as a payment if
    /// necessary.
    pub(super) fn submit(
        &mut self,
        cx: &mut Context,
        mempool: &mut Mempool,
        id: TxId,
        transaction: Transaction,
        origin: Origin,
    ) -> Result<(), SubmitError> {
        if origin != Origin::Peer {
            self.check_submission(cx, id, &transaction, origin)?;
        }
        let replaced = add_to_mempool(cx, mempool, id, transaction, origin)?;

        // Only a user may exceed the limit on tracked payments with the same nonce.
        let is_from_user = origin == Origin::User;
        let has_room_for_rival =
            is_from_user || self.with_nonce(&transaction.transfer).count() < FOLLOWED_RIVALS;
        if has_room_for_rival && let Some(replaced) = &replaced {
            // The replaced transaction must be tracked for `displace_rivals` to leave a record of
            // it.
            self.track_if_new(cx, replaced, PaymentStatus::Pending);
        }

        // Stored and generated payments are always tracked, and followed ones only within the
        // limits.
        let payment = self.submitted_payment(cx, id, &transaction, origin);
        let may_follow = has_room_for_rival && self.unkept_count() < FOLLOWED_PAYMENTS;
        let is_generated = origin == Origin::Traffic;
        if is_stored(&payment) || is_generated || (may_follow && is_reported(cx, &payment)) {
            self.track(id, payment, cx.now);
            self.report_and_store(cx, id, &payment);
        }

        let is_replacement_by_user = is_from_user && replaced.is_some();
        self.displace_rivals(cx, id, &transaction, is_replacement_by_user);
        Ok(())
    }

    /// Returns the payment to track for a transaction that has just entered the mempool. If it is
    /// already tracked, it stays marked as a user's payment if it was one, and remembers any block
    /// that it lost in a reorg.
    fn submitted_payment(
        &self,
        cx: &Context,
        id: TxId,
        transaction: &Transaction,
        origin: Origin,
    ) -> Payment {
        let mut payment = new_payment(cx, transaction, PaymentStatus::Pending);
        payment.is_kept = origin == Origin::User;
        if let Some(known) = self.entries.get(&key(id, transaction)) {
            payment.is_kept |= known.payment.is_kept;
            payment.dropped_at = known.payment.dropped_at;
            payment.status = review::waiting_status(&payment);
        }
        payment
    }

    /// Checks what the mempool cannot know about a transaction that is submitted to this node.
    fn check_submission(
        &self,
        cx: &Context,
        id: TxId,
        transaction: &Transaction,
        origin: Origin,
    ) -> Result<(), SubmitError> {
        let (from, nonce, _) = key(id, transaction);
        if origin == Origin::User && cx.failures.contains_key(Failure::STORE) {
            return Err(SubmitError::StoreFails);
        }

        // A replacement only has to raise the fee. It skips the checks below, because it is the way
        // to get rid of a payment that is stuck.
        let rival = self.open_kept(from, nonce..=nonce).find(|old| old.transaction != *transaction);
        if let Some(rival) = rival {
            let min_fee = Mempool::replacement_fee(rival.transaction.transfer.fee);
            if transaction.transfer.fee < min_fee {
                return Err(PoolError::FeeTooLowToReplace(min_fee).into());
            }
            return Ok(());
        }

        if origin == Origin::User && self.kept_count >= KEPT_PAYMENTS {
            return Err(SubmitError::TooManyKept);
        }

        // A transaction is mined after the one with the previous nonce, so it is unaffordable if
        // that one is.
        if let Some(previous_nonce) = nonce.checked_sub(1)
            && let Some(previous) = self.open_kept(from, previous_nonce..=previous_nonce).next()
            && previous.status.lacks_funds()
        {
            return Err(PoolError::Unaffordable.into());
        }
        Ok(())
    }

    /// Recomputes the status of all payments while the chain is unchanged. Returns those that came
    /// back to the mempool.
    pub(super) fn refresh(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        mempool: &mut Mempool,
    ) -> Vec<TxId> {
        self.review(cx, ledger, mempool, &BTreeMap::new(), false)
    }

    /// Handles [`Timer::Reannounce`]: returns the payments to announce. The next
    /// [`Payments::refresh`] sets the timer again.
    pub(super) fn take_due(&mut self, now: Time, mempool: &Mempool) -> Vec<TxId> {
        self.has_timer = false;
        let (_, longest_interval) = REANNOUNCEMENT;

        let mut due = Vec::new();
        for ((.., id), entry) in &mut self.entries {
            let is_due =
                is_stored(&entry.payment) && now.since(entry.announced_at) >= entry.interval;
            if is_due && due.len() < REANNOUNCED && mempool.contains(id) {
                entry.announced_at = now;
                entry.interval = (entry.interval * 2).min(longest_interval);
                due.push(*id);
            }
        }
        due
    }

    /// Returns the name, current size and limit of the payments that no user has submitted.
    pub(super) fn sizes(&self) -> [(&'static str, usize, usize); 1] {
        let generated = POOL_ACCOUNT_CHAIN as usize;
        [(
            "payments that no user has submitted",
            self.unkept_count(),
            RETURNED_PAYMENTS + generated,
        )]
    }

    /// Returns how many of the tracked payments no user has submitted to this node.
    fn unkept_count(&self) -> usize {
        self.entries.len() - self.kept_count
    }

    /// Starts tracking a payment without reporting it, unless it is already tracked or the limit is
    /// reached.
    fn track_if_new(&mut self, cx: &Context, transaction: &Transaction, status: PaymentStatus) {
        let id = transaction.id();
        if self.unkept_count() < RETURNED_PAYMENTS
            && !self.entries.contains_key(&key(id, transaction))
        {
            self.track(id, new_payment(cx, transaction, status), cx.now);
        }
    }

    /// Starts tracking a payment or overwrites its entry, and restarts the schedule of its
    /// announcements.
    fn track(&mut self, id: TxId, payment: Payment, now: Time) {
        let entry = TrackedPayment { payment, announced_at: now, interval: REANNOUNCEMENT.0 };
        let old = self.entries.insert(key(id, &payment.transaction), entry);
        self.kept_count += usize::from(payment.is_kept);
        self.kept_count -= usize::from(old.is_some_and(|old| old.payment.is_kept));
    }

    /// Stops tracking a payment, and queues its removal from the store.
    fn forget(&mut self, key: &Key) {
        let Some(TrackedPayment { payment, .. }) = self.entries.remove(key) else { return };
        self.kept_count -= usize::from(payment.is_kept);
        if is_stored(&payment) {
            self.changes.payments.insert(key.2, None);
        }
    }

    /// Reports a payment's new status, and queues it for storing if the node stores that payment.
    fn report_and_store(&mut self, cx: &mut Context, id: TxId, payment: &Payment) {
        report(cx, id, payment);
        if is_stored(payment) {
            self.changes.payments.insert(id, Some(*payment));
            self.set_timer(cx, payment);
        }
    }

    /// Sets [`Timer::Reannounce`] if this payment has to be announced again, unless it is set
    /// already.
    fn set_timer(&mut self, cx: &mut Context, payment: &Payment) {
        if is_stored(payment) && payment.status.is_waiting() && !self.has_timer {
            self.has_timer = true;
            cx.set_timer(REANNOUNCEMENT.0, Timer::Reannounce);
        }
    }
}

/// Adds a transaction to the mempool, and returns the one with the same payer and nonce that it has
/// replaced, if any.
fn add_to_mempool(
    cx: &Context,
    mempool: &mut Mempool,
    id: TxId,
    transaction: Transaction,
    origin: Origin,
) -> Result<Option<Transaction>, PoolError> {
    let Transfer { from, nonce, .. } = transaction.transfer;
    let replaced = mempool.with_nonce(&from, nonce).map(|(_, old)| *old);

    if origin == Origin::Peer && nonce == mempool.next_nonce(&from) {
        // The transaction has the account's first missing nonce, so none with a later nonce can be
        // mined without it. `restore` evicts those if the balance doesn't cover all.
        mempool.restore(id, transaction, cx.now.as_millis())?;
    } else {
        mempool.insert_known(id, transaction, cx.now.as_millis())?;
    }
    Ok(replaced)
}

fn new_payment(cx: &Context, transaction: &Transaction, status: PaymentStatus) -> Payment {
    Payment {
        transaction: *transaction,
        status,
        since: cx.now.as_millis(),
        is_kept: false,
        dropped_at: None,
    }
}

fn report(cx: &mut Context, id: TxId, payment: &Payment) {
    if is_reported(cx, payment) {
        let Payment { transaction: Transaction { transfer, .. }, status, is_kept, .. } = *payment;
        let age = Duration::from_millis(cx.now.as_millis().saturating_sub(payment.since));
        let is_received = transfer.to == cx.id.account() && transfer.from != transfer.to;
        cx.event(Event::Payment { id, transfer, status, is_kept, is_received, age });
    }
}
