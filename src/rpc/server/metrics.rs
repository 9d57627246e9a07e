//! Metrics in the text format of Prometheus.
//!
//! Labels have a limited number of values: the nodes, the protocol's own kinds of messages, and
//! reasons. Names that peers choose are counted together.

use crate::live_run::LiveRun;
use crate::rpc::disk_use;
use rumormill_node::small_map::SmallMap;
use rumormill_node::wire::MessageKind;
use rumormill_scenario::measure::resident_memory;
use rumormill_scenario::state::model::{
    Dials, Direction, MessageCount, Node, Severity, Snapshot, SyncStatus,
};
use std::fmt::Write;
use strum::VariantArray;

/// The kind that stands for all messages of custom protocols.
const CUSTOM: &str = "custom";

#[derive(Default)]
struct Text(String);

type Labels<'a> = Vec<(&'a str, &'a str)>;
/// The name of a metric, its description, and its value for a `T`.
type Metric<T, V> = (&'static str, &'static str, fn(&T) -> V);

impl Text {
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
        value: impl Fn(&Node) -> f64,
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

    let mut text = Text(text(&snapshot));
    text.add_nodes(&snapshot, "rumormill_sent_bytes_total", "Bytes sent to peers.", |node| {
        run.bytes_sent(node.index) as f64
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

/// The metrics that a snapshot has.
fn text(snapshot: &Snapshot) -> String {
    let mut text = Text::default();
    let version = env!("CARGO_PKG_VERSION");
    text.add(
        "rumormill_build_info",
        "The version of the program.",
        [(vec![("version", version)], 1.0)],
    );
    if let Some(bytes) = resident_memory("self") {
        text.add(
            "process_resident_memory_bytes",
            "Resident memory of the process.",
            [(Vec::new(), bytes as f64)],
        );
    }

    let nodes: [Metric<Node, f64>; 19] = [
        ("rumormill_up", "Whether the node runs.", |node| f64::from(u8::from(node.is_running()))),
        ("rumormill_block_height", "Height of the tip.", |node| node.height as f64),
        (
            "rumormill_chain_stalled",
            "Whether there was no new block for much longer than the block time.",
            |node| f64::from(u8::from(node.stall.is_some())),
        ),
        ("rumormill_sync_target_height", "Height that the node synchronizes to.", |node| {
            node.sync.target as f64
        }),
        ("rumormill_blocks_mined_total", "Mined blocks that became the tip.", |node| {
            node.blocks_mined as f64
        }),
        ("rumormill_blocks_received_total", "Blocks received from peers.", |node| {
            node.blocks_received as f64
        }),
        ("rumormill_reorgs_total", "Changes of the main chain that removed blocks.", |node| {
            node.reorgs.0 as f64
        }),
        ("rumormill_chain_transactions", "Transactions on the main chain.", |node| {
            node.transactions as f64
        }),
        ("rumormill_mempool_transactions", "Transactions in the mempool.", |node| {
            node.mempool.0 as f64
        }),
        ("rumormill_mempool_bytes", "Size of the mempool.", |node| node.mempool.1 as f64),
        ("rumormill_known_addresses", "Addresses in the address book.", |node| {
            f64::from(node.known_addresses)
        }),
        ("rumormill_bans", "Banned peers and IP addresses.", |node| node.ban_count() as f64),
        ("rumormill_unstored_blocks", "Blocks that wait because they cannot be stored.", |node| {
            node.unstored_blocks as f64
        }),
        ("rumormill_warnings_total", "Warnings in the log.", |node| node.warning_count as f64),
        (
            "rumormill_punched_peers",
            "Connected peers that were reached by hole punching.",
            |node| node.peers.iter().filter(|peer| peer.is_ready && peer.is_punched).count() as f64,
        ),
        ("rumormill_peers_limit", "Limit of connections with peers.", |node| {
            f64::from(node.max_peers)
        }),
        (
            "rumormill_mining_hashes_per_second",
            "Speed of the miner; 0 if the node does not mine.",
            |node| node.mining.map_or(0.0, |mining| mining.tries_per_second as f64),
        ),
        ("rumormill_outbox_messages", "Messages that wait to be sent to peers.", |node| {
            node.peers.iter().map(|peer| peer.outbox.messages).sum::<u64>() as f64
        }),
        (
            "rumormill_lowest_reputation",
            "Lowest reputation of a connected peer, from -100 to 100; 100 without peers.",
            |node| node.peers.iter().map(|peer| peer.reputation).fold(100.0, f64::min),
        ),
    ];
    for (name, help, value) in nodes {
        text.add_nodes(snapshot, name, help, value);
    }
    let tip_age = |node: &Node| snapshot.clock.elapsed.saturating_sub(node.tip_since).as_secs_f64();
    text.add_nodes(snapshot, "rumormill_tip_age_seconds", "Time since the tip changed.", tip_age);
    let directions = [("inbound", Direction::Inbound), ("outbound", Direction::Outbound)];
    let peers = snapshot.nodes.iter().flat_map(|node| {
        directions.map(|(label, direction)| {
            let count = node
                .peers
                .iter()
                .filter(|peer| peer.is_ready && peer.direction == direction)
                .count();
            (vec![("node", node.stable_name()), ("direction", label)], count as f64)
        })
    });
    text.add("rumormill_peers", "Connected peers.", peers);
    let reachability = snapshot.nodes.iter().flat_map(|node| {
        ["reachable", "behind-router", "unknown", "blocked", "wrong-family"].map(|state| {
            (
                vec![("node", node.stable_name()), ("state", state)],
                f64::from(u8::from(node.reachability.name() == state)),
            )
        })
    });
    text.add(
        "rumormill_reachability",
        "Whether others can dial the node: 1 for the state that it is in.",
        reachability,
    );
    add_sync(&mut text, snapshot);
    let failures = snapshot.nodes.iter().flat_map(|node| {
        node.failures
            .iter()
            .map(|(part, _)| (vec![("node", node.stable_name()), ("part", &**part)], 1.0))
    });
    text.add("rumormill_failures", "1 for each part of the node that is failing.", failures);
    add_discovery(&mut text, snapshot);

    let kinds = message_kinds(&snapshot.messages);
    let messages: [Metric<MessageCount, u64>; 4] = [
        ("rumormill_messages_received_total", "Messages received by all nodes.", |kind| kind.count),
        ("rumormill_messages_received_bytes_total", "Bytes of the received messages.", |kind| {
            kind.bytes
        }),
        (
            "rumormill_messages_sent_total",
            "Messages sent by all nodes, each receiver counted, also those that were dropped \
             later because the receiver was too slow.",
            |kind| kind.sent,
        ),
        ("rumormill_messages_duplicate_total", "Received content that was not new.", |kind| {
            kind.duplicates
        }),
    ];
    for (name, help, value) in messages {
        text.add(
            name,
            help,
            kinds.iter().map(|(kind, count)| (vec![("kind", *kind)], value(count) as f64)),
        );
    }
    let dropped = kinds.iter().flat_map(|(kind, count)| {
        count
            .dropped
            .iter()
            .map(|(reason, count)| (vec![("kind", *kind), ("reason", &**reason)], *count as f64))
    });
    text.add(
        "rumormill_messages_dropped_total",
        "Messages and content that were dropped.",
        dropped,
    );

    let severities = [
        ("notice", Severity::Notice),
        ("warning", Severity::Warning),
        ("critical", Severity::Critical),
    ];
    let problems = severities.map(|(label, severity)| {
        let count = snapshot.problems.iter().filter(|problem| problem.severity == severity).count();
        (vec![("severity", label)], count as f64)
    });
    text.add(
        "rumormill_problems",
        "Problems, of which the dashboard shows those with one cause as one.",
        problems,
    );
    text.0
}

fn add_sync(text: &mut Text, snapshot: &Snapshot) {
    let mut statuses = Vec::new();
    for node in &snapshot.nodes {
        for status in SyncStatus::VARIANTS {
            let labels = vec![("node", node.stable_name()), ("status", status.into_str())];
            statuses.push((labels, f64::from(u8::from(node.sync_status() == *status))));
        }
    }
    text.add(
        "rumormill_sync_status",
        "Whether the node has the chain of its peers: 1 for its status.",
        statuses,
    );

    let final_height = |node: &Node| node.final_height.unwrap_or(0) as f64;
    text.add_nodes(
        snapshot,
        "rumormill_final_height",
        "Height of the last block that a protocol has made final; 0 if there is none.",
        final_height,
    );
}

/// How the nodes find their peers. All labels are there from the start, so that a rate sees the
/// first failure too.
fn add_discovery(text: &mut Text, snapshot: &Snapshot) {
    let counter = |node: &Node, name: &str| {
        node.connectivity.iter().find(|(known, _)| known == name).map_or(0, |(_, count)| *count)
    };
    text.add_nodes(
        snapshot,
        "rumormill_dials_total",
        "Attempts to connect to a peer, not counting feelers and queries.",
        |node| node.dials.attempts as f64,
    );
    let failures = snapshot.nodes.iter().flat_map(|node| {
        Dials::REASONS.map(|reason| {
            (
                vec![("node", node.stable_name()), ("reason", reason)],
                node.dials.failures.get(reason).copied().unwrap_or(0) as f64,
            )
        })
    });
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
    let learned = snapshot.nodes.iter().flat_map(|node| {
        ["exchange", "lookup", "seed", "inbound"].map(|source| {
            (
                vec![("node", node.stable_name()), ("source", source)],
                counter(node, &format!("{source} addresses")) as f64,
            )
        })
    });
    text.add(
        "rumormill_addresses_learned_total",
        "New addresses in the address book, by where they came from.",
        learned,
    );
}

/// The counts by kind, with those of custom protocols added up.
fn message_kinds(messages: &[MessageCount]) -> SmallMap<&str, MessageCount> {
    let mut kinds: SmallMap<&str, MessageCount> = SmallMap::new();
    for message in messages {
        let is_known = MessageKind::ALL.iter().any(|kind| kind.name() == message.kind);
        let total = kinds.get_or_default(if is_known { &message.kind } else { CUSTOM });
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
        let mut node = Node {
            name: "alice".to_owned(),
            state: NodeState::Ok,
            final_height: Some(7),
            peers,
            ..Node::default()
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
