use super::*;
use crate::state::NamedPeer;
use crate::state::model::{Severity, TrackRecord};
use Happening::{Crashed, Frozen, Silent, Started, Stopped};
use rumormill_node::chain::NodeId;

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn incidents(list: impl IntoIterator<Item = (u64, Happening)>) -> Vec<Incident> {
    list.into_iter()
        .map(|(second, what)| Incident { at: Time(0) + seconds(second), what })
        .collect()
}

fn journal(list: impl IntoIterator<Item = (u64, Happening)>) -> Journal {
    let mut journal = Journal::default();
    incidents(list).into_iter().for_each(|incident| journal.add(incident));
    journal
}

fn down() -> Happening {
    Happening::Down { reason: "gone".into() }
}

#[test]
fn restless_peers_displace_no_crash() {
    let peer = NamedPeer { id: NodeId([1; 32]), name: "bob".to_owned() };
    let joins = (10..1_000).map(|second| (second, Happening::Joined { peer: peer.clone() }));
    let journal = journal([(1, Crashed)].into_iter().chain(joins));
    assert_eq!(
        (journal.incidents.len(), &journal.incidents[0].what),
        (JOURNAL_CONNECTIONS + 1, &Crashed)
    );
}

#[test]
fn what_the_node_knows_replaces_what_its_watcher_has_seen() {
    let mut seen =
        journal([(0, Started), (101, down()), (130, Started), (204, Silent { time: None })]);
    seen.note_answer(Time(0) + seconds(221));
    let own = incidents([
        (0, Started),
        (100, Crashed),
        (130, Started),
        (200, Frozen { time: seconds(20) }),
    ]);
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
    assert_eq!(
        absences,
        [Comeback::None, Comeback::None, Comeback::None, Comeback::After(seconds(5))]
    );
    assert_eq!(journal.record(seconds(10), seconds(40)).restarts, 1);
}

#[test]
fn record_has_the_last_half_hour() {
    let old = [(0, Started), (100, Stopped), (200, Started)];
    let recent = [
        (5_000, Crashed),
        (5_060, Started),
        (5_500, Frozen { time: seconds(20) }),
        (5_990, Silent { time: None }),
    ];
    let record = journal(old.into_iter().chain(recent)).record(seconds(5_900), seconds(6_000));
    let troubles: Vec<_> = record
        .troubles
        .iter()
        .map(|it| (it.from.as_secs(), it.until.as_secs(), it.severity))
        .collect();
    assert_eq!(
        troubles,
        [
            (5_000, 5_060, Severity::Critical),
            (5_500, 5_520, Severity::Warning),
            (5_990, 6_000, Severity::Warning)
        ]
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
    let fitting = JOURNAL_RUNS as u64 / 2;
    assert!(!record(fitting - 1, seconds(300)).has_more_restarts);
    assert!(record(fitting + 1, seconds(300)).has_more_restarts);
    assert!(!record(fitting + 1, TrackRecord::LENGTH + seconds(300)).has_more_restarts);
}

#[test]
fn restart_loop_displaces_no_crash() {
    let failed = Happening::Failed { reason: "the port is taken".into() };
    let attempts =
        (1..100).flat_map(|attempt| [(attempt * 10, Started), (attempt * 10 + 1, failed.clone())]);
    let journal = journal([(0, Started), (1, Crashed)].into_iter().chain(attempts));
    assert_eq!(
        journal.incidents()[..4],
        incidents([(0, Started), (1, Crashed), (10, Started), (11, failed.clone())])
    );
    assert!(journal.incidents().ends_with(&incidents([(990, Started), (991, failed)])));
}

#[test]
fn full_journal_counts_the_restarts_that_its_watcher_missed() {
    let full = JOURNAL_RUNS as u64;
    let mut seen = Journal::default();
    for start in incidents((0..=full).chain([full + 5]).map(|run| (run * 10, Started))) {
        seen.observe(start, Duration::ZERO);
    }
    seen.adopt(journal((0..=full + 5).map(|run| (run * 10, Started))).incidents);
    assert_eq!(seen.restarts(Duration::ZERO), full + 5);
}

#[test]
fn run_that_fails_has_one_end_in_either_order() {
    let failed = Happening::Failed { reason: "the disk is full".into() };
    for ends in [[Stopped, failed.clone()], [failed.clone(), Stopped]] {
        let journal = journal([(0, Started)].into_iter().chain(ends.map(|end| (5, end))));
        assert_eq!(journal.incidents(), incidents([(0, Started), (5, failed.clone())]));
    }
}
