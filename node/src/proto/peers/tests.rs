use super::*;
use crate::proto::limits::EVICTION_GRACE;
use crate::proto::testing::{Fixture, peer_keys};
use crate::proto::timers::Timer;
use crate::proto::{BanReason, Config, Direction, Event, Misbehavior};
use crate::wire::{ErrorCode, Hello};
use std::time::Duration;

fn goodbyes(fixture: &mut Fixture, connection: ConnectionId) -> Vec<GoodbyeReason> {
    let sent = fixture.take_sent(connection);
    sent.iter()
        .filter_map(
            |message| if let Message::Goodbye { reason } = **message { Some(reason) } else { None },
        )
        .collect()
}

#[test]
fn hello_that_does_not_match_is_refused_without_a_penalty() {
    let mut fixture = Fixture::new(Config::default());
    let good = fixture.hello(1, 0, 0);
    let cases = [
        (
            Hello { genesis: crate::chain::BlockId([9; 32]), ..good.clone() },
            None,
            Some(ErrorCode::WrongChain),
        ),
        (
            Hello { version_lowest: 7, version_highest: 9, ..good.clone() },
            None,
            Some(ErrorCode::NoCommonVersion),
        ),
        (
            Hello { node: peer_keys(2).node_id(), ..good.clone() },
            None,
            Some(ErrorCode::WrongIdentity),
        ),
        // The listener has to choose the highest common version.
        (good.clone(), Some(2), Some(ErrorCode::NoCommonVersion)),
        (good, Some(1), None),
    ];
    for (hello, chosen, refused) in cases {
        let connection = fixture.connect(1, Direction::Outbound);
        let version = fixture.peers.check_hello(&mut fixture.cx, connection, &hello, chosen);
        assert_eq!(version, if refused.is_none() { Some(1) } else { None }, "{refused:?}");
        let code = fixture.take_sent(connection).iter().find_map(|message| match &**message {
            Message::Error { code, .. } => Some(*code),
            _ => None,
        });
        assert_eq!(
            (code, fixture.peers.take_closed().len()),
            (refused, usize::from(refused.is_some()))
        );
    }
    assert_eq!(fixture.reputation(&peer_keys(1).node_id()), 0);
}

#[test]
fn misbehavior_closes_the_connection_before_it_bans() {
    let mut fixture = Fixture::new(Config::default());
    let connection = fixture.add_peer(1, Direction::Inbound);
    let id = peer_keys(1).node_id();
    // -5 each: the connection is closed at -20, and the peer is banned at -50.
    for penalties in 1..=10 {
        fixture.peers.penalize(&mut fixture.cx, connection, Misbehavior::Spam);
        assert_eq!(fixture.peers.take_closed().len(), usize::from(penalties == 4), "{penalties}");
        assert_eq!(fixture.peers.is_banned(&id, fixture.cx.now), penalties == 10, "{penalties}");
    }
    assert_eq!(goodbyes(&mut fixture, connection), [GoodbyeReason::Reputation]);
    let reason = BanReason::Misbehavior(Misbehavior::Spam);
    let is_ban = |event: &Event| match event {
        Event::Banned { peer, reason: why, .. } => *peer == id && *why == reason,
        _ => false,
    };
    assert!(fixture.take_events().iter().any(is_ban));
    // A banned peer cannot connect.
    let again = fixture.connect(1, Direction::Inbound);
    assert!(!fixture.peers.admit(&mut fixture.cx, again));
    assert_eq!(goodbyes(&mut fixture, again), [GoodbyeReason::Banned]);
}

#[test]
fn new_peer_evicts_another_one_only_after_a_grace_period() {
    let mut fixture = Fixture::new(Config { max_inbound: 8, ..Config::default() });
    for n in 1..=8 {
        fixture.add_peer(n, Direction::Inbound);
    }
    let early = fixture.connect(9, Direction::Inbound);
    assert!(!fixture.peers.accept(&mut fixture.cx, early, |_, _| {}));
    assert_eq!(goodbyes(&mut fixture, early), [GoodbyeReason::Full]);
    fixture.cx.now = fixture.cx.now + EVICTION_GRACE;
    let late = fixture.connect(10, Direction::Inbound);
    assert!(fixture.peers.accept(&mut fixture.cx, late, |_, _| {}));
    assert_eq!(fixture.peers.ready().count(), 7, "one was evicted");
}

#[test]
fn connection_without_a_pong_is_closed() {
    let mut fixture = Fixture::new(Config::default());
    let [silent, alive] = [1, 2].map(|n| fixture.add_peer(n, Direction::Inbound));
    let pinged = fixture.cx.now;
    let nonces = [silent, alive].map(|connection| {
        fixture.peers.start_pings(&mut fixture.cx, connection);
        let [ping] = &fixture.take_sent(connection)[..] else { panic!("one message") };
        if let Message::Ping { nonce, .. } = **ping { nonce } else { panic!("{ping:?}") }
    });
    fixture.cx.now = pinged + Duration::from_millis(70);
    fixture.peers.on_pong(&mut fixture.cx, alive, nonces[1], None);
    fixture.cx.now = pinged + fixture.cx.config.timing.pong;
    fixture.peers.on_pong_timer(&mut fixture.cx, None);
    assert_eq!(fixture.peers.take_closed(), [silent]);
    assert_eq!(
        fixture.peers.get(&alive).and_then(|peer| peer.ping.rtt),
        Some(Duration::from_millis(70))
    );
    assert_eq!(fixture.reputation(&peer_keys(1).node_id()), 0, "the connection may be dead");
}

#[test]
fn all_peers_get_one_ping_unless_they_owe_a_pong() {
    let mut fixture = Fixture::new(Config::default());
    let [silent, alive, other] = [1, 2, 3].map(|n| fixture.add_peer(n, Direction::Inbound));
    let ping = |fixture: &mut Fixture, connection| match fixture.take_sent(connection).as_slice() {
        [] => None,
        [message] => {
            if let Message::Ping { nonce, .. } = **message {
                Some(nonce)
            } else {
                panic!("{message:?}")
            }
        }
        sent => panic!("{sent:?}"),
    };
    for connection in [silent, alive, other] {
        fixture.peers.start_pings(&mut fixture.cx, connection);
        let nonce = ping(&mut fixture, connection).unwrap();
        if connection != silent {
            fixture.peers.on_pong(&mut fixture.cx, connection, nonce, None);
        }
    }
    fixture.cx.now = fixture.cx.timers.next();
    fixture.peers.on_ping_timer(&mut fixture.cx);
    let nonces = [silent, alive, other].map(|connection| ping(&mut fixture, connection));
    assert!(nonces[0].is_none() && nonces[1].is_some() && nonces[1] == nonces[2], "{nonces:?}");
}

#[test]
fn each_pong_has_its_own_deadline() {
    let mut fixture = Fixture::new(Config::default());
    let peers = [1, 2].map(|n| fixture.add_peer(n, Direction::Inbound));
    let mut due = Vec::new();
    for connection in peers {
        fixture.cx.now = fixture.cx.now + Duration::from_secs(1);
        fixture.peers.start_pings(&mut fixture.cx, connection);
        due.push((fixture.cx.now + fixture.cx.config.timing.pong, connection));
    }
    let mut closed = Vec::new();
    while let Some(timer) = fixture.cx.timers.pop_due(Time::MAX) {
        if timer == Timer::Pong {
            fixture.cx.now = due[closed.len()].0;
            fixture.peers.on_pong_timer(&mut fixture.cx, None);
            closed.extend(fixture.peers.take_closed());
            assert_eq!(closed.last(), Some(&due[closed.len() - 1].1));
            assert_eq!(fixture.cx.timers.count(Timer::Pong), 2 - closed.len(), "{closed:?}");
        }
    }
    assert_eq!(closed, peers);
}
