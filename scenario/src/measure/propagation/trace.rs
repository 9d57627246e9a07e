//! The way of one item from node to node.

use rumormill_node::proto::Time;
use std::collections::BTreeMap;
use std::time::Duration;

/// The hop count that marks a node which hasn't received the item yet.
const NOT_REACHED: u8 = u8::MAX;

#[derive(Clone, Copy)]
struct NodeState {
    hops: u8,
    is_audience: bool,
}

impl NodeState {
    const fn is_waiting(self) -> bool {
        self.is_audience && self.hops == NOT_REACHED
    }
}

pub(super) struct Trace {
    pub created: Time,
    pub origin: u32,
    /// Whether the item's propagation times count toward the statistics.
    pub is_timed: bool,
    /// Whether the item is a block that the main chain has passed by. Nodes don't wait for it,
    /// unless its branch wins after all.
    pub is_stale: bool,
    nodes: Vec<NodeState>,
    /// The number of nodes in the item's audience.
    pub audience: u64,
    /// The number of nodes in the audience that have the item.
    pub reached: u64,
    /// How long the item took to its latest arrival, or `None` while only its origin has it.
    pub last_arrival: Option<Duration>,
    pub max_hops: u8,
    /// The receivers of each node whose hop count isn't final. A node passes the pieces of a
    /// message on before it has them all, so its receivers can have the message first.
    unsettled: BTreeMap<u32, Vec<u32>>,
    /// The number of milestones that the item has passed.
    pub milestones: usize,
    /// The arrivals of a block, as node and delay, that don't count yet because it may get a rival.
    pub held_back: Vec<(u32, Duration)>,
}

impl Trace {
    /// Starts the trace of an item. `audience` says of each node whether it is honest and running.
    pub(super) fn new(created: Time, origin: u32, audience: &[bool]) -> Self {
        let state = |(node, &is_audience): (u32, &bool)| NodeState {
            hops: if node == origin { 0 } else { NOT_REACHED },
            is_audience,
        };
        Self {
            created,
            origin,
            is_timed: true,
            is_stale: false,
            nodes: (0..).zip(audience).map(state).collect(),
            audience: audience.iter().filter(|is_audience| **is_audience).count() as u64,
            reached: u64::from(audience.get(origin as usize) == Some(&true)),
            last_arrival: None,
            max_hops: 0,
            unsettled: BTreeMap::new(),
            milestones: 0,
            held_back: Vec::new(),
        }
    }

    /// Returns whether it counts against the item that nodes still lack it.
    pub(super) const fn is_awaited(&self) -> bool {
        self.is_timed && !self.is_stale
    }

    pub(super) fn is_waiting_at(&self, node: u32) -> bool {
        self.nodes.get(node as usize).is_some_and(|state| state.is_waiting())
    }

    /// Iterates over the nodes in the audience that lack the item.
    pub(super) fn waiting_nodes(&self) -> impl Iterator<Item = u32> {
        (0..).zip(&self.nodes).filter(|(_, state)| state.is_waiting()).map(|(node, _)| node)
    }

    /// Returns whether the item has reached this percentage of its audience. In a small network,
    /// the origin alone isn't enough, or every item would take no time at all.
    pub(super) const fn has_reached(&self, percent: u64) -> bool {
        let has_spread = self.last_arrival.is_some() || self.reached == self.audience;
        has_spread && self.reached * 100 >= self.audience * percent
    }

    /// Records that `node` got the item, one hop after `from`. Returns how long that took, if the
    /// node was waiting for it.
    pub(super) fn reach(&mut self, at: Time, node: u32, from: Option<u32>) -> Option<Duration> {
        let state = *self.nodes.get(node as usize).filter(|state| state.hops == NOT_REACHED)?;
        let sender = from.and_then(|from| self.nodes.get(from as usize));
        let sender_hops = sender.map_or(0, |sender| sender.hops);
        self.set_hops(node, if sender_hops == NOT_REACHED { 0 } else { sender_hops });
        if let Some(from) = from
            && (sender_hops == NOT_REACHED || self.unsettled.contains_key(&from))
        {
            self.unsettled.entry(from).or_default().push(node);
            self.unsettled.entry(node).or_default();
        }
        if !state.is_audience {
            return None;
        }

        self.reached += 1;
        self.last_arrival = Some(at.since(self.created));
        self.last_arrival
    }

    /// Puts a new node one hop after its sender, and corrects the counts of the nodes that have
    /// already got the item through it.
    fn set_hops(&mut self, first: u32, sender_hops: u8) {
        let mut changed = vec![(first, sender_hops)];
        while let Some((node, sender_hops)) = changed.pop() {
            let state = &mut self.nodes[node as usize];
            state.hops = sender_hops.saturating_add(1).min(NOT_REACHED - 1);
            if state.is_audience {
                self.max_hops = self.max_hops.max(state.hops);
            }
            for receiver in self.unsettled.get(&node).into_iter().flatten() {
                // Lost events can make the senders form a cycle.
                if *receiver != first {
                    changed.push((*receiver, state.hops));
                }
            }
        }
    }

    /// Removes a node from the audience. Returns whether it had the item, or `None` if it wasn't
    /// in the audience.
    pub(super) fn remove(&mut self, node: u32) -> Option<bool> {
        let state = self.nodes.get_mut(node as usize).filter(|state| state.is_audience)?;
        let had_item = !state.is_waiting();
        state.is_audience = false;
        self.audience -= 1;
        self.reached -= u64::from(had_item);
        Some(had_item)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hops(arrivals: &[(u32, u32)]) -> u8 {
        let mut trace = Trace::new(Time(0), 0, &[true; 4]);
        for (node, from) in arrivals {
            trace.reach(Time(0), *node, Some(*from));
        }
        trace.max_hops
    }

    #[test]
    fn hops_do_not_depend_on_the_order_in_which_nodes_finish() {
        assert_eq!(hops(&[(1, 0), (2, 1), (3, 2)]), 3);
        assert_eq!(hops(&[(3, 2), (2, 1), (1, 0)]), 3);
        assert_eq!(hops(&[(2, 1), (3, 2), (1, 0)]), 3);
    }

    #[test]
    fn cycle_of_senders_ends() {
        assert_eq!(hops(&[(1, 2), (2, 1), (3, 1)]), 4);
    }
}
