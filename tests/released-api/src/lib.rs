//! Programs and documents of released versions, which must compile with the current crates.

/// The documentation of `113ffc67`.
#[cfg(doctest)]
#[doc = include_str!("../custom-protocols.md")]
struct Documentation;

#[cfg(test)]
mod paths;
