//! Finds a node within a cluster, which shares its server with the others.

use super::connect::open_all;
use super::query::local_name;
use super::{Query, find, prefer_requested};
use crate::rpc::AddressFile;
use crate::rpc::client::{Client, ClientError, ConnectError};
use serde::Deserialize;
use serde_json::json;
use std::path::Path;

/// An entry of `node_list`.
#[derive(Deserialize)]
struct Member {
    name: String,
    /// Earlier versions don't tell it.
    #[serde(default)]
    address: String,
}

/// The servers that may have a node with this name, and what they call it. `lab/n3` is `n3` of the cluster in the directory `lab`.
pub(super) fn places(node: &str) -> (Vec<AddressFile>, &str) {
    let path = Path::new(node);
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    if let Some((parent, name)) = parent.zip(path.file_name().and_then(|name| name.to_str())) {
        return (find(&Query::Directory(parent)).servers(), name);
    }

    let mut clusters = find(&Query::Any).servers();
    clusters.retain(|server| server.endpoint.node.is_none());
    (clusters, node)
}

/// Connects to the node of a running cluster that has this name, or listens on this local port. `token` is for clusters whose own one
/// can't be read.
pub(super) async fn connect(node: &str, token: Option<&str>) -> Result<Option<Client>, ClientError> {
    let (mut servers, name) = places(node);
    let names_directory = name != node;
    let address = format!("127.0.0.1:{}", local_name(name));
    for server in &mut servers {
        server.endpoint.token = server.endpoint.token.take().or(token.map(str::to_owned));
    }

    let mut found = Vec::new();
    for attempt in open_all(servers) {
        let mut client = match attempt.result().await {
            Ok(client) => client,
            Err(error @ ConnectError::Misdirected(_)) if names_directory => return Err(error.about(node)),
            Err(_) => continue,
        };
        let members: Vec<Member> = client.call("node_list", json!({})).await.unwrap_or_default();
        if let Some(member) = members.into_iter().find(|member| member.name == name || member.address == address) {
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

/// What tells a member from its namesakes: its port, or else its cluster.
fn unique_name(cluster: &Client, address: &str) -> String {
    address.strip_prefix("127.0.0.1:").map_or_else(|| cluster.endpoint.name(), str::to_owned)
}
