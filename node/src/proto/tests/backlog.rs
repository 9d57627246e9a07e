//! What a node does about the backlog that its driver reports.

use super::fetching::{FEEDS, Gossiper};
use super::*;
use crate::proto::feed::Feed;
use crate::proto::limits::{ANSWER_TIMEOUT, LATE_ANNOUNCEMENT, LONGEST_QUEUE, PUBLICATIONS};
use crate::proto::peer_data::Asked;
use crate::wire::limits::MAX_WHOLE_DATA;

const PEERS: u8 = 5;
/// 256 kbit/s.
const RATE: u64 = 32_000;
/// Long enough for all copies of a small item, and too short for any to expire.
const MOMENT: Duration = Duration::from_millis(60);

const NONE: Backlog = Backlog { bytes: 0, is_link_full: false, has_request: false, block_bytes: 0 };
const FULL_UPLINK: Backlog = Backlog { bytes: 10_000, ..NONE };
const FULL_LINK: Backlog = Backlog { is_link_full: true, ..FULL_UPLINK };
const WAITING_REQUEST: Backlog = Backlog { has_request: true, ..NONE };

fn limited_with(relay: RelayConfig, feed: Feed) -> Gossiper {
    let bandwidth = Bandwidth { total: Some(RATE), peer: None };
    let config = Config {
        bandwidth,
        relay,
        timing: Timing::LAB,
        discovery: DiscoveryConfig::FIXED,
        ..Config::default()
    };
    let mut node = Gossiper::with(config, feed, PEERS);

    // Nearby peers would only get ids, because a request costs less than a duplicate.
    for number in 1..=PEERS {
        let peer = node.test.node.peers.get_mut(&connection(number.into())).unwrap();
        peer.path.idle_trip = Some(Duration::from_millis(100));
    }
    node
}

fn limited(feed: Feed) -> Gossiper {
    limited_with(RelayConfig::default(), feed)
}

fn report(test: &mut TestNode, peer: u64, backlog: Backlog) {
    test.node.on_backlog(test.now, connection(peer), backlog);
}

/// Lets the node send what fits into an empty uplink, which is then full again.
fn make_room(node: &mut Gossiper) {
    report(&mut node.test, 1, NONE);
    node.test.wait(Duration::ZERO);
    report(&mut node.test, 1, FULL_UPLINK);
}

/// Makes the node publish a message of this size, and returns its id.
fn publish(node: &mut Gossiper, bytes: usize) -> Hash256 {
    node.test.handle(Input::Command(Command::Publish {
        topic: String::new(),
        kind: String::new(),
        data: vec![0; bytes],
    }));
    let id = |event: &Event| if let Event::Published { id, .. } = event { Some(*id) } else { None };
    node.test.events.iter().rev().find_map(id).unwrap()
}

/// Who got which item, in the order of sending.
#[derive(Default)]
struct Sent {
    in_full: Vec<(u64, Hash256)>,
    by_id: Vec<(u64, Hash256)>,
}

impl Sent {
    fn take(node: &mut Gossiper) -> Self {
        let mut sent = Self::default();
        for (ConnectionId(to), message) in node.test.sent.drain(..) {
            match &*message {
                Message::Publish { origin, nonce, topic, kind, data } => {
                    sent.in_full
                        .push((to, protocols::publication_id(origin, *nonce, [topic, kind], data)));
                }
                Message::Transactions { transactions } => {
                    sent.in_full.extend(
                        transactions.iter().map(|transaction| (to, Hash256(transaction.id().0))),
                    );
                }
                Message::AnnouncePublished { ids } => {
                    sent.by_id.extend(ids.iter().map(|id| (to, *id)))
                }
                Message::Announce { ids } => {
                    sent.by_id.extend(ids.iter().map(|id| (to, Hash256(id.0))))
                }
                _ => {}
            }
        }
        sent
    }

    fn items(&self) -> Vec<Hash256> {
        self.in_full.iter().map(|(_, id)| *id).collect()
    }
}

fn receivers(copies: &[(u64, Hash256)]) -> Vec<u64> {
    let mut peers: Vec<_> = copies.iter().map(|(to, _)| *to).collect();
    peers.sort_unstable();
    peers
}

#[test]
fn idle_uplink_pushes_to_all() {
    for feed in FEEDS {
        let mut node = limited(feed);
        node.deliver(1, 0);
        node.wait(MOMENT);
        assert_eq!(receivers(&Sent::take(&mut node).in_full), [2, 3, 4, 5], "{feed:?}");
    }
}

#[test]
fn full_uplink_sends_the_least_sent_item_next() {
    let mut node = limited(Feed::Published);
    report(&mut node.test, 1, FULL_UPLINK);
    let first = publish(&mut node, 1_000);
    node.wait(MOMENT);
    assert_eq!(Sent::take(&mut node).items(), []);

    make_room(&mut node);
    let second = publish(&mut node, 1_000);
    for _ in 0..4 {
        node.wait(MOMENT);
        make_room(&mut node);
    }
    assert_eq!(Sent::take(&mut node).items(), [first, second, first, second, first]);
}

#[test]
fn announcement_cancels_a_queued_copy() {
    for feed in FEEDS {
        let mut node = limited(feed);
        report(&mut node.test, 1, FULL_UPLINK);
        node.deliver(1, 0);
        node.announce(2, 0);
        node.announce(4, 0);

        report(&mut node.test, 1, NONE);
        node.wait(MOMENT);
        assert_eq!(receivers(&Sent::take(&mut node).in_full), [3, 5], "{feed:?}");
    }
}

#[test]
fn peers_without_a_copy_learn_the_id() {
    for feed in FEEDS {
        let mut node = limited(feed);
        report(&mut node.test, 1, FULL_UPLINK);
        node.deliver(1, 0);
        node.wait(SECOND);

        let sent = Sent::take(&mut node);
        assert_eq!(sent.in_full, [], "{feed:?}");
        assert_eq!(receivers(&sent.by_id), [2, 3, 4, 5], "{feed:?}");
    }
}

#[test]
fn own_item_is_announced_only_after_its_first_copy_has_spread() {
    let mut node = limited(Feed::Published);
    publish(&mut node, 1_000);
    make_room(&mut node);
    node.wait(LATE_ANNOUNCEMENT);

    let first = Sent::take(&mut node);
    assert_eq!(first.in_full.len(), 1);
    assert_eq!(first.by_id, []);

    node.wait(SECOND);
    let all = [first.in_full, Sent::take(&mut node).by_id].concat();
    assert_eq!(receivers(&all), [1, 2, 3, 4, 5]);
}

#[test]
fn own_items_get_a_quarter_of_an_uplink_that_never_has_room() {
    let mut node = limited(Feed::Published);
    report(&mut node.test, 1, FULL_UPLINK);
    for _ in 0..20 {
        publish(&mut node, 1_000);
    }

    // With its header, the eighth message just misses the quarter.
    node.wait(SECOND);
    assert_eq!(Sent::take(&mut node).in_full.len(), RATE as usize / 4 / 1_000 - 1);
}

#[test]
fn large_item_is_offered_only_while_there_is_room() {
    let mut node = limited(Feed::Published);
    publish(&mut node, MAX_WHOLE_DATA + 1);
    make_room(&mut node);
    node.wait(SECOND);
    let first = Sent::take(&mut node);
    assert_eq!((first.in_full.len(), first.by_id.len()), (1, 0));

    make_room(&mut node);
    let second = Sent::take(&mut node);
    assert_eq!((second.in_full.len(), second.by_id.len()), (0, 1));
}

#[test]
fn answers_leave_one_at_a_time_and_before_optional_copies() {
    let mut node = limited(Feed::Published);
    let id = publish(&mut node, 1_000);
    make_room(&mut node);
    Sent::take(&mut node);

    for peer in [4, 2] {
        node.test.receive(peer, Message::GetPublished { ids: vec![id] });
    }
    for peer in [4, 2] {
        node.wait(MOMENT);
        make_room(&mut node);
        assert_eq!(Sent::take(&mut node).in_full, [(peer, id)]);
    }
}

#[test]
fn answers_keep_leaving_without_reports() {
    let mut node = limited(Feed::Published);
    let id = publish(&mut node, 1_000);
    node.wait(10 * SECOND);
    Sent::take(&mut node);

    for peer in 1..=PEERS {
        node.test.receive(peer.into(), Message::GetPublished { ids: vec![id] });
    }
    node.wait(MOMENT);
    assert_eq!(receivers(&Sent::take(&mut node).in_full), [1, 2, 3, 4, 5]);
}

#[test]
fn poll_gets_an_empty_list_while_the_uplink_is_behind() {
    let quarter_second = RATE as usize / 4;
    for (backlog, listed) in [
        (Backlog { bytes: quarter_second, ..NONE }, 1),
        (Backlog { bytes: quarter_second + 1, ..NONE }, 0),
        (FULL_LINK, 1),
    ] {
        let mut node = limited(Feed::Transactions);
        node.deliver(1, 0);
        node.wait(2 * SECOND);
        node.test.sent.clear();

        report(&mut node.test, 1, backlog);
        node.test.receive(2, Message::GetMempool { limit: 10 });
        assert_eq!(node.take_announcements(2), [listed], "{backlog:?}");
    }
}

#[test]
fn probe_that_waits_for_the_uplink_is_not_late() {
    for (backlog, is_congested) in [(NONE, true), (FULL_UPLINK, false)] {
        let mut node = Gossiper::new(Feed::Published, 1);
        publish(&mut node, MAX_WHOLE_DATA);
        report(&mut node.test, 1, backlog);
        node.test.wait(2 * LONGEST_QUEUE);
        report(&mut node.test, 1, NONE);

        let peer = node.test.node.peers.get(&connection(1)).unwrap();
        assert_eq!(peer.is_congested(node.test.now), is_congested);
        assert!(peer.is_congested(node.test.now + 2 * LONGEST_QUEUE));
    }
}

#[test]
fn one_peer_queues_only_a_second_of_answers() {
    let mut node = limited(Feed::Published);
    let id = publish(&mut node, RATE as usize / 2);
    make_room(&mut node);
    Sent::take(&mut node);

    for peer in [2, 2, 3, 2] {
        node.test.receive(peer, Message::GetPublished { ids: vec![id] });
    }
    assert_eq!(
        Sent::take(&mut node).in_full,
        [(2, id)],
        "the one beyond the limit goes to the outbox"
    );
}

#[test]
fn first_copy_overtakes_answers() {
    let mut node = limited(Feed::Published);
    let old = publish(&mut node, 1_000);
    make_room(&mut node);
    Sent::take(&mut node);

    node.test.receive(2, Message::GetPublished { ids: vec![old] });
    let new = publish(&mut node, 1_000);
    make_room(&mut node);
    make_room(&mut node);
    assert_eq!(Sent::take(&mut node).items(), [new, old]);
}

#[test]
fn own_message_leaves_before_the_node_forgets_it() {
    let mut node = limited(Feed::Published);
    report(&mut node.test, 1, FULL_UPLINK);
    let id = publish(&mut node, 1);
    for number in 1..PUBLICATIONS / 2 {
        node.deliver(1, number as u64);
    }
    assert_eq!(Sent::take(&mut node).items(), []);

    node.deliver(1, 0);
    assert_eq!(Sent::take(&mut node).items(), [id]);
}

#[test]
fn own_items_leave_before_a_shutdown() {
    let mut node = limited(Feed::Published);
    report(&mut node.test, 1, FULL_UPLINK);
    let ids = [publish(&mut node, 1_000), publish(&mut node, 1_000)];
    node.test.handle(Input::Command(Command::Shutdown));

    let sent = Sent::take(&mut node).items();
    assert_eq!(sent.len(), ids.len());
    assert!(ids.iter().all(|id| sent.contains(id)));
}

#[test]
fn peer_that_stops_reading_gets_ids_and_holds_up_no_other() {
    for feed in FEEDS {
        let mut node = limited(feed);
        report(&mut node.test, 2, FULL_LINK);
        node.wait(LONGEST_QUEUE + MOMENT);
        node.deliver(1, 0);
        node.wait(MOMENT);

        let sent = Sent::take(&mut node);
        assert_eq!(receivers(&sent.in_full), [3, 4, 5], "{feed:?}");
        assert_eq!(receivers(&sent.by_id), [2], "{feed:?}");
    }
}

#[test]
fn own_item_goes_to_one_peer_if_all_links_are_congested() {
    let mut node = Gossiper::new(Feed::Published, PEERS);
    for peer in 1..=PEERS {
        report(&mut node.test, peer.into(), FULL_LINK);
    }
    node.wait(LONGEST_QUEUE + MOMENT);
    publish(&mut node, 1_000);

    let first = Sent::take(&mut node);
    assert_eq!((first.in_full.len(), first.by_id.len()), (1, 0));
    node.wait(SECOND);
    assert_eq!(Sent::take(&mut node).by_id.len(), 4);
}

#[test]
fn explicit_modes_ignore_the_backlog() {
    let pushed = RelayConfig { transactions: RelayMode::Push, ..RelayConfig::default() };
    let announced = RelayConfig { transactions: RelayMode::Announce, ..RelayConfig::default() };
    for (relay, expected) in [(pushed, (4, 0)), (announced, (0, 4))] {
        let mut node = limited_with(relay, Feed::Transactions);
        report(&mut node.test, 1, FULL_UPLINK);
        node.deliver(1, 0);
        node.wait(MOMENT);

        let sent = Sent::take(&mut node);
        assert_eq!((sent.in_full.len(), sent.by_id.len()), expected, "{relay:?}");
    }
}

#[test]
fn link_that_both_ends_have_declined_gets_only_the_final_announcement() {
    for (feed, backlog) in FEEDS.into_iter().flat_map(|feed| [(feed, NONE), (feed, FULL_UPLINK)]) {
        let mut node = limited(feed);
        node.test.receive(3, feed.refusal());
        node.deliver(1, 0);
        let peer = node.test.node.peers.get_mut(&connection(3)).unwrap();
        peer.relay.push.asked = Asked::ToAnnounce;
        peer.published.asked = Asked::ToAnnounce;
        node.wait(MOMENT);
        report(&mut node.test, 1, backlog);

        node.wait(LATE_ANNOUNCEMENT / 2);
        assert_eq!(Sent::take(&mut node).by_id, [], "{feed:?}");
        node.wait(LATE_ANNOUNCEMENT);
        assert_eq!(receivers(&Sent::take(&mut node).by_id), [3], "{feed:?}");
    }
}

#[test]
fn waiting_request_goes_to_another_holder_without_blame() {
    for feed in FEEDS {
        for has_waited in [false, true] {
            let mut node = Gossiper::new(feed, 2);
            node.announce(1, 0);
            node.announce(2, 0);
            report(&mut node.test, 1, if has_waited { WAITING_REQUEST } else { NONE });
            node.wait(SECOND / 2);
            assert!(node.has_asked(2, 0), "{feed:?}");

            report(&mut node.test, 1, NONE);
            node.deliver(2, 0);
            node.deliver(1, 0);
            node.announce(1, 1);
            assert_eq!(
                node.has_asked(1, 1),
                has_waited,
                "a peer that is to blame is asked last: {feed:?}"
            );
        }
    }
}

/// A node that has requested a block from its only peer, which answers nothing but pings.
fn waiting_for_a_block() -> Gossiper {
    let mut node = Gossiper::with(
        Config { discovery: DiscoveryConfig::FIXED, ..Config::default() },
        Feed::Published,
        1,
    );
    let blocks = chain_of(&node.test, 1);
    node.test.receive(1, headers(&blocks, false));
    report(&mut node.test, 1, WAITING_REQUEST);
    node
}

#[test]
fn time_for_an_answer_starts_when_the_request_leaves() {
    let mut node = waiting_for_a_block();
    node.wait(ANSWER_TIMEOUT * 3);
    assert_eq!(node.test.reputation(1), 0);

    report(&mut node.test, 1, NONE);
    node.wait(ANSWER_TIMEOUT - SECOND);
    assert_eq!(node.test.reputation(1), 0);
    node.wait(ANSWER_TIMEOUT);
    assert!(node.test.reputation(1) < 0);
}
