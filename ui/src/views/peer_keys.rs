//! The keys that connect a node to a peer, disconnect, ban or unban the selected peer, or forget an
//! address.

use crate::input::followup::Followup;
use crate::input::popup::PopUp;
use crate::keys::Action;
use crate::state::UiState;
use crate::state::peer_rows::PeerRow;
use rumormill_scenario::state::control::{HostCommand, NodeRequest};
use rumormill_scenario::state::model::NodeSnapshot;
use rumormill_scenario::values::format;

/// Handles a key that connects, disconnects, bans, unbans or forgets a peer. `selected` is the
/// visibly selected peer, if there is one.
pub(super) fn followup(action: Action, ui: &UiState, selected: Option<PeerRow<'_>>) -> Followup {
    let Some(node) = ui.selected_node() else { return Followup::Nothing };
    match action {
        Action::Connect => {
            let command =
                HostCommand::Node(node.index, NodeRequest::Connect { address: String::new() });
            Followup::Prompt(PopUp::new(format!("Connect {} to a peer", node.name), command))
        }
        Action::Forget => forget(node, selected),
        Action::Unban => unban(node, selected),
        _ => match selected {
            None => Followup::Rejected("select a peer first".to_owned()),
            Some(row) if action == Action::Ban => ban(ui, node, row),
            Some(PeerRow::Connected(peer)) => Followup::Send(HostCommand::Node(
                node.index,
                NodeRequest::Disconnect { id: peer.id.clone(), name: peer.name.clone() },
            )),
            Some(row) => Followup::Rejected(format!("{} is not connected", row.name())),
        },
    }
}

/// Opens the pop-up for forgetting an address. It proposes the selected peer if that isn't
/// connected, and otherwise the first absent peer.
fn forget(node: &NodeSnapshot, selected: Option<PeerRow<'_>>) -> Followup {
    let address = match selected {
        Some(PeerRow::Absent(peer)) => peer.address.clone(),
        _ => node.absent_peers.first().map(|peer| peer.address.clone()).unwrap_or_default(),
    };
    Followup::Prompt(PopUp::new(
        format!("Let {} forget an address", node.name),
        HostCommand::Node(node.index, NodeRequest::Forget { address }),
    ))
}

fn ban(ui: &UiState, node: &NodeSnapshot, row: PeerRow<'_>) -> Followup {
    if row.ban(node).is_some() {
        return Followup::Rejected(format!("{} is already banned", row.name()));
    }
    // A peer's key is its address until its id is known.
    if row.address() == Some(row.key()) {
        return Followup::Rejected(format!(
            "{} has never answered, so its id is unknown",
            row.name()
        ));
    }
    let command = HostCommand::Node(
        node.index,
        NodeRequest::Ban { id: row.key().to_owned(), name: row.name().to_owned(), duration: None },
    );
    let title = if ui.viewpoint().is_single() {
        format!("Ban {}", row.name())
    } else {
        format!("Have {} ban {}", node.name, row.name())
    };

    let mut popup = PopUp::new(title, command);
    popup.help = describe_ban_lengths(node);
    Followup::Prompt(popup)
}

fn describe_ban_lengths(node: &NodeSnapshot) -> String {
    let Some(rules) = node.rules else {
        return "The node decides how long an automatic ban lasts".to_owned();
    };
    let [first, second, later] = rules.ban_lengths.map(format::duration);
    format!("An automatic ban lasts {first} at first, then {second}, then {later}")
}

fn unban(node: &NodeSnapshot, selected: Option<PeerRow<'_>>) -> Followup {
    let only = if let [only] = &node.bans[..] { Some(only) } else { None };
    match selected.and_then(|row| row.ban(node)).or(only) {
        Some(ban) => Followup::Send(HostCommand::Node(
            node.index,
            NodeRequest::Unban { id: ban.id.clone(), name: ban.name.clone() },
        )),
        None => {
            Followup::Rejected("select a ban first: bans are listed below the peers".to_owned())
        }
    }
}
