//! A thread pool for validation and signature checks.

use super::limits::{LEAST_BATCH, SIGNATURES, VERDICT_TRANSACTIONS, VERDICTS};
use crate::chain::{
    Block, BlockError, BlockId, ChainId, Transaction, TransactionError, Transfer, ValidationJob,
    ValidationResult, has_valid_signatures,
};
use crate::util::{RecentMap, catch_panic, lock};
use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::{iter, thread};

type Job = Box<dyn FnOnce() + Send>;
type Reply = Box<dyn FnOnce(Arc<ValidationResult>) + Send>;

/// A thread pool for validation and signature checks, to be shared by the nodes of a process.
///
/// Each block is validated once per pool: nodes that validate the same block share the verdict and
/// the resulting state. The signature of a transaction that was checked before is not verified
/// again in blocks. The threads end when the last clone is dropped.
#[derive(Clone)]
pub struct Workers {
    jobs: Sender<Job>,
    state: Arc<PoolState>,
}

/// The state that the nodes of a worker pool share, above all its caches of verdicts and
/// signatures.
struct PoolState {
    threads: usize,
    /// The error that kept some of the pool's threads from starting, if any.
    start_error: Option<String>,
    verdicts: Mutex<Verdicts>,
    /// The cache of transfers whose signatures were found valid, by signature.
    signatures: Mutex<RecentMap<[u8; 64], Transfer>>,
}

/// A bounded cache of block validation results, which drops the oldest first.
#[derive(Default)]
struct Verdicts {
    slots: HashMap<BlockId, Slot>,
    order: VecDeque<BlockId>,
    transactions: usize,
}

enum Slot {
    /// A block whose validation is running, with the callbacks that wait for its verdict.
    Running(Arc<Block>, Vec<Reply>),
    Done(Arc<ValidationResult>),
}

impl Workers {
    /// Starts a pool of `threads`, at least one.
    pub fn new(threads: usize) -> Self {
        let (jobs, queue) = channel();
        let queue = Arc::new(Mutex::new(queue));
        let mut start_error = None;
        for number in 0..threads.max(1) {
            let queue = Arc::clone(&queue);
            let spawned =
                thread::Builder::new().name(format!("worker-{number}")).spawn(move || work(&queue));
            if let Err(error) = spawned {
                start_error = Some(format!(
                    "cannot start all {threads} threads that check blocks and transactions: \
                     {error}"
                ));
            }
        }
        let signatures = Mutex::new(RecentMap::new(SIGNATURES));
        let state = PoolState {
            threads: threads.max(1),
            start_error,
            verdicts: Mutex::default(),
            signatures,
        };
        Self { jobs, state: Arc::new(state) }
    }

    /// Starts a pool with one thread per processor.
    pub(crate) fn per_processor() -> Self {
        Self::new(thread::available_parallelism().map_or(1, usize::from))
    }

    /// Returns the error that kept some of the pool's threads from starting, if any.
    pub(super) fn start_error(&self) -> Option<String> {
        self.state.start_error.clone()
    }

    /// Validates a block, unless its verdict is known or another node's validation of it is in
    /// progress.
    pub(super) fn validate(
        &self,
        job: ValidationJob,
        reply: impl FnOnce(Arc<ValidationResult>) + Send + 'static,
    ) {
        if !job.check_signatures {
            // This job skips the signatures, so its verdict must not be cached for other nodes.
            return self.submit(move || reply(validate(&job)));
        }
        let mut verdicts = lock(&self.state.verdicts);
        match verdicts.slots.get_mut(&job.id) {
            // The id covers only the header, so the body must be the same, too.
            Some(Slot::Done(verdict)) if verdict.block == job.block => {
                let verdict = Arc::clone(verdict);
                drop(verdicts);
                reply(verdict);
            }
            Some(Slot::Running(block, waiting)) if *block == job.block => {
                waiting.push(Box::new(reply))
            }
            Some(_) => self.submit(move || reply(validate(&job))),
            None => {
                verdicts
                    .slots
                    .insert(job.id, Slot::Running(Arc::clone(&job.block), vec![Box::new(reply)]));
                let state = Arc::clone(&self.state);
                self.submit(move || state.validate(job));
            }
        }
    }

    /// Checks transactions in one batch, and one by one only if the batch fails.
    pub(super) fn check(
        &self,
        chain: ChainId,
        transactions: Vec<Transaction>,
        reply: impl FnOnce(Vec<(Transaction, Result<(), TransactionError>)>) + Send + 'static,
    ) {
        let state = Arc::clone(&self.state);
        self.submit(move || reply(state.check(chain, transactions)));
    }

    fn submit(&self, job: impl FnOnce() + Send + 'static) {
        // Fails only if no thread could be started.
        let _ = self.jobs.send(Box::new(job));
    }
}

/// Runs jobs until all [`Workers`] are dropped.
fn work(queue: &Mutex<Receiver<Job>>) {
    loop {
        let job = lock(queue).recv();
        let Ok(job) = job else { return };
        // A panic must not end the thread: the next job may be another node's.
        if catch_unwind(AssertUnwindSafe(job)).is_err() {
            tracing::error!("a worker's job panicked: this is a bug");
        }
    }
}

impl Verdicts {
    /// Adds a verdict and returns the callbacks that wait for it. Verdicts about a wrong body or
    /// after a panic are not kept, because the right body must still be validated.
    fn finish(&mut self, id: BlockId, verdict: &Arc<ValidationResult>) -> Vec<Reply> {
        let waiting = match self.slots.remove(&id) {
            Some(Slot::Running(_, waiting)) => waiting,
            _ => Vec::new(),
        };
        if !matches!(verdict.result, Err(BlockError::BodyMismatch | BlockError::Unchecked)) {
            self.transactions += verdict.block.transactions.len();
            self.order.push_back(id);
            self.slots.insert(id, Slot::Done(Arc::clone(verdict)));
            while self.order.len() > VERDICTS
                || (self.transactions > VERDICT_TRANSACTIONS && self.order.len() > 1)
            {
                if let Some(Slot::Done(old)) =
                    self.order.pop_front().and_then(|oldest| self.slots.remove(&oldest))
                {
                    self.transactions -= old.block.transactions.len();
                }
            }
        }
        waiting
    }
}

impl PoolState {
    /// Validates a block and those that follow it, and replies to all nodes that wait for them.
    fn validate(&self, mut job: ValidationJob) {
        let blocks = || iter::once(&job.block).chain(job.following.iter().map(|(_, block)| block));
        // Compare the bodies with their headers first, so that a wrong body costs no signature
        // checks. If the batch of signatures passes, the jobs needn't verify them one by one.
        let is_signed = || {
            blocks().all(|block| block.body_matches())
                && self.verify_new(blocks().flat_map(|block| &block.transactions))
        };
        job.check_signatures = attempt(is_signed) != Some(true);

        loop {
            let verdict = validate(&job);
            let waiting = lock(&self.verdicts).finish(job.id, &verdict);
            for reply in waiting {
                reply(Arc::clone(&verdict));
            }
            let Some(next) = job.next(&verdict) else { return };
            // Validate the next block in advance, because the node requests it as soon as it has
            // processed this verdict. Stop if another job has it.
            match lock(&self.verdicts).slots.entry(next.id) {
                Entry::Vacant(slot) => {
                    slot.insert(Slot::Running(Arc::clone(&next.block), Vec::new()))
                }
                Entry::Occupied(_) => return,
            };
            job = next;
        }
    }

    /// Returns the result of each transaction's check, without those whose check panicked.
    fn check(
        &self,
        chain: ChainId,
        transactions: Vec<Transaction>,
    ) -> Vec<(Transaction, Result<(), TransactionError>)> {
        // A batch verifies only the signatures, so the other rules are checked separately.
        let is_well_formed = |transaction: &Transaction| transaction.transfer.check(chain).is_ok();
        let all_valid = attempt(|| {
            transactions.iter().all(is_well_formed) && self.verify_new(transactions.iter())
        })
        .unwrap_or(false);
        if all_valid {
            let mut known = lock(&self.signatures);
            for transaction in &transactions {
                known.insert(transaction.signature.0, transaction.transfer);
            }
        }
        transactions
            .into_iter()
            .filter_map(|transaction| {
                let result =
                    if all_valid { Some(Ok(())) } else { attempt(|| transaction.verify(chain)) };
                result.map(|result| (transaction, result))
            })
            .collect()
    }

    /// Verifies the signatures that are not known to be valid, in one batch for each thread. Other
    /// jobs may wait for this one, so it does not wait for a thread of the pool.
    fn verify_new<'a>(&self, transactions: impl Iterator<Item = &'a Transaction>) -> bool {
        let known = lock(&self.signatures);
        let is_new = |transaction: &&Transaction| {
            known.get(&transaction.signature.0) != Some(&transaction.transfer)
        };
        let new: Vec<_> = transactions.filter(is_new).collect();
        drop(known);

        // This thread takes the first batch, and a new thread each of the others.
        let mut batches = new.chunks(new.len().div_ceil(self.threads).max(LEAST_BATCH));
        let is_valid = |batch: &[&Transaction]| has_valid_signatures(batch.iter().copied());
        let first = batches.next().unwrap_or_default();
        thread::scope(|scope| {
            let others: Vec<_> = batches
                .map(|batch| scope.spawn(move || attempt(|| is_valid(batch)) == Some(true)))
                .collect();
            is_valid(first) && others.into_iter().all(|other| other.join().unwrap_or(false))
        })
    }
}

fn validate(job: &ValidationJob) -> Arc<ValidationResult> {
    let result = attempt(|| job.run());
    Arc::new(result.unwrap_or_else(|| ValidationResult {
        block: Arc::clone(&job.block),
        id: job.id,
        result: Err(BlockError::Unchecked),
    }))
}

/// Runs a check that should not panic, and retries it once if it does. Returns `None` after a
/// second panic, so that the caller gets an answer and no peer is penalized.
fn attempt<T>(work: impl Fn() -> T) -> Option<T> {
    for _ in 0..2 {
        let done = catch_panic(&work);
        if done.is_some() {
            return done;
        }
        tracing::error!("a check panicked: this is a bug");
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{AccountId, ChainSpec, Ledger, Need, Transfer, transaction_root};
    use crate::testing::chain::{Builder, easy_spec, pay};
    use std::time::Duration;

    const TIMEOUT: Duration = Duration::from_secs(20);

    fn transfer(spec: &ChainSpec, nonce: u64) -> Transaction {
        let faucet = ChainSpec::lab_faucet();
        Transfer {
            chain: spec.chain,
            from: faucet.account_id(),
            to: AccountId([9; 32]),
            amount: 1,
            fee: 1,
            nonce,
        }
        .sign(&faucet)
    }

    /// The validation of the first block of a chain.
    fn job(transactions: usize) -> ValidationJob {
        let spec = Arc::new(ChainSpec { initial_difficulty: 1, ..ChainSpec::lab() });
        let mut ledger = Ledger::new(Arc::clone(&spec));
        let mut mining = ledger.mining_job(AccountId([1; 32]));
        mining.transactions =
            (0..transactions as u64).map(|nonce| transfer(&spec, nonce)).collect();
        let now = spec.genesis_time + 10_000;
        let block =
            mining.build(now).search(0, u64::MAX).expect("every nonce seals at difficulty 1");
        ledger.insert_header(&block.header, now).unwrap();
        let id = block.id();
        assert!(ledger.insert_body(id, Arc::new(block)));
        match ledger.next_need() {
            Need::Validate(job) => job,
            _ => panic!("nothing to validate"),
        }
    }

    fn validate(workers: &Workers, job: &ValidationJob) -> Receiver<Arc<ValidationResult>> {
        let (sender, receiver) = channel();
        workers.validate(job.clone(), move |verdict| sender.send(verdict).unwrap());
        receiver
    }

    #[test]
    fn block_is_validated_once() {
        let workers = Workers::new(2);
        let job = job(20);
        let replies: Vec<_> = (0..8).map(|_| validate(&workers, &job)).collect();
        let verdicts: Vec<_> =
            replies.iter().map(|reply| reply.recv_timeout(TIMEOUT).unwrap()).collect();
        assert!(verdicts[0].result.is_ok());
        let later = validate(&workers, &job).recv_timeout(TIMEOUT).unwrap();
        assert!(verdicts.iter().all(|verdict| Arc::ptr_eq(verdict, &later)));
    }

    #[test]
    fn following_blocks_are_validated_in_advance() {
        let mut builder = Builder::new(easy_spec());
        let (spec, parent_state) = (easy_spec(), builder.state.clone());
        let mut blocks: Vec<_> =
            (0..3).map(|nonce| builder.mine(vec![pay(0, nonce, 1, 1)], 1)).collect();
        // The batch of signatures fails because of the last block.
        let last = Arc::make_mut(&mut blocks[2]);
        last.transactions[0].signature.0[5] ^= 1;
        last.header.tx_root = transaction_root(&last.transaction_ids());
        let following = blocks[1..].iter().map(|block| (block.id(), Arc::clone(block))).collect();
        let block = Arc::clone(&blocks[0]);
        let job = ValidationJob {
            spec,
            id: block.id(),
            block,
            parent_state,
            check_signatures: true,
            following,
        };

        let workers = Workers::new(1);
        let first = validate(&workers, &job).recv_timeout(TIMEOUT).unwrap();
        let (sender, done) = channel();
        workers.submit(move || sender.send(()).unwrap());
        done.recv_timeout(TIMEOUT).unwrap();
        let second = job.next(&first).unwrap();
        let third = second.clone().next(&validate(&workers, &second).recv().unwrap()).unwrap();
        let is_done = |job: &ValidationJob| {
            matches!(lock(&workers.state.verdicts).slots.get(&job.id), Some(Slot::Done(_)))
        };
        assert!(is_done(&second) && is_done(&third));
        let error = validate(&workers, &third)
            .recv_timeout(TIMEOUT)
            .unwrap()
            .result
            .as_ref()
            .err()
            .cloned();
        assert_eq!(
            error,
            Some(BlockError::Transaction { index: 0, error: TransactionError::BadSignature })
        );
    }

    #[test]
    fn verdict_on_a_mutated_body_is_not_shared() {
        let workers = Workers::new(2);
        let job = job(5);
        let mut mutated = job.clone();
        let mut block = (*job.block).clone();
        block.transactions.pop();
        mutated.block = Arc::new(block);
        for _ in 0..3 {
            let (bad, good) = (validate(&workers, &mutated), validate(&workers, &job));
            assert!(matches!(
                bad.recv_timeout(TIMEOUT).unwrap().result,
                Err(BlockError::BodyMismatch)
            ));
            assert!(good.recv_timeout(TIMEOUT).unwrap().result.is_ok());
        }
    }

    #[test]
    fn verdicts_without_signature_checks_are_not_shared() {
        let workers = Workers::new(1);
        let mut replay = job(2);
        replay.check_signatures = false;
        let first = validate(&workers, &replay).recv_timeout(TIMEOUT).unwrap();
        replay.check_signatures = true;
        let second = validate(&workers, &replay).recv_timeout(TIMEOUT).unwrap();
        assert!(first.result.is_ok() && second.result.is_ok() && !Arc::ptr_eq(&first, &second));
    }

    #[test]
    fn invalid_transactions_of_a_batch_are_found() {
        let workers = Workers::new(1);
        let spec = ChainSpec::lab();
        let mut transactions: Vec<_> = (0..50).map(|nonce| transfer(&spec, nonce)).collect();
        transactions[7].signature.0[3] ^= 1;
        transactions[8].transfer.chain = ChainId(spec.chain.0 + 1);
        transactions[9].transfer.amount = u64::MAX;
        let (sender, receiver) = channel();
        workers
            .check(spec.chain, transactions.clone(), move |results| sender.send(results).unwrap());
        let results = receiver.recv_timeout(TIMEOUT).unwrap();
        for (at, ((result, verdict), transaction)) in results.iter().zip(&transactions).enumerate()
        {
            assert!(result == transaction);
            let expected = match at {
                7 => Err(TransactionError::BadSignature),
                8 => Err(TransactionError::WrongChain(spec.chain.0 + 1)),
                9 => Err(TransactionError::Overflow),
                _ => Ok(()),
            };
            assert_eq!(*verdict, expected, "{at}");
        }
    }

    #[test]
    fn valid_signatures_are_remembered_for_the_same_transfer_only() {
        let workers = Workers::new(1);
        let spec = ChainSpec::lab();
        let valid = transfer(&spec, 0);
        let mut other = valid;
        other.transfer.amount += 1;
        let check = |transaction: Transaction| {
            let (sender, receiver) = channel();
            workers.check(spec.chain, vec![transaction], move |results| {
                sender.send(results[0].1).unwrap()
            });
            receiver.recv_timeout(TIMEOUT).unwrap()
        };
        let remembered = || lock(&workers.state.signatures).get(&valid.signature.0).copied();
        for _ in 0..2 {
            assert_eq!(check(other), Err(TransactionError::BadSignature));
            assert_eq!(check(valid), Ok(()));
            assert_eq!(remembered(), Some(valid.transfer));
        }
        // A block with a remembered signature and another transfer is invalid, too.
        let mut job = job(1);
        assert!(validate(&workers, &job).recv_timeout(TIMEOUT).unwrap().result.is_ok());
        let block = Arc::make_mut(&mut job.block);
        block.transactions[0].transfer.amount += 1;
        block.header.tx_root = transaction_root(&block.transaction_ids());
        job.id = job.block.id();
        let error =
            validate(&workers, &job).recv_timeout(TIMEOUT).unwrap().result.as_ref().err().cloned();
        assert_eq!(
            error,
            Some(BlockError::Transaction { index: 0, error: TransactionError::BadSignature })
        );
    }

    #[test]
    fn verdict_cache_is_bounded() {
        let mut verdicts = Verdicts::default();
        let job = job(1);
        let verdict = Arc::new(job.run());
        for number in 0..VERDICTS + 50 {
            let mut id = [0; 32];
            id[..8].copy_from_slice(&number.to_le_bytes());
            verdicts.finish(BlockId(id), &verdict);
        }
        assert_eq!(
            (verdicts.slots.len(), verdicts.order.len(), verdicts.transactions),
            (VERDICTS, VERDICTS, VERDICTS)
        );
    }

    #[test]
    fn worker_survives_a_panic() {
        let workers = Workers::new(1);
        workers.submit(|| panic!("on purpose"));
        assert!(validate(&workers, &job(1)).recv_timeout(TIMEOUT).unwrap().result.is_ok());
    }

    #[test]
    fn panicking_check_is_repeated_once_and_then_answered() {
        let tries = std::cell::Cell::new(0);
        let failing = |times| {
            tries.set(0);
            let tries = &tries;
            attempt(move || {
                tries.set(tries.get() + 1);
                assert!(
                    crate::util::is_panic_caught(),
                    "otherwise the panic hook ends the process"
                );
                assert!(tries.get() > times, "on purpose");
                tries.get()
            })
        };
        assert_eq!(
            (failing(0), failing(1), failing(2), failing(100)),
            (Some(1), Some(2), None, None)
        );
        assert_eq!(tries.get(), 2);

        let job = job(1);
        let unchecked = Arc::new(ValidationResult {
            block: Arc::clone(&job.block),
            id: job.id,
            result: Err(BlockError::Unchecked),
        });
        let mut verdicts = Verdicts::default();
        let (sender, answered) = channel();
        let reply: Reply = Box::new(move |verdict| sender.send(verdict).unwrap());
        verdicts.slots.insert(job.id, Slot::Running(Arc::clone(&job.block), vec![reply]));
        for reply in verdicts.finish(job.id, &unchecked) {
            reply(Arc::clone(&unchecked));
        }
        assert_eq!(
            answered.try_recv().unwrap().result.as_ref().err(),
            Some(&BlockError::Unchecked)
        );
        assert!(verdicts.slots.is_empty() && verdicts.order.is_empty());
    }
}
