//! `rumormill node`: runs one node on real sockets.

use super::help;
use crate::config::{ConfigArguments, Configuration, NetworkName, data_directories};
use crate::error::CliError;
use crate::local;
use crate::output::{write_stderr, write_stdout};
use crate::protocol_program::{ProgramArguments, Protocols};
use crate::session::node::{self, NodeProtocols, RunArguments};
use crate::session::situation::SituationArguments;
use crate::shutdown::Shutdown;
use clap::{Arg, ArgMatches};
use rumormill_node::proto::ProtocolFactories;
use std::path::PathBuf;
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
#[command(help_template = help::EXAMPLES_FIRST, before_help = EXAMPLES, after_long_help = DETAILS)]
#[command(mut_args = |argument| help::shorten(accept_names(argument), &SHORT_HELP))]
pub(super) struct NodeArguments {
    #[command(flatten)]
    config: ConfigArguments,
    #[command(flatten)]
    programs: ProgramArguments,
    #[command(flatten)]
    situation: SituationArguments,
    /// Print the node's id, for use in --members, and exit. Creates its key if necessary
    #[arg(long, conflicts_with = "print_config")]
    print_id: bool,

    #[command(flatten)]
    run: RunArguments,
}

const EXAMPLES: &str = "\
Examples, each in its own terminal (the later nodes dial the first):
  rumormill node 8080 --name alice
  rumormill node 8081 127.0.0.1:8080
  rumormill node 8082 8080 --headless";

/// The arguments that `node -h` shows, each with a short help text, so that the page fits on an
/// 80x24 screen.
const SHORT_HELP: [(&str, &str); 8] = [
    ("port", "Port to listen on"),
    ("peers", "Peers to dial: host:port, or a local port or name"),
    ("listen", "Use 0.0.0.0 to accept other machines"),
    ("no_mine", "Do not mine"),
    ("network", "Keep an experiment separate from others"),
    ("ephemeral", "Keep everything in memory"),
    ("name", "Name to show on dashboards"),
    ("traffic", "Send peers this many automatic payments a second"),
];

const DETAILS: &str = "\
More examples:
  Dial only 8081, to build a line or a ring:
    rumormill node 8082 8081 --fixed-peers
  Accept connections from other machines:
    rumormill node 8080 --listen 0.0.0.0
  Keep an experiment separate from others:
    rumormill node 9090 --network monday
  Follow the events of a node that doesn't mine:
    rumormill node 8083 localhost:8080 --no-mine --json | jq .event
  Join a public network:
    rumormill node --profile public --listen :: --dns-seed seed.example.org
  Save the settings in a file, and use it:
    RUMORMILL_MAX_INBOUND=64 rumormill node 8080 --print-config > node.toml
    rumormill node --config node.toml

Configuration:
  Arguments override environment variables (RUMORMILL_PORT, RUMORMILL_MAX_INBOUND,
  ...), which override the file given by --config or RUMORMILL_CONFIG, or else
  node.toml in the data directory. --print-config lists the file's keys. A list
  (PEER, --dns-seed) replaces the one that it overrides. Every switch has an
  opposite, such as --mine or --no-ephemeral, for overriding a file.

  In node.toml, a protocol option such as --relay-fan-out is either relay_fan_out,
  or fan_out under [relay]. A leading ~ in a path means your home directory.";

/// Lets a PEER on the command line be the name of a running node. Configuration files and
/// environment variables outlive such nodes, so they accept only addresses.
fn accept_names(argument: Arg) -> Arg {
    if argument.get_id() == "peers" { argument.value_parser(local::peer_address) } else { argument }
}

pub(super) fn run(
    arguments: NodeArguments,
    matches: &ArgMatches,
    protocols: ProtocolFactories,
    shutdown: Shutdown,
) -> Result<ExitCode, CliError> {
    let print_config = arguments.config.print_config;
    let configuration =
        Configuration::load(arguments.config, matches, std::env::vars_os(), default_data_dir)?;
    if print_config {
        if let Some(warning) = configuration.warning() {
            write_stderr(format_args!("warning: {warning}"));
        }
        write_stdout(&configuration.print());
        return Ok(ExitCode::SUCCESS);
    }
    if arguments.print_id {
        write_stdout(&format!("{}\n", node::stored_id(&configuration.settings)?));
        return Ok(ExitCode::SUCCESS);
    }

    let protocols = Protocols::new(protocols, &arguments.programs, &shutdown);
    let for_node =
        NodeProtocols { factories: protocols.for_run(None), situation: &arguments.situation };
    let result = node::run(&configuration, &arguments.run, for_node, &shutdown);
    if !arguments.run.display.prints_warnings() {
        protocols.print_warnings();
    }
    protocols.check().and(result)
}

/// Returns the default data directory for a port. Nodes on "any free port" have several, and share
/// the configuration in the first.
fn default_data_dir(network: Option<&NetworkName>, port: u16) -> Option<PathBuf> {
    data_directories(network, port).ok()?.into_iter().next()
}
