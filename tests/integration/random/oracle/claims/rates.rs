//! Claims about rates, and about how long ago an address worked.

use super::super::situations::Situation;
use super::super::truth::Fact;
use super::super::wiretap::Wire;
use super::{Claim, Examination, SAMPLE, Subject};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Time};
use rumormill_scenario::state::model::{DialState, NodeSnapshot, SyncStatus};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

/// Rates of traffic are averages of this many seconds.
const SECONDS: u32 = 5;
/// By then, a steady download has delivered at least three batches.
const WARM_UP: Duration = Duration::from_secs(7);
/// The time left appears a few batches later, once they have confirmed the speed.
const ESTIMATE_DELAY: Duration = Duration::from_secs(25);
/// The share by which the time left may be off, because the estimate ignores small changes of the
/// speed.
const ESTIMATE_ERROR: f64 = 0.5;
/// The seconds by which the time left may be rounded, even near the end.
const ESTIMATE_ROUNDING: f64 = 5.0;
/// The share by which a smoothed speed may differ from the mean, because the first batch has
/// a different size from the rest.
const SMOOTHING_ERROR: f64 = 0.1;

pub(super) fn check(exam: &mut Examination<'_>, subject: Subject<'_>) {
    traffic(exam, Claim::Rate, subject.index, subject.shown);
    let view = exam.view;
    if let Some(snapshot) = &view.while_attaching {
        traffic(exam, Claim::FirstRate, subject.index, &snapshot.nodes[0]);
    }
    steady_speed(exam, subject);
    last_successes(exam, subject);
}

fn uptime(exam: &Examination<'_>, index: u32) -> Duration {
    exam.truth.now().since(*exam.truth.tape(index).starts.last().unwrap())
}

fn traffic(exam: &mut Examination<'_>, claim: Claim, index: u32, shown: &NodeSnapshot) {
    let truth = exam.truth;
    let window = SECONDS * SAMPLE;
    // After a start or a pause, the average covers fewer seconds.
    if uptime(exam, index) <= window + SAMPLE
        || truth.held_within(Fact::Paused(index), window + SAMPLE)
    {
        return;
    }

    // A single reading gives no rate, and the view has to admit that.
    if shown.lacks_rates {
        let is_true = claim == Claim::FirstRate && shown.rate() == (0, 0);
        exam.expect(claim, is_true, || {
            format!("n{index} has no rates, and shows {:?}", shown.rate())
        });
        return;
    }

    let run = &truth.tape(index).run;
    let start = truth.ago(window);
    let mut by_peer: BTreeMap<NodeId, u64> = BTreeMap::new();
    for peer in &shown.peers {
        if let Some(wire) = run.wires.get(&ConnectionId(peer.connection)) {
            *by_peer.entry(wire.peer).or_default() += peer.rate.0;
        }
    }

    for (peer, rate) in by_peer {
        let wires: Vec<&Wire> = run.all_wires().filter(|wire| wire.peer == peer).collect();
        let real = rate_since(&wires, start);
        let has_reconnected = wires.iter().filter(|wire| wire.last_input > start).count() > 1;
        let claim = if has_reconnected { Claim::RateAcrossConnections } else { claim };
        exam.expect(claim, real.contains(&rate), || {
            let other = truth.index(&peer);
            format!("n{index} shows {rate} bytes a second from n{other} instead of {real:?}")
        });
    }

    let (rate_in, rate_out) = shown.rate();
    let wires: Vec<&Wire> = run.all_wires().collect();
    let real = rate_since(&wires, start);
    exam.expect(Claim::NodeRate, real.contains(&rate_in), || {
        format!("n{index} shows that it receives {rate_in} bytes a second instead of {real:?}")
    });

    let sent = &truth.tape(index).tallies.last().unwrap().sent_by_time;
    if let Some((before, now)) = sent.get(&start).zip(sent.get(&truth.now())) {
        let real = (now - before) / u64::from(SECONDS);
        exam.expect(Claim::NodeRate, rate_out.abs_diff(real) <= wires.len() as u64, || {
            format!("n{index} shows that it sends {rate_out} bytes a second instead of {real}")
        });
    }
}

/// Returns the bounds of the bytes a second that have arrived on some connections since `start`.
fn rate_since(wires: &[&Wire], start: Time) -> RangeInclusive<u64> {
    // What arrived at the very moment of a reading may be on either side of it, and the rate of
    // each connection is rounded before they are added up.
    let rounding = wires.len().saturating_sub(1) as u64;
    let least = mean_rate(wires, start + Duration::from_micros(1));
    least.saturating_sub(rounding)..=mean_rate(wires, start) + rounding
}

fn mean_rate(wires: &[&Wire], start: Time) -> u64 {
    let mut bytes = 0;
    for wire in wires {
        let first = wire.parts.partition_point(|(at, _)| *at < start);
        bytes += wire.parts[first..].iter().map(|(_, bytes)| bytes).sum::<u64>();
    }
    (bytes as f64 / f64::from(SECONDS)).round() as u64
}

/// A limited download arrives in batches. Its speed is the mean over whole batches, even in the
/// pauses between them.
fn steady_speed(exam: &mut Examination<'_>, Subject { index, shown, .. }: Subject<'_>) {
    let truth = exam.truth;
    if truth.scenario.situation != Situation::SteadyDownload
        || shown.sync_status() != SyncStatus::Downloading
    {
        return;
    }
    let [first, .., last] = truth.tape(index).blocks[..] else { return };
    if truth.now().since(first) < WARM_UP {
        return;
    }

    let before_last_batch = truth.tape(index).blocks.partition_point(|at| *at + SAMPLE < last);
    let real = before_last_batch as f64 / last.since(first).as_secs_f64();
    let speed = shown.sync.blocks_per_second;
    let is_true = (speed / real - 1.0).abs() <= SMOOTHING_ERROR;
    exam.expect(Claim::SteadySpeed, is_true, || {
        format!("n{index} shows {speed} blocks/s instead of {real}")
    });

    let left = shown.missing_blocks() as f64 / real;
    let eta = shown.sync.eta;
    let is_true = match eta {
        Some(eta) => (eta.as_secs_f64() - left).abs() <= left * ESTIMATE_ERROR + ESTIMATE_ROUNDING,
        None => truth.now().since(first) < ESTIMATE_DELAY,
    };
    exam.expect(Claim::SteadySpeed, is_true, || {
        format!("n{index} shows {eta:?} left instead of {left} s")
    });
}

/// An address has worked for as long as the node there was a peer, whichever side had dialed.
fn last_successes(exam: &mut Examination<'_>, Subject { index, shown, .. }: Subject<'_>) {
    let truth = exam.truth;
    let Some(book) = &shown.address_book else { return };
    let passed = exam.view.snapshot.clock.elapsed.saturating_sub(book.at);

    for other in 0..truth.scenario.nodes {
        let was_peer_within = |time: Duration| truth.held_within(Fact::InTouch(index, other), time);
        let whole_run = uptime(exam, index).saturating_sub(SAMPLE);
        if !was_peer_within(whole_run) {
            continue;
        }

        let address = truth.simulation.address_of(other as usize).to_string();
        for entry in book
            .entries
            .iter()
            .filter(|entry| entry.address == address && entry.state != DialState::Connected)
        {
            let is_true = entry
                .last_success
                .is_some_and(|age| !was_peer_within((age + passed).saturating_sub(SAMPLE)));
            exam.expect(Claim::LastSuccess, is_true, || {
                format!("n{index} had n{other} as a peer later than {entry:?} says")
            });
        }
    }
}
