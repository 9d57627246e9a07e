//! Carries out the commands of the dashboard through the RPC servers of the watched nodes.

use crate::rpc::client::{CallError, Client};
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::NodeCommand;
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::state::model::{HostCommand, Node, Snapshot};
use rumormill_scenario::values::format::plural;
use std::sync::Arc;
use tokio::sync::Mutex;

/// Sends commands to the nodes that this dashboard follows.
#[derive(Clone, Default)]
pub struct NodeCommands {
    /// `None`: there is no connection at the moment.
    clients: Arc<Mutex<SmallMap<String, Option<Arc<Client>>>>>,
    /// The hashes per second of the nodes whose mining the user has stopped, by index.
    speeds_before_stop: Arc<Mutex<SmallMap<u32, u64>>>,
}

impl NodeCommands {
    pub(super) async fn set(&self, node: &str, client: Option<Arc<Client>>) {
        self.clients.lock().await.insert(node.to_owned(), client);
    }

    pub(super) async fn client(&self, node: &str) -> Option<Arc<Client>> {
        self.clients.lock().await.get(node).cloned().flatten()
    }

    /// Carries out a command of the dashboard on the node that it is about. Returns a message for the user.
    pub(crate) async fn perform(&self, command: &HostCommand, aggregator: &Aggregator, snapshot: &Snapshot) -> Option<String> {
        let node = target(command)?;
        let shown = snapshot.networks().find_map(|network| network.node(node));
        let client = match self.client_of(node, shown, aggregator).await {
            Ok(client) => client,
            Err(reason) => return Some(reason),
        };

        let name = shown.map_or("", |node| &node.name);
        Some(match send(&client, command).await? {
            Ok(()) if let HostCommand::Mine { blocks, .. } = command => {
                format!("{name} has mined {}", plural((*blocks).into(), "block", "blocks"))
            }
            Ok(()) => match NodeCommand::of(command, |_| None) {
                Some(Ok(command)) => format!("{name} {}", command.description),
                _ => format!("{name}: done"),
            },
            Err(error) => format!("{name}: {error}"),
        })
    }

    /// Stops or starts the mining of a node, or else of all that run. Returns a message for the user.
    pub(super) async fn set_mining(
        &self,
        only: Option<u32>,
        is_on: bool,
        aggregator: &Aggregator,
        snapshot: &Snapshot,
    ) -> String {
        let mut changed = Vec::new();
        let mut failure = None;
        for node in snapshot.networks().flat_map(|network| &network.nodes) {
            let is_meant = only.map_or(node.is_running(), |only| only == node.index);
            if !is_meant || (node.is_running() && node.mining.is_some() == is_on) {
                continue;
            }
            match self.set_mining_of(node, is_on, aggregator).await {
                Ok(()) => changed.push(node.name.as_str()),
                Err(reason) => failure = Some(format!("{}: {reason}", node.name)),
            }
        }

        let verb = if is_on { "started" } else { "stopped" };
        let done = match changed[..] {
            [] => return failure.unwrap_or_else(|| format!("mining is {verb} already")),
            [name] => format!("{name} has {verb} mining"),
            _ => format!("{} nodes have {verb} mining", changed.len()),
        };
        failure.map_or_else(|| done.clone(), |failure| format!("{done}, but not {failure}"))
    }

    async fn set_mining_of(&self, node: &Node, is_on: bool, aggregator: &Aggregator) -> Result<(), String> {
        let client = self.client_of(node.index, Some(node), aggregator).await?;
        let result = if is_on {
            let speed = self.speeds_before_stop.lock().await.get(&node.index).copied();
            client.mining_start(speed).await
        } else {
            if let Some(mining) = node.mining {
                self.speeds_before_stop.lock().await.insert(node.index, mining.tries_per_second);
            }
            client.mining_stop().await
        };
        result.map_err(|error| error.to_string())
    }

    /// # Errors
    /// Why the node takes no commands, for the user.
    async fn client_of(&self, node: u32, shown: Option<&Node>, aggregator: &Aggregator) -> Result<Arc<Client>, String> {
        let (source, index) = aggregator.find(node).ok_or("this node is not connected")?;
        let SourceName::Server(source) = source else {
            return Err("nodes that joined with --join are controlled where they run".to_owned());
        };

        let client = self.client(&source).await.ok_or_else(|| format!("{source} does not answer"))?;
        Ok(match shown {
            // The name on this dashboard need not be the one in its cluster.
            Some(shown) if index > 0 => Arc::new(client.for_member(&shown.id)),
            _ => client,
        })
    }
}

/// The node that carries out a command; `None` if it is not one that [`send`] knows.
fn target(command: &HostCommand) -> Option<u32> {
    match command {
        HostCommand::Publish(node)
        | HostCommand::Pay { node, .. }
        | HostCommand::Replace { node, .. }
        | HostCommand::Mine { node, .. }
        | HostCommand::Connect { node, .. }
        | HostCommand::Forget { node, .. }
        | HostCommand::Disconnect { node, .. }
        | HostCommand::Ban { node, .. }
        | HostCommand::Unban { node, .. } => Some(*node),
        _ => None,
    }
}

/// `None` if the command has no method.
async fn send(client: &Client, command: &HostCommand) -> Option<Result<(), CallError>> {
    Some(match command {
        HostCommand::Publish(_) => client.net_publish("test", "message", "test").await,
        HostCommand::Pay { to, amount, fee, .. } => client.node_pay(to, *amount, *fee).await,
        HostCommand::Replace { transfer, .. } => client.replace_node_payment(transfer).await.map(drop),
        HostCommand::Mine { blocks, .. } => client.mining_mine(*blocks).await,
        HostCommand::Connect { address, .. } => client.net_connect(address).await,
        HostCommand::Forget { address, .. } => client.net_forget(address).await,
        HostCommand::Disconnect { id, .. } => client.net_disconnect(id).await,
        HostCommand::Ban { id, duration, .. } => client.net_ban(id, *duration).await,
        HostCommand::Unban { id, .. } => client.net_unban(id).await,
        _ => return None,
    })
}
