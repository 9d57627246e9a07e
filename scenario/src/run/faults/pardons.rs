//! Has its peers pardon a node once the user's game with it is over. Bans can last ten minutes, and
//! a poor reputation even longer.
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

/// For this long after a node's misconduct, new penalties are pardoned too. What it has sent may
/// still be on a slow link.
const AFTERMATH: Duration = Duration::from_secs(90);

#[derive(Default)]
pub(super) struct Pardons {
    /// The nodes that behave again, each with the end of its aftermath.
    reformed: SmallMap<u32, Duration>,
    /// By the node that has misbehaved and the peer that judges it.
    cases: SmallMap<(u32, u32), Case>,
}

/// How far a pardon has got. The id is that of the node that has misbehaved.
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

    /// The pardons that a node has yet to grant have to be ordered again.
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
    /// `index` finds a node of the run by its id.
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

    /// Takes each case one step further.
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
