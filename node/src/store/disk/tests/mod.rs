mod crash;

use crate::chain::{BlockId, ChainId, ChainSpec, Ledger, StateSnapshot};
use crate::store::fixture::{Chain, check, spec};
use crate::store::limits::{CHAIN_FILE, FORMAT};
use crate::store::{Batch, DiskStore, MemoryStore, Store, StoreError};
use std::assert_matches;
use std::path::Path;

fn open(path: &Path) -> DiskStore {
    DiskStore::open(path, &spec()).unwrap()
}

#[test]
fn stores_load_what_was_committed() {
    let directory = tempfile::tempdir().unwrap();
    let stores: [Box<dyn Store>; 2] =
        [Box::new(MemoryStore::new()), Box::new(open(&directory.path().join("a/b")))];
    for mut store in stores {
        assert!(store.load().unwrap().is_none());
        let mut chain = Chain::new();
        store.commit(&chain.batch_of(3)).unwrap();
        let mut fork = chain.fork(5);
        store.commit(&chain.batch()).unwrap();
        let last = fork.batch_of(2);
        store.commit(&last).unwrap();
        assert_eq!(check(&mut *store), Some((last.tip, 5)));
        let stored = store.load().unwrap().unwrap();
        assert_eq!(stored.headers.len(), 6);
        assert!(store.block(&BlockId([1; 32])).unwrap().is_none());
        let disconnected = store.block(&chain.ids[4]).unwrap().unwrap();
        assert_eq!(disconnected.header.height, 4);
    }
}

/// The heights of the chain's blocks that a store has in full.
fn stored_heights(store: &mut DiskStore, chain: &Chain) -> Vec<usize> {
    (1..chain.ids.len())
        .filter(|height| store.block(&chain.ids[*height]).unwrap().is_some())
        .collect()
}

#[test]
fn pruning_removes_old_blocks_of_all_branches_and_keeps_their_headers() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let mut fork = chain.fork(5);
    let mut store = open(directory.path());
    store.commit(&fork.batch()).unwrap();
    store.commit(&chain.batch_of(5)).unwrap();

    store.commit(&Batch { first_block: 3, ..chain.batch() }).unwrap();
    store.commit(&Batch { first_block: 5, ..chain.batch() }).unwrap();
    drop(store);

    let mut store = open(directory.path());
    assert_eq!(stored_heights(&mut store, &chain), [5, 6, 7]);
    assert!(store.block(&fork.ids[1]).unwrap().is_none());
    let checked = store.check(|_, _| {}).unwrap();
    assert_eq!((checked.height, checked.blocks, checked.missing), (7, 3, 5));
}

#[test]
fn chain_can_start_from_a_snapshot_and_get_its_old_blocks_later() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let history = chain.batch_of(4);
    let headers = history.blocks.iter().map(|block| block.header).collect();
    let snapshot = Some(StateSnapshot { id: history.tip, state: history.state.clone() });
    open(directory.path())
        .commit(&Batch { headers, snapshot, first_block: 5, ..chain.batch() })
        .unwrap();

    let mut store = open(directory.path());
    let stored = store.load().unwrap().unwrap();
    assert_eq!((stored.headers.len(), stored.first_block), (5, 5));
    assert_eq!(stored.snapshot.unwrap().state.root(), history.state.root());
    assert_eq!(stored_heights(&mut store, &chain), [5]);

    store.commit(&Batch::new(history.blocks, stored.tip, stored.state)).unwrap();
    assert_eq!(check(&mut store), Some((chain.ids[5], 5)));
}

#[test]
fn only_a_hole_in_the_main_chain_is_damage() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let side = chain.fork(5).block();
    let mut store = open(directory.path());
    store.commit(&Batch { headers: vec![side.header], ..chain.batch_of(3) }).unwrap();
    assert_eq!(store.check(|_, _| {}).unwrap().blocks, 3);

    let skipped = chain.block();
    let batch = chain.batch();
    store.commit(&Batch { headers: vec![skipped.header], ..batch.clone() }).unwrap();
    assert_eq!(store.missing_blocks(2).unwrap(), [skipped.id()]);
    assert_eq!(store.check(|_, _| {}).unwrap().blocks, 4);

    // The block is fetched, and then lost.
    store.commit(&Batch { blocks: vec![skipped.clone()], ..batch }).unwrap();
    let lose_block = |_: &DiskStore, database: &mut redb::Database| {
        let write = database.begin_write()?;
        write.open_table(crate::store::layout::BLOCKS)?.remove(&skipped.id().0)?;
        Ok(write.commit()?)
    };
    store.run(lose_block).unwrap();
    assert!(store.check(|_, _| {}).unwrap_err().to_string().contains("missing 1 of its blocks"));
}

#[test]
fn pruned_blocks_are_no_damage_once_the_node_wants_them_again() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let mut store = open(directory.path());
    store.commit(&Batch { first_block: 4, ..chain.batch_of(5) }).unwrap();
    store.commit(&chain.batch()).unwrap();

    let checked = store.check(|_, _| {}).unwrap();
    assert_eq!((checked.blocks, checked.missing), (3, 3));
}

#[test]
fn newer_snapshot_replaces_the_stored_one() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    for _ in 0..3 {
        let batch = chain.batch_of(2);
        let snapshot = StateSnapshot { id: batch.tip, state: batch.state.clone() };
        open(directory.path())
            .commit(&Batch { snapshot: Some(snapshot.clone()), ..batch })
            .unwrap();

        let stored = open(directory.path()).load().unwrap().unwrap().snapshot.unwrap();
        assert_eq!((stored.id, stored.state.root()), (snapshot.id, snapshot.state.root()));
    }
}

#[test]
fn final_block_stays_until_it_is_cleared() {
    let directory = tempfile::tempdir().unwrap();
    let (mut chain, mut store) = (Chain::new(), open(directory.path()));
    store.commit(&chain.batch_of(3)).unwrap();
    assert_eq!(store.clear_finality().unwrap(), None);
    let finalized = Some(chain.ids[2]);
    store.commit(&Batch { finalized, ..chain.batch() }).unwrap();
    store.commit(&chain.batch()).unwrap();
    drop(store);
    let mut store = open(directory.path());
    assert_eq!(
        (store.load().unwrap().unwrap().finalized, store.clear_finality().unwrap()),
        (finalized, finalized)
    );
    assert_eq!(
        (store.load().unwrap().unwrap().finalized, check(&mut store)),
        (None, Some((chain.ids[5], 5)))
    );
}

#[test]
fn data_of_protocols_is_changed_key_by_key() {
    let directory = tempfile::tempdir().unwrap();
    let (mut chain, mut store) = (Chain::new(), open(directory.path()));
    let key = |protocol: &str, key: &str| (protocol.to_owned(), key.to_owned());
    let first = [key("raft", "term"), key("raft", "vote"), key("other", "term")]
        .map(|key| (key, Some(vec![1])));
    let second = [(key("raft", "term"), Some(vec![2])), (key("raft", "vote"), None)];
    for protocols in [first.into(), second.into(), [].into()] {
        store.commit(&Batch { protocols, ..chain.batch() }).unwrap();
    }
    drop(store);
    let stored = open(directory.path()).load().unwrap().unwrap().protocols;
    assert_eq!(stored, [(key("raft", "term"), vec![2]), (key("other", "term"), vec![1])].into());
}

#[test]
fn chain_continues_after_reopening() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let mut store = open(directory.path());
    store.commit(&chain.batch_of(10)).unwrap();
    drop(store);
    // A commit does not need a load before it.
    let mut store = open(directory.path());
    store.commit(&chain.batch()).unwrap();
    drop(store);
    let mut store = open(directory.path());
    assert_eq!(check(&mut store), Some((chain.ids[11], 11)));
    store.commit(&chain.batch()).unwrap();
    assert_eq!(check(&mut store), Some((chain.ids[12], 12)));
}

#[test]
fn ledger_is_restored_from_a_store() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let mut store = open(directory.path());
    store.commit(&chain.batch_of(20)).unwrap();
    drop(store);
    let mut store = open(directory.path());
    let stored = store.load().unwrap().unwrap();
    let spec = std::sync::Arc::new(spec());
    let ledger = Ledger::restore(spec, stored).unwrap();
    assert_eq!((ledger.tip().id, ledger.tip().height), (chain.ids[20], 20));
    for height in 1..=20 {
        let id = ledger.at_height(height).unwrap();
        assert!(ledger.has_body(&id) && store.block(&id).unwrap().is_some());
    }
}

#[test]
fn chain_of_genesis_alone_is_stored() {
    let directory = tempfile::tempdir().unwrap();
    let (genesis, state) = spec().genesis();
    let mut store = open(directory.path());
    store.commit(&Batch::new(Vec::new(), genesis.id(), state)).unwrap();
    drop(store);
    let stored = open(directory.path()).load().unwrap().unwrap();
    assert_eq!((stored.headers.len(), stored.tip), (0, genesis.id()));
    assert_eq!(stored.state.root(), genesis.header.state_root);
}

#[test]
fn store_of_another_chain_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    drop(open(directory.path()));
    let other = ChainSpec { chain: ChainId(77), ..spec() };
    let error = DiskStore::open(directory.path(), &other).err().unwrap();
    let StoreError::OtherChain { path, found, expected } = &error else { panic!("{error}") };
    assert_eq!(path, directory.path());
    assert_eq!((found.chain, found.genesis), (spec().chain, spec().genesis_id()));
    assert_eq!((expected.chain, expected.genesis), (other.chain, other.genesis_id()));
    // The attempt changed nothing.
    drop(open(directory.path()));
}

#[test]
fn newer_format_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    drop(open(directory.path()));
    let database = redb::Database::open(directory.path().join(CHAIN_FILE)).unwrap();
    let write = database.begin_write().unwrap();
    let later = (FORMAT + 1).to_le_bytes();
    write
        .open_table(crate::store::layout::META)
        .unwrap()
        .insert("format", later.as_slice())
        .unwrap();
    write.commit().unwrap();
    drop(database);
    let error = DiskStore::open(directory.path(), &spec()).err().unwrap();
    assert!(
        matches!(
            error,
            StoreError::NewerFormat { found, known: FORMAT, .. } if found == FORMAT + 1
        ),
        "{error}"
    );
}

#[test]
fn store_that_is_open_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let _first = open(directory.path());
    let error = DiskStore::open(directory.path(), &spec()).err().unwrap();
    assert_matches!(&error, StoreError::Locked { path, .. } if path == directory.path(), "{error}");
}

#[test]
fn file_in_place_of_the_directory_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("file");
    std::fs::write(&file, "x").unwrap();
    let error = DiskStore::open(&file, &spec()).err().unwrap();
    assert_matches!(error, StoreError::NotWritable { .. }, "{error}");
    let error = DiskStore::open(&file.join("under"), &spec()).err().unwrap();
    assert_matches!(error, StoreError::NotWritable { .. }, "{error}");
}

#[test]
fn partially_created_database_is_replaced() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("chain.redb.new"), [0; 5_000]).unwrap();
    let mut store = open(directory.path());
    assert!(store.load().unwrap().is_none());
    assert!(!directory.path().join("chain.redb.new").exists());
}

#[test]
fn batch_with_the_wrong_state_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let first = chain.batch();
    let mut wrong = chain.batch();
    wrong.state = first.state.clone();
    let mut store = open(directory.path());
    store.commit(&first).unwrap();
    assert_matches!(store.commit(&wrong), Err(StoreError::InvalidBatch(_)));
    assert_eq!(check(&mut store), Some((first.tip, 1)));
}

#[test]
fn block_without_its_parent_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let first = chain.batch();
    let _lost = chain.batch();
    let mut store = open(directory.path());
    store.commit(&first).unwrap();
    assert_matches!(store.commit(&chain.batch()), Err(StoreError::InvalidBatch(_)));
    assert_eq!(check(&mut store), Some((first.tip, 1)));
}

#[test]
fn file_that_is_not_a_database_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    for bytes in [&b""[..], b"hello", &[0; 10_000], &[255; 10_000]] {
        std::fs::write(directory.path().join(CHAIN_FILE), bytes).unwrap();
        let error = DiskStore::open(directory.path(), &spec()).err().unwrap();
        assert_matches!(error, StoreError::Damaged(_), "{error}");
    }
}

/// A single damaged byte leads to an error or has no effect.
fn damage_bytes(count: usize) {
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let mut store = open(directory.path());
    store.commit(&chain.batch_of(30)).unwrap();
    drop(store);
    let file = directory.path().join(CHAIN_FILE);
    let good = std::fs::read(&file).unwrap();
    // Most of a new file is zeros.
    let used: Vec<usize> = (0..good.len()).filter(|&offset| good[offset] != 0).collect();
    let mut errors = 0;
    for offset in used.iter().step_by(used.len() / count) {
        let mut bytes = good.clone();
        bytes[*offset] ^= 0x41;
        std::fs::write(&file, &bytes).unwrap();
        let Ok(mut store) = DiskStore::open(directory.path(), &spec()) else {
            errors += 1;
            continue;
        };
        match store.load() {
            Ok(Some(stored)) => {
                assert!(chain.ids.contains(&stored.tip));
                for id in &chain.ids[1..] {
                    match store.block(id) {
                        Ok(Some(block)) => assert_eq!(block.id(), *id),
                        Ok(None) => {}
                        Err(_) => errors += 1,
                    }
                }
            }
            Ok(None) => {}
            Err(_) => errors += 1,
        }
    }
    assert!(errors > count / 20, "{errors}");
}

#[test]
fn damaged_data_is_never_returned() {
    damage_bytes(60);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn damaged_data_is_never_returned_from_more_places() {
    damage_bytes(400);
}

/// Prints the memory and time that the store takes: `cargo test --release --lib
/// store::disk::tests::by_hand_memory -- --ignored --nocapture`.
#[test]
#[ignore = "measures the whole process, so it must run alone"]
#[cfg(target_os = "linux")]
fn by_hand_memory() {
    let resident = || {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let line = status.lines().find(|line| line.starts_with("VmRSS")).unwrap().to_owned();
        line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap()
    };
    let directory = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let batches: Vec<_> = (0..2_000).map(|_| chain.batch()).collect();
    let before = resident();
    let mut store = open(directory.path());
    let opened = resident();
    let begin = std::time::Instant::now();
    for batch in &batches {
        store.commit(batch).unwrap();
    }
    let (each, committed) = (begin.elapsed() / 2_000, resident());
    for id in &chain.ids[1..] {
        store.block(id).unwrap().unwrap();
    }
    let read = resident();
    drop(store);
    let closed = resident();
    let begin = std::time::Instant::now();
    let stored = open(directory.path()).load().unwrap().unwrap();
    let file = std::fs::metadata(directory.path().join(CHAIN_FILE)).unwrap().len();
    println!(
        "KiB: opening +{}, 2000 commits of {each:?} +{}, reading all +{}, closing {}, file {}; \
         load {:?}, {} headers",
        opened - before,
        committed - opened,
        read - committed,
        closed as i64 - read as i64,
        file / 1024,
        begin.elapsed(),
        stored.headers.len()
    );
    assert!(read - before < 8 << 10, "{} KiB", read - before);
}

/// Needs a file system of a few MiB in `RUMORMILL_TEST_SMALL_DISK`
/// (`mount -t tmpfs -o size=4m tmpfs <directory>`).
#[test]
#[ignore = "needs a small file system"]
fn by_hand_commit_to_a_real_full_disk_can_be_retried() {
    let directory = std::env::var_os("RUMORMILL_TEST_SMALL_DISK").unwrap();
    let directory = Path::new(&directory);
    let filler = directory.join("filler");
    std::fs::write(&filler, vec![1; 2 << 20]).unwrap();
    let data = directory.join("data");
    let mut store = open(&data);
    let mut chain = Chain::new();
    let mut failed = 0;
    while failed < 3 {
        let before = chain.height();
        if let Err(error) = store.commit(&chain.batch_of(50)) {
            assert_matches!(error, StoreError::Full { .. }, "{error}");
            failed += 1;
            println!("full above block {before}: {error}");
        }
    }
    std::fs::remove_file(&filler).unwrap();
    let last = chain.batch();
    store.commit(&last).unwrap();
    assert_eq!(check(&mut store), Some((last.tip, chain.height())));
    drop(store);
    assert_eq!(check(&mut open(&data)), Some((last.tip, chain.height())));
}

#[test]
fn payments_are_stored_with_the_batch_even_without_a_block() {
    use crate::chain::{Payment, PaymentChanges, PaymentStatus, StoredPayments};
    let (directory, spec) = (tempfile::tempdir().unwrap(), ChainSpec::lab());
    let [first, second, other] = [0, 1, 2].map(|nonce| crate::testing::chain::pay(0, nonce, 5, 1));
    let payment = |transaction| Payment {
        transaction,
        status: PaymentStatus::Returned,
        since: 7,
        is_kept: true,
        dropped_at: Some(3),
    };
    let changes = [
        PaymentChanges {
            payments: [first, second].map(|new| (new.id(), Some(payment(new)))).into(),
            mempool: Some(vec![other]),
        },
        PaymentChanges { payments: [(first.id(), None)].into(), mempool: None },
    ];
    for payments in changes {
        let batch =
            Batch { payments, ..Batch::new(Vec::new(), spec.genesis_id(), spec.genesis().1) };
        DiskStore::open(directory.path(), &spec).unwrap().commit(&batch).unwrap();
    }
    let stored = DiskStore::open(directory.path(), &spec).unwrap().load().unwrap().unwrap();
    assert_eq!(
        stored.payments,
        StoredPayments { payments: [(second.id(), payment(second))].into(), mempool: vec![other] }
    );
}

/// Neither the name of a stored value nor the id of the final block has a checksum of its own.
#[test]
fn check_notices_damage_outside_of_the_chain() {
    for was_killed in [false, true] {
        for damaged in [&b"last-vote"[..], &[0xab; 32]] {
            let directory = tempfile::tempdir().unwrap();
            let file = directory.path().join(CHAIN_FILE);
            let mut batch = Chain::new().batch_of(3);
            batch.protocols.insert(("raft".to_owned(), "last-vote".to_owned()), Some(vec![1]));
            batch.finalized = Some(BlockId([0xab; 32]));
            let mut store = open(directory.path());
            store.commit(&batch).unwrap();
            let unclosed = std::fs::read(&file).unwrap();
            drop(store);
            let mut bytes = if was_killed { unclosed } else { std::fs::read(&file).unwrap() };

            std::fs::write(&file, &bytes).unwrap();
            assert_eq!(open(directory.path()).check(|_, _| {}).unwrap().blocks, 3);

            while let Some(offset) =
                bytes.windows(damaged.len()).position(|window| window == damaged)
            {
                bytes[offset] ^= 1;
            }
            std::fs::write(&file, &bytes).unwrap();
            let checked = DiskStore::open(directory.path(), &spec())
                .and_then(|mut store| store.check(|_, _| {}));
            assert!(
                matches!(checked, Err(StoreError::Damaged(_))),
                "killed: {was_killed}, {checked:?}"
            );
        }
    }
}
