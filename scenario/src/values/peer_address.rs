//! The address of a peer as people write it.

use rumormill_node::chain::NodeId;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::str::FromStr;

/// The hint in error messages on how to write a peer's address.
pub const PEER_FORMAT: &str = "write host:port, as in 127.0.0.1:8080, localhost:8080 or [::1]:8080";

/// A peer to dial: `host:port`, `id@host:port`, or only the port of a peer on this machine. Host
/// names are resolved whenever the node dials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerAddress {
    /// An IP address or a host name, without brackets. A link-local address ends with its
    /// interface, as in `fe80::1%eth0`.
    pub host: String,
    /// The peer's port, which is never 0.
    pub port: u16,
    /// The id that the node at this address must have, if one is given.
    pub id: Option<NodeId>,
}

impl PeerAddress {
    /// Returns the peer's socket address, or `None` if its host is a name that must be resolved
    /// first.
    pub fn socket_address(&self) -> Option<SocketAddr> {
        match self.host.parse() {
            Ok(ip) => Some(SocketAddr::new(ip, self.port)),
            // The system knows the number of the interface. This asks no name server.
            Err(_) if self.host.contains('%') => {
                (self.host.as_str(), self.port).to_socket_addrs().ok()?.next()
            }
            Err(_) => None,
        }
    }
}

impl fmt::Display for PeerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(id) = &self.id {
            write!(f, "{id}@")?;
        }
        // Only IPv6 addresses contain a colon.
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl FromStr for PeerAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some((id, address)) = text.split_once('@') {
            let id = id.parse().map_err(|_| {
                format!("{id:?} is not a node id: expected 64 hexadecimal digits before the @")
            })?;
            return Ok(Self { id: Some(id), ..address.parse()? });
        }
        // The dashboard calls a node on this machine `:8080`.
        let port = text.strip_prefix(':').unwrap_or(text);
        if !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit()) {
            return format!("{}:{port}", Ipv4Addr::LOCALHOST).parse();
        }
        if let Some(error) = missing_brackets(text) {
            return Err(error);
        }
        let Some((host, port)) = text.rsplit_once(':') else {
            return Err(if text.is_empty() {
                format!("empty: {PEER_FORMAT}")
            } else {
                format!("the port is missing: {PEER_FORMAT}")
            });
        };
        let port = match port.parse::<u32>() {
            Ok(port @ 1..=65_535) => port as u16,
            Ok(_) => {
                return Err(format!(
                    "the port {port} is out of range: a peer's port is from 1 to 65535"
                ));
            }
            Err(_) => return Err(format!("the port {port:?} is not a number: {PEER_FORMAT}")),
        };
        let bracketed = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
        if let Some(inner) = bracketed {
            let (address, interface) = inner
                .split_once('%')
                .map_or((inner, None), |(address, name)| (address, Some(name)));
            let peer = Self { host: inner.to_owned(), port, id: None };
            return match (address.parse::<Ipv6Addr>(), interface) {
                (Err(_), _) => {
                    Err(format!("{address:?} in brackets is not an IPv6 address: {PEER_FORMAT}"))
                }
                (Ok(_), Some(name)) if peer.socket_address().is_none() => Err(format!(
                    "this machine has no network interface {name:?}: list them with `ip link`"
                )),
                (Ok(ip), None) if ip.is_unicast_link_local() => Err(format!(
                    "the link-local address {ip} needs its network interface, as in \
                     [{ip}%eth0]:{port}"
                )),
                (Ok(_), _) => Ok(peer),
            };
        }
        let is_host = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
        if host.is_empty() || !host.chars().all(is_host) {
            return Err(format!(
                "{host:?} is neither an IP address nor a host name: {PEER_FORMAT}"
            ));
        }
        // Only digits and dots, but not an address: a typo such as 127.0.0.256, which must not be
        // sent to a name server.
        if host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
            && host.parse::<IpAddr>().is_err()
        {
            return Err(format!(
                "{host:?} is not an IPv4 address (four numbers from 0 to 255): {PEER_FORMAT}"
            ));
        }
        Ok(Self { host: host.to_owned(), port, id: None })
    }
}

impl<'de> Deserialize<'de> for PeerAddress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(|error| de::Error::custom(format_args!("{text:?}: {error}")))
    }
}

impl Serialize for PeerAddress {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Returns the error for an IPv6 address that lacks brackets, with or without a port. `::1:80` can
/// be either.
fn missing_brackets(text: &str) -> Option<String> {
    const BRACKETS: &str = "an IPv6 address must be in brackets";
    let is_address = text.parse::<Ipv6Addr>().is_ok();
    let with_port = text.rsplit_once(':').filter(|(host, port)| {
        host.parse::<Ipv6Addr>().is_ok()
            && port.bytes().all(|byte| byte.is_ascii_digit())
            && port.parse::<u16>().is_ok_and(|port| port > 0)
    });
    match with_port {
        Some((host, port)) if is_address => Some(format!(
            "{BRACKETS}: write [{host}]:{port}, or [{text}]:8080 if {port} is part of the address"
        )),
        Some((host, port)) => Some(format!("{BRACKETS}: write [{host}]:{port}")),
        None => {
            is_address.then(|| format!("{BRACKETS} and followed by a port: write [{text}]:8080"))
        }
    }
}
