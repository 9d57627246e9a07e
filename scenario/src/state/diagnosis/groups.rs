//! Groups problems under what they have in common, so that one incident has one line.
//!
//! Each cause takes its symptoms from those that are left, in this order:
//!
//! | Cause | Its symptoms |
//! |---|---|
//! | Two nodes have one key | They find no peers |
//! | The watcher has lost several nodes for one reason | Those nodes |
//! | A node is down or paused | What its peers say about it, the nodes that had no other peer, and the chain that halts without it |
//! | The network is split | The fork, the nodes that fall behind, and what the sides say about each other |
//! | A machine's network is bad | Its links, its lag and its reputation |
//! | A peer takes most of a node's bandwidth | Its queue and its flood of requests |
//! | Several links are bad | Those links |

use super::agreement::ending_with_names;
use super::bad_network::{BadNetwork, compares_machines};
use super::isolation::{DUPLICATE_KEY, OWN_KEY};
use super::links::BadLinks;
use super::split::Sides;
use super::symptom::{Headline, Symptom};
use super::{in_peers, symptoms};
use crate::state::model::{Node, NodeState, Peer, Problem, ProblemKind, RunKind, Severity, Snapshot, Subject};
use crate::values::format;
use rumormill_node::shared_sort::SharedSort;
use std::cmp::Reverse;

/// A peer takes most of a node's bandwidth if it gets this many bytes a second, and this many times as much as all its other peers.
const HEAVY_RATE: u64 = 500_000;
const HEAVY_FACTOR: u64 = 4;

/// One incident, with the problems that it causes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProblemGroup {
    /// It starts with the cause, and fits a line of 80 columns unless it quotes a long error or name.
    pub headline: String,
    /// A sentence about what to do. May be empty.
    pub advice: String,
    /// The whole incident. Its severity is that of its worst part.
    pub problem: Problem,
    /// Those of [`Snapshot::problems`] that it stands for. It is empty if [`problem`](Self::problem) is the only one.
    pub parts: Vec<Problem>,
}

impl ProblemGroup {
    fn new(headline: Headline, problem: Problem) -> Self {
        Self { headline: headline.cause, advice: headline.advice, problem, parts: Vec::new() }
    }

    /// A cause that isn't among the problems itself.
    fn of_cause(headline: Headline, kind: ProblemKind, severity: Severity, subject: Subject, keys: &str) -> Self {
        let Headline { cause, advice } = &headline;
        let text = if advice.is_empty() { cause.clone() } else { format!("{cause}. {advice}") };
        Self::new(headline, Problem { kind, severity, text, keys: keys.to_owned(), subject })
    }

    pub(super) fn is_duplicate_key(&self) -> bool {
        matches!(&self.problem.kind, ProblemKind::Warned(text) if text == DUPLICATE_KEY)
    }

    fn with_parts(mut self, parts: Vec<Problem>) -> Self {
        self.problem.severity = parts.iter().map(|part| part.severity).fold(self.problem.severity, Severity::max);
        self.parts = parts;
        self
    }
}

/// A problem that no cause has taken yet.
struct Loose {
    group: ProblemGroup,
    /// The node that it is about, or that has reported it.
    node: Option<u32>,
    /// The observed node at the other end, if it is about a link, a peer or a ban.
    peer: Option<u32>,
}

impl Loose {
    fn new(snapshot: &Snapshot, problem: &Problem, symptoms: &[Symptom]) -> Self {
        let symptom = symptoms.iter().find(|symptom| symptom.problem.subject == problem.subject && symptom.problem == *problem);
        let headline = symptom.and_then(|symptom| symptom.headline.clone()).unwrap_or_else(|| Headline::of_text(&problem.text));
        let node = match problem.subject {
            Subject::Cluster => None,
            Subject::Node(node) | Subject::Peer { node, .. } => Some(node),
        };
        Self { group: ProblemGroup::new(headline, problem.clone()), node, peer: peer_of(snapshot, problem) }
    }

    const fn kind(&self) -> &ProblemKind {
        &self.group.problem.kind
    }

    /// Whether a link that carries nothing is enough to cause it.
    const fn is_about_link(&self) -> bool {
        use ProblemKind::{FullOutbox, LinkDropping, LowReputation, PeerSilent, UnprovenHeight};
        matches!(self.kind(), PeerSilent | LinkDropping(_) | FullOutbox | LowReputation | UnprovenHeight)
    }

    /// Whether its node lacks peers or blocks.
    const fn is_isolation(&self) -> bool {
        matches!(self.kind(), ProblemKind::NoPeers | ProblemKind::Lagging | ProblemKind::SyncStalled)
    }

    fn involves(&self, node: u32) -> bool {
        self.node == Some(node) || self.peer == Some(node)
    }
}

fn peer_of(snapshot: &Snapshot, problem: &Problem) -> Option<u32> {
    let id = match (&problem.kind, problem.subject) {
        (_, Subject::Peer { node, connection }) => return snapshot.node(node)?.peer(connection)?.node,
        (ProblemKind::Banned(id), _) => id.clone(),
        (ProblemKind::LinkDropping(id), _) => id.to_string(),
        _ => return None,
    };
    snapshot.nodes.iter().find(|node| node.id == id).map(|node| node.index)
}

struct Grouping<'a> {
    snapshot: &'a Snapshot,
    loose: Vec<Loose>,
    groups: Vec<ProblemGroup>,
}

/// Worst first. Among those of one severity, a cause comes before a problem that has none.
pub(super) fn group(snapshot: &Snapshot, problems: &[Problem], links: &BadLinks, networks: &[BadNetwork]) -> Vec<ProblemGroup> {
    let symptoms = if problems.is_empty() { Vec::new() } else { symptoms(snapshot) };
    let loose = problems.iter().map(|problem| Loose::new(snapshot, problem, &symptoms)).collect();
    let mut grouping = Grouping { snapshot, loose, groups: Vec::new() };

    grouping.duplicate_keys();
    grouping.silent_nodes();
    grouping.absent_nodes();
    grouping.split();
    for network in networks {
        grouping.bad_network(network, links);
    }
    grouping.heavy_peers();
    grouping.bad_links(links);

    let mut groups = grouping.groups;
    groups.extend(grouping.loose.into_iter().map(|loose| loose.group));
    groups.shared_sort_by_key(|group| Reverse(group.problem.severity));
    groups
}

impl Grouping<'_> {
    fn take(&mut self, is_part: &dyn Fn(&Loose) -> bool) -> Vec<Problem> {
        self.loose.extract_if(.., |loose| is_part(loose)).map(|loose| loose.group.problem).collect()
    }

    /// Only a watcher sees both nodes. A node that knows of its twin says so in its own problem.
    fn duplicate_keys(&mut self) {
        if self.snapshot.kind != RunKind::Watch {
            return;
        }

        let running: Vec<&Node> = self.snapshot.nodes.iter().filter(|node| node.is_running() && !node.id.is_empty()).collect();
        for (position, copy) in running.iter().enumerate() {
            let Some(first) = running[..position].iter().find(|first| first.id == copy.id) else { continue };
            let parts = self.take(&|loose| {
                let is_warning = matches!(loose.kind(), ProblemKind::Warned(text) if text.starts_with(DUPLICATE_KEY));
                let is_effect = is_warning || loose.is_isolation() || loose.is_about_link();
                is_effect && (loose.involves(first.index) || loose.involves(copy.index))
            });

            let headline = Headline::new(format!("two nodes have the same key: {} and {}", first.name, copy.name), OWN_KEY);
            let kind = ProblemKind::Warned(DUPLICATE_KEY.to_owned());
            let cause = ProblemGroup::of_cause(headline, kind, Severity::Warning, Subject::Node(copy.index), "");
            self.groups.push(cause.with_parts(parts));
        }
    }

    fn silent_nodes(&mut self) {
        let silent: Vec<&Node> = self.snapshot.nodes.iter().filter(|node| node.is_silent).collect();
        let [first, _, ..] = silent[..] else { return };
        if silent.iter().any(|node| node.reason != first.reason) {
            return;
        }

        let parts = self
            .take(&|loose| *loose.kind() == ProblemKind::NodeDown && silent.iter().any(|node| loose.node == Some(node.index)));
        let cause = ending_with_names(&format!("{} nodes don't answer from here: ", silent.len()), &silent);
        let advice = format!("Check the way to them ({})", first.reason.as_deref().unwrap_or_default());
        let headline = Headline::new(cause, &advice);
        let cause = ProblemGroup::of_cause(headline, ProblemKind::NodeDown, Severity::Warning, Subject::Cluster, "");
        self.groups.push(cause.with_parts(parts));
    }

    fn absent_nodes(&mut self) {
        let snapshot = self.snapshot;
        let miners = snapshot.lost_miners();
        let is_absence = |loose: &mut Loose| matches!(loose.kind(), ProblemKind::NodeDown | ProblemKind::NodePaused);

        for absence in self.loose.extract_if(.., is_absence).collect::<Vec<_>>() {
            let Some(node) = absence.node.and_then(|index| snapshot.node(index)) else { continue };
            let has_mined = miners.iter().any(|miner| miner.index == node.index);
            let mut parts = self.take(&|loose| match loose.kind() {
                ProblemKind::NoMiner | ProblemKind::ChainStalled => has_mined,
                ProblemKind::NoPeers => loose.node.is_some_and(|alone| has_lost_its_peers_with(snapshot, alone, node)),
                _ => loose.is_about_link() && loose.peer == Some(node.index),
            });

            if !parts.is_empty() {
                parts.insert(0, absence.group.problem.clone());
            }
            self.groups.push(absence.group.with_parts(parts));
        }
    }

    fn split(&mut self) {
        if self.loose.is_empty() {
            return;
        }
        let Some(sides) = Sides::find(self.snapshot) else { return };

        let parts = self.take(&|loose| match (loose.kind(), loose.node, loose.peer) {
            (ProblemKind::Partition | ProblemKind::TipsDisagree, ..) => true,
            (ProblemKind::Banned(_), Some(node), Some(peer)) => sides.are_apart(node, peer),
            (_, Some(node), Some(peer)) => loose.is_about_link() && sides.are_apart(node, peer),
            (_, Some(node), None) => loose.is_isolation() && sides.contains(node),
            _ => false,
        });
        if parts.is_empty() {
            return;
        }

        let (headline, keys) = sides.headline(self.snapshot);
        let cause = ProblemGroup::of_cause(headline, ProblemKind::Partition, Severity::Warning, Subject::Cluster, keys);
        self.groups.push(cause.with_parts(parts));
    }

    fn bad_network(&mut self, network: &BadNetwork, links: &BadLinks) {
        let snapshot = self.snapshot;
        let parts = self.take(&|loose| match loose.kind() {
            ProblemKind::TipsDisagree => agree_without(snapshot, network.node),
            _ => (loose.is_about_link() || loose.is_isolation()) && loose.involves(network.node),
        });
        let severity = match snapshot.kind {
            // The list of faults tells it.
            RunKind::Experiment if parts.is_empty() => return,
            _ if compares_machines(snapshot) => Severity::Warning,
            _ => Severity::Notice,
        };

        let (headline, keys) = network.headline(snapshot, links.held_for(snapshot));
        let cause = ProblemGroup::of_cause(headline, ProblemKind::SlowLinks, severity, Subject::Node(network.node), keys);
        self.groups.push(cause.with_parts(parts));
    }

    /// An experiment loads its links on purpose.
    fn heavy_peers(&mut self) {
        let snapshot = self.snapshot;
        if snapshot.kind == RunKind::Experiment {
            return;
        }

        for node in &snapshot.nodes {
            let Some(peer) = heavy_peer(snapshot, node) else { continue };
            let subject = Subject::Peer { node: node.index, connection: peer.connection };
            let parts = self.take(&|loose| {
                matches!(loose.kind(), ProblemKind::FullOutbox | ProblemKind::PeerFlooding)
                    && loose.group.problem.subject == subject
            });

            let cause = format!("{} takes {} from {}", peer.name, format::rate(peer.rate.1), node.name);
            let headline = Headline::new(cause, &format!("If that's too much, ban the peer at {}", peer.address));
            let cause = ProblemGroup::of_cause(headline, ProblemKind::PeerFlooding, Severity::Notice, subject, &in_peers("it"));
            self.groups.push(cause.with_parts(parts));
        }
    }

    fn bad_links(&mut self, links: &BadLinks) {
        let is_bad_link = |loose: &Loose| match loose.kind() {
            ProblemKind::LinkDropping(_) => true,
            ProblemKind::PeerSilent => loose.peer.is_some(),
            _ => false,
        };
        // The links of a bad network are counted too, so the number would be wrong beside one.
        let has_network = self.groups.iter().any(|group| group.problem.kind == ProblemKind::SlowLinks);
        if has_network || self.loose.iter().filter(|loose| is_bad_link(loose)).count() < 2 {
            return;
        }
        let Some(summary) = links.summary(self.snapshot) else { return };

        let parts = self.take(&is_bad_link);
        let headline = Headline::new(format!("{summary}, and no machine stands out"), "");
        let cause = ProblemGroup::of_cause(headline, ProblemKind::PeerSilent, Severity::Warning, Subject::Cluster, "");
        self.groups.push(cause.with_parts(parts));
    }
}

/// Whether all other running nodes are on one branch.
fn agree_without(snapshot: &Snapshot, node: u32) -> bool {
    let others = snapshot.nodes.iter().filter(|other| other.index != node && other.is_running());
    let mut branches = others.map(|other| other.branch);
    let first = branches.next();
    branches.all(|branch| Some(branch) == first)
}

/// Whether all former peers of a node are down, and `absent` is one of them.
fn has_lost_its_peers_with(snapshot: &Snapshot, alone: u32, absent: &Node) -> bool {
    let Some(alone) = snapshot.node(alone) else { return false };
    let mut former = alone.absent_peers.iter().filter_map(|peer| peer.id.as_ref());
    let is_down = |id: &String| snapshot.nodes.iter().any(|node| node.id == *id && node.state == NodeState::Down);
    former.clone().any(|id| *id == absent.id) && former.all(is_down)
}

/// A watched node that syncs has a good reason.
fn heavy_peer<'a>(snapshot: &Snapshot, node: &'a Node) -> Option<&'a Peer> {
    let peer = node.peers.iter().max_by_key(|peer| peer.rate.1)?;
    let to_others = node.peers.iter().filter(|other| other.connection != peer.connection).map(|other| other.rate.1);
    let to_others = to_others.fold(0, u64::saturating_add);

    let is_syncing = peer.node.and_then(|index| snapshot.node(index)).is_some_and(|other| other.state == NodeState::Syncing);
    (peer.rate.1 >= HEAVY_RATE.max(to_others.saturating_mul(HEAVY_FACTOR)) && !is_syncing).then_some(peer)
}
