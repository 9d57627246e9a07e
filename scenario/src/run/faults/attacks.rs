//! Turns an honest node into an adversary for a while.

use super::in_force::{Effect, Ending};
use super::{Beginning, FaultScheduler};
use crate::preset::{DoubleSpend, Fault, Misconduct};
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::{CommandEffect, Receipt, Refusal};
use std::time::Duration;

/// The longest that a double spender keeps its borrowed hash power, unless its chain is slow: see
/// [`RACE_BLOCKS`].
const RACE_TIME: Duration = Duration::from_secs(180);
/// The minimum time limit of a double spend, in block times, on top of the confirmations that the
/// victim waits for.
const RACE_BLOCKS: u32 = 30;

impl FaultScheduler {
    /// Checks that a node is honest, running and not paused, so that it can be made to attack.
    ///
    /// # Errors
    /// A message for the user, if it is not.
    fn check_honest(&self, node: u32) -> Result<(), String> {
        self.in_force.check_room()?;
        self.check_running(node)?;

        let name = self.names.of(node);
        if self.rules.adversaries.contains(&node) {
            return Err(format!("{name} is already an adversary: choose an honest node"));
        }
        if let Some(attack) = self.in_force.iter().find(|entry| entry.culprit() == Some(node)) {
            return Err(match attack.number {
                Some(number) => {
                    format!("{name} is already misbehaving: undo fault #{number} first")
                }
                None => {
                    format!("{name} is in the middle of a double spend: wait until that is over")
                }
            });
        }
        if !self.is_responsive(node) {
            return Err(format!("{name} is paused: resume it first"));
        }
        Ok(())
    }

    /// Checks that the user can make a node misbehave in this way for `duration`.
    ///
    /// # Errors
    /// Why the node can't.
    pub(super) fn check_misconduct(
        &self,
        node: u32,
        how: Misconduct,
        duration: Option<Duration>,
    ) -> Result<(), Refusal> {
        if duration == Some(Duration::ZERO) {
            return Err("the duration is 0: a node needs some time to misbehave".to_owned().into());
        }
        if how == Misconduct::InvalidBlocks && !self.rules.mines_on_request {
            return Err(Refusal::NEEDS_PROOF_OF_WORK);
        }
        Ok(self.check_honest(node)?)
    }

    pub(super) fn misbehave(
        &mut self,
        action: Beginning<'_>,
        node: u32,
        how: Misconduct,
    ) -> Receipt {
        let entry =
            self.add_watched_fault(action, Effect::Misconduct { node, how }, Ending::Nothing);
        self.update_conduct(node);
        entry.receipt()
    }

    /// Queues an action that makes a node misbehave or behave honestly, as the active faults
    /// require. The node gives up any double spend.
    pub(super) fn update_conduct(&mut self, node: u32) {
        let misconduct = self.in_force.misconduct(node);
        self.actions.push(BackendAction::Control(node, NodeAction::Misbehave(misconduct)));
    }

    /// Checks that the user can have a node attempt a double spend.
    pub(super) fn check_attacker(
        &self,
        attacker: u32,
        attempt: DoubleSpend,
        borrow: Option<u32>,
    ) -> Result<(), String> {
        if borrow.is_some() {
            self.check_honest(attacker)?;
        }
        self.check_edit(&Fault::DoubleSpend { attacker, attempt, borrow })
    }

    /// Checks that a node has the hash power for a double spend, or can borrow it.
    pub(super) fn check_double_spender(
        &self,
        attacker: u32,
        borrow: Option<u32>,
    ) -> Result<(), String> {
        let name = self.names.of(attacker);
        if self.rules.adversaries.contains(&attacker) {
            return Err(format!("{name} is already an adversary: choose an honest miner"));
        }

        // Without proof of work there is no hash power to borrow.
        let borrows = borrow.is_some() && self.rules.has_proof_of_work;
        if borrows && self.other_hash_rate(attacker) == 0 {
            return Err("no other node mines, so nobody would confirm the payment: start a miner \
                        first"
                .to_owned());
        }
        if !borrows && self.miners.applied_rate(attacker) == 0 {
            return Err(format!("{name} does not mine: give it hash power first"));
        }
        self.check_running(attacker)
    }

    /// Returns how long a double spend may take before it counts as lost.
    pub(super) fn race_time(&self, attempt: DoubleSpend) -> Duration {
        let blocks = attempt.confirmations.saturating_add(RACE_BLOCKS);
        RACE_TIME.max(self.rules.block_time.saturating_mul(blocks))
    }

    /// Has a node begin a double spend, which is in force until it is decided. If the attacker
    /// borrows a share of the hash power, the attack is a numbered fault with a time limit.
    pub(super) fn double_spend(
        &mut self,
        action: Beginning<'_>,
        attacker: u32,
        attempt: DoubleSpend,
        borrow: Option<u32>,
    ) -> Receipt {
        let receipt = match borrow {
            Some(share) => self.lend_hash_power(action, attacker, attempt, share),
            None => self.begin_race(action, attacker, attempt),
        };
        self.actions.push(BackendAction::DoubleSpend(attacker, attempt));
        receipt
    }

    fn lend_hash_power(
        &mut self,
        action: Beginning<'_>,
        attacker: u32,
        attempt: DoubleSpend,
        share: u32,
    ) -> Receipt {
        let mut text = self.plain_receipt(action).text;
        let mut loan = None;
        if self.rules.has_proof_of_work {
            let hash_power = Fault::HashPower { share, node: attacker };
            text.push_str(&format!("; {} until it ends", hash_power.named(&self.names)));
            loan = Some(self.rate_for_share(attacker, share));
        }

        let duration = action.duration.or(Some(self.race_time(attempt)));
        let entry = self.add_watched_fault(
            Beginning { duration, ..action },
            Effect::DoubleSpend { attacker, loan },
            Ending::Race { has_begun: false },
        );
        self.apply_hash_rate(attacker);

        let fault = entry.number;
        Receipt {
            text: format!("fault #{}: {text}", fault.unwrap_or_default()),
            effect: CommandEffect::DoubleSpend { fault, attacker, attempt, since: action.at },
        }
    }

    fn begin_race(
        &mut self,
        action: Beginning<'_>,
        attacker: u32,
        attempt: DoubleSpend,
    ) -> Receipt {
        self.add_to_history(action);
        let mut receipt = self.plain_receipt(action);
        if self.in_force.double_spend(attacker).is_some() {
            return receipt;
        }

        let effect = Effect::DoubleSpend { attacker, loan: None };
        self.add_change(action, effect);
        if let Some(race) = self.in_force.double_spend(attacker) {
            race.ending = Ending::Race { has_begun: false };
        }

        let since = action.at;
        receipt.effect = CommandEffect::DoubleSpend { fault: None, attacker, attempt, since };
        receipt
    }
}
