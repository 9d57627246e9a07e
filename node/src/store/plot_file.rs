//! Plots on disk.
//!
//! A file begins with `rumormill plot 1` and the id of the account. Then follow runs of 65,536
//! entries, each sorted by value. An entry has 16 bytes: value and index, big-endian. An
//! interrupted run is replaced when the plot grows again.

use crate::chain::seal::check_entry;
use crate::chain::{AccountId, Plot, PlotEntry, PlotSource};
use crate::util::lock;
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

const MAGIC: &[u8; 16] = b"rumormill plot 1";
const HEADER_BYTES: u64 = 48;
const ENTRY_BYTES: u64 = 16;
/// The number of entries in one sorted run of a plot file. A run takes 1 MiB, and about a second to
/// compute.
const RUN_ENTRIES: u64 = 1 << 16;
/// The size in bytes of one sorted run of a plot file, which is the step by which plots grow.
pub const RUN_BYTES: u64 = RUN_ENTRIES * ENTRY_BYTES;

/// How many evenly spaced entries are checked when a plot is opened. That takes a few seconds on a
/// hard disk.
const SAMPLES: u64 = 256;

/// A proof-of-space plot on disk. Its entries are read when they are needed.
pub struct PlotFile {
    miner: AccountId,
    file: Mutex<File>,
    runs: u64,
}

impl PlotFile {
    /// Opens a plot.
    ///
    /// # Errors
    /// The file cannot be read or is not a plot. The message contains the path.
    pub fn open(path: &Path) -> io::Result<Self> {
        Self::read(File::open(path)).map_err(|error| with_path(path, &error))
    }

    /// Opens the plot of an account to extend it, or creates it.
    ///
    /// # Errors
    /// The file cannot be used, or is the plot of another account. The message contains the path.
    pub fn open_or_create(path: &Path, miner: AccountId) -> io::Result<Self> {
        let open = || {
            let file = OpenOptions::new()
                .read(true)
                .write(true)
                .create(true)
                .truncate(false)
                .open(path)?;
            if file.metadata()?.len() == 0 {
                (&file).write_all(&[&MAGIC[..], &miner.0].concat())?;
            }
            let plot = Self::read(Ok(file))?;
            if plot.miner != miner {
                return Err(invalid(format!(
                    "this is the plot of another account, {}",
                    plot.miner.short()
                )));
            }
            Ok(plot)
        };
        open().map_err(|error| with_path(path, &error))
    }

    fn read(file: io::Result<File>) -> io::Result<Self> {
        let mut file = file?;
        let mut header = [0; HEADER_BYTES as usize];
        file.rewind()?;
        file.read_exact(&mut header).map_err(|error| match error.kind() {
            ErrorKind::UnexpectedEof => invalid("this is not a plot".to_owned()),
            _ => error,
        })?;
        let (magic, miner) = header.split_at(MAGIC.len());
        if magic != MAGIC {
            return Err(invalid("this is not a plot, or one of a newer version".to_owned()));
        }
        let runs = (file.metadata()?.len() - HEADER_BYTES) / RUN_BYTES;
        let mut id = [0; 32];
        id.copy_from_slice(miner);
        check_sample(&mut file, &AccountId(id), runs)?;
        Ok(Self { miner: AccountId(id), file: Mutex::new(file), runs })
    }

    /// Returns the number of entries in the plot's complete runs.
    pub fn entries(&self) -> u64 {
        self.runs() * RUN_ENTRIES
    }

    /// Returns the number of complete sorted runs in the plot file.
    pub fn runs(&self) -> u64 {
        self.runs
    }

    /// Appends the next run, computed with [`compute_run`].
    ///
    /// # Errors
    /// The run cannot be written. Earlier runs remain usable.
    pub fn append(&mut self, run: &Plot) -> io::Result<()> {
        let mut bytes = Vec::with_capacity(RUN_BYTES as usize);
        for PlotEntry { value, index } in run.entries() {
            bytes.extend_from_slice(&value.to_be_bytes());
            bytes.extend_from_slice(&index.to_be_bytes());
        }
        let mut file = lock(&self.file);
        file.seek(SeekFrom::Start(HEADER_BYTES + self.runs * RUN_BYTES))?;
        file.write_all(&bytes)?;
        super::directory::sync_file(&file)?;
        self.runs += 1;
        Ok(())
    }
}

/// Computes the entries of one sorted run of a miner's plot file.
pub fn compute_run(miner: AccountId, run: u64) -> Plot {
    Plot::new(miner, run * RUN_ENTRIES..(run + 1) * RUN_ENTRIES)
}

fn read_entry(file: &mut File, run: u64, position: u64) -> io::Result<PlotEntry> {
    file.seek(SeekFrom::Start(HEADER_BYTES + run * RUN_BYTES + position * ENTRY_BYTES))?;
    let mut bytes = [0; ENTRY_BYTES as usize];
    file.read_exact(&mut bytes)?;
    let entry = u128::from_be_bytes(bytes);
    Ok(PlotEntry { value: (entry >> 64) as u64, index: entry as u64 })
}

/// Checks entries from all parts of a plot.
fn check_sample(file: &mut File, miner: &AccountId, runs: u64) -> io::Result<()> {
    let entries = runs * RUN_ENTRIES;
    let count = SAMPLES.min(entries);
    for sample in 0..count {
        // The plot is divided into `count` equal parts, and the entry in the middle of each is
        // checked.
        let position = (2 * sample + 1) * (entries / count) / 2;
        let entry = read_entry(file, position / RUN_ENTRIES, position % RUN_ENTRIES)?;
        check_entry(miner, &entry).map_err(invalid)?;
    }
    Ok(())
}

/// Returns the first entry at or above `value` in one sorted run of a plot file, or the run's
/// lowest entry if there is none.
///
/// Damaged entries can lead the binary search far astray. Its result is correct if the entries on
/// both sides of where it ends are intact, so those two are checked.
fn closest_in(file: &mut File, miner: &AccountId, run: u64, value: u64) -> io::Result<PlotEntry> {
    let mut low = 0;
    let mut high = RUN_ENTRIES;
    let mut before = None;
    while low < high {
        let middle = (low + high) / 2;
        let entry = read_entry(file, run, middle)?;
        if entry.value < value {
            low = middle + 1;
            before = Some(entry);
        } else {
            high = middle;
        }
    }
    let found = read_entry(file, run, low % RUN_ENTRIES)?;
    for entry in before.iter().chain([&found]) {
        check_entry(miner, entry).map_err(invalid)?;
    }
    Ok(found)
}

impl PlotSource for PlotFile {
    fn miner(&self) -> AccountId {
        self.miner
    }

    fn closest(&self, challenge: u64) -> Result<Option<PlotEntry>, String> {
        let mut file = lock(&self.file);
        let found = (0..self.runs)
            .map(|run| closest_in(&mut file, &self.miner, run, challenge))
            .collect::<io::Result<Vec<_>>>();
        let found = found.map_err(|error| error.to_string())?;
        Ok(found.into_iter().min_by_key(|entry| entry.value.wrapping_sub(challenge)))
    }
}

fn invalid(message: String) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, message)
}

fn with_path(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

/// Returns the path of the plot file in a data directory.
pub fn default_path(directory: &Path) -> PathBuf {
    directory.join("plot")
}
