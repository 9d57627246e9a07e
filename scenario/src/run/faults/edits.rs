//! Edits: the faults that act once and have no duration. They add or remove nodes and links, change
//! the speed of miners, make single payments, mine blocks on request and begin double spends.
//!
//! An edit by the preset is permanent. An edit by the user (a *manual* one) can be undone if it
//! leaves an *undo entry* in the scheduler's `in_force` list:
//!
//! | Manual edit | Its undo entry | Made by |
//! |---|---|---|
//! | `Add` | `Effect::Added` | `apply_edit` |
//! | `HashPower` | `Effect::Mining` | `apply_edit` |
//! | `Connect`, `Unlink` | `Effect::Link` | `begin` in `commands.rs`, before the edit |
//!
//! The links themselves are kept by the scheduler's `LinkTable`. A command that has gone straight
//! to a node, from a key or by RPC, is recorded there afterwards.

use super::FaultScheduler;
use super::in_force::{Effect, Ending, Entry, MinerSetting};
use crate::limits::MAX_SIMULATED_NODES;
use crate::preset::{Fault, PaymentOrder, Plan, TimedFault, TimelineEntry};
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::{CommandEffect, Refusal};
use crate::values::Selection;
use rumormill_node::proto::Command;
use std::collections::BTreeSet;
use std::iter::repeat_n;
use std::time::Duration;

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
            Fault::DoubleSpend { attacker, .. } => self.check_double_spender(attacker),
            Fault::Mine { .. } if !self.rules.mines_on_request => {
                Err(Refusal::NEEDS_PROOF_OF_WORK.to_string())
            }
            Fault::Mine { node, .. } | Fault::Pay { from: node, .. } => self.check_running(node),
            _ => Ok(()),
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

    fn check_double_spender(&self, attacker: u32) -> Result<(), String> {
        let name = self.names.of(attacker);
        if self.rules.adversaries.contains(&attacker) {
            return Err(format!("{name} is already an adversary: choose an honest miner"));
        }
        if self.miners.applied_rate(attacker) == 0 {
            return Err(format!("{name} does not mine: give it hash power first"));
        }
        self.check_running(attacker)
    }

    /// Records that a node was told to connect to another. Returns whether that makes a link:
    /// nothing gets through a removed one, whoever dials.
    pub(in crate::run) fn note_link(&mut self, at: Duration, from: u32, to: u32) -> bool {
        if from == to || self.links.is_removed(from, to) {
            return false;
        }

        // The link is listed once the nodes have connected; see `add_link`.
        self.links.add_dial(from, to);
        self.note_manual(at, Fault::Connect { from, to });
        true
    }

    /// Records that a node was told to forget the address of another, so that it isn't told to dial
    /// that node again after a restart.
    pub(in crate::run) fn forget_link(&mut self, from: u32, to: u32) {
        self.links.forget_dial(from, to);
    }

    /// Adds a change that has already happened to the manual faults, which a saved preset replays.
    pub(super) fn note_manual(&mut self, at: Duration, kind: Fault) {
        self.manual.push(TimelineEntry { at, fault: TimedFault { kind, duration: None } });
    }

    /// Applies an edit, and returns its effect for the receipt. `is_manual` says whether the user
    /// asked for it, rather than the preset.
    pub(super) fn edit(&mut self, at: Duration, fault: &Fault, is_manual: bool) -> CommandEffect {
        let effect = self.apply_edit(at, fault, is_manual);

        // The links of an added node can be undone only together with the node.
        let can_undo_links = is_manual && !matches!(fault, Fault::Add { .. });
        if !can_undo_links {
            self.drop_overridden_link_changes(fault);
        }

        self.update_network_after(fault);
        effect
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
    fn apply_edit(&mut self, at: Duration, fault: &Fault, is_manual: bool) -> CommandEffect {
        match *fault {
            Fault::Add { node, .. } => {
                self.admit_node(at, node);
                if is_manual {
                    self.add_change(at, Effect::Added(node), fault.named(&self.names));
                }
                CommandEffect::Newcomer(node)
            }
            Fault::Remove(ref nodes) => {
                self.should_run.retain(|node| !nodes.contains(*node));
                self.removed_nodes.extend(nodes.iter(self.count));
                self.drop_entries_of_removed(at, nodes);
                CommandEffect::Nothing
            }
            Fault::Connect { from, to } => CommandEffect::Link(from, to),
            Fault::Unlink { from, to } => {
                self.actions.extend([
                    BackendAction::Disconnect(from, to),
                    BackendAction::Disconnect(to, from),
                ]);
                self.links.remove(from, to);
                CommandEffect::Nothing
            }
            Fault::Mine { blocks, node } => {
                let mine = BackendAction::Control(node, NodeAction::Command(Command::MineBlock));
                self.actions.extend(repeat_n(mine, blocks as usize));
                CommandEffect::Nothing
            }
            Fault::HashPower { share, node } => {
                let rate = self.rate_for_share(node, share);
                if is_manual {
                    let effect = Effect::Mining(vec![(node, MinerSetting::Rate(rate))]);
                    self.add_change(at, effect, fault.named(&self.names));
                } else {
                    self.set_permanent_hash_rate(node, rate);
                }
                self.apply_hash_rate(node);
                CommandEffect::Mining(vec![(node, rate)])
            }
            Fault::Pay { amount, from, to, fee } => {
                let payment = PaymentOrder { gap: Duration::ZERO, from, to, amount, fee };
                self.actions.push(BackendAction::Pay(payment));
                CommandEffect::Nothing
            }
            Fault::DoubleSpend { attacker, attempt } => {
                self.begin_double_spend(at, attacker, attempt, is_manual)
            }
            _ => CommandEffect::Nothing,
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
            self.record_manual_duration(at, entry);
        }
    }

    /// Drops the undo entries of the links that `edit` makes or removes. The edit can't be undone,
    /// so it overrides what the user has done to these links.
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
        Effect::Ban { node, .. } => removed.contains(node),
        // A throttle on a node's links that was to last until the node has caught up.
        _ => matches!(entry.ending, Ending::CatchUp(node) if removed.contains(node)),
    }
}
