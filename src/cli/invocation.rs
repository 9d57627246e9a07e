//! Finds out how the user starts this program, so that its hints name a command that exists.

use rumormill_scenario::values::shell;
use std::env;
use std::path::{Path, PathBuf};

const NAME: &str = "rumormill";

/// Returns the command that the user starts this program with, such as `cargo run --`, or `None` if
/// its bare name works.
pub(super) fn detect() -> Option<String> {
    let typed = PathBuf::from(env::args_os().next()?);
    // Keep the bare name if the program is installed, or is a custom build with its own protocols
    // and another name.
    if typed.file_stem()? != NAME || is_installed() {
        return None;
    }

    // `cargo test` sets CARGO_PKG_NAME too, for the programs that its tests start. Only it also
    // sets CARGO_BIN_EXE_*.
    let is_cargo_run = env::var_os("CARGO_PKG_NAME").is_some_and(|package| package == NAME)
        && env::var_os(format!("CARGO_BIN_EXE_{NAME}")).is_none();
    if is_cargo_run {
        let is_release = typed.parent().is_some_and(|directory| directory.ends_with("release"));
        return Some(if is_release { "cargo run --release --" } else { "cargo run --" }.to_owned());
    }

    let is_relative_path = typed.is_relative() && typed.parent() != Some(Path::new(""));
    is_relative_path.then(|| shell::quote(&typed.to_string_lossy()).into_owned())
}

fn is_installed() -> bool {
    let file = format!("{NAME}{}", env::consts::EXE_SUFFIX);
    env::split_paths(&env::var_os("PATH").unwrap_or_default())
        .any(|directory| directory.join(&file).is_file())
}
