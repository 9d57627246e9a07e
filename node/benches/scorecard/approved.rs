//! The approved table, which is a part of the manual.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The path of the manual page that holds the approved table, relative to the repository root.
const PAGE: &str = "docs/reference/performance.md";
const START: &str = "<!-- generated: scorecard -->\n";
const END: &str = "<!-- end -->";

struct Page {
    text: String,
    /// The byte range of the approved scorecard table within the text of the manual page.
    table: Range<usize>,
}

fn path() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(PAGE)
}

fn read() -> Result<Page, String> {
    let text =
        fs::read_to_string(path()).map_err(|error| format!("cannot read {PAGE}: {error}"))?;
    let missing = |marker: &str| format!("{PAGE} needs the line {}", marker.trim_end());
    let start = text.find(START).ok_or_else(|| missing(START))? + START.len();
    let length = text[start..].find(END).ok_or_else(|| missing(END))?;
    Ok(Page { text, table: start..start + length })
}

/// Writes `table` into the manual as the new approved scorecard.
pub(crate) fn replace(table: &str) -> Result<(), String> {
    let mut page = read()?;
    page.text.replace_range(page.table, table);
    fs::write(path(), page.text).map_err(|error| format!("cannot write {PAGE}: {error}"))
}

/// Compares `table` with the approved scorecard in the manual, and fails with the rows that differ.
pub(crate) fn compare(table: &str) -> Result<(), String> {
    let page = read()?;
    let approved = &page.text[page.table];
    if approved == table {
        return Ok(());
    }

    let mut report = format!("The scorecard differs from {PAGE}:\n\n");
    for row in table.lines() {
        let old = find_row(approved, row);
        if old == Some(row) {
            continue;
        }
        if let Some(old) = old {
            report += &format!("approved {old}\n");
        }
        report += &format!("now      {row}\n");
    }
    for old in approved.lines().filter(|old| find_row(table, old).is_none()) {
        report += &format!("removed  {old}\n");
    }

    Err(report
        + "\nTo approve the new table, run UPDATE_DOCS=1 cargo bench --profile dev --bench \
           scorecard")
}

/// Finds the row of `table` that has the same first cell as `row`.
fn find_row<'a>(table: &'a str, row: &str) -> Option<&'a str> {
    let name = row.split('|').nth(1);
    table.lines().find(|other| other.split('|').nth(1) == name)
}
