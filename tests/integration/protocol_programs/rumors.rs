//! The action `heard`, and a protocol's figures in sweeps, tables and reports.

use super::Folder;

/// n0 starts a rumor, and tells each peer twice. With the parameter `quiet`, no node reports it.
const SPREADS: &str = r#"
*'"start"'*) case $line in *'"quiet":true'*) quiet=1 ;; esac
    case $line in *'"name":"n0"'*) first=${line#*'"node":"'}; first=${first%%'"'*} ;; esac ;;
*'"peer-connected"'*'"node":"'$first'"'*) peer=${line#*'"peer":"'}; peer=${peer%%'"'*}
    [ "$quiet" ] || echo '{"do":"heard","rumor":"news"}'
    for copy in 1 2; do echo '{"do":"send","to":"'$peer'","kind":"rumor"}'; done ;;
*'"message"'*) [ "$quiet" ] || echo '{"do":"heard","rumor":"news","from":"'$first'"}' ;;"#;

#[test]
fn sweep_has_a_protocols_figures_and_leaves_the_unknown_ones_empty() {
    let folder = Folder::new("params = { quiet = false }", SPREADS);
    let (code, output, errors) = folder.run(
        "sweep test.toml --protocol 'sh test.sh' --vary params.quiet=false,true --out runs.csv",
    );
    assert_eq!(code, Some(0), "{output}{errors}");
    assert!(output.contains("Coverage  Protocol bytes"), "{output}");

    let results = folder.read("runs.csv");
    // Columns are counted from the end, because earlier cells can contain commas.
    let header = results.lines().next().unwrap();
    let columns = ["protocol_duplicates", "protocol_coverage", "protocol_messages"]
        .map(|name| header.rsplit(',').position(|column| column == name).unwrap());
    for (quiet, duplicates, coverage) in [("false", "2", "1.0"), ("true", "", "")] {
        let row = results.lines().find(|row| row.starts_with(quiet)).unwrap();
        let cells: Vec<_> = row.rsplit(',').collect();
        assert_eq!(columns.map(|column| cells[column]), [duplicates, coverage, "4"], "{row}");
    }
}

#[test]
fn comparison_shows_unreported_duplicates_as_unknown() {
    let folder = Folder::new("params = { quiet = false }", SPREADS);
    assert_eq!(folder.cluster("--report told.json").0, Some(0));
    assert_eq!(folder.cluster("--report quiet.json --set params.quiet=true").0, Some(0));

    let (_, table, _) = folder.run("compare told.json quiet.json --html page.html");
    let rows: Vec<_> =
        table.lines().map(|row| row.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    for row in ["protocol messages 4 4 +0%", "coverage 100.0% --"] {
        assert!(rows.iter().any(|found| found == row), "{row}:\n{table}");
    }
    let duplicates: Vec<_> = rows.iter().filter(|row| row.starts_with("duplicates")).collect();
    assert_eq!(duplicates, ["duplicates 2 --"; 2], "{table}");

    // Each run has a cell for each of the page's rows.
    let page = folder.read("page.html");
    let (_, rows) = page.split_once("const figures = [").unwrap();
    let row = rows.split("],").position(|row| row.starts_with(r#"["Duplicates""#)).unwrap();
    let shown = page.split(r#""cells":[{"value":"#).skip(1).map(|cells| {
        let cell = cells.split(r#"{"value":"#).nth(row).unwrap();
        cell.split_once(',').unwrap().0
    });
    assert_eq!(shown.collect::<Vec<_>>(), ["2.0", "null"]);
}

#[test]
fn rumor_from_a_stranger_gets_a_warning() {
    let stranger = "ab".repeat(32);
    let folder = Folder::new(
        "",
        &format!(r#"*'"start"'*) echo '{{"do":"heard","rumor":"news","from":"{stranger}"}}' ;;"#),
    );
    let (code, output, errors) = folder.cluster("");
    assert_eq!(code, Some(0), "{output}{errors}");
    assert!(
        format!("{output}{errors}").contains("the rumor \"news\" was not counted, because "),
        "{output}{errors}"
    );
    assert!(!output.contains("published messages"), "{output}");
}
