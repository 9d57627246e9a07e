//! Groups what nodes do about a peer that breaks the rules. It is dropped, returns and is dropped
//! again, until it is banned.

use super::{Grouping, Loose, Report, Story, is_within};
use crate::state::limits::{SAME_MISBEHAVIOR, SAME_MOMENT};
use crate::state::model::EndedBy;
use crate::state::records::{Happening, NamedPeer, Reason};
use rumormill_node::proto::Time;
use std::collections::BTreeSet;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Measure {
    Drop,
    Ban,
}

pub(crate) struct Sanction {
    pub measure: Measure,
    pub judges: BTreeSet<u32>,
    pub culprit: NamedPeer,
    pub offense: Reason,
}

/// Returns the drop or ban that a report describes, if the peer was punished for an offense.
fn sanction(Report { node, incident, .. }: &Report) -> Option<Sanction> {
    let (measure, peer, reason) = match &incident.what {
        Happening::Left { peer, reason, .. } => (Measure::Drop, peer, reason),
        Happening::Banned { peer, reason, is_by_user: false } => (Measure::Ban, peer, reason),
        _ => return None,
    };
    let offense @ Reason::Offense(_) = Reason::of(reason) else { return None };
    Some(Sanction { measure, judges: BTreeSet::from([*node]), culprit: peer.clone(), offense })
}

/// Returns the drop or ban that a peer says it has imposed on the reporting node.
fn suffered(what: &Happening) -> Option<Measure> {
    match Reason::of(what.reason()?) {
        Reason::Rejected => Some(Measure::Drop),
        Reason::Banned => Some(Measure::Ban),
        _ => None,
    }
}

/// Returns the distinct peers that the reports are about.
fn peers_in<'a>(reports: impl Iterator<Item = &'a Report>) -> Vec<NamedPeer> {
    let mut peers: Vec<NamedPeer> = Vec::new();
    for peer in reports.filter_map(|report| report.incident.what.peer()) {
        if peers.iter().all(|known| known.id != peer.id) {
            peers.push(peer.clone());
        }
    }
    peers
}

impl Grouping {
    /// Groups the sanctions against the only observed node: its peers drop it and ban it, and then
    /// it returns.
    pub(super) fn expulsions(&mut self) {
        while let Some((at, measure)) = self.end_of_expulsion() {
            let drops = self
                .loose
                .iter()
                .filter(|loose| loose.at() <= at + SAME_MOMENT && suffered(loose.what()).is_some());
            let drops: Vec<_> = drops.map(|loose| (loose.link(), loose.at())).collect();
            let parts = self.take(&mut |loose| {
                let mut on_link = drops.iter().filter(|(link, _)| *link == loose.link());
                on_link.clone().any(|(_, at)| *at <= loose.at())
                    && on_link.any(|(_, at)| loose.at() <= *at)
            });

            let judges = peers_in(
                parts.iter().filter(|part| suffered(&part.incident.what) == Some(measure)),
            );
            self.readmission(at, peers_in(parts.iter()));
            self.tell(at, Story::Expelled(measure, judges), parts);
        }
    }

    /// Returns when and how the node's earliest ungrouped expulsion ended: with the first ban, or
    /// with the last of a series of drops that led to none.
    fn end_of_expulsion(&self) -> Option<(Time, Measure)> {
        let mut measures =
            self.loose.iter().filter_map(|loose| Some((loose.at(), suffered(loose.what())?)));
        let mut last = measures.next()?;
        for next in measures {
            if last.1 == Measure::Ban || !is_within(next.0, last.0, SAME_MISBEHAVIOR) {
                break;
            }
            last = next;
        }
        Some(last)
    }

    fn readmission(&mut self, expelled_at: Time, mut missing: Vec<NamedPeer>) {
        let returns = self.take(&mut |loose| {
            let Happening::Joined { peer } = loose.what() else { return false };
            let is_return =
                loose.at() >= expelled_at && missing.iter().any(|known| known.id == peer.id);
            if is_return {
                missing.retain(|known| known.id != peer.id);
            }
            is_return
        });
        if let Some(last) = returns.last() {
            self.tell(last.incident.at, Story::Readmitted(peers_in(returns.iter())), returns);
        }
    }

    pub(super) fn sanctions(&mut self) {
        self.restate_rejections();
        while let Some(first) = self.loose.iter().find_map(|loose| sanction(&loose.report)) {
            self.series(first);
        }
    }

    /// Rewrites each drop that the offender reported as if the punishing node had reported it. The
    /// offender often reports first, but only the other side knows the offense.
    fn restate_rejections(&mut self) {
        for position in 0..self.loose.len() {
            let left = &self.loose[position];
            if suffered(left.what()).is_none() {
                continue;
            }

            let mut of_judge =
                self.loose[..position].iter().filter(|it| Some(it.report.node) == left.other);
            let penalty = of_judge.rfind(|it| {
                it.link() == left.link() && matches!(it.what(), Happening::Penalized { .. })
            });
            if let Some(mut restated) = penalty.cloned()
                && let Happening::Penalized { peer, reason } = restated.report.incident.what
            {
                restated.report.incident.what =
                    Happening::Left { peer, reason, ended_by: Some(EndedBy::Node) };
                restated.report.incident.at = left.at();
                self.loose[position] = restated;
            }
        }
    }

    /// Groups the sanctions that repeat `first` in quick succession into one episode, with whatever
    /// happens on their links meanwhile.
    fn series(&mut self, mut first: Sanction) {
        let mut times = Vec::new();
        let mut links = Vec::new();
        for loose in &self.loose {
            let is_close =
                times.last().is_none_or(|last| is_within(loose.at(), *last, SAME_MISBEHAVIOR));
            if is_close && sanction(&loose.report).is_some_and(|next| next.repeats(&first)) {
                first.judges.insert(loose.report.node);
                times.push(loose.at());
                links.push(loose.link());
            }
        }

        let began = times[0];
        let last = times[times.len() - 1];
        let parts = self.take(&mut |loose: &Loose| {
            let is_meanwhile = match loose.what() {
                _ if sanction(&loose.report).is_some_and(|other| !other.repeats(&first)) => false,
                Happening::Banned { is_by_user: true, .. } => false,
                Happening::Penalized { .. } => {
                    began <= loose.at() + SAME_MISBEHAVIOR && loose.at() <= last + SAME_MISBEHAVIOR
                }
                _ => began <= loose.at() && loose.at() <= last + SAME_MOMENT,
            };
            is_meanwhile && links.contains(&loose.link())
        });
        self.tell(began, Story::Sanction(first), parts);
    }
}

impl Sanction {
    fn repeats(&self, first: &Self) -> bool {
        self.measure == first.measure
            && self.culprit.id == first.culprit.id
            && self.offense == first.offense
    }
}
