//! Carries out the commands of the dashboard through the RPC servers of the watched nodes.

use crate::rpc::client::{CallError, Client};
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::node_command;
use rumormill_scenario::state::model::{Snapshot, UserCommand};
use rumormill_scenario::values::format::plural;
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
        let node = target(command)?;
        let Some((source, index)) = aggregator.find(node) else { return Some("this node is not connected".to_owned()) };
        let SourceName::Server(source) = source else {
            return Some("nodes that joined with --join are controlled where they run".to_owned());
        };
        let Some(mut client) = self.client(&source).await else { return Some(format!("{source} does not answer")) };
        let shown = snapshot.networks().find_map(|network| network.node(node));
        if index > 0
            && let Some(shown) = shown
        {
            // The name on this dashboard need not be the one in its cluster.
            client = Arc::new(client.for_member(&shown.id));
        }
        let name = shown.map_or("", |node| &node.name);
        Some(match send(&client, command).await? {
            Ok(()) if let UserCommand::Mine { blocks, .. } = command => {
                format!("{name} has mined {}", plural((*blocks).into(), "block", "blocks"))
            }
            Ok(()) => match node_command(command, |_| None) {
                Some(Ok(command)) => format!("{name} {}", command.description),
                _ => format!("{name}: done"),
            },
            Err(error) => format!("{name}: {error}"),
        })
    }
}

/// The node that carries out a command; `None` if it is not one that [`send`] knows.
fn target(command: &UserCommand) -> Option<u32> {
    match command {
        UserCommand::Publish(node)
        | UserCommand::Pay { node, .. }
        | UserCommand::Replace { node, .. }
        | UserCommand::Mine { node, .. }
        | UserCommand::Connect { node, .. }
        | UserCommand::Forget { node, .. }
        | UserCommand::Disconnect { node, .. }
        | UserCommand::Ban { node, .. }
        | UserCommand::Unban { node, .. } => Some(*node),
        _ => None,
    }
}

/// `None` if the command has no method.
async fn send(client: &Client, command: &UserCommand) -> Option<Result<(), CallError>> {
    Some(match command {
        UserCommand::Publish(_) => client.net_publish("test", "message", "test").await,
        UserCommand::Pay { to, amount, fee, .. } => client.node_pay(to, *amount, *fee).await,
        UserCommand::Replace { transfer, .. } => client.replace_node_payment(transfer).await.map(drop),
        UserCommand::Mine { blocks, .. } => client.mining_mine(*blocks).await,
        UserCommand::Connect { address, .. } => client.net_connect(address).await,
        UserCommand::Forget { address, .. } => client.net_forget(address).await,
        UserCommand::Disconnect { id, .. } => client.net_disconnect(id).await,
        UserCommand::Ban { id, duration, .. } => client.net_ban(id, *duration).await,
        UserCommand::Unban { id, .. } => client.net_unban(id).await,
        _ => return None,
    })
}
