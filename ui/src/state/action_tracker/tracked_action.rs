//! The actions whose outcome is worth following, and what there is to say about each.

use super::double_spend::Race;
use super::progress::{Progress, Tone};
use super::{identifies, misconduct, own_fault};
use rumormill_scenario::preset::Misconduct;
use rumormill_scenario::state::control::{CommandEffect, Host, Sent};
use rumormill_scenario::state::describe_status;
use rumormill_scenario::state::diagnosis::{Assessment, Condition};
use rumormill_scenario::state::model::{
    FaultKind, FaultLine, LinkEnd, NodeSnapshot, RelayKind, RelayTrace, Snapshot, SyncPhase,
    SyncStatus, Viewpoint,
};
use rumormill_scenario::values::format;
use std::sync::Arc;
use std::time::Duration;

/// How long to wait for the nodes to recover, or for a message to reach all of them, before
/// reporting the result so far. Another fault may prevent either from happening.
const SETTLING: Duration = Duration::from_secs(30);

/// A user's action whose outcome is being tracked, with the state that is needed to follow it.
pub(super) enum TrackedAction {
    Sent(Sent),
    Misconduct {
        fault: u32,
        node: u32,
        how: Misconduct,
        ended_at: Option<Duration>,
    },
    DoubleSpend(Race),
    Newcomer(u32),
    Restart(u32),
    Link(u32, u32),
    /// A change of mining power: each affected node with its new rate in hashes per second.
    Mining(Vec<(u32, u64)>),
    Fault {
        number: u32,
        line: Option<FaultLine>,
        ended_at: Option<Duration>,
    },
}

impl TrackedAction {
    /// Starts tracking the action that a command began, or returns `None` if the host's answer to
    /// the command leaves nothing to report.
    pub(super) fn of(effect: &CommandEffect) -> Option<Self> {
        Some(match *effect {
            CommandEffect::Nothing | CommandEffect::Recovery | CommandEffect::Ban(_) => {
                return None;
            }
            CommandEffect::Fault(number) => Self::Fault { number, line: None, ended_at: None },
            CommandEffect::Misconduct { fault, node, how } => {
                Self::Misconduct { fault, node, how, ended_at: None }
            }
            CommandEffect::DoubleSpend { fault, attacker, attempt, since } => {
                Self::DoubleSpend(Race::new(fault, attacker, attempt, since))
            }
            CommandEffect::Sent(sent) => Self::Sent(sent),
            CommandEffect::Newcomer(node) => Self::Newcomer(node),
            CommandEffect::Restart(node) => Self::Restart(node),
            CommandEffect::Link(from, to) => Self::Link(from, to),
            CommandEffect::Mining(ref rates) => Self::Mining(rates.clone()),
        })
    }

    /// Returns the current status of the user's action, or `None` while the answer to the command,
    /// the list of problems or the list of faults already describes it. `yours` holds the messages
    /// that the user has sent.
    pub(super) fn progress(
        &mut self,
        snapshot: &Snapshot,
        host: Host,
        assessment: &Assessment,
        yours: &[Arc<RelayTrace>],
    ) -> Option<Progress> {
        let misconduct = if let Self::Misconduct { how, .. } = self { Some(*how) } else { None };

        match self {
            Self::Sent(sent) => {
                Some(of_sent(snapshot, host, yours.iter().rfind(|relay| identifies(*sent, relay))?))
            }
            Self::Misconduct { fault, ended_at, .. }
            | Self::Fault { number: fault, ended_at, .. }
                if host.viewpoint == Viewpoint::OwnNode =>
            {
                let node = snapshot.nodes.first()?;
                if let Some(fault) = listed(snapshot, *fault) {
                    return Some(own_fault::during(node, assessment, fault));
                }

                let since = *ended_at.get_or_insert(snapshot.clock.elapsed);
                let mut progress = own_fault::after(node, assessment, misconduct)?;
                progress.is_outcome |= snapshot.clock.elapsed >= since + SETTLING;
                Some(progress)
            }
            Self::Misconduct { fault, node, how, ended_at } => {
                let node = running(snapshot, *node)?;
                if let Some(fault) = listed(snapshot, *fault) {
                    return Some(misconduct::progress(snapshot, node, *how).during(Some(fault)));
                }

                let since = *ended_at.get_or_insert(snapshot.clock.elapsed);
                node.adversary
                    .is_none()
                    .then(|| of_return(snapshot, assessment, node, "behaves again", since))
            }
            Self::DoubleSpend(race) => race.progress(snapshot),
            Self::Newcomer(node) => Some(of_newcomer(snapshot, running(snapshot, *node)?)),
            Self::Restart(node) => {
                let node = running(snapshot, *node)?;
                Some(of_return(snapshot, assessment, node, "has restarted", node.started_at))
            }
            Self::Link(from, to) => {
                let text = format!(
                    "{} and {} are connected",
                    snapshot.node_name(*from),
                    snapshot.node_name(*to)
                );
                is_connected(snapshot.node(*from)?, *to)
                    .then(|| Progress::outcome(Tone::Good, text))
            }
            Self::Mining(rates) => of_speed(snapshot, host, rates),
            Self::Fault { number, line, ended_at } => {
                if let Some(active) = listed(snapshot, *number) {
                    *line = Some(active.clone());
                    return of_fault(snapshot, active);
                }
                let since = *ended_at.get_or_insert(snapshot.clock.elapsed);
                Some(of_recovery(snapshot, assessment, line.as_ref()?, since))
            }
        }
    }
}

fn running(snapshot: &Snapshot, node: u32) -> Option<&NodeSnapshot> {
    snapshot.node(node).filter(|node| node.is_running())
}

/// Returns the fault with this number, if it is still active.
pub(super) fn listed(snapshot: &Snapshot, number: u32) -> Option<&FaultLine> {
    snapshot.faults.iter().find(|fault| fault.number == number)
}

/// Returns the status line for a fault that kills, pauses or cuts off nodes for a limited time.
/// Returns `None` for other faults, which appear only in the list of faults, so that the message
/// line stays free for problems.
fn of_fault(snapshot: &Snapshot, fault: &FaultLine) -> Option<Progress> {
    let verb = match (fault.kind, fault.until) {
        (FaultKind::Kill, Some(_)) => "killed",
        (FaultKind::Pause, Some(_)) => "paused",
        (FaultKind::Partition, Some(_)) if fault.nodes.len() < snapshot.nodes.len() => "cut off",
        _ => return None,
    };
    let names: Vec<String> =
        fault.nodes.iter().map(|node| snapshot.node_name(*node).into_owned()).collect();
    let text = format!("You {verb} {}", format::enumerate(&names, "nodes"));
    Some(Progress::ongoing(Tone::Busy, text).during(Some(fault)))
}

/// Returns the status of the network's recovery from a fault that ended at the time `since`.
fn of_recovery(
    snapshot: &Snapshot,
    assessment: &Assessment,
    fault: &FaultLine,
    since: Duration,
) -> Progress {
    let status = assessment.status();
    let is_well = status.severity.is_none();
    let tone = if is_well { Tone::Good } else { Tone::Busy };
    let is_outcome = is_well || snapshot.clock.elapsed >= since + SETTLING;
    let text = match fault.nodes[..] {
        [node] if is_well => format!("{} is back, and {}", snapshot.node_name(node), status.text),
        [node] if snapshot.faults.is_empty() => {
            format!("{} is back, but the nodes aren't in sync yet", snapshot.node_name(node))
        }
        _ if is_well => format!("The fault is over, and {}", status.text),
        _ => "The fault is over, but the nodes haven't recovered yet".to_owned(),
    };
    Progress { is_outcome, ..Progress::ongoing(tone, text) }
}

fn is_connected(node: &NodeSnapshot, other: u32) -> bool {
    node.peers.iter().any(|peer| peer.is_ready && peer.node == Some(other))
}

fn speed(node: &NodeSnapshot) -> u64 {
    node.mining.filter(|_| node.is_running()).map_or(0, |mining| mining.tries_per_second)
}

/// Returns the status of a message that the user sent, as in
/// `Your rumor has reached 8 of 8 nodes, the last after 4 hops, in 204 ms`.
fn of_sent(snapshot: &Snapshot, host: Host, relay: &RelayTrace) -> Progress {
    let (seen, running) = relay.seen;
    let mut is_outcome = seen >= running || snapshot.clock.elapsed >= relay.at + SETTLING;
    let mut text = match relay.kind {
        RelayKind::Block => format!("Your block {}", relay.height.unwrap_or_default()),
        RelayKind::Transaction => "Your payment".to_owned(),
        _ => "Your rumor".to_owned(),
    };

    if host.viewpoint.is_single() {
        match relay.sent_to.len() as u64 + relay.unlisted_receivers {
            0 => text.push_str(" hasn't reached a peer yet"),
            peers => text
                .push_str(&format!(" has gone out to {}", format::plural(peers, "peer", "peers"))),
        }
    } else {
        text.push_str(&format!(" has reached {seen} of {running} nodes"));
    }

    if let Some(payment) = snapshot.payments.iter().find(|payment| relay.key == Some(payment.key()))
    {
        let status = describe_status(&payment.transfer, &payment.status, &|account| {
            snapshot.account_name(account).into_owned()
        });
        text.push_str(&format!(", and {status}"));
        is_outcome = !payment.status.is_open();
    } else if relay.is_timed() && relay.kind != RelayKind::Transaction {
        // Count the hops only if the path is complete, because a gap in it may stand for many.
        if !relay.path.iter().any(|step| step == RelayTrace::GAP) && relay.path.len() > 1 {
            text.push_str(&format!(
                ", the last after {}",
                format::plural(relay.path.len() as u64 - 1, "hop", "hops")
            ));
        }
        text.push_str(&format!(", in {}", format::millis(relay.took)));
    }
    Progress { is_outcome, ..Progress::ongoing(Tone::Yours, text) }
}

fn of_newcomer(snapshot: &Snapshot, node: &NodeSnapshot) -> Progress {
    let NodeSnapshot { name, height, .. } = node;
    let sync = node.sync_progress();
    if sync.is_none() && node.sync_status() == SyncStatus::InSync {
        return Progress::outcome(
            Tone::Good,
            format!("{name} has caught up, and is at block {}", format::exact(*height)),
        );
    }

    let link = match inbound_limit(snapshot, node.index) {
        Some(limit) if node.peers.len() > 1 => {
            format!(" on links slowed to {}", format::rate(limit))
        }
        Some(limit) => format!(" on a link slowed to {}", format::rate(limit)),
        None => String::new(),
    };
    let target = sync.map_or(*height, |sync| sync.target);
    let step = match node.download().map(|download| download.phase) {
        _ if node.peers.is_empty() => "connecting".to_owned(),
        None | Some(SyncPhase::Discovering) => "shaking hands".to_owned(),
        Some(SyncPhase::Headers) => "headers".to_owned(),
        _ => format!("block {} of {}", format::exact(*height), format::exact(target)),
    };
    let progress = Progress::ongoing(Tone::Busy, format!("{name} is syncing{link}: {step}"));
    let is_outcome = node.peers.is_empty() && snapshot.clock.elapsed >= node.started_at + SETTLING;
    Progress { bar: Some((*height, target)), is_outcome, ..progress }.tagged(node.index, step)
}

/// Returns the highest bandwidth limit on the links towards a node, in bytes per second, while a
/// bandwidth fault is active.
fn inbound_limit(snapshot: &Snapshot, node: u32) -> Option<u64> {
    if !snapshot.faults.iter().any(|fault| fault.kind == FaultKind::Bandwidth) {
        return None;
    }
    let towards_node = snapshot.links.iter().filter_map(|link| {
        let (there, back) = link.configured?;
        if link.to == LinkEnd::Node(node) {
            there.bandwidth
        } else {
            back.bandwidth.filter(|_| link.from == node)
        }
    });
    towards_node.max()
}

/// Returns the status of a node that is rejoining the network. `event` is what it did at the time
/// `since`, such as `has restarted`.
fn of_return(
    snapshot: &Snapshot,
    assessment: &Assessment,
    node: &NodeSnapshot,
    event: &str,
    since: Duration,
) -> Progress {
    let name = &node.name;
    let peers = node.peers.iter().filter(|peer| peer.is_ready).count() as u64;
    let connected = format::plural(peers, "peer", "peers");
    if peers > 0 && assessment.condition(node) == Condition::InSync {
        return Progress::outcome(
            Tone::Good,
            format!("{name} {event}, and is back in sync with {connected}"),
        );
    }

    let state = if peers == 0 { "has no peers yet" } else { "isn't in sync yet" };
    let text = format!("{name} {event}, but {state}");
    Progress {
        is_outcome: snapshot.clock.elapsed >= since + SETTLING,
        ..Progress::ongoing(Tone::Busy, text)
    }
}

/// Returns the outcome of a change of mining power, or `None` until the nodes report the new
/// `rates`.
fn of_speed(snapshot: &Snapshot, host: Host, rates: &[(u32, u64)]) -> Option<Progress> {
    if rates
        .iter()
        .any(|(node, rate)| running(snapshot, *node).is_some_and(|node| speed(node) != *rate))
    {
        return None;
    }

    let all: u64 = snapshot.nodes.iter().map(speed).sum();
    let [(only, _)] = *rates else {
        let miners = snapshot.nodes.iter().filter(|node| speed(node) > 0).count() as u64;
        let text = match miners {
            0 => "No node is mining".to_owned(),
            _ => format!("{} mining", format::plural(miners, "node is", "nodes are")),
        };
        return Some(Progress::outcome(Tone::Good, text));
    };

    let node = running(snapshot, only)?;
    let name = &node.name;
    let (text, tag) = match speed(node) {
        0 => (format!("{name} isn't mining"), "not mining".to_owned()),
        // Only a cluster knows all miners, so no other host can give a share.
        _ if host.viewpoint != Viewpoint::Cluster => {
            (format!("{name} is mining"), "mining".to_owned())
        }
        own => {
            let share = format!("{:.0}%", own as f64 * 100.0 / all as f64);
            (format!("{name} has {share} of the hash power"), share)
        }
    };
    Some(Progress::outcome(Tone::Good, text).tagged(only, tag))
}
