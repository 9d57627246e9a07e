//! A payment and its replacements are one payment: the exit code of `--wait` says what happened to
//! the coins.

use super::*;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;
use std::io::Read;

/// A command that waits for a payment.
struct Waiting {
    process: Background,
    /// The id that it has printed; empty if it ended without one.
    id: String,
}

impl Waiting {
    /// Returns once the node has accepted the payment, or the command has ended.
    fn start(home: &Path, arguments: &[&str]) -> Self {
        let mut command = program(home);
        command
            .args(arguments)
            .arg("--wait")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut process = Background(command.spawn().unwrap());
        let id = BufReader::new(process.0.stdout.take().unwrap())
            .lines()
            .next()
            .map(Result::unwrap)
            .unwrap_or_default();
        Self { process, id }
    }

    fn has_ended(&mut self) -> bool {
        self.process.0.try_wait().unwrap().is_some()
    }

    /// The exit code and the last message.
    fn end(mut self) -> (Option<i32>, String) {
        wait_until("the command ends", || self.has_ended());
        let mut messages = String::new();
        self.process.0.stderr.take().unwrap().read_to_string(&mut messages).unwrap();
        (
            self.process.0.wait().unwrap().code(),
            messages.lines().last().unwrap_or_default().to_owned(),
        )
    }
}

#[test]
fn wait_names_the_version_that_was_mined() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = quiet_node(home, &[]);
    fund(home);
    let pay = Waiting::start(home, &["pay", &"ab".repeat(32), "10"]);
    let first = pay.id.clone();
    let cancel = Waiting::start(home, &["cancel", short(&first)]);
    let (code, bumped, message) = command(home, &["bump", short(&first), "--fee", "0.50"]);
    assert!(
        message
            .contains("was cancelled. A bump withdraws the cancellation, and pays the 10.00 coins"),
        "{message}"
    );
    assert!(
        code == Some(0)
            && message.contains(&format!("replaces the cancellation {}", short(&cancel.id))),
        "{message}"
    );
    let repeated = command(home, &["bump", short(&first), "--fee", "0.50"]);
    assert_eq!(
        repeated,
        (Some(0), bumped.clone(), "the node already has this very payment\n".to_owned())
    );
    mine(home, 1);

    let paid =
        (Some(0), format!("paid 10.00 coins in block 2, as {} with a fee of 0.50", short(&bumped)));
    assert_eq!(pay.end(), paid);
    assert_eq!(
        Waiting::start(home, &["bump", &first]).end(),
        paid,
        "it is too late, and the receiver has the coins"
    );
    let (code, message) = cancel.end();
    assert!(
        code == Some(1)
            && message.contains("was not cancelled")
            && message.contains(short(&bumped)),
        "{message}"
    );
}

#[test]
fn different_payment_with_the_same_nonce_is_named_and_not_replaced_by_accident() {
    let directories = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [home, other] = directories.each_ref().map(|directory| directory.path());
    let _nodes = [home, other].map(|home| quiet_node(home, &[]));
    let faucet = rumormill_node::chain::ChainSpec::lab_faucet().account_id().to_string();
    let lost = wait_for(home, &["faucet", "5", "--to", &"ab".repeat(32)], "\n");
    let first = wait_for(other, &["faucet", "6", "--to", &"cd".repeat(32)], "\n");
    call(home, "net_connect", json!({ "address": status(other, "address") }));
    wait_for(other, &["status"], "peers      1 of");
    let winner = wait_for(other, &["bump", first.trim(), "--fee", "0.10"], "\n");
    wait_for(home, &["history", &faucet, "--all"], &format!("its rival is {}", short(&winner)));

    let (_, _, warning) = command(home, &["balance", &faucet]);
    assert!(warning.contains(&format!("warning: payment {} of 5.00", short(&lost))), "{warning}");
    let (code, _, error) = command(home, &["cancel", short(&lost)]);
    assert!(
        code == Some(1)
            && error.contains(&format!("would be lost: payment {} of 6.00", short(&winner))),
        "{error}"
    );
}

/// Two nodes that can be separated.
struct Pair<'a> {
    homes: [&'a Path; 2],
    /// The id and the address of the second node.
    peer: (String, String),
}

impl Pair<'_> {
    fn separate(&self) {
        // If the ban ended by itself, neither chain could get ahead of the other, and `join` would
        // mine forever.
        call(self.homes[0], "net_ban", json!({ "peer": self.peer.0, "seconds": 3_600 }));
    }

    /// Connects the nodes, and has one of them mine until both have its chain.
    fn join(&self, miner: usize) {
        let tip = |node: usize| call(self.homes[node], "chain_forks", json!({}))[0].clone();
        let work = |node| tip(node)["work"].as_str().unwrap().parse::<u128>().unwrap();
        while work(miner) <= work(1 - miner) {
            mine(self.homes[miner], 1);
        }
        // It fails if there is no ban.
        let unban = json!({ "peer": self.peer.0 });
        let _ = with_client(self.homes[0], async |client| {
            client.call::<Value>("net_unban", unban).await
        });
        call(self.homes[0], "net_connect", json!({ "address": self.peer.1 }));
        wait_until("the nodes agree", || {
            call(self.homes[0], "chain_tip", json!({}))
                == call(self.homes[1], "chain_tip", json!({}))
        });
    }
}

/// Pays, bumps and cancels at random through two nodes that mine apart and then join. Goes on after
/// this number of `payments` until each command has succeeded and failed.
fn replace_at_random(seed: u64, payments: u64) {
    let directories = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let homes = directories.each_ref().map(|directory| directory.path());
    let _nodes = homes.map(|home| quiet_node(home, &[]));
    let pair = Pair { homes, peer: (status(homes[1], "id"), status(homes[1], "address")) };
    let (payer, wallet) = (fund(homes[0]), homes[0].join("rumormill/lab/wallet"));
    pair.join(0);
    let (mut rng, mut outcomes) = (ChaCha8Rng::seed_from_u64(seed), BTreeSet::new());

    for nonce in 0.. {
        if nonce >= payments && outcomes.len() == 6 {
            break;
        }
        assert!(nonce < 60, "seed {seed}: the payments are too tame: {outcomes:?}");
        let receiver = format!("{:064x}", nonce + 1);
        let account = |node: usize, account: &str| {
            call(homes[node], "chain_account", json!({ "account": account }))
        };
        let is_decided = |node| account(node, &payer)["transfers"].as_u64().unwrap() > nonce;
        let run = |node: usize, verb: &'static str, arguments: &[&str]| {
            (
                node,
                verb,
                Waiting::start(
                    homes[node],
                    &[&[verb], arguments, &["--wallet", wallet.to_str().unwrap()]].concat(),
                ),
            )
        };
        let mut waiting = vec![run(rng.random_range(0..2), "pay", &[&receiver, "1"])];
        let mut versions = vec![waiting[0].2.id.clone()];
        let knows = |node: usize, id: &String| {
            !call(homes[node], "chain_payment", json!({ "id": id })).is_null()
        };
        wait_until("both nodes have the payment", || {
            knows(0, &versions[0]) && knows(1, &versions[0])
        });
        pair.separate();

        // The nodes are apart for the first steps. The last ones find the payment decided, often
        // after a reorg.
        for step in 0..8 {
            let node = rng.random_range(0..2);
            if step == 5 {
                mine(homes[node], 1);
                pair.join(node);
            } else if step < 5 && rng.random_ratio(1, 3) {
                mine(homes[node], 1);
            } else {
                // To bump a cancellation is to cancel.
                let pays = |id: &&String| {
                    call(homes[node], "chain_payment", json!({ "id": id }))["transfer"]["amount"]
                        == 100
                };
                let verb = *["bump", "cancel"].choose(&mut rng).unwrap();
                let known: Vec<_> = versions
                    .iter()
                    .filter(|id| if verb == "bump" { pays(id) } else { knows(node, id) })
                    .collect();
                let command = run(node, verb, &[known.choose(&mut rng).unwrap()]);
                versions.extend(Some(command.2.id.clone()).filter(|id| !id.is_empty()));
                waiting.push(command);
            }
            // No chain changes until the commands of a node that has decided have returned.
            let decided = [0, 1].map(is_decided);
            for (node, verb, command) in waiting.extract_if(.., |(node, ..)| decided[*node]) {
                let ((code, message), is_paid) =
                    (command.end(), account(node, &receiver)["balance"] == 100);
                let expected = i32::from(is_paid == (verb == "cancel"));
                assert_eq!(
                    code,
                    Some(expected),
                    "seed {seed}, payment {nonce}, {verb} through node {node}: {message}"
                );
                outcomes.insert((verb, expected));
            }
            for (_, verb, command) in &mut waiting {
                assert!(
                    !command.has_ended(),
                    "seed {seed}, payment {nonce}: {verb} has ended before the chain decided"
                );
            }
        }
        assert!(waiting.is_empty(), "seed {seed}: payment {nonce} was not mined");
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn exit_code_says_whether_the_receiver_was_paid() {
    replace_at_random(2, 6);
}

#[test]
#[ignore = "takes minutes: run it manually"]
fn by_hand_exit_code_says_whether_the_receiver_was_paid_for_many_more_payments() {
    (3..13).for_each(|seed| replace_at_random(seed, 20));
}
