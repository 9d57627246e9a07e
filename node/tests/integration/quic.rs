//! Over QUIC, nodes have the limits and give the reasons that they have over TCP.

use crate::transports::with_stopped_clock;
use rumormill_node::Node;
use rumormill_node::link::{LinkConditions, MILLION};
use rumormill_node::net::limits::REFERRALS;
use rumormill_node::net::{StartError, Transport};
use rumormill_node::proto::{
    Admission, Command, Config, DialError, DisconnectReason, Event, NatTraversal, Reachability,
};
use rumormill_node::testing::nodes::{
    EventLog, Lab, PATIENT, address, config, key_seed, with_admission,
};
use rumormill_node::testing::raw_peer::RawPeer;
use rumormill_node::wire::GoodbyeReason;
use std::net::{SocketAddr, UdpSocket};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

async fn start(lab: &Lab, number: u32, config: Config) -> (Node, EventLog) {
    let (builder, events) = lab.node(number, config);
    (builder.transport(Transport::Quic).spawn().await.unwrap(), events)
}

/// Two connected nodes, and the events of the second one, which has dialed.
async fn pair(lab: &Lab) -> (Node, Node, EventLog) {
    let (first, one) = start(lab, 1, Config { timing: PATIENT, ..config(&[], false) }).await;
    let (second, two) =
        start(lab, 2, Config { timing: PATIENT, ..config(&[address(&first)], false) }).await;
    one.has_peer().await;
    two.has_peer().await;
    (first, second, two)
}

async fn end_reason(events: &EventLog) -> DisconnectReason {
    let reason = |event: &Event| {
        if let Event::Disconnected { reason, .. } = event { Some(reason.clone()) } else { None }
    };
    events.find("the end of the connection", reason).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_end_with_the_reasons_of_tcp() {
    let lab = Lab::new();
    let (first, _second, events) = pair(&lab).await;
    first.stop().await.unwrap();
    assert_eq!(end_reason(&events).await, DisconnectReason::Goodbye(GoodbyeReason::ShuttingDown));

    let (first, _second, events) = pair(&lab).await;
    first.kill().await;
    assert_eq!(end_reason(&events).await, DisconnectReason::ConnectionReset);

    let (first, second, events) = pair(&lab).await;
    first.set_link(second.id(), LinkConditions { corrupt: MILLION, ..LinkConditions::default() });
    assert!(matches!(end_reason(&events).await, DisconnectReason::Encryption(_)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn udp_port_is_taken_while_the_node_runs_and_free_after_it() {
    let lab = Lab::new();
    let (first, second, _) = pair(&lab).await;
    let port = address(&first);
    assert!(UdpSocket::bind(port).is_err());
    // A dial without an answer would keep the sockets for seconds.
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    first.command(Command::Connect(silent.local_addr().unwrap()));
    first.kill().await;
    second.stop().await.unwrap();

    let _taken = UdpSocket::bind(port).expect("the node has closed its socket");
    let refused =
        lab.node(1, Config::default()).0.transport(Transport::Quic).listen(port).spawn().await;
    assert!(matches!(refused, Err(StartError::Listen { .. })));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_dial_names_the_transport() {
    // A socket that does not listen keeps other tests off its port.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let (_node, events) =
        start(&Lab::new(), 1, config(&[closed.local_addr().unwrap()], false)).await;
    let failed = |event: &Event| {
        if let Event::DialFailed { reason, .. } = event { Some(reason.clone()) } else { None }
    };
    let reason = events.find("a failed dial", failed).await;
    assert!(
        matches!(reason, DialError::OverQuic(_)) && reason.to_string().contains("QUIC"),
        "{reason}"
    );
}

#[tokio::test]
async fn full_node_refuses_dials() {
    let lab = Lab::new();
    let (builder, events) =
        lab.node(1, Config { max_inbound: 1_000, timing: PATIENT, ..Config::default() });
    let full = with_admission(Admission { full: true, ..Admission::default() });
    let node = builder.transport(Transport::Quic).behavior(full).spawn().await.unwrap();
    let address = address(&node);
    let is_accepted = async |number: u32| {
        RawPeer::new(key_seed(100 + number), Transport::Quic, &lab.spec)
            .connect(address)
            .await
            .is_some()
    };
    let mut accepted = 0;
    let dials = async {
        // It accepts some dials, to name other nodes to them. Those over TCP use up the same rate,
        // and cost far less.
        for _ in 1..REFERRALS.burst {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let _ = stream.shutdown().await;
            let _ = stream.read_to_end(&mut Vec::new()).await;
        }
        while is_accepted(accepted).await {
            accepted += 1;
            assert!(u64::from(accepted) < REFERRALS.burst, "no dial is refused");
        }
    };
    // On a busy machine, the dials might never exceed a rate in real time.
    with_stopped_clock(dials).await;
    assert!(accepted > 0, "the last dial within the rate is refused");
    let connected =
        events.collect(0, |event| matches!(event, Event::Connected { .. }).then_some(())).len();
    assert!(connected <= accepted as usize, "a refused dial does not reach the state machine");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_learn_that_they_are_reachable() {
    for transport in [Transport::Noise, Transport::Quic] {
        let lab = Lab::new();
        let start = async |number, bootstrap: &[SocketAddr]| {
            let (builder, events) = lab.node(
                number,
                Config { traversal: NatTraversal::Punching, ..config(bootstrap, false) },
            );
            (builder.transport(transport).spawn().await.unwrap(), events)
        };
        let first = start(1, &[]).await;
        let second = start(2, &[address(&first.0)]).await;
        for (node, events) in [&first, &second] {
            let expected = Event::Reachability {
                reachability: Reachability::Reachable { address: address(node) },
            };
            events.wait_for("its reachability", |event| *event == expected).await;
        }
    }
}
