//! The state of the nodes, and the actions that lead from one state to another.

use crate::run::backend::{BackendAction, LinkUpdate, NodeAction};
use rumormill_node::proto::Command;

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
    pub run: Liveness,
    pub paused: bool,
    pub disk_full: bool,
    pub clock_skew_ms: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NetworkState {
    pub(super) nodes: Vec<NodeState>,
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

    /// Moves to the target state, and adds the actions that do the same to the backend, together
    /// with these updates of the links.
    ///
    /// Nodes end first, then links change, then nodes start: no node uses a link that should no
    /// longer exist.
    pub(super) fn change_to(
        &mut self,
        target_nodes: Vec<NodeState>,
        link_updates: Vec<LinkUpdate>,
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

        if !link_updates.is_empty() {
            actions.push(BackendAction::UpdateLinks(link_updates));
        }

        for (index, (current, target)) in changed {
            start_and_configure(index, current, target, actions);
        }

        self.nodes = target_nodes;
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
