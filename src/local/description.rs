//! The file that describes the cluster in a data directory, whether it runs or not. It is always
//! replaced as a whole.

use super::Fingerprint;
use crate::error::CliError;
use rumormill_node::store::directory::replace_file;
use rumormill_node::store::text_file::read_text;
use rumormill_scenario::Preset;
use rumormill_scenario::limits::MAX_FILE;
use rumormill_scenario::preset::TransportKind;
use rumormill_scenario::run::SavedNetwork;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::io::ErrorKind;
use std::path::Path;

/// The format version of `cluster.json`. Adding an optional field keeps the version. Any other
/// change needs a new one, and a migration.
const FORMAT: u64 = 1;
pub(crate) const DESCRIPTION_FILE: &str = "cluster.json";

/// The saved description of a cluster: the content of [`DESCRIPTION_FILE`]. It has no paths, so
/// that the directory can be moved.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Description {
    format: u64,
    /// The name of the preset.
    pub name: String,
    /// When the first run began, in Unix milliseconds. The genesis block follows from it and the
    /// preset.
    pub start_ms: u64,
    /// The value of `--port`.
    pub first_port: Option<u16>,
    /// The cluster's nodes, ports and links, or `None` until the nodes have started for the first
    /// time.
    pub network: Option<SavedNetwork>,
    /// The cluster's preset as TOML, with all overrides from the command line.
    preset: String,
    /// The fingerprint of the directory in which the cluster was created. Earlier releases don't
    /// write it.
    #[serde(default)]
    origin: Option<Fingerprint>,
    /// The values of `--protocol` in the last run. The user must give them again: a directory may
    /// come from anyone, so nothing in it is ever run.
    #[serde(default)]
    pub protocols: Vec<String>,
    /// The preset arguments of the command that created the cluster. Releases up to 0.1.6 don't
    /// write them.
    #[serde(default)]
    pub command: Option<PresetArguments>,
}

/// The command-line arguments that select and modify a cluster's preset. Unlike the resulting
/// preset, they stay the same when a release changes a built-in one.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct PresetArguments {
    pub is_built_in: bool,
    /// The values of `--set`, as lines of TOML.
    pub set: Vec<String>,
    pub seed: Option<u64>,
    pub transport: Option<TransportKind>,
}

impl Description {
    /// Creates the description of a new cluster whose nodes haven't started yet. `preset` is TOML.
    pub(crate) fn new(
        directory: &Path,
        name: String,
        preset: String,
        command: PresetArguments,
        start_ms: u64,
    ) -> Self {
        let origin = Fingerprint::of(directory);
        Self {
            format: FORMAT,
            name,
            start_ms,
            first_port: None,
            network: None,
            preset,
            origin,
            protocols: Vec::new(),
            command: Some(command),
        }
    }

    /// Returns the realm of the cluster in `directory`: the tag that keeps its nodes from
    /// connecting to those of its copies, which have the same chain, keys and address books.
    ///
    /// No two directories have the same fingerprint, so that serves as the realm. Only the original
    /// directory has none. One without an origin can't prove that it is the original.
    pub(crate) fn realm(&self, directory: &Path) -> Option<String> {
        let own = Fingerprint::of(directory)?;
        (self.origin.as_ref() != Some(&own)).then(|| own.as_str().to_owned())
    }

    /// Returns whether the directory doesn't say where the cluster was created, as in 0.1.3.
    pub(crate) fn lacks_origin(&self) -> bool {
        self.origin.is_none()
    }

    /// Reads the description in a directory; `None` if it has none.
    pub(crate) fn read(directory: &Path) -> Result<Option<Self>, CliError> {
        let text = match read_text(&directory.join(DESCRIPTION_FILE), MAX_FILE) {
            Ok(text) => text,
            Err(error)
                if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
            {
                return Ok(None);
            }
            Err(error) => return Err(unusable(directory, error)),
        };

        let value: Value =
            serde_json::from_str(&text).map_err(|error| unusable(directory, error))?;
        if let Some(format) = value["format"].as_u64().filter(|format| *format != FORMAT) {
            return Err(unusable(
                directory,
                format!("it has format {format}, and this version reads {FORMAT}. Use a newer one"),
            ));
        }

        Self::deserialize(value).map(Some).map_err(|error| unusable(directory, error))
    }

    /// Parses the stored preset, and applies the overrides of `--set`.
    pub(crate) fn preset(&self, directory: &Path, changes: &[String]) -> Result<Preset, CliError> {
        // The network file is found next to this path.
        let path = directory.join(DESCRIPTION_FILE).display().to_string();
        let preset = Preset {
            name: self.name.clone(),
            ..Preset::parse_stored(&path, &self.preset, changes)?
        };
        if changes.is_empty() && self.network.as_ref().is_some_and(|network| !network.fits(&preset))
        {
            return Err(unusable(directory, "its nodes and links don't fit its preset"));
        }
        Ok(preset)
    }

    pub(crate) fn write(&self, directory: &Path) -> Result<(), String> {
        let path = directory.join(DESCRIPTION_FILE);
        let text = serde_json::to_string_pretty(self).map_err(|error| error.to_string())? + "\n";
        replace_file(&path, text.as_bytes())
            .map_err(|error| format!("cannot write {}: {error}", path.display()))
    }
}

fn unusable(directory: &Path, reason: impl std::fmt::Display) -> CliError {
    CliError::Runtime(format!(
        "cannot use {}: {reason}",
        directory.join(DESCRIPTION_FILE).display()
    ))
}
