use super::*;
use Priority::{Critical, High, Low, Normal};
use proptest::collection::vec;
use proptest::prelude::*;

const START: Time = Time(1_000_000);

fn drain<M: Clone>(outbox: &mut Outbox<M>) -> Vec<M> {
    std::iter::from_fn(|| outbox.pop(usize::MAX)).map(|chunk| chunk.message).collect()
}

#[test]
fn highest_priority_is_sent_first() {
    let mut outbox = Outbox::new();
    for (message, priority) in
        [(1, Low), (2, Normal), (3, Critical), (4, Low), (5, High), (6, Critical)]
    {
        outbox.push(message, 10, priority, START).unwrap();
    }
    assert_eq!((outbox.len(), outbox.bytes(), outbox.oldest(Low)), (6, 60, Some((&1, START))));
    assert_eq!(drain(&mut outbox), [3, 6, 5, 2, 1, 4]);
    assert_eq!(
        (outbox.len(), outbox.bytes(), outbox.stats(START).dropped, outbox.is_empty()),
        (0, 0, 0, true)
    );
}

#[test]
fn overflow_drops_the_oldest_of_the_lowest_priority() {
    let mut outbox = Outbox::new();
    outbox.push(0, 1, Normal, START).unwrap();
    for message in 1..OUTBOX_MESSAGES {
        outbox.push(message, 1, Low, START).unwrap();
    }
    outbox.push(5_000, 1, Low, START).unwrap();
    outbox.push(5_001, 1, Critical, START).unwrap();
    assert_eq!(
        (outbox.len(), outbox.stats(START).dropped, outbox.oldest(Low)),
        (OUTBOX_MESSAGES, 2, Some((&3, START)))
    );
    assert_eq!(outbox.oldest(Normal), Some((&0, START)));
}

#[test]
fn new_message_is_dropped_if_all_others_are_more_urgent() {
    let mut outbox = Outbox::new();
    for message in 0..OUTBOX_MESSAGES {
        outbox.push(message, 1, High, START).unwrap();
    }
    assert_eq!(outbox.push(5_000, 1, Low, START), Ok(()));
    assert_eq!(outbox.push(5_001, 1, Normal, START), Ok(()));
    assert_eq!((outbox.len(), outbox.stats(START).dropped), (OUTBOX_MESSAGES, 2));
    assert_eq!(outbox.push(5_002, 1, High, START), Err(OutboxFull));
    assert_eq!(outbox.push(5_003, 1, Critical, START), Err(OutboxFull));
    assert_eq!(drain(&mut outbox), (0..OUTBOX_MESSAGES).collect::<Vec<_>>());
}

#[test]
fn oversized_message_leaves_room_for_urgent_ones() {
    let mut outbox = Outbox::new();
    outbox.push("block", 2 * OUTBOX_BYTES, Normal, START).unwrap();
    outbox.push("ping", 21, Critical, START).unwrap();
    outbox.push("headers", OUTBOX_BYTES / 4 - 21, Normal, START).unwrap();
    assert_eq!((outbox.len(), outbox.stats(START).dropped), (3, 0));
    assert_eq!(outbox.bytes(), 2 * OUTBOX_BYTES + OUTBOX_BYTES / 4);
    // A second message of that size replaces the first.
    outbox.push("another", 2 * OUTBOX_BYTES, Normal, START).unwrap();
    assert_eq!(outbox.stats(START).dropped, 1);
    assert_eq!(drain(&mut outbox), ["ping", "headers", "another"]);
}

#[test]
fn urgent_message_is_sent_between_the_parts_of_a_long_one() {
    let mut outbox = Outbox::new();
    outbox.push("block", 250, Normal, START).unwrap();
    let chunk =
        |message, priority, range, is_last| Some(Chunk { message, priority, range, is_last });
    assert_eq!(outbox.pop(100), chunk("block", Normal, 0..100, false));
    outbox.push("ping", 21, Critical, START).unwrap();
    assert_eq!(outbox.pop(100), chunk("ping", Critical, 0..21, true));
    assert_eq!(outbox.pop(100), chunk("block", Normal, 100..200, false));
    assert_eq!(outbox.pop(100), chunk("block", Normal, 200..250, true));
    assert_eq!((outbox.pop(100), outbox.bytes()), (None, 0));
}

#[test]
fn message_that_was_sent_in_part_is_never_dropped() {
    let mut outbox = Outbox::new();
    outbox.push(0, 200, Low, START).unwrap();
    assert!(!outbox.pop(100).unwrap().is_last);
    for message in 1..=OUTBOX_MESSAGES {
        outbox.push(message, 1, Low, START).unwrap();
    }
    assert_eq!(outbox.stats(START).dropped, 1);
    assert_eq!(drain(&mut outbox)[..2], [0, 2]);
}

#[test]
fn old_messages_are_dropped_unless_they_are_urgent_or_sent_in_part() {
    let mut outbox = Outbox::new();
    for (message, priority) in
        [("started", Normal), ("old answer", Normal), ("old transaction", Low), ("block", High)]
    {
        outbox.push(message, 10, priority, START).unwrap();
    }
    assert!(!outbox.pop(5).unwrap().is_last, "the urgent one is sent first");
    outbox.pop(5).unwrap();
    outbox.push("late", 10, Normal, START + OUTBOX_AGE / 2).unwrap();
    assert!(!outbox.pop(5).unwrap().is_last);
    let stats = outbox.stats(START + OUTBOX_AGE / 2);
    assert_eq!((stats.messages, stats.age, stats.dropped), (4, OUTBOX_AGE / 2, 0));
    outbox.push("block", 10, High, START + OUTBOX_AGE).unwrap();
    assert_eq!(outbox.stats(START).dropped, 2);
    assert_eq!(drain(&mut outbox), ["block", "started", "late"]);
}

const CHUNK: usize = 4_000;

#[test]
fn small_message_of_low_priority_waits_for_one_chunk() {
    let mut outbox = Outbox::new();
    outbox.push("block", 1_000 * CHUNK, Normal, START).unwrap();

    for _ in 0..10 {
        outbox.push("chat", 100, Low, START).unwrap();
        let next = [outbox.pop(CHUNK), outbox.pop(CHUNK)];
        assert!(next.iter().flatten().any(|chunk| chunk.message == "chat"), "{next:?}");
    }
}

#[test]
fn low_priority_gets_an_eighth_whatever_the_sizes() {
    for (normal_size, low_size) in [(100_000, 100), (100_000, 60_000), (1_000, 4_000)] {
        let mut outbox = Outbox::new();
        let mut sent = [0; CLASSES];

        // What a priority sends, or fails to send, while it is alone doesn't count later.
        for priority in [Normal, Low] {
            outbox.push((), 1_000 * CHUNK, priority, START).unwrap();
            while outbox.pop(CHUNK).is_some() {}
        }

        while sent.iter().sum::<usize>() < 500 * CHUNK {
            for (priority, size) in [(Normal, normal_size), (Low, low_size)] {
                if outbox.oldest(priority).is_none() {
                    outbox.push((), size, priority, START).unwrap();
                }
            }
            let announced = outbox.next_priority();
            let chunk = outbox.pop(CHUNK).unwrap();
            assert_eq!(announced, Some(chunk.priority));
            sent[chunk.priority as usize] += chunk.range.len();
        }

        let share = sent[Low as usize] as f64 / sent.iter().sum::<usize>() as f64;
        assert!(
            (0.12..0.13).contains(&share),
            "{share} with sizes of {normal_size} and {low_size}"
        );
    }
}

#[test]
fn urgent_messages_go_before_the_share_of_low_priority() {
    let mut outbox = Outbox::new();
    outbox.push("answer", 2 * CHUNK, Normal, START).unwrap();
    outbox.push("chat", 100, Low, START).unwrap();
    outbox.pop(CHUNK).unwrap();

    outbox.push("new block", CHUNK, High, START).unwrap();
    outbox.push("pong", 21, Critical, START).unwrap();
    assert_eq!(drain(&mut outbox), ["pong", "new block", "chat", "answer"]);
}

const URGENT_BYTES: usize = 21;

/// Sends as much as the pacer allows for ten seconds. Returns when each chunk was sent, and its
/// size.
fn send_all(outbox: &mut Outbox<()>, limit: u64, urgent: &[u64]) -> Vec<(Time, usize, Priority)> {
    let mut pacer = Pacer::new(Some(limit));
    let (mut now, mut sent, mut urgent) =
        (Time::from_millis(1_000), Vec::new(), urgent.iter().peekable());
    while now < Time::from_millis(11_000) {
        while urgent.next_if(|at| Time::from_millis(**at) <= now).is_some() {
            outbox.push((), URGENT_BYTES, Critical, START).unwrap();
        }
        if outbox.next_priority().is_none_or(|priority| pacer.ready(priority) > now) {
            now = now + Duration::from_millis(1);
            continue;
        }
        let chunk = outbox.pop(pacer.max_chunk(None)).unwrap();
        pacer.spend(chunk.range.len(), now);
        sent.push((now, chunk.range.len(), chunk.priority));
    }
    sent
}

proptest! {
    #[test]
    fn bounds_hold_and_nothing_is_lost_uncounted(
        pushes in vec((0usize..4, 0usize..3_000_000, any::<bool>()), 0..400),
    ) {
        let mut outbox = Outbox::new();
        let (mut queued, mut popped, mut refused) = (0u64, 0u64, 0u64);
        for (class, bytes, pop) in pushes {
            let priority = [Critical, High, Normal, Low][class];
            match outbox.push((), bytes, priority, START) {
                Ok(()) => queued += 1,
                Err(OutboxFull) => {
                    prop_assert!(class < 2);
                    refused += 1;
                }
            }
            popped += u64::from(pop && outbox.pop(usize::MAX).is_some());
            prop_assert!(outbox.len() <= OUTBOX_MESSAGES);
            prop_assert!(outbox.bytes() <= OUTBOX_BYTES);
            prop_assert_eq!(queued, popped + outbox.stats(START).dropped + outbox.len() as u64);
        }
        let _ = refused;
        drain(&mut outbox);
        prop_assert_eq!((outbox.bytes(), outbox.weight), (0, 0));
    }

    #[test]
    fn bandwidth_stays_below_its_limit_over_any_second(
        limit in 32_000u64..20_000_000,
        sizes in vec((1usize..600_000, 0usize..4), 1..100),
        mut urgent in vec(1_000u64..9_000, 0..20),
    ) {
        let mut outbox = Outbox::new();
        // A full outbox would refuse the urgent messages, or drop others for them.
        let room = OUTBOX_BYTES - urgent.len() * URGENT_BYTES;
        for (bytes, class) in sizes {
            if outbox.bytes() + bytes <= room {
                outbox.push((), bytes, Priority::ALL[class], START).unwrap();
            }
        }
        urgent.sort_unstable();
        let waits = outbox.bytes() as u64;
        let sent = send_all(&mut outbox, limit, &urgent);
        for (index, (start, ..)) in sent.iter().enumerate() {
            let second = sent[index..]
                .iter()
                .take_while(|(at, ..)| at.since(*start) < Duration::from_secs(1));
            let bytes = second.map(|(_, bytes, _)| *bytes as u64).sum::<u64>();
            prop_assert!(bytes <= limit, "{bytes} of {limit}");
        }
        // The pacer lets through most of the bandwidth.
        let total = sent.iter().map(|(_, bytes, _)| *bytes as u64).sum::<u64>();
        prop_assert!(total >= waits.min(limit * 9), "{total} of {waits} in ten seconds at {limit}");
        // An urgent message waits for at most one chunk.
        for at in urgent {
            let queued = Time::from_millis(at);
            let (left, ..) = sent
                .iter()
                .find(|(sent, _, priority)| *priority == Critical && *sent >= queued)
                .unwrap();
            prop_assert!(left.since(queued) <= Duration::from_millis(40), "{left:?} for {at}");
        }
    }
}

#[test]
fn backlog_has_a_request_until_the_last_one_leaves() {
    let mut outbox = Outbox::new();
    outbox.push("block", 1_000, Normal, START).unwrap();
    outbox.push("request", 10, Normal, START).unwrap();
    outbox.mark_request(Normal);
    outbox.push("later block", 1_000, Normal, START).unwrap();

    for has_request in [true, true, false] {
        assert_eq!(outbox.backlog(true), Backlog { has_request, ..Backlog::default() });
        outbox.pop(usize::MAX);
    }
}

#[test]
fn backlog_counts_the_unsent_bytes_of_low_priority() {
    let mut outbox = Outbox::new();
    outbox.push((), 1_000, Low, START).unwrap();
    outbox.pop(300);
    outbox.push((), 5_000, High, START).unwrap();
    assert_eq!(
        outbox.backlog(true),
        Backlog { bytes: 700, is_link_full: true, ..Backlog::default() }
    );
}

#[test]
fn outbox_that_must_keep_to_its_share_loses_no_block() {
    let mut outbox = Outbox::new();
    let mut dropped = Vec::new();
    let mut push = |message, envelope| {
        outbox.push_within_share(message, envelope, START, &mut |message| dropped.push(message))
    };

    let block = Envelope { is_block: true, ..Envelope::new(2 * OUTBOX_SHARE, Normal) };
    push("block", block).unwrap();
    push("gossip", Envelope::new(OUTBOX_SHARE, Low)).unwrap();
    push("headers", Envelope::new(OUTBOX_SHARE, Normal)).unwrap();
    push("more headers", Envelope::new(1_000, Normal)).unwrap();
    push("ping", Envelope::new(TINY_MESSAGE, Critical)).unwrap();
    assert_eq!(push("urgent", Envelope::new(1_000, High)), Err(OutboxFull));

    assert_eq!(dropped, ["gossip", "more headers"]);
    assert_eq!(outbox.backlog(true).block_bytes, 2 * OUTBOX_SHARE);
    let sent: Vec<_> = std::iter::from_fn(|| Some(outbox.pop(usize::MAX)?.message)).collect();
    assert_eq!(sent, ["ping", "block", "headers"]);
    assert_eq!(outbox.backlog(true).block_bytes, 0);
}
