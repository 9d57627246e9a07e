//! Begins an action that has passed its checks, whoever has asked for it.

use super::FaultScheduler;
use super::in_force::{Effect, Ending, Entry};
use crate::measure::PastFault;
use crate::preset::{Fault, TimedFault, TimelineEntry};
use crate::run::backend::{BackendAction, NodeAction};
use crate::state::control::{CommandEffect, Receipt};
use crate::values::format_duration;
use std::collections::BTreeSet;
use std::time::Duration;

/// An action at the moment at which it begins.
#[derive(Clone, Copy)]
pub(super) struct Beginning<'a> {
    pub at: Duration,
    pub kind: &'a Fault,
    pub duration: Option<Duration>,
    /// Whether the user has asked for the action, rather than the preset.
    pub is_manual: bool,
    /// Whether anything may end a lasting change that the action makes.
    pub can_end: bool,
}

impl<'a> Beginning<'a> {
    /// Creates an action that has no duration, and whose effect nothing can end.
    pub(super) const fn permanent(at: Duration, kind: &'a Fault, is_manual: bool) -> Self {
        Self { at, kind, duration: None, is_manual, can_end: false }
    }

    pub(super) fn end(self) -> Option<Duration> {
        Some(self.at.saturating_add(self.duration?))
    }
}

impl FaultScheduler {
    /// Begins an action without checking it. This is the one place where a run takes one on.
    pub(super) fn begin_fault(&mut self, mut entry: TimelineEntry, is_manual: bool) -> Receipt {
        self.random.draw_groups(&mut entry, self.count);
        if !is_manual {
            self.begun.push(entry.clone());
        }

        let TimelineEntry { at, fault: TimedFault { ref kind, duration } } = entry;
        let can_end = is_manual || duration.is_some() || self.is_undone_later(kind);
        let action = Beginning { at, kind, duration, is_manual, can_end };

        match *kind {
            Fault::Undo { ref fault, number } => match self.in_force.find_action(fault, number) {
                Some(entry) => self.take_back(at, entry.id),
                None => self.plain_receipt(action),
            },
            Fault::Heal(_) => self.heal(at),
            Fault::Settle(is_on) => {
                if is_on {
                    self.begin_grace_period();
                } else {
                    self.end_grace_period(at);
                }
                self.plain_receipt(action)
            }
            _ if kind.requested_node().is_some() => self.begin_request(action),
            _ => {
                self.announce_beginning(kind, is_manual);
                let receipt = self.begin_effect(action);
                self.update_network();
                receipt
            }
        }
    }

    fn is_undone_later(&self, fault: &Fault) -> bool {
        !self.undone_later.is_empty() && self.undone_later.contains(&fault.to_string())
    }

    /// Queues a request for its node.
    ///
    /// Only the preset's requests are announced, and a payment only in
    /// [`Self::record_payment`]. A client can send thousands, and the node reports each itself.
    fn begin_request(&mut self, request: Beginning<'_>) -> Receipt {
        let fault = TimedFault { kind: request.kind.clone(), duration: request.duration };
        self.actions.push(BackendAction::Request(fault));
        self.note_request(request);

        if !request.is_manual && !request.kind.is_payment() {
            self.announce_beginning(request.kind, false);
            self.add_to_history(request);
        }
        self.plain_receipt(request)
    }

    /// Begins an action that changes nodes, links, mining or traffic.
    fn begin_effect(&mut self, action: Beginning<'_>) -> Receipt {
        let effect = match *action.kind {
            Fault::Misbehave { node, behavior } => return self.misbehave(action, node, behavior),
            Fault::DoubleSpend { attacker, attempt, borrow } => {
                return self.double_spend(action, attacker, attempt, borrow);
            }
            Fault::Restart(ref nodes) => {
                for node in nodes.iter(self.count) {
                    if self.is_running(node) {
                        self.actions.push(BackendAction::Control(node, NodeAction::Kill));
                        self.applied.set_killed(node);
                    }
                }
                self.let_run(action.at, nodes);
                let first = nodes.iter(self.count).next();
                first.map_or(CommandEffect::Nothing, CommandEffect::Restart)
            }
            Fault::Join(ref nodes) => {
                self.let_run(action.at, nodes);
                if action.duration.is_some() || (action.can_end && !action.is_manual) {
                    return self.keep_in_force(action);
                }
                CommandEffect::Nothing
            }
            ref failure if failure.is_failure() => return self.keep_in_force(action),
            _ => return self.edit(action),
        };

        self.add_to_history(action);
        Receipt { effect, ..self.plain_receipt(action) }
    }

    /// Returns the receipt of an action that has no number.
    pub(super) fn plain_receipt(&self, action: Beginning<'_>) -> Receipt {
        let mut text = action.kind.named(&self.names);
        if let Some(duration) = action.duration {
            text.push_str(&format!(" for {}", format_duration(duration)));
        }
        Receipt::plain(text)
    }

    /// Adds an action that has no number to the history.
    pub(super) fn add_to_history(&mut self, action: Beginning<'_>) {
        let Beginning { at, is_manual, .. } = action;
        let text = self.plain_receipt(action).text;
        self.history.push(PastFault { number: None, text, at, end: Some(at), is_manual });
    }

    /// Puts a failure of nodes or links in force, and returns its receipt.
    fn keep_in_force(&mut self, failure: Beginning<'_>) -> Receipt {
        let Beginning { at, kind, duration, is_manual, .. } = failure;
        let effect = Effect::Fault { kind: kind.clone(), released: BTreeSet::new() };
        let text = kind.named(&self.names);
        let entry = if is_manual {
            self.in_force.add_fault(at, duration, effect, text)
        } else {
            self.in_force.add_scripted_fault(at, duration, effect, text)
        };

        let entry = entry.clone();
        self.record_beginning(&entry);
        self.apply_fault(entry.id, kind);
        for hidden in self.in_force.supersede(entry.id) {
            self.record_end(at, &hidden);
        }
        entry.receipt()
    }

    /// Puts a fault with a number in force among the entries that follow the nodes' events, which
    /// an attack or a new node's slow links need even if the preset has asked for them. Returns a
    /// copy of the entry.
    pub(super) fn add_watched_fault(
        &mut self,
        fault: Beginning<'_>,
        effect: Effect,
        ending: Ending,
    ) -> Entry {
        let text = fault.kind.named(&self.names);
        let entry = self.in_force.add_fault(fault.at, fault.duration, effect, text);
        entry.is_manual = fault.is_manual;
        entry.ending = ending;
        entry.cause = Some(fault.kind.clone());

        let entry = entry.clone();
        self.record_beginning(&entry);
        entry
    }

    /// Adds a fault that has come into force to the history.
    fn record_beginning(&mut self, entry: &Entry) {
        let Entry { id, number, since, is_manual, ref text, .. } = *entry;
        if let Some(number) = number {
            self.changed_faults.insert(id, number);
            self.history_positions.insert(number, self.history.len());
        }
        self.history.push(PastFault {
            number,
            text: text.clone(),
            at: since,
            end: None,
            is_manual,
        });
    }
}
