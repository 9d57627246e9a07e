//! `rumormill status`: a running node on one screen, and a health check.

mod report;

pub(super) use report::health_phrase;

use super::other_nodes::OtherNodes;
use super::remote::TokenArguments;
use super::{node_list, readiness, stopped, wait_time};
use crate::config::values;
use crate::error::CliError;
use crate::local;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::client::{Client, ClientError};
use crate::rpc::{NodeStatus, Overview};
use crate::session::start_runtime;
use report::verdict;
use rumormill_scenario::values::shell;
use serde_json::{Value, json};
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct StatusArguments {
    /// Node to use: a local port, HOST:PORT, a data directory or a name [default: the only one
    /// that's running, or else a list]
    #[arg(value_name = "NODE", group = "which")]
    node: Option<String>,
    /// The time, in `status NODE --wait TIME`
    #[arg(value_name = "TIME", hide = true)]
    second_word: Option<String>,
    /// Same as NODE, for consistency with the other commands
    #[arg(long = "node", value_name = "NODE", group = "which")]
    node_option: Option<String>,
    /// Print JSON
    ///
    /// This is the result of the RPC method `node_status`, plus `connections`, your crashed nodes
    /// as `down_nodes`, and frozen nodes and omitted clusters as `other_nodes`. For a stopped node,
    /// the fields are `name`, `id`, `address`, `state`, `healthy`, `health`, `stopped_at` (Unix
    /// milliseconds), `stopped_cleanly` and `directory`.
    #[arg(long)]
    json: bool,
    /// Wait up to this long for the node, or all of a cluster's running nodes, to answer and catch
    /// up [default: 1m]
    ///
    /// A node has caught up once it has the blocks that it lacked at first. A node that you gave
    /// peers must first reach a peer, and any other lone node gets two seconds to find one. In a
    /// cluster, adversaries don't have to catch up.
    #[arg(
        long,
        value_name = "TIME",
        value_parser = values::duration,
        num_args = 0..=1,
        require_equals = true
    )]
    #[expect(clippy::option_option, reason = "clap's type for an option whose value is optional")]
    wait: Option<Option<Duration>>,
    /// Stop listing a node that isn't running, here and in `watch`, until it starts again
    #[arg(long, requires = "which", conflicts_with_all = ["json", "wait"])]
    dismiss: bool,
    #[command(flatten)]
    token: TokenArguments,
}

const EXAMPLES: &str = "\
Examples:
  Ask the only node on this machine, or the one on port 8081:
    rumormill status
    rumormill status 8081
  Ask a node on another machine:
    rumormill status 192.168.1.7:8080 --token-file token
  Wait for the cluster in the directory lab:
    rumormill status lab --wait=30s
  List the connections:
    rumormill status --json | jq .connections

The exit code is 0 if the node and the network around it are healthy, and otherwise 1. With \
--wait, it is 1 only if the time runs out.";

/// The number of rows from which a status report may scroll its first line off a small screen.
const SMALL_SCREEN: usize = 21;

impl StatusArguments {
    /// Returns the node that the arguments name, and how long to wait for it.
    fn node_and_wait(&self) -> Result<(Option<&str>, Option<Duration>), CliError> {
        let mut words: Vec<&str> =
            self.node.iter().chain(&self.second_word).map(String::as_str).collect();
        let wait = match self.wait {
            Some(None) => Some(wait_time::take(&mut words)?),
            wait => wait.flatten(),
        };

        if let [_, extra] = words[..] {
            let error = format!(
                "unexpected argument {extra:?}: name one node, and write a time with its unit, as \
                 in --wait=30s"
            );
            return Err(CliError::Usage(error));
        }
        Ok((words.pop().or(self.node_option.as_deref()), wait))
    }
}

pub(super) fn run(arguments: &StatusArguments) -> Result<ExitCode, CliError> {
    let (node, wait) = arguments.node_and_wait()?;
    if arguments.dismiss {
        return stopped::dismiss(node.unwrap_or_default());
    }

    let token = arguments.token.read()?;
    start_runtime(1)?.block_on(async {
        let client = match wait {
            Some(limit) => readiness::wait(node, token, limit).await?,
            None => match Client::connect(node, token).await {
                Ok(client) => client,
                Err(ClientError::SeveralNodes(nodes)) if node.is_none() && !arguments.json => {
                    return list(nodes).await;
                }
                Err(error) => return stopped::explain(error, node, arguments.json),
            },
        };
        let (status, json) = client.node_status_with_json().await?;
        let overview = client.node_overview().await?;
        let others = match node {
            None => OtherNodes::beside_all(&[client.endpoint.name()]),
            Some(_) if local::is_own(&client.endpoint) => OtherNodes::beside_named(),
            // The nodes on this machine say nothing about one elsewhere.
            Some(_) => OtherNodes::default(),
        };

        if arguments.json {
            write_stdout(&json_report(json, &overview, &client, &others).await);
        } else {
            print_report(&report::text(&status, &overview, &client, &others).await, &status, node);
        }
        Ok(if status.healthy || wait.is_some() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    })
}

/// Lists several nodes. Without a terminal it also fails, because a script that expects one node's
/// report mustn't take the list for that.
async fn list(nodes: Vec<String>) -> Result<ExitCode, CliError> {
    let exit_code = node_list::print(&nodes).await;
    if io::stdout().is_terminal() {
        return Ok(exit_code);
    }
    stopped::explain(ClientError::SeveralNodes(nodes), None, false)
}

/// Prints a status report. A long one ends with its first line again, which may have scrolled away.
fn print_report(report: &str, status: &NodeStatus, node: Option<&str>) {
    write_stdout(report);
    if report.lines().count() < SMALL_SCREEN {
        return;
    }

    if io::stdout().is_terminal() {
        write_stdout(&format!("\n{}\n", verdict(status)));
    } else if !io::stderr().is_terminal() {
        // Neither stream is a terminal, so somebody may be reading both in a log. If only the
        // report is piped, the user is filtering it and wants nothing more.
        let words: Vec<&str> = ["watch"].into_iter().chain(node).collect();
        write_stderr(format_args!(
            "\nStatus of {}\nNext, follow it live: {} {}",
            verdict(status),
            shell::program(),
            shell::join(&words)
        ));
    }
}

/// Builds the JSON status report: the result of `node_status`, followed by that of `net_peers`, the
/// user's other nodes, and the node's resource usage.
async fn json_report(
    mut status: Value,
    overview: &Overview,
    client: &Client,
    others: &OtherNodes,
) -> String {
    if let Some(fields) = status.as_object_mut() {
        fields.insert("connections".to_owned(), client.net_peers_json().await.unwrap_or_default());
        fields
            .insert("down_nodes".to_owned(), others.crashed.iter().map(stopped::to_json).collect());

        fields.insert("bytes_sent".to_owned(), overview.bytes_sent.into());
        fields.insert("disk_bytes".to_owned(), overview.disk_bytes.into());

        let running = others
            .running
            .iter()
            .map(|other| json!({ "name": other.name, "text": other.to_string() }));
        fields.insert("other_nodes".to_owned(), running.collect());
    }
    format!("{status:#}\n")
}
