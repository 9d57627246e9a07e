//! A report that `rumormill compare` reads, and the table, page and graph from it.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill::cli::compare::{Column, side_by_side};
use rumormill_scenario::report::{to_dot, to_html};
use std::io::Write;

fuzz_target!(|data: &[u8]| {
    let mut file = tempfile::Builder::new().tempfile_in("/dev/shm").unwrap();
    // With the start, more inputs are reports.
    if !data.starts_with(b"[") {
        file.write_all(b"{\"title\":\"x\",\"seed\":1,\"set\":[],\"figures\":{},").unwrap();
    }
    file.write_all(data).unwrap();
    if let Ok(column) = Column::read(file.path()) {
        to_html(&column.reports.iter().map(|run| ("x".to_owned(), run)).collect::<Vec<_>>());
        to_dot(&column.reports);
        side_by_side(&[column]);
    }
});
