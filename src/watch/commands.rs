//! Carries out the commands of the dashboard through the RPC servers of the watched nodes.

use crate::rpc::client::{CallError, Client};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::{Mining, rumor};
use rumormill_node::small_map::SmallMap;
use rumormill_scenario::NodeCommand;
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::state::model::{Answer, Began, HostCommand, Node, Receipt, Refusal, RelayKind, Sent, Snapshot};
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

    /// Carries out a command of the dashboard on the node that it is about.
    pub(crate) async fn perform(&self, command: &HostCommand, aggregator: &Aggregator, snapshot: &Snapshot) -> Answer {
        if let HostCommand::Mining { node, is_on, .. } = *command {
            return self.set_mining(node, is_on, aggregator, snapshot).await;
        }

        let node = target(command).ok_or(Refusal::NEEDS_CLUSTER)?;
        let shown = snapshot.networks().find_map(|network| network.node(node));
        let client = self.client_of(node, shown, aggregator).await?;
        let name = shown.map_or("", |node| &node.name);
        let id = send(&client, command).await.map_err(|error| format!("{name}: {error}"))?;

        if let HostCommand::Mine { blocks, .. } = *command {
            let began = id.map_or(Began::Nothing, |id| Began::Sent(Sent::Known { kind: RelayKind::Block, id }));
            return Ok(Receipt { text: format!("{name} has mined {}", plural(blocks.into(), "block", "blocks")), began });
        }
        match NodeCommand::of(command, |_| None) {
            Some(Ok(translated)) => translated.answer(name, Ok(id)),
            // Only the node can resolve the name of a host.
            _ => Ok(Receipt::plain(format!("{name}: done"))),
        }
    }

    /// Stops or starts the mining of a node, or else of all that run.
    async fn set_mining(&self, only: Option<u32>, is_on: bool, aggregator: &Aggregator, snapshot: &Snapshot) -> Answer {
        let mut changed = Vec::new();
        let mut rates = Vec::new();
        let mut failure = None;
        for node in snapshot.networks().flat_map(|network| &network.nodes) {
            let is_meant = only.map_or(node.is_running(), |only| only == node.index);
            if !is_meant || (node.is_running() && node.mining.is_some() == is_on) {
                continue;
            }
            match self.set_mining_of(node, is_on, aggregator).await {
                Ok(rate) => {
                    changed.push(node.name.as_str());
                    rates.push((node.index, rate));
                }
                Err(reason) => failure = Some(format!("{}: {reason}", node.name)),
            }
        }

        let verb = if is_on { "started" } else { "stopped" };
        let done = match changed[..] {
            [] => return Err(failure.map_or(Refusal::Needless(format!("mining is {verb} already")), Refusal::Impossible)),
            [name] => format!("{name} has {verb} mining"),
            _ => format!("{} nodes have {verb} mining", changed.len()),
        };
        Ok(match failure {
            Some(failure) => Receipt::plain(format!("{done}, but not {failure}")),
            None => Receipt { text: done, began: Began::Mining(rates) },
        })
    }

    /// Returns the node's new hashes per second.
    async fn set_mining_of(&self, node: &Node, is_on: bool, aggregator: &Aggregator) -> Result<u64, String> {
        let client = self.client_of(node.index, Some(node), aggregator).await?;
        let result = if is_on {
            let speed = self.speeds_before_stop.lock().await.get(&node.index).copied();
            client.mining_start(speed).await.map(|()| speed.unwrap_or(Mining::DEFAULT_TRIES))
        } else {
            if let Some(mining) = node.mining {
                self.speeds_before_stop.lock().await.insert(node.index, mining.tries_per_second);
            }
            client.mining_stop().await.map(|()| 0)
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
pub(super) fn target(command: &HostCommand) -> Option<u32> {
    match command {
        HostCommand::Publish(node)
        | HostCommand::Rumor { node, .. }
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

/// Returns the id of the message, the payment or the last block that the node has created.
async fn send(client: &Client, command: &HostCommand) -> Result<Option<Hash256>, CallError> {
    match command {
        HostCommand::Publish(_) => return client.net_broadcast("test", "message", "test").await,
        HostCommand::Rumor { text, .. } => {
            // As text, a rumor that begins with 0x would be taken for digits.
            let digits: Vec<String> = text.bytes().map(|byte| format!("{byte:02x}")).collect();
            return client.net_broadcast(rumor::TOPIC, rumor::KIND, &format!("0x{}", digits.concat())).await;
        }
        HostCommand::Pay { to, amount, fee, .. } => return client.node_pay(to, *amount, *fee).await.map(Some),
        HostCommand::Mine { blocks, .. } => return Ok(client.mining_mine(*blocks).await?.pop()),
        HostCommand::Replace { transfer, .. } => _ = client.replace_node_payment(transfer).await?,
        HostCommand::Connect { address, .. } => client.net_connect(address).await?,
        HostCommand::Forget { address, .. } => client.net_forget(address).await?,
        HostCommand::Disconnect { id, .. } => client.net_disconnect(id).await?,
        HostCommand::Ban { id, duration, .. } => client.net_ban(id, *duration).await?,
        HostCommand::Unban { id, .. } => client.net_unban(id).await?,
        _ => {}
    }
    Ok(None)
}
