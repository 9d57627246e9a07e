//! The text of a running node's status report: its facts, its peers, and its recent events.

use crate::cli::other_nodes::OtherNodes;
use crate::local::{self, Query};
use crate::output::{align, time_zone};
use crate::rpc::client::Client;
use crate::rpc::{MissingPeer, NodeStatus, Overview, PeerInfo, SyncStatus};
use rumormill_node::chain::BlockId;
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::model::{EndedBy, NodeState};
use rumormill_scenario::values::format;
use std::fmt::Write;
use std::time::Duration;

/// The number of recent events that `rumormill status` lists.
const EVENTS: usize = 10;

/// The titles of the table of peers. The last column names a peer's problem, if it has one.
const PEER_TITLES: [&str; 9] =
    ["name", "address", "connected", "height", "ping", "reputation", "in/s", "out/s", ""];

/// Builds the text of the status report.
pub(super) async fn text(
    status: &NodeStatus,
    overview: &Overview,
    client: &Client,
    others: &OtherNodes,
) -> String {
    let peers = client.net_peers().await.unwrap_or_default();

    let mut text = describe(status, overview, &client.endpoint.address);
    add_section(&mut text, "peers", &peer_table(&peers));
    add_section(&mut text, "missing peers", &missing_peer_table(overview, client).await);
    add_section(&mut text, "last events", &event_table(overview));

    let problems: String = status.problems.iter().map(|problem| sanitize(problem) + "\n").collect();
    add_section(&mut text, "problems", &problems);
    for (title, lines) in others.sections() {
        add_section(&mut text, title, &lines);
    }
    text
}

/// Appends a title and an indented body to a report, unless the body is empty.
fn add_section(text: &mut String, title: &str, body: &str) {
    if body.is_empty() {
        return;
    }
    text.push_str(&format!("\n{title}\n"));
    for line in body.lines() {
        text.push_str(&format!("  {}\n", line.trim_end()));
    }
}

fn peer_table(peers: &[PeerInfo]) -> String {
    let mut rows: Vec<_> = peers.iter().filter(|peer| peer.ready).map(peer_row).collect();
    if rows.is_empty() {
        return String::new();
    }
    rows.insert(0, PEER_TITLES.map(str::to_owned).to_vec());
    align(&rows, |column| !matches!(PEER_TITLES[column], "name" | "address" | ""))
}

fn peer_row(peer: &PeerInfo) -> Vec<String> {
    let at_least = if peer.height_is_lower_bound { ">=" } else { "" };
    let rtt = peer.rtt_ms.and_then(|millis| Duration::try_from_secs_f64(millis / 1_000.0).ok());
    let ping = match peer.silent {
        Some(time) => format!("silent {}", seconds(time)),
        None => rtt.map_or_else(|| "?".to_owned(), format::millis),
    };

    vec![
        sanitize(&peer.label),
        sanitize(&peer.address),
        seconds(peer.connected),
        format!("{at_least}{}", format::exact(peer.height)),
        ping,
        format!("{:+}", peer.reputation.round() as i32),
        format::bytes(peer.rate_in),
        format::bytes(peer.rate_out),
        sanitize(peer.trouble.as_deref().unwrap_or_default()),
    ]
}

async fn missing_peer_table(overview: &Overview, client: &Client) -> String {
    let mut rows = Vec::new();
    for peer in &overview.missing_peers {
        let reason = absence(peer, overview, client).await;
        rows.push(vec![sanitize(&peer.label), sanitize(&reason)]);
    }
    align(&rows, |_| false)
}

fn event_table(overview: &Overview) -> String {
    let mut rows = Vec::new();
    for event in overview.events.iter().take(EVENTS) {
        let time = time_zone::LOCAL.date_and_time(Time::from_millis(event.time), system_time());
        rows.push(vec![time, sanitize(&event.text)]);
    }
    align(&rows, |column| column == 0)
}

/// Explains why a peer is missing, and when it will be dialed again.
async fn absence(peer: &MissingPeer, own: &Overview, client: &Client) -> String {
    let state = match peer.state.as_str() {
        "left" => format!(
            "{} {} ago",
            peer.ended_by.unwrap_or(EndedBy::Network).verb(),
            seconds(peer.age)
        ),
        "refused" => "not reached".to_owned(),
        state => state.to_owned(),
    };
    let other = if peer.has_other_chain { overview_at(&peer.address, client).await } else { None };
    let reason = other.and_then(|other| mismatch(own, &other)).or(peer.reason.clone());
    let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
    let next = peer
        .next_attempt
        .map(|left| format!("; next attempt in {}", seconds(left.max(1))))
        .unwrap_or_default();
    format!("{state}{reason}{next}")
}

/// Fetches the overview of the user's node at `address`, if the node of `client` is on this machine
/// too. Peers don't reveal the names of their networks, so this is the only way to learn them.
async fn overview_at(address: &str, client: &Client) -> Option<Overview> {
    let servers = local::find(&Query::node(address)).servers();
    let is_own_node = servers.iter().any(|server| server.endpoint.node.as_deref() == Some(address));
    if !is_own_node || !local::is_own(&client.endpoint) {
        return None;
    }
    Client::connect(Some(address), None).await.ok()?.node_overview().await.ok()
}

/// Describes how another node's `--network` or `--chain` differs from this one's, as in
/// `it has --network monday, this node no --network`.
fn mismatch(own: &Overview, other: &Overview) -> Option<String> {
    let settings =
        [("--network", &other.network, &own.network), ("--chain", &other.chain, &own.chain)];
    let (flag, theirs, ours) = settings.into_iter().find(|(_, theirs, ours)| theirs != ours)?;
    let [theirs, ours] = [theirs, ours].map(|value| {
        value.as_ref().map_or_else(|| format!("no {flag}"), |value| format!("{flag} {value}"))
    });
    Some(format!("it has {theirs}, this node {ours}"))
}

fn seconds(count: u64) -> String {
    format::duration(Duration::from_secs(count))
}

fn sync_line(sync: &SyncStatus) -> String {
    let left =
        sync.seconds_left.map(|left| format!(", {} left", seconds(left))).unwrap_or_default();
    format!("{}{left}", sync.summary)
}

/// Formats the first line of a status report, with the node's name and health: `alice · healthy`.
pub(super) fn verdict(status: &NodeStatus) -> String {
    sanitize(&format!("{} · {}", status.label, health_phrase(status)))
}

/// Describes a node's health in a few words, such as `healthy` or `degraded no peers`.
pub(in crate::cli) fn health_phrase(status: &NodeStatus) -> String {
    // The node's own words count those that sync, as for a cluster: `HEALTHY 1 syncing`.
    if status.healthy && status.state == <&str>::from(NodeState::Syncing) {
        return "healthy, syncing".to_owned();
    }
    status.health.to_lowercase()
}

/// Formats the top of a status report: the verdict, and a labeled line for each fact about the
/// node. `rpc` is the address of the server that answered.
fn describe(status: &NodeStatus, overview: &Overview, rpc: &str) -> String {
    let mut text = verdict(status) + "\n\n";
    let mut line = |label: &str, value: String| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{label:<10} {}", sanitize(&value));
    };

    line("up", overview.uptime.map_or_else(|| "unknown".to_owned(), seconds));
    line("address", status.address.clone());
    if let Some(transport) = overview.transport.clone() {
        line("transport", transport);
    }
    if let Some(network) = overview.network.clone() {
        line("network", network);
    }
    line("inbound", reachability_line(status));
    line("rpc", format!("http://{rpc}"));
    line("id", status.id.clone());
    line("version", status.agent.clone());

    line("tip", tip_line(status));
    if let Some(height) = status.final_height {
        line("final", format!("block {height}"));
    }
    line("sync", sync_line(&status.sync));
    line("peers", peers_line(status));
    line("bans", status.bans.to_string());
    line("mempool", format::plural(status.mempool, "transaction", "transactions"));
    match status.mining {
        Some(rate) => line("mining", format!("{rate} hashes per second")),
        None => line("mining", "no".to_owned()),
    }
    line("balance", format!("{} coins", format::coins(status.balance)));

    if let Some(bytes) = overview.bytes_sent {
        line("sent", format!("{} since the start", format::bytes(bytes)));
    }
    if let Some(rate) = status.uplink_rate {
        let state = if status.uplink_full { ", and is full" } else { "" };
        line("uplink", format!("can send about {}{state}", format::rate(rate)));
    }
    if let Some(bytes) = overview.disk_bytes {
        line("disk", format::bytes(bytes));
    }
    text
}

fn reachability_line(status: &NodeStatus) -> String {
    let external = status.external_address.as_deref().unwrap_or_default();
    match status.reachability.as_str() {
        "reachable" => format!("reachable at {external}"),
        "behind-router" => format!("behind a router or firewall, seen as {external}"),
        "blocked" => format!("blocked, seen as {external}: check the firewall and --listen"),
        "wrong-family" => {
            "its peers use the IP version on which it does not listen: use --listen :: for both"
                .to_owned()
        }
        _ => "unknown: no peer has tested whether the node can be dialed".to_owned(),
    }
}

fn tip_line(status: &NodeStatus) -> String {
    let tip = status.tip.parse::<BlockId>().map_or_else(|_| status.tip.clone(), |id| id.short());
    let age = status.block_age.map(|age| format!(", mined {} ago", seconds(age)));
    format!("block {} {tip}{}", status.height, age.unwrap_or_default())
}

fn peers_line(status: &NodeStatus) -> String {
    let count = format!("{} of {}", status.peers, status.max_peers);
    match status.punched_peers {
        0 => count,
        punched => format!("{count}, {punched} by hole punching"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn phrase(healthy: bool, state: &str, health: &str) -> String {
        let state = state.to_owned();
        health_phrase(&NodeStatus {
            healthy,
            state,
            health: health.to_owned(),
            ..Default::default()
        })
    }

    #[test]
    fn node_that_syncs_is_not_counted_like_a_cluster() {
        assert_eq!(phrase(true, "syncing", "HEALTHY 1 syncing"), "healthy, syncing");
        assert_eq!(phrase(true, "syncing", "in any other words"), "healthy, syncing");
        assert_eq!(phrase(false, "syncing", "DEGRADED 1 problem"), "degraded 1 problem");
    }
}
