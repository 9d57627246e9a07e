//! Which of the host's actions work on the selected node as it is now. The menu lists only those,
//! while a key gets a refusal that says why not.

use super::{behavior_keys, fault_keys};
use crate::keys::Action;
use crate::state::UiState;
use rumormill_scenario::limits::DEFAULT_FEE;
use rumormill_scenario::preset::DoubleSpend;
use rumormill_scenario::state::control::Capability;
use rumormill_scenario::state::model::{FaultKind, NodeSnapshot};

pub(crate) fn works_now(action: Action, ui: &UiState) -> bool {
    use Action::*;
    let Some(node) = ui.selected_node() else { return true };
    let snapshot = &ui.snapshot;
    let has_proof_of_work = ui.snapshot.host.can(Capability::InstantBlocks);

    match action {
        Spam | InvalidBlocks | ForgedPayments | PauseNode if would_end(action, ui) => true,
        Spam | ForgedPayments => can_attack(ui, node),
        InvalidBlocks => can_attack(ui, node) && snapshot.host.has_proof_of_work,
        DoubleSpend => can_attack(ui, node) && can_spend_twice(ui, node),

        Publish | Connect | Disconnect | Forget | Mining | AddNode => takes_commands(ui, node),
        Pay => takes_commands(ui, node) && node.balance > DEFAULT_FEE,
        Mine => takes_commands(ui, node) && has_proof_of_work,
        HashPower => {
            takes_commands(ui, node)
                && has_proof_of_work
                && (node.mining.is_none() || others_mine(ui, node))
        }

        Kill | PauseNode | Ban | Unban => node.is_running(),
        Partition | Latency if ui.snapshot.host.can(Capability::OwnFaults) => {
            !snapshot.is_offline(node)
        }
        // Check that the selected link still exists, because it may have been removed since.
        Cut | Latency | Loss | Bandwidth if let Some(other) = ui.here().link_to => {
            snapshot.linked_nodes(node.index).contains(&other)
        }
        Cut | Latency | Loss | Bandwidth | NextLink => {
            node.is_running() && !snapshot.linked_nodes(node.index).is_empty()
        }
        Partition => node.is_running() && snapshot.nodes.len() > ui.here().marked.len().max(1),
        RemoveNode | Mark => snapshot.nodes.len() > 1,
        _ => true,
    }
}

/// Returns the action that brings the selected node back, if it is down or paused.
pub(crate) fn remedy(ui: &UiState) -> Option<Action> {
    if !ui.selected_node()?.is_running() {
        return Some(Action::Restart);
    }
    fault_keys::active_pause(ui, ui.node).then_some(Action::PauseNode)
}

fn would_end(action: Action, ui: &UiState) -> bool {
    if action == Action::PauseNode {
        fault_keys::active_pause(ui, ui.node)
    } else {
        behavior_keys::is_in_effect(action, ui)
    }
}

/// Returns whether a node can take commands: it is running, not paused, and not a student's node in
/// a class, since such a node obeys only its own user.
fn takes_commands(ui: &UiState, node: &NodeSnapshot) -> bool {
    let is_member =
        ui.snapshot.ranking.iter().flatten().any(|standing| standing.node == node.index);
    node.is_running() && !is_member && !fault_keys::active_pause(ui, node.index)
}

fn can_attack(ui: &UiState, node: &NodeSnapshot) -> bool {
    let is_honest = node.adversary.is_none()
        && ui.snapshot.active_fault(FaultKind::Other, node.index).is_none();
    is_honest && ui.snapshot.host.can(Capability::Misbehavior) && takes_commands(ui, node)
}

fn can_spend_twice(ui: &UiState, node: &NodeSnapshot) -> bool {
    let is_other_marked = ui.here().marked.iter().any(|other| *other != node.index);
    let has_victim = is_other_marked || !ui.snapshot.linked_nodes(node.index).is_empty();
    let has_coins = node.balance > DoubleSpend::against(node.index).amount;
    let can_mine = node.mining.is_some() || ui.snapshot.host.can(Capability::InstantBlocks);
    has_victim && has_coins && can_mine && others_mine(ui, node)
}

fn others_mine(ui: &UiState, node: &NodeSnapshot) -> bool {
    ui.snapshot
        .nodes
        .iter()
        .any(|other| other.index != node.index && other.is_running() && other.mining.is_some())
}
