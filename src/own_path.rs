//! Finds the file of this program, to start it again or to look beside it.

use std::io;
use std::path::PathBuf;

/// Returns the path of this program's executable. Linux needs `/proc` for that, so it falls back on
/// the name by which the program was started.
pub(crate) fn own_path() -> io::Result<PathBuf> {
    let error = match std::env::current_exe() {
        Ok(path) => return Ok(path),
        Err(error) => error,
    };

    let name = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    if name.components().count() > 1 {
        return std::path::absolute(name);
    }
    let directories = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&directories)
        .map(|directory| directory.join(&name))
        .find(|path| path.is_file())
        .ok_or(error)
}
