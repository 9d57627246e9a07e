//! A file with a command's result, such as a report. Without `--force`, it replaces only an empty
//! file or an earlier result of its own kind.

use super::file::{self, Output};
use super::file_kind::FileKind;
use super::report::write_error;
use crate::error::CliError;
use rumormill_scenario::recording::destination::is_stream;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct Force {
    /// Let an output replace any file, not just an earlier output of the same kind
    #[arg(long = "force", id = "force")]
    pub(super) is_given: bool,
}

/// Where a command writes one of its results.
#[derive(Clone, Copy)]
pub(crate) struct ResultFile<'a> {
    /// The argument that names the file, such as `--report`.
    pub option: &'static str,
    pub path: &'a Path,
    pub kind: FileKind,
    pub force: Force,
}

impl ResultFile<'_> {
    /// Describes the file that is in the way, as in `this file is a preset`, or returns `None` if
    /// the result may be written.
    pub(super) fn obstacle(&self) -> Option<String> {
        if self.force.is_given || is_stream(self.path) {
            return None;
        }
        let has_content = self.path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0);
        if !has_content {
            return None;
        }

        match FileKind::of(self.path) {
            Some(kind) if kind == self.kind => None,
            Some(kind) => Some(format!("this file is {}", kind.name())),
            None => Some(format!("this file isn't {} that Rumormill wrote", self.kind.name())),
        }
    }

    /// Checks that the file can be written, and leaves it as it is.
    pub(super) fn check_writable(&self) -> Result<(), CliError> {
        let checked = match File::create_new(self.path) {
            // Remove the trial file, so that a killed run leaves no empty report.
            Ok(_) => fs::remove_file(self.path),
            // `create` is for a symbolic link whose target doesn't exist yet.
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                File::options().create(true).append(true).open(self.path).map(drop)
            }
            Err(error) => Err(error),
        };
        checked.map_err(|error| self.error(&error))
    }

    /// Writes the result, with its control characters escaped.
    pub(crate) fn write(&self, text: &str) -> Result<(), CliError> {
        self.write_with(&mut |out| file::write_text(out, text)).map(drop)
    }

    /// Writes the result through the callback `write`. Returns the open output, to which more can
    /// be appended.
    pub(super) fn write_with(
        &self,
        write: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>,
    ) -> Result<Output, CliError> {
        // The path was checked when the command started, but a file may have appeared since.
        let Some(obstacle) = self.obstacle() else {
            return file::write_with(self.path, write).map_err(|error| self.error(&error));
        };

        let outcome = match self.write_beside(write) {
            Ok(other) => format!("The output is in {} instead", other.display()),
            Err(error) => format!("The output couldn't be saved beside it either: {error}"),
        };
        Err(CliError::Runtime(format!(
            "{} {}: {obstacle}, so it wasn't replaced. {outcome}",
            self.option,
            self.path.display()
        )))
    }

    /// Saves the result under an unused name such as `run-x7Kq2a.json`, because it may have taken
    /// hours to compute. Returns that path.
    fn write_beside(
        &self,
        write: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<PathBuf> {
        let mut prefix = self.path.file_stem().unwrap_or_default().to_owned();
        prefix.push("-");
        let mut suffix = OsString::new();
        if let Some(extension) = self.path.extension() {
            suffix.push(".");
            suffix.push(extension);
        }

        let mut other = tempfile::Builder::new()
            .prefix(&prefix)
            .suffix(&suffix)
            .tempfile_in(file::directory_of(self.path))?;
        write(other.as_file_mut())?;
        let absolute = other.into_temp_path().keep()?;
        Ok(self.path.with_file_name(absolute.file_name().unwrap_or_default()))
    }

    pub(super) fn error(&self, error: &io::Error) -> CliError {
        write_error(self.option, self.path, error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::guard::Files;

    #[test]
    fn file_that_appears_during_a_run_stays_and_the_result_is_saved_beside_it() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("run.json");
        let report = ResultFile {
            option: "--report",
            path: &path,
            kind: FileKind::JsonReport,
            force: Force::default(),
        };
        Files::default().replaces([report]).check(report.force).unwrap();

        fs::write(&path, "my notes").unwrap();
        let error = report.write("the result").unwrap_err().to_string();

        assert_eq!(fs::read_to_string(&path).unwrap(), "my notes");
        let mut files = fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().path());
        let other = files.find(|other| *other != path).unwrap();
        assert_eq!(fs::read_to_string(&other).unwrap(), "the result");
        assert_eq!(other.extension(), path.extension());
        assert!(error.contains(other.to_str().unwrap()), "{error}");
    }
}
