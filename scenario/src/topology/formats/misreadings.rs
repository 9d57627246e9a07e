//! Recognizes files that can be read as a network, but probably mean another one: some of their
//! lines would become nodes, or their latencies would be lost.
//!
//! Such a file is refused rather than read differently, because a stored cluster that has it needs
//! the network that it was created with.

use super::ParseError;
use super::values::Quantity;
use crate::values::toml_errors::nearest;
use std::collections::HashSet;

/// Returns the error to report for a file that can't be read: a line or section that doesn't belong
/// in a table of links if that explains it, and otherwise `error` itself.
pub(super) fn root_cause(text: &str, error: ParseError) -> ParseError {
    rule_at(text, error.at).or_else(|| tgf_nodes(text)).unwrap_or(error)
}

/// Returns an error if the line that contains byte offset `at` is the rule under a table's header.
pub(super) fn rule_at(text: &str, at: usize) -> Option<ParseError> {
    let at = text.floor_char_boundary(at);
    let start = text[..at].rfind('\n').map_or(0, |end| end + 1);
    let line = text[start..].lines().next()?;

    let cause = "this line is the rule under a table's header, as in Markdown: remove it";
    is_rule(line).then(|| ParseError::new(start, cause))
}

/// Returns whether a text only draws a line, as `|:---|---:|` and `=====` do.
pub(super) fn is_rule(text: &str) -> bool {
    text.contains(['-', '=']) && text.chars().all(|c| c.is_whitespace() || "-=:+|,;".contains(c))
}

/// Returns an error if a text is in the Trivial Graph Format: a line with an id and a label for
/// each node, then `#`, and then the links. As an edge list, it would link each id to its label.
pub(super) fn tgf_nodes(text: &str) -> Option<ParseError> {
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty());

    let mut ids = HashSet::new();
    let mut labels = Vec::new();
    for line in lines.by_ref().take_while(|line| *line != "#") {
        let (id, label) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        if !ids.insert(id) {
            return None;
        }
        labels.push(label.trim());
    }

    let is_link =
        |line: &str| line.split_whitespace().take(2).filter(|end| ids.contains(end)).count() == 2;
    let mut links = lines.filter(|line| !line.starts_with('#')).peekable();
    let has_links = links.peek().is_some() && links.all(is_link);
    // A node whose label is its own id is harmless, since a link to itself is skipped.
    let has_labels = labels.iter().any(|label| !ids.contains(label));

    let cause = "the lines above \"#\" look like the nodes of a TGF file: remove them, or save the \
                 network as GraphML. If they are links, remove the \"#\"";
    (has_links && has_labels).then(|| ParseError::new(0, cause))
}

/// Returns an error if the first line of an edge list, at byte offset `at`, could be the numbers of
/// its nodes and links. Matrix Market has the number of nodes twice. `later_links` are the ends of
/// the links in all other lines.
pub(super) fn counts_line<'t>(
    at: usize,
    cells: &[&str],
    later_links: impl Iterator<Item = Vec<&'t str>>,
) -> Option<ParseError> {
    let numbers: Vec<usize> = cells.iter().map(|cell| cell.parse().ok()).collect::<Option<_>>()?;
    let (nodes, links) = match numbers[..] {
        [nodes, links] => (nodes, links),
        [rows, columns, links] if rows == columns => (rows, links),
        _ => return None,
    };

    let mut ends = HashSet::new();
    let mut lines = 0_usize;
    for link in later_links {
        ends.extend(link);
        lines += 1;
    }

    // Some files have a line for each direction of a link.
    let fits_links = lines == links || lines == links.saturating_mul(2);
    let cause = format!(
        "this line looks like a count of {nodes} nodes and {links} links: remove it. If it is a \
         link, begin the file with the header \"source target\""
    );
    (fits_links && ends.len() <= nodes).then(|| ParseError::new(at, cause))
}

/// Returns whether the name of an unrecognized column of links suggests that it holds latencies, as
/// `lat_ms` and `Latency (RTT ms)` do.
pub(super) fn suggests_latency(name: &str) -> bool {
    let name = name.to_lowercase();
    let words: Vec<_> =
        name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let compact = words.concat();
    let has_part = |parts: &[&str]| parts.iter().any(|part| compact.contains(part));

    if has_part(&["jitter", "stamp", "epoch", "uptime"]) {
        return false;
    }
    // Within a longer name, such as `source_lat`, `lat` is a latitude.
    let is_abbreviated = compact
        .strip_prefix("lat")
        .is_some_and(|unit| unit.is_empty() || Quantity::Time.factor(unit).is_some());
    let has_word = words.iter().any(|word| {
        matches!(*word, "ping" | "pings" | "ms" | "msec" | "millis" | "milliseconds")
            || nearest(word, ["latency"]).is_some()
    });
    is_abbreviated || has_word || has_part(&["latenc", "delay", "rtt", "roundtrip"])
}

/// Builds the error for a file whose latencies seem to be in the unrecognized column `name`.
pub(super) fn unknown_latency_column(text: &str, name: &str) -> ParseError {
    let cause = format!(
        "the column {name:?} seems to hold latencies, but its name isn't recognized: rename it to \
         latency_ms for one-way times, or to rtt_ms for round trips. Otherwise remove it"
    );
    ParseError::new(text.find(name).unwrap_or_default(), cause)
}
