//! Faults that change a run for good: added and removed nodes and links, and the speed of miners.
//! Single payments, blocks on request and double spends begin here too.
//!
//! [`Edits`] records the nodes and links. A command that has gone straight to a node, from a key or
//! by RPC, is added to it afterwards.

use super::FaultScheduler;
use super::in_force::{Effect, Ending, MinerSetting};
use crate::limits::MAX_SIMULATED_NODES;
use crate::preset::{Fault, Payment, Plan, TimedFault, TimelineEntry};
use crate::run::backend::{Action, NodeAction};
use crate::state::model::{Began, Refusal};
use crate::values::Selection;
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::Command;
use std::collections::BTreeSet;
use std::iter::repeat_n;
use std::time::Duration;

/// What differs from the plan. A node that starts again has the configuration of the plan, and is
/// told these again.
pub(super) struct Edits {
    /// Added links, each with the node that dials first.
    pub(super) links: BTreeSet<(u32, u32)>,
    /// Nodes that were removed at some time. Those that should run have been added again.
    pub(super) removed_nodes: BTreeSet<u32>,
    /// Both directions of removed links. They are cut, because their nodes still dial each other.
    pub(super) removed_links: BTreeSet<(u32, u32)>,
    pub(super) block_time: Duration,
    pub(super) has_proof_of_work: bool,
    /// A chain without miners has proofs of work too.
    pub(super) mines_on_request: bool,
    pub(super) adversaries: BTreeSet<u32>,
    pub(super) added_links: LinkConditions,
}

impl Edits {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            links: BTreeSet::new(),
            removed_nodes: BTreeSet::new(),
            removed_links: BTreeSet::new(),
            block_time: plan.block_time,
            has_proof_of_work: plan.has_proof_of_work,
            mines_on_request: plan.has_proof_of_work || plan.block_time.is_zero(),
            adversaries: plan.adversaries.clone(),
            added_links: plan.added_links,
        }
    }

    /// The dials that follow the start of a node.
    pub(super) fn after_start(&self, node: u32) -> impl Iterator<Item = Action> {
        // The other end may have had no address when the link was added.
        let links = self.links.iter().filter(move |(from, to)| *from == node || *to == node);
        links.map(|(from, to)| Action::Connect(*from, *to))
    }
}

impl FaultScheduler {
    /// # Errors
    /// A message for the user if the edit would have no effect.
    pub(super) fn check_edit(&self, fault: &Fault) -> Result<(), String> {
        let name = |node| self.names.of(node);
        let is_linked = |from, to| self.linked.contains(&(from, to));
        Err(match *fault {
            _ if fault.pair().is_some_and(|(first, second)| first == second) => {
                "choose two different nodes".to_owned()
            }
            Fault::Add { node, .. } if node > self.count => {
                format!("the next node is n{}", self.count)
            }
            Fault::Add { node, .. } if self.should_run.contains(&node) => {
                format!("{} exists already: add n{}", name(node), self.count)
            }
            Fault::Add { node, .. } if node >= MAX_SIMULATED_NODES => {
                format!("a run has at most {MAX_SIMULATED_NODES} nodes")
            }
            Fault::Remove(ref nodes)
                if self.should_run.iter().all(|node| nodes.contains(*node)) =>
            {
                "a run needs at least one node".to_owned()
            }
            Fault::Unlink { from, to } if !is_linked(from, to) => {
                format!("{} and {} are not linked", name(from), name(to))
            }
            Fault::HashPower { .. } if !self.edits.mines_on_request => {
                "only miners with proof of work can change their speed".to_owned()
            }
            Fault::HashPower { node, share: 1.. }
                if self.other_hash_rate(node) == 0 && self.miners.applied_rate(node) > 0 =>
            {
                format!("no other node mines, so {} has all of the hash power or none", name(node))
            }
            Fault::DoubleSpend { attacker, .. } if self.edits.adversaries.contains(&attacker) => {
                format!("{} is already an adversary: choose an honest miner", name(attacker))
            }
            Fault::DoubleSpend { attacker, .. } if self.miners.applied_rate(attacker) == 0 => {
                format!("{} does not mine: give it hash power first", name(attacker))
            }
            Fault::Mine { .. } if !self.edits.mines_on_request => {
                Refusal::NEEDS_PROOF_OF_WORK.to_string()
            }
            Fault::DoubleSpend { attacker: node, .. }
            | Fault::Pay { from: node, .. }
            | Fault::Mine { node, .. } => {
                return self.check_running(node);
            }
            _ => return Ok(()),
        })
    }

    /// A node was told to connect to another. Returns whether that makes a link: nothing gets
    /// through a removed one, whoever dials.
    pub(in crate::run) fn note_link(&mut self, at: Duration, from: u32, to: u32) -> bool {
        if from == to || self.edits.removed_links.contains(&(from, to)) {
            return false;
        }
        // Faults apply to it once the nodes have connected; see `add_link`.
        self.edits.links.insert((from, to));
        self.note_manual(at, Fault::Connect { from, to });
        true
    }

    /// A node was told to forget the address of another, so it isn't told again to dial it.
    pub(in crate::run) fn forget_link(&mut self, from: u32, to: u32) {
        self.edits.links.remove(&(from, to));
    }

    pub(super) fn note_manual(&mut self, at: Duration, kind: Fault) {
        self.manual.push(TimelineEntry { at, fault: TimedFault { kind, duration: None } });
    }

    pub(super) fn open_link(&mut self, from: u32, to: u32) {
        for pair in [(from, to), (to, from)] {
            self.default_links.entry(pair).or_insert(self.edits.added_links);
            self.linked.insert(pair);
            self.edits.removed_links.remove(&pair);
        }
    }

    pub(super) fn remove_link(&mut self, from: u32, to: u32) {
        for pair in [(from, to), (to, from)] {
            self.default_links.entry(pair).or_insert(self.edits.added_links);
            self.linked.remove(&pair);
            self.edits.links.remove(&pair);
            self.edits.removed_links.insert(pair);
        }
    }

    /// Carries out an edit.
    pub(super) fn edit(&mut self, at: Duration, fault: &Fault, is_users: bool) -> Began {
        let mut began = Began::Nothing;
        match *fault {
            Fault::Add { node, .. } => {
                // A new node mines only if it is given hash power.
                for new in self.count..=node {
                    self.actions.push(Action::AddNode);
                    self.miners.start_with(new, 0);
                }
                self.grow(node + 1);
                self.release(at, &node.into());
                if is_users {
                    self.add_change(at, Effect::Added(node), fault.named(&self.names));
                }
                began = Began::Newcomer(node);
            }
            Fault::Remove(ref nodes) => {
                self.should_run.retain(|node| !nodes.contains(*node));
                self.edits.removed_nodes.extend(nodes.iter(self.count));
                self.settle_removal(at, nodes);
            }
            Fault::Unlink { from, to } => {
                self.actions.extend([Action::Disconnect(from, to), Action::Disconnect(to, from)]);
                self.remove_link(from, to);
                if !is_users {
                    self.settle_link(from, to);
                }
            }
            Fault::Mine { blocks, node } => {
                let mine = Action::Control(node, NodeAction::Command(Command::MineBlock));
                self.actions.extend(repeat_n(mine, blocks as usize));
            }
            Fault::HashPower { share, node } => {
                let rate = self.rate_for_share(node, share);
                if is_users {
                    self.add_change(
                        at,
                        Effect::Mining(vec![(node, MinerSetting::Rate(rate))]),
                        fault.named(&self.names),
                    );
                } else {
                    self.settle_hash_rate(node, rate);
                }
                self.apply_hash_rate(node);
                began = Began::Mining(vec![(node, rate)]);
            }
            Fault::Pay { amount, from, to, fee } => self.actions.push(Action::Pay(Payment {
                gap: Duration::ZERO,
                from,
                to,
                amount,
                fee,
            })),
            Fault::DoubleSpend { attacker, attempt } => {
                began = self.begin_race(at, attacker, attempt, is_users)
            }
            Fault::Connect { from, to } => began = Began::Link(from, to),
            _ => {}
        }
        let links = fault.new_links(self.count);
        for (from, to) in &links {
            self.open_link(*from, *to);
            if !is_users || matches!(fault, Fault::Add { .. }) {
                self.settle_link(*from, *to);
            }
        }
        self.update_network(fault.changes_links());
        // After the start of a new node, and after the end of a cut.
        self.actions.extend(links.iter().map(|(from, to)| Action::Connect(*from, *to)));
        self.edits.links.extend(links);
        if let Fault::Remove(nodes) = fault {
            self.actions.extend(nodes.iter(self.count).map(Action::Removed));
        }
        began
    }

    /// Ends the entries that removed nodes leave nothing to undo of: their addition, their slow
    /// start and their bans.
    fn settle_removal(&mut self, at: Duration, removed: &Selection) {
        // Undoing the addition of the only node that is left would leave the run without any.
        let is_last = self.should_run.len() == 1;
        let ended = self.in_force.remove(&mut |entry| match (&entry.effect, entry.ending) {
            (&Effect::Added(node), _) => is_last || removed.contains(node),
            (&Effect::Ban { node, .. }, _) | (_, Ending::CatchUp(node)) => removed.contains(node),
            _ => false,
        });

        for entry in &ended {
            self.record_end(at, entry);
            self.shorten_manual(at, entry);
        }
        if ended.iter().any(|entry| entry.fault().is_some()) {
            self.update_network(true);
        }
    }

    /// An edit that can't be undone has decided whether two nodes are linked, so the user's earlier
    /// ones no longer matter.
    fn settle_link(&mut self, a: u32, b: u32) {
        self.in_force
            .remove(&mut |entry| matches!(entry.effect, Effect::Link { from, to, .. } if [(a, b), (b, a)].contains(&(from, to))));
    }
}
