//! The routing table: a few long-lived nodes for each distance (Maymounkov & Mazières 2002,
//! sections 2.2 to 2.4).
//!
//! The distance of two ids is their exclusive or. A bucket holds at most [`BUCKET`] nodes with the
//! same number of leading zeros in their distance, the one seen longest ago first. Long-lived nodes
//! are likely to stay, and new ones cannot replace them: a full bucket accepts a new node only in
//! place of one that does not answer.

use crate::chain::NodeId;
use crate::proto::Time;
use crate::proto::limits::{
    BUCKET, BUCKET_PER_SUBNET, BUCKET_PROBE, RECORD_STALE, TABLE_FAILURES, TABLE_PER_SUBNET,
};
use crate::proto::scope::subnet;
use crate::small_map::SmallMap;
use crate::wire::NodeRecord;
use std::collections::VecDeque;
use std::net::IpAddr;

/// The distance of two ids: their exclusive or as a 256-bit number, most significant byte first.
pub(crate) type Distance = [u8; 32];

pub(crate) fn distance(a: &NodeId, b: &NodeId) -> Distance {
    std::array::from_fn(|at| a.0[at] ^ b.0[at])
}

/// Returns the index of the Kademlia bucket for a distance: 255 for the far half of all ids, 0 for
/// the nearest neighbor, and `None` for distance 0.
fn bucket_of(distance: &Distance) -> Option<u8> {
    let at = distance.iter().position(|byte| *byte != 0)?;
    let zeros = at * 8 + distance[at].leading_zeros() as usize;
    u8::try_from(255 - zeros).ok()
}

pub(super) struct Contact {
    record: NodeRecord,
    /// The number of queries in a row that this node has not answered.
    failures: u32,
}

#[derive(Default)]
struct Bucket {
    /// The nodes in the bucket, the least recently seen first.
    entries: VecDeque<Contact>,
    /// The replacement candidate, which takes the place of the next node in the bucket that does
    /// not answer.
    waiting: Option<NodeRecord>,
    /// When a node was last tested because the bucket is full.
    probed: Option<Time>,
}

/// The Kademlia routing table, which holds node records in buckets by their XOR distance from this
/// node.
pub(crate) struct RoutingTable {
    own: NodeId,
    /// The routing table's non-empty buckets, by index.
    buckets: SmallMap<u8, Bucket>,
    /// When a lookup last targeted each bucket, by index.
    refreshed: SmallMap<u8, Time>,
}

impl RoutingTable {
    pub(crate) fn new(own: NodeId) -> Self {
        Self { own, buckets: SmallMap::new(), refreshed: SmallMap::new() }
    }

    /// Returns the number of nodes in the routing table.
    pub(crate) fn len(&self) -> usize {
        self.buckets.values().map(|bucket| bucket.entries.len()).sum()
    }

    /// Returns the number of nodes in the fullest bucket.
    pub(crate) fn fullest(&self) -> usize {
        self.buckets.values().map(|bucket| bucket.entries.len()).max().unwrap_or(0)
    }

    pub(crate) fn get(&self, node: &NodeId) -> Option<&NodeRecord> {
        let bucket = self.buckets.get(&bucket_of(&distance(&self.own, node))?)?;
        bucket.entries.iter().map(|entry| &entry.record).find(|record| record.node == *node)
    }

    /// Adds a live node's verified record to the routing table, if there is room. If its bucket is
    /// full, returns the least recently seen node there, which the caller has to probe.
    pub(crate) fn offer(&mut self, record: NodeRecord, now: Time) -> Option<NodeRecord> {
        let index = bucket_of(&distance(&self.own, &record.node))?;
        let subnet_full = self.is_subnet_full(index, &record);
        if let Some(entry) = self.alive(&record.node) {
            // A newer record replaces the known one, unless it moves the node into a subnet that is
            // full.
            if record.sequence > entry.record.sequence
                && (!subnet_full || record.ip == entry.record.ip)
            {
                entry.record = record;
            }
            return None;
        }
        if subnet_full {
            return None;
        }
        let bucket = self.buckets.get_or_insert_with(index, Bucket::default);
        let entry = Contact { record, failures: 0 };
        if bucket.entries.len() < BUCKET {
            bucket.entries.push_back(entry);
            return None;
        }
        if let Some(at) = bucket.entries.iter().position(|entry| entry.failures > 0) {
            bucket.entries.remove(at);
            bucket.entries.push_back(entry);
            return None;
        }
        // The newest candidate waits for a place, because it is the most likely to be still alive
        // then.
        bucket.waiting = Some(record);
        if bucket.probed.is_some_and(|last| now.since(last) < BUCKET_PROBE) {
            return None;
        }
        bucket.probed = Some(now);
        bucket.entries.front().map(|oldest| oldest.record)
    }

    /// Returns whether the bucket or the whole routing table already has as many other nodes from
    /// this record's subnet as it allows.
    fn is_subnet_full(&self, index: u8, record: &NodeRecord) -> bool {
        let Some(of) = subnet(IpAddr::from(record.ip)) else { return false };
        let in_subnet = |bucket: &Bucket| {
            let others = bucket.entries.iter().filter(|entry| entry.record.node != record.node);
            others.filter(|entry| subnet(IpAddr::from(entry.record.ip)) == Some(of)).count()
        };
        self.buckets.get(&index).is_some_and(|bucket| in_subnet(bucket) >= BUCKET_PER_SUBNET)
            || self.buckets.values().map(in_subnet).sum::<usize>() >= TABLE_PER_SUBNET
    }

    /// Returns the bucket that holds a node, and its position there.
    fn find(&mut self, node: &NodeId) -> Option<(&mut Bucket, usize)> {
        let bucket = self.buckets.get_mut(&bucket_of(&distance(&self.own, node))?)?;
        let at = bucket.entries.iter().position(|entry| entry.record.node == *node)?;
        Some((bucket, at))
    }

    /// Records that a node answered: resets its failures and makes it the most recently seen in its
    /// bucket.
    pub(super) fn alive(&mut self, node: &NodeId) -> Option<&mut Contact> {
        let (bucket, at) = self.find(node)?;
        let mut entry = bucket.entries.remove(at)?;
        entry.failures = 0;
        bucket.entries.push_back(entry);
        bucket.entries.back_mut()
    }

    /// Records that a node did not answer. It is removed from the routing table if a replacement is
    /// waiting, or after several failures.
    pub(crate) fn failed(&mut self, node: &NodeId) {
        let Some((bucket, at)) = self.find(node) else { return };
        let entry = &mut bucket.entries[at];
        entry.failures = entry.failures.saturating_add(1);
        // A node without a replacement gets several chances, because during an outage of this node
        // all others seem down.
        if entry.failures < TABLE_FAILURES && bucket.waiting.is_none() {
            return;
        }
        bucket.entries.remove(at);
        if let Some(next) = bucket.waiting.take()
            && let Some(index) = bucket_of(&distance(&self.own, node))
            && !self.is_subnet_full(index, &next)
            // The replacement may have taken another place that became free meanwhile.
            && self.get(&next.node).is_none()
        {
            self.buckets
                .get_or_insert_with(index, Bucket::default)
                .entries
                .push_back(Contact { record: next, failures: 0 });
        }
        self.drop_empty();
    }

    /// Removes expired records from the routing table. `clock` is the Unix time in seconds.
    pub(crate) fn expire(&mut self, clock: u64) {
        for bucket in self.buckets.values_mut() {
            bucket.entries.retain(|entry| !is_stale(&entry.record, clock));
            bucket.waiting.take_if(|record| is_stale(record, clock));
        }
        self.drop_empty();
    }

    fn drop_empty(&mut self) {
        self.buckets.retain(|_, bucket| !bucket.entries.is_empty());
    }

    /// Returns at most `most` nodes that answered their last query, the closest to `target` first.
    pub(crate) fn closest(&self, target: &NodeId, most: usize) -> Vec<NodeRecord> {
        let answering = self
            .buckets
            .values()
            .flat_map(|bucket| &bucket.entries)
            .filter(|entry| entry.failures == 0);
        let mut all: Vec<_> =
            answering.map(|entry| (distance(target, &entry.record.node), &entry.record)).collect();
        if all.len() > most {
            all.select_nth_unstable_by_key(most, |(distance, _)| *distance);
            all.truncate(most);
        }
        all.sort_unstable_by_key(|(distance, _)| *distance);
        all.into_iter().map(|(_, record)| *record).collect()
    }

    /// Returns the index of the least recently refreshed bucket, and when it was refreshed. Buckets
    /// closer than the nearest neighbor do not count.
    pub(crate) fn next_to_refresh(&self) -> Option<(u8, Time)> {
        let (nearest, _) = self.buckets.iter().next()?;
        let since = |index: u8| self.refreshed.get(&index).copied().unwrap_or(Time(0));
        // On a tie the farthest bucket goes first, since it covers half of all nodes.
        (*nearest..=u8::MAX)
            .rev()
            .map(|index| (index, since(index)))
            .min_by_key(|(_, since)| *since)
    }

    /// Marks the bucket that contains `target` as refreshed, because a lookup for it is starting.
    pub(crate) fn note_refresh(&mut self, target: &NodeId, now: Time) {
        if let Some(index) = bucket_of(&distance(&self.own, target)) {
            self.refreshed.insert(index, now);
        }
    }

    /// Returns a node id that falls into the bucket at `index`, with its remaining bits taken from
    /// `random`.
    pub(crate) fn target_in(&self, index: u8, random: [u8; 32]) -> NodeId {
        // The id equals this node's own up to one bit, differs in that bit, and is random after it.
        let common_bits = usize::from(255 - index);
        let byte = common_bits / 8;
        let differing_bit = 1u8 << (7 - common_bits % 8);
        let later_bits = differing_bit - 1;

        let mut id = self.own.0;
        id[byte] = ((id[byte] ^ differing_bit) & !later_bits) | (random[byte] & later_bits);
        id[byte + 1..].copy_from_slice(&random[byte + 1..]);
        NodeId(id)
    }
}

/// Returns whether a node record has expired. `clock` is the Unix time in seconds.
pub(crate) fn is_stale(record: &NodeRecord, clock: u64) -> bool {
    clock.saturating_sub(record.sequence) > RECORD_STALE.as_secs()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::Signature;
    use proptest::prelude::*;
    use std::net::Ipv4Addr;

    /// A record that counts as verified, by default with a private address, for which there is no
    /// limit per network.
    fn at(node: [u8; 32], ip: [u8; 4]) -> NodeRecord {
        let ip = crate::wire::mapped(IpAddr::V4(Ipv4Addr::from(ip)));
        NodeRecord { node: NodeId(node), ip, port: 1, sequence: 1, signature: Signature([0; 64]) }
    }

    fn id(first: u8, last: u8) -> [u8; 32] {
        let mut id = [0; 32];
        (id[0], id[31]) = (first, last);
        id
    }

    fn far(n: u8) -> NodeRecord {
        at(id(0x80, n), [10, 0, 0, n])
    }

    fn full() -> RoutingTable {
        let mut table = RoutingTable::new(NodeId([0; 32]));
        for n in 0..BUCKET as u8 {
            assert!(add(&mut table, far(n)));
        }
        table
    }

    /// Offers a node. Returns whether it is new in the table.
    fn add(table: &mut RoutingTable, record: NodeRecord) -> bool {
        let before = table.len();
        table.offer(record, Time(0));
        table.len() > before
    }

    #[test]
    fn full_bucket_keeps_live_nodes_and_tests_the_oldest() {
        let mut table = full();
        assert_eq!(table.offer(far(100), Time(1)), Some(far(0)));
        assert_eq!(table.offer(far(101), Time(2)), None, "one test at a time");
        table.alive(&far(0).node);
        assert_eq!(table.get(&far(101).node), None, "the oldest node is alive");
        assert_eq!(
            table.offer(far(102), Time(1) + BUCKET_PROBE),
            Some(far(1)),
            "the next oldest node is tested"
        );
        table.failed(&far(1).node);
        assert_eq!(
            (table.get(&far(1).node), table.get(&far(102).node)),
            (None, Some(&far(102))),
            "the new node replaced it"
        );
        assert_eq!(table.len(), BUCKET);
    }

    #[test]
    fn failing_node_stays_for_a_while_without_a_replacement() {
        let mut table = full();
        for failure in 1..=TABLE_FAILURES {
            assert_eq!(table.get(&far(3).node).is_some(), failure <= TABLE_FAILURES);
            table.failed(&far(3).node);
            assert!(!table.closest(&far(3).node, 1).contains(&far(3)), "it is not sent to others");
        }
        assert_eq!((table.get(&far(3).node), table.len()), (None, BUCKET - 1));
    }

    #[test]
    fn waiting_node_is_added_once() {
        let mut table = full();
        for n in 1..BUCKET as u8 {
            table.offer(NodeRecord { sequence: 100_000, ..far(n) }, Time(0));
        }
        let waiting = NodeRecord { sequence: 100_000, ..far(100) };
        table.offer(waiting, Time(1));
        // The record of node 0 expires, and the waiting node takes its place.
        table.expire(RECORD_STALE.as_secs() + 2);
        assert!(add(&mut table, waiting));
        table.failed(&far(1).node);
        assert_eq!(
            table
                .closest(&waiting.node, 100)
                .iter()
                .filter(|record| record.node == waiting.node)
                .count(),
            1
        );
    }

    #[test]
    fn only_newer_records_replace_older_ones() {
        let mut table = full();
        let newer = NodeRecord { sequence: 5, port: 9, ..far(3) };
        assert_eq!(table.offer(newer, Time(0)), None);
        assert_eq!(table.offer(far(3), Time(0)), None);
        assert_eq!(table.get(&newer.node), Some(&newer));
    }

    #[test]
    fn nodes_of_one_network_are_limited() {
        let mut table = RoutingTable::new(NodeId([0; 32]));
        let taken = |table: &mut RoutingTable, first, n| add(table, at(id(first, n), [1, 2, 3, n]));
        assert_eq!((0..20).filter(|n| taken(&mut table, 0x80, *n)).count(), BUCKET_PER_SUBNET);
        for bit in 0..7 {
            (0..20).filter(|n| taken(&mut table, 1 << bit, 20 + bit * 20 + n)).for_each(|_| {});
        }
        assert_eq!(table.len(), TABLE_PER_SUBNET);
        assert!(
            add(&mut table, at(id(0x80, 99), [1, 2, 4, 1])),
            "the next subnet has its own limit"
        );
        // A node in the table cannot move to a network that has reached its limit.
        let moved = NodeRecord { sequence: 9, ..at(id(0x80, 99), [1, 2, 3, 200]) };
        assert_eq!(table.offer(moved, Time(0)), None);
        assert_eq!(table.get(&moved.node).map(|record| record.sequence), Some(1));
    }

    #[test]
    fn own_id_and_expired_records_are_not_in_the_table() {
        let mut table = full();
        assert!(!add(&mut table, at([0; 32], [10, 0, 0, 1])));
        table.expire(RECORD_STALE.as_secs() + 1);
        assert_eq!(table.len(), BUCKET, "exactly a day old");
        table.expire(RECORD_STALE.as_secs() + 2);
        assert_eq!((table.len(), table.next_to_refresh()), (0, None));
    }

    #[test]
    fn buckets_are_refreshed_in_turn() {
        let mut table = RoutingTable::new(NodeId([0; 32]));
        table.offer(at(id(0x20, 0), [10, 0, 0, 1]), Time(0));
        let mut turns = Vec::new();
        for turn in 1..=4 {
            let (index, _) = table.next_to_refresh().unwrap();
            turns.push(index);
            let target = table.target_in(index, [0x5a; 32]);
            table.note_refresh(&target, Time(turn));
        }
        assert_eq!(
            turns,
            [255, 254, 253, 255],
            "the farthest bucket first, none closer than the nearest neighbor"
        );
    }

    proptest! {
        #[test]
        fn random_target_is_in_its_bucket(
            own in any::<[u8; 32]>(),
            index in any::<u8>(),
            random in any::<[u8; 32]>(),
        ) {
            let table = RoutingTable::new(NodeId(own));
            let target = table.target_in(index, random);
            prop_assert_eq!(bucket_of(&distance(&NodeId(own), &target)), Some(index));
        }

        #[test]
        fn closest_nodes_are_returned(
            ids in prop::collection::vec(any::<[u8; 32]>(), 1..60),
            target in any::<[u8; 32]>(),
            most in 1..30usize,
        ) {
            let mut table = RoutingTable::new(NodeId([0; 32]));
            let mut held: Vec<_> =
                ids.into_iter().filter(|id| add(&mut table, at(*id, [10, 0, 0, 1]))).collect();
            held.sort_by_key(|id| distance(&NodeId(target), &NodeId(*id)));
            held.truncate(most);
            let records = table.closest(&NodeId(target), most);
            let closest: Vec<_> = records.into_iter().map(|record| record.node.0).collect();
            prop_assert_eq!(closest, held);
        }
    }

    #[test]
    fn refused_node_leaves_no_empty_bucket() {
        let mut table = RoutingTable::new(NodeId([0; 32]));
        // Two in each of five buckets are the limit of one subnet.
        for bit in 3..8 {
            for n in 1..=2 {
                assert!(add(&mut table, at(id(1 << bit, n), [8, 8, 8, bit * 10 + n])));
            }
        }
        assert!(!add(&mut table, at(id(0, 1), [8, 8, 8, 200])));
        assert_eq!(table.buckets.len(), 5, "buckets without nodes are not refreshed");
    }
}
