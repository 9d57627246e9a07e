//! Mistakes in entries with `when`, and in the faults that change a run for good.

use super::*;
use crate::catalogue::Figure;
use strum::VariantNames;

fn entries(entries: &str) -> String {
    format!("timeline = [{entries}]\n{GOOD}")
}

#[test]
fn mistakes_in_stories() {
    let measures = Figure::VARIANTS.join(", ");
    check(&[
        (
            entries(r#"{ when = "frok", note = "N" }"#),
            "unknown `when` \"frok\" | \"frok\" | did you mean `fork`? | allowed: time, height, \
             synced, fork, lead, reorg, agreement, healed, penalty, ban, confirmed, reversed, \
             double-spend, gave-up, punched, waiting, outweighed, refused",
        ),
        (
            entries(r#"{ when = "fork" }"#),
            "nothing happens in this entry | { when = \"fork\" } | add a `fault` or a `note`",
        ),
        (
            entries(r#"{ when = "fork", note = "{depth}" }"#),
            &format!(
                "there is no value `depth` here | \"{{depth}}\" |  | allowed: {measures}, fork, \
                 branches"
            ),
        ),
        (
            entries(concat!(
                r#"{ when = "fork", name = "split" }, "#,
                r#"{ when = "reorg", after = "spilt", note = "N" }"#,
            )),
            "no entry is named \"spilt\" | \"spilt\" | did you mean `split`? | allowed: split",
        ),
        (
            entries(concat!(
                r#"{ when = "fork", before = "heald", note = "N" }, "#,
                r#"{ when = "healed", name = "healed" }"#,
            )),
            "no entry is named \"heald\" | \"heald\" | did you mean `healed`? | allowed: healed",
        ),
        (
            entries(concat!(
                r#"{ when = "fork", name = "a" }, "#,
                r#"{ when = "reorg", after = "a", before = "a", note = "N" }"#,
            )),
            "this entry never occurs | \"a\" | `after` names the same entry",
        ),
        (
            entries(r#"{ when = "fork", name = "a" }, { when = "reorg", name = "a" }"#),
            "two entries are named \"a\" | \"a\" | choose another name",
        ),
        (
            entries(r#"{ when = "fork", at = "5s", note = "N" }"#),
            "`when` cannot be used with `at` | when | remove `when`, or `at` | allowed: at, fault, \
             manual, name, note, pause, view, select, stage, speed, main_panel, if",
        ),
        (
            entries(r#"{ when = "fork", note = "N", if = ["stale > 5%"] }"#),
            "this is not a claim | \"stale > 5%\" | its two sides have different units",
        ),
        (
            entries(r#"{ at = "1s", note = "N", if = ["winner = attacker"] }"#),
            "there is no value `winner` here | \"winner = attacker\" | it belongs to another \
             `when`",
        ),
        (
            entries(r#"{ when = "fork", note = "N", what_if = ["depth = fork"] }"#),
            "there is no value `depth` here | \"depth = fork\" | it belongs to another `when`",
        ),
        (
            entries(r#"{ when = "fork", note = "N", what_if = ["stale > 5"], repeat = true }"#),
            "an alternative begins only once | repeat | put `repeat` on an entry that comes \
             `after` this one",
        ),
        (
            entries(concat!(
                r#"{ when = "fork", name = "a", what_if = ["stale > 5"] }, "#,
                r#"{ when = "time", after = "a", fault = { kill = "n1" } }"#,
            )),
            "an alternative cannot have a fault | fault | move it to an entry that neither has \
             `what_if` nor comes `after` one",
        ),
        (
            entries(r#"{ when = "fork", name = "a", after = "a" }"#),
            "this entry never occurs | \"a\" | `after` leads back to it",
        ),
        (
            entries(r#"{ at = "1s", stage = [{ panel = "curve", figure = "waits" }] }"#),
            "this figure is not one number | \"waits\" | show it in a panel \"figures\"",
        ),
        (
            format!("stage = [{{ panel = 'curve', figure = 'stale', beside = 'bytes' }}]\n{GOOD}"),
            "these figures have different units | 'bytes' | a curve has one axis",
        ),
        (
            format!("headline = \"{{node}}\"\n{GOOD}"),
            &format!(
                "there is no value `node` here | \"{{node}}\" | did you mean `nodes`? | allowed: \
                 {measures}"
            ),
        ),
    ]);
}

#[test]
fn mistakes_in_changes_and_payments() {
    check(&[
        (
            fault("5s", r#"link = "n1", to = "n1""#),
            "n1 is named twice | \"n1\" | wanted: two different nodes",
        ),
        (
            fault("5s", r#"pay = 5, from = "n1", to = "n12""#),
            "there is no n12 | \"n12\" | the last node is n11",
        ),
        (
            fault("5s", r#"pay = 0.001, from = "n1", to = "n2""#),
            "`pay` is 0.001 | 0.001 | wanted: coins such as 12.50, 0.01 to 1000000",
        ),
        (
            fault("5s", r#"remove = "n1", for = "5s""#),
            "this fault cannot be undone | for | remove `for`",
        ),
        (
            add("[traffic]\ntransactions_per_second = 1\nmin_fee = 2\nmax_fee = 1"),
            "`min_fee` is more than `max_fee` | 2 | `max_fee` is 1.00",
        ),
    ]);
}

#[test]
fn doubled_noun_is_accepted_with_a_warning() {
    let preset = Preset::parse(
        "test",
        &entries(r#"{ at = "1s", note = "So far, {stale} blocks are stale." }"#),
    )
    .unwrap();
    let warnings = preset.warnings.concat();
    assert!(
        warnings.contains("`{stale}` brings its own noun or unit")
            && warnings.contains(r#"remove the "blocks""#),
        "{warnings}"
    );
}
