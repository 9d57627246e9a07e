//! Claims about the numbers of the stage, and about their curves.

use super::super::super::scenario::BLOCK_TIME;
use super::super::truth::Truth;
use super::totals::{Carried, all_runs, expect_within, waiting};
use super::{Claim, Examination, SAMPLE};
use rumormill_scenario::catalogue::Figure::{self, *};
use rumormill_scenario::preset::StageFigure;
use std::collections::BTreeSet;

/// The figures on the stage of every scenario.
pub(in super::super) const FIGURES: [Figure; 16] = [
    Height,
    LowestHeight,
    SelectedHeight,
    Balance,
    ExpectedBlocks,
    ReorgDepth,
    AdversaryPower,
    AdversaryLinks,
    Waiting,
    Mined,
    Blocks,
    Stale,
    StaleRate,
    Messages,
    Bytes,
    ByteRate,
];

pub(super) fn check(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let snapshot = &exam.view.snapshot;

    nodes(exam);
    let expected = exam.elapsed.as_secs() / BLOCK_TIME.as_secs();
    expect(exam, ExpectedBlocks, (!truth.scenario.miners.is_empty()).then_some(expected));
    expect_within(exam, Claim::StageFigure, "Waiting", shown(exam, Waiting), waiting(truth));
    // Blocks and traffic are checked only without adversaries, which mine and send past their own
    // node.
    if truth.scenario.adversaries.is_empty() {
        blocks(exam);
        traffic(exam);
    }

    for figure in FIGURES {
        let Some(number) = shown(exam, figure) else { continue };
        let end = snapshot
            .curves
            .get(&StageFigure::Number(figure))
            .and_then(|curve| curve.points().last());
        let is_true = end.is_some_and(|(at, value)| *value == number && *at <= exam.elapsed);
        exam.expect(Claim::Curve, is_true, || {
            format!("the curve of {figure:?} ends with {end:?} instead of {number}")
        });
    }
}

fn shown(exam: &Examination<'_>, figure: Figure) -> Option<u64> {
    exam.view.snapshot.stage.as_ref()?.numbers.get(&StageFigure::Number(figure)).copied()
}

/// Expects the stage to show `real` for a figure. With `None` there is nothing to measure, so it
/// must show no number.
fn expect(exam: &mut Examination<'_>, figure: Figure, real: Option<u64>) {
    let shown = shown(exam, figure);
    exam.expect(Claim::StageFigure, shown == real, || {
        format!("{figure:?} is {shown:?} instead of {real:?}")
    });
}

/// Returns `part / whole` in parts per million.
fn share(part: u64, whole: u64) -> Option<u64> {
    (part * 1_000_000 + whole / 2).checked_div(whole)
}

fn nodes(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let is_adversary = |node: u32| truth.scenario.is_adversary(node);
    let honest: Vec<_> = truth.running().filter(|(index, _)| !is_adversary(*index)).collect();

    let heights = honest.iter().map(|(_, node)| node.ledger().tip().height);
    expect(exam, Height, heights.clone().max());
    expect(exam, LowestHeight, heights.min());
    if !is_adversary(0) {
        let node = truth.node(0);
        expect(exam, SelectedHeight, node.map(|node| node.ledger().tip().height));

        let account = node.map(|node| node.ledger().state().get(&node.id().account()));
        expect(exam, Balance, account.map(|account| account.map_or(0, |known| known.balance)));
    }

    let tallies =
        truth.scenario.honest_nodes().into_iter().flat_map(|node| &truth.tape(node).tallies);
    expect(
        exam,
        ReorgDepth,
        Some(tallies.flat_map(|tally| &tally.reorgs).copied().max().unwrap_or(0)),
    );

    let theirs = hash_rate(truth, is_adversary);
    expect(exam, AdversaryPower, share(theirs, hash_rate(truth, |_| true)));

    let peers: Vec<u32> = honest.iter().flat_map(|(index, _)| truth.peers(*index)).collect();
    let hostile = peers.iter().filter(|peer| is_adversary(**peer)).count();
    expect(exam, AdversaryLinks, share(hostile as u64, peers.len() as u64));
}

fn hash_rate(truth: &Truth<'_>, includes: impl Fn(u32) -> bool) -> u64 {
    let nodes = truth.running().filter(|(index, _)| includes(*index));
    nodes.filter_map(|(_, node)| node.mining()).map(|mining| mining.tries_per_second).sum()
}

fn blocks(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let tallies = truth.tapes.iter().flat_map(|tape| &tape.tallies);
    let blocks: BTreeSet<_> = tallies.flat_map(|tally| &tally.mined).collect();
    let mined = blocks.len() as u64;
    expect(exam, Mined, Some(mined));

    let first = truth
        .tapes
        .iter()
        .filter_map(|tape| tape.tips.first())
        .map(|(_, tip)| tip.height)
        .max()
        .unwrap_or(0);
    let highest_mined = blocks.iter().map(|(_, height)| **height).max().unwrap_or(0);
    let highest =
        truth.running().map(|(_, node)| node.ledger().tip().height).max().unwrap_or(highest_mined);
    let mut growth = highest.saturating_sub(first);

    // A node that mines before it has the preloaded chain begins a branch below its end, and that
    // may be the main chain.
    let lowest = blocks.iter().map(|(_, height)| **height).min().unwrap_or(u64::MAX);
    if lowest <= first {
        let most = highest.saturating_sub(lowest - 1).min(mined);
        growth = shown(exam, Blocks).unwrap_or(0).min(most).max(growth);
    }

    let stale = mined.saturating_sub(growth);
    expect(exam, Blocks, Some(growth));
    expect(exam, Stale, Some(stale));
    expect(exam, StaleRate, share(stale, mined));
}

fn traffic(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let carried = Carried::new(truth, &all_runs(truth));
    expect_within(
        exam,
        Claim::StageFigure,
        "Messages",
        shown(exam, Messages),
        carried.range(|sums| sums.messages_out),
    );
    expect_within(
        exam,
        Claim::StageFigure,
        "Bytes",
        shown(exam, Bytes),
        carried.range(|sums| sums.bytes_out),
    );

    // The rate is checked only without faults, because a node that was paused reports the bytes of
    // several seconds at once.
    if truth.scenario.timeline.is_empty() {
        let tallies = || truth.tapes.iter().flat_map(|tape| &tape.tallies);
        let sent = |time| tallies().filter_map(|tally| tally.sent_by_time.get(&time)).sum::<u64>();
        expect(exam, ByteRate, Some(sent(truth.now()) - sent(truth.ago(SAMPLE))));
    }
}
