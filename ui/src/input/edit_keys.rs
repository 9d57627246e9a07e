//! The keys that change a running cluster for good: its nodes, its links and its hash power; and the key for a double spend.

use super::outcome::Outcome;
use super::popup::PopUp;
use crate::keys::Action;
use crate::state::UiState;
use rumormill_scenario::preset::{DoubleSpend, Fault};
use rumormill_scenario::state::model::UserCommand;
use rumormill_scenario::values::Selection;

/// What a pop-up suggests as a node's share of the hash power, in parts per million.
const HASH_POWER: u32 = 300_000;

/// A new node with links to these.
pub(super) fn add_node(ui: &UiState, peers: impl IntoIterator<Item = u32>) -> Fault {
    Fault::Add { node: ui.snapshot.next_index(), to: Selection::of_nodes(peers) }
}

/// Handles one of these keys. They apply to the selected node, and to the marked one or the other end of the selected link.
pub(crate) fn outcome(action: Action, ui: &UiState) -> Outcome {
    let (snapshot, node) = (&*ui.snapshot, ui.node);
    let name = |node| snapshot.node_name(node);
    let marked = || ui.here().marked.iter().copied().filter(|other| *other != node && snapshot.node(*other).is_some());
    let other = ui.here().link_to.or_else(|| marked().next());
    let send = |fault| Outcome::Send(UserCommand::inject(fault, None));
    let prompt = |title, fault| Outcome::Prompt(PopUp::new(title, UserCommand::inject(fault, None)));
    match (action, other) {
        (Action::AddNode, _) => send(add_node(ui, marked().chain([node]))),
        (Action::RemoveNode, _) => prompt(format!("Remove {}", name(node)), Fault::Remove(node.into())),
        (Action::HashPower, _) => prompt(format!("Hash power of {}", name(node)), Fault::HashPower { share: HASH_POWER, node }),
        (Action::ToggleLink, None) => Outcome::Rejected("mark one node with v, and then select the other".to_owned()),
        (Action::ToggleLink, Some(to)) if snapshot.linked_nodes(node).contains(&to) => send(Fault::Unlink { from: node, to }),
        (Action::ToggleLink, Some(to)) => send(Fault::Connect { from: node, to }),
        _ => match other.or_else(|| snapshot.linked_nodes(node).first().copied()) {
            Some(victim) => {
                let fault = Fault::DoubleSpend { attacker: node, attempt: DoubleSpend::against(victim) };
                prompt(format!("Double spend of {} against {}", name(node), name(victim)), fault)
            }
            None => Outcome::Rejected("mark the victim with v first".to_owned()),
        },
    }
}
