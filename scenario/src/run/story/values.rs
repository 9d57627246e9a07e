//! Looks up the values that notes and headlines name, and that claims compare.

use super::RunView;
use super::figures::{micros, number};
use crate::measure::RunFacts;
use crate::preset::claim::{Claim, Value};
use crate::preset::variable::{UNKNOWN, Variable, fill};
use crate::preset::{Plan, StageFigure};
use rumormill_node::chain::BlockId;
use rumormill_node::small_map::SmallMap;
use rumormill_node::small_set::SmallSet;
use std::fmt::Display;
use std::time::Duration;

/// What a story knows beside the events of its run.
pub(super) struct Setting {
    pub block_time: Duration,
    block_size: u32,
    streams: usize,
    regions: usize,
    /// The highest of any link.
    latency: Duration,
    /// The node that the story has selected last.
    pub selected: u32,
    /// The user's commands to single nodes, which count as faults.
    pub commands: usize,
}

impl Setting {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            block_time: plan.block_time,
            block_size: plan.block_size,
            streams: plan.streams,
            regions: plan.regions.len(),
            latency: plan.links.values().map(|link| link.latency).max().unwrap_or_default(),
            selected: 0,
            commands: 0,
        }
    }
}

/// The values of what an entry has waited for.
#[derive(Clone, Default)]
pub(super) struct Values(SmallMap<Variable, String>);

impl Values {
    pub(super) fn with(mut self, variable: Variable, value: impl Display) -> Self {
        self.0.insert(variable, value.to_string());
        self
    }

    pub(super) fn with_optional(self, variable: Variable, value: Option<String>) -> Self {
        match value {
            Some(value) => self.with(variable, value),
            None => self,
        }
    }

    /// Replaces the names in a text by these values, and by those of the whole run.
    pub(super) fn fill(&self, text: &str, setting: &Setting, run: RunView<'_>) -> String {
        fill(text, |name| {
            let variable = name.parse().ok()?;
            match self.get(variable, setting, run) {
                Some(Value::Number(number)) => Some(variable.format(number)),
                Some(Value::Text(text)) => Some(text),
                // A note at a fixed time has no event, and may have such a word in braces for reasons of its own.
                None if self.0.is_empty() && !variable.is_general() => None,
                None => Some(UNKNOWN.to_owned()),
            }
        })
    }

    pub(super) fn bear_out(&self, claim: &str, setting: &Setting, run: RunView<'_>) -> bool {
        claim.parse().is_ok_and(|claim: Claim| claim.holds(|variable| self.get(variable, setting, run)))
    }

    fn get(&self, variable: Variable, setting: &Setting, run: RunView<'_>) -> Option<Value> {
        let name = |node| Value::Text(run.names.of(node));
        match variable {
            Variable::Attacker => adversaries(run.facts).next().map(name),
            Variable::Selected => Some(name(setting.selected)),
            _ if variable.is_general() => quantity(variable, setting, run).map(Value::Number),
            _ => self.0.get(&variable).cloned().map(Value::Text),
        }
    }
}

/// A number of the whole run, in the unit of its variable.
fn quantity(variable: Variable, setting: &Setting, run: RunView<'_>) -> Option<u64> {
    let facts = run.facts;
    let figure = |figure| number(figure, facts);
    let count = |count: usize| Some(count as u64);
    let selected = || facts.node_summary(setting.selected);

    match variable {
        Variable::Height => figure(StageFigure::Height),
        Variable::LowestHeight => figure(StageFigure::LowestHeight),
        Variable::Blocks => figure(StageFigure::Blocks),
        Variable::Mined => figure(StageFigure::Mined),
        Variable::Stale => figure(StageFigure::Stale),
        Variable::ReorgDepth => figure(StageFigure::ReorgDepth),
        Variable::Punched => figure(StageFigure::Punched),
        Variable::Waiting => figure(StageFigure::Waiting),
        Variable::Messages => figure(StageFigure::Messages),
        Variable::Bytes => figure(StageFigure::Bytes),
        Variable::StaleRate => figure(StageFigure::StaleRate),
        Variable::SuccessRate => figure(StageFigure::SuccessRate),
        Variable::Propagation => figure(StageFigure::Propagation),
        Variable::BlockP95 => figure(StageFigure::BlockP95),
        Variable::PaymentP95 => figure(StageFigure::PaymentP95),
        Variable::AdversaryPower => figure(StageFigure::AdversaryPower),
        Variable::AdversaryShare => figure(StageFigure::AdversaryShare),
        Variable::AdversaryLinks => figure(StageFigure::AdversaryLinks),
        Variable::Reachable => figure(StageFigure::Reachable),
        Variable::Difficulty => figure(StageFigure::Difficulty),

        Variable::Hops => facts.blocks.median_hops().map(u64::from),
        Variable::Eclipsed => count(facts.adversary_peers().filter(|peers| !peers.is_empty() && !peers.contains(&false)).count()),
        Variable::Attempts => Some(facts.double_spends.attempts),
        Variable::Successes => Some(facts.double_spends.successes),
        Variable::HighFeeWait => facts.fee_waits.of_high_fees().map(micros),
        Variable::LowFeeWait => facts.fee_waits.of_low_fees().map(micros),

        Variable::Time => Some(micros(run.elapsed)),
        Variable::Nodes => count(facts.running_tips().count()),
        Variable::Down => count(facts.down_count()),
        Variable::Alone => count(facts.adversary_peers().filter(Vec::is_empty).count()),
        Variable::Sides => count(facts.side_count()),
        Variable::Chains => count(chains(facts)),
        Variable::Faults => count(run.faults_so_far + setting.commands),
        Variable::Adversaries => count(adversaries(facts).count()),

        Variable::Regions => count(setting.regions),
        Variable::Streams => count(setting.streams),
        Variable::BlockSize => Some(setting.block_size.into()),
        Variable::BlockTime => (!setting.block_time.is_zero()).then(|| micros(setting.block_time)),
        Variable::Latency => Some(micros(setting.latency)),

        Variable::SelectedHeight => Some(selected()?.height),
        Variable::SelectedHeaders => Some(selected()?.headers),
        Variable::SelectedDownloads => Some(selected()?.received_blocks),
        Variable::SelectedLag => Some(figure(StageFigure::Height)?.saturating_sub(selected()?.height)),
        Variable::SelectedPeers => Some(selected()?.peers),
        Variable::SelectedHonestPeers => Some(selected()?.honest_peers),
        _ => None,
    }
}

/// Adversaries that are down don't count.
fn adversaries(facts: &RunFacts) -> impl Iterator<Item = u32> {
    facts.running_tips().map(|(node, ..)| node).filter(|node| !facts.is_honest(*node))
}

/// The number of branches that honest nodes follow. A node that is merely behind adds none.
fn chains(facts: &RunFacts) -> usize {
    let honest = facts.running_tips().filter(|(node, ..)| facts.is_honest(*node));
    let tips: SmallSet<_> = honest.map(|(_, height, tip, _)| (height, tip)).collect();

    let mut ends: Vec<(u64, BlockId)> = Vec::new();
    for tip in tips.into_iter().rev() {
        // The blocks that a chain starts with have no known ancestors, and all nodes share them.
        let leads_to = |end: &(u64, BlockId)| facts.miners.common_height(*end, tip).is_none_or(|common| common == tip.0);
        if !ends.iter().any(leads_to) {
            ends.push(tip);
        }
    }
    ends.len()
}
