//! Faults that change a run for good: added and removed nodes and links, and the speed of miners. Single payments, blocks on
//! request and double spends begin here too.
//!
//! [`Edits`] is the only record of these changes. A command that has gone straight to a node, from a key or by RPC, is added to it
//! afterwards.

use super::FaultScheduler;
use crate::limits::{MAX_HASH_POWER, MAX_SIMULATED_NODES, MAX_TRIES};
use crate::preset::{Fault, Payment, Plan, TimedFault, TimelineEntry};
use crate::run::backend::{Action, NodeAction};
use rumormill_node::link::{LinkConditions, MILLION};
use rumormill_node::proto::{Command, Mining};
use std::collections::{BTreeMap, BTreeSet};
use std::iter::repeat_n;
use std::time::Duration;

/// What differs from the plan. A node that starts again has the configuration of the plan, and is told these again.
pub(super) struct Edits {
    /// Added links, each with the node that dials first.
    pub(super) links: BTreeSet<(u32, u32)>,
    /// Nodes that were removed at some time. Those that should run have been added again.
    pub(super) removed_nodes: BTreeSet<u32>,
    /// Both directions of removed links. They are cut, because their nodes still dial each other.
    pub(super) removed_links: BTreeSet<(u32, u32)>,
    /// Changed hashes per second.
    pub(super) hash_rates: BTreeMap<u32, u64>,
    /// Those of the nodes whose mining the user has stopped, from before that.
    pub(super) rates_before_stop: BTreeMap<u32, u64>,
    planned_rates: Vec<u64>,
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
            hash_rates: BTreeMap::new(),
            rates_before_stop: BTreeMap::new(),
            planned_rates: plan.hash_rates.clone(),
            block_time: plan.block_time,
            has_proof_of_work: plan.has_proof_of_work,
            mines_on_request: plan.has_proof_of_work || plan.block_time.is_zero(),
            adversaries: plan.adversaries.clone(),
            added_links: plan.added_links,
        }
    }

    pub(super) fn hash_rate(&self, node: u32) -> u64 {
        self.hash_rates.get(&node).or(self.planned_rates.get(node as usize)).copied().unwrap_or(0)
    }

    /// The hashes per second with which a node takes up mining again; `None` if it has never mined.
    pub(super) fn usual_rate(&self, node: u32) -> Option<u64> {
        self.rates_before_stop.get(&node).or(self.planned_rates.get(node as usize)).copied().filter(|rate| *rate > 0)
    }

    /// `None` if the plan has no miners.
    pub(super) fn mean_planned_rate(&self) -> Option<u64> {
        let miners = self.planned_rates.iter().filter(|rate| **rate > 0).count() as u64;
        self.planned_rates.iter().sum::<u64>().checked_div(miners)
    }

    /// What a node that has started has to be told.
    pub(super) fn after_start(&self, node: u32) -> impl Iterator<Item = Action> {
        // The other end may have had no address when the link was added.
        let links = self.links.iter().filter(move |(from, to)| *from == node || *to == node);
        let mining = self.hash_rates.get(&node).map(|tries| mine(node, *tries));
        links.map(|(from, to)| Action::Connect(*from, *to)).chain(mining)
    }
}

pub(super) fn mine(node: u32, tries_per_second: u64) -> Action {
    Action::Control(node, NodeAction::Command(Command::Mine((tries_per_second > 0).then_some(Mining { tries_per_second }))))
}

impl FaultScheduler {
    /// # Errors
    /// A message for the user if the edit would have no effect.
    pub(super) fn check_edit(&self, fault: &Fault) -> Result<(), String> {
        let name = |node| self.names.of(node);
        let is_linked = |from, to| self.linked.contains(&(from, to));
        Err(match *fault {
            _ if fault.pair().is_some_and(|(first, second)| first == second) => "choose two different nodes".to_owned(),
            Fault::Add { node, .. } if node > self.count => format!("the next node is n{}", self.count),
            Fault::Add { node, .. } if self.should_run.contains(&node) => {
                format!("{} exists already: add n{}", name(node), self.count)
            }
            Fault::Add { node, .. } if node >= MAX_SIMULATED_NODES => format!("a run has at most {MAX_SIMULATED_NODES} nodes"),
            Fault::Remove(ref nodes) if self.should_run.iter().all(|node| nodes.contains(*node)) => {
                "a run needs at least one node".to_owned()
            }
            Fault::Unlink { from, to } if !is_linked(from, to) => format!("{} and {} are not linked", name(from), name(to)),
            Fault::HashPower { .. } if !self.edits.has_proof_of_work => {
                "only miners with proof of work can change their speed".to_owned()
            }
            Fault::HashPower { node, share: 1.. } if self.other_hash_rate(node) == 0 => {
                format!("no other node mines, so {} has all of the hash power or none", name(node))
            }
            Fault::DoubleSpend { attacker, .. } if self.edits.adversaries.contains(&attacker) => {
                format!("{} is already an adversary: choose an honest miner", name(attacker))
            }
            Fault::DoubleSpend { attacker, .. } if self.edits.hash_rate(attacker) == 0 => {
                format!("{} does not mine: give it hash power first", name(attacker))
            }
            Fault::Mine { .. } if !self.edits.mines_on_request => {
                "only a block with proof of work can be mined on request".to_owned()
            }
            Fault::DoubleSpend { attacker: node, .. } | Fault::Pay { from: node, .. } | Fault::Mine { node, .. } => {
                return self.check_running(node);
            }
            _ => return Ok(()),
        })
    }

    /// A node was told to mine with so many hashes per second. Returns whether a preset can express that.
    pub(in crate::run) fn note_hash_rate(&mut self, at: Duration, node: u32, tries: u64) -> bool {
        self.edits.hash_rates.insert(node, tries);

        let all = u128::from(self.other_hash_rate(node)) + u128::from(tries);
        let share = (u128::from(tries) * u128::from(MILLION) / all.max(1)) as u32;
        if share > MAX_HASH_POWER {
            return false;
        }
        self.note_manual(at, Fault::HashPower { share, node });
        true
    }

    /// A node was told to connect to another. Returns whether that makes a link: nothing gets through a removed one, whoever dials.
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

    fn note_manual(&mut self, at: Duration, kind: Fault) {
        self.manual.push(TimelineEntry { at, fault: TimedFault { kind, duration: None } });
    }

    /// The hashes per second of all other running nodes.
    fn other_hash_rate(&self, node: u32) -> u64 {
        (0..self.count).filter(|other| *other != node && self.is_running(*other)).map(|other| self.edits.hash_rate(other)).sum()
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
    pub(super) fn edit(&mut self, at: Duration, fault: &Fault) {
        match *fault {
            Fault::Add { node, .. } => {
                // A new node mines only if it is given hash power.
                for new in self.count..=node {
                    self.actions.push(Action::AddNode);
                    self.edits.hash_rates.insert(new, 0);
                }
                self.grow(node + 1);
                self.release(at, &node.into());
            }
            Fault::Remove(ref nodes) => {
                self.should_run.retain(|node| !nodes.contains(*node));
                self.edits.removed_nodes.extend(nodes.iter(self.count));
            }
            Fault::Unlink { from, to } => {
                self.actions.extend([Action::Disconnect(from, to), Action::Disconnect(to, from)]);
                self.remove_link(from, to);
            }
            Fault::Mine { blocks, node } => {
                let mine = Action::Control(node, NodeAction::Command(Command::MineBlock));
                self.actions.extend(repeat_n(mine, blocks as usize));
            }
            Fault::HashPower { share, node } => {
                let (others, rest) = (u128::from(self.other_hash_rate(node)), u128::from(MILLION.saturating_sub(share).max(1)));
                let tries = (others * u128::from(share)).div_ceil(rest).min(MAX_TRIES.into()) as u64;
                self.edits.hash_rates.insert(node, tries);
                self.actions.push(mine(node, tries));
            }
            Fault::Pay { amount, from, to, fee } => {
                self.actions.push(Action::Pay(Payment { gap: Duration::ZERO, from, to, amount, fee }))
            }
            Fault::DoubleSpend { attacker, attempt } => self.actions.push(Action::DoubleSpend(attacker, attempt)),
            _ => {}
        }
        let links = fault.new_links(self.count);
        for (from, to) in &links {
            self.open_link(*from, *to);
        }
        self.update_network(fault.changes_links());
        // After the start of a new node, and after the end of a cut.
        self.actions.extend(links.iter().map(|(from, to)| Action::Connect(*from, *to)));
        self.edits.links.extend(links);
        if let Fault::Remove(nodes) = fault {
            self.actions.extend(nodes.iter(self.count).map(Action::Removed));
        }
    }
}
