//! The protocols of `examples/protocols`, as `protocol new` writes them. `.ci/run` installs Python
//! and Node.js, and runs these tests.

use super::Folder;
use crate::common::background::{program, wait_for};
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
    let names = [
        "start",
        "broadcast",
        "finality",
        "ghostdag",
        "raft",
        "validators",
        "plumtree",
        "register",
    ];
    let in_python = names.map(|name| (name, "python3 mine.py"));
    for (name, program) in in_python.into_iter().chain([("broadcast", "node mine.js")]) {
        let (code, output, errors) =
            example(name).run(&format!("cluster mine.toml --protocol '{program}' --headless"));
        assert_eq!(code, Some(0), "{name} with {program}: {output}{errors}");
        assert!(
            !format!("{output}{errors}").contains("no event calls"),
            "{name} warns about its own methods: {errors}"
        );
    }
}

#[test]
#[ignore = "needs Python"]
fn unit_tests_pass() {
    let mut python = Command::new("python3");
    python.current_dir(env!("CARGO_MANIFEST_DIR")).args([
        "-B",
        "-m",
        "unittest",
        "discover",
        "-s",
        "tests/protocols",
    ]);
    let (code, _, errors) = run(python);
    assert_eq!(code, Some(0), "{errors}");
}

#[test]
#[ignore = "needs Python and Node.js"]
fn broadcast_runs_between_real_nodes_in_two_languages() {
    let folder = example("broadcast");
    let program =
        |interpreter, file| format!("{interpreter} '{}' 5", folder.0.path().join(file).display());
    let mut nodes = TestNodes::new();
    nodes.start(&["0", "--ephemeral", "--protocol", &program("python3", "mine.py")]);
    let first = nodes.known[0].address.clone();
    nodes.start(&["0", &first, "--ephemeral", "--protocol", &program("node", "mine.js")]);
    nodes.wait("both have measured a latency", |known| {
        known.iter().all(|node| node.count("value") > 0)
    });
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
    let (code, output, errors) = folder
        .run("cluster test.toml --protocol 'python3 mine.py' --headless --report report.json");
    assert_eq!(code, Some(0), "{output}{errors}");
    let values = &folder.report()["figures"]["values"];
    assert_eq!(
        (values["starts"]["nodes"].as_u64(), values["starts"]["max"].as_f64()),
        (Some(3), Some(1.0))
    );
    assert_eq!(values["old"]["nodes"], 2, "the timer from before the kill is gone");
}

#[test]
#[ignore = "needs Python"]
fn chaos_fails_raft_only_with_a_bug() {
    let folder = example("raft");
    let counts_old_votes = folder
        .read("mine.py")
        .replace("if term == self.term and", "if kind == \"vote\" or term == self.term and");
    fs::write(folder.0.path().join("stale.py"), counts_old_votes).unwrap();

    for (program, bug, seed, violation) in [
        ("mine", 1, 44, "the leader of term"),
        ("mine", 2, 2, "entry"),
        ("mine", 3, 19, "entry"),
        ("stale", 0, 5, "the leader of term"),
    ] {
        let run = |program, bug| {
            folder.run(&format!(
                "cluster chaos --protocol 'python3 {program}.py' --seeds {seed} --set \
                 params.bug={bug}"
            ))
        };
        let (code, output, errors) = run(program, bug);
        assert!(
            code == Some(1) && output.starts_with(&format!("seed {seed}: missed; {violation} ")),
            "{bug}: {output}{errors}"
        );
        let (code, output, errors) = run("mine", 0);
        assert_eq!((code, &*errors), (Some(0), ""), "{output}");
    }
}

#[test]
#[ignore = "needs Python"]
fn plumtree_reaches_everyone_with_a_fraction_of_the_traffic() {
    let folder = example("plumtree");
    let [flood, tree] = ["flood", "plumtree"].map(|relay| {
        let options = format!("--headless --set params.relay={relay} --report report.json --force");
        let (code, output, errors) =
            folder.run(&format!("cluster mine.toml --protocol 'python3 mine.py' {options}"));
        assert_eq!(code, Some(0), "{output}{errors}");
        folder.report()["protocol"].clone()
    });
    assert!(tree["coverage"].as_f64().unwrap() > 0.99, "{tree}");
    for figure in ["bytes", "duplicates"] {
        assert!(
            tree[figure].as_u64().unwrap() * 3 < flood[figure].as_u64().unwrap(),
            "{tree} {flood}"
        );
    }
}

#[test]
#[ignore = "needs Python"]
fn chaos_fails_the_register_only_with_its_bug_or_without_progress() {
    let folder = example("register");
    let chaos =
        |options| folder.run(&format!("cluster chaos --protocol 'python3 mine.py' {options}"));

    let (code, output, errors) = chaos("--seeds 1..12");
    assert_eq!((code, &*errors), (Some(0), ""), "{output}");
    let (code, output, errors) = chaos("--seeds 1..40 --fail-fast --set params.bug=1");
    assert!(
        code == Some(1) && output.contains("not linearizable: clients saw "),
        "{output}{errors}"
    );
    let (code, output, errors) = chaos("--seeds 1 --set links.loss=100% --set timeline=[]");
    assert!(code == Some(1) && output.contains("no operation has completed"), "{output}{errors}");
}

#[test]
#[ignore = "needs Python"]
fn raft_compacts_its_log() {
    // The whole log would exceed the limit of a stored value.
    let settings = "--set timeline=[] --set links.loss=0 --set params.commands_per_second=250 \
                    --set params.batch=50";
    let (code, output, errors) = example("raft").run(&format!(
        "cluster mine.toml --protocol 'python3 mine.py' --seeds 1 {settings} --set \
         expect.0.at_least=10000"
    ));
    assert_eq!(code, Some(0), "{output}{errors}");
}

#[test]
#[ignore = "needs Python"]
fn validators_fail_without_their_height_rule() {
    let folder = example("validators");
    fs::write(
        folder.0.path().join("mine.py"),
        folder.read("mine.py").replace(" and block.height >= last[\"height\"]", ""),
    )
    .unwrap();
    let (code, output, errors) =
        folder.run("cluster mine.toml --protocol 'python3 mine.py' --headless");
    assert!(code == Some(1) && output.contains("MISSED: setbacks"), "{output}{errors}");
}

#[test]
#[ignore = "needs Python"]
fn validators_tolerate_one_liar_but_not_two() {
    let folder = example("validators");
    let run =
        |preset| folder.run(&format!("cluster {preset} --protocol 'python3 mine.py' --seeds 1..2"));
    let (code, output, errors) = run("mine.toml --set nodes.group.0.params.lies=true");
    assert_eq!((code, &*errors), (Some(0), ""), "{output}");
    let (code, output, errors) = run("mine-conflict.toml");
    assert!(
        code == Some(1) && output.matches("missed; the final block").count() == 2,
        "{output}{errors}"
    );
    // Liars request the same block for several peers.
    let (_, log, _) =
        folder.run("cluster mine-conflict.toml --protocol 'python3 mine.py' --headless");
    let mined: Vec<_> =
        log.lines().filter_map(|line| Some(line.split_once(" mined block ")?.1)).collect();
    assert!(
        mined.len() > 5
            && mined.iter().collect::<std::collections::BTreeSet<_>>().len() == mined.len(),
        "{log}"
    );
}

#[test]
#[ignore = "needs Python"]
#[cfg(feature = "wallet")]
fn real_validators_confirm_a_payment_and_keep_their_final_blocks() {
    let folder = example("validators");
    let home = folder.0.path();
    let output = |line: &str| {
        let mut command = program(home);
        command.current_dir(home).args(line.split(' '));
        let (code, output, errors) = run(command);
        assert_eq!(code, Some(0), "{line}: {errors}");
        output
    };
    let members = ["a", "b", "c", "d"]
        .map(|node| output(&format!("node 0 --data-dir {node} --print-id")).trim().to_owned());
    let start = |count| {
        let mut nodes = TestNodes::new();
        for node in ["a", "b", "c", "d"].into_iter().take(count) {
            let mut command = program(home);
            command.current_dir(home);
            let (peers, members) = (
                nodes.known.iter().map(|known| known.address.clone()).collect::<Vec<_>>(),
                members.join(","),
            );
            let options = [
                "--data-dir",
                node,
                "--no-mine",
                "--members",
                &members,
                "--protocol",
                "python3 mine.py",
            ];
            let arguments: Vec<_> =
                ["0"].into_iter().chain(peers.iter().map(String::as_str)).chain(options).collect();
            nodes.start_by(command, &[&arguments[..], &["--param", "epoch_seconds=1.5"]].concat());
        }
        nodes
    };
    let final_height = |node| {
        let status = wait_for(home, &["status", home.join(node).to_str().unwrap()], "\nfinal ");
        status
            .lines()
            .find_map(|line| line.strip_prefix("final ")?.rsplit(' ').next()?.parse::<u64>().ok())
            .unwrap()
    };

    let mut nodes = start(4);
    output(&format!("faucet --to {} --node ./a --wait", members[1]));
    let before = final_height("b");
    // What a node has reported may not be durable yet, but is once it has voted for later blocks.
    nodes.wait("more final blocks", |known| known[1].count("finalized") >= before + 2);
    (0..4).for_each(|node| nodes.kill(node));

    // Two nodes are no quorum, so they can only have it from their disks.
    let nodes = start(2);
    assert!(final_height("b") >= before);
    drop(nodes);
    start(4).wait("finality goes on", |known| known.iter().all(|node| node.count("finalized") > 1));
}
