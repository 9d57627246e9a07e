//! Nodes that run elsewhere, on one dashboard.
//!
//! | Module | Contents |
//! |---|---|
//! | `remote` | follows nodes through their RPC servers |
//! | `classroom` | receives the events of nodes over the peer-to-peer network, so that they need no open port |
//! | `members`, `orders` | the names and the ranking of these nodes; carries out orders on a member |
//! | `class`, `report` | links, faults and report of the class |

mod class;
mod classroom;
mod members;
mod orders;
#[cfg(feature = "rpc")]
mod remote;
mod report;

pub use class::Class;
pub use classroom::Collector;
pub use members::{MAX_NAME, Members, is_in_name};
pub use orders::Follower;
#[cfg(feature = "rpc")]
pub use remote::{NodeCommands, follow};
pub use report::ClassReport;

use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Event, NodeEvent, Time};
use rumormill_node::util::{lock, sanitize};
use rumormill_scenario::state::limits::NODES;
use rumormill_scenario::state::model::LogLevel;
use rumormill_scenario::state::{Record, RunEvent, RunInfo};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Interval at which the difference between two clocks is measured again, because each of them can be changed.
const CLOCK_INTERVAL: Duration = Duration::from_secs(10);

/// Where events come from.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceName {
    /// An RPC server, as the user has named it. It can have many nodes.
    Server(String),
    /// A member of a class, which is a single node.
    Member(NodeId),
}

impl fmt::Display for SourceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server(name) => f.write_str(name),
            Self::Member(id) => f.write_str(&id.short()),
        }
    }
}

impl SourceName {
    /// Limit of its nodes. Otherwise a member that claims thousands would keep all later ones out.
    fn most(&self) -> usize {
        match self {
            Self::Server(_) => NODES,
            Self::Member(_) => 1,
        }
    }
}

/// A run elsewhere: a node, or a cluster.
#[derive(Default)]
struct Source {
    /// When it began, by its own clock.
    start: Time,
    /// The names of its nodes.
    names: Vec<String>,
    /// The numbers of its nodes on this dashboard.
    nodes: BTreeMap<u32, u32>,
    /// The least differences between the arrival of an event and its time, in microseconds: in this [`CLOCK_INTERVAL`] and in the one
    /// before. They correct clocks that are wrong.
    offsets: [Option<i64>; 2],
    /// The number of this interval.
    interval: u128,
}

struct State {
    sources: BTreeMap<SourceName, Source>,
    /// Number of nodes so far.
    count: u32,
}

impl State {
    /// The name of a node on this dashboard. The source is added if another one has a node with this name.
    fn name(&self, source: &SourceName, node: u32) -> String {
        let name = |entry: &Source| entry.names.get(node as usize).cloned();
        let Some(name) = self.sources.get(source).and_then(name) else { return source.to_string() };
        let is_taken = self.sources.iter().any(|(other, entry)| other != source && entry.names.contains(&name));
        if is_taken { format!("{name} {source}") } else { name }
    }
}

/// Puts the events of several runs on one dashboard.
#[derive(Clone)]
pub struct Aggregator {
    state: Arc<Mutex<State>>,
    /// Receives the events and controls of all nodes.
    output: Arc<dyn Fn(Record) + Send + Sync>,
    now: fn() -> Time,
}

impl Aggregator {
    /// `first` is the number of nodes that the dashboard shows already.
    pub fn new(output: impl Fn(Record) + Send + Sync + 'static, first: u32, now: fn() -> Time) -> Self {
        let state = State { sources: BTreeMap::new(), count: first };
        Self { state: Arc::new(Mutex::new(state)), output: Arc::new(output), now }
    }

    fn control(&self, control: RunEvent) {
        (self.output)(Record::Control { at: (self.now)(), control });
    }

    /// Shows a source that has not answered yet.
    pub fn add(&self, source: &SourceName) {
        self.node(source, 0);
    }

    /// A source takes the place of another one, which is gone.
    fn replace(&self, gone: &SourceName, new: SourceName) {
        let sources = &mut lock(&self.state).sources;
        if let Some(Source { nodes, .. }) = sources.remove(gone) {
            sources.insert(new, Source { nodes, ..Source::default() });
        }
    }

    /// Handles a line of a recording from a source: the header, an event or a control.
    pub fn on_line(&self, source: &SourceName, json: &str) {
        if json.as_bytes().starts_with(RunInfo::HEADER_START) {
            if let Ok(run) = RunInfo::read(json.as_bytes()) {
                self.on_header(source, run);
            }
            return;
        }
        let start = lock(&self.state).sources.get(source).map_or(Time(0), |source| source.start);
        match Record::read(start, json.as_bytes()) {
            // Otherwise a member could take the place of another one.
            Some(Record::Event(NodeEvent { event: Event::Started { id, .. }, .. })) if matches!(source, SourceName::Member(member) if *member != id) =>
                {}
            Some(Record::Event(NodeEvent { at, node, event })) => {
                let at = self.local_time(source, at);
                if let Some(node) = self.node(source, node) {
                    (self.output)(Record::Event(NodeEvent { at, node, event }));
                }
            }
            Some(Record::Control { control: RunEvent::Down { node, reason }, .. }) => {
                if let Some(node) = self.node(source, node) {
                    self.control(RunEvent::Down { node, reason: sanitize(&reason) });
                }
            }
            // Faults and expectations of one source say nothing about the others.
            _ => {}
        }
    }

    fn on_header(&self, source: &SourceName, run: RunInfo) {
        let mut names = Vec::new();
        let mut state = lock(&self.state);
        let entry = state.sources.entry(source.clone()).or_default();
        (entry.start, entry.offsets) = (run.start, [None; 2]);
        entry.names = run.nodes.iter().map(|name| sanitize(name)).collect();
        for (node, index) in state.sources.get(source).map(|entry| entry.nodes.clone()).into_iter().flatten() {
            names.push((index, state.name(source, node)));
        }
        drop(state);
        for (node, name) in names {
            self.control(RunEvent::Named { node, name });
        }
    }

    /// Shows a log line about the first node of a source.
    fn log(&self, source: &SourceName, level: LogLevel, text: &str) {
        let node = self.node(source, 0);
        self.control(RunEvent::Log { level, node, target: "class".to_owned(), text: text.to_owned() });
    }

    /// The nodes of a source cannot be reached any more.
    pub fn on_lost(&self, source: &SourceName, reason: &str) {
        let nodes: Vec<u32> =
            lock(&self.state).sources.get(source).map_or_else(Vec::new, |source| source.nodes.values().copied().collect());
        for node in nodes {
            self.control(RunEvent::Down { node, reason: reason.to_owned() });
        }
    }

    /// The source of a node on this dashboard, and its number there.
    pub fn find(&self, index: u32) -> Option<(SourceName, u32)> {
        let state = lock(&self.state);
        state.sources.iter().find_map(|(name, source)| {
            let found = source.nodes.iter().find(|(_, number)| **number == index);
            found.map(|(node, _)| (name.clone(), *node))
        })
    }

    /// The number of a node on this dashboard; `None` if there are too many.
    fn node(&self, source: &SourceName, node: u32) -> Option<u32> {
        let mut state = lock(&self.state);
        let State { sources, count } = &mut *state;
        let entry = sources.entry(source.clone()).or_default();
        if let Some(index) = entry.nodes.get(&node) {
            return Some(*index);
        }
        if *count as usize >= NODES || entry.nodes.len() >= source.most() {
            return None;
        }
        let index = *count;
        *count += 1;
        entry.nodes.insert(node, index);
        let name = state.name(source, node);
        drop(state);
        self.control(RunEvent::Named { node: index, name });
        Some(index)
    }

    /// The time of an event by the clock of this machine.
    fn local_time(&self, source: &SourceName, at: Time) -> Time {
        let now = (self.now)();
        let difference = (now.0 as i64).saturating_sub(at.0 as i64);
        let mut state = lock(&self.state);
        let Some(source) = state.sources.get_mut(source) else { return now };
        let interval = now.since(Time(0)).as_micros() / CLOCK_INTERVAL.as_micros();
        if std::mem::replace(&mut source.interval, interval) != interval {
            source.offsets = [None, source.offsets[0]];
        }
        source.offsets[0] = Some(source.offsets[0].map_or(difference, |least| least.min(difference)));
        let offset = source.offsets.into_iter().flatten().min().unwrap_or(difference);
        Time(at.0.saturating_add_signed(offset).min(now.0))
    }
}

#[cfg(test)]
mod tests;
