//! One lookup: from the closest known nodes to the closest existing ones (Maymounkov & Mazières
//! 2002, section 2.3).
//!
//! At most [`ALPHA`] nodes are queried at a time, always the closest ones that were not queried
//! yet. The lookup ends when the [`BUCKET`] closest nodes have answered, or when the record of the
//! wanted node is found. The numbers of candidates, of queries and of candidates in one network are
//! limited, whatever hostile nodes answer.

use super::table::{Distance, distance};
use crate::chain::NodeId;
use crate::proto::limits::{ALPHA, BUCKET, LOOKUP_CANDIDATES, LOOKUP_QUERIES, TABLE_PER_SUBNET};
use crate::proto::scope::subnet;
use crate::small_map::SmallMap;
use crate::wire::NodeRecord;
use std::net::IpAddr;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A lookup that refreshes the routing table by learning about the nodes around an id.
    Refresh,
    /// A lookup that finds the address record of one node.
    Find,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum QueryStatus {
    Fresh,
    Asking,
    Answered,
    Failed,
}

struct Candidate {
    node: NodeId,
    /// The candidate's signed address, or `None` for a peer without a known record, which can be
    /// queried only over its connection.
    record: Option<NodeRecord>,
    state: QueryStatus,
}

pub(crate) struct Lookup {
    pub(crate) target: NodeId,
    pub(crate) purpose: Purpose,
    candidates: SmallMap<Distance, Candidate>,
    /// The number of queries that the lookup has sent.
    pub(crate) asked: usize,
    /// The number of the lookup's queries that were answered.
    pub(crate) answered: usize,
    /// The number of the lookup's queries that failed.
    pub(crate) failed: usize,
    /// The target node's record, once the lookup has found it, and the number of rounds that took.
    pub(crate) found: Option<(NodeRecord, usize)>,
    /// Whether the lookup discovered any new addresses.
    pub(crate) found_new: bool,
}

impl Lookup {
    pub(crate) fn new(target: NodeId, purpose: Purpose) -> Self {
        Self {
            target,
            purpose,
            candidates: SmallMap::new(),
            asked: 0,
            answered: 0,
            failed: 0,
            found: None,
            found_new: false,
        }
    }

    /// Returns how many rounds of [`ALPHA`] queries the lookup has completed.
    pub(crate) fn rounds(&self) -> usize {
        (self.answered + self.failed).div_ceil(ALPHA)
    }

    /// Adds a node to the lookup's candidates, and notes if it is the target. The record's
    /// signature must have been verified.
    pub(crate) fn offer(&mut self, node: NodeId, record: Option<NodeRecord>) {
        if let Some(record) = record
            && node == self.target
            && self.found.is_none()
        {
            self.found = Some((record, self.rounds()));
        }

        // A known candidate only gets the newer of its two records.
        let key = distance(&self.target, &node);
        if let Some(known) = self.candidates.get_mut(&key) {
            known.record = match (known.record, record) {
                (Some(old), Some(new)) if new.sequence > old.sequence => Some(new),
                (old, new) => old.or(new),
            };
            return;
        }

        if record.is_some_and(|record| self.is_subnet_full(&record)) {
            return;
        }
        self.candidates.insert(key, Candidate { node, record, state: QueryStatus::Fresh });

        // If there are too many candidates, the farthest one that hasn't been queried goes.
        if self.candidates.len() > LOOKUP_CANDIDATES {
            let farthest = self
                .candidates
                .iter()
                .rev()
                .find(|(_, candidate)| candidate.state == QueryStatus::Fresh)
                .map(|(key, _)| *key);
            if let Some(farthest) = farthest {
                self.candidates.remove(&farthest);
            }
        }
    }

    /// Returns whether the lookup already has as many candidates from this record's subnet as it
    /// allows.
    fn is_subnet_full(&self, record: &NodeRecord) -> bool {
        let Some(of) = subnet(IpAddr::from(record.ip)) else { return false };
        let records = self.candidates.values().filter_map(|candidate| candidate.record);
        records.filter(|other| subnet(IpAddr::from(other.ip)) == Some(of)).count()
            >= TABLE_PER_SUBNET
    }

    /// Returns the next node to query. The caller must follow up with [`Lookup::asking`] or
    /// [`Lookup::failed`].
    pub(crate) fn next(&self) -> Option<(NodeId, Option<NodeRecord>)> {
        if self.pending() >= ALPHA || self.asked >= LOOKUP_QUERIES || self.is_found() {
            return None;
        }
        let closest = self
            .candidates
            .values()
            .filter(|candidate| candidate.state != QueryStatus::Failed)
            .take(BUCKET);
        closest
            .into_iter()
            .find(|candidate| candidate.state == QueryStatus::Fresh)
            .map(|candidate| (candidate.node, candidate.record))
    }

    /// Returns the number of queries that are waiting for an answer.
    fn pending(&self) -> usize {
        self.candidates.values().filter(|candidate| candidate.state == QueryStatus::Asking).count()
    }

    /// Records that a query was sent to a node.
    pub(crate) fn asking(&mut self, node: &NodeId) {
        if self.set(node, QueryStatus::Fresh, QueryStatus::Asking) {
            self.asked += 1;
        }
    }

    /// Records that a node answered its query. The nodes in its answer are offered afterwards and
    /// count for the same round.
    pub(crate) fn answered(&mut self, node: &NodeId) {
        if self.set(node, QueryStatus::Asking, QueryStatus::Answered) {
            self.answered += 1;
        }
    }

    /// Records that a node did not answer or cannot be queried.
    pub(crate) fn failed(&mut self, node: &NodeId) {
        if self.set(node, QueryStatus::Asking, QueryStatus::Failed) {
            self.failed += 1;
        } else {
            self.set(node, QueryStatus::Fresh, QueryStatus::Failed);
        }
    }

    /// Changes a candidate's status if it is `from`, and returns whether it was.
    fn set(&mut self, node: &NodeId, from: QueryStatus, to: QueryStatus) -> bool {
        match self.candidates.get_mut(&distance(&self.target, node)) {
            Some(candidate) if candidate.state == from => {
                candidate.state = to;
                true
            }
            _ => false,
        }
    }

    fn is_found(&self) -> bool {
        self.purpose == Purpose::Find && self.found.is_some()
    }

    /// Returns whether the lookup is finished: it found its target, or has no more queries to send
    /// or wait for.
    pub(crate) fn is_done(&self) -> bool {
        self.is_found() || (self.pending() == 0 && self.next().is_none())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::Signature;

    fn record(node: u8, ip: [u8; 4]) -> NodeRecord {
        let ip = crate::wire::mapped(IpAddr::from(ip));
        NodeRecord {
            node: NodeId([node; 32]),
            ip,
            port: 1,
            sequence: 1,
            signature: Signature([0; 64]),
        }
    }

    fn offer(lookup: &mut Lookup, node: u8) {
        lookup.offer(NodeId([node; 32]), Some(record(node, [10, 0, 0, node])));
    }

    fn ask(lookup: &mut Lookup) -> Option<u8> {
        let (node, _) = lookup.next()?;
        lookup.asking(&node);
        Some(node.0[0])
    }

    #[test]
    fn closest_three_candidates_are_queried_first() {
        let mut lookup = Lookup::new(NodeId([0; 32]), Purpose::Refresh);
        [9, 3, 7, 5, 1].into_iter().for_each(|node| offer(&mut lookup, node));
        assert_eq!(
            [ask(&mut lookup), ask(&mut lookup), ask(&mut lookup), ask(&mut lookup)],
            [Some(1), Some(3), Some(5), None]
        );
        lookup.answered(&NodeId([3; 32]));
        offer(&mut lookup, 2);
        assert_eq!(ask(&mut lookup), Some(2), "closer nodes from an answer come first");
        lookup.failed(&NodeId([1; 32]));
        assert_eq!(ask(&mut lookup), Some(7));
        assert!(!lookup.is_done());
    }

    #[test]
    fn lookup_ends_when_the_closest_nodes_answered() {
        let mut lookup = Lookup::new(NodeId([0; 32]), Purpose::Refresh);
        (1..=40).for_each(|node| offer(&mut lookup, node));
        let mut asked = Vec::new();
        while let Some(node) = ask(&mut lookup) {
            asked.push(node);
            // Every fourth does not answer.
            if node % 4 == 0 {
                lookup.failed(&NodeId([node; 32]))
            } else {
                lookup.answered(&NodeId([node; 32]))
            }
        }
        assert!(lookup.is_done());
        assert_eq!(
            (lookup.answered, asked.len()),
            (BUCKET, 26),
            "twenty answered, and six between them did not"
        );
    }

    #[test]
    fn endless_answers_do_not_extend_a_lookup() {
        let mut lookup = Lookup::new(NodeId([0; 32]), Purpose::Refresh);
        // Each answer contains a closer node. The number of queries is limited.
        let mut node = [0xff; 32];
        let mut closer = 0u32;
        lookup.offer(NodeId(node), Some(record(0, [10, 0, 0, 1])));
        while let Some((next, _)) = lookup.next() {
            lookup.asking(&next);
            lookup.answered(&next);
            closer += 1;
            node[..4].copy_from_slice(&(u32::MAX - closer).to_be_bytes());
            lookup.offer(NodeId(node), Some(record(0, [10, 0, 0, 1])));
        }
        assert_eq!(lookup.asked, LOOKUP_QUERIES);
        assert!(lookup.is_done() && lookup.candidates.len() <= LOOKUP_CANDIDATES + 1);
    }

    #[test]
    fn candidates_of_one_network_are_limited() {
        let mut lookup = Lookup::new(NodeId([0; 32]), Purpose::Refresh);
        for node in 1..=60 {
            lookup.offer(NodeId([node; 32]), Some(record(node, [1, 2, 3, node])));
        }
        assert_eq!(lookup.candidates.len(), TABLE_PER_SUBNET);
        lookup.offer(NodeId([99; 32]), Some(record(99, [5, 6, 7, 8])));
        assert_eq!(lookup.candidates.len(), TABLE_PER_SUBNET + 1);
    }

    #[test]
    fn found_record_ends_the_lookup() {
        let mut lookup = Lookup::new(NodeId([0; 32]), Purpose::Find);
        (1..=9).for_each(|node| offer(&mut lookup, node));
        for _ in 0..ALPHA + 1 {
            let (node, _) = lookup.next().unwrap();
            lookup.asking(&node);
            lookup.answered(&node);
        }
        offer(&mut lookup, 0);
        assert!(lookup.is_done() && lookup.next().is_none());
        assert_eq!(
            lookup.found.map(|(found, rounds)| (found.node, rounds)),
            Some((NodeId([0; 32]), 2))
        );
    }
}
