//! Files of earlier releases work.

use crate::cluster::copies::assert_apart;
use crate::common::background::{output_of, result_when, run_in, start_in, wait_for};
use crate::common::lab::{edit_description, up};
use crate::common::released::{files_ending_with, released, releases};
use crate::common::{TIMEOUT, TestNodes, rumormill, run};
use flate2::read::GzDecoder;
use rumormill::rpc::client::Client;
use rumormill_node::chain::{AccountId, ChainSpec};
use rumormill_node::store::{AddressFile, DataDirectory, DiskStore, Store, identity};
use rumormill_node::wire::decode;
use rumormill_node::wire::limits::{FRAME_HEADER, LENGTH_BYTES};
use rumormill_scenario::Preset;
use rumormill_scenario::preset::Plan;
use rumormill_scenario::recording::Player;
use rumormill_scenario::state::model::{Glossary, LogLevel, RelayKind, Snapshot};
use serde_json::{Value, json};
use std::assert_matches;
use std::fs::{self, File};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

/// The account of `113ffc67/wallet-encrypted`.
const ACCOUNT: &str = "566f301c8a072c51b49a39e824d90d77240b876a2430eaec0dd5ef8549255333";

pub(crate) fn unpack(from: &Path, to: &Path) {
    std::io::copy(&mut GzDecoder::new(File::open(from).unwrap()), &mut File::create(to).unwrap())
        .unwrap();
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

/// The entries of an address book. No running node gets the file: it would dial them, and another
/// program may use those ports today.
fn read_addresses(file: &Path) -> Vec<String> {
    let directory = tempfile::tempdir().unwrap();
    fs::copy(file, directory.path().join("addresses.json")).unwrap();

    let (saved, warning) = AddressFile::in_directory(directory.path()).load();
    assert_eq!(warning, None);
    saved.unwrap().addresses.iter().map(|entry| entry.address.to_string()).collect()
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
            assert_eq!(read_addresses(&file("addresses.json")), self.peers);
        }

        let old_blocks = self.check_store(&directory);
        let mut nodes = TestNodes::new();
        let arguments =
            ["0", "--data-dir", directory.to_str().unwrap(), "--rpc-port", "0", "--tries", "50000"];
        nodes.start(&arguments);
        assert_eq!((nodes.known[0].id.as_str(), nodes.known[0].started_at), (self.id, self.height));
        nodes.wait("two new blocks", |known| known[0].height() >= self.height + 2);
        let is_upgraded = nodes.known[0]
            .warnings
            .iter()
            .any(|text| text.contains("which the earlier version cannot read"));
        assert_eq!(is_upgraded, self.is_upgraded, "{:?}", nodes.known[0].warnings);
        while_running(&directory);
        // After a signal, the node stores all its blocks before it ends.
        #[cfg(unix)]
        {
            nodes.signal(0, rustix::process::Signal::TERM);
            assert_eq!(nodes.end(0, TIMEOUT).0.code(), Some(0));
        }
        drop(nodes);

        if let Ok(earlier) = fs::read_to_string(file("journal.jsonl")) {
            // The node rewrites the whole file, so a line that it can't read would be missing.
            let journal = fs::read_to_string(directory.join("journal.jsonl")).unwrap();
            assert!(journal.starts_with(&earlier), "{journal}");
            #[cfg(unix)]
            assert!(journal.len() > earlier.len(), "this run is not in the journal");
        }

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
        assert_eq!(
            (checked.height, checked.blocks, checked.missing),
            (self.height, ids.len() as u64, 0)
        );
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
        let balance = [
            "balance",
            "--wallet",
            wallet.to_str().unwrap(),
            "--node",
            directory.to_str().unwrap(),
        ];
        wait_for(directory, &balance, "86.98");

        let runtime = tokio::runtime::Runtime::new().unwrap();
        let client = runtime.block_on(Client::connect(directory.to_str(), None)).unwrap();
        let replaced = json!(["0945347439986c250fa14a260c23fbfef45531d379d8006da913171146c8efe3"]);
        let payment: serde_json::Value =
            runtime.block_on(client.call("chain_payment", replaced)).unwrap();
        let bump = "807b754756bb40cef082e881ee93b309652c690909adf0f8b54e8f1906e89373";
        assert_eq!(payment["state"], "replaced");
        assert_eq!(payment["rival"], bump);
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
        let status: Value =
            wait_for(directory, &["status", old, "--json"], "final_height").parse().unwrap();
        assert_eq!(status["final_height"], 14);

        let new = directory.with_file_name("new");
        let new = new.to_str().unwrap();
        let mut nodes = TestNodes::new();
        nodes.start(&[
            "0",
            status["address"].as_str().unwrap(),
            "--data-dir",
            new,
            "--rpc-port",
            "0",
            "--no-mine",
        ]);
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
fn node_keeps_a_crash_and_a_failure_in_its_journal_and_mines_its_pending_payment() {
    let node = Node {
        release: "f7991058",
        id: "514492dad239a70dc2d661f65f8998acba73138da81a0938a4e00f7a03e18a37",
        height: 2,
        tip: "00055180c23219bc175d43cd11a601b82e04ec299e576452b1df903b7f10e2ae",
        peers: &["127.0.0.1:26321"],
        is_upgraded: false,
    };
    node.check(|directory| {
        // The wallet has 87.49 at the stored tip.
        let wallet = directory.join("wallet");
        copy_key(&released("f7991058/wallet-plain"), &wallet);
        let balance = [
            "balance",
            "--wallet",
            wallet.to_str().unwrap(),
            "--node",
            directory.to_str().unwrap(),
        ];
        wait_for(directory, &balance, "86.48");
    });
}

/// The first of some consecutive free ports. They are above those of other tests, and below those
/// that the system hands out.
fn free_ports(count: u16) -> u16 {
    let start = 30_000 + (std::process::id() % 100) as u16 * 10;
    let is_free = |first: &u16| {
        (*first..first + count).all(|port| TcpListener::bind(("127.0.0.1", port)).is_ok())
    };
    (start..31_700).step_by(10).find(is_free).unwrap()
}

/// Copies a directory of a release. Its address books are only read, and the result is the number
/// of their entries.
fn restore(from: &Path, to: &Path) -> usize {
    fs::create_dir(to).unwrap();
    let mut addresses = 0;
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let source = entry.path();
        let target = to.join(entry.file_name());
        match entry.file_name().to_str().unwrap() {
            "addresses.json" => addresses += read_addresses(&source).len(),
            "chain.redb.gz" => unpack(&source, &target.with_extension("")),
            "identity.key" => copy_key(&source, &target),
            _ if source.is_dir() => addresses += restore(&source, &target),
            _ => _ = fs::copy(source, target).unwrap(),
        }
    }
    addresses
}

#[test]
fn cluster_resumes_with_its_nodes_links_chain_and_payments() {
    const N0: &str = "514960e3f74df6dbe81f23cb62739e42343de31d90d295269ea95483c7a48db9";
    const N1: &str = "e05c58c71bbdc13ac5c03ee6e9d0a1012fef287ddb0c48e777c416299c5c40e7";
    const N3: &str = "fbd5d788123f26b3f56fd0d8267200d57e653528f65cbdbd0ed4459d2872d356";
    const TIP: &str = "0007e6a5dbce9b8042c2bb1cf5b7bab0ad42bc2bb48bdc070f5956febf7697b1";

    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    assert_eq!(restore(&released("f7991058/cluster"), &home.join("lab")), 7);
    copy_key(&released("f7991058/wallet-plain"), &home.join("wallet"));
    let _cluster = start_in(home, &format!("cluster --data-dir lab --port {}", free_ports(4)));
    output_of(home, "status lab --wait");

    // The preset is a line of n0, n1 and n2. Later, n2 was removed, and n3 was added with links to
    // both others.
    for (name, id) in [("n0", N0), ("n1", N1), ("n3", N3)] {
        let status = result_when(home, &format!("node_status --node lab/{name}"), |status| {
            status["peers"] == 2
        });
        assert_eq!(status["id"], id, "{name}");
        assert_eq!(status["tip"], TIP, "{name}");
    }
    let nodes = result_when(home, "node_list --node lab", Value::is_array);
    let names: Vec<_> =
        nodes.as_array().unwrap().iter().map(|node| node["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["n0", "n1", "n3"]);

    assert_eq!(output_of(home, &format!("balance {N0} --node lab/n3")), "1150.02\n");
    assert_eq!(output_of(home, "balance --wallet wallet --node lab/n3"), "87.49\n");
    for (id, state) in [
        ("8b23df129362eb0016932ea3fdb5763a0b795c4a07d4a477bf9aca46691adbaa", "confirmed"),
        ("f63ab4cf68310104fae83702bd178539b5610d9ed951597baf30ad8c4d4cf421", "confirmed"),
        ("bc23c8f84f74b16042ae27aa7d6bc79701b958df7ec64ad97a345c0a172f58ac", "replaced"),
        ("23e1365373974dbfd3aeb4df788ae3bf3e35ba09cc9baab22b7b26d0fcf34350", "pending"),
    ] {
        let payment =
            result_when(home, &format!("chain_payment id={id} --node lab/n0"), Value::is_object);
        assert_eq!(payment["state"], state, "{payment}");
        assert_eq!(payment["kept"], true, "{payment}");
    }

    output_of(home, "rpc mining_mine blocks=1 --node lab/n0");
    result_when(home, "node_status --node lab/n3", |status| status["height"] == 4);
    assert_eq!(output_of(home, "balance --wallet wallet --node lab/n3"), "85.99\n");
}

/// Has a restored cluster choose free ports.
fn forget_ports(directory: &Path) {
    edit_description(directory, |file| {
        file["first_port"] = Value::Null;
        for node in file["network"]["nodes"].as_array_mut().unwrap() {
            node["port"] = Value::Null;
        }
    });
}

#[test]
fn cluster_its_copy_and_its_guest_resume_with_their_own_chains() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    copy_key(&released("5eca01ca/wallet-plain"), &home.join("wallet"));

    let mut clusters = Vec::new();
    for (name, height, tip, balance) in [
        (
            "cluster",
            7,
            "0002db0fa3c0985707e9a7e15d6b9600920b0750913f8fecaad776cbfe721647",
            "87.49\n",
        ),
        ("copy", 8, "0006315dad6df610c3d3953ce4977c642d433c07f2a280c1abd0074db62e4846", "56.47\n"),
    ] {
        assert_eq!(restore(&released("5eca01ca").join(name), &home.join(name)), 6);
        forget_ports(&home.join(name));
        let checked = output_of(home, &format!("store check {name}"));
        assert_eq!(checked.matches(&format!("up to height {height}")).count(), 3, "{checked}");

        clusters.push(up(home, name, ""));
        for (node, id) in [("n0", "514960e3"), ("n1", "e05c58c7"), ("n2", "23a9d68a")] {
            let status =
                result_when(home, &format!("node_status --node {name}/{node}"), |status| {
                    status["peers"] == 2
                });
            assert!(status["id"].as_str().unwrap().starts_with(id), "{status}");
            assert_eq!(status["tip"], tip, "{name}/{node}");
        }
        assert_eq!(output_of(home, &format!("balance --wallet wallet --node {name}")), balance);
    }

    assert_eq!(restore(&released("5eca01ca/guest"), &home.join("guest")), 1);
    assert!(output_of(home, "store check guest").contains("up to height 7"));
    let _guest = start_in(home, "node 0 --cluster cluster --data-dir guest --no-mine");
    output_of(home, "rpc mining_mine --node cluster/n0");
    let status = result_when(home, "node_status --node guest", |status| status["height"] == 8);
    assert!(status["id"].as_str().unwrap().starts_with("4a377655"), "{status}");
    // The new block contains the pending payment.
    assert_eq!(output_of(home, "balance --wallet wallet --node guest"), "86.48\n");

    assert_apart(home, "guest", "copy/n1");
    stop_and_check_journal(home, "5eca01ca", "guest");
}

/// Stops a node of a release. It rewrites its whole journal, so a line that it can't read would be
/// missing.
fn stop_and_check_journal(home: &Path, release: &str, name: &str) {
    output_of(home, &format!("stop {name}"));
    let earlier = fs::read_to_string(released(release).join(name).join("journal.jsonl")).unwrap();
    let journal = fs::read_to_string(home.join(name).join("journal.jsonl")).unwrap();
    assert!(journal.starts_with(&earlier), "{journal}");
    assert!(journal.len() > earlier.len(), "this run is not in the journal");
}

#[test]
fn pruned_store_continues_and_mines_its_pending_payment() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    assert_eq!(restore(&released("5eca01ca/node"), &home.join("node")), 1);
    copy_key(&released("5eca01ca/wallet-plain"), &home.join("wallet"));

    let mut store = DiskStore::open(&home.join("node"), &ChainSpec::lab()).unwrap();
    assert_eq!(store.check(|_, _| {}).unwrap().height, 400);
    let headers = store.load().unwrap().unwrap().headers;
    assert_eq!(headers.len(), 400);
    for header in headers.iter() {
        assert_eq!(
            store.block(&header.id()).unwrap().is_some(),
            header.height >= 129,
            "block {}",
            header.height
        );
    }
    drop(store);

    let _node = start_in(home, "node 0 --data-dir node --no-mine --sync-keep-blocks 100");
    let status = result_when(home, "node_status --node node", |status| status["height"] == 400);
    assert!(status["id"].as_str().unwrap().starts_with("bcac6d5d"), "{status}");
    assert_eq!(status["tip"], "0000618272aad156d2810d67859daf70ae19bb3b1dd449e35f5c568f96029c9f");
    assert_eq!(output_of(home, "balance --wallet wallet --node node"), "100.00\n");

    output_of(home, "rpc mining_mine --node node");
    assert_eq!(output_of(home, "balance --wallet wallet --node node"), "98.99\n");
    stop_and_check_journal(home, "5eca01ca", "node");
}

#[test]
fn stores_after_a_deep_reorg_and_a_snapshot_join_mine_their_pending_payments() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    copy_key(&released("ada31713/wallet-plain"), &home.join("wallet"));

    for (name, id, addresses, blocks) in
        [("node", "2e5150b7", 2, 374), ("joined", "40f2ef02", 1, 234)]
    {
        assert_eq!(restore(&released("ada31713").join(name), &home.join(name)), addresses);
        let checked =
            DiskStore::open(&home.join(name), &ChainSpec::lab()).unwrap().check(|_, _| {}).unwrap();
        assert_eq!(checked.blocks, blocks, "{name}");
        assert_eq!(checked.missing, 256, "{name}");

        let _node = start_in(home, &format!("node 0 --data-dir {name} --no-mine"));
        let status = result_when(home, &format!("node_status --node {name}"), |status| {
            status["height"] == 490
        });
        assert!(status["id"].as_str().unwrap().starts_with(id), "{status}");
        assert_eq!(
            status["tip"],
            "0022a85a1d823f323dafd8a7dfa0f66d60f136703febbd7508b465424e4a7c61"
        );

        let (_, _, warnings) = run_in(home, &format!("history --wallet wallet --node {name}"));
        assert!(warnings.contains("this history begins at block 257"), "{name}: {warnings}");

        let balance = format!("balance --wallet wallet --node {name}");
        assert_eq!(output_of(home, &balance), "100.00\n");
        output_of(home, &format!("rpc mining_mine --node {name}"));
        assert_eq!(output_of(home, &balance), "86.48\n");
        stop_and_check_journal(home, "ada31713", name);
    }
}

#[test]
fn cluster_that_stopped_during_a_ban_resumes_with_all_its_links() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    copy_key(&released("ada31713/wallet-plain"), &home.join("wallet"));
    assert_eq!(restore(&released("ada31713/cluster"), &home.join("lab")), 4);
    forget_ports(&home.join("lab"));

    let _cluster = up(home, "lab", "");
    for (node, id, peers) in [("n0", "0390b9c8", 1), ("n1", "4f6ce50d", 2), ("n2", "2f0d84ba", 1)] {
        let status = result_when(home, &format!("node_status --node lab/{node}"), |status| {
            status["peers"] == peers
        });
        assert!(status["id"].as_str().unwrap().starts_with(id), "{status}");
        assert_eq!(
            status["tip"], "0000097c6358c3f564478a796f1ba72c74be16b52491ca175254c67f4eb58cb1",
            "{node}"
        );
    }

    assert_eq!(output_of(home, "balance --wallet wallet --node lab/n0"), "100.00\n");
    output_of(home, "rpc mining_mine --node lab/n0");
    assert_eq!(output_of(home, "balance --wallet wallet --node lab/n0"), "98.99\n");
}

#[test]
fn unfinished_reorg_returns_its_payments_and_its_node_fills_the_hole_of_another() {
    const TIP: &str = "0002126a59f296d5fd9db5ee2652d7cf949e26cbd7fa6e5ab59ca060120724db";

    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    copy_key(&released("df176b09/wallet-plain"), &home.join("wallet"));
    assert_eq!(restore(&released("df176b09/reorg"), &home.join("reorg")), 1);
    assert!(output_of(home, "store check reorg").contains("338 blocks up to height 200"));

    let _reorg = start_in(home, "node 0 --data-dir reorg --no-mine");
    let status = result_when(home, "node_status --node reorg", |status| status["mempool"] == 3);
    assert!(status["id"].as_str().unwrap().starts_with("97859f24"), "{status}");
    assert_eq!(status["tip"], TIP);

    assert_eq!(restore(&released("df176b09/hole"), &home.join("hole")), 1);
    let (code, _, errors) = run_in(home, "store check hole");
    assert_eq!(code, Some(1));
    assert!(errors.contains("missing 108 of its blocks, which the node fetches again"), "{errors}");
    assert!(!errors.contains("reset"), "{errors}");

    let _hole = start_in(
        home,
        &format!("node 0 {} --data-dir hole --no-mine", status["address"].as_str().unwrap()),
    );
    result_when(home, &format!("chain_history account={ACCOUNT} --node hole"), |history| {
        history["first_block"] == 1
    });
    stop_and_check_journal(home, "df176b09", "hole");
    assert!(output_of(home, "store check hole").contains("up to height 200"));

    assert_eq!(output_of(home, "balance --wallet wallet --node reorg"), "100.00\n");
    output_of(home, "rpc mining_mine --node reorg");
    assert_eq!(output_of(home, "balance --wallet wallet --node reorg"), "84.47\n");
}

#[test]
fn node_that_has_gone_offline_keeps_its_chain_and_its_recording() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    restore(&released("df176b09/node"), &home.join("node"));
    assert!(output_of(home, "store check node").contains("6 blocks up to height 5"));

    let _node = start_in(home, "node 0 --data-dir node --no-mine");
    let status = result_when(home, "node_status --node node", |status| status["height"] == 5);
    assert!(status["id"].as_str().unwrap().starts_with("71794121"), "{status}");
    assert_eq!(status["tip"], "0001abe0a9d292a5870121fa90504192b298a052f2fe04f092eb6746c8fc8999");
    stop_and_check_journal(home, "df176b09", "node");

    let events = end_of(&released("df176b09/own-faults.jsonl.gz")).events;
    assert!(events.iter().any(|event| event.text == "fault #2: offline for 30s"), "{events:?}");
}

#[test]
fn cluster_with_a_skipped_expectation_resumes_with_and_without_its_command() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    copy_key(&released("df176b09/wallet-plain"), &home.join("wallet"));
    assert_eq!(restore(&released("df176b09/cluster"), &home.join("lab")), 4);
    forget_ports(&home.join("lab"));

    let first = up(home, "lab", "ring-8 --set nodes.count=3 --set topology.kind=line");
    for (node, id) in [("n0", "ed670639"), ("n1", "a53390c8"), ("n2", "41414e53")] {
        let status = result_when(home, &format!("node_status --node lab/{node}"), |status| {
            status["height"] == 2
        });
        assert!(status["id"].as_str().unwrap().starts_with(id), "{status}");
        assert_eq!(
            status["tip"], "000272a6f5723fcde534b1a95c4ae909178671199b5f98cba9e9c69ea6ed1746",
            "{node}"
        );
    }
    assert_eq!(output_of(home, "balance --wallet wallet --node lab/n0"), "100.00\n");
    drop(first);

    let _second = up(home, "lab", "");
    output_of(home, "rpc mining_mine --node lab/n0");
    assert_eq!(output_of(home, "balance --wallet wallet --node lab/n0"), "98.99\n");
}

#[test]
fn store_that_has_jumped_keeps_its_blocks_and_its_payments() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    copy_key(&released("091d053f/wallet-plain"), &home.join("wallet"));
    assert_eq!(restore(&released("091d053f/jumped"), &home.join("jumped")), 1);
    let checked = output_of(home, "store check jumped");
    assert!(checked.contains("272 blocks up to height 400"), "{checked}");

    let _node = start_in(home, "node 0 --data-dir jumped --no-mine");
    let status = result_when(home, "node_status --node jumped", |status| status["height"] == 400);
    assert!(status["id"].as_str().unwrap().starts_with("1235c820"), "{status}");
    assert_eq!(status["tip"], "0003832db87b4a98746aa9cd3fdaaf5b58fa09234fad19c950a58e0806574950");
    assert_eq!(output_of(home, "balance --wallet wallet --node jumped"), "100.00\n");

    // The node now wants its old blocks, but no peer has them. That is no damage.
    stop_and_check_journal(home, "091d053f", "jumped");
    assert_eq!(output_of(home, "store check jumped"), checked);

    let mut store = DiskStore::open(&home.join("jumped"), &ChainSpec::lab()).unwrap();
    let payments = store.load().unwrap().unwrap().payments.payments;
    assert!(payments.keys().any(|id| id.to_string().starts_with("3aa9aef3")), "{payments:?}");
}

#[test]
fn node_that_was_killed_during_a_reorg_returns_its_payments() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    copy_key(&released("091d053f/wallet-plain"), &home.join("wallet"));
    assert_eq!(restore(&released("091d053f/reorg"), &home.join("reorg")), 0);
    assert!(output_of(home, "store check reorg").contains("338 blocks up to height 200"));

    let _node = start_in(home, "node 0 --data-dir reorg --no-mine");
    let status = result_when(home, "node_status --node reorg", |status| status["mempool"] == 3);
    assert_eq!(status["tip"], "001262454c785c262eb007d8694ca115adaf4c6495b239ae8e1b9cf6ee1bd595");
    output_of(home, "rpc mining_mine --node reorg");
    assert_eq!(output_of(home, "balance --wallet wallet --node reorg"), "84.47\n");
    stop_and_check_journal(home, "091d053f", "reorg");
}

#[test]
fn node_that_had_practice_peers_keeps_its_chain_and_its_recording() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    assert_eq!(restore(&released("091d053f/node"), &home.join("node")), 1);

    let _node = start_in(home, "node 0 --data-dir node --no-mine");
    let status = result_when(home, "node_status --node node", |status| status["height"] == 5);
    assert!(status["id"].as_str().unwrap().starts_with("78a5bc0c"), "{status}");
    assert_eq!(status["tip"], "00051f22ec935da804b65846e0219d589f8a9dfe3968cc9343bf0a9dea301637");
    stop_and_check_journal(home, "091d053f", "node");

    let events = end_of(&released("091d053f/practice.jsonl.gz")).events;
    assert!(events.iter().any(|event| event.text == "p1 and p2 joined"), "{events:?}");
}

#[test]
fn cluster_that_has_stored_its_command_resumes_with_and_without_it() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    copy_key(&released("091d053f/wallet-plain"), &home.join("wallet"));
    assert_eq!(restore(&released("091d053f/cluster"), &home.join("lab")), 4);
    forget_ports(&home.join("lab"));

    let command = "ring-8 --set nodes.count=3 --set topology.kind=line --set relay.fan_out=3";
    let first = up(home, "lab", command);
    let status = result_when(home, "node_status --node lab/n0", |status| status["height"] == 2);
    assert!(status["id"].as_str().unwrap().starts_with("ed670639"), "{status}");
    assert_eq!(status["tip"], "0001e19904ba936f8186dc70608bd0617b158ff3cb4392f7bee2639925c6b78a");
    drop(first);

    let _second = up(home, "lab", "");
    output_of(home, "rpc mining_mine --node lab/n0");
    assert_eq!(output_of(home, "balance --wallet wallet --node lab/n0"), "98.99\n");
}

#[test]
fn votes_of_a_validator_are_read() {
    let directory = tempfile::tempdir().unwrap();
    unpack(&released("0836bf16/node/chain.redb.gz"), &directory.path().join("chain.redb"));
    let stored =
        DiskStore::open(directory.path(), &ChainSpec::lab()).unwrap().load().unwrap().unwrap();
    let vote: Value =
        serde_json::from_slice(&stored.protocols[&("chain".into(), "last_vote".into())]).unwrap();
    assert_eq!((stored.protocols.len(), vote), (4, json!({ "epoch": 31_234_180, "height": 15 })));
}

#[test]
fn wallets_have_the_same_accounts() {
    let directory = tempfile::tempdir().unwrap();
    for (name, account) in [
        ("113ffc67/wallet-plain", "75f421c6"),
        ("113ffc67/wallet-encrypted", ACCOUNT),
        ("2ce8f7ea/wallet-plain", "c68a7d6c"),
        ("f7991058/wallet-plain", "f68511e3"),
        ("5eca01ca/wallet-plain", "7cb0bad8"),
        ("ada31713/wallet-plain", "233072e5"),
        ("df176b09/wallet-plain", "d7df3f85"),
        ("091d053f/wallet-plain", "a591be78"),
    ] {
        let wallet = directory.path().join(account);
        copy_key(&released(name), &wallet);
        let output = succeed(rumormill(), &["wallet", "--wallet", wallet.to_str().unwrap()]);
        assert!(
            output.trim().parse::<AccountId>().is_ok() && output.starts_with(account),
            "{name}: {output}"
        );
    }
}

/// The releases that ran the preset `hello`, and the height that it reached.
const HELLO_RUNS: [(&str, u64); 2] = [("113ffc67", 25), ("4b1b7f4a", 5)];

#[test]
fn recordings_can_be_replayed() {
    for (release, height) in HELLO_RUNS {
        let compressed = released(release).join("hello.jsonl.gz");
        let output = succeed(
            rumormill(),
            &["replay", compressed.to_str().unwrap(), "--headless", "--speed", "100x"],
        );
        assert!(output.contains(&format!("n0 mined block {height}")), "{output}");

        assert_eq!(
            end_of(&compressed).nodes.iter().map(|node| node.height).collect::<Vec<_>>(),
            [height; 3]
        );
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
    assert!(
        end.recording
            .as_ref()
            .is_some_and(|recording| !recording.truncated && recording.unknown_events == 0)
    );
    end
}

#[test]
fn recordings_keep_their_payments_and_values() {
    let attack = released("2ce8f7ea/double-spend.jsonl.gz");
    let output = succeed(
        rumormill(),
        &["replay", attack.to_str().unwrap(), "--headless", "--speed", "100x"],
    );
    assert!(
        output.lines().any(|line| line.contains("90.00") && line.contains("reversed")),
        "{output}"
    );
    let honest = end_of(&attack).nodes.into_iter().filter(|node| node.adversary.is_none());
    assert_eq!(honest.map(|node| node.height).collect::<Vec<_>>(), [10; 7]);

    let nodes = end_of(&released("2ce8f7ea/values.jsonl.gz")).nodes;
    assert_eq!(nodes.iter().map(|node| json!(node.values["alive"])).collect::<Vec<_>>(), [8.0; 8]);
}

#[test]
fn recordings_keep_their_stage_finality_and_failures() {
    assert!(end_of(&released("0836bf16/double-spend.jsonl.gz")).stage.is_some());
    let validators = end_of(&released("0836bf16/validators.jsonl.gz")).nodes;
    assert_eq!(
        validators.iter().map(|node| (node.height, node.final_height)).collect::<Vec<_>>(),
        [(7, Some(6)); 4]
    );
    let raft = end_of(&released("0836bf16/raft.jsonl.gz"));
    assert!(raft.sequence.is_some() && raft.failures[0].text.contains("term 2"));

    let chaos = end_of(&released("f7991058/chaos-shrunk.jsonl.gz"));
    let failures: Vec<_> = chaos.failures.iter().map(|failure| failure.text.as_str()).collect();
    assert_eq!(
        failures,
        [r#"the leader of term 2 is "n0" on n0 at 2s 679ms, but "n1" on n1 at 3s 108ms"#]
    );
    assert!(chaos.sequence.is_some());
}

/// A recording has the bytes of its frames, so they must keep their meaning.
#[test]
fn captured_messages_of_a_recording_are_decoded() {
    let end = end_of(&released("f7991058/handshake.jsonl.gz"));
    assert_eq!(end.nodes.iter().map(|node| node.height).collect::<Vec<_>>(), [13; 3]);

    let conversation = &end.conversations[0];
    let (messages, notes): (Vec<_>, Vec<_>) =
        conversation.lines.iter().partition(|line| line.frame().is_some());
    assert_eq!([messages.len(), notes.len()], [60, 15]);

    let glossary = Glossary::new(conversation, &end);
    let mut texts = Vec::new();
    let mut decoded = 0;
    for line in messages {
        let frame = line.frame().unwrap();
        texts.push(format!("{} {}, {} B", line.kind(), glossary.summary(line), frame.size));
        assert_ne!(line.kind(), "unknown", "{frame:?}");

        // Of a long frame, only the start is kept.
        if frame.start.len() == frame.size as usize {
            let message = decode(frame.start[LENGTH_BYTES], &frame.start[FRAME_HEADER..]);
            assert_matches!(message, Ok(Some(_)), "{frame:?}: {message:?}");
            decoded += 1;
        }
    }
    assert_eq!(decoded, 58);
    assert_eq!(texts[..2], ["handshake height 0, 182 B", "handshake-ack height 12, 200 B"]);
}

#[test]
fn recordings_of_demos_and_of_a_pruned_node_end_as_their_runs_did() {
    let attack = end_of(&released("5eca01ca/double-spend.jsonl.gz"));
    let honest = attack.nodes.iter().filter(|node| node.adversary.is_none());
    assert_eq!(honest.map(|node| node.height).collect::<Vec<_>>(), [10; 7]);

    let handshake = end_of(&released("5eca01ca/handshake.jsonl.gz"));
    assert_eq!(handshake.nodes.iter().map(|node| node.height).collect::<Vec<_>>(), [13; 3]);
    assert!(!handshake.conversations.is_empty());

    let watched = &end_of(&released("5eca01ca/watch.jsonl.gz")).nodes[0];
    assert!(!watched.lacks_history);
    assert_eq!(watched.height, 400);
    assert_eq!(watched.peers.len(), 1);
}

#[test]
fn recordings_that_the_program_compressed_keep_their_misbehavior_rumors_and_nodes() {
    let misbehavior = released("ada31713/misbehave.jsonl.gz");
    let output = succeed(
        rumormill(),
        &["replay", misbehavior.to_str().unwrap(), "--headless", "--speed", "100x"],
    );
    assert!(output.contains("n1 banned n2"), "{output}");

    let relays = end_of(&released("ada31713/rumors.jsonl.gz")).relays;
    assert_eq!(relays.iter().filter(|relay| relay.kind == RelayKind::Message).count(), 15);

    let watched = end_of(&released("ada31713/watch.jsonl.gz")).nodes;
    let heights: Vec<_> = watched.iter().map(|node| (node.name.as_str(), node.height)).collect();
    assert_eq!(heights, [("alice", 490), ("bob", 490)]);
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
    assert!(
        end.events.iter().any(|event| event.text.starts_with("dave was banned")),
        "{:?}",
        end.events
    );

    // What that release shows for the same recording.
    let node = &end.nodes[0];
    assert_eq!(
        [
            end.relays.len(),
            end.payments.len(),
            node.peers[0].reputation_history.len(),
            node.bans.len()
        ],
        [53, 20, 10, 1]
    );
    assert_eq!([node.blocks_mined, end.totals.bytes_in, end.totals.duplicates], [12, 14_397, 12]);
    assert_eq!(
        [node.started_at, node.peers[0].connected_at].map(|at| (end.clock.elapsed - at).as_secs()),
        [22, 21]
    );
    assert_eq!(node.address_book.as_ref().unwrap().entries.len(), 3);
}

/// The history has version 2. Everything here happened before `watch` began.
#[test]
fn history_with_a_version_is_read() {
    let end = end_of(&released("f7991058/watch.jsonl.gz"));
    let node = &end.nodes[0];
    assert!(!node.lacks_history);
    assert_eq!(node.reorgs, (1, 2));
    assert_eq!([node.blocks_mined, node.blocks_received], [3, 4]);
    assert_eq!([end.chain.len(), end.payments.len(), node.bans.len()], [7, 1, 1]);
    assert!(
        end.events.iter().any(|event| event.text.starts_with("dave was banned")),
        "{:?}",
        end.events
    );

    assert_eq!((end.clock.elapsed - node.started_at).as_secs(), 20);
    assert_eq!((node.peers[0].connected_at - node.started_at).as_secs(), 6);
}

#[test]
fn replay_skips_and_counts_the_events_of_newer_versions() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    unpack(&released("113ffc67/hello.jsonl.gz"), &path);
    let text = fs::read_to_string(&path).unwrap().replacen(
        '\n',
        "\n{\"t\":0,\"n\":0,\"e\":{\"event\":\"teleported\"}}\n",
        1,
    );
    fs::write(&path, text + "{\"c\":{\"control\":\"encore\"},\"t\":1}\n").unwrap();

    let mut player = Player::open(&path, LogLevel::Info).unwrap();
    player.seek(Duration::MAX).unwrap();
    let end = player.snapshot();
    let recording = end.recording.as_ref().unwrap();
    assert_eq!(
        (recording.unknown_events, recording.truncated, end.nodes[0].height),
        (2, false, 25)
    );

    let mut command = rumormill();
    command.args(["replay", "--headless"]).arg(path);
    let (_, output, errors) = run(command);
    assert!(
        output.contains("n0 mined block 25") && errors.contains("skipped 2 events"),
        "{errors}"
    );
}

#[test]
fn reports_can_be_compared() {
    for (release, height) in HELLO_RUNS {
        let report = released(release).join("hello-report.json");
        let output =
            succeed(rumormill(), &["compare", report.to_str().unwrap(), report.to_str().unwrap()]);
        let blocks = output.lines().find(|line| line.starts_with("blocks")).unwrap();
        assert_eq!(
            blocks.split_whitespace().filter(|word| word.parse() == Ok(height)).count(),
            2,
            "{output}"
        );
    }
}

/// Reads each `presets/*.toml` of each release, so that a new file needs no new test.
#[test]
fn presets_are_valid() {
    let mut read = 0;
    for release in releases() {
        // A release that has changed no preset lacks the folder.
        let Ok(presets) = fs::read_dir(released(release).join("presets")) else { continue };
        for path in presets
            .map(|file| file.unwrap().path())
            .filter(|path| path.extension().is_some_and(|it| it == "toml"))
        {
            let preset =
                Preset::find(path.to_str().unwrap()).unwrap_or_else(|error| panic!("{error}"));
            // Releases did not warn of values that only some links of a network have.
            let warnings: Vec<_> = preset
                .warnings
                .iter()
                .filter(|warning| !warning.contains("links has no"))
                .collect();
            assert!(warnings.is_empty(), "{}: {warnings:?}", path.display());
            assert!(Plan::new(&preset).default_duration() > Duration::ZERO, "{}", path.display());
            read += 1;
        }
    }
    assert!(read >= 187, "only {read} presets were found");
}

#[test]
fn settings_files_are_accepted() {
    for path in files_ending_with("node.toml") {
        let mut command = rumormill();
        command.args(["node", "--print-config", "--config"]).arg(&path);
        let (code, _, errors) = run(command);
        assert_eq!((code, &*errors), (Some(0), ""), "{}", path.display());
    }
}

#[test]
fn limits_of_the_bandwidth_can_be_above_that_of_links() {
    let arguments = [
        "node",
        "--ephemeral",
        "--print-config",
        "--relay-bandwidth",
        "100 GB/s",
        "--relay-peer-bandwidth",
        "20 GB/s",
    ];
    let output = succeed(rumormill(), &arguments);
    assert!(output.contains("relay_bandwidth = \"100 GB/s\""), "{output}");
}
