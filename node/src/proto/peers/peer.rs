//! One connection and the node at its other end.

use super::backlog::LinkBacklog;
use super::health::Health;
use super::message_counts::PeerMessageCounts;
use super::path::Path;
use super::ping::PingState;
use super::repairs::RepairDebt;
use super::tips::ReportedTip;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, FIND_NODE_BURST, FIND_NODE_PAUSE, PING_BURST, PING_RATE, PUBLISH_BURST,
    PUBLISH_RATE, SERVED_BURST, SERVED_RATE, UNKNOWN_MESSAGES,
};
use crate::proto::peer_data::{PeerDiscovery, PeerRelay, PeerSync, PushLink};
use crate::proto::scope::AddressReach;
use crate::proto::{
    ConnectionId, Contribution, Direction, DisconnectReason, Event, HostPeer, PeerTraffic, Time,
};
use crate::util::{Rate, TokenBucket};
use crate::wire::{Capabilities, GoodbyeReason, Message, MessageKind, Unrequested};
use std::net::SocketAddr;
use std::time::Duration;

/// The state of a connection.
pub(crate) enum Phase {
    /// The connection is encrypted, but the protocol's handshake hasn't completed.
    Handshaking,
    /// The handshake of a query connection completed.
    Querying,
    /// The connection's handshake has completed, so it is a full peer.
    Ready,
    /// This node has closed the connection, and the driver hasn't confirmed that yet.
    Closing(DisconnectReason),
}

/// What a connection was made for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A permanent connection. An inbound connection counts as this until its Hello has arrived.
    Peer,
    /// A short connection that only tests whether an address answers.
    Feeler,
    /// A short connection on which this node sends one Kademlia query.
    OutboundQuery,
    /// A short connection on which the other node sends this one a Kademlia query.
    InboundQuery,
    /// A dial-back that tests on a peer's behalf whether it is reachable.
    Check,
}

impl Purpose {
    /// Returns whether connections with this purpose appear in events. Outbound queries and
    /// dial-backs don't: they are frequent and short, and belong to no address in the book.
    pub(crate) fn is_reported(self) -> bool {
        !matches!(self, Self::OutboundQuery | Self::Check)
    }
}

/// Which side ended a connection on purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EndedBy {
    ThisNode,
    Peer(GoodbyeReason),
}

/// When things last happened on a connection.
#[derive(Default)]
pub(crate) struct Times {
    pub(super) connected: Time,
    /// When the handshake completed.
    pub(crate) ready: Option<Time>,
    /// When any data last arrived on the connection.
    pub(crate) received: Time,
    /// When a chunk of a long message last arrived.
    pub(crate) chunk: Option<Time>,
    /// When the peer last answered a request in time.
    pub(super) answered: Option<Time>,
    /// When the connection was last useful to either side; initially, when it was opened.
    pub(super) useful: Time,
    /// When the peer was last the first to send a valid block.
    pub(crate) block: Option<Time>,
    /// When the peer was last the first to send a valid transaction.
    pub(super) transaction: Option<Time>,
}

/// Whether a message is within the limit for unrequested ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Allowance {
    Within,
    /// The message exceeds the rate limit, and is ignored.
    Exceeded,
    /// The message exceeds the rate limit like many before it, so it is ignored and the peer is
    /// penalized.
    Spam,
}

/// The rate limiters and counters that bound what a peer may send and request.
#[derive(Default)]
struct Budgets {
    unknown_messages: u32,
    unrequested: TokenBucket,
    /// The number of the peer's unrequested messages that were ignored because they exceeded its
    /// rate limit.
    ignored: u64,
    /// The percentage by which the peer's reputation raises all of its rate limits.
    bonus: u32,
    pings: TokenBucket,
    find_node: TokenBucket,
    served_bytes: TokenBucket,
    /// The rate limiter for new published messages from the peer, whether they were requested or
    /// not.
    published: TokenBucket,
}

const PINGS: Rate = Rate { burst: PING_BURST, count: PING_RATE, per: Duration::from_secs(1) };
const FIND_NODE: Rate = Rate { burst: FIND_NODE_BURST, count: 1, per: FIND_NODE_PAUSE };
const PUBLISHED: Rate =
    Rate { burst: PUBLISH_BURST, count: PUBLISH_RATE, per: Duration::from_secs(1) };
const SERVED: Rate = Rate { burst: SERVED_BURST, count: SERVED_RATE, per: Duration::from_secs(1) };

/// One connection and the node at its other end.
///
/// The fields that gossip reads for each item come first and in this order, so that they share few
/// cache lines. Large simulations spend most of their time waiting for memory.
#[repr(C)]
pub(crate) struct Peer {
    pub(crate) phase: Phase,
    pub(crate) capabilities: Capabilities,
    /// The chain tip that the peer has reported; `None` until the handshake completes.
    pub(super) tip: Option<ReportedTip>,
    pub(crate) relay: PeerRelay,
    /// Whether this node and the peer push published messages to each other in full.
    pub(crate) published: PushLink,
    pub(super) backlog: LinkBacklog,
    pub(crate) path: Path,
    pub(super) traffic: PeerTraffic,
    /// The received bytes that `traffic` has counted before their message ended.
    arriving: usize,
    pub(crate) times: Times,
    budgets: Budgets,
    pub(crate) id: NodeId,
    /// The remote address of the connection.
    pub(crate) address: SocketAddr,
    /// The address that the node listens on, if known.
    pub(crate) listens: Option<SocketAddr>,
    pub(crate) direction: Direction,
    pub(crate) purpose: Purpose,
    /// The address given by the user at which this node has found the peer, if there is one.
    pub(crate) given: Option<SocketAddr>,
    /// The host names given by the user that led to the peer.
    pub(crate) given_hosts: Vec<HostPeer>,
    /// Which side ended the connection on purpose, if one did.
    pub(crate) ended_by: Option<EndedBy>,
    pub(super) message_counts: PeerMessageCounts,
    pub(crate) ping: PingState,
    pub(crate) health: Health,
    pub(super) repair_debt: RepairDebt,
    /// Whether the peer ever sent `FindNode`.
    pub(super) sent_find_node: bool,
    pub(crate) sync: PeerSync,
    pub(crate) discovery: PeerDiscovery,
}

impl Peer {
    pub(crate) fn new(
        id: NodeId,
        address: SocketAddr,
        direction: Direction,
        purpose: Purpose,
        now: Time,
    ) -> Self {
        Self {
            id,
            address,
            listens: (direction == Direction::Outbound).then_some(address),
            direction,
            purpose,
            phase: Phase::Handshaking,
            given: None,
            given_hosts: Vec::new(),
            ended_by: None,
            capabilities: Capabilities(0),
            traffic: PeerTraffic::default(),
            arriving: 0,
            message_counts: PeerMessageCounts::default(),
            times: Times { connected: now, received: now, useful: now, ..Times::default() },
            ping: PingState::default(),
            tip: None,
            health: Health::default(),
            budgets: Budgets::default(),
            repair_debt: RepairDebt::default(),
            sent_find_node: false,
            sync: PeerSync::default(),
            relay: PeerRelay::default(),
            published: PushLink::default(),
            backlog: LinkBacklog::default(),
            path: Path::default(),
            discovery: PeerDiscovery::default(),
        }
    }

    pub(crate) fn range(&self) -> AddressReach {
        AddressReach::of(self.address.ip())
    }

    pub(crate) fn is_ready(&self) -> bool {
        matches!(self.phase, Phase::Ready)
    }

    /// Returns whether this is a query connection whose handshake has completed.
    pub(crate) fn is_querying(&self) -> bool {
        matches!(self.phase, Phase::Querying)
    }

    pub(crate) fn is_closing(&self) -> bool {
        matches!(self.phase, Phase::Closing(_))
    }

    pub(crate) fn set_ready(&mut self, now: Time) {
        self.phase = Phase::Ready;
        self.times.ready = Some(now);
    }

    /// Returns whether the connection was ended on purpose rather than lost: by this node, or by a
    /// peer that no longer needed it.
    pub(crate) fn was_dismissed(&self) -> bool {
        matches!(self.ended_by, Some(EndedBy::ThisNode | EndedBy::Peer(GoodbyeReason::Idle)))
    }

    /// Returns whether the peer ended the connection to give its slot to another node, or because
    /// it had no slot.
    pub(crate) fn was_evicted(&self) -> bool {
        match self.ended_by {
            Some(EndedBy::Peer(GoodbyeReason::Full)) => true,
            // Being closed as idle counts too: a connection that was idle while slots were scarce
            // would soon be so again.
            Some(EndedBy::Peer(GoodbyeReason::Idle)) => {
                self.times.ready.is_some() && self.purpose != Purpose::Feeler
            }
            _ => false,
        }
    }

    /// Returns whether the connection is open and meant to last, unlike one for a query or a test.
    pub(crate) fn is_permanent(&self) -> bool {
        !self.is_closing() && self.purpose == Purpose::Peer
    }

    /// Returns whether the connection is known to be permanent: until its Hello is read, an inbound
    /// one may turn out to be a query.
    pub(crate) fn is_known_permanent(&self) -> bool {
        self.is_permanent() && (self.direction == Direction::Outbound || self.is_ready())
    }

    pub(crate) fn takes_outbound_slot(&self) -> bool {
        self.direction == Direction::Outbound && self.is_permanent()
    }

    /// Extends all of the peer's deadlines by `pause`, a time during which this node wasn't
    /// running.
    pub(crate) fn extend_deadlines(&mut self, pause: Duration) {
        self.ping.extend_deadlines(pause);
        self.sync.extend_deadlines(pause);
    }

    pub(super) fn note_contribution(&mut self, contribution: Contribution, now: Time) {
        self.times.useful = now;
        match contribution {
            Contribution::Block => self.times.block = Some(now),
            Contribution::Transactions(_) => self.times.transaction = Some(now),
        }
    }

    /// Counts the received bytes of a message that is still incomplete.
    pub(crate) fn count_arriving(&mut self, bytes: usize) {
        self.traffic.bytes_in += bytes as u64;
        self.arriving += bytes;
    }

    /// Returns the received bytes of messages that are still incomplete.
    pub(crate) fn arriving_bytes(&self) -> usize {
        self.arriving
    }

    /// Counts a completely received message. Returns how many of its bytes weren't already counted
    /// as chunks.
    pub(super) fn count_received(&mut self, bytes: usize) -> usize {
        let counted = self.arriving.min(bytes);
        self.arriving -= counted;

        let rest = bytes - counted;
        self.traffic.bytes_in += rest as u64;
        self.traffic.messages_in += 1;
        rest
    }

    /// Updates the peer's timestamps and counters for a received message. Returns how many of its
    /// bytes weren't already counted as chunks.
    pub(crate) fn note_message(&mut self, cx: &Context, kind: MessageKind, bytes: usize) -> usize {
        self.times.received = cx.now;
        let is_routine = matches!(kind, MessageKind::GetMempool | MessageKind::GetHeadersUntil);
        if kind.is_request() && !is_routine {
            self.note_use(cx.now);
        }
        if cx.config.reports_peer_messages {
            self.message_counts.add_received(kind, bytes as u64);
        }
        self.count_received(bytes)
    }

    /// Records that a chunk of a long message arrived from the peer.
    pub(crate) fn note_chunk(&mut self, now: Time) {
        self.times.received = now;
        self.times.chunk = Some(now);
    }

    /// Returns when an answer, or a chunk of one, last arrived from the peer, but no earlier than
    /// `since`.
    pub(crate) fn last_answer(&self, since: Time) -> Time {
        let parts = [self.times.chunk, self.times.answered];
        parts.into_iter().flatten().fold(since, Time::max)
    }

    /// Returns whether a chunk of a long message has arrived from the peer after `since`.
    pub(crate) fn has_sent_chunk(&self, since: Time) -> bool {
        self.times.chunk.is_some_and(|at| at > since)
    }

    /// Returns whether a long message is currently arriving from the peer.
    pub(crate) fn is_sending(&self, now: Time) -> bool {
        self.times
            .chunk
            .is_some_and(|at| Some(at) > self.times.answered && now.since(at) < ANSWER_TIMEOUT)
    }

    /// Records that the connection was useful to either side, so that it doesn't count as idle.
    pub(crate) fn note_use(&mut self, now: Time) {
        self.times.useful = now;
    }

    /// Records that the peer answered a request in time.
    pub(crate) fn note_answer(&mut self, now: Time) {
        self.times.answered = Some(now);
        self.note_request(true);
    }

    /// Returns whether the connection was useful within the last `period`. Merely being opened
    /// doesn't count.
    pub(crate) fn is_in_use(&self, now: Time, period: Duration) -> bool {
        self.times.useful > self.times.connected && now.since(self.times.useful) < period
    }

    /// Records that the peer has a block. If that is news, the connection counts as useful, even if
    /// others announced the block before.
    pub(crate) fn note_announced_block(&mut self, id: crate::chain::BlockId, now: Time) {
        if self.sync.note_block(id) {
            self.note_use(now);
        }
    }

    /// Adapts a limit to the reputation of the peer: a good one raises it up to four times.
    pub(crate) fn scale_rate_limit(&self, rate: &Rate) -> Rate {
        let percent = 100 + self.budgets.bonus;
        Rate {
            burst: rate.burst.saturating_mul(percent.into()) / 100,
            count: rate.count,
            per: rate.per * 100 / percent,
        }
    }

    /// Sets the peer's reputation, in hundredths, by which [`Self::scale_rate_limit`] raises its
    /// rate limits.
    pub(crate) fn set_reputation(&mut self, reputation: i32) {
        self.budgets.bonus = u32::try_from(reputation * 3 / 100).unwrap_or(0);
    }

    pub(super) fn has_raised_limits(&self) -> bool {
        self.budgets.bonus > 0
    }

    /// Returns the connection's traffic counters.
    pub(crate) fn traffic(&self, cx: &Context, connection: ConnectionId) -> PeerTraffic {
        let quiet_ms = u64::try_from(cx.now.since(self.times.received).as_millis()).ok();
        PeerTraffic {
            connection: connection.0,
            rate_used: self.rate_used(cx),
            quiet_ms,
            ..self.traffic
        }
    }

    /// Emits [`Event::PeerMessages`] if the connection's message counts have changed.
    pub(crate) fn report_messages(&mut self, cx: &mut Context, connection: ConnectionId) {
        if !cx.config.reports_peer_messages || !self.purpose.is_reported() {
            return;
        }
        if let Some(kinds) = self.message_counts.take_if_changed() {
            cx.event(Event::PeerMessages { connection, kinds, requests: self.health.requests });
        }
    }

    /// Updates the peer's health with whether a request was answered in time.
    pub(crate) fn note_request(&mut self, is_answered: bool) {
        self.health.note_request(is_answered);
        self.message_counts.has_changed = true;
    }

    /// Returns the percentage that the peer has used of its rate limit for unrequested messages.
    fn rate_used(&self, cx: &Context) -> u8 {
        let rate = self.scale_rate_limit(&cx.config.limits.unrequested_messages());
        (self.budgets.unrequested.used(&rate, cx.now) * 100 / rate.burst) as u8
    }

    /// Charges a received message to the peer's rate limit for unrequested messages, and returns
    /// whether it is within that.
    pub(crate) fn check_rate(&mut self, cx: &Context, message: &Message) -> Allowance {
        // One ping after a requested body is free, because it may ask to confirm that body.
        if message.kind() == MessageKind::Ping && self.sync.may_send_marker {
            self.sync.may_send_marker = false;
            return Allowance::Within;
        }
        if !self.is_unrequested(message) {
            return Allowance::Within;
        }

        let rate = self.scale_rate_limit(&cx.config.limits.unrequested_messages());
        if self.budgets.unrequested.take(1, &rate, cx.now) {
            return Allowance::Within;
        }

        self.budgets.ignored += 1;
        if self.budgets.ignored.is_multiple_of(rate.count) {
            Allowance::Spam
        } else {
            Allowance::Exceeded
        }
    }

    /// Returns whether a message counts against the limit on unrequested ones.
    fn is_unrequested(&self, message: &Message) -> bool {
        match message.kind().unrequested() {
            Unrequested::Always => true,
            Unrequested::UnlessAnswer => !self.counts_as_answer(message),
            Unrequested::Never => false,
        }
    }

    /// Returns whether a message counts as an answer to a request. The node processes addresses and
    /// compact blocks even if they weren't requested, so for those the sender's `answer` flag is
    /// not enough.
    fn counts_as_answer(&self, message: &Message) -> bool {
        match message {
            Message::CompactBlock { answer: true, header, .. } => {
                self.sync.bodies.contains(&header.id())
            }
            _ if message.kind() == MessageKind::Peers => {
                message.is_answer() && self.discovery.addresses_requested
            }
            _ => message.is_answer(),
        }
    }

    /// Charges requested bytes to the peer's rate limit, and returns whether they exceed it. The
    /// limit then resets, so this returns `true` once per burst's worth of excess.
    pub(crate) fn requests_too_much(&mut self, now: Time, bytes: u64) -> bool {
        let rate = self.scale_rate_limit(&SERVED);
        let enough = self.budgets.served_bytes.take(bytes, &rate, now);
        if !enough {
            self.budgets.served_bytes = TokenBucket::default();
        }
        !enough
    }

    /// Counts a message of unknown type, and returns whether the peer has sent too many.
    pub(crate) fn exceeds_unknown_messages(&mut self) -> bool {
        self.budgets.unknown_messages = self.budgets.unknown_messages.saturating_add(1);
        self.budgets.unknown_messages > UNKNOWN_MESSAGES
    }

    /// Charges a ping to the peer's rate limit, and returns whether to answer it.
    pub(crate) fn may_ping(&mut self, now: Time) -> bool {
        let rate = self.scale_rate_limit(&PINGS);
        self.budgets.pings.take(1, &rate, now)
    }

    /// Charges the [`publish_cost`](crate::proto::limits::publish_cost) of a new published message
    /// or piece to the peer's rate limit, and returns whether to accept it.
    pub(crate) fn may_publish(&mut self, cost: u64, now: Time) -> bool {
        let rate = self.scale_rate_limit(&PUBLISHED);
        self.budgets.published.take(cost, &rate, now)
    }

    /// Returns what is left of the peer's rate limit for new published messages, in units of
    /// [`publish_cost`](crate::proto::limits::publish_cost).
    pub(crate) fn publish_allowance(&self, now: Time) -> u64 {
        let rate = self.scale_rate_limit(&PUBLISHED);
        rate.burst - self.budgets.published.used(&rate, now)
    }

    /// Charges a `FindNode` query to the peer's rate limit, and returns whether to answer it.
    pub(crate) fn may_find_node(&mut self, now: Time) -> bool {
        self.sent_find_node = true;
        let rate = self.scale_rate_limit(&FIND_NODE);
        self.budgets.find_node.take(1, &rate, now)
    }
}
