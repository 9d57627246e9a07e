//! A run that can't keep up, and a chain that stands still.

use super::Survey;
use super::finding::{Finding, StallCause};
use super::readiness::clock_failure;
use crate::state::model::{NodeSnapshot, NodeState, Snapshot};
use std::time::Duration;

/// Time without a new tip after which a missing miner is reported.
const NO_BLOCK: Duration = Duration::from_secs(30);
/// How far a run must fall behind its schedule before the machine is reported as overloaded.
pub(super) const MIN_RUN_LAG: Duration = Duration::from_millis(500);
/// The round-trip time at which any kind of link counts as slow.
const SLOW_RTT: Duration = Duration::from_secs(2);
/// The fewest links with a measured round trip that are needed to report that all links are slow.
const MIN_MEASURED_LINKS: usize = 3;

/// Finds an overloaded machine, or else a network whose links are all slow.
pub(super) fn slowness(snapshot: &Snapshot) -> Option<Finding<'_>> {
    if snapshot.load.lag >= MIN_RUN_LAG {
        return Some(Finding::Overload);
    }

    let mut rtts = Vec::new();
    for link in snapshot.links.iter().filter(|link| !link.cut) {
        let Some(rtt) = link.rtt else { continue };
        // A delay that the preset or a fault sets doesn't count.
        let (there, back) = link.configured.unwrap_or_default();
        let delays = [there.latency, there.jitter, back.latency, back.jitter];
        let unexplained = delays.into_iter().fold(rtt, Duration::saturating_sub);
        if unexplained < SLOW_RTT {
            return None;
        }
        rtts.push(rtt);
    }
    rtts.sort_unstable();
    (rtts.len() >= MIN_MEASURED_LINKS).then(|| Finding::SlowLinks(rtts[rtts.len() / 2]))
}

impl Snapshot {
    /// Returns whether a custom protocol builds the blocks, so that mining is no remedy for a
    /// stalled chain.
    pub(super) fn is_driven_by_protocol(&self) -> bool {
        let has_decided =
            self.nodes.iter().any(|node| node.has_built_blocks || node.final_height.is_some());
        (has_decided || self.sequence.is_some())
            && self.nodes.iter().all(|node| node.mining.is_none())
    }
}

/// Finds a chain that has stopped growing, with the likely cause.
pub(super) fn stalled_chain<'a>(
    Survey { snapshot, sides, .. }: &Survey<'a>,
) -> Option<Finding<'a>> {
    let running: Vec<&NodeSnapshot> =
        snapshot.nodes.iter().filter(|node| node.is_running()).collect();
    let since = running.iter().map(|node| node.tip_since).max()?;
    let tries = running
        .iter()
        .filter(|node| !node.is_paused)
        .map(|node| hash_rate(node))
        .fold(0, u64::saturating_add);

    // Blame the lack of a miner only if there are no external peers, which might mine.
    if tries == 0 && snapshot.external_peers.is_empty() {
        let is_overdue =
            !snapshot.is_chainless && since.saturating_add(NO_BLOCK) <= snapshot.clock.elapsed;
        let has_paused_miner = running.iter().any(|node| hash_rate(node) > 0);
        return (is_overdue && !has_paused_miner)
            .then_some(Finding::NoBlocks(since, StallCause::NoMiner));
    }

    // Otherwise, report a stall only if every node says so, and no split or clock failure explains
    // it.
    let has_other_finding =
        sides.is_some() || running.iter().all(|node| clock_failure(node).is_some());
    if has_other_finding
        || running.iter().any(|node| node.stall.is_none() || node.state != NodeState::Ok)
    {
        return None;
    }

    let stall = running[0].stall?;
    let needed = stall.hashes.and_then(|hashes| hashes.checked_div(tries)).map(Duration::from_secs);
    let why = match (stall.ahead, needed) {
        (Some(ahead), _) => StallCause::Clock(ahead),
        (_, Some(needed)) if needed > stall.block_time.saturating_mul(2) => {
            StallCause::Difficulty(needed)
        }
        _ => StallCause::Unknown,
    };
    Some(Finding::NoBlocks(since, why))
}

fn hash_rate(node: &NodeSnapshot) -> u64 {
    node.mining.map_or(0, |mining| mining.tries_per_second)
}
