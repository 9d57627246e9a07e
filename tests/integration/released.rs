//! Files of earlier releases work.

use crate::common::background::wait_for;
use crate::common::released::{files_ending_with, released, releases};
use crate::common::{TIMEOUT, TestNodes, rumormill, run};
use flate2::read::GzDecoder;
use rumormill::rpc::PaymentInfo;
use rumormill::rpc::client::Client;
use rumormill_node::chain::{AccountId, ChainSpec};
use rumormill_node::store::{AddressFile, DataDirectory, DiskStore, Store, identity};
use rumormill_scenario::recording::Player;
use rumormill_scenario::state::model::{LogLevel, Snapshot};
use rumormill_scenario::{Plan, Preset};
use serde_json::json;
use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

/// The account of `113ffc67/wallet-encrypted`.
const ACCOUNT: &str = "566f301c8a072c51b49a39e824d90d77240b876a2430eaec0dd5ef8549255333";

pub(crate) fn unpack(from: &Path, to: &Path) {
    std::io::copy(&mut GzDecoder::new(File::open(from).unwrap()), &mut File::create(to).unwrap()).unwrap();
}

/// Copies a file with a key, which only its owner may read.
fn copy_key(from: &Path, to: &Path) {
    fs::copy(from, to).unwrap();
    #[cfg(unix)]
    fs::set_permissions(to, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
}

fn succeed(mut command: Command, arguments: &[&str]) -> String {
    command.args(arguments);
    let (code, output, errors) = run(command);
    assert_eq!(code, Some(0), "{arguments:?}: {output}{errors}");
    output
}

/// What the data directory of a node contains.
struct Node {
    release: &'static str,
    id: &'static str,
    height: u64,
    tip: &'static str,
    /// The entries of its address book.
    peers: &'static [&'static str],
    /// Whether the format of the chain changes with the next block.
    is_upgraded: bool,
}

impl Node {
    /// Checks the files, and then runs the node. Calls `while_running` with its data directory.
    fn check(&self, while_running: impl FnOnce(&Path)) {
        let home = tempfile::tempdir().unwrap();
        let directory = home.path().join("node");
        let file = |name: &str| released(self.release).join("node").join(name);
        drop(DataDirectory::open(&directory).unwrap());
        unpack(&file("chain.redb.gz"), &directory.join("chain.redb"));
        copy_key(&file("identity.key"), &directory.join("identity.key"));

        if file("journal.jsonl").exists() {
            fs::copy(file("journal.jsonl"), directory.join("journal.jsonl")).unwrap();
        }

        let keys = identity::load(&directory.join("identity.key")).unwrap().unwrap();
        assert_eq!(keys.node_id().to_string(), self.id);
        if !self.peers.is_empty() {
            fs::copy(file("addresses.json"), directory.join("addresses.json")).unwrap();
            let (addresses, warning) = AddressFile::in_directory(&directory).load();
            let addresses: Vec<_> = addresses.unwrap().addresses.iter().map(|entry| entry.address.to_string()).collect();
            assert_eq!(addresses, self.peers);
            assert_eq!(warning, None);
            // Nodes dial the addresses that they know, and another program may use this port today.
            fs::remove_file(directory.join("addresses.json")).unwrap();
        }

        let old_blocks = self.check_store(&directory);
        let mut nodes = TestNodes::new();
        let arguments = ["0", "--data-dir", directory.to_str().unwrap(), "--rpc-port", "0", "--tries", "50000"];
        nodes.start(&arguments);
        assert_eq!((nodes.known[0].id.as_str(), nodes.known[0].started_at), (self.id, self.height));
        nodes.wait("two new blocks", |known| known[0].height() >= self.height + 2);
        let is_upgraded = nodes.known[0].warnings.iter().any(|text| text.contains("which the earlier version cannot read"));
        assert_eq!(is_upgraded, self.is_upgraded, "{:?}", nodes.known[0].warnings);
        while_running(&directory);
        // After a signal, the node stores all its blocks before it ends.
        #[cfg(unix)]
        {
            nodes.signal(0, rustix::process::Signal::TERM);
            assert_eq!(nodes.end(0, TIMEOUT).0.code(), Some(0));
        }
        drop(nodes);

        let mut store = DiskStore::open(&directory, &ChainSpec::lab()).unwrap();
        let checked = store.check(|_, _| {}).unwrap();
        assert!(checked.height > self.height && checked.missing == 0, "{checked:?}");
        assert_eq!(store.upgrade_notice(), None, "the user knows it already");
        for id in old_blocks {
            assert!(store.block(&id).unwrap().is_some(), "block {id} was lost");
        }
    }

    /// Checks the tip and reads each block. Returns the ids of all blocks.
    fn check_store(&self, directory: &Path) -> Vec<rumormill_node::chain::BlockId> {
        let mut store = DiskStore::open(directory, &ChainSpec::lab()).unwrap();
        let stored = store.load().unwrap().unwrap();
        assert_eq!(stored.tip.to_string(), self.tip);
        let ids: Vec<_> = stored.headers.iter().map(|header| header.id()).collect();
        let checked = store.check(|_, _| {}).unwrap();
        assert_eq!((checked.height, checked.blocks, checked.missing), (self.height, ids.len() as u64, 0));
        ids
    }
}

#[test]
fn store_of_format_2_continues_and_its_coins_can_be_spent() {
    let node = Node {
        release: "113ffc67",
        id: "7e550ca1320ffb98d31ec8973bba690644938510dd24af36599dff4e6ca7af38",
        height: 22,
        tip: "0004a2305914196b5624945518da204349405025a76ea549339c85eff6d90427",
        peers: &["127.0.0.1:28111"],
        is_upgraded: false,
    };
    node.check(|directory| {
        let wallet = directory.join("wallet");
        copy_key(&released("113ffc67/wallet-encrypted"), &wallet);
        let remote = ["--wallet", wallet.to_str().unwrap(), "--node", directory.to_str().unwrap()];
        let call = |arguments: &[&str]| {
            let mut command = rumormill();
            command.env("RUMORMILL_PASSPHRASE", "correct-horse");
            succeed(command, &[arguments, &remote].concat())
        };
        assert_eq!(call(&["balance"]), "12.50\n");
        call(&["pay", &"ab".repeat(32), "2", "--fee", "0.5"]);
        let deadline = Instant::now() + TIMEOUT;
        while call(&["balance"]) != "10.00\n" {
            assert!(Instant::now() < deadline, "the transfer is in no block");
        }
    });
}

#[test]
fn store_of_format_1_is_migrated_and_continues() {
    let node = Node {
        release: "18bfe24",
        id: "5c7d696a7d0656182322366d1b7b637df0d21bf4eee79e8600ff5239a1f5cd37",
        height: 16,
        tip: "000156cdf4c13d622889b14c91621a62df7e9d9380ce258a0b78dbdd7de18f88",
        peers: &["127.0.0.1:28121"],
        is_upgraded: true,
    };
    node.check(|_| {});
}

#[test]
fn store_with_a_payment_continues() {
    let node = Node {
        release: "4b1b7f4a",
        id: "7af33dd483442b46d3da62edbc47e77125cba0423a35b9f3ba043f73be6dc55d",
        height: 10,
        tip: "0005710b55a40eb0265f9f81ebc25cfa5d8cc57914a44ba1309d2b8b145a1f25",
        peers: &["127.0.0.1:28112"],
        is_upgraded: false,
    };
    node.check(|_| {});
}

#[test]
fn waiting_payments_of_a_store_reach_a_block() {
    let node = Node {
        release: "2ce8f7ea",
        id: "e9d815cf7637655492ca9717b7711600d7209db7ec30e401b3868eb50a65cedd",
        height: 6,
        tip: "00016de6e1a6d4ccb62fce0341408aebd937a6354023edb1cbb98319c28d9df2",
        peers: &[],
        is_upgraded: false,
    };
    node.check(|directory| {
        // The wallet has 100.00 at the stored tip, and four payments from and to it wait.
        let wallet = directory.join("wallet");
        copy_key(&released("2ce8f7ea/wallet-plain"), &wallet);
        let balance = ["balance", "--wallet", wallet.to_str().unwrap(), "--node", directory.to_str().unwrap()];
        wait_for(directory, &balance, "86.98");

        let runtime = tokio::runtime::Runtime::new().unwrap();
        let client = runtime.block_on(Client::connect(directory.to_str(), None)).unwrap();
        let replaced = json!(["0945347439986c250fa14a260c23fbfef45531d379d8006da913171146c8efe3"]);
        let payment: PaymentInfo = runtime.block_on(client.call("chain_payment", replaced)).unwrap();
        let bump = "807b754756bb40cef082e881ee93b309652c690909adf0f8b54e8f1906e89373";
        assert_eq!((&*payment.state, payment.rival.as_deref()), ("replaced", Some(bump)));
    });
}

#[test]
fn validator_keeps_its_final_block_and_journal_and_pays_a_new_node() {
    let node = Node {
        release: "0836bf16",
        id: "f4e47c46bf980c82a90edbceb2ed1dbbc496273040620b0e0c1a4c3a3de0d7d8",
        height: 15,
        tip: "0002e12bf20b8c33cabf7164cee5e40d01d37906f01c0a56234f131ec8ae838c",
        peers: &["127.0.0.1:27102", "127.0.0.1:27103", "127.0.0.1:27104"],
        is_upgraded: false,
    };
    node.check(|directory| {
        let old = directory.to_str().unwrap();
        let status: serde_json::Value = wait_for(directory, &["status", old, "--json"], "final_height").parse().unwrap();
        assert_eq!(status["final_height"], 14);
        let journal = fs::read_to_string(directory.join("journal.jsonl")).unwrap();
        assert!(journal.starts_with(&fs::read_to_string(released("0836bf16/node/journal.jsonl")).unwrap()), "{journal}");

        let new = directory.with_file_name("new");
        let new = new.to_str().unwrap();
        let mut nodes = TestNodes::new();
        nodes.start(&["0", status["address"].as_str().unwrap(), "--data-dir", new, "--rpc-port", "0", "--no-mine"]);
        let wallet = directory.join("wallet");
        copy_key(&released("0836bf16/wallet-plain"), &wallet);
        let wallet = wallet.to_str().unwrap();
        // The two pending payments have reached a block, and the new node has it.
        wait_for(directory, &["balance", "--wallet", wallet, "--node", new], "85.97");

        let receiver = &nodes.known[0].id;
        succeed(rumormill(), &["pay", receiver, "12.50", "--wallet", wallet, "--node", old]);
        wait_for(directory, &["balance", receiver, "--node", new], "12.50");
    });
}

#[test]
fn votes_of_a_validator_are_read() {
    let directory = tempfile::tempdir().unwrap();
    unpack(&released("0836bf16/node/chain.redb.gz"), &directory.path().join("chain.redb"));
    let stored = DiskStore::open(directory.path(), &ChainSpec::lab()).unwrap().load().unwrap().unwrap();
    let vote: serde_json::Value = serde_json::from_slice(&stored.protocols[&("chain".into(), "last_vote".into())]).unwrap();
    assert_eq!((stored.protocols.len(), vote), (4, json!({ "epoch": 31_234_180, "height": 15 })));
}

#[test]
fn wallets_have_the_same_accounts() {
    let directory = tempfile::tempdir().unwrap();
    for (name, account) in
        [("113ffc67/wallet-plain", "75f421c6"), ("113ffc67/wallet-encrypted", ACCOUNT), ("2ce8f7ea/wallet-plain", "c68a7d6c")]
    {
        let wallet = directory.path().join(account);
        copy_key(&released(name), &wallet);
        let output = succeed(rumormill(), &["wallet", "--wallet", wallet.to_str().unwrap()]);
        assert!(output.trim().parse::<AccountId>().is_ok() && output.starts_with(account), "{name}: {output}");
    }
}

/// The releases that ran the preset `hello`, and the height that it reached.
const HELLO_RUNS: [(&str, u64); 2] = [("113ffc67", 25), ("4b1b7f4a", 5)];

#[test]
fn recordings_can_be_replayed() {
    for (release, height) in HELLO_RUNS {
        let compressed = released(release).join("hello.jsonl.gz");
        let output = succeed(rumormill(), &["replay", compressed.to_str().unwrap(), "--headless", "--speed", "100x"]);
        assert!(output.contains(&format!("n0 mined block {height}")), "{output}");

        assert_eq!(end_of(&compressed).nodes.iter().map(|node| node.height).collect::<Vec<_>>(), [height; 3]);
    }
}

/// The last state of a compressed recording, which must be complete.
fn end_of(compressed: &Path) -> Snapshot {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    unpack(compressed, &path);
    let mut player = Player::open(&path, LogLevel::Info).unwrap();
    player.seek(Duration::MAX).unwrap();
    let end = Snapshot::clone(&player.snapshot());
    assert!(end.recording.as_ref().is_some_and(|recording| !recording.truncated && recording.unknown_events == 0));
    end
}

#[test]
fn recordings_keep_their_payments_and_values() {
    let attack = released("2ce8f7ea/double-spend.jsonl.gz");
    let output = succeed(rumormill(), &["replay", attack.to_str().unwrap(), "--headless", "--speed", "100x"]);
    assert!(output.lines().any(|line| line.contains("90.00") && line.contains("reversed")), "{output}");
    let honest = end_of(&attack).nodes.into_iter().filter(|node| node.adversary.is_none());
    assert_eq!(honest.map(|node| node.height).collect::<Vec<_>>(), [10; 7]);

    let nodes = end_of(&released("2ce8f7ea/values.jsonl.gz")).nodes;
    assert_eq!(nodes.iter().map(|node| json!(node.values["alive"])).collect::<Vec<_>>(), [8.0; 8]);
}

#[test]
fn recordings_keep_their_stage_finality_and_failures() {
    assert!(end_of(&released("0836bf16/double-spend.jsonl.gz")).stage.is_some());
    let validators = end_of(&released("0836bf16/validators.jsonl.gz")).nodes;
    assert_eq!(validators.iter().map(|node| (node.height, node.final_height)).collect::<Vec<_>>(), [(7, Some(6)); 4]);
    let raft = end_of(&released("0836bf16/raft.jsonl.gz"));
    assert!(raft.sequence.is_some() && raft.failures[0].text.contains("term 2"));
}

#[test]
fn every_recording_plays_to_its_end() {
    for path in files_ending_with(".jsonl.gz") {
        assert!(!end_of(&path).nodes.is_empty(), "{}", path.display());
    }
}

/// The reorg and the ban happened before `watch` began, so only the node's history has them.
#[test]
fn history_of_a_watched_node_is_read() {
    let end = end_of(&released("0836bf16/watch.jsonl.gz"));
    assert!(!end.nodes[0].lacks_history);
    assert_eq!(end.nodes[0].reorgs.1, 2);
    assert!(end.events.iter().any(|event| event.text.starts_with("dave was banned")), "{:?}", end.events);

    // What that release shows for the same recording.
    let node = &end.nodes[0];
    assert_eq!([end.relays.len(), end.payments.len(), node.peers[0].reputation_history.len(), node.bans.len()], [53, 20, 10, 1]);
    assert_eq!([node.blocks_mined, end.totals.bytes_in, end.totals.duplicates], [12, 14_397, 12]);
    assert_eq!([node.started_at, node.peers[0].connected_at].map(|at| (end.clock.elapsed - at).as_secs()), [22, 21]);
    assert_eq!(node.address_book.as_ref().unwrap().entries.len(), 3);
}

#[test]
fn replay_skips_and_counts_the_events_of_newer_versions() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    unpack(&released("113ffc67/hello.jsonl.gz"), &path);
    let text = fs::read_to_string(&path).unwrap().replacen('\n', "\n{\"t\":0,\"n\":0,\"e\":{\"event\":\"teleported\"}}\n", 1);
    fs::write(&path, text + "{\"c\":{\"control\":\"encore\"},\"t\":1}\n").unwrap();

    let mut player = Player::open(&path, LogLevel::Info).unwrap();
    player.seek(Duration::MAX).unwrap();
    let end = player.snapshot();
    let recording = end.recording.as_ref().unwrap();
    assert_eq!((recording.unknown_events, recording.truncated, end.nodes[0].height), (2, false, 25));

    let mut command = rumormill();
    command.args(["replay", "--headless"]).arg(path);
    let (_, output, errors) = run(command);
    assert!(output.contains("n0 mined block 25") && errors.contains("skipped 2 events"), "{errors}");
}

#[test]
fn reports_can_be_compared() {
    for (release, height) in HELLO_RUNS {
        let report = released(release).join("hello-report.json");
        let output = succeed(rumormill(), &["compare", report.to_str().unwrap(), report.to_str().unwrap()]);
        let blocks = output.lines().find(|line| line.starts_with("blocks")).unwrap();
        assert_eq!(blocks.split_whitespace().filter(|word| word.parse() == Ok(height)).count(), 2, "{output}");
    }
}

/// Reads each `presets/*.toml` of each release, so that a new file needs no new test.
#[test]
fn presets_are_valid() {
    let mut read = 0;
    for release in releases() {
        let presets = fs::read_dir(released(release).join("presets")).unwrap();
        for path in presets.map(|file| file.unwrap().path()).filter(|path| path.extension().is_some_and(|it| it == "toml")) {
            let preset = Preset::find(path.to_str().unwrap()).unwrap_or_else(|error| panic!("{error}"));
            // Releases did not warn of values that only some links of a network have.
            let warnings: Vec<_> = preset.warnings.iter().filter(|warning| !warning.contains("links has no")).collect();
            assert!(warnings.is_empty(), "{}: {warnings:?}", path.display());
            assert!(Plan::new(&preset).default_duration() > Duration::ZERO, "{}", path.display());
            read += 1;
        }
    }
    assert!(read >= 100, "only {read} presets were found");
}

#[test]
fn node_files_and_arguments_of_earlier_releases_are_accepted() {
    for commit in releases() {
        let mut command = rumormill();
        command.args(["node", "--print-config", "--config"]).arg(released(commit).join("node.toml"));
        let (code, _, errors) = run(command);
        assert_eq!((code, &*errors), (Some(0), ""), "{commit}");
        for line in fs::read_to_string(released(commit).join("commands.txt")).unwrap().lines() {
            let mut command = rumormill();
            // Its arguments are parsed, but it does not run.
            command.args(line.split(' ')).arg("--help");
            let (code, _, errors) = run(command);
            assert_eq!(code, Some(0), "{line}: {errors}");
        }
    }
}

#[test]
fn limits_of_the_bandwidth_can_be_above_that_of_links() {
    let arguments =
        ["node", "--ephemeral", "--print-config", "--relay-bandwidth", "100 GB/s", "--relay-peer-bandwidth", "20 GB/s"];
    let output = succeed(rumormill(), &arguments);
    assert!(output.contains("relay_bandwidth = \"100 GB/s\""), "{output}");
}
