//! Carries out commands on a watched node, by mapping each to its RPC method.

use crate::rpc::client::{CallError, Client};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::{Command, HostPeer};
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::run::{NodeAccess, NodeExecutor};
use rumormill_scenario::state::control::{Answer, NodeRequest, Sent};
use rumormill_scenario::state::model::{NodeSnapshot, Snapshot};
use rumormill_scenario::values::PeerAddress;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::Mutex;

/// Sends commands to the nodes that this dashboard follows.
#[derive(Clone, Default)]
pub(crate) struct NodeCommands {
    /// The RPC client of each watched node by name, or `None` while it isn't connected.
    clients: Arc<Mutex<BTreeMap<String, Option<Arc<Client>>>>>,
}

impl NodeCommands {
    pub(super) async fn set(&self, node: &str, client: Option<Arc<Client>>) {
        self.clients.lock().await.insert(node.to_owned(), client);
    }

    pub(super) async fn client(&self, node: &str) -> Option<Arc<Client>> {
        self.clients.lock().await.get(node).cloned().flatten()
    }

    /// Carries out a request on the node that has this index on the dashboard.
    pub(crate) async fn perform(
        &self,
        index: u32,
        request: &NodeRequest,
        aggregator: &Aggregator,
        snapshot: &Snapshot,
    ) -> Answer {
        let shown = snapshot.networks().find_map(|network| network.node(index));
        let client = self.client_of(index, shown, aggregator).await?;

        let name = shown.map_or_else(|| format!("n{index}"), |node| node.name.clone());
        let access = RpcNode { client: &client };
        NodeExecutor { access, index, name: &name }.execute(request).await
    }

    /// Returns the RPC client for the node with this index on the dashboard.
    ///
    /// # Errors
    /// Why the node takes no commands, for the user.
    async fn client_of(
        &self,
        node: u32,
        shown: Option<&NodeSnapshot>,
        aggregator: &Aggregator,
    ) -> Result<Arc<Client>, String> {
        let (source, index) = aggregator.find(node).ok_or("this node is not connected")?;
        let SourceName::Server(source) = source else {
            return Err("nodes that joined with --join are controlled where they run".to_owned());
        };

        let client =
            self.client(&source).await.ok_or_else(|| format!("{source} does not answer"))?;
        Ok(match shown {
            // Address a cluster's member by its id, because its name on this dashboard may differ
            // from that in the cluster.
            Some(shown) if index > 0 => Arc::new(client.for_member(&shown.id)),
            _ => client,
        })
    }
}

struct RpcNode<'a> {
    client: &'a Client,
}

impl RpcNode<'_> {
    async fn call(&self, command: Command) -> Result<Option<Hash256>, CallError> {
        let client = self.client;
        match command {
            Command::Publish { topic, kind, data } => {
                return client.net_broadcast(&topic, &kind, &data).await.map(Some);
            }
            Command::Transfer { to, amount, fee } => {
                return client.node_pay(&to, amount, fee, None).await.map(Some);
            }
            Command::ReplaceTransfer { to, amount, fee, nonce } => {
                return client.node_pay(&to, amount, fee, Some(nonce)).await.map(Some);
            }
            // RPC has no method just for pinning an address, so connect to it with its id.
            Command::Pin(address, id) => client.net_connect(&format!("{id}@{address}")).await?,
            Command::Connect(address) => client.net_connect(&address.to_string()).await?,
            Command::ConnectHost(host) => client.net_connect(&as_text(host)).await?,
            Command::Forget(address) => client.net_forget(&address.to_string()).await?,
            Command::ForgetHost(host) => client.net_forget(&as_text(host)).await?,
            Command::Disconnect(peer) => client.net_disconnect(&peer.to_string()).await?,
            Command::Ban { peer, time } => client.net_ban(&peer.to_string(), time).await?,
            Command::Unban(peer) => client.net_unban(&peer.to_string()).await?,
            Command::UnbanAddress(address) => client.net_unban(&address.to_string()).await?,
            _ => {
                return Err(CallError::Rejected {
                    code: None,
                    message: "only its own dashboard can do that".to_owned(),
                });
            }
        }
        Ok(None)
    }

    async fn set_mining(&self, is_on: bool) -> Result<Option<u64>, CallError> {
        match (self.client.hash_rate().await?, is_on) {
            (Some(_), false) => {
                self.client.mining_stop().await?;
                Ok(Some(0))
            }
            (None, true) => {
                self.client.resume_mining().await?;
                Ok(Some(self.client.hash_rate().await?.unwrap_or(0)))
            }
            (Some(_), true) | (None, false) => Ok(None),
        }
    }
}

impl NodeAccess for RpcNode<'_> {
    const RESOLVES_NAMES: bool = true;

    async fn send(&mut self, command: Command) -> Result<Option<Hash256>, String> {
        self.call(command).await.map_err(|error| error.to_string())
    }

    async fn mine(&mut self, blocks: u32) -> Result<Option<Sent>, String> {
        let ids = self.client.mining_mine(blocks).await.map_err(|error| error.to_string())?;
        Ok(ids.first().map(|&id| Sent::Block(id)))
    }

    async fn switch_mining(&mut self, is_on: bool) -> Result<Option<u64>, String> {
        self.set_mining(is_on).await.map_err(|error| error.to_string())
    }
}

fn as_text(HostPeer { host, port, node }: HostPeer) -> String {
    PeerAddress { host, port, id: node }.to_string()
}
