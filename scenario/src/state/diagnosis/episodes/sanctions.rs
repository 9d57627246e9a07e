//! Groups what nodes do about a peer that breaks the rules. It is dropped, returns and is dropped again, until it is banned.

use super::{Grouping, Loose, Report, Story, is_within};
use crate::state::limits::{SAME_MISBEHAVIOR, SAME_MOMENT};
use crate::state::model::EndedBy;
use crate::state::records::{Happening, NamedPeer, Reason};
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

/// The measure in a report, if it is for an offense.
fn sanction(Report { node, incident, .. }: &Report) -> Option<Sanction> {
    let (measure, peer, reason) = match &incident.what {
        Happening::Left { peer, reason, .. } => (Measure::Drop, peer, reason),
        Happening::Banned { peer, reason, is_by_user: false } => (Measure::Ban, peer, reason),
        _ => return None,
    };
    let offense @ Reason::Offense(_) = Reason::of(reason) else { return None };
    Some(Sanction { measure, judges: BTreeSet::from([*node]), culprit: peer.clone(), offense })
}

impl Grouping {
    pub(super) fn sanctions(&mut self) {
        self.restate_rejections();
        while let Some(first) = self.loose.iter().find_map(|loose| sanction(&loose.report)) {
            self.series(first);
        }
    }

    /// The culprit often reports a drop first, but only its judge knows the offense.
    fn restate_rejections(&mut self) {
        for position in 0..self.loose.len() {
            let left = &self.loose[position];
            if left.what().reason().map(Reason::of) != Some(Reason::Rejected) {
                continue;
            }

            let mut of_judge = self.loose[..position].iter().filter(|it| Some(it.report.node) == left.other);
            let penalty = of_judge.rfind(|it| it.link() == left.link() && matches!(it.what(), Happening::Penalized { .. }));
            if let Some(mut restated) = penalty.cloned()
                && let Happening::Penalized { peer, reason } = restated.report.incident.what
            {
                restated.report.incident.what = Happening::Left { peer, reason, ended_by: Some(EndedBy::Node) };
                restated.report.incident.at = left.at();
                self.loose[position] = restated;
            }
        }
    }

    /// Takes the sanctions that closely follow the first and are like it, with what happens on their links meanwhile.
    fn series(&mut self, mut first: Sanction) {
        let mut times = Vec::new();
        let mut links = Vec::new();
        for loose in &self.loose {
            let is_close = times.last().is_none_or(|last| is_within(loose.at(), *last, SAME_MISBEHAVIOR));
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
                Happening::Penalized { .. } => began <= loose.at() + SAME_MISBEHAVIOR && loose.at() <= last + SAME_MISBEHAVIOR,
                _ => began <= loose.at() && loose.at() <= last + SAME_MOMENT,
            };
            is_meanwhile && links.contains(&loose.link())
        });
        self.tell(began, Story::Sanction(first), parts);
    }
}

impl Sanction {
    fn repeats(&self, first: &Self) -> bool {
        self.measure == first.measure && self.culprit.id == first.culprit.id && self.offense == first.offense
    }
}
