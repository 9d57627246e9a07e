//! Claims that explain one peer.

use super::super::overheard;
use super::super::wiretap::Wire;
use super::{Claim, Examination, NEWS, Subject};
use rumormill_scenario::limits::CAPTURED_NODES;
use rumormill_scenario::state::model::{Peer, PeerTrouble, ReputationCause};
use std::collections::BTreeMap;
use std::time::Duration;

/// Nodes report in whole milliseconds how long a peer has been quiet.
const ROUNDING: Duration = Duration::from_millis(1);
/// The five seconds that a rate is the average of.
const RATE_WINDOW: Duration = Duration::from_secs(5);

pub(super) fn check(exam: &mut Examination<'_>, subject: Subject<'_>, peer: &Peer, wire: &Wire) {
    last_heard(exam, subject.index, peer, wire);
    kinds(exam, subject.index, peer, wire);
    conversation(exam, subject.index, peer, wire);
    reputation_terms(exam, subject.index, peer, wire);
    trouble(exam, subject, peer, wire);
}

fn last_heard(exam: &mut Examination<'_>, index: u32, peer: &Peer, wire: &Wire) {
    let shown = peer.heard_at.map(|at| exam.view.snapshot.clock.elapsed.saturating_sub(at));
    let real = exam.truth.now().since(wire.last_input);
    let is_true = shown.is_some_and(|shown| shown.abs_diff(real) <= ROUNDING);
    exam.expect(Claim::LastHeard, is_true, || {
        format!("n{index} last heard {} {shown:?} ago instead of {real:?}", peer.name)
    });
}

fn kinds(exam: &mut Examination<'_>, index: u32, peer: &Peer, wire: &Wire) {
    let shown: BTreeMap<&str, (u64, u64)> = peer
        .kinds
        .iter()
        .flat_map(|kinds| kinds.iter())
        .map(|row| (&*row.kind, row.bytes))
        .collect();
    let real = wire
        .kinds
        .iter()
        .filter(|(_, bytes)| **bytes != (0, 0))
        .map(|(kind, bytes)| (*kind, *bytes))
        .collect();
    exam.expect_eq(Claim::TrafficByKind, index, "the bytes by kind", shown, real);
}

fn conversation(exam: &mut Examination<'_>, index: u32, peer: &Peer, wire: &Wire) {
    // What reaches a paused node is captured before the node reads it.
    if index != overheard::NODE || exam.truth.applied.paused.contains(&index) {
        return;
    }
    if exam.truth.ids.len() > CAPTURED_NODES as usize {
        return;
    }

    let heard = exam.truth.overheard.connections.get(&peer.connection);
    if heard.is_none_or(|heard| !heard.has_gap) {
        let real = wire
            .kinds
            .iter()
            .filter(|(_, bytes)| bytes.0 > 0)
            .map(|(kind, bytes)| (*kind, bytes.0))
            .collect();
        exam.expect_eq(
            Claim::Conversation,
            index,
            "the captured bytes by kind",
            heard.map(|heard| &heard.kinds),
            Some(&real),
        );
    }
}

fn reputation_terms(exam: &mut Examination<'_>, index: u32, peer: &Peer, wire: &Wire) {
    let hundredths = |points: f64| (points * 100.0).round() as i64;
    let sum: i64 = peer.reputation_terms.iter().map(|term| hundredths(term.points)).sum();
    exam.expect_eq(
        Claim::Reputation,
        index,
        "the sum of the terms",
        sum,
        hundredths(peer.reputation),
    );

    let mut shown = BTreeMap::new();
    for term in &peer.reputation_terms {
        match &term.cause {
            ReputationCause::Conduct { reason, count } => {
                shown.insert(reason.to_string(), (*count, hundredths(term.points)));
            }
            // The view admits that it has missed changes.
            ReputationCause::Unknown => return,
            ReputationCause::Cap | ReputationCause::Decay => {}
        }
    }
    if let Some(real) = exam.truth.tape(index).run.conduct.get(&wire.peer) {
        exam.expect_eq(Claim::ReputationTerms, index, "the reasons", &shown, real);
    }
}

fn trouble(
    exam: &mut Examination<'_>,
    Subject { index, shown, real }: Subject<'_>,
    peer: &Peer,
    wire: &Wire,
) {
    let truth = exam.truth;
    let other = truth.index(&wire.peer);
    match exam.view.snapshot.peer_trouble(shown, peer) {
        Some(PeerTrouble::Behind(blocks)) if !truth.scenario.is_adversary(other) => {
            let pinged = wire.round_trip.map_or(wire.opened, |(sent, _)| sent);
            let since = truth.ago(truth.now().since(pinged) + NEWS);
            let height = real.ledger().tip().height;
            let is_true =
                truth.tape(other).tips_since(since).any(|tip| tip.height + blocks <= height);
            exam.expect(Claim::PeerBehind, is_true, || {
                format!("n{index} at {height} calls n{other} {blocks} blocks behind")
            });
        }
        Some(PeerTrouble::Flooding(rate)) => {
            let wires = truth.tape(index).run.all_wires().filter(|other| other.peer == wire.peer);
            let arrivals = wires.flat_map(|wire| &wire.arrivals);
            let recent = arrivals.filter(|at| **at >= truth.ago(RATE_WINDOW + NEWS)).count() as u64;
            exam.expect(Claim::Traffic, recent >= rate, || {
                format!("n{index} says that n{other} sends {rate} messages a second")
            });
        }
        _ => {}
    }
}
