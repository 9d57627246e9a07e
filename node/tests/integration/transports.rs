//! Nodes over each transport, and connections that are refused before any cryptography.
//!
//! No test sleeps until something has happened: each waits for an event, with a timeout that only a
//! bug reaches.

use crate::websocket_proxy;
use rumormill_node::Node;
use rumormill_node::net::Transport;
use rumormill_node::net::limits::REFERRALS;
use rumormill_node::net::secure::{Credentials, SecureError, secure};
use rumormill_node::proto::{
    Admission, Config, DialError, Direction, DisconnectReason, Event, Timing,
};
use rumormill_node::testing::nodes::{
    EventLog, Lab, LoggedEvent, NEVER, PATIENT, TIMEOUT, address, config, key_seed, keys,
    with_admission,
};
use rumormill_node::testing::raw_peer::RawPeer;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

async fn start(
    lab: &Lab,
    number: u32,
    transport: Transport,
    bootstrap: &[SocketAddr],
    mines: bool,
) -> (Node, EventLog) {
    let (builder, events) = lab.node(number, config(bootstrap, mines));
    (builder.transport(transport).spawn().await.unwrap(), events)
}

async fn start_with_admission(lab: &Lab, transport: Transport, admission: Admission) -> Node {
    let (builder, _) = lab.node(1, Config { timing: PATIENT, ..Config::default() });
    builder.transport(transport).behavior(with_admission(admission)).spawn().await.unwrap()
}

/// Waits for a failed dial. Returns the reason, and the time until the next attempt.
async fn failed_dial(events: &EventLog) -> (DialError, Duration) {
    let failed = |event: &Event| match event {
        Event::DialFailed { reason, retry_in, .. } => Some((reason.clone(), *retry_in)),
        _ => None,
    };
    events.find("a failed dial", failed).await
}

/// Counts the peers after these events.
fn peers(log: &[LoggedEvent]) -> usize {
    let mut peers = BTreeSet::new();
    for LoggedEvent { event, .. } in log {
        match event {
            Event::NewPeer { connection, .. } => peers.insert(*connection),
            Event::Disconnected { connection, .. } => peers.remove(connection),
            _ => false,
        };
    }
    peers.len()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_synchronize_over_each_transport() {
    for &transport in Transport::VARIANTS {
        let lab = Lab::new();
        let (first, one) = start(&lab, 1, transport, &[], true).await;
        let (second, two) = start(&lab, 2, transport, &[address(&first)], false).await;
        let (third, three) = start(&lab, 3, transport, &[address(&second)], false).await;
        for (events, id) in [(&two, first.id()), (&three, second.id())] {
            events
                .wait_for(
                    "the peer's id",
                    |event| matches!(event, Event::NewPeer { peer, .. } if *peer == id),
                )
                .await;
        }
        for events in [&one, &two, &three] {
            events.reaches_height(4).await;
        }
        for node in [third, second, first] {
            node.stop().await.unwrap();
        }
        let warning = |event: &Event| {
            matches!(event, Event::Warning { text } if text.contains("not secured")).then_some(())
        };
        let warnings = one.collect(0, warning).len();
        assert_eq!(
            warnings,
            usize::from(transport == Transport::Plain),
            "a node without encryption warns once"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_synchronize_over_a_websocket() {
    for transport in Transport::OVER_TCP {
        let lab = Lab::new();
        let (first, one) = start(&lab, 1, transport, &[], true).await;
        one.reaches_height(3).await;
        let proxy = websocket_proxy::start(address(&first)).await;
        let (second, two) = start(&lab, 2, transport, &[proxy], false).await;
        two.wait_for(
            "the peer's id",
            |event| matches!(event, Event::NewPeer { peer, .. } if *peer == first.id()),
        )
        .await;
        two.reaches_height(5).await;
        for node in [second, first] {
            node.stop().await.unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn different_transports_are_reported_by_both_nodes() {
    for &listens in Transport::VARIANTS {
        for dials in Transport::VARIANTS.iter().copied().filter(|dials| *dials != listens) {
            let lab = Lab::new();
            let (listener, listener_events) = start(&lab, 1, listens, &[], false).await;
            let (dialer, dialer_events) = start(&lab, 2, dials, &[address(&listener)], false).await;
            let (reason, retry_in) = failed_dial(&dialer_events).await;
            let expected = SecureError::Incompatible { theirs: listens, ours: dials }.to_string();
            assert_eq!(reason, DialError::Incompatible(expected));
            assert!(
                retry_in > Duration::from_secs(10),
                "later than after other failures: in {retry_in:?}"
            );
            let mismatch = format!("uses {dials}, this node uses {listens}");
            let warning = |event: &Event| {
                matches!(
                    event,
                    Event::Warning { text } if text.contains(&mismatch)
                )
            };
            listener_events.wait_for("a warning", warning).await;
            dialer.stop().await.unwrap();
            listener.stop().await.unwrap();
        }
    }
}

/// Reads until the node closes the connection.
async fn read_to_end(stream: &mut TcpStream) -> Vec<u8> {
    let mut received = Vec::new();
    let read = timeout(TIMEOUT, stream.read_to_end(&mut received)).await;
    assert!(read.is_ok(), "the node does not close the connection");
    received
}

/// Stops the clock of a runtime with one thread while `work` runs. Panics after [`TIMEOUT`] of real
/// time.
pub(crate) async fn with_stopped_clock<T>(work: impl Future<Output = T>) -> T {
    // A paused clock skips to the next timer unless a blocking task runs.
    let (_running, ended) = std::sync::mpsc::channel::<()>();
    let deadline = tokio::task::spawn_blocking(move || ended.recv_timeout(TIMEOUT));
    tokio::time::pause();
    let result = tokio::select! {
        result = work => result,
        _ = deadline => panic!("not done within {TIMEOUT:?}"),
    };
    tokio::time::resume();
    result
}

/// Opens connections that send nothing until the node answers one. The clock stands still
/// meanwhile: on a busy machine, the connections might never exceed the rate at which a full node
/// accepts them.
async fn first_answer(node: SocketAddr) -> Vec<u8> {
    let connections = async {
        for _ in 0..2 * REFERRALS.burst {
            let mut stream = TcpStream::connect(node).await.unwrap();
            // This fails if the node has closed the connection. Its answer can still be read.
            let _ = stream.shutdown().await;
            let answer = read_to_end(&mut stream).await;
            if !answer.is_empty() {
                return answer;
            }
        }
        panic!("no connection is refused");
    };
    with_stopped_clock(connections).await
}

#[tokio::test]
async fn full_node_refuses_connections_before_any_cryptography() {
    for transport in Transport::OVER_TCP {
        let lab = Lab::new();
        let full =
            start_with_admission(&lab, transport, Admission { full: true, ..Admission::default() })
                .await;
        // It accepts some, to name other nodes to them.
        assert_eq!(first_answer(address(&full)).await, b"refused:f\n");
        full.stop().await.unwrap();

        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let refuse = tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                let _ = stream.write_all(b"refused:f\n").await;
                let _ = stream.read(&mut [0; 1_024]).await;
            }
        });
        let (dialer, events) = start(&lab, 2, transport, &[address], false).await;
        let (reason, retry_in) = failed_dial(&events).await;
        assert_eq!(reason, DialError::Full);
        assert!(
            retry_in < Duration::from_secs(10),
            "a slot may soon be free, but the next dial is in {retry_in:?}"
        );
        dialer.stop().await.unwrap();
        refuse.abort();
    }
}

/// Other systems have only one loopback address by default.
#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_dials_from_the_address_on_which_it_listens() {
    let own = IpAddr::from([127, 0, 0, 2]);
    for &transport in Transport::VARIANTS {
        let lab = Lab::new();
        let (listener, events) = start(&lab, 1, transport, &[], false).await;
        let (builder, _) = lab.node(2, config(&[address(&listener)], false));
        let dialer = builder.listen((own, 0)).transport(transport).spawn().await.unwrap();

        let source = events.find("a connection", |event| match event {
            Event::Connected { address, direction: Direction::Inbound, .. } => Some(address.ip()),
            _ => None,
        });
        assert_eq!(source.await, own, "{transport}");
        dialer.stop().await.unwrap();
        listener.stop().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn banned_addresses_and_excess_connections_get_no_answer() {
    let lab = Lab::new();
    let node = start_with_admission(
        &lab,
        Transport::Noise,
        Admission { per_ip: Some(3), ..Admission::default() },
    )
    .await;
    let mut open = Vec::new();
    for _ in 0..3 {
        open.push(TcpStream::connect(address(&node)).await.unwrap());
    }
    let mut fourth = TcpStream::connect(address(&node)).await.unwrap();
    assert!(read_to_end(&mut fourth).await.is_empty());
    // A closed connection makes room as soon as the node notices.
    open.pop();
    let credentials = Credentials::new(Transport::Noise, &keys(7)).unwrap();
    let connected = async {
        loop {
            let mut stream = TcpStream::connect(address(&node)).await.unwrap();
            if secure(&mut stream, &credentials, Direction::Outbound).await.is_ok() {
                return;
            }
        }
    };
    timeout(TIMEOUT, connected).await.unwrap();
    node.stop().await.unwrap();

    let banned = [IpAddr::from(Ipv4Addr::LOCALHOST)].into();
    let node = start_with_admission(
        &lab,
        Transport::Noise,
        Admission { banned, full: true, per_ip: None },
    )
    .await;
    let mut stream = TcpStream::connect(address(&node)).await.unwrap();
    assert!(read_to_end(&mut stream).await.is_empty());
    node.stop().await.unwrap();
}

/// `benches/handshakes.rs` has ten times as many dials.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inbound_limit_holds_against_two_thousand_dials() {
    const DIALS: u32 = 2_000;
    const LIMIT: usize = 50;
    let lab = Lab::new();
    // The clients do not answer pings.
    let timing = Timing { ping: NEVER, ..PATIENT };
    let (node, events) =
        lab.start_with(1, Config { max_inbound: LIMIT, timing, ..Config::default() }).await;
    let (concurrent, node_address) = (Arc::new(Semaphore::new(100)), address(&node));
    let mut dials = JoinSet::new();
    for number in 100..100 + DIALS {
        let (concurrent, spec) = (Arc::clone(&concurrent), Arc::clone(&lab.spec));
        dials.spawn(async move {
            let _permit = concurrent.acquire().await;
            let peer = RawPeer::new(key_seed(number), Transport::Noise, &spec);
            timeout(TIMEOUT, peer.connect(node_address)).await.unwrap()
        });
    }
    let (mut connected, mut refused) = (Vec::new(), 0);
    while let Some(dialed) = dials.join_next().await {
        match dialed.unwrap() {
            Some(connection) => connected.push(connection),
            None => refused += 1,
        }
    }
    assert_eq!(connected.len() + refused, DIALS as usize);
    events.wait_until("a peer in each slot", |log| (peers(log) == LIMIT).then_some(())).await;
    let accepted = connected.len();
    drop(connected);
    events.wait_until("no peers", |log| (peers(log) == 0).then_some(())).await;
    // On a busy machine the dials last so long that early peers can be evicted. Their connections
    // end after their slots are taken again.
    let evicted = events.collect(0, |event| {
        matches!(event, Event::Disconnected { reason: DisconnectReason::Evicted, .. }).then_some(())
    });
    assert_eq!(accepted - evicted.len(), LIMIT, "each further peer replaces another one");
    node.stop().await.unwrap();
}
