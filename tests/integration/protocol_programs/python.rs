//! What a protocol in Python can rely on. `.ci/run` installs Python, and runs these tests.

use super::Folder;
use crate::common::{rumormill, run};
use std::fs;

/// Runs a class with this body on three nodes. Returns the exit code, what the protocol has logged
/// in sorted lines, and standard error.
fn simulate(preset: &str, body: &str, flags: &str) -> (Option<i32>, Vec<String>, String) {
    let folder = Folder::new(preset, "");
    assert_eq!(folder.run("protocol new mine").0, Some(0));
    let body: String = body.lines().map(|line| format!("    {line}\n")).collect();
    fs::write(
        folder.0.path().join("mine.py"),
        format!("from rumormill import *\nclass Test(Protocol):\n{body}run(Test)"),
    )
    .unwrap();
    let mut command = rumormill();
    command.current_dir(folder.0.path()).env("PYTHONIOENCODING", "ascii");
    command
        .args(["cluster", "test.toml", "--protocol", "python3 mine.py", "--headless"])
        .args(flags.split_whitespace());
    let (code, output, errors) = run(command);
    let mut lines: Vec<_> =
        output.lines().filter_map(|line| Some(line.split_once(" mine: ")?.1.to_owned())).collect();
    lines.sort_unstable();
    (code, lines, errors)
}

#[test]
#[ignore = "needs Python"]
fn data_and_prints_arrive_unchanged() {
    let body = r#"
DATA = [[1 / n for n in range(1, 999)], -7 ** 6000, 2 ** 64 + 1, 5e-324, 1.0, "ä😀\ud800\n", {"b": 1, "a": None}]
def on_start(self):
    self.store.setdefault("data", self.DATA)
    self.set_timer(1, "", self.store["data"])
def on_timer(self, name, data):
    self.send(self.peers[0], "", data)
def on_message(self, peer, kind, data):
    print("größe\t→ 😀", repr(data) == repr(self.DATA), "ab" * 32)"#;
    let (code, lines, errors) =
        simulate("timeline = [{ at = '5s', fault = { restart = 'n1' } }]", body, "");
    assert_eq!(
        (code, lines),
        (Some(0), vec![format!("größe    → 😀 True {}", "ab".repeat(32)); 4]),
        "{errors}"
    );
}

#[test]
#[ignore = "needs Python"]
fn node_knows_its_situation() {
    let preset = "params = { batch = 2, rate = 0.5 }
timeline = [{ at = '1s', fault = { add = 'n4', to = 'n0' } }, \
            { at = '1s', fault = { clock_skew = '-90s', nodes = 'n1' } }]";
    let group = "--set nodes.group=[{name='liars',count=1,names=['eve'],params={batch=3}}] --set \
                 params.rate=0.25";
    let body = "
def on_start(self):
    self.set_timer(2, 'tell')
    self.set_timer(3, 'cancelled')
def on_timer(self, name, data):
    self.cancel_timer('cancelled')
    place = self.members.index(self.id) if self.id in self.members else None
    self.send(self.id, name, f'{self.name} {place}/{len(self.members)} {self.params} \
        {self.clock - self.now:.0f}')
def on_message(self, peer, kind, data):
    self.report(data)";
    let (_, lines, errors) = simulate(preset, body, group);
    let expected =
        [("eve 3", 3, 0), ("n0 0", 2, 0), ("n1 1", 2, -90), ("n2 2", 2, 0), ("n4 None", 2, 0)];
    assert_eq!(
        lines,
        expected.map(|(node, batch, skew)| format!(
            "{node}/4 {{'batch': {batch}, 'rate': 0.25}} {skew}"
        )),
        "{errors}"
    );
}

#[test]
#[ignore = "needs Python"]
fn store_keeps_changes_inside_a_list_and_a_full_disk_silences_its_node() {
    let body = "
def on_start(self):
    self.log = self.store.setdefault('log', [])
    if self.name == 'n1':
        self.set_timer(1, '')
def on_timer(self, name, data):
    self.send(self.members[0], '', len(self.log))
    self.log.append(0)
    self.set_timer(1, '')
def on_message(self, peer, kind, data):
    self.report(data)";
    let faults = "timeline = [{ at = '2500ms', fault = { disk_full = 'n1', for = '4s' } }, { at = \
                  '6500ms', fault = { restart = 'n1' } }]";
    assert_eq!(simulate(faults, body, "").1, ["0", "1", "2", "3", "4"]);
}

#[test]
#[ignore = "needs Python"]
fn failures_show_their_line() {
    for (statement, summary) in [
        ("assert self.name != 'n0', 'two leaders'", "n0 at 0s: AssertionError: two leaders"),
        ("while True: self.report('again')", "n0 at 0s: RuntimeError: more than 10000 actions"),
        ("while True: pass", "n0 at 0s: it did not answer within 10 s"),
        ("breakpoint()", "n0 at 0s: RuntimeError: breakpoint() needs"),
    ] {
        let (code, _, errors) =
            simulate("", &format!("def on_start(self):\n    {statement}"), "--junit /dev/stderr");
        assert!(
            code == Some(1)
                && errors.contains(&format!("|     {statement}"))
                && errors.contains(summary),
            "{errors}"
        );
    }
}
