//! Memoization: values that a thread computes once, however often its nodes need them.
//!
//! Each thread caches the last transactions that entered a mempool, the ids of the last headers,
//! and the last Merkle root. In a simulation, the thousands of nodes that get the same transaction
//! then share its memory, and only the first node that gets a transaction or a block hashes it. A
//! single node finds the ids of copies there, and the id of a block on its way from the connection
//! to the store. A value is found only by its whole input, so what is cached has no effect on any
//! result.

use super::{BlockId, Hash256, Header, Transaction, TxId};
use std::cell::RefCell;
use std::sync::Arc;

/// The number of slots in a thread's cache of transactions, which takes up to 1 MB. A transaction
/// replaces the one in its slot.
const SLOTS: usize = 4_096;
/// The number of slots in a thread's cache of header ids. Only a few blocks spread at a time.
const HEADER_SLOTS: usize = 32;

/// A transaction with its id.
pub(super) struct CachedTransaction {
    pub(super) id: TxId,
    pub(super) transaction: Transaction,
}

thread_local! {
    /// The thread's cache of recently shared transactions. It stays empty until the first one is
    /// shared.
    static RECENT: RefCell<Vec<Option<Arc<CachedTransaction>>>> =
        const { RefCell::new(Vec::new()) };
    static HEADERS: RefCell<[Option<(Header, BlockId)>; HEADER_SLOTS]> =
        const { RefCell::new([None; HEADER_SLOTS]) };
    static LAST_ROOT: RefCell<Option<(Vec<TxId>, Hash256)>> = const { RefCell::new(None) };
}

fn slot(transaction: &Transaction) -> usize {
    let [low, high, ..] = transaction.signature.0;
    usize::from(u16::from_le_bytes([low, high])) % SLOTS
}

/// Returns a transaction's id from the thread's cache of recent transactions, or `None` on a miss.
pub(super) fn known_id(transaction: &Transaction) -> Option<TxId> {
    RECENT.with_borrow(|recent| {
        let known = recent.get(slot(transaction))?.as_ref()?;
        (known.transaction == *transaction).then_some(known.id)
    })
}

/// Returns the thread's shared copy of a transaction, adding it to the cache on a miss.
pub(super) fn share(id: TxId, transaction: Transaction) -> Arc<CachedTransaction> {
    RECENT.with_borrow_mut(|recent| {
        recent.resize(SLOTS, None);
        match &mut recent[slot(&transaction)] {
            Some(known) if known.id == id => Arc::clone(known),
            slot => Arc::clone(slot.insert(Arc::new(CachedTransaction { id, transaction }))),
        }
    })
}

/// Returns a header's id from the thread's cache, and calls `compute` on a miss.
pub(super) fn header_id(header: &Header, compute: impl FnOnce() -> BlockId) -> BlockId {
    let slot = (header.time.wrapping_add(header.height) % HEADER_SLOTS as u64) as usize;
    HEADERS.with_borrow_mut(|headers| match &mut headers[slot] {
        Some((known, id)) if known == header => *id,
        slot => slot.insert((*header, compute())).1,
    })
}

/// Returns the Merkle root of these transaction ids from the thread's cache, and calls `compute` on
/// a miss.
pub(super) fn transaction_root(ids: &[TxId], compute: impl FnOnce() -> Hash256) -> Hash256 {
    LAST_ROOT.with_borrow_mut(|last| match last {
        Some((known, root)) if known == ids => *root,
        _ if ids.len() > SLOTS => compute(),
        _ => last.insert((ids.to_vec(), compute())).1,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::Transfer;
    use crate::testing::chain::{easy_spec, pay};

    #[test]
    fn id_of_a_header_is_computed_once_and_never_taken_for_another() {
        let header = Header { time: 77, ..easy_spec().genesis().0.header };
        let in_same_slot = Header { difficulty: header.difficulty + 1, ..header };
        let ids = [(header, 1), (header, 2), (in_same_slot, 3), (header, 4)];
        assert_eq!(
            ids.map(|(header, byte)| header_id(&header, || BlockId([byte; 32])).0[0]),
            [1, 1, 3, 4]
        );
    }

    #[test]
    fn last_root_is_computed_once_unless_its_list_is_long() {
        let (short, long) = ([TxId([1; 32]), TxId([2; 32])], vec![TxId([1; 32]); SLOTS + 1]);
        let lists = [(&short[..], 1), (&short, 2), (&long, 3), (&long, 4), (&short[..1], 5)];
        assert_eq!(
            lists.map(|(ids, byte)| transaction_root(ids, || Hash256([byte; 32])).0[0]),
            [1, 1, 3, 4, 5]
        );
    }

    #[test]
    fn equal_transactions_share_memory_and_others_keep_their_own_id() {
        let transaction = pay(0, 0, 1, 1);
        let forged =
            Transaction { transfer: Transfer { amount: 2, ..transaction.transfer }, ..transaction };
        let ids = (transaction.id(), forged.id());
        let shared = share(ids.0, transaction);
        assert!(Arc::ptr_eq(&shared, &share(ids.0, transaction)));
        assert_eq!((known_id(&transaction), known_id(&forged)), (Some(ids.0), None));
        assert_eq!(
            (share(ids.1, forged).transaction, transaction.id(), forged.id()),
            (forged, ids.0, ids.1)
        );
    }
}
