//! Plots on disk.

use rumormill_node::chain::{AccountId, Plot, PlotSource};
use rumormill_node::store::plot_file::{PlotFile, RUN_BYTES, compute_run, default_path};
use std::fs::OpenOptions;
use std::io::{ErrorKind, Seek, SeekFrom, Write};
use std::path::Path;

const HEADER_BYTES: u64 = 48;
const ENTRY_BYTES: u64 = 16;
const RUN_ENTRIES: u64 = RUN_BYTES / ENTRY_BYTES;

const MINER: AccountId = AccountId([5; 32]);

/// A run takes long to compute, so the tests share two.
fn runs() -> &'static [Plot; 2] {
    static RUNS: std::sync::LazyLock<[Plot; 2]> =
        std::sync::LazyLock::new(|| [compute_run(MINER, 0), compute_run(MINER, 1)]);
    &RUNS
}

#[test]
fn plot_grows_and_finds_the_closest_entry_of_all_runs() {
    let directory = tempfile::tempdir().unwrap();
    let path = default_path(directory.path());
    let mut plot = PlotFile::open_or_create(&path, MINER).unwrap();
    assert_eq!((plot.runs(), plot.closest(7).unwrap()), (0, None));
    plot.append(&runs()[0]).unwrap();
    drop(plot);
    // A run that was interrupted is replaced.
    OpenOptions::new().append(true).open(&path).unwrap().write_all(&[1; 1_000]).unwrap();
    let mut plot = PlotFile::open_or_create(&path, MINER).unwrap();
    assert_eq!(plot.runs(), 1);
    plot.append(&runs()[1]).unwrap();
    let plot = PlotFile::open(&path).unwrap();
    assert_eq!((plot.runs(), plot.miner()), (2, MINER));
    for challenge in
        [0, 1 << 63, u64::MAX, runs()[0].entries()[9].value, runs()[1].entries()[9].value + 1]
    {
        let in_memory = runs().iter().filter_map(|run| run.closest(challenge).unwrap());
        let expected = in_memory.min_by_key(|entry| entry.value.wrapping_sub(challenge));
        assert_eq!(plot.closest(challenge).unwrap(), expected, "{challenge}");
    }
}

/// Writes a run with other bytes from one entry to another.
fn damaged_plot(path: &Path, byte: u8, entries: std::ops::Range<u64>) {
    let _ = std::fs::remove_file(path);
    PlotFile::open_or_create(path, MINER).unwrap().append(&runs()[0]).unwrap();
    let mut file = OpenOptions::new().write(true).open(path).unwrap();
    file.seek(SeekFrom::Start(HEADER_BYTES + entries.start * ENTRY_BYTES)).unwrap();
    file.write_all(&vec![byte; ((entries.end - entries.start) * ENTRY_BYTES) as usize]).unwrap();
}

#[test]
fn damage_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let path = default_path(directory.path());
    for byte in [0, 0xff] {
        damaged_plot(&path, byte, RUN_ENTRIES / 2..RUN_ENTRIES - 64);
        let error = PlotFile::open(&path).err().unwrap().to_string();
        assert!(
            error.contains("plot: a part ")
                && error.ends_with("is damaged. Delete the plot, and make it again"),
            "{error}"
        );
        // Too small to be found at the start.
        let middle = RUN_ENTRIES / 2;
        damaged_plot(&path, byte, middle..middle + 1);
        let plot = PlotFile::open(&path).unwrap();
        // The search takes the wrong side in the middle, and ends beside it.
        let [low, high] = [9, RUN_ENTRIES as usize - 9]
            .map(|position| plot.closest(runs()[0].entries()[position].value));
        let (wrong, right) = if byte == 0 { (low, high) } else { (high, low) };
        assert!(right.unwrap().is_some() && wrong.unwrap_err().contains("is damaged"), "{byte}");
    }
}

#[test]
fn other_files_are_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("file");
    assert!(PlotFile::open(&path).err().unwrap().to_string().contains("file: "));
    for content in [&b"short"[..], &[7; 100]] {
        std::fs::write(&path, content).unwrap();
        assert_eq!(PlotFile::open(&path).err().unwrap().kind(), ErrorKind::InvalidData);
    }
    std::fs::remove_file(&path).unwrap();
    PlotFile::open_or_create(&path, MINER).unwrap();
    let error = PlotFile::open_or_create(&path, AccountId([6; 32])).err().unwrap();
    assert!(error.to_string().contains("another account"), "{error}");
}
