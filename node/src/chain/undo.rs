//! Computes the state before a block from the state after it.
//!
//! A transfer can be reversed from its own fields, so this needs no undo data as in Bitcoin Core.
//! Only one thing is lost: an account that ends up empty may have been created by the block, or
//! have existed without coins. The parent's state root tells which.

use super::{Account, AccountId, Block, ChainSpec, Hash256, LedgerState};
use std::collections::BTreeMap;

/// The maximum number of guesses, when undoing a block, at which empty account already existed
/// before that block. Such accounts are rare, and each guess takes as long as executing the block.
const GUESSES: usize = 16;

/// Computes the state before a block from the state after it. Returns `None` if the result doesn't
/// have the root hash `root`: either the block doesn't belong to `after`, or it paid several
/// accounts that already existed without coins.
pub(super) fn state_before(
    spec: &ChainSpec,
    block: &Block,
    after: &LedgerState,
    root: Hash256,
) -> Option<LedgerState> {
    let accounts = accounts_before(spec, block, after)?;
    let empty: Vec<_> =
        accounts.iter().copied().filter(|(_, account)| *account == Account::default()).collect();
    let without_empty = after.with(&accounts).without(&empty);
    if without_empty.root() == root {
        return Some(without_empty);
    }
    empty
        .iter()
        .take(GUESSES)
        .map(|account| without_empty.with(&[*account]))
        .find(|state| state.root() == root)
}

/// Returns the accounts that a block changes, as they were before it, sorted by id.
fn accounts_before(
    spec: &ChainSpec,
    block: &Block,
    after: &LedgerState,
) -> Option<Vec<(AccountId, Account)>> {
    let mut changed = BTreeMap::new();
    let transfers = block.transactions.iter().map(|transaction| transaction.transfer);

    let reward = spec.stream(block.header.stream)?.reward;
    let income =
        transfers.clone().try_fold(reward, |sum, transfer| sum.checked_add(transfer.fee))?;
    let miner = account_to_change(&mut changed, after, block.header.miner)?;
    miner.balance = miner.balance.checked_sub(income)?;

    for transfer in transfers.rev() {
        let payee = account_to_change(&mut changed, after, transfer.to)?;
        payee.balance = payee.balance.checked_sub(transfer.amount)?;

        let payer = account_to_change(&mut changed, after, transfer.from)?;
        payer.balance = payer.balance.checked_add(transfer.cost()?)?;
        payer.nonce = transfer.nonce;
    }
    Some(changed.into_iter().collect())
}

/// Copies an account from the state at its first change. `None` if the state lacks it.
fn account_to_change<'a>(
    changed: &'a mut BTreeMap<AccountId, Account>,
    state: &LedgerState,
    id: AccountId,
) -> Option<&'a mut Account> {
    Some(changed.entry(id).or_insert(state.get(&id)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{Transaction, Transfer};
    use crate::testing::chain::{Builder, easy_spec, keys, pay};

    fn pay_to(to: u8, nonce: u64, amount: u64) -> Transaction {
        Transfer { to: AccountId([to; 32]), ..pay(0, nonce, amount, 1).transfer }.sign(&keys(0))
    }

    /// Mines a block, and returns whether it can be undone.
    fn can_undo(builder: &mut Builder, transactions: Vec<Transaction>) -> bool {
        let before = builder.state.clone();
        let block = builder.mine(transactions, 1);
        state_before(&builder.spec, &block, &builder.state, before.root())
            .is_some_and(|state| state.iter().eq(before.iter()))
    }

    #[test]
    fn block_that_creates_accounts_is_undone() {
        let mut builder = Builder::new(easy_spec());
        assert!(can_undo(&mut builder, Vec::new()), "it creates the miner's");
        // Enough to split buckets, which have to be joined again.
        assert!(can_undo(
            &mut builder,
            (0..250).map(|nonce| pay_to(nonce as u8 + 2, nonce, 5)).collect()
        ));

        let to_itself =
            Transfer { to: keys(1).account_id(), ..pay(1, 0, 7, 2).transfer }.sign(&keys(1));
        assert!(can_undo(
            &mut builder,
            vec![to_itself, pay(1, 1, 900, 3), pay(2, 0, 1_000_500, 0)]
        ));
    }

    #[test]
    fn one_account_without_coins_is_told_from_a_new_one() {
        let mut builder = Builder::new(easy_spec());
        assert!(can_undo(&mut builder, vec![pay_to(2, 0, 0), pay_to(3, 1, 0), pay_to(4, 2, 0)]));
        assert!(can_undo(&mut builder, vec![pay_to(2, 3, 5), pay_to(9, 4, 5)]));
        assert!(
            !can_undo(&mut builder, vec![pay_to(3, 5, 5), pay_to(4, 6, 5)]),
            "no wrong state is returned"
        );
    }
}
