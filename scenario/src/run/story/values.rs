//! The values that notes and headlines name. Counts of blocks and confirmations include their noun, so that a sentence is right for
//! one as for several.

use super::RunView;
use super::figures::number;
use crate::preset::trigger::{UNKNOWN, Variable, fill};
use crate::preset::{Scene, StageFigure};
use crate::values::format;
use std::collections::BTreeMap;
use std::fmt::Display;

/// The values of what an entry has waited for.
#[derive(Clone, Default)]
pub(super) struct Values(BTreeMap<Variable, String>);

pub(super) fn blocks(count: u64) -> String {
    format::plural(count, "block", "blocks")
}

impl Values {
    pub(super) fn with(mut self, variable: Variable, value: impl Display) -> Self {
        self.0.insert(variable, value.to_string());
        self
    }

    /// Replaces the names in a text by these values, and by those of the whole run.
    pub(super) fn fill(&self, text: &str, run: RunView<'_>) -> String {
        fill(text, |name| match name.parse::<Variable>().ok()? {
            variable if variable.is_general() => Some(general(variable, run).unwrap_or_else(|| UNKNOWN.to_owned())),
            variable => self.0.get(&variable).cloned(),
        })
    }

    pub(super) fn fill_scene(&self, scene: Scene, run: RunView<'_>) -> Scene {
        Scene { note: scene.note.as_ref().map(|note| self.fill(note, run)), ..scene }
    }
}

/// A value of the whole run.
fn general(variable: Variable, RunView { facts, .. }: RunView<'_>) -> Option<String> {
    let figure = |figure: StageFigure| Some(figure.format(number(figure, facts)?));
    let counted = |figure, one, many| Some(format::plural(number(figure, facts)?, one, many));
    match variable {
        Variable::Height => figure(StageFigure::Height),
        Variable::LowestHeight => figure(StageFigure::LowestHeight),
        Variable::Blocks => counted(StageFigure::Blocks, "block", "blocks"),
        Variable::Mined => counted(StageFigure::Mined, "block", "blocks"),
        Variable::Stale => counted(StageFigure::Stale, "block", "blocks"),
        Variable::ReorgDepth => counted(StageFigure::ReorgDepth, "block", "blocks"),
        Variable::Punched => counted(StageFigure::Punched, "link", "links"),
        Variable::Waiting => counted(StageFigure::Waiting, "payment", "payments"),
        Variable::Messages => counted(StageFigure::Messages, "message", "messages"),
        Variable::Hops => Some(format::plural(facts.blocks.median_hops()?.into(), "hop", "hops")),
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
        Variable::Eclipsed => {
            Some(facts.adversary_peers().filter(|peers| !peers.is_empty() && !peers.contains(&false)).count().to_string())
        }
        Variable::Attempts => Some(facts.double_spends.attempts.to_string()),
        Variable::Successes => Some(facts.double_spends.successes.to_string()),
        Variable::HighFeeWait => facts.fee_waits.of_high_fees().map(format::millis),
        Variable::LowFeeWait => facts.fee_waits.of_low_fees().map(format::millis),
        _ => None,
    }
}
