//! Fault injection from the keyboard: turns the key of a fault into a command for the selected node
//! or link, or into a pop-up.

use super::followup::Followup;
use super::popup::PopUp;
use crate::keys::Action;
use crate::state::UiState;
use rumormill_scenario::preset::Fault;
use rumormill_scenario::state::control::{Capability, HostCommand, RunRequest, UndoTarget};
use rumormill_scenario::state::model::{FaultKind, Snapshot, Viewpoint};
use rumormill_scenario::values::LinkChange;
use std::time::Duration;

/// The maximum number of nodes named in the title of a pop-up. The others are only counted.
const MAX_NAMES: usize = 5;

/// The default duration of a fault that affects a node.
pub(crate) const NODE_FAULT: Option<Duration> = Some(Duration::from_secs(30));

/// The default duration of a fault that affects links.
pub(crate) const LINK_FAULT: Option<Duration> = Some(Duration::from_secs(60));

/// The default latency of a link fault.
const LATENCY: Duration = Duration::from_millis(200);

/// The default packet loss of a link fault, in parts per million.
const LOSS: u32 = 200_000;

/// The default bandwidth limit of a link fault, in bytes per second.
const BANDWIDTH: u64 = 50_000;

/// The default latency that a single node adds to its own links. It is enough to lose some mining
/// races, although it applies in only one direction.
const OWN_LATENCY: Duration = Duration::from_millis(500);

/// Returns whether a pause fault is in effect on a node.
pub(crate) fn active_pause(ui: &UiState, node: u32) -> bool {
    ui.snapshot.active_fault(FaultKind::Pause, node).is_some()
}

/// Handles a key that injects a fault. `link` is `Ok(Some(_))` with the other end of the selected
/// link, `Ok(None)` for all links of the selected node, or `Err` with the reason why the link
/// cannot be changed.
pub(crate) fn followup(
    action: Action,
    ui: &UiState,
    link: Result<Option<u32>, String>,
) -> Followup {
    let snapshot = &*ui.snapshot;
    let Some(node) = ui.selected_node() else { return Followup::Nothing };
    let index = node.index;
    let name = &node.name;
    let is_own_node = ui.snapshot.host.can(Capability::OwnFaults);
    let pause = || HostCommand::inject(Fault::Pause(index.into()), NODE_FAULT);

    match action {
        Action::Partition if is_own_node => {
            let command = HostCommand::inject(Fault::separate([index]), NODE_FAULT);
            let help = "Your node leaves its peers, and carries on alone";
            Followup::Prompt(PopUp::for_own_node("Go offline", help, command))
        }
        Action::Latency if is_own_node => {
            let fault = Fault::link(index, None, LinkChange::latency(OWN_LATENCY));
            let command = HostCommand::inject(fault, LINK_FAULT);
            let help = "The delay of all that your node sends";
            Followup::Prompt(PopUp::for_own_node("Slow your links", help, command))
        }
        Action::AddNode => Followup::Send(HostCommand::Run(RunRequest::AddNode {
            to: index.into(),
            bandwidth: None,
        })),

        Action::Kill => {
            let command = HostCommand::inject(Fault::Kill(index.into()), NODE_FAULT);
            Followup::Prompt(PopUp::new(format!("Kill {name}"), command))
        }
        Action::Restart => Followup::Send(HostCommand::inject(Fault::Restart(index.into()), None)),
        Action::PauseNode if active_pause(ui, index) => {
            Followup::Send(HostCommand::Undo(UndoTarget::Pause(index)))
        }
        Action::PauseNode if ui.viewpoint() == Viewpoint::Class => {
            let mut popup = PopUp::new(format!("Pause mining of {name}"), pause());
            popup.help = "The member mines no blocks, and does everything else".to_owned();
            Followup::Prompt(popup)
        }
        Action::PauseNode => Followup::Prompt(PopUp::new(format!("Pause {name}"), pause())),

        Action::Partition => partition(ui, index),
        Action::Cut => change_link(ui, link, "Cut", LinkChange::cut()),
        Action::Latency => change_link(ui, link, "Latency on", LinkChange::latency(LATENCY)),
        Action::Loss => change_link(ui, link, "Loss on", LinkChange::loss(LOSS)),
        Action::Bandwidth => {
            change_link(ui, link, "Bandwidth of", LinkChange::bandwidth(BANDWIDTH))
        }

        Action::UndoSelected | Action::ClearFaults if snapshot.faults.is_empty() => {
            Followup::rejected("there is no fault to undo")
        }
        Action::ClearFaults => {
            let title = match snapshot.faults.len() {
                1 => "Undo the only fault".to_owned(),
                count => format!("Undo all {count} faults"),
            };
            Followup::Prompt(PopUp::new(title, HostCommand::inject(Fault::HEAL, None)))
        }
        Action::SavePreset => Followup::Send(HostCommand::Run(RunRequest::SavePreset(None))),
        _ => Followup::Nothing,
    }
}

/// Opens the pop-up for a fault that changes one or all links of the selected node. `link` has the
/// same meaning as in [`followup`], and `what` is the start of the pop-up's title.
fn change_link(
    ui: &UiState,
    link: Result<Option<u32>, String>,
    what: &str,
    change: LinkChange,
) -> Followup {
    let Some(node) = ui.selected_node() else { return Followup::Nothing };
    let to = match link {
        Ok(to) => to,
        Err(reason) => return Followup::Rejected(reason),
    };
    let title = match to {
        Some(other) => format!("{what} link {}-{}", node.name, ui.snapshot.node_name(other)),
        None => format!("{what} all links of {}", node.name),
    };
    let command = HostCommand::inject(Fault::link(node.index, to, change), LINK_FAULT);
    Followup::Prompt(PopUp::new(title, command))
}

/// Opens the pop-up for a partition that separates the marked nodes, or else the selected one, from
/// the others.
fn partition(ui: &UiState, selected: u32) -> Followup {
    let snapshot = &*ui.snapshot;
    let mut group: Vec<u32> =
        ui.here().marked.iter().copied().filter(|index| snapshot.node(*index).is_some()).collect();
    if group.is_empty() {
        group.push(selected);
    }
    if group.len() >= snapshot.nodes.len() {
        let reason = if snapshot.nodes.len() < 2 {
            "a single node cannot be cut off from others"
        } else {
            "all nodes are marked: none is left on the other side. v unmarks a node"
        };
        return Followup::Rejected(reason.to_owned());
    }
    let title = format!("Cut off {} from the rest", names(snapshot, &group));
    Followup::Prompt(PopUp::new(title, HostCommand::inject(Fault::separate(group), LINK_FAULT)))
}

fn names(snapshot: &Snapshot, nodes: &[u32]) -> String {
    let mut names: Vec<_> =
        nodes.iter().take(MAX_NAMES).map(|index| snapshot.node_name(*index)).collect();
    if nodes.len() > MAX_NAMES {
        names.push(format!("{} more", nodes.len() - MAX_NAMES).into());
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::FaultKind;
    use rumormill_scenario::testing::snapshots;
    use std::sync::Arc;

    fn ui() -> UiState {
        let mut ui = UiState::default();
        ui.show(Arc::new(snapshots::snapshot(snapshots::TICK)));
        ui.select_node(5);
        ui
    }

    /// The title of the pop-up, and its command with the default values.
    #[track_caller]
    fn prompt(followup: Followup) -> (String, HostCommand) {
        match followup {
            Followup::Prompt(popup) => (popup.title.clone(), popup.command().expect("a command")),
            other => panic!("{other:?}"),
        }
    }

    #[track_caller]
    fn rejection(followup: Followup) -> String {
        match followup {
            Followup::Rejected(reason) => reason,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn link_faults_apply_to_the_selected_link_or_all_links() {
        let ui = ui();
        let (title, command) = prompt(followup(Action::Cut, &ui, Ok(None)));
        assert_eq!(title, "Cut all links of n5");
        assert_eq!(
            command,
            HostCommand::inject(Fault::link(5, None, LinkChange::cut()), LINK_FAULT)
        );
        let (title, command) = prompt(followup(Action::Loss, &ui, Ok(Some(6))));
        assert_eq!(title, "Loss on link n5-n6");
        assert_eq!(
            command,
            HostCommand::inject(Fault::link(5, Some(6), LinkChange::loss(200_000)), LINK_FAULT)
        );
        assert_eq!(rejection(followup(Action::Latency, &ui, Err("no".into()))), "no");
    }

    #[test]
    fn node_faults_apply_to_the_selected_node() {
        let ui = ui();
        assert_eq!(prompt(followup(Action::Kill, &ui, Ok(None))).0, "Kill n5");
        assert_eq!(
            followup(Action::Restart, &ui, Ok(None)),
            Followup::Send(HostCommand::inject(Fault::Restart(5.into()), None))
        );
        let (_, command) = prompt(followup(Action::PauseNode, &ui, Ok(None)));
        assert_eq!(command, HostCommand::inject(Fault::Pause(5.into()), NODE_FAULT));
    }

    #[test]
    fn pause_key_resumes_a_paused_node() {
        let resume = Followup::Send(HostCommand::Undo(UndoTarget::Pause(5)));
        for (kind, nodes, is_paused) in [
            (FaultKind::Pause, vec![0, 5], true),
            (FaultKind::Pause, vec![6], false),
            (FaultKind::Kill, vec![5], false),
        ] {
            let mut ui = ui();
            let mut snapshot = snapshots::snapshot(snapshots::TICK);
            snapshot.faults.push(snapshots::fault(3, kind, &nodes, "", 1, None));
            ui.show(Arc::new(snapshot));
            assert_eq!(
                followup(Action::PauseNode, &ui, Ok(None)) == resume,
                is_paused,
                "{kind:?} {nodes:?}"
            );
        }
    }

    #[test]
    fn partition_separates_the_marked_nodes_or_the_selected_one() {
        let mut ui = ui();
        let (title, command) = prompt(followup(Action::Partition, &ui, Ok(None)));
        assert_eq!(title, "Cut off n5 from the rest");
        assert_eq!(command, HostCommand::inject(Fault::separate([5]), LINK_FAULT));
        ui.here_mut().marked.extend([0, 7, 1, 99]);
        let (title, command) = prompt(followup(Action::Partition, &ui, Ok(None)));
        assert_eq!(title, "Cut off n0, n1, n7 from the rest");
        assert_eq!(command, HostCommand::inject(Fault::separate([0, 1, 7]), LINK_FAULT));
        ui.here_mut().marked.extend(0..8);
        assert!(rejection(followup(Action::Partition, &ui, Ok(None))).contains("v unmarks a node"));
    }

    #[test]
    fn clearing_applies_to_all_faults() {
        let mut ui = ui();
        assert_eq!(
            prompt(followup(Action::ClearFaults, &ui, Ok(None))),
            ("Undo all 2 faults".into(), HostCommand::inject(Fault::HEAL, None))
        );
        ui.show(Arc::new(Snapshot { faults: Vec::new(), ..snapshots::snapshot(snapshots::TICK) }));
        for action in [Action::UndoSelected, Action::ClearFaults] {
            assert_eq!(rejection(followup(action, &ui, Ok(None))), "there is no fault to undo");
        }
    }
}
