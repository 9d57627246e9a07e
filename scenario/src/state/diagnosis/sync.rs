//! Whether a node is in sync, and why not.
//!
//! Once a node has caught up with a peer, only verified headers decide that. What peers merely claim, about their height or their clock,
//! then leads to a notice at most.

use super::absence::is_unreachable;
use super::condition::own_condition;
use super::readiness::is_alone;
use super::symptom::{Headline, Symptom};
use super::{behind, has_no_peers, in_peers, is_settled, report, report_with_keys, time_since};
use crate::state::model::{
    FaultKind, Node, NodeState, Obstacle, Peer, ProblemKind, RunKind, Severity, Snapshot, Subject, SyncPhase, SyncStatus,
};
use crate::state::topics::sync::is_searching;
use crate::values::format::{self, exact};
use std::time::Duration;

const CORRECT_CLOCK: &str = "Correct the clock that is wrong";

impl Node {
    /// The first status that applies.
    pub fn sync_status(&self) -> SyncStatus {
        let sync = &self.sync;
        if !self.is_running() {
            SyncStatus::NotRunning
        } else if self.is_paused || sync.phase == SyncPhase::Paused {
            SyncStatus::Paused
        } else if self.sync_failure().is_some() {
            SyncStatus::Stalled
        } else if is_alone(self) {
            SyncStatus::Alone
        } else if sync.obstacle.is_some() {
            SyncStatus::CannotFollow
        } else if sync.stalled_since.is_some() {
            SyncStatus::Stalled
        } else if self.state == NodeState::Lagging {
            SyncStatus::Behind
        } else if self.is_downloading() {
            SyncStatus::Downloading
        } else {
            SyncStatus::InSync
        }
    }

    /// The number of blocks that it is known to lack.
    pub fn missing_blocks(&self) -> u64 {
        self.sync.target.saturating_sub(self.height).max(self.lag)
    }

    fn is_downloading(&self) -> bool {
        match self.sync.phase {
            _ if self.state == NodeState::Syncing => true,
            SyncPhase::Synced | SyncPhase::Idle => false,
            // Anyone can claim a better chain, so that changes nothing for a node that had the whole one.
            _ if self.awaits_headers() => !self.is_first && !self.sync.was_complete,
            _ => true,
        }
    }

    /// Whether it asks for the headers of a chain that a peer has only claimed so far.
    pub(super) fn awaits_headers(&self) -> bool {
        is_searching(self.sync.phase) && self.sync.target <= self.height
    }
}

/// The [status](Node::sync_status) of a node in a few words, such as `syncing: 753 of 2,000`.
pub fn describe_sync(snapshot: &Snapshot, node: &Node) -> String {
    let height = exact(node.height);
    let missing = node.missing_blocks();
    let target = exact(node.height.saturating_add(missing));
    let at_block = if snapshot.is_chainless { String::new() } else { format!(" at block {height}") };

    match node.sync_status() {
        SyncStatus::InSync | SyncStatus::Downloading if let Some(since) = node.outdated_since => {
            format!("no news for {}{}", time_since(snapshot, since), last_at_block(snapshot, node))
        }
        SyncStatus::InSync if snapshot.is_chainless => "running".to_owned(),
        SyncStatus::InSync => {
            match node.peers.iter().filter(|peer| has_unproven_lead(snapshot, node, peer)).map(|peer| peer.height).max() {
                Some(reported) => format!("at block {height}; a peer reports {}", exact(reported)),
                None => format!("in sync{at_block}"),
            }
        }
        SyncStatus::Downloading => match node.sync.phase {
            SyncPhase::State => format!("syncing the state: {}%", node.sync.state.unwrap_or(0)),
            _ if missing == 0 && node.awaits_headers() => "syncing: looking for a longer chain".to_owned(),
            SyncPhase::Headers => format!("syncing headers: {}", exact(node.sync.headers)),
            _ if missing == 0 => "syncing a branch with more work".to_owned(),
            _ => format!("syncing: {height} of {target}"),
        },
        SyncStatus::Stalled if missing == 0 => format!("stalled{at_block}"),
        SyncStatus::Stalled => format!("stalled at block {height} of {target}"),
        SyncStatus::Behind => format!("behind: at block {height} of {target}"),
        SyncStatus::Alone if missing > 0 => format!("alone{at_block}, {} behind", exact(missing)),
        SyncStatus::Alone => format!("alone{at_block}"),
        SyncStatus::CannotFollow => match node.sync.obstacle {
            Some(Obstacle::FinalBlock { .. }) => "stuck: its peers lack its final block".to_owned(),
            _ => "stuck: its clock is behind its peers'".to_owned(),
        },
        SyncStatus::Paused if node.is_paused => format!("paused{at_block}"),
        SyncStatus::Paused => format!("sync paused at block {height}"),
        SyncStatus::NotRunning if node.is_silent && !is_unreachable(snapshot, node) => {
            format!("no answer for {}", time_since(snapshot, node.state_since))
        }
        SyncStatus::NotRunning => format!("{}{}", own_condition(snapshot, node).word(), last_at_block(snapshot, node)),
    }
}

/// `, last at block 936`, if that is known.
fn last_at_block(snapshot: &Snapshot, node: &Node) -> String {
    match node.lasting(node.height).last() {
        Some(height) if !snapshot.is_chainless => format!(", last at block {}", exact(height)),
        _ => String::new(),
    }
}

/// The cause and the remedy for a node that cannot follow its peers.
pub fn explain_obstacle(snapshot: &Snapshot, node: &Node) -> Option<String> {
    Some(match node.sync.obstacle? {
        Obstacle::FinalBlock { fork, .. } => {
            let cause = format!("their chain left its own after block {}, and lacks its final block", exact(fork));
            if snapshot.kind == RunKind::Experiment {
                format!("{cause}. Check how the protocol makes blocks final")
            } else {
                format!("{cause}. If they are right, stop it and run `rumormill store clear-finality`")
            }
        }
        Obstacle::Clock { ahead, .. } => {
            format!("their blocks are {} ahead of its clock. {CORRECT_CLOCK}", format::duration(ahead))
        }
        _ => return None,
    })
}

pub(super) fn syncing(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    // `failures` reports the blocks that the peers have dropped.
    for node in snapshot.nodes.iter().filter(|node| node.sync_failure().is_none()) {
        let name = &node.name;
        let subject = Subject::Node(node.index);
        let missing = format::plural(node.missing_blocks(), "block", "blocks");
        let from = node.sync.from.as_deref().map(|name| format!(" from {name}")).unwrap_or_default();

        match node.sync_status() {
            SyncStatus::CannotFollow if let Some(explanation) = explain_obstacle(snapshot, node) => {
                let text = format!("{name} is stuck, and cannot follow its peers: {explanation}");
                let cause = match node.sync.obstacle {
                    Some(Obstacle::FinalBlock { .. }) => format!("{name}'s peers lack its final block"),
                    _ => format!("{name}'s clock is behind those of its peers"),
                };
                report(problems, ProblemKind::CannotFollow, Severity::Warning, subject, text)
                    .headline(format!("{cause}, so it's stuck"), &Headline::of_text(&explanation).advice);
            }
            SyncStatus::Paused if !node.is_paused => {
                let lag = if node.lag > 0 { format!(", {}", behind(node.lag)) } else { String::new() };
                let text = format!("{name} has its sync paused{lag}: the RPC method sync_resume continues it");
                report(problems, ProblemKind::SyncPaused, Severity::Warning, subject, text)
                    .headline(format!("{name} has its sync paused{lag}"), "The RPC method sync_resume continues it");
            }
            SyncStatus::Stalled if let Some(since) = node.sync.stalled_since => {
                let stalled = format!("{name} sync stalled at {} for {}", node.height, time_since(snapshot, since));
                let what = if node.missing_blocks() > 0 { missing } else { "a branch with more work".to_owned() };
                let text = format!("{stalled}: {what} missing, nothing arrives{from}");
                report_with_keys(problems, ProblemKind::SyncStalled, Severity::Warning, subject, text, &in_peers("its peers"))
                    .headline(format!("nothing arrives{from}, so {name} has stalled at block {}", exact(node.height)), "");
            }
            SyncStatus::Downloading if node.state == NodeState::Syncing => {
                let speed = match (node.sync.speed().map(format::decimal), node.sync.eta) {
                    (Some(speed), Some(eta)) => format!("{speed}/s, {}", format::time_left(eta)),
                    (Some(speed), None) => format!("{speed}/s"),
                    (None, _) => "speed not known yet".to_owned(),
                };
                let text = format!("{name} syncing{from}: {missing} missing, {speed}");
                // The headers come from that peer, but the blocks may not.
                report(problems, ProblemKind::Syncing, Severity::Notice, subject, text)
                    .headline(format!("{name} is syncing: {missing} missing, {speed}"), "");
            }
            _ => {}
        }
    }
}

pub(super) fn lagging(snapshot: &Snapshot, partitions: &[Vec<&Node>], problems: &mut Vec<Symptom>) {
    for node in snapshot.nodes.iter().filter(|node| node.state == NodeState::Lagging && node.adversary.is_none()) {
        let ahead = node.peers.iter().filter(|peer| peer.height > node.height).count();
        let is_cut_off = partitions.len() > 1 && ahead == 0 && !node.peers.is_empty();
        let is_paused = node.sync.phase == SyncPhase::Paused || snapshot.active_fault(FaultKind::Pause, node.index).is_some();
        let is_stuck = matches!(node.sync_status(), SyncStatus::CannotFollow | SyncStatus::Stalled);
        // Each of these is a problem of its own.
        if is_paused || is_stuck || has_no_peers(snapshot, node) || is_cut_off {
            continue;
        }

        let (cause, keys) = match (ahead, node.peers.len()) {
            (0, 0) => ("it has no peers".to_owned(), String::new()),
            (0, _) => ("its peers report nothing newer; it needs another peer".to_owned(), String::new()),
            (_, 1) => ("its only peer has newer blocks, but none arrive".to_owned(), in_peers("it")),
            (1, peers) => (format!("1 of its {peers} peers has newer blocks, but none arrive"), in_peers("them")),
            (_, peers) => (format!("{ahead} of its {peers} peers have newer blocks, but none arrive"), in_peers("them")),
        };
        // A watcher does not know for how long the node was behind before it looked.
        let time = match snapshot.kind {
            RunKind::Watch => String::new(),
            _ => format!(" for {}", time_since(snapshot, node.state_since)),
        };
        let text = format!("{} is {}{time}: {cause}", node.name, behind(node.lag));
        let (headline, advice) = match ahead {
            0 => (format!("no peer of {} has the new blocks", node.name), "It needs another peer"),
            _ => (format!("new blocks don't reach {}", node.name), ""),
        };
        report_with_keys(problems, ProblemKind::Lagging, Severity::Warning, Subject::Node(node.index), text, &keys)
            .headline(format!("{headline}, so it's {}", behind(node.lag)), advice);
    }
}

/// Notices about peers that don't keep a node from being in sync.
pub(super) fn odd_peers(snapshot: &Snapshot, problems: &mut Vec<Symptom>) {
    for node in snapshot.nodes.iter().filter(|node| node.adversary.is_none()) {
        let status = node.sync_status();
        if matches!(status, SyncStatus::CannotFollow | SyncStatus::Paused) {
            continue;
        }

        notice(problems, ProblemKind::PeerNotFollowed, node, |peer| refused_chain(node, peer));
        notice(problems, ProblemKind::ClockDiffers, node, |peer| other_clock(node, peer));
        if status == SyncStatus::InSync {
            notice(problems, ProblemKind::UnprovenHeight, node, |peer| unproven_height(snapshot, node, peer));
        }
    }
}

/// Reports the first peer that `describe` has a text and a headline for, and counts the others.
fn notice(problems: &mut Vec<Symptom>, kind: ProblemKind, node: &Node, describe: impl Fn(&Peer) -> Option<(String, Headline)>) {
    let mut described = node.peers.iter().filter_map(|peer| Some((peer, describe(peer)?)));
    let Some((peer, (text, headline))) = described.next() else { return };

    let text = match described.count() {
        0 => text,
        more => format!("{text} ({} too)", format::plural(more as u64, "other peer", "other peers")),
    };
    let subject = Subject::Peer { node: node.index, connection: peer.connection };
    report(problems, kind, Severity::Notice, subject, text).headline = Some(headline);
}

fn refused_chain(node: &Node, peer: &Peer) -> Option<(String, Headline)> {
    let refusal = format!("{} refuses the blocks of {}", node.name, peer.name);
    Some(match peer.obstacle? {
        Obstacle::Clock { ahead, .. } => {
            let ahead = format::duration(ahead);
            let headline = format!("{}'s blocks are {ahead} ahead, so {} refuses them", peer.name, node.name);
            (format!("{refusal}: they are {ahead} in the future. Check its clock"), Headline::new(headline, CORRECT_CLOCK))
        }
        Obstacle::FinalBlock { fork, .. } => {
            let headline = format!("{}'s chain lacks the final block of {}", peer.name, node.name);
            (format!("{refusal}: they branch off after block {}, below a final block", exact(fork)), Headline::new(headline, ""))
        }
        _ => return None,
    })
}

fn other_clock(node: &Node, peer: &Peer) -> Option<(String, Headline)> {
    // `refused_chain` has more to say about such a peer.
    if peer.obstacle.is_some() {
        return None;
    }

    let offset = peer.clock_offset?;
    let difference = format::duration(Duration::from_secs(offset.unsigned_abs()));
    let (side, slower, faster) =
        if offset > 0 { ("ahead of", &node.name, &peer.name) } else { ("behind", &peer.name, &node.name) };
    let cause = format!("{} reports a clock {difference} {side} {}'s", peer.name, node.name);
    Some((format!("{cause}, so {slower} will refuse new blocks from {faster}"), Headline::new(cause, CORRECT_CLOCK)))
}

/// Whether a peer has long been ahead by its own account, and the node has no proof that it is right or wrong.
fn has_unproven_lead(snapshot: &Snapshot, node: &Node, peer: &Peer) -> bool {
    let is_refused = matches!(peer.obstacle, Some(Obstacle::Clock { .. } | Obstacle::FinalBlock { has_more_work: true, .. }));
    !is_refused && peer.height > node.height && peer.ahead_since.is_some_and(|since| is_settled(snapshot, since))
}

fn unproven_height(snapshot: &Snapshot, node: &Node, peer: &Peer) -> Option<(String, Headline)> {
    if peer.obstacle.is_some() || !has_unproven_lead(snapshot, node, peer) {
        return None;
    }
    let claim = format!("{} reports block {}", peer.name, exact(peer.height));
    let headline = Headline::new(format!("{claim} to {} without proof", node.name), "");
    Some((format!("{claim}, but has not shown {} a better chain", node.name), headline))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::diagnosis::unready;
    use crate::testing::run::{Run, id};
    use rumormill_node::proto::{Condition, ConnectionId, Direction, Event, PeerCondition};

    /// The offset of a peer's clock, and why its chain is refused.
    type Report = (Option<i64>, Option<Obstacle>);

    const GOOD: Report = (None, None);
    const AHEAD: Report = (Some(300), None);
    const FROM_THE_FUTURE: Report = (Some(300), Some(Obstacle::Clock { height: 180, ahead: Duration::from_secs(300) }));
    const HEAVIER_RIVAL: Report = (None, Some(Obstacle::FinalBlock { fork: 9, has_more_work: true }));
    const LIGHTER_RIVAL: Report = (None, Some(Obstacle::FinalBlock { fork: 9, has_more_work: false }));

    /// The status of a node with these peers, and why it isn't ready.
    fn judge(peers: &[Report]) -> (SyncStatus, Option<String>) {
        let mut run = Run::new(1);
        let mut condition = Condition::default();
        for (number, (clock_offset, obstacle)) in (1..).zip(peers) {
            run.connect_end(100, 0, id(number), number.into(), Direction::Outbound);
            let mut peer = PeerCondition::new(ConnectionId(number.into()));
            peer.clock_offset = *clock_offset;
            peer.obstacle = *obstacle;
            condition.peers.push(peer);
        }
        run.sync(200, 0, SyncPhase::Synced, 0, 0);

        let stats = Event::TrafficStats {
            peers: Vec::new(),
            duplicates: 0,
            mempool: 0,
            mempool_bytes: 0,
            messages: Vec::new(),
            peer_bandwidth: None,
            condition,
            next_block: None,
        };
        run.event(1_000, 0, stats);
        let snapshot = run.snapshot(1_100);
        (snapshot.nodes[0].sync_status(), unready(&snapshot))
    }

    #[test]
    fn claims_and_a_minority_leave_a_node_ready() {
        for peers in [&[AHEAD; 3][..], &[FROM_THE_FUTURE, GOOD], &[HEAVIER_RIVAL, AHEAD], &[LIGHTER_RIVAL; 2]] {
            assert_eq!(judge(peers), (SyncStatus::InSync, None), "{peers:?}");
        }
    }

    #[test]
    fn node_that_cannot_follow_most_peers_names_the_remedy() {
        for (peers, remedy) in [
            (&[FROM_THE_FUTURE, FROM_THE_FUTURE, GOOD][..], "Correct the clock"),
            (&[AHEAD, FROM_THE_FUTURE], "Correct the clock"),
            (&[HEAVIER_RIVAL], "final"),
        ] {
            let (status, reason) = judge(peers);
            assert_eq!(status, SyncStatus::CannotFollow, "{peers:?}");
            assert!(reason.as_ref().is_some_and(|reason| reason.contains(remedy)), "{reason:?}");
        }
    }
}
