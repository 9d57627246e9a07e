//! What the program writes for its user: standard output and standard error, the progress of long
//! work, and result files.
//!
//! A closed pipe or terminal is no error. Output that is lost for another reason, such as a full
//! disk, makes the program exit with 1. Files replace earlier ones by an atomic rename. Whatever
//! has a reader is a [`stream`], so that no reader can keep the program from ending.
//!
//! Text from files, peers and servers can contain escape sequences, so both streams get it with its
//! control characters escaped.

pub(crate) mod file;
pub(crate) mod file_kind;
pub(crate) mod guard;
pub(crate) mod junit;
pub(crate) mod node_table;
#[cfg(any(feature = "export", feature = "wallet"))]
pub(crate) mod private_file;
pub(crate) mod progress;
pub(crate) mod report;
pub(crate) mod result_file;
pub(crate) mod stdio;
pub(crate) mod stream;
pub(crate) mod time_zone;

use rumormill_node::util::{escape_unprintable, lock};
use rumormill_scenario::values::shell;
use std::fmt;
use std::io::{self, ErrorKind, IsTerminal};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex};
use stdio::{Backpressure, to_stderr, to_stdout};
use unicode_width::UnicodeWidthStr;

/// Like `eprintln!`, but does not panic if the terminal was closed. The commands in its advice are
/// made [runnable](shell::runnable).
pub(crate) fn write_stderr(message: fmt::Arguments<'_>) {
    to_stderr(&format!("{}\n", escape_unprintable(&shell::runnable(&message.to_string()))));
}

/// The reasons why output couldn't be written, such as a full disk. If there are any, the program
/// exits with 1.
static LOST_OUTPUT: Mutex<Vec<String>> = Mutex::new(Vec::new());

pub(crate) fn has_lost_output() -> bool {
    !lock(&LOST_OUTPUT).is_empty()
}

/// Records that output couldn't be written, and prints each distinct reason once.
pub(crate) fn report_lost_output(reason: String) {
    let mut lost = lock(&LOST_OUTPUT);
    if !lost.contains(&reason) {
        write_stderr(format_args!("error: {reason}"));
        lost.push(reason);
    }
}

/// Returns whether a write error means that output was lost. A broken pipe doesn't count, because
/// its reader wants no more.
pub(crate) fn is_lost(error: &io::Error) -> bool {
    error.kind() != ErrorKind::BrokenPipe
}

/// Returns whether an error is a full disk or an exceeded quota, which goes away once space is
/// freed.
pub(crate) fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}

/// Writes text for people, or JSON, to standard output, and ignores a closed pipe.
pub(crate) fn write_stdout(text: &str) {
    write_unchanged(&escape_unprintable(text));
}

/// Writes the content of a file to standard output. The text is sanitized for a terminal, and
/// otherwise written unchanged.
pub(crate) fn write_document(text: &str) {
    if io::stdout().is_terminal() { write_stdout(text) } else { write_unchanged(text) }
}

fn write_unchanged(text: &str) {
    let written = to_stdout(text.as_bytes(), Backpressure::Wait);
    if written.as_ref().is_err_and(|error| !is_lost(error)) {
        IS_STDOUT_CLOSED.store(true, Ordering::Relaxed);
    }
    check_stdout(written);
}

static IS_STDOUT_CLOSED: AtomicBool = AtomicBool::new(false);

/// Returns whether [`write_stdout`] has found that the reader closed the pipe, as `head` does.
pub(crate) fn is_stdout_closed() -> bool {
    IS_STDOUT_CLOSED.load(Ordering::Relaxed)
}

/// Whether standard output was a terminal when the program started. It is saved because operating
/// systems differ in what they report for a terminal that has been closed.
static HAD_TERMINAL: LazyLock<bool> = LazyLock::new(|| io::stdout().is_terminal());

/// Records whether standard output is a terminal. Call it at startup, before the terminal can have
/// been closed.
pub(crate) fn note_terminal() {
    LazyLock::force(&HAD_TERMINAL);
}

/// Reports a failed write to standard output as lost output. Broken pipes are ignored, and so are
/// terminals, which fail only once they're closed.
pub(crate) fn check_stdout(result: io::Result<()>) {
    if let Some(error) = result.err().filter(is_lost)
        && !*HAD_TERMINAL
    {
        report_lost_output(format!("cannot write to standard output: {error}"));
    }
}

/// Aligns the cells of a table: to the right in the columns for which `is_right` returns true.
pub(crate) fn align(rows: &[Vec<String>], is_right: impl Fn(usize) -> bool) -> String {
    let width =
        |column: usize| rows.iter().map(|row| row[column].width()).max().unwrap_or_default();
    let line = |row: &Vec<String>| {
        let cells = row.iter().enumerate().map(|(column, cell)| {
            let padding = " ".repeat(width(column) - cell.width());
            if is_right(column) { padding + cell } else { format!("{cell}{padding}") }
        });
        format!("{}\n", cells.collect::<Vec<_>>().join("  ").trim_end())
    };
    rows.iter().map(line).collect()
}

/// Breaks a paragraph into lines of at most `columns`, except that a longer word stays whole.
pub(crate) fn wrap(paragraph: &str, columns: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in paragraph.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.width() + 1 + word.width() <= columns => line.extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two characters that take four columns.
    const WIDE: &str = "東京";
    /// Five characters that take four columns, since the accent is one of its own.
    const COMBINED: &str = "cafe\u{301}";

    #[test]
    fn cells_are_aligned_by_their_width_on_a_terminal() {
        let rows = [WIDE, COMBINED, "ab"].map(|name| vec![name.to_owned(), name.to_owned()]);
        assert_eq!(
            align(&rows, |column| column == 1),
            format!("{WIDE}  {WIDE}\n{COMBINED}  {COMBINED}\nab      ab\n")
        );
    }

    #[test]
    fn lines_are_wrapped_by_their_width_on_a_terminal() {
        for word in [WIDE, COMBINED] {
            let paragraph = format!("{word} {word}");
            assert_eq!(wrap(&paragraph, 9), [paragraph.as_str()]);
            assert_eq!(wrap(&paragraph, 8), [word, word]);
        }
    }
}
