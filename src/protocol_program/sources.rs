//! The files that make up a protocol program: those that its command names, and the modules that
//! these import.
//!
//! Imports are found by reading the text, in the usual forms of Python, JavaScript and the shell.

use super::Program;
use rumormill_scenario::values::is_system_file;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// What a JavaScript runtime may append to the path in an import.
const IMPLIED_ENDINGS: [&str; 5] = ["", ".js", ".json", ".ts", "/index.js"];

impl Program {
    /// Returns the existing files that the command line names: as a word, as the value of an
    /// option, in the command of a shell, or as a Python module.
    pub(super) fn named_files(&self) -> Vec<PathBuf> {
        let mut files = Vec::new();
        for word in &self.words {
            let value = word.split_once('=').map(|(_, value)| value);
            let parts = shell_inputs(word).into_iter();
            files.extend(parts.chain(value).chain([word.as_str()]).map(PathBuf::from));
        }
        files.extend(self.main_modules().map(|name| PathBuf::from(name.replace('.', "/") + ".py")));
        files.retain(|path| path.is_file());
        files
    }

    /// Returns the named files, and all that they import directly or indirectly. Python modules are
    /// looked up beside the script, and in the folders of `python_path`.
    pub(super) fn source_files(&self, python_path: &[PathBuf]) -> Vec<PathBuf> {
        // The files that remain to be read, each with the folder in which Python looks for its
        // imports. That is the script's folder, or the current one with `-m`.
        let mut open = Vec::new();
        for file in self.named_files() {
            let folder = folder_of(&file).to_owned();
            open.push((file, folder));
        }
        for module in self.main_modules().filter_map(top_level_module) {
            let files = python_files(module, Path::new(""), python_path);
            open.extend(files.into_iter().map(|file| (file, PathBuf::new())));
        }

        let mut files = Vec::new();
        let mut seen = BTreeSet::new();
        while let Some((file, root)) = open.pop() {
            // With `..`, a cycle of imports would reach a file under ever longer paths.
            if !seen.insert(file.canonicalize().unwrap_or_else(|_| file.clone())) {
                continue;
            }

            // A compiled program isn't text, and imports nothing.
            let text = fs::read_to_string(&file).unwrap_or_default();
            let mut imported = javascript_files(&text, folder_of(&file));
            imported.extend(sourced_files(&text));
            for module in python_imports(&text) {
                imported.extend(python_files(module, &root, python_path));
            }

            open.extend(imported.into_iter().map(|file| (file, root.clone())));
            files.push(file);
        }
        files
    }

    /// Returns the executable that the command's first word names, if it's in a folder of `PATH`.
    pub(super) fn installed_file(&self) -> Option<PathBuf> {
        let name = format!("{}{}", self.words[0], env::consts::EXE_SUFFIX);
        let folders = env::var_os("PATH")?;
        env::split_paths(&folders).map(|folder| folder.join(&name)).find(|file| file.is_file())
    }

    /// Iterates over the Python modules that the command runs with `-m`.
    fn main_modules(&self) -> impl Iterator<Item = &str> {
        self.words.windows(2).filter(|pair| pair[0] == "-m").map(|pair| pair[1].as_str())
    }
}

fn folder_of(file: &Path) -> &Path {
    file.parent().unwrap_or(Path::new(""))
}

/// Splits a shell command into words, leaving out the files to which it redirects its output.
fn shell_inputs(command: &str) -> Vec<&str> {
    let mut inputs = Vec::new();
    for (index, part) in command.split('>').enumerate() {
        let words = part.split(|c: char| c.is_whitespace() || "=<|&;'\"".contains(c));
        let outputs = usize::from(index > 0);
        inputs.extend(words.filter(|word| !word.is_empty()).skip(outputs));
    }
    inputs
}

/// Iterates over the top-level modules that a Python file imports.
fn python_imports(text: &str) -> impl Iterator<Item = &str> {
    let statements = text.split(['\n', ';', ':']);
    let lists =
        statements.filter_map(|statement| match statement.trim_start().split_once(' ')? {
            ("import", modules) => Some(modules),
            ("from", rest) => rest.split_whitespace().next(),
            _ => None,
        });
    lists.flat_map(|list| list.split(',')).filter_map(top_level_module)
}

/// Returns the first name in the path of a Python module, or `None` if the path is relative. All
/// files of a package count anyway.
fn top_level_module(path: &str) -> Option<&str> {
    let mut names = path.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_');
    names.next().filter(|name| !name.is_empty())
}

/// Returns the file of a Python module, or all files of a package, in `root` and in the folders of
/// `python_path`. There are none if it is installed elsewhere.
fn python_files(module: &str, root: &Path, python_path: &[PathBuf]) -> Vec<PathBuf> {
    let mut folders = vec![root.join(module)];
    folders.extend(python_path.iter().map(|folder| folder.join(module)));

    let mut files: Vec<_> = folders.iter().map(|folder| folder.with_extension("py")).collect();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            if is_system_file(&entry.file_name()) {
                continue;
            }
            // Symbolic links to folders aren't followed, because they could form a cycle.
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push(entry.path());
            } else if entry.path().extension().is_some_and(|extension| extension == "py") {
                files.push(entry.path());
            }
        }
    }
    files.retain(|file| file.is_file());
    files
}

/// Returns the files that a JavaScript module in `folder` imports by a relative path.
fn javascript_files(text: &str, folder: &Path) -> Vec<PathBuf> {
    let words = text.split(|c: char| c.is_whitespace() || "();={}'\"`".contains(c));
    let words: Vec<_> = words.filter(|word| !word.is_empty()).collect();

    let mut files = Vec::new();
    for [keyword, path] in words.array_windows() {
        let is_relative = path.starts_with("./") || path.starts_with("../");
        if is_relative && ["from", "import", "require"].contains(keyword) {
            files.extend(IMPLIED_ENDINGS.map(|ending| folder.join(format!("{path}{ending}"))));
        }
    }
    files.retain(|file| file.is_file());
    files
}

/// Returns the files that a shell script reads with `.` or `source`.
fn sourced_files(text: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for statement in text.split(['\n', ';']) {
        if let Some(("." | "source", path)) = statement.trim().split_once(' ') {
            files.push(PathBuf::from(path.trim_matches([' ', '\'', '"'])));
        }
    }
    files.retain(|file| file.is_file());
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes files to a new folder, and returns the names of the source files of a command in
    /// which `DIR` stands for that folder.
    fn sources(command: &str, files: &[(&str, &str)]) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().display().to_string();
        for (name, text) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(folder_of(&path)).unwrap();
            fs::write(path, text.replace("DIR", &root)).unwrap();
        }

        let program: Program = command.replace("DIR", &root).parse().unwrap();
        let found = program.source_files(&[folder.path().join("libraries")]);
        let mut names: Vec<_> =
            found.iter().map(|file| file.file_name().unwrap().display().to_string()).collect();
        names.sort();
        names
    }

    #[test]
    fn python_imports_are_found_in_their_usual_forms() {
        let text = "import a, b.c as d\nfrom e.f import g, h\n    import i  # j\nfrom . import \
                    k\nimportant = 1\ntry: import l; import m";
        assert_eq!(python_imports(text).collect::<Vec<_>>(), ["a", "b", "e", "i", "l", "m"]);
    }

    #[test]
    fn python_script_has_its_modules_and_packages() {
        let files = [
            ("main.py", "import rules, json"),
            ("rules.py", "import main\nfrom votes.count import tally"),
            ("votes/count.py", "import shared"),
            // macOS keeps a file's attributes beside it.
            ("votes/._count.py", ""),
            ("libraries/shared.py", ""),
            ("unrelated.py", ""),
        ];
        assert_eq!(
            sources("python3 DIR/main.py", &files),
            ["count.py", "main.py", "rules.py", "shared.py"]
        );
    }

    #[test]
    fn package_that_runs_as_a_module_has_all_its_files() {
        let files = [("libraries/vote/__main__.py", ""), ("libraries/vote/rules.py", "")];
        assert_eq!(sources("python3 -m vote", &files), ["__main__.py", "rules.py"]);
    }

    #[test]
    fn javascript_has_its_relative_imports() {
        let files = [
            ("main.js", "const rules=require('./lib/rules'); log('./log.txt')"),
            ("lib/rules.js", "import { a } from \"../count.mjs\";\nimport '../main.js';"),
            ("count.mjs", ""),
            ("log.txt", ""),
        ];
        assert_eq!(sources("node DIR/main.js", &files), ["count.mjs", "main.js", "rules.js"]);
    }

    #[test]
    fn shell_command_has_its_scripts_but_not_its_output() {
        let files = [("main.sh", ". 'DIR/rules.sh'"), ("rules.sh", ""), ("log.txt", "")];
        assert_eq!(
            sources("sh -c 'sh DIR/main.sh 2>> DIR/log.txt'", &files),
            ["main.sh", "rules.sh"]
        );
    }
}
