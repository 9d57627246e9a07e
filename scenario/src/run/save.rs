//! Writes a preset to a new file, under a name that the user may have typed.

use super::SavedRun;
use crate::preset::Preset;
use crate::state::is_in_name;
use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

/// The most numbered file names that are tried when saving a preset whose name is taken.
const MAX_SAVED_PRESETS: u32 = 100;

/// The most characters in the name of a saved preset, which leaves room for a number and the
/// extension on any file system.
pub(super) const MAX_NAME: usize = 64;

/// Saves a run of `preset` as a new file in `directory`, under `name` if there is one. Returns a
/// message for the user.
///
/// # Errors
/// Why the file couldn't be written.
pub fn save_preset(
    preset: &Preset,
    run: &SavedRun,
    directory: &Path,
    name: Option<&str>,
) -> Result<String, String> {
    let name = name.map_or_else(|| format!("{}-manual", preset.name), str::to_owned);
    let path = save_as_new(directory, &name, &run.to_toml(preset))?;
    Ok(format!("saved as {}", path.display()))
}

/// Validates the name that the user has typed for a preset, and returns it without its extension.
///
/// # Errors
/// A message for the user if it is a path, or would look like an option in a command.
pub(super) fn preset_name(typed: &str) -> Result<&str, String> {
    let name = typed.trim_suffix(".toml");
    let is_name = name.starts_with(char::is_alphanumeric)
        && name.chars().all(is_in_name)
        && name.chars().count() <= MAX_NAME;
    if is_name {
        return Ok(name);
    }
    Err(format!(
        "nothing was saved: a name has up to {MAX_NAME} letters, digits and hyphens, as in my-demo"
    ))
}

/// Saves the text of a preset as `NAME.toml`, or as `NAME-2.toml` and so on if that exists. Returns
/// the path.
///
/// # Errors
/// A message for the user.
pub fn save_as_new(directory: &Path, name: &str, text: &str) -> Result<PathBuf, String> {
    for number in 1..=MAX_SAVED_PRESETS {
        let suffix = if number == 1 { String::new() } else { format!("-{number}") };
        let path = directory.join(format!("{name}{suffix}.toml"));
        let write = |mut file: File| {
            file.write_all(text.as_bytes()).inspect_err(|_| drop(std::fs::remove_file(&path)))
        };
        match File::create_new(&path).and_then(write) {
            Ok(()) => return Ok(path),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            Err(error) => return Err(format!("cannot save {}: {error}", path.display())),
        }
    }
    Err(format!(
        "cannot save: there are {MAX_SAVED_PRESETS} presets with this name already; remove some"
    ))
}
