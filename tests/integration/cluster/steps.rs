//! Whole scenarios whose expectations follow their timelines. Each passes on both engines, and
//! fails when what it checks is broken.

use crate::common::{rumormill, run};
use std::fs;
use std::path::Path;
use tempfile::TempDir;

/// A directory with the presets of `tests/fixtures/steps`.
struct Scenarios(TempDir);

impl Scenarios {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let project = Path::new(env!("CARGO_MANIFEST_DIR"));
        let fixtures = fs::read_dir(project.join("tests/fixtures/steps")).unwrap();
        let files = fixtures.map(|entry| entry.unwrap().path());
        for file in files.chain([project.join("examples/protocols/rumormill.py")]) {
            fs::copy(&file, directory.path().join(file.file_name().unwrap())).unwrap();
        }
        Self(directory)
    }

    /// Runs `rumormill cluster`, expects an exit code, and returns the output.
    #[track_caller]
    fn cluster(&self, arguments: &str, code: i32) -> String {
        let mut command = rumormill();
        command.current_dir(self.0.path()).arg("cluster");
        command.args(shell_words::split(arguments).unwrap());
        let (actual, output, errors) = run(command);
        assert_eq!(actual, Some(code), "{arguments}: {output}{errors}");
        output
    }

    /// Runs a preset that has to fail, and returns the texts of its missed expectations.
    #[track_caller]
    fn missed(&self, arguments: &str) -> Vec<String> {
        self.cluster(&format!("{arguments} --headless --report run.json --force"), 1);
        let report: serde_json::Value = serde_json::from_str(&self.read("run.json")).unwrap();
        let lines = report["expectations"].as_array().unwrap().iter();
        let missed = lines.filter(|line| line["verdict"] == "missed");
        missed.map(|line| line["text"].as_str().unwrap().to_owned()).collect()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }
}

const GOSSIP: &str = "gossip.toml --protocol 'python3 gossip.py'";

#[test]
fn each_heal_is_followed_by_agreement_and_new_blocks() {
    let scenarios = Scenarios::new();
    scenarios.cluster("split-twice.toml --headless --junit run.xml", 0);
    let junit = scenarios.read("run.xml");
    assert!(junit.contains(r#"tests="4" failures="0""#), "{junit}");
    assert!(junit.contains("same tip within 20s after &quot;second heal&quot;"), "{junit}");

    let lasting = scenarios.missed("split-twice.toml --set timeline.2.fault.for=26s");
    assert!(!lasting.is_empty() && lasting.iter().all(|text| text.contains("second heal")));

    let slow = scenarios.missed("split-twice.toml --set nodes.mining.block_time=30s");
    assert!(slow.iter().any(|text| text.starts_with("blocks added")), "{slow:?}");
}

#[test]
fn restarted_nodes_come_back_and_no_payment_is_lost() {
    let scenarios = Scenarios::new();
    scenarios.cluster("rolling-restart.toml --headless", 0);

    let late = scenarios.missed("rolling-restart.toml --set timeline.1.fault.for=21s");
    assert!(late.len() == 2 && late.iter().all(|text| text.contains("restart n1")), "{late:?}");

    let crowded = scenarios.missed("rolling-restart.toml --set chain.max_transactions=1");
    assert_eq!(crowded, ["every payment is on the main chain at the end"]);
}

#[test]
fn victim_of_a_double_spend_loses_what_it_was_paid() {
    let scenarios = Scenarios::new();
    scenarios.cluster("double-spend.toml --headless", 0);

    let failed_attack = scenarios.missed("double-spend.toml --set nodes.group.0.hash_power=5%");
    assert!(failed_attack[0].contains("at most 1000.00"), "{failed_attack:?}");
}

#[test]
#[ignore = "needs Python"]
fn gossip_reaches_nearly_all_nodes_despite_loss() {
    let scenarios = Scenarios::new();
    scenarios.cluster(&format!("{GOSSIP} --headless"), 0);

    for change in ["params.rounds=1 --set params.fan_out=1", "links.latency=900ms"] {
        let missed = scenarios.missed(&format!("{GOSSIP} --set {change}"));
        assert_eq!(missed, ["coverage: at least 99% within 2s after \"rumor\""]);
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn scenarios_pass_on_sockets() {
    std::thread::scope(|threads| {
        for name in ["split-twice", "rolling-restart", "double-spend"] {
            threads.spawn(move || {
                Scenarios::new().cluster(&format!("{name}.toml --engine sockets --headless"), 0)
            });
        }
    });
}

#[test]
fn shrinking_keeps_the_entry_at_the_time_when_it_occurred() {
    let scenarios = Scenarios::new();
    scenarios.cluster("split-twice.toml --set expect.1.at_least=90 --seeds 1 --shrink", 1);

    let shrunk = scenarios.read("split-twice-shrunk.toml");
    assert!(shrunk.contains("delay = \"10s\"\nname = \"first heal\""), "{shrunk}");
    assert!(shrunk.contains("duration = \"31s\"") && !shrunk.contains("second heal"), "{shrunk}");
    assert_eq!(
        scenarios.missed("split-twice-shrunk.toml"),
        ["blocks added to the main chain: at least 90 within 20s after \"first heal\""]
    );
}
