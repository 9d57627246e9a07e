//! The state: all accounts, in a persistent Merkle tree.
//!
//! Branches have 16 children, one for each digit of an account's key. The key is a hash of the
//! account id, so that users cannot choose ids that make the tree deep. A subtree with at most
//! [`BUCKET_ACCOUNTS`](super::limits::BUCKET_ACCOUNTS) accounts is a bucket, so the shape and the
//! root hash depend only on the set of accounts. Versions share unchanged subtrees (path copying:
//! Driscoll et al., "Making data structures persistent", 1989).

mod node;
mod partial;

use super::{AccountId, Hash256};
use crate::small_map::SmallMap;
use node::{Keyed, MerkleNode};
pub(crate) use partial::StatePart;
#[doc(hidden)]
pub use partial::{PartialState, Prefix};
use std::fmt;

/// The state of an account: its balance and nonce.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    serde::Serialize,
    serde::Deserialize,
    bincode::Encode,
    bincode::Decode,
)]
pub struct Account {
    /// Balance in the smallest unit.
    pub balance: u64,
    /// The number of transfers that the account has made, which is the nonce of its next one.
    pub nonce: u64,
}

/// All accounts after a block. Cloning is cheap.
#[derive(Clone)]
pub struct LedgerState {
    root: MerkleNode,
}

impl LedgerState {
    /// Builds a state from accounts in any order. If an id occurs twice, the last entry counts.
    pub fn from_accounts(accounts: impl IntoIterator<Item = (AccountId, Account)>) -> Self {
        let accounts: SmallMap<AccountId, Account> = accounts.into_iter().collect();
        Self { root: node::build(0, &keyed(&Vec::from_iter(accounts))) }
    }

    /// The account, or `None` if it never had a transaction.
    pub fn get(&self, id: &AccountId) -> Option<Account> {
        self.root.get(&node::key(id), id)
    }

    /// Number of accounts.
    fn len(&self) -> usize {
        self.root.len()
    }

    /// The number of transfers that all accounts have made. Takes constant time.
    pub fn transfers(&self) -> u64 {
        self.root.transfers()
    }

    /// The root hash. Equal for equal sets of accounts. Takes constant time.
    pub fn root(&self) -> Hash256 {
        Hash256(*self.root.hash())
    }

    /// The state with changed accounts. `changes` is sorted by id and has no id twice.
    pub fn with(&self, changes: &[(AccountId, Account)]) -> Self {
        Self { root: self.root.with(0, &keyed(changes)) }
    }

    /// The state without these accounts, as if they had never had a transaction.
    pub(super) fn without(&self, removed: &[(AccountId, Account)]) -> Self {
        Self { root: self.root.without(0, &keyed(removed)).unwrap_or_else(|| node::build(0, &[])) }
    }

    /// All accounts, sorted by id. Expensive, since the tree is not in this order.
    pub fn iter(&self) -> impl Iterator<Item = (AccountId, Account)> + use<> {
        self.root.accounts().into_iter()
    }

    /// The differences to an older state, sorted by id; `None` stands for a removed account. Skips
    /// shared subtrees.
    pub fn changes_since(&self, old: &LedgerState) -> Vec<(AccountId, Option<Account>)> {
        let mut changes = Vec::new();
        node::diff(&self.root, &old.root, &mut changes);
        changes.sort_unstable_by_key(|(id, _)| *id);
        changes
    }
}

/// Pairs each account with its key in the state tree, and sorts them by key.
fn keyed(accounts: &[(AccountId, Account)]) -> Vec<Keyed> {
    let mut keyed: Vec<_> =
        accounts.iter().map(|(id, account)| (node::key(id), *id, *account)).collect();
    keyed.sort_unstable_by_key(|(key, _, _)| *key);
    keyed
}

impl fmt::Debug for LedgerState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "State({} accounts, root {})", self.len(), self.root().short())
    }
}

#[cfg(test)]
mod tests;
