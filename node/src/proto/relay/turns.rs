//! Offers a large block to one peer after another.
//!
//! If all peers fetched it at once over a shared uplink, none would have it before the last one
//! does. In turns, the first has it after a single upload, and serves others while this node goes
//! on. So the number of holders doubles with each upload.
//!
//! An *offer* is an ordinary announcement of the header. The node never waits for a peer to finish,
//! but predicts from its upload rate when the uplink needs the next request. When the next
//! offer leaves depends on what peers have requested since the last one:
//!
//! - Nothing, because they have other sources: after a round trip, or after the time of one upload
//!   if that is shorter.
//! - The tip: a round trip before that upload ends.
//! - Headers or older blocks, so more requests will follow: once the uplink has been idle for
//!   [`PAUSE_UPLOADS`].
//!
//! However busy the uplink is, an offer leaves after [`BUSY_UPLOADS`] for each block that its
//! receiver lacks. That bounds the delay which others can cause. It also lets a crowd that has
//! fallen behind work off its requests, because new ones then come more slowly.

use super::blocks::{announce_header, note_announced};
use super::compact::requested_size;
use crate::chain::{Block, BlockId, Header};
use crate::proto::context::Context;
use crate::proto::limits::{INITIAL_DOWNLOAD, STEADY_LAG};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use rand::seq::SliceRandom;
use std::time::Duration;

/// The size in bytes above which a block is offered to one peer at a time. For a smaller block, the
/// requests would cost more time than taking turns saves.
const LARGE_BYTES: usize = 16 << 10;
/// The minimum time that uploading a block to all peers must take for them to get it in turns.
/// That's a few round trips, which the turns add.
const SHORTEST_ROUND: Duration = Duration::from_millis(250);
/// The time allowed beyond a round trip for a request to follow a block's announcement, since each
/// may wait for a chunk of another message.
const REQUEST_SLACK: Duration = Duration::from_millis(50);

/// How long the uplink must be idle after serving older blocks before the tip is offered to the
/// next peer, as a multiple of the tip's upload time. Peers that download several blocks pause
/// between requests, but not for that long.
const PAUSE_UPLOADS: u32 = 2;
/// The longest wait before the tip is offered to the next peer, in upload times for each block that
/// the peer lacks. While the uplink stays busy, offers thus add at most a third to its load.
const BUSY_UPLOADS: u32 = 3;

/// A large new block that is being offered to one peer at a time.
#[derive(Clone, Copy)]
struct Tip {
    id: BlockId,
    header: Header,
    /// How long the uplink takes to send one copy of the block.
    upload: Duration,
}

impl Tip {
    /// Returns how many blocks a peer will probably request once it is offered this tip.
    fn blocks_lacked_by(&self, peer: &Peer) -> u64 {
        self.header.height.saturating_sub(peer.reported_height()).clamp(1, INITIAL_DOWNLOAD)
    }
}

#[derive(Default)]
pub(crate) struct Turns {
    tip: Option<Box<Tip>>,
    /// The peers that are waiting to be offered the new tip, in the order of their turns.
    waiting: Vec<ConnectionId>,
    last_offer: Time,
    /// The time by which the peer that was last offered the tip should have requested it.
    request_due: Time,
    /// When the uplink will have sent all requested blocks.
    busy_until: Time,
    /// When the uplink will have answered the last request for headers or for a block older than
    /// the tip.
    older_until: Time,
}

impl Turns {
    /// Removes from `receivers` the peers that have to wait their turn to be offered a large new
    /// tip.
    ///
    /// Peers that are still waiting for an earlier tip keep their places, so that frequent blocks
    /// starve none of them. If the new tip is small, they all hear of it at once, and fetch its
    /// large parent together, but block sizes rarely differ that much.
    pub(super) fn take_receivers(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        block: &Block,
        id: BlockId,
        receivers: &mut Vec<ConnectionId>,
    ) {
        let bytes = requested_size(cx, block);
        if !is_uplink_the_limit(cx, bytes, receivers.len()) {
            self.tip = None;
            self.waiting.clear();
            return;
        }

        let would_request = |connection: &mut ConnectionId| {
            peers.get(connection).is_some_and(|peer| !peer.is_catching_up())
        };
        let mut added: Vec<_> = receivers.extract_if(.., would_request).collect();
        added.retain(|connection| !self.waiting.contains(connection));

        // The nearest peers can help soonest. Equal ones are shuffled, or all holders would make
        // their offers to the same peer.
        added.shuffle(&mut cx.rng);
        added.sort_by_key(|connection| peers.get(connection).map(round_trip));

        self.waiting.extend(added);
        self.tip =
            Some(Box::new(Tip { id, header: block.header, upload: cx.uplink.time_for(bytes) }));
    }

    /// Records the upload of a requested block, to predict when the uplink will be free.
    pub(super) fn note_upload(&mut self, cx: &Context, block: &Header, bytes: usize) {
        self.busy_until = self.busy_until.max(cx.now) + cx.uplink.time_for(bytes);
        if self.tip.as_ref().is_some_and(|tip| block.height < tip.header.height) {
            self.older_until = self.busy_until;
        }
    }

    /// Records that headers were served to a peer, whose requests for their blocks will follow.
    pub(crate) fn note_headers(&mut self, now: Time) {
        self.older_until = self.busy_until.max(now);
    }

    /// Removes the headers above a peer's height from the answer to its check of this node's tip,
    /// if the peer is still waiting for its turn to be offered a large block. Otherwise, all peers
    /// would jump the queue as soon as a pong shows them the new height.
    pub(crate) fn hide_from_check(
        &self,
        peers: &Peers,
        connection: ConnectionId,
        answer: &mut Vec<Header>,
    ) {
        if self.waiting.contains(&connection)
            && let Some(peer) = peers.get(&connection)
        {
            answer.retain(|header| header.height <= peer.reported_height());
        }
    }

    /// Offers the large new tip to the next waiting peer if that is due, or else sets the timer for
    /// it.
    pub(crate) fn offer_if_due(&mut self, cx: &mut Context, peers: &mut Peers) {
        let Some(&tip) = self.tip.as_deref() else { return };
        let lacks_tip = |peer: &Peer| peer.is_ready() && !peer.sync.knows_block(&tip.id);
        self.waiting.retain(|connection| peers.get(connection).is_some_and(lacks_tip));

        // Peers that have kept up go first, because one that is far behind may have to wait for
        // long.
        let waiting = self
            .waiting
            .iter()
            .filter_map(|connection| Some((*connection, peers.get(connection)?)));
        let Some((connection, peer)) =
            waiting.min_by_key(|(_, peer)| tip.blocks_lacked_by(peer) > STEADY_LAG)
        else {
            return;
        };

        let due = self.next_offer(cx.now, &tip, peer);
        if cx.now < due {
            return cx.timers.set(due, Timer::Turn);
        }

        self.last_offer = cx.now;
        self.request_due = cx.now + tip.upload.min(round_trip(peer) + REQUEST_SLACK);
        self.waiting.retain(|other| *other != connection);
        cx.timers.set(self.request_due, Timer::Turn);

        note_announced(cx, peers, tip.id, &[connection]);
        announce_header(cx, peers, tip.header, vec![connection]);
    }

    /// Returns when a large new tip should be announced to `peer`, so that the peer's request
    /// arrives as the uplink becomes free. The module documentation lists the rules.
    fn next_offer(&self, now: Time, tip: &Tip, peer: &Peer) -> Time {
        // The offer leaves a round trip before the uplink is free, so that the request arrives just
        // in time.
        let needs_request = now + self.busy_until.since(now).saturating_sub(round_trip(peer));
        let free = needs_request.max(self.older_until + tip.upload * PAUSE_UPLOADS);
        // However busy the uplink is, the peer waits no longer than this.
        let latest =
            self.last_offer + tip.upload * BUSY_UPLOADS * tip.blocks_lacked_by(peer) as u32;

        free.min(latest).max(self.request_due)
    }
}

/// Returns whether the uplink is the bottleneck, so that it pays to send a block of `bytes` to the
/// `receivers` one at a time.
fn is_uplink_the_limit(cx: &Context, bytes: usize, receivers: usize) -> bool {
    let Some(total) = cx.uplink.rate() else { return false };
    let is_shared = receivers > 1
        && cx
            .config
            .bandwidth
            .peer
            .is_none_or(|each| each.saturating_mul(receivers as u64) > total);
    let is_slow = cx.uplink.time_for(bytes.saturating_mul(receivers)) >= SHORTEST_ROUND;

    cx.config.relay.fan_out.is_none() && bytes > LARGE_BYTES && is_shared && is_slow
}

fn round_trip(peer: &Peer) -> Duration {
    peer.path.idle_trip.unwrap_or_default()
}
