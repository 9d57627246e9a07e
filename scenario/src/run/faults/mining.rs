//! Changes how fast nodes mine, and tells them the rates that follow from that.

use super::FaultScheduler;
use super::in_force::{Effect, MinerSetting};
use crate::limits::{MAX_HASH_POWER, MAX_TRIES};
use crate::preset::Fault;
use crate::run::backend::{BackendAction, NodeAction};
use crate::run::node_requests::describe_switch;
use crate::state::control::{Answer, CommandEffect, Receipt, Refusal};
use rumormill_node::link::MILLION;
use rumormill_node::proto::{Command, Mining};
use std::time::Duration;

pub(super) fn mine(node: u32, tries_per_second: u64) -> BackendAction {
    BackendAction::Control(
        node,
        NodeAction::Command(Command::Mine(
            (tries_per_second > 0).then_some(Mining { tries_per_second }),
        )),
    )
}

impl FaultScheduler {
    /// Stops or resumes one node's mining. Returns its new hash rate, or `None` if there is nothing
    /// to change.
    ///
    /// # Errors
    /// A message for the user if the node isn't in the run.
    pub(in crate::run) fn switch_miner(
        &mut self,
        at: Duration,
        node: u32,
        is_on: bool,
    ) -> Result<Option<u64>, String> {
        self.check_member(node)?;
        let Some(setting) = self.setting_to_switch(node, is_on, true) else { return Ok(None) };

        let name = self.names.of(node);
        self.change_mining(at, vec![(node, setting)], &name, describe_switch(&name, is_on));
        Ok(Some(self.miners.applied_rate(node)))
    }

    /// Stops all miners, or resumes each at the rate that it had.
    pub(in crate::run) fn switch_all_miners(&mut self, at: Duration, is_on: bool) -> Answer {
        let mut settings = Vec::new();
        for &node in &self.should_run {
            settings
                .extend(self.setting_to_switch(node, is_on, false).map(|setting| (node, setting)));
        }

        if settings.is_empty() {
            let reason = match is_on {
                true if self.rules.block_time.is_zero() => {
                    "this cluster has no miners: name a node"
                }
                true => "all miners are mining already",
                false => "no node is mining",
            };
            return Err(Refusal::Needless(reason.to_owned()));
        }

        let text = format!("all miners {} mining", if is_on { "start" } else { "stop" });
        Ok(self.change_mining(at, settings, "all miners", text))
    }

    /// Has a node mine with `rate` hashes per second, as a change that can be undone.
    pub(in crate::run) fn set_hash_rate(&mut self, at: Duration, node: u32, rate: u64) -> Answer {
        self.check_member(node)?;
        let name = self.names.of(node);
        if rate == self.miners.applied_rate(node) {
            return Err(Refusal::Needless(format!("{name} has that hash rate already")));
        }
        Ok(self.change_mining(
            at,
            vec![(node, MinerSetting::Rate(rate))],
            &name,
            describe_switch(&name, true),
        ))
    }

    fn check_member(&self, node: u32) -> Result<(), String> {
        if self.should_run.contains(&node) {
            Ok(())
        } else {
            Err("it is not a part of the run: choose another node".to_owned())
        }
    }

    /// Applies and announces an undoable change to the mining of some nodes. `who` is what the list
    /// of events calls them.
    fn change_mining(
        &mut self,
        at: Duration,
        settings: Vec<(u32, MinerSetting)>,
        who: &str,
        text: String,
    ) -> Receipt {
        let stops = settings.iter().all(|(_, setting)| *setting == MinerSetting::Switch(false));
        self.announce(
            None,
            format!("You had {who} {} mining", if stops { "stop" } else { "start" }),
        );

        self.add_change(at, Effect::Mining(settings), text.clone());
        Receipt { text, effect: CommandEffect::Mining(self.update_mining(at)) }
    }

    /// Returns the setting that turns a node's mining on or off, or `None` if the node is to stay
    /// as it is. `is_named` says whether the user chose this node, rather than all.
    fn setting_to_switch(&self, node: u32, is_on: bool, is_named: bool) -> Option<MinerSetting> {
        match (is_on, self.miners.applied_rate(node)) {
            (false, 1..) => Some(MinerSetting::Switch(false)),
            (true, 0) => self.setting_to_start(node, is_named),
            _ => None,
        }
    }

    /// Returns the setting that makes a node start mining. A node that has never mined starts only
    /// if the user has named it.
    fn setting_to_start(&self, node: u32, is_named: bool) -> Option<MinerSetting> {
        if self.miners.rate_when_on(node, &self.in_force) > 0 {
            return Some(MinerSetting::Switch(true));
        }
        match self.miners.planned_rate(node) {
            0 => is_named.then(|| MinerSetting::Rate(self.miners.planned_mean())),
            planned => Some(MinerSetting::Rate(planned)),
        }
    }

    /// Records that a client has told a node directly to mine with `rate` hashes per second.
    pub(in crate::run) fn note_hash_rate(&mut self, at: Duration, node: u32, rate: u64) {
        let text = format!("{} mines with {rate} hashes per second", self.names.of(node));
        self.add_change(at, Effect::Mining(vec![(node, MinerSetting::Rate(rate))]), text);
        self.miners.applied.insert(node, rate);
        self.note_share(at, node, rate);
    }

    /// Returns the hash rate that a node must be given when it starts, or `None` if it has only
    /// ever had the planned one.
    pub(in crate::run) fn changed_hash_rate(&self, node: u32) -> Option<u64> {
        self.miners.applied.get(&node).copied()
    }

    /// Permanently gives a node another hash rate, on behalf of the preset. The new rate overrides
    /// any mining change or loan of hash power in force, so undoing those no longer affects this
    /// node.
    pub(super) fn set_permanent_hash_rate(&mut self, node: u32, rate: u64) {
        self.miners.settle(node, MinerSetting::Rate(rate));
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
    pub(super) fn update_mining(&mut self, at: Duration) -> Vec<(u32, u64)> {
        let mut changed = Vec::new();
        for node in 0..self.count {
            let rate = self.miners.rate(node, &self.in_force);
            if rate != self.miners.applied_rate(node) {
                self.apply_hash_rate(node);
                self.note_share(at, node, rate);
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

    /// Records a node's new hash rate among the manual faults, converted to a share of all hash
    /// power, as a preset needs it.
    fn note_share(&mut self, at: Duration, node: u32, rate: u64) {
        let all = match self.other_hash_rate(node) {
            0 => self.miners.planned_total().max(rate),
            others => others.saturating_add(rate),
        };
        let share = (u128::from(rate) * u128::from(MILLION) / u128::from(all)) as u32;
        if share <= MAX_HASH_POWER {
            self.note_manual(at, Fault::HashPower { share, node });
        } else {
            self.omitted.insert("the speed of a miner that has nearly all hash power");
        }
    }

    /// Returns the combined hashes per second of all running nodes except `node`.
    pub(super) fn other_hash_rate(&self, node: u32) -> u64 {
        let others = (0..self.count).filter(|other| *other != node && self.is_running(*other));
        others.map(|other| self.miners.applied_rate(other)).sum()
    }
}
