//! Checks before a command begins that its outputs destroy nothing: no input, no other output, and
//! no file that took work to make.

use super::file_kind::FileKind;
use super::report::write_error;
use crate::error::CliError;
use rumormill_scenario::Preset;
use rumormill_scenario::recording::destination::is_stream;
use std::fs::File;
use std::path::{Path, PathBuf};

/// First word of the line with a wallet's encrypted key.
pub(crate) const ENCRYPTED: &str = "argon2id-chacha20poly1305";

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct Force {
    /// Allow a report to overwrite one of the command's inputs, or a preset, network, recording,
    /// sweep, wallet or key
    #[arg(long)]
    force: bool,
}

/// The files that a command reads and writes.
#[derive(Default)]
pub(crate) struct Files<'a> {
    inputs: Vec<PathBuf>,
    outputs: Vec<Output<'a>>,
}

struct Output<'a> {
    option: &'static str,
    path: &'a Path,
    /// Whether the output overwrites an existing file. If not, its writer either appends to that
    /// file or refuses to write.
    replaces: bool,
}

impl<'a> Files<'a> {
    pub(crate) fn reads(mut self, paths: impl IntoIterator<Item = impl Into<PathBuf>>) -> Self {
        self.inputs.extend(paths.into_iter().map(Into::into));
        self
    }

    /// Adds a preset's file as an input, unless the preset is built in, along with its network
    /// file.
    pub(crate) fn reads_preset(self, name: &str, preset: &Preset) -> Self {
        let is_built_in = rumormill_scenario::BUILT_IN.iter().any(|(known, _)| *known == name);
        self.reads((!is_built_in).then_some(Path::new(name)))
            .reads(preset.topology.file().map(|file| file.path()))
    }

    /// Registers an output file that replaces any existing file at its path.
    pub(crate) fn replaces(mut self, option: &'static str, path: Option<&'a Path>) -> Self {
        self.outputs.extend(path.map(|path| Output { option, path, replaces: true }));
        self
    }

    /// Registers an output file that is never overwritten: its writer either appends to an existing
    /// file or refuses it.
    pub(crate) fn writes(mut self, option: &'static str, path: Option<&'a Path>) -> Self {
        self.outputs.extend(path.map(|path| Output { option, path, replaces: false }));
        self
    }

    /// Checks that the command's outputs can be written without destroying anything.
    ///
    /// # Errors
    /// An output would overwrite an input, another output or a valuable file, or cannot be written.
    pub(crate) fn check(&self, force: Force) -> Result<(), CliError> {
        for (position, output) in self.outputs.iter().enumerate() {
            let Output { option, path, replaces } = *output;

            // Outputs can share a stream, and destroy nothing in it. It isn't opened for a trial,
            // which would end the reader of a named pipe.
            if is_stream(path) {
                path.metadata().map_err(|error| write_error(option, path, &error))?;
                continue;
            }

            if !force.force
                && let Some(reason) = self.refusal(output, &self.outputs[..position])
            {
                return Err(CliError::Usage(format!("{option} {}: {reason}", path.display())));
            }
            if replaces {
                check_writable(option, path)?;
            }
        }
        Ok(())
    }

    /// Returns why `output` must not be written: it is the same file as one of the `earlier`
    /// outputs or as an input, or would replace a valuable file.
    fn refusal(&self, output: &Output<'_>, earlier: &[Output<'_>]) -> Option<String> {
        let identity = FileIdentity::of(output.path)?;
        let is_same = |other: &Path| FileIdentity::of(other).as_ref() == Some(&identity);

        if let Some(other) = earlier.iter().find(|other| is_same(other.path)) {
            return Some(format!("{} writes the same file. Choose another name", other.option));
        }
        if self.inputs.iter().any(|input| is_same(input)) {
            let fix = if output.replaces { ", or use --force to replace it" } else { "" };
            return Some(format!("this file is an input of the command. Choose another name{fix}"));
        }
        if output.replaces
            && let Some(kind) = FileKind::of(output.path)
            && kind.is_valuable()
        {
            let kind = kind.name();
            return Some(format!(
                "this file is {kind}. Choose another name, or use --force to replace it"
            ));
        }
        None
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

fn check_writable(option: &str, path: &Path) -> Result<(), CliError> {
    let is_new = path.symlink_metadata().is_err();
    let opened = File::options().create(true).append(true).open(path);
    // Remove the trial file, so that a killed run leaves no empty report.
    let checked = opened.and_then(|_| if is_new { std::fs::remove_file(path) } else { Ok(()) });
    checked.map_err(|error| write_error(option, path, &error))
}
