//! Gives a node's dashboard the address and the options that it needs to suggest the command with
//! which a peer joins.

use super::plan::StartPlan;
use crate::config::NodeSettings;
use crate::session::Outputs;
use crate::session::own_address::AddressWatcher;
use rumormill_scenario::state::control::{HostReport, JoinHints};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;

/// Reports to the dashboard how a peer can join this node, and again whenever this machine's
/// address changes. `cluster` is the value of `--cluster`, and `listening` the node's actual
/// address.
pub(super) async fn keep_current(
    plan: &StartPlan<'_>,
    settings: &NodeSettings,
    cluster: Option<&Path>,
    listening: Option<SocketAddr>,
    outputs: &Outputs,
) -> ! {
    let dialed_ports = settings.peers.iter().map(|peer| peer.port).collect();
    let options = match cluster {
        Some(cluster) => vec!["--cluster".to_owned(), cluster.display().to_string()],
        None => options(plan, settings),
    };
    let join_hints = JoinHints { address: None, options, dialed_ports };

    let mut watcher = AddressWatcher::new();
    loop {
        let address = match listening {
            // A node in a cluster offers no address, because joining needs the cluster's directory,
            // which only this machine has.
            Some(listening) if cluster.is_none() => on_network(listening, watcher.current()),
            _ => None,
        };
        outputs.report(HostReport::JoinHints(JoinHints { address, ..join_hints.clone() }));
        watcher.changed().await;
    }
}

/// Returns the address at which other machines can dial a node, if they can. `own` is this
/// machine's address in its network.
fn on_network(listening: SocketAddr, own: Option<IpAddr>) -> Option<SocketAddr> {
    let ip = if listening.ip().is_unspecified() { own? } else { listening.ip() };
    (!ip.is_loopback()).then_some(SocketAddr::new(ip, listening.port()))
}

fn options(plan: &StartPlan<'_>, settings: &NodeSettings) -> Vec<String> {
    let defaults = NodeSettings::default();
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
