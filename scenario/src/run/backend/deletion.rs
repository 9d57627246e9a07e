//! Notices that a data directory has been deleted. Writes to its open files still succeed, so
//! nothing else would.

use rumormill_node::net::NodeClient;
use rumormill_node::proto::Command;
use rumormill_node::util::sanitize;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The name of the component that a node reports as failing when its data directory is deleted.
const COMPONENT: &str = "directory";
const POLL: Duration = Duration::from_secs(1);

/// Detects the deletion of a data directory by watching one of its files. The file is kept open, so
/// a rename doesn't count as a deletion, and a new file at its path doesn't hide one.
#[derive(Clone, Debug)]
pub struct DeletionWatch {
    directory: PathBuf,
    file: Arc<File>,
}

impl DeletionWatch {
    /// Starts watching the file `file_name` in `directory`, or returns `None` if it can't be
    /// opened.
    pub fn new(directory: &Path, file_name: &str) -> Option<Self> {
        let file = File::open(directory.join(file_name)).ok()?;
        Some(Self { directory: directory.to_owned(), file: Arc::new(file) })
    }

    /// Returns whether the watched file has been deleted.
    pub fn is_deleted(&self) -> bool {
        match self.file.metadata() {
            #[cfg(unix)]
            Ok(metadata) => std::os::unix::fs::MetadataExt::nlink(&metadata) == 0,
            // Checking the path is enough on Windows, which doesn't rename a directory in which a
            // process has open files.
            #[cfg(not(unix))]
            Ok(_) => !self.directory.exists(),
            Err(error) => error.kind() == std::io::ErrorKind::StaleNetworkFileHandle,
        }
    }

    /// Waits until the data directory is deleted, and then reports that to the node as one of its
    /// problems.
    pub async fn report_to(self, node: NodeClient) {
        while !self.is_deleted() {
            tokio::time::sleep(POLL).await;
        }

        let directory = sanitize(&self.directory.to_string_lossy());
        let error = format!(
            "its data directory has been deleted, so nothing is saved until it's stopped and \
             started again ({directory})"
        );
        node.command(Command::Report { part: COMPONENT.into(), error: Some(error) });
    }
}
