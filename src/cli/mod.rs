//! The command line. Each subcommand has a file with its arguments and its help, which calls the folder that does the work.

#[cfg(feature = "wallet")]
mod account;
#[cfg(feature = "rpc")]
mod call;
mod cluster;
#[doc(hidden)]
pub mod compare;
mod generate;
mod help;
mod lesson;
mod node;
mod plot;
mod preset;
mod protocol;
#[cfg(feature = "rpc")]
mod readiness;
#[cfg(feature = "rpc")]
mod remote;
mod replay;
#[cfg(feature = "rpc")]
mod status;
#[cfg(feature = "rpc")]
mod stopped;
mod store;
mod sweep;
#[cfg(feature = "wallet")]
mod wallet;
#[cfg(feature = "rpc")]
mod watch;
#[cfg(feature = "rpc")]
mod web;

pub use crate::config::configuration_table;
#[doc(hidden)]
pub use crate::error::CliError;

use crate::config::paths;
use crate::output::{check_stdout, has_lost_output, write_stderr};
use crate::session::open_files;
use crate::shutdown::{self, Shutdown};
use clap::{CommandFactory, FromArgMatches, Parser};
use rumormill_node::proto::ProtocolFactories;
use rumormill_scenario::CHILD_COMMAND;
use std::io::{self, Write};
use std::process::ExitCode;

const EXAMPLES: &str = "\
Examples:
  rumormill cluster                      eight nodes in a ring
  rumormill node 8080                    one node
  rumormill node 8081 127.0.0.1:8080     a second node, which dials the first
  rumormill replay run.jsonl             a recorded run
  rumormill preset list                  the built-in clusters

Exit codes:
  0    success
  1    a runtime error, a missed expectation, nodes of a cluster that disagree,
       or a problem that `status` reports
  2    an invalid argument, configuration or preset
  130  a sweep, or a run with --duration or --seeds, that was ended before
       its verdict";

/// The version, with the commit if the build knew it: `0.1.1 (abcd1234)`.
fn version() -> String {
    let version = env!("CARGO_PKG_VERSION");
    rumormill_scenario::report::COMMIT.map_or_else(|| version.to_owned(), |commit| format!("{version} ({commit})"))
}

/// A peer-to-peer blockchain playground in a terminal.
///
/// Runs one node or a whole local cluster, with real networking, mining, gossip and chain synchronization, and shows what every
/// peer does on a live dashboard.
#[derive(Debug, Parser)]
#[command(name = "rumormill", version = version(), propagate_version = true, after_help = EXAMPLES)]
pub struct Arguments {
    #[command(subcommand)]
    subcommand: Subcommand,
}

#[derive(Debug, clap::Subcommand)]
enum Subcommand {
    /// Run one node
    // Boxed because it is far larger than the others.
    Node(Box<node::NodeArguments>),
    /// Run a cluster of nodes
    Cluster(cluster::ClusterArguments),
    /// Run a preset with many settings and seeds, and compare the results
    Sweep(sweep::SweepArguments),
    /// Show the state of a running node
    #[cfg(feature = "rpc")]
    Status(status::StatusArguments),
    /// Show nodes that run elsewhere on one dashboard
    #[cfg(feature = "rpc")]
    Watch(watch::WatchArguments),
    /// Call a JSON-RPC method of a running node
    #[cfg(feature = "rpc")]
    Rpc(call::CallArguments),
    /// Create a key for payments, or show its account
    #[cfg(feature = "wallet")]
    Wallet(wallet::WalletArguments),
    /// Pay from the wallet
    #[cfg(feature = "wallet")]
    Pay(wallet::PayArguments),
    /// Give a waiting payment a higher fee
    #[cfg(feature = "wallet")]
    Bump(wallet::ReplaceArguments),
    /// Cancel a waiting payment
    #[cfg(feature = "wallet")]
    Cancel(wallet::ReplaceArguments),
    /// Show the balance of an account
    #[cfg(feature = "wallet")]
    Balance(account::AccountArguments),
    /// List the payments and rewards of an account, newest first
    #[cfg(feature = "wallet")]
    History(account::HistoryArguments),
    /// Get coins on a lab chain
    #[cfg(feature = "wallet")]
    Faucet(wallet::FaucetArguments),
    /// Play a recorded run
    Replay(replay::ReplayArguments),
    /// Create a plot, to mine on a chain with proofs of space
    Plot(plot::PlotArguments),
    /// Check, compact or reset the stored chain of a node
    #[command(subcommand)]
    Store(store::StoreCommand),
    /// Play a short experiment for beginners
    Lesson(lesson::LessonArguments),
    /// Serve the playground for browsers
    #[cfg(feature = "rpc")]
    Web(web::WebArguments),
    /// Compare the reports of runs
    Compare(compare::CompareArguments),
    /// List, show and check presets
    #[command(subcommand, after_help = preset::EXAMPLES)]
    Preset(preset::PresetCommand),
    /// Write a protocol of your own, in Python
    #[command(subcommand, after_help = protocol::EXAMPLES)]
    Protocol(protocol::ProtocolCommand),
    /// Print a completion script for a shell
    Completions(generate::CompletionArguments),
    /// Write manual pages
    #[command(hide = true)]
    Man(generate::ManArguments),
    /// One node of a cluster, started by `cluster --processes`
    #[command(name = CHILD_COMMAND, hide = true)]
    NodeChild,
}

/// Parses the command line and runs the subcommand.
pub fn main() -> ExitCode {
    main_with(ProtocolFactories::default())
}

/// The same for a program with custom protocols, which run on every node.
///
/// All subcommands and options work, such as `cluster mesh-16`, except `cluster --processes`.
pub fn main_with(protocols: ProtocolFactories) -> ExitCode {
    let matches = help::group_commands(paths::expand_arguments(Arguments::command())).try_get_matches();
    let is_only_help = matches.as_ref().is_err_and(|error| !error.use_stderr());
    if !is_only_help && let Some(path) = cluster::junit_file() {
        crate::output::junit::void(&path);
    }

    // On an invalid argument, `--help` and `--version` clap prints, and the program exits here.
    let matches = matches.unwrap_or_else(|error| {
        let printed = error.print().and_then(|()| io::stdout().flush());
        if !error.use_stderr() {
            check_stdout(printed);
        }
        std::process::exit(if has_lost_output() { 1 } else { error.exit_code() })
    });
    let arguments = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    // Commands that know what they need say so if that is too much.
    open_files::raise(open_files::USUAL);
    let shutdown = Shutdown::new();
    shutdown::install_panic_hook(shutdown.clone());
    let result = match arguments.subcommand {
        Subcommand::Node(arguments) => {
            let matches = matches.subcommand().map_or(&matches, |(_, matches)| matches);
            node::run(*arguments, matches, protocols, shutdown)
        }
        Subcommand::Cluster(arguments) => cluster::run(arguments, protocols, shutdown),
        Subcommand::Sweep(arguments) => sweep::run(&arguments, protocols, &shutdown),
        #[cfg(feature = "rpc")]
        Subcommand::Status(arguments) => status::run(&arguments),
        #[cfg(feature = "rpc")]
        Subcommand::Watch(arguments) => watch::run(&arguments, shutdown),
        #[cfg(feature = "rpc")]
        Subcommand::Rpc(arguments) => call::run(&arguments),
        #[cfg(feature = "wallet")]
        Subcommand::Wallet(arguments) => wallet::create(&arguments),
        #[cfg(feature = "wallet")]
        Subcommand::Pay(arguments) => wallet::pay(&arguments),
        #[cfg(feature = "wallet")]
        Subcommand::Bump(arguments) => wallet::replace(&arguments, wallet::Replacement::Bump),
        #[cfg(feature = "wallet")]
        Subcommand::Cancel(arguments) => wallet::replace(&arguments, wallet::Replacement::Cancel),
        #[cfg(feature = "wallet")]
        Subcommand::Balance(arguments) => account::balance(&arguments),
        #[cfg(feature = "wallet")]
        Subcommand::History(arguments) => account::history(&arguments),
        #[cfg(feature = "wallet")]
        Subcommand::Faucet(arguments) => wallet::faucet(&arguments),
        Subcommand::Replay(arguments) => replay::run(&arguments, shutdown),
        Subcommand::Plot(arguments) => plot::run(&arguments),
        Subcommand::Store(command) => store::run(&command),
        Subcommand::Lesson(arguments) => lesson::run(&arguments, shutdown),
        #[cfg(feature = "rpc")]
        Subcommand::Web(arguments) => web::run(&arguments, shutdown),
        Subcommand::Compare(arguments) => compare::run(&arguments),
        Subcommand::Preset(command) => preset::run(&command),
        Subcommand::Protocol(command) => protocol::run(&command),
        Subcommand::Completions(arguments) => Ok(generate::completions(&arguments)),
        Subcommand::Man(arguments) => generate::manual(&arguments),
        Subcommand::NodeChild => crate::session::cluster::run_child(shutdown),
    };
    // A thread that still waits for a program has not dropped it.
    crate::program::end_all();
    let exit_code = result.unwrap_or_else(|error| {
        write_stderr(format_args!("error: {error}"));
        error.exit_code()
    });
    if has_lost_output() { ExitCode::FAILURE } else { exit_code }
}

#[cfg(test)]
mod tests;
