//! The public paths of releases. They only have to compile: cargo-semver-checks does not see what
//! one crate re-exports from another.
//!
//! Each module of a release has its own block, so that equal names do not collide.
#![allow(deprecated, unused_imports, reason = "the imports are the test")]

mod of_0836bf16;
mod of_113ffc67;
mod of_2ce8f7ea;
mod of_4b1b7f4a;
mod of_f7991058;
