//! Finds the built-in presets and lessons.
//!
//! They are in `presets` at the top of the repository. A package cannot contain files from outside its folder, so `cargo package`
//! copies them through the link `scenario/presets`. A checkout does not need that link.

use std::path::PathBuf;

fn main() {
    let package = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").expect("Cargo sets it"));
    let copy = package.join("presets");
    let presets = if copy.is_dir() { copy } else { package.join("../presets") };
    println!("cargo::rustc-env=PRESETS={}", presets.display());
    println!("cargo::rerun-if-changed=build.rs");
}
