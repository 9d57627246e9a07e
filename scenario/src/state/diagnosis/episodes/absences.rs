//! Groups what happens while a node or a peer is away: after its end, or during a freeze.

use super::{
    Candidate, Episode, Grouping, Headline, Link, REJOINING, ReportedIncident, ends_or_starts_run,
    is_within,
};
use crate::state::limits::{SAME_LOSS, SAME_MOMENT};
use crate::state::model::{Reason, ReasonKind};
use crate::state::records::Happening;
use crate::state::topics::journal::Comeback;
use rumormill_node::proto::Time;
use std::time::Duration;

/// The longest downtime that is listed as a single restart. After a longer one, the stop and the
/// start are two events.
const RESTART: Duration = Duration::from_secs(60);

/// The time from the end of a node's run to the start of its next one. Either may be unknown.
struct Outage {
    node: u32,
    /// The reports that the node's run has ended. One end can be reported several times.
    ends: Vec<ReportedIncident>,
    start: Option<ReportedIncident>,
}

const fn time_away(what: &Happening) -> Option<Duration> {
    match *what {
        Happening::Frozen { time }
        | Happening::Slept { time }
        | Happening::Silent { time: Some(time) } => Some(time),
        _ => None,
    }
}

impl Grouping {
    pub(super) fn outages(&mut self, unreachable: &[u32]) {
        // Go newest first: a link returns when the later of its two nodes starts, so the return
        // belongs to that node's outage.
        for outage in self.take_outages().into_iter().rev() {
            self.outage(outage, unreachable);
        }
    }

    /// Takes the ungrouped reports of nodes stopping and starting, and pairs them into outages,
    /// oldest first.
    fn take_outages(&mut self) -> Vec<Outage> {
        let mut outages: Vec<Outage> = Vec::new();
        for report in self.take(&mut |candidate| ends_or_starts_run(candidate.what())) {
            let node = report.node;
            let lasting = outages
                .iter()
                .rposition(|outage| outage.node == node)
                .filter(|last| outages[*last].start.is_none());
            let position = lasting.unwrap_or_else(|| {
                outages.push(Outage { node, ends: Vec::new(), start: None });
                outages.len() - 1
            });

            if report.incident.what == Happening::Started {
                outages[position].start = Some(report);
            } else {
                outages[position].ends.push(report);
            }
        }
        outages
    }

    /// Groups the reports of a node's outage into episodes: one for a quick restart, and otherwise
    /// one for the stop and one for the start.
    ///
    /// `unreachable` lists the nodes that the watcher can't reach although they still run.
    fn outage(&mut self, Outage { node, ends, start }: Outage, unreachable: &[u32]) {
        let started_at = start.as_ref().map(|start| start.incident.at);
        let ended_at = ends.first().map(|end| end.incident.at);

        let mut start_parts = Vec::new();
        if let Some(start) = &start {
            start_parts.push(start.clone());
            start_parts.extend(self.take_returns(node, start.incident.at, ended_at.is_some()));
        }

        let Some(ended_at) = ended_at else {
            if let Some(start) = start {
                self.episodes
                    .push(Episode { headline: Headline::Report(start), parts: start_parts });
            }
            return;
        };

        // The node's own account of its end makes a better headline than its watcher's.
        let own = ends.iter().find(|end| !matches!(end.incident.what, Happening::Down { .. }));
        let mut headline = own.unwrap_or(&ends[0]).clone();
        let mut parts = ends;
        parts.extend(self.take_losses(node, ended_at, started_at));

        if let Some(start) = start {
            let downtime = start.incident.at.since(ended_at);
            if downtime <= RESTART && start.comeback != Comeback::NewIdentity {
                headline.comeback = Comeback::After(downtime);
                parts.extend(start_parts);
            } else {
                self.episodes
                    .push(Episode { headline: Headline::Report(start), parts: start_parts });
            }
        } else if unreachable.contains(&node) {
            // The node hasn't ended after all: it just doesn't answer the watcher.
            headline.incident.what = Happening::Silent { time: None };
            parts.clear();
        }
        self.episodes.push(Episode { headline: Headline::Report(headline), parts });
    }

    /// Removes and returns the reports of the links that a node loses while it is down.
    fn take_losses(
        &mut self,
        node: u32,
        ended_at: Time,
        started_at: Option<Time>,
    ) -> Vec<ReportedIncident> {
        self.take(&mut |candidate| {
            let is_meanwhile = ended_at <= candidate.at() + SAME_MOMENT
                && started_at.is_none_or(|at| candidate.at() <= at + SAME_MOMENT);
            // Silence counts too, because a watcher can't tell a dead node from a silent one at
            // first.
            let is_effect = matches!(
                candidate.what(),
                Happening::Left { .. } | Happening::Silent { time: None }
            );
            is_effect && candidate.involves(node) && is_meanwhile
        })
    }

    /// Removes and returns the reports of the first reconnection on each link of a node after its
    /// start. A peer that isn't observed counts only if the node was connected to it before.
    fn take_returns(
        &mut self,
        node: u32,
        started_at: Time,
        has_run: bool,
    ) -> Vec<ReportedIncident> {
        let earlier =
            self.ungrouped.iter().filter(|candidate| has_run && candidate.at() < started_at);
        let former_links: Vec<Link> = earlier.filter_map(Candidate::link).collect();

        let mut returned_links = Vec::new();
        self.take(&mut |candidate| {
            let is_arrival =
                matches!(candidate.what(), Happening::Joined { .. }) && candidate.involves(node);
            // Another node's report may seem a little early, because the clocks of two machines
            // differ. An early report of the node itself is from its previous run.
            let is_of_previous_run = candidate.report.node == node && candidate.at() < started_at;
            if !is_arrival || is_of_previous_run {
                return false;
            }
            let Some(link) = candidate.link() else { return false };

            let is_expected = candidate.other.is_some() || former_links.contains(&link);
            let is_return = is_expected
                && is_within(candidate.at(), started_at, REJOINING)
                && !returned_links.contains(&link);
            if is_return {
                returned_links.push(link);
            }
            is_return
        })
    }

    /// Groups each sleep, freeze or silence of a node into one episode with the disconnects and
    /// reconnections that it caused.
    pub(super) fn freezes(&mut self) {
        for headline in self.take(&mut |candidate| time_away(candidate.what()).is_some()) {
            let length = time_away(&headline.incident.what).unwrap_or_default();
            let mut parts = self.take(&mut |candidate| {
                let aftermath = match candidate.what() {
                    Happening::Left { .. } => SAME_MOMENT,
                    Happening::Joined { .. } if candidate.report.comeback != Comeback::None => {
                        SAME_LOSS
                    }
                    _ => return false,
                };
                candidate.involves(headline.node)
                    && is_within(
                        candidate.at(),
                        headline.incident.at,
                        length.saturating_add(aftermath),
                    )
            });
            parts.push(headline.clone());
            self.episodes.push(Episode { headline: Headline::Report(headline), parts });
        }
    }

    /// Joins the shutdown of an external peer and its quick return into one episode.
    pub(super) fn restarts_of_peers(&mut self) {
        let mut position = 0;
        while position < self.ungrouped.len() {
            let Some(back) = self.find_return(position) else {
                position += 1;
                continue;
            };

            let joined = self.ungrouped.remove(back).report;
            let left = self.ungrouped.remove(position).report;
            let headline = ReportedIncident {
                comeback: Comeback::After(joined.incident.at.since(left.incident.at)),
                ..left.clone()
            };
            self.episodes
                .push(Episode { headline: Headline::Report(headline), parts: vec![left, joined] });
        }
    }

    /// Finds the report that a peer has reconnected soon after shutting down, and returns its
    /// position. Returns `None` unless the report at `position` is about such a shutdown.
    fn find_return(&self, position: usize) -> Option<usize> {
        let left = &self.ungrouped[position];
        if left.other.is_some()
            || left.what().reason().map(Reason::kind) != Some(ReasonKind::Stopped)
        {
            return None;
        }

        let next = (position + 1..self.ungrouped.len())
            .find(|later| self.ungrouped[*later].link() == left.link())?;
        let is_back = matches!(self.ungrouped[next].what(), Happening::Joined { .. });
        (is_back && self.ungrouped[next].at().since(left.at()) <= RESTART).then_some(next)
    }
}
