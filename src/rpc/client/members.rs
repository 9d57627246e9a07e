//! Finds a node within a cluster, which shares its server with the others.

use super::{Client, ClientError};
use crate::rpc::{Endpoint, local_name};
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

/// The servers of this user's clusters.
fn clusters() -> Vec<Endpoint> {
    Endpoint::all().into_iter().filter(|endpoint| endpoint.node.is_none()).collect()
}

/// The servers that may have a node with this name, and what they call it. `lab/n3` is `n3` of the cluster in the directory `lab`.
pub(super) fn places(node: &str) -> (Vec<Endpoint>, &str) {
    let path = Path::new(node);
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    match parent.zip(path.file_name().and_then(|name| name.to_str())) {
        Some((parent, name)) => (Endpoint::in_directory(parent).into_iter().collect(), name),
        None => (clusters(), node),
    }
}

/// Connects to the node of a running cluster that has this name, or listens on this local port.
pub(super) async fn find(node: &str, token: Option<&str>) -> Result<Option<Client>, ClientError> {
    let (servers, name) = places(node);
    let address = format!("127.0.0.1:{}", local_name(name));

    let mut found = Vec::new();
    for client in Client::open_all(servers, token).await {
        let members: Vec<Member> = client.call("node_list", json!({})).await.unwrap_or_default();
        if let Some(member) = members.into_iter().find(|member| member.name == name || member.address == address) {
            found.push((Client { member: Some(member.name), ..client }, member.address));
        }
    }

    Endpoint::prefer_requested(&mut found, |(client, _)| &client.endpoint);
    if found.len() > 1 {
        let name = |(client, address): (Client, String)| match address.strip_prefix("127.0.0.1:") {
            Some(port) => port.to_owned(),
            None => client.endpoint.name(),
        };
        return Err(ClientError::SeveralNodes(found.into_iter().map(name).collect()));
    }
    Ok(found.pop().map(|(client, _)| client))
}
