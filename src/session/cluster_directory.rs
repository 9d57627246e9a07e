//! The data directory of a cluster, from which it resumes.
//!
//! `cluster.json` describes the cluster, and is always replaced as a whole. A directory becomes a cluster's when that file appears, so
//! a first start that is killed earlier leaves nothing that a second one would mind. Each node has a data directory within it.

use crate::error::CliError;
use rumormill_node::store::DataDirectory;
use rumormill_node::store::directory::replace_file;
use rumormill_node::store::limits::LOCK_FILE;
use rumormill_node::store::text_file::read_text;
use rumormill_node::util::lock;
use rumormill_scenario::limits::MAX_FILE;
use rumormill_scenario::values::is_system_file;
use rumormill_scenario::{Preset, SavedNetwork};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::SystemTime;

/// A new field that may be missing keeps the format. Any other change needs a new one, and a migration.
const FORMAT: u64 = 1;
const FILE: &str = "cluster.json";
/// The copy of the preset's network file.
const NETWORK_FILE: &str = "cluster-network";

/// The content of [`FILE`]. It has no paths, so that the directory can be moved.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Description {
    format: u64,
    /// The name of the preset.
    name: String,
    /// When the first run began, in Unix milliseconds. The genesis block follows from it and the preset.
    pub start_ms: u64,
    /// The value of `--port`.
    pub first_port: Option<u16>,
    /// `None` until the nodes have started for the first time.
    pub network: Option<SavedNetwork>,
    /// As TOML, with all changes from the command line.
    preset: String,
}

impl Description {
    /// Reads the description in a directory; `None` if it has none.
    pub(crate) fn read(directory: &Path) -> Result<Option<Self>, CliError> {
        let text = match read_text(&directory.join(FILE), MAX_FILE) {
            Ok(text) => text,
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => return Ok(None),
            Err(error) => return Err(unusable(directory, error)),
        };

        let value: Value = serde_json::from_str(&text).map_err(|error| unusable(directory, error))?;
        if let Some(format) = value["format"].as_u64().filter(|format| *format != FORMAT) {
            return Err(unusable(directory, format!("it has format {format}, and this version reads {FORMAT}. Use a newer one")));
        }
        Self::deserialize(value).map(Some).map_err(|error| unusable(directory, error))
    }

    /// The stored preset, with the changes of `--set`.
    pub(crate) fn preset(&self, directory: &Path, changes: &[String]) -> Result<Preset, CliError> {
        // The network file is found next to this path.
        let path = directory.join(FILE).display().to_string();
        let preset = Preset { name: self.name.clone(), ..Preset::parse_with(&path, &self.preset, changes)? };
        if changes.is_empty() && self.network.as_ref().is_some_and(|network| !network.fits(&preset)) {
            return Err(unusable(directory, "its nodes and links don't fit its preset"));
        }
        Ok(preset)
    }

    fn write(&self, directory: &Path) -> Result<(), String> {
        let path = directory.join(FILE);
        let text = serde_json::to_string_pretty(self).map_err(|error| error.to_string())? + "\n";
        replace_file(&path, text.as_bytes()).map_err(|error| format!("cannot write {}: {error}", path.display()))
    }
}

fn unusable(directory: &Path, reason: impl std::fmt::Display) -> CliError {
    CliError::Runtime(format!("cannot use {}: {reason}", directory.join(FILE).display()))
}

/// The data directory of a cluster, locked by this process.
pub(crate) struct ClusterDirectory {
    /// Absolute, so that other processes find it.
    pub path: PathBuf,
    /// Its network file is the copy in this directory.
    pub preset: Preset,
    description: Mutex<Description>,
    _lock: DataDirectory,
}

impl ClusterDirectory {
    /// Opens the directory of a cluster with this preset, or makes a missing or empty one into that.
    pub(crate) fn open(path: &Path, preset: &Preset) -> Result<Self, CliError> {
        // The lock is a file too, which has no place in a directory of something else.
        if Description::read(path)?.is_none() {
            check_is_empty(path)?;
        }
        let locked = DataDirectory::open(path)?;
        let description = match Description::read(path)? {
            Some(description) => description,
            None => create(path, preset).map_err(CliError::Runtime)?,
        };

        let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        let stored = description.preset(&absolute, &[])?;
        let network_hash = |preset: &Preset| preset.topology.file().map(|file| file.hash());
        if portable_text(&stored) != portable_text(preset) || network_hash(&stored) != network_hash(preset) {
            return Err(CliError::Usage(format!(
                "--data-dir {}: it has a cluster of another preset, or of other settings ({}, seed {}). To resume that one, omit PRESET, \
                 --set, --seed and --transport; for a new cluster, choose another directory",
                path.display(),
                stored.name,
                stored.seed
            )));
        }
        Ok(Self { path: absolute, preset: stored, description: Mutex::new(description), _lock: locked })
    }

    pub(crate) fn description(&self) -> Description {
        lock(&self.description).clone()
    }

    /// Changes the description and saves it.
    pub(crate) fn update(&self, change: impl FnOnce(&mut Description)) -> Result<(), String> {
        let mut description = lock(&self.description);
        change(&mut description);
        description.write(&self.path)
    }
}

/// Accepts only what the system or an interrupted [`create`] leaves behind.
fn check_is_empty(path: &Path) -> Result<(), CliError> {
    let own = [LOCK_FILE.to_owned(), NETWORK_FILE.to_owned(), format!("{NETWORK_FILE}.new"), format!("{FILE}.new")];
    let names = std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.file_name());
    match names.filter(|name| !is_system_file(name) && !own.iter().any(|own| name == own.as_str())).min() {
        None => Ok(()),
        Some(name) => Err(CliError::Usage(format!(
            "--data-dir {}: it isn't the directory of a cluster, and has other files, such as {name:?}. Choose a new or empty directory",
            path.display()
        ))),
    }
}

fn create(path: &Path, preset: &Preset) -> Result<Description, String> {
    if let Some(file) = preset.topology.file() {
        let copied = std::fs::read(file.path()).and_then(|bytes| replace_file(&path.join(NETWORK_FILE), &bytes));
        copied.map_err(|error| format!("cannot copy {} to {}: {error}", file.path().display(), path.display()))?;
    }

    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let description = Description {
        format: FORMAT,
        name: preset.name.clone(),
        start_ms: u64::try_from(now.as_millis()).unwrap_or(u64::MAX),
        first_port: None,
        network: None,
        preset: portable_text(preset),
    };
    description.write(path)?;
    Ok(description)
}

/// A preset as TOML, which names the copy of its network file instead of the original.
fn portable_text(preset: &Preset) -> String {
    let text = preset.to_toml();
    let (Some(file), Ok(mut table)) = (preset.topology.file(), text.parse::<toml::Table>()) else { return text };

    if let Some(toml::Value::Table(topology)) = table.get_mut("topology") {
        for (_, value) in topology.iter_mut().filter(|(_, value)| value.as_str().map(Path::new) == Some(file.path())) {
            *value = NETWORK_FILE.into();
        }
    }
    table.to_string()
}

/// A preset without what applies only to its first run: the timeline, the story and the expectations.
pub(crate) fn for_later_runs(preset: &Preset) -> Preset {
    Preset {
        duration: None,
        measure_from: None,
        headline: None,
        timeline: Vec::new(),
        random_faults: Vec::new(),
        story: Vec::new(),
        triggers: Vec::new(),
        stage: Vec::new(),
        expectations: Vec::new(),
        ..preset.clone()
    }
}
