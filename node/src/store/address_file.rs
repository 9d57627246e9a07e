//! The address book file: JSON, replaced atomically.
//!
//! A file that is not a valid address book is renamed, and the node starts with an empty book. A
//! file that cannot be read, e.g. because of a disk error, may be valid: the node neither renames
//! nor overwrites it.

use super::addresses::VERSION;
use super::directory::replace_file;
use super::limits::{ADDRESSES_BYTES, ADDRESSES_FILE, ADDRESSES_KEPT_ASIDE};
use super::text_file::text_of;
use super::{DiskSwitch, SavedAddresses, StoreError};
use crate::util::lock;
use std::fs::File;
use std::io::{Error, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

/// A handle to a saved address book, in a file or in memory. Clones refer to the same book.
#[derive(Clone, Debug)]
pub struct AddressFile {
    place: Place,
    disk: DiskSwitch,
    /// Whether the last [`AddressFile::load`] failed to read the file, which may be valid and so
    /// must not be overwritten.
    unreadable: Arc<AtomicBool>,
}

#[derive(Clone, Debug)]
enum Place {
    File(PathBuf),
    Memory(Arc<Mutex<Option<SavedAddresses>>>),
}

impl AddressFile {
    /// Returns the address file of a data directory. The directory must exist and should be locked
    /// by a [`DataDirectory`](super::DataDirectory).
    pub fn in_directory(directory: &Path) -> Self {
        Self::new(Place::File(directory.join(ADDRESSES_FILE)))
    }

    /// Creates an address file that exists only in memory, for nodes that do not outlive the
    /// process.
    pub fn in_memory() -> Self {
        Self::new(Place::Memory(Arc::default()))
    }

    fn new(place: Place) -> Self {
        Self { place, disk: DiskSwitch::default(), unreadable: Arc::default() }
    }

    /// Puts the address file on a simulated disk, so that saving fails while that is full.
    #[must_use]
    pub fn with_disk(self, disk: DiskSwitch) -> Self {
        Self { disk, ..self }
    }

    /// Loads the address book. Returns a warning if there is one that cannot be loaded.
    pub fn load(&self) -> (Option<SavedAddresses>, Option<String>) {
        let path = match &self.place {
            Place::Memory(saved) => return (lock(saved).clone(), None),
            Place::File(path) => path,
        };

        let result = read(path);
        let is_invalid = |error: &Error| {
            matches!(error.kind(), ErrorKind::InvalidData | ErrorKind::UnexpectedEof)
        };
        let is_unreadable = result.as_ref().is_err_and(|error| !is_invalid(error));
        self.unreadable.store(is_unreadable, Ordering::Release);

        match result {
            Ok(saved) => (saved, None),
            Err(error) if is_invalid(&error) => (None, Some(set_aside(path, &error))),
            Err(error) => {
                let warning = format!(
                    "cannot read the address book {}: {error}. This run does not save addresses, \
                 so that the file is not lost. Make it readable and restart the node",
                    path.display()
                );
                (None, Some(warning))
            }
        }
    }

    /// Replaces the saved address book atomically.
    ///
    /// # Errors
    /// [`StoreError::Full`], or [`StoreError::NotWritable`], which is also the error if the last
    /// [`AddressFile::load`] could not read the file.
    pub fn save(&self, saved: &SavedAddresses) -> Result<(), StoreError> {
        if self.disk.is_full() {
            return Err(StoreError::Full { path: PathBuf::from(ADDRESSES_FILE) });
        }
        let path = match &self.place {
            Place::Memory(place) => {
                *lock(place) = Some(saved.clone());
                return Ok(());
            }
            Place::File(path) => path,
        };
        let written = if self.unreadable.load(Ordering::Acquire) {
            Err(Error::other("the existing file could not be read and may be valid"))
        } else {
            serde_json::to_vec(saved)
                .map_err(Error::from)
                .and_then(|bytes| replace_file(path, &bytes))
        };
        written.map_err(|error| match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
                StoreError::Full { path: path.clone() }
            }
            _ => StoreError::NotWritable { path: path.clone(), reason: error.to_string() },
        })
    }
}

/// Reads and parses an address book, or returns `None` if the file does not exist.
fn read(path: &Path) -> Result<Option<SavedAddresses>, Error> {
    let invalid = |reason: String| Err(Error::new(ErrorKind::InvalidData, reason));
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let metadata = file.metadata()?;
    if !metadata.is_file() {
        return invalid("it is not a file".to_owned());
    }
    if metadata.len() > ADDRESSES_BYTES {
        return invalid(format!("it is longer than {ADDRESSES_BYTES} bytes"));
    }
    let text = text_of(file, ADDRESSES_BYTES)?;
    /// The version field, which all formats of the address file have in common.
    #[derive(serde::Deserialize)]
    struct Version {
        version: u32,
    }
    let Version { version } = serde_json::from_str(&text)?;
    if version != VERSION {
        return invalid(format!(
            "it has format {version}, and this version reads format {VERSION}"
        ));
    }
    Ok(Some(serde_json::from_str(&text)?))
}

/// Renames an invalid address book, and returns a warning.
fn set_aside(path: &Path, reason: &Error) -> String {
    // If all names are taken, the last one is overwritten.
    let name = |number| path.with_file_name(format!("{ADDRESSES_FILE}.broken-{number}"));
    let free =
        (1..ADDRESSES_KEPT_ASIDE).map(name).find(|name| std::fs::symlink_metadata(name).is_err());
    let renamed = free.unwrap_or_else(|| name(ADDRESSES_KEPT_ASIDE));
    let result = match std::fs::rename(path, &renamed) {
        Ok(()) => format!("It was renamed to {}", renamed.display()),
        Err(error) => format!("It cannot be renamed: {error}"),
    };
    format!(
        "invalid address book {}: {reason}. {result}. The node starts with an empty one",
        path.display()
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::NodeId;
    use crate::store::{AddressSource, SavedAddress};
    use std::assert_matches;
    use std::fs;
    use std::net::SocketAddr;

    fn book(count: u16) -> SavedAddresses {
        let address = |n: u16| SocketAddr::from(([8, 8, 8, 8], n));
        let addresses = (1..=count).map(|n| SavedAddress {
            address: address(n),
            node: (n % 2 == 0).then_some(NodeId([7; 32])),
            source: match n % 5 {
                0 => AddressSource::Own,
                1 => AddressSource::Ipv4([8, 8]),
                2 => AddressSource::Ipv6([0x20, 1, 2, 3]),
                3 => AddressSource::Node([1; 8]),
                _ => AddressSource::Seed("seed.example.org".into()),
            },
            seen: u64::from(n),
            since: 1,
            tried: n % 3 == 0,
            attempts: n,
            successes: n / 2,
        });
        SavedAddresses {
            anchors: vec![address(1), address(2)],
            addresses: addresses.collect(),
            ..SavedAddresses::default()
        }
    }

    fn file_names(directory: &Path) -> Vec<String> {
        let mut names: Vec<_> = fs::read_dir(directory)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        names
    }

    #[test]
    fn saved_book_is_loaded() {
        let directory = tempfile::tempdir().unwrap();
        for file in [AddressFile::in_directory(directory.path()), AddressFile::in_memory()] {
            assert_eq!(file.load(), (None, None));
            for count in [0, 10, 3] {
                file.save(&book(count)).unwrap();
                assert_eq!(file.load(), (Some(book(count)), None));
            }
        }
        assert_eq!(file_names(directory.path()), ["addresses.json"]);
    }

    /// Later versions must read this.
    #[test]
    fn format_1_is_loaded() {
        let directory = tempfile::tempdir().unwrap();
        let text = r#"{"version":1,"anchors":["8.8.8.8:1"],
        "addresses":[{"address":"8.8.8.8:1","node":null,"teller":{"ipv4":[8,8]},
        "seen":5,"since":1,"tried":true,"attempts":2,"successes":1}]}"#;
        let path = directory.path().join("addresses.json");
        fs::write(&path, format!("\u{feff}{text}")).unwrap();
        let marked = AddressFile::in_directory(directory.path()).load();
        fs::write(&path, text).unwrap();
        let (saved, warning) = AddressFile::in_directory(directory.path()).load();
        assert_eq!((&saved, &warning), (&marked.0, &None));
        let saved = saved.unwrap();
        assert_eq!(saved.anchors, ["8.8.8.8:1".parse().unwrap()]);
        assert_eq!(
            (&saved.addresses[0].source, saved.addresses[0].seen),
            (&AddressSource::Ipv4([8, 8]), 5)
        );
    }

    #[test]
    fn invalid_file_is_renamed() {
        let directory = tempfile::tempdir().unwrap();
        let file = AddressFile::in_directory(directory.path());
        let path = directory.path().join("addresses.json");
        file.save(&book(20)).unwrap();
        let valid = fs::read(&path).unwrap();
        let long = vec![b' '; usize::try_from(ADDRESSES_BYTES).unwrap() + 1];
        let invalid: [(&[u8], &str); 8] = [
            (b"", "EOF"),
            (&valid[..valid.len() / 2], "EOF"),
            (b"\x00\xff\xfe not text", "NUL byte"),
            (b"{\"peers\": []}", "version"),
            (b"{\"version\": 2, \"anchors\": [], \"addresses\": []}", "format 2"),
            (
                b"{\"version\": 1, \"anchors\": [], \"addresses\": [{\"address\": \"nowhere\"}]}",
                "invalid socket address",
            ),
            (b"[[[[[[", "invalid type"),
            (&long, "longer than"),
        ];
        for (number, (bytes, reason)) in (1..).zip(invalid) {
            fs::write(&path, bytes).unwrap();
            let (saved, warning) = file.load();
            let warning = warning.unwrap();
            let renamed = format!("addresses.json.broken-{number}");
            assert_eq!(saved, None);
            assert!(warning.contains(reason) && warning.contains(&renamed), "{warning}");
            assert_eq!(fs::read(directory.path().join(renamed)).unwrap(), bytes);
            assert_eq!(file.load(), (None, None));
        }
        fs::create_dir(&path).unwrap();
        assert!(file.load().1.unwrap().contains("not a file"));
        file.save(&book(1)).unwrap();
        assert_eq!(file.load(), (Some(book(1)), None));
    }

    #[test]
    fn number_of_renamed_files_is_limited() {
        let directory = tempfile::tempdir().unwrap();
        let file = AddressFile::in_directory(directory.path());
        for number in 0..=ADDRESSES_KEPT_ASIDE {
            fs::write(directory.path().join("addresses.json"), format!("invalid {number}"))
                .unwrap();
            assert!(file.load().1.is_some());
        }
        assert_eq!(
            file_names(directory.path()).len(),
            usize::try_from(ADDRESSES_KEPT_ASIDE).unwrap()
        );
    }

    #[test]
    fn failed_save_keeps_the_last_book() {
        let directory = tempfile::tempdir().unwrap();
        let disk = DiskSwitch::default();
        for file in [AddressFile::in_directory(directory.path()), AddressFile::in_memory()] {
            let file = file.with_disk(disk.clone());
            file.save(&book(2)).unwrap();
            disk.set_full(true);
            assert_matches!(file.save(&book(3)), Err(StoreError::Full { .. }));
            assert_eq!(file.load(), (Some(book(2)), None));
            disk.set_full(false);
            file.save(&book(3)).unwrap();
            assert_eq!(file.load().0, Some(book(3)));
        }
        let missing = AddressFile::in_directory(&directory.path().join("missing"));
        let error = missing.save(&book(1)).unwrap_err();
        assert_matches!(error, StoreError::NotWritable { .. }, "{error}");
        // A crash may leave a partial temporary file.
        fs::write(directory.path().join("addresses.json.new"), "half").unwrap();
        let file = AddressFile::in_directory(directory.path());
        assert_eq!(file.load().0, Some(book(3)));
        file.save(&book(4)).unwrap();
        assert_eq!(file_names(directory.path()), ["addresses.json"]);
    }

    #[cfg(unix)]
    #[test]
    fn unreadable_file_is_not_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("addresses.json");
        // A link to itself cannot be opened, not even by root.
        std::os::unix::fs::symlink(&path, &path).unwrap();
        let file = AddressFile::in_directory(directory.path());
        let (saved, warning) = file.load();
        assert_eq!(saved, None);
        assert!(warning.unwrap().contains("cannot read"));
        assert_matches!(file.clone().save(&book(3)), Err(StoreError::NotWritable { .. }));
        assert_eq!(file_names(directory.path()), ["addresses.json"]);
        assert!(fs::symlink_metadata(&path).unwrap().is_symlink());
        // Once it can be read, it is used again.
        fs::remove_file(&path).unwrap();
        AddressFile::in_directory(directory.path()).save(&book(20)).unwrap();
        assert_eq!(file.load(), (Some(book(20)), None));
        file.save(&book(3)).unwrap();
        assert_eq!(file.load(), (Some(book(3)), None));
    }
}
