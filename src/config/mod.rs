//! The user's configuration. For a node it has layers: arguments override variables, which override
//! `node.toml`.
//!
//! [`settings`] defines a node's own keys in one struct, and [`keys`] adds those that presets have
//! too. [`layers`] reads and merges them, keeping the source of each value for errors.
//! [`preferences`] are the settings of the dashboard in `config.toml`, and [`values`] parses the
//! values of arguments.

mod keys;
mod layers;
mod mistakes;
mod network;
pub(crate) mod paths;
pub(crate) mod preferences;
mod settings;
pub(crate) mod values;

pub use keys::configuration_table;
#[cfg(feature = "wallet")]
pub(crate) use layers::PASSPHRASE;
pub(crate) use layers::read_file;
pub(crate) use network::{NetworkName, chain_spec, data_directories};
pub(crate) use settings::NodeSettings;

use crate::error::CliError;
use clap::parser::ValueSource;
use clap::{ArgMatches, Args};
use keys::SharedArguments;
use layers::{Layers, Source};
use rumormill_node::proto::Config;
use rumormill_scenario::preset::{NetworkProfile, SharedKey, Tuning};
use serde::Deserialize;
use serde_json::json;
use settings::Conflict;
use std::ffi::OsString;
use std::net::Ipv4Addr;
use std::path::{PathBuf, absolute};
use values::{MaxPerIp, Number};

/// The most peers, and the most DNS seeds, that a node can be given, since it keeps trying all of
/// them.
const MAX_NAMES: usize = 100;

/// The payments per second that a node's message limits should allow for. Unlike a preset, a node
/// can't know how busy its network will be.
const ASSUMED_PAYMENTS: f64 = 10.0;

const PRINTED_HEADER: &str = "\
# The configuration of this node, with the source of each value. To use it again, save it as
# node.toml in the data directory, or pass it with --config FILE. A setting is commented out if you
# haven't set it, or if it has no effect.

";
/// The column at which `--print-config` aligns its comments, unless a line is longer.
const COMMENT_COLUMN: usize = 36;

/// The arguments of `rumormill node` that configure it.
#[derive(Debug, Args)]
#[command(mut_args = settings::mention_default)]
pub(crate) struct ConfigArguments {
    #[command(flatten)]
    settings: NodeSettings,
    #[command(flatten)]
    _shared: SharedArguments,
    /// Read this file [default: RUMORMILL_CONFIG, or node.toml in the data directory if it exists]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Print the resulting configuration as a node.toml, with the source of each value, and exit
    #[arg(long)]
    pub print_config: bool,
}

/// A node's validated configuration, merged from its arguments, environment variables and
/// `node.toml`.
#[derive(Debug)]
pub(crate) struct Configuration {
    layers: Layers,
    pub settings: NodeSettings,
    /// The tuning settings that presets have too, such as those of `[relay]`.
    tuning: Tuning,
    /// The default data directory of a node on this port, if the platform has one.
    default_data_dir: Option<PathBuf>,
    /// Whether a port or a peer follows `--rpc` on the command line, and so was probably meant as
    /// the RPC server's address.
    has_value_after_rpc: bool,
}

impl Configuration {
    /// Reads a node's arguments, environment variables and `node.toml`, and merges them. The error
    /// lists all mistakes.
    pub(crate) fn load(
        arguments: ConfigArguments,
        matches: &ArgMatches,
        variables: impl Iterator<Item = (OsString, OsString)>,
        default_data_dir: impl Fn(Option<&NetworkName>, u16) -> Option<PathBuf>,
    ) -> Result<Self, CliError> {
        let mut layers = Layers::read(
            &arguments.settings,
            matches,
            arguments.config,
            variables,
            &default_data_dir,
        )
        .check()?;
        let mut settings = NodeSettings::deserialize(layers.values())
            .map_err(|error| CliError::Usage(error.to_string()))?;
        // The public profile limits connections per address, so that one host can't take all slots.
        // In a lab, all nodes may share one address.
        let default = MaxPerIp((settings.profile == NetworkProfile::Public).then_some(4));
        let max_per_ip = *settings.max_per_ip.get_or_insert(default);
        layers.set("max_per_ip", json!(max_per_ip), Source::Profile);
        let joins_other_machine = settings.join.as_ref().is_some_and(|class| !class.is_loopback());
        if joins_other_machine && layers.source("listen") == Source::Default {
            // A node that joins a class on the network listens on all addresses, so that the other
            // members can connect to it.
            settings.listen = Ipv4Addr::UNSPECIFIED.into();
            layers.set("listen", json!(settings.listen), Source::Default);
        }
        let tuning = layers.tuning().map_err(|error| CliError::Usage(error.to_string()))?;
        check(&mut settings, &tuning, &mut layers);
        let default_data_dir = default_data_dir(settings.network.as_ref(), settings.port);
        let has_value_after_rpc =
            layers.source("rpc") == Source::Argument && is_followed_by_positional(matches, "rpc");
        Ok(Self {
            layers: layers.check()?,
            settings,
            tuning,
            default_data_dir,
            has_value_after_rpc,
        })
    }

    /// Returns the configuration for the node's protocol state machine.
    pub(crate) fn protocol(&self) -> Config {
        let mut config = self.settings.protocol();
        self.tuning.apply(&mut config);
        config
    }

    /// Returns a warning about settings that are valid but probably not intended, if there are any.
    pub(crate) fn warning(&self) -> Option<String> {
        let warnings: Vec<_> = [self.settings.warning(), self.limit_warning(), self.rpc_warning()]
            .into_iter()
            .flatten()
            .collect();
        (!warnings.is_empty()).then(|| warnings.join(". "))
    }

    fn rpc_warning(&self) -> Option<String> {
        let text = "--rpc takes no value, so what follows it is the node's own port or a peer. \
                    For the server's port, use --rpc-port";
        self.has_value_after_rpc.then(|| text.to_owned())
    }

    fn limit_warning(&self) -> Option<String> {
        let spec = self.settings.chain.spec();
        let blocks = spec.streams().map(|(_, stream)| 1_000.0 / stream.block_time_ms as f64).sum();
        let limit = self.tuning.tight_limit(self.settings.protocol(), blocks, ASSUMED_PAYMENTS)?;

        let setting = self.layers.describe(&SharedKey::name_of("relay", limit.key));
        Some(format!(
            "{setting} is so low that honest peers may be banned. For {ASSUMED_PAYMENTS} payments \
             a second, raise it to {}",
            limit.needed
        ))
    }

    /// Formats the configuration as a `node.toml`, with the source of each value in a comment.
    pub(crate) fn print(&self) -> String {
        // In a valid configuration, the only conflicts are keys without effect.
        let unused = self.settings.conflicts();
        let mut text = PRINTED_HEADER.to_owned();
        for entry in &self.layers.entries {
            let name = entry.key.name();
            let conflict = unused.iter().find(|conflict| conflict.key == name);

            let mut comment = if entry.value.is_null() {
                format!("default: {}", entry.key.help().1)
            } else {
                self.layers.describe_source(entry)
            };
            if let Some(conflict) = conflict {
                comment = format!("{comment}; {}", conflict.reason);
            }

            let value =
                if name == "data_dir" { self.printed_data_dir() } else { entry.value.clone() };
            let value = if value.is_null() { String::new() } else { entry.key.to_toml(&value) };
            // A default is commented out, so that it still follows the settings that it depends on,
            // such as the profile.
            let is_set = entry.source > Source::Profile && !entry.value.is_null();
            let is_active = is_set && conflict.is_none();
            let line = format!("{}{name} = {value}", if is_active { "" } else { "# " });
            text.push_str(&format!("{:COMMENT_COLUMN$}  # {comment}\n", line.trim_end()));
        }
        text
    }

    /// Returns the data directory for a printed configuration. A given one is made absolute, so
    /// that the file means the same wherever it is saved.
    fn printed_data_dir(&self) -> serde_json::Value {
        let data_dir = match &self.settings.data_dir {
            Some(path) => Some(absolute(path).unwrap_or_else(|_| path.into())),
            None => self.default_data_dir.clone(),
        };
        json!(data_dir.as_ref().map(|path| path.to_string_lossy()))
    }
}

fn is_followed_by_positional(matches: &ArgMatches, switch: &str) -> bool {
    let Some(position) = matches.index_of(switch) else { return false };
    ["port", "peers"].into_iter().any(|id| {
        let is_given = matches.value_source(id) == Some(ValueSource::CommandLine);
        is_given
            && matches
                .indices_of(id)
                .is_some_and(|mut indices| indices.any(|index| index == position + 1))
    })
}

/// Reports values that cannot be used together, and lists that are too long.
fn check(settings: &mut NodeSettings, tuning: &Tuning, layers: &mut Layers) {
    for (table, keys) in tuning.wrong_orders() {
        let [low, high] = keys.map(|key| SharedKey::name_of(table, key));
        let problem = format!("{} is less than {}", layers.describe(&high), layers.describe(&low));
        layers.error(&high, problem, &format!("wanted: at least the value of `{low}`"));
    }

    for (key, count) in [("peers", settings.peers.len()), ("dns_seeds", settings.dns_seeds.len())] {
        if count > MAX_NAMES {
            let problem = format!("`{key}` has {count} entries");
            layers.error(key, problem, &format!("{MAX_NAMES} are allowed"));
        }
    }

    for Conflict { key, with, is_only_unused, reason, fix } in settings.conflicts() {
        // A key may be without effect if the user hasn't set it, or if a higher layer disables it.
        let is_default = layers.source(key) <= Source::Profile;
        let is_overridden = layers.source(key) < layers.source(with);
        if is_only_unused && (is_default || is_overridden) {
            continue;
        }
        let problem =
            format!("{} cannot be used with {}", layers.describe(key), layers.describe(with));
        layers.error(key, problem, &format!("{reason}; {fix}"));
    }

    limit_min_peers(settings, layers);
}

/// Lowers the default of `min_peers` to the maximum number of connections, or reports a given value
/// that exceeds it.
fn limit_min_peers(settings: &mut NodeSettings, layers: &mut Layers) {
    let max_peers = settings.max_inbound.0 + settings.max_outbound.0;
    if settings.min_peers.0 <= max_peers {
        return;
    }
    if layers.source("min_peers") == Source::Default {
        settings.min_peers = Number(max_peers);
        layers.set("min_peers", json!(max_peers), Source::Default);
        return;
    }

    let min_peers = layers.describe("min_peers");
    let problem = format!("{min_peers} is more than the maximum number of connections");
    let inbound = layers.describe("max_inbound");
    let outbound = layers.describe("max_outbound");
    layers.error("min_peers", problem, &format!("{inbound} and {outbound} allow {max_peers}"));
}

#[cfg(test)]
mod tests;
