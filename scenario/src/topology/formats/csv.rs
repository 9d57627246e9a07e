//! Reads a network from CSV: a table of links, and optionally a table of nodes.
//!
//! Each table begins with a header row that names its columns. The header decides whether the rows
//! below it are nodes or links, until the next header.

use super::builder::{Builder, Values};
use super::columns::{Column, Field, has_both_ends, names_nodes};
use super::values::{begins_with_number, is_infinite, is_missing, without_numpy};
use super::{ParseError, edge_list, limits, write};
use csv::{Reader, ReaderBuilder, StringRecord};

/// How many lines are searched for the first header, since a title or notes may come before it.
const HEADER_SEARCH_LINES: usize = 50;

/// The characters that may separate cells, in the order in which they are tried.
const DELIMITERS: [u8; 4] = *b",;\t|";

/// Reads the nodes and links of a CSV file into `builder`.
pub(super) fn read(text: &str, mut builder: Builder) -> Result<Builder, ParseError> {
    let (start, delimiter) = find_first_header(text)?;
    builder.numbers.delimiter = Some(delimiter);

    let mut rows = Rows::new(text, start, delimiter);
    let mut record = StringRecord::new();
    let mut table: Option<Table> = None;
    let mut links_header = None;

    while let Some(offset) = rows.read(&mut record)? {
        let is_blank = record.iter().all(|cell| cell.trim().is_empty());
        if is_blank || table.as_ref().is_some_and(|table| table.is_repeated_header(&record)) {
            continue;
        }

        let next_table = match &table {
            Some(table) => table.next_table(&record, &builder),
            None => Table::from_header(&record),
        };
        if let Some(next_table) = next_table {
            if next_table.kind == TableKind::Links {
                links_header = Some(record.clone());
            }
            for (name, column) in column_names(&record).zip(&next_table.columns) {
                match next_table.kind {
                    TableKind::Nodes => builder.name(name, *column),
                    TableKind::Links => builder.name_of_links(name, *column),
                }
            }
            table = Some(next_table);
            continue;
        }

        let Some(table) = &table else { break };
        let values = table.values(&record, text, offset)?;
        match table.kind {
            TableKind::Nodes => builder.node(values, offset)?,
            // Each row counts as one direction. If the other direction is listed too, the builder
            // joins the two.
            TableKind::Links => builder.link(values, true, offset)?,
        }
    }

    let Some(header) = links_header else {
        return Err(ParseError::new(
            start,
            "the file has nodes but no links: append a table with the columns source and target",
        ));
    };
    let names: Vec<_> = column_names(&header).filter(|name| !name.is_empty()).collect();
    builder.check_header(&names);
    Ok(builder)
}

/// Returns whether the text has a CSV header row, rather than a link of an edge list that merely
/// looks like one.
pub(super) fn has_header(text: &str) -> bool {
    find_first_header(text).is_ok_and(|(offset, _)| !edge_list::has_link_at(text, offset))
}

/// What the rows of a CSV table describe.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TableKind {
    Nodes,
    Links,
}

/// The layout of one table in a CSV file, as its header row describes it.
struct Table {
    kind: TableKind,
    header: StringRecord,
    /// The meaning of each column, or `None` for a column whose name isn't recognized.
    columns: Vec<Option<Column>>,
}

impl Table {
    /// Parses a row as the header of a table, or returns `None` if it names neither the two ends
    /// of a link nor the id or name of a node.
    fn from_header(header: &StringRecord) -> Option<Self> {
        let columns: Vec<_> = header.iter().map(|name| Column::of_links(name.trim())).collect();
        if has_both_ends(&columns) {
            return Some(Self { kind: TableKind::Links, header: header.clone(), columns });
        }

        let columns: Vec<_> = header.iter().map(|name| Column::of_nodes(name.trim())).collect();
        if columns.iter().flatten().any(|column| matches!(column.field, Field::Id | Field::Name)) {
            return Some(Self { kind: TableKind::Nodes, header: header.clone(), columns });
        }

        None
    }

    /// Returns whether the table has only one column, not counting an unnamed index column.
    fn has_single_column(&self) -> bool {
        self.header.iter().filter(|name| !name.trim().is_empty()).count() == 1
    }

    /// Returns whether a row repeats this table's header, as happens in concatenated files.
    fn is_repeated_header(&self, record: &StringRecord) -> bool {
        column_names(record).eq(column_names(&self.header))
    }

    /// Returns the table that `record` is the header of, or `None` if it's a row of this table.
    fn next_table(&self, record: &StringRecord, builder: &Builder) -> Option<Self> {
        match self.kind {
            TableKind::Nodes => {
                Self::from_header(record).filter(|next| next.kind == TableKind::Links)
            }
            TableKind::Links => self.next_table_after_links(record, builder),
        }
    }

    /// Returns the table that `record` is the header of, or `None` if it's one more link in this
    /// table of links.
    fn next_table_after_links(&self, record: &StringRecord, builder: &Builder) -> Option<Self> {
        // Most rows of a file are links, so a cheap test rules out nearly all of them first.
        if !record.iter().any(names_nodes) {
            return None;
        }

        let next = Self::from_header(record)?;
        if self.is_link_row(record, builder) {
            return None;
        }

        // A node may be called `node`, but then the other end of its link isn't a column name.
        let known_columns = next.columns.iter().flatten().count();
        (known_columns > 1 || next.has_single_column()).then_some(next)
    }

    /// Returns whether a row that looks like a header is really a link in this table, such as
    /// `node1,node2,10`.
    fn is_link_row(&self, record: &StringRecord, builder: &Builder) -> bool {
        let mut likely_nodes = 0;
        let mut has_number = false;

        for (position, cell) in record.iter().map(unescape).enumerate() {
            let field = self.columns.get(position).copied().flatten().map(|column| column.field);
            if matches!(field, Some(Field::Source | Field::Target)) {
                likely_nodes += usize::from(builder.is_likely_node(cell));
                continue;
            }

            let value = without_numpy(cell);
            if is_missing(value) || is_infinite(value) {
                continue;
            }

            // A link has no more cells than the header, and doesn't repeat a column's name.
            let Some(name) = self.header.get(position) else { return false };
            if cell == name.trim() {
                return false;
            }

            if begins_with_number(value) {
                has_number = true;
            } else if looks_like_column_name(cell, field) {
                return false;
            }
        }

        has_number || likely_nodes >= 2
    }

    /// Collects the cells of a data row by field, each with its byte offset for error messages.
    /// The row begins at `offset` in `text`.
    fn values<'a>(
        &self,
        record: &'a StringRecord,
        text: &str,
        mut offset: usize,
    ) -> Result<Values<'a>, ParseError> {
        let mut values = Values::default();

        for (position, cell) in record.iter().enumerate() {
            match self.columns.get(position) {
                Some(Some(column)) => values.set(*column, unescape(cell), offset),
                None if !cell.trim().is_empty() => {
                    let cause = format!(
                        "this line has more cells than the header, which has {}: write numbers \
                         with a point, or in quotation marks",
                        self.columns.len()
                    );
                    return Err(ParseError::new(offset, cause));
                }
                _ => {}
            }
            offset = next_cell_offset(text, offset, cell);
        }

        Ok(values)
    }
}

/// A CSV reader that tracks the byte offset of each row in the file, for error messages.
struct Rows<'a> {
    text: &'a str,
    reader: Reader<&'a [u8]>,
    /// The byte offset in the file at which the reader's input begins.
    start: usize,
    /// The byte offset in the file just after the last row that was read.
    position: usize,
}

impl<'a> Rows<'a> {
    fn new(text: &'a str, start: usize, delimiter: u8) -> Self {
        let reader = ReaderBuilder::new()
            .delimiter(delimiter)
            .has_headers(false)
            .flexible(true)
            .comment(Some(b'#'))
            .from_reader(&text.as_bytes()[start..]);
        Self { text, reader, start, position: start }
    }

    /// Reads the next row into `record` and returns its byte offset, or `None` at the end of the
    /// file.
    fn read(&mut self, record: &mut StringRecord) -> Result<Option<usize>, ParseError> {
        match self.reader.read_record(record) {
            Ok(true) => {}
            Ok(false) => return Ok(None),
            Err(error) => return Err(ParseError::new(self.position, error.to_string())),
        }

        let offset = skip_blank_lines_and_comments(self.text, self.position);
        self.position = self.start + self.reader.position().byte() as usize;

        // A quotation mark that is never closed swallows the rest of the file.
        let is_unterminated = self.position == self.text.len()
            && record.iter().any(|cell| cell.contains('\n'))
            && !self.text.trim_end().ends_with('"');
        if is_unterminated || record.iter().any(|cell| cell.len() > limits::VALUE) {
            let cause = "a cell in this line does not end: is a quotation mark missing?";
            return Err(ParseError::new(offset, cause));
        }

        Ok(Some(offset))
    }
}

/// Finds the first header row, and returns its byte offset and the delimiter between its cells.
fn find_first_header(text: &str) -> Result<(usize, u8), ParseError> {
    let mut offset = 0;
    for line in text.split_inclusive('\n').take(HEADER_SEARCH_LINES) {
        for delimiter in DELIMITERS {
            if is_header_line(line, delimiter) {
                return Ok((offset, delimiter));
            }
        }
        offset += line.len();
    }

    let cause = if text.trim_start().starts_with(['{', '[']) {
        "the file seems to be JSON: save the network as CSV, GraphML or GML"
    } else {
        "no line names the source and target columns: add a header such as \
         source,target,latency_ms, or check its spelling. A matrix must be square, with the same \
         labels on its rows and columns"
    };
    Err(ParseError::new(0, cause))
}

/// Returns whether a line, split at `delimiter`, is the header of a table of nodes or links.
fn is_header_line(line: &str, delimiter: u8) -> bool {
    if line.len() > limits::VALUE || line.starts_with('#') {
        return false;
    }

    let mut reader =
        ReaderBuilder::new().delimiter(delimiter).has_headers(false).from_reader(line.as_bytes());
    let mut cells = StringRecord::new();
    if !reader.read_record(&mut cells).unwrap_or(false) {
        return false;
    }

    // A line without the delimiter parses as a single cell, which only counts for commas.
    (cells.len() > 1 || delimiter == b',') && Table::from_header(&cells).is_some()
}

/// Returns whether a cell that holds no number is more likely a column's name than a value of
/// `field`, which is `None` in an unrecognized column.
fn looks_like_column_name(cell: &str, field: Option<Field>) -> bool {
    let Some(field) = field else { return Column::of_links(cell).is_some() };

    // Anything but a word in place of a number, such as `#DIV/0!`, is a mistake in a link, and is
    // reported as one.
    let is_word = cell.starts_with(char::is_alphabetic) && !cell.contains(char::is_numeric);
    field.quantity().is_some() && is_word
}

/// Returns the column names in a header row, trimmed. It also strips byte order marks, since each
/// of several concatenated files can begin with one.
fn column_names(header: &StringRecord) -> impl Iterator<Item = &str> {
    header.iter().map(|name| name.trim_start_matches('\u{feff}').trim())
}

/// Returns the byte offset of the first row at or after `offset`. The CSV reader reports its
/// position before the blank lines and comments that it is about to skip.
fn skip_blank_lines_and_comments(text: &str, mut offset: usize) -> usize {
    loop {
        match text.as_bytes().get(offset) {
            Some(b'\r' | b'\n') => offset += 1,
            Some(b'#') => offset += text[offset..].find('\n').unwrap_or(text.len() - offset),
            _ => return offset,
        }
    }
}

/// Returns the byte offset of the cell that follows `cell`, which begins at `offset` in `text`.
fn next_cell_offset(text: &str, offset: usize, cell: &str) -> usize {
    // A quoted cell is written between two quotation marks, with each one inside it doubled.
    let quotes = if text[offset..].starts_with('"') { 2 + cell.matches('"').count() } else { 0 };
    let delimiter = 1;
    text.floor_char_boundary(offset + cell.len() + quotes + delimiter)
}

/// Trims a cell and removes the escapes that keep a spreadsheet from taking it for a formula or a
/// number, as in `'=a` and `="007"`.
fn unescape(cell: &str) -> &str {
    let cell = cell.trim();
    if let Some(number) = cell.strip_circumfix("=\"", '"') {
        return number;
    }
    if write::is_escaped_formula(cell) { &cell[1..] } else { cell }
}
