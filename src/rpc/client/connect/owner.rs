//! Checks that the server that answers is the one that was asked for.
//!
//! An address file counts only if it lies in a directory of the server at that address. Nothing in
//! the directory can prove that: a copy has the same keys and the same token, and different nodes
//! can share a token. The first of these that knows decides:
//!
//! 1. The server, which greets each client with the [`Fingerprint`]s of its directories. Those from
//!    another machine can't be compared.
//! 2. The user's list of running servers, which has the address and the directory of each.
//! 3. The lock of the directory, which nobody holds after a kill or in a copy.
//!
//! A directory that is shared with a virtual machine looks like a copy, so such a node has to be
//! named by its address, with `--token-file`.

use crate::local::{AddressFile, Fingerprint, Query, find, is_in_use, servers_at};
use crate::rpc::Endpoint;
use crate::rpc::client::ConnectError;
use std::net::{SocketAddr, UdpSocket};

/// Checks that the server which answered at the address in `file` is the one that wrote the file.
/// `directories` are the fingerprints from its handshake.
pub(super) fn check(
    file: &AddressFile,
    directories: Option<&[Fingerprint]>,
) -> Result<(), ConnectError> {
    let address = &file.endpoint.address;
    let is_owner = by_greeting(file, directories)
        .or_else(|| by_list(file, &servers_at(address)))
        .unwrap_or_else(|| is_in_use(&file.folder));
    if is_owner {
        return Ok(());
    }

    let listed = servers_at(address);
    let owner = match listed.iter().find(|server| server.folder != file.folder) {
        Some(other) => describe(&other.endpoint),
        None => "another process".to_owned(),
    };
    let is_listed_itself = listed.iter().any(|server| server.folder == file.folder);
    Err(ConnectError::Absent(if is_listed_itself {
        format!(
            "it runs in another container or on another machine, and here {address} belongs to \
             {owner}"
        )
    } else {
        format!(
            "its file rpc-address was copied, or is left from a killed run, and {address} belongs \
             to {owner}"
        )
    }))
}

/// Fails if `address`, where the RPC server of the node on `port` is only guessed to be, is known
/// to belong to another of the user's nodes or clusters.
pub(super) fn check_guess(address: &str, port: u16) -> Result<(), ConnectError> {
    let query = Query::node(address);
    let Query::Address(guessed) = query else { return Ok(()) };
    match find(&query).servers().iter().find(|server| guessed.is(&server.endpoint.address)) {
        Some(other) => Err(ConnectError::Absent(format!(
            "none of your nodes has port {port}, and the RPC server on {address} belongs to {}",
            describe(&other.endpoint)
        ))),
        None => Ok(()),
    }
}

/// Returns whether a server wrote the address file `file`, judging by the fingerprints of the
/// `directories` in its handshake. Returns `None` if they don't settle that.
fn by_greeting(file: &AddressFile, directories: Option<&[Fingerprint]>) -> Option<bool> {
    if directories?.contains(file.fingerprint.as_ref()?) {
        return Some(true);
    }
    // A mismatch proves nothing if the fingerprints are from another machine.
    is_on_this_machine(&file.endpoint.address).then_some(false)
}

/// Returns whether the server that wrote `file` is among `listed`, the user's running servers at
/// that address, or `None` if the list can't tell.
fn by_list(file: &AddressFile, listed: &[AddressFile]) -> Option<bool> {
    let mut verdict = None;
    for server in listed {
        let directory = server.endpoint.directory.as_ref().unwrap_or(&server.folder);
        let current = Fingerprint::of(directory);
        let matches = file.fingerprint == current || file.fingerprint == server.fingerprint;
        if file.fingerprint.is_some() && matches {
            return Some(true);
        }

        // A server whose directory is gone proves nothing: it may have been renamed to the file's.
        if current.is_some() {
            verdict = Some(false);
        }
    }
    verdict
}

fn is_on_this_machine(address: &str) -> bool {
    let Ok(mut address) = address.parse::<SocketAddr>() else { return false };
    address.set_port(0);
    // Only an address of this machine can be bound.
    address.ip().is_loopback() || UdpSocket::bind(address).is_ok()
}

/// Describes the owner of an RPC server for a message, as in `the cluster in /home/ann/lab`.
fn describe(server: &Endpoint) -> String {
    match (&server.node, &server.directory) {
        (Some(_), Some(directory)) => format!("the node in {}", directory.display()),
        (Some(node), None) => format!("the node on {node}"),
        (None, Some(directory)) => format!("the cluster in {}", directory.display()),
        (None, None) => "another cluster".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::store::DataDirectory;
    use rumormill_node::store::limits::LOCK_FILE;
    use std::fs;
    use std::path::Path;

    /// No server listens there, so no list has it.
    const ADDRESS: &str = "127.0.0.1:0";

    /// The files in a data directory.
    fn data_directory(path: &Path) -> AddressFile {
        fs::create_dir(path).unwrap();
        fs::write(path.join("rpc-address"), format!("{ADDRESS}\n")).unwrap();
        AddressFile::read(path).unwrap()
    }

    /// The same on the list, for the server of a data directory.
    fn listed(path: &Path, of: &AddressFile) -> AddressFile {
        data_directory(path);
        fs::write(path.join("node"), format!("127.0.0.1:8080\n{}\n", of.folder.display())).unwrap();
        AddressFile::read(path).unwrap()
    }

    #[test]
    fn list_tells_whose_server_it_is() {
        let home = tempfile::tempdir().unwrap();
        let original = data_directory(&home.path().join("original"));
        let copy = data_directory(&home.path().join("copy"));
        let list = [listed(&home.path().join("1-9080-0"), &original)];

        assert_eq!(by_list(&original, &list), Some(true));
        assert_eq!(by_list(&list[0], &list), Some(true));
        assert_eq!(by_list(&copy, &list), Some(false));
        assert_eq!(by_list(&copy, &[]), None);

        let renamed = home.path().join("renamed");
        fs::rename(&original.folder, &renamed).unwrap();
        assert_eq!(by_list(&AddressFile::read(&renamed).unwrap(), &list), None);
    }

    #[test]
    fn unlisted_server_without_fingerprints_counts_only_for_a_directory_in_use() {
        let home = tempfile::tempdir().unwrap();
        let running = data_directory(&home.path().join("running"));
        let _lock = DataDirectory::open(&running.folder).unwrap();
        assert_eq!(check(&running, None), Ok(()));
        assert!(check(&running, Some(&[])).is_err(), "a server that knows goes first");

        let killed = data_directory(&home.path().join("killed"));
        fs::write(killed.folder.join(LOCK_FILE), "1\n").unwrap();
        assert!(check(&killed, None).is_err());
    }
}
