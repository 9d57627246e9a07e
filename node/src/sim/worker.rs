//! What the nodes of one thread share: buffers, and the results of validations and signature
//! checks.

use crate::chain::{
    BlockError, BlockId, ChainId, Transaction, TransactionError, TxId, ValidationJob,
    ValidationResult,
};
use crate::proto::{Input, Output, SubmitError};
use crate::util::RecentMap;
use std::collections::VecDeque;
use std::sync::Arc;

/// How many block verdicts a simulation thread caches. Blocks of nodes that are further behind are
/// validated again.
const VERDICTS: usize = 4_096;
/// How many results of signature checks a simulation thread caches.
const CHECKS: usize = 16_384;

pub(super) struct Worker {
    /// Outputs of the current input. The buffer is reused.
    pub(super) outputs: Vec<Output>,
    /// The immediate answers to the node's own outputs, which it handles as its next inputs.
    pub(super) answers: VecDeque<Input>,
    /// A reusable buffer for the message that is being encoded.
    pub(super) encoded: Vec<u8>,
    /// The result of the last transaction that was submitted to a node.
    pub(super) submission: Option<(TxId, Result<(), SubmitError>)>,
    verdicts: RecentMap<BlockId, Arc<ValidationResult>>,
    /// The cached results of transaction checks. The key is the signature, because computing an id
    /// takes longer.
    checks: RecentMap<[u8; 64], (Transaction, Result<(), TransactionError>)>,
}

impl Default for Worker {
    fn default() -> Self {
        Self {
            outputs: Vec::new(),
            answers: VecDeque::new(),
            encoded: Vec::new(),
            submission: None,
            verdicts: RecentMap::new(VERDICTS),
            checks: RecentMap::new(CHECKS),
        }
    }
}

impl Worker {
    /// Validates a block, or returns the cached verdict of an identical one.
    pub(super) fn validate(&mut self, job: &ValidationJob) -> Arc<ValidationResult> {
        // The id covers only the header. A mutated body must not get the verdict of the valid one,
        // and must not replace it.
        if let Some(known) = self.verdicts.get(&job.id)
            && (Arc::ptr_eq(&known.block, &job.block) || known.block == job.block)
        {
            return known.clone();
        }
        let verdict = Arc::new(job.run());
        if !matches!(verdict.result, Err(BlockError::BodyMismatch)) {
            self.verdicts.insert(job.id, verdict.clone());
        }
        verdict
    }

    /// Checks the signatures of transactions, using cached results for those that were checked
    /// before.
    pub(super) fn check(
        &mut self,
        chain: ChainId,
        transactions: Vec<Transaction>,
    ) -> Vec<(Transaction, Result<(), TransactionError>)> {
        transactions
            .into_iter()
            .map(|transaction| {
                let key = transaction.signature.0;
                match self.checks.get(&key) {
                    Some(known) if known.0 == transaction => *known,
                    _ => {
                        let checked = (transaction, transaction.verify(chain));
                        self.checks.insert(key, checked);
                        checked
                    }
                }
            })
            .collect()
    }
}
