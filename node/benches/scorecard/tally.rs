//! Follows the items of a run through the nodes' events.

use crate::conditions::{Condition, Subject};
use crate::floor::item_bytes;
use rumormill_node::chain::BlockId;
use rumormill_node::proto::{Event, NodeEvent, ReputationReason, Time};
use rumormill_node::sim::Simulation;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The id of a block, a payment or a message.
type ItemId = [u8; 32];

/// The id under which the prepared chain counts as one item.
const PREPARED_CHAIN: ItemId = [0; 32];

/// How long an item took to reach the last node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Delay {
    Finite(Duration),
    /// The item never reached at least one node.
    Infinite,
}

/// The propagation of one item: when it was created, and which nodes still lack it.
struct Spread {
    origin: usize,
    created: Time,
    last_arrival: Time,
    /// The honest nodes that lack the item.
    missing: BTreeSet<usize>,
    bytes: usize,
    is_measured: bool,
}

impl Spread {
    fn delay(&self) -> Delay {
        if self.missing.is_empty() {
            Delay::Finite(self.last_arrival.since(self.created))
        } else {
            Delay::Infinite
        }
    }
}

struct MinedBlock {
    parent: BlockId,
    height: u64,
    payments: Vec<ItemId>,
    /// The nodes that have had the block on their main chain.
    adopters: BTreeSet<usize>,
}

/// Byte counters since the start of a run: traffic on the wire, and payload delivered.
#[derive(Clone, Copy, Default)]
pub(crate) struct Volume {
    /// The total size of all messages that the nodes have received, before compression.
    pub(crate) wire_bytes: u64,
    /// The payload bytes of the items, counted once for each node that they have reached.
    pub(crate) delivered_bytes: u64,
}

pub(crate) struct Tally<'a> {
    condition: &'a Condition,
    /// When the warm-up ends. Blocks mined earlier aren't measured.
    warm_up_end: Time,
    spreads: BTreeMap<ItemId, Spread>,
    /// The number of measured items that their own node refused to send.
    refused: usize,
    blocks: BTreeMap<BlockId, MinedBlock>,
    /// The bytes received by each node on each of its connections, open or closed.
    received: BTreeMap<(usize, u64), u64>,
    delivered_bytes: u64,
    pub(crate) penalties: usize,
}

impl<'a> Tally<'a> {
    pub(crate) fn new(condition: &'a Condition, start: Time) -> Self {
        let mut tally = Self {
            condition,
            warm_up_end: start + condition.warm_up,
            spreads: BTreeMap::new(),
            refused: 0,
            blocks: BTreeMap::new(),
            received: BTreeMap::new(),
            delivered_bytes: 0,
            penalties: 0,
        };
        if condition.subject == Subject::Download {
            tally.create(PREPARED_CHAIN, 0, start, item_bytes(condition), true);
        }
        tally
    }

    /// Starts tracking the propagation of an item that `origin` has created.
    pub(crate) fn create(
        &mut self,
        id: ItemId,
        origin: usize,
        at: Time,
        bytes: usize,
        is_measured: bool,
    ) {
        let nodes = 0..self.condition.graph.nodes;
        let missing = nodes
            .filter(|node| *node != origin && !self.condition.withholders.contains(node))
            .collect();
        self.spreads.insert(
            id,
            Spread { origin, created: at, last_arrival: at, missing, bytes, is_measured },
        );
    }

    /// Counts a measured item that never left its node.
    pub(crate) fn refuse(&mut self) {
        self.refused += 1;
    }

    pub(crate) fn note(&mut self, sim: &Simulation, NodeEvent { at, node, event }: NodeEvent) {
        let node = node as usize;
        match event {
            Event::Published { id, .. } => self.arrive(&id.0, node, at),
            Event::TransactionAccepted { id, .. } => self.arrive(&id.0, node, at),
            Event::BlockReceived { id, .. } => self.arrive(&id.0, node, at),
            Event::BlockMined { id, .. } => self.note_mined(sim, id, node, at),
            Event::TipChanged { id, height, .. } => self.note_tip(id, height, node, at),
            Event::Reputation { reason: ReputationReason::Misbehavior(_), .. } => {
                self.penalties += 1
            }
            Event::TrafficStats { peers, .. } => {
                for traffic in peers {
                    self.received.insert((node, traffic.connection), traffic.bytes_in);
                }
            }
            Event::Disconnected { connection, traffic, .. } => {
                self.received.insert((node, connection.0), traffic.bytes_in);
            }
            _ => {}
        }
    }

    /// Notes that a node has an item. Only the first arrival at each node counts.
    fn arrive(&mut self, id: &ItemId, node: usize, at: Time) {
        if let Some(spread) = self.spreads.get_mut(id)
            && spread.missing.remove(&node)
        {
            spread.last_arrival = spread.last_arrival.max(at);
            self.delivered_bytes += spread.bytes as u64;
        }
    }

    fn note_mined(&mut self, sim: &Simulation, id: BlockId, miner: usize, at: Time) {
        let block = sim.block(miner, &id).expect("a miner keeps its block");
        let payments = block.transactions.iter().map(|transaction| transaction.id().0).collect();
        let header = &block.header;
        self.blocks.insert(
            id,
            MinedBlock {
                parent: header.parent,
                height: header.height,
                payments,
                adopters: BTreeSet::new(),
            },
        );

        if self.condition.subject == Subject::Blocks {
            self.create(
                id.0,
                miner,
                at,
                block.size() + self.condition.padding,
                at >= self.warm_up_end,
            );
        }
    }

    /// Records a node's new tip, which delivers to that node all blocks up to it and their
    /// payments.
    fn note_tip(&mut self, tip: BlockId, height: u64, node: usize, at: Time) {
        if height >= self.condition.prepared_blocks as u64 {
            self.arrive(&PREPARED_CHAIN, node, at);
        }

        let mut items = Vec::new();
        let mut id = tip;
        while let Some(block) = self.blocks.get_mut(&id)
            && block.adopters.insert(node)
        {
            items.push(id.0);
            items.extend(&block.payments);
            id = block.parent;
        }
        for item in &items {
            self.arrive(item, node, at);
        }
    }

    /// Returns the byte counters so far. `wire_bytes` is as recent as the last reading of the
    /// nodes' traffic.
    pub(crate) fn volume(&self) -> Volume {
        Volume { wire_bytes: self.received.values().sum(), delivered_bytes: self.delivered_bytes }
    }

    /// Returns the delay of each measured item so far, leaving out stale blocks.
    pub(crate) fn delays(&self, sim: &Simulation) -> Vec<Delay> {
        let counted = self
            .spreads
            .iter()
            .filter(|(id, spread)| spread.is_measured && !self.is_stale(sim, BlockId(**id)));

        // The items of a burst are created together, and have arrived when the last of them has.
        let mut bursts = BTreeMap::new();
        for (_, spread) in counted {
            let delay = bursts.entry((spread.created, spread.origin)).or_insert(spread.delay());
            *delay = spread.delay().max(*delay);
        }
        let mut delays: Vec<_> = bursts.into_values().collect();
        delays.resize(delays.len() + self.refused, Delay::Infinite);
        delays
    }

    /// Returns whether an item is a block that isn't on the heaviest chain. While chains are tied,
    /// only their common blocks are considered to be on it.
    fn is_stale(&self, sim: &Simulation, id: BlockId) -> bool {
        let Some(block) = self.blocks.get(&id) else { return false };
        let most_work = sim.nodes().map(|node| node.ledger().tip().work).max();
        let mut leaders = sim.nodes().filter(|node| Some(node.ledger().tip().work) == most_work);
        leaders.any(|node| node.ledger().at_height(block.height) != Some(id))
    }
}
