//! What the components remember about each peer. It is stored with the connection and ends with it.
//!
//! This module is below `peers` and the components, so that `peers` depends on none of them.

mod header_states;
mod refused_chain;
mod uploads;
mod window;

pub(crate) use header_states::{Credibility, HeaderFlow, Side};
pub(crate) use refused_chain::{ChainEnd, Refusal, RefusedChain, UnstoredBlock};
pub(crate) use window::Sample;

use super::limits::{
    ANSWER_TIMEOUT, BODIES_PER_PEER, EXPECTED_BODY, GOSSIP_ADDRESSES, GOSSIP_KNOWN,
    KNOWN_BLOCKS_PER_PEER, REQUESTED_TIME, SLOWEST_CONNECTION, THROUGHPUT_MEMORY, UNMEASURED_BYTES,
};
use super::{Time, config};
use crate::chain::{BlockId, NodeId};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use crate::util::{Rate, TokenBucket, id_suffix};
use crate::wire::{Hello, PeerAddress};
use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use uploads::Uploads;
use window::Window;

/// The state of eager pushing between this node and one peer, in both directions, for one kind of
/// gossiped item.
#[derive(Default)]
pub(crate) struct PushLink {
    /// Whether the peer gets only the ids of the items that this node passes on.
    pub(crate) announce_only: bool,
    /// How often the peer needs those items from this node; see `protocols::pushing`. All further
    /// fields are about the other direction.
    pub(crate) need: Option<u32>,
    pub(crate) asked: Asked,
    /// The peer's estimated share of first deliveries, in millionths; `None` until its first
    /// scoring round ends.
    pub(crate) share: Option<u64>,
    /// The weighted number of items that the peer was the first to deliver in the current scoring
    /// round.
    pub(crate) firsts: u64,
    /// The number of duplicates that the peer has pushed in the current round after being asked to
    /// stop.
    pub(crate) unwanted: u64,
}

/// Whether this node has last asked a peer to push new items in full, or to stop pushing them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Asked {
    #[default]
    Nothing,
    ToPush,
    ToAnnounce,
}

/// The state that block and transaction relay keep for each peer.
#[derive(Default)]
#[repr(C)]
pub(crate) struct PeerRelay {
    /// Whether this node and the peer push transactions to each other in full.
    pub(crate) push: PushLink,
    /// The height that a peer which is catching up must report before normal relay resumes. Until
    /// then, it gets no transactions, and only the headers of new blocks.
    pub(crate) held_until_height: u64,
    pub(crate) uploads: Uploads,
    /// The height of the tip that this node last announced to the peer while catching up.
    pub(crate) shared_height: u64,
    /// When this node last announced its tip to the peer while catching up.
    pub(crate) shared_at: Time,
    /// The number of upcoming blocks after each of which the peer's mempool gets an extra poll.
    pub(crate) owed_polls: u8,
    /// When the peer's mempool was last polled.
    pub(crate) polled: Time,
    /// The time until which the peer's announcements count as the answer to the last mempool poll.
    pub(crate) listing_until: Time,
}

impl PeerRelay {
    /// Schedules an extra mempool poll, because the peer offered a transaction that this node
    /// didn't fetch.
    pub(crate) fn note_missed(&mut self) {
        self.owed_polls = self.owed_polls.max(1);
    }
}

/// The state that discovery keeps for each peer.
#[derive(Default)]
pub(crate) struct PeerDiscovery {
    /// Whether an answer to `GetPeers` is expected.
    pub(crate) addresses_requested: bool,
    /// The number of the peer's consecutive answers that contained no new address.
    pub(crate) fruitless_answers: u32,
    /// The number of rounds of address requests that have skipped the peer since it was last asked.
    pub(crate) skipped_rounds: u32,
    /// Whether the peer has sent addresses instead of accepting the connection.
    pub(crate) referred: bool,
    /// When the peer last sent `GetPeers`.
    pub(crate) last_get_peers: Option<Time>,
    /// This node's IP address as the peer sees it.
    pub(crate) observed_ip: Option<IpAddr>,
    pub(crate) gossip: AddressGossip,
}

/// An address that can be sent to peers.
#[derive(Clone, Copy)]
pub(crate) struct KnownAddress {
    pub(crate) address: SocketAddr,
    pub(crate) node: NodeId,
    pub(crate) seen: Time,
}

impl KnownAddress {
    /// Converts the address to its wire format, with its age at `now`.
    pub(crate) fn to_message(self, now: Time) -> PeerAddress {
        PeerAddress::new(
            self.address,
            self.node,
            u32::try_from(now.since(self.seen).as_secs()).unwrap_or(u32::MAX),
        )
    }
}

/// The state of address gossip with one peer: the addresses announced to it and by it.
#[derive(Default)]
pub(crate) struct AddressGossip {
    /// The addresses to announce to the peer in the next batch, at most [`GOSSIP_ADDRESSES`].
    pending: Vec<KnownAddress>,
    /// Addresses that the peer knows, and since when; at most [`GOSSIP_KNOWN`].
    known: SmallMap<SocketAddr, Time>,
    /// Limits the addresses that the peer may announce.
    budget: TokenBucket,
}

/// Returns the rate limit on the addresses that a peer may announce in each `interval`.
pub(crate) fn gossip_rate(interval: Duration) -> Rate {
    Rate { burst: GOSSIP_ADDRESSES as u64, count: GOSSIP_ADDRESSES as u64, per: interval }
}

impl AddressGossip {
    /// Charges `count` announced addresses to the peer's rate limit, and returns how many are
    /// within it.
    pub(crate) fn accept(&mut self, count: usize, rate: &Rate, now: Time) -> usize {
        self.budget.take_up_to(count as u64, rate, now) as usize
    }

    pub(crate) fn note_known(&mut self, address: SocketAddr, now: Time) {
        if self.known.len() < GOSSIP_KNOWN {
            self.known.insert(address, now);
        }
    }

    pub(crate) fn push(&mut self, announcement: KnownAddress) {
        let is_pending = self.pending.iter().any(|other| other.address == announcement.address);
        if self.pending.len() < GOSSIP_ADDRESSES && !is_pending {
            self.pending.push(announcement);
        }
    }

    /// Takes the next batch of addresses to announce to the peer. An address that it knows is
    /// announced again only after `repeat`.
    pub(crate) fn take_batch(&mut self, repeat: Duration, now: Time) -> Vec<PeerAddress> {
        self.known.retain(|_, since| now.since(*since) < repeat);
        let mut batch = Vec::new();
        for announcement in std::mem::take(&mut self.pending) {
            if !self.known.contains_key(&announcement.address) {
                self.note_known(announcement.address, now);
                batch.push(announcement.to_message(now));
            }
        }
        batch
    }

    /// Returns the number of addresses waiting to be announced to the peer, or of those that the
    /// peer is known to have, whichever is larger.
    pub(crate) fn len(&self) -> usize {
        self.pending.len().max(self.known.len())
    }
}

/// A request for headers without an answer yet.
pub(crate) struct HeadersRequest {
    pub(crate) request: u64,
    pub(crate) at: Time,
    /// The timeout of the request for headers. It grows while no other peer answers either.
    pub(crate) timeout: Duration,
    /// Whether the request may already have been answered: a reply was attributed to an earlier tip
    /// check, which the peer may have ignored.
    pub(crate) may_be_answered: bool,
}

/// The schedule for asking a peer where its tip is.
#[derive(Default)]
pub(crate) struct TipCheck {
    /// The chain height that the peer reported in its last pong.
    pub(crate) height: Option<u64>,
    /// When the peer was last seen to follow the chain, or its tip was last checked.
    pub(crate) quiet_since: Time,
    /// The earliest time at which the peer's tip is checked again.
    pub(crate) next: Time,
    /// The backoff between checks of the peer's tip, or zero while the height that the peer reports
    /// fits what the node knows of its chain.
    pub(crate) pause: Duration,
    /// The number of checks of the peer's tip that are still unanswered.
    pub(crate) unanswered: u8,
}

/// The state that chain sync keeps for each peer.
#[derive(Default)]
pub(crate) struct PeerSync {
    /// The height of the peer's chain, as far as it is known or claimed.
    pub(crate) height: u64,
    /// The total work of the peer's chain, as far as it is known or claimed.
    pub(crate) work: u128,
    /// The chain work that the peer claimed in its handshake. Unlike `work`, it stays the same if
    /// the peer fails to prove it.
    pub(crate) work_at_handshake: u128,
    /// The best block that the peer is known to have. Its header may still be unknown.
    pub(crate) best_known: Option<BlockId>,
    /// Recent blocks that the peer has: those that it announced, and those announced to it. Each
    /// new block is looked for in the lists of all peers, so they hold only [suffixes](id_suffix).
    pub(crate) known_blocks: VecDeque<u64>,
    /// The latest block that the peer has, until its header is known.
    pub(crate) claimed_tip: Option<BlockId>,
    /// Whether the peer is to be asked for headers, whatever work it claims: it has announced a
    /// block on an unknown chain, or it may have left a chain that this node cannot follow.
    pub(crate) is_due_for_headers: bool,
    /// When the peer last announced an old block, as a node does while it catches up.
    pub(crate) shared_at: Option<Time>,
    /// Whether the peer was too slow while this node downloaded only from it.
    pub(crate) has_failed_as_guide: bool,
    pub(crate) headers_request: Option<HeadersRequest>,
    /// The newest block in the locator of the last request for headers.
    pub(crate) asked_after: Option<BlockId>,
    pub(crate) check: TipCheck,
    pub(crate) flow: HeaderFlow,
    pub(crate) credibility: Credibility,
    pub(crate) side: Side,
    /// When the peer's headers are next requested in full, to compare its work again while it is on
    /// a branch without this node's final block.
    pub(crate) next_weighing: Time,
    pub(crate) refused: Option<Box<RefusedChain>>,
    /// A chain of low work that the peer offers.
    pub(crate) low_work: Option<LowWorkChain>,
    /// Bodies requested from the peer, the oldest request first.
    pub(crate) bodies: VecDeque<BlockId>,
    /// The download window: how many bodies may be requested from the peer at a time, unless they
    /// are large.
    pub(crate) body_window: Window,
    /// Moving average of the time from the request of a body to its arrival. On a slow connection
    /// it is much longer than a round trip.
    pub(crate) body_time: Duration,
    pub(crate) throughput: Throughput,
    /// Whether the peer has sent a requested body since its last ping. Its next ping may ask to
    /// confirm that body, and is exempt from the limit on unrequested messages.
    pub(crate) may_send_marker: bool,
    /// Whether the peer failed to send the last requested body in time.
    pub(crate) withholding: bool,
    /// The last tip that the peer announced and then didn't have.
    pub(crate) denied_tip: Option<BlockId>,
    /// Announced blocks that the peer did not send in time and that were then requested from
    /// others.
    pub(crate) overdue_blocks: SmallSet<BlockId>,
}

/// A chain of low work that is followed without storing its headers.
pub(crate) struct LowWorkChain {
    /// The last known block before the low-work chain branches off.
    pub(crate) fork: BlockId,
    /// The id of the last header in each of the low-work chain's messages so far, which commits to
    /// all headers before it: 32 bytes for every 2,000 headers.
    pub(crate) checkpoints: VecDeque<BlockId>,
    pub(crate) last: UnstoredBlock,
    /// Whether the chain turned out to have enough work, so that its headers are being requested
    /// again to be stored.
    pub(crate) is_proven: bool,
}

impl PeerSync {
    /// Records that the peer has a block. Returns whether that wasn't known before.
    pub(crate) fn note_block(&mut self, id: BlockId) -> bool {
        let is_new = !self.knows_block(&id);
        if is_new {
            if self.known_blocks.len() >= KNOWN_BLOCKS_PER_PEER {
                self.known_blocks.pop_front();
            }
            self.known_blocks.push_back(id_suffix(&id.0));
        }
        is_new
    }

    pub(crate) fn knows_block(&self, id: &BlockId) -> bool {
        self.known_blocks.contains(&id_suffix(&id.0))
    }

    /// Records the tip, height and work that the peer reported in its handshake, and opens its
    /// download window.
    pub(crate) fn on_hello(&mut self, hello: &Hello, config: &config::SyncConfig) {
        self.height = hello.height;
        self.work = hello.work;
        self.best_known = Some(hello.tip);
        self.work_at_handshake = hello.work;
        self.open_window(hello, config);
        self.note_block(hello.tip);
        self.claimed_tip = Some(hello.tip);
    }

    pub(crate) fn open_window(&mut self, hello: &Hello, config: &config::SyncConfig) {
        self.body_window = Window::new(config, hello.capabilities);
    }

    /// Raises the peer's known chain height to `height`. Returns whether that is higher than
    /// before.
    pub(crate) fn raise_height(&mut self, height: u64) -> bool {
        let is_higher = height > self.height;
        self.height = self.height.max(height);
        is_higher
    }

    /// Returns whether the peer has announced an old block within `time`, which shows that it is
    /// catching up.
    pub(crate) fn has_shared_within(&self, time: Duration, now: Time) -> bool {
        self.shared_at.is_some_and(|at| now.since(at) < time)
    }

    /// Returns the longest timeout among the pending requests for headers and bodies to the peer,
    /// or zero if there are none.
    pub(crate) fn answer_time(&self) -> Duration {
        let headers =
            self.headers_request.as_ref().map_or(Duration::ZERO, |request| request.timeout);
        let bodies = if self.bodies.is_empty() { Duration::ZERO } else { ANSWER_TIMEOUT };
        headers.max(bodies)
    }

    /// Returns how many bodies of `body_size` may be requested from the peer at a time: what it can
    /// send soon, plus one so that it never idles.
    pub(crate) fn window(&self, body_size: Option<usize>) -> usize {
        let size = body_size.unwrap_or(EXPECTED_BODY).max(1);
        // A peer that has sent none yet may have the slowest acceptable connection.
        let soon = (self.throughput.bytes_in(REQUESTED_TIME).unwrap_or(UNMEASURED_BYTES) / size)
            .saturating_add(1);
        let fitting = self.body_window.bytes(&self.throughput, size) / size;
        self.body_window.size().min(fitting).min(soon).max(1)
    }

    /// Returns the expected total bytes of the bodies requested from the peer, assuming `body_size`
    /// for each.
    pub(crate) fn expected_bytes(&self, body_size: Option<usize>) -> usize {
        self.bodies.len().saturating_mul(body_size.unwrap_or(EXPECTED_BODY))
    }

    /// Returns how many more bodies of `body_size` can be requested from the peer. A large window
    /// is refilled in batches, which share their packets.
    pub(crate) fn free_requests(&self, body_size: Option<usize>) -> usize {
        let window = self.window(body_size);
        let free = window.saturating_sub(self.bodies.len());
        if free < window / BODIES_PER_PEER { 0 } else { free }
    }

    /// Removes a body from those requested from the peer. Returns whether it was among them.
    pub(crate) fn remove_body(&mut self, id: &BlockId) -> bool {
        let position = self.bodies.iter().position(|other| other == id);
        position.and_then(|position| self.bodies.remove(position)).is_some()
    }

    pub(crate) fn extend_deadlines(&mut self, pause: Duration) {
        if let Some(request) = &mut self.headers_request {
            request.at = request.at + pause;
        }
    }
}

/// An estimate of a peer's throughput, from the size and duration of its answers, with old ones
/// counting less. It determines how much is requested from the peer at a time, and how long its
/// answers may take.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Throughput {
    bytes: u64,
    time: Duration,
    /// When the peer's last answer arrived.
    last: Time,
}

impl Throughput {
    /// Adds an answer of `bytes` to the throughput estimate. Requests overlap, so only the time
    /// since the previous answer counts.
    pub(crate) fn add(&mut self, bytes: usize, requested: Time, now: Time) {
        self.bytes = self.bytes.saturating_add(bytes as u64);
        self.time += now.since(self.last.max(requested));
        self.last = now;
        while self.time > THROUGHPUT_MEMORY {
            self.bytes /= 2;
            self.time /= 2;
        }
    }

    pub(crate) fn is_measured(&self) -> bool {
        self.bytes > 0
    }

    /// Returns how many bytes the peer is expected to deliver in `time`, or `None` before any
    /// measurement.
    pub(crate) fn bytes_in(&self, time: Duration) -> Option<usize> {
        let bytes = u128::from(self.bytes) * time.as_micros() / self.time.as_micros().max(1);
        (self.bytes > 0).then(|| usize::try_from(bytes).unwrap_or(usize::MAX))
    }

    /// Returns how long the peer is expected to take for `bytes`. Before any measurement, this
    /// assumes the slowest acceptable connection.
    pub(crate) fn time_for(&self, bytes: usize) -> Duration {
        let (known, time) = match self.bytes {
            0 => (SLOWEST_CONNECTION, Duration::from_secs(1)),
            known => (known, self.time),
        };
        let micros = time.as_micros().saturating_mul(bytes as u128) / u128::from(known);
        Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn overlapping_requests_are_not_counted_twice() {
        let mut throughput = Throughput::default();
        assert_eq!((throughput.bytes_in(SECOND), throughput.time_for(8 * 1024)), (None, SECOND));
        // Four answers of 1,000 bytes, a second apart, were requested together.
        (1..=4).for_each(|second| throughput.add(1_000, Time(0), Time(0) + SECOND * second));
        assert_eq!(
            (throughput.bytes_in(SECOND * 3), throughput.time_for(2_000)),
            (Some(3_000), SECOND * 2)
        );
        // An idle time does not count either.
        throughput.add(1_000, Time(0) + SECOND * 99, Time(0) + SECOND * 100);
        assert_eq!(throughput.bytes_in(SECOND), Some(1_000));
    }

    #[test]
    fn measurement_follows_the_connection() {
        let mut throughput = Throughput::default();
        let mut now = Time(0);
        let mut receive = |bytes, count| {
            for _ in 0..count {
                let requested = now;
                now = now + SECOND;
                throughput.add(bytes, requested, now);
            }
            throughput.bytes_in(SECOND).unwrap_or(0)
        };
        assert!((999_000..1_001_000).contains(&receive(1_000_000, 100)));
        assert!(receive(1_000, 60) < 20_000);
        assert!(receive(1_000_000, 30) > 700_000);
    }
}
