//! Runs that are shorter or longer than their preset.

use super::*;

#[test]
fn shortened_run_misses_only_what_more_time_cannot_change() {
    let end = |expectation, ban: bool, at| {
        let mut run = Run::of(&Plan { duration: Some(60 * S), ..plan(expectation) });
        run.tip(S, 0, 1, 1).tip(S, 1, 1, 1);
        if ban {
            run.event(2 * S, 0, banned(1));
        }
        run.end(at).0
    };
    let too_low = || at_least(Figure::SelectedHeight.into(), 2.0, AT_END);
    assert_eq!(end(too_low(), false, 30 * S), Verdict::Pending);
    assert_eq!(end(too_low(), false, 60 * S), Verdict::Missed);
    assert_eq!(end(expectation(What::SameTip, AT_END), false, 30 * S), Verdict::Pending);
    assert_eq!(
        end(at_most(Figure::BlockP95.into(), 1.0, AT_END), false, 30 * S),
        Verdict::Pending,
        "nothing was measured"
    );
    assert_eq!(end(at_most(What::Bans, 0.0, AT_END), false, 30 * S), Verdict::Met);
    assert_eq!(end(at_most(What::Bans, 0.0, AT_END), true, 30 * S), Verdict::Missed);
}

#[test]
fn limit_of_a_count_applies_to_the_duration_of_the_preset() {
    let end = |most, bans: &[u32]| {
        let mut run =
            Run::of(&Plan { duration: Some(60 * S), ..plan(at_most(What::Bans, most, AT_END)) });
        for second in bans {
            run.event(*second * S, 0, banned(1));
        }
        run.end(120 * S)
    };
    assert_eq!(end(2.0, &[20, 40, 80]), (Verdict::Pending, "3: the limit is for 1m".into()));
    assert_eq!(end(1.0, &[20, 40, 80]), (Verdict::Missed, "3".into()));
    assert_eq!(end(3.0, &[20, 40, 80]), (Verdict::Met, "3".into()));
    assert_eq!(end(0.0, &[80]), (Verdict::Missed, "1".into()), "no time is too long for none");
}

#[test]
fn shortened_run_has_too_few_blocks_to_judge_a_share() {
    let end = |most: f64, at| {
        let mut run = Run::of(&Plan {
            duration: Some(60 * S),
            ..plan(at_most(Figure::StaleRate.into(), most, AT_END))
        });
        for (node, id) in [(0, 1), (1, 2)] {
            let (id, parent) = (BlockId([id; 32]), BlockId::default());
            run.event(
                S,
                node,
                Event::BlockMined {
                    id,
                    parent,
                    height: 1,
                    difficulty: 1,
                    transactions: 0,
                    size: 1,
                    reward: 0,
                    stream: 0,
                    header: None,
                },
            );
        }
        run.tip(S, 0, 1, 1).tip(S, 1, 2, 1).end(at)
    };
    assert_eq!(end(100_000.0, 30 * S), (Verdict::Pending, "50%: too few blocks to decide".into()));
    assert_eq!(end(100_000.0, 60 * S), (Verdict::Missed, "50%".into()));
    assert_eq!(end(600_000.0, 30 * S), (Verdict::Met, "50%".into()));
}
