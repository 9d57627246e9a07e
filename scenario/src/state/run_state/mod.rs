//! [`RunState`], the public face of this module: records go in, and snapshots come out.

mod controls;
mod event_fold;
mod networks;

pub use event_fold::EventFold;

use crate::limits::{MAX_PAYMENT, MAX_SAMPLE_PAYMENT};
use crate::preset::Stage;
use crate::state::control::{Abilities, Host, HostReport};
use crate::state::diagnosis::{CauseHistory, OwnSanctions, examine};
use crate::state::fold::{Fold, Novelty};
use crate::state::model::{Clock, LogLevel, Snapshot, Viewpoint};
use crate::state::records::{Incident, Record, RunInfo, RunKind};
use crate::state::topics::journal::Journal;
use crate::state::topics::log::{LogEntry, is_users_payment};
use crate::state::topics::time::RunTime;
use crate::state::wording::{self, Echoes, RecentEvents, Routine, WordingContext, feed, incidents};
use networks::Networks;
use rumormill_node::proto::{ConnectionId, Event, NodeEvent, Time};
use serde_json::value::RawValue;
use std::sync::Arc;
use std::time::Duration;

/// The state of a run, which is built from its records and yields snapshots. A clone is a
/// checkpoint to which a replay can return.
#[derive(Clone, Default)]
pub struct RunState {
    /// The template of each snapshot, with whatever the runner and the program say about the run.
    /// Its totals, reorgs and traffic are copies, as of the last snapshot.
    pub base: Snapshot,
    /// The most verbose level of log lines that is kept.
    pub log_level: LogLevel,
    pub(super) fold: Fold,
    events: RecentEvents,
    history: CauseHistory,
    own_sanctions: OwnSanctions,
    echoes: Echoes,
    routine: Routine,
    networks: Networks,
}

impl RunState {
    pub fn new(run: &RunInfo) -> Self {
        let fold = Fold::new(run);
        let clock = Clock {
            speed_percent: run.speed_percent,
            began: fold.run_time(run.start).output(),
            origin: (run.kind != RunKind::Experiment).then_some(fold.start()),
            ..Clock::default()
        };
        let base = Snapshot {
            title: run.title.clone(),
            about: run.about.clone(),
            layout: run.layout.clone(),
            seed: run.seed,
            clock,
            host: Host::new(run.viewpoint(), Abilities::default()),
            is_chainless: run.is_chainless,
            stage: run.stage.as_ref().and_then(opened),
            ..Snapshot::default()
        };
        Self { base, log_level: LogLevel::Debug, fold, ..Self::default() }
    }

    /// Updates the state with a record: an event of a node, or of the run itself.
    pub fn update(&mut self, line: &Record) {
        match line {
            Record::Event(event) => self.observe(event),
            Record::Control { at, control } => self.apply(*at, control),
        }
    }

    /// Applies an update of the host's status, such as the answer to a command.
    ///
    /// Call this after applying the records that came before the update, so that a snapshot that
    /// confirms a command also lists the fault that the command injected.
    #[doc(hidden)]
    pub fn report(&mut self, report: HostReport) {
        let status = Arc::make_mut(&mut self.base.host_status);
        match report {
            HostReport::Identity(host) => self.base.host = host,
            HostReport::Answer(answer) => status.add_answer(answer),
            HostReport::NextUndo(next) => status.next_undo = next,
            HostReport::JoinHints(join_hints) => status.join_hints = join_hints,
            HostReport::HiddenExpectations(count) => status.hidden_expectations = count,
            HostReport::Unreachable(sentences) => status.unreachable = sentences,
        }
    }

    /// Handles an event of a node.
    pub fn observe(&mut self, event: &NodeEvent) {
        if let Some(other) = self.other_network(event.node) {
            return other.observe(event);
        }

        let NodeEvent { at: time, node: index, ref event } = *event;
        let at = self.fold.run_time(time);
        self.fold.advance(at);
        self.fold.identify(at, index, event, self.base.host.abilities.joining);

        let Some(node) = self.fold.node_mut(index) else { return };
        // The tasks of a killed node can still emit events. Those are logged, but change nothing.
        let is_leftover = node.lifecycle.is_down()
            && !matches!(event, Event::Started { .. } | Event::Listening { .. });
        let novelty = self.fold.novelty(index);
        if novelty != Novelty::Repeated {
            self.log_event(at, index, event);
        }
        if is_leftover {
            return;
        }

        self.fail_handovers(at, index);
        // An event is described before it is applied, while the connection that it closes still has
        // a name.
        let happening =
            incidents::happening(wording_context(self.base.host, &self.fold), at, index, event);
        self.fold.apply_event(at, index, event);
        if self.base.viewpoint() == Viewpoint::OwnNode {
            self.own_sanctions.observe(time, event, &self.fold.names);
        }

        if let Some(what) = happening {
            self.add_incident(index, Incident { at: time, what });
        }
        if novelty == Novelty::Live
            && let Some(note) = feed::addresses_note(&self.fold, at, index, event)
        {
            self.fold.relays.add_note(note);
        }
    }

    /// Records the departure of each peer whose connection was closed as a duplicate, and whose
    /// other connection has not become ready in time.
    fn fail_handovers(&mut self, now: RunTime, index: u32) {
        while let Some((at, what)) =
            self.fold.nodes.get_mut(&index).and_then(|node| node.absent_peers.fail_handover(now))
        {
            self.add_incident(index, Incident { at: self.fold.start() + at.output(), what });
        }
    }

    fn log_event(&mut self, at: RunTime, index: u32, event: &Event) {
        let Some(node) = self.fold.nodes.get(&index) else { return };
        let Some((level, target)) = wording::level(event, node.sync.target()) else { return };
        let level = self.routine.level(self.fold.start() + at.output(), index, event, level);
        if level > self.log_level {
            return;
        }

        let names = &self.fold.names;
        let connection_name = |connection: ConnectionId| match node.connections.get(connection) {
            Some(open) => open.name().to_owned(),
            None => format!("connection {}", connection.0),
        };
        let mut text = wording::describe_repeatable(event, names)
            .unwrap_or_else(|| wording::describe(event, names, &connection_name));
        text.extend(self.routine.summary(index, event));

        let is_cluster = self.base.viewpoint() == Viewpoint::Cluster;
        let max_generated = if is_cluster { MAX_PAYMENT } else { MAX_SAMPLE_PAYMENT };
        self.fold.log.add(LogEntry {
            at,
            level,
            node: Some(index),
            target: target.to_owned(),
            text,
            is_users_payment: is_users_payment(event, max_generated),
            before_start: None,
        });
    }

    /// Adds a log line that does not come from an event.
    pub(crate) fn log(
        &mut self,
        now: Time,
        level: LogLevel,
        node: Option<u32>,
        target: &str,
        text: &str,
    ) {
        if level <= self.log_level {
            let at = self.fold.run_time(now);
            self.fold.log.add(LogEntry {
                at,
                level,
                node,
                target: target.to_owned(),
                text: text.to_owned(),
                is_users_payment: false,
                before_start: (now < self.fold.start()).then(|| self.fold.start().since(now)),
            });
        }
    }

    /// Adds an incident to the feed of relayed messages, and to the node's journal or else the
    /// recent events.
    fn add_incident(&mut self, index: u32, incident: Incident) {
        let is_news = self.fold.novelty(index) == Novelty::Live
            && !self.echoes.is_echo(&self.fold.names, index, &incident.what);
        if is_news && let Some(note) = feed::incident_note(&self.fold, index, &incident) {
            self.fold.relays.add_note(note);
        }

        if self.fold.has_journals() {
            self.fold.add_to_journal(index, incident);
        } else if is_news {
            self.events.add_incident(wording_context(self.base.host, &self.fold), index, incident);
        }
    }

    /// Returns the incidents in a node's journal, oldest first. The nodes of a cluster or a class
    /// have no journal.
    pub fn journal(&self, index: u32) -> &[Incident] {
        self.fold.journals().get(&index).map_or(&[], Journal::incidents)
    }

    /// Serializes the node's state for a [`RunEvent::History`](crate::state::RunEvent::History), or
    /// returns `None` unless this is the run of a single node. It is text, because a tree of JSON
    /// values would take ten times the memory.
    pub fn history(&mut self, now: Time) -> Option<Box<RawValue>> {
        self.fold.advance(self.fold.run_time(now));
        self.fold.save(now)
    }

    /// Returns the time since the run began up to which the time-dependent state has been updated.
    pub(crate) const fn updated_until(&self) -> Duration {
        self.fold.last_tick().output().saturating_sub(self.base.clock.began)
    }

    /// Takes a snapshot of the run at `now`.
    pub fn snapshot(&mut self, now: Time) -> Arc<Snapshot> {
        self.snapshot_without(0, now)
    }

    /// Takes a snapshot of the run at `now` for its dashboard, which hides the expectations of a
    /// built-in preset while nobody has asked for a verdict.
    pub fn run_snapshot(&mut self, now: Time) -> Arc<Snapshot> {
        self.snapshot_without(self.base.host_status.hidden_expectations, now)
    }

    /// Takes a snapshot that leaves out the first `hidden_expectations` expectations. If that
    /// number isn't zero, the snapshot also leaves out the failures that don't come from a custom
    /// protocol.
    fn snapshot_without(&mut self, hidden_expectations: usize, now: Time) -> Arc<Snapshot> {
        let at = self.fold.run_time(now);
        self.fold.advance(at);
        for index in self.fold.nodes.keys().copied().collect::<Vec<_>>() {
            self.fail_handovers(at, index);
        }
        self.base.generation += 1;
        self.base.clock.elapsed = at.output();
        self.base.host.viewpoint = viewpoint(self.base.host, &self.fold);
        self.fold.fill_base(&mut self.base);

        let mut snapshot = self.base.clone();
        if hidden_expectations > 0 {
            snapshot.expectations.drain(..hidden_expectations.min(snapshot.expectations.len()));
            snapshot.failures.retain(|failure| failure.is_of_protocol());
        }
        self.fold.fill(&mut snapshot, at);
        self.fill_details(&mut snapshot);
        // A class gets no sequence diagram, because its teacher doesn't watch its protocol.
        if snapshot.viewpoint() != Viewpoint::Class {
            snapshot.sequence = self.fold.sequence.snapshot(&snapshot.failures, &self.fold.names);
        }

        // A single node shows only the part of a path that it has seen, so the miner isn't added.
        let with_miners = !snapshot.viewpoint().is_single();
        let relays = self.fold.relays.output(&self.fold.names, with_miners);
        snapshot.relays = feed::with_reorgs(relays, &snapshot.reorgs, &self.fold.names);
        self.events.fill(wording_context(self.base.host, &self.fold), &mut snapshot);

        let mut diagnosis = examine(&snapshot, self.events.last_action().map(|at| now.since(at)));
        if snapshot.viewpoint() == Viewpoint::OwnNode {
            self.own_sanctions.amend(&mut diagnosis.assessment, &snapshot);
        }
        self.history.observe(&snapshot, &diagnosis.assessment, diagnosis.causes, now);
        snapshot.assessment = Arc::new(diagnosis.assessment);
        snapshot.problems = diagnosis.problems;
        let context = wording_context(self.base.host, &self.fold);
        snapshot.past = self.events.past(context, &snapshot, &self.history);

        self.fill_networks(&mut snapshot, now);
        Arc::new(snapshot)
    }

    fn fill_details(&self, snapshot: &mut Snapshot) {
        for node in snapshot.nodes.iter().filter(|node| node.is_running()) {
            if let Some(topics) = self.fold.nodes.get(&node.index) {
                snapshot.sync_details.insert(node.index, topics.sync.details(node));
            }
        }
        self.fold.tree.list_flaws(&mut snapshot.flaws);
        self.fold.relays.list_rumor_senders(&self.fold.names, &mut snapshot.rumor_senders);
    }
}

fn wording_context(host: Host, fold: &Fold) -> WordingContext<'_> {
    WordingContext { fold, viewpoint: viewpoint(host, fold) }
}

/// Returns the viewpoint of a run. A host doesn't know beforehand whether one node or a whole
/// cluster answers at the address that it watches.
fn viewpoint(host: Host, fold: &Fold) -> Viewpoint {
    match host.viewpoint {
        Viewpoint::WatchedNode if fold.nodes.len() > 1 => Viewpoint::WatchedNodes,
        declared => declared,
    }
}

/// Returns the layout that a demo or lesson shows in place of the usual views, or `None` if it has
/// no panels.
fn opened(stage: &Stage) -> Option<Arc<Stage>> {
    (!stage.panels.is_empty()).then(|| Arc::new(stage.clone()))
}

#[cfg(test)]
mod tests;
