//! The order of the figures in a comparison of runs.

use super::{CaseFigures, Figure, Topic};

/// The row of a figure in a comparison of runs.
#[derive(Clone, Copy)]
pub struct Row {
    pub figure: Figure,
    pub title: &'static str,
    /// How far the row is indented. Its title makes sense only below the last row of depth 0.
    pub depth: usize,
}

/// Returns the rows of all figures that have one. Those about custom protocols come first, because
/// a run that has any is about them.
pub fn rows() -> Vec<Row> {
    let mut groups = rows_under(None);
    groups.sort_by_key(|figure| match figure.entry().topic {
        Topic::Protocols => 0,
        Topic::MessagePropagation => 1,
        _ => 2,
    });

    let mut rows = Vec::new();
    for figure in groups {
        add_with_details(figure, 0, &mut rows);
    }
    rows
}

fn add_with_details(figure: Figure, depth: usize, rows: &mut Vec<Row>) {
    rows.push(Row { figure, title: figure.entry().row, depth });

    // What became of the items goes before how long they took.
    let mut details = rows_under(Some(figure));
    details.sort_by_key(|detail| detail.cases() != CaseFigures::Complete);
    for detail in details {
        add_with_details(detail, depth + 1, rows);
    }
}

fn rows_under(parent: Option<Figure>) -> Vec<Figure> {
    let has_row =
        |figure: &Figure| !figure.entry().row.is_empty() && figure.entry().under == parent;
    Figure::all().filter(has_row).collect()
}
