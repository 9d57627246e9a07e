//! Carries out the commands of the dashboard through the RPC servers of the watched nodes.

use crate::rpc::client::Client;
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::node_command;
use rumormill_scenario::state::model::{Snapshot, Transfer, UserCommand};
use rumormill_scenario::values::format::plural;
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::sync::Mutex;

/// Sends commands to the nodes that this dashboard follows.
#[derive(Clone, Default)]
pub struct NodeCommands {
    /// `None`: there is no connection at the moment.
    clients: Arc<Mutex<SmallMap<String, Option<Arc<Client>>>>>,
}

impl NodeCommands {
    pub(super) async fn set(&self, node: &str, client: Option<Arc<Client>>) {
        self.clients.lock().await.insert(node.to_owned(), client);
    }

    pub(super) async fn client(&self, node: &str) -> Option<Arc<Client>> {
        self.clients.lock().await.get(node).cloned().flatten()
    }

    /// Carries out a command of the dashboard on the node that it is about. Returns a message for the user.
    pub async fn run(&self, command: &UserCommand, aggregator: &Aggregator, snapshot: &Snapshot) -> Option<String> {
        let (node, method, mut parameters) = translate(command)?;
        let Some((source, index)) = aggregator.find(node) else { return Some("this node is not connected".to_owned()) };
        let SourceName::Server(source) = source else {
            return Some("nodes that joined with --join are controlled where they run".to_owned());
        };
        let Some(client) = self.client(&source).await else { return Some(format!("{source} does not answer")) };
        let shown = snapshot.networks().find_map(|network| network.node(node));
        if index > 0
            && let Some(shown) = shown
        {
            // The name on this dashboard need not be the one in its cluster.
            parameters["node"] = shown.id.as_str().into();
        }
        let name = shown.map_or("", |node| &node.name);
        Some(match client.call::<Value>(method, parameters).await {
            Ok(_) if let UserCommand::Mine { blocks, .. } = command => {
                format!("{name} has mined {}", plural((*blocks).into(), "block", "blocks"))
            }
            Ok(_) => match node_command(command, |_| None) {
                Some(Ok(command)) => format!("{name} {}", command.description),
                _ => format!("{name}: done"),
            },
            Err(error) => format!("{name}: {error}"),
        })
    }
}

/// The node, method and parameters of a command; `None` if it does not concern the peers of a node.
fn translate(command: &UserCommand) -> Option<(u32, &'static str, Value)> {
    Some(match command {
        UserCommand::Publish(node) => (*node, "net_publish", json!({ "protocol": "test", "kind": "message", "data": "test" })),
        UserCommand::Pay { node, to, amount, fee, .. } => (*node, "node_pay", json!({ "to": to, "amount": amount, "fee": fee })),
        UserCommand::Replace { node, transfer: Transfer { to, amount, fee, nonce, .. } } => {
            (*node, "node_pay", json!({ "to": to, "amount": amount, "fee": fee, "replaces": nonce }))
        }
        UserCommand::Mine { node, blocks } => (*node, "mining_mine", json!({ "blocks": blocks })),
        UserCommand::Connect { node, address } => (*node, "net_connect", json!({ "address": address })),
        UserCommand::Forget { node, address } => (*node, "net_forget", json!({ "address": address })),
        UserCommand::Disconnect { node, id, .. } => (*node, "net_disconnect", json!({ "peer": id })),
        UserCommand::Ban { node, id, duration, .. } => {
            (*node, "net_ban", json!({ "peer": id, "seconds": duration.map(|duration| duration.as_secs()) }))
        }
        UserCommand::Unban { node, id, .. } => (*node, "net_unban", json!({ "peer": id })),
        _ => return None,
    })
}
