//! Commands for running nodes: status, the RPC server of a cluster, and recordings of single nodes.

use crate::common::background::{
    Background, mine, output_of, program, result_when, start, start_in, wait_for, with_client,
};
use crate::common::{Known, TIMEOUT, TestNodes, rumormill, run};
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

#[test]
fn networks_stay_apart() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _first = start(home, &["node", "0", "--headless", "--no-mine", "--network", "monday"]);
    let status = wait_for(home, &["status"], "address");
    let address = status.lines().find_map(|line| line.strip_prefix("address")).unwrap().trim();
    let is_accepted = |network: &[&str]| {
        let mut command = program(home);
        command
            .args(["node", "0", address, "--json", "--no-mine", "--no-rpc"])
            .args(network)
            .stdout(Stdio::piped());
        let mut node = Background(command.spawn().unwrap());
        let lines = BufReader::new(node.0.stdout.take().unwrap()).lines();
        let mut events =
            lines.map(|line| serde_json::from_str::<serde_json::Value>(&line.unwrap()).unwrap());
        let is_refusal = |event: &serde_json::Value| {
            event["reason"].as_str().is_some_and(|reason| reason.contains("refused"))
        };
        events.find(|event| event["event"] == "new-peer" || is_refusal(event)).unwrap()["event"]
            == "new-peer"
    };
    assert!(is_accepted(&["--network", "monday"]));
    assert!(!is_accepted(&["--network", "tuesday"]));
    assert!(!is_accepted(&[]));
    for folder in ["network-monday", "network-tuesday", "lab"] {
        assert!(home.join("rumormill").join(folder).is_dir(), "{folder}");
    }
}

/// A free port, and a program that uses the default port of the RPC server of a node there.
fn port_without_rpc() -> (u16, TcpListener) {
    loop {
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        // macOS hands out ports up to the last one, which leaves no room for the server's.
        if port > 63_000 {
            continue;
        }
        if let Ok(other) = TcpListener::bind(("127.0.0.1", port + rumormill::rpc::PORT_OFFSET)) {
            return (port, other);
        }
    }
}

/// Users of one machine cannot read each other's files.
#[test]
fn node_of_another_user_is_found_and_prevents_no_start() {
    let homes = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [first, second] = homes.each_ref().map(|home| home.path());
    let (port, other) = port_without_rpc();
    let (name, wanted) = (port.to_string(), other.local_addr().unwrap().port().to_string());
    let options = ["--headless", "--ephemeral"];
    let arguments = [&["node", &name, "--rpc-port", &wanted], &options[..]].concat();
    let _node = start(first, &arguments);
    let status = wait_for(
        second,
        &["status", &name],
        &format!("because another program uses port {wanted}"),
    );
    let rpc = status
        .lines()
        .find_map(|line| line.strip_prefix("rpc        http://127.0.0.1:"))
        .unwrap()
        .to_owned();
    assert!(
        status.contains("healthy") && status.contains(&format!("address    127.0.0.1:{port}\n")),
        "{status}"
    );

    let _blocked = start(second, &[&["node", &rpc], &options[..]].concat());
    let status = wait_for(second, &["status", &rpc], "peers cannot reach this node on port");
    assert!(!status.contains(&format!("http://127.0.0.1:{rpc}\n")), "{status}");
    // The first node has kept its port.
    let (code, output, _) = run({
        let mut command = program(second);
        command.args(["status", &name]);
        command
    });
    assert!(code == Some(0) && output.contains(&format!("http://127.0.0.1:{rpc}\n")), "{output}");
}

/// The port for peers accepts WebSockets, as an RPC server does. A node that starts has that port
/// before its server.
#[test]
fn port_for_peers_is_not_taken_for_the_rpc_server() {
    let home = tempfile::tempdir().unwrap();
    let (port, _other) = port_without_rpc();
    let mut command = program(home.path());
    command
        .args(["node", &port.to_string(), "--headless", "--ephemeral", "--no-mine", "--no-rpc"])
        .stdout(Stdio::piped());
    let mut node = Background(command.spawn().unwrap());
    let mut lines = BufReader::new(node.0.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("listening on")));

    let mut command = program(home.path());
    command.args(["status", &port.to_string()]);
    let (code, _, error) = run(command);
    assert!(
        code == Some(1) && error.contains("no RPC server was found") && error.contains("--no-rpc"),
        "{error}"
    );
}

#[test]
fn wrong_token_is_named_although_the_port_for_peers_needs_none() {
    let homes = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [owner, other_user] = homes.each_ref().map(|home| home.path());
    let port = port_without_rpc().0.to_string();
    let _node = start(owner, &["node", &port, "--headless", "--ephemeral", "--no-mine"]);
    wait_for(other_user, &["status", &port], "healthy");

    let mut command = program(other_user);
    command.args(["status", &port]).env("RUMORMILL_RPC_TOKEN", "wrong".repeat(8));
    let (code, _, error) = run(command);
    assert!(code == Some(1) && error.contains("needs another token"), "{error}");
}

#[test]
fn chains_of_a_cluster_are_saved_and_restored() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _cluster = start(home, &["cluster", "hello", "--headless", "--rpc", "--duration", "10m"]);
    wait_for(home, &["status"], "healthy");
    with_client(home, async |client| {
        let empty = || serde_json::json!({});
        let height = async || {
            client.call::<serde_json::Value>("chain_tip", empty()).await.unwrap()["height"]
                .as_u64()
                .unwrap()
        };
        let saved = height().await;
        assert_eq!(
            client.call::<String>("lab_snapshot", empty()).await.unwrap(),
            "saved snapshot 1"
        );
        client
            .call::<Vec<String>>("mining_mine", serde_json::json!({ "blocks": 20 }))
            .await
            .unwrap();
        assert!(height().await >= saved + 20);
        let reverted: String = client.call("lab_revert", empty()).await.unwrap();
        assert!(reverted.contains("snapshot 1"), "{reverted}");
        assert!(height().await < saved + 20);
    });
}

#[test]
fn recording_of_a_node_is_read_compressed_and_from_standard_input() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("run.jsonl");
    let mut node = start(
        home.path(),
        &["node", "0", "--headless", "--ephemeral", "--record", path.to_str().unwrap()],
    );
    let deadline = Instant::now() + TIMEOUT;
    while !std::fs::read_to_string(&path).is_ok_and(|text| text.contains("\"block-mined\"")) {
        assert!(Instant::now() < deadline, "no block was recorded");
        std::thread::sleep(Duration::from_millis(100));
    }
    let _ = node.0.kill();
    let text = std::fs::read(&path).unwrap();
    let compressed = home.path().join("run.jsonl.gz");
    let mut encoder = flate2::write::GzEncoder::new(
        std::fs::File::create(&compressed).unwrap(),
        flate2::Compression::fast(),
    );
    std::io::Write::write_all(&mut encoder, &text).unwrap();
    encoder.finish().unwrap();
    let plain = replay(&path, Vec::new());
    assert!(plain.contains("block-mined"), "{plain}");
    assert_eq!(replay(&compressed, Vec::new()), plain);
    assert_eq!(replay(Path::new("-"), text), plain);
}

fn replay(path: &Path, input: Vec<u8>) -> String {
    let mut command = rumormill();
    command.arg("replay").arg(path).arg("--json");
    let output = assert_cmd::Command::from_std(command)
        .write_stdin(input)
        .timeout(TIMEOUT)
        .output()
        .unwrap();
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn node_that_cannot_write_the_files_of_its_server_writes_them_later() {
    let home = tempfile::tempdir().unwrap();
    let directory = home.path().join("node");
    // Like a full disk, this lets no new address be written.
    let obstacle = directory.join("rpc-address.new");
    std::fs::create_dir_all(&obstacle).unwrap();
    let (mut nodes, path) = (TestNodes::new(), directory.to_str().unwrap());
    nodes
        .start_by(program(home.path()), &["0", "--rpc-port", "0", "--no-mine", "--data-dir", path]);
    let has_warned =
        |known: &Known, start| known.warnings.iter().any(|text| text.starts_with(start));
    nodes.wait("the failure", |known| has_warned(&known[0], "cannot write the address"));
    std::fs::remove_dir(obstacle).unwrap();
    nodes.wait("its end", |known| has_warned(&known[0], "resolved: cannot write the address"));
    mine(home.path(), 1);
}

#[test]
fn cluster_that_cannot_write_the_files_of_its_server_writes_them_later() {
    for server in [&[][..], &["--rpc"]] {
        let home = tempfile::tempdir().unwrap();
        let home = home.path();
        let arguments = ["cluster", "hello", "--data-dir", "lab"];
        let first_run = start_in(home, &arguments.join(" "));
        output_of(home, "status lab --wait");
        drop(first_run);
        let address = home.join("lab/rpc-address");
        std::fs::remove_file(&address).unwrap();

        // Like a full disk, this lets no new address be written.
        let obstacle = home.join("lab/rpc-address.new");
        std::fs::create_dir(&obstacle).unwrap();
        let mut command = program(home);
        command.current_dir(home).args(arguments).arg("--headless").args(server);
        let mut cluster = Background(
            command
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap(),
        );
        let mut errors =
            BufReader::new(cluster.0.stderr.take().unwrap()).lines().map(Result::unwrap);
        let warning = errors.find(|line| line.contains("RPC server")).unwrap();
        assert!(warning.starts_with("warning: cannot write the address"), "{warning}");

        std::fs::remove_dir(obstacle).unwrap();
        result_when(home, "node_list --node lab", |_| address.exists());
    }
}
