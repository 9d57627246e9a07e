use super::*;
use crate::chain::{Account, Signature, Transfer};
use crate::testing::chain::{keys, pay};
use proptest::prelude::*;
use std::assert_matches;

const HOUR: u64 = POOL_EXPIRY_MS;

fn state(accounts: &[(u8, u64, u64)]) -> LedgerState {
    LedgerState::from_accounts(accounts.iter().map(|(n, balance, nonce)| {
        (keys(*n).account_id(), Account { balance: *balance, nonce: *nonce })
    }))
}

fn pool(capacity: usize, state: &LedgerState, transactions: &[Transaction]) -> Mempool {
    let mut pool = Mempool::with_capacity(state.clone(), capacity);
    for transaction in transactions {
        pool.insert(*transaction, 0).unwrap();
    }
    pool
}

#[test]
fn insert_checks_nonce_balance_and_fee() {
    let state = state(&[(0, 1_000, 5)]);
    let mut pool = Mempool::new(state.clone());
    let first = pay(0, 5, 100, 20);
    assert_eq!(pool.insert(first, 0), Ok(()));
    assert_eq!(pool.insert(first, 0), Err(PoolError::Known));
    assert_eq!(pool.insert(pay(0, 4, 1, 1), 0), Err(PoolError::Stale { nonce: 4, account: 5 }));
    let last = 5 + POOL_ACCOUNT_CHAIN - 1;
    assert_eq!(
        pool.insert(pay(0, last + 1, 1, 1), 0),
        Err(PoolError::TooFarAhead { nonce: last + 1, account: 5 })
    );
    assert_eq!(
        pool.insert(pay(0, u64::MAX, 1, 1), 0),
        Err(PoolError::TooFarAhead { nonce: u64::MAX, account: 5 })
    );
    assert!(pool.insert(pay(0, last, 1, 1), 0).is_ok());
    assert_eq!(pool.insert(pay(0, 6, 870, 9), 0), Err(PoolError::Unaffordable));
    assert_eq!(pool.insert(pay(0, 6, u64::MAX, u64::MAX), 0), Err(PoolError::Unaffordable));
    assert!(pool.insert(pay(0, 6, 870, 8), 0).is_ok());
    assert_eq!(pool.insert(pay(1, 0, 0, 1), 0), Err(PoolError::Unaffordable));
    assert_eq!(pool.insert(pay(0, 5, 1, 21), 0), Err(PoolError::FeeTooLowToReplace(22)));
    assert_eq!(pool.insert(pay(0, 5, 99, 22), 0), Err(PoolError::Unaffordable));
    let better = pay(0, 5, 98, 22);
    assert_eq!(pool.insert(better, 0), Ok(()));
    assert!(!pool.contains(&first.id()) && pool.get(&better.id()) == Some(&better));
    assert_eq!((pool.len(), pool.bytes()), (3, 3 * Transaction::SIZE));
    assert_eq!(pool.next_nonce(&keys(0).account_id()), 7);
    assert_eq!(pool.next_nonce(&keys(1).account_id()), 0);
}

#[test]
fn later_transactions_make_room_only_for_one_that_fits() {
    let first = pay(0, 0, 599, 1);
    let later = [pay(0, 2, 99, 1), pay(0, 3, 99, 1)];
    let mut pool = pool(10, &state(&[(0, 1_000, 0)]), &[first, later[0], later[1]]);

    for amount in [400, 1_000] {
        let too_much = pay(0, 1, amount, 1);
        assert_eq!(pool.restore(too_much.id(), too_much, 0), Err(PoolError::Unaffordable));
        assert_eq!(pool.len(), 3);
    }

    let filler = pay(0, 1, 299, 1);
    assert_eq!(pool.restore(filler.id(), filler, 0), Ok(()));
    assert_eq!(pool.best(10), [first, filler, later[0]]);
    assert_eq!(pool.take_evicted(), [later[1].id()]);
}

#[test]
fn next_nonce_is_the_first_gap() {
    let state = state(&[(0, 1_000, 0)]);
    let transactions: Vec<_> = (0..9).map(|nonce| pay(0, nonce, 1, 1)).collect();
    for gap in 0..9 {
        let mut with_gap = transactions.clone();
        with_gap.remove(gap);
        let pool = pool(10, &state, &with_gap);

        assert_eq!(pool.next_nonce(&keys(0).account_id()), gap as u64);
        assert_eq!(pool.best_len(10), gap);
    }
}

#[test]
fn replacement_needs_a_higher_fee() {
    let state = state(&[(0, u64::MAX, 0)]);
    let mut pool = Mempool::new(state.clone());
    for fee in [0, u64::MAX] {
        let mut again = pay(0, 0, 0, fee);
        pool.insert(again, 0).unwrap();
        again.signature = Signature([1; 64]);
        assert_matches!(pool.insert(again, 0), Err(PoolError::FeeTooLowToReplace(_)));
    }
}

#[test]
fn best_are_ordered_by_fee_and_nonce() {
    let state = state(&[(0, 1_000, 0), (1, 1_000, 0), (2, 1_000, 0), (3, 1_000, 0)]);
    let mut pool = pool(
        100,
        &state,
        &[
            pay(0, 0, 1, 5),
            pay(0, 1, 1, 50),
            pay(1, 0, 1, 20),
            pay(1, 1, 1, 4),
            pay(2, 0, 1, 5),
            pay(3, 1, 1, 99),
        ],
    );
    let fees: Vec<_> = pool
        .best(10)
        .iter()
        .map(|transaction| (transaction.transfer.from, transaction.transfer.fee))
        .collect();
    let [a, b, c] = [0, 1, 2].map(|n| keys(n).account_id());
    assert_eq!(fees, [(b, 20), (a, 5), (a, 50), (c, 5), (b, 4)]);
    assert_eq!(pool.best(2).len(), 2);
    assert!(pool.best(0).is_empty());
}

#[test]
fn full_pool_evicts_the_lowest_value() {
    let state = state(&[(0, 1_000, 0), (1, 1_000, 0), (2, 1_000, 0), (3, 1_000, 0)]);
    let chain = [pay(0, 0, 1, 2), pay(0, 1, 1, 90), pay(1, 0, 1, 10), pay(1, 1, 1, 5)];
    let mut pool = pool(4, &state, &chain);
    assert_eq!(pool.insert(pay(2, 0, 1, 2), 0), Err(PoolError::Full));
    // The one with fee 90 can only be mined after the one with fee 2.
    assert_eq!(pool.insert(pay(2, 0, 1, 3), 0), Ok(()));
    assert_eq!(
        chain.map(|transaction| pool.contains(&transaction.id())),
        [true, false, true, true]
    );
    assert_eq!(pool.insert(pay(2, 1, 1, 8), 0), Ok(()));
    assert_eq!(
        chain.map(|transaction| pool.contains(&transaction.id())),
        [false, false, true, true]
    );
    // A replacement evicts nothing.
    assert_eq!((pool.insert(pay(2, 0, 1, 4), 0), pool.len()), (Ok(()), 4));
    // A transaction after a missing nonce has no value.
    assert_eq!(pool.insert(pay(3, 1, 1, 100), 0), Err(PoolError::Full));
    assert_eq!(pool.len(), 4);
    let mut pool = super::tests::pool(1, &state, &[pay(3, 1, 1, 100)]);
    assert_eq!(pool.insert(pay(1, 0, 1, 1), 0), Ok(()));
    assert!(!pool.contains(&pay(3, 1, 1, 100).id()));
}

#[test]
fn transactions_expire_after_an_hour() {
    let state = state(&[(0, 1_000, 0), (1, 1_000, 0)]);
    let mut pool = Mempool::new(state.clone());
    pool.insert(pay(0, 0, 1, 1), 10).unwrap();
    pool.insert(pay(1, 0, 1, 1), 20).unwrap();
    let left = [10 + HOUR, 0, 11 + HOUR, u64::MAX].map(|now| {
        pool.expire(now);
        pool.len()
    });
    assert_eq!(left, [2, 2, 1, 0]);
    assert!(
        pool.is_empty()
            && pool.queues.is_empty()
            && pool.indexes.next_to_mine(&pool.queues).is_empty()
    );
}

#[test]
fn mined_transactions_leave_and_return_with_a_reorg() {
    let before = state(&[(0, 1_000, 0), (1, 1_000, 0)]);
    let all = [pay(0, 0, 100, 1), pay(0, 1, 100, 1), pay(0, 2, 100, 1), pay(1, 0, 500, 1)];
    let mut pool = pool(100, &before, &all);
    let after = state(&[(0, 798, 2), (1, 600, 0)]);
    pool.tip_changed(&[], &after, 1);
    assert_eq!(pool.best(9), [all[2], all[3]]);
    assert_eq!(pool.next_nonce(&keys(0).account_id()), 3);
    // The other branch contains the transaction of the second account.
    let other = state(&[(0, 1_000, 0), (1, 499, 1)]);
    pool.tip_changed(&all[..2], &other, 2);
    assert_eq!(pool.best(9), all[..3]);
    assert!(!pool.contains(&all[3].id()));
}

#[test]
fn returned_transaction_replaces_the_last_ones_of_its_account() {
    let before = state(&[(0, 100, 1)]);
    let mut pool = pool(100, &before, &[pay(0, 1, 40, 0), pay(0, 2, 40, 0)]);
    let after = state(&[(0, 100, 0)]);
    pool.tip_changed(&[pay(0, 0, 50, 0)], &after, 0);
    assert_eq!(pool.best(9), [pay(0, 0, 50, 0), pay(0, 1, 40, 0)]);
    assert_eq!(pool.len(), 2);
    // A lower balance removes the last ones.
    pool.tip_changed(&[], &state(&[(0, 60, 0)]), 0);
    assert_eq!(pool.best(9), [pay(0, 0, 50, 0)]);
}

/// A simple implementation of the same rules with one list.
#[derive(Default)]
struct Model {
    /// With time and order of arrival.
    pending: Vec<(Transaction, u64, u64)>,
    arrivals: u64,
}

impl Model {
    fn of(&self, from: AccountId) -> Vec<(Transaction, u64, u64)> {
        let mut own: Vec<_> =
            self.pending.iter().filter(|(t, _, _)| t.transfer.from == from).copied().collect();
        own.sort_by_key(|(t, _, _)| t.transfer.nonce);
        own
    }

    fn cost(own: &[(Transaction, u64, u64)]) -> u128 {
        own.iter().map(|(t, _, _)| u128::from(t.transfer.amount) + u128::from(t.transfer.fee)).sum()
    }

    fn value(own: &[(Transaction, u64, u64)], nonce: u64) -> u64 {
        let row =
            own.iter().enumerate().all(|(at, (t, _, _))| t.transfer.nonce == nonce + at as u64);
        own.iter().map(|(t, _, _)| t.transfer.fee).min().filter(|_| row).unwrap_or(0)
    }

    fn remove(&mut self, id: TxId) {
        self.pending.retain(|(t, _, _)| t.id() != id);
    }

    fn insert(
        &mut self,
        transaction: Transaction,
        state: &LedgerState,
        now: u64,
        capacity: usize,
    ) -> bool {
        let t = transaction.transfer;
        let account = state.get(&t.from).unwrap_or_default();
        let own = self.of(t.from);
        if self.pending.iter().any(|(other, _, _)| *other == transaction)
            || t.nonce < account.nonce
            || t.nonce >= account.nonce + POOL_ACCOUNT_CHAIN
        {
            return false;
        }
        let old = own.iter().find(|(other, _, _)| other.transfer.nonce == t.nonce).copied();
        if old.is_some_and(|(old, _, _)| {
            t.fee * 10 < old.transfer.fee * 11 || t.fee == old.transfer.fee
        }) {
            return false;
        }
        self.arrivals += 1;
        let new = (transaction, now, self.arrivals);
        let mut with: Vec<_> = own
            .into_iter()
            .filter(|(other, _, _)| other.transfer.nonce != t.nonce)
            .chain([new])
            .collect();
        with.sort_by_key(|(t, _, _)| t.transfer.nonce);
        if Self::cost(&with) > u128::from(account.balance) {
            return false;
        }
        if let Some((old, _, _)) = old {
            self.remove(old.id());
        } else if self.pending.len() >= capacity {
            let senders: std::collections::BTreeSet<AccountId> =
                self.pending.iter().map(|(t, _, _)| t.transfer.from).collect();
            let tails = senders.iter().map(|from| {
                let own = self.of(*from);
                let tail = own[own.len() - 1];
                (
                    Self::value(&own, state.get(from).unwrap_or_default().nonce),
                    Reverse(tail.2),
                    tail.0.id(),
                )
            });
            let least = tails.min().unwrap();
            if least.0 >= Self::value(&with, account.nonce) {
                return false;
            }
            self.remove(least.2);
        }
        self.pending.push(new);
        true
    }

    fn best(&self, state: &LedgerState) -> Vec<Transaction> {
        let mut left = self.pending.clone();
        let mut nonces: BTreeMap<AccountId, u64> = BTreeMap::new();
        let mut best = Vec::new();
        loop {
            let nonce = |from: &AccountId| {
                nonces.get(from).copied().unwrap_or(state.get(from).unwrap_or_default().nonce)
            };
            let heads = left.iter().filter(|(t, _, _)| t.transfer.nonce == nonce(&t.transfer.from));
            let Some((t, _, _)) =
                heads.max_by_key(|(t, _, arrival)| (t.transfer.fee, Reverse(*arrival))).copied()
            else {
                return best;
            };
            nonces.insert(t.transfer.from, t.transfer.nonce + 1);
            left.retain(|(other, _, _)| *other != t);
            best.push(t);
        }
    }
}

#[derive(Clone, Debug)]
enum Step {
    Insert {
        from: u8,
        ahead: u64,
        amount: u64,
        fee: u64,
    },
    /// Mines a block with this many transactions.
    Mine(usize),
    /// Removes the last block.
    Undo,
    Expire(u64),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        8 => (0u8..5, 0u64..6, 0u64..60, 0u64..40)
            .prop_map(|(from, ahead, amount, fee)| Step::Insert { from, ahead, amount, fee }),
        1 => (0usize..6).prop_map(Step::Mine),
        1 => Just(Step::Undo),
        1 => (0..HOUR / 4).prop_map(Step::Expire),
    ];
    prop::collection::vec(step, 1..150)
}

fn unsigned(from: u8, nonce: u64, amount: u64, fee: u64) -> Transaction {
    let from = AccountId([from; 32]);
    let transfer = Transfer {
        chain: crate::chain::ChainId(1),
        from,
        to: AccountId([9; 32]),
        amount,
        fee,
        nonce,
    };
    Transaction { transfer, signature: Signature([0; 64]) }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn pool_behaves_like_the_model(steps in steps(), capacity in 3usize..30) {
        let account = Account { balance: 300, nonce: 7 };
        let mut state = LedgerState::from_accounts((0..5).map(|n| (AccountId([n; 32]), account)));
        let mut pool = Mempool::with_capacity(state.clone(), capacity);
        let mut model = Model::default();
        let mut history: Vec<(LedgerState, Vec<Transaction>)> = Vec::new();
        let mut now = 0;
        for step in steps {
            match step {
                Step::Insert { from, ahead, amount, fee } => {
                    let nonce = state.get(&AccountId([from; 32])).unwrap().nonce + ahead - 1;
                    let transaction = unsigned(from, nonce, amount, fee);
                    let admitted = pool.insert(transaction, now);
                    let expected = model.insert(transaction, &state, now, capacity);
                    prop_assert_eq!(admitted.is_ok(), expected, "{:?}", admitted);
                }
                Step::Mine(count) => {
                    let mined = pool.best(count);
                    let mut execution = crate::chain::validate::Execution::new(&state);
                    for transaction in &mined {
                        execution.apply(&transaction.transfer).unwrap();
                    }
                    let next = execution.finish(&AccountId([8; 32]), 1).unwrap();
                    history.push((std::mem::replace(&mut state, next), mined.clone()));
                    pool.tip_changed(&[], &state, now);
                    mined.iter().for_each(|transaction| model.remove(transaction.id()));
                }
                Step::Undo => if let Some((before, returned)) = history.pop() {
                    state = before;
                    pool.tip_changed(&returned, &state, now);
                    // The model adopts the result, and the checks below verify it.
                    model.pending.retain(|(transaction, _, _)| pool.contains(&transaction.id()));
                    for transaction in &returned {
                        if !pool.contains(&transaction.id()) {
                            continue;
                        }
                        let Transfer { from, nonce, .. } = transaction.transfer;
                        let pending = pool.queues[&from].get(nonce).unwrap();
                        model.pending.push((*transaction, pending.added, pending.arrival));
                    }
                },
                Step::Expire(time) => {
                    now += time;
                    pool.expire(now);
                    model.pending.retain(|(_, added, _)| now - added <= HOUR);
                }
            }
            model.arrivals = pool.arrivals;
            prop_assert_eq!(pool.len(), model.pending.len());
            prop_assert!(pool.len() <= capacity);
            for (transaction, _, _) in &model.pending {
                prop_assert_eq!(pool.get(&transaction.id()), Some(transaction));
            }
            let best = pool.best(usize::MAX);
            prop_assert_eq!(&best, &model.best(&state));
            prop_assert_eq!(pool.best_len(usize::MAX), best.len());
            // All of them can be executed in this order, and the balances cover all pending
            // transactions.
            let mut execution = crate::chain::validate::Execution::new(&state);
            for transaction in &best {
                prop_assert_eq!(execution.apply(&transaction.transfer), Ok(()));
            }
            for n in 0..5 {
                let from = AccountId([n; 32]);
                let balance = state.get(&from).unwrap().balance;
                prop_assert!(Model::cost(&model.of(from)) <= u128::from(balance));
                let next = pool.next_nonce(&from);
                for (transaction, _, _) in model.of(from).iter() {
                    prop_assert_ne!(transaction.transfer.nonce, next);
                }
            }
            let mut new = Indexes::default();
            let queues = &pool.queues;
            prop_assert_eq!(pool.indexes.next_to_mine(queues), new.next_to_mine(queues));
            prop_assert_eq!(pool.indexes.next_to_evict(queues), new.next_to_evict(queues));
        }
    }
}
