//! A report that `rumormill compare` reads, and the table, page and graph from it.
#![no_main]

use rumormill::cli::compare::{read, table};
use rumormill_scenario::report::{dot, html};
use libfuzzer_sys::fuzz_target;
use std::io::Write;

fuzz_target!(|data: &[u8]| {
    let mut file = tempfile::Builder::new().tempfile_in("/dev/shm").unwrap();
    // With the start, more inputs are reports.
    if !data.starts_with(b"[") {
        file.write_all(b"{\"title\":\"x\",\"seed\":1,\"set\":[],\"figures\":{},").unwrap();
    }
    file.write_all(data).unwrap();
    if let Ok(column) = read(file.path()) {
        html(&column.runs.iter().map(|run| ("x".to_owned(), run)).collect::<Vec<_>>());
        dot(&column.runs);
        table(&[column]);
    }
});
