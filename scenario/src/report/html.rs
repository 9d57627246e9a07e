//! Reports as a page with charts. The page contains the reports as JSON, and its scripts draw them.

use super::{RunReport, compared_figures};
use crate::catalogue::{CaseFigures, Figure, Unit};
use crate::measure::{NEARLY_ALL, student_t};
use serde_json::{Value, json};

/// The HTML template of the report page, into which the scripts and the reports are inserted.
const PAGE: &str = include_str!("page.html");
/// The JavaScript that draws the reports on the HTML page.
const SCRIPTS: &str = concat!(
    include_str!("course.js"),
    include_str!("spread.js"),
    include_str!("block_tree.js"),
    include_str!("sequence.js"),
    include_str!("verdict.js")
);
/// The fields of a report that the HTML page leaves out. In a large network, these lists are most
/// of a report.
const NOT_ON_PAGE: [&str; 2] = ["links", "heights"];

/// Renders one or more reports as a self-contained HTML page with charts. `runs` has a name for
/// each report.
pub fn to_html(runs: &[(String, &RunReport)]) -> String {
    let reports: Vec<_> = runs.iter().map(|(_, report)| *report).collect();
    let mut figures = compared_figures(&reports);
    // A run lacks a rate while many of its cases are open, so the page's plain mean would cover
    // only some of the runs. The counts behind it have no such gaps.
    figures.retain(|figure| !matches!(figure.cases(), CaseFigures::Rate { .. }));

    let runs: Vec<_> = runs
        .iter()
        .map(|(name, report)| json!({ "name": name, "report": shown_fields(report, &figures) }))
        .collect();
    // `<` is escaped, because a title could contain the tag that ends the script.
    let data = json!(runs).to_string().replace('<', "\\u003c");

    // The page needs Student's t for each number of degrees of freedom that its runs can have.
    let student: Vec<_> = (1..runs.len()).map(|freedom| student_t(freedom as f64)).collect();
    with_scripts(PAGE, SCRIPTS)
        .replace("\"STUDENT\"", &json!(student).to_string())
        .replace("\"NEARLY_ALL\"", &NEARLY_ALL.to_string())
        .replace(
            "\"FIGURES\"",
            &figures.iter().copied().map(heading).collect::<Value>().to_string(),
        )
        .replace("\"RUNS\"", &data)
}

/// Returns the title of a figure's row, and the name of the page's function that formats it.
fn heading(figure: Figure) -> Value {
    let format = match figure.unit() {
        Unit::Time => "time",
        Unit::Share => "percent",
        Unit::Bytes => "bytes",
        _ => "round",
    };
    json!([figure.title(), format])
}

/// Returns the value of a figure, with what it leaves out.
fn cell(report: &RunReport, figure: Figure) -> Value {
    let share = match figure.cases() {
        CaseFigures::Completed(share) => report.figure(share),
        _ => None,
    };
    json!({
        "value": report.figure(figure),
        "isLowerBound": report.is_lower_bound(figure),
        "share": share,
    })
}

/// Returns the fields of a report that the page shows, and in `cells` its values of the `figures`.
fn shown_fields(report: &RunReport, figures: &[Figure]) -> Value {
    let mut shown = json!(report);
    if let Value::Object(fields) = &mut shown {
        fields.retain(|name, _| !NOT_ON_PAGE.contains(&name.as_str()));
    }
    shown["cells"] = figures.iter().map(|figure| cell(report, *figure)).collect();
    for_browser(shown)
}

/// Puts the scripts into the page. The result is the same if a checkout has changed the line
/// endings of their files.
fn with_scripts(page: &str, scripts: &str) -> String {
    page.replace("\"SCRIPTS\";", scripts.trim_end()).replace("\r\n", "\n")
}

/// Turns the integers that JavaScript cannot represent, such as large seeds, into strings.
fn for_browser(mut value: Value) -> Value {
    const MAX_SAFE_INTEGER: u64 = (1 << 53) - 1;
    match &mut value {
        Value::Number(number)
            if number.as_u64().is_some_and(|number| number > MAX_SAFE_INTEGER) =>
        {
            return number.to_string().into();
        }
        Value::Array(items) => items.iter_mut().for_each(|item| *item = for_browser(item.take())),
        Value::Object(fields) => {
            fields.values_mut().for_each(|field| *field = for_browser(field.take()))
        }
        _ => {}
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_has_its_scripts_with_any_line_endings() {
        let expected = with_scripts(PAGE, SCRIPTS);
        assert!(expected.contains("function showCourse(") && !expected.contains("SCRIPTS"));
        let [page, scripts] = [PAGE, SCRIPTS]
            .map(|text| text.lines().flat_map(|line| [line, "\r\n"]).collect::<String>());
        assert_eq!(with_scripts(&page, &scripts), expected);
    }
}
