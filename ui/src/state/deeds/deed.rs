//! The actions whose outcome is worth following, how each shows in a snapshot, and what there is to say about it.

use super::double_spend::Race;
use super::progress::{Progress, Tone};
use super::{is_same, misconduct};
use rumormill_scenario::preset::Fault;
use rumormill_scenario::state::describe_status;
use rumormill_scenario::state::diagnosis::{Assessment, Condition};
use rumormill_scenario::state::model::{
    FaultKind, FaultLine, HostCommand, LinkEnd, Misconduct, Node, Relay, RelayKind, Snapshot, SyncPhase,
};
use rumormill_scenario::values::format;
use std::sync::Arc;
use std::time::Duration;

/// The [note](Relay::note) of a message that the dashboard has published.
const TEST_MESSAGE: &str = "test message";
/// How long to wait for the nodes to recover, or for a message to get everywhere. Another fault may be in the way.
pub(super) const SETTLING: Duration = Duration::from_secs(30);

pub(super) struct Deed {
    /// The time of the snapshot at which the user looked.
    since: Duration,
    kind: Kind,
}

enum Kind {
    /// A message, a payment or a block from this node.
    Sent(u32, RelayKind),
    Misconduct {
        node: u32,
        how: Misconduct,
        ended_at: Option<Duration>,
    },
    DoubleSpend(Race),
    Newcomer(u32),
    Restart(u32),
    Link(u32, u32),
    /// The hashes per second of each node before, and the only node whose speed is to change.
    Speed(Vec<u64>, Option<u32>),
    /// A fault that lasts, with a number above this one.
    Fault {
        after: u32,
        line: Option<FaultLine>,
        ended_at: Option<Duration>,
    },
}

impl Deed {
    /// `None` if the run's answer says all there is.
    pub(super) fn of(command: &HostCommand, snapshot: &Snapshot) -> Option<Self> {
        let kind = match *command {
            HostCommand::Publish(node) => Kind::Sent(node, RelayKind::Message),
            HostCommand::Pay { node, .. } => Kind::Sent(node, RelayKind::Transaction),
            HostCommand::Mine { node, blocks: 1 } => Kind::Sent(node, RelayKind::Block),
            HostCommand::Inject(ref fault) => Kind::of_fault(&fault.kind, snapshot)?,
            HostCommand::Misbehave { node, how, .. } if snapshot.node(node)?.adversary.is_none() => {
                Kind::Misconduct { node, how, ended_at: None }
            }
            HostCommand::DoubleSpend { attacker, attempt, .. } => Kind::DoubleSpend(Race::new(attacker, attempt, snapshot)?),
            HostCommand::Add { node, .. } => Kind::Newcomer(node.unwrap_or(snapshot.next_index())),
            HostCommand::Mining { node, .. } => Kind::Speed(speeds(snapshot), node),
            _ => return None,
        };
        Some(Self { since: snapshot.clock.elapsed, kind })
    }

    /// What the user has sent with it, once that is listed. `earlier` is what they have sent before.
    pub(super) fn find_relay(&self, snapshot: &Snapshot, earlier: &[Arc<Relay>]) -> Option<Arc<Relay>> {
        let Kind::Sent(node, kind) = self.kind else { return None };
        let is_users = |relay: &Relay| match kind {
            RelayKind::Message => relay.note == TEST_MESSAGE,
            RelayKind::Transaction => snapshot.payments.iter().any(|payment| payment.is_kept && relay.key == Some(payment.key())),
            _ => true,
        };
        let is_from_node =
            |relay: &Relay| !relay.has_unknown_start && relay.hops.iter().any(|hop| hop.node == node && hop.from.is_none());
        let is_new = |relay: &Relay| relay.at >= self.since && !earlier.iter().any(|known| is_same(known, relay));

        let mut relays = snapshot.relays.iter();
        relays.find(|relay| relay.kind == kind && is_new(relay) && is_from_node(relay) && is_users(relay)).cloned()
    }

    /// Whether any other kind of deed has had an effect.
    pub(super) fn has_begun(&mut self, snapshot: &Snapshot) -> bool {
        match &mut self.kind {
            Kind::Sent(..) => false,
            Kind::Misconduct { node, .. } => snapshot.node(*node).is_some_and(|node| node.adversary.is_some()),
            Kind::DoubleSpend(race) => race.has_begun(snapshot),
            Kind::Newcomer(node) => snapshot.node(*node).is_some_and(Node::is_running),
            Kind::Restart(node) => snapshot.node(*node).is_some_and(|node| node.is_running() && node.started_at >= self.since),
            Kind::Link(from, to) => snapshot.node(*from).is_some_and(|from| is_connected(from, *to)),
            Kind::Speed(before, _) => *before != speeds(snapshot),
            Kind::Fault { after, line, .. } => {
                *line = snapshot.faults.iter().find(|fault| fault.number > *after).cloned();
                line.is_some()
            }
        }
    }

    /// `None` while the problems and the list of faults tell it. `sent` is the latest thing that the user has sent.
    pub(super) fn progress(
        &mut self,
        snapshot: &Snapshot,
        assessment: &Assessment,
        sent: Option<&Arc<Relay>>,
    ) -> Option<Progress> {
        let now = snapshot.clock.elapsed;
        Some(match &mut self.kind {
            Kind::Sent(..) => of_sent(snapshot, sent?),
            Kind::Misconduct { node, how, ended_at } => misconduct::progress(snapshot, assessment, *node, *how, ended_at)?,
            Kind::DoubleSpend(race) => race.progress(snapshot)?,
            Kind::Newcomer(node) => of_newcomer(snapshot, snapshot.node(*node)?)?,
            Kind::Restart(node) => {
                let node = snapshot.node(*node)?;
                of_return(snapshot, assessment, node, "has restarted", node.started_at)
            }
            Kind::Link(from, to) => {
                let is_up = is_connected(snapshot.node(*from)?, *to);
                let state = if is_up { "are connected" } else { "are no longer connected" };
                Progress::outcome(Tone::Good, format!("{} and {} {state}", snapshot.node_name(*from), snapshot.node_name(*to)))
            }
            Kind::Speed(_, node) => of_speed(snapshot, *node)?,
            Kind::Fault { line, ended_at, .. } => {
                let line = line.as_ref()?;
                if snapshot.faults.iter().any(|active| active.number == line.number) {
                    return None;
                }

                let status = assessment.status();
                let is_well = status.severity.is_none();
                let tone = if is_well { Tone::Good } else { Tone::Busy };
                let is_outcome = is_well || now >= *ended_at.get_or_insert(now) + SETTLING;
                Progress { is_outcome, ..Progress::ongoing(tone, format!("{} is over: {}", line.text, status.text)) }
            }
        })
    }
}

impl Kind {
    fn of_fault(fault: &Fault, snapshot: &Snapshot) -> Option<Self> {
        Some(match *fault {
            Fault::DoubleSpend { attacker, attempt } => Self::DoubleSpend(Race::new(attacker, attempt, snapshot)?),
            Fault::Add { node, .. } => Self::Newcomer(node),
            Fault::Restart(ref nodes) => Self::Restart(nodes.iter(snapshot.next_index()).next()?),
            Fault::Connect { from, to } => Self::Link(from, to),
            Fault::HashPower { node, .. } => Self::Speed(speeds(snapshot), Some(node)),
            Fault::Pay { from, .. } => Self::Sent(from, RelayKind::Transaction),
            Fault::Remove(_) | Fault::Unlink { .. } | Fault::Mine { .. } | Fault::Join(_) => return None,
            _ => Self::Fault { after: snapshot.faults.last().map_or(0, |fault| fault.number), line: None, ended_at: None },
        })
    }
}

fn is_connected(node: &Node, other: u32) -> bool {
    node.peers.iter().any(|peer| peer.is_ready && peer.node == Some(other))
}

fn speed(node: &Node) -> u64 {
    node.mining.filter(|_| node.is_running()).map_or(0, |mining| mining.tries_per_second)
}

fn speeds(snapshot: &Snapshot) -> Vec<u64> {
    snapshot.nodes.iter().map(speed).collect()
}

/// `Your message has reached 8 of 8 nodes in 4 hops, 204 ms`
fn of_sent(snapshot: &Snapshot, relay: &Relay) -> Progress {
    let (seen, running) = relay.seen;
    let mut is_outcome = seen >= running || snapshot.clock.elapsed >= relay.at + SETTLING;
    let mut text = match relay.kind {
        RelayKind::Block => format!("Your block {}", relay.height.unwrap_or_default()),
        RelayKind::Transaction => "Your payment".to_owned(),
        _ => "Your message".to_owned(),
    };

    if snapshot.is_single() {
        let peers = relay.sent_to.len() as u64 + relay.unlisted_receivers;
        text.push_str(&format!(" has gone out to {}", format::plural(peers, "peer", "peers")));
    } else {
        text.push_str(&format!(" has reached {seen} of {running} nodes"));
    }

    if let Some(payment) = snapshot.payments.iter().find(|payment| relay.key == Some(payment.key())) {
        let status = describe_status(&payment.transfer, &payment.status, &|account| snapshot.account_name(account).into_owned());
        text.push_str(&format!(", and {status}"));
        is_outcome = !payment.status.is_open();
    } else if relay.is_timed() && relay.kind != RelayKind::Transaction {
        // One step of the path may stand for many.
        if !relay.path.iter().any(|step| step == Relay::GAP) && relay.path.len() > 1 {
            text.push_str(&format!(", the last after {}", format::plural(relay.path.len() as u64 - 1, "hop", "hops")));
        }
        text.push_str(&format!(", in {}", format::millis(relay.took)));
    }
    Progress { is_outcome, ..Progress::ongoing(Tone::Yours, text) }
}

fn of_newcomer(snapshot: &Snapshot, node: &Node) -> Option<Progress> {
    let Node { name, height, .. } = node;
    if !node.is_running() {
        return None;
    }
    if node.sync.phase == SyncPhase::Synced && node.lag <= 1 {
        return Some(Progress::outcome(Tone::Good, format!("{name} has caught up, and is at block {}", format::exact(*height))));
    }

    let link = match inbound_limit(snapshot, node.index) {
        Some(limit) => format!(" on a link slowed to {}", format::rate(limit)),
        None => String::new(),
    };
    let target = node.sync.target.max(height + node.lag);
    let step = match node.sync.phase {
        _ if node.peers.is_empty() => "connecting".to_owned(),
        SyncPhase::Idle | SyncPhase::Discovering => "shaking hands".to_owned(),
        SyncPhase::Headers => "headers".to_owned(),
        _ => format!("block {} of {}", format::exact(*height), format::exact(target)),
    };
    let progress = Progress::ongoing(Tone::Busy, format!("{name} is syncing{link}: {step}"));
    let is_outcome = node.peers.is_empty() && snapshot.clock.elapsed >= node.started_at + SETTLING;
    Some(Progress { bar: Some((*height, target)), is_outcome, ..progress }.tagged(node.index, step))
}

/// The most bytes a second that a fault lets a peer send to a node.
fn inbound_limit(snapshot: &Snapshot, node: u32) -> Option<u64> {
    if !snapshot.faults.iter().any(|fault| fault.kind == FaultKind::Bandwidth) {
        return None;
    }
    let towards_node = snapshot.links.iter().filter_map(|link| {
        let (there, back) = link.configured?;
        if link.to == LinkEnd::Node(node) { there.bandwidth } else { back.bandwidth.filter(|_| link.from == node) }
    });
    towards_node.max()
}

/// Follows a node back into the network. `event` is what it did at the time `since`.
pub(super) fn of_return(snapshot: &Snapshot, assessment: &Assessment, node: &Node, event: &str, since: Duration) -> Progress {
    let name = &node.name;
    let peers = node.peers.iter().filter(|peer| peer.is_ready).count() as u64;
    let connected = format::plural(peers, "peer", "peers");
    if peers > 0 && assessment.condition(node) == Condition::InSync {
        return Progress::outcome(Tone::Good, format!("{name} {event}, and is back in sync with {connected}"));
    }

    let text = format!("{name} {event}, and has {connected}: {}", assessment.condition(node).word());
    Progress { is_outcome: snapshot.clock.elapsed >= since + SETTLING, ..Progress::ongoing(Tone::Busy, text) }
}

fn of_speed(snapshot: &Snapshot, only: Option<u32>) -> Option<Progress> {
    let all: u64 = snapshot.nodes.iter().map(speed).sum();
    let Some(only) = only else {
        let miners = snapshot.nodes.iter().filter(|node| speed(node) > 0).count() as u64;
        let text = match miners {
            0 => "No node is mining".to_owned(),
            _ => format!("{} mining", format::plural(miners, "node is", "nodes are")),
        };
        return Some(Progress::outcome(Tone::Good, text));
    };

    let node = snapshot.node(only)?;
    let name = &node.name;
    let (text, tag) = match speed(node) {
        0 => (format!("{name} isn't mining"), "not mining".to_owned()),
        // Only a cluster knows all miners.
        _ if snapshot.seed.is_none() => (format!("{name} is mining"), "mining".to_owned()),
        own => {
            let share = format!("{:.0}%", own as f64 * 100.0 / all as f64);
            (format!("{name} has {share} of the hash power"), share)
        }
    };
    Some(Progress::outcome(Tone::Good, text).tagged(only, tag))
}
