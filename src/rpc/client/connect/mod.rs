//! Connects to the RPC server of the node that a user names.
//!
//! What is tried, and in which order, depends on what the user gave:
//!
//! - Nothing: the only one of the user's servers that answers.
//! - A URL: the server on exactly that port.
//! - A port or an address: the user's node or server there, then a node of one of the user's
//!   clusters, then the ports that its server may have.
//! - A cluster's directory, or a node within it: that cluster's server, and no other.
//! - Another directory: the server in its address file.
//! - A name: a node of one of the user's clusters, then the user's single node with that name or
//!   id.
//!
//! `members` finds a node within a cluster, and `owner` checks that the right server has answered.

mod members;
mod owner;

use crate::local::{
    Address, AddressFile, InvitationFile, Query, ServerlessCluster, find, prefer_requested,
};
use crate::rpc::client::{CallError, Client, ClientError, ConnectError, greet};
use crate::rpc::{Endpoint, PORT_OFFSET, ports_of};
use std::net::SocketAddr;
use std::path::Path;
use tokio::task::JoinHandle;

impl Client {
    /// Connects to a node: its port on this machine, HOST:PORT, its data directory, its name or its
    /// id. Without a name, connects to the only node that runs. `token` replaces the one in the
    /// data directory.
    ///
    /// It fails if stale or copied files lead to the server of another node.
    pub async fn connect(node: Option<&str>, token: Option<String>) -> Result<Self, ClientError> {
        let Some(node) = node else { return connect_to_only().await };
        if let Some(path) = Query::cluster(node) {
            return members::connect_by_path(&path, node, token).await;
        }

        let query = Query::node(node);
        let servers = find(&query).servers();

        let may_be_member = servers.is_empty() || matches!(query, Query::Name(_));
        if may_be_member && let Some(client) = members::connect(node, token.as_deref()).await? {
            return Ok(client);
        }

        let connected = match query {
            Query::Address(address) if servers.is_empty() && is_in_serverless_cluster(address) => {
                Err(ConnectError::Other(
                    "it's part of a cluster that is running without an RPC server. Start that \
                     cluster with --rpc"
                        .to_owned(),
                ))
            }
            Query::Address(address) if servers.is_empty() => guess(address, token).await,
            Query::Address(url) if url.is_url => open_url(url, servers, token).await,
            Query::Address(_) => first_to_answer(servers, token).await,
            _ => first_to_answer(vec![exactly_one(node, servers)?], token).await,
        };
        connected.map_err(|error| error.about(node))
    }

    /// Connects to the same node again after a restart, which may have given its server another
    /// port and token.
    #[cfg(feature = "wallet")]
    pub(crate) async fn reconnect(&self, token: Option<String>) -> Result<Self, ClientError> {
        let name = self.endpoint.name();
        let node = if name == self.endpoint.address { format!("http://{name}") } else { name };
        let mut client = Self::connect(Some(&node), token).await?;
        client.member.clone_from(&self.member);
        Ok(client)
    }
}

/// Checks whether a node can have this name.
pub(crate) fn check_name(node: &str) -> Result<(), ClientError> {
    let query = Query::node(node);
    let is_path = Path::new(node).is_dir() || Query::cluster(node).is_some();
    // Only a cluster's server knows the names of its nodes.
    let may_be_member =
        Path::new(node).components().count() == 1 && !members::clusters().is_empty();
    if matches!(query, Query::Address(_)) || is_path || may_be_member {
        return Ok(());
    }
    exactly_one(node, find(&query).servers()).map(drop)
}

fn is_in_serverless_cluster(node: Address<'_>) -> bool {
    let serverless = ServerlessCluster::all();
    let invitations =
        serverless.iter().flat_map(|cluster| InvitationFile::of_process(cluster.process));
    let mut ports = invitations.flat_map(|invitation| invitation.ports);
    ports.any(|port| port == node.port) && node.is_on_this_machine()
}

fn exactly_one(node: &str, mut servers: Vec<AddressFile>) -> Result<AddressFile, ClientError> {
    if servers.len() > 1 {
        return Err(ClientError::SeveralNodes(
            servers.iter().map(|server| server.endpoint.name()).collect(),
        ));
    }
    servers.pop().ok_or_else(|| ClientError::NotANode { node: node.to_owned() })
}

async fn connect_to_only() -> Result<Client, ClientError> {
    let mut clients = Vec::new();
    for attempt in open_all(find(&Query::Any).servers()) {
        clients.extend(attempt.result().await.ok());
    }

    prefer_requested(&mut clients, |client| &client.endpoint);
    if clients.len() > 1 {
        return Err(ClientError::SeveralNodes(
            clients.iter().map(|client| client.endpoint.name()).collect(),
        ));
    }
    clients.pop().ok_or(ClientError::NoNode)
}

async fn first_to_answer(
    mut servers: Vec<AddressFile>,
    token: Option<String>,
) -> Result<Client, ConnectError> {
    for server in &mut servers {
        server.endpoint.token = token.clone().or(server.endpoint.token.take());
    }

    let mut reason = ConnectError::Refused;
    for attempt in open_all(servers) {
        match attempt.result().await {
            Ok(client) => return Ok(client),
            Err(error) => reason = reason.max(error),
        }
    }
    Err(reason)
}

/// Connects to the server that a URL names. If the URL matched a node's peer port and that node
/// doesn't answer, tries the port itself: a crashed node leaves its files behind, and an RPC server
/// may have taken its port since.
async fn open_url(
    url: Address<'_>,
    servers: Vec<AddressFile>,
    token: Option<String>,
) -> Result<Client, ConnectError> {
    let is_peer_port = !servers.iter().any(|server| url.is(&server.endpoint.address));
    match first_to_answer(servers, token.clone()).await {
        Err(error) if is_peer_port => guess(url, token).await.or(Err(error)),
        connected => connected,
    }
}

/// A connection attempt that runs in its own task. Attempts run concurrently, so that several
/// servers that hang take no longer than one.
struct Attempt(JoinHandle<Result<Client, ConnectError>>);

impl Attempt {
    async fn result(self) -> Result<Client, ConnectError> {
        self.0.await.map_err(|error| ConnectError::Other(error.to_string()))?
    }
}

fn open_all(servers: Vec<AddressFile>) -> Vec<Attempt> {
    servers.into_iter().map(|server| Attempt(tokio::spawn(open(server)))).collect()
}

/// Connects to the address in an address file, and checks that the server there is the one that
/// wrote the file.
async fn open(file: AddressFile) -> Result<Client, ConnectError> {
    let greeting = greet(file.endpoint.clone()).await?;
    // The owner is checked before a rejected token is reported, because a wrong server would
    // explain a wrong token.
    owner::check(&file, greeting.directories.as_deref())?;
    greeting.client
}

/// Probes for the RPC server of a node that no file describes, such as another user's or one on
/// another machine.
///
/// A server whose node has the given port is the right one. Failing that, a server on the port
/// itself or else at the usual offset will do, because ports can be mapped and a cluster has many
/// nodes, unless it is known to belong to another node.
async fn guess(node: Address<'_>, token: Option<String>) -> Result<Client, ConnectError> {
    let mut ports = if node.is_url { Vec::new() } else { ports_of(node.port).collect() };
    ports.push(node.port);

    let mut attempts = Vec::new();
    for port in ports {
        let endpoint =
            Endpoint { address: node.with_port(port), token: token.clone(), ..Endpoint::default() };
        attempts.push((port, Attempt(tokio::spawn(async { greet(endpoint).await?.client }))));
    }

    // The given port comes last, so a server there replaces one at the usual offset as fallback.
    let mut fallback = None;
    let mut reason = ConnectError::Refused;
    for (port, attempt) in attempts {
        let answer = match with_node_port(attempt).await {
            Ok((client, Some(node_port))) if node_port == node.port => return Ok(client),
            other => other,
        };

        let is_given_port = port == node.port;
        let is_at_usual_offset = node.port.checked_add(PORT_OFFSET) == Some(port);
        if !is_given_port && !is_at_usual_offset {
            continue;
        }
        match owner::check_guess(&node.with_port(port), node.port).and(answer) {
            Ok((client, _)) => fallback = Some(client),
            // The given port has an RPC server, so it is no node's peer port, and the server at
            // the usual offset is unrelated.
            Err(error @ ConnectError::Token { .. }) if is_given_port => return Err(error),
            Err(error) => reason = reason.max(error),
        }
    }
    fallback.ok_or(reason)
}

/// Awaits a connection attempt. Returns the client, and the peer port of the server's node if it
/// reports one.
async fn with_node_port(attempt: Attempt) -> Result<(Client, Option<u16>), ConnectError> {
    let client = attempt.result().await?;
    let address = match client.node_status().await {
        // A node's port for peers accepts a WebSocket too, for web pages, and closes it at the
        // first request.
        Err(CallError::Lost) => return Err(ConnectError::NoServer),
        Err(_) => None,
        Ok(status) => status.address.parse::<SocketAddr>().ok(),
    };
    Ok((client, address.map(|address| address.port())))
}
