//! Fetching and announcing, which work alike for transactions and published messages.

use super::*;
use crate::proto::feed::Feed;
use crate::proto::limits::{ANSWER_TIMEOUT, FAILED_FETCH_MEMORY, LONGEST_FETCH};

pub(super) const FEEDS: [Feed; 2] = [Feed::Transactions, Feed::Published];

/// The interval at which the fetcher looks at its timeouts.
const TICK: Duration = Duration::from_millis(100);
/// Three round trips, of the shortest length that counts.
const TIMEOUT: Duration = Duration::from_millis(300);

/// A node whose peers are numbered from 1, answer every ping at once, and otherwise do only what
/// the test says.
pub(super) struct Gossiper {
    pub(super) test: TestNode,
    feed: Feed,
}

impl Gossiper {
    pub(super) fn new(feed: Feed, peers: u8) -> Self {
        Self::with(
            Config {
                timing: Timing::PUBLIC,
                discovery: DiscoveryConfig::FIXED,
                ..Config::default()
            },
            feed,
            peers,
        )
    }

    pub(super) fn with(config: Config, feed: Feed, peers: u8) -> Self {
        let mut test = TestNode::new(config);
        let capabilities = Capabilities(
            Capabilities::PEER.0 | Capabilities::PROMPT_FETCHES.0 | Capabilities::ANNOUNCE_ONLY.0,
        );
        for n in 1..=peers {
            test.connect(n);
            let hello = Hello { capabilities, ..test.hello(n, 0, 0) };
            test.receive(n.into(), Message::Handshake { hello });
        }
        let mut node = Self { test, feed };
        node.answer_pings();
        node
    }

    fn answer_pings(&mut self) {
        let pings: Vec<_> = self
            .test
            .sent
            .extract_if(.., |(_, message)| matches!(**message, Message::Ping { .. }))
            .collect();
        for (to, ping) in pings {
            if let Message::Ping { nonce, .. } = *ping {
                self.test.receive(to.0, Message::TipPong { nonce, height: 0 });
            }
        }
    }

    pub(super) fn wait(&mut self, time: Duration) {
        let end = self.test.now + time;
        while self.test.now < end {
            self.test.wait(end.since(self.test.now).min(TICK));
            self.answer_pings();
        }
    }

    /// The message that contains an item in full, and the item's id.
    pub(super) fn item(&self, number: u64) -> (Message, Hash256) {
        if self.feed == Feed::Transactions {
            let transaction = pay(0, number, 1, 1);
            return (
                Message::Transactions { transactions: vec![transaction] },
                Hash256(transaction.id().0),
            );
        }

        let origin = NodeId::default();
        let message = Message::Publish {
            origin,
            nonce: number,
            topic: String::new(),
            kind: String::new(),
            data: [].as_slice().into(),
        };
        (message, protocols::publication_id(&origin, number, ["", ""], &[]))
    }

    fn id(&self, number: u64) -> Hash256 {
        self.item(number).1
    }

    pub(super) fn announce(&mut self, from: u64, number: u64) {
        self.test.receive(from, self.feed.announcement(&[self.id(number)]));
    }

    pub(super) fn deliver(&mut self, from: u64, number: u64) {
        self.test.receive(from, self.item(number).0);
    }

    /// Removes what was sent to a peer, and returns whether that includes a request for the item.
    pub(super) fn has_asked(&mut self, to: u64, number: u64) -> bool {
        let request = self.feed.request(&[self.id(number)]);
        self.test.take_sent(to).iter().any(|message| **message == request)
    }

    /// Removes what was sent to a peer, and returns the size of each announcement in that.
    pub(super) fn take_announcements(&mut self, to: u64) -> Vec<usize> {
        let size = |message: Arc<Message>| match &*message {
            Message::Announce { ids } => Some(ids.len()),
            Message::AnnouncePublished { ids } => Some(ids.len()),
            _ => None,
        };
        self.test.take_sent(to).into_iter().filter_map(size).collect()
    }

    pub(super) fn report_drop(&mut self, to: u64, message: &Message) {
        self.test.node.on_dropped(self.test.now, connection(to), message);
    }

    /// Peer 1 announces item 0, and sends it only after its timeout.
    fn after_late_answer(feed: Feed) -> Self {
        let mut node = Self::new(feed, 2);
        node.announce(1, 0);
        node.wait(SECOND);
        node.deliver(1, 0);
        node
    }
}

#[test]
fn missing_item_is_requested_from_each_holder_in_turn() {
    for feed in FEEDS {
        let mut node = Gossiper::new(feed, 4);
        for n in 1..=4 {
            node.announce(n, 0);
        }
        let asked =
            |node: &mut Gossiper| (1..=4).filter(|n| node.has_asked(*n, 0)).collect::<Vec<_>>();
        assert_eq!(asked(&mut node), [1], "{feed:?}");

        node.test.receive(1, Message::NotFound { ids: vec![node.id(0)] });
        assert_eq!(asked(&mut node), [2], "{feed:?}");

        node.wait(TICK);
        node.test.handle(Input::Disconnected {
            connection: connection(2),
            reason: DisconnectReason::ConnectionReset,
        });
        assert_eq!(asked(&mut node), [3], "{feed:?}");

        node.wait(TIMEOUT - TICK);
        assert!(asked(&mut node).is_empty(), "{feed:?}: each holder gets a whole timeout");
        node.wait(TICK);
        assert_eq!(asked(&mut node), [4], "{feed:?}");
    }
}

#[test]
fn node_waits_for_a_peer_that_is_delivering_but_not_forever() {
    type Delivery = fn(&mut Gossiper, u64);
    let other_items: Delivery = |node, number| node.deliver(1, number);
    let chunks: Delivery =
        |node, _| node.test.handle(Input::ReceivedChunk { connection: connection(1) });

    for feed in FEEDS {
        for deliver in [other_items, chunks] {
            let mut node = Gossiper::new(feed, 2);
            node.announce(1, 0);
            node.announce(2, 0);

            let start = node.test.now;
            let mut number = 0;
            while !node.has_asked(2, 0) && node.test.now.since(start) <= LONGEST_FETCH {
                number += 1;
                deliver(&mut node, number);
                node.wait(TICK);
            }
            assert_eq!(node.test.now.since(start), LONGEST_FETCH, "{feed:?}");
        }
    }
}

#[test]
fn peer_that_was_late_is_asked_last() {
    for feed in FEEDS {
        let mut node = Gossiper::after_late_answer(feed);
        node.announce(1, 1);
        node.wait(TIMEOUT - TICK);
        node.announce(2, 1);
        assert!(!node.has_asked(1, 1), "{feed:?}");
        assert!(node.has_asked(2, 1), "{feed:?}");
    }
}

#[test]
fn only_holder_is_asked_after_a_delay_and_regains_its_place() {
    for feed in FEEDS {
        let mut node = Gossiper::after_late_answer(feed);
        node.announce(1, 1);
        node.wait(2 * TIMEOUT);
        assert!(node.has_asked(1, 1), "{feed:?}");

        node.deliver(1, 1);
        node.announce(1, 2);
        assert!(node.has_asked(1, 2), "{feed:?}");
    }
}

#[test]
fn failure_is_forgotten_in_the_end() {
    for (wait, is_asked) in [(FAILED_FETCH_MEMORY - TICK, false), (FAILED_FETCH_MEMORY, true)] {
        let mut node = Gossiper::after_late_answer(Feed::Published);
        node.wait(wait);
        node.announce(1, 1);
        assert_eq!(node.has_asked(1, 1), is_asked);
    }
}

#[test]
fn peer_that_withholds_an_item_gets_no_requests_until_that_counts_as_lost() {
    for feed in FEEDS {
        let mut node = Gossiper::new(feed, 1);
        node.announce(1, 0);
        node.wait(SECOND);
        node.announce(1, 1);

        node.wait(ANSWER_TIMEOUT - SECOND - TICK);
        assert!(!node.has_asked(1, 1), "{feed:?}");
        node.wait(TICK);
        assert!(node.has_asked(1, 1), "{feed:?}");
    }
}

#[test]
fn own_pause_does_not_count_against_a_peer() {
    let mut node = Gossiper::new(Feed::Published, 1);
    node.announce(1, 0);
    node.test.now = node.test.now + 5 * SECOND;
    node.deliver(1, 0);

    node.announce(1, 1);
    assert!(node.has_asked(1, 1));
}

#[test]
fn late_announcements_are_prompt_and_share_a_message() {
    for feed in FEEDS {
        let mut node = Gossiper::new(feed, 3);
        node.test.receive(2, feed.refusal());
        node.test.receive(3, feed.refusal());
        for number in 0..3 {
            node.deliver(1, number);
        }
        node.announce(3, 0);
        assert!(node.take_announcements(2).is_empty(), "{feed:?}");

        node.wait(TICK * 5 / 4);
        assert_eq!(node.take_announcements(2), [3], "{feed:?}");
        assert_eq!(node.take_announcements(3), [2], "{feed:?}: it has announced one itself");
    }
}

#[test]
fn late_announcements_stay_far_below_a_low_message_rate() {
    let mut config = Config::default();
    config.limits.message_rate = 5;
    let mut node = Gossiper::with(config, Feed::Transactions, 2);
    node.test.receive(2, Message::AnnounceOnly);

    for number in 0..100 {
        node.deliver(1, number);
        node.wait(TICK);
    }
    assert!((4..=6).contains(&node.take_announcements(2).len()));
}

#[test]
fn dropped_item_or_announcement_is_announced_again() {
    for feed in FEEDS {
        let mut node = Gossiper::new(feed, 3);
        node.deliver(1, 0);
        node.deliver(1, 1);
        node.test.sent.clear();

        node.report_drop(2, &node.item(0).0);
        // The node doesn't have item 2, as if it had been mined or replaced by newer messages.
        node.report_drop(2, &feed.announcement(&[node.id(1), node.id(2)]));
        node.wait(SECOND);
        assert_eq!(node.take_announcements(2), [2], "{feed:?}");
        assert!(node.take_announcements(3).is_empty(), "{feed:?}");
    }
}

#[test]
fn dropped_request_is_repeated_unless_the_item_has_arrived() {
    for feed in FEEDS {
        for (age, has_arrived) in
            [(Duration::ZERO, false), (limits::OUTBOX_AGE, false), (Duration::ZERO, true)]
        {
            let mut node = Gossiper::new(feed, 2);
            node.announce(1, 0);
            node.wait(age);
            if has_arrived {
                node.deliver(2, 0);
            }
            assert!(node.has_asked(1, 0));

            node.report_drop(1, &feed.request(&[node.id(0)]));
            node.wait(SECOND);
            assert_eq!(node.has_asked(1, 0), !has_arrived, "{feed:?} after {age:?}");
        }
    }
}
