//! The thread that owns the store: writes waiting blocks in one commit, then the address book.

use super::StopError;
use super::limits::{SNAPSHOT_SHUTDOWN, STORE_BATCH, STORE_SHUTDOWN};
use crate::chain::{Block, BlockId};
use crate::proto::Input;
use crate::store::{AddressFile, Batch, DataDirectory, SavedAddresses, Store, WriteQueue};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use tokio::sync::oneshot;

pub(super) type Confirmation = Box<dyn FnOnce(bool) + Send>;

pub(super) enum StoreRequest {
    Store(Box<Batch>),
    /// Loads blocks for the state machine, and is answered by [`Input::Loaded`].
    Load(u64, Vec<BlockId>),
    /// Loads one block to answer a query from a node client.
    Read(BlockId, oneshot::Sender<Option<Arc<Block>>>),
    SaveAddresses(Box<SavedAddresses>),
    /// Calls a function once all earlier requests are committed, passing `false` if the commit
    /// failed.
    Confirm(Confirmation),
}

/// The storage of a node: its block store, its address file, and its data directory.
pub(super) struct Storage {
    pub store: Box<dyn Store>,
    pub addresses: Option<AddressFile>,
    /// The node's data directory, which stays locked for as long as the store is open.
    pub directory: Option<DataDirectory>,
}

/// The handle to the thread that owns the store. When it is dropped, the thread commits what is
/// queued and ends.
pub(super) struct StoreThread {
    requests: Sender<StoreRequest>,
    abandoned: Arc<AtomicBool>,
    finished: oneshot::Receiver<Result<(), StopError>>,
    /// Whether the store was sent the headers before a snapshot, whose commit needs a longer
    /// timeout at shutdown.
    has_snapshot: AtomicBool,
}

impl StoreThread {
    /// Starts the store's thread, which passes its results to `results`.
    pub(super) fn start(
        storage: Storage,
        results: impl Fn(Input) + Send + 'static,
    ) -> std::io::Result<Self> {
        let (sender, receiver) = channel();
        let (finish, finished) = oneshot::channel();
        let abandoned = Arc::new(AtomicBool::new(false));
        let is_abandoned = Arc::clone(&abandoned);
        thread::Builder::new().name("store".to_owned()).spawn(move || {
            let result = run(storage, &receiver, &is_abandoned, results);
            // Fails if the driver was dropped.
            let _ = finish.send(result);
        })?;
        Ok(Self { requests: sender, abandoned, finished, has_snapshot: AtomicBool::new(false) })
    }

    pub(super) fn request(&self, request: StoreRequest) {
        if matches!(&request, StoreRequest::Store(batch) if !batch.headers.is_empty()) {
            self.has_snapshot.store(true, Ordering::Relaxed);
        }

        // Fails only if the thread has panicked, which `finish` reports.
        let _ = self.requests.send(request);
    }

    /// Waits for a limited time until the queue is committed and the store closed.
    pub(super) async fn finish_in_time(self) -> Result<(), StopError> {
        let limit = if self.has_snapshot.load(Ordering::Relaxed) {
            SNAPSHOT_SHUTDOWN
        } else {
            STORE_SHUTDOWN
        };
        tokio::time::timeout(limit, self.finish()).await.unwrap_or_else(|_| {
            let error = "the disk is too slow. They are downloaded again after the next start";
            tracing::error!(error);
            Err(StopError::new(error))
        })
    }

    async fn finish(self) -> Result<(), StopError> {
        let Self { requests, finished, .. } = self;
        drop(requests);
        finished.await.unwrap_or_else(|_| Err(StopError::new("the store thread panicked")))
    }

    /// Discards the queue and waits until the store is closed. A commit in progress completes.
    pub(super) async fn abandon(self) {
        self.abandoned.store(true, Ordering::Release);
        // The result is ignored, because the queue is lost on purpose.
        let _ = self.finish().await;
    }
}

/// The store thread's queue of changes that are waiting to be committed.
#[derive(Default)]
struct Queue {
    batches: WriteQueue,
    /// The error of the last commit, unless a batch was queued since.
    error: Option<String>,
}

/// Handles requests until their sender is dropped and the queue is empty, or until the thread is
/// abandoned.
fn run(
    storage: Storage,
    requests: &Receiver<StoreRequest>,
    abandoned: &AtomicBool,
    results: impl Fn(Input),
) -> Result<(), StopError> {
    // `_directory` comes first so that it is dropped last: the directory is unlocked only once the
    // store is closed.
    let Storage { directory: _directory, addresses: address_file, mut store } = storage;
    let mut queue = Queue::default();
    while let Ok(first) = requests.recv() {
        let mut addresses = None;
        let mut confirmations = Vec::new();
        for request in std::iter::once(first).chain(requests.try_iter().take(STORE_BATCH)) {
            if abandoned.load(Ordering::Acquire) {
                return Err(StopError::new("the node was killed"));
            }
            match request {
                StoreRequest::Store(batch) => queue.merge(*batch),
                // Commit first, so that a load sees the blocks that were queued before it.
                StoreRequest::Load(number, ids) => {
                    queue.commit(&mut *store, &results);
                    let blocks =
                        ids.into_iter().map(|id| (id, read(&*store, &id, &results))).collect();
                    results(Input::Loaded { request: number, blocks });
                }
                StoreRequest::Read(id, reply) => {
                    queue.commit(&mut *store, &results);
                    let block = read(&*store, &id, &results);
                    if block.is_none() {
                        // Tell the node that the block is missing, so that it fetches it again. The
                        // number 0 matches none of the node's own requests.
                        results(Input::Loaded { request: 0, blocks: vec![(id, None)] });
                    }
                    // The caller may have given up.
                    let _ = reply.send(block);
                }
                StoreRequest::SaveAddresses(latest) => addresses = Some(latest),
                StoreRequest::Confirm(confirm) => confirmations.push(confirm),
            }
        }

        queue.commit(&mut *store, &results);
        for confirm in confirmations {
            confirm(queue.batches.is_empty());
        }

        // The address book is saved after the blocks, which are harder to recover.
        if let (Some(file), Some(addresses)) = (&address_file, addresses) {
            let saved = file
                .save(&addresses)
                .inspect_err(|error| tracing::warn!(%error, "cannot save the address book"));
            results(Input::AddressesSaved(saved.map_err(|error| error.to_string())));
        }
    }
    queue.error.map_or(Ok(()), |error| Err(StopError::new(error)))
}

fn read(store: &dyn Store, id: &BlockId, results: &impl Fn(Input)) -> Option<Arc<Block>> {
    store.block(id).unwrap_or_else(|error| {
        results(Input::ReadFailed(error.to_string()));
        None
    })
}

impl Queue {
    fn merge(&mut self, batch: Batch) {
        self.batches.push(batch);
        self.error = None;
    }

    /// Commits the queue, unless that has just failed: the node decides when to try again.
    fn commit(&mut self, store: &mut dyn Store, results: &impl Fn(Input)) {
        if self.error.is_some() {
            return;
        }
        match self.batches.commit(|batch| store.commit(batch)) {
            None => {}
            Some(Ok(ids)) => results(Input::Stored(ids)),
            Some(Err(error)) => {
                tracing::error!(%error, "cannot store blocks");
                self.error = Some(error.to_string());
                results(Input::StoreFailed(error.to_string()));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{AccountId, ChainSpec, Ledger, LedgerState, Stored};
    use crate::store::StoreError;
    use crate::store::disk_fixture::SimulatedDisk;
    use crate::store::fixture::{Chain, check};
    use std::collections::HashMap;
    use std::sync::Mutex;
    use std::sync::mpsc::{RecvTimeoutError, channel};
    use std::time::Duration;

    const TIMEOUT: Duration = Duration::from_secs(20);

    #[derive(Default)]
    struct Log {
        blocks: HashMap<BlockId, Arc<Block>>,
        commits: Vec<(usize, BlockId)>,
        failures: usize,
        /// Includes commits that wait for the lock.
        started: usize,
    }

    /// A store in memory whose commits wait while the test holds `lock`.
    struct PausedStore {
        log: Arc<Mutex<Log>>,
        lock: Arc<Mutex<()>>,
    }

    impl Store for PausedStore {
        fn load(&mut self) -> Result<Option<Stored>, StoreError> {
            Ok(None)
        }
        fn block(&self, id: &BlockId) -> Result<Option<Arc<Block>>, StoreError> {
            Ok(self.log.lock().unwrap().blocks.get(id).cloned())
        }
        fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
            self.log.lock().unwrap().started += 1;
            let _held = self.lock.lock().unwrap();
            let mut log = self.log.lock().unwrap();
            if log.failures > 0 {
                log.failures -= 1;
                return Err(StoreError::Io("no space left".to_owned()));
            }
            log.blocks.extend(batch.blocks.iter().map(|block| (block.id(), Arc::clone(block))));
            log.commits.push((batch.blocks.len(), batch.tip));
            Ok(())
        }
    }

    fn blocks(count: u8) -> Vec<Arc<Block>> {
        let ledger = Ledger::new(Arc::new(ChainSpec::lab()));
        (0..count)
            .map(|number| {
                Arc::new(ledger.mining_job(AccountId([number; 32])).build(u64::from(number)).block)
            })
            .collect()
    }

    fn batch(block: &Arc<Block>) -> Batch {
        Batch::new(vec![Arc::clone(block)], block.id(), LedgerState::from_accounts([]))
    }

    fn storage(store: Box<dyn Store>) -> Storage {
        Storage { store, addresses: None, directory: None }
    }

    struct Fixture {
        thread: StoreThread,
        log: Arc<Mutex<Log>>,
        lock: Arc<Mutex<()>>,
        results: Receiver<Input>,
    }

    fn fixture() -> Fixture {
        let (log, lock) = (Arc::<Mutex<Log>>::default(), Arc::<Mutex<()>>::default());
        let (sender, results) = channel();
        let store = Box::new(PausedStore { log: Arc::clone(&log), lock: Arc::clone(&lock) });
        let send = move |input| {
            let _ = sender.send(input);
        };
        Fixture { thread: StoreThread::start(storage(store), send).unwrap(), log, lock, results }
    }

    #[tokio::test]
    async fn queued_blocks_are_committed_together_before_the_thread_ends() {
        let Fixture { thread, log, lock, results } = fixture();
        let blocks = blocks(20);
        let held = lock.lock().unwrap();
        for block in &blocks {
            thread.request(StoreRequest::Store(batch(block).into()));
        }
        drop(held);
        thread.finish().await.unwrap();
        let log = log.lock().unwrap();
        assert_eq!(log.blocks.len(), 20);
        assert!(log.commits.len() < 20, "{} commits", log.commits.len());
        assert_eq!(log.commits.last().unwrap().1, blocks[19].id());
        let stored: Vec<_> = results
            .iter()
            .flat_map(|input| if let Input::Stored(ids) = input { ids } else { vec![] })
            .collect();
        assert_eq!(stored, blocks.iter().map(|block| block.id()).collect::<Vec<_>>());
    }

    #[tokio::test]
    async fn stop_waits_longer_for_the_headers_before_a_snapshot() {
        let block = &blocks(1)[0];
        let [usual, with_snapshot] = [fixture(), fixture()];
        let locks = [Arc::clone(&usual.lock), Arc::clone(&with_snapshot.lock)];
        let (release, released) = channel::<()>();
        let (hold, is_held) = channel();
        let slow_disk = std::thread::spawn(move || {
            let _held = locks.each_ref().map(|lock| lock.lock().unwrap());
            hold.send(()).unwrap();
            released.recv().unwrap();
        });
        is_held.recv().unwrap();

        usual.thread.request(StoreRequest::Store(batch(block).into()));
        with_snapshot.thread.request(StoreRequest::Store(
            Batch { headers: vec![block.header], ..batch(block) }.into(),
        ));
        let patient = tokio::spawn(with_snapshot.thread.finish_in_time());
        tokio::task::yield_now().await;
        assert!(usual.thread.finish_in_time().await.is_err());

        // The other wait began earlier, so with the same limit it would be over once its task has
        // run.
        tokio::task::yield_now().await;
        release.send(()).unwrap();
        assert_eq!(patient.await.unwrap(), Ok(()));
        slow_disk.join().unwrap();
    }

    #[test]
    fn loads_see_blocks_stored_before_them() {
        let Fixture { thread, results, .. } = fixture();
        let blocks = blocks(2);
        thread.request(StoreRequest::Store(batch(&blocks[0]).into()));
        thread.request(StoreRequest::Load(5, vec![blocks[1].id(), blocks[0].id()]));
        assert!(matches!(results.recv_timeout(TIMEOUT), Ok(Input::Stored(_))));
        let Ok(Input::Loaded { request: 5, blocks: loaded }) = results.recv_timeout(TIMEOUT) else {
            panic!("not loaded")
        };
        assert!(loaded[0].1.is_none() && loaded[1].1.as_ref() == Some(&blocks[0]));
        // The thread ends without `finish`, too.
        drop(thread);
        assert!(matches!(results.recv_timeout(TIMEOUT), Err(RecvTimeoutError::Disconnected)));
    }

    #[test]
    fn failed_commit_is_reported_and_repeated_with_the_next() {
        let Fixture { thread, log, results, .. } = fixture();
        log.lock().unwrap().failures = 1;
        let blocks = blocks(2);
        thread.request(StoreRequest::Store(batch(&blocks[0]).into()));
        assert!(matches!(
            results.recv_timeout(TIMEOUT),
            Ok(Input::StoreFailed(reason)) if reason.contains("no space")
        ));
        thread.request(StoreRequest::Store(batch(&blocks[1]).into()));
        let Ok(Input::Stored(ids)) = results.recv_timeout(TIMEOUT) else { panic!("not stored") };
        assert_eq!(ids, [blocks[0].id(), blocks[1].id()]);
    }

    /// Like a node, the test sends all unacknowledged blocks again with each new one, and loads a
    /// block in between.
    #[tokio::test]
    async fn everything_is_stored_once_a_full_disk_has_room_again() {
        let disk = SimulatedDisk::default();
        let mut store = disk.store().unwrap();
        store.load().unwrap();
        let (sender, results) = channel();
        let thread = StoreThread::start(storage(Box::new(store)), move |input| {
            sender.send(input).unwrap_or_default()
        })
        .unwrap();
        let mut chain = Chain::new();
        let mut all = chain.batch_of(30);
        disk.lock().full_at = Some(0);
        for _ in 0..60 {
            thread.request(StoreRequest::Store(all.clone().into()));
            assert!(matches!(
                results.recv_timeout(TIMEOUT),
                Ok(Input::StoreFailed(reason)) if reason.contains("no space")
            ));
            // A load does not repeat the commit. It fails too, because reopening the file takes
            // room.
            thread.request(StoreRequest::Load(1, vec![all.tip]));
            assert!(matches!(results.recv_timeout(TIMEOUT), Ok(Input::ReadFailed(_))));
            assert!(matches!(
                results.recv_timeout(TIMEOUT),
                Ok(Input::Loaded { blocks, .. }) if blocks[0].1.is_none()
            ));
            let next = chain.batch();
            all = Batch { blocks: all.blocks.into_iter().chain(next.blocks).collect(), ..next };
        }
        disk.lock().full_at = None;
        // Sent before the node learns of the last failure. Its parent is still in the queue.
        let last = chain.batch();
        thread.request(StoreRequest::Store(Box::new(Batch {
            blocks: vec![Arc::clone(all.blocks.last().unwrap()), Arc::clone(&last.blocks[0])],
            ..last
        })));
        let Ok(Input::Stored(ids)) = results.recv_timeout(TIMEOUT) else { panic!("not stored") };
        assert_eq!(ids, chain.ids[1..], "each once, parents first");
        assert_eq!(thread.finish().await, Ok(()));
        assert_eq!(check(&mut disk.store().unwrap()), Some((chain.ids[91], 91)));
    }

    #[tokio::test]
    async fn abandoned_queue_is_discarded() {
        let Fixture { thread, log, lock, results } = fixture();
        let blocks = blocks(3);
        let held = lock.lock().unwrap();
        thread.request(StoreRequest::Store(batch(&blocks[0]).into()));
        while log.lock().unwrap().started == 0 {
            std::thread::yield_now();
        }
        thread.request(StoreRequest::Store(batch(&blocks[1]).into()));
        thread.request(StoreRequest::Store(batch(&blocks[2]).into()));
        // As in `abandon`, but before the lock is released.
        thread.abandoned.store(true, Ordering::Release);
        drop(held);
        thread.abandon().await;
        assert_eq!(
            log.lock().unwrap().commits,
            [(1, blocks[0].id())],
            "only the commit in progress completes"
        );
        assert_eq!(Arc::strong_count(&log), 1, "the store is closed");
        drop(results);
    }
}
