//! `rumormill watch`: nodes that run elsewhere, on one dashboard.

use super::remote::TokenArguments;
use crate::config::values::{self, NodeName};
use crate::error::CliError;
use crate::output::guard::Force;
use crate::rpc::client;
use crate::session::display::DisplayArguments;
use crate::session::shutdown::Shutdown;
use crate::session::{start_runtime, thread_count};
use crate::watch::dashboard::{self, Watch};
use rumormill_scenario::state::model::ClassTopology;
use std::path::PathBuf;
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct WatchArguments {
    /// Nodes to show: ports on this machine, HOST:PORT or data directories
    #[arg(value_name = "NODE", required_unless_present = "listen")]
    nodes: Vec<String>,
    /// Run a node that others can join with `rumormill node --join`, and show all that do. The default port is 8080
    #[arg(long, value_name = "PORT", value_parser = values::port, num_args = 0..=1, default_missing_value = "8080")]
    listen: Option<u16>,
    /// The name of that node
    #[arg(long, value_name = "NAME", default_value = "dashboard", requires = "listen")]
    name: NodeName,
    /// How the members are linked: free (they find their peers themselves), line, ring, star, mesh or random. `:topology ring` on the
    /// dashboard changes it
    #[arg(long, value_name = "NAME", default_value = "free", value_parser = topology, requires = "listen")]
    topology: ClassTopology,
    /// Directory with the page for members without this program [default: `web` beside this program]
    #[arg(long, value_name = "DIRECTORY", requires = "listen")]
    page: Option<PathBuf>,
    /// Record all nodes to a new file, for `rumormill replay`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Write a report of the class at the end: JSON, a page with charts if the name ends with .html, or a line for each member if it
    /// ends with .csv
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
  rumormill watch 8080 8081                       two nodes of this machine
  rumormill watch 10.0.0.5:8080 10.0.0.6:8080 --token-file token
  rumormill watch --listen                        prints how others can join
  rumormill watch --listen --topology ring --record class.jsonl";

fn topology(text: &str) -> Result<ClassTopology, String> {
    text.parse().map_err(|_| format!("choose one of {}", ClassTopology::NAMES.join(", ")))
}

pub fn run(arguments: &WatchArguments, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    arguments.display.check()?;
    let token = arguments.token.read()?;
    for node in &arguments.nodes {
        client::check_name(node)?;
    }
    let watch = Watch {
        nodes: &arguments.nodes,
        token,
        listen: arguments.listen,
        name: &arguments.name.0,
        topology: arguments.topology,
        page: arguments.page.as_deref(),
        record: arguments.record.as_deref(),
        report: arguments.report.as_deref(),
        token_file: arguments.token.token_file.as_deref(),
        force: arguments.force,
        display: &arguments.display,
    };
    let runtime = start_runtime(thread_count())?;
    let result = runtime.block_on(dashboard::run(&watch, shutdown));
    runtime.shutdown_background();
    result
}
