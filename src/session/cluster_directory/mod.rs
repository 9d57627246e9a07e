//! The data directory of a cluster, from which it resumes.
//!
//! A directory becomes a cluster's when its [`Description`] appears, so a first start that is
//! killed earlier leaves nothing that a second one would mind. Each node has a data directory
//! within it.

mod same_cluster;

use crate::error::CliError;
use crate::local::description::{DESCRIPTION_FILE, Description, PresetArguments};
use crate::local::{ClusterPath, TOKEN_FILE, node_directories, resume_command};
use crate::session::data_directory::has_own_lock;
use rumormill_node::store::directory::replace_file;
use rumormill_node::store::limits::{KEY_FILE, LOCK_FILE};
use rumormill_node::store::{DataDirectory, StoreError};
use rumormill_node::util::{lock, sanitize};
use rumormill_scenario::Preset;
use rumormill_scenario::preset::DEFAULT;
use rumormill_scenario::run::DeletionWatch;
use rumormill_scenario::values::{is_system_file, shell};
use same_cluster::check_same_cluster;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime};
use toml::Value;

/// The name of the copy of the preset's network file in a cluster's directory.
const NETWORK_FILE: &str = "cluster-network";
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// The data directory of a cluster, locked by this process.
pub(crate) struct ClusterDirectory {
    /// The directory's path, which is absolute so that other processes can find it.
    pub path: PathBuf,
    /// The stored preset, whose network file is the copy in this directory.
    pub preset: Preset,
    description: Mutex<Description>,
    /// Whether the last change to the cluster's description file has yet to be saved, because
    /// saving it failed.
    is_pending: AtomicBool,
    /// Detects the deletion of the directory, after which its path may lead to that of another
    /// cluster.
    deletion: Option<DeletionWatch>,
    before: PriorState,
    _lock: DataDirectory,
}

/// The state of a cluster's directory before this run, which is restored if the start fails.
enum PriorState {
    /// The directory was empty or didn't exist. `missing` has the directories that had to be
    /// created, starting with itself.
    Unused {
        missing: Vec<PathBuf>,
    },
    Cluster(Box<Description>),
}

impl ClusterDirectory {
    /// Opens and locks the data directory of a cluster with this preset, creating the cluster if
    /// the directory is missing or empty.
    pub(crate) fn open(
        path: &Path,
        preset: &Preset,
        arguments: &PresetArguments,
    ) -> Result<Self, CliError> {
        // Check before locking, because the lock is a file too, and mustn't be left in an unrelated
        // directory.
        if Description::read(path)?.is_none() {
            check_is_empty(path)?;
        }
        let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        let missing: Vec<PathBuf> = absolute
            .ancestors()
            .take_while(|directory| !directory.exists())
            .map(Path::to_owned)
            .collect();
        let locked = lock_directory(path)?;

        let (description, before) = match Description::read(path)? {
            Some(description) => (description.clone(), PriorState::Cluster(Box::new(description))),
            None => {
                let created =
                    create(path, preset, arguments).inspect_err(|_| remove(path, &missing));
                (created.map_err(CliError::Runtime)?, PriorState::Unused { missing })
            }
        };

        let stored = description.preset(&absolute, &[])?;
        check_same_cluster(path, &description, &stored, preset, arguments)?;
        Ok(Self {
            path: absolute,
            preset: stored,
            description: Mutex::new(description),
            is_pending: AtomicBool::new(false),
            deletion: DeletionWatch::new(path, LOCK_FILE),
            before,
            _lock: locked,
        })
    }

    /// Restores the directory to its state before a start that has failed. Errors are ignored, so
    /// that the user hears of the original failure.
    pub(crate) fn abandon(&self) {
        match &self.before {
            PriorState::Unused { missing } => remove(&self.path, missing),
            PriorState::Cluster(earlier) if **earlier != self.description() => {
                _ = earlier.write(&self.path)
            }
            PriorState::Cluster(_) => {}
        }
    }

    /// Returns a warning if this run has created a new cluster from the default preset, which is
    /// what happens when the user mistypes a directory to resume.
    pub(crate) fn unintended_start(&self) -> Option<String> {
        let is_new = matches!(self.before, PriorState::Unused { .. });
        let text = format!(
            "there was no cluster to resume in {}, so this is a new {DEFAULT} cluster",
            self.path.display()
        );
        (is_new && self.preset.name == DEFAULT).then(|| sanitize(&text))
    }

    pub(crate) fn description(&self) -> Description {
        lock(&self.description).clone()
    }

    pub(crate) fn realm(&self) -> Option<String> {
        lock(&self.description).realm(&self.path)
    }

    /// Applies `change` to the cluster's description, and saves it in the data directory.
    pub(crate) fn update(&self, change: impl FnOnce(&mut Description)) -> Result<(), String> {
        let mut description = lock(&self.description);
        change(&mut description);
        if self.deletion.as_ref().is_some_and(DeletionWatch::is_deleted) {
            return Err("the data directory has been deleted".to_owned());
        }

        let saved = description.write(&self.path);
        self.is_pending.store(saved.is_err(), Ordering::Relaxed);
        saved
    }

    /// Tries again to save the cluster's description file, if the last attempt failed.
    pub(crate) fn save_pending(&self) -> Result<(), String> {
        if self.is_pending.load(Ordering::Relaxed) { self.update(|_| {}) } else { Ok(()) }
    }
}

/// Removes the files of a cluster that has never run, and then the directories that were made for
/// it.
fn remove(path: &Path, made: &[PathBuf]) {
    for node in node_directories(path) {
        let _ = fs::remove_dir_all(node);
    }
    // Remove the files in this order, so that if the process is killed, the directory is either
    // still a cluster's or counts as empty.
    for name in [TOKEN_FILE, DESCRIPTION_FILE, NETWORK_FILE, LOCK_FILE] {
        let _ = fs::remove_file(path.join(name));
    }
    for directory in made {
        let _ = fs::remove_dir(directory);
    }
}

/// Refuses a data directory for a single node if a cluster keeps its own files there, unless it
/// already holds a node.
pub(crate) fn check_room_for_node(path: &Path) -> Result<(), CliError> {
    let Some(cluster) = ClusterPath::of(path) else { return Ok(()) };
    if !cluster.is_reserved() || path.join(KEY_FILE).exists() {
        return Ok(());
    }

    let join =
        shell::join(&["rumormill", "node", "--cluster", &cluster.directory.to_string_lossy()]);
    Err(CliError::Usage(format!(
        "--data-dir {}: it belongs to a cluster. Resume that with `{}`, join it with `{join}`, or \
         choose another directory",
        path.display(),
        resume_command(&cluster.directory)
    )))
}

/// Locks the directory of a cluster or of one of its nodes. The lock can be taken for a moment by a
/// command that tests it, or by the processes of a cluster that was just killed.
pub(crate) fn lock_directory(path: &Path) -> Result<DataDirectory, StoreError> {
    let deadline = Instant::now() + LOCK_TIMEOUT;
    loop {
        match DataDirectory::open(path) {
            Err(StoreError::Locked { .. }) if Instant::now() < deadline => {
                std::thread::sleep(LOCK_TIMEOUT / 50)
            }
            result => return result,
        }
    }
}

/// Checks that a directory is empty, apart from what the system or an interrupted [`create`] leaves
/// behind.
fn check_is_empty(path: &Path) -> Result<(), CliError> {
    let own = [
        LOCK_FILE.to_owned(),
        NETWORK_FILE.to_owned(),
        format!("{NETWORK_FILE}.new"),
        format!("{DESCRIPTION_FILE}.new"),
    ];
    let is_leftover =
        |name: &OsString| own.iter().any(|own| name == own.as_str()) && has_own_lock(path);

    let names = fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.file_name());
    match names.filter(|name| !is_system_file(name) && !is_leftover(name)).min() {
        None => Ok(()),
        Some(name) => Err(CliError::Usage(format!(
            "--data-dir {}: it isn't the directory of a cluster, and has other files, such as \
             {name:?}. Choose a new or empty directory",
            path.display()
        ))),
    }
}

fn create(
    path: &Path,
    preset: &Preset,
    arguments: &PresetArguments,
) -> Result<Description, String> {
    if let Some(file) = preset.topology.file() {
        let copied =
            fs::read(file.path()).and_then(|bytes| replace_file(&path.join(NETWORK_FILE), &bytes));
        copied.map_err(|error| {
            format!("cannot copy {} to {}: {error}", file.path().display(), path.display())
        })?;
    }

    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let start_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
    let description = Description::new(
        path,
        preset.name.clone(),
        portable_text(preset),
        arguments.clone(),
        start_ms,
    );
    description.write(path)?;
    Ok(description)
}

/// Serializes a preset as TOML that refers to the directory's copy of its network file instead of
/// the original.
fn portable_text(preset: &Preset) -> String {
    let text = preset.to_toml();
    let (Some(file), Ok(mut table)) = (preset.topology.file(), text.parse::<toml::Table>()) else {
        return text;
    };

    if let Some(Value::Table(topology)) = table.get_mut("topology") {
        for (_, value) in topology
            .iter_mut()
            .filter(|(_, value)| value.as_str().map(Path::new) == Some(file.path()))
        {
            *value = NETWORK_FILE.into();
        }
    }
    table.to_string()
}

/// Returns a preset without what applies only to its first run: the timeline, the story, the
/// expectations and a waived verdict.
pub(crate) fn for_later_runs(preset: &Preset) -> Preset {
    Preset {
        duration: None,
        measure_from: None,
        headline: None,
        timeline: Vec::new(),
        random_faults: Vec::new(),
        story: Vec::new(),
        triggers: Vec::new(),
        manual: Vec::new(),
        is_judged: true,
        stage: Vec::new(),
        expectations: Vec::new(),
        ..preset.clone()
    }
}
