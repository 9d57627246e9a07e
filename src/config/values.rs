//! Types and parsers of the values of arguments. clap adds the argument and the value to each
//! error.

use rumormill_node::chain::limits::{COIN, DEFAULT_TRIES_PER_SECOND};
use rumormill_node::chain::{ChainId, ChainSpec, SealKind, Stream};
use rumormill_scenario::class::{MAX_NAME, is_in_name};
use rumormill_scenario::limits::{MAX_CONNECTIONS, MAX_TRIES};
use rumormill_scenario::state::limits::SPEEDS;
pub(crate) use rumormill_scenario::values::PeerAddress;
use rumormill_scenario::values::{PEER_FORMAT, Speed, parse_duration, parse_moment, parse_size};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::Value;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::num::NonZeroUsize;
use std::str::FromStr;
use std::time::Duration;

/// Deserializes a string that the parser of the argument accepts, so that files and variables
/// accept the same values.
pub(super) fn checked<'de, T: FromStr<Err = String>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<String, D::Error> {
    let text = String::deserialize(deserializer)?;
    text.parse::<T>().map_err(|error| de::Error::custom(format_args!("{text:?}: {error}")))?;
    Ok(text)
}

/// Parses a port to listen on. Port 0 lets the system choose a free one.
pub(crate) fn port(text: &str) -> Result<u16, String> {
    text.parse().map_err(|_| {
        let is_number = !text.is_empty()
            && text.trim_start_matches(['-', '+']).bytes().all(|byte| byte.is_ascii_digit());
        let error = if text.contains(':') {
            "this looks like a peer. The port to listen on comes first, then the peers, as in \
             `node 8081 127.0.0.1:8080`"
        } else if is_number {
            "out of range: choose a port from 1 to 65535, or 0 for any free one"
        } else {
            "not a port: write a number from 1 to 65535, or 0 for any free one"
        };
        error.to_owned()
    })
}

/// Parses an amount of coins into hundredths of a coin.
#[cfg(feature = "wallet")]
pub(crate) fn coins(text: &str) -> Result<u64, String> {
    rumormill_scenario::values::parse_coins(text).map_err(str::to_owned)
}

/// A host name that resolves to addresses of nodes: `host` or `host:port`.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct DnsSeed(#[serde(deserialize_with = "checked::<DnsSeed, _>")] pub String);

impl FromStr for DnsSeed {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const FORMAT: &str = "write a host name with or without a port, as in seed.example.org or \
                              seed.example.org:8080";
        if text.is_empty() {
            return Err(format!("empty: {FORMAT}"));
        }
        let host = text.strip_prefix('[').and_then(|rest| rest.split(']').next()).unwrap_or(text);
        let without_interface = host.split('%').next().unwrap_or(host);
        if without_interface.parse::<IpAddr>().is_ok() || text.parse::<SocketAddr>().is_ok() {
            return Err(format!("this is an IP address: add it to the peers, or {FORMAT}"));
        }
        let with_port = if text.contains(':') { text.to_owned() } else { format!("{text}:1") };
        with_port.parse::<PeerAddress>().map_err(|error| error.replace(PEER_FORMAT, FORMAT))?;
        Ok(Self(text.to_owned()))
    }
}

/// The public `host:port` at which other nodes can reach this one.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(try_from = "String")]
pub(crate) struct PublicAddress(pub PeerAddress);

impl FromStr for PublicAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const FORMAT: &str =
            "write the outer host and port, as in 203.0.113.7:9000 or home.example.org:9000";
        if text.contains('@') || !text.contains(':') {
            return Err(format!("expected host:port: {FORMAT}"));
        }
        let address =
            text.parse::<PeerAddress>().map_err(|error| error.replace(PEER_FORMAT, FORMAT))?;
        if address
            .socket_address()
            .is_some_and(|address| address.ip().is_unspecified() || address.ip().is_multicast())
        {
            return Err(format!("nobody can dial {}: {FORMAT}", address.host));
        }
        Ok(Self(address))
    }
}

impl TryFrom<String> for PublicAddress {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

/// A node's name on the dashboard.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct NodeName(#[serde(deserialize_with = "checked::<NodeName, _>")] pub String);

impl FromStr for NodeName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let length = text.chars().count();
        if !(1..=MAX_NAME).contains(&length) {
            return Err(format!("{length} characters: 1 to {MAX_NAME} are allowed"));
        }
        if !text.chars().all(is_in_name) {
            return Err("Latin letters, digits, '-', '_' and '.' are allowed".to_owned());
        }
        Ok(Self(text.to_owned()))
    }
}

/// Parses an IP address to listen on, without a port.
pub(crate) fn listen_address(text: &str) -> Result<IpAddr, String> {
    const FORMAT: &str =
        "write an address of this machine, as in 127.0.0.1, 0.0.0.0 (all IPv4) or :: (all)";
    let address = text.strip_circumfix('[', ']').unwrap_or(text);
    let without_interface = address.split('%').next().unwrap_or(address);
    if without_interface.parse::<Ipv6Addr>().is_ok_and(|address| address.is_unicast_link_local()) {
        return Err("a link-local address belongs to one interface: write :: to listen on all \
                    addresses"
            .to_owned());
    }
    address.parse().map_err(|_| match text.parse::<SocketAddr>() {
        Ok(_) => format!("write the address without a port, which is the first argument; {FORMAT}"),
        Err(_) => format!("not an address: {FORMAT}"),
    })
}

/// An integer from `MIN` to `MAX`.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(try_from = "u64")]
pub(crate) struct Number<const MIN: u64, const MAX: u64>(pub u64);

impl<const MIN: u64, const MAX: u64> TryFrom<u64> for Number<MIN, MAX> {
    type Error = String;

    fn try_from(number: u64) -> Result<Self, String> {
        if (MIN..=MAX).contains(&number) {
            Ok(Self(number))
        } else {
            Err(format!("{number} is out of range: write an integer from {MIN} to {MAX}"))
        }
    }
}

impl<const MIN: u64, const MAX: u64> FromStr for Number<MIN, MAX> {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number =
            text.parse::<u64>().map_err(|_| format!("write an integer from {MIN} to {MAX}"))?;
        number.try_into()
    }
}

/// Parses the miner's hash rate, in hashes per second.
pub(crate) fn tries(text: &str) -> Result<Number<1, MAX_TRIES>, String> {
    text.parse().map_err(|error| format!("{error}. To turn mining off, use --no-mine"))
}

/// The limit on inbound connections from one IP address, or `None` for no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MaxPerIp(pub Option<usize>);

const UNLIMITED: &str = "unlimited";

impl FromStr for MaxPerIp {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == UNLIMITED {
            return Ok(Self(None));
        }
        let Number(limit) = text
            .parse::<Number<1, MAX_CONNECTIONS>>()
            .map_err(|error| format!("{error}, or {UNLIMITED}"))?;
        Ok(Self(usize::try_from(limit).ok()))
    }
}

impl<'de> Deserialize<'de> for MaxPerIp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = match Value::deserialize(deserializer)? {
            Value::String(text) => text,
            value => value.to_string(),
        };
        text.parse().map_err(de::Error::custom)
    }
}

impl Serialize for MaxPerIp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Some(limit) => limit.serialize(serializer),
            None => serializer.serialize_str(UNLIMITED),
        }
    }
}

/// Parses a positive duration, such as `30s`.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    const FORMAT: &str = "write a number and a unit, as in 250ms, 30s, 5m or 7days";
    match parse_duration(text) {
        Some(Duration::ZERO) => Err(format!("the duration must be longer than 0: {FORMAT}")),
        Some(duration) => Ok(duration),
        None if text.strip_prefix('-').is_some_and(|rest| parse_duration(rest).is_some()) => {
            Err(format!("the duration must not be negative: {FORMAT}"))
        }
        None if parse_duration(&text.replace(',', ".")).is_some() => {
            Err("write decimals with a point, not with a comma, as in 1.5s".to_owned())
        }
        None => Err(format!("not a duration: {FORMAT}")),
    }
}

/// Parses a time since the start of a run, such as `1:10`.
pub(crate) fn moment(text: &str) -> Result<Duration, String> {
    parse_moment(text)
        .ok_or_else(|| "write a time since the start of the run, as in 1:10 or 70s".to_owned())
}

/// Parses a positive file size, such as `100MB`, into bytes.
pub(crate) fn file_size(text: &str) -> Result<u64, String> {
    parse_size(text)
        .filter(|size| *size > 0)
        .ok_or_else(|| "write a size such as 100MB or 2GiB".to_owned())
}

/// The chains that single nodes can be on. Nodes on different ones cannot be peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ChainName {
    /// Proof of work, a block every 4 s
    Lab,
    /// Proof of space: a miner's share of the blocks follows the size of its plot
    Space,
    /// A lottery in which all miners have the same chance, without any work
    Clock,
    /// Three streams of blocks: every 10 s, every second and every 100 ms
    Tristream,
}

impl ChainName {
    pub(crate) fn spec(self) -> ChainSpec {
        let lab = ChainSpec::lab();
        let tries = DEFAULT_TRIES_PER_SECOND;
        match self {
            Self::Lab => lab,
            Self::Space => ChainSpec {
                chain: ChainId(2),
                seal: SealKind::Space,
                initial_difficulty: tries,
                ..lab
            },
            Self::Clock => {
                ChainSpec { chain: ChainId(3), seal: SealKind::Clock, initial_difficulty: 1, ..lab }
            }
            Self::Tristream => {
                // The initial difficulties assume that each stream gets a third of the first
                // miner's hashes.
                let stream = |block_time_ms: u64, max_transactions, reward| Stream {
                    seal: SealKind::Work,
                    block_time_ms,
                    initial_difficulty: (block_time_ms * tries / 3_000).max(1),
                    reward: reward * COIN,
                    max_transactions,
                };
                let Stream { block_time_ms, initial_difficulty, .. } = stream(10_000, 10_000, 50);
                let more_streams = vec![stream(1_000, 5_000, 25), stream(100, 1_000, 0)];
                ChainSpec {
                    chain: ChainId(4),
                    block_time_ms,
                    initial_difficulty,
                    more_streams,
                    ..lab
                }
            }
        }
    }
}

/// Parses the speed of a replay, from 0.1x to 100x, or `max`.
pub(crate) fn replay_speed(text: &str) -> Result<Speed, String> {
    match text.parse::<Speed>() {
        Ok(Speed::FULL) => Ok(Speed::FULL),
        Ok(speed) if (SPEEDS.0..=SPEEDS.1).contains(&speed.percent()) => Ok(speed),
        _ => Err("write a factor from 0.1x to 100x, as in 0.5x or 10x, or max".to_owned()),
    }
}

/// Parses the value of `--jobs`: how many runs take place in parallel.
pub(crate) fn jobs(text: &str) -> Result<NonZeroUsize, &'static str> {
    text.parse().map_err(|_| "write a number of at least 1, or omit --jobs to use all cores")
}

pub(crate) fn run_seed(text: &str) -> Result<u64, String> {
    text.parse().map_err(|_| format!("not a seed: write an integer from 0 to {}", u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv6Addr;

    /// Checks that each text is rejected with an error that contains the words next to it.
    fn assert_errors<T: std::fmt::Debug>(
        parse: impl Fn(&str) -> Result<T, String>,
        cases: &[(&str, &str)],
    ) {
        for (text, words) in cases {
            let error = parse(text).unwrap_err();
            assert!(error.contains(words), "{text}: {error}");
        }
    }

    #[test]
    fn port_is_a_number_in_range() {
        assert_eq!(port("8080"), Ok(8_080));
        assert_eq!(port("0"), Ok(0));
        let errors = [
            ("65536", "out of range"),
            ("-1", "out of range"),
            ("99999999999999999999", "out of range"),
            ("http", "not a port"),
            ("", "not a port"),
            ("127.0.0.1:8080", "looks like a peer"),
        ];
        assert_errors(port, &errors);
    }

    #[test]
    fn peer_is_a_host_and_a_port() {
        for (text, shown) in [
            ("127.0.0.1:8080", "127.0.0.1:8080"),
            ("[::1]:8080", "[::1]:8080"),
            ("node-1.example:8080", "node-1.example:8080"),
        ] {
            assert_eq!(text.parse::<PeerAddress>().unwrap().to_string(), shown);
        }
        assert_eq!("8080".parse::<PeerAddress>().unwrap().to_string(), "127.0.0.1:8080");
        assert_eq!("localhost:1".parse::<PeerAddress>().unwrap().to_string(), "localhost:1");
        assert_eq!("[::1]:1".parse::<PeerAddress>().unwrap().to_string(), "[::1]:1");
    }

    #[test]
    fn outer_address_has_a_host_that_can_be_dialed() {
        assert_eq!("home.example.org:9000".parse::<PublicAddress>().unwrap().0.port, 9_000);
        let errors = [
            ("9000", "host:port"),
            ("home.example.org", "host:port"),
            ("0.0.0.0:9000", "nobody can dial"),
            ("a:0", "range"),
        ];
        assert_errors(str::parse::<PublicAddress>, &errors);
    }

    #[test]
    fn invalid_peer_is_explained() {
        let errors = [
            ("127.0.0.1", "the port is missing"),
            ("80800", "out of range"),
            ("", "empty"),
            ("::1", "in brackets"),
            ("fe80::1", "[fe80::1]:8080"),
            ("::1:8080", "write [::1]:8080, or [::1:8080]:8080 if 8080 is part of the address"),
            ("::1:18080", "write [::1]:18080"),
            ("fe80::1:80", "write [fe80::1]:80"),
            ("::1:0", "write [::1:0]:8080"),
            ("[::1]", "not a number"),
            ("[::x]:8080", "not an IPv6 address"),
            ("127.0.0.1:0", "out of range"),
            ("127.0.0.1:65536", "out of range"),
            ("127.0.0.1:http", "not a number"),
            ("127.0.0.256:8080", "not an IPv4 address"),
            ("127.0.1:8080", "not an IPv4 address"),
            ("a b:8080", "neither an IP address nor a host name"),
            ("a b:8080", "neither an IP address nor a host name"),
            ("http://x:8080", "neither an IP address nor a host name"),
        ];
        assert_errors(str::parse::<PeerAddress>, &errors);
    }

    #[test]
    fn dns_seed_is_a_host_name() {
        for valid in ["seed.example.org", "seed.example.org:8080", "localhost"] {
            assert_eq!(valid.parse::<DnsSeed>().unwrap().0, valid);
        }
        let errors = [
            ("", "empty"),
            ("127.0.0.1", "to the peers"),
            ("127.0.0.1:8080", "to the peers"),
            ("[::1]:8080", "to the peers"),
            ("::1", "to the peers"),
            ("a b", "write a host name"),
            ("seed:99999", "out of range"),
            ("seed:x", "write a host name"),
            ("300.0.0.1", "not an IPv4 address"),
        ];
        assert_errors(str::parse::<DnsSeed>, &errors);
    }

    #[test]
    fn other_values_are_checked() {
        assert_eq!(listen_address("::").unwrap(), IpAddr::from(Ipv6Addr::UNSPECIFIED));
        assert_eq!(listen_address("[::1]").unwrap(), IpAddr::from(Ipv6Addr::LOCALHOST));
        assert_errors(
            listen_address,
            &[("127.0.0.1:8080", "first argument"), ("lo", "not an address")],
        );
        assert_eq!(tries("2000").unwrap().0, 2_000);
        assert_errors(
            tries,
            &[("0", "--no-mine"), ("99999999", "out of range"), ("fast", "integer from 1 to")],
        );
        assert_eq!("unlimited".parse(), Ok(MaxPerIp(None)));
        assert_eq!("4".parse(), Ok(MaxPerIp(Some(4))));
        assert_errors(
            str::parse::<MaxPerIp>,
            &[("0", "from 1 to 1000, or unlimited"), ("none", "or unlimited")],
        );
        assert_eq!("alice-1".parse::<NodeName>().unwrap().0, "alice-1");
        assert_errors(
            str::parse::<NodeName>,
            &[("", "1 to 16"), ("seventeen-letters", "1 to 16"), ("a b", "are allowed")],
        );
        assert_eq!(duration("1m 30s").unwrap(), Duration::from_secs(90));
        assert_errors(
            duration,
            &[
                ("0s", "longer than 0"),
                ("-5s", "must not be negative"),
                ("30", "not a duration"),
                ("1,5s", "with a point"),
            ],
        );
        assert_eq!(run_seed("18446744073709551615"), Ok(u64::MAX));
        assert_errors(run_seed, &[("abc", "integer from 0 to 18446744073709551615")]);
    }

    #[test]
    fn replay_speed_is_a_factor_in_range() {
        for (text, percent) in
            [("1", 100), ("2x", 200), ("0.1x", 10), ("100x", 10_000), (".5x", 50)]
        {
            assert_eq!(replay_speed(text).unwrap().percent(), percent, "{text}");
        }
        assert_eq!(replay_speed("max"), Ok(Speed::FULL));

        let invalid = ["", "x", "-1x", "fast", "nan", "0", "0.05x", "101x", "2xx", "1.2.3"];
        assert_errors(replay_speed, &invalid.map(|text| (text, "0.1x to 100x")));
    }
}
