//! Finds the blocks that may concern an account or a transaction, without reading any.

use super::Ledger;
use crate::chain::block::transaction_root;
use crate::chain::{AccountId, BlockId};

impl Ledger {
    /// Iterates over the height and id of each available block below `below` that may have changed
    /// an account, the highest first. Those are the blocks that have transactions or that the
    /// account has mined, since the last cached state in which the account didn't exist.
    pub fn blocks_concerning(
        &self,
        account: AccountId,
        below: u64,
    ) -> impl Iterator<Item = (u64, BlockId)> + '_ {
        let unused_until = self
            .heights_with_state()
            .filter(|height| self.is_unused_at(*height, &account))
            .max()
            .unwrap_or(0);
        let heights = self.first_kept_block().max(unused_until + 1)..below.min(self.height() + 1);

        let no_transactions = transaction_root(&[]);
        let entries = heights
            .rev()
            .filter_map(|height| self.main.at(height))
            .map(|index| self.tree.get(index))
            .filter(|entry| entry.has_body());
        let concerning = entries.filter(move |entry| {
            entry.header.tx_root != no_transactions || entry.header.miner == account
        });
        concerning.map(|entry| (entry.header.height, entry.id))
    }

    /// Iterates over the height and id of each available main-chain block below `below` that has
    /// transactions, the highest first.
    pub fn blocks_with_transactions(
        &self,
        below: u64,
    ) -> impl Iterator<Item = (u64, BlockId)> + '_ {
        let no_transactions = transaction_root(&[]);
        (self.first_kept_block()..below.min(self.height() + 1))
            .rev()
            .filter_map(|height| self.main.at(height))
            .map(|index| self.tree.get(index))
            .filter(move |entry| entry.has_body() && entry.header.tx_root != no_transactions)
            .map(|entry| (entry.header.height, entry.id))
    }

    /// Returns whether the state at a height of the main chain is kept, and the account doesn't
    /// exist in it.
    fn is_unused_at(&self, height: u64, account: &AccountId) -> bool {
        let state = self.main.at(height).and_then(|index| self.states.get(index));
        state.is_some_and(|state| state.get(account).is_none())
    }
}
