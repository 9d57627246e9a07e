//! Whose answers to probes count as evidence about the uplink.

use super::*;

const PEERS: u8 = 5;
/// The time that a message of [`BYTES`] takes at 1 Mbit/s.
const COPY_TIME: Duration = Duration::from_millis(32);
const BYTES: usize = 4_000;
const ROUND_TRIP: Duration = Duration::from_millis(100);

/// Returns a node whose peers are on its own machine, and listen on `port` unless that is zero.
fn node_with_peers(port: u16) -> TestNode {
    let mut test = TestNode::new(Config { discovery: DiscoveryConfig::FIXED, ..Config::default() });
    let capabilities = Capabilities(
        Capabilities::PEER.0 | Capabilities::PROMPT_FETCHES.0 | Capabilities::PROBES.0,
    );
    for n in 1..=PEERS {
        test.connect(n);
        let hello = Hello { capabilities, port, ..test.hello(n, 0, 0) };
        test.receive(n.into(), Message::Handshake { hello });
        test.node.peers.get_mut(&connection(n.into())).unwrap().path.idle_trip = Some(ROUND_TRIP);
    }
    test
}

/// Publishes a message, and answers its probes as if all copies had shared a line of 1 Mbit/s.
fn publish_over_a_slow_line(test: &mut TestNode) {
    let (topic, kind) = (String::new(), String::new());
    test.handle(Input::Command(Command::Publish { topic, kind, data: vec![0; BYTES] }));

    let mut arrival = test.now + ROUND_TRIP;
    for (ConnectionId(to), message) in std::mem::take(&mut test.sent) {
        match *message {
            Message::Publish { .. } => arrival = arrival + COPY_TIME,
            Message::Probe { number } => {
                test.wait(arrival.since(test.now));
                test.receive(to, Message::ProbeAck { number, time: arrival.0 });
            }
            _ => {}
        }
    }
    test.wait(ROUND_TRIP);
}

#[test]
fn practice_peers_give_no_evidence() {
    for (port, is_measured) in [(9_000, true), (0, false)] {
        let mut test = node_with_peers(port);
        let mut has_rate = false;
        for _ in 0..10 {
            publish_over_a_slow_line(&mut test);
            has_rate |= test.node.cx.uplink.is_measured();
        }
        assert_eq!(has_rate, is_measured, "peers that listen on port {port}");
    }
}

#[test]
fn answers_to_probes_that_were_never_sent_have_no_effect() {
    let mut test = node_with_peers(9_000);
    for number in 0..100 {
        let time = u64::MAX / 100 * u64::from(number);
        test.receive(u64::from(number % 5) + 1, Message::ProbeAck { number, time });
    }
    assert!(!test.node.cx.uplink.is_measured());
}
