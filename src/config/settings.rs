//! The configuration of a node: each field of [`Settings`] and each [`SharedKey`] is a key of
//! `node.toml`, an argument and a variable.

use super::NetworkName;
use super::values::{
    self, ChainName, DnsSeed, MaxPerIp, NodeName, Number, OuterAddress, PeerAddress,
};
use crate::rpc::{ListenAddress, PORT_OFFSET};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use rumormill_node::net::Transport;
use rumormill_node::proto::{
    AddressScope, Bandwidth, Config, Discovery, HostPeer, Mining, NatTraversal, Timing,
};
use rumormill_node::small_set::SmallSet;
use rumormill_scenario::limits::MAX_TRIES;
use rumormill_scenario::{NetworkProfile, SharedKey};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::fmt::Write;
use std::net::{IpAddr, SocketAddr};

/// The prefix of the names of all environment variables that configure a node.
pub(super) const PREFIX: &str = "RUMORMILL_";

/// A number of peer connections, up to 10,000. Each connection takes about 100 kB and an open file.
type Peers = Number<0, 10_000>;

// The doc comments are the help of the arguments and the text in docs/reference/configuration.md.
// Of a switch and its opposite, `--help` shows the one that changes the default.
#[derive(Debug, Args, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Settings {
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

    /// Join the class of a `rumormill watch --listen` at this host:port. Unless --listen is set,
    /// other machines can then connect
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
    pub announce: Option<OuterAddress>,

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

    /// Address of the JSON-RPC server. If other machines can reach it, every request needs the
    /// token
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

fn default_in_words(key: &str) -> Option<&'static str> {
    DEFAULTS_IN_WORDS.into_iter().find(|(name, _)| *name == key).map(|(_, words)| words)
}

fn meaning(argument: &Arg) -> String {
    argument.get_help().map(ToString::to_string).unwrap_or_default()
}

/// Appends an argument's default to its help if it can only be given in words, in the style that
/// clap uses for plain defaults.
pub(super) fn mention_default(argument: Arg) -> Arg {
    let Some(default) = default_in_words(argument.get_id().as_str()) else { return argument };
    let help = format!("{} [default: {default}]", meaning(&argument));
    argument.help(help)
}

impl Default for Settings {
    /// Returns the settings that the arguments have by default.
    fn default() -> Self {
        let matches = Self::augment_args(Command::new("node")).get_matches_from(["node"]);
        Self::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
    }
}

impl Settings {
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
        let default = if self.port == 0 { Some(0) } else { self.port.checked_add(PORT_OFFSET) };
        let port = self.rpc_port.or(default).unwrap_or(0);
        let listen = ListenAddress {
            address: SocketAddr::new(self.rpc_listen, port),
            any_port: self.rpc_port.is_none(),
        };
        (self.rpc && (cfg!(feature = "rpc") || self.rpc_port.is_some())).then_some(listen)
    }

    /// The peers that the user has named, and that the node dials.
    fn given_peers(&self) -> impl Iterator<Item = &PeerAddress> {
        let peers = if self.bootstrap { self.peers.as_slice() } else { &[] };
        peers.iter().chain(&self.join)
    }

    /// Builds the configuration of the node's protocol state machine, without the tuning keys that
    /// presets have too.
    pub(crate) fn protocol(&self) -> Config {
        let (mut bootstrap, mut pinned, mut hosts) = (Vec::new(), Vec::new(), Vec::new());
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
            true => Discovery { bootstrap: dials_given, ..Discovery::FIXED },
            false => Discovery {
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
            // A node that looks for no peers stays with the given ones.
            traversal: match self.hole_punching && seeks_peers {
                true => NatTraversal::Punching,
                false => NatTraversal::Checks,
            },
            announce: self
                .announce
                .as_ref()
                .map(|OuterAddress(address)| (address.host.clone(), address.port)),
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
            self.given_peers().map(|peer| (&peer.host, peer.port)).collect::<SmallSet<_>>().len()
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
        let is_public = (self.profile == NetworkProfile::Public).then_some("the profile is public");
        let intent =
            is_public.or(self.announce.as_ref().map(|_| "the node announces an outer address"));
        intent.filter(|_| self.listen.is_loopback()).map(|intent| {
            format!(
                "{intent}, but only this machine can reach {}. Use --listen 0.0.0.0 to accept \
                 connections from others",
                self.listen
            )
        })
    }

    /// Returns all pairs of settings whose values conflict.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let unused_peers = !self.bootstrap && !self.peers.is_empty();
        let readable = self.profile == NetworkProfile::Public && self.transport == Transport::Plain;
        let unreachable = self.upnp && self.listen.is_loopback();
        let encrypt = "use --transport noise, tls or quic, or --profile lab";
        let unused_plot = self.plot.is_some() && self.chain != ChainName::Space;
        let other_chain = self.network.is_some() && self.join.is_some();
        let conflicts = [
            (
                other_chain,
                false,
                ["network", "join"],
                "a class has the chain of its dashboard",
                "omit --network",
            ),
            (!self.mine, true, ["tries", "mine"], "nothing is mined", "use --mine"),
            (unused_peers, true, ["peers", "bootstrap"], "they are not dialed", "use --bootstrap"),
            (
                self.fixed_peers && !self.dns_seeds.is_empty(),
                true,
                ["dns_seeds", "fixed_peers"],
                "they are not looked up",
                "use --no-fixed-peers",
            ),
            (
                unused_plot,
                true,
                ["plot", "chain"],
                "its blocks need no proofs of space",
                "use --chain space",
            ),
            (
                self.ephemeral,
                true,
                ["data_dir", "ephemeral"],
                "nothing is stored",
                "use --no-ephemeral",
            ),
            (
                readable,
                false,
                ["transport", "profile"],
                "on the Internet anyone could read and change the traffic",
                encrypt,
            ),
            (
                unreachable,
                false,
                ["upnp", "listen"],
                "a gateway cannot forward to a loopback address",
                "use --listen 0.0.0.0",
            ),
        ];
        let applicable = conflicts.into_iter().filter(|(applies, ..)| *applies);
        applicable
            .map(|(_, unused, [key, with], reason, fix)| Conflict {
                key,
                with,
                unused,
                reason,
                fix,
            })
            .collect()
    }
}

/// Two keys that cannot be used together.
pub(crate) struct Conflict {
    pub key: &'static str,
    pub with: &'static str,
    /// Whether the conflict only leaves the first key without effect. That is allowed if the second
    /// key comes from a source with higher precedence.
    pub unused: bool,
    pub reason: &'static str,
    pub fix: &'static str,
}

/// The arguments for the keys that presets have too. [`Layers`](super::layers::Layers) takes their
/// values from the matches.
#[derive(Debug)]
pub(super) struct SharedArguments;

impl Args for SharedArguments {
    fn augment_args(command: Command) -> Command {
        command.args(SharedKey::all().map(argument))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for SharedArguments {
    fn from_arg_matches(_: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self)
    }

    fn update_from_arg_matches(&mut self, _: &ArgMatches) -> Result<(), clap::Error> {
        Ok(())
    }
}

fn argument(key: SharedKey) -> Arg {
    let (name, (meaning, default)) = (key.name(), key.help());
    let argument = Arg::new(name.clone())
        .long(name.replace('_', "-"))
        .value_name(key.placeholder())
        .allow_negative_numbers(true);
    let argument = argument
        .help(format!("{meaning} [default: {default}]"))
        .help_heading("Protocol")
        .hide_short_help(true);
    match key.choices() {
        Some(names) => argument.value_parser(PossibleValuesParser::new(names).map(Value::from)),
        None => argument.value_parser(move |text: &str| key.parse(text)),
    }
}

/// A key of a node's configuration, with the command-line argument that sets it.
#[derive(Debug)]
pub(super) struct Key {
    pub argument: Arg,
    /// The key's definition in the preset schema, if presets have the key too.
    pub shared: Option<SharedKey>,
}

impl Key {
    /// All keys, in the order of the printed configuration.
    pub(super) fn all() -> Vec<Self> {
        let command = Settings::augment_args(Command::new("node"));
        let is_key = |argument: &&Arg| !argument.get_id().as_str().starts_with("no_");
        let own = command
            .get_arguments()
            .filter(is_key)
            .map(|argument| Self { argument: argument.clone(), shared: None });
        own.chain(SharedKey::all().map(|key| Self { argument: argument(key), shared: Some(key) }))
            .collect()
    }

    pub(super) fn name(&self) -> &str {
        self.argument.get_id().as_str()
    }

    pub(super) fn variable(&self) -> String {
        format!("{PREFIX}{}", self.name().to_ascii_uppercase())
    }

    /// Returns the name of the argument that gives the key this value, such as `--mine`,
    /// `--no-mine` or `PORT`.
    pub(super) fn argument(&self, value: &Value) -> String {
        match self.argument.get_long() {
            Some(long) if *value == Value::Bool(false) => format!("--no-{long}"),
            Some(long) => format!("--{long}"),
            None => self.value_name(),
        }
    }

    fn value_name(&self) -> String {
        self.argument.get_value_names().unwrap_or_default().concat()
    }

    /// Formats a value of this key as it is written in `node.toml`.
    pub(super) fn to_toml(&self, value: &Value) -> String {
        self.shared.map_or_else(|| to_toml(value), |shared| shared.to_toml(value))
    }

    /// Returns the key's help text, and its default in words.
    pub(super) fn help(&self) -> (String, String) {
        if let Some(shared) = self.shared {
            return shared.help();
        }
        let default = match self.argument.get_default_values() {
            [value, ..] => value.to_string_lossy().into_owned(),
            [] => default_in_words(self.name()).unwrap_or("none").to_owned(),
        };
        (meaning(&self.argument), default)
    }
}

/// Formats a JSON value as TOML for `node.toml`, on one line.
fn to_toml(value: &Value) -> String {
    match value {
        Value::Array(items) => {
            format!("[{}]", items.iter().map(to_toml).collect::<Vec<_>>().join(", "))
        }
        // JSON's escapes are also TOML's, but TOML does not allow a plain DEL.
        value => value.to_string().replace('\u{7f}', "\\u007f"),
    }
}

/// Generates the Markdown tables of all keys for `docs/reference/configuration.md`: a node's own
/// keys and, after an empty line, those that presets have too.
pub fn configuration_table() -> String {
    let mut own = "| Key | Default | Description |\n|---|---|---|\n".to_owned();
    let mut shared = "| Key | Default | Public | Description |\n|---|---|---|---|\n".to_owned();
    for key in Key::all() {
        let (description, default) = key.help();
        // Writing to a string cannot fail.
        let _ = match key.shared {
            None => writeln!(own, "| `{}` | {default} | {description} |", key.name()),
            Some(SharedKey { table, key, .. }) => {
                let both = default
                    .strip_suffix(" with the public profile")
                    .and_then(|both| both.split_once(", or "));
                let (lab, public) = both.unwrap_or((&default, ""));
                writeln!(shared, "| `{table}.{key}` | {lab} | {public} | {description} |")
            }
        };
    }
    format!("{own}\n{shared}")
}
