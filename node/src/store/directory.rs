//! A node's data directory: private to its owner, and locked by one process.

use super::StoreError;
use super::limits::{ANY_PORT_DIRECTORIES, CHAIN_FILE, KEY_FILE, LOCK_FILE};
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read, Seek, Write};
use std::path::{Path, PathBuf};

/// A data directory locked by this process. The lock ends when this is dropped or the process ends.
#[derive(Debug)]
pub struct DataDirectory {
    path: PathBuf,
    _lock: File,
}

impl DataDirectory {
    /// Locks the directory. Creates it if necessary, accessible by its owner only.
    ///
    /// # Errors
    /// [`StoreError::Locked`] if another process has locked it.
    pub fn open(path: &Path) -> Result<Self, StoreError> {
        let not_writable =
            |reason: String| StoreError::NotWritable { path: path.to_owned(), reason };
        create_private(path).map_err(|error| {
            match path.ancestors().find(|part| part.exists() && !part.is_dir()) {
                Some(file) => StoreError::NotADirectory { path: file.to_owned() },
                None => not_writable(error.to_string()),
            }
        })?;
        let mut lock = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(path.join(LOCK_FILE))
            .map_err(|error| not_writable(error.to_string()))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => {
                StoreError::Locked { path: path.to_owned(), pid: lock_holder(path) }
            }
            TryLockError::Error(error) => not_writable(format!("it cannot be locked: {error}")),
        })?;
        // Record the process id. A failure is ignored, because the id only improves the error
        // message of other processes.
        let _ = lock
            .set_len(0)
            .and_then(|()| lock.rewind())
            .and_then(|()| writeln!(lock, "{}", std::process::id()));
        Ok(Self { path: path.to_owned(), _lock: lock })
    }

    /// Locks the first of these directories that no other process has locked.
    pub fn open_first(paths: &[PathBuf]) -> Result<Self, StoreError> {
        let mut last_error = StoreError::NoDataDirectory("no candidates".to_owned());
        for path in paths {
            match Self::open(path) {
                Err(error @ StoreError::Locked { .. }) => last_error = error,
                result => return result,
            }
        }
        Err(last_error)
    }

    /// Returns the path of the data directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Path of the key file; see [`load_or_create`](super::identity::load_or_create).
    pub fn key_file(&self) -> PathBuf {
        self.path.join(KEY_FILE)
    }

    /// Renames the chain database, so that the node starts with an empty one. Returns the new path,
    /// which no file had before.
    ///
    /// # Errors
    /// [`StoreError::NotWritable`].
    pub fn set_chain_aside(&self) -> Result<PathBuf, StoreError> {
        let name = |number| self.path.join(format!("{CHAIN_FILE}.old-{number}"));
        let mut number = 1;
        while name(number).symlink_metadata().is_ok() {
            number += 1;
        }
        std::fs::rename(self.path.join(CHAIN_FILE), name(number))
            .and_then(|()| sync_directory(&self.path))
            .map_err(|error| StoreError::NotWritable {
                path: self.path.clone(),
                reason: error.to_string(),
            })?;
        Ok(name(number))
    }
}

/// The default data directories of a node: `rumormill/<chain>/<port>` in the platform's data
/// directory.
///
/// Nodes on any free port (port 0) use the first that is not locked of `0`, `0-2`, `0-3` and so on.
pub fn default_paths(chain: &str, port: u16) -> Result<Vec<PathBuf>, StoreError> {
    use etcetera::BaseStrategy;
    let strategy = etcetera::choose_base_strategy()
        .map_err(|error| StoreError::NoDataDirectory(error.to_string()))?;
    // Windows copies its data directory to a server when the user logs off. Chains and plots are
    // too large for that, so new ones are in the local directory, which etcetera calls the cache.
    let local = cfg!(windows).then(|| strategy.cache_dir());
    Ok(existing_or_local(
        paths_in(&strategy.data_dir(), chain, port),
        local.map(|local| paths_in(&local, chain, port)),
    ))
}

/// Chooses each directory from `paths` if it exists, and otherwise from `local`. Earlier releases
/// used only `paths`, and their data stays in use.
fn existing_or_local(paths: Vec<PathBuf>, local: Option<Vec<PathBuf>>) -> Vec<PathBuf> {
    let Some(local) = local else { return paths };
    paths
        .into_iter()
        .zip(local)
        .map(|(path, local)| if path.exists() { path } else { local })
        .collect()
}

fn paths_in(base: &Path, chain: &str, port: u16) -> Vec<PathBuf> {
    let chain = base.join("rumormill").join(chain);
    let last = if port == 0 { ANY_PORT_DIRECTORIES } else { 1 };
    std::iter::once(port.to_string())
        .chain((2..=last).map(|number| format!("{port}-{number}")))
        .map(|name| chain.join(name))
        .collect()
}

/// Creates a directory and its missing parents, on Unix accessible by their owner only. They
/// survive a crash.
pub fn create_private(path: &Path) -> std::io::Result<()> {
    create_and_sync(path, &mut sync_directory)
}

fn create_and_sync(
    path: &Path,
    sync: &mut dyn FnMut(&Path) -> std::io::Result<()>,
) -> std::io::Result<()> {
    // The last ancestor of a relative path is empty and stands for the working directory.
    let missing: Vec<PathBuf> = path
        .ancestors()
        .take_while(|directory| !directory.is_empty() && !directory.exists())
        .map(Path::to_owned)
        .collect();
    let mut builder = std::fs::DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.create(path)?;
    // A new directory survives a crash once its parent is synced.
    for created in missing.iter().rev() {
        let parent = created.parent().filter(|parent| !parent.is_empty());
        sync(parent.unwrap_or(Path::new(".")))?;
    }
    Ok(())
}

/// Atomically writes a file that only its owner can read. It gets its name when it is complete, so
/// a crash leaves no partial file.
pub fn replace_file(path: &Path, bytes: &[u8]) -> std::io::Result<()> {
    let mut temporary = path.to_owned().into_os_string();
    temporary.push(".new");
    // Remove a temporary file that a crash may have left, because others may be able to read that
    // one.
    let _ = std::fs::remove_file(&temporary);
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let written = options
        .open(&temporary)
        .and_then(|mut file| file.write_all(bytes).and_then(|()| sync_file(&file)));
    if let Err(error) = written.and_then(|()| std::fs::rename(&temporary, path)) {
        // Remove the partial file, which would only take space on a disk that may be full.
        let _ = std::fs::remove_file(&temporary);
        return Err(error);
    }
    path.parent().map_or(Ok(()), sync_directory)
}

/// Waits until a file is on its disk, as far as its file system can tell. macOS asks for a full
/// sync, which SMB and exFAT lack.
///
/// # Errors
/// If the data cannot be written, as on a full disk.
pub fn sync_file(file: &File) -> std::io::Result<()> {
    let result = file.sync_all();
    #[cfg(unix)]
    if result.as_ref().is_err_and(is_unsupported) {
        return rustix::fs::fsync(file)
            .map_err(std::io::Error::from)
            .or_else(|error| if is_unsupported(&error) { Ok(()) } else { Err(error) });
    }
    result
}

/// Whether a sync has failed because the file system has none of this kind.
pub(super) fn is_unsupported(error: &std::io::Error) -> bool {
    #[cfg(unix)]
    {
        use rustix::io::Errno;
        // macOS answers `BADF` for a file that isn't on a disk, such as a pipe.
        let codes = [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOTTY, Errno::INVAL, Errno::BADF];
        Errno::from_io_error(error).is_some_and(|code| codes.contains(&code))
    }
    #[cfg(not(unix))]
    {
        error.kind() == std::io::ErrorKind::Unsupported
    }
}

/// Makes created and renamed files in a directory survive a crash. Does nothing on systems where
/// directories cannot be opened.
pub(super) fn sync_directory(path: &Path) -> std::io::Result<()> {
    match File::open(path) {
        Ok(directory) if cfg!(unix) => sync_file(&directory),
        _ => Ok(()),
    }
}

/// Id of the process that locked a directory.
pub(super) fn lock_holder(path: &Path) -> Option<u32> {
    let mut text = String::new();
    File::open(path.join(LOCK_FILE)).ok()?.take(16).read_to_string(&mut text).ok()?;
    text.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;

    #[test]
    #[cfg(unix)]
    fn file_that_cannot_be_synced_is_saved_all_the_same() {
        let (_reader, writer) = std::io::pipe().unwrap();
        let file = File::from(std::os::fd::OwnedFd::from(writer));
        assert!(file.sync_all().is_err() && sync_file(&file).is_ok());
    }

    #[test]
    fn directory_is_private_and_locked_by_one_process() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("a/b");
        let locked = DataDirectory::open(&path).unwrap();
        #[cfg(unix)]
        for path in [path.as_path(), path.parent().unwrap()] {
            use std::os::unix::fs::PermissionsExt;
            assert_eq!(std::fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o700);
        }
        let error = DataDirectory::open(&path).unwrap_err();
        let holder = cfg!(unix).then(std::process::id);
        assert!(
            matches!(
                &error,
                StoreError::Locked { path: locked, pid } if *locked == path && *pid == holder
            ),
            "{error}"
        );
        drop(locked);
        DataDirectory::open(&path).unwrap();
    }

    #[test]
    fn file_in_place_of_a_directory_is_named() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("file");
        std::fs::write(&file, "x").unwrap();
        for path in [&file, &file.join("data")] {
            assert!(matches!(
                DataDirectory::open(path),
                Err(StoreError::NotADirectory { path }) if path == file
            ));
        }
    }

    #[test]
    fn default_path_depends_on_chain_and_port() {
        let base = Path::new("base");
        let paths: std::collections::BTreeSet<_> =
            [8080, 8081, 8082].into_iter().map(|port| paths_in(base, "lab", port)).collect();
        assert_eq!(paths.len(), 3);
        assert_eq!(paths_in(base, "lab", 8080), [Path::new("base/rumormill/lab/8080")]);
    }

    #[test]
    fn nodes_on_any_free_port_use_different_directories() {
        let base = tempfile::tempdir().unwrap();
        let paths = paths_in(base.path(), "lab", 0);
        let mut locked: Vec<_> =
            (0..3).map(|_| DataDirectory::open_first(&paths).unwrap()).collect();
        let names: Vec<_> = locked
            .iter()
            .map(|locked| locked.path().file_name().unwrap().to_str().unwrap())
            .collect();
        assert_eq!(names, ["0", "0-2", "0-3"]);
        // A restarted node finds its data.
        let first = locked.remove(0).path().to_owned();
        assert_eq!(DataDirectory::open_first(&paths).unwrap().path(), first);
        assert_matches!(DataDirectory::open_first(&paths[1..3]), Err(StoreError::Locked { .. }));
    }

    #[test]
    fn parents_of_created_directories_are_synced() {
        let base = tempfile::tempdir().unwrap();
        let mut synced = Vec::new();
        let mut sync = |directory: &Path| {
            synced.push(directory.to_owned());
            Ok(())
        };
        let path = base.path().join("a/b/c");
        create_and_sync(&path, &mut sync).unwrap();
        create_and_sync(&path, &mut sync).unwrap();
        assert_eq!(
            synced,
            [base.path().to_owned(), base.path().join("a"), base.path().join("a/b")],
            "once each"
        );
        let mut failing = |_: &Path| Err(std::io::Error::other("power failure"));
        assert!(create_and_sync(&path.join("d"), &mut failing).is_err());
    }

    /// On Windows, new chains are not part of the roaming profile.
    #[test]
    fn existing_directories_are_used_further() {
        let base = tempfile::tempdir().unwrap();
        let (roaming, local) = (base.path().join("roaming"), base.path().join("local"));
        let paths = || {
            existing_or_local(paths_in(&roaming, "lab", 8080), Some(paths_in(&local, "lab", 8080)))
        };
        assert!(paths()[0].starts_with(&local));
        std::fs::create_dir_all(&paths_in(&roaming, "lab", 8080)[0]).unwrap();
        assert!(paths()[0].starts_with(&roaming));
    }
}
