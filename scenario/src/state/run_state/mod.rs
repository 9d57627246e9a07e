//! Builds snapshots for the dashboard from the events of all nodes.

use super::apply_event::saturating_u32;
use super::block_tree::BlockTree;
use super::connections::{push_bounded, sum_traffic};
use super::diagnosis::diagnose;
use super::history::Attaching;
use super::incidents::{Happening, Incident};
use super::limits::{FAILURES, MAX_TICKS, MOMENTS, NODES, TICK, TRAFFIC_SAMPLES};
use super::log_buffer::{LogBuffer, is_users_payment};
use super::model::{BlockPlace, Clock, LogLevel, LogLine, MessageCount, NodeState, Relay, RunKind, Snapshot, TrafficSample};
use super::names::shown_name;
use super::node_view::NodeView;
use super::payments::Payments;
use super::recent_events::RecentEvents;
use super::records::FAULTS;
use super::relays::{Relays, forget_reused_letters};
use super::sequence::SequenceFold;
use super::{LinkLine, Names, Record, RunEvent, RunInfo, labels};
use crate::limits::{MAX_PAYMENT, MAX_SAMPLE_PAYMENT};
use crate::preset::{Moment, NodeRole, Stage};
use crate::values::format::plural;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Event, KindCount, NodeEvent, Time};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

mod links;

/// The state of a run. A clone can be used to return to a moment.
#[derive(Clone, Default)]
pub struct RunState {
    /// The run time zero.
    pub(super) start: Time,
    /// The parts of the snapshot that do not depend on the time and the nodes.
    pub base: Snapshot,
    /// More verbose log lines are omitted.
    pub log_level: LogLevel,
    pub(super) names: Names,
    pub(super) nodes: BTreeMap<u32, NodeView>,
    pub(super) relays: Relays,
    pub(super) events: RecentEvents,
    pub(super) payments: Payments,
    pub(super) tree: BlockTree,
    /// See [`BlockTree::branch_ends`]; empty for a single node.
    branch_ends: BTreeMap<u32, (u64, bool)>,
    pub(super) log: LogBuffer,
    pub(super) sequence: SequenceFold,
    pub(super) attaching: BTreeMap<u32, Attaching>,
    /// Number and bytes of the received messages by kind.
    pub(super) messages: BTreeMap<Cow<'static, str>, KindCount>,
    /// The number of running nodes.
    pub(super) running: u32,
    /// The number of [`TICK`]s so far.
    ticks: u64,
    /// Pairs of nodes whose link is cut by a fault, the smaller index first.
    cuts: BTreeSet<(u32, u32)>,
    link_conditions: Vec<LinkLine>,
}

fn opened(stage: &Stage) -> Option<Arc<Stage>> {
    (!stage.panels.is_empty()).then(|| Arc::new(stage.clone()))
}

impl RunState {
    pub fn new(run: &RunInfo) -> Self {
        let names = run.nodes.iter().take(NODES).cloned();
        let start = if run.kind == RunKind::Watch { Time(0) } else { run.start };
        let (began, origin) = (run.start.since(start), (run.kind != RunKind::Experiment).then_some(start));
        let clock = Clock { speed_percent: run.speed_percent, began, origin, ..Clock::default() };
        let (title, about) = (run.title.clone(), run.about.clone());
        let mut nodes: BTreeMap<_, _> = (0..).zip(names).map(|(index, name)| (index, NodeView::new(index, name))).collect();
        for NodeRole { node, group, adversary } in &run.roles {
            if let Some(view) = nodes.get_mut(node) {
                (view.node.group, view.node.adversary) = (group.clone(), adversary.clone());
            }
        }
        Self {
            start,
            ticks: ticks_until(began),
            base: Snapshot {
                title,
                about,
                layout: run.layout.clone(),
                seed: run.seed,
                clock,
                kind: run.kind,
                is_chainless: run.is_chainless,
                stage: run.stage.as_ref().and_then(opened),
                ..Snapshot::default()
            },
            log_level: LogLevel::Debug,
            names: Names::of_run(run),
            nodes,
            ..Self::default()
        }
    }

    pub(super) const fn run_time(&self, time: Time) -> Duration {
        time.since(self.start)
    }

    /// Adds a log line that does not come from an event.
    pub fn log(&mut self, now: Time, level: LogLevel, node: Option<u32>, target: &str, text: &str) {
        if level <= self.log_level {
            let at = now.since(self.start);
            let (target, text) = (target.to_owned(), text.to_owned());
            self.log.add(LogLine { at, level, node, target, text, ..LogLine::default() }, false);
        }
    }

    /// Handles an event or a control.
    pub fn update(&mut self, line: &Record) {
        match line {
            Record::Event(event) => self.observe(event),
            Record::Control { at, control } => self.apply(*at, control),
        }
    }

    pub fn observe(&mut self, event: &NodeEvent) {
        let NodeEvent { at: time, node: index, event } = event;
        let at = self.run_time(*time);
        self.tick(at);
        if let Event::Started { id, .. } = event {
            self.recognize_run(at, *index, *id);
            self.set_id(*index, *id);
        }
        if let Event::Listening { address } = event
            && let Some(id) = self.names.name_by_port(*index, *address, !self.base.controls.joining)
            && let Some(view) = self.nodes.get_mut(index)
        {
            view.node.name = self.names.peer(&id);
            self.rename(&[id]);
        }
        if let Event::NewPeer { peer, agent, address, .. } = event
            && self.names.learn(*peer, agent, *address)
        {
            self.rename(&[*peer]);
        }
        let attaching = self.attaching.get(index).copied();
        let Some(node) = self.node_mut(*index) else { return };
        let is_down = node.node.state == NodeState::Down;
        let level = labels::level(event, node.node.sync.target).filter(|_| !attaching.is_some_and(|it| it.is_again));
        if let Some((level, target)) = level.filter(|(level, _)| *level <= self.log_level) {
            let connections = &self.nodes[index].connections;
            let peer_name = |id| match connections.get(id) {
                Some(connection) => connection.peer.name.clone(),
                None => format!("connection {}", id.0),
            };
            let text = labels::describe(event, &self.names, &peer_name);
            // Only a cluster has a seed.
            let generated = if self.base.seed.is_none() { MAX_SAMPLE_PAYMENT } else { MAX_PAYMENT };
            let line = LogLine { at, level, node: Some(*index), target: target.to_owned(), text, ..LogLine::default() };
            self.log.add(line, is_users_payment(event, generated));
        }
        // The tasks of a killed node can still emit events.
        if !is_down || matches!(event, Event::Started { .. } | Event::Listening { .. }) {
            if let Some(what) = self.happening(at, &self.nodes[index], event) {
                self.note(*index, Incident { at: *time, what });
            }
            self.sequence.observe(at, *index, event, &self.names);
            if attaching.is_some() { self.apply_past_event(at, *index, event) } else { self.apply_event(at, *index, event) }
        }
    }

    /// Sets the id of a node, and its name where it is already known as a peer.
    fn set_id(&mut self, index: u32, id: NodeId) {
        if self.names.set_id(index, id) {
            self.update_name(index, id);
        }
    }

    /// Sets the name of a node wherever it is a peer or a miner. A node can have blocks of others that start later.
    fn update_name(&mut self, index: u32, id: NodeId) {
        self.names.name_by_id(index, id);
        if let Some(view) = self.nodes.get_mut(&index) {
            view.node.name = self.names.node(index).into_owned();
        }
        let connections = self.nodes.values_mut().flat_map(|node| node.connections.list.iter_mut());
        connections.filter(|connection| connection.id == id).for_each(|connection| connection.peer.node = Some(index));
        self.rename(&[id]);
    }

    /// Shows the current names of these nodes wherever they are peers or miners.
    pub(super) fn rename(&mut self, ids: &[NodeId]) {
        self.events.is_outdated = true;
        let names: HashMap<NodeId, String> = ids.iter().map(|id| (*id, self.names.peer(id))).collect();
        let update = |id: &NodeId, shown: &mut String| {
            if let Some(name) = names.get(id) {
                shown.clone_from(name);
            }
        };
        let connections = self.nodes.values_mut().flat_map(|node| node.connections.list.iter_mut());
        connections.for_each(|connection| update(&connection.id, &mut connection.peer.name));
        let miners = self.nodes.values_mut().flat_map(|node| node.blocks.miners_mut()).chain(self.tree.miners_mut());
        miners.for_each(|(id, miner)| update(&id, miner));
    }

    /// The state of a node, which is created if necessary; `None` if there are too many.
    pub(super) fn node_mut(&mut self, index: u32) -> Option<&mut NodeView> {
        if self.nodes.len() >= NODES && !self.nodes.contains_key(&index) {
            return None;
        }
        let new_node = || NodeView::new(index, self.names.node(index).into_owned());
        Some(self.nodes.entry(index).or_insert_with(new_node))
    }

    /// Handles a change that no event reports.
    pub fn apply(&mut self, now: Time, control: &RunEvent) {
        let at = now.since(self.start);
        match control {
            RunEvent::Faults { faults } => self.base.faults.clone_from(faults),
            RunEvent::Cuts { pairs } => self.cuts = pairs.iter().map(|(a, b)| (*a.min(b), *a.max(b))).collect(),
            RunEvent::Timeline { lines } => self.base.timeline.clone_from(lines),
            RunEvent::Expectations { lines } => self.base.expectations.clone_from(lines),
            RunEvent::Clock { mode, speed_percent } => {
                (self.base.clock.mode, self.base.clock.speed_percent) = (*mode, *speed_percent);
            }
            RunEvent::Links { links } => self.link_conditions.clone_from(links),
            RunEvent::Ranking { places } => self.base.ranking = Some(places.clone()),
            RunEvent::PeerNames { names } => {
                self.names.set_peers(names);
                self.base.others = names.iter().map(|(id, name)| (shown_name(id, name), id.to_string())).collect();
                self.rename(&names.iter().map(|(id, _)| *id).collect::<Vec<_>>());
            }
            RunEvent::Down { node, reason } => {
                // A watcher notices the end of a node that has reported it.
                let has_stopped = |view: &NodeView| view.node.state == NodeState::Down && !view.node.is_silent;
                if self.base.kind != RunKind::Watch || !self.nodes.get(node).is_some_and(has_stopped) {
                    self.tick(at);
                    self.stop(at, *node, reason.clone());
                    self.note(*node, Incident { at: now, what: Happening::Down { reason: reason.clone() } });
                    self.log(now, LogLevel::Warn, Some(*node), "node", &format!("down: {reason}"));
                }
            }
            RunEvent::Silent { node, reason } => self.silence(now, *node, reason),
            RunEvent::Incidents { node, incidents } => {
                self.change_journal(*node, |journal| incidents.iter().cloned().for_each(|incident| journal.add(incident)));
            }
            RunEvent::Attached { node } => {
                if self.node_mut(*node).is_some() {
                    self.attaching.insert(*node, Attaching::default());
                }
            }
            RunEvent::History { node, history } => self.finish_attaching(now, *node, history),
            RunEvent::Named { node, name } => {
                self.names.set_name(*node, name);
                self.events.is_outdated = true;
                if let Some(view) = self.node_mut(*node) {
                    view.node.name.clone_from(name);
                    let id = view.id;
                    if id != NodeId::default() {
                        self.update_name(*node, id);
                    }
                }
            }
            RunEvent::Paused { node, paused } => {
                self.tick(at);
                if let Some(view) = self.node_mut(*node) {
                    view.node.is_paused = *paused;
                }
                self.log(now, LogLevel::Warn, Some(*node), "node", if *paused { "paused" } else { "resumed" });
            }
            RunEvent::Log { level, node, target, text } => {
                if target == FAULTS {
                    self.note_fault(now, text);
                    self.sequence.add_fault(at, text);
                }
                self.log(now, *level, *node, target, text);
            }
            RunEvent::Scene(scene) => {
                push_bounded(&mut self.base.story, Moment { at, scene: scene.clone() }, MOMENTS);
            }
            RunEvent::Stage { stage } => {
                self.base.stage = opened(stage);
                for (figure, value) in &stage.numbers {
                    let curve = self.base.curves.entry(*figure).or_default();
                    if curve.points().last().is_none_or(|(_, last)| last != value) {
                        Arc::make_mut(curve).add(at, *value);
                    }
                }
            }
            RunEvent::Headline { text } => self.base.headline.clone_from(text),
            RunEvent::Removed { node } => {
                self.tick(at);
                self.stop(at, *node, "removed".to_owned());
                self.nodes.entry(*node).and_modify(|view| view.is_removed = true);
            }
            RunEvent::Notice { text } => self.base.notice = Some((at, text.clone())),
            RunEvent::Lost { count } => {
                let text = format!("{} arrived too fast to be processed, and are missing", plural(*count, "event", "events"));
                self.log(now, LogLevel::Warn, None, "telemetry", &text);
                self.nodes.values_mut().for_each(|view| view.add_warning(at, &text));
            }
            RunEvent::Failure { failure } => {
                self.log(now, LogLevel::Error, None, "verdict", &failure.text);
                if self.base.failures.len() < FAILURES {
                    self.base.failures.push(Arc::new(failure.clone()));
                }
            }
            RunEvent::End => {}
        }
    }

    pub(super) fn stop(&mut self, at: Duration, index: u32, reason: String) {
        if let Some(view) = self.nodes.get(&index).filter(|view| view.node.is_running()) {
            self.sequence.stop(at, &self.names.node(index), view.node.values.clone(), &reason);
        }
        if let Some(node) = self.node_mut(index) {
            node.stop(at, reason);
        }
        self.tree.remove_tip(index);
        self.count_running();
    }

    /// A watched node does not answer.
    fn silence(&mut self, now: Time, index: u32, reason: &str) {
        let at = self.run_time(now);
        self.tick(at);
        let Some(view) = self.node_mut(index) else { return };
        let since = if view.node.is_silent {
            view.node.state_since
        } else {
            view.last_report.filter(|_| view.node.is_running()).unwrap_or(at)
        };
        let has_answered = view.node.is_running();
        self.stop(at, index, reason.to_owned());
        self.nodes.entry(index).and_modify(|view| (view.node.is_silent, view.node.state_since) = (true, since));
        if has_answered {
            self.note(index, Incident { at: self.start + since, what: Happening::Silent { time: None } });
        }
        self.log(now, LogLevel::Warn, Some(index), "node", &format!("no answer: {reason}"));
    }

    pub(super) fn count_running(&mut self) {
        self.running = saturating_u32(self.nodes.values().filter(|node| node.node.is_running()).count());
    }

    /// The time since the run began up to which states are updated.
    pub(crate) fn updated_until(&self) -> Duration {
        self.last_tick().saturating_sub(self.base.clock.began)
    }

    fn last_tick(&self) -> Duration {
        Duration::from_millis(self.ticks.saturating_mul(TICK.as_millis() as u64))
    }

    /// Updates what depends on the time, in steps counted from the start of the run. A replay then shows the same as the
    /// dashboard did, although snapshots are taken at other moments.
    pub(super) fn tick(&mut self, at: Duration) {
        let due = ticks_until(at);
        self.ticks = self.ticks.max(due.saturating_sub(MAX_TICKS));
        while self.ticks < due {
            self.ticks += 1;
            let now = self.last_tick();
            if self.tree.update() && self.nodes.len() > 1 {
                self.branch_ends = self.tree.branch_ends();
                forget_reused_letters(&mut self.base.reorgs, &self.tree);
            }
            let best = self.best_height();
            for (index, node) in &mut self.nodes {
                let (end, is_shared) = self.branch_ends.get(index).copied().unwrap_or((best, true));
                node.refresh(now, end, if is_shared { end } else { best });
            }
            if now.subsec_nanos() == 0 {
                let rate = self.rate();
                push_bounded(&mut self.base.traffic, rate, TRAFFIC_SAMPLES);
            }
        }
    }

    /// The height of the best tip that is not secret. Of a single node, the height that its peers report counts.
    fn best_height(&self) -> u64 {
        let is_single = self.nodes.len() == 1;
        let nodes = self.nodes.values().map(|view| &view.node).filter(|node| node.is_running() && !node.hides_blocks());
        nodes.map(|node| if is_single { node.height.max(node.sync.target) } else { node.height }).max().unwrap_or(0)
    }

    /// The traffic a second of all nodes together.
    fn rate(&self) -> TrafficSample {
        sum_traffic(self.nodes.values().map(|node| node.connections.rate()))
    }

    /// The state of the run at a moment.
    pub fn snapshot(&mut self, now: Time) -> Arc<Snapshot> {
        let at = now.since(self.start);
        self.base.generation += 1;
        self.base.clock.elapsed = at;
        self.tick(at);
        let best = self.best_height();
        self.base.is_chainless &= self.nodes.values().all(|view| view.node.height == 0 && view.node.mining.is_none());
        let mut snapshot = self.base.clone();
        let ends = if self.nodes.len() > 1 { self.tree.branch_ends() } else { BTreeMap::new() };
        let goal = |index: &u32| ends.get(index).filter(|(_, is_shared)| *is_shared).map_or(best, |(end, _)| *end);
        snapshot.nodes =
            self.nodes.iter().filter(|(_, node)| !node.is_removed).map(|(index, node)| node.snapshot(at, goal(index))).collect();
        if snapshot.kind == RunKind::Watch {
            for node in &mut snapshot.nodes {
                node.record = self.journal_of(node.index).map(|journal| journal.record(snapshot.clock.began, at));
            }
        }
        snapshot.chain = self.tree.snapshot();
        for block in &snapshot.chain {
            let BlockPlace::Branch(number) = block.place else { continue };
            for index in &block.tip_of {
                if let Ok(position) = snapshot.nodes.binary_search_by_key(index, |node| node.index) {
                    snapshot.nodes[position].branch = Some(number);
                }
            }
        }
        (snapshot.links, snapshot.external_peers) = self.links();
        push_bounded(&mut snapshot.traffic, self.rate(), TRAFFIC_SAMPLES);
        snapshot.relays = self.list_relays();
        snapshot.events = self.recent_events();
        snapshot.payments = self.payments.list();
        snapshot.messages = self.message_counts();
        snapshot.logs = self.log.lines();
        // The protocol of a class is not what its teacher watches.
        snapshot.sequence = self.sequence.snapshot(&self.base.failures, &self.names).filter(|_| self.base.ranking.is_none());
        snapshot.problems = diagnose(&snapshot);
        Arc::new(snapshot)
    }

    fn list_relays(&mut self) -> Vec<Arc<Relay>> {
        // The path at a single node is only the part that it sees.
        let with_miners = !self.is_single();
        self.relays.list(&self.names, &self.base.reorgs, with_miners)
    }

    fn message_counts(&self) -> Vec<MessageCount> {
        // Rates are rounded after they are added, so that many small ones are not lost.
        let mut rates: BTreeMap<&str, f64> = BTreeMap::new();
        for (kind, rate) in self.nodes.values().flat_map(NodeView::received_rates) {
            *rates.entry(kind).or_default() += rate;
        }
        let line = |(kind, total): (&Cow<'_, str>, &KindCount)| MessageCount {
            kind: kind.to_string(),
            count: total.count,
            rate: rates.get(&**kind).map_or(0, |rate| rate.round() as u64),
            bytes: total.bytes,
            sent: total.sent,
            duplicates: total.duplicates,
            dropped: total.dropped.iter().map(|(reason, count)| (reason.to_string(), *count)).collect(),
        };
        self.messages.iter().map(line).collect()
    }
}

fn ticks_until(at: Duration) -> u64 {
    u64::try_from(at.as_micros() / TICK.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
