//! Checks before a command begins that its outputs destroy nothing: no input, no other output, and
//! no file of another kind.

use super::report::write_error;
use super::result_file::{Force, ResultFile};
use crate::error::CliError;
use rumormill_scenario::Preset;
use rumormill_scenario::recording::destination::is_stream;
use std::path::{Path, PathBuf};

/// The files that a command reads and writes.
#[derive(Default)]
pub(crate) struct Files<'a> {
    inputs: Vec<PathBuf>,
    outputs: Vec<Output<'a>>,
}

struct Output<'a> {
    option: &'static str,
    path: &'a Path,
    /// The result that replaces an existing file. Without one, the output's writer either appends
    /// to that file or refuses to write.
    result: Option<ResultFile<'a>>,
}

impl<'a> Files<'a> {
    pub(crate) fn reads(mut self, paths: impl IntoIterator<Item = impl Into<PathBuf>>) -> Self {
        self.inputs.extend(paths.into_iter().map(Into::into));
        self
    }

    /// Adds a preset's file as an input, unless the preset is built in, along with its network
    /// file.
    pub(crate) fn reads_preset(self, name: &str, preset: &Preset) -> Self {
        let is_built_in =
            rumormill_scenario::preset::BUILT_IN.iter().any(|(known, _)| *known == name);
        self.reads((!is_built_in).then_some(Path::new(name)))
            .reads(preset.topology.file().map(|file| file.path()))
    }

    /// Registers results, which replace the files at their paths.
    pub(crate) fn replaces(mut self, results: impl IntoIterator<Item = ResultFile<'a>>) -> Self {
        for result in results {
            let ResultFile { option, path, .. } = result;
            self.outputs.push(Output { option, path, result: Some(result) });
        }
        self
    }

    /// Registers an output file that is never overwritten: its writer either appends to an existing
    /// file or refuses it.
    pub(crate) fn writes(mut self, option: &'static str, path: Option<&'a Path>) -> Self {
        self.outputs.extend(path.map(|path| Output { option, path, result: None }));
        self
    }

    /// Checks that the command's outputs can be written without destroying anything.
    ///
    /// # Errors
    /// An output can't be written, or would replace an input, another output or an unrelated file.
    pub(crate) fn check(&self, force: Force) -> Result<(), CliError> {
        for (position, output) in self.outputs.iter().enumerate() {
            let Output { option, path, result } = *output;

            // Outputs can share a stream, and destroy nothing in it. It isn't opened for a trial,
            // which would end the reader of a named pipe.
            if is_stream(path) {
                path.metadata().map_err(|error| write_error(option, path, &error))?;
                continue;
            }

            if !force.is_given
                && let Some(reason) = self.refusal(output, &self.outputs[..position])
            {
                return Err(CliError::Usage(format!("{option} {}: {reason}", path.display())));
            }
            if let Some(result) = result {
                result.check_writable()?;
            }
        }
        Ok(())
    }

    /// Returns why `output` must not be written: it is the same file as one of the `earlier`
    /// outputs or as an input, or would replace an unrelated file.
    fn refusal(&self, output: &Output<'_>, earlier: &[Output<'_>]) -> Option<String> {
        let identity = FileIdentity::of(output.path)?;
        let is_same = |other: &Path| FileIdentity::of(other).as_ref() == Some(&identity);

        if let Some(other) = earlier.iter().find(|other| is_same(other.path)) {
            return Some(format!("{} writes the same file. Choose another name", other.option));
        }
        if self.inputs.iter().any(|input| is_same(input)) {
            let fix = if output.result.is_some() { ", or use --force to replace it" } else { "" };
            return Some(format!("this file is an input of the command. Choose another name{fix}"));
        }

        let obstacle = output.result?.obstacle()?;
        Some(format!("{obstacle}. Choose another name, or use --force to replace it"))
    }
}

/// The identity of a file, which is equal for all paths that lead to it, even before it exists.
#[derive(PartialEq, Eq)]
enum FileIdentity {
    Path(PathBuf),
    /// The device and the inode, which hard links share.
    #[cfg(unix)]
    Inode(u64, u64),
}

impl FileIdentity {
    /// Returns the identity of the file at `path`, or `None` if something other than a regular file
    /// is there.
    fn of(path: &Path) -> Option<Self> {
        match path.metadata() {
            Ok(metadata) if !metadata.is_file() => None,
            #[cfg(unix)]
            Ok(metadata) => {
                use std::os::unix::fs::MetadataExt;
                Some(Self::Inode(metadata.dev(), metadata.ino()))
            }
            #[cfg(not(unix))]
            Ok(_) => path.canonicalize().ok().map(Self::Path),
            Err(_) => {
                let path = std::path::absolute(path).ok()?;
                let mut name = path.file_name()?.to_owned();
                // The usual file systems of macOS and Windows ignore case.
                if cfg!(any(target_os = "macos", windows)) {
                    name.make_ascii_lowercase();
                }
                Some(Self::Path(path.parent()?.canonicalize().ok()?.join(name)))
            }
        }
    }
}
