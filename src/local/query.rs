//! Parses what a user gives to name a node or a cluster, and matches it against the known ones.

use super::{AddressFile, ClusterPath, Local, NodeIdentity, node_name};
use std::io;
use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::Path;

const LOOPBACK: &str = "127.0.0.1";
/// The host names that mean this machine. The dashboard calls a local node `:8081`, and one that
/// accepts other machines prints its address as `0.0.0.0:8081`.
const THIS_MACHINE: [&str; 3] = ["", "0.0.0.0", "[::]"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Query<'a> {
    /// All of the user's nodes and clusters, because none was named.
    Any,
    /// The node or cluster with this address, which is that of a single node or of an RPC server.
    Address(Address<'a>),
    /// The single node with this name or id, or else a directory of this name that has no address
    /// file.
    Name(&'a str),
    Directory(&'a Path),
    /// The nodes and clusters that still run, although their data directory at this path has been
    /// deleted.
    DeletedFrom(&'a Path),
    /// The cluster on sockets that is run by the process with this id.
    ClusterProcess(u32),
    /// The running clusters on sockets in which a node has listened on this port.
    ClusterPort(u16),
    /// The cluster that runs in this data directory.
    ClusterIn(&'a Path),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Address<'a> {
    /// The host name or IP address, or `None` for any address of this machine.
    host: Option<&'a str>,
    pub port: u16,
    /// Whether the address was written as a URL. That means the RPC server on exactly this port,
    /// unless a known node on this machine listens for peers there.
    pub is_url: bool,
}

impl<'a> Query<'a> {
    /// Reads a NODE argument. A text that can be several things is an address first, then a
    /// directory with an address file, and then a name.
    pub(crate) fn node(text: &'a str) -> Self {
        if let Some(address) = Address::parse(text) {
            Self::Address(address)
        } else if AddressFile::read(Path::new(text)).is_some() {
            Self::Directory(Path::new(text))
        } else {
            Self::Name(text)
        }
    }

    /// Returns the cluster directory that a NODE argument points into, if it is such a path. That
    /// takes precedence over any node with the same name.
    pub(crate) fn cluster(text: &str) -> Option<ClusterPath> {
        if Address::parse(text).is_some() { None } else { ClusterPath::of(Path::new(text)) }
    }

    pub(crate) fn port(port: u16) -> Self {
        Self::Address(Address { host: None, port, is_url: false })
    }

    /// Returns whether this query matches a known node or cluster. A running server's file takes
    /// precedence over the roster, which may describe an earlier run.
    pub(super) fn matches(&self, local: &Local) -> bool {
        match (self, &local.server, &local.entry) {
            (Self::Any, ..) => true,
            (Self::Address(address), Some(AddressFile { endpoint, .. }), _) => {
                address.is(&endpoint.address) || address.is_node(local)
            }
            (Self::Address(address), None, _) => address.is_node(local),
            (Self::Name(name), Some(AddressFile { endpoint, identity, .. }), _) => identity
                .as_ref()
                .is_some_and(|identity| is_called(identity, name, &endpoint.name())),
            (Self::Name(name), None, Some(entry)) => {
                is_called(&entry.identity(), name, &entry.source())
            }
            _ => false,
        }
    }
}

impl<'a> Address<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        // The address of a server is printed as a URL.
        let url = text.strip_prefix("http://").or_else(|| text.strip_prefix("ws://"));
        let text = url.map_or(text, |rest| rest.trim_end_matches('/'));

        let (host, port) = text.rsplit_once(':').unwrap_or(("", text));
        Some(Self {
            host: (!THIS_MACHINE.contains(&host)).then_some(host),
            port: port.parse().ok()?,
            is_url: url.is_some(),
        })
    }

    /// Returns whether this address matches one that is written in a file.
    pub(crate) fn is(&self, written: &str) -> bool {
        let Some(written) = Address::parse(written) else { return false };
        let is_same_host = match self.host {
            None => true,
            Some("localhost") => written.host == Some(LOOPBACK),
            host => written.host == host,
        };
        is_same_host && written.port == self.port
    }

    /// Returns whether the host is an address or a name of this machine.
    pub(crate) fn is_on_this_machine(&self) -> bool {
        let mut addresses = self.with_port(self.port).to_socket_addrs().unwrap_or_default();
        addresses
            .any(|address| address.ip().is_loopback() || is_own_source(address).unwrap_or(false))
    }

    /// Returns whether `local` listens for peers on this address's port, whatever the host.
    pub(super) fn has_peer_port_of(&self, local: &Local) -> bool {
        let any_host = Address { host: None, ..*self };
        any_host.is_node(local)
    }

    /// Returns whether `local` listens for peers at this address.
    fn is_node(&self, local: &Local) -> bool {
        match (&local.server, &local.entry) {
            (Some(server), _) => server.endpoint.node.as_deref().is_some_and(|node| self.is(node)),
            (None, Some(entry)) => self.is(&entry.address.to_string()),
            (None, None) => false,
        }
    }

    /// Formats this address's host with another port, as HOST:PORT.
    pub(crate) fn with_port(&self, port: u16) -> String {
        format!("{}:{port}", self.host.unwrap_or(LOOPBACK))
    }
}

/// Returns whether an address belongs to this machine, by checking whether the system would use it
/// as the source for sending to it. No packet is sent. That it can be bound isn't enough, because
/// some machines allow that for any address.
fn is_own_source(address: SocketAddr) -> io::Result<bool> {
    let socket = UdpSocket::bind(if address.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" })?;
    socket.connect(address)?;
    Ok(socket.local_addr()?.ip() == address.ip())
}

pub(crate) fn is_called(node: &NodeIdentity, text: &str, port: &str) -> bool {
    node_name::is_called(node.name.as_deref(), &node.id, text, |suffix| suffix == port)
}

/// Shortens a loopback address to its port, however it is written. Other text is returned
/// unchanged.
pub(crate) fn local_name(address: &str) -> &str {
    ["127.0.0.1:", "localhost:", ":"]
        .into_iter()
        .find_map(|host| address.strip_prefix(host))
        .unwrap_or(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_is_called_by_all_that_is_printed_for_it() {
        let alice = NodeIdentity {
            name: Some("alice".to_owned()),
            id: format!("08081abc{}", "f".repeat(56)),
        };
        for text in ["alice", "08081abc", "8081abcf", "alice#0808", "alice#9000", &alice.id] {
            assert!(is_called(&alice, text, "9000"), "{text}");
        }
        for text in ["ali", "8081", "080", "bob#9000", "alice#9001", ""] {
            assert!(!is_called(&alice, text, "9000"), "{text}");
        }
    }

    #[test]
    fn port_alone_means_any_address_of_this_machine() {
        let means = |text, written| Address::parse(text).unwrap().is(written);
        for text in ["8081", ":8081", "localhost:8081", "127.0.0.1:8081"] {
            assert!(means(text, "127.0.0.1:8081") && !means(text, "127.0.0.1:8082"), "{text}");
        }
        assert!(
            means("8081", "10.0.0.5:8081")
                && means(":8081", "[::1]:8081")
                && means("[::1]:8081", "[::1]:8081")
        );
        assert!(
            !means("localhost:8081", "10.0.0.5:8081") && !means("10.0.0.6:8081", "10.0.0.5:8081")
        );
    }

    #[test]
    fn directory_goes_before_a_name_only_with_an_address_file() {
        let directory = tempfile::tempdir().unwrap();
        let text = directory.path().to_str().unwrap();
        assert_eq!(Query::node(text), Query::Name(text));

        std::fs::write(directory.path().join("rpc-address"), "127.0.0.1:9080\n").unwrap();
        assert_eq!(Query::node(text), Query::Directory(directory.path()));
        assert_eq!(Query::node("8081"), Query::port(8081));
        assert_eq!(Query::node("70000"), Query::Name("70000"));
    }
}
