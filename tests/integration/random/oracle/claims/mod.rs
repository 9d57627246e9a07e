//! The claims of a view, each compared with its ground truth.
//!
//! | What a view claims | What the oracle compares it with |
//! |---|---|
//! | Tips, balances, invalid blocks, forks and agreement | The nodes' ledgers |
//! | Uptime, restarts and each node's condition | The faults that were applied |
//! | Peers, bans, partitions and failing links | The open connections and the cut links |
//! | Pings, traffic, a block's path, and waiting rumors | The messages that each link carried |
//! | A peer's height, clock and reputation | Its past tips, clock skew, penalties and rewards |
//! | A node's thresholds, and the lengths of its bans | Its settings |
//! | Sync status, speed and time left | The honest peers' chains, and when blocks arrived |
//! | Payments and the next block | The mempools and ledgers |
//! | A node's income, lost rewards and payments | The blocks that joined and left its main chain |
//! | Listed events | The handshakes, disconnects, crashes and reorgs that took place |
//! | The outcome of the user's latest action | The nodes' bans, connections and ledgers |
//! | One event and one problem for an incident | The restart, split or lossy node that was staged |
//! | Whether a step waits, runs or is met | The time of its entry, and the length of its window |
//! | An uplink's rate, and whether it's full | The line's rate, and the bytes sent |
//! | Totals, and the time between blocks | The bytes on the links, and the times in the ledgers |
//!
//! Every problem needs a cause, and every lasting fault needs a problem. On the dashboard, a
//! problem must end soon after its cause, and a cluster's own faults aren't problems.
//!
//! A claim is exact unless its check names one of the tolerances below. Never widen one to make a
//! seed pass.

mod chain;
mod coins;
mod conditions;
mod events;
mod figures;
mod header;
mod incidents;
mod links;
mod payments;
mod peer_details;
mod peers;
mod problems;
mod rates;
mod relays;
mod rules;
mod steps;
mod sync;
mod totals;
mod uplink;

pub(super) use figures::FIGURES;
pub(super) use steps::expect_one_step;

use super::truth::Truth;
use super::views::{View, Viewer};
use rumormill_node::proto::State;
use rumormill_scenario::state::model::{NodeSnapshot, Peer, ProblemKind};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;
use strum::VariantArray;

/// The interval at which the oracle takes snapshots, and at which nodes report their condition.
const SAMPLE: Duration = Duration::from_secs(1);
/// The longest that a peer's news takes to arrive: a ping interval with its jitter, a round trip of
/// the worst link in which packets are lost several times, and a [`SAMPLE`].
const NEWS: Duration = Duration::from_secs(8);
/// The time after which a download counts as stalled, and a peer's claimed height as unproven.
const PATIENCE: Duration = Duration::from_secs(10);
/// The longest that a node takes to fetch or refuse a peer's chain: its [`PATIENCE`] with another
/// peer, and then the [`NEWS`] from this one.
const CATCHING_UP: Duration = PATIENCE.saturating_add(NEWS);

/// A kind of statement that a view makes, and that the oracle checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
pub(super) enum Claim {
    Tip,
    Lifecycle,
    Restarts,
    Agreement,
    Fork,
    Split,
    Path,
    PathTime,
    /// The peers from which the last node got the pieces of a message.
    Pieces,
    RumorWaits,
    /// A rumor that went into a dead connection doesn't count as sent once that connection has
    /// ended.
    RumorSent,
    Peers,
    PeerHeight,
    /// A peer's height is right even if that peer has recently moved to a lower one.
    LowerPeerHeight,
    HeightBound,
    Ping,
    Silence,
    LastHeard,
    PeerBehind,
    Reputation,
    ReputationTerms,
    /// A node's thresholds and ban lengths are those of its settings.
    Rules,
    BanLength,
    Bans,
    Traffic,
    TrafficByKind,
    Rate,
    /// A traffic rate is right even for a watcher that has a single reading so far.
    FirstRate,
    /// A peer's rate includes what its previous connections have carried.
    RateAcrossConnections,
    /// A node's rates include the connections that have closed.
    NodeRate,
    Conversation,
    AddressBook,
    LastSuccess,
    InSync,
    /// A node that has received no block of a chain that its peer has always had is neither in sync
    /// nor ready.
    NeverCaughtUp,
    /// A node lacks as many old blocks as it is said to.
    OldBlocks,
    /// A node that keeps up with its honest peers hasn't stalled, whatever an adversary offers.
    KeepsUp,
    Ready,
    Alone,
    Downloading,
    Speed,
    SteadySpeed,
    Downloaded,
    Stalled,
    CannotFollow,
    RefusedChain,
    Clock,
    UnprovenHeight,
    Mempool,
    Payment,
    /// A node lists the payments of its account, even those from before its start.
    OwnPayments,
    LostRewards,
    PaidYou,
    NextBlock,
    EventOrder,
    Arrival,
    Departure,
    DepartureListed,
    /// A connection that is closed as a duplicate is no departure.
    Handover,
    StartsAndEnds,
    ListedBan,
    ListedReorg,
    Repeats,
    ProblemCause,
    /// No problem on the dashboard outlasts its cause for long.
    ProblemEnds,
    /// A fault in force is no problem on its cluster's dashboard.
    AskedFor,
    CrashLoop,
    ShortEvent,
    Sanction,
    FaultShown,
    Waiting,
    TrafficTotals,
    ReorgTotals,
    StageFigure,
    Curve,
    Step,
    Header,
    Condition,
    OldValues,
    UnknownValues,
    SilentLink,
    DroppingLink,
    BanAsCause,
    ClockOffset,
    ClockBehindChain,
    LinkCell,
    /// No problem is lost when problems are grouped.
    Grouping,
    Headline,
    RestartOnce,
    SplitOnce,
    LossyNodeOnce,
    BlockInterval,
    NodeBytes,
    /// A measured upload rate is that of the node's line, so a node without a limit shows none.
    UplinkRate,
    /// A node that has filled its line for half a minute shows a rate.
    UplinkFound,
    UplinkFull,
}

impl Claim {
    /// Returns the viewers for whom this claim must come up at least once.
    pub(super) const fn viewers(self) -> &'static [Viewer] {
        match self {
            Self::StageFigure | Self::Curve | Self::Step | Self::AskedFor => &[Viewer::Cluster],
            Self::Agreement => &[Viewer::Cluster, Viewer::Operator],
            Self::Fork
            | Self::Split
            | Self::Path
            | Self::PathTime
            | Self::Pieces
            | Self::Conversation => &[Viewer::Cluster],
            Self::SilentLink | Self::BanAsCause | Self::LinkCell => {
                &[Viewer::Cluster, Viewer::Operator]
            }
            Self::DroppingLink => &[Viewer::Cluster, Viewer::Node, Viewer::Operator],
            Self::OldValues => &[Viewer::Cluster, Viewer::Watcher, Viewer::Operator],
            Self::SplitOnce | Self::LossyNodeOnce => &[Viewer::Cluster, Viewer::Operator],
            Self::RestartOnce => &[Viewer::Cluster, Viewer::Node, Viewer::Operator],
            Self::CrashLoop => &[Viewer::Node],
            Self::NodeBytes => &[Viewer::Node, Viewer::Watcher],
            Self::UnknownValues => &[Viewer::Operator],
            Self::Header | Self::Condition => {
                &[Viewer::Cluster, Viewer::Node, Viewer::Watcher, Viewer::Operator]
            }
            Self::Restarts => &[Viewer::Watcher],
            Self::ListedBan | Self::Sanction => &[Viewer::Cluster, Viewer::Node],
            Self::Downloaded | Self::LostRewards | Self::RumorWaits | Self::RumorSent => {
                &[Viewer::Node]
            }
            Self::OwnPayments | Self::PaidYou => &[Viewer::Node, Viewer::Watcher],
            Self::FirstRate => &[Viewer::Watcher],
            Self::SteadySpeed | Self::NeverCaughtUp => &[Viewer::Cluster, Viewer::Node],
            // The watched node is the source of the downloads, and isn't always next to an
            // adversary.
            Self::Speed | Self::Stalled | Self::Bans | Self::LowerPeerHeight => {
                &[Viewer::Cluster, Viewer::Node]
            }
            _ => &[Viewer::Cluster, Viewer::Node, Viewer::Watcher],
        }
    }
}

#[derive(Default)]
pub(super) struct Findings {
    /// How often each claim was checked for each viewer.
    pub checked: BTreeMap<(Claim, Viewer), u64>,
    /// A description of the first time that each claim was false.
    pub false_claims: BTreeMap<Claim, String>,
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.false_claims.iter().try_for_each(|(claim, text)| writeln!(f, "  {claim:?}: {text}"))
    }
}

/// The examination of one view.
struct Examination<'a> {
    view: &'a View,
    truth: &'a Truth<'a>,
    elapsed: Duration,
    findings: &'a mut Findings,
}

/// A running, honest node that the view shows.
#[derive(Clone, Copy)]
struct Subject<'a> {
    index: u32,
    shown: &'a NodeSnapshot,
    real: &'a State,
}

impl Examination<'_> {
    fn expect(&mut self, claim: Claim, holds: bool, describe: impl FnOnce() -> String) {
        let viewer = self.view.viewer;
        *self.findings.checked.entry((claim, viewer)).or_default() += 1;
        if !holds {
            let elapsed = self.elapsed;
            self.findings.false_claims.entry(claim).or_insert_with(|| {
                format!("at {elapsed:?} in the {viewer:?} view, {}", describe())
            });
        }
    }

    fn expect_eq<T: PartialEq + fmt::Debug>(
        &mut self,
        claim: Claim,
        node: u32,
        what: &str,
        shown: T,
        real: T,
    ) {
        self.expect(claim, shown == real, || {
            format!("n{node} shows {what} {shown:?} instead of {real:?}")
        });
    }

    /// Converts a node's index in the view's snapshot to its index in the scenario.
    fn index(&self, shown: u32) -> u32 {
        self.view.only.unwrap_or(shown)
    }

    fn peer_index(&self, peer: &Peer) -> u32 {
        self.truth.index(&peer.id.parse().unwrap())
    }

    /// Returns whether the view has a problem of this kind about a node or one of its peers.
    fn has_problem(&self, kind: &ProblemKind, node: &NodeSnapshot) -> bool {
        self.view
            .snapshot
            .problems
            .iter()
            .any(|problem| problem.kind == *kind && problems::blamed(problem) == Some(node.index))
    }
}

pub(super) fn check<'a>(
    view: &'a View,
    truth: &'a Truth<'a>,
    elapsed: Duration,
    findings: &'a mut Findings,
) {
    let exam = &mut Examination { view, truth, elapsed, findings };
    if view.only.is_some_and(|node| truth.scenario.is_adversary(node)) {
        return;
    }

    header::check(exam);
    conditions::check(exam);
    links::check(exam);
    incidents::check(exam);
    problems::end_with_their_causes(exam);
    totals::block_interval(exam);
    // The remaining checks are skipped for an operator, who sees of each node what its watcher
    // sees.
    if view.viewer == Viewer::Operator {
        return;
    }

    for shown in &view.snapshot.nodes {
        let index = exam.index(shown.index);
        chain::lifecycle(exam, index, shown);
        let Some(real) = truth.node(index) else { continue };
        if truth.scenario.is_adversary(index) {
            continue;
        }

        let subject = Subject { index, shown, real };
        chain::tip(exam, subject);
        // A paused node reports nothing, and is marked as paused.
        if !truth.applied.paused.contains(&index) {
            peers::check(exam, subject);
            sync::check(exam, subject);
            rates::check(exam, subject);
            rules::check(exam, subject);
            uplink::check(exam, subject);
            payments::mempool(exam, subject);
            coins::check(exam, subject);
            problems::faults_are_shown(exam, subject);
        }
        if view.viewer == Viewer::Node {
            relays::waiting_rumors(exam, index);
        }
    }

    events::check(exam);
    payments::statuses(exam);
    totals::check(exam);
    problems::causes_exist(exam);
    if view.viewer == Viewer::Cluster {
        chain::fork(exam);
        chain::split(exam);
        relays::paths(exam);
        relays::pieces(exam);
        payments::next_block(exam);
        figures::check(exam);
        steps::check(exam);
    }
}
