//! The serving side of Kademlia: answers queries and checks signed node records.

use super::Kademlia;
use super::table::is_stale;
use crate::chain::{BlockId, ChainId, NodeId};
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::discovery::Discovery;
use crate::proto::discovery::address_book::Source;
use crate::proto::limits::{BUCKET, QUERY_CONNECTIONS, RECORD_AHEAD, RECORD_RENEWAL};
use crate::proto::peers::Peers;
use crate::proto::scope::AddressReach;
use crate::proto::{ConnectionId, DropReason, Misbehavior, Time};
use crate::util::{RecentMap, lock};
use crate::wire::{Message, NodeRecord, mapped};
use std::sync::Mutex;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RecordCheck {
    /// The record is signed by its node, and is current and usable.
    Valid,
    /// The record is too old, from the future, this node's own, or has an address that is not
    /// dialed. Sending it is not misbehavior.
    Useless,
    /// The record's signature is invalid, which its sender should have checked.
    Invalid,
}

impl Discovery {
    /// Returns this node's signed address record, if it knows where a peer in this range can dial
    /// it. The record is signed again at intervals, and when the address has changed.
    pub(crate) fn own_record(&mut self, cx: &Context, range: AddressReach) -> Option<NodeRecord> {
        let address = self.own_address(cx).filter(|address| {
            self.exposure.hidden_until <= cx.now && range.carries(address.ip())
        })?;
        let clock = cx.clock() / 1_000;
        let old = self.kademlia.record;
        if let Some(record) = old
            && record.socket() == address
            && clock.saturating_sub(record.sequence) < RECORD_RENEWAL.as_secs()
        {
            return old;
        }
        // The sequence number must grow even if the clock was set back.
        let sequence = old.map_or(clock, |record| clock.max(record.sequence.saturating_add(1)));
        self.kademlia.record =
            Some(NodeRecord::sign(&cx.keys, cx.chain, &cx.genesis, address, sequence));
        self.kademlia.record
    }

    /// Answers a query with the closest known nodes that are alive, unless the peer asks too often.
    pub(crate) fn on_find_node(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        message: &Message,
    ) {
        let Message::FindNode { nonce, target, own } = message else { return };
        let Some(peer) = peers.get_mut(&connection) else { return };
        if !cx.config.discovery.kademlia {
            return;
        }
        if !peer.may_find_node(cx.now) {
            return cx.metrics.count_drop(DropReason::RateLimited);
        }
        let (id, range) = (peer.id, peer.range());
        if let Some(own) = own
            && !self.take_peer_record(cx, peers, connection, own)
        {
            return;
        }
        let mut records = self.kademlia.table.closest(target, BUCKET + 1);
        records.retain(|record| record.node != id && range.carries(record.socket().ip()));
        records.truncate(BUCKET);
        let own = self.own_record(cx, range);
        cx.metrics.count(Metric::QueriesAnswered);
        peers.send(cx, connection, Message::Nodes { nonce: *nonce, own, records });
    }

    /// Checks whether a node record is current, usable and correctly signed, testing the cheap
    /// conditions first.
    pub(super) fn check_record(&self, cx: &Context, record: &NodeRecord) -> RecordCheck {
        let clock = cx.clock() / 1_000;
        let is_current = !is_stale(record, clock)
            && record.sequence <= clock.saturating_add(RECORD_AHEAD.as_secs());
        if record.node == cx.id || !is_current || !self.is_wanted(cx, &record.socket()) {
            return RecordCheck::Useless;
        }
        let Kademlia { table, verified, .. } = &self.kademlia;
        let is_valid = table.get(&record.node) == Some(record)
            || verified.check(record, cx.chain, &cx.genesis);
        if is_valid { RecordCheck::Valid } else { RecordCheck::Invalid }
    }

    /// Handles the record that a peer sent as its own, and returns false if it is invalid.
    ///
    /// The record enters the routing table only if it names the IP address that the peer is at.
    /// Otherwise one machine could pretend to be in many networks.
    pub(super) fn take_peer_record(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        connection: ConnectionId,
        record: &NodeRecord,
    ) -> bool {
        let Some(peer) = peers.get(&connection) else { return false };
        let (id, ip) = (peer.id, peer.address.ip());
        let check =
            if record.node == id { self.check_record(cx, record) } else { RecordCheck::Invalid };
        match check {
            RecordCheck::Invalid => {
                peers.penalize(cx, connection, Misbehavior::InvalidRecord);
                return false;
            }
            RecordCheck::Valid if record.ip == mapped(ip) => {
                self.learn_record(cx, record, &Source::Record(id, ip));
                self.add_to_table(cx, peers, record);
            }
            RecordCheck::Valid | RecordCheck::Useless => {}
        }
        true
    }

    /// Adds the address of a valid record to the address book. Returns whether it is new.
    pub(super) fn learn_record(
        &mut self,
        cx: &mut Context,
        record: &NodeRecord,
        source: &Source,
    ) -> bool {
        let seen = Time::from_millis(record.sequence.saturating_mul(1_000)).min(cx.now);
        self.learn(cx, source, record.socket(), Some(record.node), seen)
    }

    /// Adds a live node to the routing table. If its bucket is full, probes the least recently seen
    /// node there instead.
    fn add_to_table(&mut self, cx: &mut Context, peers: &Peers, record: &NodeRecord) {
        if let Some(oldest) = self.kademlia.table.offer(*record, cx.now) {
            if peers.ready().any(|(_, peer)| peer.id == oldest.node) {
                self.kademlia.table.alive(&oldest.node);
            } else if self.kademlia.connections.len() < QUERY_CONNECTIONS {
                self.dial_for_query(cx, peers, &oldest, None);
            }
        }
    }
}

/// A cache of node records whose signatures have been verified. The same ones come in many answers,
/// and a verification takes fifty microseconds. The nodes of a simulation share one cache.
pub(crate) struct VerifiedRecords {
    records: Mutex<RecentMap<NodeId, NodeRecord>>,
    most: usize,
}

impl VerifiedRecords {
    /// Creates a cache for up to `most` verified records, which must all be for one chain.
    pub(crate) fn new(most: usize) -> Self {
        Self { records: Mutex::new(RecentMap::new(most)), most }
    }

    /// Returns whether a record has a valid signature, verifying it only if it isn't cached.
    pub(super) fn check(&self, record: &NodeRecord, chain: ChainId, genesis: &BlockId) -> bool {
        if lock(&self.records).get(&record.node) == Some(record) {
            return true;
        }
        let is_valid = record.verify(chain, genesis);
        if is_valid {
            lock(&self.records).insert(record.node, *record);
        }
        is_valid
    }

    /// Returns the number of cached records, and the cache's capacity.
    pub(super) fn size(&self) -> (usize, usize) {
        (lock(&self.records).len(), self.most)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::KeyPair;

    #[test]
    fn verified_record_makes_no_other_one_valid() {
        let (chain, genesis) = (ChainId(1), BlockId([1; 32]));
        let record = NodeRecord::sign(
            &KeyPair::from_seed([1; 32]),
            chain,
            &genesis,
            ([10, 0, 0, 1], 8080).into(),
            1,
        );
        let records = VerifiedRecords::new(1);
        assert!(records.check(&record, chain, &genesis) && records.check(&record, chain, &genesis));
        assert!(!records.check(&NodeRecord { port: 1, ..record }, chain, &genesis));
        assert_eq!(records.size(), (1, 1));
    }
}
