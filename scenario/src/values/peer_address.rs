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
            // The system resolves the interface's name to its number, without asking a name server.
            Err(_) if self.host.contains('%') => {
                (self.host.as_str(), self.port).to_socket_addrs().ok()?.next()
            }
            Err(_) => None,
        }
    }

    /// Returns whether dialing the peer uses the loopback interface, as far as that can be told
    /// without a name server. Dialing an unspecified address, such as `0.0.0.0`, does too.
    pub fn is_loopback(&self) -> bool {
        if let Ok(ip) = self.host.parse::<IpAddr>() {
            let ip = ip.to_canonical();
            return ip.is_loopback() || ip.is_unspecified();
        }
        // RFC 6761 reserves `localhost` and all the names below it.
        let top_level = self.host.trim_end_matches('.').rsplit('.').next();
        top_level.is_some_and(|label| label.eq_ignore_ascii_case("localhost"))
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

        // A bare port means this machine, as does `:8080`, which is the dashboard's name for it.
        let port = text.trim_prefix(':');
        if !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit()) {
            return format!("{}:{port}", Ipv4Addr::LOCALHOST).parse();
        }

        if let Some(error) = missing_brackets(text) {
            return Err(error);
        }
        let Some((host, port)) = text.rsplit_once(':') else {
            let problem = if text.is_empty() { "empty" } else { "the port is missing" };
            return Err(format!("{problem}: {PEER_FORMAT}"));
        };
        let port = parse_port(port)?;

        if let Some(bracketed) = host.strip_circumfix('[', ']') {
            return ipv6_peer(bracketed, port);
        }
        check_host(host)?;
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

fn parse_port(text: &str) -> Result<u16, String> {
    match text.parse::<u32>() {
        Ok(port @ 1..=65_535) => Ok(port as u16),
        Ok(_) => Err(format!("the port {text} is out of range: a peer's port is from 1 to 65535")),
        Err(_) => Err(format!("the port {text:?} is not a number: {PEER_FORMAT}")),
    }
}

/// Checks a host that was written in brackets, which is an IPv6 address and perhaps `%` and an
/// interface. Returns the peer with that host.
fn ipv6_peer(host: &str, port: u16) -> Result<PeerAddress, String> {
    let (address, interface) = match host.split_once('%') {
        Some((address, name)) => (address, Some(name)),
        None => (host, None),
    };
    let Ok(ip) = address.parse::<Ipv6Addr>() else {
        return Err(format!("{address:?} in brackets is not an IPv6 address: {PEER_FORMAT}"));
    };

    let peer = PeerAddress { host: host.to_owned(), port, id: None };
    match interface {
        Some(name) if peer.socket_address().is_none() => {
            Err(format!("this machine has no network interface {name:?}: list them with `ip link`"))
        }
        None if ip.is_unicast_link_local() => Err(format!(
            "the link-local address {ip} needs its network interface, as in [{ip}%eth0]:{port}"
        )),
        _ => Ok(peer),
    }
}

/// Checks that a host without brackets is a name or an IPv4 address.
fn check_host(host: &str) -> Result<(), String> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
    if host.is_empty() || !host.chars().all(is_allowed) {
        return Err(format!("{host:?} is neither an IP address nor a host name: {PEER_FORMAT}"));
    }

    // A mistyped address, such as 127.0.0.256, must not be sent to a name server.
    let is_numeric = host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    if is_numeric && host.parse::<IpAddr>().is_err() {
        return Err(format!(
            "{host:?} is not an IPv4 address (four numbers from 0 to 255): {PEER_FORMAT}"
        ));
    }
    Ok(())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_out_of_range_is_quoted_as_typed() {
        for text in ["00", "065536"] {
            let error = parse_port(text).unwrap_err();
            assert!(error.starts_with(&format!("the port {text} is out of range")), "{error}");
        }
    }
}
