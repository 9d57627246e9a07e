//! Has a node's peers pardon it, by lifting their bans and penalties, once the misbehavior that the
//! user ordered is over. Bans can last ten minutes, and a poor reputation even longer.
//!
//! Each peer that has penalized the node gets a pardon to grant. When it has, the node dials it,
//! because it doesn't know that it is welcome again. A peer that is down grants its pardon when it
//! is back, since it has stored its ban.

use super::FaultScheduler;
use crate::run::backend::{Action, NodeOrder};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BanReason, Event, NodeEvent};
use rumormill_node::small_map::SmallMap;
use std::time::Duration;

/// How long after the end of a node's misbehavior new penalties are pardoned too. What it has sent
/// may still be on a slow link.
const AFTERMATH: Duration = Duration::from_secs(90);

#[derive(Default)]
pub(super) struct Pardons {
    /// The nodes that have stopped misbehaving, each with the time until which new penalties
    /// against it are pardoned too.
    reformed: SmallMap<u32, Duration>,
    /// The pardons in progress, by the node that has misbehaved and the peer that has penalized it.
    cases: SmallMap<(u32, u32), Case>,
}

/// The progress of one peer's pardon of a node that has misbehaved, whose id it holds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Case {
    Open(NodeId),
    Ordered(NodeId),
    Granted,
}

impl Pardons {
    pub(super) fn note_reformed(&mut self, node: u32, at: Duration) {
        self.reformed.insert(node, at + AFTERMATH);
    }

    /// Marks the pardons that `node` was ordered to grant, but hasn't, to be ordered again, because
    /// it has gone down.
    pub(super) fn reopen(&mut self, node: u32) {
        for (&(_, judge), case) in self.cases.iter_mut() {
            if judge == node
                && let Case::Ordered(id) = *case
            {
                *case = Case::Open(id);
            }
        }
    }
}

impl FaultScheduler {
    /// Opens a pardon when a peer penalizes a node for ordered misbehavior, and notes when one is
    /// granted. `index` finds a node of the run by its id.
    pub(super) fn observe_verdict(
        &mut self,
        event: &NodeEvent,
        index: &dyn Fn(&NodeId) -> Option<u32>,
    ) {
        let judge = event.node;
        match &event.event {
            Event::Reputation { peer, delta: ..0, .. }
            | Event::Banned { peer, reason: BanReason::Misbehavior(_), .. } => {
                let Some(culprit) = index(peer) else { return };
                if self.in_force.misconduct(culprit).is_some()
                    || self.pardons.reformed.contains_key(&culprit)
                {
                    self.pardons.cases.insert((culprit, judge), Case::Open(*peer));
                }
            }
            // A backend that knows no pardons only lifts the ban.
            Event::Pardoned { peer } | Event::Unbanned { peer } => {
                if let Some(culprit) = index(peer)
                    && let Some(case @ Case::Ordered(_)) =
                        self.pardons.cases.get_mut(&(culprit, judge))
                {
                    *case = Case::Granted;
                }
            }
            _ => {}
        }
    }

    /// Advances each pending pardon: orders it once the misbehavior has ended, and reconnects the
    /// nodes once it is granted.
    pub(super) fn advance_pardons(&mut self, at: Duration) {
        self.pardons.reformed.retain(|_, until| *until > at);
        self.pardons.cases.retain(|&(culprit, judge), case| {
            if self.in_force.misconduct(culprit).is_some() || !self.applied.is_responsive(judge) {
                return true;
            }

            match *case {
                Case::Open(id) => {
                    self.orders.push((judge, NodeOrder::Pardon(id)));
                    *case = Case::Ordered(id);
                }
                Case::Ordered(_) => {}
                Case::Granted => self.actions.push(Action::Connect(culprit, judge)),
            }
            *case != Case::Granted
        });
    }
}
