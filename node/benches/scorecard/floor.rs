//! The floor, or lower bound, of a condition: the time that its latencies and bandwidths need to
//! carry an item to all nodes, without any queueing.

use crate::conditions::{Condition, Subject};
use rumormill_node::testing::gossip::{Link, percentile, shortest_time};
use rumormill_node::wire::piece_count;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

/// The bytes of a header, which a download transfers twice: alone, and with its block.
const HEADER_BYTES: usize = 167;

/// Round trips before a download can begin: three to connect, and one for the request.
const OPENING_TRIPS: u32 = 4;

pub(crate) fn floor(condition: &Condition) -> Duration {
    let upload = transfer_time(condition, condition.uplink.or(condition.link_bandwidth));
    let nearest = condition.graph.shortest_delay();
    if condition.subject == Subject::Download {
        return upload * copies_from_source(condition) + 2 * nearest * OPENING_TRIPS;
    }

    // A message in pieces is like a burst of smaller ones.
    let is_message = condition.subject == Subject::Messages;
    let pieces = if is_message { piece_count(item_bytes(condition)).max(1) as u32 } else { 1 };
    let upload = upload / pieces;
    let download = transfer_time(condition, condition.downlink) / pieces;

    // A hop takes as long as its slower end, and the last item of a burst leaves after the others.
    let slower = upload.max(download);
    let burst = condition.flow.as_ref().map_or(1, |flow| flow.burst as u32);
    let lead = slower * (burst * pieces - 1);

    let paths = median_path(condition, slower);
    if condition.uplink.is_none() {
        return lead + paths;
    }
    lead + paths.max(broadcast_time(condition.graph.nodes, upload, nearest))
}

/// Returns how long it takes to reach all `nodes` if each holder uploads the item again and again,
/// and any node can reach any other after `delay`. That's the optimum of the postal model (Bar-Noy
/// and Kipnis, 1992).
fn broadcast_time(nodes: usize, upload: Duration, delay: Duration) -> Duration {
    let mut idle_uplinks = BinaryHeap::from([Reverse(Duration::ZERO)]);
    let mut last_arrival = Duration::ZERO;
    for _ in 1..nodes {
        let Reverse(start) = idle_uplinks.pop().expect("each upload adds two uplinks");
        last_arrival = start + upload + delay;
        idle_uplinks.extend([Reverse(start + upload), Reverse(last_arrival)]);
    }
    last_arrival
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

fn transfer_time(condition: &Condition, bandwidth: Option<u64>) -> Duration {
    let Some(bandwidth) = bandwidth else { return Duration::ZERO };
    Duration::from_secs(item_bytes(condition) as u64) / bandwidth as u32
}

/// Returns how many times node 0 has to upload the chain: once, or once per peer if the downloading
/// nodes have no links with each other.
fn copies_from_source(condition: &Condition) -> u32 {
    let links = &condition.graph.links;
    if links.iter().all(|link| link.has_end(0)) { links.len() as u32 } else { 1 }
}

/// Returns the median, over the nodes that create items, of the time to reach the farthest node.
/// Each hop takes its delay and one `transfer`.
fn median_path(condition: &Condition, transfer: Duration) -> Duration {
    let usable = condition
        .graph
        .links
        .iter()
        .filter(|link| !condition.withholders.clone().any(|node| link.has_end(node)));
    let hops: Vec<_> = usable.map(|link| Link { delay: link.delay + transfer, ..*link }).collect();

    let origins = match condition.subject {
        Subject::Blocks => condition.miners.as_ref().map(|miners| miners.nodes.clone()),
        Subject::OccasionalPayer { node, .. } => Some(node..node + 1),
        _ => condition.flow.as_ref().map(|flow| flow.senders.clone()),
    };
    let times: Vec<_> =
        origins.unwrap_or_default().map(|origin| shortest_time(&hops, origin)).collect();
    percentile(&times, 50)
}
