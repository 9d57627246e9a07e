//! Metrics in the text format of Prometheus.
//!
//! Labels have a limited number of values: the nodes, the protocol's own kinds of messages, and
//! reasons. Names that peers choose are counted together.
//!
//! The counts of reconnections and learned addresses can lag, because nodes report them every 10 s.

use crate::live_run::LiveRun;
use crate::rpc::disk_use;
use rumormill_node::wire::MessageKind;
use rumormill_scenario::measure::resident_memory;
use rumormill_scenario::state::model::{
    Dials, Direction, MessageCount, NodeSnapshot, Severity, Snapshot, SyncStatus,
};
use std::collections::BTreeMap;
use std::fmt::Write;
use strum::VariantArray;

/// The value of the `kind` label under which all messages of custom protocols are counted.
const CUSTOM: &str = "custom";

#[derive(Default)]
struct MetricsText(String);

/// The labels of a sample, as pairs of name and value.
type Labels<'a> = Vec<(&'a str, &'a str)>;

/// The definition of a Prometheus metric that has one sample for each `T`.
struct Metric<T> {
    name: &'static str,
    help: &'static str,
    value: fn(&T) -> f64,
}

/// The metrics that have one sample for each node.
const NODE_METRICS: &[Metric<NodeSnapshot>] = &[
    Metric {
        name: "rumormill_up",
        help: "Whether the node runs.",
        value: |node| flag(node.is_running()),
    },
    Metric {
        name: "rumormill_block_height",
        help: "Height of the tip.",
        value: |node| node.height as f64,
    },
    Metric {
        name: "rumormill_chain_stalled",
        help: "Whether there was no new block for much longer than the block time.",
        value: |node| flag(node.stall.is_some()),
    },
    Metric {
        name: "rumormill_sync_target_height",
        help: "Height that the node synchronizes to.",
        value: |node| node.sync.target as f64,
    },
    Metric {
        name: "rumormill_blocks_mined_total",
        help: "Mined blocks that became the tip.",
        value: |node| node.blocks_mined as f64,
    },
    Metric {
        name: "rumormill_blocks_received_total",
        help: "Blocks received from peers.",
        value: |node| node.blocks_received as f64,
    },
    Metric {
        name: "rumormill_reorgs_total",
        help: "Changes of the main chain that removed blocks.",
        value: |node| node.reorgs.0 as f64,
    },
    Metric {
        name: "rumormill_chain_transactions",
        help: "Transactions on the main chain.",
        value: |node| node.transactions as f64,
    },
    Metric {
        name: "rumormill_mempool_transactions",
        help: "Transactions in the mempool.",
        value: |node| node.mempool.0 as f64,
    },
    Metric {
        name: "rumormill_mempool_bytes",
        help: "Size of the mempool.",
        value: |node| node.mempool.1 as f64,
    },
    Metric {
        name: "rumormill_known_addresses",
        help: "Addresses in the address book.",
        value: |node| f64::from(node.known_addresses),
    },
    Metric {
        name: "rumormill_bans",
        help: "Banned peers and IP addresses.",
        value: |node| node.ban_count() as f64,
    },
    Metric {
        name: "rumormill_unstored_blocks",
        help: "Blocks that wait because they cannot be stored.",
        value: |node| node.unstored_blocks as f64,
    },
    Metric {
        name: "rumormill_warnings_total",
        help: "Warnings in the log.",
        value: |node| node.warning_count as f64,
    },
    Metric {
        name: "rumormill_punched_peers",
        help: "Connected peers that were reached by hole punching.",
        value: |node| {
            node.peers.iter().filter(|peer| peer.is_ready && peer.is_punched).count() as f64
        },
    },
    Metric {
        name: "rumormill_peers_limit",
        help: "Limit of connections with peers.",
        value: |node| f64::from(node.max_peers),
    },
    Metric {
        name: "rumormill_mining_hashes_per_second",
        help: "Speed of the miner; 0 if the node does not mine.",
        value: |node| node.mining.map_or(0.0, |mining| mining.tries_per_second as f64),
    },
    Metric {
        name: "rumormill_outbox_messages",
        help: "Messages that wait to be sent to peers.",
        value: |node| node.peers.iter().map(|peer| peer.outbox.messages).sum::<u64>() as f64,
    },
    Metric {
        name: "rumormill_lowest_reputation",
        help: "Lowest reputation of a connected peer, from -100 to 100; 100 without peers.",
        value: |node| node.peers.iter().map(|peer| peer.reputation).fold(100.0, f64::min),
    },
];

/// The metrics that have one sample for each kind of message.
const MESSAGE_METRICS: &[Metric<MessageCount>] = &[
    Metric {
        name: "rumormill_messages_received_total",
        help: "Messages received by all nodes.",
        value: |kind| kind.count as f64,
    },
    Metric {
        name: "rumormill_messages_received_bytes_total",
        help: "Bytes of the received messages.",
        value: |kind| kind.bytes as f64,
    },
    Metric {
        name: "rumormill_messages_sent_total",
        help: "Messages sent by all nodes, each receiver counted, also those that were dropped \
               later because the receiver was too slow.",
        value: |kind| kind.sent as f64,
    },
    Metric {
        name: "rumormill_messages_duplicate_total",
        help: "Received content that was not new.",
        value: |kind| kind.duplicates as f64,
    },
];

impl MetricsText {
    /// Adds a metric with all its samples. Counters have a name that ends with `_total`.
    fn add<'a>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (Labels<'a>, f64)>,
    ) {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        // Writing to a string cannot fail.
        let _ = write!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}\n");
        for (labels, value) in samples {
            let labels: Vec<_> = labels
                .iter()
                .map(|(label, value)| format!("{label}=\"{}\"", escape(value)))
                .collect();
            let labels =
                if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
            let _ = writeln!(self.0, "{name}{labels} {value}");
        }
    }

    /// Adds a metric with one sample for each node.
    fn add_nodes(
        &mut self,
        snapshot: &Snapshot,
        name: &str,
        help: &str,
        value: impl Fn(&NodeSnapshot) -> f64,
    ) {
        self.add(
            name,
            help,
            snapshot.nodes.iter().map(|node| (vec![("node", node.stable_name())], value(node))),
        );
    }
}

fn escape(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

pub(crate) async fn of_run(run: &LiveRun) -> String {
    let disk_bytes = disk_use::measure(run.directory()).await;
    let snapshot = run.snapshot();

    let mut text = MetricsText(text(&snapshot));
    text.add_nodes(&snapshot, "rumormill_sent_bytes_total", "Bytes sent to peers.", |node| {
        node.bytes.1 as f64
    });
    if let Some(bytes) = disk_bytes {
        text.add(
            "rumormill_disk_bytes",
            "Disk space that the data directory takes.",
            [(Vec::new(), bytes as f64)],
        );
    }
    text.0
}

/// Formats all metrics that can be derived from a snapshot.
fn text(snapshot: &Snapshot) -> String {
    let mut text = MetricsText::default();
    add_process(&mut text);
    add_node_values(&mut text, snapshot);
    add_peers(&mut text, snapshot);
    add_reachability(&mut text, snapshot);
    add_sync(&mut text, snapshot);
    add_failures(&mut text, snapshot);
    add_discovery(&mut text, snapshot);
    add_messages(&mut text, snapshot);
    add_problems(&mut text, snapshot);
    text.0
}

/// Converts a boolean to the value of a gauge: 1 or 0.
fn flag(is_set: bool) -> f64 {
    f64::from(u8::from(is_set))
}

/// Returns the labels of a sample that belongs to a node and has one more dimension.
fn node_labels<'a>(node: &'a NodeSnapshot, label: &'a str, value: &'a str) -> Labels<'a> {
    vec![("node", node.stable_name()), (label, value)]
}

fn add_process(text: &mut MetricsText) {
    let labels = vec![("version", env!("CARGO_PKG_VERSION"))];
    text.add("rumormill_build_info", "The version of the program.", [(labels, 1.0)]);

    if let Some(bytes) = resident_memory("self") {
        text.add(
            "process_resident_memory_bytes",
            "Resident memory of the process.",
            [(Vec::new(), bytes as f64)],
        );
    }
}

fn add_node_values(text: &mut MetricsText, snapshot: &Snapshot) {
    for metric in NODE_METRICS {
        text.add_nodes(snapshot, metric.name, metric.help, metric.value);
    }

    let tip_age =
        |node: &NodeSnapshot| snapshot.clock.elapsed.saturating_sub(node.tip_since).as_secs_f64();
    text.add_nodes(snapshot, "rumormill_tip_age_seconds", "Time since the tip changed.", tip_age);
}

fn add_peers(text: &mut MetricsText, snapshot: &Snapshot) {
    let directions = [("inbound", Direction::Inbound), ("outbound", Direction::Outbound)];
    let mut samples = Vec::new();
    for node in &snapshot.nodes {
        for (label, direction) in directions {
            let ready = node.peers.iter().filter(|peer| peer.is_ready);
            let count = ready.filter(|peer| peer.direction == direction).count();
            samples.push((node_labels(node, "direction", label), count as f64));
        }
    }
    text.add("rumormill_peers", "Connected peers.", samples);
}

fn add_reachability(text: &mut MetricsText, snapshot: &Snapshot) {
    let mut samples = Vec::new();
    for node in &snapshot.nodes {
        for state in ["reachable", "behind-router", "unknown", "blocked", "wrong-family"] {
            let is_current = node.reachability.name() == state;
            samples.push((node_labels(node, "state", state), flag(is_current)));
        }
    }
    text.add(
        "rumormill_reachability",
        "Whether others can dial the node: 1 for the state that it is in.",
        samples,
    );
}

fn add_failures(text: &mut MetricsText, snapshot: &Snapshot) {
    let mut samples = Vec::new();
    for node in &snapshot.nodes {
        for (part, _) in node.failures.iter() {
            samples.push((node_labels(node, "part", part), 1.0));
        }
    }
    text.add("rumormill_failures", "1 for each part of the node that is failing.", samples);
}

fn add_messages(text: &mut MetricsText, snapshot: &Snapshot) {
    let kinds = message_kinds(&snapshot.messages);
    for Metric { name, help, value } in MESSAGE_METRICS {
        let samples = kinds.iter().map(|(kind, count)| (vec![("kind", *kind)], value(count)));
        text.add(name, help, samples);
    }

    let mut dropped = Vec::new();
    for (kind, counts) in kinds.iter() {
        for (reason, count) in &counts.dropped {
            dropped.push((vec![("kind", *kind), ("reason", &**reason)], *count as f64));
        }
    }
    text.add(
        "rumormill_messages_dropped_total",
        "Messages and content that were dropped.",
        dropped,
    );
}

fn add_problems(text: &mut MetricsText, snapshot: &Snapshot) {
    let severities = [
        ("notice", Severity::Notice),
        ("warning", Severity::Warning),
        ("critical", Severity::Critical),
    ];
    let samples = severities.map(|(label, severity)| {
        let count = snapshot.problems.iter().filter(|problem| problem.severity == severity).count();
        (vec![("severity", label)], count as f64)
    });
    text.add(
        "rumormill_problems",
        "Problems, of which the dashboard shows those with one cause as one.",
        samples,
    );
}

fn add_sync(text: &mut MetricsText, snapshot: &Snapshot) {
    let mut statuses = Vec::new();
    for node in &snapshot.nodes {
        for status in SyncStatus::VARIANTS {
            let labels = node_labels(node, "status", status.into_str());
            statuses.push((labels, flag(node.sync_status() == *status)));
        }
    }
    text.add(
        "rumormill_sync_status",
        "Whether the node has the chain of its peers: 1 for its status.",
        statuses,
    );

    let final_height = |node: &NodeSnapshot| node.final_height.unwrap_or(0) as f64;
    text.add_nodes(
        snapshot,
        "rumormill_final_height",
        "Height of the last block that a protocol has made final; 0 if there is none.",
        final_height,
    );
}

/// Adds the metrics about dialing and peer discovery. All labels are there from the start, so that
/// a rate sees the first failure too.
fn add_discovery(text: &mut MetricsText, snapshot: &Snapshot) {
    let counter = |node: &NodeSnapshot, name: &str| {
        node.connectivity.iter().find(|(known, _)| known == name).map_or(0, |(_, count)| *count)
    };
    text.add_nodes(
        snapshot,
        "rumormill_dials_total",
        "Attempts to connect to a peer, not counting feelers and queries.",
        |node| node.dials.attempts as f64,
    );

    let mut failures = Vec::new();
    for node in &snapshot.nodes {
        for reason in Dials::REASONS {
            let count = node.dials.failures.get(reason).copied().unwrap_or(0);
            failures.push((node_labels(node, "reason", reason), count as f64));
        }
    }
    text.add(
        "rumormill_dial_failures_total",
        "Attempts to connect to a peer that failed, by reason.",
        failures,
    );
    text.add_nodes(
        snapshot,
        "rumormill_reconnections_total",
        "Lost peers that were connected again.",
        |node| counter(node, "peers recovered") as f64,
    );

    let mut learned = Vec::new();
    for node in &snapshot.nodes {
        for source in ["exchange", "lookup", "seed", "inbound"] {
            let count = counter(node, &format!("{source} addresses"));
            learned.push((node_labels(node, "source", source), count as f64));
        }
    }
    text.add(
        "rumormill_addresses_learned_total",
        "New addresses in the address book, by where they came from.",
        learned,
    );
}

/// Returns the message counts by kind, with those of all custom protocols added up.
fn message_kinds(messages: &[MessageCount]) -> BTreeMap<&str, MessageCount> {
    let mut kinds: BTreeMap<&str, MessageCount> = BTreeMap::new();
    for message in messages {
        let is_known = MessageKind::ALL.iter().any(|kind| kind.name() == message.kind);
        let total = kinds.entry(if is_known { &message.kind } else { CUSTOM }).or_default();
        total.count += message.count;
        total.bytes += message.bytes;
        total.sent += message.sent;
        total.duplicates += message.duplicates;
        for (reason, count) in &message.dropped {
            *total.dropped.entry(reason.clone()).or_default() += count;
        }
    }
    kinds
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::{NodeState, Obstacle, Peer};

    #[test]
    fn node_has_one_sync_status_and_its_final_height() {
        let peers = vec![Peer { is_ready: true, ..Peer::default() }];
        let mut node = NodeSnapshot {
            name: "alice".to_owned(),
            state: NodeState::Ok,
            final_height: Some(7),
            peers,
            ..NodeSnapshot::default()
        };
        node.sync.obstacle = Some(Obstacle::FinalBlock { fork: 3, has_more_work: true });
        let text = text(&Snapshot { nodes: vec![node], ..Snapshot::default() });

        let statuses: Vec<_> =
            text.lines().filter(|line| line.starts_with("rumormill_sync_status{")).collect();
        let current: Vec<_> =
            statuses.iter().copied().filter(|line| !line.ends_with(" 0")).collect();
        assert_eq!(statuses.len(), SyncStatus::VARIANTS.len());
        assert_eq!(current, [r#"rumormill_sync_status{node="alice",status="cannot-follow"} 1"#]);
        assert!(text.contains("rumormill_final_height{node=\"alice\"} 7\n"), "{text}");
    }
}
