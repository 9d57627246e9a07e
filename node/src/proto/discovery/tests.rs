use super::*;
use crate::proto::dials::DialPurpose;
use crate::proto::testing::{Fixture, peer_keys};
use crate::proto::{ConnectionId, Direction, Event, Output};
use crate::wire::{Message, NodeRecord, PeerAddress, mapped};
use std::time::Duration;

fn start(config: Config) -> (Fixture, Discovery) {
    let mut fixture = Fixture::new(config);
    let mut discovery = Discovery::new(&fixture.cx.config, fixture.cx.id, 1, fixture.cx.now);
    discovery.start_timers(&mut fixture.cx, &fixture.peers);
    discovery.start_dialing(&mut fixture.cx, &mut fixture.peers);
    (fixture, discovery)
}

/// An address in network group `n`.
fn address(n: u8) -> SocketAddr {
    SocketAddr::from(([90, n, 1, 1], 8_080))
}

/// Removes all outputs and returns the dialed addresses.
fn dials(fixture: &mut Fixture) -> Vec<SocketAddr> {
    let outputs = fixture.cx.out.drain(..);
    outputs
        .filter_map(|output| if let Output::Dial(address) = output { Some(address) } else { None })
        .collect()
}

fn received(
    fixture: &mut Fixture,
    discovery: &mut Discovery,
    from: ConnectionId,
    addresses: &[SocketAddr],
) {
    let addresses: Vec<_> = addresses
        .iter()
        .map(|address| PeerAddress::new(*address, peer_keys(50).node_id(), 0))
        .collect();
    discovery.request_addresses(&mut fixture.cx, &mut fixture.peers, from);
    discovery.on_peers(&mut fixture.cx, &mut fixture.peers, from, true, &addresses);
}

#[test]
fn outbound_slots_limit_dials() {
    let bootstrap: Vec<_> = (1..=5).map(address).collect();
    let (mut fixture, mut discovery) =
        start(Config { bootstrap: bootstrap.clone(), max_outbound: 3, ..Config::default() });
    assert_eq!(dials(&mut fixture), bootstrap[..3]);
    // A connected peer keeps its slot. A failed dial frees one.
    fixture.add_peer(1, Direction::Outbound);
    discovery.on_dialed(&mut fixture.cx, ConnectionId(1), bootstrap[0], peer_keys(1).node_id());
    let error = crate::proto::DialError::Refused;
    discovery.on_dial_failed(
        &mut fixture.cx,
        &mut fixture.peers,
        bootstrap[1],
        DialPurpose::Peer,
        error,
    );
    assert_eq!(dials(&mut fixture), [bootstrap[3]]);
}

#[test]
fn addresses_from_a_peer_are_dialed_in_different_networks() {
    let (mut fixture, mut discovery) = start(Config { min_peers: 1, ..Config::default() });
    let peer = fixture.add_peer(1, Direction::Inbound);
    let one_network = (1..=40).map(|n| SocketAddr::from(([82, 2, n, 1], 8_080)));
    let known: Vec<_> = one_network.chain((1..=3).map(address)).collect();
    received(&mut fixture, &mut discovery, peer, &known);
    let groups: Vec<_> = dials(&mut fixture)
        .iter()
        .map(|address| crate::proto::scope::group(address.ip()))
        .collect();
    let distinct: std::collections::BTreeSet<_> = groups.iter().collect();
    assert_eq!((groups.len(), distinct.len()), (4, 4));
}

#[test]
fn own_address_needs_two_agreeing_outbound_peers() {
    let (mut fixture, mut discovery) = start(Config { port: 8_080, ..Config::default() });
    let mut observe = |n, direction, ip: [u8; 4]| {
        let connection = fixture.add_peer(n, direction);
        discovery.on_observed_ip(
            &mut fixture.cx,
            &mut fixture.peers,
            connection,
            mapped(ip.into()),
        );
        discovery.own_address(&fixture.cx)
    };
    assert_eq!(observe(1, Direction::Outbound, [1, 2, 3, 4]), None);
    assert_eq!(observe(2, Direction::Inbound, [1, 2, 3, 4]), None, "any node can connect");
    assert_eq!(observe(3, Direction::Outbound, [5, 6, 7, 8]), None, "they do not agree");
    assert_eq!(
        observe(4, Direction::Outbound, [1, 2, 3, 4]),
        Some("1.2.3.4:8080".parse().unwrap())
    );
}

#[test]
fn lookup_finds_the_record_of_a_node() {
    let (mut fixture, mut discovery) = start(Config::default());
    let peer = fixture.add_peer(1, Direction::Inbound);
    let target = peer_keys(9).node_id();
    discovery.look_up(&mut fixture.cx, &mut fixture.peers, target);
    let [query] = &fixture.take_sent(peer)[..] else { panic!("one query to the only peer") };
    let Message::FindNode { nonce, .. } = **query else { panic!("{query:?}") };
    let clock = fixture.cx.clock() / 1_000;
    let record =
        NodeRecord::sign(&peer_keys(9), fixture.cx.chain, &fixture.cx.genesis, address(9), clock);
    let answer = Message::Nodes { nonce, own: None, records: vec![record] };
    discovery.on_nodes(&mut fixture.cx, &mut fixture.peers, peer, &answer);
    let found = discovery.kademlia.result.unwrap();
    assert_eq!((found.target, found.found, found.asked), (target, Some(address(9)), 1));
    assert_eq!(
        (discovery.book.len(), discovery.book.tried()),
        (1, 0),
        "the address is in the book"
    );
}

#[test]
fn forged_record_in_an_answer_costs_reputation_and_voids_the_rest() {
    let (mut fixture, mut discovery) = start(Config::default());
    let peer = fixture.add_peer(1, Direction::Inbound);
    discovery.look_up(&mut fixture.cx, &mut fixture.peers, peer_keys(9).node_id());
    let [query] = &fixture.take_sent(peer)[..] else { panic!("one query to the only peer") };
    let Message::FindNode { nonce, .. } = **query else { panic!("{query:?}") };

    let clock = fixture.cx.clock() / 1_000;
    let record = |n| {
        NodeRecord::sign(&peer_keys(n), fixture.cx.chain, &fixture.cx.genesis, address(n), clock)
    };
    let records = vec![NodeRecord { port: 1, ..record(8) }, record(9)];
    discovery.on_nodes(
        &mut fixture.cx,
        &mut fixture.peers,
        peer,
        &Message::Nodes { nonce, own: None, records },
    );
    assert_eq!((fixture.reputation(&peer_keys(1).node_id()), discovery.book.len()), (-1_000, 0));
}

#[test]
fn unreachable_seed_is_reported_once() {
    let mut config = Config::default();
    config.discovery.dns_seeds = vec!["seed.example:9000".to_owned()];
    let (mut fixture, mut discovery) = start(config);
    for failures in 1..=3 {
        assert!(
            fixture
                .cx
                .out
                .iter()
                .any(|output| matches!(output, Output::Resolve(name) if name == "seed.example"))
        );
        fixture.cx.out.clear();
        discovery.on_resolved(
            &mut fixture.cx,
            &mut fixture.peers,
            "seed.example",
            Err("no such name".to_owned()),
        );
        let warned =
            fixture.take_events().iter().any(|event| matches!(event, Event::Warning { .. }));
        assert_eq!(warned, failures == 1);
        fixture.cx.now = fixture.cx.now + Duration::from_secs(3_600);
        discovery.on_seeds_timer(&mut fixture.cx, &fixture.peers);
    }
    discovery.on_resolved(
        &mut fixture.cx,
        &mut fixture.peers,
        "seed.example",
        Ok(vec![address(1).ip()]),
    );
    assert_eq!(dials(&mut fixture), [SocketAddr::new(address(1).ip(), 9_000)]);
}
