//! Ranks everything about a snapshot once, for the header, the rows, the frames, `status` and RPC.

use super::complaints::Complaints;
use super::condition::{is_eclipsed, own_condition};
use super::{
    Assessment, Cause, Condition, LinkTrouble, ProblemGroup, Status, Survey, WARM_UP,
    describe_sync, groups, health, status,
};
use crate::state::model::{Link, LinkEnd, NodeSnapshot, Problem, Severity, Snapshot};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) struct Diagnosis {
    pub assessment: Assessment,
    /// The ungrouped problems, which become [`Snapshot::problems`].
    pub problems: Vec<Problem>,
    /// The current causes of problems whose beginning and end are listed as events.
    pub causes: Vec<Cause>,
}

/// Diagnoses a snapshot: finds its problems, groups them by cause, and ranks its nodes and links.
///
/// `since_action` is the time since a fault last began or ended, if that is known.
pub(crate) fn examine(snapshot: &Snapshot, since_action: Option<Duration>) -> Diagnosis {
    let survey = Survey::new(snapshot);
    let findings = survey.findings();
    let problems: Vec<Problem> = findings.iter().map(|finding| finding.problem(snapshot)).collect();
    let groups = groups::group(&survey, findings);

    let mut assessment = Assessment { links: survey.links.troubles(), ..Assessment::default() };
    assessment.rank_nodes(&survey);
    let is_settling = since_action.is_some_and(|time| time < WARM_UP);
    for group in &groups {
        let is_expected =
            group.cause.is_intended(snapshot) || (is_settling && group.cause.is_aftermath());
        if !is_expected {
            assessment.problems.push(group.problem(snapshot));
        }
    }
    assessment.problems.sort_by_key(|group| Reverse(group.problem.severity));

    let issues = status::issues(&survey, &assessment, &groups, &problems);
    assessment.status = status::of_run(&survey, &assessment, &issues);
    assessment.health = health::for_scripts(&survey, &assessment, &issues, &problems);
    if assessment.status.severity < Some(Severity::Warning)
        && let Some(status) = status::of_watched_attackers(snapshot)
    {
        assessment.status = status;
    }

    let causes = groups.iter().filter_map(|group| Cause::of(&survey, &group.cause)).collect();
    Diagnosis { assessment, problems, causes }
}

impl Assessment {
    /// Decides the condition of each node, from its own reports and from what the other nodes and
    /// the runner know about it.
    fn rank_nodes(&mut self, Survey { snapshot, links, .. }: &Survey<'_>) {
        let complaints = Complaints::new(snapshot);
        let cut_off = snapshot.cut_off_nodes();
        let has_fork = snapshot.fork().is_some();

        for node in &snapshot.nodes {
            let own = own_condition(snapshot, node);
            let complaint = complaints.about(node);
            let others = [
                cut_off.contains(&node.index).then_some(Condition::CutOff),
                complaint.map(|complaint| complaint.condition),
                is_eclipsed(snapshot, node).then_some(Condition::Eclipsed),
                links.are_half_of(node).then_some(Condition::BadLinks),
                node.branch.and_then(|branch| has_fork.then_some(Condition::Branch(branch))),
            ];
            let is_judged = node.is_running() && node.adversary.is_none();
            let condition = if is_judged {
                others.into_iter().flatten().fold(own, Condition::min)
            } else {
                own
            };

            self.conditions.insert(node.index, condition);
            if condition == Condition::BadLinks {
                self.reasons.insert(node.index, links.describe_those_of(node));
            } else if let Some(complaint) =
                complaint.filter(|complaint| complaint.condition == condition)
            {
                self.reasons.insert(node.index, complaint.describe());
            }
        }
    }

    /// Returns the current problems that the user didn't cause on purpose, grouped by cause, worst
    /// first.
    pub fn problems(&self) -> &[ProblemGroup] {
        &self.problems
    }

    pub fn condition(&self, node: &NodeSnapshot) -> Condition {
        self.conditions.get(&node.index).copied().unwrap_or(Condition::ToStart)
    }

    /// Returns how many nodes are in each condition, worst first.
    pub fn counts(&self) -> Vec<(Condition, u64)> {
        let mut counts: BTreeMap<Condition, u64> = BTreeMap::new();
        for condition in self.conditions.values() {
            *counts.entry(*condition).or_default() += 1;
        }
        counts.into_iter().collect()
    }

    /// Returns the reason for a node's condition, if only other nodes know it. The text follows the
    /// condition's word, as in `banned` + `by 3 nodes for spamming`.
    pub fn reason(&self, node: &NodeSnapshot) -> Option<String> {
        self.reasons.get(&node.index).cloned()
    }

    pub fn link_trouble(&self, link: &Link) -> Option<LinkTrouble> {
        match link.to {
            LinkEnd::Node(to) => self.links.get(&(link.from.min(to), link.from.max(to))).copied(),
            LinkEnd::ExternalPeer(_) => None,
        }
    }

    /// Returns the status of the whole run, as the dashboard's header shows it.
    pub const fn status(&self) -> &Status {
        &self.status
    }

    /// Returns the status of one node, as the top of its page shows it.
    pub fn status_of(&self, snapshot: &Snapshot, node: &NodeSnapshot) -> Status {
        let condition = self.condition(node);
        let word = condition.word();
        let sync = describe_sync(snapshot, node);
        let text = match (condition, self.reason(node)) {
            (_, Some(reason)) => format!("{word} {reason}"),
            (Condition::CutOff | Condition::Eclipsed, _) => format!("{word}, {sync}"),
            (Condition::Failing, _) => format!("{sync}, but {word}"),
            _ => sync,
        };
        Status { severity: condition.severity(), text }
    }
}
