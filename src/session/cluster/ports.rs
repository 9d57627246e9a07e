//! The ports of a cluster's nodes: whether they are free, and what has to be forgotten when the
//! nodes leave them.

use crate::error::CliError;
use crate::local::node_directories;
use rumormill_node::net::bind_tcp;
use rumormill_node::store::AddressFile;
use rumormill_scenario::preset::TransportKind;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::time::{Duration, Instant};

/// How long to wait for a port of `--port` to become free.
const BIND_TIMEOUT: Duration = Duration::from_secs(1);

/// Checks that this many ports from `first` on exist and are free.
pub(super) fn check(first: u16, count: usize, transport: TransportKind) -> Result<(), CliError> {
    let last = usize::from(first) + count.saturating_sub(1);
    let Ok(last) = u16::try_from(last) else {
        return Err(CliError::Usage(format!(
            "--port {first}: {count} nodes would need ports up to {last}, but the highest is 65535"
        )));
    };

    // Retry for a moment, because the processes of a killed cluster may still hold their ports.
    let deadline = Instant::now() + BIND_TIMEOUT;
    for port in first..=last {
        while let Err(error) = try_bind(port, transport) {
            if Instant::now() >= deadline {
                let error = format!(
                    "--port {first}: a node cannot listen on port {port}: {error}. Choose another \
                     --port"
                );
                return Err(CliError::Runtime(error));
            }
            std::thread::sleep(BIND_TIMEOUT / 20);
        }
    }
    Ok(())
}

/// Returns the addresses that the nodes had in the last run and won't have in this one. `earlier`
/// has the port of each node, and `first` is the value of `--port`.
pub(super) fn vacated(
    earlier: &[Option<u16>],
    first: Option<u16>,
    transport: TransportKind,
) -> Vec<SocketAddr> {
    let mut addresses = Vec::new();
    for (index, port) in earlier.iter().enumerate() {
        let Some(port) = *port else { continue };
        let returns = match first {
            Some(first) => usize::from(first) + index == usize::from(port),
            None => try_bind(port, transport).is_ok(),
        };
        if !returns {
            addresses.push(on_loopback(port));
        }
    }
    addresses
}

/// Takes addresses out of the address books in a cluster's directory, so that the nodes don't dial
/// whoever has them now. For a copy of a cluster, that is usually the original.
pub(super) fn forget(addresses: &[SocketAddr], cluster: &Path) {
    if addresses.is_empty() {
        return;
    }

    for directory in node_directories(cluster) {
        let file = AddressFile::in_directory(&directory);
        let (Some(mut book), _) = file.load() else { continue };
        book.anchors.retain(|anchor| !addresses.contains(anchor));
        book.addresses.retain(|entry| !addresses.contains(&entry.address));
        // Ignore errors, because an address that stays costs only a refused handshake.
        let _ = file.save(&book);
    }
}

fn try_bind(port: u16, transport: TransportKind) -> io::Result<()> {
    let address = on_loopback(port);
    if transport == TransportKind::Quic {
        UdpSocket::bind(address).map(drop)
    } else {
        bind_tcp(address).map(drop)
    }
}

fn on_loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}
