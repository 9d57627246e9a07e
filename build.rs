//! Hashes the source code that decides what a simulation does, so that a sweep can tell builds of
//! the same version apart.
//!
//! A commit id would miss uncommitted changes. A hash of the executable would differ between
//! systems, whose results are the same and may be joined.

use sha2::{Digest, Sha256};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The folders whose Rust files are hashed. A published package has only the first, and its version
/// fixes the others.
const FOLDERS: [&str; 3] = ["src", "node/src", "scenario/src"];

fn main() -> io::Result<()> {
    let mut hash = Sha256::new();
    for folder in FOLDERS.map(Path::new).into_iter().filter(|folder| folder.is_dir()) {
        println!("cargo::rerun-if-changed={}", folder.display());
        for file in rust_files(folder)? {
            // A checkout on Windows may have other line endings.
            hash.update(fs::read_to_string(file)?.replace('\r', ""));
        }
    }

    let digits: Vec<_> = hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect();
    println!("cargo::rustc-env=SOURCE_HASH={}", digits.concat());
    Ok(())
}

/// Returns the Rust files in a folder and its subfolders, ordered by their paths.
fn rust_files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        // Editors and macOS keep hidden files beside a source file, with the same extension.
        if entry.file_name().as_encoded_bytes().starts_with(b".") {
            continue;
        }

        let path = entry.path();
        if path.is_dir() {
            files.extend(rust_files(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}
