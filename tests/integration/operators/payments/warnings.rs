//! The wallet warns before a mistake: scripts go on, and a user at a terminal is asked.

use super::*;
#[cfg(unix)]
use crate::common::terminal::{PROGRAM, Terminal};

#[test]
fn scripts_are_warned_and_go_on() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = quiet_node(home, &["--name", "alice"]);
    let shop = "ab".repeat(32);
    fund(home);
    let (code, first, warning) = command(home, &["pay", &shop, "0.01", "--fee", "40"]);
    assert!(
        code == Some(0) && warning.starts_with("warning: the fee of 40.00 is above the amount"),
        "{warning}"
    );
    let (code, second, warning) = command(home, &["pay", &shop, "0.01"]);
    assert!(
        code == Some(0)
            && warning.contains(&format!(
                "already has a payment of 0.01 to this receiver, {}",
                short(&first)
            )),
        "{warning}"
    );
    let (code, _, warning) = command(home, &["bump", second.trim(), "--fee", "30"]);
    assert!(code == Some(0) && warning.starts_with("warning: the fee of 30.00"), "{warning}");
    let (code, _, error) = command(home, &["pay", "alice", "1", "--yes"]);
    assert!(code == Some(2) && error.contains("only on a terminal"), "{error}");
}

#[test]
fn node_that_is_far_behind_is_named() {
    let directories = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [ahead, behind] = directories.each_ref().map(|directory| directory.path());
    // Its peers get all headers, and never the first block.
    let _first = quiet_node(ahead, &["--sync-keep-blocks", "100"]);
    let account = fund(ahead);
    (0..10).for_each(|_| mine(ahead, 20));
    assert_eq!(command(ahead, &["balance"]).2, "");
    let _second = quiet_node(behind, &[&status(ahead, "address")]);
    wait_until("the node has the headers", || {
        call(behind, "sync_status", json!({}))["target"] == 201
    });
    for arguments in
        [&["balance", &account][..], &["history", &account], &["faucet", "--to", &account]]
    {
        let (code, _, warning) = command(behind, arguments);
        assert!(
            code == Some(0)
                && warning.contains("at block 0 of 201, so its balances and nonces are old"),
            "{arguments:?}: {warning}"
        );
    }
}

#[cfg(unix)]
#[test]
fn user_at_a_terminal_confirms_a_name_and_a_high_fee() {
    let directories = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let [home, of_bob, of_impostor] = directories.each_ref().map(|directory| directory.path());
    let _node = quiet_node(home, &[]);
    let address = status(home, "address");
    let _bob = quiet_node(of_bob, &[&address, "--name", "bob"]);
    let bob = status(of_bob, "id");
    let _impostor = quiet_node(of_impostor, &[&address, "--name", short(&bob)]);
    wait_for(home, &["status"], "peers      2 of");
    fund(home);
    // Returns the exit code.
    let pay = |arguments: &[&str], shown: &str, answer: &str| {
        let mut command = portable_pty::CommandBuilder::new(PROGRAM);
        command.args([&["pay"], arguments].concat());
        command.env("XDG_DATA_HOME", home);
        let mut terminal = Terminal::start(command);
        terminal.wait(TIMEOUT, shown, |screen| {
            screen.contains(shown) && screen.contains(&bob) && screen.contains("[y/N]")
        });
        terminal.press(answer);
        terminal.end().exit_code()
    };
    assert_eq!(pay(&["Bob", "2", "--yes"], "claims to be Bob", "y\n"), 0);
    let port = format!(":{}", status(of_bob, "address").rsplit(':').next().unwrap());
    assert_eq!(pay(&[&port, "2"], &port, "n\n"), 1);
    assert_eq!(pay(&[short(&bob), "3"], "is new to this chain", "y\n"), 0);
    mine(home, 1);
    assert_eq!(pay(&[&bob, "0.01", "--fee", "90"], "warning: the fee of 90.00", "\n"), 1);
    mine(home, 1);
    assert_eq!(command(home, &["balance", &bob]).1, "5.00\n");
}
