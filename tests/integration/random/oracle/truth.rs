//! What is true in the simulation now, and how long it has been.

use super::super::scenario::Scenario;
use super::overheard::Overheard;
use super::wiretap::Tape;
use rumormill_node::chain::{AccountId, Ledger, NodeId};
use rumormill_node::proto::{State, Time};
use rumormill_node::sim::Simulation;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::MutexGuard;
use std::time::Duration;

/// A node refuses blocks that are further ahead of its clock.
pub(super) const CLOCK_LIMIT_MS: i64 = 120_000;

/// Something that can be true of a node, or of a node and its peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fact {
    Paused(u32),
    Alone(u32),
    DiskFull(u32),
    /// The node's tip, or the median time of its last blocks, is too far ahead of its own clock.
    ChainIsAhead(u32),
    /// The node has verified headers with more work than its tip.
    KnowsBetterChain(u32),
    /// The two nodes are peers, both run, and no fault affects their link.
    InTouch(u32, u32),
    /// The second has a better chain, with a block that is too far ahead of the first one's clock.
    FromTheFuture(u32, u32),
    /// The second is on a branch without the first one's final block.
    Rival(u32, u32),
    ClocksDiffer(u32, u32),
    /// The two nodes' clocks differ by more than the limit, and the first is the slower one.
    ClockIsBehind(u32, u32),
}

/// When each fact was last seen to hold, and since when each current one has held.
#[derive(Default)]
pub(super) struct Timeline {
    last_true: BTreeMap<Fact, Time>,
    true_since: BTreeMap<Fact, Time>,
}

/// The faults that the runner has applied to nodes.
#[derive(Default)]
pub(super) struct Applied {
    pub paused: BTreeSet<u32>,
    pub full_disks: BTreeSet<u32>,
    /// The nodes that have ever been asked to stop.
    pub shut_down: BTreeSet<u32>,
}

pub(super) struct Truth<'a> {
    pub scenario: &'a Scenario,
    pub simulation: &'a Simulation,
    pub ids: &'a [NodeId],
    pub tapes: Vec<MutexGuard<'a, Tape>>,
    pub applied: &'a Applied,
    /// What the capture of one node claims. Unlike the other fields, it is checked and not trusted.
    pub overheard: &'a Overheard,
    pub timeline: &'a mut Timeline,
}

impl Truth<'_> {
    pub(super) fn now(&self) -> Time {
        self.simulation.now()
    }

    pub(super) fn ago(&self, time: Duration) -> Time {
        Time(0) + self.now().since(Time(0) + time)
    }

    pub(super) fn node(&self, index: u32) -> Option<&State> {
        self.simulation.node(index as usize)
    }

    pub(super) fn tape(&self, index: u32) -> &Tape {
        &self.tapes[index as usize]
    }

    pub(super) fn index(&self, id: &NodeId) -> u32 {
        self.ids.iter().position(|known| known == id).expect("all peers are nodes of the scenario")
            as u32
    }

    pub(super) fn running(&self) -> impl Iterator<Item = (u32, &State)> {
        (0..self.scenario.nodes).filter_map(|index| Some((index, self.node(index)?)))
    }

    pub(super) fn peers(&self, index: u32) -> Vec<u32> {
        self.node(index)
            .iter()
            .flat_map(|node| node.ready_peers())
            .map(|id| self.index(&id))
            .collect()
    }

    pub(super) fn holds(&self, fact: Fact) -> bool {
        self.timeline.true_since.contains_key(&fact)
    }

    pub(super) fn has_held_for(&self, fact: Fact, time: Duration) -> bool {
        self.timeline.true_since.get(&fact).is_some_and(|since| self.now().since(*since) >= time)
    }

    pub(super) fn held_within(&self, fact: Fact, time: Duration) -> bool {
        self.timeline.last_true.get(&fact).is_some_and(|last| self.now().since(*last) <= time)
    }

    /// Adds the present to the timeline.
    pub(super) fn observe(&mut self) {
        let now = self.now();
        let facts: BTreeSet<Fact> =
            self.running().flat_map(|(index, node)| self.facts_of(index, node)).collect();

        self.timeline.true_since.retain(|fact, _| facts.contains(fact));
        for fact in facts {
            self.timeline.true_since.entry(fact).or_insert(now);
            self.timeline.last_true.insert(fact, now);
        }
    }

    fn facts_of(&self, index: u32, node: &State) -> Vec<Fact> {
        let ledger = node.ledger();
        let peers = self.peers(index);
        let skew = self.tape(index).run.clock_skew_ms;
        let clock = self.now().as_millis() as i64 + skew;
        let mut facts = vec![
            (Fact::ChainIsAhead(index), chain_time(ledger) as i64 - clock > CLOCK_LIMIT_MS),
            (Fact::Paused(index), self.applied.paused.contains(&index)),
            (Fact::Alone(index), peers.is_empty()),
            (Fact::DiskFull(index), self.applied.full_disks.contains(&index)),
            (Fact::KnowsBetterChain(index), ledger.best_header().work > ledger.tip().work),
        ];

        for (peer, other) in self.running().filter(|(peer, _)| *peer != index) {
            let tip = other.ledger().tip();
            let lead = latest_missing_time(ledger, other.ledger()) as i64 - clock;
            let offset = self.tape(peer).run.clock_skew_ms - skew;
            facts.extend([
                (
                    Fact::InTouch(index, peer),
                    peers.contains(&peer) && self.is_undisturbed(index, peer),
                ),
                (
                    Fact::FromTheFuture(index, peer),
                    tip.work > ledger.tip().work && lead > CLOCK_LIMIT_MS,
                ),
                (Fact::Rival(index, peer), lacks_final_block(ledger, other.ledger())),
                (Fact::ClocksDiffer(index, peer), offset.abs() > CLOCK_LIMIT_MS),
                (Fact::ClockIsBehind(index, peer), offset > CLOCK_LIMIT_MS),
            ]);
        }
        facts.into_iter().filter(|(_, holds)| *holds).map(|(fact, _)| fact).collect()
    }

    fn is_undisturbed(&self, one: u32, other: u32) -> bool {
        let is_usual = |from: u32, to: u32| {
            self.simulation.link(from as usize, to as usize) == self.scenario.links
        };
        let is_paused = self.applied.paused.contains(&one) || self.applied.paused.contains(&other);
        !is_paused
            && is_usual(one, other)
            && is_usual(other, one)
            && self.peers(other).contains(&one)
    }
}

fn lacks_final_block(own: &Ledger, other: &Ledger) -> bool {
    own.final_block()
        .is_some_and(|block| last_common_height(own, other) < block.height.min(other.tip().height))
}

/// The time of the tip, or the earliest one of the next block if that is later.
fn chain_time(ledger: &Ledger) -> u64 {
    ledger.tip().time.max(ledger.mining_job(AccountId::default()).earliest_time)
}

/// The latest time of a block that only the other ledger's main chain has. That need not be the
/// time of its tip.
fn latest_missing_time(own: &Ledger, other: &Ledger) -> u64 {
    let missing = last_common_height(own, other) + 1..=other.tip().height;
    missing
        .filter_map(|height| other.header(&other.at_height(height)?))
        .map(|header| header.time)
        .max()
        .unwrap_or(0)
}

pub(super) fn last_common_height(one: &Ledger, other: &Ledger) -> u64 {
    let lower = one.tip().height.min(other.tip().height);
    (0..=lower).rev().find(|height| one.at_height(*height) == other.at_height(*height)).unwrap_or(0)
}
