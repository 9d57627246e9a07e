//! Refuses a `--set` whose value an option of the same command overrides. The preset itself refuses
//! the values that its own keys override.

use crate::error::CliError;

/// Fails if one of the `changes` sets `key`, a top-level key of the preset that `option` replaces
/// with another value.
pub(super) fn refuse_change(changes: &[String], key: &str, option: &str) -> Result<(), CliError> {
    let mut tables = changes.iter().filter_map(|change| change.parse::<toml::Table>().ok());
    if tables.any(|table| table.contains_key(key)) {
        return Err(CliError::Usage(format!(
            "--set: `{key}` has no effect, because {option} overrides it. Omit this --set"
        )));
    }
    Ok(())
}
