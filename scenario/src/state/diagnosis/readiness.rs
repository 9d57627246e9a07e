//! What nodes report about their own condition, and whether they are ready.

use super::finding::{FailingComponent, Finding};
use super::isolation::is_duplicate_key_resolved;
use super::{behind, explain_obstacle};
use crate::state::model::{NodeSnapshot, NodeState, Snapshot, SyncStatus};
use rumormill_node::proto::Failure;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a node's warning stays among the problems that scripts get.
pub(super) const RECENT: Duration = Duration::from_secs(300);
/// The components whose failure makes a node unready. With a failing store, the node loses its new
/// blocks when it stops, and with a wrong clock, it may not get any.
const DISABLING: [&str; 2] = [Failure::STORE, Failure::CLOCK];

/// The name under which a node reports that its RPC server isn't on the usual port.
pub const RPC_PORT: &str = "rpc-port";
/// The name under which a node reports that the limit on open files is lower than its connections
/// may need.
pub const OPEN_FILES: &str = "open-files";
/// The name under which a node reports that its configuration is probably a mistake.
pub const CONFIGURATION: &str = "configuration";

/// Returns whether a node can still do all its work while the named component fails.
pub(super) fn is_harmless(part: &str) -> bool {
    matches!(part, RPC_PORT | OPEN_FILES | CONFIGURATION)
}

/// Whether a node needs peers: only the first node of a network does not. Of several observed
/// nodes, all do.
pub(super) fn needs_peers(snapshot: &Snapshot, node: &NodeSnapshot) -> bool {
    !node.is_first || snapshot.nodes.len() > 1
}

/// Whether a node runs without a peer.
pub(super) fn is_alone(node: &NodeSnapshot) -> bool {
    node.is_running() && node.peers.iter().all(|peer| !peer.is_ready)
}

/// Returns whether a component of a running node is failing, so that the node can't do all its
/// work.
pub(super) fn is_failing(node: &NodeSnapshot) -> bool {
    node.unstored_blocks > 0 || node.failures.iter().any(|(part, _)| !is_harmless(part))
}

/// Whether a node has caught up with its network: the one judgment behind `/ready` and
/// `status --wait`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CatchUp {
    /// The node follows its peers, though the latest blocks may still be on their way.
    InSync,
    /// The node is the first of its network, so there is nobody to catch up with.
    First,
    /// The node lacks no block that it knows of, but has no peer to ask.
    Alone,
    /// The node lacks no block that it knows of, but the user has paused its synchronization.
    SyncPaused,
    /// The node has stopped, or hasn't started yet.
    NotRunning,
    /// The node lacks blocks, or can't get new ones. A value that only a later version knows is
    /// read as this one.
    #[serde(other)]
    Incomplete,
}

impl CatchUp {
    /// Determines how far one of the snapshot's nodes has caught up with its network.
    pub fn of(snapshot: &Snapshot, node: &NodeSnapshot) -> Self {
        let has_known_blocks = node.missing_blocks() == 0;
        match node.sync_status() {
            SyncStatus::InSync => Self::InSync,
            SyncStatus::Alone if !needs_peers(snapshot, node) => Self::First,
            SyncStatus::Alone if has_known_blocks => Self::Alone,
            SyncStatus::Paused if has_known_blocks && !node.is_paused => Self::SyncPaused,
            SyncStatus::NotRunning => Self::NotRunning,
            _ => Self::Incomplete,
        }
    }
}

/// A sentence about how far a node has caught up.
fn explain_catch_up(snapshot: &Snapshot, node: &NodeSnapshot) -> String {
    let name = &node.name;
    let target = node.height.saturating_add(node.missing_blocks());
    let reason = match node.sync_status() {
        SyncStatus::InSync => "is in sync".to_owned(),
        SyncStatus::Alone if target > node.height => {
            format!("has no peers, and is {}", behind(node.missing_blocks()))
        }
        SyncStatus::Alone => "has no peers".to_owned(),
        SyncStatus::NotRunning if node.state == NodeState::Starting => "is starting".to_owned(),
        SyncStatus::NotRunning => {
            format!("is down: {}", node.reason.as_deref().unwrap_or("unknown reason"))
        }
        SyncStatus::Paused if node.is_paused => "is paused".to_owned(),
        SyncStatus::Paused => "has paused its synchronization".to_owned(),
        SyncStatus::Behind => format!("is {}", behind(node.lag)),
        SyncStatus::CannotFollow => return explain_obstacle(snapshot, node).unwrap_or_default(),
        SyncStatus::Stalled if let Some(error) = node.sync_failure() => {
            return format!("{name}: {error}");
        }
        SyncStatus::Stalled => {
            format!("has stalled: it has {} of {target} blocks, and nothing arrives", node.height)
        }
        SyncStatus::Downloading if node.state == NodeState::Ok && node.awaits_headers() => {
            "waits for the headers of a better chain that a peer claims to have".to_owned()
        }
        SyncStatus::Downloading => {
            format!("is synchronizing: it has {} of {target} blocks", node.height)
        }
    };
    format!("{name} {reason}")
}

/// Returns the reason why the first unready node isn't ready, or `None` if all nodes are.
pub fn unready(snapshot: &Snapshot) -> Option<String> {
    snapshot.nodes.iter().find_map(|node| match CatchUp::of(snapshot, node) {
        CatchUp::InSync | CatchUp::First => {
            disabling_failure(node).map(|error| format!("{}: {error}", node.name))
        }
        _ => Some(explain_catch_up(snapshot, node)),
    })
}

/// Returns the error that makes a node unready whatever its height: a failed start, or a failure of
/// its store or clock. A node that ran and was then killed hasn't failed.
pub fn disabling_failure(node: &NodeSnapshot) -> Option<&str> {
    if !node.is_running() {
        let has_never_started = node.state == NodeState::Down && node.id.is_empty();
        return if has_never_started { node.reason.as_deref() } else { None };
    }
    let (_, error) = node.failures.iter().find(|(part, _)| DISABLING.contains(&part.as_str()))?;
    Some(error)
}

/// Returns a node's error message if its clock is behind its chain's timestamps.
pub(super) fn clock_failure(node: &NodeSnapshot) -> Option<&str> {
    let (_, error) = node.failures.iter().find(|(part, _)| part == Failure::CLOCK)?;
    Some(error)
}

pub(super) fn failures<'a>(snapshot: &'a Snapshot, findings: &mut Vec<Finding<'a>>) {
    let running = snapshot.nodes.iter().filter(|node| node.is_running());
    if let Some(error) = running.clone().find_map(clock_failure) {
        let nodes = running.clone().filter(|node| clock_failure(node).is_some());
        findings.push(Finding::ClockBehindChain(nodes.collect(), error));
    }

    for node in running {
        if node.unstored_blocks > 0 && node.failures.is_empty() {
            findings.push(Finding::Unstored(node));
        }
        for (name, error) in node.failures.iter().filter(|(part, _)| part != Failure::CLOCK) {
            findings.push(Finding::Failing(node, FailingComponent { name, error }));
        }
    }
}

/// Reports each recent warning once, regardless of the number of nodes that gave it.
pub(super) fn warnings<'a>(snapshot: &'a Snapshot, findings: &mut Vec<Finding<'a>>) {
    let mut warnings: BTreeMap<&str, Vec<(&NodeSnapshot, Duration)>> = BTreeMap::new();
    for node in snapshot.nodes.iter().filter(|node| node.is_running()) {
        let is_recent = |at: Duration| at.saturating_add(RECENT) > snapshot.clock.elapsed;
        for (at, text) in node
            .warnings
            .iter()
            .filter(|(at, text)| is_recent(*at) && !is_duplicate_key_resolved(node, *at, text))
        {
            warnings.entry(text).or_default().push((node, *at));
        }
    }
    findings.extend(warnings.into_iter().map(|(text, nodes)| Finding::Warned(nodes, text)));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::model::{Clock, NodeSync, Peer, ProblemKind, Severity, SyncPhase};
    use crate::testing::diagnosis::{assess, diagnose};
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::Direction;

    const NOW: u64 = 1_000;

    fn node(index: u32) -> NodeSnapshot {
        let peer = Peer { is_ready: true, ..Peer::default() };
        NodeSnapshot {
            index,
            name: format!("n{index}"),
            state: NodeState::Ok,
            peers: vec![peer],
            ..NodeSnapshot::default()
        }
    }

    fn snapshot(nodes: Vec<NodeSnapshot>) -> Snapshot {
        let clock = Clock { elapsed: Duration::from_secs(NOW), ..Clock::default() };
        // So that nobody misses a miner.
        let external_peers = vec![Default::default()];
        Snapshot { clock, nodes, external_peers, ..Snapshot::default() }
    }

    #[test]
    fn only_the_first_node_of_a_network_needs_no_peers() {
        let alone = |is_first| NodeSnapshot { is_first, peers: Vec::new(), ..node(0) };
        let first = snapshot(vec![alone(true)]);
        let problems = diagnose(&first);
        assert_eq!(
            (problems.len(), &problems[0].kind, problems[0].severity),
            (1, &ProblemKind::NoPeers, Severity::Notice)
        );
        assert_eq!((assess(&first).health.0, unready(&first)), (None, None));
        for snapshot in [snapshot(vec![alone(false)]), snapshot(vec![alone(true), node(1)])] {
            assert_eq!(diagnose(&snapshot)[0].severity, Severity::Warning);
            assert_eq!(unready(&snapshot).as_deref(), Some("n0 has no peers"));
        }
    }

    #[test]
    fn node_that_is_not_connected_yet_is_starting() {
        let mut snapshot = snapshot(vec![NodeSnapshot { peers: Vec::new(), ..node(0) }]);
        snapshot.clock.elapsed = Duration::from_secs(2);
        assert_eq!(assess(&snapshot).health, (Some(Severity::Notice), "STARTING".to_owned()));
        assert_eq!(unready(&snapshot).as_deref(), Some("n0 has no peers"));
    }

    #[test]
    fn claim_makes_no_ready_node_unready() {
        let mut run = Run::new(1);
        run.connect_end(0, 0, id(9), 1, Direction::Inbound);
        let mut reason = |phase, target| {
            run.sync(0, 0, phase, 0, target);
            unready(&run.snapshot(0))
        };
        let waits = "n0 waits for the headers of a better chain that a peer claims to have";
        assert_eq!(reason(SyncPhase::Headers, 0).as_deref(), Some(waits));
        for phase in [SyncPhase::Synced, SyncPhase::Headers, SyncPhase::Discovering] {
            assert_eq!(reason(phase, 0), None, "{phase:?}");
        }
        assert_eq!(
            reason(SyncPhase::Headers, 2_000).as_deref(),
            Some("n0 is synchronizing: it has 0 of 2000 blocks")
        );
        assert_eq!(
            reason(SyncPhase::Paused, 2_000).as_deref(),
            Some("n0 has paused its synchronization")
        );

        let sync = NodeSync { phase: SyncPhase::Headers, ..NodeSync::default() };
        assert_eq!(
            unready(&snapshot(vec![NodeSnapshot { is_first: true, sync, ..node(0) }])),
            None
        );
    }

    #[test]
    fn dropped_blocks_are_the_only_problem_of_a_stalled_node() {
        let failures = vec![(Failure::SYNC.to_owned(), "no peer has block 1".to_owned())];
        let sync = NodeSync { phase: SyncPhase::Blocks, target: 500, ..NodeSync::default() };
        let snapshot =
            snapshot(vec![NodeSnapshot { state: NodeState::Syncing, failures, sync, ..node(0) }]);
        let texts: Vec<_> = diagnose(&snapshot).into_iter().map(|problem| problem.text).collect();
        assert_eq!(texts, ["n0: no peer has block 1"]);
        assert_eq!(unready(&snapshot).as_deref(), Some("n0: no peer has block 1"));
    }

    #[test]
    fn failures_are_warnings_and_a_failing_store_is_not_ready() {
        let failing = |part: &str| NodeSnapshot {
            failures: vec![(part.to_owned(), "it fails".to_owned())],
            ..node(0)
        };
        for (part, reason) in [("store", Some("n0: it fails")), ("mining", None)] {
            let snapshot = snapshot(vec![failing(part)]);
            let problems = diagnose(&snapshot);
            assert_eq!((problems.len(), problems[0].severity), (1, Severity::Warning));
            assert!(problems[0].text.contains("it fails"), "{problems:?}");
            assert_eq!(unready(&snapshot).as_deref(), reason);
        }
    }

    #[test]
    fn harmless_failures_do_not_affect_the_health() {
        let failures = vec![(RPC_PORT.to_owned(), "it is elsewhere".to_owned())];
        let snapshot = snapshot(vec![NodeSnapshot { failures, ..node(0) }]);
        let problems = diagnose(&snapshot);
        assert_eq!(
            (problems.len(), problems[0].text.as_str(), problems[0].severity),
            (1, "n0: it is elsewhere", Severity::Notice)
        );
        assert_eq!((assess(&snapshot).health.0, unready(&snapshot)), (None, None));
    }

    #[test]
    fn recent_warnings_are_listed_once_and_do_not_affect_the_health() {
        let warned = |index, at, text: &str| NodeSnapshot {
            warnings: vec![(Duration::from_secs(at), text.to_owned())],
            ..node(index)
        };
        let snapshot = snapshot(vec![
            warned(0, NOW - 42, "wrong clock"),
            warned(1, NOW - 40, "wrong clock"),
            warned(2, 1, "old"),
        ]);
        let problems = diagnose(&snapshot);
        let texts: Vec<_> = problems.iter().map(|problem| problem.text.as_str()).collect();
        assert_eq!(texts, ["n0 and 1 more, 42 s ago: wrong clock"]);
        assert_eq!(assess(&snapshot).health, (None, "HEALTHY".to_owned()));
    }
}
