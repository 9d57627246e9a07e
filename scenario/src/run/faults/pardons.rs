//! Has a node's peers pardon it, by lifting their bans and penalties, once the misbehavior that the
//! user ordered is over. Bans can last ten minutes, and a poor reputation even longer.
//!
//! Each peer that has penalized the node gets a pardon to grant. When it has, the node dials it,
//! because it doesn't know that it is welcome again. A peer that is down grants its pardon when it
//! is back, since it has stored its ban.

use super::FaultScheduler;
use crate::limits::MISCONDUCT_AFTERMATH;
use crate::run::backend::{BackendAction, NodeAction};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BanReason, Command, Event, NodeEvent};
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Default)]
pub(super) struct Pardons {
    /// The nodes that have stopped misbehaving, each with the time until which new penalties
    /// against it are pardoned too.
    window_ends: BTreeMap<u32, Duration>,
    /// The pardons in progress, by the node that has misbehaved and the peer that has penalized it.
    pending: BTreeMap<(u32, u32), PardonState>,
}

/// The progress of one peer's pardon of a misbehaving node. Until the pardon is granted, it holds
/// that node's id.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PardonState {
    Open(NodeId),
    Ordered(NodeId),
    Granted,
}

impl Pardons {
    pub(super) fn on_misbehavior_ended(&mut self, node: u32, at: Duration) {
        self.window_ends.insert(node, at + MISCONDUCT_AFTERMATH);
    }

    /// Reopens the pardons that `node` was ordered to grant but hadn't granted when it went down,
    /// so that they are ordered again.
    pub(super) fn reopen(&mut self, node: u32) {
        for (&(_, penalizer), state) in self.pending.iter_mut() {
            if penalizer == node
                && let PardonState::Ordered(id) = *state
            {
                *state = PardonState::Open(id);
            }
        }
    }
}

impl FaultScheduler {
    /// Returns whether a node has an order to misbehave, which outlasts its restarts.
    pub(in crate::run) fn has_misconduct(&self, node: u32) -> bool {
        self.in_force.misconduct(node).is_some()
    }

    /// Starts tracking a pardon when a peer penalizes a node for misbehavior that the node was
    /// ordered to show, and records when a pardon is granted. `index` finds a node of the run by
    /// its id.
    pub(super) fn observe_penalties(
        &mut self,
        event: &NodeEvent,
        index: &dyn Fn(&NodeId) -> Option<u32>,
    ) {
        let penalizer = event.node;
        match &event.event {
            Event::Reputation { peer, delta: ..0, .. }
            | Event::Banned { peer, reason: BanReason::Misbehavior(_), .. } => {
                let Some(culprit) = index(peer) else { return };
                if self.has_misconduct(culprit) || self.pardons.window_ends.contains_key(&culprit) {
                    self.pardons.pending.insert((culprit, penalizer), PardonState::Open(*peer));
                }
            }
            Event::Pardoned { peer } => {
                if let Some(culprit) = index(peer)
                    && let Some(state @ PardonState::Ordered(_)) =
                        self.pardons.pending.get_mut(&(culprit, penalizer))
                {
                    *state = PardonState::Granted;
                }
            }
            _ => {}
        }
    }

    /// Advances each pending pardon of a misbehaving node: orders the peer that penalized the node
    /// to pardon it once the misbehavior has ended, and reconnects the two once the pardon is
    /// granted.
    pub(super) fn advance_pardons(&mut self, at: Duration) {
        self.pardons.window_ends.retain(|_, until| *until > at);
        self.pardons.pending.retain(|&(culprit, penalizer), state| {
            if self.in_force.misconduct(culprit).is_some() || !self.applied.is_responsive(penalizer)
            {
                return true;
            }

            match *state {
                PardonState::Open(id) => {
                    let pardon = NodeAction::Command(Command::Pardon(id));
                    self.actions.push(BackendAction::Control(penalizer, pardon));
                    *state = PardonState::Ordered(id);
                }
                PardonState::Ordered(_) => {}
                PardonState::Granted => {
                    self.actions.push(BackendAction::Connect(culprit, penalizer))
                }
            }
            *state != PardonState::Granted
        });
    }
}
