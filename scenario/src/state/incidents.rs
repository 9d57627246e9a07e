//! Picks out the events that an operator wants to know of later.

use super::absent_peers::why_left;
use super::labels::describe;
use super::limits::{HISTORY_BLOCKS, SAME_MOMENT};
use super::model::{Direction, NodeState, PaymentStatus, RunKind, SyncPhase, TxId};
use super::node_view::NodeView;
use super::run_state::RunState;
use crate::values::format::coins;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BanReason, ConnectionId, DisconnectReason, Event, Time, host_name};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// An entry of a node's journal. Data directories and recordings contain it as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    pub at: Time,
    #[serde(flatten)]
    pub what: Happening,
}

impl Incident {
    /// Changes its time from a clock that shows `theirs` to one that shows `ours`.
    pub(crate) fn move_clock(&mut self, theirs: Time, ours: Time) {
        self.at = Time(ours.0.saturating_sub(theirs.0.saturating_sub(self.at.0)));
    }
}

/// A peer, and what it was called at the time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedPeer {
    pub id: NodeId,
    pub name: String,
}

/// What has happened to a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "what", rename_all = "kebab-case")]
pub enum Happening {
    Started,
    Stopped,
    /// Its run did not end cleanly. This is the last moment at which it was alive.
    Crashed,
    /// Its process got no time to run.
    Frozen {
        time: Duration,
    },
    /// The clock went on without it, as in a computer that sleeps.
    Slept {
        time: Duration,
    },
    /// Somebody else has found that it does not run.
    Down {
        reason: String,
    },
    /// It did not answer a watcher; `None` unless it has answered again.
    Silent {
        time: Option<Duration>,
    },
    Joined {
        peer: NamedPeer,
    },
    Left {
        peer: NamedPeer,
        reason: String,
    },
    Penalized {
        peer: NamedPeer,
        reason: String,
    },
    Banned {
        peer: NamedPeer,
        reason: String,
        is_by_user: bool,
    },
    AddressBanned {
        address: String,
        reason: String,
        is_by_user: bool,
    },
    Unbanned {
        peer: NamedPeer,
    },
    /// A download has ended.
    Downloaded {
        blocks: u64,
        time: Duration,
    },
    Reorg {
        depth: u64,
    },
    /// A payment from or to it has lost its block for good.
    Reversed {
        payment: TxId,
        text: String,
    },
    /// It has reached a stage of a double spend.
    Attacked {
        text: String,
    },
    /// Its run ended with an error.
    Failed {
        reason: String,
    },
    /// Of a later version.
    #[serde(other)]
    Unknown,
}

impl RunState {
    /// What an event of a node means, before it changes the state.
    pub(super) fn happening(&self, at: Duration, view: &NodeView, event: &Event) -> Option<Happening> {
        let named = |id: &NodeId| NamedPeer { id: *id, name: self.names.peer(id) };
        // Each node has its journal, but a cluster lists a link once, and its reorgs with all nodes that take part.
        let has_journal = self.base.kind != RunKind::Experiment;
        // Of two connections with the same peer, one is closed.
        let only_connection = |id: &ConnectionId| {
            let this = view.connections.get(*id)?;
            let mut others = view.connections.list.iter().filter(|other| other.peer.connection != id.0);
            (!others.any(|other| other.id == this.id && other.peer.is_ready)).then_some(&this.peer)
        };
        Some(match event {
            Event::Started { .. } => {
                // The nodes of a preset start at once, and the members of a class may have run for long.
                let is_late = self.base.seed.is_some() && at >= SAME_MOMENT;
                (has_journal || is_late || view.node.state == NodeState::Down).then_some(Happening::Started)?
            }
            Event::Stopped => Happening::Stopped,
            Event::NewPeer { connection, peer: id, .. } => {
                only_connection(connection)
                    .filter(|peer| has_journal || peer.direction == Direction::Outbound || peer.node.is_none())?;
                Happening::Joined { peer: named(id) }
            }
            Event::Disconnected { reason: DisconnectReason::ShuttingDown, .. } if has_journal => return None,
            Event::Disconnected { connection, peer: id, reason, .. } => {
                let peer = only_connection(connection).filter(|peer| peer.is_ready)?;
                let is_banned = view.node.bans.iter().any(|ban| ban.id == peer.id);
                let is_news =
                    if has_journal || self.is_single() { !is_banned } else { self.is_first_to_disconnect(view.node.index, peer) };
                is_news.then(|| Happening::Left { peer: named(id), reason: why_left(reason) })?
            }
            // A good peer can afford a mistake.
            Event::Reputation { connection, delta: ..0, value: ..0, reason, .. } => {
                Happening::Penalized { peer: named(&view.connections.get(*connection)?.id), reason: reason.to_string() }
            }
            Event::Banned { peer, reason, .. } => {
                Happening::Banned { peer: named(peer), reason: reason.to_string(), is_by_user: *reason == BanReason::UserRequest }
            }
            Event::AddressBanned { address, reason, .. } => {
                let is_by_user = *reason == BanReason::UserRequest;
                Happening::AddressBanned { address: host_name(*address), reason: reason.to_string(), is_by_user }
            }
            Event::Unbanned { peer } => Happening::Unbanned { peer: named(peer) },
            Event::Sync { phase: SyncPhase::Synced, height, .. } => {
                let blocks = view.synchronized_blocks(*height).filter(|blocks| *blocks > HISTORY_BLOCKS)?;
                Happening::Downloaded { blocks, time: at.saturating_sub(view.node.sync.since) }
            }
            // Two miners often find a block at the same time.
            Event::Reorg { depth: depth @ 2.., .. } if has_journal => Happening::Reorg { depth: *depth },
            // After a start, a node repeats earlier reversals with their age.
            Event::Payment { id, transfer, status: PaymentStatus::Reversed { .. }, is_kept, is_received, age }
                if (*is_kept || *is_received) && age.is_zero() =>
            {
                let [from, to] = [&transfer.from, &transfer.to].map(|account| self.names.account(account));
                Happening::Reversed { payment: *id, text: format!("a payment of {} from {from} to {to}", coins(transfer.amount)) }
            }
            Event::DoubleSpend { .. } => Happening::Attacked { text: describe(event, &self.names, &|_| String::new()) },
            _ => return None,
        })
    }
}
