//! The actions that make a node misbehave, or stop and start mining. Each one takes itself back
//! when it is chosen again.

use super::followup::Followup;
use super::popup::PopUp;
use crate::keys::Action;
use crate::state::UiState;
use rumormill_scenario::limits::DEFAULT_MISCONDUCT;
use rumormill_scenario::preset::{Fault, Misconduct, TimedFault};
use rumormill_scenario::state::control::{Capability, HostCommand, NodeRequest, UndoTarget};
use rumormill_scenario::state::model::FaultKind;
use rumormill_scenario::values::Selection;
use std::time::Duration;

/// The default duration of a single node's misbehavior. It is long enough for the node to get
/// banned even if it has a good reputation, and even if only one end of the connection can dial the
/// other.
const UNTIL_BANNED: Duration = Duration::from_secs(60);

const fn misconduct_of(action: Action) -> Option<Misconduct> {
    match action {
        Action::Spam => Some(Misconduct::Spam),
        Action::InvalidBlocks => Some(Misconduct::InvalidBlocks),
        Action::ForgedPayments => Some(Misconduct::ForgedPayments),
        _ => None,
    }
}

/// Returns whether a misbehavior or stop-mining action is already in effect, so that choosing it
/// again would undo it.
pub(crate) fn is_in_effect(action: Action, ui: &UiState) -> bool {
    let Some(node) = ui.selected_node() else { return false };
    match (action, misconduct_of(action)) {
        (_, Some(how)) => {
            node.adversary.as_deref() == Some(how.into_str())
                && ui.snapshot.active_fault(FaultKind::Other, node.index).is_some()
        }
        (Action::Mining, _) => node.mining.is_none(),
        (Action::AllMining, _) => {
            ui.snapshot.nodes.iter().all(|node| node.mining.is_none() || !node.is_running())
        }
        _ => false,
    }
}

/// Returns the command for a misbehavior or mining action, with its default arguments.
fn command(action: Action, ui: &UiState) -> HostCommand {
    let node = ui.node;
    let is_in_effect = is_in_effect(action, ui);
    match misconduct_of(action) {
        Some(_) if is_in_effect => HostCommand::Undo(UndoTarget::Misbehavior(node)),
        Some(how) => {
            HostCommand::inject(Fault::Misbehave { node, behavior: how }, Some(DEFAULT_MISCONDUCT))
        }
        None if action == Action::Mining => {
            HostCommand::Node(node, NodeRequest::Mining { is_on: is_in_effect })
        }
        None => {
            HostCommand::inject(Fault::Mining { is_on: is_in_effect, nodes: Selection::All }, None)
        }
    }
}

pub(crate) fn followup(action: Action, ui: &UiState) -> Followup {
    let command = command(action, ui);
    let HostCommand::Fault(TimedFault { kind: Fault::Misbehave { node, behavior: how }, .. }) =
        command
    else {
        return Followup::Send(command);
    };

    if ui.snapshot.host.can(Capability::OwnFaults) {
        let help = "It ends soon after a ban. Each peer decides how long its ban lasts";
        let command =
            HostCommand::inject(Fault::Misbehave { node, behavior: how }, Some(UNTIL_BANNED));
        return Followup::Prompt(PopUp::for_own_node(
            &format!("Start {}", how.activity()),
            help,
            command,
        ));
    }

    let title = format!("{} {}", ui.snapshot.node_name(node), how.action());
    Followup::Prompt(PopUp::new(title, command))
}
