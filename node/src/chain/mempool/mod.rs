//! Pending transactions, ordered by fee.
//!
//! Each account has a queue, sorted by nonce. Two indexes over the queues find the next transaction
//! to mine and the next one to evict. Operations take time logarithmic in the size of the pool,
//! except [`Mempool::expire`].

mod queue;

use super::limits::{
    POOL_ACCOUNT_CHAIN, POOL_BYTES, POOL_EXPIRY_MS, POOL_TRANSACTIONS, REPLACEMENT_FEE_DIVISOR,
};
use super::memo::{CachedTransaction, share};
use super::{Account, AccountId, LedgerState, PoolError, Transaction, Transfer, TxId};
use crate::util::RecentIds;
use queue::{Indexes, Pending, Queue};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::sync::Arc;

/// The pool of transactions that wait to be mined. It does not verify signatures.
pub struct Mempool {
    queues: BTreeMap<AccountId, Queue>,
    by_id: BTreeMap<TxId, Arc<CachedTransaction>>,
    indexes: Indexes,
    /// The state after the tip.
    state: LedgerState,
    /// Number of transactions added so far. Of two with the same fee, the first one is mined first.
    arrivals: u64,
    /// The number of transactions that can be mined, because no earlier nonce of their account is
    /// missing.
    minable: usize,
    capacity: usize,
    /// The ids of evicted transactions, at most `capacity`, until [`Mempool::take_evicted`]
    /// collects them.
    evicted: Vec<TxId>,
    expired: RecentIds,
}

impl Mempool {
    /// Creates an empty pool with the default capacity. `state` is the state after the tip.
    pub fn new(state: LedgerState) -> Self {
        Self::with_capacity(state, POOL_TRANSACTIONS.min(POOL_BYTES / Transaction::SIZE))
    }

    pub(super) fn with_capacity(state: LedgerState, capacity: usize) -> Self {
        Self {
            queues: BTreeMap::new(),
            by_id: BTreeMap::new(),
            indexes: Indexes::default(),
            state,
            arrivals: 0,
            minable: 0,
            capacity,
            evicted: Vec::new(),
            expired: RecentIds::default(),
        }
    }

    /// Adds a transaction whose signature was verified. `now` is Unix milliseconds.
    ///
    /// If the pool is full, it evicts the last transaction of an account: first of accounts with a
    /// missing nonce, then of the account with the lowest fee, since all later transactions of an
    /// account depend on the cheapest one.
    pub fn insert(&mut self, transaction: Transaction, now: u64) -> Result<(), PoolError> {
        self.insert_known(transaction.id(), transaction, now)
    }

    /// Adds a transaction like [`Mempool::insert`], with an id that the caller has already
    /// computed.
    pub(crate) fn insert_known(
        &mut self,
        id: TxId,
        transaction: Transaction,
        now: u64,
    ) -> Result<(), PoolError> {
        let transfer = transaction.transfer;
        if self.by_id.contains_key(&id) {
            return Err(PoolError::Known);
        }

        let account = self.account(&transfer.from);
        let nonce = transfer.nonce;
        let next = account.nonce;
        if nonce < next {
            return Err(PoolError::Stale { nonce, account: next });
        }
        if nonce - next >= POOL_ACCOUNT_CHAIN {
            return Err(PoolError::TooFarAhead { nonce, account: next });
        }

        let queue = self.queues.get(&transfer.from);
        let replaced = queue.and_then(|queue| queue.get(nonce)).map(|pending| *pending.transfer());
        if let Some(old) = replaced {
            let min_fee = Self::replacement_fee(old.fee);
            // The minimum equals the old fee only if it has saturated.
            if transfer.fee < min_fee || transfer.fee == old.fee {
                return Err(PoolError::FeeTooLowToReplace(min_fee));
            }
        }

        let others_cost =
            queue.map_or(0, |queue| queue.cost) - replaced.as_ref().map_or(0, queue::cost);
        if others_cost + queue::cost(&transfer) > u128::from(account.balance) {
            return Err(PoolError::Unaffordable);
        }

        // A full pool makes room by evicting transactions that are worth less than the new one.
        while replaced.is_none() && self.len() >= self.capacity {
            let value =
                queue::value_with(self.queues.get(&transfer.from), account.nonce, &transfer);
            match self.indexes.next_to_evict(&self.queues).first().copied() {
                Some((lowest, _, id)) if lowest < value => self.drop_last(id),
                _ => return Err(PoolError::Full),
            }
        }

        self.arrivals += 1;
        let shared = share(id, transaction);
        self.by_id.insert(id, Arc::clone(&shared));
        let pending = Pending { shared, added: now, arrival: self.arrivals };
        self.queues.entry(transfer.from).or_insert_with(|| Queue::new(account));
        self.edit(transfer.from, |queue| queue.put(pending));
        Ok(())
    }

    /// The transaction with this id.
    pub fn get(&self, id: &TxId) -> Option<&Transaction> {
        self.by_id.get(id).map(|shared| &shared.transaction)
    }

    /// The transaction of an account with this nonce, and its id.
    pub(crate) fn with_nonce(&self, from: &AccountId, nonce: u64) -> Option<(TxId, &Transaction)> {
        self.queues
            .get(from)?
            .get(nonce)
            .map(|pending| (pending.shared.id, &pending.shared.transaction))
    }

    /// The lowest fee that replaces a pending transaction with this fee.
    pub fn replacement_fee(old: u64) -> u64 {
        old.saturating_add(old.div_ceil(REPLACEMENT_FEE_DIVISOR).max(1))
    }

    /// Whether the pool contains the transaction.
    pub fn contains(&self, id: &TxId) -> bool {
        self.by_id.contains_key(id)
    }

    /// Returns an account's balance and nonce in the state after the tip.
    pub(crate) fn account(&self, id: &AccountId) -> Account {
        self.state.get(id).unwrap_or_default()
    }

    /// Whether the transaction is among the latest that have expired.
    pub(crate) fn has_expired(&self, id: &TxId) -> bool {
        self.expired.contains(&id.0)
    }

    /// Returns and clears the ids of the transactions that were evicted or expired since the last
    /// call. Those whose nonce was mined or taken by a replacement don't count.
    pub(crate) fn take_evicted(&mut self) -> Vec<TxId> {
        std::mem::take(&mut self.evicted)
    }

    /// All transactions, by account and nonce.
    pub fn transactions(&self) -> impl Iterator<Item = &Transaction> {
        self.entries().map(|(_, transaction)| transaction)
    }

    /// Returns all pending transactions with their ids, by account and nonce.
    pub fn entries(&self) -> impl Iterator<Item = (TxId, &Transaction)> {
        self.queues
            .values()
            .flat_map(|queue| &queue.transactions)
            .map(|pending| (pending.shared.id, &pending.shared.transaction))
    }

    /// The first `count` transactions of each account. The next block of this size can contain no
    /// others, because nonces are used in order.
    pub(crate) fn first_of_each_account(&self, count: usize) -> impl Iterator<Item = &Transaction> {
        self.queues
            .values()
            .flat_map(move |queue| queue.transactions.iter().take(count))
            .map(|pending| &pending.shared.transaction)
    }

    /// Returns the number of transactions in the mempool.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether the pool is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Size of all transactions in bytes (canonical encoding).
    pub fn bytes(&self) -> usize {
        self.len() * Transaction::SIZE
    }

    /// The next free nonce of an account, considering its pending transactions.
    pub(crate) fn next_nonce(&self, from: &AccountId) -> u64 {
        let nonce = self.account(from).nonce;
        self.queues.get(from).map_or(nonce, |queue| queue.next_nonce(nonce))
    }

    /// Up to `count` transactions for the next block: highest fee first, those of an account in the
    /// order of their nonces.
    ///
    /// Leaves out transactions after a missing nonce.
    pub fn best(&mut self, count: usize) -> Vec<Transaction> {
        self.best_by(count, |pending| pending.shared.transaction)
    }

    /// Returns the ids of up to `count` transactions for the next block, as [`Mempool::best`]
    /// chooses them.
    pub(crate) fn best_ids(&mut self, count: usize) -> Vec<TxId> {
        self.best_by(count, |pending| pending.shared.id)
    }

    /// Returns how many transactions [`Mempool::best`] would choose for the next block, without the
    /// cost of choosing.
    pub(crate) fn best_len(&self, count: usize) -> usize {
        self.minable.min(count)
    }

    fn best_by<T>(&mut self, count: usize, map: impl Fn(&Pending) -> T) -> Vec<T> {
        if count.min(self.len()) == 0 {
            return Vec::new();
        }
        let mut best = Vec::with_capacity(count.min(self.len()));
        // The heap holds the next transaction of each account, with its position in the queue. It
        // needs only `count` accounts, because the best `count` transactions can't come from more.
        let first = self.indexes.next_to_mine(&self.queues).iter().take(count);
        let mut next: BinaryHeap<_> =
            first.map(|(Reverse(fee), arrival, id)| (*fee, Reverse(*arrival), *id, 0)).collect();
        while best.len() < count
            && let Some((_, _, id, position)) = next.pop()
        {
            let transactions = &self.queues[&id].transactions;
            best.push(map(&transactions[position]));
            if let Some(follower) = transactions.get(position + 1)
                && follower.nonce() - transactions[position].nonce() == 1
            {
                next.push((follower.transfer().fee, Reverse(follower.arrival), id, position + 1));
            }
        }
        best
    }

    /// Updates the pool for a new tip: removes transactions that were mined or cannot be executed
    /// any more, and adds those that a reorg removed from the chain (`returned`, oldest first).
    ///
    /// If an account cannot pay for all, returned transactions replace its last ones.
    pub(crate) fn tip_changed(&mut self, returned: &[Transaction], state: &LedgerState, now: u64) {
        let changed =
            if self.queues.is_empty() { Vec::new() } else { state.changes_since(&self.state) };
        for (id, account) in changed {
            self.edit(id, |queue| queue.set_account(account.unwrap_or_default()));
        }
        self.state = state.clone();
        for transaction in returned {
            // A rejection is expected: the transaction may be in the new branch too, or not be
            // valid there.
            let _ = self.restore(transaction.id(), *transaction, now);
        }
    }

    /// Adds a transaction that was in a block or in the pool before. The account's later
    /// transactions depend on it, so they are evicted to make room if the balance doesn't cover
    /// them all. They stay if the transaction is rejected.
    pub(crate) fn restore(
        &mut self,
        id: TxId,
        transaction: Transaction,
        now: u64,
    ) -> Result<(), PoolError> {
        let result = self.insert_known(id, transaction, now);
        if result != Err(PoolError::Unaffordable) {
            return result;
        }

        let transfer = &transaction.transfer;
        let queue = self.queues.get(&transfer.from);
        let len = queue
            .and_then(|queue| queue.len_with_room_for(transfer))
            .ok_or(PoolError::Unaffordable)?;
        self.edit(transfer.from, |queue| queue.truncate(len));
        self.insert_known(id, transaction, now)
    }

    /// Removes transactions that are older than an hour. Checks all transactions, since an index by
    /// age would cost more.
    pub(crate) fn expire(&mut self, now: u64) {
        let pending = self.queues.values().flat_map(|queue| &queue.transactions);
        let old = pending.filter(|pending| now.saturating_sub(pending.added) > POOL_EXPIRY_MS);
        let old: Vec<_> = old.map(|pending| (pending.shared.id, *pending.transfer())).collect();
        for (id, Transfer { from, nonce, .. }) in old {
            self.expired.insert(&id.0);
            self.edit(from, |queue| queue.remove(nonce));
        }
    }

    fn drop_last(&mut self, id: AccountId) {
        self.edit(id, |queue| queue.last_nonce().and_then(|nonce| queue.remove(nonce)));
    }

    /// Changes a queue and updates the indexes. `change` returns the removed transactions.
    fn edit<R: IntoIterator<Item = Pending>>(
        &mut self,
        id: AccountId,
        change: impl FnOnce(&mut Queue) -> R,
    ) {
        let Some(queue) = self.queues.get_mut(&id) else { return };
        self.indexes.remove(&id, queue);
        self.minable -= queue.minable();
        let removed = change(queue);
        self.minable += queue.minable();
        self.indexes.insert(&id, queue);
        for pending in removed {
            self.by_id.remove(&pending.shared.id);
            let is_nonce_free =
                pending.nonce() >= queue.account.nonce && queue.get(pending.nonce()).is_none();
            if is_nonce_free && self.evicted.len() < self.capacity {
                self.evicted.push(pending.shared.id);
            }
        }
        if queue.transactions.is_empty() {
            self.queues.remove(&id);
        }
    }
}

#[cfg(test)]
mod tests;
