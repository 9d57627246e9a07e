//! The state of a run in one short sentence, for the header.

use super::complaints::{Charge, Complaints};
use rumormill_scenario::state::diagnosis::{describe_sync, has_no_peers};
use rumormill_scenario::state::model::{Node, NodeState, RunFailure, RunKind, Severity, Snapshot, SyncStatus, Verdict};
use rumormill_scenario::values::format::{duration, exact, plural};
use std::sync::Arc;
use std::time::Duration;

/// How long a missed expectation is the status. The run notices it within that time.
const RECENT: Duration = Duration::from_secs(1);
/// Characters of a status that contains a text of a protocol, so that the clock has room on a small screen.
const MAX_STATUS: usize = 44;
/// Findings about a cluster that the status has room for.
const NAMED_FINDINGS: usize = 2;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Status {
    /// `None` if all is well.
    pub severity: Option<Severity>,
    pub text: String,
}

impl Status {
    pub(crate) fn new(snapshot: &Snapshot) -> Self {
        // After a missed expectation the run goes on as usual, and has other news.
        let is_current =
            |failure: &&Arc<RunFailure>| failure.is_of_protocol() || snapshot.clock.elapsed <= failure.at.saturating_add(RECENT);
        let (severity, text) = match &snapshot.nodes[..] {
            _ if let Some(failure) = snapshot.failures.iter().rfind(is_current) => {
                (Some(Severity::Critical), shortened(&failure.title))
            }
            [] => (Some(Severity::Notice), "starting".to_owned()),
            [node] => of_node(snapshot, node),
            _ => of_cluster(snapshot),
        };
        Self { severity, text }
    }

    /// The status of one node of a cluster.
    pub(crate) fn of_node(snapshot: &Snapshot, node: &Node) -> Self {
        let (severity, text) = of_node(snapshot, node);
        Self { severity, text }
    }

    /// The text without its numbers, which change with each block.
    pub(crate) fn topic(&self) -> String {
        self.text.replace(|character: char| character.is_ascii_digit() || character == ',', "")
    }
}

fn shortened(text: &str) -> String {
    text.char_indices().nth(MAX_STATUS).map_or_else(|| text.to_owned(), |(end, _)| format!("{}...", &text[..end]))
}

fn of_node(snapshot: &Snapshot, node: &Node) -> (Option<Severity>, String) {
    use Severity::{Critical, Notice, Warning};
    if node.is_silent {
        return (Some(Warning), format!("no answer for {}", silence(snapshot, node)));
    }

    let severity = match node.sync_status() {
        SyncStatus::InSync => None,
        SyncStatus::Downloading => Some(Notice),
        SyncStatus::NotRunning if node.state == NodeState::Starting => Some(Notice),
        SyncStatus::NotRunning if node.has_stopped_cleanly => return (Some(Notice), "stopped".to_owned()),
        SyncStatus::NotRunning => Some(Critical),
        // The first node of a network waits for others, and a new one has not dialed yet.
        SyncStatus::Alone if node.is_first || !has_no_peers(snapshot, node) => Some(Notice),
        _ => Some(Warning),
    };
    (severity, describe_sync(snapshot, node))
}

fn silence(snapshot: &Snapshot, node: &Node) -> String {
    duration(snapshot.clock.elapsed.saturating_sub(node.state_since))
}

fn of_cluster(snapshot: &Snapshot) -> (Option<Severity>, String) {
    use Severity::{Critical, Notice, Warning};
    // What the others do to an adversary is no problem.
    let honest: Vec<&Node> = snapshot.nodes.iter().filter(|node| node.adversary.is_none() && !node.has_stopped_cleanly).collect();
    let some = |severity, [one, many]: [&str; 2], applies: &dyn Fn(&Node) -> bool| {
        let nodes: Vec<_> = honest.iter().filter(|node| applies(node)).collect();
        match nodes[..] {
            [] => None,
            [node] => Some((severity, format!("{} {one}", node.name))),
            _ => Some((severity, format!("{} nodes {many}", exact(nodes.len() as u64)))),
        }
    };
    let parts = snapshot.parts();
    let complaints = Complaints::new(snapshot);
    let missed = snapshot.expectations.iter().filter(|line| line.verdict == Verdict::Missed).count();
    let findings = [
        some(Critical, ["is down", "are down"], &|node| node.state == NodeState::Down && !node.is_silent),
        some(Warning, ["does not answer", "do not answer"], &|node| node.is_silent),
        (parts > 1).then(|| (Warning, format!("split into {parts} parts"))),
        some(Warning, ["cannot follow its peers", "cannot follow their peers"], &|node| {
            node.sync_status() == SyncStatus::CannotFollow
        }),
        snapshot.fork().map(|fork| (Warning, format!("fork since block {}", exact(fork.since)))),
        some(Warning, ["is paused", "are paused"], &|node| node.is_running() && node.is_paused),
        some(Warning, ["is banned", "are banned"], &|node| complaints.charge(node) == Some(Charge::Banned)),
        some(Warning, ["has no peers", "have no peers"], &|node| has_no_peers(snapshot, node)),
        some(Warning, ["has stalled", "have stalled"], &|node| node.sync_status() == SyncStatus::Stalled),
        some(Warning, ["is behind", "are behind"], &|node| {
            let is_explained = matches!(node.sync_status(), SyncStatus::CannotFollow | SyncStatus::Stalled);
            node.state == NodeState::Lagging && !is_explained && !node.is_paused && !has_no_peers(snapshot, node)
        }),
        some(Warning, ["is penalized", "are penalized"], &|node| complaints.charge(node) == Some(Charge::Penalized)),
        some(Warning, ["floods its peers", "flood their peers"], &|node| complaints.charge(node) == Some(Charge::Flooding)),
        (missed > 0).then(|| (Warning, plural(missed as u64, "expectation", "expectations") + " missed")),
        some(Notice, ["downloads blocks", "download blocks"], &|node| {
            node.state == NodeState::Syncing && node.sync_status() == SyncStatus::Downloading
        }),
    ];
    let findings: Vec<_> = findings.into_iter().flatten().collect();
    if let Some((severity, _)) = findings.first() {
        let named: Vec<&str> = findings.iter().take(NAMED_FINDINGS).map(|(_, text)| text.as_str()).collect();
        return (Some(*severity), named.join(", "));
    }
    let running: Vec<&Node> = honest.iter().copied().filter(|node| node.is_running()).collect();
    let count = exact(running.len() as u64);
    let who = match running.len() {
        0 if honest.is_empty() && snapshot.kind == RunKind::Watch => return (Some(Notice), "stopped".to_owned()),
        0 => return (Some(Notice), "starting".to_owned()),
        1 => return of_node(snapshot, running[0]),
        2 if snapshot.nodes.len() == 2 => "both nodes".to_owned(),
        all if all == snapshot.nodes.len() => format!("all {count} nodes"),
        _ if snapshot.nodes.iter().any(|node| node.has_stopped_cleanly) => format!("{count} of {} nodes", snapshot.nodes.len()),
        2 if honest.len() == 2 => "both honest nodes".to_owned(),
        all if all == honest.len() => format!("all {count} honest nodes"),
        _ => format!("{count} of {}", plural(snapshot.nodes.len() as u64, "node", "nodes")),
    };
    match snapshot.common_height(&running) {
        0 => (None, format!("{who} are running")),
        height => (None, format!("{who} agree on block {}", exact(height))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::model::{Direction, SyncPhase};
    use rumormill_scenario::testing::run::{Run, id};

    fn text(run: &mut Run, millis: u64) -> String {
        Status::new(&run.snapshot(millis)).text
    }

    #[test]
    fn nodes_agree_only_on_a_block_that_all_have() {
        let mut run = Run::new(3);
        (1..3).for_each(|peer| run.connect(10, 0, peer, peer.into()));
        run.mined(1_000, 0, 1, 1);
        run.received(1_010, 1, 1, 1, (0, 1));
        assert_eq!(text(&mut run, 1_020), "all 3 nodes are running");
        run.received(1_030, 2, 1, 1, (0, 2));
        assert_eq!(text(&mut run, 1_040), "all 3 nodes agree on block 1");
        run.mined(2_000, 0, 2, 2);
        assert_eq!(text(&mut run, 2_010), "all 3 nodes agree on block 1", "block 2 is still on its way");
    }

    #[test]
    fn node_is_in_sync_only_with_a_peer_and_all_blocks() {
        let mut run = Run::new(1);
        assert_eq!(text(&mut run, 100), "alone at block 0");
        run.connect_end(200, 0, id(7), 1, Direction::Outbound);
        run.tip(300, 0, 753, 753);
        run.sync(300, 0, SyncPhase::Blocks, 753, 2_000);
        assert_eq!(text(&mut run, 1_000), "downloading: 753 of 2,000");
        run.tip(2_000, 0, 2_000, 2_000);
        run.sync(2_000, 0, SyncPhase::Synced, 2_000, 2_000);
        assert_eq!(text(&mut run, 3_000), "in sync at block 2,000");
    }

    #[test]
    fn download_stalls_after_ten_seconds_and_is_remembered_without_peers() {
        let mut run = Run::new(1);
        run.connect_end(200, 0, id(7), 1, Direction::Outbound);
        run.tip(1_000, 0, 753, 753);
        run.sync(1_000, 0, SyncPhase::Blocks, 753, 2_000);
        assert_eq!(text(&mut run, 10_999), "downloading: 753 of 2,000");
        assert_eq!(text(&mut run, 11_000), "stalled at block 753 of 2,000");

        run.disconnect(12_000, 0, 7, 1);
        run.sync(12_000, 0, SyncPhase::Idle, 753, 2_000);
        assert_eq!(text(&mut run, 13_000), "alone at block 753, 1,247 behind");
    }

    #[test]
    fn unproven_height_is_mentioned_but_is_no_warning() {
        let mut run = Run::new(1);
        run.connect_end(200, 0, id(7), 1, Direction::Outbound);
        run.tip(300, 0, 134, 134);
        run.sync(300, 0, SyncPhase::Synced, 134, 134);
        run.peer_tip(1_000, 0, 1, 180);
        assert_eq!(text(&mut run, 5_000), "in sync at block 134");

        let status = Status::new(&run.snapshot(15_000));
        assert_eq!((status.severity, status.text.as_str()), (None, "at block 134; a peer reports 180"));
    }
}
