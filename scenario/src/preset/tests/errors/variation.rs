//! Mistakes in random faults, traffic, measures and additional links.

use super::*;

#[test]
fn random_faults() {
    let random = |text: &str| add(&format!("[[timeline]]\n{text}"));
    check(&[
        (
            random("every = \"1ms\"\nfault = { kill = \"n3\" }"),
            concat!(
                r#"`every` is "1ms" | "1ms" | wanted: a duration such as "250ms" or "3m", "#,
                "100ms to 7days",
            ),
        ),
        (
            random("evry = \"1m\"\nfault = { kill = \"n3\" }"),
            "unknown key `evry` in [[timeline]] | evry | did you mean `every`? | allowed: at, \
             fault, manual, name, note, pause, view, select, stage, speed, main_panel, if, every, \
             until, enabled, session, when, nodes, payers, at_least, after, before, delay, \
             repeat, what_if",
        ),
        (
            random("every = \"1m\""),
            "`fault` is missing in [[timeline]] | [[timeline]] |  | fault: a table",
        ),
        (
            random("fault = { kill = \"n3\" }"),
            concat!(
                "`at` is missing in [[timeline]] | [[timeline]] |  | ",
                r#"at: a duration such as "250ms" or "3m", 0s to 7days"#,
            ),
        ),
        (
            random("every = \"1m\"\ndelay = \"1s\"\nfault = { kill = \"n3\" }"),
            "`delay` cannot be used with `every` | delay | remove `delay`, or `every` | \
             allowed: every, at, until, fault, enabled, name, note, pause, view, select, stage, \
             speed, main_panel, if",
        ),
        (
            random("every = \"1m\"\nsession = \"1m\"\nfault = { kill = \"n3\" }"),
            "`session` cannot be used with `every` | session | remove `session`, or `every` | \
             allowed: every, at, until, fault, enabled, name, note, pause, \
             view, select, stage, speed, main_panel, if",
        ),
        (
            random("every = \"10s\"\nat = \"1m\"\nuntil = \"30s\"\nfault = { kill = \"n3\" }"),
            r#"this fault never occurs | "30s" | wanted: after 1m"#,
        ),
        (
            random("every = \"10s\"\nuntil = \"3m\"\nfault = { kill = \"n3\" }"),
            r#"`until` is after the end of the run | "3m" | the run ends at 2m"#,
        ),
        (
            random("session = \"10s\"\nfault = { partition = [\"n3\"] }"),
            "`session` works only with a fault that hits one node at a time | session | replace \
             `session` with `every`",
        ),
        (
            random("session = \"10s\"\nfault = { restart = \"n3\", for = \"1s\" }"),
            "this fault cannot be undone | for | remove `for`, and add a `kill` or a `leave`",
        ),
    ]);
}

#[test]
fn traffic() {
    let traffic = |text: &str| add(&format!("[traffic]\n{text}"));
    check(&[
        (
            traffic("nodes = \"n0\""),
            "there is no traffic | [traffic] | add `transactions_per_second` or \
             `messages_per_second`",
        ),
        (
            traffic("transactions_per_second = 1\nmessage_size = \"1 kB\""),
            "no message is published | message_size | `messages_per_second` is missing",
        ),
        (
            traffic("messages_per_second = 50\nmessage_size = \"10 KiB\""),
            "nodes pass on at most 23 messages of this size per second | 50 | use fewer messages, \
             or smaller ones",
        ),
        (
            traffic("messages_per_second = 5\nnodes = \"n12\""),
            "there is no n12 | \"n12\" | the last node is n11",
        ),
    ]);
}

#[test]
fn measures_begin_within_the_run() {
    let measure = |from: &str| change("seed = 1", &format!("seed = 1\nmeasure_from = \"{from}\""));
    let expect = |text: &str| {
        format!("{}\n[[expect]]\nat_most = \"5%\"\nwhat = \"stale-rate\"\n{text}", measure("1m"))
    };
    check(&[
        (measure("2m"), r#"nothing is measured | "2m" | the run ends at 2m"#),
        (
            expect("by = \"30s\""),
            r#"nothing is measured until then | "30s" | `measure_from` is 1m"#,
        ),
        (
            expect("from = \"1m\""),
            r#"nothing is measured until then | "1m" | `measure_from` is 1m"#,
        ),
    ]);
    assert!(Preset::parse("mine.toml", &expect("by = \"61s\"")).is_ok());
    assert!(Preset::parse("mine.toml", &expect("")).is_ok());
}

#[test]
fn additional_links() {
    let link = |text: &str| format!("{GOOD}\n[[topology.link]]\n{text}");
    check(&[
        (
            link("from = \"n0\""),
            concat!(
                "`to` is missing in [[topology.link]] | [[topology.link]] |  | ",
                r#"to: nodes such as "all", "n2", "n0..n3" or "n0, n4""#,
            ),
        ),
        (
            link("from = \"n0\"\nto = \"n5\"\ndegre = 2"),
            "unknown key `degre` in [[topology.link]] | degre | did you mean `degree`? | allowed: \
             from, to, degree",
        ),
    ]);
    let preset = |text: &str| {
        Preset::parse("mine.toml", &link(text)).unwrap_or_else(|error| panic!("{error}"))
    };
    let linked = preset("from = \"n0\"\nto = \"n5\"");
    assert!(linked.edges().contains(&(0, 5)) && linked.warnings.is_empty());
    assert_eq!(
        short(&preset("from = \"n0\"\nto = \"n1\"").warnings[0]),
        r#"this entry adds no link between n0 and n1 | "n1" | they are linked already"#
    );
}
