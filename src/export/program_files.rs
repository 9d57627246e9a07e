//! The files of protocol programs that a Job takes along: those that the commands name, and the
//! Python modules that these import.

use super::{ExportError, PYTHON_IMAGE};
use rumormill_scenario::values::is_system_file;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

/// The contents of the protocol programs' files for a Job, keyed by their paths relative to the
/// current directory, with `/` as the separator.
pub(crate) struct ProgramFiles(pub(super) BTreeMap<String, String>);

impl ProgramFiles {
    pub(crate) fn read(named: &[PathBuf]) -> Result<Self, ExportError> {
        let mut files = BTreeMap::new();
        // The files that remain to be read, each with the folder in which Python looks for its
        // imports, which is that of the script.
        let mut open: Vec<_> = named
            .iter()
            .map(|path| (path.clone(), path.parent().unwrap_or(Path::new(""))))
            .collect();
        while let Some((path, root)) = open.pop() {
            let name = relative_name(&path)?;
            if files.contains_key(&name) {
                continue;
            }

            let text = fs::read_to_string(&path).map_err(|error| {
                ExportError::Format(format!(
                    "--protocol: the Job can only carry text files, and can't read {name}: {error}"
                ))
            })?;
            if is_python(&path) {
                let modules = imports(&text).flat_map(|module| module_files(&root.join(module)));
                open.extend(modules.map(|file| (file, root)));
            }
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

fn is_python(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "py")
}

/// The top-level modules that the lines of a Python file import.
fn imports(text: &str) -> impl Iterator<Item = &str> {
    let lists = text.lines().filter_map(|line| match line.trim_start().split_once(' ')? {
        ("import", modules) => Some(modules),
        ("from", rest) => rest.split_whitespace().next(),
        _ => None,
    });
    let names = lists
        .flat_map(|list| list.split(','))
        .filter_map(|module| module.trim_start().split(|c| !is_in_name(c)).next());
    names.filter(|name| !name.is_empty())
}

fn is_in_name(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Returns the file of a Python module, or all files of a package. There are none if it is
/// installed elsewhere.
fn module_files(module: &Path) -> Vec<PathBuf> {
    let mut files: Vec<_> =
        Some(module.with_extension("py")).filter(|file| file.is_file()).into_iter().collect();
    let mut folders = vec![module.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            if is_system_file(&entry.file_name()) {
                continue;
            }
            // Symbolic links to folders aren't followed, because they could form a cycle.
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push(entry.path());
            } else if is_python(&entry.path()) {
                files.push(entry.path());
            }
        }
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_are_found_in_their_usual_forms() {
        let text = "import a, b.c as d\nfrom e.f import g, h\n    import i  # j\nfrom . import \
                    k\nimportant = 1";
        assert_eq!(imports(text).collect::<Vec<_>>(), ["a", "b", "e", "i"]);
    }

    #[test]
    fn files_must_be_within_the_current_directory() {
        assert_eq!(relative_name(Path::new("./lib/a.py")).unwrap(), "lib/a.py");
        assert!(
            ["../a.py", "/usr/bin/python3"]
                .iter()
                .all(|path| relative_name(Path::new(path)).is_err())
        );
    }

    #[test]
    fn attributes_that_macos_keeps_beside_a_file_are_no_module() {
        let package = tempfile::tempdir().unwrap();
        for name in ["log.py", "._log.py"] {
            fs::write(package.path().join(name), "").unwrap();
        }
        assert_eq!(module_files(package.path()), [package.path().join("log.py")]);
    }
}
