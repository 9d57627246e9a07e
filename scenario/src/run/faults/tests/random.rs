use super::*;
use crate::preset::{FaultRate, RandomFault};
use std::assert_matches;

fn every(seconds: u32, fault: Fault, duration: Option<u32>) -> RandomFault {
    let fault = TimedFault { kind: fault, duration: duration.map(|duration| duration * S) };
    RandomFault {
        at: Duration::ZERO,
        rate: FaultRate::Every { every: seconds * S },
        until: None,
        fault,
    }
}

fn session(seconds: u32, fault: Fault, duration: Option<u32>) -> RandomFault {
    RandomFault { rate: FaultRate::Session { session: seconds * S }, ..every(1, fault, duration) }
}

fn with(random_faults: Vec<RandomFault>) -> Plan {
    Plan { seed: 5, random_faults, ..plan() }
}

/// Times and texts of the faults until `end`.
fn course(plan: &Plan, end: Duration) -> Vec<(Duration, String)> {
    let mut scheduler = started(plan);
    scheduler.advance(end);
    scheduler.history().iter().map(|fault| (fault.at, fault.text.clone())).collect()
}

#[test]
fn random_faults_have_their_rate_and_hit_one_node() {
    let plan = with(vec![every(10, Fault::Kill(nodes(0..3)), Some(1))]);
    let faults = course(&plan, 10_000 * S);
    assert!((900..1_100).contains(&faults.len()), "{}", faults.len());
    for node in 0..3 {
        let count = faults.iter().filter(|(_, text)| *text == format!("kill n{node}")).count();
        assert!((280..390).contains(&count), "{count} of {}", faults.len());
    }
    assert_eq!(faults, course(&plan, 10_000 * S));
    assert_ne!(faults, course(&Plan { seed: 6, ..plan.clone() }, 10_000 * S));
    let mut small_steps = started(&plan);
    while let Some(at) = small_steps.next_due().filter(|at| *at <= 100 * S) {
        small_steps.advance(at);
    }
    let in_steps: Vec<_> =
        small_steps.history().iter().map(|fault| (fault.at, fault.text.clone())).collect();
    assert_eq!(in_steps, faults[..in_steps.len()]);
}

#[test]
fn sessions_have_their_length_on_each_node() {
    let plan = with(vec![session(60, Fault::Leave(nodes([1, 3])), Some(30))]);
    let faults = course(&plan, 90_000 * S);
    for node in [1, 3] {
        let times: Vec<_> = faults
            .iter()
            .filter(|(_, text)| *text == format!("leave n{node}"))
            .map(|(at, _)| *at)
            .collect();
        assert!((900..1_100).contains(&times.len()), "{}", times.len());
        assert!(
            times.windows(2).all(|pair| pair[1] >= pair[0] + 30 * S),
            "the node is back before it leaves again"
        );
    }
    assert_eq!(faults.len(), faults.iter().filter(|(_, text)| text.starts_with("leave n")).count());
}

#[test]
fn manual_fault_does_not_shift_random_ones() {
    let plan = with(vec![
        every(10, Fault::Pause(Selection::All), Some(2)),
        session(50, Fault::Kill(nodes([2])), Some(5)),
    ]);
    let expected = course(&plan, 500 * S);
    let mut scheduler = started(&plan);
    scheduler.inject(S, Fault::Pause(nodes([0])), Some(100 * S)).unwrap();
    scheduler.advance(500 * S);
    let times =
        |faults: &[(Duration, String)]| faults.iter().map(|(at, _)| *at).collect::<Vec<_>>();
    let history: Vec<_> =
        scheduler.history().iter().skip(1).map(|fault| (fault.at, fault.text.clone())).collect();
    assert_eq!(times(&history), times(&expected));
    assert!(
        history.iter().filter(|(at, _)| *at < 100 * S).all(|(_, text)| text != "pause n0"),
        "it is paused already"
    );
}

#[test]
fn fault_without_effect_does_not_occur() {
    let mut plan = with(vec![
        every(10, Fault::Kill(nodes([1, 2])), None),
        every(10, Fault::Join(nodes([3])), None),
    ]);
    plan.late.insert(3);
    let mut texts: Vec<_> = course(&plan, 10_000 * S).into_iter().map(|(_, text)| text).collect();
    texts.sort();
    assert_eq!(texts, ["join n3", "kill n1", "kill n2"]);
}

#[test]
fn random_faults_of_links_and_partitions_occur_within_their_time() {
    let slow = Fault::Link {
        change: latency(900),
        from: nodes([0, 1]),
        to: Selection::All,
        one_way: false,
    };
    let partition = Fault::Partition { groups: vec![nodes([0, 1])] };
    let random =
        |fault| RandomFault { at: 100 * S, until: Some(200 * S), ..every(2, fault, Some(1)) };
    let plan = with(vec![random(slow), random(partition)]);
    let faults = course(&plan, 1_000 * S);
    assert!(
        faults.len() > 60 && faults.iter().all(|(at, _)| (100 * S..200 * S).contains(at)),
        "{faults:?}"
    );
    let texts: BTreeSet<_> = faults.into_iter().map(|(_, text)| text).collect();
    assert_eq!(
        texts,
        ["latency 900ms n0 <-> all", "latency 900ms n1 <-> all", "partition n0..n1 | rest"]
            .map(str::to_owned)
            .into()
    );
    let lines: Vec<_> =
        started(&plan).timeline_lines(Duration::ZERO).into_iter().map(|line| line.text).collect();
    assert_eq!(
        lines,
        [
            "latency 900ms n0..n1 <-> all for 1s, one of them about every 2s",
            "partition n0..n1 | rest for 1s, about every 2s"
        ]
    );
}

#[test]
fn random_partition_has_other_groups_each_time() {
    let plan = with(vec![every(10, Fault::RandomPartition { groups: 2 }, Some(1))]);
    let faults = course(&plan, 1_000 * S);
    let distinct: BTreeSet<_> = faults.iter().map(|(_, text)| text.as_str()).collect();
    // All ways to divide four nodes.
    assert!(distinct.len() == 7 && distinct.contains("partition n0, n3 | n1..n2"), "{distinct:?}");
    assert_eq!(faults, course(&plan, 1_000 * S));

    let mut scheduler = started(&plan);
    assert!(
        scheduler
            .inject(S, Fault::RandomPartition { groups: 5 }, None)
            .unwrap_err()
            .contains("5 groups")
    );
    assert_eq!(
        scheduler.inject(S, Fault::RandomPartition { groups: 4 }, None).unwrap(),
        "fault #1: partition n0 | n1 | n2 | n3"
    );
    assert_matches!(scheduler.manual_faults()[0].fault.kind, Fault::Partition { .. });
}
