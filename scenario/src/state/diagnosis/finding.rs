//! What can be wrong in a snapshot, with the evidence for it. `sentences` puts it into words.

use super::is_settled;
use super::links::BadLink;
use super::readiness::{is_harmless, needs_peers};
use crate::state::model::{
    AbsentPeer, Ban, ExpectationLine, FaultKind, NodeSnapshot, ObservedPayment, Obstacle, Peer,
    ProblemKind, ProblemSubject, Reason, ReasonKind, Severity, Snapshot, Viewpoint,
};
use rumormill_node::proto::Failure;
use std::time::Duration;

/// A symptom that the diagnosis has detected in a snapshot, with its evidence. Where a variant has
/// a node and a peer, the node has observed the symptom in that peer.
#[derive(Clone)]
pub(super) enum Finding<'a> {
    Down(&'a NodeSnapshot),
    /// The watcher can't reach a node, but the node's peers still can.
    Unreachable(&'a NodeSnapshot),
    /// The listed nodes don't answer the watcher.
    Silent(Vec<&'a NodeSnapshot>),
    Paused(&'a NodeSnapshot),
    SameKey(&'a NodeSnapshot, &'a NodeSnapshot),
    Failing(&'a NodeSnapshot, FailingComponent<'a>),
    /// A node has blocks that it couldn't store. Older releases report this instead of a failing
    /// component.
    Unstored(&'a NodeSnapshot),
    /// The clock of the listed nodes is behind the chain's timestamps. The nodes of a cluster share
    /// one clock, so they report the same error.
    ClockBehindChain(Vec<&'a NodeSnapshot>, &'a str),
    /// A node's clock differs from the clocks of the listed peers, which are most of its peers.
    OddClock(&'a NodeSnapshot, Vec<&'a Peer>),

    /// The network is split: the listed nodes can't reach its largest part.
    Split(Vec<&'a NodeSnapshot>, Option<Barrier<'a>>),
    NoPeers(&'a NodeSnapshot, Isolation<'a>),
    BadLink(&'a BadLink<'a>),
    /// Several links are bad: the node that they belong to, or `None` if they are all over the
    /// network, and their number.
    BadLinks(Option<&'a NodeSnapshot>, usize),
    /// The network's links are slow, with the given median round-trip time.
    SlowLinks(Duration),
    Overload,

    Fork(MinorityFork<'a>),
    Syncing(&'a NodeSnapshot),
    SyncPaused(&'a NodeSnapshot),
    /// A node's sync has made no progress since the given time.
    SyncStalled(&'a NodeSnapshot, Duration),
    Stuck(&'a NodeSnapshot, Obstacle),
    Lagging(&'a NodeSnapshot),
    /// The chain hasn't grown since the given time, for the given cause.
    NoBlocks(Duration, StallCause),

    Banned(Vec<(&'a NodeSnapshot, &'a Ban)>),
    Penalized(&'a NodeSnapshot, &'a Peer, Loss<'a>),
    FullOutbox(&'a NodeSnapshot, &'a Peer),
    /// A node's peer hasn't answered since the given time.
    PeerSilent(&'a NodeSnapshot, &'a Peer, Duration),
    Flooding(&'a NodeSnapshot, &'a Peer),
    RefusedChain(&'a NodeSnapshot, &'a Peer, Obstacle),
    ClockDiffers(&'a NodeSnapshot, &'a Peer),
    UnprovenHeight(&'a NodeSnapshot, &'a Peer),

    /// An expectation of the preset was missed. The number is its position among the expectations.
    Missed(usize, &'a ExpectationLine),
    /// A reorg has reversed a payment. The number counts further reversals that aren't listed.
    Reversed(&'a ObservedPayment, u64),
    /// A logged warning: the nodes that logged it, each with the time, and its text.
    Warned(Vec<(&'a NodeSnapshot, Duration)>, &'a str),
}

#[derive(Clone, Copy)]
pub(super) struct FailingComponent<'a> {
    pub name: &'a str,
    pub error: &'a str,
}

impl FailingComponent<'_> {
    pub(super) fn saves_data(self) -> bool {
        matches!(self.name, Failure::STORE | Failure::ADDRESS_BOOK)
    }
}

/// The known reason why nodes can't connect to each other: a fault or a ban.
#[derive(Clone, Copy)]
pub(super) enum Barrier<'a> {
    Fault,
    /// A ban keeps the nodes apart. The fields are the node that imposed the ban, and the ban
    /// itself. Of several bans, it is the one that ends first.
    Ban(&'a NodeSnapshot, &'a Ban),
}

/// Why a node has no peers.
#[derive(Clone, Copy)]
pub(super) enum Isolation<'a> {
    Barrier(Barrier<'a>),
    SameKey,
    NoAddress,
    /// The node's last dial or connection to a peer ended for the given reason.
    Absent(&'a AbsentPeer, &'a Reason),
    Unknown,
}

/// A fork: the nodes whose block at a height differs from the majority's.
#[derive(Clone)]
pub(super) struct MinorityFork<'a> {
    pub nodes: Vec<&'a NodeSnapshot>,
    pub height: u64,
    /// Whether the previous block differs too, so that the fork is more than a race between two
    /// miners.
    pub is_deep: bool,
}

/// Why the chain doesn't grow.
#[derive(Clone, Copy)]
pub(super) enum StallCause {
    /// No node mines, and all peers are observed.
    NoMiner,
    /// The timestamps of the latest blocks are ahead of the clock by the given time.
    Clock(Duration),
    /// The difficulty is so high that the miners need the given time for a block on average.
    Difficulty(Duration),
    Unknown,
}

/// The reputation that a peer has lost lately, with the reason and the time of its latest penalty.
#[derive(Clone, Copy)]
pub(super) struct Loss<'a> {
    pub points: f64,
    pub reason: &'a Reason,
    pub at: Duration,
}

impl<'a> Finding<'a> {
    /// Returns the node that the finding is about or that observed it, and the peer concerned, if
    /// any.
    pub(super) fn parties(&self) -> (Option<&'a NodeSnapshot>, Option<&'a Peer>) {
        use Finding::*;
        match *self {
            Down(node) | Unreachable(node) | Paused(node) | SameKey(_, node) | Failing(node, _) => {
                (Some(node), None)
            }
            Unstored(node) | OddClock(node, _) | NoPeers(node, _) | Lagging(node) => {
                (Some(node), None)
            }
            Syncing(node) | SyncPaused(node) | SyncStalled(node, _) | Stuck(node, _) => {
                (Some(node), None)
            }
            Silent(ref nodes) | ClockBehindChain(ref nodes, _) => (Some(nodes[0]), None),
            Banned(ref bans) => (Some(bans[0].0), None),
            Warned(ref nodes, _) => (Some(nodes[0].0), None),
            BadLinks(node, _) => (node, None),
            BadLink(link) => (Some(link.node), link.silent_peer),
            Penalized(node, peer, _) | FullOutbox(node, peer) | PeerSilent(node, peer, _) => {
                (Some(node), Some(peer))
            }
            Flooding(node, peer) | RefusedChain(node, peer, _) => (Some(node), Some(peer)),
            ClockDiffers(node, peer) | UnprovenHeight(node, peer) => (Some(node), Some(peer)),
            Split(..) | SlowLinks(_) | Overload | Fork(_) | NoBlocks(..) | Missed(..)
            | Reversed(..) => (None, None),
        }
    }

    pub(super) fn subject(&self) -> ProblemSubject {
        match (self, self.parties()) {
            (Self::Reversed(payment, _), _) => ProblemSubject::Node(payment.node),
            (_, (Some(node), Some(peer))) => {
                ProblemSubject::Peer { node: node.index, connection: peer.connection }
            }
            (_, (Some(node), None)) => ProblemSubject::Node(node.index),
            _ => ProblemSubject::Cluster,
        }
    }

    /// Returns the observed node at the other end, if the finding is about a link, a peer or a ban.
    pub(super) fn other_node(&self, snapshot: &'a Snapshot) -> Option<&'a NodeSnapshot> {
        match self {
            Self::BadLink(link) => snapshot.node(link.other?),
            Self::Banned(bans) => snapshot.nodes.iter().find(|node| node.id == bans[0].1.id),
            _ => snapshot.node(self.parties().1?.node?),
        }
    }

    pub(super) fn severity(&self, snapshot: &Snapshot) -> Severity {
        use Finding::*;
        match self {
            Down(_) | Fork(MinorityFork { is_deep: true, .. }) => Severity::Critical,
            Syncing(_) | Warned(..) | OddClock(..) => Severity::Notice,
            // These are faults of a peer. The node itself is healthy.
            PeerSilent(..) | Flooding(..) | RefusedChain(..) | ClockDiffers(..)
            | UnprovenHeight(..) => Severity::Notice,
            NoPeers(node, _) if !needs_peers(snapshot, node) => Severity::Notice,
            Failing(_, part) if is_harmless(part.name) => Severity::Notice,
            Banned(bans) if are_users(bans) => Severity::Notice,
            Reversed(payment, _) if !payment.is_received && !payment.is_kept => Severity::Notice,
            _ => Severity::Warning,
        }
    }

    /// Returns the public [`ProblemKind`] that is closest to the finding.
    pub(super) fn kind(&self) -> ProblemKind {
        match self {
            Self::Down(_) | Self::Unreachable(_) | Self::Silent(_) => ProblemKind::NodeDown,
            Self::Paused(_) => ProblemKind::NodePaused,
            Self::Failing(_, part) => ProblemKind::Failure(part.name.to_owned()),
            Self::Unstored(_) => ProblemKind::Unstored,
            Self::ClockBehindChain(..) => ProblemKind::Failure(Failure::CLOCK.to_owned()),
            Self::Split(..) => ProblemKind::Partition,
            Self::NoPeers(..) | Self::SameKey(..) => ProblemKind::NoPeers,
            Self::BadLink(link) if link.silent_peer.is_none() => {
                ProblemKind::LinkDropping(link.peer)
            }
            Self::BadLink(_) | Self::PeerSilent(..) => ProblemKind::PeerSilent,
            Self::BadLinks(..) | Self::SlowLinks(_) => ProblemKind::SlowLinks,
            Self::Overload => ProblemKind::Overload,
            Self::Fork(_) => ProblemKind::TipsDisagree,
            Self::Syncing(_) => ProblemKind::Syncing,
            Self::SyncPaused(_) => ProblemKind::SyncPaused,
            Self::SyncStalled(..) => ProblemKind::SyncStalled,
            Self::Stuck(..) => ProblemKind::CannotFollow,
            Self::Lagging(_) => ProblemKind::Lagging,
            Self::NoBlocks(_, StallCause::NoMiner) => ProblemKind::NoMiner,
            Self::NoBlocks(..) => ProblemKind::ChainStalled,
            Self::Banned(bans) => ProblemKind::Banned(bans[0].1.id.clone()),
            Self::Penalized(..) => ProblemKind::LowReputation,
            Self::FullOutbox(..) => ProblemKind::FullOutbox,
            Self::Flooding(..) => ProblemKind::PeerFlooding,
            Self::RefusedChain(..) => ProblemKind::PeerNotFollowed,
            Self::ClockDiffers(..) | Self::OddClock(..) => ProblemKind::ClockDiffers,
            Self::UnprovenHeight(..) => ProblemKind::UnprovenHeight,
            Self::Missed(position, _) => ProblemKind::ExpectationMissed(*position),
            Self::Reversed(payment, _) => ProblemKind::PaymentReversed(payment.id),
            Self::Warned(_, text) => ProblemKind::Warned((*text).to_owned()),
        }
    }

    /// Returns whether the finding is a problem at this moment. Not all are, because findings also
    /// cover downloads and the recent past, for scripts that poll only now and then.
    pub(super) fn is_wrong_now(&self, snapshot: &Snapshot) -> bool {
        match self {
            Self::Syncing(_) | Self::Reversed(..) | Self::Warned(..) => false,
            Self::Penalized(_, peer, loss) => {
                peer.reputation < 0.0 && !is_settled(snapshot, loss.at)
            }
            _ => true,
        }
    }

    /// Returns whether the finding is normal while nodes reconnect after a fault.
    pub(super) const fn is_aftermath(&self) -> bool {
        use Finding::{BadLink, BadLinks, Fork, Lagging, NoPeers, Split};
        matches!(self, NoPeers(..) | Split(..) | Fork(_) | Lagging(_) | BadLink(_) | BadLinks(..))
    }

    /// Returns whether the user caused the finding on purpose, with a command or a preset.
    pub(super) fn is_intended(&self, snapshot: &'a Snapshot) -> bool {
        // Only a cluster is under the user's control. The members of a class act on their own.
        let is_cluster = snapshot.viewpoint() == Viewpoint::Cluster;
        match self {
            Self::Down(node)
                if is_cluster
                    && node.reason.as_ref().map(Reason::kind) == Some(ReasonKind::Stopped) =>
            {
                true
            }
            Self::Down(node) => snapshot.active_fault(FaultKind::Kill, node.index).is_some(),
            Self::Paused(_) | Self::SyncPaused(_) => true,
            Self::Split(_, Some(Barrier::Fault))
            | Self::NoPeers(_, Isolation::Barrier(Barrier::Fault)) => true,
            Self::NoBlocks(_, StallCause::NoMiner) => {
                is_cluster && !snapshot.is_driven_by_protocol()
            }
            Self::Banned(bans) if are_users(bans) => true,
            _ => self.other_node(snapshot).is_some_and(|other| other.adversary.is_some()),
        }
    }
}

fn are_users(bans: &[(&NodeSnapshot, &Ban)]) -> bool {
    bans.iter().all(|(_, ban)| ban.is_by_user)
}
