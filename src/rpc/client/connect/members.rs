//! Finds a node within a cluster, which shares its server with the others.

use super::{first_to_answer, open_all};
use crate::local::{
    AddressFile, ClusterPath, NodeIdentity, Query, find, is_called, is_in_use, local_name,
    prefer_requested, resume_command,
};
use crate::rpc::NodeSummary;
use crate::rpc::client::{Client, ClientError, ConnectError};
use std::path::Path;

impl NodeSummary {
    /// Returns whether `text` is this node's name, id or local port.
    fn is_called(&self, text: &str) -> bool {
        if let Query::Address(address) = Query::node(text) {
            return self.name == text || address.is(&self.address);
        }
        let identity = NodeIdentity { name: Some(self.name.clone()), id: self.id.clone() };
        is_called(&identity, text, local_name(&self.address))
    }
}

/// Returns the address files of the RPC servers of the user's running clusters.
pub(super) fn clusters() -> Vec<AddressFile> {
    let mut servers = find(&Query::Any).servers();
    servers.retain(|server| server.endpoint.node.is_none());
    servers
}

/// Connects to the cluster in a directory, or to one of its nodes. `node` is the path as the user
/// wrote it.
pub(super) async fn connect_by_path(
    path: &ClusterPath,
    node: &str,
    token: Option<String>,
) -> Result<Client, ClientError> {
    let servers = find(&Query::Directory(&path.directory)).servers();
    let has_own_token = servers.iter().any(|server| server.endpoint.token.is_some());
    let token = if path.member.is_some() && has_own_token { None } else { token };

    let connected = first_to_answer(servers, token).await;
    let mut client = connected.map_err(|error| explain(error, &path.directory).about(node))?;
    let Some(name) = path.member_name() else { return Ok(client) };

    let members = client.node_list().await?;
    let Some(member) = members.iter().find(|member| member.is_called(&name)) else {
        let names = members.into_iter().map(|member| member.name).collect();
        return Err(ClientError::NotAMember { node: node.to_owned(), names });
    };
    client.member = Some(member.name.clone());
    Ok(client)
}

/// Improves a connection error with what the cluster's directory reveals, such as that it isn't
/// running.
fn explain(error: ConnectError, directory: &Path) -> ConnectError {
    let resume = || format!("Resume it with `{}`", resume_command(directory));
    let is_running = is_in_use(directory);

    ConnectError::Absent(match error {
        ConnectError::Refused if is_running => {
            "the cluster is starting or stopping, or its disk is full, or it was started with \
             --no-rpc or --readonly. In that case, start it again with --rpc"
                .to_owned()
        }
        ConnectError::Token { .. } => return error,
        _ if is_running => return error,
        ConnectError::Absent(reason) => {
            format!("the cluster isn't running: {reason}. {}", resume())
        }
        // Any program may have taken the port of a killed cluster, so it doesn't matter how the
        // connection has failed.
        _ => format!("the cluster isn't running. {}", resume()),
    })
}

/// Connects to the node of a running cluster that has this name, or listens on this local port.
/// `token` is used for clusters whose token file can't be read.
pub(super) async fn connect(
    node: &str,
    token: Option<&str>,
) -> Result<Option<Client>, ClientError> {
    let mut servers = clusters();
    for server in &mut servers {
        server.endpoint.token = server.endpoint.token.take().or(token.map(str::to_owned));
    }

    let mut found = Vec::new();
    for attempt in open_all(servers) {
        let Ok(mut client) = attempt.result().await else { continue };
        let members = client.node_list().await.unwrap_or_default();
        if let Some(member) = members.into_iter().find(|member| member.is_called(node)) {
            client.member = Some(member.name);
            found.push((client, member.address));
        }
    }

    prefer_requested(&mut found, |(client, _)| &client.endpoint);
    if found.len() > 1 {
        let names = found.iter().map(|(client, address)| unique_name(client, address));
        return Err(ClientError::SeveralNodes(names.collect()));
    }
    Ok(found.pop().map(|(client, _)| client))
}

/// Returns a name that distinguishes a cluster's node from others with the same name: its port, or
/// else the name of its cluster.
fn unique_name(cluster: &Client, address: &str) -> String {
    address.strip_prefix("127.0.0.1:").map_or_else(|| cluster.endpoint.name(), str::to_owned)
}
