//! The floor, or lower bound, of a condition: the time that its latencies and bandwidths need to
//! carry a whole item to all nodes, without any queueing.

use crate::conditions::{Condition, Subject};
use rumormill_node::testing::gossip::{Link, percentile, shortest_time};
use std::time::Duration;

/// The bytes of a header, which a download transfers twice: alone, and with its block.
const HEADER_BYTES: usize = 167;

/// Round trips before a download can begin: three to connect, and one for the request.
const OPENING_TRIPS: u32 = 4;

pub(crate) fn floor(condition: &Condition) -> Duration {
    let upload = upload_time(condition);
    let nearest = condition.graph.shortest_delay();
    if condition.subject == Subject::Download {
        return upload * copies_from_source(condition) + 2 * nearest * OPENING_TRIPS;
    }

    let paths = median_path(condition, upload);
    if condition.link_bandwidth.is_some() {
        return paths;
    }

    // With one uplink for all of a node's peers, the number of holders can at most double during
    // each upload.
    let doublings = condition.graph.nodes.next_power_of_two().ilog2();
    paths.max(upload * doublings + nearest)
}

/// Returns the size in bytes of the item that a scorecard row measures. A block counts only its
/// padding, because peers may already know its payments.
pub(crate) fn item_bytes(condition: &Condition) -> usize {
    match condition.subject {
        Subject::Blocks => condition.padding,
        Subject::Download => condition.prepared_blocks * (condition.padding + 2 * HEADER_BYTES),
        _ => condition.flow.as_ref().map_or(0, |flow| flow.item.bytes()),
    }
}

fn upload_time(condition: &Condition) -> Duration {
    let Some(bandwidth) = condition.uplink.or(condition.link_bandwidth) else {
        return Duration::ZERO;
    };
    Duration::from_secs(item_bytes(condition) as u64) / bandwidth as u32
}

/// Returns how many times node 0 has to upload the chain: once, or once per peer if the downloading
/// nodes have no links with each other.
fn copies_from_source(condition: &Condition) -> u32 {
    let links = &condition.graph.links;
    if links.iter().all(|link| link.has_end(0)) { links.len() as u32 } else { 1 }
}

/// Returns the median, over the nodes that create items, of the time to reach the farthest node.
/// Each hop takes its delay and one upload.
fn median_path(condition: &Condition, upload: Duration) -> Duration {
    let usable = condition
        .graph
        .links
        .iter()
        .filter(|link| condition.withholder.is_none_or(|node| !link.has_end(node)));
    let hops: Vec<_> = usable.map(|link| Link { delay: link.delay + upload, ..*link }).collect();

    let origins = match condition.subject {
        Subject::Blocks => condition.miners.as_ref().map(|miners| miners.nodes.clone()),
        Subject::OccasionalPayer { node, .. } => Some(node..node + 1),
        _ => condition.flow.as_ref().map(|flow| flow.senders.clone()),
    };
    let times: Vec<_> =
        origins.unwrap_or_default().map(|origin| shortest_time(&hops, origin)).collect();
    percentile(&times, 50)
}
