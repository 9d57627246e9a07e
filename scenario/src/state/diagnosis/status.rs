//! Sums up a run: in one sentence for the header, and in a few words for `status` and RPC. Both name the same findings.

use super::agreement::{names, partitions};
use super::assessment::Assessment;
use super::bad_network::compares_machines;
use super::condition::Condition;
use super::{diagnose, missed_expectations};
use crate::state::model::{Node, NodeState, Problem, ProblemKind, RunFailure, Severity, Snapshot};
use crate::values::format::{exact, plural};
use rumormill_node::shared_sort::SharedSort;
use std::cmp::Reverse;
use std::time::Duration;

/// How long a missed expectation is the status. The run notices it within that time.
const RECENT: Duration = Duration::from_secs(1);
/// Characters of a status that contains a text of a protocol, so that the clock has room on a small screen.
const MAX_STATUS: usize = 44;
/// Findings that the header has room for.
const NAMED_FINDINGS: usize = 2;

/// The state of a run or of a node in one short sentence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// `None` if all is well.
    pub severity: Option<Severity>,
    pub text: String,
}

impl Status {
    const fn new(severity: Option<Severity>, text: String) -> Self {
        Self { severity, text }
    }
}

/// Something about the whole network that is worth a place in its status.
#[derive(Debug)]
pub(super) struct Finding {
    topic: Topic,
    severity: Severity,
    /// For the header: `n2 is down`
    sentence: String,
    /// For the health: `1 down`
    brief: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Topic {
    Nodes(Condition),
    DuplicateKey,
    Split,
    Fork,
    Links,
    Expectations,
}

impl Topic {
    /// Among findings of one severity, a cause comes before its effects.
    fn rank(self) -> (Condition, u8) {
        match self {
            Self::Nodes(condition) => (condition, 0),
            Self::DuplicateKey => (Condition::Down, 1),
            Self::Split => (Condition::NoAnswer, 1),
            Self::Links => (Condition::Stuck, 1),
            Self::Fork => (Condition::Stuck, 2),
            Self::Expectations => (Condition::Flooding, 1),
        }
    }
}

/// Worst first.
pub(super) fn findings(snapshot: &Snapshot, assessment: &Assessment, problems: &[Problem]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (condition, count) in assessment.counts() {
        findings.extend(of_nodes(snapshot, assessment, condition, count));
    }
    findings.extend(of_duplicate_key(assessment));
    findings.extend(of_split(snapshot));
    findings.extend(of_fork(snapshot, problems));
    findings.extend(of_links(snapshot, assessment));

    let missed = missed_expectations(snapshot).count() as u64;
    if missed > 0 {
        let text = plural(missed, "expectation", "expectations") + " missed";
        findings.push(Finding { topic: Topic::Expectations, severity: Severity::Warning, sentence: text.clone(), brief: text });
    }

    findings.shared_sort_by_key(|finding| (Reverse(finding.severity), finding.topic.rank()));
    findings
}

fn of_nodes(snapshot: &Snapshot, assessment: &Assessment, condition: Condition, count: u64) -> Option<Finding> {
    // The links are named themselves, and the others are as planned.
    if matches!(condition, Condition::BadLinks | Condition::First | Condition::Stopped | Condition::ToStart) {
        return None;
    }

    // What the others do to an adversary is no problem.
    let mut nodes = snapshot.nodes.iter().filter(|node| assessment.condition(node) == condition);
    let count = count - nodes.clone().filter(|node| node.adversary.is_some()).count() as u64;
    let first = nodes.find(|node| node.adversary.is_none())?;
    let [one, several] = condition.verbs();
    let sentence = match count {
        1 => format!("{} {one} {}", first.name, condition.word()),
        _ => format!("{} nodes {several} {}", exact(count), condition.word()),
    };
    Some(Finding { topic: Topic::Nodes(condition), severity: condition.severity()?, sentence, brief: condition.counted(count) })
}

fn of_duplicate_key(assessment: &Assessment) -> Option<Finding> {
    assessment.problems().iter().find(|group| group.is_duplicate_key())?;
    let text = "two nodes have the same key".to_owned();
    Some(Finding { topic: Topic::DuplicateKey, severity: Severity::Warning, sentence: text.clone(), brief: text })
}

fn of_split(snapshot: &Snapshot) -> Option<Finding> {
    let parts = partitions(snapshot);
    let brief = match &parts[..] {
        [] | [_] => return None,
        [one, other] => format!("{} | {}", names(one), names(other)),
        _ => format!("{} parts", parts.len()),
    };
    let sentence = format!("split into {} parts", parts.len());
    Some(Finding { topic: Topic::Split, severity: Severity::Warning, sentence, brief })
}

fn of_fork(snapshot: &Snapshot, problems: &[Problem]) -> Option<Finding> {
    let reported = problems.iter().find(|problem| problem.kind == ProblemKind::TipsDisagree).map(|problem| problem.severity);
    let text = match snapshot.fork() {
        Some(fork) => format!("fork since block {}", exact(fork.since)),
        None if reported == Some(Severity::Critical) => "tips disagree".to_owned(),
        None => return None,
    };
    Some(Finding { topic: Topic::Fork, severity: reported.unwrap_or(Severity::Warning), sentence: text.clone(), brief: text })
}

fn of_links(snapshot: &Snapshot, assessment: &Assessment) -> Option<Finding> {
    let count = assessment.links.ends().count() as u64;
    let networks = &assessment.bad_networks[..];
    let has_networks = if count == 0 { compares_machines(snapshot) } else { assessment.links.held_for(snapshot).is_none() };

    let sentence = match networks {
        [only] if has_networks => format!("{} has bad links", snapshot.node_name(only.node)),
        [_, ..] if has_networks => format!("{} nodes have bad links", networks.len()),
        _ => assessment.links.summary(snapshot)?,
    };
    let brief = match count {
        0 => Condition::BadLinks.counted(networks.len() as u64),
        _ => plural(count, "bad link", "bad links"),
    };
    Some(Finding { topic: Topic::Links, severity: Severity::Warning, sentence, brief })
}

pub(super) fn of_run(snapshot: &Snapshot, assessment: &Assessment) -> Status {
    if let Some(failure) = snapshot.failures.iter().rfind(|failure| is_current(snapshot, failure)) {
        return Status::new(Some(Severity::Critical), shortened(&failure.title));
    }

    let mut status = match (&snapshot.nodes[..], assessment.findings.first()) {
        ([node], _) => assessment.status_of(snapshot, node),
        (_, None) => without_findings(snapshot, assessment),
        (_, Some(worst)) => {
            let named: Vec<&str> = assessment.findings.iter().take(NAMED_FINDINGS).map(|it| it.sentence.as_str()).collect();
            Status::new(Some(worst.severity), named.join(", "))
        }
    };

    // A status never looks better than the list of problems.
    let problems = assessment.problems();
    let has_warning = problems.iter().any(|group| group.problem.severity >= Severity::Warning);
    if has_warning && status.severity < Some(Severity::Warning) {
        status.severity = Some(Severity::Warning);
        status.text = format!("{}, {}", status.text, plural(problems.len() as u64, "problem", "problems"));
    }
    status
}

/// After a missed expectation the run goes on as usual, and has other news.
fn is_current(snapshot: &Snapshot, failure: &RunFailure) -> bool {
    failure.is_of_protocol() || snapshot.clock.elapsed <= failure.at.saturating_add(RECENT)
}

fn shortened(text: &str) -> String {
    text.char_indices().nth(MAX_STATUS).map_or_else(|| text.to_owned(), |(end, _)| format!("{}...", &text[..end]))
}

/// `all 8 nodes agree on block 120`
fn without_findings(snapshot: &Snapshot, assessment: &Assessment) -> Status {
    let honest: Vec<&Node> = snapshot.nodes.iter().filter(|node| node.adversary.is_none()).collect();
    let running: Vec<&Node> = honest.iter().copied().filter(|node| node.is_running()).collect();
    let all = match running[..] {
        [] if honest.iter().any(|node| node.has_stopped_cleanly) => return Status::new(Some(Severity::Notice), "stopped".into()),
        [] => return Status::new(Some(Severity::Notice), "starting".to_owned()),
        [only] => return assessment.status_of(snapshot, only),
        [_, _] => "both".to_owned(),
        _ => format!("all {}", exact(running.len() as u64)),
    };

    let of_honest = if honest.len() < snapshot.nodes.len() { "honest " } else { "" };
    let are_some = running.len() < honest.len();
    let text = match snapshot.common_height(&running) {
        0 if are_some => {
            format!("{} of {} {of_honest}nodes are running", exact(running.len() as u64), exact(honest.len() as u64))
        }
        0 => format!("{all} {of_honest}nodes are running"),
        height if are_some => format!("{all} running {of_honest}nodes agree on block {}", exact(height)),
        height => format!("{all} {of_honest}nodes agree on block {}", exact(height)),
    };
    Status::new(None, text)
}

/// The health of the network in a few words, such as `DEGRADED 1 down, 2 behind`. Nodes that start or synchronize are healthy.
pub fn health(snapshot: &Snapshot) -> (Option<Severity>, String) {
    let problems = diagnose(snapshot);
    let assessment = Assessment::with_problems(snapshot, &problems);
    let severity = assessment.status().severity;
    if severity < Some(Severity::Warning) {
        return good_health(snapshot, &assessment);
    }

    let has = |topic| assessment.findings.iter().any(|finding| finding.topic == topic);
    let down = snapshot.nodes.iter().filter(|node| node.state == NodeState::Down && node.adversary.is_none());
    let down = down.filter(|node| !node.has_stopped_cleanly).count();
    let word = if down > 0 && down * 2 >= snapshot.nodes.len() {
        "BROKEN"
    } else if has(Topic::Split) {
        "SPLIT"
    } else if has(Topic::Fork) {
        "FORK"
    } else {
        "DEGRADED"
    };

    let troubles = assessment.findings.iter().filter(|finding| finding.severity >= Severity::Warning);
    let details: Vec<&str> = troubles.map(|finding| finding.brief.as_str()).collect();
    let details = match (&details[..], snapshot.failures.last()) {
        ([], Some(failure)) if problems.is_empty() => shortened(&failure.title),
        ([], _) => plural(problems.len() as u64, "problem", "problems"),
        _ => details.join(", "),
    };
    (severity, format!("{word} {details}"))
}

fn good_health(snapshot: &Snapshot, assessment: &Assessment) -> (Option<Severity>, String) {
    let count = |condition| snapshot.nodes.iter().filter(|node| assessment.condition(node) == condition).count();
    let connecting = count(Condition::Connecting);
    let starting = count(Condition::Starting);
    let to_start = count(Condition::ToStart);
    let all = snapshot.nodes.len();

    if connecting > 0 {
        return (Some(Severity::Notice), format!("CONNECTING to {connecting} of {all}"));
    }
    // A few nodes may be meant to join later.
    if starting > 0 || to_start > 0 && to_start * 2 >= all {
        let text = if all == 1 { "STARTING".to_owned() } else { format!("STARTING {} of {all} nodes", starting + to_start) };
        return (Some(Severity::Notice), text);
    }
    let syncing = snapshot.nodes.iter().filter(|node| node.state == NodeState::Syncing && node.adversary.is_none()).count();
    match (to_start, syncing) {
        (0, 0) => (None, "HEALTHY".to_owned()),
        (0, _) => (None, format!("HEALTHY {}", Condition::Syncing.counted(syncing as u64))),
        _ => (None, format!("HEALTHY {}", Condition::ToStart.counted(to_start as u64))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::model::{Direction, RunKind, SyncPhase};
    use crate::state::{Happening, Incident, RunEvent};
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::{Event, PeerTraffic};

    fn text(run: &mut Run, millis: u64) -> String {
        Assessment::new(&run.snapshot(millis)).status().text.clone()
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
        assert_eq!(text(&mut run, 1_000), "syncing: 753 of 2,000");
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
        assert_eq!(text(&mut run, 10_999), "syncing: 753 of 2,000");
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

        let status = Assessment::new(&run.snapshot(15_000)).status().clone();
        assert_eq!((status.severity, status.text.as_str()), (None, "at block 134; a peer reports 180"));
    }

    #[test]
    fn heights_are_old_after_the_watcher_has_slept() {
        let mut run = Run::of_kind(RunKind::Watch, &["ann", "ben"], 1_700_000_000);
        for node in 0..2 {
            run.started(0, node, 0);
        }
        run.connect(100, 0, 1, 1);
        run.traffic(10_000, 0, &[]);
        run.traffic(10_000, 1, &[]);

        assert_eq!(text(&mut run, 15_000), "both nodes are running");
        assert_eq!(text(&mut run, 15_001), "2 nodes have no news");
        run.traffic(16_000, 0, &[]);
        assert_eq!(text(&mut run, 16_000), "ben has no news");
    }

    #[test]
    fn node_that_has_slept_is_in_sync_only_once_it_hears_from_a_peer() {
        let mut run = Run::of_kind(RunKind::Node, &["ann"], 1_700_000_000);
        run.started(0, 0, 5);
        run.connect_end(100, 0, id(7), 1, Direction::Outbound);
        run.sync(200, 0, SyncPhase::Synced, 5, 5);
        let slept = Incident { at: run.now(1_000), what: Happening::Slept { time: Duration::from_secs(20) } };
        run.apply(21_000, RunEvent::Incidents { node: 0, incidents: vec![slept] });

        let mut text_with = |quiet_ms| {
            let peers = vec![PeerTraffic { connection: 1, quiet_ms: Some(quiet_ms), ..PeerTraffic::default() }];
            let report = Event::TrafficStats {
                peers,
                duplicates: 0,
                mempool: 0,
                mempool_bytes: 0,
                messages: Vec::new(),
                peer_bandwidth: None,
                next_block: None,
                condition: Default::default(),
            };
            run.event(22_000, 0, report);
            text(&mut run, 22_000)
        };
        assert_eq!(text_with(1_001), "no news for 21 s, last at block 5");
        assert_eq!(text_with(1_000), "in sync at block 5");
    }

    #[test]
    fn own_block_does_not_keep_a_download_alive() {
        let mut run = Run::new(1);
        run.connect_end(200, 0, id(7), 1, Direction::Outbound);
        run.sync(1_000, 0, SyncPhase::Headers, 0, 0);
        let validating = Event::Sync {
            phase: SyncPhase::Validating,
            height: 0,
            headers: 1,
            target: 9,
            downloaded: 0,
            from: None,
            state: None,
            history: 0,
        };
        run.event(8_000, 0, validating);
        assert_eq!(text(&mut run, 11_000), "stalled at block 0 of 9");
    }
}
