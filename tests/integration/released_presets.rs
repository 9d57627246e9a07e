//! Commands that change a built-in preset of an earlier release with `--set` or `--vary` work.

use crate::common::released::{released, since};
use rumormill_scenario::Preset;
use std::collections::BTreeSet;
use toml::{Table, Value};

/// Calls `check` with the release, the name and the content of each built-in preset.
fn for_each_preset(mut check: impl FnMut(&str, &str, Value)) {
    for (release, names) in since("4b1b7f4a", "built-in.txt") {
        for name in names.lines() {
            let text = std::fs::read_to_string(released(&format!("{release}/presets/{name}.toml"))).unwrap();
            check(release, name, text.parse::<Table>().unwrap().into());
        }
    }
}

/// Each value that is neither a table nor an array of tables, with its path as `--set` has it.
fn leaves(value: &Value, path: &str) -> Vec<(String, Value)> {
    let children: Vec<_> = match value {
        Value::Table(table) => table.iter().map(|(key, value)| (key.clone(), value)).collect(),
        Value::Array(list) if list.iter().any(Value::is_table) => (0..).map(|index: u32| index.to_string()).zip(list).collect(),
        _ => return vec![(path.trim_start_matches('.').to_owned(), value.clone())],
    };
    children.into_iter().flat_map(|(key, value)| leaves(value, &format!("{path}.{key}"))).collect()
}

/// What identifies the entries of the timeline and of the other arrays. Times, numbers and the words of notes can change.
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
    for_each_preset(|release, name, earlier| {
        let today = identities(&Preset::text(name).unwrap().parse::<Table>().unwrap().into());
        let moved: Vec<_> = identities(&earlier).difference(&today).cloned().collect();
        assert!(moved.is_empty(), "{name} of {release} has {moved:?}: add new entries at the end");
    });
}

#[test]
fn each_value_of_a_built_in_preset_can_still_be_set() {
    for_each_preset(|release, name, earlier| {
        let changes: Vec<_> = leaves(&earlier, "").iter().map(|(path, value)| format!("{path} = {value}")).collect();
        // A time is also set alone, because it then meets today's other keys of its entry.
        let times = changes.iter().filter(|change| change.contains(".at = ")).map(std::slice::from_ref);
        for changes in times.chain([&changes[..]]) {
            let preset = Preset::find_with(name, changes).unwrap_or_else(|error| panic!("{release}: {error}"));
            assert_eq!(preset.warnings, [""; 0], "{release}: {name} with {changes:?}");
        }
    });
}
