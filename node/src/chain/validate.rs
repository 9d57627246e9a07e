//! Validates the transactions of a block. The ledger has checked the header before.
//!
//! Most of the time goes into signatures, which are verified in a batch (Bernstein et al.,
//! "High-speed high-security signatures", 2012).

use super::limits::MAX_BLOCK_BYTES;
use super::{
    Account, AccountId, Block, BlockError, BlockId, ChainSpec, ExecutionError, LedgerState,
    Transaction, TransactionError, Transfer, encode,
};
use ed25519_zebra::{VerificationKeyBytes, batch};
use rand::SeedableRng;
use rand::rngs::ChaCha20Rng;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The validation of a block. Expensive, so it runs outside the state machine. Its result depends
/// on the block only.
#[derive(Clone)]
pub struct ValidationJob {
    /// Parameters of the chain.
    pub spec: Arc<ChainSpec>,
    /// The block to validate.
    pub block: Arc<Block>,
    /// The block's id. Nodes of one process share verdicts by id.
    pub id: BlockId,
    /// The account state after the parent block.
    pub parent_state: LedgerState,
    /// Whether to verify the signatures. It is false if the block was validated before and only its
    /// state is needed.
    pub check_signatures: bool,
    /// The next blocks, which are validated after this one. A driver may validate them in advance.
    pub following: Vec<(BlockId, Arc<Block>)>,
}

/// The result of a [`ValidationJob`].
///
/// Nodes can share it by block id, except [`BlockError::BodyMismatch`]: another body with the same
/// id may be valid.
#[derive(Clone)]
pub struct ValidationResult {
    /// The block that was validated.
    pub block: Arc<Block>,
    /// The block's id.
    pub id: BlockId,
    /// The state after the block, or why it is invalid.
    pub result: Result<LedgerState, BlockError>,
}

impl ValidationJob {
    /// Validates the block.
    pub fn run(&self) -> ValidationResult {
        ValidationResult { block: Arc::clone(&self.block), id: self.id, result: self.validate() }
    }

    /// Returns the job that validates the next block, if there is one and `verdict` says that this
    /// block is valid.
    pub fn next(self, verdict: &ValidationResult) -> Option<Self> {
        let parent_state = verdict.result.as_ref().ok()?.clone();
        let mut following = self.following.into_iter();
        let (id, block) = following.next()?;
        Some(Self { id, block, parent_state, following: following.collect(), ..self })
    }

    fn validate(&self) -> Result<LedgerState, BlockError> {
        let transactions = &self.block.transactions;
        // Check the body first: every other error marks the header as invalid, which a wrong body
        // must not cause.
        if !self.block.body_matches() {
            return Err(BlockError::BodyMismatch);
        }
        // The header was checked, so its stream exists.
        let most =
            self.spec.stream(self.block.header.stream).map_or(0, |stream| stream.max_transactions);
        if transactions.len() > most || self.block.size() > MAX_BLOCK_BYTES {
            return Err(BlockError::TooManyTransactions(transactions.len()));
        }
        for (index, transaction) in transactions.iter().enumerate() {
            transaction
                .transfer
                .check(self.spec.chain)
                .map_err(|error| BlockError::Transaction { index, error })?;
        }
        if self.check_signatures {
            let invalid =
                |index| BlockError::Transaction { index, error: TransactionError::BadSignature };
            verify_signatures(transactions.iter()).map_err(invalid)?;
        }
        self.execute()
    }

    fn execute(&self) -> Result<LedgerState, BlockError> {
        let header = &self.block.header;
        let mut execution = Execution::new(&self.parent_state);
        for (index, transaction) in self.block.transactions.iter().enumerate() {
            execution
                .apply(&transaction.transfer)
                .map_err(|error| BlockError::Execution { index, error })?;
        }
        let reward = self.spec.stream(header.stream).map_or(0, |stream| stream.reward);
        let state =
            execution.finish(&header.miner, reward).map_err(|_| BlockError::MinerOverflow)?;
        if state.root() == header.state_root { Ok(state) } else { Err(BlockError::WrongStateRoot) }
    }
}

/// Verifies the signatures of several transactions in a batch. The error is the index of the first
/// invalid one.
pub fn verify_signatures<'a>(
    mut transactions: impl Iterator<Item = &'a Transaction> + Clone,
) -> Result<(), usize> {
    if has_valid_signatures(transactions.clone()) {
        return Ok(());
    }
    transactions.position(|transaction| !transaction.has_valid_signature()).map_or(Ok(()), Err)
}

/// Whether all signatures of these transactions are valid. One batch takes less time than several.
///
/// Batch verification needs random coefficients that the signers cannot predict. They are derived
/// from a hash of all keys, messages and signatures, so all nodes get the same result. (The
/// transcripts of ed25519-dalek work the same way.) According to ZIP 215, a batch is valid if all
/// its signatures are. The probability that a batch with an invalid signature is accepted is
/// 2^-128.
pub(crate) fn has_valid_signatures<'a>(
    transactions: impl Iterator<Item = &'a Transaction>,
) -> bool {
    let mut transactions = transactions.peekable();
    if transactions.peek().is_none() {
        // Skip the verifier, for which an empty batch takes as long as one signature.
        return true;
    }
    let mut seed = Sha256::new_with_prefix(b"rumormill/batch/1");
    let mut verifier = batch::Verifier::new();
    for Transaction { transfer, signature } in transactions {
        // The message contains the payer's key, so the seed covers that too.
        let message = encode::signed_bytes(transfer);
        seed.update(&message);
        seed.update(signature.0);
        let signature = ed25519_zebra::Signature::from_bytes(&signature.0);
        verifier.queue((VerificationKeyBytes::from(transfer.from.0), signature, &message));
    }
    verifier.verify(ChaCha20Rng::from_seed(seed.finalize().into())).is_ok()
}

/// The execution of a block's transfers, in order.
pub(super) struct Execution<'a> {
    state: &'a LedgerState,
    changed: BTreeMap<AccountId, Account>,
    fees: u64,
}

impl<'a> Execution<'a> {
    pub(super) fn new(state: &'a LedgerState) -> Self {
        Self { state, changed: BTreeMap::new(), fees: 0 }
    }

    /// Executes a transfer. Changes nothing if it fails.
    pub(super) fn apply(&mut self, transfer: &Transfer) -> Result<(), ExecutionError> {
        let mut payer = self.account(&transfer.from);
        if payer.nonce != transfer.nonce {
            return Err(ExecutionError::WrongNonce {
                found: transfer.nonce,
                expected: payer.nonce,
            });
        }
        let balance = transfer.cost().and_then(|cost| payer.balance.checked_sub(cost));
        payer.balance = balance.ok_or(ExecutionError::InsufficientBalance(payer.balance))?;
        payer.nonce = payer.nonce.checked_add(1).ok_or(ExecutionError::NonceOverflow)?;
        let fees = self.fees.checked_add(transfer.fee).ok_or(ExecutionError::MinerOverflow)?;
        if transfer.from == transfer.to {
            // Cannot overflow: the payer had this amount before.
            payer.balance += transfer.amount;
        } else {
            let mut recipient = self.account(&transfer.to);
            recipient.balance = recipient
                .balance
                .checked_add(transfer.amount)
                .ok_or(ExecutionError::RecipientOverflow)?;
            self.changed.insert(transfer.to, recipient);
        }
        self.changed.insert(transfer.from, payer);
        self.fees = fees;
        Ok(())
    }

    /// Pays the miner, and returns the state after the block.
    pub(super) fn finish(
        mut self,
        miner: &AccountId,
        reward: u64,
    ) -> Result<LedgerState, ExecutionError> {
        let mut account = self.account(miner);
        let income = reward.checked_add(self.fees).ok_or(ExecutionError::MinerOverflow)?;
        account.balance =
            account.balance.checked_add(income).ok_or(ExecutionError::MinerOverflow)?;
        self.changed.insert(*miner, account);
        Ok(self.state.with(&Vec::from_iter(self.changed)))
    }

    fn account(&self, id: &AccountId) -> Account {
        self.changed.get(id).copied().or_else(|| self.state.get(id)).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{
        Account, AccountId, ChainId, ExecutionError, Hash256, Transfer, transaction_root,
    };
    use crate::testing::chain::*;

    fn job(builder: &Builder, block: Block) -> ValidationJob {
        let parent_state = builder.state.clone();
        ValidationJob {
            spec: Arc::clone(&builder.spec),
            id: block.id(),
            block: Arc::new(block),
            parent_state,
            check_signatures: true,
            following: Vec::new(),
        }
    }

    fn template(builder: &Builder, transactions: Vec<Transaction>) -> Block {
        builder.job(transactions, 9).build(0).block
    }

    /// A block with these transactions, valid or not, and their transaction root.
    fn with_transactions(builder: &Builder, transactions: Vec<Transaction>) -> Block {
        let mut block = template(builder, Vec::new());
        block.transactions = transactions;
        block.header.tx_root = transaction_root(&block.transaction_ids());
        block
    }

    fn error(builder: &Builder, block: Block) -> BlockError {
        job(builder, block).run().result.err().unwrap()
    }

    #[test]
    fn valid_block_transfers_coins() {
        let builder = Builder::new(easy_spec());
        let block =
            template(&builder, vec![pay(0, 0, 100, 3), pay(0, 1, 50, 2), pay(1, 0, 1_000_100, 0)]);
        assert_eq!(block.transactions.len(), 3);
        let state = job(&builder, block).run().result.unwrap();
        let account = |address: &AccountId| state.get(address).unwrap_or_default();
        assert_eq!(account(&keys(0).account_id()), Account { balance: 1_000_000 - 155, nonce: 2 });
        assert_eq!(account(&keys(1).account_id()), Account { balance: 50, nonce: 1 });
        assert_eq!(account(&keys(2).account_id()).balance, 2_000_100);
        assert_eq!(account(&AccountId([9; 32])).balance, 55);
    }

    #[test]
    fn first_invalid_signature_of_a_large_block_is_reported() {
        let builder = Builder::new(easy_spec());
        let transactions: Vec<_> =
            (0..20).flat_map(|from| (0..60).map(move |nonce| pay(from, nonce, 1, 1))).collect();
        let good = template(&builder, transactions.clone());
        assert_eq!(good.transactions.len(), 1_200);
        let mut wrong = transactions;
        wrong[1_100].signature.0[0] ^= 1;
        wrong[700].signature.0[0] ^= 1;
        let wrong = with_transactions(&builder, wrong);
        assert_eq!(
            job(&builder, good.clone()).run().result.unwrap().root(),
            good.header.state_root
        );
        assert_eq!(
            error(&builder, wrong),
            BlockError::Transaction { index: 700, error: TransactionError::BadSignature }
        );
    }

    #[test]
    fn replay_does_not_check_signatures() {
        let builder = Builder::new(easy_spec());
        let mut transaction = pay(0, 0, 1, 1);
        transaction.signature.0[0] ^= 1;
        let block = template(&builder, vec![transaction]);
        let mut job = job(&builder, block);
        assert!(job.run().result.is_err());
        job.check_signatures = false;
        assert!(job.run().result.is_ok());
    }

    #[test]
    fn changed_body_is_a_mismatch() {
        let builder = Builder::new(easy_spec());
        let good = template(&builder, vec![pay(0, 0, 1, 1), pay(1, 0, 1, 1), pay(2, 0, 1, 1)]);
        let mut bodies = vec![good.clone(); 4];
        bodies[0].transactions.pop();
        bodies[1].transactions.push(pay(2, 0, 1, 1));
        bodies[2].transactions.swap(0, 1);
        bodies[3].transactions[1].signature.0[7] ^= 1;
        for body in bodies {
            assert_eq!(job(&builder, body).run().result.err(), Some(BlockError::BodyMismatch));
        }
    }

    #[test]
    fn block_with_an_invalid_transaction_is_rejected() {
        use ExecutionError::{InsufficientBalance, WrongNonce};
        let builder = Builder::new(easy_spec());
        let cases = [
            (vec![pay(0, 1, 1, 1)], 0, WrongNonce { found: 1, expected: 0 }),
            (vec![pay(0, 0, 1, 1), pay(0, 0, 1, 1)], 1, WrongNonce { found: 0, expected: 1 }),
            (vec![pay(0, 0, 1_000_000, 1)], 0, InsufficientBalance(1_000_000)),
            (vec![pay(100, 0, 1, 0)], 0, InsufficientBalance(0)),
            (vec![pay(0, u64::MAX, 1, 1)], 0, WrongNonce { found: u64::MAX, expected: 0 }),
        ];
        for (transactions, index, expected) in cases {
            let block = with_transactions(&builder, transactions);
            assert_eq!(error(&builder, block), BlockError::Execution { index, error: expected });
        }
        let overflow = pay(0, 0, u64::MAX, 1);
        let other_chain = Transfer { chain: ChainId(7), ..pay(0, 0, 1, 1).transfer }.sign(&keys(0));
        for (transaction, expected) in
            [(overflow, TransactionError::Overflow), (other_chain, TransactionError::WrongChain(7))]
        {
            let block = with_transactions(&builder, vec![transaction]);
            assert_eq!(
                error(&builder, block),
                BlockError::Transaction { index: 0, error: expected }
            );
        }
    }

    #[test]
    fn too_many_transactions_are_rejected() {
        let spec = Arc::new(ChainSpec { max_transactions: 2, ..(*easy_spec()).clone() });
        let builder = Builder::new(spec);
        let three = vec![pay(0, 0, 1, 1), pay(1, 0, 1, 1), pay(2, 0, 1, 1)];
        assert_eq!(
            error(&builder, with_transactions(&builder, three.clone())),
            BlockError::TooManyTransactions(3)
        );
        assert_eq!(template(&builder, three).transactions.len(), 2);
        // The size is limited, too.
        let spec = Arc::new(ChainSpec { max_transactions: usize::MAX, ..(*easy_spec()).clone() });
        let builder = Builder::new(spec);
        let many =
            vec![pay(0, 0, 1, 1); (MAX_BLOCK_BYTES - Block::EMPTY_SIZE) / Transaction::SIZE + 1];
        assert_eq!(
            error(&builder, with_transactions(&builder, many)),
            BlockError::TooManyTransactions(107_546)
        );
    }

    #[test]
    fn wrong_state_root_is_rejected() {
        let builder = Builder::new(easy_spec());
        let mut block = template(&builder, vec![pay(0, 0, 10, 5)]);
        for root in [builder.state.root(), Hash256::default()] {
            block.header.state_root = root;
            assert_eq!(error(&builder, block.clone()), BlockError::WrongStateRoot);
        }
    }

    #[test]
    fn balances_do_not_overflow() {
        let rich = |n: u8, balance| (keys(n).account_id(), balance);
        let allocation = vec![rich(0, u64::MAX), rich(1, u64::MAX), rich(2, 10)];
        let spec = Arc::new(ChainSpec { allocation, ..(*easy_spec()).clone() });
        let builder = Builder::new(spec);
        let overflow = BlockError::Execution { index: 0, error: ExecutionError::RecipientOverflow };
        assert_eq!(error(&builder, with_transactions(&builder, vec![pay(0, 0, 1, 0)])), overflow);
        let mut miner_overflows = with_transactions(&builder, Vec::new());
        miner_overflows.header.miner = keys(0).account_id();
        assert_eq!(error(&builder, miner_overflows), BlockError::MinerOverflow);
        let fees = with_transactions(
            &builder,
            vec![
                pay(2, 0, 0, 10),
                Transfer { to: AccountId([1; 32]), ..pay(0, 0, 0, u64::MAX).transfer }
                    .sign(&keys(0)),
            ],
        );
        assert_eq!(
            error(&builder, fees),
            BlockError::Execution { index: 1, error: ExecutionError::MinerOverflow }
        );
        // A transfer to the payer itself does not overflow.
        let own =
            Transfer { to: keys(0).account_id(), ..pay(0, 0, u64::MAX, 0).transfer }.sign(&keys(0));
        let block = template(&builder, vec![own]);
        let state = job(&builder, block).run().result.unwrap();
        assert_eq!(state.get(&keys(0).account_id()), Some(Account { balance: u64::MAX, nonce: 1 }));
    }

    #[test]
    fn last_nonce_cannot_be_used() {
        let mut builder = Builder::new(easy_spec());
        builder.state =
            builder.state.with(&[(keys(0).account_id(), Account { balance: 10, nonce: u64::MAX })]);
        let block = with_transactions(&builder, vec![pay(0, u64::MAX, 1, 1)]);
        assert_eq!(
            error(&builder, block),
            BlockError::Execution { index: 0, error: ExecutionError::NonceOverflow }
        );
    }
}
