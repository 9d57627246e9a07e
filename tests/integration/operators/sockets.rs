//! Nodes and clusters as processes on real sockets.

#![cfg(unix)]

use crate::common::{Known, TIMEOUT, TestNodes, background, rumormill, run};
use rustix::process::Signal;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::Stdio;

/// Hashes per second in these tests: ten times the default, for more blocks.
const FAST: &str = "20000";

fn agree(known: &[Known], min_height: u64) -> bool {
    known[0].height() >= min_height && known.iter().all(|node| node.tip == known[0].tip)
}

fn all_connected(known: &[Known]) -> bool {
    let knows = |node: &Known| {
        known
            .iter()
            .filter(|other| other.id != node.id)
            .all(|other| node.peers.contains_key(&other.id))
    };
    known.iter().all(knows)
}

#[test]
fn three_processes_connect_and_agree() {
    let mut nodes_under_test = TestNodes::new();
    nodes_under_test.start(&["0", "--ephemeral", "--tries", FAST]);
    let first = nodes_under_test.known[0].address.clone();
    assert!(first.starts_with("127.0.0.1:"), "not on loopback: {first}");
    nodes_under_test.start(&["0", &first, "--ephemeral", "--tries", FAST]);
    nodes_under_test.start(&["0", &first, "--ephemeral", "--no-mine"]);
    // The second and the third node were given only the first.
    nodes_under_test.wait("all three are connected", all_connected);
    nodes_under_test.wait("one tip for all", |known| agree(known, 3));
    assert_eq!(nodes_under_test.known[2].count("block-mined"), 0, "mined with --no-mine");
    assert!(nodes_under_test.known[2].count("block-received") > 0);
}

#[test]
fn killed_node_resumes_from_its_stored_chain() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path().to_str().unwrap();
    let mut nodes_under_test = TestNodes::new();
    nodes_under_test.start(&["0", "--data-dir", directory, "--tries", FAST]);
    let first = nodes_under_test.known[0].address.clone();
    nodes_under_test.start(&["0", &first, "--ephemeral", "--tries", FAST]);
    nodes_under_test.wait("some blocks on both", |known| agree(known, 4));
    nodes_under_test.kill(0);
    let (id, reached) = (nodes_under_test.known[0].id.clone(), nodes_under_test.known[0].height());
    let before = nodes_under_test.known[1].height();
    nodes_under_test.wait("the other continues alone", |known| known[1].height() >= before + 2);

    // On the same port, so that the other node reconnects. Without mining, so that all new blocks
    // come from there.
    let port = first.rsplit_once(':').unwrap().1;
    let again = nodes_under_test.start(&[port, "--data-dir", directory, "--no-mine"]);
    let restarted = &nodes_under_test.known[again];
    assert_eq!(restarted.id, id, "the identity changed");
    assert!(restarted.started_at >= 1, "it lost its chain of {reached} blocks");
    nodes_under_test.wait("it catches up", |known| {
        known[again].height() > before && known[again].tip == known[1].tip
    });
}

/// Whether this process was started with SIGHUP ignored, which a child inherits.
fn ignores_hang_up() -> bool {
    std::process::Command::new("sh").args(["-c", "kill -HUP $$"]).status().unwrap().success()
}

#[test]
fn signal_stops_a_node_after_storing_everything() {
    // Under `nohup` a node ignores SIGHUP, and it inherits that from this process.
    let signals = [Signal::TERM, Signal::INT, Signal::HUP]
        .into_iter()
        .filter(|signal| *signal != Signal::HUP || !ignores_hang_up());
    for signal in signals {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path().to_str().unwrap();
        let mut nodes_under_test = TestNodes::new();
        nodes_under_test.start(&["0", "--data-dir", directory, "--tries", FAST]);
        nodes_under_test.wait("a block", |known| known[0].height() >= 2);
        // `timeout` sends it to the process, and then to its group.
        nodes_under_test.signal(0, signal);
        nodes_under_test.signal(0, signal);
        let (status, errors) = nodes_under_test.end(0, TIMEOUT);
        assert_eq!(status.code(), Some(0), "{signal:?}: {errors}");
        assert_eq!(nodes_under_test.known[0].count("stopped"), 1, "{signal:?}");
        let reached = nodes_under_test.known[0].height();
        let again = nodes_under_test.start(&["0", "--data-dir", directory, "--no-mine"]);
        assert_eq!(
            nodes_under_test.known[again].started_at, reached,
            "{signal:?}: not everything was stored"
        );
    }
}

#[test]
fn unreachable_peer_is_retried() {
    // A port that is probably still free.
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let mut nodes_under_test = TestNodes::new();
    nodes_under_test.start(&["0", &format!("127.0.0.1:{port}"), "--ephemeral", "--no-mine"]);
    nodes_under_test.wait("two failed attempts", |known| known[0].count("dial-failed") >= 2);
    nodes_under_test.start(&[&port.to_string(), "--ephemeral", "--no-mine"]);
    nodes_under_test.wait("they connect", all_connected);
}

#[test]
fn unresolved_peer_does_not_stop_the_node() {
    let mut nodes_under_test = TestNodes::new();
    // Reserved, so it never resolves (RFC 6761).
    nodes_under_test.start(&["0", "nobody.invalid:8080", "--ephemeral", "--tries", FAST]);
    nodes_under_test.wait("it says so, and mines alone", |known| {
        known[0].count("warning") >= 1 && known[0].height() >= 1
    });
    nodes_under_test.signal(0, Signal::TERM);
    let (status, errors) = nodes_under_test.end(0, TIMEOUT);
    assert_eq!(status.code(), Some(0), "{errors}");
}

#[test]
fn nodes_on_any_free_port_have_separate_data_directories() {
    let home = tempfile::tempdir().unwrap();
    let mut nodes_under_test = TestNodes::new();
    for (place, name) in ["0", "0-2", "0-3"].into_iter().enumerate() {
        let mut command = rumormill();
        command.env("XDG_DATA_HOME", home.path());
        nodes_under_test.start_by(command, &["0", "--no-mine"]);
        let directory = home.path().join("rumormill/lab").join(name);
        assert_eq!(
            std::fs::read_to_string(directory.join("lock")).unwrap().trim(),
            nodes_under_test.pid(place).to_string()
        );
    }
}

/// As in a container whose user has no home directory.
#[test]
fn runs_without_stored_data_need_no_directory() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let without_home = || {
        let mut command = rumormill();
        command
            .env("HOME", file.path())
            .env("XDG_DATA_HOME", file.path())
            .env("XDG_CONFIG_HOME", file.path());
        command
    };
    let mut nodes_under_test = TestNodes::new();
    nodes_under_test.start_by(without_home(), &["0", "--ephemeral", "--tries", FAST]);
    nodes_under_test.wait("a block", |known| known[0].height() >= 1);
    let mut command = without_home();
    command.args(["cluster", "hello", "--rpc", "--headless", "--duration", "1s"]);
    let (_, output, errors) = run(command);
    assert!(
        output.contains("3 nodes ran for ") && errors.contains("JSON-RPC on http://"),
        "{output}{errors}"
    );
}

#[test]
fn copied_data_directory_is_reported_as_a_duplicate_key() {
    let directory = tempfile::tempdir().unwrap();
    let [one, copy] = ["one", "copy"].map(|name| directory.path().join(name));
    let mut nodes_under_test = TestNodes::new();
    nodes_under_test.start(&["0", "--data-dir", one.to_str().unwrap(), "--no-mine"]);
    std::fs::create_dir(&copy).unwrap();
    std::fs::copy(one.join("identity.key"), copy.join("identity.key")).unwrap();
    let address = nodes_under_test.known[0].address.clone();
    nodes_under_test.start(&["0", &address, "--data-dir", copy.to_str().unwrap(), "--no-mine"]);
    assert_eq!(nodes_under_test.known[0].id, nodes_under_test.known[1].id);
    let reported = |known: &Known| {
        known
            .warnings
            .iter()
            .any(|text| text.contains("duplicate node key") && text.contains("identity.key"))
    };
    nodes_under_test.wait("both report it", |known| known.iter().all(reported));
    assert!(nodes_under_test.known.iter().all(|known| known.peers.is_empty()));
}

#[test]
fn kept_run_explains_how_to_stop_it() {
    let directory = tempfile::tempdir().unwrap();
    let preset = directory.path().join("fails.toml");
    let hello = rumormill().args(["preset", "show", "hello"]).output().unwrap().stdout;
    let fails = "\n[[expect]]\nwhat = \"height\"\nat_least = 3000\nby = \"1s\"\n";
    std::fs::write(&preset, [&hello, fails.as_bytes()].concat()).unwrap();
    for engine in ["sockets", "simulation"] {
        let mut child = rumormill()
            .args([
                "cluster",
                preset.to_str().unwrap(),
                "--headless",
                "--keep",
                "--duration",
                "1s",
                "--engine",
                engine,
            ])
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let (sender, lines) = std::sync::mpsc::channel();
        let errors = BufReader::new(child.stderr.take().unwrap());
        let reader = std::thread::spawn(move || {
            errors.lines().map_while(Result::ok).for_each(|line| drop(sender.send(line)))
        });
        let [reason, help] = [(); 2].map(|()| {
            lines.recv_timeout(TIMEOUT).unwrap_or_else(|_| {
                child.kill().unwrap();
                panic!("no message");
            })
        });
        assert!(reason.starts_with("the run failed: missed: the height"), "{reason}");
        let expected = format!(
            "--keep leaves the nodes running. Press Ctrl-C, or send SIGTERM to process {}",
            child.id()
        );
        assert!(help.starts_with(&expected), "{help}");
        rustix::process::kill_process(rustix::process::Pid::from_child(&child), Signal::TERM)
            .unwrap();
        let output = child.wait_with_output().unwrap();
        reader.join().unwrap();
        assert_eq!(output.status.code(), Some(1));
        assert!(String::from_utf8_lossy(&output.stdout).contains("MISSED: the height"));
    }
}

#[test]
fn headless_cluster_prints_a_verdict() {
    let output = rumormill()
        .args(["cluster", "hello", "--headless", "--duration", "6s"])
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert_eq!(
        output.status.code(),
        Some(0),
        "{text}\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
    assert!(text.lines().last().unwrap().starts_with("all 3 nodes agree on block "), "{text}");
    assert!(!text.contains('\u{1b}'), "escape sequence without a terminal");
}

#[test]
fn json_output_ends_with_the_verdict() {
    let output = rumormill()
        .args(["cluster", "hello", "--json", "--duration", "3s", "--seed", "7"])
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let lines: Vec<serde_json::Value> =
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let verdict = lines.last().unwrap();
    assert_eq!(
        (verdict["event"].as_str(), verdict["agreed"].as_bool(), verdict["nodes"].as_u64()),
        (Some("verdict"), Some(true), Some(3))
    );
    assert_eq!(lines.iter().filter(|line| line["event"] == "stopped").count(), 3, "{text}");
    assert_eq!(output.status.code(), Some(0));
}

#[test]
fn closed_pipe_ends_the_run_without_an_error() {
    let output = with_closed_pipe(&[]);
    assert_eq!(output.status.code(), Some(0));
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
}

#[test]
fn closed_pipe_interrupts_a_test() {
    assert_eq!(with_closed_pipe(&["--duration", "1h"]).status.code(), Some(130));
}

/// Runs a cluster whose output is closed after its first line.
fn with_closed_pipe(arguments: &[&str]) -> std::process::Output {
    let mut child = rumormill()
        .args(["cluster", "hello", "--headless"])
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut first = String::new();
    BufReader::new(child.stdout.take().unwrap()).read_line(&mut first).unwrap();
    assert!(!first.is_empty());
    let (sender, ended) = std::sync::mpsc::channel();
    let waiter = std::thread::spawn(move || sender.send(child.wait_with_output()));
    let output =
        ended.recv_timeout(TIMEOUT).expect("still running although the pipe is closed").unwrap();
    waiter.join().unwrap().unwrap();
    output
}

#[test]
fn speed_of_a_miner_with_a_plot_is_the_size_of_the_plot() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path().to_str().unwrap();
    let mut plot = rumormill();
    plot.args(["plot", "--size", "1MiB", "--data-dir", directory]);
    let (code, _, errors) = run(plot);
    assert_eq!(code, Some(0), "{errors}");
    let node = ["node", "0", "--chain", "space", "--data-dir", directory, "--headless"];
    let mut node = rumormill().args(node).stdout(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    BufReader::new(node.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
    node.kill().unwrap();
    node.wait().unwrap();
    assert!(line.contains("mining at 65536 hashes per second"), "{line}");
}

#[test]
fn node_joins_a_cluster_by_the_number_of_its_process() {
    let home = tempfile::tempdir().unwrap();
    let cluster = background::start(
        home.path(),
        &["cluster", "hello", "--headless", "--rpc", "--duration", "5m"],
    );
    background::wait_for(home.path(), &["status"], "127.0.0.1");
    let mut nodes = TestNodes::new();
    let node = nodes.start_by(
        background::program(home.path()),
        &["0", "--no-mine", "--cluster", &cluster.0.id().to_string()],
    );
    nodes.wait("the chain of the cluster", |known| known[node].height() >= 1);

    let mut command = background::program(home.path());
    command.args(["node", "0", "--cluster", &std::process::id().to_string()]);
    let (code, _, errors) = run(command);
    assert!(code == Some(2) && errors.contains("runs no cluster on sockets"), "{errors}");
}
