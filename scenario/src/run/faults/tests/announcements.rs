use super::{S, nodes, plan, started};
use crate::preset::Fault;
use crate::state::RunEvent;
use crate::values::{LinkChange, Selection};

#[test]
fn cut_is_announced_with_the_directions_that_it_affects() {
    let both_ways = [
        (nodes([0]), nodes([1]), "You cut the link between n0 and n1"),
        (nodes([0]), nodes([1, 2]), "You cut the links of n0 with n1 and n2"),
        (nodes([0, 1, 2]), nodes([0, 1, 2]), "You cut the links among n0, n1 and n2"),
        (nodes([0]), Selection::All, "You cut the links of n0"),
    ];
    let one_way = [
        (nodes([0]), nodes([1]), "You cut the way from n0 to n1"),
        (nodes([0]), Selection::All, "You cut the way from n0 to all others"),
        (Selection::All, nodes([0]), "You cut the way from all others to n0"),
    ];

    for (one_way, cases) in [(false, &both_ways[..]), (true, &one_way[..])] {
        for (from, to, expected) in cases.iter().cloned() {
            let change = LinkChange { cut: Some(true), ..LinkChange::default() };
            let mut scheduler = started(&plan());
            scheduler.inject(S, Fault::Link { from, to, one_way, change }, None).unwrap();

            let Some(RunEvent::Log { text, .. }) = scheduler.news.last() else {
                panic!("nothing was announced instead of {expected:?}");
            };
            assert_eq!(text, expected);
        }
    }
}
