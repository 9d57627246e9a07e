//! One connection and the node at its other end.

use super::backlog::LinkBacklog;
use super::health::Health;
use super::kinds::Kinds;
use super::ping::PingState;
use super::probes::Probes;
use super::repairs::RepairDebt;
use super::tips::ReportedTip;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::limits::{
    ANSWER_TIMEOUT, FIND_NODE_BURST, FIND_NODE_PAUSE, PING_BURST, PING_RATE, PUBLISH_BURST,
    PUBLISH_RATE, SERVED_BURST, SERVED_RATE, UNKNOWN_MESSAGES, publish_cost,
};
use crate::proto::peer_data::{PeerDiscovery, PeerRelay, PeerSync, PushLink};
use crate::proto::scope::Range;
use crate::proto::{
    ConnectionId, Contribution, Direction, DisconnectReason, Event, HostPeer, PeerTraffic, Time,
};
use crate::util::{Rate, TokenBucket};
use crate::wire::{Capabilities, GoodbyeReason, Message, MessageKind, Unrequested};
use std::net::SocketAddr;
use std::time::Duration;

/// The state of a connection.
pub(crate) enum Phase {
    /// Encrypted. The protocol's handshake has not completed.
    Handshaking,
    /// The handshake of a query connection completed.
    Querying,
    /// The handshake completed.
    Ready,
    /// Closed by this node. The driver has not confirmed it yet.
    Closing(DisconnectReason),
}

/// What a connection was made for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A permanent connection. An inbound connection counts as this until its Hello has arrived.
    Peer,
    /// To test whether an address answers.
    Feeler,
    /// To send one query of a lookup.
    OutboundQuery,
    /// The other node queries this one.
    InboundQuery,
    /// To test for a peer whether it can be dialed.
    Check,
}

impl Purpose {
    /// Whether events report the connection. The others are frequent and short, and no address in
    /// the book belongs to them.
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
    /// When anything arrived.
    pub(crate) received: Time,
    /// When a chunk of a long message arrived.
    pub(crate) chunk: Option<Time>,
    /// When a request was answered in time.
    pub(super) answered: Option<Time>,
    /// When the connection was useful to either side; at first, when it was made.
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
    /// It is ignored.
    Exceeded,
    /// It is ignored, like many before it.
    Spam,
}

/// What a peer may still send and request.
#[derive(Default)]
struct Budgets {
    unknown_messages: u32,
    unrequested: TokenBucket,
    /// Unrequested messages beyond the limit, which were ignored.
    ignored: u64,
    /// Percentage by which the reputation raises all limits.
    bonus: u32,
    pings: TokenBucket,
    find_node: TokenBucket,
    served_bytes: TokenBucket,
    /// New published messages, whether they were requested or not.
    published: TokenBucket,
}

const PINGS: Rate = Rate { burst: PING_BURST, count: PING_RATE, per: Duration::from_secs(1) };
const FIND_NODE: Rate = Rate { burst: FIND_NODE_BURST, count: 1, per: FIND_NODE_PAUSE };
const PUBLISHED: Rate =
    Rate { burst: PUBLISH_BURST, count: PUBLISH_RATE, per: Duration::from_secs(1) };
const SERVED: Rate = Rate { burst: SERVED_BURST, count: SERVED_RATE, per: Duration::from_secs(1) };

/// One connection and the node at its other end.
pub(crate) struct Peer {
    pub(crate) id: NodeId,
    /// The remote address of the connection.
    pub(crate) address: SocketAddr,
    /// The address that the node listens on, if known.
    pub(crate) listens: Option<SocketAddr>,
    pub(crate) direction: Direction,
    pub(crate) purpose: Purpose,
    pub(crate) phase: Phase,
    /// The address given by the user at which this node has found the peer, if there is one.
    pub(crate) given: Option<SocketAddr>,
    /// The host names given by the user that led to it.
    pub(crate) given_hosts: Vec<HostPeer>,
    /// Which side ended the connection on purpose, if one did.
    pub(crate) ended_by: Option<EndedBy>,
    pub(crate) capabilities: Capabilities,
    pub(super) traffic: PeerTraffic,
    /// The received bytes that `traffic` has counted before their message ended.
    arriving: usize,
    pub(super) kinds: Kinds,
    pub(crate) times: Times,
    pub(crate) ping: PingState,
    /// `None` until the handshake completes.
    pub(super) tip: Option<ReportedTip>,
    pub(crate) health: Health,
    budgets: Budgets,
    pub(super) repair_debt: RepairDebt,
    /// Whether the peer ever sent `FindNode`.
    pub(super) sent_find_node: bool,
    pub(crate) sync: PeerSync,
    pub(crate) relay: PeerRelay,
    /// Who pushes published messages.
    pub(crate) published: PushLink,
    pub(super) backlog: LinkBacklog,
    pub(crate) probes: Probes,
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
            kinds: Kinds::default(),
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
            probes: Probes::default(),
            discovery: PeerDiscovery::default(),
        }
    }

    pub(crate) fn range(&self) -> Range {
        Range::of(self.address.ip())
    }

    pub(crate) fn is_ready(&self) -> bool {
        matches!(self.phase, Phase::Ready)
    }

    /// Whether it is a query connection whose handshake completed.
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

    /// Whether this node ended the connection on purpose, or the peer no longer needed it: nothing
    /// was lost.
    pub(crate) fn was_dismissed(&self) -> bool {
        matches!(self.ended_by, Some(EndedBy::ThisNode | EndedBy::Peer(GoodbyeReason::Idle)))
    }

    /// Whether the peer gave the slot to another node, or had no slot.
    pub(crate) fn was_evicted(&self) -> bool {
        match self.ended_by {
            Some(EndedBy::Peer(GoodbyeReason::Full)) => true,
            // A connection that was idle while slots were scarce would soon be so again.
            Some(EndedBy::Peer(GoodbyeReason::Idle)) => {
                self.times.ready.is_some() && self.purpose != Purpose::Feeler
            }
            _ => false,
        }
    }

    /// Whether the connection is open and permanent.
    pub(crate) fn is_permanent(&self) -> bool {
        !self.is_closing() && self.purpose == Purpose::Peer
    }

    /// Whether the connection is known to be permanent: until its Hello is read, an inbound one may
    /// turn out to be a query.
    pub(crate) fn is_known_permanent(&self) -> bool {
        self.is_permanent() && (self.direction == Direction::Outbound || self.is_ready())
    }

    pub(crate) fn takes_outbound_slot(&self) -> bool {
        self.direction == Direction::Outbound && self.is_permanent()
    }

    /// Adds the time during which this node itself did not run to all deadlines of the peer.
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

    /// Counts a part of a message.
    pub(crate) fn count_arriving(&mut self, bytes: usize) {
        self.traffic.bytes_in += bytes as u64;
        self.arriving += bytes;
    }

    /// Counts a whole message. Returns how many of its bytes weren't counted as parts.
    pub(super) fn count_received(&mut self, bytes: usize) -> usize {
        let counted = self.arriving.min(bytes);
        self.arriving -= counted;

        let rest = bytes - counted;
        self.traffic.bytes_in += rest as u64;
        self.traffic.messages_in += 1;
        rest
    }

    /// A message arrived. Returns how many of its bytes weren't counted as parts.
    pub(crate) fn note_message(&mut self, cx: &Context, kind: MessageKind, bytes: usize) -> usize {
        self.times.received = cx.now;
        let is_routine = matches!(kind, MessageKind::GetMempool | MessageKind::GetHeadersUntil);
        if kind.is_request() && !is_routine {
            self.note_use(cx.now);
        }
        if cx.config.reports_peer_messages {
            self.kinds.add_received(kind, bytes as u64);
        }
        self.count_received(bytes)
    }

    /// The peer is sending a long message.
    pub(crate) fn note_chunk(&mut self, now: Time) {
        (self.times.received, self.times.chunk) = (now, Some(now));
    }

    /// When a part of an answer last arrived from the peer, or `since` if none has since then. A
    /// peer is silent from this time on.
    pub(crate) fn last_answer(&self, since: Time) -> Time {
        let parts = [self.times.chunk, self.times.answered];
        parts.into_iter().flatten().fold(since, Time::max)
    }

    /// Whether a part of a long message arrived from the peer after this time.
    pub(crate) fn has_sent_long(&self, since: Time) -> bool {
        self.times.chunk.is_some_and(|at| at > since)
    }

    /// Whether a long message is arriving from the peer.
    pub(crate) fn is_sending(&self, now: Time) -> bool {
        self.times
            .chunk
            .is_some_and(|at| Some(at) > self.times.answered && now.since(at) < ANSWER_TIMEOUT)
    }

    /// The connection was useful to either side.
    pub(crate) fn note_use(&mut self, now: Time) {
        self.times.useful = now;
    }

    /// The peer answered a request in time.
    pub(crate) fn note_answer(&mut self, now: Time) {
        self.times.answered = Some(now);
        self.note_request(true);
    }

    /// Whether the connection was useful within `period`, and not only when it was made.
    pub(crate) fn is_in_use(&self, now: Time, period: Duration) -> bool {
        self.times.useful > self.times.connected && now.since(self.times.useful) < period
    }

    /// The peer has a block. If that is new, the connection was useful, even if others announced
    /// the block before.
    pub(crate) fn note_announced_block(&mut self, id: crate::chain::BlockId, now: Time) {
        if self.sync.note_block(id) {
            self.note_use(now);
        }
    }

    /// Adapts a limit to the reputation of the peer: a good one raises it up to four times.
    pub(crate) fn adapt(&self, rate: &Rate) -> Rate {
        let percent = 100 + self.budgets.bonus;
        Rate {
            burst: rate.burst.saturating_mul(percent.into()) / 100,
            count: rate.count,
            per: rate.per * 100 / percent,
        }
    }

    /// Sets the reputation that [`Self::adapt`] uses, in hundredths.
    pub(crate) fn set_reputation(&mut self, reputation: i32) {
        self.budgets.bonus = u32::try_from(reputation * 3 / 100).unwrap_or(0);
    }

    pub(super) fn has_raised_limits(&self) -> bool {
        self.budgets.bonus > 0
    }

    /// The counters of the connection.
    pub(crate) fn traffic(&self, cx: &Context, connection: ConnectionId) -> PeerTraffic {
        let quiet_ms = u64::try_from(cx.now.since(self.times.received).as_millis()).ok();
        PeerTraffic {
            connection: connection.0,
            rate_used: self.rate_used(cx),
            quiet_ms,
            ..self.traffic
        }
    }

    /// Emits [`Event::PeerMessages`] if it has anything new to say.
    pub(crate) fn report_messages(&mut self, cx: &mut Context, connection: ConnectionId) {
        if !cx.config.reports_peer_messages || !self.purpose.is_reported() {
            return;
        }
        if let Some(kinds) = self.kinds.take_news() {
            cx.event(Event::PeerMessages { connection, kinds, requests: self.health.requests });
        }
    }

    /// A request was answered in time, or not.
    pub(crate) fn note_request(&mut self, is_answered: bool) {
        self.health.note_request(is_answered);
        self.kinds.has_news = true;
    }

    /// Used percentage of the limit for unrequested messages.
    fn rate_used(&self, cx: &Context) -> u8 {
        let rate = self.adapt(&cx.config.limits.unrequested_messages());
        (self.budgets.unrequested.used(&rate, cx.now) * 100 / rate.burst) as u8
    }

    /// Counts a received message.
    pub(crate) fn check_rate(&mut self, cx: &Context, message: &Message) -> Allowance {
        let unrequested = match message.kind().unrequested() {
            Unrequested::Always if message.kind() == MessageKind::Ping => {
                !std::mem::take(&mut self.sync.may_send_marker)
            }
            Unrequested::Always => true,
            Unrequested::UnlessAnswer if message.kind() == MessageKind::Peers => {
                !(message.is_answer() && self.discovery.addresses_requested)
            }
            Unrequested::UnlessAnswer => match message {
                // The node takes up a compact block even if it wasn't requested, so the sender's
                // flag is not enough.
                Message::CompactBlock { answer: true, header, .. } => {
                    !self.sync.bodies.contains(&header.id())
                }
                _ => !message.is_answer(),
            },
            Unrequested::Never => false,
        };
        let rate = self.adapt(&cx.config.limits.unrequested_messages());
        if !unrequested || self.budgets.unrequested.take(1, &rate, cx.now) {
            return Allowance::Within;
        }
        self.budgets.ignored += 1;
        if self.budgets.ignored.is_multiple_of(rate.count) {
            Allowance::Spam
        } else {
            Allowance::Exceeded
        }
    }

    /// Counts bytes to be sent on request; true once for each burst beyond the limit.
    pub(crate) fn requests_too_much(&mut self, now: Time, bytes: u64) -> bool {
        let rate = self.adapt(&SERVED);
        let enough = self.budgets.served_bytes.take(bytes, &rate, now);
        if !enough {
            self.budgets.served_bytes = TokenBucket::default();
        }
        !enough
    }

    /// Counts a message of unknown type; true if there were too many.
    pub(crate) fn exceeds_unknown_messages(&mut self) -> bool {
        self.budgets.unknown_messages = self.budgets.unknown_messages.saturating_add(1);
        self.budgets.unknown_messages > UNKNOWN_MESSAGES
    }

    /// Counts a ping; whether it is answered.
    pub(crate) fn may_ping(&mut self, now: Time) -> bool {
        let rate = self.adapt(&PINGS);
        self.budgets.pings.take(1, &rate, now)
    }

    /// Counts a new published message with this many bytes of data; whether it is accepted.
    pub(crate) fn may_publish(&mut self, bytes: usize, now: Time) -> bool {
        let rate = self.adapt(&PUBLISHED);
        self.budgets.published.take(publish_cost(bytes), &rate, now)
    }

    /// What the peer's new published messages may [cost](publish_cost) at the moment.
    pub(crate) fn publish_allowance(&self, now: Time) -> u64 {
        let rate = self.adapt(&PUBLISHED);
        rate.burst - self.budgets.published.used(&rate, now)
    }

    /// Counts a `FindNode`; whether it is answered.
    pub(crate) fn may_find_node(&mut self, now: Time) -> bool {
        self.sent_find_node = true;
        let rate = self.adapt(&FIND_NODE);
        self.budgets.find_node.take(1, &rate, now)
    }
}
