//! Tells when the cause of a problem began and ended, with the reports that belong to each.

use super::{Candidate, Grouping, Headline, REJOINING, ReportedIncident, Summary};
use crate::state::diagnosis::history::{Cause, Period, RELAPSE};
use crate::state::diagnosis::split::Sides;
use crate::state::limits::{SAME_LOSS, SAME_MOMENT};
use crate::state::records::Happening;
use rumormill_node::proto::Time;

/// The incidents that nodes reported during and after a problem, such as a network split.
#[derive(Default)]
struct Evidence {
    /// When the problem began, if the nodes' reports show that.
    reported: Option<Time>,
    during: Vec<ReportedIncident>,
    after: Vec<ReportedIncident>,
}

const fn ends_link(what: &Happening) -> bool {
    matches!(what, Happening::Left { .. } | Happening::Banned { .. })
}

impl Grouping {
    /// Adds the episodes for the beginning and the end of a problem's cause.
    pub(super) fn period(&mut self, period: &Period) {
        let Evidence { reported, during, after } = match &period.cause {
            Cause::Split(sides) | Cause::Partition(sides) => self.split(period, sides),
            Cause::BadLinks(node) => self.bad_links(period, *node),
            Cause::Disk(_) | Cause::Clock(_) => Evidence::default(),
        };

        // A fault already has episodes: the actions that began and ended it.
        let cause = period.cause.clone();
        if let Cause::Partition(_) = cause {
            self.add_to_action(period.began, during);
            self.add_to_action(period.ended.unwrap_or(period.began), after);
            return;
        }

        let is_start_unknown = reported.is_none() && period.was_underway;
        let summary = if is_start_unknown {
            Summary::Found(cause.clone())
        } else {
            Summary::Began(cause.clone())
        };
        self.add_summary(reported.unwrap_or(period.began), summary, during);

        if let Some(ended) = period.ended {
            self.add_summary(ended, Summary::Ended(cause), after);
        }
    }

    /// Adds incident reports to the group of the last action, such as a fault, that happened at or
    /// before `time`.
    fn add_to_action(&mut self, time: Time, parts: Vec<ReportedIncident>) {
        let action = self.episodes.iter_mut().rfind(
            |it| matches!(it.headline, Headline::Summary(at, Summary::Action(_)) if at <= time),
        );
        if let Some(action) = action {
            action.parts.extend(parts);
        }
    }

    /// Removes and returns the ungrouped reports about the links between the sides of a network
    /// split.
    fn split(&mut self, period: &Period, sides: &Sides) -> Evidence {
        // The links end one by one, and the split begins when the last one does. That may be long
        // before a watcher finds the split.
        let last = self
            .ungrouped
            .iter()
            .rfind(|candidate| candidate.crosses(sides) && candidate.at() <= period.began);
        let reported = last.filter(|candidate| ends_link(candidate.what())).map(Candidate::at);
        let began = reported.unwrap_or(period.began);

        // The returns go first, because some of them come before the split is seen to end.
        let after = self.take(&mut |candidate| {
            let is_return =
                matches!(candidate.what(), Happening::Joined { .. } | Happening::Unbanned { .. });
            let is_in_time = period.ended.is_some_and(|ended| {
                began <= candidate.at() && candidate.at() <= ended + REJOINING
            });
            is_return && is_in_time && candidate.crosses(sides)
        });

        let during = self.take(&mut |candidate| {
            let led_up_to_it = ends_link(candidate.what()) && began <= candidate.at() + REJOINING;
            let has_begun = began <= candidate.at() || led_up_to_it;
            let is_before_end =
                period.ended.is_none_or(|ended| candidate.at() <= ended + SAME_MOMENT);
            candidate.crosses(sides) && has_begun && is_before_end
        });
        Evidence { reported, during, after }
    }

    fn bad_links(&mut self, period: &Period, node: u32) -> Evidence {
        // Move the start back along the earlier drops. They can begin long before there are enough
        // of them to count as a problem, or before the watcher starts.
        let mut began = period.began;
        for candidate in self.ungrouped.iter().rev().filter(|candidate| candidate.involves(node)) {
            if matches!(candidate.what(), Happening::Left { .. })
                && began <= candidate.at() + RELAPSE
            {
                began = began.min(candidate.at());
            }
        }

        let during = self.take(&mut |candidate| {
            use Happening::{Joined, Left, Penalized, Reorg, Silent};
            let is_effect = matches!(
                candidate.what(),
                Left { .. } | Joined { .. } | Penalized { .. } | Reorg { .. } | Silent { .. }
            );
            let is_meanwhile = began <= candidate.at() + SAME_MOMENT
                && period.ended.is_none_or(|ended| candidate.at() <= ended + SAME_LOSS);
            is_effect && candidate.involves(node) && is_meanwhile
        });
        Evidence { reported: (began < period.began).then_some(began), during, after: Vec::new() }
    }
}
