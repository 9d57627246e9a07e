//! The pending transactions of each account, sorted by nonce, and indexes over them.

use crate::chain::limits::POOL_ACCOUNT_CHAIN;
use crate::chain::memo::CachedTransaction;
use crate::chain::{Account, AccountId, Transfer};
use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};
use std::slice;
use std::sync::Arc;

pub(super) struct Pending {
    pub(super) shared: Arc<CachedTransaction>,
    /// When the transaction entered the mempool, in Unix milliseconds.
    pub(super) added: u64,
    /// Number of the transaction in the order of arrival.
    pub(super) arrival: u64,
}

/// The pending transactions of one account. Its balance covers them all, and their nonces are less
/// than [`POOL_ACCOUNT_CHAIN`] ahead of its own.
pub(super) struct Queue {
    pub(super) account: Account,
    /// The account's pending transactions, sorted by nonce. Most accounts have one or two, so a
    /// list takes far less memory than a tree.
    pub(super) transactions: Vec<Pending>,
    /// The sum of the amounts and fees of all queued transactions.
    pub(super) cost: u128,
    lowest: LowestFee,
}

/// The lowest fee in an account's queue of transactions, and how many of them pay it. With that
/// count, the queue only has to be searched again when the last of those leaves.
#[derive(Clone, Copy, Default)]
struct LowestFee {
    fee: u64,
    count: usize,
}

impl LowestFee {
    fn with(self, fee: u64) -> Self {
        match fee.cmp(&self.fee) {
            _ if self.count == 0 => Self { fee, count: 1 },
            Ordering::Less => Self { fee, count: 1 },
            Ordering::Equal => Self { fee, count: self.count + 1 },
            Ordering::Greater => self,
        }
    }
}

/// Returns a transfer's amount plus its fee.
pub(super) fn cost(transfer: &Transfer) -> u128 {
    u128::from(transfer.amount) + u128::from(transfer.fee)
}

/// Returns the eviction value that an account's queue would have with this transfer added; see
/// [`Queue::last`].
pub(super) fn value_with(queue: Option<&Queue>, account_nonce: u64, transfer: &Transfer) -> u64 {
    let Some(queue) = queue else { return value(transfer.fee, transfer.nonce - account_nonce, 1) };
    let last = queue.last_nonce().unwrap_or_default().max(transfer.nonce);
    value(queue.lowest.with(transfer.fee).fee, last - account_nonce, queue.transactions.len() + 1)
}

/// Returns the eviction value of a queue of `count` transactions: their lowest fee, or 0 if a nonce
/// is missing. `ahead` is how far the last nonce is ahead of the account's.
fn value(lowest_fee: u64, ahead: u64, count: usize) -> u64 {
    if ahead < count as u64 { lowest_fee } else { 0 }
}

impl Pending {
    pub(super) fn transfer(&self) -> &Transfer {
        &self.shared.transaction.transfer
    }

    pub(super) fn nonce(&self) -> u64 {
        self.transfer().nonce
    }
}

impl Queue {
    pub(super) fn new(account: Account) -> Self {
        Self { account, transactions: Vec::new(), cost: 0, lowest: LowestFee::default() }
    }

    fn position(&self, nonce: u64) -> Result<usize, usize> {
        // Most queues lack no nonce, so first try the position that the nonce would then have.
        let guess = usize::try_from(nonce.wrapping_sub(self.account.nonce)).unwrap_or(usize::MAX);
        match (self.transactions.get(guess), self.last_nonce()) {
            (Some(pending), _) if pending.nonce() == nonce => Ok(guess),
            (_, Some(last)) if last < nonce => Err(self.transactions.len()),
            _ => self.transactions.binary_search_by_key(&nonce, Pending::nonce),
        }
    }

    pub(super) fn get(&self, nonce: u64) -> Option<&Pending> {
        self.transactions.get(self.position(nonce).ok()?)
    }

    pub(super) fn last_nonce(&self) -> Option<u64> {
        self.transactions.last().map(Pending::nonce)
    }

    /// Returns the first nonce at or above `nonce` that no queued transaction uses.
    pub(super) fn next_nonce(&self, nonce: u64) -> u64 {
        let (Ok(first) | Err(first)) = self.position(nonce);
        let later = &self.transactions[first..];
        // If no nonce is missing, the first free one follows the last transaction.
        if later.last().is_some_and(|last| last.nonce() - nonce < later.len() as u64) {
            return nonce.saturating_add(later.len() as u64);
        }

        // Bisects for the first gap. Before it, a transaction's position is its distance from
        // `nonce`.
        let mut candidates = 0..later.len();
        while !candidates.is_empty() {
            let middle = candidates.start.midpoint(candidates.end);
            if later[middle].nonce() - nonce == middle as u64 {
                candidates.start = middle + 1;
            } else {
                candidates.end = middle;
            }
        }
        nonce.saturating_add(candidates.start as u64)
    }

    /// The number of transactions up to the first missing nonce.
    pub(super) fn minable(&self) -> usize {
        (self.next_nonce(self.account.nonce) - self.account.nonce) as usize
    }

    /// Returns the fee and arrival number of the account's transaction that can be mined next, if
    /// there is one.
    pub(super) fn first(&self) -> Option<(u64, u64)> {
        self.get(self.account.nonce).map(|first| (first.transfer().fee, first.arrival))
    }

    /// Returns the eviction value and arrival number of the account's last transaction. The value
    /// is the lowest fee in the queue, since the last transaction can only be mined after all
    /// others, or 0 if a nonce is missing.
    pub(super) fn last(&self) -> Option<(u64, u64)> {
        let last = self.transactions.last()?;
        Some((
            value(self.lowest.fee, last.nonce() - self.account.nonce, self.transactions.len()),
            last.arrival,
        ))
    }

    /// Adds a transaction, and returns the one that it replaces.
    pub(super) fn put(&mut self, pending: Pending) -> Option<Pending> {
        let transfer = *pending.transfer();
        self.cost += cost(&transfer);
        self.lowest = self.lowest.with(transfer.fee);
        match self.position(transfer.nonce) {
            Ok(position) => {
                let old = std::mem::replace(&mut self.transactions[position], pending);
                self.subtract(slice::from_ref(&old));
                Some(old)
            }
            Err(position) => {
                // Grow from a capacity of 1, because most queues are short and `Vec` would start
                // with 4.
                if self.transactions.len() == self.transactions.capacity() {
                    self.transactions.reserve_exact(self.transactions.len().max(1));
                }
                self.transactions.insert(position, pending);
                None
            }
        }
    }

    pub(super) fn remove(&mut self, nonce: u64) -> Option<Pending> {
        let removed = self.transactions.remove(self.position(nonce).ok()?);
        self.subtract(slice::from_ref(&removed));
        Some(removed)
    }

    /// Updates cost and lowest fee for transactions that have left.
    fn subtract(&mut self, removed: &[Pending]) {
        for transfer in removed.iter().map(Pending::transfer) {
            self.cost -= cost(transfer);
            self.lowest.count -= usize::from(transfer.fee == self.lowest.fee);
        }
        if self.lowest.count == 0 {
            self.lowest = self
                .transactions
                .iter()
                .map(|pending| pending.transfer().fee)
                .fold(self.lowest, LowestFee::with);
        }
    }

    /// Updates the account's balance and nonce. Returns the transactions that this makes invalid:
    /// those with used nonces, and those at the end of the queue that are too far ahead or
    /// unaffordable.
    pub(super) fn set_account(&mut self, account: Account) -> Vec<Pending> {
        self.account = account;
        let used = self.transactions.partition_point(|pending| pending.nonce() < account.nonce);
        let mut removed: Vec<_> = self.transactions.drain(..used).collect();
        self.subtract(&removed);

        let in_reach = self
            .transactions
            .partition_point(|pending| pending.nonce() - account.nonce < POOL_ACCOUNT_CHAIN);
        let affordable = self.affordable_len(self.cost, 0).unwrap_or(0);
        removed.extend(self.truncate(in_reach.min(affordable)));
        removed
    }

    /// Returns how many queued transactions can stay if `transfer` is added and only those with
    /// later nonces make room for it, or `None` if it's unaffordable even without them.
    pub(super) fn len_with_room_for(&self, transfer: &Transfer) -> Option<usize> {
        if cost(transfer) > u128::from(self.account.balance) {
            return None;
        }

        let replaced = self.get(transfer.nonce).map_or(0, |pending| cost(pending.transfer()));
        let first_later =
            self.transactions.partition_point(|pending| pending.nonce() <= transfer.nonce);
        self.affordable_len(self.cost - replaced + cost(transfer), first_later)
    }

    /// Returns how many transactions can stay if the last ones are dropped until the balance covers
    /// what is left of `total`, or `None` if that is fewer than `min_len`.
    fn affordable_len(&self, mut total: u128, min_len: usize) -> Option<usize> {
        let mut len = self.transactions.len();
        while total > u128::from(self.account.balance) {
            if len == min_len {
                return None;
            }
            len -= 1;
            total -= cost(self.transactions[len].transfer());
        }
        Some(len)
    }

    /// Removes and returns the transactions after the first `len`, the last one first. They leave
    /// in one step, because each removal can take a search for the lowest fee.
    pub(super) fn truncate(&mut self, len: usize) -> Vec<Pending> {
        let removed: Vec<_> = self.transactions.drain(len..).rev().collect();
        self.subtract(&removed);
        removed
    }
}

/// The sort key of an account's first transaction, in mining order: highest fee first, then
/// earliest arrival.
pub(super) type First = (Reverse<u64>, u64, AccountId);
/// The sort key of an account's last transaction, in eviction order: lowest value first, then
/// latest arrival.
pub(super) type Last = (u64, Reverse<u64>, AccountId);

fn first(id: &AccountId, queue: &Queue) -> Option<First> {
    queue.first().map(|(fee, arrival)| (Reverse(fee), arrival, *id))
}

fn last(id: &AccountId, queue: &Queue) -> Option<Last> {
    queue.last().map(|(value, arrival)| (value, Reverse(arrival), *id))
}

/// The mempool's indexes for mining and for eviction. Each is built when it is first needed, since
/// some nodes never mine and some pools are never full.
#[derive(Default)]
pub(super) struct Indexes {
    first: Option<BTreeSet<First>>,
    last: Option<BTreeSet<Last>>,
}

impl Indexes {
    /// Returns each account's next minable transaction, highest fee first.
    pub(super) fn next_to_mine(&mut self, queues: &BTreeMap<AccountId, Queue>) -> &BTreeSet<First> {
        self.first.get_or_insert_with(|| {
            queues.iter().filter_map(|(id, queue)| first(id, queue)).collect()
        })
    }

    /// Returns each account's last transaction, in the order of eviction.
    pub(super) fn next_to_evict(&mut self, queues: &BTreeMap<AccountId, Queue>) -> &BTreeSet<Last> {
        self.last.get_or_insert_with(|| {
            queues.iter().filter_map(|(id, queue)| last(id, queue)).collect()
        })
    }

    /// Removes an account's queue from the indexes. Must be called before the queue changes.
    pub(super) fn remove(&mut self, id: &AccountId, queue: &Queue) {
        if let (Some(index), Some(first)) = (&mut self.first, first(id, queue)) {
            index.remove(&first);
        }
        if let (Some(index), Some(last)) = (&mut self.last, last(id, queue)) {
            index.remove(&last);
        }
    }

    /// Adds an account's queue to the indexes after it has changed.
    pub(super) fn insert(&mut self, id: &AccountId, queue: &Queue) {
        if let Some(index) = &mut self.first {
            index.extend(first(id, queue));
        }
        if let Some(index) = &mut self.last {
            index.extend(last(id, queue));
        }
    }
}
