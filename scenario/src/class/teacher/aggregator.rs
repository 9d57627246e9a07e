//! Puts the events of runs on other machines on one dashboard: gives their nodes numbers and names,
//! and corrects their clocks.
//!
//! Each remote run is a *source*, which numbers its own nodes. A node's *row* is its index on the
//! dashboard, and is unique among all sources. A source's *offset* is how far its clock is behind
//! this machine's.

use crate::state::limits::NODES;
use crate::state::model::LogLevel;
use crate::state::{Incident, Record, RunEvent, RunInfo};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Event, NodeEvent, Time};
use rumormill_node::util::{lock, sanitize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// How often the offset of a remote clock is measured afresh, because either clock can be changed.
const CLOCK_INTERVAL: Duration = Duration::from_secs(10);

/// The longest event delay at which an RPC server on this machine is assumed to share the machine's
/// clock. A server that runs a simulation has a clock of its own.
const SAME_CLOCK: Duration = Duration::from_secs(3);

/// The longest delay of events at which a single node on this machine is taken to share its clock.
/// Such a node is never simulated, but on a busy machine its history can take many seconds to
/// arrive.
const SAME_CLOCK_OF_NODE: Duration = Duration::from_secs(60);

/// Identifies a remote source of events for a dashboard: an RPC server or a member of a class.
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
    /// Returns the most nodes that this source may add to the dashboard. Without a limit, a class
    /// member that claims to have thousands of nodes would leave no room for members that join
    /// later.
    fn max_nodes(&self) -> usize {
        match self {
            Self::Server(_) => NODES,
            Self::Member(_) => 1,
        }
    }

    fn is_member_other_than(&self, id: NodeId) -> bool {
        matches!(self, Self::Member(member) if *member != id)
    }
}

/// What the aggregator knows about one remote run, which is a node or a cluster.
#[derive(Default)]
struct Source {
    /// When the remote run began, by its own clock.
    start: Time,
    /// The names of the source's nodes, by their index at the source.
    names: Vec<String>,
    /// The dashboard index of each of the source's nodes, by its index at the source.
    nodes: BTreeMap<u32, u32>,
    /// The smallest difference between the arrival of an event and its timestamp, in microseconds,
    /// in the current [`CLOCK_INTERVAL`] and in the previous one. It corrects a remote clock that
    /// is wrong.
    offsets: [Option<i64>; 2],
    /// The number of the [`CLOCK_INTERVAL`] in which the clock offset was last measured.
    interval: u128,
    /// Whether the source runs on this machine.
    is_local: bool,
    /// Whether the source is a single node that has sent its history.
    has_history: bool,
    /// The name of the network that the source's nodes are on, if the source reports it.
    network: Option<String>,
}

impl Source {
    /// Returns how far the source's clock is behind that of this machine, in microseconds.
    fn offset(&self) -> i64 {
        let offset = self.offsets.into_iter().flatten().min().unwrap_or(0);

        // For a source that shares this machine's clock, the measured offset is only the events'
        // transit time, which would distort the propagation times between nodes.
        let longest_transit = if self.has_history { SAME_CLOCK_OF_NODE } else { SAME_CLOCK };
        let shares_clock =
            self.is_local && (0..longest_transit.as_micros() as i64).contains(&offset);
        if shares_clock { 0 } else { offset }
    }

    /// Updates the estimated offset with an event that has the timestamp `at` and arrives `now`.
    fn measure_offset(&mut self, at: Time, now: Time) {
        let interval = now.since(Time(0)).as_micros() / CLOCK_INTERVAL.as_micros();
        if interval != self.interval {
            self.interval = interval;
            self.offsets = [None, self.offsets[0]];
        }

        let difference = (now.0 as i64).saturating_sub(at.0 as i64);
        let [current, _] = &mut self.offsets;
        *current = Some(current.map_or(difference, |least| least.min(difference)));
    }
}

/// What is known about a node that isn't running, from the files in its data directory.
#[derive(Clone, Debug)]
pub struct OfflineNode {
    pub id: NodeId,
    pub address: SocketAddr,
    /// The incidents in the node's journal, oldest first.
    pub incidents: Vec<Incident>,
    /// The last lines of the node's log file, each with its time and level.
    pub log: Vec<(Time, LogLevel, String)>,
}

/// Returns the name of the network that a source is on. Each cluster is a network of its own.
/// Members of a class get `None`, because they all share their teacher's.
fn network_of(source: &SourceName, run: &RunInfo) -> Option<String> {
    let SourceName::Server(server) = source else { return None };
    match (&run.chain, &run.network) {
        (Some(chain), Some(network)) => Some(format!("{chain}/{network}")),
        (Some(chain), None) => Some(chain.clone()),
        (None, _) => run.seed.map(|_| format!("cluster {server}")),
    }
}

/// The lines that a source sends right after the header when the dashboard subscribes: its current
/// state and any history.
#[derive(Default)]
struct Backlog {
    /// All records of the backlog except the node's history, in order.
    records: Vec<Record>,
    /// The nodes that have events, by their index at the source.
    nodes: BTreeSet<u32>,
    /// The history of a single node, and its timestamp.
    history: Option<(Time, Value)>,
    /// The latest timestamp of any line, by the source's clock.
    latest: Time,
}

/// The event sources (RPC servers and class members) whose nodes a dashboard shows.
struct SourceTable {
    sources: BTreeMap<SourceName, Source>,
    /// The number of nodes on the dashboard so far, which is the index of the next one.
    count: u32,
}

impl SourceTable {
    /// Returns the name to show for a source's node. It ends in `#` and the source if another
    /// source has a node with the same name.
    fn name(&self, source: &SourceName, node: u32) -> String {
        let name = |entry: &Source| entry.names.get(node as usize).cloned();
        let name = match self.sources.get(source).and_then(name) {
            Some(name) => name,
            None if node == 0 => return source.to_string(),
            // A node without a name in the header was added to its cluster later.
            None => format!("n{node}"),
        };
        let is_taken = self
            .sources
            .iter()
            .any(|(other, entry)| other != source && entry.names.contains(&name));
        if is_taken { format!("{name}#{source}") } else { name }
    }
}

/// Merges the events of several remote runs into one stream for a dashboard, renumbering their
/// nodes and correcting their clocks.
#[derive(Clone)]
pub struct Aggregator {
    state: Arc<Mutex<SourceTable>>,
    /// The callback that receives the merged records of all nodes.
    output: Arc<dyn Fn(Record) + Send + Sync>,
    now: fn() -> Time,
}

impl Aggregator {
    /// Creates an aggregator that passes the merged records to `output`. `first` is the number of
    /// nodes that the dashboard shows already.
    pub fn new(
        output: impl Fn(Record) + Send + Sync + 'static,
        first: u32,
        now: fn() -> Time,
    ) -> Self {
        let state = SourceTable { sources: BTreeMap::new(), count: first };
        Self { state: Arc::new(Mutex::new(state)), output: Arc::new(output), now }
    }

    fn control(&self, control: RunEvent) {
        (self.output)(Record::Control { at: (self.now)(), control });
    }

    /// Adds a row to the dashboard for an event source, such as an RPC server, that has not
    /// answered yet.
    pub fn add(&self, source: &SourceName) {
        self.row(source, 0);
    }

    /// Gives the dashboard rows of a source that is `gone` to a `new` one.
    pub(super) fn replace(&self, gone: &SourceName, new: SourceName) {
        let sources = &mut lock(&self.state).sources;
        if let Some(Source { nodes, .. }) = sources.remove(gone) {
            sources.insert(new, Source { nodes, ..Source::default() });
        }
    }

    /// Handles a line of a recording from a source: the header, a node's event or a run event.
    pub fn on_line(&self, source: &SourceName, json: &str) {
        if json.as_bytes().starts_with(RunInfo::HEADER_START) {
            if let Ok(run) = RunInfo::read(json.as_bytes()) {
                self.on_header(source, run);
            }
            return;
        }
        if let Some(record) = self.read(source, json) {
            self.on_record(source, record);
        }
    }

    /// Handles the lines with which a subscription begins: the header, the current state, and the
    /// history if there is one. The events keep their age. `is_local` says whether the source runs
    /// on this machine.
    pub fn attach(&self, source: &SourceName, lines: &[&str], is_local: bool) {
        let Some((header, lines)) = lines.split_first() else { return };
        self.on_line(source, header);
        let Backlog { records, nodes, mut history, latest } = self.read_backlog(source, lines);

        if let Some(entry) = lock(&self.state).sources.get_mut(source) {
            entry.is_local = is_local;
            entry.has_history = history.is_some();
        }
        if let Some(first) = nodes.first() {
            self.give_first_row_to(source, *first);
        }

        // The clock offset is measured with the latest line first, so that older ones keep their
        // age.
        let now = self.local_time(source, latest);

        let rows: Vec<u32> = nodes.into_iter().filter_map(|node| self.row(source, node)).collect();
        for &node in &rows {
            self.control(RunEvent::Attached { node });
        }
        for record in records {
            self.on_record(source, record);
        }

        // Only a single node sends a history. Any other node gets an empty one.
        for node in rows {
            let (at, history) = match history.take() {
                Some((at, history)) => (self.local_time(source, at), history),
                None => (now, Value::Null),
            };
            (self.output)(Record::Control { at, control: RunEvent::History { node, history } });
        }
    }

    /// Parses the lines that follow the header of a subscription, skipping invalid ones.
    fn read_backlog(&self, source: &SourceName, lines: &[&str]) -> Backlog {
        let mut backlog = Backlog::default();
        for record in lines.iter().filter_map(|line| self.read(source, line)) {
            backlog.latest = backlog.latest.max(record.at());
            match record {
                Record::Control { at, control: RunEvent::History { history, .. } } => {
                    backlog.history = Some((at, history));
                }
                Record::Event(NodeEvent { node, .. }) => {
                    backlog.nodes.insert(node);
                    backlog.records.push(record);
                }
                Record::Control { .. } => backlog.records.push(record),
            }
        }
        backlog
    }

    /// Gives the placeholder row that [`Aggregator::add`] made for a source's node 0 to `node`
    /// instead. Node 0 may have been removed from its cluster, or the user may have named another.
    fn give_first_row_to(&self, source: &SourceName, node: u32) {
        let mut state = lock(&self.state);
        let Some(entry) =
            state.sources.get_mut(source).filter(|entry| node > 0 && entry.nodes.len() == 1)
        else {
            return;
        };
        let Some(row) = entry.nodes.remove(&0) else { return };
        entry.nodes.insert(node, row);

        let name = state.name(source, node);
        drop(state);
        self.control(RunEvent::Named { node: row, name });
    }

    fn read(&self, source: &SourceName, json: &str) -> Option<Record> {
        let start = lock(&self.state).sources.get(source).map_or(Time(0), |source| source.start);
        Record::read(start, json.as_bytes())
    }

    fn on_record(&self, source: &SourceName, record: Record) {
        let has_history =
            || lock(&self.state).sources.get(source).is_some_and(|source| source.has_history);
        match record {
            // A member's claim to have another id is ignored, or it could take that member's place.
            Record::Event(NodeEvent { event: Event::Started { id, .. }, .. })
                if source.is_member_other_than(id) => {}
            Record::Event(NodeEvent { at, node, event }) => {
                let at = self.local_time(source, at);
                if let Some(node) = self.row(source, node) {
                    (self.output)(Record::Event(NodeEvent { at, node, event }));
                }
            }
            Record::Control { control: RunEvent::Down { node, reason }, .. } => {
                if let Some(node) = self.row(source, node) {
                    self.control(RunEvent::Down { node, reason: sanitize(&reason) });
                }
            }
            Record::Control { at, control: RunEvent::Incidents { mut incidents, .. } }
                if has_history() =>
            {
                let now = self.local_time(source, at);
                for incident in &mut incidents {
                    incident.move_clock(at, now);
                }
                if let Some(node) = self.row(source, 0) {
                    self.control(RunEvent::Incidents { node, incidents });
                }
            }
            Record::Control { control: RunEvent::Log { level, target, text, .. }, .. }
                if has_history() =>
            {
                self.control(RunEvent::Log {
                    level,
                    node: self.row(source, 0),
                    target: sanitize(&target),
                    text: sanitize(&text),
                });
            }
            // Other run events, such as faults and expectations, are dropped, because they say
            // nothing about the other sources.
            Record::Control { .. } => {}
        }
    }

    pub(super) fn on_header(&self, source: &SourceName, run: RunInfo) {
        let mut state = lock(&self.state);
        let entry = state.sources.entry(source.clone()).or_default();
        entry.start = run.start;
        entry.offsets = [None; 2];
        entry.names = run.nodes.iter().map(|name| sanitize(name)).collect();
        entry.network = network_of(source, &run);

        // The rows that the source already has get their names from the new header.
        let network = entry.network.clone();
        let rows = entry.nodes.clone();
        let names: Vec<_> =
            rows.into_iter().map(|(node, row)| (row, state.name(source, node))).collect();
        drop(state);
        for (row, name) in names {
            self.introduce(row, name, network.clone());
        }
    }

    fn introduce(&self, node: u32, name: String, network: Option<String>) {
        self.control(RunEvent::Named { node, name });
        if let Some(name) = network {
            self.control(RunEvent::Network { node, name });
        }
    }

    /// Shows a single node that cannot be reached, using the journal and log that it has left on
    /// this machine. `run` describes its last run.
    pub fn on_offline(&self, source: &SourceName, run: RunInfo, offline: OfflineNode) {
        self.on_header(source, run);
        let Some(node) = self.row(source, 0) else { return };

        let OfflineNode { id, address, incidents, log } = offline;
        for (at, level, text) in log {
            let control = RunEvent::Log {
                level,
                node: Some(node),
                target: "log file".to_owned(),
                text: sanitize(&text),
            };
            (self.output)(Record::Control { at: at.min((self.now)()), control });
        }
        self.control(RunEvent::Offline { node, id, address, incidents });
    }

    /// Shows a log line about the first node of a source.
    pub(super) fn log(&self, source: &SourceName, level: LogLevel, text: &str) {
        let node = self.row(source, 0);
        self.control(RunEvent::Log {
            level,
            node,
            target: "class".to_owned(),
            text: text.to_owned(),
        });
    }

    /// Reports all nodes of a source as down, for the given reason.
    pub fn on_lost(&self, source: &SourceName, reason: &str) {
        for node in self.rows_of(source) {
            self.control(RunEvent::Down { node, reason: reason.to_owned() });
        }
    }

    /// Reports all nodes of a source as silent: the source does not answer, but may still run.
    pub fn on_silent(&self, source: &SourceName, reason: &str) {
        for node in self.rows_of(source) {
            self.control(RunEvent::Silent { node, reason: reason.to_owned() });
        }
    }

    fn rows_of(&self, source: &SourceName) -> Vec<u32> {
        lock(&self.state)
            .sources
            .get(source)
            .map_or_else(Vec::new, |source| source.nodes.values().copied().collect())
    }

    /// Returns the source of the node with this dashboard index, and the node's index at that
    /// source.
    pub fn find(&self, index: u32) -> Option<(SourceName, u32)> {
        let state = lock(&self.state);
        state.sources.iter().find_map(|(name, source)| {
            let found = source.nodes.iter().find(|(_, number)| **number == index);
            found.map(|(node, _)| (name.clone(), *node))
        })
    }

    /// Returns the dashboard index of a source's node, adding the node if it is new. Returns `None`
    /// if there are too many nodes.
    fn row(&self, source: &SourceName, node: u32) -> Option<u32> {
        let mut state = lock(&self.state);
        let SourceTable { sources, count } = &mut *state;
        let entry = sources.entry(source.clone()).or_default();
        if let Some(index) = entry.nodes.get(&node) {
            return Some(*index);
        }
        if *count as usize >= NODES || entry.nodes.len() >= source.max_nodes() {
            return None;
        }
        let index = *count;
        *count += 1;
        entry.nodes.insert(node, index);
        let network = entry.network.clone();
        let name = state.name(source, node);
        drop(state);
        self.introduce(index, name, network);
        Some(index)
    }

    /// Converts the timestamp of an event that has just arrived to this machine's clock, and
    /// updates the estimate of the source's clock offset.
    fn local_time(&self, source: &SourceName, at: Time) -> Time {
        let now = (self.now)();
        let mut state = lock(&self.state);
        let Some(source) = state.sources.get_mut(source) else { return now };
        source.measure_offset(at, now);
        Time(at.0.saturating_add_signed(source.offset()).min(now.0))
    }

    /// Converts a past timestamp from a source's clock to this machine's. It leaves the estimated
    /// offset alone, because an old timestamp says nothing about the clock.
    pub fn past_time(&self, source: &SourceName, at: Time) -> Time {
        let offset = lock(&self.state).sources.get(source).map_or(0, Source::offset);
        Time(at.0.saturating_add_signed(offset))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    fn now() -> Time {
        crate::run::system_time()
    }

    type Received<T> = Arc<Mutex<Vec<T>>>;

    fn aggregator() -> (Aggregator, Received<NodeEvent>, Received<RunEvent>) {
        let (events, controls) = (Received::default(), Received::default());
        let (event_sink, control_sink) = (Arc::clone(&events), Arc::clone(&controls));
        let output = move |line| match line {
            Record::Event(event) => lock(&event_sink).push(event),
            Record::Control { control, .. } => lock(&control_sink).push(control),
        };
        (Aggregator::new(output, 1, now), events, controls)
    }

    fn server(name: &str) -> SourceName {
        SourceName::Server(name.to_owned())
    }

    #[test]
    fn nodes_of_all_sources_get_numbers_and_names() {
        let (aggregator, events, controls) = aggregator();
        aggregator.add(&server("one:8080"));
        let run = |name: &str| RunInfo {
            nodes: vec![name.to_owned(), "second\u{1b}[2J".to_owned()],
            ..RunInfo::default()
        };
        aggregator.on_line(&server("one:8080"), run("alice").to_json().get());
        aggregator.on_line(&server("two:8080"), run("bob").to_json().get());
        for (source, node) in [("one:8080", 0), ("two:8080", 0), ("one:8080", 1)] {
            // Its clock is an hour ahead.
            let event =
                NodeEvent { at: Time(now().0 + 3_600_000_000), node, event: Event::Stopped };
            aggregator.on_line(&server(source), Record::Event(event).to_json(Time(0)).get());
        }
        aggregator.on_line(&server("two:8080"), "no JSON");
        let received = std::mem::take(&mut *lock(&events));
        assert_eq!(received.iter().map(|event| event.node).collect::<Vec<_>>(), [1, 2, 3]);
        assert!(received.iter().all(|event| event.at <= now()), "a wrong clock is corrected");
        let names: Vec<_> = lock(&controls).iter().map(|control| format!("{control:?}")).collect();
        assert!(names.iter().any(|name| name.contains("node: 1, name: \"alice\"")), "{names:?}");
        aggregator.on_line(&server("three:8080"), run("alice").to_json().get());
        aggregator.add(&server("three:8080"));
        assert!(matches!(
            &lock(&controls)[..],
            [.., RunEvent::Named { node: 4, name }] if name == "alice#three:8080"
        ));
        assert!(
            !names.concat().contains('\u{1b}') && !names.concat().contains("\\u{1b}"),
            "{names:?}"
        );
        assert_eq!(aggregator.find(2), Some((server("two:8080"), 0)));
        aggregator.on_lost(&server("one:8080"), "gone");
        assert!(matches!(
            &lock(&controls)[..],
            [.., RunEvent::Down { node: 1, .. }, RunEvent::Down { node: 3, .. }]
        ));
    }

    #[test]
    fn member_cannot_claim_all_places() {
        let (aggregator, events, _) = aggregator();
        let [greedy, later] = [1, 2].map(|byte| SourceName::Member(NodeId([byte; 32])));
        for node in 0..70_000 {
            aggregator.on_line(
                &greedy,
                Record::Event(NodeEvent { at: now(), node, event: Event::Stopped })
                    .to_json(Time(0))
                    .get(),
            );
        }
        aggregator.on_line(
            &later,
            Record::Event(NodeEvent { at: now(), node: 0, event: Event::Stopped })
                .to_json(Time(0))
                .get(),
        );
        let received = std::mem::take(&mut *lock(&events));
        assert_eq!(received.iter().map(|event| event.node).collect::<Vec<_>>(), [1, 2]);
    }

    #[test]
    fn new_source_takes_the_number_of_one_that_is_gone() {
        let (aggregator, _, controls) = aggregator();
        let [gone, new] = [1, 2].map(|byte| SourceName::Member(NodeId([byte; 32])));
        let number = aggregator.row(&gone, 0);
        aggregator.replace(&gone, new.clone());
        aggregator
            .on_header(&new, RunInfo { nodes: vec!["late".to_owned()], ..RunInfo::default() });
        assert_eq!(aggregator.row(&new, 0), number);
        assert!(
            matches!(lock(&controls).last(), Some(RunEvent::Named { name, .. }) if name == "late")
        );
    }

    #[test]
    fn event_of_any_time_is_shown() {
        let (aggregator, events, _) = aggregator();
        let member = SourceName::Member(NodeId([1; 32]));
        for at in [0, i64::MAX as u64 + 1, u64::MAX] {
            aggregator.on_line(
                &member,
                Record::Event(NodeEvent { at: Time(at), node: 0, event: Event::Stopped })
                    .to_json(Time(0))
                    .get(),
            );
        }
        let received = std::mem::take(&mut *lock(&events));
        assert!(
            received.len() == 3 && received.iter().all(|event| event.at <= now()),
            "{received:?}"
        );
    }

    #[test]
    fn only_members_are_named_by_their_short_id() {
        let (aggregator, _, controls) = aggregator();
        let run = RunInfo { nodes: vec!["alice".to_owned()], ..RunInfo::default() };
        // A path can have as many characters as an id.
        let path = "/".repeat(64);
        for source in [server("one:8080"), server(&path), SourceName::Member(NodeId([0xab; 32]))] {
            aggregator.on_line(&source, run.to_json().get());
            aggregator.add(&source);
        }
        let names = lock(&controls)
            .iter()
            .map(|control| format!("{control:?}"))
            .collect::<Vec<_>>()
            .join("\n");
        assert!(
            names.contains(&format!("\"alice#{path}\"")) && names.contains("\"alice#abababab\""),
            "{names}"
        );
    }

    #[test]
    fn events_from_before_a_subscription_keep_their_age() {
        const MINUTE: u64 = 60_000_000;
        for (is_local, ahead) in [(true, 0), (false, 90 * MINUTE)] {
            let (aggregator, events, controls) = aggregator();
            let start = Time(now().0 + ahead - 10 * MINUTE);
            let line = |minute| {
                Record::Event(NodeEvent {
                    at: Time(start.0 + minute * MINUTE),
                    node: 0,
                    event: Event::Stopped,
                })
            };
            let lines = [
                RunInfo { start, ..RunInfo::default() }.to_json(),
                line(0).to_json(start),
                line(10).to_json(start),
            ];
            aggregator.attach(
                &server("one:8080"),
                &lines.each_ref().map(|line| line.get()),
                is_local,
            );
            let ages: Vec<_> =
                lock(&events).iter().map(|event| now().since(event.at).as_secs() / 60).collect();
            assert_eq!(ages, [10, 0]);
            assert!(matches!(
                lock(&controls)[..],
                [
                    ..,
                    RunEvent::Attached { node: 1 },
                    RunEvent::History { node: 1, history: Value::Null }
                ]
            ));
        }
    }

    #[test]
    fn late_history_of_a_local_node_is_not_taken_for_a_slow_clock() {
        const NOW: Time = Time(1_000_000_000);
        for (delay, expected_age) in [(59, 59), (61, 0)] {
            let events = Received::default();
            let sink = Arc::clone(&events);
            let output = move |record| {
                if let Record::Event(event) = record {
                    lock(&sink).push(event);
                }
            };

            let at = Time(NOW.0 - delay * 1_000_000);
            let lines = [
                RunInfo::default().to_json(),
                Record::Event(NodeEvent { at, node: 0, event: Event::Stopped }).to_json(Time(0)),
                Record::Control {
                    at,
                    control: RunEvent::History { node: 0, history: Value::Null },
                }
                .to_json(Time(0)),
            ];
            Aggregator::new(output, 0, || NOW).attach(
                &server("8080"),
                &lines.each_ref().map(|line| line.get()),
                true,
            );

            assert_eq!(NOW.since(lock(&events)[0].at).as_secs(), expected_age);
        }
    }

    static CLOCK: AtomicU64 = AtomicU64::new(0);

    #[test]
    fn events_are_current_again_after_a_clock_was_changed() {
        const HOUR: u64 = 3_600_000_000;
        let (events, source) = (Received::default(), server("one:8080"));
        let sink = Arc::clone(&events);
        let output = move |line| {
            if let Record::Event(event) = line {
                lock(&sink).push(event)
            }
        };
        let aggregator = Aggregator::new(output, 0, || Time(CLOCK.load(Ordering::Relaxed)));
        // The clock of this machine is set forward, and then that of the node.
        for (own, other) in [(0, 0), (HOUR, 0), (HOUR, HOUR), (HOUR, 5 * HOUR)] {
            for second in 0..30 {
                let since = 10 * HOUR + second * 1_000_000;
                CLOCK.store(own + since, Ordering::Relaxed);
                let event = NodeEvent { at: Time(other + since), node: 0, event: Event::Stopped };
                aggregator.on_line(&source, Record::Event(event).to_json(Time(0)).get());
            }
            let last = lock(&events).last().unwrap().at;
            assert_eq!(last, Time(CLOCK.load(Ordering::Relaxed)), "{own} {other}");
        }
    }
}
