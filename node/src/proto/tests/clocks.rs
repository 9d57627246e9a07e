//! What a node reports when its clock and a peer's differ.

use super::*;
use crate::proto::limits::CLOCK_WARNING;
use crate::proto::{Counters, Obstacle, PeerCondition};
use std::time::UNIX_EPOCH;

impl TestNode {
    /// Lets the only peer, which has these blocks, answer requests and pings.
    fn answer_everything(&mut self, blocks: &[Arc<Block>]) {
        for message in self.serve(1, blocks) {
            if let Message::Ping { nonce, .. } = *message {
                self.receive(1, Message::Pong { nonce, time: 0 });
            }
        }
    }

    /// What is wrong with the only peer.
    fn peer_condition(&mut self) -> PeerCondition {
        self.handle(Input::Command(Command::Read(Counters::Traffic)));
        let reported = self.events.iter().rev().find_map(|event| match event {
            Event::TrafficStats { condition, .. } => Some(condition.peers.first().copied()),
            _ => None,
        });
        reported.expect("the node reports its traffic").unwrap_or(PeerCondition::new(connection(1)))
    }
}

#[test]
fn clock_is_reported_after_two_pings_beyond_the_limit() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let beyond = CLOCK_WARNING + 1_000;
    for (ahead, expected) in [
        (CLOCK_WARNING, None),
        (CLOCK_WARNING, None),
        (beyond, None),
        (beyond, Some(121)),
        (0, None),
    ] {
        test.receive(1, Message::Ping { nonce: 1, time: test.now.as_millis() + ahead });
        assert_eq!(test.peer_condition().clock_offset, expected);
    }
}

#[test]
fn chain_from_the_future_is_an_obstacle_until_its_time_has_come() {
    let mut test = TestNode::new(Config::default());
    let blocks = chain_of(&test, 5);
    let slow_clock = blocks[0].header.time - 150_000;
    test.handle(Input::Command(Command::SkewClock {
        millis: slow_clock as i64 - test.now.as_millis() as i64,
    }));

    test.connect_with_chain(1, &blocks);
    test.answer_everything(&blocks);
    let ahead = Duration::from_millis(blocks[4].header.time - slow_clock);
    assert_eq!(test.peer_condition().obstacle, Some(Obstacle::Clock { height: 5, ahead }));
    assert_eq!(test.tip(), test.spec.genesis_id());

    // The peer has nothing new to announce, so the node has to ask again.
    for _ in 0..ahead.as_secs() {
        test.wait(SECOND);
        test.answer_everything(&blocks);
    }
    assert_eq!(test.tip(), blocks[4].id());
    assert_eq!(test.peer_condition().obstacle, None);
}

#[test]
fn miner_whose_clock_was_ahead_is_told_when_mining_resumes() {
    const AHEAD: Duration = Duration::from_secs(3_600);

    let mut test =
        TestNode::new(Config { mining: Some(Mining { tries_per_second: 1 }), ..Config::default() });
    test.handle(Input::Command(Command::SkewClock { millis: AHEAD.as_millis() as i64 }));
    let since_genesis = (test.now + AHEAD).as_millis() - test.spec.genesis_time;
    let block = Builder::new(Arc::clone(&test.spec)).mine_after(Vec::new(), 1, since_genesis);
    test.handle(Input::Submitted(block));

    test.events.clear();
    test.handle(Input::Command(Command::SkewClock { millis: 0 }));
    let wait = AHEAD - Duration::from_millis(CLOCK_WARNING);
    // The next block is dated a millisecond later, and the warning rounds up.
    let date = humantime::format_rfc3339_seconds(
        UNIX_EPOCH + Duration::from_millis((test.now + wait + SECOND).as_millis()),
    );
    let names_date = |event: &Event| match event {
        Event::Warning { text } => text.ends_with(&format!("resumes by {date}")),
        _ => false,
    };
    assert!(test.events.iter().any(names_date), "{:?}", test.events);

    let is_mining = |event: &Event| matches!(event, Event::Mining { .. });
    test.wait(wait - SECOND);
    assert!(!test.events.iter().any(is_mining));
    test.wait(2 * SECOND);
    assert!(test.events.iter().any(is_mining));
}
