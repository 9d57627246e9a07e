//! A command acts on the node or cluster that it names, and on no other that stale or copied files
//! lead to.

use crate::common::background::{Background, output_of, program, run_in};
use crate::common::run;
use rumormill::rpc::{PORT_OFFSET, TOKEN_VARIABLE, ports_of};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};

const SHARED_TOKEN: &str = "one token for all nodes";

/// The program with the shared token, and with all of its files in `home`.
fn command(home: &Path, line: &str) -> Command {
    let mut command = program(home);
    command
        .current_dir(home)
        .env("TMPDIR", home)
        .env(TOKEN_VARIABLE, SHARED_TOKEN)
        .args(line.split(' '));
    command
}

/// Starts a node or a cluster, and waits until it answers.
fn start(home: &Path, line: &str, directory: &str) -> Background {
    let mut command = command(home, &format!("{line} --data-dir {directory} --headless"));
    let process = Background(
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap(),
    );
    output_of(home, &format!("status {directory} --wait"));
    process
}

/// The error of a command that must fail with 1.
fn error_of(home: &Path, line: &str) -> String {
    let (code, output, errors) = run(command(home, line));
    assert_eq!(code, Some(1), "{line}: {output}{errors}");
    errors
}

/// The error of a node that must not join a cluster.
fn refusal_to_join(home: &Path, cluster: &str) -> String {
    let mut command =
        command(home, &format!("node 0 --cluster {cluster} --no-rpc --no-mine --json"));
    let mut node =
        Background(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
    let first_event = BufReader::new(node.0.stdout.take().unwrap()).lines().next();
    assert!(first_event.is_none(), "the node has started");

    let mut errors = String::new();
    node.0.stderr.take().unwrap().read_to_string(&mut errors).unwrap();
    errors
}

fn copy(from: &Path, to: &Path, files: &[&str]) {
    fs::create_dir_all(to).unwrap();
    for file in files {
        fs::copy(from.join(file), to.join(file)).unwrap();
    }
}

#[test]
fn copy_of_a_running_cluster_does_not_lead_to_the_original() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _original = start(home, "cluster hello", "original");
    output_of(home, "status original/n2 --wait");
    copy(&home.join("original"), &home.join("copy"), &["cluster.json", "rpc-address", "rpc-token"]);

    for line in ["rpc mining_mine --node copy", "rpc mining_mine --node copy/n1", "status copy"] {
        let error = error_of(home, line);
        assert!(error.contains("copied") && error.contains("original"), "{line}: {error}");
    }
}

#[test]
fn node_does_not_join_the_original_of_a_copy() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _original = start_and_save_ports(home);
    copy(&home.join("original"), &home.join("copy"), &["cluster.json"]);

    let error = refusal_to_join(home, "copy");
    assert!(error.contains("belongs to another cluster") && error.contains("original"), "{error}");
}

/// Starts a cluster in `original`, and waits until its files have its ports.
fn start_and_save_ports(home: &Path) -> Background {
    let cluster = start(home, "cluster hello", "original");
    output_of(home, "status original/n2 --wait");
    // The runner saves them before it executes a command.
    output_of(home, "rpc lab_fault 'fault=add=n3 to=n0' --node original");
    cluster
}

#[test]
fn killed_cluster_is_not_joined_by_its_process() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let cluster = start_and_save_ports(home);
    let process = cluster.0.id();
    drop(cluster);

    let error = refusal_to_join(home, &process.to_string());
    assert!(error.contains("runs no cluster on sockets"), "{error}");
}

#[test]
fn address_that_a_killed_node_has_left_does_not_lead_to_its_successor() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    drop(start(home, "node 0 --no-mine", "killed"));
    let _successor = start(home, "node 0 --no-mine", "successor");
    // As if its server had got the same port.
    copy(&home.join("successor"), &home.join("killed"), &["rpc-address"]);

    let error = error_of(home, "rpc mining_mine --node killed");
    assert!(error.contains("killed run") && error.contains("successor"), "{error}");
    let (_, report, _) = run_in(home, "status killed");
    assert!(report.contains("down: crashed or was killed"), "{report}");

    fs::write(home.join("killed/rpc-token"), "a token of its own").unwrap();
    let (_, _, error) = run_in(home, "rpc mining_mine --node killed");
    assert!(error.contains("killed run"), "the token is not to blame: {error}");

    let other_user = tempfile::tempdir().unwrap();
    let mut command = command(other_user.path(), "rpc mining_mine --node");
    command.arg(home.join("killed"));
    let (_, _, error) = run(command);
    assert!(error.contains("killed run"), "the list of servers is not needed: {error}");
}

#[cfg(unix)]
#[test]
fn directory_is_recognized_under_another_path() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let _node = start(home, "node 0 --no-mine --name ann", "first");

    std::os::unix::fs::symlink("first", home.join("link")).unwrap();
    output_of(home, "rpc mining_mine --node link");
    fs::rename(home.join("first"), home.join("second")).unwrap();
    output_of(home, "rpc mining_mine --node second");
    output_of(home, "rpc chain_tip --node ann");
}

/// A port, and listeners on it and on all ports where commands look for the server of a node there.
fn reserve_ports() -> (u16, Vec<TcpListener>) {
    for port in 12_000..16_000 {
        let listeners =
            ports_of(port).chain([port]).map(|port| TcpListener::bind(("127.0.0.1", port)));
        if let Ok(listeners) = listeners.collect() {
            return (port, listeners);
        }
    }
    panic!("no free ports");
}

#[test]
fn port_does_not_lead_to_another_node_whose_server_is_at_the_usual_distance() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let (port, mut listeners) = reserve_ports();
    drop(listeners.remove(0));
    let _node =
        start(home, &format!("node 0 --no-mine --rpc-port {}", port + PORT_OFFSET), "neighbor");

    let error = error_of(home, &format!("rpc mining_mine --node {port}"));
    assert!(error.contains("neighbor"), "{error}");
}

/// A free port, such that the one at [`PORT_OFFSET`] from it is free too.
fn free_pair() -> u16 {
    loop {
        let upper = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = upper.local_addr().unwrap().port() - PORT_OFFSET;
        if TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
}

#[test]
fn url_leads_to_exactly_its_port() {
    let far = tempfile::tempdir().unwrap();
    let home = tempfile::tempdir().unwrap();
    let port = free_pair();
    let alice = start(far.path(), &format!("node 0 --name alice --no-mine --rpc-port {port}"), "a");
    let _bob = start(
        far.path(),
        &format!("node 0 --name bob --no-mine --rpc-port {}", port + PORT_OFFSET),
        "b",
    );

    for node in
        [format!("http://127.0.0.1:{port}"), format!("ws://localhost:{port}/"), port.to_string()]
    {
        let (_, output, errors) =
            run(command(home.path(), &format!("rpc node_status --node {node}")));
        assert!(output.contains("alice"), "{node}: {output}{errors}");
    }

    drop(alice);
    let error = error_of(home.path(), &format!("rpc node_status --node http://127.0.0.1:{port}"));
    assert!(error.contains("does not answer"), "{error}");
}

#[test]
fn url_with_the_peer_port_of_a_local_node_leads_to_that_node() {
    let home = tempfile::tempdir().unwrap();
    let port = free_pair();
    let mut alice = start(home.path(), &format!("node {port} --name alice --no-mine"), "a");

    // Other systems have only one loopback address by default.
    let other_address = if cfg!(target_os = "linux") { "127.0.0.2" } else { "0.0.0.0" };
    for host in ["127.0.0.1", "localhost", other_address] {
        let output =
            output_of(home.path(), &format!("rpc node_status --node http://{host}:{port}"));
        assert!(output.contains("alice"), "{host}: {output}");
    }

    output_of(home.path(), &format!("stop ws://127.0.0.1:{port}/"));
    assert!(alice.0.wait().unwrap().success());
}

#[test]
fn url_leads_to_the_server_that_has_taken_the_peer_port_of_a_crashed_node() {
    let far = tempfile::tempdir().unwrap();
    let home = tempfile::tempdir().unwrap();
    let port = free_pair();
    drop(start(home.path(), &format!("node {port} --name alice --no-mine"), "a"));
    let _bob = start(far.path(), &format!("node 0 --name bob --no-mine --rpc-port {port}"), "b");

    let (_, output, errors) =
        run(command(home.path(), &format!("rpc node_status --node http://127.0.0.1:{port}")));
    assert!(output.contains("bob"), "{output}{errors}");
}

#[test]
fn client_that_closes_its_side_gets_an_answer() {
    let home = tempfile::tempdir().unwrap();
    let _node = start(home.path(), "node 0 --no-mine", "node");
    let address = fs::read_to_string(home.path().join("node/rpc-address")).unwrap();

    let body = r#"{"jsonrpc":"2.0","id":1,"method":"mining_mine"}"#;
    let headers = format!(
        "Host: localhost\r\nAuthorization: Bearer {SHARED_TOKEN}\r\nContent-Type: application/json"
    );
    let mut stream = TcpStream::connect(address.trim()).unwrap();
    write!(stream, "POST / HTTP/1.1\r\n{headers}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
        .unwrap();
    stream.shutdown(Shutdown::Write).unwrap();

    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.contains("\"result\":["), "{answer}");
}
