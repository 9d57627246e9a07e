//! The values that notes and headlines name. Counts of blocks and confirmations include their noun, so that a sentence is right for
//! one as for several.

use super::RunView;
use crate::preset::Scene;
use crate::preset::trigger::{UNKNOWN, Variable, fill};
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
    let percent = |share: f64| format!("{:.0}%", share * 100.0);
    Some(match variable {
        Variable::Height => {
            facts.running_tips().filter(|(node, ..)| facts.is_honest(*node)).map(|(_, height, ..)| height).max()?.to_string()
        }
        Variable::Blocks => blocks(facts.chain_growth()),
        Variable::Stale => blocks(facts.blocks.created.saturating_sub(facts.chain_growth())),
        Variable::Propagation => format::millis(facts.blocks.time_to_all()?),
        Variable::AdversaryPower => percent(facts.adversary_power()?),
        Variable::AdversaryShare => percent(facts.adversary_share()?),
        Variable::AdversaryLinks => {
            let peers: Vec<bool> = facts.adversary_peers().flatten().collect();
            let theirs = peers.iter().filter(|is_adversary| **is_adversary).count();
            (!peers.is_empty()).then(|| percent(theirs as f64 / peers.len() as f64))?
        }
        Variable::Eclipsed => {
            facts.adversary_peers().filter(|peers| !peers.is_empty() && !peers.contains(&false)).count().to_string()
        }
        Variable::Attempts => facts.double_spends.attempts.to_string(),
        Variable::Successes => facts.double_spends.successes.to_string(),
        Variable::HighFeeWait => format::millis(facts.fee_waits.of_high_fees()?),
        Variable::LowFeeWait => format::millis(facts.fee_waits.of_low_fees()?),
        Variable::Reachable => percent(facts.traversal.as_ref()?.reachable_share()?),
        Variable::Punched => format::plural(facts.traversal.as_ref()?.links(), "link", "links"),
        _ => return None,
    })
}
