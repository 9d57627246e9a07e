//! What has happened in a run, apart from its traffic.

use super::{ObservedReorg, Severity};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// A peer that joined or left, a ban, a reorg, a fault, or the like. Repeats are one event, and so
/// is what several nodes do at the same moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecentEvent {
    pub kind: EventKind,
    /// When the event last happened. If it happened on several nodes, this is the time on the last
    /// of them, except for a cluster's reorg and for a sanction, which have that of the first.
    pub at: Duration,
    /// How serious the event is, or `None` if it is part of a network's normal life.
    pub severity: Option<Severity>,
    /// The observed nodes that the event is about. Empty if it is about the whole run.
    pub nodes: BTreeSet<u32>,
    /// A description of the event, such as `carol joined`.
    pub text: String,
    /// The details of the reorg, if the event is one.
    pub reorg: Option<Arc<ObservedReorg>>,
    /// The time of day at which the event happened. It is known even where [`at`](Self::at) is
    /// zero, as for events in earlier runs of a node.
    pub time: Time,
    /// The time of day of the event's first occurrence. It equals [`time`](Self::time) if the event
    /// has happened once, on one node.
    pub since: Time,
    /// The node that reported the event, and whose log has the details. If there are several, the
    /// one whose time the event has.
    pub reporter: Option<u32>,
}

/// What has happened in a [`RecentEvent`], without its nodes, its figures and its count of repeats.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    /// The start or end of a fault or a change, with its sentence. A recording has nothing else
    /// about it.
    Action(String),
    /// An incident that a node has reported.
    Incident {
        /// The name of the incident's variant of [`Happening`](crate::state::Happening).
        name: &'static str,
        /// The peer that the node has penalized, banned or unbanned.
        offender: Option<NodeId>,
    },
    /// Nodes have dropped an offender, which is `None` if it is the only observed node.
    Drop(Option<NodeId>),
    /// Nodes have banned an offender, which is `None` if it is the only observed node.
    Ban(Option<NodeId>),
    Readmission,
    Split {
        is_over: bool,
    },
    BadLinks {
        is_over: bool,
    },
    FailingDisk {
        is_over: bool,
    },
    WrongClock {
        is_over: bool,
    },
    Reorg,
    LostRewards,
    Income,
}

/// The recent uptime history of a watched node: its restarts and periods of trouble. For any other
/// node, it has only the latest sleep or freeze.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TrackRecord {
    /// The start of the record. Nothing is known about the node before this time.
    pub since: Duration,
    /// The number of times that the node has restarted, counted from [`TrackRecord::LENGTH`] before
    /// the dashboard began.
    pub restarts: u64,
    /// The node's periods of trouble within the last [`TrackRecord::LENGTH`]. They can overlap.
    pub troubles: Vec<Trouble>,
    /// Whether the node has restarted more often than its journal holds, so that
    /// [`restarts`](Self::restarts) is a lower bound.
    pub has_more_restarts: bool,
}

impl TrackRecord {
    /// The length of the period that a node's record of restarts and troubles covers.
    pub const LENGTH: Duration = Duration::from_secs(30 * 60);
}

/// A period in which a node did not work as usual.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trouble {
    pub from: Duration,
    /// The end of the period of trouble. It equals `from` for a single moment, such as a ban.
    pub until: Duration,
    /// How serious the trouble was: critical if the node was down, a notice if it was downloading
    /// blocks, and otherwise a warning.
    pub severity: Severity,
    /// Whether the node was down because it had been asked to stop.
    pub is_planned: bool,
}
