//! `rumormill store`: checks, compacts and resets the stored chain of a node.

use crate::common::background::{output_of, run_in, start_in};
use crate::common::lab::{self, error_of, json_of, up};
use crate::common::released::released;
use crate::common::{rumormill, run};
use flate2::read::GzDecoder;
use rumormill_node::store::DataDirectory;
use std::fs::{self, File};
use std::net::TcpListener;
use std::path::Path;

fn store(arguments: &[&str], directory: &Path) -> (Option<i32>, String, String) {
    let mut command = rumormill();
    command.arg("store").args(arguments).arg(directory);
    run(command)
}

#[test]
fn stored_chain_is_checked_and_compacted() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("chain.redb");
    let (code, _, errors) = store(&["check"], directory.path());
    assert!(code == Some(2) && errors.contains("there is no chain in"), "{errors}");

    let fixture = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/fixtures/released/113ffc67/node/chain.redb.gz");
    std::io::copy(
        &mut GzDecoder::new(File::open(fixture).unwrap()),
        &mut File::create(&path).unwrap(),
    )
    .unwrap();
    let size = || fs::metadata(&path).unwrap().len();
    let (intact, before) = ("the chain is intact: 22 blocks up to height 22\n", size());
    assert_eq!(store(&["check"], directory.path()).1, intact);
    assert_eq!(store(&["clear-finality"], directory.path()).1, "no block is final\n");
    let (code, output, _) = store(&["compact"], directory.path());
    assert!(
        code == Some(0) && output == "0.6 MB before, 0.1 MB now\n" && size() < before / 2,
        "{output}"
    );
    assert_eq!(store(&["check"], directory.path()).1, intact);

    let mut bytes = fs::read(&path).unwrap();
    bytes.iter_mut().skip(8_192).step_by(4_001).for_each(|byte| *byte ^= 1);
    fs::write(&path, bytes).unwrap();
    let (code, output, errors) = store(&["check"], directory.path());
    assert!(code == Some(1) && errors.contains("the stored chain is damaged"), "{output}{errors}");
}

#[test]
fn reset_deletes_nothing_and_says_what_the_node_forgets() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| directory.path().join(name);
    let fixture = File::open(released("0836bf16/node/chain.redb.gz")).unwrap();
    std::io::copy(&mut GzDecoder::new(fixture), &mut File::create(file("chain.redb")).unwrap())
        .unwrap();
    fs::write(file("identity.key"), "the key").unwrap();

    let lock = DataDirectory::open(directory.path()).unwrap();
    assert!(store(&["reset"], directory.path()).2.contains("is in use"));
    drop(lock);

    let (_, output, errors) = store(&["reset"], directory.path());
    for part in [
        "chain.redb.old-1",
        "17 blocks",
        "is final",
        "2 pending payments",
        "stored by the protocol \"chain\"",
    ] {
        assert!(output.contains(part), "{part}: {output}{errors}");
    }
    assert!(!file("chain.redb").exists());

    fs::write(file("chain.redb"), "damaged").unwrap();
    assert!(store(&["check"], directory.path()).2.contains("rumormill store reset"));
    assert!(store(&["reset"], directory.path()).1.contains("any final block"));
    assert_eq!(
        ["chain.redb.old-2", "identity.key"].map(|name| fs::read_to_string(file(name)).unwrap()),
        ["damaged", "the key"]
    );

    fs::rename(file("chain.redb.old-1"), file("chain.redb")).unwrap();
    assert_eq!(
        store(&["check"], directory.path()).1,
        "the chain is intact: 17 blocks up to height 15\n"
    );
}

#[test]
fn cluster_is_maintained_as_a_whole_or_node_by_node() {
    let home = lab::home();
    let home = home.path();
    let cluster = up(home, "lab", "lab.toml");
    output_of(home, "rpc mining_mine blocks=2 --node lab");
    output_of(home, "status lab --wait");
    for line in ["store check lab", "store reset lab/n1"] {
        let error = error_of(home, line, 1);
        assert!(
            error.contains("`rumormill stop lab`") && !error.contains("--data-dir"),
            "{line}: {error}"
        );
    }
    output_of(home, "stop lab");
    drop(cluster);

    let intact = "the chain is intact: 2 blocks up to height 2\n";
    assert_eq!(output_of(home, "store check lab/n1"), intact);
    assert_eq!(output_of(home, "store compact lab").lines().count(), 3);
    assert_eq!(output_of(home, "store clear-finality lab/n0"), "no block is final\n");

    fs::remove_dir_all(home.join("lab/n0")).unwrap();
    fs::write(home.join("lab/n1/chain.redb"), "damaged").unwrap();
    let (code, output, errors) = run_in(home, "store check lab");
    assert_eq!((code, output), (Some(1), format!("n2: {intact}")));
    assert!(errors.contains("`rumormill store reset lab/n1`"), "{errors}");

    assert!(output_of(home, "store reset lab/n1").contains("`rumormill store reset lab`"));
    let _resumed = up(home, "lab", "");
    assert_eq!(json_of(home, "rpc chain_tip --node lab")["height"], 2);
}

#[test]
fn reset_works_whatever_is_damaged() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));
    fs::write(home.join("lab/cluster.json"), "{").unwrap();
    fs::write(home.join("lab/n0/chain.redb"), "").unwrap();
    fs::remove_file(home.join("lab/n1/chain.redb")).unwrap();
    fs::create_dir(home.join("lab/n1/chain.redb")).unwrap();

    output_of(home, "store reset lab");
    for node in ["n0", "n1", "n2"].map(|node| home.join("lab").join(node)) {
        assert!(
            !node.join("chain.redb").exists() && node.join("chain.redb.old-1").exists(),
            "{}",
            node.display()
        );
    }
}

fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

/// Runs a node until it has stored some blocks.
fn leave_chain(home: &Path, port: u16, options: &str, blocks: u32) {
    let _node = start_in(home, format!("node {port} --no-mine {options}").trim());
    output_of(home, &format!("status {port} --wait"));
    output_of(home, &format!("rpc mining_mine blocks={blocks} --node {port}"));
    output_of(home, &format!("stop {port}"));
}

#[test]
fn port_names_the_store_of_the_node_that_ran_there() {
    let home = lab::home();
    let home = home.path();
    let port = free_port();
    leave_chain(home, port, "--data-dir own", 2);

    for host in ["", ":", "127.0.0.1:", "localhost:"] {
        assert!(output_of(home, &format!("store check {host}{port}")).contains("up to height 2"));
    }
    error_of(home, &format!("store reset elsewhere:{port}"), 2);
    error_of(home, &format!("store reset {port} --network other"), 2);
    error_of(home, "store reset 65536", 2);

    let output = output_of(home, &format!("store reset {port}"));
    assert!(output.contains("Peers will bring the old chain back"), "{output}");
    assert!(output.contains("--network"), "{output}");
    assert!(home.join("own/chain.redb.old-1").exists());
}

#[test]
fn ambiguous_port_never_resets_another_store() {
    let home = lab::home();
    let home = home.path();
    let port = free_port();
    let reset = format!("store reset {port}");
    leave_chain(home, port, "", 2);
    assert!(output_of(home, &format!("store check {port}")).contains("up to height 2"));

    leave_chain(home, port, "--data-dir own", 3);
    assert!(error_of(home, &reset, 2).contains("several nodes"));

    let namesake = home.join(port.to_string());
    fs::rename(home.join("own"), &namesake).unwrap();
    let (_, output, errors) = run_in(home, &reset);
    assert!(output.contains("3 blocks"), "{output}");
    assert!(errors.contains(&format!("write :{port}")), "{errors}");

    error_of(home, &reset, 2);
    assert!(output_of(home, &format!("store check :{port}")).contains("up to height 2"));
}
