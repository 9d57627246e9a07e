//! The state of links and nodes that follows from the active faults, and the actions that lead from
//! one state to another.

use super::in_force::{Effect, Entry, InForce};
use crate::preset::Fault;
use crate::run::backend::{BackendAction, NodeAction};
use crate::values::{Selection, connects};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::Command;
use std::collections::{BTreeMap, BTreeSet};

/// Whether a node runs, and how it ended if not.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Liveness {
    /// The node has not started yet, or was shut down cleanly.
    #[default]
    Stopped,
    Running,
    Killed,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct NodeState {
    run: Liveness,
    paused: bool,
    disk_full: bool,
    clock_skew_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NetworkState {
    pub(super) links: BTreeMap<(u32, u32), LinkConditions>,
    pub(super) nodes: Vec<NodeState>,
}

/// Returns the state of each node under the faults in force. `should_run` contains the nodes that
/// run without them.
pub(super) fn nodes_with_faults(
    count: u32,
    should_run: &BTreeSet<u32>,
    in_force: &InForce,
) -> Vec<NodeState> {
    // A fault ends only a running node: one that is down already stays as it is.
    let end = |node: &mut NodeState, how| {
        node.run = if node.run == Liveness::Running { how } else { node.run }
    };
    let mut nodes = vec![NodeState::default(); count as usize];
    for node in should_run.range(..count) {
        nodes[*node as usize].run = Liveness::Running;
    }

    for entry in in_force.iter() {
        let Effect::Fault { kind: fault, released } = &entry.effect else { continue };
        let mut change_nodes = |selection: &Selection, change: &dyn Fn(&mut NodeState)| {
            for index in selection.iter(count).filter(|index| !released.contains(index)) {
                change(&mut nodes[index as usize]);
            }
        };
        match fault {
            Fault::Pause(nodes) => change_nodes(nodes, &|node| node.paused = true),
            Fault::DiskFull(nodes) => change_nodes(nodes, &|node| node.disk_full = true),
            Fault::Kill(nodes) => change_nodes(nodes, &|node| end(node, Liveness::Killed)),
            Fault::Leave(nodes) => change_nodes(nodes, &|node| end(node, Liveness::Stopped)),
            Fault::ClockSkew { nodes, millis } => {
                change_nodes(nodes, &|node| node.clock_skew_ms = *millis)
            }
            // Other faults change only links, or have all of their effect when they begin.
            _ => {}
        }
    }
    nodes
}

/// Applies the link faults and partitions in force to the conditions in `links`, and returns the
/// result.
pub(super) fn links_with_faults(
    count: u32,
    mut links: BTreeMap<(u32, u32), LinkConditions>,
    in_force: &InForce,
) -> BTreeMap<(u32, u32), LinkConditions> {
    for fault in in_force.iter().filter_map(Entry::fault) {
        match fault {
            Fault::Link { from, to, one_way, change } => {
                for (pair, conditions) in &mut links {
                    if connects(from, to, *one_way, *pair) {
                        *conditions = change.apply(*conditions);
                    }
                }
            }
            Fault::Partition { groups } => {
                // The nodes that are in no group form one more group together.
                let group = |node| {
                    groups.iter().position(|group| group.contains(node)).unwrap_or(groups.len())
                };
                let groups: Vec<_> = (0..count).map(group).collect();
                for ((from, to), conditions) in &mut links {
                    conditions.cut |= groups.get(*from as usize) != groups.get(*to as usize);
                }
            }
            _ => {}
        }
    }
    links
}

impl NetworkState {
    pub(super) fn is_running(&self, node: u32) -> bool {
        self.nodes.get(node as usize).is_some_and(|node| node.run == Liveness::Running)
    }

    /// Returns whether the node runs and is not paused.
    pub(super) fn is_responsive(&self, node: u32) -> bool {
        self.nodes
            .get(node as usize)
            .is_some_and(|node| node.run == Liveness::Running && !node.paused)
    }

    pub(super) fn set_killed(&mut self, node: u32) {
        if let Some(node) = self.nodes.get_mut(node as usize) {
            node.run = Liveness::Killed;
        }
    }

    /// Moves to the target state, and adds the actions that do the same to the backend. Without
    /// `target_links`, the links stay.
    ///
    /// Nodes end first, then links change, then nodes start: no node uses a link that should no
    /// longer exist.
    pub(super) fn change_to(
        &mut self,
        target_nodes: Vec<NodeState>,
        target_links: Option<BTreeMap<(u32, u32), LinkConditions>>,
        actions: &mut Vec<BackendAction>,
    ) {
        self.nodes.resize(target_nodes.len(), NodeState::default());
        let nodes = (0..).zip(self.nodes.iter().zip(&target_nodes));
        // The changed nodes are picked out once, because a fault usually changes one node of many.
        let changed: Vec<_> = nodes.filter(|(_, (current, target))| current != target).collect();

        for &(index, (current, target)) in &changed {
            if current.run == Liveness::Running && target.run != Liveness::Running {
                actions.push(match target.run {
                    Liveness::Killed => BackendAction::Control(index, NodeAction::Kill),
                    _ => BackendAction::Control(index, NodeAction::Command(Command::Shutdown)),
                });
            }
        }

        for (&(from, to), &conditions) in target_links.iter().flatten() {
            if self.links.get(&(from, to)).copied().unwrap_or_default() != conditions {
                actions.push(BackendAction::Control(from, NodeAction::SetLink { to, conditions }));
            }
        }

        for (index, (current, target)) in changed {
            start_and_configure(index, current, target, actions);
        }

        self.nodes = target_nodes;
        if let Some(links) = target_links {
            self.links = links;
        }
    }
}

/// Adds the actions that start a node if it should run, and that give it the disk, pause and clock
/// skew of `target`.
fn start_and_configure(
    index: u32,
    current: &NodeState,
    target: &NodeState,
    actions: &mut Vec<BackendAction>,
) {
    let starts = current.run != Liveness::Running && target.run == Liveness::Running;

    // The disk keeps its state while the node is down, so it is set before the start.
    if current.disk_full != target.disk_full {
        actions.push(BackendAction::Control(index, NodeAction::DiskFull(target.disk_full)));
    }
    if starts {
        actions.push(BackendAction::Control(index, NodeAction::Start));
    }

    // A node starts unpaused and without clock skew, so either must be set again.
    if current.paused != target.paused || (starts && target.paused) {
        actions.push(BackendAction::Control(index, NodeAction::Pause(target.paused)));
    }
    let skew_changes =
        current.clock_skew_ms != target.clock_skew_ms || (starts && target.clock_skew_ms != 0);
    if target.run == Liveness::Running && skew_changes {
        let command = Command::SkewClock { millis: target.clock_skew_ms };
        actions.push(BackendAction::Control(index, NodeAction::Command(command)));
    }
}
