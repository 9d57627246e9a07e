//! What nodes hold against each other. A node that floods its peers has nothing to report itself.

use rumormill_node::small_map::SmallMap;
use rumormill_scenario::state::model::{Node, PeerTrouble, RunKind, Snapshot};
use rumormill_scenario::values::format;
use std::cmp::Ordering;

/// Ordered from mild to severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Charge {
    Flooding,
    /// It has a poor reputation.
    Penalized,
    Banned,
}

/// The most severe charge against a node.
#[derive(Clone, Debug)]
pub(crate) struct Complaint {
    pub charge: Charge,
    /// The number of nodes that bring it.
    nodes: u64,
    /// The name of the first of them, and what it has observed.
    first: String,
    reason: String,
}

impl Complaint {
    /// Continues the word for its charge: `by 3 nodes: sent an invalid block`, or `alice: 900 messages a second`.
    pub(crate) fn describe(&self) -> String {
        let by = if self.charge == Charge::Flooding { "" } else { "by " };
        match self.nodes {
            1 => format!("{by}{}: {}", self.first, self.reason),
            nodes => format!("{by}{} nodes: {}", format::exact(nodes), self.reason),
        }
    }
}

/// By the id of the node that they are about.
#[derive(Debug, Default)]
pub(crate) struct Complaints(SmallMap<String, Complaint>);

impl Complaints {
    pub(super) fn new(snapshot: &Snapshot) -> Self {
        let mut complaints = Self::default();
        // An experiment names its adversaries, and its faults make honest nodes lose reputation.
        if snapshot.kind != RunKind::Watch {
            return complaints;
        }

        for node in snapshot.nodes.iter().filter(|node| node.is_running()) {
            for ban in node.bans.iter().filter(|ban| !ban.is_by_user) {
                complaints.add(node, &ban.id, Charge::Banned, &ban.reason);
            }
            for peer in &node.peers {
                match snapshot.peer_trouble(node, peer) {
                    Some(PeerTrouble::Penalized) => {
                        complaints.add(node, &peer.id, Charge::Penalized, peer.worst_penalty().unwrap_or("unknown"));
                    }
                    Some(PeerTrouble::Flooding(rate)) => {
                        complaints.add(node, &peer.id, Charge::Flooding, &format!("{} messages a second", format::exact(rate)));
                    }
                    _ => {}
                }
            }
        }
        complaints
    }

    fn add(&mut self, accuser: &Node, id: &str, charge: Charge, reason: &str) {
        let first = Complaint { charge, nodes: 1, first: accuser.name.clone(), reason: reason.to_owned() };
        let Some(known) = self.0.get_mut(id) else {
            self.0.insert(id.to_owned(), first);
            return;
        };
        match charge.cmp(&known.charge) {
            Ordering::Greater => *known = first,
            Ordering::Equal => known.nodes += 1,
            Ordering::Less => {}
        }
    }

    pub(crate) fn about(&self, node: &Node) -> Option<&Complaint> {
        self.0.get(&node.id)
    }

    pub(crate) fn charge(&self, node: &Node) -> Option<Charge> {
        self.about(node).map(|complaint| complaint.charge)
    }
}
