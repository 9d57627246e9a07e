//! Common mistakes, whose errors name the remedy.

use super::*;

#[test]
fn character_that_looks_like_another_is_named() {
    for (from, to, expected) in [
        ("seed = 1", "seed\u{a0}= 1", "no-break space (U+00A0)"),
        ("title = ", "title =\u{a0}", "no-break space (U+00A0)"),
        ("count = 12", "count = 12\u{200b}", "invisible character (U+200B)"),
        ("\"T\"", "“My title”", "typographic quote (U+201C)"),
        ("\"T\"", "\"My title”", "typographic quote (U+201D)"),
        ("count = 12", "count = 12 // twelve", "start a comment with #"),
        ("count = 12", "count: 12", "write = between a key and its value"),
    ] {
        let (_, report) = rejected(&change(from, to));
        assert!(
            report.contains(expected) && report.matches("invalid TOML").count() == 1,
            "{report}"
        );
    }
    // Strings and comments can contain them.
    let (_, report) = rejected(&change("\"T\"", "\"“T”\" x # ‘\u{a0}’"));
    assert!(!report.contains("U+"), "{report}");
}

#[test]
fn key_in_the_wrong_table_is_sent_to_the_right_one() {
    for (text, expected) in [
        (add("[[timeline]]\nat = \"5s\"\nkill = \"n1\""), "it belongs inside `fault`"),
        (add("[[fault]]\nat = \"5s\""), "it belongs inside `timeline`"),
        (add("[[timeline]]\nat = \"5s\"\nfault = \"kill n1\""), "write it as in fault = { kill"),
        (add("speed = 5"), "must come before the first [table]"),
        (fault("5s", "kill = \"n1\", duration = \"5s\""), "`for` says how long a fault lasts"),
        (add("[timeline]\nat = \"5s\""), "start each entry with [[timeline]]"),
    ] {
        let (_, report) = rejected(&text);
        assert!(report.contains(expected), "{report}");
    }
}

#[test]
fn wrong_change_says_how_to_write_it() {
    for (change, expected) in [
        ("nodes=5", "as in `nodes.count`"),
        ("topology=ring", "as in `topology.kind`"),
        ("topology.arity=3", "set kind = \"tree\" too"),
        ("nodes.count=5,seed=2", "give each its own --set"),
        ("links.latency=“10ms”", "remove the typographic quotes"),
    ] {
        let error = Preset::parse_with("mine", GOOD, &[preset_change(change).unwrap()])
            .unwrap_err()
            .to_string();
        assert!(error.contains(expected), "{error}");
    }
    assert!(preset_change("timeline[0].at=5s").unwrap_err().ends_with("as in timeline.0.at"));
}
