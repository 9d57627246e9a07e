//! Lists what happens to nodes, peers and links in short sentences. The sentences of a single node leave out its name.

use super::Setting;
use super::alike::{Alike, enumerate, merge_alike};
use crate::state::limits::{CLOCK_TOLERANCE, RECENT_EVENTS, RESTART_GAP, SAME_LOSS, SAME_MISBEHAVIOR, SAME_MOMENT};
use crate::state::model::{Node, RecentEvent, Reorg, Severity, TxId};
use crate::state::records::{Happening, Incident, NamedPeer};
use crate::state::topics::bounded::push_bounded;
use crate::state::topics::journal::Journal;
use crate::state::topics::time::RunTime;
use crate::values::format::{self, plural};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::small_map::SmallMap;
use rumormill_node::util::sanitize;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// What events have in common that are listed as one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Group {
    Started,
    /// It is never combined, but the next start of its node has to find it.
    Down(u32),
    Connected,
    Disconnected,
    Penalized(NodeId),
    Banned(NodeId),
    Reversed(TxId),
}

#[derive(Clone, Default)]
struct Entry {
    event: Arc<RecentEvent>,
    group: Option<Group>,
    /// The different events that it stands for, each by the two nodes that took part, sorted.
    parts: BTreeSet<[NodeId; 2]>,
    /// The nodes that took part in all of them.
    in_all: Vec<NodeId>,
    /// The nodes that have reported them.
    reporters: BTreeSet<NodeId>,
    alike: Option<Alike>,
}

/// Positions in [`RecentEvents::lists`].
const CONNECTIONS: usize = 0;
const OTHERS: usize = 1;

#[derive(Clone, Default)]
pub(crate) struct RecentEvents {
    /// The oldest first, with separate limits.
    lists: [Vec<Entry>; 2],
    /// The revision of the journals and names that the lists were made from. Journals also change in the past, so the lists are made anew.
    revision: u64,
    /// What the dashboard of each watched node lists.
    of_nodes: SmallMap<u32, Arc<[Arc<RecentEvent>]>>,
}

impl RecentEvents {
    fn add(&mut self, list: usize, event: RecentEvent) {
        push_bounded(&mut self.lists[list], Entry { event: Arc::new(event), ..Entry::default() }, RECENT_EVENTS[list]);
    }

    /// Adds an event that shares its row with those of the same kind.
    fn add_alike(&mut self, list: usize, event: RecentEvent, alike: Alike) {
        let entry = Entry { event: Arc::new(event), alike: Some(alike), ..Entry::default() };
        push_bounded(&mut self.lists[list], entry, RECENT_EVENTS[list]);
    }

    /// Lists the start of a node. After a restart, it removes the entry "is down" instead, because the fault has its own entry.
    fn add_start(&mut self, index: u32, event: RecentEvent) {
        let list = &mut self.lists[OTHERS];
        let down = list.iter().rposition(|entry| entry.group == Some(Group::Down(index)));
        match down {
            Some(down) if event.time.since(list[down].event.time) < RESTART_GAP => return drop(list.remove(down)),
            // If this start were combined with an earlier one, the newest entry of the node would be "is down".
            Some(down) => list[..down].iter_mut().for_each(|entry| _ = entry.group.take_if(|group| *group == Group::Started)),
            None => {}
        }
        // A node that is starting has no id yet.
        let part = NodeId(std::array::from_fn(|byte| index.to_be_bytes()[byte % 4]));
        self.combine(Group::Started, [part; 2], event, |entry| format!("{} nodes started", entry.parts.len()));
    }

    /// Adds an event that a node reports about another one to a recent one in its group, or else lists it. `summary` returns the
    /// text for several.
    fn combine(&mut self, group: Group, mut pair: [NodeId; 2], event: RecentEvent, summary: impl FnOnce(&Entry) -> String) {
        let [reporter, other] = pair;
        pair.shared_sort();
        let list = if matches!(group, Group::Connected | Group::Disconnected) { CONNECTIONS } else { OTHERS };
        let within = |entry: &Entry| match group {
            Group::Penalized(_) | Group::Banned(_) => SAME_MISBEHAVIOR,
            // Each node has its own timeout for a frozen peer.
            Group::Disconnected if entry.in_all.contains(&other) && !entry.reporters.contains(&other) => SAME_LOSS,
            _ => SAME_MOMENT,
        };
        let is_it = |entry: &&mut Entry| {
            let age = event.time.since(entry.event.time);
            // A node that reports the same again much later has something new to say.
            let is_new = age >= SAME_MOMENT && !matches!(group, Group::Penalized(_)) && entry.parts.contains(&pair);
            entry.group == Some(group) && age < within(entry) && !is_new
        };
        match self.lists[list].iter_mut().rev().find(is_it) {
            Some(entry) if entry.parts.contains(&pair) => {}
            Some(entry) => {
                entry.parts.insert(pair);
                entry.reporters.insert(reporter);
                entry.in_all.retain(|node| pair.contains(node));
                let text = summary(entry);
                let combined = Arc::make_mut(&mut entry.event);
                combined.nodes.extend(event.nodes);
                combined.text = text;
            }
            None => {
                let (parts, in_all, reporters) = ([pair].into(), pair.into(), [reporter].into());
                let entry = Entry { event: Arc::new(event), group: Some(group), parts, in_all, reporters, alike: None };
                push_bounded(&mut self.lists[list], entry, RECENT_EVENTS[list]);
            }
        }
    }
}

impl RecentEvents {
    /// Lists a fault, or a lasting change of a cluster.
    pub(crate) fn add_fault(&mut self, at: RunTime, time: Time, text: &str) {
        // Recordings of earlier versions have a node that fails among the faults too.
        self.lists[OTHERS].pop_if(|last| (last.event.time, last.event.text.as_str()) == (time, text));
        let severity = Some(Severity::Notice);
        self.add(OTHERS, RecentEvent { at: at.output(), time, severity, text: text.to_owned(), ..RecentEvent::default() });
    }

    /// `away` is how long the node or its new peer was gone.
    pub(crate) fn add_incident(&mut self, setting: Setting<'_>, index: u32, incident: &Incident, away: Option<Duration>) {
        use Severity::{Critical, Notice, Warning};
        let Setting { fold, is_single, .. } = setting;
        let Incident { at: time, what } = incident;
        let at = fold.run_time(*time).output();
        let names = &fold.names;
        let name = names.node(index);
        let own = fold.nodes.get(&index).and_then(|node| node.lifecycle.id()).unwrap_or_default();

        // A journal is a file, which can contain anything.
        let new = |severity, peer: Option<&NamedPeer>, text: String| {
            let nodes = peer.and_then(|peer| names.index_of(&peer.id)).into_iter().chain([index]).collect();
            RecentEvent { at, time: *time, severity, nodes, text: sanitize(&text), reorg: None, reporter: Some(index) }
        };
        let of_node =
            |severity, text: &str| new(severity, None, if is_single { text.to_owned() } else { format!("{name} {text}") });
        let called =
            |peer: &NamedPeer| names.index_of(&peer.id).map_or_else(|| sanitize(&peer.name), |it| names.node(it).into_owned());
        let by = if is_single { String::new() } else { format!(" by {name}") };
        let after = away.map(|away| format!(" after {}", format::duration(away)));

        let event = match what {
            Happening::Started => match after {
                Some(after) => of_node(Some(Notice), &format!("started again{after}")),
                None => return self.add_start(index, of_node(None, "started")),
            },
            Happening::Stopped => of_node(Some(Notice), "stopped"),
            Happening::Crashed => of_node(Some(Critical), "crashed or was killed"),
            Happening::Failed { reason } => of_node(Some(Critical), &format!("failed: {reason}")),
            Happening::Frozen { time } => of_node(Some(Warning), &format!("was frozen for {}", format::duration(*time))),
            Happening::Slept { time } => {
                of_node(Some(Warning), &format!("slept for {}, or its clock jumped", format::duration(*time)))
            }
            Happening::Down { reason } => {
                let event = Arc::new(new(Some(Critical), None, format!("{name} is down: {reason}")));
                let alike = Some(Alike::node(&name, format!("are down: {reason}")));
                let entry = Entry { event, group: Some(Group::Down(index)), alike, ..Entry::default() };
                return push_bounded(&mut self.lists[OTHERS], entry, RECENT_EVENTS[OTHERS]);
            }
            Happening::Silent { time: None } => of_node(Some(Warning), "stopped answering"),
            Happening::Silent { time: Some(time) } => {
                of_node(Some(Warning), &format!("did not answer for {}", format::duration(*time)))
            }
            Happening::Joined { peer } if is_single => {
                let (one, several) = match after {
                    Some(after) if away >= Some(Duration::from_secs(1)) => (format!("is back{after}"), "are back"),
                    Some(_) => ("is back".to_owned(), "are back"),
                    None => ("joined".to_owned(), "joined"),
                };
                let joined = new(None, Some(peer), format!("{} {one}", called(peer)));
                return self.add_alike(CONNECTIONS, joined, Alike::peer(&called(peer), several.to_owned()));
            }
            Happening::Joined { peer } => {
                let again = if away.is_some() { " again" } else { "" };
                let connected = new(None, Some(peer), format!("{name} and {} connected{again}", called(peer)));
                return self.combine(Group::Connected, [own, peer.id], connected, |entry| match entry.in_all[..] {
                    [node] => {
                        let node = if node == own { name.to_string() } else { called(peer) };
                        format!("{node} connected to {} peers", entry.parts.len())
                    }
                    _ => format!("{} links came up", entry.parts.len()),
                });
            }
            Happening::Left { peer, reason } if is_single => {
                let left = format!("left: {reason}");
                let event = new(None, Some(peer), format!("{} {left}", called(peer)));
                return self.add_alike(CONNECTIONS, event, Alike::peer(&called(peer), left));
            }
            Happening::Left { peer, reason } => {
                let lost = new(None, Some(peer), format!("{name} lost {}: {reason}", called(peer)));
                return self.combine(Group::Disconnected, [own, peer.id], lost, |entry| match entry.in_all[..] {
                    [node] if !entry.reporters.contains(&node) => {
                        let mut reporters: Vec<String> = entry.reporters.iter().map(|id| names.peer(id)).collect();
                        reporters.shared_sort();
                        sanitize(&format!("{} lost {}: {reason}", enumerate(&reporters, "nodes"), called(peer)))
                    }
                    [node] => format!("{} lost {} peers", names.peer(&node), entry.parts.len()),
                    _ => format!("{} links went down", entry.parts.len()),
                });
            }
            Happening::Penalized { peer, reason } => {
                let penalized = new(Some(Warning), Some(peer), format!("{} loses reputation: {reason}", called(peer)));
                let text = penalized.text.clone();
                return self.combine(Group::Penalized(peer.id), [own, peer.id], penalized, |_| text);
            }
            Happening::Banned { peer, reason, is_by_user } => {
                let banned = new(
                    Some(if *is_by_user { Notice } else { Critical }),
                    Some(peer),
                    format!("{} was banned{by}: {reason}", called(peer)),
                );
                return self.combine(Group::Banned(peer.id), [own, peer.id], banned, |entry| {
                    sanitize(&format!("{} was banned by {} nodes: {reason}", called(peer), entry.parts.len()))
                });
            }
            Happening::AddressBanned { address, reason, is_by_user } => {
                new(Some(if *is_by_user { Notice } else { Critical }), None, format!("{address} was banned{by}: {reason}"))
            }
            Happening::Unbanned { peer } => new(None, Some(peer), format!("the ban of {}{by} ended", called(peer))),
            Happening::Downloaded { blocks, time } => {
                of_node(None, &format!("downloaded {} in {}", plural(*blocks, "block", "blocks"), format::millis(*time)))
            }
            Happening::Reorg { depth } => {
                let is_it = |reorg: &&Arc<Reorg>| {
                    let (first, last) = reorg.at;
                    reorg.nodes.contains(&index)
                        && reorg.deepest >= *depth
                        && at.clamp(first, last.max(first)).abs_diff(at) < CLOCK_TOLERANCE
                };
                let reorg = fold.reorgs.output().iter().find(is_it).cloned();
                RecentEvent { reorg, ..of_node(Some(Warning), &format!("dropped {depth} blocks in a reorg")) }
            }
            Happening::Reversed { payment, text } => {
                let reversed = new(Some(Critical), None, format!("{text} was reversed"));
                let text = reversed.text.clone();
                return self.combine(Group::Reversed(*payment), [own; 2], reversed, |_| text);
            }
            Happening::Attacked { text } => new(Some(Critical), None, format!("{name} {text}")),
            Happening::Unknown => return,
        };
        match in_plural(what, called) {
            Some(several) if !is_single => self.add_alike(OTHERS, event, Alike::node(&name, several)),
            _ => self.add(OTHERS, event),
        }
    }

    fn of_journals<'a>(setting: Setting<'_>, journals: impl IntoIterator<Item = (&'a u32, &'a Journal)>) -> Self {
        let mut entries = Vec::new();
        for (index, journal) in journals {
            entries.extend(journal.with_absences().map(|(incident, away)| (*index, incident, away)));
        }
        entries.shared_sort_by_key(|(_, incident, _)| incident.at);

        let mut events = Self { revision: setting.fold.revision(), ..Self::default() };
        for (index, incident, away) in entries {
            events.add_incident(setting, index, incident, away);
        }
        events
    }

    /// The listed events and the reorgs, newest first.
    pub(crate) fn output(&mut self, setting: Setting<'_>, reorgs: &[Arc<Reorg>]) -> Vec<Arc<RecentEvent>> {
        let has_journals = setting.fold.has_journals();
        if has_journals && self.revision != setting.fold.revision() {
            self.read_journals(setting);
        }

        // Journals have the deep reorgs. The others would displace them if several nodes are watched.
        let reorgs = reorgs.iter().rev().filter(|reorg| !has_journals || reorg.deepest < 2 && setting.is_single);
        self.rows(reorgs.map(|reorg| Arc::new(event_of(setting, reorg))))
    }

    fn read_journals(&mut self, setting: Setting<'_>) {
        *self = Self::of_journals(setting, setting.fold.journals());
        if setting.is_single {
            return;
        }

        for (index, journal) in setting.fold.journals() {
            let own = Self::of_journals(Setting { is_single: true, ..setting }, [(index, journal)]);
            self.of_nodes.insert(*index, own.rows([]).into());
        }
    }

    /// The listed events and some others, newest first.
    fn rows(&self, others: impl IntoIterator<Item = Arc<RecentEvent>>) -> Vec<Arc<RecentEvent>> {
        let merged = |list: &Vec<Entry>| merge_alike(list.iter().map(|entry| (&entry.event, entry.alike.as_ref())));
        let mut rows: Vec<_> = self.lists.iter().rev().flat_map(merged).chain(others).collect();
        rows.shared_sort_by_key(|event| event.time);
        rows.reverse();
        rows
    }

    /// Gives each watched node its own events. Call it after [`output`](Self::output).
    pub(crate) fn fill_nodes(&self, nodes: &mut [Node]) {
        for node in nodes {
            node.events = self.of_nodes.get(&node.index).cloned();
        }
    }
}

/// What several nodes do if the same happens to each.
fn in_plural(what: &Happening, called: impl Fn(&NamedPeer) -> String) -> Option<String> {
    Some(match what {
        Happening::Started => "started again".to_owned(),
        Happening::Stopped => "stopped".to_owned(),
        Happening::Crashed => "crashed or were killed".to_owned(),
        Happening::Failed { reason } => format!("failed: {reason}"),
        Happening::Frozen { .. } => "were frozen".to_owned(),
        Happening::Slept { .. } => "slept, or their clocks jumped".to_owned(),
        Happening::Silent { time: None } => "stopped answering".to_owned(),
        Happening::Silent { time: Some(_) } => "did not answer for a while".to_owned(),
        Happening::AddressBanned { address, reason, .. } => format!("banned {address}: {reason}"),
        Happening::Unbanned { peer } => format!("ended their ban of {}", called(peer)),
        Happening::Downloaded { .. } => "finished downloading blocks".to_owned(),
        Happening::Reorg { depth } => format!("dropped {depth} blocks in a reorg"),
        _ => return None,
    })
}

fn event_of(Setting { fold, is_single, .. }: Setting<'_>, reorg: &Arc<Reorg>) -> RecentEvent {
    let who = if is_single { String::new() } else { reorg.who(|node| fold.names.node(node)) + " " };
    let up_to = if reorg.nodes.len() > 1 && reorg.deepest > 1 { "up to " } else { "" };
    RecentEvent {
        at: reorg.at.0,
        time: fold.start() + reorg.at.0,
        // Two miners often find a block at the same time.
        severity: (reorg.deepest > 1).then_some(Severity::Warning),
        nodes: reorg.nodes.iter().copied().collect(),
        text: format!("{who}dropped {up_to}{} in a reorg", plural(reorg.deepest, "block", "blocks")),
        reorg: Some(Arc::clone(reorg)),
        reporter: reorg.nodes.first().copied(),
    }
}

#[cfg(test)]
mod tests {
    use crate::state::RunEvent;
    use crate::state::model::{Direction, RunKind, SyncPhase};
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::{BanReason, Event};
    use std::time::Duration;

    fn texts(run: &mut Run, millis: u64) -> Vec<String> {
        run.snapshot(millis).events.iter().map(|event| event.text.clone()).collect()
    }

    fn single_node() -> Run {
        let mut run = Run::new(1);
        run.run_state.base.seed = None;
        run
    }

    #[test]
    fn links_that_change_together_are_one_event() {
        let mut run = Run::new(4);
        run.connect(100, 0, 1, 1);
        run.connect(100, 2, 3, 2);
        // A link that comes up again counts once.
        [(0, 3), (1, 4), (1, 5)].into_iter().for_each(|(peer, connection)| run.connect(10_000, 3, peer, connection));
        run.connect(20_000, 1, 2, 9);
        assert_eq!(texts(&mut run, 21_000), ["n1 and n2 connected", "n3 connected to 2 peers", "2 links came up"]);
        run.disconnect(30_000, 1, 2, 9);
        run.disconnect(30_010, 2, 1, 9);
        let events = texts(&mut run, 31_000);
        assert!(events.len() == 4 && events[0].starts_with("n1 lost n2: "), "{events:?}");
    }

    #[test]
    fn same_event_on_many_nodes_is_one_row() {
        let mut run = Run::of_kind(RunKind::Watch, &["ann", "ben", "cyd", "dee", "eve"], 1_700_000_000);
        for node in 0..5 {
            run.started(0, node, 0);
        }
        for node in 1..5 {
            run.connect(100, node, 0, node.into());
            run.disconnect(10_000 + 2_000 * u64::from(node), node, 0, node.into());
        }
        for (node, millis) in [(1, 60_000), (2, 62_999), (3, 63_000)] {
            run.event(millis, node, Event::Stopped);
        }

        let expected = ["dee stopped", "ben and cyd stopped", "4 nodes lost ann: closed by the peer"];
        assert_eq!(texts(&mut run, 64_000)[..3], expected);
    }

    #[test]
    fn watched_node_has_only_its_own_events() {
        let mut run = Run::of_kind(RunKind::Watch, &["ann", "ben", "cyd"], 1_700_000_000);
        for node in 0..3 {
            run.started(0, node, 0);
        }
        run.connect(100, 0, 1, 1);
        run.connect(100, 1, 2, 2);

        let own = run.snapshot(1_000).nodes[0].events.clone().unwrap();
        assert_eq!(own.iter().map(|event| event.text.as_str()).collect::<Vec<_>>(), ["ben joined", "started"]);
    }

    #[test]
    fn faults_and_their_effects_are_listed() {
        let mut run = Run::new(2);
        run.apply(10_000, RunEvent::Down { node: 1, reason: "killed".to_owned() });
        run.apply(10_000, RunEvent::fault("fault #1: kill n1".to_owned()));
        run.started(20_000, 1, 0);
        assert_eq!(texts(&mut run, 21_000), ["n1 started", "fault #1: kill n1", "n1 is down: killed"]);
    }

    #[test]
    fn node_that_runs_again_is_not_listed_as_down() {
        let mut run = Run::new(2);
        for (node, down, up) in [(0, 100, 1_200), (1, 1_500, 2_600), (1, 3_000, 3_010)] {
            run.apply(down, RunEvent::Down { node, reason: "killed".to_owned() });
            run.started(up, node, 0);
        }
        assert_eq!(texts(&mut run, 4_000), ["n1 started", "n1 is down: killed", "n0 started", "n0 is down: killed"]);
    }

    #[test]
    fn neither_traffic_nor_restless_peers_displace_a_ban() {
        let mut run = single_node();
        run.event(100, 0, Event::Banned { peer: id(9), reason: BanReason::UserRequest, time: Duration::from_secs(600) });
        for round in 1..=300 {
            run.mined(round * 1_000, 0, round, round);
            run.connect_end(round * 1_000, 0, id(7), round, Direction::Inbound);
            run.disconnect(round * 1_000 + 500, 0, 7, round);
        }
        let events = texts(&mut run, 301_000);
        assert!(events[0].starts_with(":8007 left: ") && events[1] == ":8007 joined", "{events:?}");
        assert_eq!(events.last(), Some(&format!("{} was banned: requested by the user", id(9).short())));
    }

    #[test]
    fn peers_that_come_and_go_together_are_one_event() {
        let mut run = Run::of_kind(RunKind::Node, &["alice"], 1_700_000_000);
        run.started(0, 0, 0);
        (1..=4).for_each(|peer| run.connect_end(100, 0, id(peer), peer.into(), Direction::Inbound));
        (1..=2).for_each(|peer| run.disconnect(10_000, 0, peer, peer.into()));
        run.connect_end(94_000, 0, id(2), 5, Direction::Inbound);
        let expected = [":8002 is back after 1m 24s", ":8001 and :8002 left: closed by the peer", "4 peers joined", "started"];
        assert_eq!(texts(&mut run, 95_000), expected);
    }

    #[test]
    fn only_a_long_download_is_an_event() {
        let mut run = single_node();
        run.connect_end(500, 0, id(7), 7, Direction::Outbound);
        for (start, from, to) in [(1_000, 0, 2_000), (20_000, 2_000, 2_002)] {
            run.sync(start, 0, SyncPhase::Headers, from, to);
            run.sync(start + 1_000, 0, SyncPhase::Blocks, from, to);
            for height in from + 1..=to {
                run.received(start + 2_000, 0, height, height, (7, 7));
            }
            run.sync(start + 11_000, 0, SyncPhase::Synced, to, to);
        }
        assert_eq!(downloads(&mut run), ["downloaded 2,000 blocks in 11.0 s"]);
    }

    #[test]
    fn own_blocks_are_no_download() {
        let mut run = single_node();
        run.sync(0, 0, SyncPhase::Idle, 0, 0);
        for height in 1..=16 {
            run.mined(1_000 * height, 0, height, height);
        }
        run.connect_end(20_000, 0, id(7), 7, Direction::Inbound);
        run.sync(20_000, 0, SyncPhase::Synced, 16, 16);
        assert_eq!(downloads(&mut run), [""; 0]);
    }

    fn downloads(run: &mut Run) -> Vec<String> {
        texts(run, 40_000).into_iter().filter(|text| text.starts_with("downloaded")).collect()
    }
}
