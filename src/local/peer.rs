//! Finds the address of a peer that the user calls by its name.

use super::{Local, Query, find};
use rumormill_scenario::values::{PEER_FORMAT, PeerAddress};

/// Parses a PEER argument: an address, or the name, id or directory of one of the user's single
/// nodes.
pub(crate) fn peer_address(text: &str) -> Result<PeerAddress, String> {
    let error = match text.parse() {
        Ok(address) => return Ok(address),
        Err(error) => error,
    };

    let found = find(&Query::Name(text));
    let has_running = found.all().iter().any(|local| local.is_listed);
    let meant = found.all().iter().filter(|local| local.is_listed || !has_running);
    let addresses: Vec<String> = meant.filter_map(address_of).collect();

    match addresses.as_slice() {
        [address] => address.parse(),
        [] if text.contains(':') || !text.contains(char::is_alphabetic) => Err(error),
        [] => Err(format!(
            "the port is missing, and none of your single nodes has this name: {PEER_FORMAT}. To \
             join a cluster, use --cluster"
        )),
        _ => {
            Err(format!("several of your nodes have this name: choose {}", addresses.join(" or ")))
        }
    }
}

fn address_of(local: &Local) -> Option<String> {
    match &local.server {
        Some(server) => server.endpoint.node.clone(),
        None => Some(local.entry.as_ref()?.address.to_string()),
    }
}
