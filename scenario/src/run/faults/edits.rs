//! Edits: the actions that add or remove nodes and links, change mining and the automatic payments,
//! pause a node's sync, and mine blocks on request.
//!
//! An edit can end only if it leaves an entry in `in_force`, which `changes` decides. The links
//! themselves are kept by the scheduler's `LinkTable`.

use super::in_force::{Effect, Ending, Entry};
use super::{Beginning, FaultScheduler};
use crate::limits::MAX_SIMULATED_NODES;
use crate::preset::{Fault, Plan};
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::{CommandEffect, Receipt, Refusal};
use crate::values::{LinkChange, Selection};
use rumormill_node::proto::Command;
use std::collections::BTreeSet;
use std::iter::repeat_n;
use std::time::Duration;

/// The longest that the links of a newly added node stay throttled.
const SLOW_START: Duration = Duration::from_secs(60);

/// The parts of the plan that decide which edits and attacks are possible.
pub(super) struct EditRules {
    /// The target time between blocks, or zero if the plan has no miners.
    pub(super) block_time: Duration,
    pub(super) has_proof_of_work: bool,
    /// Whether nodes can be told to mine. That needs proof of work, which a chain without miners
    /// uses too.
    pub(super) mines_on_request: bool,
    /// The nodes that the plan makes adversaries.
    pub(super) adversaries: BTreeSet<u32>,
}

impl EditRules {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            block_time: plan.block_time,
            has_proof_of_work: plan.has_proof_of_work,
            mines_on_request: plan.has_proof_of_work || plan.block_time.is_zero(),
            adversaries: plan.adversaries.clone(),
        }
    }
}

impl FaultScheduler {
    /// Checks that an edit, such as adding a node or removing a link, can be applied to the network
    /// as it is. Other faults pass.
    ///
    /// # Errors
    /// A message for the user if the edit would have no effect.
    pub(super) fn check_edit(&self, fault: &Fault) -> Result<(), String> {
        if fault.pair().is_some_and(|(first, second)| first == second) {
            return Err("choose two different nodes".to_owned());
        }

        match *fault {
            Fault::Add { node, .. } => self.check_addition(node),
            Fault::Remove(ref nodes) => self.check_removal(nodes),
            Fault::Unlink { from, to } => self.check_linked(from, to),
            Fault::HashPower { node, share } => self.check_hash_power(node, share),
            Fault::DoubleSpend { attacker, borrow, .. } => {
                self.check_double_spender(attacker, borrow)
            }
            Fault::Mine { .. } if !self.rules.mines_on_request => {
                Err(Refusal::NEEDS_PROOF_OF_WORK.to_string())
            }
            Fault::Mine { node, .. } => self.check_running(node),
            _ => fault.requested_node().map_or(Ok(()), |node| self.check_running(node)),
        }
    }

    fn check_addition(&self, node: u32) -> Result<(), String> {
        if node > self.count {
            return Err(format!("the next node is n{}", self.count));
        }
        if self.should_run.contains(&node) {
            return Err(format!("{} exists already: add n{}", self.names.of(node), self.count));
        }
        if node >= MAX_SIMULATED_NODES {
            return Err(format!("a run has at most {MAX_SIMULATED_NODES} nodes"));
        }
        Ok(())
    }

    fn check_removal(&self, nodes: &Selection) -> Result<(), String> {
        if self.should_run.iter().all(|node| nodes.contains(*node)) {
            return Err("a run needs at least one node".to_owned());
        }
        Ok(())
    }

    fn check_linked(&self, from: u32, to: u32) -> Result<(), String> {
        if !self.links.is_linked(from, to) {
            let from = self.names.of(from);
            let to = self.names.of(to);
            return Err(format!("{from} and {to} are not linked"));
        }
        Ok(())
    }

    fn check_hash_power(&self, node: u32, share: u32) -> Result<(), String> {
        if !self.rules.mines_on_request {
            return Err("only miners with proof of work can change their speed".to_owned());
        }

        let is_only_miner = self.other_hash_rate(node) == 0 && self.miners.applied_rate(node) > 0;
        if share > 0 && is_only_miner {
            let name = self.names.of(node);
            return Err(format!(
                "no other node mines, so {name} has all of the hash power or none"
            ));
        }
        Ok(())
    }

    /// Applies an edit, and returns its receipt.
    pub(super) fn edit(&mut self, edit: Beginning<'_>) -> Receipt {
        self.add_to_history(edit);
        let mut receipt = Receipt { effect: self.apply_edit(edit), ..self.plain_receipt(edit) };

        if let Fault::Add { node, bandwidth: Some(bandwidth), .. } = *edit.kind
            && (!edit.is_manual || self.in_force.check_room().is_ok())
        {
            // This comes before the dials. On sockets, the download could otherwise be over before
            // its links are slow.
            self.slow_start(edit, node, bandwidth);
            receipt.text.push_str("; its links are slow until it has caught up");
        }

        // The links of an added node can be undone only together with the node.
        if !edit.can_end || matches!(edit.kind, Fault::Add { .. }) {
            self.drop_overridden_link_changes(edit.kind);
        }
        self.update_network_after(edit.kind);
        receipt
    }

    /// Applies the edit that reverts a change which has ended, such as the removal of an added
    /// node.
    pub(super) fn revert_by(&mut self, at: Duration, kind: &Fault, is_manual: bool) {
        self.announce_beginning(kind, is_manual);
        let edit = Beginning::permanent(at, kind, is_manual);
        self.add_to_history(edit);
        self.apply_edit(edit);
        self.update_network_after(kind);
    }

    /// Lets each other node send a new node only `bandwidth` bytes per second until it has caught
    /// up.
    fn slow_start(&mut self, addition: Beginning<'_>, node: u32, bandwidth: u64) {
        let change = LinkChange::bandwidth(bandwidth);
        let kind = Fault::Link { change, from: Selection::All, to: node.into(), one_way: true };

        let entry = self.add_watched_fault(
            Beginning { kind: &kind, duration: Some(SLOW_START), ..addition },
            Effect::Fault { kind: kind.clone(), released: BTreeSet::new() },
            Ending::CatchUp(node),
        );
        self.apply_fault(entry.id, &kind);
    }

    /// Makes the links that an edit creates, and queues the actions that bring the nodes up to
    /// date.
    fn update_network_after(&mut self, edit: &Fault) {
        // A new link must first let traffic through, because it may have been removed before.
        let new_links = edit.new_links(self.count);
        for &(from, to) in &new_links {
            self.links.open(from, to);
            self.groups.take();
        }
        self.update_network();

        // Only now, with the link open and a new node started, can one end dial the other. The dial
        // is remembered, so that it is repeated after a restart.
        for (from, to) in new_links {
            self.actions.push(BackendAction::Connect(from, to));
            self.links.add_dial(from, to);
        }

        if let Fault::Remove(nodes) = edit {
            self.actions.extend(nodes.iter(self.count).map(BackendAction::Removed));
        }
    }

    /// Applies the part of an edit that depends on its kind, which is everything but making its new
    /// links.
    fn apply_edit(&mut self, edit: Beginning<'_>) -> CommandEffect {
        match *edit.kind {
            Fault::Add { node, .. } => {
                self.admit_node(edit.at, node);
                if edit.can_end {
                    self.add_change(edit, Effect::Added(node));
                }
                return CommandEffect::Newcomer(node);
            }
            Fault::Remove(ref nodes) => {
                self.should_run.retain(|node| !nodes.contains(*node));
                self.removed_nodes.extend(nodes.iter(self.count));
                self.drop_entries_of_removed(edit.at, nodes);
            }
            Fault::Connect { from, to } => {
                self.add_link_change(edit, from, to, true);
                return CommandEffect::Link(from, to);
            }
            Fault::Unlink { from, to } => {
                self.add_link_change(edit, from, to, false);
                self.actions.extend([
                    BackendAction::Disconnect(from, to),
                    BackendAction::Disconnect(to, from),
                ]);
                self.links.remove(from, to);
            }
            Fault::Mine { blocks, node } => {
                let mine = BackendAction::Control(node, NodeAction::Command(Command::MineBlock));
                self.actions.extend(repeat_n(mine, blocks as usize));
            }
            Fault::HashPower { share, node } => {
                return self.set_hash_rate(edit, node, self.rate_for_share(node, share));
            }
            Fault::HashRate { rate, node } => return self.set_hash_rate(edit, node, rate),
            Fault::Mining { is_on, ref nodes } => return self.switch_miners(edit, nodes, is_on),
            Fault::Traffic(is_on) => self.switch_payments(edit, is_on),
            // The entry is needed in any case, because a restarted node has to be paused again.
            Fault::PauseSync { node } => {
                self.add_change(edit, Effect::PausedSync(node));
                self.update_sync(node);
            }
            _ => {}
        }
        CommandEffect::Nothing
    }

    /// Lets the addition or removal of a link end, unless it leaves the link as it is.
    fn add_link_change(&mut self, edit: Beginning<'_>, from: u32, to: u32, exists: bool) {
        if edit.can_end && exists != self.links.is_linked(from, to) {
            self.add_change(edit, Effect::Link { from, to, exists });
        }
    }

    /// Makes `node` one of the nodes that should run, and creates it first if its index is new.
    fn admit_node(&mut self, at: Duration, node: u32) {
        for new in self.count..=node {
            self.actions.push(BackendAction::AddNode);
            // A new node mines only if it is given hash power.
            self.miners.start_with(new, 0);
        }
        self.grow_to(node + 1);
        self.let_run(at, &node.into());
    }

    /// Drops the undo entries that are moot once these nodes are removed.
    fn drop_entries_of_removed(&mut self, at: Duration, removed: &Selection) {
        let is_one_node_left = self.should_run.len() == 1;
        let ended = self.in_force.remove(&mut |entry| is_moot(entry, removed, is_one_node_left));

        for entry in &ended {
            self.record_end(at, entry);
        }
    }

    /// Drops the undo entries of the links that `edit` makes or removes. The edit can't be undone,
    /// so it overrides earlier changes to these links.
    fn drop_overridden_link_changes(&mut self, edit: &Fault) {
        let links = match *edit {
            Fault::Unlink { from, to } => vec![(from, to)],
            _ => edit.new_links(self.count),
        };

        self.in_force.remove(&mut |entry| match entry.effect {
            Effect::Link { from, to, .. } => {
                links.contains(&(from, to)) || links.contains(&(to, from))
            }
            _ => false,
        });
    }
}

/// Returns whether an undo entry has lost its point because the nodes in `removed` are gone.
fn is_moot(entry: &Entry, removed: &Selection, is_one_node_left: bool) -> bool {
    match entry.effect {
        // Undoing the addition of the only node that is left would leave the run without any.
        Effect::Added(node) => is_one_node_left || removed.contains(node),
        Effect::Ban { node, .. } | Effect::PausedSync(node) => removed.contains(node),
        // A throttle on a node's links that was to last until the node has caught up.
        _ => matches!(entry.ending, Ending::CatchUp(node) if removed.contains(node)),
    }
}
