//! What a node's dashboard has to know to suggest the command for a peer.

use super::plan::StartPlan;
use crate::config::Settings;
use crate::session::own_address::own_address;
use rumormill_scenario::state::model::Directions;
use std::net::SocketAddr;
use std::path::Path;

/// `cluster` is the value of `--cluster`, and `listening` the address that the node has got.
pub(super) fn of(plan: &StartPlan<'_>, settings: &Settings, cluster: Option<&Path>, listening: Option<SocketAddr>) -> Directions {
    let dialed_ports = settings.peers.iter().map(|peer| peer.port).collect();
    match cluster {
        // Only this machine has the cluster's directory.
        Some(cluster) => {
            Directions { address: None, options: vec!["--cluster".to_owned(), cluster.display().to_string()], dialed_ports }
        }
        None => Directions { address: listening.and_then(on_network), options: options(plan, settings), dialed_ports },
    }
}

fn on_network(listening: SocketAddr) -> Option<SocketAddr> {
    let ip = if listening.ip().is_unspecified() { own_address()? } else { listening.ip() };
    (!ip.is_loopback()).then_some(SocketAddr::new(ip, listening.port()))
}

fn options(plan: &StartPlan<'_>, settings: &Settings) -> Vec<String> {
    let defaults = Settings::default();
    let mut words = Vec::new();
    if settings.chain != defaults.chain
        && let Some(chain) = &plan.network.chain_name
    {
        words.extend(["--chain", chain]);
    }
    if let Some(network) = &plan.network.name {
        words.extend(["--network", network]);
    }
    if settings.transport != defaults.transport {
        words.extend(["--transport", settings.transport.name()]);
    }
    words.into_iter().map(str::to_owned).collect()
}
