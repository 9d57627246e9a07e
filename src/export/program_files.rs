//! The files of protocol programs that a Job takes along.

use super::{ExportError, PYTHON_IMAGE};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

/// The contents of the protocol programs' files for a Job, keyed by their paths relative to the
/// current directory, with `/` as the separator.
pub(crate) struct ProgramFiles(pub(super) BTreeMap<String, String>);

impl ProgramFiles {
    pub(crate) fn read(paths: &[PathBuf]) -> Result<Self, ExportError> {
        let mut files = BTreeMap::new();
        for path in paths {
            let name = relative_name(path)?;
            let text = fs::read_to_string(path).map_err(|error| {
                ExportError::Format(format!(
                    "--protocol: the Job can only carry text files, and can't read {name}: {error}"
                ))
            })?;
            files.insert(name, text);
        }
        Ok(Self(files))
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.values().map(String::len).sum()
    }

    /// Returns a notice that lists the files which the pods will have, so that the user can see
    /// what they won't.
    pub(crate) fn notice(&self) -> String {
        let names: Vec<_> = self.0.keys().map(String::as_str).collect();
        let carried = if names.is_empty() { "no files".to_owned() } else { names.join(", ") };
        format!(
            "the Job carries {carried}. Anything else that the program needs must be in the image \
             {PYTHON_IMAGE}"
        )
    }
}

fn relative_name(path: &Path) -> Result<String, ExportError> {
    let mut parts = Vec::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::Normal(part) => parts.push(part.to_string_lossy()),
            _ => {
                return Err(ExportError::Format(format!(
                    "--protocol: a pod wouldn't have {}. Name files by their paths within the \
                     current directory, and the interpreter without a path, as in \"python3 \
                     raft.py\"",
                    path.display()
                )));
            }
        }
    }
    Ok(parts.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_must_be_within_the_current_directory() {
        assert_eq!(relative_name(Path::new("./lib/a.py")).unwrap(), "lib/a.py");
        assert!(
            ["../a.py", "/usr/bin/python3"]
                .iter()
                .all(|path| relative_name(Path::new(path)).is_err())
        );
    }
}
