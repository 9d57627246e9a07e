//! Finds nodes, peers and accounts by anything that the program prints for them: a name, an
//! address, or a whole or short id.

use super::parameters::abbreviated;
use super::short_ids::{self, is_short_id, the_only};
use super::{Call, RpcError, snapshot_for_lookup};
use crate::local::node_name;
use rumormill_node::capture::Remote;
use rumormill_node::chain::{AccountId, NodeId};
use rumormill_scenario::state::model::{NodeSnapshot, Snapshot};
use rumormill_scenario::values::PeerAddress;
use std::net::SocketAddr;

/// The maximum number of node names that an error suggests.
const LISTED: usize = 10;

/// The id, name and address by which a node or a peer can be looked up. A peer that has never
/// answered has its address as its id.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    id: &'a str,
    name: &'a str,
    address: &'a str,
}

impl<'a> Candidate<'a> {
    fn of(node: &'a NodeSnapshot) -> Self {
        Self { id: &node.id, name: &node.name, address: &node.address }
    }

    fn is_called(self, text: &str) -> bool {
        let is_at = |address: &str| self.is_at(address);
        !text.is_empty()
            && (is_at(text) || node_name::is_called(Some(self.name), self.id, text, is_at))
    }

    /// Returns whether `text` is this candidate's address. If it has an `ID@` in front, the id must
    /// match too.
    fn is_at(self, text: &str) -> bool {
        let Ok(own) = self.address.parse::<SocketAddr>() else { return self.address == text };
        let Ok(wanted) = text.parse::<PeerAddress>() else { return false };
        if wanted.id.is_some_and(|id| id.to_string() != self.id) {
            return false;
        }

        let is_local = own.ip().is_loopback() || own.ip().is_unspecified();
        let wants_local = matches!(&*wanted.host, "127.0.0.1" | "localhost");
        let is_same_local_port = is_local && wants_local && wanted.port == own.port();
        wanted.socket_address() == Some(own) || is_same_local_port
    }
}

/// Returns the id of the entry in `known` that `text` names, if any. Fails if it names several.
fn select<'a>(known: &[Candidate<'a>], text: &str) -> Result<Option<&'a str>, RpcError> {
    let mut ids = Vec::new();
    for one in known {
        if one.is_called(text) && !ids.contains(&one.id) {
            ids.push(one.id);
        }
    }
    match ids[..] {
        [] => Ok(None),
        [id] => Ok(Some(id)),
        _ => Err(short_ids::ambiguous(text, &ids.join(", "))),
    }
}

/// Finds one of this server's nodes by its name, id or address.
pub(super) fn find_node<'a>(
    snapshot: &'a Snapshot,
    text: &str,
) -> Result<&'a NodeSnapshot, RpcError> {
    if let Some(node) =
        snapshot.nodes.iter().find(|node| node.stable_name() == text || node.id == text)
    {
        return Ok(node);
    }

    let nodes: Vec<_> = snapshot.nodes.iter().map(Candidate::of).collect();
    let id = select(&nodes, text)?;
    let found = snapshot.nodes.iter().find(|node| Some(&*node.id) == id);
    found.ok_or_else(|| {
        let names: Vec<_> =
            snapshot.nodes.iter().take(LISTED).map(|node| node.stable_name()).collect();
        RpcError::Parameters(format!(
            "no node is called {:?}: this server has {}",
            abbreviated(text),
            names.join(", ")
        ))
    })
}

fn banned(node: &NodeSnapshot) -> Vec<Candidate<'_>> {
    node.bans.iter().map(|ban| Candidate { id: &ban.id, name: &ban.name, address: "" }).collect()
}

/// Returns all nodes that a node knows, in groups by lookup priority. The connected peers come
/// first, because others may have had their addresses before them.
fn known_nodes<'a>(snapshot: &'a Snapshot, node: &'a NodeSnapshot) -> [Vec<Candidate<'a>>; 5] {
    let mut connected = Vec::new();
    for peer in &node.peers {
        connected.push(Candidate { id: &peer.id, name: &peer.name, address: &peer.address });
    }
    let mut absent = Vec::new();
    for peer in &node.absent_peers {
        absent.push(Candidate {
            id: peer.id.as_ref().unwrap_or(&peer.address),
            name: &peer.name,
            address: &peer.address,
        });
    }
    let members = snapshot.nodes.iter().map(Candidate::of).collect();
    let others =
        snapshot.others.iter().map(|(name, id)| Candidate { id, name, address: "" }).collect();
    [connected, members, absent, banned(node), others]
}

/// Finds a peer of a node by its name, id or address. The peer need not be connected.
pub(super) fn find_peer(
    snapshot: &Snapshot,
    node: &NodeSnapshot,
    text: &str,
) -> Result<Remote, RpcError> {
    // Check for a full id first, so that no peer can pass for another by taking its id as a name.
    if let Ok(id) = text.parse() {
        return Ok(Remote::Node(id));
    }

    let mut found = None;
    for group in known_nodes(snapshot, node) {
        if found.is_none() {
            found = select(&group, text)?;
        }
    }
    Remote::parse(found.unwrap_or(text)).ok_or_else(|| {
        RpcError::Parameters(format!(
            "no peer is called {:?}: give a name, an id or an address that net_peers lists",
            abbreviated(text)
        ))
    })
}

impl<P> Call<P> {
    /// Resolves a peer's name, id or address to its id. The peer need not be connected.
    pub(super) fn peer(&self, text: &str) -> Result<NodeId, RpcError> {
        let snapshot = self.server.run.snapshot();
        match find_peer(&snapshot, self.find_node(&snapshot)?, text)? {
            Remote::Node(id) => Ok(id),
            Remote::Address(address) => Err(RpcError::Rejected(format!(
                "{address} is not connected: net_peers lists who is"
            ))),
        }
    }

    /// Resolves a peer's name, id or address to its id, preferring a banned peer to any that has
    /// taken its place.
    pub(super) fn banned_peer(&self, text: &str) -> Result<NodeId, RpcError> {
        let node = self.node()?;
        self.peer(select(&banned(&node), text)?.unwrap_or(text))
    }

    /// Returns the accounts of everyone that the node knows.
    pub(super) fn known_accounts(&self) -> Result<Vec<AccountId>, RpcError> {
        let snapshot = self.server.run.snapshot();
        let groups = known_nodes(&snapshot, self.find_node(&snapshot)?);
        Ok(groups.concat().iter().filter_map(|known| known.id.parse().ok()).collect())
    }

    /// Resolves an account from its full or short id, or from the name of the node that owns it.
    pub(super) async fn account(&self, text: &str) -> Result<AccountId, RpcError> {
        if let Ok(account) = text.parse() {
            return Ok(account);
        }
        if !is_short_id(text) {
            return Ok(self.peer(text)?.account());
        }

        // An earlier payment may be what makes the account known.
        self.turn.await_runner().await;
        let found = short_ids::accounts(&self.any_client()?, &self.known_accounts()?, text).await?;
        let account = the_only(text, &found)?.map(AccountId);
        account.ok_or_else(|| {
            RpcError::Parameters(format!(
                "the node knows no account that begins with {text}: give all 64 digits"
            ))
        })
    }

    /// Resolves the account that is to receive a payment. A peer's name isn't accepted, because any
    /// peer can claim any name.
    pub(super) async fn recipient(&self, text: &str) -> Result<AccountId, RpcError> {
        if is_short_id(text) {
            return self.account(text).await;
        }
        if let Ok(node) = find_node(&snapshot_for_lookup(&self.server, Some(text)), text) {
            return node.id.parse().map_err(|_| RpcError::NodeDown(node.stable_name().to_owned()));
        }

        let account = self.peer(text)?.account();
        Err(RpcError::Parameters(format!(
            "any peer can claim to be {text}, so check its account and pay that: {account}"
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peer_is_found_by_whatever_is_printed_for_it() {
        let id = format!("{:0<64}", "0081234567abc");
        let bob = [Candidate { id: &id, name: "bob", address: "127.0.0.1:8081" }];
        for text in [
            "bob",
            "bob#0081",
            "bob#8081",
            "00812345",
            "81234567",
            "8081",
            ":8081",
            "localhost:8081",
            "127.0.0.1:8081",
        ] {
            assert_eq!(select(&bob, text).unwrap(), Some(&*id), "{text}");
        }
        for text in ["", "bo", "bob#8082", "008", "8123", "10.0.0.1:8081"] {
            assert_eq!(select(&bob, text).unwrap(), None, "{text}");
        }
    }

    #[test]
    fn name_that_imitates_a_short_id_is_ambiguous() {
        let honest = Candidate { id: "5d41a7c3ff", name: "bob", address: "" };
        let impostor = Candidate { id: "e80b92f6ff", name: "5d41a7c3", address: "" };
        let error = select(&[impostor, honest], "5d41a7c3").unwrap_err().to_string();
        assert!(error.contains(honest.id) && error.contains(impostor.id), "{error}");
    }
}
