//! What nodes send: limited bandwidth, compact blocks.

use super::*;
use rumormill_node::proto::{
    Bandwidth, Counters, Input, NodeBehavior, Output, RelayConfig, State, Time, Timing,
};

type Arrivals = Arc<Mutex<Vec<(Time, usize)>>>;

/// An honest node that records what arrives.
struct Recorder {
    state: State,
    arrivals: Arrivals,
}

impl NodeBehavior for Recorder {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.state.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        if let Input::Received { bytes, .. } = input {
            self.arrivals.lock().unwrap().push((now, bytes));
        }
        self.state.handle(now, input, out);
    }

    fn next_deadline(&self) -> Time {
        self.state.next_deadline()
    }

    fn state(&self) -> &State {
        &self.state
    }
}

#[test]
fn node_never_exceeds_its_bandwidth_and_its_pongs_arrive() {
    const PEERS: usize = 12;
    const LIMIT: u64 = 512_000;
    let arrivals = Arrivals::default();
    let mut net = Net::new(spec(0), 3);
    let bandwidth = Bandwidth { peer: None, total: Some(LIMIT) };
    let relay = RelayConfig { mesh: PEERS, ..RelayConfig::default() };
    net.add(Config { bandwidth, relay, discovery: DiscoveryConfig::FIXED, ..config(&[], false) });
    for index in 1..=PEERS {
        let keys = keys(index);
        let node = Config { discovery: DiscoveryConfig::FIXED, ..config(&[0], false) };
        net.sim.add_stopped(node, keys, Box::new(MemoryStore::new()));
        let arrivals = Arc::clone(&arrivals);
        let record = move |state| {
            Box::new(Recorder { state, arrivals: Arc::clone(&arrivals) }) as Box<dyn NodeBehavior>
        };
        net.sim.set_behavior(index, Some(Arc::new(record)));
        net.sim.restart(index).unwrap();
    }
    net.sim.run_for(SECOND);
    // Three times as much as fits. Compression does not make it smaller.
    let data: Vec<u8> =
        (0..1_500_u32).flat_map(|number| number.wrapping_mul(0x9e37_79b9).to_le_bytes()).collect();
    for _ in 0..200 {
        net.sim.command(
            0,
            Command::Publish { topic: "t".into(), kind: "k".into(), data: data.clone() },
        );
        net.sim.run_for(Duration::from_millis(50));
    }
    let mut arrivals = arrivals.lock().unwrap();
    // Nodes run one after the other for the latency of a link.
    arrivals.sort_unstable();
    let (mut busiest, mut first) = (0, 0);
    let mut window = 0;
    for (at, bytes) in arrivals.iter() {
        window += bytes;
        while at.since(arrivals[first].0) >= SECOND {
            window -= arrivals[first].1;
            first += 1;
        }
        busiest = busiest.max(window as u64);
    }
    assert!((LIMIT * 9 / 10..=LIMIT).contains(&busiest), "{busiest} bytes in a second");
    assert_eq!(net.sim.node(0).unwrap().ready_peers().len(), PEERS);
    let events = net.events.lock().unwrap();
    let trips = events.iter().filter_map(|event| match &event.event {
        Event::RoundTrip { time, .. } => Some(*time),
        _ => None,
    });
    let slowest = trips.max();
    drop(events);
    assert!(slowest.unwrap() < Duration::from_millis(40 + 35), "{slowest:?}");
    net.assert_no_penalties();
}

#[test]
fn compressed_message_needs_little_bandwidth() {
    let mut net = Net::new(spec(0), 4);
    let bandwidth = Bandwidth { peer: Some(64_000), total: None };
    net.add(Config { bandwidth, discovery: DiscoveryConfig::FIXED, ..config(&[], false) });
    net.add(Config { discovery: DiscoveryConfig::FIXED, ..config(&[0], false) });
    net.sim.run_for(SECOND);
    net.sim.command(
        0,
        Command::Publish { topic: "t".into(), kind: "k".into(), data: vec![0; 60_000] },
    );
    net.sim.run_for(SECOND / 5);
    assert_eq!(net.count(|event| matches!(event, Event::Published { from: Some(_), .. })), 1);
}

#[test]
fn every_transaction_is_mined_and_large_blocks_travel_in_the_compact_form() {
    let mut net = Net::ring(6, 2, 8);
    net.sim.run_for(5 * SECOND);
    for payment in 0..360 {
        let to = keys(payment % 6 + 10).account_id();
        net.sim.command(payment % 6, Command::Transfer { to, amount: 1, fee: 1 });
    }
    net.sim.run_for(60 * SECOND);
    for node in net.sim.nodes() {
        let sent = (0..6)
            .filter_map(|n| node.ledger().state().get(&keys(n).account_id()))
            .map(|account| account.nonce);
        assert_eq!((node.mempool().len(), sent.sum::<u64>()), (0, 360));
    }
    let received = |name: &str| {
        let events = net.events.lock().unwrap();
        let counts = events.iter().filter_map(|event| match &event.event {
            Event::TrafficStats { messages, .. } => {
                messages.iter().find(|kind| kind.kind == name).map(|kind| kind.count)
            }
            _ => None,
        });
        counts.max().unwrap_or(0)
    };
    assert!(received("compact-block") > 0);
    assert_eq!(received("get-block"), 0);
}

#[test]
fn traffic_contains_the_padding_of_blocks() {
    const PADDING: u64 = 100_000;
    let mut net = Net::new(spec(1), 5);
    net.sim.set_block_padding(PADDING as usize);
    net.add(Config { discovery: DiscoveryConfig::FIXED, ..config(&[], true) });
    net.add(Config { discovery: DiscoveryConfig::FIXED, ..config(&[0], false) });
    net.sim.run_for(30 * SECOND);
    // The last one may have arrived after the last report.
    let blocks = net.count(|event| matches!(event, Event::BlockReceived { .. })) as u64 - 1;
    assert!(blocks > 0);
    let events = net.events.lock().unwrap();
    let traffic = |node: u32| {
        let mut reports = events.iter().rev().filter(|event| event.node == node);
        reports.find_map(|event| {
            if let Event::TrafficStats { peers, .. } = &event.event {
                peers.first().copied()
            } else {
                None
            }
        })
    };
    let (sent, received) = (traffic(0).unwrap().bytes_out, traffic(1).unwrap().bytes_in);
    assert!(
        sent >= blocks * PADDING && received >= blocks * PADDING,
        "{sent} and {received} bytes for {blocks} blocks"
    );
}

#[test]
fn reading_counters_does_not_change_what_happens() {
    let run = |reads: bool| {
        let mut net = Net::ring(6, 2, 8);
        for tenth in 0..300 {
            net.sim.run_for(SECOND / 10);
            if tenth % 40 == 0 {
                net.sim.kill(tenth % 6);
                net.sim.restart(tenth % 6).unwrap();
            }
            for node in (0..6).filter(|_| reads) {
                net.sim.read(node, Counters::Traffic);
                net.sim.read(node, Counters::Statistics);
            }
        }
        (net.sim.trace_hash(), net.count(|event| matches!(event, Event::TrafficStats { .. })))
    };
    let ((quiet, few), (read, many)) = (run(false), run(true));
    assert_eq!(quiet, read);
    assert!(many >= few + 1_700, "{few} and {many} reports");
}

#[test]
fn end_of_a_connection_reports_all_its_traffic() {
    let mut net = Net::new(spec(1), 5);
    let timing = Timing { report: (Duration::ZERO, Duration::ZERO), ..Timing::LAB };
    let config = |peers: &[usize]| Config {
        discovery: DiscoveryConfig::FIXED,
        timing,
        ..config(peers, false)
    };
    net.add(config(&[]));
    net.add(config(&[0]));
    net.sim.run_for(20 * SECOND);
    assert_eq!(net.count(Event::is_reading), 0, "nobody reads");
    net.sim.read(1, Counters::Traffic);
    net.sim.command(1, Command::Disconnect(keys(0).node_id()));
    net.sim.run_for(SECOND / 10);
    let events = net.events.lock().unwrap();
    let read = events.iter().find_map(|event| match &event.event {
        Event::TrafficStats { peers, .. } => Some(peers[0].messages_out),
        _ => None,
    });
    let last = events.iter().find_map(|event| match &event.event {
        Event::Disconnected { traffic, .. } if event.node == 1 => Some(traffic.messages_out),
        _ => None,
    });
    // The goodbye.
    assert_eq!(last, read.map(|messages| messages + 1));
}
