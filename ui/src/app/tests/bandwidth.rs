//! The Bandwidth panel gives its rates, totals and scale at every size.

use super::dozen::{screen, showing};
use super::own_node::own_node;

#[test]
fn panel_has_totals_and_a_scale() {
    let mut run = own_node(1);
    for second in 1..=20 {
        run.traffic(second * 1_000, 0, &[(1, second * 30_000)]);
    }
    // The last seconds are quiet, so that only the scale still gives the peak rate.
    for second in 21..=30 {
        run.traffic(second * 1_000, 0, &[(1, 600_000)]);
    }
    let mut app = showing(run.snapshot(30_000));

    for size in [(80, 20), (80, 24), (100, 30), (120, 36), (200, 55)] {
        let page = screen(&mut app, size);
        for expected in ["600 kB", "1.2 MB", "60 kB/s"] {
            assert!(page.contains(expected), "no {expected:?} in\n{page}");
        }
    }
}
