use super::*;
use crate::state::RunEvent;
use crate::state::model::DeliveryStatus;
use crate::testing::run::{Run, id};
use rumormill_node::chain::BlockId;
use rumormill_node::proto::{MessageContent, MessageLoss, MessageStep};

fn sequence(run: &mut Run) -> Sequence {
    run.snapshot(100_000).sequence.clone().unwrap()
}

/// Each row with its time in milliseconds, and for a message what became of it.
fn rows(run: &mut Run) -> Vec<String> {
    let time = |at: Duration| at.as_millis().to_string();
    let line = |row: &Arc<SequenceRow>| {
        let end = row
            .entry
            .message()
            .and_then(|message| message.history(&time).pop())
            .map(|end| format!(": {end}"));
        format!("{} {}{}", time(row.at), row.entry.label().0, end.unwrap_or_default())
    };
    sequence(run).rows.iter().map(line).collect()
}

#[test]
fn run_without_a_protocol_has_no_diagram() {
    let mut run = Run::new(2);
    run.apply(5, RunEvent::Down { node: 0, reason: "killed".to_owned() });
    assert_eq!(run.snapshot(10).sequence, None);
}

#[test]
fn equal_messages_get_their_own_arrivals() {
    let mut run = Run::new(2);
    run.sent(100, (0, 1), 1, "beat", "1");
    run.event(100, 0, MessageStep::Lost { number: 1, reason: MessageLoss::Cut }.into());
    run.sent(200, (0, 1), 2, "beat", "1");
    run.event(200, 0, MessageStep::Duplicated { number: 2 }.into());
    [220, 230].into_iter().for_each(|at| run.arrived(at, (0, 1), "beat", "1"));
    run.sent(300, (0, 1), 3, "beat", "1");
    run.sent(400, (0, 1), 4, "beat", "1");
    run.arrived(410, (0, 1), "beat", "1");
    assert_eq!(
        rows(&mut run),
        [
            "100 beat: lost, because the link was cut",
            "200 beat: arrived at 220, and again at 230",
            "230 again: beat: arrived at 220, and again at 230",
            "300 beat: arrived at 410",
            "400 beat: it has not arrived so far"
        ]
    );
    assert_eq!(sequence(&mut run).repeats(), [false, false, true, true, true]);
}

#[test]
fn arrival_gets_a_row_if_it_is_overtaken_or_slow() {
    let mut run = Run::new(2);
    for (at, data) in [(100, "1"), (110, "2"), (120, "3")] {
        run.sent(at, (0, 1), at, "append", data);
    }
    for (at, data) in [(130, "2"), (140, "1"), (1_120, "3")] {
        run.arrived(at, (0, 1), "append", data);
    }
    assert_eq!(
        rows(&mut run)[3..],
        ["140 late: append: arrived at 140", "1120 late: append: arrived at 1120"]
    );
}

#[test]
fn restart_loses_messages_and_values_and_ends_a_repetition() {
    let mut run = Run::new(2);
    run.value(10, 1, "term", 2);
    run.value(10, 1, "role", "leader");
    run.sent(20, (0, 1), 1, "beat", "1");
    run.arrived(25, (0, 1), "beat", "1");
    run.sent(30, (0, 1), 2, "beat", "1");
    run.apply(35, RunEvent::Down { node: 1, reason: "killed".to_owned() });
    run.started(35, 1, 0);
    run.value(35, 1, "term", 1);
    run.value(35, 1, "role", "leader");
    run.sent(60, (0, 1), 3, "beat", "1");
    run.arrived(70, (0, 1), "beat", "1");
    run.apply(80, RunEvent::Down { node: 1, reason: "killed".to_owned() });
    assert_eq!(
        rows(&mut run),
        [
            "10 term 2, leader",
            "20 beat: arrived at 25",
            "30 beat: lost, because n1 went down",
            "35 restarted, term 1",
            "60 beat: arrived at 70",
            "80 killed"
        ]
    );
    let sequence = sequence(&mut run);
    assert!(!sequence.repeats().contains(&true) && sequence.value_names == ["term", "role"]);
    assert_eq!(
        [2, 3, 5].map(|position| sequence.values_at("n1", position).map(|values| values.len())),
        [Some(2), Some(2), None]
    );
}

#[test]
fn published_message_is_one_row_and_one_of_a_stranger_has_no_start() {
    let (mut run, content) = (Run::new(3), MessageContent::new("raft", "alive", b"null"));
    for number in [7, 8] {
        run.event(
            number,
            0,
            MessageStep::Sent { number, to: None, content: content.clone(), cause: None }.into(),
        );
    }
    for node in [1, 2] {
        run.event(
            20,
            node,
            MessageStep::Received { from: id(0), publication: Some(8), content: content.clone() }
                .into(),
        );
    }
    run.arrived(30, (9, 1), "hello", "1");
    assert_eq!(
        rows(&mut run),
        [
            "7 alive: it has not arrived so far",
            "8 alive: reached n1 at 20, n2 at 20",
            "30 hello: arrived at 30"
        ]
    );
}

#[test]
fn old_rows_are_forgotten_but_not_their_values_and_reports() {
    let mut run = Run::new(2);
    run.value(1, 0, "term", 3);
    run.report(2, 0, &format!("follows {}", id(1)));
    for (data, kept) in
        [("1".to_owned(), SEQUENCE_ROWS), ("1".repeat(1_020), SEQUENCE_BYTES / 1_024)]
    {
        (0..=SEQUENCE_ROWS as u64).for_each(|number| run.sent(10, (0, 1), number, "beat", &data));
        let sequence = sequence(&mut run);
        assert_eq!(
            (
                sequence.rows.len(),
                run.run_state.fold.sequence.routes.values().map(|it| it.expected.len()).sum()
            ),
            (kept, kept)
        );
        assert_eq!(sequence.values_at("n0", 0), Some([("term".to_owned(), 3.into())].into()));
        assert_eq!(sequence.reports[0].entry.label().0, "follows n1");
    }
}

#[test]
fn failure_stands_at_its_moment_although_it_is_known_later() {
    let mut run = Run::new(2);
    [10, 20, 30].into_iter().for_each(|at| run.value(at, 0, "term", at));
    run.violation(250, [(10, 0), (20, 1)]);
    let rows = rows(&mut run);
    assert_eq!(
        [&rows[..4], &rows[5..]].concat(),
        ["10 term 10", "10 leader = n0", "20 term 20", "20 leader = n1", "30 term 30"]
    );
}

#[test]
fn link_that_has_carried_a_message_gets_one_row_when_it_ends_and_returns() {
    let mut run = Run::new(3);
    [1, 2].into_iter().for_each(|peer| run.connect(1, 0, peer, peer.into()));
    run.sent(10, (0, 1), 1, "beat", "1");
    run.arrived(20, (0, 1), "beat", "1");
    [(1, 0, 1), (0, 1, 1), (0, 2, 2)]
        .into_iter()
        .for_each(|(node, peer, connection)| run.disconnect(30, node, peer, connection));
    run.connect(40, 0, 1, 3);
    run.apply(50, RunEvent::Down { node: 1, reason: "killed".to_owned() });
    run.disconnect(60, 0, 1, 3);
    run.started(70, 1, 0);
    run.connect(80, 1, 0, 4);
    assert_eq!(
        rows(&mut run),
        [
            "10 beat: arrived at 20",
            "30 disconnected from n0",
            "40 connected to n1",
            "50 killed",
            "70 restarted",
            "80 connected to n0"
        ]
    );
}

fn deliveries(run: &mut Run, position: usize) -> Vec<DeliveryStatus> {
    sequence(run).rows[position]
        .entry
        .message()
        .unwrap()
        .deliveries()
        .map(|(_, delivery)| delivery)
        .collect()
}

#[test]
fn equal_message_that_has_an_effect_is_no_repeat() {
    let claim =
        Event::Agreed { protocol: "raft".to_owned(), key: "k".to_owned(), value: "1".to_owned() };
    let effects: [&dyn Fn(&mut Run); 5] = [
        &|_| {},
        &|run| run.value(210, 1, "role", "leader"),
        &|run| run.event(210, 1, claim.clone()),
        &|run| run.event(210, 1, MessageStep::Stored.into()),
        &|run| run.sent(210, (1, 0), 1, "enough", "1"),
    ];
    let is_hidden = effects.map(|effect| {
        let mut run = Run::new(2);
        for at in [100, 200] {
            run.sent(at, (0, 1), at, "vote", "1");
            run.arrived(at + 10, (0, 1), "vote", "1");
        }
        effect(&mut run);
        sequence(&mut run).repeats()[1]
    });
    assert_eq!(is_hidden, [true, false, false, false, false]);
}

#[test]
fn message_that_missed_a_decision_arrives_after_it() {
    let mut run = Run::new(2);
    run.sent(100, (0, 1), 1, "yes", "1");
    run.value(110, 1, "outcome", "abort");
    run.arrived(120, (0, 1), "yes", "1");
    assert_eq!(
        rows(&mut run),
        ["100 yes: arrived at 120", "110 outcome abort", "120 late: yes: arrived at 120"]
    );
    assert_eq!(
        [deliveries(&mut run, 0), deliveries(&mut run, 2)],
        [[DeliveryStatus::UnderWay], [DeliveryStatus::Arrived]]
    );
    assert!(!sequence(&mut run).repeats().contains(&true));
}

#[test]
fn broadcast_is_one_row_with_the_fate_of_each_copy() {
    let mut run = Run::new(4);
    for to in [1, 2] {
        run.sent(100, (0, to), to.into(), "prepare", "1");
    }
    run.event(100, 0, MessageStep::Lost { number: 2, reason: MessageLoss::Cut }.into());
    run.sent(100, (0, 3), 3, "prepare", "1");
    run.sent(100, (0, 1), 4, "prepare", "2");
    run.arrived(120, (0, 3), "prepare", "1");

    assert_eq!(
        deliveries(&mut run, 0),
        [DeliveryStatus::UnderWay, DeliveryStatus::Lost, DeliveryStatus::Arrived]
    );
    let sequence = sequence(&mut run);
    let broadcast = sequence.rows[0].entry.message().unwrap();
    assert_eq!((sequence.rows.len(), &*broadcast.fate()), (2, "reached 1 of 3 nodes"));
    assert_eq!(
        broadcast.history(&|at| at.as_millis().to_string())[2..],
        ["n2: lost, because the link was cut", "n3: arrived at 120"]
    );
}

#[test]
fn built_blocks_and_reorgs_are_marked() {
    let mut run = Run::new(2);
    let block = BlockId([0xab; 32]);
    run.value(1, 0, "epoch", 1);
    run.event(10, 0, Event::BlockBuilt { id: block, height: 4 });
    run.event(
        20,
        1,
        Event::Reorg { depth: 2, fork_height: 1, old_tip: BlockId([1; 32]), new_tip: block },
    );
    assert_eq!(
        rows(&mut run)[1..],
        ["10 built block 4 (abababab)", "20 reorg: dropped 2 blocks after block 1"]
    );
}

#[test]
fn failure_brings_back_the_faults_of_forgotten_rows() {
    let mut run = Run::new(2);
    for number in 0..=SEQUENCE_FAULTS {
        run.run_state.fold.sequence.add_fault(Duration::from_millis(5), &format!("fault {number}"));
    }
    for term in 100..100 + SEQUENCE_ROWS as u64 {
        run.value(term, 0, "term", term);
    }
    assert_eq!(sequence(&mut run).rows.len(), SEQUENCE_ROWS);

    run.violation(3_000, [(10, 0), (3_000, 1)]);
    let rows = rows(&mut run);
    assert_eq!([&rows[0], &rows[SEQUENCE_FAULTS]], ["5 fault 1", "10 leader = n0"]);
    assert!(rows[SEQUENCE_FAULTS + 1].contains("only faults and claims are kept"));
    assert_eq!(sequence(&mut run).values_at("n0", SEQUENCE_FAULTS), Some(NodeValues::new()));
}

#[test]
fn timer_is_a_repeat_unless_it_has_a_visible_effect() {
    let mut run = Run::new(2);
    for at in [100, 200, 300] {
        run.event(at, 1, MessageStep::Timer { name: "tick".to_owned() }.into());
    }
    run.value(300, 1, "state", "aborted");

    assert_eq!(
        rows(&mut run),
        ["100 timer tick", "200 timer tick", "300 timer tick", "300 state aborted"]
    );
    assert_eq!(sequence(&mut run).repeats(), [false, true, false, false]);
}
