//! The data directory of a node that joins a cluster. It is used only if it has no chain yet, or
//! that of this very cluster.

use super::plan::Network;
use crate::local::Fingerprint;
use crate::session::cluster_directory::check_room_for_node;
use rumormill_node::store::directory::replace_file;
use rumormill_node::store::text_file::read_text;
use rumormill_node::store::{DataDirectory, DiskStore, StoreError};
use rumormill_scenario::values::shell;
use std::path::Path;

/// The name of the file that records the directory's fingerprint, and the realm (network name) in
/// which its node last ran. It is needed because the chain store can't tell a cluster from a copy
/// of that cluster.
const REALM_FILE: &str = "cluster-realm";
const MAX_FILE: u64 = 1_024;
const CHOOSE_ANOTHER: &str = "Choose another directory";

pub(super) enum Claim {
    Granted(DataDirectory),
    /// The directory can't be used. The text says why the node has to run in memory, and what to do
    /// about it.
    Refused(String),
}

pub(super) fn claim(path: &Path, network: &Network) -> Result<Claim, StoreError> {
    let refused = |reason: &str, remedy: &str| {
        let path = path.display();
        Ok(Claim::Refused(format!(
            "--data-dir {path}: {reason}, so this node runs in memory, with a new key. {remedy}"
        )))
    };
    if check_room_for_node(path).is_err() {
        return refused("it belongs to a cluster", CHOOSE_ANOTHER);
    }
    let directory = match DataDirectory::open(path) {
        Err(StoreError::Locked { .. }) => {
            return refused("it is in use by another process", CHOOSE_ANOTHER);
        }
        result => result?,
    };

    let fingerprint = Fingerprint::of(path).map(|own| own.as_str().to_owned()).unwrap_or_default();
    let realm = network.realm.as_deref().unwrap_or_default();
    if DiskStore::exists(path) {
        if let Err(StoreError::OtherChain { .. }) = DiskStore::open(path, &network.spec) {
            return refused("it holds another chain", CHOOSE_ANOTHER);
        }
        if last_realm(path, &fingerprint).is_some_and(|last| !is_same_copy(&last, network)) {
            let reset = format!(
                "{} store reset {}",
                shell::program(),
                shell::quote(&path.to_string_lossy())
            );
            let remedy = format!(
                "To keep the old key and follow this copy, run `{reset}` and restart the node"
            );
            return refused("it holds the chain of another copy of this cluster", &remedy);
        }
    }

    // Ignore errors, so that the node also runs on a full disk, where it stores no blocks either.
    let _ = replace_file(&path.join(REALM_FILE), format!("{fingerprint} {realm}").as_bytes());
    Ok(Claim::Granted(directory))
}

/// Returns whether the realm that a directory has recorded is that of this copy of the cluster.
fn is_same_copy(recorded: &str, network: &Network) -> bool {
    // Release 0.1.4 recorded no realm while 0.1.3, which writes no origin, ran the cluster.
    let is_from_0_1_4 = recorded.is_empty() && network.lacks_origin;
    is_from_0_1_4 || recorded == network.realm.as_deref().unwrap_or_default()
}

/// Returns the realm (network name) in which the directory's node last ran. Returns `None` if the
/// directory has been copied or moved since, as happens when its cluster is; the node may then join
/// any copy of the cluster.
fn last_realm(path: &Path, fingerprint: &str) -> Option<String> {
    let text = read_text(&path.join(REALM_FILE), MAX_FILE).ok()?;
    let (written_in, realm) = text.split_once(' ')?;
    (written_in == fingerprint).then(|| realm.to_owned())
}
