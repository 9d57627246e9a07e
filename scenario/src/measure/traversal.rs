//! Which nodes can be dialed, and what hole punching achieves.

use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Direction, Event, Reachability};
use std::collections::{BTreeMap, BTreeSet};

/// Statistics on NAT traversal in a run with routers. Attempts and links are counted at their
/// initiators.
#[derive(Clone, Debug, Default)]
pub struct Traversal {
    /// The reachability that each started node has last reported for itself.
    reachability: BTreeMap<u32, Reachability>,
    pub attempts: u64,
    pub successes: u64,
    /// The open connections that hole punching made, each with the node that initiated it.
    links: BTreeSet<(u32, ConnectionId)>,
    pub(crate) first_punch: Option<Punch>,
}

/// The nodes that took part in a hole punch: the initiator, its target, and the node that
/// introduced them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Punch {
    pub initiator: u32,
    pub peer: NodeId,
    pub via: NodeId,
}

impl Traversal {
    pub(super) fn on_event(&mut self, node: u32, event: &Event) {
        match *event {
            Event::Started { .. } => {
                self.reachability.entry(node).or_default();
            }
            Event::Reachability { reachability } => {
                self.reachability.insert(node, reachability);
            }
            Event::PunchFailed { direction: Direction::Outbound, .. } => self.attempts += 1,
            Event::Punched { connection, peer, via, direction: Direction::Outbound } => {
                self.first_punch.get_or_insert(Punch { initiator: node, peer, via });
                self.attempts += 1;
                self.successes += 1;
                self.links.insert((node, connection));
            }
            Event::Disconnected { connection, .. } => {
                self.links.remove(&(node, connection));
            }
            _ => {}
        }
    }

    pub(super) fn on_node_down(&mut self, node: u32) {
        self.links.retain(|(of, _)| *of != node);
        self.reachability.entry(node).and_modify(|known| *known = Reachability::Unknown);
    }

    /// Ends the warm-up by resetting the counts of hole-punching attempts and successes.
    pub(super) fn end_warm_up(&mut self) {
        (self.attempts, self.successes) = (0, 0);
    }

    /// Returns the share of the started nodes that are running and that a peer has dialed
    /// successfully.
    pub(crate) fn reachable_share(&self) -> Option<f64> {
        let reachable = self
            .reachability
            .values()
            .filter(|known| matches!(known, Reachability::Reachable { .. }));
        (!self.reachability.is_empty())
            .then(|| reachable.count() as f64 / self.reachability.len() as f64)
    }

    /// Returns the share of the hole-punching attempts that succeeded.
    pub(crate) fn success_rate(&self) -> Option<f64> {
        (self.attempts > 0).then(|| self.successes as f64 / self.attempts as f64)
    }

    /// The number of open connections that hole punching made.
    pub(crate) fn links(&self) -> u64 {
        self.links.len() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_that_is_down_is_not_reachable() {
        let mut traversal = Traversal::default();
        let reachability = Reachability::Reachable { address: ([1, 2, 3, 4], 8080).into() };
        (0..2).for_each(|node| traversal.on_event(node, &Event::Reachability { reachability }));
        traversal.on_node_down(0);
        assert_eq!(traversal.reachable_share(), Some(0.5));
    }
}
