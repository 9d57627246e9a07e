//! Transfers a state in parts. Each part is verified against the hash of its subtree, which the
//! parts above it contain.

use super::node::{self, MerkleNode};
use super::{Account, LedgerState, keyed};
use crate::chain::limits::PART_ACCOUNTS;
use crate::chain::{AccountId, Hash256};
use std::collections::BTreeMap;

/// Identifies a subtree of the state: the accounts whose keys start with these digits.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, bincode::Encode, bincode::Decode,
)]
pub struct Prefix {
    /// The length of the prefix in hexadecimal digits.
    pub digits: u8,
    /// The prefix's digits, padded with zeros to a full key.
    pub key: Hash256,
}

impl Prefix {
    /// Returns this prefix extended by one digit.
    fn child(&self, digit: u8) -> Self {
        let mut key = self.key;
        key.0[usize::from(self.digits) / 2] |=
            if self.digits.is_multiple_of(2) { digit << 4 } else { digit };
        Self { digits: self.digits + 1, key }
    }
}

/// A subtree of the state, as it is sent to a peer that downloads a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StatePart {
    /// All accounts of a small subtree: at most [`PART_ACCOUNTS`].
    Accounts(Vec<(AccountId, Account)>),
    /// The hashes of a large subtree's 16 children, with zeros for those without accounts.
    Children(Vec<Hash256>),
}

impl LedgerState {
    /// Returns the subtree with this prefix as a part to send to a peer, or `None` if no account
    /// has the prefix.
    pub(crate) fn part(&self, prefix: &Prefix) -> Option<StatePart> {
        let subtree = self.root.subtree(&prefix.key.0, usize::from(prefix.digits))?;
        Some(match subtree {
            MerkleNode::Branch(branch) if subtree.len() > PART_ACCOUNTS => {
                let hash = |child: &Option<MerkleNode>| {
                    Hash256(child.as_ref().map_or([0; 32], |child| *child.hash()))
                };
                StatePart::Children(branch.children.iter().map(hash).collect())
            }
            _ => StatePart::Accounts(subtree.accounts()),
        })
    }
}

/// A state that is being downloaded, and of which some parts are still missing.
pub struct PartialState {
    /// The hashes of missing subtrees.
    missing: BTreeMap<Prefix, Hash256>,
    subtrees: BTreeMap<Prefix, MerkleNode>,
    /// Prefixes of the subtrees of which only the children's hashes are known, parents first.
    branches: Vec<Prefix>,
}

impl PartialState {
    /// Starts the download of a state of which only the root hash is known.
    pub fn new(root: Hash256) -> Self {
        let missing = BTreeMap::from([(Prefix::default(), root)]);
        Self { missing, subtrees: BTreeMap::new(), branches: Vec::new() }
    }

    /// Prefixes of the subtrees to download next.
    pub(crate) fn missing(&self) -> impl Iterator<Item = &Prefix> {
        self.missing.keys()
    }

    pub(crate) fn is_missing(&self, prefix: &Prefix) -> bool {
        self.missing.contains_key(prefix)
    }

    /// Returns how much of the state has been downloaded, in millionths. Accounts are spread evenly
    /// over the prefixes.
    pub(crate) fn millionths(&self) -> u32 {
        let share = |prefix: &Prefix| 1_000_000u64 >> (4 * u32::from(prefix.digits)).min(63);
        1_000_000u32.saturating_sub(self.missing.keys().map(share).sum::<u64>() as u32)
    }

    /// Adds a downloaded part. Returns false if its hash is wrong. Ignores parts that are not
    /// missing.
    pub(crate) fn add(&mut self, prefix: &Prefix, part: &StatePart) -> bool {
        let Some(expected) = self.missing.get(prefix) else { return true };
        match part {
            StatePart::Accounts(accounts) => {
                let subtree = node::build(usize::from(prefix.digits), &keyed(accounts));
                if *subtree.hash() != expected.0 {
                    return false;
                }
                self.subtrees.insert(*prefix, subtree);
            }
            StatePart::Children(hashes) => {
                let is_complete =
                    hashes.len() == node::FANOUT && usize::from(prefix.digits) < node::DIGITS;
                if !is_complete
                    || node::branch_hash(hashes.iter().map(|hash| &hash.0)) != expected.0
                {
                    return false;
                }
                self.branches.push(*prefix);
                let children = (0..).zip(hashes).filter(|(_, hash)| **hash != Hash256::default());
                self.missing.extend(children.map(|(digit, hash)| (prefix.child(digit), *hash)));
            }
        }
        self.missing.remove(prefix);
        true
    }

    /// Assembles the downloaded state, or returns `None` if parts are still missing.
    pub(crate) fn finish(mut self) -> Option<LedgerState> {
        if !self.missing.is_empty() {
            return None;
        }
        while let Some(prefix) = self.branches.pop() {
            let children =
                std::array::from_fn(|digit| self.subtrees.remove(&prefix.child(digit as u8)));
            self.subtrees.insert(prefix, node::branch(children));
        }
        self.subtrees.remove(&Prefix::default()).map(|root| LedgerState { root })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::chain::keys;

    fn state(accounts: u64) -> LedgerState {
        LedgerState::from_accounts((0..accounts).map(|number| {
            let mut id = [0; 32];
            id[..8].copy_from_slice(&number.to_le_bytes());
            (AccountId(id), Account { balance: number * 7, nonce: number % 3 })
        }))
    }

    fn copy(state: &LedgerState) -> (LedgerState, usize) {
        let mut partial = PartialState::new(state.root());
        let mut parts = 0;
        loop {
            let next = partial.missing().next().copied();
            let Some(prefix) = next else { break };
            assert!(partial.millionths() < 1_000_000);
            assert!(partial.add(&prefix, &state.part(&prefix).unwrap()));
            parts += 1;
        }
        assert_eq!(partial.millionths(), 1_000_000);
        (partial.finish().unwrap(), parts)
    }

    #[test]
    fn all_parts_together_are_the_state() {
        for (accounts, parts) in [(0, 1), (1, 1), (17, 1), (1_000, 1), (1_001, 17), (20_000, 273)] {
            let original = state(accounts);
            let (copied, count) = copy(&original);
            assert_eq!((copied.root(), count), (original.root(), parts), "{accounts} accounts");
            assert!(copied.iter().eq(original.iter()));
            // The copy can be changed like the original.
            let change = [(keys(1).account_id(), Account { balance: 5, nonce: 0 })];
            assert_eq!(copied.with(&change).root(), original.with(&change).root());
        }
    }

    #[test]
    fn wrong_parts_are_rejected() {
        let (original, root) = (state(5_000), Prefix::default());
        let mut partial = PartialState::new(original.root());
        let Some(StatePart::Children(mut hashes)) = original.part(&root) else {
            panic!("a state of one part")
        };
        assert!(!partial.add(&root, &StatePart::Accounts(Vec::new())));
        assert!(!partial.add(&root, &StatePart::Children(Vec::new())));
        hashes.swap(0, 1);
        assert!(!partial.add(&root, &StatePart::Children(hashes.clone())));
        hashes.swap(0, 1);
        let too_many = hashes.iter().copied().chain([Hash256([1; 32])]).collect();
        assert!(!partial.add(&root, &StatePart::Children(too_many)));
        assert!(partial.add(&root, &StatePart::Children(hashes)));

        let first = *partial.missing().next().unwrap();
        let Some(StatePart::Accounts(mut accounts)) = original.part(&first) else {
            panic!("too many accounts for one part")
        };
        accounts[3].1.balance += 1;
        assert!(!partial.add(&first, &StatePart::Accounts(accounts.clone())));
        accounts[3].1.balance -= 1;
        assert!(!partial.add(&first, &StatePart::Accounts(accounts[1..].to_vec())));
        assert!(partial.add(&first, &StatePart::Accounts(accounts)));
        // It is known by now, so another copy changes nothing.
        assert!(partial.add(&first, &StatePart::Accounts(Vec::new())));
        assert!(partial.finish().is_none());
    }

    #[test]
    fn unknown_prefixes_have_no_part() {
        let small = state(3);
        assert!(small.part(&Prefix::default()).is_some());
        for digits in [1, 64, 255] {
            assert_eq!(small.part(&Prefix { digits, key: Hash256([7; 32]) }), None);
        }
        let large = state(20_000);
        assert_eq!(large.part(&Prefix { digits: 64, key: Hash256([7; 32]) }), None);
    }
}
