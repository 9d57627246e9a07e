//! The node's downlink, which all its peers share: how fast it is, and how many of them it can
//! serve at once.
//!
//! Each peer is asked for what it sends within a few seconds. That isn't enough of a limit on a
//! slow downlink. A dozen peers would each get a trickle, their packets would crowd each other out,
//! and all would look stalled. So a node that catches up downloads from only as many peers, its
//! *sources*, as get the slowest acceptable rate each. If the peers are slow and not the downlink,
//! every new source raises the total, and makes room for another one.

use super::Synchronizer;
use crate::proto::limits::{EXPECTED_BODY, FEWEST_SOURCES, SLOWEST_CONNECTION, SMALL_DOWNLOAD};
use crate::proto::peer_data::Throughput;
use crate::proto::peers::Peer;
use crate::proto::{ConnectionId, Time};
use crate::small_set::SmallSet;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// An estimate of the node's total download bandwidth, from what has arrived from all peers while
/// it waited for answers.
pub(super) struct Downlink {
    throughput: Throughput,
    /// When the node last made a request while no other was pending.
    waiting_since: Time,
}

impl Downlink {
    pub(super) fn new(now: Time) -> Self {
        Self { throughput: Throughput::default(), waiting_since: now }
    }
}

impl Synchronizer {
    fn awaits_answers(&self) -> bool {
        self.headers_from.is_some() || !self.requests.is_empty() || self.snapshot_download.is_some()
    }

    /// Restarts the bandwidth measurement's clock before a request, if no other is pending. Time
    /// spent waiting for nothing says nothing about the downlink.
    pub(super) fn begin_waiting(&mut self, now: Time) {
        if !self.awaits_answers()
            && let Some(downlink) = &mut self.downlink
        {
            downlink.waiting_since = now;
        }
    }

    /// Adds `bytes` received from any peer to the estimate of the download bandwidth.
    pub(crate) fn measure_downlink(&mut self, now: Time, bytes: usize) {
        if self.downlink.is_some()
            && self.awaits_answers()
            && let Some(downlink) = &mut self.downlink
        {
            downlink.throughput.add(bytes, downlink.waiting_since, now);
        }
    }

    /// Returns how many peers may send blocks at once, given the measured download bandwidth.
    pub(super) fn most_sources(&self) -> usize {
        match self.downlink.as_ref().and_then(|downlink| downlink.throughput.bytes_in(SECOND)) {
            Some(rate) => rate.div_ceil(SLOWEST_CONNECTION as usize).max(FEWEST_SOURCES),
            None => usize::MAX,
        }
    }
}

/// The peers that send the blocks of one branch, while more of them offer it than the downlink can
/// serve.
///
/// A source gets new requests only once it has answered all earlier ones. Then a better peer can
/// take its place, and small blocks share their packets.
pub(super) struct Sources {
    limit: usize,
    body_size: usize,
    /// The number of peers that are sending blocks or headers, or are about to.
    count: usize,
    /// The expected total bytes of the bodies requested from the sending peers.
    bytes: usize,
    /// The peers chosen to get block requests in the current round of scheduling.
    chosen: SmallSet<ConnectionId>,
}

impl Sources {
    pub(super) fn new<'a>(
        limit: usize,
        body_size: Option<usize>,
        offering: impl Iterator<Item = &'a Peer>,
    ) -> Self {
        let mut sources = Self {
            limit,
            body_size: body_size.unwrap_or(EXPECTED_BODY),
            count: 0,
            bytes: 0,
            chosen: SmallSet::new(),
        };

        // A peer that sends nothing takes no room on the downlink.
        for peer in offering.filter(|peer| !peer.sync.withholding) {
            sources.count +=
                usize::from(!peer.sync.bodies.is_empty() || peer.sync.headers_request.is_some());
            sources.bytes = sources.bytes.saturating_add(peer.sync.expected_bytes(body_size));
        }
        sources
    }

    /// Returns whether a peer may get another block request in the current round of scheduling.
    pub(super) fn admits(&self, connection: ConnectionId, peer: &Peer) -> bool {
        let has_room = self.count < self.limit || self.bytes < SMALL_DOWNLOAD;
        let may_join = has_room && peer.sync.bodies.is_empty();
        self.chosen.contains(&connection) || may_join
    }

    /// Counts a block body that is requested from a peer, and adds the peer to those that the
    /// branch is downloaded from.
    pub(super) fn add(&mut self, connection: ConnectionId) {
        self.count += usize::from(self.chosen.insert(connection));
        self.bytes = self.bytes.saturating_add(self.body_size);
    }

    /// Returns the bytes per second that a peer is expected to send. An unmeasured peer gets the
    /// slowest acceptable rate, so it is preferred only to peers that are too slow.
    pub(super) fn speed(peer: &Peer) -> usize {
        peer.sync.throughput.bytes_in(SECOND).unwrap_or(SLOWEST_CONNECTION as usize)
    }
}
