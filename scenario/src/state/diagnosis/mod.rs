//! Judges a snapshot. Nothing else does: the dashboard, `status` and RPC only show the results.
//!
//! [`diagnose`] lists the problems, each with its cause and remedy. An [`Assessment`] puts each node in its worst [`Condition`], finds
//! the bad links, puts the problems of one incident into one [`ProblemGroup`], and sums up the run in a [`Status`]. `episodes` does the same
//! for events, with the help of a `History` of the snapshots.
//!
//! To avoid false alarms, changes within [`SETTLED`] do not count as disagreement, and two blocks found at the same time are a
//! race until the next block, not a split.

use crate::state::limits::REPUTATION_WINDOW;
use crate::state::model::{
    Ban, ExpectationLine, FaultKind, FaultLine, Node, NodeState, Outbox, Peer, Penalties, Problem, ProblemKind, Severity,
    Snapshot, Subject, Verdict,
};
use crate::values::format;
use rumormill_node::shared_sort::SharedSort;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

mod absence;
mod agreement;
mod assessment;
mod bad_network;
mod block_time;
mod clock;
mod complaints;
mod condition;
pub(super) mod episodes;
mod fork;
mod groups;
mod history;
mod isolation;
mod link_states;
mod links;
pub(super) mod payment_status;
pub(super) mod payment_warnings;
mod payments;
mod peers;
mod readiness;
mod split;
mod status;
mod symptom;
mod sync;

pub(crate) use agreement::partitions;
use agreement::{disagreement, partitioned};
pub use assessment::Assessment;
pub use block_time::block_time;
pub use condition::Condition;
pub use groups::ProblemGroup;
pub(super) use history::History;
pub use isolation::has_no_peers;
pub use link_states::{LinkState, LinkStates, slow_latency};
pub use links::LinkTrouble;
pub use readiness::{CONFIGURATION, CatchUp, OPEN_FILES, RPC_PORT, disabling_failure, unready};
use readiness::{failures, warnings};
pub use status::{Status, health};
use symptom::{Headline, Symptom, report, report_with_keys};
pub use sync::{describe_sync, explain_obstacle};

/// More recent changes may not have reached all nodes yet.
pub const SETTLED: Duration = Duration::from_secs(10);
/// Time that nodes need to connect.
const WARM_UP: Duration = Duration::from_secs(5);
/// Time without a new tip after which a missing miner is reported.
const NO_BLOCK: Duration = Duration::from_secs(30);
/// Minimum loss of reputation to report.
const REPUTATION_LOSS: f64 = 10.0;
/// Minimum number of queued messages to report: far more than one block causes.
const OUTBOX_MESSAGES: u64 = 500;
/// Minimum number of queued bytes to report: several full blocks.
const OUTBOX_BYTES: u64 = 4_000_000;
/// Minimum lag of the run to report.
const MIN_RUN_LAG: Duration = Duration::from_millis(500);
/// A slow round trip on any kind of link.
const SLOW_RTT: Duration = Duration::from_secs(2);
/// Measured links needed to report that all are slow.
const MIN_MEASURED_LINKS: usize = 3;

const CHECK_PROTOCOL: &str = "Check its log, and whether enough of its nodes run";

/// All problems, worst first.
pub fn diagnose(snapshot: &Snapshot) -> Vec<Problem> {
    symptoms(snapshot).into_iter().map(|symptom| symptom.problem).collect()
}

fn symptoms(snapshot: &Snapshot) -> Vec<Symptom> {
    let mut problems = Vec::new();
    absence::nodes_down(snapshot, &mut problems);
    let partitions = partitions(snapshot);
    partitioned(snapshot, &partitions, &mut problems);
    if partitions.len() < 2 {
        disagreement(snapshot, &mut problems);
    }
    sync::syncing(snapshot, &mut problems);
    clock::behind_chain(snapshot, &mut problems);
    overload(snapshot, &mut problems);
    paused(snapshot, &mut problems);
    sync::lagging(snapshot, &partitions, &mut problems);
    isolation::no_peers(snapshot, &mut problems);
    links::report_bad(snapshot, &mut problems);
    unstored(snapshot, &mut problems);
    failures(snapshot, &mut problems);
    payments::reversed(snapshot, &mut problems);
    bans(snapshot, &mut problems);
    reputation(snapshot, &mut problems);
    full_outboxes(snapshot, &mut problems);
    if !snapshot.is_chainless {
        no_miner(snapshot, &mut problems);
    }
    if partitions.len() < 2 {
        chain_stalled(snapshot, &mut problems);
    }
    expectations(snapshot, &mut problems);
    sync::odd_peers(snapshot, &mut problems);
    peers::silent(snapshot, &mut problems);
    peers::flooding(snapshot, &mut problems);
    warnings(snapshot, &mut problems);
    // The sort is stable, so that lines do not jump.
    problems.shared_sort_by_key(|symptom| Reverse(symptom.problem.severity));
    problems
}

fn is_settled(snapshot: &Snapshot, since: Duration) -> bool {
    since.saturating_add(SETTLED) <= snapshot.clock.elapsed
}

/// `1 block behind`
fn behind(blocks: u64) -> String {
    format!("{} behind", format::plural(blocks, "block", "blocks"))
}

/// The time since a moment, as text.
fn time_since(snapshot: &Snapshot, since: Duration) -> String {
    format::duration(snapshot.clock.elapsed.saturating_sub(since))
}

/// The keys that show something in the Peers view, once the node of the problem is selected.
fn in_peers(what: &str) -> String {
    format!("Press 3 to see {what}")
}

/// The same for its log.
fn in_log(snapshot: &Snapshot, what: &str) -> String {
    format!("Press {} to see {what}", if snapshot.is_single() { "8" } else { "8 and →" })
}

/// `fault #2, 17 s left`
fn fault_label(snapshot: &Snapshot, fault: &FaultLine) -> String {
    let left = fault.time_left(snapshot.clock.elapsed);
    let left = left.map(|left| format!(", {} left", format::duration(left))).unwrap_or_default();
    format!("fault #{}{left}", fault.number)
}

/// The keys that undo a fault. Whether `u` does depends on later changes, which a snapshot doesn't list.
const fn undo_keys(snapshot: &Snapshot) -> &'static str {
    if snapshot.controls.faults { "To undo it: 7, then Enter on it" } else { "" }
}

fn paused(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    for node in snapshot.nodes.iter().filter(|node| node.is_running()) {
        if let Some(fault) = snapshot.active_fault(FaultKind::Pause, node.index) {
            let keys = undo_keys(snapshot);
            let lag = if node.lag > 0 { format!(", {}", behind(node.lag)) } else { String::new() };
            let text = format!("{} paused by {}{lag}", node.name, fault_label(snapshot, fault));
            report_with_keys(problems, ProblemKind::NodePaused, Severity::Warning, Subject::Node(node.index), text, keys);
        }
    }
}

/// Missed expectations with their positions.
fn missed_expectations(snapshot: &Snapshot) -> impl Iterator<Item = (usize, &ExpectationLine)> {
    snapshot.expectations.iter().enumerate().filter(|(_, line)| line.verdict == Verdict::Missed)
}

fn expectations(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    for (position, line) in missed_expectations(snapshot) {
        let measured = if line.measured.is_empty() { String::new() } else { format!(" (measured: {})", line.measured) };
        let text = format!("missed: {}{measured}", line.text);
        report(problems, ProblemKind::ExpectationMissed(position), Severity::Warning, Subject::Cluster, text);
    }
}

fn overload(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let load = &snapshot.load;
    if load.lag >= MIN_RUN_LAG {
        let cpu = load.cpu_percent.map(|percent| format!(", CPU {percent:.0}%")).unwrap_or_default();
        let slower = if snapshot.controls.speed { ", or press - to slow down the run" } else { "" };
        let late = format::millis(load.lag);
        let text =
            format!("this machine is overloaded: run fewer nodes{slower}. The run is {late} late{cpu}, and all nodes look slow");
        report(problems, ProblemKind::Overload, Severity::Warning, Subject::Cluster, text)
            .headline(format!("this machine is overloaded, so the run is {late} late"), &format!("Run fewer nodes{slower}"));
        return;
    }
    let measured = || snapshot.links.iter().filter(|link| !link.cut).filter_map(|link| Some((link.rtt?, link.configured)));
    // A delay that the preset or a fault sets is no sign of a slow machine.
    let is_slow = measured().all(|(rtt, configured)| {
        let (there, back) = configured.unwrap_or_default();
        [there.latency, there.jitter, back.latency, back.jitter].into_iter().fold(rtt, Duration::saturating_sub) >= SLOW_RTT
    });
    let mut rtts: Vec<_> = measured().map(|(rtt, _)| rtt).collect();
    if rtts.len() >= MIN_MEASURED_LINKS && is_slow {
        rtts.sort_unstable();
        let median = format::millis(rtts[rtts.len() / 2]);
        let text = format!("every link is slow, median RTT {median}: suspect this machine, not the nodes");
        report(problems, ProblemKind::SlowLinks, Severity::Warning, Subject::Cluster, text)
            .headline(format!("this machine may be overloaded: every link is slow, about {median}"), "");
    }
}

fn unstored(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    // Nodes of older versions do not report failures.
    let is_affected = |node: &&Node| node.is_running() && node.unstored_blocks > 0 && node.failures.is_empty();
    for node in snapshot.nodes.iter().filter(is_affected) {
        let blocks = format::plural(node.unstored_blocks, "block", "blocks");
        let text = format!("{} cannot store {blocks}, which stay in memory", node.name);
        let keys = in_log(snapshot, "the reason");
        report_with_keys(problems, ProblemKind::Unstored, Severity::Warning, Subject::Node(node.index), text, &keys);
    }
}

/// Reports each banned peer once, regardless of the number of nodes that banned it.
fn bans(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let mut bans: BTreeMap<&str, Vec<(&Node, &Ban)>> = BTreeMap::new();
    for node in &snapshot.nodes {
        for ban in node.bans.iter().filter(|ban| ban.until > snapshot.clock.elapsed) {
            bans.entry(&ban.id).or_default().push((node, ban));
        }
    }
    for (id, banned_by) in bans {
        let (node, ban) = banned_by[0];
        // A node knows no name for a peer that it has never met.
        let name = snapshot.nodes.iter().find(|other| other.id == id).map_or(&ban.name, |banned| &banned.name);
        let more = if banned_by.len() > 1 { format!(" and {} more", banned_by.len() - 1) } else { String::new() };
        let left = isolation::time_left(snapshot, ban);
        let unban = if snapshot.controls.faults { ", and n to end one" } else { "" };
        let text = format!("{name} banned by {}{more} for another {left}: {}", node.name, ban.reason);
        let keys = in_peers(&format!("the bans{unban}"));
        let severity = if banned_by.iter().all(|(_, ban)| ban.is_by_user) { Severity::Notice } else { Severity::Warning };
        report_with_keys(problems, ProblemKind::Banned(id.to_owned()), severity, Subject::Node(node.index), text, &keys)
            .headline(format!("{name} is banned ({}) by {}{more}", ban.reason, node.name), &format!("The ban ends in {left}"));
    }
}

/// The recent penalties of a peer, newest first.
fn recent_penalties(snapshot: &Snapshot, peer: &Peer) -> impl Iterator<Item = Penalties> {
    let since = snapshot.clock.elapsed.saturating_sub(REPUTATION_WINDOW);
    let listed = peer.reputation_history.iter().filter(|change| change.delta < 0.0);
    let listed = listed.map(|change| Penalties { at: change.at, reason: change.reason.clone(), count: 1, loss: -change.delta });
    listed.chain(peer.unlisted_penalties.iter().cloned()).filter(move |penalties| penalties.at >= since)
}

/// Reports each peer with falling reputation once, regardless of the number of nodes that penalized it.
fn reputation(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let mut penalized: BTreeMap<&str, Vec<(&Node, &Peer, f64)>> = BTreeMap::new();
    for node in &snapshot.nodes {
        for peer in &node.peers {
            let loss: f64 = recent_penalties(snapshot, peer).map(|penalties| penalties.loss).sum();
            if loss >= REPUTATION_LOSS {
                penalized.entry(&peer.id).or_default().push((node, peer, loss));
            }
        }
    }
    for penalized_by in penalized.values() {
        let lowest = penalized_by.iter().min_by(|a, b| a.1.reputation.total_cmp(&b.1.reputation));
        let Some((node, peer, loss)) = lowest else { continue };
        let mut reasons: Vec<(String, u64)> = Vec::new();
        for penalties in recent_penalties(snapshot, peer) {
            match reasons.iter_mut().find(|(reason, _)| *reason == penalties.reason) {
                Some((_, count)) => *count = count.saturating_add(penalties.count),
                None => reasons.push((penalties.reason, penalties.count)),
            }
        }
        let reason = |(reason, count): &(String, u64)| match count {
            1 => reason.clone(),
            count => format!("{reason} ({count} times)"),
        };
        let latest = reasons.first().map(|(reason, _)| reason.clone()).unwrap_or_default();
        let reasons = reasons.iter().take(2).map(reason).collect::<Vec<_>>().join(", ");
        let more = if penalized_by.len() > 1 { format!(" and {} more", penalized_by.len() - 1) } else { String::new() };
        let text = format!("{} lost {loss:.0} reputation at {}{more}: {reasons}", peer.name, node.name);
        let subject = Subject::Peer { node: node.index, connection: peer.connection };
        report(problems, ProblemKind::LowReputation, Severity::Warning, subject, text)
            .headline(format!("{} is penalized ({latest}) by {}{more}", peer.name, node.name), "");
    }
}

fn full_outboxes(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    for node in &snapshot.nodes {
        for peer in &node.peers {
            let Outbox { messages, bytes, .. } = peer.outbox;
            if messages >= OUTBOX_MESSAGES || bytes >= OUTBOX_BYTES {
                let queued = format!("{} messages ({}) queued", format::count(messages), format::bytes(bytes));
                let cause = "It reads slowly or its link has little bandwidth";
                let text = format!("{} cannot keep up with {}: {queued}. {cause}", peer.name, node.name);
                let subject = Subject::Peer { node: node.index, connection: peer.connection };
                let headline = format!("{} can't keep up: {} wait for it at {}", peer.name, format::bytes(bytes), node.name);
                report(problems, ProblemKind::FullOutbox, Severity::Warning, subject, text).headline(headline, cause);
            }
        }
    }
}

/// Whether blocks come from a protocol's requests, so that mining is no remedy for a chain that stands still.
fn is_driven_by_protocol(snapshot: &Snapshot) -> bool {
    let has_decided = snapshot.nodes.iter().any(|node| node.has_built_blocks || node.final_height.is_some());
    (has_decided || snapshot.sequence.is_some()) && snapshot.nodes.iter().all(|node| node.mining.is_none())
}

fn no_miner(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let running = || snapshot.nodes.iter().filter(|node| node.is_running());
    let has_miner = running().any(|node| node.mining.is_some_and(|mining| mining.tries_per_second > 0));
    let Some(since) = running().map(|node| node.tip_since).max() else { return };
    // External peers may mine.
    if !has_miner && snapshot.external_peers.is_empty() && since.saturating_add(NO_BLOCK) <= snapshot.clock.elapsed {
        let time = time_since(snapshot, since);
        let (text, cause, advice) = if is_driven_by_protocol(snapshot) {
            let text = format!("no new block for {time}: the protocol has built none. {CHECK_PROTOCOL}");
            (text, "the protocol is idle".to_owned(), CHECK_PROTOCOL)
        } else {
            let text = format!("no node is mining: no new block for {time}. Start a node that mines");
            let cause = absence::describe_lost_miners(&snapshot.lost_miners());
            (text, cause.unwrap_or_else(|| "no node is mining".to_owned()), "Start a node that mines")
        };
        report(problems, ProblemKind::NoMiner, Severity::Warning, Subject::Cluster, text)
            .headline(format!("{cause}: no new block for {time}"), advice);
    }
}

/// No node has had a new block for much longer than the block time.
fn chain_stalled(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    let running: Vec<_> = snapshot.nodes.iter().filter(|node| node.is_running()).collect();
    if running.iter().all(|node| clock::clock_failure(node).is_some()) {
        return; // Reported by `behind_chain`.
    }
    let stalls: Option<Vec<_>> = running.iter().map(|node| node.stall.filter(|_| node.state == NodeState::Ok)).collect();
    let Some((stall, since)) =
        stalls.and_then(|stalls| Some((*stalls.first()?, running.iter().map(|node| node.tip_since).max()?)))
    else {
        return;
    };
    let tries = running.iter().filter(|node| !node.is_paused).filter_map(|node| Some(node.mining?.tries_per_second));
    let tries = tries.fold(0, u64::saturating_add);
    if tries == 0 && snapshot.external_peers.is_empty() {
        return; // Reported by `no_miner`.
    }
    // How long the miners need on average, if that explains it.
    let needed =
        stall.hashes.map(|hashes| Duration::from_secs(hashes / tries.max(1))).filter(|time| *time > stall.block_time * 2);
    let (headline, cause) = match (stall.ahead, needed, stall.hashes) {
        (Some(ahead), ..) => (
            "the chain is ahead of the clock",
            format!(
                "the last blocks are {} ahead of the clock, and none can follow before that time. Check the clock of this machine",
                format::duration(ahead)
            ),
        ),
        _ if is_driven_by_protocol(snapshot) => {
            ("the protocol is idle", format!("the protocol has built none. {CHECK_PROTOCOL}"))
        }
        _ if tries == 0 => (
            "no miner is in reach",
            "no node here mines, and the peers send none. Start mining, or connect to other nodes".to_owned(),
        ),
        (_, Some(needed), Some(hashes)) => (
            "the difficulty is too high for the miners",
            format!(
                "it takes {} hashes, for which the miners need {} on average. Start more miners, or request a block every few seconds \
                 (RPC method mining_mine), which lowers the difficulty",
                format::count(hashes),
                format::duration(needed)
            ),
        ),
        _ => ("the miners have left", "the miners of the last blocks have left. Start others".to_owned()),
    };
    let expected = match stall.block_time {
        time if time < Duration::from_secs(1) => format::millis(time),
        time => format::duration(time + Duration::from_millis(500)),
    };
    let time = time_since(snapshot, since);
    let text = format!("no new block for {time}, expected every {expected}: {cause}");
    report(problems, ProblemKind::ChainStalled, Severity::Warning, Subject::Cluster, text)
        .headline(format!("{headline}: no new block for {time}"), &Headline::of_text(&cause).advice);
}

#[cfg(test)]
mod tests;
