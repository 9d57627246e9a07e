//! The table that a bare `rumormill status` prints if several nodes answer, with a row for each.

use super::other_nodes::OtherNodes;
use super::status::health_phrase;
use crate::output::{align, write_stdout};
use crate::rpc::NodeStatus;
use crate::rpc::client::Client;
use rumormill_node::util::sanitize;
use rumormill_scenario::values::{format, shell};
use std::process::ExitCode;

const TITLES: [&str; 5] = ["node", "name", "height", "peers", "health"];

/// Prints a table with the status of each node, and returns a failing exit code unless all are
/// healthy. `nodes` are named as the command line accepts them.
pub(super) async fn print(nodes: &[String]) -> ExitCode {
    let mut rows = vec![TITLES.map(str::to_owned).to_vec()];
    let mut are_healthy = true;
    for node in nodes {
        let status = status_of(node).await;
        are_healthy &= status.as_ref().is_some_and(|status| status.healthy);
        rows.push(row(node, status.as_ref()));
    }

    let mut text = align(&rows, |column| matches!(TITLES[column], "height" | "peers"));
    for (_, lines) in OtherNodes::beside_all(nodes).sections() {
        if !lines.is_empty() {
            text.push_str(&format!("\n{lines}"));
        }
    }
    if let Some(first) = nodes.first() {
        text.push_str(&format!(
            "\nFor details, name one: {} status {}\n",
            shell::program(),
            shell::quote(&sanitize(first))
        ));
    }

    write_stdout(&text);
    if are_healthy { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

async fn status_of(node: &str) -> Option<NodeStatus> {
    let client = Client::connect(Some(node), None).await.ok()?;
    client.node_status().await.ok()
}

fn row(node: &str, status: Option<&NodeStatus>) -> Vec<String> {
    let [name, height, peers, health] = match status {
        Some(status) => [
            status.label.clone(),
            format::exact(status.height),
            status.peers.to_string(),
            health_phrase(status),
        ],
        None => ["?", "?", "?", "no answer"].map(str::to_owned),
    };
    [node, &name, &height, &peers, &health].map(sanitize).to_vec()
}
