//! Moves the request for a new block from a slow peer to a much faster one.
//!
//! A new block is requested from the first peer that offers it, because no other may follow. If
//! one does, the node compares what is left of the transfer with what the other would need for all
//! of it. The slow peer isn't at fault, and its copy is still taken if it arrives first.

use super::Synchronizer;
use crate::chain::BlockId;
use crate::proto::context::Context;
use crate::proto::limits::{KNOWN_BLOCKS_PER_PEER, SMALL_CHUNK};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use std::time::Duration;

/// How many times sooner another peer must be expected to deliver. A second copy takes its uplink
/// from others, so a small gain isn't worth it.
const FASTER_FACTOR: u32 = 3;
/// How long a transfer is watched, after a round trip, before its rate is judged.
const WATCH_TIME: Duration = Duration::from_millis(100);

impl Synchronizer {
    pub(super) fn replace_slow_source(&mut self, cx: &mut Context, peers: &mut Peers) {
        let Some(size) = self.body_size.filter(|size| *size > SMALL_CHUNK) else { return };
        if self.requests.is_empty() || self.is_catching_up() {
            return;
        }
        let Some(branch) = self.ledger.best_branch() else { return };
        let Some((id, height)) = branch.missing_bodies(1).next() else { return };
        let Some(request) = self.requests.get(&id) else { return };
        if request.has_compact || self.failed_sources.contains_key(&id) {
            return;
        }

        let slow = request.from;
        let requested = request.at;
        let Some((faster, time)) = fastest_idle_holder(peers, &id, size) else { return };
        let Some(peer) = peers.get_mut(&slow) else { return };

        let began = requested + peer.path.idle_trip.unwrap_or_default();
        if cx.now < began + WATCH_TIME {
            return cx.timers.set(began + WATCH_TIME, Timer::Downloads);
        }
        if remaining_time(peer, size, began, cx.now) <= time * FASTER_FACTOR {
            return;
        }

        peer.sync.throughput.add(peer.arriving_bytes(), requested, cx.now);
        peer.sync.remove_body(&id);
        if peer.sync.overdue_blocks.len() < KNOWN_BLOCKS_PER_PEER {
            peer.sync.overdue_blocks.insert(id);
        }
        self.remove_request(&id);
        self.note_failed_source(id, slow, cx.now);
        self.request_body(cx, peers, faster, id, height);
    }
}

/// Returns the peer that has the block, has nothing else to send, and is expected to deliver
/// soonest, with that time. One that hasn't been measured may be as fast as the fastest.
fn fastest_idle_holder(
    peers: &Peers,
    id: &BlockId,
    size: usize,
) -> Option<(ConnectionId, Duration)> {
    let shortest = peers.values().filter_map(|peer| measured_time(peer, size)).min()?;
    peers
        .ready()
        .filter(|(_, peer)| is_idle_holder(peer, id))
        .map(|(connection, peer)| (*connection, measured_time(peer, size).unwrap_or(shortest)))
        .min_by_key(|(_, time)| *time)
}

fn is_idle_holder(peer: &Peer, id: &BlockId) -> bool {
    peer.sync.knows_block(id) && peer.sync.bodies.is_empty() && !peer.sync.withholding
}

fn measured_time(peer: &Peer, size: usize) -> Option<Duration> {
    let throughput = &peer.sync.throughput;
    throughput.is_measured().then(|| throughput.time_for(size))
}

/// Returns how long the rest of a block of `size` will take at the rate since the transfer `began`.
/// Returns zero if nothing has arrived, because the request's timeout handles a silent peer.
fn remaining_time(peer: &Peer, size: usize, began: Time, now: Time) -> Duration {
    let arrived = peer.arriving_bytes() as u64;
    let missing = (size as u64).saturating_sub(arrived);
    let elapsed = now.since(began).as_micros() as u64;
    let micros = elapsed.saturating_mul(missing).checked_div(arrived);
    Duration::from_micros(micros.unwrap_or(0))
}
