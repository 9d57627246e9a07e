//! Several connections between the same two nodes.

use super::client::{Session, connect};
use super::fixture::{Fixture, Lab, ipv4_address};
use super::noise::Identity;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Command, Config, ConnectionId, Direction, Event, Timing};
use rumormill_node::testing::nodes::{EventLog, LoggedEvent, NEVER, PATIENT, TIMEOUT};
use rumormill_node::wire::{GoodbyeReason, Message};
use std::assert_matches;
use std::collections::BTreeSet;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

/// Returns the node's connection if it has exactly one, which is established, and no pending dial.
fn only_connection(log: &[LoggedEvent]) -> Option<ConnectionId> {
    let (mut open, mut established, mut dials) = (BTreeSet::new(), BTreeSet::new(), 0);
    for LoggedEvent { event, .. } in log {
        match event {
            Event::Connecting { .. } => dials += 1,
            Event::DialFailed { .. } => dials -= 1,
            Event::Connected { connection, direction, .. } => {
                dials -= i32::from(*direction == Direction::Outbound);
                open.insert(*connection);
            }
            Event::NewPeer { connection, .. } => {
                established.insert(*connection);
            }
            Event::Disconnected { connection, .. } => {
                open.remove(connection);
            }
            _ => {}
        }
    }
    let connection = open.first().copied().filter(|connection| established.contains(connection));
    connection.filter(|_| open.len() == 1 && dials == 0)
}

/// Waits until both nodes have exactly one connection at the same time.
async fn one_connection(one: &EventLog, two: &EventLog) -> [ConnectionId; 2] {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        assert!(Instant::now() < deadline, "the connections keep changing");
        let connections = [
            one.wait_until("one connection", only_connection).await,
            two.wait_until("one connection", only_connection).await,
        ];
        if one.read(only_connection) == Some(connections[0])
            && two.read(only_connection) == Some(connections[1])
        {
            return connections;
        }
    }
}

/// The simulation checks how soon, in `simultaneous_dials_are_resolved_within_a_second`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_dial_each_other_keep_one_connection() {
    let lab = Lab::new();
    let configure = |config: &mut Config| {
        config.max_outbound = 1;
        // On a busy machine, a node would dial again before the connection that stays is complete,
        // or replace that connection because its pong takes longer than the interval of pings.
        // Without another dial, closing both connections fails the test.
        config.timing = Timing { ping: NEVER, redial: (NEVER, NEVER), ..PATIENT };
    };
    for round in 0..20 {
        let (first, one) = lab.node(10 + round, "127.0.0.1:0", configure).await;
        let (second, two) = lab.node(110 + round, "127.0.0.1:0", configure).await;
        first.command(Command::Connect(ipv4_address(&second)));
        second.command(Command::Connect(ipv4_address(&first)));
        let connections = one_connection(&one, &two).await;
        for (height, miner, receiver) in [(1, &first, &two), (2, &second, &one)] {
            miner.command(Command::MineBlock);
            receiver.reaches_height(height).await;
        }
        assert_eq!(one_connection(&one, &two).await, connections);
        for events in [&one, &two] {
            let ended = events.collect(0, |event| {
                matches!(event, Event::Disconnected { .. }).then(|| event.clone())
            });
            assert!(ended.len() <= 1, "round {round}: {ended:#?}");
            assert!(!events.contains(0, |event| matches!(
                event,
                Event::Reputation { delta: ..0, .. } | Event::Banned { .. }
            )));
        }
        first.stop().await.unwrap();
        second.stop().await.unwrap();
    }
}

/// Checks that a further connection of a peer is refused.
async fn check_duplicate(fixture: &Fixture, stream: TcpStream, identity: &Identity) {
    let mut second = Session::dial(stream, identity).await;
    let hello = second.hello(&fixture.lab.spec);
    second.send(&Message::Handshake { hello }).await;
    let received = second.receive_all().await;
    assert_matches!(&received[..], [Message::Goodbye { reason: GoodbyeReason::Duplicate }]);
}

/// How often a node became a peer.
fn handshakes(fixture: &Fixture, with: NodeId) -> usize {
    fixture
        .events
        .collect(0, |event| {
            matches!(event, Event::NewPeer { peer, .. } if *peer == with).then_some(())
        })
        .len()
}

/// How often one of these addresses was dialed.
fn dials(fixture: &Fixture, to: &[SocketAddr]) -> usize {
    let dials = |event: &Event| {
        matches!(event, Event::Connecting { address } if to.contains(address)).then_some(())
    };
    fixture.events.collect(0, dials).len()
}

#[tokio::test]
async fn node_with_several_addresses_has_one_connection() {
    let fixture = Fixture::with(|config| {
        config.max_outbound = 2;
        config.timing.redial = (Duration::from_millis(20), Duration::from_millis(50));
    })
    .await;
    let identity = Identity::new(1);
    let mut first = fixture.connect_peer(1).await;
    for from in 2..12 {
        check_duplicate(&fixture, connect(fixture.address(), from).await, &identity).await;
        first.ping().await;
    }
    assert_eq!(handshakes(&fixture, identity.id()), 1);
    assert_eq!(fixture.reputation_change(identity.id()), 0);

    // The victim dials the same node at two addresses. It does not dial the second one again.
    let identity = Identity::new(50);
    let listeners = [
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
    ];
    let addresses = listeners.each_ref().map(|listener| listener.local_addr().unwrap());
    fixture.victim.command(Command::Connect(addresses[0]));
    let mut first = Session::accept(listeners[0].accept().await.unwrap().0, &identity).await;
    first.acknowledge(&fixture.lab.spec).await;
    first.ping().await;
    fixture.victim.command(Command::Connect(addresses[1]));
    let mut second = Session::accept(listeners[1].accept().await.unwrap().0, &identity).await;
    let received = second.receive_all().await;
    assert_matches!(&received[..], [Message::Goodbye { reason: GoodbyeReason::Duplicate }]);
    for _ in 0..3 {
        fixture.check_with_new_block().await;
        first.ping().await;
    }
    assert_eq!(dials(&fixture, &addresses), 2);
    assert_eq!(handshakes(&fixture, identity.id()), 1);
    fixture.finish().await;
}

#[tokio::test]
async fn ipv4_address_and_its_mapped_form_are_one_address() {
    if let Err(error) = TcpListener::bind("[::1]:0").await {
        // The test harness would capture `eprintln!`, and `.ci/run` counts these lines.
        writeln!(std::io::stderr(), "skipped part: this machine has no IPv6: {error}").unwrap();
        return;
    }
    let fixture = Fixture::listening("[::]:0", |config| config.max_outbound = 4).await;
    let plain = fixture.address();
    let mapped = |address: SocketAddr| {
        SocketAddr::new(Ipv4Addr::LOCALHOST.to_ipv6_mapped().into(), address.port())
    };
    let identity = Identity::new(1);
    let mut first = Session::dial(connect(plain, 1).await, &identity).await;
    first.handshake(&fixture.lab.spec).await;
    for to in [mapped(plain), plain, mapped(plain)] {
        check_duplicate(&fixture, connect(to, 1).await, &identity).await;
        first.ping().await;
    }
    assert_eq!(handshakes(&fixture, identity.id()), 1);
    let ipv6 = fixture.events.collect(0, |event| match event {
        Event::Connected { address, .. } | Event::NewPeer { address, .. } if address.is_ipv6() => {
            Some(*address)
        }
        _ => None,
    });
    assert!(ipv6.is_empty(), "mapped addresses: {ipv6:?}");

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    for form in [mapped(address), address, mapped(address)] {
        fixture.victim.command(Command::Connect(form));
    }
    let mut session = Session::accept(listener.accept().await.unwrap().0, &Identity::new(2)).await;
    session.acknowledge(&fixture.lab.spec).await;
    session.ping().await;
    fixture.check_with_new_block().await;
    session.ping().await;
    assert_eq!(dials(&fixture, &[address, mapped(address)]), 1);
    assert!(timeout(Duration::ZERO, listener.accept()).await.is_err());
    fixture.finish().await;
}
