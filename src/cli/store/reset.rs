//! `rumormill store reset`: moves a store aside, and says what its node forgets.
//!
//! It is the remedy for any damage, and some damage crashes the database library or sends it into a
//! loop. So only a child process reads the store, and the reset goes on without its answer.

use super::has_store;
use crate::local::node_directories;
use crate::output::write_stdout;
use crate::own_path::own_path;
use rumormill_node::chain::Stored;
use rumormill_node::store::limits::CHAIN_FILE;
use rumormill_node::store::{DataDirectory, DiskStore, Store, StoreError};
use rumormill_scenario::values::format::plural;
use rumormill_scenario::values::shell;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::channel;
use std::time::Duration;

/// The hidden subcommand of `store` that a child process runs to list a store's contents.
pub(super) const CONTENTS_COMMAND: &str = "_contents";
const CHILD_TIMEOUT: Duration = Duration::from_secs(20);

/// Moves a node's chain store aside, and returns a message that lists what the node forgets.
pub(super) fn reset(directory: &DataDirectory) -> Result<String, StoreError> {
    let forgotten = ask_child(directory.path()).unwrap_or_else(|| {
        as_list(&[
            "its blocks, which it downloads again if a peer has them".to_owned(),
            "any final block and any pending payments".to_owned(),
            format!("anything that its protocols have stored: {VOTES}"),
        ])
    });

    let old = directory.set_chain_aside()?;
    Ok(format!(
        "moved the store to {}\nThe node keeps its key, its address book and its journal. It \
         forgets:\n{forgotten}To undo this, stop the node and rename that file to {CHAIN_FILE}.\n",
        old.display()
    ))
}

/// Returns advice on how to keep peers from bringing the old chain back after a reset. `cluster` is
/// the directory of the cluster that the stores belonged to, if any.
pub(super) fn advice(cluster: Option<&Path>) -> String {
    let Some(cluster) = cluster else {
        return "\nPeers will bring the old chain back. To start over, do one of these:\n"
            .to_owned()
            + &as_list(&[
                "stop and reset all the other nodes too, before you start any of them".to_owned(),
                "start your nodes on a new network, by adding `--network take2` to each".to_owned(),
            ]);
    };
    if !node_directories(cluster).iter().any(|node| has_store(node)) {
        return String::new();
    }

    let reset = shell::join(&["rumormill", "store", "reset", &cluster.to_string_lossy()]);
    format!(
        "\nPeers will bring the old chain back. To start over, reset them all with `{reset}`.\n"
    )
}

/// Has a child process list the contents of a store. Returns `None` if the store can't be read.
fn ask_child(directory: &Path) -> Option<String> {
    let mut command = Command::new(own_path().ok()?);
    command.args(["store", CONTENTS_COMMAND, "--"]).arg(directory);
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;

    let output = child.stdout.take()?;
    let (sender, receiver) = channel();
    // Read on another thread, so that the wait can time out. If the thread can't start, the channel
    // closes and there is no answer.
    let _ = std::thread::Builder::new().spawn(move || sender.send(io::read_to_string(output)));
    let answer = receiver.recv_timeout(CHILD_TIMEOUT);

    // End the child, so that the store's file is closed before it is moved.
    let _ = child.kill();
    let _ = child.wait();
    answer.ok()?.ok().filter(|list| !list.is_empty())
}

/// Prints a list of what a store contains. The child process of `store reset` runs this.
pub(super) fn print_contents(directory: &Path) -> Result<(), StoreError> {
    let parts = match DiskStore::open_existing(directory)?.load()? {
        Some(stored) => contents(&stored),
        None => vec!["nothing, because the store was empty".to_owned()],
    };
    write_stdout(&as_list(&parts));
    Ok(())
}

fn as_list(parts: &[String]) -> String {
    let lines: Vec<String> = parts.iter().map(|part| format!("  - {part}\n")).collect();
    lines.concat()
}

const VOTES: &str = "a validator may now contradict its earlier votes";

fn contents(stored: &Stored) -> Vec<String> {
    let blocks = plural(stored.headers.len() as u64, "block", "blocks");
    let mut parts = vec![format!("{blocks}, which it downloads again if a peer has them")];
    if let Some(id) = stored.finalized {
        parts.push(format!("that block {} is final", id.short()));
    }

    let own = stored.payments.payments.values().filter(|payment| payment.status.is_waiting());
    let pending = own.count() + stored.payments.mempool.len();
    if pending > 0 {
        let payments = plural(pending as u64, "pending payment", "pending payments");
        parts.push(format!(
            "{payments}, which peers may still mine: check `rumormill history` before you pay \
             again"
        ));
    }

    let mut values: BTreeMap<&str, u64> = BTreeMap::new();
    for (protocol, _) in stored.protocols.keys() {
        *values.entry(protocol).or_default() += 1;
    }
    for (protocol, count) in values {
        parts.push(format!(
            "{} stored by the protocol {protocol:?}: {VOTES}",
            plural(count, "value", "values")
        ));
    }
    parts
}
