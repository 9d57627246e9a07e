//! Groups what nodes report under what it has in common, so that one incident is one event.
//!
//! A report belongs to the first of these that it fits:
//!
//! | Episode | Its parts |
//! |---|---|
//! | A node ends, starts, or both within [`RESTART`] | The links that it loses meanwhile, and the first return of each |
//! | The network splits | The bans and the drops between its sides |
//! | The split ends | The links that return, the bans that end, and the reorgs that follow |
//! | A machine's network is bad | The drops and returns of its links, its penalties and its reorgs |
//! | A peer that isn't observed shuts down and is back within [`RESTART`] | Those two |

use super::history::{Cause, History, Period, RELAPSE};
use super::split::Sides;
use crate::state::limits::{RESTART_GAP, SAME_LOSS, SAME_MOMENT};
use crate::state::model::Severity;
use crate::state::records::{Happening, Incident};
use crate::state::topics::journal::{Comeback, ends_run};
use crate::state::topics::names::Names;
use crate::state::topics::peers::SHUT_DOWN;
use crate::values::format::{self, plural};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use std::collections::BTreeSet;
use std::time::Duration;

/// After a longer absence, the end and the start are two events.
const RESTART: Duration = Duration::from_secs(60);
/// Peers dial again within this time, and then catch up.
const REJOINING: Duration = Duration::from_secs(60);

/// An incident of an observed node.
#[derive(Clone)]
pub(crate) struct Report {
    pub node: u32,
    pub incident: Incident,
    /// On the end of a run or on a departure, it says that the node or the peer was back after that time.
    pub comeback: Comeback,
}

/// What stands for an episode in the list of events.
pub(crate) enum Lead {
    Report(Report),
    Summary { at: Time, severity: Severity, nodes: BTreeSet<u32>, text: String },
}

pub(crate) struct Episode {
    pub lead: Lead,
    /// Empty if the lead is all there is.
    pub parts: Vec<Report>,
}

impl Lead {
    pub(crate) const fn time(&self) -> Time {
        match self {
            Self::Report(report) => report.incident.at,
            Self::Summary { at, .. } => *at,
        }
    }
}

/// A report that no episode has taken yet.
struct Loose {
    report: Report,
    /// The index of the peer that it is about, if the reports of that one are known too.
    other: Option<u32>,
}

impl Loose {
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

    /// The same for both ends of a link between observed nodes.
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

/// The time from the end of a node's run to the start of its next one. Either may be unknown.
struct Outage {
    node: u32,
    /// Several reports can tell of one end.
    ends: Vec<Report>,
    start: Option<Report>,
}

struct Grouping<'a> {
    names: &'a Names,
    /// Oldest first.
    loose: Vec<Loose>,
    episodes: Vec<Episode>,
}

/// Puts each report into one episode. `reports` are given oldest first. Without `history`, they are those of one node as it sees them.
pub(crate) fn episodes(reports: Vec<Report>, names: &Names, history: Option<&History>) -> Vec<Episode> {
    let mut loose = Vec::with_capacity(reports.len());
    for report in reports {
        let peer = report.incident.what.peer().filter(|_| history.is_some());
        let other = peer.and_then(|peer| names.index_of(&peer.id));
        loose.push(Loose { report, other });
    }
    let mut grouping = Grouping { names, loose, episodes: Vec::new() };

    // The latest first, because a link comes up for the later of its two nodes.
    let unreachable = history.map_or(&[][..], |history| &history.unreachable);
    for outage in grouping.take_outages().into_iter().rev() {
        grouping.outage(outage, unreachable);
    }
    let periods = history.map_or(&[][..], |history| &history.periods);
    for period in periods {
        if let Cause::Split(sides, sentence) = &period.cause {
            grouping.split(period, sides, sentence);
        }
    }
    for period in periods {
        if let Cause::BadNetwork(node) = period.cause {
            grouping.bad_network(period, node);
        }
    }
    grouping.restarts_of_peers();

    let mut episodes = grouping.episodes;
    episodes.extend(grouping.loose.into_iter().map(|loose| Episode { lead: Lead::Report(loose.report), parts: Vec::new() }));
    episodes
}

fn is_within(time: Time, from: Time, length: Duration) -> bool {
    from <= time + SAME_MOMENT && time <= from + length
}

impl Grouping<'_> {
    fn take(&mut self, is_part: &mut dyn FnMut(&Loose) -> bool) -> Vec<Report> {
        self.loose.extract_if(.., |loose| is_part(loose)).map(|loose| loose.report).collect()
    }

    /// Oldest first.
    fn take_outages(&mut self) -> Vec<Outage> {
        let mut outages: Vec<Outage> = Vec::new();
        for report in self.take(&mut |loose| ends_run(loose.what()) || *loose.what() == Happening::Started) {
            let node = report.node;
            let lasting = outages.iter().rposition(|outage| outage.node == node).filter(|last| outages[*last].start.is_none());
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

    fn outage(&mut self, Outage { node, ends, start }: Outage, unreachable: &[u32]) {
        let started_at = start.as_ref().map(|start| start.incident.at);
        let ended_at = ends.first().map(|end| end.incident.at);
        let mut returns = match started_at {
            Some(at) => self.take_returns(node, at, ended_at.is_some()),
            None => Vec::new(),
        };
        returns.splice(0..0, start.clone());

        // What the node says itself counts for more than what its watcher has found.
        let own = ends.iter().find(|end| !matches!(end.incident.what, Happening::Down { .. }));
        let (Some(mut lead), Some(ended_at)) = (own.or(ends.first()).cloned(), ended_at) else {
            self.episodes.extend(start.map(|start| Episode { lead: Lead::Report(start), parts: returns }));
            return;
        };

        let away = started_at.map(|at| at.since(ended_at));
        let mut parts = ends;
        parts.extend(self.take(&mut |loose| {
            let is_meanwhile = ended_at <= loose.at() + SAME_MOMENT && started_at.is_none_or(|at| loose.at() <= at + SAME_MOMENT);
            // A watcher can't tell a dead node from a silent one at first.
            let is_effect = matches!(loose.what(), Happening::Left { .. } | Happening::Silent { time: None });
            is_effect && loose.involves(node) && is_meanwhile
        }));

        match (start, away) {
            (Some(start), Some(away)) if away <= RESTART && start.comeback != Comeback::NewIdentity => {
                lead.comeback = Comeback::After(away);
                parts.extend(returns);
                // A cluster restarts a node by killing it.
                if away < RESTART_GAP && matches!(lead.incident.what, Happening::Down { .. }) {
                    lead.incident.what = Happening::Stopped;
                }
            }
            (Some(start), _) => self.episodes.push(Episode { lead: Lead::Report(start), parts: returns }),
            (None, _) if unreachable.contains(&node) => {
                lead.incident.what = Happening::Silent { time: None };
                parts.clear();
            }
            (None, _) => {}
        }
        self.episodes.push(Episode { lead: Lead::Report(lead), parts });
    }

    /// The first arrival on each link of a node after its start. A peer that isn't observed is news, unless the node has had it before.
    fn take_returns(&mut self, node: u32, started_at: Time, has_run: bool) -> Vec<Report> {
        let earlier = self.loose.iter().filter(|loose| has_run && loose.at() < started_at);
        let known: Vec<Link> = earlier.filter_map(Loose::link).collect();

        let mut returned = Vec::new();
        self.take(&mut |loose| {
            // The clocks of two machines differ, but a node reports no peer before its own start.
            let is_after = loose.report.node != node || loose.at() >= started_at;
            let is_arrival = matches!(loose.what(), Happening::Joined { .. }) && loose.involves(node);
            let Some(link) = loose.link().filter(|_| is_arrival && is_after) else { return false };

            let is_expected = loose.other.is_some() || known.contains(&link);
            let is_return = is_expected && is_within(loose.at(), started_at, REJOINING) && !returned.contains(&link);
            if is_return {
                returned.push(link);
            }
            is_return
        })
    }

    fn split(&mut self, period: &Period, sides: &Sides, sentence: &str) {
        let bans = self.lasting_bans(period, sides);
        // A watcher may find a split that bans have made long before.
        let began = bans.iter().map(|(at, _)| *at).filter(|at| *at <= period.began).max().unwrap_or(period.began);
        let nodes: BTreeSet<u32> = sides.nodes().collect();

        if let Some(ended) = period.ended {
            let parts = self.take(&mut |loose| match loose.what() {
                Happening::Joined { .. } => loose.crosses(sides) && is_within(loose.at(), ended, REJOINING),
                Happening::Unbanned { .. } => loose.at() >= began && bans.iter().any(|(_, link)| loose.link() == Some(*link)),
                Happening::Reorg { .. } => is_within(loose.at(), ended, REJOINING),
                _ => false,
            });
            let text = format!("the split ended after {}{}", format::duration(ended.since(began)), self.dropped_blocks(&parts));
            let lead = Lead::Summary { at: ended, severity: Severity::Notice, nodes: nodes.clone(), text };
            self.episodes.push(Episode { lead, parts });
        }

        let parts = self.take(&mut |loose| {
            let is_in_time = period.ended.is_none_or(|ended| loose.at() <= ended + SAME_MOMENT);
            let has_begun = match loose.what() {
                Happening::Banned { .. } => loose.link().is_some_and(|link| bans.contains(&(loose.at(), link))),
                // The links go one by one, and the last one makes the split.
                Happening::Left { .. } => began <= loose.at() + REJOINING,
                _ => began <= loose.at(),
            };
            loose.crosses(sides) && has_begun && is_in_time
        });
        let lead = Lead::Summary { at: began, severity: Severity::Warning, nodes, text: sentence.to_owned() };
        self.episodes.push(Episode { lead, parts });
    }

    /// The bans between the sides that were in force during a split, each with its time.
    fn lasting_bans(&self, period: &Period, sides: &Sides) -> Vec<(Time, Link)> {
        let mut bans = Vec::new();
        for loose in self.loose.iter().filter(|loose| loose.crosses(sides)) {
            let Some(link) = loose.link() else { continue };
            match loose.what() {
                Happening::Banned { .. } if period.ended.is_none_or(|ended| loose.at() <= ended) => bans.push((loose.at(), link)),
                Happening::Unbanned { .. } if loose.at() < period.began => bans.retain(|(_, banned)| *banned != link),
                _ => {}
            }
        }
        bans
    }

    /// `, and carol dropped 36 blocks`
    fn dropped_blocks(&self, parts: &[Report]) -> String {
        let mut nodes = BTreeSet::new();
        let mut depths = BTreeSet::new();
        for report in parts {
            if let Happening::Reorg { depth } = report.incident.what {
                nodes.insert(report.node);
                depths.insert(depth);
            }
        }

        let (Some(first), Some(deepest)) = (nodes.first(), depths.last()) else { return String::new() };
        let who = if nodes.len() == 1 { self.names.node(*first).into_owned() } else { format!("{} nodes", nodes.len()) };
        let up_to = if depths.len() > 1 { "up to " } else { "" };
        format!(", and {who} dropped {up_to}{}", plural(*deepest, "block", "blocks"))
    }

    fn bad_network(&mut self, period: &Period, node: u32) {
        // The drops can begin long before a watcher does, or before enough pongs are late.
        let mut began = period.began;
        for loose in self.loose.iter().rev().filter(|loose| loose.involves(node)) {
            if matches!(loose.what(), Happening::Left { .. }) && began <= loose.at() + RELAPSE {
                began = began.min(loose.at());
            }
        }

        let parts = self.take(&mut |loose| {
            use Happening::{Joined, Left, Penalized, Reorg, Silent};
            let is_effect = matches!(loose.what(), Left { .. } | Joined { .. } | Penalized { .. } | Reorg { .. } | Silent { .. });
            let is_meanwhile =
                began <= loose.at() + SAME_MOMENT && period.ended.is_none_or(|ended| loose.at() <= ended + SAME_LOSS);
            is_effect && loose.involves(node) && is_meanwhile
        });

        let name = self.names.node(node);
        let drops = parts.iter().filter(|part| matches!(part.incident.what, Happening::Left { .. })).count() as u64;
        // Journals are bounded, and forget the first drops of many.
        let drops = if drops > 0 { format!(", with at least {}", plural(drops, "drop", "drops")) } else { String::new() };
        let text = match period.ended {
            Some(ended) => format!("{name} had bad links for {}{drops}", format::duration(ended.since(began))),
            None => format!("{name} has bad links{drops}"),
        };
        let lead = Lead::Summary { at: began, severity: Severity::Warning, nodes: BTreeSet::from([node]), text };
        self.episodes.push(Episode { lead, parts });
    }

    fn restarts_of_peers(&mut self) {
        let mut position = 0;
        while position < self.loose.len() {
            let Some(back) = self.find_return(position) else {
                position += 1;
                continue;
            };

            let joined = self.loose.remove(back).report;
            let left = self.loose.remove(position).report;
            let lead = Report { comeback: Comeback::After(joined.incident.at.since(left.incident.at)), ..left.clone() };
            self.episodes.push(Episode { lead: Lead::Report(lead), parts: vec![left, joined] });
        }
    }

    /// If the report at a position is about a peer that has shut down, the position of its quick return.
    fn find_return(&self, position: usize) -> Option<usize> {
        let left = &self.loose[position];
        if left.other.is_some() || left.what().reason() != Some(SHUT_DOWN) {
            return None;
        }

        let next = (position + 1..self.loose.len()).find(|later| self.loose[*later].link() == left.link())?;
        let is_back = matches!(self.loose[next].what(), Happening::Joined { .. });
        (is_back && self.loose[next].at().since(left.at()) <= RESTART).then_some(next)
    }
}
