//! `node_overview`: a node's uptime, missing peers and recent events, for an operator who has been
//! away.

use super::Access::Read;
use super::{Call, NoParameters, Registry, RpcError};
use crate::rpc::disk_use;
use rumormill_node::proto::Time;
use rumormill_scenario::state::model::{
    Absence, AbsentPeer, EndedBy, NodeSnapshot, RecentEvent, Severity,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

pub(super) fn add(methods: &mut Registry) {
    methods.add(
        "node_overview",
        Read,
        "Shows a node's uptime, its missing peers and its recent events.",
        overview,
    );
}

/// A node's recent past.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Overview {
    /// Seconds since the node started, or `null` if it isn't running.
    pub uptime: Option<u64>,
    /// `noise`, `tls`, `plain` or `quic`. In a cluster, it's `null`.
    pub transport: Option<String>,
    /// The node's `--chain`; `null` in a cluster.
    pub chain: Option<String>,
    /// The node's `--network`.
    pub network: Option<String>,
    /// Peers that the node is dialing or that have left, latest first.
    pub missing_peers: Vec<MissingPeer>,
    /// Past events, newest first. For a single node, this includes earlier runs.
    pub events: Vec<PastEvent>,
    /// The addresses in the node's address book that have answered a dial.
    pub answered_addresses: Option<u32>,
    /// What peer discovery has done since the node started.
    pub discovery: Option<Vec<Counter>>,
    /// The bytes that the node has sent to its peers since it started.
    pub bytes_sent: Option<u64>,
    /// The bytes that the node's data directory takes on the disk, or `null` if it has none. In a
    /// cluster, it's the directory of all nodes.
    pub disk_bytes: Option<u64>,
}

/// How often something happened.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Counter {
    name: String,
    count: u64,
}

impl From<&(String, u64)> for Counter {
    fn from((name, count): &(String, u64)) -> Self {
        Self { name: name.clone(), count: *count }
    }
}

/// A peer that isn't connected.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct MissingPeer {
    /// The name that the peer has claimed, or else its address.
    pub label: String,
    pub address: String,
    /// `dialing`, `refused`, `left` or `banned`.
    pub state: String,
    pub reason: Option<String>,
    /// Seconds since the peer left, or since the node first dialed it.
    pub age: u64,
    /// Seconds until the node dials the peer again, if that is known.
    pub next_attempt: Option<u64>,
    /// Whether the peer was refused because it is on another chain.
    pub has_other_chain: bool,
    /// Who ended the peer's last connection, if it had one: `node`, `peer` or `network`.
    #[schemars(with = "Option<String>")]
    pub ended_by: Option<EndedBy>,
    /// The peer's id, as 64 hexadecimal digits; `null` if it has never answered.
    pub id: Option<String>,
}

/// An event such as a start, a crash or a ban.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct PastEvent {
    /// Unix time in milliseconds; for repeats, of the last one.
    pub time: u64,
    /// `notice`, `warning` or `critical`. For a routine event, it's `null`.
    pub severity: Option<String>,
    pub text: String,
}

async fn overview(call: Call<NoParameters>) -> Result<Overview, RpcError> {
    let run = &call.server.run;
    let disk_bytes = disk_use::measure(run.directory()).await;
    let snapshot = run.snapshot();
    let info = run.info();
    let node = call.find_node(&snapshot)?;
    let now = snapshot.clock.elapsed;

    let past_event = |event: &RecentEvent| PastEvent {
        time: by_system_clock(event.time, info.start, run.clock_lead()),
        severity: event.severity.map(|severity| severity_name(severity).to_owned()),
        text: event.text.clone(),
    };
    let events = snapshot
        .events
        .iter()
        .filter(|event| event.nodes.is_empty() || event.nodes.contains(&node.index));

    Ok(Overview {
        uptime: uptime(node, now),
        transport: info.transport.clone(),
        chain: info.chain.clone(),
        network: info.network.clone(),
        missing_peers: node.absent_peers.iter().map(|peer| missing_peer(node, peer, now)).collect(),
        events: events.map(|event| past_event(event)).collect(),
        answered_addresses: node.is_running().then_some(node.tried_addresses),
        discovery: node.is_running().then(|| node.connectivity.iter().map(Counter::from).collect()),
        bytes_sent: node.is_running().then_some(node.bytes.1),
        disk_bytes,
    })
}

fn missing_peer(node: &NodeSnapshot, peer: &AbsentPeer, now: Duration) -> MissingPeer {
    let ban = node.bans.iter().find(|ban| Some(&ban.id) == peer.id.as_ref());
    let (state, reason) = match (ban, &peer.absence) {
        (Some(ban), _) => ("banned", Some(&ban.reason)),
        (_, Absence::Dialing) => ("dialing", None),
        (_, Absence::Refused(reason)) => ("refused", Some(reason)),
        (_, Absence::Left(reason)) => ("left", Some(reason)),
    };
    let until_next_attempt = peer.next_attempt.and_then(|at| at.checked_sub(now));

    MissingPeer {
        label: peer.name.clone(),
        address: peer.address.clone(),
        state: state.to_owned(),
        reason: reason.map(ToString::to_string),
        age: now.saturating_sub(peer.since).as_secs(),
        next_attempt: until_next_attempt.map(|left| left.as_secs()),
        has_other_chain: peer.has_other_chain,
        ended_by: peer.ended_by,
        id: peer.id.clone(),
    }
}

const fn severity_name(severity: Severity) -> &'static str {
    match severity {
        Severity::Notice => "notice",
        Severity::Warning => "warning",
        Severity::Critical => "critical",
    }
}

/// Seconds since a running node started.
pub(super) fn uptime(node: &NodeSnapshot, now: Duration) -> Option<u64> {
    node.is_running().then(|| now.saturating_sub(node.started_at).as_secs())
}

/// Converts a run's timestamp to Unix milliseconds on the system clock. Timestamps since `start`
/// are ahead by `lead` if that clock was set back.
fn by_system_clock(time: Time, start: Time, lead: Duration) -> u64 {
    let lead = if time < start { Duration::ZERO } else { lead };
    time.as_millis().saturating_sub(lead.as_millis() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_of_this_run_follow_a_clock_that_was_set_back() {
        let times = [8_000, 9_500].map(|time| {
            by_system_clock(
                Time::from_millis(time),
                Time::from_millis(9_000),
                Duration::from_secs(5),
            )
        });
        assert_eq!(times, [8_000, 4_500]);
    }
}
