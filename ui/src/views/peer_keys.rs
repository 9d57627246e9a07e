//! The keys that connect a node to a peer, disconnect or ban the selected peer, or forget an address.

use crate::input::fault_keys::Outcome;
use crate::input::popup::PopUp;
use crate::keys::Action;
use crate::panels::peer_table::Peers;
use crate::state::UiState;
use rumormill_scenario::state::model::UserCommand;

/// Handles one of these keys. `has_focus`: the user sees which peer of the table is selected.
pub(super) fn outcome(action: Action, ui: &UiState, table: &Peers, has_focus: bool) -> Outcome {
    let Some(node) = ui.selected_node() else { return Outcome::Nothing };
    if action == Action::Connect {
        let command = UserCommand::Connect { node: node.index, address: String::new() };
        return Outcome::Prompt(PopUp::new(format!("Connect {} to a peer", node.name), command));
    }
    if action == Action::Forget {
        let address = node.absent_peers.first().map(|peer| peer.address.clone()).unwrap_or_default();
        let command = UserCommand::Forget { node: node.index, address };
        return Outcome::Prompt(PopUp::new(format!("Let {} forget an address", node.name), command));
    }
    let Some(peer) = table.selected(ui).filter(|_| has_focus) else {
        return Outcome::Rejected("select a peer first".to_owned());
    };
    let (id, name) = (peer.id.clone(), peer.name.clone());
    if table.has_disconnected(node) {
        Outcome::Rejected("that peer has just disconnected: select another".to_owned())
    } else if action == Action::Ban {
        let title = format!("Ban {} on {}", peer.name, node.name);
        Outcome::Prompt(PopUp::new(title, UserCommand::Ban { node: node.index, id, name, duration: None }))
    } else {
        Outcome::Send(UserCommand::Disconnect { node: node.index, id, name })
    }
}
