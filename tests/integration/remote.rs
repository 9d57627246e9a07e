//! Commands for running nodes: status, payments, the RPC server of a cluster, and recordings of single nodes.

use crate::common::{TIMEOUT, rumormill, run};
use rumormill::rpc::client::Client;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// A process that ends with the test.
struct Background(Child);

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The program with its own directory for data.
fn program(home: &Path) -> Command {
    let mut command = rumormill();
    command.env("XDG_DATA_HOME", home).env("APPDATA", home);
    command
}

fn start(home: &Path, arguments: &[&str]) -> Background {
    let mut command = program(home);
    Background(command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
}

/// Repeats a command until its output contains `text`. Returns the output.
fn wait_for(home: &Path, arguments: &[&str], text: &str) -> String {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let mut command = program(home);
        command.args(arguments);
        let (_, output, errors) = run(command);
        if output.contains(text) {
            return output;
        }
        assert!(Instant::now() < deadline, "{arguments:?}: {output}{errors}");
        std::thread::sleep(Duration::from_millis(100));
    }
}

#[test]
fn coins_are_paid_from_a_wallet() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let mut command = program(home);
    command.arg("status");
    let (code, _, errors) = run(command);
    assert!(code == Some(1) && errors.contains("no running node was found"), "{errors}");

    let _node = start(home, &["node", "0", "--headless", "--name", "alice", "--tries", "50000"]);
    let status = wait_for(home, &["status"], "healthy");
    assert!(status.starts_with("alice") && status.contains("mining     50000"), "{status}");
    let account = wait_for(home, &["wallet", "--plain"], "\n");
    wait_for(home, &["faucet", "50", "--wait"], "\n");
    assert_eq!(wait_for(home, &["balance"], "50."), "50.00\n");
    let receiver = "ab".repeat(32);
    wait_for(home, &["pay", &receiver, "12.5", "--wait"], "\n");
    assert_eq!(wait_for(home, &["balance", &receiver], "12"), "12.50\n");
    let history = wait_for(home, &["history"], "received");
    assert!(history.contains("sent") && history.contains("-12.50") && history.contains(&receiver), "{history}");
    let mut command = program(home);
    command.args(["pay", account.trim(), "1000"]);
    let (code, _, errors) = run(command);
    assert!(code == Some(1) && errors.contains("37.49 coins"), "{errors}");
}

#[test]
fn payments_at_the_same_time_replace_none_of_each_other() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = start(home, &["node", "0", "--headless", "--ephemeral", "--no-mine"]);
    wait_for(home, &["status"], "healthy");
    let receiver = "ab".repeat(32);
    wait_for(home, &["wallet", "--plain"], "\n");
    wait_for(home, &["faucet"], "\n");
    mine(home, 1);
    // With the same nonce, equal transfers would be one, and a higher fee would replace a lower one.
    let fees: Vec<_> = (1..=8).map(|fee| format!("0.{fee}")).collect();
    let payments = fees.iter().map(|fee| vec!["pay", &receiver, "1", "--fee", fee]);
    let gifts = std::iter::repeat_n(vec!["faucet", "1", "--to", &receiver], 8);
    let mut commands: Vec<_> = payments.chain(gifts).map(|arguments| start(home, &arguments)).collect();
    assert!(commands.iter_mut().all(|command| command.0.wait().unwrap().success()));
    mine(home, 1);
    assert_eq!(wait_for(home, &["balance", &receiver], "\n"), "16.00\n");
}

#[test]
fn payment_waits_for_its_confirmations() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = start(home, &["node", "0", "--headless", "--ephemeral", "--no-mine"]);
    wait_for(home, &["status"], "healthy");
    let mut command = program(home);
    command.args(["faucet", "--to", &"ab".repeat(32), "--wait=3"]).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut faucet = Background(command.spawn().unwrap());
    let mut lines = BufReader::new(faucet.0.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!(lines.next().unwrap(), "waiting for a block with the transfer");
    for expected in ["1 of 3 confirmations", "2 of 3 confirmations", "paid 100.00 coins in block 1"] {
        mine(home, 1);
        assert_eq!(lines.next().unwrap(), expected);
    }
    assert!(faucet.0.wait().unwrap().success());
}

#[test]
fn history_of_a_pruned_node_says_where_it_begins() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = start(home, &["node", "0", "--headless", "--ephemeral", "--no-mine", "--sync-keep-blocks", "100"]);
    wait_for(home, &["status"], "healthy");
    let receiver = "ab".repeat(32);
    let history = || {
        let mut command = program(home);
        command.args(["history", &receiver]);
        run(command)
    };
    wait_for(home, &["faucet", "--to", &receiver], "\n");
    mine(home, 1);
    let (code, entries, warnings) = history();
    assert!(code == Some(0) && entries.contains("+100.00") && warnings.is_empty(), "{entries}{warnings}");
    (0..4).for_each(|_| mine(home, 100));
    let (code, _, warnings) = history();
    assert!(code == Some(0) && warnings.contains("this history begins at block "), "{warnings}");
}

#[test]
fn networks_stay_apart() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _first = start(home, &["node", "0", "--headless", "--no-mine", "--network", "monday"]);
    let status = wait_for(home, &["status"], "address");
    let address = status.lines().find_map(|line| line.strip_prefix("address")).unwrap().trim();
    let is_accepted = |network: &[&str]| {
        let mut command = program(home);
        command.args(["node", "0", address, "--json", "--no-mine", "--no-rpc"]).args(network).stdout(Stdio::piped());
        let mut node = Background(command.spawn().unwrap());
        let lines = BufReader::new(node.0.stdout.take().unwrap()).lines();
        let mut events = lines.map(|line| serde_json::from_str::<serde_json::Value>(&line.unwrap()).unwrap());
        let is_refusal = |event: &serde_json::Value| event["reason"].as_str().is_some_and(|reason| reason.contains("refused"));
        events.find(|event| event["event"] == "new-peer" || is_refusal(event)).unwrap()["event"] == "new-peer"
    };
    assert!(is_accepted(&["--network", "monday"]));
    assert!(!is_accepted(&["--network", "tuesday"]));
    assert!(!is_accepted(&[]));
    for folder in ["network-monday", "network-tuesday", "lab"] {
        assert!(home.join("rumormill").join(folder).is_dir(), "{folder}");
    }
}

/// Calls a function with a client of the only node or cluster that runs.
fn with_client<T>(home: &Path, work: impl AsyncFnOnce(Client) -> T) -> T {
    let directory = std::fs::read_dir(home.join("rumormill/runs")).unwrap().next().unwrap().unwrap().path();
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    runtime.block_on(async { work(Client::connect(directory.to_str(), None).await.unwrap()).await })
}

fn mine(home: &Path, blocks: u32) {
    let parameters = serde_json::json!({ "blocks": blocks });
    with_client(home, async |client| client.call::<Vec<String>>("mining_mine", parameters).await.unwrap());
}

/// A free port, and a program that uses the default port of the RPC server of a node there.
fn port_without_rpc() -> (u16, TcpListener) {
    loop {
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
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
    let status = wait_for(second, &["status", &name], &format!("because another program uses port {wanted}"));
    let rpc = status.lines().find_map(|line| line.strip_prefix("rpc        http://127.0.0.1:")).unwrap().to_owned();
    assert!(status.contains("healthy") && status.contains(&format!("address    127.0.0.1:{port}\n")), "{status}");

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

#[test]
fn chains_of_a_cluster_are_saved_and_restored() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _cluster = start(home, &["cluster", "hello", "--headless", "--rpc", "--duration", "10m"]);
    wait_for(home, &["status"], "healthy");
    with_client(home, async |client| {
        let empty = || serde_json::json!({});
        let height = async || client.call::<serde_json::Value>("chain_tip", empty()).await.unwrap()["height"].as_u64().unwrap();
        let saved = height().await;
        assert_eq!(client.call::<String>("lab_snapshot", empty()).await.unwrap(), "saved snapshot 1");
        client.call::<Vec<String>>("mining_mine", serde_json::json!({ "blocks": 20 })).await.unwrap();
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
    let mut node = start(home.path(), &["node", "0", "--headless", "--ephemeral", "--record", path.to_str().unwrap()]);
    let deadline = Instant::now() + TIMEOUT;
    while !std::fs::read_to_string(&path).is_ok_and(|text| text.contains("\"block-mined\"")) {
        assert!(Instant::now() < deadline, "no block was recorded");
        std::thread::sleep(Duration::from_millis(100));
    }
    let _ = node.0.kill();
    let text = std::fs::read(&path).unwrap();
    let compressed = home.path().join("run.jsonl.gz");
    let mut encoder = flate2::write::GzEncoder::new(std::fs::File::create(&compressed).unwrap(), flate2::Compression::fast());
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
    let output = assert_cmd::Command::from_std(command).write_stdin(input).timeout(TIMEOUT).output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}
