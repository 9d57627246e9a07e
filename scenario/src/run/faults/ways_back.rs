//! Takes back the user's latest change. A fault just ends, but a lasting change needs its opposite, and some have none.

use super::FaultScheduler;
use crate::preset::Fault;
use crate::state::push_bounded;
use std::time::Duration;

/// Changes that can be taken back, the latest ones.
pub(super) const MAX_STEPS: usize = 100;

/// A change of the user's that is not an active fault.
pub(super) struct Step {
    /// The number of the last fault before it.
    after: u32,
    way_back: WayBack,
}

pub(in crate::run) enum WayBack {
    Opposite(Fault),
    /// The hashes per second that these nodes had.
    HashRates(Vec<(u32, u64)>),
    /// It can't be taken back. This says what the user can do instead.
    Advice(String),
}

impl FaultScheduler {
    pub(in crate::run) fn remember(&mut self, way_back: WayBack) {
        push_bounded(&mut self.steps, Step { after: self.last_number, way_back }, MAX_STEPS);
    }

    /// The way back from a fault that is about to begin; `None` if it is enough to end it.
    pub(super) fn way_back(&self, fault: &Fault) -> Option<WayBack> {
        let advice = match *fault {
            Fault::Connect { from, to } if self.linked.contains(&(from, to)) => return None,
            Fault::Connect { from, to } => return Some(WayBack::Opposite(Fault::Unlink { from, to })),
            Fault::Unlink { from, to } => return Some(WayBack::Opposite(Fault::Connect { from, to })),
            Fault::HashPower { node, .. } => return Some(WayBack::HashRates(vec![(node, self.edits.hash_rate(node))])),

            Fault::Add { node, .. } => format!("a new node stays until you remove it, with :remove {}", self.names.of(node)),
            Fault::Remove(ref nodes) => {
                let node = nodes.iter(self.count).next()?;
                let stays = |other: &u32| self.should_run.contains(other) && !nodes.contains(*other);
                let neighbor = (0..self.count).filter(stays).max_by_key(|other| self.linked.contains(&(node, *other)))?;
                format!("to bring {} back, type :fault add=n{node} to=n{neighbor}", self.names.of(node))
            }
            Fault::Pay { .. } => return Some(WayBack::of_payment()),
            Fault::Mine { .. } => "a block stays, unless a branch with more work replaces it".to_owned(),
            Fault::Restart(_) => "a restarted node keeps its chain, and reconnects by itself".to_owned(),
            Fault::DoubleSpend { .. } => "this double spend runs until it is decided, or you restart the attacker".to_owned(),
            _ => return None,
        };
        Some(WayBack::Advice(advice))
    }

    /// Takes back the latest change or fault. Returns a description of what was done.
    ///
    /// # Errors
    /// What the user can do instead. The next call goes on with what came before.
    pub(in crate::run) fn undo_latest(&mut self, at: Duration) -> Result<String, String> {
        let fault = self.latest_number().unwrap_or(0);
        let Some(step) = self.steps.pop_if(|step| step.after >= fault) else { return self.undo(at, None) };

        match step.way_back {
            WayBack::Opposite(fault) => Ok(format!("undid the last change: {}", self.begin_manual(at, fault, None)?)),
            WayBack::HashRates(rates) => {
                for &(node, rate) in &rates {
                    self.set_hash_rate(at, node, rate);
                }
                Ok(match rates[..] {
                    [(node, _)] => format!("undid the last change: {} has its earlier hash power", self.names.of(node)),
                    _ => "undid the last change: all nodes have their earlier hash power".to_owned(),
                })
            }
            WayBack::Advice(advice) => {
                // Nobody should have to undo ten messages to get to the fault before them.
                let is_same =
                    |step: &mut Step| step.after >= fault && matches!(&step.way_back, WayBack::Advice(same) if *same == advice);
                while self.steps.pop_if(is_same).is_some() {}

                let has_more = fault > 0 || !self.steps.is_empty();
                Err(format!("can't undo that: {advice}{}", if has_more { ". Undo again for what came before" } else { "" }))
            }
        }
    }
}

impl WayBack {
    pub(in crate::run) fn of_payment() -> Self {
        Self::Advice("you can cancel a pending payment in the Payments view, or pay the coins back".to_owned())
    }
}
