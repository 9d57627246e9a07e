//! Recognizes the files that systems and file managers put into directories by themselves.

use std::ffi::OsStr;

const NAMES: [&str; 14] = [
    // macOS, in any folder and at the top of a volume.
    ".DS_Store",
    ".localized",
    "Icon\r",
    ".DocumentRevisions-V100",
    ".fseventsd",
    ".Spotlight-V100",
    ".TemporaryItems",
    ".Trashes",
    // Windows.
    "desktop.ini",
    "Thumbs.db",
    "$RECYCLE.BIN",
    "System Volume Information",
    // Linux.
    ".directory",
    "lost+found",
];

/// Returns whether the operating system creates files with this name by itself, so that a directory
/// with nothing else counts as empty.
pub fn is_system_file(name: &OsStr) -> bool {
    // On a volume that can't store a file's attributes, macOS keeps them in a second file whose
    // name begins with `._`.
    name.as_encoded_bytes().starts_with(b"._")
        || NAMES.iter().any(|known| name.eq_ignore_ascii_case(known))
}
