//! The result does not depend on how a simulation runs.

use super::*;
use rumormill_node::chain::Hash256;
use rumormill_node::proto::Bandwidth;

/// Everything that can happen in a simulation, on this many threads.
fn eventful_run(threads: usize) -> (Hash256, String) {
    let mut net = Net::new(spec(4), 45);
    net.sim.set_threads(threads);
    for index in 0..10 {
        let bandwidth = if index == 2 {
            Bandwidth { peer: Some(50_000), total: Some(100_000) }
        } else {
            Bandwidth::default()
        };
        net.add(Config { bandwidth, ..config(&[(index + 9) % 10, (index + 5) % 10], index < 4) });
    }
    net.sim.set_link(3, 4, SLOW);
    net.sim.set_link(4, 3, LinkConditions { latency: SECOND / 1_000, ..SLOW });
    for round in 0..40 {
        let to = keys(round * 7 % 10).account_id();
        net.sim.command(round % 10, Command::Transfer { to, amount: 10, fee: 1 });
        match round {
            5 => net.sim.kill(1),
            10 => net.sim.set_cut(0, 9, true),
            12 => net.sim.restart(1).unwrap(),
            15 => net.sim.set_paused(6, true),
            20 => net.sim.set_paused(6, false),
            25 => net.sim.set_cut(0, 9, false),
            30 => net.sim.command(8, Command::Shutdown),
            _ => {}
        }
        net.sim.run_for(SECOND);
    }
    assert!(net.sim.node(0).unwrap().ledger().tip().height > 3);
    let events = net.events.lock().unwrap();
    assert!(events.is_sorted_by_key(|event| event.at));
    (net.sim.trace_hash(), format!("{events:?}"))
}

#[test]
fn number_of_threads_changes_neither_trace_nor_events() {
    let single = eventful_run(1);
    for threads in [2, 3, 16] {
        assert!(eventful_run(threads) == single, "the history on {threads} threads differs");
    }
}

#[test]
fn single_steps_and_long_runs_have_the_same_trace() {
    let mut nets = [(); 2].map(|()| Net::ring(6, 3, 46));
    nets[0].sim.run_for(20 * SECOND);
    let end = nets[0].sim.now();
    while nets[1].sim.next().is_some_and(|next| next <= end) {
        nets[1].sim.step();
    }
    assert_eq!(nets[0].sim.trace_hash(), nets[1].sim.trace_hash());
    let [long, steps] = nets.map(|net| format!("{:?}", net.events.lock().unwrap()));
    assert_eq!(long, steps);
}
