//! Recognizes a path that leads into the data directory of a cluster, whether that runs or not.

use super::Description;
use super::description::DESCRIPTION_FILE;
use rumormill_node::store::limits::KEY_FILE;
use rumormill_scenario::Preset;
use rumormill_scenario::values::shell;
use std::path::{Path, PathBuf};

/// A path to a cluster's data directory or to one of its nodes: `lab`, `lab/n2` or `lab/alice`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ClusterPath {
    /// The cluster's own directory.
    pub directory: PathBuf,
    /// The node that the path names, by its name or by that of its directory. The cluster may have
    /// no such node.
    pub member: Option<String>,
}

impl ClusterPath {
    pub(crate) fn of(path: &Path) -> Option<Self> {
        Self::as_written(path).or_else(|| Self::as_written(&path.canonicalize().ok()?))
    }

    fn as_written(path: &Path) -> Option<Self> {
        if has_cluster(path) {
            return Some(Self { directory: path.to_owned(), member: None });
        }

        let name = path.file_name()?.to_str()?;
        // A directory that isn't named like a node is no member: users may keep their own in a
        // cluster's directory, such as that of a node that joins.
        if path.is_dir() && node_index(name).is_none() {
            return None;
        }
        let parent = path.parent()?;
        has_cluster(parent)
            .then(|| Self { directory: parent.to_owned(), member: Some(name.to_owned()) })
    }

    /// Returns whether the cluster keeps its own files at this path, or may do so later.
    pub(crate) fn is_reserved(&self) -> bool {
        self.member.as_deref().is_none_or(|name| node_index(name).is_some())
    }

    /// Returns the cluster's name for the node in this path. It differs from the directory's name
    /// if the preset names its nodes.
    pub(crate) fn member_name(&self) -> Option<String> {
        let member = self.member.as_ref()?;
        let by_index = node_index(member).and_then(|index| Some(self.preset()?.node_name(index)));
        Some(by_index.unwrap_or_else(|| member.clone()))
    }

    /// Returns the directory of the node in this path, or those of all nodes if the path names the
    /// whole cluster.
    pub(crate) fn node_directories(&self) -> Vec<PathBuf> {
        let Some(member) = &self.member else { return node_directories(&self.directory) };
        let index = node_index(member).or_else(|| {
            let preset = self.preset()?;
            (0..preset.nodes.count).find(|index| preset.node_name(*index) == *member)
        });
        index.map(|index| self.directory.join(format!("n{index}"))).into_iter().collect()
    }

    fn preset(&self) -> Option<Preset> {
        Description::read(&self.directory).ok()??.preset(&self.directory, &[]).ok()
    }
}

/// Returns the command that starts or resumes the cluster in a directory.
pub(crate) fn resume_command(directory: &Path) -> String {
    shell::join(&["rumormill", "cluster", "--data-dir", &directory.to_string_lossy()])
}

/// Returns the data directories of a cluster's nodes, ordered by node index.
pub(crate) fn node_directories(cluster: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(cluster).into_iter().flatten().flatten() {
        if let Some(index) = entry.file_name().to_str().and_then(node_index) {
            found.push((index, entry.path()));
        }
    }
    found.sort_by_key(|(index, _)| *index);
    found.into_iter().map(|(_, path)| path).collect()
}

/// Returns whether a directory holds a cluster. Any file can be named `cluster.json`, so an
/// unreadable one counts only beside node directories without keys, which only a cluster has.
fn has_cluster(directory: &Path) -> bool {
    if directory.is_empty() || !directory.join(DESCRIPTION_FILE).is_file() {
        return false;
    }
    Description::read(directory).is_ok()
        || node_directories(directory).iter().any(|node| !node.join(KEY_FILE).exists())
}

/// Parses the index of a node from the name of its directory: 2 for `n2`.
fn node_index(directory: &str) -> Option<u32> {
    let index: u32 = directory.strip_prefix('n')?.parse().ok()?;
    (directory == format!("n{index}")).then_some(index)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    const PRESET: &str = "title = ''\nabout = ''\nseed = 1\ntopology.kind = 'line'\nnodes = { \
                          count = 1, group = [{ name = 'users', count = 1, names = ['alice'] }] }";

    fn cluster() -> tempfile::TempDir {
        let lab = tempfile::tempdir().unwrap();
        Description::new(lab.path(), "lab".to_owned(), PRESET.to_owned(), Default::default(), 1)
            .write(lab.path())
            .unwrap();
        for name in ["n0", "n1", "n10", "n2", "mine"] {
            fs::create_dir(lab.path().join(name)).unwrap();
        }
        lab
    }

    #[test]
    fn member_is_named_by_its_name_or_its_directory() {
        let lab = cluster();
        let path = |name: &str| lab.path().join(name);
        let directories = |name: &str| ClusterPath::of(&path(name)).unwrap().node_directories();

        assert_eq!(directories(""), ["n0", "n1", "n2", "n10"].map(path));
        assert_eq!(directories("alice"), [path("n1")]);
        assert_eq!(directories("n1/"), [path("n1")]);
        assert!(directories("bob").is_empty());
        assert_eq!(ClusterPath::of(&path("mine")), None);

        assert_eq!(ClusterPath::of(&path("n1")).unwrap().member_name().unwrap(), "alice");
    }

    #[test]
    fn damaged_description_is_told_from_another_file_of_that_name() {
        let lab = cluster();
        fs::write(lab.path().join(DESCRIPTION_FILE), "{").unwrap();
        assert!(ClusterPath::of(lab.path()).is_some());

        for node in node_directories(lab.path()) {
            fs::write(node.join(KEY_FILE), "").unwrap();
        }
        assert_eq!(ClusterPath::of(&lab.path().join("n0")), None);
    }
}
