//! Edge lists, as NetworkX, igraph and SNAP write them: a link in each line, usually without a
//! header.

use super::builder::{Builder, Values};
use super::columns::{Column, Field, has_both_ends, is_common_node_name};
use super::misreadings::{counts_line, tgf_nodes};
use super::values::{begins_with_number, is_missing};
use super::{ParseError, limits};

/// A line of an edge list: its byte offset, its cells, and the attributes in braces after them, as
/// in `a b {'latency': 10}`.
struct Line<'t> {
    at: usize,
    cells: Vec<&'t str>,
    attributes: &'t str,
    has_braces: bool,
}

impl Line<'_> {
    fn ends(&self) -> &[&str] {
        self.cells.get(..2).unwrap_or(&self.cells)
    }

    fn shares_node_with(&self, other: &Self) -> bool {
        self.ends().iter().any(|node| other.ends().contains(node))
    }
}

/// Returns the trimmed lines that are neither blank nor comments, with their byte offsets.
fn raw_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let positions = text
        .split_inclusive('\n')
        .scan(0, |end, line| Some((std::mem::replace(end, *end + line.len()), line.trim())));
    positions.filter(|(_, line)| !line.is_empty() && !line.starts_with(['#', '%']))
}

fn lines(text: &str) -> impl Iterator<Item = Line<'_>> {
    let has_commas_in_names = has_commas_in_names(text);
    raw_lines(text).map(move |(at, line)| {
        let (cells, attributes) = line.split_once('{').unwrap_or((line, ""));
        let cells = match [';', '\t', ','].into_iter().find(|delimiter| cells.contains(*delimiter))
        {
            Some(',') if has_commas_in_names || has_commas_only_in_numbers(cells) => {
                cells.split_whitespace().map(unquote).collect()
            }
            Some(delimiter) => cells.trim_end().split_terminator(delimiter).map(unquote).collect(),
            None => cells.split_whitespace().map(unquote).collect(),
        };
        Line {
            at,
            cells,
            attributes: attributes.trim_end_matches('}'),
            has_braces: line.contains('{'),
        }
    })
}

/// Returns whether the commas in an edge list are part of node names, as in
/// `Salem,+OR Dover,+DE 30`: all lines are links if split at spaces, but not if split at commas.
fn has_commas_in_names(text: &str) -> bool {
    let mut fits_commas = true;
    for (_, line) in raw_lines(text) {
        let line = line.split('{').next().unwrap_or_default();
        let words: Vec<_> = line.split_whitespace().collect();
        if !is_link(&words) || words.iter().any(|word| word.starts_with(',') || word.ends_with(','))
        {
            return false;
        }
        fits_commas &= is_link(&line.split(',').map(unquote).collect::<Vec<_>>());
    }
    !fits_commas
}

/// Returns whether the cells look like a link: two names, followed only by numbers or missing
/// values.
fn is_link(cells: &[&str]) -> bool {
    let Some(values) = cells.get(2..) else { return false };
    values.iter().all(|cell| is_missing(cell) || begins_with_number(cell))
}

/// Splits a text at its commas, except for a comma between two digits, which belongs to a number.
fn split_outside_numbers(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for (at, _) in text.match_indices(',') {
        let is_in_number = text[..at].ends_with(|c: char| c.is_ascii_digit())
            && text[at + 1..].starts_with(|c: char| c.is_ascii_digit());
        if !is_in_number {
            parts.push(&text[start..at]);
            start = at + 1;
        }
    }
    parts.push(&text[start..]);
    parts
}

/// Returns whether a line's commas are only inside numbers, so that spaces separate its cells, as
/// in `a b 50,050`.
fn has_commas_only_in_numbers(line: &str) -> bool {
    let words_before_comma = line.split(',').next().unwrap_or_default().split_whitespace().count();
    words_before_comma > 2 && split_outside_numbers(line).len() == 1
}

fn unquote(text: &str) -> &str {
    text.trim().trim_matches(['"', '\''])
}

/// Returns the columns that a line names, if it is a header. Only headers with spaces between their
/// names get here, since the others are read as CSV.
fn header(line: &Line<'_>) -> Option<Vec<Option<Column>>> {
    let columns: Vec<_> = line.cells.iter().map(|name| Column::of_links(name)).collect();
    has_both_ends(&columns).then_some(columns)
}

/// Returns whether the line at byte offset `at` is a link, although its nodes have the names of
/// columns, as in `node1 node2 10`.
pub(super) fn has_link_at(text: &str, at: usize) -> bool {
    let Some((index, line)) = lines(text).enumerate().find(|(_, line)| line.at == at) else {
        return false;
    };
    if !is_link(&line.cells) || !line.ends().iter().all(|end| is_common_node_name(end)) {
        return false;
    }

    // A header belongs in the first line, so that line is a link only if it has values and shares a
    // node with another line.
    if index > 0 {
        return true;
    }
    let has_values = line.has_braces || line.cells[2..].iter().any(|cell| !cell.is_empty());
    has_values
        && lines(text).any(|other| other.cells != line.cells && other.shares_node_with(&line))
}

/// Returns whether a text begins like an edge list. A header with unknown names must not be taken
/// for a link.
pub(super) fn is_edge_list(text: &str) -> bool {
    let Some(first) = lines(text).next().filter(|first| first.cells.len() >= 2) else {
        return false;
    };
    if header(&first).is_some() {
        return true;
    }

    let has_only_numbers = first.cells[2..]
        .iter()
        .all(|cell| is_missing(cell) || cell.replace(',', "").parse::<f64>().is_ok());
    if !has_only_numbers {
        return false;
    }

    // The first two cells are nodes if they are numbers, or if a later link has one of them.
    let has_numbered_nodes = first.ends().iter().all(|node| node.parse::<u64>().is_ok());
    lines(text).skip(1).any(|line| has_numbered_nodes || line.shares_node_with(&first))
}

/// Reads the links of an edge list into `builder`.
pub(super) fn read(text: &str, mut builder: Builder) -> Result<Builder, ParseError> {
    let mut lines = lines(text).peekable();
    let header_line = lines.next_if(|line| header(line).is_some() && !has_link_at(text, line.at));

    // Without a header, only the two ends have a meaning.
    let mut columns =
        [Field::Source, Field::Target].map(|field| Some(Column::plain(field, true))).to_vec();
    if let Some(line) = &header_line {
        columns = header(line).unwrap_or(columns);
        for (name, column) in line.cells.iter().zip(&columns) {
            builder.name_of_links(name, *column);
        }
    }

    if header_line.is_none() {
        builder.misreading = tgf_nodes(text).or_else(|| starts_with_counts(text));
    }

    let mut attribute_names = AttributeNames::default();
    let mut has_unnamed_cells = false;
    for Line { at, cells, attributes, .. } in lines {
        has_unnamed_cells |= cells.len() > columns.len();

        let mut values = Values::default();
        for (cell, column) in cells.into_iter().zip(&columns) {
            if let Some(column) = column {
                values.set(*column, cell, at);
            }
        }
        for attribute in split_outside_numbers(attributes) {
            if let Some((name, value)) = attribute.split_once(':')
                && let Some(column) = attribute_names.column(unquote(name), &mut builder)
            {
                values.set(column, unquote(value), at);
            }
        }
        builder.link(values, true, at)?;
    }

    if let Some(line) = &header_line {
        builder.check_header(&line.cells);
    }
    if has_unnamed_cells {
        let what = "the file has columns without a name, which are not used";
        let fix = "to use them, begin the file with the names of all columns, such as \
                   source,target,latency_ms";
        builder.remarks.warnings.push((what.to_owned(), fix));
    }
    Ok(builder)
}

/// Returns an error if the first line of an edge list seems to count its nodes and links.
fn starts_with_counts(text: &str) -> Option<ParseError> {
    let mut lines = lines(text);
    let first = lines.next().filter(|first| !first.has_braces)?;
    let later_links = lines.map(|line| line.cells.into_iter().take(2).collect());
    counts_line(first.at, &first.cells, later_links)
}

/// A bounded cache of what the attribute names in an edge list's braces mean.
#[derive(Default)]
struct AttributeNames<'t>(Vec<(&'t str, Option<Column>)>);

impl<'t> AttributeNames<'t> {
    /// Returns the meaning of an attribute name, and tells `builder` about a name that is new.
    fn column(&mut self, name: &'t str, builder: &mut Builder) -> Option<Column> {
        if let Some((_, column)) = self.0.iter().find(|(known, _)| *known == name) {
            return *column;
        }

        let column = Column::of_links(name);
        builder.name_of_links(name, column);
        if self.0.len() < limits::DEPTH {
            self.0.push((name, column));
        }
        column
    }
}
