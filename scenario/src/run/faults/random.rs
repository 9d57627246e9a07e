//! Random faults: when each of them occurs, which node it hits, and the groups of a random
//! partition.
//!
//! The times follow from the seed alone, and the node also from which nodes run. So a run repeats
//! exactly, and a fault that the user injects does not shift later ones.

use crate::preset::traffic::exponential;
use crate::preset::{Fault, FaultRate, Plan, RandomFault, TimedFault, TimelineEntry};
use crate::values::Selection;
use crate::values::format::truncate;
use rand::rngs::ChaCha8Rng;
use rand::seq::{SliceRandom, index};
use rand::{Rng, SeedableRng};
use rumormill_node::util::derived_seed;
use std::collections::BTreeSet;
use std::time::Duration;

/// The precision to which the times of random faults are truncated, so that they look as people
/// would write them.
const PRECISION: Duration = Duration::from_millis(1);

/// One scheduled occurrence of a random fault. Occurrences sort by time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Occurrence {
    at: Duration,
    /// The index of the fault in the plan's list of random faults.
    fault: usize,
    /// The node whose session ends under churn, or `None` if the fault hits any of its nodes.
    node: Option<u32>,
    /// The number of earlier occurrences in the same series of random faults.
    number: u64,
    /// A random number that selects which of the candidate nodes the fault hits.
    choice: u64,
}

pub(super) struct RandomFaults {
    seed: u64,
    faults: Vec<RandomFault>,
    next: BTreeSet<Occurrence>,
}

impl RandomFaults {
    pub(super) fn new(plan: &Plan) -> Self {
        let mut random =
            Self { seed: plan.seed, faults: plan.random_faults.clone(), next: BTreeSet::new() };
        for (position, RandomFault { at, rate, fault, .. }) in plan.random_faults.iter().enumerate()
        {
            match rate {
                FaultRate::Every { .. } => random.schedule(*at, position, None, 0),
                // Under churn, each node has a series of its own.
                FaultRate::Session { .. } => {
                    let mut kind = fault.kind.clone();
                    let Some(nodes) = target(&mut kind) else { continue };
                    for node in nodes.iter(plan.count) {
                        random.schedule(*at, position, Some(node), 0);
                    }
                }
            }
        }
        random
    }

    /// Draws occurrence `number` of a random fault, counting from the time `last`, and schedules it
    /// unless the fault's series has ended by then.
    fn schedule(&mut self, last: Duration, fault: usize, node: Option<u32>, number: u64) {
        let RandomFault { rate, until, .. } = &self.faults[fault];
        let (FaultRate::Every { every: mean } | FaultRate::Session { session: mean }) = rate;

        // Each occurrence has its own generator, so that none depends on how many there were of
        // others.
        let words = [
            self.seed ^ u64::from_le_bytes(*b"faults  "),
            fault as u64,
            node.map_or(u64::MAX, u64::from),
            number,
        ];
        let mut key = [0; 32];
        for (bytes, word) in key.as_chunks_mut().0.iter_mut().zip(words) {
            *bytes = word.to_le_bytes();
        }
        let mut random = ChaCha8Rng::from_seed(key);

        let gap = truncate(exponential(&mut random, mean.as_secs_f64()), PRECISION);
        let at = last.saturating_add(gap);
        if until.is_none_or(|until| at < until) {
            self.next.insert(Occurrence { at, fault, node, number, choice: random.next_u64() });
        }
    }

    pub(super) fn faults(&self) -> &[RandomFault] {
        &self.faults
    }

    pub(super) fn next_due(&self) -> Option<Duration> {
        self.next.first().map(|occurrence| occurrence.at)
    }

    /// Takes the next occurrence of a random fault if it is due, and schedules the one after it.
    pub(super) fn take_due(&mut self, now: Duration) -> Option<Occurrence> {
        if self.next_due()? > now {
            return None;
        }
        let occurrence = self.next.pop_first()?;
        let Occurrence { at, fault, node, number, .. } = occurrence;

        // Under churn, the node's next session begins only when it is back.
        let downtime = match node {
            Some(_) => self.faults[fault].fault.duration.unwrap_or_default(),
            None => Duration::ZERO,
        };
        self.schedule(at.saturating_add(downtime), fault, node, number + 1);
        Some(occurrence)
    }

    /// Skips each occurrence of a random fault that was due before `now`, and draws a new one
    /// counting from `now`.
    pub(super) fn skip_to(&mut self, now: Duration) {
        while self.next_due().is_some_and(|at| at < now)
            && let Some(Occurrence { fault, node, number, .. }) = self.next.pop_first()
        {
            self.schedule(now, fault, node, number + 1);
        }
    }

    /// Draws the groups if `entry` is a random network partition among `count` nodes. The result
    /// depends on the entry's time. Other faults stay as they are.
    pub(super) fn draw_groups(&self, entry: &mut TimelineEntry, count: u32) {
        let Fault::RandomPartition { groups } = entry.fault.kind else { return };
        let seed =
            derived_seed(self.seed ^ u64::from_le_bytes(*b"groups  "), entry.at.as_micros() as u64);
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut nodes = Vec::from_iter(0..count);
        nodes.shuffle(&mut random);

        // The shuffled list is cut at distinct gaps between nodes. That way no group is empty, and
        // small ones are as likely as large ones.
        let gaps = nodes.len().saturating_sub(1);
        let cut_count = gaps.min(groups.saturating_sub(1) as usize);
        let mut cuts = index::sample(&mut random, gaps, cut_count).into_vec();
        cuts.sort_unstable();

        let mut groups = Vec::new();
        for cut in cuts.into_iter().rev() {
            groups.push(nodes.split_off(cut + 1));
        }
        groups.push(nodes);
        groups.sort_by_key(|group| group.iter().min().copied());
        entry.fault.kind =
            Fault::Partition { groups: groups.into_iter().map(Selection::of_nodes).collect() };
    }

    /// Turns an occurrence of a random fault into a timeline entry, by choosing its node among
    /// `count` nodes. `can_hit` says whether a fault has an effect on a node. Returns `None` if the
    /// fault would affect none of the candidates.
    pub(super) fn entry(
        &self,
        occurrence: &Occurrence,
        count: u32,
        can_hit: impl Fn(&Fault, u32) -> bool,
    ) -> Option<TimelineEntry> {
        let TimedFault { kind, duration } = &self.faults[occurrence.fault].fault;
        let mut hit = kind.clone();
        if let Some(nodes) = target(&mut hit) {
            let candidates: Vec<u32> = match occurrence.node {
                Some(node) => vec![node],
                None => nodes.iter(count).collect(),
            };
            let candidates: Vec<u32> =
                candidates.into_iter().filter(|node| can_hit(kind, *node)).collect();
            let position = occurrence.choice.checked_rem(candidates.len() as u64)?;
            *nodes = candidates[position as usize].into();
        }
        Some(TimelineEntry {
            at: occurrence.at,
            fault: TimedFault { kind: hit, duration: *duration },
        })
    }
}

/// Returns the selection of nodes from which a random fault hits one at a time, or `None` for a
/// partition.
fn target(fault: &mut Fault) -> Option<&mut Selection> {
    if fault.is_partition() { None } else { fault.selections_mut().into_iter().next() }
}
