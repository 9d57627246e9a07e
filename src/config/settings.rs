//! A node's own settings. Each field of [`NodeSettings`] is a key of `node.toml`, an argument and
//! an environment variable.

use super::NetworkName;
use super::values::{
    self, ChainName, DnsSeed, MaxPerIp, NodeName, Number, PeerAddress, PublicAddress,
};
use crate::rpc::{ListenAddress, PORT_OFFSET};
use clap::{Arg, Args, Command, FromArgMatches};
use rumormill_node::net::Transport;
use rumormill_node::proto::{
    AddressScope, Bandwidth, Config, DiscoveryConfig, HostPeer, Mining, NatTraversal, Timing,
};
use rumormill_scenario::limits::MAX_TRIES;
use rumormill_scenario::preset::NetworkProfile;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

/// A number of peer connections, up to 10,000. Each connection takes about 100 kB and an open file.
type Peers = Number<0, 10_000>;

// The doc comments are the help of the arguments, and docs/reference/configuration.md shows their
// first sentences. Of a switch and its opposite, `--help` shows the one that changes the default.
#[derive(Debug, Args, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct NodeSettings {
    /// lab (short timeouts, for a local network) or public (long timeouts and only public
    /// addresses, for the Internet)
    #[arg(long, value_name = "NAME", default_value = "lab")]
    pub profile: NetworkProfile,

    /// Port to listen on, up to 65535; 0 picks a free one
    #[arg(
        value_name = "PORT",
        value_parser = values::port,
        allow_negative_numbers = true,
        default_value = "8080"
    )]
    pub port: u16,

    /// Peers to dial, as host:port or a local port, up to 100. The node keeps trying any that it
    /// can't reach
    #[arg(value_name = "PEER", value_delimiter = ',')]
    pub peers: Vec<PeerAddress>,

    /// Join the class of a `rumormill watch --listen` at this host:port. Unless that's a loopback
    /// address or --listen is set, other machines can then connect
    #[arg(long, value_name = "PEER")]
    pub join: Option<PeerAddress>,

    /// Address to listen on; 0.0.0.0 accepts connections from other machines
    #[arg(
        long,
        value_name = "ADDR",
        value_parser = values::listen_address,
        default_value = "127.0.0.1"
    )]
    pub listen: IpAddr,

    /// Public host:port to give to peers, if your router forwards a different port
    #[arg(long, value_name = "HOST:PORT")]
    pub announce: Option<PublicAddress>,

    /// noise, tls, quic (over UDP) or plain (unencrypted). Both ends must use the same transport
    #[arg(long, value_name = "NAME", default_value = "noise")]
    pub transport: Transport,

    /// Mine blocks
    #[arg(long, hide = true, default_value = "true", overrides_with = "no_mine")]
    pub mine: bool,
    /// Do not mine
    #[arg(long, overrides_with = "mine")]
    #[serde(skip)]
    no_mine: bool,

    /// Hash rate, in hashes per second, up to 10000000
    #[arg(
        long,
        value_name = "N",
        value_parser = values::tries,
        allow_negative_numbers = true,
        default_value = "2000"
    )]
    pub tries: Number<1, MAX_TRIES>,

    /// Mining threads that share the hash rate, up to 64
    #[arg(long, value_name = "N", allow_negative_numbers = true, default_value = "1")]
    pub miner_threads: Number<1, 64>,

    /// Chain to run: lab (proof of work), space (proof of space), clock (a lottery) or tristream
    /// (three streams of blocks)
    #[arg(long, value_name = "NAME", default_value = "lab")]
    pub chain: ChainName,

    /// Name of a separate network, with its own chain and data directories
    #[arg(long, value_name = "NAME")]
    pub network: Option<NetworkName>,

    /// Plot for the `space` chain, made by `rumormill plot`
    #[arg(long, value_name = "FILE")]
    pub plot: Option<String>,

    /// Directory for the node's chain, key and node.toml. In a configuration file, the path is
    /// relative to that file
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<String>,

    /// Keep everything in memory, and start with a new key and an empty chain
    #[arg(long, default_value = "false", overrides_with = "no_ephemeral")]
    pub ephemeral: bool,
    /// Store the chain and the key
    #[arg(long, hide = true, overrides_with = "ephemeral")]
    #[serde(skip)]
    no_ephemeral: bool,

    /// Name to show on dashboards: up to 16 letters, digits, '-', '_' and '.'
    #[arg(long, value_name = "NAME")]
    pub name: Option<NodeName>,

    /// Dial the addresses in `peers`
    #[arg(long, hide = true, default_value = "true", overrides_with = "no_bootstrap")]
    pub bootstrap: bool,
    /// Do not dial the given peers
    #[arg(long, overrides_with = "bootstrap")]
    #[serde(skip)]
    no_bootstrap: bool,

    /// Dial only the given peers. Other nodes can still dial this one
    #[arg(long, default_value = "false", overrides_with = "no_fixed_peers")]
    pub fixed_peers: bool,
    /// Look for more peers than the given ones
    #[arg(long, hide = true, overrides_with = "fixed_peers")]
    #[serde(skip)]
    no_fixed_peers: bool,

    /// Host names to look up when the node needs peers, up to 100
    #[arg(long = "dns-seed", value_name = "HOST", value_delimiter = ',')]
    pub dns_seeds: Vec<DnsSeed>,

    /// Exchange addresses with peers
    #[arg(long, hide = true, default_value = "true", overrides_with = "no_peer_exchange")]
    pub peer_exchange: bool,
    /// Do not exchange addresses with peers
    #[arg(long, overrides_with = "peer_exchange")]
    #[serde(skip)]
    no_peer_exchange: bool,

    /// Find nodes by Kademlia lookups
    #[arg(long, hide = true, default_value = "true", overrides_with = "no_kademlia")]
    pub kademlia: bool,
    /// Do not find nodes by Kademlia lookups
    #[arg(long, overrides_with = "kademlia")]
    #[serde(skip)]
    no_kademlia: bool,

    /// Use hole punching to get through NAT, and help peers to do so
    #[arg(long, hide = true, default_value = "true", overrides_with = "no_hole_punching")]
    pub hole_punching: bool,

    /// Do not use hole punching to get through NAT, or help peers to do so
    #[arg(long, overrides_with = "hole_punching")]
    #[serde(skip)]
    no_hole_punching: bool,

    /// Ask the router to forward the port. Needs the `upnp` cargo feature
    #[arg(long, default_value = "false", overrides_with = "no_upnp")]
    pub upnp: bool,
    /// Do not ask the gateway to forward the port
    #[arg(long, hide = true, overrides_with = "upnp")]
    #[serde(skip)]
    no_upnp: bool,

    /// Serve JSON-RPC and metrics
    #[arg(long, hide = true, default_value = "true", overrides_with = "no_rpc")]
    pub rpc: bool,
    /// Do not serve JSON-RPC or metrics
    #[arg(long, overrides_with = "rpc")]
    #[serde(skip)]
    no_rpc: bool,

    /// Port of the JSON-RPC server; 0 picks a free one
    #[arg(long, value_name = "PORT", value_parser = values::port, allow_negative_numbers = true)]
    pub rpc_port: Option<u16>,

    /// Address of the JSON-RPC server. If other machines can reach it, every call needs the token,
    /// but /metrics, /health and /ready stay open
    #[arg(
        long,
        value_name = "ADDR",
        value_parser = values::listen_address,
        default_value = "127.0.0.1"
    )]
    pub rpc_listen: IpAddr,

    /// Maximum inbound connections, up to 10000
    #[arg(long, value_name = "N", allow_negative_numbers = true, default_value = "32")]
    pub max_inbound: Peers,

    /// Maximum outbound connections, up to 10000
    #[arg(long, value_name = "N", allow_negative_numbers = true, default_value = "8")]
    pub max_outbound: Peers,

    /// Connections that the node tries to keep, up to 10000. The default is capped by the two
    /// limits above
    #[arg(long, value_name = "N", allow_negative_numbers = true, default_value = "3")]
    pub min_peers: Peers,

    /// Maximum inbound connections per IP address or IPv6 /64: up to 1000, or unlimited
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub max_per_ip: Option<MaxPerIp>,
}

/// Descriptions of the defaults that aren't plain values, by the name of their setting.
const DEFAULTS_IN_WORDS: [(&str, &str); 6] = [
    ("announce", "the address that peers see, with PORT"),
    ("plot", "the one in the data directory, or a small one in memory"),
    ("data_dir", "one per port"),
    ("name", "its port, as in :8080, or its address or short id where a port would be ambiguous"),
    ("rpc_port", "PORT + 1000, or a free one if that's taken"),
    ("max_per_ip", "unlimited, or 4 with the public profile"),
];

pub(super) fn default_in_words(key: &str) -> Option<&'static str> {
    DEFAULTS_IN_WORDS.into_iter().find(|(name, _)| *name == key).map(|(_, words)| words)
}

pub(super) fn meaning(argument: &Arg) -> String {
    argument.get_help().map(ToString::to_string).unwrap_or_default()
}

/// Appends an argument's default to its help if it can only be given in words, in the style that
/// clap uses for plain defaults.
pub(super) fn mention_default(argument: Arg) -> Arg {
    let Some(default) = default_in_words(argument.get_id().as_str()) else { return argument };
    let help = format!("{} [default: {default}]", meaning(&argument));
    argument.help(help)
}

impl Default for NodeSettings {
    /// Returns the settings that the arguments have by default.
    fn default() -> Self {
        let matches = Self::augment_args(Command::new("node")).get_matches_from(["node"]);
        Self::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
    }
}

impl NodeSettings {
    pub(crate) fn listen_address(&self) -> SocketAddr {
        SocketAddr::new(self.listen, self.port)
    }

    pub(crate) fn is_in_lab(&self) -> bool {
        self.profile == NetworkProfile::Lab
    }

    /// Returns the address on which the JSON-RPC server should listen, if it is enabled. In a build
    /// without the server, it returns one only if the user chose a port, which then leads to an
    /// error.
    pub(crate) fn rpc_address(&self) -> Option<ListenAddress> {
        let has_chosen_port = self.rpc_port.is_some();
        let is_wanted = self.rpc && (cfg!(feature = "rpc") || has_chosen_port);
        if !is_wanted {
            return None;
        }

        // Port 0 picks a free one, for a node that does so too or has no room for the offset.
        let default =
            if self.port == 0 { 0 } else { self.port.checked_add(PORT_OFFSET).unwrap_or(0) };
        let address = SocketAddr::new(self.rpc_listen, self.rpc_port.unwrap_or(default));
        Some(ListenAddress { address, any_port: !has_chosen_port })
    }

    /// The peers that the user has named, and that the node dials.
    fn given_peers(&self) -> impl Iterator<Item = &PeerAddress> {
        let peers = if self.bootstrap { self.peers.as_slice() } else { &[] };
        peers.iter().chain(&self.join)
    }

    /// Builds the configuration of the node's protocol state machine, without the tuning keys that
    /// presets have too.
    pub(crate) fn protocol(&self) -> Config {
        let mut bootstrap = Vec::new();
        let mut pinned = Vec::new();
        let mut hosts = Vec::new();
        for peer in self.given_peers() {
            match peer.socket_address() {
                None => {
                    hosts.push(HostPeer { host: peer.host.clone(), port: peer.port, node: peer.id })
                }
                Some(address) => {
                    bootstrap.push(address);
                    pinned.extend(peer.id.map(|id| (address, id)));
                }
            }
        }

        let (timing, address_scope, bandwidth) = match self.profile {
            NetworkProfile::Lab => (Timing::LAB, AddressScope::Any, Bandwidth::default()),
            NetworkProfile::Public => (Timing::PUBLIC, AddressScope::Routable, Bandwidth::PUBLIC),
        };

        let given_count = bootstrap.len() + hosts.len();
        let dials_given = self.bootstrap || self.join.is_some();
        let discovery = match self.fixed_peers {
            true => DiscoveryConfig { bootstrap: dials_given, ..DiscoveryConfig::FIXED },
            false => DiscoveryConfig {
                bootstrap: dials_given,
                dns_seeds: self.dns_seeds.iter().map(|seed| seed.0.clone()).collect(),
                exchange: self.peer_exchange,
                kademlia: self.kademlia,
            },
        };
        let seeks_peers = discovery.exchange || discovery.kademlia;
        let min_peers = self.min_peers.0 as usize;

        Config {
            pinned,
            bootstrap,
            hosts,
            mining: self.mine.then_some(Mining { tries_per_second: self.tries.0 }),
            max_outbound: self.max_outbound.0 as usize,
            max_inbound: self.max_inbound.0 as usize,
            min_peers: if self.fixed_peers { min_peers.min(given_count) } else { min_peers },
            max_per_ip: self.max_per_ip.and_then(|limit| limit.0),
            address_scope,
            discovery,
            dials_only_given: self.fixed_peers,
            bandwidth,
            timing,
            // A node that looks for no peers stays with the given ones, and so needs no hole
            // punching.
            traversal: match self.hole_punching && seeks_peers {
                true => NatTraversal::Punching,
                false => NatTraversal::Checks,
            },
            announce: self
                .announce
                .as_ref()
                .map(|PublicAddress(address)| (address.host.clone(), address.port)),
            ..Config::default()
        }
    }

    /// Returns a warning about combinations of settings that are valid but probably mistakes.
    pub(crate) fn warning(&self) -> Option<String> {
        [self.loopback_warning(), self.slots_warning()]
            .into_iter()
            .flatten()
            .reduce(|first, second| format!("{first}. {second}"))
    }

    fn slots_warning(&self) -> Option<String> {
        let given =
            self.given_peers().map(|peer| (&peer.host, peer.port)).collect::<BTreeSet<_>>().len()
                as u64;
        let slots = self.max_outbound.0;
        (given > slots).then(|| {
            format!(
                "--max-outbound is {slots}, which leaves no room for all given peers. Raise it to \
                 {given}"
            )
        })
    }

    fn loopback_warning(&self) -> Option<String> {
        if !self.listen.is_loopback() {
            return None;
        }
        let intent = if self.profile == NetworkProfile::Public {
            "the profile is public"
        } else if self.announce.is_some() {
            "the node announces an outer address"
        } else {
            return None;
        };
        Some(format!(
            "{intent}, but only this machine can reach {}. Use --listen 0.0.0.0 to accept \
             connections from others",
            self.listen
        ))
    }

    /// Returns all pairs of settings whose values conflict.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        if self.network.is_some() && self.join.is_some() {
            conflicts.push(Conflict {
                key: "network",
                with: "join",
                is_only_unused: false,
                reason: "a class has the chain of its dashboard",
                fix: "omit --network",
            });
        }
        if !self.mine {
            conflicts.push(Conflict {
                key: "tries",
                with: "mine",
                is_only_unused: true,
                reason: "nothing is mined",
                fix: "use --mine",
            });
        }
        if !self.bootstrap && !self.peers.is_empty() {
            conflicts.push(Conflict {
                key: "peers",
                with: "bootstrap",
                is_only_unused: true,
                reason: "they are not dialed",
                fix: "use --bootstrap",
            });
        }
        if self.fixed_peers && !self.dns_seeds.is_empty() {
            conflicts.push(Conflict {
                key: "dns_seeds",
                with: "fixed_peers",
                is_only_unused: true,
                reason: "they are not looked up",
                fix: "use --no-fixed-peers",
            });
        }
        if self.plot.is_some() && self.chain != ChainName::Space {
            conflicts.push(Conflict {
                key: "plot",
                with: "chain",
                is_only_unused: true,
                reason: "its blocks need no proofs of space",
                fix: "use --chain space",
            });
        }
        if self.ephemeral {
            conflicts.push(Conflict {
                key: "data_dir",
                with: "ephemeral",
                is_only_unused: true,
                reason: "nothing is stored",
                fix: "use --no-ephemeral",
            });
        }
        if self.profile == NetworkProfile::Public && self.transport == Transport::Plain {
            conflicts.push(Conflict {
                key: "transport",
                with: "profile",
                is_only_unused: false,
                reason: "on the Internet anyone could read and change the traffic",
                fix: "use --transport noise, tls or quic, or --profile lab",
            });
        }
        if self.upnp && self.listen.is_loopback() {
            conflicts.push(Conflict {
                key: "upnp",
                with: "listen",
                is_only_unused: false,
                reason: "a gateway cannot forward to a loopback address",
                fix: "use --listen 0.0.0.0",
            });
        }
        conflicts
    }
}

/// Two keys that cannot be used together.
pub(crate) struct Conflict {
    pub key: &'static str,
    pub with: &'static str,
    /// Whether the conflict merely leaves `key` without effect. That is allowed if the key in
    /// `with` comes from a source with higher precedence.
    pub is_only_unused: bool,
    pub reason: &'static str,
    pub fix: &'static str,
}
