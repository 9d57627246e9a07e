//! The states that users look at, each fed only with what it would get in the program.

use super::operator::Operator;
use rumormill_node::proto::{Event, NodeEvent, Time};
use rumormill_scenario::Preset;
use rumormill_scenario::state::model::{LogLevel, Snapshot};
use rumormill_scenario::state::{
    CurrentEvents, Happening, Incident, Record, RunEvent, RunInfo, RunKind, RunState,
};
use rumormill_scenario::values::Speed;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The node that the watcher attaches to.
const WATCHED: u32 = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Viewer {
    Cluster,
    Node,
    /// A watcher of one node.
    Watcher,
    /// A watcher of all nodes.
    Operator,
}

/// What one user sees at a moment.
pub(super) struct View {
    pub viewer: Viewer,
    pub snapshot: Arc<Snapshot>,
    /// The only node that the view shows, or `None` if it shows all.
    pub only: Option<u32>,
    /// The journal of the view's first node.
    pub journal: Vec<Incident>,
    /// What a watcher that has just attached showed before the history arrived.
    pub while_attaching: Option<Arc<Snapshot>>,
}

pub(super) struct Views {
    cluster: RunState,
    /// The state that each running node has of itself.
    own: BTreeMap<u32, RunState>,
    /// The journal that each node that has ended has left in its data directory.
    journals: BTreeMap<u32, Vec<Incident>>,
    /// The events that the watched node keeps for new subscribers.
    current: CurrentEvents,
    watcher: Option<RunState>,
    operator: Option<Operator>,
    is_attached: bool,
    watch_from: Time,
    while_attaching: Option<Arc<Snapshot>>,
}

impl Views {
    pub(super) fn new(preset: &Preset, start: Time, watch_from: Time) -> Self {
        Self {
            cluster: quiet_state(&RunInfo::new(preset, preset.nodes.count, start, Speed::FULL)),
            own: BTreeMap::new(),
            journals: BTreeMap::new(),
            current: CurrentEvents::default(),
            watcher: None,
            operator: None,
            is_attached: false,
            watch_from,
            while_attaching: None,
        }
    }

    pub(super) fn add_operator(&mut self, nodes: u32) {
        let nodes = (0..nodes).map(|node| format!("n{node}")).collect();
        let info =
            RunInfo { kind: RunKind::Watch, nodes, start: self.watch_from, ..RunInfo::default() };
        self.operator = Some(Operator::new(quiet_state(&info)));
    }

    pub(super) fn update(&mut self, record: Record) {
        if let (Some(operator), Record::Event(event)) = (&mut self.operator, &record) {
            operator.pass_on(event);
        }
        self.cluster.update(&record);
        match record {
            Record::Event(event) => self.pass_to_node(event),
            Record::Control { at, control: RunEvent::Down { node, .. } } => {
                self.end(at, node, Some(Happening::Crashed))
            }
            Record::Control { .. } => {}
        }
    }

    fn pass_to_node(&mut self, NodeEvent { at, node, event }: NodeEvent) {
        if matches!(event, Event::Started { .. }) {
            self.end(at, node, Some(Happening::Crashed));
            let mut state = single_state(RunKind::Node, node, at);
            state.apply(
                at,
                &RunEvent::Incidents {
                    node: 0,
                    incidents: self.journals.remove(&node).unwrap_or_default(),
                },
            );
            self.own.insert(node, state);
        }

        let is_last = event == Event::Stopped;
        let record = Record::Event(NodeEvent { at, node: 0, event });
        if let Some(state) = self.own.get_mut(&node) {
            state.update(&record);
        }
        if node == WATCHED {
            self.current.add(&record);
            if self.is_attached
                && let Some(watcher) = &mut self.watcher
            {
                watcher.update(&record);
            }
        }
        if is_last {
            self.end(at, node, None);
        }
    }

    /// The process of a node ends. `cause` is what its next run will find out.
    fn end(&mut self, at: Time, node: u32, cause: Option<Happening>) {
        let Some(state) = self.own.remove(&node) else { return };
        let cause = cause.map(|what| Incident { at, what });
        self.journals.insert(node, state.journal(0).iter().cloned().chain(cause).collect());

        if node == WATCHED
            && std::mem::take(&mut self.is_attached)
            && let Some(watcher) = &mut self.watcher
        {
            watcher.apply(
                at,
                &RunEvent::Down { node: 0, reason: "the connection was closed".to_owned() },
            );
        }
    }

    fn attach(&mut self, now: Time) {
        let Some(history) = self.own.get_mut(&WATCHED).and_then(|state| state.history(now)) else {
            return;
        };
        let watcher =
            self.watcher.get_or_insert_with(|| single_state(RunKind::Watch, WATCHED, now));

        watcher.apply(now, &RunEvent::Attached { node: 0 });
        for record in self.current.lines() {
            watcher.update(record);
        }
        self.while_attaching = Some(watcher.snapshot(now));
        watcher.apply(
            now,
            &RunEvent::History { node: 0, history: serde_json::from_str(history.get()).unwrap() },
        );
        self.is_attached = true;
    }

    /// Returns what each viewer sees now. `is_awake` tells whether a node's process gets any time;
    /// if not, it neither draws nor answers a watcher.
    pub(super) fn look(&mut self, now: Time, is_awake: impl Fn(u32) -> bool) -> Vec<View> {
        if !self.is_attached && now >= self.watch_from && is_awake(WATCHED) {
            self.attach(now);
        }

        let mut views = vec![view(Viewer::Cluster, &mut self.cluster, None, now)];
        for (node, state) in self.own.iter_mut().filter(|(node, _)| is_awake(**node)) {
            views.push(view(Viewer::Node, state, Some(*node), now));
        }
        if is_awake(WATCHED)
            && let Some(watcher) = &mut self.watcher
        {
            let while_attaching = self.while_attaching.take();
            views.push(View {
                while_attaching,
                ..view(Viewer::Watcher, watcher, Some(WATCHED), now)
            });
        }
        views.extend(self.look_at_all(now, is_awake));
        views
    }

    fn look_at_all(&mut self, now: Time, is_awake: impl Fn(u32) -> bool) -> Option<View> {
        let operator = self.operator.as_mut().filter(|_| now >= self.watch_from)?;
        for (node, journal) in &self.journals {
            operator.find_ended(now, *node, journal);
        }
        for (node, own) in &mut self.own {
            if is_awake(*node) {
                operator.attach(now, *node, own);
            } else {
                operator.find_frozen(now, *node);
            }
        }
        Some(view(Viewer::Operator, &mut operator.state, None, now))
    }
}

fn view(viewer: Viewer, state: &mut RunState, only: Option<u32>, now: Time) -> View {
    View {
        viewer,
        snapshot: state.snapshot(now),
        only,
        journal: state.journal(0).to_vec(),
        while_attaching: None,
    }
}

fn single_state(kind: RunKind, node: u32, start: Time) -> RunState {
    quiet_state(&RunInfo { kind, nodes: vec![format!("n{node}")], start, ..RunInfo::default() })
}

/// Creates a state that keeps only warnings, because writing log lines would take most of the time.
fn quiet_state(info: &RunInfo) -> RunState {
    let mut state = RunState::new(info);
    state.log_level = LogLevel::Warn;
    state
}
