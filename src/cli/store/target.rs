//! Finds the directory that the arguments of `rumormill store` name.
//!
//! A reset must never hit any store but the intended one, even if it is repeated. So a
//! path that exists is never a port, and a port must lead to a single directory.

use super::{StoreArguments, explain, has_store};
use crate::config::data_directories;
use crate::error::CliError;
use crate::local::{Fingerprint, Query, find};
use crate::output::write_stderr;
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};

/// The hosts that mean this machine in a `HOST:PORT` argument.
const OWN_HOSTS: [&str; 4] = ["", "localhost", "127.0.0.1", "0.0.0.0"];

impl StoreArguments {
    pub(super) fn path(&self) -> Result<PathBuf, CliError> {
        let Some(path) = &self.directory else { return self.default_directory(self.port) };
        let Some(port) = as_port(path) else { return Ok(path.clone()) };

        if path.is_dir() || path.is_symlink() {
            write_stderr(format_args!(
                "note: using the directory {}. For the node on that port, write :{port}",
                path.display()
            ));
            return Ok(path.clone());
        }
        self.directory_of_node(port)
    }

    fn default_directory(&self, port: u16) -> Result<PathBuf, CliError> {
        match data_directories(self.network.as_ref(), port) {
            Ok(directories) => Ok(directories.into_iter().next().unwrap_or_default()),
            Err(error) => Err(CliError::Runtime(explain(&error, Path::new("")))),
        }
    }

    /// Returns the data directory of the node that `status` finds on a port, or else the port's
    /// default directory.
    fn directory_of_node(&self, port: u16) -> Result<PathBuf, CliError> {
        let default = self.default_directory(port)?;
        if self.network.is_some() {
            return Ok(default);
        }

        let mut candidates = Vec::new();
        for local in find(&Query::port(port)).all() {
            let Some(directory) = &local.directory else {
                return Err(CliError::Usage(format!(
                    "what runs on port {port} has no data directory, so it stores no chain"
                )));
            };
            if directory.is_dir() {
                candidates.push(directory.clone());
            }
        }

        let is_listed = candidates
            .iter()
            .any(|directory| Fingerprint::of(directory) == Fingerprint::of(&default));
        if has_store(&default) && !is_listed {
            candidates.push(default.clone());
        }
        if candidates.len() > 1 {
            let list: Vec<_> =
                candidates.iter().map(|directory| directory.to_string_lossy()).collect();
            let list = list.join("\n  ");
            return Err(CliError::Usage(format!(
                "several nodes have used port {port}. Give one of their directories:\n  {list}"
            )));
        }
        Ok(candidates.pop().unwrap_or(default))
    }
}

/// Parses a path as a local port: `8080`, `:8080` or `localhost:8080`.
fn as_port(path: &Path) -> Option<u16> {
    let text = path.to_str()?;
    let (host, port) = text.rsplit_once(':').unwrap_or(("", text));
    if !OWN_HOSTS.contains(&host) {
        return None;
    }
    port.parse().ok().map(NonZeroU16::get)
}
