//! Lets newcomers that crowd the same source download through each other.
//!
//! A *newcomer* is a node that is catching up, and a *source* is a peer that isn't. A *convoy* is a
//! line of newcomers, each of which downloads from the one before it.
//!
//! Nodes that start together request the same blocks at the same time, so none ever has a block
//! that another lacks. To break that tie, a node picks a *guide* among the newcomers that have come
//! as far, and downloads only from that one. It's the one with the next lower id, so they line up
//! without negotiating, and each uploads the chain once. The first has the source to itself.
//!
//! A guide may be slow or dishonest, so the node measures it in *trials*, and keeps it only while
//! it's about as fast as the sources were. Demanding more would keep a convoy from forming, because
//! nobody gains much until most have joined. If the sources then prove faster, the next try waits.

use super::Synchronizer;
use crate::chain::Header;
use crate::proto::context::Context;
use crate::proto::limits::{SHARING, SHARING_TIMEOUT, STEADY_LAG, WINDOW_SLACK};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Time};
use std::time::Duration;

/// The minimum time for which the node measures its download rate before it tries downloading
/// through another syncing node.
const SAMPLE: Duration = Duration::from_secs(2);
/// The minimum number of blocks in a measurement of the download rate.
const SAMPLE_BLOCKS: u32 = 2;
/// The minimum trial period for a guide, another syncing node that this one downloads through. The
/// first blocks take seconds to pass through a long chain of such nodes.
const TRIAL: Duration = Duration::from_secs(6);
/// The minimum remaining download time for which it is worth trying to download through another
/// syncing node.
const SHORTEST_DOWNLOAD: Duration = Duration::from_secs(20);
/// The download rate that a guide (another syncing node) must reach, in percent of the rate from
/// the original sources.
const REQUIRED_PERCENT: u128 = 85;
/// How long the node downloads through another syncing node before it measures the original sources
/// again, because the other nodes that were overloading them may have left.
const TERM: Duration = Duration::from_secs(120);
/// The initial backoff after downloading through another syncing node proved too slow.
const FIRST_PAUSE: Duration = Duration::from_secs(4);
/// The factor by which the backoff grows each time downloading through another syncing node proves
/// too slow again.
const PAUSE_FACTOR: u32 = 4;

/// A running measurement of the download rate, which counts the requested bodies that arrive after
/// a first one.
#[derive(Clone, Copy)]
struct Tally {
    since: Time,
    blocks: u32,
    /// The bytes of block bodies received from the guide (the syncing peer that this node downloads
    /// through) or, if there is none, from the peers that aren't catching up themselves.
    bytes: usize,
}

impl Tally {
    fn new(since: Time) -> Self {
        Self { since, blocks: 0, bytes: 0 }
    }

    fn bytes_per_second(self, now: Time) -> u128 {
        self.bytes as u128 * 1_000 / now.since(self.since).as_millis().max(1)
    }
}

struct Guide {
    connection: ConnectionId,
    /// The number of block bodies still due from peers other than the guide (the syncing peer that
    /// this node downloads through). Measuring the guide begins once they have arrived.
    left_over: usize,
    /// The download rate, in bytes per second, that the guide (the syncing peer that this node
    /// downloads through) must reach in each trial period.
    required_rate: u128,
    /// The length of each trial in which the download rate from the guide (the syncing peer that
    /// this node downloads through) is measured.
    trial: Duration,
    /// When the node goes back to downloading from synced peers, however fast the guide (the
    /// syncing peer that it downloads through) is.
    until: Time,
}

#[derive(Default)]
pub(super) struct Convoy {
    tally: Option<Tally>,
    guide: Option<Guide>,
    /// The download rate, in bytes per second, of the last syncing peer that was rejected as too
    /// slow to download through. It is kept until it has been compared with the rate of the synced
    /// peers.
    rejected_rate: Option<u128>,
    /// The current backoff before the node tries downloading through another syncing peer again,
    /// after earlier ones were too slow.
    pause: Duration,
    /// The earliest time at which the node picks another syncing peer to download through.
    next_try: Time,
}

impl Convoy {
    pub(super) fn guide(&self) -> Option<ConnectionId> {
        self.guide.as_ref().map(|guide| guide.connection)
    }

    /// Adds a requested body that has arrived to the measurement of the download rate.
    pub(super) fn count(&mut self, from: ConnectionId, peer: &Peer, bytes: usize, now: Time) {
        // Each body that was requested before the guide was chosen restarts its trial.
        if let Some(guide) = &mut self.guide
            && guide.connection != from
            && guide.left_over > 0
        {
            guide.left_over -= 1;
            self.tally = None;
        }

        let is_measured = match self.guide() {
            Some(guide) => guide == from,
            None => !peer.sync.has_shared_within(SHARING_TIMEOUT, now),
        };
        let Some(tally) = &mut self.tally else {
            self.tally = Some(Tally::new(now));
            return;
        };
        tally.blocks = tally.blocks.saturating_add(1);
        if is_measured {
            tally.bytes = tally.bytes.saturating_add(bytes);
        }
    }

    /// Backs off from downloading through another syncing node if the last one that was rejected
    /// has indeed been slower than `required_rate`, which is based on the current rate of the
    /// synced peers.
    fn back_off_if_guide_was_slower(&mut self, required_rate: u128, now: Time) {
        let Some(rejected_rate) = self.rejected_rate.take() else { return };
        if rejected_rate < required_rate {
            self.pause = self.pause.saturating_mul(PAUSE_FACTOR).max(FIRST_PAUSE);
            self.next_try = now + self.pause;
        }
    }

    fn leave_guide(&mut self) {
        self.guide = None;
        self.tally = None;
    }
}

impl Synchronizer {
    /// Notes whether an announced block shows that its sender is catching up.
    pub(super) fn note_sharing(&self, cx: &Context, peer: &mut Peer, header: &Header) {
        if !self.is_old(cx, header) {
            return;
        }

        // An old timestamp isn't enough, because new blocks look old too if this node's clock is
        // ahead. Unlike old blocks, they follow the best known one.
        let is_below_best =
            header.height.saturating_add(STEADY_LAG) < self.ledger.best_header().height;
        if is_below_best || self.ledger.header(&header.parent).is_none() {
            peer.sync.shared_at = Some(cx.now);
        }
    }

    pub(super) fn update_convoy(&mut self, cx: &Context, peers: &mut Peers) {
        if !self.is_catching_up() || self.is_paused {
            self.convoy.leave_guide();
        } else if self.convoy.guide.is_some() {
            self.judge_guide(cx, peers);
        } else {
            self.choose_guide(cx, peers);
        }
    }

    /// Ends a measurement of the download rate from synced peers once it is long enough. If those
    /// peers are overloaded and much is left to download, picks a guide: another syncing peer to
    /// download through.
    fn choose_guide(&mut self, cx: &Context, peers: &Peers) {
        let Some(tally) = self.convoy.tally else { return };
        let measured_time = cx.now.since(tally.since);
        if measured_time < SAMPLE || tally.blocks < SAMPLE_BLOCKS {
            return;
        }
        self.convoy.tally = Some(Tally::new(cx.now));

        let required_rate = tally.bytes_per_second(cx.now) * REQUIRED_PERCENT / 100;
        self.convoy.back_off_if_guide_was_slower(required_rate, cx.now);

        let height = self.ledger.height();
        let missing_blocks =
            u32::try_from(self.target_height(cx, peers) - height).unwrap_or(u32::MAX);
        let time_per_block = measured_time / tally.blocks;
        let is_long = time_per_block.saturating_mul(missing_blocks) >= SHORTEST_DOWNLOAD;
        let is_worth_trying = required_rate > 0 && is_long && peers.values().any(is_crowded);
        if cx.now < self.convoy.next_try || !is_worth_trying {
            return;
        }

        // A guide is catching up too, and is at most two measurements behind this node.
        let least_height = height.saturating_sub(2 * u64::from(tally.blocks));
        let candidates = peers.ready().filter(|(_, peer)| {
            peer.sync.has_shared_within(measured_time + SHARING, cx.now)
                && peer.sync.height >= least_height
                && !peer.sync.has_failed_as_guide
        });
        let next_lower =
            candidates.filter(|(_, peer)| peer.id < cx.id).max_by_key(|(_, peer)| peer.id);
        self.convoy.guide = next_lower.map(|(connection, _)| Guide {
            connection: *connection,
            left_over: self.requests.len(),
            required_rate,
            trial: (time_per_block * SAMPLE_BLOCKS).clamp(TRIAL, TERM / 2),
            until: cx.now + TERM,
        });
    }

    /// Stops downloading through the guide (another syncing peer) if it has stopped sending, was
    /// too slow in its last trial period, or has been used for the maximum time. Otherwise starts
    /// the next trial period once one has ended.
    fn judge_guide(&mut self, cx: &Context, peers: &mut Peers) {
        let convoy = &mut self.convoy;
        let Some(guide) = &convoy.guide else { return };
        let Some(tally) = convoy.tally else { return };
        let peer = peers.get_mut(&guide.connection).filter(|peer| peer.is_ready());

        // The rate alone doesn't show that the download is idle, because a guide that stops early
        // in a trial may still pass that one.
        let is_starved =
            self.requests.is_empty() && cx.now.since(self.last_progress) >= guide.trial;
        let has_stopped = is_starved || peer.as_ref().is_none_or(|peer| peer.sync.withholding);
        if !has_stopped && cx.now.since(tally.since) < guide.trial {
            return;
        }

        let rate = tally.bytes_per_second(cx.now);
        if has_stopped || rate < guide.required_rate {
            // The guide is blamed only if it had more blocks to send. Otherwise it may only have
            // been waiting for its own guide.
            if let Some(peer) = peer {
                let had_more = peer.sync.height > self.ledger.height() + u64::from(tally.blocks);
                peer.sync.has_failed_as_guide = had_more && is_slow(peer);
            }
            convoy.rejected_rate = Some(rate);
            convoy.leave_guide();
            return;
        }

        convoy.pause = Duration::ZERO;
        convoy.tally = Some(Tally::new(cx.now));
        if cx.now >= guide.until {
            convoy.leave_guide();
        }
    }
}

fn is_slow(peer: &Peer) -> bool {
    peer.sync.withholding || is_crowded(peer)
}

/// Returns whether a peer's answers are delayed by queuing, as when many nodes download from it. If
/// they aren't, a larger window speeds them up, and downloading through another syncing node
/// wouldn't help.
fn is_crowded(peer: &Peer) -> bool {
    let Some(trip) = peer.path.idle_trip else { return false };
    peer.sync.body_time > trip + (trip + WINDOW_SLACK) / 2
}
