//! Derives the hash rate of each node from its base rate, a switch and any loan.
//!
//! The entries in force apply in order, so the latest one shows at once: a loan starts a stopped
//! miner, a stop halts an attacker, and a new rate takes the place of a loan.

use super::in_force::{Effect, InForce, MinerSetting};
use rumormill_node::proto::Mining;
use std::collections::BTreeMap;

#[derive(Clone, Copy)]
struct Miner {
    base: u64,
    is_on: bool,
    loan: Option<u64>,
}

impl Miner {
    const fn at(base: u64) -> Self {
        Self { base, is_on: true, loan: None }
    }

    const fn with(self, setting: MinerSetting) -> Self {
        match setting {
            MinerSetting::Rate(rate) => Self::at(rate),
            MinerSetting::Switch(is_on) => Self { is_on, ..self },
        }
    }

    fn rate(self) -> u64 {
        if self.is_on { self.loan.unwrap_or(self.base) } else { 0 }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Loans {
    Counted,
    Ignored,
}

/// The planned, changed and applied hash rates of all nodes, in hashes per second.
pub(super) struct Miners {
    /// The hash rate with which each node starts, by index.
    planned: Vec<u64>,
    /// The mining settings of the nodes for which they have permanently changed from the plan.
    settled: BTreeMap<u32, Miner>,
    /// The hash rate that each node was last told to use, and is told again when it restarts.
    pub applied: BTreeMap<u32, u64>,
}

impl Miners {
    pub(super) fn new(planned: Vec<u64>) -> Self {
        Self { planned, settled: BTreeMap::new(), applied: BTreeMap::new() }
    }

    pub(super) fn planned_rate(&self, node: u32) -> u64 {
        self.planned.get(node as usize).copied().unwrap_or(0)
    }

    /// Returns the hash rate of all planned miners together, for which the first difficulty is
    /// chosen.
    pub(super) fn planned_total(&self) -> u64 {
        match self.planned.iter().sum() {
            0 => Mining::DEFAULT_TRIES,
            total => total,
        }
    }

    pub(super) fn planned_mean(&self) -> u64 {
        let miners = self.planned.iter().filter(|rate| **rate > 0).count() as u64;
        self.planned_total() / miners.max(1)
    }

    pub(super) fn applied_rate(&self, node: u32) -> u64 {
        self.applied.get(&node).copied().unwrap_or(self.planned_rate(node))
    }

    /// Returns the hash rate that a node should have under the faults and changes in force.
    pub(super) fn rate(&self, node: u32, in_force: &InForce) -> u64 {
        self.derive(node, in_force, Loans::Counted).rate()
    }

    /// Returns the hash rate that a node would have if its mining were switched on.
    pub(super) fn rate_when_on(&self, node: u32, in_force: &InForce) -> u64 {
        self.derive(node, in_force, Loans::Counted).with(MinerSetting::Switch(true)).rate()
    }

    /// Returns the hash rate that a resumed run should give a node, which excludes borrowed hash
    /// power, or `None` if that is the planned one.
    pub(super) fn lasting_rate(&self, node: u32, in_force: &InForce) -> Option<u64> {
        let rate = self.derive(node, in_force, Loans::Ignored).rate();
        (self.settled.contains_key(&node) || rate != self.planned_rate(node)).then_some(rate)
    }

    /// Makes a node's mining setting permanent. The entries in force still apply on top of it.
    pub(super) fn settle(&mut self, node: u32, setting: MinerSetting) {
        self.settled.insert(node, self.settled(node).with(setting));
    }

    /// Makes the settings permanent that the changes in force give a node.
    pub(super) fn settle_in_force(&mut self, node: u32, in_force: &InForce) {
        self.settled.insert(node, self.derive(node, in_force, Loans::Ignored));
    }

    /// Overrides a node's planned hash rate before it starts.
    pub(super) fn start_with(&mut self, node: u32, rate: u64) {
        self.settle(node, MinerSetting::Rate(rate));
        self.applied.insert(node, rate);
    }

    fn settled(&self, node: u32) -> Miner {
        self.settled.get(&node).copied().unwrap_or(Miner::at(self.planned_rate(node)))
    }

    fn derive(&self, node: u32, in_force: &InForce, loans: Loans) -> Miner {
        let mut miner = self.settled(node);
        for entry in in_force.iter() {
            match entry.effect {
                Effect::Mining(ref settings) => {
                    if let Ok(position) = settings.binary_search_by_key(&node, |(miner, _)| *miner)
                    {
                        miner = miner.with(settings[position].1);
                    }
                }
                Effect::DoubleSpend { attacker, loan: Some(loan) }
                    if attacker == node && loans == Loans::Counted =>
                {
                    miner = Miner { is_on: true, loan: Some(loan), ..miner };
                }
                _ => {}
            }
        }
        miner
    }
}
