//! The command line. Each subcommand has a file with its arguments and its help, which calls the
//! folder that does the work.

#[cfg(feature = "wallet")]
mod account;
#[cfg(feature = "rpc")]
mod call;
mod cluster;
#[doc(hidden)]
pub mod compare;
mod generate;
mod guesses;
mod help;
mod invocation;
mod lesson;
mod node;
#[cfg(feature = "rpc")]
mod node_list;
#[cfg(feature = "rpc")]
mod other_nodes;
mod overridden;
mod oversized;
mod playlist;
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
mod stop;
#[cfg(feature = "rpc")]
mod stopped;
mod store;
mod sweep;
#[cfg(feature = "rpc")]
mod wait_time;
#[cfg(feature = "wallet")]
mod wallet;
#[cfg(feature = "rpc")]
mod watch;
#[cfg(feature = "rpc")]
mod web;

#[doc(hidden)]
pub use crate::config::configuration_table;
#[doc(hidden)]
pub use crate::error::CliError;

use crate::config::paths;
use crate::output::stdio::warn_of_dropped_lines;
use crate::output::{check_stdout, has_lost_output, write_stderr};
use crate::shutdown::{self, Shutdown};
use clap::error::ErrorKind;
use clap::{ArgMatches, CommandFactory, FromArgMatches, Parser};
use rumormill_node::net::open_files;
use rumormill_node::proto::ProtocolFactories;
use rumormill_scenario::run::CHILD_COMMAND;
use rumormill_scenario::values::shell;
use std::io::{self, Write};
use std::process::ExitCode;

const EXAMPLES: &str = "\
Examples:
  Pick a cluster, a demo or a lesson:
    rumormill
  Run eight nodes in a ring:
    rumormill cluster
  Run one node, and a second one that dials it:
    rumormill node 8080
    rumormill node 8081 127.0.0.1:8080
  List the built-in clusters:
    rumormill preset list

Exit codes:
  0    success
  1    a runtime error, a missed expectation, a cluster whose nodes disagree,
       or a node that `status` finds unhealthy
  2    an invalid argument, configuration or preset
  130  a sweep, or a run with --duration or --seeds, that was interrupted before
       its verdict";

/// Returns the program's version, with the commit if the build knew it: `0.1.1 (abcd1234)`.
fn version() -> String {
    let version = env!("CARGO_PKG_VERSION");
    rumormill_scenario::report::COMMIT
        .map_or_else(|| version.to_owned(), |commit| format!("{version} ({commit})"))
}

/// A peer-to-peer blockchain playground for your terminal.
///
/// Run a single node or a whole cluster, with real networking, mining, gossip and sync, and watch
/// what every peer does on a live dashboard. If you're new here, run `rumormill` without arguments,
/// and pick something to watch.
#[derive(Debug, Parser)]
#[command(name = "rumormill", version = version(), propagate_version = true, after_help = EXAMPLES)]
#[doc(hidden)]
pub struct Arguments {
    #[command(subcommand)]
    subcommand: Subcommand,
}

#[derive(Debug, clap::Subcommand)]
enum Subcommand {
    /// Run a single node
    ///
    /// The node connects to the peers that you give it, finds more through them, mines, and saves
    /// its chain to disk. A dashboard shows what it's doing.
    // Boxed because it is far larger than the others.
    Node(Box<node::NodeArguments>),
    /// Run a cluster of nodes, or play a demo
    ///
    /// A preset describes the nodes, their links and the faults to inject. The cluster runs on real
    /// sockets, or in a simulation that repeats exactly from its seed.
    Cluster(cluster::ClusterArguments),
    /// Run a preset with many settings and seeds, and compare the results
    ///
    /// Use a sweep to find out what a setting changes. It runs every combination of values with
    /// every seed, and writes one CSV row for each run.
    Sweep(sweep::SweepArguments),
    /// Print a summary of a node
    ///
    /// Shows whether the node is in sync, who its peers are, and what's wrong, if anything. If the
    /// node is down, it shows when and how it ended.
    #[cfg(feature = "rpc")]
    Status(status::StatusArguments),
    /// Stop a node or a cluster
    ///
    /// It shuts down as it does on Ctrl-C. The command returns once its ports and its data
    /// directory are free.
    #[cfg(feature = "rpc")]
    Stop(stop::StopArguments),
    /// Watch your running nodes on one dashboard
    ///
    /// The nodes can be on this machine or on others. With --listen, anyone on your network can
    /// join, such as the students in a class.
    #[cfg(feature = "rpc")]
    Watch(watch::WatchArguments),
    /// Call a JSON-RPC method on a running node
    #[cfg(feature = "rpc")]
    Rpc(call::CallArguments),
    /// Create a wallet, or show its account
    #[cfg(feature = "wallet")]
    Wallet(wallet::WalletArguments),
    /// Send coins from your wallet
    #[cfg(feature = "wallet")]
    Pay(wallet::PayArguments),
    /// Raise the fee of a pending payment
    #[cfg(feature = "wallet")]
    Bump(wallet::ReplaceArguments),
    /// Cancel a pending payment
    #[cfg(feature = "wallet")]
    Cancel(wallet::ReplaceArguments),
    /// Show an account's balance
    #[cfg(feature = "wallet")]
    Balance(account::AccountArguments),
    /// List an account's payments and rewards, newest first
    #[cfg(feature = "wallet")]
    History(account::HistoryArguments),
    /// Get free coins on a lab chain
    #[cfg(feature = "wallet")]
    Faucet(wallet::FaucetArguments),
    /// Replay a recorded run
    Replay(replay::ReplayArguments),
    /// Create a plot for mining on a proof-of-space chain
    Plot(plot::PlotArguments),
    /// Check, compact or reset a node's stored chain
    #[command(subcommand)]
    Store(store::StoreCommand),
    /// Take a short lesson
    ///
    /// Each lesson asks for your prediction, runs a network before and after one change, and
    /// explains the difference.
    Lesson(lesson::LessonArguments),
    /// Serve the browser version of the playground
    #[cfg(feature = "rpc")]
    Web(web::WebArguments),
    /// Compare the reports of two or more runs
    Compare(compare::CompareArguments),
    /// List, show and check presets
    #[command(subcommand, after_help = preset::EXAMPLES)]
    Preset(preset::PresetCommand),
    /// Write your own protocol in Python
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

/// Parses the command line and runs the subcommand, with custom protocols on every node.
///
/// All subcommands and options work, such as `cluster mesh-16`, except `cluster --processes`.
pub fn main_with(protocols: ProtocolFactories) -> ExitCode {
    crate::output::time_zone::note_start();
    crate::output::note_terminal();
    if let Some(command) = invocation::detect() {
        shell::set_program(command);
    }
    let matches = (!playlist::starts_with_picker()).then(parse_or_exit);

    // Commands that know how many files they need warn by themselves if the limit is too low.
    open_files::raise(open_files::USUAL);
    let shutdown = Shutdown::new();
    shutdown::install_panic_hook(shutdown.clone());

    let result = match &matches {
        Some(matches) => run(matches, protocols, shutdown),
        None => playlist::start_with_picker(&protocols, &shutdown),
    };

    // End the protocols' child processes explicitly. A thread may still be waiting on one, so it
    // hasn't been dropped.
    crate::protocol_program::end_all();
    crate::local::stop_request::finish();
    warn_of_dropped_lines();
    let exit_code = result.unwrap_or_else(|error| {
        let text = error.to_string();
        write_stderr(format_args!("error: {}", oversized::abbreviated(&text).unwrap_or(text)));
        error.exit_code()
    });
    if has_lost_output() { ExitCode::FAILURE } else { exit_code }
}

fn parse() -> Result<ArgMatches, clap::Error> {
    let mut program = help::group_commands(paths::expand_arguments(Arguments::command()));
    let parsed = program.try_get_matches_from_mut(std::env::args_os());
    let matches = parsed.map_err(|mut error| {
        let words: Vec<String> =
            std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
        guesses::improve(&mut error, &mut program, &words);
        error
    })?;

    oversized::check(&program, &matches)
        .map_err(|text| clap::Error::raw(ErrorKind::ValueValidation, text + "\n"))?;
    Ok(matches)
}

/// Parses the command line. Prints a message and exits on an invalid argument, `--help` and
/// `--version`.
fn parse_or_exit() -> ArgMatches {
    let matches = parse();
    let is_only_help = matches.as_ref().is_err_and(|error| !error.use_stderr());
    if !is_only_help && let Some(path) = cluster::junit_file() {
        crate::output::junit::invalidate(&path);
    }

    matches.unwrap_or_else(|error| {
        if std::env::args_os().len() == 1 {
            write_stderr(format_args!("{error}\n{}", playlist::without_terminal()));
            std::process::exit(error.exit_code());
        }

        if let Some(text) = oversized::abbreviated(&error.to_string()) {
            write_stderr(format_args!("{text}"));
            std::process::exit(error.exit_code());
        }

        // Clap's own printing has color, but its text would name a command that the user doesn't
        // have. Print it plainly instead, so that the name is replaced.
        let text = error.to_string();
        if error.use_stderr() && shell::runnable(&text) != text {
            write_stderr(format_args!("{}", text.trim_end()));
            std::process::exit(error.exit_code());
        }

        let printed = error.print().and_then(|()| io::stdout().flush());
        if !error.use_stderr() {
            check_stdout(printed);
        }
        std::process::exit(if has_lost_output() { 1 } else { error.exit_code() })
    })
}

fn run(
    matches: &ArgMatches,
    protocols: ProtocolFactories,
    shutdown: Shutdown,
) -> Result<ExitCode, CliError> {
    let arguments = Arguments::from_arg_matches(matches).unwrap_or_else(|error| error.exit());
    match arguments.subcommand {
        Subcommand::Node(arguments) => {
            let matches = matches.subcommand().map_or(matches, |(_, matches)| matches);
            node::run(*arguments, matches, protocols, shutdown)
        }
        Subcommand::Cluster(arguments) => {
            playlist::start_with_cluster(&arguments, &protocols, &shutdown)
        }
        Subcommand::Sweep(arguments) => sweep::run(&arguments, protocols, &shutdown),
        #[cfg(feature = "rpc")]
        Subcommand::Status(arguments) => status::run(&arguments),
        #[cfg(feature = "rpc")]
        Subcommand::Stop(arguments) => stop::run(&arguments),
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
    }
}

#[cfg(test)]
mod tests;
