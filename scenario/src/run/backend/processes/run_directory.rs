//! The temporary directory in which the processes of one run keep their data.

use rumormill_node::store::limits::LOCK_FILE;
use rumormill_node::store::{DataDirectory, StoreError};
use std::fs::{self, File};
use std::path::{Path, PathBuf};

pub(super) const PREFIX: &str = "rumormill-cluster-";

/// A run's directory, accessible to its owner only. Dropping it removes the directory. The next run
/// removes the directories of killed launchers.
#[derive(Debug)]
pub struct RunDirectory {
    pub path: PathBuf,
    /// The lock that is held on the directory during the run. A directory without one is abandoned.
    lock: Option<DataDirectory>,
}

impl RunDirectory {
    /// Creates and locks a new run directory in `parent`.
    ///
    /// # Errors
    /// [`StoreError`] if `parent` is not writable.
    pub fn create(parent: &Path) -> Result<Self, StoreError> {
        // The name must not be predictable: every user can write to the temporary directory.
        let number = getrandom::u64().map_err(|error| StoreError::NotWritable {
            path: parent.to_owned(),
            reason: format!("the system provides no random number for the name: {error}"),
        })?;
        let path = parent.join(format!("{PREFIX}{}-{number:016x}", std::process::id()));
        let lock = DataDirectory::open(&path)?;
        Ok(Self { path, lock: Some(lock) })
    }

    /// Returns the run directories in `parent` that the process with this id has created.
    pub fn of_process(parent: &Path, process: u32) -> impl Iterator<Item = PathBuf> {
        let prefix = format!("{PREFIX}{process}-");
        let entries = fs::read_dir(parent).into_iter().flatten().flatten();
        entries
            .filter(move |entry| entry.file_name().to_string_lossy().starts_with(&prefix))
            .map(|entry| entry.path())
    }

    /// Returns the run directories in `parent` whose runs are still going, as far as this user can
    /// read them.
    pub fn in_use(parent: &Path) -> impl Iterator<Item = PathBuf> {
        let entries = fs::read_dir(parent).into_iter().flatten().flatten();
        let paths = entries
            .filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX))
            .map(|entry| entry.path());
        paths.filter(|path| {
            File::open(path.join(LOCK_FILE)).is_ok_and(|file| file.try_lock_shared().is_err())
        })
    }

    /// Removes abandoned directories next to this one, and returns their paths.
    pub fn remove_abandoned(&self) -> Vec<PathBuf> {
        let parent = self.path.parent().and_then(|parent| fs::read_dir(parent).ok());
        let paths = parent.into_iter().flatten().flatten().map(|entry| entry.path());
        paths.filter(|path| self.is_abandoned(path) && fs::remove_dir_all(path).is_ok()).collect()
    }

    /// Returns whether `path` is the directory of a run of this user that has ended. An empty lock
    /// file belongs to a directory that is being created.
    fn is_abandoned(&self, path: &Path) -> bool {
        let has_prefix =
            path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PREFIX));
        if !has_prefix || path == self.path {
            return false;
        }

        let has_same_owner = owner(&self.path).is_some_and(|own| owner(path) == Some(own));
        if !has_same_owner || !fs::symlink_metadata(path).is_ok_and(|entry| entry.is_dir()) {
            return false;
        }

        let lock = path.join(LOCK_FILE);
        let is_complete =
            fs::symlink_metadata(&lock).is_ok_and(|file| file.is_file() && file.len() > 0);
        is_complete && File::open(&lock).is_ok_and(|file| file.try_lock_shared().is_ok())
    }
}

/// Returns the user id of a file's owner, on systems where files have one.
fn owner(path: &Path) -> Option<u32> {
    let metadata = fs::symlink_metadata(path).ok()?;
    #[cfg(unix)]
    return Some(std::os::unix::fs::MetadataExt::uid(&metadata));
    #[cfg(not(unix))]
    return Some(u32::from(metadata.is_symlink()));
}

impl AsRef<Path> for RunDirectory {
    fn as_ref(&self) -> &Path {
        &self.path
    }
}

impl Drop for RunDirectory {
    fn drop(&mut self) {
        // The lock is released first, because some systems do not remove open files.
        self.lock = None;
        // A failure is ignored, because the next run tries again.
        let _ = fs::remove_dir_all(&self.path);
    }
}
