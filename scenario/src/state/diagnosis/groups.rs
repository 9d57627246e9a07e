//! Groups findings by root cause, so that one incident is one problem.
//!
//! Each cause takes its symptoms from the findings that are left, in this order:
//!
//! 1. Two nodes have the same key: they find no peers.
//! 2. The watcher has lost several nodes: the findings about those nodes.
//! 3. A node is down or paused: what its peers say about it, the nodes that had no other peer, and
//!    the chain that halts without it.
//! 4. A node can't save its data: its other failures to write.
//! 5. The network is split: the nodes that fall behind, and what the sides say about each other.
//! 6. A node's clock differs from its peers': the blocks that either side refuses.
//! 7. Several links are bad: those links, and if all belong to one node, its lag and its
//!    reputation.
//! 8. Several nodes complain about one peer: the other complaints.

use super::finding::Finding;
use super::{ProblemGroup, Survey};
use crate::state::model::{NodeSnapshot, NodeState, Obstacle, Peer, Severity, Snapshot};
use std::cmp::Reverse;

/// The components that a full disk stops, besides the store and the address book.
const WRITING_COMPONENTS: [&str; 2] = ["log", "recording"];

pub(super) struct Group<'a> {
    pub cause: Finding<'a>,
    symptoms: Vec<Finding<'a>>,
}

impl Group<'_> {
    pub(super) fn problem(&self, snapshot: &Snapshot) -> ProblemGroup {
        let explanation = self.cause.explain(snapshot);
        let parts: Vec<_> = self.symptoms.iter().map(|symptom| symptom.problem(snapshot)).collect();
        let mut problem = self.cause.problem(snapshot);
        problem.severity =
            parts.iter().map(|part| part.severity).fold(problem.severity, Severity::max);
        ProblemGroup { headline: explanation.sentence, advice: explanation.advice, problem, parts }
    }
}

struct Grouping<'a> {
    snapshot: &'a Snapshot,
    /// The findings that haven't been assigned to a cause yet.
    ungrouped: Vec<Finding<'a>>,
    groups: Vec<Group<'a>>,
}

/// Groups the findings that are current problems by root cause, and leaves out the rest. The groups
/// with a known cause come first.
pub(super) fn group<'a>(survey: &'a Survey<'a>, mut findings: Vec<Finding<'a>>) -> Vec<Group<'a>> {
    let snapshot = survey.snapshot;
    findings.retain(|finding| finding.is_wrong_now(snapshot));
    let mut grouping = Grouping { snapshot, ungrouped: findings, groups: Vec::new() };

    grouping.same_keys();
    grouping.silent_nodes();
    grouping.lead_with(|finding| {
        matches!(finding, Finding::Down(_) | Finding::Silent(_) | Finding::Paused(_))
    });
    grouping.lead_with(|finding| matches!(finding, Finding::Failing(_, part) if part.saves_data()));
    grouping.split(survey);
    grouping.odd_clocks();
    let bad_links =
        grouping.ungrouped.iter().filter(|finding| matches!(finding, Finding::BadLink(_)));
    if bad_links.count() > 1 {
        grouping.add(Finding::BadLinks(survey.links.hub, survey.links.count()));
    }
    // Each finding that is left becomes a cause of its own.
    grouping.lead_with(|_| true);
    grouping.groups
}

impl<'a> Grouping<'a> {
    fn take(&mut self, is_symptom: &dyn Fn(&Finding<'a>) -> bool) -> Vec<Finding<'a>> {
        self.ungrouped.extract_if(.., |finding| is_symptom(finding)).collect()
    }

    /// Adds a group for `cause`, with the ungrouped findings that it explains.
    fn add(&mut self, cause: Finding<'a>) {
        let snapshot = self.snapshot;
        let symptoms = self.take(&|finding| explains(snapshot, &cause, finding));
        self.groups.push(Group { cause, symptoms });
    }

    /// Starts a group for each ungrouped finding that `is_cause` accepts, with that finding as the
    /// group's cause.
    fn lead_with(&mut self, is_cause: fn(&Finding<'_>) -> bool) {
        while let Some(position) = self.ungrouped.iter().position(is_cause) {
            let cause = self.ungrouped.remove(position);
            self.add(cause);
        }
    }

    /// Adds a group for each running node that has another's key. Only a watcher sees both nodes; a
    /// node that knows of the duplicate says so in its own finding.
    fn same_keys(&mut self) {
        if !self.snapshot.viewpoint().is_watching() {
            return;
        }

        let running: Vec<&NodeSnapshot> = self
            .snapshot
            .nodes
            .iter()
            .filter(|node| node.is_running() && !node.id.is_empty())
            .collect();
        for (position, copy) in running.iter().enumerate() {
            if let Some(first) = running[..position].iter().find(|first| first.id == copy.id) {
                self.add(Finding::SameKey(first, copy));
            }
        }
    }

    fn silent_nodes(&mut self) {
        let silent: Vec<&NodeSnapshot> =
            self.snapshot.nodes.iter().filter(|node| node.is_silent).collect();
        if silent.len() > 1 {
            self.add(Finding::Silent(silent));
        }
    }

    fn split(&mut self, survey: &Survey<'a>) {
        let snapshot = self.snapshot;
        let Some(sides) = &survey.sides else { return };

        self.ungrouped.retain(|finding| !matches!(finding, Finding::Split(..)));
        let symptoms =
            self.take(&|finding| match (finding.parties().0, finding.other_node(snapshot)) {
                (Some(node), Some(other)) => sides.are_apart(node.index, other.index),
                (Some(node), None) => is_isolation(finding) && sides.contains(node.index),
                _ => false,
            });
        self.groups.push(Group { cause: sides.finding(snapshot), symptoms });
    }

    /// Adds a problem group for each node whose clock differs from most of its peers' clocks. The
    /// node that differs from the most peers is handled first and gets the related findings, so
    /// that its peers aren't blamed.
    fn odd_clocks(&mut self) {
        let mut suspects = Vec::new();
        for node in &self.snapshot.nodes {
            let others: Vec<&Peer> =
                node.peers.iter().filter(|peer| peer.clock_offset.is_some()).collect();
            let is_one_way = others
                .iter()
                .all(|peer| (peer.clock_offset > Some(0)) == (others[0].clock_offset > Some(0)));
            if is_one_way && 2 * others.len() > node.peers.len() {
                suspects.push((node, others));
            }
        }
        suspects.sort_by_key(|(_, others)| Reverse(others.len()));

        for (node, others) in suspects {
            if self
                .ungrouped
                .iter()
                .any(|finding| is_about_clock(finding) && involves(self.snapshot, finding, node))
            {
                self.add(Finding::OddClock(node, others));
            }
        }
    }
}

/// Returns whether `finding` is a symptom of `cause`.
fn explains(snapshot: &Snapshot, cause: &Finding<'_>, finding: &Finding<'_>) -> bool {
    use Finding::*;
    let lacks_contact = is_isolation(finding) || is_about_link(finding);
    match (cause, finding) {
        (SameKey(first, copy), _) => {
            lacks_contact
                && (involves(snapshot, finding, first) || involves(snapshot, finding, copy))
        }
        (Silent(nodes), Silent(_) | Unreachable(_)) => {
            nodes.iter().any(|node| involves(snapshot, finding, node))
        }
        (Silent(nodes), _) => {
            nodes.iter().any(|node| follows_from_absence(snapshot, node, finding))
        }
        (Down(node) | Paused(node), _) => follows_from_absence(snapshot, node, finding),
        (Failing(node, first), Failing(other, part)) if first.saves_data() => {
            node.index == other.index
                && (part.saves_data() || WRITING_COMPONENTS.contains(&part.name))
        }
        (OddClock(node, _) | BadLinks(Some(node), _), Fork(fork)) => {
            fork.nodes.iter().all(|it| it.index == node.index)
        }
        (OddClock(_, peers), Stuck(other, Obstacle::Clock { .. }))
            if peers.iter().any(|it| it.node == Some(other.index)) =>
        {
            true
        }
        // The others refuse this node's blocks from the future, and so they seem to lag.
        (OddClock(node, _), Lagging(other)) if node.lag == 0 && other.height < node.height => true,
        (OddClock(node, _), _) => {
            (is_about_clock(finding) || lacks_contact) && involves(snapshot, finding, node)
        }
        (BadLinks(Some(node), _), _) => lacks_contact && involves(snapshot, finding, node),
        (BadLinks(None, _), BadLink(_)) => true,
        (Banned(bans), Penalized(_, peer, _)) => bans[0].1.id == peer.id,
        // Otherwise, findings belong together if they are about the same peer.
        _ => cause
            .parties()
            .1
            .zip(finding.parties().1)
            .is_some_and(|(one, other)| one.id == other.id),
    }
}

fn follows_from_absence(snapshot: &Snapshot, absent: &NodeSnapshot, finding: &Finding<'_>) -> bool {
    match finding {
        Finding::NoBlocks(..) => {
            snapshot.lost_miners().iter().any(|miner| miner.index == absent.index)
        }
        Finding::NoPeers(alone, _) => {
            alone.index == absent.index || has_lost_its_peers_with(snapshot, alone, absent)
        }
        _ => is_about_link(finding) && involves(snapshot, finding, absent),
    }
}

fn involves(snapshot: &Snapshot, finding: &Finding<'_>, node: &NodeSnapshot) -> bool {
    [finding.parties().0, finding.other_node(snapshot)]
        .into_iter()
        .flatten()
        .any(|party| party.index == node.index)
}

/// Returns whether a link that delivers nothing is enough to cause the finding.
const fn is_about_link(finding: &Finding<'_>) -> bool {
    use Finding::{BadLink, FullOutbox, PeerSilent, Penalized, UnprovenHeight};
    matches!(
        finding,
        BadLink(_) | PeerSilent(..) | FullOutbox(..) | Penalized(..) | UnprovenHeight(..)
    )
}

/// Returns whether the finding says that a node lacks peers or blocks.
const fn is_isolation(finding: &Finding<'_>) -> bool {
    matches!(finding, Finding::NoPeers(..) | Finding::Lagging(_) | Finding::SyncStalled(..))
}

const fn is_about_clock(finding: &Finding<'_>) -> bool {
    match finding {
        Finding::Stuck(_, obstacle) | Finding::RefusedChain(.., obstacle) => {
            matches!(obstacle, Obstacle::Clock { .. })
        }
        _ => matches!(finding, Finding::ClockDiffers(..) | Finding::ClockBehindChain(..)),
    }
}

/// Returns whether all former peers of the node `alone` are down, and `absent` is one of them.
fn has_lost_its_peers_with(
    snapshot: &Snapshot,
    alone: &NodeSnapshot,
    absent: &NodeSnapshot,
) -> bool {
    let mut former = alone.absent_peers.iter().filter_map(|peer| peer.id.as_ref());
    let is_down = |id: &String| {
        snapshot.nodes.iter().any(|node| node.id == *id && node.state == NodeState::Down)
    };
    former.clone().any(|id| *id == absent.id) && former.all(is_down)
}
