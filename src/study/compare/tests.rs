use super::*;
use serde_json::{Value, json};

fn report(fields: Value) -> RunReport {
    serde_json::from_value(fields).unwrap()
}

fn run(p95: u64, bytes: u64) -> RunReport {
    let figures = json!({ "blocks": { "count": 40, "p95_us": p95 }, "bytes_sent": bytes });
    report(json!({ "verdict": "met", "figures": figures }))
}

#[test]
fn runs_are_shown_side_by_side() {
    let one = Column { name: "a".to_owned(), reports: vec![run(80_000, 1_000_000)] };
    let several =
        Column { name: "b".to_owned(), reports: vec![run(90_000, 500_000), run(110_000, 500_000)] };
    let table = side_by_side(&[one, several]);
    let line = |title: &str| {
        let line = table.lines().find(|line| line.trim_start().starts_with(title)).unwrap();
        line.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    assert_eq!(line("reached 95%"), "reached 95% of nodes 80 ms 100 ms ±127 ms (14 ms) +25%");
    assert_eq!(line("bytes sent"), "bytes sent 1.0 MB 500 kB ±0 B (0 B) -50%");
    assert_eq!(line("verdict"), "verdict met met in 2 of 2");
    assert!(!table.contains("duplicates"), "no run has it: {table}");
    let end = |part: &str| {
        table.lines().find_map(|line| Some(line[..line.rfind(part)? + part.len()].chars().count()))
    };
    assert_eq!(
        [end(" b"), end("2 of 2")],
        [end("(14 ms)"); 2],
        "a name stands above its values: {table}"
    );
}

#[test]
fn selected_figures_have_the_columns_that_they_need() {
    let columns = [[80_000, 81_000, 82_000], [80_000, 3_100_000, 81_000]].map(|times| Column {
        name: "a long name".to_owned(),
        reports: times.map(|time| run(time, 1_000_000)).into(),
    });
    assert!(
        side_by_side(&columns).contains("verdict")
            && side_by_side(&columns).contains("may be chance")
    );
    let selected = figures_side_by_side(&columns, &[Figure::Bytes]);
    let expected = [
        "mean ±95% CI (SD)        a long name        a long name\n",
        "bytes sent         1.0 MB ±0 B (0 B)  1.0 MB ±0 B (0 B)  +0%\n",
    ];
    assert_eq!(selected, expected.concat());
    let indented = figures_side_by_side(&columns, &[Figure::BlockP95]);
    assert!(indented.contains("\nblocks\n  reached 95% of nodes "), "{indented}");
}

/// The cells of the row `bytes sent`, for columns with these values.
fn compared(columns: &[&[Value]]) -> String {
    let run = |bytes: &Value| report(json!({ "figures": { "bytes_sent": bytes } }));
    let column = |values: &&[Value]| Column {
        name: "a".to_owned(),
        reports: values.iter().map(run).collect(),
    };
    let table = side_by_side(&columns.iter().map(column).collect::<Vec<_>>());
    let row = table.lines().find(|line| line.starts_with("bytes sent")).unwrap();
    row.split_whitespace().skip(2).collect::<Vec<_>>().join(" ")
}

#[test]
fn differences_within_the_variation_are_marked() {
    let [low, high, wide] =
        [[10, 12, 11], [20, 22, 21], [2, 40, 21]].map(|values| values.map(Value::from));
    assert_eq!(compared(&[&low, &high]), "11 B ±2 B (1 B) 21 B ±2 B (1 B) +91%");
    assert_eq!(compared(&[&low, &wide]), "11 B ±2 B (1 B) 21 B ±47 B (19 B) +91% may be chance");
    assert_eq!(
        compared(&[&low, &wide, &high]),
        "11 B ±2 B (1 B) 21 B ±47 B (19 B) +91% may be chance 21 B ±2 B (1 B) +91%"
    );
    assert_eq!(
        compared(&[&low, &low]),
        "11 B ±2 B (1 B) 11 B ±2 B (1 B) +0%",
        "there is no difference"
    );
    // One run has no variation.
    assert_eq!(compared(&[&low[..1], &high[..1]]), "10 B 20 B +100%");
    assert_eq!(compared(&[&low, &high[..1]]), "11 B ±2 B (1 B) 20 B +82%");
    let missing = [Value::Null, 20.into(), 22.into(), 21.into()];
    assert_eq!(
        compared(&[&low, &missing]),
        "11 B ±2 B (1 B) 21 B ±2 B (1 B) in 3 of 4 runs, can't be compared"
    );
    assert_eq!(
        compared(&[&low, &missing[..2]]),
        "11 B ±2 B (1 B) 20 B in 1 of 2 runs, can't be compared"
    );
    assert_eq!(compared(&[&low, &missing[..1]]), "11 B ±2 B (1 B) --");
    let huge = [u64::MAX, u64::MAX / 2].map(Value::from);
    assert!(compared(&[&huge, &huge[..1]]).ends_with("+33%"));
    assert!(compared(&[&low, &huge]).ends_with("% may be chance"));
}

#[test]
fn runs_with_the_same_seeds_are_compared_in_pairs() {
    let blocks = [55, 70, 61, 58, 66, 73, 52, 64, 60, 68];
    let column = |first_seed: u64, loss: fn(u64) -> u64| {
        let run = |(seed, blocks): (u64, u64)| {
            report(json!({ "seed": seed, "figures": { "chain_growth": blocks - loss(seed) } }))
        };
        Column { name: "a".to_owned(), reports: (first_seed..).zip(blocks).map(run).collect() }
    };
    let is_chance = |first_seed| {
        side_by_side(&[column(1, |_| 0), column(first_seed, |seed| 2 + seed % 2)])
            .contains("chance")
    };
    assert_eq!((is_chance(1), is_chance(11)), (false, true));
}

/// A column with a run for each of these sets of fields, computed by today's method unless they
/// name another.
fn column(name: &str, runs: &[Value]) -> Column {
    let with_method = |fields: &Value| {
        let mut all = json!({ "method": METHOD });
        all.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        report(all)
    };
    Column { name: name.to_owned(), reports: runs.iter().map(with_method).collect() }
}

/// Asserts that a comparison has these rows, apart from their alignment.
fn assert_rows(columns: &[Column], expected: &[&str]) {
    let table = side_by_side(columns);
    let rows: Vec<_> =
        table.lines().map(|row| row.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    for row in expected {
        assert!(rows.iter().any(|found| found == row), "{row}:\n{table}");
    }
}

#[test]
fn totals_of_runs_with_other_lengths_are_not_compared() {
    let run = |seconds: u64, engine: &str, blocks: u64| {
        let figures = json!({ "blocks": { "count": blocks, "p95_us": 80_000 } });
        json!({ "elapsed_us": seconds * 1_000_000, "engine": engine, "figures": figures })
    };
    let columns =
        [column("a", &[run(20, "simulation", 12)]), column("b", &[run(60, "sockets", 38)])];

    assert_rows(
        &columns,
        &[
            "engine simulation sockets",
            "length 20s 1m",
            "blocks 12 38 other length",
            "reached 95% of nodes 80 ms 80 ms +0%",
        ],
    );
    assert!(notes(&columns).contains("The runs differ in length"));
}

#[test]
fn times_of_another_method_are_not_compared() {
    let figures = json!({ "blocks": { "count": 40, "p95_us": 80_000 } });
    let columns = [
        column("old", &[json!({ "method": 0, "figures": figures })]),
        column("new", &[json!({ "figures": figures })]),
    ];

    assert_rows(
        &columns,
        &[
            &format!("method 0 {METHOD}"),
            "blocks 40 40 +0%",
            "reached 95% of nodes 80 ms 80 ms other method",
        ],
    );
    assert!(notes(&columns).contains("of old were computed differently"));
}

#[test]
fn blocks_that_never_arrived_are_a_difference() {
    let run = |share: f64, lower_bounds: &[&str]| {
        let blocks = json!({ "count": 62, "p95_us": 450_000, "p95_share": share });
        json!({ "figures": { "blocks": blocks, "lower_bounds": lower_bounds } })
    };
    assert_rows(
        &[column("healthy", &[run(1.0, &[])]), column("cut", &[run(0.05, &["blocks_p95_us"])])],
        &["reached 95% of nodes 450 ms ≥450 ms can't be compared", "completed 100.0% 5.0% -95%"],
    );
}

#[test]
fn rate_is_withheld_while_most_races_are_open() {
    let run = |totals: Value| json!({ "figures": { "double_spend": totals } });
    let won = run(json!({ "attempts": 1, "successes": 1, "rate": 1.0, "open": 0 }));
    let open = run(json!({ "attempts": 0, "successes": 0, "open": 1 }));

    let columns = [column("short", &[won.clone(), won, open.clone(), open])];
    assert_rows(&columns, &["success rate -- in 2 of 4 runs", "completed 50.0% ±91.9% (57.7%)"]);
}

#[test]
fn texts_of_a_report_cannot_control_the_terminal() {
    let reports = vec![report(json!({ "set": ["\u{1b}[2J"] }))];
    let table = side_by_side(&[Column { name: "a".to_owned(), reports }]);
    assert!(table.contains("[2J") && !table.contains('\u{1b}'), "{table}");
}

#[test]
fn files_without_a_run_are_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.json");
    for (text, error) in
        [("{}", "not a report of a run"), ("[]", "not a report of a run"), ("{", "not a report")]
    {
        std::fs::write(&path, text).unwrap();
        let Err(found) = Column::read(&path) else { panic!("{text} is accepted") };
        assert!(found.to_string().contains(error), "{found}");
    }
    assert!(Column::read(&directory.path().join("missing.json")).is_err());
}
