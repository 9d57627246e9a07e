//! Unusual answers of drivers and peers.

use super::*;
use crate::chain::{BlockError, MiningJob, ValidationJob, ValidationResult};
use crate::proto::limits::{ANSWER_TIMEOUT, LONGEST_MESSAGE};

/// The validation jobs that a message leads to. They are not run.
fn jobs(test: &mut TestNode, from: u64, message: Message) -> Vec<ValidationJob> {
    let mut out = Vec::new();
    let input =
        Input::Received { connection: connection(from), message: Arc::new(message), bytes: 100 };
    test.node.handle(test.now, input, &mut out);
    let (jobs, rest): (Vec<_>, Vec<_>) =
        out.into_iter().partition(|output| matches!(output, Output::Validate(_)));
    test.execute(rest);
    jobs.into_iter()
        .filter_map(|job| if let Output::Validate(job) = job { Some(job) } else { None })
        .collect()
}

#[test]
fn failed_validation_is_repeated_without_a_penalty() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.complete_handshake(2);
    let block = chain_of(&test, 1).remove(0);
    let found = jobs(&mut test, 1, Message::NewBlock { block: Arc::clone(&block) });
    let [job] = &found[..] else { panic!("{} jobs", found.len()) };
    let verdict = ValidationResult {
        block: Arc::clone(&block),
        id: job.id,
        result: Err(BlockError::Unchecked),
    };
    test.handle(Input::Validated(Arc::new(verdict)));
    let error = BlockError::Unchecked.to_string();
    let is_warning =
        |event: &Event| matches!(event, Event::Warning { text } if text.contains(&error));
    assert!(test.events.iter().any(is_warning));
    assert!(!test.events.iter().any(|event| matches!(event, Event::BlockInvalid { .. })));
    assert!(!test.is_banned(1) && test.reputation(1) >= 0 && !test.was_closed(1));
    assert_ne!(test.tip(), block.id());
    // The block itself may be valid: it is accepted from another peer.
    let found = jobs(&mut test, 2, Message::NewBlock { block: Arc::clone(&block) });
    let [job] = &found[..] else { panic!("{} jobs", found.len()) };
    test.handle(Input::Validated(Arc::new(job.run())));
    assert_eq!(test.tip(), block.id());
}

#[test]
fn goodbye_does_not_overtake_a_block() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let mut outbox = Outbox::new();
    outbox.push("transactions", 1, Priority::Low, Time(0)).unwrap();
    outbox.push("block", 1, Priority::High, Time(0)).unwrap();
    let mut out = Vec::new();
    test.node.handle(test.now, Input::Command(Command::Shutdown), &mut out);
    for output in &out {
        if let Output::Send { message, priority, .. } = output
            && matches!(**message, Message::Goodbye { .. })
        {
            outbox.push("goodbye", 1, *priority, Time(0)).unwrap();
        }
    }
    let order: Vec<_> =
        std::iter::from_fn(|| outbox.pop(usize::MAX)).map(|part| part.message).collect();
    assert_eq!(order, ["block", "goodbye", "transactions"]);
}

#[test]
fn late_pong_is_tolerated_for_a_while_if_the_peer_sends() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.complete_handshake(2);
    // One peer sends something every second but no pong, as over a slow connection; the other is
    // silent.
    for second in 0..20 {
        test.wait(SECOND);
        test.receive(1, Message::Heartbeat);
        assert_eq!(test.was_closed(2), second >= 5, "{second}");
    }
    assert!(!test.was_closed(1));
    for _ in 0..60 {
        test.wait(SECOND);
        test.receive(1, Message::Heartbeat);
    }
    assert!(test.was_closed(1), "a peer that never answers is disconnected in the end");
}

#[test]
fn repeated_ids_in_one_request_are_served_once() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let (first, second) = (pay(0, 0, 5, 1), pay(1, 0, 5, 1));
    test.handle(Input::Command(Command::Submit(Box::new(first))));
    test.handle(Input::Command(Command::Submit(Box::new(second))));
    test.take_sent(1);
    let ids = [second.id(), first.id(), TxId([5; 32]), TxId([6; 32])];
    test.receive(1, Message::GetData { ids: ids.into_iter().cycle().take(1_000).collect() });
    let answer = test.take_sent(1);
    let [given, missing] = &answer[..] else { panic!("{answer:?}") };
    let Message::Transactions { transactions } = &**given else { panic!("{given:?}") };
    assert_eq!(transactions[..], [second, first]);
    let Message::NotFound { ids: not_found } = &**missing else { panic!("{missing:?}") };
    assert_eq!(not_found[..], [Hash256([5; 32]), Hash256([6; 32])]);
    // The next message is another request.
    test.receive(1, Message::GetData { ids: vec![first.id()] });
    assert_eq!(test.take_sent(1).len(), 1);
}

#[test]
fn accepted_block_counts_once_for_each_peer() {
    let mut test = TestNode::new(Config::default());
    let job = MiningJob {
        miner: test.node.id().account(),
        ..Builder::new(Arc::clone(&test.spec)).job(Vec::new(), 0)
    };
    let block = job.build(job.earliest_time).search(0, u64::MAX).unwrap();
    let (id, height) = (block.id(), 1);
    test.handle(Input::Submitted(Arc::new(block)));
    for n in [1, 2] {
        test.complete_handshake(n);
        for _ in 0..3 {
            test.receive(n.into(), Message::BlockAccepted { id, height });
        }
    }
    let accepted = test.events.iter().filter(|event| matches!(event, Event::BlockAccepted { .. }));
    assert_eq!(accepted.count(), 2);
}

#[test]
fn long_messages_excuse_a_missing_answer_only_for_a_while() {
    let mut test = TestNode::new(Config {
        timing: Timing { pong: 600 * SECOND, ..Timing::LAB },
        ..Config::default()
    });
    test.complete_handshake(1);
    let began = test.now;
    test.receive(1, headers(&chain_of(&test, 1), false));
    for _ in 0..2 * ANSWER_TIMEOUT.as_secs() {
        test.receive(1, Message::Heartbeat);
        test.wait(SECOND);
    }

    while !test.was_closed(1) && test.now.since(began) < 3 * LONGEST_MESSAGE {
        test.handle(Input::ReceivedChunk { connection: connection(1) });
        for message in test.take_sent(1) {
            if let Message::Ping { nonce, .. } = *message {
                test.receive(1, Message::Pong { nonce, time: 0 });
            }
        }
        test.wait(SECOND);
    }
    assert_eq!(test.closed, [(connection(1), CloseReason::Abrupt(DisconnectReason::FrameTimeout))]);
    assert!(test.now.since(began) >= LONGEST_MESSAGE);
}
