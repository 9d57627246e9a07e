//! Each problem has a cause, and each lasting fault a problem.

use super::super::situations::Situation;
use super::super::truth::Fact;
use super::super::views::Viewer;
use super::{CATCHING_UP, Claim, Examination, NEWS, SAMPLE, Subject};
use rumormill_node::proto::Failure;
use rumormill_scenario::state::model::{
    self, NodeSnapshot, Peer, Problem, ProblemKind, SyncStatus,
};
use std::time::Duration;

/// A node retries a failed write after five seconds, and saving its addresses after ten.
pub(super) const STORE_RETRY: Duration = Duration::from_secs(10).saturating_add(SAMPLE);
/// A node looks at a wrong clock once a second, and is read as often.
pub(super) const CLOCK_CHECK: Duration = SAMPLE.saturating_mul(3);
/// A chain has stalled after this many block times.
const STALLED_BLOCKS: u64 = 12;
/// A missing miner is reported after this time without a block.
const NO_BLOCK: Duration = Duration::from_secs(30);
/// A node that kept crashing, or a link that kept dropping, has recovered once it has held for this
/// long.
const RECOVERY: Duration = Duration::from_secs(60);
const CRASHES: &str = "process";

pub(super) const fn blamed(problem: &Problem) -> Option<u32> {
    match problem.subject {
        model::ProblemSubject::Node(node) | model::ProblemSubject::Peer { node, .. } => Some(node),
        model::ProblemSubject::Cluster => None,
    }
}

pub(super) fn causes_exist(exam: &mut Examination<'_>) {
    for problem in &exam.view.snapshot.problems {
        let has_cause = match blamed(problem) {
            Some(node) if exam.truth.scenario.is_adversary(exam.index(node)) => None,
            Some(node) => node_has_cause(exam, problem, node),
            None => cluster_has_cause(exam, problem),
        };
        if let Some(has_cause) = has_cause {
            exam.expect(Claim::ProblemCause, has_cause, || {
                format!("there is no cause for \"{}\"", problem.text)
            });
        }
    }
}

pub(super) fn end_with_their_causes(exam: &mut Examination<'_>) {
    for group in exam.view.snapshot.assessment.problems() {
        let problem = &group.problem;
        if blamed(problem).is_none_or(|node| !exam.truth.scenario.is_adversary(exam.index(node))) {
            exam.expect(Claim::ProblemEnds, has_recent_cause(exam, problem), || {
                format!("{problem:?} has outlasted its cause")
            });
        }
    }

    if exam.view.viewer == Viewer::Cluster && !exam.view.snapshot.faults.is_empty() {
        let mut problems = exam.view.snapshot.assessment.problems().iter();
        let fault = problems.find(|group| {
            matches!(group.problem.kind, ProblemKind::NodeDown | ProblemKind::NodePaused)
        });
        exam.expect(Claim::AskedFor, fault.is_none(), || {
            format!("the preset has asked for {fault:?}")
        });
    }
}

/// Returns whether a problem's cause exists, or ended only recently. The match is exhaustive, so
/// that a new kind of problem doesn't compile without a rule.
fn has_recent_cause(exam: &Examination<'_>, problem: &Problem) -> bool {
    use ProblemKind::*;
    let truth = exam.truth;
    let shown = blamed(problem);
    let node = shown.map_or(0, |node| exam.index(node));
    let mut all = 0..truth.scenario.nodes;

    match problem.kind {
        Syncing | Warned(_) | PaymentReversed(_) | NodePaused | SyncPaused
        | ExpectationMissed(_) | Overload => false,
        NodeDown => truth.node(node).is_none() || truth.holds(Fact::Paused(node)),
        NoMiner | ChainStalled | TipsDisagree => cluster_has_cause(exam, problem) == Some(true),
        Partition => was_disturbed(exam, NEWS),
        LinkDropping(_) | SlowLinks => was_disturbed(exam, RECOVERY) || has_unanswered_ping(exam),
        // A paused node reports nothing new, so its other problems may stay.
        _ if truth.held_within(Fact::Paused(node), NEWS) => true,
        Banned(ref id) => !id.parse().is_ok_and(|id| truth.peers(node).contains(&truth.index(&id))),
        LowReputation | FullOutbox | PeerFlooding => {
            all.any(|peer| {
                truth.scenario.is_adversary(peer) || truth.scenario.situation.is_liar(peer)
            }) || was_disturbed(exam, CATCHING_UP)
        }
        SyncStalled => {
            truth.held_within(Fact::KnowsBetterChain(node), NEWS)
                || was_disturbed(exam, CATCHING_UP)
        }
        CannotFollow | ClockDiffers => {
            let mut facts = all.flat_map(|peer| {
                [Fact::ClocksDiffer, Fact::FromTheFuture, Fact::Rival].map(|it| it(node, peer))
            });
            facts.any(|fact| truth.held_within(fact, CATCHING_UP)) || was_disturbed(exam, NEWS)
        }
        Lagging | NoPeers | Unstored | Failure(_) | PeerNotFollowed | UnprovenHeight
        | PeerSilent => node_has_cause(exam, problem, shown.unwrap()) != Some(false),
    }
}

/// Whether any link has been down or impaired within some time.
fn was_disturbed(exam: &Examination<'_>, time: Duration) -> bool {
    let truth = exam.truth;
    let mut contacts = truth.tapes.iter().flat_map(|tape| &tape.diary.contacts);
    contacts.any(|contact| contact.at >= truth.ago(time))
        || truth
            .scenario
            .edges
            .iter()
            .any(|(one, other)| !truth.has_held_for(Fact::InTouch(*one, *other), time))
}

fn has_unanswered_ping(exam: &Examination<'_>) -> bool {
    let mut pings = exam
        .truth
        .tapes
        .iter()
        .flat_map(|tape| tape.run.wires.values())
        .filter_map(|wire| wire.ping);
    pings.any(|(_, sent)| sent < exam.truth.ago(SAMPLE))
}

pub(super) fn keeps_crashing(exam: &Examination<'_>, node: u32) -> bool {
    let tape = exam.truth.tape(node);
    tape.diary.kills.len() >= 3 && tape.starts.last() >= Some(&exam.truth.ago(RECOVERY))
}

/// Returns whether a problem about a node has a cause. Returns `None` if other claims cover the
/// problem, or if it is dated and says nothing about the present.
fn node_has_cause(exam: &Examination<'_>, problem: &Problem, shown: u32) -> Option<bool> {
    let truth = exam.truth;
    let index = exam.index(shown);
    // Bans and reversed payments stay listed even after their node has gone.
    if matches!(problem.kind, ProblemKind::Banned(_) | ProblemKind::PaymentReversed(_)) {
        return None;
    }
    let Some(node) = truth.node(index) else { return Some(problem.kind == ProblemKind::NodeDown) };
    let peer = match problem.subject {
        model::ProblemSubject::Peer { connection, .. } => {
            Some(exam.peer_index(exam.view.snapshot.node(shown)?.peer(connection)?))
        }
        _ => None,
    };
    // Over a disturbed link, the last news may be older than any tolerance.
    let is_current = peer.is_none_or(|peer| truth.has_held_for(Fact::InTouch(index, peer), NEWS));
    let is_higher = |other: u32| {
        truth
            .node(other)
            .is_some_and(|other| other.ledger().tip().height > node.ledger().tip().height)
    };

    Some(match (&problem.kind, peer) {
        (ProblemKind::PeerSilent, Some(peer)) => {
            let mut wires =
                truth.tape(index).run.wires.values().filter(|wire| truth.index(&wire.peer) == peer);
            wires.any(|wire| wire.ping.is_some())
        }
        (ProblemKind::NodeDown, _) => false,
        (ProblemKind::NodePaused, _) => truth.holds(Fact::Paused(index)),
        _ if truth.holds(Fact::Paused(index)) || !is_current => return None,
        (ProblemKind::NoPeers, _) => truth.holds(Fact::Alone(index)),
        (ProblemKind::Lagging, _) => {
            truth.holds(Fact::KnowsBetterChain(index)) || (0..truth.scenario.nodes).any(is_higher)
        }
        (ProblemKind::Failure(part), _) if part == CRASHES => keeps_crashing(exam, index),
        (ProblemKind::Failure(part), _) if part == Failure::SYNC => {
            truth.scenario.situation == Situation::PrunedSource
        }
        (ProblemKind::Failure(part), _) if part == Failure::CLOCK => {
            truth.held_within(Fact::ChainIsAhead(index), CLOCK_CHECK)
        }
        (ProblemKind::Failure(_) | ProblemKind::Unstored, _) => {
            truth.held_within(Fact::DiskFull(index), STORE_RETRY)
        }
        (ProblemKind::ClockDiffers, Some(peer)) => {
            truth.held_within(Fact::ClocksDiffer(index, peer), NEWS)
        }
        (ProblemKind::PeerNotFollowed, Some(peer)) => {
            truth.held_within(Fact::FromTheFuture(index, peer), NEWS)
                || truth.held_within(Fact::Rival(index, peer), CATCHING_UP)
        }
        (ProblemKind::UnprovenHeight, Some(peer)) => {
            let is_dishonest =
                truth.scenario.is_adversary(peer) || truth.scenario.situation.is_liar(peer);
            is_dishonest
                || truth
                    .tape(peer)
                    .tips_since(truth.ago(NEWS))
                    .any(|tip| tip.height > node.ledger().tip().height)
        }
        _ => return None,
    })
}

/// Returns whether a problem about the whole cluster has a cause, or `None` if other claims cover
/// it.
fn cluster_has_cause(exam: &Examination<'_>, problem: &Problem) -> Option<bool> {
    let truth = exam.truth;
    let seen =
        || truth.running().filter(|(index, _)| exam.view.only.is_none_or(|only| only == *index));
    let is_still_for =
        |time| seen().all(|(index, _)| truth.tape(index).tips_since(truth.ago(time)).count() == 1);

    Some(match problem.kind {
        ProblemKind::NoMiner => {
            seen().all(|(_, node)| node.mining().is_none()) && is_still_for(NO_BLOCK - SAMPLE)
        }
        ProblemKind::ChainStalled => is_still_for(NO_BLOCK - SAMPLE),
        ProblemKind::TipsDisagree => seen().any(|(_, one)| {
            seen().any(|(_, other)| one.ledger().tip().id != other.ledger().tip().id)
        }),
        // No simulation is overloaded.
        ProblemKind::Overload => false,
        _ => return None,
    })
}

pub(super) fn faults_are_shown(
    exam: &mut Examination<'_>,
    Subject { index, shown, real }: Subject<'_>,
) {
    let truth = exam.truth;
    let tape = truth.tape(index);
    let uptime = truth.now().since(*tape.starts.last().unwrap());

    if truth.has_held_for(Fact::Alone(index), NEWS) && uptime >= NEWS {
        let is_shown = exam.has_problem(&ProblemKind::NoPeers, shown);
        exam.expect(Claim::FaultShown, is_shown, || {
            format!("n{index} has no peers, and no problem")
        });
    }

    let crashes = tape.diary.kills.iter().filter(|at| **at > truth.ago(RECOVERY)).count();
    if crashes >= 3 && tape.diary.stops.is_empty() && exam.view.viewer == Viewer::Node {
        let is_shown = exam.has_problem(&ProblemKind::Failure(CRASHES.to_owned()), shown);
        exam.expect(Claim::CrashLoop, is_shown, || {
            format!("n{index} has crashed {crashes} times, and has no problem")
        });
    }

    let has_new_block = tape.tips_since(truth.ago(SAMPLE)).count() > 1;
    if truth.has_held_for(Fact::DiskFull(index), 2 * SAMPLE) && has_new_block && uptime > SAMPLE {
        let is_shown = exam.has_problem(&ProblemKind::Failure(Failure::STORE.to_owned()), shown);
        exam.expect(Claim::FaultShown, is_shown, || {
            format!("n{index} can't store a block, and has no problem")
        });
    }

    if truth.has_held_for(Fact::ChainIsAhead(index), CLOCK_CHECK) && uptime > SAMPLE {
        let kind = ProblemKind::Failure(Failure::CLOCK.to_owned());
        let is_shown = exam.view.snapshot.problems.iter().any(|problem| problem.kind == kind);
        exam.expect(Claim::ClockBehindChain, is_shown, || {
            format!("the chain of n{index} is ahead of its clock, without a problem")
        });
    }

    let limit = Duration::from_millis(STALLED_BLOCKS * real.ledger().spec().block_time_ms)
        .max(NO_BLOCK)
        + SAMPLE;
    if truth.scenario.miners.is_empty()
        && truth
            .running()
            .all(|(other, _)| truth.now().since(*truth.tape(other).starts.last().unwrap()) > limit)
    {
        let is_about_blocks = |problem: &Problem| {
            matches!(problem.kind, ProblemKind::NoMiner | ProblemKind::ChainStalled)
        };
        let is_shown = exam.view.snapshot.problems.iter().any(is_about_blocks)
            || truth.held_within(Fact::Paused(index), limit);
        exam.expect(Claim::FaultShown, is_shown, || {
            "the chain stands still without a problem".to_owned()
        });
    }

    for peer in shown.peers.iter().filter(|peer| peer.is_ready) {
        let other = exam.peer_index(peer);
        if truth.has_held_for(Fact::ClocksDiffer(index, other), NEWS)
            && truth.has_held_for(Fact::InTouch(index, other), NEWS)
        {
            let kinds = [
                ProblemKind::ClockDiffers,
                ProblemKind::PeerNotFollowed,
                ProblemKind::CannotFollow,
            ];
            let is_shown = kinds.iter().any(|kind| exam.has_problem(kind, shown));
            exam.expect(Claim::Clock, is_shown, || {
                format!("n{index} doesn't say that the clock of n{other} differs")
            });
            clock_offset(exam, index, shown, peer);
        }

        let is_liar =
            truth.scenario.situation.is_liar(other) && !truth.scenario.is_adversary(other);
        if is_liar
            && truth.has_held_for(Fact::InTouch(index, other), CATCHING_UP)
            && shown.sync_status() == SyncStatus::InSync
        {
            let is_shown = exam.has_problem(&ProblemKind::UnprovenHeight, shown);
            exam.expect(Claim::UnprovenHeight, is_shown, || {
                format!("n{index} doesn't say that n{other} has proved nothing")
            });
        }
    }
}

/// Checks a problem such as "n2 reports a clock 5m 00s ahead of n0's".
fn clock_offset(exam: &mut Examination<'_>, index: u32, shown: &NodeSnapshot, peer: &Peer) {
    let truth = exam.truth;
    let other = exam.peer_index(peer);
    let real = (truth.tape(other).run.clock_skew_ms - truth.tape(index).run.clock_skew_ms) / 1_000;
    let Some(offset) = peer.clock_offset else { return };
    // The node reads the peer's clock from a message that was on its way for a while.
    let is_close = offset.abs_diff(real) <= NEWS.as_secs();
    exam.expect(Claim::ClockOffset, is_close, || {
        format!("n{index} has n{other}'s clock {offset} s ahead instead of {real} s")
    });

    let subject = model::ProblemSubject::Peer { node: shown.index, connection: peer.connection };
    let mut problems = exam.view.snapshot.problems.iter();
    if let Some(problem) = problems
        .find(|problem| problem.kind == ProblemKind::ClockDiffers && problem.subject == subject)
    {
        let side = if real > 0 { " ahead of " } else { " behind " };
        exam.expect(Claim::ClockOffset, problem.text.contains(side), || {
            format!("the offset is {real} s: {}", problem.text)
        });
    }
}
