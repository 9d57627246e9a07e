//! No expectation is met for lack of nodes, blocks or payments.

use super::*;
use rumormill_node::proto::DoubleSpendStage;

fn synced_run(expectation: Expectation) -> Run {
    let mut run = Run::new(expectation);
    for node in 0..3 {
        run.event(S, node, sync(SyncPhase::Synced));
    }
    run
}

fn of_nodes<const N: usize>(nodes: [u32; N], expectation: Expectation) -> Expectation {
    Expectation { nodes: Selection::of_nodes(nodes), ..expectation }
}

#[test]
fn stopped_node_is_skipped_and_named() {
    let mut run = Run::new(at_least(Figure::SelectedHeight.into(), 1.0, AT_END));
    run.tip(S, 0, 1, 1).tip(S, 1, 1, 1);
    run.checker.on_node_down(2 * S, 2);
    assert_eq!(run.end(3 * S), (Verdict::Met, "1; skipped n2 while stopped".into()));

    // A continuous check also names a node that has come back.
    let mut run = Run::new(at_most(Figure::SelectedHeight.into(), 1.0, since(S)));
    run.event(2 * S, 1, Event::Stopped).event(3 * S, 1, started(1));
    assert_eq!(run.end(4 * S), (Verdict::Met, "0, at 4s; skipped n1 while stopped".into()));
}

#[test]
fn dead_node_is_not_skipped() {
    let mut run = Run::new(at_least(Figure::SelectedHeight.into(), 1.0, AT_END));
    run.tip(S, 0, 1, 1).tip(S, 1, 1, 1).tip(S, 2, 1, 1);
    run.checker.on_death(2 * S, 2, "out of memory");
    assert_eq!(run.end(3 * S), (Verdict::Missed, "1; n2 died".into()));
}

#[test]
fn one_node_does_not_agree_with_itself() {
    let same_tip = |nodes| {
        let mut run = Run::new(Expectation { nodes, ..expectation(What::SameTip, AT_END) });
        run.tip(S, 0, 1, 1);
        run.checker.on_node_down(2 * S, 1);
        run.end(3 * S)
    };

    let measured = "one tip, block 1, on 1 node; nothing to check, because only one of its nodes \
                    was running; skipped n1 while stopped";
    assert_eq!(same_tip(Selection::of_nodes([0, 1])), (Verdict::Missed, measured.into()));
    assert_eq!(same_tip(Selection::of_nodes([0])).0, Verdict::Met, "only one was asked for");
}

#[test]
fn continuous_check_needs_something_to_check_at_some_time() {
    let ends_alone = |from| {
        let mut run = Run::new(of_nodes([0, 1], expectation(What::SameTip, since(from))));
        run.tip(S, 0, 1, 1).tip(S, 1, 1, 1);
        run.checker.on_node_down(5 * S, 1);
        run.end(9 * S).0
    };
    assert_eq!(ends_alone(2 * S), Verdict::Met);
    assert_eq!(ends_alone(6 * S), Verdict::Missed);
}

#[test]
fn limit_is_not_met_by_a_node_that_never_ran() {
    let warnings = What::Events { kind: "warning".into() };
    for what in [What::Bans, What::BansOf, warnings] {
        let expected = of_nodes([3], at_most(what.clone(), 0.0, AT_END));
        let mut run = Run::of(&Plan { count: 4, ..plan(expected) });
        let measured = "0; nothing to check, because none of its nodes was running";
        assert_eq!(run.end(S), (Verdict::Missed, measured.into()), "{what:?}");
    }
}

#[test]
fn stopped_node_meets_a_count_only_by_what_it_has_done() {
    let verdict = |expected| {
        let mut run = Run::new(of_nodes([2], expected));
        run.event(S, 2, banned(1));
        run.checker.on_node_down(2 * S, 2);
        run.end(9 * S).0
    };
    assert_eq!(verdict(at_least(What::Bans, 1.0, AT_END)), Verdict::Met);
    assert_eq!(verdict(at_most(What::Bans, 1.0, AT_END)), Verdict::Missed);
    assert_eq!(verdict(at_most(What::Bans, 1.0, since(Duration::ZERO))), Verdict::Met);
}

#[test]
fn open_double_spend_does_not_count_as_repelled() {
    let verdict = |lost: u8| {
        let race = |stage, number| Event::DoubleSpend {
            stage,
            payment: TxId([number; 32]),
            victim: id(0).account(),
            amount: 1,
            secret: 1,
            public: 0,
        };
        let mut run = Run::new(at_most(Figure::Successes.into(), 0.0, AT_END));
        for number in 0..lost {
            run.event(S, 2, race(DoubleSpendStage::GaveUp, number));
        }
        run.event(S, 2, race(DoubleSpendStage::Paid, lost)).end(2 * S)
    };
    assert_eq!(verdict(0), (Verdict::Missed, "0; 1 race is still undecided".into()));
    assert_eq!(verdict(20).0, Verdict::Met, "an endless series always has an open race");
}

#[test]
fn checks_of_payments_blocks_and_attacks_need_some() {
    let expectations = [
        expectation(What::TransactionsMined, AT_END),
        at_most(Figure::ReorgDepth.into(), 2.0, AT_END),
        at_most(Figure::Successes.into(), 0.0, AT_END),
    ];
    for expected in expectations {
        let (verdict, measured) = Run::new(expected.clone()).end(9 * S);
        assert_eq!(verdict, Verdict::Missed, "{expected}");
        assert!(measured.contains("nothing to check"), "{measured}");

        let mut shortened = Run::of(&Plan { duration: Some(60 * S), ..plan(expected) });
        assert_eq!(shortened.end(9 * S).0, Verdict::Pending);
    }
}

#[test]
fn stopped_node_does_not_make_the_others_synced() {
    let mut run = synced_run(expectation(What::Synced, AT_END));
    run.checker.on_node_down(S, 2);
    run.checker.set_groups(S, vec![0, 0, 2]);
    run.tip(2 * S, 0, 9, 9);
    assert_eq!(run.end(3 * S), (Verdict::Missed, "1 of 2 synced; skipped n2 while stopped".into()));
}

#[test]
fn paused_node_is_synced_until_it_falls_behind() {
    let mut run = synced_run(of_nodes([2], expectation(What::Synced, since(2 * S))));
    run.checker.set_groups(S, vec![0, 0, 2]);
    run.tip(2 * S, 0, 3, 3).tip(2 * S, 1, 3, 3);
    assert_eq!(run.verdict(), Verdict::Pending);

    run.tip(3 * S, 0, 4, 4);
    assert_eq!(run.line(), (Verdict::Missed, "0 of 1 synced, at 3s".into()));
}

#[test]
fn each_side_of_a_partition_is_synced_by_itself() {
    let mut run = synced_run(expectation(What::Synced, AT_END));
    run.checker.add_node();
    run.event(S, 3, started(3)).event(S, 3, sync(SyncPhase::Synced));
    run.checker.set_groups(S, vec![0, 0, 2, 2]);
    run.tip(2 * S, 0, 9, 9).tip(2 * S, 1, 9, 9);
    assert_eq!(run.line().1, "all 4 synced");

    run.tip(3 * S, 2, 5, 5);
    assert_eq!(run.line().1, "3 of 4 synced");
}
