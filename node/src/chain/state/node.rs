//! Nodes of the state tree, and the input of SHA-256 for each kind:
//!
//! - A **bucket**: `rumormill/bucket/1`, the number of accounts u32, then for each account in
//!   order: id, balance u64, nonce u64.
//! - A **branch**: `rumormill/branch/1`, and the hashes of the 16 children, with zeros for missing
//!   ones.

use crate::chain::limits::BUCKET_ACCOUNTS;
use crate::chain::{Account, AccountId};
use sha2::{Digest, Sha256};
use std::sync::Arc;

const KEY_TAG: &[u8; 23] = b"rumormill/account-key/1";
const BUCKET_TAG: &[u8] = b"rumormill/bucket/1";
const BRANCH_TAG: &[u8] = b"rumormill/branch/1";

/// The number of children of a branch in the state tree, one for each hexadecimal digit.
pub(super) const FANOUT: usize = 16;
/// The number of hexadecimal digits in an account's key, and so the maximum depth of the state
/// tree.
pub(super) const DIGITS: usize = 64;

/// Position of an account in the tree: a hash of its id.
pub(super) type Key = [u8; 32];
/// An account with its key.
pub(super) type Keyed = (Key, AccountId, Account);

/// A node of the state's Merkle tree, with its subtree. Clones share memory.
#[derive(Clone)]
pub(super) enum MerkleNode {
    /// A leaf that holds at most [`BUCKET_ACCOUNTS`] accounts.
    Bucket(Arc<Bucket>),
    /// An inner node with up to 16 children, for a subtree with too many accounts for a bucket.
    Branch(Arc<Branch>),
}

pub(super) struct Bucket {
    hash: [u8; 32],
    /// The number of transfers that the bucket's accounts have made: the sum of their nonces.
    transfers: u64,
    /// The bucket's accounts, sorted by id.
    pub(super) accounts: Box<[(AccountId, Account)]>,
}

pub(super) struct Branch {
    hash: [u8; 32],
    count: usize,
    /// The number of transfers that the subtree's accounts have made: the sum of their nonces.
    transfers: u64,
    pub(super) children: [Option<MerkleNode>; FANOUT],
}

/// Computes the key of an account: one block of SHA-256.
pub(super) fn key(id: &AccountId) -> Key {
    Sha256::new().chain_update(KEY_TAG).chain_update(id.0).finalize().into()
}

fn digit(key: &Key, depth: usize) -> usize {
    let byte = key[depth / 2];
    usize::from(if depth.is_multiple_of(2) { byte >> 4 } else { byte & 15 })
}

fn sort_by_id(accounts: &mut [(AccountId, Account)]) {
    accounts.sort_unstable_by_key(|(id, _)| *id);
}

/// Builds a subtree. The accounts are sorted by key, and their first `depth` digits are equal.
pub(super) fn build(depth: usize, accounts: &[Keyed]) -> MerkleNode {
    if accounts.len() <= BUCKET_ACCOUNTS || depth == DIGITS {
        let mut accounts: Vec<_> =
            accounts.iter().map(|(_, id, account)| (*id, *account)).collect();
        sort_by_id(&mut accounts);
        return bucket(accounts);
    }
    let mut children: [Option<MerkleNode>; FANOUT] = Default::default();
    for part in accounts.chunk_by(|a, b| digit(&a.0, depth) == digit(&b.0, depth)) {
        children[digit(&part[0].0, depth)] = Some(build(depth + 1, part));
    }
    branch(children)
}

/// Builds a bucket. The accounts are sorted by id.
fn bucket(accounts: Vec<(AccountId, Account)>) -> MerkleNode {
    let mut hasher = Sha256::new();
    hasher.update(BUCKET_TAG);
    hasher.update((accounts.len() as u32).to_le_bytes());
    for (id, account) in &accounts {
        let mut bytes = [0; 48];
        bytes[..32].copy_from_slice(&id.0);
        bytes[32..40].copy_from_slice(&account.balance.to_le_bytes());
        bytes[40..].copy_from_slice(&account.nonce.to_le_bytes());
        hasher.update(bytes);
    }
    let transfers = accounts.iter().map(|(_, account)| account.nonce).fold(0, u64::saturating_add);
    MerkleNode::Bucket(Arc::new(Bucket {
        hash: hasher.finalize().into(),
        transfers,
        accounts: accounts.into(),
    }))
}

/// Hashes a branch from the hashes of its children; zeros for missing ones.
pub(super) fn branch_hash<'a>(children: impl Iterator<Item = &'a [u8; 32]>) -> [u8; 32] {
    let mut bytes = [0; FANOUT * 32];
    for (place, hash) in bytes.as_chunks_mut().0.iter_mut().zip(children) {
        *place = *hash;
    }
    Sha256::new().chain_update(BRANCH_TAG).chain_update(bytes).finalize().into()
}

pub(super) fn branch(children: [Option<MerkleNode>; FANOUT]) -> MerkleNode {
    let hash =
        branch_hash(children.iter().map(|child| child.as_ref().map_or(&[0; 32], MerkleNode::hash)));
    let count = children.iter().flatten().map(MerkleNode::len).sum();
    let transfers =
        children.iter().flatten().map(MerkleNode::transfers).fold(0, u64::saturating_add);
    MerkleNode::Branch(Arc::new(Branch { hash, count, transfers, children }))
}

impl MerkleNode {
    pub(super) fn hash(&self) -> &[u8; 32] {
        match self {
            Self::Bucket(bucket) => &bucket.hash,
            Self::Branch(branch) => &branch.hash,
        }
    }

    pub(super) fn len(&self) -> usize {
        match self {
            Self::Bucket(bucket) => bucket.accounts.len(),
            Self::Branch(branch) => branch.count,
        }
    }

    /// Returns the number of transfers that the subtree's accounts have made: the sum of their
    /// nonces.
    pub(super) fn transfers(&self) -> u64 {
        match self {
            Self::Bucket(bucket) => bucket.transfers,
            Self::Branch(branch) => branch.transfers,
        }
    }

    /// The subtree without these accounts, which are sorted by key; `None` if none is left.
    pub(super) fn without(&self, depth: usize, removed: &[Keyed]) -> Option<Self> {
        let left = match self {
            Self::Bucket(old) => {
                let is_removed = |id: &AccountId| removed.iter().any(|(_, other, _)| other == id);
                old.accounts.iter().copied().filter(|(id, _)| !is_removed(id)).collect()
            }
            Self::Branch(old) => {
                let mut children = old.children.clone();
                for part in removed.chunk_by(|a, b| digit(&a.0, depth) == digit(&b.0, depth)) {
                    let child = &mut children[digit(&part[0].0, depth)];
                    *child = child.as_ref().and_then(|child| child.without(depth + 1, part));
                }

                let node = branch(children);
                if node.len() > BUCKET_ACCOUNTS {
                    return Some(node);
                }
                // The branch has become small enough to be a bucket.
                node.accounts()
            }
        };
        (!left.is_empty()).then(|| bucket(left))
    }

    /// Whether both subtrees contain the same accounts.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.hash() == other.hash()
    }

    /// The subtree of the accounts whose keys start with the first `digits` of `key`; `None` if it
    /// does not exist.
    pub(super) fn subtree(&self, key: &Key, digits: usize) -> Option<&Self> {
        let mut node = self;
        for depth in 0..digits.min(DIGITS) {
            match node {
                Self::Bucket(_) => return None,
                Self::Branch(branch) => node = branch.children[digit(key, depth)].as_ref()?,
            }
        }
        Some(node)
    }

    pub(super) fn get(&self, key: &Key, id: &AccountId) -> Option<Account> {
        let mut node = self;
        for depth in 0..=DIGITS {
            match node {
                Self::Bucket(bucket) => return find(&bucket.accounts, id),
                Self::Branch(branch) => node = branch.children[digit(key, depth)].as_ref()?,
            }
        }
        None
    }

    /// Returns all accounts, sorted by id.
    pub(super) fn accounts(&self) -> Vec<(AccountId, Account)> {
        let mut accounts = Vec::with_capacity(self.len());
        self.collect(&mut accounts);
        sort_by_id(&mut accounts);
        accounts
    }

    /// Appends all accounts, not sorted.
    fn collect(&self, accounts: &mut Vec<(AccountId, Account)>) {
        match self {
            Self::Bucket(bucket) => accounts.extend_from_slice(&bucket.accounts),
            Self::Branch(branch) => {
                for child in branch.children.iter().flatten() {
                    child.collect(accounts);
                }
            }
        }
    }

    /// The subtree with changed accounts. `changes` is sorted by key and has no key twice.
    pub(super) fn with(&self, depth: usize, changes: &[Keyed]) -> Self {
        match self {
            _ if changes.is_empty() => self.clone(),
            Self::Bucket(bucket) => bucket.with(depth, changes).unwrap_or_else(|| self.clone()),
            Self::Branch(old) => {
                let mut children = old.children.clone();
                let mut changed = false;
                for part in changes.chunk_by(|a, b| digit(&a.0, depth) == digit(&b.0, depth)) {
                    let child = &mut children[digit(&part[0].0, depth)];
                    let new = match child {
                        Some(old) => old.with(depth + 1, part),
                        None => build(depth + 1, part),
                    };
                    changed |= !child.as_ref().is_some_and(|old| old.is_same(&new));
                    *child = Some(new);
                }
                if changed { branch(children) } else { self.clone() }
            }
        }
    }
}

/// Finds an account in a list that is sorted by id.
fn find(accounts: &[(AccountId, Account)], id: &AccountId) -> Option<Account> {
    accounts.binary_search_by_key(id, |(id, _)| *id).ok().map(|at| accounts[at].1)
}

impl Bucket {
    /// Returns the subtree that results from applying `changes` to the bucket, or `None` if nothing
    /// changes.
    fn with(&self, depth: usize, changes: &[Keyed]) -> Option<MerkleNode> {
        let mut accounts = self.accounts.to_vec();
        for (_, id, account) in changes {
            match self.accounts.binary_search_by_key(id, |(id, _)| *id) {
                Ok(at) => accounts[at].1 = *account,
                Err(_) => accounts.push((*id, *account)),
            }
        }
        if *accounts == *self.accounts {
            return None;
        }
        if accounts.len() <= BUCKET_ACCOUNTS || depth == DIGITS {
            sort_by_id(&mut accounts);
            return Some(bucket(accounts));
        }
        Some(build(depth, &super::keyed(&accounts)))
    }
}

/// Appends the differences between two subtrees; `None` stands for a removed account. Skips shared
/// subtrees.
pub(super) fn diff(
    new: &MerkleNode,
    old: &MerkleNode,
    changes: &mut Vec<(AccountId, Option<Account>)>,
) {
    if new.is_same(old) {
        return;
    }
    match (new, old) {
        (MerkleNode::Branch(new), MerkleNode::Branch(old)) => {
            for pair in new.children.iter().zip(&old.children) {
                match pair {
                    (Some(new), Some(old)) => diff(new, old, changes),
                    (new, old) => {
                        let accounts = |node: &Option<MerkleNode>| {
                            node.as_ref().map(MerkleNode::accounts).unwrap_or_default()
                        };
                        compare(&accounts(new), &accounts(old), changes);
                    }
                }
            }
        }
        (MerkleNode::Bucket(new), MerkleNode::Bucket(old)) => {
            compare(&new.accounts, &old.accounts, changes)
        }
        _ => compare(&new.accounts(), &old.accounts(), changes),
    }
}

/// Appends the differences between two lists that are sorted by id.
fn compare(
    new: &[(AccountId, Account)],
    old: &[(AccountId, Account)],
    changes: &mut Vec<(AccountId, Option<Account>)>,
) {
    let mut old = old.iter().peekable();
    for (id, account) in new {
        while let Some((removed, _)) = old.next_if(|(other, _)| other < id) {
            changes.push((*removed, None));
        }
        let before = old.next_if(|(other, _)| other == id);
        if before.is_none_or(|(_, before)| before != account) {
            changes.push((*id, Some(*account)));
        }
    }
    changes.extend(old.map(|(removed, _)| (*removed, None)));
}
