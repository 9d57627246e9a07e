use super::*;
use proptest::prelude::*;
use std::collections::BTreeMap;

type Accounts = BTreeMap<AccountId, Account>;

fn id(n: u32) -> AccountId {
    let mut bytes = [0; 32];
    bytes[28..].copy_from_slice(&n.to_be_bytes());
    AccountId(bytes)
}

fn accounts(range: std::ops::Range<u32>) -> Accounts {
    range.map(|n| (id(n), Account { balance: u64::from(n) + 1, nonce: 0 })).collect()
}

fn state(accounts: &Accounts) -> LedgerState {
    LedgerState::from_accounts(accounts.iter().map(|(id, account)| (*id, *account)))
}

fn apply(accounts: &mut Accounts, changes: &[(AccountId, Option<Account>)]) {
    for (id, account) in changes {
        match account {
            Some(account) => accounts.insert(*id, *account),
            None => accounts.remove(id),
        };
    }
}

fn some_accounts() -> impl Strategy<Value = Accounts> {
    prop::collection::btree_map(0u32..600, (0u64..3, 0u64..2), 0..400).prop_map(|map| {
        map.into_iter().map(|(n, (balance, nonce))| (id(n), Account { balance, nonce })).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn root_does_not_depend_on_the_order_of_changes(
        steps in prop::collection::vec(some_accounts(), 0..5),
    ) {
        let mut all = Accounts::new();
        let mut version = LedgerState::from_accounts([]);
        for step in &steps {
            let changes: Vec<_> = step.iter().map(|(id, account)| (*id, *account)).collect();
            version = version.with(&changes);
            all.extend(step);
            prop_assert_eq!(version.root(), state(&all).root());
            prop_assert_eq!(version.len(), all.len());
        }
        prop_assert!(version.iter().eq(all.iter().map(|(id, account)| (*id, *account))));
        for n in 0..600 {
            prop_assert_eq!(version.get(&id(n)), all.get(&id(n)).copied());
        }
    }

    #[test]
    fn changes_since_contains_all_differences(a in some_accounts(), b in some_accounts()) {
        let changes = state(&b).changes_since(&state(&a));
        prop_assert!(changes.is_sorted_by(|x, y| x.0 < y.0));
        let mut updated = a.clone();
        apply(&mut updated, &changes);
        prop_assert_eq!(&updated, &b);
        prop_assert!(changes.iter().all(|(id, account)| a.get(id).copied() != *account));
    }

    #[test]
    fn roots_are_equal_only_for_equal_accounts(a in some_accounts(), b in some_accounts()) {
        prop_assert_eq!(a == b, state(&a).root() == state(&b).root());
    }
}

#[test]
fn accounts_missing_in_the_new_state_are_removed() {
    let old = state(&accounts(0..40));
    let new = old.with(&accounts(30..50).into_iter().collect::<Vec<_>>());
    assert_eq!(new.changes_since(&old).len(), 10);
    let back = old.changes_since(&new);
    assert_eq!(back, (40..50).map(|n| (id(n), None)).collect::<Vec<_>>());
    assert_eq!(LedgerState::from_accounts([]).changes_since(&new).len(), 50);
}

#[test]
fn versions_share_unchanged_subtrees() {
    let old = state(&accounts(0..20_000));
    let same = old.with(&accounts(0..500).into_iter().collect::<Vec<_>>());
    assert!(matches!(
        (&old.root, &same.root),
        (MerkleNode::Branch(a), MerkleNode::Branch(b)) if std::sync::Arc::ptr_eq(a, b)
    ));
    let new = old.with(&[(id(7), Account::default())]);
    assert_eq!(new.changes_since(&old), [(id(7), Some(Account::default()))]);
    let (MerkleNode::Branch(a), MerkleNode::Branch(b)) = (&old.root, &new.root) else {
        panic!("20,000 accounts take a branch")
    };
    let shared = a
        .children
        .iter()
        .zip(&b.children)
        .filter(|(a, b)| a.as_ref().unwrap().is_same(b.as_ref().unwrap()))
        .count();
    assert_eq!(shared, 15);
}

#[test]
fn bucket_with_more_than_16_accounts_is_split() {
    assert!(matches!(state(&accounts(0..16)).root, MerkleNode::Bucket(_)));
    assert!(matches!(state(&accounts(0..17)).root, MerkleNode::Branch(_)));
    assert_eq!(LedgerState::from_accounts([]).len(), 0);
}

#[test]
fn last_entry_of_an_account_counts() {
    let twice = LedgerState::from_accounts([
        (id(1), Account { balance: 1, nonce: 0 }),
        (id(1), Account { balance: 2, nonce: 0 }),
    ]);
    assert_eq!(twice.get(&id(1)), Some(Account { balance: 2, nonce: 0 }));
    assert_eq!(twice.len(), 1);
}

#[test]
fn many_versions_can_be_dropped() {
    let mut versions = vec![LedgerState::from_accounts([])];
    for n in 0..3_000 {
        let next = versions[versions.len() - 1].with(&[(id(n), Account { balance: 1, nonce: 0 })]);
        versions.push(next);
    }
    versions.truncate(1);
    assert!(versions[0].len() == 0);
}
