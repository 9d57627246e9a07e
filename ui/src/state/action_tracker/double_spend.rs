//! The three acts of a double spend: the attacker prepares, races, and wins or gives up.

use super::progress::{Progress, Tone};
use super::tracked_action::listed;
use rumormill_scenario::preset::DoubleSpend;
use rumormill_scenario::state::model::{
    BlockPlace, NodeSnapshot, ObservedPayment, PaymentStatus, Snapshot, total_blocks,
};
use rumormill_scenario::values::format;
use std::sync::Arc;
use std::time::Duration;

pub(super) struct Race {
    /// The id of the fault that represents this double spend, if there is one.
    fault: Option<u32>,
    attacker: u32,
    attempt: DoubleSpend,
    since: Duration,
    /// Whether a snapshot has shown the double spend yet. The host's answer to the command can
    /// arrive a moment earlier.
    is_reported: bool,
    /// The double spender's payment to the victim, as a snapshot last listed it.
    payment: Option<Arc<ObservedPayment>>,
}

impl Race {
    pub(super) const fn new(
        fault: Option<u32>,
        attacker: u32,
        attempt: DoubleSpend,
        since: Duration,
    ) -> Self {
        Self { fault, attacker, attempt, since, is_reported: false, payment: None }
    }

    /// Updates the attacker's payment to the victim, or looks for it if no snapshot has listed it
    /// yet.
    fn update_payment(&mut self, snapshot: &Snapshot) {
        let Some(victim) = snapshot.node(self.attempt.victim) else { return };
        let found = match &self.payment {
            Some(known) => snapshot.payments.iter().find(|payment| payment.id == known.id),
            None => snapshot.payments.iter().find(|payment| self.pays_victim(payment, victim)),
        };
        if let Some(payment) = found {
            self.payment = Some(Arc::clone(payment));
        }
    }

    /// Returns whether a payment is the one that the attacker has made for this double spend.
    fn pays_victim(&self, payment: &ObservedPayment, victim: &NodeSnapshot) -> bool {
        let is_new =
            payment.sent_by == Some(self.attacker) && payment.at >= self.since && !payment.is_kept;
        is_new
            && payment.transfer.amount == self.attempt.amount
            && payment.transfer.to.to_string() == victim.id
    }

    pub(super) fn progress(&mut self, snapshot: &Snapshot) -> Option<Progress> {
        self.update_payment(snapshot);
        let attacker = snapshot.node(self.attacker)?;
        let victim = snapshot.node(self.attempt.victim)?;
        self.is_reported |= attacker.spends_twice() || self.payment.is_some();
        if !attacker.spends_twice() {
            return self.is_reported.then(|| self.ending(attacker, victim));
        }

        let name = &attacker.name;
        let text = match &self.payment {
            None => format!("{name} is preparing: it mines a secret block in which it pays itself"),
            Some(payment) => {
                let secret = self.secret_blocks(snapshot, attacker);
                let public = victim.height.saturating_sub(attacker.height.saturating_sub(secret));
                let secret = format::plural(secret, "secret block", "secret blocks");
                let confirmations =
                    snapshot.confirmations(payment).min(self.attempt.confirmations.into());
                let waits = format!(
                    "{} has {confirmations} of {} confirmations",
                    victim.name, self.attempt.confirmations
                );
                format!("{name} is racing, with {secret} against {public}. {waits}")
            }
        };
        Some(
            Progress::ongoing(Tone::Hostile, text)
                .during(self.fault.and_then(|number| listed(snapshot, number))),
        )
    }

    fn secret_blocks(&self, snapshot: &Snapshot, attacker: &NodeSnapshot) -> u64 {
        let secret = snapshot
            .chain
            .iter()
            .filter(|block| block.is_secret && block.place != BlockPlace::Stale);
        total_blocks(secret.filter(|block| block.miner == attacker.name && block.at >= self.since))
    }

    /// Returns the status of a double spend once the attacker has stopped competing with the honest
    /// chain. The state of the victim's payment shows who has won.
    fn ending(&self, attacker: &NodeSnapshot, victim: &NodeSnapshot) -> Progress {
        let name = &attacker.name;
        let coins = format::coins(self.attempt.amount);
        match self.payment.as_ref().map(|payment| payment.status) {
            None => Progress::outcome(
                Tone::Good,
                format!("{name} has given up its double spend before paying"),
            ),
            Some(PaymentStatus::Reversed { .. } | PaymentStatus::Conflict { .. }) => {
                let text = format!(
                    "{name} has won: its branch is the main chain, and {} has lost {coins} coins",
                    victim.name
                );
                Progress::outcome(Tone::Hostile, text)
            }
            Some(PaymentStatus::Confirmed { .. }) if attacker.tip == victim.tip => {
                Progress::outcome(
                    Tone::Good,
                    format!("{name} has given up, and {} keeps its {coins} coins", victim.name),
                )
            }
            Some(_) => Progress::ongoing(
                Tone::Busy,
                format!("{name}'s race is over, and {} has yet to see the result", victim.name),
            ),
        }
    }
}
