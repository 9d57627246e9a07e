//! `--protocol`: programs as protocols. These tests use shell scripts; `examples` and `python` have
//! those that need Python or Node.js.

#![cfg(unix)]

mod causes;
mod edits;
mod examples;
mod failures;
mod interruptions;
mod python;
mod rumors;
mod verdicts;

use crate::common::{TestNodes, rumormill, run};
use serde_json::Value;
use std::fs;
use tempfile::TempDir;

const PRESET: &str = "
title = 'Test'
about = 'Three nodes.'
engine = 'simulation'
seed = 7
duration = '10s'
nodes = { count = 3 }
topology = { kind = 'ring' }
";

/// A directory with `test.toml`, and with `test.sh`, which answers events with the branches of a
/// `case`.
struct Folder(TempDir);

impl Folder {
    fn new(preset: &str, branches: &str) -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        let script = format!(
            "while read -r line; do\ncase $line in\n{branches}\nesac\necho \
             '{{\"do\":\"done\"}}'\ndone\n"
        );
        fs::write(folder.0.path().join("test.sh"), script).unwrap();
        fs::write(folder.0.path().join("test.toml"), format!("{PRESET}{preset}")).unwrap();
        folder
    }

    /// Runs a command line in the directory.
    fn run(&self, line: &str) -> (Option<i32>, String, String) {
        let mut command = rumormill();
        command.current_dir(self.0.path()).args(shell_words::split(line).unwrap());
        run(command)
    }

    fn cluster(&self, flags: &str) -> (Option<i32>, String, String) {
        self.run(&format!("cluster test.toml --protocol 'sh test.sh' --headless {flags}"))
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn report(&self) -> Value {
        serde_json::from_str(&self.read("report.json")).unwrap()
    }
}

const SETS_ROUND: &str = r#"*'"start"'*) echo '{"do":"set","name":"round","value":7}' ;;"#;

#[test]
fn values_are_judged_and_reported() {
    let expect = "[[expect]]\nwhat = 'same-value'\nname = 'round'\n[[expect]]\nwhat = \
                  'value'\nname = 'round'\n";
    let folder = Folder::new(&format!("{expect}at_least = 7"), SETS_ROUND);
    let (code, output, errors) = folder.cluster("--report report.json");
    assert_eq!(code, Some(0), "{output}{errors}");
    let round = &folder.report()["figures"]["values"]["round"];
    assert_eq!(
        (round["nodes"].as_u64(), round["distinct"].as_u64(), round["mean"].as_f64()),
        (Some(3), Some(1), Some(7.0))
    );
    let (_, table, _) = folder.cluster("--seeds 1..2");
    assert!(
        table.lines().any(|line| line.starts_with("round") && line.contains("7 ±0")),
        "{table}"
    );

    assert_eq!(folder.run("cluster test.toml --headless").0, Some(1), "no node sets the value");
    assert_eq!(Folder::new(&format!("{expect}at_least = 8"), SETS_ROUND).cluster("").0, Some(1));
    let differs =
        r#"*'"start"'*) n=$((n + 1)); echo '{"do":"set","name":"round","value":'$n'}' ;;"#;
    assert_eq!(Folder::new(&format!("{expect}at_least = 1"), differs).cluster("").0, Some(1));
}

#[test]
fn sweep_warns_once_of_a_misspelled_parameter() {
    let (code, _, errors) = Folder::new("params = { batch = 1 }", "")
        .run("sweep test.toml --vary params.bacth=1,2 --out runs.csv");
    assert!(code == Some(0) && errors.matches("did you mean `batch`?").count() == 1, "{errors}");
}

#[test]
fn sweep_has_values_as_columns() {
    let folder = Folder::new("", SETS_ROUND);
    let (code, output, errors) =
        folder.run("sweep test.toml --protocol 'sh test.sh' --seeds 1..2 --out runs.csv");
    assert_eq!(code, Some(0), "{output}{errors}");
    let results = folder.read("runs.csv");
    let rows: Vec<Vec<_>> = results.lines().map(|line| line.split(',').collect()).collect();
    let column = rows[0].iter().position(|name| *name == "values_round_mean").expect(&results);
    assert_eq!(
        rows[1..].iter().map(|row| row[column].parse().unwrap()).collect::<Vec<f64>>(),
        [7.0, 7.0]
    );

    fs::write(folder.0.path().join("test.sh"), folder.read("test.sh").replace('7', "8")).unwrap();
    let (code, _, errors) =
        folder.run("sweep test.toml --protocol 'sh test.sh' --seeds 1..3 --out runs.csv");
    assert!(code != Some(0) && errors.contains("another protocol"), "{errors}");
    assert_eq!(folder.read("runs.csv"), results);
}

#[test]
fn standard_error_goes_to_the_log() {
    let (code, output, _) =
        Folder::new("", r#"*'"start"'*) printf 'here \033[31mI am\n' >&2 ;;"#).cluster("");
    assert_eq!((code, output.matches("test: here").count()), (Some(0), 3), "{output}");
    assert!(!output.contains('\x1b'), "{output:?}");
}

#[test]
fn crash_names_error_node_event_and_seed() {
    let (code, _, errors) =
        Folder::new("", r#"*'"peer-connected"'*) echo 'no such peer' >&2; exit 9 ;;"#).cluster("");
    assert_eq!(code, Some(1), "{errors}");
    for part in
        ["exit status: 9", "| no such peer", "node:  n", r#""event":"peer-connected""#, "--seed 7"]
    {
        assert!(errors.contains(part), "{part}: {errors}");
    }
}

#[test]
fn mistakes_end_the_run_with_their_cause() {
    for (mistake, message) in [
        ("sleep 600", "did not answer within 5 s"),
        ("echo hello", "Standard output is for actions in JSON"),
        (r#"echo '{"do":"dance"}'"#, "unknown variant `dance`"),
        (r#"echo '{"do":"set","name":"a b","value":1}'"#, "lowercase letters"),
        (r#"yes '{"do":"report","text":"again"}'"#, "actions for one event"),
        (r#"yes '{"do":"publish","kind":"again"}'"#, "messages a second"),
        (r#"echo '{"do":"send","to":"n1","kind":"a"}'"#, "names such as n3 are only for display"),
        ("exec >&-; sleep 0.05; exit 4", "it has ended"),
        ("yes >&2", "to standard error for one event"),
        ("cat /dev/zero", "a line of more than"),
    ] {
        let (code, _, errors) =
            Folder::new("", &format!("*'\"peer-connected\"'*) {mistake} ;;")).cluster("");
        assert!(code == Some(1) && errors.contains(message), "{mistake}: {code:?} {errors}");
    }
    let (code, _, errors) =
        Folder::new("", "").run("cluster test.toml --headless --protocol ./missing");
    assert!(code == Some(1) && errors.contains("cannot start ./missing"), "{errors}");
}

#[test]
#[cfg(target_os = "linux")]
fn children_end_with_the_run() {
    let folder = Folder::new("", r#"*'"start"'*) sleep 600 & echo $! >>children ;;"#);
    assert_eq!(folder.cluster("").0, Some(0));
    let children = folder.read("children");
    assert_eq!(children.lines().count(), 3);
    // In a container, nobody may wait for an orphan, which then remains as a zombie without a
    // command line.
    let is_running = |id: &str| {
        fs::read(format!("/proc/{id}/cmdline")).is_ok_and(|line| line.starts_with(b"sleep"))
    };
    let deadline = std::time::Instant::now() + crate::common::TIMEOUT;
    while children.lines().any(is_running) {
        assert!(std::time::Instant::now() < deadline, "still running: {children}");
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
}

#[test]
fn preset_cannot_name_a_program() {
    let folder = Folder::new("", "*) touch started ;;");
    fs::write(folder.0.path().join("test.toml"), format!("protocol = 'sh test.sh'\n{PRESET}"))
        .unwrap();
    let (code, _, errors) = folder.run("cluster test.toml --headless");
    assert!(code == Some(2) && errors.contains("unknown key `protocol`"), "{errors}");
    assert!(!folder.0.path().join("started").exists());
}

#[test]
fn program_runs_between_two_real_nodes() {
    let greets = concat!(
        r#"*'"peer-connected"'*) peer=${line#*'"peer":'}; "#,
        r#"echo '{"do":"send","kind":"hello","to":'"${peer%%,*}"'}' ;;"#,
        "\n",
        r#"*'"hello"'*) echo '{"do":"report","text":"greeted"}' ;;"#,
    );
    let folder = Folder::new("", greets);
    let program = format!("sh '{}'", folder.0.path().join("test.sh").display());
    let mut nodes = TestNodes::new();
    nodes.start(&["0", "--ephemeral", "--protocol", &program]);
    let first = nodes.known[0].address.clone();
    nodes.start(&["0", &first, "--ephemeral", "--protocol", &program]);
    nodes.wait("both are greeted", |known| known.iter().all(|node| node.count("custom") > 0));
}

#[test]
fn new_says_when_its_name_is_that_of_another_example() {
    let folder = Folder::new("", "");
    let (code, _, errors) = folder.run("protocol new plumtree");
    assert_eq!(code, Some(0));

    let advice = "protocol new my-plumtree --from plumtree";
    assert!(errors.contains(advice), "{errors}");
    assert_eq!(folder.run(advice).0, Some(0));

    for line in ["protocol new raft --from raft", "protocol new start", "protocol new chat"] {
        assert_eq!(folder.run(line).2, "", "{line}");
    }
}

#[test]
fn new_keeps_what_the_user_has_written() {
    let folder = Folder::new("", "");
    assert_eq!(folder.run("protocol new chat").0, Some(0));
    assert!(
        folder.read("chat.py").contains("from rumormill import")
            && folder.read("rumormill.py").contains("class Protocol")
    );
    assert_eq!(folder.run("preset check chat.toml").0, Some(0));

    fs::write(folder.0.path().join("chat.py"), "mine").unwrap();
    let (code, _, errors) = folder.run("protocol new chat");
    assert!(code == Some(2) && errors.contains("chat.py exists"), "{errors}");
    assert_eq!(folder.read("chat.py"), "mine");
    for name in ["../chat", "json", "rumormill"] {
        assert_eq!(folder.run(&format!("protocol new {name}")).0, Some(2), "{name}");
    }
}

/// What the journal in the data directory `node` says of each start and end.
fn runs_in_journal(folder: &Folder) -> Vec<String> {
    let describe = |line: &str| {
        let incident: Value = line.parse().unwrap();
        ["what", "reason"]
            .iter()
            .filter_map(|field| incident[field].as_str())
            .collect::<Vec<_>>()
            .join(": ")
    };
    folder.read("node/journal.jsonl").lines().map(describe).collect()
}

#[test]
fn node_that_ends_with_an_error_records_the_cause() {
    let folder = Folder::new("", "*) exit 3 ;;");
    let node = "node 0 --data-dir node --no-rpc --no-mine --headless";
    assert_eq!(folder.run(&format!("{node} --protocol 'sh test.sh'")).0, Some(1));
    assert_eq!(
        runs_in_journal(&folder),
        ["started", "failed: protocol test: it has ended (exit status: 3)"]
    );

    fs::write(folder.0.path().join("node/chain.redb"), "damaged").unwrap();
    assert_eq!(folder.run(node).0, Some(1));
    let runs = runs_in_journal(&folder);
    assert!(
        runs.len() == 4 && runs[3].starts_with("failed: the stored chain is damaged"),
        "{runs:?}"
    );
}

#[test]
fn sigterm_for_a_node_and_its_program_together_is_a_clean_stop() {
    for (processes, code, end) in [("$PPID $$", 0, "stopped"), ("$$", 1, "failed")] {
        let timer = r#"echo '{"do":"timer","after":1,"name":"stop"}'"#;
        let folder = Folder::new(
            "",
            &format!("*'\"start\"'*) {timer} ;;\n*'\"timer\"'*) kill -TERM {processes} ;;"),
        );
        let (found, _, errors) = folder
            .run("node 0 --data-dir node --no-rpc --no-mine --headless --protocol 'sh test.sh'");
        assert_eq!(found, Some(code), "{errors}");
        assert!(runs_in_journal(&folder).last().unwrap().starts_with(end));
    }
}
