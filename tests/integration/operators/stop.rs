//! `rumormill stop` ends the node or the cluster that it names, and no other.

use crate::common::background::{Background, output_of, result_when, start_in};
use crate::common::lab::{self, copy, error_of, json_of, up, wait_for_file};
use rumormill_node::store::DataDirectory;
use std::fs;
use std::net::TcpStream;
use std::path::Path;

fn address_of(home: &Path, node: &str) -> String {
    json_of(home, &format!("status {node} --wait --json"))["address"].as_str().unwrap().to_owned()
}

fn assert_ends_cleanly(mut process: Background) {
    assert!(process.0.wait().unwrap().success());
}

#[test]
fn directories_of_a_cluster_are_free_when_it_returns() {
    let home = lab::home();
    let home = home.path();
    for arguments in ["lab.toml", "--processes"] {
        let cluster = up(home, "lab", arguments);
        assert_eq!(output_of(home, "stop lab"), "lab has stopped\n");

        for directory in ["lab", "lab/n0", "lab/n2"] {
            DataDirectory::open(&home.join(directory)).unwrap();
        }
        assert_ends_cleanly(cluster);
    }
    assert_eq!(output_of(home, "stop lab"), "lab isn't running\n");
}

#[test]
fn node_stops_by_its_port_its_name_or_as_the_only_one() {
    let home = lab::home();
    let home = home.path();
    let alice = start_in(home, "node 0 --name alice --data-dir a --no-mine");
    let bob = start_in(home, "node 0 --name bob --ephemeral --no-mine");
    let carol = start_in(home, "node 0 --name carol --ephemeral --no-mine");
    let addresses = ["alice", "bob", "carol"].map(|node| address_of(home, node));
    assert!(error_of(home, "stop", 2).contains("several nodes"));

    output_of(home, &format!("stop {}", addresses[0]));
    output_of(home, "stop bob");
    assert!(TcpStream::connect(&addresses[2]).is_ok());
    output_of(home, "stop");

    for node in [alice, bob, carol] {
        assert_ends_cleanly(node);
    }
    assert_eq!(output_of(home, "stop alice"), "alice isn't running\n");
    assert!(error_of(home, "stop", 1).contains("no running node"));
    assert!(error_of(home, "stop dave", 2).contains("is not a node"));
}

#[test]
fn server_is_not_needed() {
    let home = lab::home();
    let home = home.path();
    let node = start_in(home, "node 0 --data-dir node --no-mine --no-rpc");
    let cluster = start_in(home, "cluster lab.toml --data-dir lab --readonly");

    for (process, directory, file) in
        [(node, "node", "node/chain.redb"), (cluster, "lab", "lab/n0/chain.redb")]
    {
        wait_for_file(&home.join(file));
        output_of(home, &format!("stop {directory}"));
        assert_ends_cleanly(process);
    }
}

#[test]
fn neither_a_copy_nor_a_member_nor_an_old_request_stops_the_cluster() {
    let home = lab::home();
    let home = home.path();
    drop(up(home, "lab", "lab.toml"));
    fs::write(home.join("lab/stop-request"), "").unwrap();
    let _cluster = up(home, "lab", "");
    assert!(!home.join("lab/stop-request").exists());

    copy(&home.join("lab"), &home.join("copy"));
    assert_eq!(output_of(home, "stop copy"), "copy isn't running\n");
    for member in ["lab/n1", "n1", &address_of(home, "lab/n1")] {
        assert!(
            error_of(home, &format!("stop {member}"), 2).contains("is part of a cluster"),
            "{member}"
        );
    }
    output_of(home, "rpc mining_mine --node lab");
}

#[cfg(unix)]
#[test]
fn cluster_is_stopped_by_the_new_name_of_its_directory() {
    let home = lab::home();
    let home = home.path();
    let cluster = up(home, "lab", "lab.toml");
    fs::rename(home.join("lab"), home.join("renamed")).unwrap();

    assert!(error_of(home, "stop renamed/n9", 2).contains("is not a node of that cluster"));
    output_of(home, "stop renamed");
    assert_ends_cleanly(cluster);
    assert_eq!(output_of(home, "stop renamed/n1"), "renamed/n1 isn't running\n");
}

#[test]
fn node_that_could_not_save_is_named() {
    let home = lab::home();
    let home = home.path();
    for (directory, arguments) in [("threads", "lab.toml"), ("processes", "lab.toml --processes")] {
        let _cluster = up(home, directory, arguments);
        output_of(home, "rpc lab_fault fault=disk_full=n1");
        output_of(home, "rpc lab_fault 'fault=mine=1 node=n1'");
        result_when(home, "node_status --node n1", |status| status["height"] == 1);

        let error = error_of(home, &format!("stop {directory}"), 1);
        assert!(
            error.contains("has stopped, but couldn't save everything: n1: the last blocks"),
            "{error}"
        );
    }
}

#[test]
fn report_that_cannot_be_written_is_a_failure() {
    let home = lab::home();
    let home = home.path();
    fs::create_dir(home.join("out")).unwrap();

    let _saved = up(home, "lab", "lab.toml --report out/report.json");
    output_of(home, "stop lab");
    assert!(home.join("out/report.json").exists());

    let _unsaved = up(home, "lab", "--report out/report.json");
    fs::remove_dir_all(home.join("out")).unwrap();
    fs::write(home.join("out"), "in the way").unwrap();
    let error = error_of(home, "stop lab", 1);
    assert!(error.contains("couldn't save everything: --report"), "{error}");
}

/// A limit on the size of files stands in for a full disk. The node keeps everything else in
/// memory.
#[cfg(unix)]
#[test]
fn incomplete_recording_is_a_failure() {
    use std::process::{Command, Stdio};

    let home = lab::home();
    let home = home.path();
    let limited = "trap '' XFSZ; ulimit -f 8; exec \"$0\" node 0 --ephemeral --no-mine --name ann \
                   --headless --record run.jsonl";
    let mut command = Command::new("sh");
    command.args(["-c", limited, env!("CARGO_BIN_EXE_rumormill")]).current_dir(home);
    command.env("XDG_DATA_HOME", home).env("XDG_CONFIG_HOME", home);
    let _node = Background(
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap(),
    );

    output_of(home, "status ann --wait");
    output_of(home, "rpc mining_mine blocks=30 --node ann");
    let error = error_of(home, "stop ann", 1);
    assert!(error.contains("couldn't save everything: the recording is incomplete"), "{error}");
}

/// The test takes the part of the node.
#[cfg(unix)]
#[test]
fn request_can_be_answered_by_another_user_and_on_a_full_disk() {
    use crate::common::{TIMEOUT, run};
    use std::os::unix::fs::PermissionsExt;
    use std::time::{Duration, Instant};

    let home = lab::home();
    let home = home.path();
    let directory = DataDirectory::open(&home.join("node")).unwrap();
    let mut command = std::process::Command::new("sh");
    command.args(["-c", "umask 077 && exec \"$0\" stop node", env!("CARGO_BIN_EXE_rumormill")]);
    command.current_dir(home).env("XDG_DATA_HOME", home);
    let stop = std::thread::spawn(|| run(command));

    let path = home.join("node/stop-request");
    let deadline = Instant::now() + TIMEOUT;
    while !fs::metadata(&path).is_ok_and(|file| file.permissions().mode() & 0o666 == 0o666) {
        assert!(Instant::now() < deadline, "there is no request that others can open");
        std::thread::sleep(Duration::from_millis(20));
    }
    fs::File::options().write(true).open(&path).unwrap().set_len(80).unwrap();
    drop(directory);

    let (code, _, errors) = stop.join().unwrap();
    assert_eq!(code, Some(1));
    assert!(errors.contains("its disk is full"), "{errors}");
}

/// Windows deletes no directory with open files.
#[cfg(unix)]
mod deleted {
    use super::*;
    use crate::common::background::{run_in, wait_for};

    const PROBLEM: &str = "its data directory has been deleted";

    /// The process may create a file meanwhile.
    fn delete(directory: &Path) {
        assert!((0..10).any(|_| fs::remove_dir_all(directory).is_ok()));
    }

    #[test]
    fn directory_is_a_problem_and_still_names_its_process() {
        for line in ["node 0 --no-mine", "cluster lab.toml", "cluster lab.toml --processes"] {
            let home = lab::home();
            let home = home.path();
            let process = start_in(home, &format!("{line} --data-dir own"));
            output_of(home, "status own --wait");
            delete(&home.join("own"));
            wait_for(home, &["status", home.join("own").to_str().unwrap()], PROBLEM);

            let (code, _, errors) = run_in(home, "stop own");
            assert_eq!(code, Some(0), "{line}: {errors}");
            assert!(errors.contains("was deleted"), "{line}: {errors}");
            assert_ends_cleanly(process);
        }
    }

    #[test]
    fn node_is_found_after_all_of_the_users_data_is_gone() {
        let home = lab::home();
        let home = home.path();
        let node = start_in(home, "node 0 --name alice --no-mine");
        output_of(home, "status alice --wait");
        delete(&home.join("rumormill"));

        wait_for(home, &["status", "alice"], PROBLEM);
        output_of(home, "stop alice");
        assert_ends_cleanly(node);
    }

    #[test]
    fn successor_at_the_same_path_keeps_running() {
        let removals: [fn(&Path); 2] =
            [delete, |path| fs::rename(path, path.with_extension("old")).unwrap()];
        for remove in removals {
            let home = lab::home();
            let home = home.path();
            let alice = start_in(home, "node 0 --name alice --data-dir own --no-mine");
            output_of(home, "status alice --wait");
            remove(&home.join("own"));
            let _bob = start_in(home, "node 0 --name bob --data-dir own --no-mine");
            output_of(home, "status bob --wait");

            output_of(home, "stop alice");
            output_of(home, "rpc mining_mine --node own");
            assert_ends_cleanly(alice);
            assert!(home.join("own/running").exists(), "the successor's journal must stay open");
        }
    }
}
