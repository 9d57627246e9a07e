//! Paths that begin with `~`. A shell expands it only at the start of an unquoted word, and never
//! in a file.

use std::path::{Path, PathBuf, absolute};

/// Resolves a path that is written relative to `base`, and expands a leading `~` to the home
/// directory.
///
/// Earlier releases took `~` literally. If `base` has a directory with that name, it stays in use
/// until the user has moved its content, and the second value is a warning that says how.
pub fn resolve_path(base: &Path, path: &Path) -> (PathBuf, Option<String>) {
    resolve(base, path, std::env::home_dir().as_deref())
}

fn resolve(base: &Path, path: &Path, home: Option<&Path>) -> (PathBuf, Option<String>) {
    let literal = base.join(path);
    let Ok(rest) = path.strip_prefix("~") else { return (literal, None) };
    let Some(home) = home else {
        return (
            literal,
            Some(format!(
                "there is no home directory, so {} is in a directory named ~",
                path.display()
            )),
        );
    };

    let expanded = home.join(rest);
    let was_moved = expanded.exists() && !literal.exists();
    let mut entries = std::fs::read_dir(base.join("~")).into_iter().flatten().flatten();
    let is_in_use = entries.any(|entry| !super::is_system_file(&entry.file_name()));
    if was_moved || !is_in_use {
        return (expanded, None);
    }

    // The warning gives the absolute path, because a shell would expand a leading `~` in a command
    // that moves or removes the directory.
    let literal = absolute(&literal).unwrap_or(literal);
    let mut warning = format!(
        "using {}, because a directory named ~ exists there. To use your home directory instead, \
         stop rumormill and move it to {}",
        literal.display(),
        expanded.display()
    );
    if expanded.exists() {
        warning.push_str(
            ". That path already exists and may hold other keys, so don't overwrite what is there",
        );
    }
    (literal, Some(warning))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_leading_tilde_is_the_home_directory() {
        for (path, expected) in [
            ("~", "/home"),
            ("~/a", "/home/a"),
            ("~a", "base/~a"),
            ("a/~", "base/a/~"),
            ("./~/a", "base/~/a"),
        ] {
            assert_eq!(
                resolve(Path::new("base"), Path::new(path), Some(Path::new("/home"))),
                (expected.into(), None)
            );
        }
    }

    #[test]
    fn directory_named_tilde_is_used_until_it_is_moved() {
        let base = tempfile::tempdir().unwrap();
        let home = tempfile::tempdir().unwrap();
        let old = base.path().join("~/chain");
        let new = home.path().join("chain");
        std::fs::create_dir_all(&old).unwrap();

        let (path, warning) = resolve(base.path(), Path::new("~/chain"), Some(home.path()));
        assert_eq!(path, old);
        assert!(warning.unwrap().ends_with(&format!("move it to {}", new.display())));

        std::fs::rename(old, &new).unwrap();
        // The Finder leaves this in a folder that it has shown.
        std::fs::write(base.path().join("~/.DS_Store"), "").unwrap();
        assert_eq!(resolve(base.path(), Path::new("~/chain"), Some(home.path())), (new, None));
        assert_eq!(
            resolve(base.path(), Path::new("~/other"), Some(home.path())),
            (home.path().join("other"), None)
        );
    }

    #[test]
    fn advice_warns_of_an_existing_destination() {
        let base = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(base.path().join("~/chain")).unwrap();
        std::fs::create_dir_all(base.path().join("home/chain")).unwrap();

        let (_, warning) =
            resolve(base.path(), Path::new("~/chain"), Some(&base.path().join("home")));
        assert!(warning.unwrap().contains("already exists"));
    }
}
