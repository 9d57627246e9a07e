//! The traffic of one node, from the counters that it reports every second.
//!
//! A rate takes two readings that are at most [`RATE_SECONDS`] apart. The start of the node counts
//! as one, with all counters at zero. Any other reading, such as the first one that a watcher gets,
//! only sets the base for the next.
//!
//! A run also reads the counters between the seconds, as before a fault. Such a reading adds to the
//! second that the next one completes.
//!
//! The traffic of a connection stays in the node's rate after it has closed, and goes on in that of
//! the peer's next connection. A spammer may be dropped, and come back, every second.
//!
//! On a compressed connection, the rates count received bytes before they're decompressed.

use super::peer_rates::PeerRates;
use super::rates::{Losses, Packets, RecentCounts, sum_traffic};
use super::totals::TrafficTotals;
use crate::state::limits::{
    EARLY_READING, KINDS, RATE_SECONDS, REMEMBERED_PEERS, STATS_GAP, TRAFFIC_SAMPLES,
};
use crate::state::model::{NodeSnapshot, OutboxReading, Peer, TrafficSample};
use crate::state::topics::bounded::{increase, push_bounded};
use crate::state::topics::context::Context;
use crate::state::topics::time::RunTime;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Event, KindCount, KindTraffic, PeerTraffic};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Traffic {
    links: BTreeMap<ConnectionId, LinkTraffic>,
    /// The rates of the peers whose connections have closed within the last minute, oldest first.
    /// The histories of earlier releases lack this field.
    #[serde(default)]
    departed: Vec<PeerRates>,
    /// The node's traffic rates, one sample a second, oldest first. They are kept across a restart.
    samples: Vec<TrafficSample>,
    peer_bandwidth: Option<u64>,
    /// The number of duplicates received since the node started.
    duplicates: u64,
    /// The messages received since the node started, by kind, each with the sliding window for its
    /// rate.
    received: Vec<(KindCount, RecentCounts)>,
    /// The end of the last second whose traffic is known; `None` before the node started.
    measured_until: Option<RunTime>,
    last_report: Option<RunTime>,
    /// The number of seconds measured since the node started or the rates were reset, at most
    /// [`RATE_SECONDS`].
    seconds: u32,
    /// Seconds since the last sample of [`Peer::rate_history`] began.
    sampled_seconds: usize,
    /// The bytes sent on connections that have ended. `None` until one has, and in the histories of
    /// earlier releases.
    sent_on_closed: Option<u64>,
    /// The bytes received on connections that have ended. `None` until one has, and in the
    /// histories of earlier releases.
    received_on_closed: Option<u64>,
}

/// The traffic of one connection.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct LinkTraffic {
    /// The connection's total bytes and messages since it was made.
    total: TrafficSample,
    #[serde(flatten)]
    rates: PeerRates,
    rate_used: u8,
    receipt: Option<Duration>,
    outbox: OutboxReading,
    losses: Losses,
    heard_at: Option<RunTime>,
    kinds: Option<Arc<[KindTraffic]>>,
    requests: Option<(u64, u64)>,
}

impl Traffic {
    /// Updates a node's traffic from an event, and adds the increase to the run's `totals`.
    pub(crate) fn apply(
        &mut self,
        context: &Context<'_>,
        event: &Event,
        totals: &mut TrafficTotals,
    ) {
        let at = context.at;
        match event {
            Event::Started { .. } => {
                self.skip_seconds(self.unmeasured(at).as_secs());
                *self = Self {
                    samples: std::mem::take(&mut self.samples),
                    measured_until: Some(at),
                    ..Self::default()
                };
            }
            Event::Connected { connection, peer, .. } => self.open(*connection, *peer),
            Event::Disconnected { connection, traffic, .. } => {
                if let Some(mut link) = self.links.remove(connection) {
                    link.count(at, traffic, totals);
                    self.close(link);
                }
            }
            Event::TrafficStats { peers, duplicates, messages, peer_bandwidth, .. } => {
                let has_base = self.has_recent_reading(at);
                self.count_bytes(at, peers, totals);
                self.count_messages(messages, totals);
                if !has_base {
                    self.begin_rates_anew();
                }
                self.last_report = Some(at);
                increase(&mut totals.duplicates, duplicates.saturating_sub(self.duplicates));
                self.duplicates = *duplicates;
                self.peer_bandwidth = *peer_bandwidth;
            }
            Event::PeerMessages { connection, kinds, requests }
                if let Some(link) = self.links.get_mut(connection) =>
            {
                link.kinds = Some(kinds.iter().take(KINDS).cloned().collect());
                link.requests = Some(*requests);
            }
            Event::Outbox { connection, stats }
                if let Some(link) = self.links.get_mut(connection) =>
            {
                increase(&mut totals.drops, stats.dropped.saturating_sub(link.outbox.dropped));
                link.outbox = OutboxReading {
                    messages: stats.messages as u64,
                    bytes: stats.bytes as u64,
                    age: stats.age,
                    dropped: stats.dropped,
                };
            }
            Event::Loss { connection, sent, lost }
                if let Some(link) = self.links.get_mut(connection) =>
            {
                let newly_lost = link.losses.update(at, Packets { sent: *sent, lost: *lost });
                increase(&mut totals.drops, newly_lost);
            }
            _ => {}
        }
    }

    /// Adds a connection, which continues the rates of the peer's last one.
    fn open(&mut self, connection: ConnectionId, peer: NodeId) {
        let position = self.departed.iter().position(|rates| rates.peer() == Some(peer));
        let rates = match position {
            Some(position) => self.departed.remove(position),
            None => PeerRates::new(peer),
        };
        self.links.insert(connection, LinkTraffic { rates, ..LinkTraffic::default() });
    }

    /// Keeps the totals and the rates of a connection that has ended.
    fn close(&mut self, link: LinkTraffic) {
        increase(self.sent_on_closed.get_or_insert_default(), link.total.bytes_out);
        increase(self.received_on_closed.get_or_insert_default(), link.total.bytes_in);

        // The peer's next connection may be open already.
        let peer = link.rates.peer();
        let mut others = self.links.values_mut().map(|other| &mut other.rates);
        match others.find(|rates| peer.is_some() && rates.peer() == peer) {
            Some(rates) => rates.merge(link.rates),
            None => self.departed.push(link.rates),
        }

        // The oldest peers share one entry, so that their traffic still counts for the node.
        if self.departed.len() > REMEMBERED_PEERS {
            let oldest = self.departed.remove(0);
            self.departed[0].merge(oldest);
        }
    }

    /// Returns the bytes that the node has received and sent since it started.
    fn bytes(&self) -> (u64, u64) {
        let open = sum_traffic(self.links.values().map(|link| link.total));
        let received = open.bytes_in.saturating_add(self.received_on_closed.unwrap_or(0));
        let sent = open.bytes_out.saturating_add(self.sent_on_closed.unwrap_or(0));
        (received, sent)
    }

    /// Returns the rates of the node's connections, and of the peers that have left.
    fn all_rates(&mut self) -> impl Iterator<Item = &mut PeerRates> {
        self.links.values_mut().map(|link| &mut link.rates).chain(&mut self.departed)
    }

    /// Returns whether the last reading, or else the node's start, is recent enough to be the base
    /// of a rate.
    fn has_recent_reading(&self, now: RunTime) -> bool {
        let gap = match self.last_report {
            Some(last) => now.since(last),
            None => Duration::from_secs(self.seconds.into()).saturating_add(self.unmeasured(now)),
        };
        gap <= Duration::from_secs(RATE_SECONDS as u64)
    }

    /// Adds a reading of the connections' counters to the current second, and ends that second
    /// unless the reading is early.
    fn count_bytes(&mut self, at: RunTime, peers: &[PeerTraffic], totals: &mut TrafficTotals) {
        let unmeasured = self.unmeasured(at);
        let completes_second = self.last_report.is_none() || unmeasured >= EARLY_READING;

        // A report that is late or follows a lost one covers several seconds. All its traffic
        // counts for the last one, and the others are empty.
        let rounded_seconds = unmeasured.saturating_add(Duration::from_millis(500)).as_secs();
        self.skip_seconds(rounded_seconds.saturating_sub(1));

        // A further reading at the moment when a second ended still belongs to that second.
        if completes_second || !unmeasured.is_zero() {
            self.begin_second();
        }
        for counters in peers {
            if let Some(link) = self.links.get_mut(&ConnectionId(counters.connection)) {
                link.count(at, counters, totals);
            }
        }
        for rates in self.all_rates() {
            rates.take_reading();
        }
        if completes_second {
            self.end_second();
            self.measured_until = Some(at);
        }
    }

    fn count_messages(&mut self, kinds: &[KindCount], totals: &mut TrafficTotals) {
        // Walk both lists together. They have the same order, but new kinds can appear between the
        // known ones.
        let mut known = std::mem::take(&mut self.received).into_iter().peekable();
        for kind in kinds.iter().take(KINDS) {
            let (before, mut recent) =
                known.next_if(|(before, _)| before.kind == kind.kind).unwrap_or_default();
            recent.add(kind.count.saturating_sub(before.count));
            if before != *kind {
                totals.add_messages(&before, kind);
            }
            self.received.push((kind.clone(), recent));
        }
    }

    /// The time since the last second whose traffic is known.
    fn unmeasured(&self, now: RunTime) -> Duration {
        self.measured_until.map_or(Duration::ZERO, |until| now.since(until))
    }

    fn begin_second(&mut self) {
        // An early reading has already begun this second.
        if self.last_report > self.measured_until {
            return;
        }

        self.seconds = self.seconds.saturating_add(1).min(RATE_SECONDS as u32);
        for rates in self.all_rates() {
            rates.begin_second();
        }
        for (_, recent) in &mut self.received {
            recent.begin_second();
        }
    }

    /// Computes the rates from the sliding windows, and adds them to the histories.
    fn end_second(&mut self) {
        let seconds = self.seconds;
        let begins_sample = self.sampled_seconds == 0;
        for rates in self.all_rates() {
            rates.end_second(seconds, begins_sample);
        }
        self.departed.retain(|rates| !rates.is_idle());
        self.sampled_seconds = self.sampled_seconds.wrapping_add(1) % RATE_SECONDS;

        let rate = self.rate();
        push_bounded(&mut self.samples, rate, TRAFFIC_SAMPLES);
    }

    /// Adds seconds without traffic, so that a node that is down does not keep its last rates.
    fn skip_seconds(&mut self, seconds: u64) {
        let end = self.measured_until.map(|until| until + Duration::from_secs(seconds));
        for _ in 0..seconds.min(TRAFFIC_SAMPLES as u64) {
            self.begin_second();
            self.end_second();
            self.measured_until = end;
        }
    }

    pub(crate) fn tick(&mut self, now: RunTime) {
        let unmeasured = self.unmeasured(now);
        if unmeasured >= STATS_GAP {
            self.skip_seconds(unmeasured.as_secs() - 1);
        }
        for link in self.links.values_mut() {
            link.losses.expire(now);
        }
    }

    pub(crate) fn stop(&mut self) {
        let (received, sent) = self.bytes();
        self.received_on_closed = Some(received);
        self.sent_on_closed = Some(sent);

        self.links.clear();
        self.departed.clear();
        self.received.clear();
    }

    /// Resets the traffic rates and discards the second that has just been counted, because it
    /// isn't known when its traffic flowed.
    fn begin_rates_anew(&mut self) {
        // Drop the sample just taken. At the first reading, drop all, because the empty seconds
        // before it were never measured either.
        let is_first = self.last_report.is_none();
        self.samples.truncate(if is_first { 0 } else { self.samples.len().saturating_sub(1) });
        for rates in self.all_rates() {
            rates.reset();
        }
        for (_, recent) in &mut self.received {
            *recent = RecentCounts::default();
        }
        self.seconds = 0;
    }

    /// Returns the traffic rate of all the node's connections together, including those that have
    /// just closed.
    pub(crate) fn rate(&self) -> TrafficSample {
        let open = self.links.values().map(|link| &link.rates);
        sum_traffic(open.chain(&self.departed).map(PeerRates::rate))
    }

    /// The received messages per second, by kind.
    pub(crate) fn received_rates(&self) -> impl Iterator<Item = (&str, f64)> {
        self.received.iter().map(|(kind, recent)| (&*kind.kind, recent.rate(self.seconds)))
    }

    pub(crate) fn samples(&self) -> &[TrafficSample] {
        &self.samples
    }

    pub(crate) const fn last_report(&self) -> Option<RunTime> {
        self.last_report
    }

    pub(crate) fn link(&self, connection: ConnectionId) -> Option<&LinkTraffic> {
        self.links.get(&connection)
    }

    /// Fills in the traffic of a snapshot's node and of its peers, which must already be listed.
    pub(crate) fn fill(&self, node: &mut NodeSnapshot) {
        node.peer_bandwidth = self.peer_bandwidth;
        node.lacks_rates = self.last_report.is_none() || self.seconds == 0;
        node.bytes = self.bytes();
        node.traffic.clone_from(&self.samples);
        // Recompute the last sample, which is zero from the moment at which the node stops.
        if let Some(last) = node.traffic.last_mut() {
            *last = self.rate();
        }

        for peer in &mut node.peers {
            if let Some(link) = self.link(ConnectionId(peer.connection)) {
                link.fill(peer);
            }
        }
    }
}

impl LinkTraffic {
    /// Returns a copy of a connection's traffic, updated with its final counters.
    pub(crate) fn closed(&self, at: RunTime, counters: &PeerTraffic) -> Self {
        let mut link = self.clone();
        link.count(at, counters, &mut TrafficTotals::default());
        link
    }

    /// Takes a reading of the connection's counters, and adds their increase to the peer's rates
    /// and to `totals`.
    fn count(&mut self, at: RunTime, counters: &PeerTraffic, totals: &mut TrafficTotals) {
        let PeerTraffic {
            bytes_in, bytes_out, messages_in, messages_out, rate_used, receipt, ..
        } = *counters;
        let before = std::mem::replace(
            &mut self.total,
            TrafficSample { bytes_in, bytes_out, messages_in, messages_out },
        );
        self.rate_used = rate_used;
        self.receipt = receipt;
        self.heard_at = counters.quiet_ms.map(|millis| at - Duration::from_millis(millis));

        let new = TrafficSample {
            bytes_in: bytes_in.saturating_sub(before.bytes_in),
            bytes_out: bytes_out.saturating_sub(before.bytes_out),
            messages_in: messages_in.saturating_sub(before.messages_in),
            messages_out: messages_out.saturating_sub(before.messages_out),
        };
        self.rates.add(new);
        increase(&mut totals.bytes_in, new.bytes_in);
        increase(&mut totals.bytes_out, new.bytes_out);
        increase(&mut totals.messages_in, new.messages_in);
    }

    /// Returns the connection's bytes per second, in both directions together.
    pub(crate) const fn bytes_per_second(&self) -> u64 {
        let rate = self.rates.rate();
        rate.bytes_in.saturating_add(rate.bytes_out)
    }

    pub(crate) fn recent_packets(&self) -> Option<Packets> {
        self.losses.recent()
    }

    pub(crate) fn fill(&self, peer: &mut Peer) {
        peer.heard_at = self.heard_at.map(RunTime::output);
        peer.kinds.clone_from(&self.kinds);
        peer.requests = self.requests;
        self.rates.fill(peer);
        peer.bytes = (self.total.bytes_in, self.total.bytes_out);
        peer.messages = (self.total.messages_in, self.total.messages_out);
        peer.rate_used = self.rate_used;
        peer.receipt = self.receipt;
        peer.outbox = self.outbox;
    }
}
