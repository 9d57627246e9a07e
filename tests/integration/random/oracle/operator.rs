//! What `watch` shows of all nodes, when it is opened while they run.

use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Event, NodeEvent, Time};
use rumormill_scenario::state::{CurrentEvents, Incident, Record, RunEvent, RunState};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// What can be found out about a node on its machine.
#[derive(Default)]
struct Source {
    current: CurrentEvents,
    id: NodeId,
}

pub(super) struct Operator {
    pub state: RunState,
    sources: BTreeMap<u32, Source>,
    attached: BTreeSet<u32>,
    /// The nodes that the operator sees as ended or silent.
    away: BTreeSet<u32>,
}

impl Operator {
    pub(super) fn new(state: RunState) -> Self {
        Self { state, sources: BTreeMap::new(), attached: BTreeSet::new(), away: BTreeSet::new() }
    }

    pub(super) fn pass_on(&mut self, event: &NodeEvent) {
        let source = self.sources.entry(event.node).or_default();
        if let Event::Started { id, .. } = event.event {
            source.id = id;
        }

        let record = Record::Event(event.clone());
        source.current.add(&record);
        if self.attached.contains(&event.node) {
            self.state.update(&record);
        }
    }

    /// Subscribes to a running node, unless it has already. `own` is the node's state of itself.
    pub(super) fn attach(&mut self, now: Time, node: u32, own: &mut RunState) {
        if !self.attached.insert(node) {
            return;
        }
        self.away.remove(&node);

        self.state.apply(now, &RunEvent::Attached { node });
        for record in self.sources[&node].current.lines() {
            self.state.update(record);
        }
        let history = serde_json::from_str(own.history(now).unwrap().get()).unwrap();
        self.state.apply(now, &RunEvent::History { node, history });
    }

    pub(super) fn find_frozen(&mut self, now: Time, node: u32) {
        if self.leave(node) {
            self.state.apply(now, &RunEvent::Silent { node, reason: "no answer".to_owned() });
        }
    }

    /// Reads the journal of a node whose process has ended.
    pub(super) fn find_ended(&mut self, now: Time, node: u32, journal: &[Incident]) {
        let id = self.sources[&node].id;
        let address = SocketAddr::from(([127, 0, 0, 1], 8080 + node as u16));
        if self.leave(node) {
            self.state
                .apply(now, &RunEvent::Offline { node, id, address, incidents: journal.to_vec() });
        }
    }

    /// Marks a node as away, and returns whether it wasn't already.
    fn leave(&mut self, node: u32) -> bool {
        self.attached.remove(&node);
        self.away.insert(node)
    }
}
