//! Decides whether pushing a published message to a peer is faster than announcing it.
//!
//! A push that the peer needs saves the round trip of a request. One that it doesn't need takes the
//! time of a copy from other messages, on this node's uplink or on the way to the peer. The node
//! weighs the two by how often the peer has requested what was announced to it. Queues count toward
//! the time of a copy, so a filling line ends the pushes gradually, to the nearest peers first.

use crate::proto::Time;
use crate::proto::context::Context;
use crate::proto::gossip::{Form, Item};
use crate::proto::limits::FULL_LINKS;
use crate::proto::peers::Peer;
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
/// The delay of a message that timers and busy processors can explain.
const JITTER: Duration = Duration::from_millis(3);

/// A new item, and what it costs this node to send a copy.
pub(super) struct Offer {
    item: Item,
    upload: Duration,
    /// How long a copy usually waits for the uplink.
    wait: Duration,
    now: Time,
}

impl Offer {
    pub(super) fn new(cx: &Context, item: Item) -> Self {
        let upload = cx.uplink.time_for(item.bytes);
        let wait = cx.uplink.usual_wait(item.whole_bytes, cx.now);
        Self { item, upload, wait, now: cx.now }
    }

    pub(super) fn is_push_faster(&self, peer: &Peer) -> bool {
        let Item { whole_bytes, is_own, form, .. } = self.item;
        if form == Form::Joined {
            // One needless copy of a large message would hold up a slow line for seconds.
            return false;
        }

        // The first copies of an own message are needed however busy the uplink is. No other node
        // has it, so they are no duplicates at the peer's end either.
        let queues = if is_own { Duration::ZERO } else { self.wait + self.time_beyond(peer) };
        let fastest = Duration::from_micros(whole_bytes as u64 * 1_000_000 / FASTEST_LINK);
        let copy = fastest.max(self.upload + queues);

        let request = peer.path.idle_trip.unwrap_or_default().max(SHORTEST_REQUEST);
        let need = if is_own { ONE_PUSHER } else { need(peer).max(ONE_PUSHER / 2) };

        // A duplicate delays others only if they come before it has left, so it counts half.
        copy * (ALWAYS - need) / 2 <= request * need
    }

    /// Returns the time that a copy takes on the way to a peer, beyond this node's uplink.
    fn time_beyond(&self, peer: &Peer) -> Duration {
        let Item { bytes, whole_bytes, .. } = self.item;
        let time = peer.path.time_for(bytes, self.now).unwrap_or_default();

        // A slow downlink has to take the other pieces too. Jitter and taking turns on the uplink
        // delay a piece as well, but don't add up.
        let slowness = time.saturating_sub(JITTER + self.upload);
        let other_pieces = whole_bytes.div_ceil(bytes) - 1;
        time + slowness * other_pieces as u32
    }
}

/// Returns the share of the items that a peer needs from this node, out of [`ALWAYS`].
fn need(peer: &Peer) -> u32 {
    peer.published.need.unwrap_or(ONE_PUSHER)
}

/// Records that another node's item was pushed to a peer.
pub(super) fn note_pushed(peer: &mut Peer) {
    peer.published.need = Some((need(peer) * (PUSHES - 1) + ONE_PUSHER) / PUSHES);
}

pub(super) fn note_announced(peer: &mut Peer) {
    peer.published.need = Some(need(peer) / ANNOUNCEMENTS * (ANNOUNCEMENTS - 1));
}

pub(super) fn note_requested(peer: &mut Peer) {
    peer.published.need = Some((need(peer) + ALWAYS / ANNOUNCEMENTS).min(ALWAYS));
}
