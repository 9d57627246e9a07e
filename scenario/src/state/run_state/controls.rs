//! Handles the records that come from the runner or the watcher, rather than from a node.

use super::{RunState, opened, viewpoint, wording_context};
use crate::preset::{Moment, Scene, Stage};
use crate::state::fold::History;
use crate::state::limits::{CONVERSATIONS, FAILURES, MOMENTS};
use crate::state::model::{Conversation, FaultLine, LogLevel, Reason, RunFailure, Viewpoint};
use crate::state::records::{
    Captured, EVENTS, FAULTS, Happening, Incident, NODE_ACTIONS, RunEvent,
};
use crate::state::topics::bounded::push_bounded;
use crate::state::topics::names::shown_name;
use crate::state::topics::time::RunTime;
use crate::values::format::plural;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use std::net::SocketAddr;
use std::sync::Arc;

impl RunState {
    /// Applies an event of the run itself, such as a fault or a change of speed, which no node
    /// reports.
    pub fn apply(&mut self, now: Time, control: &RunEvent) {
        let at = self.fold.run_time(now);
        match control {
            RunEvent::Network { node, name } => self.set_network(now, *node, name),
            _ if let Some(other) = control.node().and_then(|node| self.other_network(node)) => {
                other.apply(now, control)
            }

            RunEvent::Faults { faults } => self.base.faults.clone_from(faults),
            RunEvent::FaultChanges { faults, ended } => self.amend_faults(faults, ended),
            RunEvent::Timeline { lines } => self.base.timeline.clone_from(lines),
            RunEvent::Expectations { lines } => self.base.expectations.clone_from(lines),
            RunEvent::Ranking { places } => {
                // In a recording, this is the only sign of a class.
                self.base.host.viewpoint = Viewpoint::Class;
                self.base.ranking = Some(places.clone());
            }
            RunEvent::Headline { text } => self.base.headline.clone_from(text),
            RunEvent::Notice { text } => self.base.notice = Some((at.output(), text.clone())),
            RunEvent::Scene(scene) => self.add_scene(at, scene),
            RunEvent::Stage { stage } => self.set_stage(at, stage),
            RunEvent::Steps { told, total } => self.base.view_steps = Some((*told, *total)),
            RunEvent::SamplePayments { is_on } => self.base.sends_sample_payments = *is_on,
            RunEvent::Captured(captured) => self.add_captured(captured),
            RunEvent::Clock { mode, speed_percent } => {
                self.base.clock.mode = *mode;
                self.base.clock.speed_percent = *speed_percent;
            }

            RunEvent::Cuts { pairs } => self.fold.links.set_cuts(pairs),
            RunEvent::Links { links } => self.fold.links.set_conditions(links),
            RunEvent::LinkChanges { links } => self.fold.links.amend(links),
            RunEvent::Named { node, name } => self.fold.set_name(*node, name),
            RunEvent::PeerNames { names } => {
                self.base.others =
                    names.iter().map(|(id, name)| (shown_name(id, name), id.to_string())).collect();
                self.fold.set_peer_names(names);
            }

            RunEvent::Down { node, reason } => self.set_down(now, *node, reason),
            RunEvent::Silent { node, reason } => self.set_silent(now, *node, reason),
            RunEvent::Paused { node, paused } => self.set_paused(now, *node, *paused),
            RunEvent::Offline { node, id, address, incidents } => {
                self.set_offline(at, *node, *id, *address, incidents)
            }
            RunEvent::Removed { node } => {
                self.fold.advance(at);
                self.fold.remove(at, *node);
            }

            RunEvent::Incidents { node, incidents } => self.extend_journal(*node, incidents),
            RunEvent::Attached { node } => self.fold.begin_attaching(*node),
            RunEvent::History { node, history } => {
                let history = History::read(history, at, self.log_level);
                let is_single = viewpoint(self.base.host, &self.fold).is_single();
                self.fold.finish_attaching(now, *node, history, is_single);
            }

            RunEvent::Log { node, target, text, .. } if target == EVENTS => {
                self.events.add_action(now, *node, text)
            }
            RunEvent::Log { node, target, text, .. } if target == NODE_ACTIONS => {
                let subject = match node {
                    Some(node) if self.base.viewpoint() != Viewpoint::OwnNode => {
                        self.fold.names.node(*node)
                    }
                    _ => "You".into(),
                };
                self.events.add_action(now, *node, &format!("{subject} {text}"));
            }
            RunEvent::Log { level, node, target, text } => {
                if target == FAULTS {
                    self.events.add_fault(wording_context(self.base.host, &self.fold), now, text);
                    self.fold.sequence.add_fault(at.output(), text);
                }
                self.log(now, *level, *node, target, text);
            }
            RunEvent::Lost { count } => self.warn_of_lost_events(now, *count),
            RunEvent::Failure { failure } => self.add_failure(now, failure),
            RunEvent::End => {}
        }
    }

    fn amend_faults(&mut self, changed: &[FaultLine], ended: &[u32]) {
        let faults = &mut self.base.faults;
        for number in ended {
            if let Ok(position) = faults.binary_search_by_key(number, |fault| fault.number) {
                faults.remove(position);
            }
        }
        for new in changed {
            match faults.binary_search_by_key(&new.number, |fault| fault.number) {
                Ok(position) => faults[position].clone_from(new),
                Err(position) => faults.insert(position, new.clone()),
            }
        }
    }

    fn add_scene(&mut self, at: RunTime, scene: &Scene) {
        if scene.note.is_some() {
            self.base.slide = self.base.slide.saturating_add(1);
        }
        if self.base.story.len() >= MOMENTS {
            self.base.unlisted_scenes += 1;
        }

        let moment = Moment { at: at.output(), scene: scene.clone() };
        push_bounded(&mut self.base.story, moment, MOMENTS);
    }

    fn extend_journal(&mut self, index: u32, incidents: &[Incident]) {
        for (from, until) in incidents.iter().filter_map(Incident::absence) {
            self.fold.note_absence(index, from, until);
        }

        let Some(journal) = self.fold.journal_mut(index) else { return };
        for incident in incidents {
            journal.add(incident.clone());
        }
    }

    fn warn_of_lost_events(&mut self, now: Time, count: u64) {
        let events = plural(count, "event", "events");
        let text = format!("{events} arrived too fast to be processed, and are missing");
        self.log(now, LogLevel::Warn, None, "telemetry", &text);
        self.fold.note_loss(self.fold.run_time(now), &text);
    }

    fn add_failure(&mut self, now: Time, failure: &RunFailure) {
        if failure.is_of_protocol() || self.base.host_status.hidden_expectations == 0 {
            self.log(now, LogLevel::Error, None, "verdict", &failure.text);
        }
        if self.base.failures.len() < FAILURES {
            self.base.failures.push(Arc::new(failure.clone()));
        }
    }

    fn set_stage(&mut self, at: RunTime, stage: &Stage) {
        self.base.stage = opened(stage);
        for (figure, value) in &stage.numbers {
            let curve = self.base.curves.entry(*figure).or_default();
            if curve.points().last().is_none_or(|(_, last)| last != value) {
                Arc::make_mut(curve).add(at.output(), *value);
            }
        }
    }

    fn add_captured(&mut self, captured: &Captured) {
        let Captured { node, peer, is_first, is_on_stage, entries, error } = captured;
        let conversations = &mut self.base.conversations;
        let is_same = |known: &Arc<Conversation>| known.node == *node && known.peer == *peer;

        if *is_first || !conversations.iter().any(is_same) {
            // Drop the user's previous conversation, because the user looks at one at a time. Those
            // on the stage stay, and a new one on the stage displaces none.
            conversations.retain(|known| !is_same(known) && (known.is_on_stage || *is_on_stage));
            let new = Conversation {
                node: *node,
                peer: peer.clone(),
                is_on_stage: *is_on_stage,
                ..Conversation::default()
            };
            push_bounded(conversations, Arc::new(new), CONVERSATIONS + 1);
        }

        let Some(conversation) =
            conversations.iter_mut().find(|known| is_same(known)).map(Arc::make_mut)
        else {
            return;
        };
        conversation.error = error.as_deref().map(sanitize);
        conversation.extend(entries, |at| self.fold.run_time(at).output());
        conversation.trim();
    }

    fn set_down(&mut self, now: Time, index: u32, reason: &str) {
        // Ignore a second report of the same end: a watcher also notices the end of a node that has
        // already reported it.
        if self.base.viewpoint().is_watching()
            && let Some(node) = self.fold.nodes.get(&index)
            && node.lifecycle.is_down()
            && node.lifecycle.silent_since().is_none()
        {
            return;
        }

        let at = self.fold.run_time(now);
        self.fold.advance(at);
        self.fail_handovers(at, index);
        self.fold.stop(at, index, &Reason::other(reason));
        self.add_incident(
            index,
            Incident { at: now, what: Happening::Down { reason: Reason::other(reason) } },
        );
        self.log(now, LogLevel::Warn, Some(index), "node", &format!("down: {reason}"));
    }

    /// Marks a watched node as down, using the journal in its data directory. The journal says what
    /// became of the node and when, and replaces the watcher's guess.
    fn set_offline(
        &mut self,
        at: RunTime,
        index: u32,
        id: NodeId,
        address: SocketAddr,
        incidents: &[Incident],
    ) {
        let is_end = |incident: &&Incident| {
            incident.what.ending().is_some() || incident.what == Happening::Silent { time: None }
        };
        let Some(end) = incidents.iter().rfind(is_end) else { return };
        let since = self.fold.run_time(end.at).min(at);
        let ending = end.what.ending();

        self.fold.advance(at);
        // Sort the log, because the node's last lines have just been read from its file and are out
        // of order.
        self.fold.log.sort();
        let reason = ending.as_deref().map_or_else(Reason::no_answer, Reason::other);
        self.fold.stop(at, index, &reason);
        let Some(node) = self.fold.node_mut(index) else { return };
        node.lifecycle.set_offline(since, id, address);
        if ending.is_none() {
            node.lifecycle.set_silent(since);
        }

        self.fold.learn_id(index, id);
        self.fold.learn_address(index, address, self.base.host.abilities.joining);
        if let Some(journal) = self.fold.journal_mut(index) {
            journal.adopt(incidents.to_vec());
        }
    }

    /// Marks a watched node as not answering. Its silence counts from its last report.
    fn set_silent(&mut self, now: Time, index: u32, reason: &str) {
        let at = self.fold.run_time(now);
        self.fold.advance(at);
        let Some(node) = self.fold.node_mut(index) else { return };
        let was_running = node.lifecycle.is_running();
        let since =
            if was_running { node.traffic.last_report() } else { node.lifecycle.silent_since() };
        let since = since.unwrap_or(at);

        // The record has only the text of the reason, as in a recording.
        self.fold.stop(at, index, &reason.into());
        if let Some(node) = self.fold.node_mut(index) {
            node.lifecycle.set_silent(since);
        }

        if was_running {
            self.add_incident(
                index,
                Incident {
                    at: self.fold.start() + since.output(),
                    what: Happening::Silent { time: None },
                },
            );
        }
        self.log(now, LogLevel::Warn, Some(index), "node", &format!("no answer: {reason}"));
    }

    fn set_paused(&mut self, now: Time, index: u32, is_paused: bool) {
        self.fold.advance(self.fold.run_time(now));
        if let Some(node) = self.fold.node_mut(index) {
            node.lifecycle.set_paused(is_paused);
            if !is_paused {
                self.fold.resumed_at.insert(index, self.fold.run_time(now));
            }
        }
        self.log(
            now,
            LogLevel::Warn,
            Some(index),
            "node",
            if is_paused { "paused" } else { "resumed" },
        );
    }
}
