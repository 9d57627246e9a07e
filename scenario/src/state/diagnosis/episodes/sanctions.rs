//! Groups what nodes do about a peer that breaks the rules. It is dropped, returns and is dropped
//! again, until it is banned.

use super::{Candidate, Grouping, ReportedIncident, Summary, is_within};
use crate::state::limits::{SAME_MISBEHAVIOR, SAME_MOMENT};
use crate::state::model::{EndedBy, ReasonKind};
use crate::state::records::{Happening, NamedPeer};
use rumormill_node::proto::Time;
use std::collections::BTreeSet;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SanctionKind {
    Drop,
    Ban,
}

pub(crate) struct Sanction {
    pub kind: SanctionKind,
    /// When the first node imposed the sanction.
    pub since: Time,
    pub imposed_by: BTreeSet<u32>,
    pub offender: NamedPeer,
    pub offense: ReasonKind,
}

/// Returns the drop or ban that a report describes, if the peer was punished for an offense.
fn sanction(ReportedIncident { node, incident, .. }: &ReportedIncident) -> Option<Sanction> {
    let (kind, peer, reason) = match &incident.what {
        Happening::Left { peer, reason, .. } => (SanctionKind::Drop, peer, reason),
        Happening::Banned { peer, reason, is_by_user: false } => (SanctionKind::Ban, peer, reason),
        _ => return None,
    };
    let offense @ ReasonKind::Offense(_) = reason.kind() else { return None };
    Some(Sanction {
        kind,
        since: incident.at,
        imposed_by: BTreeSet::from([*node]),
        offender: peer.clone(),
        offense,
    })
}

/// Returns the drop or ban that a peer says it has imposed on the reporting node.
fn suffered(what: &Happening) -> Option<SanctionKind> {
    match what.reason()?.kind() {
        ReasonKind::Rejected => Some(SanctionKind::Drop),
        ReasonKind::Banned => Some(SanctionKind::Ban),
        _ => None,
    }
}

/// Returns the distinct peers that the reports are about.
fn peers_in<'a>(reports: impl Iterator<Item = &'a ReportedIncident>) -> Vec<NamedPeer> {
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
        while let Some((ended_at, kind)) = self.end_of_expulsion() {
            let drops = self.ungrouped.iter().filter(|candidate| {
                candidate.at() <= ended_at + SAME_MOMENT && suffered(candidate.what()).is_some()
            });
            let drops: Vec<_> = drops.map(|candidate| (candidate.link(), candidate.at())).collect();

            // Take everything that happens on a link from its first drop to its last.
            let parts = self.take(&mut |candidate| {
                let mut on_link = drops.iter().filter(|(link, _)| *link == candidate.link());
                let is_after_first = on_link.clone().any(|(_, at)| *at <= candidate.at());
                is_after_first && on_link.any(|(_, at)| candidate.at() <= *at)
            });

            let imposed_by =
                peers_in(parts.iter().filter(|part| suffered(&part.incident.what) == Some(kind)));
            self.readmission(ended_at, peers_in(parts.iter()));
            self.add_summary(ended_at, Summary::Expelled(kind, imposed_by), parts);
        }
    }

    /// Returns when and how the earliest ungrouped series of sanctions against the node ended: with
    /// the first ban, or with the last of a series of disconnects that led to no ban.
    fn end_of_expulsion(&self) -> Option<(Time, SanctionKind)> {
        let mut sanctions = self
            .ungrouped
            .iter()
            .filter_map(|candidate| Some((candidate.at(), suffered(candidate.what())?)));
        let (mut last_at, mut last_kind) = sanctions.next()?;
        for (at, kind) in sanctions {
            if last_kind == SanctionKind::Ban || !is_within(at, last_at, SAME_MISBEHAVIOR) {
                break;
            }
            last_at = at;
            last_kind = kind;
        }
        Some((last_at, last_kind))
    }

    /// Groups the first reconnection of each `missing` peer into one episode, after those peers
    /// dropped or banned the node at `expelled_at`.
    fn readmission(&mut self, expelled_at: Time, mut missing: Vec<NamedPeer>) {
        let returns = self.take(&mut |candidate| {
            let Happening::Joined { peer } = candidate.what() else { return false };
            let is_return =
                candidate.at() >= expelled_at && missing.iter().any(|known| known.id == peer.id);
            if is_return {
                missing.retain(|known| known.id != peer.id);
            }
            is_return
        });
        if let Some(last) = returns.last() {
            self.add_summary(
                last.incident.at,
                Summary::Readmitted(peers_in(returns.iter())),
                returns,
            );
        }
    }

    pub(super) fn sanctions(&mut self) {
        self.restate_rejections();
        while let Some(first) =
            self.ungrouped.iter().find_map(|candidate| sanction(&candidate.report))
        {
            self.series(first);
        }
    }

    /// Rewrites each disconnect for misbehavior that the offender reported, as if the punishing
    /// node had reported it. The offender often reports first, but only the punishing node knows
    /// the offense.
    fn restate_rejections(&mut self) {
        for position in 0..self.ungrouped.len() {
            let left = &self.ungrouped[position];
            if suffered(left.what()).is_none() {
                continue;
            }

            let mut of_punisher =
                self.ungrouped[..position].iter().filter(|it| Some(it.report.node) == left.other);
            let penalty = of_punisher.rfind(|it| {
                it.link() == left.link() && matches!(it.what(), Happening::Penalized { .. })
            });
            if let Some(mut restated) = penalty.cloned()
                && let Happening::Penalized { peer, reason } = restated.report.incident.what
            {
                restated.report.incident.what =
                    Happening::Left { peer, reason, ended_by: Some(EndedBy::Node) };
                restated.report.incident.at = left.at();
                self.ungrouped[position] = restated;
            }
        }
    }

    /// Groups the sanction `first` (a drop or a ban) and its repeats in quick succession into one
    /// episode, together with whatever happens on their links meanwhile.
    fn series(&mut self, mut first: Sanction) {
        let mut times = Vec::new();
        let mut links = Vec::new();
        // A sentence that counts the punishing nodes is only true once the last one has acted.
        let mut last_joined_at = None;
        for candidate in &self.ungrouped {
            let is_close =
                times.last().is_none_or(|last| is_within(candidate.at(), *last, SAME_MISBEHAVIOR));
            if is_close && sanction(&candidate.report).is_some_and(|next| next.repeats(&first)) {
                if first.imposed_by.insert(candidate.report.node) {
                    last_joined_at = Some(candidate.at());
                }
                times.push(candidate.at());
                links.push(candidate.link());
            }
        }

        let began = times[0];
        let last = times[times.len() - 1];
        let parts = self.take(&mut |candidate: &Candidate| {
            let is_meanwhile = match candidate.what() {
                _ if sanction(&candidate.report).is_some_and(|other| !other.repeats(&first)) => {
                    false
                }
                Happening::Banned { is_by_user: true, .. } => false,
                Happening::Penalized { .. } => {
                    began <= candidate.at() + SAME_MISBEHAVIOR
                        && candidate.at() <= last + SAME_MISBEHAVIOR
                }
                _ => began <= candidate.at() && candidate.at() <= last + SAME_MOMENT,
            };
            is_meanwhile && links.contains(&candidate.link())
        });
        self.add_summary(last_joined_at.unwrap_or(began), Summary::Sanction(first), parts);
    }
}

impl Sanction {
    fn repeats(&self, first: &Self) -> bool {
        self.kind == first.kind
            && self.offender.id == first.offender.id
            && self.offense == first.offense
    }
}
