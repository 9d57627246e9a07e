//! Transactions that exist once, however many mempools hold them.
//!
//! Each thread remembers the last transactions that entered a mempool. In a simulation, the thousands of nodes that get the same
//! transaction then share its memory, and only the first of them computes its id. A single node finds the ids of copies and of the
//! transactions in new blocks there. What is remembered has no effect on any result.

use super::{Transaction, TxId};
use std::cell::RefCell;
use std::sync::Arc;

/// Size of the table, which takes up to 1 MB. A transaction replaces the one in its slot.
const SLOTS: usize = 4_096;

/// A transaction with its id.
pub(super) struct Identified {
    pub(super) id: TxId,
    pub(super) transaction: Transaction,
}

thread_local! {
    /// Empty until the thread shares a transaction.
    static RECENT: RefCell<Vec<Option<Arc<Identified>>>> = const { RefCell::new(Vec::new()) };
}

fn slot(transaction: &Transaction) -> usize {
    let [low, high, ..] = transaction.signature.0;
    usize::from(u16::from_le_bytes([low, high])) % SLOTS
}

/// The id of a transaction that was shared recently.
pub(super) fn known_id(transaction: &Transaction) -> Option<TxId> {
    RECENT.with_borrow(|recent| {
        let known = recent.get(slot(transaction))?.as_ref()?;
        (known.transaction == *transaction).then_some(known.id)
    })
}

/// The shared copy of a transaction with this id.
pub(super) fn share(id: TxId, transaction: Transaction) -> Arc<Identified> {
    RECENT.with_borrow_mut(|recent| {
        recent.resize(SLOTS, None);
        match &mut recent[slot(&transaction)] {
            Some(known) if known.id == id => Arc::clone(known),
            slot => Arc::clone(slot.insert(Arc::new(Identified { id, transaction }))),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::Transfer;
    use crate::testing::chain::pay;

    #[test]
    fn equal_transactions_share_memory_and_others_keep_their_own_id() {
        let transaction = pay(0, 0, 1, 1);
        let forged = Transaction { transfer: Transfer { amount: 2, ..transaction.transfer }, ..transaction };
        let ids = (transaction.id(), forged.id());
        let shared = share(ids.0, transaction);
        assert!(Arc::ptr_eq(&shared, &share(ids.0, transaction)));
        assert_eq!((known_id(&transaction), known_id(&forged)), (Some(ids.0), None));
        assert_eq!((share(ids.1, forged).transaction, transaction.id(), forged.id()), (forged, ids.0, ids.1));
    }
}
