//! A peer's height is what the peer has told or shown the node, and is only for display.

use super::*;
use std::assert_matches;

impl TestNode {
    fn connect_reporting_peer(&mut self, n: u8) {
        self.connect(n);
        let hello = Hello { capabilities: Capabilities::TIP_PONGS, ..self.hello(n, 0, 0) };
        self.receive(n.into(), Message::Handshake { hello });
    }

    /// Waits for the next ping to peer 1, and answers it. An older peer has no height to report.
    fn answer_next_ping(&mut self, height: Option<u64>) {
        loop {
            for message in self.take_sent(1) {
                let Message::Ping { nonce, time } = *message else { continue };
                return self.receive(
                    1,
                    height.map_or(Message::Pong { nonce, time }, |height| Message::TipPong {
                        nonce,
                        height,
                    }),
                );
            }
            assert!(!self.was_closed(1));
            self.wait(SECOND);
        }
    }

    /// The last reported height of a peer, and whether it is a lower bound.
    fn peer_tip(&self) -> Option<(u64, bool)> {
        self.events.iter().rev().find_map(|event| match event {
            Event::PeerTip { height, is_lower_bound, .. } => Some((*height, *is_lower_bound)),
            _ => None,
        })
    }
}

#[test]
fn only_a_peer_with_the_capability_gets_the_tip_in_its_pong() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.connect_reporting_peer(2);
    let block = chain_of(&test, 1).remove(0);
    test.receive(1, Message::NewBlock { block });
    test.sent.clear();

    for peer in [1, 2] {
        test.receive(peer, Message::Ping { nonce: 5, time: 0 });
    }
    assert_matches!(*test.take_sent(1)[0], Message::Pong { nonce: 5, .. });
    assert_matches!(*test.take_sent(2)[0], Message::TipPong { nonce: 5, height: 1 });
}

#[test]
fn reported_height_can_go_down_and_starts_no_download() {
    let mut test = TestNode::new(Config::default());
    test.connect_reporting_peer(1);
    for height in [u64::MAX, 609] {
        test.answer_next_ping(Some(height));
        assert_eq!(test.peer_tip(), Some((height, false)));
    }

    assert_eq!(test.sync(), (SyncPhase::Synced, 0));
    assert!(
        !test
            .events
            .iter()
            .any(|event| matches!(event, Event::RequestSent { .. } | Event::PeerHeight { .. }))
    );
}

#[test]
fn pong_does_not_show_that_an_older_peer_has_our_blocks() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(2);
    test.complete_handshake(1);
    let blocks = chain_of(&test, 3);
    test.receive(1, Message::NewBlock { block: Arc::clone(&blocks[0]) });
    for block in &blocks[1..] {
        test.receive(2, Message::NewBlock { block: Arc::clone(block) });
    }

    test.answer_next_ping(None);
    assert_eq!(test.tip(), blocks[2].id());
    assert_eq!(test.peer_tip(), Some((1, true)));
}
