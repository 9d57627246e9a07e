//! What has happened to one node, through its restarts.

use crate::state::limits::{CLOCK_TOLERANCE, JOURNAL, NOTICED_WITHIN, SAME_MISBEHAVIOR};
use crate::state::model::{Severity, TrackRecord, Trouble};
use crate::state::records::{Happening, Incident};
use crate::state::topics::bounded::push_bounded;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use std::time::Duration;

/// Positions in [`JOURNAL`]. The limits are separate, so that restless peers displace neither a crash nor a ban.
const RUNS: usize = 0;
const CONNECTIONS: usize = 1;
const OTHERS: usize = 2;

fn class(what: &Happening) -> usize {
    use Happening::{Crashed, Down, Failed, Frozen, Joined, Left, Penalized, Silent, Slept, Started, Stopped};
    match what {
        Started | Stopped | Crashed | Failed { .. } | Frozen { .. } | Slept { .. } | Down { .. } | Silent { .. } => RUNS,
        Joined { .. } | Left { .. } | Penalized { .. } => CONNECTIONS,
        _ => OTHERS,
    }
}

const fn ends_run(what: &Happening) -> bool {
    matches!(what, Happening::Stopped | Happening::Crashed | Happening::Failed { .. } | Happening::Down { .. })
}

fn starts(incidents: &[Incident]) -> impl DoubleEndedIterator<Item = Time> {
    incidents.iter().filter(|incident| incident.what == Happening::Started).map(|incident| incident.at)
}

/// What came before the start of a node, or before the arrival of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comeback {
    /// No absence that is known.
    None,
    After(Duration),
    /// Another node ran in its place, for example because its data has been deleted since.
    NewIdentity,
}

#[derive(Clone, Default)]
pub(crate) struct Journal {
    /// The latest ones, oldest first.
    incidents: Vec<Incident>,
    /// The number of restarts, once `incidents` may no longer have them all.
    counted_restarts: u64,
    /// The start of the node's own journal, if that was full when the watcher got it. Earlier restarts are unknown.
    cut_at: Option<Time>,
    /// When the watcher saw it start with another id. The node cannot know that, so its own journal must not replace these.
    new_identities: Vec<Time>,
}

impl Journal {
    pub(crate) fn incidents(&self) -> &[Incident] {
        &self.incidents
    }

    pub(crate) fn add(&mut self, incident: Incident) {
        let is_repeated = |known: &Incident| match (&known.what, &incident.what) {
            (Happening::Penalized { peer, .. }, Happening::Penalized { peer: other, .. }) => {
                peer.id == other.id && incident.at.since(known.at) < SAME_MISBEHAVIOR
            }
            _ => false,
        };
        if incident.what == Happening::Unknown || self.incidents.iter().any(is_repeated) {
            return;
        }
        let kind = class(&incident.what);
        let position = self.incidents.partition_point(|known| known.at <= incident.at);

        // A node that fails still shuts down in order, but its run has only one end.
        if let Some(previous) = self.incidents[..position].iter_mut().rfind(|known| class(&known.what) == RUNS) {
            match (&previous.what, &incident.what) {
                (Happening::Failed { .. }, Happening::Stopped) => return,
                (Happening::Stopped, Happening::Failed { .. }) => {
                    previous.what = incident.what;
                    return;
                }
                _ => {}
            }
        }

        self.incidents.insert(position, incident);
        let of_kind: Vec<usize> =
            (0..self.incidents.len()).filter(|position| class(&self.incidents[*position].what) == kind).collect();
        if of_kind.len() <= JOURNAL[kind] {
            return;
        }

        // A node that is restarted in a loop must not push out what led to the loop.
        let repetition = of_kind.windows(4).find(|entries| {
            let [failure, start, again] = [0, 1, 2].map(|entry| &self.incidents[entries[entry]].what);
            matches!(failure, Happening::Failed { .. }) && *start == Happening::Started && again == failure
        });
        let removed = repetition.map_or(&of_kind[..1], |entries| &entries[1..3]);
        for position in removed.iter().rev() {
            self.incidents.remove(*position);
        }
    }

    /// Whether the last thing that the node did was to shut down in order.
    pub(crate) fn ends_cleanly(&self) -> bool {
        self.incidents.iter().rfind(|incident| class(&incident.what) == RUNS).is_some_and(|last| last.what == Happening::Stopped)
    }

    /// The beginning and the end of the latest time in which the node was asleep or frozen, unless it has started since.
    pub(crate) fn last_absence(&self) -> Option<(Time, Time)> {
        let last = self.incidents.iter().rfind(|incident| class(&incident.what) == RUNS)?;
        match last.what {
            Happening::Slept { time } | Happening::Frozen { time } => Some((last.at, last.at + time)),
            _ => None,
        }
    }

    /// Whether it has an incident already, which a node tells again to a watcher that returns.
    pub(crate) fn contains(&self, incident: &Incident) -> bool {
        let is_then = |at: Time| Duration::from_micros(at.0.abs_diff(incident.at.0)) < CLOCK_TOLERANCE;
        self.incidents.iter().any(|known| known.what == incident.what && is_then(known.at))
    }

    /// The node answers its watcher again. Unless it has started in between, it was running all the time.
    pub(crate) fn note_answer(&mut self, now: Time) {
        let last = self.incidents.iter_mut().rfind(|incident| class(&incident.what) == RUNS);
        if let Some(Incident { at, what: what @ (Happening::Down { .. } | Happening::Silent { time: None }) }) = last {
            *what = Happening::Silent { time: Some(now.since(*at)) };
        }
    }

    /// Replaces what a watcher has seen with what the node knows. A silence stays if the node knows of no cause, since that is then
    /// the network.
    pub(crate) fn adopt(&mut self, own: Vec<Incident>) {
        let Some(first) = own.iter().map(|incident| incident.at).min() else { return };
        if self.counted_restarts > 0 {
            self.counted_restarts += self.missed_starts(&own);
        }

        let own_runs: Vec<Time> = own.iter().filter(|own| class(&own.what) == RUNS).map(|own| own.at).collect();
        // A restart loop gives up two entries at a time.
        if own_runs.len() + 1 >= JOURNAL[RUNS] && self.counted_restarts == 0 {
            self.cut_at = own_runs.first().copied();
        }

        let outages: Vec<Time> =
            own.iter().filter(|own| class(&own.what) == RUNS && own.what != Happening::Started).map(|own| own.at).collect();
        self.incidents.retain(|seen| match seen.what {
            Happening::Silent { time } => {
                let end = seen.at + time.unwrap_or_default();
                !outages.iter().any(|outage| seen.at <= *outage + NOTICED_WITHIN && *outage <= end)
            }
            _ => seen.at + CLOCK_TOLERANCE < first || ends_run(&seen.what) && seen.at < first,
        });
        own.into_iter().for_each(|incident| self.add(incident));
    }

    /// The starts in a node's own journal that happened while its watcher was away. The watcher has already seen the current one.
    fn missed_starts(&self, own: &[Incident]) -> u64 {
        let Some(previous) = starts(&self.incidents).nth_back(1) else { return 0 };
        let since_then = |incidents| starts(incidents).filter(|at| *at + CLOCK_TOLERANCE > previous).count();
        since_then(own).saturating_sub(since_then(&self.incidents)) as u64
    }

    /// The start that is observed next is that of another node in the same place.
    pub(crate) fn note_new_identity(&mut self, at: Time) {
        push_bounded(&mut self.new_identities, at, JOURNAL[RUNS]);
    }

    /// The node's own journal may give a start a slightly different time than its watcher did.
    fn has_new_identity(&self, start: Time) -> bool {
        self.new_identities.iter().any(|seen| {
            let distance = |at: &Time| Duration::from_micros(at.0.abs_diff(seen.0));
            distance(&start) < CLOCK_TOLERANCE && starts(&self.incidents).min_by_key(distance) == Some(start)
        })
    }

    pub(crate) fn with_comebacks(&self) -> impl Iterator<Item = (&Incident, Comeback)> {
        self.incidents.iter().enumerate().map(|(position, incident)| {
            let end = match &incident.what {
                Happening::Started if self.has_new_identity(incident.at) => return (incident, Comeback::NewIdentity),
                Happening::Started => self.end_before(position),
                Happening::Joined { peer } => self.departure_before(position, peer.id),
                _ => None,
            };
            (incident, end.map_or(Comeback::None, |end| Comeback::After(incident.at.since(end.at))))
        })
    }

    /// The departure of a peer that joins at a position, unless it has joined in between.
    fn departure_before(&self, position: usize, id: NodeId) -> Option<&Incident> {
        let last = self.incidents[..position]
            .iter()
            .rfind(|known| matches!(&known.what, Happening::Left { peer, .. } | Happening::Joined { peer } if peer.id == id))?;
        matches!(last.what, Happening::Left { .. }).then_some(last)
    }

    /// The end of the run before the start at a position. A node that was down when its watcher began may never have run.
    fn end_before(&self, position: usize) -> Option<&Incident> {
        let before = &self.incidents[..position];
        let start = before.iter().rposition(|known| known.what == Happening::Started);
        let is_end =
            |known: &&Incident| ends_run(&known.what) && (start.is_some() || !matches!(known.what, Happening::Down { .. }));
        before[start.unwrap_or(0)..].iter().find(is_end)
    }

    /// Adds an incident that has just been observed. `began` is when the observer began, counted from the Unix epoch.
    pub(crate) fn observe(&mut self, incident: Incident, began: Duration) {
        // Before the list is full, since a node's own journal can add several entries at once.
        if self.incidents.iter().filter(|known| class(&known.what) == RUNS).count() > JOURNAL[RUNS] / 2 {
            let is_restart = incident.what == Happening::Started && self.new_identities.last() != Some(&incident.at);
            self.counted_restarts = self.restarts(began) + u64::from(is_restart);
        }
        self.add(incident);
    }

    /// The starts after an earlier run of the same node, from [`TrackRecord::LENGTH`] before `began`.
    fn restarts(&self, began: Duration) -> u64 {
        let mut has_run = false;
        let mut listed = 0;
        for Incident { at, what } in &self.incidents {
            let is_restart = *what == Happening::Started && has_run && !self.has_new_identity(*at);
            if is_restart && *at + TrackRecord::LENGTH >= Time(0) + began {
                listed += 1;
            }
            has_run |= matches!(what, Happening::Started | Happening::Stopped | Happening::Crashed);
        }
        self.counted_restarts.max(listed)
    }

    /// How the node has fared. `began` is when its watcher began. The times are counted from the Unix epoch.
    pub(crate) fn record(&self, began: Duration, now: Duration) -> TrackRecord {
        let time_of = |incident: &Incident| incident.at.since(Time(0));
        let runs: Vec<&Incident> = self.incidents.iter().filter(|incident| class(&incident.what) == RUNS).collect();
        let next = |after: &Incident, is_end: fn(&Happening) -> bool| {
            runs.iter().find(|next| next.at > after.at && is_end(&next.what)).map_or(now, |next| time_of(next))
        };
        let trouble = |incident: &Incident| {
            let at = time_of(incident);
            let (from, until, severity) = match incident.what {
                ref what if ends_run(what) => (at, next(incident, |what| *what == Happening::Started), Severity::Critical),
                Happening::Silent { time: None } => (at, next(incident, |_| true), Severity::Warning),
                Happening::Frozen { time } | Happening::Slept { time } | Happening::Silent { time: Some(time) } => {
                    (at, at.saturating_add(time), Severity::Warning)
                }
                Happening::Downloaded { time, .. } => (at.saturating_sub(time), at, Severity::Notice),
                Happening::Banned { .. }
                | Happening::AddressBanned { .. }
                | Happening::Reorg { .. }
                | Happening::Reversed { .. } => (at, at, Severity::Warning),
                _ => return None,
            };
            let is_planned = incident.what == Happening::Stopped;
            (until.saturating_add(TrackRecord::LENGTH) >= now).then_some(Trouble { from, until, severity, is_planned })
        };
        TrackRecord {
            since: runs.first().map_or(now, |first| time_of(first)),
            restarts: self.restarts(began),
            troubles: self.incidents.iter().filter_map(trouble).collect(),
            has_more_restarts: self.cut_at.is_some_and(|at| at + TrackRecord::LENGTH >= Time(0) + began),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::NamedPeer;
    use Happening::{Crashed, Frozen, Silent, Started, Stopped};

    const fn seconds(count: u64) -> Duration {
        Duration::from_secs(count)
    }

    fn incidents(list: impl IntoIterator<Item = (u64, Happening)>) -> Vec<Incident> {
        list.into_iter().map(|(second, what)| Incident { at: Time(0) + seconds(second), what }).collect()
    }

    fn journal(list: impl IntoIterator<Item = (u64, Happening)>) -> Journal {
        let mut journal = Journal::default();
        incidents(list).into_iter().for_each(|incident| journal.add(incident));
        journal
    }

    fn down() -> Happening {
        Happening::Down { reason: "gone".to_owned() }
    }

    #[test]
    fn restless_peers_displace_no_crash() {
        let peer = NamedPeer { id: NodeId([1; 32]), name: "bob".to_owned() };
        let joins = (10..1_000).map(|second| (second, Happening::Joined { peer: peer.clone() }));
        let journal = journal([(1, Crashed)].into_iter().chain(joins));
        assert_eq!((journal.incidents.len(), &journal.incidents[0].what), (JOURNAL[CONNECTIONS] + 1, &Crashed));
    }

    #[test]
    fn what_the_node_knows_replaces_what_its_watcher_has_seen() {
        let mut seen = journal([(0, Started), (101, down()), (130, Started), (204, Silent { time: None })]);
        seen.note_answer(Time(0) + seconds(221));
        let own = incidents([(0, Started), (100, Crashed), (130, Started), (200, Frozen { time: seconds(20) })]);
        seen.adopt(own.clone());
        assert_eq!(seen.incidents, own);
    }

    #[test]
    fn silence_without_a_cause_in_the_node_stays() {
        let mut seen = journal([(0, Started), (50, Silent { time: None })]);
        seen.note_answer(Time(0) + seconds(70));
        seen.adopt(incidents([(0, Started)]));
        assert_eq!(seen.incidents, incidents([(0, Started), (50, Silent { time: Some(seconds(20)) })]));
    }

    #[test]
    fn watcher_remembers_the_runs_of_a_node_without_a_data_directory() {
        let mut seen = journal([(0, Started), (100, down()), (101, Started)]);
        seen.adopt(incidents([(101, Started)]));
        assert_eq!(seen.incidents, incidents([(0, Started), (100, down()), (101, Started)]));
        assert_eq!(seen.record(seconds(50), seconds(200)).restarts, 1);
    }

    #[test]
    fn first_start_is_no_restart() {
        let journal = journal([(10, down()), (20, Started), (30, Stopped), (35, Started)]);
        let absences: Vec<_> = journal.with_comebacks().map(|(_, away)| away).collect();
        assert_eq!(absences, [Comeback::None, Comeback::None, Comeback::None, Comeback::After(seconds(5))]);
        assert_eq!(journal.record(seconds(10), seconds(40)).restarts, 1);
    }

    #[test]
    fn record_has_the_last_half_hour() {
        let old = [(0, Started), (100, Stopped), (200, Started)];
        let recent = [(5_000, Crashed), (5_060, Started), (5_500, Frozen { time: seconds(20) }), (5_990, Silent { time: None })];
        let record = journal(old.into_iter().chain(recent)).record(seconds(5_900), seconds(6_000));
        let troubles: Vec<_> = record.troubles.iter().map(|it| (it.from.as_secs(), it.until.as_secs(), it.severity)).collect();
        assert_eq!(
            troubles,
            [(5_000, 5_060, Severity::Critical), (5_500, 5_520, Severity::Warning), (5_990, 6_000, Severity::Warning)]
        );
        assert_eq!((record.since, record.restarts), (seconds(0), 1));
    }

    #[test]
    fn restarts_are_a_lower_bound_if_the_node_has_forgotten_recent_ones() {
        let record = |runs: u64, began| {
            let mut own = Journal::default();
            for run in 0..runs {
                own.add(Incident { at: Time(0) + seconds(run * 10), what: Happening::Started });
                own.add(Incident { at: Time(0) + seconds(run * 10 + 5), what: Happening::Crashed });
            }
            let mut seen = Journal::default();
            seen.adopt(own.incidents);
            seen.record(began, began)
        };
        let fitting = JOURNAL[RUNS] as u64 / 2;
        assert!(!record(fitting - 1, seconds(300)).has_more_restarts);
        assert!(record(fitting + 1, seconds(300)).has_more_restarts);
        assert!(!record(fitting + 1, TrackRecord::LENGTH + seconds(300)).has_more_restarts);
    }

    #[test]
    fn restart_loop_displaces_no_crash() {
        let failed = Happening::Failed { reason: "the port is taken".to_owned() };
        let attempts = (1..100).flat_map(|attempt| [(attempt * 10, Started), (attempt * 10 + 1, failed.clone())]);
        let journal = journal([(0, Started), (1, Crashed)].into_iter().chain(attempts));
        assert_eq!(journal.incidents()[..4], incidents([(0, Started), (1, Crashed), (10, Started), (11, failed.clone())]));
        assert!(journal.incidents().ends_with(&incidents([(990, Started), (991, failed)])));
    }

    #[test]
    fn full_journal_counts_the_restarts_that_its_watcher_missed() {
        let full = JOURNAL[RUNS] as u64;
        let mut seen = Journal::default();
        for start in incidents((0..=full).chain([full + 5]).map(|run| (run * 10, Started))) {
            seen.observe(start, Duration::ZERO);
        }
        seen.adopt(journal((0..=full + 5).map(|run| (run * 10, Started))).incidents);
        assert_eq!(seen.restarts(Duration::ZERO), full + 5);
    }
}
