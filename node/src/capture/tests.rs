use super::limits::*;
use super::*;
use crate::proto::{
    BanReason, DisconnectReason, Event, Input, Misbehavior, PeerTraffic, ReputationReason,
};
use std::time::Duration;

const NOW: Time = Time(1_000_000);
const ADDRESS: SocketAddr =
    SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 8080);

fn peer(number: u64) -> NodeId {
    let mut id = [0; 32];
    id[..8].copy_from_slice(&number.to_le_bytes());
    NodeId(id)
}

fn connect(capture: &mut Capture, connection: u64, peer: NodeId) {
    let connection = ConnectionId(connection);
    capture.on_input(
        NOW,
        &Input::Connected { connection, address: ADDRESS, direction: Direction::Inbound, peer },
    );
}

fn disconnect(capture: &mut Capture, connection: u64, peer: NodeId, query: bool) {
    let connection = ConnectionId(connection);
    let reason = DisconnectReason::ClosedByPeer;
    capture.on_input(NOW, &Input::Disconnected { connection, reason: reason.clone() });
    capture.on_event(
        NOW,
        &Event::Disconnected {
            connection,
            peer,
            address: ADDRESS,
            reason,
            query,
            traffic: PeerTraffic::default(),
        },
    );
}

/// Each frame is a byte longer than what is kept.
fn receive(capture: &mut Capture, connection: u64, count: usize) {
    for _ in 0..count {
        capture.add_frame(NOW, ConnectionId(connection), || {
            FrameSample::from_wire(FrameDirection::Received, 0x51, &[7; FRAME_START - 4])
        });
    }
}

fn of_peer(capture: &mut Capture, peer: NodeId) -> Vec<Entry> {
    capture.read(NOW, Query { remote: Some(Remote::Node(peer)), after: 0 })
}

fn indexes(entries: &[Entry]) -> Vec<u64> {
    entries
        .iter()
        .filter_map(|entry| {
            if let Content::Frame(frame) = &entry.content { Some(frame.index) } else { None }
        })
        .collect()
}

fn memory(capture: &Capture) -> usize {
    capture.open.values().chain(&capture.closed).map(ConnectionLog::memory).sum()
}

#[test]
fn first_and_latest_entries_are_kept() {
    let mut capture = Capture::new(Scope::All, None, NOW);
    connect(&mut capture, 1, peer(1));
    // The first entry is a note.
    let fitting = (FIRST_ENTRIES + LATEST_ENTRIES - 1) as u64;
    receive(&mut capture, 1, fitting as usize);
    assert_eq!(indexes(&of_peer(&mut capture, peer(1))), (0..fitting).collect::<Vec<_>>());

    receive(&mut capture, 1, 1);
    let entries = of_peer(&mut capture, peer(1));
    assert_eq!(
        indexes(&entries),
        (0..=fitting).filter(|index| *index != FIRST_ENTRIES as u64 - 1).collect::<Vec<_>>()
    );
    let Content::Frame(frame) = &entries[1].content else { panic!("{entries:?}") };
    assert_eq!((frame.start.len(), frame.size as usize), (FRAME_START, FRAME_START + 1));

    let newer = capture.read(
        NOW,
        Query { remote: Some(Remote::Address(ADDRESS)), after: entries[entries.len() - 2].number },
    );
    assert_eq!(indexes(&newer), [fitting]);
}

#[test]
fn memory_is_bounded_for_any_number_of_connections() {
    let mut capture = Capture::new(Scope::All, None, NOW);
    for connection in 0..450 {
        connect(&mut capture, connection, peer(connection));
        receive(&mut capture, connection, 400);
        assert!(capture.open.values().all(|log| log.memory() <= CONNECTION_BYTES));
        assert!(
            memory(&capture) <= NODE_BYTES,
            "{} bytes with {connection} connections",
            memory(&capture)
        );

        let kept = of_peer(&mut capture, peer(0)).len();
        assert_eq!(
            kept == FIRST_ENTRIES + LATEST_ENTRIES,
            connection < 50,
            "{kept} with {connection} connections"
        );
    }
    let oldest = indexes(&of_peer(&mut capture, peer(0)));
    assert_eq!((oldest.first(), oldest.last()), (Some(&0), Some(&399)));
}

#[test]
fn reason_for_a_ban_outlasts_later_connections() {
    let mut capture = Capture::new(Scope::All, None, NOW);
    let offender = peer(100);
    connect(&mut capture, 100, offender);
    receive(&mut capture, 100, 1);
    let reason = ReputationReason::Misbehavior(Misbehavior::Spam);
    capture.on_event(
        NOW,
        &Event::Reputation {
            connection: ConnectionId(100),
            peer: offender,
            delta: -500,
            value: -500,
            reason,
        },
    );
    capture.on_event(
        NOW,
        &Event::Banned { peer: offender, reason: BanReason::UserRequest, time: Duration::ZERO },
    );
    disconnect(&mut capture, 100, offender, false);

    for connection in 0..CLOSED_CONNECTIONS as u64 {
        connect(&mut capture, connection, peer(connection));
        disconnect(&mut capture, connection, peer(connection), false);
    }
    connect(&mut capture, 50, peer(50));
    disconnect(&mut capture, 50, peer(50), true);

    assert_eq!(of_peer(&mut capture, offender).len(), 5);
    assert_eq!([0, 1, 50].map(|number| of_peer(&mut capture, peer(number)).len()), [0, 2, 0]);
}

#[test]
fn large_cluster_captures_a_peer_from_when_it_is_asked_for() {
    let mut capture = Capture::new(Scope::Peers(vec![peer(0)]), None, NOW);
    for connection in 0..10 {
        connect(&mut capture, connection, peer(connection));
        receive(&mut capture, connection, 3);
    }
    assert_eq!(indexes(&capture.read(NOW, Query::default())), [0, 1, 2]);

    let [only] = &of_peer(&mut capture, peer(1))[..] else { panic!("more than a note") };
    assert_eq!(only.content, Content::Note(Box::new(Note::Joined)));
    receive(&mut capture, 1, 2);
    assert_eq!(indexes(&of_peer(&mut capture, peer(1))), [0, 1]);

    let is_kept = |capture: &mut Capture, peer| {
        capture.read(NOW, Query::default()).iter().any(|entry| entry.peer == peer)
    };
    for number in 2..=REQUESTED_PEERS as u64 + 1 {
        assert!(is_kept(&mut capture, peer(1)));
        of_peer(&mut capture, peer(number));
    }
    assert!(!is_kept(&mut capture, peer(1)));

    capture.release(peer(2));
    capture.release(peer(0));
    assert_eq!([2, 0].map(|number| is_kept(&mut capture, peer(number))), [false, true]);
}
