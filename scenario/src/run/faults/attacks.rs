//! Turns an honest node into an adversary for a while.

use super::FaultScheduler;
use super::in_force::{Effect, Ending};
use crate::limits::{MAX_HASH_POWER, MAX_MISCONDUCT};
use crate::preset::{DoubleSpend, Fault, TimedFault};
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::{Answer, CommandEffect, Misconduct, Receipt, Refusal};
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
        // A pause has the same preconditions: a node that exists and runs.
        self.check(&Fault::Pause(node.into()))?;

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

    /// Checks that a node can be made to misbehave in this way for `duration`.
    ///
    /// # Errors
    /// Why the node can't.
    fn check_misconduct(
        &self,
        node: u32,
        how: Misconduct,
        duration: Duration,
    ) -> Result<(), Refusal> {
        if duration.is_zero() {
            return Err("the duration is 0: a node needs some time to misbehave".to_owned().into());
        }
        if how == Misconduct::InvalidBlocks && !self.rules.mines_on_request {
            return Err(Refusal::NEEDS_PROOF_OF_WORK);
        }
        Ok(self.check_honest(node)?)
    }

    pub(super) fn misbehave(
        &mut self,
        at: Duration,
        node: u32,
        how: Misconduct,
        duration: Duration,
    ) -> Answer {
        self.check_misconduct(node, how, duration)?;

        let text = format!("{} {}", self.names.of(node), how.action());
        let lasts = duration.min(MAX_MISCONDUCT);
        let mut receipt =
            self.add_fault(at, Some(lasts), Effect::Misconduct { node, how }, text, true).receipt();
        self.update_conduct(node);
        self.announce(Some(node), format!("You made {} {}", self.names.of(node), how.infinitive()));
        self.omitted.insert("the misbehavior of nodes");

        if duration > lasts {
            receipt.text.push_str(" (the limit)");
        }
        Ok(receipt)
    }

    /// Queues an action that makes a node misbehave or behave honestly, as the active faults
    /// require. The node gives up any double spend.
    pub(super) fn update_conduct(&mut self, node: u32) {
        let misconduct = self.in_force.misconduct(node);
        self.actions.push(BackendAction::Control(node, NodeAction::Misbehave(misconduct)));
    }

    /// Begins a double spend at the user's request. If the attacker borrows a `share` of the hash
    /// power, the attack is a numbered fault with a time limit.
    pub(super) fn double_spend(
        &mut self,
        at: Duration,
        attacker: u32,
        attempt: DoubleSpend,
        share: Option<u32>,
    ) -> Answer {
        let attack = Fault::DoubleSpend { attacker, attempt };
        let Some(share) = share else { return self.begin(at, attack, None) };
        self.check_attacker(attacker, attempt)?;

        let mut power = String::new();
        let mut loan = None;
        if self.rules.has_proof_of_work {
            let share = share.clamp(1, MAX_HASH_POWER);
            let hash_power = Fault::HashPower { share, node: attacker };
            power = format!("; {} until it ends", hash_power.named(&self.names));
            loan = Some(self.rate_for_share(attacker, share));
            // A saved preset lends the hash power for as long as this run did, even if its race
            // takes longer. So a saved double spend can end differently.
            self.note_manual(at, hash_power);
        }

        let text = attack.named(&self.names);
        let blocks =
            self.rules.block_time.saturating_mul(attempt.confirmations.saturating_add(RACE_BLOCKS));
        let entry = self.add_fault(
            at,
            Some(RACE_TIME.max(blocks)),
            Effect::DoubleSpend { attacker, loan },
            text,
            true,
        );
        entry.ending = Ending::Race { has_begun: false };
        let fault = entry.number.unwrap_or_default();
        self.apply_hash_rate(attacker);

        let receipt = self.begin_manual(at, TimedFault { kind: attack, duration: None });
        // `begin_manual` has added the attack to the history, which already has it as a numbered
        // fault.
        self.history.pop();
        let effect =
            CommandEffect::DoubleSpend { fault: Some(fault), attacker, attempt, since: at };
        Ok(Receipt { text: format!("fault #{fault}: {}{power}", receipt.text), effect })
    }

    /// Checks that a node will be able to attempt a double spend once it has borrowed hash power.
    fn check_attacker(&self, attacker: u32, attempt: DoubleSpend) -> Result<(), String> {
        self.check_honest(attacker)?;
        if !self.rules.has_proof_of_work {
            // Without proof of work there is no hash power to borrow, so the attacker must mine
            // already.
            return self.check(&Fault::DoubleSpend { attacker, attempt });
        }

        self.check(&Fault::Pay {
            amount: attempt.amount,
            from: attacker,
            to: attempt.victim,
            fee: 0,
        })?;
        if self.other_hash_rate(attacker) == 0 {
            return Err("no other node mines, so nobody would confirm the payment: start a miner \
                        first"
                .to_owned());
        }
        Ok(())
    }

    /// Has a node begin a double spend, which is in force until it is decided.
    pub(super) fn begin_double_spend(
        &mut self,
        at: Duration,
        attacker: u32,
        attempt: DoubleSpend,
        is_manual: bool,
    ) -> CommandEffect {
        self.actions.push(BackendAction::DoubleSpend(attacker, attempt));

        let can_begin = self.is_running(attacker) && !self.rules.adversaries.contains(&attacker);
        if !can_begin || self.in_force.double_spend(attacker).is_some() {
            return CommandEffect::Nothing;
        }

        let text = Fault::DoubleSpend { attacker, attempt }.named(&self.names);
        let entry = self.in_force.add(at, Effect::DoubleSpend { attacker, loan: None }, text);
        entry.is_manual = is_manual;
        entry.ending = Ending::Race { has_begun: false };
        CommandEffect::DoubleSpend { fault: None, attacker, attempt, since: at }
    }
}
