//! Recognizes the files that the program reads and writes, for when one is given in place of
//! another.

use super::guard::ENCRYPTED;
use rumormill_node::store::text_file::TextReader;
use rumormill_scenario::BUILT_IN;
use rumormill_scenario::state::RunInfo;
use rumormill_scenario::topology::formats::Network;
use rumormill_scenario::values::shell;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// The number of bytes read from the start of a file to detect its type.
const SNIFFED_BYTES: u64 = 64 << 10;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FileKind {
    Recording,
    Plot,
    Wallet,
    Key,
    Sweep,
    Preset,
    Network,
    JsonReport,
    CsvReport,
    Page,
    PrintedEvents,
}

impl FileKind {
    pub(super) fn of(path: &Path) -> Option<Self> {
        let mut bytes = Vec::new();
        // A read error is ignored, since the beginning of a damaged file can still identify it.
        let _ = TextReader::new(File::open(path).ok()?)
            .ok()?
            .take(SNIFFED_BYTES)
            .read_to_end(&mut bytes);
        let text = String::from_utf8_lossy(&bytes);
        let mut lines =
            text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        let first = lines.clone().next().unwrap_or_default();
        let columns: Vec<_> =
            first.split([',', ';', '\t']).map(|name| name.trim_matches('"')).collect();

        Some(match first {
            _ if bytes.starts_with(RunInfo::HEADER_START) => Self::Recording,
            _ if first.starts_with("rumormill plot") => Self::Plot,
            _ if first.starts_with(ENCRYPTED) => Self::Wallet,
            _ if first.len() == 64 && first.bytes().all(|digit| digit.is_ascii_hexdigit()) => {
                Self::Key
            }
            _ if columns.windows(3).any(|names| names == ["version", "preset_hash", "preset"]) => {
                Self::Sweep
            }
            // HTML is excluded, because the page of a study contains its preset.
            _ if !first.starts_with('<') && lines.any(is_preset_line) => Self::Preset,
            _ if Network::read(path).is_ok() => Self::Network,
            "{" | "[" if text.contains("\"trace_hash\":") => Self::JsonReport,
            _ if columns.starts_with(&["preset", "title", "seed"]) => Self::CsvReport,
            _ if first.to_ascii_lowercase().starts_with("<!doctype html") => Self::Page,
            _ if first.starts_with('{') && first.contains("\"event\":") => Self::PrintedEvents,
            _ => return None,
        })
    }

    /// Returns whether this kind of file is worth protecting from being overwritten, unlike an
    /// output that a run can write again.
    pub(super) const fn is_valuable(self) -> bool {
        !matches!(self, Self::JsonReport | Self::CsvReport | Self::Page | Self::PrintedEvents)
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Recording => "a recording",
            Self::Plot => "a plot",
            Self::Wallet => "a wallet",
            Self::Key => "a key or a wallet",
            Self::Sweep => "the result of a sweep",
            Self::Preset => "a preset",
            Self::Network => "a network",
            Self::JsonReport => "a JSON report",
            Self::CsvReport => "a CSV report",
            Self::Page => "a web page",
            Self::PrintedEvents => "the output of --json",
        }
    }

    /// Returns a sentence that tells the user how to open this kind of file, or an empty string.
    const fn advice(self) -> &'static str {
        match self {
            Self::Recording => "`rumormill replay` plays it. ",
            Self::Sweep => {
                "To see its table again, repeat the `rumormill sweep` command that wrote it. "
            }
            Self::JsonReport => "`rumormill compare` prints its figures. ",
            Self::Page => "A browser opens it. ",
            _ => "",
        }
    }
}

fn is_preset_line(line: &str) -> bool {
    line.split_once('=').is_some_and(|(key, _)| matches!(key.trim(), "title" | "topology"))
}

/// The kind of input file that a command expects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExpectedFile {
    Recording,
    Report,
    Preset,
}

impl ExpectedFile {
    const fn content(self) -> FileKind {
        match self {
            Self::Recording => FileKind::Recording,
            Self::Report => FileKind::JsonReport,
            Self::Preset => FileKind::Preset,
        }
    }

    const fn extension(self) -> &'static str {
        match self {
            Self::Recording => "jsonl",
            Self::Report => "json",
            Self::Preset => "toml",
        }
    }

    /// Returns a sentence that tells the user how to get this kind of file. `preset` is what the
    /// suggested command runs.
    fn remedy(self, preset: &str) -> String {
        let option = match self {
            Self::Recording => "--record",
            Self::Report => "--report",
            Self::Preset => return "`rumormill preset list` shows the built-in presets".to_owned(),
        };
        format!(
            "To get {}, run `rumormill cluster {preset} {option} run.{}`",
            self.content().name(),
            self.extension()
        )
    }
}

/// Explains what `path` is instead of the expected kind of file, and how to get the right one.
/// Returns `None` if nothing better is known than the reader's error.
pub(crate) fn explain(path: &Path, wanted: ExpectedFile) -> Option<String> {
    if path.is_file() {
        let found = FileKind::of(path)?;
        return (found != wanted.content()).then(|| wrong_kind(path, found, wanted));
    }

    let completed = path.with_added_extension(wanted.extension());
    if !path.exists() && completed.is_file() {
        return Some(format!("there is no such file. Did you mean {}?", completed.display()));
    }

    // The reader of presets has its own advice for an unknown name.
    if wanted == ExpectedFile::Preset {
        return None;
    }
    if BUILT_IN.iter().any(|(name, _)| Path::new(name) == path) {
        return Some(wrong_kind(path, FileKind::Preset, wanted));
    }
    let is_missing = matches!(path.try_exists(), Ok(false));
    is_missing.then(|| format!("there is no such file. {}", wanted.remedy("PRESET")))
}

/// Builds the message for a file of the wrong kind. It says that `path` is a `found` file, how to
/// open such a file, and how to get the `wanted` kind.
fn wrong_kind(path: &Path, found: FileKind, wanted: ExpectedFile) -> String {
    let preset = if found == FileKind::Preset {
        shell::quote(&path.to_string_lossy()).to_string()
    } else {
        "PRESET".to_owned()
    };
    format!(
        "this is {}, not {}. {}{}",
        found.name(),
        wanted.content().name(),
        found.advice(),
        wanted.remedy(&preset)
    )
}
