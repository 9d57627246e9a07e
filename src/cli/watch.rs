//! `rumormill watch`: nodes that run elsewhere, on one dashboard.

use super::help;
use super::remote::TokenArguments;
use crate::config::values::{self, NodeName};
use crate::error::CliError;
use crate::local::{self, Query};
use crate::output::result_file::Force;
use crate::rpc::client::{ClientError, check_name};
use crate::session::display::DisplayArguments;
use crate::session::{start_runtime, thread_count};
use crate::shutdown::Shutdown;
use crate::watch::settings::WatchSettings;
use crate::watch::{operator, teacher};
use rumormill_scenario::state::control::ClassTopology;
use std::path::PathBuf;
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
#[command(help_template = help::EXAMPLES_FIRST, before_help = EXAMPLES, after_long_help = DETAILS)]
#[command(mut_args = |argument| help::shorten(argument, &SHORT_HELP))]
pub(super) struct WatchArguments {
    /// Nodes to show: local ports, HOST:PORT, data directories or names [default: all your nodes on
    /// this machine, including any that crashed or that you start later; failing that, your
    /// cluster]
    #[arg(value_name = "NODE")]
    nodes: Vec<String>,
    /// Run a node that others can join with `rumormill node --join`, and show everyone who does.
    /// The default port is 8080
    #[arg(
        long,
        value_name = "PORT",
        value_parser = values::port,
        num_args = 0..=1,
        default_missing_value = "8080"
    )]
    listen: Option<u16>,
    /// The name of that node
    #[arg(long, value_name = "NAME", default_value = "dashboard", requires = "listen")]
    name: NodeName,
    /// How the members are linked: free (they find their peers themselves), line, ring, star, mesh
    /// or random. `:topology ring` on the dashboard changes it
    ///
    /// A line, ring or star follows the order in which members joined. A mesh gives each member up
    /// to 32 peers, and a random topology about three.
    #[arg(
        long,
        value_name = "NAME",
        default_value = "free",
        value_parser = topology,
        requires = "listen"
    )]
    topology: ClassTopology,
    /// Directory containing the browser page, for members who don't have this program [default: as
    /// for `rumormill web`]
    #[arg(long, value_name = "DIRECTORY", requires = "listen")]
    page: Option<PathBuf>,
    /// Let pages from this origin join too, such as `https://class.example.org`; can be repeated
    ///
    /// By default, a page can join only if it was loaded from this machine's IP address or from
    /// localhost. An HTTPS page needs a proxy that terminates TLS for both the page and the node.
    /// Put the proxy's port for the node at the end of the page's URL, as in `#join=8443`.
    #[arg(long, value_name = "ORIGIN", value_parser = origin, requires = "listen")]
    origin: Vec<String>,
    /// Record all nodes to a new file, for `rumormill replay`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Write a report of the class at the end: JSON, HTML with charts if the name ends with .html,
    /// or a line for each member if it ends with .csv
    #[arg(long, value_name = "FILE", requires = "listen")]
    report: Option<PathBuf>,
    #[command(flatten)]
    force: Force,
    #[command(flatten)]
    token: TokenArguments,
    #[command(flatten)]
    display: DisplayArguments,
}

const EXAMPLES: &str = "\
Examples:
  Watch all your nodes on this machine:
    rumormill watch
  Open one node's own dashboard:
    rumormill watch 8081";

/// The arguments that `watch -h` shows, each with a short help text, so that the page fits on an
/// 80x24 screen.
const SHORT_HELP: [(&str, &str); 4] = [
    ("nodes", "Ports, HOST:PORT, directories or names [default: all yours]"),
    ("listen", "Start a class that others can join"),
    ("record", "Record all nodes, for `rumormill replay`"),
    ("token_file", "File with the token of a node on another machine"),
];

const DETAILS: &str = "\
More examples:
  Watch nodes on other machines:
    rumormill watch 10.0.0.5:8080 10.0.0.6:8080 --token-file token
  Start a class, and print how others can join:
    rumormill watch --listen
    rumormill watch --listen --topology ring --record class.jsonl";

fn topology(text: &str) -> Result<ClassTopology, String> {
    text.parse().map_err(|_| format!("choose one of {}", ClassTopology::NAMES.join(", ")))
}

/// Parses a web origin into the form that browsers send: without a path, and without the default
/// port of its scheme.
fn origin(text: &str) -> Result<String, &'static str> {
    let text = text.trim_suffix('/');
    let (host, default_port) = match text.split_once("://") {
        Some(("https", host)) => (host, ":443"),
        Some(("http", host)) => (host, ":80"),
        _ => ("", ""),
    };
    if host.is_empty() || !host.chars().all(|c| c.is_ascii_alphanumeric() || ".-:[]".contains(c)) {
        return Err("write the scheme and the host of the page without a path, as in \
                    https://class.example.org");
    }
    Ok(text.trim_suffix(default_port).to_owned())
}

/// Validates a node argument of `watch`, and returns the name to connect by. A stopped node has no
/// server to ask for its name, so it is identified by its port.
fn source_of(node: &str) -> Result<String, CliError> {
    match check_name(node) {
        Ok(()) => Ok(node.to_owned()),
        Err(error @ ClientError::NotANode { .. }) => {
            let entry = local::find(&Query::node(node)).on_roster().and_then(|local| local.entry);
            Ok(entry.ok_or(error)?.source())
        }
        Err(error) => Err(error.into()),
    }
}

pub(super) fn run(arguments: &WatchArguments, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    arguments.display.check()?;
    let token = arguments.token.read()?;
    let nodes =
        arguments.nodes.iter().map(|node| source_of(node)).collect::<Result<Vec<_>, _>>()?;
    let watch = WatchSettings {
        nodes: &nodes,
        token,
        name: &arguments.name.0,
        topology: arguments.topology,
        origins: &arguments.origin,
        page: arguments.page.as_deref(),
        record: arguments.record.as_deref(),
        report: arguments.report.as_deref(),
        token_file: arguments.token.token_file.as_deref(),
        force: arguments.force,
        display: &arguments.display,
    };
    let runtime = start_runtime(thread_count())?;
    let result = match arguments.listen {
        Some(port) => runtime.block_on(teacher::run(&watch, port, shutdown)),
        None => runtime.block_on(operator::run(&watch, shutdown)),
    };
    runtime.shutdown_background();
    result
}

#[cfg(test)]
mod tests {
    use super::origin;

    #[test]
    fn origin_is_written_as_browsers_send_it() {
        assert_eq!(
            origin("https://class.example.org:443/").as_deref(),
            Ok("https://class.example.org")
        );
        assert_eq!(origin("http://10.0.0.5:8000").as_deref(), Ok("http://10.0.0.5:8000"));
        for wrong in
            ["class.example.org", "https://", "https://*", "https://example.org/class", "null"]
        {
            assert!(origin(wrong).is_err(), "{wrong}");
        }
    }
}
