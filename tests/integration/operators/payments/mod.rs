//! The wallet's commands with real nodes and a simulated cluster.

mod versions;
mod warnings;

use crate::common::background::{Background, mine, program, start, wait_for, with_client};
use crate::common::{TIMEOUT, run};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

/// Runs a command. Returns its exit code, its output and its messages.
fn command(home: &Path, arguments: &[&str]) -> (Option<i32>, String, String) {
    let mut command = program(home);
    command.args(arguments);
    run(command)
}

/// The value of a line of `status`.
fn status(home: &Path, label: &str) -> String {
    let status = wait_for(home, &["status"], "address");
    status.lines().find_map(|line| line.strip_prefix(label)).unwrap().trim().to_owned()
}

fn call(home: &Path, method: &str, parameters: Value) -> Value {
    with_client(home, async |client| client.call(method, parameters).await.unwrap())
}

/// Starts a node that mines only on request.
fn quiet_node(home: &Path, options: &[&str]) -> Background {
    let node =
        start(home, &[&["node", "0", "--headless", "--ephemeral", "--no-mine"], options].concat());
    wait_for(home, &["status"], "address");
    node
}

/// Creates a wallet with 100 coins. Returns its account.
fn fund(home: &Path) -> String {
    let account = wait_for(home, &["wallet", "--plain"], "\n");
    wait_for(home, &["faucet"], "\n");
    mine(home, 1);
    account.trim().to_owned()
}

fn wait_until(what: &str, mut is_done: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !is_done() {
        assert!(Instant::now() < deadline, "not in time: {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// An id as the dashboard shows it.
fn short(id: &str) -> &str {
    &id[..8]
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
    assert!(
        history.contains("sent") && history.contains("-12.50") && history.contains(&receiver),
        "{history}"
    );
    let mut command = program(home);
    command.args(["pay", account.trim(), "1000"]);
    let (code, _, errors) = run(command);
    assert!(code == Some(1) && errors.contains("37.49 coins"), "{errors}");
}

#[test]
fn payments_at_the_same_time_replace_none_of_each_other() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = quiet_node(home, &[]);
    let receiver = "ab".repeat(32);
    fund(home);
    // With the same nonce, equal transfers would be one, and a higher fee would replace a lower
    // one.
    let fees: Vec<_> = (1..=8).map(|fee| format!("0.{fee}")).collect();
    let payments = fees.iter().map(|fee| vec!["pay", &receiver, "1", "--fee", fee]);
    let gifts = std::iter::repeat_n(vec!["faucet", "1", "--to", &receiver], 8);
    let mut commands: Vec<_> =
        payments.chain(gifts).map(|arguments| start(home, &arguments)).collect();
    assert!(commands.iter_mut().all(|command| command.0.wait().unwrap().success()));
    mine(home, 1);
    assert_eq!(wait_for(home, &["balance", &receiver], "\n"), "16.00\n");
}

#[test]
fn payment_waits_for_its_confirmations() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = quiet_node(home, &[]);
    let mut command = program(home);
    command
        .args(["faucet", "--to", &"ab".repeat(32), "--wait=3"])
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let mut faucet = Background(command.spawn().unwrap());
    let mut lines = BufReader::new(faucet.0.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!(lines.next().unwrap(), "waiting for a block with the payment");
    for expected in ["1 of 3 confirmations", "2 of 3 confirmations", "paid 100.00 coins in block 1"]
    {
        mine(home, 1);
        assert_eq!(lines.next().unwrap(), expected);
    }
    assert!(faucet.0.wait().unwrap().success());
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn history_of_a_pruned_node_says_where_it_begins() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = start(
        home,
        &["node", "0", "--headless", "--ephemeral", "--no-mine", "--sync-keep-blocks", "100"],
    );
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
    assert!(
        code == Some(0) && entries.contains("+100.00") && warnings.is_empty(),
        "{entries}{warnings}"
    );
    // A few at a time, because each request has a time limit.
    (0..20).for_each(|_| mine(home, 20));
    let (code, _, warnings) = history();
    assert!(code == Some(0) && warnings.contains("this history begins at block "), "{warnings}");
}

#[test]
fn payment_and_its_wait_survive_a_killed_node() {
    let home = tempfile::tempdir().unwrap();
    let (home, port) = (
        home.path(),
        TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port().to_string(),
    );
    let directory = home.join("node");
    let arguments =
        ["node", &port, "--headless", "--no-mine", "--data-dir", directory.to_str().unwrap()];
    let node = start(home, &arguments);
    wait_for(home, &["status"], "healthy");
    let mut command = program(home);
    command
        .args(["faucet", "--to", &"ab".repeat(32), "--wait"])
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let mut faucet = Background(command.spawn().unwrap());
    let mut lines = BufReader::new(faucet.0.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert_eq!(lines.next().unwrap(), "waiting for a block with the payment");
    drop(node);
    assert_eq!(lines.next().unwrap(), "the node has stopped; waiting for it to start again");
    let _node = start(home, &arguments);
    wait_for(home, &["status"], "healthy");
    mine(home, 1);
    assert_eq!(lines.next().unwrap(), "paid 100.00 coins in block 1");
    assert!(faucet.0.wait().unwrap().success());
}

#[test]
fn waiting_payments_are_shown_bumped_and_cancelled() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = quiet_node(home, &[]);
    let shop = status(home, "id");
    fund(home);
    let (_, first, receiver) = command(home, &["pay", short(&shop), "10", "--fee", "0.50"]);
    assert_eq!(receiver, format!("the receiver is {shop}\n"));
    let (_, second, _) = command(home, &["pay", &shop, "20"]);
    let (_, balance, pending) = command(home, &["balance"]);
    assert_eq!(
        (&*balance, &*pending),
        ("100.00\n", "pending: +0.00 and -30.51, which are in no block yet\n")
    );

    let (code, _, error) = command(home, &["bump", short(&first), "--fee", "0.51"]);
    assert!(code == Some(1) && error.contains("a fee of at least 0.55 coins"), "{error}");
    let (_, bumped, _) = command(home, &["bump", short(&first)]);
    assert_eq!(command(home, &["cancel", second.trim()]).0, Some(0));
    mine(home, 1);
    assert_eq!(command(home, &["balance"]), (Some(0), "89.43\n".to_owned(), String::new()));
    let (_, history, _) = command(home, &["history", "--all"]);
    assert!(
        history.contains(&format!("payment {}, its rival is {}", short(&first), short(&bumped))),
        "{history}"
    );
    assert!(history.contains(", a cancellation") && !history.contains("-0.00"), "{history}");
    let (code, _, error) = command(home, &["cancel", bumped.trim()]);
    assert!(
        code == Some(1) && error.contains("it is too late") && error.contains("is in block 2"),
        "{error}"
    );
    let (code, _, error) = command(home, &["pay", "12345678", "1"]);
    assert!(
        code == Some(2) && error.contains("the node knows no account that begins with 12345678"),
        "{error}"
    );

    let pay = json!({ "to": "ab".repeat(32), "amount": 5 });
    let own =
        with_client(home, async |client| client.call::<String>("node_pay", pay).await.unwrap());
    assert_eq!(command(home, &["cancel", &own]).0, Some(0));
    mine(home, 1);
    assert_eq!(command(home, &["balance", &"ab".repeat(32)]).1, "0.00\n");
}

#[test]
fn victim_of_a_double_spend_is_told_of_the_payment_and_its_rival() {
    let homes = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [victim, thief] = homes.each_ref().map(|home| home.path());
    let mut command_line = program(victim);
    command_line
        .args(["node", "0", "--headless", "--ephemeral", "--no-mine"])
        .stdout(Stdio::piped());
    let mut node = Background(command_line.spawn().unwrap());
    let _other = start(thief, &["node", "0", "--headless", "--ephemeral", "--no-mine"]);
    let (account, address) = (status(victim, "id"), status(thief, "address"));
    let payment = wait_for(victim, &["faucet", "90", "--to", &account], "\n");
    let rival = wait_for(thief, &["faucet", "90", "--to", &"ab".repeat(32)], "\n");
    mine(victim, 1);
    mine(thief, 3);
    with_client(victim, async |client| {
        client.call::<Value>("net_connect", json!({ "address": address })).await.unwrap()
    });

    let names_both = |text: &str| {
        text.contains(&format!("payment {} of 90.00", short(&payment)))
            && text.contains(&format!("{} pays abababab", short(&rival)))
    };
    let mut log = BufReader::new(node.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(log.any(|line| line.contains("received 90.00 from")));
    assert!(names_both(&log.find(|line| line.contains("was reversed")).unwrap()));
    assert!(names_both(&wait_for(victim, &["status"], "was reversed")));
    assert_eq!(command(victim, &["status"]).0, Some(1));
    for name in ["history", "balance"] {
        let (_, _, warning) = command(victim, &[name, &account]);
        assert!(names_both(&warning), "{name}: {warning}");
    }
}

#[test]
fn simulated_cluster_takes_payments() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _cluster = start(
        home,
        &[
            "cluster",
            "hello",
            "--engine",
            "simulation",
            "--speed",
            "20x",
            "--headless",
            "--rpc",
            "--duration",
            "9h",
        ],
    );
    let shop = "ab".repeat(32);
    wait_for(home, &["status"], "healthy");
    let id = wait_for(home, &["faucet", "5", "--to", &shop, "--wait=2"], "\n");
    assert_eq!(command(home, &["balance", &shop]).1, "5.00\n");
    assert!(command(home, &["history", &shop]).1.contains("+5.00"));
    with_client(home, async |client| {
        let payment: Value =
            client.call("chain_payment", json!({ "id": id.trim(), "node": "n1" })).await.unwrap();
        let block: Value =
            client.call("chain_block", json!({ "block": payment["height"] })).await.unwrap();
        assert!(
            block["transactions"].as_array().unwrap().contains(&payment["transfer"]),
            "{payment} {block}"
        );
        let refused = client.call::<Value>("mining_mine", json!({})).await.unwrap_err();
        assert!(refused.to_string().contains("--engine sockets"), "{refused}");
    });
}

#[test]
fn accounts_can_be_named_by_their_node() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = quiet_node(home, &["--name", "alice"]);
    assert_eq!(command(home, &["faucet", "5", "--to", "alice"]).0, Some(0));
    mine(home, 1);
    for name in ["alice", &status(home, "address")] {
        assert_eq!(command(home, &["balance", name]).1, "55.01\n");
    }
    assert!(command(home, &["history", "alice"]).1.contains("+5.00"));
}

#[test]
fn mistakes_with_the_wallet_get_a_remedy() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = quiet_node(home, &[]);
    let account = "ab".repeat(32);
    let notes = home.join("notes.txt");
    std::fs::write(&notes, "milk\n").unwrap();
    for (arguments, words) in [
        (&["pay", "12.50", &account][..], "the recipient comes first"),
        (&["faucet", &account], "with --to"),
        (&["faucet", "99999999999", "--to", &account], "ask for less"),
        (&["balance", &format!("0x{account}")], "without 0x"),
        (&["balance", "--wallet", home.to_str().unwrap()], "takes a file"),
    ] {
        let (_, _, errors) = command(home, arguments);
        assert!(errors.contains(words), "{arguments:?}: {errors}");
    }
    assert!(!command(home, &["balance", "--wallet", notes.to_str().unwrap()]).2.contains("chmod"));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn old_payment_is_found_behind_empty_blocks() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = quiet_node(home, &[]);
    fund(home);
    let id = wait_for(home, &["pay", &"ab".repeat(32), "1"], "\n");
    let id = id.trim();
    for _ in 0..11 {
        mine(home, 100);
    }

    for typed in [id, &id[..8]] {
        let payment = call(home, "chain_payment", json!({ "id": typed }));
        assert_eq!(payment["confirmations"], 1_100, "{payment}");
        let transaction = call(home, "chain_transaction", json!({ "id": typed }));
        assert_eq!(transaction["height"], 2, "{transaction}");

        for replacement in ["bump", "cancel"] {
            let (code, _, errors) = command(home, &[replacement, typed]);
            assert_eq!(code, Some(1), "{errors}");
            assert!(errors.contains("it is too late"), "{errors}");
        }
    }
    let (code, _, errors) = command(home, &["bump", id, "--wait"]);
    assert_eq!(code, Some(0), "{errors}");
}
