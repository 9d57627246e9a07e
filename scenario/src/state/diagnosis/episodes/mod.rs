//! Groups related incidents into episodes, so that the list of events has one entry for each.
//!
//! A reported incident belongs to the first of these episodes that it fits:
//!
//! 1. Nodes drop or ban a peer for an offense: its penalties, and the drops and returns of those
//!    links.
//! 2. Its peers drop or ban a single node, or take it back: the drops and returns of those links.
//! 3. The user or the preset acts: the nodes that stop or start at once, and their links.
//! 4. A node stops, starts, or both within a minute: the links that it loses meanwhile, and the
//!    first return of each.
//! 5. The network splits: the bans and the drops between its sides.
//! 6. The split ends: the links that return, and the bans that end.
//! 7. The links of one node are bad: their drops and returns, its penalties and its reorgs.
//! 8. A node sleeps, is frozen or doesn't answer for a while: the links that it loses meanwhile,
//!    and their returns.
//! 9. A peer that isn't observed shuts down and is back within a minute: those two incidents.

mod absences;
mod periods;
mod sanctions;

pub(crate) use sanctions::{Sanction, SanctionKind};

use super::history::{Cause, CauseHistory};
use super::split::Sides;
use crate::state::limits::{RESTART_GAP, SAME_LOSS, SAME_MOMENT};
use crate::state::model::ReasonKind;
use crate::state::records::{Happening, Incident, NamedPeer};
use crate::state::topics::journal::{Comeback, ends_run};
use crate::state::topics::names::Names;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use std::time::Duration;

/// How long peers take to redial and catch up after a link can be used again.
const REJOINING: Duration = Duration::from_secs(60);

/// An incident, with the observed node that reported it.
#[derive(Clone)]
pub(crate) struct ReportedIncident {
    pub node: u32,
    pub incident: Incident,
    /// Whether and when the node or peer came back, if the incident is the end of a node's run or a
    /// peer's departure.
    pub comeback: Comeback,
}

/// The start or end of a fault or another change that the user or the preset made to a cluster.
#[derive(Clone)]
pub(crate) struct Intervention {
    pub at: Time,
    /// The node whose links come or go because of the action, if there is only one.
    pub node: Option<u32>,
    pub sentence: String,
}

/// The summary of a group of related incidents, which says what none of them says alone.
pub(crate) enum Summary {
    Action(Intervention),
    Sanction(Sanction),
    /// The listed peers have dropped or banned the only observed node.
    Expelled(SanctionKind, Vec<NamedPeer>),
    Readmitted(Vec<NamedPeer>),
    Began(Cause),
    /// A watcher found the cause of a problem already present, so it is unknown when the problem
    /// began.
    Found(Cause),
    Ended(Cause),
}

/// The headline of a group of related incidents in the list of events: one of them, or a summary.
pub(crate) enum Headline {
    Report(ReportedIncident),
    Summary(Time, Summary),
}

pub(crate) struct Episode {
    pub headline: Headline,
    /// The incidents that are grouped under the headline. Empty if the headline is all there is.
    pub parts: Vec<ReportedIncident>,
}

impl Headline {
    const fn time(&self) -> Time {
        match self {
            Self::Report(report) => report.incident.at,
            Self::Summary(at, _) => *at,
        }
    }
}

/// A reported incident that hasn't been assigned to a group yet.
#[derive(Clone)]
struct Candidate {
    report: ReportedIncident,
    /// The index of the peer that the incident is about, if that peer's reports are known too.
    other: Option<u32>,
}

impl Candidate {
    const fn at(&self) -> Time {
        self.report.incident.at
    }

    const fn what(&self) -> &Happening {
        &self.report.incident.what
    }

    fn involves(&self, node: u32) -> bool {
        self.report.node == node || self.other == Some(node)
    }

    fn crosses(&self, sides: &Sides) -> bool {
        self.other.is_some_and(|other| sides.are_apart(self.report.node, other))
    }

    /// Returns the link that the incident is about. Both ends of a link between observed nodes give
    /// the same value.
    fn link(&self) -> Option<Link> {
        let node = self.report.node;
        Some(match self.other {
            Some(other) => Link::Between(node.min(other), node.max(other)),
            None => Link::ToPeer(node, self.what().peer()?.id),
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Link {
    Between(u32, u32),
    ToPeer(u32, NodeId),
}

struct Grouping {
    /// The reported incidents that belong to no group yet, oldest first.
    ungrouped: Vec<Candidate>,
    episodes: Vec<Episode>,
}

/// Groups related incidents into episodes, and returns those oldest first. Each report goes into
/// one episode. Without `history`, the reports are those of one node, as it sees them.
pub(crate) fn episodes(
    mut reports: Vec<ReportedIncident>,
    actions: &[Intervention],
    names: &Names,
    history: Option<&CauseHistory>,
) -> Vec<Episode> {
    reports.sort_by_key(|report| report.incident.at);
    let mut ungrouped = Vec::with_capacity(reports.len());
    for report in reports {
        // In the view of one node, no other node's reports are known.
        let other = match report.incident.what.peer() {
            Some(peer) if history.is_some() => names.index_of(&peer.id),
            _ => None,
        };
        ungrouped.push(Candidate { report, other });
    }
    let mut grouping = Grouping { ungrouped, episodes: Vec::new() };

    grouping.sanctions();
    if names.count() == 1 {
        grouping.expulsions();
    }
    // Go through the actions newest first, so that a report goes to the latest one that fits it.
    for action in actions.iter().rev() {
        grouping.action(action);
    }
    grouping.episodes.reverse();

    grouping.outages(history.map_or(&[], |history| &history.unreachable));
    for period in history.iter().flat_map(|history| &history.periods) {
        grouping.period(period);
    }
    grouping.freezes();
    grouping.restarts_of_peers();

    let mut episodes = grouping.episodes;
    episodes.extend(grouping.ungrouped.into_iter().map(|candidate| Episode {
        headline: Headline::Report(candidate.report),
        parts: Vec::new(),
    }));
    episodes.sort_by_key(|episode| episode.headline.time());
    episodes
}

const fn ends_or_starts_run(what: &Happening) -> bool {
    ends_run(what) || matches!(what, Happening::Started)
}

/// Returns whether `time` is at most `length` after `from`. It may also be slightly before, because
/// the clocks of two nodes differ.
fn is_within(time: Time, from: Time, length: Duration) -> bool {
    from <= time + SAME_MOMENT && time <= from + length
}

impl Intervention {
    /// Returns whether the candidate incident is a node stopping or starting immediately after this
    /// action.
    fn has_stopped_or_started(&self, candidate: &Candidate) -> bool {
        let is_at_once = match self.node {
            Some(node) => candidate.report.node == node && candidate.at() < self.at + SAME_MOMENT,
            None => candidate.at() < self.at + RESTART_GAP,
        };
        is_at_once && self.at <= candidate.at() && ends_or_starts_run(candidate.what())
    }

    /// Returns whether the candidate incident could be an effect of this action on a link, judging
    /// by its kind and time.
    fn may_have_caused(&self, candidate: &Candidate) -> bool {
        let delay = match candidate.what() {
            Happening::Joined { .. } | Happening::Unbanned { .. } => REJOINING,
            // The peers of a paused node give up on it one by one, which takes a while.
            Happening::Left { reason, .. } if reason.kind() == ReasonKind::NoAnswer => REJOINING,
            Happening::Left { .. } => SAME_MOMENT,
            Happening::Downloaded { .. } => return is_within(candidate.at(), self.at, SAME_LOSS),
            _ => return false,
        };
        (self.at..self.at + delay).contains(&candidate.at())
    }
}

impl Grouping {
    /// Removes and returns the ungrouped incident reports that `is_part` accepts. The predicate is
    /// called on the oldest report first.
    fn take(&mut self, is_part: &mut dyn FnMut(&Candidate) -> bool) -> Vec<ReportedIncident> {
        self.ungrouped
            .extract_if(.., |candidate| is_part(candidate))
            .map(|candidate| candidate.report)
            .collect()
    }

    fn add_summary(&mut self, at: Time, summary: Summary, parts: Vec<ReportedIncident>) {
        self.episodes.push(Episode { headline: Headline::Summary(at, summary), parts });
    }

    /// Groups the effects of an action, such as a fault, into one episode: the nodes that stop or
    /// start immediately, and what happens to their links.
    fn action(&mut self, action: &Intervention) {
        let mut parts = self.take(&mut |candidate| action.has_stopped_or_started(candidate));

        let nodes: Vec<u32> = parts.iter().map(|part| part.node).chain(action.node).collect();
        parts.extend(self.take(&mut |candidate| {
            action.may_have_caused(candidate) && nodes.iter().any(|node| candidate.involves(*node))
        }));
        self.add_summary(action.at, Summary::Action(action.clone()), parts);
    }
}
