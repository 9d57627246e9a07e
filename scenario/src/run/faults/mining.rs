//! Changes how fast nodes mine, and tells them the rates that follow from that.

use super::in_force::{Effect, MinerSetting};
use super::{Beginning, FaultScheduler};
use crate::limits::MAX_TRIES;
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::{CommandEffect, Refusal};
use crate::values::Selection;
use rumormill_node::link::MILLION;
use rumormill_node::proto::{Command, Mining};

pub(super) fn mine(node: u32, tries_per_second: u64) -> BackendAction {
    BackendAction::Control(
        node,
        NodeAction::Command(Command::Mine(
            (tries_per_second > 0).then_some(Mining { tries_per_second }),
        )),
    )
}

impl FaultScheduler {
    /// Checks that stopping or resuming the mining of these nodes would change anything.
    pub(super) fn check_switch(&self, nodes: &Selection, is_on: bool) -> Result<(), Refusal> {
        if let Some(node) = nodes.single() {
            self.check_member(node)?;
        }
        if !self.settings_to_switch(nodes, is_on).is_empty() {
            return Ok(());
        }

        let name = nodes.named(&self.names);
        Err(Refusal::Needless(match (nodes, is_on) {
            (Selection::All, true) if self.rules.block_time.is_zero() => {
                "this cluster has no miners: name a node".to_owned()
            }
            (Selection::All, true) => "all miners are mining already".to_owned(),
            (Selection::All, false) => "no node is mining".to_owned(),
            (_, true) => format!("mining is on already for {name}"),
            (_, false) => format!("mining is off already for {name}"),
        }))
    }

    pub(super) fn check_hash_rate(&self, node: u32, rate: u64) -> Result<(), Refusal> {
        self.check_member(node)?;
        if rate == self.miners.applied_rate(node) {
            let name = self.names.of(node);
            return Err(Refusal::Needless(format!("{name} has that hash rate already")));
        }
        Ok(())
    }

    fn check_member(&self, node: u32) -> Result<(), String> {
        if self.should_run.contains(&node) {
            Ok(())
        } else {
            Err("it is not a part of the run: choose another node".to_owned())
        }
    }

    /// Stops the mining of these nodes, or resumes each at the rate that it had.
    pub(super) fn switch_miners(
        &mut self,
        change: Beginning<'_>,
        nodes: &Selection,
        is_on: bool,
    ) -> CommandEffect {
        self.change_mining(change, self.settings_to_switch(nodes, is_on));
        CommandEffect::Mining(self.update_mining())
    }

    /// Has a node mine with `rate` hashes per second.
    pub(super) fn set_hash_rate(
        &mut self,
        change: Beginning<'_>,
        node: u32,
        rate: u64,
    ) -> CommandEffect {
        self.change_mining(change, vec![(node, MinerSetting::Rate(rate))]);
        self.apply_hash_rate(node);
        CommandEffect::Mining(vec![(node, rate)])
    }

    fn change_mining(&mut self, change: Beginning<'_>, settings: Vec<(u32, MinerSetting)>) {
        if change.can_end {
            return self.add_change(change, Effect::Mining(settings));
        }
        for (node, setting) in settings {
            self.change_mining_permanently(node, setting);
        }
    }

    /// Returns the settings that turn the mining of these nodes on or off, sorted by node.
    fn settings_to_switch(&self, nodes: &Selection, is_on: bool) -> Vec<(u32, MinerSetting)> {
        let is_named = *nodes != Selection::All;
        let mut settings = Vec::new();
        for node in nodes.iter(self.count).filter(|node| self.should_run.contains(node)) {
            if let Some(setting) = self.setting_to_switch(node, is_on, is_named) {
                settings.push((node, setting));
            }
        }
        settings
    }

    /// Returns the setting that turns a node's mining on or off, or `None` if the node is to stay
    /// as it is. `is_named` says whether the action names this node, rather than all.
    fn setting_to_switch(&self, node: u32, is_on: bool, is_named: bool) -> Option<MinerSetting> {
        match (is_on, self.miners.applied_rate(node)) {
            (false, 1..) => Some(MinerSetting::Switch(false)),
            (true, 0) => self.setting_to_start(node, is_named),
            _ => None,
        }
    }

    /// Returns the setting that makes a node start mining. A node that has never mined starts only
    /// if the action names it.
    fn setting_to_start(&self, node: u32, is_named: bool) -> Option<MinerSetting> {
        if self.miners.rate_when_on(node, &self.in_force) > 0 {
            return Some(MinerSetting::Switch(true));
        }
        match self.miners.planned_rate(node) {
            0 => is_named.then(|| MinerSetting::Rate(self.miners.planned_mean())),
            planned => Some(MinerSetting::Rate(planned)),
        }
    }

    /// Returns the hash rate that a node must be given when it starts, or `None` if it has only
    /// ever had the planned one.
    pub(in crate::run) fn changed_hash_rate(&self, node: u32) -> Option<u64> {
        self.miners.applied.get(&node).copied()
    }

    /// Changes a node's mining for good. That overrides any change of mining or loan of hash power
    /// in force, so undoing those doesn't affect this node.
    fn change_mining_permanently(&mut self, node: u32, setting: MinerSetting) {
        self.miners.settle_in_force(node, &self.in_force);
        self.miners.settle(node, setting);
        self.in_force.remove(&mut |entry| match &mut entry.effect {
            Effect::Mining(settings) => {
                settings.retain(|(miner, _)| *miner != node);
                settings.is_empty()
            }
            Effect::DoubleSpend { attacker, loan } if *attacker == node => {
                *loan = None;
                false
            }
            _ => false,
        });
    }

    /// Sends each node whose hash rate has changed its new rate. Returns those nodes with their
    /// rates.
    pub(super) fn update_mining(&mut self) -> Vec<(u32, u64)> {
        let mut changed = Vec::new();
        for node in 0..self.count {
            let rate = self.miners.rate(node, &self.in_force);
            if rate != self.miners.applied_rate(node) {
                self.apply_hash_rate(node);
                changed.push((node, rate));
            }
        }
        changed
    }

    pub(super) fn apply_hash_rate(&mut self, node: u32) {
        let rate = self.miners.rate(node, &self.in_force);
        self.miners.applied.insert(node, rate);
        self.actions.push(mine(node, rate));
    }

    /// Returns the hash rate that gives a node `share` of all hash power, in parts per million. If
    /// nobody else mines, it is a share of the planned total.
    pub(super) fn rate_for_share(&self, node: u32, share: u32) -> u64 {
        let rate = match self.other_hash_rate(node) {
            0 => (u128::from(self.miners.planned_total()) * u128::from(share))
                .div_ceil(MILLION.into()),
            others => (u128::from(others) * u128::from(share))
                .div_ceil(MILLION.saturating_sub(share).max(1).into()),
        };
        rate.min(MAX_TRIES.into()) as u64
    }

    /// Returns the combined hashes per second of all running nodes except `node`.
    pub(super) fn other_hash_rate(&self, node: u32) -> u64 {
        let others = (0..self.count).filter(|other| *other != node && self.is_running(*other));
        others.map(|other| self.miners.applied_rate(other)).sum()
    }
}
