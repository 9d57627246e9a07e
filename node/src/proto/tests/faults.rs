//! Faults of this node's own machine: unreadable blocks, suspension, wrong clocks.

use super::*;

#[test]
fn unreadable_block_is_reported_once() {
    let mut test = TestNode::new(Config::default());
    for _ in 0..1_000 {
        test.handle(Input::ReadFailed("the file is cut short".to_owned()));
    }
    let warnings = |test: &TestNode| {
        test.events.iter().filter(|event| matches!(event, Event::Warning { .. })).count()
    };
    assert!(
        test.events
            .iter()
            .any(|event| matches!(event, Event::Warning { text } if text.contains("cut short")))
    );
    assert_eq!(warnings(&test), 1);
    test.wait(limits::STORE_RETRY + SECOND);
    assert_eq!((warnings(&test), test.stored.len()), (1, 0));
}

/// The condition that the node has reported last.
fn condition(test: &mut TestNode) -> NodeCondition {
    test.wait(Timing::LAB.report.0 + SECOND / 10);
    let last = test.events.iter().rev().find_map(|event| match event {
        Event::TrafficStats { condition, .. } => Some(condition.clone()),
        _ => None,
    });
    last.unwrap()
}

#[test]
fn failures_are_reported_until_they_are_over() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    let parts = |test: &mut TestNode| -> Vec<_> {
        condition(test)
            .failures
            .into_iter()
            .map(|failure| (failure.part.into_owned(), failure.error))
            .collect()
    };
    assert_eq!(parts(&mut test), []);
    test.store_fails = true;
    for block in chain_of(&test, 2) {
        test.receive(1, Message::NewBlock { block });
    }
    test.handle(Input::AddressesSaved(Err("no space".to_owned())));
    test.handle(Input::MappingFailed("no gateway".to_owned()));
    let listener = |error: Option<&str>| {
        let error = error.map(str::to_owned);
        Input::Command(Command::Report { part: Failure::LISTENER.into(), error })
    };
    test.handle(listener(Some("too many open files")));
    test.handle(listener(Some("too many open files")));
    let failures = parts(&mut test);
    let named: Vec<_> = failures.iter().map(|(part, _)| part.as_str()).collect();
    assert_eq!(
        named,
        [Failure::ADDRESS_BOOK, Failure::LISTENER, Failure::PORT_MAPPING, Failure::STORE]
    );
    assert!(failures[3].1.starts_with("blocks not stored: 2; "), "{failures:?}");
    test.store_fails = false;
    test.handle(Input::AddressesSaved(Ok(())));
    test.handle(Input::Mapped { address: "81.2.3.4:9000".parse().unwrap() });
    test.handle(listener(None));
    test.wait(limits::STORE_RETRY);
    assert_eq!(parts(&mut test), []);
    let warnings = test
        .events
        .iter()
        .filter(|event| matches!(event, Event::Warning { text } if text.contains("open files")));
    assert_eq!(warnings.count(), 2, "the beginning and the end");
}

/// Otherwise `status` says that blocks are not stored after they were, or the reverse.
#[test]
fn unstored_blocks_are_reported_with_the_failure() {
    let mut test = TestNode::new(Config {
        timing: Timing { save_addresses: 900 * SECOND, ..Timing::LAB },
        ..Config::default()
    });
    // No regular save of the address book may end its failure.
    test.wait(2 * limits::FIRST_ADDRESS_SAVE);
    test.complete_handshake(1);
    test.store_fails = true;
    for block in chain_of(&test, 3) {
        test.receive(1, Message::NewBlock { block });
    }
    test.handle(Input::AddressesSaved(Err("no space".to_owned())));
    test.wait(Timing::LAB.report.1);
    test.store_fails = false;
    test.events.clear();
    test.wait(limits::STORE_RETRY + 2 * SECOND);
    let (mut unstored, mut reports) = (3, Vec::new());
    for event in &test.events {
        match event {
            Event::Statistics { unstored: count, .. } => unstored = *count,
            Event::TrafficStats { condition, .. } => {
                reports.push((unstored, condition.failures.len()))
            }
            _ => {}
        }
    }
    reports.dedup();
    assert_eq!(reports, [(3, 2), (0, 0)], "also the address book is saved again");
}

#[test]
fn first_node_remains_so_after_a_client_or_a_claim_without_proof() {
    let mut first = TestNode::new(Config::default());
    first.complete_handshake(1);
    first.connect(2);
    let hello = Hello { port: 9_000, ..first.hello(2, 1_000_000_000, u128::MAX) };
    first.receive(2, Message::Handshake { hello });
    assert!(condition(&mut first).is_first);
    first.receive(2, headers(&[], true));
    assert!(condition(&mut first).is_first, "the claim was false");
    let block = chain_of(&first, 1).remove(0);
    first.receive(1, headers(&[block], false));
    assert!(!condition(&mut first).is_first, "another node mines");
}

#[test]
fn only_a_node_that_knows_no_other_is_the_first() {
    let mut first = TestNode::new(Config::default());
    assert!(condition(&mut first).is_first);
    first.connect(1);
    let hello = Hello { port: 9_000, ..first.hello(1, 0, 0) };
    first.receive(1, Message::Handshake { hello });
    assert!(!condition(&mut first).is_first);
    first.handle(Input::Disconnected {
        connection: connection(1),
        reason: DisconnectReason::ClosedByPeer,
    });
    assert!(!condition(&mut first).is_first, "it has lost its peers");

    let discovery = DiscoveryConfig {
        dns_seeds: vec!["seed.example".to_owned()],
        ..DiscoveryConfig::default()
    };
    let seeds = Config { discovery, ..Config::default() };
    let bootstrap =
        Config { bootstrap: vec!["81.2.3.4:9000".parse().unwrap()], ..Config::default() };
    for config in [bootstrap, seeds] {
        assert!(!condition(&mut TestNode::new(config)).is_first);
    }
}

#[test]
fn warnings_that_peers_can_trigger_are_throttled() {
    let mut test = TestNode::new(Config::default());
    let chain = chain_of(&test, 1);
    for n in 1..=3 {
        test.connect(n);
        let hello = Hello { time: u64::MAX, ..test.hello(n, 0, 0) };
        test.receive(n.into(), Message::Handshake { hello });
    }
    for number in 0..500 {
        let mut header = chain[0].header;
        header.time = test.now.as_millis() + 200_000 + number;
        test.now = test.now + SECOND / 1_000;
        test.receive(1, Message::Headers { answer: false, headers: vec![header] });
    }
    let warnings = |words: &str| {
        test.events
            .iter()
            .filter(|event| matches!(event, Event::Warning { text } if text.contains(words)))
            .count()
    };
    assert_eq!((warnings("check both clocks"), warnings("rejected for now")), (1, 1));
}

#[test]
fn suspension_does_not_count_as_round_trip_time() {
    let mut test = TestNode::new(Config::default());
    test.complete_handshake(1);
    test.wait(Timing::LAB.ping);
    let pinged = test.take_sent(1).into_iter().rev().find_map(|message| match *message {
        Message::Ping { nonce, .. } => Some(nonce),
        _ => None,
    });
    // The machine is suspended for eight hours. The first input afterwards is not a deadline.
    test.now = test.now + 8 * 3_600 * SECOND;
    test.receive(1, Message::Pong { nonce: pinged.expect("a ping"), time: test.now.as_millis() });
    let trip = test.events.iter().rev().find_map(|event| match event {
        Event::RoundTrip { time, .. } => Some(*time),
        _ => None,
    });
    // At most the time until the next timer.
    assert!(trip.is_some_and(|trip| trip < 10 * SECOND), "{trip:?}");
    test.handle(Input::Deadline);
    assert!(!test.was_closed(1));
}
