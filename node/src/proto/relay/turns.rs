//! Offers a large block to one peer after another.
//!
//! If all peers fetched it at once over a shared uplink, none would have it before the last one
//! does. In turns, the first has it after a single upload, and serves others while this node goes
//! on. So the number of holders doubles with each upload.
//!
//! An *offer* is an ordinary announcement of the header. The node never waits for a peer to finish,
//! but predicts from its configured bandwidth when the uplink needs the next request:
//!
//! | Since the last offer, peers have requested | The next one leaves |
//! |---|---|
//! | nothing, because they have other sources | after a round trip, or after the time of one upload if that is shorter |
//! | the tip | a round trip before that upload ends |
//! | headers or older blocks, so more requests will follow | once the uplink has been idle for [`PAUSE_UPLOADS`] |
//!
//! However busy the uplink is, an offer leaves after [`BUSY_UPLOADS`] for each block that its
//! receiver lacks. That bounds the delay which others can cause. It also lets a crowd that has
//! fallen behind work off its requests, because new ones then come more slowly.

use super::blocks::{announce_header, note_announced, requested_size};
use crate::chain::{Block, BlockId, Header};
use crate::proto::context::Context;
use crate::proto::limits::{INITIAL_DOWNLOAD, STEADY_LAG};
use crate::proto::peers::{Peer, Peers};
use crate::proto::timers::Timer;
use crate::proto::{ConnectionId, Time};
use crate::shared_sort::SharedSort;
use rand::seq::SliceRandom;
use std::time::Duration;

/// For a smaller block, the requests would cost more time than the turns save.
const LARGE_BYTES: usize = 16 << 10;
/// Peers take turns only if the uplink needs this long for all of them. That's a few round trips,
/// which the turns add.
const SHORTEST_ROUND: Duration = Duration::from_millis(250);
/// What a request may take beyond a round trip, because it and the offer wait for a chunk of
/// another message.
const REQUEST_SLACK: Duration = Duration::from_millis(50);

/// Peers that download several blocks pause between their requests, but not for as long as this
/// many uploads of the tip take.
const PAUSE_UPLOADS: u32 = 2;
/// While the uplink stays busy, offers add at most a third to its load.
const BUSY_UPLOADS: u32 = 3;

/// The block that peers wait for.
#[derive(Clone, Copy)]
struct Tip {
    id: BlockId,
    header: Header,
    /// How long the uplink takes for one copy.
    upload: Duration,
}

impl Tip {
    /// How many blocks a peer probably requests after an offer.
    fn blocks_lacked_by(&self, peer: &Peer) -> u64 {
        self.header.height.saturating_sub(peer.reported_height()).clamp(1, INITIAL_DOWNLOAD)
    }
}

#[derive(Default)]
pub(crate) struct Turns {
    tip: Option<Box<Tip>>,
    /// In the order of their turns.
    waiting: Vec<ConnectionId>,
    last_offer: Time,
    /// When a request should have followed that offer.
    request_due: Time,
    /// When the uplink will have sent all requested blocks.
    busy_until: Time,
    /// When it will have answered the last request for anything before the tip.
    older_until: Time,
}

impl Turns {
    /// Takes the peers that have to wait for a new tip out of `receivers`.
    ///
    /// Peers that are still waiting for an earlier tip keep their places, so that frequent blocks
    /// leave none out. If the new tip is small, they all hear of it at once, and fetch its large
    /// parent together. Sizes rarely differ that much.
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
        added.shared_sort_by_key(|connection| peers.get(connection).map(round_trip));

        self.waiting.extend(added);
        self.tip =
            Some(Box::new(Tip { id, header: block.header, upload: cx.config.upload_time(bytes) }));
    }

    /// A requested block is sent to any peer.
    pub(super) fn note_upload(&mut self, cx: &Context, block: &Header, bytes: usize) {
        self.busy_until = self.busy_until.max(cx.now) + cx.config.upload_time(bytes);
        if self.tip.as_ref().is_some_and(|tip| block.height < tip.header.height) {
            self.older_until = self.busy_until;
        }
    }

    /// Requested headers are sent to any peer, which is going to request their blocks.
    pub(crate) fn note_headers(&mut self, now: Time) {
        self.older_until = self.busy_until.max(now);
    }

    /// Removes the blocks that a waiting peer lacks from the answer to its tip check. Otherwise,
    /// all peers would jump the queue as soon as a pong shows them the new height.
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

    /// Makes the next offer, or sets the timer for it.
    pub(crate) fn offer_if_due(&mut self, cx: &mut Context, peers: &mut Peers) {
        let Some(&tip) = self.tip.as_deref() else { return };
        let lacks_tip = |peer: &Peer| peer.is_ready() && !peer.sync.knows_block(&tip.id);
        self.waiting.retain(|connection| peers.get(connection).is_some_and(lacks_tip));

        // Those that have kept up go first, because one that is far behind may have to wait for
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

    /// Applies the rules at the top of this file.
    fn next_offer(&self, now: Time, tip: &Tip, peer: &Peer) -> Time {
        let needs_request = now + self.busy_until.since(now).saturating_sub(round_trip(peer));
        let free = needs_request.max(self.older_until + tip.upload * PAUSE_UPLOADS);
        let latest =
            self.last_offer + tip.upload * BUSY_UPLOADS * tip.blocks_lacked_by(peer) as u32;

        free.min(latest).max(self.request_due)
    }
}

/// Whether it pays to send a block of this size to this many peers in turns.
fn is_uplink_the_limit(cx: &Context, bytes: usize, receivers: usize) -> bool {
    let Some(total) = cx.config.bandwidth.total else { return false };
    let is_shared = receivers > 1
        && cx
            .config
            .bandwidth
            .peer
            .is_none_or(|each| each.saturating_mul(receivers as u64) > total);
    let is_slow = cx.config.upload_time(bytes.saturating_mul(receivers)) >= SHORTEST_ROUND;

    cx.config.is_fan_out_automatic() && bytes > LARGE_BYTES && is_shared && is_slow
}

fn round_trip(peer: &Peer) -> Duration {
    peer.probes.idle_trip.unwrap_or_default()
}
