//! Groups what nodes report under what it has in common, so that one incident is one event.
//!
//! A report belongs to the first of these that it fits:
//!
//! | Episode | Its parts |
//! |---|---|
//! | Nodes drop or ban a peer for an offense | Its penalties, and the drops and returns of those links |
//! | The user or the preset acts | The nodes that end or start at once, and their links |
//! | A node ends, starts, or both within [`RESTART`] | The links that it loses meanwhile, and the first return of each |
//! | The network splits | The bans and the drops between its sides |
//! | The split ends | The links that return, and the bans that end |
//! | The links of one node are bad | Their drops and returns, its penalties and its reorgs |
//! | A node sleeps, is frozen or doesn't answer for a while | The links that it loses meanwhile, and their returns |
//! | A peer that isn't observed shuts down and is back within [`RESTART`] | Those two |

mod sanctions;

pub(crate) use sanctions::{Measure, Sanction};

use super::history::{Cause, History, Period, RELAPSE};
use super::split::Sides;
use crate::state::limits::{RESTART_GAP, SAME_LOSS, SAME_MOMENT};
use crate::state::records::{Happening, Incident, Reason};
use crate::state::topics::journal::{Comeback, ends_run};
use crate::state::topics::names::Names;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use rumormill_node::shared_sort::SharedSort;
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

/// What the user or the preset has done to a cluster, or the end of that.
#[derive(Clone)]
pub(crate) struct Action {
    pub at: Time,
    /// The node whose links come or go as a result, if there is only one.
    pub node: Option<u32>,
    pub sentence: String,
}

/// What no single report says.
pub(crate) enum Story {
    Action(Action),
    Sanction(Sanction),
    Began(Cause),
    /// A watcher has found it, and doesn't know since when it has lasted.
    Found(Cause),
    Ended(Cause),
}

/// What stands for an episode in the list of events.
pub(crate) enum Lead {
    Report(Report),
    Story(Time, Story),
}

pub(crate) struct Episode {
    pub lead: Lead,
    /// Empty if the lead is all there is.
    pub parts: Vec<Report>,
}

impl Lead {
    const fn time(&self) -> Time {
        match self {
            Self::Report(report) => report.incident.at,
            Self::Story(at, _) => *at,
        }
    }
}

/// A report that no episode has taken yet.
#[derive(Clone)]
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

struct Grouping {
    /// Oldest first.
    loose: Vec<Loose>,
    episodes: Vec<Episode>,
}

/// Puts each report into one episode. Returns them oldest first. Without `history`, the reports are those of one node as it sees them.
pub(crate) fn episodes(mut reports: Vec<Report>, actions: &[Action], names: &Names, history: Option<&History>) -> Vec<Episode> {
    reports.shared_sort_by_key(|report| report.incident.at);
    let mut loose = Vec::with_capacity(reports.len());
    for report in reports {
        let peer = report.incident.what.peer().filter(|_| history.is_some());
        let other = peer.and_then(|peer| names.index_of(&peer.id));
        loose.push(Loose { report, other });
    }
    let mut grouping = Grouping { loose, episodes: Vec::new() };

    grouping.sanctions();
    // The latest action that fits a report is its cause.
    for action in actions.iter().rev() {
        grouping.action(action);
    }
    grouping.episodes.reverse();

    // The latest first, because a link comes up for the later of its two nodes.
    let unreachable = history.map_or(&[][..], |history| &history.unreachable);
    for outage in grouping.take_outages().into_iter().rev() {
        grouping.outage(outage, unreachable);
    }
    for period in history.iter().flat_map(|history| &history.periods) {
        match &period.cause {
            Cause::Split(sides) | Cause::Partition(sides) => grouping.split(period, sides),
            Cause::BadLinks(node) => grouping.bad_links(period, *node),
            _ => grouping.period(period, None, [Vec::new(), Vec::new()]),
        }
    }
    grouping.freezes();
    grouping.restarts_of_peers();

    let mut episodes = grouping.episodes;
    episodes.extend(grouping.loose.into_iter().map(|loose| Episode { lead: Lead::Report(loose.report), parts: Vec::new() }));
    episodes.shared_sort_by_key(|episode| episode.lead.time());
    episodes
}

const fn ends_or_starts_run(what: &Happening) -> bool {
    ends_run(what) || matches!(what, Happening::Started)
}

const fn ends_link(what: &Happening) -> bool {
    matches!(what, Happening::Left { .. } | Happening::Banned { .. })
}

const fn time_away(what: &Happening) -> Option<Duration> {
    match *what {
        Happening::Frozen { time } | Happening::Slept { time } | Happening::Silent { time: Some(time) } => Some(time),
        _ => None,
    }
}

fn is_within(time: Time, from: Time, length: Duration) -> bool {
    from <= time + SAME_MOMENT && time <= from + length
}

impl Grouping {
    fn take(&mut self, is_part: &mut dyn FnMut(&Loose) -> bool) -> Vec<Report> {
        self.loose.extract_if(.., |loose| is_part(loose)).map(|loose| loose.report).collect()
    }

    fn tell(&mut self, at: Time, story: Story, parts: Vec<Report>) {
        self.episodes.push(Episode { lead: Lead::Story(at, story), parts });
    }

    fn action(&mut self, action: &Action) {
        let mut parts = self.take(&mut |loose| {
            let is_at_once = match action.node {
                Some(node) => loose.report.node == node && loose.at() < action.at + SAME_MOMENT,
                None => loose.at() < action.at + RESTART_GAP,
            };
            is_at_once && action.at <= loose.at() && ends_or_starts_run(loose.what())
        });

        let nodes: Vec<u32> = parts.iter().map(|part| part.node).chain(action.node).collect();
        parts.extend(self.take(&mut |loose| {
            let is_effect = match loose.what() {
                Happening::Joined { .. } | Happening::Unbanned { .. } => (action.at..action.at + REJOINING).contains(&loose.at()),
                // The peers of a paused node give up on it one by one.
                Happening::Left { reason, .. } if Reason::of(reason) == Reason::NoAnswer => {
                    (action.at..action.at + REJOINING).contains(&loose.at())
                }
                Happening::Left { .. } => (action.at..action.at + SAME_MOMENT).contains(&loose.at()),
                Happening::Downloaded { .. } => is_within(loose.at(), action.at, SAME_LOSS),
                _ => false,
            };
            is_effect && nodes.iter().any(|node| loose.involves(*node))
        }));
        self.tell(action.at, Story::Action(action.clone()), parts);
    }

    /// Oldest first.
    fn take_outages(&mut self) -> Vec<Outage> {
        let mut outages: Vec<Outage> = Vec::new();
        for report in self.take(&mut |loose| ends_or_starts_run(loose.what())) {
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

    /// Tells the beginning and the end of a period, each with its parts. `reported` is when it began, if the reports show that.
    fn period(&mut self, period: &Period, reported: Option<Time>, [during, after]: [Vec<Report>; 2]) {
        let cause = period.cause.clone();
        if let Cause::Partition(_) = cause {
            self.add_to_action(period.began, during);
            self.add_to_action(period.ended.unwrap_or(period.began), after);
            return;
        }

        match reported {
            None if period.was_underway => self.tell(period.began, Story::Found(cause.clone()), during),
            _ => self.tell(reported.unwrap_or(period.began), Story::Began(cause.clone()), during),
        }
        if let Some(ended) = period.ended {
            self.tell(ended, Story::Ended(cause), after);
        }
    }

    /// Gives more parts to the last action before a time.
    fn add_to_action(&mut self, time: Time, parts: Vec<Report>) {
        let action = self.episodes.iter_mut().rfind(|it| matches!(it.lead, Lead::Story(at, Story::Action(_)) if at <= time));
        if let Some(action) = action {
            action.parts.extend(parts);
        }
    }

    fn split(&mut self, period: &Period, sides: &Sides) {
        // The links go one by one, and the last one makes the split. That may be long before a watcher finds it.
        let last = self.loose.iter().rfind(|loose| loose.crosses(sides) && loose.at() <= period.began);
        let reported = last.filter(|loose| ends_link(loose.what())).map(Loose::at);
        let began = reported.unwrap_or(period.began);

        let after = self.take(&mut |loose| {
            let is_return = matches!(loose.what(), Happening::Joined { .. } | Happening::Unbanned { .. });
            let is_in_time = period.ended.is_some_and(|ended| began <= loose.at() && loose.at() <= ended + REJOINING);
            is_return && is_in_time && loose.crosses(sides)
        });
        let during = self.take(&mut |loose| {
            let has_begun = began <= loose.at() || ends_link(loose.what()) && began <= loose.at() + REJOINING;
            loose.crosses(sides) && has_begun && period.ended.is_none_or(|ended| loose.at() <= ended + SAME_MOMENT)
        });
        self.period(period, reported, [during, after]);
    }

    fn bad_links(&mut self, period: &Period, node: u32) {
        // The drops can begin long before there are enough of them, or before a watcher does.
        let mut began = period.began;
        for loose in self.loose.iter().rev().filter(|loose| loose.involves(node)) {
            if matches!(loose.what(), Happening::Left { .. }) && began <= loose.at() + RELAPSE {
                began = began.min(loose.at());
            }
        }

        let during = self.take(&mut |loose| {
            use Happening::{Joined, Left, Penalized, Reorg, Silent};
            let is_effect = matches!(loose.what(), Left { .. } | Joined { .. } | Penalized { .. } | Reorg { .. } | Silent { .. });
            let is_meanwhile =
                began <= loose.at() + SAME_MOMENT && period.ended.is_none_or(|ended| loose.at() <= ended + SAME_LOSS);
            is_effect && loose.involves(node) && is_meanwhile
        });
        self.period(period, (began < period.began).then_some(began), [during, Vec::new()]);
    }

    fn freezes(&mut self) {
        for lead in self.take(&mut |loose| time_away(loose.what()).is_some()) {
            let length = time_away(&lead.incident.what).unwrap_or_default();
            let mut parts = self.take(&mut |loose| {
                let aftermath = match loose.what() {
                    Happening::Left { .. } => SAME_MOMENT,
                    Happening::Joined { .. } if loose.report.comeback != Comeback::None => SAME_LOSS,
                    _ => return false,
                };
                loose.involves(lead.node) && is_within(loose.at(), lead.incident.at, length.saturating_add(aftermath))
            });
            parts.push(lead.clone());
            self.episodes.push(Episode { lead: Lead::Report(lead), parts });
        }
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
        if left.other.is_some() || left.what().reason().map(Reason::of) != Some(Reason::Stopped) {
            return None;
        }

        let next = (position + 1..self.loose.len()).find(|later| self.loose[*later].link() == left.link())?;
        let is_back = matches!(self.loose[next].what(), Happening::Joined { .. });
        (is_back && self.loose[next].at().since(left.at()) <= RESTART).then_some(next)
    }
}
