//! Commands that change a built-in preset of the latest release with `--set` or `--vary` work.

use crate::common::released::{baseline, preset_of_release, releases};
use crate::common::{rumormill, run};
use rumormill_scenario::Preset;
use std::collections::BTreeSet;
use toml::{Table, Value};

/// The name and the text of each built-in preset of the latest release.
fn released_presets() -> Vec<(String, String)> {
    let latest = releases().pop().unwrap();
    let read = |name: &str| std::fs::read_to_string(preset_of_release(latest, name)).unwrap();
    baseline("built-in.txt").lines().map(|name| (name.to_owned(), read(name))).collect()
}

fn parse(text: &str) -> Value {
    text.parse::<Table>().unwrap().into()
}

/// Each value that is neither a table nor an array of tables, with its path as `--set` has it.
fn leaves(value: &Value, path: &str) -> Vec<(String, Value)> {
    let children: Vec<_> = match value {
        Value::Table(table) => table.iter().map(|(key, value)| (key.clone(), value)).collect(),
        Value::Array(list) if list.iter().any(Value::is_table) => {
            (0..).map(|index: u32| index.to_string()).zip(list).collect()
        }
        _ => return vec![(path.trim_start_matches('.').to_owned(), value.clone())],
    };
    children.into_iter().flat_map(|(key, value)| leaves(value, &format!("{path}.{key}"))).collect()
}

/// What identifies the entries of the timeline and of the other arrays. Times, numbers and the
/// words of notes can change.
fn identities(preset: &Value) -> BTreeSet<String> {
    let identity = |(path, value): (String, Value)| match path.split('.').collect::<Vec<_>>()[..] {
        [.., "name" | "when" | "what" | "behavior" | "event"] => Some(format!("{path} = {value}")),
        ["timeline", _, "note" | "pause" | "every" | "session" | "fault", ..] => Some(path),
        _ => None,
    };
    leaves(preset, "").into_iter().filter_map(identity).collect()
}

#[test]
fn entries_of_built_in_presets_keep_their_indexes() {
    for (name, earlier) in released_presets() {
        let today = identities(&parse(&Preset::text(&name).unwrap()));
        let moved: Vec<_> = identities(&parse(&earlier)).difference(&today).cloned().collect();
        assert!(moved.is_empty(), "{name} had {moved:?}: add new entries at the end");
    }
}

#[test]
fn each_value_of_a_built_in_preset_can_still_be_set() {
    for (name, earlier) in released_presets() {
        let values = leaves(&parse(&earlier), "");
        let changes: Vec<_> =
            values.iter().map(|(path, value)| format!("{path} = {value}")).collect();
        // A time is also set alone, because it then meets today's other keys of its entry.
        let times =
            changes.iter().filter(|change| change.contains(".at = ")).map(std::slice::from_ref);
        // The lists of `[draw]` are set apart from the values, which would pin them.
        let (lists, values): (Vec<_>, Vec<_>) =
            changes.iter().cloned().partition(|change| change.starts_with("draw."));
        for changes in times.chain([&lists[..], &values[..]]) {
            let preset =
                Preset::find_with(&name, changes).unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(preset.warnings, [""; 0], "{name} with {changes:?}");
        }
    }
}

/// A preset without its words, its stage and its scenes, which may change.
fn scenario(mut preset: Value) -> Vec<(String, Value)> {
    // A fault can wait for an entry that has a name.
    if let Some(Value::Array(timeline)) = preset.get_mut("timeline") {
        // A fault that is off by default changes no run.
        timeline.retain(|entry| entry.get("enabled") != Some(&Value::Boolean(false)));
        let mut awaited: Vec<Value> = Vec::new();
        let matters = |entry: &Value, awaited: &[Value]| {
            entry.get("fault").is_some()
                || entry.get("name").is_some_and(|name| awaited.contains(name))
        };
        for _ in 0..timeline.len() {
            let entries = timeline.iter().filter(|entry| matters(entry, &awaited));
            awaited = entries
                .flat_map(|entry| [entry.get("after"), entry.get("before")])
                .flatten()
                .cloned()
                .collect();
        }
        timeline.retain(|entry| matters(entry, &awaited));
    }
    let mut values = leaves(&preset, "");
    values.retain(|(path, _)| {
        !matches!(
            path.split('.').collect::<Vec<_>>()[..],
            ["title" | "about" | "headline" | "speed" | "stage" | "main_panel" | "seed", ..]
                | ["timeline"]
                | [
                    "timeline",
                    _,
                    "note"
                        | "pause"
                        | "view"
                        | "select"
                        | "stage"
                        | "main_panel"
                        | "speed"
                        | "name"
                        | "if",
                    ..
                ]
        )
    });
    values
}

#[test]
fn released_presets_keep_their_nodes_faults_and_expectations() {
    for (name, earlier) in released_presets() {
        assert_eq!(
            scenario(parse(&Preset::text(&name).unwrap())),
            scenario(parse(&earlier)),
            "{name}: a different scenario needs a new name"
        );
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn changes_that_fit_the_preset_of_a_release_are_still_accepted() {
    for (name, earlier) in released_presets() {
        if earlier == Preset::text(&name).unwrap() {
            continue;
        }

        for change in [
            "duration = '3s'",
            "duration = '1m'",
            "nodes.count = 2",
            "nodes.count = 4",
            "adversary = []",
            "adversary.nodes = 'n1, n10'",
            "nodes.group = [{ name = 'colluders', count = 10 }, { name = 'rest', count = 20 }]",
        ] {
            let changes = [change.to_owned(), "expect = []".to_owned()];
            for changes in [&changes[..1], &changes] {
                let Err(error) = Preset::find_with(&name, changes) else { continue };
                assert!(
                    Preset::parse_with(&name, &earlier, changes).is_err(),
                    "{name} with {changes:?}: {error}"
                );
            }
        }
    }
}

#[test]
fn starved_node_need_not_agree_at_the_end() {
    for line in [
        "sweep eclipse --set duration=10m --set expect=[]",
        "cluster eclipse --seeds 1..1 --duration 4m --set adversary.behavior=sybil",
    ] {
        let directory = tempfile::tempdir().unwrap();
        let mut command = rumormill();
        command.current_dir(directory.path()).args(line.split(' '));
        let (code, output, errors) = run(command);
        assert_eq!(code, Some(0), "{line}: {output}{errors}");
    }
}

#[test]
fn skipped_expectations_are_in_the_reports() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = rumormill();
    command.current_dir(directory.path()).args(
        "cluster eclipse --headless --set duration=2m --report a.json --junit a.xml".split(' '),
    );
    let (_, output, errors) = run(command);
    let read = |name| std::fs::read_to_string(directory.path().join(name)).unwrap();

    let skipped = Preset::find("eclipse").unwrap().expectations[0].to_string();
    assert!(errors.contains("this expectation is skipped"), "{errors}");
    assert!((output + &errors).contains(&format!("skipped: {skipped}")));
    assert_eq!(
        read("a.json").parse::<serde_json::Value>().unwrap()["skipped_expectations"][0],
        skipped
    );
    assert!(read("a.xml").lines().any(|line| line.contains(&skipped) && line.contains("<skipped")));
}
