//! Claims about the totals of a view: its pending payments, its traffic, its reorgs and the time
//! between its blocks.

use super::super::situations::Situation;
use super::super::tally::Sums;
use super::super::truth::Truth;
use super::super::views::Viewer;
use super::{Claim, Examination, SAMPLE};
use rumormill_node::chain::Ledger;
use rumormill_scenario::state::diagnosis::block_time;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

/// The traffic of some runs of some nodes, as a lower and an upper bound. They differ only by what
/// a node did after it could last be asked.
#[derive(Default)]
pub(super) struct Carried {
    asked: Sums,
    all: Sums,
}

impl Carried {
    /// `runs` has a node and the number of its run.
    pub(super) fn new(truth: &Truth<'_>, runs: &[(u32, usize)]) -> Self {
        let mut carried = Self::default();
        for &(node, run) in runs {
            carried.asked.add(&truth.tape(node).tallies[run].asked);
            carried.all.add(&truth.tape(node).carried(run));
        }
        carried
    }

    pub(super) fn range(&self, part: impl Fn(&Sums) -> u64) -> RangeInclusive<u64> {
        part(&self.asked)..=part(&self.all)
    }
}

pub(super) fn all_runs(truth: &Truth<'_>) -> Vec<(u32, usize)> {
    (0..truth.scenario.nodes)
        .flat_map(|node| (0..truth.tape(node).tallies.len()).map(move |run| (node, run)))
        .collect()
}

/// The payments that running nodes have, less those on the chain that has the most.
///
/// No node reports which ones it has, so once some may have been lost, those outside the node that
/// has the most may be left out.
pub(super) fn waiting(truth: &Truth<'_>) -> RangeInclusive<u64> {
    let blocks: BTreeMap<_, _> = truth
        .tapes
        .iter()
        .flat_map(|tape| &tape.tallies)
        .flat_map(|tally| &tally.payments)
        .collect();
    let mut payments = BTreeSet::new();
    for (&(height, id), in_block) in blocks {
        if truth.running().any(|(_, node)| node.ledger().at_height(height) == Some(id)) {
            payments.extend(in_block.iter().copied());
        }
    }
    for (_, node) in truth.running() {
        payments.extend(node.mempool().entries().map(|(id, _)| id));
    }

    let confirmed =
        truth.running().map(|(_, node)| node.ledger().state().transfers()).max().unwrap_or(0);
    let all = payments.len() as u64 - confirmed;
    if truth.scenario.timeline.is_empty() && truth.scenario.adversaries.is_empty() {
        return all..=all;
    }

    let awake = truth.running().filter(|(index, _)| !truth.applied.paused.contains(index));
    let most = awake
        .map(|(_, node)| node.ledger().state().transfers() + node.mempool().len() as u64)
        .max()
        .unwrap_or(0);
    most.saturating_sub(confirmed)..=all
}

pub(super) fn expect_within(
    exam: &mut Examination<'_>,
    claim: Claim,
    what: &str,
    shown: Option<u64>,
    real: RangeInclusive<u64>,
) {
    exam.expect(claim, shown.is_some_and(|shown| real.contains(&shown)), || {
        format!("{what} is {shown:?} instead of {real:?}")
    });
}

pub(super) fn check(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let shown = exam.view.snapshot.waiting_payments;
    let Some(index) = exam.view.only else {
        if truth.running().next().is_some() {
            expect_within(
                exam,
                Claim::Waiting,
                "the number of pending payments",
                shown,
                waiting(truth),
            );
        }
        // The sums are checked only without adversaries, which hide what they send and ignore from
        // their own node.
        if truth.scenario.adversaries.is_empty() {
            sums(exam, &all_runs(truth));
        }
        return;
    };

    let Some(node) = truth.node(index) else { return };
    let mempool = node.mempool().len() as u64;
    expect_within(exam, Claim::Waiting, "the number of pending payments", shown, mempool..=mempool);

    let run = truth.tape(index).tallies.len() - 1;
    let (received, sent) = exam.view.snapshot.nodes[0].bytes;
    let carried = Carried::new(truth, &[(index, run)]);
    let real = carried.range(|sums| sums.bytes_in);
    expect_within(exam, Claim::NodeBytes, "the total of received bytes", Some(received), real);
    let real = carried.range(|sums| sums.bytes_out);
    expect_within(exam, Claim::NodeBytes, "the total of sent bytes", Some(sent), real);

    // A watcher is checked only in the first run. It adds up the runs that it has seen, and the
    // oracle doesn't know which those are.
    if exam.view.viewer == Viewer::Node || run == 0 {
        sums(exam, &[(index, run)]);
    }
}

fn sums(exam: &mut Examination<'_>, runs: &[(u32, usize)]) {
    let truth = exam.truth;
    let snapshot = &exam.view.snapshot;
    let totals = snapshot.totals;

    let carried = Carried::new(truth, runs);
    expect_within(
        exam,
        Claim::TrafficTotals,
        "bytes_in",
        Some(totals.bytes_in),
        carried.range(|sums| sums.bytes_in),
    );
    expect_within(
        exam,
        Claim::TrafficTotals,
        "messages_in",
        Some(totals.messages_in),
        carried.range(|sums| sums.messages_in),
    );
    // Custom protocols have their own kinds.
    for kind in carried.all.kinds.keys().filter(|kind| !["publish", "custom"].contains(kind)) {
        let shown =
            snapshot.messages.iter().find(|row| row.kind == *kind).map_or(0, |row| row.count);
        let real = carried.range(|sums| sums.kinds.get(kind).copied().unwrap_or(0));
        expect_within(exam, Claim::TrafficTotals, kind, Some(shown), real);
    }

    // The bars of the Messages view add up to this.
    let by_kind = snapshot.messages.iter().map(|row| row.count).sum();
    expect_within(
        exam,
        Claim::TrafficTotals,
        "the sum of all kinds",
        Some(by_kind),
        carried.range(|sums| sums.kinds.values().sum()),
    );

    let reorgs: u64 =
        runs.iter().map(|&(node, run)| truth.tape(node).tallies[run].reorgs.len() as u64).sum();
    expect_within(exam, Claim::ReorgTotals, "reorgs", Some(totals.reorgs), reorgs..=reorgs);
    expect_within(
        exam,
        Claim::ReorgTotals,
        "combined_reorgs",
        Some(totals.combined_reorgs),
        reorgs.min(1)..=reorgs,
    );
}

/// "a block every 4.1 s" is the mean over some of the latest blocks of a node's chain, and isn't
/// said once all miners are dead.
pub(super) fn block_interval(exam: &mut Examination<'_>) {
    /// The most intervals in that mean.
    const AVERAGED: u64 = 19;
    let truth = exam.truth;
    let scenario = truth.scenario;
    let Some(shown) = block_time(&exam.view.snapshot, None) else { return };

    if exam.view.viewer == Viewer::Cluster {
        let can_grow = scenario.miners.is_empty()
            || scenario.miners.iter().any(|miner| truth.node(*miner).is_some());
        let has_miner = can_grow
            || truth.running().any(|(_, node)| node.mining().is_some())
            || truth.running().count() == 0;
        exam.expect(Claim::BlockInterval, has_miner, || {
            format!("there is a block every {shown:?} without a miner")
        });
    }

    // A block is dated at its arrival, which only an undisturbed network keeps close to the time in
    // its header.
    if !scenario.timeline.is_empty()
        || !scenario.adversaries.is_empty()
        || scenario.situation == Situation::Bans
    {
        return;
    }
    let is_mean_of = |ledger: &Ledger, intervals: u64| {
        let tip = ledger.tip();
        let first = tip
            .height
            .checked_sub(intervals)
            .and_then(|height| ledger.header(&ledger.at_height(height)?));
        let span = first.map(|first| Duration::from_millis(tip.time.saturating_sub(first.time)));
        span.is_some_and(|span| span.abs_diff(shown * intervals as u32) <= 2 * SAMPLE)
    };
    let is_true = truth
        .running()
        .any(|(_, node)| (4..=AVERAGED).any(|intervals| is_mean_of(node.ledger(), intervals)));
    exam.expect(Claim::BlockInterval, is_true, || format!("no chain has a block every {shown:?}"));
}
