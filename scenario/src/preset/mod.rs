//! Presets: TOML files that describe a cluster, what happens to it and what is expected of it.
//!
//! - `model` has what a preset describes, as serde types.
//! - `format` has the JSON schema that is derived from them, and the writer.
//! - `check` turns a TOML document into a [`Preset`], or reports all its mistakes with their lines.
//! - `read` makes that document from a file and `--set`, and refuses inputs that would go unused.
//!
//! Each folder uses only those above it. A [`Plan`] is what a run needs of a [`Preset`].

mod built_in;
mod check;
pub(crate) mod format;
pub mod gallery;
pub mod lessons;
mod model;
mod other_links;
mod plan;
mod read;
pub mod renamed;
mod sequel;
mod stored;

pub use built_in::{BUILT_IN, DEMOS, SUMMARIES};
pub use check::{SHARED_TABLES, SharedKey, read_fault, read_param};
pub use format::schema::schema;
pub use model::*;
pub use other_links::OtherLinks;
pub use plan::Plan;
pub use sequel::Sequel;

use crate::limits::MAX_FILE;
use crate::values::toml_errors::nearest;
use read::{ARGUMENTS, Sources};
use rumormill_node::store::text_file::read_text;
use std::borrow::Cow;
use std::path::Path;
use toml::de::DeTable;

/// The preset that runs by default.
pub const DEFAULT: &str = "ring-8";

/// Converts a `KEY=VALUE` argument to a line of TOML, for [`Preset::find_with`]. Quotes around a
/// string can be omitted.
///
/// # Errors
/// If there is no `=`, or the key has an index in brackets.
pub fn preset_change(text: &str) -> Result<String, String> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE, as in relay.fan_out=5")?;
    let key = key.trim();
    let value = value.trim();
    if key.contains(']') && !key.starts_with('[') && !key.contains(['"', '\'']) {
        return Err(format!(
            "number an entry with a dot, as in {}",
            key.replace('[', ".").replace(']', "")
        ));
    }
    // Python's `True` and `False` become booleans in parameters. As a string, `False` would be
    // truthy in the protocol's program.
    let is_param = key.split('.').any(|part| part == "params");
    let value =
        if is_param && matches!(value, "True" | "False") { &value.to_lowercase() } else { value };
    let line = format!("{key} = {value}");
    Ok(if toml::from_str::<toml::Table>(&line).is_ok() {
        line
    } else {
        format!("{key} = {}", toml::Value::from(value))
    })
}

/// The shortest text for which the presets whose names contain it are suggested. A shorter one is
/// part of too many names.
const MIN_PART: usize = 3;

impl Preset {
    /// Loads a built-in preset by its name, or a preset file by its path.
    pub fn find(name: &str) -> Result<Self, PresetError> {
        Self::find_with(name, &[])
    }

    /// Loads a built-in preset or a preset file, and overrides some of its values. `changes` are
    /// lines of TOML, such as `relay.fan_out = 3`.
    pub fn find_with(name: &str, changes: &[String]) -> Result<Self, PresetError> {
        let text = Self::text(name)?;
        read::read(&stem(name), &Sources::new(name, &text, changes))
    }

    /// Returns the TOML text of a built-in preset or of a preset file.
    pub fn text(name: &str) -> Result<String, PresetError> {
        if let Some((_, text)) = BUILT_IN.iter().find(|(built_in, _)| *built_in == name) {
            return Ok((*text).to_owned());
        }

        let path = Path::new(name);
        let is_path = path.extension().is_some() || path.components().count() > 1 || path.is_file();
        if !is_path {
            return Err(unknown_preset(name));
        }
        read_text(path, MAX_FILE).map_err(|error| {
            PresetError::NotFound(format!("cannot read the preset {name:?}: {error}"))
        })
    }

    /// Returns whether the preset has expectations, none of which the user has written or changed.
    pub(crate) fn has_built_in_expectations(&self) -> bool {
        let is_built_in = BUILT_IN.iter().any(|(name, _)| *name == self.name);
        let mut changes = self.changes.iter().filter_map(|change| DeTable::parse(change).ok());
        if !is_built_in
            || self.expectations.is_empty()
            || changes.any(|change| change.get_ref().contains_key("expect"))
        {
            return false;
        }

        // A file can have the name of a built-in preset, so the expectations themselves are
        // compared.
        Self::find_with(&self.name, &self.changes)
            .is_ok_and(|built_in| built_in.expectations == self.expectations)
    }

    /// Returns whether this is a built-in preset that `--set` has changed, and whose own faults
    /// wait for events that the change may keep from coming.
    fn is_adjusted(&self) -> bool {
        let triggered = |preset: &Self| -> Vec<TimedFault> {
            preset.triggers.iter().filter_map(|trigger| trigger.fault.clone()).collect()
        };
        let faults = triggered(self);
        let is_built_in = BUILT_IN.iter().any(|(name, _)| *name == self.name);
        if !is_built_in || self.changes.is_empty() || faults.is_empty() {
            return false;
        }

        // A file can have the name of a built-in preset, so the faults themselves are compared.
        Self::find(&self.name).is_ok_and(|built_in| triggered(&built_in) == faults)
    }

    /// Parses a preset from TOML text. `name` becomes its name, and appears in errors.
    pub fn parse(name: &str, text: &str) -> Result<Self, PresetError> {
        Self::parse_with(name, text, &[])
    }

    /// Parses a preset from TOML text, and overrides some of its values. `changes` are lines of
    /// TOML, such as `relay.fan_out = 3`.
    pub fn parse_with(name: &str, text: &str, changes: &[String]) -> Result<Self, PresetError> {
        read::read(name, &Sources::new(name, text, changes))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PresetError {
    /// The name is neither that of a built-in preset nor the path of a readable file.
    #[error("{0}")]
    NotFound(String),
    /// The preset file or the `--set` changes have mistakes.
    #[error("{} has {}:\n\n{report}", subject(name), count(*mistakes))]
    Wrong {
        /// The name or path of the preset, or `--set` if only the changes are to blame.
        name: String,
        mistakes: usize,
        /// All mistakes in the order of the file, each with its line and a caret.
        report: String,
    },
}

impl PresetError {
    /// Returns whether only the `--set` changes are to blame for the error, and not the preset.
    pub fn blames_changes(&self) -> bool {
        matches!(self, Self::Wrong { name, .. } if name == ARGUMENTS)
    }
}

/// Returns the name of the preset that is found under `name`, which may be a path.
fn stem(name: &str) -> Cow<'_, str> {
    Path::new(name).file_stem().map_or_else(|| name.into(), |stem| stem.to_string_lossy())
}

/// Builds the error for a name that is neither a built-in preset nor a path, with suggestions.
fn unknown_preset(name: &str) -> PresetError {
    let names = BUILT_IN.iter().map(|(name, _)| *name);
    let lowercase = name.to_lowercase();
    let mut meant: Vec<_> = names
        .clone()
        .filter(|known| name.len() >= MIN_PART && known.contains(&lowercase))
        .collect();
    if meant.is_empty() {
        meant.extend(nearest(name, names));
    }

    let file = format!("{name}.toml");
    if Path::new(&file).is_file() {
        meant.insert(0, &file);
    }

    let meant: Vec<_> = meant.iter().map(|name| format!("{name:?}")).collect();
    let hint = if meant.is_empty() {
        String::new()
    } else {
        format!("did you mean {}? ", meant.join(" or "))
    };
    PresetError::NotFound(format!(
        "no preset named {name:?}: {hint}`rumormill preset list` shows the built-in ones, and \
         the path of a preset file (ending in .toml) works too"
    ))
}

fn subject(name: &str) -> String {
    if name == ARGUMENTS { name.to_owned() } else { format!("the preset {name:?}") }
}

fn count(mistakes: usize) -> String {
    if mistakes == 1 { "a mistake".to_owned() } else { format!("{mistakes} mistakes") }
}

#[cfg(test)]
mod tests;
