//! The layout of the comparison table.

use super::Column;
use crate::output::align;

/// The text of a cell without a value.
pub(super) const MISSING: &str = "--";

/// A row of the comparison table, with a cell for each [`Column`].
#[derive(Clone)]
pub(super) struct Row {
    pub title: String,
    pub cells: Vec<Cell>,
}

impl Row {
    /// Creates a row whose cells have only a text.
    pub(super) fn plain(title: &str, texts: impl IntoIterator<Item = String>) -> Self {
        Self { title: title.to_owned(), cells: texts.into_iter().map(Cell::plain).collect() }
    }
}

/// A cell of the comparison table. Each of its parts is aligned separately.
#[derive(Clone, Default)]
pub(super) struct Cell {
    pub value: String,
    /// The relative change from the first column, such as `+12%`.
    pub change: String,
    /// Caveats about the value, or about its change from the first column.
    pub remark: String,
}

impl Cell {
    const PARTS: usize = 3;

    pub(super) fn plain(value: String) -> Self {
        Self { value, ..Self::default() }
    }

    fn parts(&self) -> [&str; Self::PARTS] {
        [&self.value, &self.change, &self.remark]
    }
}

/// Aligns the rows below the names of the columns.
pub(super) fn format_rows(columns: &[Column], mut rows: Vec<Row>) -> String {
    let has_means = columns.iter().any(|column| column.reports.len() > 1);
    let legend = if has_means { "mean ±95% CI (SD)" } else { "" };
    rows.insert(0, Row::plain(legend, columns.iter().map(|column| column.name.clone())));

    let mut lines: Vec<_> = rows.iter().map(|row| vec![row.title.clone()]).collect();
    for column in 0..columns.len() {
        for part in 0..Cell::PARTS {
            let texts: Vec<_> = rows.iter().map(|row| row.cells[column].parts()[part]).collect();
            // Skip a part that no row uses, because it would only leave a gap.
            if texts.iter().all(|text| text.is_empty()) {
                continue;
            }
            for (line, text) in lines.iter_mut().zip(texts) {
                line.push(text.to_owned());
            }
        }
    }
    align(&lines, |column| column > 0)
}
