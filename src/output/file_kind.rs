//! Recognizes the files that the program reads and writes, so that an output replaces only its own
//! kind, and an error can say what was given in place of an input.

use rumormill_node::store::text_file::TextReader;
use rumormill_scenario::preset::BUILT_IN;
use rumormill_scenario::report::ARRIVAL_COLUMNS;
use rumormill_scenario::state::RunInfo;
use rumormill_scenario::topology::formats::Network;
use rumormill_scenario::values::shell;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// First word of the line with a wallet's encrypted key.
pub(crate) const ENCRYPTED: &str = "argon2id-chacha20poly1305";

/// The number of bytes read from the start of a file to detect its type.
const SNIFFED_BYTES: u64 = 64 << 10;

/// The colors of the charts, which are all that the pages of runs and sweeps of every release have
/// in common.
const PAGE_COLORS: &str = "--c0: #2563c9; --c1: #d9730d; --c2: #1a7f42; --c3: #9b3fc0;";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileKind {
    Recording,
    Plot,
    Wallet,
    Key,
    Sweep,
    Preset,
    Network,
    JsonReport,
    CsvReport,
    BlockTree,
    Page,
    Junit,
    Arrivals,
    ManualPage,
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
        if let Some(result) = Self::of_result(&text) {
            return Some(result);
        }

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
            // HTML is excluded, because a page can quote a preset.
            _ if !first.starts_with('<') && lines.any(is_preset_line) => Self::Preset,
            _ if Network::read(path).is_ok() => Self::Network,
            _ if first.starts_with('{') && first.contains("\"event\":") => Self::PrintedEvents,
            _ => return None,
        })
    }

    /// Recognizes a result of this or an earlier release by its beginning. A match allows the file
    /// to be replaced, so other files of the same format must not match.
    fn of_result(text: &str) -> Option<Self> {
        Some(match text {
            _ if is_json_report(text) => Self::JsonReport,
            _ if is_csv_report(text) => Self::CsvReport,
            _ if is_block_tree(text) => Self::BlockTree,
            _ if text.starts_with("<!doctype html>") && text.contains(PAGE_COLORS) => Self::Page,
            _ if is_junit(text) => Self::Junit,
            _ if text.starts_with(ARRIVAL_COLUMNS) => Self::Arrivals,
            _ if is_manual_page(text) => Self::ManualPage,
            _ => return None,
        })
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
            Self::BlockTree => "a block tree",
            Self::Page => "a web page",
            Self::Junit => "a JUnit file",
            Self::Arrivals => "a table of block arrivals",
            Self::ManualPage => "a manual page",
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

fn is_json_report(text: &str) -> bool {
    const FIRST_KEYS: [&str; 4] = ["\"preset\"", "\"title\"", "\"seed\"", "\"set\""];

    let lines = text.lines().map(str::trim).skip_while(|line| matches!(*line, "[" | "{"));
    let keys = lines.map_while(|line| Some(line.split_once(':')?.0));
    keys.take(FIRST_KEYS.len()).eq(FIRST_KEYS)
}

fn is_csv_report(text: &str) -> bool {
    let is_of_runs = text.starts_with("preset,title,seed,set,engine,");
    let is_of_class = text.starts_with("place,name,blocks,share,coins");
    let is_of_empty_class = text == "\"\"\n";
    is_of_runs || is_of_class || is_of_empty_class
}

fn is_block_tree(text: &str) -> bool {
    let mut lines = text.lines();
    let is_graph = lines.next().is_some_and(|line| line.starts_with("digraph \""));
    // The comment names the program's version, except in the report of a class.
    let has_origin =
        lines.next().is_some_and(|line| line == "  // " || line.starts_with("  // rumormill "));
    is_graph && has_origin && lines.next() == Some("  rankdir=RL;")
}

fn is_junit(text: &str) -> bool {
    let first_case = text.split_once("<testcase ").map(|(_, attributes)| attributes);
    text.starts_with("<?xml")
        && first_case.is_some_and(|attributes| attributes.starts_with("classname=\"rumormill."))
}

fn is_manual_page(text: &str) -> bool {
    // clap_mangen defines an apostrophe before the title, which a handwritten page rarely does.
    text.starts_with(".ie \\n(.g .ds Aq") && text.contains("\n.TH rumormill")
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
