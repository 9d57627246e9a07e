//! The condition in the row of each node, and what is shown of a node that doesn't run.

use super::super::truth::Fact;
use super::super::views::Viewer;
use super::problems::{CLOCK_CHECK, STORE_RETRY, keeps_crashing};
use super::{Claim, Examination, NEWS};
use rumormill_scenario::state::diagnosis::Condition;
use rumormill_scenario::state::model::{Known, NodeSnapshot};

pub(super) fn check(exam: &mut Examination<'_>) {
    for shown in &exam.view.snapshot.nodes {
        let index = exam.index(shown.index);
        let condition = exam.view.snapshot.assessment.condition(shown);
        let is_true = is_true(exam, index, shown, condition);
        exam.expect(Claim::Condition, is_true, || format!("n{index} isn't {condition:?}"));

        if exam.truth.node(index).is_none() || exam.truth.holds(Fact::Paused(index)) {
            last_values(exam, index, shown);
        }
    }
    ban_in_header(exam);
}

/// A node's own header blames a ban only if the node is alone, and another one has banned it.
fn ban_in_header(exam: &mut Examination<'_>) {
    let truth = exam.truth;
    let text = &exam.view.snapshot.assessment.status().text;
    let Some(index) = exam.view.only else { return };
    if !text.starts_with("banned by") {
        return;
    }

    let mut bans = (0..truth.scenario.nodes).flat_map(|other| &truth.tape(other).diary.bans);
    let is_true =
        truth.peers(index).is_empty() && bans.any(|(_, banned)| truth.index(banned) == index);
    exam.expect(Claim::Bans, is_true, || format!("n{index} isn't {text}"));
}

fn is_true(exam: &Examination<'_>, index: u32, shown: &NodeSnapshot, condition: Condition) -> bool {
    let truth = exam.truth;
    let is_watched = matches!(exam.view.viewer, Viewer::Watcher | Viewer::Operator);
    let Some(real) = truth.node(index) else {
        return match condition {
            Condition::ToStart => truth.tape(index).starts.is_empty(),
            Condition::Stopped => is_watched && truth.applied.shut_down.contains(&index),
            Condition::Down => {
                exam.view.viewer != Viewer::Operator || !truth.applied.shut_down.contains(&index)
            }
            _ => false,
        };
    };
    if truth.holds(Fact::Paused(index)) {
        return condition == if is_watched { Condition::NoAnswer } else { Condition::Paused };
    }

    let peers = truth.peers(index);
    let others = || (0..truth.scenario.nodes).filter(|other| *other != index);
    let is_cut = |from: u32, to: u32| truth.simulation.link(from as usize, to as usize).cut;
    let is_below = |other: u32| {
        truth
            .node(other)
            .is_some_and(|other| other.ledger().tip().height > real.ledger().tip().height)
    };
    let is_hostile =
        |peer: &u32| exam.view.snapshot.node(*peer).is_some_and(|peer| peer.adversary.is_some());
    let uptime = truth.now().since(*truth.tape(index).starts.last().unwrap());

    match condition {
        Condition::Adversary => shown.adversary.is_some() && !is_watched,
        Condition::CutOff => others().any(|other| is_cut(index, other) || is_cut(other, index)),
        Condition::Eclipsed => !peers.is_empty() && peers.iter().all(is_hostile),
        Condition::Alone | Condition::First => peers.is_empty(),
        Condition::Starting => peers.is_empty() && uptime < NEWS,
        Condition::Failing => {
            truth.held_within(Fact::DiskFull(index), STORE_RETRY)
                || truth.held_within(Fact::ChainIsAhead(index), CLOCK_CHECK)
                || keeps_crashing(exam, index)
                || shown.sync.target > shown.height
        }
        Condition::Behind => truth.holds(Fact::KnowsBetterChain(index)) || others().any(is_below),
        Condition::Branch(_) => {
            truth.running().any(|(_, other)| other.ledger().tip().id != real.ledger().tip().id)
                && !peers.is_empty()
        }
        // The claims about the sync status and about links look at these more closely.
        Condition::InSync | Condition::Syncing | Condition::Stuck | Condition::BadLinks => {
            !peers.is_empty()
        }
        Condition::Stalled => truth.holds(Fact::KnowsBetterChain(index)) || !peers.is_empty(),
        Condition::Banned | Condition::Penalized | Condition::Flooding => {
            truth.scenario.is_adversary(index)
        }
        // Nobody sleeps, or pauses a download.
        _ => false,
    }
}

/// A node that is down or frozen has its last values, marked as old, or none.
fn last_values(exam: &mut Examination<'_>, index: u32, shown: &NodeSnapshot) {
    let tape = exam.truth.tape(index);
    let real = tape.tips.last().map(|(_, tip)| (tip.height, tape.balance));
    let values = shown.lasting((shown.height, shown.balance));
    let text = exam.view.snapshot.assessment.status_of(&exam.view.snapshot, shown).text;
    let told = text
        .split_once("block ")
        .map(|(_, height)| height.replace(',', "").parse::<u64>().unwrap());
    let describe = || format!("n{index} ended at {real:?}, but shows {values:?} and \"{text}\"");

    if values == Known::Unknown {
        // Only a watcher can have missed them.
        let is_true = told.is_none()
            && shown.lag == 0
            && (real.is_none() || exam.view.viewer == Viewer::Operator);
        exam.expect(Claim::UnknownValues, is_true, describe);
    } else {
        let is_true = real.is_some_and(|real| {
            values == Known::Old(real) && told.is_none_or(|told| told == real.0)
        });
        exam.expect(Claim::OldValues, is_true, describe);
    }
}
