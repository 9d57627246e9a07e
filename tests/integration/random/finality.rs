//! The random scenarios with a protocol that makes blocks final. No node may drop such a block, and
//! because all nodes agree on them, they must converge after the faults as they do without the
//! protocol.

use super::generate::generate;
use super::scenario::Scenario;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::{Event, NodeEvent, Protocol, ProtocolContext, ProtocolFactories};
use rumormill_node::sim::Simulation;
use rumormill_scenario::preset::Fault;
use rumormill_scenario::run::node_keys;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(2);

/// The first node makes its tip final again and again, and tells all others. Alone in a partition,
/// it so forces a light branch on them.
struct Dictator {
    leader: NodeId,
    /// The leader's last decision, which survives even a full disk.
    decided: Arc<Mutex<Option<BlockId>>>,
}

impl Protocol for Dictator {
    fn name(&self) -> &'static str {
        "dictator"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        if cx.id() == self.leader {
            cx.set_timer(INTERVAL, 0);
        }
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _: u64) {
        cx.set_timer(INTERVAL, 0);
        let (mut decided, ledger) = (self.decided.lock().unwrap(), cx.ledger());
        if *decided == ledger.final_block().map(|block| block.id) && ledger.tip().height > 0 {
            *decided = Some(ledger.tip().id);
        }
        if let Some(id) = *decided {
            cx.finalize(id);
            cx.publish("final", id.0.to_vec());
        }
    }

    fn on_published(&mut self, cx: &mut ProtocolContext<'_>, _: NodeId, _: &str, data: &[u8]) {
        cx.finalize(BlockId(data.try_into().unwrap()));
    }
}

pub(super) fn protocols(scenario: &Scenario) -> ProtocolFactories {
    let (leader, decided) = (node_keys(scenario.seed, 0).node_id(), Arc::default());
    ProtocolFactories::default().with(move || Dictator { leader, decided: Arc::clone(&decided) })
}

/// The final block of each node, as it has reported it.
#[derive(Default)]
pub(super) struct FinalBlocks {
    last: BTreeMap<u32, (BlockId, u64)>,
    /// Nodes whose disk is full at some time, so that a restart may lose what they could not store.
    forgetful: BTreeSet<u32>,
    /// Nodes that have left the branch of their final block.
    pub(super) dropped: BTreeSet<u32>,
    /// How often a node has moved to a shorter chain.
    pub(super) retreats: usize,
    heights: BTreeMap<u32, u64>,
}

impl FinalBlocks {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let is_full = |node: &u32| {
            scenario.timeline.iter().any(|entry| match &entry.fault.kind {
                Fault::DiskFull(nodes) => nodes.contains(*node),
                _ => false,
            })
        };
        Self { forgetful: (0..scenario.nodes).filter(is_full).collect(), ..Self::default() }
    }

    pub(super) fn on_event(&mut self, &NodeEvent { node, ref event, .. }: &NodeEvent) {
        let height = self.last.get(&node).map_or(0, |(_, height)| *height);
        match *event {
            Event::Finalized { id, height: new } if new >= height => {
                self.last.insert(node, (id, new));
            }
            Event::Finalized { .. } => {
                self.dropped.insert(node);
            }
            Event::Reorg { fork_height, .. } if fork_height < height => {
                self.dropped.insert(node);
            }
            Event::Started { .. } if self.forgetful.contains(&node) => {
                self.last.remove(&node);
            }
            Event::TipChanged { height, .. } => {
                self.retreats += usize::from(self.heights.insert(node, height) > Some(height))
            }
            _ => {}
        }
    }

    /// Compares the reports with the ledgers, which a restart may have changed without an event.
    pub(super) fn compare(&mut self, simulation: &Simulation) {
        for (node, (id, height)) in &self.last {
            let Some(ledger) = simulation.node(*node as usize).map(|node| node.ledger()) else {
                continue;
            };
            if ledger.at_height(*height) != Some(*id)
                || ledger.final_block().is_none_or(|block| block.height < *height)
            {
                self.dropped.insert(*node);
            }
        }
    }
}

fn check_seeds(seeds: std::ops::Range<u64>) {
    let scenarios = seeds.map(|seed| Scenario { has_finality: true, ..generate(seed) });
    let retreats: usize = scenarios.map(|scenario| super::check_scenario(&scenario).retreats).sum();
    assert!(retreats > 0, "no node had to move to a shorter chain: the scenarios are too tame");
}

#[test]
fn final_blocks_hold() {
    check_seeds(0..12);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn final_blocks_hold_in_more_scenarios() {
    check_seeds(12..80);
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_final_blocks_hold_in_a_thousand_more_scenarios() {
    check_seeds(80..1_080);
}
