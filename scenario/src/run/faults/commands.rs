//! The user's commands that begin or end something. Each one is checked in full before it changes
//! anything.

use super::FaultScheduler;
use super::in_force::{Effect, Ending, Entry};
use crate::preset::{Fault, TimedFault};
use crate::run::backend::BackendAction;
use crate::state::control::{Answer, CommandEffect, FaultRequest, Receipt, Refusal};
use crate::values::{LinkChange, Selection};
use std::time::Duration;

/// The longest that the links of a newly added node stay throttled.
const SLOW_START: Duration = Duration::from_secs(60);

impl FaultScheduler {
    pub(crate) fn perform(&mut self, at: Duration, request: &FaultRequest) -> Answer {
        match *request {
            FaultRequest::Inject(ref fault) => self.begin(at, fault.kind.clone(), fault.duration),
            FaultRequest::Misbehave { node, how, duration } => {
                self.misbehave(at, node, how, duration)
            }
            FaultRequest::DoubleSpend { attacker, attempt, share } => {
                self.double_spend(at, attacker, attempt, share)
            }
            FaultRequest::Add { node, ref to, bandwidth } => {
                self.add_node(at, node.unwrap_or(self.count), to, bandwidth)
            }
            FaultRequest::Undo(target) => self.undo_on_request(at, target),
        }
    }

    /// Checks and begins a fault at the user's request, of one of the kinds that a preset can have.
    ///
    /// Values beyond the limits of presets are capped, so that `:save` writes a valid preset. The
    /// receipt names the limits that were exceeded.
    pub(super) fn begin(
        &mut self,
        at: Duration,
        kind: Fault,
        duration: Option<Duration>,
    ) -> Answer {
        if !kind.is_edit() {
            self.in_force.check_room()?;
        }
        self.check(&kind)?;
        if kind.is_edit() && duration.is_some() {
            return Err("this fault cannot be undone: omit its duration".to_owned().into());
        }

        if let Fault::Connect { from, to } | Fault::Unlink { from, to } = kind {
            let exists = matches!(kind, Fault::Connect { .. });
            if exists != self.links.is_linked(from, to) {
                self.add_change(at, Effect::Link { from, to, exists }, kind.named(&self.names));
            }
        }
        Ok(self.begin_manual(at, TimedFault { kind, duration }))
    }

    /// Puts a lasting change that the user has made in force, so that it can be undone.
    pub(super) fn add_change(&mut self, at: Duration, effect: Effect, text: String) {
        let oldest = self.in_force.add_change(at, effect, text);
        self.make_permanent(oldest);
    }

    /// Lets the user undo a request that a node has just been sent, if it is a ban.
    pub(in crate::run) fn note_request(&mut self, at: Duration, node: u32, receipt: &Receipt) {
        if let CommandEffect::Ban(peer) = receipt.effect {
            let oldest = self.in_force.add_ban(at, node, peer, &receipt.text);
            self.make_permanent(oldest);
        }
    }

    /// Makes a change permanent that was evicted from the undo list to make room.
    fn make_permanent(&mut self, change: Option<Entry>) {
        match change.map(|change| change.effect) {
            Some(Effect::Mining(settings)) => {
                for (node, setting) in settings {
                    self.miners.settle(node, setting);
                }
            }
            Some(Effect::Payments(is_on)) => self.traffic.pays_by_default = is_on,
            // The other changes need nothing: links, nodes and bans aren't derived from the list.
            _ => {}
        }
    }

    /// Adds a node that is linked with the nodes `to`. With a `bandwidth`, each other node can send
    /// it only that many bytes per second until it has caught up.
    fn add_node(
        &mut self,
        at: Duration,
        node: u32,
        to: &Selection,
        bandwidth: Option<u64>,
    ) -> Answer {
        let mut receipt = self.begin(at, Fault::Add { node, to: to.clone() }, None)?;
        let Some(bandwidth) = bandwidth else { return Ok(receipt) };

        let change = LinkChange::bandwidth(bandwidth);
        let slow_links =
            Fault::Link { change, from: Selection::All, to: node.into(), one_way: true };
        if self.begin(at, slow_links, Some(SLOW_START)).is_ok()
            && let Some(entry) = self.in_force.iter_mut().next_back()
        {
            entry.ending = Ending::CatchUp(node);
            // The slow links' announcement is taken back, because they are a part of adding the
            // node.
            self.news.pop();
            receipt.text.push_str("; its links are slow until it has caught up");

            // The dials move to the end of the queue, behind the new link conditions. On sockets,
            // the download could otherwise be over before its links are slow.
            let dials: Vec<BackendAction> = self
                .actions
                .extract_if(.., |action| matches!(action, BackendAction::Connect(..)))
                .collect();
            self.actions.extend(dials);
        }
        Ok(receipt)
    }

    pub(in crate::run) fn toggle_payments(&mut self, at: Duration) -> Answer {
        if !self.traffic.has_payments() {
            return Err(Refusal::Unsupported(
                "automatic payments need a preset with at least two nodes",
            ));
        }

        let is_on = !self.sends_payments();
        let text = if is_on { "automatic payments start" } else { "automatic payments stop" };
        self.add_change(at, Effect::Payments(is_on), text.to_owned());
        self.update_payments(at);
        self.announce_payments();
        self.omitted.insert("the starts and stops of automatic payments");
        Ok(Receipt::plain(text))
    }

    pub(in crate::run) fn sends_payments(&self) -> bool {
        self.in_force.payments().unwrap_or(self.traffic.pays_by_default)
    }

    pub(super) fn update_payments(&mut self, at: Duration) {
        if !self.is_in_grace_period {
            self.traffic.resume(at, self.sends_payments());
        }
    }
}
