//! Events about links: loss, waiting and dropped messages.

use super::*;
use rumormill_node::link::{MILLION, Packets};
use rumormill_node::proto::{ConnectionId, OutboxStats};
use std::collections::BTreeMap;

/// The last counts of each connection.
fn counts(net: &Net) -> BTreeMap<ConnectionId, Packets> {
    let mut last = BTreeMap::<ConnectionId, Packets>::new();
    for event in net.events.lock().unwrap().iter() {
        if let Event::Loss { connection, sent, lost } = event.event {
            let before = last.insert(connection, Packets { sent, lost }).unwrap_or_default();
            assert!(
                sent > before.sent && lost >= before.lost && lost <= sent,
                "counts grow: {before:?}, {event:?}"
            );
        }
    }
    last
}

#[test]
fn reported_loss_matches_the_link() {
    let mut net = Net::ring(8, 4, 41);
    net.sim.set_links(LinkConditions {
        latency: Duration::from_millis(20),
        loss: 200_000,
        ..LinkConditions::default()
    });
    // One link loses nothing.
    for (from, to) in [(0, 1), (1, 0)] {
        net.sim.set_link(
            from,
            to,
            LinkConditions { latency: Duration::from_millis(20), ..LinkConditions::default() },
        );
    }
    net.sim.run_for(300 * SECOND);
    let counts = counts(&net);
    assert!(counts.len() >= 14, "both directions of seven links: {counts:?}");
    let sum =
        counts.values().fold((0, 0), |sum, counts| (sum.0 + counts.sent, sum.1 + counts.lost));
    assert!(sum.0 > 3_000, "{sum:?}");
    let measured = sum.1 * u64::from(MILLION) / sum.0;
    assert!((180_000..220_000).contains(&measured), "{sum:?} at 20 %");
    let pure: Vec<_> = net
        .events
        .lock()
        .unwrap()
        .iter()
        .filter_map(|event| match &event.event {
            Event::Connected { connection, peer, .. } if event.node <= 1 => {
                [keys(0).node_id(), keys(1).node_id()].contains(peer).then_some(*connection)
            }
            _ => None,
        })
        .collect();
    assert!(
        pure.len() >= 2 && pure.iter().all(|connection| !counts.contains_key(connection)),
        "{pure:?} in {counts:?}"
    );
}

#[test]
fn loss_counts_stay_after_a_link_heals() {
    let mut net = Net::ring(3, 1, 42);
    net.sim.set_links(LinkConditions { loss: 300_000, ..LinkConditions::default() });
    net.sim.run_for(60 * SECOND);
    net.sim.set_links(LinkConditions::default());
    net.sim.run_for(2 * SECOND);
    let before = counts(&net);
    assert!(!before.is_empty());
    net.sim.run_for(60 * SECOND);
    assert_eq!(counts(&net), before);
}

#[test]
fn outbox_of_a_slow_link_is_reported_until_it_is_empty() {
    // No node mines: a block with all these transfers would take minutes on the slow link.
    let mut net = Net::ring(2, 0, 43);
    net.sim.run_for(30 * SECOND);
    assert_eq!(
        net.count(|event| matches!(event, Event::Outbox { .. })),
        0,
        "no message waits on fast links"
    );
    net.sim.set_link(0, 1, LinkConditions { bandwidth: Some(100), ..LinkConditions::default() });
    let transfer = || Command::Transfer { to: keys(5).account_id(), amount: 1, fee: 1 };
    for _ in 0..200 {
        net.sim.command(0, transfer());
        net.sim.run_for(SECOND / 100);
    }
    net.sim.run_for(3 * SECOND);
    let waiting = |event: &Event| {
        matches!(
            event,
            Event::Outbox { stats: OutboxStats { messages: 1.., bytes: 1.., dropped: 0, .. }, .. }
        )
    };
    assert!(net.count(waiting) > 0);
    net.sim.set_link(0, 1, LinkConditions::default());
    net.sim.run_for(5 * SECOND);
    let last = net.events.lock().unwrap().iter().rev().find_map(|event| match event.event {
        Event::Outbox { stats, .. } => Some((stats.messages, stats.bytes)),
        _ => None,
    });
    assert_eq!(last, Some((0, 0)));
}

#[test]
fn event_sink_does_not_change_the_trace() {
    let run = |mut sim: Simulation| {
        add_ring(&mut sim, 5, 2);
        sim.set_links(LinkConditions { loss: 100_000, ..LinkConditions::default() });
        sim.run_for(60 * SECOND);
        sim.trace_hash()
    };
    assert_eq!(run(Net::new(spec(2), 44).sim), run(Simulation::new(spec(2), 44)));
}
