//! The protocols of `examples/protocols`, as `protocol new` writes them. `.ci/run` installs Python and Node.js, and runs these tests.

use super::Folder;
use crate::common::{TestNodes, run};
use std::fs;
use std::process::Command;

fn example(name: &str) -> Folder {
    let folder = Folder::new("", "");
    assert_eq!(folder.run(&format!("protocol new mine --from {name}")).0, Some(0));
    folder
}

#[test]
#[ignore = "needs Python and Node.js"]
fn examples_meet_their_expectations() {
    let in_python = ["start", "broadcast", "finality", "ghostdag"].map(|name| (name, "python3 mine.py"));
    for (name, program) in in_python.into_iter().chain([("broadcast", "node mine.js")]) {
        let (code, output, errors) = example(name).run(&format!("cluster mine.toml --protocol '{program}' --headless"));
        assert_eq!(code, Some(0), "{name} with {program}: {output}{errors}");
    }
}

#[test]
#[ignore = "needs Python"]
fn unit_tests_pass() {
    let mut python = Command::new("python3");
    python.current_dir(env!("CARGO_MANIFEST_DIR")).args(["-B", "-m", "unittest", "discover", "-s", "tests/protocols"]);
    let (code, _, errors) = run(python);
    assert_eq!(code, Some(0), "{errors}");
}

#[test]
#[ignore = "needs Python and Node.js"]
fn broadcast_runs_between_real_nodes_in_two_languages() {
    let folder = example("broadcast");
    let program = |interpreter, file| format!("{interpreter} '{}' 5", folder.0.path().join(file).display());
    let mut nodes = TestNodes::new();
    nodes.start(&["0", "--ephemeral", "--protocol", &program("python3", "mine.py")]);
    let first = nodes.known[0].address.clone();
    nodes.start(&["0", &first, "--ephemeral", "--protocol", &program("node", "mine.js")]);
    nodes.wait("both have measured a latency", |known| known.iter().all(|node| node.count("value") > 0));
}

#[test]
#[ignore = "needs Python"]
fn killed_node_loses_its_state() {
    let folder = example("start");
    let script = "from rumormill import Protocol, run
class Counter(Protocol):
    starts = 0
    def on_start(self):
        self.starts += 1
        self.set('starts', self.starts)
        self.set_timer(8, 'old')
    def on_timer(self, name, data):
        self.set('old', True)
run(Counter)";
    fs::write(folder.0.path().join("mine.py"), script).unwrap();
    let restart = "[[timeline]]\nat = '3s'\nfault = { kill = 'n1', for = '2s' }\n";
    fs::write(folder.0.path().join("test.toml"), folder.read("test.toml") + restart).unwrap();
    let (code, output, errors) = folder.run("cluster test.toml --protocol 'python3 mine.py' --headless --report report.json");
    assert_eq!(code, Some(0), "{output}{errors}");
    let values = &folder.report()["figures"]["values"];
    assert_eq!((values["starts"]["nodes"].as_u64(), values["starts"]["max"].as_f64()), (Some(3), Some(1.0)));
    assert_eq!(values["old"]["nodes"], 2, "the timer from before the kill is gone");
}
