//! The manual's table of figures.

use super::{Covers, Figure, Period};

/// Returns the table in Markdown.
pub(crate) fn table() -> String {
    let mut text =
        "| Name | Column | Kind | `nodes` | Meaning |\n|---|---|---|---|---|\n".to_owned();
    for figure in Figure::all() {
        let entry = figure.entry();
        let column = figure.column().map(|column| format!("`{column}`")).unwrap_or_default();
        let kind = match entry.period {
            Period::Now => "state",
            Period::SinceWarmUp => "counter",
            Period::SinceStart => "total",
        };
        let nodes = match entry.covers {
            Covers::Network => "",
            Covers::NetworkOrSelection | Covers::Selection => "together",
            Covers::EachNode => "each",
        };

        let mut meaning = entry.meaning().lines().next().unwrap().to_owned();
        if !entry.expected_as.is_empty() {
            meaning += &format!(" In `what`: `{}`.", entry.expected_as);
        }
        text += &format!("| `{}` | {column} | {kind} | {nodes} | {meaning} |\n", figure.name());
    }
    text
}
