//! Claims about the life of nodes, their chains, and whether they agree.

use super::super::truth::{Fact, last_common_height};
use super::links::has_banned;
use super::{Claim, Examination, Subject};
use rumormill_node::chain::Ledger;
use rumormill_node::proto::Time;
use rumormill_scenario::state::model::{NodeSnapshot, NodeState, ProblemKind};

/// A view has never seen the blocks that a branch rivals if it begins this far below the top. Its
/// node is then only shown as behind.
const REMEMBERED_HEIGHTS: u64 = 100;

pub(super) fn lifecycle(exam: &mut Examination<'_>, index: u32, shown: &NodeSnapshot) {
    let truth = exam.truth;
    let starts = &truth.tape(index).starts;
    let is_running = truth.node(index).is_some();
    exam.expect_eq(Claim::Lifecycle, index, "running as", shown.is_running(), is_running);
    if !is_running {
        // A clean stop needs no problem. The claim about the node's condition checks that it was
        // asked to stop.
        if shown.state == NodeState::Down && !shown.has_stopped_cleanly {
            let is_reported = exam.has_problem(&ProblemKind::NodeDown, shown);
            exam.expect(Claim::FaultShown, is_reported, || {
                format!("n{index} is down without a problem")
            });
        }
        return;
    }

    let uptime = exam.view.snapshot.clock.elapsed - shown.started_at;
    exam.expect_eq(
        Claim::Lifecycle,
        index,
        "the uptime",
        uptime,
        truth.now().since(*starts.last().unwrap_or(&Time(0))),
    );
    exam.expect_eq(
        Claim::Lifecycle,
        index,
        "paused as",
        shown.is_paused,
        truth.holds(Fact::Paused(index)),
    );

    if let Some(record) = &shown.record {
        let real = starts.len() as u64 - 1;
        let is_true = if record.has_more_restarts {
            record.restarts <= real
        } else {
            record.restarts == real
        };
        exam.expect(Claim::Restarts, is_true, || {
            format!("n{index} shows {} restarts instead of {real}", record.restarts)
        });
    }
}

pub(super) fn tip(exam: &mut Examination<'_>, Subject { index, shown, real }: Subject<'_>) {
    let ledger = real.ledger();
    let tip = ledger.tip();
    let balance = ledger.state().get(&real.id().account()).map_or(0, |account| account.balance);
    exam.expect_eq(
        Claim::Tip,
        index,
        "the tip",
        (shown.height, &shown.tip),
        (tip.height, &tip.id.to_string()),
    );
    exam.expect_eq(Claim::Tip, index, "the balance", shown.balance, balance);

    // A block is reported as final once that is on disk.
    if !exam.truth.held_within(Fact::DiskFull(index), super::NEWS) {
        exam.expect_eq(
            Claim::Tip,
            index,
            "the final height",
            shown.final_height,
            ledger.final_block().map(|block| block.height),
        );
    }
}

/// Two nodes on different branches.
struct Parting {
    /// The height of their last common block.
    common: u64,
    /// The length of the shorter branch.
    shorter: u64,
    is_recent: bool,
}

/// Checks the text "fork since block 80".
pub(super) fn fork(exam: &mut Examination<'_>) {
    let snapshot = &exam.view.snapshot;
    let truth = exam.truth;
    let public = snapshot.nodes.iter().filter(|node| !node.hides_blocks());
    let ledgers: Vec<&Ledger> =
        public.filter_map(|node| truth.node(node.index)).map(|node| node.ledger()).collect();

    let top = ledgers.iter().map(|ledger| ledger.tip().height).max().unwrap_or(0);

    let mut partings = Vec::new();
    for (position, one) in ledgers.iter().enumerate() {
        for other in &ledgers[..position] {
            let common = last_common_height(one, other);
            let lower = one.tip().height.min(other.tip().height);
            if lower > common {
                partings.push(Parting {
                    common,
                    shorter: lower - common,
                    is_recent: top - lower < REMEMBERED_HEIGHTS,
                });
            }
        }
    }

    let since = partings.iter().map(|parting| parting.common).min();
    match snapshot.fork() {
        Some(fork) => exam.expect(Claim::Fork, Some(fork.since) == since, || {
            format!("a fork since {} is {since:?}", fork.since)
        }),
        // Two blocks at the same height are only a race.
        None => {
            let is_race = partings.iter().all(|parting| parting.shorter < 2 || !parting.is_recent);
            exam.expect(Claim::Fork, is_race, || format!("the fork since {since:?} isn't shown"));
        }
    }
}

/// Checks the text "split into 2 parts". A link is there as long as one end has it and neither has
/// banned the other, and a node without any is alone rather than a part.
pub(super) fn split(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let is_cut = |from: u32, to: u32| truth.simulation.link(from as usize, to as usize).cut;
    let has_wire = |from: u32, to: u32| {
        truth.tape(from).run.wires.values().any(|wire| truth.index(&wire.peer) == to)
    };
    let is_blocked = |from: u32, to: u32| is_cut(from, to) || has_banned(exam.view, from, to);
    let is_linked = |a: u32, b: u32| {
        (has_wire(a, b) || has_wire(b, a)) && !is_blocked(a, b) && !is_blocked(b, a)
    };

    let mut parts: Vec<Vec<u32>> = Vec::new();
    for (node, _) in truth.running() {
        let (linked, others): (Vec<_>, _) =
            parts.into_iter().partition(|part| part.iter().any(|other| is_linked(node, *other)));
        parts = others;
        parts.push(linked.into_iter().flatten().chain([node]).collect());
    }

    let shown = exam.view.snapshot.parts();
    let groups = parts.iter().filter(|part| part.len() > 1).count();
    // In the first seconds, the nodes are still connecting.
    let least = if exam.elapsed > super::NEWS { groups } else { 0 };
    exam.expect(Claim::Split, (least..=parts.len()).contains(&shown), || {
        format!("{shown} parts are really {parts:?}")
    });
}
