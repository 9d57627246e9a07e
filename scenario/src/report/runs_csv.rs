//! Reports as CSV for spreadsheets and data analysis: a line for each run, and a column for each
//! value that is not a list.

use super::sort_columns;
use crate::catalogue::{Figure, Topic};
use rumormill_node::util::escape_unprintable;
use serde::Serialize;
use serde_json::{Value, json};

/// Returns the CSV cell for a column that a report lacks but others have: 0 for a count of things
/// that didn't happen, and otherwise empty, because nothing was measured.
pub fn absent_cell(column: &str) -> &'static str {
    // A report leaves out the counts of double spends if there was none.
    let counts_races =
        |figure: Figure| figure.entry().topic == Topic::DoubleSpends && figure.is_total();
    let is_count =
        column.starts_with("events_") || Figure::of_column(column).is_some_and(counts_races);
    if is_count { "0" } else { "" }
}

/// Formats rows as CSV: a header, and a line for each report, or for each member in the ranking of
/// a class.
pub fn to_csv(rows: &[impl Serialize]) -> String {
    let rows: Vec<_> = rows.iter().map(csv_cells).collect();
    let mut columns: Vec<&str> = Vec::new();
    for (name, _) in rows.iter().flatten() {
        if !columns.contains(&name.as_str()) {
            columns.push(name);
        }
    }
    sort_columns(&mut columns);
    let line =
        |row: &Vec<(String, String)>| csv_line(columns.iter().map(|column| cell_of(row, column)));
    std::iter::once(csv_line(&columns)).chain(rows.iter().map(line)).collect()
}

fn cell_of<'a>(row: &'a [(String, String)], column: &str) -> &'a str {
    row.iter().find(|(name, _)| name == column).map_or(absent_cell(column), |(_, cell)| cell)
}

/// Flattens a report, or a part of one, into pairs of CSV column name and cell. The name of a
/// nested value joins the names on its path: `blocks_p95_us`.
pub fn csv_cells(report: &impl Serialize) -> Vec<(String, String)> {
    let mut cells = Vec::new();
    add_cells(String::new(), &json!(report), &mut cells);
    cells
}

/// Appends the cells for `value`, whose path in the report is `name`.
fn add_cells(name: String, value: &Value, cells: &mut Vec<(String, String)>) {
    match value {
        Value::Object(fields) => {
            let has_prefix = !name.is_empty() && name != "figures";
            let prefix = if has_prefix { format!("{name}_") } else { String::new() };
            for (field, value) in fields {
                add_cells(format!("{prefix}{}", field.replace('-', "_")), value, cells);
            }
        }
        // These lists of short texts fit into one cell. Other lists get no column.
        Value::Array(items) if matches!(name.as_str(), "set" | "drawn" | "lower_bounds") => {
            let texts: Vec<_> = items.iter().filter_map(Value::as_str).collect();
            cells.push((name, text_cell(&texts.join("; "))));
        }
        Value::Array(_) => {}
        Value::Null => cells.push((name, String::new())),
        Value::String(text) => cells.push((name, text_cell(text))),
        value => cells.push((name, value.to_string())),
    }
}

/// Makes text safe as the content of a CSV cell: on one line, printable, and not mistakable for a
/// formula.
pub fn text_cell(text: &str) -> String {
    // A row is one line, so that programs that read lines can join files.
    let mut text = escape_unprintable(&text.replace(['\r', '\n'], " ")).into_owned();
    // An apostrophe keeps a spreadsheet from taking the text for a formula.
    if text.starts_with(['=', '+', '-', '@', '\t']) && !text.parse().is_ok_and(f64::is_finite) {
        text.insert(0, '\'');
    }
    text
}

/// Formats cells as one CSV line, with its line feed. Cells are quoted where RFC 4180 requires it.
pub fn csv_line(cells: impl IntoIterator<Item: AsRef<[u8]>>) -> String {
    let mut writer = csv::Writer::from_writer(Vec::new());
    // Writing to memory cannot fail.
    let _ = writer.write_record(cells);
    String::from_utf8_lossy_owned(writer.into_inner().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_run_is_a_line() {
        let run = |seed: u64, events: Value| {
            json!({
                "title": "A \"ring\", small",
                "seed": seed,
                "set": ["a = 1", "b = 2"],
                "trace_hash": null,
                "figures": { "blocks": { "p95_us": 12 }, "stale_rate": 0.5, "events": events },
                "heights": [1, 2],
            })
        };
        let text = to_csv(&[
            run(1, json!({ "block-mined": 3 })),
            run(2, json!({ "block-mined": 4, "reorg": 1 })),
        ]);
        assert_eq!(
            text,
            "title,seed,set,trace_hash,blocks_p95_us,stale_rate,events_block_mined,\
             events_reorg\n\"A \"\"ring\"\", small\",1,a = 1; b = 2,,12,0.5,3,0\n\"A \
             \"\"ring\"\", small\",2,a = 1; b = 2,,12,0.5,4,1\n"
        );
    }

    #[test]
    fn what_a_run_has_not_measured_is_empty() {
        let measured = json!({
            "seed": 1,
            "protocol": { "coverage": 0.5 },
            "figures": { "values": { "round": { "mean": 2 } } },
        });
        assert_eq!(
            to_csv(&[measured, json!({ "seed": 2 })]),
            "seed,values_round_mean,protocol_coverage\n1,2,0.5\n2,,\n"
        );
    }

    #[test]
    fn run_without_a_race_or_a_ban_has_no_rate_and_no_time() {
        let attacked = json!({ "figures": {
            "double_spend": { "attempts": 2, "rate": 0.5 },
            "bans": { "first_us": 7 },
        } });
        assert_eq!(
            to_csv(&[attacked, json!({})]),
            "double_spend_attempts,double_spend_rate,bans_first_us\n2,0.5,7\n0,,\n"
        );
    }

    #[test]
    fn text_stays_text_and_numbers_stay_numbers() {
        for (text, cell) in [
            ("=1+1", "'=1+1"),
            ("+a", "'+a"),
            ("-5m", "'-5m"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("\t=1", "'\t=1"),
            ("=A1,\"b\"", "\"'=A1,\"\"b\"\"\""),
            ("-0.5", "-0.5"),
            ("+5", "+5"),
            ("-inf", "'-inf"),
            ("a=b", "a=b"),
            ("two\r\nlines", "two  lines"),
        ] {
            assert_eq!(csv_line([text_cell(text)]), format!("{cell}\n"), "{text:?}");
        }
        let text = to_csv(&[json!({ "title": "=cmd", "change": -0.5, "count": -3 })]);
        assert_eq!(text, "title,change,count\n'=cmd,-0.5,-3\n");
    }
}
