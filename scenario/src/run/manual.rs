//! The one path of the user's actions and notes, whether they are given now or played from a saved
//! run.
//!
//! A saved simulation repeats because of two rules. An action comes after everything else of its
//! microsecond, and it adds no moment at which the timeline's `when` entries are looked at.

use super::backend::{BackendAction, NodeAction, Recipient};
use super::courier::{Courier, IfAccepted};
use super::orders::Need;
use super::runner::ScenarioRunner;
use super::story::NoteSource;
use crate::preset::{Fault, ManualEntry, Moment, Scene, TimedFault, TimelineEntry};
use crate::state::RunEvent;
use crate::state::control::{Answer, CommandEffect, Receipt, Sent, UndoTarget};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::Command;
use std::time::Duration;

/// Whether an action that a node carries out itself gets a line in the log and the timeline at
/// once. All other actions do.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Echo {
    On,
    /// The action comes from a program, which may send thousands in a second.
    Off,
}

impl ScenarioRunner<'_> {
    /// Checks, logs and applies an action of the user.
    ///
    /// # Errors
    /// Why nothing has changed.
    pub(super) fn perform(&mut self, action: &TimedFault, echo: Echo) -> Answer {
        self.perform_by(action, echo, None)
    }

    /// Like [`Self::perform`], for a payment, a rumor or blocks that a `courier` may request from
    /// the node in place of the backend.
    pub(super) fn perform_by(
        &mut self,
        action: &TimedFault,
        echo: Echo,
        courier: Option<Courier>,
    ) -> Answer {
        self.finish_moment();
        let elapsed = self.cluster.elapsed();
        let mut receipt = self.cluster.faults.perform(elapsed, action)?;

        if let Some(courier) = courier {
            self.hand_to_courier(elapsed, &action.kind, courier)?;
        } else if action.kind.is_payment() || matches!(action.kind, Fault::Rumor { .. }) {
            // The queued request is sent here instead, in order to get the node's answer.
            self.cluster.faults.actions.pop();
            let id = self.originate_request(action)?;
            receipt.effect = sent(id, action.kind.is_payment());
            if action.kind.is_payment() {
                self.cluster.faults.record_payment(elapsed, &action.kind, true);
            }
        }

        let is_request = action.kind.requested_node().is_some();
        if is_request {
            self.cluster.checker.on_faults(1);
        }
        if is_request && echo == Echo::Off {
            self.apply_actions(Need::Optional);
        } else {
            self.apply_manual(&receipt.text);
        }
        self.on_user_change();
        Ok(receipt)
    }

    /// Has a courier send what the fault scheduler has just queued for an action.
    fn hand_to_courier(
        &mut self,
        at: Duration,
        action: &Fault,
        courier: Courier,
    ) -> Result<(), String> {
        let actions = &mut self.cluster.faults.actions;
        if let Fault::Mine { node, .. } = *action {
            let block = BackendAction::Control(node, NodeAction::Command(Command::MineBlock));
            actions.retain(|queued| *queued != block);
        } else {
            actions.pop();
        }

        if action.is_payment() {
            return self.dispatch(courier, IfAccepted::Payment(at, action.clone()));
        }
        // Any other action is logged already. As on a timeline, it counts whatever the node does.
        let _ = self.dispatch(courier, IfAccepted::Nothing);
        Ok(())
    }

    /// Undoes a fault or change at the user's request.
    pub(super) fn undo(&mut self, target: UndoTarget) -> Answer {
        self.finish_moment();
        let receipt = self.cluster.faults.undo_on_request(self.cluster.elapsed(), target)?;
        self.apply_manual(&receipt.text);
        self.on_user_change();
        Ok(receipt)
    }

    fn on_user_change(&mut self) {
        self.cluster.checker.plan.on_user_change();
        self.finish_moment();
    }

    /// Holds back traffic and the timeline's faults so that the nodes can agree, or lets them go
    /// on. That is logged like an action, because a saved run may have another end.
    pub(super) fn settle(&mut self, is_on: bool) {
        self.finish_moment();
        // The result is ignored, because this action is never refused.
        let _ = self.cluster.faults.perform(self.cluster.elapsed(), &Fault::Settle(is_on).into());
        self.cluster.story.hold_faults(is_on);
        self.finish_moment();
    }

    /// Has a node carry out a command, as an action if a preset can express it. Any other command
    /// is sent as it is, and a saved run names it as omitted.
    pub(super) fn send_to_node(
        &mut self,
        node: u32,
        command: Command,
        echo: Echo,
        courier: Option<Courier>,
    ) -> Answer {
        let recipient =
            Recipient { backend: &*self.cluster.backend, count: self.cluster.count, node };
        let omission = match recipient.action_for(&command) {
            Ok(action) => return self.perform_by(&action, echo, courier),
            Err(omission) => omission,
        };

        self.finish_moment();
        self.cluster.faults.check_running(node)?;
        let mut effect = CommandEffect::Nothing;
        if let Some(courier) = courier {
            self.dispatch(courier, IfAccepted::Omission(omission))?;
        } else {
            effect = self.send_unlogged(node, command)?;
            self.cluster.faults.manual.omit(omission);
        }

        self.cluster.checker.on_faults(1);
        self.on_user_change();
        Ok(Receipt { text: String::new(), effect })
    }

    fn send_unlogged(&mut self, node: u32, command: Command) -> Result<CommandEffect, String> {
        match command {
            Command::Transfer { .. } | Command::ReplaceTransfer { .. } => {
                return Ok(sent(self.originate(node, command)?, true));
            }
            Command::Publish { .. } => return Ok(sent(self.originate(node, command)?, false)),
            _ => {}
        }
        self.cluster.backend.control(node, NodeAction::Command(command))?;
        Ok(CommandEffect::Nothing)
    }

    /// Shows a note that the user has just typed. A saved run pauses at it.
    pub(super) fn add_note(&mut self, scene: Scene) {
        self.finish_moment();
        self.log_note(Scene { pause: true, ..scene.clone() });
        self.show_note(scene, NoteSource::Typed);
    }

    fn log_note(&mut self, scene: Scene) {
        let moment = Moment { at: self.cluster.elapsed(), scene };
        self.cluster.faults.manual.add(ManualEntry::Note(Box::new(moment)));
    }

    fn show_note(&mut self, scene: Scene, source: NoteSource) {
        let now = self.cluster.elapsed();
        let (story, run) = self.cluster.story_at(now);
        story.play_manual(scene, source, run);
        match source {
            NoteSource::Typed => self.presenter.show_typed_note(&mut self.cluster, now),
            NoteSource::Preset => _ = self.presenter.show_scene(&mut self.cluster, now),
        }
    }

    /// Returns when the next manual entry of the preset is due.
    pub(super) fn next_manual(&self) -> Option<Duration> {
        self.cluster.faults.manual.ahead().first().map(ManualEntry::at)
    }

    /// Plays the manual entries of the preset that are due by `now`. Those behind a note that
    /// pauses the run wait for the presenter, because no time passes meanwhile.
    pub(super) fn play_manual_entries(&mut self, now: Duration) {
        while self.next_manual().is_some_and(|at| at <= now) {
            self.finish_moment();
            if self.presenter.is_held() {
                return;
            }

            match self.cluster.faults.manual.take_next() {
                Some(ManualEntry::Fault(entry)) => self.play_action(&entry),
                Some(ManualEntry::Note(moment)) => {
                    self.cluster.story.on_manual_scene_due(&moment.scene);
                    self.log_note(moment.scene.clone());
                    self.show_note(moment.scene, NoteSource::Preset);
                }
                None => {}
            }
        }
    }

    fn play_action(&mut self, TimelineEntry { at, fault }: &TimelineEntry) {
        if let Fault::Settle(is_on) = fault.kind {
            return self.settle(is_on);
        }

        match self.perform(fault, Echo::On) {
            Ok(receipt) => self.publish(RunEvent::Notice { text: receipt.text }),
            Err(refusal) => {
                self.cluster.faults.refuse_at(*at, &fault.kind, &refusal.to_string());
                self.apply_scheduled();
            }
        }
    }
}

/// Returns the effect of a payment or a message, which the dashboard can follow if it has an id.
fn sent(id: Option<Hash256>, is_payment: bool) -> CommandEffect {
    match id {
        Some(id) if is_payment => CommandEffect::Sent(Sent::Payment(id)),
        Some(id) => CommandEffect::Sent(Sent::Message(id)),
        None => CommandEffect::Nothing,
    }
}
