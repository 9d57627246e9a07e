//! Square latency matrices: a row for each sender and a column for each receiver, with or without
//! labels.
//!
//! A matrix of only 0 and 1, without a unit, is an adjacency matrix: it has no latencies.
//!
//! A short edge list can be square too. A table is a matrix if its rows and columns have the same
//! labels, or else if its numbers make no sense as an edge list: see [`Matrix::is_unambiguous`].

use super::ParseError;
use super::builder::{Builder, Values};
use super::columns::{Column, Field, has_both_ends, is_common_node_name};
use super::near_matrix::{ends_with_sum, is_total};
use super::values::{is_infinite, is_missing};
use crate::values::parse::split_unit;
use csv::{ReaderBuilder, StringRecord, Trim};
use std::collections::BTreeSet;

/// The most columns that an edge list has a use for: two ends and four conditions.
const EDGE_COLUMNS: usize = 6;

pub(super) struct Row {
    pub at: usize,
    pub cells: StringRecord,
}

pub(super) struct Matrix {
    rows: Vec<Row>,
    /// The number of cells in a row before its first latency: 1 if rows have labels, otherwise 0.
    indent: usize,
    senders: Vec<String>,
    receivers: Vec<String>,
    /// The text of the matrix's top left cell, above the row labels, which can name the unit.
    corner: String,
    delimiter: Option<u8>,
}

impl Matrix {
    pub(super) fn recognize(text: &str) -> Option<Self> {
        let (_, first) = lines(text).next()?;
        match delimiter(first) {
            // Commas that don't work as delimiters may belong to numbers, as in `0 1,200 80`.
            Some(b',') => {
                Self::with_delimiter(text, Some(b',')).or_else(|| Self::with_delimiter(text, None))
            }
            other => Self::with_delimiter(text, other),
        }
    }

    /// Reads a text as a matrix whose cells `delimiter` separates, or returns `None` if it isn't
    /// one.
    fn with_delimiter(text: &str, delimiter: Option<u8>) -> Option<Self> {
        let mut rows = nearly_square_rows(text, delimiter)?;
        let top = rows[0].cells.clone();
        let has_header = is_header(&top, rows.len());
        if has_header {
            rows.remove(0);
        }

        // Each row has one cell for each node, and possibly a label before them.
        let count = rows.len();
        let indent = rows[0].cells.len().checked_sub(count).filter(|indent| *indent <= 1)?;
        if count < 2 || rows.iter().any(|row| row.cells.len() != indent + count) {
            return None;
        }
        let has_row_labels = indent == 1;

        // The rows and the columns must name the same nodes, each once, but in any order.
        let first_cells: Vec<String> = rows.iter().map(|row| row.cells[0].to_owned()).collect();
        let receivers: Vec<String> = if has_header {
            let labels = top.iter().skip(top.len().checked_sub(count)?);
            labels.map(|label| spelled_as(label, &first_cells)).collect()
        } else if has_row_labels {
            first_cells.clone()
        } else {
            (0..count).map(|node| format!("n{node}")).collect()
        };
        let senders = if has_row_labels { first_cells } else { receivers.clone() };
        let names: BTreeSet<_> = senders.iter().collect();
        if names.len() != count || names != receivers.iter().collect() {
            return None;
        }

        let corner =
            if has_header && top.len() > count { top[0].to_owned() } else { String::new() };
        let matrix = Self { rows, indent, senders, receivers, corner, delimiter };

        // Matching labels on both sides are proof enough. Otherwise the numbers have to show it.
        if has_header && has_row_labels {
            return Some(matrix);
        }
        (!matrix.is_table_of_links(&top) && matrix.is_unambiguous()).then_some(matrix)
    }

    /// Returns whether the first row, `top`, is the header of a table of links. Names such as
    /// `node1` and `node2` may also be nodes, and are taken as such if the numbers clearly form a
    /// matrix.
    fn is_table_of_links(&self, top: &StringRecord) -> bool {
        if !has_both_ends(&top.iter().map(Column::of_links).collect::<Vec<_>>()) {
            return false;
        }
        let may_name_nodes =
            top.iter().all(|name| Column::of_links(name).is_none() || is_common_node_name(name));
        !(may_name_nodes && self.has_empty_diagonal() && self.is_symmetric())
    }

    fn has_empty_diagonal(&self) -> bool {
        (0..self.rows.len()).all(|node| is_no_link(self.cell(node, node)))
    }

    /// Returns whether each link's cell is 1, without a unit.
    fn has_only_ones(&self) -> bool {
        let is_one = |cell| number(cell) == Some(1.0) && split_unit(cell).1.is_empty();
        self.links().all(|(from, to)| is_one(self.cell(from, to)))
    }

    fn is_symmetric(&self) -> bool {
        self.positions().all(|(from, to)| self.cell(from, to) == self.cell(to, from))
    }

    fn cell(&self, from: usize, to: usize) -> &str {
        &self.rows[from].cells[self.indent + to]
    }

    fn positions(&self) -> impl Iterator<Item = (usize, usize)> {
        let count = self.rows.len();
        (0..count).flat_map(move |from| (0..count).map(move |to| (from, to)))
    }

    /// Returns the positions of the cells that link two different nodes.
    fn links(&self) -> impl Iterator<Item = (usize, usize)> {
        self.positions().filter(|&(from, to)| {
            self.senders[from] != self.receivers[to] && !is_no_link(self.cell(from, to))
        })
    }

    /// Returns whether the table is clearly a latency matrix rather than an edge list. The evidence
    /// is an empty diagonal, symmetry, its width, or fractions in the columns where an edge list
    /// has its nodes.
    fn is_unambiguous(&self) -> bool {
        // One cell that isn't a number is tolerated, so that a typo is reported instead of turning
        // the matrix into an edge list.
        let words = self.positions().filter(|(from, to)| !is_value(self.cell(*from, *to))).count();
        if words > 1 {
            return false;
        }

        let count = self.rows.len();
        let mut ends = self.rows.iter().flat_map(|row| row.cells.iter().take(2));
        let has_fractions =
            ends.any(|cell| number(cell).is_some_and(|number| number.fract() != 0.0));
        if has_fractions || count > EDGE_COLUMNS {
            return true;
        }

        // Two columns prove nothing, since `0 1` and `1 0` are also the two directions of a link.
        if count <= 2 {
            return false;
        }
        let is_closest_to_itself = self.positions().all(|(from, to)| {
            is_no_link(self.cell(from, to))
                || number(self.cell(from, from)) <= number(self.cell(from, to))
        });
        self.has_empty_diagonal() || (self.is_symmetric() && is_closest_to_itself)
    }

    /// Fails if the last row and column are totals. Such a matrix is still square, so they would
    /// become a node.
    fn check_totals(&self) -> Result<(), ParseError> {
        let last = self.rows.len() - 1;
        let has_sums = (0..=last).all(|to| {
            ends_with_sum(&(0..=last).map(|from| self.cell(from, to)).collect::<Vec<_>>())
        });
        let label = &self.senders[last];
        let is_totals = has_sums || is_total(label);
        if last < 2 || !is_totals {
            return Ok(());
        }
        let cause = format!(
            "the last row and column of the matrix ({label:?}) are totals, not a node: remove them"
        );
        Err(ParseError::new(self.rows[last].at, cause))
    }

    pub(super) fn read(&self, mut builder: Builder) -> Result<Builder, ParseError> {
        self.check_totals()?;
        builder.numbers.delimiter = self.delimiter;

        // The corner may name the quantity, as in `rtt_ms`, or only the unit of the latencies.
        let corner = Column::of_links(&self.corner)
            .or_else(|| Column::of_links(&format!("latency_{}", self.corner)));
        let (name, column) = match corner.filter(|column| column.field.quantity().is_some()) {
            Some(column) if !self.corner.is_empty() => (self.corner.as_str(), Some(column)),
            _ if self.has_only_ones() => ("", None),
            _ => ("matrix", Some(Column::plain(Field::Latency, true))),
        };
        builder.name(name, column);

        for (sender, row) in self.senders.iter().zip(&self.rows) {
            let mut node = Values::default();
            node.set(Column::plain(Field::Id, false), sender, row.at);
            builder.node(node, row.at)?;
        }
        for (from, to) in self.links() {
            let at = self.rows[from].at;
            let mut link = Values::default();
            link.set(Column::plain(Field::Source, true), &self.senders[from], at);
            link.set(Column::plain(Field::Target, true), &self.receivers[to], at);
            if let Some(column) = column {
                link.set(column, self.cell(from, to), at);
            }
            builder.link(link, true, at)?;
        }
        Ok(builder)
    }
}

/// Returns the lines that are neither blank nor comments, with their byte offsets.
pub(super) fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let all = text
        .split_inclusive('\n')
        .scan(0, |end, line| Some((std::mem::replace(end, *end + line.len()), line)));
    all.filter(|(_, line)| {
        !line.trim().trim_matches([',', ';']).is_empty()
            && !is_comment(line)
            && !line.starts_with("sep=")
    })
}

/// Returns whether a line is a comment, rather than a row that starts with a spreadsheet error such
/// as `#N/A`.
fn is_comment(line: &str) -> bool {
    let errors = ["#N/A", "#DIV/0!", "#VALUE!", "#REF!", "#NUM!", "#NAME?"];
    line.starts_with(['#', '%']) && !errors.iter().any(|error| line.starts_with(error))
}

/// Returns the character that separates the cells of a line, or `None` if spaces do.
pub(super) fn delimiter(line: &str) -> Option<u8> {
    b";\t|,".iter().copied().find(|delimiter| line.as_bytes().contains(delimiter))
}

/// Splits a line into cells at `delimiter`, or at spaces if there is none.
pub(super) fn split(line: &str, delimiter: Option<u8>) -> Option<StringRecord> {
    let Some(delimiter) = delimiter else {
        return Some(line.split_whitespace().map(|cell| cell.trim_matches('"')).collect());
    };
    let mut reader = ReaderBuilder::new()
        .delimiter(delimiter)
        .has_headers(false)
        .trim(Trim::All)
        .from_reader(line.as_bytes());
    reader.records().next()?.ok()
}

/// Returns whether `top`, the first of `rows` rows, holds column labels. pandas and R number the
/// columns if they have no names.
fn is_header(top: &StringRecord, rows: usize) -> bool {
    // A header adds a row. A square table can only have one if it has row labels too, and then its
    // first cell is a corner that holds no number.
    let is_square = rows == top.len();
    let has_room = rows > top.len() || (is_square && number(&top[0]).is_none());
    if !has_room {
        return false;
    }

    let labels = || top.iter().skip(usize::from(is_square));
    let has_words = !labels().all(is_value);
    let is_numbered = [0, 1]
        .into_iter()
        .any(|first| labels().zip(first..).all(|(label, number)| label.parse() == Ok(number)));

    // Integers after a word are ids. But a mistyped zero, such as `about 0`, must not turn the
    // first row of latencies into ids.
    let ends_with_number = top[0]
        .split_whitespace()
        .next_back()
        .is_some_and(|word| word.chars().all(char::is_numeric));
    let has_ids = !is_value(&top[0])
        && !ends_with_number
        && labels().all(|label| label.parse::<u64>().is_ok());

    has_words || is_numbered || has_ids
}

/// Splits a text into rows of cells, or returns `None` unless it has at least two rows, and about
/// as many as the first has cells.
fn nearly_square_rows(text: &str, delimiter: Option<u8>) -> Option<Vec<Row>> {
    let (_, first) = lines(text).next()?;
    let width = split(first, delimiter)?.len();
    // Labels and a trailing delimiter can each add a cell. The count stops just beyond that, so
    // that a long edge list isn't read to its end.
    let height = lines(text).take(width + 3).count();
    if height < 2 || height.abs_diff(width) > 2 {
        return None;
    }

    let mut rows = Vec::new();
    for (at, line) in lines(text) {
        rows.push(Row { at, cells: split(line, delimiter)? });
    }

    let has_trailing_delimiters =
        rows.iter().all(|row| row.cells.len() > 2 && row.cells.iter().next_back() == Some(""));
    if has_trailing_delimiters && width > height {
        for row in &mut rows {
            row.cells.truncate(row.cells.len() - 1);
        }
    }
    Some(rows)
}

/// Returns a column's label in the spelling of the matching row label, since headers are often
/// capitalized.
fn spelled_as(label: &str, row_labels: &[String]) -> String {
    let same = row_labels.iter().find(|known| *known == label);
    same.or_else(|| row_labels.iter().find(|known| known.eq_ignore_ascii_case(label)))
        .map_or(label, String::as_str)
        .to_owned()
}

pub(super) fn number(cell: &str) -> Option<f64> {
    split_unit(cell).0.replace(',', ".").parse().ok()
}

pub(super) fn is_value(cell: &str) -> bool {
    is_no_link(cell) || number(cell).is_some()
}

/// Returns whether a matrix cell means that there is no link: it's missing, infinite, or the 0 or
/// -1 that programs write for pairs that are not linked or were not measured.
pub(super) fn is_no_link(cell: &str) -> bool {
    is_missing(cell) || is_infinite(cell) || matches!(number(cell), Some(0.0 | -1.0))
}
