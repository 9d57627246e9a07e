//! Lets newcomers that crowd the same source download through each other.
//!
//! Nodes that start together request the same blocks at the same time, so none ever has a block that another lacks. To break that tie, a
//! node picks a *guide* among the newcomers that are level with it, and downloads only from that one. It's the one with the next lower
//! id, so they line up without negotiating, and each uploads the chain once. The first has the source to itself.
//!
//! A guide may be slow or dishonest, and the crowded line may be the node's own. So the node keeps a guide only while that is clearly
//! faster than downloading alone, and waits longer after each one that wasn't.

use super::Synchronizer;
use crate::chain::Header;
use crate::proto::context::Context;
use crate::proto::limits::{SHARING, STEADY_LAG, WINDOW_SLACK};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Time};
use std::time::Duration;

/// For how long the node measures its rate without a guide, and the least number of blocks in any measurement.
const SAMPLE: Duration = Duration::from_secs(2);
const SAMPLE_BLOCKS: u32 = 2;
/// For how long it measures its rate with one. The first blocks take seconds to pass through a long convoy.
const TRIAL: Duration = Duration::from_secs(6);
/// A download that ends sooner isn't worth a trial.
const SHORTEST_DOWNLOAD: Duration = Duration::from_secs(20);
/// The rate that a guide has to reach, in percent of that without one.
const REQUIRED_PERCENT: u128 = 125;
/// For how long a guide may have nothing to offer. It's well below the time after which a download counts as stalled.
const LONGEST_WAIT: Duration = Duration::from_secs(4);
/// Time after which the node measures its rate without a guide again, because the crowd may have left.
const TERM: Duration = Duration::from_secs(60);
/// The pause after a guide has failed, which grows by this factor with each further one.
const FIRST_PAUSE: Duration = Duration::from_secs(8);
const PAUSE_FACTOR: u32 = 4;

/// The requested bodies that have arrived after a first one.
#[derive(Clone, Copy)]
struct Tally {
    since: Time,
    blocks: u32,
    bytes: usize,
}

impl Tally {
    fn new(since: Time) -> Self {
        Self { since, blocks: 0, bytes: 0 }
    }

    /// Bytes per second.
    fn rate(self, now: Time) -> u128 {
        self.bytes as u128 * 1_000 / now.since(self.since).as_millis().max(1)
    }
}

struct Guide {
    connection: ConnectionId,
    /// Bodies that other peers have yet to send. The trial begins after them.
    left_over: usize,
    required_rate: u128,
    trial: Duration,
    until: Time,
    /// When the node last had a request pending.
    busy_at: Time,
}

#[derive(Default)]
pub(super) struct Convoy {
    tally: Option<Tally>,
    guide: Option<Guide>,
    pause: Duration,
    next_try: Time,
}

impl Convoy {
    pub(super) fn guide(&self) -> Option<ConnectionId> {
        self.guide.as_ref().map(|guide| guide.connection)
    }

    /// A requested body has arrived.
    pub(super) fn count(&mut self, from: ConnectionId, bytes: usize, now: Time) {
        if let Some(guide) = self.guide.as_mut().filter(|guide| guide.connection != from && guide.left_over > 0) {
            guide.left_over -= 1;
            self.tally = None;
        }

        match &mut self.tally {
            Some(tally) => {
                tally.blocks = tally.blocks.saturating_add(1);
                tally.bytes = tally.bytes.saturating_add(bytes);
            }
            None => self.tally = Some(Tally::new(now)),
        }
    }

    fn leave_guide(&mut self) {
        self.guide = None;
        self.tally = None;
    }

    fn reject_guide(&mut self, now: Time) {
        self.leave_guide();
        self.pause = self.pause.saturating_mul(PAUSE_FACTOR).max(FIRST_PAUSE);
        self.next_try = now + self.pause;
    }
}

impl Synchronizer {
    /// Notes whether an announced block shows that its sender is catching up.
    pub(super) fn note_sharing(&self, cx: &Context, peer: &mut Peer, header: &Header) {
        if !self.is_old(cx, header) {
            return;
        }

        // If this node's clock is ahead, new blocks look old too. But they follow the best one.
        let is_below_best = header.height.saturating_add(STEADY_LAG) < self.ledger.best_header().height;
        if is_below_best || self.ledger.header(&header.parent).is_none() {
            peer.sync.shared_at = Some(cx.now);
        }
    }

    pub(super) fn update_convoy(&mut self, cx: &Context, peers: &Peers) {
        if !self.is_catching_up() {
            self.convoy.leave_guide();
        } else if self.convoy.guide.is_some() {
            self.judge_guide(cx, peers);
        } else {
            self.choose_guide(cx, peers);
        }
    }

    fn choose_guide(&mut self, cx: &Context, peers: &Peers) {
        let Some(tally) = self.convoy.tally else { return };
        let time = cx.now.since(tally.since);
        if time < SAMPLE || tally.blocks < SAMPLE_BLOCKS {
            return;
        }
        self.convoy.tally = Some(Tally::new(cx.now));

        let height = self.ledger.height();
        let missing = u32::try_from(self.target_height(cx, peers) - height).unwrap_or(u32::MAX);
        let time_per_block = time / tally.blocks;
        let is_long = time_per_block.saturating_mul(missing) >= SHORTEST_DOWNLOAD;
        if cx.now < self.convoy.next_try || !is_long || !peers.values().any(is_crowded) {
            return;
        }

        let newcomers = peers.ready().filter(|(_, peer)| peer.sync.has_shared_within(time + SHARING, cx.now));
        let level = newcomers.filter(|(_, peer)| peer.sync.height.abs_diff(height) <= 2 * u64::from(tally.blocks));
        let before = level.filter(|(_, peer)| peer.id < cx.id && !peer.sync.withholding);
        self.convoy.guide = before.max_by_key(|(_, peer)| peer.id).map(|(connection, _)| Guide {
            connection: *connection,
            left_over: self.requests.len(),
            required_rate: tally.rate(cx.now) * REQUIRED_PERCENT / 100,
            trial: TRIAL.max(time_per_block * SAMPLE_BLOCKS),
            until: cx.now + TERM,
            busy_at: cx.now,
        });
    }

    fn judge_guide(&mut self, cx: &Context, peers: &Peers) {
        let convoy = &mut self.convoy;
        let (Some(guide), Some(tally)) = (&mut convoy.guide, convoy.tally) else { return };
        if !self.requests.is_empty() {
            guide.busy_at = cx.now;
        }

        let is_reliable = peers.get(&guide.connection).is_some_and(|peer| peer.is_ready() && !peer.sync.withholding);
        if !is_reliable || cx.now.since(guide.busy_at) >= LONGEST_WAIT {
            return convoy.reject_guide(cx.now);
        }
        if cx.now.since(tally.since) < guide.trial {
            return;
        }
        if tally.rate(cx.now) < guide.required_rate {
            return convoy.reject_guide(cx.now);
        }

        convoy.pause = Duration::ZERO;
        convoy.tally = Some(Tally::new(cx.now));
        if cx.now >= guide.until {
            convoy.leave_guide();
        }
    }
}

/// Whether a peer's answers wait in a queue. Otherwise a larger window speeds them up, and a guide can't.
fn is_crowded(peer: &Peer) -> bool {
    let Some(trip) = peer.probes.idle_trip else { return false };
    !peer.sync.bodies.is_empty() && peer.sync.body_time > trip + (trip + WINDOW_SLACK) / 2
}
