//! Escape sequences in presets and recordings do not reach the terminal, and output for programs
//! keeps its values.

use crate::common::{rumormill, run};
use serde_json::Value;

const TITLE: &str = "A\u{1b}]0;other title\u{7}\u{9b}2J\u{202e}";

/// The comment has a character that TOML allows, and in which an escape would mean something else.
const PRESET: &str = "\
title = \"A\\u001b]0;other title\\u0007\\u009b2J\\u202e\"
about = \"B\\u001b[2J\" # \u{202e}
seed = 1
engine = \"simulation\"
duration = \"2s\"
nodes = { count = 2 }
topology = { kind = \"line\" }
";

#[test]
fn control_characters_are_escaped_and_data_keeps_its_value() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("p.toml"), PRESET).unwrap();
    let output = |arguments: &str| {
        let mut command = rumormill();
        command.args(arguments.split(' ')).current_dir(&directory).env("HOME", directory.path());
        let (_, stdout, stderr) = run(command);
        stdout + &stderr
    };
    let is_clean = |text: &str| !text.contains(['\u{1b}', '\u{7}', '\u{9b}', '\u{202e}']);
    for arguments in [
        "preset check p.toml",
        "cluster p.toml --headless --record r.jsonl",
        "replay r.jsonl --headless",
        "replay A\u{1b}]0;.jsonl --headless",
    ] {
        let text = output(arguments);
        assert!(is_clean(&text) && text.contains("A\\u001b]0;"), "{arguments:?}: {text:?}");
    }
    let lines = output("replay r.jsonl --json");
    let first: Value = serde_json::from_str(lines.lines().next().unwrap()).unwrap();
    assert!(is_clean(&lines) && first["title"] == TITLE, "{lines:?}");
    assert_eq!(output("preset show p.toml"), PRESET);
}
