//! Collects the bans, penalties and floods that nodes report about each other. A node that floods
//! its peers has nothing to report itself.

use super::Condition;
use crate::state::model::{NodeSnapshot, PeerTrouble, Reason, Snapshot};
use crate::values::format;
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// The worst misbehavior that other nodes report about a node: a ban, a penalty or a flood.
#[derive(Clone, Debug)]
pub(super) struct Complaint {
    pub condition: Condition,
    /// The number of nodes that make the complaint.
    nodes: u64,
    /// The name of the first node that made the complaint.
    first: String,
    /// What the first accuser observed, as the end of a phrase: ` for spamming`.
    reason: String,
}

impl Complaint {
    /// Returns the text that follows the word for the accused node's condition:
    /// `by 3 nodes for spamming`, or `alice with 900 messages a second`.
    pub(super) fn describe(&self) -> String {
        let by = if self.condition == Condition::Flooding { "" } else { "by " };
        match self.nodes {
            1 => format!("{by}{}{}", self.first, self.reason),
            nodes => format!("{by}{} nodes{}", format::exact(nodes), self.reason),
        }
    }
}

/// The worst complaint about each node, keyed by the accused node's id.
#[derive(Debug, Default)]
pub(super) struct Complaints(BTreeMap<String, Complaint>);

impl Complaints {
    pub(super) fn new(snapshot: &Snapshot) -> Self {
        let mut complaints = Self::default();
        // Only a watcher needs the complaints. An experiment knows its adversaries, and its faults
        // make honest nodes lose reputation too.
        if !snapshot.viewpoint().is_watching() {
            return complaints;
        }

        for node in snapshot.nodes.iter().filter(|node| node.is_running()) {
            for ban in node.bans.iter().filter(|ban| !ban.is_by_user) {
                complaints.add(node, &ban.id, Condition::Banned, &ban.reason.kind().clause());
            }
            for peer in &node.peers {
                match snapshot.peer_trouble(node, peer) {
                    Some(PeerTrouble::Penalized) => {
                        let reason = peer.worst_penalty().map(Reason::kind).unwrap_or_default();
                        complaints.add(node, &peer.id, Condition::Penalized, &reason.clause());
                    }
                    Some(PeerTrouble::Flooding(rate)) => {
                        let rate = format!(" with {} messages a second", format::exact(rate));
                        complaints.add(node, &peer.id, Condition::Flooding, &rate);
                    }
                    _ => {}
                }
            }
        }
        complaints
    }

    fn add(&mut self, accuser: &NodeSnapshot, id: &str, condition: Condition, reason: &str) {
        let first = Complaint {
            condition,
            nodes: 1,
            first: accuser.name.clone(),
            reason: reason.to_owned(),
        };
        let Some(known) = self.0.get_mut(id) else {
            self.0.insert(id.to_owned(), first);
            return;
        };
        match known.condition.cmp(&condition) {
            Ordering::Greater => *known = first,
            Ordering::Equal => known.nodes += 1,
            Ordering::Less => {}
        }
    }

    pub(super) fn about(&self, node: &NodeSnapshot) -> Option<&Complaint> {
        self.0.get(&node.id)
    }
}
