//! Tables that are meant as a matrix but aren't one, usually because of a title, a total or a
//! misspelled label.
//!
//! Such a table would otherwise be read as an edge list, or get an error about a missing header.

use super::ParseError;
use super::columns::{Column, has_both_ends};
use super::matrix::{Matrix, Row, delimiter, is_no_link, is_value, lines, number, split};
use std::collections::BTreeSet;

/// How many title lines, or surplus rows or columns, a table may have and still be diagnosed as a
/// faulty matrix.
const EXTRA: usize = 3;

/// The size of the smallest matrix whose numbers can show that it isn't an edge list.
const MIN_SIDE: usize = 3;

/// The fraction by which a total may differ from the true sum, since spreadsheets round their sums.
const ROUNDING: f64 = 0.001;

/// Returns the error that keeps a text from being a valid matrix, or `None` if it isn't meant as
/// one.
pub(super) fn find_error(text: &str) -> Option<ParseError> {
    let (title_at, title) = lines(text).next()?;
    // The matrix may begin in any of the first lines, if those above it are a title.
    for (skipped, (at, line)) in lines(text).take(EXTRA + 1).enumerate() {
        let top = split(line, delimiter(line))?;
        let is_header_of_links =
            has_both_ends(&top.iter().map(Column::of_links).collect::<Vec<_>>());
        if is_header_of_links {
            return None;
        }

        let error = rows_from(text, at)
            .and_then(|rows| error_in_labels(&rows).or_else(|| error_in_shape(&rows)));
        if skipped == 0 {
            if error.is_some() {
                return error;
            }
            continue;
        }

        // The title is reported first, whether the matrix below it is faulty or valid.
        if is_title(title) && (error.is_some() || Matrix::recognize(&text[at..]).is_some()) {
            let title = title.trim().trim_matches([',', ';']);
            let cause = format!(
                "{} is a title above the matrix: remove this line, or start it with #",
                quoted(title)
            );
            return Some(ParseError::new(title_at, cause));
        }
    }
    None
}

/// Returns whether spreadsheets or pandas give this label to a row that sums up the others.
pub(super) fn is_total(label: &str) -> bool {
    let words = ["total", "totals", "grand total", "sum", "all", "average", "avg", "mean"];
    words.iter().any(|word| label.trim_end_matches(':').eq_ignore_ascii_case(word))
}

/// Returns whether the last cell is the sum of the others, and more than zero.
pub(super) fn ends_with_sum(cells: &[&str]) -> bool {
    let Some((last, others)) = cells.split_last() else { return false };
    let sum: f64 = others.iter().filter_map(|cell| number(cell)).sum();
    number(last).is_some_and(|total| (total - sum).abs() < sum * ROUNDING)
}

/// Splits the text from byte offset `start` into rows, or returns `None` if there are far more rows
/// than the first has cells.
fn rows_from(text: &str, start: usize) -> Option<Vec<Row>> {
    let rest = &text[start..];
    let (_, first) = lines(rest).next()?;
    let delimiter = delimiter(first);
    if lines(rest).nth(split(first, delimiter)?.len() + EXTRA).is_some() {
        return None;
    }

    let mut rows = Vec::new();
    for (at, line) in lines(rest) {
        rows.push(Row { at: start + at, cells: split(line, delimiter)? });
    }
    Some(rows)
}

/// Returns whether a line is a title, rather than a row of values or a link. To count as a link, a
/// line must have only numbers after its two ends, and at least one, since it has to be as wide as
/// a matrix.
fn is_title(line: &str) -> bool {
    let Some(cells) = split(line, delimiter(line)) else { return false };
    let cells: Vec<_> = cells.iter().filter(|cell| !cell.is_empty()).collect();
    let is_link = cells.len() > 2 && cells[2..].iter().all(|cell| is_value(cell));
    !is_link && !cells.iter().all(|cell| is_value(cell))
}

/// Returns the error in a table of numbers whose rows and columns mostly have the same labels, if
/// there is one.
fn error_in_labels(rows: &[Row]) -> Option<ParseError> {
    let (header, body) = rows.split_first()?;
    let starts_with_number = number(header.cells.get(0)?).is_some();
    let is_mostly_numbers = body.iter().filter(|row| has_numbers(row)).count() * 2 > body.len();
    if starts_with_number || !is_mostly_numbers {
        return None;
    }

    let row_labels: BTreeSet<String> =
        body.iter().map(|row| row.cells[0].to_ascii_lowercase()).collect();
    let has_corner = !is_among(&row_labels, &header.cells[0]);
    let columns: Vec<&str> = header
        .cells
        .iter()
        .skip(usize::from(has_corner))
        .filter(|label| !label.is_empty())
        .collect();

    // The table is meant as a matrix if at least half of its columns have a row. With numeric
    // labels it takes two, because one can match by chance.
    let matching = columns.iter().filter(|label| is_among(&row_labels, label)).count();
    let enough = if columns.iter().any(|label| is_value(label)) { 2 } else { 1 };
    if columns.len() < 2 || matching < enough || matching * 2 < columns.len() {
        return None;
    }

    let column_labels: BTreeSet<String> =
        columns.iter().map(|label| label.to_ascii_lowercase()).collect();
    let lone_row = body.iter().find(|row| !is_among(&column_labels, &row.cells[0]));
    let lone_column = columns.iter().find(|label| !is_among(&row_labels, label));
    match (lone_row, lone_column) {
        // A lone row and a lone column are probably one node in two spellings.
        (Some(row), Some(column)) if !is_total(&row.cells[0]) && !is_total(column) => {
            let cause = format!(
                "the matrix has a row {} and a column {}, which don't match: give a node the same \
                 label in both places",
                quoted(&row.cells[0]),
                quoted(column)
            );
            Some(ParseError::new(row.at, cause))
        }
        (_, Some(column)) if lone_row.is_none() || is_total(column) => {
            Some(unmatched(header.at, column, "column", "row"))
        }
        (Some(row), _) => Some(unmatched(row.at, &row.cells[0], "row", "column")),
        _ => error_in_labeled_rows(body, columns.len()),
    }
}

/// Returns whether `label` is among the lower-case `labels`, ignoring case, since headers are often
/// capitalized.
fn is_among(labels: &BTreeSet<String>, label: &str) -> bool {
    labels.contains(&label.to_ascii_lowercase())
}

/// Returns whether a row has a label and then mostly numbers.
fn has_numbers(row: &Row) -> bool {
    let values = row.cells.iter().skip(1).filter(|cell| is_value(cell)).count();
    values >= 2 && values * 2 >= row.cells.len()
}

/// Builds the error for a matrix row without a matching column, or the reverse. `own` and `other`
/// are "row" and "column", in either order.
fn unmatched(at: usize, label: &str, own: &str, other: &str) -> ParseError {
    let fix = if is_total(label) {
        "is a total, not a node: remove it".to_owned()
    } else {
        format!("has no {other} with the same label: add one, or remove the {own}")
    };
    ParseError::new(at, format!("the {own} {} of the matrix {fix}", quoted(label)))
}

fn error_in_labeled_rows(body: &[Row], columns: usize) -> Option<ParseError> {
    let mut seen = BTreeSet::new();
    for row in body {
        let label = quoted(&row.cells[0]);
        if !seen.insert(&row.cells[0]) {
            return Some(ParseError::new(
                row.at,
                format!("the matrix has two rows {label}: give each node its own label"),
            ));
        }
        let values = row.cells.len() - 1;
        if values < columns || row.cells.iter().skip(1 + columns).any(|cell| !cell.is_empty()) {
            let cause = format!(
                "the row {label} needs one value for each of the {columns} columns, but has \
                 {values}: write 0 where there is no link, and no commas in numbers"
            );
            return Some(ParseError::new(row.at, cause));
        }
    }
    None
}

/// Returns the error in the shape or cells of a table that seems meant as a latency matrix, if
/// there is one. The table may have labels on its rows or its columns.
fn error_in_shape(rows: &[Row]) -> Option<ParseError> {
    // `table` is what remains without the labels.
    let header =
        rows.first().filter(|top| top.cells.len() >= MIN_SIDE && !top.cells.iter().any(is_value));
    let body = if header.is_some() { &rows[1..] } else { rows };
    let has_row_labels =
        body.iter().all(|row| row.cells.get(0).is_some_and(|cell| !is_value(cell)));
    let indent = usize::from(has_row_labels);
    let table: Vec<Vec<&str>> =
        body.iter().map(|row| row.cells.iter().skip(indent).collect()).collect();

    // The table is meant as a matrix if its top left square looks like one.
    let width = table.first()?.len();
    let side = width.min(table.len());
    let is_ragged = table[..side].iter().any(|row| row.len() != width);
    if side < MIN_SIDE || is_ragged || !has_latencies(&table, side) {
        return None;
    }

    if let Some(row) = body.get(side) {
        let start = quoted(&row.cells[0]);
        let cause = format!(
            "the matrix has {side} columns, so the row that starts with {start} is one too many: \
             remove it if it's a total"
        );
        return Some(ParseError::new(row.at, cause));
    }

    if width > side {
        let last_label = header.and_then(|header| header.cells.iter().next_back());
        let start = quoted(last_label.unwrap_or(table[0][side]));
        let cause = format!(
            "the matrix has {side} rows, so the column that starts with {start} is one too many: \
             remove it if it's a total"
        );
        return Some(ParseError::new(rows[0].at, cause));
    }

    body.iter().find_map(|row| {
        let word = quoted(row.cells.iter().skip(indent).find(|cell| !is_value(cell))?);
        let cause =
            format!("{word} in the matrix is not a number: write a time such as 20 or 20ms");
        Some(ParseError::new(row.at, cause))
    })
}

/// Returns whether the table's top left square looks like a latency matrix, with an empty diagonal
/// and mostly numbers elsewhere. A square of the minimum size can look like one by chance, so it
/// also has to be symmetric, or be followed by its sums.
fn has_latencies(table: &[Vec<&str>], side: usize) -> bool {
    let mut links = 0;
    let mut is_symmetric = true;
    for (from, row) in table[..side].iter().enumerate() {
        for (to, cell) in row[..side].iter().enumerate() {
            let is_link = is_value(cell) && !is_no_link(cell);
            if is_link && from == to {
                return false;
            }
            links += usize::from(is_link);
            is_symmetric &= *cell == table[to][from];
        }
    }

    links * 2 > side * (side - 1) && (side > MIN_SIDE || is_symmetric || has_totals(table, side))
}

/// Returns whether each row of the table's top left square, or each of its columns, is followed by
/// its sum.
fn has_totals(table: &[Vec<&str>], side: usize) -> bool {
    if table[0].len() > side {
        return table.iter().all(|row| ends_with_sum(row));
    }
    (0..side).all(|to| {
        ends_with_sum(&table.iter().filter_map(|row| row.get(to).copied()).collect::<Vec<_>>())
    })
}

/// Quotes a text from the file for an error message, and truncates it if it's long.
fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(super::limits::NAME).collect::<String>())
}
