//! Puts each finding into words. A sentence names a cause only if it was observed, and otherwise
//! the symptom.

use super::finding::{Barrier, Finding, Isolation, MinorityFork, StallCause};
use super::payment_status::describe_payment;
use super::{LinkTrouble, behind, time_since};
use crate::state::control::Capability;
use crate::state::limits::BREAKS_WINDOW;
use crate::state::model::{
    Ban, NodeSnapshot, ObservedPayment, Obstacle, PaymentStatus, Peer, Problem, Reason, ReasonKind,
    Remedy, Snapshot, Viewpoint,
};
use crate::state::topics::journal::CRASHES;
use crate::values::format::{self, enumerate, exact, plural};
use std::time::Duration;

const OWN_KEY: &str = "Stop one, or start it with an empty --data-dir";

#[derive(Default)]
pub(super) struct Explanation {
    /// The sentence that states the problem. It fits in 80 columns, unless it quotes a long error
    /// or name.
    pub sentence: String,
    /// Further evidence for the problem, shown in the list of problems and given to scripts.
    detail: String,
    pub advice: String,
    pub remedy: Option<Remedy>,
}

fn say(sentence: String) -> Explanation {
    Explanation { sentence, ..Explanation::default() }
}

impl Explanation {
    fn detail(self, detail: &str) -> Self {
        Self { detail: detail.to_owned(), ..self }
    }

    fn advice(self, advice: &str) -> Self {
        Self { advice: advice.to_owned(), ..self }
    }

    fn remedy(self, remedy: Remedy) -> Self {
        Self { remedy: Some(remedy), ..self }
    }

    fn text(&self) -> String {
        let mut text = self.sentence.clone();
        if !self.detail.is_empty() {
            text = format!("{text} ({})", self.detail);
        }
        if !self.advice.is_empty() {
            text = format!("{text}. {}", self.advice);
        }
        text
    }
}

impl Finding<'_> {
    pub(super) fn problem(&self, snapshot: &Snapshot) -> Problem {
        let explanation = self.explain(snapshot);
        Problem {
            kind: self.kind(),
            severity: self.severity(snapshot),
            text: explanation.text(),
            remedy: explanation.remedy,
            subject: self.subject(),
        }
    }

    pub(super) fn explain(&self, snapshot: &Snapshot) -> Explanation {
        let (node, peer) = self.parties();
        let name = node.map_or("", |node| &node.name);
        let peer = peer.map_or("", |peer| &peer.name);

        match *self {
            Self::Down(node) => down(snapshot, node),
            Self::Unreachable(node) => {
                say(format!("{name} is unreachable from here, but its peers reach it"))
                    .detail(reason(node))
                    .advice("Check the way to its RPC port")
            }
            Self::Silent(ref nodes) => {
                let time = time_since(
                    snapshot,
                    nodes.iter().map(|node| node.state_since).max().unwrap_or_default(),
                );
                let explanation =
                    say(format!("{} answered for {time}", who(nodes, "hasn't", "haven't")));
                if nodes[0].reason.as_ref().map(Reason::kind) == Some(ReasonKind::NoAnswer) {
                    explanation
                } else {
                    explanation.detail(reason(nodes[0]))
                }
            }
            Self::Paused(_) => say(format!("{name} is paused")),
            Self::SameKey(first, _) => {
                say(format!("{} and {name} have the same key", first.name)).advice(OWN_KEY)
            }
            Self::Failing(_, part) if part.saves_data() => {
                say(format!("{name} can't save its data to disk")).detail(part.error)
            }
            Self::Failing(_, part) if part.name == CRASHES => {
                say(format!("{name} keeps crashing")).detail(part.error).remedy(Remedy::ShowLog)
            }
            Self::Failing(_, part) => say(format!("{name}: {}", part.error)),
            Self::Unstored(node) => {
                say(format!("{name} can't save {}", blocks(node.unstored_blocks)))
                    .remedy(Remedy::ShowLog)
            }
            Self::ClockBehindChain(ref nodes, error) => {
                say(format!("{} blocks from the future", who(nodes, "has", "have")))
                    .detail(error)
                    .advice("Check the clock")
            }
            Self::OddClock(_, ref peers) => odd_clock(name, peers),

            Self::Split(ref nodes, barrier) => cut_off(snapshot, nodes, barrier),
            Self::NoPeers(node, why) => no_peers(snapshot, node, why),
            Self::BadLink(link) => say(match link.trouble {
                LinkTrouble::Silent(since) => {
                    format!("{name} hasn't heard from {peer} for {}", time_since(snapshot, since))
                }
                LinkTrouble::Dropping(times) => {
                    format!(
                        "{name} has lost {} {times} times in {} minutes",
                        link.name,
                        BREAKS_WINDOW.as_secs() / 60
                    )
                }
            }),
            Self::BadLinks(Some(_), count) => {
                say(format!("{count} of {name}'s links are silent or keep dropping"))
            }
            Self::BadLinks(None, count) => {
                say(format!("{count} links are silent or keep dropping"))
            }
            Self::SlowLinks(median) => say(format!(
                "Every link is slow, with round trips of about {}",
                format::millis(median)
            )),
            Self::Overload => {
                let explanation = say(format!(
                    "This machine is overloaded, so the run is {} late",
                    format::millis(snapshot.load.lag)
                ));
                if snapshot.host.abilities.speed {
                    explanation.remedy(Remedy::SlowDown)
                } else {
                    explanation.advice("Run fewer nodes")
                }
            }

            Self::Fork(MinorityFork { ref nodes, height, is_deep }) => {
                let explanation = say(format!(
                    "{} with the others on block {}",
                    who(nodes, "disagrees", "disagree"),
                    exact(height)
                ));
                if is_deep { explanation } else { explanation.advice("The next block will decide") }
            }
            Self::Syncing(node) => {
                say(format!("{name} is syncing, with {} to go", blocks(node.missing_blocks())))
                    .detail(&node.sync.eta.map(format::time_left).unwrap_or_default())
            }
            Self::SyncPaused(_) => say(format!("{name} has its sync paused"))
                .advice("The RPC method sync_resume continues it"),
            Self::SyncStalled(node, since) => say(format!(
                "{name}'s sync has stalled at block {} for {}",
                exact(node.height),
                time_since(snapshot, since)
            ))
            .remedy(Remedy::ShowPeers),
            Self::Stuck(node, obstacle) => stuck(snapshot, node, obstacle),
            Self::Lagging(node) if node.has_peer_ahead() => {
                say(format!("{name} is {}", behind(node.lag))).remedy(Remedy::ShowPeers)
            }
            Self::Lagging(node) => {
                say(format!("{name} is {}, and no peer reports a newer one", behind(node.lag)))
            }
            Self::NoBlocks(since, why) => no_blocks(snapshot, &time_since(snapshot, since), why),

            Self::Banned(ref bans) => {
                let nodes: Vec<&NodeSnapshot> = bans.iter().map(|(node, _)| *node).collect();
                let ban = bans[0].1;
                let why = ban.reason.kind().clause();
                say(format!("{} banned {}{why}", who(&nodes, "has", "have"), banned(snapshot, ban)))
                    .detail(if why.is_empty() { &ban.reason } else { "" })
                    .advice(&format!("The ban ends in {}", time_left(snapshot, ban)))
                    .remedy(Remedy::ShowPeers)
            }
            Self::Penalized(.., loss) => {
                say(format!("{peer} is losing reputation{}", loss.reason.kind().clause()))
                    .detail(&format!("{:.0} points at {name} in the last minute", loss.points))
            }
            Self::FullOutbox(_, slow) => say(format!("{peer} can't keep up with {name}"))
                .detail(&format!("{} queued", format::bytes(slow.outbox.bytes))),
            Self::PeerSilent(.., since) => {
                say(format!("{peer} has been silent for {}", time_since(snapshot, since)))
            }
            Self::Flooding(_, sender) => say(format!(
                "{peer} floods {name} with {} messages a second",
                exact(sender.message_rate)
            ))
            .remedy(Remedy::ShowPeers),
            Self::RefusedChain(.., Obstacle::Clock { ahead, .. }) => say(format!(
                "{peer}'s blocks are {} ahead, so {name} refuses them",
                format::duration(ahead)
            )),
            Self::RefusedChain(..) => {
                say(format!("{peer}'s chain lacks the final block of {name}"))
            }
            Self::ClockDiffers(_, other) => say(format!(
                "{peer} reports a clock {} {name}'s",
                lead(other.clock_offset.unwrap_or(0))
            )),
            Self::UnprovenHeight(_, other) => {
                say(format!("{peer} reports block {} to {name} without proof", exact(other.height)))
            }

            Self::Missed(_, line) if line.measured.is_empty() => {
                say(format!("missed: {}", line.text))
            }
            Self::Missed(_, line) => say(format!("missed: {}", line.text))
                .detail(&format!("measured: {}", line.measured)),
            Self::Reversed(payment, unlisted) => {
                say(reversed(snapshot, payment, unlisted).unwrap_or_default())
            }
            Self::Warned(ref nodes, text) => {
                let more = if nodes.len() > 1 {
                    format!(" and {} more", nodes.len() - 1)
                } else {
                    String::new()
                };
                say(format!("{name}{more}, {} ago: {text}", time_since(snapshot, nodes[0].1)))
            }
        }
    }
}

fn down(snapshot: &Snapshot, node: &NodeSnapshot) -> Explanation {
    let name = &node.name;
    let explanation = match snapshot.lost_miners()[..] {
        [only] if only.index == node.index => {
            say(format!("{name}, the only miner, is down, so the chain has halted"))
        }
        _ => say(format!("{name} is down")),
    };
    let remedy = match snapshot.viewpoint() {
        _ if snapshot.host.can(Capability::ClusterFaults) => Remedy::Restart,
        Viewpoint::WatchedNodes => Remedy::ShowLastLines,
        _ => Remedy::ShowLog,
    };
    explanation.detail(reason(node)).remedy(remedy)
}

fn cut_off(
    snapshot: &Snapshot,
    nodes: &[&NodeSnapshot],
    barrier: Option<Barrier<'_>>,
) -> Explanation {
    let who = who(nodes, "is", "are");
    match barrier {
        Some(Barrier::Fault) => say(format!("{who} cut off by a fault")),
        Some(Barrier::Ban(by, ban)) => {
            say(format!("{who} cut off by bans")).advice(&describe_ban(snapshot, by, ban))
        }
        None => say(format!("{who} cut off from the others")),
    }
}

fn no_peers(snapshot: &Snapshot, node: &NodeSnapshot, why: Isolation<'_>) -> Explanation {
    let alone = format!("{} has no peers", node.name);
    match why {
        Isolation::Barrier(Barrier::Fault) => say(format!("{alone}, because a fault cuts it off")),
        Isolation::Barrier(Barrier::Ban(by, ban)) => {
            say(alone).advice(&describe_ban(snapshot, by, ban)).remedy(Remedy::ShowPeers)
        }
        Isolation::SameKey => {
            say(format!("{alone}, because another node has its key")).advice(OWN_KEY)
        }
        Isolation::NoAddress
            if snapshot.viewpoint().is_single() && snapshot.host.abilities.peers =>
        {
            say(alone).remedy(Remedy::Connect)
        }
        Isolation::NoAddress => {
            say(alone).advice("Connect to it from another node, or start it with an address")
        }
        Isolation::Absent(peer, reason)
            if snapshot.viewpoint().is_single() && reason.kind() == ReasonKind::NoAnswer =>
        {
            let advice = if peer.may_be_on_loopback() {
                "Is it running with --listen?"
            } else {
                "Is that node running?"
            };
            say(format!("Can't reach {}", peer.address))
                .detail(&format!("{reason}, so {alone}"))
                .advice(advice)
        }
        Isolation::Absent(peer, reason) if reason.kind() == ReasonKind::Stopped => {
            say(format!("{alone}, because {} shut down", peer.name))
        }
        Isolation::Absent(peer, _)
            if snapshot.viewpoint().is_single() && peer.has_banned_node() =>
        {
            say(format!("{alone}, because {} banned it", peer.name))
                .advice("It can reconnect when the ban ends")
        }
        Isolation::Absent(peer, reason) => say(alone).detail(&format!("{}: {reason}", peer.name)),
        Isolation::Unknown => say(alone).remedy(Remedy::ShowLog),
    }
}

/// Describes a node whose clock differs from its peers'. With only one peer, nobody can tell which
/// clock is wrong.
fn odd_clock(name: &str, peers: &[&Peer]) -> Explanation {
    let lead = lead(peers[0].clock_offset.unwrap_or(0).saturating_neg());
    match peers {
        [only] => say(format!("{name}'s clock is {lead} {}'s", only.name))
            .advice("Check the time on both machines"),
        _ => say(format!("{name}'s clock is {lead} the others"))
            .advice(&format!("Check the time on {name}'s machine")),
    }
}

fn stuck(snapshot: &Snapshot, node: &NodeSnapshot, obstacle: Obstacle) -> Explanation {
    let name = &node.name;
    match obstacle {
        Obstacle::Clock { ahead, .. } => say(format!(
            "{name} is stuck, because new blocks are {} ahead of its clock",
            format::duration(ahead)
        ))
        .advice("Check the time on its machine"),
        Obstacle::FinalBlock { fork, .. } => {
            say(format!("{name} is stuck, because its peers lack its final block"))
                .detail(&format!("their chain left its own after block {}", exact(fork)))
                .advice(match snapshot.viewpoint() {
                    Viewpoint::Cluster | Viewpoint::Class => {
                        "Check how the protocol makes blocks final"
                    }
                    _ => "If they are right, stop it and run `rumormill store clear-finality`",
                })
        }
        _ => say(format!("{name} is stuck")),
    }
}

/// Explains why a node can't follow its peers' chain and what to do about it, or returns `None` if
/// it can.
pub fn explain_obstacle(snapshot: &Snapshot, node: &NodeSnapshot) -> Option<String> {
    Some(stuck(snapshot, node, node.sync.obstacle?).text())
}

fn no_blocks(snapshot: &Snapshot, time: &str, why: StallCause) -> Explanation {
    let symptom = format!("There has been no new block for {time}");
    match why {
        StallCause::Clock(ahead) => say(symptom).advice(&format!(
            "The chain is {} ahead of the clock, so check this machine's time",
            format::duration(ahead)
        )),
        _ if snapshot.is_driven_by_protocol() => {
            say(format!("The protocol has built no new block for {time}"))
                .advice("Check its log, and whether enough of its nodes run")
        }
        StallCause::NoMiner => {
            say(format!("{symptom}, as no node is mining")).advice("Start a node that mines")
        }
        StallCause::Difficulty(needed) => say(symptom)
            .detail(&format!(
                "the miners need {} for one at this difficulty",
                format::duration(needed)
            ))
            .advice(
                "Start more miners, or lower the difficulty by calling mining_mine every few \
                 seconds",
            ),
        StallCause::Unknown => say(symptom).advice("Is any node mining?"),
    }
}

fn reversed(snapshot: &Snapshot, payment: &ObservedPayment, unlisted: u64) -> Option<String> {
    // Look for the step of the reversal, because the payment's status may have changed since.
    let reversal =
        payment.steps.iter().rfind(|step| matches!(step.status, PaymentStatus::Reversed { .. }))?;
    let what = describe_payment(&payment.id, &payment.transfer, &reversal.status, &|it| {
        snapshot.account_name(it).into_owned()
    });
    let more =
        if unlisted > 0 { format!("; {unlisted} more were reversed") } else { String::new() };
    Some(format!("{what} ({} ago){more}", time_since(snapshot, reversal.at)))
}

/// Lists the names of nodes, followed by the verb that fits their number: `n2 and n3 are`.
fn who(nodes: &[&NodeSnapshot], singular: &str, plural: &str) -> String {
    let names: Vec<String> = nodes.iter().map(|node| node.name.clone()).collect();
    format!("{} {}", enumerate(&names, "nodes"), if nodes.len() == 1 { singular } else { plural })
}

fn reason(node: &NodeSnapshot) -> &str {
    node.reason.as_deref().unwrap_or_default()
}

fn blocks(count: u64) -> String {
    plural(count, "block", "blocks")
}

/// Formats a clock offset in seconds, such as `5m 00s ahead of`.
fn lead(seconds: i64) -> String {
    let difference = format::duration(Duration::from_secs(seconds.unsigned_abs()));
    format!("{difference} {}", if seconds > 0 { "ahead of" } else { "behind" })
}

fn describe_ban(snapshot: &Snapshot, by: &NodeSnapshot, ban: &Ban) -> String {
    format!(
        "{} has banned {} for another {}",
        by.name,
        banned(snapshot, ban),
        time_left(snapshot, ban)
    )
}

/// Returns the name of a banned peer. If the peer is an observed node, that node's name is used,
/// because the banning node knows no name for a peer that it has never met.
fn banned<'a>(snapshot: &'a Snapshot, ban: &'a Ban) -> &'a str {
    snapshot.nodes.iter().find(|node| node.id == ban.id).map_or(&ban.name, |node| &node.name)
}

fn time_left(snapshot: &Snapshot, ban: &Ban) -> String {
    format::duration(ban.until.saturating_sub(snapshot.clock.elapsed).max(Duration::from_secs(1)))
}
