//! Steps about rumors, whose exact arrivals a simulation can't dictate.

use super::*;
use rumormill_node::chain::Hash256;

impl Run {
    /// Reports the rumor `number` from n0 at these nodes.
    fn rumor(&mut self, at: Duration, number: u8, nodes: std::ops::Range<u32>) {
        for node in nodes {
            let from = node.checked_sub(1).map(|peer| ConnectionId(peer.into()));
            let (topic, kind) = (String::new(), String::new());
            let event = Event::Published { id: Hash256([number; 32]), topic, kind, bytes: 1, from };
            self.event(at + node * MS, node, event);
        }
    }
}

#[test]
fn later_rumor_does_not_hide_one_that_is_stuck() {
    for figure in [Figure::ProtocolCoverage, Figure::PublishedAllShare] {
        for (reached, verdict) in [(1, Verdict::Missed), (3, Verdict::Met)] {
            let mut run = Run::new(Expectation {
                after: Some("start".to_owned()),
                within: Some(3 * S),
                ..at_least(figure.into(), 990_000.0, AT_END)
            });
            run.checker.after_entry("start", S);
            run.rumor(S, 1, 0..reached);
            run.rumor(S + 500 * MS, 2, 0..3);
            run.checker.advance(4 * S);
            assert_eq!(run.end(9 * S).0, verdict, "{figure:?}");
        }
    }
}

#[test]
fn stuck_rumor_counts_in_a_window_that_ends_before_it_is_overdue() {
    let mut run = Run::new(Expectation {
        after: Some("start".to_owned()),
        within: Some(900 * MS),
        ..at_least(Figure::ProtocolCoverage.into(), 990_000.0, AT_END)
    });
    run.checker.after_entry("start", S);
    run.rumor(S, 1, 0..1);
    run.rumor(S + 500 * MS, 2, 0..3);
    assert_eq!(run.end(9 * S).0, Verdict::Missed);
}
