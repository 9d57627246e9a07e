//! The budget of bytes that all repairs share.

use super::fetching::Gossiper;
use super::*;
use crate::proto::feed::Feed;
use crate::proto::limits::{REPAIR_BURST, REPAIR_RATE};
use crate::wire::limits::MAX_IDS;

/// Bytes of the ids in a full announcement.
const LIST_BYTES: u64 = 32 * MAX_IDS as u64;

/// A node that has a full list of items, and the announcement of that list.
fn with_full_list(feed: Feed, peers: u8) -> (Gossiper, Message) {
    let mut node = Gossiper::new(feed, peers);
    let mut ids = Vec::new();
    for number in 0..MAX_IDS as u64 {
        let (message, id) = node.item(number);
        node.test.receive(1, message);
        ids.push(id);
    }
    node.wait(SECOND);
    node.test.sent.clear();
    (node, feed.announcement(&ids))
}

/// For some seconds, the outboxes of some peers drop the list again and again. Returns the bytes of
/// the ids that each of them gets.
fn jam(node: &mut Gossiper, list: &Message, peers: &[u64], seconds: u64) -> Vec<u64> {
    let mut repeated = vec![0; peers.len()];
    for _ in 0..seconds {
        for peer in peers {
            node.report_drop(*peer, list);
        }
        node.wait(SECOND);
        for (peer, bytes) in peers.iter().zip(&mut repeated) {
            *bytes += 32 * node.take_announcements(*peer).iter().sum::<usize>() as u64;
        }
    }
    assert_eq!(node.test.node.exceeded_limit(), None);
    repeated
}

#[test]
fn peers_share_the_budget_evenly() {
    let (mut node, list) = with_full_list(Feed::Published, 7);
    let repeated = jam(&mut node, &list, &[2, 3, 4, 5, 6, 7], 300);

    let budget = REPAIR_BURST + 300 * REPAIR_RATE;
    assert!(repeated.iter().sum::<u64>().abs_diff(budget) <= LIST_BYTES, "{repeated:?}");
    assert!(repeated.iter().all(|bytes| bytes.abs_diff(budget / 6) <= LIST_BYTES), "{repeated:?}");
}

#[test]
fn one_peer_cannot_use_up_the_budget() {
    let (mut node, list) = with_full_list(Feed::Published, 3);
    let share = (REPAIR_BURST + 100 * REPAIR_RATE) / 2;
    assert!(jam(&mut node, &list, &[2], 100)[0] <= share + LIST_BYTES);
    assert_eq!(jam(&mut node, &list, &[3], 1), [LIST_BYTES]);
}

/// A full list with anything new in it earns a poll after each of the next blocks.
#[test]
fn polls_out_of_turn_stay_within_the_share_of_their_peer() {
    let (mut node, Message::Announce { ids: mut list }) = with_full_list(Feed::Transactions, 1)
    else {
        unreachable!()
    };
    let mut polls = 0;
    for (number, block) in (0..).zip(chain_of(&node.test, 50)) {
        list[0] = TxId([number; 32]);
        if number == 0
            || node
                .test
                .take_sent(1)
                .iter()
                .any(|message| matches!(**message, Message::GetMempool { .. }))
        {
            polls += u64::from(number > 0);
            node.test.receive(1, Message::Announce { ids: list.clone() });
            node.test.receive(1, Message::NotFound { ids: vec![Hash256(list[0].0)] });
        }
        node.test.receive(1, Message::NewBlock { block });
        node.wait(2 * SECOND);
    }

    let share = (REPAIR_BURST + 100 * REPAIR_RATE) / 2;
    assert_eq!(polls, share.div_ceil(LIST_BYTES));
}

#[test]
fn repeated_announcements_do_not_starve_polls() {
    let (mut node, list) = with_full_list(Feed::Published, 5);
    jam(&mut node, &list, &[2, 3, 4, 5], 60);
    node.test.take_sent(1);

    // In the public profile, each of the five peers has its turn within 20 minutes. It then waits
    // at most for one list.
    jam(&mut node, &list, &[2, 3, 4, 5], 5 * 240 + 32);
    assert!(
        node.test
            .take_sent(1)
            .iter()
            .any(|message| matches!(**message, Message::GetMempool { .. }))
    );
}
