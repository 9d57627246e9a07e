//! With the public profile, a node relies on the pings of a peer that has dialed it.

use super::*;

const INTERVAL: Duration = Timing::PUBLIC.ping;

/// A node with one inbound peer, and the times at which it has pinged that peer.
struct Pinged {
    test: TestNode,
    seconds: u64,
    pings: Vec<u64>,
}

impl Pinged {
    fn new() -> Self {
        let mut test = TestNode::new(Config { timing: Timing::PUBLIC, ..Config::default() });
        test.connect(1);
        let hello = Hello { capabilities: Capabilities::TIP_PONGS, ..test.hello(1, 0, 0) };
        test.receive(1, Message::Handshake { hello });
        Self { test, seconds: 0, pings: Vec::new() }
    }

    /// Lets time pass, in which the peer answers each ping with this height.
    fn answer_for(&mut self, duration: Duration, height: u64) {
        for _ in 0..duration.as_secs() {
            for message in self.test.take_sent(1) {
                if let Message::Ping { nonce, .. } = *message {
                    self.pings.push(self.seconds);
                    self.test.receive(1, Message::TipPong { nonce, height });
                }
            }
            self.test.wait(SECOND);
            self.seconds += 1;
        }
    }

    /// The same while the peer sends its own pings.
    fn ping_for(&mut self, intervals: u32, height: u64) {
        for _ in 0..intervals {
            self.test.receive(1, Message::Ping { nonce: 1, time: 0 });
            self.answer_for(INTERVAL, height);
        }
    }
}

#[test]
fn peer_that_pings_is_pinged_every_fourth_time() {
    let mut node = Pinged::new();
    node.ping_for(9, 0);
    assert_eq!(node.pings, [0, 4, 8].map(|round| round * INTERVAL.as_secs()));
}

#[test]
fn peer_at_another_height_is_pinged_every_time() {
    let mut node = Pinged::new();
    node.ping_for(4, 7);
    assert_eq!(node.pings, [0, 1, 2, 3].map(|round| round * INTERVAL.as_secs()));
}

#[test]
fn peer_that_stops_pinging_stays_connected() {
    let mut node = Pinged::new();
    node.ping_for(1, 0);
    node.answer_for(10 * INTERVAL, 0);

    assert!(!node.test.was_closed(1) && node.pings.len() >= 10, "{:?}", node.pings);
    assert!(
        node.pings.windows(2).all(|pair| pair[1] - pair[0] <= INTERVAL.as_secs() * 11 / 10 + 1),
        "{:?}",
        node.pings
    );
}

#[test]
fn dead_peer_is_noticed_after_one_interval_and_the_timeout() {
    for rounds in 1..=5 {
        let mut node = Pinged::new();
        node.ping_for(rounds, 0);
        node.test.receive(1, Message::Ping { nonce: 1, time: 0 });
        node.answer_for(SECOND, 0);

        node.test.wait(INTERVAL * 11 / 10 + Timing::PUBLIC.pong - 2 * SECOND);
        assert!(!node.test.was_closed(1), "too early after {rounds} rounds");
        node.test.wait(2 * SECOND);
        assert!(node.test.was_closed(1), "too late after {rounds} rounds");
    }
}
