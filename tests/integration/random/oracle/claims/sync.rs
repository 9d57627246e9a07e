//! Claims about whether a node is in sync.

use super::super::situations::Situation;
use super::super::truth::Fact;
use super::super::views::Viewer;
use super::{CATCHING_UP, Claim, Examination, NEWS, PATIENCE, SAMPLE, Subject};
use rumormill_node::chain::limits::SNAPSHOT_INTERVAL;
use rumormill_node::proto::{State, Time};
use rumormill_scenario::state::Happening;
use rumormill_scenario::state::diagnosis::{describe_sync, unready};
use rumormill_scenario::state::model::{NodeState, Obstacle, ProblemKind, SyncStatus};
use std::time::Duration;

/// A node reports on its download every two seconds, so the wait for more blocks can begin that
/// much after the last one.
const STALL_NOTICED: Duration = PATIENCE.saturating_add(Duration::from_secs(2));

/// A node checks a rival branch for its work every 30 s, and then waits ten more for the peer to
/// leave it.
const RIVALRY: Duration = Duration::from_secs(40).saturating_add(NEWS);

pub(super) fn check(exam: &mut Examination<'_>, subject: Subject<'_>) {
    let Subject { index, shown, .. } = subject;
    let status = shown.sync_status();
    let is_alone = exam.truth.holds(Fact::Alone(index));
    if is_alone || status == SyncStatus::Alone {
        exam.expect_eq(Claim::Alone, index, "alone as", status == SyncStatus::Alone, is_alone);
    }

    match status {
        SyncStatus::InSync => in_sync(exam, subject),
        SyncStatus::Downloading => downloading(exam, subject),
        SyncStatus::Stalled => stalled(exam, subject),
        SyncStatus::CannotFollow => cannot_follow(exam, subject),
        _ => {}
    }
    never_caught_up(exam, subject);
    old_blocks(exam, subject);
    keeps_up(exam, subject);
    speed(exam, subject);
    downloaded(exam, index);
    refused_chains(exam, subject);
    readiness(exam, subject);
}

/// The honest peers that the node has been in touch with for this long.
fn steady_peers(exam: &Examination<'_>, index: u32, time: Duration) -> Vec<u32> {
    let truth = exam.truth;
    let is_steady = |peer: &u32| {
        !truth.scenario.is_adversary(*peer) && truth.has_held_for(Fact::InTouch(index, *peer), time)
    };
    truth.peers(index).into_iter().filter(is_steady).collect()
}

/// Whether a peer has had more work for this long than the node has now.
fn has_been_better(
    exam: &Examination<'_>,
    subject: Subject<'_>,
    peer: u32,
    time: Duration,
) -> bool {
    let work = subject.real.ledger().tip().work;
    exam.truth.tape(peer).tips_since(exam.truth.ago(time)).all(|tip| tip.work > work)
}

fn is_refused(exam: &Examination<'_>, index: u32, peer: u32, within: Duration) -> bool {
    exam.truth.held_within(Fact::FromTheFuture(index, peer), within)
        || exam.truth.held_within(Fact::Rival(index, peer), within)
}

fn in_sync(exam: &mut Examination<'_>, subject: Subject<'_>) {
    let Subject { index, shown, .. } = subject;
    let text = describe_sync(&exam.view.snapshot, shown);
    for peer in steady_peers(exam, index, CATCHING_UP) {
        // `refused_chains` checks the peers whose chain the node has refused.
        if is_refused(exam, index, peer, CATCHING_UP) {
            continue;
        }

        // A peer that is downloading announces only to lower nodes. The node then has only its
        // word, and is excused if it says so.
        let is_excused = exam.truth.held_within(Fact::KnowsBetterChain(peer), CATCHING_UP)
            && !text.contains("in sync");
        let is_true = is_excused || !has_been_better(exam, subject, peer, CATCHING_UP);
        exam.expect(Claim::InSync, is_true, || {
            format!("n{index} says \"{text}\", but n{peer} has long had a better chain")
        });
    }
}

fn never_caught_up(exam: &mut Examination<'_>, Subject { index, shown, real }: Subject<'_>) {
    let truth = exam.truth;
    if truth.scenario.situation != Situation::SlowHeaders
        || real.ledger().tip().height > 0
        || truth.peers(index).is_empty()
    {
        return;
    }

    let snapshot = &exam.view.snapshot;
    let text = describe_sync(snapshot, shown);
    let is_admitted = shown.sync_status() != SyncStatus::InSync
        && shown.sync_progress().is_some_and(|progress| progress.percent != Some(100))
        && unready(snapshot).is_some();
    exam.expect(Claim::NeverCaughtUp, is_admitted, || {
        format!("n{index} has no block yet, and says \"{text}\"")
    });
}

fn old_blocks(exam: &mut Examination<'_>, Subject { index, shown, real }: Subject<'_>) {
    let said = shown.sync.history;
    if said == 0 {
        return;
    }

    let ledger = real.ledger();
    let ids = (1..=ledger.tip().height).filter_map(|height| ledger.at_height(height));
    let lacking = ids.filter(|id| !ledger.has_body(id)).count() as u64;
    // The node may have pruned up to its next snapshot since its last report.
    let is_true = lacking == said || lacking == said + SNAPSHOT_INTERVAL;
    exam.expect(Claim::OldBlocks, is_true, || {
        format!("n{index} is said to lack {said} old blocks, but lacks {lacking}")
    });
}

fn keeps_up(exam: &mut Examination<'_>, subject: Subject<'_>) {
    let truth = exam.truth;
    let Subject { index, shown, real } = subject;
    let honest = steady_peers(exam, index, CATCHING_UP).len();
    let is_outdone = |(other, node): (u32, &State)| {
        !truth.scenario.is_adversary(other) && node.ledger().tip().work > real.ledger().tip().work
    };
    let is_level =
        honest > 0 && honest * 2 >= truth.peers(index).len() && !truth.running().any(is_outdone);
    if is_level && truth.holds(Fact::KnowsBetterChain(index)) {
        let has_stalled = shown.sync_status() == SyncStatus::Stalled;
        exam.expect(Claim::KeepsUp, !has_stalled, || {
            format!("n{index} keeps up with {honest} peers, but shows {:?}", shown.sync)
        });
    }
}

/// When anything last arrived that brings a download forward.
fn last_progress(exam: &Examination<'_>, index: u32) -> Time {
    let tape = exam.truth.tape(index);
    tape.run.last_progress.max(tape.blocks.last().copied().unwrap_or_default())
}

fn downloading(exam: &mut Examination<'_>, Subject { index, shown, .. }: Subject<'_>) {
    if exam.truth.has_held_for(Fact::KnowsBetterChain(index), SAMPLE)
        || shown.state == NodeState::Syncing
    {
        let idle = exam.truth.now().since(last_progress(exam, index));
        exam.expect(Claim::Downloading, idle <= STALL_NOTICED, || {
            format!("n{index} is downloading, after {idle:?} of nothing")
        });
    }
}

fn stalled(exam: &mut Examination<'_>, Subject { index, shown, real }: Subject<'_>) {
    let truth = exam.truth;
    let is_true = match shown.sync_failure() {
        Some(_) => truth.scenario.situation == Situation::PrunedSource,
        None => truth.tape(index).blocks_since(truth.ago(PATIENCE - SAMPLE)) == 0,
    };
    let is_outrun =
        truth.running().any(|(_, other)| other.ledger().tip().height > real.ledger().tip().height);
    // A cluster needs no headers to see that the node is behind. Neither does a node that has never
    // received a block, which goes by what its peers report.
    let needs_no_proof = exam.view.viewer == Viewer::Cluster || truth.tape(index).blocks.is_empty();
    let is_behind =
        truth.held_within(Fact::KnowsBetterChain(index), SAMPLE) || needs_no_proof && is_outrun;
    exam.expect(Claim::Stalled, is_true && is_behind, || {
        format!("n{index} hasn't stalled: {:?}", shown.sync)
    });
}

/// Checks the speed of a download. An average can't exceed the busiest of the last seconds, and
/// means nothing once the blocks have stopped.
fn speed(exam: &mut Examination<'_>, Subject { index, shown, .. }: Subject<'_>) {
    let truth = exam.truth;
    let sync = &shown.sync;
    if sync.blocks_per_second == 0.0 && sync.eta.is_none() {
        return;
    }

    let blocks = &truth.tape(index).blocks;
    let is_too_early = sync.eta.is_some()
        && blocks.first().is_none_or(|first| truth.now().since(*first) < 3 * SAMPLE);
    exam.expect(Claim::Speed, !is_too_early, || {
        format!("n{index} shows {:?} left right after its first block", sync.eta)
    });

    let in_quarter = |start: &Time| {
        blocks.iter().filter(|at| (*start..=*start + SAMPLE / 4).contains(at)).count()
    };
    let recent = truth.tape(index).blocks_since(truth.ago(STALL_NOTICED));
    let is_true = recent > 0
        && blocks.iter().rev().any(|start| {
            sync.blocks_per_second <= 4.0 * in_quarter(start).max(recent as usize) as f64
        });
    exam.expect(Claim::Speed, is_true, || {
        format!(
            "n{index} shows {} blocks/s and {:?}, after {recent} blocks",
            sync.blocks_per_second, sync.eta
        )
    });
}

/// Checks an incident such as "downloaded 120 blocks in 4 s".
fn downloaded(exam: &mut Examination<'_>, index: u32) {
    let truth = exam.truth;
    let view = exam.view;
    let tape = truth.tape(index);
    for incident in view
        .journal
        .iter()
        .filter(|incident| view.only.is_some() && incident.at > truth.ago(SAMPLE))
    {
        let Happening::Downloaded { blocks, time } = incident.what else { continue };
        let after = |at: Time| tape.blocks_since(at + Duration::from_micros(1));
        // The count is a range: blocks of the download's first and last moment may lie outside it,
        // and it may have been interrupted.
        let in_that_time = after(Time(0) + incident.at.since(Time(0) + time))
            .saturating_sub(tape.blocks_since(incident.at));
        let in_this_run = tape.blocks_since(*tape.starts.last().unwrap()) - after(incident.at);
        let is_true = (in_that_time..=in_this_run).contains(&blocks);
        exam.expect(Claim::Downloaded, is_true, || {
            format!("n{index} downloaded {in_that_time} blocks in {time:?}, not {blocks}")
        });
    }
}

fn cannot_follow(exam: &mut Examination<'_>, Subject { index, shown, .. }: Subject<'_>) {
    let truth = exam.truth;
    let peers = truth.peers(index);
    let has_cause = |peer: &&u32| match shown.sync.obstacle {
        Some(Obstacle::Clock { .. }) => truth.held_within(Fact::FromTheFuture(index, **peer), NEWS),
        _ => truth.held_within(Fact::Rival(index, **peer), CATCHING_UP),
    };
    let refused = peers.iter().filter(has_cause).count();
    let is_ahead = |peer: &&u32| truth.held_within(Fact::ClockIsBehind(index, **peer), NEWS);
    let opposed = peers.iter().filter(|peer| has_cause(peer) || is_ahead(peer)).count();
    let is_true = refused > 0
        && opposed * 2 > peers.len()
        && exam.has_problem(&ProblemKind::CannotFollow, shown);
    exam.expect(Claim::CannotFollow, is_true, || {
        format!("n{index} refuses {refused} of {peers:?}, but shows {:?}", shown.sync.obstacle)
    });
}

/// A better chain that the node has long refused is a problem, and decides the status if most peers
/// are on its side.
fn refused_chains(exam: &mut Examination<'_>, subject: Subject<'_>) {
    let truth = exam.truth;
    let Subject { index, shown, .. } = subject;
    let is_from_future = |peer: &u32| {
        truth.has_held_for(Fact::FromTheFuture(index, *peer), CATCHING_UP)
            && has_been_better(exam, subject, *peer, NEWS)
    };
    let is_rival = |peer: &u32| {
        truth.has_held_for(Fact::Rival(index, *peer), RIVALRY)
            && has_been_better(exam, subject, *peer, RIVALRY)
    };
    let mut refused: Vec<u32> =
        steady_peers(exam, index, CATCHING_UP).into_iter().filter(is_from_future).collect();
    refused.extend(steady_peers(exam, index, RIVALRY).into_iter().filter(is_rival));
    if refused.is_empty() {
        return;
    }

    let status = shown.sync_status();
    let is_ahead = |peer: &u32| truth.has_held_for(Fact::ClockIsBehind(index, *peer), CATCHING_UP);
    let is_opposed = |peer: &&u32| {
        refused.contains(peer) || refused.iter().any(is_from_future) && is_ahead(peer)
    };
    let is_most = steady_peers(exam, index, CATCHING_UP).iter().filter(is_opposed).count() * 2
        > truth.peers(index).len();
    let is_shown = status == SyncStatus::CannotFollow
        || !is_most && exam.has_problem(&ProblemKind::PeerNotFollowed, shown);
    exam.expect(Claim::RefusedChain, is_shown, || {
        format!("n{index} is {status:?}, but refuses the chain of {refused:?}")
    });
}

/// `/ready` follows the status, and neither claims nor a minority of peers can change it.
fn readiness(exam: &mut Examination<'_>, Subject { index, shown, real }: Subject<'_>) {
    let truth = exam.truth;
    let may_fail = [Fact::DiskFull(index), Fact::ChainIsAhead(index)]
        .into_iter()
        .any(|fact| truth.held_within(fact, CATCHING_UP));
    if exam.view.viewer != Viewer::Cluster && !may_fail {
        let is_ready = shown.sync_status() == SyncStatus::InSync
            || shown.sync_status() == SyncStatus::Alone && shown.is_first;
        exam.expect_eq(
            Claim::Ready,
            index,
            "ready as",
            unready(&exam.view.snapshot).is_none(),
            is_ready,
        );
    }

    let peers = truth.peers(index);
    let has_proof = |peer: &u32| is_refused(exam, index, *peer, CATCHING_UP);
    let is_ahead = |peer: &u32| truth.held_within(Fact::ClockIsBehind(index, *peer), CATCHING_UP);
    let opposed = peers.iter().filter(|peer| has_proof(peer) || is_ahead(peer)).count();
    let is_outvoted = peers.iter().any(has_proof) && opposed * 2 > peers.len();
    let has_settled = !steady_peers(exam, index, CATCHING_UP).is_empty()
        && !truth.held_within(Fact::KnowsBetterChain(index), NEWS);
    // A cluster also compares the node with those that aren't its peers.
    let is_highest =
        truth.running().all(|(_, other)| other.ledger().tip().height <= real.ledger().tip().height);
    if has_settled && !is_outvoted && (exam.view.only.is_some() || is_highest) {
        exam.expect_eq(Claim::Ready, index, "the status", shown.sync_status(), SyncStatus::InSync);
    }
}
