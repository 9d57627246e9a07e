//! Sums up a run in one sentence for the header. `health` names the same issues for scripts.

use super::agreement::names;
use super::finding::Finding;
use super::groups::Group;
use super::{Assessment, Condition, Status, Survey, missed_expectations};
use crate::preset::Misconduct;
use crate::state::model::{NodeSnapshot, Problem, ProblemKind, RunFailure, Severity, Snapshot};
use crate::values::format::{exact, plural};
use std::cmp::Reverse;
use std::time::Duration;

/// How long a missed expectation is shown as the run's status. The run notices the miss within that
/// time.
const RECENT: Duration = Duration::from_secs(1);
/// The most characters of a protocol's text that the status shows, so that the clock has room on a
/// small screen.
const MAX_STATUS: usize = 44;
/// The number of issues that the status in the header has room to name.
const NAMED_ISSUES: usize = 2;

impl Status {
    const fn new(severity: Option<Severity>, text: String) -> Self {
        Self { severity, text }
    }
}

/// An issue of the whole network that is worth mentioning in its status.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Issue {
    /// The given number of honest nodes are in the given condition.
    Nodes(Condition, u64),
    SameKey,
    Split,
    Fork(Severity),
    Links,
    Missed(u64),
}

impl Issue {
    pub(super) fn severity(self) -> Option<Severity> {
        match self {
            Self::Nodes(condition, _) => condition.severity(),
            Self::Fork(severity) => Some(severity),
            _ => Some(Severity::Warning),
        }
    }

    /// Returns the sort key among issues of the same severity, which puts a cause before its
    /// effects.
    fn rank(self) -> (Condition, u8) {
        match self {
            Self::Nodes(condition, _) => (condition, 0),
            Self::SameKey => (Condition::Down, 1),
            Self::Split => (Condition::NoAnswer, 1),
            Self::Links => (Condition::Stuck, 1),
            Self::Fork(_) => (Condition::Stuck, 2),
            Self::Missed(_) => (Condition::Flooding, 1),
        }
    }

    /// Describes the issue in a few words for the health summary, such as `1 down`.
    pub(super) fn brief(self, Survey { snapshot, parts, links, .. }: &Survey<'_>) -> String {
        match self {
            Self::Nodes(Condition::Alone, _) if snapshot.nodes.len() == 1 => "no peers".to_owned(),
            Self::Nodes(condition, count) => condition.counted(count),
            Self::SameKey => "two nodes have the same key".to_owned(),
            Self::Split if let [one, other] = &parts[..] => {
                format!("{} | {}", names(one), names(other))
            }
            Self::Split => format!("{} parts", parts.len()),
            Self::Fork(_) if let Some(fork) = snapshot.fork() => {
                format!("fork since block {}", exact(fork.since))
            }
            Self::Fork(_) => "tips disagree".to_owned(),
            Self::Links => plural(links.count() as u64, "bad link", "bad links"),
            Self::Missed(count) => plural(count, "expectation", "expectations") + " missed",
        }
    }

    /// Describes the issue in a sentence for the header, such as `n2 is down`.
    fn sentence(self, survey: &Survey<'_>, assessment: &Assessment) -> String {
        match self {
            Self::Nodes(condition, 1)
                if let Some(node) = honest_in(survey.snapshot, assessment, condition).next() =>
            {
                format!("{} {} {}", node.name, condition.verbs()[0], condition.word())
            }
            Self::Nodes(condition, count) => {
                format!("{} nodes {} {}", exact(count), condition.verbs()[1], condition.word())
            }
            Self::Split => format!("split into {} parts", survey.parts.len()),
            Self::Links if let Some(hub) = survey.links.hub => {
                format!("{} has bad links", hub.name)
            }
            _ => self.brief(survey),
        }
    }
}

/// Returns the honest nodes that are in a condition. What happens to an adversary is no problem.
fn honest_in<'a>(
    snapshot: &'a Snapshot,
    assessment: &Assessment,
    condition: Condition,
) -> impl Iterator<Item = &'a NodeSnapshot> {
    snapshot
        .nodes
        .iter()
        .filter(move |node| node.adversary.is_none() && assessment.condition(node) == condition)
}

/// Returns the issues that the network's status should mention, worst first.
pub(super) fn issues(
    survey: &Survey<'_>,
    assessment: &Assessment,
    groups: &[Group<'_>],
    problems: &[Problem],
) -> Vec<Issue> {
    let snapshot = survey.snapshot;
    let mut issues = Vec::new();
    for (condition, _) in assessment.counts() {
        // Bad links are an issue of their own, and the other three conditions are intended.
        let is_news = !matches!(
            condition,
            Condition::BadLinks | Condition::First | Condition::Stopped | Condition::ToStart
        );
        let count = honest_in(snapshot, assessment, condition).count() as u64;
        if is_news && count > 0 && condition.severity().is_some() {
            issues.push(Issue::Nodes(condition, count));
        }
    }

    let fork = problems
        .iter()
        .find(|problem| problem.kind == ProblemKind::TipsDisagree)
        .map(|problem| problem.severity);
    if fork == Some(Severity::Critical) || snapshot.fork().is_some() {
        issues.push(Issue::Fork(fork.unwrap_or(Severity::Warning)));
    }
    if groups.iter().any(|group| matches!(group.cause, Finding::SameKey(..))) {
        issues.push(Issue::SameKey);
    }
    if survey.sides.is_some() {
        issues.push(Issue::Split);
    }
    if survey.links.count() > 0 {
        issues.push(Issue::Links);
    }
    if let missed @ 1.. = missed_expectations(snapshot).count() {
        issues.push(Issue::Missed(missed as u64));
    }

    issues.sort_by_key(|issue| (Reverse(issue.severity()), issue.rank()));
    issues
}

/// Returns the status of the whole run, for the dashboard's header. `issues` are sorted worst
/// first.
pub(super) fn of_run(survey: &Survey<'_>, assessment: &Assessment, issues: &[Issue]) -> Status {
    let snapshot = survey.snapshot;
    if let Some(failure) = snapshot.failures.iter().rfind(|failure| is_current(snapshot, failure)) {
        return Status::new(Some(Severity::Critical), shortened(&failure.title));
    }

    let mut status = match (&snapshot.nodes[..], issues.first()) {
        ([node], _) => assessment.status_of(snapshot, node),
        (_, None) => without_issues(snapshot, assessment),
        (_, Some(worst)) => Status::new(worst.severity(), name_issues(survey, assessment, issues)),
    };

    // A status must never look better than the list of problems.
    let problems = assessment.problems();
    let has_warning = problems.iter().any(|group| group.problem.severity >= Severity::Warning);
    if has_warning && status.severity < Some(Severity::Warning) {
        status.severity = Some(Severity::Warning);
        status.text =
            format!("{}, {}", status.text, plural(problems.len() as u64, "problem", "problems"));
    }
    status
}

/// Returns the status that a watcher gets while nodes misbehave on purpose, such as
/// `ben is spamming`. In an experiment, that is what the user has asked for.
pub(super) fn of_watched_attackers(snapshot: &Snapshot) -> Option<Status> {
    if !snapshot.viewpoint().is_watching() {
        return None;
    }

    let running = snapshot.nodes.iter().filter(|node| node.is_running());
    let attackers: Vec<(&str, &str)> =
        running.filter_map(|node| Some((&*node.name, node.adversary.as_deref()?))).collect();
    let text = match attackers[..] {
        [] => return None,
        [(name, behavior)] => match behavior.parse::<Misconduct>() {
            Ok(misconduct) => format!("{name} is {}", misconduct.activity()),
            Err(_) => format!("{name} is an attacker"),
        },
        _ => format!("{} nodes are attackers", exact(attackers.len() as u64)),
    };
    Some(Status::new(Some(Severity::Warning), text))
}

/// Joins the sentences of the first few issues.
fn name_issues(survey: &Survey<'_>, assessment: &Assessment, issues: &[Issue]) -> String {
    // If each smaller part is one node that is cut off, "n2 is cut off" already says that the
    // network is split.
    let smaller_parts = survey.parts.len().saturating_sub(1) as u64;
    let is_split_implied = issues.contains(&Issue::Nodes(Condition::CutOff, smaller_parts));

    let named = issues.iter().filter(|issue| **issue != Issue::Split || !is_split_implied);
    let sentences: Vec<String> =
        named.take(NAMED_ISSUES).map(|issue| issue.sentence(survey, assessment)).collect();
    sentences.join(", ")
}

/// Returns whether a failure of the run should still be shown as the run's status. A protocol's
/// failure stays, but a missed expectation is shown only briefly, because the run goes on.
fn is_current(snapshot: &Snapshot, failure: &RunFailure) -> bool {
    failure.is_of_protocol() || snapshot.clock.elapsed <= failure.at.saturating_add(RECENT)
}

pub(super) fn shortened(text: &str) -> String {
    text.char_indices()
        .nth(MAX_STATUS)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}...", &text[..end]))
}

/// Returns the status of a network without issues, such as `all 8 nodes agree on block 120`.
fn without_issues(snapshot: &Snapshot, assessment: &Assessment) -> Status {
    let honest: Vec<&NodeSnapshot> =
        snapshot.nodes.iter().filter(|node| node.adversary.is_none()).collect();
    let running: Vec<&NodeSnapshot> =
        honest.iter().copied().filter(|node| node.is_running()).collect();
    let all = match running[..] {
        [] if honest.iter().any(|node| node.has_stopped_cleanly) => {
            return Status::new(Some(Severity::Notice), "stopped".into());
        }
        [] => return Status::new(Some(Severity::Notice), "starting".to_owned()),
        [only] => return assessment.status_of(snapshot, only),
        [_, _] => "both".to_owned(),
        _ => format!("all {}", exact(running.len() as u64)),
    };

    let of_honest = if honest.len() < snapshot.nodes.len() { "honest " } else { "" };
    let are_some = running.len() < honest.len();
    let text = match snapshot.common_height(&running) {
        0 if are_some => {
            format!(
                "{} of {} {of_honest}nodes are running",
                exact(running.len() as u64),
                exact(honest.len() as u64)
            )
        }
        0 => format!("{all} {of_honest}nodes are running"),
        height if are_some => {
            format!("{all} running {of_honest}nodes agree on block {}", exact(height))
        }
        height => format!("{all} {of_honest}nodes agree on block {}", exact(height)),
    };
    Status::new(None, text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::model::{Direction, SyncPhase};
    use crate::state::records::RunKind;
    use crate::state::{Happening, Incident, RunEvent};
    use crate::testing::diagnosis::assess;
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::{Event, PeerTraffic};

    fn text(run: &mut Run, millis: u64) -> String {
        assess(&run.snapshot(millis)).status().text.clone()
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
        assert_eq!(
            text(&mut run, 2_010),
            "all 3 nodes agree on block 1",
            "block 2 is still on its way"
        );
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

        let status = assess(&run.snapshot(15_000)).status().clone();
        assert_eq!(
            (status.severity, status.text.as_str()),
            (None, "at block 134; a peer reports 180")
        );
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
        let slept = Incident {
            at: run.now(1_000),
            what: Happening::Slept { time: Duration::from_secs(20) },
        };
        run.apply(21_000, RunEvent::Incidents { node: 0, incidents: vec![slept] });

        let mut text_with = |quiet_ms| {
            let peers = vec![PeerTraffic {
                connection: 1,
                quiet_ms: Some(quiet_ms),
                ..PeerTraffic::default()
            }];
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
