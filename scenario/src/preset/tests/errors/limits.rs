//! Presets at the stated limits, and just beyond them.

use super::*;
use crate::limits::{MAX_DRAWN_PATH, MAX_FILE, MAX_NODES, MAX_SIMULATED_NODES};

/// A simulation with these keys in `[nodes]` and `[topology]`.
fn simulated(nodes: &str, topology: &str) -> String {
    format!(
        "title = 'T'\nabout = 'A'\nseed = 1\nengine = \
         'simulation'\n[nodes]\n{nodes}\n[topology]\n{topology}\n"
    )
}

#[test]
fn one_node_too_many_is_refused() {
    let on_sockets = |count: u32| {
        format!("engine = 'sockets'\n{}", change("count = 12", &format!("count = {count}")))
    };
    parse(&on_sockets(MAX_NODES));
    assert!(rejected(&on_sockets(MAX_NODES + 1)).1.contains("runs 200 at most"));

    let with_group = |more: u32| {
        simulated(
            &format!(
                "count = {}\ngroup = [{{ name = 'a', count = {more} }}]",
                MAX_SIMULATED_NODES - 1
            ),
            "kind = 'line'",
        )
    };
    parse(&with_group(1));
    assert!(rejected(&with_group(2)).1.contains("runs 20000 at most"));
}

#[test]
fn nodes_beyond_the_limit_are_not_looked_at() {
    // Only a look at the nodes shows that the one which joins runs from the start.
    let text = simulated(
        &format!("count = {MAX_SIMULATED_NODES}\ngroup = [{{ name = 'a', count = 1 }}]"),
        "kind = 'line'",
    );
    let (mistakes, report) =
        rejected(&format!("{text}[[timeline]]\nat = '1s'\nfault = {{ join = 'n0' }}"));
    assert!(mistakes == 1 && report.contains("20001 nodes"), "{report}");
}

#[test]
fn one_link_too_many_is_refused() {
    let mesh = simulated("count = 708", "kind = 'mesh'");
    assert!(rejected(&mesh).1.contains("at most 250000 are possible"));

    // The limit applies to an upper bound, which counts a link for each node of a line.
    let added = "kind = 'line'\nlink = [{ from = 'n0..n248', to = 'n0..n999' }]";
    assert!(rejected(&simulated("count = 1001", added)).1.contains("up to 250001 links"));
}

#[test]
fn one_byte_too_many_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("long.toml");
    std::fs::File::create(&path).unwrap().set_len(MAX_FILE + 1).unwrap();
    let error = Preset::find(&path.to_string_lossy()).unwrap_err().to_string();
    assert!(error.contains("it is longer than 67108864 bytes"), "{error}");
}

#[test]
fn one_level_too_many_is_refused() {
    let nested =
        |depth: usize| add(&format!("[params]\ndeep = {}{}", "[".repeat(depth), "]".repeat(depth)));
    parse(&nested(80));
    assert!(rejected(&nested(81)).1.contains("invalid TOML"));
}

#[test]
fn one_key_too_many_in_a_drawn_path_is_refused() {
    let with_keys = |keys: usize| add(&format!("[draw]\n'params{}' = [1]", ".a".repeat(keys - 1)));
    parse(&with_keys(MAX_DRAWN_PATH));
    assert!(rejected(&with_keys(MAX_DRAWN_PATH + 1)).1.contains("more than 250 keys"));
}
