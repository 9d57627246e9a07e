//! Finds the built-in presets and lessons, and the commit that is being built.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

/// The environment variable that names the commit for a build that has no other way to know it. If
/// it is empty, the commit is unknown.
const COMMIT_VARIABLE: &str = "RUMORMILL_COMMIT";
/// The number of hex digits in an abbreviated commit id.
const DIGITS: usize = 8;

fn main() {
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("Cargo sets it"));
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed={COMMIT_VARIABLE}");
    println!("cargo::rustc-env=PRESETS={}", presets(&package));
    println!("cargo::rustc-env=COMMIT={}", commit(&package).unwrap_or_default());
}

/// Returns the folder of the built-in presets, as a suffix for the package's path.
///
/// The presets are in `presets` at the top of the repository. A package cannot contain files from
/// outside its folder, so `cargo package` copies them through the link `scenario/presets`. A
/// checkout does not need that link: without support for symbolic links, it is a text file.
///
/// The path is relative to the package, because Cargo keeps the output of this script when a
/// checkout moves.
fn presets(package: &Path) -> &'static str {
    if package.join("presets").is_dir() { "/presets" } else { "/../presets" }
}

fn commit(package: &Path) -> Option<String> {
    let commit = match env::var(COMMIT_VARIABLE) {
        Ok(commit) => commit,
        // Only `cargo package` writes this file. The folder around a package belongs to another
        // project.
        Err(_) if package.join("Cargo.toml.orig").exists() => commit_of_package(package)?,
        Err(_) => commit_of_checkout(package.parent()?)?,
    };
    if !commit.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        println!(
            "cargo::error={COMMIT_VARIABLE} must be the hexadecimal id of a commit, and is \
             {commit:?}"
        );
        return None;
    }
    Some(commit.chars().take(DIGITS).collect())
}

/// Returns the commit id from `.cargo_vcs_info.json`, where Cargo writes `{"git": {"sha1": "…"}}`
/// when it packages a checkout.
fn commit_of_package(package: &Path) -> Option<String> {
    let json = fs::read_to_string(package.join(".cargo_vcs_info.json")).ok()?;
    let (_, rest) = json.split_once("\"sha1\"")?;
    rest.split('"').nth(1).map(str::to_owned)
}

/// Asks git for the id of `HEAD`, and has Cargo run this script again when `HEAD` moves.
fn commit_of_checkout(root: &Path) -> Option<String> {
    let commit = git(root, &["rev-parse", "--verify", "HEAD"])?;
    let path_of =
        |name: &str| git(root, &["rev-parse", "--git-path", name]).map(|path| root.join(path));
    // A packed branch has no file until its next commit, so the nearest folder is watched in its
    // place.
    let branch = git(root, &["symbolic-ref", "HEAD"]).and_then(|branch| path_of(&branch));
    let branch =
        branch.and_then(|path| path.ancestors().find(|path| path.exists()).map(Path::to_owned));
    // The reftable format has no files for references. A linked worktree has its own tables beside
    // the shared ones.
    let shared_tables = git(root, &["rev-parse", "--git-common-dir"])
        .map(|shared| root.join(shared).join("reftable"));
    // Missing paths are left out, because Cargo would run this script in every build for them.
    for path in [path_of("HEAD"), branch, path_of("reftable"), shared_tables]
        .into_iter()
        .flatten()
        .filter(|path| path.exists())
    {
        println!("cargo::rerun-if-changed={}", path.display());
    }
    Some(commit)
}

/// Runs a git command in `root`, and returns its output if it succeeds. Naming the repository keeps
/// git from finding an enclosing one, which belongs to another project.
fn git(root: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .current_dir(root)
        .arg("--git-dir=.git")
        .args(arguments)
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim_end().to_owned())
}
