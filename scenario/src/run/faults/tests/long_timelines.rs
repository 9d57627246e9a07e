//! Timelines with many entries: superseding, and the absence of a limit.

use super::*;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

fn played(timeline: Vec<TimelineEntry>, until: u32) -> FaultScheduler {
    let mut scheduler = started(&Plan { timeline, ..plan() });
    scheduler.advance(until * S);
    scheduler
}

fn numbers(scheduler: &FaultScheduler) -> Vec<u32> {
    scheduler.faults().iter().map(|fault| fault.number).collect()
}

fn on_all_links(change: LinkChange) -> Fault {
    Fault::Link { from: Selection::All, to: Selection::All, one_way: false, change }
}

#[test]
fn each_value_of_a_trace_ends_the_one_before() {
    let trace = (1..=300).map(|second| entry(second, change(0, 1, latency(second)), None));
    let scheduler = played(trace.collect(), 300);

    assert_eq!(numbers(&scheduler), [300]);
    assert_eq!(scheduler.history()[0].end, Some(2 * S));
    assert_eq!(scheduler.link(0, 1).latency, 300 * MS);
}

#[test]
fn only_a_fault_that_is_hidden_completely_and_for_good_is_superseded() {
    let skew = |nodes, millis| Fault::ClockSkew { nodes, millis };
    let timeline = vec![
        entry(1, change(0, 1, latency(50)), None),
        entry(1, change(0, 1, LinkChange { loss: Some(5), ..latency(60) }), None),
        entry(1, change(1, 0, latency(70)), None),
        entry(1, change(1, 0, latency(80)), Some(9)),
        entry(1, skew(nodes([0]), 1), None),
        entry(1, skew(nodes([0, 1]), 2), None),
        entry(1, skew(nodes([1]), 3), None),
        entry(2, on_all_links(latency(90)), None),
    ];
    assert_eq!(numbers(&played(timeline.clone(), 1)), [2, 3, 4, 6, 7]);
    assert_eq!(numbers(&played(timeline, 2)), [2, 4, 6, 7, 8]);
}

#[test]
fn undoing_a_fault_brings_back_the_one_that_it_superseded() {
    let trace = (1..=3).map(|second| entry(second, change(0, 1, latency(100 * second)), None));
    let mut scheduler = played(trace.collect(), 3);

    scheduler.undo(4 * S, UndoTarget::Latest(None)).unwrap();
    assert_eq!(numbers(&scheduler), [2]);
    assert_eq!(scheduler.history()[1].end, None);
    assert_eq!(scheduler.link(0, 1).latency, 200 * MS);

    scheduler.inject(5 * S, Fault::HEAL, None).unwrap();
    assert_eq!(scheduler.link(0, 1), base());
}

#[test]
fn faults_of_the_plan_need_no_room_and_take_none() {
    let overlapping = (0..=MAX_FAULTS).map(|_| entry(1, change(0, 1, loss(1)), Some(9)));
    let mut scheduler = played(overlapping.collect(), 1);
    for _ in 0..MAX_FAULTS {
        scheduler.inject(S, change(0, 1, loss(2)), None).unwrap();
    }

    scheduler.trigger(S, TimedFault { kind: Fault::Kill(3.into()), duration: None });
    assert!(!scheduler.is_running(3));
}

fn random_selection(rng: &mut ChaCha8Rng) -> Selection {
    let first = rng.random_range(0..4);
    match rng.random_range(0..4) {
        0 => Selection::All,
        1 => nodes(first..4),
        _ => first.into(),
    }
}

/// Returns a link fault or a partition among four nodes.
pub(super) fn random_link_fault(rng: &mut ChaCha8Rng) -> Fault {
    if rng.random_ratio(1, 8) {
        return Fault::Partition { groups: vec![random_selection(rng)] };
    }
    let change = LinkChange {
        latency: rng.random_bool(0.5).then_some(rng.random_range(0..99) * MS),
        loss: rng.random_bool(0.5).then_some(rng.random_range(0..99)),
        cut: rng.random_bool(0.4).then_some(rng.random()),
        ..LinkChange::default()
    };
    let from = random_selection(rng);
    Fault::Link { from, to: random_selection(rng), one_way: rng.random(), change }
}

/// Returns the conditions of a link from applying every entry that is active at `now`, in order.
fn by_definition(timeline: &[TimelineEntry], now: Duration, pair: (u32, u32)) -> LinkConditions {
    let mut conditions = base();
    for entry in timeline {
        if entry.at > now || entry.end().is_some_and(|end| end <= now) {
            continue;
        }
        match &entry.fault.kind {
            Fault::Link { from, to, one_way, change } => {
                if crate::values::connects(from, to, *one_way, pair) {
                    conditions = change.apply(conditions);
                }
            }
            Fault::Partition { groups } => {
                conditions.cut |= groups[0].contains(pair.0) != groups[0].contains(pair.1);
            }
            other => panic!("{other:?} is no fault of links"),
        }
    }
    conditions
}

#[test]
fn superseding_never_changes_the_conditions_of_a_link() {
    for seed in 0..30 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut timeline = Vec::new();
        for second in 1..=40 {
            let duration = rng.random_bool(0.3).then_some(rng.random_range(1..9));
            timeline.push(entry(second, random_link_fault(&mut rng), duration));
        }

        let mut scheduler = played(timeline.clone(), 0);
        for now in (1..50).map(|second| second * S) {
            scheduler.advance(now);
            for &(from, to) in plan().links.keys() {
                let expected = by_definition(&timeline, now, (from, to));
                assert_eq!(scheduler.link(from, to), expected, "seed {seed} at {now:?}");
            }
        }
    }
}
