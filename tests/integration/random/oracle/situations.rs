//! Random scenarios, bent toward the situations in which a screen is most likely to be wrong.

use super::super::generate::{self, edges};
use super::super::scenario::Scenario;
use super::claims::Claim;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Protocol, ProtocolContext, ReputationRules};
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{Adversaries, AttackKind, Fault, TimedFault, TimelineEntry};
use rumormill_scenario::values::{LinkChange, Selection};
use std::ops::Range;
use std::time::Duration;
use strum::VariantArray;

const SECOND: Duration = Duration::from_secs(1);
pub(super) const BAN_TIME: Duration = Duration::from_secs(10);
pub(super) const RUMOR_INTERVAL: Duration = Duration::from_secs(3);
pub(super) const LOSSY_NODE: u32 = 2;
pub(super) const LOSS: Range<Duration> = Duration::from_secs(10)..Duration::from_secs(130);
/// Rules that drop a peer early, and ban it only briefly.
pub(super) const STRICT_RULES: ReputationRules = ReputationRules {
    disconnect: -700,
    ban: -3_000,
    ban_lengths: [Duration::from_secs(2), Duration::from_secs(3), Duration::from_secs(4)],
};
/// Blocks that `n0` has at the start of a download. A pruned node keeps at most 319.
const PRELOADED: u32 = 600;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub(in super::super) enum Situation {
    /// Just the random faults and adversaries.
    #[default]
    Random,
    OneNode,
    /// The README's first two commands: `n0` mines alone, and then `n1` joins.
    SecondNodeJoins,
    /// Thirteen nodes, of which some stay dead.
    DeadNodes,
    FortyNodes,
    /// There is a chain, but no miner. The nodes publish large messages.
    StillChain,
    /// `n1` downloads the chain of `n0` slowly.
    Download,
    FrozenSource,
    DeadSource,
    /// `n0` no longer has the blocks that `n1` needs.
    PrunedSource,
    SlowClock,
    FastClock,
    /// A protocol makes `n0` stay on the branch that it mines during a partition.
    ConflictingFinality,
    /// A protocol forces the branch of `n0` on the others, even if it is shorter.
    LowerReorg,
    CrashLoop,
    /// More payments wait than any list holds.
    PaymentFlood,
    /// Every other node lacks the newest capabilities.
    OldPeers,
    /// Every node but `n0` lies about its height.
    Liars,
    /// Both ends of each link dial it, and they start again and again at nearly the same time.
    SimultaneousDials,
    /// The last node is cut off, and is killed with payments that only it has.
    LostPayments,
    /// `n1` downloads so slowly that its batches of blocks are seconds apart.
    SteadyDownload,
    /// All links lose almost half of their packets.
    LossyLinks,
    /// The users of `n0` and `n1` ban all other nodes.
    Bans,
    /// `n1` shuts down in order.
    CleanStop,
    /// `n1` has crashed for good before anybody watches.
    EarlyCrash,
    /// The headers of `n0` take minutes to reach `n1`, which has no other peer.
    SlowHeaders,
    /// The last node announces better chains, and never sends their blocks.
    WithheldBodies,
    /// Each node in turn shuts down in order, and is back two seconds later.
    RollingRestart,
    /// All links of [`LOSSY_NODE`] lose a third of their packets during [`LOSS`].
    LossyNode,
    /// The nodes publish over lines whose upload rate they aren't told. That of the first is full.
    SlowLines,
    /// The last node spams the others, which have [`STRICT_RULES`], so it comes and goes.
    DroppedSpammer,
}

impl Situation {
    /// The claims that must come up in it.
    pub(super) fn claims(self) -> Vec<Claim> {
        use Claim::*;
        let special: &[Claim] = match self {
            Self::OneNode => return vec![Tip, Lifecycle, Alone, Mempool],
            Self::Random | Self::FortyNodes => {
                &[PeerHeight, InSync, Agreement, Path, PathTime, Reputation]
            }
            Self::SecondNodeJoins => &[Alone, Downloaded, AddressBook, RumorWaits],
            Self::DeadNodes => &[ProblemCause, FaultShown],
            Self::StillChain => &[InSync, FaultShown, Pieces],
            Self::Download => &[Downloading, Speed, Downloaded],
            Self::FrozenSource => &[Stalled, Silence],
            Self::DeadSource => &[Alone],
            Self::PrunedSource => &[Stalled, OldBlocks],
            Self::SlowClock | Self::ConflictingFinality => &[CannotFollow, RefusedChain],
            Self::FastClock => &[Clock, ClockOffset, ClockBehindChain, RefusedChain, Ready],
            Self::LowerReorg => &[Fork, LowerPeerHeight, LostRewards],
            Self::CrashLoop => &[Restarts],
            Self::PaymentFlood => &[Payment, NextBlock],
            Self::OldPeers => &[HeightBound],
            Self::SteadyDownload => &[SteadySpeed, Rate],
            Self::Liars => &[Ready, UnprovenHeight],
            Self::SimultaneousDials => {
                &[Handover, Arrival, Departure, DepartureListed, StartsAndEnds, Repeats]
            }
            Self::LostPayments => &[
                Waiting,
                TrafficTotals,
                ReorgTotals,
                StageFigure,
                Curve,
                OwnPayments,
                PaidYou,
                RumorSent,
            ],
            Self::LossyLinks => &[SilentLink, DroppingLink],
            Self::Bans => &[BanAsCause, SplitOnce, Grouping, Headline],
            Self::CleanStop => &[OldValues, Agreement],
            Self::EarlyCrash => &[OldValues, UnknownValues],
            Self::SlowHeaders => &[NeverCaughtUp],
            Self::WithheldBodies => &[KeepsUp],
            Self::RollingRestart => &[RestartOnce],
            Self::LossyNode => &[LossyNodeOnce],
            Self::SlowLines => &[UplinkRate, UplinkFound, UplinkFull],
            Self::DroppedSpammer => &[Rules, BanLength, NodeRate, RateAcrossConnections, NodeBytes],
        };
        [&[Tip, Lifecycle, Peers, Ping, Traffic, Mempool, Header, Condition], special].concat()
    }

    pub(in super::super) fn adjust(self, preset: &mut Preset) {
        match self {
            Self::StillChain => {
                preset.chain.blocks = 20;
                preset.traffic.messages_per_second = 0.5;
                preset.traffic.message_size = 20_000;
            }
            Self::Download | Self::FrozenSource | Self::DeadSource | Self::PrunedSource => {
                preset.chain.blocks = PRELOADED;
                preset.chain.nodes = Selection::of_nodes([0]);
                preset.sync.bandwidth = Some(4_000);
            }
            Self::SteadyDownload => {
                preset.chain.blocks = PRELOADED;
                preset.chain.nodes = Selection::of_nodes([0]);
                preset.sync.bandwidth = Some(1_000);
            }
            Self::SlowHeaders => {
                preset.chain.blocks = PRELOADED;
                preset.chain.nodes = Selection::of_nodes([0]);
            }
            Self::SlowLines => {
                preset.traffic.nodes = Selection::of_nodes([0]);
                preset.traffic.messages_per_second = 10.0;
                preset.traffic.message_size = 2_000;
            }
            Self::DroppedSpammer => {
                let reputation = &mut preset.reputation;
                let [first, second, later] = STRICT_RULES.ban_lengths;
                reputation.disconnect_after = Some(STRICT_RULES.disconnect.unsigned_abs() / 100);
                reputation.ban_after = Some(STRICT_RULES.ban.unsigned_abs() / 100);
                reputation.first_ban = Some(first);
                reputation.second_ban = Some(second);
                reputation.later_bans = Some(later);
            }
            Self::PaymentFlood => {
                preset.chain.max_transactions = 20;
                preset.traffic.max_fee = 50;
            }
            _ => {}
        }
    }

    /// Whether somebody watches all nodes, as `watch` does. That takes too long for every
    /// situation.
    pub(super) const fn has_operator(self) -> bool {
        use Situation::{
            Bans, CleanStop, EarlyCrash, FrozenSource, LossyLinks, LossyNode, RollingRestart,
        };
        matches!(
            self,
            LossyLinks | Bans | CleanStop | EarlyCrash | FrozenSource | RollingRestart | LossyNode
        )
    }

    /// The users who ban a node at [`BAN_TIME`], and those nodes.
    pub(super) fn bans(self, nodes: u32) -> Vec<(u32, u32)> {
        let banning = if self == Self::Bans { 0..2 } else { 0..0 };
        banning.flat_map(|node| (2..nodes).map(move |banned| (node, banned))).collect()
    }

    /// The node that spreads a rumor every [`RUMOR_INTERVAL`]. It is alone for a part of the time.
    pub(super) const fn rumor_author(self, nodes: u32) -> Option<u32> {
        match self {
            Self::SecondNodeJoins => Some(0),
            Self::LostPayments => Some(nodes - 1),
            _ => None,
        }
    }

    /// The upload rate of a node's line in bytes per second, if it has a limit.
    pub(super) fn line_rate(self, node: u32) -> Option<u64> {
        (self == Self::SlowLines).then_some(if node == 0 { 60_000 } else { 250_000 })
    }

    pub(super) fn is_old(self, node: u32) -> bool {
        self == Self::OldPeers && node % 2 == 1
    }

    pub(super) fn is_liar(self, node: u32) -> bool {
        self == Self::Liars && node > 0
    }
}

/// The seeds take the situations in turn.
pub(super) fn generate(seed: u64) -> Scenario {
    let situation = Situation::VARIANTS[seed as usize % Situation::VARIANTS.len()];
    let rng = &mut ChaCha8Rng::seed_from_u64(seed);
    let random = Scenario { situation, ..generate::generate(seed) };
    let calm = Scenario { timeline: Vec::new(), ..random.clone() };
    let first = || Selection::of_nodes([0]);

    match situation {
        Situation::Random | Situation::OldPeers | Situation::Liars => random,
        Situation::OneNode => network(calm, 1, rng),
        Situation::SecondNodeJoins => {
            let late = Fault::Leave(Selection::of_nodes([1]));
            Scenario {
                timeline: vec![entry(0, late, Some(60))],
                duration: 70 * SECOND,
                ..network(calm, 2, rng)
            }
        }
        Situation::DeadNodes => {
            let mut scenario = network(random, 13, rng);
            let dead = Selection::of_nodes([rng.random_range(2..13), 12]);
            scenario.timeline.push(entry(rng.random_range(0..30), Fault::Kill(dead), None));
            scenario.timeline.sort_by_key(|entry| entry.at);
            scenario
        }
        Situation::FortyNodes => {
            Scenario { duration: 15 * SECOND, transactions_per_second: 1, ..network(calm, 40, rng) }
        }
        Situation::StillChain => Scenario { miners: Vec::new(), adversaries: Vec::new(), ..random },
        Situation::Download | Situation::PrunedSource => download(calm, None, rng),
        Situation::SteadyDownload => {
            let links = LinkConditions::default();
            Scenario {
                miners: Vec::new(),
                transactions_per_second: 0,
                duration: 5 * SECOND,
                links,
                ..network(calm, 2, rng)
            }
        }
        Situation::FrozenSource => download(calm, Some(Fault::Pause(first())), rng),
        Situation::DeadSource => download(calm, Some(Fault::Kill(first())), rng),
        Situation::SlowClock | Situation::FastClock => {
            let minutes = rng.random_range(3..=10);
            let millis =
                60_000 * if situation == Situation::SlowClock { -minutes } else { minutes };
            let mut scenario = network(calm, rng.random_range(3..=6), rng);
            // The chain that comes from the future must be the better one.
            if situation == Situation::SlowClock {
                scenario.miners = (rng.random_range(0..=1)..scenario.nodes).collect();
            }
            let fault = entry(
                rng.random_range(0..15),
                Fault::ClockSkew { nodes: first(), millis },
                Some(60),
            );
            Scenario { timeline: vec![fault], duration: 80 * SECOND, ..scenario }
        }
        Situation::ConflictingFinality | Situation::LowerReorg => {
            let scenario = network(calm, rng.random_range(4..=6), rng);
            Scenario {
                miners: (0..scenario.nodes).collect(),
                timeline: vec![entry(5, Fault::Partition { groups: vec![first()] }, Some(35))],
                duration: 90 * SECOND,
                has_finality: situation == Situation::LowerReorg,
                ..scenario
            }
        }
        Situation::CrashLoop => {
            let crashes = (1..=40).map(|crash| entry(2 * crash, Fault::Kill(first()), Some(1)));
            Scenario { timeline: crashes.collect(), duration: 90 * SECOND, ..network(calm, 3, rng) }
        }
        Situation::LossyLinks => {
            let change = LinkChange { loss: Some(450_000), ..LinkChange::default() };
            let fault =
                Fault::Link { change, from: Selection::All, to: Selection::All, one_way: false };
            Scenario {
                timeline: vec![entry(5, fault, Some(120))],
                duration: 130 * SECOND,
                ..network(calm, 4, rng)
            }
        }
        Situation::Bans => Scenario {
            duration: 20 * SECOND,
            links: near(),
            ..mesh(calm, rng.random_range(3..=5), rng)
        },
        Situation::RollingRestart => {
            let restarts = (0..4).map(|node| {
                entry(10 + 15 * node, Fault::Leave(Selection::of_nodes([node])), Some(2))
            });
            Scenario {
                timeline: restarts.collect(),
                duration: 60 * SECOND,
                links: near(),
                ..mesh(calm, 4, rng)
            }
        }
        Situation::LossyNode => {
            let change = LinkChange { loss: Some(333_000), ..LinkChange::default() };
            let kind = Fault::Link {
                change,
                from: Selection::of_nodes([LOSSY_NODE]),
                to: Selection::All,
                one_way: false,
            };
            let loss = TimelineEntry {
                at: LOSS.start,
                fault: TimedFault { kind, duration: Some(LOSS.end - LOSS.start) },
            };
            Scenario {
                timeline: vec![loss],
                duration: LOSS.end,
                links: near(),
                ..mesh(calm, 5, rng)
            }
        }
        Situation::CleanStop => {
            let stop = entry(rng.random_range(5..30), Fault::Leave(Selection::of_nodes([1])), None);
            Scenario { timeline: vec![stop], duration: 30 * SECOND, ..network(calm, 4, rng) }
        }
        Situation::EarlyCrash => {
            // A watcher attaches after a fifth of the duration at the earliest.
            let crash = entry(9, Fault::Kill(Selection::of_nodes([1])), None);
            Scenario { timeline: vec![crash], duration: 50 * SECOND, ..network(calm, 3, rng) }
        }
        Situation::SlowHeaders => {
            let change = LinkChange { bandwidth: Some(700), ..LinkChange::default() };
            let fault = Fault::Link { change, from: first(), to: Selection::All, one_way: true };
            let scenario = Scenario {
                links: LinkConditions::default(),
                transactions_per_second: 0,
                ..network(calm, 2, rng)
            };
            Scenario {
                miners: vec![0],
                timeline: vec![entry(0, fault, Some(140))],
                duration: 145 * SECOND,
                ..scenario
            }
        }
        Situation::WithheldBodies => {
            let adversary =
                Adversaries { nodes: Selection::of_nodes([3]), attack: AttackKind::WithheldBodies };
            let edges = vec![(0, 1), (0, 2), (0, 3), (1, 2), (1, 3), (2, 3)];
            Scenario {
                edges,
                adversaries: vec![adversary],
                duration: 60 * SECOND,
                ..network(calm, 4, rng)
            }
        }
        Situation::DroppedSpammer => {
            let attack = AttackKind::Spam { messages_per_second: 3_000 };
            Scenario {
                adversaries: vec![Adversaries { nodes: Selection::of_nodes([2]), attack }],
                duration: 20 * SECOND,
                links: near(),
                ..mesh(calm, 3, rng)
            }
        }
        Situation::PaymentFlood => {
            let links = LinkConditions::default();
            Scenario {
                transactions_per_second: 30,
                duration: 15 * SECOND,
                links,
                ..network(calm, 3, rng)
            }
        }
        Situation::SlowLines => {
            let links = LinkConditions { latency: SECOND / 20, ..LinkConditions::default() };
            let quiet = Scenario { links, transactions_per_second: 0, ..calm };
            Scenario { duration: 45 * SECOND, ..mesh(quiet, 6, rng) }
        }
        Situation::SimultaneousDials => staggered_restarts(network(calm, 3, rng), rng),
        Situation::LostPayments => {
            let scenario = network(calm, rng.random_range(3..=5), rng);
            let last = Selection::of_nodes([scenario.nodes - 1]);
            let cut = entry(5, Fault::Partition { groups: vec![last.clone()] }, Some(25));
            let kill =
                entry(rng.random_range(20..30), Fault::Kill(last), Some(rng.random_range(1..15)));
            Scenario {
                timeline: vec![cut, kill],
                transactions_per_second: 4,
                duration: 45 * SECOND,
                ..scenario
            }
        }
    }
}

/// All nodes die several times, and return within a few round trips of each other.
fn staggered_restarts(scenario: Scenario, rng: &mut ChaCha8Rng) -> Scenario {
    let latency = Duration::from_millis(rng.random_range(100..300));
    let mut timeline = Vec::new();
    for round in 1..=4 {
        for node in 0..scenario.nodes {
            let mut kill = entry(8 * round + node, Fault::Kill(Selection::of_nodes([node])), None);
            kill.fault.duration = Some((4 - node) * SECOND + latency * rng.random_range(0..8) / 4);
            timeline.push(kill);
        }
    }
    Scenario {
        timeline,
        duration: 40 * SECOND,
        links: LinkConditions { latency, ..LinkConditions::default() },
        ..scenario
    }
}

/// Replaces the network by one of honest nodes, of which the first two mine.
fn network(scenario: Scenario, nodes: u32, rng: &mut ChaCha8Rng) -> Scenario {
    let transactions_per_second = if nodes > 1 { scenario.transactions_per_second } else { 0 };
    Scenario {
        nodes,
        miners: (0..nodes.min(2)).collect(),
        edges: edges(rng, nodes, nodes),
        adversaries: Vec::new(),
        transactions_per_second,
        ..scenario
    }
}

/// Returns a scenario like that of `network`, but with a link between each two nodes.
fn mesh(scenario: Scenario, nodes: u32, rng: &mut ChaCha8Rng) -> Scenario {
    let edges = (0..nodes).flat_map(|from| (from + 1..nodes).map(move |to| (from, to))).collect();
    Scenario { edges, ..network(scenario, nodes, rng) }
}

/// The links between machines in one room.
fn near() -> LinkConditions {
    LinkConditions { latency: Duration::from_millis(2), ..LinkConditions::default() }
}

/// `n1` downloads from `n0`, which a fault may strike for good.
fn download(scenario: Scenario, fault: Option<Fault>, rng: &mut ChaCha8Rng) -> Scenario {
    let timeline =
        fault.into_iter().map(|fault| entry(rng.random_range(6..15), fault, None)).collect();
    Scenario { timeline, duration: 45 * SECOND, ..network(scenario, 2, rng) }
}

fn entry(at: u32, kind: Fault, seconds: Option<u32>) -> TimelineEntry {
    TimelineEntry {
        at: at * SECOND,
        fault: TimedFault { kind, duration: seconds.map(|seconds| seconds * SECOND) },
    }
}

/// Makes the tip final again and again, without asking anybody.
pub(super) struct Stubborn;

impl Protocol for Stubborn {
    fn name(&self) -> &'static str {
        "stubborn"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        cx.set_timer(2 * SECOND, 0);
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _: u64) {
        cx.set_timer(2 * SECOND, 0);
        let tip = cx.ledger().tip();
        if tip.height > 0 {
            cx.finalize(tip.id);
        }
    }
}
