//! Which nodes can be dialed, and what hole punching achieves.

use super::cases::{Cases, Rate};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Direction, Event, Reachability, Time, Timing};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// The time after which a hole punch fails, if its dial gets no answer.
const PUNCH_TIMEOUT: Duration = Timing::PUBLIC.connect;

/// Statistics on NAT traversal in a run with routers. Attempts and links are counted at their
/// initiators.
#[derive(Clone, Debug, Default)]
pub struct Traversal {
    /// The reachability that each started node has last reported for itself.
    reachability: BTreeMap<u32, Reachability>,
    pub attempts: u64,
    pub successes: u64,
    /// When the latest hole punches succeeded, as far as that's within [`PUNCH_TIMEOUT`].
    recent_successes: VecDeque<Time>,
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
    pub(super) fn on_event(&mut self, at: Time, node: u32, event: &Event) {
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
                self.recent_successes.retain(|then| at.since(*then) < PUNCH_TIMEOUT);
                self.recent_successes.push_back(at);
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
        self.recent_successes.clear();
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

    /// Returns the finished attempts at hole punching, and an estimate of the open ones.
    ///
    /// Nodes report only how an attempt ends. A success takes a round trip and a failure a timeout,
    /// so each recent success stands for an attempt from the same time that may yet fail.
    pub(crate) fn punches(&self, now: Time) -> Cases {
        let recent = self.recent_successes.iter().filter(|at| now.since(**at) < PUNCH_TIMEOUT);
        Cases::new(self.attempts, recent.count() as u64)
    }

    pub(super) fn success_rate(&self, now: Time) -> Rate {
        Rate { successes: self.successes, cases: self.punches(now) }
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
    fn punch_rate_waits_until_failures_had_time_to_show() {
        let mut traversal = Traversal::default();
        let punched = Event::Punched {
            connection: ConnectionId(1),
            peer: NodeId([1; 32]),
            via: NodeId([2; 32]),
            direction: Direction::Outbound,
        };
        traversal.on_event(Time(0), 0, &punched);
        assert_eq!(traversal.success_rate(Time(1)).share(), None);
        assert_eq!(traversal.success_rate(Time(0) + PUNCH_TIMEOUT).share(), Some(1.0));
    }

    #[test]
    fn node_that_is_down_is_not_reachable() {
        let mut traversal = Traversal::default();
        let reachability = Reachability::Reachable { address: ([1, 2, 3, 4], 8080).into() };
        (0..2).for_each(|node| {
            traversal.on_event(Time(0), node, &Event::Reachability { reachability })
        });
        traversal.on_node_down(0);
        assert_eq!(traversal.reachable_share(), Some(0.5));
    }
}
