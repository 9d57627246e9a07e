//! `rumormill status`: a running node on one screen, and a health check.

use super::remote::{TokenArguments, with_client};
use crate::error::CliError;
use crate::output::write_stdout;
use crate::rpc::NodeStatus;
use rumormill_node::chain::BlockId;
use rumormill_node::util::sanitize;
use rumormill_scenario::values::format;
use serde_json::{Value, json};
use std::fmt::Write;
use std::process::ExitCode;
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct StatusArguments {
    /// The node: its port on this machine, HOST:PORT, or its data directory [default: the only one that runs]
    #[arg(value_name = "NODE")]
    node: Option<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    token: TokenArguments,
}

const EXAMPLES: &str = "\
Examples:
  rumormill status                         the only node that runs on this machine
  rumormill status 8081                    the node on port 8081
  rumormill status 192.168.1.7:8080 --token-file token
  rumormill status --json | jq .peers

The exit code is 0 if the node and the network around it are healthy, and otherwise 1.";

pub fn run(arguments: &StatusArguments) -> Result<ExitCode, CliError> {
    with_client(arguments.node.as_deref(), &arguments.token, async |client| {
        let status: Value = client.call("node_status", json!({})).await?;
        let parsed = serde_json::from_value::<NodeStatus>(status.clone());
        let parsed = parsed.map_err(|error| CliError::Runtime(format!("the node has another version: {error}")))?;
        write_stdout(&if arguments.json { format!("{status:#}\n") } else { describe(&parsed, &client.endpoint.address) });
        Ok(if parsed.healthy { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    })
}

/// `rpc` is the address of the server that answered.
fn describe(status: &NodeStatus, rpc: &str) -> String {
    let name = status.label.as_ref().unwrap_or(&status.name);
    let mut text = sanitize(&format!("{name} · {}", status.health.to_lowercase())) + "\n\n";
    let mut line = |label: &str, value: String| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{label:<10} {}", sanitize(&value));
    };
    let sync = &status.sync;
    line("address", status.address.clone());
    let external = status.external_address.as_deref().unwrap_or_default();
    line(
        "inbound",
        match status.reachability.as_deref() {
            Some("reachable") => format!("reachable at {external}"),
            Some("behind-router") => format!("behind a router or firewall, seen as {external}"),
            _ => "unknown: no peer has tested whether the node can be dialed".to_owned(),
        },
    );
    line("rpc", format!("http://{rpc}"));
    line("id", status.id.clone());
    line("version", status.agent.clone());
    let tip = status.tip.parse::<BlockId>().map_or_else(|_| status.tip.clone(), |id| id.short());
    let age = status.block_age.map(|age| format!(", mined {} ago", format::duration(Duration::from_secs(age))));
    line("tip", format!("block {} {tip}{}", status.height, age.unwrap_or_default()));
    line(
        "sync",
        match sync.phase.as_str() {
            "synced" => "complete".to_owned(),
            "idle" => "waiting for peers".to_owned(),
            _ if sync.stalled => format!("stalled at {} of {}: no peer has the next block", sync.height, sync.target),
            phase if sync.target <= sync.height => phase.to_owned(),
            phase => {
                let left = sync.seconds_left.map(|left| format!(", {} left", format::duration(Duration::from_secs(left))));
                format!("{phase}: {}% of {}{}", sync.percent, sync.target, left.unwrap_or_default())
            }
        },
    );
    let punched = if status.punched_peers > 0 { format!(", {} by hole punching", status.punched_peers) } else { String::new() };
    line("peers", format!("{} of {}{punched}", status.peers, status.max_peers));
    if !status.peer_labels.is_empty() {
        line("", status.peer_labels.join(", "));
    }
    line("bans", status.bans.to_string());
    line("mempool", format::plural(status.mempool, "transaction", "transactions"));
    line("mining", status.mining.map_or_else(|| "no".to_owned(), |tries| format!("{tries} hashes per second")));
    line("balance", format!("{} coins", format::coins(status.balance)));
    if !status.problems.is_empty() {
        text.push_str("\nproblems\n");
        status.problems.iter().for_each(|problem| text.push_str(&format!("  {}\n", sanitize(problem))));
    }
    text
}
