//! Ranks everything about a snapshot once, for the header, the rows, the frames, `status` and RPC.

use super::bad_network::{self, BadNetwork, compares_machines};
use super::complaints::Complaints;
use super::condition::{Condition, is_eclipsed, own_condition};
use super::describe_sync;
use super::groups::{self, ProblemGroup};
use super::links::{BadLinks, LinkTrouble};
use super::status::{self, Finding, Status};
use crate::state::model::{Link, LinkEnd, Node, Problem, Snapshot};
use rumormill_node::small_map::SmallMap;

/// The condition of each node and each link of a snapshot, and the status of the whole run.
#[derive(Debug, Default)]
pub struct Assessment {
    /// By the index of the node.
    conditions: SmallMap<u32, Condition>,
    complaints: Complaints,
    pub(super) links: BadLinks,
    pub(super) bad_networks: Vec<BadNetwork>,
    problems: Vec<ProblemGroup>,
    /// Worst first.
    pub(super) findings: Vec<Finding>,
    status: Status,
}

impl Assessment {
    pub fn new(snapshot: &Snapshot) -> Self {
        Self::with_problems(snapshot, &snapshot.problems)
    }

    pub(super) fn with_problems(snapshot: &Snapshot, problems: &[Problem]) -> Self {
        let mut assessment = Self { complaints: Complaints::new(snapshot), links: BadLinks::new(snapshot), ..Self::default() };
        assessment.bad_networks = bad_network::find(snapshot, &assessment.links);
        assessment.problems = groups::group(snapshot, problems, &assessment.links, &assessment.bad_networks);
        assessment.conditions = assessment.rank_nodes(snapshot);
        assessment.findings = status::findings(snapshot, &assessment, problems);
        assessment.status = status::of_run(snapshot, &assessment);
        assessment
    }

    /// Adds to the reports of each node what the others and the runner know about it.
    fn rank_nodes(&self, snapshot: &Snapshot) -> SmallMap<u32, Condition> {
        let cut_off = snapshot.cut_off_nodes();
        let has_fork = snapshot.fork().is_some();

        let mut conditions = SmallMap::new();
        for node in &snapshot.nodes {
            let own = own_condition(snapshot, node);
            let others = [
                cut_off.contains(&node.index).then_some(Condition::CutOff),
                self.complaints.about(node).map(|complaint| complaint.condition),
                is_eclipsed(snapshot, node).then_some(Condition::Eclipsed),
                self.has_bad_links(snapshot, node).then_some(Condition::BadLinks),
                node.branch.and_then(|branch| has_fork.then_some(Condition::Branch(branch))),
            ];
            let is_judged = node.is_running() && node.adversary.is_none();
            conditions.insert(node.index, if is_judged { others.into_iter().flatten().fold(own, Condition::min) } else { own });
        }
        conditions
    }

    /// The peers of a machine with a bad network aren't blamed for their links to it.
    fn has_bad_links(&self, snapshot: &Snapshot, node: &Node) -> bool {
        match self.bad_network(node) {
            Some(_) => compares_machines(snapshot) || self.links.are_half_of(node),
            None => self.bad_networks.is_empty() && self.links.are_half_of(node),
        }
    }

    fn bad_network(&self, node: &Node) -> Option<&BadNetwork> {
        self.bad_networks.iter().find(|network| network.node == node.index)
    }

    /// The problems, with one entry for each incident. The worst comes first.
    pub fn problems(&self) -> &[ProblemGroup] {
        &self.problems
    }

    pub fn condition(&self, node: &Node) -> Condition {
        self.conditions.get(&node.index).copied().unwrap_or(Condition::ToStart)
    }

    /// How many nodes are in each condition, the worst first.
    pub fn counts(&self) -> Vec<(Condition, u64)> {
        let mut counts: SmallMap<Condition, u64> = SmallMap::new();
        for condition in self.conditions.values() {
            *counts.get_or_default(*condition) += 1;
        }
        counts.into_iter().collect()
    }

    /// Continues the word for the condition of a node, if only others know the reason: `by 3 nodes: sent an invalid block`.
    pub fn reason(&self, node: &Node) -> Option<String> {
        match self.condition(node) {
            Condition::BadLinks if let Some(network) = self.bad_network(node) => {
                Some(format!("to {} of its {} peers", network.poor, network.all))
            }
            Condition::BadLinks => Some(self.links.describe_those_of(node)),
            condition => self.complaints.about(node).filter(|complaint| complaint.condition == condition).map(|it| it.describe()),
        }
    }

    pub fn link_trouble(&self, link: &Link) -> Option<LinkTrouble> {
        match link.to {
            LinkEnd::Node(to) => self.links.between(link.from, to),
            LinkEnd::ExternalPeer(_) => None,
        }
    }

    /// The status of the whole run, as in the header.
    pub const fn status(&self) -> &Status {
        &self.status
    }

    /// The status of one node, as at the top of its page.
    pub fn status_of(&self, snapshot: &Snapshot, node: &Node) -> Status {
        let condition = self.condition(node);
        let word = condition.word();
        let sync = describe_sync(snapshot, node);
        let text = match (condition, self.reason(node)) {
            (_, Some(reason)) => format!("{word} {reason}"),
            (Condition::CutOff | Condition::Eclipsed | Condition::Failing, _) => format!("{word}, {sync}"),
            _ => sync,
        };
        Status { severity: condition.severity(), text }
    }
}
