//! Expectations about the values of protocols.

use super::*;

fn never_bad(from: Duration) -> [Expectation; 2] {
    let name = || "bad".to_owned();
    [
        at_most(What::Value { name: name() }, 0.0, since(from)),
        expectation(What::SameValue { name: name() }, since(from)),
    ]
}

impl Run {
    fn set(&mut self, at: Duration, nodes: std::ops::Range<u32>, value: u64) -> &mut Self {
        nodes.for_each(|node| {
            _ = self.event(at, node, Event::Value { name: "bad".to_owned(), value: value.into() })
        });
        self
    }
}

#[test]
fn value_holds_from_the_start_and_across_a_restart() {
    for expectation in never_bad(Duration::ZERO).into_iter().chain(never_bad(S)) {
        for (after_restart, verdict) in [(0, Verdict::Met), (1, Verdict::Missed)] {
            let mut run = Run::new(expectation.clone());
            run.set(MS, 0..3, 0).checker.on_node_down(2 * S, 1);
            run.event(3 * S, 1, started(1)).set(4 * S, 1..2, after_restart);
            assert_eq!(run.end(9 * S).0, verdict, "{expectation}");
        }
    }
}

#[test]
fn value_that_a_node_has_never_set_is_missed() {
    for expectation in never_bad(Duration::ZERO) {
        assert_eq!(
            Run::new(expectation.clone()).end(9 * S),
            (Verdict::Missed, "no protocol has set it, at 9s".to_owned())
        );
        assert_eq!(Run::new(expectation).set(MS, 0..2, 0).end(9 * S).0, Verdict::Missed);
    }
    for expectation in never_bad(S) {
        let line = Run::new(expectation).set(MS, 0..2, 0).set(2 * S, 2..3, 0).end(9 * S);
        assert_eq!(line, (Verdict::Missed, "0, and not set on 1 of 3 nodes, at 1s".to_owned()));
    }
}

#[test]
fn statistics_cover_the_nodes_that_have_set_the_value() {
    use crate::preset::Statistic::*;
    for (statistic, value) in [(Nodes, 2), (Distinct, 2), (Min, 2), (Mean, 4), (Max, 6), (Sum, 8)] {
        for (least, verdict) in [(value, Verdict::Met), (value + 1, Verdict::Missed)] {
            let what = What::ValueStatistic { statistic, name: "bad".to_owned() };
            let mut run = Run::new(at_least(what, least.into(), AT_END));
            assert_eq!(
                run.set(MS, 0..1, 2).set(MS, 1..2, 6).end(S),
                (verdict, format!("{value}, and not set on 1 of 3 nodes"))
            );
        }
    }
}
