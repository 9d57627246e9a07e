//! Carries out what the fault scheduler and the story decide, and tells the checker and the
//! audience of it.

use super::backend::{BackendAction, NodeAction};
use super::runner::ScenarioRunner;
use crate::preset::PaymentOrder;
use crate::state::control::{CommandEffect, Receipt, Sent};
use crate::state::{Happening, RunEvent};
use crate::values::format;
use rumormill_node::proto::{Command, Counters, Time};
use std::time::Duration;

impl ScenarioRunner<'_> {
    /// Plays the story entries that are due now, and begins the faults that they trigger.
    pub(super) fn tell_story(&mut self, now: Duration) {
        if self.judge.is_overtime(now) {
            self.cluster.story.on_overtime(now);
        }

        loop {
            self.presenter.show_scenes(&mut self.cluster, now);
            let (story, run) = self.cluster.story_at(now);
            let Some(mut cue) = story.next(run) else { return };

            if let Some(fault) = cue.fault.take() {
                self.cluster.faults.trigger(now, fault);
                self.apply_scheduled();
            }
            let (story, run) = self.cluster.story_at(now);
            story.play(cue, run);
        }
    }

    /// Performs and reports what the fault scheduler has begun or ended by itself.
    pub(super) fn apply_scheduled(&mut self) {
        // A fault comes before its effects, and is listed even if it has none.
        self.publish_news();
        let mut messages = std::mem::take(&mut self.cluster.faults.messages);
        for message in &messages {
            self.publish(RunEvent::fault(message.clone()));
        }

        self.apply_actions();
        if let Some(text) = messages.pop() {
            self.publish(RunEvent::Notice { text });
            self.presenter.audience.publish_faults(&mut self.cluster);
        }
    }

    /// Performs and reports the actions that the fault scheduler has queued for a command, and
    /// returns the command's receipt, completed with the id of any payment.
    pub(super) fn apply_command(&mut self, mut receipt: Receipt) -> Receipt {
        self.publish_news();
        self.publish(RunEvent::fault(receipt.text.clone()));

        // A single payment is made here, because the receipt needs its id, which only the node
        // knows.
        if let [BackendAction::Pay(payment)] = self.cluster.faults.actions[..] {
            self.cluster.faults.actions.clear();
            receipt.effect = self.pay(payment).map_or(CommandEffect::Nothing, CommandEffect::Sent);
        }

        self.apply_actions();
        self.presenter.audience.publish_faults(&mut self.cluster);
        receipt
    }

    fn publish_news(&mut self) {
        for news in std::mem::take(&mut self.cluster.faults.news) {
            self.publish(news);
        }
    }

    /// Has a node make a payment, and returns the payment's id for tracking. A node that can't pay
    /// only logs a warning, as it does for a preset's payments.
    fn pay(&mut self, PaymentOrder { from, to, amount, fee, .. }: PaymentOrder) -> Option<Sent> {
        let to = self.cluster.backend.id(to)?.account();
        let id =
            self.cluster.backend.originate(from, Command::Transfer { to, amount, fee }).ok()??;
        Some(Sent::Payment(id))
    }

    fn apply_actions(&mut self) {
        let actions = std::mem::take(&mut self.cluster.faults.actions);
        // Pending events are processed first, because they belong to the time before the actions.
        self.cluster.process_events();
        let now = self.cluster.now();

        for action in &actions {
            if let BackendAction::Control(node, NodeAction::Kill) = action {
                // Read the node's counters now, because they are lost when it is killed.
                self.cluster.backend.read(*node, Counters::Traffic);
            }
        }
        for action in &actions {
            self.apply(action, now);
        }
        self.cluster.process_events();

        if actions.iter().any(BackendAction::changes_network) {
            let elapsed = self.cluster.elapsed();
            self.cluster.checker.set_groups(elapsed, self.cluster.faults.groups());
            self.store_network();
        }
    }

    fn apply(&mut self, action: &BackendAction, now: Time) {
        let cluster = &mut self.cluster;
        let audience = &self.presenter.audience;
        if let BackendAction::Control(node, NodeAction::Start) = *action {
            self.presenter.conversations.prepare_capture(cluster, node);
            if let Some(rate) = cluster.faults.changed_hash_rate(node) {
                cluster.backend.set_starting_hash_rate(node, rate);
            }
        }

        let result = cluster.backend.apply(action);
        match *action {
            BackendAction::Control(node, NodeAction::Start) => {
                cluster.checker.expect_node(node);
                if let Err(reason) = result {
                    return audience.publish(now, RunEvent::Down { node, reason });
                }
                for command in cluster.generated.restoring(node) {
                    // The result is ignored, because only starting a node can fail.
                    let _ = cluster.backend.control(node, NodeAction::Command(command));
                }
            }
            BackendAction::Control(node, NodeAction::Kill) => {
                cluster.process_events();
                cluster.checker.on_node_down(cluster.elapsed(), node);
                cluster.faults.on_node_down(node);
                audience.publish(
                    now,
                    RunEvent::Down { node, reason: cluster.faults.kill_reason(node) },
                );
            }
            BackendAction::Control(node, NodeAction::Pause(paused)) => {
                audience.publish(now, RunEvent::Paused { node, paused })
            }
            BackendAction::AddNode => {
                cluster.count += 1;
                cluster.checker.add_node();
            }
            BackendAction::Removed(node) => audience.publish(now, RunEvent::Removed { node }),
            BackendAction::Transfer(ref payment) => {
                cluster.checker.on_transfer_due(cluster.faults.is_running(payment.from))
            }
            BackendAction::Control(node, NodeAction::Command(Command::Publish { .. })) => {
                cluster.checker.on_message_due(cluster.faults.is_running(node));
            }
            _ => {}
        }
    }

    /// Reports the nodes that have crashed, which are those that have ended without a fault.
    pub(super) fn notice_crashes(&mut self) {
        for (node, reason) in self.cluster.backend.take_failed() {
            self.cluster.process_events();
            self.cluster.checker.on_node_down(self.cluster.elapsed(), node);
            self.cluster.faults.on_node_down(node);
            // The checker still expects the node, because the others' agreement does not make up
            // for it.
            self.cluster.checker.expect_node(node);
            self.publish(RunEvent::Down { node, reason });
        }
    }

    /// Resumes the run after the machine has slept, or the process was suspended. Call it between
    /// reading the clock and acting on it.
    ///
    /// The timeline catches up, which leaves the network as the preset has it at that time. Traffic
    /// and random faults have a rate instead, and catching up would deliver hours of them at once.
    pub(super) fn skip_absences(&mut self) {
        for incident in self.cluster.backend.take_absences() {
            let Some((from, until)) = incident.absence() else { continue };
            let length = until.since(from);
            self.cluster.faults.skip_recurring(until.since(self.cluster.backend.start_time()));
            self.cluster.story.on_absence(length);

            for node in (0..self.cluster.count).filter(|node| self.cluster.faults.is_running(*node))
            {
                self.publish(RunEvent::Incidents { node, incidents: vec![incident.clone()] });
            }

            let text = match incident.what {
                Happening::Slept { .. } => format!(
                    "the cluster slept for {}, or its clock jumped",
                    format::duration(length)
                ),
                _ => format!("the cluster was frozen for {}", format::duration(length)),
            };
            self.publish(RunEvent::fault(text.clone()));
            self.publish(RunEvent::Notice { text });
        }
    }
}
