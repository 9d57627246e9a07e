//! Carries out what the fault scheduler and the story decide, and tells the checker and the
//! audience of it.

use super::backend::{BackendAction, NodeAction};
use super::orders::Need;
use super::runner::ScenarioRunner;
use super::story::Poll;
use crate::state::{Happening, RunEvent};
use crate::values::format;
use rumormill_node::proto::{Command, Counters, Time};
use std::time::Duration;

impl ScenarioRunner<'_> {
    /// Plays the story entries that are due now, and begins the faults that they trigger.
    pub(super) fn tell_story(&mut self, now: Duration, poll: Poll) {
        if self.judge.is_overtime(now) {
            self.cluster.story.on_overtime(now);
        }

        loop {
            self.presenter.show_scenes(&mut self.cluster, now);
            let (story, run) = self.cluster.story_at(now);
            let Some(mut cue) = story.next(run, poll) else { return };

            let name = cue.name.take();
            if let Some(name) = &name {
                self.count_from(name, now);
            }

            let mut is_told = true;
            if let Some(fault) = cue.fault.take() {
                self.cluster.faults.trigger(now, fault);
                let need = if cue.repeats { Need::Optional } else { Need::Required };
                is_told = self.apply_planned(need) || !cue.repeats;
            }

            if is_told {
                let (story, run) = self.cluster.story_at(now);
                story.play(cue, run);
            }
            if let Some(name) = &name {
                self.cluster.checker.after_entry(name, now);
            }
        }
    }

    /// Starts the counters of the expectations that follow an entry, which is about to occur.
    fn count_from(&mut self, entry: &str, now: Duration) {
        if self.cluster.checker.counts_traffic_from(entry) {
            self.cluster.read(Counters::Traffic);
        }
        self.cluster.checker.before_entry(entry, now);
    }

    /// Performs and reports what the fault scheduler has begun or ended by itself.
    pub(super) fn apply_scheduled(&mut self) {
        self.apply_planned(Need::Required);

        for entry in std::mem::take(&mut self.cluster.faults.repeats) {
            self.cluster.faults.begin_planned(entry);
            self.apply_planned(Need::Optional);
        }
    }

    /// Performs and reports what the fault scheduler has begun or ended for the timeline. Returns
    /// whether all of it could take place.
    fn apply_planned(&mut self, need: Need) -> bool {
        // A fault comes before its effects, and is listed even if it has none. Only a payment is
        // told afterwards, once its node has answered.
        let before = self.publish_messages();
        self.apply_actions(need);
        if let Some(text) = self.publish_messages().or(before) {
            self.publish(RunEvent::Notice { text });
            self.presenter.audience.publish_faults(&mut self.cluster);
        }

        let refusals = std::mem::take(&mut self.cluster.faults.refusals);
        let has_taken_place = refusals.is_empty();
        if need == Need::Required {
            for refusal in refusals {
                self.cluster.story.on_refused(&refusal);
                self.cluster.checker.plan.on_skipped(refusal);
            }
        }
        has_taken_place
    }

    /// Publishes the fault scheduler's announcements and log messages. Returns the last message.
    fn publish_messages(&mut self) -> Option<String> {
        self.publish_news();
        let mut messages = std::mem::take(&mut self.cluster.faults.messages);
        for message in &messages {
            self.publish(RunEvent::fault(message.clone()));
        }
        messages.pop()
    }

    /// Performs and reports what the fault scheduler has queued for an action of the user, which
    /// `text` describes for the log.
    pub(super) fn apply_manual(&mut self, text: &str) {
        self.publish_news();
        self.publish(RunEvent::fault(text.to_owned()));
        self.apply_actions(Need::Optional);
        self.presenter.audience.publish_faults(&mut self.cluster);
    }

    fn publish_news(&mut self) {
        for news in std::mem::take(&mut self.cluster.faults.news) {
            self.publish(news);
        }
    }

    pub(super) fn apply_actions(&mut self, need: Need) {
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
        // A request for several blocks is the same action repeated.
        for repeats in actions.chunk_by(|first, second| first == second) {
            self.await_action(&repeats[0], repeats.len() as u32, need);
            for action in repeats {
                match action {
                    BackendAction::Request(request) if request.kind.is_payment() => {
                        self.pay_as_planned(request, need);
                    }
                    _ => self.apply(action, now),
                }
            }
        }
        self.cluster.process_events();
        self.cluster.count_faults();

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
                if cluster.faults.has_misconduct(node) {
                    cluster.checker.expect_misbehavior(node);
                }
                cluster.faults.dead.remove(&node);
                if let Err(reason) = result {
                    cluster.checker.on_death(cluster.elapsed(), node, &reason);
                    cluster.faults.dead.insert(node);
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
                cluster.checker.on_paused(node, paused);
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
            self.cluster.checker.on_death(self.cluster.elapsed(), node, &reason);
            self.cluster.faults.on_node_down(node);
            self.cluster.faults.dead.insert(node);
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
            self.cluster.checker.on_absence(length);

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
