//! Where the number of an expectation comes from, and which events can change it.

use super::ProbedNodes;
use super::sorted_values::SortedValues;
use crate::catalogue::{Covers, Figure, Period, Topic, Value};
use crate::measure::measurement::Measurement;
use crate::measure::{Propagation, RunFacts, Scope, Traffic};
use crate::preset::{Expectation, What};
use crate::values::Selection;
use rumormill_node::chain::NodeId;
use rumormill_node::link::MILLION;
use rumormill_node::proto::{Event, NodeEvent};

pub(super) enum Source {
    /// A figure that is computed from the facts of the run alone.
    Run(Figure),
    /// A figure about propagation, with the revision of its items at which it was last evaluated.
    Propagation(Figure, u64),
    /// A figure of the traffic of the expectation's nodes, with their running total.
    Traffic(Figure, Traffic),
    /// A figure of each of the expectation's running nodes.
    EachNode(Figure, SortedValues<u32, u64>),
    /// The heights of the expectation's running nodes. Their lags follow from those, and would all
    /// change with each block.
    Lags(SortedValues<u32, u64>),
    /// The reputations of the expectation's nodes in hundredths of a point, by observer and
    /// observed node.
    Reputations(SortedValues<(u32, NodeId), i64>),
    DeepestReorg(u64),
    /// The number of times that honest nodes have banned one of the expectation's nodes.
    Banned(u64),
    /// The number of events of one kind that the expectation's nodes have emitted.
    Events {
        kind: String,
        count: u64,
    },
}

impl Source {
    pub(super) fn new(expectation: &Expectation) -> Self {
        match &expectation.what {
            What::Figure { figure } => Self::of_figure(*figure, &expectation.nodes),
            What::Bans => Self::events("banned"),
            What::BansOf => Self::Banned(0),
            What::Events { kind } => Self::events(kind),
            _ => Self::Reputations(SortedValues::default()),
        }
    }

    fn of_figure(figure: Figure, nodes: &Selection) -> Self {
        let entry = figure.entry();
        let is_of_network = match entry.covers {
            Covers::Network => true,
            Covers::NetworkOrSelection => *nodes == Selection::All,
            Covers::Selection | Covers::EachNode => false,
        };

        match (figure, entry.topic) {
            (
                _,
                Topic::BlockPropagation | Topic::PaymentPropagation | Topic::MessagePropagation,
            ) => Self::Propagation(figure, 0),
            _ if is_of_network => Self::Run(figure),
            (Figure::ReorgDepth, _) => Self::DeepestReorg(0),
            (Figure::Reorgs, _) => Self::events("reorg"),
            (Figure::SelectedLag, _) => Self::Lags(SortedValues::default()),
            (_, Topic::SelectedNode) => Self::EachNode(figure, SortedValues::default()),
            (_, Topic::Traffic) => Self::Traffic(figure, Traffic::default()),
            _ => Self::Run(figure),
        }
    }

    fn events(kind: &str) -> Self {
        Self::Events { kind: kind.to_owned(), count: 0 }
    }

    /// Returns whether the number never falls.
    pub(super) const fn only_rises(&self) -> bool {
        matches!(
            self,
            Self::Banned(_)
                | Self::Events { .. }
                | Self::DeepestReorg(_)
                | Self::Run(Figure::Successes)
        )
    }

    /// Returns whether the number is a state that is computed from all nodes.
    pub(super) fn scans_network(&self) -> bool {
        match self {
            Self::Run(figure) => figure.entry().period == Period::Now,
            _ => matches!(self, Self::Lags(_)),
        }
    }

    /// Measures the number, unless there is one for each node.
    pub(super) fn measure(&self, subject: ProbedNodes<'_>) -> Option<Measurement> {
        let scope = Scope::of_preset(subject.facts).with_nodes(subject.nodes);
        Some(match self {
            Self::Run(figure) | Self::Propagation(figure, _) => scope.measure(*figure),
            Self::Traffic(figure, traffic) => scope.with_traffic(*traffic).measure(*figure),
            Self::DeepestReorg(count) | Self::Banned(count) | Self::Events { count, .. } => {
                Measurement::exact(Value::Count(*count))
            }
            Self::EachNode(..) | Self::Lags(_) | Self::Reputations(_) => return None,
        })
    }

    /// Returns the lowest and the highest measured value, in the unit of the bounds. They are equal
    /// if there is only one value. For a wait, they are what it may still turn out to be, so that a
    /// mere lower bound never meets an upper limit.
    pub(super) fn range(&self, subject: ProbedNodes<'_>) -> Option<(f64, f64)> {
        match self {
            Self::EachNode(_, values) => {
                let (lowest, highest) = values.range()?;
                Some((lowest as f64, highest as f64))
            }
            Self::Lags(heights) => {
                let (lowest, highest) = heights.range()?;
                let (_, best, _) = subject.facts.public_tip()?;
                Some((best.saturating_sub(highest) as f64, best.saturating_sub(lowest) as f64))
            }
            Self::Reputations(values) => {
                let (lowest, highest) = values.range()?;
                Some((lowest as f64 / 100.0, highest as f64 / 100.0))
            }
            _ => {
                let Measurement { value, at_most, .. } = self.measure(subject)?;
                Some((as_bound(value?), at_most.map_or(f64::INFINITY, as_bound)))
            }
        }
    }

    /// Processes an event that reported `traffic`. Returns whether the number may have changed.
    pub(super) fn on_event(
        &mut self,
        node_event: &NodeEvent,
        traffic: Traffic,
        subject: ProbedNodes<'_>,
    ) -> bool {
        let &NodeEvent { node, ref event, .. } = node_event;
        let is_member = subject.includes(node);
        let has_traffic = traffic != Traffic::default();
        match (&mut *self, event) {
            (Self::Run(figure), _) => affects(event, has_traffic, figure.entry().topic),
            (Self::Propagation(figure, revision), _) => {
                let current = items_of(*figure, subject.facts).0.revision();
                std::mem::replace(revision, current) != current
            }
            (Self::Traffic(_, total), _) if is_member && has_traffic => {
                total.add(traffic);
                true
            }
            (Self::EachNode(Figure::SelectedDownloads, _), Event::BlockReceived { .. }) => {
                self.on_node_changed(node, subject)
            }
            (Self::Reputations(values), Event::Reputation { peer, value, .. })
                if judges_member(node_event, peer, subject) =>
            {
                values.set((node, *peer), Some((*value).into()))
            }
            // A new peer starts at zero, and one that returns keeps its reputation.
            (Self::Reputations(values), Event::NewPeer { peer, .. })
                if judges_member(node_event, peer, subject) =>
            {
                let value = values.values.get(&(node, *peer)).copied().unwrap_or_default();
                values.set((node, *peer), Some(value))
            }
            // A pardon resets the reputation without a `Reputation` event.
            (Self::Reputations(values), Event::Pardoned { peer })
                if values.values.contains_key(&(node, *peer)) =>
            {
                values.set((node, *peer), Some(0))
            }
            (Self::DeepestReorg(deepest), Event::Reorg { depth, .. }) if is_member => {
                *deepest = (*deepest).max(*depth);
                true
            }
            (Self::Banned(count), Event::Banned { peer, .. })
                if judges_member(node_event, peer, subject) =>
            {
                *count += 1;
                true
            }
            (Self::Events { kind, count }, _) if is_member && event.name() == kind => {
                *count += 1;
                true
            }
            _ => false,
        }
    }

    /// Updates the number after a node's state has changed. Returns whether it may have changed.
    pub(super) fn on_node_changed(&mut self, node: u32, subject: ProbedNodes<'_>) -> bool {
        let of_node = |figure| {
            let scope = Scope::of_preset(subject.facts).with_selected(node);
            if subject.includes(node) { scope.whole(figure) } else { None }
        };
        match self {
            Self::EachNode(figure, values) => values.set(node, of_node(*figure)),
            Self::Lags(heights) => {
                heights.set(node, of_node(Figure::SelectedHeight));
                // Any node's new block can leave the expectation's nodes behind.
                true
            }
            // A node that goes down takes its links with it, and perhaps the main chain.
            Self::Run(_) => subject.facts.network.running_node(node).is_none(),
            _ => false,
        }
    }

    /// Forgets the reputations whose observer is no longer honest, or whose node is no longer a
    /// member.
    pub(super) fn forget_outdated_reputations(&mut self, subject: ProbedNodes<'_>) {
        let Self::Reputations(values) = self else { return };
        let pairs: Vec<_> = values.values.keys().copied().collect();
        for (observer, peer) in pairs {
            let is_member = subject.facts.index(&peer).is_some_and(|peer| subject.includes(peer));
            if !is_member || !subject.facts.network.is_honest(observer) {
                values.set((observer, peer), None);
            }
        }
    }
}

/// Converts a value to the unit in which a preset holds its bounds.
pub(super) fn as_bound(value: Value) -> f64 {
    match value {
        Value::Time(time) => time.as_secs_f64(),
        // Without the rounding, 57 of 100 would fall short of 57%.
        Value::Share(share) => (share * f64::from(MILLION) * 1e3).round() / 1e3,
        value => value.real(),
    }
}

/// Returns the items whose propagation a figure describes, and what they are called.
pub(super) fn items_of(figure: Figure, facts: &RunFacts) -> (&Propagation, &'static str) {
    match figure.entry().topic {
        Topic::BlockPropagation => (&facts.blocks, "blocks"),
        Topic::PaymentPropagation => (&facts.transactions, "transactions"),
        _ => (&facts.published, "messages"),
    }
}

/// Returns whether an event can change the figures of a topic.
fn affects(event: &Event, has_traffic: bool, topic: Topic) -> bool {
    use Event::*;
    if matches!(event, Started { .. }) {
        return true;
    }

    match topic {
        // A mined block isn't among these events: it would count as stale until its miner has
        // reported it as its tip.
        Topic::Chain => matches!(event, TipChanged { .. }),
        Topic::BlockArrivals => matches!(event, BlockReceived { .. }),
        Topic::Payments => {
            matches!(event, TipChanged { .. } | TransactionAccepted { from: None, .. })
        }
        Topic::Traffic => has_traffic,
        Topic::DoubleSpends => matches!(event, Payment { .. } | DoubleSpend { .. }),
        Topic::FeeWaits => matches!(event, Payment { .. }),
        Topic::Routers => matches!(
            event,
            Reachability { .. } | Punched { .. } | PunchFailed { .. } | Disconnected { .. }
        ),
        Topic::Adversaries => matches!(event, MiningChanged { .. } | Banned { .. }),
        Topic::Peers => matches!(event, NewPeer { .. } | Disconnected { .. }),
        Topic::Protocols => matches!(event, Published { .. } | TrafficStats { .. }),
        // These don't change with events, or have a source of their own that follows them.
        Topic::Run
        | Topic::Settings
        | Topic::SelectedNode
        | Topic::BlockPropagation
        | Topic::PaymentPropagation
        | Topic::MessagePropagation => false,
    }
}

/// Returns whether `event` is that of an honest node, and `peer` is one of the expectation's nodes.
/// Only such bans and reputations count.
fn judges_member(event: &NodeEvent, peer: &NodeId, subject: ProbedNodes<'_>) -> bool {
    let Some(peer) = subject.facts.index(peer) else { return false };
    let conduct = &subject.facts.network.conduct;
    conduct.is_honest(event.node) && conduct.selects_culprit(subject.nodes, peer, event)
}
