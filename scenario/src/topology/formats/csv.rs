//! CSV: a table of links, and optionally one of nodes. Each begins with the names of its columns.

use super::builder::{Builder, Values};
use super::columns::{Column, Field, has_both_ends, names_nodes};
use super::values::{begins_with_number, is_infinite, is_missing, without_numpy};
use super::{Mistake, edge_list, limits};
use csv::{ReaderBuilder, StringRecord};

/// Lines that may be above the first table, such as a title.
const PREAMBLE: usize = 50;

/// The columns of a table. Those without a meaning are `None`.
struct Table {
    header: StringRecord,
    columns: Vec<Option<Column>>,
    is_of_links: bool,
}

impl Table {
    /// The table that a record is the header of.
    fn of(header: &StringRecord) -> Option<Self> {
        let columns = |of: fn(&str) -> Option<Column>| {
            header.iter().map(|name| of(name.trim())).collect::<Vec<_>>()
        };
        let has = |columns: &[Option<Column>], field| {
            columns.iter().flatten().any(|column| column.field == field)
        };
        let of_links = columns(Column::of_links);
        if has_both_ends(&of_links) {
            return Some(Self { header: header.clone(), columns: of_links, is_of_links: true });
        }
        let of_nodes = columns(Column::of_nodes);
        let is_of_nodes = has(&of_nodes, Field::Id) || has(&of_nodes, Field::Name);
        is_of_nodes.then(|| Self { header: header.clone(), columns: of_nodes, is_of_links: false })
    }

    /// Whether it has one column, apart from an index without a name.
    fn is_only_names(&self) -> bool {
        self.header.iter().filter(|name| !name.trim().is_empty()).count() == 1
    }

    /// Whether a record is this header again, as in files that were joined.
    fn is_repeated_by(&self, record: &StringRecord) -> bool {
        names(record).eq(names(&self.header))
    }

    /// Whether a record that names columns is a link in this table all the same, such as
    /// `node1,node2,10`.
    fn has_link(&self, record: &StringRecord, builder: &Builder) -> bool {
        let mut likely_nodes = 0;
        let mut has_number = false;

        for (position, cell) in record.iter().map(plain).enumerate() {
            let field = self.columns.get(position).copied().flatten().map(|column| column.field);
            let value = without_numpy(cell);

            if matches!(field, Some(Field::Source | Field::Target)) {
                likely_nodes += usize::from(builder.is_likely_node(cell));
                continue;
            }
            if is_missing(value) || is_infinite(value) {
                continue;
            }

            let Some(name) = self.header.get(position) else { return false };
            if cell == name.trim() {
                return false;
            }

            let needs_number = field.and_then(Field::quantity).is_some();
            // Anything else in place of a number, such as `#DIV/0!`, is a mistake in a link, and is
            // reported as one.
            let is_word = cell.starts_with(char::is_alphabetic) && !cell.contains(char::is_numeric);
            if begins_with_number(value) {
                has_number = true;
            } else if (needs_number && is_word)
                || (field.is_none() && Column::of_links(cell).is_some())
            {
                return false;
            }
        }

        has_number || likely_nodes >= 2
    }

    /// The table that a record in this one begins.
    fn next(&self, record: &StringRecord, builder: &Builder) -> Option<Self> {
        if !self.is_of_links {
            return Self::of(record).filter(|next| next.is_of_links);
        }
        // Most files have far more links than nodes, so a quick look decides whether to look
        // closer.
        let next = record.iter().any(names_nodes).then(|| Self::of(record))??;
        if self.has_link(record, builder) {
            return None;
        }
        // A node can be called `node`, but then its link has another end, which is no name of a
        // column.
        (next.columns.iter().flatten().count() > 1 || next.is_only_names()).then_some(next)
    }
}

pub(super) fn read(text: &str, mut builder: Builder) -> Result<Builder, Mistake> {
    let (mut at, delimiter) = first_header(text)?;
    let mut reader = ReaderBuilder::new()
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true)
        .comment(Some(b'#'))
        .from_reader(&text.as_bytes()[at..]);
    let start = at;
    let mut record = StringRecord::new();
    let mut links_header = None;
    builder.numbers.delimiter = Some(delimiter);
    let mut table: Option<Table> = None;
    while reader.read_record(&mut record).map_err(|error| Mistake::new(at, error.to_string()))? {
        let first = record_start(text, at);
        at = start + reader.position().byte() as usize;
        let is_cut = at == text.len()
            && record.iter().any(|cell| cell.contains('\n'))
            && !text.trim_end().ends_with('"');
        if is_cut || record.iter().any(|cell| cell.len() > limits::VALUE) {
            return Err(Mistake::new(
                first,
                "a cell in this line does not end: is a quotation mark missing?",
            ));
        }
        if record.iter().all(|cell| cell.trim().is_empty())
            || table.as_ref().is_some_and(|table| table.is_repeated_by(&record))
        {
            continue;
        }
        if let Some(next) =
            table.as_ref().map_or_else(|| Table::of(&record), |table| table.next(&record, &builder))
        {
            if next.is_of_links {
                links_header = Some(record.clone());
            }
            for (name, column) in names(&record).zip(&next.columns) {
                builder.name(name, *column);
            }
            table = Some(next);
            continue;
        }
        let Some(Table { columns, is_of_links, .. }) = &table else { break };
        let (mut values, mut place) = (Values::default(), first);
        for (position, cell) in record.iter().enumerate() {
            match columns.get(position) {
                Some(Some(column)) => values.set(*column, plain(cell), place),
                None if !cell.trim().is_empty() => {
                    let cause = format!(
                        "this line has more cells than the header, which has {}: write numbers \
                         with a point, or in quotation marks",
                        columns.len()
                    );
                    return Err(Mistake::new(place, cause));
                }
                _ => {}
            }
            let quotes =
                if text[place..].starts_with('"') { 2 + cell.matches('"').count() } else { 0 };
            place = text.floor_char_boundary(place + cell.len() + quotes + 1);
        }
        // Rows of a table are directions if both of them are listed, and the builder joins them.
        if *is_of_links {
            builder.link(values, true, first)?
        } else {
            builder.node(values, first)?
        }
    }

    let Some(header) = links_header else {
        return Err(Mistake::new(
            start,
            "the file has nodes but no links: append a table with the columns source and target",
        ));
    };
    let names: Vec<_> = names(&header).filter(|name| !name.is_empty()).collect();
    builder.check_header(&names);
    Ok(builder)
}

/// The names in a header. Each of several files that were joined can begin with a byte order mark.
fn names(header: &StringRecord) -> impl Iterator<Item = &str> {
    header.iter().map(|name| name.trim_start_matches('\u{feff}').trim())
}

/// Whether a line names columns, and isn't merely a link of an edge list that looks as if it did.
pub(super) fn has_header(text: &str) -> bool {
    first_header(text).is_ok_and(|(at, _)| !edge_list::has_link_at(text, at))
}

/// Where the first header is, and what separates its cells.
fn first_header(text: &str) -> Result<(usize, u8), Mistake> {
    let mut at = 0;
    for line in text.split_inclusive('\n').take(PREAMBLE) {
        for delimiter in [b',', b';', b'\t', b'|'] {
            let mut reader = ReaderBuilder::new()
                .delimiter(delimiter)
                .has_headers(false)
                .from_reader(line.as_bytes());
            let mut cells = StringRecord::new();
            // Every text without a separator is one cell.
            let is_record =
                line.len() <= limits::VALUE && reader.read_record(&mut cells).unwrap_or(false);
            if is_record
                && !line.starts_with('#')
                && (cells.len() > 1 || delimiter == b',')
                && Table::of(&cells).is_some()
            {
                return Ok((at, delimiter));
            }
        }
        at += line.len();
    }
    if text.trim_start().starts_with(['{', '[']) {
        return Err(Mistake::new(
            0,
            "the file seems to be JSON: save the network as CSV, GraphML or GML",
        ));
    }
    let cause = "no line names the source and target columns: add a header such as \
                 source,target,latency_ms, or check its spelling. A matrix must be square, with \
                 the same labels on its rows and columns";
    Err(Mistake::new(0, cause))
}

/// The reader's position is before the empty lines and comments that it skips.
fn record_start(text: &str, mut at: usize) -> usize {
    loop {
        match text.as_bytes().get(at) {
            Some(b'\r' | b'\n') => at += 1,
            Some(b'#') => at += text[at..].find('\n').unwrap_or(text.len() - at),
            _ => return at,
        }
    }
}

/// The text of a cell that a spreadsheet must not take for a formula or a number: `'=a` and
/// `="007"`.
fn plain(cell: &str) -> &str {
    let cell = cell.trim();
    let number = cell.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"'));
    number.unwrap_or_else(|| if super::write::is_marked(cell) { &cell[1..] } else { cell })
}
