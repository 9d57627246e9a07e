//! Decides whether pushing a published message to a peer is faster than announcing it.
//!
//! A push that the peer needs saves the round trip of a request. One that it doesn't need takes the
//! time of a copy from other messages, on this node's uplink or on the way to the peer. The node
//! weighs the two by how often the peer has requested what was announced to it. Queues count toward
//! the time of a copy, so a filling line ends the pushes gradually, to the nearest peers first.

use crate::proto::Time;
use crate::proto::context::Context;
use crate::proto::gossip::Item;
use crate::proto::limits::{FULL_LINKS, PUSHED_DATA};
use crate::proto::peers::Peer;
use crate::wire::Capabilities;
use std::time::Duration;

/// The fixed-point value of a peer that needs every message.
const ALWAYS: u32 = 1 << 12;
/// The share of its messages that a peer needs from each of its pushers.
const ONE_PUSHER: u32 = ALWAYS / FULL_LINKS as u32;
/// The number of announcements over which a peer's need is averaged.
const ANNOUNCEMENTS: u32 = 8;
/// The number of pushes over which a peer's need is forgotten, because pushes don't reveal it.
const PUSHES: u32 = 48;
/// The rate that no link is assumed to exceed, in bytes per second: 100 Mbit/s. Without it, the
/// duplicates of large messages would waste the processors of nodes that are near each other.
const FASTEST_LINK: u64 = 12_500_000;
/// The least that a request is assumed to cost, even in a local network.
const SHORTEST_REQUEST: Duration = Duration::from_millis(2);

/// A new message, and what it costs this node to send a copy.
pub(super) struct Offer {
    item: Item,
    upload: Duration,
    now: Time,
}

impl Offer {
    pub(super) fn new(cx: &Context, item: Item) -> Self {
        // The first copies of an own message are needed however busy the uplink is.
        let upload = if item.is_own {
            cx.uplink.time_for(item.bytes)
        } else {
            cx.uplink.time_under_load(item.bytes, cx.now)
        };
        Self { item, upload, now: cx.now }
    }

    pub(super) fn is_push_faster(&self, peer: &Peer) -> bool {
        let Item { bytes, is_own, .. } = self.item;
        let beyond = match peer.path.time_for(bytes, self.now) {
            // No other node has an own message, so it is no duplicate at the peer's end.
            _ if is_own && !is_large(bytes) => Duration::ZERO,
            None if !is_large(bytes) => Duration::ZERO,
            Some(time) if !is_large(bytes) || peer.capabilities.has(Capabilities::PROBES) => time,
            // A large message needs a path that is known to be fast, and a peer that can decline.
            _ => return false,
        };

        let fastest = Duration::from_micros(bytes as u64 * 1_000_000 / FASTEST_LINK);
        let copy = fastest.max(self.upload + beyond);
        let request = peer.path.idle_trip.unwrap_or_default().max(SHORTEST_REQUEST);
        let need = if is_own { ONE_PUSHER } else { need(peer, bytes).max(assumed_need(bytes) / 2) };

        // A duplicate delays others only if they come before it has left, so it counts half.
        copy * (ALWAYS - need) / 2 <= request * need
    }
}

pub(super) fn is_large(bytes: usize) -> bool {
    bytes > PUSHED_DATA
}

/// Returns the share of the messages that a peer needs from this node, out of [`ALWAYS`].
fn need(peer: &Peer, bytes: usize) -> u32 {
    peer.published.need.unwrap_or(assumed_need(bytes))
}

/// A wrong guess costs more with large messages, so a peer has to show that it needs those.
fn assumed_need(bytes: usize) -> u32 {
    if is_large(bytes) { ALWAYS / 16 } else { ONE_PUSHER }
}

/// Records that another node's message of `bytes` was pushed to a peer.
pub(super) fn note_pushed(peer: &mut Peer, bytes: usize) {
    peer.published.need = Some((need(peer, bytes) * (PUSHES - 1) + assumed_need(bytes)) / PUSHES);
}

pub(super) fn note_announced(peer: &mut Peer, bytes: usize) {
    peer.published.need = Some(need(peer, bytes) / ANNOUNCEMENTS * (ANNOUNCEMENTS - 1));
}

pub(super) fn note_requested(peer: &mut Peer, bytes: usize) {
    peer.published.need = Some((need(peer, bytes) + ALWAYS / ANNOUNCEMENTS).min(ALWAYS));
}
