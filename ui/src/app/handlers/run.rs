//! The commands for the run that are the same in every view.

use crate::input::arguments::find_address;
use crate::input::followup::Followup;
use crate::input::{behavior_keys, payment, rumor};
use crate::keys::Action;
use crate::state::UiState;
use crate::state::peer_rows::PeerRow;
use crate::views::View;
use rumormill_scenario::preset::Fault;
use rumormill_scenario::state::control::{HostCommand, NodeRequest, PlaybackRequest, RunRequest};

pub(crate) fn perform(action: Action, view: &dyn View, ui: &UiState) -> Followup {
    match action {
        Action::Quit => Followup::Send(HostCommand::Playback(PlaybackRequest::Quit)),
        Action::Publish => rumor::prompt(ui),
        Action::Mine => Followup::Send(HostCommand::Node(ui.node, NodeRequest::Mine { blocks: 1 })),
        Action::Traffic => Followup::Send(HostCommand::Run(RunRequest::ToggleTraffic)),
        Action::Dismiss => Followup::Send(HostCommand::Run(RunRequest::Dismiss(ui.node))),
        Action::Undo => Followup::Send(ui.undo_command()),
        Action::Pay => {
            let peer = view.selected_peer(ui).and_then(PeerRow::last_seen);
            Followup::Prompt(payment::form(ui, peer))
        }
        Action::Spam
        | Action::InvalidBlocks
        | Action::ForgedPayments
        | Action::Mining
        | Action::AllMining => behavior_keys::followup(action, ui),
        _ => Followup::Nothing,
    }
}

/// Replaces a name that the user typed in a connect or forget command with the address that it
/// stands for, if the dashboard knows it.
pub(crate) fn with_known_address(mut command: HostCommand, ui: &UiState) -> HostCommand {
    if let HostCommand::Node(_, request) = &mut command
        && let NodeRequest::Connect { address } | NodeRequest::Forget { address } = request
        && let Some(known) = find_address(address, ui)
    {
        *address = known;
    }
    command
}

/// Returns whether a command acts on the nodes that the user has marked, so that the marks are
/// cleared afterwards.
pub(crate) const fn uses_up_marks(command: &HostCommand) -> bool {
    let HostCommand::Fault(fault) = command else {
        return matches!(command, HostCommand::Run(RunRequest::AddNode { .. }));
    };
    matches!(
        fault.kind,
        Fault::Connect { .. }
            | Fault::Unlink { .. }
            | Fault::Partition { .. }
            | Fault::DoubleSpend { .. }
    )
}

/// A tracker that tells the run when the user starts or stops viewing the messages on a link.
#[derive(Default)]
pub(crate) struct Listener {
    /// The link whose messages the run was last asked for, as a node's index and its peer.
    link: Option<(u32, String)>,
}

impl Listener {
    pub(crate) fn update(&mut self, ui: &UiState) -> Option<HostCommand> {
        let link = ui.observed_link().map(|link| (link.node, link.peer.clone()));
        // A replay isn't told, because it cannot capture more messages than were recorded.
        if link == self.link || ui.snapshot.recording.is_some() {
            return None;
        }

        self.link.clone_from(&link);
        Some(HostCommand::Playback(PlaybackRequest::Listen(link)))
    }
}
