//! What a store contains after power failures, on full disks, and after its process was killed.

use crate::chain::BlockId;
use crate::store::disk_fixture::SimulatedDisk;
use crate::store::fixture::{Chain, check, spec};
use crate::store::{Batch, DataDirectory, DiskStore, Store, StoreError};
use std::assert_matches;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

/// The bytes of a disk with an empty store.
fn empty_store() -> Vec<u8> {
    let disk = SimulatedDisk::default();
    drop(disk.store().unwrap());
    std::mem::take(&mut disk.lock().bytes)
}

struct Run {
    /// Tips of all batches, in order.
    tips: Vec<BlockId>,
    /// Batches committed without an error.
    committed: usize,
    completed: bool,
}

/// Commits several batches, with a reorg, until one fails.
fn commit_batches(disk: &SimulatedDisk) -> Run {
    let mut chain = Chain::new();
    let mut batches = vec![chain.batch(), chain.batch_of(3), chain.batch()];
    let mut fork = chain.fork(9);
    batches.extend([chain.batch(), fork.batch_of(2), fork.batch_of(40), fork.batch()]);
    let mut run = Run {
        tips: batches.iter().map(|batch| batch.tip).collect(),
        committed: 0,
        completed: false,
    };
    let Ok(mut store) = disk.store() else { return run };
    if store.load().is_ok() {
        run.committed = batches.iter().take_while(|batch| store.commit(batch).is_ok()).count();
    }
    drop(store);
    run.completed = run.committed == batches.len() && !disk.lock().failed;
    run
}

#[test]
fn power_failure_loses_no_committed_batch() {
    fail_at_each(22);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn power_failure_at_more_steps_loses_no_committed_batch() {
    fail_at_each(5);
}

#[test]
#[ignore = "takes a minute"]
fn by_hand_power_failure_at_any_step_loses_no_committed_batch() {
    fail_at_each(1);
}

/// The power fails at one step out of `distance`.
fn fail_at_each(distance: usize) {
    let empty = empty_store();
    for step in (0..).step_by(distance) {
        let disk = SimulatedDisk::with(empty.clone());
        disk.lock().fails_at = Some(step);
        let run = commit_batches(&disk);
        for (kind, bytes) in disk.contents_after_failure().into_iter().enumerate() {
            let disk = SimulatedDisk::with(bytes.clone());
            let mut store =
                disk.store().unwrap_or_else(|error| panic!("step {step}, {kind}: {error}"));
            let tip = check(&mut store);
            let found = match tip {
                None => 0,
                Some((tip, _)) => 1 + run.tips.iter().position(|other| *other == tip).unwrap(),
            };
            let committed = run.committed;
            assert!(
                found == committed || found == committed + 1,
                "step {step}, {kind}: {found} of {committed} batches"
            );
            drop(store);
            // The repair of the file can be interrupted, too.
            if step % 9 == 0 && kind == 2 {
                for repair_step in 0.. {
                    let disk = SimulatedDisk::with(bytes.clone());
                    disk.lock().fails_at = Some(repair_step);
                    let repaired = disk.store().is_ok();
                    for bytes in disk.contents_after_failure() {
                        let found = check(&mut SimulatedDisk::with(bytes).store().unwrap());
                        assert_eq!(found, tip, "step {step}, {kind}, {repair_step}");
                    }
                    if repaired {
                        break;
                    }
                }
            }
            assert!(commit_batches(&disk).completed, "the store remains usable");
        }
        if run.completed {
            assert!(step > 30, "only {step} steps");
            return;
        }
    }
}

#[test]
fn commit_to_a_full_disk_fails_and_can_be_retried() {
    let empty = empty_store();
    let mut chain = Chain::new();
    let first = chain.batch_of(5);
    let second = chain.batch_of(60);
    let third = chain.batch();
    for step in 0.. {
        let disk = SimulatedDisk::with(empty.clone());
        let mut store = disk.store().unwrap();
        store.commit(&first).unwrap();
        let full_at = disk.lock().steps + step;
        disk.lock().full_at = Some(full_at);
        let result = store.commit(&second);
        if result.is_ok() {
            assert!(step > 3);
            return;
        }
        assert_matches!(result, Err(StoreError::Full { .. }));
        assert_matches!(store.commit(&second), Err(StoreError::Full { .. }));
        disk.lock().full_at = None;
        assert!(store.block(&first.tip).unwrap().is_some());
        if step % 2 == 0 {
            store.commit(&second).unwrap();
            store.commit(&third).unwrap();
        } else {
            // The blocks of a failed batch can be committed with the next one.
            let blocks = second.blocks.iter().chain(&third.blocks).cloned().collect();
            store.commit(&Batch { blocks, ..third.clone() }).unwrap();
        }
        assert_eq!(check(&mut store), Some((third.tip, 66)));
        drop(store);
        assert_eq!(check(&mut disk.store().unwrap()), Some((third.tip, 66)));
    }
}

/// The data directory of the child process.
const CHILD_DIRECTORY: &str = "RUMORMILL_TEST_STORE";

/// Commits batches until it is killed. Runs only as a child process of the next test.
#[test]
fn child() {
    let Some(path) = std::env::var_os(CHILD_DIRECTORY) else {
        return;
    };
    let directory = DataDirectory::open(Path::new(&path)).unwrap();
    let mut store = DiskStore::open(directory.path(), &spec()).unwrap();
    let mut chain = Chain::new();
    if let Some((_, height)) = check(&mut store) {
        chain.batch_of(height as usize);
    }
    loop {
        let count = 1 + chain.height() as usize % 5;
        let batch = chain.batch_of(count);
        println!("commits {}", chain.height());
        store.commit(&batch).unwrap();
        println!("committed {}", chain.height());
    }
}

#[test]
fn killed_process_loses_no_committed_batch() {
    let directory = tempfile::tempdir().unwrap();
    let mut last_height = 0;
    // Kills the child alternately after and during a commit.
    for last_line in [2, 5, 8, 11, 14, 17] {
        let mut child = Command::new(std::env::args_os().next().unwrap())
            .args(["--exact", "store::disk::tests::crash::child", "--nocapture"])
            .env(CHILD_DIRECTORY, directory.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut committed = last_height;
        let mut lines = 0;
        // Lines that the child printed before it died still arrive. The test harness writes to the
        // first one.
        for line in BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok) {
            if let Some((_, height)) = line.split_once("committed ") {
                committed = height.parse().unwrap();
            } else if !line.contains("commits ") {
                continue;
            }
            lines += 1;
            if lines == last_line {
                child.kill().unwrap();
            }
        }
        child.wait().unwrap();
        assert!(committed > last_height, "the child committed nothing before line {last_line}");
        let mut store = DiskStore::open(directory.path(), &spec()).unwrap();
        let (_, height) = check(&mut store).unwrap();
        assert!(height >= committed, "{height} of {committed}");
        last_height = height;
    }
}
