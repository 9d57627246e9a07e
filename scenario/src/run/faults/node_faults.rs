//! The active faults on each node, so that a node's state is quick to find however many faults are
//! active.

use super::network_state::{Liveness, NodeState};
use crate::preset::Fault;
use crate::state::control::EntryId;
use crate::values::Selection;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct NodeFaults {
    /// All active faults on nodes, which may name nodes that are added later.
    faults: BTreeMap<EntryId, Fault>,
    /// The faults on each node, by its index.
    nodes: Vec<OnNode>,
}

/// The active faults on one node, by what they do.
#[derive(Default)]
struct OnNode {
    /// The faults that keep the node down, each with the way in which it ends a node.
    down: BTreeMap<EntryId, Liveness>,
    pauses: BTreeSet<EntryId>,
    full_disks: BTreeSet<EntryId>,
    /// The clock skews in milliseconds.
    skews: BTreeMap<EntryId, i64>,
}

impl OnNode {
    fn add(&mut self, id: EntryId, fault: &Fault) {
        match *fault {
            Fault::Kill(_) => _ = self.down.insert(id, Liveness::Killed),
            Fault::Leave(_) => _ = self.down.insert(id, Liveness::Stopped),
            Fault::Pause(_) => _ = self.pauses.insert(id),
            Fault::DiskFull(_) => _ = self.full_disks.insert(id),
            Fault::ClockSkew { millis, .. } => _ = self.skews.insert(id, millis),
            _ => {}
        }
    }

    fn remove(&mut self, id: EntryId) {
        self.down.remove(&id);
        self.pauses.remove(&id);
        self.full_disks.remove(&id);
        self.skews.remove(&id);
    }

    fn state(&self, should_run: bool) -> NodeState {
        // The oldest fault decides how the node ends, because it is down already for the others.
        let run = match self.down.first_key_value() {
            _ if !should_run => Liveness::Stopped,
            Some((_, how)) => *how,
            None => Liveness::Running,
        };
        NodeState {
            run,
            paused: !self.pauses.is_empty(),
            disk_full: !self.full_disks.is_empty(),
            clock_skew_ms: self.skews.last_key_value().map_or(0, |(_, millis)| *millis),
        }
    }
}

/// Returns the nodes whose state a fault changes while it is active, if it is such a fault.
const fn targets(fault: &Fault) -> Option<&Selection> {
    match fault {
        Fault::Kill(nodes)
        | Fault::Leave(nodes)
        | Fault::Pause(nodes)
        | Fault::DiskFull(nodes)
        | Fault::ClockSkew { nodes, .. } => Some(nodes),
        _ => None,
    }
}

impl NodeFaults {
    pub(super) fn new(count: u32) -> Self {
        Self { faults: BTreeMap::new(), nodes: (0..count).map(|_| OnNode::default()).collect() }
    }

    /// Adds a node with the next index, and returns the active faults that apply to it.
    pub(super) fn add_node(&mut self) -> Vec<EntryId> {
        let index = self.nodes.len() as u32;
        let node = self.nodes.push_mut(OnNode::default());

        let mut hits = Vec::new();
        for (&id, fault) in &self.faults {
            if targets(fault).is_some_and(|nodes| nodes.contains(index)) {
                node.add(id, fault);
                hits.push(id);
            }
        }
        hits
    }

    /// Applies a fault to its nodes. A fault of another kind is ignored.
    pub(super) fn begin(&mut self, id: EntryId, fault: &Fault) {
        let Some(nodes) = targets(fault) else { return };
        for node in nodes.iter(self.nodes.len() as u32) {
            self.nodes[node as usize].add(id, fault);
        }
        self.faults.insert(id, fault.clone());
    }

    pub(super) fn end(&mut self, id: EntryId) {
        let fault = self.faults.remove(&id);
        let Some(nodes) = fault.as_ref().and_then(targets) else { return };
        for node in nodes.iter(self.nodes.len() as u32) {
            self.nodes[node as usize].remove(id);
        }
    }

    /// Frees a node from the faults that keep it down, and returns those.
    pub(super) fn release(&mut self, node: u32) -> impl Iterator<Item = EntryId> + use<> {
        let down = self.nodes.get_mut(node as usize).map(|node| std::mem::take(&mut node.down));
        down.unwrap_or_default().into_keys()
    }

    /// Iterates over the faults that keep a node down, the latest first.
    pub(super) fn keeping_down(&self, node: u32) -> impl Iterator<Item = EntryId> {
        self.nodes.get(node as usize).into_iter().flat_map(|node| node.down.keys().rev()).copied()
    }

    /// Returns the latest `kill` that keeps a node down.
    pub(super) fn killer(&self, node: u32) -> Option<EntryId> {
        let mut down = self.nodes.get(node as usize)?.down.iter();
        down.rfind(|(_, how)| **how == Liveness::Killed).map(|(id, _)| *id)
    }

    /// Returns the state of each node. `should_run` has the nodes that run without faults.
    pub(super) fn states(&self, should_run: &BTreeSet<u32>) -> Vec<NodeState> {
        let mut running = should_run.iter().peekable();
        let nodes = (0..).zip(&self.nodes);
        nodes.map(|(index, node)| node.state(running.next_if_eq(&&index).is_some())).collect()
    }
}
